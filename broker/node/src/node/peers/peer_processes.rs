//! Which process counts as a peer, if several say that they are that node (decision 0050).
//!
//! A copy of a data directory has the ids of its original, and its metadata has the addresses of the original's peers.
//! So a connection that arrives proves nothing. The peer is the process that accepts this node's own connections, at
//! whatever address. The first handshakes with a restarted or moved node show its new process.
//!
//! Invariant: Raft messages and requests count only from the process that this node has reached last.

use std::collections::BTreeMap;

use highwater_core::controller::image::Broker;
use highwater_protocol::ids::Monotonic;
use parking_lot::RwLock;

use crate::cluster::progress_file::DirectoryHistory;
use crate::node::Node;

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

    /// Whether one of them has made a broker's registration. A process of release 0.5 may have.
    fn has_registrant(&self, broker: &Broker) -> bool {
        let nodes = self.0.read();
        let Some(processes) = nodes.get(&broker.node_id) else { return false };
        processes.contains(&broker.incarnation) || processes.contains(&UNNAMED)
    }
}

/// What a node accepts from a process that has the id of a peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PeerAccess {
    /// Everything, because this node has reached that process.
    Full,
    /// Only [`Node::receive_one_way`] and requests for the list of nodes, until this node has reached that process.
    OneWay,
    /// Nothing, because another process of that node is connected.
    Duplicate,
}

impl Node {
    /// The random number that identifies this process.
    pub fn incarnation(&self) -> u64 {
        self.context.heartbeats.incarnation
    }

    /// Returns which processes have used this data directory, and how far it has come.
    pub fn directory_history(&self) -> DirectoryHistory {
        self.context.progress.history(self.store.durable_sequence())
    }

    /// Notes that a process has accepted a connection of this node.
    pub fn note_reached(&self, node_id: i32, incarnation: u64) {
        self.peer_processes.reached.add(node_id, incarnation);
    }

    /// Notes that this node has accepted a connection of a process.
    pub fn note_accepted(&self, node_id: i32, incarnation: u64) {
        self.peer_processes.callers.add(node_id, incarnation);
    }

    /// Returns what this node accepts from a process now.
    pub fn peer_access(&self, node_id: i32, incarnation: u64) -> PeerAccess {
        if self.peer_processes.reached.newest(node_id) == Some(incarnation) {
            PeerAccess::Full
        } else if self.is_alive(node_id) {
            PeerAccess::Duplicate
        } else {
            PeerAccess::OneWay
        }
    }

    /// Whether this node has seen the data directory of a peer in a state that is not in this history.
    pub fn is_old_copy(&self, node_id: i32, history: &DirectoryHistory) -> bool {
        self.context.progress.mark_of(node_id).is_some_and(|seen| history.lacks(seen))
    }

    /// When the last heartbeat of a peer arrived.
    pub fn last_heard(&self, node_id: i32) -> Monotonic {
        self.context.heartbeats.last_heard(node_id)
    }

    /// Notes that a peer takes this directory for an old copy. A starting node does not vote while that lasts (safety
    /// rule 21).
    pub fn note_rejected_as_old_copy(&self, now: Monotonic) {
        self.context.progress.wait_again(now);
    }

    /// Whether clients may be sent to the addresses with which a broker has registered. In a copy of a cluster, they
    /// are those of the original until the broker registers again. A node of the original may accept a connection of the
    /// copy, but opens none to it.
    pub fn has_current_addresses(&self, broker: &Broker) -> bool {
        let node_id = broker.node_id;
        let PeerProcesses { reached, callers } = &self.peer_processes;
        let is_connected_both_ways = reached.has_registrant(broker) && callers.has_registrant(broker);
        let is_heard_by_others = !self.is_alive(node_id) && self.is_reachable(node_id);
        node_id == self.identity.node_id || is_connected_both_ways || is_heard_by_others
    }
}
