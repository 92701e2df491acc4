//! The records that a queue has given up without a dead-letter topic. It keeps their offsets, so that they can be sent
//! again.
//!
//! Wherever a list of them is too long, its oldest ranges are merged into one. That forgets which records between them
//! were finished, and never that a record has failed (queue rule 11).

use prost::Message;

/// The estimated size of a range in a message or an entry, without its reason.
const RANGE_BYTES: usize = 128;

/// Consecutive records that have failed in the same way.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct FailedRange {
    /// First offset.
    #[prost(int64, tag = "1")]
    pub first: i64,
    /// Last offset.
    #[prost(int64, tag = "2")]
    pub last: i64,
    /// How often the records were delivered.
    #[prost(uint32, tag = "3")]
    pub attempts: u32,
    /// When the last of them was given up, in ms since 1970.
    #[prost(int64, tag = "4")]
    pub failed_at: i64,
    /// Why the records were given up.
    #[prost(string, tag = "5")]
    pub reason: String,
    /// For a range that was merged from several, an upper bound on the number of its records that have failed. It is 0
    /// if all records of the range have failed.
    #[prost(int64, tag = "6")]
    pub merged_records: i64,
}

impl FailedRange {
    /// Whether the range was merged from several, so that it may also cover records that have not failed.
    pub fn is_merged(&self) -> bool {
        self.merged_records > 0
    }

    /// Returns how many of the range's records have failed.
    pub fn records(&self) -> i64 {
        if self.is_merged() { self.merged_records } else { self.offsets() }
    }

    /// Returns the part of the range between two offsets, if there is one.
    pub fn within(&self, first: i64, last: i64) -> Option<Self> {
        let mut part = Self { first: self.first.max(first), last: self.last.min(last), ..self.clone() };
        part.merged_records = self.merged_records.min(part.offsets());
        (part.first <= part.last).then_some(part)
    }

    /// Returns one range that covers this range, a later one, and all offsets between them.
    pub(crate) fn merge(&self, later: &Self) -> Self {
        let mut merged = Self {
            first: self.first,
            last: self.last.max(later.last),
            failed_at: self.failed_at.max(later.failed_at),
            ..Self::default()
        };
        merged.merged_records = self.records().saturating_add(later.records()).min(merged.offsets());
        merged
    }

    fn offsets(&self) -> i64 {
        self.last.saturating_sub(self.first).saturating_add(1)
    }
}

/// Returns the newest ranges that fit into `max_bytes`, with all older ranges merged into the first. `ranges` must be
/// in ascending order.
pub(crate) fn shorten<'a>(
    ranges: impl DoubleEndedIterator<Item = &'a FailedRange>,
    max_bytes: usize,
) -> Vec<FailedRange> {
    let mut shortened: Vec<FailedRange> = Vec::new();
    let mut bytes = 0;
    for range in ranges.rev() {
        bytes += RANGE_BYTES + range.reason.len();
        match shortened.last_mut() {
            Some(oldest) if bytes > max_bytes => *oldest = range.merge(oldest),
            _ => shortened.push(range.clone()),
        }
    }
    shortened.reverse();
    shortened
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shortened_list_covers_every_failed_record() {
        let ranges = [0, 10, 20, 30].map(|first| FailedRange { first, last: first + 1, ..FailedRange::default() });
        let check = |max_ranges: usize, expected: &[(i64, i64, i64)]| {
            let shortened = shorten(ranges.iter(), max_ranges * RANGE_BYTES);
            let found = shortened.iter().map(|range| (range.first, range.last, range.merged_records));
            assert_eq!(found.collect::<Vec<_>>(), expected);
        };
        check(4, &[(0, 1, 0), (10, 11, 0), (20, 21, 0), (30, 31, 0)]);
        check(2, &[(0, 21, 6), (30, 31, 0)]);
        check(0, &[(0, 31, 8)]);
    }
}
