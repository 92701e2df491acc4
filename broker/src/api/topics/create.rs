//! Changes to topics: CreateTopics (key 19), DeleteTopics (20), DeleteRecords (21), CreatePartitions (37). The
//! controller decides. Creating partitions waits until they have leaders.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::controller::{Reply, Request};
use highwater_core::data;
use highwater_node::Rejection;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Offset;
use highwater_protocol::message::create_partitions_request::CreatePartitionsTopic;
use highwater_protocol::message::create_partitions_response::CreatePartitionsTopicResult;
use highwater_protocol::message::create_topics_request::CreatableTopic;
use highwater_protocol::message::create_topics_response::CreatableTopicResult;
use highwater_protocol::message::delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult};
use highwater_protocol::message::delete_topics_response::DeletableTopicResult;
use highwater_protocol::message::{
    CreatePartitionsRequest, CreatePartitionsResponse, CreateTopicsRequest, CreateTopicsResponse, DeleteRecordsRequest,
    DeleteRecordsResponse, DeleteTopicsRequest, DeleteTopicsResponse,
};
use tokio::time::Instant;
use uuid::Uuid;

use crate::api::records::commit_deadline::CommitDeadline;
use crate::api::request::rights::missing_right;
use crate::api::{Answer, RequestContext, controller_error_code, replica_error_code};
use crate::base::actions::Actions;
use crate::base::by_topic::by_topic;
use crate::security::access::Resource;

/// First versions whose clients know the error for too many changes of partitions.
const CREATE_TOPICS_WITH_QUOTA: i16 = 6;
const DELETE_TOPICS_WITH_QUOTA: i16 = 5;
const CREATE_PARTITIONS_WITH_QUOTA: i16 = 3;
/// First version whose response lists the settings of a new topic.
const CREATE_TOPICS_WITH_CONFIGS: i16 = 5;

pub(crate) fn create_topics(
    context: &RequestContext,
    mut request: CreateTopicsRequest,
    actions: &mut Actions,
) -> Answer {
    let shell = &context.shell;
    let denied = take_denied_topics(context, &mut request);
    let within = request_timeout(request.timeout_ms);
    let deadline = Instant::now() + within;
    let is_real = !request.validate_only;
    let names: Vec<String> = request.topics.iter().map(|topic| topic.name.clone()).collect();
    if !has_time(request.timeout_ms) {
        let mut response = create_topics_failed(names, ErrorCode::RequestTimedOut);
        response.topics.extend(denied);
        return context.respond(&response);
    }
    let partitions = request.topics.iter().map(|topic| match topic.assignments.len() {
        0 => usize::try_from(topic.num_partitions).unwrap_or(1),
        assigned => assigned,
    });
    let partitions = if is_real { partitions.sum() } else { 0 };
    if let Some(throttle_time_ms) = context.reject_mutations(partitions, CREATE_TOPICS_WITH_QUOTA) {
        let mut response = create_topics_failed(names, ErrorCode::ThrottlingQuotaExceeded);
        response.topics.extend(denied);
        return context.respond(&CreateTopicsResponse { throttle_time_ms, ..response });
    }
    let ids = names.iter().map(|_| shell.node.random_id()).collect();
    let fixed = Arc::clone(shell.node.static_config());
    let reply = shell.ask_controller(Request::CreateTopics { request, ids, fixed }, within, actions);
    let owned_context = context.clone();
    context.respond_later(async move {
        let shell = &owned_context.shell;
        let mut response = match reply.await {
            Ok(Reply::CreateTopics(response)) => response,
            other => create_topics_failed(names, controller_code(other)),
        };
        shell.notifiers.reconciler.notify();
        for topic in response.topics.iter_mut() {
            if is_real && topic.error_code == 0 {
                let serving = shell.node.when_serving(topic.topic_id, topic.num_partitions);
                if tokio::time::timeout_at(deadline, serving).await.is_err() {
                    topic.error_code = ErrorCode::RequestTimedOut.number();
                    topic.error_message = Some("topic created, but some partitions have no leader yet".to_owned());
                }
            }
            if owned_context.version < CREATE_TOPICS_WITH_CONFIGS {
                topic.configs = Some(Vec::new());
            }
            hide_settings(&owned_context, topic);
        }
        response.topics.extend(denied);
        response
    })
}

