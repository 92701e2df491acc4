//! Fetches that wait for bytes. One waiter counts the bytes of all partitions of its request and is woken once.
//!
//! Register the waiter before reading the views, so that records committed in between are counted.
//!
//! A waiter that serves one fetch after the other *watches* its partitions instead. It then learns which of them have
//! changed, and reads and watches only those again.

use std::future::Future;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Weak};
use std::task::{Context, Poll};

use futures_util::task::AtomicWaker;
use parking_lot::Mutex;

use crate::base::outbox::Outbox;
use crate::limits::CONSUMER_TICKS;

/// One waiting fetch. [`Self::arrived`] resolves when enough bytes have arrived or one of its partitions stopped
/// serving.
pub struct FetchWaiter {
    missing: AtomicI64,
    /// Whether it waits for committed records only.
    reads_committed: bool,
    waker: AtomicWaker,
    /// The numbers of the watches that have reported a change.
    changed: Mutex<Vec<usize>>,
}

/// The subscription of a waiting fetch to one partition. It reports the partition's first change, and counts new bytes
/// until the fetch has enough. Dropping it unsubscribes.
pub struct Watch {
    waiter: Arc<FetchWaiter>,
    number: usize,
    has_reported: AtomicBool,
}

impl FetchWaiter {
    /// Creates a waiter for this many bytes. With `reads_committed`, bytes of a transaction count when it has ended.
    pub fn new(min_bytes: usize, reads_committed: bool) -> Arc<Self> {
        let missing = i64::try_from(min_bytes).unwrap_or(i64::MAX).max(1);
        Arc::new(Self {
            missing: AtomicI64::new(missing),
            reads_committed,
            waker: AtomicWaker::new(),
            changed: Mutex::default(),
        })
    }

    /// Starts a new wait for this many bytes. Adds the numbers of the watches that have reported a change to `changed`.
    pub fn restart(&self, min_bytes: usize, changed: &mut Vec<usize>) {
        // A watch reports and then counts. So in this order, each change is either listed or counted.
        self.missing.store(i64::try_from(min_bytes).unwrap_or(i64::MAX).max(1), Ordering::SeqCst);
        changed.append(&mut self.changed.lock());
    }

    /// Counts bytes that the fetch has found by itself.
    pub fn count_found(&self, bytes: usize) {
        self.count(i64::try_from(bytes).unwrap_or(i64::MAX));
    }

    /// Resolves when enough bytes have arrived.
    pub fn arrived(self: &Arc<Self>) -> WaitForBytes {
        WaitForBytes(Arc::clone(self))
    }

    /// Wakes the task. Call it while no lock is held.
    pub fn wake(&self) {
        self.waker.wake();
    }

    /// Subtracts `bytes` from the bytes that the fetch still waits for. Returns whether this call has reached the
    /// fetch's minimum.
    fn count(&self, bytes: i64) -> bool {
        let before = self.missing.fetch_sub(bytes, Ordering::AcqRel);
        before > 0 && before <= bytes
    }

    /// Counts newly readable bytes, and wakes the fetch if it has enough. A `read_committed` fetch counts `stable`
    /// instead of `bytes`. Returns whether the fetch still waits.
    fn add_bytes(self: &Arc<Self>, bytes: i64, stable: i64, outbox: &mut dyn Outbox) -> bool {
        // Bytes of an open transaction wake no consumer of committed records (transaction rule 13).
        let readable = if self.reads_committed { stable } else { bytes };
        if self.count(readable) {
            outbox.wake(Arc::clone(self));
        }
        !self.is_done()
    }

    fn release(self: Arc<Self>, outbox: &mut dyn Outbox) {
        self.missing.store(0, Ordering::Release);
        outbox.wake(self);
    }

    fn is_done(&self) -> bool {
        self.missing.load(Ordering::Acquire) <= 0
    }
}

impl Watch {
    fn report(&self) {
        if !self.has_reported.swap(true, Ordering::Relaxed) {
            self.waiter.changed.lock().push(self.number);
        }
    }
}

/// The future of a [`FetchWaiter`].
pub struct WaitForBytes(Arc<FetchWaiter>);

