//! How many bytes of background work may be at the device: about what it does in [`PIECE_TIME`].

use std::time::Duration;

use crate::limits::{LARGEST_WINDOW_BYTES, PIECE_TIME};

#[derive(Debug)]
pub(super) struct Window {
    measured: u64,
    least: u64,
    /// The size of the last flush.
    flushed: u64,
}

impl Window {
    pub(super) fn new(least: u64) -> Self {
        Self { measured: least, least, flushed: 0 }
    }

    /// Behind large flushes every piece is slow, however small it is. Background work keeps a share of the disk all the same.
    pub(super) fn bytes(&self) -> u64 {
        self.measured.max(self.flushed / 4)
    }

    pub(super) fn record_flush(&mut self, bytes: u64) {
        self.flushed = bytes;
    }

    /// Adapts to the time of a piece. `was_limit` says that more work was ready than the window allowed.
    pub(super) fn record_piece(&mut self, took: Duration, was_limit: bool) {
        if took > 2 * PIECE_TIME {
            self.measured /= 2;
        } else if took > PIECE_TIME {
            self.measured -= self.measured / 8;
        } else if was_limit && !took.is_zero() && took < PIECE_TIME * 3 / 4 {
            // In small steps, because a cloud's volume is quicker for a moment after each pause.
            self.measured += self.measured / 8;
        }
        self.measured = self.measured.clamp(self.least, LARGEST_WINDOW_BYTES);
    }
}
