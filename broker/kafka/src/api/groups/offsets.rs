//! Committed offsets of groups: OffsetCommit (key 8), OffsetFetch (9), TxnOffsetCommit (28), OffsetDelete (47). Version 10 of
//! the first two and version 6 of the third replaced topic names by ids.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;

use highwater_core::group::{OffsetsTransaction, requests};
use highwater_core::producer::ProducerIdAndEpoch;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use highwater_protocol::message::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use highwater_protocol::message::offset_delete_request::OffsetDeleteRequestTopic;
use highwater_protocol::message::offset_delete_response::{OffsetDeleteResponsePartition, OffsetDeleteResponseTopic};
use highwater_protocol::message::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use highwater_protocol::message::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions, OffsetFetchResponseTopic,
    OffsetFetchResponseTopics,
};
use highwater_protocol::message::txn_offset_commit_request::TxnOffsetCommitRequestTopic;
use highwater_protocol::message::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use highwater_protocol::message::{
    OffsetCommitRequest, OffsetCommitResponse, OffsetDeleteRequest, OffsetDeleteResponse, OffsetFetchRequest,
    OffsetFetchResponse, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
};
use highwater_services::base::actions::Actions;
use highwater_services::base::by_topic::by_topic;
use highwater_services::base::limits::READ_BYTES;
use highwater_services::base::memory;
use highwater_services::base::memory::Growth;
use highwater_services::security::access::Resource;
use uuid::Uuid;

use super::{PendingReply, check_group, check_growth, coordinator_reply, resets, submit};
use crate::api::request::changes::{Change, ChangeRequest, change, codes};
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};

/// First version with topic ids instead of names.
const BY_ID: i16 = 10;
/// First version of `TxnOffsetCommit` with topic ids instead of names.
const IN_TRANSACTION_BY_ID: i16 = 6;
/// First version of TxnOffsetCommit in which the coordinator adds its partition to the transaction.
const ADDS_PARTITION: i16 = 5;
/// First version of TxnOffsetCommit whose clients know TRANSACTION_ABORTABLE.
const KNOWS_ABORTABLE: i16 = 4;
/// First version with several groups per request.
const MANY_GROUPS: i16 = 8;
/// First version with an error code for the whole group. Before, every partition repeats it.
const GROUP_ERROR: i16 = 2;

pub(crate) fn commit(context: &RequestContext, request: OffsetCommitRequest, actions: &mut Actions) -> Answer {
    let topics = decide_commit(context, request, None, actions);
    context
        .respond_later(async move { OffsetCommitResponse { topics: topics.await, ..OffsetCommitResponse::default() } })
}

/// Handles TxnOffsetCommit. The offsets take effect only when the transaction is committed.
pub(crate) fn commit_in_transaction(
    context: &RequestContext,
    request: TxnOffsetCommitRequest,
    actions: &mut Actions,
) -> Answer {
    let version = context.version;
    let transaction = OffsetsTransaction {
        transactional_id: request.transactional_id.as_str().into(),
        producer: ProducerIdAndEpoch { id: request.producer_id, epoch: request.producer_epoch },
        adds: version >= ADDS_PARTITION,
    };
    let commit = OffsetCommitRequest {
        group_id: request.group_id,
        generation_id_or_member_epoch: request.generation_id_or_member_epoch,
        member_id: request.member_id,
        group_instance_id: request.group_instance_id,
        topics: request.topics.into_iter().map(plain_topic).collect(),
        ..OffsetCommitRequest::default()
    };
    let decided = decide_commit(context, commit, Some(transaction), actions);
    context.respond_later(async move {
        let topics = decided.await.into_iter().map(|topic| transactional_result(topic, version)).collect();
        TxnOffsetCommitResponse { topics, ..TxnOffsetCommitResponse::default() }
    })
}

/// Converts a topic of TxnOffsetCommit to one of OffsetCommit.
fn plain_topic(topic: TxnOffsetCommitRequestTopic) -> OffsetCommitRequestTopic {
    let partitions = topic.partitions.into_iter().map(|partition| OffsetCommitRequestPartition {
        partition_index: partition.partition_index,
        committed_offset: partition.committed_offset,
        committed_leader_epoch: partition.committed_leader_epoch,
        committed_metadata: partition.committed_metadata,
        ..OffsetCommitRequestPartition::default()
    });
    OffsetCommitRequestTopic { name: topic.name, topic_id: topic.topic_id, partitions: partitions.collect() }
}

