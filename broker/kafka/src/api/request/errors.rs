//! Kafka's error codes for what replicas and the controller reject.

use highwater_core::rejection::Rejection;
use highwater_node::{Partition, ReplicaError};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::records::memory::{self, ReservedMemory};

/// The error message for a large request that was not passed to the controller for lack of memory.
pub(crate) const NO_MEMORY: &str = "a node lacks the memory for this request: send smaller ones";

/// Returns Kafka's error code for a replica's rejection.
pub(crate) fn replica_error_code(rejection: &ReplicaError) -> ErrorCode {
    match rejection {
        ReplicaError::NotLeader { .. } | ReplicaError::Closing => ErrorCode::NotLeaderOrFollower,
        ReplicaError::Offline { .. }
        | ReplicaError::DiskFull { .. }
        | ReplicaError::JournalFull
        | ReplicaError::NoMemory => ErrorCode::KafkaStorageError,
    }
}

/// Returns Kafka's error code for a replica that does not serve clients.
pub(crate) fn not_serving_code(partition: &dyn Partition) -> ErrorCode {
    if partition.is_offline() { ErrorCode::KafkaStorageError } else { ErrorCode::NotLeaderOrFollower }
}

/// Returns Kafka's error code for the controller's rejection.
pub(crate) fn controller_error_code(rejection: &ReplicaError) -> ErrorCode {
    match rejection {
        ReplicaError::NotLeader { .. } | ReplicaError::Closing => ErrorCode::NotController,
        ReplicaError::Offline { .. } | ReplicaError::DiskFull { .. } | ReplicaError::JournalFull => {
            ErrorCode::KafkaStorageError
        }
        ReplicaError::NoMemory => ErrorCode::ThrottlingQuotaExceeded,
    }
}

/// Returns the outcome of a command that the controller accepts or rejects, or why it has done neither.
pub(crate) fn controller_outcome(reply: Result<Result<(), Rejection>, ReplicaError>) -> Result<(), Rejection> {
    reply.map_err(|error| unconfirmed(&error))?
}

/// Returns the rejection for a command that the controller has not answered.
pub(crate) fn unconfirmed(error: &ReplicaError) -> Rejection {
    let message = match error {
        ReplicaError::NoMemory => NO_MEMORY,
        _ => "the controller does not answer: see `highwater cluster health`",
    };
    Rejection::new(controller_error_code(error), message.to_owned())
}

/// Reserves memory for a long list in a response. If none is free, returns a retriable error that includes `advice`.
pub(crate) fn reserve_list(bytes: usize, advice: &str) -> Result<ReservedMemory, Rejection> {
    memory::reserve(bytes)
        .map_err(|error| Rejection::new(ErrorCode::ThrottlingQuotaExceeded, format!("{advice} ({error})")))
}
