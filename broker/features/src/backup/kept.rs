//! Backups that stay beyond the delay: left histories, and those that restored clusters have pinned. Operators see and end that here.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::stream::{self, StreamExt as _};
use highwater_common::wording::count;
use highwater_core::controller::bucket::BucketEdit;
use highwater_core::controller::image::Image;
use highwater_core::controller::requests;
use highwater_node::bucket::{Bucket, BucketError};
use highwater_node::tiering::{Folder, Holder, Leftovers, Marker, Ownership, RestorePoint};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::restore_backup_response::{BackedUpCluster, KeptHistory};
use tokio::time::{Instant, timeout};
use uuid::Uuid;

use super::limits::{KEPT_BACKUPS_PAUSE, KEPT_BACKUPS_WAIT, RESTORE_REQUESTS};
use super::objects::Index;
use super::report::Report;
use super::service::Backups;
use super::{Rejection, Restore, ask_controller, bucket_failed, change_cluster, invalid};

/// How many topics a warning names.
const EXAMPLES: usize = 3;
const STATE: &str = "settings, permissions or schemas";

/// Returns the warnings for `cluster health` about abandoned backup histories and pinned backups. Only the controller's
/// leader has any. While the bucket fails, the cached warnings are returned.
pub async fn warnings(backups: &Backups) -> Vec<String> {
    let is_in_charge = backups.cluster.node().controller().serving().is_some()
        && backups.cluster.node().bucket_status().ownership == Ownership::Ours;
    if !is_in_charge {
        return Vec::new();
    }
    let Some(bucket) = backups.buckets.current() else { return Vec::new() };

    let mut kept = backups.kept.lock().await;
    if kept.asked_at.is_none_or(|at| at.elapsed() >= KEPT_BACKUPS_PAUSE) {
        if let Ok(Ok(warnings)) = timeout(KEPT_BACKUPS_WAIT, read_warnings(backups, &*bucket)).await {
            kept.warnings = warnings;
        }
        kept.asked_at = Some(Instant::now());
    }
    kept.warnings.clone()
}

async fn read_warnings(backups: &Backups, bucket: &dyn Bucket) -> Result<Vec<String>, BucketError> {
    let image = backups.cluster.image();
    let mut warnings = Vec::new();
    for cluster_id in owned_clusters(backups) {
        for (holder, markers) in holders(bucket, cluster_id).await? {
            match holder {
                Holder::History(number) => {
                    let names = topic_names(&image, bucket, number, &markers).await;
                    warnings.push(history_warning(cluster_id, number, &names, &markers));
                }
                Holder::Cluster(other) if other != image.cluster_id => warnings.push(format!(
                    "cluster {other} was restored from cluster {cluster_id}, whose objects are therefore kept. Once you need neither it \
                     nor its backup, as after a test restore, run `highwater backup unpin {other}`"
                )),
                Holder::Cluster(_) | Holder::Topic(_) => {}
            }
        }
    }
    for origin in backups.cluster.node().bucket_status().foreign_origins {
        if origin == image.restore.source() {
            warnings.extend(origin_warning(bucket, origin, image.cluster_id).await?);
        }
    }
    Ok(warnings)
}

/// Returns a warning for the restored cluster `own_id` if the cluster `origin` no longer keeps backups pinned for it,
/// or if another take-over has undone its take-over of `origin`.
async fn origin_warning(bucket: &dyn Bucket, origin: Uuid, own_id: Uuid) -> Result<Option<String>, BucketError> {
    let mut pins = Marker::list(bucket, origin).await?;
    pins.retain(|marker| marker.holder == Holder::Cluster(own_id));
    let news = if pins.is_empty() {
        "keeps no backup pinned for this cluster, so it may delete the old records of tiered topics here"
    } else if pins.iter().any(|marker| marker.topic_id.is_nil()) {
        "was taken over by this cluster, and another take-over has undone that"
    } else {
        return Ok(None);
    };
    Ok(Some(format!(
        "cluster {origin} {news}. If this is a test restore, stop it; `highwater backup list` shows the others"
    )))
}

/// Returns the names of the topics for which the abandoned backup history `number` has records that the cluster lacks.
/// A topic whose name cannot be read is listed by its id.
async fn topic_names(image: &Image, bucket: &dyn Bucket, number: u32, markers: &[Marker]) -> Vec<String> {
    let topic_ids: Vec<Uuid> = markers.iter().map(|marker| marker.topic_id).filter(|id| !id.is_nil()).collect();
    let mut names: BTreeMap<Uuid, String> = image.topics().map(|topic| (topic.id, topic.name.clone())).collect();
    if topic_ids.iter().any(|id| !names.contains_key(id))
        && let Ok(index) = Index::list(bucket, markers[0].cluster_id).await
        && let Ok(Some(left)) = index.state(bucket, RestorePoint { history: Some(number), at_ms: None }).await
    {
        names.extend(left.state.topics.into_iter().map(|topic| (topic.uuid(), topic.name)));
    }
    topic_ids.into_iter().map(|id| names.remove(&id).unwrap_or_else(|| id.to_string())).collect()
}

