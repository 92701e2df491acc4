//! Committed offsets of groups: OffsetCommit (key 8), OffsetFetch (9), TxnOffsetCommit (28), OffsetDelete (47). Version 10 of
//! the first two and version 6 of the third replaced topic names by ids.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;

use highwater_core::group::{OffsetsTransaction, Reply, Request};
use highwater_core::producer::ProducerIdAndEpoch;
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use highwater_protocol::message::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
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
use uuid::Uuid;

use super::{PendingReply, check_group, coordinator_reply, resets, submit};
use crate::api::request::changes::{Change, ChangeRequest, change, codes};
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};
use crate::base::actions::Actions;
use crate::base::by_topic::by_topic;
use crate::security::access::Resource;

/// First version with topic ids instead of names.
const BY_ID: i16 = 10;
/// The same for TxnOffsetCommit.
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

/// TxnOffsetCommit: the offsets count once the transaction is committed.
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
    let topic = |topic: TxnOffsetCommitRequestTopic| {
        let partitions = topic.partitions.into_iter().map(|partition| OffsetCommitRequestPartition {
            partition_index: partition.partition_index,
            committed_offset: partition.committed_offset,
            committed_leader_epoch: partition.committed_leader_epoch,
            committed_metadata: partition.committed_metadata,
            ..OffsetCommitRequestPartition::default()
        });
        OffsetCommitRequestTopic { name: topic.name, topic_id: topic.topic_id, partitions: partitions.collect() }
    };
    let commit = OffsetCommitRequest {
        group_id: request.group_id,
        generation_id_or_member_epoch: request.generation_id_or_member_epoch,
        member_id: request.member_id,
        group_instance_id: request.group_instance_id,
        topics: request.topics.into_iter().map(topic).collect(),
        ..OffsetCommitRequest::default()
    };
    let decided = decide_commit(context, commit, Some(transaction), actions);
    context.respond_later(async move {
        let partition = |result: OffsetCommitResponsePartition| {
            let is_unknown = version < KNOWS_ABORTABLE && result.error_code == ErrorCode::TransactionAbortable.number();
            let error_code = if is_unknown { ErrorCode::InvalidTxnState.number() } else { result.error_code };
            TxnOffsetCommitResponsePartition { partition_index: result.partition_index, error_code }
        };
        let topics = decided.await.into_iter().map(|topic| TxnOffsetCommitResponseTopic {
            name: topic.name,
            topic_id: topic.topic_id,
            partitions: topic.partitions.into_iter().map(partition).collect(),
        });
        TxnOffsetCommitResponse { topics: topics.collect(), ..TxnOffsetCommitResponse::default() }
    })
}

