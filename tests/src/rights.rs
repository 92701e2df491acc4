//! What each API key needs: a request for each key, with the rights that it takes and the error that a client gets without them.
//!
//! Clients without a login share a principal. So the tests tell them apart by their address: the rights of 127.0.0.1 are those of
//! an administrator, and each other address of the host has its own.

use std::net::IpAddr;

use highwater_protocol::acl::{Acl, CLUSTER, Operation, PatternType, Permission, ResourceType, WILDCARD};
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::add_partitions_to_txn_request::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use highwater_protocol::message::alter_client_quotas_request::{EntityData, EntryData, OpData};
use highwater_protocol::message::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use highwater_protocol::message::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use highwater_protocol::message::alter_user_scram_credentials_request::ScramCredentialDeletion;
use highwater_protocol::message::consumer_group_heartbeat_request::TopicPartitions;
use highwater_protocol::message::create_acls_request::AclCreation;
use highwater_protocol::message::create_partitions_request::CreatePartitionsTopic;
use highwater_protocol::message::create_topics_request::CreatableTopic;
use highwater_protocol::message::delete_acls_request::DeleteAclsFilter;
use highwater_protocol::message::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use highwater_protocol::message::delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic;
use highwater_protocol::message::delete_topics_request::DeleteTopicState;
use highwater_protocol::message::describe_configs_request::DescribeConfigsResource;
use highwater_protocol::message::describe_share_group_offsets_request::{
    DescribeShareGroupOffsetsRequestGroup, DescribeShareGroupOffsetsRequestTopic,
};
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::leave_group_request::MemberIdentity;
use highwater_protocol::message::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use highwater_protocol::message::metadata_request::MetadataRequestTopic;
use highwater_protocol::message::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use highwater_protocol::message::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use highwater_protocol::message::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
};
use highwater_protocol::message::offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic};
use highwater_protocol::message::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_protocol::message::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use highwater_protocol::message::update_features_request::FeatureUpdateKey;
use highwater_protocol::message::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use highwater_protocol::message::*;
use highwater_protocol::node_operation::NodeOperation;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use uuid::Uuid;

/// The principal of clients without a login.
pub const ANONYMOUS: &str = "User:ANONYMOUS";

/// Sends requests to a broker.
pub trait Ask {
    /// Sends a request in the version of [`Place`]. Ignores one that the version cannot express.
    fn ask<R: Request>(&mut self, request: &R);
}

/// What requests name.
pub struct Place {
    /// The version of the requests.
    pub version: i16,
    /// An existing topic.
    pub topic: String,
    /// Its id.
    pub topic_id: Uuid,
    /// A group.
    pub group: String,
}

/// An operation on a type of resource.
pub type Right = (Operation, ResourceType);

/// One of these rights is enough. Without any of them, the client gets the error.
pub type Need = (&'static [Right], ErrorCode);

/// A request and what it needs.
pub struct Question<A> {
    /// Its key.
    pub key: ApiKey,
    /// What it is about, if there are several of its key.
    pub about: &'static str,
    /// All that it needs.
    pub needs: &'static [Need],
    /// Sends it.
    pub ask: fn(&mut A, &Place),
}

/// The rights of the client that sends a question.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Granted {
    /// None at all.
    Nothing,
    /// What the question needs.
    Needed,
    /// Everything but this one of its needs.
    AllBut(usize),
}

impl<A> Question<A> {
    /// Returns all clients that send this question.
    pub fn clients(&self) -> impl Iterator<Item = Granted> + use<A> {
        // The last one may succeed, and delete something.
        let denied = (0..self.needs.len()).map(Granted::AllBut);
        std::iter::once(Granted::Nothing).chain(denied).chain([Granted::Needed])
    }

    /// Returns the error that a client gets because of its rights.
    pub fn denial(&self, granted: Granted) -> Option<ErrorCode> {
        match granted {
            Granted::Nothing => self.needs.first().map(|(_, code)| *code),
            Granted::Needed => None,
            Granted::AllBut(number) => Some(self.needs[number].1),
        }
    }

    /// Returns the rules that give a client its rights. Names of topics and groups begin with `prefix`.
    pub fn rules(&self, granted: Granted, host: IpAddr, prefix: &str) -> Vec<Acl> {
        let allowed = |(operation, kind): Right| allow(operation, kind, prefix, host);
        match granted {
            Granted::Nothing => Vec::new(),
            Granted::Needed => self.needs.iter().map(|(rights, _)| allowed(rights[0])).collect(),
            Granted::AllBut(number) => {
                let denied = self.needs[number].0.iter().map(|(operation, kind)| Acl {
                    permission: Permission::Deny,
                    ..everywhere(*operation, *kind, host)
                });
                everything(host).into_iter().chain(denied).collect()
            }
        }
    }
}

/// Returns the rule that permits something with all resources whose names begin with `prefix`.
pub fn allow(operation: Operation, kind: ResourceType, prefix: &str, host: IpAddr) -> Acl {
    if kind == ResourceType::Cluster {
        return everywhere(operation, kind, host);
    }
    let (resource_name, pattern_type) = (prefix.to_owned(), PatternType::Prefixed);
    Acl { resource_name, pattern_type, ..everywhere(operation, kind, host) }
}