/// Converts a result of OffsetCommit to one of TxnOffsetCommit, with error codes that the client's version knows.
fn transactional_result(topic: OffsetCommitResponseTopic, version: i16) -> TxnOffsetCommitResponseTopic {
    let partitions = topic.partitions.into_iter().map(|result| {
        let is_unknown = version < KNOWS_ABORTABLE && result.error_code == ErrorCode::TransactionAbortable.number();
        let error_code = if is_unknown { ErrorCode::InvalidTxnState.number() } else { result.error_code };
        TxnOffsetCommitResponsePartition { partition_index: result.partition_index, error_code }
    });
    TxnOffsetCommitResponseTopic { name: topic.name, topic_id: topic.topic_id, partitions: partitions.collect() }
}

/// Commits offsets, as part of a transaction if there is one. Returns a result for each partition.
fn decide_commit(
    context: &RequestContext,
    mut request: OffsetCommitRequest,
    transaction: Option<OffsetsTransaction>,
    actions: &mut Actions,
) -> impl Future<Output = Vec<OffsetCommitResponseTopic>> + Send + use<> {
    let rejected = take_uncommittable(context, &mut request, transaction.as_ref());
    let sent = request.topics.clone();
    let group = request.group_id.clone();

    let has_no_member = request.member_id.is_empty() && transaction.is_none() && !sent.is_empty();
    let is_reset = has_no_member && context.server.security().resets().count(context.client.connection.number, &group);
    let resetter = is_reset.then(|| context.clone());

    let waiting = if sent.is_empty() {
        None
    } else if context.server.node().check_space().is_err() {
        Some(Err(ErrorCode::CoordinatorNotAvailable))
    } else {
        let request = requests::CommitOffsets { request, version: context.version, transaction };
        Some(submit(context, &group, request, actions))
    };
    async move {
        let mut topics = rejected;
        if let Some(waiting) = waiting {
            match coordinator_reply(waiting).await {
                Ok(response) => {
                    if let Some(context) = resetter {
                        resets::report(&context, &group, &sent, &response.topics);
                    }
                    topics.extend(response.topics);
                }
                Err(code) => topics.extend(sent.iter().map(|topic| commit_failed(topic, code))),
            }
        }
        merge_results(topics)
    }
}

/// Removes the partitions that do not exist or that the client may not commit, and returns the results for them.
fn take_uncommittable(
    context: &RequestContext,
    request: &mut OffsetCommitRequest,
    transaction: Option<&OffsetsTransaction>,
) -> Vec<OffsetCommitResponseTopic> {
    let image = context.server.image();
    let rights = context.rights(&image);
    let may_commit = check_committer(&rights, &request.group_id, transaction);
    let first_by_id = if transaction.is_some() { IN_TRANSACTION_BY_ID } else { BY_ID };
    let is_by_id = context.version >= first_by_id;

    let mut rejected = Vec::new();
    for mut topic in std::mem::take(&mut request.topics) {
        if topic.partitions.is_empty() {
            continue;
        }
        let count = match may_commit.and_then(|()| resolve_topic(&rights, is_by_id, &mut topic)) {
            Ok(count) => count,
            Err(code) => {
                rejected.push(commit_failed(&topic, code));
                continue;
            }
        };

        let absent = topic.partitions.extract_if(.., |partition| !is_valid_index(partition.partition_index, count));
        let absent: Vec<_> = absent.collect();
        if !absent.is_empty() {
            let absent =
                OffsetCommitRequestTopic { name: topic.name.clone(), topic_id: topic.topic_id, partitions: absent };
            rejected.push(commit_failed(&absent, ErrorCode::UnknownTopicOrPartition));
        }
        if !topic.partitions.is_empty() {
            request.topics.push(topic);
        }
    }
    rejected
}

fn check_committer(
    rights: &Rights<'_>,
    group: &str,
    transaction: Option<&OffsetsTransaction>,
) -> Result<(), ErrorCode> {
    if let Some(transaction) = transaction {
        rights.require(Operation::Write, Resource::TransactionalId(&transaction.transactional_id))?;
    }
    rights.require(Operation::Read, Resource::Group(group))
}