/// Commits offsets, as part of a transaction if there is one. Returns a result for each partition.
fn decide_commit(
    context: &RequestContext,
    mut request: OffsetCommitRequest,
    transaction: Option<OffsetsTransaction>,
    actions: &mut Actions,
) -> impl Future<Output = Vec<OffsetCommitResponseTopic>> + Send + use<> {
    let image = context.shell.image();
    let rights = context.rights(&image);
    let may_end = transaction.as_ref().map_or(Ok(()), |transaction| {
        rights.require(Operation::Write, Resource::TransactionalId(&transaction.transactional_id))
    });
    let may_commit = may_end.and_then(|()| rights.require(Operation::Read, Resource::Group(&request.group_id)));
    let first_by_id = if transaction.is_some() { IN_TRANSACTION_BY_ID } else { BY_ID };
    let is_by_id = context.version >= first_by_id;
    let named = std::mem::take(&mut request.topics).into_iter().filter(|topic| !topic.partitions.is_empty());
    let mut rejected = Vec::new();
    for mut topic in named {
        let absent = match may_commit.and_then(|()| resolve_topic(&rights, is_by_id, &mut topic)) {
            Ok(count) => {
                let is_there = |index: i32| usize::try_from(index).is_ok_and(|index| index < count);
                topic.partitions.extract_if(.., |partition| !is_there(partition.partition_index)).collect()
            }
            Err(code) => {
                rejected.push(commit_failed(&topic, code));
                continue;
            }
        };
        let absent =
            OffsetCommitRequestTopic { name: topic.name.clone(), topic_id: topic.topic_id, partitions: absent };
        if !absent.partitions.is_empty() {
            rejected.push(commit_failed(&absent, ErrorCode::UnknownTopicOrPartition));
        }
        if !topic.partitions.is_empty() {
            request.topics.push(topic);
        }
    }
    let sent = request.topics.clone();
    let group = request.group_id.clone();
    let has_no_member = request.member_id.is_empty() && transaction.is_none() && !sent.is_empty();
    let is_reset = has_no_member && context.shell.resets.count(context.client.connection.number, &group);
    let resetter = is_reset.then(|| context.clone());
    let waiting = (!sent.is_empty()).then(|| {
        let has_room = context.shell.node.check_space().map_err(|_| ErrorCode::CoordinatorNotAvailable);
        let request = Request::CommitOffsets { request, version: context.version, transaction };
        has_room.and_then(|()| submit(context, &group, request, actions))
    });
    async move {
        let mut topics = rejected;
        if let Some(waiting) = waiting {
            match coordinator_reply(waiting).await {
                Ok(Reply::CommitOffsets(response)) => {
                    resetter.inspect(|context| resets::report(context, &group, &sent, &response.topics));
                    topics.extend(response.topics);
                }
                Ok(other) => unreachable!("unexpected reply to a commit: {other:?}"),
                Err(code) => topics.extend(sent.iter().map(|topic| commit_failed(topic, code))),
            }
        }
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
}

/// Fills in a topic's name and id. Returns its number of partitions.
fn resolve_topic(
    rights: &Rights<'_>,
    is_by_id: bool,
    topic: &mut OffsetCommitRequestTopic,
) -> Result<usize, ErrorCode> {
    let may_read = |name: &str| rights.require(Operation::Read, Resource::Topic(name));
    let found = if is_by_id {
        let found = rights.image.topic_by_id(topic.topic_id).ok_or(ErrorCode::UnknownTopicId)?;
        may_read(&found.name)?;
        found
    } else {
        may_read(&topic.name)?;
        rights.image.topic(&topic.name).ok_or(ErrorCode::UnknownTopicOrPartition)?
    };
    topic.name = found.name.clone();
    topic.topic_id = found.id;
    Ok(found.partitions.len())
}

fn commit_failed(topic: &OffsetCommitRequestTopic, code: ErrorCode) -> OffsetCommitResponseTopic {
    let partitions = topic.partitions.iter().map(|partition| OffsetCommitResponsePartition {
        partition_index: partition.partition_index,
        error_code: code.number(),
    });
    OffsetCommitResponseTopic { name: topic.name.clone(), topic_id: topic.topic_id, partitions: partitions.collect() }
}

pub(crate) fn fetch(context: &RequestContext, request: OffsetFetchRequest, actions: &mut Actions) -> Answer {
    let version = context.version;
    let requires_stable = request.require_stable;
    let mut groups = if version >= MANY_GROUPS { request.groups } else { vec![group_of_old_version(request)] };
    let image = context.shell.image();
    let rights = context.rights(&image);
    let mut known = BTreeSet::new();
    groups.retain(|group| known.insert(group.group_id.clone()));
    let waiting: Vec<(OffsetFetchRequestGroup, Vec<OffsetFetchResponseTopics>, PendingReply)> = groups
        .into_iter()
        .map(|mut group| {
            remove_duplicates(&mut group);
            let allowed = rights.require(Operation::Describe, Resource::Group(&group.group_id));
            let rejected = if allowed.is_ok() { take_rejected(&rights, &mut group) } else { Vec::new() };
            let mut ask = || {
                let request = Request::FetchOffsets { request: group.clone(), requires_stable };
                submit(context, &group.group_id, request, actions)
            };
            let waiting = allowed.and_then(|()| ask());
            (group, rejected, waiting)
        })
        .collect();
    let owned_context = context.clone();
    context.respond_later(async move {
        let mut groups = Vec::new();
        for (group, rejected, waiting) in waiting {
            let mut found = match coordinator_reply(waiting).await {
                Ok(Reply::FetchOffsets(found)) => found,
                Ok(other) => unreachable!("unexpected reply to an offset fetch: {other:?}"),
                Err(code) => fetch_failed(&group, code),
            };
            if found.error_code != 0 && version >= GROUP_ERROR {
                found.topics.clear();
            }
            if found.error_code == 0 {
                if group.topics.is_none() {
                    let image = owned_context.shell.image();
                    let rights = owned_context.rights(&image);
                    found.topics.retain(|topic| rights.may(Operation::Describe, Resource::Topic(&topic.name)));
                }
                found.topics.extend(rejected);
            }
            groups.push(found);
        }
        if version >= MANY_GROUPS {
            return OffsetFetchResponse { groups, ..OffsetFetchResponse::default() };
        }
        groups.into_iter().next().map(response_of_old_version).unwrap_or_default()
    })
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
        let topic = |topic: highwater_protocol::message::offset_fetch_request::OffsetFetchRequestTopic| {
            OffsetFetchRequestTopics {
                name: topic.name,
                partition_indexes: topic.partition_indexes,
                ..Default::default()
            }
        };
        topics.into_iter().map(topic).collect()
    });
    OffsetFetchRequestGroup { group_id: request.group_id, topics, ..OffsetFetchRequestGroup::default() }
}

