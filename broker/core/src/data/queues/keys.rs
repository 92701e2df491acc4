//! The keys of an ordered queue's records, and whose turn it is for each key. None of this is stored: a leader learns the
//! keys from the batches that it reads.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};

use crate::queue::{KeyHash, Read, RecordKey};

/// One line of records for each key. A record joins its line when the queue's end passes it, and leaves it once a
/// confirmed save says that it is finished (queue rule 12). Records without a key are in no line.
///
/// Invariant: each record in `by_offset` either has its key's turn or is waiting, and no record is waiting for a key
/// without a turn. No record is both in a line and unknown.
#[derive(Default)]
pub(super) struct Keys {
    /// The key of each record that is in a line.
    by_offset: BTreeMap<i64, KeyHash>,
    /// The first record of each line. It keeps its turn even if an earlier record is resent, because it may be locked.
    turns: BTreeMap<KeyHash, i64>,
    /// The other records of each line.
    waiting: BTreeSet<(KeyHash, i64)>,
    /// The records below the queue's end whose keys have yet to be read.
    unknown: BTreeSet<i64>,
    /// The keys of records from the queue's end on, so that a batch is not decoded again for each take.
    ahead: BTreeMap<i64, RecordKey>,
    /// The records that are finished, but not saved as such, with the number of that change.
    unsaved: BTreeMap<i64, u64>,
}

/// Whether the order of keys allows a record to be handed out.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Turn {
    Now,
    /// Another record of its key comes first.
    Later,
    /// Its key, or that of an earlier unfinished record, has to be read first.
    Unknown,
}

impl Keys {
    /// Returns the turn of a record below the queue's end.
    pub(super) fn turn_of_unfinished(&self, offset: i64) -> Turn {
        if self.first_unknown().is_some_and(|unknown| unknown <= offset) {
            Turn::Unknown
        } else if self.is_waiting(offset) {
            Turn::Later
        } else {
            Turn::Now
        }
    }

    /// Returns the turn of the record at the queue's end.
    pub(super) fn turn_of_new(&self, end: i64) -> Turn {
        if !self.unknown.is_empty() {
            return Turn::Unknown;
        }
        match self.ahead.get(&end) {
            None | Some(RecordKey::Unread) => Turn::Unknown,
            Some(RecordKey::Hash(key)) if self.turns.contains_key(key) => Turn::Later,
            Some(RecordKey::Hash(_) | RecordKey::Absent) => Turn::Now,
        }
    }

    /// Whether a record below the queue's end waits for its turn, or for its key to be read.
    pub(super) fn holds_back(&self, offset: i64) -> bool {
        self.unknown.contains(&offset) || self.is_waiting(offset)
    }

    /// Returns all records for which [`Self::holds_back`] is true.
    pub(super) fn held_back(&self) -> impl Iterator<Item = i64> {
        self.waiting.iter().map(|(_, offset)| *offset).chain(self.unknown.iter().copied())
    }

    pub(super) fn first_unknown(&self) -> Option<i64> {
        self.unknown.first().copied()
    }

    /// Returns the last record within a range whose key has yet to be read.
    pub(super) fn last_unknown(&self, offsets: Range<i64>) -> Option<i64> {
        self.unknown.range(offsets).next_back().copied()
    }

    /// Returns the offset from which on a read has to decode keys.
    pub(super) fn first_unread(&self, end: i64) -> i64 {
        if let Some(unknown) = self.first_unknown() {
            return unknown;
        }
        match self.ahead.last_key_value() {
            Some((last, _)) if self.ahead.contains_key(&end) => last + 1,
            _ => end,
        }
    }

    /// Returns the record that has the turn in the longest line, if any record is waiting.
    pub(super) fn first_of_longest_line(&self) -> Option<i64> {
        let mut lengths: BTreeMap<KeyHash, usize> = BTreeMap::new();
        for (key, _) in &self.waiting {
            *lengths.entry(*key).or_default() += 1;
        }
        let (key, _) = lengths.into_iter().max_by_key(|(_, length)| *length)?;
        self.turns.get(&key).copied()
    }

    /// Notes a record below the queue's end that is unfinished, or has become so again.
    pub(super) fn add_unfinished(&mut self, offset: i64) {
        self.unsaved.remove(&offset);
        if !self.by_offset.contains_key(&offset) {
            self.unknown.insert(offset);
        }
    }

