//! Background work: saving snapshots, writing back segments, scrubbing, and checking free space.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};

use highwater_protocol::ids::{EntryId, Monotonic};
use highwater_storage::error::StorageError;
use highwater_storage::journal::record::{Change, LogChanges, LogId};
use highwater_storage::log::LogHandle;
use highwater_storage::store::Store;
use parking_lot::Mutex;

use crate::base::outbox::Outbox;
use crate::context::NodeContext;
use crate::error::Fatal;
use crate::limits::{SCRUB_BYTES, SNAPSHOTS_KEPT};
use crate::node::local::LocalNode;
use crate::node::space::full_disks;

/// The state of the background work between two rounds.
pub(crate) struct Maintenance {
    /// From when the rate of the scrub counts: its last step, or the end of its pause.
    scrub_budget_since: Mutex<Monotonic>,
    /// Whether the log already says that the disk is nearly full.
    is_known_full: AtomicBool,
}

impl Maintenance {
    pub(super) fn new(now: Monotonic) -> Self {
        Self { scrub_budget_since: Mutex::new(now), is_known_full: AtomicBool::new(false) }
    }

    /// Logs when the broker begins to reject records because the disk is nearly full, and when it accepts them again.
    pub(super) fn report_space(&self, store: &Store) {
        let space = store.check_space();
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

    /// Verifies sealed segments, as many bytes as the configured rate allows since the last call. Damage takes the
    /// replica offline. Returns the number of good bytes. Call it from one thread only.
    pub(super) fn scrub(&self, local: &LocalNode, now: Monotonic, outbox: &mut dyn Outbox) -> u64 {
        let mut since = self.scrub_budget_since.lock();
        let elapsed_ms = now.0.saturating_sub(since.0).min(1000);
        let budget = local.options.scrub_bytes_per_second.saturating_mul(elapsed_ms) / 1000;
        if budget < SCRUB_BYTES.min(local.options.scrub_bytes_per_second) || budget == 0 {
            return 0;
        }
        let scrubbed = local.store.scrub(budget);
        *since = if scrubbed.is_pass_over { now.after_ms(local.options.scrub_pause_ms) } else { now };
        if let Some((log, error)) = scrubbed.damaged {
            log_failed(&local.context, log, error, outbox);
        }
        scrubbed.bytes
    }
}

/// Runs the background work of the store. A log that fails takes its replica offline.
pub(super) fn maintain_store(local: &LocalNode, outbox: &mut dyn Outbox) -> Result<(), Fatal> {
    let failed = local.store.maintain().map_err(|error| local.context.flush.fail(error))?;
    for (log, error) in failed {
        log_failed(&local.context, log, error, outbox);
    }
    Ok(())
}

/// Fails if the controller's log has failed and the cluster has other nodes, because this node then learns nothing
/// new. On a full disk a restart would fail, too, so the node keeps serving what it knows.
pub(super) fn check_controller(local: &LocalNode) -> Result<(), Fatal> {
    let Some(reason) = local.context.controller_failure.get() else { return Ok(()) };
    let known = local.image().controllers.as_ref().map_or(0, |group| group.replicas.len());
    let has_others = known.max(local.identity.founders.len()) > 1;
    if has_others && full_disks::check_space(&local.store).is_ok() {
        Err(Fatal::Controller(reason.clone()))
    } else {
        Ok(())
    }
}

/// Syncs the segments that rolls have sealed, so that they may be trimmed, and saves the rolls' snapshots. After
/// that a start needs no earlier entries. If a snapshot cannot be saved, the previous one and more entries do the
/// same.
pub(super) fn save_snapshots(local: &LocalNode, outbox: &mut dyn Outbox) -> Result<(), Fatal> {
    let waiting = std::mem::take(&mut *local.context.snapshots.lock());
    let logs: Vec<LogHandle> = waiting.keys().filter_map(|log| local.store.handle(*log)).collect();
    let mut record = Vec::new();
    for (log, synced) in logs.iter().map(LogHandle::id).zip(local.store.sync_in_background(&logs)) {
        match synced {
            Ok(checkpoint) => record.push(LogChanges { log, changes: vec![Change::Checkpoint(checkpoint)] }),
            Err(error) => log_failed(&local.context, log, error, outbox),
        }
    }

    // The segments are synced before the journal records their checkpoints (safety rule 4).
    if !record.is_empty() {
        local.store.write_journal(&record).map_err(|error| local.context.flush.fail(error))?;
    }

    let synced: BTreeSet<LogId> = record.iter().map(|changes| changes.log).collect();
    for (log, snapshots) in waiting.into_iter().filter(|(log, _)| synced.contains(log)) {
        let Some(handle) = local.store.handle(log) else { continue };
        for snapshot in snapshots {
            match handle.save_snapshot(&snapshot, SNAPSHOTS_KEPT) {
                Ok(()) => snapshot_saved(local, log, snapshot.id),
                Err(error) => tracing::warn!(%error, "failed to save a snapshot; keeping the log before it"),
            }
        }
    }
    Ok(())
}

fn log_failed(context: &NodeContext, log: LogId, error: StorageError, outbox: &mut dyn Outbox) {
    if let Some(target) = context.target(log) {
        target.log_failed(error, outbox);
    }
}

fn snapshot_saved(local: &LocalNode, log: LogId, saved: EntryId) {
    if local.controller().log_id() == log {
        local.controller().with_log(|storage| storage.snapshot_saved(saved));
    }
    if let Some(partition) = local.replicas.partitions().into_iter().find(|partition| partition.log_id() == log) {
        partition.snapshot_saved(saved);
    }
}
