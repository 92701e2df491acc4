//! The failed records that a queue keeps. They are outside the window, so that they hold back no others.

use std::collections::BTreeMap;

use crate::delayed_budget::DelayedBudget;
use crate::queue::{FailedRange, MAX_FAILED_RANGES};

/// The ranges of failed records of a queue, and their changes that the coordinator has not confirmed yet.
///
/// Invariant: the ranges do not overlap.
pub(super) struct Failed {
    by_first: BTreeMap<i64, FailedRange>,
    /// The first offsets of the ranges that have changed since the last confirmed save, with the number of that change.
    unsaved: BTreeMap<i64, u64>,
    budget: DelayedBudget,
}

impl Failed {
    pub(super) fn load(ranges: Vec<FailedRange>, budget: DelayedBudget) -> Self {
        let by_first = ranges.into_iter().map(|range| (range.first, range)).collect();
        Self { by_first, unsaved: BTreeMap::new(), budget }
    }

    /// Returns the ranges that a save must set, and the first offsets of those that it must remove (queue rule 2).
    pub(super) fn save(&self) -> (Vec<FailedRange>, Vec<i64>) {
        let changed = self.unsaved.keys().filter_map(|first| self.by_first.get(first)).cloned();
        let removed = self.unsaved.keys().filter(|first| !self.by_first.contains_key(first)).copied();
        (changed.collect(), removed.collect())
    }

    /// Records that the coordinator has stored all changes up to the change number `change`.
    pub(super) fn confirm(&mut self, change: u64) {
        self.unsaved.retain(|_, unsaved| *unsaved > change);
    }

    /// Adds records, and joins them with neighbours that have failed in the same way.
    pub(super) fn insert(&mut self, mut range: FailedRange, change: u64) {
        self.cut(range.first, range.last, change);

        if let Some((&first, before)) = self.by_first.range(..range.first).next_back()
            && are_alike(before, &range)
        {
            range.first = first;
            range.failed_at = range.failed_at.max(before.failed_at);
        }
        if let Some(after) = self.by_first.get(&(range.last + 1))
            && are_alike(&range, after)
        {
            let after_first = after.first;
            range.last = after.last;
            range.failed_at = range.failed_at.max(after.failed_at);
            self.take(after_first, change);
        }

        self.set(range, change);
        self.limit(change);
    }

    /// Counts the records below an offset. A merged range that reaches beyond it may count too many.
    pub(super) fn count_below(&self, offset: i64) -> u64 {
        let parts = self.by_first.range(..offset).filter_map(|(_, range)| range.within(0, offset - 1));
        parts.map(|part| part.records().unsigned_abs()).sum()
    }

    /// Forgets the records between two offsets. Returns whether there were any.
    pub(super) fn remove(&mut self, first: i64, last: i64, change: u64) -> bool {
        let had_records = self.cut(first, last, change);
        if had_records {
            self.limit(change);
        }
        had_records
    }

    fn cut(&mut self, first: i64, last: i64, change: u64) -> bool {
        let overlapping = self.by_first.range(..=last).rev().take_while(|(_, range)| range.last >= first);
        let overlapping: Vec<i64> = overlapping.map(|(first, _)| *first).collect();
        for &start in &overlapping {
            let range = self.take(start, change);
            let before = range.within(range.first, first.saturating_sub(1));
            let after = range.within(last.saturating_add(1), range.last);
            for part in before.into_iter().chain(after) {
                self.set(part, change);
            }
        }
        !overlapping.is_empty()
    }

    /// Merges the oldest ranges while there are too many. If the node is out of memory, it also merges the oldest two,
    /// so that the number of ranges stops growing.
    fn limit(&mut self, change: u64) {
        if !self.budget.allows_more(self.by_first.len()) {
            self.merge_oldest(change);
        }
        while self.by_first.len() > MAX_FAILED_RANGES {
            self.merge_oldest(change);
        }
    }

    fn merge_oldest(&mut self, change: u64) {
        let mut ranges = self.by_first.values();
        let (Some(oldest), Some(next)) = (ranges.next(), ranges.next()) else { return };
        let merged = oldest.merge(next);
        self.take(next.first, change);
        self.set(merged, change);
    }

    fn set(&mut self, range: FailedRange, change: u64) {
        self.unsaved.insert(range.first, change);
        self.by_first.insert(range.first, range);
    }

    fn take(&mut self, first: i64, change: u64) -> FailedRange {
        self.unsaved.insert(first, change);
        self.by_first.remove(&first).expect("the caller has found the range")
    }
}

/// Whether a range directly follows another, and has failed in the same way.
fn are_alike(before: &FailedRange, after: &FailedRange) -> bool {
    before.last + 1 == after.first
        && before.attempts == after.attempts
        && before.reason == after.reason
        && !before.is_merged()
        && !after.is_merged()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(offset: i64) -> FailedRange {
        FailedRange { first: offset, last: offset, ..FailedRange::default() }
    }

    #[test]
    fn beyond_the_limit_the_oldest_ranges_are_merged_and_no_record_is_forgotten() {
        let mut failed = Failed::load(Vec::new(), DelayedBudget::default());
        let count = MAX_FAILED_RANGES as i64 + 5;
        for number in 0..count {
            failed.insert(record(2 * number), 1);
        }

        let (ranges, _) = failed.save();
        assert_eq!(ranges.len(), MAX_FAILED_RANGES);
        assert_eq!((ranges[0].first, ranges[0].last, ranges[0].merged_records), (0, 10, 6));
        assert_eq!(ranges.iter().map(FailedRange::records).sum::<i64>(), count);

        assert!(failed.remove(0, i64::MAX, 2));
        assert_eq!(failed.save().0, []);
    }
}
