//! The ways in which a topic can fail to continue a table.

use std::fmt;

use highwater_iceberg::LostRange;

/// The maximum number of offset ranges that a message lists.
const SHOWN_RANGES: usize = 5;

/// A discontinuity between the offsets that a table has archived and the topic's log. `Display` states the facts, and
/// gives no advice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Gap {
    /// The table lacks these offsets, and the topic no longer has them.
    Deleted { topic: String, ranges: Vec<LostRange> },
    /// The table has these offsets, and the topic has lost them.
    Truncated { topic: String, ranges: Vec<LostRange> },
    /// The topic has a batch at these offsets whose records cannot be decoded.
    Unreadable { topic: String, range: LostRange, reason: String },
    /// The topic was replaced by another one with the same name.
    Replaced { topic: String, evidence: String },
}

impl fmt::Display for Gap {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Deleted { topic, ranges } => {
                write!(out, "records were deleted before they were archived: {}", listed(topic, ranges))
            }
            Self::Truncated { topic, ranges } => {
                write!(out, "the log was truncated, and has lost archived records: {}", listed(topic, ranges))
            }
            Self::Unreadable { topic, range, reason } => {
                write!(out, "cannot read the batch at {}: {reason}", listed(topic, &[*range]))
            }
            Self::Replaced { topic, evidence } => write!(out, "{topic} is not the topic that was archived: {evidence}"),
        }
    }
}

fn listed(topic: &str, ranges: &[LostRange]) -> String {
    let mut shown = Vec::new();
    for range in ranges.iter().take(SHOWN_RANGES) {
        shown.push(format!("offsets {} to {} of {topic}-{}", range.from, range.to - 1, range.partition));
    }

    let shown = shown.join(", ");
    match ranges.len().saturating_sub(SHOWN_RANGES) {
        0 => shown,
        more => format!("{shown}, and offsets of {}", highwater_common::wording::count(more, "more partition")),
    }
}
