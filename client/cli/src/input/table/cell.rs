//! One cell as JSON, or as a time.

use highwater_common::position::instant;

use super::number::{self, DecimalMark, Number};
use crate::output;

#[derive(clap::ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum CellType {
    String,
    Number,
    Boolean,
}

/// How the cells of a column are read.
#[derive(Clone, Copy)]
pub(super) struct CellFormat {
    pub kind: CellType,
    /// Whether the type was declared by a schema or a flag, rather than inferred. With a declared type, `007` can be a
    /// number and `1` a boolean.
    pub is_declared: bool,
    /// The decimal mark. With `None`, a decimal point is accepted and a comma is not.
    pub mark: Option<DecimalMark>,
}

impl CellType {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::String => "string",
            Self::Number => "number",
            Self::Boolean => "boolean",
        }
    }
}

/// The result of converting a CSV cell to JSON.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Written,
    Missing,
    OtherType,
}

impl CellFormat {
    pub(super) fn write(self, cell: &str, json: &mut Vec<u8>) -> Outcome {
        match self.kind {
            _ if cell.is_empty() => return Outcome::Missing,
            CellType::String => write_string(cell, json),
            CellType::Number => return self.write_number(cell.trim(), json),
            CellType::Boolean => match boolean(cell.trim(), self.is_declared) {
                Some(true) => json.extend_from_slice(b"true"),
                Some(false) => json.extend_from_slice(b"false"),
                None if cell.trim().is_empty() => return Outcome::Missing,
                None => return Outcome::OtherType,
            },
        }
        Outcome::Written
    }

    fn write_number(self, text: &str, json: &mut Vec<u8>) -> Outcome {
        match Number::parse(text, self.mark.unwrap_or(DecimalMark::Point)) {
            Some(number) if number.is_code() && !self.is_declared => return Outcome::OtherType,
            Some(number) if number.group_mark == Some(',') && self.mark.is_none() => return Outcome::OtherType,
            Some(number) => number.write(json),
            None if let Some(special) = number::special(text) => write_string(special, json),
            None if number::is_missing(text) => return Outcome::Missing,
            None => return Outcome::OtherType,
        }
        Outcome::Written
    }
}

pub(super) fn write_string(text: &str, json: &mut Vec<u8>) {
    serde_json::to_writer(json, text).expect("a vector takes all bytes");
}

pub(super) fn boolean(text: &str, is_declared: bool) -> Option<bool> {
    const WORDS: [(&str, bool); 8] = [
        ("true", true),
        ("false", false),
        ("1", true),
        ("0", false),
        ("yes", true),
        ("no", false),
        ("t", true),
        ("f", false),
    ];
    let words = if is_declared { &WORDS[..] } else { &WORDS[..2] };
    words.iter().find(|(word, _)| text.eq_ignore_ascii_case(word)).map(|(_, value)| *value)
}

/// Parses a cell as an ISO date or as an epoch time of 10 or 13 digits, and returns milliseconds since 1970. Numbers of
/// other lengths are rejected, because they may be dates or a spreadsheet's day counts.
pub(super) fn timestamp(cell: &str) -> Option<i64> {
    let text = cell.trim();
    let is_epoch = matches!(text.len(), 10 | 13) && text.bytes().all(|byte| byte.is_ascii_digit());
    let is_date = matches!(text.as_bytes(), [b'0'..=b'9', _, _, _, b'-', ..]);
    instant(text, 0).ok().filter(|ms| (is_epoch || is_date) && *ms >= 0)
}

/// Quotes a cell for a message.
pub(super) fn shown(cell: &str) -> String {
    format!("{:?}", output::shortened(cell, 40))
}
