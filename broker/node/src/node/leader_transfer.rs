//! Transfers leadership to a certain replica, at a client's request.

use std::collections::BTreeMap;
use std::sync::Arc;

use uuid::Uuid;

use crate::base::ids::node_of;
use crate::base::outbox::Outbox;
use crate::node::Node;
use crate::peer::messages::{LeaderTransfer, LeaderTransfers, PeerRequest};

impl Node {
    /// Asks the leaders of partitions to transfer their leadership. The new leaders' announcements show whether they
    /// did.
    pub fn request_leader_transfers(&self, wanted: impl IntoIterator<Item = LeaderTransfer>, outbox: &mut dyn Outbox) {
        let mut by_leader: BTreeMap<i32, Vec<LeaderTransfer>> = BTreeMap::new();
        for handover in wanted {
            let topic_id = Uuid::from_slice(&handover.topic_id).unwrap_or_default();
            if let Some(leader) = self.leader(topic_id, handover.partition) {
                by_leader.entry(leader.node_id).or_default().push(handover);
            }
        }
        for (node_id, handovers) in by_leader {
            let handovers = LeaderTransfers { transfers: handovers };
            if node_id == self.identity.node_id {
                self.transfer_leaders(&handovers, outbox);
            } else {
                self.context.requests.send(node_id, PeerRequest::Handovers(handovers), Box::new(|_, _| {}), outbox);
            }
        }
    }

    /// Transfers leaderships of this node, except to full nodes.
    pub(crate) fn transfer_leaders(&self, wanted: &LeaderTransfers, outbox: &mut dyn Outbox) {
        for LeaderTransfer { topic_id, partition, raft_id } in &wanted.transfers {
            let topic_id = Uuid::from_slice(topic_id).unwrap_or_default();
            if let Some(member) = self.hosting.raft_replica((topic_id, *partition))
                && !self.is_full(node_of(*raft_id))
            {
                Arc::clone(&member).transfer_leadership_to(*raft_id, outbox);
            }
        }
    }
}
