//! Checks JSON and finds its values in one pass, without copying any. Numbers keep their spelling, and objects repeated keys.
//!
//! It is as strict as the strictest reader of a table, since one value that a reader rejects fails the whole query.

use std::borrow::Cow;

use crate::limits;

pub(crate) const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Null,
    Boolean,
    Number,
    String,
    Array,
    Object,
}

/// One key or value in parsed JSON. The tokens of an array's or object's contents follow its own token.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Token {
    kind: Kind,
    has_escapes: bool,
    start: u32,
    end: u32,
    /// The number of tokens that this value spans, including its own.
    count: u32,
}

/// A value in a checked text.
#[derive(Clone, Copy)]
pub(crate) struct Json<'a> {
    text: &'a str,
    /// The value's own token, followed by the tokens of the values within it.
    tokens: &'a [Token],
}

impl<'a> Json<'a> {
    /// Parses and validates JSON text. `tokens` is a buffer that the next call can reuse. The error completes the
    /// sentence "the value …".
    pub(crate) fn parse(bytes: &'a [u8], tokens: &'a mut Vec<Token>) -> Result<Self, String> {
        let text = str::from_utf8(bytes).map_err(|error| format!("is not UTF-8 at byte {}", error.valid_up_to()))?;
        if u32::try_from(text.len()).is_err() {
            return Err("has 4 GiB or more".to_owned());
        }

        tokens.clear();
        let mut parser = Parser { bytes, position: 0, tokens };
        match parser.value(0) {
            Ok(()) => {}
            Err(Mistake::Lacks(what)) => {
                return Err(format!("is not JSON: it needs {what} at byte {}", parser.position));
            }
            Err(Mistake::Exceeds(limit, what)) => {
                return Err(format!("has more than {limit} {what}, which is the limit"));
            }
        }

        if parser.peek().is_some() {
            return Err(format!("is not JSON: more follows its end, at byte {}", parser.position));
        }
        Ok(Json { text, tokens })
    }

    pub(crate) fn kind(self) -> Kind {
        self.tokens[0].kind
    }

    /// Whether it is a number, or the string for one that JSON lacks.
    pub(crate) fn is_double(self) -> bool {
        self.kind() == Kind::Number || ["NaN", "Infinity", "-Infinity"].contains(&&*self.content())
    }

    /// Returns a number, which may stand in quotes.
    pub(crate) fn number(self) -> Option<Cow<'a, str>> {
        Some(self.content()).filter(|text| is_number(text))
    }

    /// Returns the value's JSON text as it is written.
    pub(crate) fn raw(self) -> &'a str {
        &self.text[self.tokens[0].start as usize..self.tokens[0].end as usize]
    }

    /// Returns the content of a string, and any other value as it is written.
    #[inline]
    pub(crate) fn content(self) -> Cow<'a, str> {
        let raw = self.raw();
        match self.tokens[0] {
            Token { has_escapes: true, .. } => Cow::Owned(serde_json::from_str(raw).expect("the string was checked")),
            Token { kind: Kind::String, .. } => raw[1..raw.len() - 1].into(),
            _ => raw.into(),
        }
    }

    /// Returns the items of an array, or the keys and values of an object in turn.
    pub(crate) fn items(self) -> impl Iterator<Item = Json<'a>> {
        let mut rest = &self.tokens[1..];
        std::iter::from_fn(move || {
            let count = rest.first()?.count as usize;
            let tokens = rest.split_off(..count)?;
            Some(Json { text: self.text, tokens })
        })
    }

    /// Returns the keys and values of an object.
    pub(crate) fn members(self) -> impl Iterator<Item = (Json<'a>, Json<'a>)> {
        let mut items = self.items();
        std::iter::from_fn(move || Some((items.next()?, items.next()?)))
    }

    /// Returns the value of a key in an object, or of an index in an array.
    pub(crate) fn member(self, key: &str) -> Option<Json<'a>> {
        match self.kind() {
            Kind::Object => self.members().find(|(name, _)| name.content() == key).map(|(_, value)| value),
            Kind::Array => self.items().nth(key.parse().ok()?),
            _ => None,
        }
    }
}

pub(crate) fn is_number(text: &str) -> bool {
    let mut parser = Parser { bytes: text.as_bytes(), position: 0, tokens: &mut Vec::new() };
    parser.number().is_ok() && parser.position == text.len()
}

