//! The slow disks and broken links that this node knows of, for operators and for clients.

use std::collections::BTreeSet;

use highwater_protocol::node_fault::NodeFault;

use crate::limits::BROKEN_LINK_TICKS;
use crate::node::Node;

impl Node {
    /// What this node and those that it hears report.
    pub fn known_faults(&self) -> BTreeSet<NodeFault> {
        let mut faults: BTreeSet<NodeFault> = self.deaf_nodes.all().into_iter().map(NodeFault::Deaf).collect();
        if self.is_isolated() {
            faults.insert(NodeFault::Isolated(self.identity.node_id));
        }
        if self.is_second_cluster() {
            faults.insert(NodeFault::SecondCluster(self.identity.node_id));
        }

        let table = self.context.reports.table();
        for (&node_id, report) in &table.0 {
            if report.has_slow_disk {
                faults.insert(NodeFault::SlowDisk(node_id));
            }
            if report.has_slow_links {
                faults.insert(NodeFault::SlowLinks(node_id));
            }
            if report.missing_memory_bytes > 0 {
                faults.insert(NodeFault::NoMemory(node_id));
            }
            for &to in report.stalled.iter().filter(|to| !report.unheard.contains(to)) {
                faults.insert(NodeFault::LostEntries { from: node_id, to });
            }
            for &from in report.cut_from.iter().filter(|from| report.unheard.contains(from)) {
                faults.insert(NodeFault::LostHeartbeats { from, to: node_id });
            }
        }
        faults
    }

    /// Whether this node has exchanged heartbeats with no other one for seconds. They may all be down.
    fn is_isolated(&self) -> bool {
        self.self_check.lock().isolated_ticks >= BROKEN_LINK_TICKS
    }

    /// Whether it is isolated and has no controller, so that another node may know more.
    pub fn is_cut_from_controller(&self) -> bool {
        self.is_isolated() && self.controller_node() != Some(self.identity.node_id)
    }

    /// Whether clients may be sent to a node: this one hears it, or others have done so since this one lost it.
    pub fn is_reachable(&self, node_id: i32) -> bool {
        self.is_alive(node_id)
            || self.context.reports.of(self.identity.node_id).is_some_and(|own| own.cut_from.contains(&node_id))
    }
}
