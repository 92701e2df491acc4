//! Effects: what one machine wants done in another partition. The node carries them there, repeats them until there is an
//! answer, and submits the answer to the machine as an ordinary request.

mod marker;
mod verify;

use std::sync::Arc;

pub use self::marker::{ListedPartition, WriteMarker, WriteMarkers};
pub use self::verify::{VerificationId, Verify};
use crate::queue::{DropReason, Origin, QueueId, StoreRequest};

/// An effect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Effect {
    /// Asks the coordinator to verify that this partition belongs to a transaction.
    Verify(Verify),
    /// Ends a transaction in its partitions.
    WriteMarkers(WriteMarkers),
    /// Logs that the coordinator has aborted the transaction of an id, and why. Its producer learns only that it is fenced.
    LogAbort(Arc<str>, &'static str),
    /// Asks a group's coordinator to load or save a queue of this partition.
    StoreQueue(StoreRequest),
    /// Tells the leaders of partitions that these queues were reset or deleted. It is sent once: a leader that misses it
    /// learns from its next save (queue rule 6).
    QueuesReplaced(Vec<QueueId>),
    /// Tells the leaders of partitions that these queues have unwritten letters, which a new leader does not know.
    DeadLettersWait(Vec<QueueId>),
    /// Has the dead letters of a queue written. The origin is that of its group.
    WriteDeadLetters(Arc<QueueId>, Origin),
    /// Logs that a queue hands out no new records, because it has as many delayed ones as it may.
    LogFullQueue(Arc<QueueId>),
    /// Counts records that have left a queue without being done, and without a dead letter.
    CountDropped(Arc<QueueId>, DropReason, u64),
}
