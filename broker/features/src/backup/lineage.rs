//! How one leader's backups of state and groups follow those of other writers. Partitions do the same for their manifests.

use std::sync::Arc;

use highwater_core::controller::backup::SavedState;
use highwater_core::controller::bucket::{BucketEdit, History};
use highwater_core::controller::requests;
use highwater_core::controller::restore::Step;
use highwater_node::bucket::{Bucket, BucketError};
use highwater_node::tiering::{BackupName, Contents, Folder, Garbage, Holder, Marker, SavedGarbage};
use highwater_protocol::ids::LeaderEpoch;
use highwater_services::base::random;
use uuid::Uuid;

use super::objects::{Index, StateObject, read, state_key};
use super::service::Backups;
use super::{Rejection, bucket_failed, change_cluster, compute, make_step, silent};

/// The state with which one leader of the controller names its backups in the bucket folder `backup`, detects backups
/// of other writers, and deletes replaced ones.
pub(super) struct Lineage {
    pub(super) term: LeaderEpoch,
    writer: u64,
    sequence: u64,
    /// Whether this leader has written a backup of the cluster state to the bucket.
    has_written: bool,
    /// The last state backup whose history this leader has abandoned. Abandoning it again after a failed write would
    /// skip ids each time.
    left: Option<BackupName>,
    /// Since when each replaced backup has waited for its deletion. It is `None` until the times that earlier leaders
    /// have saved are read.
    replaced: Option<Garbage>,
}

impl Lineage {
    pub(super) fn new(term: LeaderEpoch) -> Self {
        Self { term, writer: random(), sequence: 0, has_written: false, left: None, replaced: None }
    }

    /// Returns the name of the next backup.
    pub(super) fn next_name(&mut self, backups: &Backups) -> BackupName {
        let image = backups.cluster.image();
        self.sequence = self.sequence.max(image.bucket.history.saved_state) + 1;
        BackupName {
            history: image.bucket.history.number,
            term: self.term.0,
            sequence: self.sequence,
            time_ms: backups.cluster.clock().wall.0.max(0),
            writer: self.writer,
        }
    }

    /// Returns the backup name for a state that was just gathered. The controller commits the name first, so any log
    /// that has the name also has that state.
    pub(super) async fn next_state_name(&mut self, backups: &Backups) -> Result<BackupName, Rejection> {
        let name = self.next_name(backups);
        // Another leader would take the command, and then seem to have written this state itself.
        self.confirm_leadership(backups).await?;
        let history = History { number: name.history, saved_state: name.sequence };
        change_cluster(backups, requests::EditBucket(BucketEdit::Advance(history))).await?;
        Ok(name)
    }

    /// Begins a new backup history if the bucket's newest state backup is unknown to the controller. That happens if
    /// the controller's log was rolled back, or if a cluster on a copy of its disks wrote the backup.
    pub(super) async fn compare(
        &mut self,
        backups: &Backups,
        bucket: &dyn Bucket,
        index: &Index,
    ) -> Result<(), Rejection> {
        let newest = index.states.last().copied().unwrap_or_default();
        for name in index.states.iter().chain(&index.groups) {
            self.sequence = self.sequence.max(name.sequence);
        }

        let image = backups.cluster.image();
        let known = image.bucket.history;
        let has_later_term = newest.term > self.term.0;
        let is_unknown = newest.sequence > known.saved_state || newest.history > known.number;

        // A copy has higher terms than its original. If this is the copy, the original goes on writing, and has to win.
        let is_foreign = has_later_term || (is_unknown && !self.has_written);
        if !is_foreign || self.left == Some(newest) {
            return Ok(());
        }

        // The confirmation comes after the listing, which therefore has nothing of a successor.
        self.confirm_leadership(backups).await?;
        if self.has_written {
            tracing::warn!(
                bucket = bucket.url(),
                "a cluster on a copy of these disks has written a backup; replacing it. Stop that cluster, or give it another bucket"
            );
            change_cluster(backups, requests::EditBucket(BucketEdit::ShutOut(random()))).await?;
        }
        leave(backups, bucket, newest).await?;
        self.left = Some(newest);
        Ok(())
    }

    /// Records that this leader has written a backup of the cluster state.
    pub(super) fn note_written(&mut self) {
        self.has_written = true;
    }

