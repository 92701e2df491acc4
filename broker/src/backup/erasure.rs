//! Deletes the earlier backups of a topic, for records that must not be restored any more.

use std::collections::BTreeSet;

use highwater_node::bucket::BucketError;
use highwater_node::tiering::{BackupName, Contents, Folder, Holder, Marker, SavedManifest};
use uuid::Uuid;

use super::kept::owned_clusters;
use super::last_backup::last_backup_key;
use super::report::{Report, time};
use super::topic::choose;
use super::{Rejection, Restore, bucket_failed};

/// What becomes of the manifests of a topic.
#[derive(Default)]
struct Erasure {
    deleted: usize,
    /// The markers of the holds on the deleted ones, and of all other holds.
    ended: BTreeSet<Marker>,
    remaining: BTreeSet<Marker>,
    /// Why some stay although they are old enough.
    exceptions: BTreeSet<String>,
}

impl Restore {
    /// Deletes the manifests that were written before a time, in all histories. The objects that only they named become garbage.
    pub(crate) async fn erase(&self, (name, id): (&str, Uuid), before_ms: i64) -> Result<Report, Rejection> {
        let _turn = self.take_turn().await?;
        self.wait_for_own_folder().await?;
        let image = self.shell.image();
        image.check_histories()?;
        let candidate = choose(self.own_topics(), image.cluster_id, name, id, "the id")?;
        let topic_id = candidate.topic.uuid();

        let mut erasure = Erasure::default();
        for cluster_id in owned_clusters(&self.shell) {
            for folder in Folder::of_topic(&*self.bucket, cluster_id, topic_id).await.map_err(bucket_failed)? {
                self.erase_in(folder, before_ms, &mut erasure).await.map_err(bucket_failed)?;
            }
        }
        for origin in self.shell.node.bucket_status().foreign_origins {
            erasure.exceptions.insert(format!("those of cluster {origin}, which this one has not taken over"));
        }

        let mut report = Report::default();
        report.warn(
            "deleted",
            format!(
                "{} backups of its partitions are from before {}, and are deleted. Their records leave the bucket after \
                 remote.delete.delay.ms, unless a later backup has the same objects",
                erasure.deleted,
                time(before_ms.min(self.shell.clock().wall.0))
            ),
        );
        let histories = erasure.ended.iter().filter_map(|marker| match marker.holder {
            Holder::History(number) => Some(format!("history {number} of cluster {}", marker.cluster_id)),
            Holder::Cluster(_) | Holder::Topic(_) => None,
        });
        let message = "These left histories lose the topic. They have the only copy of some of its records";
        report.warn_about("histories", message, histories.collect::<BTreeSet<_>>());
        report.warn_about("not_deleted", "These backups stay", erasure.exceptions);
        if !self.is_dry_run {
            self.delete_markers(&Vec::from_iter(&erasure.ended - &erasure.remaining)).await?;
        }
        Ok(report)
    }

    async fn erase_in(&self, folder: Folder, before_ms: i64, erasure: &mut Erasure) -> Result<(), BucketError> {
        let contents = &Contents::list(&*self.bucket, folder).await?;
        let mut keys = Vec::new();
        let mut holds = Vec::new();
        for &name in &contents.manifests {
            let mut is_deleted = self.time_of(contents, name).await? < before_ms;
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
        if keys.len() == contents.manifests.len() && self.shell.image().topic_by_id(folder.topic_id).is_none() {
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
        let image = self.shell.image();
        let is_live = folder.cluster_id == image.cluster_id && image.topic_by_id(folder.topic_id).is_some();
        if is_live && contents.manifests.last() == Some(&name) {
            return Ok(Some("the newest of each partition; after `topic trim`, it takes seconds to follow".to_owned()));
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
