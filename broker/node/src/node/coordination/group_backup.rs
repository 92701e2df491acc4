//! Reads and sets the offsets of all groups of a coordinator, on whichever node it leads.

use highwater_core::group::{Restored, SavedGroup, requests};
use highwater_core::internal_topics::OFFSETS_TOPIC;
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::node::coordination::effects::PendingResponse;
use crate::node::local::LocalNode;
use crate::peer::groups::{GroupsRequest, GroupsResponse};
use crate::peer::messages::{PeerRequest, PeerResponse};

/// Asks the leader of a partition of `__consumer_offsets` to read or set the offsets of its groups. Resolves to `None`
/// without a complete answer; the caller then retries.
pub(crate) fn ask_about_groups(
    local: &LocalNode,
    request: GroupsRequest,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> impl Future<Output = Option<GroupsResponse>> + Send + use<> {
    let leader = local.image().topic(OFFSETS_TOPIC).and_then(|topic| local.leader(topic.id, request.partition));
    let pending: PendingResponse = match leader.filter(|leader| leader.node_id != local.node_id()) {
        Some(leader) => {
            let reply = local.ask_leader(leader, PeerRequest::Groups(request), Some, outbox);
            Box::pin(async { reply.await.unwrap_or_else(|_| PeerResponse::Groups(GroupsResponse::default())) })
        }
        None => answer_about_groups(local, request, clock, outbox),
    };
    async move {
        let PeerResponse::Groups(response) = pending.await else { return None };
        response.is_complete.then_some(response)
    }
}

/// Submits a request for reading or setting groups' offsets to a coordinator on this node.
pub(crate) fn answer_about_groups(
    local: &LocalNode,
    GroupsRequest { partition, restored, copied, resumed, topic_ids, origins_of }: GroupsRequest,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> PendingResponse {
    let Some(coordinator) =
        local.image().topic(OFFSETS_TOPIC).and_then(|topic| local.replicas.group(topic.id, partition))
    else {
        return Box::pin(async { PeerResponse::Groups(GroupsResponse::default()) });
    };

    let mut origins = None;
    let mut backup = None;
    if !origins_of.is_empty() {
        origins = Some(coordinator.ask(requests::DescribeOrigins(origins_of), clock, outbox));
    } else if !topic_ids.is_empty() {
        let topic_ids = topic_ids.iter().filter_map(|id| Uuid::from_slice(id).ok()).collect();
        backup = Some(coordinator.ask(requests::BackUpTopics(topic_ids), clock, outbox));
    } else if restored.is_empty() && copied.is_empty() && resumed.is_empty() {
        backup = Some(coordinator.ask(requests::BackUp, clock, outbox));
    }

    let mut replies = Vec::new();
    for group in restored {
        replies.push((group.id.clone(), coordinator.ask(requests::Restore(group), clock, outbox)));
    }
    for group in resumed {
        replies.push((group.id.clone(), coordinator.ask(requests::Resume(group), clock, outbox)));
    }
    for group in copied {
        replies.push((group.id.clone(), coordinator.ask(requests::Copy(group), clock, outbox)));
    }

    Box::pin(async move {
        let mut response = GroupsResponse { is_complete: true, ..GroupsResponse::default() };
        if let Some(reply) = origins {
            let origins = reply.await;
            response.is_complete = origins.is_ok();
            for (id, origin) in origins.unwrap_or_default() {
                response.groups.push(SavedGroup { id, share_origin: Some(origin.into()), offsets: Vec::new() });
            }
        }
        if let Some(reply) = backup {
            match reply.await {
                Ok(groups) => response.groups = groups,
                Err(_) => response.is_complete = false,
            }
        }
        for (id, reply) in replies {
            match reply.await {
                Ok(Restored::Done) => {}
                Ok(Restored::Taken) => response.taken.push(id),
                Ok(Restored::Moved) => response.moved.push(id),
                _ => response.is_complete = false,
            }
        }
        PeerResponse::Groups(response)
    })
}
