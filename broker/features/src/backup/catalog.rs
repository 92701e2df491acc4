//! What the bucket has: the backups of clusters, and deleted topics.

use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use highwater_core::controller::backup::SavedTopic;
use highwater_core::controller::bucket::DeletedTopic;
use highwater_core::controller::topics::is_internal;
use highwater_node::bucket::BucketError;
use highwater_node::tiering::{Contents, Folder, RestorePoint, read_owner};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::restore_backup_response::BackedUpCluster;
use uuid::Uuid;

use super::limits::{LISTED_BACKUPS, LISTED_DELETED_TOPICS, RESTORE_REQUESTS};
use super::objects::{Index, StateObject, next_second};
use super::partitions::TopicSource;
use super::report::{Report, ReportedTopic, time};
use super::{Rejection, Restore, bucket_failed};

/// How many backups a listing has in memory at a time.
const READ_AT_ONCE: usize = 4;
/// How many partitions of each deleted topic are sampled to find the time of the topic's first backup.
const SAMPLED_PARTITIONS: usize = 8;

/// The state of a cluster, as `highwater backup list` shows it.
#[derive(Clone, Copy)]
enum ClusterState {
    Damaged,
    TakenOver,
    Own,
    NoBackup,
    HalfRestored,
    /// The cluster has missed no backup so far, so it may be running.
    Recent,
    Stopped,
}

impl ClusterState {
    /// Returns the name of this state in a response.
    fn name(self) -> &'static str {
        match self {
            Self::Damaged => "damaged",
            Self::TakenOver => "taken_over",
            Self::Own => "own",
            Self::NoBackup => "no_backup",
            Self::HalfRestored => "half_restored",
            Self::Recent => "recent",
            Self::Stopped => "stopped",
        }
    }

    fn row(self, cluster_id: Uuid) -> BackedUpCluster {
        BackedUpCluster { cluster_id, state: self.name().to_owned(), ..BackedUpCluster::default() }
    }
}

/// A topic that may have records in the bucket.
pub(super) struct TopicCandidate {
    pub(super) topic: SavedTopic,
    pub(super) deleted_at: Option<i64>,
}

impl TopicCandidate {
    pub(super) fn live(topic: SavedTopic) -> Self {
        Self { topic, deleted_at: None }
    }

    pub(super) fn deleted(topic: &DeletedTopic) -> Self {
        Self { topic: topic.into(), deleted_at: Some(topic.deleted_at) }
    }
}

impl TopicSource {
    /// Returns where in the bucket to look for a topic's records. With `may_be_older`, that includes the folders of the
    /// clusters that this cluster was restored from (`origins`), which have the records from before the restore.
    pub(super) fn of(cluster_id: Uuid, topic_id: Uuid, may_be_older: bool, origins: &[Uuid]) -> Self {
        let mut cluster_ids = vec![cluster_id];
        if may_be_older {
            cluster_ids.extend(origins);
        }
        Self { cluster_ids, topic_id, queues: Vec::new() }
    }
}

impl Restore {
    pub fn url(&self) -> &str {
        self.bucket.url()
    }

    /// Returns the clusters in the bucket, the newest backup first, and the deleted topics of this cluster that have objects.
    pub async fn list(&self) -> Result<(Vec<BackedUpCluster>, Report), Rejection> {
        let folders = self.bucket.list_folders("").await.map_err(bucket_failed)?;
        let mut ids: Vec<Uuid> = folders.iter().filter_map(|name| Uuid::try_parse(name).ok()).collect();
        let mut report = Report::default();
        let unread = ids.split_off(ids.len().min(LISTED_BACKUPS));
        report.warn_about("not_listed", "The bucket has these clusters, too", unread.iter().map(Uuid::to_string));

        let described =
            stream::iter(ids).map(|id| self.describe(id)).buffered(READ_AT_ONCE).try_collect::<Vec<_>>().await;
        let mut clusters = Vec::new();
        let mut rehearsals = Vec::new();
        for (cluster, origins) in described.map_err(bucket_failed)? {
            if self.is_rehearsal(cluster.cluster_id, &origins).await.map_err(bucket_failed)? {
                rehearsals.push(cluster.cluster_id.to_string());
            }
            clusters.push(cluster);
        }
        let message = "These are test restores: each was restored from another cluster, has not taken over, and lacks what that one got since";
        report.warn_about("rehearsal", message, rehearsals);
        clusters.sort_by_key(|cluster| std::cmp::Reverse(cluster.saved_at_ms));
        self.list_deleted(&mut report).await.map_err(bucket_failed)?;
        Ok((clusters, report))
    }

