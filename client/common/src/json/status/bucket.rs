//! Partitions that use the bucket, and the backups in it.

use highwater_client::admin::{BackupReport, ClusterBackup, LeftHistory, RemotePartition, RestoreWarning, TopicBackup};
use serde::Serialize;

/// A partition that is tiered or backed up, as its leader reports it.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct RemoteStatus {
    is_tiered: bool,
    is_restoring: bool,
    /// The size of the leader's replica.
    local_bytes: i64,
    has_backups: bool,
    /// The age of the newest backup, if there is one.
    backup_age_ms: Option<u128>,
    /// Why the leader's work in the bucket fails.
    failure: Option<String>,
}

impl From<&RemotePartition> for RemoteStatus {
    fn from(partition: &RemotePartition) -> Self {
        Self {
            is_tiered: partition.is_tiered,
            is_restoring: partition.is_restoring,
            local_bytes: partition.local_bytes,
            has_backups: partition.backup.is_some(),
            backup_age_ms: partition.backup.and_then(|backup| backup.age).map(|age| age.as_millis()),
            failure: partition.failure.clone(),
        }
    }
}

/// The backups in a bucket.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BackupListing {
    /// The URL of the bucket.
    bucket: String,
    clusters: Vec<ClusterBackupStatus>,
    /// The deleted topics that can be restored.
    deleted_topics: Vec<DeletedTopic>,
    warnings: Vec<BackupWarning>,
}

impl From<&BackupReport> for BackupListing {
    fn from(report: &BackupReport) -> Self {
        Self {
            bucket: report.bucket.clone(),
            clusters: report.clusters.iter().map(Into::into).collect(),
            deleted_topics: report.topics.iter().map(Into::into).collect(),
            warnings: report.warnings.iter().map(Into::into).collect(),
        }
    }
}

/// The backups of one cluster.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "ClusterBackup"))]
struct ClusterBackupStatus {
    cluster_id: String,
    state: String,
    /// Whether the cluster is a test restore.
    is_rehearsal: bool,
    /// The time of the newest backup.
    saved_at_ms: Option<i64>,
    /// The id of the cluster that has taken these backups over.
    taken_over_by: Option<String>,
    topics: i32,
    groups: i32,
    /// The earliest time that can be restored.
    earliest_ms: Option<i64>,
    /// The ids of the restored clusters that keep these backups from being deleted.
    pinned_by: Vec<String>,
    histories: Vec<AbandonedSeries>,
}

impl From<&ClusterBackup> for ClusterBackupStatus {
    fn from(cluster: &ClusterBackup) -> Self {
        Self {
            cluster_id: cluster.cluster_id.clone(),
            state: cluster.state.to_string(),
            is_rehearsal: cluster.is_rehearsal,
            saved_at_ms: cluster.saved_at_ms,
            taken_over_by: cluster.taken_over_by.clone(),
            topics: cluster.topics,
            groups: cluster.groups,
            earliest_ms: cluster.earliest_ms,
            pinned_by: cluster.pinned_by.clone(),
            histories: cluster.histories.iter().map(Into::into).collect(),
        }
    }
}

/// A series of backups that its cluster no longer continues.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct AbandonedSeries {
    /// The number that `backup delete --history` takes.
    history: u32,
    /// The time of the last backup in the series.
    saved_at_ms: Option<i64>,
    /// The topics of which the series has more records than the cluster.
    topics: Vec<String>,
}

impl From<&LeftHistory> for AbandonedSeries {
    fn from(history: &LeftHistory) -> Self {
        Self { history: history.number, saved_at_ms: history.saved_at_ms, topics: history.topics.clone() }
    }
}

/// A deleted topic whose backup is still in the bucket.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct DeletedTopic {
    topic: String,
    id: String,
    partitions: i32,
    deleted_at_ms: Option<i64>,
    /// The earliest time that can be restored.
    earliest_ms: Option<i64>,
}

impl From<&TopicBackup> for DeletedTopic {
    fn from(topic: &TopicBackup) -> Self {
        Self {
            topic: topic.name.clone(),
            id: topic.id.clone(),
            partitions: topic.partitions,
            deleted_at_ms: topic.saved_at_ms,
            earliest_ms: topic.earliest_ms,
        }
    }
}

/// A warning about a backup or a restore.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct BackupWarning {
    kind: String,
    message: String,
    /// The topics, groups or objects that the warning is about.
    subjects: Vec<String>,
}

impl From<&RestoreWarning> for BackupWarning {
    fn from(warning: &RestoreWarning) -> Self {
        Self { kind: warning.kind.clone(), message: warning.message.clone(), subjects: warning.subjects.clone() }
    }
}
