//! DeleteTopics (key 20). The controller decides.

use highwater_core::controller::{Reply, Request};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::delete_topics_response::DeletableTopicResult;
use highwater_protocol::message::{DeleteTopicsRequest, DeleteTopicsResponse};
use uuid::Uuid;

use crate::api::request::changes::{Change, ChangeRequest, change, topic_resource};
use crate::api::request::errors::controller_code;
use crate::api::request::rights::{Rights, missing_right};
use crate::api::request::timeouts::{has_time, request_timeout};
use crate::api::request::{Answer, RequestContext};
use crate::base::actions::Actions;
use crate::security::access::Resource;

/// First version whose clients know the error for too many changes of partitions.
const DELETE_TOPICS_WITH_QUOTA: i16 = 5;

pub(crate) fn handle(context: &RequestContext, mut request: DeleteTopicsRequest, actions: &mut Actions) -> Answer {
    let shell = &context.shell;
    let denied = take_undeletable(context, &mut request);
    let named = request.topic_names.iter().map(|name| (Some(name.clone()), Uuid::nil()));
    let all: Vec<_> = named.chain(request.topics.iter().map(|topic| (topic.name.clone(), topic.topic_id))).collect();
    if shell.setting("delete.topic.enable") == "false" {
        return context.respond(&all_rejected(all, ErrorCode::TopicDeletionDisabled, denied));
    }
    if !has_time(request.timeout_ms) {
        return context.respond(&all_rejected(all, ErrorCode::RequestTimedOut, denied));
    }
    let image = shell.image();
    let deleted = all.iter().filter_map(|(name, id)| match name {
        Some(name) => image.topic(name),
        None => image.topic_by_id(*id),
    });
    let partitions = deleted.map(|topic| topic.partitions.len()).sum();
    if let Some(throttle_time_ms) = context.reject_mutations(partitions, DELETE_TOPICS_WITH_QUOTA) {
        let response = all_rejected(all, ErrorCode::ThrottlingQuotaExceeded, denied);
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

/// Removes the topics that the client may not delete, and returns the responses for them. They reveal neither whether a
/// name exists nor which name an id has, unless the client may see the topic.
fn take_undeletable(context: &RequestContext, request: &mut DeleteTopicsRequest) -> Vec<DeletableTopicResult> {
    let image = context.shell.image();
    let rights = context.rights(&image);
    if rights.may(Operation::Delete, Resource::Cluster) {
        return Vec::new();
    }

    let mut denied = Vec::new();
    for name in request.topic_names.extract_if(.., |name| is_name_denied(&rights, name)) {
        denied.push((Some(name), Uuid::nil()));
    }
    request.topics.retain(|topic| match (&topic.name, image.topic_by_id(topic.topic_id)) {
        (Some(name), _) if is_name_denied(&rights, name) => {
            denied.push((Some(name.clone()), Uuid::nil()));
            false
        }
        (None, Some(known)) if !may_delete(&rights, &known.name) => {
            let may_see = rights.may(Operation::Describe, Resource::Topic(&known.name));
            denied.push((may_see.then(|| known.name.clone()), known.id));
            false
        }
        _ => true,
    });
    let mut denied = delete_topics_failed(denied, ErrorCode::TopicAuthorizationFailed).responses;
    denied.iter_mut().for_each(|topic| topic.error_message = Some(missing_right(Operation::Delete)));
    denied
}

/// Whether to deny the deletion of a name. A client that may see the name learns instead that no topic has it.
fn is_name_denied(rights: &Rights<'_>, name: &str) -> bool {
    if rights.may(Operation::Describe, Resource::Topic(name)) {
        return rights.image.topic(name).is_some() && !may_delete(rights, name);
    }
    // This only reports the denial.
    may_delete(rights, name);
    true
}

fn may_delete(rights: &Rights<'_>, name: &str) -> bool {
    rights.require(Operation::Delete, Resource::Topic(name)).is_ok()
}

/// Returns the response to a request that does not reach the controller.
fn all_rejected(
    allowed: Vec<(Option<String>, Uuid)>,
    code: ErrorCode,
    denied: Vec<DeletableTopicResult>,
) -> DeleteTopicsResponse {
    let mut response = delete_topics_failed(allowed, code);
    response.responses.extend(denied);
    response
}

fn delete_topics_failed(all: Vec<(Option<String>, Uuid)>, code: ErrorCode) -> DeleteTopicsResponse {
    let result =
        |(name, topic_id)| DeletableTopicResult { name, topic_id, error_code: code.number(), error_message: None };
    DeleteTopicsResponse { responses: all.into_iter().map(result).collect(), ..DeleteTopicsResponse::default() }
}

impl ChangeRequest for DeleteTopicsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        if let Some(response) = response {
            let mut changes = Vec::new();
            for result in &response.responses {
                let name = result.name.clone().unwrap_or_else(|| result.topic_id.to_string());
                changes.push(change(topic_resource(&name), "delete", Some(result.error_code)));
            }
            return changes;
        }
        let names = self.topics.iter().map(|topic| topic.name.clone().unwrap_or_else(|| topic.topic_id.to_string()));
        names
            .chain(self.topic_names.iter().cloned())
            .map(|name| change(topic_resource(&name), "delete", None))
            .collect()
    }
}
