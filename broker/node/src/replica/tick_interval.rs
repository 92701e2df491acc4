//! Lets a replica tick rarely while its group is in order. Appends then show all that heartbeats would find out.
//!
//! A leader whose followers keep up sends no heartbeats. It either appends again within two ticks, or lets the group
//! hibernate. Anything else returns it to the usual interval. The loss of a node wakes its followers at once.

use highwater_core::machine::Machine;
use raft::StateRole;

use crate::base::ids::node_of;
use crate::limits::{RAFT_TICK_MS, RARE_TICK_MS, RARE_TICKS};
use crate::replica::{Inner, Replica};

/// What a replica remembers from one tick to the next.
#[derive(Default)]
pub(super) struct TickHistory {
    /// The index of the log's last entry at the previous tick.
    end: u64,
    /// The log had grown since the tick before.
    had_grown: bool,
    /// Ticks since a follower last heard from its leader.
    silent_ticks: u64,
}

/// The decisions for one tick of a replica: when the next is due, whether to send heartbeats, and whether it may
/// hibernate.
pub(super) struct TickPlan {
    pub(super) next_in_ms: u64,
    pub(super) needs_heartbeats: bool,
    pub(super) may_hibernate: bool,
}

impl TickHistory {
    pub(super) fn new(end: u64) -> Self {
        Self { end, ..Self::default() }
    }
}

impl<M: Machine> Replica<M> {
    /// Decides when the next tick is due, whether heartbeats are needed, and whether the replica may hibernate. Call it
    /// at each tick, before Raft counts the tick.
    pub(super) fn plan_tick(&self, inner: &mut Inner<M>) -> TickPlan {
        let raft = &inner.raft;
        let history = &mut inner.tick_history;
        let earlier_end = std::mem::replace(&mut history.end, raft.last_index());
        let has_grown = history.end > earlier_end;
        let had_grown = std::mem::replace(&mut history.had_grown, has_grown);
        history.silent_ticks = if raft.election_ticks() == 0 { 0 } else { history.silent_ticks + 1 };

        let is_in_order = match raft.role() {
            StateRole::Leader => has_grown && inner.leads_in_order(earlier_end),
            StateRole::Follower => self.follows_in_order(inner, earlier_end),
            StateRole::Candidate | StateRole::PreCandidate => false,
        };
        // A leader that was woken without entries sends heartbeats, because a follower may not know it.
        let has_become_idle = had_grown && !has_grown && inner.is_idle();
        TickPlan {
            next_in_ms: if is_in_order { RARE_TICK_MS } else { RAFT_TICK_MS },
            needs_heartbeats: !is_in_order && !has_become_idle,
            may_hibernate: !has_grown,
        }
    }

    /// Whether the next message of a live leader is not due yet, and the entries up to `earlier_end` are durable.
    fn follows_in_order(&self, inner: &Inner<M>, earlier_end: u64) -> bool {
        let raft = &inner.raft;
        // The loss or resignation of a leader puts the election clock forward.
        let silent_ticks = inner.tick_history.silent_ticks.max(raft.election_ticks() as u64);
        silent_ticks < RARE_TICKS
            && raft.persisted() >= earlier_end
            && !inner.durability.unpersisted().has_new_vote()
            && raft.leader().is_some_and(|leader| self.context().heartbeats.is_alive(node_of(leader)))
    }
}

impl<M: Machine> Inner<M> {
    /// Whether all replicas have the entries up to `earlier_end`, and nothing waits for a heartbeat or for Raft's
    /// clock.
    fn leads_in_order(&self, earlier_end: u64) -> bool {
        self.why_not_deciding().is_none()
            && self.read_indexes.is_idle()
            && self.raft.replicas().all(|(_, progress)| progress.matched >= earlier_end)
    }
}
