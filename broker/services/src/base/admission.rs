//! Applies backpressure to producers while the disk is behind. No other request waits here.
//!
//! The [disk policy](highwater_storage::policy) plans the size of each round and the shares of the producers.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use highwater_node::Node;
use highwater_storage::policy::Round;
pub use highwater_storage::policy::Share;
use parking_lot::{Mutex, RwLock};
use tokio::sync::Notify;

use super::notifiers::Notifiers;
use super::workers::Workers;

/// Backpressure for producers: limits the bytes that may wait for the next flush.
pub struct Admission {
    node: Arc<Node>,
    notifiers: Arc<Notifiers>,
    pub workers: Arc<Workers>,
    round: RwLock<RunningRound>,
    /// The number of producers that have asked for admission since the last flush began.
    producers: AtomicU64,
    has_changed: Notify,
    waiting: AtomicUsize,
    waited: Mutex<Duration>,
}

#[derive(Clone, Copy, Default)]
struct RunningRound {
    number: u64,
    plan: Round,
    /// The node's count of appended bytes when this round began.
    appended_before: u64,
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
            round: RwLock::default(),
            producers: AtomicU64::new(0),
            has_changed: Notify::new(),
            waiting: AtomicUsize::new(0),
            waited: Mutex::default(),
        };
        admission.begin_round();
        admission
    }

    /// Whether a producer may append `bytes` now. A producer that then appends has to call [`Share::spend`].
    pub fn allows(&self, share: &mut Share, bytes: usize) -> bool {
        // The request only learns the new leader, and should not wait for this disk for that.
        if self.node.has_handed_over() {
            return true;
        }

        let round = *self.round.read();
        if share.renew(round.number, round.plan.share_bytes) {
            self.producers.fetch_add(1, Ordering::Relaxed);
        }

        let is_closed = self.node.is_congested() || self.workers.are_exhausted();
        let appended_bytes = self.node.appended_bytes().saturating_sub(round.appended_before);
        let nears_limit = self.node.store().nears_unsynced_limit();
        let must_wait = is_closed || !round.plan.admits(share, bytes, appended_bytes, nears_limit);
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

    /// Admits producers for the next flush. Call it when a flush begins.
    pub fn begin_round(&self) {
        let store = self.node.store();
        let producers = self.producers.swap(0, Ordering::Relaxed);
        let plan = store.journal_queue().plan_round(producers, store.nears_unsynced_limit());

        let mut round = self.round.write();
        *round = RunningRound { number: round.number + 1, plan, appended_before: self.node.appended_bytes() };
        drop(round);

        self.has_changed.notify_waiters();
    }

    /// Wakes waiting producers after background work that may have relieved the disk. This is needed with
    /// `flush.mode=os`, where no flush wakes them.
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
