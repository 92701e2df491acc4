//! Sends requests to the controller's leader, on this node or another, and submits the requests of other nodes to the
//! controller's replica here.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use highwater_core::controller::features::BASE_LEVEL;
use highwater_core::controller::registration::Registration;
use highwater_core::controller::{AvoidedNodes, Reply as Controlled, Request, forward};
use highwater_core::typed_request::TypedRequest;
use highwater_protocol::error_code::ErrorCode;
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::error::ReplicaError;
use crate::node::local::LocalNode;
use crate::node::space::full_disks;
use crate::peer::messages::{PeerRequest, PeerResponse};
use crate::replica::replies::Reply;
use crate::replica::typed_reply::TypedReply;

/// Sends a command to the controller's leader, and returns its reply in the type that the command declares. If
/// there is no leader, the command is rejected and the caller retries.
pub(super) fn ask_controller<R: TypedRequest<Request>>(
    local: &LocalNode,
    request: R,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> TypedReply<Controlled, R::Reply> {
    TypedReply::new(send_to_controller(local, request.into_any(), clock, outbox))
}

/// Sends any request to the controller's leader, on this node or another. If there is no leader, the request is
/// rejected and the caller retries.
pub(super) fn send_to_controller(
    local: &LocalNode,
    request: Request,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> Reply<Controlled> {
    match local.leader(Uuid::nil(), 0) {
        Some(leader) if leader.node_id != local.node_id() => {
            let context = Arc::clone(&local.context);
            let read = move |response| {
                let PeerResponse::Controller(controlled) = response else { return None };
                context.controller_commit.fetch_max(controlled.committed, Ordering::AcqRel);
                forward::decode_reply(&controlled.reply).ok()
            };
            local.ask_leader(leader, PeerRequest::Controller(forward::encode(request).into()), read, outbox)
        }
        _ => submit_to_controller(local, request, clock, outbox),
    }
}

/// Returns the nodes that have announced their stop, or are silent.
pub(super) fn absent_nodes(local: &LocalNode) -> Vec<i32> {
    let mut absent = local.context.peers.nodes();
    absent.retain(|node_id| !local.context.heartbeats.can_lead(*node_id));
    if local.is_stopping() {
        absent.push(local.node_id());
    }
    absent
}

/// Submits another node's request to the controller's replica on this node.
pub(super) fn decide_for_peer(
    local: &LocalNode,
    request: &[u8],
    sender: Option<&[i32]>,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> Reply<Controlled> {
    let request = match forward::decode(request, &mut || local.random_id(), local.static_config()) {
        Ok(request) => request,
        Err(error) => {
            tracing::error!(%error, "could not decode a request to the controller");
            return Reply::rejected(ReplicaError::Closing);
        }
    };

    if let Request::RegisterBroker(registration) = &request {
        // Only the leader knows the newest list of nodes.
        if local.controller().serving().is_none() {
            return Reply::rejected(ReplicaError::NotLeader { epoch: local.controller().state().epoch });
        }
        if let Some(message) = why_not_admitted(local, registration, sender) {
            return Reply::ready(Ok(Controlled::Rejected { code: ErrorCode::InvalidRegistration, message }));
        }
    }
    submit_to_controller(local, request, clock, outbox)
}

/// Submits a request to the controller's replica on this node, after passing it the absent and full nodes, on which it
/// should place no new replicas.
fn submit_to_controller(
    local: &LocalNode,
    request: Request,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> Reply<Controlled> {
    let is_level_too_low = local.image().formats_level().is_some_and(|level| level < BASE_LEVEL);
    if is_level_too_low && !request.works_below_base_level() {
        return Reply::rejected(ReplicaError::NotLeader { epoch: local.controller().state().epoch });
    }

    let nodes = local.context.peers.nodes().into_iter().chain([local.node_id()]);
    let full = nodes.filter(|node_id| full_disks::is_full(local, *node_id)).collect();
    let avoided = AvoidedNodes { absent: absent_nodes(local), full };

    local.controller().with_lock(|inner| {
        inner.machine.set_avoided_nodes(avoided);
        inner.machine.set_free_memory(local.context.memory.free_memory(local.node_id()));
    });
    local.controller().submit(request, clock, outbox)
}

/// Returns why another node may not register, if it may not.
fn why_not_admitted(local: &LocalNode, registration: &Registration, sender: Option<&[i32]>) -> Option<String> {
    let Registration { node_id, peer_address, .. } = registration;
    if !is_listed(local, *node_id) {
        return Some(format!(
            "node {node_id} is not in cluster.nodes of node {}, and the cluster does not list it: run `highwater cluster add {node_id}={peer_address}`, and start it again",
            local.node_id()
        ));
    }
    if sender.is_some_and(|ids| !ids.contains(node_id)) {
        return Some(format!("the certificate does not name the host of node {node_id} in cluster.nodes"));
    }
    None
}

/// Whether the configuration or the image names another node. The controller rejects those that were removed.
fn is_listed(local: &LocalNode, node_id: i32) -> bool {
    let is_named = local.options.nodes.contains_key(&node_id) || local.image().operations.nodes.contains_key(&node_id);
    is_named && node_id != local.node_id()
}
