//! The controller machine: topics, settings, brokers, producer ids, feature levels and schemas.
//!
//! Its state is the [`Image`], which every broker reads. A request writes at most one command with all its changes, so they
//! take effect together.

pub mod backup;
pub mod bucket;
mod change;
mod configs;
mod create_partitions;
mod creation;
mod deletion;
pub mod features;
mod fencing;
pub mod findings;
pub mod footprint;
pub mod forward;
pub mod holdings;
pub mod image;
pub mod logins;
mod membership_reported;
pub mod mirrors;
mod missing_replicas;
mod moving;
pub mod operations;
mod page_cache_loss;
mod placement;
pub mod prefix_limits;
pub mod reassignment;
mod recovery;
pub mod registration;
pub mod registry;
mod replace_replica;
pub mod restore;
mod room;
pub mod security;
pub mod subscriptions;
pub mod summary;
mod tiering;
mod topic_summary;
pub mod topics;
mod tracked_map;
mod unregistration;
pub mod uptime;
mod working_memory;

use std::sync::Arc;

use bytes::Bytes;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{EntryId, Timestamp};
use highwater_protocol::message::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, AlterConfigsRequest, AlterConfigsResponse, AlterLimitsRequest,
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, AlterUserGroupsRequest,
    AlterUserScramCredentialsResponse, CreateAclsRequest, CreateAclsResponse, CreatePartitionsRequest,
    CreatePartitionsResponse, CreateTopicsRequest, CreateTopicsResponse, DeleteAclsRequest, DeleteAclsResponse,
    DeleteTopicsRequest, DeleteTopicsResponse, ImportUsersRequest, ImportUsersResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse, UnregisterBrokerRequest, UnregisterBrokerResponse, UpdateFeaturesRequest,
    UpdateFeaturesResponse,
};
use prost::Message;
use uuid::Uuid;

use self::bucket::BucketEdit;
pub use self::change::has_secrets;
use self::change::{Change, Command, Snapshot};
use self::image::{Image, ImagePosition, LogEnd, Partition};
use self::operations::Operation;
use self::placement::Placement;
pub use self::placement::{AvoidedNodes, FreeMemory};
use self::registration::Registration;
use self::security::ClusterSecret;
use self::security::credentials::CredentialEdit;
use self::subscriptions::Subscription;
use crate::config::Settings;
use crate::rejection::Rejection;

/// Number of producer ids that a broker gets at a time, as in Kafka.
pub const PRODUCER_ID_BLOCK: i64 = 1000;

/// Length limit of an error message. It may contain text from a client, which can be as long as a string of the protocol.
const MESSAGE_BYTES: usize = 1024;

