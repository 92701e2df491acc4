//! What a flush does with each log, and when the next flush begins.

use std::time::Duration;

use super::DiskPolicy;
use super::flush_rule::{FlushRule, FlushTiming};

/// A flush stops waiting to grow once nothing has arrived for this long.
const GROWTH_SILENCE: Duration = Duration::from_millis(4);

/// What a flush has spent its time on.
#[derive(Clone, Copy, Debug, Default)]
pub struct FlushTime {
    /// It waited for the disk.
    pub disk: Duration,
    /// It ran, or waited for a processor.
    pub processor: Duration,
}

/// A flush that has ended.
#[derive(Clone, Copy, Debug, Default)]
pub struct FlushObservation {
    /// The bytes of its entries.
    pub bytes: usize,
    /// The number of its logs.
    pub logs: usize,
    /// Whether it has synced segments.
    pub has_syncs: bool,
    /// How long it took.
    pub time: FlushTime,
    /// For how long next to nothing had been appended at its end.
    pub silence: Duration,
    /// The bytes that waited for the next flush at its end.
    pub waiting_bytes: usize,
    /// Whether write-back is behind on the disk of the segments.
    pub is_write_back_behind: bool,
}

/// How the next flush makes its logs durable.
#[derive(Clone, Copy, Debug)]
pub struct FlushPlan {
    rule: FlushRule,
    /// A sync also writes what earlier flushes have journalled, and all replicas wait for that. This limits those bytes.
    most_backlog: u64,
}

/// How a flush makes the entries of one log durable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LogPlan {
    /// It copies them into the journal.
    Journal,
    /// It syncs the segments.
    Sync,
    /// It copies them into the journal, and the log is synced in the background soon. Later flushes can then sync it.
    JournalAndSyncSoon,
}

/// A wait for the next requests of the producers that a flush has answered. Otherwise they would split into two groups that take
/// turns, and each flush would have half the size for nearly the same time.
#[derive(Clone, Copy, Debug)]
pub struct GrowthWait {
    expected_bytes: usize,
    longest: Duration,
}

impl DiskPolicy {
    /// Plans the flush that begins now.
    pub fn plan_flush(&self, now: Duration) -> FlushPlan {
        let mut most_backlog = 2 * self.window_bytes(now);
        if self.rule.is_disk_the_limit() {
            // Otherwise the logs that stay in the journal would add as much as the others have got rid of.
            let estimate = self.estimate();
            most_backlog = most_backlog.max(estimate.bytes_in(estimate.flush_time()));
        }
        FlushPlan { rule: self.rule, most_backlog }
    }

    /// Learns from a flush, and returns the wait before the next one.
    pub fn record_flush(&mut self, flush: FlushObservation, now: Duration) -> Option<GrowthWait> {
        self.flush_limit.record(flush.bytes as u64, flush.logs, flush.time.disk, self.estimate());
        // A flush without entries may not have reached the disk.
        if flush.bytes > 0 {
            self.meter.check_delay(flush.time.disk);
        }
        self.record_work(flush.bytes as u64, flush.time.disk, now);

        let timing = FlushTiming {
            bytes: flush.bytes,
            has_syncs: flush.has_syncs,
            time: flush.time,
            silence: flush.silence,
            is_write_back_behind: flush.is_write_back_behind,
            has_work_to_spare: now < self.background.has_spare_until,
        };
        let should_grow = self.rule.record(timing, self.estimate());
        if self.rule.is_disk_the_limit() {
            self.background.flushes_fill_until = now + self.estimate().rate_time();
        }

        let expected_bytes = (flush.waiting_bytes + flush.bytes).min(self.flush_limit.bytes as usize);
        should_grow.then_some(GrowthWait { expected_bytes, longest: flush.time.disk + flush.time.processor })
    }

    /// Whether the recent flushes show that producers want more than the disk can do.
    pub fn is_disk_the_limit(&self) -> bool {
        self.rule.is_disk_the_limit()
    }

    /// Whether the delay has to be measured with an empty flush, because no small flush has shown it lately.
    pub fn is_delay_outdated(&self, now: Duration) -> bool {
        self.meter.is_delay_outdated(now)
    }

    /// Notes the time of a small flush that had the disk to itself.
    pub fn record_delay(&mut self, took: Duration, now: Duration) {
        self.meter.record_delay(took, now);
    }
}

impl FlushPlan {
    /// Returns the plan for each log, given its new bytes. `dirty_bytes_of` gets the position of a log, and is only called for
    /// large ones.
    pub fn routes(&self, logs: &[usize], dirty_bytes_of: impl Fn(usize) -> u64) -> Vec<LogPlan> {
        let least_bytes = self.rule.least_synced_bytes(logs.iter().copied());
        let mut plans = vec![LogPlan::Journal; logs.len()];
        let mut total_backlog = 0;
        for (position, bytes) in logs.iter().enumerate().filter(|(_, bytes)| **bytes >= least_bytes) {
            // The new bytes and as many again cost no more than a copy in the journal.
            let backlog = dirty_bytes_of(position).saturating_sub(2 * *bytes as u64);
            if total_backlog + backlog <= self.most_backlog {
                total_backlog += backlog;
                plans[position] = LogPlan::Sync;
            } else if backlog > self.most_backlog {
                plans[position] = LogPlan::JournalAndSyncSoon;
            }
        }
        plans
    }

    /// Whether small logs may get a flush of their own, ahead of this one.
    pub fn lets_small_logs_ahead(&self) -> bool {
        self.rule.is_disk_the_limit()
    }

    /// Returns the size below which a log goes ahead, given the new bytes of each log. `None` if the syncs are short.
    pub fn small_log_limit(&self, logs: impl Iterator<Item = usize> + Clone) -> Option<usize> {
        let least_bytes = self.rule.least_synced_bytes(logs.clone());
        let synced_bytes = logs.filter(|bytes| *bytes >= least_bytes).sum();
        self.rule.small_log_limit(synced_bytes)
    }
}

impl GrowthWait {
    /// How often to look at the queue.
    pub const STEP: Duration = Duration::from_micros(100);

    /// Whether the flush should begin. `silence` is the time since the last bytes have arrived, within this wait.
    pub fn is_over(&self, queued_bytes: usize, waited: Duration, silence: Duration) -> bool {
        queued_bytes >= self.expected_bytes || waited >= self.longest || silence >= GROWTH_SILENCE
    }
}
