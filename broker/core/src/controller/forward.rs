//! Requests to the controller and its replies as bytes, for brokers that forward them to the controller's leader.
//!
//! Where Kafka has a message, that message is sent, always in the same version. A later version gets its own tag, so that
//! two releases understand each other. New ids and the settings of a process are not sent: the receiver adds its own.

use std::sync::Arc;

use bytes::BytesMut;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error::DecodeError;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::{
    CreateTopicsRequest, DeleteTopicsRequest, Message as KafkaMessage, UpdateFeaturesRequest,
};
use highwater_protocol::wire::{Reader, Writer};
use prost::{Message, Oneof};
use uuid::Uuid;

use super::bucket::ForwardedBucketEdit;
use super::change::{BrokerChange, CredentialChange, LogEndChange, PartitionChange, SecretChange};
use super::image::{Broker, LogEnd, Partition, uuid_of};
use super::operations::Operation;
use super::registration::Registration;
use super::registry::Edit;
use super::restore::Step;
use super::security::ClusterSecret;
use super::security::credentials::{Credential, CredentialEdit};
use super::subscriptions::{DeletedSubscription, Subscription, SubscriptionChange};
use super::{Reply, Request, mirrors};
use crate::config::Settings;

/// Why a message to or from the controller cannot be decoded.
#[derive(Clone, PartialEq, Debug, thiserror::Error)]
pub enum ForwardError {
    /// The message itself is malformed.
    #[error("cannot decode a message to or from the controller: {0}")]
    Form(#[from] prost::DecodeError),
    /// The Kafka message in it is malformed.
    #[error("cannot decode the Kafka message in a message to or from the controller: {0}")]
    Kafka(#[from] DecodeError),
    /// The message has a kind that this release does not know.
    #[error("a message to or from the controller has a kind from a newer release: upgrade this broker")]
    Unknown,
}

#[derive(Clone, PartialEq, Message)]
struct ForwardedRequest {
    #[prost(
        oneof = "RequestKind",
        tags = "1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31"
    )]
    kind: Option<RequestKind>,
}

#[derive(Clone, PartialEq, Oneof)]
enum RequestKind {
    #[prost(message, tag = "1")]
    RegisterBroker(BrokerRegistration),
    #[prost(message, tag = "2")]
    Fence(SilentBroker),
    #[prost(message, tag = "3")]
    MembershipReported(ReportedVoters),
    #[prost(bytes, tag = "4")]
    CreateTopics(Vec<u8>),
    #[prost(message, tag = "5")]
    CreateOffsetsTopic(()),
    #[prost(message, tag = "6")]
    DeleteTopics(TopicDeletion),
    #[prost(bytes, tag = "7")]
    CreatePartitions(Vec<u8>),
    #[prost(bytes, tag = "8")]
    AlterConfigs(Vec<u8>),
    #[prost(bytes, tag = "9")]
    IncrementalAlterConfigs(Vec<u8>),
    #[prost(message, tag = "10")]
    AllocateProducerIds(()),
    #[prost(bytes, tag = "11")]
    AlterPartitionReassignments(Vec<u8>),
    #[prost(bytes, tag = "12")]
    UnregisterBroker(Vec<u8>),
    #[prost(message, tag = "13")]
    UpdateFeatures(FeatureUpdates),
    #[prost(message, tag = "14")]
    ReplaceReplica(PartitionReplica),
    #[prost(message, tag = "15")]
    WithdrawReplica(WithdrawnReplica),
    #[prost(message, tag = "16")]
    RecoverPartition(PartitionReplica),
    #[prost(bytes, tag = "17")]
    CreateAcls(Vec<u8>),
    #[prost(bytes, tag = "18")]
    DeleteAcls(Vec<u8>),
    #[prost(message, tag = "19")]
    AlterCredentials(CredentialEdits),
    #[prost(message, tag = "20")]
    CreateSecret(SecretChange),
    #[prost(bytes, tag = "21")]
    AlterQuotas(Vec<u8>),
    #[prost(message, tag = "22")]
    CreateTransactionsTopic(()),
    #[prost(message, tag = "23")]
    Operate(ForwardedOperation),
    #[prost(message, tag = "24")]
    RecoverEmpty(PartitionReplica),
    #[prost(message, tag = "25")]
    PutSubscription(Box<SubscriptionChange>),
    #[prost(message, tag = "26")]
    DeleteSubscription(DeletedSubscription),
    #[prost(message, tag = "27")]
    EditRegistry(Box<Edit>),
    #[prost(message, tag = "28")]
    EditBucket(ForwardedBucketEdit),
    #[prost(message, tag = "29")]
    Restore(Box<Step>),
    #[prost(bytes, tag = "30")]
    ImportUsers(Vec<u8>),
    #[prost(message, tag = "31")]
    EditMirror(Box<mirrors::Edit>),
}

