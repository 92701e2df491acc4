//! The memory that the segments of a store take, and the index rows that have to leave it.

use std::cmp::Reverse;

use super::Store;
use crate::limits::{LISTED_SEGMENT_BYTES, LOADED_SEGMENT_BYTES};
use crate::log::LogHandle;

/// Estimates of the memory that segments take, in the process and in the kernel.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SegmentMemory {
    /// The number of segments in all logs.
    pub segments: usize,
    /// The memory that grows with the number of segments: the lists of all logs, and the sealed segments that wait for
    /// a sync.
    pub listed_bytes: usize,
    /// The sealed segments that were used lately, within [`Options::cached_segments`](super::Options::cached_segments).
    pub cached_bytes: usize,
    /// The index rows of active segments, which [`Options::row_bytes`](super::Options::row_bytes) limits.
    pub row_bytes: usize,
}

impl Store {
    /// Returns the memory that segments take now. It neither iterates nor waits for the disk.
    pub fn segment_memory(&self) -> SegmentMemory {
        let all = &self.all_logs.segments;
        let segments = all.count();
        // The active segment of each log is unsettled, too.
        let waiting_for_sync = all.rows.accounts().saturating_sub(self.logs.read().len());
        SegmentMemory {
            segments,
            listed_bytes: segments * LISTED_SEGMENT_BYTES + waiting_for_sync * LOADED_SEGMENT_BYTES,
            cached_bytes: all.cached_count().min(segments) * LOADED_SEGMENT_BYTES,
            row_bytes: all.rows.bytes(),
        }
    }

    /// Moves index rows from memory to their files if their memory budget is exceeded. It begins with the logs that
    /// hold the most rows: an index file is always written whole, so these free the most per write.
    pub(super) fn spill_rows(&self) {
        let budget = &self.all_logs.segments.rows;
        if !budget.take_due() {
            return;
        }

        let logs: Vec<LogHandle> = self.logs.read().values().filter(|log| !log.is_poisoned()).cloned().collect();
        let mut holders: Vec<(usize, LogHandle)> = logs.into_iter().map(|log| (log.row_bytes(), log)).collect();
        holders.sort_by_key(|(bytes, _)| Reverse(*bytes));

        let mut left: usize = holders.iter().map(|(bytes, _)| bytes).sum();
        for (bytes, log) in holders {
            if left <= budget.target_bytes() {
                break;
            }
            log.spill_rows();
            left -= bytes;
        }
    }
}