/// Returns the rule that permits something with all resources of a type.
fn everywhere(operation: Operation, resource_type: ResourceType, host: IpAddr) -> Acl {
    let name = if resource_type == ResourceType::Cluster { CLUSTER } else { WILDCARD };
    Acl {
        resource_type,
        resource_name: name.to_owned(),
        pattern_type: PatternType::Literal,
        principal: ANONYMOUS.to_owned(),
        host: host.to_string(),
        operation,
        permission: Permission::Allow,
    }
}

/// Returns the rules that permit everything. Once there are any, other clients may do nothing, even if
/// `allow.everyone.if.no.acl.found` is set.
pub fn everything(host: IpAddr) -> Vec<Acl> {
    [ResourceType::Cluster, ResourceType::Topic, ResourceType::Group, ResourceType::TransactionalId]
        .map(|kind| everywhere(Operation::All, kind, host))
        .into()
}

/// Returns the request that creates rules.
pub fn creation(rules: &[Acl]) -> CreateAclsRequest {
    let creation = |acl: &Acl| AclCreation {
        resource_type: acl.resource_type.number(),
        resource_name: acl.resource_name.clone(),
        resource_pattern_type: acl.pattern_type.number(),
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation.number(),
        permission_type: acl.permission.number(),
    };
    CreateAclsRequest { creations: rules.iter().map(creation).collect() }
}

const TOPIC: ErrorCode = ErrorCode::TopicAuthorizationFailed;
const GROUP: ErrorCode = ErrorCode::GroupAuthorizationFailed;
const TRANSACTION: ErrorCode = ErrorCode::TransactionalIdAuthorizationFailed;
const CLUSTER_WIDE: ErrorCode = ErrorCode::ClusterAuthorizationFailed;

macro_rules! need {
    ($code:expr, $($operation:ident $kind:ident),+) => {
        (&[$((Operation::$operation, ResourceType::$kind)),+], $code)
    };
}

const DESCRIBE_TOPIC: Need = need!(TOPIC, Describe Topic);
const DESCRIBE_GROUP: Need = need!(GROUP, Describe Group);
const DESCRIBE_CLUSTER: Need = need!(CLUSTER_WIDE, Describe Cluster);
const ALTER_CLUSTER: Need = need!(CLUSTER_WIDE, Alter Cluster);
const READ_GROUP: Need = need!(GROUP, Read Group);
const READ_TOPIC: Need = need!(TOPIC, Read Topic);
const WRITE_TOPIC: Need = need!(TOPIC, Write Topic);
const DESCRIBE_TRANSACTION: Need = need!(TRANSACTION, Describe TransactionalId);
const WRITE_TRANSACTION: Need = need!(TRANSACTION, Write TransactionalId);

fn question<A>(key: ApiKey, needs: &'static [Need], ask: fn(&mut A, &Place)) -> Question<A> {
    about("", key, needs, ask)
}

fn about<A>(about: &'static str, key: ApiKey, needs: &'static [Need], ask: fn(&mut A, &Place)) -> Question<A> {
    Question { key, about, needs, ask }
}

/// Returns questions for all keys. They change nothing that another question needs, except DeleteTopics, which comes last.
pub fn questions<A: Ask>() -> Vec<Question<A>> {
    let mut all: Vec<Question<A>> = vec![
        question(ApiKey::ApiVersions, &[], |to, _| to.ask(&ApiVersionsRequest::default())),
        question(ApiKey::Metadata, &[DESCRIBE_TOPIC], |to, at| to.ask(&metadata(at))),
        question(ApiKey::DescribeTopicPartitions, &[DESCRIBE_TOPIC], |to, at| to.ask(&topic_partitions(at))),
        question(ApiKey::DescribeCluster, &[], |to, _| to.ask(&describe_cluster())),
        question(ApiKey::CreateAcls, &[ALTER_CLUSTER], |to, _| {
            to.ask(&CreateAclsRequest { creations: vec![bad_rule()] })
        }),
        question(ApiKey::DeleteAcls, &[ALTER_CLUSTER], |to, _| to.ask(&DeleteAclsRequest { filters: vec![no_rule()] })),
        question(ApiKey::DescribeAcls, &[DESCRIBE_CLUSTER], |to, _| to.ask(&describe_acls())),
    ];
    all.extend(records());
    all.extend(groups());
    all.extend(queues());
    all.extend(transactions());
    all.extend(settings());
    all.extend(cluster());
    all.extend(topics());
    all
}

