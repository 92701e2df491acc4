//! Translates regular expressions from RE2's syntax, which Kafka uses for subscriptions, to the syntax of the `regex`
//! crate.
//!
//! RE2 differs in its escapes (`\Q…\E`, octal, `\a`), its flags, in where `{` and `[` are literals, and in classes such as
//! `\w`, which are ASCII. Topic names are ASCII too, so the result matches bytes: a class takes one state instead of the
//! hundreds that Unicode needs, and a character beyond ASCII matches nothing.

use std::collections::{BTreeMap, BTreeSet};

use regex::Regex;

/// A pattern for a byte that no topic name contains. It is added to every character class, so that no translated class
/// is empty.
const NO_BYTE: &str = "\\xFF";
/// The largest count that a repetition such as `{2,5}` may have.
const MAX_REPETITIONS: u32 = 1000;
/// Limit of different Unicode classes in one expression, because each takes a while to look up.
const MAX_PROPERTIES: usize = 20;
const POSIX_CLASSES: [&str; 14] = [
    "alnum", "alpha", "ascii", "blank", "cntrl", "digit", "graph", "lower", "print", "punct", "space", "upper", "word",
    "xdigit",
];

/// Translates an RE2 pattern into a regular expression that matches bytes and needs no Unicode support. Returns an
/// error message if the pattern is invalid.
pub(super) fn translate(pattern: &str) -> Result<String, String> {
    let mut translator = Translator { rest: pattern, out: String::new(), properties: BTreeMap::new() };
    let mut is_repeated = false;
    while let Some(next) = translator.rest.chars().next() {
        let was_repeated = std::mem::take(&mut is_repeated);
        match next {
            '*' | '+' | '?' => {
                translator.copy(1);
                is_repeated = true;
            }
            '{' => match translator.repetition()? {
                Some(length) => {
                    translator.copy(length);
                    is_repeated = true;
                }
                None => translator.literal(),
            },
            '.' | '^' | '$' | '|' | ')' => translator.copy(1),
            '(' => translator.group()?,
            '[' => translator.class()?,
            '\\' => translator.escape()?,
            _ => translator.literal(),
        }
        if is_repeated && was_repeated {
            return Err("two repetitions in a row (`**`): put the inner one in parentheses".to_owned());
        }
        // A non-greedy repetition.
        if is_repeated && translator.rest.starts_with('?') {
            translator.copy(1);
        }
    }
    Ok(translator.out)
}

struct Translator<'a> {
    rest: &'a str,
    out: String,
    /// ASCII characters by their Unicode property.
    properties: BTreeMap<&'a str, String>,
}

impl<'a> Translator<'a> {
    /// Copies the next `bytes` bytes of the pattern unchanged, because they mean the same in RE2's syntax and in the
    /// output syntax.
    fn copy(&mut self, bytes: usize) {
        let (same, rest) = self.rest.split_at(bytes);
        self.out.push_str(same);
        self.rest = rest;
    }

    fn take(&mut self, prefix: &str) -> bool {
        let rest = self.rest.strip_prefix(prefix);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn next(&mut self) -> Option<char> {
        let next = self.rest.chars().next()?;
        self.rest = &self.rest[next.len_utf8()..];
        Some(next)
    }

    /// Translates a literal character.
    fn literal(&mut self) {
        if let Some(character) = self.next() {
            self.push(character);
        }
    }

    fn push(&mut self, character: char) {
        match character {
            'a'..='z' | 'A'..='Z' | '0'..='9' => self.out.push(character),
            '\0'..='\x7f' => self.out.push_str(&escaped(character)),
            _ => self.out.push_str(NO_BYTE),
        }
    }

    /// Returns the length of a repetition such as `{2,5}`, or `None` if the `{` is a literal.
    fn repetition(&self) -> Result<Option<usize>, String> {
        let Some((counts, _)) = self.rest[1..].split_once('}') else { return Ok(None) };
        let (least, most) = counts.split_once(',').unwrap_or((counts, counts));
        if !is_count(least) || !most.is_empty() && !is_count(most) {
            return Ok(None);
        }
        let count = |text: &str| text.parse().unwrap_or(u32::MAX);
        let least = count(least);
        let most = if most.is_empty() { MAX_REPETITIONS } else { count(most) };
        if least > most || most > MAX_REPETITIONS {
            return Err(format!("the counts of `{{{counts}}}` must not decrease, or exceed {MAX_REPETITIONS}"));
        }
        Ok(Some(counts.len() + 2))
    }

    /// Translates the start of a group, or flags. Groups need not capture.
    fn group(&mut self) -> Result<(), String> {
        if !self.take("(?") {
            self.rest = &self.rest[1..];
            self.out.push_str("(?:");
            return Ok(());
        }
        let is_named = self.rest.starts_with("P<")
            || self.rest.starts_with('<') && !self.rest.starts_with("<=") && !self.rest.starts_with("<!");
        if is_named {
            let (name, rest) = self.rest.split_once('>').ok_or("the name of a group has no closing `>`")?;
            let name = name.trim_start_matches('P').trim_start_matches('<');
            if name.is_empty() || !name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_') {
                return Err(format!("`{name}` is not a valid group name: use letters, digits and `_`"));
            }
            self.rest = rest;
            self.out.push_str("(?:");
            return Ok(());
        }
        self.flags()
    }

