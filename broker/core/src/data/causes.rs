//! Reasons to reject a batch that the node finds before the data machine sees the batch.
//!
//! The node does not answer the producer itself, because only the machine knows two things. A batch that is already in
//! the log must be acknowledged again, whatever has changed since. And after a temporary rejection, the producer's next
//! batch must not be reported as a gap in its sequence numbers.

use highwater_protocol::error_code::ErrorCode;

use crate::rejection::Rejection;

/// A reason to reject a well-formed batch. The machine ignores it if the batch is already in the log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Objection {
    /// A record fails the topic's schema validation.
    SchemaViolation {
        /// The position of the record in its batch.
        position: i32,
        /// The message for the producer.
        message: String,
    },
    /// The node does not know the schema of a record, and cannot ask the controller for it.
    SchemaUnavailable,
    /// A prefix of the topic's name has reached its disk limit. Contains the message for the producer.
    PrefixFull(String),
    /// Writes in progress may use up the disk limit of a prefix. Contains the message for the producer.
    PrefixAlmostFull(String),
}

impl Objection {
    /// Whether the producer should send the batch again.
    pub(super) fn is_temporary(&self) -> bool {
        matches!(self, Self::SchemaUnavailable | Self::PrefixAlmostFull(_))
    }

    /// Returns the error for the producer, and the position of the record that caused it, if a single one did.
    pub(super) fn into_rejection(self) -> (Rejection, Option<i32>) {
        // Clients retry after this code, and know that the batch was not written.
        let try_again = ErrorCode::NotEnoughReplicas;
        match self {
            Self::SchemaViolation { position, message } => {
                (Rejection::new(ErrorCode::InvalidRecord, message), Some(position))
            }
            Self::SchemaUnavailable => {
                let message = "the node does not know the schema of a record, and cannot reach the controller";
                (Rejection::new(try_again, message.to_owned()), None)
            }
            Self::PrefixFull(message) => (Rejection::new(ErrorCode::PolicyViolation, message), None),
            Self::PrefixAlmostFull(message) => (Rejection::new(try_again, message), None),
        }
    }
}

/// A resource that a node lacks for a batch. Each variant contains the message for the producer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Shortage {
    /// A node of the partition has too little free disk space.
    Disk(String),
    /// This node has too little free memory to check the batch.
    Memory(String),
}

impl Shortage {
    /// Returns the error for the producer, which retries after it.
    pub(super) fn into_rejection(self) -> Rejection {
        let (Self::Disk(message) | Self::Memory(message)) = self;
        Rejection::new(ErrorCode::KafkaStorageError, message)
    }
}
