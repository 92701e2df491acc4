//! The leader and the replicas of a partition, as clients are told them.

use highwater_core::controller::image::{Partition, ReplicaId, Topic};
use highwater_features::server::Server;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::LeaderEpoch;

/// Epoch of a partition of which this node knows no leader, not even a former one. Every leader has a higher one.
const BEFORE_ALL_LEADERS: LeaderEpoch = LeaderEpoch(0);

/// Returns the node that leads the controller, or -1.
pub(crate) fn controller(server: &Server) -> i32 {
    server.node().controller_node().unwrap_or(-1)
}

/// The nodes that have replicas of a partition.
pub struct ReplicaNodes {
    pub replicas: Vec<i32>,
    /// Nodes that are alive, and whose replicas vote and have caught up with the leader.
    pub in_sync: Vec<i32>,
    pub(crate) offline: Vec<i32>,
}

impl ReplicaNodes {
    pub fn of(server: &Server, partition: &Partition, leader: &PartitionLeader) -> Self {
        let replicas = partition.assignment().replicas;
        let (mut in_sync, mut offline): (Vec<i32>, Vec<i32>) =
            replicas.iter().partition(|node_id| server.node().is_reachable(**node_id));
        let joining =
            partition.joining.iter().map(|raft_id| ReplicaId::from_raft_id(*raft_id).node_id).collect::<Vec<i32>>();
        in_sync.retain(|node_id| !joining.contains(node_id) && !leader.behind.contains(node_id));
        if !leader.error.is_none() {
            // Without a leader, no replica is in sync.
            in_sync = Vec::new();
            offline = replicas.clone();
        }
        Self { replicas, in_sync, offline }
    }
}

/// A partition's leader, as far as this node knows.
pub struct PartitionLeader {
    pub error: ErrorCode,
    pub node_id: i32,
    pub(crate) epoch: i32,
    /// Nodes whose replicas are not in sync.
    behind: Vec<i32>,
}

impl PartitionLeader {
    pub fn of(server: &Server, topic: &Topic, partition: i32) -> Self {
        match server.node().leader(topic.id, partition) {
            Some(leader) if serves(server, leader.node_id, topic, partition) => Self {
                error: ErrorCode::None,
                node_id: leader.node_id,
                epoch: leader.epoch.0,
                behind: server.node().out_of_sync_nodes(topic.id, partition),
            },
            Some(leader) => Self::unavailable(leader.epoch),
            None => {
                Self::unavailable(server.node().former_leader_epoch(topic.id, partition).unwrap_or(BEFORE_ALL_LEADERS))
            }
        }
    }

    /// Returns the state of a partition without a leader. As in Kafka, it keeps the last leader epoch.
    ///
    /// With an epoch of -1, librdkafka would forget the epoch that it knows. It would then validate its position in the
    /// middle of a fetch, and could skip records.
    fn unavailable(last_epoch: LeaderEpoch) -> Self {
        Self { error: ErrorCode::LeaderNotAvailable, node_id: -1, epoch: last_epoch.0, behind: Vec::new() }
    }
}

/// Whether a partition's leader is serving it. If that is another node, this only checks that it is alive.
fn serves(server: &Server, node_id: i32, topic: &Topic, partition: i32) -> bool {
    if node_id != server.node().identity().node_id {
        return server.node().is_reachable(node_id);
    }
    if server.node().partition(topic.id, partition).is_some_and(|partition| partition.serving().is_some()) {
        return true;
    }
    // A partition that is being restored has a leader, too.
    server.node().data(topic.id, partition).is_some_and(|replica| replica.serving().is_some())
}
