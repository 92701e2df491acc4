//! DeleteTopics (key 20). The controller decides.

use highwater_core::controller::{Reply, Request};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::delete_topics_response::DeletableTopicResult;
use highwater_protocol::message::{DeleteTopicsRequest, DeleteTopicsResponse};
use uuid::Uuid;

use crate::api::request::changes::{Change, ChangeRequest, change, topic_resource};
use crate::api::request::errors::controller_code;
use crate::api::request::rights::missing_right;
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

fn delete_topics_failed(all: Vec<(Option<String>, Uuid)>, code: ErrorCode) -> DeleteTopicsResponse {
    let result =
        |(name, topic_id)| DeletableTopicResult { name, topic_id, error_code: code.number(), error_message: None };
    DeleteTopicsResponse { responses: all.into_iter().map(result).collect(), ..DeleteTopicsResponse::default() }
}

impl ChangeRequest for DeleteTopicsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        if let Some(response) = response {
            let name = |name: &Option<String>, id| name.clone().unwrap_or_else(|| format!("{id}"));
            let deleted = response.responses.iter();
            return deleted
                .map(|result| {
                    change(topic_resource(&name(&result.name, result.topic_id)), "delete", Some(result.error_code))
                })
                .collect();
        }
        let names = self.topics.iter().map(|topic| topic.name.clone().unwrap_or_else(|| topic.topic_id.to_string()));
        names
            .chain(self.topic_names.iter().cloned())
            .map(|name| change(topic_resource(&name), "delete", None))
            .collect()
    }
}
