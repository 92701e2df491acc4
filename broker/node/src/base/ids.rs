//! Names and ids of partitions, replicas and logs.

use highwater_protocol::ids::PartitionId;
use uuid::Uuid;

/// Name of the controller's log and topic.
pub const CONTROLLER: &str = "__cluster_metadata";

pub(crate) fn controller_log_name() -> String {
    format!("{CONTROLLER}-0")
}

/// Name of a partition's log.
pub(crate) fn log_name((topic, partition): PartitionId) -> String {
    format!("{topic}-{partition}")
}

/// Whether a folder name can be that of a log, and not of something that a user put beside the logs.
pub fn is_log_name(name: &str) -> bool {
    if name == controller_log_name() {
        return true;
    }
    let Some((topic_id, partition)) = name.rsplit_once('-') else { return false };
    let Ok(topic_id) = topic_id.parse() else { return false };
    let Ok(partition) = partition.parse() else { return false };
    log_name((topic_id, partition)) == name
}

/// The partition that a replica belongs to. Displayed as `topic-partition`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct ReplicaKey {
    /// The topic's name, for logs and metrics.
    pub topic: String,
    /// The topic's id.
    pub topic_id: Uuid,
    /// The partition.
    pub partition: i32,
}

impl ReplicaKey {
    /// The partition's id, as a key for maps.
    pub(crate) fn partition_id(&self) -> PartitionId {
        (self.topic_id, self.partition)
    }
}

impl std::fmt::Display for ReplicaKey {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{}-{}", self.topic, self.partition)
    }
}

pub(crate) fn node_of(raft_id: u64) -> i32 {
    highwater_core::controller::image::ReplicaId::from_raft_id(raft_id).node_id
}
