//! `restore`: lists the backups in the cluster's bucket, and brings back a cluster or a topic.

mod show;
mod waiting;

use highwater_client::admin::{BackupReport, Restore, RestoreOptions};
use highwater_common::position::instant;
use highwater_common::units;
use highwater_common::wording::count;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::{confirm, output};

const EXAMPLES: &str = "Examples:
  highwater restore                                 list the backups and the deleted topics
  highwater restore CLUSTER_ID                      restore a whole cluster into this empty one
  highwater restore --take-over                     after that, unless it was a rehearsal
  highwater restore --topic orders --as orders-2    restore one topic, also a deleted one
  highwater restore -t orders --as before --at 2h   restore it as it was two hours ago";

/// A time may be this far ahead, because clocks differ.
const CLOCK_SKEW_MS: i64 = 60_000;
/// Earlier times, before 2001, are numbers that were meant as something else.
const EARLIEST_MS: i64 = 1_000_000_000_000;

/// Arguments of `restore`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
#[command(group = clap::ArgGroup::new("change").args(["source", "old", "take_over", "cancel", "delete_history", "unpin", "delete_backups"]).multiple(true))]
#[command(group = clap::ArgGroup::new("restored").args(["source", "old"]).multiple(true))]
#[command(group = clap::ArgGroup::new("other").args(["take_over", "cancel", "delete_history", "unpin", "delete_backups"]).conflicts_with_all(["old", "new", "at", "history"]))]
pub struct RestoreArguments {
    #[command(flatten)]
    connect: Connect,
    /// Restore the cluster with this id, or s3://NAME/PREFIX/ID, into this empty one (default: list the backups).
    #[arg(value_name = "CLUSTER")]
    source: Option<String>,
    /// Restore only the topic with this name or id, also a deleted one; without CLUSTER, one of this cluster.
    #[arg(short = 't', long = "topic", value_name = "OLD")]
    old: Option<String>,
    /// Give the restored topic this name (default: its old one, with which a deleted topic also gets its groups back).
    #[arg(long = "as", value_name = "NEW", requires = "old")]
    new: Option<String>,
    /// Restore the newest backup at or before this time, such as 2h or 2026-11-24T12:00:00Z (default: the newest).
    #[arg(long, value_name = "TIME", value_parser = time, allow_hyphen_values = true, requires = "restored")]
    at: Option<i64>,
    /// Restore this history, which a recovery has left (default: the present one).
    #[arg(long, value_name = "N", value_parser = units::number::<u32>(0), requires = "restored")]
    history: Option<u32>,
    /// Restore the topic without its schemas, even if their ids mean other schemas here.
    #[arg(long, requires = "old")]
    no_schemas: bool,
    /// Own the bucket's objects from now on: the cluster that had them can no longer upload, and those not needed are deleted.
    #[arg(long, conflicts_with = "source")]
    take_over: bool,
    /// Cancel the restore of a cluster that cannot be finished, and keep what has come back so far.
    #[arg(long, conflicts_with = "source")]
    cancel: bool,
    /// Delete this left history of this cluster, or of CLUSTER.
    #[arg(long, value_name = "N", value_parser = units::number::<u32>(0))]
    delete_history: Option<u32>,
    /// Stop keeping the backup from which the cluster with this id was restored, as after a rehearsal.
    #[arg(long, value_name = "ID", conflicts_with = "source")]
    unpin: Option<String>,
    /// Delete the earlier backups of the topic with this name or id, in all histories.
    #[arg(long, value_name = "TOPIC", conflicts_with = "source", requires = "before")]
    delete_backups: Option<String>,
    /// Delete the backups from before this time, such as 0s or 2026-11-24T12:00:00Z.
    #[arg(long, value_name = "TIME", value_parser = time, allow_hyphen_values = true, requires = "delete_backups")]
    #[arg(conflicts_with_all = ["restored", "take_over", "cancel", "delete_history", "unpin"])]
    before: Option<i64>,
    /// Print what would come back and what would be missing, and change nothing.
    #[arg(long, requires = "change")]
    dry_run: bool,
    /// Return once the restore has begun, without waiting for the records.
    #[arg(long, requires = "change")]
    no_wait: bool,
    /// Skip the confirmation prompt.
    #[arg(short, long, requires = "change")]
    yes: bool,
    /// Print JSON, as one object.
    #[arg(long)]
    json: bool,
}

