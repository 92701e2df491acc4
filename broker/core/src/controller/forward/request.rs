//! The payload with which each command is forwarded. Its tag is in `requests.rs` of the controller.

use std::sync::Arc;

use highwater_protocol::message::{CreateTopicsRequest, DeleteTopicsRequest, UpdateFeaturesRequest};
use prost::Message;

use super::error::ForwardError;
use super::kafka::{read, written};
use super::payload::{Forward, Receiver};
use crate::controller::broker::Registration;
use crate::controller::bucket::ForwardedBucketEdit;
use crate::controller::change::{BrokerChange, LogEndChange};
use crate::controller::image::{Broker, LogEnd};
use crate::controller::logins::stored::{LoginUpdate, StoredLogin};
use crate::controller::operations::Operation;
use crate::controller::registry::Edit;
use crate::controller::restore::Step;
use crate::controller::security::credentials::{self, Credential, CredentialEdit};
use crate::controller::security::rotations::NewPassword;
use crate::controller::security::state::ClusterSecret;
use crate::controller::security::stored::{CredentialChange, SecretChange};
use crate::controller::subscriptions::state::Subscription;
use crate::controller::subscriptions::stored::{DeletedSubscription, SubscriptionChange};
use crate::controller::uuids::uuid_of;
use crate::controller::{mirrors, requests};

/// Implements [`Forward`] for commands that consist of one request of Kafka's protocol.
macro_rules! forward_as_kafka_message {
    ($($name:ident,)*) => {$(
        impl Forward for requests::$name {
            fn encode(self) -> Vec<u8> {
                written(&self.0)
            }

            fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
                read(payload).map(Self)
            }
        }
    )*};
}

