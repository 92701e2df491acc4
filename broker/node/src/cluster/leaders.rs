//! Which node leads which partition.
//!
//! Any node has to name the leader of any partition, also without a replica of it. Elections do not pass through the
//! controller, so leaders announce themselves to every node, and the highest term wins. Heartbeats carry the number of
//! the last announcement, so a node that has missed one asks for all of them again.

use std::collections::BTreeMap;

use highwater_protocol::ids::{LeaderEpoch, Monotonic, PartitionId};
use parking_lot::RwLock;
use uuid::Uuid;

use crate::base::ids::ReplicaKey;
use crate::base::outbox::Outbox;
use crate::cluster::announcements::Announcements;
use crate::cluster::events::GatheredReplicas;
use crate::peer::frame::{AnnouncedLeadership, LeaderAnnouncement};
use crate::peer::queue::PeerQueues;

/// The leader of a partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Leader {
    /// The leader's node.
    pub node_id: i32,
    /// The term in which it leads.
    pub epoch: LeaderEpoch,
}

#[derive(Default)]
struct LeaderTable {
    leaders: BTreeMap<PartitionId, Leader>,
    /// Epoch of the last leader that was removed from `leaders`.
    former_epochs: BTreeMap<PartitionId, LeaderEpoch>,
    /// Nodes whose replicas are not in sync, as last reported by a leader. A new leader starts from this list.
    out_of_sync: BTreeMap<PartitionId, Vec<i32>>,
    /// Partitions that this node led until its replica went offline.
    resigned: BTreeMap<PartitionId, LeaderEpoch>,
    announcements: Announcements,
    /// Leaderships that this node gained and has not logged yet.
    new_leaderships: GatheredReplicas,
    /// Number of the last announcement received from each other node.
    received: BTreeMap<i32, u64>,
}

/// All leaders that this node knows.
pub(crate) struct Leaders {
    node_id: i32,
    table: RwLock<LeaderTable>,
}

impl Leaders {
    pub(crate) fn new(node_id: i32) -> Self {
        Self { node_id, table: RwLock::default() }
    }

    pub(crate) fn of(&self, topic: Uuid, partition: i32) -> Option<Leader> {
        self.table.read().leaders.get(&(topic, partition)).copied()
    }

    /// The epoch of a partition's last leader that resigned, or whose node restarted.
    pub(crate) fn former_epoch(&self, partition_id: PartitionId) -> Option<LeaderEpoch> {
        self.table.read().former_epochs.get(&partition_id).copied()
    }

    /// Announces to all nodes that a replica here began to serve.
    pub(crate) fn announce_leader(
        &self,
        key: &ReplicaKey,
        epoch: LeaderEpoch,
        replicas: &[i32],
        peers: &PeerQueues,
        outbox: &mut dyn Outbox,
    ) {
        let mut table = self.table.write();
        let leader = Leader { node_id: self.node_id, epoch };
        table.record_leader(key.partition_id(), leader);
        table.resigned.remove(&key.partition_id());
        table.new_leaderships.add(key);

        let mut behind = table.out_of_sync.get(&key.partition_id()).cloned().unwrap_or_default();
        behind.retain(|node_id| *node_id != self.node_id);
        table.record_out_of_sync(key.partition_id(), leader, &behind);
        let change = AnnouncedLeadership { out_of_sync: behind, ..leadership(key.partition_id(), epoch) };
        table.announcements.add(&change, replicas, peers, outbox);
    }

    /// Announces to all nodes that a leading replica stopped serving, so that the followers start an election.
    pub(crate) fn announce_resignation(
        &self,
        key: &ReplicaKey,
        epoch: LeaderEpoch,
        replicas: &[i32],
        peers: &PeerQueues,
        outbox: &mut dyn Outbox,
    ) {
        let mut table = self.table.write();
        let partition_id = key.partition_id();
        table.resigned.insert(partition_id, epoch);
        table.remove_leader(partition_id, Leader { node_id: self.node_id, epoch });
        let change = AnnouncedLeadership { has_ended: true, ..leadership(partition_id, epoch) };
        table.announcements.add(&change, replicas, peers, outbox);
    }

    /// The nodes whose replicas of a partition are not in sync.
    pub(crate) fn out_of_sync(&self, partition_id: PartitionId) -> Vec<i32> {
        self.table.read().out_of_sync.get(&partition_id).cloned().unwrap_or_default()
    }

