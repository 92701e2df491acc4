//! Starts a replica again with the log that a segment transfer has brought.

use std::sync::Arc;

use highwater_core::data::DataMachine;
use highwater_core::group::GroupMachine;
use highwater_core::internal_topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use highwater_core::txn::TxnMachine;
use highwater_protocol::ids::PartitionId;
use highwater_storage::journal::record::HardState;
use highwater_storage::transfer::IncomingTransfer;

use super::{HostedMachine, Hosting};
use crate::base::clock::Clock;
use crate::base::ids::log_name;
use crate::base::outbox::Outbox;
use crate::error::{NodeError, ReplicaError};
use crate::node::Node;
use crate::replica::Replica;
use crate::replica::open::{Environment, StartState, build_replica, catch_panic};

impl Hosting {
    /// Replaces a replica's log by a completely received one, if the replica still lacks its entries.
    pub(crate) fn install_transfer(
        &self,
        node: &Node,
        partition_id: PartitionId,
        transfer: IncomingTransfer,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> Result<(), NodeError> {
        // Keep the lock, so that no image is applied meanwhile.
        let reconciled = self.reconciled.lock();
        let topic = reconciled.image.as_ref().and_then(|image| image.topic_by_id(partition_id.0).cloned());
        match topic.as_ref().map(|topic| &*topic.name) {
            Some(OFFSETS_TOPIC) => self.install_log::<GroupMachine>(node, partition_id, transfer, clock, outbox),
            Some(TRANSACTIONS_TOPIC) => self.install_log::<TxnMachine>(node, partition_id, transfer, clock, outbox),
            _ => self.install_log::<DataMachine>(node, partition_id, transfer, clock, outbox),
        }
    }

    fn install_log<M: HostedMachine>(
        &self,
        node: &Node,
        partition_id: PartitionId,
        transfer: IncomingTransfer,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> Result<(), NodeError> {
        let before = M::replicas(self).read().get(&partition_id).cloned();
        let Some(before) = before else { return Ok(transfer.discard()?) };
        // The replica may have got the missing entries during the transfer (safety rule 11).
        let Some(hard_state) = before.retire_if_behind(transfer.last(), outbox) else { return Ok(transfer.discard()?) };

        node.context.forget(before.log_id());
        node.context.flush.purge(before.log_id());
        let replaced = self.replace_log::<M>(node, partition_id, &before, (transfer, hard_state), clock, outbox);
        if let Err(error) = &replaced {
            // The controller then replaces the replica.
            let reason = format!("the log was replaced by a received one that cannot be used: {error}");
            before.close(ReplicaError::Offline { reason }, outbox);
        }
        replaced
    }

    fn replace_log<M: HostedMachine>(
        &self,
        node: &Node,
        partition_id: PartitionId,
        before: &Arc<Replica<M>>,
        (transfer, hard_state): (IncomingTransfer, HardState),
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> Result<(), NodeError> {
        let log = node.store.install_received(transfer, hard_state)?;
        let (config, cluster) = before.environment();
        let start = catch_panic(|| StartState::<M>::read(&log, &node.context))
            .map_err(|reason| NodeError::Machine { log: log_name(partition_id), reason })?;
        let key = before.key().clone();
        let environment = Environment { config, cluster };
        let replica = build_replica(key, before.raft_id(), log.log, start, environment, &node.context)?;
        Replica::tick(&replica, clock, outbox);
        M::replicas(self).write().insert(partition_id, replica);
        Ok(())
    }
}
