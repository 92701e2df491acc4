//! What a store needs of the process that runs it: a clock, and a way to block a thread without holding up other work.
//!
//! Disk calls block, and a node makes them on async workers, but this crate has no async code and no clock. So it
//! announces each call that may block to a [`Scheduler`], which can first move the thread's other tasks elsewhere.

use std::fmt::Debug;
use std::time::Duration;

/// Why a thread may block.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Blocking {
    /// The thread uses the page cache, which usually takes microseconds, and sometimes waits for the disk.
    PageCache,
    /// The thread reads from the device, or fsyncs.
    Device,
    /// The thread waits for a lock whose holder is blocked.
    Lock,
}

/// The threads and the clock of a process.
pub trait Scheduler: Debug + Send + Sync {
    /// The time since some fixed moment.
    fn now(&self) -> Duration;
    /// Calls `work` exactly once, on this thread. Other tasks of the thread may move to another one meanwhile.
    fn run(&self, blocking: Blocking, work: &mut dyn FnMut());
}

impl dyn Scheduler {
    /// Runs work that may block, and returns its result.
    pub fn block<T>(&self, blocking: Blocking, work: impl FnOnce() -> T) -> T {
        let mut work = Some(work);
        let mut result = None;
        self.run(blocking, &mut || result = work.take().map(|work| work()));
        result.expect("a scheduler calls its work exactly once")
    }
}

/// A scheduler for commands and simulations. It runs blocking work directly, and its clock stays at zero.
#[derive(Debug)]
pub struct PlainThreads;

impl Scheduler for PlainThreads {
    fn now(&self) -> Duration {
        Duration::ZERO
    }

    fn run(&self, _: Blocking, work: &mut dyn FnMut()) {
        work();
    }
}
