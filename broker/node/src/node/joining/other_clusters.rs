//! Remembers contacts with nodes of other clusters, and stops serving if they show that this node is a second cluster.
//!
//! [`SingleNode::reaction_to`] has the rule. This file collects its facts, keeps its result, and words the advice.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use highwater_protocol::ids::Monotonic;
use parking_lot::Mutex;
use uuid::Uuid;

use crate::cluster::caller::{Caller, ClusterReport};
use crate::cluster::progress_file::Claim;
use crate::cluster::second_cluster::{Reaction, SingleNode};
use crate::limits::{CALLERS_KEPT, FOREIGN_NODE_MS};
use crate::node::hosting::reconcile::Reconciler;
use crate::node::local::LocalNode;

/// The other clusters that this node was in contact with lately.
#[derive(Default)]
pub(crate) struct OtherClusters {
    /// The last contact with each node of another cluster, by node id.
    nodes: Mutex<BTreeMap<i32, Contact>>,
    /// The last contact with another cluster that makes this node pause serving clients.
    pause: Mutex<Option<Contact>>,
    /// Whether this node is paused or stopped, so that a request need not take a lock.
    is_second: AtomicBool,
}

#[derive(Clone, Copy)]
struct Contact {
    cluster_id: Uuid,
    at: Monotonic,
}

impl Contact {
    fn is_recent(&self, now: Monotonic) -> bool {
        now < self.at.after_ms(FOREIGN_NODE_MS)
    }
}

impl OtherClusters {
    /// Handles a node that has connected or answered and may belong to another cluster. This node stops serving if the
    /// contact shows that it is a second cluster.
    pub(crate) fn receive_caller(&self, local: &LocalNode, reconciler: &Reconciler, caller: &Caller, now: Monotonic) {
        let contact = Contact { cluster_id: caller.cluster_id, at: now };
        if caller.cluster_id != local.identity.cluster_id {
            let mut nodes = self.nodes.lock();
            if nodes.len() < CALLERS_KEPT || nodes.contains_key(&caller.node_id) {
                nodes.insert(caller.node_id, contact);
            }
        }

        let Some(single) = as_single_node(local, reconciler) else { return };
        match single.reaction_to(caller) {
            Reaction::Serve => return,
            Reaction::Pause => *self.pause.lock() = Some(contact),
            Reaction::Stop => {
                let cluster_id = caller.cluster_id.to_string();
                let claim = Claim { cluster_id, address: single.address, is_confirmed: true };
                local.context.progress.set_claim(Some(claim));
            }
        }
        self.check(local, now);
    }

    /// The nodes of other clusters that this one was in contact with lately, with their clusters.
    pub(crate) fn foreign_nodes(&self) -> BTreeMap<i32, Uuid> {
        self.nodes.lock().iter().map(|(node_id, contact)| (*node_id, contact.cluster_id)).collect()
    }

    /// Whether this node must serve no clients and admit no nodes, because it is a second cluster.
    pub(crate) fn is_second_cluster(&self) -> bool {
        self.is_second.load(Ordering::Acquire)
    }

    /// Returns why this node is a second cluster and what to do, as a clause that begins with "because".
    pub(crate) fn why_second_cluster(&self, local: &LocalNode) -> Option<String> {
        if local.image().brokers.len() > 1 {
            return None;
        }
        let pause = *self.pause.lock();
        let (other, then) = match local.context.progress.claim() {
            Some(claim) => (claim.cluster_id, ", and start this node once without --nodes"),
            None => (pause?.cluster_id.to_string(), ""),
        };

        let dir = local.data_dir().display();
        let cause = if other == local.identity.cluster_id.to_string() {
            format!("{dir} is a copy from before other nodes joined the cluster")
        } else {
            format!("it has formed a cluster of its own, although cluster {other} has this node or one in its --nodes")
        };
        Some(format!(
            "because {cause}. First find out which side has your current records, and delete no files. To keep the \
             records in {dir}, stop the nodes of the other side{then}. To join the other side, start this node with \
             the directory that it had there, or with a new one and a node of that side in --nodes. Keep {dir} then: \
             it has the records that clients wrote here"
        ))
    }

