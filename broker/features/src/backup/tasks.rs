//! Has the leaders of partitions carry out a task, wherever they are, and waits for them.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use highwater_core::controller::image::{Image, Topic};
use highwater_core::controller::topics::is_internal;
use highwater_node::peer::backups::{CLUSTER_STATE, TaskKind, TaskReport, TaskRequest, TaskResponse};
use highwater_protocol::ids::PartitionId;
use highwater_services::base::limits::USAGE_WAIT;
use highwater_services::base::random;
use highwater_services::cluster::Cluster;
use tokio::time::{Instant, sleep, timeout};

use super::limits::{TASK_CHECKS, TASK_PARTITIONS, TASK_PATIENCE};

/// The results of a backup task, by partition. The report of each unfinished partition has the reason in `obstacle`.
pub(super) type Reports = BTreeMap<PartitionId, TaskReport>;

/// A backup task for the leaders of partitions, and how long to wait for it.
#[derive(Clone, Copy)]
pub(super) struct Task {
    /// The id of the task. A leader that has finished this task in its current term does not run it again.
    pub(super) id: u64,
    pub(super) kind: TaskKind,
    /// How long to wait for a partition that makes no progress.
    pub(super) patience: Duration,
    pub(super) deadline: Option<Instant>,
    /// The node that runs the task, or `None` for the leader of each partition.
    pub(super) node_id: Option<i32>,
}

impl Task {
    pub(super) fn new(kind: TaskKind) -> Self {
        Self { id: random(), kind, patience: TASK_PATIENCE, deadline: None, node_id: None }
    }

    /// Runs the task for these partitions, and returns their reports once each is done or has timed out. Partitions
    /// that are deleted meanwhile are left out.
    pub(super) async fn run(self, cluster: &Cluster, partitions: Vec<TaskReport>) -> Reports {
        let mut reports = Reports::new();
        let mut stuck_since: BTreeMap<PartitionId, Instant> = BTreeMap::new();
        let mut asked = partitions;
        for attempt in 0.. {
            let image = cluster.image();
            let exists = |id: PartitionId| id == CLUSTER_STATE || image.partition(id.0, id.1).is_some();
            asked.retain(|partition| exists(partition.id()));
            reports.retain(|id, _| exists(*id));

            let mut is_waiting = false;
            for report in self.ask_all(cluster, &asked).await {
                if report.obstacle.is_some() {
                    is_waiting |= stuck_since.entry(report.id()).or_insert_with(Instant::now).elapsed() < self.patience;
                } else {
                    stuck_since.remove(&report.id());
                    is_waiting |= !report.is_done;
                }
                reports.insert(report.id(), report);
            }
            if !is_waiting || self.deadline.is_some_and(|deadline| deadline <= Instant::now()) {
                break;
            }

            // A new leader takes records again, so the last backup of its partition has to be repeated.
            if self.kind != TaskKind::BackUpLast {
                asked.retain(|partition| reports.get(&partition.id()).is_none_or(|report| !report.is_done));
            }
            sleep(TASK_CHECKS.pause(attempt)).await;
        }

        for report in reports.values_mut().filter(|report| !report.is_done) {
            report.obstacle.get_or_insert_with(|| "its uploads have not finished in time".to_owned());
        }
        reports
    }

    async fn ask_all(&self, cluster: &Cluster, partitions: &[TaskReport]) -> Vec<TaskReport> {
        let mut reports = Vec::new();
        let mut by_node: BTreeMap<i32, Vec<TaskReport>> = BTreeMap::new();
        for partition in partitions {
            match self.node_id.or_else(|| leader_of(cluster, partition.id())) {
                Some(node_id) => by_node.entry(node_id).or_default().push(partition.clone()),
                None => reports.push(stuck(partition, "it has no leader")),
            }
        }

        let mut calls = Vec::new();
        for (&node_id, partitions) in &by_node {
            for chunk in partitions.chunks(TASK_PARTITIONS) {
                let request = TaskRequest { id: self.id, kind: self.kind.into(), partitions: chunk.to_vec() };
                calls.push(async move {
                    match ask(cluster, node_id, request).await {
                        Some(response) => response.partitions,
                        None => chunk
                            .iter()
                            .map(|partition| stuck(partition, &format!("node {node_id} does not answer")))
                            .collect(),
                    }
                });
            }
        }
        reports.extend(join_all(calls).await.into_iter().flatten());
        reports
    }
}

pub(super) async fn ask(cluster: &Cluster, node_id: i32, request: TaskRequest) -> Option<TaskResponse> {
    let reply = cluster.act(|actions| cluster.node().ask_for_task(node_id, request, actions));
    timeout(USAGE_WAIT, reply).await.ok()?.ok()
}

/// Returns an empty task report for each partition of a topic, as the input of a backup task.
pub(super) fn partitions_of(topic: &Topic) -> Vec<TaskReport> {
    topic.partitions.iter().map(|partition| TaskReport::new((topic.id, partition.index))).collect()
}

/// Returns an empty task report for each partition of all topics except internal ones, as the input of a backup task.
pub(super) fn all_partitions(image: &Image) -> Vec<TaskReport> {
    let mut partitions = Vec::new();
    for topic in image.topics().filter(|topic| !is_internal(&topic.name)) {
        partitions.extend(partitions_of(topic));
    }
    partitions
}

pub(super) fn name_of(image: &Image, id: PartitionId) -> String {
    let (topic_id, partition) = id;
    match image.topic_by_id(topic_id) {
        _ if id == CLUSTER_STATE => "settings, schemas and groups".to_owned(),
        Some(topic) => format!("{}-{partition}", topic.name),
        None => format!("{topic_id}-{partition}"),
    }
}

fn leader_of(cluster: &Cluster, id: PartitionId) -> Option<i32> {
    if id == CLUSTER_STATE {
        return cluster.node().controller_node();
    }
    cluster.node().leader(id.0, id.1).map(|leader| leader.node_id)
}

fn stuck(partition: &TaskReport, why: &str) -> TaskReport {
    let mut report = TaskReport::new(partition.id());
    report.obstacle = Some(why.to_owned());
    report
}