fn records<A: Ask>() -> Vec<Question<A>> {
    vec![
        question(ApiKey::Produce, &[WRITE_TOPIC], |to, at| to.ask(&produce(at, false))),
        about("transactional", ApiKey::Produce, &[WRITE_TRANSACTION, WRITE_TOPIC], |to, at| to.ask(&produce(at, true))),
        question(ApiKey::Fetch, &[READ_TOPIC], |to, at| to.ask(&fetch(at))),
        question(ApiKey::ListOffsets, &[DESCRIBE_TOPIC], |to, at| to.ask(&list_offsets(at))),
        question(ApiKey::DescribeLags, &[DESCRIBE_TOPIC], |to, at| {
            let offset = describe_lags_request::LagOffset { topic: at.topic.clone(), partition: 0, offset: 0 };
            to.ask(&DescribeLagsRequest { offsets: vec![offset], ..Default::default() });
        }),
        about("delayed", ApiKey::DescribeLags, &[DESCRIBE_GROUP], |to, at| {
            to.ask(&DescribeLagsRequest { share_group: at.group.clone(), ..Default::default() });
        }),
        question(ApiKey::DescribeRebalances, &[DESCRIBE_GROUP], |to, at| {
            to.ask(&DescribeRebalancesRequest { group_id: at.group.clone() });
        }),
        question(ApiKey::DescribeFailedRecords, &[DESCRIBE_GROUP], |to, at| {
            to.ask(&DescribeFailedRecordsRequest { group_id: at.group.clone(), max_bytes: 0 });
        }),
        question(ApiKey::OffsetForLeaderEpoch, &[DESCRIBE_TOPIC], |to, at| to.ask(&offset_for_leader_epoch(at))),
        question(ApiKey::InitProducerId, &[need!(CLUSTER_WIDE, IdempotentWrite Cluster, Write Topic)], |to, _| {
            to.ask(&InitProducerIdRequest { transactional_id: None, ..Default::default() });
        }),
        question(ApiKey::DescribeProducers, &[READ_TOPIC], |to, at| {
            let topic = describe_producers_request::TopicRequest { name: at.topic.clone(), partition_indexes: vec![0] };
            to.ask(&DescribeProducersRequest { topics: vec![topic] });
        }),
    ]
}

fn queues<A: Ask>() -> Vec<Question<A>> {
    vec![
        question(ApiKey::ShareFetch, &[READ_GROUP, READ_TOPIC], |to, at| to.ask(&share_fetch(at))),
        question(ApiKey::ShareAcknowledge, &[READ_GROUP, READ_TOPIC], |to, at| {
            let fetch = share_fetch(at);
            to.ask(&ShareFetchRequest { topics: Vec::new(), ..fetch.clone() });
            let accepted = share_acknowledge_request::AcknowledgementBatch {
                first_offset: 0,
                last_offset: 0,
                acknowledge_types: vec![1],
            };
            let partitions = vec![share_acknowledge_request::AcknowledgePartition {
                partition_index: 0,
                acknowledgement_batches: vec![accepted],
            }];
            let topics = vec![share_acknowledge_request::AcknowledgeTopic { topic_id: at.topic_id, partitions }];
            let (group_id, member_id) = (fetch.group_id, fetch.member_id);
            to.ask(&ShareAcknowledgeRequest {
                group_id,
                member_id,
                share_session_epoch: 1,
                topics,
                ..Default::default()
            });
        }),
        question(ApiKey::ReceiveRecords, &[READ_GROUP, READ_TOPIC], |to, at| {
            let topics = vec![receive_records_request::ReceiveTopic { topic_id: at.topic_id, partitions: vec![0] }];
            to.ask(&ReceiveRecordsRequest { group_id: format!("{}-workers", at.group), topics, ..Default::default() });
        }),
        question(ApiKey::SettleRecords, &[READ_GROUP, READ_TOPIC], |to, at| {
            let outcome = highwater_protocol::queue::AcknowledgeType::Resend.number();
            let record =
                settle_records_request::RecordToSettle { topic_id: at.topic_id, outcome, ..Default::default() };
            to.ask(&SettleRecordsRequest { group_id: format!("{}-workers", at.group), records: vec![record] });
        }),
    ]
}

fn share_fetch(at: &Place) -> ShareFetchRequest {
    let partitions = vec![share_fetch_request::FetchPartition::default()];
    ShareFetchRequest {
        group_id: Some(share_group(at)),
        member_id: Some("member".to_owned()),
        max_records: 1,
        topics: vec![share_fetch_request::FetchTopic { topic_id: at.topic_id, partitions }],
        ..Default::default()
    }
}

/// Transactional ids are named as groups are, so that rules for the beginning of a name fit.
fn transactions<A: Ask>() -> Vec<Question<A>> {
    vec![
        about("transactional", ApiKey::FindCoordinator, &[DESCRIBE_TRANSACTION], |to, at| {
            to.ask(&FindCoordinatorRequest { key_type: 1, ..coordinator(at) });
        }),
        about("transactional", ApiKey::InitProducerId, &[WRITE_TRANSACTION], |to, at| {
            to.ask(&InitProducerIdRequest {
                transactional_id: Some(at.group.clone()),
                transaction_timeout_ms: 60_000,
                ..Default::default()
            });
        }),
        // From version 4 on, only brokers use it.
        question(ApiKey::AddPartitionsToTxn, &[need!(CLUSTER_WIDE, ClusterAction Cluster)], |to, at| {
            let topics = vec![AddPartitionsToTxnTopic { name: at.topic.clone(), partitions: vec![0] }];
            let transactional_id = at.group.clone();
            let transaction = AddPartitionsToTxnTransaction { transactional_id, topics, ..Default::default() };
            to.ask(&AddPartitionsToTxnRequest { transactions: vec![transaction], ..Default::default() });
        }),
        question(ApiKey::AddOffsetsToTxn, &[WRITE_TRANSACTION, READ_GROUP], |to, at| {
            let (transactional_id, group_id) = (at.group.clone(), at.group.clone());
            to.ask(&AddOffsetsToTxnRequest { transactional_id, group_id, ..Default::default() });
        }),
        question(ApiKey::TxnOffsetCommit, &[WRITE_TRANSACTION, READ_GROUP, READ_TOPIC], |to, at| {
            let (name, topic_id) = by_id(at, 6);
            let partitions = vec![TxnOffsetCommitRequestPartition::default()];
            let topics = vec![TxnOffsetCommitRequestTopic { name, topic_id, partitions }];
            let (transactional_id, group_id) = (at.group.clone(), at.group.clone());
            to.ask(&TxnOffsetCommitRequest { transactional_id, group_id, topics, ..Default::default() });
        }),
        question(ApiKey::EndTxn, &[WRITE_TRANSACTION], |to, at| {
            to.ask(&EndTxnRequest { transactional_id: at.group.clone(), ..Default::default() });
        }),
        question(ApiKey::WriteTxnMarkers, &[need!(CLUSTER_WIDE, Alter Cluster, ClusterAction Cluster)], |to, at| {
            let topics = vec![WritableTxnMarkerTopic { name: at.topic.clone(), partition_indexes: vec![99] }];
            to.ask(&WriteTxnMarkersRequest { markers: vec![WritableTxnMarker { topics, ..Default::default() }] });
        }),
        question(ApiKey::DescribeTransactions, &[DESCRIBE_TRANSACTION], |to, at| {
            to.ask(&DescribeTransactionsRequest { transactional_ids: vec![at.group.clone()] });
        }),
        question(ApiKey::ListTransactions, &[], |to, _| to.ask(&ListTransactionsRequest::default())),
    ]
}