/// Removes the topics that the client may not create, and returns the responses for them.
fn take_denied_topics(context: &RequestContext, request: &mut CreateTopicsRequest) -> Vec<CreatableTopicResult> {
    let image = context.shell.image();
    let rights = context.rights(&image);
    if rights.may(Operation::Create, Resource::Cluster) {
        return Vec::new();
    }
    let is_denied =
        |topic: &mut CreatableTopic| rights.require(Operation::Create, Resource::Topic(&topic.name)).is_err();
    let denied = request.topics.extract_if(.., is_denied).map(|topic| topic.name).collect();
    let mut denied = create_topics_failed(denied, ErrorCode::TopicAuthorizationFailed).topics;
    denied.iter_mut().for_each(|topic| topic.error_message = Some(missing_right(Operation::Create)));
    denied
}

/// Removes the settings of a new topic from its response, if the client may not see them.
fn hide_settings(context: &RequestContext, topic: &mut CreatableTopicResult) {
    let image = context.shell.image();
    if topic.error_code != 0 || context.rights(&image).may(Operation::DescribeConfigs, Resource::Topic(&topic.name)) {
        return;
    }
    let CreatableTopicResult { num_partitions, replication_factor, configs, .. } = CreatableTopicResult::default();
    (topic.num_partitions, topic.replication_factor, topic.configs) = (num_partitions, replication_factor, configs);
    topic.topic_config_error_code = ErrorCode::TopicAuthorizationFailed.number();
}

/// Removes the topics that the client may not delete, and returns the responses for them. They reveal neither whether a
/// name exists nor which name an id has, unless the client may see the topic.
fn take_undeletable(context: &RequestContext, request: &mut DeleteTopicsRequest) -> Vec<DeletableTopicResult> {
    let image = context.shell.image();
    let rights = context.rights(&image);
    if rights.may(Operation::Delete, Resource::Cluster) {
        return Vec::new();
    }
    let may_see = |name: &str| rights.may(Operation::Describe, Resource::Topic(name));
    let may_delete = |name: &str| rights.require(Operation::Delete, Resource::Topic(name)).is_ok();
    let is_denied = |name: &str| {
        if may_see(name) {
            return image.topic(name).is_some() && !may_delete(name);
        }
        // RightsChecked only to be reported.
        let _hidden = may_delete(name);
        true
    };
    let mut denied: Vec<_> =
        request.topic_names.extract_if(.., |name| is_denied(name)).map(|name| (Some(name), Uuid::nil())).collect();
    request.topics.retain(|topic| match (&topic.name, image.topic_by_id(topic.topic_id)) {
        (Some(name), _) if is_denied(name) => {
            denied.push((Some(name.clone()), Uuid::nil()));
            false
        }
        (None, Some(found)) if !may_delete(&found.name) => {
            denied.push((may_see(&found.name).then(|| found.name.clone()), found.id));
            false
        }
        _ => true,
    });
    let mut denied = delete_topics_failed(denied, ErrorCode::TopicAuthorizationFailed).responses;
    denied.iter_mut().for_each(|topic| topic.error_message = Some(missing_right(Operation::Delete)));
    denied
}

