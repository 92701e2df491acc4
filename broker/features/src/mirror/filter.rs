//! Selects topics or groups by their names.

use std::collections::BTreeSet;

use regex::bytes::{RegexBuilder, RegexSet, RegexSetBuilder};

use super::limits::MIRROR_FILTER_BYTES;

/// The text before a pattern that makes it match whole names.
const OPEN: &str = "^(?s:";
/// The text after a pattern that makes it match whole names.
const CLOSE: &str = ")$";

/// Regular expressions for whole names, separated by commas. One that begins with `!` excludes names. As in Java, classes such
/// as `\w` are ASCII, which keeps them small.
pub(super) struct Filter {
    included: RegexSet,
    excluded: RegexSet,
}

impl Filter {
    pub(super) fn parse(list: &str) -> Result<Self, String> {
        let mut included = Vec::new();
        let mut excluded = Vec::new();
        for pattern in split(list) {
            match pattern.strip_prefix('!') {
                Some(pattern) => excluded.push(pattern.trim()),
                None => included.push(pattern),
            }
        }
        if included.is_empty() && !excluded.is_empty() {
            included.push(".*");
        }
        Ok(Self { included: compile(&included)?, excluded: compile(&excluded)? })
    }

    pub(super) fn matches(&self, name: &str) -> bool {
        self.included.is_match(name.as_bytes()) && !self.excluded.is_match(name.as_bytes())
    }

    /// Whether the filter matches every name with this prefix, as far as a pattern such as `orders-.*` shows that.
    pub(super) fn matches_all_with(&self, prefix: &str) -> bool {
        let is_open_ended = |index: usize| {
            let whole = &self.included.patterns()[index];
            let start = whole[OPEN.len()..whole.len() - CLOSE.len()].strip_suffix(".*");
            start.is_some_and(|start| !start.ends_with('\\') && !start.contains(['|', '$']))
        };
        self.excluded.is_empty() && self.included.matches(prefix.as_bytes()).into_iter().any(is_open_ended)
    }

    pub(super) fn matches_all(&self) -> bool {
        self.matches_all_with("")
    }

    /// Returns the patterns that match none of these names.
    pub(super) fn unmatched<'a>(&self, names: impl Iterator<Item = &'a str>) -> Vec<String> {
        let names: Vec<&str> = names.collect();
        let mut unmatched = Vec::new();
        for (set, sign) in [(&self.included, ""), (&self.excluded, "!")] {
            let matched: BTreeSet<usize> = names.iter().flat_map(|name| set.matches(name.as_bytes())).collect();
            for (index, whole) in set.patterns().iter().enumerate() {
                if !matched.contains(&index) {
                    let pattern = &whole[OPEN.len()..whole.len() - CLOSE.len()];
                    unmatched.push(format!("{sign}{pattern}"));
                }
            }
        }
        unmatched
    }
}

/// Splits at each comma that is not part of a pattern, as those in `a{1,3}`, `[,;]` and `\,` are.
fn split(list: &str) -> impl Iterator<Item = &str> {
    let mut patterns = Vec::new();
    let mut start = 0;
    let mut depth = 0_usize;
    let mut is_escaped = false;
    for (index, character) in list.char_indices() {
        if is_escaped {
            is_escaped = false;
            continue;
        }
        match character {
            '\\' => is_escaped = true,
            '{' | '[' => depth += 1,
            '}' | ']' => depth = depth.saturating_sub(1),
            ',' | '\n' if depth == 0 => {
                patterns.push(&list[start..index]);
                start = index + 1;
            }
            _ => {}
        }
    }
    patterns.push(&list[start..]);

    patterns.into_iter().map(str::trim).filter(|pattern| !pattern.is_empty())
}

fn compile(patterns: &[&str]) -> Result<RegexSet, String> {
    // Each is checked alone, because `a)|(b` would be valid between the parentheses below.
    if let Some(wrong) = patterns.iter().find(|pattern| RegexBuilder::new(pattern).unicode(false).build().is_err()) {
        return Err(format!(
            "{wrong:.200} is not a regular expression: write it like orders.* or (eu|us)-orders, and !_.* in place of a look-ahead"
        ));
    }
    let whole = patterns.iter().map(|pattern| format!("{OPEN}{pattern}{CLOSE}"));
    let built = RegexSetBuilder::new(whole).unicode(false).size_limit(MIRROR_FILTER_BYTES).build();
    built.map_err(|_| {
        format!("the patterns need more than {} MiB: write fewer or simpler ones", MIRROR_FILTER_BYTES >> 20)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pattern_that_matches_nothing_is_named() {
        let filter = Filter::parse("orders.*, paymnets, !secret*").expect("valid");
        assert_eq!(filter.unmatched(["orders-eu", "payments", "secret-pay"].into_iter()), ["paymnets", "!secret*"]);
        assert!(Filter::parse(r"[\w.-]{1,249}, grün.*").expect("valid").matches("grün-ü"));
    }

    #[test]
    fn patterns_match_whole_names() {
        for (list, expected) in [
            ("", ""),
            (".*", "a aa a,b b ba"),
            (" a , b.*\r\n", "a b ba"),
            ("a|b", "a b"),
            ("a{1,2},ba", "a aa ba"),
            (r"a\,b", "a,b"),
            ("a[,]b,b", "a,b b"),
            ("!a.*", "b ba"),
            ("a.*, ! aa", "a a,b"),
        ] {
            let filter = Filter::parse(list).expect(list);
            let found: Vec<&str> =
                ["a", "aa", "a,b", "b", "ba"].into_iter().filter(|name| filter.matches(name)).collect();
            assert_eq!(found.join(" "), expected, "{list}");
        }
    }

    #[test]
    fn only_an_open_end_covers_a_prefix() {
        let covers = |list| Filter::parse(list).expect(list).matches_all_with("a-");
        assert!([".*", "a.*", "b, a-.*"].into_iter().all(covers));
        assert!(!["a-", "a-x.*", "a-|b.*", r"a-\.*", "a-.*, !a-secret"].into_iter().any(covers));
    }

    #[test]
    fn a_wrong_pattern_is_named() {
        for (list, wrong) in [("a,*", "*"), ("a)|(b", "a)|(b"), ("![", "[")] {
            let error = Filter::parse(list).err().expect(list);
            assert!(error.starts_with(&format!("{wrong} is not a regular expression")), "{error}");
        }
    }
}
