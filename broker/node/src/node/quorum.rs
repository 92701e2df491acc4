//! The status of the controller's Raft group, which any node can ask its leader for.

use highwater_protocol::ids::Monotonic;
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::error::ReplicaError;
use crate::node::local::LocalNode;
use crate::peer::messages::{PeerRequest, PeerResponse, Quorum, QuorumMember};
use crate::replica::replies::Reply;
use crate::replica::status::ReplicaProgress;

/// Returns the status of the controller's Raft group, as its leader on this or another node reports it.
pub(super) fn request_quorum(local: &LocalNode, clock: Clock, outbox: &mut dyn Outbox) -> Reply<Quorum> {
    match local.leader(Uuid::nil(), 0) {
        Some(leader) if leader.node_id != local.node_id() => {
            local.ask_leader(leader, PeerRequest::Quorum(true), quorum_in, outbox)
        }
        _ => Reply::ready(local_quorum(local, clock)),
    }
}

/// Returns the status of the controller's Raft group. Fails unless this node leads it.
pub(super) fn local_quorum(local: &LocalNode, clock: Clock) -> Result<Quorum, ReplicaError> {
    let controller = local.controller();
    let epoch = controller.state().epoch;
    let serving = controller.serving().ok_or(ReplicaError::NotLeader { epoch })?;
    let committed = controller.committed_index().0;

    let mut members = Vec::new();
    for ReplicaProgress { node_id, votes, last, .. } in controller.replica_progress() {
        members.push(QuorumMember { node_id, votes, last: last.0, heard_at: last_heard_ms(local, node_id, clock) });
    }
    Ok(Quorum { leader: local.node_id(), epoch: serving.epoch.0, committed, members })
}

/// When a node was last heard, in ms since 1970; -1 for never.
fn last_heard_ms(local: &LocalNode, node_id: i32, clock: Clock) -> i64 {
    if node_id == local.node_id() {
        return clock.wall.0;
    }
    let last_heard = local.context.heartbeats.last_heard(node_id);
    if last_heard == Monotonic(0) {
        return -1;
    }
    let silent_ms = clock.now.0.saturating_sub(last_heard.0);
    clock.wall.0.saturating_sub(i64::try_from(silent_ms).unwrap_or(i64::MAX))
}

fn quorum_in(response: PeerResponse) -> Option<Quorum> {
    let PeerResponse::Quorum(quorum) = response else { return None };
    Some(quorum)
}
