//! Reports requests that change something to the audit log, with the outcome for each resource. Changes that were not
//! rejected are events of the node, too.

use std::collections::BTreeMap;
use std::fmt::Display;

use bytes::BytesMut;
use highwater_core::config::{find, table};
use highwater_protocol::acl::{Operation, Permission};
use highwater_protocol::api::ApiKey;
use highwater_protocol::error::DecodeError;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::frame::{LENGTH_BYTES, concatenated, response_header};
use highwater_protocol::message::alter_client_quotas_request::{EntityData, OpData};
use highwater_protocol::message::create_topics_response::CreatableTopicResult;
use highwater_protocol::message::{
    AlterClientQuotasRequest, AlterConfigsRequest, AlterNodesRequest, AlterPartitionReassignmentsRequest,
    AlterUserScramCredentialsRequest, CreateAclsRequest, CreatePartitionsRequest, CreateTopicsRequest,
    DeleteAclsRequest, DeleteGroupsRequest, DeleteRecordsRequest, DeleteTopicsRequest, ElectLeadersRequest,
    IncrementalAlterConfigsRequest, Message, OffsetDeleteRequest, Request, UnregisterBrokerRequest,
    UpdateFeaturesRequest, WriteTxnMarkersRequest,
};
use highwater_protocol::node_operation::NodeOperation;
use highwater_protocol::wire::Reader;
use tracing::Level;

use super::response::Response;
use crate::api::{Answer, RequestContext, routes};
use crate::base::actions::Actions;
use crate::events::Event;
use crate::events::log_levels::LOGGERS;
use crate::security::EventKind;
use crate::security::access::acl_resource;

const UNKNOWN_OUTCOME: &str = "unknown, because the client has disconnected";

/// A change of one resource.
pub(crate) struct Change {
    /// As in `topic:orders`.
    resource: String,
    /// What was to be changed, without secrets.
    detail: String,
    /// The error code in the response.
    code: Option<i16>,
}

/// A request that changes topics, settings, groups, users, ACLs or quotas.
pub(crate) trait ChangeRequest: Request {
    /// Returns the changes that the request asks for. Without a response, their outcome is unknown.
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change>;
}

/// Decodes a request and handles it. Its changes are reported when the response is ready, or when the connection is
/// closed before that.
pub(crate) fn report<R: ChangeRequest + Send + 'static>(
    context: &RequestContext,
    reader: Reader,
    actions: &mut Actions,
    handler: impl FnOnce(&RequestContext, R, &mut Actions) -> Answer,
) -> Result<Answer, DecodeError> {
    let request: R = routes::body(context, reader)?;
    let report = Report { context: context.clone(), request: Some(request.clone()) };
    Ok(report.follow(handler(context, request, actions)))
}

struct Report<R: ChangeRequest> {
    context: RequestContext,
    /// `None` once it was reported.
    request: Option<R>,
}

impl<R: ChangeRequest + Send + 'static> Report<R> {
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
        let mut reader = Reader::new(BytesMut::from(&concatenated(&response.chunks)[LENGTH_BYTES..]));
        let version = self.context.version;
        let body =
            response_header(&mut reader, R::KEY, version).and_then(|_| R::Response::decode(&mut reader, version));
        self.report(body.ok().as_ref());
        response
    }
}

impl<R: ChangeRequest> Report<R> {
    fn report(&mut self, response: Option<&R::Response>) {
        let Some(request) = self.request.take() else { return };
        request.changes(response).into_iter().for_each(|change| record(&self.context, change));
    }
}

fn record(context: &RequestContext, change: Change) {
    if change.code.is_none_or(|code| code == 0) {
        context.shell.events.record(node_event(context, &change));
    }
    let Change { resource, detail, code } = change;
    let event = context.requester().event(EventKind::Change).with("resource", resource).with("detail", detail);
    let event = match code.map(ErrorCode::from_number) {
        Some(ErrorCode::None) => event.with_outcome(None::<&str>),
        Some(code) => event.with_outcome(Some(code)),
        None => event.with_outcome(Some(UNKNOWN_OUTCOME)),
    };
    context.shell.audit.record(event);
}

