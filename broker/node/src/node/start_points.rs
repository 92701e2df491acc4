//! Saves start points, so that a start reads the last seconds of the active segments instead of all their bytes.

use highwater_core::machine::Machine;
use highwater_protocol::ids::PartitionId;
use highwater_storage::log::StartPoint;

use crate::context::NodeContext;
use crate::limits::BYTES_PER_START_POINT_BYTE;
use crate::node::local::LocalNode;
use crate::node::space::full_disks;

/// Saves the start point of the partition that has grown most since its last one. Call it about twice a second.
pub(super) fn save_start_point(local: &LocalNode) {
    if full_disks::check_space(&local.store).is_err() {
        return;
    }
    let Some((topic_id, partition)) = take_most_grown(&local.context) else { return };
    let Some(replica) = local.replicas.data(topic_id, partition) else { return };
    let Some(log) = local.store.handle(replica.log_id()) else { return };

    let point = replica.with_lock(|inner| {
        // After a panic, the machine may have folded half of an entry.
        if inner.offline.is_some() {
            return None;
        }
        let mut machine = Vec::new();
        inner.machine.save(&mut machine);
        inner.least_reported_growth = machine.len() * BYTES_PER_START_POINT_BYTE;
        Some(StartPoint { id: inner.folded, machine: machine.into() })
    });
    if let Some(point) = point
        && let Err(error) = log.save_start_point(&point)
    {
        tracing::debug!(replica = %replica.key(), %error, "failed to save a start point; the next start reads more");
    }
}

fn take_most_grown(context: &NodeContext) -> Option<PartitionId> {
    let mut growth = context.growth.lock();
    let (&partition_id, _) = growth.iter().max_by_key(|(_, bytes)| **bytes)?;
    growth.remove(&partition_id);
    Some(partition_id)
}
