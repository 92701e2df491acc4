//! `group lag`: shows the lag of one group by partition, or the total lag of each group.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::{StreamExt, stream};
use highwater_client::admin::{
    Admin, CommittedOffset, GroupDescription, GroupListing, GroupState, OffsetQuery, ShareGroupOffset,
};
use highwater_client::{Client, Error, ErrorCode, StartFrom, TopicPartition};
use highwater_common::json::status::PartitionPosition;
use highwater_common::{subscription, units, wording};
use serde::Serialize;

use super::tails::Tails;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// The maximum number of groups whose offsets are requested concurrently.
const CONCURRENT_REQUESTS: usize = 16;
/// Kafka's transaction state topic. A cluster without it has never had a transaction.
const TRANSACTIONS_TOPIC: &str = "__transaction_state";
/// The value of the JSON field `fault` for a committed offset that is beyond the end of the log.
const BEYOND_END: &str = "beyond_end";

/// Arguments of `group lag`.
#[derive(clap::Args, Clone, Debug)]
pub struct LagArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Show the partitions of this group (default: the total lag of every group, largest first).
    pub(crate) group: Option<String>,
    /// Name the group, as in Kafka's tools.
    #[arg(short = 'g', long = "group", value_name = "GROUP", conflicts_with = "group")]
    pub(crate) named: Option<String>,
    /// Repeat at this interval (default: 2s).
    #[arg(long, value_name = "EVERY", num_args = 0..=1, default_missing_value = "2s", value_parser = units::duration)]
    watch: Option<Duration>,
    /// Print JSON, one object per partition of GROUP, or one per group.
    #[arg(long)]
    json: bool,
}

/// A partition in `group lag GROUP --json`.
#[derive(Serialize)]
struct PartitionLagObject<'a> {
    group: &'a str,
    #[serde(flatten)]
    position: PartitionPosition<i64>,
    end_offset: Option<i64>,
    lag: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    fault: Option<&'static str>,
    /// For a share group: the number of records that wait for a later delivery.
    #[serde(skip_serializing_if = "Option::is_none")]
    delayed: Option<i64>,
}

/// A group in `group lag --json`.
#[derive(Serialize)]
struct GroupLagObject<'a> {
    group: &'a str,
    state: &'a str,
    partitions: usize,
    lag: i64,
    unknown_partitions: usize,
    #[serde(skip_serializing_if = "Option::is_none")]
    fault: Option<&'static str>,
}

/// Runs `group lag`.
pub(super) async fn run(arguments: LagArguments) -> Result<(), Failure> {
    let client = arguments.connect.client().await?;
    loop {
        match arguments.group.as_ref().or(arguments.named.as_ref()) {
            Some(group) => show(&client, group, arguments.json).await?,
            None => show_all(&client, arguments.json).await?,
        }
        let Some(every) = arguments.watch else { return Ok(()) };
        tokio::time::sleep(every).await;
        if !arguments.json {
            output::line("")?;
        }
    }
}