/// Whether a topic with `count` partitions has the one with this index.
fn is_valid_index(index: i32, count: usize) -> bool {
    usize::try_from(index).is_ok_and(|index| index < count)
}

/// Merges the results of an offset commit, so that the response lists each topic and each partition only once.
fn merge_results(topics: Vec<OffsetCommitResponseTopic>) -> Vec<OffsetCommitResponseTopic> {
    let all = topics.into_iter().flat_map(|topic| {
        let name = topic.name;
        let id = topic.topic_id;
        topic.partitions.into_iter().map(move |partition| (name.clone(), id, partition.partition_index, partition))
    });
    let topics = by_topic(all).into_iter().map(|(name, topic_id, partitions)| OffsetCommitResponseTopic {
        name,
        topic_id,
        partitions: partitions.into_iter().map(|(_, partition)| partition).collect(),
    });
    topics.collect()
}

/// Fills in a topic's name and id. Returns its number of partitions.
fn resolve_topic(
    rights: &Rights<'_>,
    is_by_id: bool,
    topic: &mut OffsetCommitRequestTopic,
) -> Result<usize, ErrorCode> {
    let known = if is_by_id {
        let known = rights.image.topic_by_id(topic.topic_id).ok_or(ErrorCode::UnknownTopicId)?;
        rights.require(Operation::Read, Resource::Topic(&known.name))?;
        known
    } else {
        rights.require(Operation::Read, Resource::Topic(&topic.name))?;
        rights.image.topic(&topic.name).ok_or(ErrorCode::UnknownTopicOrPartition)?
    };
    topic.name = known.name.clone();
    topic.topic_id = known.id;
    Ok(known.partitions.len())
}

fn commit_failed(topic: &OffsetCommitRequestTopic, code: ErrorCode) -> OffsetCommitResponseTopic {
    let partitions = topic.partitions.iter().map(|partition| OffsetCommitResponsePartition {
        partition_index: partition.partition_index,
        error_code: code.number(),
    });
    OffsetCommitResponseTopic { name: topic.name.clone(), topic_id: topic.topic_id, partitions: partitions.collect() }
}

/// A group whose offsets were requested from its coordinator.
struct PendingFetch {
    /// The request, without the rejected topics.
    group: OffsetFetchRequestGroup,
    rejected: Vec<OffsetFetchResponseTopics>,
    reply: PendingReply<OffsetFetchResponseGroup>,
}

pub(crate) fn fetch(context: &RequestContext, request: OffsetFetchRequest, actions: &mut Actions) -> Answer {
    let version = context.version;
    let requires_stable = request.require_stable;
    let mut groups = if version >= MANY_GROUPS { request.groups } else { vec![group_of_old_version(request)] };
    let image = context.server.image();
    let rights = context.rights(&image);
    let mut known = BTreeSet::new();
    groups.retain(|group| known.insert(group.group_id.clone()));

    let mut fetches = Vec::with_capacity(groups.len());
    let mut growth = Growth::start();
    for group in groups {
        fetches.push(match check_growth(&mut growth) {
            Ok(()) => start_fetch(&rights, group, requires_stable, actions),
            Err(code) => PendingFetch { group, rejected: Vec::new(), reply: Err(code) },
        });
    }

    let owned_context = context.clone();
    // A response may be large, so a client that does not read it must not get another.
    context.respond_exclusively(async move {
        let mut groups = Vec::new();
        for fetch in fetches {
            groups.push(finish_fetch(&owned_context, fetch).await);
        }
        if version >= MANY_GROUPS {
            return OffsetFetchResponse { groups, ..OffsetFetchResponse::default() };
        }
        groups.into_iter().next().map(response_of_old_version).unwrap_or_default()
    })
}

fn start_fetch(
    rights: &Rights<'_>,
    mut group: OffsetFetchRequestGroup,
    requires_stable: bool,
    actions: &mut Actions,
) -> PendingFetch {
    remove_duplicates(&mut group);
    if let Err(code) = rights.require(Operation::Describe, Resource::Group(&group.group_id)) {
        return PendingFetch { group, rejected: Vec::new(), reply: Err(code) };
    }

    let rejected = take_rejected(rights, &mut group);
    let request = requests::FetchOffsets { request: group.clone(), requires_stable };
    let reply = submit(rights.context, &group.group_id, request, actions);
    PendingFetch { group, rejected, reply }
}

