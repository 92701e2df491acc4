//! The rule by which a flush syncs the segments of a log, instead of copying its entries into the journal.
//!
//! The journal makes any number of logs durable in one short wait, but their bytes are written again later. Syncs write them
//! once, and wait longer. So they pay while the disk is the limit.

use std::time::Duration;

use super::{DiskEstimate, FlushTime};
use crate::limits::SEGMENT_SYNC_BYTES;

/// The disk is the limit once the flushes that show it take this share of the time, and until they take half of that. Each return
/// to the journal leaves bytes that the next syncs have to write again.
const FULL_SHARE: f32 = 0.5;
/// A sync waits so many delays longer than the journal, while the file system stores the new length.
const SYNC_DELAYS: u32 = 2;
/// A large flush has this many times the least bytes for a sync: 128 KiB.
const LARGE_FLUSH_FACTOR: usize = 16;
/// Syncs pay if the logs have this many times the least bytes on average: 32 KiB.
const AVERAGE_FACTOR: usize = 4;

/// What a flush says about the disk.
#[derive(Clone, Copy, Default)]
pub(super) struct FlushTiming {
    pub(super) bytes: usize,
    pub(super) has_syncs: bool,
    pub(super) time: FlushTime,
    /// For how long next to nothing had been appended at its end.
    pub(super) silence: Duration,
    pub(super) is_write_back_behind: bool,
    /// Unthrottled reads ran during the flush.
    pub(super) has_work_to_spare: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct FlushRule {
    /// Fewer bytes of a log are always journalled. The other sizes are multiples, so that the simulator can shrink them all.
    least_bytes: usize,
    /// The share of the recent time of flushes that has shown a full disk.
    full_share: f32,
    is_disk_the_limit: bool,
}

impl FlushRule {
    pub(super) fn new(least_bytes: usize) -> Self {
        Self { least_bytes, full_share: 0.0, is_disk_the_limit: false }
    }

    /// Returns whether the next flush should wait to grow.
    pub(super) fn record(&mut self, flush: FlushTiming, disk: DiskEstimate) -> bool {
        // Writing once saves the time of the bytes. It costs further delays, and processor time.
        let delays = if flush.has_syncs { 1 + SYNC_DELAYS } else { 1 };
        let time_of_bytes = flush.time.disk.saturating_sub(delays * disk.delay);
        let is_large = flush.bytes >= LARGE_FLUSH_FACTOR * self.least_bytes;
        let would_pay = is_large && time_of_bytes >= SYNC_DELAYS * disk.delay + flush.time.processor;

        // Syncs and waits make flushes large and slow under any load, so that alone proves nothing. But a load that the disk can
        // bear keeps arriving, while producers that it holds back fall silent.
        let took = flush.time.disk + flush.time.processor;
        let wants_more = flush.silence >= took / 3 || flush.is_write_back_behind;
        let is_full = would_pay && (wants_more || flush.time.disk >= disk.flush_time());
        // Reads make syncs so slow that the disk would keep looking full. So reads are throttled first, once write-back lags.
        let shows_full_disk = is_full && !flush.has_work_to_spare;

        // A single flush must not decide, however long it is. It may only have met a piece of background work.
        let weight = took.min(disk.flush_time()).div_duration_f32(disk.rate_time());
        self.full_share += weight * (f32::from(shows_full_disk) - self.full_share);
        let needed_share = if self.is_disk_the_limit { FULL_SHARE / 2.0 } else { FULL_SHARE };
        self.is_disk_the_limit = self.full_share > needed_share;
        is_large && wants_more && self.is_disk_the_limit
    }

    /// Returns from how many new bytes on a log is synced, given those of each log of the flush.
    pub(super) fn least_synced_bytes(&self, logs: impl Iterator<Item = usize>) -> usize {
        let mut count = 0;
        let mut total = 0;
        for bytes in logs.filter(|bytes| *bytes >= self.least_bytes) {
            count += 1;
            total += bytes;
        }

        if self.is_disk_the_limit() && total >= count * AVERAGE_FACTOR * self.least_bytes {
            self.least_bytes
        } else {
            SEGMENT_SYNC_BYTES
        }
    }