async fn show(client: &Client, group: &str, is_json: bool) -> Result<(), Failure> {
    let admin = client.admin();
    // Fails if the group does not exist. Its offsets alone would look like a group without lag.
    let described = admin.describe_group(group).await?;
    let offsets = Offsets::of(&admin, group, described.is_share_group()).await?;
    let uncommitted = offsets.uncommitted(&described);
    let mut partitions: BTreeMap<(String, i32), Option<i64>> =
        uncommitted.iter().map(|partition| (partition.clone(), None)).collect();
    partitions.extend(offsets.committed.iter().map(|commit| (partition_of(commit), Some(commit.offset))));
    partitions.extend(offsets.shared.iter().map(|(partition, offset)| (partition.clone(), offset.start)));
    let logs = LogOffsets::of(client, partitions.keys(), offsets.committed.iter()).await?;
    let delayed = if described.is_share_group() { delayed_records(&admin, group).await? } else { BTreeMap::new() };
    let mut rows = Vec::new();
    for (partition, offset) in &partitions {
        let end = logs.end(partition);
        let lag = match offsets.shared.get(partition) {
            Some(shared) => shared.lag,
            None => offset.and_then(|offset| logs.lag(partition, offset)),
        };
        let key = TopicPartition::new(&partition.0, partition.1);
        let later = (!delayed.is_empty()).then(|| delayed.get(&key).copied().unwrap_or(0));
        let is_beyond_end = offset.is_some_and(|offset| logs.is_beyond_end(partition, offset));
        let (topic, partition) = partition;
        if is_json {
            output::object(&PartitionLagObject {
                group,
                position: PartitionPosition::new(topic, *partition, *offset),
                end_offset: end,
                lag,
                fault: is_beyond_end.then_some(BEYOND_END),
                delayed: described.is_share_group().then(|| later.unwrap_or(0)),
            })?;
        }
        let numbers = [*offset, end, lag].into_iter().chain(later.map(Some)).map(output::or_dash);
        let mut cells: Vec<String> = numbers.collect();
        if is_beyond_end {
            cells[2] = "beyond the end".to_owned();
        }
        rows.push([topic.clone(), partition.to_string()].into_iter().chain(cells).collect());
    }
    let TotalLag { records, unknown, beyond_end } = offsets.total(&logs);
    warn_of_skipping(group, beyond_end);
    if is_json {
        return Ok(());
    }
    let mut columns = vec!["TOPIC", "PARTITION", "OFFSET", "END", "LAG"];
    columns.extend((!delayed.is_empty()).then_some("DELAYED"));
    output::table(&columns, &rows)?;

    let details = [
        (beyond_end, "beyond the end"),
        (unknown, "with unknown lag"),
        (uncommitted.len(), "without a committed offset"),
    ];
    let details = details
        .iter()
        .filter(|(count, _)| *count > 0)
        .map(|(count, why)| format!(", {} {why}", wording::count(*count, "partition")));
    output::line(&format!("{} behind{}", wording::count(records, "record"), details.collect::<String>()))
}

/// Returns the number of delayed records of a share group in each partition. The map is empty for Apache Kafka, which
/// has no delayed records and does not support the request.
async fn delayed_records(admin: &Admin, group: &str) -> Result<BTreeMap<TopicPartition, i64>, Error> {
    match admin.delayed_records(group).await {
        Err(error) if subscription::is_absent(&error) => Ok(BTreeMap::new()),
        delayed => delayed,
    }
}

async fn show_all(client: &Client, is_json: bool) -> Result<(), Failure> {
    let admin = client.admin();
    let groups = super::list_live(&admin).await?;
    let requests = stream::iter(&groups).map(|group| Progress::of(&admin, group));
    let answers: Vec<Result<Progress, Error>> = requests.buffered(CONCURRENT_REQUESTS).collect().await;
    let committed: Vec<&CommittedOffset> =
        answers.iter().flatten().flat_map(|progress| &progress.offsets.committed).collect();
    let mut partitions: BTreeSet<_> = committed.iter().copied().map(partition_of).collect();
    partitions.extend(answers.iter().flatten().flat_map(|progress| progress.uncommitted.iter().cloned()));
    let logs = LogOffsets::of(client, partitions.iter(), committed.into_iter()).await?;

    let mut loaded = Vec::new();
    for (group, answer) in groups.iter().zip(&answers) {
        match answer {
            Ok(progress) => loaded.push((group, progress)),
            Err(error) => eprintln!("highwater: {error}"),
        }
    }
    loaded.sort_by_cached_key(|(_, progress)| Reverse(progress.largest_possible_lag(&logs)));
    let found: Vec<_> =
        loaded.into_iter().map(|(group, progress)| (group, progress.partitions(), progress.total(&logs))).collect();
    for (group, _, sum) in &found {
        warn_of_skipping(&group.group, sum.beyond_end);
    }
    if is_json {
        return found.iter().try_for_each(|(group, partitions, sum)| {
            output::object(&GroupLagObject {
                group: &group.group,
                state: group.state.name(),
                partitions: *partitions,
                lag: sum.records,
                unknown_partitions: sum.unknown,
                fault: (sum.beyond_end > 0).then_some(BEYOND_END),
            })
        });
    }
    let mut rows = Vec::new();
    for (group, partitions, sum) in &found {
        let unknown = match sum.unknown {
            0 => String::new(),
            count => format!(" (unknown in {})", wording::count(count, "partition")),
        };
        let fault = if sum.beyond_end > 0 { " (beyond the end)" } else { "" };
        let lag = format!("{}{unknown}{fault}", sum.records);
        rows.push(vec![group.group.clone(), group.state.to_string(), partitions.to_string(), lag]);
    }
    output::table(&["GROUP", "STATE", "PARTITIONS", "LAG"], &rows)
}