async fn finish_fetch(context: &RequestContext, fetch: PendingFetch) -> OffsetFetchResponseGroup {
    let PendingFetch { group, rejected, reply } = fetch;
    let mut response = match coordinator_reply(reply).await {
        Ok(response) if fits_into_memory(&response) => response,
        Ok(_) => fetch_failed(&group, ErrorCode::CoordinatorLoadInProgress),
        Err(code) => fetch_failed(&group, code),
    };
    if response.error_code != 0 {
        if context.version >= GROUP_ERROR {
            response.topics.clear();
        }
        return response;
    }

    if group.topics.is_none() {
        let image = context.server.image();
        let rights = context.rights(&image);
        response.topics.retain(|topic| rights.may(Operation::Describe, Resource::Topic(&topic.name)));
    }
    response.topics.extend(rejected);
    response
}

/// Returns whether the node has the memory to hold an OffsetFetch response until the client has read it. Only the
/// metadata strings of the offsets count, since nothing else makes such a response large.
fn fits_into_memory(response: &OffsetFetchResponseGroup) -> bool {
    let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
    let bytes = partitions.filter_map(|partition| partition.metadata.as_ref()).map(String::len).sum();
    bytes <= READ_BYTES || memory::reserve(bytes).is_ok()
}

/// Removes repeated partitions: otherwise a small request could ask for large metadata many times.
fn remove_duplicates(group: &mut OffsetFetchRequestGroup) {
    let mut known: BTreeMap<(String, Uuid), BTreeSet<i32>> = BTreeMap::new();
    for topic in group.topics.iter_mut().flatten() {
        let known = known.entry((topic.name.clone(), topic.topic_id)).or_default();
        topic.partition_indexes.retain(|index| known.insert(*index));
    }
}

/// Converts a request of an old version, which contains one group.
fn group_of_old_version(request: OffsetFetchRequest) -> OffsetFetchRequestGroup {
    let topics = request.topics.map(|topics| {
        let topics = topics.into_iter().map(|topic| OffsetFetchRequestTopics {
            name: topic.name,
            partition_indexes: topic.partition_indexes,
            ..Default::default()
        });
        topics.collect()
    });
    OffsetFetchRequestGroup { group_id: request.group_id, topics, ..OffsetFetchRequestGroup::default() }
}

fn response_of_old_version(group: OffsetFetchResponseGroup) -> OffsetFetchResponse {
    let mut topics = Vec::with_capacity(group.topics.len());
    for topic in group.topics {
        let partitions = topic.partitions.into_iter().map(|partition| OffsetFetchResponsePartition {
            partition_index: partition.partition_index,
            committed_offset: partition.committed_offset,
            committed_leader_epoch: partition.committed_leader_epoch,
            metadata: partition.metadata,
            error_code: partition.error_code,
        });
        topics.push(OffsetFetchResponseTopic { name: topic.name, partitions: partitions.collect() });
    }
    OffsetFetchResponse { topics, error_code: group.error_code, ..OffsetFetchResponse::default() }
}

/// Removes topics whose id is unknown or that the client may not see, and returns the responses for them. Fills in the names
/// of the others.
fn take_rejected(rights: &Rights<'_>, group: &mut OffsetFetchRequestGroup) -> Vec<OffsetFetchResponseTopics> {
    let Some(topics) = &mut group.topics else { return Vec::new() };
    let mut rejected = Vec::new();
    topics.retain_mut(|topic| match resolve_fetched_topic(rights, topic) {
        Ok(()) => true,
        Err(code) => {
            rejected.push(without_offsets(topic, code));
            false
        }
    });
    rejected
}

fn resolve_fetched_topic(rights: &Rights<'_>, topic: &mut OffsetFetchRequestTopics) -> Result<(), ErrorCode> {
    if rights.context.version >= BY_ID {
        let known = rights.image.topic_by_id(topic.topic_id).ok_or(ErrorCode::UnknownTopicId)?;
        topic.name.clone_from(&known.name);
    }
    rights.require(Operation::Describe, Resource::Topic(&topic.name))
}

