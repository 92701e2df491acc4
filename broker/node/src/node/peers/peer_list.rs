//! Which other nodes there are, and where. The image lists them, and the configuration adds those that it does not know
//! yet.
//!
//! A node that was away may not know the controller's leader, and so cannot get the image that lists it. While a node
//! has no controller, it therefore asks the nodes that it knows for their lists.
//!
//! Invariant: this node has a send queue for exactly the other nodes of the list.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::controller::operations::{NodeEntry, peer_addresses};
use highwater_protocol::ids::Monotonic;
use parking_lot::Mutex;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::context::NodeContext;
use crate::limits::ASK_FOR_NODES_MS;
use crate::node::local::LocalNode;
use crate::node::space::disk_shares::DiskShares;
use crate::peer::messages::{Introduction, PeerRequest, PeerResponse};

/// HOST:PORT of nodes, by id.
pub type NodeAddresses = Arc<BTreeMap<i32, String>>;

/// The nodes of the cluster and their addresses.
#[derive(Default)]
pub(crate) struct PeerList {
    /// The known nodes, shared with the callbacks that handle the responses with other nodes' lists.
    state: Arc<Mutex<KnownNodes>>,
}

#[derive(Default)]
struct KnownNodes {
    addresses: NodeAddresses,
    /// The answer with the newest list that another node has given.
    newest: Introduction,
    next_request: Monotonic,
    /// When the last request was sent that a node with a controller has answered.
    controller_seen_at: Option<Monotonic>,
}

impl PeerList {
    /// Returns the peer addresses of all nodes, this one included. A change calls [`Outbox::notify_requests`].
    pub(crate) fn addresses(&self) -> NodeAddresses {
        Arc::clone(&self.state.lock().addresses)
    }

    /// Whether the cluster has removed this node, which should then stop. A node that was down at that time learns it
    /// from a peer's list of nodes.
    pub(crate) fn is_removed(&self, local: &LocalNode) -> bool {
        let is_this =
            |node: &NodeEntry| node.is_removed() && node.removed_directory == local.identity.directory_id.as_bytes();
        local.image().operations.nodes.get(&local.node_id()).is_some_and(is_this)
            || self.state.lock().newest.nodes.iter().any(is_this)
    }

    /// Whether other nodes have just answered that they have a controller. This node asks only while it has none.
    pub(crate) fn others_have_controller(&self, now: Monotonic) -> bool {
        self.state.lock().controller_seen_at.is_some_and(|at| now < at.after_ms(5 * ASK_FOR_NODES_MS / 2))
    }

    /// Starts and stops talking to nodes as the newest list says.
    pub(crate) fn update(&self, local: &LocalNode, disk_shares: &DiskShares, now: Monotonic, outbox: &mut dyn Outbox) {
        let own = local.node_id();
        if !local.options.nodes.contains_key(&own) {
            // No other node could reach this one.
            return;
        }
        // This may wait for the controller's disk, so it comes before the lock that each tick takes.
        let image_index = local.image_index();
        let mut list = self.state.lock();
        let addresses = if list.newest.image_index > image_index {
            peer_addresses(&list.newest.nodes, &local.options.nodes)
        } else {
            peer_addresses(local.image().operations.nodes.values(), &local.options.nodes)
        };
        if addresses != *list.addresses {
            let others: Vec<i32> = addresses.keys().copied().filter(|node_id| *node_id != own).collect();
            local.context.peers.set_nodes(
                &others,
                local.parallelism(),
                local.options.least_peer_window_bytes,
                local.options.memory_bytes,
            );
            local.context.heartbeats.set_peers(own, &others, now);
            local.context.clocks.set_peers(&others);
            disk_shares.retain_peers(&others);
            local.context.memory.retain_peers(&others);
            list.addresses = Arc::new(addresses);
            outbox.notify_requests();
        }
    }

    /// Asks other nodes for their lists, if this node has no controller.
    pub(crate) fn ask_for_nodes(&self, local: &LocalNode, clock: Clock, outbox: &mut dyn Outbox) {
        {
            let next = &mut self.state.lock().next_request;
            if *next > clock.now {
                return;
            }
            *next = clock.now.after_ms(ASK_FOR_NODES_MS);
        }
        if local.controller_node().is_some() {
            return;
        }
        for node_id in local.context.peers.nodes() {
            let list = Arc::clone(&self.state);
            let cluster_id = local.identity.cluster_id;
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
            local.context.requests.send(node_id, PeerRequest::Introduction(true), Box::new(handler), outbox);
        }
    }

    /// Panics unless this node has a send queue for exactly the other nodes of the list.
    pub(crate) fn check_invariants(&self, context: &NodeContext, own_id: i32) {
        let state = self.state.lock();
        let others = state.addresses.keys().copied().filter(|node_id| *node_id != own_id);
        assert!(others.eq(context.peers.nodes()), "the send queues differ from the list of nodes");
    }
}

/// Returns who this node is, and which nodes it knows.
pub(crate) fn introduction(local: &LocalNode) -> Introduction {
    // The index first, so that the list is at least as new as it says.
    let image_index = local.image_index();
    let nodes = local.image().operations.nodes.values().cloned().collect();
    Introduction {
        nodes,
        image_index,
        has_controller: local.controller_node().is_some(),
        ..Introduction::of(&local.identity)
    }
}
