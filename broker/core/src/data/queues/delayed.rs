//! The records of a queue that wait for their time. They are outside the window, so that they hold back no others.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeBounds;

use crate::delayed_budget::DelayedBudget;
use crate::queue::{DelayedRecord, MAX_DELAYED};

/// The delayed records of a queue, and their changes that the coordinator has not confirmed yet.
pub(super) struct Delayed {
    by_offset: BTreeMap<i64, DelayedRecord>,
    /// The due time and the offset of each record that is not parked.
    by_time: BTreeSet<(i64, i64)>,
    /// The offsets that were added or removed since the last confirmed save, with the number of that change.
    unsaved: BTreeMap<i64, u64>,
    budget: DelayedBudget,
}

impl Delayed {
    pub(super) fn load(records: Vec<DelayedRecord>, budget: DelayedBudget) -> Self {
        Self {
            by_time: records.iter().map(|record| (record.not_before, record.offset)).collect(),
            by_offset: records.into_iter().map(|record| (record.offset, record)).collect(),
            unsaved: BTreeMap::new(),
            budget,
        }
    }

    /// Returns the records that a save must add, and the offsets that it must remove (queue rule 2).
    pub(super) fn save(&self) -> (Vec<DelayedRecord>, Vec<i64>) {
        let added = self.unsaved.keys().filter_map(|offset| self.by_offset.get(offset)).copied();
        let removed = self.unsaved.keys().filter(|offset| !self.by_offset.contains_key(offset)).copied();
        (added.collect(), removed.collect())
    }

    /// Notes that the coordinator has all changes up to this one.
    pub(super) fn confirm(&mut self, change: u64) {
        self.unsaved.retain(|_, unsaved| *unsaved > change);
    }

    pub(super) fn unsaved(&self) -> usize {
        self.unsaved.len()
    }

    /// Whether no more records may be delayed.
    pub(super) fn is_full(&self) -> bool {
        let records = self.by_offset.len();
        records >= MAX_DELAYED || !self.budget.allows_more(records)
    }

    pub(super) fn has(&self, offset: i64) -> bool {
        self.by_offset.contains_key(&offset)
    }

    /// Returns the time and the offset of the record that is due first.
    pub(super) fn next(&self) -> Option<(i64, i64)> {
        self.by_time.first().copied()
    }

    /// Returns the first offsets within a range.
    pub(super) fn within(&self, offsets: impl RangeBounds<i64>, limit: usize) -> Vec<i64> {
        self.by_offset.range(offsets).map(|(offset, _)| *offset).take(limit).collect()
    }

    pub(super) fn insert(&mut self, record: DelayedRecord, change: u64) {
        self.remove(record.offset, change);
        self.by_offset.insert(record.offset, record);
        self.by_time.insert((record.not_before, record.offset));
        self.unsaved.insert(record.offset, change);
    }

    /// Hides a record from [`Self::next`] until it is unparked. It stays delayed, so there is nothing to save.
    pub(super) fn park(&mut self, offset: i64) {
        if let Some(record) = self.by_offset.get(&offset) {
            self.by_time.remove(&(record.not_before, offset));
        }
    }

    pub(super) fn unpark(&mut self, offset: i64) {
        if let Some(record) = self.by_offset.get(&offset) {
            self.by_time.insert((record.not_before, offset));
        }
    }

    /// Whether a record is delayed, and not parked.
    pub(super) fn is_scheduled(&self, offset: i64) -> bool {
        self.by_offset.get(&offset).is_some_and(|record| self.by_time.contains(&(record.not_before, offset)))
    }

    /// Ends the back-off of all records that wait for a retry, so that they are due now. The change is saved only as
    /// each record leaves the delayed set, so that the size of a save does not grow with their number.
    pub(super) fn end_backoffs(&mut self) {
        for record in self.by_offset.values_mut().filter(|record| record.attempts > 0) {
            self.by_time.remove(&(record.not_before, record.offset));
            record.not_before = 0;
            self.by_time.insert((0, record.offset));
        }
    }

    pub(super) fn remove(&mut self, offset: i64, change: u64) -> Option<DelayedRecord> {
        let record = self.by_offset.remove(&offset)?;
        self.by_time.remove(&(record.not_before, offset));
        self.unsaved.insert(offset, change);
        Some(record)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_memory_only_small_queues_delay_more_records() {
        let budget = DelayedBudget::default();
        let record = |offset| DelayedRecord { offset, ..DelayedRecord::default() };
        let queues = [300, 11].map(|count| Delayed::load((0..count).map(record).collect(), budget.clone()));
        assert_eq!(queues.each_ref().map(Delayed::is_full), [false, false]);

        budget.set_used_up(true);
        assert_eq!(queues.each_ref().map(Delayed::is_full), [true, false]);
        budget.set_used_up(false);
        assert_eq!(queues.each_ref().map(Delayed::is_full), [false, false]);
    }
}
