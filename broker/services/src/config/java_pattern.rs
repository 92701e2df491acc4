//! Translates a regular expression of Java into one for `fancy-regex` that matches the same texts, or rejects it.
//!
//! Much of the syntax looks alike and differs in meaning: in Java, `\w` and `(?i)` know only ASCII, `\<` is a character,
//! and so is `-` after `\w` in brackets. So nothing is passed on unread.

use std::fmt::Write;

/// Maximum nesting depth of groups, and of character classes, in a Java regular expression.
const MAX_DEPTH: usize = 32;
const WORD: &str = "0-9A-Za-z_";
const SPACE: &str = r"\x20\t-\r";
const LINE_ENDS: &str = r"\n\r\x{85}\x{2028}\x{2029}";

/// Translates a Java regular expression into the syntax of `fancy-regex`. The error names what cannot be translated.
pub(super) fn translate(pattern: &str) -> Result<String, String> {
    let pattern = without_quotations(pattern);
    let mut translation =
        Translation { rest: &pattern, done: String::new(), flags: Flags::default(), outer: Vec::new() };
    while let Some(sign) = translation.take() {
        translation.item(sign)?;
    }
    if translation.outer.is_empty() { Ok(translation.done) } else { Err("unclosed group".to_owned()) }
}

#[derive(Clone, Copy, Default)]
struct Flags {
    /// Whether the flag `(?i)`, for case-insensitive matching, is set.
    ignores_case: bool,
    /// Whether the flag `(?s)` is set, with which `.` also matches line breaks.
    dot_matches_all: bool,
}

/// The meaning of a backslash escape in a Java regular expression.
enum Escape {
    Character(char),
    /// A character class, translated with its own brackets.
    Class(String),
}

struct Translation<'a> {
    rest: &'a str,
    done: String,
    flags: Flags,
    /// The regex flags to restore at the end of each open group.
    outer: Vec<Flags>,
}

impl<'a> Translation<'a> {
    fn take(&mut self) -> Option<char> {
        let sign = self.rest.chars().next()?;
        self.rest = &self.rest[sign.len_utf8()..];
        Some(sign)
    }

    fn skip(&mut self, start: &str) -> bool {
        let Some(rest) = self.rest.strip_prefix(start) else { return false };
        self.rest = rest;
        true
    }