#[derive(Clone, PartialEq, Message)]
struct ForwardedOperation {
    #[prost(oneof = "Operation", tags = "1, 2, 3, 4, 5, 6, 7")]
    operation: Option<Operation>,
}

#[derive(Clone, PartialEq, Message)]
struct CredentialEdits {
    #[prost(message, repeated, tag = "1")]
    edits: Vec<ForwardedEdit>,
}

/// A changed credential. Without keys, it is removed.
#[derive(Clone, PartialEq, Message)]
struct ForwardedEdit {
    #[prost(string, tag = "1")]
    user: String,
    #[prost(int32, tag = "2")]
    mechanism: i32,
    #[prost(message, optional, tag = "3")]
    credential: Option<CredentialChange>,
    #[prost(bool, tag = "4")]
    only_if_new: bool,
}

#[derive(Clone, PartialEq, Message)]
struct BrokerRegistration {
    #[prost(message, required, tag = "1")]
    broker: BrokerChange,
    #[prost(bytes = "vec", tag = "2")]
    cluster_id: Vec<u8>,
    #[prost(uint64, repeated, tag = "3")]
    founders: Vec<u64>,
    #[prost(string, tag = "4")]
    peer_address: String,
    #[prost(uint64, tag = "5")]
    given_up: u64,
}

#[derive(Clone, PartialEq, Message)]
struct SilentBroker {
    #[prost(int32, tag = "1")]
    node_id: i32,
    #[prost(bytes = "vec", tag = "2")]
    directory_id: Vec<u8>,
}

#[derive(Clone, PartialEq, Message)]
struct ReportedVoters {
    #[prost(bytes = "vec", tag = "1")]
    topic_id: Vec<u8>,
    #[prost(int32, tag = "2")]
    partition: i32,
    #[prost(uint64, repeated, tag = "3")]
    voters: Vec<u64>,
}

#[derive(Clone, PartialEq, Message)]
struct PartitionReplica {
    #[prost(bytes = "vec", tag = "1")]
    topic_id: Vec<u8>,
    #[prost(int32, tag = "2")]
    partition: i32,
    #[prost(uint64, tag = "3")]
    raft_id: u64,
}

#[derive(Clone, PartialEq, Message)]
struct WithdrawnReplica {
    #[prost(bytes = "vec", tag = "1")]
    topic_id: Vec<u8>,
    #[prost(int32, tag = "2")]
    partition: i32,
    #[prost(message, required, tag = "3")]
    end: LogEndChange,
}

/// The topic names of older versions are stored separately, because the version that is sent lacks them.
#[derive(Clone, PartialEq, Message)]
struct TopicDeletion {
    #[prost(bytes = "vec", tag = "1")]
    request: Vec<u8>,
    #[prost(string, repeated, tag = "2")]
    topic_names: Vec<String>,
}

/// The downgrade flags of version 0 are stored separately, because the version that is sent lacks them.
#[derive(Clone, PartialEq, Message)]
struct FeatureUpdates {
    #[prost(bytes = "vec", tag = "1")]
    request: Vec<u8>,
    #[prost(uint32, repeated, tag = "2")]
    downgrades: Vec<u32>,
}

#[derive(Clone, PartialEq, Message)]
struct ForwardedReply {
    #[prost(oneof = "ReplyKind", tags = "1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18")]
    kind: Option<ReplyKind>,
}

#[derive(Clone, PartialEq, Oneof)]
enum ReplyKind {
    #[prost(message, tag = "1")]
    Registered(Box<JoinedCluster>),
    #[prost(message, tag = "2")]
    Rejected(RejectedRequest),
    #[prost(message, tag = "3")]
    Fenced(()),
    #[prost(message, tag = "4")]
    Accepted(()),
    #[prost(bytes, tag = "5")]
    CreateTopics(Vec<u8>),
    #[prost(bytes, tag = "6")]
    DeleteTopics(Vec<u8>),
    #[prost(bytes, tag = "7")]
    CreatePartitions(Vec<u8>),
    #[prost(bytes, tag = "8")]
    AlterConfigs(Vec<u8>),
    #[prost(bytes, tag = "9")]
    IncrementalAlterConfigs(Vec<u8>),
    #[prost(int64, tag = "10")]
    ProducerIds(i64),
    #[prost(bytes, tag = "11")]
    AlterPartitionReassignments(Vec<u8>),
    #[prost(bytes, tag = "12")]
    UnregisterBroker(Vec<u8>),
    #[prost(bytes, tag = "13")]
    UpdateFeatures(Vec<u8>),
    #[prost(bytes, tag = "14")]
    CreateAcls(Vec<u8>),
    #[prost(bytes, tag = "15")]
    DeleteAcls(Vec<u8>),
    #[prost(bytes, tag = "16")]
    AlterCredentials(Vec<u8>),
    #[prost(bytes, tag = "17")]
    AlterQuotas(Vec<u8>),
    #[prost(bytes, tag = "18")]
    ImportUsers(Vec<u8>),
}

