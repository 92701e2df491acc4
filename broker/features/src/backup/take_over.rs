//! Makes this cluster the owner of its folder in the bucket, and of the folders of the clusters that it was restored from.

use std::collections::BTreeSet;

use futures_util::stream::{self, StreamExt as _, TryStreamExt as _};
use highwater_core::controller::bucket::BucketEdit;
use highwater_core::controller::image::Image;
use highwater_core::controller::requests;
use highwater_node::bucket::BucketError;
use highwater_node::tiering::{Holder, Marker, Ownership};
use highwater_protocol::error_code::ErrorCode;
use highwater_services::base::limits::CONTROLLER_CHECK;
use highwater_services::base::random;
use tokio::time::{Instant, sleep};
use uuid::Uuid;

use super::ancestors::NewerBackup;
use super::limits::{RESTORE_REQUESTS, RESTORE_RETRY_TIME};
use super::objects::{Index, Script, newest_state, read, script_key};
use super::report::{Report, time};
use super::{Rejection, Restore, bucket_failed, change_cluster, invalid};

impl Restore {
    /// Makes this cluster the owner of its own bucket folder, and of the folders of the clusters that it was restored
    /// from. Completes once this node has seen the new owners in the bucket.
    pub async fn take_over(&self) -> Result<Report, Rejection> {
        let _lock = self.lock_restores().await?;
        let image = self.backups.cluster.image();
        if image.is_restoring() {
            let source = image.restore.source();
            return Err(invalid(format!(
                "the cluster is only half restored: first run `highwater restore {source}` again"
            )));
        }
        self.check_successor_has_stopped(image.cluster_id).await?;
        let mut report = self.consequences().await?;
        let newer = self.newer_backups(image.cluster_id, &image.bucket.origins, None).await.map_err(bucket_failed)?;
        let message = "A cluster that this one descends from has newer records of these. They are kept as a history, which \
                       `highwater backup list` shows. To have them in place, restore its newest backup on empty directories instead";
        let topics: BTreeSet<String> = newer.iter().map(|backup| backup.topic.clone()).collect();
        report.warn_about("newer_backup", message, topics);
        if self.is_dry_run {
            return Ok(report);
        }

        // The holds come before the new history (tiering rule 13).
        self.hold_all(newer).await.map_err(bucket_failed)?;
        self.pin_for_earlier_successors(&image).await.map_err(bucket_failed)?;
        if self.backups.cluster.node().bucket_status().ownership != Ownership::Ours {
            self.begin_history(&image).await?;
        }

        change_cluster(&self.backups, requests::EditBucket(BucketEdit::TakeOver(random()))).await?;
        self.wait_for_all_folders().await?;

        // A restored cluster holds its manifests until it has taken over (tiering rule 14).
        let pins = self.pins_of(image.cluster_id).await?;
        self.delete_markers(&pins).await?;
        Ok(report)
    }

    /// Puts a hold on each of these backups, so that they are kept as a backup history. Partition leaders do that too,
    /// but this cluster may lack some of the partitions.
    async fn hold_all(&self, backups: Vec<NewerBackup>) -> Result<(), BucketError> {
        let mut holds = Vec::new();
        for NewerBackup { folder, name, .. } in backups {
            holds.push(Holder::History(name.history).hold(&*self.bucket, folder, name));
        }
        stream::iter(holds).buffered(RESTORE_REQUESTS).try_collect().await
    }

    /// Waits until this node sees that the cluster owns its own bucket folder, and the folders of the clusters that it
    /// was restored from.
    async fn wait_for_all_folders(&self) -> Result<(), Rejection> {
        let deadline = Instant::now() + RESTORE_RETRY_TIME;
        loop {
            let status = self.backups.cluster.node().bucket_status();
            if status.ownership == Ownership::Ours && status.foreign_origins.is_empty() {
                return Ok(());
            }
            if Instant::now() >= deadline {
                let why = status.failure.map(|why| format!(" ({why})")).unwrap_or_default();
                let message = format!("this node does not see the new owner yet{why}: see `highwater cluster health`");
                return Err(Rejection::new(ErrorCode::RequestTimedOut, message));
            }
            sleep(CONTROLLER_CHECK).await;
        }
    }

    /// Fails if another cluster has taken over from this one and may still be running. A lost cluster that comes back
    /// must not take its folder from its replacement.
    async fn check_successor_has_stopped(&self, own_id: Uuid) -> Result<(), Rejection> {
        let Some(successor) = self.successor(own_id).await.map_err(bucket_failed)? else { return Ok(()) };
        match newest_state(&*self.bucket, successor).await.map_err(bucket_failed)? {
            Some(backup) if backup.is_recent(self.backups.cluster.clock().earliest().0) => Err(invalid(format!(
                "cluster {successor} has taken over from this one, and may be running: it has written a backup at {}. If the \
                 clients use it, stop this cluster. Otherwise stop that one, and run this again once `highwater backup list` shows \
                 it as stopped",
                time(backup.saved_at)
            ))),
            _ => Ok(()),
        }
    }

