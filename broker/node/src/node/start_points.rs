//! Saves start points, so that a start reads the last seconds of the active segments instead of all their bytes.

use highwater_core::machine::Machine;
use highwater_protocol::ids::PartitionId;
use highwater_storage::log::StartPoint;

use crate::limits::BYTES_PER_START_POINT_BYTE;
use crate::node::Node;

impl Node {
    /// Saves the start point of the partition that has grown most since its last one. Call it about twice a second.
    pub fn save_start_point(&self) {
        if self.check_space().is_err() {
            return;
        }
        let Some((topic_id, partition)) = self.take_most_grown() else { return };
        let Some(replica) = self.data(topic_id, partition) else { return };
        let Some(log) = self.store.handle(replica.log_id()) else { return };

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

    fn take_most_grown(&self) -> Option<PartitionId> {
        let mut growth = self.context.growth.lock();
        let (&partition_id, _) = growth.iter().max_by_key(|(_, bytes)| **bytes)?;
        growth.remove(&partition_id);
        Some(partition_id)
    }
}
