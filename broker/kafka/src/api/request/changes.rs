//! Reports requests that change something to the audit log, with the outcome for each resource. Changes that were not
//! rejected are events of the node, too.

use std::collections::BTreeMap;
use std::fmt::Display;

use bytes::BytesMut;
use highwater_core::controller::summary::is_public;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::frame::{LENGTH_BYTES, concatenated, response_header};
use highwater_protocol::message::create_topics_response::CreatableTopicResult;
use highwater_protocol::message::{Message, Request};
use highwater_protocol::wire::Reader;
use highwater_services::base::actions::Actions;
use highwater_services::events::Event;
use highwater_services::events::log_levels::LOGGERS;
use highwater_services::security::EventKind;
use tracing::Level;

use super::response::Response;
use super::route::Handler;
use super::{Answer, RequestContext};

const UNKNOWN_OUTCOME: &str = "unknown, because the client has disconnected";

/// A change of one resource.
pub(crate) struct Change {
    /// The changed resource, such as `topic:orders`.
    resource: String,
    /// What was to be changed, without secrets.
    detail: String,
    /// The error code in the response.
    code: Option<i16>,
}

/// A request that changes topics, settings, groups, users, ACLs or quotas.
pub(crate) trait ChangeRequest: Request {
    /// Returns the changes that the request asks for. Without a response, their outcome is unknown.
    ///
    /// Changes that repeat a name of the request have to be made one at a time, because a name may have 32 KiB.
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change>;
}

/// Handles a request. Its changes are reported when the response is ready, or when the connection is closed before that.
pub(super) fn report<R: ChangeRequest + Send + 'static>(
    context: &RequestContext,
    request: R,
    actions: &mut Actions,
    handler: Handler<R>,
) -> Answer {
    let report = ChangeReport { context: context.clone(), request: Some(request.clone()) };
    report.follow(handler(context, request, actions))
}

struct ChangeReport<R: ChangeRequest> {
    context: RequestContext,
    /// The request whose changes are to be audited. `None` once they were.
    request: Option<R>,
}

impl<R: ChangeRequest + Send + 'static> ChangeReport<R> {
    fn follow(mut self, answer: Answer) -> Answer {
        match answer {
            Answer::Ready(response) => Answer::Ready(self.finish(response)),
            Answer::Pending(response) => Answer::Pending(Box::pin(async move { self.finish(response.await) })),
            Answer::Exclusive(response) => Answer::Exclusive(Box::pin(async move { self.finish(response.await) })),
            Answer::Preparing(answer) => Answer::Preparing(Box::pin(async move { self.follow(answer.await) })),
            Answer::ErrorOnly(_) | Answer::Reconnect => answer,
        }
    }

    fn finish(&mut self, response: Response) -> Response {
        let mut reader = Reader::new(BytesMut::from(concatenated(&response.chunks)).split_off(LENGTH_BYTES));
        let version = self.context.version;
        let body =
            response_header(&mut reader, R::KEY, version).and_then(|_| R::Response::decode(&mut reader, version));
        drop(reader);
        self.report(body.ok().as_ref());
        response
    }
}

impl<R: ChangeRequest> ChangeReport<R> {
    fn report(&mut self, response: Option<&R::Response>) {
        let Some(request) = self.request.take() else { return };
        for change in request.changes(response) {
            record(&self.context, change);
        }
    }
}

fn record(context: &RequestContext, change: Change) {
    if change.code.is_none_or(|code| code == 0) {
        context.server.telemetry().events().record(node_event(context, &change));
    }
    let Change { resource, detail, code } = change;
    let event = context.requester().event(EventKind::Change).with("resource", resource).with("detail", detail);
    let event = match code.map(ErrorCode::from_number) {
        Some(ErrorCode::None) => event.with_outcome(None::<&str>),
        // The controller may still make it.
        Some(code @ ErrorCode::RequestTimedOut) => event.with("outcome", code),
        Some(code) => event.with_outcome(Some(code)),
        None => event.with("outcome", UNKNOWN_OUTCOME),
    };
    context.server.security().audit().record(event);
}

