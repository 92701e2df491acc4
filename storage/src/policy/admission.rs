//! Admission control: how many bytes producers may append.
//!
//! Producers can fill the page cache faster than the disk flushes it, and one limit for all would make a low-rate
//! producer wait behind those that saturate the disk. So backpressure applies to each producer separately.
//!
//! A *round* lasts from one flush to the next. Once the next flush is full, a producer may only use its [`Share`]: the
//! size of a flush, divided among the producers of the last round. Shares shrink while write-back lags, and near the
//! limit of unsynced bytes.

use std::time::Duration;

use super::{DiskPolicy, Share};
use crate::limits::RESERVE_ROUND_BYTES;

/// The bytes that producers may append until the next flush begins.
#[derive(Clone, Copy, Debug, Default)]
pub struct Round {
    /// Any request is admitted until this many bytes were appended since the last flush.
    pub open_bytes: u64,
    /// The bytes that each producer may still append once `open_bytes` are used up.
    pub share_bytes: u64,
    /// Producers may spend shares saved from earlier flushes only until this many bytes were appended. Otherwise equal
    /// producers would all spend them at once.
    pub saved_bytes: u64,
}

impl Round {
    /// Whether a request of `bytes` is admitted, after `appended_bytes` were appended since the last flush.
    pub fn admits(&self, share: &Share, bytes: usize, appended_bytes: u64, nears_unsynced_limit: bool) -> bool {
        // The shares of an open round are larger than what is left below the limit. The next round has small ones.
        if nears_unsynced_limit && self.open_bytes > 0 {
            return false;
        }
        if appended_bytes < self.open_bytes {
            return true;
        }
        let needs_savings = bytes as u64 > self.share_bytes;
        share.covers(bytes) && (!needs_savings || appended_bytes < self.saved_bytes)
    }
}

impl DiskPolicy {
    /// Plans what producers may append until the next flush, given how many produced since the last one.
    pub fn plan_round(&mut self, producers: u64, nears_unsynced_limit: bool, now: Duration) -> Round {
        // The number falls slowly, because a round may end before most producers have come.
        self.sharers = (self.sharers * 3 / 4).max(producers).max(1);

        let (open_bytes, shared_bytes) = if nears_unsynced_limit {
            (0, RESERVE_ROUND_BYTES)
        } else if self.holds_producers_back(now) {
            // Write-back does at least one piece in a round, so it catches up.
            (0, self.paced_piece_bytes() / 2)
        } else {
            (self.flush_limit.bytes, self.flush_limit.bytes)
        };
        Round {
            open_bytes,
            share_bytes: shared_bytes.div_ceil(self.sharers),
            saved_bytes: open_bytes + self.flush_limit.bytes,
        }
    }

    /// Returns how many bytes may wait for the next flush.
    pub fn flush_limit_bytes(&self) -> u64 {
        self.flush_limit.bytes
    }

    /// Whether producers get backpressure until write-back catches up. That keeps the backlog small enough for a switch
    /// to segment syncs.
    pub(super) fn holds_producers_back(&self, now: Duration) -> bool {
        // Without flushes, as with `flush.mode=os`, nothing would end the saturation.
        let has_flushes = now < self.flushed_at + self.estimate().memory();
        has_flushes && self.is_saturated() && self.is_write_back_lagging
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Twelve producers had saved up for equal requests, and one flush then took six times as long as planned.
    #[test]
    fn saved_shares_wait_for_room_in_a_round_and_a_small_request_does_not() {
        let round = Round { open_bytes: 100, share_bytes: 10, saved_bytes: 200 };
        let mut share = Share::default();
        share.renew(1, 50);
        let admitted = |bytes| [99, 199, 200].map(|appended_bytes| round.admits(&share, bytes, appended_bytes, false));
        assert_eq!([10, 50, 51].map(admitted), [[true; 3], [true, true, false], [true, false, false]]);
    }

    /// Producers used up the reserve of unflushed bytes with their shares of one flush, and then the low-rate client
    /// had to wait with them.
    #[test]
    fn an_open_round_ends_near_the_limit_of_unsynced_bytes() {
        let mut share = Share::default();
        share.renew(1, 10);
        let admitted = |open_bytes| Round { open_bytes, share_bytes: 10, saved_bytes: 200 }.admits(&share, 10, 0, true);
        assert_eq!([100, 0].map(admitted), [false, true]);
    }
}
