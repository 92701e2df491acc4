//! Effects: what one machine wants done in another partition. The node carries them there, repeats them until there is an
//! answer, and submits the answer to the machine as an ordinary request.

use std::sync::Arc;

use highwater_protocol::ids::{DecisionNumber, LeaderEpoch, Offset};
use highwater_protocol::records::marker::Marker;
use uuid::Uuid;

/// A producer id with an epoch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Pair {
    /// Producer id.
    pub id: i64,
    /// Producer epoch.
    pub epoch: i16,
}

/// A transaction that is open in a partition, as its leader saw it at one moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OpenTransaction {
    /// The producer.
    pub producer: Pair,
    /// The offset of its first batch.
    pub first_offset: Offset,
    /// The leader's term.
    pub(crate) term: LeaderEpoch,
    /// The end of the log at that moment.
    pub(crate) log_end: Offset,
}

/// An effect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Effect {
    /// Asks the coordinator of a transaction for its consent to write here.
    Enrol(Enrol),
    /// Ends a transaction in its partitions.
    SendMarks(SendMarks),
    /// Logs that the coordinator has aborted the transaction of an id, and why. Its producer learns only that it is fenced.
    LogAbort(Arc<str>, &'static str),
}

/// Identifies a question of one leader.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct QuestionId {
    /// The term of the leader.
    pub term: LeaderEpoch,
    /// Number of the question in this term.
    pub number: u64,
}

/// Asks whether this partition belongs to an open transaction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Enrol {
    /// Names the question in the answer.
    pub question: QuestionId,
    /// The transactional id, which decides who the coordinator is.
    pub transactional_id: Arc<str>,
    /// The producer.
    pub producer: Pair,
    /// Whether the coordinator adds the partition to the transaction. Otherwise the client has done so.
    pub adds: bool,
}

/// The end of a transaction in one partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Mark {
    /// The producer whose transaction ends.
    pub ends: Pair,
    /// The producer's epoch from now on.
    pub epoch: i16,
    /// The result.
    pub result: Marker,
    /// The coordinator's decision.
    pub decision: DecisionNumber,
    /// The coordinator's term, for consumers.
    pub coordinator_epoch: i32,
}

/// A partition on the list of a transaction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ListedPartition {
    /// Topic name, for clients and tools.
    pub topic: Arc<str>,
    /// Topic id.
    pub topic_id: Uuid,
    /// Partition number.
    pub partition: i32,
    /// Index of a controller's image that had the topic. Only an image that is as new can say that it was deleted.
    pub listed_at: u64,
}

/// Ends a transaction in other partitions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SendMarks {
    /// The transactional id, for the answer.
    pub transactional_id: Arc<str>,
    /// What to tell the partitions.
    pub mark: Mark,
    /// The partitions that have not answered yet.
    pub partitions: Vec<ListedPartition>,
}
