//! The part of `group describe` that shows a group's latest rebalances, and the members that keep causing them.

use highwater_client::admin::{Admin, GroupDescription, Rebalance, RebalanceHistory};
use highwater_common::rebalances::culprits;
use highwater_common::wording;

use crate::failure::Failure;
use crate::output;

const COLUMNS: [&str; 7] = ["STARTED", "TOOK", "CAUSE", "INSTANCE", "CLIENT", "HOST", "REASON"];

/// Returns the rebalances of a consumer group, if its coordinator keeps them. If the request fails, standard error says
/// why.
pub(super) async fn load(admin: &Admin, group: &GroupDescription) -> Option<RebalanceHistory> {
    if group.is_share_group() {
        return None;
    }
    admin.describe_rebalances(&group.group).await.unwrap_or_else(|error| {
        eprintln!("highwater: the rebalances are missing: {}", wording::client_error(&error));
        None
    })
}

/// Prints the rebalances as a table, followed by the members that keep causing them.
pub(super) fn print(history: &RebalanceHistory) -> Result<(), Failure> {
    let count = wording::count(history.rebalances.len(), "rebalance");
    output::line(&format!(
        "\n{count} since {}, where the coordinator's history begins",
        output::time(history.since_ms)
    ))?;
    if !history.rebalances.is_empty() {
        let rows: Vec<_> = history.rebalances.iter().flat_map(rows_of).collect();
        output::table(&COLUMNS, &rows)?;
    }

    for culprit in culprits(history) {
        output::line(&format!("\n{}\n{}", output::escaped(&culprit.summary()), culprit.advice()))?;
    }
    Ok(())
}

/// Returns a row for each cause of a rebalance. Only the first row has the rebalance's start and duration.
fn rows_of(rebalance: &Rebalance) -> Vec<Vec<String>> {
    let took = match rebalance.duration {
        Some(duration) => format!("{:.1} s", duration.as_secs_f64()),
        None => "running".to_owned(),
    };
    let mut times = [output::time(rebalance.started_ms), took];

    let mut rows = Vec::new();
    for cause in &rebalance.causes {
        let [started, took] = std::mem::take(&mut times);
        let (instance, client, host) = match cause.member.clone() {
            Some(member) => (member.instance.unwrap_or_default(), member.client, member.host),
            None => Default::default(),
        };
        let reason = cause.reason.clone().unwrap_or_default();
        rows.push(vec![started, took, cause.kind.name().to_owned(), instance, client, host, reason]);
    }
    if rebalance.omitted_causes > 0 {
        rows.push(vec![String::new(), String::new(), format!("and {} more", rebalance.omitted_causes)]);
    }
    rows
}
