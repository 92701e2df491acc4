//! The slow disks and broken links that this node knows of, for operators and for clients.

use std::collections::BTreeSet;

use highwater_protocol::node_fault::NodeFault;

use crate::node::health::self_check::SelfCheck;
use crate::node::health::send_only_nodes::SendOnlyNodes;
use crate::node::joining::other_clusters::OtherClusters;
use crate::node::local::LocalNode;

/// Returns the faults of disks, links and memory that this node has found, or that its peers report.
pub(super) fn known_faults(
    local: &LocalNode,
    self_check: &SelfCheck,
    send_only_nodes: &SendOnlyNodes,
    other_clusters: &OtherClusters,
) -> BTreeSet<NodeFault> {
    let mut faults: BTreeSet<NodeFault> = send_only_nodes.all().into_iter().map(NodeFault::ReceivesNothing).collect();
    if self_check.is_isolated() {
        faults.insert(NodeFault::Isolated(local.node_id()));
    }
    if other_clusters.is_second_cluster() {
        faults.insert(NodeFault::SecondCluster(local.node_id()));
    }

    let table = local.context.reports.table();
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

/// Whether this node is isolated from all peers and does not lead the controller, so that its metadata may be stale.
pub(super) fn is_cut_from_controller(local: &LocalNode, self_check: &SelfCheck) -> bool {
    self_check.is_isolated() && local.controller_node() != Some(local.node_id())
}
