//! Explains why a partition has no leader, and what to do.

use highwater_core::controller::image::{Image, Partition, ReplicaId, Topic};
use highwater_features::server::Server;
use uuid::Uuid;

use super::current::PartitionLeader;

/// Whether enough replicas of a partition are available to elect a leader.
pub(crate) fn has_majority(server: &Server, image: &Image, topic: Uuid, partition: i32) -> bool {
    image
        .partition(topic, partition)
        .is_some_and(|partition| partition.has_majority(|node_id| server.node().is_alive(node_id)))
}

/// Returns the partition's first replica that is on a live node and is not still being added. If an operator allows it,
/// the partition can continue with this replica alone.
pub(crate) fn recoverable_replica(server: &Server, partition: &Partition) -> Option<ReplicaId> {
    let mut complete = partition.replicas.iter().filter(|replica| !partition.joining.contains(&replica.raft_id));
    complete.find(|replica| server.node().is_alive(replica.node_id)).copied()
}

/// Returns why a partition has no leader, and what to do. `None` if it has one.
pub fn leaderless_reason(server: &Server, topic: &Topic, partition: i32) -> Option<String> {
    if PartitionLeader::of(server, topic, partition).error.is_none() {
        return None;
    }
    let assigned = topic.partitions.get(usize::try_from(partition).ok()?)?;
    let (all, able) = assigned.voters(|node_id| server.node().is_alive(node_id));
    if able * 2 > all {
        return Some("no leader yet: an election is under way".to_owned());
    }
    let name = &topic.name;
    Some(format!(
        "no leader: {able} of {all} voting replicas are available, and a majority is needed. Start the missing brokers; if their data is permanently lost, see `highwater partition recover {name} {partition} --dry-run`"
    ))
}
