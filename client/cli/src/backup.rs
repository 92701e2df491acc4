//! `highwater backup`: makes, lists, verifies and deletes the backups in the cluster's bucket.

use highwater_client::admin::{BackupCheck, BackupReport, Restore, RestoreOptions};
use highwater_common::units;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;
use crate::restore::change::{self, ChangeFlags};
use crate::restore::{show, time};

/// Commands for backups.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum Backup {
    /// Back up all that is acknowledged, and wait until it is in the bucket.
    Now(ReportArguments),
    /// List the clusters in the bucket, and the deleted topics that can be restored.
    #[command(visible_alias = "ls")]
    List(ReportArguments),
    /// Check the bucket, upload again what the disks still have, and name what is gone.
    Verify(VerifyArguments),
    /// Delete the backups of a topic, or an abandoned backup series.
    #[command(visible_alias = "rm")]
    Delete(DeleteArguments),
    /// Make this cluster the only one that writes and deletes its backups, also those that it was restored from.
    TakeOver(ChangeArguments),
    /// Stop keeping the backup from which another cluster was restored, as after a test restore.
    Unpin(UnpinArguments),
    /// Cancel the restore of a cluster that cannot be finished, and keep what has come back so far.
    CancelRestore(ChangeArguments),
}

/// Arguments of the commands that destroy nothing.
#[derive(clap::Args, Clone, Debug)]
pub struct ReportArguments {
    #[command(flatten)]
    connect: Connect,
    /// Print JSON, as one object.
    #[arg(long)]
    json: bool,
}

/// Arguments of `backup verify`.
#[derive(clap::Args, Clone, Debug)]
pub struct VerifyArguments {
    #[command(flatten)]
    report: ReportArguments,
    /// Download all objects, and check their bytes (default: compare only names and lengths).
    #[arg(long)]
    read_data: bool,
}

/// Arguments of the commands that ask first.
#[derive(clap::Args, Clone, Debug)]
pub struct ChangeArguments {
    #[command(flatten)]
    report: ReportArguments,
    /// Show what would happen without doing it.
    #[arg(long)]
    dry_run: bool,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
}

/// Arguments of `backup delete`.
#[derive(clap::Args, Clone, Debug)]
pub struct DeleteArguments {
    /// Delete the backups of the topic with this name or id. One that exists keeps its newest.
    #[arg(required_unless_present = "history")]
    topic: Option<String>,
    /// Delete only those from before this time, such as 2h or 2026-11-24T12:00:00Z (default: all).
    #[arg(long, value_name = "TIME", value_parser = time, allow_hyphen_values = true)]
    before: Option<i64>,
    /// Delete this abandoned backup series instead.
    #[arg(long, value_name = "N", value_parser = units::number::<u32>(0), conflicts_with_all = ["topic", "before"])]
    history: Option<u32>,
    /// Name the cluster that has left the history (default: this one).
    #[arg(long, value_name = "ID", conflicts_with = "topic")]
    cluster: Option<String>,
    #[command(flatten)]
    change: ChangeArguments,
}

/// Arguments of `backup unpin`.
#[derive(clap::Args, Clone, Debug)]
pub struct UnpinArguments {
    /// End the pins of the restored cluster with this id.
    cluster: String,
    #[command(flatten)]
    change: ChangeArguments,
}

/// Runs a command.
pub(crate) async fn run(command: Backup) -> Result<(), Failure> {
    match command {
        Backup::Now(ReportArguments { connect, json }) => {
            let report = connect.client().await?.admin().back_up_now().await?;
            print_check(&report, json, "backed_up", "the backup is complete")
        }
        Backup::List(ReportArguments { connect, json }) => {
            show::listing(&connect.client().await?.admin().list_backups().await?, json)
        }
        Backup::Verify(VerifyArguments { report: ReportArguments { connect, json }, read_data }) => {
            let check = if read_data { BackupCheck::Contents } else { BackupCheck::Presence };
            let report = connect.client().await?.admin().verify_backups(check).await?;
            print_check(&report, json, "verified", "nothing is missing")
        }
        Backup::Delete(DeleteArguments { history: Some(history), cluster, change, .. }) => {
            change.run(Restore::DeleteHistory { cluster, history }).await
        }
        Backup::Delete(DeleteArguments { topic, before, change, .. }) => {
            let topic = topic.expect("it is required without --history").trim().to_owned();
            change.run(Restore::DeleteBackups { topic, before_ms: before.unwrap_or(i64::MAX) }).await
        }
        Backup::TakeOver(change) => change.run(Restore::TakeOver).await,
        Backup::Unpin(UnpinArguments { cluster, change }) => change.run(Restore::Unpin(cluster)).await,
        Backup::CancelRestore(change) => change.run(Restore::Cancel).await,
    }
}

impl ChangeArguments {
    async fn run(self, restore: Restore) -> Result<(), Failure> {
        let client = self.report.connect.client().await?;
        let flags = ChangeFlags { dry_run: self.dry_run, no_wait: false, yes: self.yes, json: self.report.json };
        change::run(&client, restore, RestoreOptions::default(), flags).await
    }
}

/// Prints the report of a backup check, and fails if the backup is incomplete. On success, `result` is the result in
/// the JSON output and `sentence` is the message for people.
fn print_check(report: &BackupReport, is_json: bool, result: &str, sentence: &str) -> Result<(), Failure> {
    if is_json {
        show::object(report, if report.is_complete() { result } else { "incomplete" })?;
    } else {
        show::plan(report, false)?;
    }

    let bucket = output::escaped(&report.bucket);
    if !report.is_complete() {
        return Err(Failure::error(format!("the backup in {bucket} is incomplete: see the warnings")));
    }
    if !is_json {
        eprintln!("{sentence} in {bucket}");
    }
    Ok(())
}
