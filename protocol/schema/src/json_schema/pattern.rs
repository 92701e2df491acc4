//! The regular expressions of a schema, in JavaScript's syntax.
//!
//! `regex-syntax` parses them, and they are matched here: `regex` has no look-around, which Pydantic writes for decimals, and a
//! backtracking engine cannot be held to a number of steps.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use regex_syntax::ParserBuilder;
use regex_syntax::hir::{Class, Hir, HirKind, Look, Repetition};

use crate::limits;

/// The look-around openers of a pattern, each with the group name that replaces it, because the regex parser knows no
/// look-around.
const LOOK_AROUND: [(&str, &str); 4] =
    [("(?=", "__ahead"), ("(?!", "__not_ahead"), ("(?<=", "__behind"), ("(?<!", "__not_behind")];

#[derive(Debug)]
pub(super) struct Pattern {
    pub text: String,
    /// The parsed pattern, or why it cannot be matched. A schema with such a pattern is still stored and compared.
    pub tree: Result<Hir, &'static str>,
}

/// The compiled regular expressions of one JSON Schema.
#[derive(Default)]
pub(super) struct Patterns {
    known: HashMap<String, Arc<Pattern>>,
    /// The bytes charged so far for parsed patterns: their memory, and a surcharge for the time of parsing.
    spent_bytes: usize,
    pub memory_bytes: usize,
}

/// Whether `tree` matches anywhere in `text`. `None` if the steps run out.
pub(super) fn matches(tree: &Hir, text: &str, steps_left: &mut usize) -> Option<bool> {
    let mut matcher = Matcher { text, steps_left };
    Some(!matcher.ends(tree, matcher.everywhere())?.is_empty())
}

impl Pattern {
    /// Whether the literal prefixes of two patterns show that no text matches both, as with `^a_` and `^b_`.
    pub(super) fn excludes(&self, other: &Pattern) -> bool {
        self.prefix().bytes().zip(other.prefix().bytes()).any(|(own, other)| own != other)
    }

    fn prefix(&self) -> &str {
        let Some(text) = self.text.strip_prefix('^') else { return "" };
        if text.contains('|') {
            return "";
        }

        let end = text
            .find(|character: char| !character.is_ascii_alphanumeric() && !"_-".contains(character))
            .unwrap_or(text.len());
        let is_last_optional = text[end..].starts_with(['?', '*', '{']);
        &text[..end.saturating_sub(is_last_optional.into())]
    }
}

impl PartialEq for Pattern {
    fn eq(&self, other: &Pattern) -> bool {
        self.text == other.text
    }
}

impl Patterns {
    /// Parses a pattern, or returns the cached one. `None` if the brackets of `text` do not pair up.
    pub(super) fn parse(&mut self, text: &str) -> Option<Arc<Pattern>> {
        if !self.known.contains_key(text) {
            let tree = self.tree(text, &name_look_around(text)?);
            self.known.insert(text.to_owned(), Arc::new(Pattern { text: text.to_owned(), tree }));
        }
        self.known.get(text).cloned()
    }

    fn tree(&mut self, text: &str, named: &str) -> Result<Hir, &'static str> {
        const UNKNOWN: &str = "it has a back-reference, unknown syntax, or too many groups within each other";
        // To expand a class takes far longer if it has to ignore letter case.
        let charge_per_byte = if ignores_case(text) { 16 << 10 } else { 128 };
        let charge = text.len() * charge_per_byte;
        if text.len() > limits::PATTERN_BYTES || self.spent_bytes + charge > limits::PARSED_PATTERNS_BYTES {
            return Err("it is too large, alone or with the other patterns");
        }
        self.spent_bytes += charge;

        let translated = jsonschema_regex::to_rust_regex(named).map_err(|()| UNKNOWN)?;
        let mut parser = ParserBuilder::new().nest_limit(limits::NESTING as u32).build();
        let tree = parser.parse(&translated).map_err(|_| UNKNOWN)?;
        let bytes = memory_bytes(&tree);
        self.spent_bytes += bytes;
        self.memory_bytes += bytes;
        let is_known = tree.properties().look_set().iter().all(|look| holds(look, b"", 0).is_some());
        if is_known { Ok(tree) } else { Err(UNKNOWN) }
    }
}

/// Byte positions in the text, in ascending order.
type Positions = Vec<usize>;

/// A regular expression matcher that tracks all possible match positions at once, so that it never backtracks.
struct Matcher<'a> {
    text: &'a str,
    steps_left: &'a mut usize,
}

