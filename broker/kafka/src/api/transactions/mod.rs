//! Transactions: InitProducerId (key 22) with a transactional id, AddPartitionsToTxn (24), AddOffsetsToTxn (25) and EndTxn (26).
//!
//! Clients follow one of two protocols. With the newer one (EndTxn 5, Produce 12), a producer gets a new epoch with every
//! transaction, and the leader of a partition adds it to the transaction. With the older one, the client adds partitions
//! before it writes to them.

mod abort;
pub(super) mod describe;
pub(super) mod markers;
pub(crate) mod producers;

use std::sync::Arc;

use highwater_core::controller::image::Image;
use highwater_core::effect::ListedPartition;
use highwater_core::internal_topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use highwater_core::producer::ProducerIdAndEpoch;
use highwater_core::txn::{ProducerReply, RECONNECT, Reply, Request, requests};
use highwater_core::typed_request::{FromReply, TypedRequest};
use highwater_node::coordinator_partition;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::add_partitions_to_txn_request::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use highwater_protocol::message::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult,
};
use highwater_protocol::message::{
    AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    EndTxnRequest, EndTxnResponse, InitProducerIdRequest, InitProducerIdResponse,
};
use highwater_protocol::records::marker::Marker;
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;

use self::producers::{init_failed, next_id};
use super::groups::coordinator::create_topic;
use super::groups::{coordinator_reply, submit_to};
use super::request::{Answer, RequestContext};

/// First version of EndTxn whose answer brings a new epoch.
const END_RENEWS_EPOCH: i16 = 5;
/// First version of AddPartitionsToTxn with several transactions, which brokers send each other.
const ADD_FOR_BROKERS: i16 = 4;
/// The first versions that know PRODUCER_FENCED. Before, clients get INVALID_PRODUCER_EPOCH.
const INIT_KNOWS_FENCED: i16 = 4;
const ADD_KNOWS_FENCED: i16 = 2;
const END_KNOWS_FENCED: i16 = 2;

/// Replaces PRODUCER_FENCED with INVALID_PRODUCER_EPOCH if the request's version is below `knows_fenced`, the first one
/// that supports it.
fn known_code(code: ErrorCode, version: i16, knows_fenced: i16) -> ErrorCode {
    if code == ErrorCode::ProducerFenced && version < knows_fenced { ErrorCode::InvalidProducerEpoch } else { code }
}

/// Submits a request to the coordinator of a transactional id on this node, and waits for its reply.
async fn ask<T: FromReply<Reply> + Send + 'static>(
    context: &RequestContext,
    id: &str,
    request: impl TypedRequest<Request, Reply = Result<T, ErrorCode>>,
) -> Result<T, ErrorCode> {
    let pending = {
        let image = context.server.image();
        let topic = image.topic(TRANSACTIONS_TOPIC).ok_or(ErrorCode::NotCoordinator)?;
        let coordinator = context.server.node().txn(topic.id, coordinator_partition(topic, id));
        let mut actions = Actions::default();
        let request = requests::on_connection(context.client.connection, request);
        let pending = submit_to(context, &coordinator.ok_or(ErrorCode::NotCoordinator)?, request, &mut actions);
        actions.run(context.server.cluster().notifiers());
        pending
    };
    coordinator_reply(pending).await?
}

/// Submits a request to the coordinator of a transactional id, and returns the producer id and epoch that the client
/// has to use from now on. If the coordinator needs a new producer id, this allocates one, passes it to `request`, and
/// submits that again.
async fn ask_for_producer<R: TypedRequest<Request, Reply = Result<ProducerReply, ErrorCode>>>(
    context: &RequestContext,
    id: &str,
    request: impl Fn(Option<i64>) -> R,
) -> Result<ProducerIdAndEpoch, ErrorCode> {
    let mut unused_id = None;
    loop {
        match ask(context, id, request(unused_id)).await? {
            ProducerReply::Producer(producer) => return Ok(producer),
            ProducerReply::NeedsProducerId => unused_id = Some(next_id(context).await?),
        }
    }
}

