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
use crate::node::Node;

/// The other clusters that this node was in contact with lately.
#[derive(Default)]
pub(crate) struct OtherClusters {
    /// The last contact with each of their nodes.
    nodes: Mutex<BTreeMap<i32, Contact>>,
    /// The last contact for which this node pauses.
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

impl Node {
    /// Handles a node that has connected or answered, and may belong to another cluster.
    pub fn receive_caller(&self, caller: &Caller, now: Monotonic) {
        let contact = Contact { cluster_id: caller.cluster_id, at: now };
        if caller.cluster_id != self.identity.cluster_id {
            let mut nodes = self.other_clusters.nodes.lock();
            if nodes.len() < CALLERS_KEPT || nodes.contains_key(&caller.node_id) {
                nodes.insert(caller.node_id, contact);
            }
        }

        let Some(single) = self.as_single_node() else { return };
        match single.reaction_to(caller) {
            Reaction::Serve => return,
            Reaction::Pause => *self.other_clusters.pause.lock() = Some(contact),
            Reaction::Stop => {
                let cluster_id = caller.cluster_id.to_string();
                let claim = Claim { cluster_id, address: single.address, is_confirmed: true };
                self.context.progress.set_claim(Some(claim));
            }
        }
        self.check_other_clusters(now);
    }

    /// The nodes of other clusters that this one was in contact with lately, with their clusters.
    pub fn foreign_nodes(&self) -> BTreeMap<i32, Uuid> {
        self.other_clusters.nodes.lock().iter().map(|(node_id, contact)| (*node_id, contact.cluster_id)).collect()
    }

    /// Whether this node must serve no clients and admit no nodes, because it is a second cluster.
    pub fn is_second_cluster(&self) -> bool {
        self.other_clusters.is_second.load(Ordering::Acquire)
    }

    /// Returns why this node is a second cluster and what to do, as a clause that begins with "because".
    pub fn why_second_cluster(&self) -> Option<String> {
        if self.image().brokers.len() > 1 {
            return None;
        }
        let pause = *self.other_clusters.pause.lock();
        let (other, then) = match self.context.progress.claim() {
            Some(claim) => (claim.cluster_id, ", and start this node once without --nodes"),
            None => (pause?.cluster_id.to_string(), ""),
        };

        let dir = self.data_dir().display();
        let cause = if other == self.identity.cluster_id.to_string() {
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

    /// Returns what this node says about its cluster when it connects to another node.
    pub fn cluster_report(&self, to: i32) -> ClusterReport {
        // Readiness comes first, so that the image is not from before this start.
        let has_controller = self.is_ready() && self.controller_node().is_some();
        let image = self.image();
        ClusterReport {
            has_called_node: image.brokers.contains_key(&to),
            has_controller,
            replica_counter: image.replica_counter(),
        }
    }

    /// Forgets what no longer applies, and decides whether this node is a second cluster.
    pub(crate) fn check_other_clusters(&self, now: Monotonic) {
        self.other_clusters.nodes.lock().retain(|_, contact| contact.is_recent(now));
        self.other_clusters.pause.lock().take_if(|contact| !contact.is_recent(now));
        if let Some(claim) = self.context.progress.claim() {
            if self.own_address() != Some(&claim.address) {
                self.context.progress.set_claim(None);
            } else if !claim.is_confirmed {
                // A cluster that really has this node calls again before the pause ends.
                let cluster_id = claim.cluster_id.parse().unwrap_or_default();
                *self.other_clusters.pause.lock() = Some(Contact { cluster_id, at: now });
                self.context.progress.set_claim(None);
            }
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

    /// Returns the facts for the rule, if no other node has ever joined this cluster, or all have left.
    fn as_single_node(&self) -> Option<SingleNode> {
        // Until then, the image may lack the newest entries, or be that of a predecessor.
        if !self.is_ready() {
            return None;
        }
        let image = self.image();
        let group = image.controllers.as_ref()?;
        if group.replicas.len() + group.leaving.len() > 1 || image.brokers.len() > 1 {
            return None;
        }

        let own = self.identity.node_id;
        let mut single = SingleNode {
            cluster_id: self.identity.cluster_id,
            address: self.own_address()?.to_owned(),
            listed: self.options.nodes.keys().copied().collect(),
            known: self.context.progress.seen_peers(),
            is_sole_founder: group.raft_id_on(own).is_some_and(|raft_id| group.founders == [raft_id]),
            replica_counter: image.replica_counter(),
            has_topics: image.topics_with_prefix("").next().is_some(),
        };
        single.known.extend(image.operations.nodes.keys());
        single.known.remove(&own);
        single.listed.remove(&own);
        Some(single)
    }
}
