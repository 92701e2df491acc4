//! The background work of a store: checkpoints, the reuse of journal files, free space, and checks of old bytes.
//!
//! Flushes into the journal leave the segments unsynced, so the journal and the time for recovery would grow without
//! limit. Each round syncs the logs that have many unsynced bytes, are idle, or still need an old journal file, and
//! journals their checkpoints. It then frees journal files and preallocates a spare one. An offline log cannot be
//! synced, so its entries are copied into the current journal file instead.
//!
//! Invariant: a journal file is freed only after newer durable records have replaced all that it holds (safety rule 5).

use std::path::Path;
use std::sync::atomic::Ordering;

use highwater_protocol::ids::Timestamp;

use super::Store;
use crate::error::{Context, StorageError};
use crate::journal;
use crate::journal::record::{Change, LogChanges, LogId};
use crate::limits::{CROWDED_SYNCS, IDLE_SYNCS, IDLE_SYNCS_WITHOUT_RECORDS, SYNC_BYTES, TIMESTAMP_BYTES};
use crate::log::LogHandle;
use crate::parallel::map_in_parallel;
use crate::scrub::ScrubResult;

impl Store {
    /// Runs one round of background work: syncs logs with many unsynced bytes, frees journal files, prepares a spare
    /// one, and proves the last record durable. A journal error is returned and must end the process; errors of single
    /// logs are listed with their ids.
    pub fn maintain(&self) -> Result<Vec<(LogId, StorageError)>, StorageError> {
        self.measure_space()?;

        let mut due = self.logs_with_much_unsynced();
        due.extend(self.next_idle_logs());
        let blocking_reuse = self.journal.lock().logs_blocking_reuse();
        due.extend(blocking_reuse.iter().filter_map(|id| self.handle(*id)));
        due.sort_unstable_by_key(LogHandle::id);
        due.dedup_by_key(|log| log.id());

        // A journal file is freed only after newer records have replaced all that it holds: a checkpoint for each log
        // that can be synced, and a copy of the entries for the others (safety rule 5).
        let mut failed = Vec::new();
        self.checkpoint(&due, &mut failed)?;
        for log in blocking_reuse {
            if self.handle(log).is_none() || failed.iter().any(|(id, _)| *id == log) {
                self.repeat_in_journal(log)?;
            }
        }
        {
            let mut journal = self.journal.lock();
            journal.recycle()?;
            self.full_journal_files.store(journal.full_files(), Ordering::Relaxed);
        }

        self.prepare_spare()?;
        self.continue_erasure()?;
        self.repair_indexes();
        self.spill_rows();

        // A start takes a damaged last record for a torn tail. An empty record behind it proves that it was durable.
        if !self.is_busy.swap(false, Ordering::AcqRel) && (self.has_deferred() || self.journal.lock().needs_proof()) {
            self.write_journal(&[])?;
        }
        Ok(failed)
    }

    /// Takes the idle logs to sync in this round.
    fn next_idle_logs(&self) -> Vec<LogHandle> {
        let at_a_time = if self.files.is_crowded() { CROWDED_SYNCS } else { IDLE_SYNCS };
        let mut idle = self.idle.lock();
        let kept = idle.len().saturating_sub(at_a_time);
        idle.split_off(kept)
    }

    /// Syncs every log and journals its checkpoint, so that the next start has nothing to replay. Errors are those of
    /// [`Store::maintain`]. The entries of a log that fails, or is offline, stay in the journal.
    pub fn checkpoint_all(&self) -> Result<Vec<(LogId, StorageError)>, StorageError> {
        let in_journal = self.journal.lock().logs_to_replay();
        let mut due = self.logs_with_unsynced(1);
        due.extend(in_journal.iter().filter_map(|id| self.handle(*id)));
        due.retain(|log| !log.is_poisoned());
        due.sort_unstable_by_key(LogHandle::id);
        due.dedup_by_key(|log| log.id());

        let mut failed = Vec::new();
        if self.has_deferred() {
            self.write_journal(&[])?;
        }
        if !due.is_empty() {
            self.checkpoint(&due, &mut failed)?;
            self.journal.lock().recycle()?;
            // This record proves the checkpoints, and says that the full files no longer count.
            self.write_journal(&[])?;
        }
        self.note_journal_progress();
        Ok(failed)
    }

