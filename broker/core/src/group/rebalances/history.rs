//! Keeps the latest rebalances of each group, and forgets the quietest groups when its memory is used up.

use std::collections::BTreeMap;

use highwater_protocol::ids::{LeaderEpoch, Timestamp};
use highwater_protocol::message::DescribeRebalancesResponse;
use highwater_protocol::message::describe_rebalances_response::{DescribedCause, DescribedRebalance};
use highwater_protocol::rebalance::CauseKind;

use super::cause::topics_changed;
use super::limits::{CAUSES_OF_A_REBALANCE, HISTORY_BYTES, REBALANCES_OF_A_GROUP, RECENT_MS};
use super::notices::{NoticeCursor, Notices, RebalanceNotice, RebalanceStep};

/// The duration of a rebalance that has not ended.
const RUNNING: i64 = -1;
/// Estimated memory of a group's entries in the maps, without its id.
const GROUP_BYTES: usize = 256;

/// How often a group has rebalanced, for the metrics.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RebalanceCounts {
    /// The number of rebalances since the coordinator began the group's history.
    pub total: u64,
    /// The number of rebalances that began in the last 15 minutes, as far as the history has them.
    pub recent: usize,
}

/// What a decision has done to the rebalances of a group.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::group) enum Progress {
    /// The causes begin a rebalance, even if an earlier one is still running. Without a cause, topics have changed.
    Begins,
    /// The causes belong to the running rebalance, or begin one if none is running.
    Continues,
}

/// The rebalance histories of all groups of one coordinator.
#[derive(Default)]
pub(in crate::group) struct Histories {
    groups: BTreeMap<String, History>,
    /// The ids of the groups, by the number of their last cause.
    by_turn: BTreeMap<u64, String>,
    last_turn: u64,
    bytes: usize,
    /// The time since which a group without a history has not rebalanced.
    since_ms: i64,
    notices: Notices,
}

/// The latest rebalances of one group.
struct History {
    /// The rebalances, the oldest first. Those that are running come last.
    rebalances: Vec<DescribedRebalance>,
    /// The time since which no rebalance is missing.
    since_ms: i64,
    /// When the group began to rebalance, if it has not been stable or empty since.
    unsettled_since_ms: Option<i64>,
    total: u64,
    /// The group's key in [`Histories::by_turn`].
    turn: u64,
}

impl Histories {
    /// Returns the empty histories of a coordinator that begins to lead.
    pub(in crate::group) fn new(term: LeaderEpoch, wall: Timestamp) -> Self {
        Self { since_ms: wall.0, notices: Notices::new(term), ..Self::default() }
    }

    /// Records the causes of a group's rebalance.
    pub(in crate::group) fn add(
        &mut self,
        id: &str,
        mut causes: Vec<DescribedCause>,
        progress: Progress,
        wall: Timestamp,
    ) {
        if causes.is_empty() {
            causes.push(topics_changed());
        }

        let mut history = self.remove(id).unwrap_or_else(|| History::new(self.since_ms));
        if progress == Progress::Begins || history.unsettled_since_ms.is_none() {
            history.begin(wall);
        }
        for mut cause in causes {
            cause.time_ms = wall.0;
            self.notices.push(id, RebalanceStep::Caused(cause.clone()));
            history.add_cause(cause);
        }

        self.last_turn += 1;
        history.turn = self.last_turn;
        self.bytes += history.bytes(id);
        self.by_turn.insert(history.turn, id.to_owned());
        self.groups.insert(id.to_owned(), history);
        self.forget_quietest();
    }

    /// Whether a group has a rebalance that has not ended.
    pub(in crate::group) fn is_running(&self, id: &str) -> bool {
        self.groups.get(id).is_some_and(|history| history.unsettled_since_ms.is_some())
    }