    /// Returns the keys of the state and group backups that were replaced at least `remote.delete.delay.ms` ago. The
    /// last backups of each history are never due.
    pub(super) async fn find_due(
        &mut self,
        backups: &Backups,
        bucket: &dyn Bucket,
        index: &Index,
    ) -> Result<Vec<String>, Rejection> {
        let mut replaced = match self.replaced.take() {
            Some(replaced) => replaced,
            None => {
                let saved = index.heartbeat(bucket).await.map_err(bucket_failed)?.replaced.unwrap_or_default();
                Garbage::resume(&saved, &backups.cluster.image().bucket, backups.cluster.clock().now)
            }
        };
        let delay_ms = backups.cluster.node().remote_config().delete_delay_ms;
        let due = replaced.update(
            index.replaced_keys(),
            backups.cluster.clock().now,
            backups.cluster.image().bucket.uptime,
            delay_ms,
        );

        // A leader that was paused has an old uptime (tiering rule 19).
        if backups.cluster.image().has_uptime()
            && replaced.lacks_stamps()
            && self.confirm_leadership(backups).await.is_ok()
        {
            replaced.stamp(backups.cluster.image().bucket.uptime);
        }
        self.replaced = Some(replaced);
        Ok(due)
    }

    /// Returns since when each replaced backup has waited for its deletion, in the form that is saved for the next
    /// leader.
    pub(super) fn saved_waits(&self, backups: &Backups) -> Option<SavedGarbage> {
        self.replaced.as_ref()?.to_saved(&backups.cluster.image().bucket)
    }

    /// Deletes the replaced backups in `due`, after confirming that this node still leads the controller.
    pub(super) async fn sweep(
        &self,
        backups: &Backups,
        bucket: &dyn Bucket,
        due: Vec<String>,
    ) -> Result<(), Rejection> {
        if due.is_empty() {
            return Ok(());
        }
        self.confirm_leadership(backups).await?;
        bucket.delete(due).await.map_err(bucket_failed)
    }

    async fn confirm_leadership(&self, backups: &Backups) -> Result<(), Rejection> {
        let controller = backups.cluster.node().controller();
        let confirmation = backups.cluster.act(|actions| controller.confirm_leadership(actions));
        let leads =
            confirmation.await.is_ok() && controller.serving().is_some_and(|serving| serving.epoch == self.term);
        if leads { Ok(()) } else { Err(silent("the controller")) }
    }
}

/// Abandons the backup history of the state backup `name`, and begins a new history. Data that only that backup has is
/// kept, and its schema and producer ids are not given out again.
async fn leave(backups: &Backups, bucket: &dyn Bucket, name: BackupName) -> Result<(), Rejection> {
    let left = match read::<StateObject>(bucket, state_key(backups.cluster.image().cluster_id, name)).await {
        Ok(object) => object.state,
        // That must not end the backups.
        Err(BucketError::Damaged(_)) => SavedState::default(),
        Err(error) => return Err(bucket_failed(error)),
    };
    let used_ids = left.used_ids();

    // The holds come before the new history (tiering rule 13).
    hold_differences(backups, bucket, name, left).await.map_err(bucket_failed)?;
    change_cluster(backups, requests::EditBucket(BucketEdit::begin_history(name.history.saturating_add(1)))).await?;
    make_step(backups, Step::skip_ids(used_ids, random())).await
}

async fn hold_differences(
    backups: &Backups,
    bucket: &dyn Bucket,
    name: BackupName,
    left: SavedState,
) -> Result<(), BucketError> {
    let image = backups.cluster.image();
    let cluster_id = image.cluster_id;
    let holder = Holder::History(name.history);
    let shared = Arc::clone(&image);
    let present = compute(move || SavedState::of(&shared)).await;
    let with_other_retention = left.topics_with_other_retention(&present);

    for topic in &left.topics {
        // Leaders hold the backups that their logs lack. But a partition may not exist here, or be about to lose records to an older retention.
        let known = image.topic_by_id(topic.uuid()).map_or(0, |known| known.partitions.len());
        let first = if with_other_retention.contains(&topic.uuid()) { 0 } else { known as i32 };
        for partition in first..topic.partitions.cast_signed() {
            let folder = Folder { cluster_id, topic_id: topic.uuid(), partition };
            let manifests = Contents::list(bucket, folder).await?.manifests;
            let of_history = manifests.iter().rfind(|manifest| manifest.history <= name.history);
            if let Some(last) = of_history.or(manifests.last()) {
                holder.hold(bucket, folder, *last).await?;
            }
        }
    }

    if compute(move || left.has_more_than(&present)).await {
        Marker { cluster_id, holder, topic_id: Uuid::nil() }.create(bucket, name.time_ms).await?;
    }
    Ok(())
}