    /// Returns the size below which a log is flushed before so many bytes of others are synced.
    pub(super) fn small_log_limit(&self, synced_bytes: usize) -> Option<usize> {
        (synced_bytes >= LARGE_FLUSH_FACTOR * self.least_bytes).then_some(self.least_bytes)
    }

    pub(super) fn is_disk_the_limit(&self) -> bool {
        self.is_disk_the_limit
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::LEAST_SEGMENT_SYNC_BYTES;

    /// A flush during which records kept arriving.
    fn steady(kib: usize, micros: u64) -> FlushTiming {
        let time = FlushTime { disk: Duration::from_micros(micros), processor: Duration::ZERO };
        FlushTiming { bytes: kib << 10, time, ..FlushTiming::default() }
    }

    /// A flush for which the producers waited.
    fn awaited(kib: usize, micros: u64) -> FlushTiming {
        FlushTiming { silence: Duration::from_micros(micros / 2), ..steady(kib, micros) }
    }

    /// Returns the sizes of the synced logs after so many of these flushes, and whether the flush has waited to grow.
    fn after(earlier: &[(usize, FlushTiming)], logs_kib: &[usize]) -> (Vec<usize>, bool) {
        let mut rule = FlushRule::new(LEAST_SEGMENT_SYNC_BYTES);
        let disk = DiskEstimate { delay: Duration::from_millis(1), rate: 125_000_000 };
        let mut waits = false;
        for (count, flush) in earlier {
            (0..*count).for_each(|_| waits = rule.record(*flush, disk));
        }
        let least = rule.least_synced_bytes(logs_kib.iter().map(|kib| kib << 10));
        (logs_kib.iter().copied().filter(|kib| kib << 10 >= least).collect(), waits)
    }

    #[test]
    fn a_disk_at_its_limit_syncs_any_number_of_logs_that_are_large_on_average() {
        let full = [(50, awaited(128, 3000))];
        assert_eq!(after(&full, &[1, 8, 56]), (vec![8, 56], true));
        assert_eq!(after(&full, &[32; 500]).0.len(), 500);
        assert!(after(&full, &[16; 40]).0.is_empty());
    }

    /// One slow flush started the wait, which made the next flush large and slow, and so on at a third of the disk's rate.
    #[test]
    fn a_load_that_the_disk_can_bear_returns_to_the_journal() {
        assert_eq!(after(&[(1, awaited(2000, 50_000))], &[64]), (vec![], false));
        assert_eq!(after(&[(99, awaited(2000, 20_000)), (1, steady(1500, 22_000))], &[64]), (vec![64], false));
        assert_eq!(after(&[(99, awaited(2000, 20_000)), (13, steady(1500, 22_000))], &[64]), (vec![], false));
        assert_eq!(after(&[(99, awaited(128, 2900))], &[64]), (vec![], false));
    }

    #[test]
    fn a_steady_load_is_synced_if_the_disk_cannot_write_it_twice() {
        let behind = FlushTiming { is_write_back_behind: true, ..steady(800, 10_000) };
        assert_eq!(after(&[(15, behind)], &[64]), (vec![64], true));
        assert_eq!(after(&[(1, steady(1, 300)), (6, steady(4000, 55_000))], &[64]), (vec![64], false));
    }

    /// Beside a consumer of old records, flushes began to sync segments, and small writes then took half a second.
    #[test]
    fn a_disk_is_not_the_limit_while_reads_are_unthrottled() {
        let beside_reads = FlushTiming { has_work_to_spare: true, ..awaited(2000, 50_000) };
        assert_eq!(after(&[(99, beside_reads)], &[64]), (vec![], false));
    }

    /// One quick flush marked the disk as fast for good, and a flood then got 64 of 125 MB/s.
    #[test]
    fn a_quick_flush_is_forgotten() {
        assert_eq!(after(&[(1, steady(1, 300)), (9, awaited(3000, 25_000))], &[64]), (vec![64], true));
    }

    #[test]
    fn a_node_that_waits_for_processors_syncs_only_large_logs() {
        let mut starved = awaited(2000, 60_000);
        starved.time = FlushTime { disk: Duration::from_millis(20), processor: Duration::from_millis(40) };
        assert_eq!(after(&[(9, starved)], &[255, 256]), (vec![256], false));
    }
}
