//! The only owner of a raft-rs node. Other code reads its state through methods, and each change that goes beyond the
//! library's own interface has a method here that gives the reason.
//!
//! docs/internals/replication.md lists the later fixes of raft-rs that version 0.7 lacks.

use raft::eraftpb::{ConfChangeV2, ConfState, HardState, Message, MessageType};
use raft::{Config, INVALID_ID, Progress, RawNode, Ready, StateRole, Storage};

use crate::base::ids::node_of;
use crate::limits::ELECTION_TICKS;
use crate::replica::raft_storage::RaftStorage;

pub(crate) struct RaftNode<S: Storage = RaftStorage>(RawNode<S>);

/// The library's own interface.
impl<S: Storage> RaftNode<S> {
    pub(crate) fn new(config: &Config, storage: S, logger: &slog::Logger) -> raft::Result<Self> {
        RawNode::new(config, storage, logger).map(Self)
    }

    pub(crate) fn store(&self) -> &S {
        self.0.store()
    }

    pub(crate) fn mut_store(&mut self) -> &mut S {
        self.0.mut_store()
    }

    /// Handles a message from a peer, or a proposal.
    pub(crate) fn step(&mut self, message: Message) -> raft::Result<()> {
        let rejecter = message.reject.then_some(message.from);
        self.0.step(message)?;

        // After a late rejection, version 0.7 may go back to entries that the follower has confirmed since (raft-rs
        // #557).
        if let Some(progress) = rejecter.and_then(|follower| self.0.raft.mut_prs().get_mut(follower)) {
            progress.next_idx = progress.next_idx.max(progress.matched + 1);
        }
        Ok(())
    }

    pub(crate) fn tick(&mut self) {
        self.0.tick();
    }

    pub(crate) fn campaign(&mut self) -> raft::Result<()> {
        self.0.campaign()
    }

    pub(crate) fn transfer_leader(&mut self, raft_id: u64) {
        self.0.transfer_leader(raft_id);
    }

    pub(crate) fn read_index(&mut self, context: Vec<u8>) {
        self.0.read_index(context);
    }

    pub(crate) fn propose_conf_change(&mut self, change: ConfChangeV2) -> raft::Result<()> {
        self.0.propose_conf_change(Vec::new(), change)
    }

    pub(crate) fn apply_conf_change(&mut self, change: &ConfChangeV2) -> raft::Result<ConfState> {
        self.0.apply_conf_change(change)
    }

    pub(crate) fn has_ready(&self) -> bool {
        self.0.has_ready()
    }

    pub(crate) fn ready(&mut self) -> Ready {
        self.0.ready()
    }

    pub(crate) fn advance_append_async(&mut self, ready: Ready) {
        self.0.advance_append_async(ready);
    }

    pub(crate) fn on_persist_ready(&mut self, number: u64) {
        self.0.on_persist_ready(number);
    }

    pub(crate) fn advance_apply_to(&mut self, index: u64) {
        self.0.advance_apply_to(index);
    }
}

/// The role and the term.
impl<S: Storage> RaftNode<S> {
    pub(crate) fn id(&self) -> u64 {
        self.0.raft.id
    }

    pub(crate) fn term(&self) -> u64 {
        self.0.raft.term
    }

    pub(crate) fn vote(&self) -> u64 {
        self.0.raft.vote
    }

    pub(crate) fn hard_state(&self) -> HardState {
        self.0.raft.hard_state()
    }

    pub(crate) fn role(&self) -> StateRole {
        self.0.raft.state
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.role() == StateRole::Leader
    }

    /// Returns the Raft id of the leader, if one is known.
    pub(crate) fn leader(&self) -> Option<u64> {
        Some(self.0.raft.leader_id).filter(|leader| *leader != INVALID_ID)
    }

    /// Returns the replica to which this leader is transferring its leadership.
    pub(crate) fn successor(&self) -> Option<u64> {
        self.0.raft.lead_transferee
    }

    /// Whether this replica may become the leader.
    pub(crate) fn can_lead(&self) -> bool {
        self.0.raft.promotable()
    }

    /// Ends a leadership or a campaign at once, and keeps the term. Raft alone would wait for an election timeout, even
    /// if the node already knows that it cannot lead.
    pub(crate) fn step_down(&mut self) {
        let term = self.term();
        self.0.raft.become_follower(term, INVALID_ID);
    }