#[derive(Clone, PartialEq, Message)]
struct JoinedCluster {
    #[prost(bytes = "vec", tag = "1")]
    cluster_id: Vec<u8>,
    #[prost(message, required, tag = "2")]
    controllers: PartitionChange,
}

#[derive(Clone, PartialEq, Message)]
struct RejectedRequest {
    #[prost(int32, tag = "1")]
    code: i32,
    #[prost(string, tag = "2")]
    message: String,
}

/// Encodes a request.
pub fn encode(request: &Request) -> Vec<u8> {
    let kind = match request {
        Request::RegisterBroker(registration) => RequestKind::RegisterBroker(BrokerRegistration {
            broker: registration.broker().as_change(),
            cluster_id: registration.cluster_id.as_bytes().to_vec(),
            founders: registration.founders.clone(),
            peer_address: registration.peer_address.clone(),
            given_up: registration.given_up,
        }),
        Request::Fence { node_id, directory_id } => {
            RequestKind::Fence(SilentBroker { node_id: *node_id, directory_id: directory_id.as_bytes().to_vec() })
        }
        Request::MembershipReported { topic_id, partition, voters } => {
            RequestKind::MembershipReported(ReportedVoters {
                topic_id: topic_id.as_bytes().to_vec(),
                partition: *partition,
                voters: voters.clone(),
            })
        }
        Request::ReplaceReplica { topic_id, partition, raft_id } => RequestKind::ReplaceReplica(PartitionReplica {
            topic_id: topic_id.as_bytes().to_vec(),
            partition: *partition,
            raft_id: *raft_id,
        }),
        Request::RecoverPartition { topic_id, partition, raft_id } => RequestKind::RecoverPartition(PartitionReplica {
            topic_id: topic_id.as_bytes().to_vec(),
            partition: *partition,
            raft_id: *raft_id,
        }),
        Request::RecoverEmpty { topic_id, partition, raft_id } => RequestKind::RecoverEmpty(PartitionReplica {
            topic_id: topic_id.as_bytes().to_vec(),
            partition: *partition,
            raft_id: *raft_id,
        }),
        Request::WithdrawReplica { topic_id, partition, end } => RequestKind::WithdrawReplica(WithdrawnReplica {
            topic_id: topic_id.as_bytes().to_vec(),
            partition: *partition,
            end: end.as_change(),
        }),
        Request::CreateTopics { request, .. } => RequestKind::CreateTopics(written(request)),
        Request::CreateOffsetsTopic { .. } => RequestKind::CreateOffsetsTopic(()),
        Request::CreateTransactionsTopic { .. } => RequestKind::CreateTransactionsTopic(()),
        Request::DeleteTopics(request) => RequestKind::DeleteTopics(TopicDeletion {
            request: written(request),
            topic_names: request.topic_names.clone(),
        }),
        Request::CreatePartitions(request) => RequestKind::CreatePartitions(written(request)),
        Request::AlterConfigs(request, _) => RequestKind::AlterConfigs(written(request)),
        Request::IncrementalAlterConfigs(request, _) => RequestKind::IncrementalAlterConfigs(written(request)),
        Request::AllocateProducerIds => RequestKind::AllocateProducerIds(()),
        Request::AlterPartitionReassignments(request) => RequestKind::AlterPartitionReassignments(written(request)),
        Request::UnregisterBroker(request) => RequestKind::UnregisterBroker(written(request)),
        Request::UpdateFeatures(request) => RequestKind::UpdateFeatures(updates(request)),
        Request::CreateAcls(request) => RequestKind::CreateAcls(written(request)),
        Request::DeleteAcls(request) => RequestKind::DeleteAcls(written(request)),
        Request::AlterCredentials(edits) => {
            RequestKind::AlterCredentials(CredentialEdits { edits: edits.iter().map(forwarded_edit).collect() })
        }
        Request::ImportUsers(request) => RequestKind::ImportUsers(written(request)),
        Request::AlterQuotas(request) => RequestKind::AlterQuotas(written(request)),
        Request::CreateSecret(secret) => RequestKind::CreateSecret(secret.as_change()),
        Request::PutSubscription(subscription) => RequestKind::PutSubscription(Box::new(subscription.as_change())),
        Request::DeleteSubscription { name, id } => {
            RequestKind::DeleteSubscription(DeletedSubscription { name: name.clone(), id: id.as_bytes().to_vec() })
        }
        Request::EditRegistry(edit) => RequestKind::EditRegistry(edit.clone()),
        Request::EditBucket(edit) => RequestKind::EditBucket(ForwardedBucketEdit { edit: Some(edit.clone()) }),
        Request::Restore(step, _) => RequestKind::Restore(step.clone()),
        Request::EditMirror(edit, _) => RequestKind::EditMirror(edit.clone()),
        Request::Operate(operation) => RequestKind::Operate(ForwardedOperation { operation: Some(operation.clone()) }),
    };
    ForwardedRequest { kind: Some(kind) }.encode_to_vec()
}

