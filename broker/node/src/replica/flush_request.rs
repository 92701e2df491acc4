//! Hands the changes of a replica to the flusher. [`Durability`](super::durability::Durability) decides what each flush
//! contains.

use std::sync::Arc;

use highwater_core::machine::Machine;
use highwater_storage::journal::record::Change;
use highwater_storage::limits::SEGMENT_SYNC_BYTES;

use crate::base::flush::{FlushRequest, FlushTarget, FlushWaiter};
use crate::base::outbox::{Outbox, Urgency};
use crate::limits::EARLY_CRC_BYTES;
use crate::replica::durability::FlushPlan;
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
        let changes = inner.raft.mut_store().log.take_changes();
        let bytes = changes.iter().map(appended_bytes).sum();
        self.report_growth(inner, bytes);

        // The mode comes from the machine, so that all replicas change it at the same entry (safety rule 13).
        let mode = inner.machine.flush_mode();
        let plan = inner.durability.plan_flush(changes, mode, self.context().boot, must_flush);
        let Some(FlushPlan { mut changes, sync_segments }) = plan else { return false };

        // Larger appends are usually synced in their segments, and need no such checksum.
        if (EARLY_CRC_BYTES..SEGMENT_SYNC_BYTES).contains(&bytes) {
            for change in &mut changes {
                if let Change::Append(run) = change {
                    run.compute_crc();
                }
            }
        }

        let urgency = if inner.machine.lingers() && !must_flush { Urgency::CanWait } else { Urgency::Urgent };
        let waiter = FlushWaiter::Ready(number);
        self.queue_flush(PendingChanges { changes, waiter, bytes, sync_segments, urgency }, outbox);
        true
    }

    /// Adds appended bytes to the log's growth, and reports that to the node in large steps. The node saves a start
    /// point for the partition that has grown most.
    fn report_growth(&self, inner: &mut Inner<M>, bytes: usize) {
        inner.unreported_growth += bytes;
        let step = self.context.growth_step_bytes.max(inner.least_reported_growth);
        if inner.unreported_growth >= step && !self.is_internal {
            let grown = std::mem::take(&mut inner.unreported_growth);
            *self.context.growth.lock().entry(self.key.partition_id()).or_default() += grown;
        }
    }

    /// Returns this replica as the target of a flush, or `None` once it is offline. Its log may then be deleted, and
    /// the journal must get no further records of it.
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
