//! What all nodes say about the bucket, and about their partitions in it.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::future::join_all;
use highwater_client::admin::{Admin, Backup, NodeBucket, RemoteDetail, RemotePartition};
use highwater_client::{Kind, Topic};
use tokio::time::timeout;

use crate::silence::ANSWER_TIMEOUT;
use crate::wording;

/// What several nodes report about their tiered storage and backups. Apache Kafka and older releases report nothing.
#[derive(Default, Debug)]
pub struct Remote {
    /// The bucket of each node, if it was asked for.
    pub buckets: BTreeMap<i32, NodeBucket>,
    /// The partitions that use the bucket, by topic and partition.
    pub partitions: BTreeMap<(String, i32), RemotePartition>,
    /// The nodes that have not answered, each with the reason. Those that deny the request are not among them.
    pub unanswered: BTreeMap<i32, String>,
}

/// The bucket of a cluster in figures.
#[derive(Clone, Debug, serde::Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Bucket"))]
pub struct BucketSummary {
    /// The different values of `remote.bucket`. There should be one.
    pub urls: Vec<String>,
    /// The size of all tiered segments.
    pub remote_bytes: i64,
    /// The time between backups, if they are on.
    pub backup_interval_ms: Option<u128>,
    /// The age of the oldest part of the backup. It is unknown while a leader has not made its first. Without a
    /// controller, it is that of the cluster's state.
    pub backup_age_ms: Option<u128>,
}

impl Remote {
    /// Asks nodes at the same time, as [`Admin::describe_remote_storage`] does.
    pub async fn ask(
        admin: &Admin,
        nodes: impl IntoIterator<Item = i32>,
        topics: Option<&[&str]>,
        detail: RemoteDetail,
    ) -> Self {
        let mut questions = Vec::new();
        for node in nodes {
            let answer = timeout(ANSWER_TIMEOUT, admin.describe_remote_storage(node, topics, detail));
            questions.push(async move { (node, answer.await) });
        }

        let mut remote = Self::default();
        for (node, answer) in join_all(questions).await {
            match answer {
                Ok(Ok(storage)) => {
                    if let Some(bucket) = storage.bucket {
                        remote.buckets.insert(node, bucket);
                    }
                    for partition in storage.partitions {
                        remote.partitions.insert((partition.topic.clone(), partition.partition), partition);
                    }
                }
                Ok(Err(error)) if error.kind() == Kind::Denied => {}
                Ok(Err(error)) => {
                    remote.unanswered.insert(node, wording::client_error(&error));
                }
                Err(_) => {
                    remote.unanswered.insert(node, format!("no answer within {ANSWER_TIMEOUT:?}"));
                }
            }
        }
        remote
    }

    /// Asks the leaders of topics for their partitions.
    pub async fn of_topics(admin: &Admin, topics: &[Topic]) -> Self {
        let mut leaders: Vec<i32> =
            topics.iter().flat_map(|topic| &topic.partitions).map(|partition| partition.leader).collect();
        leaders.retain(|leader| *leader >= 0);
        leaders.sort_unstable();
        leaders.dedup();
        match topics {
            [topic] => Self::ask(admin, leaders, Some(&[topic.name.as_str()]), RemoteDetail::Partitions).await,
            _ => Self::ask(admin, leaders, None, RemoteDetail::Partitions).await,
        }
    }

    /// Returns the partitions of a topic that use the bucket.
    pub fn partitions_of(&self, topic: &str) -> impl Iterator<Item = &RemotePartition> + use<'_> {
        self.partitions.range((topic.to_owned(), 0)..=(topic.to_owned(), i32::MAX)).map(|(_, partition)| partition)
    }

    /// Returns the size of the tiered segments of a topic, if it is tiered.
    pub fn bytes_of(&self, topic: &str) -> Option<i64> {
        let tiered = self.partitions_of(topic).filter(|partition| partition.is_tiered);
        tiered.map(|partition| partition.remote_bytes).reduce(i64::saturating_add)
    }

    /// Returns the figures, if a node has a bucket.
    pub fn summary(&self) -> Option<BucketSummary> {
        let mut urls: Vec<String> = self.buckets.values().filter_map(|bucket| bucket.url.clone()).collect();
        if urls.is_empty() {
            return None;
        }
        urls.sort();
        urls.dedup();

        let states: Vec<Backup> = self.buckets.values().filter_map(|bucket| bucket.backup).collect();
        let is_complete = self.unanswered.is_empty();
        let lacks_controller = states.is_empty();
        let backups = states.into_iter().chain(self.partitions.values().filter_map(|partition| partition.backup));
        let age = if lacks_controller {
            self.buckets.values().filter_map(|bucket| bucket.backup_age).min()
        } else if is_complete {
            oldest(backups)
        } else {
            None
        };
        let interval = self.buckets.values().filter_map(|bucket| bucket.backup_interval).max();
        Some(BucketSummary {
            urls,
            remote_bytes: self.partitions.values().map(|partition| partition.remote_bytes).fold(0, i64::saturating_add),
            backup_interval_ms: interval.map(|interval| interval.as_millis()),
            backup_age_ms: age.map(|age| age.as_millis()),
        })
    }
}

/// Returns the age of the oldest backup, if all ages are known.
fn oldest(backups: impl Iterator<Item = Backup>) -> Option<Duration> {
    let ages: Option<Vec<Duration>> = backups.map(|backup| backup.age).collect();
    ages?.into_iter().max()
}
