//! What reads, searches and tails send beside their records.

use serde::Serialize;

use super::error::ErrorBody;
use crate::json::OffsetText;

/// The fields that follow `records` in a page of records.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct PageTrailer {
    /// Scanned records that name a schema and do not decode, if `as` decodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undecoded: Option<usize>,
    /// The offset from which to read the next page.
    pub next: OffsetText,
    /// The start of the log.
    pub start: OffsetText,
    /// The end of the log.
    pub end: OffsetText,
}

/// An error in a stream. With `topic` and `partition`, only that partition is affected. Otherwise the stream ends.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Failure {
    #[serde(flatten)]
    pub error: ErrorBody,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub partition: Option<i32>,
}

/// Counts the records that name a schema and do not decode. The filters saw their bytes.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Undecoded<'a> {
    pub topic: &'a str,
    pub partition: i32,
    pub records: usize,
}

/// The tail has skipped these offsets, and continues at `to`.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Gap<'a> {
    pub topic: &'a str,
    pub partition: i32,
    pub from: OffsetText,
    pub to: OffsetText,
}

/// An event that carries an id when no other event does.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Position"))]
pub struct PositionEvent {}

/// How far a search has come.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SearchProgress {
    /// Offsets that were scanned.
    pub scanned: i64,
    /// Offsets that there were to scan.
    pub total: i64,
    pub matched: usize,
    /// Scanned records that name a schema and do not decode, if `as` decodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub undecoded: Option<usize>,
    /// Size of the scanned records after decompression.
    pub bytes: usize,
    pub elapsed_ms: u128,
    /// Continues the search. It is null when nothing is left.
    pub cursor: Option<String>,
}

/// The last event of a search.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SearchEnd {
    #[serde(flatten)]
    pub progress: SearchProgress,
    pub reason: SearchEndReason,
}

/// Whether a search has found `max` records, or has scanned everything.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum SearchEndReason {
    Max,
    Done,
}
