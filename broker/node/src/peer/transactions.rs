//! Requests between nodes for transactions.

use highwater_core::effect::{ListedPartition, Verify, WriteMarker};
use highwater_core::producer::ProducerIdAndEpoch;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{DecisionNumber, Index, LeaderEpoch, PartitionId};
use highwater_protocol::records::marker::Marker;
use prost::Message;
use uuid::Uuid;

use crate::base::ids::ReplicaKey;

/// Asks a coordinator to verify that a partition belongs to a transaction.
#[derive(Clone, PartialEq, Message)]
pub struct VerifyRequest {
    #[prost(string, tag = "1")]
    pub(crate) transactional_id: String,
    #[prost(int64, tag = "2")]
    producer_id: i64,
    #[prost(int32, tag = "3")]
    producer_epoch: i32,
    /// Whether to add the partition to the transaction. Otherwise it must be there.
    #[prost(bool, tag = "4")]
    pub(crate) adds: bool,
    #[prost(string, tag = "5")]
    topic: String,
    #[prost(message, optional, tag = "6")]
    partition: Option<PartitionName>,
    /// Index of a controller's image that has the topic.
    #[prost(uint64, tag = "7")]
    listed_at: u64,
}

/// A coordinator's answer.
#[derive(Clone, Copy, PartialEq, Message)]
pub struct VerifyResponse {
    /// Kafka's error code.
    #[prost(int32, tag = "1")]
    error: i32,
    /// The entry with which the transaction began.
    #[prost(message, optional, tag = "2")]
    began: Option<EntryNumber>,
}

/// Ends a transaction in some partitions.
#[derive(Clone, PartialEq, Message)]
pub struct WriteMarkersRequest {
    #[prost(int64, tag = "1")]
    producer_id: i64,
    #[prost(int32, tag = "2")]
    ended_epoch: i32,
    #[prost(int32, tag = "3")]
    epoch: i32,
    #[prost(bool, tag = "4")]
    is_committed: bool,
    #[prost(message, optional, tag = "5")]
    decision: Option<EntryNumber>,
    #[prost(int32, tag = "6")]
    coordinator_epoch: i32,
    #[prost(message, repeated, tag = "7")]
    partitions: Vec<PartitionName>,
}

/// The partitions in which the transaction has ended. The others have to be asked again.
#[derive(Clone, PartialEq, Message)]
pub struct WriteMarkersResponse {
    #[prost(message, repeated, tag = "1")]
    done: Vec<PartitionName>,
}

/// Asks all coordinators of a node about transactions that are open in partitions.
#[derive(Clone, PartialEq, Message)]
pub struct KnownRequest {
    #[prost(message, repeated, tag = "1")]
    pub(crate) open: Vec<ProducerInPartition>,
}

/// The response that says which open transactions the coordinators of a node know.
#[derive(Clone, PartialEq, Message)]
pub struct KnownResponse {
    /// The partitions of the coordinators' topic that have answered, and confirmed that they lead.
    #[prost(int32, repeated, tag = "1")]
    pub(crate) coordinators: Vec<i32>,
    /// The requested transactions that one of the node's coordinators knows, and so will end.
    #[prost(message, repeated, tag = "2")]
    pub(crate) known: Vec<ProducerInPartition>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Message)]
pub(crate) struct ProducerInPartition {
    #[prost(int64, tag = "1")]
    producer_id: i64,
    #[prost(message, optional, tag = "2")]
    partition: Option<PartitionName>,
}