forward_as_kafka_message! {
    CreatePartitions,
    AlterPartitionReassignments,
    UnregisterBroker,
    CreateAcls,
    DeleteAcls,
    AlterQuotas,
    ImportUsers,
    AlterLimits,
    AlterUserGroups,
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
struct ForwardedPassword {
    #[prost(string, tag = "1")]
    user: String,
    #[prost(message, repeated, tag = "2")]
    keys: Vec<CredentialChange>,
    #[prost(int64, tag = "3")]
    overlap_ms: i64,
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

/// A forwarded DeleteTopics request. The topic names of older request versions are stored separately, because the
/// version that is forwarded lacks them.
#[derive(Clone, PartialEq, Message)]
struct TopicDeletion {
    #[prost(bytes = "vec", tag = "1")]
    request: Vec<u8>,
    #[prost(string, repeated, tag = "2")]
    topic_names: Vec<String>,
}

/// A forwarded UpdateFeatures request. The downgrade flags of version 0 are stored separately, because the version that
/// is forwarded lacks them.
#[derive(Clone, PartialEq, Message)]
struct FeatureUpdates {
    #[prost(bytes = "vec", tag = "1")]
    request: Vec<u8>,
    #[prost(uint32, repeated, tag = "2")]
    downgrades: Vec<u32>,
}

impl Forward for requests::RegisterBroker {
    fn encode(self) -> Vec<u8> {
        let Self(registration) = self;
        let message = BrokerRegistration {
            broker: registration.broker().as_change(),
            cluster_id: registration.cluster_id.as_bytes().to_vec(),
            founders: registration.founders,
            peer_address: registration.peer_address,
            given_up: registration.given_up,
        };
        message.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        let BrokerRegistration { broker, cluster_id, founders, peer_address, given_up } =
            BrokerRegistration::decode(payload)?;
        let Broker { node_id, directory_id, incarnation, rack, listeners, supported, .. } = Broker::from_change(broker);
        Ok(Self(Registration {
            node_id,
            directory_id,
            incarnation,
            cluster_id: uuid_of(&cluster_id),
            rack,
            listeners,
            peer_address,
            given_up,
            founders,
            supported,
        }))
    }
}

impl Forward for requests::Fence {
    fn encode(self) -> Vec<u8> {
        SilentBroker { node_id: self.node_id, directory_id: self.directory_id.as_bytes().to_vec() }.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        let SilentBroker { node_id, directory_id } = SilentBroker::decode(payload)?;
        Ok(Self { node_id, directory_id: uuid_of(&directory_id) })
    }
}

impl Forward for requests::MembershipReported {
    fn encode(self) -> Vec<u8> {
        let Self { topic_id, partition, voters } = self;
        ReportedVoters { topic_id: topic_id.as_bytes().to_vec(), partition, voters }.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        let ReportedVoters { topic_id, partition, voters } = ReportedVoters::decode(payload)?;
        Ok(Self { topic_id: uuid_of(&topic_id), partition, voters })
    }
}

impl Forward for requests::CreateTopics {
    fn encode(self) -> Vec<u8> {
        written(&self.request)
    }

    fn decode(payload: &[u8], receiver: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        let request: CreateTopicsRequest = read(payload)?;
        let ids = request.topics.iter().map(|_| (receiver.draw_id)()).collect();
        Ok(Self { request, ids, fixed: Arc::clone(receiver.fixed) })
    }
}

impl Forward for requests::CreateOffsetsTopic {
    fn encode(self) -> Vec<u8> {
        Vec::new()
    }

    fn decode(_: &[u8], receiver: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        Ok(Self { id: (receiver.draw_id)(), fixed: Arc::clone(receiver.fixed) })
    }
}

impl Forward for requests::DeleteTopics {
    fn encode(self) -> Vec<u8> {
        let Self(request) = self;
        TopicDeletion { request: written(&request), topic_names: request.topic_names }.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        let deletion = TopicDeletion::decode(payload)?;
        let mut request: DeleteTopicsRequest = read(&deletion.request)?;
        request.topic_names = deletion.topic_names;
        Ok(Self(request))
    }
}

impl Forward for requests::AlterConfigs {
    fn encode(self) -> Vec<u8> {
        written(&self.0)
    }

    fn decode(payload: &[u8], receiver: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        Ok(Self(read(payload)?, Arc::clone(receiver.fixed)))
    }
}

impl Forward for requests::IncrementalAlterConfigs {
    fn encode(self) -> Vec<u8> {
        written(&self.0)
    }

    fn decode(payload: &[u8], receiver: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        Ok(Self(read(payload)?, Arc::clone(receiver.fixed)))
    }
}

impl Forward for requests::AllocateProducerIds {
    fn encode(self) -> Vec<u8> {
        Vec::new()
    }

    fn decode(_: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        Ok(Self)
    }
}

impl Forward for requests::UpdateFeatures {
    fn encode(self) -> Vec<u8> {
        updates(&self.0).encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        let updates = FeatureUpdates::decode(payload)?;
        let mut request: UpdateFeaturesRequest = read(&updates.request)?;
        for (position, update) in (0..).zip(&mut request.feature_updates) {
            update.allow_downgrade = updates.downgrades.contains(&position);
        }
        Ok(Self(request))
    }
}

impl Forward for requests::ReplaceReplica {
    fn encode(self) -> Vec<u8> {
        let Self { topic_id, partition, raft_id } = self;
        PartitionReplica { topic_id: topic_id.as_bytes().to_vec(), partition, raft_id }.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        let PartitionReplica { topic_id, partition, raft_id } = PartitionReplica::decode(payload)?;
        Ok(Self { topic_id: uuid_of(&topic_id), partition, raft_id })
    }
}

impl Forward for requests::WithdrawReplica {
    fn encode(self) -> Vec<u8> {
        let Self { topic_id, partition, end } = self;
        WithdrawnReplica { topic_id: topic_id.as_bytes().to_vec(), partition, end: end.as_change() }.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        let WithdrawnReplica { topic_id, partition, end } = WithdrawnReplica::decode(payload)?;
        Ok(Self { topic_id: uuid_of(&topic_id), partition, end: LogEnd::from_change(end) })
    }
}

impl Forward for requests::RecoverPartition {
    fn encode(self) -> Vec<u8> {
        let Self { topic_id, partition, raft_id } = self;
        PartitionReplica { topic_id: topic_id.as_bytes().to_vec(), partition, raft_id }.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        let PartitionReplica { topic_id, partition, raft_id } = PartitionReplica::decode(payload)?;
        Ok(Self { topic_id: uuid_of(&topic_id), partition, raft_id })
    }
}

impl Forward for requests::AlterCredentials {
    fn encode(self) -> Vec<u8> {
        CredentialEdits { edits: self.0.iter().map(forwarded_edit).collect() }.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        let CredentialEdits { edits } = CredentialEdits::decode(payload)?;
        Ok(Self(edits.into_iter().map(received_edit).collect()))
    }
}

impl Forward for requests::CreateSecret {
    fn encode(self) -> Vec<u8> {
        self.0.as_change().encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        let change = SecretChange::decode(payload)?;
        ClusterSecret::from_change(&change).map(Self).ok_or(ForwardError::Unknown)
    }
}

impl Forward for requests::CreateTransactionsTopic {
    fn encode(self) -> Vec<u8> {
        Vec::new()
    }

    fn decode(_: &[u8], receiver: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        Ok(Self { id: (receiver.draw_id)(), fixed: Arc::clone(receiver.fixed) })
    }
}

impl Forward for requests::Operate {
    fn encode(self) -> Vec<u8> {
        ForwardedOperation { operation: Some(self.0) }.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        ForwardedOperation::decode(payload)?.operation.map(Self).ok_or(ForwardError::Unknown)
    }
}

impl Forward for requests::RecoverEmpty {
    fn encode(self) -> Vec<u8> {
        let Self { topic_id, partition, raft_id } = self;
        PartitionReplica { topic_id: topic_id.as_bytes().to_vec(), partition, raft_id }.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        let PartitionReplica { topic_id, partition, raft_id } = PartitionReplica::decode(payload)?;
        Ok(Self { topic_id: uuid_of(&topic_id), partition, raft_id })
    }
}

impl Forward for requests::PutSubscription {
    fn encode(self) -> Vec<u8> {
        self.0.as_change().encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        let change = SubscriptionChange::decode(payload)?;
        Ok(Self(Box::new(Subscription::from_change(change))))
    }
}

impl Forward for requests::DeleteSubscription {
    fn encode(self) -> Vec<u8> {
        DeletedSubscription { name: self.name, id: self.id.as_bytes().to_vec() }.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        let DeletedSubscription { name, id } = DeletedSubscription::decode(payload)?;
        Ok(Self { name, id: uuid_of(&id) })
    }
}

impl Forward for requests::EditRegistry {
    fn encode(self) -> Vec<u8> {
        self.0.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        Ok(Self(Box::new(Edit::decode(payload)?)))
    }
}

impl Forward for requests::EditBucket {
    fn encode(self) -> Vec<u8> {
        ForwardedBucketEdit { edit: Some(self.0) }.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        ForwardedBucketEdit::decode(payload)?.edit.map(Self).ok_or(ForwardError::Unknown)
    }
}

impl Forward for requests::Restore {
    fn encode(self) -> Vec<u8> {
        self.0.encode_to_vec()
    }

    fn decode(payload: &[u8], receiver: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        Ok(Self(Box::new(Step::decode(payload)?), Arc::clone(receiver.fixed)))
    }
}

impl Forward for requests::EditMirror {
    fn encode(self) -> Vec<u8> {
        self.0.encode_to_vec()
    }

    fn decode(payload: &[u8], receiver: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        Ok(Self(Box::new(mirrors::Edit::decode(payload)?), Arc::clone(receiver.fixed)))
    }
}

impl Forward for requests::StartLogin {
    fn encode(self) -> Vec<u8> {
        self.0.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        Ok(Self(StoredLogin::decode(payload)?))
    }
}

impl Forward for requests::EndLogin {
    fn encode(self) -> Vec<u8> {
        self.0
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        Ok(Self(payload.to_vec()))
    }
}

impl Forward for requests::UpdateLogin {
    fn encode(self) -> Vec<u8> {
        self.0.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        Ok(Self(LoginUpdate::decode(payload)?))
    }
}

impl Forward for requests::StartRotation {
    fn encode(self) -> Vec<u8> {
        let Self(password) = self;
        let keys = credentials::to_stored(&password.credentials);
        ForwardedPassword { user: password.user, keys, overlap_ms: password.overlap_ms }.encode_to_vec()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        let ForwardedPassword { user, keys, overlap_ms } = ForwardedPassword::decode(payload)?;
        Ok(Self(NewPassword { user, credentials: credentials::from_stored(keys), overlap_ms }))
    }
}

impl Forward for requests::FinishRotation {
    fn encode(self) -> Vec<u8> {
        self.0.into_bytes()
    }

    fn decode(payload: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        String::from_utf8(payload.to_vec()).map(Self).map_err(|_| ForwardError::Unknown)
    }
}

impl Forward for requests::ExpireRotations {
    fn encode(self) -> Vec<u8> {
        Vec::new()
    }

    fn decode(_: &[u8], _: &mut Receiver<'_>) -> Result<Self, ForwardError> {
        Ok(Self)
    }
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