/// Counts the bytes before the first quote, backslash or control character. It tests eight at a time.
fn plain_bytes(bytes: &[u8]) -> usize {
    let (words, rest) = bytes.as_chunks();
    for (index, word) in words.iter().map(|word| u64::from_le_bytes(*word)).enumerate() {
        let special = mark_equal(word, b'"') | mark_equal(word, b'\\') | mark_below(word, b' ');
        if special != 0 {
            return 8 * index + special.trailing_zeros() as usize / 8;
        }
    }
    8 * words.len() + rest.iter().take_while(|byte| !matches!(byte, b'"' | b'\\' | ..b' ')).count()
}

/// Sets the top bit of the first byte that is `byte`, and of none before it.
#[inline]
fn mark_equal(word: u64, byte: u8) -> u64 {
    mark_below(word ^ repeated(byte), 1)
}

/// Sets the top bit of the first byte below the limit, and of none before it.
#[inline]
fn mark_below(word: u64, limit: u8) -> u64 {
    word.wrapping_sub(repeated(limit)) & !word & repeated(0x80)
}

#[inline]
fn repeated(byte: u8) -> u64 {
    u64::from_le_bytes([byte; 8])
}

enum Mistake {
    Lacks(&'static str),
    Exceeds(usize, &'static str),
}

struct Parser<'a> {
    bytes: &'a [u8],
    position: usize,
    tokens: &'a mut Vec<Token>,
}

impl Parser<'_> {
    fn value(&mut self, depth: usize) -> Result<(), Mistake> {
        let first = self.peek();
        let start = self.position as u32;
        let index = self.tokens.len();
        if index == limits::JSON_VALUES {
            return Err(Mistake::Exceeds(limits::JSON_VALUES, "keys and values"));
        }
        self.tokens.push(Token { kind: Kind::Null, has_escapes: false, start, end: start, count: 1 });

        let mut has_escapes = false;
        let kind = match first {
            Some(b'"') => {
                has_escapes = self.string()?;
                Kind::String
            }
            Some(b'-' | b'0'..=b'9') => {
                self.number()?;
                Kind::Number
            }
            Some(b'{' | b'[') if depth == limits::JSON_LEVELS => return Err(Mistake::Exceeds(depth, "levels")),
            Some(b'{') => {
                self.items(b'}', depth + 1)?;
                Kind::Object
            }
            Some(b'[') => {
                self.items(b']', depth + 1)?;
                Kind::Array
            }
            _ if self.take_word(b"true") || self.take_word(b"false") => Kind::Boolean,
            _ if self.take_word(b"null") => Kind::Null,
            _ => return Err(Mistake::Lacks("a value")),
        };

        let end = self.position as u32;
        let count = (self.tokens.len() - index) as u32;
        self.tokens[index] = Token { kind, has_escapes, start, end, count };
        Ok(())
    }

    fn items(&mut self, end: u8, depth: usize) -> Result<(), Mistake> {
        self.position += 1;
        if self.take_after_spaces(end) {
            return Ok(());
        }
        loop {
            if end == b'}' {
                self.key(depth)?;
            }
            self.value(depth)?;
            if !self.take_after_spaces(b',') {
                return if self.take(end) { Ok(()) } else { Err(Mistake::Lacks("a comma or a closing bracket")) };
            }
        }
    }

    fn key(&mut self, depth: usize) -> Result<(), Mistake> {
        if self.peek() != Some(b'"') {
            return Err(Mistake::Lacks("a key in double quotes"));
        }
        self.value(depth)?;
        if self.take_after_spaces(b':') { Ok(()) } else { Err(Mistake::Lacks("a colon")) }
    }

    /// Scans a JSON string, and returns whether it contains escapes.
    fn string(&mut self) -> Result<bool, Mistake> {
        let mut has_escapes = false;
        self.position += 1;
        loop {
            self.position += plain_bytes(&self.bytes[self.position..]);
            match self.bytes[self.position..] {
                [b'"', ..] => break,
                [b'\\', b'"' | b'\\' | b'/' | b'b' | b'f' | b'n' | b'r' | b't', ..] => self.position += 2,
                [b'\\', ..] => self.unicode_escape()?,
                _ => return Err(Mistake::Lacks("the end of a string, or an escape for a control character")),
            }
            has_escapes = true;
        }
        self.position += 1;
        Ok(has_escapes)
    }

