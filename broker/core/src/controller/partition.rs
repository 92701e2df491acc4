//! Topics, partitions and replicas, as the image stores them.

use highwater_protocol::ids::{EntryId, Index, LeaderEpoch};
use uuid::Uuid;

use super::change::{Change, ChangedPartition, Kind, LogEndChange, PartitionChange, SoleVoterChange, TopicChange};

/// A topic.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Topic {
    /// Topic name.
    pub name: String,
    /// Topic id. A topic that is created again gets a new one.
    pub id: Uuid,
    /// Partitions, in the order of their numbers.
    pub partitions: Vec<Partition>,
    /// Number of replicas that each partition gets as soon as there are enough brokers; 0 if it keeps the replicas that
    /// it has.
    pub target_replicas: u32,
}

/// A partition.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Partition {
    /// Partition number.
    pub index: i32,
    /// The assigned replicas, the preferred leader first.
    pub replicas: Vec<ReplicaId>,
    /// Raft ids of those `replicas` that are not yet voters.
    pub joining: Vec<u64>,
    /// Replicas that are no longer assigned. They stay until they have left the Raft group.
    pub leaving: Vec<ReplicaId>,
    /// Raft ids of those `leaving` replicas whose disk is lost. They do not run and cannot come back.
    pub lost: Vec<u64>,
    /// Raft ids of the initial voters. The log of every later replica starts with the same ones.
    pub founders: Vec<u64>,
    /// During a reassignment: the nodes that had the replicas before it.
    pub reassigned_from: Vec<i32>,
    /// The log ends that withdrawn replicas have reported, one each.
    pub log_ends: Vec<LogEnd>,
    /// The only voter, after a majority had lost its page caches: the replica with the longest log.
    pub sole_voter: Option<SoleVoter>,
    /// Raft id of the replica that an operator has chosen as the only voter, until it has reported the end of its log;
    /// 0 for none.
    pub recovers_from: u64,
    /// Term in which the replica that an operator chose became the only voter; 0 if there was none. Logs that have not
    /// been in the Raft group since then may contain other records, and are ignored.
    pub recovered_in_term: u64,
}

/// The end of the log of a replica that has stopped voting after it lost its page cache. Acknowledged records may be
/// missing from this replica or from others.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogEnd {
    /// Raft id of the replica.
    pub raft_id: u64,
    /// The highest term that the replica knows.
    pub known_term: u64,
    /// Last entry of the replica's log.
    pub last: EntryId,
}

/// A replica that continues as the only voter of its Raft group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SoleVoter {
    /// Raft id of the replica.
    pub raft_id: u64,
    /// The sole voter's term, higher than all terms before.
    pub term: u64,
    /// The last entry of its log when it was chosen.
    pub last: EntryId,
}

/// A replica.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ReplicaId {
    /// Node id.
    pub node_id: i32,
    /// Raft id: the node id in the upper half, and in the lower half a number that is never used again.
    pub raft_id: u64,
}

impl ReplicaId {
    /// Returns the replica on a node with a number.
    pub fn new(node_id: i32, number: u32) -> Self {
        Self { node_id, raft_id: u64::from(node_id.unsigned_abs()) << 32 | u64::from(number) }
    }

    /// Returns the replica with a Raft id.
    pub fn from_raft_id(raft_id: u64) -> Self {
        Self { node_id: i32::try_from(raft_id >> 32).unwrap_or(i32::MAX), raft_id }
    }

    /// Returns the replica's number, which is unique in the cluster.
    pub fn number(self) -> u32 {
        u32::try_from(self.raft_id & u64::from(u32::MAX)).unwrap_or(0)
    }
}

impl Topic {
    pub(super) fn as_change(&self) -> TopicChange {
        TopicChange {
            name: self.name.clone(),
            id: self.id.as_bytes().to_vec(),
            partitions: self.partitions.iter().map(Partition::as_change).collect(),
            target_replicas: self.target_replicas,
        }
    }
}

