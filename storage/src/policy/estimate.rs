//! Estimates a disk's latency (its *delay*) and throughput (its *rate*).
//!
//! No fixed size or time suits both a local SSD and a network volume. So the sizes and times of flushes and of
//! background work derive from these two values, which are measured on the real work. The delay is the minimum of the
//! last two periods, so one stall does not raise it. The rate rises at once, and falls only to what the disk has done
//! while it was busy, so an idle disk does not look slow.

use std::time::Duration;

use crate::limits::{
    DISK_MEMORY, FLUSH_DELAYS, FLUSH_TIME, LEAST_COLD_READ_BYTES, LONGEST_FLUSH_TIME, MEMORY_DELAYS, RATE_FLUSHES,
    WIDEST_COLD_READ_BYTES, WINDOW_DELAYS, WINDOW_TIME,
};

/// The estimated latency and throughput of a disk. Both are zero until they have been measured.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct DiskEstimate {
    /// The time of a small flush that has the disk to itself.
    pub delay: Duration,
    /// The bytes per second that the disk has recently read and written. Its capacity may be higher.
    pub rate: u64,
}

/// Measures a disk by the work that it does.
#[derive(Debug, Default)]
pub(super) struct DiskMeter {
    pub(super) estimate: DiskEstimate,
    /// The lowest latency of the current measurement period, and when that period began.
    newest_delay: Option<(Duration, Duration)>,
    /// When the current throughput measurement began.
    began: Duration,
    bytes: u64,
    /// How long the disk has been busy during the running measurement.
    busy: Duration,
    last_ended: Duration,
}

impl DiskEstimate {
    /// How long a flush may take under saturating writes.
    pub fn flush_time(self) -> Duration {
        (FLUSH_DELAYS * self.delay).clamp(FLUSH_TIME, LONGEST_FLUSH_TIME + self.window_time())
    }

    /// How long a flush may wait behind background work.
    pub(super) fn window_time(self) -> Duration {
        WINDOW_TIME.max(WINDOW_DELAYS * self.delay)
    }

    /// The time over which the rate is measured. A single operation says little: a cloud's volume is quicker after each pause.
    pub fn rate_time(self) -> Duration {
        RATE_FLUSHES * self.flush_time()
    }

    /// How long a flush or a latency measurement counts as recent.
    pub(super) fn memory(self) -> Duration {
        DISK_MEMORY.max(MEMORY_DELAYS * self.delay)
    }

    /// The minimum size of a read from the device. A shorter one would be dominated by latency, and the next bytes are
    /// usually wanted too.
    pub fn least_read_bytes(self) -> u64 {
        self.bytes_in(2 * self.delay).clamp(LEAST_COLD_READ_BYTES as u64, WIDEST_COLD_READ_BYTES)
    }

    /// The bytes that the disk transfers in this time, at its estimated throughput.
    pub fn bytes_in(self, time: Duration) -> u64 {
        (self.rate as f64 * time.as_secs_f64()) as u64
    }
}

impl DiskMeter {
    pub(super) fn is_delay_outdated(&self, now: Duration) -> bool {
        let period_began = self.newest_delay.map_or(Duration::ZERO, |(_, began)| began);
        now >= period_began + self.estimate.memory()
    }

    /// Records a latency sample. The estimate is the minimum over two periods, so neither one stall nor a wait for a
    /// CPU raises it.
    pub(super) fn record_delay(&mut self, took: Duration, now: Duration) {
        let is_outdated = self.is_delay_outdated(now);
        match self.newest_delay {
            Some((shortest, began)) if !is_outdated => {
                self.estimate.delay = self.estimate.delay.min(took);
                self.newest_delay = Some((shortest.min(took), began));
            }
            earlier => {
                self.estimate.delay = earlier.map_or(took, |(shortest, _)| shortest.min(took));
                self.newest_delay = Some((took, now));
            }
        }
    }

    /// Halves the estimated latency if a flush took less than half of it. After a long stall, the next measurement may
    /// be minutes away.
    pub(super) fn check_delay(&mut self, flush_took: Duration) {
        if flush_took < self.estimate.delay / 2 {
            self.estimate.delay /= 2;
        }
    }

    /// Records completed I/O. The estimated throughput rises at once to what was observed.
    pub(super) fn record_work(&mut self, bytes: u64, took: Duration, now: Duration) {
        self.busy = (self.busy + took).min(now.saturating_sub(self.began));
        // A pause must not thin out the work after it.
        if now > self.last_ended + took + self.estimate.rate_time() {
            self.began = now - took;
            self.bytes = 0;
            self.busy = took;
        }
        self.last_ended = now;
        self.bytes += bytes;

        let elapsed = now.saturating_sub(self.began).max(self.estimate.rate_time());
        self.estimate.rate = self.estimate.rate.max(per_second(self.bytes, elapsed));
    }

    /// Ends the throughput measurement if it has run long enough. The estimate falls to the throughput while the disk
    /// was busy.
    pub(super) fn end_measurement(&mut self, now: Duration) {
        if now >= self.began + self.estimate.rate_time() {
            self.estimate.rate = self.estimate.rate.min(per_second(self.bytes, self.busy));
            self.began = now;
            self.bytes = 0;
            self.busy = Duration::ZERO;
        }
    }
}

fn per_second(bytes: u64, time: Duration) -> u64 {
    (bytes as f64 / time.as_secs_f64()) as u64
}