impl Matcher<'_> {
    fn take(&mut self, steps: usize) -> Option<()> {
        *self.steps_left = self.steps_left.checked_sub(steps)?;
        Some(())
    }

    fn everywhere(&self) -> Positions {
        (0..=self.text.len()).filter(|position| self.text.is_char_boundary(*position)).collect()
    }

    /// Returns the end positions of all matches that start at one of `positions`.
    fn ends(&mut self, tree: &Hir, mut positions: Positions) -> Option<Positions> {
        self.take(1 + positions.len() / 4)?;
        let text = self.text;
        match tree.kind() {
            _ if positions.is_empty() => {}
            HirKind::Empty => {}
            HirKind::Literal(literal) => {
                self.take(positions.len() * literal.0.len() / 256)?;
                positions.retain(|position| text.as_bytes()[*position..].starts_with(&literal.0));
                for position in &mut positions {
                    *position += literal.0.len();
                }
            }
            HirKind::Class(class) => positions.retain_mut(|position| {
                let Some(character) = text[*position..].chars().next() else { return false };
                if !contains(class, character) {
                    return false;
                }
                *position += character.len_utf8();
                true
            }),
            HirKind::Look(look) => positions.retain(|position| holds(*look, text.as_bytes(), *position) == Some(true)),
            HirKind::Repetition(repetition) => return self.repeat(repetition, positions),
            HirKind::Capture(group) => {
                return self.group(group.name.as_deref().unwrap_or_default(), &group.sub, positions);
            }
            HirKind::Concat(parts) => {
                for part in parts {
                    positions = self.ends(part, positions)?;
                    if positions.is_empty() {
                        break;
                    }
                }
            }
            HirKind::Alternation(branches) => {
                let mut ends = BTreeSet::new();
                for branch in branches {
                    ends.extend(self.ends(branch, positions.clone())?);
                    self.take(1)?;
                }
                self.take(ends.len())?;
                return Some(Vec::from_iter(ends));
            }
        }
        Some(positions)
    }

    fn repeat(&mut self, repetition: &Repetition, mut positions: Positions) -> Option<Positions> {
        for _ in 0..repetition.min {
            positions = self.ends(&repetition.sub, positions)?;
            if positions.is_empty() {
                return Some(positions);
            }
        }
        // Beyond the least count, a later visit to a position reaches nothing that the first did not.
        let mut ends = BTreeSet::from_iter(positions.iter().copied());
        for _ in repetition.min..repetition.max.unwrap_or(u32::MAX) {
            self.take(positions.len())?;
            positions = self.ends(&repetition.sub, positions)?;
            positions.retain(|position| ends.insert(*position));
            if positions.is_empty() {
                break;
            }
        }
        Some(Vec::from_iter(ends))
    }

    fn group(&mut self, name: &str, tree: &Hir, mut positions: Positions) -> Option<Positions> {
        match name.trim_end_matches(|character: char| character.is_ascii_digit()) {
            kind @ ("__ahead" | "__not_ahead") => {
                let must_match = kind == "__ahead";
                let mut kept = Vec::new();
                for position in positions {
                    let is_match = !self.ends(tree, vec![position])?.is_empty();
                    if is_match == must_match {
                        kept.push(position);
                    }
                }
                Some(kept)
            }
            kind @ ("__behind" | "__not_behind") => {
                let ends = self.ends(tree, self.everywhere())?;
                let must_match = kind == "__behind";
                positions.retain(|position| ends.binary_search(position).is_ok() == must_match);
                Some(positions)
            }
            _ => self.ends(tree, positions),
        }
    }
}

/// Returns whether any group of a regular expression sets the case-insensitive flag `i`.
fn ignores_case(text: &str) -> bool {
    text.split("(?").skip(1).any(|group| {
        let mut flags = group.chars().take_while(char::is_ascii_alphabetic);
        flags.any(|flag| flag == 'i')
    })
}

fn contains(class: &Class, character: char) -> bool {
    match class {
        Class::Unicode(class) => {
            let index = class.ranges().partition_point(|range| range.end() < character);
            class.ranges().get(index).is_some_and(|range| range.start() <= character)
        }
        Class::Bytes(class) => {
            class.iter().any(|range| (range.start().into()..=range.end().into()).contains(&character))
        }
    }
}

/// Whether an assertion such as `^` or `\b` holds at a position. `None` for one that JavaScript does not have.
fn holds(look: Look, text: &[u8], position: usize) -> Option<bool> {
    let before = text[..position].last();
    let after = text.get(position);
    let is_word = |byte: Option<&u8>| byte.is_some_and(|byte| byte.is_ascii_alphanumeric() || *byte == b'_');
    match look {
        Look::Start => Some(before.is_none()),
        Look::End => Some(after.is_none()),
        Look::WordAscii | Look::WordUnicode => Some(is_word(before) != is_word(after)),
        Look::WordAsciiNegate | Look::WordUnicodeNegate => Some(is_word(before) == is_word(after)),
        _ => None,
    }
}

fn memory_bytes(tree: &Hir) -> usize {
    let own = match tree.kind() {
        HirKind::Class(Class::Unicode(class)) => 2 * size_of_val(class.ranges()),
        HirKind::Literal(literal) => literal.0.len(),
        _ => 0,
    };
    160 + own + tree.kind().subs().iter().map(memory_bytes).sum::<usize>()
}

/// Turns `(?=a)` into `(?P<__ahead0>a)`. `None` if the brackets do not pair up.
fn name_look_around(text: &str) -> Option<String> {
    let mut named = String::new();
    let mut depth = 0_usize;
    let mut is_in_class = false;
    let mut characters = text.chars();
    loop {
        let rest = characters.as_str();
        let Some(character) = characters.next() else { break };
        named.push(character);
        match character {
            '\\' => named.push(characters.next()?),
            '[' | ']' => is_in_class = character == '[',
            ')' if !is_in_class => depth = depth.checked_sub(1)?,
            '(' if !is_in_class => {
                depth += 1;
                if let Some((start, name)) = LOOK_AROUND.iter().find(|(start, _)| rest.starts_with(start)) {
                    named.push_str(&format!("?P<{name}{}>", rest.len()));
                    characters = rest[start.len()..].chars();
                }
            }
            _ => {}
        }
    }
    (depth == 0 && !is_in_class).then_some(named)
}