fn groups<A: Ask>() -> Vec<Question<A>> {
    vec![
        question(ApiKey::FindCoordinator, &[DESCRIBE_GROUP], |to, at| to.ask(&coordinator(at))),
        question(ApiKey::OffsetCommit, &[READ_GROUP, READ_TOPIC], |to, at| to.ask(&commit(at))),
        question(ApiKey::OffsetFetch, &[DESCRIBE_GROUP, DESCRIBE_TOPIC], |to, at| to.ask(&committed(at))),
        question(ApiKey::JoinGroup, &[READ_GROUP], |to, at| {
            // The session timeout is too short, so nobody joins.
            to.ask(&JoinGroupRequest { group_id: at.group.clone(), session_timeout_ms: 1, ..Default::default() });
        }),
        question(ApiKey::SyncGroup, &[READ_GROUP], |to, at| {
            let (protocol_type, protocol_name) =
                (by_version(at, 5, "consumer".to_owned()).1, by_version(at, 5, "range".to_owned()).1);
            let (group_id, member_id) = (at.group.clone(), "nobody".to_owned());
            to.ask(&SyncGroupRequest { group_id, member_id, protocol_type, protocol_name, ..Default::default() });
        }),
        question(ApiKey::Heartbeat, &[READ_GROUP], |to, at| {
            to.ask(&HeartbeatRequest {
                group_id: at.group.clone(),
                member_id: "nobody".to_owned(),
                ..Default::default()
            });
        }),
        question(ApiKey::LeaveGroup, &[READ_GROUP], |to, at| {
            let (member_id, members) = by_version(at, 3, "nobody".to_owned());
            let member = |member_id| MemberIdentity { member_id, ..Default::default() };
            to.ask(&LeaveGroupRequest {
                group_id: at.group.clone(),
                member_id: member_id.unwrap_or_default(),
                members: members.into_iter().map(member).collect(),
            });
        }),
        question(ApiKey::DescribeGroups, &[DESCRIBE_GROUP], |to, at| {
            to.ask(&DescribeGroupsRequest { groups: vec![at.group.clone()], ..Default::default() });
        }),
        question(ApiKey::ListGroups, &[], |to, _| to.ask(&ListGroupsRequest::default())),
        question(ApiKey::ConsumerGroupHeartbeat, &[READ_GROUP, DESCRIBE_TOPIC], |to, at| {
            to.ask(&consumer_heartbeat(at))
        }),
        question(ApiKey::ConsumerGroupDescribe, &[DESCRIBE_GROUP], |to, at| {
            to.ask(&ConsumerGroupDescribeRequest { group_ids: vec![at.group.clone()], ..Default::default() });
        }),
        question(ApiKey::ShareGroupHeartbeat, &[READ_GROUP, DESCRIBE_TOPIC], |to, at| {
            to.ask(&ShareGroupHeartbeatRequest {
                group_id: at.group.clone(),
                member_id: "nobody".to_owned(),
                member_epoch: 5,
                subscribed_topic_names: Some(vec![at.topic.clone()]),
                ..Default::default()
            });
        }),
        question(ApiKey::ShareGroupDescribe, &[DESCRIBE_GROUP], |to, at| {
            to.ask(&ShareGroupDescribeRequest { group_ids: vec![at.group.clone()], ..Default::default() });
        }),
        question(ApiKey::DescribeShareGroupOffsets, &[DESCRIBE_GROUP, DESCRIBE_TOPIC], |to, at| {
            let topics =
                vec![DescribeShareGroupOffsetsRequestTopic { topic_name: at.topic.clone(), partitions: vec![0] }];
            let group = DescribeShareGroupOffsetsRequestGroup { group_id: share_group(at), topics: Some(topics) };
            to.ask(&DescribeShareGroupOffsetsRequest { groups: vec![group] });
        }),
        question(ApiKey::AlterShareGroupOffsets, &[READ_GROUP, READ_TOPIC], |to, at| {
            let partitions = vec![AlterShareGroupOffsetsRequestPartition { partition_index: 0, start_offset: 0 }];
            let topics = vec![AlterShareGroupOffsetsRequestTopic { topic_name: at.topic.clone(), partitions }];
            to.ask(&AlterShareGroupOffsetsRequest { group_id: share_group(at), topics, ..Default::default() });
        }),
        // The previous question has created the group.
        question(ApiKey::DeleteShareGroupOffsets, &[need!(GROUP, Delete Group), READ_TOPIC], |to, at| {
            let topics = vec![DeleteShareGroupOffsetsRequestTopic { topic_name: at.topic.clone() }];
            to.ask(&DeleteShareGroupOffsetsRequest { group_id: share_group(at), topics });
        }),
        question(ApiKey::OffsetDelete, &[need!(GROUP, Delete Group), READ_TOPIC], |to, at| {
            let partitions = vec![OffsetDeleteRequestPartition { partition_index: 0 }];
            let topics = vec![OffsetDeleteRequestTopic { name: at.topic.clone(), partitions }];
            to.ask(&OffsetDeleteRequest { group_id: at.group.clone(), topics });
        }),
        question(ApiKey::DeleteGroups, &[need!(GROUP, Delete Group)], |to, at| {
            // Another group, which does not exist.
            to.ask(&DeleteGroupsRequest { groups_names: vec![format!("{}-none", at.group)] });
        }),
    ]
}