    /// Restores a transfer that a tick has ended. Only a planted bug does that.
    pub(crate) fn keep_successor(&mut self, successor: Option<u64>) {
        self.0.raft.lead_transferee = successor;
    }
}

/// The log, as Raft sees it.
impl<S: Storage> RaftNode<S> {
    pub(crate) fn applied(&self) -> u64 {
        self.0.raft.raft_log.applied
    }

    pub(crate) fn committed(&self) -> u64 {
        self.0.raft.raft_log.committed
    }

    /// Returns the last entry that is durable here.
    pub(crate) fn persisted(&self) -> u64 {
        self.0.raft.raft_log.persisted
    }

    pub(crate) fn last_index(&self) -> u64 {
        self.0.raft.raft_log.last_index()
    }

    pub(crate) fn last_term(&self) -> u64 {
        self.0.raft.raft_log.last_term()
    }

    pub(crate) fn term_of(&self, index: u64) -> raft::Result<u64> {
        self.0.raft.raft_log.term(index)
    }

    pub(crate) fn has_entry(&self, index: u64, term: u64) -> bool {
        self.0.raft.raft_log.match_term(index, term)
    }

    pub(crate) fn has_committed_in_term(&self) -> bool {
        self.0.raft.commit_to_current_term()
    }

    /// Raises the commit index to that of the leader's hibernation message, which is not a Raft message. The caller has
    /// checked that this log has the leader's entry.
    pub(crate) fn commit_to(&mut self, index: u64) {
        self.0.raft.raft_log.commit_to(index);
    }
}

/// The members, and a leader's view of them.
impl<S: Storage> RaftNode<S> {
    pub(crate) fn conf_state(&self) -> ConfState {
        self.0.raft.prs().conf().to_conf_state()
    }

    pub(crate) fn has_pending_conf(&self) -> bool {
        self.0.raft.has_pending_conf()
    }

    pub(crate) fn is_only_voter(&self) -> bool {
        self.0.raft.prs().is_singleton()
    }

    /// Whether a replica votes. During a membership change, the old and the new voters do.
    pub(crate) fn is_voter(&self, raft_id: u64) -> bool {
        self.0.raft.prs().conf().voters().contains(raft_id)
    }

    pub(crate) fn is_learner(&self, raft_id: u64) -> bool {
        self.0.raft.prs().conf().learners().contains(&raft_id)
    }

    /// Returns the nodes of all replicas, including this one.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = i32> {
        self.replicas().map(|(raft_id, _)| node_of(raft_id))
    }

    /// Returns the Raft id and the progress of each replica, including this one.
    pub(crate) fn replicas(&self) -> impl ExactSizeIterator<Item = (u64, &Progress)> {
        self.0.raft.prs().iter().map(|(raft_id, progress)| (*raft_id, progress))
    }

    /// Returns the Raft id and the progress of each voter.
    pub(crate) fn voters(&self) -> impl Iterator<Item = (u64, &Progress)> {
        self.replicas().filter(|(raft_id, _)| self.is_voter(*raft_id))
    }

    pub(crate) fn progress(&self, raft_id: u64) -> Option<&Progress> {
        self.0.raft.prs().get(raft_id)
    }

    /// Returns the highest index that is durable on `copies` voters, or on all if there are fewer. That can happen
    /// during a membership change.
    pub(crate) fn durable_on(&self, copies: usize) -> u64 {
        let mut matched: Vec<u64> = self.voters().map(|(_, progress)| progress.matched).collect();
        matched.sort_unstable_by(|left, right| right.cmp(left));
        let rank = copies.min(matched.len()).saturating_sub(1);
        matched.get(rank).copied().unwrap_or(0)
    }

    /// Keeps Raft from sending entries to followers by itself, so that only the pipelines do. Raft is unaware of the
    /// replication window that all partitions share to a node.
    pub(crate) fn leave_entries_to_pipelines(&mut self) {
        let own_id = self.id();
        for (_, progress) in self.0.raft.mut_prs().iter_mut().filter(|(raft_id, _)| **raft_id != own_id) {
            progress.ins.set_cap(0);
        }
    }

    /// Notes that a pipeline has sent the entries up to `last`, as Raft would after sending them itself.
    pub(crate) fn note_sent(&mut self, follower: u64, last: u64) {
        if let Some(progress) = self.0.raft.mut_prs().get_mut(follower) {
            progress.optimistic_update(last);
        }
    }

    /// Resumes replication right after the last entry that a follower has confirmed. Raft leaves its probe state only
    /// when new entries are confirmed, and our probes carry none.
    pub(crate) fn continue_after_confirmed(&mut self, follower: u64) {
        if let Some(progress) = self.0.raft.mut_prs().get_mut(follower) {
            progress.become_replicate();
        }
    }

    /// Counts a follower for the leader's majority, although its responses wait for a slow flush.
    pub(crate) fn count_as_active(&mut self, follower: u64) {
        if let Some(progress) = self.0.raft.mut_prs().get_mut(follower) {
            progress.recent_active = true;
        }
    }
}