fn warn_of_skipping(group: &str, beyond_end: usize) {
    if beyond_end > 0 {
        let partitions = wording::count(beyond_end, "partition");
        eprintln!(
            "highwater: group {group:?} is beyond the end of {partitions}, and may skip new records: see `highwater group reset --help`"
        );
    }
}

/// A group's offsets and its partitions without an offset, as needed to list the lag of all groups.
struct Progress {
    offsets: Offsets,
    /// The partitions that members have, and in which the group has no offset.
    uncommitted: BTreeSet<(String, i32)>,
}

impl Progress {
    async fn of(admin: &Admin, group: &GroupListing) -> Result<Self, Error> {
        let offsets = Offsets::of(admin, &group.group, group.is_share_group()).await?;
        if group.state == GroupState::Empty {
            return Ok(Self { offsets, uncommitted: BTreeSet::new() });
        }
        let uncommitted = match admin.describe_group(&group.group).await {
            // It was just deleted, or is of a type that only Apache Kafka has.
            Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound) => BTreeSet::new(),
            described => offsets.uncommitted(&described?),
        };
        Ok(Self { offsets, uncommitted })
    }

    fn partitions(&self) -> usize {
        self.offsets.len() + self.uncommitted.len()
    }

    fn total(&self, logs: &LogOffsets) -> TotalLag {
        let mut total = self.offsets.total(logs);
        total.unknown += self.uncommitted.len();
        total
    }

    /// Returns an upper bound on the group's lag, counting all records of assigned partitions without a committed
    /// offset as unread.
    fn largest_possible_lag(&self, logs: &LogOffsets) -> i64 {
        let unread: i64 = self.uncommitted.iter().filter_map(|partition| logs.lag(partition, 0)).sum();
        self.offsets.total(logs).records + unread
    }
}

/// The offsets of a group: committed offsets for a consumer group, or share offsets for a share group.
#[derive(Default)]
struct Offsets {
    committed: Vec<CommittedOffset>,
    /// A share group's offsets and lag by partition. Records after its start offset may already be acknowledged, so
    /// only the coordinator can compute the lag.
    shared: BTreeMap<(String, i32), ShareGroupOffset>,
}

impl Offsets {
    async fn of(admin: &Admin, group: &str, is_share: bool) -> Result<Self, Error> {
        if !is_share {
            return Ok(Self { committed: admin.group_offsets(group).await?, ..Self::default() });
        }
        let shared = admin.share_group_offsets(group).await?.into_iter();
        Ok(Self {
            shared: shared.map(|offset| ((offset.topic.clone(), offset.partition), offset)).collect(),
            ..Self::default()
        })
    }

    fn len(&self) -> usize {
        self.committed.len() + self.shared.len()
    }

    /// Returns the partitions that members have, and that have no offset here.
    fn uncommitted(&self, group: &GroupDescription) -> BTreeSet<(String, i32)> {
        let mut partitions = BTreeSet::new();
        for (topic, numbers) in group.members.iter().flat_map(|member| &member.partitions) {
            partitions.extend(numbers.iter().map(|number| (topic.clone(), *number)));
        }
        for commit in &self.committed {
            partitions.remove(&partition_of(commit));
        }
        partitions.retain(|partition| !self.shared.contains_key(partition));
        partitions
    }

    fn total(&self, logs: &LogOffsets) -> TotalLag {
        let mut total = logs.sum(&self.committed);
        total.records += self.shared.values().filter_map(|offset| offset.lag).sum::<i64>();
        total.unknown += self.shared.values().filter(|offset| offset.lag.is_none()).count();
        total
    }
}

/// The lag of a group over all its partitions.
struct TotalLag {
    records: i64,
    /// Partitions whose lag is unknown.
    unknown: usize,
    /// The number of partitions in which the group's offset is beyond the end of the log.
    beyond_end: usize,
}

/// The first and the last offset of partitions. Partitions that have no leader or were deleted are missing.
#[derive(Default)]
struct LogOffsets {
    ranges: BTreeMap<(String, i32), (i64, i64)>,
    /// The lag as measured by the partition leaders, keyed by partition and committed offset.
    measured: BTreeMap<((String, i32), i64), i64>,
    /// The last records of partitions, read to count the lag on brokers that do not measure it: Apache Kafka and older
    /// releases.
    tails: Tails,
}

