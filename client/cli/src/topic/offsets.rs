//! `topic offsets`: shows the first and last offsets of partitions.

use highwater_client::Client;
use highwater_common::partitions::Partitions;
use highwater_common::position::{Position, resolve};
use serde::Serialize;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::names::TopicNames;
use crate::{now_ms, output};

/// Arguments of `topic offsets`.
#[derive(clap::Args, Clone, Debug)]
pub struct OffsetsArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    #[command(flatten)]
    pub(crate) topics: TopicNames,
    /// Show only these partitions, as in 0,2,4-6 (default: all).
    #[arg(short, long, value_name = "LIST", value_parser = Partitions::parse)]
    partitions: Option<Partitions>,
    /// Show the offset of a time or relative position too, as in @-1h or -10.
    #[arg(long, value_name = "OFFSET", allow_hyphen_values = true, value_parser = offset)]
    at: Option<Position>,
    /// Print JSON, one object per partition.
    #[arg(long)]
    json: bool,
}

fn offset(text: &str) -> Result<Position, String> {
    Position::parse_argument(text, now_ms())
}

/// Offsets of a partition. They are `None` if it has no leader.
#[derive(Default)]
pub(super) struct PartitionOffsets {
    pub(super) log_start: Option<i64>,
    pub(super) end: Option<i64>,
    /// The offset of `--at`.
    at: Option<i64>,
}

/// Looks up the offsets of partitions. Standard error names those without a leader.
pub(super) async fn ends(
    client: &Client,
    topic: &str,
    partitions: &[i32],
    at: Position,
) -> Result<Vec<PartitionOffsets>, Failure> {
    let resolved = resolve(&client.admin(), topic, partitions, [Position::Earliest, Position::Latest, at]).await?;
    let ends = resolved.into_iter().map(|offsets| match offsets {
        Ok([log_start, end, at]) => PartitionOffsets { log_start: Some(log_start), end: Some(end), at: Some(at) },
        Err(error) => {
            eprintln!("highwater: {error}");
            PartitionOffsets::default()
        }
    });
    Ok(ends.collect())
}

/// A partition in `topic offsets --json`.
#[derive(Serialize)]
struct OffsetsObject<'a> {
    topic: &'a str,
    partition: i32,
    log_start_offset: Option<i64>,
    end_offset: Option<i64>,
    /// With `--at`: the offset at that position, or null if it is unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    offset: Option<Option<i64>>,
}

/// Runs `topic offsets`.
pub(super) async fn run(arguments: OffsetsArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    let mut rows = Vec::new();
    for name in &arguments.topics.all() {
        let topic = client.admin().describe_topic(name).await?;
        let partitions: Vec<i32> = match &arguments.partitions {
            Some(chosen) => chosen.0.clone(),
            None => topic.partitions.iter().map(|partition| partition.index).collect(),
        };
        let ends = ends(&client, name, &partitions, arguments.at.unwrap_or(Position::Latest)).await?;
        for (partition, ends) in partitions.iter().zip(&ends) {
            if arguments.json {
                output::object(&OffsetsObject {
                    topic: name,
                    partition: *partition,
                    log_start_offset: ends.log_start,
                    end_offset: ends.end,
                    offset: arguments.at.is_some().then_some(ends.at),
                })?;
            }
            let mut row = vec![name.clone(), partition.to_string()];
            row.extend([ends.log_start, ends.end].map(output::or_dash));
            if arguments.at.is_some() {
                row.push(output::or_dash(ends.at));
            }
            rows.push(row);
        }
    }
    if arguments.json {
        return Ok(());
    }
    let mut names = vec!["TOPIC", "PARTITION", "LOG-START", "END"];
    if arguments.at.is_some() {
        names.push("AT");
    }
    output::table(&names, &rows)
}
