//! The assigned replicas of a partition, and how they change.

use super::image::{Partition, ReplicaId};
use super::placement::new_replica;

impl Partition {
    /// Returns the partition with its replicas on other nodes. A replica that was leaving and is assigned again keeps
    /// its id, because its Raft group may still contain it.
    pub(super) fn moved_to(&self, nodes: &[i32], next_replica: &mut u32) -> Self {
        let mut moved = self.clone();
        moved.leaving.extend(self.replicas.iter().filter(|replica| !nodes.contains(&replica.node_id)));
        moved.joining.retain(|raft_id| nodes.contains(&ReplicaId::from_raft_id(*raft_id).node_id));

        moved.replicas.clear();
        for node_id in nodes {
            let existing = self.replica_on(*node_id);
            if let Some(existing) = existing
                && self.replicas.contains(&existing)
            {
                moved.replicas.push(existing);
                continue;
            }

            let joining = existing.unwrap_or_else(|| new_replica(*node_id, next_replica));
            moved.leaving.retain(|replica| *replica != joining);
            moved.joining.push(joining.raft_id);
            moved.replicas.push(joining);
        }
        moved
    }

    /// Returns the partition with a new replica on a node that has lost its disk.
    pub(super) fn with_replica_replaced(&self, node_id: i32, next_replica: &mut u32) -> Self {
        let mut replaced = self.clone();
        let Some(lost) = self.replica_on(node_id) else { return replaced };
        replaced.lost.push(lost.raft_id);
        replaced.log_ends.retain(|end| end.raft_id != lost.raft_id);
        if replaced.recovers_from == lost.raft_id {
            replaced.recovers_from = 0;
        }

        // With its old id, the empty replica could vote twice in a term (safety rule 12). One that was leaving needs no
        // successor.
        if let Some(assigned) = replaced.replicas.iter_mut().find(|replica| **replica == lost) {
            *assigned = new_replica(node_id, next_replica);
            replaced.joining.retain(|raft_id| *raft_id != lost.raft_id);
            replaced.joining.push(assigned.raft_id);
            replaced.leaving.push(lost);
        }
        replaced
    }
}
