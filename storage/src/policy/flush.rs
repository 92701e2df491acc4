//! Plans each flush, and learns from its result.
//!
//! The journal makes many logs durable with one fsync, but writes their bytes twice. Syncing a segment writes them
//! once, but costs an fsync for each log, and also writes the log's *backlog*: dirty bytes that earlier flushes have
//! journalled. So a [`FlushPlan`] syncs only logs with many new bytes and a limited backlog, and journals the rest. On
//! a saturated disk, the next flush may also wait briefly for more bytes ([`GrowthWait`]).

use std::time::Duration;

use super::flush_limit::LARGEST_FLUSH_BYTES;
use super::period::Period;
use super::{DiskPolicy, WritePath};
use crate::limits::{OPERATION_BYTES, SEGMENT_SYNC_BYTES};

/// A flush counts as large from this multiple of the minimum size for a segment sync: 128 KiB. A smaller one says
/// nothing about bandwidth.
const LARGE_FLUSH_FACTOR: usize = 16;
/// Segment syncs are used only if logs average this multiple of the minimum size for a sync: 32 KiB. Shorter syncs
/// write mostly metadata.
const AVERAGE_FACTOR: usize = 4;
/// A sync waits for the disk this many times: for the bytes, for the file system's metadata, and for its commit.
const SYNC_DELAYS: u32 = 3;
/// A flush far above its size limit may also sync a backlog of up to this multiple of its own bytes.
const CATCH_UP_FACTOR: u64 = 2;
/// A flush that waits for more bytes begins once nothing has arrived for this long.
const GROWTH_SILENCE: Duration = Duration::from_millis(4);

/// What a flush has spent its time on.
#[derive(Clone, Copy, Debug, Default)]
pub struct FlushTime {
    /// The time spent waiting for the disk.
    pub disk: Duration,
    /// The time spent running, or waiting for a processor.
    pub processor: Duration,
}

/// A flush that has ended.
#[derive(Clone, Copy, Debug, Default)]
pub struct FlushObservation {
    /// The bytes of the flushed entries.
    pub bytes: usize,
    /// The number of flushed logs.
    pub logs: usize,
    /// What the flush's segment syncs have written.
    pub synced: SyncedBytes,
    /// How long the flush took.
    pub time: FlushTime,
    /// How long producers had been nearly idle when the flush ended.
    pub silence: Duration,
    /// The bytes that waited for the next flush at its end.
    pub waiting_bytes: usize,
}

/// The bytes that a flush writes by fsyncing segments.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SyncedBytes {
    /// The synced bytes that belong to the flush's own entries.
    pub new: usize,
    /// The synced bytes that earlier flushes had already made durable in the journal.
    pub backlog: u64,
    /// The number of logs whose segments are synced.
    pub logs: usize,
}

/// How the next flush makes its logs durable.
#[derive(Clone, Copy, Debug)]
pub struct FlushPlan {
    /// Whether a saturated disk uses the journal or segment syncs. `None` if the disk is not saturated.
    path: Option<WritePath>,
    least_segment_sync_bytes: usize,
    /// Limit for the backlog that this flush syncs: bytes that earlier flushes have journalled. All replicas wait while
    /// they are written.
    most_backlog: u64,
    most_synced_logs: usize,
    /// The most bytes that local producers add to a flush while they get backpressure for write-back; `None` otherwise.
    /// A larger flush is *overfull*, and syncs its segments.
    overfull_above: Option<u64>,
}

/// How a flush makes the entries of one log durable.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LogPlan {
    /// The flush copies the entries into the journal.
    Journal,
    /// The flush syncs the log's segments.
    Sync,
    /// The flush copies the entries into the journal, and the log is soon synced in the background. Later flushes can
    /// then sync the log.
    JournalAndSyncSoon,
}

/// A short delay before a flush, to batch the next requests of the producers that the last flush has answered.
/// Otherwise they would split into two alternating groups, and each flush would have half the size for nearly the same
/// time.
#[derive(Clone, Copy, Debug)]
pub struct GrowthWait {
    expected_bytes: usize,
    longest: Duration,
}

impl DiskPolicy {
    /// Plans the flush that begins now.
    pub fn plan_flush(&self, now: Duration) -> FlushPlan {
        let path = self.choice.path();
        // Syncs have to take on all that the journal may have left, or those logs would stay in the journal.
        let most_backlog = if path.is_some() { self.lagging_bytes() } else { 2 * self.window_bytes(now) };
        FlushPlan {
            path,
            least_segment_sync_bytes: self.sizes.segment_sync_bytes,
            most_backlog,
            most_synced_logs: self.flush_limit.synced_logs,
            // Producers may fill a flush, and add as much again from their saved shares.
            overfull_above: self.holds_producers_back(now).then_some(2 * self.flush_limit.bytes),
        }
    }

