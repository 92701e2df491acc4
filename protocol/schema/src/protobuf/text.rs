//! Prepares `.proto` text for `protox`: checks the limits that its parser lacks, and respells three things that `protoc`
//! accepts and `protox` does not. The result is ASCII, since the lexer takes a frame of the stack for each other character.

use crate::{SchemaError, limits};

/// The prefix that is added to each reserved name before parsing, because `protox` rejects a reserved name that starts
/// with `_`.
pub(super) const RESERVED_PREFIX: &str = "r";

/// The characters other than letters and digits that a `.proto` token can start with. The last one is the vertical tab,
/// which counts as white space.
const SIGNS: &str = "_\"'.,:;=+-/(){}[]<>\x0b";

pub(super) struct Prepared<'a> {
    original: &'a str,
    pub text: String,
    /// Where `text` has more bytes than the original, and how many.
    insertions: Vec<(usize, usize)>,
}

/// The kind of `.proto` statement that a token is in, where that affects preprocessing.
#[derive(Clone, Copy)]
enum Statement {
    Other,
    ReservedNames,
    Extensions { ranges: usize },
}

impl<'a> Prepared<'a> {
    pub(super) fn new(original: &'a str) -> Result<Prepared<'a>, SchemaError> {
        let mut prepared = Prepared { original, text: String::with_capacity(original.len()), insertions: Vec::new() };
        let mut statement = Statement::Other;
        let mut before_last = "";
        let mut last = "";
        let mut position = 0;
        let mut depth = 0_usize;
        let mut name_bytes = 0;

        while let Some(token) = first_token(&original[position..]) {
            let mistake = move |message: String| SchemaError::at(original, position, message);
            position += token.len();
            if token.starts_with("/*") && !token[2..].ends_with("*/") {
                return Err(mistake("this comment has no end; add `*/`".to_owned()));
            }
            // The values of options may have comments with `#`.
            let is_comment =
                token.starts_with("//") || token.starts_with("/*") || (token.starts_with('#') && depth > 0);
            if is_comment || token.trim_ascii().is_empty() {
                prepared.text.extend(token.bytes().map(|byte| if byte == b'\n' { '\n' } else { ' ' }));
                continue;
            }

            // The parser copies the name after `extend` to each field.
            name_bytes = token.len() + if token == "." || last == "." { name_bytes } else { 0 };
            match (token, &mut statement) {
                _ if name_bytes > 2 * limits::PROTOBUF_NAME_BYTES && !is_string(token) => {
                    let limit = limits::PROTOBUF_NAME_BYTES;
                    return Err(mistake(format!("this name or number has more than {limit} bytes; make it shorter")));
                }
                ("edition", _) if last.is_empty() => return Err(mistake(super::source::NO_EDITIONS.to_owned())),
                _ if token.starts_with(|first: char| !first.is_ascii_alphanumeric() && !SIGNS.contains(first)) => {
                    let first = token.chars().next().unwrap_or_default();
                    let name = format!("{first:?} (U+{:04X})", u32::from(first));
                    return Err(mistake(format!("{name} is outside of a string or a comment; remove it")));
                }
                ("{" | "<", _) if depth == limits::NESTING => return Err(mistake(too_deep())),
                ("{" | "<", _) => depth += 1,
                ("}" | ">", _) => depth = depth.saturating_sub(1),
                (";", _) => statement = Statement::Other,
                (",", Statement::Extensions { ranges }) => *ranges += 1,
                ("[", Statement::Extensions { ranges }) => {
                    // The parser copies the options to each range.
                    if *ranges > limits::PROTOBUF_RANGES_WITH_OPTIONS {
                        let limit = limits::PROTOBUF_RANGES_WITH_OPTIONS;
                        return Err(mistake(format!(
                            "{ranges} ranges share options, and the limit is {limit}; split them"
                        )));
                    }
                    if before_last != "to" {
                        prepared.insert(&format!(" to {last}"));
                    }
                    statement = Statement::Other;
                }
                _ if last == "reserved" && is_string(token) => statement = Statement::ReservedNames,
                _ if last == "extensions" && token.starts_with(|first: char| first.is_ascii_digit()) => {
                    statement = Statement::Extensions { ranges: 1 };
                }
                _ => {}
            }

            if matches!(statement, Statement::ReservedNames) && is_string(token) && !is_string(last) {
                prepared.insert(&format!("'{RESERVED_PREFIX}'"));
            }
            match (before_last, last, token) {
                ("=", "-", "inf") => {
                    // 9e999 is infinite too.
                    prepared.text.push_str("9e9");
                    prepared.insert("99");
                }
                _ => prepared.push_as_ascii(token),
            }
            (before_last, last) = (last, token);
        }
        Ok(prepared)
    }

    /// Returns an error for the byte `position` of the preprocessed text, with the location mapped back to the original
    /// text.
    pub(super) fn mistake(&self, position: usize, message: String) -> SchemaError {
        let inserted: usize =
            self.insertions.iter().map(|&(start, bytes)| position.saturating_sub(start).min(bytes)).sum();
        SchemaError::at(self.original, position - inserted, message)
    }

    fn push_as_ascii(&mut self, token: &str) {
        for byte in token.bytes() {
            if byte.is_ascii() {
                self.text.push(byte.into());
            } else {
                self.text.push('\\');
                self.insert(&format!("{byte:o}"));
            }
        }
    }

    fn insert(&mut self, text: &str) {
        self.insertions.push((self.text.len(), text.len()));
        self.text.push_str(text);
    }
}

pub(super) fn too_deep() -> String {
    format!("definitions and options are nested more than {} deep; flatten them", limits::NESTING)
}

fn is_string(token: &str) -> bool {
    token.starts_with(['"', '\''])
}

/// Returns a comment, a string, a word, a run of spaces, or one other character.
fn first_token(text: &str) -> Option<&str> {
    let is_word = |character: char| character.is_ascii_alphanumeric() || character == '_';
    let end = match text.chars().next()? {
        '/' if text.starts_with("/*") => text[2..].find("*/").map(|end| end + 4),
        first if first == '#' || text.starts_with("//") => text.find(['\n', '\r']),
        quote @ ('"' | '\'') => string_end(text.as_bytes(), quote as u8),
        first if is_word(first) => text.find(|character| !is_word(character)),
        first if first.is_ascii_whitespace() => text.find(|character: char| !character.is_ascii_whitespace()),
        first => Some(first.len_utf8()),
    };
    Some(&text[..end.unwrap_or(text.len())])
}

fn string_end(text: &[u8], quote: u8) -> Option<usize> {
    let mut position = 1;
    loop {
        match *text.get(position)? {
            b'\\' if !text.get(position + 1)?.is_ascii_graphic() => return Some(position + 1),
            b'\\' => position += 2,
            byte if byte == quote || byte == b'\n' => return Some(position + 1),
            _ => position += 1,
        }
    }
}
