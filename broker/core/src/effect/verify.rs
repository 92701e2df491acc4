//! What a partition asks a coordinator before it takes the first write of a transaction.

use std::sync::Arc;

use highwater_protocol::ids::LeaderEpoch;

use crate::producer::ProducerIdAndEpoch;

/// Asks whether this partition belongs to an open transaction.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Verify {
    /// Names the verification in the answer.
    pub verification: VerificationId,
    /// The transactional id, which decides who the coordinator is.
    pub transactional_id: Arc<str>,
    /// The producer.
    pub producer: ProducerIdAndEpoch,
    /// Whether the coordinator adds the partition to the transaction. Otherwise the client has done so.
    pub adds: bool,
}

/// Identifies a verification of one leader.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct VerificationId {
    /// The term of the leader.
    pub term: LeaderEpoch,
    /// Number of the verification in this term.
    pub number: u64,
}