/// Handles an InitProducerId request with a transactional id. The client's permission for that id must have been
/// checked.
pub(super) fn init(context: &RequestContext, id: String, request: &InitProducerIdRequest) -> Answer {
    let producer = (request.producer_id >= 0)
        .then_some(ProducerIdAndEpoch { id: request.producer_id, epoch: request.producer_epoch });
    let timeout_ms = request.transaction_timeout_ms;
    let context_later = context.clone();
    context.respond_later(async move {
        let abort = if producer.is_none() { abort::AbortReport::of(&context_later, &id).await } else { None };
        let request = |unused_id| requests::Init { id: id.as_str().into(), timeout_ms, producer, unused_id };
        let reply = ask_for_producer(&context_later, &id, request).await;
        if let Some(abort) = abort {
            abort.finish(reply.as_ref().err().copied().unwrap_or(ErrorCode::None));
        }
        match reply {
            Ok(ProducerIdAndEpoch { id, epoch }) => {
                InitProducerIdResponse { producer_id: id, producer_epoch: epoch, ..Default::default() }
            }
            Err(code) => init_failed(known_code(code, context_later.version, INIT_KNOWS_FENCED)),
        }
    })
}

pub(crate) fn end(context: &RequestContext, request: EndTxnRequest, _: &mut Actions) -> Answer {
    let failed = |code: ErrorCode| EndTxnResponse { error_code: code.number(), ..EndTxnResponse::default() };
    let id = request.transactional_id;
    if let Err(code) = context.require(Operation::Write, Resource::TransactionalId(&id)) {
        return context.respond(&failed(code));
    }
    if id.is_empty() {
        return context.respond(&failed(ErrorCode::InvalidRequest));
    }
    let renews_epoch = context.version >= END_RENEWS_EPOCH;
    let producer = ProducerIdAndEpoch { id: request.producer_id, epoch: request.producer_epoch };
    let result = if request.committed { Marker::Commit } else { Marker::Abort };
    let context_later = context.clone();
    context.respond_or_reconnect(async move {
        let end = |unused_id| requests::End { id: id.as_str().into(), producer, result, renews_epoch, unused_id };
        Some(match ask_for_producer(&context_later, &id, end).await {
            Ok(ProducerIdAndEpoch { id, epoch }) if renews_epoch => {
                EndTxnResponse { producer_id: id, producer_epoch: epoch, ..EndTxnResponse::default() }
            }
            Ok(_) => EndTxnResponse::default(),
            Err(RECONNECT) => return None,
            Err(code) => failed(known_code(code, context_later.version, END_KNOWS_FENCED)),
        })
    })
}

pub(crate) fn add_partitions(context: &RequestContext, request: AddPartitionsToTxnRequest, _: &mut Actions) -> Answer {
    let is_from_broker = context.version >= ADD_FOR_BROKERS;
    if is_from_broker && let Err(code) = context.require(Operation::ClusterAction, Resource::Cluster) {
        return context.respond(&AddPartitionsToTxnResponse { error_code: code.number(), ..Default::default() });
    }
    let context_later = context.clone();
    context.respond_or_reconnect(async move {
        if !is_from_broker {
            let transaction = AddPartitionsToTxnTransaction {
                transactional_id: request.v3_and_below_transactional_id,
                producer_id: request.v3_and_below_producer_id,
                producer_epoch: request.v3_and_below_producer_epoch,
                topics: request.v3_and_below_topics,
                ..Default::default()
            };
            let results_by_topic_v3_and_below = add_to_one(&context_later, &transaction, false).await?;
            return Some(AddPartitionsToTxnResponse { results_by_topic_v3_and_below, ..Default::default() });
        }
        let mut results_by_transaction = Vec::new();
        for transaction in request.transactions {
            results_by_transaction.push(AddPartitionsToTxnResult {
                topic_results: add_to_one(&context_later, &transaction, true).await?,
                transactional_id: transaction.transactional_id,
            });
        }
        Some(AddPartitionsToTxnResponse { results_by_transaction, ..Default::default() })
    })
}

