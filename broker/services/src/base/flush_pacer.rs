//! Decides when to flush: at once, with two exceptions. Offset commits arrive by the thousand, each as its own entry, so
//! they are gathered for a moment to share one flush. And while the disk is the limit, flushes get time to grow.

use std::time::{Duration, Instant};

use highwater_node::Urgency;
use highwater_storage::policy::GrowthWait;
use parking_lot::{Condvar, Mutex};

/// How long a busy node delays the flush of non-urgent log entries, to batch them.
const GATHER_TIME: Duration = Duration::from_millis(4);
/// Above this many writes in [`BUSY_WINDOW`], a node counts as busy and batches the flushes that can wait.
const BUSY_WRITES: usize = 100;
/// The period in which writes are counted to tell whether a node is busy.
const BUSY_WINDOW: Duration = Duration::from_millis(20);

/// Delays a flush so that more bytes can join it, until `wait` is over.
pub fn let_flush_grow(wait: GrowthWait, queued_bytes: impl Fn() -> usize) {
    let started = Instant::now();
    let mut bytes = queued_bytes();
    let mut grown_at = started;
    while !wait.is_over(bytes, started.elapsed(), grown_at.elapsed()) {
        std::thread::sleep(GrowthWait::STEP);
        let before = std::mem::replace(&mut bytes, queued_bytes());
        if bytes > before {
            grown_at = Instant::now();
        }
    }
}

/// Wakes the flusher.
#[derive(Default)]
pub struct FlushNotifier {
    waiting: Mutex<Option<Urgency>>,
    changed: Condvar,
}

impl FlushNotifier {
    pub fn notify(&self, haste: Urgency) {
        let mut waiting = self.waiting.lock();
        if *waiting < Some(haste) {
            *waiting = Some(haste);
            self.changed.notify_one();
        }
    }

    /// Blocks until an urgent flush is requested, or until a non-urgent flush is requested and `moment` has come.
    pub fn wait(&self, moment: Instant) {
        let mut waiting = self.waiting.lock();
        while waiting.is_none() {
            self.changed.wait(&mut waiting);
        }
        while *waiting == Some(Urgency::CanWait) && !self.changed.wait_until(&mut waiting, moment).timed_out() {}
        *waiting = None;
    }
}

/// Decides when non-urgent log entries are flushed next.
pub struct FlushPacer {
    /// Kafka's `group.coordinator.append.linger.ms`. `None` adapts to the load.
    linger: Option<Duration>,
    flushed: Instant,
    window: Instant,
    writes: usize,
    is_busy: bool,
}

impl FlushPacer {
    pub fn new(linger: Option<Duration>) -> Self {
        let now = Instant::now();
        Self { linger, flushed: now, window: now, writes: 0, is_busy: false }
    }

    /// Records that a flush began, and how many writes it contains.
    pub fn record_flush(&mut self, started: Instant, writes: usize) {
        self.flushed = started;
        self.writes += writes;
        let lasted = started - self.window;
        if lasted >= BUSY_WINDOW {
            self.is_busy = self.writes as f64 / lasted.as_secs_f64() > BUSY_WRITES as f64 / BUSY_WINDOW.as_secs_f64();
            self.window = started;
            self.writes = 0;
        }
    }

    pub fn next_flush(&self) -> Instant {
        self.flushed + self.linger.unwrap_or(if self.is_busy { GATHER_TIME } else { Duration::ZERO })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns how long an entry waits right after a flush, after a second with this many writes.
    fn waits(linger: Option<Duration>, writes_a_second: usize) -> Duration {
        let mut pacer = FlushPacer::new(linger);
        let started = pacer.flushed;
        for flush in 1..=100 {
            pacer.record_flush(started + Duration::from_millis(10) * flush, writes_a_second / 100);
        }
        pacer.next_flush() - pacer.flushed
    }

    #[test]
    fn commits_are_gathered_only_while_the_node_is_busy() {
        assert_eq!(waits(None, 1_000), Duration::ZERO);
        assert_eq!(waits(None, 10_000), GATHER_TIME);
        assert_eq!(waits(Some(Duration::from_millis(7)), 1_000), Duration::from_millis(7));
        assert_eq!(waits(Some(Duration::ZERO), 10_000), Duration::ZERO);
    }
}
