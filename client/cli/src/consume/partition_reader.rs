//! `consume` without a group: reads each partition from one offset to another, or for ever.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::join_all;
use highwater_client::{Client, Consumer, ConsumerRecord, Error, ErrorCode, PartitionPosition};
use highwater_common::assignment::assign_from;
use highwater_common::position::{Position, resolve};
use highwater_common::wording;
use tokio::time::Instant;

use super::ranges::{Filter, Selection, select};
use super::{ConsumeArguments, Gaps, Limits, MAX_POLL_RECORDS, POLL_INTERVAL, Printer, warn_of_open_transaction};
use crate::failure::Failure;
use crate::{now_ms, output};

/// How often to look for new partitions and deleted topics.
const TOPIC_CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// How long that check may delay printing.
const TOPIC_CHECK_TIMEOUT: Duration = Duration::from_secs(1);
/// How long the look-up of partitions without a leader may delay printing.
const LEADER_CHECK_TIMEOUT: Duration = Duration::from_millis(500);
/// The end of a partition that is read for ever.
const NO_END: i64 = i64::MAX;

/// Where to begin in a partition.
type PartitionOffset = (String, i32, i64);

/// Prints what the arguments select.
pub(super) async fn run(
    client: &Client,
    arguments: &ConsumeArguments,
    printer: Printer,
    deadline: Option<Instant>,
) -> Result<(), Failure> {
    warn_of_offset_reset(arguments)?;

    let start_time = now_ms();
    let selection = select(client, arguments).await?;
    let mut reader = PartitionReader::new(client, arguments, &selection, printer, start_time, deadline);
    if reader.limits.records > 0 && !reader.is_at_end() {
        let filled = selection.ranges.iter().filter(|range| !range.is_empty());
        let begin = filled.map(|range| (range.topic.clone(), range.partition, range.begin)).collect();
        let read = reader.read(begin).await;
        reader.gaps.check(read)?;
        reader.printer.check_all_decoded()?;
    }

    if arguments.requires_all_records() && reader.limits.records > 0 && !reader.is_at_end() {
        return Err(reader.limits.missing_records(&reader.printer));
    }
    let skipped = reader.leaderless.len();
    if skipped > 0 && reader.limits.records > 0 {
        return Err(Failure::Error(format!("failed to read {}", wording::count(skipped, "partition"))));
    }
    Ok(())
}

fn warn_of_offset_reset(arguments: &ConsumeArguments) -> Result<(), Failure> {
    let reset = arguments.connect.value_of("auto.offset.reset")?.map(|value| value.to_ascii_lowercase());
    let asks_for_end = matches!(reset.as_deref(), Some("latest" | "largest" | "end"));
    if asks_for_end && matches!(arguments.range().begin, Position::Earliest) {
        eprintln!("highwater: without --group, auto.offset.reset does not choose where to begin: use --offset end");
    }
    Ok(())
}

struct PartitionReader<'a> {
    client: &'a Client,
    arguments: &'a ConsumeArguments,
    printer: Printer,
    limits: Limits,
    filter: Filter,
    gaps: Gaps,
    /// The partitions that are still read, and the offset at which each ends, or [`NO_END`].
    ends: BTreeMap<String, BTreeMap<i32, i64>>,
    /// A future time at which the range ends. Until then no partition has an end.
    end_time: Option<i64>,
    /// How many partitions each topic had at the last check. Empty if new partitions are not to be read.
    partition_counts: BTreeMap<String, usize>,
    /// Partitions that are not read yet, because they had no leader to say where to begin.
    leaderless: Vec<(String, i32)>,
    /// When the command began, in milliseconds since the epoch.
    start_time: i64,
    last_position_check: Instant,
    next_topic_check: Instant,
}

impl<'a> PartitionReader<'a> {
    fn new(
        client: &'a Client,
        arguments: &'a ConsumeArguments,
        selection: &Selection,
        printer: Printer,
        start_time: i64,
        deadline: Option<Instant>,
    ) -> Self {
        let mut ends: BTreeMap<String, BTreeMap<i32, i64>> = BTreeMap::new();
        for range in selection.ranges.iter().filter(|range| !range.is_empty()) {
            ends.entry(range.topic.clone()).or_default().insert(range.partition, range.end.unwrap_or(NO_END));
        }
        let end = arguments.range().end;
        let reads_new_partitions = arguments.partitions.is_none() && arguments.follows();
        Self {
            client,
            arguments,
            printer,
            limits: Limits::new(arguments, deadline),
            filter: Filter::new(arguments.range()),
            gaps: Gaps::default(),
            ends,
            end_time: if let Some(Position::Time(time)) = end { Some(time) } else { None },
            partition_counts: if reads_new_partitions { selection.partition_counts.clone() } else { BTreeMap::new() },
            leaderless: selection.leaderless.clone(),
            start_time,
            last_position_check: Instant::now(),
            next_topic_check: Instant::now() + TOPIC_CHECK_INTERVAL,
        }
    }