    /// Ends the running rebalances of a group.
    pub(in crate::group) fn end(&mut self, id: &str, wall: Timestamp) {
        let Some(history) = self.groups.get_mut(id) else { return };
        let Some(unsettled_since_ms) = history.unsettled_since_ms.take() else { return };

        let elapsed_ms = |start_ms: i64| wall.0.saturating_sub(start_ms).max(0);
        for rebalance in history.rebalances.iter_mut().filter(|rebalance| rebalance.duration_ms == RUNNING) {
            rebalance.duration_ms = elapsed_ms(rebalance.started_ms);
        }
        self.notices.push(id, RebalanceStep::Ended { duration_ms: elapsed_ms(unsettled_since_ms) });
    }

    /// Releases the history of a deleted group.
    pub(in crate::group) fn forget(&mut self, id: &str) {
        self.remove(id);
    }

    /// Returns the response to DescribeRebalances for a group that exists.
    pub(in crate::group) fn describe(&self, id: &str, wall: Timestamp) -> DescribeRebalancesResponse {
        let history = self.groups.get(id);
        DescribeRebalancesResponse {
            now_ms: wall.0,
            since_ms: history.map_or(self.since_ms, |history| history.since_ms),
            rebalances: history.map(|history| history.rebalances.clone()).unwrap_or_default(),
            ..DescribeRebalancesResponse::default()
        }
    }

    /// Returns how often a group has rebalanced, or `None` if it has no history.
    pub(in crate::group) fn counts(&self, id: &str, wall: Timestamp) -> Option<RebalanceCounts> {
        let history = self.groups.get(id)?;
        let earliest_ms = wall.0.saturating_sub(RECENT_MS);
        let recent = history.rebalances.iter().filter(|rebalance| rebalance.started_ms > earliest_ms).count();
        Some(RebalanceCounts { total: history.total, recent })
    }

    /// Returns the notices after `cursor` and the number of those that are no longer kept. Advances the cursor.
    pub(in crate::group) fn notices(&self, cursor: &mut NoticeCursor) -> (Vec<RebalanceNotice>, usize) {
        self.notices.read(cursor)
    }

    fn remove(&mut self, id: &str) -> Option<History> {
        let history = self.groups.remove(id)?;
        self.by_turn.remove(&history.turn);
        self.bytes -= history.bytes(id);
        Some(history)
    }

    /// Forgets the groups whose last rebalance is the oldest, until the others fit into [`HISTORY_BYTES`].
    fn forget_quietest(&mut self) {
        while self.bytes > HISTORY_BYTES
            && let Some((_, id)) = self.by_turn.pop_first()
            && let Some(history) = self.remove(&id)
        {
            let last_ms = history.rebalances.last().map_or(history.since_ms, |last| last.started_ms);
            self.since_ms = self.since_ms.max(last_ms);
        }
    }
}

impl History {
    fn new(since_ms: i64) -> Self {
        Self { rebalances: Vec::new(), since_ms, unsettled_since_ms: None, total: 0, turn: 0 }
    }

    fn begin(&mut self, wall: Timestamp) {
        if self.rebalances.len() == REBALANCES_OF_A_GROUP {
            self.since_ms = self.rebalances.remove(0).started_ms;
        }
        self.rebalances.reserve_exact(1);
        self.rebalances.push(DescribedRebalance {
            started_ms: wall.0,
            duration_ms: RUNNING,
            omitted_causes: 0,
            causes: Vec::new(),
        });
        self.unsettled_since_ms.get_or_insert(wall.0);
        self.total += 1;
    }

    /// Adds a cause to the newest rebalance. If that is full, a disruption replaces a harmless cause other than the
    /// first, so that the joins of a large group do not hide a member that times out.
    fn add_cause(&mut self, cause: DescribedCause) {
        let Some(DescribedRebalance { causes, omitted_causes, .. }) = self.rebalances.last_mut() else { return };
        if causes.len() == CAUSES_OF_A_REBALANCE {
            *omitted_causes = omitted_causes.saturating_add(1);
            match causes.iter().rposition(|kept| !is_disruption(kept)) {
                Some(harmless) if harmless > 0 && is_disruption(&cause) => {
                    causes.remove(harmless);
                }
                _ => return,
            }
        }
        causes.reserve_exact(1);
        causes.push(cause);
    }

