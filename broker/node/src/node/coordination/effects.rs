//! Carries the effects of machines to other partitions, on this node or another, and brings back the answers.
//!
//! The node does not remember what it has sent. The machine repeats an effect that gets lost: a producer sends its
//! batch again, and a coordinator sends its markers again every second.

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use futures_util::future::join_all;
use highwater_core::controller::image::{Image, Topic};
use highwater_core::effect::{Effect, ListedPartition, Verify, WriteMarkers};
use highwater_core::group::{self, partition_of};
use highwater_core::internal_topics::TRANSACTIONS_TOPIC;
use highwater_core::queue::StoreRequest;
use highwater_core::{data, txn};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::PartitionId;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::node::coordination::queues::{self, NodeQueues};
use crate::node::local::LocalNode;
use crate::peer::effects::PendingEffect;
use crate::peer::messages::{
    PeerRequest, PeerResponse, VerifyRequest, VerifyResponse, WriteMarkersRequest, WriteMarkersResponse,
};
use crate::peer::requests::OutgoingRequest;

/// A response that waits for replicas.
pub(crate) type PendingResponse = Pin<Box<dyn Future<Output = PeerResponse> + Send>>;

/// What this node knows about the leader of a partition that takes part in a transaction.
enum Whereabouts {
    /// The node with this id leads the partition.
    LedBy(i32),
    /// The partition's topic was deleted.
    Deleted,
    /// The partition has no known leader at the moment.
    Unknown,
}

/// Returns the partition of the coordinator's topic that a transactional id belongs to.
pub fn coordinator_partition(topic: &Topic, transactional_id: &str) -> i32 {
    partition_of(transactional_id, i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX))
}