    fn is_at_end(&self) -> bool {
        self.ends.is_empty()
    }

    /// Prints until all partitions are at their ends, or a limit is reached.
    async fn read(&mut self, begin: Vec<PartitionOffset>) -> Result<(), Failure> {
        let mut consumer = self.consumer(begin).await?;
        while self.limits.records > 0 && !self.is_at_end() {
            if self.end_time.is_some_and(|time| time <= now_ms()) {
                self.end_time = None;
                self.set_ends().await?;
            }

            let (most, wait) = self.limits.next_poll();
            let most = if self.printer.has_filter() { MAX_POLL_RECORDS } else { most };
            match consumer.poll(most, wait).await {
                Ok(records) => self.print(&mut consumer, records).await?,
                // Perhaps one of the topics was deleted.
                Err(error) if is_unknown_topic(&error) => self.next_topic_check = Instant::now(),
                Err(error) if is_transient(&error) => self.gaps.report(&error),
                Err(error) => return Err(error.into()),
            }

            if self.last_position_check.elapsed() >= POLL_INTERVAL {
                self.finish_reached(&mut consumer)?;
                self.last_position_check = Instant::now();
            }

            if self.next_topic_check <= Instant::now() {
                let mut new = self.check_topics(&mut consumer).await?;
                if self.arguments.follows() {
                    new.extend(self.check_leaderless().await?);
                }
                if !new.is_empty() {
                    let positions = consumer.positions().into_iter();
                    let mut begin: Vec<_> = positions.map(|next| (next.topic, next.partition, next.offset)).collect();
                    begin.retain(|(topic, partition, _)| self.is_read(topic, *partition));
                    begin.extend(new);
                    consumer = self.consumer(begin).await?;
                }
                self.next_topic_check = Instant::now() + TOPIC_CHECK_INTERVAL;
            }

            if self.limits.is_time_over() {
                break;
            }
            if output::is_closed() {
                return Err(Failure::OutputClosed);
            }
        }

        // A partition may have reached its end through a gap, which only the next poll reports.
        if self.is_at_end()
            && let Err(error) = consumer.poll(1, Duration::ZERO).await
            && error.code() == Some(ErrorCode::OffsetOutOfRange)
        {
            self.gaps.report(&error);
        }
        Ok(())
    }

    async fn consumer(&self, begin: Vec<PartitionOffset>) -> Result<Consumer, Failure> {
        let mut builder = self.client.consumer();
        for (topic, partition, offset) in begin {
            builder = assign_from(builder, &topic, partition, offset);
        }

        let builder = self.arguments.connect.consumer(builder, std::convert::identity)?;
        Ok(builder.isolation(self.arguments.isolation()?).build().await?)
    }

    /// Sets the end offset of each partition that is read without an end to the partition's current end.
    async fn set_ends(&mut self) -> Result<(), Failure> {
        let admin = self.client.admin().isolation(self.arguments.isolation()?);
        for (topic, ends) in &mut self.ends {
            let open: Vec<i32> = ends.iter().filter(|(_, end)| **end == NO_END).map(|(index, _)| *index).collect();
            let high_watermarks = resolve(&self.client.admin(), topic, &open, [Position::Latest]).await?;
            let resolved = resolve(&admin, topic, &open, [Position::Latest]).await?;
            for ((partition, offsets), high_watermark) in open.iter().zip(resolved).zip(high_watermarks) {
                let [end] = offsets?;
                if high_watermark.is_ok_and(|[high]| high > end) {
                    warn_of_open_transaction(topic, *partition, end);
                }
                ends.insert(*partition, end);
            }
        }
        self.partition_counts.clear();
        Ok(())
    }

    /// The topics that are still read.
    fn topics(&self) -> BTreeSet<String> {
        self.ends.keys().chain(self.partition_counts.keys()).cloned().collect()
    }

    /// Stops reading deleted topics. Returns the partitions that were added since the last check. All their records are
    /// new.
    async fn check_topics(&mut self, consumer: &mut Consumer) -> Result<Vec<PartitionOffset>, Failure> {
        let topics = self.topics();
        let names: Vec<&str> = topics.iter().map(String::as_str).collect();
        // After a failure, the next check finds the same partitions.
        let looked_up = tokio::time::timeout(TOPIC_CHECK_TIMEOUT, self.client.metadata(Some(&names))).await;
        let metadata = match looked_up {
            Ok(Ok(metadata)) => metadata,
            Ok(Err(error)) if is_unknown_topic(&error) => {
                self.finish_deleted_topics(consumer).await?;
                return Ok(Vec::new());
            }
            _ => return Ok(Vec::new()),
        };
        let mut new = Vec::new();
        for (name, topic) in metadata.topics {
            let Some(known) = self.partition_counts.get_mut(&name) else { continue };
            for partition in topic.partitions.iter().skip(*known) {
                self.ends.entry(name.clone()).or_default().insert(partition.index, NO_END);
                new.push((name.clone(), partition.index, 0));
            }
            *known = topic.partitions.len().max(*known);
        }
        Ok(new)
    }

