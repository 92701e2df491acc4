//! Metrics for the lag of consumer groups, in records and in seconds. Names are those of kafka_exporter.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::group::{GroupReport, Reply, Request};
use highwater_node::Lag;

use crate::api::groups::lag::{Lags, offset_position, queue_positions};
use crate::base::actions::Actions;
use crate::base::page::Page;
use crate::shell::Shell;

/// Offsets and lag of all groups whose coordinators run on this node.
pub(crate) struct GroupLags {
    reports: Vec<GroupReport>,
    lags: Lags,
}

impl GroupLags {
    pub(crate) async fn collect(shell: &Arc<Shell>) -> Self {
        let reports = group_reports(shell).await;
        let offsets = reports.iter().flat_map(|group| &group.offsets).map(offset_position);
        let queues = reports.iter().flat_map(|group| &group.queues).flat_map(queue_positions);
        let positions = offsets.chain(queues).collect();
        let lags = Lags::fetch(shell, positions).await;
        Self { reports, lags }
    }
}

/// Returns the lag of each offset, whichever node coordinates its group.
#[cfg(feature = "console")]
pub(crate) async fn measure(
    shell: &Arc<Shell>,
    offsets: Vec<highwater_core::group::ReportedOffset>,
) -> Vec<Option<Lag>> {
    let positions = offsets.iter().map(offset_position).collect();
    let lags = Lags::fetch(shell, positions).await;
    let shell = Arc::clone(shell);
    let image = shell.image();
    // The age of a record may have to be read from the disk.
    let measure = move || offsets.iter().map(|offset| lags.of(&shell, &image, offset_position(offset))).collect();
    tokio::task::spawn_blocking(measure).await.unwrap_or_default()
}

/// Returns the groups of all coordinators on this node that serve.
async fn group_reports(shell: &Arc<Shell>) -> Vec<GroupReport> {
    let mut actions = Actions::default();
    let serving = shell.node.groups().into_iter().filter(|coordinator| coordinator.serving().is_some());
    let waiting: Vec<_> =
        serving.map(|coordinator| coordinator.submit(Request::Report, shell.clock(), &mut actions)).collect();
    actions.run(&shell.notifiers);
    let mut reports = Vec::new();
    for waiting in waiting {
        if let Ok(Reply::Report(groups)) = waiting.await {
            reports.extend(groups);
        }
    }
    reports
}

/// A group's committed offset and lag in one partition.
struct PartitionLag {
    labels: String,
    committed: i64,
    /// Unknown if neither a local replica nor the partition's leader answered.
    lag: Option<Lag>,
}

/// The sums of a group's partitions in one topic.
struct TopicLag {
    committed: i64,
    /// Unknown if the lag of any partition is.
    records: Option<i64>,
}

impl PartitionLag {
    /// Returns the age of the oldest uncommitted record. Unknown if the record has no timestamp.
    fn seconds(&self, now: i64) -> Option<f64> {
        match self.lag? {
            Lag { records: 0, .. } => Some(0.0),
            Lag { since, .. } => Some(now.saturating_sub(since?).max(0) as f64 / 1000.0),
        }
    }
}

pub(crate) fn write(page: &mut Page, shell: &Shell, groups: &GroupLags) {
    let image = shell.image();
    let now = shell.clock().wall.0;
    let reports = &groups.reports;
    page.family("kafka_consumergroup_members", "gauge", "Members of a consumer group.");
    for group in reports {
        page.sample(
            "kafka_consumergroup_members",
            &format!("consumergroup=\"{}\"", escape_label(&group.id)),
            group.members,
        );
    }

    let mut partitions = Vec::new();
    let mut topics = BTreeMap::new();
    for group in reports {
        let offsets = group.offsets.iter().map(offset_position).map(|at| (at, groups.lags.of(shell, &image, at)));
        // The start of a queue counts as its committed offset.
        let queues = group.queues.iter().filter(|queue| queue.start >= 0).map(|queue| {
            ((queue.topic.as_str(), queue.partition, queue.start, None), groups.lags.of_queue(shell, &image, queue))
        });
        for ((topic, partition, committed, _), lag) in offsets.chain(queues) {
            let labels = format!("consumergroup=\"{}\",topic=\"{}\"", escape_label(&group.id), escape_label(topic));
            let sum = topics.entry(labels.clone()).or_insert(TopicLag { committed: 0, records: Some(0) });
            sum.committed = sum.committed.saturating_add(committed);
            sum.records = sum.records.zip(lag).map(|(sum, lag)| sum + lag.records);
            partitions.push(PartitionLag { labels: format!("{labels},partition=\"{partition}\""), committed, lag });
        }
    }

    write_partitions(page, &partitions, now);
    write_topics(page, &topics);
}

fn write_partitions(page: &mut Page, partitions: &[PartitionLag], now: i64) {
    let name = "kafka_consumergroup_current_offset";
    page.family(name, "gauge", "Offset that the group has committed.");
    for partition in partitions {
        page.sample(name, &partition.labels, partition.committed);
    }

    let name = "kafka_consumergroup_lag";
    page.family(name, "gauge", "Records after the committed offset, without markers and aborted ones.");
    for partition in partitions {
        if let Some(lag) = partition.lag {
            page.sample(name, &partition.labels, lag.records);
        }
    }

    let name = "highwater_consumergroup_lag_seconds";
    page.family(
        name,
        "gauge",
        "Age of the oldest record that the group has not committed. 0 if there is none; missing if the record has no timestamp.",
    );
    for partition in partitions {
        if let Some(seconds) = partition.seconds(now) {
            page.sample(name, &partition.labels, format!("{seconds:.3}"));
        }
    }
}

/// Takes the sums by their labels.
fn write_topics(page: &mut Page, topics: &BTreeMap<String, TopicLag>) {
    let name = "kafka_consumergroup_current_offset_sum";
    page.family(name, "gauge", "Sum of the committed offsets of a topic's partitions.");
    for (labels, topic) in topics {
        page.sample(name, labels, topic.committed);
    }

    let name = "kafka_consumergroup_lag_sum";
    page.family(name, "gauge", "Sum of the lag in a topic's partitions.");
    for (labels, topic) in topics {
        if let Some(records) = topic.records {
            page.sample(name, labels, records);
        }
    }
}

/// Escapes a label's value for Prometheus.
pub(super) fn escape_label(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}