impl Future for WaitForBytes {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        // Register first: a wake-up between the check and the registration would be lost.
        self.0.waker.register(context.waker());
        if self.0.is_done() { Poll::Ready(()) } else { Poll::Pending }
    }
}

/// The fetches that wait at one partition. A waiter that its request has dropped no longer counts.
#[derive(Default)]
pub struct FetchWaiters(Mutex<WaiterList>);

#[derive(Default)]
struct WaiterList {
    waiters: Vec<Weak<FetchWaiter>>,
    watches: Vec<Weak<Watch>>,
    /// The number of waiters and watches that were left after the dropped ones were last removed.
    live_after_pruning: usize,
    /// The number of further ticks for which the partition counts as having a consumer. Each new waiter resets it,
    /// because its client may fetch again.
    consumer_ticks: u32,
}

/// Below this number of waiters, dropped ones are not removed.
const PRUNE_THRESHOLD: usize = 16;

impl FetchWaiters {
    /// Registers a waiting fetch, so that the bytes that become readable in this partition from now on count towards
    /// its minimum.
    pub fn register(&self, waiter: &Arc<FetchWaiter>) {
        let mut waiting = self.0.lock();
        waiting.prepare_addition();
        waiting.waiters.push(Arc::downgrade(waiter));
    }

    /// Subscribes a waiting fetch to the next change of the partition's view, leadership or acknowledged end. The
    /// change is reported to `waiter` as `number`.
    pub fn watch(&self, waiter: &Arc<FetchWaiter>, number: usize) -> Arc<Watch> {
        let watch = Arc::new(Watch { waiter: Arc::clone(waiter), number, has_reported: AtomicBool::new(false) });
        let mut waiting = self.0.lock();
        waiting.prepare_addition();
        waiting.watches.push(Arc::downgrade(&watch));
        watch
    }

    /// Whether a fetch has waited here recently.
    pub(crate) fn was_used_lately(&self) -> bool {
        self.0.lock().consumer_ticks > 0
    }

    pub(crate) fn tick(&self) {
        let mut waiting = self.0.lock();
        waiting.consumer_ticks = waiting.consumer_ticks.saturating_sub(1);
    }

    /// Reports a change. Counts new readable bytes for every waiter, and removes those that have enough. `stable` bytes
    /// became readable for consumers of committed records.
    pub(crate) fn add_bytes(&self, bytes: usize, stable: usize, outbox: &mut dyn Outbox) {
        let bytes = i64::try_from(bytes).unwrap_or(i64::MAX);
        let mut stable = i64::try_from(stable).unwrap_or(i64::MAX);
        if planted!(UnstableBytesWake) {
            stable = bytes;
        }

        let mut waiting = self.0.lock();
        waiting.waiters.retain(|waiter| waiter.upgrade().is_some_and(|waiter| waiter.add_bytes(bytes, stable, outbox)));
        waiting.watches.retain(|watch| {
            let Some(watch) = watch.upgrade() else { return false };
            watch.report();
            watch.waiter.add_bytes(bytes, stable, outbox)
        });
    }

    /// Wakes all waiters, because the partition stopped serving.
    pub(crate) fn wake_all(&self, outbox: &mut dyn Outbox) {
        let mut waiting = self.0.lock();
        for waiter in waiting.waiters.drain(..).filter_map(|waiter| waiter.upgrade()) {
            waiter.release(outbox);
        }
        for watch in waiting.watches.drain(..).filter_map(|watch| watch.upgrade()) {
            watch.report();
            Arc::clone(&watch.waiter).release(outbox);
        }
    }
}

