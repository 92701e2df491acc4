//! Tells the replicas and the budgets of this node that a peer is lost.

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::node::local::LocalNode;
use crate::node::space::disk_shares::DiskShares;

/// Tells all replicas that a node is lost. Followers of its leaders start elections, and the leaders that it
/// followed check whether they still have a majority.
pub(crate) fn node_lost(
    local: &LocalNode,
    disk_shares: &DiskShares,
    node_id: i32,
    clock: Clock,
    outbox: &mut dyn Outbox,
) {
    local.context.memory.set_peer(node_id, None);
    disk_shares.forget_peer(node_id);
    for replica in local.replicas.raft_replicas() {
        replica.node_lost(node_id, clock, outbox);
    }
}
