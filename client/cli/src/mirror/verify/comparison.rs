//! Compares the records of one partition in both clusters, in the order of their offsets.
//!
//! Records with the same offset must be equal. Each side compacts at its own time, so in a compacted topic a record may be on one
//! side only, as long as each key has the same last value.

use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};

use highwater_client::ConsumerRecord;

/// The most keys of a compacted partition. Each takes up to 60 bytes.
const MAX_KEYS: usize = 50_000_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Side {
    Source,
    Here,
}

/// The running result of comparing one partition between the source and this cluster.
#[derive(Default)]
pub(super) struct Comparison {
    /// The records that are equal on both sides.
    pub(super) equal: u64,
    pub(super) differences: u64,
    /// The lowest offset with a difference, and what differs. It quotes no record.
    pub(super) first_difference: Option<(i64, String)>,
    is_compacted: bool,
    /// For the hash of each key, the offset of its last value on each side.
    last_values: HashMap<u64, [i64; 2]>,
    hasher: RandomState,
}

/// In `last_values`: the side lacks the key, or has its tombstone.
const ABSENT: i64 = -1;

impl Comparison {
    pub(super) fn new(is_compacted: bool) -> Self {
        Self { is_compacted, ..Self::default() }
    }

    /// Adds an offset at which both sides have a record.
    pub(super) fn add_pair(&mut self, source: &ConsumerRecord, here: &ConsumerRecord) -> Result<(), String> {
        let parts = [
            ("key", source.key == here.key),
            ("value", source.value == here.value),
            ("timestamp", (source.timestamp, source.is_log_append_time) == (here.timestamp, here.is_log_append_time)),
            ("headers", source.headers == here.headers),
        ];
        match parts.into_iter().find(|(_, is_equal)| !is_equal) {
            Some((part, _)) => self.differ(source.offset, || format!("the records differ in their {part}")),
            None => self.equal += 1,
        }
        if self.is_compacted {
            self.remember(source, &[Side::Source, Side::Here])?;
        }
        Ok(())
    }

    /// Adds a record that the other side lacks.
    pub(super) fn add_single(&mut self, side: Side, record: &ConsumerRecord) -> Result<(), String> {
        if self.is_compacted {
            return self.remember(record, &[side]);
        }
        self.differ(record.offset, || format!("the record is only {}", side.place()));
        Ok(())
    }

    /// Forgets the keys that agree, and those below an offset that one side has deleted meanwhile. Returns whether some are left.
    pub(super) fn keep_open_keys(&mut self, log_start: i64) -> bool {
        self.last_values.retain(|_, [source, here]| source != here && *source.max(here) >= log_start);
        !self.last_values.is_empty()
    }

    /// Adds a record after the compared range. It may have replaced a value that the other side still has.
    pub(super) fn add_later(&mut self, record: &ConsumerRecord) {
        self.last_values.remove(&self.hasher.hash_one(&record.key));
    }

    /// Ends the comparison of a compacted partition, counting each key whose last values still disagree as a
    /// difference.
    pub(super) fn finish(&mut self) {
        for [source, here] in std::mem::take(&mut self.last_values).into_values() {
            let side = if source > here { Side::Source } else { Side::Here };
            self.differ(source.max(here), || format!("the record is the last value of its key only {}", side.place()));
        }
    }

    pub(super) fn differ(&mut self, offset: i64, what: impl FnOnce() -> String) {
        self.differences += 1;
        if self.first_difference.as_ref().is_none_or(|(first, _)| offset < *first) {
            self.first_difference = Some((offset, what()));
        }
    }

    fn remember(&mut self, record: &ConsumerRecord, sides: &[Side]) -> Result<(), String> {
        // Compaction removes records without a key.
        if record.key.is_none() {
            return Ok(());
        }
        if self.last_values.len() >= MAX_KEYS {
            return Err(format!("the partition has more than {MAX_KEYS} keys, which is the limit of this command"));
        }
        let offsets = self.last_values.entry(self.hasher.hash_one(&record.key)).or_insert([ABSENT; 2]);
        for side in sides {
            offsets[*side as usize] = if record.value.is_some() { record.offset } else { ABSENT };
        }
        Ok(())
    }
}

impl Side {
    pub(super) fn place(self) -> &'static str {
        match self {
            Self::Source => "at the source",
            Self::Here => "here",
        }
    }
}

#[cfg(test)]
mod tests {
    use highwater_client::Compression;

    use super::*;

    /// `k=v` is a record, `k=` a tombstone, and `-` an offset without a record.
    fn records(log: &str) -> Vec<Option<ConsumerRecord>> {
        let record = |(offset, word): (i64, &str)| {
            let (key, value) = word.split_once('=')?;
            Some(ConsumerRecord {
                topic: "t".into(),
                partition: 0,
                leader_epoch: 0,
                offset,
                timestamp: 0,
                is_log_append_time: false,
                compression: Compression::None,
                key: Some(key.to_owned().into()),
                value: (!value.is_empty()).then(|| value.to_owned().into()),
                headers: Vec::new(),
            })
        };
        (0..).zip(log.split(' ')).map(record).collect()
    }

    /// Compares two logs as far as the shorter one goes, and returns the first difference.
    fn check(is_compacted: bool, source: &str, here: &str) -> String {
        let mut comparison = Comparison::new(is_compacted);
        let source = records(source);
        let here = records(here);
        for pair in source.iter().zip(&here) {
            match pair {
                (Some(source), Some(here)) => comparison.add_pair(source, here),
                (Some(record), None) => comparison.add_single(Side::Source, record),
                (None, Some(record)) => comparison.add_single(Side::Here, record),
                (None, None) => Ok(()),
            }
            .expect("few keys");
        }
        comparison.keep_open_keys(0);
        source.iter().skip(here.len()).flatten().for_each(|record| comparison.add_later(record));
        comparison.finish();
        comparison.first_difference.map(|(offset, what)| format!("{offset}: {what}")).unwrap_or_default()
    }

    #[test]
    fn every_record_must_be_on_both_sides() {
        assert_eq!(check(false, "a=1 - b=", "a=1 - b="), "");
        assert_eq!(check(false, "a=1 a=2", "- a=2"), "0: the record is only at the source");
        assert_eq!(check(false, "a=1 - c=1", "a=1 b=1 c=2"), "1: the record is only here");
        assert_eq!(check(false, "a=1", "a="), "0: the records differ in their value");
    }

    #[test]
    fn compaction_at_different_times_is_no_difference() {
        for (source, here) in [
            ("- b=1 a=2", "a=1 b=1 a=2"),
            ("a=1 a= b=1", "- - b=1"),
            ("- a= b=1", "a=1 a= b=1"),
            ("- b=1 a=2", "a=1 b=1"),
        ] {
            assert_eq!(check(true, source, here), "", "{source} | {here}");
        }
    }

    #[test]
    fn a_lost_value_or_tombstone_is_a_difference() {
        let only = |offset, place| format!("{offset}: the record is the last value of its key only {place}");
        assert_eq!(check(true, "a=1 a=2", "a=1 -"), only(1, "at the source"));
        assert_eq!(check(true, "a=1 a=", "a=1 -"), only(0, "here"));
        assert_eq!(check(true, "- - b=1", "a=1 - b=1"), only(0, "here"));
        assert_eq!(check(true, "a=1 a=2", "a=0 a=2"), "0: the records differ in their value");
    }
}
