//! Strings, bytes, floats and defaults, each in one spelling.

use std::fmt::{Debug, Write};

use super::descriptor::Type;

/// Returns a string literal in quotes. Only quotes, backslashes and control characters are escaped.
pub(super) fn string(text: &str) -> String {
    let mut literal = String::from('"');
    for character in text.chars() {
        if character.is_ascii() || character.is_control() {
            literal.push_str(&escape(character.encode_utf8(&mut [0; 4]).as_bytes()));
        } else {
            literal.push(character);
        }
    }
    literal + "\""
}

/// Escapes bytes as in C, without quotes around them.
pub(super) fn escape(bytes: &[u8]) -> String {
    let mut text = String::new();
    for &byte in bytes {
        let _ = match byte {
            b'\n' | b'\r' | b'\t' | b'"' | b'\\' => write!(text, "{}", byte.escape_ascii()),
            b' '..=b'~' => text.write_char(byte.into()),
            _ => write!(text, "\\{byte:03o}"),
        };
    }
    text
}

/// Formats a floating-point number as the shortest text that parses to the same number, or as `inf`, `-inf` or `nan`.
pub(super) fn float(value: impl Debug) -> String {
    format!("{value:?}").to_ascii_lowercase()
}

/// Returns the canonical spelling of a scalar field's `default_value`, or `None` if it is not a valid value of that
/// type.
pub(super) fn default_value(kind: Type, text: &str) -> Option<String> {
    Some(match kind {
        Type::Double => float(text.parse::<f64>().ok()?),
        Type::Float => float(text.parse::<f32>().ok()?),
        Type::Int32 | Type::Sint32 | Type::Sfixed32 => text.parse::<i32>().ok()?.to_string(),
        Type::Int64 | Type::Sint64 | Type::Sfixed64 => text.parse::<i64>().ok()?.to_string(),
        Type::Uint32 | Type::Fixed32 => text.parse::<u32>().ok()?.to_string(),
        Type::Uint64 | Type::Fixed64 => text.parse::<u64>().ok()?.to_string(),
        Type::Bool => text.parse::<bool>().ok()?.to_string(),
        Type::String => text.to_owned(),
        Type::Bytes => escape(&unescape(text.as_bytes())?),
        Type::Enum | Type::Message | Type::Group => return None,
    })
}

fn unescape(mut text: &[u8]) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    while let Some(&byte) = text.split_off_first() {
        bytes.push(match (byte, text.first()) {
            (b'\\', Some(b'0'..=b'7')) => digits(&mut text, 8, 3)?,
            (b'\\', _) => match *text.split_off_first()? {
                b'x' | b'X' => digits(&mut text, 16, 2)?,
                character => {
                    b"\x07\x08\x0c\n\r\t\x0b\\'\"?"[b"abfnrtv\\'\"?".iter().position(|&known| known == character)?]
                }
            },
            _ => byte,
        });
    }
    Some(bytes)
}

fn digits(text: &mut &[u8], radix: u32, limit: usize) -> Option<u8> {
    let count = text.iter().take(limit).take_while(|&&byte| char::from(byte).is_digit(radix)).count();
    u8::from_str_radix(str::from_utf8(text.split_off(..count)?).ok()?, radix).ok()
}