    /// Announces to all nodes which replicas of a partition that this node leads are not in sync. The announcement
    /// leaves at the end of the tick.
    pub(crate) fn announce_out_of_sync(
        &self,
        key: &ReplicaKey,
        epoch: LeaderEpoch,
        behind: Vec<i32>,
        peers: &PeerQueues,
        outbox: &mut dyn Outbox,
    ) {
        let mut table = self.table.write();
        table.record_out_of_sync(key.partition_id(), Leader { node_id: self.node_id, epoch }, &behind);
        let change = AnnouncedLeadership { out_of_sync: behind, ..leadership(key.partition_id(), epoch) };
        table.announcements.add(&change, &[], peers, outbox);
    }

    /// Logs leaderships that this node gained.
    pub(crate) fn log_new(&self, now: Monotonic) {
        let due = self.table.write().new_leaderships.take_due(now);
        due.iter().for_each(GatheredReplicas::log_leaderships);
    }

    /// Sends the announcements that have waited for a tick.
    pub(crate) fn send_unsent(&self, peers: &PeerQueues, outbox: &mut dyn Outbox) {
        self.table.write().announcements.send_unsent(peers, outbox);
    }

    /// Returns the number of this node's last announcement to another one.
    pub(crate) fn last_announcement(&self, to: i32) -> u64 {
        self.table.read().announcements.sequence(to)
    }

    /// Whether this node has missed an announcement of another node.
    pub(crate) fn has_missed_announcement(&self, node_id: i32, announcement: u64) -> bool {
        self.table.read().received.get(&node_id).copied().unwrap_or(0) != announcement
    }

    /// Forgets what a node led before it restarted. Its announcements start from 1 again.
    pub(crate) fn forget_node(&self, node_id: i32) {
        let mut table = self.table.write();
        table.received.remove(&node_id);

        let LeaderTable { leaders, former_epochs, .. } = &mut *table;
        for (partition_id, leader) in leaders.extract_if(.., |_, leader| leader.node_id == node_id) {
            former_epochs.insert(partition_id, leader.epoch);
        }
    }

    /// Records another node's announcement. Returns the partitions whose leader resigned.
    pub(crate) fn receive(&self, from: i32, announcement: &LeaderAnnouncement) -> Vec<PartitionId> {
        let mut table = self.table.write();
        let mut resigned = Vec::new();
        for led in &announcement.leaderships {
            let leader = Leader { node_id: from, epoch: LeaderEpoch(led.epoch) };
            let Ok(topic) = Uuid::from_slice(&led.topic_id) else { continue };
            let partition_id = (topic, led.partition);
            if led.has_ended {
                table.remove_leader(partition_id, leader);
                resigned.push(partition_id);
            } else {
                // The leader first: only the list of the known leader is recorded.
                table.record_leader(partition_id, leader);
                table.record_out_of_sync(partition_id, leader, &led.out_of_sync);
            }
        }

        // After a gap the number stays behind, until a complete announcement makes up for what was missed.
        let last_received = table.received.entry(from).or_default();
        if announcement.is_complete || *last_received + 1 == announcement.sequence {
            *last_received = announcement.sequence;
        }
        resigned
    }

    /// Sends all leaderships of this node to another one.
    pub(crate) fn send_all(&self, to: i32, peers: &PeerQueues, outbox: &mut dyn Outbox) {
        let mut table = self.table.write();
        let mut leaderships = Vec::new();
        for (partition_id, leader) in &table.leaders {
            if leader.node_id == self.node_id {
                let out_of_sync = table.out_of_sync.get(partition_id).cloned().unwrap_or_default();
                leaderships.push(AnnouncedLeadership { out_of_sync, ..leadership(*partition_id, leader.epoch) });
            }
        }
        for (partition_id, epoch) in &table.resigned {
            leaderships.push(AnnouncedLeadership { has_ended: true, ..leadership(*partition_id, *epoch) });
        }

        // The lock is still held, so no announcement with a higher number overtakes this one.
        table.announcements.send_all(to, leaderships, peers, outbox);
    }

    /// Removes deleted partitions.
    pub(crate) fn retain(&self, exists: impl Fn(Uuid, i32) -> bool) {
        let mut table = self.table.write();
        table.leaders.retain(|(topic, partition), _| exists(*topic, *partition));
        table.former_epochs.retain(|(topic, partition), _| exists(*topic, *partition));
        table.out_of_sync.retain(|(topic, partition), _| exists(*topic, *partition));
        table.resigned.retain(|(topic, partition), _| exists(*topic, *partition));
    }
}

