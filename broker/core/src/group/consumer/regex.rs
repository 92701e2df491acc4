//! Subscriptions by regular expression. The coordinator matches them against all topic names, and again when topics are
//! created. An expression matches only topics that all members with it may see: so no member gets a partition that it cannot
//! read, and none learns of a topic through another.
//!
//! An expression must match a whole name. It is compiled to an automaton of limited size, so matching takes time that only
//! grows with the length of the name, and no expression can hold up other groups. Matching is a separate step, not part of
//! the heartbeat that needs it.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::error_code::ErrorCode;
use regex::bytes::{Regex, RegexBuilder};

use super::{ConsumerGroup, ConsumerRecords, ConsumerSoftState, GroupError, Member, ResolvedRegex, metadata_hash, re2};
use crate::controller::image::Image;
use crate::controller::security::acls::Viewer;
use crate::group::Context;
use crate::record::Change;

/// Size limit of the automaton that a subscription's regular expression is compiled to.
const AUTOMATON_BYTES: usize = 1 << 20;
/// Maximum number of distinct regular expressions per group. Each of them is matched against all topic names.
const MAX_REGEXES: usize = 100;
/// Maximum number of regular expressions that are matched against the topics in one step, so that other requests are
/// not delayed.
const REGEXES_PER_STEP: usize = 10;
/// Shortest interval at which a group's regular expressions are matched against the topics again.
const MIN_REFRESH_MS: i64 = 10_000;
/// Longest interval at which a group's regular expressions are matched against the topics again.
const MAX_REFRESH_MS: i64 = 600_000;

/// Whether a member has changed its regular expression.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum RegexChange {
    No,
    /// The member has changed its regular expression, and the new one has not been matched against topics yet.
    Unresolved,
    /// The member has changed its regular expression, and the matching topics are known.
    Resolved,
}

/// Returns whether a member has changed its regular expression. Rejects an invalid one.
pub(super) fn check_change(group: &ConsumerGroup, before: &Member, member: &Member) -> Result<RegexChange, GroupError> {
    if before.regex == member.regex {
        return Ok(RegexChange::No);
    }
    if member.regex.is_empty() || group.resolved_regexes.contains_key(&member.regex) {
        return Ok(RegexChange::Resolved);
    }
    if group.regex_subscriber_count(&member.regex) == 0 {
        check(&member.regex)?;
        check_regex_count(group, before)?;
    }
    Ok(RegexChange::Unresolved)
}

/// Rejects a new regular expression if the group already has the maximum number of them. The member's old expression
/// does not count if no other member uses it.
fn check_regex_count(group: &ConsumerGroup, before: &Member) -> Result<(), GroupError> {
    let freed = usize::from(group.regex_subscriber_count(&before.regex) == 1);
    if group.regex_subscribers.len() - freed < MAX_REGEXES {
        return Ok(());
    }
    let message = format!(
        "Group {} already has {MAX_REGEXES} different regular expressions, which is the limit: use one of them, or \
         subscribe to topics by name.",
        group.id
    );
    Err(GroupError::new(ErrorCode::InvalidRegularExpression, message))
}

/// Deletes the stored matches of a regular expression that no member uses any more, and schedules matching against the
/// topics if necessary.
pub(super) fn note_change(
    group: &ConsumerGroup,
    soft: &mut ConsumerSoftState,
    before: &Member,
    member: &Member,
    at: Context<'_>,
    out: &mut Vec<Change>,
) {
    let mut subscribed: BTreeSet<&str> = group.regex_subscribers.keys().map(String::as_str).collect();
    if before.regex != member.regex {
        if group.regex_subscriber_count(&before.regex) == 1 {
            subscribed.remove(before.regex.as_str());
            out.push(ConsumerRecords(&group.id).regex(&before.regex, None));
        }
        if !member.regex.is_empty() {
            subscribed.insert(&member.regex);
        }
    }
    if subscribed.is_empty() || soft.match_regexes_at.is_some() {
        return;
    }

    let last_match = group.resolved_regexes.values().next().map(|resolved| resolved.timestamp);
    let has_matched_within = |pause_ms| last_match.is_some_and(|last| (last..=last + pause_ms).contains(&at.wall.0));
    if has_matched_within(MIN_REFRESH_MS) {
        return;
    }

    let has_unresolved = subscribed.iter().any(|regex| !group.resolved_regexes.contains_key(*regex));
    if has_unresolved || !soft.has_matched_all || !has_matched_within(MAX_REFRESH_MS) {
        soft.match_regexes_at = Some(at.now);
    }
}

