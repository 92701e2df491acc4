//! Parses a format.

use std::iter::Peekable;
use std::str::Chars;

use super::{Attribute, Coding, Format, Number, Part, Piece, Width};

impl Format {
    /// Parses a format.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let mut parser = Parser { characters: text.chars().peekable(), text };
        Ok(Self { pieces: parser.pieces(Scope::Record)? })
    }
}

/// What the verbs of a format refer to.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Scope {
    Record,
    Header,
}

struct Parser<'a> {
    characters: Peekable<Chars<'a>>,
    text: &'a str,
}

impl Parser<'_> {
    fn pieces(&mut self, scope: Scope) -> Result<Vec<Piece>, String> {
        let mut pieces: Vec<Piece> = Vec::new();
        loop {
            let piece = match self.characters.next() {
                None if scope == Scope::Header => return Err(self.wrong("%h{ has no }")),
                None => return Ok(pieces),
                Some('}') if scope == Scope::Header => return Ok(pieces),
                Some('%') => self.verb(scope)?,
                Some('\\') => Piece::Literal(vec![self.escaped()?]),
                Some(character) => Piece::Literal(character.to_string().into_bytes()),
            };
            match (pieces.last_mut(), piece) {
                (Some(Piece::Literal(before)), Piece::Literal(more)) => before.extend(more),
                (_, piece) => pieces.push(piece),
            }
        }
    }

    fn verb(&mut self, scope: Scope) -> Result<Piece, String> {
        let character =
            self.characters.next().ok_or_else(|| self.wrong("a single % at the end; write %% for the character"))?;
        if matches!(character, '%' | '{' | '}') {
            return Ok(Piece::Literal(character.to_string().into_bytes()));
        }
        if character == 'h' && scope == Scope::Record {
            return match self.characters.next() {
                Some('{') => Ok(Piece::Headers(self.pieces(Scope::Header)?)),
                _ => Err(self.wrong("%h needs a format for each header, as in %h{%k=%v }")),
            };
        }
        let modifier = self.modifier()?;
        let modifier = modifier.as_deref();
        if let Some(part) = bytes_of(character, scope) {
            return Ok(Piece::Bytes(part, self.coding(modifier)?));
        }
        if let Some(number) = number_of(character, scope) {
            return match modifier.and_then(|text| text.strip_prefix("strftime[")) {
                Some(text) if number == Number::Timestamp => self.time(text),
                _ => Ok(Piece::Number(number, self.width(modifier)?)),
            };
        }
        match (character, modifier) {
            ('a', Some("compression")) if scope == Scope::Record => Ok(Piece::Attribute(Attribute::Compression)),
            ('a', Some("timestamp-type")) if scope == Scope::Record => Ok(Piece::Attribute(Attribute::TimestampType)),
            ('a', _) => Err(self.wrong("%a needs an attribute: write %a{compression} or %a{timestamp-type}")),
            _ => Err(self.wrong(&format!("%{character} is unknown here"))),
        }
    }

    /// Parses the braces after a verb.
    fn modifier(&mut self) -> Result<Option<String>, String> {
        if self.characters.next_if_eq(&'{').is_none() {
            return Ok(None);
        }
        let mut text = String::new();
        for character in self.characters.by_ref() {
            if character == '}' && (!text.contains('[') || text.ends_with(']')) {
                return Ok(Some(text));
            }
            text.push(character);
        }
        Err(self.wrong(&format!("{{{text} has no }}")))
    }

    fn coding(&self, modifier: Option<&str>) -> Result<Coding, String> {
        match modifier {
            None => Ok(Coding::Plain),
            Some("hex") => Ok(Coding::Hex),
            Some("base64") => Ok(Coding::Base64),
            Some("json") => Ok(Coding::Json),
            Some(other) => Err(self.wrong(&format!("{{{other}}} is not {{hex}}, {{base64}} or {{json}}"))),
        }
    }

    fn width(&self, modifier: Option<&str>) -> Result<Width, String> {
        let Some(text) = modifier.filter(|text| *text != "ascii") else { return Ok(Width::Ascii) };
        let digits = text.find(|character: char| character.is_ascii_digit()).unwrap_or(text.len());
        let (kind, bits) = text.split_at(digits);
        let bytes = match bits {
            "8" => 1,
            "16" => 2,
            "32" => 4,
            "64" => 8,
            _ => 0,
        };
        match (kind, bytes) {
            ("hex", 1..) => Ok(Width::Hex(bytes)),
            ("big", 1..) => Ok(Width::Big(bytes)),
            ("little", 1..) => Ok(Width::Little(bytes)),
            _ => Err(self.wrong(&format!(
                "{{{text}}} is not {{ascii}}, or {{hex}}, {{big}} or {{little}} with 8, 16, 32 or 64"
            ))),
        }
    }

    fn time(&self, text: &str) -> Result<Piece, String> {
        let format = text.strip_suffix(']').ok_or_else(|| self.wrong("strftime[ has no ]"))?;
        super::write::time(format, 0).map_err(|error| self.wrong(&error))?;
        Ok(Piece::Time(format.to_owned()))
    }

    fn escaped(&mut self) -> Result<u8, String> {
        match self.characters.next() {
            Some('n') => Ok(b'\n'),
            Some('t') => Ok(b'\t'),
            Some('r') => Ok(b'\r'),
            Some('0') => Ok(0),
            Some('\\') => Ok(b'\\'),
            Some('x') => {
                let digits: String = self.characters.by_ref().take(2).collect();
                let is_whole = digits.len() == 2 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
                let number = is_whole.then(|| u8::from_str_radix(&digits, 16).ok()).flatten();
                number.ok_or_else(|| self.wrong("\\x needs two hexadecimal digits"))
            }
            other => Err(self.wrong(&format!("\\{} is unknown", other.map(String::from).unwrap_or_default()))),
        }
    }

    fn wrong(&self, why: &str) -> String {
        format!("format {:?}: {why}", self.text)
    }
}

fn bytes_of(character: char, scope: Scope) -> Option<Part> {
    match character {
        't' if scope == Scope::Record => Some(Part::Topic),
        'k' => Some(Part::Key),
        'v' | 's' => Some(Part::Value),
        _ => None,
    }
}

fn number_of(character: char, scope: Scope) -> Option<Number> {
    match character {
        'K' => Some(Number::Length(Part::Key)),
        'V' | 'S' => Some(Number::Length(Part::Value)),
        _ if scope == Scope::Header => None,
        'T' => Some(Number::Length(Part::Topic)),
        'H' => Some(Number::Headers),
        'p' => Some(Number::Partition),
        'o' => Some(Number::Offset),
        'e' => Some(Number::LeaderEpoch),
        'd' => Some(Number::Timestamp),
        'i' => Some(Number::Count),
        _ => None,
    }
}
