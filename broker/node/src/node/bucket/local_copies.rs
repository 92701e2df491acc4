//! Whether the bucket has the objects whose records are still on this node's disk.
//!
//! A row says that an object was uploaded, not that it still exists, so a local file may be the last copy of its
//! records. Local retention and segment transfers both delete files, and both ask here first. The jobs of the bucket
//! look for the objects and record what they find.
//!
//! A segment transfer deletes all files of a replica. Its wait for the checks has a limit, because the partition has
//! one copy less of its new records meanwhile.
//!
//! Invariant: a file is deleted only after a recent check of its object, or after the wait for that check has timed out
//! (tiering rule 16).

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::ids::{Monotonic, Offset, PartitionId};
use parking_lot::Mutex;

use crate::limits::{OBJECT_CHECK_MS, TRANSFER_CHECK_MS, URGENT_CHECK_MS};
use crate::node::local::LocalNode;
use crate::peer::frame::TransferNeeded;

/// What this node knows about the objects in the bucket whose records are still on its disk.
#[derive(Default)]
pub(crate) struct LocalCopies {
    objects: Mutex<CheckedObjects>,
    waiting_transfers: Mutex<BTreeMap<PartitionId, WaitingTransfer>>,
}

#[derive(Default)]
struct CheckedObjects {
    /// The bucket's count of take-overs and other intrusions when the checks were made. A new count makes them void.
    intrusions: u32,
    partitions: BTreeMap<PartitionId, Presences>,
}

/// The last check of each object of a partition, by the object's name. An object that is not listed has not been
/// checked.
pub(crate) type Presences = BTreeMap<u64, Presence>;

/// The result of the last check of an object.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Presence {
    Seen {
        at: Monotonic,
        /// Since when local retention waits for another check.
        wanted_since: Option<Monotonic>,
    },
    /// The object is gone or damaged.
    Missing { failed_uploads: u32, upload_at: Monotonic },
}

/// A segment transfer that waits for the checks of a replica's objects.
struct WaitingTransfer {
    /// When the transfer began to wait. Earlier checks do not count for it.
    since: Monotonic,
    asked_at: Monotonic,
    /// The leader's log start.
    log_start: Offset,
}

impl WaitingTransfer {
    /// Whether the leader still asks for this transfer. A later transfer needs checks of its own.
    fn is_wanted(&self, now: Monotonic) -> bool {
        now <= self.asked_at.after_ms(OBJECT_CHECK_MS)
    }
}

impl LocalCopies {
    /// Forgets the checks of all objects, because the jobs have ended.
    pub(crate) fn clear(&self) {
        *self.objects.lock() = CheckedObjects::default();
    }

    /// Forgets the checks of partitions that are not in `tiered`, and the transfers that no leader asks for any more.
    pub(crate) fn forget_stale(&self, local: &LocalNode, tiered: &BTreeSet<PartitionId>, now: Monotonic) {
        self.objects.lock().as_of(local.image().bucket.intrusions()).retain(|id, _| tiered.contains(id));
        self.waiting_transfers.lock().retain(|_, transfer| transfer.is_wanted(now));
    }

    /// Whether a segment transfer may replace a replica's files now. If not, this asks the jobs to check their objects,
    /// and the leader repeats its message later.
    pub(crate) fn may_replace_files(
        &self,
        local: &LocalNode,
        id: PartitionId,
        behind: &TransferNeeded,
        now: Monotonic,
    ) -> bool {
        if planted!(ReplacedUnchecked) {
            return true;
        }

        let Some(log_start) = behind.log_start.map(Offset) else { return true };
        let Some(replica) = local.replicas.data(id.0, id.1) else { return true };
        if !replica.config().tiering.is_enabled {
            return true;
        }
        let manifest = replica.manifest().unwrap_or_default();
        let rows = manifest.rows_from(log_start.max(replica.reader().first_offset()));

        let mut transfers = self.waiting_transfers.lock();
        let known = transfers.get(&id).filter(|transfer| transfer.is_wanted(now));
        let since = known.map_or(now, |transfer| transfer.since);
        transfers.insert(id, WaitingTransfer { since, asked_at: now, log_start });
        drop(transfers);

        let mut has_seen_all = true;
        let mut last_progress = since;
        self.with_presences(local, id, |presences| {
            for row in rows {
                match presences.get_mut(&row.name) {
                    Some(Presence::Seen { at, .. }) if *at >= since => {
                        last_progress = last_progress.max(*at);
                        continue;
                    }
                    Some(Presence::Seen { wanted_since, .. }) => *wanted_since = wanted_since.or(Some(now)),
                    // The leader no longer has this file, so a follower does not wait for it to upload.
                    Some(Presence::Missing { failed_uploads: 0, upload_at }) => *upload_at = now,
                    Some(Presence::Missing { .. }) | None => {}
                }
                has_seen_all = false;
            }
        });

        let deadline =
            if behind.is_urgent { since.after_ms(URGENT_CHECK_MS) } else { last_progress.after_ms(TRANSFER_CHECK_MS) };
        has_seen_all || deadline <= now
    }

    /// Returns the leader's log start, if the replica waits for a segment transfer. The replica's own manifest is
    /// outdated then, and may name objects that were deleted on purpose.
    pub(crate) fn leaders_log_start(&self, id: PartitionId) -> Option<Offset> {
        self.waiting_transfers.lock().get(&id).map(|transfer| transfer.log_start)
    }

    /// Calls `act` with the results of the last checks of the objects whose files this node has for a partition.
    pub(crate) fn with_presences<T>(
        &self,
        local: &LocalNode,
        id: PartitionId,
        act: impl FnOnce(&mut Presences) -> T,
    ) -> T {
        let mut copies = self.objects.lock();
        act(copies.as_of(local.image().bucket.intrusions()).entry(id).or_default())
    }

    /// Panics if a transfer was last asked for before it began to wait.
    pub(crate) fn check_invariants(&self) {
        for (id, transfer) in self.waiting_transfers.lock().iter() {
            assert!(transfer.since <= transfer.asked_at, "the transfer of {id:?} was asked for before it began");
        }
    }
}

impl CheckedObjects {
    /// Returns the checks of all partitions. A changed count of intrusions discards them first, because the bucket may
    /// be another one now.
    fn as_of(&mut self, intrusions: u32) -> &mut BTreeMap<PartitionId, Presences> {
        if self.intrusions != intrusions {
            *self = Self { intrusions, partitions: BTreeMap::new() };
        }
        &mut self.partitions
    }
}

impl Presence {
    /// Whether the local file of this object may be deleted now. If the last check of the object is too old for that,
    /// this requests a new check.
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
