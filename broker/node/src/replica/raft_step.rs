//! The replica as part of a Raft group: messages from peers, ticks, elections and leadership transfers.

use std::sync::Arc;

use highwater_core::machine::Machine;
use highwater_protocol::ids::Index;
use raft::ProgressState;
use raft::eraftpb::{Message, MessageType};

use crate::base::clock::Clock;
use crate::base::ids::node_of;
use crate::base::outbox::Outbox;
use crate::cluster::heartbeats::Heartbeats;
use crate::error::ReplicaError;
use crate::limits::{ELECTION_TICKS, NEARLY_CAUGHT_UP_ENTRIES, RANDOM_TICKS};
use crate::peer::directories::Refusal;
use crate::peer::frame::{Hibernate, TransferNeeded};
use crate::replica::conf_change::WantedMembers;
use crate::replica::slow_disk::is_keep_alive;
use crate::replica::split_votes::Competitor;
use crate::replica::status::RaftStatus;
use crate::replica::{Inner, Replica};

/// A replica as its peers and the node see it, whichever machine it has.
pub(crate) trait RaftReplica: Send + Sync {
    /// Handles a Raft message. `held_by_all` is the last entry that all replicas store, if known.
    fn receive(self: Arc<Self>, message: Message, held_by_all: Index, outbox: &mut dyn Outbox);
    /// The Raft status of this replica.
    fn raft_status(self: Arc<Self>) -> RaftStatus;
    /// Whether this replica has acknowledged records that are not committed.
    fn has_records_at_risk(self: Arc<Self>) -> bool;
    /// Whether a write that has held up its last tick, message or transfer has not returned yet.
    fn is_still_blocked(&self) -> bool;
    /// Starts hibernation, as the leader says.
    fn hibernate(self: Arc<Self>, message: &Hibernate, outbox: &mut dyn Outbox);
    /// Whether this replica lacks entries that its leader no longer has. If not, tells the leader which entries it has.
    fn needs_transfer(self: Arc<Self>, behind: &TransferNeeded, outbox: &mut dyn Outbox) -> bool;
    /// Handles the loss or restart of a node. If it led this partition, an election starts.
    fn node_lost(self: Arc<Self>, node_id: i32, clock: Clock, outbox: &mut dyn Outbox);
    /// Takes the next step towards the wanted members. Returns whether the change is complete.
    fn change_membership(self: Arc<Self>, wanted: &WantedMembers, outbox: &mut dyn Outbox) -> bool;
    /// Transfers leadership to this replica if it has nearly caught up. Returns whether the transfer started.
    fn transfer_leadership_to(self: Arc<Self>, raft_id: u64, outbox: &mut dyn Outbox) -> bool;
    /// Whether this replica rejects writes: it does not lead, is transferring its leadership, or is blocked in a write.
    fn rejects_writes(self: Arc<Self>) -> bool;
    /// Transfers leadership to the voter with the longest log on one of these nodes. Returns whether a transfer is
    /// still needed and possible.
    fn transfer_leadership(self: Arc<Self>, to: &dyn Fn(i32) -> bool, outbox: &mut dyn Outbox) -> bool;
}

impl<M: Machine> Replica<M> {
    /// Starts an election. A single voter wins at once.
    pub(crate) fn campaign(self: &Arc<Self>, clock: Clock, outbox: &mut dyn Outbox) {
        self.locked_step(outbox, |replica, inner, outbox| {
            if inner.takes_input() {
                replica.start_election(inner);
            }
            replica.handle_readys(inner, outbox);
            replica.begin_term_if_elected(inner, clock, outbox);
        });
    }

    /// Starts an election after the random part of the timeout, unless there is a leader. Nodes that start together
    /// would split the votes.
    pub(crate) fn campaign_soon(self: &Arc<Self>, clock: Clock, outbox: &mut dyn Outbox) {
        self.locked_step(outbox, |replica, inner, _| {
            if inner.takes_input() && inner.raft.leader().is_none() {
                inner.randomize_election_timeout(replica.context().election_seed);
                inner.raft.expire_lease();
                inner.next_tick = inner.next_tick.map(|_| clock.now);
            }
        });
    }

