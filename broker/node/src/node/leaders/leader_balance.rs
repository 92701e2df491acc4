//! Returns leaderships to the preferred replicas, as fast as their nodes take them.
//!
//! A *pass* tries each partition once. A transfer that fails blocks writes until it times out, so it must not be
//! repeated at once.
//!
//! Invariant: a pass tries no partition twice, and at most [`LEADERS_MOVED_AT_A_TIME`] of its transfers run at once.

use std::sync::atomic::{AtomicBool, Ordering};

use highwater_core::controller::image::{Image, Partition};
use highwater_protocol::ids::{Monotonic, PartitionId};
use parking_lot::Mutex;

use crate::base::outbox::Outbox;
use crate::limits::{LEADER_BALANCE_MS, LEADERS_MOVED_AT_A_TIME};
use crate::node::health::clock_check::ClockCheck;
use crate::node::leaders::fitness;
use crate::node::local::LocalNode;

/// Returns leaderships to the preferred replicas, and knows when an unfit node has none left.
pub(crate) struct LeaderBalance {
    pass: Mutex<BalancePass>,
    /// Whether this node is unfit to lead, and led no partition at the last check.
    has_handed_over: AtomicBool,
}

/// The state of the current pass.
struct BalancePass {
    next_pass: Monotonic,
    /// The partitions that this pass has yet to try.
    waiting: Vec<PartitionId>,
    /// The partitions whose transfers have started, and whose new leader is not known yet.
    running: Vec<PartitionId>,
}

impl LeaderBalance {
    pub(crate) fn new(now: Monotonic) -> Self {
        let pass = BalancePass { next_pass: now.after_ms(LEADER_BALANCE_MS), waiting: Vec::new(), running: Vec::new() };
        Self { pass: Mutex::new(pass), has_handed_over: AtomicBool::new(false) }
    }

    /// Notes whether this node is unfit to lead and has no leaderships left.
    pub(crate) fn note_handover(&self, local: &LocalNode, image: &Image, is_unfit: bool) {
        let has_handed_over = is_unfit && local.led_partitions(image).next().is_none();
        self.has_handed_over.store(has_handed_over, Ordering::Relaxed);
    }

    /// Starts further transfers to preferred replicas as earlier ones end, and begins a new pass when that is due.
    pub(crate) fn balance(
        &self,
        local: &LocalNode,
        clock_check: &ClockCheck,
        image: &Image,
        now: Monotonic,
        outbox: &mut dyn Outbox,
    ) {
        let balance = &mut *self.pass.lock();
        if balance.waiting.is_empty() {
            if now < balance.next_pass {
                return;
            }
            balance.waiting = partitions_that_prefer_others(local, image);
            balance.running.clear();
        }
        balance.next_pass = now.after_ms(LEADER_BALANCE_MS);

        balance.running.retain(|partition_id| is_being_transferred(local, *partition_id));
        while balance.running.len() < LEADERS_MOVED_AT_A_TIME
            && let Some(partition_id) = balance.waiting.pop()
        {
            if return_leadership(local, clock_check, image, partition_id, outbox) {
                balance.running.push(partition_id);
            }
        }
    }

    /// Whether this node is unfit to lead, and led no partition at the last run of the periodic tasks.
    pub(crate) fn has_handed_over(&self) -> bool {
        self.has_handed_over.load(Ordering::Relaxed)
    }

    /// Panics if too many transfers run, or the pass is about to try a partition twice.
    pub(crate) fn check_invariants(&self) {
        let pass = self.pass.lock();
        assert!(pass.running.len() <= LEADERS_MOVED_AT_A_TIME, "too many leadership transfers run");
        assert!(pass.running.iter().all(|id| !pass.waiting.contains(id)), "a pass tries a partition twice");
    }
}

/// Returns the partitions that this node leads instead of their preferred leader.
fn partitions_that_prefer_others(local: &LocalNode, image: &Image) -> Vec<PartitionId> {
    let mut partition_ids = Vec::new();
    for replica in local.replicas.partitions().into_iter().filter(|replica| replica.serving().is_some()) {
        let (topic_id, index) = replica.key().partition_id();
        let preferred = image.partition(topic_id, index).and_then(|partition| partition.nodes().next());
        if preferred.is_some_and(|node_id| node_id != local.node_id()) {
            partition_ids.push((topic_id, index));
        }
    }
    partition_ids
}

/// Whether this node has stopped taking writes for a partition, and no other has announced that it leads.
fn is_being_transferred(local: &LocalNode, (topic_id, index): PartitionId) -> bool {
    let leader = local.leader(topic_id, index).map(|leader| leader.node_id);
    leader == Some(local.node_id())
        && local.replicas.raft_replica((topic_id, index)).is_some_and(|replica| replica.rejects_writes())
}

/// Returns whether a transfer to the preferred replica has started.
fn return_leadership(
    local: &LocalNode,
    clock_check: &ClockCheck,
    image: &Image,
    partition_id: PartitionId,
    outbox: &mut dyn Outbox,
) -> bool {
    let Some(partition) = image.partition(partition_id.0, partition_id.1) else { return false };
    let Some(preferred) = partition.replicas.first() else { return false };
    let Some(replica) = local.replicas.raft_replica(partition_id) else { return false };
    is_ready_to_lead(local, clock_check, image, partition, preferred.node_id)
        && replica.transfer_leadership_to(preferred.raft_id, outbox)
}

/// Whether a node is stable and well, has caught up, and reaches the other replicas.
fn is_ready_to_lead(
    local: &LocalNode,
    clock_check: &ClockCheck,
    image: &Image,
    partition: &Partition,
    node_id: i32,
) -> bool {
    let heartbeats = &local.context.heartbeats;
    fitness::takes_leaderships(&local.context, image, node_id)
        && heartbeats.is_stable(node_id)
        && !heartbeats.was_full_lately(node_id)
        && !local.is_demoted(node_id)
        && !clock_check.cannot_sign(local, node_id)
        && !local.context.peers.is_catching_up(node_id)
        && partition.nodes().all(|other| !local.is_alive(other) || fitness::has_link(&local.context, node_id, other))
}
