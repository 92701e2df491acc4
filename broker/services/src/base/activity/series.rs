//! What a client, a topic or a partition has used in the last seconds and in the last minutes, in constant memory.

use std::ops::AddAssign;

/// The slots for current rates cover the last 20 to 25 s.
const RECENT_SLOTS: usize = 5;
const RECENT_SLOT_MS: u64 = 5_000;
/// The slots for totals cover the last 5 to 6 minutes.
const TOTAL_SLOTS: usize = 6;
const TOTAL_SLOT_MS: u64 = 60_000;
/// When rows are ranked, a request counts as much as this many bytes. So do an error and a millisecond of throttling.
const REQUEST_WEIGHT: u64 = 1024;

/// Counts of what was used in some period.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Usage {
    pub(super) bytes_in: u64,
    pub(super) bytes_out: u64,
    pub(super) requests: u64,
    pub(super) errors: u64,
    pub(super) throttled_ms: u64,
}

/// The usage of the last seconds, and that of the last minutes, which includes it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Summary {
    pub(super) recent: Usage,
    pub(super) total: Usage,
}

/// Usage over time, in two rings of slots. Writers clear the slots that have expired, so no timer is needed. All times
/// count from the start of the node.
#[derive(Clone, Default)]
pub(super) struct Series {
    /// The time of the last change.
    last_ms: u64,
    recent: [Usage; RECENT_SLOTS],
    total: [Usage; TOTAL_SLOTS],
}

impl AddAssign for Usage {
    fn add_assign(&mut self, other: Self) {
        self.bytes_in += other.bytes_in;
        self.bytes_out += other.bytes_out;
        self.requests += other.requests;
        self.errors += other.errors;
        self.throttled_ms += other.throttled_ms;
    }
}

impl Usage {
    fn weight(self) -> u64 {
        self.bytes_in + self.bytes_out + (self.requests + self.errors + self.throttled_ms) * REQUEST_WEIGHT
    }

    fn without(self, part: Self) -> Self {
        Self {
            bytes_in: self.bytes_in.saturating_sub(part.bytes_in),
            bytes_out: self.bytes_out.saturating_sub(part.bytes_out),
            requests: self.requests.saturating_sub(part.requests),
            errors: self.errors.saturating_sub(part.errors),
            throttled_ms: self.throttled_ms.saturating_sub(part.throttled_ms),
        }
    }
}

impl AddAssign for Summary {
    fn add_assign(&mut self, other: Self) {
        self.recent += other.recent;
        self.total += other.total;
    }
}

impl Summary {
    /// Returns the number by which rows are ranked. It is proportional to the current rate plus the average rate of the
    /// last minutes, so that both a new flood and one that has just ended stand out.
    pub(super) fn weight(&self) -> u64 {
        let factor = covered_ms(TOTAL_SLOTS, TOTAL_SLOT_MS) / covered_ms(RECENT_SLOTS, RECENT_SLOT_MS);
        self.recent.weight() * factor + self.total.weight()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.total == Usage::default()
    }

    /// Returns what remains if a part of this usage is taken away.
    pub(super) fn without(self, part: Self) -> Self {
        Self { recent: self.recent.without(part.recent), total: self.total.without(part.total) }
    }
}

impl Series {
    pub(super) fn add(&mut self, now_ms: u64, usage: Usage) {
        self.advance(now_ms);
        self.recent[(self.last_ms / RECENT_SLOT_MS) as usize % RECENT_SLOTS] += usage;
        self.total[(self.last_ms / TOTAL_SLOT_MS) as usize % TOTAL_SLOTS] += usage;
    }

    /// Adds all usage of another series, each part at its own time.
    pub(super) fn merge(&mut self, mut other: Self) {
        self.advance(other.last_ms);
        other.advance(self.last_ms);
        let slots = self.recent.iter_mut().chain(&mut self.total);
        for (slot, usage) in slots.zip(other.recent.into_iter().chain(other.total)) {
            *slot += usage;
        }
    }

    pub(super) fn summary(&self, now_ms: u64) -> Summary {
        let mut series = self.clone();
        series.advance(now_ms);
        Summary { recent: sum(&series.recent), total: sum(&series.total) }
    }

    /// Returns how long ago usage was last added.
    pub(super) fn idle_ms(&self, now_ms: u64) -> u64 {
        now_ms.saturating_sub(self.last_ms)
    }

    fn advance(&mut self, now_ms: u64) {
        // Another thread may have read the clock later, and got the lock earlier.
        if now_ms > self.last_ms {
            clear(&mut self.recent, self.last_ms / RECENT_SLOT_MS, now_ms / RECENT_SLOT_MS);
            clear(&mut self.total, self.last_ms / TOTAL_SLOT_MS, now_ms / TOTAL_SLOT_MS);
            self.last_ms = now_ms;
        }
    }
}

/// Returns the time that [`Summary::recent`] covers.
pub(super) fn recent_seconds(now_ms: u64) -> f64 {
    let period_ms = covered_ms(RECENT_SLOTS, RECENT_SLOT_MS) + now_ms % RECENT_SLOT_MS;
    period_ms.min(now_ms).max(1000) as f64 / 1000.0
}

/// Returns the time that a ring covers when its newest slot begins.
fn covered_ms(slots: usize, slot_ms: u64) -> u64 {
    (slots as u64 - 1) * slot_ms
}

/// Empties the slots of a ring for the periods after `last`, up to and including `now`.
fn clear(slots: &mut [Usage], last: u64, now: u64) {
    let length = slots.len();
    for period in (last..now).take(length) {
        slots[(period + 1) as usize % length] = Usage::default();
    }
}

fn sum(slots: &[Usage]) -> Usage {
    let mut sum = Usage::default();
    for usage in slots {
        sum += *usage;
    }
    sum
}

#[cfg(test)]
mod tests {
    use super::*;

    fn requests(series: &Series, now_ms: u64) -> (u64, u64) {
        let summary = series.summary(now_ms);
        (summary.recent.requests, summary.total.requests)
    }

    fn one_request(now_ms: u64) -> Series {
        let mut series = Series::default();
        series.add(now_ms, Usage { requests: 1, ..Usage::default() });
        series
    }

    #[test]
    fn usage_counts_for_twenty_seconds_in_rates_and_for_five_minutes_in_totals() {
        let series = one_request(59_999);
        assert_eq!(requests(&series, 79_999), (1, 1));
        assert_eq!(requests(&series, 80_000), (0, 1));
        assert_eq!(requests(&series, 359_999), (0, 1));
        assert_eq!(requests(&series, 360_000), (0, 0));
        assert_eq!(requests(&series, 86_400_000), (0, 0));
    }

    #[test]
    fn merged_usage_keeps_its_time() {
        for (first_ms, second_ms) in [(1_000, 100_000), (100_000, 1_000)] {
            let mut series = one_request(first_ms);
            series.merge(one_request(second_ms));
            assert_eq!(requests(&series, 100_000), (1, 2));
            assert_eq!(requests(&series, 360_000), (0, 1));
        }
    }
}
