//! Metrics for the rebalances of consumer groups.

use highwater_core::group::GroupReport;
use highwater_services::base::page::Page;

use super::lag::escape_label;

/// Writes the metrics of the groups whose coordinator knows of a rebalance.
pub(super) fn write(page: &mut Page, reports: &[GroupReport]) {
    let mut groups = Vec::new();
    for group in reports {
        if let Some(counts) = group.rebalances {
            groups.push((format!("consumergroup=\"{}\"", escape_label(&group.id)), counts));
        }
    }

    let name = "highwater_consumergroup_rebalances_total";
    page.family(name, "counter", "Rebalances of the group that this coordinator has seen.");
    for (labels, counts) in &groups {
        page.sample(name, labels, counts.total);
    }

    let name = "highwater_consumergroup_recent_rebalances";
    page.family(name, "gauge", "Rebalances of the group that began in the last 15 minutes, up to 20.");
    for (labels, counts) in &groups {
        page.sample(name, labels, counts.recent);
    }
}
