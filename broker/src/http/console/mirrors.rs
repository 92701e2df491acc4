//! Mirrors. The console only shows them: their changes need files of the operator, or wait for minutes.

use highwater_client::admin::{Mirror, MirroredTopic};
use highwater_common::mirror::{self, Progress};
use serde_json::{Value, json};

use super::{Answer, Caller, Json, Query, required};

fn unanswered(mirror: &Mirror) -> Vec<String> {
    mirror.unanswered.iter().map(|(node, why)| format!("the partitions that node {node} leads: {why}")).collect()
}

fn summary(mirror: &Mirror) -> Value {
    let mut summary = json!(Progress::of_mirror(mirror));
    summary["name"] = json!(mirror.name);
    summary["source"] = json!(mirror.setting("source"));
    summary["topic_count"] = json!(mirror.topics.len());
    summary
}

pub(super) async fn list(caller: Caller) -> Answer {
    let mirrors = caller.client().await?.admin().describe_mirrors().await?;
    let missing = mirrors.first().map(unanswered).unwrap_or_default();
    Ok(Json(json!({ "mirrors": mirrors.iter().map(summary).collect::<Vec<_>>(), "missing": missing })))
}

pub(super) async fn describe(caller: Caller, query: Query) -> Answer {
    let mirror = caller.client().await?.admin().describe_mirror(required(&query, "name")?).await?;
    let findings = mirror.findings.iter().map(|finding| {
        json!({ "severity": mirror::severity(finding.severity), "kind": finding.kind, "name": finding.name, "message": finding.message })
    });
    let settings = mirror.settings.iter().map(|setting| {
        let source = if setting.is_default { "default" } else { "mirror" };
        let value = setting.value.as_deref().map(|value| if setting.name.ends_with(".pem") { "(PEM text)" } else { value });
        json!({ "name": setting.name, "value": value, "source": source, "documentation": null, "is_secret": setting.is_secret })
    });

    let mut answer = summary(&mirror);
    answer["topics"] = mirror.topics.iter().map(topic).collect();
    answer["findings"] = findings.collect();
    answer["settings"] = settings.collect();
    answer["warnings"] = json!(mirror::warnings(&mirror));
    answer["missing"] = json!(unanswered(&mirror));
    Ok(Json(answer))
}

fn topic(topic: &MirroredTopic) -> Value {
    let partitions = topic.partitions.iter().map(|partition| {
        json!({
            "partition": partition.partition, "state": mirror::partition_state(topic, partition), "node": partition.node, "lag": partition.lag(),
            "lag_ms": partition.lag_ms, "copied_end": partition.copied_end.map(|end| end.to_string()), "error": partition.error,
        })
    });
    let mut answer = json!(Progress::of_topic(topic));
    answer["name"] = json!(topic.name);
    answer["partitions"] = partitions.collect();
    answer
}
