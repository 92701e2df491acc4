//! Whether the bucket has the objects whose records are still on this node's disk. Local retention asks, and jobs find out.

use std::collections::BTreeMap;

use highwater_protocol::ids::{Monotonic, Offset, PartitionId};

use crate::limits::{OBJECT_CHECK_MS, URGENT_CHECK_MS};

/// What this node knows about the objects in the bucket whose records are still on its disk.
#[derive(Default)]
pub(crate) struct LocalCopies {
    /// The count of take-overs and other intrusions for which that holds.
    intrusions: u32,
    partitions: BTreeMap<PartitionId, Presences>,
}

/// By the name of the object. One that is not here has not been checked.
pub(crate) type Presences = BTreeMap<u64, Presence>;

/// The result of the last check of an object.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Presence {
    Seen {
        at: Monotonic,
        /// Since when local retention waits for another check.
        wanted_since: Option<Monotonic>,
    },
    /// It is gone or damaged.
    Missing { failed_uploads: u32, upload_at: Monotonic },
}

/// A segment transfer that waits for the checks of a replica's objects.
pub(crate) struct WaitingTransfer {
    /// Earlier checks do not count.
    pub(crate) since: Monotonic,
    pub(crate) asked_at: Monotonic,
    /// The leader's log start.
    pub(crate) log_start: Offset,
}

impl WaitingTransfer {
    /// Whether the leader still asks for it. A later transfer needs checks of its own.
    pub(crate) fn is_wanted(&self, now: Monotonic) -> bool {
        now <= self.asked_at.after_ms(OBJECT_CHECK_MS)
    }
}

impl LocalCopies {
    /// Returns what is known of all partitions. After a take-over that is nothing, because this may be another bucket.
    pub(crate) fn as_of(&mut self, intrusions: u32) -> &mut BTreeMap<PartitionId, Presences> {
        if self.intrusions != intrusions {
            *self = Self { intrusions, partitions: BTreeMap::new() };
        }
        &mut self.partitions
    }
}

impl Presence {
    /// Whether the file may be deleted now. If the last check is too old for that, this asks for another.
    pub(crate) fn ask_to_delete(&mut self, now: Monotonic, is_disk_short: bool) -> bool {
        let Self::Seen { at, wanted_since } = self else { return false };
        if now <= at.after_ms(OBJECT_CHECK_MS) {
            return true;
        }
        // Otherwise each outage of the bucket would stop the producers of a disk that is always nearly full.
        let is_unanswered = wanted_since.get_or_insert(now).after_ms(URGENT_CHECK_MS) <= now;
        is_disk_short && is_unanswered
    }
}
