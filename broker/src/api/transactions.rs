//! Transactions: InitProducerId (key 22) with a transactional id, AddPartitionsToTxn (24), AddOffsetsToTxn (25), EndTxn (26),
//! DescribeTransactions (65) and ListTransactions (66).
//!
//! Clients follow one of two protocols. With the newer one (EndTxn 5, Produce 12), a producer gets a new epoch with every
//! transaction, and the leader of a partition adds it to the transaction. With the older one, the client adds partitions
//! before it writes to them.

use std::sync::Arc;

use highwater_core::controller::image::Image;
use highwater_core::effect::{ListedPartition, Pair};
use highwater_core::group::{OFFSETS_TOPIC, compile_regex};
use highwater_core::txn::{Description, Reply, Request, TRANSACTIONS_TOPIC};
use highwater_node::coordinator_partition;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::add_partitions_to_txn_request::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use highwater_protocol::message::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult,
};
use highwater_protocol::message::describe_transactions_response::{TopicData, TransactionState};
use highwater_protocol::message::{
    AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    DescribeTransactionsRequest, DescribeTransactionsResponse, EndTxnRequest, EndTxnResponse, InitProducerIdRequest,
    InitProducerIdResponse, ListTransactionsRequest, ListTransactionsResponse, list_transactions_response,
};
use highwater_protocol::records::marker::Marker;

use super::authorization::Resource;
use super::groups::{coordinator_reply, create_topic, submit_to};
use super::producers::{init_failed, next_id};
use super::{Answer, RequestContext};
use crate::actions::Actions;

/// Why a cluster that is being upgraded rejects transactions.
pub(super) const NO_TRANSACTIONS: &str =
    "transactions need highwater.version 3: upgrade all brokers, then run `highwater cluster upgrade finish`";
/// First version of EndTxn whose answer brings a new epoch.
const END_RENEWS_EPOCH: i16 = 5;
/// First version of AddPartitionsToTxn with several transactions, which brokers send each other.
const ADD_FOR_BROKERS: i16 = 4;
/// The first versions that know PRODUCER_FENCED. Before, clients get INVALID_PRODUCER_EPOCH.
const INIT_KNOWS_FENCED: i16 = 4;
const ADD_KNOWS_FENCED: i16 = 2;
const END_KNOWS_FENCED: i16 = 2;

/// Returns the error code that a client's version knows.
fn known_code(code: ErrorCode, version: i16, knows_fenced: i16) -> ErrorCode {
    if code == ErrorCode::ProducerFenced && version < knows_fenced { ErrorCode::InvalidProducerEpoch } else { code }
}

/// Asks the coordinator of a transactional id. Gives it an unused producer id if it needs one.
async fn ask(context: &RequestContext, id: &str, mut request: Request) -> Result<Reply, ErrorCode> {
    loop {
        let pending = {
            let image = context.shell.image();
            let topic = image.topic(TRANSACTIONS_TOPIC).ok_or(ErrorCode::NotCoordinator)?;
            let coordinator = context.shell.node.txn(topic.id, coordinator_partition(topic, id));
            let mut actions = Actions::default();
            let pending =
                submit_to(context, &coordinator.ok_or(ErrorCode::NotCoordinator)?, request.clone(), &mut actions);
            actions.run(&context.shell.notifiers);
            pending
        };
        match coordinator_reply(pending).await? {
            Reply::NeedsProducerId => {
                let new_id = Some(next_id(context).await?);
                if let Request::Init { unused_id, .. } | Request::End { unused_id, .. } = &mut request {
                    *unused_id = new_id;
                }
            }
            Reply::Rejected(code) => return Err(code),
            reply => return Ok(reply),
        }
    }
}