    /// Replaces the index files that readers have found damaged.
    fn repair_indexes(&self) {
        if self.files.indexes.take_has_rebuilt() {
            let logs: Vec<LogHandle> = self.logs.read().values().filter(|log| !log.is_poisoned()).cloned().collect();
            logs.iter().for_each(LogHandle::repair_indexes);
        }
    }

    /// Marks logs without writes since the last call, so that the next rounds of [`Store::maintain`] sync them. A
    /// synced log needs no open file and no journal file.
    pub fn mark_idle_logs(&self) {
        self.files.forget_closed_files();

        let mut idle = self.logs_with_unsynced(1);
        idle.retain(LogHandle::is_idle);
        // New topics and elections leave thousands of logs with one small entry each, and their syncs are in no hurry.
        if !self.files.is_crowded() {
            let mut without_records: Vec<LogHandle> =
                idle.extract_if(.., |log| !self.has_unsynced_records(log)).collect();
            without_records.truncate(IDLE_SYNCS_WITHOUT_RECORDS);
            idle.append(&mut without_records);
        }
        *self.idle.lock() = idle;
    }

    fn has_unsynced_records(&self, log: &LogHandle) -> bool {
        let synced_end = self.journal_state(log.id()).unwrap_or_default().checkpoint.next_offset;
        log.0.state.read().next_offset != synced_end
    }

    /// Queues a log, so that one of the next rounds of [`Store::maintain`] syncs it and journals its checkpoint.
    pub fn sync_soon(&self, log: LogHandle) {
        let mut idle = self.idle.lock();
        if idle.iter().all(|other| other.id() != log.id()) {
            idle.push(log);
        }
    }

    /// Advances the expiry of verified bytes: those written or verified two calls ago are verified again before they
    /// are sent, because another program may have made the kernel reread them from the device. Call this every few
    /// minutes.
    pub fn begin_trust_round(&self) {
        self.files.begin_trust_round();
    }

    /// Treats files with an earlier modification time as written at `time`, because the host's clock is behind.
    pub fn distrust_file_times_before(&self, time: Timestamp) {
        self.files.earliest_file_time.store(time.0, Ordering::Relaxed);
    }

    /// Returns the logs to sync now. Normally a log is due at [`SYNC_BYTES`]. When many smaller logs together exceed
    /// half the limit for unsynced bytes, the largest ones are due until a quarter is left: at the limit itself, every
    /// producer would have to wait for the sync of every log.
    fn logs_with_much_unsynced(&self) -> Vec<LogHandle> {
        let unsynced = self.unsynced_bytes();
        let limit = self.options.unsynced_limit_bytes;
        if self.above_unsynced_limit() {
            return self.logs_with_unsynced(1);
        }
        if unsynced <= limit / 2 {
            return if unsynced >= SYNC_BYTES { self.logs_with_unsynced(SYNC_BYTES) } else { Vec::new() };
        }

        let mut fullest: Vec<(u64, LogHandle)> =
            self.logs.read().values().map(|log| (log.unsynced_bytes(), log.clone())).collect();
        fullest.sort_unstable_by_key(|(bytes, _)| std::cmp::Reverse(*bytes));

        let mut due = Vec::new();
        let mut left = unsynced;
        for (bytes, log) in fullest {
            if left <= limit / 4 || bytes == 0 {
                break;
            }
            left = left.saturating_sub(bytes);
            due.push(log);
        }
        due
    }

    fn logs_with_unsynced(&self, least: u64) -> Vec<LogHandle> {
        self.logs.read().values().filter(|log| log.unsynced_bytes() >= least).cloned().collect()
    }

    /// Syncs logs, several at a time, and journals their checkpoints.
    fn checkpoint(&self, due: &[LogHandle], failed: &mut Vec<(LogId, StorageError)>) -> Result<(), StorageError> {
        let synced = self.sync_in_background(due);
        let mut record = Vec::new();
        for (log, done) in due.iter().map(LogHandle::id).zip(synced) {
            match done {
                Ok(checkpoint) => record.push(LogChanges { log, changes: vec![Change::Checkpoint(checkpoint)] }),
                Err(error) => failed.push((log, error)),
            }
        }
        if record.is_empty() { Ok(()) } else { self.write_journal(&record) }
    }

