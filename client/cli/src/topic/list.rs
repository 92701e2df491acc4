//! `topic list`: lists topics.

use std::cmp::Reverse;
use std::collections::HashMap;

use highwater_client::Topic;
use highwater_client::admin::Admin;
use highwater_common::json::status::TopicStatus;
use highwater_common::remote::Remote;
use highwater_common::units;
use regex::Regex;
use serde::Serialize;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// Arguments of `topic list`.
#[derive(clap::Args, Clone, Debug)]
pub struct ListArguments {
    #[command(flatten)]
    connect: Connect,
    /// Show only topics whose names contain a match.
    #[arg(value_name = "REGEX", value_parser = Regex::new)]
    filter: Option<Regex>,
    /// Show internal topics too.
    #[arg(short, long)]
    internal: bool,
    /// Show the disk space of each topic on all nodes, largest first, and what tiered topics have in the bucket.
    #[arg(short, long)]
    size: bool,
    /// Print JSON, one object per topic.
    #[arg(long)]
    json: bool,
}

/// A topic in `topic list --json`.
#[derive(Serialize)]
struct ListedTopic<'a> {
    topic: &'a str,
    #[serde(flatten)]
    status: TopicStatus,
    partitions: usize,
    replication_factor: usize,
    /// With `--size`: the size of all replicas.
    #[serde(skip_serializing_if = "Option::is_none")]
    size_bytes: Option<i64>,
    /// With `--size`: the size in the bucket, if the topic is tiered.
    #[serde(skip_serializing_if = "Option::is_none")]
    remote_bytes: Option<i64>,
}

/// Runs `topic list`.
pub(crate) async fn run(arguments: ListArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let mut topics = client.admin().list_topics().await?;
    topics.retain(|topic| {
        let matches = arguments.filter.as_ref().is_none_or(|filter| filter.is_match(&topic.name));
        matches && (arguments.internal || !topic.is_internal)
    });
    if topics.is_empty()
        && !arguments.json
        && let Some(filter) = &arguments.filter
    {
        eprintln!("no topic matches '{filter}'; `highwater topics` lists all");
    }

    let sizes = if arguments.size { Some(sizes(&client.admin()).await?) } else { None };
    let size = |topic: &Topic| sizes.as_ref().map(|sizes| sizes.get(&topic.name).copied().unwrap_or(0));
    let remote = if arguments.size { Remote::of_topics(&client.admin(), &topics).await } else { Remote::default() };
    let has_tiered = topics.iter().any(|topic| remote.bytes_of(&topic.name).is_some());
    topics.sort_by_key(|topic| Reverse(size(topic)));

    if arguments.json {
        for topic in &topics {
            output::object(&ListedTopic {
                topic: &topic.name,
                status: topic.into(),
                partitions: topic.partitions.len(),
                replication_factor: replicas(topic),
                size_bytes: size(topic),
                remote_bytes: remote.bytes_of(&topic.name),
            })?;
        }
        return Ok(());
    }

    let mut rows = Vec::new();
    for topic in &topics {
        let mut row = vec![topic.name.clone(), topic.partitions.len().to_string(), replicas(topic).to_string()];
        if let Some(bytes) = size(topic) {
            row.push(units::human_size(bytes));
        }
        if has_tiered {
            row.push(remote.bytes_of(&topic.name).map_or_else(|| "-".to_owned(), units::human_size));
        }
        rows.push(row);
    }

    let mut names = vec!["TOPIC", "PARTITIONS", "REPLICAS"];
    if arguments.size {
        names.push("SIZE");
    }
    if has_tiered {
        names.push("REMOTE");
    }
    output::table(&names, &rows)
}

/// Adds up the sizes of all replicas of each topic. Standard error names brokers that do not answer.
async fn sizes(admin: &Admin) -> Result<HashMap<String, i64>, Failure> {
    let mut sizes = HashMap::new();
    for broker in admin.describe_cluster().await?.brokers {
        match admin.replica_sizes(broker.id).await {
            Ok(replicas) => {
                for replica in replicas {
                    let size: &mut i64 = sizes.entry(replica.topic).or_default();
                    *size = size.saturating_add(replica.bytes);
                }
            }
            Err(error) => eprintln!("highwater: sizes are without node {}: {error}", broker.id),
        }
    }
    Ok(sizes)
}

/// Returns the number of replicas of each partition.
pub(super) fn replicas(topic: &Topic) -> usize {
    topic.partitions.iter().map(|partition| partition.replicas.len()).max().unwrap_or(0)
}
