//! Reports of partition leaders about the voters of their Raft groups.

use uuid::Uuid;

use super::change::Change;
use super::image::{Image, Partition};

/// Records which replicas have joined and left. A replica that does not vote has left only if all assigned replicas
/// vote, because an earlier report says nothing about the replicas that they replace.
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
