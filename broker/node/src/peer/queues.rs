//! The messages by which a partition's leader loads and saves its queues at their coordinators.

use highwater_core::queue::{Fence, QueueId, StoreAnswer, StoreOperation, StoreRequest};
use prost::Message;
use uuid::Uuid;

/// Messages about queues: for one coordinator, or from one.
#[derive(Clone, PartialEq, Message)]
pub struct QueueMessages {
    /// The messages.
    #[prost(message, repeated, tag = "1")]
    pub queues: Vec<QueueMessage>,
}

/// A [`StoreRequest`] as it is encoded. Without an operation, it only names a queue.
#[derive(Clone, PartialEq, Message)]
pub struct QueueMessage {
    #[prost(string, tag = "1")]
    group: String,
    #[prost(bytes = "vec", tag = "2")]
    topic_id: Vec<u8>,
    #[prost(int32, tag = "3")]
    partition: i32,
    #[prost(message, required, tag = "4")]
    fence: Fence,
    #[prost(oneof = "StoreOperation", tags = "10, 11, 12")]
    operation: Option<StoreOperation>,
}

/// The coordinator's answers, in the order of the messages.
#[derive(Clone, PartialEq, Message)]
pub struct StoreAnswers {
    /// The answers. There are none if the node does not coordinate the groups.
    #[prost(message, repeated, tag = "1")]
    pub answers: Vec<StoreAnswer>,
}

impl QueueMessage {
    pub(crate) fn naming(QueueId { group, topic_id, partition }: QueueId) -> Self {
        Self { group, topic_id: topic_id.as_bytes().to_vec(), partition, ..Self::default() }
    }

    pub(crate) fn id(&self) -> Option<QueueId> {
        let topic_id = Uuid::from_slice(&self.topic_id).ok()?;
        Some(QueueId { group: self.group.clone(), topic_id, partition: self.partition })
    }

    /// Returns the request, if the message is one.
    pub fn into_request(self) -> Option<StoreRequest> {
        Some(StoreRequest { id: self.id()?, fence: self.fence, operation: self.operation? })
    }
}

impl From<StoreRequest> for QueueMessage {
    fn from(StoreRequest { id, fence, operation }: StoreRequest) -> Self {
        Self { fence, operation: Some(operation), ..Self::naming(id) }
    }
}
