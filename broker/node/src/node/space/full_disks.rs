//! What follows from full disks in a cluster. Heartbeats say how much space each node has.
//!
//! A node below its floor takes no records as a leader, so others lead in its place. Its followers continue until their
//! reserve is used up, and then go offline. Leaders stop taking records before that costs a partition its majority:
//! without a leader, nothing could be read, trimmed or moved.

use highwater_storage::store::{SpaceReport, Store};

use crate::base::ids::ReplicaKey;
use crate::error::ReplicaError;
use crate::limits::{FOLLOWER_RESERVE_BYTES, SPARE_DISK_BYTES};
use crate::node::local::LocalNode;
use crate::peer::frame::DiskSpace;

/// Returns the free bytes below which followers take no records.
pub(crate) fn follower_reserve(space: &SpaceReport) -> u64 {
    (space.floor / 4).min(FOLLOWER_RESERVE_BYTES)
}

/// Returns the free bytes that followers may use. At most a quarter of the floor is subtracted for the journal's next
/// file. Otherwise a small floor would take followers offline at once, with entries that their leaders have already
/// admitted.
pub(crate) fn free_bytes_for_followers(space: &SpaceReport) -> u64 {
    if space.is_journal_full() {
        return 0;
    }
    space.free.saturating_sub(space.reserved.min(space.floor / 4))
}

/// How much space the disk of this node has.
pub(crate) fn disk_space(store: &Store) -> DiskSpace {
    let space = store.check_space();
    if space.is_enough() {
        DiskSpace::Enough
    } else if space.usable() >= 2 * follower_reserve(&space) {
        DiskSpace::OnlyForFollowers
    } else {
        DiskSpace::Exhausted
    }
}

/// Whether a segment transfer may write this number of bytes. It stops before it takes the space of the followers that
/// are in sync.
pub(crate) fn has_space_for_copy(store: &Store, bytes: u64) -> bool {
    let space = store.check_space();
    space.usable().saturating_sub(bytes) >= 2 * follower_reserve(&space)
}

/// Whether a node is below its floor of free space, as far as this one knows.
pub(crate) fn is_full(local: &LocalNode, node_id: i32) -> bool {
    if node_id == local.node_id() {
        check_space(&local.store).is_err()
    } else {
        local.context.heartbeats.is_full(node_id)
    }
}

/// Whether this node's disk is near its floor of free space, or below it.
pub(crate) fn is_short_of_space(store: &Store) -> bool {
    missing_spare_bytes(store) > 0
}

/// Whether retention should run before its interval has passed, because this node or a peer is short of disk space. A
/// full follower depends on its leader to move the log start.
pub(crate) fn is_retention_urgent(local: &LocalNode) -> bool {
    is_short_of_space(&local.store) || local.context.peers.nodes().into_iter().any(|node_id| is_full(local, node_id))
}

/// Returns why a partition that is led here has no space for records, if it has none.
pub(crate) fn why_no_space(local: &LocalNode, key: &ReplicaKey) -> Option<String> {
    if let Err(rejection) = check_space(&local.store) {
        return Some(rejection.to_string());
    }
    why_no_majority(local, key, local.context.heartbeats.exhausted_nodes()?)
}

/// Returns an error message if a partition has no majority without the nodes in `full`, whose disks are full.
pub(super) fn why_no_majority(local: &LocalNode, key: &ReplicaKey, mut full: Vec<i32>) -> Option<String> {
    if full.is_empty() {
        return None;
    }
    let image = local.image();
    let partition = image.partition(key.topic_id, key.partition)?;
    full.retain(|node_id| partition.has_replica_on(*node_id) && local.is_alive(*node_id));
    let down = partition.nodes().filter(|node_id| !local.is_alive(*node_id)).count();
    if full.is_empty() || (full.len() + down) * 2 < partition.replicas.len() {
        return None;
    }
    Some(format!("the disks of nodes {full:?} are full, and {key} has no majority without them: free space there"))
}

/// Returns how many bytes have to be freed, so that the disk stays well above its floor for the next seconds.
pub(crate) fn missing_spare_bytes(store: &Store) -> u64 {
    let space = store.check_space();
    let spare = space.floor.saturating_add((space.total / 10).min(SPARE_DISK_BYTES));
    space.floor.saturating_add(spare).saturating_sub(space.usable())
}

/// Whether another node with a replica of this partition has a full disk.
pub(crate) fn has_full_replica(local: &LocalNode, key: &ReplicaKey) -> bool {
    let image = local.image();
    image
        .partition(key.topic_id, key.partition)
        .is_some_and(|partition| partition.nodes().any(|node_id| is_full(local, node_id)))
}

/// Fails if the disk has too little free space for new records.
pub(crate) fn check_space(store: &Store) -> Result<(), ReplicaError> {
    let space = store.check_space();
    if space.is_journal_full() {
        return Err(ReplicaError::JournalFull);
    }
    if space.is_enough() { Ok(()) } else { Err(ReplicaError::DiskFull { free: space.usable(), floor: space.floor }) }
}
