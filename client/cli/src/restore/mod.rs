//! `restore`: lists the backups in the cluster's bucket, and brings back a cluster or a topic.

mod show;
mod waiting;

use highwater_client::admin::{BackupReport, Restore};
use highwater_common::wording::count;

use crate::confirm;
use crate::connect::Connect;
use crate::failure::Failure;

const EXAMPLES: &str = "Examples:
  highwater restore                                 list the backups and the deleted topics
  highwater restore CLUSTER_ID                      restore a whole cluster into this empty one
  highwater restore --take-over                     after that, unless it was a rehearsal
  highwater restore --topic orders --as orders-2    restore one topic, also a deleted one";

/// Arguments of `restore`.
#[derive(clap::Args, Clone, Debug)]
#[command(after_help = EXAMPLES)]
#[command(group = clap::ArgGroup::new("change").args(["source", "old", "take_over", "cancel"]).multiple(true))]
pub struct RestoreArguments {
    #[command(flatten)]
    connect: Connect,
    /// Restore the cluster with this id, or s3://NAME/PREFIX/ID, into this empty one (default: list the backups).
    #[arg(value_name = "CLUSTER")]
    source: Option<String>,
    /// Restore only the topic with this name or id, also a deleted one; without CLUSTER, one of this cluster.
    #[arg(short = 't', long = "topic", value_name = "OLD", requires = "new")]
    old: Option<String>,
    /// Give the restored topic this name.
    #[arg(long = "as", value_name = "NEW", requires = "old")]
    new: Option<String>,
    /// Own the bucket's objects from now on: the cluster that had them can no longer upload, and those not needed are deleted.
    #[arg(long, conflicts_with_all = ["source", "old", "cancel"])]
    take_over: bool,
    /// Cancel the restore of a cluster that cannot be finished, and keep what has come back so far.
    #[arg(long, conflicts_with_all = ["source", "old"])]
    cancel: bool,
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

    // With --json and --yes, nobody reads a plan, and the result has the same.
    let mut planned = None;
    if arguments.dry_run || !(arguments.json && arguments.yes) {
        let plan = admin.restore(restore.clone(), true).await?;
        if arguments.dry_run {
            return if arguments.json { show::object(&plan, "planned") } else { show::plan(&plan, false) };
        }
        show::plan(&plan, true)?;
        confirm::destruction(&question(&restore, &plan), arguments.yes || show::is_done(&plan))?;
        planned = Some(plan);
    }

    let report = admin.restore(restore.clone(), false).await.map_err(|error| match error.is_retriable() {
        true => Failure::from(error).about("the restore may be half done, and the same command continues it"),
        false => error.into(),
    })?;
    planned.inspect(|plan| show::further_warnings(plan, &report));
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
        match self.old.as_ref().zip(self.new.as_ref()) {
            Some((old, new)) => Some(Restore::Topic {
                cluster: self.source.clone(),
                topic: old.trim().to_owned(),
                new_name: new.trim().to_owned(),
            }),
            None if self.take_over => Some(Restore::TakeOver),
            None if self.cancel => Some(Restore::Cancel),
            None => self.source.clone().map(Restore::Cluster),
        }
    }
}

fn question(restore: &Restore, plan: &BackupReport) -> String {
    match restore {
        Restore::Topic { topic, new_name, .. } => format!("restore the topic {topic} as {new_name}"),
        Restore::TakeOver => format!("take over the folders in {}", plan.bucket),
        Restore::Cancel => "give up the restore".to_owned(),
        _ => format!("restore {} into this cluster", count(plan.topics.len(), "topic")),
    }
}

/// Returns the result as a word for JSON, and as a sentence.
fn outcome(restore: &Restore, report: &BackupReport, is_unfinished: bool) -> (&'static str, String) {
    match restore {
        Restore::TakeOver => ("taken_over", format!("this cluster owns its folders in {}", report.bucket)),
        Restore::Cancel => ("cancelled", "cancelled the restore".to_owned()),
        _ if is_unfinished => {
            ("begun", "the partitions are fetching their records; the same command waits for them".to_owned())
        }
        Restore::Topic { new_name, .. } => {
            ("restored", format!("restored topic {new_name}; it keeps all records until you set its retention.ms"))
        }
        _ => {
            let next = "Unless this is a rehearsal, run `highwater restore --take-over` next";
            ("restored", format!("restored {}, and their groups. {next}", count(report.topics.len(), "topic")))
        }
    }
}
