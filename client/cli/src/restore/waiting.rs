//! Waits until restored partitions serve clients, and shows how many do and how many bytes are back.

use std::collections::BTreeSet;
use std::io::IsTerminal;
use std::time::{Duration, Instant};

use futures_util::future::try_join_all;
use highwater_client::admin::{RemoteDetail, TopicBackup};
use highwater_client::{Client, TopicPartition};

use crate::failure::Failure;
use crate::output;
use crate::progress::{CLEAR, bytes_text};

/// How often the cluster is asked.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How often a line is written if standard error is no terminal, and how often the reason for the wait is looked up.
const LINE_INTERVAL: Duration = Duration::from_secs(5);
/// How often the nodes are asked for the restored bytes, and how long they may take to answer.
const BYTES_INTERVAL: Duration = Duration::from_secs(1);
/// How long the cluster may fail to answer.
const RETRY_TIME: Duration = Duration::from_secs(60);

pub(super) async fn until_served(client: &Client, topics: &[TopicBackup]) -> Result<(), Failure> {
    let mut left = Vec::new();
    for topic in topics {
        left.extend((0..topic.partitions).map(|partition| TopicPartition::new(&topic.name, partition)));
    }

    let clear = if std::io::stderr().is_terminal() { CLEAR } else { "" };
    let total = left.len();
    let mut answered = Instant::now();
    let mut written = Instant::now();
    let mut reason = String::new();
    let started = Instant::now();
    let total_bytes: Option<i64> = topics.iter().map(|topic| topic.bytes).sum();
    let mut measured = started;
    let mut bytes = String::new();

    while !left.is_empty() {
        match client.admin().unserved_partitions(&left).await {
            Ok(unserved) => {
                left = unserved;
                answered = Instant::now();
            }
            Err(error) if error.is_retriable() && answered.elapsed() < RETRY_TIME => {}
            Err(error) => {
                eprint!("{clear}");
                return Err(
                    Failure::from(error).about("the restore goes on by itself, but its progress cannot be seen")
                );
            }
        }
        let Some(first) = left.first() else { break };

        let is_line_due = written.elapsed() >= LINE_INTERVAL;
        if is_line_due {
            written = Instant::now();
            reason = why_unserved(client, first).await;
        }
        if measured.elapsed() >= BYTES_INTERVAL
            && let Some(total_bytes) = total_bytes.filter(|bytes| *bytes > 0)
        {
            // A node that does not answer leaves the last figures.
            if let Ok(Some(done)) = tokio::time::timeout(BYTES_INTERVAL, restored_bytes(client, topics)).await {
                bytes = format!(", {}", bytes_text(done, total_bytes.unsigned_abs(), started.elapsed()));
            }
            measured = Instant::now();
        }
        let text = output::escaped(&format!("{} of {total} partitions are back{bytes}{reason}", total - left.len()));
        if !clear.is_empty() {
            eprint!("{clear}{text}");
        } else if is_line_due {
            eprintln!("{text}");
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    eprint!("{clear}");
    Ok(())
}

/// Returns the bytes that the leaders have of these topics, on their disks or as tiered segments.
async fn restored_bytes(client: &Client, topics: &[TopicBackup]) -> Option<u64> {
    let admin = client.admin();
    let names: Vec<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    let metadata = client.metadata(Some(&names)).await.ok()?;
    let partitions = metadata.topics.values().flat_map(|topic| &topic.partitions);
    let leaders: BTreeSet<i32> = partitions.map(|partition| partition.leader).filter(|leader| *leader >= 0).collect();

    let asked =
        leaders.into_iter().map(|leader| admin.describe_remote_storage(leader, Some(&names), RemoteDetail::Partitions));
    let partitions = try_join_all(asked).await.ok()?.into_iter().flat_map(|described| described.partitions);
    u64::try_from(partitions.map(|partition| partition.local_bytes + partition.remote_bytes).sum::<i64>()).ok()
}

async fn leader_of(client: &Client, topic: &str, partition: i32) -> Option<i32> {
    let metadata = client.metadata(Some(&[topic])).await.ok()?;
    let partitions = &metadata.topics.get(topic)?.partitions;
    let leader = partitions.get(usize::try_from(partition).ok()?)?.leader;
    (leader >= 0).then_some(leader)
}

/// Asks the leader of a partition why it does not serve.
async fn why_unserved(client: &Client, TopicPartition { topic, partition }: &TopicPartition) -> String {
    let Some(leader) = leader_of(client, topic, *partition).await else {
        return format!("; {topic}-{partition} has no leader");
    };
    let described = client
        .admin()
        .describe_remote_storage(leader, Some(&[topic]), RemoteDetail::Partitions)
        .await
        .unwrap_or_default();
    let remote = described.partitions.into_iter().find(|remote| remote.partition == *partition);
    match remote.and_then(|remote| remote.failure) {
        Some(why) => format!("; {topic}-{partition} is trying again: {why}"),
        None => String::new(),
    }
}
