//! The deletion of topics, for DeleteTopics and RestoreBackup: rights, quotas, the last backup, and then the controller.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use highwater_core::config::declared::broker::DELETE_TOPIC_ENABLE;
use highwater_core::controller::requests;
use highwater_features::backup::{back_up_last, gets_last_backup};
use highwater_features::server::Server;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::delete_topics_response::DeletableTopicResult;
use highwater_protocol::message::{DeleteTopicsRequest, DeleteTopicsResponse};
use highwater_services::base::actions::Actions;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::security::access::Resource;
use uuid::Uuid;

use super::RequestContext;
use super::errors::controller_error_code;
use super::rights::{Rights, missing_right};
use super::timeouts::{has_time, request_timeout};

/// First version whose clients know the error for too many changes of partitions.
const DELETE_TOPICS_WITH_QUOTA: i16 = 5;

/// Whether a topic gets a final backup before it is deleted, if backups are enabled.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum LastBackup {
    Make,
    Skip,
}

/// A deletion that is answered at once, or later.
pub(crate) enum Deletion {
    Rejected(DeleteTopicsResponse),
    Submitted(BoxFuture<'static, DeleteTopicsResponse>),
    /// The last backup is running. The deletion has not reached the controller yet, so the connection's next request
    /// has to wait.
    BackingUp(BoxFuture<'static, DeleteTopicsResponse>),
}

pub(crate) fn begin(
    context: &RequestContext,
    mut request: DeleteTopicsRequest,
    last_backup: LastBackup,
    actions: &mut Actions,
) -> Deletion {
    let server = &context.server;
    let denied = take_undeletable(context, &mut request);
    let all = named_topics(&request);
    if !server.node().setting(DELETE_TOPIC_ENABLE) {
        return Deletion::Rejected(all_rejected(all, ErrorCode::TopicDeletionDisabled, denied));
    }
    if !has_time(request.timeout_ms) {
        return Deletion::Rejected(all_rejected(all, ErrorCode::RequestTimedOut, denied));
    }
    let image = server.image();
    let deleted = all.iter().filter_map(|(name, id)| match name {
        Some(name) => image.topic(name),
        None => image.topic_by_id(*id),
    });
    let partitions = deleted.clone().map(|topic| topic.partitions.len()).sum();
    if let Some(throttle_time_ms) = context.reject_mutations(partitions, DELETE_TOPICS_WITH_QUOTA) {
        let response = all_rejected(all, ErrorCode::ThrottlingQuotaExceeded, denied);
        return Deletion::Rejected(DeleteTopicsResponse { throttle_time_ms, ..response });
    }
    let backed_up =
        deleted.filter(|topic| last_backup == LastBackup::Make && gets_last_backup(server.backups(), &topic.name));
    let backed_up: BTreeSet<Uuid> = backed_up.map(|topic| topic.id).collect();
    let within = request_timeout(request.timeout_ms);
    if backed_up.is_empty() {
        return Deletion::Submitted(submit(server, request, within, all, denied, actions));
    }

    let server = Arc::clone(server);
    // A cause may name the bucket, its server or a path.
    let sees_causes = context.rights(&image).may(Operation::Describe, Resource::Cluster);
    Deletion::BackingUp(Box::pin(async move {
        let failures = back_up_last(server.backups(), backed_up, within / 2).await;
        let mut results = denied;
        for (topic_id, reason) in &failures {
            let Some(name) = image.topic_by_id(*topic_id).map(|topic| &topic.name) else { continue };
            results.push(keep(&mut request, *topic_id, name, sees_causes.then_some(reason)));
            // Old versions of the response have no message.
            let advice = advice(name);
            tracing::warn!(topic = name, reason, advice, "did not delete a topic, because its last backup failed");
        }
        let all = named_topics(&request);
        if all.is_empty() {
            return DeleteTopicsResponse { responses: results, ..DeleteTopicsResponse::default() };
        }

        // Later, the topics would take records again. After an error they stay closed until then, because the
        // controller may still delete them.
        let response = server
            .cluster()
            .act(|actions| submit(&server, request, (within / 2).min(CONTROLLER_WAIT), all, results, actions));
        response.await
    }))
}

/// Returns the name or the id of each topic of a request.
fn named_topics(request: &DeleteTopicsRequest) -> Vec<(Option<String>, Uuid)> {
    let named = request.topic_names.iter().map(|name| (Some(name.clone()), Uuid::nil()));
    named.chain(request.topics.iter().map(|topic| (topic.name.clone(), topic.topic_id))).collect()
}

/// Removes a topic from a DeleteTopics request because its final backup has failed, and returns the error result for
/// that topic.
fn keep(
    request: &mut DeleteTopicsRequest,
    topic_id: Uuid,
    name: &str,
    reason: Option<&String>,
) -> DeletableTopicResult {
    request.topic_names.retain(|other| other != name);
    request.topics.retain(|topic| topic.name.as_deref().map_or(topic.topic_id != topic_id, |other| other != name));

    let reason = reason.map_or("the cluster's events have the cause", String::as_str);
    let message = format!("topic {name} is not deleted, because its last backup failed ({reason}). {}", advice(name));
    DeletableTopicResult {
        name: Some(name.to_owned()),
        topic_id,
        error_code: ErrorCode::KafkaStorageError.number(),
        error_message: Some(message),
    }
}

fn advice(name: &str) -> String {
    format!("Try again, or delete it without a last backup: `highwater topic delete {name} --no-backup --yes`")
}

fn submit(
    server: &Arc<Server>,
    request: DeleteTopicsRequest,
    within: Duration,
    all: Vec<(Option<String>, Uuid)>,
    denied: Vec<DeletableTopicResult>,
    actions: &mut Actions,
) -> BoxFuture<'static, DeleteTopicsResponse> {
    let reply = server.cluster().ask_controller(requests::DeleteTopics(request), within, actions);
    let server = Arc::clone(server);
    Box::pin(async move {
        let mut response = match reply.await {
            Ok(response) => response,
            Err(error) => delete_topics_failed(all, controller_error_code(&error)),
        };
        server.cluster().notifiers().reconciler.notify();
        response.responses.extend(denied);
        response
    })
}

/// Removes the topics that the client may not delete, and returns the responses for them. They reveal neither whether a
/// name exists nor which name an id has, unless the client may see the topic.
fn take_undeletable(context: &RequestContext, request: &mut DeleteTopicsRequest) -> Vec<DeletableTopicResult> {
    let image = context.server.image();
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

/// Returns whether deleting the topic with this name gets an authorization error. If the topic does not exist and the
/// client may describe the name, it gets the error for an unknown topic instead.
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