    fn until(&mut self, end: char) -> Result<&'a str, String> {
        let (before, rest) = self.rest.split_once(end).ok_or_else(|| format!("{end} is missing"))?;
        self.rest = rest;
        Ok(before)
    }

    fn item(&mut self, sign: char) -> Result<(), String> {
        let text = match sign {
            '(' => self.group()?,
            ')' => {
                self.flags = self.outer.pop().ok_or("unopened group")?;
                ")".to_owned()
            }
            '[' => self.class(1)?,
            '{' => self.repetition()?,
            '.' if self.flags.dot_matches_all => "(?s:.)".to_owned(),
            '.' => format!("[^{LINE_ENDS}]"),
            '^' | '$' | '|' | '*' | '+' | '?' => sign.to_string(),
            '\\' => match self.position_or_reference()? {
                Some(text) => text,
                None => match self.escape()? {
                    Escape::Character(character) => format!("[{}]", self.range(character, character)),
                    Escape::Class(class) => class,
                },
            },
            character => format!("[{}]", self.range(character, character)),
        };
        self.done.push_str(&text);
        Ok(())
    }

    fn group(&mut self) -> Result<String, String> {
        if self.outer.len() == MAX_DEPTH {
            return Err(format!("groups are nested more than {MAX_DEPTH} deep"));
        }
        self.outer.push(self.flags);
        if !self.skip("?") {
            return Ok("(".to_owned());
        }
        if let Some(kind) = ["=", "!", "<=", "<!", ">"].into_iter().find(|kind| self.skip(kind)) {
            return Ok(format!("(?{kind}"));
        }
        if self.skip("<") || self.skip("P<") {
            return Ok(format!("(?<{}>", self.until('>')?));
        }

        let mut is_on = true;
        loop {
            match self.take().ok_or("unclosed group")? {
                'i' => self.flags.ignores_case = is_on,
                's' => self.flags.dot_matches_all = is_on,
                '-' => is_on = false,
                ':' => return Ok("(?:".to_owned()),
                // The flags last until the end of the group around them.
                ')' => {
                    self.outer.pop();
                    return Ok(String::new());
                }
                other => return Err(format!("(?{other} is not supported; the flags i and s are")),
            }
        }
    }

    fn repetition(&mut self) -> Result<String, String> {
        let counts = self.until('}')?;
        let (least, most) = counts.split_once(',').unwrap_or((counts, ""));
        if least.parse::<u32>().is_err() || !most.is_empty() && most.parse::<u32>().is_err() {
            return Err(format!("{{{counts}}} is not a repetition; write \\{{ for the character"));
        }
        Ok(format!("{{{counts}}}"))
    }

    /// Translates a backslash escape that is valid only outside a character class: an anchor or a backreference.
    fn position_or_reference(&mut self) -> Result<Option<String>, String> {
        let boundary = format!("(?<=[{WORD}])(?![{WORD}])|(?<![{WORD}])(?=[{WORD}])");
        let before = self.rest;
        Ok(Some(match self.take() {
            Some('A') => "^".to_owned(),
            Some('z' | 'Z') => "$".to_owned(),
            Some('b') => format!("(?:{boundary})"),
            Some('B') => format!("(?!{boundary})"),
            Some('1'..='9' | 'k') if self.flags.ignores_case => {
                return Err("a reference to a group is not supported with (?i)".to_owned());
            }
            Some('1'..='9') if self.rest.starts_with(|next: char| next.is_ascii_digit()) => {
                return Err("a reference with two digits is not supported; name the group".to_owned());
            }
            Some(digit @ '1'..='9') => format!("\\{digit}"),
            Some('k') if self.skip("<") => format!("\\k<{}>", self.until('>')?),
            _ => {
                self.rest = before;
                return Ok(None);
            }
        }))
    }

    fn escape(&mut self) -> Result<Escape, String> {
        let sign = self.take().ok_or("a backslash is at the end")?;
        let class = |members: &str| {
            let not = if sign.is_ascii_uppercase() { "^" } else { "" };
            Escape::Class(format!("[{not}{members}]"))
        };
        Ok(match sign {
            'd' | 'D' => class("0-9"),
            's' | 'S' => class(SPACE),
            'w' | 'W' => class(WORD),
            'h' | 'H' => class(r"\t\x{180e}\p{Zs}"),
            'p' | 'P' => class(&self.property()?),
            'f' => Escape::Character('\u{c}'),
            'n' => Escape::Character('\n'),
            'r' => Escape::Character('\r'),
            't' => Escape::Character('\t'),
            'x' if self.skip("{") => Escape::Character(dead_letter_of(self.until('}')?)?),
            'x' | 'u' => {
                let digits = self.rest.split_at_checked(if sign == 'x' { 2 } else { 4 });
                let (digits, rest) = digits.ok_or_else(|| format!("\\{sign} lacks digits"))?;
                self.rest = rest;
                Escape::Character(dead_letter_of(digits)?)
            }
            _ if sign.is_ascii_alphanumeric() => return Err(format!("\\{sign} is not supported")),
            _ => Escape::Character(sign),
        })
    }

    /// Returns the members of the character class `\p{NAME}`.
    fn property(&mut self) -> Result<String, String> {
        let name = if self.skip("{") { self.until('}')?.to_owned() } else { self.take().into_iter().collect() };
        Ok(match name.strip_prefix("Is").unwrap_or(&name) {
            "Lower" | "Upper" | "Ll" | "Lu" | "Lt" if self.flags.ignores_case => {
                return Err(format!("\\p{{{name}}} is not supported with (?i)"));
            }
            "Alnum" | "Alpha" | "ASCII" | "Blank" | "Cntrl" | "Digit" | "Graph" | "Lower" | "Print" | "Punct"
            | "Space" | "Upper" | "XDigit"
                if !name.starts_with("Is") =>
            {
                format!("[:{}:]", name.to_ascii_lowercase())
            }
            // The short names are Unicode's general categories.
            same if matches!(same.len(), 1 | 2)
                || ["Alphabetic", "Letter", "Latin", "Greek", "Cyrillic", "Han"].contains(&same) =>
            {
                format!("\\p{{{same}}}")
            }
            _ => return Err(format!("\\p{{{name}}} is not supported")),
        })
    }

    /// Translates a character class, starting after its `[`.
    fn class(&mut self, depth: usize) -> Result<String, String> {
        if depth > MAX_DEPTH {
            return Err(format!("brackets are nested more than {MAX_DEPTH} deep"));
        }
        if depth > 1 && self.rest.starts_with(':') {
            return Err("[:name:] is not a class in Java; write \\p{Alpha} and the like".to_owned());
        }
        let not = if self.skip("^") { "^" } else { "" };
        let mut members = String::new();
        loop {
            let member = match self.take().ok_or("unclosed bracket")? {
                ']' if !members.is_empty() => return Ok(format!("[{not}{members}]")),
                '[' => Escape::Class(self.class(depth + 1)?),
                '&' if self.skip("&") => Escape::Class("&&".to_owned()),
                '\\' => self.escape()?,
                character => Escape::Character(character),
            };
            match member {
                Escape::Class(class) => members.push_str(&class),
                Escape::Character(first) => {
                    let last = self.end_of_range()?.unwrap_or(first);
                    members.push_str(&self.range(first, last));
                }
            }
        }
    }

    fn end_of_range(&mut self) -> Result<Option<char>, String> {
        if self.rest.starts_with("-]") || self.rest.starts_with("-[") || !self.skip("-") {
            return Ok(None);
        }
        match self.take() {
            Some('\\') => match self.escape()? {
                Escape::Character(last) => Ok(Some(last)),
                Escape::Class(_) => Err("a range ends with a class; write \\- for the character".to_owned()),
            },
            last => Ok(last),
        }
    }

    /// Returns a range of letters for use in brackets. With `(?i)`, the other case of ASCII letters belongs to it.
    fn range(&self, first: char, last: char) -> String {
        let mut members = format!("\\x{{{:x}}}-\\x{{{:x}}}", u32::from(first), u32::from(last));
        if self.flags.ignores_case {
            for character in (first..=last.min('z')).filter(char::is_ascii_alphabetic) {
                members.extend([character.to_ascii_lowercase(), character.to_ascii_uppercase()]);
            }
        }
        members
    }
}