fn node_event(context: &RequestContext, change: &Change) -> Event {
    let done = match context.key {
        ApiKey::CreateTopics | ApiKey::Metadata => "created a topic",
        ApiKey::DeleteTopics => "deleted a topic",
        ApiKey::CreatePartitions => "added partitions",
        ApiKey::DeleteRecords => "deleted records",
        ApiKey::AlterConfigs | ApiKey::IncrementalAlterConfigs => "changed settings",
        ApiKey::OffsetCommit | ApiKey::AlterShareGroupOffsets => "set the offsets of a group",
        ApiKey::DeleteShareGroupOffsets => "deleted offsets of a group",
        ApiKey::OffsetDelete => "deleted an offset of a group",
        ApiKey::DeleteGroups => "deleted a group",
        ApiKey::AlterPartitionReassignments => "changed the replicas of a partition",
        ApiKey::ElectLeaders => "asked for elections",
        ApiKey::AlterSubscriptions => "changed a subscription",
        ApiKey::RestoreBackup => "ran a restore",
        ApiKey::AlterMirrors => "changed a mirror",
        ApiKey::CreateAcls => "created an ACL",
        ApiKey::DeleteAcls => "deleted an ACL",
        ApiKey::AlterUserScramCredentials | ApiKey::ImportUsers | ApiKey::RotatePassword => "changed a user",
        ApiKey::AlterUserGroups => "changed a group of users",
        ApiKey::EndSessions => "ended the sessions of a user",
        ApiKey::AlterClientQuotas => "changed a quota",
        ApiKey::AlterLimits => "changed limits",
        ApiKey::WriteTxnMarkers => "ended a transaction",
        ApiKey::InitProducerId => "fenced the producer of an open transaction",
        _ => "changed the cluster",
    };
    let mut event = Event::new(Level::INFO, format_args!("a client {done}"));
    event.add("resource", &change.resource);
    event.add("detail", &change.detail);
    event.add("principal", &context.session.principal);
    if let Some(name) = &context.session.name {
        event.add("name", name);
    }
    event.add("address", &context.session.host);
    event.add("client", context.client_id.as_deref().unwrap_or_default());
    if change.code.is_none() {
        event.add("outcome", UNKNOWN_OUTCOME);
    }
    event
}

/// Reports offsets that a client has set without being a member of their group.
pub(crate) fn report_reset(context: &RequestContext, group: &str, detail: String) {
    record(context, change(format!("group:{group}"), detail, Some(0)));
}

/// Reports an InitProducerId that aborts the open transaction of another producer. Without a code, its outcome is unknown.
pub(crate) fn report_abort(context: &RequestContext, id: &str, producer_id: i64, code: Option<i16>) {
    let detail = format!("abort the open transaction of producer {producer_id}");
    record(context, change(format!("transactional_id:{id}"), detail, code));
}

/// Reports a topic that was created because a client asked for its metadata.
pub(crate) fn report_created(context: &RequestContext, created: &CreatableTopicResult) {
    record(
        context,
        change(topic_resource(&created.name), "create by asking for its metadata", Some(created.error_code)),
    );
}

impl<R: ChangeRequest> Drop for ChangeReport<R> {
    fn drop(&mut self) {
        self.report(None);
    }
}

pub(crate) fn change(resource: impl Display, detail: impl Into<String>, code: Option<i16>) -> Change {
    Change { resource: resource.to_string(), detail: detail.into(), code }
}

/// Returns a response's error codes by resource; none without a response. For a duplicate resource, the first result
/// counts.
pub(crate) fn codes<'a, R, K: Ord, I: Iterator<Item = (K, i16)>>(
    response: Option<&'a R>,
    results: impl FnOnce(&'a R) -> I,
) -> BTreeMap<K, i16> {
    let mut codes = BTreeMap::new();
    for (key, code) in response.map(results).into_iter().flatten() {
        codes.entry(key).or_insert(code);
    }
    codes
}

pub(crate) fn topic_resource(name: &str) -> String {
    format!("topic:{name}")
}

/// Formats settings as `name=value` for the audit log. The values of secrets and of unknown settings are hidden.
pub(crate) fn settings<'a>(all: impl Iterator<Item = (&'a String, &'a Option<String>)>) -> String {
    let mut texts = Vec::new();
    for (name, value) in all {
        texts.push(match value {
            Some(value) if is_public(name) || LOGGERS.contains(&name.as_str()) => format!("{name}={value}"),
            Some(_) => format!("{name}=(hidden)"),
            None => name.clone(),
        });
    }
    texts.join(" ")
}
