//! Keeps the threads that serve connections from waiting for the disk.
//!
//! Work that blocks stays on its thread, so that the writes of a partition keep their order. The other tasks of that thread move to
//! a new one. That costs more than a write into the page cache, so such writes are direct while they are quick.
//!
//! Invariant: one worker is in no direct write.

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use highwater_storage::scheduler::{Blocking, Scheduler};
use tokio::runtime::{Handle, RuntimeFlavor};

use super::limits::{BLOCKED_WRITERS, MAX_PARALLELISM, SLOW_WRITE, SLOW_WRITE_MEMORY};
use super::stopwatch::ProcessorStopwatch;

thread_local! {
    /// A stopwatch of this thread, and when it was started.
    static STOPWATCH: Cell<Option<(ProcessorStopwatch, Duration)>> = const { Cell::new(None) };
}

/// The node's async worker threads, as the storage layer uses them for work that may block.
#[derive(Debug)]
pub struct Workers {
    pub runtime: Handle,
    count: usize,
    started: Instant,
    /// The tasks that use the page cache now, or wait for a replica's lock.
    writers: AtomicUsize,
    /// Until this time, in milliseconds since `started`, a worker moves its other tasks to another thread before each
    /// write.
    slow_until_ms: AtomicU64,
}

/// Counts a writer until it is dropped, also after a panic.
struct Writer<'a>(&'a AtomicUsize);

impl Workers {
    /// Returns the workers of the current Tokio runtime.
    pub fn current() -> Self {
        let runtime = Handle::current();
        let count = runtime.metrics().num_workers();
        Self { runtime, count, started: Instant::now(), writers: AtomicUsize::new(0), slow_until_ms: AtomicU64::new(0) }
    }

    /// Returns the value for [`highwater_node::Node::parallelism`]: half the number of worker threads, at least 1 and
    /// at most `MAX_PARALLELISM`.
    pub fn parallelism(&self) -> usize {
        (self.count / 2).clamp(1, MAX_PARALLELISM)
    }

    /// Wakes an idle worker thread if another one may be blocked. Otherwise no thread might poll the sockets.
    pub fn wake_if_blocked(&self) {
        if self.writers.load(Ordering::Relaxed) > 0 {
            self.runtime.spawn(async {});
        }
    }

    /// Whether the number of threads blocked in writes has reached its limit, so that producers must wait.
    pub(crate) fn are_exhausted(&self) -> bool {
        self.writers.load(Ordering::Relaxed) >= self.count + BLOCKED_WRITERS
    }
}

impl Scheduler for Workers {
    fn now(&self) -> Duration {
        self.started.elapsed()
    }

    fn run(&self, blocking: Blocking, work: &mut dyn FnMut()) {
        if tokio::task::try_id().is_none() {
            return work();
        }
        if blocking == Blocking::Device {
            return move_other_tasks(work);
        }

        let writers = self.writers.fetch_add(1, Ordering::Relaxed) + 1;
        let _writer = Writer(&self.writers);
        if blocking == Blocking::Lock {
            return move_other_tasks(work);
        }

        let began = self.now();
        let stopwatch = recent_stopwatch(began);
        let was_slow = began < Duration::from_millis(self.slow_until_ms.load(Ordering::Relaxed));
        if was_slow || writers >= self.count {
            move_other_tasks(work);
        } else {
            work();
        }

        let ended = self.now();
        let took = ended - began;
        // A write that has waited for a processor is not slow, and more threads would make that worse.
        if took >= SLOW_WRITE && stopwatch.elapsed() < took / 2 {
            self.slow_until_ms.store((ended + SLOW_WRITE_MEMORY).as_millis() as u64, Ordering::Relaxed);
        }
    }
}

impl Drop for Writer<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Returns this thread's CPU stopwatch, restarted if it is old. Starting one costs more than a write, so writes share
/// it.
fn recent_stopwatch(now: Duration) -> ProcessorStopwatch {
    if let Some((stopwatch, started)) = STOPWATCH.get()
        && now.abs_diff(started) < SLOW_WRITE
    {
        return stopwatch;
    }
    let stopwatch = ProcessorStopwatch::start();
    STOPWATCH.set(Some((stopwatch, now)));
    stopwatch
}

/// Runs work on this thread while another one takes over its tasks.
fn move_other_tasks(work: &mut dyn FnMut()) {
    // A user's test may stop its node from a runtime with one thread.
    if Handle::try_current().is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::MultiThread) {
        tokio::task::block_in_place(work);
    } else {
        work();
    }
}
