//! Transfers leadership to a certain replica, at a client's request.

use std::collections::BTreeMap;
use std::sync::Arc;

use uuid::Uuid;

use crate::base::ids::node_of;
use crate::base::outbox::Outbox;
use crate::node::local::LocalNode;
use crate::node::space::full_disks;
use crate::peer::messages::{LeaderTransfer, LeaderTransfers, PeerRequest};

/// Asks the leaders of partitions to transfer their leadership. The new leaders' announcements show whether they
/// did.
pub(crate) fn request_leader_transfers(
    local: &LocalNode,
    requested: impl IntoIterator<Item = LeaderTransfer>,
    outbox: &mut dyn Outbox,
) {
    let mut by_leader: BTreeMap<i32, Vec<LeaderTransfer>> = BTreeMap::new();
    for transfer in requested {
        let topic_id = Uuid::from_slice(&transfer.topic_id).unwrap_or_default();
        if let Some(leader) = local.leader(topic_id, transfer.partition) {
            by_leader.entry(leader.node_id).or_default().push(transfer);
        }
    }
    for (node_id, transfers) in by_leader {
        let transfers = LeaderTransfers { transfers };
        if node_id == local.node_id() {
            transfer_leaders(local, &transfers, outbox);
        } else {
            local.context.requests.send(node_id, PeerRequest::Handovers(transfers), Box::new(|_, _| {}), outbox);
        }
    }
}

/// Transfers leaderships of this node, except to full nodes.
pub(crate) fn transfer_leaders(local: &LocalNode, requested: &LeaderTransfers, outbox: &mut dyn Outbox) {
    for LeaderTransfer { topic_id, partition, raft_id } in &requested.transfers {
        let topic_id = Uuid::from_slice(topic_id).unwrap_or_default();
        if let Some(replica) = local.replicas.raft_replica((topic_id, *partition))
            && !full_disks::is_full(local, node_of(*raft_id))
        {
            Arc::clone(&replica).transfer_leadership_to(*raft_id, outbox);
        }
    }
}