impl LogOffsets {
    /// Looks up all partitions at once. Standard error names those without a leader.
    async fn of(
        client: &Client,
        partitions: impl Iterator<Item = &(String, i32)>,
        committed: impl Iterator<Item = &CommittedOffset>,
    ) -> Result<Self, Failure> {
        let admin = client.admin();
        let topics = admin.list_topics().await?;
        let counts: BTreeMap<&str, usize> =
            topics.iter().map(|topic| (topic.name.as_str(), topic.partitions.len())).collect();
        let mut existing = Vec::new();
        let mut queries = Vec::new();
        for (topic, partition) in partitions {
            let count = counts.get(topic.as_str()).copied().unwrap_or(0);
            if usize::try_from(*partition).is_ok_and(|partition| partition < count) {
                existing.push((topic.clone(), *partition));
                queries.push(OffsetQuery::new(topic, *partition, StartFrom::Earliest));
                queries.push(OffsetQuery::new(topic, *partition, StartFrom::Latest));
            }
        }

        let listed = admin.list_offsets_each(&queries).await?;
        let mut logs = BTreeMap::new();
        for (partition, ends) in existing.into_iter().zip(listed.chunks(2)) {
            match ends {
                [Ok(start), Ok(end)] => {
                    logs.insert(partition, (start.offset, end.offset));
                }
                [Err(error), _] | [_, Err(error)] => eprintln!("highwater: {error}"),
                _ => {}
            }
        }
        let committed: Vec<_> = committed.filter(|commit| logs.contains_key(&partition_of(commit))).cloned().collect();
        let lags = committed.iter().zip(admin.describe_lags(&committed).await?);
        let measured: BTreeMap<_, _> =
            lags.filter_map(|(commit, lag)| Some(((partition_of(commit), commit.offset), lag?))).collect();
        let mut tails = Tails::default();
        if counts.contains_key(TRANSACTIONS_TOPIC) {
            let unmeasured =
                committed.iter().filter(|commit| !measured.contains_key(&(partition_of(commit), commit.offset)));
            let unread = unmeasured.filter_map(|commit| {
                let (start, end) = logs.get(&partition_of(commit))?;
                Some((partition_of(commit), commit.offset.max(*start)..*end))
            });
            tails = Tails::read(client, unread).await;
        }
        Ok(Self { ranges: logs, measured, tails })
    }

    fn end(&self, partition: &(String, i32)) -> Option<i64> {
        self.ranges.get(partition).map(|(_, end)| *end)
    }

    /// Whether a committed offset is beyond the end of the log. The end offsets were fetched after the committed
    /// offsets, so this is no race: the log has lost records, or the commit was wrong.
    fn is_beyond_end(&self, partition: &(String, i32), offset: i64) -> bool {
        self.end(partition).is_some_and(|end| offset > end)
    }

    /// Counts the records that the group has yet to read, without those that retention has removed.
    fn lag(&self, partition: &(String, i32), committed: i64) -> Option<i64> {
        if let Some(lag) = self.measured.get(&(partition.clone(), committed)) {
            return Some(*lag);
        }
        let (start, end) = self.ranges.get(partition)?;
        let next = committed.max(*start);
        Some(self.tails.records_from(partition, next).unwrap_or(end.saturating_sub(next).max(0)))
    }

    fn sum(&self, offsets: &[CommittedOffset]) -> TotalLag {
        let lags: Vec<Option<i64>> =
            offsets.iter().map(|commit| self.lag(&partition_of(commit), commit.offset)).collect();
        let unknown = lags.iter().filter(|lag| lag.is_none()).count();
        let beyond_end =
            offsets.iter().filter(|commit| self.is_beyond_end(&partition_of(commit), commit.offset)).count();
        TotalLag { records: lags.into_iter().flatten().sum(), unknown, beyond_end }
    }
}

fn partition_of(committed: &CommittedOffset) -> (String, i32) {
    (committed.topic.clone(), committed.partition)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lag_counts_only_existing_records() {
        let logs = LogOffsets { ranges: BTreeMap::from([(("t".to_owned(), 0), (5, 10))]), ..LogOffsets::default() };
        let committed = |partition, offset| CommittedOffset { topic: "t".to_owned(), partition, offset };
        for (offset, lag) in [(0, 5), (5, 5), (8, 2), (10, 0), (20, 0)] {
            assert_eq!(logs.lag(&("t".to_owned(), 0), offset), Some(lag), "{offset}");
        }
        let sum = logs.sum(&[committed(0, 8), committed(1, 0)]);
        assert_eq!((sum.records, sum.unknown), (2, 1));
        assert_eq!([10, 11].map(|offset| logs.sum(&[committed(0, offset)]).beyond_end), [0, 1]);
    }
}
