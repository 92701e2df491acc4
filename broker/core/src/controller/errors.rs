//! Turns rejections into the errors of replies and responses.

use super::limits::MESSAGE_BYTES;
use crate::rejection::Rejection;

/// Returns the reply to a rejected request, with the message cut to its length limit.
pub(super) fn rejected<T>(rejection: Rejection) -> Result<T, Rejection> {
    let code = rejection.code;
    let (_, message) = error_fields(rejection);
    Err(Rejection::new(code, message.unwrap_or_default()))
}

/// Returns the error code and message of a response, with the message cut to its length limit.
pub(super) fn error_fields(Rejection { code, mut message }: Rejection) -> (i16, Option<String>) {
    message.truncate(message.floor_char_boundary(MESSAGE_BYTES));
    message.shrink_to_fit();
    (code.number(), Some(message))
}