fn node_event(context: &RequestContext, change: &Change) -> Event {
    let done = match context.key {
        ApiKey::CreateTopics | ApiKey::Metadata => "created a topic",
        ApiKey::DeleteTopics => "deleted a topic",
        ApiKey::CreatePartitions => "added partitions",
        ApiKey::DeleteRecords => "deleted records",
        ApiKey::AlterConfigs | ApiKey::IncrementalAlterConfigs => "changed settings",
        ApiKey::OffsetCommit => "set the offsets of a group",
        ApiKey::OffsetDelete => "deleted an offset of a group",
        ApiKey::DeleteGroups => "deleted a group",
        ApiKey::AlterPartitionReassignments => "changed the replicas of a partition",
        ApiKey::ElectLeaders => "asked for elections",
        ApiKey::CreateAcls => "created an ACL",
        ApiKey::DeleteAcls => "deleted an ACL",
        ApiKey::AlterUserScramCredentials => "changed a user",
        ApiKey::AlterClientQuotas => "changed a quota",
        ApiKey::WriteTxnMarkers => "ended a transaction",
        ApiKey::InitProducerId => "fenced the producer of an open transaction",
        _ => "changed the cluster",
    };
    let mut event = Event::new(Level::INFO, format_args!("a client {done}"));
    event.add("resource", &change.resource);
    event.add("detail", &change.detail);
    event.add("principal", &context.session.principal);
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
    record(context, change(topic(&created.name), "create by asking for its metadata", Some(created.error_code)));
}

impl<R: ChangeRequest> Drop for Report<R> {
    fn drop(&mut self) {
        self.report(None);
    }
}

fn change(resource: impl Display, detail: impl Into<String>, code: Option<i16>) -> Change {
    Change { resource: resource.to_string(), detail: detail.into(), code }
}

/// Returns the error codes in a response by what they are about, and none without a response. Of two results for the same, the first
/// counts.
fn codes<'a, R, K: Ord, I: Iterator<Item = (K, i16)>>(
    response: Option<&'a R>,
    results: impl FnOnce(&'a R) -> I,
) -> BTreeMap<K, i16> {
    let mut codes = BTreeMap::new();
    for (key, code) in response.map(results).into_iter().flatten() {
        codes.entry(key).or_insert(code);
    }
    codes
}

fn topic(name: &str) -> String {
    format!("topic:{name}")
}

/// Returns settings without the values of secrets, and of settings that do not exist.
fn settings<'a>(all: impl Iterator<Item = (&'a String, &'a Option<String>)>) -> String {
    let tables = [table::TOPIC, table::BROKER, table::GROUP, table::CLIENT_METRICS];
    let is_public = |name: &str| tables.iter().filter_map(|table| find(table, name)).any(|def| !def.sensitive);
    let text = |(name, value): (&String, &Option<String>)| match value {
        Some(value) if is_public(name) || LOGGERS.contains(&name.as_str()) => format!("{name}={value}"),
        Some(_) => format!("{name}=(hidden)"),
        None => name.clone(),
    };
    all.map(text).collect::<Vec<_>>().join(" ")
}

/// Names a resource by the number of its type.
fn config_resource(kind: i8, name: &str) -> String {
    let kind = match kind {
        2 => "topic",
        4 => "broker",
        8 => "broker-logger",
        16 => "client-metrics",
        32 => "group",
        _ => "unknown",
    };
    format!("{kind}:{name}")
}

fn rule(permission: i8, operation: i8, principal: &str, host: &str) -> String {
    let permission = Permission::from_number(permission).map_or("unknown", Permission::name);
    let operation = Operation::from_number(operation).map_or("unknown", Operation::name);
    format!("{permission} {operation} {principal} {host}")
}

impl ChangeRequest for CreateTopicsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let codes = codes(response, |all| all.topics.iter().map(|one| (one.name.as_str(), one.error_code)));
        let code = |name: &str| codes.get(name).copied();
        let topics = self.topics.iter().filter(|_| !self.validate_only);
        let created = topics.map(|one| {
            let configs = settings(one.configs.iter().map(|config| (&config.name, &config.value)));
            let detail =
                format!("create partitions={} replicas={} {configs}", one.num_partitions, one.replication_factor);
            change(topic(&one.name), detail.trim_end().to_owned(), code(&one.name))
        });
        created.collect()
    }
}

impl ChangeRequest for DeleteTopicsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        if let Some(response) = response {
            let name = |name: &Option<String>, id| name.clone().unwrap_or_else(|| format!("{id}"));
            let deleted = response.responses.iter();
            return deleted
                .map(|one| change(topic(&name(&one.name, one.topic_id)), "delete", Some(one.error_code)))
                .collect();
        }
        let names = self.topics.iter().map(|one| one.name.clone().unwrap_or_else(|| one.topic_id.to_string()));
        names.chain(self.topic_names.iter().cloned()).map(|name| change(topic(&name), "delete", None)).collect()
    }
}

impl ChangeRequest for CreatePartitionsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let codes = codes(response, |all| all.results.iter().map(|one| (one.name.as_str(), one.error_code)));
        let code = |name: &str| codes.get(name).copied();
        let topics = self.topics.iter().filter(|_| !self.validate_only);
        topics.map(|one| change(topic(&one.name), format!("partitions={}", one.count), code(&one.name))).collect()
    }
}