    /// Forgets old contacts with other clusters, and decides again whether this node is a second cluster.
    pub(crate) fn check(&self, local: &LocalNode, now: Monotonic) {
        self.nodes.lock().retain(|_, contact| contact.is_recent(now));
        self.pause.lock().take_if(|contact| !contact.is_recent(now));
        if let Some(claim) = local.context.progress.claim() {
            if local.own_address() != Some(&claim.address) {
                local.context.progress.set_claim(None);
            } else if !claim.is_confirmed {
                // A cluster that really has this node calls again before the pause ends.
                let cluster_id = claim.cluster_id.parse().unwrap_or_default();
                *self.pause.lock() = Some(Contact { cluster_id, at: now });
                local.context.progress.set_claim(None);
            }
        }

        let reason = self.why_second_cluster(local);
        let was_second = self.is_second.swap(reason.is_some(), Ordering::AcqRel);
        match reason {
            Some(reason) if !was_second => {
                tracing::error!(reason, "this node is a second cluster, and serves no clients")
            }
            None if was_second => tracing::info!("the other cluster is gone; serving clients again"),
            _ => {}
        }
    }

    /// Panics if a node of this cluster counts as foreign, or too many contacts are kept.
    pub(crate) fn check_invariants(&self, own_cluster: Uuid) {
        let nodes = self.nodes.lock();
        assert!(nodes.len() <= CALLERS_KEPT, "too many nodes of other clusters are kept");
        assert!(nodes.values().all(|contact| contact.cluster_id != own_cluster), "a peer counts as a foreign node");
    }
}

/// Returns the peer address that the cluster has for a node. It is empty if only the configuration names that node.
pub(crate) fn claimed_address(local: &LocalNode, node_id: i32) -> String {
    let image = local.image();
    match image.operations.nodes.get(&node_id) {
        Some(node) if !node.address.is_empty() => node.address.clone(),
        // Below `highwater.version` 4, the image has no addresses.
        _ if image.brokers.contains_key(&node_id) => local.options.nodes.get(&node_id).cloned().unwrap_or_default(),
        _ => String::new(),
    }
}

/// Returns what this node says about its cluster when it connects to another node.
pub(crate) fn cluster_report(local: &LocalNode, reconciler: &Reconciler, to: i32) -> ClusterReport {
    // Readiness comes first, so that the image is not from before this start.
    let has_controller = reconciler.has_reconciled() && local.controller_node().is_some();
    let image = local.image();
    ClusterReport {
        has_called_node: image.brokers.contains_key(&to),
        has_controller,
        replica_counter: image.replica_counter(),
    }
}

/// Returns what [`SingleNode::reaction_to`] needs to know about this node. `None` if its cluster has other nodes, or it
/// is not ready.
fn as_single_node(local: &LocalNode, reconciler: &Reconciler) -> Option<SingleNode> {
    // Until then, the image may lack the newest entries, or be that of a predecessor.
    if !reconciler.has_reconciled() {
        return None;
    }
    let image = local.image();
    let group = image.controllers.as_ref()?;
    if group.replicas.len() + group.leaving.len() > 1 || image.brokers.len() > 1 {
        return None;
    }

    let own = local.node_id();
    let mut single = SingleNode {
        cluster_id: local.identity.cluster_id,
        address: local.own_address()?.to_owned(),
        listed: local.options.nodes.keys().copied().collect(),
        known: local.context.progress.seen_peers(),
        is_sole_founder: group.raft_id_on(own).is_some_and(|raft_id| group.founders == [raft_id]),
        replica_counter: image.replica_counter(),
        has_topics: image.topics_with_prefix("").next().is_some(),
    };
    single.known.extend(image.operations.nodes.keys());
    single.known.remove(&own);
    single.listed.remove(&own);
    Some(single)
}
