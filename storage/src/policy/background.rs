//! How much background work may run.
//!
//! A flush waits behind all I/O that is already at the device. So background work goes there in small *pieces*, and a
//! *window* limits the bytes in flight to what the disk does in a short time. A flush then waits for a piece or two.
//! Low-priority work is also throttled while write-back lags or syncs saturate the disk.
//!
//! Invariant: more than two pieces are in flight only if they fitted into the window when the last one began.

use std::time::Duration;

use super::{DiskPolicy, DiskWork};
use crate::limits::LARGEST_WINDOW_BYTES;

/// How many background reads or writes (pieces) share the window. This many may run whatever their size, so that one
/// hanging file does not stop all work.
pub(crate) const PIECES: u64 = 2;

#[derive(Debug, Default)]
pub(super) struct Background {
    running_pieces: u64,
    running_bytes: u64,
    /// The bytes of background I/O that were in flight when the running flush began, or have begun since. `None`
    /// between flushes.
    begun_during_flush: Option<u64>,
    last_flush_ended: Duration,
    /// Whether no background I/O was in flight at any time during the last flush.
    pub(super) was_flush_alone: bool,
    /// When the next piece of throttled work may start.
    next_throttled_start: Duration,
    /// The time until which low-priority background I/O counts as running without a throttle.
    unthrottled_until: Duration,
}

impl DiskPolicy {
    /// Returns how many bytes of background I/O may be in flight. The limit is higher while nothing flushes, because it
    /// then only bounds the latency of the first flush.
    pub fn window_bytes(&self, now: Duration) -> u64 {
        let estimate = self.estimate();
        let is_flushing = self.background.begun_during_flush.is_some();
        let has_flushes = is_flushing || now < self.background.last_flush_ended + estimate.memory();
        self.window_of(if has_flushes { estimate.window_time() } else { estimate.rate_time() })
    }

    /// Returns the size in bytes for the next read or write of background work.
    pub fn piece_bytes(&self, now: Duration) -> u64 {
        self.window_bytes(now) / PIECES
    }

    /// Returns how long background I/O has to pause before it queues. Only low-priority work is throttled, and only in
    /// favour of producers.
    pub fn plan_pause(&mut self, work: DiskWork, bytes: u64, now: Duration) -> Duration {
        // A disk whose clock stands still takes no time.
        if !work.can_wait() || now.is_zero() {
            return Duration::ZERO;
        }
        let estimate = self.estimate();
        if !self.is_write_back_lagging && !self.is_filled_by_syncs(now) {
            self.background.unthrottled_until = now + estimate.rate_time();
            return Duration::ZERO;
        }

        // That is a fifth of the rate, or a window for each flush.
        let start = self.background.next_throttled_start.max(now);
        let part_of_window = bytes as f64 / self.window_of(estimate.window_time()) as f64;
        self.background.next_throttled_start = start + estimate.flush_time().mul_f64(part_of_window);
        start - now
    }

    /// Whether background I/O of this size may go to the device now.
    pub fn admits(&self, bytes: u64, now: Duration) -> bool {
        let window_bytes = self.window_bytes(now);
        let background = &self.background;
        if background.begun_during_flush.is_some_and(|begun| begun >= window_bytes) {
            return false;
        }
        background.running_pieces < PIECES || background.running_bytes + bytes <= window_bytes
    }

    /// Returns the longest time that background I/O waits for a running flush. The flush may hang, or need a lock that
    /// the waiter holds.
    pub fn patience(&self) -> Duration {
        2 * self.estimate().flush_time()
    }

    /// Allows another window of background I/O during the running flush, because the next piece has waited for
    /// [`Self::patience`].
    pub fn record_lost_patience(&mut self) {
        self.background.begun_during_flush = self.background.begun_during_flush.and(Some(0));
    }

    /// Records that a background read or write of this size goes to the device.
    pub fn begin_piece(&mut self, bytes: u64) {
        self.background.running_pieces += 1;
        self.background.running_bytes += bytes;
        self.background.begun_during_flush = self.background.begun_during_flush.map(|begun| begun + bytes);
    }

    /// Records that a background read or write has completed.
    pub fn end_piece(&mut self, work: DiskWork, bytes: u64, took: Duration, now: Duration) {
        self.background.running_pieces -= 1;
        self.background.running_bytes -= bytes;
        match work {
            DiskWork::WriteBack => self.period.rewritten_bytes += bytes,
            DiskWork::JournalFile => self.period.has_created_journal_file = true,
            _ => {}
        }
        self.record_work(bytes, took, now);
    }

    /// Whether any background I/O is in flight.
    pub fn is_busy(&self) -> bool {
        self.background.running_pieces > 0
    }

    /// Allows only one window of background I/O until [`Self::end_flush`]. A flush that syncs segments needs the device
    /// many times, and would wait behind a window each time.
    pub fn begin_flush(&mut self) {
        self.background.begun_during_flush = Some(self.background.running_bytes);
    }

    /// Keeps further background I/O from starting during the running flush.
    pub fn hold_back_work(&mut self) {
        self.background.begun_during_flush = self.background.begun_during_flush.and(Some(LARGEST_WINDOW_BYTES));
    }

    /// Lets background work continue.
    pub fn end_flush(&mut self, now: Duration) {
        self.background.was_flush_alone = self.background.begun_during_flush.take() == Some(0) && !self.is_busy();
        self.background.last_flush_ended = now;
    }

    /// Whether low-priority background I/O has recently run without a throttle.
    pub(super) fn has_unthrottled_work(&self, now: Duration) -> bool {
        now < self.background.unthrottled_until
    }

    /// Returns the bytes that the disk transfers in this time, clamped to the limits for background I/O in flight.
    pub(super) fn window_of(&self, time: Duration) -> u64 {
        self.estimate().bytes_in(time).clamp(self.sizes.window_bytes, LARGEST_WINDOW_BYTES)
    }

    pub(super) fn record_work(&mut self, bytes: u64, took: Duration, now: Duration) {
        // A disk whose clock stands still has no rate.
        if now.is_zero() {
            return;
        }
        self.meter.record_work(bytes, took, now);
        // The bytes of a running flush are not counted yet.
        if self.background.begun_during_flush.is_none() {
            self.meter.end_measurement(now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::LeastSizes;

    #[test]
    fn reads_are_throttled_only_while_producers_need_the_disk() {
        let mut policy = DiskPolicy::new(LeastSizes::default());
        let piece_bytes = policy.piece_bytes(Duration::ZERO);
        let pauses = |policy: &mut DiskPolicy, bytes, seconds| {
            [(); 3].map(|()| policy.plan_pause(DiskWork::Read, bytes, Duration::from_secs(seconds)).as_millis())
        };
        assert_eq!(pauses(&mut policy, piece_bytes, 1), [0; 3]);
        policy.record_write_back_backlog(u64::MAX);
        assert_eq!(pauses(&mut policy, piece_bytes, 1), [0, 25, 50]);
        assert_eq!(pauses(&mut policy, piece_bytes / 4, 2), [0, 6, 12]);

        policy.record_write_back_backlog(0);
        assert_eq!(pauses(&mut policy, piece_bytes, 2), [0; 3]);
    }
}
