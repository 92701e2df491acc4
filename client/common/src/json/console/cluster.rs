//! The cluster as a whole: its health, nodes, events and load.

use std::collections::BTreeSet;

use highwater_client::admin::Event;
use serde::Serialize;

use crate::health::Health;
use crate::json::status::{DiskStatus, EventStatus, MoveStatus, NodeReport};

/// The health of the cluster, and the node that has checked it.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[cfg_attr(test, schemars(rename = "Health"))]
pub struct ClusterHealth {
    pub cluster_id: String,
    pub node_id: i32,
    /// The version of Highwater that this node runs.
    pub release: &'static str,
    #[serde(flatten)]
    pub health: Health,
}

/// All nodes, and the moves of partitions between them.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct NodeList {
    pub nodes: Vec<ClusterNode>,
    pub moves: Vec<MoveStatus>,
}

/// A node of the cluster.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ClusterNode {
    pub id: i32,
    /// The address for other nodes.
    pub address: Option<String>,
    pub listeners: Vec<Listener>,
    pub rack: Option<String>,
    pub state: Liveness,
    #[cfg_attr(test, schemars(schema_with = "crate::json::generated::names::node_mode"))]
    pub mode: &'static str,
    pub is_controller: bool,
    /// Whether the node votes for the controller.
    pub is_voter: bool,
    pub replicas: usize,
    /// The number of partitions that the node leads.
    pub leaders: usize,
    /// The size of the node's disk.
    pub disk_bytes: Option<i64>,
    /// The node's disks, the data disk first. Empty if the node is down, or runs an older release.
    pub disks: Vec<DiskStatus>,
    #[serde(flatten)]
    pub report: NodeReport,
}

/// Whether the controller receives the heartbeats of a node.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum Liveness {
    Alive,
    Silent,
}

/// An address of a node for Kafka clients.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Listener {
    pub name: String,
    pub address: String,
}

/// The latest events of the cluster, newest first.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct EventList {
    pub events: Vec<ClusterEvent>,
    pub missing: Vec<String>,
}

/// An event in the cluster's log.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ClusterEvent {
    /// Milliseconds since 1970.
    time: i64,
    #[serde(flatten)]
    status: EventStatus,
    fields: Vec<(String, String)>,
}

impl From<&Event> for ClusterEvent {
    fn from(event: &Event) -> Self {
        Self { time: event.timestamp_ms, status: event.into(), fields: event.fields.clone() }
    }
}

/// The load of the cluster over the last hour.
#[derive(Default, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct LoadHistory {
    pub samples: Vec<Sample>,
    pub missing: BTreeSet<String>,
}

/// The load of all nodes at one time. Records and bytes are per second.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Sample {
    /// Milliseconds since 1970.
    pub time: i64,
    pub records: f32,
    pub bytes_in: f32,
    pub bytes_out: f32,
    /// The mean latency of Produce requests, if there were any.
    pub produce_ms: Option<f32>,
    pub connections: i64,
    pub free_bytes: i64,
}
