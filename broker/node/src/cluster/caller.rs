//! What a connecting node says about its cluster, which may be another one than that of this node.

use uuid::Uuid;

/// A node that has connected to this one and asked for it by its id, or that has answered at the address of a peer.
#[derive(Clone, Debug, Default)]
pub struct Caller {
    /// The connecting node's id.
    pub node_id: i32,
    /// The id of the node's cluster.
    pub cluster_id: Uuid,
    /// The connecting node's HOST:PORT, if an empty node may join its cluster there.
    pub address: Option<String>,
    /// The address that its cluster has for this node's id; empty if it has none. `None` if the node does not say.
    pub claimed_address: Option<String>,
    /// The state of its cluster. Release 0.5 does not say.
    pub cluster: Option<ClusterReport>,
    /// Whether the connecting node has a node certificate, or this node requires no authentication.
    pub is_trusted: bool,
}

/// What a connecting node knows about its own cluster.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct ClusterReport {
    /// The called node's id is that of a registered broker. `cluster add` alone does not register one.
    #[prost(bool, tag = "1")]
    pub has_called_node: bool,
    /// Whether the caller is registered and in contact with a controller, so that its metadata is current. That is
    /// never true of a former member.
    #[prost(bool, tag = "2")]
    pub has_controller: bool,
    /// The counter of replica numbers in the node's image. It never falls, and each node that joins raises it.
    #[prost(uint32, tag = "3")]
    pub replica_counter: u32,
}

impl Caller {
    /// Whether the caller's cluster has a node with this node's id at `own_address`. Outdated DNS records may also lead
    /// other callers to this node.
    pub(crate) fn claims(&self, own_address: &str) -> bool {
        self.claimed_address.as_ref().is_some_and(|claimed| claimed.eq_ignore_ascii_case(own_address))
    }
}
