//! Starts a replica again with the log that a segment transfer has brought.

use std::sync::Arc;

use highwater_core::data::DataMachine;
use highwater_core::group::GroupMachine;
use highwater_core::internal_topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use highwater_core::txn::TxnMachine;
use highwater_protocol::ids::PartitionId;
use highwater_storage::journal::record::HardState;
use highwater_storage::transfer::IncomingTransfer;

use crate::base::clock::Clock;
use crate::base::ids::log_name;
use crate::base::outbox::Outbox;
use crate::error::{NodeError, ReplicaError};
use crate::node::hosting::reconcile::Reconciler;
use crate::node::local::LocalNode;
use crate::node::replicas::HostedMachine;
use crate::replica::Replica;
use crate::replica::open::{Environment, StartState, build_replica, catch_panic};

/// Replaces a replica's log by a completely received one, if the replica still lacks its entries.
pub(super) fn install_transfer(
    local: &LocalNode,
    reconciler: &Reconciler,
    partition_id: PartitionId,
    transfer: IncomingTransfer,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> Result<(), NodeError> {
    reconciler.with_applied_image(|image| {
        let topic = image.and_then(|image| image.topic_by_id(partition_id.0));
        match topic.map(|topic| &*topic.name) {
            Some(OFFSETS_TOPIC) => install_log::<GroupMachine>(local, partition_id, transfer, clock, outbox),
            Some(TRANSACTIONS_TOPIC) => install_log::<TxnMachine>(local, partition_id, transfer, clock, outbox),
            _ => install_log::<DataMachine>(local, partition_id, transfer, clock, outbox),
        }
    })
}

fn install_log<M: HostedMachine>(
    local: &LocalNode,
    partition_id: PartitionId,
    transfer: IncomingTransfer,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> Result<(), NodeError> {
    let before = local.replicas.get::<M>(partition_id);
    let Some(before) = before else { return Ok(transfer.discard()?) };
    // The replica may have got the missing entries during the transfer (safety rule 11).
    let Some(hard_state) = before.retire_if_behind(transfer.last(), outbox) else { return Ok(transfer.discard()?) };

    local.context.forget(before.log_id());
    local.context.flush.purge(before.log_id());
    let replaced = replace_log::<M>(local, partition_id, &before, (transfer, hard_state), clock, outbox);
    if let Err(error) = &replaced {
        // The controller then replaces the replica.
        let reason = format!("the log was replaced by a received one that cannot be used: {error}");
        before.close(ReplicaError::Offline { reason }, outbox);
    }
    replaced
}

fn replace_log<M: HostedMachine>(
    local: &LocalNode,
    partition_id: PartitionId,
    before: &Arc<Replica<M>>,
    (transfer, hard_state): (IncomingTransfer, HardState),
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> Result<(), NodeError> {
    let log = local.store.install_received(transfer, hard_state)?;
    let (config, cluster) = before.environment();
    let start = catch_panic(|| StartState::<M>::read(&log, &local.context))
        .map_err(|reason| NodeError::Machine { log: log_name(partition_id), reason })?;
    let key = before.key().clone();
    let environment = Environment { config, cluster };
    let replica = build_replica(key, before.raft_id(), log.log, start, environment, &local.context)?;
    Replica::tick(&replica, clock, outbox);
    local.replicas.insert(replica);
    Ok(())
}