/// Runs `restore`.
pub(crate) async fn run(arguments: RestoreArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let admin = client.admin();
    let Some(restore) = arguments.restore() else {
        return show::listing(&admin.list_backups().await?, arguments.json);
    };

    let mut options = RestoreOptions::default();
    options.at_ms = arguments.at;
    options.history = arguments.history;
    options.skips_schemas = arguments.no_schemas;

    let plan = admin.restore_with(restore.clone(), options, true).await?;
    if arguments.dry_run {
        return if arguments.json { show::object(&plan, "planned") } else { show::plan(&plan, false) };
    }
    show::plan(&plan, true)?;
    confirm::destruction(&question(&restore, &plan), arguments.yes || show::is_done(&plan))?;

    let report = match admin.restore_with(restore.clone(), options, false).await {
        Ok(report) => report,
        Err(error) if error.is_retriable() => {
            return Err(Failure::from(error).about("the restore may be half done, and the same command continues it"));
        }
        Err(error) => return Err(error.into()),
    };
    show::further_warnings(&plan, &report);
    if !arguments.no_wait {
        waiting::until_served(&client, &report.topics).await?;
    }

    let (result, sentence) = outcome(&restore, &report, arguments.no_wait);
    if arguments.json {
        return show::object(&report, result);
    }
    eprintln!("{sentence}");
    Ok(())
}

impl RestoreArguments {
    fn restore(&self) -> Option<Restore> {
        if let Some(history) = self.delete_history {
            return Some(Restore::DeleteHistory { cluster: self.source.clone(), history });
        }
        if let Some(cluster) = &self.unpin {
            return Some(Restore::Unpin(cluster.clone()));
        }
        if let Some((topic, before_ms)) = self.delete_backups.as_ref().zip(self.before) {
            return Some(Restore::DeleteBackups { topic: topic.trim().to_owned(), before_ms });
        }
        if let Some(old) = &self.old {
            return Some(Restore::Topic {
                cluster: self.source.clone(),
                topic: old.trim().to_owned(),
                new_name: self.new.as_deref().unwrap_or_default().trim().to_owned(),
            });
        }
        if self.take_over {
            return Some(Restore::TakeOver);
        }
        if self.cancel {
            return Some(Restore::Cancel);
        }
        self.source.clone().map(Restore::Cluster)
    }
}

/// Parses a time in the past: a date, or how long ago.
fn time(text: &str) -> Result<i64, String> {
    let text = text.trim();
    let now_ms = crate::now_ms();
    let time_ms = instant(&format!("-{text}"), now_ms).or_else(|_| instant(text, now_ms))?;
    if !(EARLIEST_MS..=now_ms + CLOCK_SKEW_MS).contains(&time_ms) {
        let advice = "write an age such as 2h, or a time with its zone; without one, it is UTC";
        return Err(format!("that is {}, and it is {} now: {advice}", output::time(time_ms), output::time(now_ms)));
    }
    Ok(time_ms)
}

fn new_name(report: &BackupReport) -> &str {
    report.topics.first().map_or("", |topic| &topic.name)
}

fn question(restore: &Restore, plan: &BackupReport) -> String {
    match restore {
        Restore::Topic { topic, .. } => format!("restore the topic {topic} as {}", new_name(plan)),
        Restore::TakeOver => format!("take over the folders in {}", plan.bucket),
        Restore::Cancel => "give up the restore".to_owned(),
        Restore::DeleteHistory { history, .. } => format!("delete history {history}"),
        Restore::Unpin(cluster) => format!("end the pins of cluster {cluster}"),
        Restore::DeleteBackups { topic, .. } => format!("delete these backups of topic {topic}"),
        _ => format!("restore {} into this cluster", count(plan.topics.len(), "topic")),
    }
}

/// Returns the result as a word for JSON, and as a sentence.
fn outcome(restore: &Restore, report: &BackupReport, is_unfinished: bool) -> (&'static str, String) {
    match restore {
        Restore::TakeOver => ("taken_over", format!("this cluster owns its folders in {}", report.bucket)),
        Restore::Cancel => ("cancelled", "cancelled the restore".to_owned()),
        Restore::DeleteHistory { history, .. } => {
            ("deleted", format!("deleted history {history}; its objects go after remote.delete.delay.ms"))
        }
        Restore::Unpin(cluster) => ("unpinned", format!("ended the pins of cluster {cluster}")),
        Restore::DeleteBackups { topic, .. } => ("deleted", format!("deleted these backups of topic {topic}")),
        _ if is_unfinished => {
            ("begun", "the partitions are fetching their records; the same command waits for them".to_owned())
        }
        Restore::Topic { .. } => ("restored", format!("restored topic {}", new_name(report))),
        _ => {
            let next = "Unless this is a rehearsal, run `highwater restore --take-over` next";
            ("restored", format!("restored {}, and their groups. {next}", count(report.topics.len(), "topic")))
        }
    }
}
