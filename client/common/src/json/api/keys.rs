//! What the lookup of a key sends beside its records.

use serde::Serialize;

use crate::json::OffsetText;

/// The fields that follow `records` in the response to the lookup of a key.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LookupTrailer {
    pub outcome: KeyOutcome,
    /// What a person has to know beside the records. It is empty if the key was simply found.
    pub message: String,
    /// Whether everything was read that could change the result. If not, the key may have newer records.
    pub complete: bool,
    /// Whether the lookup has stopped at its limit of time or of scanned bytes.
    pub stopped_early: bool,
    /// Whether `records` has reached `max` or its size limit, so that the key may have older records.
    pub limit_reached: bool,
    /// Whether the lookup has seen keys that are binary or have a schema.
    pub encoded_keys: bool,
    /// The key's last uncommitted record in each partition, if that is newer than all of `records`.
    pub uncommitted: Vec<UncommittedRecord>,
    pub unread: Vec<UnreadPartition>,
    /// Offsets that were scanned.
    pub scanned: i64,
    /// Size of the scanned records after decompression.
    pub bytes: usize,
}

/// What became of a key. Its newest committed record has a value (`found`) or is a tombstone (`deleted`). Or it has no
/// committed record: it has only `uncommitted` ones, it was `never_written`, it was `maybe_removed` by retention, a trim
/// or compaction, or that is `unknown` because the lookup is not complete.
#[derive(Serialize, Clone, Copy, PartialEq, Eq, Debug)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum KeyOutcome {
    Found,
    Deleted,
    Uncommitted,
    NeverWritten,
    MaybeRemoved,
    Unknown,
}

/// A record that readers of committed records do not get.
#[derive(Serialize, Clone)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UncommittedRecord {
    pub partition: i32,
    pub offset: OffsetText,
    /// Milliseconds since 1970.
    pub timestamp: i64,
    pub state: UncommittedState,
}

/// Whether a record's transaction was `aborted`, or the record is `pending`: in an open transaction, or behind one.
#[derive(Serialize, Clone, Copy)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum UncommittedState {
    Aborted,
    Pending,
}

/// A partition that could not be read, or not as far as necessary.
#[derive(Serialize, Clone)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UnreadPartition {
    pub partition: i32,
    pub reason: String,
}
