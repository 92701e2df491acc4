//! When each replica wants to be woken.
//!
//! A node may have thousands of replicas, and most are idle, so a tick must not visit them all. Each replica registers
//! its next deadline in one ordered set, and a tick wakes only those that are due. A replica whose lock is held by a
//! blocked write is postponed, so that it holds up no other.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use highwater_protocol::ids::Monotonic;
use highwater_storage::journal::record::LogId;
use parking_lot::Mutex;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::limits::POSTPONED_TICKS;

/// Something that has a deadline.
pub(crate) trait DeadlineTarget: Send + Sync {
    /// Whether [`Self::expire`] would block now, which would delay the deadlines of all other targets.
    fn is_blocked(&self) -> bool;
    fn expire(self: Arc<Self>, clock: Clock, outbox: &mut dyn Outbox);
}

#[derive(Default)]
struct Heap {
    order: BTreeSet<(Monotonic, LogId)>,
    targets: BTreeMap<LogId, (Monotonic, Weak<dyn DeadlineTarget>)>,
    /// The targets that were due and blocked at the last call, each with the number of such calls in a row.
    postponed: BTreeMap<LogId, (u32, Weak<dyn DeadlineTarget>)>,
}

/// The deadlines of all replicas, at most one each.
#[derive(Default)]
pub(crate) struct Deadlines(Mutex<Heap>);

impl Deadlines {
    /// Sets, moves or clears the deadline of a log.
    pub(crate) fn set(&self, log: LogId, at: Option<Monotonic>, target: Weak<dyn DeadlineTarget>) {
        let mut heap = self.0.lock();
        if let Some((before, _)) = heap.targets.remove(&log) {
            heap.order.remove(&(before, log));
        }
        if let Some(at) = at {
            heap.order.insert((at, log));
            heap.targets.insert(log, (at, target));
        }
    }

    /// Calls every target whose deadline has passed, once each. A new deadline that has also passed waits for the next
    /// call, and so does a blocked target, up to [`POSTPONED_TICKS`] times.
    pub(crate) fn expire(&self, clock: Clock, outbox: &mut dyn Outbox) {
        let earlier = self.0.lock().postponed.clone();
        let mut postponed = BTreeMap::new();
        for (log, target) in self.take_due(clock.now) {
            let missed = earlier.get(&log).map_or(0, |(missed, _)| *missed);
            if missed < POSTPONED_TICKS && target.is_blocked() {
                postponed.insert(log, (missed + 1, Arc::downgrade(&target)));
            } else {
                target.expire(clock, outbox);
            }
        }
        self.0.lock().postponed = postponed;
    }

    /// Returns the largest number of consecutive ticks that any currently blocked target has missed.
    pub(crate) fn missed_ticks(&self) -> u32 {
        self.0.lock().postponed.values().map(|(missed, _)| *missed).max().unwrap_or(0)
    }

    fn take_due(&self, now: Monotonic) -> Vec<(LogId, Arc<dyn DeadlineTarget>)> {
        let mut heap = self.0.lock();
        let mut due: Vec<_> = heap.postponed.iter().map(|(log, (_, target))| (*log, Weak::clone(target))).collect();
        while let Some((at, log)) = heap.order.first().copied()
            && at <= now
        {
            heap.order.pop_first();
            due.extend(heap.targets.remove(&log).map(|(_, target)| (log, target)));
        }
        due.into_iter().filter_map(|(log, target)| Some((log, target.upgrade()?))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::fetch_waiters::tests::Woken;

    /// Counts its ticks.
    impl DeadlineTarget for Mutex<u32> {
        fn is_blocked(&self) -> bool {
            self.is_locked()
        }

        fn expire(self: Arc<Self>, _: Clock, _: &mut dyn Outbox) {
            *self.try_lock().expect("a tick does not wait") += 1;
        }
    }

    /// One blocked write stopped the heartbeats of all partitions of its node.
    #[test]
    fn a_blocked_target_is_postponed_and_holds_up_no_other() {
        let deadlines = Deadlines::default();
        let [blocked, other] = [1, 2].map(|log| {
            let target = Arc::new(Mutex::new(0));
            deadlines.set(LogId(log), Some(Monotonic(0)), Arc::<Mutex<u32>>::downgrade(&target));
            target
        });
        let tick = || {
            deadlines.expire(Clock::default(), &mut Woken::default());
            deadlines.missed_ticks()
        };

        let write = blocked.lock();
        assert_eq!([tick(), tick()], [1, 2]);
        assert_eq!(*other.lock(), 1);

        // Slow writes that overlap do not add up to a disk that hangs.
        deadlines.set(LogId(2), Some(Monotonic(0)), Arc::<Mutex<u32>>::downgrade(&other));
        let next_write = other.lock();
        assert_eq!(tick(), 3);
        drop(write);
        assert_eq!(tick(), 2);
        drop(next_write);
        assert_eq!([tick(), tick()], [0, 0]);
        assert_eq!(*blocked.lock(), 1);
    }
}