/// Decodes the request of another broker. `draw_id` returns new ids; `fixed` are the settings that this process was started
/// with.
pub fn decode(bytes: &[u8], draw_id: &mut dyn FnMut() -> Uuid, fixed: &Arc<Settings>) -> Result<Request, ForwardError> {
    Ok(match ForwardedRequest::decode(bytes)?.kind.ok_or(ForwardError::Unknown)? {
        RequestKind::RegisterBroker(registration) => {
            let Broker { node_id, directory_id, incarnation, rack, listeners, supported, .. } =
                Broker::from_change(registration.broker);
            let cluster_id = uuid_of(&registration.cluster_id);
            let founders = registration.founders;
            Request::RegisterBroker(Registration {
                node_id,
                directory_id,
                incarnation,
                cluster_id,
                rack,
                listeners,
                peer_address: registration.peer_address,
                given_up: registration.given_up,
                founders,
                supported,
            })
        }
        RequestKind::Fence(broker) => {
            Request::Fence { node_id: broker.node_id, directory_id: uuid_of(&broker.directory_id) }
        }
        RequestKind::MembershipReported(group) => Request::MembershipReported {
            topic_id: uuid_of(&group.topic_id),
            partition: group.partition,
            voters: group.voters,
        },
        RequestKind::ReplaceReplica(PartitionReplica { topic_id, partition, raft_id }) => {
            Request::ReplaceReplica { topic_id: uuid_of(&topic_id), partition, raft_id }
        }
        RequestKind::RecoverPartition(PartitionReplica { topic_id, partition, raft_id }) => {
            Request::RecoverPartition { topic_id: uuid_of(&topic_id), partition, raft_id }
        }
        RequestKind::RecoverEmpty(PartitionReplica { topic_id, partition, raft_id }) => {
            Request::RecoverEmpty { topic_id: uuid_of(&topic_id), partition, raft_id }
        }
        RequestKind::WithdrawReplica(WithdrawnReplica { topic_id, partition, end }) => {
            Request::WithdrawReplica { topic_id: uuid_of(&topic_id), partition, end: LogEnd::from_change(end) }
        }
        RequestKind::CreateTopics(bytes) => {
            let request: CreateTopicsRequest = read(&bytes)?;
            let ids = request.topics.iter().map(|_| draw_id()).collect();
            Request::CreateTopics { request, ids, fixed: Arc::clone(fixed) }
        }
        RequestKind::CreateOffsetsTopic(()) => Request::CreateOffsetsTopic { id: draw_id(), fixed: Arc::clone(fixed) },
        RequestKind::CreateTransactionsTopic(()) => {
            Request::CreateTransactionsTopic { id: draw_id(), fixed: Arc::clone(fixed) }
        }
        RequestKind::DeleteTopics(deletion) => {
            let mut request: DeleteTopicsRequest = read(&deletion.request)?;
            request.topic_names = deletion.topic_names;
            Request::DeleteTopics(request)
        }
        RequestKind::CreatePartitions(bytes) => Request::CreatePartitions(read(&bytes)?),
        RequestKind::AlterConfigs(bytes) => Request::AlterConfigs(read(&bytes)?, Arc::clone(fixed)),
        RequestKind::IncrementalAlterConfigs(bytes) => {
            Request::IncrementalAlterConfigs(read(&bytes)?, Arc::clone(fixed))
        }
        RequestKind::AllocateProducerIds(()) => Request::AllocateProducerIds,
        RequestKind::AlterPartitionReassignments(bytes) => Request::AlterPartitionReassignments(read(&bytes)?),
        RequestKind::UnregisterBroker(bytes) => Request::UnregisterBroker(read(&bytes)?),
        RequestKind::UpdateFeatures(updates) => {
            let mut request: UpdateFeaturesRequest = read(&updates.request)?;
            for (position, update) in (0..).zip(&mut request.feature_updates) {
                update.allow_downgrade = updates.downgrades.contains(&position);
            }
            Request::UpdateFeatures(request)
        }
        RequestKind::CreateAcls(bytes) => Request::CreateAcls(read(&bytes)?),
        RequestKind::DeleteAcls(bytes) => Request::DeleteAcls(read(&bytes)?),
        RequestKind::AlterCredentials(CredentialEdits { edits }) => {
            Request::AlterCredentials(edits.into_iter().map(received_edit).collect())
        }
        RequestKind::ImportUsers(bytes) => Request::ImportUsers(read(&bytes)?),
        RequestKind::AlterQuotas(bytes) => Request::AlterQuotas(read(&bytes)?),
        RequestKind::Operate(forwarded) => Request::Operate(forwarded.operation.ok_or(ForwardError::Unknown)?),
        RequestKind::PutSubscription(change) => Request::PutSubscription(Box::new(Subscription::from_change(*change))),
        RequestKind::DeleteSubscription(DeletedSubscription { name, id }) => {
            Request::DeleteSubscription { name, id: uuid_of(&id) }
        }
        RequestKind::EditRegistry(edit) => Request::EditRegistry(edit),
        RequestKind::EditBucket(forwarded) => Request::EditBucket(forwarded.edit.ok_or(ForwardError::Unknown)?),
        RequestKind::Restore(step) => Request::Restore(step, Arc::clone(fixed)),
        RequestKind::EditMirror(edit) => Request::EditMirror(edit, Arc::clone(fixed)),
        RequestKind::CreateSecret(change) => {
            Request::CreateSecret(ClusterSecret::from_change(&change).ok_or(ForwardError::Unknown)?)
        }
    })
}