fn history_warning(cluster_id: Uuid, number: u32, topics: &[String], markers: &[Marker]) -> String {
    let mut what = Vec::new();
    if !topics.is_empty() {
        let examples = topics[..topics.len().min(EXAMPLES)].join(", ");
        what.push(format!("records of {} ({examples})", count(topics.len(), "topic")));
    }
    if topics.len() < markers.len() {
        what.push(STATE.to_owned());
    }
    format!(
        "history {number} in the bucket has what this cluster lacks: {}. `highwater restore {cluster_id} --history {number}` brings \
         it back, into a new cluster or with --topic OLD --as NEW. Once you need none of it, run `highwater backup delete \
         --cluster {cluster_id} --history {number}`",
        what.join("; ")
    )
}

/// Returns the ids of this cluster and of the clusters whose bucket folders it has taken over.
pub(super) fn owned_clusters(backups: &Backups) -> Vec<Uuid> {
    let image = backups.cluster.image();
    let foreign = backups.cluster.node().bucket_status().foreign_origins;
    let origins = image.bucket.origins.iter().copied().filter(|origin| !foreign.contains(origin));
    [image.cluster_id].into_iter().chain(origins).collect()
}

/// Returns the histories, clusters and topics that keep backups of a cluster from being deleted, each with its markers
/// in the bucket.
async fn holders(bucket: &dyn Bucket, cluster_id: Uuid) -> Result<BTreeMap<Holder, Vec<Marker>>, BucketError> {
    let mut holders = BTreeMap::new();
    let markers = Marker::list(bucket, cluster_id).await?;
    for markers in markers.chunk_by(|marker, next| marker.holder == next.holder) {
        if !markers[0].holder.is_gone(bucket).await? {
            holders.insert(markers[0].holder, markers.to_vec());
        }
    }
    Ok(holders)
}

impl Restore {
    /// Adds a cluster's abandoned backup histories, and the clusters that have pinned its backups, to its row in the
    /// list of backups.
    pub(super) async fn describe_kept(&self, cluster: &mut BackedUpCluster) -> Result<(), BucketError> {
        for (holder, markers) in holders(&*self.bucket, cluster.cluster_id).await? {
            match holder {
                Holder::History(number) => cluster.histories.push(self.describe_history(number, markers).await),
                Holder::Cluster(other) => cluster.pinned_by.push(other),
                Holder::Topic(_) => {}
            }
        }
        Ok(())
    }

    /// Describes an abandoned backup history by its topics and the time of its last backup. Names and times that cannot
    /// be read are left out.
    async fn describe_history(&self, number: u32, markers: Vec<Marker>) -> KeptHistory {
        let topics = topic_names(&self.backups.cluster.image(), &*self.bucket, number, &markers).await;
        let times = stream::iter(markers).map(|marker| marker.time_ms(&*self.bucket)).buffered(RESTORE_REQUESTS);
        let times: Vec<_> = times.collect().await;
        let last = times.into_iter().flatten().filter(|time| *time > 0).max();
        KeptHistory { number: number.into(), saved_at_ms: last.unwrap_or(-1), topics }
    }

    /// Checks that the bucket keeps the backup history that the restore asks for. If it asks for none, warns of
    /// abandoned histories that have data which the newest backup lacks.
    pub(super) async fn check_history(
        &self,
        cluster_id: Uuid,
        topic_id: Option<Uuid>,
        report: &mut Report,
    ) -> Result<(), Rejection> {
        let mut kept = BTreeSet::new();
        let mut relevant = BTreeSet::new();
        for marker in Marker::list(&*self.bucket, cluster_id).await.map_err(bucket_failed)? {
            let Holder::History(number) = marker.holder else { continue };
            kept.insert(number);
            if topic_id.is_none_or(|id| id == marker.topic_id) {
                relevant.insert(number);
            }
        }
        match self.point.history {
            Some(number) if !kept.contains(&number) => return Err(no_history(cluster_id, number)),
            Some(_) => {}
            None => {
                let message = "These backup series were abandoned in a recovery, and have what the newest backup lacks. --history restores one";
                report.warn_about("histories", message, relevant.iter().map(u32::to_string));
            }
        }
        Ok(())
    }

