//! Lets producers wait while the disk is behind. No other request waits here.
//!
//! The [disk policy](highwater_storage::policy) plans the size of each round and the shares of the producers.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use highwater_node::Node;
pub use highwater_storage::policy::Share;
use parking_lot::Mutex;
use tokio::sync::Notify;

use super::notifiers::Notifiers;
use super::workers::Workers;

/// Decides which producers may append.
pub struct Admission {
    node: Arc<Node>,
    notifiers: Arc<Notifiers>,
    pub workers: Arc<Workers>,
    round: AtomicU64,
    /// The node's count of appended bytes at which the next flush is full.
    full_at: AtomicU64,
    share_bytes: AtomicU64,
    /// The producers that have come in this round.
    producers: AtomicU64,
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
            round: AtomicU64::new(0),
            full_at: AtomicU64::new(0),
            share_bytes: AtomicU64::new(0),
            producers: AtomicU64::new(0),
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
        let store = self.node.store();
        // The lock also keeps two callers from mixing their rounds.
        let mut policy = store.journal_queue().policy();
        let round = policy.plan_round(self.producers.swap(0, Ordering::Relaxed), store.nears_unsynced_limit());
        self.share_bytes.store(round.share_bytes, Ordering::Relaxed);
        self.full_at.store(self.node.appended_bytes() + round.flush_bytes, Ordering::Relaxed);
        self.round.fetch_add(1, Ordering::Release);
        drop(policy);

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

    /// The bytes that may wait for the next flush.
    pub fn limit_bytes(&self) -> u64 {
        self.node.store().journal_queue().policy().flush_limit_bytes()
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