fn settings<A: Ask>() -> Vec<Question<A>> {
    vec![
        about("topic", ApiKey::DescribeConfigs, &[need!(TOPIC, DescribeConfigs Topic)], |to, at| {
            to.ask(&described(2, &at.topic))
        }),
        about("group", ApiKey::DescribeConfigs, &[need!(GROUP, DescribeConfigs Group)], |to, at| {
            to.ask(&described(32, &at.group))
        }),
        about("broker", ApiKey::DescribeConfigs, &[need!(CLUSTER_WIDE, DescribeConfigs Cluster)], |to, _| {
            to.ask(&described(4, "1"))
        }),
        about("topic", ApiKey::AlterConfigs, &[need!(TOPIC, AlterConfigs Topic)], |to, at| {
            to.ask(&altered(2, &at.topic))
        }),
        about("group", ApiKey::AlterConfigs, &[need!(GROUP, AlterConfigs Group)], |to, at| {
            to.ask(&altered(32, &at.group))
        }),
        about("broker", ApiKey::AlterConfigs, &[need!(CLUSTER_WIDE, AlterConfigs Cluster)], |to, _| {
            to.ask(&altered(4, ""))
        }),
        about("topic", ApiKey::IncrementalAlterConfigs, &[need!(TOPIC, AlterConfigs Topic)], |to, at| {
            to.ask(&changed(2, &at.topic))
        }),
        about("group", ApiKey::IncrementalAlterConfigs, &[need!(GROUP, AlterConfigs Group)], |to, at| {
            to.ask(&changed(32, &at.group))
        }),
        about("broker", ApiKey::IncrementalAlterConfigs, &[need!(CLUSTER_WIDE, AlterConfigs Cluster)], |to, _| {
            to.ask(&changed(4, ""))
        }),
        question(ApiKey::ListConfigResources, &[need!(CLUSTER_WIDE, DescribeConfigs Cluster)], |to, _| {
            to.ask(&ListConfigResourcesRequest::default());
        }),
    ]
}

