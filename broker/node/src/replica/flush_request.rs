//! What a replica hands to the flusher, and how its flush mode decides that.

use std::sync::Arc;

use highwater_core::config::topic::FlushMode;
use highwater_core::machine::Machine;
use highwater_storage::journal::record::{self, Change};
use highwater_storage::limits::SEGMENT_SYNC_BYTES;
use raft::eraftpb::HardState;

use crate::base::flush::{FlushRequest, FlushTarget, FlushWaiter};
use crate::base::outbox::{Outbox, Urgency};
use crate::limits::EARLY_CRC_BYTES;
use crate::replica::{Inner, Replica};

/// Changes of a replica for the flusher.
#[derive(Default)]
pub(crate) struct PendingChanges {
    pub(crate) changes: Vec<Change>,
    pub(crate) waiter: FlushWaiter,
    pub(crate) bytes: usize,
    pub(crate) sync_segments: bool,
    pub(crate) urgency: Urgency,
}

impl<M: Machine> Replica<M> {
    /// Queues what has to be flushed for this Ready. Returns whether something does; with `flush.mode=os` the page
    /// cache is enough. `must_flush` says that the hard state has to become durable even without entries.
    pub(super) fn flush_ready(
        &self,
        inner: &mut Inner<M>,
        number: u64,
        must_flush: bool,
        outbox: &mut dyn Outbox,
    ) -> bool {
        debug_assert!(
            inner.is_open || !inner.unjournalled,
            "entries are only in the page cache, and the journal does not say so (safety rule 13)"
        );

        let mut changes = inner.raft.mut_store().log.take_changes();
        let bytes = changes.iter().map(appended_bytes).sum();
        self.report_growth(inner, bytes);

        // The mode comes from the machine, so that all replicas change it at the same entry (safety rule 13).
        let to_page_cache = inner.machine.flush_mode() == FlushMode::Os;
        if to_page_cache {
            inner.unjournalled |= !changes.is_empty();
            changes.retain(|change| !matches!(change, Change::Append(_)));
        }

        // Larger appends are usually synced in their segments, and need no such checksum.
        if (EARLY_CRC_BYTES..SEGMENT_SYNC_BYTES).contains(&bytes) {
            for change in &mut changes {
                if let Change::Append(run) = change {
                    run.compute_crc();
                }
            }
        }

        // The journal gets the boot id before the first acknowledgement from the page cache. Only so can a later start
        // tell that acknowledged entries were lost (safety rule 13).
        if to_page_cache != inner.is_open {
            changes.push(if to_page_cache {
                Change::UnsyncedSince(self.context().boot.unwrap_or_default())
            } else {
                Change::Synced
            });
            inner.is_open = to_page_cache;
        }

        // Replay removes everything behind a truncation (safety rule 1). If the journal does not get the new entries, a
        // checkpoint has to cover them.
        let has_truncated = std::mem::take(&mut inner.has_truncated);
        let mut needs_checkpoint = has_truncated && to_page_cache;
        if planted!(CutForgetsPageCache) {
            needs_checkpoint = false;
        }

        // A new commit index alone is not worth a flush. It goes along with the next one.
        if !must_flush && !needs_checkpoint && changes.is_empty() {
            return false;
        }
        if let Some(state) = inner.unqueued_hard_state.take() {
            changes.push(Change::HardState(journal_hard_state(&state)));
        }

        // After a change back to `flush.mode=fsync`, the entries from before it are in no journal record.
        let leaves_page_cache = !to_page_cache && std::mem::take(&mut inner.unjournalled);
        let sync_segments = needs_checkpoint || leaves_page_cache;
        let urgency = if inner.machine.lingers() && !must_flush { Urgency::CanWait } else { Urgency::Urgent };
        let waiter = FlushWaiter::Ready(number);
        self.queue_flush(PendingChanges { changes, waiter, bytes, sync_segments, urgency }, outbox);
        true
    }

    /// Tells the node now and then how much the log has grown, so that it gets a start point.
    fn report_growth(&self, inner: &mut Inner<M>, bytes: usize) {
        inner.unreported_growth += bytes;
        let step = self.context.growth_step_bytes.max(inner.least_reported_growth);
        if inner.unreported_growth >= step && !self.is_internal {
            let grown = std::mem::take(&mut inner.unreported_growth);
            *self.context.growth.lock().entry(self.key.partition_id()).or_default() += grown;
        }
    }

    /// Returns `None` once this replica is offline. Its log may be deleted, and the journal must not hear of it again.
    pub(super) fn flush_target(&self) -> Option<Arc<dyn FlushTarget>> {
        if self.is_offline() {
            return None;
        }
        Some(self.this.upgrade()?)
    }

    /// Queues changes of the log and of the hard state for the flusher.
    pub(crate) fn queue_flush(&self, unflushed: PendingChanges, outbox: &mut dyn Outbox) {
        let Some(target) = self.flush_target() else { return };
        self.context.flush.push(FlushRequest {
            target,
            log: self.log.clone(),
            changes: unflushed.changes,
            waiter: unflushed.waiter,
            bytes: unflushed.bytes,
            sync_segments: unflushed.sync_segments,
        });
        outbox.notify_flusher(unflushed.urgency);
    }
}

fn appended_bytes(change: &Change) -> usize {
    match change {
        Change::Append(run) => run.length(),
        _ => 0,
    }
}

/// Raft's hard state as it is stored in the journal.
pub(crate) fn journal_hard_state(state: &HardState) -> record::HardState {
    record::HardState { term: state.term, vote: state.vote, commit: state.commit }
}
