//! Idempotent producers: InitProducerId (key 22) assigns ids from blocks that the controller allocates,
//! DescribeProducers (61) shows the producers that a partition remembers.

use highwater_core::config::declared::broker::TRANSACTION_MAX_TIMEOUT_MS;
use highwater_core::controller::topics::check_topic_name;
use highwater_core::controller::{PRODUCER_ID_BLOCK, requests};
use highwater_core::data;
use highwater_node::narrow_reply;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_producers_response::{PartitionResponse, ProducerState, TopicResponse};
use highwater_protocol::message::{
    DescribeProducersRequest, DescribeProducersResponse, InitProducerIdRequest, InitProducerIdResponse,
};
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::base::memory::Growth;
use highwater_services::security::access::Resource;
use uuid::Uuid;

use crate::api::request::errors::{NO_MEMORY, controller_error_code, replica_error_code};
use crate::api::request::{Answer, RequestContext};
use crate::api::transactions;

pub(crate) fn init(context: &RequestContext, request: InitProducerIdRequest, _: &mut Actions) -> Answer {
    if let Err(code) = check_rights(context, request.transactional_id.as_deref()) {
        return context.respond(&init_failed(code));
    }
    if request.transactional_id.as_ref().is_some_and(String::is_empty) {
        return context.respond(&init_failed(ErrorCode::InvalidRequest));
    }
    // A request has both id and epoch, or neither.
    if (request.producer_id == -1) != (request.producer_epoch == -1) {
        return context.respond(&init_failed(ErrorCode::InvalidRequest));
    }
    let longest = context.server.node().setting(TRANSACTION_MAX_TIMEOUT_MS);
    if request.transactional_id.is_some() && !(1..=longest).contains(&request.transaction_timeout_ms) {
        return context.respond(&init_failed(ErrorCode::InvalidTransactionTimeout));
    }
    if let Some(id) = request.transactional_id.clone() {
        return transactions::init(context, id, &request);
    }
    // It has no ids and gets none. After an error, clients would ask this node again, and not one that may work.
    let node = context.server.node();
    if node.producer_ids().is_empty() && node.is_cut_from_controller() {
        return Answer::Reconnect;
    }

    let owned_context = context.clone();
    context.respond_later(async move {
        match next_id(&owned_context).await {
            Ok(producer_id) => InitProducerIdResponse { producer_id, producer_epoch: 0, ..Default::default() },
            Err(code) => init_failed(code),
        }
    })
}

/// Checks that the client may write with a transactional id. Without one, it must be allowed to write to any topic.
fn check_rights(context: &RequestContext, transactional_id: Option<&str>) -> Result<(), ErrorCode> {
    let image = context.server.image();
    let rights = context.rights(&image);
    match transactional_id {
        Some(id) => rights.require(Operation::Write, Resource::TransactionalId(id)),
        None if rights.may_with_any_topic(Operation::Write) => Ok(()),
        None => rights.require(Operation::IdempotentWrite, Resource::Cluster),
    }
}

/// Allocates a new, unused producer id.
pub(super) async fn next_id(context: &RequestContext) -> Result<i64, ErrorCode> {
    let server = &context.server;
    loop {
        if let Some(id) = server.node().producer_ids().take(server.image().first_producer_id()) {
            return Ok(id);
        }
        let reply = server
            .cluster()
            .act(|actions| server.cluster().ask_controller(requests::AllocateProducerIds, CONTROLLER_WAIT, actions));
        match reply.await {
            Ok(first) => server.node().producer_ids().refill(first, PRODUCER_ID_BLOCK),
            Err(refusal) => {
                let code = controller_error_code(&refusal);
                return Err(if code == ErrorCode::NotController { ErrorCode::CoordinatorNotAvailable } else { code });
            }
        }
    }
}

pub(super) fn init_failed(code: ErrorCode) -> InitProducerIdResponse {
    InitProducerIdResponse { error_code: code.number(), producer_id: -1, producer_epoch: -1, ..Default::default() }
}

pub(crate) fn describe(context: &RequestContext, request: DescribeProducersRequest, actions: &mut Actions) -> Answer {
    let server = &context.server;
    let image = server.image();
    let rights = context.rights(&image);
    let mut waiting = Vec::new();
    let mut growth = Growth::start();
    for topic in request.topics {
        let is_known = image.topic(&topic.name).is_some();
        let mut partitions = Vec::new();
        for index in topic.partition_indexes {
            let reply = check_topic_name(&topic.name)
                .map_err(|rejection| rejection.code)
                .and_then(|()| growth.check().map_err(|_| ErrorCode::ThrottlingQuotaExceeded))
                .and_then(|()| rights.replica(Operation::Read, &topic.name, Uuid::nil(), index))
                .map(|replica| replica.submit(data::Request::DescribeProducers, server.clock(), actions));
            partitions.push((index, reply));
        }
        waiting.push((topic.name, is_known, partitions));
    }
    context.respond_later(async move {
        let mut topics = Vec::new();
        for (name, is_known, partitions) in waiting {
            let mut responses = Vec::new();
            for (partition_index, reply) in partitions {
                let producers = match reply {
                    // The partition of a coordinator, which clients do not write to.
                    Err(ErrorCode::InvalidTopicException) if is_known => Ok(Vec::new()),
                    Err(code) => Err(code),
                    Ok(reply) => reply.await.and_then(narrow_reply).map_err(|error| replica_error_code(&error)),
                };
                let error_code = producers.as_ref().err().map_or(0, |code| code.number());
                let active_producers = producers.unwrap_or_default().into_iter().map(producer_state).collect();
                let error_message = match ErrorCode::from_number(error_code) {
                    ErrorCode::None => None,
                    ErrorCode::ThrottlingQuotaExceeded => Some(NO_MEMORY.to_owned()),
                    // Such a name may have 32 KiB, and each partition would repeat it.
                    ErrorCode::InvalidTopicException => Some("the name of the topic is invalid".to_owned()),
                    _ => Some(format!("unknown partition {name}-{partition_index} on this broker")),
                };
                responses.push(PartitionResponse { partition_index, error_code, error_message, active_producers });
            }
            topics.push(TopicResponse { name, partitions: responses });
        }
        DescribeProducersResponse { topics, ..DescribeProducersResponse::default() }
    })
}

fn producer_state(producer: data::Producer) -> ProducerState {
    ProducerState {
        producer_id: producer.id,
        producer_epoch: i32::from(producer.epoch),
        last_sequence: producer.last_sequence,
        last_timestamp: producer.last_timestamp.0,
        coordinator_epoch: producer.coordinator_epoch,
        current_txn_start_offset: producer.first_offset.map_or(-1, |first| first.0),
    }
}