fn cluster<A: Ask>() -> Vec<Question<A>> {
    vec![
        question(ApiKey::DescribeLogDirs, &[DESCRIBE_CLUSTER], |to, _| {
            to.ask(&DescribeLogDirsRequest { topics: Some(Vec::new()) });
        }),
        question(ApiKey::AlterReplicaLogDirs, &[ALTER_CLUSTER], |to, at| {
            use alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
            let topics = vec![AlterReplicaLogDirTopic { name: at.topic.clone(), partitions: vec![0] }];
            to.ask(&AlterReplicaLogDirsRequest {
                dirs: vec![AlterReplicaLogDir { path: "/other".to_owned(), topics }],
            });
        }),
        question(ApiKey::ElectLeaders, &[ALTER_CLUSTER], |to, at| {
            let topic = elect_leaders_request::TopicPartitions { topic: at.topic.clone(), partitions: vec![0] };
            to.ask(&ElectLeadersRequest {
                topic_partitions: Some(vec![topic]),
                timeout_ms: 5000,
                ..Default::default()
            });
        }),
        question(ApiKey::AlterPartitionReassignments, &[ALTER_CLUSTER], |to, at| {
            let partitions = vec![ReassignablePartition { partition_index: 0, replicas: None }];
            let topics = vec![ReassignableTopic { name: at.topic.clone(), partitions }];
            to.ask(&AlterPartitionReassignmentsRequest { topics, timeout_ms: 5000, ..Default::default() });
        }),
        question(ApiKey::ListPartitionReassignments, &[DESCRIBE_CLUSTER], |to, _| {
            to.ask(&ListPartitionReassignmentsRequest { topics: None, timeout_ms: 5000 });
        }),
        question(ApiKey::DescribeQuorum, &[DESCRIBE_CLUSTER], |to, _| {
            let partitions = vec![describe_quorum_request::PartitionData { partition_index: 0 }];
            let topic = describe_quorum_request::TopicData { topic_name: "__cluster_metadata".to_owned(), partitions };
            to.ask(&DescribeQuorumRequest { topics: vec![topic] });
        }),
        question(ApiKey::DescribeNodes, &[DESCRIBE_CLUSTER], |to, _| to.ask(&DescribeNodesRequest::default())),
        question(ApiKey::AlterNodes, &[ALTER_CLUSTER], |to, _| {
            to.ask(&AlterNodesRequest { operation: NodeOperation::Undrain.number(), node_id: 1, ..Default::default() });
        }),
        question(
            ApiKey::AlterSubscriptions,
            &[need!(GROUP, AlterConfigs Group), READ_GROUP, READ_TOPIC, WRITE_TOPIC],
            |to, at| {
                let letters = format!("{}-letters", at.topic);
                let settings =
                    [("topics", at.topic.as_str()), ("dead_letter", &letters), ("url", "http://unlisted.invalid")];
                let setting = |(name, value): (&str, &str)| alter_subscriptions_request::AlteredSetting {
                    name: name.to_owned(),
                    value: Some(value.to_owned()),
                };
                to.ask(&AlterSubscriptionsRequest {
                    name: at.group.clone(),
                    settings: settings.map(setting).into(),
                    ..Default::default()
                });
            },
        ),
        question(ApiKey::DescribeSubscriptions, &[DESCRIBE_GROUP], |to, at| {
            let names = Some(vec![at.group.clone()]);
            to.ask(&DescribeSubscriptionsRequest { names, include_partitions: true, include_dependents: false });
        }),
        about("dependents", ApiKey::DescribeSubscriptions, &[DESCRIBE_CLUSTER], |to, _| {
            to.ask(&DescribeSubscriptionsRequest { include_dependents: true, ..Default::default() });
        }),
        question(ApiKey::DescribeRemoteStorage, &[DESCRIBE_TOPIC], |to, at| {
            to.ask(&DescribeRemoteStorageRequest { topics: Some(vec![at.topic.clone()]), include_bucket: false });
        }),
        about("bucket", ApiKey::DescribeRemoteStorage, &[DESCRIBE_CLUSTER], |to, _| {
            to.ask(&DescribeRemoteStorageRequest { topics: Some(Vec::new()), include_bucket: true });
        }),
        question(ApiKey::DescribeEvents, &[DESCRIBE_CLUSTER], |to, _| {
            to.ask(&DescribeEventsRequest { max_events: 1, ..Default::default() });
        }),
        question(ApiKey::RestoreBackup, &[ALTER_CLUSTER], |to, _| {
            to.ask(&RestoreBackupRequest {
                operation: highwater_client::internal::RestoreOperation::Verify as i8,
                ..Default::default()
            })
        }),
        question(ApiKey::AlterMirrors, &[ALTER_CLUSTER], |to, _| to.ask(&AlterMirrorsRequest::default())),
        question(ApiKey::DescribeMirrors, &[DESCRIBE_CLUSTER], |to, _| to.ask(&DescribeMirrorsRequest::default())),
        question(ApiKey::AlterLimits, &[ALTER_CLUSTER], |to, _| to.ask(&AlterLimitsRequest::default())),
        question(ApiKey::DescribeLimits, &[], |to, _| to.ask(&DescribeLimitsRequest::default())),
        question(ApiKey::UpdateFeatures, &[ALTER_CLUSTER], |to, _| {
            let unknown = FeatureUpdateKey { feature: "none".to_owned(), max_version_level: 1, ..Default::default() };
            to.ask(&UpdateFeaturesRequest { timeout_ms: 5000, feature_updates: vec![unknown], ..Default::default() });
        }),
        question(ApiKey::UnregisterBroker, &[ALTER_CLUSTER], |to, _| {
            to.ask(&UnregisterBrokerRequest { broker_id: 99 })
        }),
        question(ApiKey::DescribeUserScramCredentials, &[DESCRIBE_CLUSTER], |to, _| {
            to.ask(&DescribeUserScramCredentialsRequest { users: None });
        }),
        question(ApiKey::AlterUserScramCredentials, &[ALTER_CLUSTER], |to, _| {
            let deletions = vec![ScramCredentialDeletion { name: "nobody".to_owned(), mechanism: 1 }];
            to.ask(&AlterUserScramCredentialsRequest { deletions, ..Default::default() });
        }),
        question(ApiKey::DescribeIdentity, &[], |to, _| to.ask(&DescribeIdentityRequest::default())),
        question(ApiKey::EndSessions, &[ALTER_CLUSTER], |to, _| to.ask(&EndSessionsRequest::default())),
        question(ApiKey::DescribeActivity, &[DESCRIBE_CLUSTER], |to, _| to.ask(&DescribeActivityRequest::default())),
        question(ApiKey::DescribeSizes, &[], |to, _| to.ask(&DescribeSizesRequest::default())),
        question(ApiKey::DescribeLoad, &[DESCRIBE_CLUSTER], |to, _| to.ask(&DescribeLoadRequest::default())),
        question(ApiKey::ImportUsers, &[ALTER_CLUSTER], |to, _| to.ask(&ImportUsersRequest::default())),
        question(ApiKey::RotatePassword, &[ALTER_CLUSTER], |to, _| to.ask(&RotatePasswordRequest::default())),
        question(ApiKey::AlterUserGroups, &[ALTER_CLUSTER], |to, _| to.ask(&AlterUserGroupsRequest::default())),
        question(ApiKey::DescribeUserGroups, &[DESCRIBE_CLUSTER], |to, _| {
            to.ask(&DescribeUserGroupsRequest::default())
        }),
        question(ApiKey::DescribeClientQuotas, &[need!(CLUSTER_WIDE, DescribeConfigs Cluster)], |to, _| {
            to.ask(&DescribeClientQuotasRequest::default());
        }),
        question(ApiKey::AlterClientQuotas, &[need!(CLUSTER_WIDE, AlterConfigs Cluster)], |to, _| {
            let entity = vec![EntityData { entity_type: "user".to_owned(), entity_name: Some("nobody".to_owned()) }];
            let ops = vec![OpData { key: "producer_byte_rate".to_owned(), value: 1000.0, remove: false }];
            to.ask(&AlterClientQuotasRequest { entries: vec![EntryData { entity, ops }], validate_only: true });
        }),
    ]
}

