//! `highwater apply` and `highwater export`: topics, settings, users, ACLs, quotas and subscriptions as one TOML file.
//!
//! `apply` reads the file (`file`), compares it with the cluster (`plan`), lets the cluster check each change, shows them, and only
//! then makes them (`requests`). A second run finds nothing to do, and after a failure it does what is left.

mod change;
mod document;
mod export;
mod file;
mod plan;
mod replicas;
mod requests;
mod subscriptions;
mod together;

use std::path::PathBuf;

use highwater_client::admin::Admin;
use highwater_common::wording;

use self::change::{Action, Change};
pub(crate) use self::export::{ExportArguments, run as export};
use self::file::Wanted;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::{confirm, input, output};

/// Arguments of `apply`.
#[derive(clap::Args, Clone, Debug)]
pub struct ApplyArguments {
    #[command(flatten)]
    connect: Connect,
    /// TOML file with the tables topics, settings, brokers, groups, users, acls, quotas and subscriptions, as `highwater export` prints it.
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
    Acls,
    Quotas,
    Subscriptions,
}

/// Runs `apply`.
pub(crate) async fn run(arguments: ApplyArguments) -> Result<(), Failure> {
    let text = input::read_file(&arguments.file)?;
    let describe = |mistake: &document::Mistake| mistake.describe(&arguments.file, &text);
    let wanted = Wanted::parse(&text, &arguments.prune).map_err(|mistake| Failure::Usage(describe(&mistake)))?;
    let admin = arguments.connect.client().await?.admin();
    let plan::Plan { changes, mistakes } = plan::compare(&admin, &wanted, &arguments).await?;
    if !mistakes.is_empty() {
        let all: Vec<String> = mistakes.iter().map(describe).collect();
        return Err(Failure::error(format!("nothing was changed:\n{}", all.join("\n"))));
    }
    // A reader that has gone must not look like a success.
    show(&changes, &arguments).map_err(|failure| match failure {
        Failure::OutputClosed if !arguments.dry_run => Failure::error("the output was closed: nothing was changed"),
        failure => failure,
    })?;
    let count = wording::count(changes.len(), "change");
    if changes.is_empty() {
        eprintln!("the cluster is as {} says", arguments.file.display());
    } else if arguments.dry_run {
        eprintln!("{count} can be made");
    } else {
        let deletions = changes.iter().filter(|change| change.action == Action::Delete).count();
        let among =
            if deletions > 0 { format!(", with {}", wording::count(deletions, "deletion")) } else { String::new() };
        confirm::destruction(&format!("make {count}{among}"), arguments.yes)?;
        make(&admin, &changes).await?;
        eprintln!("made {count}");
    }
    Ok(())
}

/// Makes the changes, and stops after the first request in which one fails.
async fn make(admin: &Admin, changes: &[Change]) -> Result<(), Failure> {
    let stopped = |done: usize, why: String| {
        let count = wording::count(changes.len(), "change");
        Failure::error(format!("made {done} of {count}; run this again for the rest: {why}"))
    };
    let mut done = 0;
    for batch in requests::batches(changes) {
        let results = batch.run(admin).await.map_err(|why| stopped(done, why.to_string()))?;
        done += results.iter().filter(|result| result.is_ok()).count();
        if let Some(error) = results.into_iter().find_map(Result::err) {
            return Err(stopped(done, Failure::from(error).to_string()));
        }
    }
    Ok(())
}

fn show(changes: &[Change], arguments: &ApplyArguments) -> Result<(), Failure> {
    changes.iter().try_for_each(|change| match arguments.json {
        true => output::object(&change.object(arguments.dry_run)),
        false => output::line(&change.to_string()),
    })
}