    /// Runs everything that is due by now in Raft and in the machine.
    #[inline(never)]
    pub(crate) fn tick(self: &Arc<Self>, clock: Clock, outbox: &mut dyn Outbox) {
        self.locked_step(outbox, |replica, inner, outbox| {
            // The deadline that woke this replica is no longer registered.
            inner.registered_deadline = None;
            let is_due = inner.offline.is_none() && inner.next_tick.is_some_and(|at| at <= clock.now);
            if is_due {
                replica.measure_flush_wait(inner, clock.now);
            }
            if is_due && inner.takes_input() {
                let plan = replica.plan_tick(inner);
                // After a pause, tick only once, so that queued messages are handled before an election.
                inner.next_tick = Some(clock.now.after_ms(plan.next_in_ms));
                replica.avoid_leading_if_unfit(inner);
                replica.tick_pipelines(inner);
                replica.waiters().tick();
                inner.leadership.forget_cancelled_producers();
                replica.adjust_election_clock(inner, clock.now);
                let next = inner.raft.successor();
                inner.raft.tick();
                if !plan.needs_heartbeats {
                    inner.raft.drop_heartbeats();
                }
                if planted!(HandoverNeverEnds) && inner.raft.is_leader() {
                    inner.raft.keep_successor(next);
                }
                inner.randomize_election_timeout(replica.context().election_seed);
                replica.handle_readys(inner, outbox);
                replica.report_followers(inner, clock.now, outbox);
                replica.queue_commit_index(inner);
                if plan.may_hibernate {
                    replica.hibernate_if_idle(inner, outbox);
                }
            }
            replica.expire_machine(inner, clock, outbox);
        });
    }

    /// Checks a message of a peer, and passes it to Raft.
    pub(super) fn step_message(
        &self,
        inner: &mut Inner<M>,
        mut message: Message,
        held_by_all: Index,
        outbox: &mut dyn Outbox,
    ) {
        // The message may be for an earlier replica on this node, which was removed.
        if !inner.takes_input() || message.to != inner.raft.id() {
            return;
        }

        // These checks come before Raft sees the message. It would panic about lost entries, and take contradicting
        // ones for equal (safety rule 22).
        if let Some(reason) = inner.lost_entries(&message) {
            if self.is_controller {
                let evidence = "the controller's leader has confirmations of entries that this copy lacks";
                self.context().progress.refuse(Refusal::OldCopy, evidence.to_owned());
            }
            self.go_offline(inner, ReplicaError::Offline { reason }, outbox);
            return;
        }
        if inner.conflicts_with(&message) {
            return self.stop_for_conflict(inner, outbox);
        }
        if inner.takes_back_entries(&message) {
            return;
        }
        let response = inner.response_in(&message);
        if is_keep_alive(&message) {
            response.iter().for_each(|response| inner.record_response(response));
            return inner.receive_keep_alive(&message);
        }

        inner.wake();
        inner.leader_held_by_all = inner.leader_held_by_all.max(held_by_all);
        if planted!(SentCountsAsTaken)
            && message.get_msg_type() == MessageType::MsgAppendResponse
            && let Some(progress) = inner.raft.progress(message.from)
            && progress.state == ProgressState::Replicate
            && !message.reject
        {
            message.index = progress.next_idx - 1;
        }
        let is_append = message.get_msg_type() == MessageType::MsgAppend && message.term >= inner.raft.term();
        let last_sent = message.index.saturating_add(message.get_entries().len() as u64);
        let competitor = Competitor::of(&message);
        let term = inner.raft.term();
        if let Err(error) = inner.raft.step(message) {
            tracing::debug!(replica = %self.key(), %error, "Raft rejected a message from a peer");
        }
        // The first entry of the term follows soon. If it waited for a read, so would the elections of all other
        // partitions.
        if inner.raft.term() > term {
            inner.raft.store().log.prefetch_end();
        }
        if let Some(competitor) = &competitor {
            self.meet_competitor(inner, competitor);
        }
        if let Some(response) = &response {
            inner.record_response(response);
        }
        if is_append {
            inner.confirm_only(last_sent);
        }
        inner.randomize_election_timeout(self.context().election_seed);
    }

    /// Steps down if this leader's entries cannot reach a quorum; a leadership transfer would need those entries, too.
    /// A replica that is cut off like this, or whose node is demoted, still votes, but gets the longest election
    /// timeout.
    fn avoid_leading_if_unfit(&self, inner: &mut Inner<M>) {
        let reports = &self.context().reports;
        if !reports.has_own_trouble() {
            return;
        }

        let voters: Vec<i32> = inner.raft.voters().map(|(raft_id, _)| node_of(raft_id)).collect();
        // Over slow links, acknowledged records still arrive. They would be lost with the leadership.
        let is_urgent = inner.leadership.pipelines().ticks_without_commit > 0 && self.offsets_at_risk(inner).is_none();
        let mut is_cut_off = reports.needs_other_leader(&voters, is_urgent);
        if planted!(StalledLeaderStays) {
            is_cut_off = false;
        }
        if is_cut_off && inner.raft.is_leader() {
            inner.raft.step_down();
        }
        if is_cut_off || reports.is_demoted(node_of(self.raft_id())) {
            inner.raft.set_election_timeout(2 * ELECTION_TICKS - 1);
        }
    }