    fn unicode_escape(&mut self) -> Result<(), Mistake> {
        let unit = self.code_unit_at(self.position).ok_or(Mistake::Lacks("a valid escape"))?;
        let length = match unit {
            0xd800..0xdc00 if matches!(self.code_unit_at(self.position + 6), Some(0xdc00..0xe000)) => 12,
            0xd800..0xe000 => return Err(Mistake::Lacks("the other half of a surrogate pair")),
            _ => 6,
        };
        self.position += length;
        Ok(())
    }

    /// Reads the six bytes of `\uXXXX`.
    fn code_unit_at(&self, position: usize) -> Option<u32> {
        let digits = self.bytes.get(position..position + 6)?.strip_prefix(b"\\u")?;
        let mut unit = 0;
        for digit in digits {
            unit = unit * 16 + char::from(*digit).to_digit(16)?;
        }
        Some(unit)
    }

    fn number(&mut self) -> Result<(), Mistake> {
        self.take(b'-');
        if !self.take(b'0') {
            self.digits()?;
        }
        if self.take(b'.') {
            self.digits()?;
        }
        if self.take(b'e') || self.take(b'E') {
            if !self.take(b'+') {
                self.take(b'-');
            }
            self.digits()?;
        }
        Ok(())
    }

    fn digits(&mut self) -> Result<(), Mistake> {
        let count = self.bytes[self.position..].iter().take_while(|byte| byte.is_ascii_digit()).count();
        self.position += count;
        if count == 0 { Err(Mistake::Lacks("a digit")) } else { Ok(()) }
    }

    /// Skips whitespace, and returns the next byte without consuming it.
    fn peek(&mut self) -> Option<u8> {
        while let Some(b' ' | b'\t' | b'\r' | b'\n') = self.bytes.get(self.position) {
            self.position += 1;
        }
        self.bytes.get(self.position).copied()
    }

    fn take_after_spaces(&mut self, byte: u8) -> bool {
        self.peek();
        self.take(byte)
    }

    fn take(&mut self, byte: u8) -> bool {
        let is_there = self.bytes.get(self.position) == Some(&byte);
        self.position += usize::from(is_there);
        is_there
    }

    fn take_word(&mut self, word: &[u8]) -> bool {
        let is_there = self.bytes[self.position..].starts_with(word);
        self.position += if is_there { word.len() } else { 0 };
        is_there
    }
}

#[cfg(test)]
mod tests {
    use highwater_protocol::random::Random;

    use super::*;

    #[test]
    fn it_accepts_what_serde_json_accepts() {
        let valid = r#" {"a":[1,-0.5E+1,true,false,null,{},[]],"é\n\u00e9\ud83d\ude00":"\"\\\/", "b" : {"c":0}} "#;
        let (characters, mut random, mut accepted) = (b"\"\\,:{}[]0-.eud8 \n\xff\x00", Random(1), 0);
        for _ in 0..5_000 {
            let mut bytes = valid.as_bytes().to_vec();
            let (position, character) = (random.index(bytes.len()), characters[random.index(characters.len())]);
            match random.below(4) {
                0 => bytes[position] = character,
                1 => bytes.insert(position, character),
                2 => _ = bytes.remove(position),
                _ => bytes.truncate(position),
            }

            let is_json = Json::parse(&bytes, &mut Vec::new()).is_ok();
            let expected = serde_json::from_slice::<serde_json::Value>(&bytes).is_ok();
            assert_eq!(is_json, expected, "{}", bytes.escape_ascii());
            accepted += usize::from(is_json);
        }
        assert!(accepted > 100);
    }

    #[test]
    fn levels_and_values_have_limits() {
        let error = |text: String| Json::parse(text.as_bytes(), &mut Vec::new()).err();
        let nested = |levels: usize| "[".repeat(levels) + &"]".repeat(levels);
        assert_eq!(error(nested(limits::JSON_LEVELS)), None);
        assert_eq!(error(nested(100_000)).unwrap(), "has more than 256 levels, which is the limit");
        assert!(error(format!("[{}0]", "0,".repeat(limits::JSON_VALUES))).unwrap().contains("1000000 keys and values"));
    }
}
