//! The commands of the controller. Each is declared once, in the list below: its tag on the wire, its fields, and the
//! type of its reply.
//!
//! A declaration does not compile until its struct implements `Decide` (`decide.rs`), which has to return the declared
//! reply, and `Forward` (`forward/request.rs`). A tag never changes and is never used again, because nodes of two
//! releases forward commands to each other.

use std::sync::Arc;

use highwater_protocol::message::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, AlterConfigsRequest, AlterConfigsResponse, AlterLimitsRequest,
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, AlterUserGroupsRequest,
    AlterUserScramCredentialsResponse, CreateAclsRequest, CreateAclsResponse, CreatePartitionsRequest,
    CreatePartitionsResponse, CreateTopicsRequest, CreateTopicsResponse, DeleteAclsRequest, DeleteAclsResponse,
    DeleteTopicsRequest, DeleteTopicsResponse, ImportUsersRequest, ImportUsersResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse, UnregisterBrokerRequest, UnregisterBrokerResponse, UpdateFeaturesRequest,
    UpdateFeaturesResponse,
};
use uuid::Uuid;

use super::broker::Registration;
use super::bucket::BucketEdit;
use super::change::Change;
use super::deciding::Deciding;
use super::forward::error::ForwardError;
use super::forward::payload::{Forward, Receiver};
use super::image::LogEnd;
use super::logins::stored::{LoginUpdate, StoredLogin};
use super::operations::Operation;
use super::registration::Registered;
use super::reply::{Fenced, Reply};
use super::security::credentials::CredentialEdit;
use super::security::rotations::NewPassword;
use super::security::state::ClusterSecret;
use super::subscriptions::state::Subscription;
use super::{mirrors, registry, restore};
use crate::config::Settings;
use crate::rejection::Rejection;
use crate::typed_request::{TypedRequest, declare_requests};

/// What the controller's leader does with a command.
pub(super) trait Decide: TypedRequest<Request> {
    /// Returns the changes, which take effect together, and the reply, which is sent once they are committed.
    fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Self::Reply);
}

