//! How old the entries of a crowded partition are at least.
//!
//! A new leader does not know when a producer was last active. If it began to count at its election, each election
//! would keep all producers for another six minutes. So leaders write into the log how much time has passed. They count
//! only the time in which they led, by their monotonic clocks: neither a wrong wall clock nor a time without a leader
//! makes an entry older.

use highwater_protocol::ids::Index;
use prost::Message;

use super::limits::CROWDED_EXPIRATION_MS;

/// The log entries that record elapsed time for producer expiry, oldest first. Only the first may be older than the
/// period during which clients retry a batch.
#[derive(Default)]
pub(super) struct TimeMarks(pub(super) Vec<TimeMark>);

/// A command that has recorded elapsed time, as a snapshot stores it.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct TimeMark {
    #[prost(uint64, tag = "1")]
    index: u64,
    /// The minimum age of this mark: the sum of the elapsed times that later marks have recorded.
    #[prost(uint64, tag = "2")]
    age_ms: u64,
}

impl TimeMarks {
    /// Adds a command that was written at least `elapsed_ms` after the previous one.
    pub(super) fn fold(&mut self, index: Index, elapsed_ms: u64) {
        self.0.push(TimeMark { index: index.0, age_ms: 0 });

        // The entries just before the new command may be of this very moment (safety rules, idle producers).
        let mut earlier = self.0.len() - 1;
        if planted!(RetryingProducerForgotten) {
            earlier = self.0.len();
        }
        for mark in &mut self.0[..earlier] {
            mark.age_ms = mark.age_ms.saturating_add(elapsed_ms);
        }

        let old = self.0.partition_point(TimeMark::is_old);
        self.0.drain(..old.saturating_sub(1));
    }

    /// Returns the log index below which all batches are so old that no client still retries them.
    pub(super) fn old_below(&self) -> Index {
        match self.0.first() {
            Some(mark) if mark.is_old() => Index(mark.index),
            _ => Index(0),
        }
    }
}

impl TimeMark {
    fn is_old(&self) -> bool {
        self.age_ms >= CROWDED_EXPIRATION_MS
    }
}