    /// Deletes an abandoned backup history by releasing its holds. Its objects are then deleted like other garbage.
    pub async fn delete_history(&self, cluster_id: Uuid, number: u32) -> Result<Report, Rejection> {
        let _lock = self.lock_restores().await?;
        self.wait_for_own_folder().await?;
        let image = self.backups.cluster.image();
        let cluster_id = if cluster_id.is_nil() { image.cluster_id } else { cluster_id };
        if !owned_clusters(&self.backups).contains(&cluster_id) {
            return Err(invalid(format!(
                "this cluster does not own the folder of {cluster_id}: run this on the one that does"
            )));
        }
        let markers = self.markers_of(cluster_id, Holder::History(number)).await?;
        if markers.is_empty() {
            return Err(no_history(cluster_id, number));
        }

        let topics = topic_names(&image, &*self.bucket, number, &markers).await;
        let mut report = Report::default();
        report.warn_about("deleted", "The records of these topics that only this history has are deleted", topics);
        if self.is_dry_run {
            return Ok(report);
        }
        for marker in &markers {
            if !marker.topic_id.is_nil() && !image.knows_topic(marker.topic_id) {
                let edit = BucketEdit::Abandon(marker.topic_id.as_bytes().to_vec());
                change_cluster(&self.backups, requests::EditBucket(edit)).await?;
            }
        }
        self.delete_markers(&markers).await?;
        for marker in &markers {
            self.delete_surplus_partitions(marker).await.map_err(bucket_failed)?;
        }
        Ok(report)
    }

    /// Empties the bucket folders of partitions that existed only in a deleted backup history. Such partitions have no
    /// leader that would clean up.
    async fn delete_surplus_partitions(&self, marker: &Marker) -> Result<(), BucketError> {
        let bucket = &*self.bucket;
        let is_surplus = |folder: Folder| {
            let image = self.backups.cluster.image();
            image.topic_by_id(folder.topic_id).is_some() && image.partition(folder.topic_id, folder.partition).is_none()
        };
        for folder in Folder::of_topic(bucket, marker.cluster_id, marker.topic_id).await? {
            if !is_surplus(folder) {
                continue;
            }

            let mut folders = Vec::new();
            for cluster_id in owned_clusters(&self.backups) {
                if Marker::is_whole_folder_pinned(bucket, cluster_id).await? {
                    return Ok(());
                }
                folders.push(Folder { cluster_id, ..folder });
            }
            let leftovers = Leftovers::list(bucket, &folders).await?;
            // The topic may have got this partition during the listing.
            if ask_controller(&self.backups.cluster, requests::no_change()).await.is_ok() && is_surplus(folder) {
                leftovers.delete(bucket).await?;
            }
        }
        Ok(())
    }

    /// Releases the backups that the cluster `other` pinned when it was restored from this cluster.
    pub async fn unpin(&self, other: Uuid) -> Result<Report, Rejection> {
        let _lock = self.lock_restores().await?;
        self.wait_for_own_folder().await?;
        let markers = self.pins_of(other).await?;
        if markers.is_empty() {
            let message =
                format!("cluster {other} has pinned no backup of this cluster: `highwater backup list` shows the pins");
            return Err(Rejection::new(ErrorCode::ResourceNotFound, message));
        }
        let mut report = Report::default();
        report.warn(
            "deleted",
            format!(
                "Cluster {other} may lose the records of its tiered topics, and of those that it has not backed up yet"
            ),
        );
        if !self.is_dry_run {
            self.delete_markers(&markers).await?;
        }
        Ok(report)
    }

    /// Returns the markers of the pins that the cluster `restored` has in the bucket folders that this cluster owns.
    pub(super) async fn pins_of(&self, restored: Uuid) -> Result<Vec<Marker>, Rejection> {
        let mut markers = Vec::new();
        for cluster_id in owned_clusters(&self.backups) {
            markers.extend(self.markers_of(cluster_id, Holder::Cluster(restored)).await?);
        }
        Ok(markers)
    }

    async fn markers_of(&self, cluster_id: Uuid, holder: Holder) -> Result<Vec<Marker>, Rejection> {
        let mut markers = Marker::list(&*self.bucket, cluster_id).await.map_err(bucket_failed)?;
        markers.retain(|marker| marker.holder == holder);
        Ok(markers)
    }

    pub(super) async fn delete_markers(&self, markers: &[Marker]) -> Result<(), Rejection> {
        if !markers.is_empty() {
            self.bucket.delete(markers.iter().map(Marker::key).collect()).await.map_err(bucket_failed)?;
        }
        self.backups.kept.lock().await.asked_at = None;
        Ok(())
    }
}

fn no_history(cluster_id: Uuid, number: u32) -> Rejection {
    let message = format!(
        "the bucket keeps no history {number} of cluster {cluster_id}: `highwater backup list` shows those it has"
    );
    Rejection::new(ErrorCode::ResourceNotFound, message)
}