impl WaiterList {
    fn prepare_addition(&mut self) {
        self.consumer_ticks = CONSUMER_TICKS;
        // Remove dropped ones only when the lists have doubled. Searching on every call would take quadratic time.
        if self.waiters.len() + self.watches.len() >= PRUNE_THRESHOLD.max(self.live_after_pruning * 2) {
            self.waiters.retain(|waiter| waiter.upgrade().is_some_and(|waiter| !waiter.is_done()));
            self.watches.retain(|watch| watch.strong_count() > 0);
            self.live_after_pruning = self.waiters.len() + self.watches.len();
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    #[derive(Default)]
    pub(crate) struct Woken(usize);

    impl Outbox for Woken {
        fn notify_flusher(&mut self, _: crate::base::outbox::Urgency) {}
        fn run_later(&mut self, _: crate::base::outbox::DeferredAction) {}
        fn wake(&mut self, _: Arc<FetchWaiter>) {
            self.0 += 1;
        }
        fn image_changed(&mut self) {}
        fn notify_maintenance(&mut self) {}
        fn notify_reader(&mut self) {}
        fn notify_peer(&mut self, _: i32) {}
        fn notify_requests(&mut self) {}
    }

    #[test]
    fn a_waiter_counts_over_all_its_partitions_and_is_woken_once() {
        let (one, other, mut woken) = (FetchWaiters::default(), FetchWaiters::default(), Woken::default());
        let waiter = FetchWaiter::new(100, false);
        one.register(&waiter);
        other.register(&waiter);
        one.add_bytes(60, 60, &mut woken);
        assert_eq!((woken.0, waiter.is_done()), (0, false));
        other.add_bytes(60, 60, &mut woken);
        assert_eq!((woken.0, waiter.is_done()), (1, true));
        one.add_bytes(60, 60, &mut woken);
        assert_eq!(woken.0, 1);
    }

    /// A consumer of committed records was woken for each batch of an open transaction, and got empty answers as fast
    /// as the network carried them.
    #[test]
    fn a_consumer_of_committed_records_sleeps_while_a_transaction_goes_on() {
        let (waiters, mut woken) = (FetchWaiters::default(), Woken::default());
        let waiter = FetchWaiter::new(1, true);
        waiters.register(&waiter);
        waiters.add_bytes(1 << 20, 0, &mut woken);
        assert_eq!((woken.0, waiter.is_done()), (0, false));
        waiters.add_bytes(100, 1 << 20, &mut woken);
        assert_eq!((woken.0, waiter.is_done()), (1, true));
    }

    #[test]
    fn a_partition_that_stops_serving_releases_its_waiters() {
        let (waiters, mut woken) = (FetchWaiters::default(), Woken::default());
        let waiter = FetchWaiter::new(1, false);
        waiters.register(&waiter);
        waiters.wake_all(&mut woken);
        assert_eq!((woken.0, waiter.is_done()), (1, true));
    }

    #[test]
    fn a_watch_outlasts_fetches_and_reports_its_first_change() {
        let partitions = [(); 3].map(|()| FetchWaiters::default());
        let mut woken = Woken::default();
        let waiter = FetchWaiter::new(100, false);
        let _watches = [0, 1, 2].map(|number| partitions[number].watch(&waiter, number));
        let restart = || {
            let mut changed = Vec::new();
            waiter.restart(100, &mut changed);
            changed
        };

        partitions[1].add_bytes(60, 60, &mut woken);
        partitions[1].add_bytes(60, 60, &mut woken);
        assert_eq!((woken.0, restart()), (1, vec![1]));
        partitions[0].add_bytes(0, 0, &mut woken);
        assert_eq!((woken.0, restart()), (1, vec![0]));
        partitions[2].wake_all(&mut woken);
        assert_eq!((woken.0, restart()), (2, vec![2]));
        assert!(restart().is_empty());
    }

    #[test]
    fn waiters_nobody_polls_are_forgotten() {
        let partitions = [FetchWaiters::default(), FetchWaiters::default()];
        let here: Vec<_> = (0..100).map(|_| FetchWaiter::new(1, false)).collect();
        for waiter in &here {
            partitions.iter().for_each(|waiters| waiters.register(waiter));
            for _ in 0..100 {
                let gone = FetchWaiter::new(1, false);
                partitions.iter().for_each(|waiters| waiters.register(&gone));
            }
        }
        for waiters in &partitions {
            let waiting = waiters.0.lock().waiters.len();
            assert!((100..=201).contains(&waiting), "{waiting} entries for 100 live waiters");
            let mut woken = Woken::default();
            waiters.add_bytes(0, 0, &mut woken);
            assert_eq!(waiters.0.lock().waiters.len(), 100);
        }
    }
}