/// Delivers the pending effects of machines, and returns the requests that the caller has to send. A request may be
/// addressed to this node itself.
pub(crate) fn take_requests(
    local: &LocalNode,
    queues: &NodeQueues,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> Vec<OutgoingRequest> {
    let mut pending_effects = local.context.pending_effects.take();
    while !pending_effects.is_empty() {
        let mut to_store = Vec::new();
        for effect in pending_effects {
            deliver_effect(local, queues, effect, &mut to_store, clock, outbox);
        }
        if !to_store.is_empty() {
            queues::send_to_coordinators(local, to_store, outbox);
        }
        pending_effects = local.context.pending_effects.take();
    }
    local.context.requests.take()
}

/// Asks the transaction coordinator on this node whether a partition belongs to a transaction, or to add it.
pub(crate) fn verify_partition(
    local: &LocalNode,
    request: &VerifyRequest,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> PendingResponse {
    let image = local.image();
    let coordinator = image
        .topic(TRANSACTIONS_TOPIC)
        .and_then(|topic| local.replicas.txn(topic.id, coordinator_partition(topic, &request.transactional_id)));
    let Some(coordinator) = coordinator else {
        return Box::pin(async { PeerResponse::Verified(VerifyResponse::new(Err(ErrorCode::NotCoordinator))) });
    };

    let id = request.transactional_id.as_str().into();
    let producer = request.producer();
    let partition = request.listed_partition();
    let reply = if request.adds {
        let add = txn::requests::Add { id, producer, partitions: vec![partition], renews_epoch: true };
        coordinator.ask(add, clock, outbox)
    } else {
        let verify = txn::requests::Verify { id, producer, partition: (partition.topic_id, partition.partition) };
        coordinator.ask(verify, clock, outbox)
    };

    Box::pin(async move {
        let answer = reply.await.unwrap_or(Err(ErrorCode::NotCoordinator));
        PeerResponse::Verified(VerifyResponse::new(answer))
    })
}

/// Ends a transaction in partitions that are led here.
pub(crate) fn write_markers(
    local: &LocalNode,
    request: &WriteMarkersRequest,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> PendingResponse {
    let marker = request.marker();
    let mut pending: Vec<Pin<Box<dyn Future<Output = Option<PartitionId>> + Send>>> = Vec::new();
    for partition in request.partitions() {
        if let Some(replica) = local.replicas.data(partition.0, partition.1) {
            let reply = replica.submit(data::Request::WriteMarker(marker), clock, outbox);
            pending.push(Box::pin(async move { reply.await.is_ok().then_some(partition) }));
        } else if let Some(replica) = local.replicas.group(partition.0, partition.1) {
            let reply = replica.submit(group::Request::WriteMarker(marker), clock, outbox);
            pending.push(Box::pin(async move { reply.await.is_ok().then_some(partition) }));
        }
    }
    Box::pin(async move {
        let done = join_all(pending).await.into_iter().flatten().collect();
        PeerResponse::MarkersWritten(WriteMarkersResponse::new(done))
    })
}

/// Delivers a machine's effect, or the answer to one. Loads and saves of queues are added to `to_store` instead, so
/// that they can be sent together.
fn deliver_effect(
    local: &LocalNode,
    queues: &NodeQueues,
    effect: PendingEffect,
    to_store: &mut Vec<StoreRequest>,
    clock: Clock,
    outbox: &mut dyn Outbox,
) {
    match effect {
        PendingEffect::Effect(from, Effect::Verify(verify)) => ask_coordinator(local, from, &verify, outbox),
        PendingEffect::Effect(from, Effect::WriteMarkers(markers)) => send_markers(local, from, markers, outbox),
        PendingEffect::Effect(_, Effect::LogAbort(id, reason)) => {
            tracing::info!(transactional_id = &*id, reason, "aborted a transaction")
        }
        PendingEffect::Effect(_, Effect::StoreQueue(request)) => to_store.push(request),
        PendingEffect::Effect(_, Effect::QueuesReplaced(ids)) => {
            queues::tell_leaders(local, ids, PeerRequest::QueuesReplaced, outbox)
        }
        PendingEffect::Effect(_, Effect::DeadLettersWait(ids)) => {
            queues::tell_leaders(local, ids, PeerRequest::DeadLettersWait, outbox)
        }
        PendingEffect::Effect(_, Effect::WriteDeadLetters(id, origin)) => queues.note_dead_letters(id, origin, outbox),
        PendingEffect::Effect(_, Effect::LogFullQueue(id)) => queues::log_full_queue(local, &id),
        PendingEffect::Effect(_, Effect::LogStuckKey(id, offset)) => queues::log_stuck_key(local, &id, offset),
        PendingEffect::Effect(_, Effect::CountDropped(id, reason, records)) => {
            queues.count_dropped(local, &id, reason, records, clock.now)
        }
        PendingEffect::QueueStored(id, fence, answer) => queues.queue_stored(local, id, fence, answer, clock, outbox),
        // If these replicas no longer lead, their successors ask again.
        PendingEffect::Verified((topic_id, partition), producer, verification, answer) => {
            if let Some(replica) = local.replicas.data(topic_id, partition) {
                drop(replica.submit(data::Request::Verified { producer, verification, answer }, clock, outbox));
            } else if let Some(replica) = local.replicas.group(topic_id, partition) {
                drop(replica.submit(group::Request::Verified { producer, verification, answer }, clock, outbox));
            }
        }
        PendingEffect::MarkersWritten((topic_id, partition), id, decision, partitions) => {
            if let Some(replica) = local.replicas.txn(topic_id, partition) {
                drop(replica.submit(txn::Request::MarkersWritten { id, decision, partitions }, clock, outbox));
            }
        }
    }
}

fn ask_coordinator(local: &LocalNode, from: PartitionId, verify: &Verify, outbox: &mut dyn Outbox) {
    let Some(replica) = local.replicas.partition(from.0, from.1) else { return };
    // The replica exists, so its topic was created at this index or before.
    let listed_at = local.image_index();
    let image = local.image();
    let coordinator = image
        .topic(TRANSACTIONS_TOPIC)
        .and_then(|topic| local.leader(topic.id, coordinator_partition(topic, &verify.transactional_id)));

    let producer = verify.producer;
    let verification = verify.verification;
    let Some(coordinator) = coordinator else {
        let answer = Err(ErrorCode::CoordinatorNotAvailable);
        local.context.pending_effects.push(PendingEffect::Verified(from, producer, verification, answer), outbox);
        return;
    };

    let context = Arc::clone(&local.context);
    let request = PeerRequest::Verify(VerifyRequest::new(replica.key(), verify, listed_at));
    let handler = move |response: Option<PeerResponse>, outbox: &mut dyn Outbox| {
        let answer = match response {
            Some(PeerResponse::Verified(response)) => response.answer(),
            _ => Err(ErrorCode::CoordinatorNotAvailable),
        };
        context.pending_effects.push(PendingEffect::Verified(from, producer, verification, answer), outbox);
    };
    local.context.requests.send(coordinator.node_id, request, Box::new(handler), outbox);
}

/// Sends a transaction's markers, with one request for each node that leads some of its partitions. The coordinator
/// repeats those without a known leader.
fn send_markers(local: &LocalNode, from: PartitionId, markers: WriteMarkers, outbox: &mut dyn Outbox) {
    let WriteMarkers { transactional_id, marker, partitions } = markers;
    // The index comes first, so that the image is at least as new as it says (transaction rule 16).
    let known_index = local.controller().published_index().map_or(0, |index| index.0);
    let image = local.image();

    let mut by_node: BTreeMap<i32, Vec<PartitionId>> = BTreeMap::new();
    let mut deleted = Vec::new();
    for listed in &partitions {
        let partition = (listed.topic_id, listed.partition);
        match find_partition(local, listed, &image, known_index) {
            Whereabouts::LedBy(node_id) => by_node.entry(node_id).or_default().push(partition),
            Whereabouts::Deleted => deleted.push(partition),
            Whereabouts::Unknown => {}
        }
    }

    if !deleted.is_empty() {
        let effect = PendingEffect::MarkersWritten(from, Arc::clone(&transactional_id), marker.decision, deleted);
        local.context.pending_effects.push(effect, outbox);
    }
    for (node_id, partitions) in by_node {
        let context = Arc::clone(&local.context);
        let id = Arc::clone(&transactional_id);
        let handler = move |response: Option<PeerResponse>, outbox: &mut dyn Outbox| {
            if let Some(PeerResponse::MarkersWritten(response)) = response {
                let effect = PendingEffect::MarkersWritten(from, id, marker.decision, response.done());
                context.pending_effects.push(effect, outbox);
            }
        };
        let request = PeerRequest::WriteMarkers(WriteMarkersRequest::new(&marker, partitions.into_iter()));
        local.context.requests.send(node_id, request, Box::new(handler), outbox);
    }
}

/// Finds the leader of a partition by its topic's id. A missing topic counts as deleted only if the image, at
/// `known_index`, is at least as new as the image that listed the topic. Another topic of the same name does not count.
fn find_partition(local: &LocalNode, listed: &ListedPartition, image: &Image, known_index: u64) -> Whereabouts {
    let mut is_new_enough = known_index >= listed.listed_at;
    if planted!(OldImageBelieved) {
        is_new_enough = true;
    }

    let leader = local.leader(listed.topic_id, listed.partition);
    let mut is_deleted = is_new_enough && image.topic_by_id(listed.topic_id).is_none();
    if planted!(DeletedTopicAwaited) && leader.is_some() {
        is_deleted = false;
    }
    if planted!(LeaderlessCountsAsDeleted) && leader.is_none() {
        is_deleted = true;
    }

    // Deletion counts first, because a leader's announcement may arrive after it (transaction rule 16).
    if is_deleted {
        return Whereabouts::Deleted;
    }
    leader.map_or(Whereabouts::Unknown, |leader| Whereabouts::LedBy(leader.node_id))
}