fn dead_letter_of(digits: &str) -> Result<char, String> {
    let character = u32::from_str_radix(digits, 16).ok().and_then(char::from_u32);
    character.ok_or_else(|| format!("{digits} is not the hexadecimal number of a character"))
}

/// Replaces each `\Q…\E` quotation in a Java regular expression by numeric escapes of its characters.
fn without_quotations(pattern: &str) -> String {
    let mut plain = String::new();
    let mut signs = pattern.chars();
    while let Some(sign) = signs.next() {
        if sign != '\\' {
            plain.push(sign);
            continue;
        }
        let Some(quotation) = signs.as_str().strip_prefix('Q') else {
            plain.push(sign);
            plain.extend(signs.next());
            continue;
        };

        let (quoted, rest) = quotation.split_once("\\E").unwrap_or((quotation, ""));
        for character in quoted.chars() {
            write!(plain, "\\x{{{:x}}}", u32::from(character)).expect("a string takes any text");
        }
        signs = rest.chars();
    }
    plain
}

#[cfg(test)]
mod tests {
    use fancy_regex::Regex;

    use super::*;

    #[test]
    fn patterns_match_what_they_match_in_java() {
        for (pattern, matching, other) in [
            (r"[\w-.]+", "a-b.c", "é"),
            (r"\d\s\W", "1 é", "١ é"),
            (r"\p{Alnum}+\P{Alpha}", "a1é", "é1é"),
            (r"\p{L}\p{IsLatin}", "дé", "éд"),
            (r"(?!admin)\w+", "ann", "admin"),
            (r"\w+(?<!-test|prod)", "ann", "annprod"),
            (r"(?i)k[a-c]", "KB", "\u{212a}b"),
            (r"(?i)[^a]", "b", "A"),
            (r"(a(?i)b)c", "aBc", "aBC"),
            (r"(?i:a)b", "Ab", "AB"),
            (r"\Qa.[b\E+\<\>", "a.[bb<>", "ax[b<>"),
            (r"[]a~~b&]+", "]~&", "c"),
            (r"[a-z&&[^b]]", "a", "b"),
            (r"[+--]\x41\u00e9", ",Aé", ".Aé"),
            (r"a.b", "a b", "a\rb"),
            (r"(?s)a.b", "a\nb", "ab"),
            (r"a*+a|b{1,2}", "bb", "aa"),
            (r"(\w)\1.\b\w", "aa b", "aabb"),
            (r"(?<x>\w)\k<x>", "aa", "ab"),
        ] {
            let regex = Regex::new(&format!("^(?:{})$", translate(pattern).expect(pattern))).expect(pattern);
            let found = [matching, other].map(|text| regex.is_match(text).expect("short"));
            assert_eq!(found, [true, false], "{pattern}");
        }
    }

    #[test]
    fn what_would_mean_something_else_is_rejected() {
        let deep = ["(".repeat(1000), "[".repeat(1000)];
        let unknown = ["[[:alpha:]]", "(?x)a b", r"\p{javaLowerCase}", r"\R", "a{,2}", "a)(b", r"[a-\d]", "[a"];
        for pattern in unknown.into_iter().chain(deep.iter().map(String::as_str)) {
            assert!(translate(pattern).is_err(), "{pattern}");
        }
    }
}
