//! Lists and restores the backups in a cluster's bucket. Only Highwater has this request.

use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::restore_backup_response::KeptHistory;
use highwater_protocol::message::{RestoreBackupRequest, RestoreBackupResponse};
use uuid::Uuid;

use super::restore_operation::RestoreOperation;
use super::states::ClusterBackupState;
use super::{Admin, OffsetQuery};
use crate::cluster::Needs;
use crate::error::{Error, Kind, Result, check_code};
use crate::read_options::StartFrom;
use crate::topic_partition::TopicPartition;

/// How long a node may take for one request. A verification may read the whole bucket.
const RESTORE_TIMEOUT: Duration = Duration::from_secs(24 * 3600);

/// What to restore. The bucket is always the cluster's own.
///
/// ```no_run
/// # use highwater_client::{admin::*, *};
/// # async fn example(admin: Admin) -> Result<()> {
/// let topic = Restore::Topic { cluster: None, topic: "orders".to_owned(), new_name: "orders-again".to_owned() };
/// admin.restore(topic, false).await?;
/// # Ok(()) }
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Restore {
    /// Restore a whole cluster into this one, which must be empty. The text is its id, or `s3://NAME/PREFIX/ID`.
    Cluster(String),
    /// Restore one topic, which may have been deleted.
    Topic {
        /// The cluster that had the topic, as for [`Restore::Cluster`], unless that is this one.
        cluster: Option<String>,
        /// The topic's name, or its id if several topics had that name.
        topic: String,
        /// The name of the restored topic. If this is empty, it keeps its old name.
        new_name: String,
    },
    /// Take ownership of the cluster's folder in the bucket, and of those of the clusters that it was restored from.
    /// Those clusters can no longer upload.
    TakeOver,
    /// Give up the restore of a cluster, and keep what has come back so far.
    Cancel,
    /// Delete a backup series that was abandoned after a recovery.
    DeleteHistory {
        /// The cluster that had the backup series, unless that is this one.
        cluster: Option<String>,
        /// The number of the abandoned backup series.
        history: u32,
    },
    /// Stop keeping the backup from which the cluster with this id was restored, as after a test restore.
    Unpin(String),
    /// Delete the earlier backups of a topic, in all histories.
    DeleteBackups {
        /// The topic's name or id.
        topic: String,
        /// Backups from this time on stay, in ms since 1970.
        before_ms: i64,
    },
}

/// Which backup of a cluster or a topic to restore. The default is the newest.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct RestoreOptions {
    /// Take the newest backup at or before this time, in ms since 1970.
    pub at_ms: Option<i64>,
    /// Restore from the abandoned backup series with this number.
    pub history: Option<u32>,
    /// Restore a topic of another cluster or history without its schemas, even if their ids refer to other schemas
    /// here.
    pub skips_schemas: bool,
}

/// The result of a backup or restore operation: the backups that the bucket contains, or the topics that a restore
/// recovers.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct BackupReport {
    /// The URL of the bucket.
    pub bucket: String,
    /// In a listing: the clusters in the bucket, the newest backup first.
    pub clusters: Vec<ClusterBackup>,
    /// The deleted topics that can be restored, if backups were listed. For a restore, the topics that it brings back.
    pub topics: Vec<TopicBackup>,
    /// Warnings for the operator, such as about resources that a restore does not recover.
    pub warnings: Vec<RestoreWarning>,
}

impl BackupReport {
    /// Whether a backup or a verification has finished everywhere, and no object is missing.
    pub fn is_complete(&self) -> bool {
        !self.warnings.iter().any(|warning| ["unfinished", "missing_objects"].contains(&warning.kind.as_str()))
    }
}

/// A cluster in the bucket.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ClusterBackup {
    /// The cluster's id.
    pub cluster_id: String,
    /// Whether the cluster may be running, and whether its backup is usable.
    pub state: ClusterBackupState,
    /// The time of the cluster's backup, in ms since 1970.
    pub saved_at_ms: Option<i64>,
    /// The cluster that has taken over from this one.
    pub taken_over_by: Option<String>,
    /// The number of topics in the backup.
    pub topics: i32,
    /// The number of groups in the backup.
    pub groups: i32,
    /// The earliest time that can be restored, in ms since 1970.
    pub earliest_ms: Option<i64>,
    /// The cluster's abandoned backup series, which have records that its current series lacks.
    pub histories: Vec<LeftHistory>,
    /// The clusters that were restored from this one, and for which it keeps a backup.
    pub pinned_by: Vec<String>,
    /// Whether the cluster is a test restore: it was restored from another cluster, and has not taken over.
    pub is_rehearsal: bool,
}

