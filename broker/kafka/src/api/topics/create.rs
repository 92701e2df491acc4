//! CreateTopics (key 19). The controller decides, and the response waits until the new partitions have leaders.

use std::sync::Arc;

use highwater_core::controller::image::ResourceType;
use highwater_core::controller::requests;
use highwater_node::ReplicaError;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::create_topics_request::CreatableTopic;
use highwater_protocol::message::create_topics_response::CreatableTopicResult;
use highwater_protocol::message::{CreateTopicsRequest, CreateTopicsResponse};
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;
use tokio::time::Instant;

use crate::api::request::bucket::{BucketTest, NewSetting};
use crate::api::request::changes::{Change, ChangeRequest, change, codes, settings, topic_resource};
use crate::api::request::errors::{NO_MEMORY, controller_error_code};
use crate::api::request::rights::missing_right;
use crate::api::request::timeouts::{has_time, request_timeout};
use crate::api::request::{Answer, RequestContext};

/// First version whose clients know the error for too many changes of partitions.
const CREATE_TOPICS_WITH_QUOTA: i16 = 6;
/// First version whose response lists the settings of a new topic.
const CREATE_TOPICS_WITH_CONFIGS: i16 = 5;

pub(crate) fn handle(context: &RequestContext, mut request: CreateTopicsRequest, actions: &mut Actions) -> Answer {
    let mut denied = take_denied_topics(context, &mut request);

    let image = context.server.image();
    let mut test = BucketTest::default();
    for (position, topic) in request.topics.iter().enumerate() {
        for config in &topic.configs {
            let resource_type = ResourceType::Topic.number();
            let value = config.value.as_deref().unwrap_or_default();
            let setting = NewSetting { resource_type, resource: &topic.name, name: &config.name, value };
            test.add(context.server.data().buckets(), &image, position, &setting);
        }
    }

    test.before(context, actions, move |context, rejected, actions| {
        for topic in rejected.take(&mut request.topics) {
            let error_message = Some(rejected.cause.clone());
            denied.push(CreatableTopicResult { error_message, ..failed(topic.name, ErrorCode::InvalidConfig) });
        }
        create(context, request, denied, actions)
    })
}

/// Forwards a CreateTopics request to the controller, if its timeout and the client's quota allow that. `denied` has
/// the results for the topics that were already removed from the request.
fn create(
    context: &RequestContext,
    request: CreateTopicsRequest,
    denied: Vec<CreatableTopicResult>,
    actions: &mut Actions,
) -> Answer {
    let server = &context.server;
    let within = request_timeout(request.timeout_ms);
    let deadline = Instant::now() + within;
    let is_real = !request.validate_only;
    let names: Vec<String> = request.topics.iter().map(|topic| topic.name.clone()).collect();

    if !has_time(request.timeout_ms) {
        let mut response = all_failed(names, ErrorCode::RequestTimedOut);
        response.topics.extend(denied);
        return context.respond(&response);
    }

    let partitions = if is_real { request.topics.iter().map(charged_partitions).sum() } else { 0 };
    if let Some(throttle_time_ms) = context.reject_mutations(partitions, CREATE_TOPICS_WITH_QUOTA) {
        let mut response = all_failed(names, ErrorCode::ThrottlingQuotaExceeded);
        response.topics.extend(denied);
        return context.respond(&CreateTopicsResponse { throttle_time_ms, ..response });
    }

    let ids = names.iter().map(|_| server.node().random_id()).collect();
    let fixed = Arc::clone(server.node().static_config());
    let reply = server.cluster().ask_controller(requests::CreateTopics { request, ids, fixed }, within, actions);
    let owned_context = context.clone();
    context.respond_later(async move {
        let server = &owned_context.server;
        let mut response = match reply.await {
            Ok(response) => response,
            Err(ReplicaError::NoMemory) => too_large(names),
            Err(error) => all_failed(names, controller_error_code(&error)),
        };
        server.cluster().notifiers().reconciler.notify();

        for topic in response.topics.iter_mut() {
            if is_real && topic.error_code == 0 {
                let serving = server.node().when_serving(topic.topic_id, topic.num_partitions);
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

/// Returns how many partitions of a new topic count for the client's quota. The broker's default counts as one.
fn charged_partitions(topic: &CreatableTopic) -> usize {
    if topic.assignments.is_empty() {
        usize::try_from(topic.num_partitions).unwrap_or(1)
    } else {
        topic.assignments.len()
    }
}

/// Removes the topics that the client may not create, and returns the responses for them.
fn take_denied_topics(context: &RequestContext, request: &mut CreateTopicsRequest) -> Vec<CreatableTopicResult> {
    let image = context.server.image();
    let rights = context.rights(&image);
    if rights.may(Operation::Create, Resource::Cluster) {
        return Vec::new();
    }

    let mut denied = Vec::new();
    for topic in std::mem::take(&mut request.topics) {
        if rights.require(Operation::Create, Resource::Topic(&topic.name)).is_ok() {
            request.topics.push(topic);
        } else {
            let error_message = Some(missing_right(Operation::Create));
            denied.push(CreatableTopicResult {
                error_message,
                ..failed(topic.name, ErrorCode::TopicAuthorizationFailed)
            });
        }
    }
    denied
}

/// Removes the settings of a new topic from its response, if the client may not see them.
fn hide_settings(context: &RequestContext, topic: &mut CreatableTopicResult) {
    let image = context.server.image();
    if topic.error_code != 0 || context.rights(&image).may(Operation::DescribeConfigs, Resource::Topic(&topic.name)) {
        return;
    }

    let CreatableTopicResult { num_partitions, replication_factor, configs, .. } = CreatableTopicResult::default();
    topic.num_partitions = num_partitions;
    topic.replication_factor = replication_factor;
    topic.configs = configs;
    topic.topic_config_error_code = ErrorCode::TopicAuthorizationFailed.number();
}

fn all_failed(names: Vec<String>, code: ErrorCode) -> CreateTopicsResponse {
    let topics = names.into_iter().map(|name| failed(name, code)).collect();
    CreateTopicsResponse { topics, ..CreateTopicsResponse::default() }
}

fn too_large(names: Vec<String>) -> CreateTopicsResponse {
    let mut response = all_failed(names, ErrorCode::ThrottlingQuotaExceeded);
    for topic in &mut response.topics {
        topic.error_message = Some(NO_MEMORY.to_owned());
    }
    response
}

fn failed(name: String, code: ErrorCode) -> CreatableTopicResult {
    CreatableTopicResult { name, error_code: code.number(), ..CreatableTopicResult::default() }
}

impl ChangeRequest for CreateTopicsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        if self.validate_only {
            return Vec::new();
        }

        let codes = codes(response, |all| all.topics.iter().map(|result| (result.name.as_str(), result.error_code)));

        let mut changes = Vec::new();
        for topic in &self.topics {
            let configs = settings(topic.configs.iter().map(|config| (&config.name, &config.value)));
            let detail =
                format!("create partitions={} replicas={} {configs}", topic.num_partitions, topic.replication_factor);
            let code = codes.get(topic.name.as_str()).copied();
            changes.push(change(topic_resource(&topic.name), detail.trim_end(), code));
        }
        changes
    }
}
