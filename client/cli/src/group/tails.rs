//! The last records of partitions, for brokers that do not measure lag. Most consumers commit the offset after their last record,
//! and not that after the marker that follows it. By offsets alone, they would never catch up.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use highwater_client::consumer::Fetch;
use highwater_client::{Client, Isolation, PartitionPosition, Result, StartFrom};
use highwater_common::assignment::assign_from;

/// The longest tail that is read, in offsets.
const MAX_OFFSETS: i64 = 100;
/// How long reading may delay the command.
const TIMEOUT: Duration = Duration::from_secs(5);
/// How often to check for partitions that have ended without a record.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

type TopicAndPartition = (String, i32);

/// The offsets of the last records of each partition that could be read. They give an exact lag where the difference
/// between two offsets would not.
#[derive(Default)]
pub(super) struct Tails(BTreeMap<TopicAndPartition, Tail>);

struct Tail {
    range: Range<i64>,
    /// The offsets of committed records in the range.
    records: Vec<i64>,
}

impl Tails {
    /// Reads the records in each of the given offset ranges that is short and has no open transaction.
    pub(super) async fn read(client: &Client, ranges: impl Iterator<Item = (TopicAndPartition, Range<i64>)>) -> Self {
        let mut wanted = BTreeMap::new();
        for (partition, range) in ranges.filter(|(_, range)| (1..=MAX_OFFSETS).contains(&(range.end - range.start))) {
            let start = range.start;
            let tail = wanted.entry(partition).or_insert(Tail { range, records: Vec::new() });
            tail.range.start = tail.range.start.min(start);
        }
        let mut tails = Self::default();
        if !wanted.is_empty() {
            // Lag needs no permission to read. Without a tail, it is the difference of the offsets.
            let _incomplete = tokio::time::timeout(TIMEOUT, tails.fill(client, wanted)).await;
        }
        tails
    }

    /// Counts the records from an offset on, if all of them were read.
    pub(super) fn records_from(&self, partition: &TopicAndPartition, next: i64) -> Option<i64> {
        let tail = self.0.get(partition).filter(|tail| tail.range.contains(&next))?;
        tail.records.iter().filter(|offset| **offset >= next).count().try_into().ok()
    }

    async fn fill(&mut self, client: &Client, mut wanted: BTreeMap<TopicAndPartition, Tail>) -> Result<()> {
        let ends: Vec<_> = wanted.keys().map(|(topic, index)| (topic.clone(), *index, StartFrom::Latest)).collect();
        let mut stable = client.admin().isolation(Isolation::ReadCommitted).list_offsets(&ends).await?.into_iter();
        wanted.retain(|_, tail| stable.next().is_some_and(|stable| stable.offset >= tail.range.end));
        let fetch = Fetch { max_wait: POLL_INTERVAL, ..Fetch::default() };
        let mut builder = client.consumer().isolation(Isolation::ReadCommitted).fetch(fetch);
        for ((topic, index), tail) in &wanted {
            builder = assign_from(builder, topic, *index, tail.range.start);
        }
        let mut consumer = builder.build().await?;
        while !wanted.is_empty() {
            for record in consumer.poll(wanted.len() * MAX_OFFSETS as usize, POLL_INTERVAL).await? {
                let tail = wanted.get_mut(&(record.topic.to_string(), record.partition));
                if let Some(tail) = tail.filter(|tail| tail.range.contains(&record.offset)) {
                    tail.records.push(record.offset);
                }
            }
            for PartitionPosition { topic, partition: index, offset: position } in consumer.positions() {
                let partition = (topic, index);
                if wanted.get(&partition).is_some_and(|tail| position >= tail.range.end) {
                    consumer.pause(&partition.0, index)?;
                    self.0.extend(wanted.remove_entry(&partition));
                }
            }
        }
        Ok(())
    }
}
