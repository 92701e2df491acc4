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
    /// A random number that all its steps have.
    #[prost(fixed64, tag = "2")]
    pub run: u64,
    /// The number of the last step that was made.
    #[prost(uint32, tag = "3")]
    pub(super) step: u32,
    /// Whether it has begun or ended.
    #[prost(enumeration = "Phase", tag = "4")]
    pub phase: i32,
    /// Lower producer ids may be those of the other cluster.
    #[prost(int64, tag = "5")]
    pub first_producer_id: i64,
}

/// Whether a restore has begun or ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Enumeration)]
pub enum Phase {
    /// The cluster has had none.
    None = 0,
    /// Some steps are missing.
    Running = 1,
    /// All steps were made. Partitions may still be fetching their records.
    Finished = 2,
    /// An operator has given it up.
    Cancelled = 3,
}

impl RestoreState {
    /// Returns the id of the cluster whose backup it is.
    pub fn source(&self) -> Uuid {
        uuid_of(&self.source)
    }
}
