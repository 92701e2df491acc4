//! One flush: makes the changes of many logs durable, and usually waits for the disk only once.
//!
//! Syncing segments and then journalling their checkpoints would cost the disk's latency twice. So a log's entries go
//! into the journal record, or its segments are synced in parallel with that record, and the checkpoint is deferred to
//! the next one. A log with a truncation that no checkpoint covers is synced first instead, because a replay of the
//! truncation would remove the only copy of its new entries.
//!
//! Invariant: no journal record has a checkpoint for bytes that are not durable yet (safety rule 23).

use highwater_protocol::ids::Index;

use super::Store;
use crate::error::StorageError;
use crate::journal::record::{Change, Checkpoint, LogChanges, LogId};
use crate::log::LogHandle;

/// How the entries of a log become durable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Route {
    /// The journal record holds a copy of the entries.
    Journal,
    /// The log's segments are fsynced, in parallel with the journal record if that is safe.
    Segments,
    /// The segments are synced before the journal record is written, because the record needs their checkpoint.
    SegmentsFirst,
}

/// The changes of one log in a flush.
pub struct LogFlush {
    /// The log.
    pub log: LogHandle,
    /// The log's changes, in the order in which they were made.
    pub changes: Vec<Change>,
    /// How the log's entries become durable.
    pub route: Route,
}

impl Store {
    /// Returns whether the next flush may copy `bytes` of entries into the journal, and counts the disk space for that.
    /// Otherwise the caller has to sync their segments, which needs no further space.
    ///
    /// Records are admitted for the space that they take in segments. Their copies must not use that space up, because
    /// a journal that cannot be written ends the process. So the journal grows for them only far above the floor.
    pub fn reserve_journal_space(&self, bytes: u64) -> bool {
        // The other half is left for the framing, and for the checkpoints that maintenance may write first.
        if bytes <= self.journal.lock().allocated_bytes_left() / 2 {
            return true;
        }

        let space = self.check_space();
        let above_floor =
            if self.has_journal_apart { self.journal_free_bytes() } else { space.usable().saturating_sub(space.floor) };
        // Records that are already admitted may still add as much as can be unsynced.
        if above_floor.saturating_sub(self.options.unsynced_limit_bytes) < bytes {
            return false;
        }
        self.journal_queue().count_added(bytes);
        true
    }

    /// Makes all changes durable. Returns the logs whose sync failed. An error of the journal must end the process.
    pub fn flush(&self, mut logs: Vec<LogFlush>) -> Result<Vec<(LogId, StorageError)>, StorageError> {
        for flush in &mut logs {
            if flush.route != Route::Journal {
                flush.changes.retain(|change| !matches!(change, Change::Append(_)));
            }
            if flush.route == Route::Segments && flush.has_open_truncation() {
                flush.route = Route::SegmentsFirst;
            }
        }
        let mut failed = self.sync_first(&mut logs);

        let beside = handles(&logs, Route::Segments);
        let record: Vec<LogChanges> = logs
            .into_iter()
            .filter(|flush| !flush.changes.is_empty())
            .map(|flush| LogChanges { log: flush.log.id(), changes: flush.changes })
            .collect();
        if planted!(CheckpointBeforeItsSync) {
            beside.iter().for_each(|log| self.defer(log.id(), log.0.state.read().checkpoint()));
        }
        let (synced, written) = self.sync_threads.sync_during(&beside, || {
            if record.is_empty() && !self.has_deferred() {
                return Ok(());
            }
            self.write_journal(&record)
        });
        written?;

        let mut was_truncated = false;
        for (log, done) in beside.iter().zip(synced) {
            match done {
                Ok(checkpoint) => self.defer(log.id(), checkpoint),
                Err(error) => failed.push((log.id(), error)),
            }
            was_truncated |= lacks_checkpoint(log);
        }
        // The owner has truncated a log during the flush. Only a checkpoint keeps a replay away from what was synced.
        if was_truncated {
            self.write_journal(&[])?;
        }
        Ok(failed)
    }

    /// Measures the disk's latency with an empty record, if no small flush has shown it lately. Call it between
    /// flushes. An error must end the process.
    pub fn renew_delay(&self) -> Result<(), StorageError> {
        let queue = self.journal_queue();
        if !queue.policy().is_delay_outdated(queue.scheduler.now()) {
            return Ok(());
        }

        let _priority = queue.begin_flush();
        queue.policy().hold_back_work();
        // This record waits behind the work that is at the device, so that the next one has the disk to itself.
        if queue.is_busy() {
            self.write_journal(&[])?;
        }
        let began = queue.scheduler.now();
        self.write_journal(&[])?;
        let now = queue.scheduler.now();
        queue.policy().record_delay(now - began, now);
        Ok(())
    }

    /// Syncs the logs whose checkpoints belong into this flush's journal record, and adds those checkpoints. Returns
    /// the logs that failed, and drops their changes.
    fn sync_first(&self, logs: &mut [LogFlush]) -> Vec<(LogId, StorageError)> {
        let (synced, ()) = self.sync_threads.sync_during(&handles(logs, Route::SegmentsFirst), || ());
        let mut failed = Vec::new();
        for (flush, done) in logs.iter_mut().filter(|flush| flush.route == Route::SegmentsFirst).zip(synced) {
            match done {
                Ok(checkpoint) => flush.add_checkpoint(checkpoint),
                Err(error) => {
                    flush.changes.clear();
                    failed.push((flush.log.id(), error));
                }
            }
        }
        failed
    }

    /// Defers a log's checkpoint to the next journal record.
    fn defer(&self, log: LogId, checkpoint: Checkpoint) {
        if planted!(DeferredCheckpointLost) {
            return;
        }
        self.deferred.lock().push(LogChanges { log, changes: vec![Change::Checkpoint(checkpoint)] });
    }

    /// Whether checkpoints are waiting for the next journal record.
    pub(super) fn has_deferred(&self) -> bool {
        !self.deferred.lock().is_empty()
    }
}

impl LogFlush {
    /// Returns the bytes of the entries that the journal gets on this route.
    pub fn journalled_bytes(&self) -> u64 {
        if self.route != Route::Journal {
            return 0;
        }
        let mut bytes = 0;
        for change in &self.changes {
            if let Change::Append(run) = change {
                bytes += run.length() as u64;
            }
        }
        bytes
    }

    /// Whether no durable checkpoint covers the log's last truncation. A replay would then repeat the truncation, and
    /// remove the only copy of later entries (safety rules 1 and 23).
    fn has_open_truncation(&self) -> bool {
        lacks_checkpoint(&self.log) || self.changes.iter().any(|change| matches!(change, Change::Truncate(_)))
    }

    fn add_checkpoint(&mut self, checkpoint: Checkpoint) {
        // A truncation that waits for this record has not happened yet. The checkpoint still includes the entries that
        // it removes, and so has to come before it (safety rule 4).
        let is_still_to_come =
            |change: &Change| matches!(change, Change::Truncate(end) if end.truncations > checkpoint.truncations);
        let position = self.changes.iter().position(is_still_to_come).unwrap_or(self.changes.len());
        self.changes.insert(position, Change::Checkpoint(checkpoint));
    }
}

/// Whether a log has had no durable checkpoint since it was created or truncated.
fn lacks_checkpoint(log: &LogHandle) -> bool {
    if planted!(TruncatedLogWaitsOnce) {
        return false;
    }
    log.checkpointed_index() == Index(0)
}

fn handles(logs: &[LogFlush], route: Route) -> Vec<LogHandle> {
    logs.iter().filter(|flush| flush.route == route).map(|flush| flush.log.clone()).collect()
}