/// A request to the controller.
#[derive(Clone, Debug, PartialEq)]
pub enum Request {
    /// A broker has started.
    RegisterBroker(Registration),
    /// A broker is silent. It stays fenced until it registers again.
    Fence {
        /// Node id.
        node_id: i32,
        /// The data directory that it had registered with.
        directory_id: Uuid,
    },
    /// The leader of a partition reports the voters of its Raft group, once they are the assigned replicas. In the
    /// controller's own group, the learners that are not meant to vote count, too.
    MembershipReported {
        /// Topic id; the nil id stands for the controller's own Raft group.
        topic_id: Uuid,
        /// Partition number.
        partition: i32,
        /// Raft ids of the voters.
        voters: Vec<u64>,
    },
    /// Replace a replica whose log is damaged. Another replica leads the partition.
    ReplaceReplica {
        /// Topic id.
        topic_id: Uuid,
        /// Partition number.
        partition: i32,
        /// Raft id of the damaged replica.
        raft_id: u64,
    },
    /// A replica withdraws after its page cache was lost: it, or a majority of its Raft group, may lack acknowledged
    /// records.
    WithdrawReplica {
        /// Topic id.
        topic_id: Uuid,
        /// Partition number.
        partition: i32,
        /// The end of its log.
        end: LogEnd,
    },
    /// Make a replica the only voter of its partition. An operator decides this when a majority is lost for good.
    RecoverPartition {
        /// Topic id.
        topic_id: Uuid,
        /// Partition number.
        partition: i32,
        /// Raft id of the chosen replica.
        raft_id: u64,
    },
    /// Let a partition start again without records, because an operator says that all its replicas are lost.
    RecoverEmpty {
        /// Topic id.
        topic_id: Uuid,
        /// Partition number.
        partition: i32,
        /// Raft id of the replica on the node that leads first.
        raft_id: u64,
    },
    /// CreateTopics.
    CreateTopics {
        /// The client's request.
        request: CreateTopicsRequest,
        /// A new id for each topic.
        ids: Vec<Uuid>,
        /// The settings that the broker's process was started with.
        fixed: Arc<Settings>,
    },
    /// Create the topic of consumer groups, unless it exists.
    CreateOffsetsTopic {
        /// A new id for the topic.
        id: Uuid,
        /// The settings that the broker's process was started with.
        fixed: Arc<Settings>,
    },
    /// Create the topic of transactions, unless it exists.
    CreateTransactionsTopic {
        /// A new id for the topic.
        id: Uuid,
        /// The settings that the broker's process was started with.
        fixed: Arc<Settings>,
    },
    /// DeleteTopics.
    DeleteTopics(DeleteTopicsRequest),
    /// CreatePartitions.
    CreatePartitions(CreatePartitionsRequest),
    /// AlterConfigs, with the settings that the broker's process was started with.
    AlterConfigs(AlterConfigsRequest, Arc<Settings>),
    /// IncrementalAlterConfigs, with the same.
    IncrementalAlterConfigs(IncrementalAlterConfigsRequest, Arc<Settings>),
    /// AlterPartitionReassignments.
    AlterPartitionReassignments(AlterPartitionReassignmentsRequest),
    /// UnregisterBroker.
    UnregisterBroker(UnregisterBrokerRequest),
    /// UpdateFeatures.
    UpdateFeatures(UpdateFeaturesRequest),
    /// Reserve a block of producer ids.
    AllocateProducerIds,
    /// CreateAcls.
    CreateAcls(CreateAclsRequest),
    /// DeleteAcls.
    DeleteAcls(DeleteAclsRequest),
    /// AlterUserScramCredentials, without anything that a client could log in with.
    AlterCredentials(Vec<CredentialEdit>),
    /// ImportUsers.
    ImportUsers(ImportUsersRequest),
    /// AlterUserGroups.
    AlterUserGroups(AlterUserGroupsRequest),
    /// Store the login of a browser.
    StartLogin(logins::StoredLogin),
    /// Take a step in the renewal of a login.
    UpdateLogin(logins::LoginUpdate),
    /// End the login with this id.
    EndLogin(Vec<u8>),
    /// AlterClientQuotas.
    AlterQuotas(AlterClientQuotasRequest),
    /// AlterLimits.
    AlterLimits(AlterLimitsRequest),
    /// Keep this as the cluster's secret, unless it has one.
    CreateSecret(ClusterSecret),
    /// Add, drain or remove a node, or move replicas as planned.
    Operate(Operation),
    /// Store a new subscription, or the next revision of one.
    PutSubscription(Box<Subscription>),
    /// Delete a subscription.
    DeleteSubscription {
        /// Its name.
        name: String,
        /// Its id.
        id: Uuid,
    },
    /// Change the schema registry.
    EditRegistry(Box<registry::Edit>),
    /// Change what the cluster knows about its bucket.
    EditBucket(BucketEdit),
    /// A step of a restore, with the settings that the broker's process was started with.
    Restore(Box<restore::Step>, Arc<Settings>),
    /// Change a mirror, with the same.
    EditMirror(Box<mirrors::Edit>, Arc<Settings>),
}

impl Request {
    /// Returns a request that changes nothing, and that every release knows. Like all others, it is answered only by a leader
    /// that a majority confirms, so its reply tells how far the sender's image has to come.
    pub fn no_change() -> Self {
        Self::CreatePartitions(CreatePartitionsRequest::default())
    }

