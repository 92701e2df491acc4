//! What the controller writes into its log. Fields may be added, but never changed or removed.
//!
//! The log holds the results of decisions, not the requests. So a replica of another release needs no decision logic to
//! arrive at the same image. A snapshot uses the same messages: it is the list of changes that turn an empty image into
//! the current one. The messages of a subject with its own folder are in its `stored.rs`.

use prost::{Message, Oneof};

use super::bucket::stored::{BucketChange, StoredBucketChange};
use super::findings::stored::KeptFindings;
use super::logins::stored::{LoginUpdate, StoredLogin};
use super::mirrors::stored::{AddedChange, Mirror, MirrorChange, MirroredTopic, StoredMirrorChange};
use super::operations::stored::{Move, NodeEntry};
use super::prefix_limits::stored::PrefixLimits;
use super::registry::stored::RegistryChange;
use super::resource_type::ResourceType;
use super::restore::stored::RestoreState;
use super::security::stored::{
    AclChange, CredentialChange, CredentialRemovedChange, MemberChange, QuotaChange, RotationChange, SecretChange,
};
use super::subscriptions::stored::SubscriptionChange;

/// Changes that take effect together.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Command {
    #[prost(message, repeated, tag = "1")]
    pub(super) changes: Vec<Change>,
}

/// Whether the payload of a command stores a subscription or a mirror, and so its secrets.
pub fn has_secrets(payload: &[u8]) -> bool {
    let Ok(command) = Command::decode(payload) else { return false };
    command.changes.iter().any(|change| match &change.kind {
        Some(Kind::Mirror(stored)) => matches!(stored.change, Some(MirrorChange::Mirror(_))),
        Some(Kind::Subscription(_)) => true,
        _ => false,
    })
}

/// A snapshot: the changes that lead to an image, and its position.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Snapshot {
    #[prost(message, repeated, tag = "1")]
    pub(super) changes: Vec<Change>,
    #[prost(int32, tag = "2")]
    pub(super) term: i32,
    #[prost(int64, tag = "3")]
    pub(super) index: i64,
}

/// One change of the image. `kind` is `None` if the change comes from a newer release.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Change {
    #[prost(
        oneof = "Kind",
        tags = "1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29, 30, 31, 32, 33, 35, 36, 37, 38, 39, 40"
    )]
    pub(super) kind: Option<Kind>,
}

