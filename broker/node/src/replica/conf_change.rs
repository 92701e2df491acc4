//! Membership changes. The leader of a partition brings its Raft group to the replicas that the controller wants.
//!
//! New replicas start as learners. Once they have nearly caught up, one joint change makes them voters and removes the
//! old ones. So at every moment as many voters hold the log as before.
//!
//! Only the controller's Raft group has replicas that stay learners, and voters that become learners again.

use highwater_core::machine::Machine;
use raft::eraftpb::{ConfChangeTransition, ConfChangeType};

use crate::base::ids::node_of;
use crate::base::outbox::Outbox;
use crate::limits::NEARLY_CAUGHT_UP_ENTRIES;
use crate::replica::membership::{Membership, conf_change};
use crate::replica::{Inner, Replica};

/// The Raft ids of the replicas that a Raft group should have.
#[derive(Debug)]
pub(crate) struct WantedMembers {
    pub(crate) voters: Vec<u64>,
    pub(crate) learners: Vec<u64>,
}

/// The next step of a membership change.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Step {
    /// The Raft group has the wanted voters.
    Done,
    /// Wait until replicas have caught up, or until a running change is complete.
    Wait,
    /// Add these replicas as learners.
    AddLearners(Vec<u64>),
    /// Make some replicas voters, and others learners, and remove some.
    ChangeVoters { join: Vec<u64>, demote: Vec<u64>, leave: Vec<u64> },
    /// The leader itself has to stop voting, so another replica must lead first.
    TransferLeadership,
}

/// Returns the next step from a membership to the wanted voters. The leader knows which replicas respond and are close
/// to the end of its log.
fn next_step(now: &Membership, wanted: &WantedMembers, own: u64, is_close: &dyn Fn(u64) -> bool) -> Step {
    if !now.voters_outgoing.is_empty() {
        return Step::Wait;
    }

    let known: Vec<u64> = now.voters.iter().chain(&now.learners).copied().collect();
    let all_wanted = [&wanted.voters[..], &wanted.learners].concat();
    let unknown = without(&all_wanted, &known);
    if !unknown.is_empty() {
        return Step::AddLearners(unknown);
    }

    let join = without(&wanted.voters, &now.voters);
    // The leader stays until another replica leads.
    let demote = without(&without(&wanted.learners, &now.learners), &[own]);
    let leave = without(&without(&known, &all_wanted), &[own]);
    if join.is_empty() && demote.is_empty() && leave.is_empty() {
        return if wanted.voters.contains(&own) { Step::Done } else { Step::TransferLeadership };
    }

    // If most of the new voters were away, nothing could be committed after the change, not even another change.
    let next_voters: Vec<u64> = known.iter().copied().filter(|id| *id == own || wanted.voters.contains(id)).collect();
    let mut could_go_on =
        next_voters == now.voters || next_voters.iter().filter(|id| is_close(**id)).count() * 2 > next_voters.len();
    if planted!(MovesToTheAbsent) {
        could_go_on = true;
    }
    if could_go_on && join.iter().all(|id| is_close(*id)) {
        Step::ChangeVoters { join, demote, leave }
    } else {
        Step::Wait
    }
}

fn without(ids: &[u64], excluded: &[u64]) -> Vec<u64> {
    ids.iter().filter(|id| !excluded.contains(id)).copied().collect()
}

impl<M: Machine> Inner<M> {
    /// Whether a follower knows that the last membership change is committed. Until then it may take itself for a
    /// learner, and ignore a transfer of the leadership, which stops all writes for an election timeout.
    pub(crate) fn knows_members(&self, raft_id: u64) -> bool {
        self.raft.progress(raft_id).is_some_and(|progress| progress.committed_index >= self.membership_index.0)
    }

    /// Whether the leader knows that a replica has an entry.
    fn has_entry(&self, raft_id: u64, index: u64) -> bool {
        self.raft.progress(raft_id).is_some_and(|progress| progress.matched >= index)
    }

