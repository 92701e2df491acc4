//! What follows from a disk that does not respond. Its node cannot hand its leaderships over: a blocked write may hold
//! a replica's lock, and its own vote waits for the disk. So it says that in its heartbeats, and its peers treat it as
//! lost until the disk is back.
//!
//! They do so only if they can do without it. A node alone just waits, and so do nodes that share the stuck storage.
//!
//! Invariant: the flag that each Raft message reads without the lock is set exactly while a node is listed.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};

use highwater_core::controller::image::Image;
use parking_lot::Mutex;

use crate::limits::BLOCKED_HANDOVER_CHECKS;
use crate::node::local::LocalNode;

/// The nodes whose disks are stuck.
#[derive(Default)]
pub(crate) struct StuckDisks {
    nodes: Mutex<BTreeMap<i32, Treatment>>,
    /// Whether any node's disk is stuck, so that a Raft message need not take the lock to find out.
    has_any: AtomicBool,
    /// At how many checks in a row a write to the slow disk of this node has blocked a leader.
    blocked_checks: AtomicU32,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Treatment {
    Awaited,
    Ignored,
}

impl StuckDisks {
    /// Whether a node counts as lost, so that its Raft messages are dropped.
    pub(crate) fn ignores(&self, node_id: i32) -> bool {
        self.treatment(node_id) == Some(Treatment::Ignored)
    }

    pub(crate) fn remove(&self, node_id: i32) {
        let mut nodes = self.nodes.lock();
        nodes.remove(&node_id);
        self.has_any.store(!nodes.is_empty(), Ordering::Relaxed);
    }

    /// Notes whether a disk of a node is stuck. The process calls this for its own node. It takes no replica's lock.
    pub(crate) fn set(&self, local: &LocalNode, node_id: i32, is_stuck: bool) {
        if planted!(StuckDiskIgnored) {
            return;
        }
        if !is_stuck {
            return self.remove(node_id);
        }
        let treatment = if self.has_majority_without(local, node_id) { Treatment::Ignored } else { Treatment::Awaited };
        self.insert(node_id, treatment);
    }

    /// Whether a blocked write keeps this node from transferring its leaderships away from its slow disk. The disk then
    /// counts as stuck.
    pub(crate) fn is_handover_blocked(&self) -> bool {
        self.blocked_checks.load(Ordering::Relaxed) >= BLOCKED_HANDOVER_CHECKS
    }

    /// Counts the checks in a row at which a write to this node's slow disk blocks one of its leaders.
    pub(crate) fn check_handover(&self, local: &LocalNode, image: &Image) {
        let checks = &self.blocked_checks;
        let has_slow_disk = local.context.reports.of(local.node_id()).is_some_and(|report| report.has_slow_disk);
        let has_blocked_leader = || {
            local.led_partitions(image).any(|(led, partition)| partition.replicas.len() > 2 && led.is_still_blocked())
        };
        if !(has_slow_disk && has_blocked_leader()) {
            return checks.store(0, Ordering::Relaxed);
        }
        if checks.fetch_add(1, Ordering::Relaxed) + 1 == BLOCKED_HANDOVER_CHECKS {
            tracing::warn!(
                "a blocked write keeps this node from handing over, so it sends its clients away; check its data disk"
            );
        }
    }

    /// Whether a node has last said that its disk does not respond.
    pub(crate) fn contains(&self, node_id: i32) -> bool {
        self.treatment(node_id).is_some()
    }

    /// Whether the peers treat this node as lost and lead in its place, because its disk is stuck or it receives no
    /// heartbeats.
    pub(crate) fn is_deposed(&self, local: &LocalNode) -> bool {
        let own = local.node_id();
        self.ignores(own) || local.context.reports.of(own).is_some_and(|report| report.is_send_only)
    }

    /// Panics if the lock-free flag differs from the list of nodes.
    pub(crate) fn check_invariants(&self) {
        let nodes = self.nodes.lock();
        assert_eq!(self.has_any.load(Ordering::Relaxed), !nodes.is_empty(), "the flag for stuck disks is stale");
    }

    fn insert(&self, node_id: i32, treatment: Treatment) {
        let mut nodes = self.nodes.lock();
        nodes.insert(node_id, treatment);
        self.has_any.store(true, Ordering::Relaxed);
    }

    fn treatment(&self, node_id: i32) -> Option<Treatment> {
        if !self.has_any.load(Ordering::Relaxed) {
            return None;
        }
        self.nodes.lock().get(&node_id).copied()
    }

    /// Whether the working voters of the controller are a quorum without the node `node_id`.
    fn has_majority_without(&self, local: &LocalNode, node_id: i32) -> bool {
        let voters = local.image().controller_voters();
        let others = voters.iter().copied().filter(|voter| *voter != node_id);
        // A stuck node may hear nobody, because the threads of its sockets wait, too.
        let may_hear_nobody = node_id == local.node_id();
        let working = others.filter(|voter| (may_hear_nobody || local.is_alive(*voter)) && !self.contains(*voter));
        working.count() * 2 > voters.len()
    }
}
