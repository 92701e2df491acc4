//! `mirror list` and `mirror status`.

use std::time::{Duration, Instant};

use highwater_client::admin::{Mirror, MirrorSetting, MirroredPartition, MirroredTopic};
use highwater_common::json::status;
use highwater_common::mirror::{self, Progress};
use highwater_common::{units, wording};
use serde_json::{Value, json};

use super::source::SOURCE;
use super::{Target, findings};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Arguments of `mirror list`.
#[derive(clap::Args, Clone, Debug)]
pub struct ListArguments {
    #[command(flatten)]
    connect: Connect,
    /// Print JSON, one object per mirror.
    #[arg(long)]
    json: bool,
}

/// Arguments of `mirror status`.
#[derive(clap::Args, Clone, Debug)]
pub struct StatusArguments {
    #[command(flatten)]
    pub(super) target: Target,
    /// Show each partition, and not each topic.
    #[arg(short, long)]
    partitions: bool,
    /// Wait up to this long until all partitions are less than a second behind; the exit status is 4 if one has stopped.
    #[arg(long, value_name = "DURATION", value_parser = units::duration)]
    wait: Option<Duration>,
}

/// Runs `mirror list`.
pub(super) async fn list(arguments: ListArguments) -> Result<(), Failure> {
    let mirrors = arguments.connect.client().await?.admin().describe_mirrors().await?;
    if let Some(mirror) = mirrors.first() {
        warn_of_silent_nodes(mirror);
    }
    if arguments.json {
        return mirrors.iter().try_for_each(|mirror| output::object(&summary(mirror)));
    }

    let mut rows = Vec::new();
    for mirror in &mirrors {
        let mut row = row(&mirror.name, mirror.topics.len(), &Progress::of_mirror(mirror));
        row.push(mirror.setting(SOURCE).unwrap_or_default().to_owned());
        rows.push(row);
    }
    output::table(&["MIRROR", "TOPICS", "STATE", "LAG", "LAG-TIME", "SOURCE"], &rows)
}

