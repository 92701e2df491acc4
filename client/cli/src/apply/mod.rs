//! `highwater apply` and `highwater export`: topics, settings, users, ACLs, quotas, limits, subscriptions and schemas as one TOML file.
//!
//! `apply` reads the file (`file`), compares it with the cluster (`plan`), lets the cluster check each change, shows them, and only
//! then makes them (`requests`). A second run finds nothing to do, and after a failure it does what is left.

mod change;
mod document;
mod export;
mod file;
mod limits;
mod plan;
mod replicas;
mod requests;
mod schemas;
mod subscriptions;
mod together;
mod user_groups;

use std::path::PathBuf;

use highwater_client::admin::Admin;
use highwater_common::token_denials;
use highwater_common::{cleanup, wording};

use self::change::{Action, ClusterChange, Step};
pub(crate) use self::export::{ExportArguments, run as export};
use self::file::WantedCluster;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::registry::RegistryFlags;
use crate::{confirm, input, now_ms};

/// Arguments of `apply`.
#[derive(clap::Args, Clone, Debug)]
pub struct ApplyArguments {
    #[command(flatten)]
    connect: Connect,
    #[command(flatten)]
    registry: RegistryFlags,
    /// TOML file with the tables topics, settings, brokers, groups, users, user_groups, acls, quotas, limits, subscriptions and schemas, as `highwater export` prints it.
    /// `-` is standard input.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Delete what the file does not name, of these kinds, separated by commas. By default, delete nothing.
    #[arg(long, value_name = "KINDS", value_delimiter = ',', ignore_case = true)]
    prune: Vec<Prune>,
    /// Set passwords, secrets and headers that exist, too. By default, only new ones get the value that the file names.
    #[arg(long)]
    reset_passwords: bool,
    /// Show and check the changes without making them.
    #[arg(long)]
    dry_run: bool,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON, one object per change.
    #[arg(long)]
    json: bool,
}

/// What `--prune` deletes.
#[derive(clap::ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
enum Prune {
    Topics,
    Settings,
    Users,
    #[value(alias = "user_groups")]
    UserGroups,
    Acls,
    Quotas,
    Limits,
    Subscriptions,
}

/// Runs `apply`.
pub(crate) async fn run(mut arguments: ApplyArguments) -> Result<(), Failure> {
    let text = if arguments.file.as_os_str() == "-" {
        // Messages use this name, and the paths in the text begin at the working directory.
        arguments.file = PathBuf::from("stdin");
        input::read_standard_input()?
    } else {
        input::read_file(&arguments.file)?
    };
    let wanted = WantedCluster::parse(&text, &arguments.prune)
        .map_err(|mistake| Failure::Usage(mistake.describe(&arguments.file, &text)))?;

    let admin = arguments.connect.client().await?.admin();
    let plan::Plan { changes, mistakes } = plan::compare(&admin, &wanted, &arguments).await?;
    let schemas = schemas::compare(&wanted.schemas, &arguments, &text).await?;

    let mut mistakes: Vec<String> = mistakes.iter().map(|mistake| mistake.describe(&arguments.file, &text)).collect();
    mistakes.extend(schemas.iter().flat_map(|(_, plan)| plan.mistakes.clone()));
    if !mistakes.is_empty() {
        return Err(Failure::error(format!("nothing was changed:\n{}", mistakes.join("\n"))));
    }

    let of_schemas = schemas.as_ref().map_or(&[][..], |(_, plan)| &plan.changes);
    crate::change::show(of_schemas, arguments.json, arguments.dry_run)?;
    crate::change::show(&changes, arguments.json, arguments.dry_run)?;
    warn_of_side_effects(&admin, &changes).await;
    let total = of_schemas.len() + changes.len();
    let count = wording::count(total, "change");
    if total == 0 {
        eprintln!("the cluster is as {} says", arguments.file.display());
        return Ok(());
    }
    if arguments.dry_run {
        eprintln!("{count} can be made");
        return Ok(());
    }

    let actions = changes.iter().map(|change| change.action).chain(of_schemas.iter().map(|change| change.action));
    let deletions = actions.filter(|action| *action == Action::Delete).count();
    let among = if deletions > 0 { format!(", with {}", wording::count(deletions, "deletion")) } else { String::new() };
    confirm::destruction(&format!("make {count}{among}"), arguments.yes)?;

    // Existing limits change first, because schemas and topics may need the room.
    let (of_limits, others): (Vec<_>, Vec<_>) = changes.into_iter().partition(limits::changes_existing_limits);
    make(&admin, &of_limits, 0, total).await?;
    // Schemas come next: a topic may begin to demand one, and this client may lose its rights.
    if let Some((registry, plan)) = &schemas {
        plan.make(registry, total - of_limits.len()).await?;
    }
    make(&admin, &others, total - others.len(), total).await?;
    eprintln!("made {count}");
    Ok(())
}

async fn warn_of_side_effects(admin: &Admin, changes: &[ClusterChange]) {
    let mut alterations = Vec::new();
    let mut acls = Vec::new();
    let mut memberships = Vec::new();
    for change in changes {
        match &change.step {
            Step::AlterSettings(resource, settings) => alterations.push((resource, &settings[..])),
            Step::AddPartitions { topic, .. } => {
                confirm::warn(cleanup::added_partitions_warning(admin, topic).await.as_slice());
            }
            Step::CreateAcl(acl) => acls.push(acl.clone()),
            Step::AddMember(change) | Step::RemoveMember(change) => memberships.push(change.clone()),
            _ => {}
        }
    }
    confirm::warn(&token_denials::warnings(admin, &acls, &memberships).await);
    confirm::warn(&cleanup::warnings(admin, &alterations, now_ms()).await);
}

/// Applies the changes, and stops after the first request in which one fails. For the error message, `earlier` is the
/// number of changes that were already applied, out of `total`.
async fn make(admin: &Admin, changes: &[ClusterChange], earlier: usize, total: usize) -> Result<(), Failure> {
    let mut done = earlier;
    for batch in requests::batches(changes) {
        let results = batch.run(admin).await.map_err(|why| stopped(done, total, &why.to_string()))?;
        done += results.iter().filter(|result| result.is_ok()).count();
        if let Some(error) = results.into_iter().find_map(Result::err) {
            return Err(stopped(done, total, &Failure::from(error).to_string()));
        }
    }
    Ok(())
}

fn stopped(done: usize, total: usize, why: &str) -> Failure {
    let count = wording::count(total, "change");
    Failure::error(format!("made {done} of {count}; run this again for the rest: {why}"))
}
