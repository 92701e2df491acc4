//! What each API key needs, and the error that a client gets without it.
//!
//! Each handler asks on its own, because only it can name what the client may not use in its response. It asks before it
//! checks anything else, so that errors reveal nothing either. [`Rights`] is the only way to a partition, and a debug build
//! panics if a handler responds without having asked, or asks for something that is missing in [`needs`].

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use highwater_core::controller::image::{Image, Topic};
use highwater_core::controller::topics::is_internal;
use highwater_core::data::DataMachine;
use highwater_node::{Partition, Replica};
use highwater_protocol::acl::{Operation, ResourceType};
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use uuid::Uuid;

use crate::api::{RequestContext, RequestParts};
use crate::security::Access;
use crate::security::access::Resource;

/// Returns what a key needs: each operation with the type of its resource. Some need only one of them, which its handler
/// knows.
fn needs(key: ApiKey) -> &'static [(Operation, ResourceType)] {
    use Operation::{
        Alter, AlterConfigs, ClusterAction, Create, Delete, Describe, DescribeConfigs, IdempotentWrite, Read, Write,
    };
    use ResourceType::{Cluster, Group, Topic, TransactionalId};
    match key {
        ApiKey::ApiVersions | ApiKey::SaslHandshake | ApiKey::SaslAuthenticate | ApiKey::DescribeCluster => &[],
        ApiKey::Produce => &[(Write, Topic), (Write, TransactionalId)],
        ApiKey::Fetch => &[(Read, Topic), (ClusterAction, Cluster)],
        ApiKey::ListOffsets | ApiKey::OffsetForLeaderEpoch | ApiKey::DescribeTopicPartitions | ApiKey::DescribeLags => {
            &[(Describe, Topic)]
        }
        ApiKey::Metadata => &[(Describe, Topic), (Create, Topic), (Create, Cluster)],
        ApiKey::DescribeProducers => &[(Read, Topic)],
        ApiKey::CreateTopics => &[(Create, Cluster), (Create, Topic), (DescribeConfigs, Topic)],
        ApiKey::DeleteTopics => &[(Delete, Topic), (Delete, Cluster), (Describe, Topic)],
        ApiKey::DeleteRecords => &[(Delete, Topic)],
        ApiKey::CreatePartitions => &[(Alter, Topic)],
        ApiKey::InitProducerId => &[(Write, TransactionalId), (IdempotentWrite, Cluster), (Write, Topic)],
        ApiKey::DescribeConfigs => &[(DescribeConfigs, Topic), (DescribeConfigs, Group), (DescribeConfigs, Cluster)],
        ApiKey::AlterConfigs | ApiKey::IncrementalAlterConfigs => {
            &[(AlterConfigs, Topic), (AlterConfigs, Group), (AlterConfigs, Cluster)]
        }
        ApiKey::ListConfigResources | ApiKey::DescribeClientQuotas => &[(DescribeConfigs, Cluster)],
        ApiKey::AlterClientQuotas => &[(AlterConfigs, Cluster)],
        ApiKey::DescribeAcls
        | ApiKey::DescribeUserScramCredentials
        | ApiKey::DescribeLogDirs
        | ApiKey::ListPartitionReassignments
        | ApiKey::DescribeNodes
        | ApiKey::DescribeEvents
        | ApiKey::DescribeQuorum => &[(Describe, Cluster)],
        ApiKey::CreateAcls
        | ApiKey::DeleteAcls
        | ApiKey::AlterUserScramCredentials
        | ApiKey::AlterReplicaLogDirs
        | ApiKey::ElectLeaders
        | ApiKey::AlterPartitionReassignments
        | ApiKey::UpdateFeatures
        | ApiKey::AlterNodes
        | ApiKey::UnregisterBroker => &[(Alter, Cluster)],
        ApiKey::JoinGroup | ApiKey::Heartbeat | ApiKey::LeaveGroup | ApiKey::SyncGroup => &[(Read, Group)],
        ApiKey::OffsetCommit | ApiKey::ShareFetch | ApiKey::ShareAcknowledge | ApiKey::AlterShareGroupOffsets => {
            &[(Read, Group), (Read, Topic)]
        }
        ApiKey::OffsetFetch
        | ApiKey::ConsumerGroupDescribe
        | ApiKey::ShareGroupDescribe
        | ApiKey::DescribeShareGroupOffsets => &[(Describe, Group), (Describe, Topic)],
        ApiKey::OffsetDelete | ApiKey::DeleteShareGroupOffsets => &[(Delete, Group), (Read, Topic)],
        ApiKey::ConsumerGroupHeartbeat | ApiKey::ShareGroupHeartbeat => &[(Read, Group), (Describe, Topic)],
        ApiKey::FindCoordinator => &[(Describe, Group), (Describe, TransactionalId)],
        ApiKey::DescribeGroups => &[(Describe, Group)],
        ApiKey::ListGroups => &[(Describe, Cluster), (Describe, Group)],
        ApiKey::DeleteGroups => &[(Delete, Group)],
        ApiKey::AddPartitionsToTxn => &[(Write, TransactionalId), (Write, Topic), (ClusterAction, Cluster)],
        ApiKey::AddOffsetsToTxn => &[(Write, TransactionalId), (Read, Group)],
        ApiKey::WriteTxnMarkers => &[(Alter, Cluster), (ClusterAction, Cluster)],
        ApiKey::EndTxn => &[(Write, TransactionalId)],
        ApiKey::TxnOffsetCommit => &[(Write, TransactionalId), (Read, Group), (Read, Topic)],
        ApiKey::DescribeTransactions => &[(Describe, TransactionalId), (Describe, Topic)],
        ApiKey::ListTransactions => &[(Describe, TransactionalId)],
    }
}

