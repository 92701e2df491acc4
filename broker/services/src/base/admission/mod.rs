//! Lets producers wait while the disk is behind. No other request waits here.
//!
//! A *round* lasts from one flush to the next. Once the next flush is full, a producer may only use its *share*: the size of a flush,
//! divided among the producers of the last round. So a producer of few records passes those that fill the disk. One that waits
//! saves up its shares, so a large request gets its turn too.

mod flush_limit;
mod share;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use highwater_node::{FlushReport, Node};
use parking_lot::Mutex;
use tokio::sync::Notify;

use self::flush_limit::FlushLimit;
pub use self::share::Share;
use super::limits::RESERVE_ROUND_BYTES;
use super::notifiers::Notifiers;
use super::workers::Workers;

/// Decides which producers may append.
pub struct Admission {
    node: Arc<Node>,
    notifiers: Arc<Notifiers>,
    pub workers: Arc<Workers>,
    limit: Mutex<FlushLimit>,
    round: AtomicU64,
    /// The node's count of appended bytes at which the next flush is full.
    full_at: AtomicU64,
    share_bytes: AtomicU64,
    /// The producers that have come in this round.
    producers: AtomicU64,
    /// Among how many the last flush was divided.
    sharers: AtomicU64,
    has_changed: Notify,
    waiting: AtomicUsize,
    waited: Mutex<Duration>,
}

/// Counts a producer as waiting until it is dropped, also when its future is cancelled.
struct Wait<'a> {
    admission: &'a Admission,
    since: Instant,
}

impl Admission {
    pub fn new(node: Arc<Node>, notifiers: Arc<Notifiers>, workers: Arc<Workers>) -> Self {
        let admission = Self {
            node,
            notifiers,
            workers,
            limit: Mutex::new(FlushLimit::new()),
            round: AtomicU64::new(0),
            full_at: AtomicU64::new(0),
            share_bytes: AtomicU64::new(0),
            producers: AtomicU64::new(0),
            sharers: AtomicU64::new(1),
            has_changed: Notify::new(),
            waiting: AtomicUsize::new(0),
            waited: Mutex::default(),
        };
        admission.begin_round();
        admission
    }

    /// Whether a producer may append so many bytes now. If it does, it has to call [`Share::spend`].
    pub fn allows(&self, share: &mut Share, bytes: usize) -> bool {
        // The request only learns the new leader, and should not wait for this disk for that.
        if self.node.has_handed_over() {
            return true;
        }

        let round = self.round.load(Ordering::Acquire);
        if share.renew(round, self.share_bytes.load(Ordering::Relaxed)) {
            self.producers.fetch_add(1, Ordering::Relaxed);
        }

        let is_closed = self.node.is_congested() || self.workers.are_exhausted();
        let must_wait = is_closed || (!share.covers(bytes) && self.is_full());
        if must_wait {
            share.save_for(bytes);
        }
        !must_wait
    }

    /// Waits until [`Self::allows`] holds.
    pub async fn wait(&self, share: &mut Share, bytes: usize) {
        let _wait = Wait::begin(self);
        loop {
            // This comes before the check, so that no change between the two is missed.
            let changed = self.has_changed.notified();
            if self.allows(share, bytes) {
                return;
            }
            changed.await;
        }
    }

    /// Whether only shares are left.
    fn is_full(&self) -> bool {
        self.node.appended_bytes() >= self.full_at.load(Ordering::Relaxed) || self.node.store().nears_unsynced_limit()
    }

    /// Lets producers fill the next flush. Call it when a flush begins.
    pub fn begin_round(&self) {
        let limit = self.limit.lock();
        let shared = if self.node.store().nears_unsynced_limit() { RESERVE_ROUND_BYTES } else { limit.bytes };
        // The number falls slowly, because a round may end before most producers have come.
        let remembered = (self.sharers.load(Ordering::Relaxed) * 3 / 4).max(1);
        let sharers = self.producers.swap(0, Ordering::Relaxed).max(remembered);
        self.sharers.store(sharers, Ordering::Relaxed);

        self.share_bytes.store(shared.div_ceil(sharers), Ordering::Relaxed);
        self.full_at.store(self.node.appended_bytes() + limit.bytes, Ordering::Relaxed);
        self.round.fetch_add(1, Ordering::Release);
        drop(limit);
        self.has_changed.notify_waiters();
    }

    /// Wakes producers after work that may have made room. With `flush.mode=os` there are no flushes to begin rounds.
    pub fn wake(&self) {
        if self.waiting() == 0 {
            return;
        }
        if self.node.unflushed_bytes() == 0 {
            self.begin_round();
        } else {
            self.has_changed.notify_waiters();
        }
    }

    pub fn record_flush(&self, report: &FlushReport, took: Duration) {
        let disk = self.node.store().journal_queue().estimate();
        self.limit.lock().record(report.bytes as u64, report.logs, took, disk);
        self.wake();
    }

    /// The bytes that may wait for the next flush.
    pub fn limit_bytes(&self) -> u64 {
        self.limit.lock().bytes
    }

    /// The number of producers that wait.
    pub fn waiting(&self) -> usize {
        self.waiting.load(Ordering::SeqCst)
    }

    /// The time that all producers have waited so far.
    pub fn waited(&self) -> Duration {
        *self.waited.lock()
    }
}

impl<'a> Wait<'a> {
    fn begin(admission: &'a Admission) -> Self {
        admission.waiting.fetch_add(1, Ordering::SeqCst);
        if admission.node.store().nears_unsynced_limit() {
            admission.notifiers.write_back.notify();
            admission.notifiers.maintenance.notify();
        }
        Self { admission, since: Instant::now() }
    }
}

impl Drop for Wait<'_> {
    fn drop(&mut self) {
        self.admission.waiting.fetch_sub(1, Ordering::SeqCst);
        *self.admission.waited.lock() += self.since.elapsed();
    }
}
