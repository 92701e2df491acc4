//! Limits for the topics and subjects whose names begin with a prefix.
//!
//! The controller enforces all but the bytes on the disks, which only the nodes know. A name is subject to the limits
//! of all its prefixes. Internal topics have none.
//!
//! Invariant: a limit rejects only what adds or changes something. What exists stays, and can always be deleted.

mod bound;
mod edit;
pub(super) mod state;
pub(super) mod stored;
mod topics;

pub(super) use self::edit::{alter, restore};
pub use self::state::Limits;
pub use self::stored::PrefixLimits;
pub(super) use self::topics::{PartitionCounts, check_replicas, check_settings};
