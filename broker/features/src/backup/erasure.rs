//! Deletes the earlier backups of a topic, for records that must not be restored any more.

use std::collections::BTreeSet;

use highwater_common::wording::count;
use highwater_node::bucket::BucketError;
use highwater_node::peer::backups::TaskKind;
use highwater_node::tiering::{BackupName, Contents, Folder, Holder, Marker, SavedManifest};
use uuid::Uuid;

use super::kept::owned_clusters;
use super::last_backup::last_backup_key;
use super::report::{Report, time};
use super::tasks::{Task, name_of, partitions_of};
use super::topic::choose;
use super::{Rejection, Restore, bucket_failed, is_copy_disabled};

/// The outcome of erasing a topic's earlier backups: which manifests are deleted, and why others stay.
#[derive(Default)]
struct Erasure {
    deleted: usize,
    /// Number of manifests that are not old enough to be deleted.
    later: usize,
    /// The markers of the holds on the deleted manifests. `remaining` has the markers of all other holds.
    ended: BTreeSet<Marker>,
    remaining: BTreeSet<Marker>,
    /// The reasons why some manifests stay although they are old enough to be erased.
    exceptions: BTreeSet<String>,
}

impl Restore {
    /// Deletes a topic's manifests that were written before `before_ms`, in all backup histories. Objects that no other
    /// manifest references become garbage.
    pub async fn erase(&self, (name, id): (&str, Uuid), before_ms: i64) -> Result<Report, Rejection> {
        let lock = self.lock_restores().await?;
        self.wait_for_own_folder().await?;
        let image = self.backups.cluster.image();
        let candidate = choose(self.own_topics(), image.cluster_id, name, id, "the id")?;
        let topic_id = candidate.topic.uuid();

        // The uploads may take long, and must not hold up a restore.
        drop(lock);
        let unfinished = self.renew_newest(topic_id).await;
        let _lock = self.lock_restores().await?;

        let mut erasure = Erasure::default();
        for cluster_id in owned_clusters(&self.backups) {
            for folder in Folder::of_topic(&*self.bucket, cluster_id, topic_id).await.map_err(bucket_failed)? {
                self.erase_in(folder, before_ms, &mut erasure).await.map_err(bucket_failed)?;
            }
        }
        erasure.exceptions.extend(self.copies_of_others(topic_id).await.map_err(bucket_failed)?);
        if erasure.later > 0 {
            erasure.exceptions.insert(format!("{} from that time on", count(erasure.later, "backup")));
        }

        let mut report = Report::default();
        report.warn(
            "deleted",
            format!(
                "{} backups of its partitions are from before {}, and are deleted. Records that no other backup has leave the \
                 bucket after remote.delete.delay.ms, or up to half of that later",
                erasure.deleted,
                time(before_ms.min(self.backups.cluster.clock().wall.0))
            ),
        );
        let histories = erasure.ended.iter().filter_map(|marker| match marker.holder {
            Holder::History(number) => Some(format!("history {number} of cluster {}", marker.cluster_id)),
            Holder::Cluster(_) | Holder::Topic(_) => None,
        });
        let message = "These abandoned backup series lose the topic. They have the only copy of some of its records";
        report.warn_about("histories", message, histories.collect::<BTreeSet<_>>());
        report.warn_about("not_deleted", "These backups stay", erasure.exceptions);
        let message =
            "The newest backups of these may still have deleted records. Remove the cause, and run this again";
        report.warn_about("unfinished", message, unfinished);
        if !self.is_dry_run {
            self.delete_markers(&Vec::from_iter(&erasure.ended - &erasure.remaining)).await?;
        }
        Ok(report)
    }

    /// Makes a topic's partition leaders write new backups without the records that were deleted from their logs.
    /// Returns the partitions where that fails, each with the reason.
    async fn renew_newest(&self, topic_id: Uuid) -> Vec<String> {
        let image = self.backups.cluster.image();
        let Some(topic) = image.topic_by_id(topic_id) else { return Vec::new() };
        if self.is_dry_run || !self.is_renewed(&topic.name) {
            return Vec::new();
        }

        let mut unfinished = Vec::new();
        for (id, report) in Task::new(TaskKind::Renew).run(&self.backups.cluster, partitions_of(topic)).await {
            unfinished.extend(report.obstacle.map(|why| format!("{}: {why}", name_of(&image, id))));
        }
        unfinished
    }

    fn is_renewed(&self, topic: &str) -> bool {
        let image = self.backups.cluster.image();
        let has_backups = self.backups.cluster.node().remote_config().backup_ms.is_some();
        has_backups && !is_copy_disabled(&self.backups, &image, topic)
    }

