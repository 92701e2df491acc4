//! `mirror list` and `mirror status`.

use std::time::{Duration, Instant};

use highwater_client::admin::{Mirror, MirroredPartition, MirroredTopic};
use highwater_common::json::status::{Finding, MirrorStatus, MirroredPartitionStatus, SettingStatus};
use highwater_common::mirror::{self, Progress};
use highwater_common::{units, wording};
use serde::Serialize;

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
        return mirrors.iter().try_for_each(|mirror| output::object(&MirrorSummary::from(mirror)));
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
    let printed = if target.json { output::object(&MirrorObject::from(&mirror)) } else { print(&mirror, partitions) };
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

    let mut settings = Vec::new();
    for setting in mirror.settings.iter().filter(|setting| !setting.is_default) {
        settings
            .push(vec![setting.name.clone(), SettingStatus::abridged(setting).text().unwrap_or_default().to_owned()]);
    }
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

/// A mirror in `mirror list --json`.
#[derive(Serialize)]
struct MirrorSummary<'a> {
    mirror: &'a str,
    source_cluster_id: &'a str,
    #[serde(flatten)]
    status: MirrorStatus,
}

impl<'a> From<&'a Mirror> for MirrorSummary<'a> {
    fn from(mirror: &'a Mirror) -> Self {
        Self { mirror: &mirror.name, source_cluster_id: &mirror.source_cluster_id, status: mirror.into() }
    }
}

/// The output of `mirror status --json`.
#[derive(Serialize)]
struct MirrorObject<'a> {
    #[serde(flatten)]
    summary: MirrorSummary<'a>,
    topics: Vec<MirroredTopicObject<'a>>,
    configs: Vec<SettingStatus>,
    findings: Vec<Finding>,
    warnings: Vec<String>,
}

impl<'a> From<&'a Mirror> for MirrorObject<'a> {
    fn from(mirror: &'a Mirror) -> Self {
        Self {
            summary: mirror.into(),
            topics: mirror.topics.iter().map(Into::into).collect(),
            configs: mirror.settings.iter().map(Into::into).collect(),
            findings: mirror.findings.iter().map(Into::into).collect(),
            warnings: mirror::warnings(mirror),
        }
    }
}

#[derive(Serialize)]
struct MirroredTopicObject<'a> {
    topic: &'a str,
    #[serde(flatten)]
    progress: Progress,
    partitions: Vec<MirroredPartitionObject>,
}

impl<'a> From<&'a MirroredTopic> for MirroredTopicObject<'a> {
    fn from(topic: &'a MirroredTopic) -> Self {
        let partitions = topic.partitions.iter().map(|partition| MirroredPartitionObject::new(topic, partition));
        Self { topic: &topic.name, progress: Progress::of_topic(topic), partitions: partitions.collect() }
    }
}

#[derive(Serialize)]
struct MirroredPartitionObject {
    #[serde(flatten)]
    status: MirroredPartitionStatus<i64>,
    source_end: Option<i64>,
    source_stable_end: Option<i64>,
    copied_bytes: i64,
    missed_offsets: i64,
}

impl MirroredPartitionObject {
    fn new(topic: &MirroredTopic, partition: &MirroredPartition) -> Self {
        Self {
            status: MirroredPartitionStatus::new(topic, partition),
            source_end: partition.source_end,
            source_stable_end: partition.source_stable_end,
            copied_bytes: partition.copied_bytes,
            missed_offsets: partition.missed_offsets,
        }
    }
}
