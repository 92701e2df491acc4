//! The payload of a record, which is JSON without comments.

use serde::de::{DeserializeOwned, IgnoredAny};

use crate::{RecordError, limits};

/// Checks that a payload is valid JSON within the size and nesting limits, and returns it as text without a byte-order
/// mark.
pub(super) fn text(payload: &[u8]) -> Result<&str, RecordError> {
    if payload.len() > limits::JSON_BYTES {
        let bytes = payload.len();
        let limit = limits::JSON_BYTES;
        return Err(RecordError(format!("the JSON has {bytes} bytes, and the limit is {limit}")));
    }
    let text = str::from_utf8(payload).map_err(|error| RecordError(format!("it is not JSON in UTF-8: {error}")))?;
    let text = text.trim_start_matches('\u{feff}');
    parse::<IgnoredAny>(text)?;

    let mut depth = 0;
    for (byte, is_in_string) in bytes(text) {
        match byte {
            b'[' | b'{' if !is_in_string => depth += 1,
            b']' | b'}' if !is_in_string => depth -= 1,
            _ => {}
        }
        if depth > limits::NESTING {
            return Err(RecordError(format!("the JSON has more than {} levels", limits::NESTING)));
        }
    }
    Ok(text)
}

pub(super) fn parse<T: DeserializeOwned>(text: &str) -> Result<T, RecordError> {
    serde_json::from_str(text).map_err(|error| RecordError(format!("it is not JSON: {error}")))
}

pub(super) fn append_on_one_line(text: &str, out: &mut Vec<u8>) {
    out.reserve(text.len());
    out.extend(bytes(text).filter(|(byte, is_in_string)| *is_in_string || *byte > b' ').map(|(byte, _)| byte));
}

/// Iterates over the bytes of valid JSON, each with whether the position after it is inside a string.
fn bytes(text: &str) -> impl Iterator<Item = (u8, bool)> {
    let mut is_in_string = false;
    let mut is_escaped = false;
    text.bytes().map(move |byte| {
        is_in_string ^= byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        (byte, is_in_string)
    })
}