    /// Returns descriptions of the copies of a topic that this cluster may not erase, because their folders are pinned
    /// or belong to other clusters.
    async fn copies_of_others(&self, topic_id: Uuid) -> Result<Vec<String>, BucketError> {
        let owned = owned_clusters(&self.backups);
        let mut copies = Vec::new();
        let cluster_ids = self.cluster_ids().await.unwrap_or_else(|error| {
            copies.push(format!("any of other clusters, which cannot be listed: {error}"));
            owned.clone()
        });
        for cluster_id in cluster_ids {
            if Folder::of_topic(&*self.bucket, cluster_id, topic_id).await.is_ok_and(|folders| folders.is_empty()) {
                continue;
            }
            if !owned.contains(&cluster_id) {
                copies.push(format!("those of cluster {cluster_id}, which this one has not taken over"));
            } else if Marker::is_whole_folder_pinned(&*self.bucket, cluster_id).await? {
                copies.push(format!(
                    "the objects of cluster {cluster_id}, whose folder is pinned: see `highwater backup list`"
                ));
            }
        }
        Ok(copies)
    }

    /// Describes the trimmed records of a partition that cannot be erased because they share a tiered object with later
    /// records, if there are any.
    async fn cut_object(&self, contents: &Contents) -> Result<Option<String>, BucketError> {
        let Some(&name) = contents.manifests.last() else { return Ok(None) };
        let Some(saved) = SavedManifest::read(&*self.bucket, contents.folder, name).await? else { return Ok(None) };
        let Some(row) = saved.rows.first().filter(|row| row.base_offset < saved.log_start) else { return Ok(None) };
        Ok(Some(format!(
            "the trimmed offsets {} to {} of partition {}, until the rest of their tiered object is deleted, as by a trim to {}",
            row.base_offset,
            saved.log_start - 1,
            contents.folder.partition,
            row.next_offset
        )))
    }

    async fn erase_in(&self, folder: Folder, before_ms: i64, erasure: &mut Erasure) -> Result<(), BucketError> {
        let contents = &Contents::list(&*self.bucket, folder).await?;
        let mut keys = Vec::new();
        let mut holds = Vec::new();
        for &name in &contents.manifests {
            let mut is_deleted = self.time_of(contents, name).await? < before_ms;
            erasure.later += usize::from(!is_deleted);
            if is_deleted && let Some(exception) = self.exception(contents, name).await? {
                erasure.exceptions.insert(exception);
                is_deleted = false;
            }
            if is_deleted {
                keys.push(folder.manifest_key(name));
            }
            for &(_, holder) in contents.holds.iter().filter(|(held, _)| *held == name) {
                let marker = Marker { cluster_id: folder.cluster_id, holder, topic_id: folder.topic_id };
                if is_deleted {
                    holds.push(holder.key(folder, name));
                    erasure.ended.insert(marker);
                } else {
                    erasure.remaining.insert(marker);
                }
            }
        }

        erasure.deleted += keys.len();
        if keys.len() < contents.manifests.len() {
            erasure.exceptions.extend(self.cut_object(contents).await?);
        }
        if keys.len() == contents.manifests.len() && self.backups.cluster.image().topic_by_id(folder.topic_id).is_none()
        {
            // A deleted topic could also come back by the plan from which it was restored.
            keys.push(folder.plan_key());
            keys.extend((folder.partition == 0).then(|| last_backup_key(folder.cluster_id, folder.topic_id)));
        }
        if self.is_dry_run {
            return Ok(());
        }
        self.bucket.delete([holds, keys].concat()).await
    }

    async fn time_of(&self, contents: &Contents, name: BackupName) -> Result<i64, BucketError> {
        if !name.is_reused() {
            return Ok(name.time_ms);
        }
        Ok(SavedManifest::read(&*self.bucket, contents.folder, name).await?.unwrap_or_default().saved_at)
    }

    /// Says why a manifest has to stay, if it has to.
    async fn exception(&self, contents: &Contents, name: BackupName) -> Result<Option<String>, BucketError> {
        let folder = contents.folder;
        let image = self.backups.cluster.image();
        if folder.cluster_id == image.cluster_id
            && contents.manifests.last() == Some(&name)
            && let Some(topic) = image.topic_by_id(folder.topic_id)
        {
            let records = if self.is_renewed(&topic.name) {
                "only what its log still has, such as values that wait for compaction"
            } else {
                "records that were deleted since. To erase those, switch the topic's backups on, and run this again"
            };
            return Ok(Some(format!("the newest of each partition, with {records}")));
        }
        for &(held, holder) in &contents.holds {
            if let Holder::Cluster(other) = holder
                && held == name
                && holder.counts(&*self.bucket, folder).await?
            {
                return Ok(Some(format!(
                    "those that cluster {other} has pinned: see `highwater backup unpin {other} --dry-run`"
                )));
            }
        }
        Ok(None)
    }
}
