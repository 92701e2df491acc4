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
    let findings = mirror.findings.iter().map(|one| {
        json!({ "severity": mirror::severity(one.severity), "kind": one.kind, "name": one.name, "message": one.message })
    });
    let settings = mirror.settings.iter().map(|one| {
        let source = if one.is_default { "default" } else { "mirror" };
        let value = one.value.as_deref().map(|value| if one.name.ends_with(".pem") { "(PEM text)" } else { value });
        json!({ "name": one.name, "value": value, "source": source, "documentation": null, "is_secret": one.is_secret })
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
    let partitions = topic.partitions.iter().map(|one| {
        json!({
            "partition": one.partition, "state": mirror::partition_state(topic, one), "node": one.node, "lag": one.lag(),
            "lag_ms": one.lag_ms, "copied_end": one.copied_end.map(|end| end.to_string()), "error": one.error,
        })
    });
    let mut answer = json!(Progress::of_topic(topic));
    answer["name"] = json!(topic.name);
    answer["partitions"] = partitions.collect();
    answer
}
