//! The backup of one topic that `topic trim` and the console ask for. DeleteRecords makes none, because stream
//! processors send it all the time.

use highwater_core::controller::topics::is_internal;
use highwater_core::rejection::Rejection;
use highwater_node::peer::backups::TaskKind;
use highwater_protocol::error_code::ErrorCode;
use tokio::time::Instant;

use super::is_copy_disabled;
use super::limits::{LAST_BACKUP_PATIENCE, TRIM_BACKUP_TIME};
use super::report::{Report, ReportedTopic};
use super::service::Backups;
use super::tasks::{Task, partitions_of};

/// Backs up a topic before it is trimmed. The report has the topic and the time at which its backup was complete, or is
/// empty if the topic gets no backups.
///
/// The cause of a failure may name the bucket, so the error includes it only with `shows_cause`.
pub async fn back_up_before_trim(backups: &Backups, name: &str, shows_cause: bool) -> Result<Report, Rejection> {
    let mut report = Report::default();
    let image = backups.cluster.image();
    let Some(topic) = image.topic(name) else { return Ok(report) };
    let has_backups = backups.cluster.node().remote_config().backup_ms.is_some();
    if !has_backups || is_internal(name) || is_copy_disabled(backups, &image, name) {
        return Ok(report);
    }

    let deadline = Some(Instant::now() + TRIM_BACKUP_TIME);
    let task = Task { patience: LAST_BACKUP_PATIENCE, deadline, ..Task::new(TaskKind::BackUp) };
    let partitions = task.run(&backups.cluster, partitions_of(topic)).await;
    if let Some(unfinished) = partitions.values().find(|partition| !partition.is_done) {
        let (_, partition) = unfinished.id();
        let cause = unfinished.obstacle.as_deref().filter(|_| shows_cause);
        let cause = cause.unwrap_or("seeing the cause needs DESCRIBE on the cluster");
        let message = format!("partition {partition} has not finished: {cause}");
        return Err(Rejection::new(ErrorCode::KafkaStorageError, message));
    }

    let saved_at = Some(backups.cluster.clock().wall.0);
    report.topics.push(ReportedTopic { name: name.to_owned(), saved_at, ..ReportedTopic::default() });
    Ok(report)
}