    pub(super) fn start_election(&self, inner: &mut Inner<M>) {
        if !inner.raft.can_lead() {
            return;
        }
        if let Err(error) = inner.raft.campaign() {
            tracing::error!(replica = %self.key(), %error, "could not start an election");
        }
    }
}

impl<M: Machine> RaftReplica for Replica<M> {
    fn receive(self: Arc<Self>, message: Message, held_by_all: Index, outbox: &mut dyn Outbox) {
        // The votes and heartbeats of all partitions share a connection, which must not wait for one of them.
        if message.get_msg_type() != MessageType::MsgAppend && self.is_blocked() {
            self.mailbox.put_message(message, held_by_all);
            return self.handle_mailbox(outbox);
        }
        self.locked_step(outbox, |replica, inner, outbox| replica.step_message(inner, message, held_by_all, outbox));
    }

    fn raft_status(self: Arc<Self>) -> RaftStatus {
        Replica::raft_status(&self)
    }

    fn has_records_at_risk(self: Arc<Self>) -> bool {
        self.with_lock(|inner| self.offsets_at_risk(inner).is_some())
    }

    fn is_still_blocked(&self) -> bool {
        Replica::is_still_blocked(self)
    }

    fn needs_transfer(self: Arc<Self>, behind: &TransferNeeded, outbox: &mut dyn Outbox) -> bool {
        let is_behind = self.locked_step(outbox, |replica, inner, outbox| {
            let raft = &inner.raft;
            let durable_commit = raft.committed().min(raft.persisted());
            if !inner.takes_input() {
                return false;
            }
            if planted!(BehindBelieved) {
                return true;
            }
            if durable_commit >= behind.base {
                let mut message = Message::default();
                message.set_msg_type(MessageType::MsgAppendResponse);
                message.from = raft.id();
                message.to = behind.from;
                message.term = raft.term();
                message.index = durable_commit;
                message.commit = durable_commit;
                replica.send(inner, vec![message], outbox);
            }
            durable_commit < behind.base
        });
        is_behind.unwrap_or(false)
    }

    fn hibernate(self: Arc<Self>, message: &Hibernate, outbox: &mut dyn Outbox) {
        // As if the message was lost.
        if self.is_blocked() {
            return;
        }
        self.locked_step(outbox, |replica, inner, outbox| replica.follow_into_hibernation(inner, message, outbox));
    }

    fn node_lost(self: Arc<Self>, node_id: i32, clock: Clock, outbox: &mut dyn Outbox) {
        self.locked_step(outbox, |_, inner, _| {
            let is_busy = !inner.takes_input();
            if planted!(LossSleptThrough) {
                return;
            }
            let Some(leader) = inner.raft.leader() else { return };
            if leader == inner.raft.id() {
                // Raft's clock shows whether a majority is left.
                if inner.raft.nodes().any(|member| member == node_id) {
                    inner.wake();
                }
                return;
            }
            if is_busy || node_of(leader) != node_id {
                return;
            }
            // Votes are now accepted. The random part of the timeout decides which follower starts.
            inner.raft.expire_lease();
            inner.next_tick = Some(clock.now);
        });
    }

    fn change_membership(self: Arc<Self>, wanted: &WantedMembers, outbox: &mut dyn Outbox) -> bool {
        let is_complete =
            self.locked_step(outbox, |replica, inner, outbox| replica.take_membership_step(inner, wanted, outbox));
        is_complete.unwrap_or(false)
    }

