//! Makes this cluster the owner of its folder in the bucket, and of the folders of the clusters that it was restored from.

use highwater_core::controller::Request;
use highwater_core::controller::bucket::BucketEdit;
use highwater_core::controller::image::Image;
use highwater_node::tiering::Ownership;
use highwater_protocol::error_code::ErrorCode;
use tokio::time::{Instant, sleep};

use super::objects::{Script, StateObject, read, read_newest, script_key};
use super::report::{Report, time};
use super::{Rejection, Restore, ask_controller, bucket_failed, invalid};
use crate::base::limits::{CONTROLLER_CHECK, RESTORE_PATIENCE};
use crate::base::random;

impl Restore {
    /// Completes once this node has seen the new owners in the bucket.
    pub(crate) async fn take_over(&self) -> Result<Report, Rejection> {
        let _turn = self.take_turn().await?;
        let image = self.shell.image();
        if image.is_restoring() {
            let source = image.restore.source();
            return Err(invalid(format!(
                "the cluster is only half restored: first run `highwater restore {source}` again"
            )));
        }
        let report = self.consequences().await?;
        if self.is_dry_run {
            return Ok(report);
        }

        ask_controller(&self.shell, Request::EditBucket(BucketEdit::TakeOver(random()))).await?;
        let deadline = Instant::now() + RESTORE_PATIENCE;
        loop {
            let status = self.shell.node.bucket_status();
            if matches!(status.ownership, Ownership::Ours) && status.foreign_origins.is_empty() {
                return Ok(report);
            }
            if Instant::now() >= deadline {
                let why = status.failure.map(|why| format!(" ({why})")).unwrap_or_default();
                let message = format!("this node does not see the new owner yet{why}: see `highwater cluster health`");
                return Err((ErrorCode::RequestTimedOut, message));
            }
            sleep(CONTROLLER_CHECK).await;
        }
    }

    /// Returns the time of the backup that this cluster was restored from.
    async fn restored_at(&self, image: &Image) -> Option<i64> {
        let script = read::<Script>(&*self.bucket, script_key(image.cluster_id, image.restore.run)).await;
        script.ok().map(|script| script.saved_at)
    }

    async fn consequences(&self) -> Result<Report, Rejection> {
        let (image, mut report) = (self.shell.image(), Report::default());
        let (mut origins, mut running) = (Vec::new(), Vec::new());
        for &origin in &image.bucket.origins {
            let successor = self.successor(origin).await.map_err(bucket_failed)?;
            if successor == Some(image.cluster_id) {
                continue;
            }
            origins.push(successor.map_or(origin.to_string(), |other| format!("{origin} (now owned by {other})")));
            let backup =
                read_newest::<StateObject>(&*self.bucket, successor.unwrap_or(origin)).await.map_err(bucket_failed)?;
            if let Some(backup) = backup.filter(|backup| backup.is_recent(self.shell.clock().wall.0)) {
                if origin == image.restore.source()
                    && self.restored_at(&image).await.is_some_and(|at| at < backup.saved_at)
                {
                    return Err(invalid(format!(
                        "cluster {} is running: it has written a backup at {}, after the one that was restored. A take-over would \
                         delete its records. In a rehearsal, do not take over. Otherwise stop that cluster, and run this again \
                         once `highwater restore` shows it as stopped",
                        successor.unwrap_or(origin),
                        time(backup.saved_at)
                    )));
                }
                running.push(format!("{} (backup of {})", successor.unwrap_or(origin), time(backup.saved_at)));
            }
        }

        let ownership = self.shell.node.bucket_status().ownership;
        if let Some(topic) = image.tiered_topics().next().filter(|_| ownership == Ownership::Missing) {
            let message = format!(
                "{} has no owner of this cluster, so it is probably another bucket than before. Then it lacks the old records of \
                 tiered topics such as {topic}, and new ones would go to the wrong place: correct remote.bucket instead",
                self.bucket.url()
            );
            report.warn("missing_objects", message);
        }
        if ownership != Ownership::Ours {
            let message = "This cluster does not own its own folder. Whichever cluster does stops uploading, and what it has \
                           written there is deleted, also if it is newer than these disks. If the bucket is a folder, first make sure that all nodes have mounted it";
            report.warn("own_folder", message);
        } else if origins.is_empty() {
            report.warn("done", "This cluster owns all its folders already");
        }
        if !origins.is_empty() && self.shell.setting("remote.backup.ms").trim().starts_with('-') {
            report.warn(
                "backups_off",
                "Backups are off in this cluster, and it will delete objects of the old backup: set remote.backup.ms",
            );
        }
        let message =
            "These clusters can no longer upload, and their objects are deleted unless this cluster needs them";
        report.warn_about("origins", message, origins);
        report.warn_about("running", "These may still be running. Never take over in a rehearsal", running);
        Ok(report)
    }
}