    /// Returns where to begin in the partitions that have got a leader since the last check.
    async fn check_leaderless(&mut self) -> Result<Vec<PartitionOffset>, Failure> {
        let admin = self.client.admin().isolation(self.arguments.isolation()?);
        let begin = match self.arguments.range().begin {
            // The end of the log has moved since the leader came back.
            Position::Latest => Position::Time(self.start_time),
            begin => begin,
        };

        let deadline = Instant::now() + LEADER_CHECK_TIMEOUT;
        let lookups = self.leaderless.iter().map(async |(topic, partition)| {
            let positions = [begin, Position::Latest];
            let resolved = tokio::time::timeout_at(deadline, resolve(&admin, topic, &[*partition], positions)).await;
            let [offset, latest] = resolved.ok()?.ok()?.pop()?.ok()?;

            // If the named offset is deleted, the consumer reports the gap.
            let offset = if let Position::Offset(named) = begin { named } else { offset };
            Some((topic.clone(), *partition, offset.min(latest)))
        });
        let found: Vec<PartitionOffset> = join_all(lookups).await.into_iter().flatten().collect();

        for (topic, partition, _) in &found {
            self.leaderless.retain(|(name, index)| (name, index) != (topic, partition));
            self.ends.entry(topic.clone()).or_default().insert(*partition, NO_END);
        }
        Ok(found)
    }

    /// Stops reading the topics that were deleted. Fails if nothing else is left to read.
    async fn finish_deleted_topics(&mut self, consumer: &mut Consumer) -> Result<(), Failure> {
        for topic in self.topics() {
            let described = self.client.admin().describe_topic(&topic).await;
            if !described.is_err_and(|error| is_unknown_topic(&error)) {
                continue;
            }
            self.partition_counts.remove(&topic);
            for partition in self.ends.remove(&topic).unwrap_or_default().into_keys() {
                consumer.pause(&topic, partition)?;
            }
            if self.is_at_end() {
                return Err(Failure::NotFound(format!("topic {topic} was deleted")));
            }
            eprintln!("highwater: topic {topic} was deleted; reading the others");
        }
        Ok(())
    }

    async fn print(&mut self, consumer: &mut Consumer, records: Vec<ConsumerRecord>) -> Result<(), Failure> {
        if records.is_empty() {
            return Ok(());
        }
        let mut out = Vec::new();
        for record in records {
            let end = self.ends.get(&*record.topic).and_then(|ends| ends.get(&record.partition));
            // A fetch may also return records after the end.
            let Some(end) = end.copied() else { continue };
            if record.offset.saturating_add(1) >= end {
                self.finish(consumer, &record.topic, record.partition)?;
            }
            if record.offset < end && self.filter.matches(&record) && self.printer.print(record, &mut out).await? {
                self.limits.records = self.limits.records.saturating_sub(1);
            }
            if self.limits.records == 0 {
                break;
            }
        }
        output::write(&out)?;
        self.limits.records_arrived();
        Ok(())
    }

    fn is_read(&self, topic: &str, partition: i32) -> bool {
        self.ends.get(topic).is_some_and(|ends| ends.contains_key(&partition))
    }

    /// Finishes partitions that end with offsets without a record, such as those of transaction markers.
    fn finish_reached(&mut self, consumer: &mut Consumer) -> Result<(), Failure> {
        for PartitionPosition { topic, partition, offset: position } in consumer.positions() {
            let end = self.ends.get(&topic).and_then(|ends| ends.get(&partition));
            if end.is_some_and(|end| position >= *end) {
                self.finish(consumer, &topic, partition)?;
            }
        }
        Ok(())
    }

    /// Stops reading a partition.
    fn finish(&mut self, consumer: &mut Consumer, topic: &str, partition: i32) -> Result<(), Failure> {
        if let Some(ends) = self.ends.get_mut(topic) {
            ends.remove(&partition);
            if ends.is_empty() {
                self.ends.remove(topic);
            }
        }
        consumer.pause(topic, partition)?;
        Ok(())
    }
}

fn is_unknown_topic(error: &Error) -> bool {
    matches!(error.code(), Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId))
}

/// Whether the consumer recovers from the error.
fn is_transient(error: &Error) -> bool {
    error.code().map_or_else(|| error.is_retriable(), |code| code == ErrorCode::OffsetOutOfRange)
}