    fn flags(&mut self) -> Result<(), String> {
        let mut on = BTreeSet::new();
        let mut off = BTreeSet::new();
        let mut is_off = false;
        let end = loop {
            match self.next() {
                Some(flag @ ('i' | 'm' | 's' | 'U')) => {
                    let (to, from) = if is_off { (&mut off, &mut on) } else { (&mut on, &mut off) };
                    from.remove(&flag);
                    to.insert(flag);
                }
                Some('-') if !is_off => is_off = true,
                Some(end @ (':' | ')')) if !is_off || !off.is_empty() => break end,
                Some('=' | '!' | '<') => return Err("RE2 does not support look-ahead or look-behind".to_owned()),
                Some(other) => {
                    return Err(format!("unknown flag `{other}` after `(?`: RE2 has i, m, s and U"));
                }
                None => return Err("a group has no closing `)`".to_owned()),
            }
        };

        self.out.push_str("(?");
        self.out.extend(on.iter());
        if !off.is_empty() {
            self.out.push('-');
            self.out.extend(off.iter());
        }
        // `(?)` has no effect, and becomes an empty group.
        if on.is_empty() && off.is_empty() && end == ')' {
            self.out.push(':');
        }
        self.out.push(end);
        Ok(())
    }

    fn escape(&mut self) -> Result<(), String> {
        if self.take("\\Q") {
            let (quoted, rest) = self.rest.split_once("\\E").unwrap_or((self.rest, ""));
            quoted.chars().for_each(|character| self.push(character));
            self.rest = rest;
            return Ok(());
        }
        if self.rest[1..].starts_with(['A', 'z', 'b', 'B']) {
            self.copy(2);
            return Ok(());
        }
        if self.class_escape()? {
            return Ok(());
        }
        let character = self.escaped_character()?;
        self.push(character);
        Ok(())
    }

    /// Translates a class such as `\d` or `\pL`, if there is one.
    fn class_escape(&mut self) -> Result<bool, String> {
        if self.rest[1..].starts_with(['d', 'D', 's', 'S', 'w', 'W']) {
            self.copy(2);
            return Ok(true);
        }
        let mut is_negated = self.rest.starts_with("\\P");
        if !is_negated && !self.rest.starts_with("\\p") {
            return Ok(false);
        }
        self.rest = &self.rest[2..];
        let name = if self.take("{") {
            let (name, rest) = self.rest.split_once('}').ok_or("a Unicode class has no closing `}`")?;
            self.rest = rest;
            name
        } else {
            let (name, rest) = self.rest.split_at(self.rest.chars().next().map_or(0, char::len_utf8));
            self.rest = rest;
            name
        };

        is_negated ^= name.starts_with('^');
        let members = self.property(name.trim_start_matches('^'))?.to_owned();
        let not = if is_negated { "^" } else { "" };
        self.out.push_str(&format!("[{not}{NO_BYTE}{members}]"));
        Ok(true)
    }