fn forwarded_edit(edit: &CredentialEdit) -> ForwardedEdit {
    let credential = edit.credential.clone().map(|keys| CredentialChange {
        salt: keys.salt,
        stored_key: keys.stored_key,
        server_key: keys.server_key,
        iterations: keys.iterations,
        ..CredentialChange::default()
    });
    let CredentialEdit { user, mechanism, only_if_new, .. } = edit;
    ForwardedEdit { user: user.clone(), mechanism: i32::from(*mechanism), credential, only_if_new: *only_if_new }
}

fn received_edit(edit: ForwardedEdit) -> CredentialEdit {
    let credential = edit.credential.map(|keys| Credential {
        salt: keys.salt,
        stored_key: keys.stored_key,
        server_key: keys.server_key,
        iterations: keys.iterations,
        since: 0,
    });
    let mechanism = i8::try_from(edit.mechanism).unwrap_or(0);
    CredentialEdit { user: edit.user, mechanism, credential, only_if_new: edit.only_if_new }
}

/// Encodes a reply.
pub fn encode_reply(reply: &Reply) -> Vec<u8> {
    let kind = match reply {
        Reply::Registered { cluster_id, controllers } => ReplyKind::Registered(Box::new(JoinedCluster {
            cluster_id: cluster_id.as_bytes().to_vec(),
            controllers: controllers.as_change(),
        })),
        Reply::Rejected { code, message } => {
            ReplyKind::Rejected(RejectedRequest { code: i32::from(code.number()), message: message.clone() })
        }
        Reply::Fenced => ReplyKind::Fenced(()),
        Reply::Accepted => ReplyKind::Accepted(()),
        Reply::CreateTopics(response) => ReplyKind::CreateTopics(written(response)),
        Reply::DeleteTopics(response) => ReplyKind::DeleteTopics(written(response)),
        Reply::CreatePartitions(response) => ReplyKind::CreatePartitions(written(response)),
        Reply::AlterConfigs(response) => ReplyKind::AlterConfigs(written(response)),
        Reply::IncrementalAlterConfigs(response) => ReplyKind::IncrementalAlterConfigs(written(response)),
        Reply::ProducerIds(first) => ReplyKind::ProducerIds(*first),
        Reply::AlterPartitionReassignments(response) => ReplyKind::AlterPartitionReassignments(written(response)),
        Reply::UnregisterBroker(response) => ReplyKind::UnregisterBroker(written(response)),
        Reply::UpdateFeatures(response) => ReplyKind::UpdateFeatures(written(response)),
        Reply::CreateAcls(response) => ReplyKind::CreateAcls(written(response)),
        Reply::DeleteAcls(response) => ReplyKind::DeleteAcls(written(response)),
        Reply::AlterCredentials(response) => ReplyKind::AlterCredentials(written(response)),
        Reply::ImportUsers(response) => ReplyKind::ImportUsers(written(response)),
        Reply::AlterQuotas(response) => ReplyKind::AlterQuotas(written(response)),
    };
    ForwardedReply { kind: Some(kind) }.encode_to_vec()
}

