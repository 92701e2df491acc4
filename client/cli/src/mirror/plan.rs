//! Prints what a new mirror copies.

use highwater_client::admin::{MirrorPlan, PlannedTopic};
use highwater_common::json::status::Finding;
use highwater_common::units::human_size;
use highwater_common::wording::count;
use serde_json::{Value, json};

use super::{Target, findings};
use crate::failure::Failure;
use crate::output;

/// Prints the plan of a new mirror: in full for a dry run, and otherwise only its totals and warnings.
pub(super) fn print(target: &Target, plan: &MirrorPlan, dry_run: bool) -> Result<(), Failure> {
    if target.json {
        return output::object(&object(target, plan, dry_run));
    }
    let mirror = target.subject(&[]);
    let source = output::escaped(&plan.source_cluster_id);
    if !dry_run {
        findings::warn(&plan.findings);
        eprintln!("created {mirror}, which copies from cluster {source}: {}", sum(plan));
        eprintln!("follow it with `highwater mirror status {}`", output::escaped(&target.name));
        return Ok(());
    }

    let mut rows = Vec::new();
    for topic in &plan.topics {
        let size = topic.bytes.map_or_else(|| "-".to_owned(), human_size);
        rows.push(vec![topic.name.clone(), topic.partitions.to_string(), output::or_dash(topic.records), size]);
    }
    output::table(&["TOPIC", "PARTITIONS", "RECORDS", "SIZE"], &rows)?;
    findings::print(&plan.findings)?;
    output::line(&format!("\n{mirror} would copy from cluster {source}: {}", sum(plan)))
}

fn bytes(plan: &MirrorPlan) -> Option<i64> {
    plan.topics.iter().try_fold(0, |sum: i64, topic| Some(sum.saturating_add(topic.bytes?)))
}

fn sum(plan: &MirrorPlan) -> String {
    let size = bytes(plan).map_or_else(|| "of unknown size".to_owned(), |bytes| format!("with {}", human_size(bytes)));
    let mut parts = vec![format!("{} {size}", count(plan.topics.len(), "topic"))];
    for (number, noun) in [(plan.groups, "group"), (plan.acls, "ACL"), (plan.quotas, "quota"), (plan.schemas, "schema")]
    {
        parts.extend(number.map(|number| count(number, noun)));
    }
    let free_space =
        plan.free_bytes.map(|bytes| format!(". There is room for {}", human_size(bytes))).unwrap_or_default();
    format!("{}{free_space}", parts.join(", "))
}

fn object(target: &Target, plan: &MirrorPlan, dry_run: bool) -> Value {
    json!({
        "mirror": target.name, "result": "created", "dry_run": dry_run, "source_cluster_id": plan.source_cluster_id,
        "topics": plan.topics.iter().map(topic_object).collect::<Vec<_>>(), "bytes": bytes(plan), "free_bytes": plan.free_bytes,
        "groups": plan.groups, "acls": plan.acls, "quotas": plan.quotas, "schemas": plan.schemas,
        "findings": plan.findings.iter().map(Finding::from).collect::<Vec<_>>(),
    })
}

fn topic_object(topic: &PlannedTopic) -> Value {
    json!({ "topic": topic.name, "partitions": topic.partitions, "records": topic.records, "bytes": topic.bytes })
}
