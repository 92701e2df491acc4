//! The rule by which a flush syncs the segments of a log, instead of copying its entries into the journal.
//!
//! The journal makes any number of logs durable in one short wait, but their bytes are written again later. Syncs write them
//! once, and wait longer. So they pay while the disk is the limit.

use std::time::Duration;

use crate::limits::{SEGMENT_SYNC_BACKLOG_BYTES, SEGMENT_SYNC_BYTES};

/// The disk is the limit if one of this many recent flushes was both large and slow.
const RECENT_FLUSHES: u32 = 4;
const SLOW_FLUSH: Duration = Duration::from_millis(3);
/// A disk is fast if it has ever flushed entries in less than this. Its slow flushes have waited for a processor, and more syncs
/// would only take more of that.
const FAST_FLUSH: Duration = Duration::from_micros(750);
/// A large flush has this many times the least bytes for a sync: 128 KiB.
const LARGE_FLUSH_FACTOR: usize = 16;
/// Syncs pay if the logs have this many times the least bytes on average: 32 KiB.
const AVERAGE_FACTOR: usize = 4;

/// What a flush has of one log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LogBytes {
    /// The bytes of its new entries.
    pub(crate) new: usize,
    /// What earlier flushes have journalled. A sync writes that too.
    pub(crate) backlog: usize,
}

/// The logs of a flush that are synced.
#[derive(Clone, Copy, Debug)]
pub(crate) enum SyncedLogs {
    /// All with at least this many new bytes.
    AllFrom(usize),
    /// Those with [`SEGMENT_SYNC_BYTES`], unless all replicas would have to wait for a long backlog.
    Large,
}

impl SyncedLogs {
    pub(crate) fn include(self, log: LogBytes) -> bool {
        match self {
            Self::AllFrom(least) => log.new >= least,
            Self::Large => log.new >= SEGMENT_SYNC_BYTES && log.backlog <= SEGMENT_SYNC_BACKLOG_BYTES,
        }
    }
}

pub(crate) struct FlushRule {
    /// Fewer bytes of a log are always journalled. The other sizes are multiples, so that the simulator can shrink them all.
    least_bytes: usize,
    /// The number of flushes since one was large and slow.
    flushes_since_slow: u32,
    is_disk_fast: bool,
}

impl FlushRule {
    pub(crate) fn new(least_bytes: usize) -> Self {
        Self { least_bytes, flushes_since_slow: RECENT_FLUSHES, is_disk_fast: false }
    }

    /// Returns whether the disk was the limit of this flush.
    pub(crate) fn record(&mut self, bytes: usize, journalled_bytes: usize, took: Duration) -> bool {
        // A flush without entries for the journal may not have reached the disk.
        self.is_disk_fast |= journalled_bytes > 0 && took < FAST_FLUSH;
        let was_slow = !self.is_disk_fast && bytes >= LARGE_FLUSH_FACTOR * self.least_bytes && took >= SLOW_FLUSH;
        self.flushes_since_slow = if was_slow { 0 } else { self.flushes_since_slow.saturating_add(1) };
        was_slow
    }

    /// Decides by the new bytes of each log of a flush.
    pub(crate) fn choose(&self, logs: impl Iterator<Item = usize>) -> SyncedLogs {
        let mut count = 0;
        let mut total = 0;
        for bytes in logs.filter(|bytes| *bytes >= self.least_bytes) {
            count += 1;
            total += bytes;
        }

        let is_disk_the_limit = self.flushes_since_slow < RECENT_FLUSHES;
        if is_disk_the_limit && total >= count * AVERAGE_FACTOR * self.least_bytes {
            SyncedLogs::AllFrom(self.least_bytes)
        } else {
            SyncedLogs::Large
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::LEAST_SEGMENT_SYNC_BYTES;

    /// Returns the sizes of the synced logs, after flushes of these KiB and microseconds.
    fn synced(earlier: &[(usize, u64)], logs_kib: &[usize], backlog: usize) -> Vec<usize> {
        let mut rule = FlushRule::new(LEAST_SEGMENT_SYNC_BYTES);
        for (kib, micros) in earlier {
            rule.record(kib << 10, kib << 10, Duration::from_micros(*micros));
        }
        let synced = rule.choose(logs_kib.iter().map(|kib| kib << 10));
        logs_kib.iter().copied().filter(|kib| synced.include(LogBytes { new: kib << 10, backlog })).collect()
    }

    const SLOW: (usize, u64) = (128, 3000);
    const SMALL: (usize, u64) = (1, 5000);

    #[test]
    fn a_disk_at_its_limit_syncs_any_number_of_logs_that_are_large_on_average() {
        assert_eq!(synced(&[SLOW], &[1, 8, 56], usize::MAX), [8, 56]);
        assert_eq!(synced(&[SLOW], &[32; 500], 0).len(), 500);
        assert!(synced(&[SLOW], &[16; 40], 0).is_empty());
    }

    #[test]
    fn a_slow_flush_counts_for_four_more() {
        assert_eq!(synced(&[SLOW, SMALL, SMALL, SMALL], &[64], 0), [64]);
        assert!(synced(&[SLOW, SMALL, SMALL, SMALL, SMALL], &[64], 0).is_empty());
        assert!(synced(&[(128, 2900)], &[64], 0).is_empty());
    }

    #[test]
    fn a_fast_disk_syncs_only_large_logs_without_a_backlog() {
        assert_eq!(synced(&[(1, 300), SLOW], &[255, 256], 0), [256]);
        assert!(synced(&[(1, 300), SLOW], &[256], 5 << 20).is_empty());
        assert_eq!(synced(&[(0, 1), SLOW], &[64], 0), [64]);
    }
}
