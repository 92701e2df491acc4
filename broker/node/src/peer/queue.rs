//! Frames that wait to be sent to other nodes. Replicas add them under their lock, which keeps their order, and the
//! caller sends them.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use parking_lot::{Mutex, RwLock};

use crate::base::outbox::Outbox;
use crate::limits::PEER_QUEUE_BYTES;
use crate::peer::frame::{Frame, PeerMessage};

/// The connection that a frame takes. Votes and heartbeats never wait behind records.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Lane {
    /// Votes, heartbeats and responses.
    Control,
    /// Entries.
    Appends,
}

#[derive(Default)]
struct QueuedFrames {
    frames: VecDeque<Frame>,
    bytes: usize,
}

/// Frames that wait for one node.
#[derive(Default)]
pub struct PeerQueue {
    control: Mutex<QueuedFrames>,
    appends: Mutex<QueuedFrames>,
}

impl PeerQueue {
    fn lane(&self, lane: Lane) -> &Mutex<QueuedFrames> {
        match lane {
            Lane::Control => &self.control,
            Lane::Appends => &self.appends,
        }
    }

    /// Drops the frame if the queue is full, because Raft sends lost messages again.
    fn push(&self, lane: Lane, frame: Frame) {
        let mut waiting = self.lane(lane).lock();
        if waiting.bytes <= PEER_QUEUE_BYTES {
            waiting.bytes += frame.length();
            waiting.frames.push_back(frame);
        }
    }

    /// Takes frames in order until they hold at least `max_bytes` bytes.
    pub fn take(&self, lane: Lane, max_bytes: usize, into: &mut Vec<Frame>) {
        let mut waiting = self.lane(lane).lock();
        let mut taken = 0;
        while taken < max_bytes {
            let Some(frame) = waiting.frames.pop_front() else { break };
            taken += frame.length();
            into.push(frame);
        }
        waiting.bytes -= taken;
    }

    /// Whether no frames wait for a connection.
    pub fn is_empty(&self, lane: Lane) -> bool {
        self.lane(lane).lock().frames.is_empty()
    }

    /// Drops all frames because the connection ended. They are too old for the next one.
    pub fn clear(&self, lane: Lane) {
        *self.lane(lane).lock() = QueuedFrames::default();
    }
}

/// The queues to all other nodes.
#[derive(Default)]
pub(crate) struct PeerQueues(RwLock<BTreeMap<i32, Arc<PeerQueue>>>);

impl PeerQueues {
    /// Keeps a queue for each of these nodes, and no other.
    pub(crate) fn set_nodes(&self, nodes: &[i32]) {
        let mut queues = self.0.write();
        *queues = nodes.iter().map(|node_id| (*node_id, queues.get(node_id).cloned().unwrap_or_default())).collect();
    }

    /// Returns the queue to a node, if it is a peer.
    pub(crate) fn queue_to(&self, node_id: i32) -> Option<Arc<PeerQueue>> {
        self.0.read().get(&node_id).cloned()
    }

    /// The nodes that have a queue.
    pub(crate) fn nodes(&self) -> Vec<i32> {
        self.0.read().keys().copied().collect()
    }

    /// Sends a message to a node. It is dropped if that node is no peer, as if it was lost on the way.
    pub(crate) fn send(&self, to: i32, message: &PeerMessage, outbox: &mut dyn Outbox) {
        if let Some(queue) = self.queue_to(to) {
            queue.push(message.lane(), message.encode());
            outbox.notify_peer(to);
        }
    }

    /// Sends a message to all other nodes.
    pub(crate) fn broadcast(&self, message: &PeerMessage, outbox: &mut dyn Outbox) {
        let frame = message.encode();
        for (node_id, queue) in self.0.read().iter() {
            queue.push(message.lane(), frame.clone());
            outbox.notify_peer(*node_id);
        }
    }
}
