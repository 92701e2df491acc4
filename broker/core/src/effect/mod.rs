//! Effects: what one machine wants done in another partition.
//!
//! A transaction or a queue involves several partitions, but a machine does no I/O, and no thread may hold the locks of
//! two replicas. So a decision returns an effect as a value. The node carries it to the other partition, and submits
//! the answer to the machine as an ordinary request. An effect may be lost or arrive twice: the machine sends it again
//! until there is an answer, and the receiver ignores a repetition.
//!
//! Invariant: an effect leaves only once the entry that it depends on has reached the condition that the machine names.

mod marker;
mod verify;

use std::sync::Arc;

use highwater_protocol::ids::Offset;

pub use self::marker::{ListedPartition, WriteMarker, WriteMarkers};
pub use self::verify::{VerificationId, Verify};
use crate::queue::{DropReason, Origin, QueueId, StoreRequest};

/// Something that a machine asks its node to do outside its own partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Effect {
    /// Asks the coordinator to verify that this partition belongs to a transaction.
    Verify(Verify),
    /// Ends a transaction in its partitions.
    WriteMarkers(WriteMarkers),
    /// Logs that the coordinator has aborted the transaction of a transactional id, and why. The producer learns only
    /// that it is fenced.
    LogAbort(Arc<str>, &'static str),
    /// Asks a group's coordinator to load or save a queue of this partition.
    StoreQueue(StoreRequest),
    /// Tells the leaders of partitions that these queues were reset or deleted. It is sent once: a leader that misses
    /// it learns from its next save (queue rule 6).
    QueuesReplaced(Vec<QueueId>),
    /// Tells the leaders of partitions that these queues have unwritten dead letters, which a new leader does not know.
    DeadLettersWait(Vec<QueueId>),
    /// Asks the node to write the dead letters of a queue. The origin is that of the queue's group.
    WriteDeadLetters(Arc<QueueId>, Origin),
    /// Logs that a queue hands out no new records, because it has reached its limit of delayed records.
    LogFullQueue(Arc<QueueId>),
    /// Logs that a queue hands out no new records, because its window is full of records that wait for their turn. Most
    /// of them wait for the record at this offset.
    LogStuckKey(Arc<QueueId>, Offset),
    /// Counts records that have left a queue without being done, and without a dead letter.
    CountDropped(Arc<QueueId>, DropReason, u64),
}
