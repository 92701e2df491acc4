//! A segment transfer deletes all files of a replica. So it first waits until their objects were seen (tiering rule 16).
//!
//! The wait has a limit, because the partition has one copy less of its new records meanwhile.

use highwater_protocol::ids::{Monotonic, Offset, PartitionId};

use crate::limits::{TRANSFER_CHECK_MS, URGENT_CHECK_MS};
use crate::node::Node;
use crate::node::bucket::local_copies::{Presence, WaitingTransfer};
use crate::peer::frame::TransferNeeded;

impl Node {
    /// Whether a transfer may start now. If not, this asks for checks, and the leader repeats its message.
    pub(crate) fn may_replace_files(&self, id: PartitionId, behind: &TransferNeeded, now: Monotonic) -> bool {
        if planted!(ReplacedUnchecked) {
            return true;
        }

        let Some(log_start) = behind.log_start.map(Offset) else { return true };
        let Some(replica) = self.data(id.0, id.1) else { return true };
        if !replica.config().tiering.is_enabled {
            return true;
        }
        let manifest = replica.manifest().unwrap_or_default();
        let rows = manifest.rows_from(log_start.max(replica.reader().first_offset()));

        let mut transfers = self.remote.waiting_transfers.lock();
        let known = transfers.get(&id).filter(|transfer| transfer.is_wanted(now));
        let since = known.map_or(now, |transfer| transfer.since);
        transfers.insert(id, WaitingTransfer { since, asked_at: now, log_start });
        drop(transfers);

        let mut has_seen_all = true;
        let mut last_progress = since;
        self.with_presences(id, |presences| {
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

    /// Returns the leader's log start, if a replica waits for a transfer. Its own rows may name objects that were deleted on purpose.
    pub(crate) fn leaders_log_start(&self, id: PartitionId) -> Option<Offset> {
        self.remote.waiting_transfers.lock().get(&id).map(|transfer| transfer.log_start)
    }
}
