//! What a coordinator sends to the partitions of a transaction to end it.

use std::sync::Arc;

use highwater_protocol::ids::DecisionNumber;
use highwater_protocol::records::marker::Marker;
use uuid::Uuid;

use crate::producer::ProducerIdAndEpoch;

/// Ends a transaction in other partitions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WriteMarkers {
    /// The transactional id, for the answer.
    pub transactional_id: Arc<str>,
    /// The marker that each partition has to write.
    pub marker: WriteMarker,
    /// The partitions that have not answered yet.
    pub partitions: Vec<ListedPartition>,
}

/// The end of a transaction in one partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct WriteMarker {
    /// The producer whose transaction ends.
    pub ends: ProducerIdAndEpoch,
    /// The producer's epoch from now on.
    pub epoch: i16,
    /// Whether the transaction is committed or aborted.
    pub result: Marker,
    /// The number that identifies the coordinator's decision to end the transaction.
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
    /// The index of a controller image that contained the topic. Only an image at least as new can prove that the topic
    /// was deleted.
    pub listed_at: u64,
}