impl ChangeRequest for DeleteRecordsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let codes = codes(response, |all| {
            all.topics.iter().flat_map(|topic| {
                topic.partitions.iter().map(|one| ((&topic.name, one.partition_index), one.error_code))
            })
        });
        let partitions =
            self.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |one| (&topic.name, one)));
        let deleted = partitions.map(|(name, one)| {
            let detail = format!("delete records of partition {} before {}", one.partition_index, one.offset);
            change(topic(name), detail, codes.get(&(name, one.partition_index)).copied())
        });
        deleted.collect()
    }
}

impl ChangeRequest for AlterConfigsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let codes = codes(response, |all| {
            all.responses.iter().map(|one| ((one.resource_type, &one.resource_name), one.error_code))
        });
        let resources = self.resources.iter().filter(|_| !self.validate_only);
        let changed = resources.map(|one| {
            let detail = format!("replace all: {}", settings(one.configs.iter().map(|one| (&one.name, &one.value))));
            let resource = config_resource(one.resource_type, &one.resource_name);
            change(resource, detail, codes.get(&(one.resource_type, &one.resource_name)).copied())
        });
        changed.collect()
    }
}

impl ChangeRequest for IncrementalAlterConfigsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let codes = codes(response, |all| {
            all.responses.iter().map(|one| ((one.resource_type, &one.resource_name), one.error_code))
        });
        let resources = self.resources.iter().filter(|_| !self.validate_only);
        let changed = resources.map(|one| {
            let configs = one.configs.iter().map(|config| {
                let verb =
                    ["set", "reset", "append", "subtract"].get(usize::try_from(config.config_operation).unwrap_or(4));
                let verb = verb.copied().unwrap_or("unknown");
                format!("{verb} {}", settings(std::iter::once((&config.name, &config.value))))
            });
            let resource = config_resource(one.resource_type, &one.resource_name);
            change(
                resource,
                configs.collect::<Vec<_>>().join(", "),
                codes.get(&(one.resource_type, &one.resource_name)).copied(),
            )
        });
        changed.collect()
    }
}

impl ChangeRequest for DeleteGroupsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let codes = codes(response, |all| all.results.iter().map(|one| (one.group_id.as_str(), one.error_code)));
        let code = |name: &str| codes.get(name).copied();
        self.groups_names.iter().map(|name| change(format!("group:{name}"), "delete", code(name))).collect()
    }
}

impl ChangeRequest for OffsetDeleteRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let codes = codes(response, |all| {
            all.topics.iter().flat_map(|topic| {
                topic.partitions.iter().map(|one| ((&topic.name, one.partition_index), one.error_code))
            })
        });
        let of_all = response.map(|response| response.error_code).filter(|code| *code != 0);
        let partitions = self
            .topics
            .iter()
            .flat_map(|topic| topic.partitions.iter().map(move |one| (&topic.name, one.partition_index)));
        let deleted = partitions.map(|(name, index)| {
            let detail = format!("delete the offset of {name}-{index}");
            change(format!("group:{}", self.group_id), detail, of_all.or_else(|| codes.get(&(name, index)).copied()))
        });
        deleted.collect()
    }
}

impl ChangeRequest for AlterPartitionReassignmentsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let codes = codes(response, |all| {
            all.responses.iter().flat_map(|topic| {
                topic.partitions.iter().map(|one| ((&topic.name, one.partition_index), one.error_code))
            })
        });
        let of_all = response.map(|response| response.error_code);
        let partitions =
            self.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |one| (&topic.name, one)));
        let moved = partitions.map(|(name, one)| {
            let target = one.replicas.as_ref().map_or("cancel".to_owned(), |replicas| format!("to {replicas:?}"));
            let detail = format!("move partition {}: {target}", one.partition_index);
            change(topic(name), detail, codes.get(&(name, one.partition_index)).copied().or(of_all))
        });
        moved.collect()
    }
}

impl ChangeRequest for ElectLeadersRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let detail =
            if self.election_type == 0 { "elect preferred leaders" } else { "elect leaders that may lack records" };
        let named = self.topic_partitions.iter().flatten();
        let named = named.map(|one| change(topic(&one.topic), detail, response.map(|response| response.error_code)));
        let all = self
            .topic_partitions
            .is_none()
            .then(|| change("cluster", detail, response.map(|response| response.error_code)));
        named.chain(all).collect()
    }
}

impl ChangeRequest for CreateAclsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let code = |at: usize| Some(response?.results.get(at)?.error_code);
        let created = self.creations.iter().enumerate().map(|(at, one)| {
            let detail = rule(one.permission_type, one.operation, &one.principal, &one.host);
            change(acl_resource(one.resource_type, one.resource_pattern_type, &one.resource_name), detail, code(at))
        });
        created.collect()
    }
}