    /// Whether a replica has the last membership change, and knows that it is committed. The leader has to know that
    /// durably.
    fn has_committed_members(&self, raft_id: u64) -> bool {
        if !self.has_entry(raft_id, self.membership_index.0) {
            return false;
        }
        if raft_id == self.raft.id() {
            self.durability.unpersisted().is_durable(self.membership_ready)
        } else {
            self.knows_members(raft_id)
        }
    }
}

impl<M: Machine> Replica<M> {
    /// Takes the next step towards the wanted voters, if this replica leads. Returns whether the group has the
    /// wanted members, and each voter knows that the change is committed.
    pub(crate) fn take_membership_step(
        &self,
        inner: &mut Inner<M>,
        wanted: &WantedMembers,
        outbox: &mut dyn Outbox,
    ) -> bool {
        if !inner.takes_input() || inner.why_not_deciding().is_some() || inner.raft.has_pending_conf() {
            return false;
        }
        let raft = &inner.raft;
        let now = Membership::from(&raft.conf_state());

        let wanted_change = match next_step(&now, wanted, raft.id(), &|id| self.is_nearly_caught_up(inner, id)) {
            Step::Wait => {
                // Raft notices which replicas respond only while its clock runs.
                inner.wake();
                return false;
            }
            Step::Done => {
                // Removed replicas are needed until all others know durably that they were removed (safety rule 2).
                return wanted.voters.iter().all(|id| inner.has_committed_members(*id));
            }
            Step::TransferLeadership => {
                let next = self.best_successor(inner, &wanted.voters);
                inner.wake();
                if let Some(next) = next
                    && inner.knows_members(next)
                {
                    inner.raft.transfer_leader(next);
                }
                return false;
            }
            Step::AddLearners(ids) => {
                conf_change(ConfChangeTransition::Auto, &[(&ids, ConfChangeType::AddLearnerNode)])
            }
            Step::ChangeVoters { join, demote, leave } => {
                let parts = [
                    (&join[..], ConfChangeType::AddNode),
                    (&demote[..], ConfChangeType::AddLearnerNode),
                    (&leave[..], ConfChangeType::RemoveNode),
                ];
                conf_change(ConfChangeTransition::Auto, &parts)
            }
        };
        tracing::debug!(replica = %self.key(), ?wanted, change = ?wanted_change, "changing the members of the Raft group");
        inner.wake();
        if let Err(error) = inner.raft.propose_conf_change(wanted_change) {
            // Raft takes no proposals while it transfers the leadership. This or the next leader tries again.
            tracing::debug!(replica = %self.key(), %error, "Raft dropped a membership change");
        }
        self.handle_readys(inner, outbox);
        false
    }

    /// Whether a replica responds, lacks only the newest entries, and is not held back by the throttle.
    fn is_nearly_caught_up(&self, inner: &Inner<M>, id: u64) -> bool {
        // Raft counts a new replica as active before its node has even created it. Only a confirmed entry shows that it
        // exists.
        let mut needed = inner.raft.last_index().saturating_sub(NEARLY_CAUGHT_UP_ENTRIES).max(1);
        if planted!(SilentLearnerPromoted) {
            needed = 0;
        }
        self.responds(inner, id) && inner.has_entry(id, needed) && !self.is_held_back(inner, id)
    }

    /// Chooses the next leader among the voters that respond: one with space on its disk, then one whose node has
    /// caught up, and then the longest log.
    fn best_successor(&self, inner: &Inner<M>, voters: &[u64]) -> Option<u64> {
        voters.iter().copied().filter(|id| self.responds(inner, *id)).max_by_key(|id| {
            let has_space = !self.context().heartbeats.is_full(node_of(*id));
            let has_caught_up = !self.context().peers.is_catching_up(node_of(*id));
            let matched = inner.raft.progress(*id).map(|progress| progress.matched);
            (has_space, has_caught_up, matched)
        })
    }

