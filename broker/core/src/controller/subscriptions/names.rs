//! The errors about the name of a subscription.

use highwater_protocol::error_code::ErrorCode;

use crate::controller::topics::check_topic_name;
use crate::rejection::Rejection;

/// Returns the error for a name that no subscription has.
pub fn not_found(name: &str) -> Rejection {
    Rejection::new(
        ErrorCode::ResourceNotFound,
        format!("subscription {name:.255} does not exist: see `highwater subscription list`"),
    )
}

pub(super) fn exists(name: &str) -> Rejection {
    Rejection::new(
        ErrorCode::DuplicateResource,
        format!("subscription {name} exists already: alter it, or choose another name"),
    )
}

/// Checks the name of a subscription. It appears in URLs, metrics and commands, so the rules for topic names apply.
pub(super) fn check_name(name: &str) -> Result<(), Rejection> {
    check_topic_name(name).map_err(|_| {
        let message =
            format!("{name:.255} is no name for a subscription: use 1 to 249 letters, digits, '.', '_' and '-'");
        Rejection::new(ErrorCode::InvalidRequest, message)
    })
}