impl ProducerInPartition {
    pub(crate) fn new(producer: ProducerIdAndEpoch, partition: PartitionId) -> Self {
        Self { producer_id: producer.id, partition: Some(partition.into()) }
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Message)]
struct PartitionName {
    #[prost(bytes = "vec", tag = "1")]
    topic_id: Vec<u8>,
    #[prost(int32, tag = "2")]
    partition: i32,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct EntryNumber {
    #[prost(int32, tag = "1")]
    term: i32,
    #[prost(uint64, tag = "2")]
    index: u64,
}

impl From<PartitionId> for PartitionName {
    fn from((topic_id, partition): PartitionId) -> Self {
        Self { topic_id: topic_id.as_bytes().to_vec(), partition }
    }
}

impl PartitionName {
    fn id(&self) -> PartitionId {
        (Uuid::from_slice(&self.topic_id).unwrap_or_default(), self.partition)
    }
}

impl From<DecisionNumber> for EntryNumber {
    fn from(number: DecisionNumber) -> Self {
        Self { term: number.term.0, index: number.index.0 }
    }
}

impl From<EntryNumber> for DecisionNumber {
    fn from(number: EntryNumber) -> Self {
        Self { term: LeaderEpoch(number.term), index: Index(number.index) }
    }
}

fn epoch(number: i32) -> i16 {
    i16::try_from(number).unwrap_or(i16::MAX)
}

impl VerifyRequest {
    pub(crate) fn new(from: &ReplicaKey, verify: &Verify, listed_at: u64) -> Self {
        Self {
            transactional_id: verify.transactional_id.to_string(),
            producer_id: verify.producer.id,
            producer_epoch: i32::from(verify.producer.epoch),
            adds: verify.adds,
            topic: from.topic.clone(),
            partition: Some(from.partition_id().into()),
            listed_at,
        }
    }

    pub(crate) fn producer(&self) -> ProducerIdAndEpoch {
        ProducerIdAndEpoch { id: self.producer_id, epoch: epoch(self.producer_epoch) }
    }

    pub(crate) fn listed_partition(&self) -> ListedPartition {
        let (topic_id, partition) = self.partition.as_ref().map(PartitionName::id).unwrap_or_default();
        ListedPartition { topic: self.topic.as_str().into(), topic_id, partition, listed_at: self.listed_at }
    }
}

impl VerifyResponse {
    pub(crate) fn new(answer: Result<DecisionNumber, ErrorCode>) -> Self {
        match answer {
            Ok(began) => Self { error: 0, began: Some(began.into()) },
            Err(code) => Self { error: i32::from(code.number()), began: None },
        }
    }

    pub(crate) fn answer(self) -> Result<DecisionNumber, ErrorCode> {
        let code = i16::try_from(self.error).map_or(ErrorCode::UnknownServerError, ErrorCode::from_number);
        self.began.map(DecisionNumber::from).ok_or(code)
    }
}

impl WriteMarkersRequest {
    pub(crate) fn new(marker: &WriteMarker, partitions: impl Iterator<Item = PartitionId>) -> Self {
        Self {
            producer_id: marker.ends.id,
            ended_epoch: i32::from(marker.ends.epoch),
            epoch: i32::from(marker.epoch),
            is_committed: marker.result == Marker::Commit,
            decision: Some(marker.decision.into()),
            coordinator_epoch: marker.coordinator_epoch,
            partitions: partitions.map(PartitionName::from).collect(),
        }
    }

    pub(crate) fn marker(&self) -> WriteMarker {
        WriteMarker {
            ends: ProducerIdAndEpoch { id: self.producer_id, epoch: epoch(self.ended_epoch) },
            epoch: epoch(self.epoch),
            result: if self.is_committed { Marker::Commit } else { Marker::Abort },
            decision: self.decision.map(DecisionNumber::from).unwrap_or_default(),
            coordinator_epoch: self.coordinator_epoch,
        }
    }

    pub(crate) fn partitions(&self) -> impl Iterator<Item = PartitionId> {
        self.partitions.iter().map(PartitionName::id)
    }
}

impl WriteMarkersResponse {
    pub(crate) fn new(done: Vec<PartitionId>) -> Self {
        Self { done: done.into_iter().map(PartitionName::from).collect() }
    }

    pub(crate) fn done(&self) -> Vec<PartitionId> {
        self.done.iter().map(PartitionName::id).collect()
    }
}
