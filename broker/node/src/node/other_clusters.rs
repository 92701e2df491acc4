//! Notices nodes of other clusters, and whether this node is a second cluster beside theirs.
//!
//! A cluster of one node serves no clients if another cluster has its id and address, or if its own list names a node of another
//! cluster. A copy from before its cluster grew counts as another cluster. A larger cluster only warns, because a
//! forgotten node must not stop it.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use highwater_core::controller::image::Image;
use highwater_protocol::ids::Monotonic;
use parking_lot::Mutex;
use uuid::Uuid;

use crate::cluster::caller::Caller;
use crate::cluster::progress_file::Claim;
use crate::limits::{CALLERS_KEPT, FOREIGN_NODE_MS};
use crate::node::Node;

/// The nodes of other clusters that this one was in contact with lately.
#[derive(Default)]
pub(crate) struct OtherClusters {
    nodes: Mutex<BTreeMap<i32, ForeignNode>>,
    /// Whether they stop this node, so that a request need not take the lock.
    is_second: AtomicBool,
}

struct ForeignNode {
    cluster_id: Uuid,
    seen_at: Monotonic,
    /// It has called, and its release does not say whether its cluster has this node.
    may_claim: bool,
}

impl Node {
    /// Handles a node that has connected, and may belong to another cluster.
    pub fn receive_caller(&self, caller: &Caller, now: Monotonic) {
        if caller.cluster_id != self.identity.cluster_id {
            self.note_claim(caller);
            let may_claim = caller.claimed_address.is_none();
            self.add_foreign_node(
                caller.node_id,
                ForeignNode { cluster_id: caller.cluster_id, seen_at: now, may_claim },
            );
        } else if self.is_from_before(caller.node_id) {
            self.note_claim(caller);
            self.check_other_clusters(now);
        }
    }

    /// Handles a node of another cluster that has answered at the address of a peer.
    pub fn note_foreign_peer(&self, node_id: i32, cluster_id: Uuid, now: Monotonic) {
        self.add_foreign_node(node_id, ForeignNode { cluster_id, seen_at: now, may_claim: false });
    }

    /// The clusters of those nodes, by node id.
    pub fn foreign_nodes(&self) -> BTreeMap<i32, Uuid> {
        self.other_clusters.nodes.lock().iter().map(|(node_id, node)| (*node_id, node.cluster_id)).collect()
    }

    /// Whether this node must serve no clients and admit no nodes, because it is a second cluster.
    pub fn is_second_cluster(&self) -> bool {
        self.other_clusters.is_second.load(Ordering::Acquire)
    }

    /// Returns why that is so and what to do, as a clause that begins with "because".
    pub fn why_second_cluster(&self) -> Option<String> {
        let image = self.image();
        let own = self.identity.node_id;
        let dir = self.data_dir().display();
        if let Some(Claim { cluster_id, address }) = self.context.progress.claim()
            && image.brokers.len() <= 1
        {
            if cluster_id == self.identity.cluster_id.to_string() {
                return Some(format!(
                    "because {dir} is a copy from before other nodes joined the cluster. Start this node with its newer directory. If that is lost, stop this node, move the files in {dir} aside, and start it with another node in --nodes. If the other nodes are no longer in use, stop them, and start this one once without --nodes"
                ));
            }
            return Some(format!(
                "because it has formed a cluster of its own, although cluster {cluster_id} has node {own} at {address}. To join that cluster, stop this node, move the files in {dir} aside, and start it with a node of that cluster in --nodes. Keep those files: they have the records that clients wrote here. If that cluster is no longer in use, stop its nodes, and start this one once without --nodes"
            ));
        }
        if !self.is_whole_cluster(&image) {
            return None;
        }

        // A node that this cluster has added stops by itself, so that a wrong directory there causes no outage here.
        let nodes = self.other_clusters.nodes.lock();
        let mut not_added = nodes.iter().filter(|(node_id, _)| !image.operations.nodes.contains_key(node_id));
        let (node_id, node) = not_added.find(|(id, node)| node.may_claim || self.options.nodes.contains_key(id))?;
        Some(format!(
            "because it has formed a cluster of its own, and its peer, node {node_id}, belongs to cluster {}. Choose the cluster to keep. Stop the nodes of the others, move the files in their data directories aside, and start them with a node of the chosen cluster in --nodes. Keep those files: they have the records that clients wrote there",
            node.cluster_id
        ))
    }

    /// This node's HOST:PORT for other nodes, if it has one.
    pub fn own_address(&self) -> Option<&str> {
        self.options.nodes.get(&self.identity.node_id).map(String::as_str)
    }

    /// Returns the address at which this cluster has a node; empty if only the configuration names that node.
    pub fn claimed_address(&self, node_id: i32) -> String {
        let image = self.image();
        match image.operations.nodes.get(&node_id) {
            Some(node) if !node.address.is_empty() => node.address.clone(),
            // Below `highwater.version` 4, the image has no addresses.
            _ if image.brokers.contains_key(&node_id) => self.options.nodes.get(&node_id).cloned().unwrap_or_default(),
            _ => String::new(),
        }
    }

    /// Forgets what no longer applies, and decides whether this node is a second cluster.
    pub(super) fn check_other_clusters(&self, now: Monotonic) {
        self.other_clusters.nodes.lock().retain(|_, node| now < node.seen_at.after_ms(FOREIGN_NODE_MS));
        let progress = &self.context.progress;
        if progress.claim().is_some_and(|claim| self.own_address() != Some(&claim.address)) {
            progress.set_claim(None);
        }

        let reason = self.why_second_cluster();
        let was_second = self.other_clusters.is_second.swap(reason.is_some(), Ordering::AcqRel);
        match reason {
            Some(reason) if !was_second => {
                tracing::error!(reason, "this node is a second cluster, and serves no clients")
            }
            None if was_second => tracing::info!("the other cluster is gone; serving clients again"),
            _ => {}
        }
    }

    fn note_claim(&self, caller: &Caller) {
        if let Some(address) = self.own_address()
            && caller.claims(address)
            && self.is_whole_cluster(&self.image())
        {
            let claim = Claim { cluster_id: caller.cluster_id.to_string(), address: address.to_owned() };
            self.context.progress.set_claim(Some(claim));
        }
    }

    /// Whether this directory has founded its cluster alone, and has never heard of this node of the same cluster. The survivor of
    /// `recover-cluster` may have forgotten its peers too, but has a new Raft id.
    fn is_from_before(&self, node_id: i32) -> bool {
        let image = self.image();
        let is_known = image.operations.nodes.contains_key(&node_id) || self.node_addresses().contains_key(&node_id);
        let Some(group) = &image.controllers else { return false };
        !is_known && group.raft_id_on(self.identity.node_id).is_some_and(|own| group.founders == [own])
    }

    fn add_foreign_node(&self, node_id: i32, node: ForeignNode) {
        let now = node.seen_at;
        let mut nodes = self.other_clusters.nodes.lock();
        if nodes.len() < CALLERS_KEPT || nodes.contains_key(&node_id) {
            nodes.insert(node_id, node);
        }
        drop(nodes);
        self.check_other_clusters(now);
    }

    /// Whether no other node has ever joined, or all have left. A node that is replaying the controller's log may see such an image of
    /// its predecessor, so the directory has to match.
    fn is_whole_cluster(&self, image: &Image) -> bool {
        let has_one_replica =
            image.controllers.as_ref().is_some_and(|group| group.replicas.len() + group.leaving.len() == 1);
        has_one_replica && image.brokers.values().all(|broker| broker.directory_id == self.identity.directory_id)
    }
}
