//! The letters that are in no topic: a queue keeps the offsets of the records that it gives up without one.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use highwater_client::admin::{Admin, FailedRecords};
use highwater_client::consumer::Fetch;
use highwater_client::internal::AdminEpochsExt;
use highwater_client::{Client, Compression, ConsumerRecord, Error, Isolation};
use tokio::time::timeout;
use uuid::Uuid;

use super::{DeadLetter, DeadLetterError, DeadLetterRange, Selection};
use crate::assignment::assign_from;
use crate::position::{Position, resolve};
use crate::wording;

/// The maximum number of dead letters that one step returns.
const STEP_LETTERS: i64 = 1000;
/// How long to wait for the log starts, and for the ends of leader epochs.
const LOOKUP_WAIT: Duration = Duration::from_secs(2);
/// How long to wait for the records of one step, and how often to look for them.
const RECORDS_WAIT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Size of the consumer's buffer.
const BUFFER_BYTES: usize = 4 << 20;
/// The failure reason shown for a record in a merged range, which contains both failed and finished records.
const MAY_HAVE_FAILED: &str = "failed or finished: the queue has merged its oldest failures";

/// The selected dead letters that a group's queues keep, as opposed to those in a dead-letter topic.
#[derive(Debug, Default)]
pub(super) struct KeptLetters {
    pub(super) ranges: VecDeque<FailedRecords>,
}

impl KeptLetters {
    /// Selects among the failed records of a group. With `has_topic`, a dead letter id without a topic name refers to
    /// the dead-letter topic, and is ignored here.
    pub(super) fn select(
        failed: &[FailedRecords],
        selection: &Selection,
        has_topic: bool,
    ) -> Result<Self, DeadLetterError> {
        let Selection::Chosen(chosen) = selection else { return Ok(Self { ranges: failed.to_vec().into() }) };
        let topics: BTreeSet<&str> = failed.iter().map(|range| range.topic.as_str()).collect();

        let mut named = Vec::new();
        for choice in chosen {
            let topic = match &choice.topic {
                Some(topic) => &**topic,
                None if has_topic => continue,
                None if topics.len() <= 1 => topics.first().copied().unwrap_or_default(),
                None => {
                    let message = format!("the group has letters of several topics: write TOPIC:{choice}");
                    return Err(DeadLetterError::NotFound(message));
                }
            };
            named.push((topic, choice));
        }
        named.sort_by_key(|(topic, choice)| (*topic, choice.partition, choice.first));

        let mut ranges: VecDeque<FailedRecords> = VecDeque::new();
        for (topic, choice) in named {
            let of_partition =
                failed.iter().filter(|range| range.topic == topic && range.partition == choice.partition);
            let parts: Vec<_> = of_partition.filter_map(|range| within(range, choice.first, choice.last)).collect();
            if parts.is_empty() {
                return Err(DeadLetterError::NotFound(format!("the group has no letter {choice}")));
            }

            // An earlier choice may have some of them.
            let earlier = ranges.iter().rev().take_while(|range| range.topic == topic);
            let earlier = earlier.take_while(|range| range.partition == choice.partition);
            let next = earlier.map(|range| range.offsets.end().saturating_add(1)).max().unwrap_or(0);
            ranges.extend(parts.iter().filter_map(|part| within(part, next, i64::MAX)));
        }
        Ok(Self { ranges })
    }

    /// Removes the merged ranges from the selection, because they also contain finished records. Returns a message
    /// about each.
    pub(super) fn take_merged(&mut self) -> Vec<String> {
        let mut sentences = Vec::new();
        for range in &self.ranges {
            if let Some(records) = range.merged_records {
                sentences.push(format!(
                    "up to {} among {} failed, too many to keep apart: name this range to resend all its records, \
                     also the finished ones, or to discard it",
                    wording::count(records, "older record"),
                    name_of(range),
                ));
            }
        }
        self.ranges.retain(|range| range.merged_records.is_none());
        sentences
    }

    /// Returns the next letters, without the contents of their records. They are of one partition.
    pub(super) fn step(&mut self) -> Option<Vec<DeadLetter>> {
        let first = self.ranges.front()?;
        let (topic_id, partition) = (first.topic_id, first.partition);

        let mut letters = Vec::new();
        let mut remaining = STEP_LETTERS;
        while remaining > 0
            && let Some(range) =
                self.ranges.pop_front_if(|range| (range.topic_id, range.partition) == (topic_id, partition))
        {
            let start = *range.offsets.start();
            let last = start.saturating_add(remaining - 1).min(*range.offsets.end());
            letters.extend((start..=last).map(|offset| letter(&range, offset)));
            remaining -= last - start + 1;
            if let Some(rest) = within(&range, last.saturating_add(1), i64::MAX) {
                self.ranges.push_front(rest);
            }
        }
        Some(letters)
    }
}

/// Leaves out the records that retention has deleted, or that their log has lost. A queue notices that only when a worker
/// uses it.
pub(crate) async fn without_deleted(admin: &Admin, failed: Vec<FailedRecords>) -> Vec<FailedRecords> {
    let mut starts = BTreeMap::new();
    let mut ends = BTreeMap::new();
    // A partition without a leader keeps all its letters.
    let _late = tokio::join!(
        timeout(LOOKUP_WAIT, add_log_starts(admin, &failed, &mut starts)),
        timeout(LOOKUP_WAIT, add_epoch_ends(admin, &failed, &mut ends)),
    );

    let mut remaining = Vec::new();
    for range in &failed {
        let start = starts.get(&(range.topic_id, range.partition)).copied().unwrap_or(0);
        let end = range.leader_epoch.and_then(|epoch| ends.get(&(range.topic_id, range.partition, epoch)));
        remaining.extend(within(range, start, end.map_or(i64::MAX, |end| end - 1)));
    }
    remaining
}