    /// Updates the disk's estimates and limits from a finished flush. Returns how long to wait before the next flush,
    /// if at all.
    pub fn record_flush(&mut self, flush: FlushObservation, now: Duration) -> Option<GrowthWait> {
        self.flush_limit.record(flush.bytes as u64, flush.logs, flush.time.disk, self.estimate());
        self.flush_limit.record_syncs(flush.synced.logs, flush.time.disk, self.estimate());
        // A flush without entries may not have reached the disk.
        if flush.bytes > 0 {
            self.meter.check_delay(flush.time.disk);
        }
        if self.background.was_flush_alone && flush.is_small() {
            self.meter.record_delay(flush.time.total(), now);
        }
        self.record_work(flush.bytes as u64, flush.time.disk, now);

        self.add_to_period(&flush, now);
        self.flushed_at = now;
        let estimate = self.estimate();
        let period_length = if self.choice.needs_short_period() { estimate.flush_time() } else { estimate.rate_time() };
        if self.period.length >= period_length {
            self.choice.record(&std::mem::take(&mut self.period));
        }
        self.plan_growth(&flush)
    }

    /// Whether producers have lately wanted more than the disk could do.
    pub fn is_saturated(&self) -> bool {
        self.choice.path().is_some()
    }

    /// Whether flushes that sync segments saturate the disk.
    pub fn is_filled_by_syncs(&self, now: Duration) -> bool {
        let is_flushing = now < self.flushed_at + self.estimate().rate_time();
        is_flushing && self.choice.path() == Some(WritePath::Sync)
    }

    /// Whether the disk's latency has to be measured with an empty flush, because no small flush has shown it lately.
    pub fn is_delay_outdated(&self, now: Duration) -> bool {
        self.meter.is_delay_outdated(now)
    }

    /// Records the disk's latency: the duration of an empty or small flush that had the disk to itself.
    pub fn record_delay(&mut self, took: Duration, now: Duration) {
        self.meter.record_delay(took, now);
    }

    fn plan_growth(&self, flush: &FlushObservation) -> Option<GrowthWait> {
        if !self.is_large(flush) || !flush.has_silenced_producers() {
            return None;
        }
        let longest = match self.choice.path()? {
            // Half a flush may also have too few bytes for syncs.
            WritePath::Sync => flush.time.total(),
            // The wait saves no more than one delay.
            WritePath::Journal => self.estimate().delay,
        };
        let expected_bytes = (flush.waiting_bytes + flush.bytes).min(self.flush_limit.bytes as usize);
        Some(GrowthWait { expected_bytes, longest })
    }

    fn add_to_period(&mut self, flush: &FlushObservation, now: Duration) {
        let estimate = self.estimate();
        let pause = now.saturating_sub(self.flushed_at + flush.time.total());
        if pause > estimate.rate_time() && !self.holds_producers_back(now) {
            self.choice.record_pause();
            self.period = Period::default();
            return;
        }

        let delays = if flush.synced.new > 0 { SYNC_DELAYS } else { 1 };
        self.period.length += pause + flush.time.total();
        self.period.producers_waited += self.wait_of_producers(flush, pause, now);
        self.period.busy += flush.time.disk.saturating_sub(delays * estimate.delay);
        self.period.flushed_bytes += flush.bytes as u64;
        self.period.journalled_bytes += (flush.bytes - flush.synced.new) as u64;
        self.period.rewritten_bytes += flush.synced.backlog;
    }

    /// Returns how much of a flush, and of the pause before it, producers have spent waiting for the disk.
    fn wait_of_producers(&self, flush: &FlushObservation, pause: Duration, now: Duration) -> Duration {
        let took = flush.time.total();
        if self.holds_producers_back(now) {
            return pause + took;
        }
        // Flushes may be slow for other reasons. Low-priority work is throttled first, once write-back lags.
        let has_other_cause = flush.time.processor > flush.time.disk || self.has_unthrottled_work(now);
        if has_other_cause && !self.is_saturated() {
            return Duration::ZERO;
        }

        let is_long = flush.time.disk >= self.estimate().flush_time();
        let is_awaited = is_long || flush.has_silenced_producers() || self.is_write_back_lagging;
        // The pause counts as far as it can be the flush's wait to grow.
        if is_awaited && self.is_large(flush) { pause.min(took) + took } else { Duration::ZERO }
    }

    /// Whether a flush has enough bytes to show the limit of the disk.
    fn is_large(&self, flush: &FlushObservation) -> bool {
        flush.bytes >= LARGE_FLUSH_FACTOR * self.sizes.segment_sync_bytes
    }
}

