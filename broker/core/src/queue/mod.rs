//! Queues: what one group has done with the records of one partition.
//!
//! The partition's leader runs a queue as soft state, and the group's coordinator stores it. Share consumers, workers over
//! HTTP and push subscriptions all drive the same queue. `docs/internals/queues.md` has the numbered rules.
//!
//! Invariant: a record below a queue's end is finished, unless the queue lists it.

mod delayed;
mod leader;
mod lock;
mod messages;
mod read;
mod request;
mod running;
mod settings;
mod settle;
mod state;
mod stored;
mod window;

pub use self::delayed::MAX_DELAYED;
pub use self::leader::MAX_QUEUES;
pub(crate) use self::leader::Queues;
pub use self::read::{Batches, MAX_HEADERS, Read, Run};
pub use self::request::{
    Action, Claim, DeadRecord, DropReason, Holder, Letters, Limits, LockId, LockTime, Locked, LockedRange, LogState,
    Mode, QueueError, QueueReply, QueueRequest, Settlement, Verdict, Wanted,
};
pub use self::settings::{LetterSettings, QueueSettings, Start};
pub use self::state::MAX_REASON_BYTES;
pub use self::stored::{
    DelayedRecord, Fence, Generation, Loaded, Origin, QueueId, Save, StoreAnswer, StoreOperation, StoreRequest,
    StoreResult, StoredQueue, StoredRange,
};

/// Longest id of a group that has queues, in bytes. Each stored record repeats it.
pub const MAX_GROUP_ID_BYTES: usize = 255;