#[derive(Clone, PartialEq, Oneof)]
pub(super) enum Kind {
    #[prost(bytes, tag = "1")]
    Cluster(Vec<u8>),
    #[prost(message, tag = "2")]
    Broker(BrokerChange),
    #[prost(message, tag = "3")]
    Topic(TopicChange),
    #[prost(bytes, tag = "4")]
    TopicDeleted(Vec<u8>),
    #[prost(message, tag = "5")]
    Config(ConfigChange),
    #[prost(int64, tag = "6")]
    NextProducerId(i64),
    #[prost(uint32, tag = "7")]
    NextReplica(u32),
    #[prost(message, tag = "8")]
    Feature(FeatureChange),
    /// Sets the features epoch. Only snapshots contain this change: they have one level for each feature, but the epoch
    /// also counts earlier changes of levels.
    #[prost(int64, tag = "9")]
    FeaturesEpoch(i64),
    /// The controller's own Raft group.
    #[prost(message, tag = "10")]
    Controllers(PartitionChange),
    /// A changed partition of an existing topic.
    #[prost(message, tag = "11")]
    Partition(ChangedPartition),
    #[prost(int32, tag = "12")]
    BrokerRemoved(i32),
    /// A new or changed credential of a user.
    #[prost(message, tag = "13")]
    Credential(CredentialChange),
    #[prost(message, tag = "14")]
    CredentialRemoved(CredentialRemovedChange),
    #[prost(message, tag = "15")]
    Acl(AclChange),
    #[prost(message, tag = "16")]
    AclRemoved(AclChange),
    #[prost(message, tag = "17")]
    Quota(QuotaChange),
    /// Sets the number of security changes so far. Only snapshots have this, because they omit changes that were
    /// undone.
    #[prost(uint64, tag = "18")]
    SecurityEpoch(u64),
    #[prost(message, tag = "19")]
    ClusterSecret(SecretChange),
    /// A new or changed node in the list of nodes.
    #[prost(message, tag = "20")]
    Node(NodeEntry),
    #[prost(int32, tag = "21")]
    NodeForgotten(i32),
    /// The nodes that vote in the controller's Raft group. An empty list means that all nodes vote.
    #[prost(message, tag = "22")]
    Voters(NodeIds),
    #[prost(message, tag = "23")]
    Move(Move),
    /// Removes the planned move of a partition. Only the move's topic and partition are set.
    #[prost(message, tag = "24")]
    MoveEnded(Move),
    #[prost(bool, tag = "25")]
    WantsBalance(bool),
    /// A new or changed subscription.
    #[prost(message, tag = "26")]
    Subscription(Box<SubscriptionChange>),
    #[prost(string, tag = "27")]
    SubscriptionDeleted(String),
    #[prost(message, tag = "28")]
    Registry(RegistryChange),
    #[prost(message, tag = "29")]
    Bucket(StoredBucketChange),
    #[prost(message, tag = "30")]
    Restore(RestoreState),
    #[prost(message, tag = "31")]
    Mirror(StoredMirrorChange),
    /// Replaces the list of findings, which are the items that a restore or a promotion could not carry over.
    #[prost(message, tag = "32")]
    Findings(KeptFindings),
    /// Replaces the limits of a prefix.
    #[prost(message, tag = "33")]
    Limits(PrefixLimits),
    #[prost(message, tag = "35")]
    GroupMember(MemberChange),
    #[prost(message, tag = "36")]
    Login(StoredLogin),
    #[prost(bytes, tag = "37")]
    LoginEnded(Vec<u8>),
    #[prost(message, tag = "38")]
    LoginUpdated(LoginUpdate),
    /// A new or changed password rotation. It follows the changes of the user's credentials, which remove it.
    #[prost(message, tag = "39")]
    Rotation(RotationChange),
    /// Removes the old password of the user with this name.
    #[prost(string, tag = "40")]
    RotationEnded(String),
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct NodeIds {
    #[prost(int32, repeated, tag = "1")]
    pub(super) node_ids: Vec<i32>,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct BrokerChange {
    #[prost(int32, tag = "1")]
    pub(super) node_id: i32,
    #[prost(bytes = "vec", tag = "2")]
    pub(super) directory_id: Vec<u8>,
    #[prost(string, optional, tag = "3")]
    pub(super) rack: Option<String>,
    #[prost(message, repeated, tag = "4")]
    pub(super) listeners: Vec<ListenerChange>,
    #[prost(bool, tag = "5")]
    pub(super) is_fenced: bool,
    #[prost(uint64, tag = "6")]
    pub(super) incarnation: u64,
    #[prost(message, repeated, tag = "7")]
    pub(super) supported: Vec<LevelsChange>,
}

/// The levels of a feature that a broker supports.
#[derive(Clone, PartialEq, Message)]
pub(super) struct LevelsChange {
    #[prost(string, tag = "1")]
    pub(super) feature: String,
    #[prost(int32, tag = "2")]
    pub(super) lowest: i32,
    #[prost(int32, tag = "3")]
    pub(super) highest: i32,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct ListenerChange {
    #[prost(string, tag = "1")]
    pub(super) name: String,
    #[prost(string, tag = "2")]
    pub(super) host: String,
    #[prost(uint32, tag = "3")]
    pub(super) port: u32,
}

/// A new or changed topic.
#[derive(Clone, PartialEq, Message)]
pub(super) struct TopicChange {
    #[prost(string, tag = "1")]
    pub(super) name: String,
    #[prost(bytes = "vec", tag = "2")]
    pub(super) id: Vec<u8>,
    #[prost(message, repeated, tag = "3")]
    pub(super) partitions: Vec<PartitionChange>,
    #[prost(uint32, tag = "4")]
    pub(super) target_replicas: u32,
}

/// The stored form of a partition. Replicas are given by their Raft ids, which contain the node id.
#[derive(Clone, PartialEq, Message)]
pub(super) struct PartitionChange {
    #[prost(uint64, repeated, tag = "1")]
    pub(super) replicas: Vec<u64>,
    #[prost(uint64, repeated, tag = "2")]
    pub(super) joining: Vec<u64>,
    #[prost(uint64, repeated, tag = "3")]
    pub(super) leaving: Vec<u64>,
    #[prost(uint64, repeated, tag = "4")]
    pub(super) founders: Vec<u64>,
    #[prost(uint64, repeated, tag = "5")]
    pub(super) lost: Vec<u64>,
    #[prost(int32, repeated, tag = "6")]
    pub(super) reassigned_from: Vec<i32>,
    #[prost(message, repeated, tag = "7")]
    pub(super) log_ends: Vec<LogEndChange>,
    #[prost(message, optional, tag = "8")]
    pub(super) sole_voter: Option<SoleVoterChange>,
    #[prost(uint64, tag = "9")]
    pub(super) recovers_from: u64,
    #[prost(uint64, tag = "10")]
    pub(super) recovered_in_term: u64,
}

/// The end of the log of a withdrawn replica.
#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct LogEndChange {
    #[prost(uint64, tag = "1")]
    pub(super) raft_id: u64,
    #[prost(uint64, tag = "2")]
    pub(super) known_term: u64,
    #[prost(int32, tag = "3")]
    pub(super) last_term: i32,
    #[prost(uint64, tag = "4")]
    pub(super) last_index: u64,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct SoleVoterChange {
    #[prost(uint64, tag = "1")]
    pub(super) raft_id: u64,
    #[prost(uint64, tag = "2")]
    pub(super) term: u64,
    #[prost(int32, tag = "3")]
    pub(super) last_term: i32,
    #[prost(uint64, tag = "4")]
    pub(super) last_index: u64,
}

/// A partition, with its topic and number.
#[derive(Clone, PartialEq, Message)]
pub(super) struct ChangedPartition {
    #[prost(bytes = "vec", tag = "1")]
    pub(super) topic_id: Vec<u8>,
    #[prost(int32, tag = "2")]
    pub(super) index: i32,
    #[prost(message, required, tag = "3")]
    pub(super) partition: PartitionChange,
}

/// A setting. Without a value, it is removed.
#[derive(Clone, PartialEq, Message)]
pub(super) struct ConfigChange {
    #[prost(int32, tag = "1")]
    pub(super) resource_type: i32,
    #[prost(string, tag = "2")]
    pub(super) resource: String,
    #[prost(string, tag = "3")]
    pub(super) name: String,
    #[prost(string, optional, tag = "4")]
    pub(super) value: Option<String>,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct FeatureChange {
    #[prost(string, tag = "1")]
    pub(super) name: String,
    #[prost(int32, tag = "2")]
    pub(super) level: i32,
}

impl From<Kind> for Change {
    fn from(kind: Kind) -> Self {
        Self { kind: Some(kind) }
    }
}

impl Kind {
    pub(super) fn voters(node_ids: impl IntoIterator<Item = i32>) -> Self {
        Self::Voters(NodeIds { node_ids: node_ids.into_iter().collect() })
    }
}

impl Change {
    /// Changes a setting of a resource. Without a value, it is removed.
    pub(super) fn set(kind: ResourceType, resource: &str, name: &str, value: Option<String>) -> Self {
        let resource_type = i32::from(kind.number());
        Kind::Config(ConfigChange { resource_type, resource: resource.to_owned(), name: name.to_owned(), value }).into()
    }

    pub(super) fn next_producer_id(id: i64) -> Self {
        Kind::NextProducerId(id).into()
    }
}

impl From<BucketChange> for Change {
    fn from(change: BucketChange) -> Self {
        Kind::Bucket(StoredBucketChange { change: Some(change) }).into()
    }
}

impl From<MirrorChange> for Change {
    fn from(change: MirrorChange) -> Self {
        Kind::Mirror(StoredMirrorChange { change: Some(change) }).into()
    }
}

impl From<Mirror> for Change {
    fn from(mirror: Mirror) -> Self {
        MirrorChange::Mirror(Box::new(mirror)).into()
    }
}

impl From<MirroredTopic> for Change {
    fn from(topic: MirroredTopic) -> Self {
        MirrorChange::Topic(Box::new(topic)).into()
    }
}

impl From<AddedChange> for Change {
    fn from(change: AddedChange) -> Self {
        MirrorChange::Added(Box::new(change)).into()
    }
}
