//! Replicas and data directories that wait for an operator. Only Highwater reports them.

use highwater_protocol::message::describe_nodes_response::DescribedReplica;

use crate::TopicPartition;

/// A replica that does not work, and may not until an operator acts.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct UnusableReplica {
    /// The partition.
    pub partition: TopicPartition,
    /// The node of the replica.
    pub node: i32,
    /// What is wrong with the replica.
    pub fault: ReplicaFault,
}

/// What is wrong with a replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ReplicaFault {
    /// The replica's log is damaged, or its disk has failed or is full.
    Offline,
    /// The replica's committed records differ from those of the leader.
    Conflict,
    /// The replica's node has a new data directory, and the remaining replicas do not form a majority.
    Replaced,
}

/// Why a node does not run with its data directory.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum NodeRefusal {
    /// The directory is an old copy.
    OldCopy,
    /// The cluster has continued without records that the directory may have.
    Conflict,
    /// The controller does not accept the directory, for example because another one has replaced it.
    Excluded,
}

impl From<DescribedReplica> for UnusableReplica {
    fn from(replica: DescribedReplica) -> Self {
        let fault = match replica.state.as_str() {
            "conflict" => ReplicaFault::Conflict,
            "replaced" => ReplicaFault::Replaced,
            _ => ReplicaFault::Offline,
        };
        Self { partition: TopicPartition::new(replica.topic, replica.partition), node: replica.node_id, fault }
    }
}

impl NodeRefusal {
    pub(super) fn from_name(name: &str) -> Option<Self> {
        match name {
            "" => None,
            "old_copy" => Some(Self::OldCopy),
            "conflict" => Some(Self::Conflict),
            _ => Some(Self::Excluded),
        }
    }
}
