//! Lets replicas that campaign together agree on one candidate before any of them votes.
//!
//! Raft's random timeouts prevent split votes only if they differ by more than a flush and a round trip. So a replica
//! that grants a pre-vote *yields*: it ends its own campaign, and waits for another timeout. If two requests cross,
//! only the replica of the lower rank yields. It gets the other's request before the response to its own.

use highwater_core::machine::Machine;
use raft::StateRole;
use raft::eraftpb::{Message, MessageType};

use crate::replica::raft_step::random_number;
use crate::replica::{Inner, Replica};

/// Another replica that asks for a pre-vote.
pub(super) struct Competitor {
    raft_id: u64,
    /// Term and index of its last entry.
    log_end: (u64, u64),
}

/// The competing candidates to which a replica has yielded in a term. Each gets one chance, because it may be unable to
/// win.
#[derive(Default)]
pub(super) struct Yields {
    term: u64,
    competitors: Vec<u64>,
}

impl Competitor {
    /// Returns the sender of a message, if it asks for a pre-vote.
    pub(super) fn of(message: &Message) -> Option<Self> {
        let asks = message.get_msg_type() == MessageType::MsgRequestPreVote;
        asks.then_some(Self { raft_id: message.from, log_end: (message.log_term, message.index) })
    }
}

impl Yields {
    /// Notes a competitor, and returns whether it is new in this term.
    fn insert(&mut self, term: u64, raft_id: u64) -> bool {
        if self.term != term {
            *self = Self { term, competitors: Vec::new() };
        }
        if self.competitors.contains(&raft_id) {
            return false;
        }
        self.competitors.push(raft_id);
        true
    }
}

impl<M: Machine> Replica<M> {
    /// Decides whether this replica or a competing candidate continues its campaign. Call it right after Raft has
    /// handled the competitor's request.
    pub(super) fn meet_competitor(&self, inner: &mut Inner<M>, competitor: &Competitor) {
        let raft = &mut inner.raft;
        let term = raft.term();

        if raft.role() == StateRole::PreCandidate {
            let log_end = (raft.last_term(), raft.last_index());
            if log_end > competitor.log_end {
                // The competitor cannot win here. It may have ignored the first request, while it still trusted the
                // leader.
                return self.start_election(inner);
            }
            if log_end == competitor.log_end && self.rank(raft.id(), term) > self.rank(competitor.raft_id, term) {
                return;
            }
        }

        if !raft.has_granted_pre_vote() || !inner.yields.insert(term, competitor.raft_id) {
            return;
        }
        match raft.role() {
            StateRole::Follower | StateRole::PreCandidate => raft.step_down(),
            // Its votes may still come.
            StateRole::Candidate => raft.restart_election_clock(),
            StateRole::Leader => {}
        }
    }

    /// Returns the rank that breaks a tie between two candidates. All nodes compute the same, and it differs between
    /// partitions, so that no node wins all of them.
    fn rank(&self, raft_id: u64, term: u64) -> usize {
        let (topic, _) = self.key().topic_id.as_u64_pair();
        let seed = topic.wrapping_add_signed(self.key().partition.into());
        random_number(seed, raft_id, term)
    }
}
