//! The identity of a transactional producer, and its open transaction in a partition.

use highwater_protocol::ids::{LeaderEpoch, Offset};

/// A producer id with an epoch.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct ProducerIdAndEpoch {
    /// Producer id.
    pub id: i64,
    /// Producer epoch.
    pub epoch: i16,
}

/// A transaction that is open in a partition, as its leader saw it at one moment.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OpenTransaction {
    /// The producer.
    pub producer: ProducerIdAndEpoch,
    /// The offset of its first batch.
    pub first_offset: Offset,
    /// The leader's term.
    pub(crate) term: LeaderEpoch,
    /// The end of the log at that moment.
    pub(crate) log_end: Offset,
}
