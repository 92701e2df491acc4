//! What a connecting node says about its cluster, which may be another one than that of this node.

use uuid::Uuid;

/// A node that has connected to this one, and has asked for it by its id.
#[derive(Clone, Debug)]
pub struct Caller {
    /// Its node id.
    pub node_id: i32,
    /// Its cluster.
    pub cluster_id: Uuid,
    /// Its HOST:PORT, if an empty node may join the cluster there.
    pub address: Option<String>,
    /// The address that its cluster has for this node's id; empty if it has none. Release 0.4 does not say.
    pub claimed_address: Option<String>,
}

impl Caller {
    /// Whether its cluster has a node with this node's id at this address. Outdated DNS may also lead other callers here.
    pub(crate) fn claims(&self, own_address: &str) -> bool {
        self.claimed_address.as_ref().is_some_and(|claimed| claimed.eq_ignore_ascii_case(own_address))
    }
}
