//! The status of mirrors, subscriptions and the bucket as JSON: the fields that `--json` and the console both have.
//!
//! Each of them adds the fields that it names in its own way, and all offsets, which the console writes as strings.

use highwater_client::admin::{Mirror, MirrorFinding, MirroredPartition, MirroredTopic, RemotePartition, Subscription};
use serde_json::{Value, json};

use crate::mirror::{self, Progress};

/// Returns the object of a mirror in a list.
pub fn mirror(mirror: &Mirror) -> Value {
    let mut object = json!(Progress::of_mirror(mirror));
    object["source"] = json!(mirror.setting("source"));
    object["topic_count"] = json!(mirror.topics.len());
    object
}

/// Returns the object of a partition that a mirror copies.
pub fn mirrored_partition(topic: &MirroredTopic, partition: &MirroredPartition) -> Value {
    json!({
        "partition": partition.partition,
        "state": mirror::partition_state(topic, partition),
        "node": partition.node,
        "lag": partition.lag(),
        "lag_ms": partition.lag_ms,
        "error": partition.error,
    })
}

/// Returns an object for each finding of a mirror.
pub fn findings(findings: &[MirrorFinding]) -> Vec<Value> {
    findings.iter().map(finding).collect()
}

fn finding(finding: &MirrorFinding) -> Value {
    json!({
        "severity": mirror::severity(finding.severity),
        "kind": finding.kind,
        "name": finding.name,
        "message": finding.message,
    })
}

/// Returns the object of a subscription in a list.
pub fn subscription(subscription: &Subscription) -> Value {
    json!({
        "state": crate::subscription::state(subscription).name(),
        "topics": subscription.topics(),
        "url": subscription.setting("url"),
        "owner": subscription.owner,
    })
}

/// Returns the field `remote` of a partition that uses the bucket.
pub fn remote_partition(partition: &RemotePartition) -> Value {
    let backup_age = partition.backup.and_then(|backup| backup.age);
    json!({
        "is_tiered": partition.is_tiered,
        "is_restoring": partition.is_restoring,
        "local_bytes": partition.local_bytes,
        "has_backups": partition.backup.is_some(),
        "backup_age_ms": backup_age.map(|age| age.as_millis()),
        "failure": partition.failure,
    })
}
