//! Records in the history of rebalances what a decision has done to a group.
//!
//! A consumer group changes only when the decision's entry is folded, so a decision with an entry is traced after that.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::message::DescribeRebalancesResponse;
use highwater_protocol::message::describe_rebalances_response::DescribedCause;

use super::classic::ClassicState;
use super::consumer::ConsumerState;
use super::rebalances::{NoticeCursor, Progress, RebalanceNotice};
use super::{Decision, Group, GroupMachine};

/// A decision about the members of a group that has yet to be recorded in the history of rebalances.
pub(super) struct PendingTrace {
    group: String,
    causes: Vec<DescribedCause>,
    /// The group's epoch before the decision, if it was a consumer group.
    former_epoch: Option<i32>,
    wall: Timestamp,
}

impl GroupMachine {
    /// Returns the rebalance notices after `cursor` and the number of those that are no longer kept. Advances the
    /// cursor.
    pub fn rebalance_notices(&self, cursor: &mut NoticeCursor) -> (Vec<RebalanceNotice>, usize) {
        self.soft.rebalances.notices(cursor)
    }

    pub(super) fn describe_rebalances(&self, id: &str, wall: Timestamp) -> DescribeRebalancesResponse {
        if self.groups.contains_key(id) {
            return self.soft.rebalances.describe(id, wall);
        }
        DescribeRebalancesResponse { error_code: ErrorCode::GroupIdNotFound.number(), ..Default::default() }
    }

    /// Takes the causes out of a decision about the group `id`. Records them now, or when its entry is folded.
    pub(super) fn trace(&mut self, id: &str, wall: Timestamp, out: &mut Decision) {
        if out.causes.is_empty() && out.changes.is_empty() {
            return;
        }

        let former_epoch = self.groups.get(id).and_then(Group::as_consumer).map(|group| group.epoch);
        let trace = PendingTrace { group: id.to_owned(), causes: std::mem::take(&mut out.causes), former_epoch, wall };
        if out.changes.is_empty() {
            self.finish_trace(trace);
        } else {
            self.soft.pending_trace = Some(trace);
        }
    }

    /// Records a decision that has taken effect in its group.
    pub(super) fn finish_trace(&mut self, trace: PendingTrace) {
        let PendingTrace { group: id, causes, former_epoch, wall } = trace;
        let histories = &mut self.soft.rebalances;
        let has_ended = match self.groups.get(&id) {
            None | Some(Group::Share(_)) => false,
            Some(Group::Classic(group)) => {
                if !causes.is_empty() {
                    histories.add(&id, causes, Progress::Continues, wall);
                }
                matches!(group.state(), ClassicState::Stable | ClassicState::Empty)
            }
            Some(Group::Consumer(group, _)) => {
                // A new regular expression gets its epoch later, when it has been matched against the topics.
                let awaits_regex = group.has_unresolved_regex();
                if former_epoch != Some(group.epoch) || (awaits_regex && !causes.is_empty()) {
                    histories.add(&id, causes, Progress::Begins, wall);
                }
                histories.is_running(&id)
                    && !awaits_regex
                    && matches!(group.state(), ConsumerState::Stable | ConsumerState::Empty)
            }
        };
        if has_ended {
            histories.end(&id, wall);
        }
    }
}