/// The election clock. It ends a follower's trust in its leader, a campaign, a leader's wait for its majority, and a
/// leadership transfer. No rule of safety depends on it.
impl<S: Storage> RaftNode<S> {
    /// Returns the ticks since the election clock was started.
    pub(crate) fn election_ticks(&self) -> usize {
        self.0.raft.election_elapsed
    }

    /// Whether the leader's lease has expired on this follower, so that it accepts requests for votes.
    pub(crate) fn has_lease_expired(&self) -> bool {
        self.election_ticks() >= ELECTION_TICKS
    }

    /// Ends the leader's lease on this follower, because the node has found that there is no live leader. Only the
    /// random part of the election timeout is left.
    pub(crate) fn expire_lease(&mut self) {
        self.0.raft.election_elapsed = self.election_ticks().max(ELECTION_TICKS);
    }

    /// Restarts the election timeout, so that a wait that begins now gets all of it.
    pub(crate) fn restart_election_clock(&mut self) {
        self.0.raft.election_elapsed = 0;
    }

    /// Keeps the next tick from advancing a running clock, because a response may still be on its way.
    pub(crate) fn skip_election_tick(&mut self) {
        self.0.raft.election_elapsed = self.election_ticks().saturating_sub(1);
    }

    /// Sets the randomized election timeout. Raft draws its own from an unseeded generator, which a simulation cannot
    /// reproduce.
    pub(crate) fn set_election_timeout(&mut self, ticks: usize) {
        self.0.raft.set_randomized_election_timeout(ticks);
    }
}

/// The messages that Raft has queued for the next Ready.
impl<S: Storage> RaftNode<S> {
    /// Whether Raft has granted the pre-vote that it has just handled. It keeps no state about that.
    pub(crate) fn has_granted_pre_vote(&self) -> bool {
        let response = self.0.raft.msgs.last();
        response.is_some_and(|response| is_accepting(response, MessageType::MsgRequestPreVoteResponse))
    }

    /// Lowers the confirmation of the append that Raft has just handled. Raft confirms all committed entries without
    /// comparing any.
    pub(crate) fn limit_confirmation(&mut self, last: u64) {
        if let Some(response) = self.0.raft.msgs.last_mut()
            && is_accepting(response, MessageType::MsgAppendResponse)
        {
            response.index = response.index.min(last);
        }
    }

    /// Drops the heartbeats of the tick that Raft has just counted. It has no way to tick without them.
    pub(crate) fn drop_heartbeats(&mut self) {
        self.0.raft.msgs.retain(|message| message.get_msg_type() != MessageType::MsgHeartbeat);
    }
}

fn is_accepting(message: &Message, kind: MessageType) -> bool {
    message.get_msg_type() == kind && !message.reject
}

#[cfg(test)]
mod tests {
    use raft::storage::MemStorage;

    use super::*;

    /// A rejection that an old connection had delayed arrived after the follower's confirmation of the same entry.
    #[test]
    fn a_late_rejection_does_not_go_back_to_confirmed_entries() {
        let storage = MemStorage::new_with_conf_state((vec![1, 2, 3], vec![]));
        let logger = slog::Logger::root(slog::Discard, slog::o!());
        let mut node = RaftNode::new(&Config::new(1), storage, &logger).unwrap();
        node.0.raft.become_candidate();
        node.0.raft.become_leader();
        let response = Message {
            msg_type: MessageType::MsgAppendResponse,
            from: 2,
            to: 1,
            term: 1,
            index: 1,
            ..Message::default()
        };

        node.step(response.clone()).unwrap();
        node.0.raft.mut_prs().get_mut(2).unwrap().become_probe();
        node.step(Message { reject: true, reject_hint: 1, ..response }).unwrap();

        let progress = node.progress(2).unwrap();
        assert_eq!((progress.matched, progress.next_idx), (1, 2));
    }
}
