//! Effects of the machines on their way to other partitions, and the answers that have come back.

use std::sync::Arc;

use highwater_core::effect::{Effect, VerificationId};
use highwater_core::producer::ProducerIdAndEpoch;
use highwater_core::queue::{Fence, QueueId, StoreAnswer};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{DecisionNumber, PartitionId};
use parking_lot::Mutex;

use crate::base::outbox::Outbox;

/// An effect, or the answer to one, that the node has yet to deliver.
#[derive(Debug)]
pub(crate) enum PendingEffect {
    /// An effect. The partition whose machine wants it comes first.
    Effect(PartitionId, Effect),
    /// A coordinator's answer to a verification that this partition requested.
    Verified(PartitionId, ProducerIdAndEpoch, VerificationId, Result<DecisionNumber, ErrorCode>),
    /// Partitions that have ended a transaction, for this partition of the coordinator's topic.
    MarkersWritten(PartitionId, Arc<str>, DecisionNumber, Vec<PartitionId>),
    /// A coordinator's answer to the load or save of a queue that has this fence.
    QueueStored(QueueId, Fence, StoreAnswer),
}

/// All pending effects of a node.
#[derive(Default)]
pub(crate) struct PendingEffects(Mutex<Vec<PendingEffect>>);

impl PendingEffects {
    pub(crate) fn push(&self, effect: PendingEffect, outbox: &mut dyn Outbox) {
        self.0.lock().push(effect);
        outbox.notify_requests();
    }

    pub(crate) fn take(&self) -> Vec<PendingEffect> {
        std::mem::take(&mut self.0.lock())
    }
}
