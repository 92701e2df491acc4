//! Sends this node's announcements of leaders to its peers.
//!
//! The nodes with a replica of the partition get an announcement at once. All others get it with the next tick,
//! together with the other announcements of that tick. Otherwise each new leader would cost a frame for every node of
//! the cluster.

use std::collections::BTreeMap;

use crate::base::outbox::Outbox;
use crate::peer::frame::{AnnouncedLeadership, LeaderAnnouncement, PeerMessage};
use crate::peer::queue::PeerQueues;

/// The state of the leader announcements to each peer. The lock around this value keeps the frames in the order of
/// their sequence numbers.
#[derive(Default)]
pub(super) struct Announcements(BTreeMap<i32, Receiver>);

struct Receiver {
    /// The number of the last frame.
    sequence: u64,
    unsent: Vec<AnnouncedLeadership>,
}

/// The initial sequence number for a new peer. It is not 0, so that the peer sees a gap and requests the leaderships
/// that were announced before it became a peer.
const FIRST_SEQUENCE: u64 = 1;

impl Announcements {
    /// Queues a leadership change for all peers. It is sent at once to the nodes in `replicas`, and to the others at
    /// the next tick.
    pub(super) fn add(
        &mut self,
        change: &AnnouncedLeadership,
        replicas: &[i32],
        peers: &PeerQueues,
        outbox: &mut dyn Outbox,
    ) {
        for node_id in peers.nodes() {
            self.0.entry(node_id).or_insert(Receiver { sequence: FIRST_SEQUENCE, unsent: Vec::new() });
        }
        // A node that is not a peer at the moment is counted too, so that it notices the gap if it returns.
        for (node_id, receiver) in &mut self.0 {
            receiver.unsent.push(change.clone());
            if replicas.contains(node_id) {
                receiver.send(*node_id, peers, outbox);
            }
        }
    }

    /// Sends all announcements that have waited for a tick.
    pub(super) fn send_unsent(&mut self, peers: &PeerQueues, outbox: &mut dyn Outbox) {
        for (node_id, receiver) in self.0.iter_mut().filter(|(_, receiver)| !receiver.unsent.is_empty()) {
            receiver.send(*node_id, peers, outbox);
        }
    }

    /// Sends the node `to` the complete list of this node's leaderships.
    pub(super) fn send_all(
        &mut self,
        to: i32,
        leaderships: Vec<AnnouncedLeadership>,
        peers: &PeerQueues,
        outbox: &mut dyn Outbox,
    ) {
        // The announcements that wait are older, and must not arrive later.
        if let Some(receiver) = self.0.get_mut(&to).filter(|receiver| !receiver.unsent.is_empty()) {
            receiver.send(to, peers, outbox);
        }
        let announcement = LeaderAnnouncement { sequence: self.sequence(to), is_complete: true, leaderships };
        peers.send(to, &PeerMessage::Leaders(announcement), outbox);
    }

    /// Returns the number of the last frame to a node.
    pub(super) fn sequence(&self, node_id: i32) -> u64 {
        self.0.get(&node_id).map_or(FIRST_SEQUENCE, |receiver| receiver.sequence)
    }
}

impl Receiver {
    fn send(&mut self, node_id: i32, peers: &PeerQueues, outbox: &mut dyn Outbox) {
        self.sequence += 1;
        let leaderships = std::mem::take(&mut self.unsent);
        let announcement = LeaderAnnouncement { sequence: self.sequence, is_complete: false, leaderships };
        peers.send(node_id, &PeerMessage::Leaders(announcement), outbox);
    }
}
