//! Effects of the machines on their way to other partitions, and the answers that have come back.

use std::sync::Arc;

use highwater_core::effect::Effect;
use highwater_core::txn::{Pair, QuestionId};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::DecisionNumber;
use parking_lot::Mutex;

use crate::base::ids::PartitionId;
use crate::base::outbox::Outbox;

/// What the courier has to deliver next.
#[derive(Debug)]
pub(crate) enum Errand {
    /// An effect. The partition whose machine wants it comes first.
    Effect(PartitionId, Effect),
    /// The answer of a coordinator to a question of this partition.
    Enrolled(PartitionId, Pair, QuestionId, Result<DecisionNumber, ErrorCode>),
    /// Partitions that have ended a transaction, for this partition of the coordinator's topic.
    Marked(PartitionId, Arc<str>, DecisionNumber, Vec<PartitionId>),
}

/// All errands of a node.
#[derive(Default)]
pub(crate) struct Errands(Mutex<Vec<Errand>>);

impl Errands {
    pub(crate) fn push(&self, errand: Errand, outbox: &mut dyn Outbox) {
        self.0.lock().push(errand);
        outbox.notify_requests();
    }

    pub(crate) fn take(&self) -> Vec<Errand> {
        std::mem::take(&mut self.0.lock())
    }
}
