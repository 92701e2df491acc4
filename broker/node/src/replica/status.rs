//! The Raft status of a replica, and what a leader knows of the others.

use std::sync::Arc;

use highwater_core::machine::Machine;
use highwater_protocol::ids::{EntryId, Index, Offset};
use uuid::Uuid;

use crate::base::ids::node_of;
use crate::limits::NEARLY_CAUGHT_UP_ENTRIES;
use crate::replica::Replica;

/// How far a replica is, as its leader knows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ReplicaProgress {
    pub(crate) node_id: i32,
    pub(crate) votes: bool,
    pub(crate) last: Index,
}

impl<M: Machine> Replica<M> {
    /// The progress of all replicas, including this one. Only a leader knows it.
    pub(crate) fn replica_progress(self: &Arc<Self>) -> Vec<ReplicaProgress> {
        self.with_lock(|inner| {
            let raft = &inner.raft;
            let mut replicas = Vec::new();
            for (raft_id, progress) in raft.replicas() {
                let last = if raft_id == raft.id() { raft.last_index() } else { progress.matched };
                replicas.push(ReplicaProgress {
                    node_id: node_of(raft_id),
                    votes: raft.is_voter(raft_id),
                    last: Index(last),
                });
            }
            replicas.sort_unstable_by_key(|replica| replica.node_id);
            replicas
        })
    }

    /// Whether a node's replica votes, has all records below an offset, and lacks only the newest entries. Only a
    /// leader knows it.
    pub(crate) fn can_follower_serve(self: &Arc<Self>, node_id: i32, offset: Offset) -> bool {
        if self.serving().is_none() {
            return false;
        }
        let committed = self.committed_index();
        // While a replica is replaced, its node has two ids, and the newer one serves.
        let progress = self.replica_progress().into_iter().filter(|replica| replica.node_id == node_id);
        let Some(follower) = progress.min_by_key(|replica| (replica.votes, replica.last)) else { return false };
        if !follower.votes || follower.last.0.saturating_add(NEARLY_CAUGHT_UP_ENTRIES) < committed.0 {
            return false;
        }
        if follower.last >= committed || offset.0 == 0 {
            return true;
        }

        // After a read error the consumer stays here, and its own read reports the error.
        let needed = self.reader().index_of(Offset(offset.0 - 1));
        needed.is_ok_and(|index| index.is_some_and(|index| follower.last >= index))
    }
}

/// The Raft state of one replica.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RaftStatus {
    /// The topic; nil for the controller.
    pub topic_id: Uuid,
    /// The partition.
    pub partition: i32,
    /// The replica's id in its Raft group.
    pub raft_id: u64,
    /// The current term.
    pub term: u64,
    /// Raft id of the replica that it voted for in this term; 0 for none.
    pub vote: u64,
    /// The known commit index.
    pub committed: Index,
    /// The last entry of its log.
    pub last: EntryId,
    /// Whether it has won the election of this term, and works. It may not serve yet.
    pub is_leader: bool,
    /// Whether the replica is offline.
    pub is_offline: bool,
    /// Whether its Raft clock is stopped because the partition is idle.
    pub is_hibernating: bool,
}

impl<M: Machine> Replica<M> {
    pub(crate) fn raft_status(self: &Arc<Self>) -> RaftStatus {
        self.with_lock(|inner| {
            let raft = &inner.raft;
            RaftStatus {
                topic_id: self.key().topic_id,
                partition: self.key().partition,
                raft_id: raft.id(),
                term: raft.term(),
                vote: raft.vote(),
                committed: Index(raft.committed()),
                last: inner.folded,
                is_leader: raft.is_leader() && inner.offline.is_none(),
                is_offline: inner.offline.is_some(),
                is_hibernating: inner.next_tick.is_none() && !raft.is_only_voter(),
            }
        })
    }
}