/// Notes in debug builds whether a request's handler has asked what the client may do.
#[derive(Clone)]
pub(crate) struct RightsChecked(Option<Arc<AtomicBool>>);

impl RightsChecked {
    pub(crate) fn not_yet() -> Self {
        Self(cfg!(debug_assertions).then(Arc::default))
    }

    fn note(&self) {
        if let Some(rights_checked) = &self.0 {
            rights_checked.store(true, Ordering::Relaxed);
        }
    }

    /// Panics if a handler responds before it has asked.
    pub(crate) fn check(&self, key: ApiKey) {
        if let Some(rights_checked) = &self.0 {
            assert!(
                rights_checked.load(Ordering::Relaxed) || needs(key).is_empty(),
                "{} asks for no rights",
                key.name()
            );
        }
    }
}

/// Says which right a client lacks.
pub(crate) fn missing_right(operation: Operation) -> String {
    format!("the client lacks the right {operation}")
}

/// What a client may do, as of one image.
#[derive(Clone, Copy)]
pub(crate) struct Rights<'a> {
    pub(crate) context: &'a RequestContext,
    pub(crate) image: &'a Image,
}

impl RequestContext {
    /// Returns what the client may do, for a handler that asks for many resources, or perhaps for none.
    pub(crate) fn rights<'a>(&'a self, image: &'a Image) -> Rights<'a> {
        self.rights_checked.note();
        Rights { context: self, image }
    }

    /// Checks that the client may do this. The denial of something that it asked for by name is reported.
    pub(crate) fn require(&self, operation: Operation, resource: Resource<'_>) -> Result<(), ErrorCode> {
        self.rights_checked.note();
        if !self.is_limited && !self.shell.config.security.reports_only {
            return Ok(());
        }
        self.rights(&self.shell.image()).require(operation, resource)
    }
}

