//! A queue as its coordinator stores it, and the messages by which the partition's leader loads and saves it.

use prost::{Enumeration, Message, Oneof};
use uuid::Uuid;

use super::FailedRange;
use crate::controller::image::Image;

/// Names a queue.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct QueueId {
    /// Group id.
    pub group: String,
    /// Topic id.
    pub topic_id: Uuid,
    /// Partition number.
    pub partition: i32,
}

/// The kind of caller that uses a group's queues. The origin of the group's creator decides the defaults of its
/// settings.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Enumeration)]
#[repr(i32)]
pub enum Origin {
    /// Share consumers. Their heartbeats create the group.
    Members = 0,
    /// Workers over HTTP below feature level 17. Their first load creates the group.
    Http = 1,
    /// A push subscription. Its first load creates the group, and nobody else may use it.
    Subscription = 2,
    /// Workers over HTTP and Highwater's own client, from feature level 17 on.
    Tools = 3,
}

/// Where in the coordinator's log a queue was created or reset.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Message)]
pub struct Generation {
    /// The coordinator's term.
    #[prost(int32, tag = "1")]
    pub term: i32,
    /// The first offset of that entry.
    #[prost(int64, tag = "2")]
    pub offset: i64,
}

/// A fencing token that orders the loads and saves of a queue (queue rule 1). Each message gets a new token, even if it
/// is a retry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Message)]
pub struct Fence {
    /// Term of the partition's leader.
    #[prost(int32, tag = "1")]
    pub term: i32,
    /// Counts the messages of that leader.
    #[prost(uint64, tag = "2")]
    pub sequence: u64,
}

/// A queue without its delayed records.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct StoredQueue {
    /// The offset after the last record that was handed out, or -1 if the queue has no start offset yet.
    #[prost(int64, tag = "1")]
    pub end: i64,
    /// Term of the leader whose log these offsets belong to, or -1 if a reset did not know it (queue rule 5).
    #[prost(int32, tag = "2")]
    pub epoch: i32,
    /// The unfinished records below `end`, in ascending order.
    #[prost(message, repeated, tag = "3")]
    pub unfinished: Vec<StoredRange>,
}

/// Unfinished records with the same state. Locks are not stored.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct StoredRange {
    /// First offset.
    #[prost(int64, tag = "1")]
    pub first: i64,
    /// Last offset.
    #[prost(int64, tag = "2")]
    pub last: i64,
    /// Number of attempts that have failed.
    #[prost(uint32, tag = "3")]
    pub attempts: u32,
    /// End of a subscription's back-off, in ms since 1970, or 0.
    #[prost(int64, tag = "4")]
    pub not_before: i64,
    /// Why the records failed for good, if they wait for their dead letters.
    #[prost(string, optional, tag = "5")]
    pub dead: Option<String>,
}

/// A record whose delivery is delayed until a later time. It does not count against the queue's window of unfinished
/// records.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct DelayedRecord {
    /// The record's offset.
    #[prost(int64, tag = "1")]
    pub offset: i64,
    /// Number of attempts that have failed.
    #[prost(uint32, tag = "2")]
    pub attempts: u32,
    /// When the record is due, in ms since 1970.
    #[prost(int64, tag = "3")]
    pub not_before: i64,
}

/// What a partition's leader asks of the coordinator about one queue.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StoreRequest {
    /// The queue.
    pub id: QueueId,
    /// The position of this message among all about the queue.
    pub fence: Fence,
    /// What to do.
    pub operation: StoreOperation,
}

/// The kinds of [`StoreRequest`].
#[derive(Clone, PartialEq, Eq, Oneof)]
pub enum StoreOperation {
    /// Stores the fence, and returns the queue. Creates it if there is none. The number is an [`Origin`].
    #[prost(enumeration = "Origin", tag = "10")]
    Load(i32),
    /// Stores the fence and a new state.
    #[prost(message, tag = "11")]
    Save(Save),
    /// Asks whether a save with this generation would be accepted. Stores nothing.
    #[prost(message, tag = "12")]
    Check(Generation),
}