/// Declares requests as `declare_requests!` does, with a tag before each. Passes each variant of [`Request`] on to the
/// `Decide` and `Forward` of its struct.
macro_rules! declare_commands {
    ($(
        $(#[$doc:meta])*
        $tag:literal => $name:ident
        $(($($value:ident: $value_type:ty),*))?
        $({ $($(#[$field_doc:meta])* $field:ident: $field_type:ty,)* })?
        -> $reply:ty,
    )*) => {
        declare_requests! {
            /// Any request to the controller.
            #[derive(Clone, Debug, PartialEq)]
            pub enum Request -> Reply {$(
                $(#[$doc])*
                $name $(($($value: $value_type),*))? $({ $($(#[$field_doc])* $field: $field_type,)* })? -> $reply,
            )*}
        }

        impl Request {
            /// The tags of all commands.
            #[cfg(test)]
            pub(super) const TAGS: &[u32] = &[$($tag),*];

            /// Returns the changes that the request makes, and its reply.
            pub(super) fn decide(self, at: &Deciding<'_>) -> (Vec<Change>, Reply) {
                match self {$(
                    Self::$name $(($($value),*))? $({ $($field),* })? => {
                        let command = $name $(($($value),*))? $({ $($field),* })?;
                        let (changes, reply) = command.decide(at);
                        (changes, reply.into())
                    }
                )*}
            }

            /// Returns the tag and the payload with which the request is forwarded.
            pub(super) fn encode(self) -> (u32, Vec<u8>) {
                match self {$(
                    Self::$name $(($($value),*))? $({ $($field),* })? => {
                        let command = $name $(($($value),*))? $({ $($field),* })?;
                        ($tag, command.encode())
                    }
                )*}
            }

            /// Decodes the payload of a forwarded request with this tag.
            pub(super) fn decode(tag: u32, payload: &[u8], receiver: &mut Receiver<'_>) -> Result<Self, ForwardError> {
                match tag {
                    $($tag => $name::decode(payload, receiver).map(TypedRequest::into_any),)*
                    _ => Err(ForwardError::Unknown),
                }
            }
        }
    };
}

declare_commands! {
    /// A broker has started.
    1 => RegisterBroker(registration: Registration) -> Result<Registered, Rejection>,

    /// A broker is unreachable. It stays fenced until it registers again.
    2 => Fence {
        /// Node id.
        node_id: i32,
        /// The data directory that it had registered with.
        directory_id: Uuid,
    } -> Fenced,

    /// The leader of a partition reports the voters of its Raft group, once they are the assigned replicas. In the
    /// controller's own group, the learners that are not meant to vote count, too.
    3 => MembershipReported {
        /// Topic id; the nil id stands for the controller's own Raft group.
        topic_id: Uuid,
        /// Partition number.
        partition: i32,
        /// Raft ids of the voters.
        voters: Vec<u64>,
    } -> (),

    /// Create topics for a client.
    4 => CreateTopics {
        /// The client's request.
        request: CreateTopicsRequest,
        /// A new id for each topic.
        ids: Vec<Uuid>,
        /// The settings that the broker's process was started with.
        fixed: Arc<Settings>,
    } -> CreateTopicsResponse,

    /// Create the topic of consumer groups, unless it exists.
    5 => CreateOffsetsTopic {
        /// A new id for the topic.
        id: Uuid,
        /// The settings that the broker's process was started with.
        fixed: Arc<Settings>,
    } -> CreateTopicsResponse,

    /// Delete topics.
    6 => DeleteTopics(request: DeleteTopicsRequest) -> DeleteTopicsResponse,

    /// Add partitions to topics.
    7 => CreatePartitions(request: CreatePartitionsRequest) -> CreatePartitionsResponse,

    /// Replace all settings of resources. The second value has the settings that the process was started with.
    8 => AlterConfigs(request: AlterConfigsRequest, fixed: Arc<Settings>) -> AlterConfigsResponse,

    /// Change single settings of resources. The second value has the settings that the process was started with.
    9 => IncrementalAlterConfigs(request: IncrementalAlterConfigsRequest, fixed: Arc<Settings>)
        -> IncrementalAlterConfigsResponse,

    /// Reserve a block of producer ids. The reply is the first of [`super::PRODUCER_ID_BLOCK`] ids.
    10 => AllocateProducerIds -> i64,

    /// Begin or cancel moves of replicas.
    11 => AlterPartitionReassignments(request: AlterPartitionReassignmentsRequest)
        -> AlterPartitionReassignmentsResponse,

    /// Remove the registration of a broker.
    12 => UnregisterBroker(request: UnregisterBrokerRequest) -> UnregisterBrokerResponse,

    /// Change feature levels.
    13 => UpdateFeatures(request: UpdateFeaturesRequest) -> UpdateFeaturesResponse,

    /// Replace a replica whose log is damaged. Another replica leads the partition.
    14 => ReplaceReplica {
        /// Topic id.
        topic_id: Uuid,
        /// Partition number.
        partition: i32,
        /// Raft id of the damaged replica.
        raft_id: u64,
    } -> Result<(), Rejection>,

    /// A replica withdraws after its page cache was lost: it, or a majority of its Raft group, may lack acknowledged
    /// records.
    15 => WithdrawReplica {
        /// Topic id.
        topic_id: Uuid,
        /// Partition number.
        partition: i32,
        /// The end of its log.
        end: LogEnd,
    } -> (),

    /// Make a replica the only voter of its partition. An operator decides this when a majority is lost for good.
    16 => RecoverPartition {
        /// Topic id.
        topic_id: Uuid,
        /// Partition number.
        partition: i32,
        /// Raft id of the chosen replica.
        raft_id: u64,
    } -> Result<(), Rejection>,

    /// Add ACLs.
    17 => CreateAcls(request: CreateAclsRequest) -> CreateAclsResponse,

    /// Delete the ACLs that match filters.
    18 => DeleteAcls(request: DeleteAclsRequest) -> DeleteAclsResponse,

    /// Set or remove SCRAM credentials. The edits hold nothing that a client could log in with.
    19 => AlterCredentials(edits: Vec<CredentialEdit>) -> AlterUserScramCredentialsResponse,

    /// Keep this as the cluster's secret, unless it has one.
    20 => CreateSecret(secret: ClusterSecret) -> (),

    /// Set or remove the quotas of clients.
    21 => AlterQuotas(request: AlterClientQuotasRequest) -> AlterClientQuotasResponse,

    /// Create the topic of transactions, unless it exists.
    22 => CreateTransactionsTopic {
        /// A new id for the topic.
        id: Uuid,
        /// The settings that the broker's process was started with.
        fixed: Arc<Settings>,
    } -> CreateTopicsResponse,

    /// Add, drain or remove a node, or move replicas as planned.
    23 => Operate(operation: Operation) -> Result<(), Rejection>,

    /// Let a partition start again without records, because an operator says that all its replicas are lost.
    24 => RecoverEmpty {
        /// Topic id.
        topic_id: Uuid,
        /// Partition number.
        partition: i32,
        /// Raft id of the replica on the node that leads first.
        raft_id: u64,
    } -> Result<(), Rejection>,

    /// Store a new subscription, or the next revision of one.
    25 => PutSubscription(subscription: Box<Subscription>) -> Result<(), Rejection>,

    /// Delete a subscription.
    26 => DeleteSubscription {
        /// The subscription's name.
        name: String,
        /// The subscription's id. A later subscription of the same name stays.
        id: Uuid,
    } -> Result<(), Rejection>,

    /// Change the schema registry.
    27 => EditRegistry(edit: Box<registry::Edit>) -> Result<(), Rejection>,

    /// Change what the cluster knows about its bucket.
    28 => EditBucket(edit: BucketEdit) -> Result<(), Rejection>,

    /// Take a step of a restore. The second value has the settings that the process was started with.
    29 => Restore(step: Box<restore::Step>, fixed: Arc<Settings>) -> Result<(), Rejection>,

    /// Store the credentials of users from another cluster.
    30 => ImportUsers(request: ImportUsersRequest) -> ImportUsersResponse,

    /// Change a mirror. The second value has the settings that the process was started with.
    /// An edit that copies topics gets a result for each of them.
    31 => EditMirror(edit: Box<mirrors::Edit>, fixed: Arc<Settings>) -> Result<Option<CreateTopicsResponse>, Rejection>,

    /// Set or remove the limits of prefixes.
    33 => AlterLimits(request: AlterLimitsRequest) -> Result<(), Rejection>,

    /// Add users to groups, or remove them.
    35 => AlterUserGroups(request: AlterUserGroupsRequest) -> Result<(), Rejection>,

    /// Store the login of a browser.
    36 => StartLogin(login: StoredLogin) -> Result<(), Rejection>,

    /// End the login with this id.
    37 => EndLogin(id: Vec<u8>) -> (),

    /// Take a step in the renewal of a login.
    38 => UpdateLogin(update: LoginUpdate) -> Result<(), Rejection>,

    /// Give a user a new password, and keep the old one valid for a while.
    39 => StartRotation(password: NewPassword) -> Result<(), Rejection>,

    /// Revoke the old password of the user with this name.
    40 => FinishRotation(user: String) -> Result<(), Rejection>,

    /// Remove the old passwords that have expired.
    41 => ExpireRotations -> (),
}

/// Returns a no-op command that every release understands. Like every command, it is answered only after a majority has
/// confirmed the leader, so the reply shows which position the sender's image must reach to be up to date.
pub fn no_change() -> CreatePartitions {
    CreatePartitions(CreatePartitionsRequest::default())
}

impl Request {
    /// Returns the command of [`no_change`], for a sender that does not read the reply.
    pub fn no_change() -> Self {
        no_change().into_any()
    }

    /// Whether the controller accepts this request below [`super::features::BASE_LEVEL`]. Other requests could store
    /// changes that nodes on older releases would skip.
    pub fn works_below_base_level(&self) -> bool {
        matches!(
            self,
            Self::RegisterBroker(_)
                | Self::Fence { .. }
                | Self::MembershipReported { .. }
                | Self::UnregisterBroker(_)
                | Self::UpdateFeatures(_)
        )
    }
}
