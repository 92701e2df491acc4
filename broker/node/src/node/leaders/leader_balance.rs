//! Returns leaderships to the preferred replicas, as fast as their nodes take them.
//!
//! A *pass* tries each partition once. A transfer that fails blocks writes until it times out, so it must not be repeated at once.

use highwater_core::controller::image::{Image, Partition};
use highwater_protocol::ids::{Monotonic, PartitionId};

use crate::base::outbox::Outbox;
use crate::limits::{LEADER_BALANCE_MS, LEADERS_MOVED_AT_A_TIME};
use crate::node::Node;

/// The state of the current pass.
pub(crate) struct LeaderBalance {
    next_pass: Monotonic,
    /// The partitions that this pass has yet to try.
    waiting: Vec<PartitionId>,
    /// The partitions whose transfers have started, and whose new leader is not known yet.
    running: Vec<PartitionId>,
}

impl LeaderBalance {
    pub(crate) fn new(now: Monotonic) -> Self {
        Self { next_pass: now.after_ms(LEADER_BALANCE_MS), waiting: Vec::new(), running: Vec::new() }
    }
}

impl Node {
    /// Starts a transfer for each one that has ended, and begins a new pass when that is due.
    pub(crate) fn balance_leaders(&self, image: &Image, now: Monotonic, outbox: &mut dyn Outbox) {
        let balance = &mut *self.leader_balance.lock();
        if balance.waiting.is_empty() {
            if now < balance.next_pass {
                return;
            }
            balance.waiting = self.partitions_that_prefer_others(image);
            balance.running.clear();
        }
        balance.next_pass = now.after_ms(LEADER_BALANCE_MS);

        balance.running.retain(|partition_id| self.is_being_transferred(*partition_id));
        while balance.running.len() < LEADERS_MOVED_AT_A_TIME
            && let Some(partition_id) = balance.waiting.pop()
        {
            if self.return_leadership(image, partition_id, outbox) {
                balance.running.push(partition_id);
            }
        }
    }

    /// Returns the partitions that this node leads instead of their preferred leader.
    fn partitions_that_prefer_others(&self, image: &Image) -> Vec<PartitionId> {
        let mut partition_ids = Vec::new();
        for replica in self.partitions().into_iter().filter(|replica| replica.serving().is_some()) {
            let (topic_id, index) = replica.key().partition_id();
            let preferred = image.partition(topic_id, index).and_then(|partition| partition.nodes().next());
            if preferred.is_some_and(|node_id| node_id != self.identity.node_id) {
                partition_ids.push((topic_id, index));
            }
        }
        partition_ids
    }

    /// Whether this node has stopped taking writes for a partition, and no other has announced that it leads.
    fn is_being_transferred(&self, (topic_id, index): PartitionId) -> bool {
        let leader = self.leader(topic_id, index).map(|leader| leader.node_id);
        leader == Some(self.identity.node_id)
            && self.hosting.raft_replica((topic_id, index)).is_some_and(|replica| replica.rejects_writes())
    }

    /// Returns whether a transfer to the preferred replica has started.
    fn return_leadership(&self, image: &Image, partition_id: PartitionId, outbox: &mut dyn Outbox) -> bool {
        let Some(partition) = image.partition(partition_id.0, partition_id.1) else { return false };
        let Some(preferred) = partition.replicas.first() else { return false };
        let Some(replica) = self.hosting.raft_replica(partition_id) else { return false };
        self.is_ready_to_lead(image, partition, preferred.node_id)
            && replica.transfer_leadership_to(preferred.raft_id, outbox)
    }

    /// Whether a node is stable and well, has caught up, and reaches the other replicas.
    fn is_ready_to_lead(&self, image: &Image, partition: &Partition, node_id: i32) -> bool {
        let heartbeats = &self.context.heartbeats;
        self.takes_leaderships(image, node_id)
            && heartbeats.is_stable(node_id)
            && !heartbeats.was_full_lately(node_id)
            && !self.is_set_aside(node_id)
            && !self.cannot_sign(node_id)
            && !self.context.peers.is_catching_up(node_id)
            && partition.nodes().all(|other| !self.is_alive(other) || self.has_link(node_id, other))
    }
}
