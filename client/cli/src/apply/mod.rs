//! `highwater apply` and `highwater export`: topics, settings, users, ACLs, quotas, limits, subscriptions and schemas as TOML files.
//!
//! `apply` reads the files (`sources`, `file`), compares them with the cluster (`comparison`), lets the cluster check each change, shows
//! them, and only then makes them (`requests`). A second run finds nothing to do, and after a failure it does what is left. It prunes
//! only what the files own (`ownership`), and takes no access from its own user unasked (`caller`).

mod caller;
mod change;
mod comparison;
mod document;
mod export;
mod file;
mod limits;
mod ownership;
mod plan;
mod replicas;
mod requests;
mod schemas;
mod settings;
mod sources;
mod subscriptions;
mod together;
mod user_groups;

use std::path::PathBuf;

use highwater_client::Client;
use highwater_client::admin::{Admin, PartitionTotal};
use highwater_common::keys::BlockingThreads;
use highwater_common::token_denials;
use highwater_common::{cleanup, wording};

use self::change::{Action, ClusterChange, Step};
pub(crate) use self::export::{ExportArguments, run as export};
use self::file::WantedCluster;
use self::plan::Plan;
use self::sources::Sources;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::registry::RegistryFlags;
use crate::{confirm, now_ms};

/// Arguments of `apply`.
#[derive(clap::Args, Clone, Debug)]
pub struct ApplyArguments {
    #[command(flatten)]
    connect: Connect,
    #[command(flatten)]
    registry: RegistryFlags,
    /// TOML files with the tables topics, settings, brokers, groups, users, user_groups, acls, quotas, limits, subscriptions and schemas, as `highwater export` prints them.
    /// A folder stands for the .toml files in it and below it, and `-` for standard input.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Delete what no file names, of these kinds, separated by commas. If files declare a prefix, delete only within it. By default, delete nothing.
    #[arg(long, value_name = "KINDS", value_delimiter = ',', ignore_case = true)]
    prune: Vec<Prune>,
    /// Set passwords, secrets and headers that exist, too. By default, only new ones get the value that the file names.
    #[arg(long)]
    reset_passwords: bool,
    /// Show and check the changes without making them.
    #[arg(long)]
    dry_run: bool,
    /// Show the differences without changing anything; the exit status is 5 if there are any.
    #[arg(long, conflicts_with = "reset_passwords")]
    check: bool,
    /// Leave out what you lack the permission to see or change, and apply the rest.
    #[arg(long)]
    skip_denied: bool,
    /// Confirm changes that delete your own user or end your own permissions. --yes does not confirm them.
    #[arg(long)]
    remove_own_access: bool,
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
pub(crate) async fn run(arguments: ApplyArguments) -> Result<(), Failure> {
    let sources = Sources::read(&arguments.files)?;
    let wanted = WantedCluster::parse(&sources, &arguments.prune)
        .map_err(|mistake| Failure::Usage(sources.describe(&mistake)))?;

    let client = arguments.connect.client().await?;
    let admin = client.admin();
    let plan = comparison::compare(&client, &wanted, &sources, &arguments).await?;
    let schemas = schemas::compare(&wanted.schemas, &sources, &arguments).await?;

    let mut errors = plan.errors(&sources, &arguments);
    errors.extend(schemas.iter().flat_map(|(_, plan)| plan.mistakes.clone()));
    if !errors.is_empty() {
        return Err(Failure::error(format!("nothing was changed:\n{}", errors.join("\n"))));
    }

    let of_schemas = schemas.as_ref().map_or(&[][..], |(_, plan)| &plan.changes);
    let is_dry_run = arguments.dry_run || arguments.check;
    let shown = crate::change::show(of_schemas, arguments.json, is_dry_run)
        .and_then(|()| crate::change::show(&plan.changes, arguments.json, is_dry_run));
    confirm::warn(&plan.remarks(&sources));
    let total = of_schemas.len() + plan.changes.len();
    // This comes before the result of the output, because a closed output counts as a success.
    if arguments.check && (total > 0 || !plan.drift.is_empty()) {
        return Err(Failure::Drift);
    }
    shown?;
    if total == 0 {
        eprintln!("{}", without_changes(&plan, &sources));
        return Ok(());
    }

    let changes = plan.changes;
    warn_of_side_effects(&client, &changes).await;
    let count = wording::count(total, "change");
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

/// Says why there is nothing to do.
fn without_changes(plan: &Plan, sources: &Sources) -> String {
    if !plan.drift.is_empty() || !plan.denied.is_empty() {
        return "there is nothing to change, apart from what the warnings name".to_owned();
    }
    match sources.only_path() {
        Some(path) => format!("the cluster is as {} says", path.display()),
        None => format!("the cluster is as the {} files say", sources.files().len()),
    }
}

async fn warn_of_side_effects(client: &Client, changes: &[ClusterChange]) {
    let mut alterations = Vec::new();
    let mut totals = Vec::new();
    let mut acls = Vec::new();
    let mut memberships = Vec::new();
    for change in changes {
        match &change.step {
            Step::AlterSettings(resource, settings) => alterations.push((resource, &settings[..])),
            Step::AddPartitions { topic, total } => totals.push(PartitionTotal { topic, total: *total }),
            Step::CreateAcl(acl) => acls.push(acl.clone()),
            Step::AddMember(change) | Step::RemoveMember(change) => memberships.push(change.clone()),
            _ => {}
        }
    }

    let admin = client.admin();
    confirm::warn(&cleanup::added_partitions_warnings(client, &totals, &BlockingThreads).await.texts);
    confirm::warn(&token_denials::warnings(&admin, &acls, &memberships).await);
    confirm::warn(&cleanup::warnings(&admin, &alterations, now_ms()).await);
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
