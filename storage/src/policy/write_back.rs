//! When the dirty bytes of segments go to the device, and in which sizes.

use std::time::Duration;

use super::DiskPolicy;
use super::background::PIECES;
use crate::limits::{
    DIRTY_PIECES, LAGGING_PIECES, OPERATION_BYTES, RANGES_PER_PIECE, SEGMENT_SYNC_BYTES, URGENT_PIECES,
};

/// Which dirty bytes to write back.
#[derive(Clone, Copy, Debug)]
pub struct WriteBackPlan {
    /// This many bytes may stay dirty, so that small appends can grow into long ranges.
    pub allowed_bytes: u64,
    /// Logs with fewer dirty bytes than this are left to their next sync, and do not count towards `allowed_bytes`.
    pub least_log_bytes: u64,
}

impl DiskPolicy {
    /// Plans a step of write-back. Unflushed bytes may stay dirty, because their flush may sync them.
    pub fn plan_write_back(&self, unflushed_bytes: u64) -> WriteBackPlan {
        let piece_bytes = self.paced_piece_bytes();
        // A disk at its limit has no operations to spare for short ranges.
        let least_bytes =
            if unflushed_bytes > 0 && self.is_saturated() { SEGMENT_SYNC_BYTES as u64 } else { OPERATION_BYTES };
        WriteBackPlan {
            allowed_bytes: unflushed_bytes + DIRTY_PIECES * piece_bytes,
            least_log_bytes: least_bytes.clamp(piece_bytes / RANGES_PER_PIECE, piece_bytes),
        }
    }

    /// Notes by how much the dirty bytes exceed those that the plan allows.
    pub fn record_write_back_backlog(&mut self, bytes: u64) {
        let piece_bytes = self.paced_piece_bytes();
        self.is_write_back_lagging = bytes > LAGGING_PIECES * piece_bytes;
        self.period.has_write_back_lagged |= self.is_write_back_lagging;
    }

    /// Returns the size of the next write of write-back. It grows as the unsynced bytes near their limit.
    pub fn write_back_piece_bytes(&self, unsynced_bytes: u64, unsynced_limit_bytes: u64, now: Duration) -> u64 {
        let pieces = 1 + URGENT_PIECES * unsynced_bytes / unsynced_limit_bytes.max(1);
        pieces.min(URGENT_PIECES) * self.piece_bytes(now)
    }

    /// Returns the number of dirty bytes above which background write-back counts as falling behind.
    pub(super) fn lagging_bytes(&self) -> u64 {
        (DIRTY_PIECES + LAGGING_PIECES) * self.paced_piece_bytes()
    }

    /// Returns the size that one background read or write has while flushes run.
    pub(super) fn paced_piece_bytes(&self) -> u64 {
        self.window_of(self.estimate().window_time()) / PIECES
    }
}
