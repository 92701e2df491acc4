//! What the bucket has as JSON, for `--json` and the console.

use highwater_client::admin::{BackupReport, ClusterBackup, LeftHistory, RestoreWarning, TopicBackup};
use serde_json::{Value, json};

/// Returns the object of a listing.
pub fn listing(report: &BackupReport) -> Value {
    json!({
        "bucket": report.bucket,
        "clusters": report.clusters.iter().map(cluster).collect::<Value>(),
        "deleted_topics": report.topics.iter().map(deleted_topic).collect::<Value>(),
        "warnings": warnings(report),
    })
}

/// Returns the warnings of any report.
pub fn warnings(report: &BackupReport) -> Value {
    let mut objects = Vec::new();
    for RestoreWarning { kind, message, subjects, .. } in &report.warnings {
        objects.push(json!({ "kind": kind, "message": message, "subjects": subjects }));
    }
    Value::Array(objects)
}

fn cluster(cluster: &ClusterBackup) -> Value {
    json!({
        "cluster_id": cluster.cluster_id,
        "state": cluster.state,
        "is_rehearsal": cluster.is_rehearsal,
        "saved_at_ms": cluster.saved_at_ms,
        "taken_over_by": cluster.taken_over_by,
        "topics": cluster.topics,
        "groups": cluster.groups,
        "earliest_ms": cluster.earliest_ms,
        "pinned_by": cluster.pinned_by,
        "histories": cluster.histories.iter().map(history).collect::<Value>(),
    })
}

fn history(history: &LeftHistory) -> Value {
    json!({ "history": history.number, "saved_at_ms": history.saved_at_ms, "topics": history.topics })
}

fn deleted_topic(topic: &TopicBackup) -> Value {
    json!({
        "topic": topic.name,
        "id": topic.id,
        "partitions": topic.partitions,
        "deleted_at_ms": topic.saved_at_ms,
        "earliest_ms": topic.earliest_ms,
    })
}
