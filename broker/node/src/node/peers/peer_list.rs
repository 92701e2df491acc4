//! Which other nodes there are, and where. The image lists them, and the configuration adds those that it does not know yet.
//!
//! A node that was away may not know the controller's leader, and so cannot get the image that lists it. While a node has no
//! controller, it therefore asks the nodes that it knows for their lists.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::controller::operations::{NodeEntry, peer_addresses};
use highwater_protocol::ids::Monotonic;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::limits::ASK_FOR_NODES_MS;
use crate::node::Node;
use crate::peer::messages::{Introduction, PeerRequest, PeerResponse};

/// HOST:PORT of nodes, by id.
pub type NodeAddresses = Arc<BTreeMap<i32, String>>;

#[derive(Default)]
pub(crate) struct PeerList {
    addresses: NodeAddresses,
    /// The answer with the newest list that another node has given.
    newest: Introduction,
    next_request: Monotonic,
    /// When the last request was sent that a node with a controller has answered.
    controller_seen_at: Option<Monotonic>,
}

impl Node {
    /// Returns the addresses of all nodes, this one included. When they change, the outbox is told that requests wait.
    pub fn node_addresses(&self) -> NodeAddresses {
        Arc::clone(&self.peer_list.lock().addresses)
    }

    /// Notes whether a node runs at an address that its name does not have yet. It gets no leaderships back meanwhile.
    pub fn set_awaits_dns(&self, node_id: i32, awaits_dns: bool) {
        self.context.heartbeats.set_awaits_dns(node_id, awaits_dns);
    }

    /// Returns a node that runs at an address to which its DNS name does not resolve yet, if there is one.
    pub fn node_awaiting_dns(&self) -> Option<i32> {
        self.context.heartbeats.node_awaiting_dns()
    }

    /// Whether the cluster has removed this node, which should stop. A node that was away then learns that from another node's list.
    pub fn is_removed(&self) -> bool {
        let is_this =
            |node: &NodeEntry| node.is_removed() && node.removed_directory == self.identity.directory_id.as_bytes();
        self.image().operations.nodes.get(&self.identity.node_id).is_some_and(is_this)
            || self.peer_list.lock().newest.nodes.iter().any(is_this)
    }

    /// Returns who this node is, and which nodes it knows.
    pub(crate) fn introduction(&self) -> Introduction {
        // The index first, so that the list is at least as new as it says.
        let image_index = self.image_index();
        let nodes = self.image().operations.nodes.values().cloned().collect();
        Introduction {
            nodes,
            image_index,
            has_controller: self.controller_node().is_some(),
            ..Introduction::of(&self.identity)
        }
    }

    /// Whether other nodes have just answered that they have a controller. This node asks only while it has none.
    pub(crate) fn others_have_controller(&self, now: Monotonic) -> bool {
        self.peer_list.lock().controller_seen_at.is_some_and(|at| now < at.after_ms(5 * ASK_FOR_NODES_MS / 2))
    }

    /// Starts and stops talking to nodes as the newest list says.
    pub(crate) fn update_peers(&self, now: Monotonic, outbox: &mut dyn Outbox) {
        let own = self.identity.node_id;
        if !self.options.nodes.contains_key(&own) {
            // No other node could reach this one.
            return;
        }
        // This may wait for the controller's disk, so it comes before the lock that each tick takes.
        let image_index = self.image_index();
        let mut list = self.peer_list.lock();
        let addresses = if list.newest.image_index > image_index {
            peer_addresses(&list.newest.nodes, &self.options.nodes)
        } else {
            peer_addresses(self.image().operations.nodes.values(), &self.options.nodes)
        };
        if addresses != *list.addresses {
            let others: Vec<i32> = addresses.keys().copied().filter(|node_id| *node_id != own).collect();
            self.context.peers.set_nodes(
                &others,
                self.parallelism(),
                self.options.least_peer_window_bytes,
                self.options.memory_bytes,
            );
            self.context.heartbeats.set_peers(own, &others, now);
            self.context.clocks.set_peers(&others);
            self.disk_shares.retain_peers(&others);
            self.context.memory.retain_peers(&others);
            list.addresses = Arc::new(addresses);
            outbox.notify_requests();
        }
    }

    /// Asks other nodes for their lists, if this node has no controller.
    pub(crate) fn ask_for_nodes(&self, clock: Clock, outbox: &mut dyn Outbox) {
        {
            let next = &mut self.peer_list.lock().next_request;
            if *next > clock.now {
                return;
            }
            *next = clock.now.after_ms(ASK_FOR_NODES_MS);
        }
        if self.controller_node().is_some() {
            return;
        }
        for node_id in self.context.peers.nodes() {
            let list = Arc::clone(&self.peer_list);
            let cluster_id = self.identity.cluster_id;
            let handler = move |response, _: &mut dyn Outbox| {
                let mut list = list.lock();
                if let Some(PeerResponse::Introduction(said)) = response
                    && said.cluster_id == cluster_id.as_bytes()
                {
                    if said.has_controller {
                        list.controller_seen_at = list.controller_seen_at.max(Some(clock.now));
                    }
                    if said.image_index > list.newest.image_index {
                        list.newest = said;
                    }
                }
            };
            self.context.requests.send(node_id, PeerRequest::Introduction(true), Box::new(handler), outbox);
        }
    }
}
