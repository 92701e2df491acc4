//! Nodes and planned moves in the controller's log. Fields may be added, but never changed or removed.

use highwater_protocol::ids::PartitionId;
use prost::{Enumeration, Message};

use crate::controller::uuids::uuid_of;

/// The stage of a node's life in the cluster, which decides whether it may lead and get replicas.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Enumeration)]
#[repr(i32)]
pub enum Mode {
    /// The node leads and gets replicas as usual.
    Active = 0,
    /// The node keeps its replicas, but leads none, and gets new ones only if there are too few other nodes.
    Drained = 1,
    /// The node's replicas are moving to other nodes.
    Leaving = 2,
    /// The node has no replicas left. It still follows the controller's log, to learn that it has to stop.
    Stopping = 3,
    /// The node is not part of the cluster, even if `cluster.nodes` names it.
    Removed = 4,
}

/// A node in the list, as the controller's log stores it.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct NodeEntry {
    /// Node id.
    #[prost(int32, tag = "1")]
    pub node_id: i32,
    /// HOST:PORT for other nodes. Empty if it is not known.
    #[prost(string, tag = "2")]
    pub address: String,
    /// Earlier addresses, which `cluster.nodes` of other nodes may still have.
    #[prost(string, repeated, tag = "3")]
    pub former_addresses: Vec<String>,
    /// The node's [`Mode`].
    #[prost(enumeration = "Mode", tag = "4")]
    pub mode: i32,
    /// The id of the removed node's data directory. It identifies the removed node, because a later node with the same
    /// id also reads this entry in the log.
    #[prost(bytes = "vec", tag = "5")]
    pub removed_directory: Vec<u8>,
}

/// A planned move of a partition, as the controller's log stores it.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Move {
    /// Topic id.
    #[prost(bytes = "vec", tag = "1")]
    pub topic_id: Vec<u8>,
    /// Partition number.
    #[prost(int32, tag = "2")]
    pub partition: i32,
    /// The nodes that had the replicas when the move was planned, the preferred leader first.
    #[prost(int32, repeated, tag = "3")]
    pub from: Vec<i32>,
    /// The nodes that have them afterwards.
    #[prost(int32, repeated, tag = "4")]
    pub to: Vec<i32>,
    /// Size of one replica when the move was planned.
    #[prost(uint64, tag = "5")]
    pub replica_bytes: u64,
}

impl NodeEntry {
    pub(super) fn with_mode(self, mode: Mode) -> Self {
        Self { mode: mode.into(), ..self }
    }

    /// Whether the cluster has removed the node, or has nothing left to do with it.
    pub fn is_removed(&self) -> bool {
        matches!(self.mode(), Mode::Stopping | Mode::Removed)
    }
}

impl Move {
    /// Returns the partition.
    pub fn partition_id(&self) -> PartitionId {
        (uuid_of(&self.topic_id), self.partition)
    }

    /// Returns the nodes that get a new replica. There are none if only the preferred leader changes.
    pub fn receivers(&self) -> impl Iterator<Item = i32> {
        self.to.iter().copied().filter(|node_id| !self.from.contains(node_id))
    }
}