fn fetch_failed(group: &OffsetFetchRequestGroup, code: ErrorCode) -> OffsetFetchResponseGroup {
    let topics = group.topics.iter().flatten().map(|topic| without_offsets(topic, code));
    OffsetFetchResponseGroup { group_id: group.group_id.clone(), topics: topics.collect(), error_code: code.number() }
}

fn without_offsets(topic: &OffsetFetchRequestTopics, code: ErrorCode) -> OffsetFetchResponseTopics {
    let partitions = topic.partition_indexes.iter().map(|index| OffsetFetchResponsePartitions {
        partition_index: *index,
        committed_offset: -1,
        metadata: Some(String::new()),
        error_code: code.number(),
        ..OffsetFetchResponsePartitions::default()
    });
    OffsetFetchResponseTopics { name: topic.name.clone(), topic_id: topic.topic_id, partitions: partitions.collect() }
}

pub(crate) fn delete_offsets(
    context: &RequestContext,
    mut request: OffsetDeleteRequest,
    actions: &mut Actions,
) -> Answer {
    let image = context.server.image();
    let rights = context.rights(&image);
    let rejected: Vec<_> = request.topics.iter_mut().map(|topic| take_undeletable(&rights, topic)).collect();
    request.topics.retain(|topic| !topic.partitions.is_empty());
    let group = request.group_id.clone();
    let waiting = check_group(context, Operation::Delete, &group)
        .and_then(|()| submit(context, &group, requests::DeleteOffsets(request), actions));
    context.respond_later(async move {
        let mut response = match coordinator_reply(waiting).await {
            Ok(response) => response,
            Err(code) => OffsetDeleteResponse { error_code: code.number(), ..OffsetDeleteResponse::default() },
        };
        if response.error_code == 0 {
            let deleted = std::mem::take(&mut response.topics);
            response.topics = merge_deletions(rejected.into_iter().chain(deleted));
        }
        response
    })
}

/// Removes the partitions that do not exist, or all if the client may not read the topic. Returns the results for them.
fn take_undeletable(rights: &Rights<'_>, topic: &mut OffsetDeleteRequestTopic) -> OffsetDeleteResponseTopic {
    let denied = rights.require(Operation::Read, Resource::Topic(&topic.name)).err();
    let error_code = denied.unwrap_or(ErrorCode::UnknownTopicOrPartition).number();
    let count = rights.image.topic(&topic.name).map_or(0, |topic| topic.partitions.len());

    let partitions = topic
        .partitions
        .extract_if(.., |partition| denied.is_some() || !is_valid_index(partition.partition_index, count))
        .map(|partition| OffsetDeleteResponsePartition { partition_index: partition.partition_index, error_code })
        .collect();
    OffsetDeleteResponseTopic { name: topic.name.clone(), partitions }
}

/// Merges the results of an OffsetDelete request, so that the response lists each topic and each partition only once.
fn merge_deletions(topics: impl Iterator<Item = OffsetDeleteResponseTopic>) -> Vec<OffsetDeleteResponseTopic> {
    let all = topics.flat_map(|topic| {
        let name = topic.name;
        let partitions = topic.partitions.into_iter();
        partitions.map(move |partition| (name.clone(), Uuid::nil(), partition.partition_index, partition))
    });
    let topics = by_topic(all).into_iter().map(|(name, _, partitions)| OffsetDeleteResponseTopic {
        name,
        partitions: partitions.into_iter().map(|(_, partition)| partition).collect(),
    });
    topics.collect()
}

impl ChangeRequest for OffsetDeleteRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        let codes = codes(response, |all| {
            all.topics.iter().flat_map(|topic| {
                topic
                    .partitions
                    .iter()
                    .map(|partition| ((&topic.name, partition.partition_index), partition.error_code))
            })
        });
        let request_error = response.map(|response| response.error_code).filter(|code| *code != 0);

        let partitions =
            self.topics.iter().flat_map(|topic| topic.partitions.iter().map(move |partition| (&topic.name, partition)));
        partitions.map(move |(topic, partition)| {
            let index = partition.partition_index;
            let detail = format!("delete the offset of {topic}-{index}");
            let code = request_error.or_else(|| codes.get(&(topic, index)).copied());
            change(format!("group:{}", self.group_id), detail, code)
        })
    }
}