/// Decodes the reply of the controller's leader.
pub fn decode_reply(bytes: &[u8]) -> Result<Reply, ForwardError> {
    Ok(match ForwardedReply::decode(bytes)?.kind.ok_or(ForwardError::Unknown)? {
        ReplyKind::Registered(known) => Reply::Registered {
            cluster_id: uuid_of(&known.cluster_id),
            controllers: Partition::from_change(0, known.controllers),
        },
        ReplyKind::Rejected(rejection) => Reply::Rejected {
            code: i16::try_from(rejection.code).map_or(ErrorCode::UnknownServerError, ErrorCode::from_number),
            message: rejection.message,
        },
        ReplyKind::Fenced(()) => Reply::Fenced,
        ReplyKind::Accepted(()) => Reply::Accepted,
        ReplyKind::CreateTopics(bytes) => Reply::CreateTopics(read(&bytes)?),
        ReplyKind::DeleteTopics(bytes) => Reply::DeleteTopics(read(&bytes)?),
        ReplyKind::CreatePartitions(bytes) => Reply::CreatePartitions(read(&bytes)?),
        ReplyKind::AlterConfigs(bytes) => Reply::AlterConfigs(read(&bytes)?),
        ReplyKind::IncrementalAlterConfigs(bytes) => Reply::IncrementalAlterConfigs(read(&bytes)?),
        ReplyKind::ProducerIds(first) => Reply::ProducerIds(first),
        ReplyKind::AlterPartitionReassignments(bytes) => Reply::AlterPartitionReassignments(read(&bytes)?),
        ReplyKind::UnregisterBroker(bytes) => Reply::UnregisterBroker(read(&bytes)?),
        ReplyKind::UpdateFeatures(bytes) => Reply::UpdateFeatures(read(&bytes)?),
        ReplyKind::CreateAcls(bytes) => Reply::CreateAcls(read(&bytes)?),
        ReplyKind::DeleteAcls(bytes) => Reply::DeleteAcls(read(&bytes)?),
        ReplyKind::AlterCredentials(bytes) => Reply::AlterCredentials(read(&bytes)?),
        ReplyKind::ImportUsers(bytes) => Reply::ImportUsers(read(&bytes)?),
        ReplyKind::AlterQuotas(bytes) => Reply::AlterQuotas(read(&bytes)?),
    })
}

fn updates(request: &UpdateFeaturesRequest) -> FeatureUpdates {
    let mut newer = request.clone();
    let mut downgrades = Vec::new();
    for (position, update) in (0..).zip(&mut newer.feature_updates) {
        if std::mem::take(&mut update.allow_downgrade) {
            downgrades.push(position);
        }
    }
    FeatureUpdates { request: written(&newer), downgrades }
}

/// Returns the version in which the messages of an API key are sent.
fn version(key: ApiKey) -> i16 {
    match key {
        ApiKey::CreateTopics => 7,
        ApiKey::DeleteTopics => 6,
        ApiKey::CreatePartitions => 3,
        ApiKey::AlterConfigs => 2,
        ApiKey::IncrementalAlterConfigs => 1,
        ApiKey::AlterPartitionReassignments => 1,
        ApiKey::UnregisterBroker => 0,
        ApiKey::UpdateFeatures => 1,
        ApiKey::CreateAcls | ApiKey::DeleteAcls => 3,
        ApiKey::AlterUserScramCredentials | ApiKey::ImportUsers => 0,
        ApiKey::AlterClientQuotas => 1,
        other => unreachable!("{} is not forwarded to the controller", other.name()),
    }
}

fn written<M: KafkaMessage>(message: &M) -> Vec<u8> {
    let mut writer = Writer::new();
    message
        .encode(&mut writer, version(M::KEY))
        .expect("the version has all fields of a request from a client, and of its response");
    writer.into_bytes().into()
}

fn read<M: KafkaMessage>(bytes: &[u8]) -> Result<M, ForwardError> {
    let mut reader = Reader::new(BytesMut::from(bytes));
    let message = M::decode(&mut reader, version(M::KEY))?;
    reader.finish()?;
    Ok(message)
}

