//! How many records `process` takes for one transaction.

use std::time::Duration;

/// An adaptive limit for the number of records in a transaction, which keeps transactions within their timeout.
/// Invariant: `1 <= current <= highest`.
pub(super) struct RecordLimit {
    current: usize,
    highest: usize,
    timeout: Duration,
}

impl RecordLimit {
    pub(super) fn new(highest: usize, timeout: Duration) -> Self {
        Self { current: highest, highest, timeout }
    }

    pub(super) fn current(&self) -> usize {
        self.current
    }

    /// Raises the limit to twice the number of committed records, if that many would still take less than half of the
    /// transaction timeout.
    pub(super) fn note_commit(&mut self, records: usize, duration: Duration) {
        if duration < self.timeout / 4 {
            self.current = records.saturating_mul(2).clamp(self.current, self.highest);
        }
    }

    /// If a failed transaction reached its timeout, lowers the limit to the number of records that would have taken
    /// half of the timeout.
    pub(super) fn note_failure(&mut self, records: usize, duration: Duration) {
        if duration < self.timeout {
            return;
        }
        let fitting = records as f64 * self.timeout.div_duration_f64(duration) / 2.0;
        self.current = (fitting as usize).max(1);

        let timeout = self.timeout;
        if records == 1 {
            tracing::warn!(?duration, ?timeout, "a transaction with one record timed out; raise transaction_timeout");
        } else {
            tracing::warn!(records, ?timeout, limit = self.current, "a transaction timed out; taking fewer records");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_falls_only_after_a_timeout_and_rises_after_quick_commits() {
        let mut limit = RecordLimit::new(500, Duration::from_secs(60));
        for (records, seconds, expected) in [(500, 59, 500), (500, 120, 125), (10, 60, 5), (1, 600, 1)] {
            limit.note_failure(records, Duration::from_secs(seconds));
            assert_eq!(limit.current(), expected);
        }
        for (records, seconds, expected) in [(1, 30, 1), (1, 1, 2), (2, 1, 4), (1, 1, 4), (400, 1, 500)] {
            limit.note_commit(records, Duration::from_secs(seconds));
            assert_eq!(limit.current(), expected);
        }
    }
}