    /// Whether a replica is this one, or has answered lately and its node is alive.
    fn responds(&self, inner: &Inner<M>, raft_id: u64) -> bool {
        let raft = &inner.raft;
        let is_active = raft.progress(raft_id).is_some_and(|progress| progress.recent_active);
        raft_id == raft.id() || (is_active && self.context().heartbeats.is_alive(node_of(raft_id)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members(voters: &[u64], learners: &[u64]) -> Membership {
        Membership { voters: voters.to_vec(), learners: learners.to_vec(), ..Membership::default() }
    }

    fn only_voters(voters: &[u64]) -> WantedMembers {
        WantedMembers { voters: voters.to_vec(), learners: Vec::new() }
    }

    #[test]
    fn voters_become_learners_and_the_leader_last() {
        let wanted = WantedMembers { voters: vec![2, 4], learners: vec![1, 3, 5] };
        let step =
            |voters: &[u64], learners: &[u64], own| next_step(&members(voters, learners), &wanted, own, &|id| id != 5);
        assert_eq!(step(&[1, 2, 3], &[4], 1), Step::AddLearners(vec![5]));
        let change = Step::ChangeVoters { join: vec![4], demote: vec![3], leave: vec![] };
        assert_eq!(step(&[1, 2, 3], &[4, 5], 1), change, "a learner that is away holds up nothing");
        assert_eq!(step(&[1, 2, 4], &[3, 5], 1), Step::TransferLeadership);
        assert_eq!(step(&[1, 2, 4], &[3, 5], 2), Step::ChangeVoters { join: vec![], demote: vec![1], leave: vec![] });
        assert_eq!(step(&[2, 4], &[1, 3, 5], 2), Step::Done);
    }

    #[test]
    fn one_to_three_and_on_to_others() {
        let step = |voters: &[u64], learners: &[u64], wanted: &[u64], close: &[u64]| {
            next_step(&members(voters, learners), &only_voters(wanted), 1, &|id| close.contains(&id))
        };
        assert_eq!(step(&[1], &[], &[1, 2, 3], &[]), Step::AddLearners(vec![2, 3]));
        assert_eq!(step(&[1], &[2, 3], &[1, 2, 3], &[2]), Step::Wait, "one learner has not caught up");
        assert_eq!(
            step(&[1], &[2, 3], &[1, 2, 3], &[2, 3]),
            Step::ChangeVoters { join: vec![2, 3], demote: vec![], leave: vec![] }
        );
        assert_eq!(step(&[1, 2, 3], &[], &[1, 2, 3], &[]), Step::Done);
        assert_eq!(step(&[1, 2, 3], &[], &[1, 2], &[1, 3]), Step::Wait, "one of the two remaining voters is away");
        assert_eq!(
            step(&[1, 2, 3], &[], &[1, 2], &[1, 2]),
            Step::ChangeVoters { join: vec![], demote: vec![], leave: vec![3] }
        );
        assert_eq!(
            step(&[1, 2, 3], &[4, 5], &[1, 4, 5], &[4, 5]),
            Step::ChangeVoters { join: vec![4, 5], demote: vec![], leave: vec![2, 3] }
        );
        assert_eq!(
            step(&[1, 2, 3], &[9], &[1, 2, 3], &[]),
            Step::ChangeVoters { join: vec![], demote: vec![], leave: vec![9] },
            "the move was cancelled"
        );
    }

    #[test]
    fn a_leader_that_is_to_go_stays_until_another_leads() {
        let step = |now: &Membership| next_step(now, &only_voters(&[2, 3, 4]), 1, &|_| true);
        assert_eq!(
            step(&members(&[1, 2, 3], &[4])),
            Step::ChangeVoters { join: vec![4], demote: vec![], leave: vec![] }
        );
        assert_eq!(step(&members(&[1, 2, 3, 4], &[])), Step::TransferLeadership);
        let joint = Membership { voters_outgoing: vec![1, 2, 3], ..members(&[1, 2, 3, 4], &[]) };
        assert_eq!(step(&joint), Step::Wait);
        let by_another = next_step(&members(&[1, 2, 3, 4], &[]), &only_voters(&[2, 3, 4]), 2, &|_| true);
        assert_eq!(by_another, Step::ChangeVoters { join: vec![], demote: vec![], leave: vec![1] });
    }
}
