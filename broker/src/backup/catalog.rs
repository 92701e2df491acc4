//! What the bucket has: the backups of clusters, and deleted topics.

use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use highwater_core::controller::backup::SavedTopic;
use highwater_core::controller::bucket::DeletedTopic;
use highwater_core::controller::topics::is_internal;
use highwater_node::bucket::BucketError;
use highwater_node::tiering::{cluster_key, read_owner};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::restore_backup_response::BackedUpCluster;
use uuid::Uuid;

use super::objects::{GroupsObject, StateObject, read_newest};
use super::partitions::Source;
use super::report::{Report, ReportedTopic};
use super::{Rejection, Restore, bucket_failed};
use crate::base::limits::{LISTED_BACKUPS, LISTED_DELETED_TOPICS, RESTORE_REQUESTS};

/// How many backups a listing has in memory at a time.
const READ_AT_ONCE: usize = 4;

/// A topic that may have records in the bucket.
pub(super) struct Candidate {
    pub(super) topic: SavedTopic,
    pub(super) deleted_at: Option<i64>,
}

impl Source {
    /// A topic that was deleted before a restore has its folder in one of the origins.
    pub(super) fn of(cluster_id: Uuid, topic_id: Uuid, is_deleted: bool, origins: &[Uuid]) -> Self {
        let origins = origins.iter().copied().filter(|_| is_deleted);
        Self { cluster_ids: [cluster_id].into_iter().chain(origins).collect(), topic_id }
    }
}

impl Restore {
    pub(crate) fn url(&self) -> &str {
        self.bucket.url()
    }

    /// Returns the clusters in the bucket, the newest backup first, and the deleted topics of this cluster that have objects.
    pub(crate) async fn list(&self) -> Result<(Vec<BackedUpCluster>, Report), Rejection> {
        let folders = self.bucket.list_folders().await.map_err(bucket_failed)?;
        let mut ids: Vec<Uuid> = folders.iter().filter_map(|name| Uuid::try_parse(name).ok()).collect();
        let mut report = Report::default();
        let unread = ids.split_off(ids.len().min(LISTED_BACKUPS));
        report.warn_about("not_listed", "The bucket has these clusters, too", unread.iter().map(Uuid::to_string));

        let described =
            stream::iter(ids).map(|id| self.describe(id)).buffered(READ_AT_ONCE).try_collect::<Vec<_>>().await;
        let mut clusters = described.map_err(bucket_failed)?;
        clusters.sort_by_key(|cluster| std::cmp::Reverse(cluster.saved_at_ms));
        self.list_deleted(&mut report).await.map_err(bucket_failed)?;
        Ok((clusters, report))
    }

    async fn describe(&self, cluster_id: Uuid) -> Result<BackedUpCluster, BucketError> {
        let named = |state: &str| BackedUpCluster { cluster_id, state: state.to_owned(), ..BackedUpCluster::default() };
        let read = async {
            let backup = read_newest::<StateObject>(&*self.bucket, cluster_id).await?;
            let groups = read_newest::<GroupsObject>(&*self.bucket, cluster_id).await?.unwrap_or_default();
            Ok((backup, groups, self.successor(cluster_id).await?))
        };
        let (backup, groups, successor) = match read.await {
            Err(BucketError::Damaged(_)) => return Ok(named("damaged")),
            read => read?,
        };

        let state = match &backup {
            _ if successor.is_some() => "taken_over",
            _ if cluster_id == self.shell.image().cluster_id => "own",
            None => "no_backup",
            Some(backup) if backup.state.is_restoring => "half_restored",
            Some(backup) if backup.is_recent(self.shell.clock().wall.0) => "recent",
            Some(_) => "stopped",
        };
        let count = |number: usize| i32::try_from(number).unwrap_or(i32::MAX);
        Ok(BackedUpCluster {
            saved_at_ms: backup.as_ref().map_or(-1, |backup| backup.saved_at),
            taken_over_by: successor.unwrap_or_default(),
            topics: count(backup.map_or(0, |backup| backup.state.topics.len())),
            groups: count(groups.coordinators.iter().map(|coordinator| coordinator.groups.len()).sum()),
            ..named(state)
        })
    }