    /// Puts the record at the queue's end into its line. Its turn must be known.
    pub(super) fn add_new(&mut self, end: i64) {
        let key = self.ahead.remove(&end).expect("a record is taken only after its key was read (queue rule 12)");
        self.join(end, key);
    }

    /// Puts the unknown records whose keys a read has found into their lines. Returns those that need not wait.
    pub(super) fn learn_unknown(&mut self, read: &Read) -> Vec<i64> {
        let mut free = Vec::new();
        // Only in ascending order, because the first record to join a line gets the turn.
        while let Some(offset) = self.first_unknown() {
            let key = read.key_at(offset);
            if key == RecordKey::Unread {
                break;
            }

            self.unknown.remove(&offset);
            self.join(offset, key);
            if !self.is_waiting(offset) {
                free.push(offset);
            }
        }
        free
    }

    /// Remembers the keys that a read has found within `offsets`, which begin at the queue's end.
    pub(super) fn learn_ahead(&mut self, read: &Read, offsets: Range<i64>) {
        while self.ahead.first_key_value().is_some_and(|(offset, _)| *offset < offsets.start) {
            self.ahead.pop_first();
        }

        for run in read.runs.iter().filter(|run| run.key != RecordKey::Unread) {
            for offset in offsets.start.max(run.first)..offsets.end.min(run.last + 1) {
                self.ahead.insert(offset, run.key);
            }
        }
    }

    /// Stops waiting for the keys of records that the log no longer has. Returns these records.
    pub(super) fn forget_unknown_below(&mut self, log_start: i64) -> Vec<i64> {
        self.unknown.extract_if(..log_start, |_| true).collect()
    }

    /// Notes that the change with the number `change` has finished these records.
    pub(super) fn finish(&mut self, offsets: RangeInclusive<i64>, change: u64) {
        let in_lines = self.by_offset.range(offsets.clone()).map(|(offset, _)| offset);
        for offset in in_lines.chain(self.unknown.range(offsets)) {
            self.unsaved.insert(*offset, change);
        }
    }

    /// Notes that the coordinator has all changes up to this one. Returns the records that have got their key's turn.
    pub(super) fn confirm(&mut self, change: u64) -> Vec<i64> {
        let saved = self.unsaved.extract_if(.., |_, unsaved| *unsaved <= change);
        let saved: Vec<i64> = saved.map(|(offset, _)| offset).collect();
        saved.into_iter().filter_map(|offset| self.leave(offset)).collect()
    }

    /// Panics unless each record with a turn can move on, or waits only for a save. Otherwise its key would be stuck for
    /// ever.
    pub(super) fn check_invariants(&self, can_move_on: impl Fn(i64) -> bool) {
        assert_eq!(self.by_offset.len(), self.turns.len() + self.waiting.len(), "a record is in no line, or in two");
        for (key, offset) in &self.waiting {
            assert!(self.turns.contains_key(key), "offset {offset} waits for nothing");
        }
        for offset in self.turns.values() {
            assert!(can_move_on(*offset) || self.unsaved.contains_key(offset), "offset {offset} keeps its key's turn");
        }
    }

    fn is_waiting(&self, offset: i64) -> bool {
        self.by_offset.get(&offset).is_some_and(|key| self.waiting.contains(&(*key, offset)))
    }

    fn join(&mut self, offset: i64, key: RecordKey) {
        let RecordKey::Hash(key) = key else { return };
        self.by_offset.insert(offset, key);
        let turn = *self.turns.entry(key).or_insert(offset);
        if turn != offset {
            self.waiting.insert((key, offset));
        }
    }

    /// Forgets a finished record. If it had its key's turn, returns the record that has the turn now.
    fn leave(&mut self, offset: i64) -> Option<i64> {
        self.unknown.remove(&offset);
        let key = self.by_offset.remove(&offset)?;
        if self.waiting.remove(&(key, offset)) {
            return None;
        }

        self.turns.remove(&key);
        let (_, next) = *self.waiting.range((key, i64::MIN)..=(key, i64::MAX)).next()?;
        self.waiting.remove(&(key, next));
        self.turns.insert(key, next);
        Some(next)
    }
}
