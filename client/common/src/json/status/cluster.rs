//! Nodes, the moves of partitions between them, and events.

use highwater_client::admin::{Event, NodeStatus, PartitionMove};
use serde::Serialize;

pub use crate::health::disks::DiskStatus;

/// What the controller knows about a node. All fields are null for a broker of Apache Kafka.
#[derive(Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NodeReport {
    /// The version of Highwater that the node runs.
    release: Option<String>,
    /// The size of all replicas on the node.
    log_bytes: Option<i64>,
    /// The free space on the node's disk.
    free_bytes: Option<i64>,
}

impl From<&NodeStatus> for NodeReport {
    fn from(node: &NodeStatus) -> Self {
        Self { release: node.release.clone(), log_bytes: node.log_bytes, free_bytes: node.free_bytes }
    }
}

/// A planned or running move of a partition's replicas.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Move"))]
pub struct MoveStatus {
    topic: String,
    partition: i32,
    /// The nodes that have the partition before the move.
    from: Vec<i32>,
    /// The nodes that have the partition after the move.
    to: Vec<i32>,
    bytes: i64,
    bytes_left: i64,
    is_running: bool,
    /// Why the move cannot proceed.
    obstacle: Option<String>,
}

impl From<&PartitionMove> for MoveStatus {
    fn from(planned: &PartitionMove) -> Self {
        Self {
            topic: planned.partition.topic.clone(),
            partition: planned.partition.partition,
            from: planned.from.clone(),
            to: planned.to.clone(),
            bytes: planned.bytes,
            bytes_left: planned.bytes_left,
            is_running: planned.is_running,
            obstacle: planned.obstacle.clone(),
        }
    }
}

/// An event in the cluster's log.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct EventStatus {
    /// The nodes that logged the event.
    nodes: Vec<i32>,
    level: &'static str,
    message: String,
}

impl From<&Event> for EventStatus {
    fn from(event: &Event) -> Self {
        Self { nodes: event.nodes.clone(), level: event.level.name(), message: event.message.clone() }
    }
}