pub(crate) fn delete_topics(
    context: &RequestContext,
    mut request: DeleteTopicsRequest,
    actions: &mut Actions,
) -> Answer {
    let shell = &context.shell;
    let denied = take_undeletable(context, &mut request);
    let named = request.topic_names.iter().map(|name| (Some(name.clone()), Uuid::nil()));
    let all: Vec<_> = named.chain(request.topics.iter().map(|topic| (topic.name.clone(), topic.topic_id))).collect();
    let early = if shell.setting("delete.topic.enable") == "false" {
        Some(ErrorCode::TopicDeletionDisabled)
    } else {
        (!has_time(request.timeout_ms)).then_some(ErrorCode::RequestTimedOut)
    };
    if let Some(code) = early {
        let mut response = delete_topics_failed(all, code);
        response.responses.extend(denied);
        return context.respond(&response);
    }
    let image = shell.image();
    let deleted = all.iter().filter_map(|(name, id)| match name {
        Some(name) => image.topic(name),
        None => image.topic_by_id(*id),
    });
    let partitions = deleted.map(|topic| topic.partitions.len()).sum();
    if let Some(throttle_time_ms) = context.reject_mutations(partitions, DELETE_TOPICS_WITH_QUOTA) {
        let mut response = delete_topics_failed(all, ErrorCode::ThrottlingQuotaExceeded);
        response.responses.extend(denied);
        return context.respond(&DeleteTopicsResponse { throttle_time_ms, ..response });
    }
    let within = request_timeout(request.timeout_ms);
    let reply = shell.ask_controller(Request::DeleteTopics(request), within, actions);
    let owned_context = context.clone();
    context.respond_later(async move {
        let mut response = match reply.await {
            Ok(Reply::DeleteTopics(response)) => response,
            other => delete_topics_failed(all, controller_code(other)),
        };
        owned_context.shell.notifiers.reconciler.notify();
        response.responses.extend(denied);
        response
    })
}

pub(crate) fn create_partitions(
    context: &RequestContext,
    mut request: CreatePartitionsRequest,
    actions: &mut Actions,
) -> Answer {
    let shell = &context.shell;
    let image = shell.image();
    let rights = context.rights(&image);
    let is_denied =
        |topic: &mut CreatePartitionsTopic| rights.require(Operation::Alter, Resource::Topic(&topic.name)).is_err();
    let denied = request.topics.extract_if(.., is_denied).map(|topic| (topic.name, topic.count)).collect();
    let denied = create_partitions_failed(denied, ErrorCode::TopicAuthorizationFailed).results;
    let within = request_timeout(request.timeout_ms);
    let deadline = Instant::now() + within;
    let wanted: Vec<(String, i32)> = request.topics.iter().map(|topic| (topic.name.clone(), topic.count)).collect();
    if !has_time(request.timeout_ms) {
        let mut response = create_partitions_failed(wanted, ErrorCode::RequestTimedOut);
        response.results.extend(denied);
        return context.respond(&response);
    }
    let is_real = !request.validate_only;
    let existing = |name: &str| image.topic(name).map_or(0, |topic| topic.partitions.len());
    let more = wanted.iter().map(|(name, count)| usize::try_from(*count).unwrap_or(0).saturating_sub(existing(name)));
    let more = if is_real { more.sum() } else { 0 };
    if let Some(throttle_time_ms) = context.reject_mutations(more, CREATE_PARTITIONS_WITH_QUOTA) {
        let mut response = create_partitions_failed(wanted, ErrorCode::ThrottlingQuotaExceeded);
        response.results.extend(denied);
        return context.respond(&CreatePartitionsResponse { throttle_time_ms, ..response });
    }
    let reply = shell.ask_controller(Request::CreatePartitions(request), within, actions);
    let owned_context = context.clone();
    context.respond_later(async move {
        let shell = &owned_context.shell;
        let mut response = match reply.await {
            Ok(Reply::CreatePartitions(response)) => response,
            other => create_partitions_failed(wanted.clone(), controller_code(other)),
        };
        shell.notifiers.reconciler.notify();
        let counts: BTreeMap<String, i32> = wanted.into_iter().collect();
        for result in response.results.iter().filter(|result| is_real && result.error_code == 0) {
            let count = counts.get(&result.name).copied().unwrap_or(0);
            if let Some(topic) = shell.image().topic(&result.name) {
                // Clients will learn later that a partition has no leader yet.
                drop(tokio::time::timeout_at(deadline, shell.node.when_serving(topic.id, count)).await);
            }
        }
        response.results.extend(denied);
        response
    })
}