impl LeaderTable {
    fn record_leader(&mut self, partition_id: PartitionId, leader: Leader) {
        let known = self.leaders.entry(partition_id).or_insert(leader);
        if leader.epoch > known.epoch {
            *known = leader;
        }
    }

    fn record_out_of_sync(&mut self, partition_id: PartitionId, leader: Leader, behind: &[i32]) {
        if self.leaders.get(&partition_id) != Some(&leader) {
            return;
        }
        if behind.is_empty() {
            self.out_of_sync.remove(&partition_id);
        } else {
            self.out_of_sync.insert(partition_id, behind.to_vec());
        }
    }

    fn remove_leader(&mut self, partition_id: PartitionId, leader: Leader) {
        if self.leaders.get(&partition_id) == Some(&leader) {
            self.leaders.remove(&partition_id);
            self.former_epochs.insert(partition_id, leader.epoch);
        }
    }
}

fn leadership((topic, partition): PartitionId, epoch: LeaderEpoch) -> AnnouncedLeadership {
    AnnouncedLeadership {
        topic_id: topic.as_bytes().to_vec(),
        partition,
        epoch: epoch.0,
        has_ended: false,
        out_of_sync: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn announcement(announcement: u64, is_all: bool, epoch: i32) -> LeaderAnnouncement {
        LeaderAnnouncement {
            sequence: announcement,
            is_complete: is_all,
            leaderships: vec![leadership((Uuid::nil(), 0), LeaderEpoch(epoch))],
        }
    }

    #[test]
    fn the_highest_term_wins_and_a_missed_word_is_noticed() {
        let leaders = Leaders::new(1);
        leaders.receive(2, &announcement(1, false, 5));
        leaders.receive(3, &announcement(1, false, 4));
        assert_eq!(leaders.of(Uuid::nil(), 0), Some(Leader { node_id: 2, epoch: LeaderEpoch(5) }));
        assert!(!leaders.has_missed_announcement(2, 1));
        leaders.receive(3, &announcement(3, false, 6));
        assert!(leaders.has_missed_announcement(3, 3), "the second announcement was lost");
        leaders.receive(3, &announcement(3, true, 6));
        assert!(!leaders.has_missed_announcement(3, 3));
        assert_eq!(leaders.of(Uuid::nil(), 0).map(|leader| leader.node_id), Some(3));
    }

    #[test]
    fn the_epoch_of_a_leader_is_kept_when_it_resigns_or_its_node_restarts() {
        let leaders = Leaders::new(1);
        let partition_id = (Uuid::nil(), 0);
        leaders.receive(2, &announcement(1, false, 5));
        assert_eq!(leaders.former_epoch(partition_id), None);

        let mut resignation = announcement(2, false, 5);
        resignation.leaderships[0].has_ended = true;
        leaders.receive(2, &resignation);
        assert_eq!(leaders.of(Uuid::nil(), 0), None);
        assert_eq!(leaders.former_epoch(partition_id), Some(LeaderEpoch(5)));

        leaders.receive(3, &announcement(1, false, 6));
        leaders.forget_node(2);
        assert_eq!(leaders.former_epoch(partition_id), Some(LeaderEpoch(5)), "node 3 still leads");
        leaders.forget_node(3);
        assert_eq!(leaders.of(Uuid::nil(), 0), None);
        assert_eq!(leaders.former_epoch(partition_id), Some(LeaderEpoch(6)));

        leaders.retain(|_, _| false);
        assert_eq!(leaders.former_epoch(partition_id), None);
    }

    #[test]
    fn replicas_that_are_behind_stay_so_until_a_leader_says_otherwise() {
        let leaders = Leaders::new(1);
        let partition_id = (Uuid::nil(), 0);
        let says = |announcement: u64, epoch: i32, behind: &[i32]| LeaderAnnouncement {
            sequence: announcement,
            is_complete: false,
            leaderships: vec![AnnouncedLeadership {
                out_of_sync: behind.to_vec(),
                ..leadership(partition_id, LeaderEpoch(epoch))
            }],
        };
        leaders.receive(2, &says(1, 5, &[1, 3]));
        assert_eq!(leaders.out_of_sync(partition_id), [1, 3]);
        leaders.receive(3, &says(1, 4, &[]));
        assert_eq!(leaders.out_of_sync(partition_id), [1, 3], "an older leader does not count");
        leaders.receive(2, &says(2, 7, &[]));
        assert_eq!(leaders.out_of_sync(partition_id), Vec::<i32>::new());
    }
}
