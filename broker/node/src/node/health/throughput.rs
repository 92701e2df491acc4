//! Measures whether a node keeps up. A commit waits for flushes and for the delivery of entries, and both are measured
//! in the same way: the bytes done in the last ticks, and how long work has waited.
//!
//! Time is counted in ticks. So work counts while it waits, and a pause of the process does not.

use std::collections::VecDeque;

use crate::limits::{RAFT_TICK_MS, THROUGHPUT_TICKS};
use crate::peer::reports::Throughput;

/// A node counts as slow only if both its latency and its time per byte are this many times those of other nodes.
const SLOW_FACTOR: u64 = 3;
/// The longest wait that is measured, in ticks. It limits the memory that the measurement takes while a disk hangs.
const LONGEST_WAIT_TICKS: usize = 1200;

/// Measures the throughput of flushes or of deliveries.
#[derive(Default)]
pub(crate) struct ThroughputMeter(VecDeque<Sample>);

struct Sample {
    bytes: u64,
    waited_ticks: u32,
}

/// Finds out for how long the oldest unflushed entry has waited.
#[derive(Default)]
pub(crate) struct FlushAges {
    /// The total of appended bytes at each tick whose entries are not all flushed yet.
    appended: VecDeque<u64>,
    flushed: u64,
}

impl ThroughputMeter {
    /// Adds the sample of one tick: the bytes completed since the last tick, and the age of the oldest pending work.
    /// Returns the recent throughput.
    pub(crate) fn tick(&mut self, bytes: u64, waited_ticks: u32) -> Throughput {
        self.0.push_front(Sample { bytes, waited_ticks });
        self.0.truncate(THROUGHPUT_TICKS + 1);

        // The bytes of the oldest sample have waited before it, and would look quick.
        let bytes = self.0.iter().take(THROUGHPUT_TICKS).map(|sample| sample.bytes).fold(0, u64::saturating_add);
        let late_ticks = self.0.iter().filter(|sample| sample.waited_ticks > 0).count() as u64;
        let waited_ticks: u64 = self.0.iter().map(|sample| u64::from(sample.waited_ticks)).sum();
        Throughput { bytes, late_ticks, wait_ms: RAFT_TICK_MS * waited_ticks / late_ticks.max(1) }
    }
}

impl FlushAges {
    /// Returns the bytes that were flushed since the last tick, and for how many ticks the oldest unflushed entry has
    /// waited.
    pub(crate) fn tick(&mut self, appended_bytes: u64, unflushed_bytes: u64) -> (u64, u32) {
        let before = self.flushed;
        self.flushed = before.max(appended_bytes.saturating_sub(unflushed_bytes));
        self.appended.retain(|appended| *appended > self.flushed);
        let waited_ticks = self.appended.len() as u32;
        if self.appended.len() < LONGEST_WAIT_TICKS {
            self.appended.push_back(appended_bytes);
        }
        (self.flushed - before, waited_ticks)
    }
}

impl Throughput {
    /// Whether work has waited nearly all the time, and long enough for the node to be slow.
    pub(crate) fn is_behind(self) -> bool {
        self.late_ticks >= THROUGHPUT_TICKS as u64 * 4 / 5 && self.wait_ms >= SLOW_FACTOR * RAFT_TICK_MS
    }

    /// Whether this node is behind, while most busy nodes complete as many bytes in far less time. They may complete up
    /// to `spare_bytes` fewer.
    pub(crate) fn is_slow_among(self, others: impl Iterator<Item = Self>, spare_bytes: u64) -> bool {
        if !self.is_behind() {
            return false;
        }
        if planted!(AllSlowCountsAsOneSlow) {
            return true;
        }

        let mut with_work = 1;
        let mut faster = 0;
        for other in others.filter(|other| other.bytes > 0 || other.late_ticks > 0) {
            let does_as_much = other.bytes >= self.bytes.saturating_sub(spare_bytes);
            let waits_less = other.wait_ms <= self.wait_ms / SLOW_FACTOR;
            let has_higher_rate = other.rate() > SLOW_FACTOR as f64 * self.rate();
            with_work += 1;
            faster += usize::from(does_as_much && waits_less && has_higher_rate);
        }
        faster * 2 > with_work
    }

    fn rate(self) -> f64 {
        self.bytes as f64 / self.late_ticks.max(1) as f64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn throughput(kb: u64, late_ticks: u64, wait_ms: u64) -> Throughput {
        Throughput { bytes: kb * 1000, late_ticks, wait_ms }
    }

    fn is_slow(own: Throughput, others: &[Throughput]) -> bool {
        own.is_slow_among(others.iter().copied(), 500_000)
    }

    #[test]
    fn only_a_node_that_is_slower_than_most_is_slow() {
        let usual = throughput(12_000, 1, 50);
        let slow = throughput(3000, 30, 600);
        let idle = throughput(0, 0, 50);

        assert!(is_slow(slow, &[usual, usual]));
        assert!(is_slow(slow, &[usual, usual, idle, idle]));
        assert!(is_slow(slow, &[throughput(30_000, 30, 100); 2]), "under a flood");
        assert!(is_slow(throughput(3, 30, 300), &[throughput(2, 0, 50); 2]), "a long delay under a light load");
        assert!(!is_slow(slow, &[usual, slow]));
        assert!(!is_slow(slow, &[usual]));
        assert!(!is_slow(throughput(1, 12, 300), &[usual, usual]), "one slow flush");
    }

    /// A node in the middle of a large record handed all its leaderships over.
    #[test]
    fn a_busier_node_is_not_slow() {
        assert!(!is_slow(throughput(30_000, 30, 750), &[throughput(100, 0, 50); 2]), "a large record");
        assert!(!is_slow(throughput(33_000, 30, 400), &[throughput(12_000, 0, 50); 2]), "it catches up");
        assert!(
            !is_slow(throughput(30_000, 30, 400), &[throughput(31_000, 25, 80); 2]),
            "the last follower of a flood"
        );
    }

    #[test]
    fn an_entry_ages_until_it_is_flushed() {
        let mut ages = FlushAges::default();
        let ticks = [(0, 0), (10, 10), (20, 20), (30, 30), (30, 10), (30, 0)];
        let samples = ticks.map(|(appended, unflushed)| ages.tick(appended, unflushed));
        assert_eq!(samples, [(0, 0), (0, 0), (0, 1), (0, 2), (20, 1), (10, 0)]);
    }
}