    /// Whether the controller decides this request below [`features::BASE_LEVEL`]. Any other could store something
    /// that the releases of the other nodes would skip.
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

/// The controller's answer.
#[derive(Clone, Debug, PartialEq)]
pub enum Reply {
    /// The broker is registered. The reply has what it needs to join.
    Registered {
        /// Cluster id.
        cluster_id: Uuid,
        /// The controller's own Raft group.
        controllers: Partition,
    },
    /// The request was rejected.
    Rejected {
        /// Kafka's error code.
        code: ErrorCode,
        /// The error message, which says what to do.
        message: String,
    },
    /// The broker is fenced, or was replaced before.
    Fenced,
    /// The report was accepted.
    Accepted,
    /// To CreateTopics.
    CreateTopics(CreateTopicsResponse),
    /// To DeleteTopics.
    DeleteTopics(DeleteTopicsResponse),
    /// To CreatePartitions.
    CreatePartitions(CreatePartitionsResponse),
    /// To AlterConfigs.
    AlterConfigs(AlterConfigsResponse),
    /// To IncrementalAlterConfigs.
    IncrementalAlterConfigs(IncrementalAlterConfigsResponse),
    /// To AlterPartitionReassignments.
    AlterPartitionReassignments(AlterPartitionReassignmentsResponse),
    /// To UnregisterBroker.
    UnregisterBroker(UnregisterBrokerResponse),
    /// To UpdateFeatures.
    UpdateFeatures(UpdateFeaturesResponse),
    /// The first of [`PRODUCER_ID_BLOCK`] ids.
    ProducerIds(i64),
    /// To CreateAcls.
    CreateAcls(CreateAclsResponse),
    /// To DeleteAcls.
    DeleteAcls(DeleteAclsResponse),
    /// To AlterUserScramCredentials.
    AlterCredentials(AlterUserScramCredentialsResponse),
    /// To ImportUsers.
    ImportUsers(ImportUsersResponse),
    /// To AlterClientQuotas.
    AlterQuotas(AlterClientQuotasResponse),
}

/// The machine. `controller_machine.rs` implements the trait of all machines for it.
#[derive(Default)]
pub struct ControllerMachine {
    image: Arc<Image>,
    /// Only the leader uses this, and it is not saved.
    avoided: AvoidedNodes,
    /// This is not saved either.
    free_memory: FreeMemory,
}

impl ControllerMachine {
    /// Sets the nodes that new replicas avoid.
    pub fn set_avoided_nodes(&mut self, nodes: AvoidedNodes) {
        self.avoided = nodes;
    }

    /// Sets the free memory of the nodes, which limits what clients create. Restores and mirrors have to be complete.
    pub fn set_free_memory(&mut self, free_memory: FreeMemory) {
        self.free_memory = free_memory;
    }

