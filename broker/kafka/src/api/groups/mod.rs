//! Groups. Each belongs to a partition of `__consumer_offsets`, whose leader is the group's coordinator.

pub(super) mod admin;
pub(super) mod classic;
pub(super) mod consumer;
pub(super) mod coordinator;
pub(super) mod describe_lags;
pub(super) mod failed_records;
pub mod lag;
pub(super) mod offsets;
pub(super) mod rebalances;
mod resets;
pub(super) mod share;
pub(super) mod share_offsets;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::group::{Reply, Request};
use highwater_core::internal_topics::OFFSETS_TOPIC;
use highwater_core::machine::Machine;
use highwater_core::typed_request::{AnyRequest, FromReply, TypedRequest};
use highwater_node::{Replica, ReplicaError, TypedReply, coordinator_partition};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_services::base::actions::Actions;
use highwater_services::base::memory::Growth;
use highwater_services::security::access::Resource;

use super::leaders::leaderless::has_majority;
use super::request::RequestContext;

const WAITING_MEMBER_PAUSE: Duration = Duration::from_millis(500);

/// A group coordinator's pending reply of the type `T`, or why the request was not submitted.
type PendingReply<T> = Result<TypedReply<Reply, T>, ErrorCode>;

/// Submits a request to a group's coordinator.
fn submit<R: TypedRequest<Request>>(
    context: &RequestContext,
    group_id: &str,
    request: R,
    actions: &mut Actions,
) -> PendingReply<R::Reply> {
    let server = &context.server;
    let image = server.image();
    if image.is_restoring() {
        // The group may not have its offsets yet, and its consumers would reset.
        return Err(ErrorCode::CoordinatorNotAvailable);
    }
    let topic = image.topic(OFFSETS_TOPIC).ok_or(ErrorCode::NotCoordinator)?;
    let coordinator =
        server.node().group(topic.id, coordinator_partition(topic, group_id)).ok_or(ErrorCode::NotCoordinator)?;
    submit_to(context, &coordinator, request, actions)
}

/// Submits a request to a coordinator on this node.
pub(super) fn submit_to<M: Machine<Request: AnyRequest>, R: TypedRequest<M::Request>>(
    context: &RequestContext,
    coordinator: &Arc<Replica<M>>,
    request: R,
    actions: &mut Actions,
) -> Result<TypedReply<M::Reply, R::Reply>, ErrorCode> {
    check_serving(context, coordinator)?;
    Ok(coordinator.ask(request, context.server.clock(), actions))
}

/// Checks that a coordinator on this node can take requests.
fn check_serving<M: Machine>(context: &RequestContext, coordinator: &Arc<Replica<M>>) -> Result<(), ErrorCode> {
    if coordinator.serving().is_none() {
        let topic = coordinator.key().topic_id;
        let partition = coordinator.key().partition;
        let leader = context.server.node().leader(topic, partition).map(|leader| leader.node_id);
        return Err(match leader {
            _ if coordinator.is_offline() => ErrorCode::CoordinatorNotAvailable,
            Some(leader) if leader != context.server.node().identity().node_id => ErrorCode::NotCoordinator,
            // Without a majority, the coordinator cannot load, and clients should not wait for it.
            _ if !has_majority(&context.server, &context.server.image(), topic, partition) => {
                ErrorCode::CoordinatorNotAvailable
            }
            _ => ErrorCode::CoordinatorLoadInProgress,
        });
    }
    Ok(())
}

/// Waits for a coordinator's reply, or for an error.
pub(super) async fn coordinator_reply<Any, T: FromReply<Any>>(
    waiting: Result<TypedReply<Any, T>, ErrorCode>,
) -> Result<T, ErrorCode> {
    waiting?.await.map_err(|refusal| match refusal {
        ReplicaError::NotLeader { .. } | ReplicaError::Closing => ErrorCode::NotCoordinator,
        ReplicaError::Offline { .. }
        | ReplicaError::DiskFull { .. }
        | ReplicaError::JournalFull
        | ReplicaError::NoMemory => ErrorCode::CoordinatorNotAvailable,
    })
}

/// Checks that the client may use a group, and rejects empty group ids, which groups with members cannot have.
fn check_group(context: &RequestContext, operation: Operation, group_id: &str) -> Result<(), ErrorCode> {
    context.require(operation, Resource::Group(group_id))?;
    if group_id.is_empty() { Err(ErrorCode::InvalidGroupId) } else { Ok(()) }
}

/// Checks that there is enough memory to add another group to a response. If not, returns a retriable error, so that
/// the client asks again for the remaining groups.
fn check_growth(growth: &mut Growth) -> Result<(), ErrorCode> {
    growth.check().map_err(|_| ErrorCode::CoordinatorLoadInProgress)
}

/// Removes duplicate groups from the list in a request, and keeps the first occurrence of each.
fn distinct<T>(groups: Vec<T>, id: impl Fn(&T) -> String) -> impl Iterator<Item = T> {
    let mut seen = BTreeSet::new();
    groups.into_iter().filter(move |group| seen.insert(id(group)))
}

/// Delays a heartbeat response with COORDINATOR_LOAD_IN_PROGRESS, which a member gets while its group waits for memory.
/// Otherwise the Java client would retry hundreds of times a second.
async fn pace_waiting_member(error_code: i16) {
    if error_code == ErrorCode::CoordinatorLoadInProgress.number() {
        tokio::time::sleep(WAITING_MEMBER_PAUSE).await;
    }
}