/// An abandoned backup series: the backups from before a recovery that lost records.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct LeftHistory {
    /// The number of the backup series.
    pub number: u32,
    /// About when the series got its last backup, in ms since 1970.
    pub saved_at_ms: Option<i64>,
    /// The topics of which this series has records that the current one lacks.
    pub topics: Vec<String>,
}

/// A topic in the bucket.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct TopicBackup {
    /// The topic's name.
    pub name: String,
    /// The topic's id.
    pub id: String,
    /// The number of the topic's partitions.
    pub partitions: i32,
    /// The size of the topic's objects in the bucket, if that is known.
    pub bytes: Option<i64>,
    /// The time of the topic's last upload or, in a listing, of its deletion, in ms since 1970.
    pub saved_at_ms: Option<i64>,
    /// In a listing: the earliest time that can be restored, in ms since 1970.
    pub earliest_ms: Option<i64>,
}

/// The offset up to which the bucket has a backup of a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct BackupEnd {
    /// Partition number.
    pub partition: i32,
    /// The offset after the last record.
    pub offset: i64,
    /// Whether the partition's backup is complete, with no object missing from the bucket.
    pub is_whole: bool,
}

/// Something that an operator should know before a restore.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RestoreWarning {
    /// A name for programs, such as `no_backup`.
    pub kind: String,
    /// The warning as a sentence for people.
    pub message: String,
    /// The topics, users or other resources that the warning is about.
    pub subjects: Vec<String>,
}

/// How thoroughly [`Admin::verify_backups`] checks the bucket.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BackupCheck {
    /// Checks that the objects exist.
    Presence,
    /// Also has the nodes download all objects and check their CRCs.
    Contents,
}

impl Admin {
    /// Returns the backups in the cluster's bucket, and the deleted topics that can be restored.
    pub async fn list_backups(&self) -> Result<BackupReport> {
        self.call_restore(request(RestoreOperation::List, None)?, "listing backups").await.map(report)
    }

    /// Backs up everything that was acknowledged before this call, and waits for the backup. Use
    /// [`BackupReport::is_complete`] to check whether it succeeded.
    pub async fn back_up_now(&self) -> Result<BackupReport> {
        self.call_restore(request(RestoreOperation::BackUpNow, None)?, "backing up").await.map(report)
    }

    /// Compares the bucket with what the cluster believes it has, and uploads again what the disks still have.
    /// [`BackupReport::is_complete`] tells whether nothing is missing afterwards.
    pub async fn verify_backups(&self, check: BackupCheck) -> Result<BackupReport> {
        let operation = match check {
            BackupCheck::Presence => RestoreOperation::Verify,
            BackupCheck::Contents => RestoreOperation::VerifyBytes,
        };
        self.call_restore(request(operation, None)?, "verifying backups").await.map(report)
    }

    /// Starts a restore, or with `dry_run` only reports what it would do. It can be repeated after any failure. Afterwards the
    /// partitions fetch their records, and [`Admin::unserved_partitions`] shows which of them are not done.
    pub async fn restore(&self, restore: Restore, dry_run: bool) -> Result<BackupReport> {
        self.restore_with(restore, RestoreOptions::default(), dry_run).await
    }