    /// Decides a request. Returns the command with its changes, if it has any, and the reply. Logins expire by `earliest`.
    pub(crate) fn command_for(&self, request: Request, wall: Timestamp, earliest: Timestamp) -> (Option<Bytes>, Reply) {
        let image = &self.image;
        let placement = || Placement::of(image).avoiding(&self.avoided);
        let free_bytes = self.free_memory.least_bytes.unwrap_or(usize::MAX);
        let (changes, reply) = match request {
            Request::RegisterBroker(registration) => registration::register(image, &registration, &self.avoided),
            Request::Fence { node_id, directory_id } => (fencing::changes(image, node_id, directory_id), Reply::Fenced),
            Request::MembershipReported { topic_id, partition, voters } => {
                (membership_reported::changes(image, topic_id, partition, &voters), Reply::Accepted)
            }
            Request::ReplaceReplica { topic_id, partition, raft_id } => {
                (replace_replica::changes(image, topic_id, partition, raft_id), Reply::Accepted)
            }
            Request::WithdrawReplica { topic_id, partition, end } => {
                (page_cache_loss::changes(image, topic_id, partition, end), Reply::Accepted)
            }
            Request::RecoverPartition { topic_id, partition, raft_id } => {
                recovery::recover(image, topic_id, partition, raft_id)
            }
            Request::RecoverEmpty { topic_id, partition, raft_id } => {
                recovery::recover_empty(image, topic_id, partition, raft_id)
            }
            Request::CreateTopics { request, ids, fixed } => {
                creation::create(image, &request, &ids, &fixed, placement().within_memory(&self.free_memory))
            }
            Request::CreateOffsetsTopic { id, fixed } => {
                creation::create_coordinator_topic(image, &creation::OFFSETS, id, &fixed, placement())
            }
            Request::CreateTransactionsTopic { id, fixed } => {
                creation::create_coordinator_topic(image, &creation::TRANSACTIONS, id, &fixed, placement())
            }
            Request::DeleteTopics(request) => deletion::delete(image, &request, wall),
            Request::CreatePartitions(request) => {
                create_partitions::create(image, &request, placement().within_memory(&self.free_memory))
            }
            Request::AlterConfigs(request, fixed) => configs::alter(image, &request, &fixed, free_bytes),
            Request::IncrementalAlterConfigs(request, fixed) => {
                configs::incremental_alter(image, &request, &fixed, free_bytes)
            }
            Request::AlterPartitionReassignments(request) => reassignment::alter(image, &request, &self.free_memory),
            Request::UnregisterBroker(request) => unregistration::unregister(image, &request),
            Request::UpdateFeatures(request) => features::update(image, &request),
            Request::CreateAcls(request) => security::acls::create(image, &request, free_bytes),
            Request::DeleteAcls(request) => security::acls::delete(image, &request, free_bytes),
            Request::AlterCredentials(edits) => security::credentials::alter(image, &edits, free_bytes),
            Request::AlterUserGroups(request) => security::user_groups::alter(image, &request, free_bytes),
            Request::StartLogin(login) => logins::start(image, login, earliest),
            Request::UpdateLogin(update) => logins::update(image, update),
            Request::EndLogin(id) => (logins::end(image, id), Reply::Accepted),
            Request::ImportUsers(request) => security::import::import(image, &request, free_bytes),
            Request::AlterQuotas(request) => security::quotas::alter(image, &request, free_bytes),
            Request::AlterLimits(request) => prefix_limits::alter(image, &request),
            Request::CreateSecret(secret) => security::create_secret(image, &secret),
            Request::Operate(operation) => match operation.changes(image) {
                Ok(changes) => (changes, Reply::Accepted),
                Err(Rejection { code, message }) => (Vec::new(), Reply::Rejected { code, message }),
            },
            Request::PutSubscription(subscription) => subscriptions::put(image, &subscription),
            Request::DeleteSubscription { name, id } => subscriptions::delete(image, &name, id),
            Request::EditRegistry(edit) => registry::decide(image, &edit),
            Request::EditBucket(edit) => bucket::decide(image, edit),
            Request::Restore(step, fixed) => restore::decide(image, *step, &fixed, &self.avoided, wall),
            Request::EditMirror(edit, fixed) => mirrors::decide(image, *edit, &fixed, &self.avoided),
            Request::AllocateProducerIds => {
                let first = image.next_producer_id;
                (vec![Change::next_producer_id(first + PRODUCER_ID_BLOCK)], Reply::ProducerIds(first))
            }
        };

        if changes.is_empty() {
            return (None, reply);
        }
        (Some(Command { changes }.encode_to_vec().into()), reply)
    }

    pub(crate) fn fold_command(&mut self, at: EntryId, bytes: &[u8]) {
        let command = Command::decode(bytes).expect("our own command decodes once its CRC is checked");
        let image = Arc::make_mut(&mut self.image);
        for change in command.changes {
            image.fold(change);
        }
        if image.has_formats(features::POSITION_LEVEL) {
            image.position = ImagePosition { term: at.term.0, index: at.index.0.cast_signed() };
        }
    }

    pub(crate) fn image(&self) -> Arc<Image> {
        Arc::clone(&self.image)
    }

    pub(crate) fn write_snapshot(&self, out: &mut Vec<u8>) {
        let ImagePosition { term, index } = self.image.position;
        Snapshot { changes: self.image.as_changes(), term, index }
            .encode(out)
            .expect("writing to a vector cannot fail");
    }

    pub(crate) fn read_snapshot(bytes: &[u8]) -> Result<Self, prost::DecodeError> {
        let Snapshot { changes, term, index } = Snapshot::decode(bytes)?;
        let mut image = Image::default();
        image.position = ImagePosition { term, index };
        for change in changes {
            image.fold(change);
        }
        Ok(Self { image: Arc::new(image), ..Self::default() })
    }
}

/// Returns the reply to a rejected request, with the message cut to its length limit.
fn rejected(rejection: Rejection) -> Reply {
    let code = rejection.code;
    let (_, message) = error_fields(rejection);
    Reply::Rejected { code, message: message.unwrap_or_default() }
}

/// Returns the error code and message of a response, with the message cut to its length limit.
fn error_fields(Rejection { code, mut message }: Rejection) -> (i16, Option<String>) {
    message.truncate(message.floor_char_boundary(MESSAGE_BYTES));
    message.shrink_to_fit();
    (code.number(), Some(message))
}
