//! Queues: what one group has done with the records of one partition.
//!
//! The partition's leader runs a queue as soft state, and the group's coordinator stores it. Share consumers, workers over
//! HTTP and push subscriptions all drive the same queue. `docs/internals/queues.md` has the numbered rules.
//!
//! Invariant: a record below a queue's end is finished, unless the queue lists it.

mod settings;
mod stored;

pub use self::settings::{LetterSettings, QueueSettings, Start};
pub use self::stored::{
    DelayedRecord, Fence, Generation, Loaded, Origin, QueueId, Save, StoreAnswer, StoreOperation, StoreRequest,
    StoreResult, StoredQueue, StoredRange,
};

/// Longest id of a group that has queues, in bytes. Each stored record repeats it.
pub const MAX_GROUP_ID_BYTES: usize = 255;