    /// Estimates the memory of this history, which belongs to the group `id`.
    fn bytes(&self, id: &str) -> usize {
        let mut bytes = GROUP_BYTES + 2 * id.len() + self.rebalances.len() * size_of::<DescribedRebalance>();
        for cause in self.rebalances.iter().flat_map(|rebalance| &rebalance.causes) {
            let texts = [&cause.member_id, &cause.instance_id, &cause.client_id, &cause.client_host, &cause.reason];
            bytes += size_of::<DescribedCause>() + texts.into_iter().map(String::len).sum::<usize>();
        }
        bytes
    }
}

fn is_disruption(cause: &DescribedCause) -> bool {
    CauseKind::from_number(cause.kind).is_disruption()
}

#[cfg(test)]
mod tests {
    use super::super::Actor;
    use super::super::limits::KEPT_NOTICES;
    use super::*;

    fn cause(kind: CauseKind, text: &str) -> DescribedCause {
        let actor = Actor {
            member_id: text,
            instance_id: Some(text),
            client_id: text,
            client_host: text,
            rebalance_timeout_ms: 0,
        };
        actor.cause(kind, Some(text))
    }

    #[test]
    fn many_groups_do_not_displace_one_that_keeps_rebalancing() {
        let mut histories = Histories::new(LeaderEpoch(1), Timestamp(0));
        for number in 0..10_000 {
            let id = if number % 10 == 0 { "busy".to_owned() } else { format!("g{number}") };
            histories.add(&id, vec![cause(CauseKind::Joined, "a")], Progress::Begins, Timestamp(number));
            assert!(histories.bytes <= HISTORY_BYTES);
        }

        let now = Timestamp(10_000);
        assert_eq!(histories.counts("busy", now), Some(RebalanceCounts { total: 1000, recent: 20 }));
        assert_eq!(histories.describe("busy", now).since_ms, 9790);
        let forgotten = histories.describe("g1", now);
        assert!(forgotten.rebalances.is_empty() && forgotten.since_ms > 9000, "{forgotten:?}");

        for id in histories.groups.keys().cloned().collect::<Vec<_>>() {
            histories.forget(&id);
        }
        assert_eq!((histories.bytes, histories.by_turn.len()), (0, 0));
    }

    #[test]
    fn the_largest_history_of_a_group_fits() {
        let mut histories = Histories::new(LeaderEpoch(1), Timestamp(0));
        for _ in 0..30 {
            let causes = vec![cause(CauseKind::Left, &"\u{e9}".repeat(10_000)); 10];
            histories.add("g", causes, Progress::Begins, Timestamp(1));
        }
        assert_eq!(histories.describe("g", Timestamp(1)).rebalances.len(), REBALANCES_OF_A_GROUP);
    }

    #[test]
    fn joins_do_not_hide_a_timeout() {
        let mut histories = Histories::new(LeaderEpoch(1), Timestamp(0));
        histories.add("g", vec![cause(CauseKind::Joined, "a"); 50], Progress::Continues, Timestamp(1));
        histories.add("g", vec![cause(CauseKind::RebalanceTimeout, "slow")], Progress::Continues, Timestamp(2));

        let rebalance = histories.describe("g", Timestamp(3)).rebalances.remove(0);
        assert_eq!((rebalance.causes[4].client_id.as_str(), rebalance.omitted_causes), ("slow", 46));
    }

    #[test]
    fn each_notice_is_read_or_counted_once() {
        let mut cursor = NoticeCursor::default();
        for term in [1, 2] {
            let mut histories = Histories::new(LeaderEpoch(term), Timestamp(0));
            histories.add("g", vec![cause(CauseKind::Joined, "a"); 50], Progress::Begins, Timestamp(1));
            let (notices, missed) = histories.notices(&mut cursor);
            assert_eq!((notices.len(), missed), (KEPT_NOTICES, 50 - KEPT_NOTICES));

            histories.end("g", Timestamp(8));
            let ended = RebalanceNotice { group: "g".to_owned(), step: RebalanceStep::Ended { duration_ms: 7 } };
            assert_eq!(histories.notices(&mut cursor), (vec![ended], 0));
        }
    }
}
