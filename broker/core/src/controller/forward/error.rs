//! The error of decoding a forwarded request or reply.

use highwater_protocol::error::DecodeError;

/// Why a message to or from the controller cannot be decoded.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
pub enum ForwardError {
    /// The message itself is malformed.
    #[error("cannot decode a message to or from the controller: {0}")]
    Form(#[from] prost::DecodeError),
    /// The Kafka message in it is malformed.
    #[error("cannot decode the Kafka message in a message to or from the controller: {0}")]
    Kafka(#[from] DecodeError),
    /// The message has a kind that this release does not know.
    #[error("a message to or from the controller has a kind from a newer release: upgrade this broker")]
    Unknown,
}
