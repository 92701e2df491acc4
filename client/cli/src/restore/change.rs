//! The steps of each restore and of each change of backups: show the plan, ask, carry it out, and wait.

use highwater_client::Client;
use highwater_client::admin::{BackupReport, Restore, RestoreOptions};
use highwater_common::wording::count;

use super::{show, waiting};
use crate::confirm;
use crate::failure::Failure;

/// How a change is made and shown.
#[derive(Clone, Copy)]
pub(crate) struct ChangeFlags {
    pub(crate) dry_run: bool,
    pub(crate) no_wait: bool,
    pub(crate) yes: bool,
    pub(crate) json: bool,
}

pub(crate) async fn run(
    client: &Client,
    restore: Restore,
    options: RestoreOptions,
    flags: ChangeFlags,
) -> Result<(), Failure> {
    let admin = client.admin();
    let plan = admin.restore_with(restore.clone(), options, true).await?;
    if flags.dry_run {
        return if flags.json { show::object(&plan, "planned") } else { show::plan(&plan, false) };
    }
    show::plan(&plan, true)?;
    confirm::destruction(&question(&restore, &plan), flags.yes || show::is_done(&plan))?;

    let report = match admin.restore_with(restore.clone(), options, false).await {
        Ok(report) => report,
        Err(error) if error.is_retriable() => {
            return Err(Failure::from(error).about("the restore may be half done, and the same command continues it"));
        }
        Err(error) => return Err(error.into()),
    };
    show::further_warnings(&plan, &report);
    if !flags.no_wait {
        waiting::until_served(client, &report.topics).await?;
    }

    if matches!(restore, Restore::DeleteBackups { .. }) && !report.is_complete() {
        if flags.json {
            show::object(&report, "incomplete")?;
        }
        return Err(Failure::error(
            "the earlier backups are deleted, but the newest may have deleted records: see the warnings",
        ));
    }

    let (result, sentence) = outcome(&restore, &report, flags.no_wait);
    if flags.json {
        return show::object(&report, result);
    }
    eprintln!("{sentence}");
    Ok(())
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
            let next = "Unless this is a test restore, run `highwater backup take-over` next";
            ("restored", format!("restored {}, and their groups. {next}", count(report.topics.len(), "topic")))
        }
    }
}