    /// Returns the ids of the clusters that have a folder in the bucket, at most `LISTED_BACKUPS` of them.
    pub(super) async fn cluster_ids(&self) -> Result<Vec<Uuid>, BucketError> {
        let folders = self.bucket.list_folders("").await?;
        Ok(folders.iter().filter_map(|name| Uuid::try_parse(name).ok()).take(LISTED_BACKUPS).collect())
    }

    /// Returns a cluster's row in the list of backups, and the ids of the clusters that it was restored from.
    async fn describe(&self, cluster_id: Uuid) -> Result<(BackedUpCluster, Vec<Uuid>), BucketError> {
        let index = Index::list(&*self.bucket, cluster_id).await?;
        let read = async {
            let backup = index.state(&*self.bucket, RestorePoint::default()).await?;
            let groups = index.groups(&*self.bucket, RestorePoint::default()).await?.unwrap_or_default();
            Ok((backup, groups, self.successor(cluster_id).await?))
        };
        let (backup, groups, successor) = match read.await {
            // A listing also shows the clusters that cannot be read.
            Err(BucketError::Damaged(_)) => return Ok((ClusterState::Damaged.row(cluster_id), Vec::new())),
            read => read?,
        };

        let state = match &backup {
            _ if successor.is_some() => ClusterState::TakenOver,
            _ if cluster_id == self.backups.cluster.image().cluster_id => ClusterState::Own,
            None => ClusterState::NoBackup,
            Some(backup) if backup.state.is_restoring => ClusterState::HalfRestored,
            Some(backup) if backup.is_recent(self.backups.cluster.clock().earliest().0) => ClusterState::Recent,
            Some(_) => ClusterState::Stopped,
        };
        let topics = backup.as_ref().map_or(0, |backup| backup.state.topics.len());
        let groups: usize = groups.coordinators.iter().map(|coordinator| coordinator.groups.len()).sum();
        let mut cluster = BackedUpCluster {
            earliest_ms: backup.as_ref().map_or(-1, |backup| self.earliest_ms(&index, backup, successor).unwrap_or(-1)),
            saved_at_ms: backup.as_ref().map_or(-1, |backup| backup.saved_at),
            taken_over_by: successor.unwrap_or_default(),
            topics: i32::try_from(topics).unwrap_or(i32::MAX),
            groups: i32::try_from(groups).unwrap_or(i32::MAX),
            ..state.row(cluster_id)
        };
        self.describe_kept(&mut cluster).await?;
        Ok((cluster, backup.map(|backup| backup.state.origins()).unwrap_or_default()))
    }

    async fn list_deleted(&self, report: &mut Report) -> Result<(), BucketError> {
        let image = self.backups.cluster.image();
        let mut deleted: Vec<_> =
            image.bucket.deleted.values().filter(|topic| !topic.name.is_empty()).cloned().collect();
        deleted.sort_by_key(|topic| std::cmp::Reverse(topic.deleted_at));
        let unread = deleted.split_off(deleted.len().min(LISTED_DELETED_TOPICS));
        report.warn_about(
            "not_listed",
            "These topics were deleted earlier",
            unread.iter().map(|topic| topic.name.clone()),
        );

        let mut sources = Vec::new();
        for topic in &deleted {
            let topic_id = SavedTopic::from(&**topic).uuid();
            sources.push(TopicSource::of(image.cluster_id, topic_id, true, &image.bucket.origins));
        }
        let lookups = stream::iter(sources).map(|source| self.first_backup(source));
        let first_backups: Vec<_> = lookups.buffered(RESTORE_REQUESTS).try_collect().await?;

        for (topic, first_backup) in deleted.iter().zip(first_backups) {
            let Some(first_ms) = first_backup else { continue };
            report.topics.push(ReportedTopic {
                cluster_id: image.cluster_id.as_bytes().to_vec(),
                id: topic.id.clone(),
                name: topic.name.clone(),
                partitions: topic.partitions,
                bytes: None,
                saved_at: Some(topic.deleted_at),
                is_deleted: true,
                earliest: (first_ms > 0).then(|| next_second(first_ms)),
            });
        }
        Ok(())
    }

