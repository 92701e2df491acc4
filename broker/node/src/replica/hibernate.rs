//! Hibernation: stops the Raft clock of an idle partition. The heartbeats between nodes watch over it instead.
//!
//! The leader starts it once every replica has the last entry, and a tick has passed without a new one. Its message
//! also says that this entry is committed. Any Raft message wakes a replica, sent or received. When a node is lost or
//! restarts, all partitions that it led wake up, and so do the leaders that it followed.

use highwater_core::machine::Machine;
use highwater_protocol::ids::{Index, Monotonic};
use raft::StateRole;

use crate::base::ids::node_of;
use crate::base::outbox::Outbox;
use crate::peer::frame::{Hibernate, PeerMessage};
use crate::replica::{Inner, Replica};

impl<M: Machine> Replica<M> {
    /// Starts hibernation if the Raft group is idle.
    pub(crate) fn hibernate_if_idle(&self, inner: &mut Inner<M>, outbox: &mut dyn Outbox) {
        if !inner.is_idle() || !inner.has_majority(&|node_id| self.context().heartbeats.is_alive(node_id)) {
            return;
        }
        let raft = &mut inner.raft;
        // After waking up, the followers have the full election timeout to respond.
        raft.restart_election_clock();
        let from = raft.id();
        let term = raft.term();
        let last = raft.last_index();
        for (to, _) in raft.replicas().filter(|(id, _)| *id != from) {
            let topic_id = self.key().topic_id.as_bytes().to_vec();
            let partition = self.key().partition;
            let message = Hibernate { topic_id, partition, to, from, term, last };
            self.context().peers.send(node_of(to), &PeerMessage::Hibernate(message), outbox);
        }
        inner.next_tick = None;
    }

    /// Handles the leader's hibernation message: adopts its commit index and stops the Raft clock, unless the term, the
    /// leader or the log has changed since.
    pub(super) fn follow_into_hibernation(&self, inner: &mut Inner<M>, message: &Hibernate, outbox: &mut dyn Outbox) {
        let raft = &inner.raft;
        let is_from_leader =
            raft.id() == message.to && raft.leader() == Some(message.from) && raft.term() == message.term;
        // A leader sends this only after this replica has compared and confirmed that entry (safety rule 22).
        let has_same_log = raft.last_index() == message.last && raft.last_term() == message.term;
        if !is_from_leader || !has_same_log || raft.role() != StateRole::Follower || !inner.takes_input() {
            return;
        }

        inner.raft.commit_to(message.last);
        self.handle_readys(inner, outbox);
        self.queue_commit_index(inner);

        // The message may arrive after the news of its sender's loss. That news comes only once, so the clock has to
        // run on.
        let mut is_leader_lost =
            inner.raft.has_lease_expired() || !self.context().heartbeats.is_alive(node_of(message.from));
        if planted!(HibernatesAfterLoss) {
            is_leader_lost = false;
        }
        if inner.durability.unpersisted().is_empty() && !is_leader_lost {
            inner.next_tick = None;
            inner.leader_held_by_all = Index(message.last);
        }
    }
}

impl<M: Machine> Inner<M> {
    /// Starts the Raft clock, unless this is the group's only replica.
    pub(crate) fn wake(&mut self) {
        // Counting the members is not enough: a new replica knows only the founders at first, and is not among them.
        let has_peers = || self.raft.replicas().any(|(raft_id, _)| raft_id != self.raft.id());
        if self.next_tick.is_none() && has_peers() {
            self.next_tick = Some(Monotonic(0));
        }
    }

    /// Whether this replica leads, no request waits, and all replicas have everything that they need.
    pub(super) fn is_idle(&self) -> bool {
        let raft = &self.raft;
        let last = raft.last_index();
        raft.is_leader()
            && raft.committed() == last
            && raft.successor().is_none()
            && self.read_indexes.is_idle()
            && self.durability.unpersisted().is_empty()
            && raft.replicas().all(|(id, progress)| {
                progress.matched == last && (id == raft.id() || progress.committed_index >= self.urgent_commit(id))
            })
    }

    /// Whether most voters are on this node or on nodes that are alive.
    pub(crate) fn has_majority(&self, is_alive: &dyn Fn(i32) -> bool) -> bool {
        let living = self.raft.voters().filter(|(id, _)| *id == self.raft.id() || is_alive(node_of(*id)));
        living.count() * 2 > self.raft.voters().count()
    }
}