pub(crate) fn delete_records(context: &RequestContext, request: DeleteRecordsRequest, actions: &mut Actions) -> Answer {
    let shell = &context.shell;
    let deadline = CommitDeadline::after(request_timeout(request.timeout_ms));
    let image = shell.image();
    let rights = context.rights(&image);
    let named = request.topics.into_iter().flat_map(|topic| {
        let name = topic.name;
        topic.partitions.into_iter().map(move |one| (name.clone(), Uuid::nil(), one.partition_index, one.offset))
    });
    let mut topics = Vec::new();
    for (name, _, wanted) in by_topic(named) {
        let mut partitions = Vec::new();
        for (index, offset) in wanted {
            let waiting = rights.replica(Operation::Delete, &name, Uuid::nil(), index).and_then(|replica| {
                let serving = replica.serving().ok_or(ErrorCode::NotLeaderOrFollower)?;
                if !replica.config().deletes() {
                    return Err(ErrorCode::PolicyViolation);
                }
                // Acknowledged records are committed before this request is.
                let high_watermark = serving.view.high_watermark.max(replica.acknowledged_end());
                let request = data::Request::DeleteRecords { before: Offset(offset), high_watermark };
                Ok(replica.submit(request, shell.clock(), actions))
            });
            partitions.push((index, waiting));
        }
        topics.push((name, partitions));
    }
    let owned_context = context.clone();
    context.respond_later(async move {
        let mut results = Vec::new();
        for (name, waiting) in topics {
            let mut partitions = Vec::new();
            for (partition_index, waiting) in waiting {
                let moved = match waiting {
                    Err(code) => Err(code),
                    Ok(reply) => {
                        match deadline.wait(&owned_context, (&name, Uuid::nil(), partition_index), reply).await {
                            None => Err(ErrorCode::RequestTimedOut),
                            Some(reply) => new_log_start(reply),
                        }
                    }
                };
                partitions.push(DeleteRecordsPartitionResult {
                    partition_index,
                    low_watermark: moved.as_ref().map_or(-1, |offset| offset.0),
                    error_code: moved.err().unwrap_or(ErrorCode::None).number(),
                });
            }
            results.push(DeleteRecordsTopicResult { name, partitions });
        }
        owned_context.shell.notifiers.retention.notify();
        DeleteRecordsResponse { topics: results, ..DeleteRecordsResponse::default() }
    })
}

fn new_log_start(reply: Result<data::Reply, Rejection>) -> Result<Offset, ErrorCode> {
    match reply {
        Ok(data::Reply::LogStart(offset)) => Ok(offset),
        Ok(data::Reply::Rejected { code, .. }) => Err(code),
        Ok(_) => unreachable!("unexpected reply to DeleteRecords"),
        Err(refusal) => Err(replica_error_code(&refusal)),
    }
}

pub(crate) fn request_timeout(timeout_ms: i32) -> Duration {
    Duration::from_millis(u64::try_from(timeout_ms).unwrap_or(0))
}

pub(crate) fn controller_code(reply: Result<Reply, Rejection>) -> ErrorCode {
    match reply {
        Ok(other) => unreachable!("the controller answered {other:?} to another question"),
        Err(refusal) => controller_error_code(&refusal),
    }
}

/// Whether a request allows any time at all. As in Kafka, one that does not is rejected before it changes anything.
pub(crate) fn has_time(timeout_ms: i32) -> bool {
    timeout_ms > 0
}

fn create_partitions_failed(wanted: Vec<(String, i32)>, code: ErrorCode) -> CreatePartitionsResponse {
    let result = |(name, _)| CreatePartitionsTopicResult { name, error_code: code.number(), ..Default::default() };
    CreatePartitionsResponse { results: wanted.into_iter().map(result).collect(), ..Default::default() }
}

fn create_topics_failed(names: Vec<String>, code: ErrorCode) -> CreateTopicsResponse {
    let result = |name| CreatableTopicResult { name, error_code: code.number(), ..CreatableTopicResult::default() };
    CreateTopicsResponse { topics: names.into_iter().map(result).collect(), ..CreateTopicsResponse::default() }
}

fn delete_topics_failed(all: Vec<(Option<String>, Uuid)>, code: ErrorCode) -> DeleteTopicsResponse {
    let result =
        |(name, topic_id)| DeletableTopicResult { name, topic_id, error_code: code.number(), error_message: None };
    DeleteTopicsResponse { responses: all.into_iter().map(result).collect(), ..DeleteTopicsResponse::default() }
}