#[cfg(test)]
mod tests {
    use highwater_protocol::testing::Chance;
    use proptest::prelude::*;

    use super::super::features::Supported;
    use super::super::security::SECRET_BYTES;
    use highwater_protocol::ids::{EntryId, Index, LeaderEpoch};

    use super::super::image::{Listener, ReplicaId, SoleVoter};
    use super::*;

    fn sample<M: KafkaMessage>(chance: &mut Chance) -> M {
        M::sample(chance, version(M::KEY))
    }

    fn uuid(chance: &mut Chance) -> Uuid {
        Uuid::from_u64_pair(chance.bits(), chance.bits())
    }

    fn numbers(chance: &mut Chance) -> Vec<u64> {
        (0..chance.below(4)).map(|_| chance.bits()).collect()
    }

    fn node(chance: &mut Chance) -> i32 {
        i32::try_from(chance.below(1 << 31)).expect("below 2^31")
    }

    fn registration(chance: &mut Chance) -> Registration {
        let listener = |port: u64| Listener {
            name: format!("L{port}"),
            host: "here".to_owned(),
            port: u16::try_from(port).expect("few"),
        };
        Registration {
            node_id: node(chance),
            directory_id: uuid(chance),
            incarnation: chance.bits(),
            cluster_id: uuid(chance),
            rack: (chance.below(2) == 0).then(|| "rack".to_owned()),
            listeners: (0..chance.below(3)).map(listener).collect(),
            peer_address: "here:9093".to_owned(),
            founders: numbers(chance),
            given_up: chance.bits(),
            supported: Supported([("a".to_owned(), 0..=3), ("b".to_owned(), 2..=2)].into()),
        }
    }

    fn end(chance: &mut Chance) -> LogEnd {
        let last = EntryId { index: Index(chance.bits()), term: LeaderEpoch(node(chance)) };
        LogEnd { raft_id: chance.bits(), known_term: chance.bits(), last }
    }

    fn edit(chance: &mut Chance) -> CredentialEdit {
        let bytes = |chance: &mut Chance| chance.bits().to_be_bytes().to_vec();
        let credential = (chance.below(2) == 0).then(|| Credential {
            salt: bytes(chance),
            stored_key: bytes(chance),
            server_key: bytes(chance),
            iterations: node(chance),
            since: 0,
        });
        CredentialEdit { user: "a".to_owned(), mechanism: 2, credential, only_if_new: chance.below(2) == 0 }
    }

    /// Returns one request of each kind. The ids are those that the decoder draws: 1, 2 and so on.
    fn requests(chance: &mut Chance, fixed: &Arc<Settings>) -> Vec<Request> {
        let request: CreateTopicsRequest = sample(chance);
        let ids = (1..).map(Uuid::from_u128).take(request.topics.len()).collect();
        let old = DeleteTopicsRequest::sample(chance, 5);
        vec![
            Request::RegisterBroker(registration(chance)),
            Request::Fence { node_id: node(chance), directory_id: uuid(chance) },
            Request::MembershipReported { topic_id: uuid(chance), partition: node(chance), voters: numbers(chance) },
            Request::ReplaceReplica { topic_id: uuid(chance), partition: node(chance), raft_id: chance.bits() },
            Request::WithdrawReplica { topic_id: uuid(chance), partition: node(chance), end: end(chance) },
            Request::RecoverPartition { topic_id: uuid(chance), partition: node(chance), raft_id: chance.bits() },
            Request::RecoverEmpty { topic_id: uuid(chance), partition: node(chance), raft_id: chance.bits() },
            Request::CreateTopics { request, ids, fixed: Arc::clone(fixed) },
            Request::CreateOffsetsTopic { id: Uuid::from_u128(1), fixed: Arc::clone(fixed) },
            Request::CreateTransactionsTopic { id: Uuid::from_u128(1), fixed: Arc::clone(fixed) },
            Request::DeleteTopics(DeleteTopicsRequest { topic_names: old.topic_names, ..sample(chance) }),
            Request::CreatePartitions(sample(chance)),
            Request::AlterConfigs(sample(chance), Arc::clone(fixed)),
            Request::IncrementalAlterConfigs(sample(chance), Arc::clone(fixed)),
            Request::AllocateProducerIds,
            Request::AlterPartitionReassignments(sample(chance)),
            Request::UnregisterBroker(sample(chance)),
            Request::UpdateFeatures(sample(chance)),
            Request::UpdateFeatures(UpdateFeaturesRequest::sample(chance, 0)),
            Request::CreateAcls(sample(chance)),
            Request::DeleteAcls(sample(chance)),
            Request::AlterCredentials((0..chance.below(3)).map(|_| edit(chance)).collect()),
            Request::ImportUsers(sample(chance)),
            Request::AlterQuotas(sample(chance)),
            Request::CreateSecret(ClusterSecret([7; SECRET_BYTES])),
            Request::Operate(Operation::Drain(node(chance))),
            Request::Operate(Operation::Cancel(())),
            Request::DeleteSubscription { name: "billing".to_owned(), id: uuid(chance) },
            Request::EditMirror(
                Box::new(mirrors::Edit::ended(vec![mirrors::PartitionEnd::default()])),
                Arc::clone(fixed),
            ),
        ]
    }

