//! The time that a request to the controller allows.

use std::time::Duration;

pub(crate) fn request_timeout(timeout_ms: i32) -> Duration {
    Duration::from_millis(u64::try_from(timeout_ms).unwrap_or(0))
}

/// Returns whether a request's timeout is positive. As in Kafka, a request with any other timeout is rejected before it
/// changes anything.
pub(crate) fn has_time(timeout_ms: i32) -> bool {
    timeout_ms > 0
}
