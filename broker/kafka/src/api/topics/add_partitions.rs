//! CreatePartitions (key 37). The controller decides, and the response waits until the new partitions have leaders.

use std::collections::BTreeMap;

use highwater_core::controller::requests;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::create_partitions_request::CreatePartitionsTopic;
use highwater_protocol::message::create_partitions_response::CreatePartitionsTopicResult;
use highwater_protocol::message::{CreatePartitionsRequest, CreatePartitionsResponse};
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;
use tokio::time::Instant;

use crate::api::request::changes::{Change, ChangeRequest, change, codes, topic_resource};
use crate::api::request::errors::controller_error_code;
use crate::api::request::timeouts::{has_time, request_timeout};
use crate::api::request::{Answer, RequestContext};

/// First version whose clients know the error for too many changes of partitions.
const CREATE_PARTITIONS_WITH_QUOTA: i16 = 3;

pub(crate) fn handle(context: &RequestContext, mut request: CreatePartitionsRequest, actions: &mut Actions) -> Answer {
    let server = &context.server;
    let image = server.image();
    let rights = context.rights(&image);
    let is_denied =
        |topic: &mut CreatePartitionsTopic| rights.require(Operation::Alter, Resource::Topic(&topic.name)).is_err();
    let denied = request.topics.extract_if(.., is_denied).map(|topic| (topic.name, topic.count)).collect();
    let denied = create_partitions_failed(denied, ErrorCode::TopicAuthorizationFailed).results;
    let within = request_timeout(request.timeout_ms);
    let deadline = Instant::now() + within;
    let requested: Vec<(String, i32)> = request.topics.iter().map(|topic| (topic.name.clone(), topic.count)).collect();
    if !has_time(request.timeout_ms) {
        let mut response = create_partitions_failed(requested, ErrorCode::RequestTimedOut);
        response.results.extend(denied);
        return context.respond(&response);
    }
    let is_real = !request.validate_only;
    let mut added = 0;
    if is_real {
        for (name, count) in &requested {
            let existing = image.topic(name).map_or(0, |topic| topic.partitions.len());
            added += usize::try_from(*count).unwrap_or(0).saturating_sub(existing);
        }
    }
    if let Some(throttle_time_ms) = context.reject_mutations(added, CREATE_PARTITIONS_WITH_QUOTA) {
        let mut response = create_partitions_failed(requested, ErrorCode::ThrottlingQuotaExceeded);
        response.results.extend(denied);
        return context.respond(&CreatePartitionsResponse { throttle_time_ms, ..response });
    }
    let reply = server.cluster().ask_controller(requests::CreatePartitions(request), within, actions);
    let owned_context = context.clone();
    context.respond_later(async move {
        let server = &owned_context.server;
        let mut response = match reply.await {
            Ok(response) => response,
            Err(error) => create_partitions_failed(requested.clone(), controller_error_code(&error)),
        };
        server.cluster().notifiers().reconciler.notify();
        let counts: BTreeMap<String, i32> = requested.into_iter().collect();
        for result in response.results.iter().filter(|result| is_real && result.error_code == 0) {
            let count = counts.get(&result.name).copied().unwrap_or(0);
            if let Some(topic) = server.image().topic(&result.name) {
                // Clients will learn later that a partition has no leader yet.
                drop(tokio::time::timeout_at(deadline, server.node().when_serving(topic.id, count)).await);
            }
        }
        response.results.extend(denied);
        response
    })
}

fn create_partitions_failed(requested: Vec<(String, i32)>, code: ErrorCode) -> CreatePartitionsResponse {
    let mut response = CreatePartitionsResponse::default();
    for (name, _) in requested {
        response.results.push(CreatePartitionsTopicResult { name, error_code: code.number(), ..Default::default() });
    }
    response
}

impl ChangeRequest for CreatePartitionsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        if self.validate_only {
            return Vec::new();
        }

        let codes = codes(response, |all| all.results.iter().map(|result| (result.name.as_str(), result.error_code)));

        let mut changes = Vec::new();
        for topic in &self.topics {
            let code = codes.get(topic.name.as_str()).copied();
            changes.push(change(topic_resource(&topic.name), format!("partitions={}", topic.count), code));
        }
        changes
    }
}
