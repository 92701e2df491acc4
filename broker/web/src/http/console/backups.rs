//! The backups in the bucket, and the restore of a deleted topic. Other restores need the command line.

use highwater_client::admin::{BackupReport, Restore};
use highwater_common::json::status::{BackupListing, BackupWarning};
use serde::Deserialize;

use super::{Answer, Caller, Json, Query, answer, required};

pub(super) async fn list(caller: Caller) -> Answer<BackupListing> {
    let report = caller.client().await?.admin().list_backups().await?;
    answer(BackupListing::from(&report))
}

/// Says what the restore of a deleted topic would bring back, and changes nothing.
pub(super) async fn preview_restore(caller: Caller, query: Query) -> Answer<Vec<BackupWarning>> {
    let restore = undeletion(required(&query, "id")?);
    let plan = caller.client().await?.admin().restore(restore, true).await?;
    answer(warnings_of(&plan))
}

#[derive(Deserialize)]
pub(super) struct DeletedTopic {
    /// The id that the topic had. Several deleted topics may have the same name.
    id: String,
}

/// Creates a deleted topic again. Its partitions fetch their records after the response.
pub(super) async fn restore(caller: Caller, Json(topic): Json<DeletedTopic>) -> Answer<Vec<BackupWarning>> {
    let report = caller.client().await?.admin().restore(undeletion(&topic.id), false).await?;
    answer(warnings_of(&report))
}

/// Returns the restore of a topic of this cluster under its old name.
fn undeletion(topic_id: &str) -> Restore {
    Restore::Topic { cluster: None, topic: topic_id.to_owned(), new_name: String::new() }
}

fn warnings_of(report: &BackupReport) -> Vec<BackupWarning> {
    report.warnings.iter().map(BackupWarning::from).collect()
}
