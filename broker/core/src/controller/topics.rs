//! Rules for topic names.

use std::collections::BTreeSet;

use highwater_protocol::error_code::ErrorCode;

use crate::internal_topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use crate::rejection::Rejection;

/// Length limit of a topic name.
pub(super) const NAME_BYTES: usize = 249;
/// Internal topics, which clients cannot create or delete.
const INTERNAL: [&str; 3] = ["__cluster_metadata", OFFSETS_TOPIC, TRANSACTIONS_TOPIC];

/// Whether a topic is internal.
pub fn is_internal(name: &str) -> bool {
    INTERNAL.contains(&name)
}

/// Checks that a topic name is valid.
pub fn check_topic_name(name: &str) -> Result<(), Rejection> {
    let invalid = |reason: String| Err(Rejection::new(ErrorCode::InvalidTopicException, reason));
    if name.is_empty() {
        return invalid("Topic name is invalid: the empty string is not allowed".to_owned());
    }
    if name == "." || name == ".." {
        return invalid("Topic name is invalid: '.' or '..' is not allowed".to_owned());
    }
    if name.len() > NAME_BYTES {
        return invalid(format!("Topic name is invalid: its length {} exceeds {NAME_BYTES}", name.len()));
    }
    if !name.chars().all(|character| character.is_ascii_alphanumeric() || matches!(character, '.' | '_' | '-')) {
        return invalid(format!(
            "Topic name is invalid: '{name}' contains characters other than ASCII letters, digits, '.', '_' and '-'"
        ));
    }
    Ok(())
}

/// Returns the items that appear more than once.
pub(super) fn duplicates<T: Ord + Copy>(names: impl Iterator<Item = T>) -> BTreeSet<T> {
    let mut seen = BTreeSet::new();
    names.filter(|name| !seen.insert(*name)).collect()
}
