//! Decides whether a node is a second cluster beside that of a caller (decision 0040).
//!
//! A node that is a whole cluster by itself needs no other node's vote, so Raft cannot keep it from acknowledging
//! records beside the cluster that it belongs to. Only a caller can tell it. But callers are also strangers with a
//! mistyped address, and former members with outdated metadata. The decision is a pure function, which
//! `tests/node/second_cluster.rs` runs over random histories.
//!
//! Invariant: a cluster of several nodes never stops, and no cluster stops for one of its former members.

use std::collections::BTreeSet;

use uuid::Uuid;

use crate::cluster::caller::Caller;

/// What a node that is a whole cluster by itself knows about that cluster.
#[derive(Clone, Debug)]
pub struct SingleNode {
    /// The id of the node's cluster.
    pub cluster_id: Uuid,
    /// The single node's HOST:PORT for other nodes.
    pub address: String,
    /// The other nodes in its `--nodes`.
    pub listed: BTreeSet<i32>,
    /// The other nodes that its metadata names, or whose data directories it has ever seen.
    pub known: BTreeSet<i32>,
    /// Whether the node has founded its cluster alone, and was not recovered with `recover-cluster`.
    pub is_sole_founder: bool,
    /// The counter of replica numbers in the node's image. It never falls, and each node that joins raises it.
    pub replica_counter: u32,
    /// Whether the node has topics other than the internal ones.
    pub has_topics: bool,
}

/// How a single-node cluster reacts to a connection from a node that may belong to another cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Reaction {
    /// The node keeps serving clients.
    Serve,
    /// The node serves no clients for as long as the contact with the other cluster lasts.
    Pause,
    /// The node serves no clients, even after a restart.
    Stop,
}

impl SingleNode {
    /// Returns what this node does about a caller.
    pub fn reaction_to(&self, caller: &Caller) -> Reaction {
        if caller.cluster_id == self.cluster_id {
            return if self.is_old_copy_for(caller) { Reaction::Stop } else { Reaction::Serve };
        }
        if !caller.is_trusted {
            return Reaction::Serve;
        }

        if caller.claims(&self.address) {
            match caller.cluster {
                Some(cluster) if cluster.has_called_node && cluster.has_controller => return Reaction::Stop,
                // The caller may be the last node of its cluster, or a former member. That cluster takes no records.
                Some(cluster) if cluster.has_called_node && !self.has_topics => return Reaction::Pause,
                Some(_) => {}
                None => return Reaction::Pause,
            }
        }

        // Nodes that were started alone have got a common list. Once a cluster has added a node, its list may be
        // outdated.
        if self.has_always_been_alone() && self.listed.contains(&caller.node_id) {
            return Reaction::Pause;
        }
        Reaction::Serve
    }

    /// Whether this data directory is an old copy, because `caller` has joined the same cluster after the copy was
    /// made.
    fn is_old_copy_for(&self, caller: &Caller) -> bool {
        // A listed node is a peer, and compares the directories itself (safety rule 21).
        let is_new = !self.known.contains(&caller.node_id) && !self.listed.contains(&caller.node_id);
        let is_ahead = caller.cluster.is_some_and(|cluster| cluster.replica_counter > self.replica_counter);
        caller.claims(&self.address) && is_new && (is_ahead || self.has_always_been_alone())
    }

    fn has_always_been_alone(&self) -> bool {
        self.is_sole_founder && self.known.is_empty()
    }
}