fn response_of_old_version(group: OffsetFetchResponseGroup) -> OffsetFetchResponse {
    let partition = |partition: OffsetFetchResponsePartitions| OffsetFetchResponsePartition {
        partition_index: partition.partition_index,
        committed_offset: partition.committed_offset,
        committed_leader_epoch: partition.committed_leader_epoch,
        metadata: partition.metadata,
        error_code: partition.error_code,
    };
    let topic = |topic: OffsetFetchResponseTopics| OffsetFetchResponseTopic {
        name: topic.name,
        partitions: topic.partitions.into_iter().map(partition).collect(),
    };
    OffsetFetchResponse {
        topics: group.topics.into_iter().map(topic).collect(),
        error_code: group.error_code,
        ..OffsetFetchResponse::default()
    }
}

/// Removes topics whose id is unknown or that the client may not see, and returns the responses for them. Fills in the names
/// of the others.
fn take_rejected(rights: &Rights<'_>, group: &mut OffsetFetchRequestGroup) -> Vec<OffsetFetchResponseTopics> {
    let resolve = |topic: &mut OffsetFetchRequestTopics| {
        if rights.context.version >= BY_ID {
            let found = rights.image.topic_by_id(topic.topic_id).ok_or(ErrorCode::UnknownTopicId)?;
            topic.name.clone_from(&found.name);
        }
        rights.require(Operation::Describe, Resource::Topic(&topic.name))
    };
    let mut rejected = Vec::new();
    group.topics.iter_mut().for_each(|topics| {
        topics.retain_mut(|topic| {
            let resolved = resolve(topic);
            rejected.extend(resolved.err().map(|code| without_offsets(topic, code)));
            resolved.is_ok()
        });
    });
    rejected
}

fn fetch_failed(group: &OffsetFetchRequestGroup, code: ErrorCode) -> OffsetFetchResponseGroup {
    let topics = group.topics.iter().flatten().map(|topic| without_offsets(topic, code));
    OffsetFetchResponseGroup { group_id: group.group_id.clone(), topics: topics.collect(), error_code: code.number() }
}