/// InitProducerId with a transactional id that the client may use.
pub(super) fn init(context: &RequestContext, id: String, request: &InitProducerIdRequest) -> Answer {
    let producer =
        (request.producer_id >= 0).then_some(Pair { id: request.producer_id, epoch: request.producer_epoch });
    let timeout_ms = request.transaction_timeout_ms;
    let context_later = context.clone();
    context.respond_later(async move {
        let request = Request::Init { id: id.as_str().into(), timeout_ms, producer, unused_id: None };
        match ask(&context_later, &id, request).await {
            Ok(Reply::Producer(Pair { id, epoch })) => {
                InitProducerIdResponse { producer_id: id, producer_epoch: epoch, ..Default::default() }
            }
            Ok(other) => unreachable!("unexpected reply to InitProducerId: {other:?}"),
            Err(code) => init_failed(known_code(code, context_later.version, INIT_KNOWS_FENCED)),
        }
    })
}

pub(crate) fn end(context: &RequestContext, request: EndTxnRequest) -> Answer {
    let failed = |code: ErrorCode| EndTxnResponse { error_code: code.number(), ..EndTxnResponse::default() };
    let id = request.transactional_id;
    if let Err(code) = context.require(Operation::Write, Resource::TransactionalId(&id)) {
        return context.respond(&failed(code));
    }
    if id.is_empty() {
        return context.respond(&failed(ErrorCode::InvalidRequest));
    }
    let renews_epoch = context.version >= END_RENEWS_EPOCH;
    let end = Request::End {
        id: id.as_str().into(),
        producer: Pair { id: request.producer_id, epoch: request.producer_epoch },
        result: if request.committed { Marker::Commit } else { Marker::Abort },
        renews_epoch,
        unused_id: None,
    };
    let context_later = context.clone();
    context.respond_later(async move {
        match ask(&context_later, &id, end).await {
            Ok(Reply::Ended(Pair { id, epoch })) if renews_epoch => {
                EndTxnResponse { producer_id: id, producer_epoch: epoch, ..EndTxnResponse::default() }
            }
            Ok(Reply::Ended(_)) => EndTxnResponse::default(),
            Ok(other) => unreachable!("unexpected reply to EndTxn: {other:?}"),
            Err(code) => failed(known_code(code, context_later.version, END_KNOWS_FENCED)),
        }
    })
}

pub(crate) fn add_partitions(context: &RequestContext, request: AddPartitionsToTxnRequest) -> Answer {
    let is_from_broker = context.version >= ADD_FOR_BROKERS;
    if is_from_broker && let Err(code) = context.require(Operation::ClusterAction, Resource::Cluster) {
        return context.respond(&AddPartitionsToTxnResponse { error_code: code.number(), ..Default::default() });
    }
    let context_later = context.clone();
    context.respond_later(async move {
        if !is_from_broker {
            let transaction = AddPartitionsToTxnTransaction {
                transactional_id: request.v3_and_below_transactional_id,
                producer_id: request.v3_and_below_producer_id,
                producer_epoch: request.v3_and_below_producer_epoch,
                topics: request.v3_and_below_topics,
                ..Default::default()
            };
            let results_by_topic_v3_and_below = add_to_one(&context_later, &transaction, false).await;
            return AddPartitionsToTxnResponse { results_by_topic_v3_and_below, ..Default::default() };
        }
        let mut results_by_transaction = Vec::new();
        for transaction in request.transactions {
            results_by_transaction.push(AddPartitionsToTxnResult {
                topic_results: add_to_one(&context_later, &transaction, true).await,
                transactional_id: transaction.transactional_id,
            });
        }
        AddPartitionsToTxnResponse { results_by_transaction, ..Default::default() }
    })
}

