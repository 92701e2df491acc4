//! Queues: what one group has done with the records of one partition.
//!
//! The partition's leader runs a queue as soft state, and the group's coordinator stores it. Share consumers, workers
//! over HTTP and push subscriptions all drive the same queue. `docs/internals/queues.md` has the numbered rules.
//!
//! This folder has what both sides and their callers share: requests, settings, and the stored form. The leader's side
//! is `data/queues`, and the coordinator's is `group/share`.

mod failed;
mod key;
mod read;
mod request;
mod settings;
mod stored;

pub use self::failed::FailedRange;
pub(crate) use self::failed::shorten;
pub use self::key::{KeyHash, RecordKey};
pub use self::read::{Batches, MAX_HEADERS, Read, Run};
pub use self::request::{
    Action, Claim, DeadLetters, DeadRecord, DropReason, Holder, Limits, LockId, LockTime, Locked, LockedRange,
    LogState, Mode, QueueError, QueueReply, QueueRequest, Settlement, Verdict, Wanted,
};
pub use self::settings::{DeadLetterSettings, QueueSettings, Start};
pub use self::stored::{
    DelayedRecord, Fence, Generation, Loaded, Origin, QueueId, Save, StoreAnswer, StoreOperation, StoreRequest,
    StoreResult, StoredQueue, StoredRange,
};

/// Longest id of a group that has queues, in bytes. Each stored record repeats it.
pub const MAX_GROUP_ID_BYTES: usize = 255;
/// Maximum number of queues of one partition in the leader's memory. Each produce request iterates over all of them.
pub const MAX_QUEUES: usize = 10_000;
/// With this many delayed records, a queue reads no new ones.
pub const MAX_DELAYED: usize = 100_000;
/// Maximum number of separate ranges of failed records in a queue. Beyond that, the oldest ranges are merged.
pub const MAX_FAILED_RANGES: usize = 10_000;
/// Longest reason that a worker gives for a dead letter, in bytes. It is part of each save until the letter is written.
pub const MAX_REASON_BYTES: usize = 200;
