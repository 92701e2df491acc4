//! Replacement of replicas whose log is damaged.

use uuid::Uuid;

use super::change::{Change, Kind};
use super::image::{Image, ReplicaId};

/// Returns the changes that replace a damaged replica with a new one on the same node. A partition replaces replicas on
/// only one node at a time, because it lacks a voter until the new replica has joined.
pub(super) fn changes(image: &Image, topic_id: Uuid, index: i32, raft_id: u64) -> Vec<Change> {
    let node_id = ReplicaId::from_raft_id(raft_id).node_id;
    let Some(partition) = image.partition(topic_id, index) else { return Vec::new() };
    let has_loss_elsewhere = partition.lost.iter().any(|lost| ReplicaId::from_raft_id(*lost).node_id != node_id);
    if has_loss_elsewhere || partition.raft_id_on(node_id) != Some(raft_id) {
        return Vec::new();
    }

    let mut next_replica = image.next_replica;
    let replaced = partition.with_replica_replaced(node_id, &mut next_replica);
    vec![replaced.changed(topic_id), Kind::NextReplica(next_replica).into()]
}
