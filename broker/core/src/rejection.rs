//! Why a request is rejected.

use highwater_protocol::error_code::ErrorCode;

/// The reason for which a request has failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rejection {
    /// Kafka's error code, which callers act on.
    pub code: ErrorCode,
    /// The message for a person, which says what to do.
    pub message: String,
}

impl Rejection {
    /// Returns a rejection.
    pub fn new(code: ErrorCode, message: String) -> Self {
        Self { code, message }
    }
}
