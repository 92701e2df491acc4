//! Compares the flushes of this node with those of others.
//!
//! Time is counted in ticks at which entries wait. So a flush counts while it runs, and a pause of the process does not.

use std::collections::VecDeque;

use crate::limits::DISK_WATCH_TICKS;
use crate::peer::reports::RecentFlushes;

/// No disk is slow whose flushes take fewer ticks on average: 100 ms.
const SLOW_FLUSH_TICKS: u64 = 2;
/// A slow disk needs this many times as long as another, both for a flush and for a byte.
const SLOW_FACTOR: f64 = 3.0;

/// The totals of this node at each of the last ticks.
#[derive(Default)]
pub(crate) struct DiskWatch(VecDeque<RecentFlushes>);

impl DiskWatch {
    /// Takes the number and the bytes of all flushes so far, and returns the recent ones.
    pub(crate) fn tick(&mut self, count: u64, bytes: u64, is_busy: bool) -> RecentFlushes {
        let busy_ticks = self.0.front().map_or(0, |last| last.busy_ticks) + u64::from(is_busy);
        self.0.push_front(RecentFlushes { count, bytes, busy_ticks });
        self.0.truncate(DISK_WATCH_TICKS + 1);

        let oldest = self.0.back().expect("one was just added");
        RecentFlushes {
            count: count - oldest.count,
            bytes: bytes - oldest.bytes,
            busy_ticks: busy_ticks - oldest.busy_ticks,
        }
    }
}

impl RecentFlushes {
    /// Whether this disk is much slower than most of those that are in use. One that catches up has long flushes too, but large ones.
    pub(crate) fn is_slow_among(self, others: impl Iterator<Item = Self>) -> bool {
        let is_always_busy = self.busy_ticks >= DISK_WATCH_TICKS as u64 * 9 / 10;
        if !is_always_busy || self.busy_ticks < SLOW_FLUSH_TICKS * self.count {
            return false;
        }
        if planted!(AllSlowCountsAsOneSlow) {
            return true;
        }

        let mut in_use = 1;
        let mut faster = 0;
        for other in others.filter(|other| other.count > 0 || other.busy_ticks > 0) {
            let flushes_faster = other.per_tick(other.count) >= SLOW_FACTOR * self.per_tick(self.count + 1);
            let writes_faster = other.per_tick(other.bytes) >= SLOW_FACTOR * self.per_tick(self.bytes);
            in_use += 1;
            faster += usize::from(flushes_faster && writes_faster);
        }
        faster * 2 > in_use
    }

    fn per_tick(self, amount: u64) -> f64 {
        amount as f64 / self.busy_ticks.max(1) as f64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn flushes(count: u64, kb: u64, busy_ticks: u64) -> RecentFlushes {
        RecentFlushes { count, bytes: kb * 1000, busy_ticks }
    }

    #[test]
    fn only_a_disk_that_is_slower_than_most_is_slow() {
        let usual = flushes(300, 12_000, 24);
        let slow = flushes(4, 3000, 30);
        let catching_up = flushes(6, 33_000, 30);
        let idle = flushes(0, 0, 0);
        let is_slow = |own: RecentFlushes, others: &[RecentFlushes]| own.is_slow_among(others.iter().copied());

        assert!(is_slow(slow, &[usual, usual]));
        assert!(is_slow(slow, &[usual, usual, idle, idle]));
        assert!(is_slow(flushes(7, 3, 30), &[flushes(30, 3, 1); 2]), "a long delay under a light load");
        assert!(!is_slow(slow, &[usual, slow]));
        assert!(!is_slow(slow, &[usual]));
        assert!(!is_slow(catching_up, &[usual, usual]));
        assert!(!is_slow(flushes(1, 1, 12), &[usual, usual]), "one slow flush");
    }
}
