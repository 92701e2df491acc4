//! Metrics for the lag of consumer groups, in records and in seconds. Names are those of kafka_exporter.

use std::collections::BTreeMap;
#[cfg(feature = "console")]
use std::sync::Arc;
use std::time::Instant;

use highwater_core::group::GroupReport;
use highwater_features::server::Server;
use highwater_kafka::api::groups::lag::{Lags, offset_position, queue_positions};
use highwater_node::Lag;
use highwater_services::base::page::Page;
pub(super) use highwater_services::base::page::escape_label;

use super::coordinators::Coordinated;
use super::limits::{LAG_TIME, PEER_LAG_WAIT};

/// Asks other nodes for the lag of groups in the partitions that have no replica here.
pub(super) async fn fetch(server: &Server, reports: &[GroupReport]) -> Lags {
    let offsets = reports.iter().flat_map(|group| &group.offsets).map(offset_position);
    let queues = reports.iter().flat_map(|group| &group.queues).flat_map(queue_positions);
    let positions = offsets.chain(queues).collect();
    let uncommitted = reports.iter().flat_map(|group| &group.uncommitted).collect();
    Lags::fetch_within(server, positions, uncommitted, PEER_LAG_WAIT).await
}

/// Returns the lag of each offset, whichever node coordinates its group.
#[cfg(feature = "console")]
pub(crate) async fn measure(
    server: &Arc<Server>,
    offsets: Vec<highwater_core::group::ReportedOffset>,
) -> Vec<Option<Lag>> {
    let positions = offsets.iter().map(offset_position).collect();
    let lags = Lags::fetch(server, positions).await;
    let server = Arc::clone(server);
    let image = server.image();
    // The age of a record may have to be read from the disk.
    let measure = move || offsets.iter().map(|offset| lags.of(&server, &image, offset_position(offset))).collect();
    tokio::task::spawn_blocking(measure).await.unwrap_or_default()
}

/// A group's committed offset and lag in one partition.
struct PartitionLag {
    labels: String,
    committed: i64,
    /// The lag, or `None` if neither a local replica nor the partition's leader answered.
    lag: Option<Lag>,
}

/// The sums of a group's partitions in one topic.
struct TopicLag {
    committed: i64,
    /// The total lag in records, or `None` if the lag of any partition is unknown.
    records: Option<i64>,
    /// Offsets that were deleted before the group committed them.
    deleted: i64,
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

pub(super) fn write(page: &mut Page, server: &Server, coordinated: &Coordinated, lags: &Lags) {
    let image = server.image();
    let now = server.clock().best_guess().0;
    let started = Instant::now();
    let mut omitted_groups = coordinated.omitted_groups;
    // Many groups are at the same offset, and each measurement may read from the disk.
    let mut measured = BTreeMap::new();
    let mut partitions = Vec::new();
    let mut topics = BTreeMap::new();
    let mut without_commit: BTreeMap<String, i64> = BTreeMap::new();

    page.family("kafka_consumergroup_members", "gauge", "Members of a consumer group.");
    for group in &coordinated.groups {
        if started.elapsed() >= LAG_TIME {
            omitted_groups += 1;
            continue;
        }
        let group_label = format!("consumergroup=\"{}\"", escape_label(&group.id));
        page.sample("kafka_consumergroup_members", &group_label, group.members);

        let positions = group.offsets.iter().map(offset_position);
        let offsets = positions.map(|at| (at, *measured.entry(at).or_insert_with(|| lags.of(server, &image, at))));
        // The start of a queue counts as its committed offset.
        let queues = group.queues.iter().filter(|queue| queue.start >= 0).map(|queue| {
            ((queue.topic.as_str(), queue.partition, queue.start, None), lags.of_queue(server, &image, queue))
        });
        for ((topic, partition, committed, _), lag) in offsets.chain(queues) {
            let labels = format!("{group_label},topic=\"{}\"", escape_label(topic));
            let sum = topics.entry(labels.clone()).or_insert(TopicLag { committed: 0, records: Some(0), deleted: 0 });
            sum.committed = sum.committed.saturating_add(committed);
            sum.records = sum.records.zip(lag).map(|(sum, lag)| sum + lag.records);
            sum.deleted = sum.deleted.saturating_add(lag.map_or(0, |lag| lag.deleted));
            partitions.push(PartitionLag { labels: format!("{labels},partition=\"{partition}\""), committed, lag });
        }

        for partition in &group.uncommitted {
            let Some(lag) = lags.of_uncommitted(server, &image, partition) else { continue };
            let labels = format!("{group_label},topic=\"{}\"", escape_label(&partition.topic));
            let sum = without_commit.entry(labels).or_default();
            *sum = sum.saturating_add(lag.records);
        }
    }

    write_partitions(page, &partitions, now);
    write_topics(page, &topics);
    write_without_commit(page, &without_commit);
    let help = "Groups that this page leaves out because of its limits: those that have been empty longest.";
    page.gauge("highwater_metrics_omitted_groups", help, omitted_groups);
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

/// Writes the lag metrics that are summed per group and topic. `topics` is keyed by the labels of each series.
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

    let name = "highwater_consumergroup_deleted_offsets";
    page.family(name, "gauge", "Offsets between the committed offsets and the log starts of a topic's partitions.");
    for (labels, topic) in topics.iter().filter(|(_, topic)| topic.deleted > 0) {
        page.sample(name, labels, topic.deleted);
    }
}

/// Writes the lag in assigned partitions that have no committed offset. `topics` has the number of records by the
/// labels of each series.
fn write_without_commit(page: &mut Page, topics: &BTreeMap<String, i64>) {
    let name = "highwater_consumergroup_lag_without_commit";
    page.family(
        name,
        "gauge",
        "Records in assigned partitions without a committed offset, from where their consumers began to read.",
    );
    for (labels, records) in topics {
        page.sample(name, labels, *records);
    }
}