fn topics<A: Ask>() -> Vec<Question<A>> {
    vec![
        question(ApiKey::CreateTopics, &[need!(TOPIC, Create Topic, Create Cluster)], |to, at| {
            let name = format!("{}-new", at.topic);
            let topic = CreatableTopic { name, num_partitions: 1, replication_factor: 1, ..Default::default() };
            to.ask(&CreateTopicsRequest { topics: vec![topic], timeout_ms: 5000, validate_only: at.version > 0 });
        }),
        question(ApiKey::CreatePartitions, &[need!(TOPIC, Alter Topic)], |to, at| {
            let topic = CreatePartitionsTopic { name: at.topic.clone(), count: 9, ..Default::default() };
            to.ask(&CreatePartitionsRequest { topics: vec![topic], timeout_ms: 5000, validate_only: true });
        }),
        question(ApiKey::DeleteRecords, &[need!(TOPIC, Delete Topic)], |to, at| {
            let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset: 0 }];
            let topics = vec![DeleteRecordsTopic { name: at.topic.clone(), partitions }];
            to.ask(&DeleteRecordsRequest { topics, timeout_ms: 5000 });
        }),
        question(ApiKey::DeleteTopics, &[need!(TOPIC, Delete Topic, Delete Cluster)], |to, at| {
            let (old, new) = by_version(at, 6, at.topic.clone());
            let topics = new.map(|name| DeleteTopicState { name: Some(name), topic_id: Uuid::nil() });
            to.ask(&DeleteTopicsRequest {
                topics: topics.into_iter().collect(),
                topic_names: old.into_iter().collect(),
                timeout_ms: 5000,
            });
        }),
    ]
}

/// Returns a value for the field of older versions, or for the one that replaced it.
fn by_version<T>(at: &Place, first_new: i16, value: T) -> (Option<T>, Option<T>) {
    if at.version < first_new { (Some(value), None) } else { (None, Some(value)) }
}

/// Returns the topic's name, or its id if the version has ids.
fn by_id(at: &Place, first_new: i16) -> (String, Uuid) {
    let (name, id) = (by_version(at, first_new, at.topic.clone()).0, by_version(at, first_new, at.topic_id).1);
    (name.unwrap_or_default(), id.unwrap_or_default())
}

fn coordinator(at: &Place) -> FindCoordinatorRequest {
    let (key, coordinator_keys) = by_version(at, 4, at.group.clone());
    let (key, coordinator_keys) = (key.unwrap_or_default(), coordinator_keys.into_iter().collect());
    FindCoordinatorRequest { key, coordinator_keys, ..Default::default() }
}

fn metadata(at: &Place) -> MetadataRequest {
    let topic = MetadataRequestTopic { name: Some(at.topic.clone()), ..Default::default() };
    MetadataRequest { topics: Some(vec![topic]), allow_auto_topic_creation: at.version < 4, ..Default::default() }
}

fn topic_partitions(at: &Place) -> DescribeTopicPartitionsRequest {
    let topics = vec![describe_topic_partitions_request::TopicRequest { name: at.topic.clone() }];
    DescribeTopicPartitionsRequest { topics, response_partition_limit: 10, cursor: None }
}

fn describe_cluster() -> DescribeClusterRequest {
    DescribeClusterRequest { include_cluster_authorized_operations: true, ..Default::default() }
}

/// A rule without a name, which no broker accepts.
fn bad_rule() -> AclCreation {
    let (resource_type, resource_pattern_type, operation, permission_type) = (2, 3, 3, 3);
    let (principal, host) = ("User:nobody".to_owned(), WILDCARD.to_owned());
    AclCreation {
        resource_type,
        resource_name: String::new(),
        resource_pattern_type,
        principal,
        host,
        operation,
        permission_type,
    }
}

/// A filter that finds nothing.
fn no_rule() -> DeleteAclsFilter {
    DeleteAclsFilter {
        resource_type_filter: 2,
        resource_name_filter: Some("none".to_owned()),
        pattern_type_filter: 3,
        principal_filter: Some("User:nobody".to_owned()),
        host_filter: None,
        operation: 1,
        permission_type: 1,
    }
}