    /// Copies a log's entries from older journal files into the current one, for a log that is offline or has no
    /// directory. No checkpoint will ever cover those entries, so they would keep the old files from being reused,
    /// which would stop all other logs.
    fn repeat_in_journal(&self, log: LogId) -> Result<(), StorageError> {
        // No other record about the log may come between reading and writing.
        let _one_at_a_time = self.flushing.lock();
        if self.journal.lock().state(log).is_none() {
            // The log was deleted in the meantime. Repeating its entries would bring it back as a log without a
            // directory.
            return Ok(());
        }

        let changes = self.journal.lock().changes_to_repeat(log)?;
        self.write_journal_locked(&[changes])?;
        // The old files are released only now that the copy is durable (safety rule 5).
        self.journal.lock().release(log);
        Ok(())
    }

    /// Verifies about `budget` more bytes of the sealed segments. Skips logs that are already known to be damaged.
    pub fn scrub(&self, budget: u64) -> ScrubResult {
        self.scrub.advance(budget, |from| {
            let logs = self.logs.read();
            logs.range(from..).map(|(_, log)| log).find(|log| !log.is_poisoned()).cloned()
        })
    }

    /// Reads the timestamps of compressed batches that were appended with unchecked headers.
    pub fn compute_timestamps(&self) {
        let mut logs: Vec<LogHandle> = self.logs.read().values().filter(|log| !log.is_poisoned()).cloned().collect();
        logs.retain(|log| !log.segments_lacking_timestamps().is_empty());
        map_in_parallel(self.options.parallelism, &logs, |log| {
            if !self.is_shutting_down.load(Ordering::Acquire) {
                // Reads that need these bytes report the error. The limit keeps one log from delaying the others.
                drop(log.compute_recent_timestamps(&mut { TIMESTAMP_BYTES }));
            }
        });
    }

    /// Creates a spare journal file if that leaves the required free space. Without space for it, the store reports too
    /// little space, so that records are rejected until a full file can be reused: otherwise the next record could hit
    /// a full disk and end the process.
    fn prepare_spare(&self) -> Result<(), StorageError> {
        let journal = self.journal.lock();
        let needs_spare = journal.needs_spare();
        let length = journal.file_bytes();
        drop(journal);
        if !needs_spare {
            self.missing_journal_bytes.store(0, Ordering::Relaxed);
            return Ok(());
        }

        let dir = &self.journal_dir;
        let free = self.disk.space(dir).context("get the free space of", dir)?.free;
        // Free space of the data directory does not help a journal on another disk.
        let floor = if self.has_journal_apart { 0 } else { self.options.free_space_floor_bytes };
        let has_space =
            free >= floor.saturating_add(length) && free > self.spare_failed_at_free_bytes.load(Ordering::Relaxed);
        if !has_space {
            let missing = if self.has_journal_apart { u64::MAX } else { length };
            self.missing_journal_bytes.store(missing, Ordering::Relaxed);
            return Ok(());
        }
        self.missing_journal_bytes.store(0, Ordering::Relaxed);

        let (number, length) = self.journal.lock().reserve_spare();
        // Records must not take the room of the file while it is being written.
        self.journal_queue().count_added(length);
        let is_wanted = || !self.is_shutting_down.load(Ordering::Acquire);
        match journal::create_zeroed(self.disk.as_ref(), self.journal_queue(), dir, number, length, is_wanted)? {
            Some(file) => self.journal.lock().add_spare(number, file, length),
            // A quota applies, or something else used the space. Try again once more is free.
            None => self.spare_failed_at_free_bytes.store(free, Ordering::Relaxed),
        }
        Ok(())
    }

    /// Tells background work that the process is ending: it skips whatever the next process can do as well.
    pub fn begin_shutdown(&self) {
        self.is_shutting_down.store(true, Ordering::Release);
    }

    pub(super) fn measure_space(&self) -> Result<(), StorageError> {
        let space_of = |dir: &Path| self.disk.space(dir).context("get the free space of", dir);
        // The count comes first, so that a concurrent write may be subtracted twice, but is never missed.
        let added_bytes = self.disk_queue().added_bytes();
        let space = space_of(&self.root)?;
        self.full_at.store(added_bytes.saturating_add(space.free), Ordering::Relaxed);
        self.total.store(space.total, Ordering::Relaxed);
        let of_journal = if self.has_journal_apart { space_of(&self.journal_dir)? } else { space };
        self.journal_free.store(of_journal.free, Ordering::Relaxed);
        Ok(())
    }
}
