//! Every record that was sent, what became of it, and whether its topic still has it.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::topics::Topic;

/// The number of a record in the ledger. The record has it in a header.
pub(super) type Id = usize;
pub(super) const ID_HEADER: &str = "id";

/// What a record holds, and where it belongs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Content {
    pub(super) topic: Topic,
    pub(super) partition: i32,
    pub(super) key: String,
    /// `None` for a tombstone.
    pub(super) text: Option<String>,
}

/// What the writer of a record was told.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Outcome {
    /// It has no answer yet, or its transaction is open.
    Waiting,
    Stored {
        offset: i64,
    },
    /// It was rejected, or its transaction was aborted.
    Dropped,
    /// It may be stored.
    Unknown,
}

/// Whether the topic has a stored record now.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Presence {
    Kept,
    Gone,
    /// Compaction may have removed it, or it was on its way while its topic was replaced.
    Either,
}

#[derive(Debug)]
pub(super) struct Entry {
    pub(super) content: Content,
    /// The number of its transaction, if it has one. A topic has one writer with transactions and one without.
    pub(super) transaction: Option<usize>,
    pub(super) outcome: Outcome,
    /// Whether the test has waited for all followers to get it. They then owe it, also if it was removed later.
    pub(super) was_due: bool,
    /// Whether it was on its way while its topic was replaced. It may then be in the old topic, the new one, or both.
    pub(super) met_replacement: bool,
}

#[derive(Default)]
pub(super) struct Ledger {
    pub(super) entries: Vec<Entry>,
    /// Followers have all earlier records that they owe.
    delivered_below: Id,
    /// Earlier records of `Topic::Recreated` were sent before its newest creation had ended.
    recreated_at: Id,
    log_starts: BTreeMap<(Topic, i32), i64>,
    /// The newest record of each key of `Topic::Compacted` that is stored, or may be.
    newest: BTreeMap<String, Id>,
}

impl Ledger {
    /// Returns the id of the next record.
    pub(super) fn end(&self) -> Id {
        self.entries.len()
    }

    pub(super) fn add(&mut self, content: Content, transaction: Option<usize>) -> Id {
        let outcome = Outcome::Waiting;
        self.entries.push(Entry { content, transaction, outcome, was_due: false, met_replacement: false });
        self.end() - 1
    }

    pub(super) fn decide(&mut self, id: Id, outcome: Outcome) {
        let entry = &mut self.entries[id];
        entry.outcome = outcome;
        if entry.content.topic == Topic::Compacted && outcome != Outcome::Dropped {
            self.newest.insert(entry.content.key.clone(), id);
        }
    }

    pub(super) fn note_trim(&mut self, topic: Topic, partition: i32, offset: i64) {
        let start = self.log_starts.entry((topic, partition)).or_default();
        *start = offset.max(*start);
    }

    /// Call this once the new `Topic::Recreated` exists.
    pub(super) fn note_recreation(&mut self) {
        self.recreated_at = self.end();
        for entry in &mut self.entries[self.delivered_below..] {
            entry.met_replacement |= entry.content.topic == Topic::Recreated;
        }
    }

    pub(super) fn presence(&self, id: Id) -> Presence {
        let Entry { content, outcome, met_replacement, .. } = &self.entries[id];
        let log_start = self.log_starts.get(&(content.topic, content.partition)).copied();
        let Outcome::Stored { offset } = *outcome else { return Presence::Either };
        match content.topic {
            Topic::Recreated if *met_replacement => Presence::Either,
            Topic::Recreated if id < self.recreated_at => Presence::Gone,
            Topic::Compacted if self.newest[&content.key] != id => Presence::Either,
            _ if log_start.is_some_and(|start| offset < start) => Presence::Gone,
            _ => Presence::Kept,
        }
    }

    /// Returns the ids for which the test has not waited yet.
    pub(super) fn undelivered(&self) -> Range<Id> {
        self.delivered_below..self.end()
    }

    /// Call this once all followers have those of these records that are kept.
    pub(super) fn note_delivery(&mut self, ids: Range<Id>) {
        self.delivered_below = ids.end;
        for id in ids {
            self.entries[id].was_due = self.presence(id) == Presence::Kept;
        }
    }

    /// Returns the partitions that have stored a record from this id on.
    pub(super) fn written_since(&self, first: Id) -> BTreeSet<(Topic, i32)> {
        let stored = self.entries[first..].iter().filter(|entry| matches!(entry.outcome, Outcome::Stored { .. }));
        stored.map(|entry| (entry.content.topic, entry.content.partition)).collect()
    }

    /// Returns the offsets of the stored records of a partition.
    pub(super) fn offsets(&self, topic: Topic, partition: i32) -> Vec<i64> {
        let mut offsets = Vec::new();
        for Entry { content, outcome, .. } in &self.entries {
            if let Outcome::Stored { offset } = outcome
                && (content.topic, content.partition) == (topic, partition)
            {
                offsets.push(*offset);
            }
        }
        offsets
    }

    pub(super) fn count(&self, is_counted: impl Fn(&Entry) -> bool) -> usize {
        self.entries.iter().filter(|entry| is_counted(entry)).count()
    }
}
