//! Writes segments from the page cache to the device piece by piece, so that neither a sync nor the kernel has much to write at
//! once. This makes nothing durable: only the sync afterwards does, and it reports the errors of both (safety rule 23).
//!
//! This is write-behind with a threshold. Below `DIRTY_PIECES` nothing is written, so small appends can grow into long
//! ranges. Above it, it is written in pieces, from the dirtiest logs first. A piece takes one permit of the disk's
//! queue, and grows in proportion to the unsynced bytes, so write-back gets more of the disk before producers have to
//! wait for it.
//!
//! A background sync first writes its logs back in passes, each of which takes what arrived during the last. The number
//! of passes is limited, because a fast producer could keep them from converging. The sync writes the rest.
//!
//! Invariant: durability never depends on write-back. Only an fsync marks bytes as synced.

use std::cmp::Reverse;
use std::ops::Range;
use std::sync::Arc;

use super::Store;
use crate::disk::WriteBack;
use crate::disk_queue::DiskWork;
use crate::error::StorageError;
use crate::journal::record::Checkpoint;
use crate::limits::{DIRTY_PIECES, OPERATION_BYTES, PARALLEL_SYNC_LOGS, SORTED_LOGS_PER_PIECE, WRITE_BACK_PASSES};
use crate::log::LogHandle;
use crate::segment::Segment;

/// Ranges of segment files that one step of write-back sends to the device together.
#[derive(Default)]
struct Piece {
    ranges: Vec<(Arc<Segment>, Range<u64>)>,
    /// The total length of the ranges. A short range counts as [`OPERATION_BYTES`].
    cost: u64,
}

impl Store {
    /// Writes back part of the dirtiest logs, if there are more dirty bytes than the policy allows. Returns whether it
    /// wrote anything.
    pub fn write_back(&self, unflushed_bytes: u64) -> bool {
        let plan = self.disk_queue().policy().plan_write_back(unflushed_bytes);
        let mut logs = Vec::new();
        if self.unsynced_bytes() > plan.allowed_bytes {
            logs = self.dirty_logs(plan.least_log_bytes);
        }

        let dirty_bytes: u64 = logs.iter().map(|(bytes, _)| bytes).sum();
        let backlog = dirty_bytes.saturating_sub(plan.allowed_bytes);
        self.disk_queue().policy().record_write_back_backlog(backlog);
        if backlog == 0 {
            return false;
        }

        // Long ranges need the fewest operations, of which a cloud's volume allows only some thousand a second.
        logs.sort_by_key(|(bytes, _)| Reverse(*bytes));
        // Finding and sorting thousands of logs costs more than a piece, so several pieces share that.
        let mut segments = logs.iter().flat_map(|(_, log)| log.dirty_segments());
        for _ in 0..logs.len().div_ceil(SORTED_LOGS_PER_PIECE) {
            let most = self.write_back_bytes();
            let mut piece = Piece::default();
            while piece.cost < most
                && let Some(segment) = segments.next()
            {
                piece.add(&segment, most);
            }
            self.write_piece(piece);
        }
        true
    }

    /// Syncs logs without holding up flushes. Returns the results in the order of the logs.
    pub fn sync_in_background(&self, mut logs: &[LogHandle]) -> Vec<Result<Checkpoint, StorageError>> {
        let mut synced = Vec::new();
        while !logs.is_empty() {
            let (group, rest) = logs.split_at(self.group_length(logs));
            // All waits for a permit come before the syncs, which hold a lock that the flusher needs.
            for _ in 0..WRITE_BACK_PASSES {
                if group.iter().map(LogHandle::dirty_bytes).sum::<u64>() <= self.write_back_bytes() {
                    break;
                }
                self.write_back_whole(group);
            }
            let (of_group, ()) = self.background_threads.sync_during(group, || ());
            synced.extend(of_group);
            logs = rest;
        }
        synced
    }

    /// Returns the logs that have at least `least` dirty bytes, each with its dirty bytes.
    fn dirty_logs(&self, least: u64) -> Vec<(u64, LogHandle)> {
        let logs = self.logs.read();
        let candidates: Vec<LogHandle> =
            logs.values().filter(|log| log.0.most_dirty_bytes() >= least).cloned().collect();
        drop(logs);
        candidates.into_iter().map(|log| (log.dirty_bytes(), log)).filter(|(bytes, _)| *bytes >= least).collect()
    }

    /// Returns how many of the first `logs` to sync together, so that they share a commit of the file system. The group
    /// is kept small, or its first logs would be dirty again by the end of its write-back.
    fn group_length(&self, logs: &[LogHandle]) -> usize {
        let most = DIRTY_PIECES * self.write_back_bytes();
        let mut bytes = 0;
        for (count, log) in logs.iter().enumerate() {
            if bytes >= most || count == PARALLEL_SYNC_LOGS {
                return count;
            }
            bytes += log.dirty_bytes().max(OPERATION_BYTES);
        }
        logs.len()
    }

    /// Writes back all bytes of `logs` that are dirty now. Bytes that are appended meanwhile may stay dirty.
    fn write_back_whole(&self, logs: &[LogHandle]) {
        let mut piece = Piece::default();
        for segment in logs.iter().flat_map(LogHandle::dirty_segments) {
            let end = segment.dirty().end;
            while segment.dirty().start < end.min(segment.dirty().end) {
                let most = self.write_back_bytes();
                piece.add(&segment, most);
                if piece.cost >= most {
                    self.write_piece(std::mem::take(&mut piece));
                }
            }
        }
        self.write_piece(piece);
    }

    /// The size in bytes for the next write of write-back.
    fn write_back_bytes(&self) -> u64 {
        let now = self.options.scheduler.now();
        self.disk_queue().policy().write_back_piece_bytes(self.unsynced_bytes(), self.options.unsynced_limit_bytes, now)
    }

    fn write_piece(&self, piece: Piece) {
        if piece.ranges.is_empty() {
            return;
        }
        let _permit = self.disk_queue().acquire(DiskWork::WriteBack, piece.cost);
        // Start all ranges before waiting for any, so that the device works on them together.
        for step in [WriteBack::Start, WriteBack::Wait] {
            for (segment, range) in &piece.ranges {
                segment.write_back(step, range.clone());
            }
        }
    }
}

impl Piece {
    /// Adds the first dirty bytes of a segment, as far as the piece stays within `most`.
    fn add(&mut self, segment: &Arc<Segment>, most: u64) {
        let range = segment.take_dirty(most.saturating_sub(self.cost));
        if !range.is_empty() {
            self.cost += (range.end - range.start).max(OPERATION_BYTES);
            self.ranges.push((Arc::clone(segment), range));
        }
    }
}