impl ChangeRequest for DeleteAclsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let Some(response) = response else { return vec![change("cluster", "delete ACLs", None)] };
        let failed = response.filter_results.iter().filter(|one| one.error_code != 0);
        let failed = failed.map(|one| change("cluster", "delete ACLs", Some(one.error_code)));
        let deleted = response.filter_results.iter().flat_map(|one| &one.matching_acls).map(|one| {
            let rule = rule(one.permission_type, one.operation, &one.principal, &one.host);
            let resource = acl_resource(one.resource_type, one.pattern_type, &one.resource_name);
            change(resource, format!("delete {rule}"), Some(one.error_code))
        });
        failed.chain(deleted).collect()
    }
}

impl ChangeRequest for AlterUserScramCredentialsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let codes = codes(response, |all| all.results.iter().map(|one| (one.user.as_str(), one.error_code)));
        let code = |name: &str| codes.get(name).copied();
        let deleted = self.deletions.iter().map(|one| (&one.name, "delete the password"));
        let set = self.upsertions.iter().map(|one| (&one.name, "set the password"));
        deleted.chain(set).map(|(user, detail)| change(format!("user:{user}"), detail, code(user))).collect()
    }
}

impl ChangeRequest for AlterClientQuotasRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let entries = self.entries.iter().enumerate().filter(|_| !self.validate_only);
        let changed = entries.map(|(at, entry)| {
            let name = |one: &EntityData| format!("{}:{}", one.entity_type, one.entity_name.as_deref().unwrap_or("*"));
            let operation = |one: &OpData| {
                if one.remove { format!("remove {}", one.key) } else { format!("{}={}", one.key, one.value) }
            };
            let resource = entry.entity.iter().map(name).collect::<Vec<_>>().join(",");
            let detail = entry.ops.iter().map(operation).collect::<Vec<_>>().join(" ");
            let code = response.and_then(|response| Some(response.entries.get(at)?.error_code));
            change(resource, format!("quota {detail}"), code)
        });
        changed.collect()
    }
}

impl ChangeRequest for UpdateFeaturesRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let code = response.map(|response| response.error_code);
        let updates = self.feature_updates.iter().filter(|_| !self.validate_only);
        updates.map(|one| change("cluster", format!("{}={}", one.feature, one.max_version_level), code)).collect()
    }
}

impl ChangeRequest for UnregisterBrokerRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let code = response.map(|response| response.error_code);
        vec![change(format!("broker:{}", self.broker_id), "unregister", code)]
    }
}

impl ChangeRequest for AlterNodesRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let (code, broker) = (response.map(|response| response.error_code), format!("broker:{}", self.node_id));
        let of_partitions = |verb: &str| {
            let what = |index: i32| format!("{verb} partition {index} on broker {}", self.node_id);
            self.partitions
                .iter()
                .map(|one| change(format!("topic:{}", one.topic), what(one.partition), code))
                .collect()
        };
        vec![match NodeOperation::from_number(self.operation).filter(|_| !self.validate_only) {
            Some(NodeOperation::Recover) => return of_partitions("recover"),
            Some(NodeOperation::RecoverEmpty) => return of_partitions("start empty"),
            Some(NodeOperation::ReplaceConflicting) => return of_partitions("replace the replica of"),
            Some(NodeOperation::Add) => change(broker, format!("add at {}", self.peer_address), code),
            Some(NodeOperation::Drain) => change(broker, "drain", code),
            Some(NodeOperation::Undrain) => change(broker, "undrain", code),
            Some(NodeOperation::Remove) => change(broker, "remove", code),
            Some(NodeOperation::Balance) => change("cluster", "balance", code),
            Some(NodeOperation::Cancel) => change("cluster", "cancel planned moves", code),
            None => return Vec::new(),
        }]
    }
}

impl ChangeRequest for WriteTxnMarkersRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        // The response has the order of the request.
        let topics = response.iter().flat_map(|response| &response.markers).flat_map(|marker| &marker.topics);
        let mut codes = topics.flat_map(|topic| &topic.partitions).map(|partition| partition.error_code);
        let mut changes = Vec::new();
        for marker in &self.markers {
            let verb = if marker.transaction_result { "commit" } else { "abort" };
            for one in &marker.topics {
                changes.extend(one.partition_indexes.iter().map(|partition| {
                    let detail =
                        format!("{verb} the transaction of producer {} in partition {partition}", marker.producer_id);
                    change(topic(&one.name), detail, codes.next())
                }));
            }
        }
        changes
    }
}
