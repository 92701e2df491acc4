//! What a data machine writes into its log and its snapshots. Fields may be added, but never changed or removed.

use bytes::Bytes;
use highwater_protocol::ids::Offset;
use prost::Message;

use super::mirror::{Mirrored, Progress, Stop};
use super::time_marks::TimeMark;
use crate::config::topic::FlushMode;
use crate::manifest::{Row, Tier};
use crate::txn::partition::SavedTransaction;

/// A command: a change of state without records.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Command {
    #[prost(int64, optional, tag = "1")]
    pub(super) log_start: Option<i64>,
    #[prost(int64, repeated, tag = "2")]
    pub(super) expired_producers: Vec<i64>,
    /// The flush mode from this entry on: 0 is fsync, 1 is os.
    #[prost(int32, optional, tag = "3")]
    pub(super) flush_mode: Option<i32>,
    #[prost(message, optional, tag = "4")]
    pub(super) tier: Option<Tier>,
    /// Drops all rows of the manifest.
    #[prost(bool, tag = "5")]
    pub(super) untiers: bool,
    #[prost(bool, tag = "6")]
    pub(super) ends_restore: bool,
    /// A mirror's progress. This field, `stop`, `clears_stop` and `ends_mirror` each mark the partition as mirrored.
    #[prost(message, optional, tag = "7")]
    pub(super) progress: Option<Progress>,
    #[prost(message, optional, tag = "8")]
    pub(super) stop: Option<Stop>,
    #[prost(bool, tag = "9")]
    pub(super) clears_stop: bool,
    #[prost(bool, tag = "10")]
    pub(super) ends_mirror: bool,
    /// Makes this command a time mark: at least this many ms have passed since the previous mark.
    #[prost(uint64, optional, tag = "11")]
    pub(super) elapsed_ms: Option<u64>,
}

/// A snapshot of the data machine.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Snapshot {
    #[prost(int64, tag = "1")]
    pub(super) next_offset: i64,
    #[prost(int64, tag = "2")]
    pub(super) log_start: i64,
    #[prost(message, repeated, tag = "3")]
    pub(super) producers: Vec<SavedProducer>,
    /// The flush mode: 0 is fsync, 1 is os.
    #[prost(int32, tag = "4")]
    pub(super) flush_mode: i32,
    #[prost(message, repeated, tag = "5")]
    pub(super) transactions: Vec<SavedTransaction>,
    #[prost(message, repeated, tag = "6")]
    pub(super) rows: Vec<Row>,
    #[prost(int64, tag = "7")]
    pub(super) tiered_to: i64,
    #[prost(int64, optional, tag = "8")]
    pub(super) restored_to: Option<i64>,
    #[prost(bool, tag = "9")]
    pub(super) is_restoring: bool,
    #[prost(message, optional, tag = "10")]
    pub(super) mirror: Option<Mirrored>,
    #[prost(message, repeated, tag = "11")]
    pub(super) time_marks: Vec<TimeMark>,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct SavedProducer {
    #[prost(int64, tag = "1")]
    pub(super) id: i64,
    #[prost(int32, tag = "2")]
    pub(super) epoch: i32,
    #[prost(message, repeated, tag = "3")]
    pub(super) batches: Vec<SavedBatch>,
    #[prost(int32, tag = "4")]
    pub(super) passed: i32,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct SavedBatch {
    #[prost(int32, tag = "1")]
    pub(super) base_sequence: i32,
    #[prost(int32, tag = "2")]
    pub(super) last_sequence: i32,
    #[prost(int64, tag = "3")]
    pub(super) base_offset: i64,
    #[prost(int64, tag = "4")]
    pub(super) timestamp: i64,
    #[prost(uint64, tag = "5")]
    pub(super) index: u64,
    #[prost(int32, tag = "6")]
    pub(super) term: i32,
}

impl Command {
    pub(super) fn move_log_start(offset: Offset) -> Self {
        Self { log_start: Some(offset.0), ..Self::default() }
    }

    pub(super) fn expire(producers: Vec<i64>) -> Self {
        Self { expired_producers: producers, ..Self::default() }
    }

    pub(super) fn change_flush_mode(mode: FlushMode) -> Self {
        Self { flush_mode: Some(number(mode)), ..Self::default() }
    }

    pub(super) fn to_bytes(&self) -> Bytes {
        Bytes::from(self.encode_to_vec())
    }
}

/// Encodes a flush mode.
pub(super) fn number(mode: FlushMode) -> i32 {
    match mode {
        FlushMode::Fsync => 0,
        FlushMode::Os => 1,
    }
}

/// Decodes a flush mode. An unknown mode of a newer version counts as fsync, the safe one.
pub(super) fn flush_mode(number: i32) -> FlushMode {
    if number == 1 { FlushMode::Os } else { FlushMode::Fsync }
}