/// Runs `mirror status`.
pub(super) async fn run(StatusArguments { target, partitions, wait }: StatusArguments) -> Result<(), Failure> {
    let admin = target.client().await?.admin();
    let started = Instant::now();
    let mirror = loop {
        let has_time = wait.is_some_and(|wait| started.elapsed() < wait);
        match admin.describe_mirror(&target.name).await {
            Ok(mirror) if has_time && !mirror::has_caught_up(&mirror) && !has_stopped(&mirror) => {}
            Err(error) if has_time && error.is_retriable() => {}
            described => break described?,
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    };

    warn_of_silent_nodes(&mirror);
    let printed = if target.json { output::object(&object(&mirror)) } else { print(&mirror, partitions) };
    match wait {
        Some(_) if has_stopped(&mirror) => Err(Failure::Unhealthy("a partition has stopped".to_owned())),
        Some(wait) if !mirror::has_caught_up(&mirror) => {
            Err(Failure::TimedOut(format!("{} has not caught up within {wait:?}", target.subject(&[]))))
        }
        _ => printed,
    }
}

fn has_stopped(mirror: &Mirror) -> bool {
    mirror::copied_partitions(&mirror.topics).any(|(_, partition)| partition.state.is_stopped())
}

fn warn_of_silent_nodes(mirror: &Mirror) {
    for (node, error) in &mirror.unanswered {
        eprintln!("highwater: the state of the partitions on node {node} is unknown: {error}");
    }
}

fn lag_time(ms: Option<i64>) -> String {
    ms.map_or_else(|| "-".to_owned(), mirror::lag_time)
}

fn row(name: &str, parts: usize, progress: &Progress) -> Vec<String> {
    let Progress { state, lag, lag_ms, .. } = *progress;
    vec![name.to_owned(), parts.to_string(), state.name().to_owned(), output::or_dash(lag), lag_time(lag_ms)]
}

fn print(mirror: &Mirror, shows_partitions: bool) -> Result<(), Failure> {
    let progress = Progress::of_mirror(mirror);
    let lag = progress.lag.map(|lag| format!(", {} behind", wording::count(lag, "record"))).unwrap_or_default();
    let Mirror { name, source_cluster_id, .. } = mirror;
    output::line(&output::escaped(&format!(
        "{name}: {}{lag}, from cluster {source_cluster_id}",
        progress.state.name()
    )))?;

    let shown = mirror.settings.iter().filter(|setting| !setting.is_default);
    let settings: Vec<_> = shown.map(|setting| vec![setting.name.clone(), value(setting)]).collect();
    output::line(&format!("\n{}\n", output::columns(&["SETTING", "VALUE"], &settings)))?;
    if shows_partitions {
        print_partitions(&mirror.topics)?;
    } else {
        let mut rows = Vec::new();
        for topic in &mirror.topics {
            rows.push(row(&topic.name, topic.partitions.len(), &Progress::of_topic(topic)));
        }
        output::table(&["TOPIC", "PARTITIONS", "STATE", "LAG", "LAG-TIME"], &rows)?;
    }
    findings::print(&mirror.findings)?;
    for warning in &mirror::warnings(mirror) {
        eprintln!("{}", output::escaped(warning));
    }
    Ok(())
}

fn value(setting: &MirrorSetting) -> String {
    match &setting.value {
        _ if setting.is_secret => "(secret)".to_owned(),
        Some(_) if setting.name.ends_with(".pem") => "(PEM text)".to_owned(),
        value => value.clone().unwrap_or_default(),
    }
}

fn print_partitions(topics: &[MirroredTopic]) -> Result<(), Failure> {
    let mut rows = Vec::new();
    for topic in topics {
        for partition in &topic.partitions {
            let mut row = vec![topic.name.clone(), partition.partition.to_string()];
            row.push(mirror::partition_state(topic, partition).to_owned());
            let numbers = [partition.node.map(i64::from), partition.copied_end, partition.source_end, partition.lag()];
            row.extend(numbers.map(output::or_dash));
            row.extend([lag_time(partition.lag_ms), partition.error.clone().unwrap_or_else(|| "-".to_owned())]);
            rows.push(row);
        }
    }
    let names = ["TOPIC", "PARTITION", "STATE", "NODE", "COPIED-END", "SOURCE-END", "LAG", "LAG-TIME", "ERROR"];
    output::table(&names, &rows)
}

fn summary(mirror: &Mirror) -> Value {
    let mut object = status::mirror(mirror);
    object["mirror"] = json!(mirror.name);
    object["source_cluster_id"] = json!(mirror.source_cluster_id);
    object
}

fn object(mirror: &Mirror) -> Value {
    let mut object = summary(mirror);
    object["topics"] = mirror.topics.iter().map(topic_object).collect();
    object["configs"] = mirror.settings.iter().map(setting_object).collect();
    object["findings"] = json!(status::findings(&mirror.findings));
    object["warnings"] = json!(mirror::warnings(mirror));
    object
}

fn setting_object(setting: &MirrorSetting) -> Value {
    json!({
        "name": setting.name,
        "value": setting.value,
        "is_default": setting.is_default,
        "is_sensitive": setting.is_secret,
    })
}

fn topic_object(topic: &MirroredTopic) -> Value {
    let mut object = json!(Progress::of_topic(topic));
    object["topic"] = json!(topic.name);
    object["partitions"] = topic.partitions.iter().map(|partition| partition_object(topic, partition)).collect();
    object
}

fn partition_object(topic: &MirroredTopic, partition: &MirroredPartition) -> Value {
    let mut object = status::mirrored_partition(topic, partition);
    object["copied_end"] = json!(partition.copied_end);
    object["source_end"] = json!(partition.source_end);
    object["source_stable_end"] = json!(partition.source_stable_end);
    object["copied_bytes"] = json!(partition.copied_bytes);
    object["missed_offsets"] = json!(partition.missed_offsets);
    object
}