impl Partition {
    /// Returns the nodes of the assigned replicas, the preferred leader first.
    pub fn nodes(&self) -> impl Iterator<Item = i32> {
        self.replicas.iter().map(|replica| replica.node_id)
    }

    /// Whether a replica is assigned to a node.
    pub fn has_replica_on(&self, node_id: i32) -> bool {
        self.nodes().any(|node| node == node_id)
    }

    /// Returns the Raft id of the replica on a node, whether it is assigned or still leaving.
    pub fn raft_id_on(&self, node_id: i32) -> Option<u64> {
        self.replica_on(node_id).map(|replica| replica.raft_id)
    }

    pub(super) fn replica_on(&self, node_id: i32) -> Option<ReplicaId> {
        let mut all = self.replicas.iter().chain(&self.leaving);
        all.find(|replica| replica.node_id == node_id && !self.lost.contains(&replica.raft_id)).copied()
    }

    /// Whether a replica runs on a node, or would return there if the reassignment were reverted.
    pub(super) fn needs_node(&self, node_id: i32) -> bool {
        self.replica_on(node_id).is_some() || self.reassigned_from.contains(&node_id)
    }

    pub(super) fn from_change(index: i32, change: PartitionChange) -> Self {
        Self {
            index,
            replicas: change.replicas.into_iter().map(ReplicaId::from_raft_id).collect(),
            joining: change.joining,
            leaving: change.leaving.into_iter().map(ReplicaId::from_raft_id).collect(),
            lost: change.lost,
            founders: change.founders,
            reassigned_from: change.reassigned_from,
            log_ends: change.log_ends.into_iter().map(LogEnd::from_change).collect(),
            sole_voter: change.sole_voter.map(SoleVoter::from_change),
            recovers_from: change.recovers_from,
            recovered_in_term: change.recovered_in_term,
        }
    }

    pub(super) fn as_change(&self) -> PartitionChange {
        PartitionChange {
            replicas: self.replicas.iter().map(|replica| replica.raft_id).collect(),
            joining: self.joining.clone(),
            leaving: self.leaving.iter().map(|replica| replica.raft_id).collect(),
            lost: self.lost.clone(),
            founders: self.founders.clone(),
            reassigned_from: self.reassigned_from.clone(),
            log_ends: self.log_ends.iter().map(|end| end.as_change()).collect(),
            sole_voter: self.sole_voter.map(SoleVoter::as_change),
            recovers_from: self.recovers_from,
            recovered_in_term: self.recovered_in_term,
        }
    }

    /// Returns the change that stores this partition of a topic. The nil id stands for the controller's own Raft group.
    pub(super) fn changed(&self, topic_id: Uuid) -> Change {
        let partition = self.as_change();
        if topic_id.is_nil() {
            return Kind::Controllers(partition).into();
        }
        Kind::Partition(ChangedPartition { topic_id: topic_id.as_bytes().to_vec(), index: self.index, partition })
            .into()
    }
}

impl SoleVoter {
    fn from_change(change: SoleVoterChange) -> Self {
        let last = EntryId { index: Index(change.last_index), term: LeaderEpoch(change.last_term) };
        Self { raft_id: change.raft_id, term: change.term, last }
    }

    fn as_change(self) -> SoleVoterChange {
        let Self { raft_id, term, last } = self;
        SoleVoterChange { raft_id, term, last_term: last.term.0, last_index: last.index.0 }
    }
}

impl LogEnd {
    pub(super) fn from_change(change: LogEndChange) -> Self {
        let last = EntryId { index: Index(change.last_index), term: LeaderEpoch(change.last_term) };
        Self { raft_id: change.raft_id, known_term: change.known_term, last }
    }

    pub(super) fn as_change(&self) -> LogEndChange {
        let &Self { raft_id, known_term, last } = self;
        LogEndChange { raft_id, known_term, last_term: last.term.0, last_index: last.index.0 }
    }
}