/// Matches some of a group's expressions; the next step continues with the rest. Starts a new group epoch if the matching
/// topics have changed, or if a member's target has topics that it no longer subscribes to.
pub(in crate::group) fn resolve(
    group: &ConsumerGroup,
    soft: &mut ConsumerSoftState,
    at: Context<'_>,
    out: &mut Vec<Change>,
) {
    if soft.unmatched_regexes.is_empty() {
        soft.unmatched_regexes = group.regex_subscribers.keys().cloned().collect();
        soft.has_matched_all = true;
    }

    let records = ConsumerRecords(&group.id);
    let mut matched: BTreeMap<&str, BTreeSet<String>> =
        group.resolved_regexes.iter().map(|(regex, resolved)| (regex.as_str(), resolved.topics.clone())).collect();
    let mut has_changed = false;
    for _ in 0..REGEXES_PER_STEP {
        let Some(next) = soft.unmatched_regexes.pop_first() else { break };
        // No member may use it any more.
        let Some((regex, _)) = group.regex_subscribers.get_key_value(&next) else { continue };
        let topics = matching_topics(regex, &soft.viewers_of(group, regex), at.image);
        has_changed |= match matched.get(regex.as_str()) {
            Some(before) => *before != topics,
            None => !topics.is_empty(),
        };

        let resolved = ResolvedRegex { topics: topics.clone(), version: 0, timestamp: at.wall.0 };
        out.push(records.regex(regex, Some(&resolved)));
        matched.insert(regex, topics);
    }
    soft.match_regexes_at = (!soft.unmatched_regexes.is_empty()).then_some(at.now);

    has_changed |= group.epoch == group.assignment_epoch && has_unsubscribed_targets(group, &matched, at.image);
    let mut topics: BTreeSet<&String> = group.members.values().flat_map(|member| &member.topics).collect();
    topics.extend(matched.values().flatten());
    let hash = metadata_hash(topics.into_iter(), at.image);
    if has_changed || hash != group.metadata_hash {
        out.push(records.metadata(Some((group.epoch + 1, hash))));
        soft.is_hash_current = true;
    }
}

/// Whether a member's target assignment has a topic that the member does not subscribe to. This happens when the member
/// has changed its regular expression, and the topic's partitions have not been assigned to another member yet.
fn has_unsubscribed_targets(group: &ConsumerGroup, matched: &BTreeMap<&str, BTreeSet<String>>, image: &Image) -> bool {
    group.members.iter().any(|(id, member)| {
        let Some(matched) = matched.get(member.regex.as_str()) else { return false };
        let mut given = group.target.get(id).into_iter().flat_map(BTreeMap::keys);
        given.any(|topic| {
            let name = image.topic_by_id(*topic).map(|topic| &topic.name);
            name.is_some_and(|name| !matched.contains(name) && !member.topics.contains(name))
        })
    })
}

fn matching_topics(regex: &str, viewers: &BTreeSet<&Viewer>, image: &Image) -> BTreeSet<String> {
    // The expression was checked before it was recorded.
    let Ok(compiled) = compile(regex) else { return BTreeSet::new() };

    let mut matching = BTreeSet::new();
    for name in image.topics().map(|topic| &topic.name) {
        if compiled.is_match(name.as_bytes()) && viewers.iter().all(|viewer| viewer.sees(&image.security, name)) {
            matching.insert(name.clone());
        }
    }
    matching
}

/// Rejects an invalid expression.
fn check(regex: &str) -> Result<(), GroupError> {
    compile(regex).map(drop).map_err(|reason| {
        let message = format!("`{regex}` is not a regular expression in RE2's syntax: {reason}.");
        GroupError::new(ErrorCode::InvalidRegularExpression, message)
    })
}

/// Compiles an expression in RE2's syntax to match whole names.
pub fn compile(regex: &str) -> Result<Regex, String> {
    let translated = re2::translate(regex)?;
    // Compiled on its own first, because `a)(b` is invalid but would be valid in parentheses.
    automaton(&translated).and_then(|_| automaton(&format!("\\A(?:{translated})\\z"))).map_err(|error| match error {
        regex::Error::CompiledTooBig(_) => format!("matching it takes more than {AUTOMATON_BYTES} bytes of memory"),
        // The last line is the reason, the others show the translation.
        other => other.to_string().rsplit("error: ").next().unwrap_or_default().to_owned(),
    })
}

