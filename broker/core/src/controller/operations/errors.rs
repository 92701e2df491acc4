//! Builds the errors of operations.

use highwater_protocol::error_code::ErrorCode;

use crate::rejection::Rejection;

pub(super) fn invalid<T>(message: String) -> Result<T, Rejection> {
    Err(Rejection::new(ErrorCode::InvalidRequest, message))
}

/// Joins the first three names of a list, and says how many more there are.
pub(super) fn named(all: &[String]) -> String {
    const NAMED: usize = 3;
    let first = all[..all.len().min(NAMED)].join(", ");
    match all.len().saturating_sub(NAMED) {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}
