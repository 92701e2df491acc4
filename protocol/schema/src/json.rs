//! The JSON of schemas and of records to encode. Unlike `serde_json::Value`, it keeps the order of keys, the spelling of
//! numbers, and where each value stands in the text.

use std::collections::HashMap;

use crate::{SchemaError, limits};

/// Up to this many keys of a JSON object are checked for duplicates by comparison, which is faster than hashing.
const COMPARED_KEYS: usize = 16;

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Json {
    /// Where the value starts in its text, in bytes.
    pub position: usize,
    pub value: Value,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Value {
    Null,
    Bool(bool),
    /// A number, spelt as it was written.
    Number(String),
    String(String),
    Array(Vec<Json>),
    /// An object's members, in the order of the text. No key occurs twice.
    Object(Vec<(String, Json)>),
}

impl Json {
    /// Parses JSON. Skips a byte-order mark, and `//` and `/* */` comments. A duplicate key keeps its first position
    /// and its last value.
    pub(crate) fn parse(text: &str) -> Result<Json, SchemaError> {
        let mut parser = JsonParser { text, position: text.len() - text.trim_start_matches('\u{feff}').len() };
        let json = parser.value(0)?;
        match parser.peek()? {
            None => Ok(json),
            Some(_) => Err(parser.expected("the end of the text")),
        }
    }

    /// Appends the value without spaces.
    pub(crate) fn print(&self, out: &mut String) {
        match &self.value {
            Value::Null => out.push_str("null"),
            Value::Bool(value) => out.push_str(if *value { "true" } else { "false" }),
            Value::Number(number) => out.push_str(number),
            Value::String(string) => print_string(string, out),
            Value::Array(items) => {
                out.push('[');
                for (index, item) in items.iter().enumerate() {
                    out.push_str(if index == 0 { "" } else { "," });
                    item.print(out);
                }
                out.push(']');
            }
            Value::Object(members) => {
                out.push('{');
                for (index, (key, value)) in members.iter().enumerate() {
                    out.push_str(if index == 0 { "" } else { "," });
                    print_string(key, out);
                    out.push(':');
                    value.print(out);
                }
                out.push('}');
            }
        }
    }

    /// Returns the value of an object's key, by linear search.
    pub(crate) fn get(&self, key: &str) -> Option<&Json> {
        self.as_object()?.iter().find(|(name, _)| name == key).map(|(_, value)| value)
    }

    pub(crate) fn as_bool(&self) -> Option<bool> {
        if let Value::Bool(value) = self.value { Some(value) } else { None }
    }

    pub(crate) fn as_number(&self) -> Option<&str> {
        if let Value::Number(number) = &self.value { Some(number) } else { None }
    }

    pub(crate) fn as_str(&self) -> Option<&str> {
        if let Value::String(string) = &self.value { Some(string) } else { None }
    }

    pub(crate) fn as_array(&self) -> Option<&[Json]> {
        if let Value::Array(items) = &self.value { Some(items) } else { None }
    }

    pub(crate) fn as_object(&self) -> Option<&[(String, Json)]> {
        if let Value::Object(members) = &self.value { Some(members) } else { None }
    }
}

/// Appends the string in quotes, with the escapes of Java's Jackson, so that a schema has the same GUID in other registries.
pub(crate) fn print_string(string: &str, out: &mut String) {
    out.push('"');
    for character in string.chars() {
        match character {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\u{8}' => out.push_str("\\b"),
            '\u{c}' => out.push_str("\\f"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            ..' ' => out.push_str(&format!("\\u{:04X}", u32::from(character))),
            _ => out.push(character),
        }
    }
    out.push('"');
}

struct JsonParser<'a> {
    text: &'a str,
    position: usize,
}

impl<'a> JsonParser<'a> {
    fn rest(&self) -> &'a str {
        &self.text[self.position..]
    }

    fn error(&self, message: impl Into<String>) -> SchemaError {
        SchemaError::at(self.text, self.position, message)
    }

    fn expected(&self, what: &str) -> SchemaError {
        self.error(match self.rest().chars().next() {
            None => format!("the JSON ends where it needs {what}"),
            Some('\'') => "JSON has no single quotes; use double quotes".to_owned(),
            Some(found) => format!("the JSON has {found:?} where it needs {what}"),
        })
    }

    /// Skips white space and comments, and returns the next byte without consuming it.
    fn peek(&mut self) -> Result<Option<u8>, SchemaError> {
        loop {
            let rest = self.rest();
            self.position += match rest.as_bytes() {
                [b' ' | b'\t' | b'\r' | b'\n', ..] => 1,
                [b'/', b'/', ..] => rest.find(['\r', '\n']).unwrap_or(rest.len()),
                [b'/', b'*', ..] => {
                    4 + rest[2..].find("*/").ok_or_else(|| self.error("the comment has no end; add */"))?
                }
                bytes => return Ok(bytes.first().copied()),
            };
        }
    }

    fn take(&mut self, byte: u8) -> Result<bool, SchemaError> {
        let found = self.peek()? == Some(byte);
        self.position += usize::from(found);
        Ok(found)
    }

    fn value(&mut self, depth: usize) -> Result<Json, SchemaError> {
        let first = self.peek()?;
        let position = self.position;
        let value = match first {
            Some(b'{' | b'[') if depth == limits::JSON_NESTING => {
                return Err(self.error(format!("the JSON has more than {depth} levels; make it flatter")));
            }
            Some(b'{') => self.object(depth + 1),
            Some(b'[') => self.array(depth + 1),
            Some(b'"') => self.string().map(Value::String),
            _ => self.word(),
        };
        value.map(|value| Json { position, value })
    }

    fn array(&mut self, depth: usize) -> Result<Value, SchemaError> {
        let mut items = Vec::new();
        self.position += 1;
        while self.has_next(items.is_empty(), b']')? {
            items.push(self.value(depth)?);
        }
        Ok(Value::Array(items))
    }

    fn object(&mut self, depth: usize) -> Result<Value, SchemaError> {
        let mut members: Vec<(String, Json)> = Vec::new();
        let mut later_positions = HashMap::new();
        self.position += 1;
        while self.has_next(members.is_empty(), b'}')? {
            let key = self.key()?;
            let value = self.value(depth)?;
            let early_position = members.iter().take(COMPARED_KEYS).position(|(known, _)| *known == key);
            if let Some(position) = early_position.or_else(|| later_positions.get(&key).copied()) {
                members[position] = (key, value);
                continue;
            }

            if members.len() >= COMPARED_KEYS {
                later_positions.insert(key.clone(), members.len());
            }
            members.push((key, value));
        }
        Ok(Value::Object(members))
    }

    /// Returns whether an array or object has another item. Consumes the comma before that item, or else the closing
    /// bracket `end`.
    fn has_next(&mut self, is_first: bool, end: u8) -> Result<bool, SchemaError> {
        if self.take(end)? {
            return Ok(false);
        }
        let comma = self.position;
        if !is_first && !self.take(b',')? {
            return Err(self.expected(&format!("',' or '{}'", char::from(end))));
        }
        if self.peek()? == Some(end) {
            return Err(SchemaError::at(self.text, comma, "JSON allows no comma after the last item; remove it"));
        }
        Ok(true)
    }

    fn key(&mut self) -> Result<String, SchemaError> {
        if self.peek()? != Some(b'"') {
            return Err(self.expected("a key in double quotes"));
        }
        let key = self.string()?;
        if self.take(b':')? { Ok(key) } else { Err(self.expected("':'")) }
    }

    fn string(&mut self) -> Result<String, SchemaError> {
        // Most strings have no escape.
        let content = &self.rest()[1..];
        if let Some(length) = content.bytes().position(|byte| matches!(byte, b'"' | b'\\' | ..b' '))
            && content.as_bytes()[length] == b'"'
        {
            self.position += length + 2;
            return Ok(content[..length].to_owned());
        }

        let mut strings = serde_json::Deserializer::from_str(self.rest()).into_iter();
        let string = strings.next().and_then(Result::ok).ok_or_else(|| {
            self.error(
                "the string has no end, or has a line break, a tab or a wrong escape in it; end it with \", and write \\n \
                 for a line break, \\t for a tab and \\\\ for a backslash",
            )
        })?;
        self.position += strings.byte_offset();
        Ok(string)
    }

    /// Parses a number, `true`, `false` or `null`.
    fn word(&mut self) -> Result<Value, SchemaError> {
        let word = self.rest().split(ends_word).next().unwrap_or_default();
        let value = match word {
            "" => return Err(self.expected("a value")),
            "null" => Value::Null,
            "true" => Value::Bool(true),
            "false" => Value::Bool(false),
            _ if serde_json::from_str::<serde::de::IgnoredAny>(word).is_ok() => Value::Number(word.to_owned()),
            _ => {
                return Err(self.error(format!(
                    "{word:.40} is no JSON value; write a number, true, false, null, or a string in double quotes"
                )));
            }
        };
        self.position += word.len();
        Ok(value)
    }
}

