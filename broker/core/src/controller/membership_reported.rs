//! Reports of partition leaders about the voters of their Raft groups.

use uuid::Uuid;

use super::change::Change;
use super::image::{Image, Partition};

/// Returns the changes that record which replicas have joined and left a partition's Raft group, given the `voters`
/// that its leader reports. A leaving replica that is not a voter counts as gone only once all assigned replicas are
/// voters, because an earlier report says nothing about the replicas that they replace.
pub(super) fn changes(image: &Image, topic_id: Uuid, index: i32, voters: &[u64]) -> Vec<Change> {
    let Some(before) = image.partition(topic_id, index) else { return Vec::new() };
    let mut partition = before.clone();
    partition.joining.retain(|raft_id| !voters.contains(raft_id));
    if partition.replicas.iter().all(|replica| voters.contains(&replica.raft_id)) {
        partition.leaving.retain(|replica| voters.contains(&replica.raft_id));
        partition.lost.retain(|raft_id| voters.contains(raft_id));
    }

    let Partition { replicas, leaving, log_ends, .. } = &mut partition;
    // The report of a replica that has left is about a log that no longer exists.
    log_ends.retain(|end| replicas.iter().chain(&*leaving).any(|replica| replica.raft_id == end.raft_id));

    if partition.joining.is_empty() && partition.leaving.is_empty() {
        partition.reassigned_from.clear();
        partition.sole_voter = None;
    }
    if partition == *before { Vec::new() } else { vec![partition.changed(topic_id)] }
}
