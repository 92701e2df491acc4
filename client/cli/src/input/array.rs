//! Reads the elements of a JSON array one by one, so that its size does not matter.

use std::io::BufRead;

use highwater_common::json::command_line::compact;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;

use super::MAX_BYTES;

/// Reads the next element of a JSON array, and returns it as JSON on a single line. The input may contain several
/// arrays in a row.
pub(super) fn element(is_in_array: &mut bool, source: &mut impl BufRead) -> Result<Option<Vec<u8>>, String> {
    while !*is_in_array {
        match skip_spaces(source)? {
            None => return Ok(None),
            Some(b'[') => source.consume(1),
            Some(byte) => {
                return Err(format!(
                    "expected a JSON array, found {:?}: for JSON lines, leave out --input",
                    char::from(byte)
                ));
            }
        }
        if skip_spaces(source)? == Some(b']') {
            source.consume(1);
        } else {
            *is_in_array = true;
        }
    }

    if let Some((json, length, end)) = buffered_element(source.fill_buf().map_err(|error| error.to_string())?) {
        source.consume(length + 1);
        *is_in_array = end == b',';
        return Ok(Some(json));
    }
    let mut bytes = up_to_separator(source)?;
    *is_in_array = bytes.pop() == Some(b',');
    let text = String::from_utf8(bytes)
        .ok()
        .filter(|text| !text.contains('\0'))
        .ok_or("the text is not UTF-8: save it as that")?;
    serde_json::from_str::<IgnoredAny>(&text).map_err(|error| format!("the element is not JSON: {error}"))?;
    Ok(Some(compact(&text).into_bytes()))
}

/// Parses an array element that is completely in the buffer, which is faster than reading byte by byte. Returns the
/// element, its length in the buffer, and the comma or bracket after it.
fn buffered_element(buffer: &[u8]) -> Option<(Vec<u8>, usize, u8)> {
    let mut elements = serde_json::Deserializer::from_slice(buffer).into_iter::<&RawValue>();
    let json = compact(elements.next()?.ok()?.get()).into_bytes();
    let length = elements.byte_offset();
    let end = *buffer.get(length).filter(|end| matches!(end, b',' | b']'))?;
    Some((json, length, end))
}

/// Skips whitespace, and returns the next byte without consuming it.
fn skip_spaces(source: &mut impl BufRead) -> Result<Option<u8>, String> {
    loop {
        match source.fill_buf().map_err(|error| error.to_string())?.first().copied() {
            Some(byte) if byte.is_ascii_whitespace() => source.consume(1),
            next => return Ok(next),
        }
    }
}

/// Reads an array element byte by byte, including the comma or bracket after it. A JSON parser is not used, because it
/// would swallow the separator after a number.
fn up_to_separator(source: &mut impl BufRead) -> Result<Vec<u8>, String> {
    let mut bytes = Vec::new();
    let mut depth = 0_usize;
    let mut is_in_string = false;
    let mut is_escaped = false;
    for byte in std::io::Read::bytes(source) {
        let byte = byte.map_err(|error| error.to_string())?;
        bytes.push(byte);
        match byte {
            _ if bytes.len() as u64 > MAX_BYTES => return Err(format!("the element is longer than {MAX_BYTES} bytes")),
            _ if is_escaped => is_escaped = false,
            b'"' => is_in_string = !is_in_string,
            _ if is_in_string => is_escaped = byte == b'\\',
            b',' | b']' if depth == 0 => return Ok(bytes),
            b'[' | b'{' => depth += 1,
            b']' | b'}' => depth = depth.saturating_sub(1),
            _ => {}
        }
    }
    Err("the file ends within its array".to_owned())
}