fn automaton(translated: &str) -> Result<Regex, regex::Error> {
    RegexBuilder::new(translated).unicode(false).size_limit(AUTOMATON_BYTES).build()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check_matches(regex: &str, matching: &[&str], others: &[&str]) {
        let compiled = compile(regex).unwrap_or_else(|reason| panic!("{regex}: {reason}"));
        for (names, expected) in [(matching, true), (others, false)] {
            for name in names {
                assert_eq!(compiled.is_match(name.as_bytes()), expected, "{regex} on {name}");
            }
        }
    }

    /// Expressions from RE2's documentation of its syntax. Some of them were rejected, and others matched the wrong topics.
    #[test]
    fn expressions_match_as_in_re2() {
        check_matches(r"job-[\w-]{36}", &["job-0b4ff7d4-3c1a-4f55-9f0e-5a9e63c0ab01"], &["job-1"]);
        check_matches(r"\Qa.b\E.*", &["a.b", "a.b-c"], &["a-b"]);
        check_matches(r"\Qa.b", &["a.b"], &["a-b"]);
        check_matches(r"\Qab\E+", &["ab", "abb"], &["abab"]);
        check_matches(r"\141\x62\x{63}\0564", &["abc.4"], &["abc-4"]);
        check_matches(r"a\_b\-c\.d", &["a_b-c.d"], &["a_b-c-d"]);
        check_matches(r".{1,249}", &["a", &"a".repeat(249)], &[]);
        check_matches(r"[^.]{1,249}\.dlq", &["orders.dlq"], &["eu.orders.dlq"]);
        check_matches(r"[[:alpha:]]+[[:^alpha:]]", &["ab1"], &["ab", "a11"]);
        check_matches(r"[]a]", &["a"], &["b"]);
        check_matches(r"[a&&b]+", &["ab"], &["c"]);
        check_matches(r"[[a]+", &["aa"], &["b"]);
        check_matches(r"[a-]+[-b]", &["a-b", "--"], &["ac"]);
        check_matches(r"[+--]", &["-"], &["."]);
        check_matches(r"\pL+\p{Nd}\P{Lu}[\p{Lu}\d]", &["ab1cD", "a1-2"], &["a1Bc"]);
        check_matches(r"\p{Latn}+\pP", &["ab-", "c."], &["1-"]);
        check_matches(r"\p{^Lu}|\p{Greek}|é|[é]", &["a"], &["A"]);
        check_matches(r"(?i)Orders-(?P<region>EU|us)", &["ORDERS-eu"], &["orders-jp"]);
        check_matches(r"(?i:a)b(?<end>c)(?)(?-i)(?is-s:d)", &["Abcd", "abcD"], &["aBcd"]);
        check_matches(r"(?i)[^a]", &["b"], &["a", "A"]);
        check_matches(r"a{2}b{,3}|a{2,3}?", &["aa", "aaa"], &["a"]);
        check_matches(r"a|b", &["a", "b"], &["ab"]);
        check_matches(r"^a$|\Ab\z|c\b.*", &["a", "b", "c-d"], &["cd"]);
        check_matches("", &[""], &["a"]);
    }

    #[test]
    fn a_rejection_says_what_is_wrong() {
        for (regex, reason) in [
            ("(", "unclosed group"),
            ("a)(b", "unopened group"),
            ("*", "repetition operator missing expression"),
            ("a**", "two repetitions in a row (`**`): put the inner one in parentheses"),
            ("a{2,1}", "the counts of `{2,1}` must not decrease, or exceed 1000"),
            ("a{1001}", "the counts of `{1001}` must not decrease, or exceed 1000"),
            ("a[", "a character class has no closing `]`"),
            ("[]", "a character class has no closing `]`"),
            ("[z-a]", "the range `z-a` is in the wrong order"),
            ("[[:letter:]]", "unknown character class `[:letter:]`"),
            (r"\p{Latn0}", "unknown Unicode class `Latn0`"),
            ("a(?=b)", "RE2 does not support look-ahead or look-behind"),
            ("(?<!a)b", "RE2 does not support look-ahead or look-behind"),
            ("(?x)a b", "unknown flag `x` after `(?`: RE2 has i, m, s and U"),
            (r"(a)\1", r"RE2 does not support backreferences such as `\1`"),
            (r"\y", r"RE2 does not support the escape `\y` here"),
            (r"a\", "the expression ends with a backslash"),
            (r"\x{110000}", r"RE2 does not support the escape `\x` here"),
            (r"\p{", "a Unicode class has no closing `}`"),
            ("((.{1000}){1000}){1000}", "matching it takes more than 1048576 bytes of memory"),
        ] {
            assert_eq!(compile(regex).map(drop), Err(reason.to_owned()), "{regex}");
        }
    }
}