/// Whether a character cannot be part of a number, `true`, `false` or `null`.
fn ends_word(character: char) -> bool {
    !character.is_ascii_alphanumeric() && !matches!(character, '+' | '-' | '.')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_key_is_found_in_an_object_of_any_size() {
        for count in 1..2 * COMPARED_KEYS {
            let members = |value: u8| Vec::from_iter((0..count).map(|key| format!("\"{key}\":{value}"))).join(",");
            let mut printed = String::new();
            Json::parse(&format!("{{{},{}}}", members(1), members(2))).expect("JSON").print(&mut printed);
            assert_eq!(printed, format!("{{{}}}", members(2)));
        }
    }

    fn printed(text: &str) -> String {
        let mut out = String::new();
        Json::parse(text).unwrap().print(&mut out);
        out
    }

    #[test]
    fn printing_keeps_order_and_spelling_and_drops_the_rest() {
        let text =
            "\u{feff}// one\r\n{ \"b\": 1, /* two */ \"a\": [1.50, -0, 1E400, null, {}, []],\r\n \"b\": true }// three";
        assert_eq!(printed(text), r#"{"b":true,"a":[1.50,-0,1E400,null,{},[]]}"#);
        assert_eq!(printed(r#""\ud83d\ude00\u00e9\/\u001f\u000a\"\\""#), r#""😀é/\u001F\n\"\\""#);
    }

    #[test]
    fn a_mistake_has_a_place_and_a_name() {
        for (text, start) in [
            ("{\r\n \"a\": 1,\r\n}", "line 2, column 8: JSON allows no comma after the last item"),
            ("{'a': 1}", "line 1, column 2: JSON has no single quotes"),
            ("[1 2]", "line 1, column 4: the JSON has '2' where it needs ',' or ']'"),
            ("[True]", "line 1, column 2: True is no JSON value"),
            ("01", "line 1, column 1: 01 is no JSON value"),
            ("\"\\ud83d\"", "line 1, column 1: the string has no end, or"),
            ("{} é", "line 1, column 4: the JSON has 'é' where it needs the end"),
            ("/*/", "line 1, column 1: the comment has no end"),
            ("", "line 1, column 1: the JSON ends where it needs a value"),
        ] {
            let error = Json::parse(text).unwrap_err().to_string();
            assert!(error.starts_with(start), "{error}");
        }
    }

    #[test]
    fn nesting_has_a_limit() {
        let nested = |levels: usize| "{\"a\":".repeat(levels) + "1" + &"}".repeat(levels);
        assert_eq!(printed(&nested(limits::JSON_NESTING)), nested(limits::JSON_NESTING));
        assert!(Json::parse(&nested(limits::JSON_NESTING + 1)).unwrap_err().message.contains("256 levels"));
    }
}
