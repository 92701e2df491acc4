//! What `consume` reads of each partition: the offsets and times of the arguments, looked up in the log.

use std::collections::BTreeMap;
use std::ops::Range;

use highwater_client::admin::Operation;
use highwater_client::{Client, ConsumerRecord, Isolation};
use highwater_common::position::{OffsetRange, Position, check_not_deleted, resolve};
use regex::Regex;

use super::{ConsumeArguments, warn_of_open_transaction};
use crate::failure::Failure;
use crate::now_ms;

/// The offsets to read of one partition.
pub(super) struct PartitionRange {
    pub(super) topic: String,
    pub(super) partition: i32,
    pub(super) begin: i64,
    /// The offset at which reading stops, or `None` to wait for new records indefinitely.
    pub(super) end: Option<i64>,
}

impl PartitionRange {
    pub(super) fn is_empty(&self) -> bool {
        self.end.is_some_and(|end| self.begin >= end)
    }
}

/// Which of the records that are read are printed.
pub(super) struct Filter {
    /// The first offset that was asked for. A shorter log is read from its end on until it has grown that far.
    first_offset: i64,
    /// The timestamps that were asked for.
    times: Range<i64>,
}

impl Filter {
    pub(super) fn new(range: OffsetRange) -> Self {
        let first_offset = if let Position::Offset(offset) = range.begin { offset } else { 0 };
        Self { first_offset, times: range.times() }
    }

    pub(super) fn matches(&self, record: &ConsumerRecord) -> bool {
        record.offset >= self.first_offset && self.times.contains(&record.timestamp)
    }
}

/// The topics that the arguments name, each once.
async fn topics(client: &Client, arguments: &ConsumeArguments) -> Result<Vec<String>, Failure> {
    let mut topics = arguments.topics.all();
    if arguments.membership.regex {
        let list = topics.join("|");
        let pattern = Regex::new(&format!("^(?:{list})$")).map_err(|error| Failure::Usage(error.to_string()))?;

        topics.clear();
        for topic in client.admin().list_topics().await? {
            if !topic.is_internal && pattern.is_match(&topic.name) {
                topics.push(topic.name);
            }
        }
        if topics.is_empty() {
            return Err(Failure::NotFound(format!("no topic matches {list}")));
        }
    }
    topics.sort_unstable();
    topics.dedup();
    Ok(topics)
}

/// What the arguments select.
#[derive(Default)]
pub(super) struct Selection {
    pub(super) ranges: Vec<PartitionRange>,
    /// Partitions without a leader. They are read only if the command follows new records.
    pub(super) leaderless: Vec<(String, i32)>,
    /// How many partitions each topic has.
    pub(super) partition_counts: BTreeMap<String, usize>,
}

/// Looks up the partitions to read, and where to begin and end in each.
pub(super) async fn select(client: &Client, arguments: &ConsumeArguments) -> Result<Selection, Failure> {
    let admin = client.admin().isolation(arguments.isolation()?);
    let mut selection = Selection::default();
    for topic in topics(client, arguments).await? {
        let described = admin.describe_topic(&topic).await.map_err(|error| error.needing(Operation::Read))?;
        let partitions = match &arguments.partitions {
            Some(chosen) => chosen.0.clone(),
            None => described.partitions.iter().map(|partition| partition.index).collect(),
        };

        // Here `Latest` is the last stable offset. An open transaction puts the high watermark above it.
        let mut high_watermarks = Vec::new().into_iter();
        if arguments.isolation()? == Isolation::ReadCommitted {
            high_watermarks = resolve(&client.admin(), &topic, &partitions, [Position::Latest]).await?.into_iter();
        }

        let OffsetRange { begin, end } = arguments.range();
        let resolved = resolve(&admin, &topic, &partitions, [begin, last_offset(end), Position::Latest]).await?;
        for (partition, offsets) in partitions.iter().zip(resolved) {
            let high_watermark = high_watermarks.next().and_then(Result::ok);
            let [begin, until, latest] = match offsets {
                Ok(offsets) => offsets,
                Err(error) => {
                    let until = if arguments.follows() { " until it has a leader" } else { "" };
                    eprintln!("highwater: {error}; skipping this partition{until}");
                    selection.leaderless.push((topic.clone(), *partition));
                    continue;
                }
            };
            check_not_deleted(arguments.range().begin, begin, &topic, *partition, "--offset")
                .map_err(Failure::Error)?;

            let has_fixed_end = end.is_some_and(|end| !is_future(end));
            let is_cut_short = !matches!(end, Some(Position::Offset(offset)) if offset <= latest);
            let end = match (has_fixed_end, arguments.exit) {
                (true, true) => Some(until.min(latest)),
                (true, false) => Some(until),
                (false, true) => Some(latest),
                (false, false) => None,
            };
            let is_empty = end.is_some_and(|end| end <= begin);
            if end == Some(latest) && is_cut_short && high_watermark.is_some_and(|[high]| high > latest) {
                warn_of_open_transaction(&topic, *partition, latest);
            } else if begin > latest {
                eprintln!("highwater: {topic}-{partition} ends at offset {latest}, before {begin}");
            }

            // An offset after the end is out of range, as a deleted one is. The filter drops the records before it.
            let begin = if is_empty { begin } else { begin.min(latest) };
            selection.ranges.push(PartitionRange { topic: topic.clone(), partition: *partition, begin, end });
        }
        selection.partition_counts.insert(topic, described.partitions.len());
    }
    Ok(selection)
}

/// Returns the position at which reading a partition stops. For a range that ends at a time, this is the end of the
/// log, because records with earlier timestamps may be at any offset.
fn last_offset(end: Option<Position>) -> Position {
    match end {
        None | Some(Position::Time(_)) => Position::Latest,
        Some(end) => end,
    }
}

/// Whether the range ends at a time that is still to come.
pub(super) fn is_future(end: Position) -> bool {
    matches!(end, Position::Time(time) if time > now_ms())
}
