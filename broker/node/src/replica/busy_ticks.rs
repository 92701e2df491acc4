//! Lets a replica tick rarely while it exchanges entries. They show all that its ticks and heartbeats would find out.
//!
//! The first tick that sees no such progress returns to the usual interval. The loss of a node wakes its followers at once.

use highwater_core::machine::Machine;
use raft::StateRole;

use crate::limits::{BUSY_TICK_MS, RAFT_TICK_MS};
use crate::replica::Inner;

impl<M: Machine> Inner<M> {
    /// Returns the time until the next tick. Call it at each tick, before Raft counts that.
    pub(super) fn next_tick_in_ms(&mut self) -> u64 {
        let raft = &self.raw.raft;
        let earlier_end = std::mem::replace(&mut self.end_at_last_tick, raft.raft_log.last_index());
        // One entry alone is usually followed by hibernation.
        let is_beyond = |index: u64| index > earlier_end + 1;

        let is_busy = match raft.state {
            StateRole::Leader => {
                raft.lead_transferee.is_none() && raft.prs().iter().all(|(_, progress)| is_beyond(progress.matched))
            }
            StateRole::Follower => raft.election_elapsed == 0 && is_beyond(raft.raft_log.last_index()),
            StateRole::Candidate | StateRole::PreCandidate => false,
        };
        if is_busy { BUSY_TICK_MS } else { RAFT_TICK_MS }
    }
}