    fn transfer_leadership_to(self: Arc<Self>, raft_id: u64, outbox: &mut dyn Outbox) -> bool {
        if self.is_blocked() {
            return false;
        }
        let gives = self.locked_step(outbox, |_, inner, _| {
            let raft = &inner.raft;
            let last = raft.last_index();
            let is_close = raft
                .progress(raft_id)
                .is_some_and(|next| next.matched.saturating_add(NEARLY_CAUGHT_UP_ENTRIES) >= last);
            // A second transfer would start a second election, and split the votes.
            let is_able = inner.why_not_serving().is_none()
                && is_close
                && raft_id != raft.id()
                && raft.is_voter(raft_id)
                && raft.successor().is_none_or(|next| next == raft_id);
            if !is_able {
                return false;
            }
            inner.wake();
            let mut gives = inner.knows_members(raft_id);
            if planted!(LearnerToldToLead) {
                gives = true;
            }
            if gives {
                inner.raft.transfer_leader(raft_id);
            }
            gives
        });
        gives.unwrap_or(false)
    }

    fn rejects_writes(self: Arc<Self>) -> bool {
        self.is_blocked() || self.with_lock(|inner| inner.why_not_deciding().is_some())
    }

    fn transfer_leadership(self: Arc<Self>, to: &dyn Fn(i32) -> bool, outbox: &mut dyn Outbox) -> bool {
        let leads = self.locked_step(outbox, |_, inner, _| {
            let raft = &inner.raft;
            if !inner.takes_input() || !raft.can_lead() {
                return false;
            }
            if !raft.is_leader() {
                // The next leader may need this replica's vote.
                return raft.leader().is_none() && inner.has_majority(to);
            }
            // A transfer is already running. The voter with the longest log changes all the time, and a second transfer
            // would start a second election.
            if raft.successor().is_some_and(|next| to(node_of(next))) {
                return true;
            }
            // Raft sometimes forgets which followers are active. The heartbeats between nodes are more reliable.
            let able = raft.voters().filter(|(id, _)| *id != raft.id() && to(node_of(*id)));
            let Some((next, _)) = able.max_by_key(|(_, progress)| progress.matched) else { return false };
            // Raft's clock must run, in case the transfer fails.
            inner.wake();
            inner.raft.transfer_leader(next);
            true
        });
        leads.unwrap_or(false)
    }
}

impl<M: Machine> Inner<M> {
    /// Returns why this replica must go offline if it lacks entries that it once acknowledged. The commit index of a
    /// heartbeat never exceeds what its receiver acknowledged. Raft would panic.
    fn lost_entries(&self, message: &Message) -> Option<String> {
        let raft = &self.raft;
        let last = raft.last_index();
        let is_heartbeat = message.get_msg_type() == MessageType::MsgHeartbeat && message.term >= raft.term();
        (is_heartbeat && message.commit > last).then(|| {
            format!(
                "the log ends at entry {last}, but this replica acknowledged entries up to {}: the data directory is an old copy, or the disk lost written data",
                message.commit
            )
        })
    }

    /// Whether a follower asks this leader for entries that it has acknowledged. The message is late, or the follower
    /// has lost them. Raft would send them again, and the next heartbeat would no longer show the loss.
    fn takes_back_entries(&self, message: &Message) -> bool {
        let raft = &self.raft;
        let is_rejection = message.reject && message.get_msg_type() == MessageType::MsgAppendResponse;
        is_rejection
            && raft.is_leader()
            && message.term == raft.term()
            && raft.progress(message.from).is_some_and(|progress| message.reject_hint < progress.matched)
    }

    /// The last entry that is durable on all replicas, as far as this one knows. Replicas on abandoned nodes do not
    /// count.
    pub(crate) fn held_by_all(&self, liveness: &Heartbeats) -> Index {
        let raft = &self.raft;
        if !raft.is_leader() {
            return self.leader_held_by_all;
        }
        let counted = raft.replicas().filter(|(id, _)| !liveness.is_abandoned(node_of(*id)));
        Index(counted.map(|(_, progress)| progress.matched).min().unwrap_or(0))
    }

    /// Sets a reproducible election timeout.
    fn randomize_election_timeout(&mut self, seed: u64) {
        let raft = &mut self.raft;
        let drawn = ELECTION_TICKS + random_number(seed, raft.id(), raft.term()) % RANDOM_TICKS;
        raft.set_election_timeout(drawn);
    }
}

/// A pseudo-random number that is the same for the same seed, replica and term.
pub(super) fn random_number(seed: u64, raft_id: u64, term: u64) -> usize {
    let mut mixed = seed ^ raft_id.rotate_left(17) ^ term.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    mixed = (mixed ^ (mixed >> 33)).wrapping_mul(0xff51_afd7_ed55_8ccd);
    mixed = (mixed ^ (mixed >> 33)).wrapping_mul(0xc4ce_b9fe_1a85_ec53);
    usize::try_from(mixed >> 33).unwrap_or(0)
}
