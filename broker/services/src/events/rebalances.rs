//! Writes the rebalances of the groups that this node coordinates to the log, at a limited rate.
//!
//! These lines do not become events. A group may rebalance for days, and would push all other events out of their file.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use highwater_core::group::{NoticeCursor, RebalanceNotice, RebalanceStep};
use highwater_node::Node;
use highwater_protocol::rebalance::CauseKind;
use highwater_storage::journal::record::LogId;

use super::limits::{EVENT_PERIOD, REBALANCE_LINES, REBALANCE_LINES_OF_A_GROUP, REBALANCE_LOG_INTERVAL};

/// The `tracing` target of the log lines about rebalances.
pub(super) const TARGET: &str = module_path!();

/// Counts the log lines about rebalances in the current minute.
#[derive(Default)]
struct LineBudget {
    by_group: BTreeMap<String, usize>,
    admitted: usize,
    left_out: usize,
}

impl LineBudget {
    /// Counts a line about a group, and returns whether to write it.
    fn admit(&mut self, group: &str) -> bool {
        let of_group = self.by_group.get(group).copied().unwrap_or(0);
        if self.admitted == REBALANCE_LINES || of_group == REBALANCE_LINES_OF_A_GROUP {
            self.left_out += 1;
            return false;
        }
        self.by_group.insert(group.to_owned(), of_group + 1);
        self.admitted += 1;
        true
    }
}

/// Logs the causes and ends of rebalances, until the task is aborted.
pub async fn log_rebalances(node: Arc<Node>) {
    let mut cursors: BTreeMap<LogId, NoticeCursor> = BTreeMap::new();
    loop {
        let mut budget = LineBudget::default();
        let started = Instant::now();
        while started.elapsed() < EVENT_PERIOD {
            tokio::time::sleep(REBALANCE_LOG_INTERVAL).await;
            log_new_notices(&node, &mut cursors, &mut budget);
        }
        if budget.left_out > 0 {
            tracing::info!(
                left_out = budget.left_out,
                "too many rebalances to log; `highwater group describe` shows those of a group"
            );
        }
    }
}

fn log_new_notices(node: &Node, cursors: &mut BTreeMap<LogId, NoticeCursor>, budget: &mut LineBudget) {
    for coordinator in node.groups() {
        if coordinator.serving().is_none() {
            continue;
        }

        // A coordinator that is busy now is read the next time.
        let cursor = cursors.entry(coordinator.log_id()).or_default();
        let read = coordinator.peek(Duration::ZERO, |machine| machine.rebalance_notices(cursor));
        let Some((notices, missed)) = read else { continue };

        budget.left_out += missed;
        for notice in notices {
            if budget.admit(&notice.group) {
                log(&notice);
            }
        }
    }
}

fn log(notice: &RebalanceNotice) {
    let group = notice.group.as_str();
    match &notice.step {
        RebalanceStep::Caused(cause) => tracing::info!(
            group,
            cause = CauseKind::from_number(cause.kind).name(),
            client_id = non_empty(&cause.client_id),
            host = non_empty(&cause.client_host),
            instance = non_empty(&cause.instance_id),
            member = non_empty(&cause.member_id),
            reason = non_empty(&cause.reason),
            "a group is rebalancing"
        ),
        RebalanceStep::Ended { duration_ms } => {
            tracing::info!(group, duration_ms = *duration_ms, "a group has finished rebalancing");
        }
    }
}

fn non_empty(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_storm_in_one_group_leaves_lines_for_the_others() {
        let mut budget = LineBudget::default();
        assert_eq!((0..1000).filter(|_| budget.admit("storm")).count(), REBALANCE_LINES_OF_A_GROUP);
        assert!(budget.admit("other"));

        let admitted = (0..1000).filter(|number| budget.admit(&format!("g{number}"))).count();
        assert_eq!(admitted, REBALANCE_LINES - REBALANCE_LINES_OF_A_GROUP - 1);
        assert_eq!(budget.left_out, 2001 - REBALANCE_LINES);
    }
}
