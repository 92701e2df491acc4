//! Seals active segments that compaction cannot wait for. It rewrites only sealed ones, and the next write may never
//! come.

use std::sync::Arc;

use highwater_protocol::ids::Timestamp;
use highwater_storage::store::Store;

use crate::base::outbox::Outbox;
use crate::limits::{COMPACTION_ROLL_BYTES, COMPACTION_ROLL_PART, NEW_SEGMENT_BYTES, ROLL_FREE_BYTES};
use crate::node::local::LocalNode;
use crate::node::space::full_disks;
use crate::replica::partition::Partition;

/// Seals the active segment of each compacted partition that this node leads, if it is overdue for compaction or a disk
/// is full. Call it about once a second.
pub(crate) fn roll_for_compaction(local: &LocalNode, wall: Timestamp, outbox: &mut dyn Outbox) {
    let mut free = local.store.check_space().free;
    for partition in local.replicas.partitions().into_iter().filter(|partition| partition.serving().is_some()) {
        let config = Arc::clone(&partition).topic_config();
        if !config.compacts() {
            continue;
        }

        let is_due = needs_roll_for_lag(&local.store, partition.as_ref(), config.max_compaction_lag_ms, wall)
            || needs_roll_for_space(local, partition.as_ref());
        // On a full disk, failing to create the next segment would take the partition offline.
        if is_due && free >= ROLL_FREE_BYTES && partition.seal(outbox) {
            free -= NEW_SEGMENT_BYTES;
        }
    }
}

/// Whether the active segment has exceeded `max_lag_ms` without compaction, while no sealed segment has. Waiting for
/// the sealed segments keeps records with old timestamps from causing a roll every second.
fn needs_roll_for_lag(store: &Store, partition: &dyn Partition, max_lag_ms: i64, wall: Timestamp) -> bool {
    let Some(log) = store.handle(partition.log_id()) else { return false };
    log.overdue(wall, max_lag_ms).is_ok_and(|overdue| overdue.is_active_overdue && !overdue.is_sealed_overdue)
}

/// Whether a replica is on a full disk, and compacting the active segment may free enough to be worth a pass.
fn needs_roll_for_space(local: &LocalNode, partition: &dyn Partition) -> bool {
    if !full_disks::has_full_replica(local, partition.key()) {
        return false;
    }
    let reader = partition.reader();
    let active_bytes = reader.segments().last().map_or(0, |active| active.bytes);
    let cannot_grow = full_disks::why_no_space(local, partition.key()).is_some();
    active_bytes >= COMPACTION_ROLL_BYTES && (cannot_grow || active_bytes >= reader.bytes() / COMPACTION_ROLL_PART)
}
