//! Why a request is rejected.

use highwater_protocol::error_code::ErrorCode;

/// Kafka's error code, and a message that says what to do.
pub type Rejection = (ErrorCode, String);