    async fn list_deleted(&self, report: &mut Report) -> Result<(), BucketError> {
        let image = self.shell.image();
        let mut deleted: Vec<_> =
            image.bucket.deleted.values().filter(|topic| !topic.name.is_empty()).cloned().collect();
        deleted.sort_by_key(|topic| std::cmp::Reverse(topic.deleted_at));
        let unread = deleted.split_off(deleted.len().min(LISTED_DELETED_TOPICS));
        report.warn_about(
            "not_listed",
            "These topics were deleted earlier",
            unread.iter().map(|topic| topic.name.clone()),
        );

        let source = |topic: &DeletedTopic| {
            Source::of(image.cluster_id, SavedTopic::from(topic).uuid(), true, &image.bucket.origins)
        };
        let sources: Vec<Source> = deleted.iter().map(|topic| source(topic)).collect();
        let found = stream::iter(sources).map(|source| self.has_objects(source)).buffered(RESTORE_REQUESTS);
        for (topic, _) in deleted.iter().zip(found.try_collect::<Vec<bool>>().await?).filter(|(_, found)| *found) {
            report.topics.push(ReportedTopic {
                cluster_id: image.cluster_id.as_bytes().to_vec(),
                id: topic.id.clone(),
                name: topic.name.clone(),
                partitions: topic.partitions,
                bytes: None,
                saved_at: Some(topic.deleted_at),
                is_deleted: true,
            });
        }
        Ok(())
    }

    async fn has_objects(&self, source: Source) -> Result<bool, BucketError> {
        for cluster_id in source.cluster_ids {
            if !self.bucket.list(&cluster_key(cluster_id, &source.topic_id.to_string())).await?.is_empty() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the topics of a cluster, deleted ones too, and its origins. Those of this cluster need no backup of its state.
    pub(super) async fn topics_of(&self, cluster_id: Uuid) -> Result<(Vec<Candidate>, Vec<Uuid>), Rejection> {
        let live = |topic| Candidate { topic, deleted_at: None };
        let deleted = |topic: &DeletedTopic| Candidate { topic: topic.into(), deleted_at: Some(topic.deleted_at) };
        let image = self.shell.image();
        if cluster_id == image.cluster_id {
            let topics = image.topics().filter(|topic| !is_internal(&topic.name));
            let topics = topics.map(|topic| live(SavedTopic::of(&image, topic)));
            let all = topics.chain(image.bucket.deleted.values().map(|topic| deleted(topic)));
            return Ok((all.collect(), image.bucket.origins.clone()));
        }
        let state = self.state_of(cluster_id).await?.state;
        let origins = state.origins();
        Ok((state.topics.into_iter().map(live).chain(state.deleted.iter().map(deleted)).collect(), origins))
    }

    pub(super) async fn state_of(&self, cluster_id: Uuid) -> Result<StateObject, Rejection> {
        read_newest(&*self.bucket, cluster_id).await.map_err(bucket_failed)?.ok_or_else(|| {
            let message =
                format!("{} has no backup of cluster {cluster_id}: `highwater restore` lists those it has", self.url());
            (ErrorCode::ResourceNotFound, message)
        })
    }

    /// Returns the cluster that has taken over from this one, if any.
    pub(super) async fn successor(&self, cluster_id: Uuid) -> Result<Option<Uuid>, BucketError> {
        match read_owner(&*self.bucket, cluster_id).await {
            // That must not keep anybody from a good backup.
            Err(BucketError::Damaged(_)) => Ok(None),
            owner => Ok(owner?.map(|owner| owner.cluster_id).filter(|owner| *owner != cluster_id)),
        }
    }
}