    fn replies(chance: &mut Chance) -> Vec<Reply> {
        let controllers = Partition {
            index: 0,
            replicas: numbers(chance).into_iter().map(|id| ReplicaId::from_raft_id(id >> 1)).collect(),
            joining: numbers(chance),
            leaving: numbers(chance).into_iter().map(|id| ReplicaId::from_raft_id(id >> 1)).collect(),
            lost: numbers(chance),
            founders: numbers(chance),
            reassigned_from: (0..chance.below(3)).map(|_| node(chance)).collect(),
            log_ends: (0..chance.below(3)).map(|_| end(chance)).collect(),
            sole_voter: (chance.below(2) == 0).then(|| {
                let LogEnd { raft_id, known_term, last } = end(chance);
                SoleVoter { raft_id, term: known_term, last }
            }),
            recovers_from: chance.bits(),
            recovered_in_term: chance.bits(),
        };
        vec![
            Reply::Registered { cluster_id: uuid(chance), controllers },
            Reply::Rejected { code: ErrorCode::InvalidRequest, message: "why".to_owned() },
            Reply::Fenced,
            Reply::Accepted,
            Reply::CreateTopics(sample(chance)),
            Reply::DeleteTopics(sample(chance)),
            Reply::CreatePartitions(sample(chance)),
            Reply::AlterConfigs(sample(chance)),
            Reply::IncrementalAlterConfigs(sample(chance)),
            Reply::ProducerIds(i64::from(node(chance))),
            Reply::AlterPartitionReassignments(sample(chance)),
            Reply::UnregisterBroker(sample(chance)),
            Reply::UpdateFeatures(sample(chance)),
            Reply::CreateAcls(sample(chance)),
            Reply::DeleteAcls(sample(chance)),
            Reply::AlterCredentials(sample(chance)),
            Reply::ImportUsers(sample(chance)),
            Reply::AlterQuotas(sample(chance)),
        ]
    }

    fn decoded(bytes: &[u8], fixed: &Arc<Settings>) -> Result<Request, ForwardError> {
        let mut next = 0;
        let mut draw = || {
            next += 1;
            Uuid::from_u128(next)
        };
        decode(bytes, &mut draw, fixed)
    }

    proptest! {
        #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

        /// Intact messages arrive unchanged. Damaged ones are rejected or decode to something else, but never panic.
        #[test]
        fn forwarded_messages_arrive_unchanged(seed in any::<u64>(), cut in any::<usize>(), flipped in 0..8_u8) {
            let mut chance = Chance::new(seed);
            let fixed = Arc::new(Settings::from([("num.partitions".to_owned(), "4".to_owned())]));
            let damaged = |bytes: &[u8]| {
                let mut bytes = bytes.to_vec();
                let place = cut % bytes.len();
                bytes[place] ^= 1 << flipped;
                bytes
            };
            for request in requests(&mut chance, &fixed) {
                let bytes = encode(&request);
                prop_assert_eq!(decoded(&bytes, &fixed), Ok(request));
                drop(decoded(&bytes[..cut % bytes.len()], &fixed));
                drop(decoded(&damaged(&bytes), &fixed));
            }
            for reply in replies(&mut chance) {
                let bytes = encode_reply(&reply);
                prop_assert_eq!(decode_reply(&bytes), Ok(reply));
                drop(decode_reply(&bytes[..cut % bytes.len()]));
                drop(decode_reply(&damaged(&bytes)));
            }
        }
    }

    #[test]
    fn a_message_of_a_newer_release_is_reported_as_such() {
        // Tag 900, an empty message.
        let bytes = [0xa2, 0x38, 0x00];
        assert_eq!(decoded(&bytes, &Arc::default()), Err(ForwardError::Unknown));
        assert_eq!(decode_reply(&bytes), Err(ForwardError::Unknown));
    }
}