impl Rights<'_> {
    /// Checks that the client may do this. The denial of something that it asked for by name is reported.
    pub(crate) fn require(&self, operation: Operation, resource: Resource<'_>) -> Result<(), ErrorCode> {
        self.check_listed(operation, resource);
        let shell = &self.context.shell;
        self.context.requester().require(&shell.authorizer, &shell.audit, self.image, operation, resource)
    }

    /// Whether the client may do this with something that it did not name, and that is left out otherwise.
    pub(crate) fn may(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.check_listed(operation, resource);
        self.decide(operation, resource) == Access::Allowed
    }

    /// Whether the client may do this with at least one topic, existing or not.
    pub(crate) fn may_with_any_topic(&self, operation: Operation) -> bool {
        let RequestParts { shell, session, .. } = &**self.context;
        !self.context.is_limited || shell.authorizer.allows_any(self.image, session, operation, ResourceType::Topic)
    }

    /// Returns the operations that the client may do with a resource, one bit for each of Kafka's. There are none if the
    /// client may not see the resource.
    pub(crate) fn operations(&self, resource: Resource<'_>) -> i32 {
        let bit = |operation: &Operation| 1 << operation.number();
        let is_allowed = |operation: &Operation| self.decide(*operation, resource) == Access::Allowed;
        match self.context.is_limited {
            false => resource.operations(),
            true if !is_allowed(&Operation::Describe) => 0,
            true => Operation::ALL.iter().filter(|one| is_allowed(one)).map(bit).sum::<i32>() & resource.operations(),
        }
    }

    /// Returns a partition of any topic, for reading.
    pub(crate) fn partition(
        &self,
        operation: Operation,
        name: &str,
        id: Uuid,
        partition: i32,
    ) -> Result<Arc<dyn Partition>, ErrorCode> {
        let topic = self.topic(operation, name, id, partition)?;
        self.context.shell.node.partition(topic.id, partition).ok_or(ErrorCode::NotLeaderOrFollower)
    }

    /// Returns the replica of a partition that clients may write to. They never write to internal topics.
    pub(crate) fn replica(
        &self,
        operation: Operation,
        name: &str,
        id: Uuid,
        partition: i32,
    ) -> Result<Arc<Replica<DataMachine>>, ErrorCode> {
        let topic = self.topic(operation, name, id, partition)?;
        if is_internal(&topic.name) {
            return Err(ErrorCode::InvalidTopicException);
        }
        self.context.shell.node.data(topic.id, partition).ok_or(ErrorCode::NotLeaderOrFollower)
    }

    /// Finds a topic by its id, or by its name if the id is zero, and checks that it has the partition. Whether a name
    /// exists is a secret, an id is none.
    fn topic(&self, operation: Operation, name: &str, id: Uuid, partition: i32) -> Result<&Arc<Topic>, ErrorCode> {
        let topic = if id.is_nil() {
            self.require(operation, Resource::Topic(name))?;
            self.image.topic(name).ok_or(ErrorCode::UnknownTopicOrPartition)?
        } else {
            let topic = self.image.topic_by_id(id).ok_or(ErrorCode::UnknownTopicId)?;
            self.require(operation, Resource::Topic(&topic.name))?;
            topic
        };
        let is_known = usize::try_from(partition).is_ok_and(|partition| partition < topic.partitions.len());
        is_known.then_some(topic).ok_or(ErrorCode::UnknownTopicOrPartition)
    }

    fn check_listed(&self, operation: Operation, resource: Resource<'_>) {
        debug_assert!(
            needs(self.context.key).contains(&(operation, resource.kind())),
            "{} asks for {operation} on a {}, which its needs do not list",
            self.context.key.name(),
            resource.kind()
        );
    }

    fn decide(&self, operation: Operation, resource: Resource<'_>) -> Access {
        let RequestParts { shell, session, is_limited, .. } = &**self.context;
        if !is_limited {
            return Access::Allowed;
        }
        shell.authorizer.decide(self.image, session, operation, resource.kind(), resource.name())
    }
}
