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

/// The processes that have accepted this node's connections, by node id.
#[derive(Default)]
pub(crate) struct PeerProcesses(RwLock<BTreeMap<i32, Reached>>);

/// The incarnations of a peer's two newest processes.
struct Reached {
    last: u64,
    previous: u64,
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
        let mut peers = self.peer_processes.0.write();
        let reached = peers.entry(node_id).or_insert(Reached { last: incarnation, previous: incarnation });
        if reached.last != incarnation {
            *reached = Reached { last: incarnation, previous: reached.last };
        }
    }

    /// Returns what this node accepts from a process now.
    pub fn peer_access(&self, node_id: i32, incarnation: u64) -> PeerAccess {
        let reached = self.peer_processes.0.read().get(&node_id).map(|reached| reached.last);
        if reached == Some(incarnation) {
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
    /// are those of the original until the broker registers again.
    pub fn has_current_addresses(&self, broker: &Broker) -> bool {
        let node_id = broker.node_id;
        let is_reached = self.peer_processes.0.read().get(&node_id).is_some_and(|reached| {
            let processes = [reached.last, reached.previous];
            processes.contains(&broker.incarnation) || processes.contains(&UNNAMED)
        });
        let is_heard_by_others = !self.is_alive(node_id) && self.is_reachable(node_id);
        node_id == self.identity.node_id || is_reached || is_heard_by_others
    }
}
