//! The status of the controller's Raft group, which any node can ask its leader for.

use highwater_protocol::ids::Monotonic;
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::error::Rejection;
use crate::node::Node;
use crate::peer::messages::{PeerRequest, PeerResponse, Quorum, QuorumMember};
use crate::replica::replies::Reply;
use crate::replica::status::ReplicaProgress;

impl Node {
    /// Returns the status, from the leader on whichever node.
    pub fn quorum(&self, clock: Clock, outbox: &mut dyn Outbox) -> Reply<Quorum> {
        match self.leader(Uuid::nil(), 0) {
            Some(leader) if leader.node_id != self.identity.node_id => {
                let read = |response| if let PeerResponse::Quorum(quorum) = response { Some(quorum) } else { None };
                self.ask_leader(leader, PeerRequest::Quorum(true), read, outbox)
            }
            _ => Reply::ready(self.local_quorum(clock)),
        }
    }

    /// Returns the status if the controller leads on this node.
    pub(crate) fn local_quorum(&self, clock: Clock) -> Result<Quorum, Rejection> {
        let controller = self.controller();
        let own = self.identity.node_id;
        let heard_at = |node_id: i32| match self.context.heartbeats.last_heard(node_id) {
            _ if node_id == own => clock.wall.0,
            Monotonic(0) => -1,
            Monotonic(since) => {
                clock.wall.0.saturating_sub(i64::try_from(clock.now.0.saturating_sub(since)).unwrap_or(i64::MAX))
            }
        };
        let member = |replica: ReplicaProgress| QuorumMember {
            node_id: replica.node_id,
            votes: replica.votes,
            last: replica.last.0,
            heard_at: heard_at(replica.node_id),
        };
        let epoch = controller.state().epoch;
        let serving = controller.serving().ok_or(Rejection::NotLeader { epoch })?;
        Ok(Quorum {
            leader: own,
            epoch: serving.epoch.0,
            committed: controller.committed_index().0,
            members: controller.replica_progress().into_iter().map(member).collect(),
        })
    }
}