    /// Pins the bucket folders that another cluster had taken over before this take-over. That cluster's backups
    /// reference tiered records there, which this cluster may lack.
    async fn pin_for_earlier_successors(&self, image: &Image) -> Result<(), BucketError> {
        for &origin in image.bucket.origins.iter().chain([&image.cluster_id]) {
            if let Some(other) = self.successor(origin).await?
                && other != image.cluster_id
                && !image.bucket.origins.contains(&other)
            {
                let marker = Marker { cluster_id: origin, holder: Holder::Cluster(other), topic_id: Uuid::nil() };
                marker.create(&*self.bucket, self.backups.cluster.clock().wall.0).await?;
            }
        }
        Ok(())
    }

    /// Begins a backup history with a higher number than any in this cluster's bucket folder. The bucket is listed,
    /// because a cluster on an old copy of the disks may not know all histories.
    async fn begin_history(&self, image: &Image) -> Result<(), Rejection> {
        let index = Index::list(&*self.bucket, image.cluster_id).await.map_err(bucket_failed)?;
        let highest = index.states.last().map_or(0, |name| name.history).max(image.bucket.history.number);
        let edit = BucketEdit::begin_history(highest.saturating_add(1));
        change_cluster(&self.backups, requests::EditBucket(edit)).await
    }

    /// Returns the time of the old cluster's newest backup when this one was restored.
    async fn restored_at(&self, image: &Image) -> Option<i64> {
        let script = read::<Script>(&*self.bucket, script_key(image.cluster_id, image.restore.run)).await;
        script.ok().map(|script| script.saved_at)
    }

    async fn consequences(&self) -> Result<Report, Rejection> {
        let image = self.backups.cluster.image();
        let mut report = Report::default();
        let mut origins = Vec::new();
        let mut running = Vec::new();
        for &origin in &image.bucket.origins {
            let successor = self.successor(origin).await.map_err(bucket_failed)?;
            if successor == Some(image.cluster_id) {
                continue;
            }
            origins.push(match successor {
                Some(other) => format!("{origin} (now owned by {other})"),
                None => origin.to_string(),
            });

            let owner = successor.unwrap_or(origin);
            let Some(backup) = newest_state(&*self.bucket, owner).await.map_err(bucket_failed)? else { continue };
            if !backup.is_recent(self.backups.cluster.clock().earliest().0) {
                continue;
            }

            let saved_at = time(backup.saved_at);
            if let Some(restored_at) = self.restored_at(&image).await
                && restored_at < backup.saved_at
            {
                return Err(invalid(format!(
                    "cluster {owner} is running: it has written a backup at {saved_at}, after the one that was restored. A take-over would \
                     end its backups. In a test restore, do not take over. Otherwise stop that cluster, and run this again \
                     once `highwater backup list` shows it as stopped"
                )));
            }
            running.push(format!("{owner} (backup of {saved_at})"));
        }

        let ownership = self.backups.cluster.node().bucket_status().ownership;
        if ownership == Ownership::Missing
            && let Some(topic) = image.tiered_topics().next()
        {
            let message = format!(
                "{} has no owner of this cluster, so it is probably another bucket than before. Then it lacks the old records of \
                 tiered topics such as {topic}, and new ones would go to the wrong place: correct remote.bucket instead, \
                 unless the old bucket is lost",
                self.bucket.url()
            );
            report.warn("missing_objects", message);
        }
        if ownership != Ownership::Ours {
            let message = "The bucket does not name this cluster as its owner, which is normal if it is new. If a copy \
                           of this cluster owns it, that copy stops uploading, and the records that only it has \
                           uploaded are kept as a history. If the bucket is a folder, first make sure that all nodes \
                           have mounted it";
            report.warn("own_folder", message);
        } else if origins.is_empty() {
            report.warn("done", "This cluster owns all its folders already");
        }
        if !origins.is_empty() && self.backups.cluster.node().remote_config().backup_ms.is_none() {
            report.warn(
                "backups_off",
                "Backups are off in this cluster, so the bucket will have none of its new records: set remote.backup.ms",
            );
        }
        let message = "These clusters can no longer upload, and their backups are deleted once those of this cluster have replaced them";
        report.warn_about("origins", message, origins);
        report.warn_about("running", "These may still be running. Never take over in a test restore", running);
        Ok(report)
    }
}
