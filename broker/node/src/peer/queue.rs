//! Frames that wait to be sent to other nodes. Replicas add them under their lock, which keeps their order, and the
//! caller sends them.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use highwater_protocol::ids::PartitionId;
use parking_lot::{Mutex, RwLock};
use raft::eraftpb::MessageType;

use crate::base::outbox::Outbox;
use crate::limits::{APPEND_LANES, CAUGHT_UP_TICKS, LINK_PROBE_BYTES, PEER_QUEUE_BYTES};
use crate::peer::frame::{Frame, Heartbeat, PeerMessage};
use crate::peer::link::{Arrivals, LinkWatch};
use crate::peer::reports::LinkReport;
use crate::peer::window::Window;

/// The connection that a frame takes. Votes and heartbeats never wait behind records.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Lane {
    /// Votes, heartbeats and responses.
    Control,
    /// Entries of the controller and the coordinators.
    Internal,
    /// A lane for the entries of all other partitions. A partition always takes the lane with the same number.
    Appends(usize),
}

impl Lane {
    /// The number by which both ends know a lane for entries. Release 0.3 knows only the first.
    pub fn number(self) -> Option<u32> {
        match self {
            Self::Control => None,
            Self::Appends(0) => Some(0),
            Self::Internal => Some(1),
            Self::Appends(index) => Some(index as u32 + 1),
        }
    }
}

#[derive(Default)]
struct QueuedFrames {
    frames: VecDeque<Frame>,
    bytes: usize,
}

/// Frames that wait for one node.
pub struct PeerQueue {
    control: Mutex<QueuedFrames>,
    internal: Mutex<QueuedFrames>,
    appends: Vec<Mutex<QueuedFrames>>,
    pub(crate) window: Arc<Window>,
    /// The watch of each lane that carries entries.
    pub(crate) watches: BTreeMap<Lane, LinkWatch>,
    /// The counts of what has arrived from the peer, by the number of its lane.
    arrivals: [Arrivals; APPEND_LANES + 1],
}

impl PeerQueue {
    /// Returns an empty queue with `append_lanes` lanes for appends.
    pub fn new(append_lanes: usize, least_window_bytes: u64, memory_bytes: usize) -> Self {
        let for_entries = (0..append_lanes).map(Lane::Appends).chain([Lane::Internal]);
        Self {
            control: Mutex::default(),
            internal: Mutex::default(),
            appends: (0..append_lanes).map(|_| Mutex::default()).collect(),
            window: Arc::new(Window::new(least_window_bytes, memory_bytes)),
            watches: for_entries.map(|lane| (lane, LinkWatch::default())).collect(),
            arrivals: Default::default(),
        }
    }

    /// Returns all lanes to the node. Each needs a connection of its own.
    pub fn lanes(&self) -> impl Iterator<Item = Lane> + use<> {
        [Lane::Control, Lane::Internal].into_iter().chain((0..self.appends.len()).map(Lane::Appends))
    }

    /// Returns the lane for a Raft message, avoiding stalled ones.
    ///
    /// An append without entries takes the same lane as other appends, because it refers to the entries before it. If
    /// it overtook them on another connection, the follower would reject it, and the leader would send all of them
    /// again.
    pub(crate) fn lane_for(&self, kind: MessageType, partition_id: PartitionId, is_internal: bool) -> Lane {
        let usual = match kind {
            MessageType::MsgAppend if is_internal => Lane::Internal,
            MessageType::MsgAppend => Lane::Appends(spread(partition_id, self.appends.len())),
            _ => return Lane::Control,
        };
        if !self.watches[&usual].is_stalled() {
            return usual;
        }
        // The internal lane comes first. Its packets are small enough for a network with a wrong MTU.
        let working = self.watches.iter().find(|(_, watch)| !watch.is_stalled());
        working.map_or(Lane::Internal, |(lane, _)| *lane)
    }

    /// Returns the counts of what has arrived from the peer on its lane `lane_number`.
    pub fn arrivals(&self, lane_number: u32) -> Option<&Arrivals> {
        self.arrivals.get(lane_number as usize)
    }

    /// Asks for a probe of each connection for entries, because one of them may be stalled.
    pub(crate) fn suspect(&self) {
        self.watches.values().for_each(|watch| watch.suspect(LINK_PROBE_BYTES));
    }

    /// Adds to an outgoing heartbeat what has arrived from the peer on each lane.
    pub(crate) fn report_arrivals(&self, heartbeat: &mut Heartbeat) {
        let mut reports = self.arrivals.iter().map(Arrivals::report);
        heartbeat.link = reports.next();
        heartbeat.other_links = reports.collect();
        let last_used = heartbeat.other_links.iter().rposition(|report| *report != LinkReport::default());
        heartbeat.other_links.truncate(last_used.map_or(1, |position| position + 1));
    }

