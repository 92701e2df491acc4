//! Push subscriptions. Only Highwater has these requests. A subscription has the rights of the group with its name.

pub(super) mod alter;
mod creation;
pub(super) mod describe;

use highwater_protocol::error_code::ErrorCode;

/// Kafka's error code, and a message.
type Rejection = (ErrorCode, String);