    /// Returns the earliest time at which all sampled partitions of a topic have a backup. The result is 0 if no
    /// manifest has a time, and `None` if there is nothing to restore.
    pub(super) async fn first_backup(&self, source: TopicSource) -> Result<Option<i64>, BucketError> {
        for cluster_id in source.cluster_ids {
            let mut times = Vec::new();
            for folder in Folder::of_topic(&*self.bucket, cluster_id, source.topic_id).await? {
                let contents = Contents::list(&*self.bucket, folder).await?;
                match contents.manifests.first() {
                    Some(first) => times.push(first.time_ms),
                    None if contents.keys.contains(&folder.plan_key()) => times.push(0),
                    None => {}
                }
                if times.len() == SAMPLED_PARTITIONS {
                    break;
                }
            }
            if let Some(time_ms) = times.into_iter().max() {
                return Ok(Some(time_ms));
            }
        }
        Ok(None)
    }

    /// Returns the topics of this cluster, deleted ones too.
    pub(super) fn own_topics(&self) -> Vec<TopicCandidate> {
        let image = self.backups.cluster.image();
        let topics = image.topics().filter(|topic| !is_internal(&topic.name));
        let live = topics.map(|topic| TopicCandidate::live(SavedTopic::of(&image, topic)));
        live.chain(image.bucket.deleted.values().map(|topic| TopicCandidate::deleted(topic))).collect()
    }

    /// Reads the backup of a cluster's state at a restore point. Fails if the bucket has no such backup.
    pub(super) async fn state_of(
        &self,
        cluster_id: Uuid,
        index: &Index,
        point: RestorePoint,
    ) -> Result<StateObject, Rejection> {
        if let Some(state) = index.state(&*self.bucket, point).await.map_err(bucket_failed)? {
            return Ok(state);
        }

        let when = point.at_ms.map(|at_ms| format!(" from {} or before", time(at_ms))).unwrap_or_default();
        let url = self.url();
        let message =
            format!("{url} has no backup of cluster {cluster_id}{when}: `highwater backup list` shows those it has");
        Err(Rejection::new(ErrorCode::ResourceNotFound, message))
    }

    /// Warns if the backups of the requested restore time may have been deleted already.
    pub(super) async fn check_time(
        &self,
        index: &Index,
        newest: &StateObject,
        report: &mut Report,
    ) -> Result<(), Rejection> {
        let successor = self.successor(index.cluster_id).await.map_err(bucket_failed)?;
        let earliest_ms = self.earliest_ms(index, newest, successor).unwrap_or(newest.saved_at);
        if !self.point.includes(earliest_ms) {
            let message = format!(
                "The bucket has all backups only from {} on. For an earlier time, partitions and groups may come back older, or empty",
                time(earliest_ms)
            );
            report.warn("too_early", message);
        }
        Ok(())
    }

    /// Returns the earliest time since which no backup of a cluster has been deleted, if there is such a time. A
    /// `successor` that has taken over keeps deleting old backups, so none may be left.
    fn earliest_ms(&self, index: &Index, newest: &StateObject, successor: Option<Uuid>) -> Option<i64> {
        let swept_at = if successor.is_some() { self.backups.cluster.clock().wall.0 } else { newest.saved_at };
        let earliest_ms = index.earliest_ms(newest, swept_at);
        (earliest_ms <= next_second(newest.saved_at) || successor.is_none()).then_some(earliest_ms)
    }

    /// Returns the id of the cluster that has taken over the bucket folder of `cluster_id`, if any.
    pub(super) async fn successor(&self, cluster_id: Uuid) -> Result<Option<Uuid>, BucketError> {
        match read_owner(&*self.bucket, cluster_id).await {
            // That must not keep anybody from a good backup.
            Err(BucketError::Damaged(_)) => Ok(None),
            owner => Ok(owner?.map(|owner| owner.cluster_id).filter(|owner| *owner != cluster_id)),
        }
    }
}