fn describe_acls() -> DescribeAclsRequest {
    DescribeAclsRequest {
        resource_type_filter: 2,
        resource_name_filter: Some("none".to_owned()),
        pattern_type_filter: 3,
        principal_filter: Some("User:nobody".to_owned()),
        host_filter: None,
        operation: 1,
        permission_type: 1,
    }
}

fn produce(at: &Place, is_transactional: bool) -> ProduceRequest {
    let mut batch = BatchBuilder::new(Compression::None);
    if is_transactional {
        batch = batch.producer(1, 0, 0).transactional();
    }
    batch.push(&Record::new(Some("k"), Some("v"), 0));
    let partition_data = vec![PartitionProduceData { index: 0, records: Some(batch.build().expect("a batch")) }];
    let (name, topic_id) = by_id(at, 13);
    let topic_data = vec![TopicProduceData { name, topic_id, partition_data }];
    // It begins as the group does, so that rules for the beginning of its name fit.
    let transactional_id = is_transactional.then(|| at.group.clone());
    ProduceRequest { transactional_id, acks: if is_transactional { -1 } else { 1 }, timeout_ms: 5000, topic_data }
}

fn fetch(at: &Place) -> FetchRequest {
    let partitions = vec![FetchPartition {
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
        log_start_offset: -1,
        partition_max_bytes: 1000,
        ..Default::default()
    }];
    let (topic, topic_id) = by_id(at, 13);
    let topics = vec![FetchTopic { topic, topic_id, partitions }];
    FetchRequest { replica_id: -1, max_bytes: 1000, session_epoch: -1, topics, ..Default::default() }
}

fn list_offsets(at: &Place) -> ListOffsetsRequest {
    let partitions = vec![ListOffsetsPartition { current_leader_epoch: -1, timestamp: -2, ..Default::default() }];
    let topics = vec![ListOffsetsTopic { name: at.topic.clone(), partitions }];
    ListOffsetsRequest { replica_id: -1, topics, ..Default::default() }
}

fn offset_for_leader_epoch(at: &Place) -> OffsetForLeaderEpochRequest {
    let partitions = vec![OffsetForLeaderPartition { partition: 0, current_leader_epoch: -1, leader_epoch: 0 }];
    let topics = vec![OffsetForLeaderTopic { topic: at.topic.clone(), partitions }];
    OffsetForLeaderEpochRequest { replica_id: -1, topics }
}

/// Commits an offset without a member, as tools do.
pub fn commit(at: &Place) -> OffsetCommitRequest {
    let partitions = vec![OffsetCommitRequestPartition {
        committed_leader_epoch: -1,
        committed_metadata: Some(String::new()),
        ..Default::default()
    }];
    let (name, topic_id) = by_id(at, 10);
    let topics = vec![OffsetCommitRequestTopic { name, topic_id, partitions }];
    OffsetCommitRequest { group_id: at.group.clone(), generation_id_or_member_epoch: -1, topics, ..Default::default() }
}

fn committed(at: &Place) -> OffsetFetchRequest {
    if at.version < 8 {
        let topics = Some(vec![OffsetFetchRequestTopic { name: at.topic.clone(), partition_indexes: vec![0] }]);
        return OffsetFetchRequest { group_id: at.group.clone(), topics, ..Default::default() };
    }
    let (name, topic_id) = by_id(at, 10);
    let topics = Some(vec![OffsetFetchRequestTopics { name, topic_id, partition_indexes: vec![0] }]);
    let group = OffsetFetchRequestGroup { group_id: at.group.clone(), member_epoch: -1, topics, ..Default::default() };
    OffsetFetchRequest { groups: vec![group], ..Default::default() }
}

/// A heartbeat of an unknown member.
fn share_group(at: &Place) -> String {
    format!("{}-share", at.group)
}

fn consumer_heartbeat(at: &Place) -> ConsumerGroupHeartbeatRequest {
    ConsumerGroupHeartbeatRequest {
        group_id: at.group.clone(),
        member_id: "nobody".to_owned(),
        member_epoch: 5,
        rebalance_timeout_ms: 5000,
        subscribed_topic_names: Some(vec![at.topic.clone()]),
        topic_partitions: Some(Vec::<TopicPartitions>::new()),
        ..Default::default()
    }
}

fn described(resource_type: i8, name: &str) -> DescribeConfigsRequest {
    let configuration_keys = Some(vec!["none".to_owned()]);
    let resource = DescribeConfigsResource { resource_type, resource_name: name.to_owned(), configuration_keys };
    DescribeConfigsRequest { resources: vec![resource], ..Default::default() }
}

fn altered(resource_type: i8, name: &str) -> AlterConfigsRequest {
    let (resource_name, configs) = (name.to_owned(), Vec::new());
    let resource = alter_configs_request::AlterConfigsResource { resource_type, resource_name, configs };
    AlterConfigsRequest { resources: vec![resource], validate_only: true }
}

fn changed(resource_type: i8, name: &str) -> IncrementalAlterConfigsRequest {
    let (resource_name, configs) = (name.to_owned(), Vec::new());
    let resource = incremental_alter_configs_request::AlterConfigsResource { resource_type, resource_name, configs };
    IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: true }
}
