//! Raft's election clock, which stands still while a response may be on its way.
//!
//! That clock ends a campaign, a leader's wait for its majority, and a leadership transfer. Its timeout is for messages
//! that were lost, so it leaves out the measured time of flushes and round trips. No rule of safety depends on it.

use highwater_core::machine::Machine;
use highwater_protocol::ids::Monotonic;
use raft::StateRole;

use crate::base::ids::node_of;
use crate::cluster::delays::Delay;
use crate::limits::RAFT_TICK_MS;
use crate::replica::{Inner, Replica};

/// How long a replica has waited for responses and for its flush. The times are counted in ticks, so a pause of the
/// process adds nothing.
#[derive(Default)]
pub(super) struct Waits {
    /// The time that the replica has waited since the election clock started.
    response_ms: u64,
    /// The time that the replica has waited for the flush of `ready`.
    flush_ms: u64,
    ready: u64,
}

impl<M: Machine> Replica<M> {
    /// Tells the node how long this replica has been waiting for its disk. Call it at each tick.
    pub(super) fn measure_flush_wait(&self, inner: &mut Inner<M>, now: Monotonic) {
        if planted!(SlowFollowerIsSilent) {
            return;
        }

        // A truncation and a new term may need one flush after the other, and no response leaves in between.
        let is_mute = inner.durability.is_stalled() || inner.durability.unpersisted().has_new_vote();
        let waits = &mut inner.waits;
        if is_mute || !inner.durability.unpersisted().is_durable(waits.ready) {
            self.context().delays.note_flush_wait(waits.flush_ms, now);
            waits.flush_ms += RAFT_TICK_MS;
        } else {
            waits.flush_ms = 0;
            waits.ready = inner.durability.unpersisted().newest().unwrap_or(waits.ready);
        }
    }

    /// Sets the election clock for the tick that Raft is about to count.
    pub(super) fn adjust_election_clock(&self, inner: &mut Inner<M>, now: Monotonic) {
        let raft = &mut inner.raft;

        let followed_leader = raft.leader().filter(|_| raft.role() == StateRole::Follower);
        let has_leader = followed_leader.is_some();
        if let Some(leader) = followed_leader {
            // The last entries of a lost node may arrive after the news of its loss, and start the clock again.
            if !self.context().heartbeats.is_alive(node_of(leader)) {
                raft.expire_lease();
            }
            if raft.has_lease_expired() {
                return;
            }
        }

        // A request or a vote leaves only after the flush, so the wait for its response has not begun.
        if !has_leader && !raft.is_leader() && !inner.durability.unpersisted().is_empty() {
            raft.skip_election_tick();
            inner.waits.response_ms = 0;
            return;
        }

        // The first tick always counts, so 0 shows that Raft has started the clock again.
        if raft.election_ticks() == 0 {
            inner.waits.response_ms = 0;
            return;
        }

        // A leader's heartbeats keep their interval on a link of any length. But its write may block behind a long
        // flush, and another leader would be no better while this disk takes as long.
        let own_delay = || Delay { round_trip_ms: 0, flush_wait_ms: self.context().delays.flush_wait_ms(now) };
        let patience_ms = if has_leader { own_delay().patience_ms() } else { self.patience_ms(inner) };
        inner.waits.response_ms += RAFT_TICK_MS;
        if inner.waits.response_ms <= patience_ms {
            inner.raft.skip_election_tick();
        }
    }

    /// Returns how long to extend the election timeout for slow responses, based on the latencies of the live voters or
    /// of a transfer's target.
    fn patience_ms(&self, inner: &Inner<M>) -> u64 {
        let context = self.context();
        let raft = &inner.raft;
        let is_alive = |node_id| context.heartbeats.is_alive(node_id);

        // The partition takes no writes during a transfer, and an unfit successor is not worth that.
        if let Some(successor) = raft.successor().map(node_of) {
            let is_fit = is_alive(successor) && !context.reports.is_demoted(successor);
            return if is_fit { context.delays.of(successor).patience_ms() } else { 0 };
        }

        // Before anyone has voted, one slow disk must not keep the others from campaigning.
        let awaits_flushes = raft.is_leader() || raft.term() > raft.last_term();

        // Any voter may be the one that the majority needs: a quicker one may be offline, or vote for another.
        let mut patience_ms = 0;
        for node_id in raft.voters().map(|(raft_id, _)| node_of(raft_id)) {
            let mut delay = context.delays.of(node_id);
            if !awaits_flushes {
                delay.flush_wait_ms = 0;
            }
            if delay.patience_ms() > patience_ms && is_alive(node_id) {
                patience_ms = delay.patience_ms();
            }
        }
        if patience_ms > 0 && inner.has_majority(&is_alive) { patience_ms } else { 0 }
    }
}