/// Adds partitions to one transaction, or verifies that they are there. If one of them cannot be added, none is.
async fn add_to_one(
    context: &RequestContext,
    transaction: &AddPartitionsToTxnTransaction,
    is_from_broker: bool,
) -> Vec<AddPartitionsToTxnTopicResult> {
    // Read the image first: all its topics were then created at this index or before.
    let image = context.shell.image();
    let listed_at = context.shell.node.image_index();
    let id = &transaction.transactional_id;
    let require =
        |resource: Resource<'_>| if is_from_broker { Ok(()) } else { context.require(Operation::Write, resource) };
    let allowed = require(Resource::TransactionalId(id));
    let found = |topic: &AddPartitionsToTxnTopic, partition: i32| {
        allowed?;
        require(Resource::Topic(&topic.name))?;
        find(&image, topic, partition, listed_at)
    };
    let mut partitions = Vec::new();
    let mut has_failed = false;
    for topic in &transaction.topics {
        for partition in &topic.partitions {
            match found(topic, *partition) {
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
    let result = |topic: &AddPartitionsToTxnTopic| {
        let one = |partition: &i32| AddPartitionsToTxnPartitionResult {
            partition_index: *partition,
            partition_error_code: found(topic, *partition).err().unwrap_or(code).number(),
        };
        AddPartitionsToTxnTopicResult {
            name: topic.name.clone(),
            results_by_partition: topic.partitions.iter().map(one).collect(),
        }
    };
    transaction.topics.iter().map(result).collect()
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
    let producer = Pair { id: transaction.producer_id, epoch: transaction.producer_epoch };
    let shared: Arc<str> = id.as_str().into();
    if !transaction.verify_only {
        let request = Request::Add { id: shared, producer, partitions, renews_epoch: false };
        return ask(context, id, request).await.map(drop);
    }
    for one in partitions {
        let partition = (one.topic_id, one.partition);
        ask(context, id, Request::Verify { id: Arc::clone(&shared), producer, partition }).await?;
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
    let is_there = usize::try_from(partition).is_ok_and(|partition| partition < known.partitions.len());
    let listed = ListedPartition { topic: topic.name.as_str().into(), topic_id: known.id, partition, listed_at };
    is_there.then_some(listed).ok_or(ErrorCode::UnknownTopicOrPartition)
}

/// Adds the partition of `__consumer_offsets` that a group belongs to, for clients of the older protocol.
pub(crate) fn add_offsets(context: &RequestContext, request: AddOffsetsToTxnRequest) -> Answer {
    let response = |code: ErrorCode| AddOffsetsToTxnResponse { error_code: code.number(), throttle_time_ms: 0 };
    let allowed = context
        .require(Operation::Write, Resource::TransactionalId(&request.transactional_id))
        .and_then(|()| context.require(Operation::Read, Resource::Group(&request.group_id)));
    if let Err(code) = allowed {
        return context.respond(&response(code));
    }
    let context_later = context.clone();
    context.respond_later(async move {
        if context_later.shell.image().topic(OFFSETS_TOPIC).is_none() {
            create_topic(&context_later.shell, OFFSETS_TOPIC).await;
        }
        let image = context_later.shell.image();
        let listed_at = context_later.shell.node.image_index();
        let Some(topic) = image.topic(OFFSETS_TOPIC) else { return response(ErrorCode::CoordinatorNotAvailable) };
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
        response(known_code(code, context_later.version, ADD_KNOWS_FENCED))
    })
}

pub(crate) fn describe(context: &RequestContext, request: DescribeTransactionsRequest) -> Answer {
    let image = context.shell.image();
    let rights = context.rights(&image);
    let allowed = request.transactional_ids.into_iter().map(|id| {
        let allowed = rights.require(Operation::Describe, Resource::TransactionalId(&id));
        (id, allowed)
    });
    let allowed: Vec<(String, Result<(), ErrorCode>)> = allowed.collect();
    let context_later = context.clone();
    context.respond_later(async move {
        let mut transaction_states = Vec::new();
        for (id, allowed) in allowed {
            let described = match allowed {
                Err(code) => Err(code),
                Ok(()) if id.is_empty() => Err(ErrorCode::InvalidRequest),
                Ok(()) => ask(&context_later, &id, Request::Describe(id.as_str().into())).await,
            };
            transaction_states.push(match described {
                Ok(Reply::Described(found)) => describe_one(&context_later, *found),
                Ok(other) => unreachable!("unexpected reply to DescribeTransactions: {other:?}"),
                Err(code) => {
                    TransactionState { error_code: code.number(), transactional_id: id, ..TransactionState::default() }
                }
            });
        }
        DescribeTransactionsResponse { transaction_states, ..DescribeTransactionsResponse::default() }
    })
}

/// Shows only topics that the client may see.
fn describe_one(context: &RequestContext, found: Description) -> TransactionState {
    let image = context.shell.image();
    let rights = context.rights(&image);
    let mut topics: Vec<TopicData> = Vec::new();
    for listed in &found.partitions {
        match topics.iter_mut().find(|topic| *topic.topic == *listed.topic) {
            Some(topic) => topic.partitions.push(listed.partition),
            None if rights.may(Operation::Describe, Resource::Topic(&listed.topic)) => {
                topics.push(TopicData { topic: listed.topic.to_string(), partitions: vec![listed.partition] });
            }
            None => {}
        }
    }
    TransactionState {
        error_code: 0,
        transactional_id: found.id,
        transaction_state: found.state.to_owned(),
        transaction_timeout_ms: found.timeout_ms,
        transaction_start_time_ms: found.started.map_or(-1, |started| started.0),
        producer_id: found.producer.id,
        producer_epoch: found.producer.epoch,
        topics,
    }
}

/// Lists the transactional ids whose coordinator is this node.
pub(crate) fn list(context: &RequestContext, request: ListTransactionsRequest) -> Answer {
    let failed = |code: ErrorCode| ListTransactionsResponse { error_code: code.number(), ..Default::default() };
    // What the client may not see is left out of the response.
    context.rights(&context.shell.image());
    let pattern = request.transactional_id_pattern.as_deref().filter(|pattern| !pattern.is_empty());
    let Ok(pattern) = pattern.map(compile_regex).transpose() else {
        return context.respond(&failed(ErrorCode::InvalidRegularExpression));
    };
    let (known, unknown_state_filters): (Vec<String>, Vec<String>) =
        request.state_filters.into_iter().partition(|state| Description::STATES.contains(&state.as_str()));
    let filters_states = !known.is_empty() || !unknown_state_filters.is_empty();
    let mut actions = Actions::default();
    let coordinators = context.shell.node.txns().into_iter();
    let pending: Vec<_> =
        coordinators.map(|coordinator| submit_to(context, &coordinator, Request::List, &mut actions)).collect();
    actions.run(&context.shell.notifiers);
    let context_later = context.clone();
    context.respond_later(async move {
        let mut found = Vec::new();
        for pending in pending {
            match coordinator_reply(pending).await {
                Ok(Reply::Listed(listed)) => found.extend(listed),
                Ok(other) => unreachable!("unexpected reply to ListTransactions: {other:?}"),
                Err(ErrorCode::NotCoordinator) => {}
                Err(code) => return failed(code),
            }
        }
        let now = context_later.shell.clock().wall;
        let image = context_later.shell.image();
        let rights = context_later.rights(&image);
        // As in Kafka, ids without a transaction are old.
        let age = |one: &Description| now.0.saturating_sub(one.started.map_or(-1, |started| started.0));
        let is_wanted = |one: &Description| {
            (!filters_states || known.iter().any(|state| state == one.state))
                && (request.producer_id_filters.is_empty() || request.producer_id_filters.contains(&one.producer.id))
                && (request.duration_filter < 0 || age(one) > request.duration_filter)
                && pattern.as_ref().is_none_or(|pattern| pattern.is_match(one.id.as_bytes()))
                && rights.may(Operation::Describe, Resource::TransactionalId(&one.id))
        };
        let state = |one: Description| list_transactions_response::TransactionState {
            transactional_id: one.id,
            producer_id: one.producer.id,
            transaction_state: one.state.to_owned(),
        };
        ListTransactionsResponse {
            transaction_states: found.into_iter().filter(is_wanted).map(state).collect(),
            unknown_state_filters,
            ..ListTransactionsResponse::default()
        }
    })
}
