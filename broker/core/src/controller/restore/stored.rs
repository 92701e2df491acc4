//! The progress of a restore in the controller's log. Fields may be added, but never changed or removed.

use prost::{Enumeration, Message};
use uuid::Uuid;

use crate::controller::uuids::uuid_of;

/// How far the restore of a whole cluster has come. A cluster has at most one, because its topics keep their ids.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct RestoreState {
    /// The id of the cluster whose backup it is.
    #[prost(bytes = "vec", tag = "1")]
    pub(super) source: Vec<u8>,
    /// The random id of the run, which all its steps carry.
    #[prost(fixed64, tag = "2")]
    pub run: u64,
    /// The number of the last step that was made.
    #[prost(uint32, tag = "3")]
    pub(super) step: u32,
    /// The restore's [`Phase`].
    #[prost(enumeration = "Phase", tag = "4")]
    pub phase: i32,
    /// The lowest producer id that the original cluster cannot have used.
    #[prost(int64, tag = "5")]
    pub first_producer_id: i64,
}

/// Whether a restore is in progress or finished.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Enumeration)]
pub enum Phase {
    /// The cluster was never restored.
    None = 0,
    /// The restore is in progress, and some steps are still missing.
    Running = 1,
    /// All steps were made. Partitions may still be fetching their records.
    Finished = 2,
    /// An operator has cancelled the restore.
    Cancelled = 3,
}

impl RestoreState {
    /// Returns the id of the cluster whose backup it is.
    pub fn source(&self) -> Uuid {
        uuid_of(&self.source)
    }
}
