//! How many bytes producers may append.
//!
//! A *round* lasts from one flush to the next. Once the next flush is full, a producer may only use its [`Share`]: the size of a
//! flush, divided among the producers of the last round. So a low-rate producer passes those that saturate the disk.
//!
//! [`Share`]: super::Share

use super::DiskPolicy;
use crate::limits::RESERVE_ROUND_BYTES;

/// What producers may append until the next flush begins.
#[derive(Clone, Copy, Debug, Default)]
pub struct Round {
    /// The next flush is full with this many new bytes.
    pub flush_bytes: u64,
    /// What each producer may still append then.
    pub share_bytes: u64,
}

impl DiskPolicy {
    /// Plans the next round, given the number of producers in the last one.
    pub fn plan_round(&mut self, producers: u64, nears_unsynced_limit: bool) -> Round {
        // The number falls slowly, because a round may end before most producers have come.
        self.sharers = (self.sharers * 3 / 4).max(producers).max(1);

        let flush_bytes = self.flush_limit.bytes;
        let shared_bytes = if nears_unsynced_limit { RESERVE_ROUND_BYTES } else { flush_bytes };
        Round { flush_bytes, share_bytes: shared_bytes.div_ceil(self.sharers) }
    }

    /// Returns how many bytes may wait for the next flush.
    pub fn flush_limit_bytes(&self) -> u64 {
        self.flush_limit.bytes
    }
}
