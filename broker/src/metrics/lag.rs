//! Metrics for the lag of consumer groups, in records and in seconds. Names are those of kafka_exporter.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::join_all;
use highwater_core::controller::image::Image;
use highwater_core::group::{GroupReport, Reply, ReportedOffset, Request};
use highwater_node::{Lag, PartitionOffset};

use crate::base::actions::Actions;
use crate::base::limits::LAG_WAIT;
use crate::base::page::Page;
use crate::shell::Shell;

/// Offsets and lag of all groups whose coordinators run on this node.
pub(crate) struct GroupLags {
    reports: Vec<GroupReport>,
    /// Lag in partitions that have no replica on this node.
    remote: BTreeMap<PartitionOffset, Lag>,
}

impl GroupLags {
    pub(crate) async fn collect(shell: &Arc<Shell>) -> Self {
        let reports = group_reports(shell).await;
        let offsets: Vec<_> = reports.iter().flat_map(|group| &group.offsets).collect();
        let elsewhere = fetch_remote_lags(shell, offsets).await;
        Self { reports, remote: elsewhere }
    }

    fn lag(&self, shell: &Shell, image: &Image, offset: &ReportedOffset) -> Option<Lag> {
        let topic = image.topic(&offset.topic)?.id;
        let here = shell.node.lag(topic, offset.partition, offset.committed);
        here.or_else(|| self.remote.get(&position(image, offset)?).copied())
    }
}

/// Returns the lag of each offset, whichever node coordinates its group.
#[cfg(feature = "console")]
pub(crate) async fn measure(shell: &Arc<Shell>, offsets: Vec<ReportedOffset>) -> Vec<Option<Lag>> {
    let lags = GroupLags { reports: Vec::new(), remote: fetch_remote_lags(shell, offsets.iter().collect()).await };
    let (shell, image) = (Arc::clone(shell), shell.image());
    // The age of a record may have to be read from the disk.
    let measure = move || offsets.iter().map(|offset| lags.lag(&shell, &image, offset)).collect();
    tokio::task::spawn_blocking(measure).await.unwrap_or_default()
}

fn position(image: &Image, offset: &ReportedOffset) -> Option<PartitionOffset> {
    let topic_id = image.topic(&offset.topic)?.id.as_bytes().to_vec();
    Some(PartitionOffset { topic_id, partition: offset.partition, offset: offset.committed })
}

/// Asks other nodes for the lag in partitions that have no replica here. Ignores nodes that do not answer in time.
async fn fetch_remote_lags(shell: &Arc<Shell>, offsets: Vec<&ReportedOffset>) -> BTreeMap<PartitionOffset, Lag> {
    let image = shell.image();
    let is_here = |offset: &ReportedOffset| {
        let topic = image.topic(&offset.topic);
        let partition = topic.and_then(|topic| shell.node.partition(topic.id, offset.partition));
        partition.is_some_and(|partition| partition.committed().is_some())
    };
    let elsewhere = offsets.into_iter().filter(|offset| !is_here(offset));
    let mut actions = Actions::default();
    let replies =
        shell.node.request_lags(elsewhere.filter_map(|offset| position(&image, offset)).collect(), &mut actions);
    actions.run(&shell.notifiers);
    let answers = join_all(replies.into_iter().map(|reply| tokio::time::timeout(LAG_WAIT, reply))).await;
    let measured = answers.into_iter().flatten().flatten().flat_map(|lags| lags.lags);
    measured.filter_map(|one| Some((one.position?, Lag { records: one.records, since: one.since }))).collect()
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
    let (image, now) = (shell.image(), shell.clock().wall.0);
    let reports = &groups.reports;
    page.family("kafka_consumergroup_members", "gauge", "Members of a consumer group.");
    for group in reports {
        page.sample(
            "kafka_consumergroup_members",
            &format!("consumergroup=\"{}\"", escape_label(&group.id)),
            group.members,
        );
    }
    let (mut behind, mut sums) = (Vec::new(), BTreeMap::new());
    for group in reports {
        for offset in &group.offsets {
            let labels =
                format!("consumergroup=\"{}\",topic=\"{}\"", escape_label(&group.id), escape_label(&offset.topic));
            let lag = groups.lag(shell, &image, offset);
            let sum: &mut (i64, Option<i64>) = sums.entry(labels.clone()).or_insert((0, Some(0)));
            sum.0 += offset.committed;
            sum.1 = sum.1.zip(lag).map(|(sum, lag)| sum + lag.records);
            let labels = format!("{labels},partition=\"{}\"", offset.partition);
            behind.push(PartitionLag { labels, committed: offset.committed, lag });
        }
    }
    let mut each = |name: &str, help: &str, value: &dyn Fn(&PartitionLag) -> Option<String>| {
        page.family(name, "gauge", help);
        for one in &behind {
            value(one).into_iter().for_each(|value| page.sample(name, &one.labels, value));
        }
    };
    each("kafka_consumergroup_current_offset", "Offset that the group has committed.", &|one| {
        Some(one.committed.to_string())
    });
    each("kafka_consumergroup_lag", "Records after the committed offset, without markers and aborted ones.", &|one| {
        Some(one.lag?.records.to_string())
    });
    each(
        "highwater_consumergroup_lag_seconds",
        "Age of the oldest record that the group has not committed. 0 if there is none; missing if the record has no timestamp.",
        &|one| Some(format!("{:.3}", one.seconds(now)?)),
    );
    page.family(
        "kafka_consumergroup_current_offset_sum",
        "gauge",
        "Sum of the committed offsets of a topic's partitions.",
    );
    for (labels, (committed, _)) in &sums {
        page.sample("kafka_consumergroup_current_offset_sum", labels, committed);
    }
    page.family("kafka_consumergroup_lag_sum", "gauge", "Sum of the lag in a topic's partitions.");
    for (labels, (_, records)) in &sums {
        records.iter().for_each(|records| page.sample("kafka_consumergroup_lag_sum", labels, records));
    }
}

/// Escapes a label's value for Prometheus.
fn escape_label(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}
