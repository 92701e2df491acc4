//! Types for the numbers that several crates use, so that they cannot be confused.

use uuid::Uuid;

/// A partition: its topic's id and its number.
pub type PartitionId = (Uuid, i32);

/// Kafka's offset: counts the records of a partition.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Offset(pub i64);

/// A Raft index: counts the entries of a log from 1. 0 means before the first entry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Index(pub u64);

/// A partition's Raft term, which Kafka calls leader epoch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct LeaderEpoch(pub i32);

/// Identifies a committed entry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct EntryId {
    /// The entry's index.
    pub index: Index,
    /// The term in which the entry was proposed.
    pub term: LeaderEpoch,
}

/// Orders the decisions of transactions: the entry in which a coordinator decided one. A later decision about the same
/// transactional id has a greater number, whichever node made it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct DecisionNumber {
    /// The term of the entry. It is compared first.
    pub term: LeaderEpoch,
    /// The index of the entry.
    pub index: Index,
}

/// Kafka's timestamp: milliseconds since the Unix epoch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Timestamp(pub i64);

/// Milliseconds of a monotonic clock that starts at 0 with the process or the simulation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Monotonic(pub u64);

impl Index {
    /// Returns the next index.
    pub fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

impl From<EntryId> for DecisionNumber {
    fn from(entry: EntryId) -> Self {
        Self { term: entry.term, index: entry.index }
    }
}

impl Monotonic {
    /// Returns the instant `ms` milliseconds later.
    pub fn after_ms(self, ms: u64) -> Self {
        Self(self.0.saturating_add(ms))
    }
}
