//! The latest rebalances of a consumer group, and the members that keep causing them.

use highwater_client::admin::{Admin, GroupDescription};
use highwater_common::rebalances::{culprits, describe};
use highwater_common::wording;

use super::finding::{Check, Finding};
use crate::output;

/// Returns a warning for each member that keeps causing rebalances. If there is none, and the group has members,
/// returns its last rebalance.
pub(super) async fn examine(admin: &Admin, group: &GroupDescription) -> Vec<Finding> {
    let history = match admin.describe_rebalances(&group.group).await {
        Ok(Some(history)) => history,
        Ok(None) => return Vec::new(),
        Err(error) => return vec![Finding::skipped(Check::Rebalances, error.to_string())],
    };

    let mut findings = Vec::new();
    for culprit in culprits(&history) {
        findings.push(Finding::warning(Check::Rebalances, culprit.summary()).advice(culprit.advice()));
    }
    if findings.is_empty() && !group.members.is_empty() {
        let count = wording::count(history.rebalances.len(), "rebalance");
        let mut text = format!("{count} since {}", output::time(history.since_ms));
        if let Some(cause) = history.rebalances.last().and_then(|last| last.causes.first()) {
            text += &format!("; the last began at {}, when {}", output::time(cause.time_ms), describe(cause));
        }
        findings.push(Finding::ok(Check::Rebalances, text));
    }
    findings
}
