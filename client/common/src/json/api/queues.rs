//! Queues: their depth, received records, and the results of settling them.

use std::collections::BTreeMap;

use serde::Serialize;

use super::error::ErrorBody;
use crate::json::OffsetText;
use crate::json::http::RecordObject;

/// The records that a group has not finished.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct QueueDepth {
    pub group: String,
    /// The number of unfinished records in all topics.
    pub depth: i64,
    /// The number of unfinished records in each topic.
    pub topics: BTreeMap<String, i64>,
}

/// Names one delivery of a record. It is opaque, and safe in a URL.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Receipt"))]
pub struct ReceiptText(pub String);

/// A record that is locked for the caller. It has one form of the key, and one of the value.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ReceivedRecord<'a> {
    #[serde(flatten)]
    pub record: RecordObject<'a>,
    /// Counts the deliveries of the record to this group, from 1.
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub attempt: i32,
    pub receipt: ReceiptText,
}

/// The fields that follow `records` in the response to a receive.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ReceivedTrailer {
    #[serde(serialize_with = "crate::json::serialize_sorted")]
    pub unreadable: Vec<UnreadableRecord>,
    /// How long these records are locked. It is null without records.
    pub lock_ms: Option<u128>,
}

/// A locked record that the node cannot show. Unless it is settled, it comes again.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UnreadableRecord {
    pub topic: String,
    pub partition: i32,
    pub offset: OffsetText,
    /// Counts the deliveries of the record to this group, from 1.
    #[cfg_attr(test, schemars(range(min = 1)))]
    pub attempt: i32,
    pub receipt: ReceiptText,
    #[serde(flatten)]
    pub error: ErrorBody,
}

/// The results of settling records.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SettleResults {
    /// One for each receipt: first those of `done`, then `retry`, `reject` and `renew`.
    pub results: Vec<SettleResult>,
}

/// The result for one receipt.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(untagged)]
pub enum SettleResult {
    Settled {
        receipt: ReceiptText,
        outcome: SettleOutcome,
    },
    Failed {
        receipt: ReceiptText,
        #[serde(flatten)]
        error: ErrorBody,
    },
}

/// The list of the request that a receipt was in.
#[derive(Clone, Copy, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum SettleOutcome {
    Done,
    Retry,
    Reject,
    Renew,
}