/// The new state of a queue.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Save {
    /// The generation that was loaded.
    #[prost(message, required, tag = "1")]
    pub generation: Generation,
    /// The whole queue.
    #[prost(message, required, tag = "2")]
    pub queue: StoredQueue,
    /// Delayed records that are new or changed since the last confirmed save.
    #[prost(message, repeated, tag = "3")]
    pub delayed: Vec<DelayedRecord>,
    /// Offsets whose delay has ended since the last confirmed save. The coordinator may never have had them.
    #[prost(int64, repeated, tag = "4")]
    pub undelayed: Vec<i64>,
    /// Ranges of failed records that are new or changed since the last confirmed save.
    #[prost(message, repeated, tag = "5")]
    pub failed: Vec<FailedRange>,
    /// The first offsets of the failed ranges that were removed since the last confirmed save. The coordinator may
    /// never have had them.
    #[prost(int64, repeated, tag = "6")]
    pub no_longer_failed: Vec<i64>,
}

/// What a load returns.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Loaded {
    /// The queue's generation.
    #[prost(message, required, tag = "1")]
    pub generation: Generation,
    /// The kind of client that created the group.
    #[prost(enumeration = "Origin", tag = "2")]
    pub origin: i32,
    /// The queue.
    #[prost(message, required, tag = "3")]
    pub queue: StoredQueue,
    /// All delayed records of the queue.
    #[prost(message, repeated, tag = "4")]
    pub delayed: Vec<DelayedRecord>,
    /// The id of the subscription that the group belongs to. Empty for other groups.
    #[prost(bytes = "vec", tag = "5")]
    pub subscription_id: Vec<u8>,
    /// All failed records of the queue, in ascending order.
    #[prost(message, repeated, tag = "6")]
    pub failed: Vec<FailedRange>,
}

/// The coordinator's answer to a [`StoreRequest`].
#[derive(Clone, PartialEq, Eq, Message)]
pub struct StoreAnswer {
    /// The result. `None` if the coordinator could not be asked, or cannot decide now: the leader asks again.
    #[prost(oneof = "StoreResult", tags = "1, 2, 3, 4, 5")]
    pub result: Option<StoreResult>,
}

/// The kinds of [`StoreAnswer`].
#[derive(Clone, PartialEq, Eq, Oneof)]
pub enum StoreResult {
    /// The queue, in answer to a load.
    #[prost(message, tag = "1")]
    Loaded(Loaded),
    /// The save is committed, or the check has passed.
    #[prost(message, tag = "2")]
    Saved(()),
    /// The coordinator has already accepted a message from a newer partition leader, or a newer message from the same
    /// leader.
    #[prost(message, tag = "3")]
    Fenced(()),
    /// The queue was reset or deleted since it was loaded.
    #[prost(message, tag = "4")]
    Replaced(()),
    /// The group does not exist, or is not for this caller. The text says why, and what to do.
    #[prost(string, tag = "5")]
    NoGroup(String),
}

impl Origin {
    /// Returns the origin of a worker without a session.
    pub fn of_receive(image: &Image) -> Self {
        if image.has_safe_queues() { Self::Tools } else { Self::Http }
    }

    /// Returns the origin of a group that a heartbeat or a reset creates.
    pub(crate) fn of_client(is_from_highwater: bool, image: &Image) -> Self {
        if is_from_highwater && image.has_safe_queues() { Self::Tools } else { Self::Members }
    }

    /// Whether the caller uses Highwater's HTTP API or client. Their groups begin at the first record, and skip aborted
    /// records.
    pub fn is_own_tool(self) -> bool {
        matches!(self, Self::Http | Self::Tools)
    }
}

impl StoredQueue {
    /// Returns a queue whose leader has yet to decide where it begins.
    pub fn not_begun() -> Self {
        Self::at(-1)
    }

    /// Returns a queue that continues at an offset.
    pub fn at(offset: i64) -> Self {
        Self { end: offset, epoch: -1, unfinished: Vec::new() }
    }

    /// Returns the first offset that is neither finished nor delayed, or -1 if the queue has not begun.
    pub fn start(&self) -> i64 {
        self.unfinished.first().map_or(self.end, |range| range.first)
    }

    /// Whether records wait for their dead letters.
    pub fn has_dead(&self) -> bool {
        self.unfinished.iter().any(|range| range.dead.is_some())
    }

    /// Returns the number of unfinished records below the end, without delayed ones.
    pub fn unfinished_records(&self) -> i64 {
        let lengths = self.unfinished.iter().map(|range| range.last.saturating_sub(range.first).saturating_add(1));
        lengths.fold(0, i64::saturating_add)
    }
}

impl From<StoreResult> for StoreAnswer {
    fn from(result: StoreResult) -> Self {
        Self { result: Some(result) }
    }
}