    /// Returns the ASCII characters with a Unicode property.
    fn property(&mut self, name: &'a str) -> Result<&str, String> {
        if !self.properties.contains_key(name) {
            let is_name = name.bytes().all(|byte| byte.is_ascii_alphabetic() || byte == b'_');
            let property = if is_name { Regex::new(&format!("\\p{{{name}}}")).ok() } else { None };
            let property = property.ok_or_else(|| format!("unknown Unicode class `{name}`"))?;
            if self.properties.len() == MAX_PROPERTIES {
                return Err(format!("it has more than {MAX_PROPERTIES} different Unicode classes"));
            }

            let mut members = String::new();
            for character in '\0'..='\x7f' {
                if property.is_match(character.encode_utf8(&mut [0; 4])) {
                    members.push_str(&escaped(character));
                }
            }
            self.properties.insert(name, members);
        }
        Ok(self.properties.get(name).map_or("", String::as_str))
    }

    /// Reads the escape sequence of a single character.
    fn escaped_character(&mut self) -> Result<char, String> {
        self.rest = &self.rest[1..];
        let next = self.rest.chars().next().ok_or("the expression ends with a backslash")?;
        let (number, length) = match next {
            '0'..='7' if next == '0' || leading_digits(self.rest, 8, 2) == 2 => {
                let length = leading_digits(self.rest, 8, 3);
                (u32::from_str_radix(&self.rest[..length], 8).ok(), length)
            }
            'x' if self.rest.starts_with("x{") => {
                let (number, _) = self.rest[2..].split_once('}').ok_or("`\\x{` has no closing `}`")?;
                (u32::from_str_radix(number, 16).ok(), number.len() + 3)
            }
            'x' if leading_digits(&self.rest[1..], 16, 2) == 2 => (u32::from_str_radix(&self.rest[1..3], 16).ok(), 3),
            'a' => (Some(0x07), 1),
            'f' => (Some(0x0c), 1),
            'n' => (Some(0x0a), 1),
            'r' => (Some(0x0d), 1),
            't' => (Some(0x09), 1),
            'v' => (Some(0x0b), 1),
            '1'..='9' => return Err(format!("RE2 does not support backreferences such as `\\{next}`")),
            letter if letter.is_ascii_alphanumeric() => (None, 0),
            itself => (Some(u32::from(itself)), itself.len_utf8()),
        };

        let character = number
            .and_then(char::from_u32)
            .ok_or_else(|| format!("RE2 does not support the escape `\\{next}` here"))?;
        self.rest = &self.rest[length..];
        Ok(character)
    }

    /// Translates a class in brackets.
    fn class(&mut self) -> Result<(), String> {
        self.rest = &self.rest[1..];
        self.out.push('[');
        if self.take("^") {
            self.out.push('^');
        }
        self.out.push_str(NO_BYTE);

        let mut is_first = true;
        while is_first || !self.rest.starts_with(']') {
            is_first = false;
            if self.posix_class()? || self.rest.starts_with('\\') && self.class_escape()? {
                continue;
            }
            let from = self.class_character()?;
            let is_range = self.rest.starts_with('-') && !self.rest.starts_with("-]");
            let to = if is_range && self.take("-") { self.class_character()? } else { from };
            if to < from {
                return Err(format!("the range `{from}-{to}` is in the wrong order"));
            }
            if from.is_ascii() {
                self.out.push_str(&format!("{}-{}", escaped(from), escaped(to.min('\x7f'))));
            }
        }
        self.copy(1);
        Ok(())
    }

    /// Translates a class such as `[:alpha:]`, if there is one.
    fn posix_class(&mut self) -> Result<bool, String> {
        let Some((name, _)) = self.rest.strip_prefix("[:").and_then(|rest| rest.split_once(":]")) else {
            return Ok(false);
        };
        if !POSIX_CLASSES.contains(&name.strip_prefix('^').unwrap_or(name)) {
            return Err(format!("unknown character class `[:{name}:]`"));
        }
        self.copy(name.len() + 4);
        Ok(true)
    }

    fn class_character(&mut self) -> Result<char, String> {
        if self.rest.starts_with('\\') {
            return self.escaped_character();
        }
        self.next().ok_or_else(|| "a character class has no closing `]`".to_owned())
    }
}

fn escaped(ascii: char) -> String {
    format!("\\x{:02X}", u32::from(ascii))
}

/// Whether a text is a decimal number without leading zeros.
fn is_count(text: &str) -> bool {
    let is_padded = text.len() > 1 && text.starts_with('0');
    !text.is_empty() && !is_padded && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Counts the digits at the start of a text, up to a limit.
fn leading_digits(text: &str, radix: u32, limit: usize) -> usize {
    text.chars().take(limit).take_while(|digit| digit.is_digit(radix)).count()
}
