//! Prints what the bucket has, and what a restore would do.

use highwater_client::admin::{
    BackupReport, ClusterBackup, ClusterBackupState, LeftHistory, RestoreWarning, TopicBackup,
};
use highwater_common::json::status::{BackupListing, BackupWarning};
use highwater_common::units::human_size;
use serde::Serialize;

use crate::failure::Failure;
use crate::kinds::RestoreWarningKind;
use crate::output;

/// The maximum number of a warning's subjects in text output. JSON output has all that the node reports.
const SHOWN_SUBJECTS: usize = 20;
/// Maximum number of characters shown for the topic list of a history.
const SHOWN_CHARACTERS: usize = 200;

pub(crate) fn listing(report: &BackupReport, is_json: bool) -> Result<(), Failure> {
    if is_json {
        return output::object(&BackupListing::from(report));
    }

    eprintln!("backups in {}:", output::escaped(&report.bucket));
    // Somebody who has lost a cluster takes the first one.
    let mut clusters: Vec<&ClusterBackup> = report.clusters.iter().collect();
    clusters.sort_by_key(|cluster| cluster.is_rehearsal);
    let mut rows = Vec::new();
    for cluster in clusters {
        rows.push(vec![
            cluster.cluster_id.clone(),
            time(cluster.saved_at_ms),
            cluster.topics.to_string(),
            cluster.groups.to_string(),
            time(cluster.earliest_ms),
            if cluster.is_rehearsal { format!("test restore, {}", state(cluster)) } else { state(cluster) },
        ]);
    }
    output::table(&["CLUSTER", "BACKUP", "TOPICS", "GROUPS", "EARLIEST", "STATE"], &rows)?;
    kept_backups(report)?;
    if !report.topics.is_empty() {
        let mut rows = Vec::new();
        for topic in &report.topics {
            rows.push(vec![
                topic.name.clone(),
                topic.id.clone(),
                topic.partitions.to_string(),
                time(topic.saved_at_ms),
                time(topic.earliest_ms),
            ]);
        }
        output::line("")?;
        output::table(&["DELETED-TOPIC", "ID", "PARTITIONS", "DELETED", "EARLIEST"], &rows)?;
    }
    report.warnings.iter().for_each(|warning| eprintln!("{}", sentence(warning)));
    Ok(())
}

/// Prints the abandoned backup series and the pinned backups, if there are any.
fn kept_backups(report: &BackupReport) -> Result<(), Failure> {
    let mut histories = Vec::new();
    let mut pins = Vec::new();
    for cluster in &report.clusters {
        for LeftHistory { number, saved_at_ms, topics, .. } in &cluster.histories {
            let topics =
                if topics.is_empty() { "-".to_owned() } else { output::shortened(&topics.join(","), SHOWN_CHARACTERS) };
            histories.push(vec![cluster.cluster_id.clone(), number.to_string(), time(*saved_at_ms), topics]);
        }
        pins.extend(cluster.pinned_by.iter().map(|other| vec![cluster.cluster_id.clone(), other.clone()]));
    }
    if !histories.is_empty() {
        output::line("")?;
        output::table(&["CLUSTER", "LEFT-HISTORY", "BACKUP", "HAS-MORE-OF"], &histories)?;
    }
    if !pins.is_empty() {
        output::line("")?;
        output::table(&["CLUSTER", "PINNED-BY"], &pins)?;
    }
    Ok(())
}

/// Prints the topics and warnings of a backup report. With `precedes_change`, they go to standard error, like the
/// confirmation prompt.
pub(crate) fn plan(plan: &BackupReport, precedes_change: bool) -> Result<(), Failure> {
    let mut rows = Vec::new();
    for topic in &plan.topics {
        let size = topic.bytes.map_or_else(|| "-".to_owned(), human_size);
        rows.push(vec![topic.name.clone(), topic.partitions.to_string(), size, time(topic.saved_at_ms)]);
    }

    let mut parts = Vec::new();
    if !rows.is_empty() {
        parts.push(output::columns(&["TOPIC", "PARTITIONS", "SIZE", "LAST-UPLOAD"], &rows) + "\n");
    }
    parts.extend(plan.warnings.iter().map(sentence));
    let text = parts.join("\n");
    if !precedes_change {
        return output::line(&text);
    }
    eprintln!("{text}\n");
    Ok(())
}

/// Prints the kinds of warnings that the plan did not have.
pub(super) fn further_warnings(plan: &BackupReport, report: &BackupReport) {
    for warning in &report.warnings {
        if plan.warnings.iter().all(|known| known.kind != warning.kind) {
            eprintln!("{}", sentence(warning));
        }
    }
}

/// Whether nothing is left to change.
pub(super) fn is_done(plan: &BackupReport) -> bool {
    plan.warnings.iter().any(|warning| RestoreWarningKind::of(warning) == RestoreWarningKind::Done)
}

/// The result of a backup, a check or a restore, for `--json`.
#[derive(Serialize)]
struct BackupResult<'a> {
    result: &'a str,
    bucket: &'a str,
    topics: Vec<SavedTopic<'a>>,
    warnings: Vec<BackupWarning>,
}

#[derive(Serialize)]
struct SavedTopic<'a> {
    topic: &'a str,
    partitions: i32,
    bytes: Option<i64>,
    saved_at_ms: Option<i64>,
}

pub(crate) fn object(report: &BackupReport, result: &str) -> Result<(), Failure> {
    let mut topics = Vec::new();
    for &TopicBackup { ref name, partitions, bytes, saved_at_ms, .. } in &report.topics {
        topics.push(SavedTopic { topic: name, partitions, bytes, saved_at_ms });
    }
    let warnings = report.warnings.iter().map(Into::into).collect();
    output::object(&BackupResult { result, bucket: &report.bucket, topics, warnings })
}

fn sentence(RestoreWarning { message, subjects, .. }: &RestoreWarning) -> String {
    let mut text = format!("{}{}", output::escaped(message), if subjects.is_empty() { '.' } else { ':' });
    for subject in subjects.iter().take(SHOWN_SUBJECTS) {
        text += &format!("\n    {}", output::escaped(subject));
    }
    if subjects.len() > SHOWN_SUBJECTS {
        text += "\n    and more, which --json lists";
    }
    text
}

fn state(cluster: &ClusterBackup) -> String {
    match (&cluster.taken_over_by, &cluster.state) {
        (Some(newer), _) => format!("taken over by {newer}"),
        (None, ClusterBackupState::Own) => "this cluster".to_owned(),
        (None, ClusterBackupState::Recent) => "may be running".to_owned(),
        (None, _) => cluster.state.name().replace('_', " "),
    }
}

fn time(ms: Option<i64>) -> String {
    ms.map_or_else(|| "-".to_owned(), output::time)
}
