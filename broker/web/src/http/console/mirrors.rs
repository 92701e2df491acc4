//! Mirrors. The console only shows them: their changes need files of the operator, or wait for minutes.

use highwater_client::admin::{Mirror, MirrorSetting, MirroredTopic};
use highwater_common::json::status;
use highwater_common::mirror::{self, Progress};
use serde_json::{Value, json};

use super::{Answer, Caller, Json, Query, required};

fn unanswered(mirror: &Mirror) -> Vec<String> {
    mirror.unanswered.iter().map(|(node, why)| format!("the partitions that node {node} leads: {why}")).collect()
}

fn summary(mirror: &Mirror) -> Value {
    let mut summary = status::mirror(mirror);
    summary["name"] = json!(mirror.name);
    summary
}

pub(super) async fn list(caller: Caller) -> Answer {
    let mirrors = caller.client().await?.admin().describe_mirrors().await?;
    let missing = mirrors.first().map(unanswered).unwrap_or_default();
    Ok(Json(json!({ "mirrors": mirrors.iter().map(summary).collect::<Vec<_>>(), "missing": missing })))
}

pub(super) async fn describe(caller: Caller, query: Query) -> Answer {
    let mirror = caller.client().await?.admin().describe_mirror(required(&query, "name")?).await?;

    let mut answer = summary(&mirror);
    answer["topics"] = mirror.topics.iter().map(topic).collect();
    answer["findings"] = json!(status::findings(&mirror.findings));
    answer["settings"] = mirror.settings.iter().map(setting).collect();
    answer["warnings"] = json!(mirror::warnings(&mirror));
    answer["missing"] = json!(unanswered(&mirror));
    Ok(Json(answer))
}

fn setting(setting: &MirrorSetting) -> Value {
    let value = match setting.value.as_deref() {
        Some(_) if setting.name.ends_with(".pem") => Some("(PEM text)"),
        value => value,
    };
    json!({
        "name": setting.name,
        "value": value,
        "source": if setting.is_default { "default" } else { "mirror" },
        "documentation": null,
        "is_secret": setting.is_secret,
    })
}

fn topic(topic: &MirroredTopic) -> Value {
    let mut partitions = Vec::new();
    for partition in &topic.partitions {
        let mut object = status::mirrored_partition(topic, partition);
        object["copied_end"] = json!(partition.copied_end.map(|end| end.to_string()));
        partitions.push(object);
    }

    let mut answer = json!(Progress::of_topic(topic));
    answer["name"] = json!(topic.name);
    answer["partitions"] = Value::Array(partitions);
    answer
}