/// Looks up the log starts of the ranges, by topic id and partition.
async fn add_log_starts(admin: &Admin, failed: &[FailedRecords], starts: &mut BTreeMap<(Uuid, i32), i64>) {
    let mut partitions: BTreeMap<(&str, Uuid), BTreeSet<i32>> = BTreeMap::new();
    for range in failed {
        partitions.entry((range.topic.as_str(), range.topic_id)).or_default().insert(range.partition);
    }

    for ((topic, topic_id), partitions) in partitions {
        let partitions = Vec::from_iter(partitions);
        let resolved = resolve(admin, topic, &partitions, [Position::Earliest]).await.unwrap_or_default();
        for (partition, start) in partitions.into_iter().zip(resolved) {
            if let Ok([start]) = start {
                starts.insert((topic_id, partition), start);
            }
        }
    }
}

/// Looks up where the leader epochs of the ranges have ended, by topic id, partition and epoch. After a recovery, other
/// records have the offsets from there on.
async fn add_epoch_ends(admin: &Admin, failed: &[FailedRecords], ends: &mut BTreeMap<(Uuid, i32, i32), i64>) {
    let mut partitions: BTreeMap<(&str, i32), BTreeSet<i32>> = BTreeMap::new();
    for range in failed {
        if let Some(epoch) = range.leader_epoch {
            partitions.entry((range.topic.as_str(), epoch)).or_default().insert(range.partition);
        }
    }

    for ((name, epoch), partitions) in partitions {
        let Ok(topic) = admin.describe_topic(name).await else { continue };
        let epochs: Vec<(i32, i32)> = partitions.into_iter().map(|partition| (partition, epoch)).collect();
        for (partition, end) in admin.epoch_ends(&topic, &epochs).await.unwrap_or_default() {
            if end >= 0 {
                ends.insert((topic.id, partition, epoch), end);
            }
        }
    }
}

/// Returns how many records of a range have failed.
pub(crate) fn failed_count(range: &FailedRecords) -> i64 {
    let offsets = range.offsets.end() - range.offsets.start() + 1;
    range.merged_records.map_or(offsets, |records| records.min(offsets))
}

/// Adds key, value and headers to the letters of one step. A record that cannot be read is still a letter, since that
/// may be why it has failed.
pub(super) async fn add_contents(client: &Client, letters: &mut [DeadLetter]) {
    let _incomplete = timeout(RECORDS_WAIT, read_contents(client, letters)).await;
}

async fn read_contents(client: &Client, letters: &mut [DeadLetter]) -> Result<(), Error> {
    let Some(first) = letters.first() else { return Ok(()) };
    let topic = first.topic.clone();
    let partition = first.partition;
    let fetch = Fetch { max_wait: POLL_INTERVAL, max_buffered_bytes: BUFFER_BYTES, ..Fetch::default() };
    // The group has got these records, whatever became of their transactions.
    let builder = client.consumer().fetch(fetch).isolation(Isolation::ReadUncommitted);
    let mut consumer = assign_from(builder, &topic, partition, first.offset).build().await?;

    let mut polled: VecDeque<ConsumerRecord> = VecDeque::new();
    for letter in letters {
        while polled.pop_front_if(|record| record.offset < letter.offset).is_some() {}
        if polled.is_empty() {
            consumer.seek(&topic, partition, letter.offset)?;
        }
        while polled.is_empty() {
            polled = consumer.poll(STEP_LETTERS as usize, POLL_INTERVAL).await?.into();
        }

        if let Some(record) = polled.pop_front_if(|record| record.offset == letter.offset) {
            letter.record = ConsumerRecord { timestamp: letter.record.timestamp, ..record };
            letter.is_copy = true;
        }
    }
    Ok(())
}

fn letter(range: &FailedRecords, offset: i64) -> DeadLetter {
    let is_merged = range.merged_records.is_some();
    let record = ConsumerRecord {
        topic: range.topic.as_str().into(),
        partition: range.partition,
        leader_epoch: range.leader_epoch.unwrap_or(-1),
        offset,
        timestamp: range.failed_at.unwrap_or(-1),
        is_log_append_time: false,
        compression: Compression::None,
        key: None,
        value: None,
        headers: Vec::new(),
    };
    DeadLetter {
        group: range.group.clone(),
        topic: range.topic.clone(),
        topic_id: Some(range.topic_id),
        partition: range.partition,
        offset,
        leader_epoch: range.leader_epoch,
        delivery_count: (!is_merged).then_some(range.attempts),
        reason: if is_merged { MAY_HAVE_FAILED.to_owned() } else { range.reason.clone() },
        is_copy: false,
        is_kept: true,
        record,
    }
}

pub(super) fn name_of(range: &FailedRecords) -> DeadLetterRange {
    DeadLetterRange {
        topic: Some(range.topic.as_str().into()),
        partition: range.partition,
        first: *range.offsets.start(),
        last: *range.offsets.end(),
    }
}

/// Returns the part of a range between two offsets, if it has one.
fn within(range: &FailedRecords, first: i64, last: i64) -> Option<FailedRecords> {
    let offsets = first.max(*range.offsets.start())..=last.min(*range.offsets.end());
    if offsets.is_empty() {
        return None;
    }
    let mut part = range.clone();
    part.offsets = offsets;
    Some(part)
}