fn without_offsets(topic: &OffsetFetchRequestTopics, code: ErrorCode) -> OffsetFetchResponseTopics {
    let partition = |index: &i32| OffsetFetchResponsePartitions {
        partition_index: *index,
        committed_offset: -1,
        metadata: Some(String::new()),
        error_code: code.number(),
        ..OffsetFetchResponsePartitions::default()
    };
    OffsetFetchResponseTopics {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions: topic.partition_indexes.iter().map(partition).collect(),
    }
}

pub(crate) fn delete_offsets(
    context: &RequestContext,
    mut request: OffsetDeleteRequest,
    actions: &mut Actions,
) -> Answer {
    let image = context.shell.image();
    let rights = context.rights(&image);
    let is_known = |topic: &str, index: i32| {
        let count = image.topic(topic).map_or(0, |topic| topic.partitions.len());
        usize::try_from(index).is_ok_and(|index| index < count)
    };
    let mut rejected = Vec::new();
    for topic in &mut request.topics {
        let denied = rights.require(Operation::Read, Resource::Topic(&topic.name)).err();
        let is_rejected = |index| denied.is_some() || !is_known(&topic.name, index);
        let absent = topic.partitions.extract_if(.., |partition| is_rejected(partition.partition_index));
        let absent: Vec<i32> = absent.map(|partition| partition.partition_index).collect();
        rejected.push((topic.name.clone(), absent, denied.unwrap_or(ErrorCode::UnknownTopicOrPartition).number()));
    }
    request.topics.retain(|topic| !topic.partitions.is_empty());
    let group = request.group_id.clone();
    let waiting = check_group(context, Operation::Delete, &group)
        .and_then(|()| submit(context, &group, Request::DeleteOffsets(request), actions));
    context.respond_later(async move {
        let mut response = match coordinator_reply(waiting).await {
            Ok(Reply::DeleteOffsets(response)) => response,
            Ok(other) => unreachable!("unexpected reply to a deletion of offsets: {other:?}"),
            Err(code) => OffsetDeleteResponse { error_code: code.number(), ..OffsetDeleteResponse::default() },
        };
        if response.error_code == 0 {
            let done = std::mem::take(&mut response.topics).into_iter().flat_map(|topic| {
                let name = topic.name;
                topic
                    .partitions
                    .into_iter()
                    .map(move |partition| (name.clone(), partition.partition_index, partition.error_code))
            });
            let rejected = rejected
                .into_iter()
                .flat_map(|(name, absent, code)| absent.into_iter().map(move |index| (name.clone(), index, code)));
            let all = rejected.chain(done).map(|(name, index, code)| (name, Uuid::nil(), index, code));
            response.topics = by_topic(all).into_iter().map(deletion_response).collect();
        }
        response
    })
}

fn deletion_response((name, _, partitions): (String, Uuid, Vec<(i32, i16)>)) -> OffsetDeleteResponseTopic {
    let partition = |(partition_index, error_code)| OffsetDeleteResponsePartition { partition_index, error_code };
    OffsetDeleteResponseTopic { name, partitions: partitions.into_iter().map(partition).collect() }
}

impl ChangeRequest for OffsetDeleteRequest {
    fn changes(&self, response: Option<&Self::Response>) -> Vec<Change> {
        let codes = codes(response, |all| {
            all.topics.iter().flat_map(|topic| {
                topic
                    .partitions
                    .iter()
                    .map(|partition| ((&topic.name, partition.partition_index), partition.error_code))
            })
        });
        let of_all = response.map(|response| response.error_code).filter(|code| *code != 0);
        let partitions = self
            .topics
            .iter()
            .flat_map(|topic| topic.partitions.iter().map(move |partition| (&topic.name, partition.partition_index)));
        let deleted = partitions.map(|(name, index)| {
            let detail = format!("delete the offset of {name}-{index}");
            change(format!("group:{}", self.group_id), detail, of_all.or_else(|| codes.get(&(name, index)).copied()))
        });
        deleted.collect()
    }
}
