//! The last reports of this node and of those that it hears, and what they say together about the links.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::{RwLock, RwLockReadGuard};

use crate::peer::reports::NodeReport;

pub(crate) struct Reports {
    node_id: i32,
    table: RwLock<ReportTable>,
    /// Whether this node is demoted or has a stalled link, so that the tick of a replica need not take the lock.
    has_own_trouble: AtomicBool,
}

/// The reports by node. Older releases have none.
#[derive(Default)]
pub(crate) struct ReportTable(pub(crate) BTreeMap<i32, NodeReport>);

impl Reports {
    pub(crate) fn new(node_id: i32) -> Self {
        Self { node_id, table: RwLock::default(), has_own_trouble: AtomicBool::new(false) }
    }

    pub(crate) fn table(&self) -> RwLockReadGuard<'_, ReportTable> {
        self.table.read()
    }

    pub(crate) fn of(&self, node_id: i32) -> Option<NodeReport> {
        self.table().0.get(&node_id).cloned()
    }

    pub(crate) fn set(&self, node_id: i32, report: NodeReport) {
        if node_id == self.node_id {
            self.has_own_trouble.store(report.is_demoted || !report.stalled.is_empty(), Ordering::Relaxed);
        }
        self.table.write().0.insert(node_id, report);
    }

    /// Forgets the report of each peer for which `stays` is false. This node's own report is always kept.
    pub(crate) fn retain(&self, stays: impl Fn(i32) -> bool) {
        self.table.write().0.retain(|node_id, _| *node_id == self.node_id || stays(*node_id));
    }

    pub(crate) fn has_own_trouble(&self) -> bool {
        self.has_own_trouble.load(Ordering::Relaxed)
    }

    pub(crate) fn is_demoted(&self, node_id: i32) -> bool {
        self.table().0.get(&node_id).is_some_and(|report| report.is_demoted)
    }

    /// Whether another of `voters` should lead: this node cannot replicate to a quorum, while the other can do so
    /// without this node. With `is_urgent`, slow links count as broken.
    pub(crate) fn needs_other_leader(&self, voters: &[i32], is_urgent: bool) -> bool {
        let table = self.table();
        let reached_by = |leader: i32| {
            let Some(report) = table.0.get(&leader) else { return 0 };
            if is_urgent && report.has_slow_links {
                return 1;
            }
            let followers = voters.iter().filter(|voter| **voter != leader && **voter != self.node_id);
            1 + followers.filter(|follower| !report.misses(**follower)).count()
        };
        reached_by(self.node_id) * 2 <= voters.len() && voters.iter().any(|voter| reached_by(*voter) * 2 > voters.len())
    }
}

impl ReportTable {
    /// Whether either of two nodes reports that its link with the other is broken.
    pub(crate) fn is_broken(&self, one: i32, other: i32) -> bool {
        self.0.get(&one).is_some_and(|report| report.misses(other))
            || self.0.get(&other).is_some_and(|report| report.misses(one))
    }

    /// Whether any other node has a working link with the node `node_id`.
    pub(crate) fn is_connected(&self, node_id: i32) -> bool {
        self.0.keys().any(|other| *other != node_id && !self.is_broken(*other, node_id))
    }

    /// Returns how many of the reporting nodes have a broken link with the node `node_id`.
    pub(crate) fn broken_links(&self, node_id: i32) -> usize {
        self.0.keys().filter(|other| self.is_broken(**other, node_id)).count()
    }
}
