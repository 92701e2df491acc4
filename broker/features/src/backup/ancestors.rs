//! Compares a cluster with those that it descends from. Until a take-over, each of them may have gone on after its backup was restored.

use std::collections::BTreeSet;

use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use highwater_node::bucket::BucketError;
use highwater_node::tiering::{BackupName, Contents, Folder, Holder, Marker, RestorePlan, SavedManifest};
use uuid::Uuid;

use super::Restore;
use super::limits::RESTORE_REQUESTS;
use super::objects::newest_state;
use super::report::Report;

/// A backup in the cluster that another cluster was restored from, with records that the restored cluster lacks.
pub(super) struct NewerBackup {
    pub(super) topic: String,
    pub(super) folder: Folder,
    pub(super) name: BackupName,
}

impl Restore {
    /// Whether a cluster is a test restore: it was restored from another cluster, and neither it nor its successor has
    /// taken over that cluster's folder in the bucket.
    pub(super) async fn is_rehearsal(&self, cluster_id: Uuid, origins: &[Uuid]) -> Result<bool, BucketError> {
        let Some(&origin) = origins.first() else { return Ok(false) };
        let owner = self.successor(cluster_id).await?.unwrap_or(cluster_id);
        Ok(self.successor(origin).await? != Some(owner))
    }

    /// Warns if the cluster to restore is a test restore, or if related clusters have backed up records that its backup
    /// lacks. With `topic_id`, only that topic is compared.
    pub(super) async fn report_relatives(
        &self,
        cluster_id: Uuid,
        origins: &[Uuid],
        topic_id: Option<Uuid>,
        report: &mut Report,
    ) {
        // A folder that cannot be read must not keep anybody from a good backup.
        if let Err(error) = self.compare_relatives(cluster_id, origins, topic_id, report).await {
            report.warn("newer_backup", format!("Related clusters may have newer backups, but {error}"));
        }
    }

    async fn compare_relatives(
        &self,
        cluster_id: Uuid,
        origins: &[Uuid],
        topic_id: Option<Uuid>,
        report: &mut Report,
    ) -> Result<(), BucketError> {
        if self.is_rehearsal(cluster_id, origins).await? {
            report.warn(
                "rehearsal",
                format!(
                    "Cluster {cluster_id} is a test restore: it was restored from cluster {}, and has not taken over",
                    origins[0]
                ),
            );
        }

        let mut newer = BTreeSet::new();
        for backup in self.newer_backups(cluster_id, origins, topic_id).await? {
            newer.insert(format!("cluster {}: {}", backup.folder.cluster_id, backup.topic));
        }
        for &origin in origins {
            if let Some(other) = self.successor(origin).await?
                && other != cluster_id
                && !origins.contains(&other)
            {
                newer.insert(format!("cluster {other}, which has taken over from {origin}"));
            }
            for marker in Marker::list(&*self.bucket, origin).await? {
                if let Holder::History(number) = marker.holder
                    && topic_id.is_none_or(|id| id == marker.topic_id)
                {
                    newer.insert(format!("cluster {origin}: history {number}"));
                }
            }
        }
        // What the ancestors have is reported even if this fails.
        let in_descendants = self.newer_in_descendants(cluster_id, origins, topic_id).await;
        newer.extend(in_descendants.iter().flatten().cloned());
        report.warn_about(
            "newer_backup",
            "These backups have records that this cluster's newest backup lacks. You may want one of them instead",
            newer,
        );
        in_descendants.map(drop)
    }

    /// Returns the partition backups of a cluster's ancestors that have records which the cluster restored from them
    /// lacks. `origins` lists the ancestors, newest first. Ancestors that were taken over are skipped, because the
    /// take-over has compared them.
    pub(super) async fn newer_backups(
        &self,
        cluster_id: Uuid,
        origins: &[Uuid],
        topic_id: Option<Uuid>,
    ) -> Result<Vec<NewerBackup>, BucketError> {
        let mut newer = Vec::new();
        let mut child = cluster_id;
        for &origin in origins {
            let is_taken_over =
                self.successor(origin).await?.is_some_and(|owner| owner == cluster_id || origins.contains(&owner));
            if !is_taken_over {
                newer.extend(self.newer_in_cluster(origin, child, topic_id).await?);
            }
            child = origin;
        }
        Ok(newer)
    }

    async fn newer_in_cluster(
        &self,
        origin: Uuid,
        child: Uuid,
        topic_id: Option<Uuid>,
    ) -> Result<Vec<NewerBackup>, BucketError> {
        let topics = newest_state(&*self.bucket, origin).await?.unwrap_or_default().state.topics;
        let mut partitions = Vec::new();
        for topic in topics.iter().filter(|topic| topic_id.is_none_or(|id| id == topic.uuid())) {
            for partition in 0..topic.partitions.cast_signed() {
                partitions.push((topic.name.clone(), Folder { cluster_id: origin, topic_id: topic.uuid(), partition }));
            }
        }

        let comparisons = stream::iter(partitions).map(|(topic, folder)| self.newer_in(topic, folder, child));
        let newer: Vec<_> = comparisons.buffered(RESTORE_REQUESTS).try_collect().await?;
        Ok(newer.into_iter().flatten().collect())
    }

    async fn newer_in(&self, topic: String, folder: Folder, child: Uuid) -> Result<Option<NewerBackup>, BucketError> {
        let Some(name) = Contents::list(&*self.bucket, folder).await?.manifests.pop_last() else { return Ok(None) };
        let Some(saved) = SavedManifest::read(&*self.bucket, folder, name).await? else { return Ok(None) };

        let image = self.backups.cluster.image();
        let is_own = child == image.cluster_id;
        let restored = Folder { cluster_id: child, ..folder };
        let has_more = match RestorePlan::load_if_any(&*self.bucket, restored).await? {
            // A restore that was cancelled leaves plans of topics that never came back.
            _ if is_own && !image.knows_topic(folder.topic_id) => saved.objects().next().is_some(),
            Some(plan) => !plan.has_all_of(&saved),
            // An earlier release has deleted the plan, so only the leader can tell.
            None if is_own && image.bucket.beginning(folder.topic_id, folder.partition).is_restored() => false,
            None => saved.objects().next().is_some(),
        };
        let has_more = has_more || self.begins_later(restored, &saved).await?;
        Ok(has_more.then_some(NewerBackup { topic, folder, name }))
    }

    /// Whether the newest backup in the folder `own` lacks the first records of the old cluster's manifest `old`. A
    /// trim or retention may have deleted them, for example in a test restore.
    async fn begins_later(&self, own: Folder, old: &SavedManifest) -> Result<bool, BucketError> {
        let Some(first) = old.objects().next() else { return Ok(false) };
        let Some(name) = Contents::list(&*self.bucket, own).await?.manifests.pop_last() else { return Ok(false) };
        let newest = SavedManifest::read(&*self.bucket, own, name).await?;
        Ok(newest.is_some_and(|newest| newest.log_start > old.log_start.max(first.base_offset)))
    }
}
