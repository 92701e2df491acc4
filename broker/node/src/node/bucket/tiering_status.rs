//! What the jobs of the bucket have found, for retention and for operators.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::task::Waker;

use highwater_core::data::DataMachine;
use highwater_protocol::ids::{Offset, PartitionId, Timestamp};
use parking_lot::Mutex;
use uuid::Uuid;

use crate::peer::backups::Reach;
use crate::replica::Replica;

/// Who owns the cluster's folder in the bucket, according to its object `owner`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Ownership {
    /// This node has no bucket, has not read `owner` yet, or may lack the newest token.
    #[default]
    Unknown,
    /// This cluster owns the folder. Only then does the node change objects, and delete the local files of tiered
    /// segments.
    Ours,
    /// `owner` is missing: this is another bucket, or a folder that is not mounted or not shared.
    Missing,
    /// Another cluster has written `owner`.
    Foreign {
        /// The id of the cluster that wrote `owner`. It equals this cluster's id if the other cluster runs on a copy of
        /// its disks, and is `None` if `owner` is damaged.
        cluster_id: Option<Uuid>,
    },
}

/// The bucket, as a node last saw it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct BucketStatus {
    /// Who owned the cluster's folder when the object `owner` was last read.
    pub ownership: Ownership,
    /// Why the last read of the object `owner` has failed, if it has.
    pub failure: Option<String>,
    /// The clusters that this one was restored from, and has not taken over.
    pub foreign_origins: Vec<Uuid>,
}

/// A partition's records on the disk and in the bucket.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RemoteStatus {
    /// The bytes of the replica's local segments.
    pub local_bytes: u64,
    /// The first offset on the disk, but not below the log start.
    pub local_start: Offset,
    /// The total bytes of the objects that the partition's manifest lists.
    pub remote_bytes: u64,
    /// The number of the partition's objects that have a row in its manifest.
    pub objects: usize,
    /// The offset after the last tiered record.
    pub tiered_to: Option<Offset>,
    /// The length of the sealed segments that are yet to be uploaded.
    pub waiting_bytes: u64,
    /// Since when a segment has been ready for upload without any being uploaded. Only the leader knows this.
    pub waiting_since: Option<Timestamp>,
    /// The time before which all committed records are in the bucket. Only the leader knows this.
    pub backed_up_at: Option<Timestamp>,
    /// Since when the jobs of the bucket know that this replica leads; `None` on a follower.
    pub led_since: Option<Timestamp>,
    /// Why the last job has failed.
    pub failure: Option<String>,
    /// Whether the partition is being restored, and so serves no clients.
    pub is_restoring: bool,
}

/// The part of [`RemoteStatus`] that only the jobs of a leader know.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct JobStatus {
    pub(crate) waiting_since: Option<Timestamp>,
    pub(crate) reach: Option<Reach>,
    pub(crate) led_since: Option<Timestamp>,
    pub(crate) failure: Option<String>,
    pub(crate) missing_objects: Option<String>,
}

/// What the jobs of the bucket have found, and the means to wake them.
#[derive(Default)]
pub(crate) struct TieringStatus {
    bucket: Mutex<BucketStatus>,
    /// The status of each partition that this node leads.
    led: Mutex<BTreeMap<PartitionId, JobStatus>>,
    /// Wakes the thread of the jobs. It is `None` from a wake-up until the jobs have looked for work.
    waker: Mutex<Option<Waker>>,
}

impl TieringStatus {
    /// Records what the jobs last saw of the bucket.
    pub(crate) fn set_bucket(&self, status: BucketStatus) {
        *self.bucket.lock() = status;
    }

    /// Records the status of the jobs of a partition that this node leads.
    pub(crate) fn set_led(&self, id: PartitionId, status: JobStatus) {
        self.led.lock().insert(id, status);
    }

    /// Forgets the status of each partition for which `is_led` is false.
    pub(crate) fn retain_led(&self, is_led: impl Fn(&PartitionId) -> bool) {
        self.led.lock().retain(|id, _| is_led(id));
    }

    /// Returns how far the backup of a partition reaches, if this node leads it and knows that.
    pub(super) fn backup_reach(&self, id: PartitionId) -> Option<Reach> {
        self.led.lock().get(&id).and_then(|status| status.reach)
    }

    /// Forgets all that the jobs have found, because they have ended.
    pub(crate) fn clear(&self) {
        self.set_bucket(BucketStatus::default());
        self.led.lock().clear();
    }

    /// Stores the waker of the jobs' thread. Returns whether the jobs were woken since the last call.
    pub(crate) fn register_waker(&self, waker: &Waker) -> bool {
        self.waker.lock().replace(waker.clone()).is_none()
    }

    /// Wakes the jobs of the bucket, so that they look for work at once.
    pub(crate) fn wake_jobs(&self) {
        let waker = self.waker.lock().take();
        if let Some(waker) = waker {
            waker.wake();
        }
    }

    /// Returns what this node last saw of the bucket.
    pub(crate) fn bucket_status(&self) -> BucketStatus {
        self.bucket.lock().clone()
    }

    /// Describes objects that are missing from the bucket, if a leader on this node has found any.
    pub(crate) fn missing_objects(&self) -> Option<String> {
        self.led.lock().values().find_map(|status| status.missing_objects.clone())
    }

    /// Returns how many of a replica's records are on the disk and in the bucket. It reads neither.
    pub(crate) fn remote_status(&self, replica: &Arc<Replica<DataMachine>>) -> RemoteStatus {
        let manifest = replica.manifest().unwrap_or_default();
        let segments = replica.reader().segments();
        let is_tiered = replica.config().tiering.is_enabled;
        let waiting = segments
            .iter()
            .filter(|segment| is_tiered && segment.sealed && segment.next_offset > manifest.untiered_from());
        let JobStatus { waiting_since, reach, led_since, failure, .. } =
            self.led.lock().get(&replica.key().partition_id()).cloned().unwrap_or_default();
        RemoteStatus {
            local_bytes: segments.iter().map(|segment| segment.bytes).sum(),
            local_start: replica.reader().first_offset().max(manifest.log_start),
            remote_bytes: manifest.bytes(),
            objects: manifest.rows().len(),
            tiered_to: (!manifest.rows().is_empty()).then_some(manifest.tiered_to),
            waiting_bytes: waiting.map(|segment| segment.bytes).sum(),
            waiting_since,
            backed_up_at: reach.map(|reach| Timestamp(reach.complete_at)),
            led_since,
            failure,
            is_restoring: replica.committed().is_some_and(|view| view.is_restoring),
        }
    }

    /// Panics if a partition lacks objects without reporting a failure.
    pub(crate) fn check_invariants(&self) {
        for (id, status) in self.led.lock().iter() {
            assert!(status.missing_objects.is_none() || status.failure.is_some(), "{id:?} hides its missing objects");
        }
    }
}
