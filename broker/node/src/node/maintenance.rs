//! Background work: saving snapshots, writing back segments, scrubbing, and checking free space.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use highwater_protocol::ids::{EntryId, Monotonic};
use highwater_storage::error::StorageError;
use highwater_storage::journal::record::{Change, LogChanges, LogId};
use highwater_storage::log::LogHandle;

use crate::base::outbox::Outbox;
use crate::error::Fatal;
use crate::limits::{SCRUB_BYTES, SNAPSHOTS_KEPT};
use crate::node::Node;

impl Node {
    /// Runs one round of background work. Call it from one thread only.
    pub fn maintain(&self, outbox: &mut dyn Outbox) -> Result<(), Fatal> {
        if self.context.flush.rejection().is_some() {
            return Ok(());
        }
        self.maintain_progress()?;
        self.save_snapshots(outbox)?;
        let failed = self.store.maintain().map_err(|error| self.context.flush.fail(error))?;
        for (log, error) in failed {
            self.log_failed(log, error, outbox);
        }
        self.count_segments();
        self.report_space();
        self.check_controller()
    }

    /// Writes a piece of the segments from the page cache to the device, if enough waits. Returns whether it did.
    pub fn write_back(&self) -> bool {
        self.store.write_back(self.unflushed_bytes() as u64)
    }

    /// Logs when the broker begins to reject records because the disk is nearly full, and when it accepts them again.
    fn report_space(&self) {
        let space = self.store.check_space();
        let is_full = !space.is_enough();
        let was_full = self.is_known_full.swap(is_full, Ordering::Relaxed);
        if is_full == was_full {
            return;
        }
        if space.is_enough() {
            tracing::info!(free_bytes = space.usable(), "the disk has enough free space again; accepting records");
        } else if space.is_journal_full() {
            tracing::warn!("the disk of the journal is nearly full; rejecting records. Free space in log.journal.dir");
        } else {
            tracing::warn!(
                free_bytes = space.usable(),
                floor_bytes = space.floor,
                "the disk is nearly full; rejecting records. Free space, trim or delete topics, or lower log.free.space.floor.bytes"
            );
        }
    }

    /// Fails if the controller's log has failed and the cluster has other nodes, because this node then learns nothing
    /// new. On a full disk a restart would fail, too, so the node keeps serving what it knows.
    fn check_controller(&self) -> Result<(), Fatal> {
        let Some(reason) = self.context.controller_failure.get() else { return Ok(()) };
        let known = self.image().controllers.as_ref().map_or(0, |group| group.replicas.len());
        let has_others = known.max(self.identity.founders.len()) > 1;
        if has_others && self.check_space().is_ok() { Err(Fatal::Controller(reason.clone())) } else { Ok(()) }
    }

    /// Verifies sealed segments, as many bytes as the configured rate allows since the last call. Damage takes the
    /// replica offline. Returns the number of good bytes. Call it from one thread only.
    pub fn scrub(&self, now: Monotonic, outbox: &mut dyn Outbox) -> u64 {
        let mut since = self.scrub_budget_since.lock();
        let elapsed_ms = now.0.saturating_sub(since.0).min(1000);
        let budget = self.options.scrub_bytes_per_second.saturating_mul(elapsed_ms) / 1000;
        if budget < SCRUB_BYTES.min(self.options.scrub_bytes_per_second) || budget == 0 {
            return 0;
        }
        let scrubbed = self.store.scrub(budget);
        *since = if scrubbed.is_pass_over { now.after_ms(self.options.scrub_pause_ms) } else { now };
        if let Some((log, error)) = scrubbed.damaged {
            self.log_failed(log, error, outbox);
        }
        scrubbed.bytes
    }

    /// Syncs the segments that rolls have sealed, so that they may be trimmed, and saves the rolls' snapshots. After
    /// that a start needs no earlier entries. If a snapshot cannot be saved, the previous one and more entries do the
    /// same.
    fn save_snapshots(&self, outbox: &mut dyn Outbox) -> Result<(), Fatal> {
        let waiting = std::mem::take(&mut *self.context.snapshots.lock());
        let logs: Vec<LogHandle> = waiting.keys().filter_map(|log| self.store.handle(*log)).collect();
        let mut record = Vec::new();
        for (log, synced) in logs.iter().map(LogHandle::id).zip(self.store.sync_in_background(&logs)) {
            match synced {
                Ok(checkpoint) => record.push(LogChanges { log, changes: vec![Change::Checkpoint(checkpoint)] }),
                Err(error) => self.log_failed(log, error, outbox),
            }
        }

        // The segments are synced before the journal records their checkpoints (safety rule 4).
        if !record.is_empty() {
            self.store.write_journal(&record).map_err(|error| self.context.flush.fail(error))?;
        }

        let synced: BTreeSet<LogId> = record.iter().map(|changes| changes.log).collect();
        for (log, snapshots) in waiting.into_iter().filter(|(log, _)| synced.contains(log)) {
            let Some(handle) = self.store.handle(log) else { continue };
            for snapshot in snapshots {
                match handle.save_snapshot(&snapshot, SNAPSHOTS_KEPT) {
                    Ok(()) => self.snapshot_saved(log, snapshot.id),
                    Err(error) => tracing::warn!(%error, "failed to save a snapshot; keeping the log before it"),
                }
            }
        }
        Ok(())
    }

    fn log_failed(&self, log: LogId, error: StorageError, outbox: &mut dyn Outbox) {
        if let Some(target) = self.context.target(log) {
            target.log_failed(error, outbox);
        }
    }

    fn snapshot_saved(&self, log: LogId, saved: EntryId) {
        if self.controller().log_id() == log {
            self.controller().with_log(|storage| storage.snapshot_saved(saved));
        }
        if let Some(partition) = self.partitions().into_iter().find(|partition| partition.log_id() == log) {
            partition.snapshot_saved(saved);
        }
    }
}
