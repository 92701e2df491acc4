//! The faults of running nodes that DescribeNodes reports, with their names on the wire.

use crate::message::describe_nodes_response::DescribedFault;

/// The client id of `highwater cluster health`. A node that has accidentally formed a second cluster answers only
/// requests with this client id.
pub const HEALTH_CLIENT_ID: &str = "highwater-health";

/// Why a node that runs makes too little progress. The numbers are ids of nodes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum NodeFault {
    /// The node reaches the other nodes, but they do not reach it.
    ReceivesNothing(i32),
    /// The node exchanges heartbeats with no other node. They may all be down.
    Isolated(i32),
    /// Heartbeats arrive, but entries do not.
    LostEntries {
        /// The id of the sending node.
        from: i32,
        /// The id of the receiving node.
        to: i32,
    },
    /// Heartbeats do not arrive, although a third node gets them.
    LostHeartbeats {
        /// The id of the sending node.
        from: i32,
        /// The id of the receiving node.
        to: i32,
    },
    /// The node's disk is much slower than those of most nodes.
    SlowDisk(i32),
    /// The node's entries arrive much more slowly than those of most nodes.
    SlowLinks(i32),
    /// The node has formed a cluster of its own beside that of its peers, and serves no clients.
    SecondCluster(i32),
    /// The node lacks the memory to receive a large record from another node.
    NoMemory(i32),
}

impl NodeFault {
    /// Converts the fault to its form in a DescribeNodes response.
    pub fn described(self) -> DescribedFault {
        let (kind, node_id, receiver_id) = match self {
            Self::ReceivesNothing(node_id) => ("deaf", node_id, -1),
            Self::Isolated(node_id) => ("isolated", node_id, -1),
            Self::LostEntries { from, to } => ("lost-entries", from, to),
            Self::LostHeartbeats { from, to } => ("lost-heartbeats", from, to),
            Self::SlowDisk(node_id) => ("slow-disk", node_id, -1),
            Self::SlowLinks(node_id) => ("slow-links", node_id, -1),
            Self::SecondCluster(node_id) => ("second-cluster", node_id, -1),
            Self::NoMemory(node_id) => ("no-memory", node_id, -1),
        };
        DescribedFault { kind: kind.to_owned(), node_id, receiver_id }
    }

    /// Converts a fault from a DescribeNodes response. Returns `None` for a kind of a later release.
    pub fn of(described: &DescribedFault) -> Option<Self> {
        let DescribedFault { node_id, receiver_id, .. } = *described;
        match described.kind.as_str() {
            "deaf" => Some(Self::ReceivesNothing(node_id)),
            "isolated" => Some(Self::Isolated(node_id)),
            "lost-entries" => Some(Self::LostEntries { from: node_id, to: receiver_id }),
            "lost-heartbeats" => Some(Self::LostHeartbeats { from: node_id, to: receiver_id }),
            "slow-disk" => Some(Self::SlowDisk(node_id)),
            "slow-links" => Some(Self::SlowLinks(node_id)),
            "second-cluster" => Some(Self::SecondCluster(node_id)),
            "no-memory" => Some(Self::NoMemory(node_id)),
            _ => None,
        }
    }
}