    /// Passes the link reports in a peer's heartbeat, which say what it has received from this node, to the watch of
    /// each lane.
    pub(crate) fn receive_reports(&self, heartbeat: &Heartbeat) {
        for (lane, watch) in &self.watches {
            watch.receive(match lane.number().expect("a lane for entries has a number") as usize {
                0 => heartbeat.link,
                _ if heartbeat.other_links.is_empty() => None,
                number => Some(heartbeat.other_links.get(number - 1).copied().unwrap_or_default()),
            });
        }
    }

    fn lane(&self, lane: Lane) -> &Mutex<QueuedFrames> {
        match lane {
            Lane::Control => &self.control,
            Lane::Internal => &self.internal,
            Lane::Appends(number) => &self.appends[number],
        }
    }

    /// The bytes of entries that may be on their way to the node.
    pub fn window_bytes(&self) -> u64 {
        self.window.bytes()
    }

    /// Returns the bytes of entries that were sent to the peer and are not confirmed yet.
    pub fn bytes_in_flight(&self) -> u64 {
        self.window.bytes_in_flight()
    }

    /// Queues a frame on a lane. A frame without entries is dropped if the queue is full, and is repeated later.
    /// Entries are never dropped, because the replication window limits them.
    pub(crate) fn push(&self, lane: Lane, frame: Frame) {
        let mut waiting = self.lane(lane).lock();
        if frame.has_entries() || waiting.bytes <= PEER_QUEUE_BYTES {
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

/// Maps a partition to a number below `count` by Fibonacci hashing. A plain remainder would spread badly, because one
/// of three nodes leads every third partition.
fn spread((topic_id, partition): PartitionId, count: usize) -> usize {
    const GOLDEN_RATIO: u32 = 0x9e37_79b9;
    let key = (topic_id.as_u128() as u32).wrapping_add(partition.cast_unsigned());
    let fraction = key.wrapping_mul(GOLDEN_RATIO);
    ((u64::from(fraction) * count as u64) >> u32::BITS) as usize
}

/// The queues to all other nodes.
#[derive(Default)]
pub(crate) struct PeerQueues(RwLock<BTreeMap<i32, Arc<PeerQueue>>>);

impl PeerQueues {
    /// Keeps a queue for each of these nodes, and no other.
    pub(crate) fn set_nodes(&self, nodes: &[i32], append_lanes: usize, least_window_bytes: u64, memory_bytes: usize) {
        let mut queues = self.0.write();
        queues.retain(|node_id, _| nodes.contains(node_id));
        for node_id in nodes {
            queues
                .entry(*node_id)
                .or_insert_with(|| Arc::new(PeerQueue::new(append_lanes, least_window_bytes, memory_bytes)));
        }
    }

    /// Returns the queue to a node, if it is a peer.
    pub(crate) fn queue_to(&self, node_id: i32) -> Option<Arc<PeerQueue>> {
        self.0.read().get(&node_id).cloned()
    }

    /// Whether a node has lately been sent old entries. They keep its disk busy, so it would lead slowly.
    pub(crate) fn is_catching_up(&self, node_id: i32) -> bool {
        self.queue_to(node_id).is_some_and(|queue| queue.window.was_catching_up(CAUGHT_UP_TICKS))
    }

    /// The nodes that have a queue.
    pub(crate) fn nodes(&self) -> Vec<i32> {
        self.0.read().keys().copied().collect()
    }

    /// Sends a message without entries to a node.
    pub(crate) fn send(&self, to: i32, message: &PeerMessage, outbox: &mut dyn Outbox) {
        self.send_on(Lane::Control, to, message, outbox);
    }

    /// Sends any message. It is dropped if that node is no peer, as if it was lost on the way.
    pub(crate) fn send_on(&self, lane: Lane, to: i32, message: &PeerMessage, outbox: &mut dyn Outbox) {
        if let Some(queue) = self.queue_to(to) {
            queue.push(lane, message.encode());
            outbox.notify_peer(to);
        }
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    #[test]
    fn heartbeats_and_internal_entries_have_their_own_lanes() {
        let lane = |kind, is_internal| PeerQueue::new(1, 0, usize::MAX).lane_for(kind, (Uuid::max(), 7), is_internal);
        assert_eq!(lane(MessageType::MsgAppend, false), Lane::Appends(0));
        assert_eq!(lane(MessageType::MsgAppend, true), Lane::Internal);
        assert_eq!(lane(MessageType::MsgHeartbeat, true), Lane::Control);
    }

    #[test]
    fn the_partitions_that_a_node_leads_use_all_lanes() {
        for nodes in 1..=8 {
            for lanes in 1..=8 {
                let mut counts = vec![0; lanes];
                (0..12 * lanes as i32).for_each(|led| counts[spread((Uuid::max(), led * nodes), lanes)] += 1);
                assert!(counts.iter().all(|count| (8..=16).contains(count)), "{nodes} nodes: {counts:?}");
            }
        }
    }
}
