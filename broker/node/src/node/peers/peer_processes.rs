//! Which process counts as a peer, if several say that they are that node (decision 0050).
//!
//! A copy of a data directory has the ids of its original, and its metadata has the addresses of the original's peers.
//! So a connection that arrives proves nothing. The peer is the process that accepts this node's own connections, at
//! whatever address. The first handshakes with a restarted or moved node show its new process.
//!
//! Invariant: Raft messages and requests count only from the process that this node has reached last.

use std::collections::BTreeMap;

use highwater_core::controller::image::Broker;
use parking_lot::RwLock;

use crate::node::local::LocalNode;

/// The incarnation of every process of release 0.5, whose handshakes name none.
const UNNAMED: u64 = 0;

/// The processes of other nodes that this node has had connections with.
#[derive(Default)]
pub(crate) struct PeerProcesses {
    /// The peer processes that have accepted a connection from this node.
    reached: NewestProcesses,
    /// The peer processes whose connection this node has accepted.
    callers: NewestProcesses,
}

/// The incarnations of the two newest processes of each node, the newest first.
#[derive(Default)]
struct NewestProcesses(RwLock<BTreeMap<i32, [u64; 2]>>);

impl NewestProcesses {
    fn add(&self, node_id: i32, incarnation: u64) {
        let mut nodes = self.0.write();
        let processes = nodes.entry(node_id).or_insert([incarnation; 2]);
        if processes[0] != incarnation {
            *processes = [incarnation, processes[0]];
        }
    }

    fn newest(&self, node_id: i32) -> Option<u64> {
        self.0.read().get(&node_id).map(|processes| processes[0])
    }

    /// Whether one of a node's two newest processes has made this registration. A process of release 0.5 names no
    /// incarnation, and may have.
    fn has_registrant(&self, broker: &Broker) -> bool {
        let nodes = self.0.read();
        let Some(processes) = nodes.get(&broker.node_id) else { return false };
        processes.contains(&broker.incarnation) || processes.contains(&UNNAMED)
    }
}

/// What a node accepts from a process that has the id of a peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PeerAccess {
    /// Every message, because this node has connected to that process.
    Full,
    /// Only [`Node::receive_one_way`](crate::Node::receive_one_way) and requests for the list of nodes, until this node
    /// has connected to that process.
    OneWay,
    /// Nothing, because another process of that node is connected.
    Duplicate,
}

impl PeerProcesses {
    /// Notes that a peer's process has accepted an outgoing connection from this node.
    pub(crate) fn note_reached(&self, node_id: i32, incarnation: u64) {
        self.reached.add(node_id, incarnation);
    }

    /// Notes that this node has accepted an incoming connection from a peer's process.
    pub(crate) fn note_accepted(&self, node_id: i32, incarnation: u64) {
        self.callers.add(node_id, incarnation);
    }

    /// Returns which messages this node accepts from the process `incarnation` of a peer.
    pub(crate) fn access(&self, local: &LocalNode, node_id: i32, incarnation: u64) -> PeerAccess {
        if self.reached.newest(node_id) == Some(incarnation) {
            PeerAccess::Full
        } else if local.is_alive(node_id) {
            PeerAccess::Duplicate
        } else {
            PeerAccess::OneWay
        }
    }

    /// Whether clients may be sent to the addresses with which a broker has registered. In a copy of a cluster, they
    /// are those of the original until the broker registers again. A node of the original may accept a connection of
    /// the copy, but opens none to it.
    pub(crate) fn has_current_addresses(&self, local: &LocalNode, broker: &Broker) -> bool {
        let node_id = broker.node_id;
        let PeerProcesses { reached, callers } = self;
        let is_connected_both_ways = reached.has_registrant(broker) && callers.has_registrant(broker);
        let is_heard_by_others = !local.is_alive(node_id) && local.is_reachable(node_id);
        node_id == local.node_id() || is_connected_both_ways || is_heard_by_others
    }

    /// Panics if this node counts one of its own processes as a peer.
    pub(crate) fn check_invariants(&self, own_id: i32) {
        for processes in [&self.reached, &self.callers] {
            assert_eq!(processes.newest(own_id), None, "this node is its own peer");
        }
    }
}
