//! What the log and the snapshots of a mirrored partition have. Fields may be added, but never changed or removed.

use highwater_protocol::records::batch::BatchHeader;
use prost::{Enumeration, Message};

/// Length limit of the text of a [`Stop`].
const MESSAGE_BYTES: usize = 1024;

/// The state of a partition that is mirrored, or was.
#[derive(Clone, PartialEq, Message)]
pub(in crate::data) struct Mirrored {
    #[prost(message, required, tag = "1")]
    pub(super) progress: Progress,
    #[prost(message, optional, tag = "2")]
    pub(super) last_batch: Option<LastBatch>,
    #[prost(message, optional, tag = "3")]
    pub(super) stop: Option<Stop>,
    /// The offset at which the partition was promoted.
    #[prost(int64, optional, tag = "4")]
    pub(super) end: Option<i64>,
}

/// A mirrored partition's record of its source, apart from the batches. A command stores all fields, and precedes the
/// batches that depend on them.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Progress {
    /// The source's leader epoch of the newest batch that was fetched.
    #[prost(int32, tag = "1", default = "-1")]
    pub(super) source_epoch: i32,
    /// The source's log start.
    #[prost(int64, tag = "2")]
    pub(super) source_start: i64,
    /// The offsets that the source deleted before they were copied.
    #[prost(int64, tag = "3")]
    pub(super) missed_offsets: i64,
    /// When the partition was last caught up with its source, or else when copying began, in ms since 1970. It is 0
    /// before the first command.
    #[prost(int64, tag = "4")]
    pub(super) complete_at: i64,
}

/// The last batch with records, as it is in the local log.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub(super) struct LastBatch {
    #[prost(int64, tag = "1")]
    pub(super) base_offset: i64,
    #[prost(int32, tag = "2")]
    pub(super) last_offset_delta: i32,
    #[prost(int32, tag = "3")]
    pub(super) count: i32,
    #[prost(fixed32, tag = "4")]
    pub(super) crc: u32,
    #[prost(int64, tag = "5")]
    pub(super) timestamp: i64,
}

/// Why a partition is no longer copied.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Stop {
    /// The [`StopReason`].
    #[prost(enumeration = "StopReason", tag = "1")]
    pub reason: i32,
    /// The details, for an operator.
    #[prost(string, tag = "2")]
    pub message: String,
}

/// The kind of problem for which a partition is no longer copied.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Enumeration)]
pub enum StopReason {
    /// The source has sent a batch that cannot be copied.
    Failed = 0,
    /// The source has lost or replaced records that were copied.
    Diverged = 1,
    /// The source's topic was deleted, or was replaced by a new topic with the same name.
    SourceDeleted = 2,
    /// The source may have removed tombstones before they were copied.
    Stale = 3,
}

impl LastBatch {
    pub(super) fn of(header: &BatchHeader) -> Option<Self> {
        let &BatchHeader { base_offset, last_offset_delta, count, crc, .. } = header;
        let batch = Self { base_offset, last_offset_delta, count, crc, timestamp: header.claimed_timestamp() };
        (count > 0 && !header.is_control()).then_some(batch)
    }
}

impl Stop {
    /// Returns a stop whose message is truncated to the length limit.
    pub fn new(reason: StopReason, mut message: String) -> Self {
        message.truncate(message.floor_char_boundary(MESSAGE_BYTES));
        Self { reason: reason.into(), message }
    }
}

impl StopReason {
    /// Returns the name that operators see.
    pub fn name(self) -> &'static str {
        match self {
            Self::Failed => "failed",
            Self::Diverged => "diverged",
            Self::SourceDeleted => "source-deleted",
            Self::Stale => "stale",
        }
    }
}
