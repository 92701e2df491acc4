//! The arguments of operations.

use prost::Message;

use super::stored::Move;

/// A node, and its address for other nodes.
#[derive(Clone, PartialEq, Message)]
pub struct NodeAddress {
    /// Node id.
    #[prost(int32, tag = "1")]
    pub node_id: i32,
    /// HOST:PORT.
    #[prost(string, tag = "2")]
    pub address: String,
}

/// A node to remove.
#[derive(Clone, PartialEq, Message)]
pub struct Removal {
    /// Node id.
    #[prost(int32, tag = "1")]
    pub node_id: i32,
    /// The moves that transfer the node's replicas to other nodes.
    #[prost(message, repeated, tag = "2")]
    pub moves: Vec<Move>,
}

/// The moves of a balance.
#[derive(Clone, PartialEq, Message)]
pub struct Plan {
    /// The moves, at most one for each partition.
    #[prost(message, repeated, tag = "1")]
    pub moves: Vec<Move>,
}

/// What the controller's leader knows beyond the image.
#[derive(Clone, PartialEq, Message)]
pub struct Observation {
    /// The nodes that vote in the controller's Raft group. The list is empty unless each of these nodes knows that they
    /// are the voters.
    #[prost(int32, repeated, tag = "1")]
    pub voters: Vec<i32>,
    /// The nodes from which the leader gets no heartbeats.
    #[prost(int32, repeated, tag = "2")]
    pub silent: Vec<i32>,
    /// The nodes that send no heartbeats, or have announced their stop.
    #[prost(int32, repeated, tag = "3")]
    pub absent: Vec<i32>,
    /// The nodes whose memory fits no further replica.
    #[prost(int32, repeated, tag = "4")]
    pub without_memory: Vec<i32>,
}
