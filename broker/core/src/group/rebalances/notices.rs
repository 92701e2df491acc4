//! The latest steps of rebalances, which the node reads for its log.

use std::collections::VecDeque;

use highwater_protocol::ids::LeaderEpoch;
use highwater_protocol::message::describe_rebalances_response::DescribedCause;

use super::cause::cut;
use super::limits::{CAUSE_TEXT_BYTES, KEPT_NOTICES};

/// A step in the rebalance of a group, for the log.
#[derive(Clone, PartialEq, Debug)]
pub struct RebalanceNotice {
    /// The group id, shortened if it is very long.
    pub group: String,
    /// What happened.
    pub step: RebalanceStep,
}

/// A step in the rebalance of a group.
#[derive(Clone, PartialEq, Debug)]
pub enum RebalanceStep {
    /// Something started or prolonged a rebalance.
    Caused(DescribedCause),
    /// The group is stable or empty again.
    Ended {
        /// How long the group was rebalancing without a break.
        duration_ms: i64,
    },
}

/// How far a reader has read the rebalance notices of one coordinator.
#[derive(Clone, Copy, Default, Debug)]
pub struct NoticeCursor {
    term: Option<LeaderEpoch>,
    count: usize,
}

/// The latest rebalance notices of one coordinator.
#[derive(Default)]
pub(super) struct Notices {
    latest: VecDeque<RebalanceNotice>,
    end: NoticeCursor,
}

impl Notices {
    pub(super) fn new(term: LeaderEpoch) -> Self {
        Self { latest: VecDeque::new(), end: NoticeCursor { term: Some(term), count: 0 } }
    }

    pub(super) fn push(&mut self, group: &str, step: RebalanceStep) {
        if self.latest.len() == KEPT_NOTICES {
            self.latest.pop_front();
        }
        self.latest.push_back(RebalanceNotice { group: cut(group, CAUSE_TEXT_BYTES), step });
        self.end.count += 1;
    }

    /// Returns the notices after `cursor` and the number of those that are no longer kept. Advances the cursor.
    pub(super) fn read(&self, cursor: &mut NoticeCursor) -> (Vec<RebalanceNotice>, usize) {
        let read = if cursor.term == self.end.term { cursor.count } else { 0 };
        let unread = self.end.count.saturating_sub(read);
        let kept = unread.min(self.latest.len());
        *cursor = self.end;
        (self.latest.iter().skip(self.latest.len() - kept).cloned().collect(), unread - kept)
    }
}