impl FlushTime {
    fn total(self) -> Duration {
        self.disk + self.processor
    }
}

impl FlushObservation {
    /// Whether the flush was a single write, so small that its size hardly affects its duration.
    fn is_small(&self) -> bool {
        (1..=OPERATION_BYTES).contains(&(self.bytes as u64)) && self.synced.new == 0
    }

    /// Whether producers stopped sending during the flush, which shows that they wait for it. A load that the disk can
    /// sustain keeps arriving.
    fn has_silenced_producers(&self) -> bool {
        self.silence >= self.time.total() / 3
    }
}

impl FlushPlan {
    /// Returns the plan for each log, given its new bytes, and what the syncs will write. `dirty_bytes_of` gets the position of
    /// a log, and is only called for large ones.
    pub fn routes(&self, logs: &[usize], dirty_bytes_of: impl Fn(usize) -> u64) -> (Vec<LogPlan>, SyncedBytes) {
        let plan = self.adjusted_to(logs.iter().sum::<usize>() as u64);
        let least_bytes = plan.least_synced_bytes(logs.iter().copied());
        let mut plans = vec![LogPlan::Journal; logs.len()];
        let mut synced = SyncedBytes::default();
        let mut total_excess = 0;
        for (position, &bytes) in logs.iter().enumerate().filter(|(_, bytes)| **bytes >= least_bytes) {
            if synced.logs == plan.most_synced_logs {
                break;
            }
            let backlog = dirty_bytes_of(position).saturating_sub(bytes as u64);
            // As much backlog as the log has new bytes costs no more than their copy in the journal.
            let excess = backlog.saturating_sub(bytes as u64);
            if total_excess + excess <= plan.most_backlog {
                total_excess += excess;
                synced.new += bytes;
                synced.backlog += backlog;
                synced.logs += 1;
                plans[position] = LogPlan::Sync;
            } else if excess > plan.most_backlog {
                plans[position] = LogPlan::JournalAndSyncSoon;
            }
        }
        (plans, synced)
    }

    /// Whether the disk is saturated, and flushes sync segments instead of using the journal.
    pub fn is_syncing(&self) -> bool {
        self.path == Some(WritePath::Sync)
    }

    /// Returns the size below which a log gets a flush of its own ahead of this one, given the new bytes of each log. `None` if
    /// the syncs are short.
    pub fn small_log_limit(&self, logs: impl Iterator<Item = usize> + Clone) -> Option<usize> {
        let least_bytes = self.least_synced_bytes(logs.clone());
        let synced_bytes: usize = logs.filter(|bytes| *bytes >= least_bytes).sum();
        let has_long_syncs = synced_bytes >= LARGE_FLUSH_FACTOR * self.least_segment_sync_bytes;
        has_long_syncs.then_some(self.least_segment_sync_bytes)
    }

    /// Returns the plan for a flush of this size. One far above the limit syncs its segments: it has entries of other
    /// leaders, which get no backpressure, and journalling them would build a backlog that no later sync could absorb.
    fn adjusted_to(self, bytes: u64) -> Self {
        if self.overfull_above.is_none_or(|full| bytes <= full) {
            return self;
        }
        Self { path: Some(WritePath::Sync), most_backlog: self.most_backlog + CATCH_UP_FACTOR * bytes, ..self }
    }

    /// Returns the number of new bytes from which a log's segments are synced instead of journalled.
    fn least_synced_bytes(&self, logs: impl Iterator<Item = usize>) -> usize {
        match self.path {
            Some(WritePath::Journal) => LARGEST_FLUSH_BYTES as usize,
            Some(WritePath::Sync) if self.are_large_on_average(logs) => self.least_segment_sync_bytes,
            _ => SEGMENT_SYNC_BYTES,
        }
    }

    fn are_large_on_average(&self, logs: impl Iterator<Item = usize>) -> bool {
        let mut count = 0;
        let mut total = 0;
        for bytes in logs.filter(|bytes| *bytes >= self.least_segment_sync_bytes) {
            count += 1;
            total += bytes;
        }
        total >= count * AVERAGE_FACTOR * self.least_segment_sync_bytes
    }
}

impl GrowthWait {
    /// How often a delayed flush polls the flush queue.
    pub const STEP: Duration = Duration::from_micros(100);

    /// Whether the flush should begin. `silence` is the time since the last bytes have arrived, within this wait.
    pub fn is_over(&self, queued_bytes: usize, waited: Duration, silence: Duration) -> bool {
        queued_bytes >= self.expected_bytes || waited >= self.longest || silence >= GROWTH_SILENCE
    }
}