    /// Starts a restore like [`Admin::restore`], with options for a cluster or a topic.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin, id: String) -> Result<()> {
    /// let mut options = RestoreOptions::default();
    /// options.at_ms = Some(1_798_000_000_000);
    /// admin.restore_with(Restore::Cluster(id), options, false).await?;
    /// # Ok(()) }
    /// ```
    pub async fn restore_with(&self, restore: Restore, options: RestoreOptions, dry_run: bool) -> Result<BackupReport> {
        let is_earlier = options.at_ms.is_some() || options.history.is_some();
        let (request, what) = match restore {
            Restore::Cluster(source) => {
                let operation = if is_earlier { RestoreOperation::EarlierCluster } else { RestoreOperation::Cluster };
                (with_options(request(operation, Some(&source))?, options), "restoring a cluster")
            }
            Restore::Topic { cluster, topic, new_name } => {
                let operation = if is_earlier { RestoreOperation::EarlierTopic } else { RestoreOperation::Topic };
                let request = with_options(request(operation, cluster.as_deref())?, options);
                (RestoreBackupRequest { new_name, ..with_topic(request, topic) }, "restoring a topic")
            }
            _ if options != RestoreOptions::default() => {
                return Err(Error::new(
                    Kind::Config,
                    "only the restore of a cluster or a topic takes options".to_owned(),
                ));
            }
            Restore::TakeOver => (request(RestoreOperation::TakeOver, None)?, "taking over the bucket"),
            Restore::Cancel => (request(RestoreOperation::Cancel, None)?, "cancelling the restore"),
            Restore::DeleteHistory { cluster, history } => {
                let request = request(RestoreOperation::DeleteHistory, cluster.as_deref())?;
                (RestoreBackupRequest { history: history.into(), ..request }, "deleting a history")
            }
            Restore::Unpin(cluster) => (request(RestoreOperation::Unpin, Some(&cluster))?, "ending pins"),
            Restore::DeleteBackups { topic, before_ms } => {
                let request = with_topic(request(RestoreOperation::DeleteBackups, None)?, topic);
                (RestoreBackupRequest { time_ms: before_ms, ..request }, "deleting backups")
            }
        };
        self.call_restore(RestoreBackupRequest { validate_only: dry_run, ..request }, what).await.map(report)
    }

    /// Deletes a topic without a last backup. Its earlier ones stay.
    pub async fn delete_topic_without_backup(&self, name: &str) -> Result<()> {
        let connection = self.client.controller_connection().await?;
        // Apache Kafka and older releases never make one.
        if connection.version(ApiKey::RestoreBackup).is_err() {
            return self.delete_topic(name).await;
        }
        let response =
            connection.call(&with_topic(request(RestoreOperation::DeleteTopic, None)?, name.to_owned())).await?;
        if is_from_older_release(&response) {
            return self.delete_topic(name).await;
        }

        let result =
            check_code(response.error_code, || format!("deleting topic {name}"), response.error_message.as_deref());
        result.needs(&self.client, Operation::Delete, name)
    }

    /// Backs up a topic before records are deleted from it. This needs the DELETE permission on the topic. Returns the
    /// time from which to restore those records, in milliseconds since the Unix epoch, or `None` if the cluster makes
    /// no such backup.
    pub async fn back_up_topic(&self, name: &str) -> Result<Option<i64>> {
        let connection = self.client.controller_connection().await?;
        if connection.version(ApiKey::RestoreBackup).is_err() {
            return Ok(None);
        }
        let response =
            connection.call(&with_topic(request(RestoreOperation::BackUpTopic, None)?, name.to_owned())).await?;
        if is_from_older_release(&response) {
            return Ok(None);
        }

        let result =
            check_code(response.error_code, || format!("backing up topic {name}"), response.error_message.as_deref());
        result.needs(&self.client, Operation::Delete, name)?;
        Ok(report(response).topics.first().and_then(|topic| topic.saved_at_ms))
    }

    /// Returns the partitions of a topic that could be recovered from the bucket.
    pub async fn backup_ends(&self, topic: &str) -> Result<Vec<BackupEnd>> {
        let request = with_topic(request(RestoreOperation::Ends, None)?, topic.to_owned());
        let ends = self.call_restore(request, "reading backups").await?.ends.into_iter();
        Ok(ends
            .map(|end| BackupEnd { partition: end.partition, offset: end.end_offset, is_whole: end.is_whole })
            .collect())
    }

    /// Removes the findings of restores and promotions from the warnings of the cluster.
    pub async fn dismiss_findings(&self) -> Result<()> {
        self.call_restore(request(RestoreOperation::Dismiss, None)?, "dismissing findings").await.map(drop)
    }

    /// Returns those of the partitions that do not answer clients right now, for example because they are being restored.
    pub async fn unserved_partitions(&self, partitions: &[TopicPartition]) -> Result<Vec<TopicPartition>> {
        let wanted: Vec<_> = partitions
            .iter()
            .map(|partition| OffsetQuery::new(&partition.topic, partition.partition, StartFrom::Latest))
            .collect();
        let mut unserved = Vec::new();
        for (partition, listed) in partitions.iter().zip(self.list_offsets_once(&wanted).await?) {
            match listed {
                Ok(_) => {}
                Err(error) if error.is_retriable() => unserved.push(partition.clone()),
                Err(error) => return Err(error),
            }
        }
        Ok(unserved)
    }