/// Adds partitions to one transaction, or verifies that they are there. If one of them cannot be added, none is. Returns `None`
/// if the client has to reconnect.
async fn add_to_one(
    context: &RequestContext,
    transaction: &AddPartitionsToTxnTransaction,
    is_from_broker: bool,
) -> Option<Vec<AddPartitionsToTxnTopicResult>> {
    // Read the image first: all its topics were then created at this index or before.
    let image = context.server.image();
    let listed_at = context.server.node().image_index();
    let id = &transaction.transactional_id;
    let require =
        |resource: Resource<'_>| if is_from_broker { Ok(()) } else { context.require(Operation::Write, resource) };
    let allowed = require(Resource::TransactionalId(id));
    let look_up = |topic: &AddPartitionsToTxnTopic, partition: i32| {
        allowed?;
        require(Resource::Topic(&topic.name))?;
        find(&image, topic, partition, listed_at)
    };
    let mut partitions = Vec::new();
    let mut has_failed = false;
    for topic in &transaction.topics {
        for partition in &topic.partitions {
            match look_up(topic, *partition) {
                Ok(listed) => partitions.push(listed),
                Err(_) => has_failed = true,
            }
        }
    }
    let code = if has_failed {
        ErrorCode::OperationNotAttempted
    } else {
        decide(context, transaction, partitions).await.err().unwrap_or(ErrorCode::None)
    };
    let code = known_code(code, context.version, ADD_KNOWS_FENCED);
    if code == RECONNECT {
        return None;
    }

    let mut results = Vec::with_capacity(transaction.topics.len());
    for topic in &transaction.topics {
        let partitions = topic.partitions.iter().map(|partition| AddPartitionsToTxnPartitionResult {
            partition_index: *partition,
            partition_error_code: look_up(topic, *partition).err().unwrap_or(code).number(),
        });
        let results_by_partition = partitions.collect();
        results.push(AddPartitionsToTxnTopicResult { name: topic.name.clone(), results_by_partition });
    }
    Some(results)
}

async fn decide(
    context: &RequestContext,
    transaction: &AddPartitionsToTxnTransaction,
    partitions: Vec<ListedPartition>,
) -> Result<(), ErrorCode> {
    let id = &transaction.transactional_id;
    if id.is_empty() {
        return Err(ErrorCode::InvalidRequest);
    }
    let producer = ProducerIdAndEpoch { id: transaction.producer_id, epoch: transaction.producer_epoch };
    let shared: Arc<str> = id.as_str().into();
    if !transaction.verify_only {
        let request = requests::Add { id: shared, producer, partitions, renews_epoch: false };
        return ask(context, id, request).await.map(drop);
    }
    for named in partitions {
        let partition = (named.topic_id, named.partition);
        ask(context, id, requests::Verify { id: Arc::clone(&shared), producer, partition }).await?;
    }
    Ok(())
}

fn find(
    image: &Image,
    topic: &AddPartitionsToTxnTopic,
    partition: i32,
    listed_at: u64,
) -> Result<ListedPartition, ErrorCode> {
    let known = image.topic(&topic.name).ok_or(ErrorCode::UnknownTopicOrPartition)?;
    // Its partitions take no markers, so the transaction would never end.
    if topic.name == TRANSACTIONS_TOPIC {
        return Err(ErrorCode::InvalidTopicException);
    }
    let is_there = usize::try_from(partition).is_ok_and(|partition| partition < known.partitions.len());
    if !is_there {
        return Err(ErrorCode::UnknownTopicOrPartition);
    }
    Ok(ListedPartition { topic: topic.name.as_str().into(), topic_id: known.id, partition, listed_at })
}

/// Adds the partition of `__consumer_offsets` that a group belongs to, for clients of the older protocol.
pub(crate) fn add_offsets(context: &RequestContext, request: AddOffsetsToTxnRequest, _: &mut Actions) -> Answer {
    let response = |code: ErrorCode| AddOffsetsToTxnResponse { error_code: code.number(), throttle_time_ms: 0 };
    let allowed = context
        .require(Operation::Write, Resource::TransactionalId(&request.transactional_id))
        .and_then(|()| context.require(Operation::Read, Resource::Group(&request.group_id)));
    if let Err(code) = allowed {
        return context.respond(&response(code));
    }
    let context_later = context.clone();
    context.respond_or_reconnect(async move {
        if context_later.server.image().topic(OFFSETS_TOPIC).is_none() {
            create_topic(&context_later.server, OFFSETS_TOPIC).await;
        }
        let image = context_later.server.image();
        let listed_at = context_later.server.node().image_index();
        let Some(topic) = image.topic(OFFSETS_TOPIC) else { return Some(response(ErrorCode::CoordinatorNotAvailable)) };
        let partition = ListedPartition {
            topic: OFFSETS_TOPIC.into(),
            topic_id: topic.id,
            partition: coordinator_partition(topic, &request.group_id),
            listed_at,
        };
        let transaction = AddPartitionsToTxnTransaction {
            transactional_id: request.transactional_id,
            producer_id: request.producer_id,
            producer_epoch: request.producer_epoch,
            ..Default::default()
        };
        let code = decide(&context_later, &transaction, vec![partition]).await.err().unwrap_or(ErrorCode::None);
        (code != RECONNECT).then(|| response(known_code(code, context_later.version, ADD_KNOWS_FENCED)))
    })
}
