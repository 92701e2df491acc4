//! How many bytes may wait for the next flush, and how many logs it syncs.
//!
//! A larger flush has more throughput, but a higher latency. After each large flush, the limits move towards what the
//! disk would flush in about [`DiskEstimate::flush_time`].
//!
//! Invariant: the byte limit stays between `LEAST_BYTES` and `LARGEST_FLUSH_BYTES`.

use std::time::Duration;

use super::DiskEstimate;
use crate::limits::UNFLUSHED_BYTES;

/// Extra time that a flush may take for each log, so that each has enough bytes for a segment sync, which writes them
/// only once.
const TIME_PER_LOG: Duration = Duration::from_micros(750);
const MOST_COUNTED_LOGS: usize = 100;
const LEAST_BYTES: u64 = 256 << 10;
const FIRST_BYTES: u64 = 1 << 20;
/// Upper limit of the flush size. Two flushes of this size still leave space for low-rate producers below
/// `UNFLUSHED_BYTES`, where all producers wait.
pub(super) const LARGEST_FLUSH_BYTES: u64 = UNFLUSHED_BYTES as u64 * 3 / 8;

#[derive(Debug)]
pub(super) struct FlushLimit {
    pub(super) bytes: u64,
    /// The largest number of logs that one flush may sync. Flushes into the journal do not reveal a limit of IOPS, so
    /// this is measured separately from the byte limit.
    pub(super) synced_logs: usize,
}

impl FlushLimit {
    pub(super) fn new() -> Self {
        Self { bytes: FIRST_BYTES, synced_logs: MOST_COUNTED_LOGS }
    }

    /// Adapts the byte limit to the duration of a flush. Ignores flushes below half the limit.
    pub(super) fn record(&mut self, bytes: u64, logs: usize, took: Duration, disk: DiskEstimate) {
        if bytes < self.bytes / 2 {
            return;
        }

        let goal = goal(logs, disk);
        // Entries of other leaders make a flush larger than the limit.
        let used = bytes.min(self.bytes);
        let fitting = used as f64 * goal.div_duration_f64(took);
        let fitting = (fitting as u64).min(2 * used);
        self.bytes = self.bytes.midpoint(fitting).clamp(LEAST_BYTES, LARGEST_FLUSH_BYTES);
    }

    /// Adapts the number of logs that a flush may sync. The syncs may take twice the target time, so that the byte
    /// limit applies first.
    pub(super) fn record_syncs(&mut self, logs: usize, took: Duration, disk: DiskEstimate) {
        if logs < self.synced_logs / 2 {
            return;
        }
        let fitting = logs as f64 * (2 * goal(logs, disk)).div_duration_f64(took);
        self.synced_logs = (fitting as usize).min(2 * logs).max(MOST_COUNTED_LOGS);
    }
}

/// Returns the target duration of a flush with this number of logs.
fn goal(logs: usize, disk: DiskEstimate) -> Duration {
    disk.flush_time() + TIME_PER_LOG * logs.min(MOST_COUNTED_LOGS) as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the duration of a flush in ms after a while of saturating writes, to which `leaders` leaders each add
    /// their limit.
    fn flush_ms(mb_per_second: u64, delay_ms: u64, logs: usize, leaders: u64) -> u64 {
        let time_of = |bytes| Duration::from_micros(1000 * delay_ms + bytes / mb_per_second);
        let mut limit = FlushLimit::new();
        let disk = DiskEstimate { delay: time_of(0), rate: mb_per_second * 1_000_000 };
        for _ in 0..30 {
            let bytes = leaders * limit.bytes;
            limit.record(bytes, logs, time_of(bytes), disk);
        }
        (time_of(leaders * limit.bytes).as_secs_f64() * 1000.0).round() as u64
    }

    #[test]
    fn a_flush_takes_the_same_time_on_any_disk_and_with_any_number_of_leaders() {
        assert_eq!([flush_ms(10, 1, 4, 1), flush_ms(400, 1, 4, 1), flush_ms(25, 1, 4, 3)], [53; 3]);
    }

    #[test]
    fn many_logs_and_a_long_delay_allow_longer_flushes() {
        assert_eq!(flush_ms(125, 1, 1000, 1), 125);
        assert_eq!(flush_ms(20, 50, 4, 1), 803);
    }

    /// Flushes into the journal had raised the limit of bytes, and the next one synced 760 logs at 1,200 IOPS.
    #[test]
    fn the_number_of_synced_logs_follows_the_iops() {
        let synced_logs = |logs_per_second: u32| {
            let mut limit = FlushLimit::new();
            for _ in 0..10 {
                let logs = limit.synced_logs.min(1000);
                limit.record_syncs(logs, Duration::from_secs(logs as u64) / logs_per_second, DiskEstimate::default());
            }
            limit.synced_logs.min(1000)
        };
        assert_eq!([100, 1002, 20_000].map(synced_logs), [100, 250, 1000]);
    }

    #[test]
    fn a_small_flush_that_stalls_leaves_the_limit() {
        let mut limit = FlushLimit::new();
        limit.record(1000, 1, Duration::from_secs(1), DiskEstimate::default());
        assert_eq!(limit.bytes, FIRST_BYTES);
    }
}
