//! Requests to the controller as bytes.

use std::sync::Arc;

use highwater_protocol::message::{CreateTopicsRequest, DeleteTopicsRequest, UpdateFeaturesRequest};
use prost::{Message, Oneof};
use uuid::Uuid;

use super::error::ForwardError;
use super::kafka::{read, written};
use crate::config::Settings;
use crate::controller::bucket::ForwardedBucketEdit;
use crate::controller::change::{BrokerChange, CredentialChange, LogEndChange, SecretChange};
use crate::controller::image::{Broker, LogEnd, uuid_of};
use crate::controller::logins::{LoginUpdate, StoredLogin};
use crate::controller::operations::Operation;
use crate::controller::registration::Registration;
use crate::controller::registry::Edit;
use crate::controller::restore::Step;
use crate::controller::security::ClusterSecret;
use crate::controller::security::credentials::{Credential, CredentialEdit};
use crate::controller::subscriptions::{DeletedSubscription, Subscription, SubscriptionChange};
use crate::controller::{Request, mirrors};

#[derive(Clone, PartialEq, Message)]
struct ForwardedRequest {
    #[prost(
        oneof = "RequestKind",
        tags = "1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 33, 35, 36, 37, 38"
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
    #[prost(bytes, tag = "33")]
    AlterLimits(Vec<u8>),
    #[prost(bytes, tag = "35")]
    AlterUserGroups(Vec<u8>),
    #[prost(message, tag = "36")]
    StartLogin(StoredLogin),
    #[prost(bytes, tag = "37")]
    EndLogin(Vec<u8>),
    #[prost(message, tag = "38")]
    UpdateLogin(LoginUpdate),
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
        Request::AlterUserGroups(request) => RequestKind::AlterUserGroups(written(request)),
        Request::StartLogin(login) => RequestKind::StartLogin(login.clone()),
        Request::UpdateLogin(update) => RequestKind::UpdateLogin(update.clone()),
        Request::EndLogin(id) => RequestKind::EndLogin(id.clone()),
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
        Request::AlterLimits(request) => RequestKind::AlterLimits(written(request)),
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
        RequestKind::AlterUserGroups(bytes) => Request::AlterUserGroups(read(&bytes)?),
        RequestKind::StartLogin(login) => Request::StartLogin(login),
        RequestKind::UpdateLogin(update) => Request::UpdateLogin(update),
        RequestKind::EndLogin(id) => Request::EndLogin(id),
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
        RequestKind::AlterLimits(bytes) => Request::AlterLimits(read(&bytes)?),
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