    /// Sends a RestoreBackup request, to the controller's leader if it is reachable, so that one node serializes the
    /// requests of several operators.
    async fn call_restore(&self, request: RestoreBackupRequest, what: &str) -> Result<RestoreBackupResponse> {
        self.client.metadata(Some(&[])).await?;
        let connection = self.client.controller_connection().await?;
        let version = connection.version(ApiKey::RestoreBackup)?;
        let response = connection.send_with_timeout(&request, version, Some(RESTORE_TIMEOUT))?.await?;
        let result = check_code(response.error_code, || what.to_owned(), response.error_message.as_deref());
        let only_looks = request.operation == RestoreOperation::List as i8;
        let needed = if only_looks { Operation::Describe } else { Operation::Alter };
        result.needs(&self.client, needed, "").map(|()| response)
    }
}

/// Returns whether the response has the error with which an older release rejects an operation that needs only a
/// permission on a topic.
fn is_from_older_release(response: &RestoreBackupResponse) -> bool {
    [ErrorCode::InvalidRequest, ErrorCode::ClusterAuthorizationFailed]
        .map(ErrorCode::number)
        .contains(&response.error_code)
}

/// Builds a RestoreBackup request. `source` is the id of a cluster, or the URL of its folder.
fn request(operation: RestoreOperation, source: Option<&str>) -> Result<RestoreBackupRequest> {
    let mut request = RestoreBackupRequest { operation: operation as i8, ..Default::default() };
    if let Some(source) = source.map(|source| source.trim().trim_end_matches('/')) {
        let (bucket, id) = source.rsplit_once('/').unwrap_or(("", source));
        request.bucket = bucket.to_owned();
        request.cluster_id = Uuid::try_parse(id).ok().filter(|id| !id.is_nil()).ok_or_else(|| {
            let advice = "write CLUSTER_ID or s3://NAME/PREFIX/CLUSTER_ID; `highwater backup list` shows the ids";
            Error::new(Kind::Config, format!("{source} does not end with the id of a cluster: {advice}"))
        })?;
    }
    Ok(request)
}

fn with_options(request: RestoreBackupRequest, options: RestoreOptions) -> RestoreBackupRequest {
    RestoreBackupRequest {
        time_ms: options.at_ms.map_or(-1, |at_ms| at_ms.max(0)),
        history: options.history.map_or(-1, i64::from),
        skips_schemas: options.skips_schemas,
        ..request
    }
}

/// Sets the topic of a request, by name or by id.
fn with_topic(request: RestoreBackupRequest, topic: String) -> RestoreBackupRequest {
    RestoreBackupRequest { topic_id: Uuid::try_parse(&topic).unwrap_or_default(), topic, ..request }
}

fn known(number: i64) -> Option<i64> {
    (number >= 0).then_some(number)
}

fn left_history(KeptHistory { number, saved_at_ms, topics }: KeptHistory) -> Option<LeftHistory> {
    Some(LeftHistory { number: number.try_into().ok()?, saved_at_ms: known(saved_at_ms), topics })
}

fn report(response: RestoreBackupResponse) -> BackupReport {
    let rehearsals = response
        .warnings
        .iter()
        .find(|warning| warning.kind == "rehearsal")
        .map(|warning| warning.subjects.clone())
        .unwrap_or_default();
    let clusters = response.backups.into_iter().map(|cluster| ClusterBackup {
        cluster_id: cluster.cluster_id.to_string(),
        is_rehearsal: rehearsals.contains(&cluster.cluster_id.to_string()),
        state: ClusterBackupState::from_name(&cluster.state),
        saved_at_ms: known(cluster.saved_at_ms),
        taken_over_by: (!cluster.taken_over_by.is_nil()).then(|| cluster.taken_over_by.to_string()),
        topics: cluster.topics,
        groups: cluster.groups,
        earliest_ms: known(cluster.earliest_ms),
        histories: cluster.histories.into_iter().filter_map(left_history).collect(),
        pinned_by: cluster.pinned_by.iter().map(Uuid::to_string).collect(),
    });
    let topics = response.topics.into_iter().map(|topic| TopicBackup {
        name: topic.name,
        id: topic.topic_id.to_string(),
        partitions: topic.partitions,
        bytes: known(topic.bytes),
        earliest_ms: known(topic.earliest_ms),
        saved_at_ms: known(topic.saved_at_ms),
    });
    let warnings = response.warnings.into_iter();
    BackupReport {
        bucket: response.bucket,
        clusters: clusters.collect(),
        topics: topics.collect(),
        warnings: warnings
            .map(|warning| RestoreWarning { kind: warning.kind, message: warning.message, subjects: warning.subjects })
            .collect(),
    }
}
