//! Reads a range of offsets in each partition of a topic, all at the same time. It returns only committed records.

use std::ops::Range;
use std::time::Duration;

use highwater_client::consumer::Fetch;
use highwater_client::internal::ConsumerExactExt;
use highwater_client::{Consumer, ConsumerBatch, ConsumerRecordRef, Error, ErrorCode};
use highwater_common::position::Position;

use super::topic_log::{TopicLog, partition_index, partition_number};
use crate::confirm;
use crate::failure::Failure;

/// The end of a range that waits for new records.
pub(super) const NO_END: i64 = i64::MAX;
/// How long one poll waits for a batch, and so how late the reader notices a range that ends without a record.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How long a reader of existing records may make no progress before it fails.
const TIMEOUT: Duration = Duration::from_secs(60);
const BUFFER_BYTES: usize = 32 << 20;

/// What a reader does if records are deleted before it has read them.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OnDeletion {
    Fail,
    /// The reader warns of the deleted records, and continues with the remaining ones.
    Skip,
}

pub(super) struct OffsetReader<'a> {
    log: &'a TopicLog,
    /// The offsets of each partition that were not returned yet. No range ends before it starts.
    ranges: Vec<Range<i64>>,
    consumer: Consumer,
    on_deletion: OnDeletion,
    /// How long polls have waited since a position last moved.
    waited: Duration,
}

/// A batch that a reader has returned. It may reach beyond the range of its partition.
pub(super) struct FetchedBatch {
    pub(super) partition: usize,
    pub(super) batch: ConsumerBatch,
    range_end: i64,
}

impl FetchedBatch {
    /// Returns the records that are within the range.
    pub(super) fn records(&self) -> impl Iterator<Item = ConsumerRecordRef<'_>> {
        let end = self.range_end;
        self.batch.iter().take_while(move |record| record.offset < end)
    }
}

impl<'a> OffsetReader<'a> {
    /// Starts to read. `ranges` has one range for each partition.
    pub(super) fn new(log: &'a TopicLog, mut ranges: Vec<Range<i64>>, on_deletion: OnDeletion) -> Self {
        for range in &mut ranges {
            range.end = range.end.max(range.start);
        }
        let consumer = consumer(log, &ranges);
        Self { log, ranges, consumer, on_deletion, waited: Duration::ZERO }
    }

    pub(super) fn is_done(&self) -> bool {
        self.ranges.iter().all(|range| range.is_empty())
    }

    /// Returns the offset in each partition before which all records of its range were returned.
    pub(super) fn positions(&mut self) -> Vec<i64> {
        self.pass_offsets_without_records();
        self.ranges.iter().map(|range| range.start).collect()
    }

    /// Returns the number of offsets that are left: in the ranges, or without an end, in the topic.
    pub(super) fn offsets_left(&self) -> u64 {
        if self.has_end() {
            return self.ranges.iter().map(|range| range.end.abs_diff(range.start)).sum();
        }
        self.consumer.lag().iter().map(|(_, _, lag)| lag.unsigned_abs()).sum()
    }

    /// Ends the ranges that had no end.
    pub(super) fn end_at(&mut self, ends: &[i64]) {
        for (range, end) in self.ranges.iter_mut().zip(ends) {
            range.end = range.start.max(*end);
        }
    }

    pub(super) fn has_end(&self) -> bool {
        self.ranges.iter().all(|range| range.end != NO_END)
    }

    /// Returns the next batch, or `None` at the end of all ranges.
    pub(super) async fn next_batch(&mut self) -> Result<Option<FetchedBatch>, Failure> {
        while !self.is_done() {
            if let Some(fetched) = self.poll().await? {
                return Ok(Some(fetched));
            }
        }
        Ok(None)
    }

    /// Returns the next batch if one arrives soon.
    pub(super) async fn poll(&mut self) -> Result<Option<FetchedBatch>, Failure> {
        let polled = tokio::time::timeout(POLL_INTERVAL, self.consumer.next_batch()).await;
        match polled {
            Ok(Some(Ok(batch))) => return self.pass(batch).map(Some),
            Ok(Some(Err(error))) => Box::pin(self.recover(error)).await?,
            Ok(None) => return Err(Failure::Error(format!("the consumer of {} has ended", self.log.name()))),
            Err(_) => self.note_wait()?,
        }
        Ok(None)
    }

    fn pass(&mut self, batch: ConsumerBatch) -> Result<FetchedBatch, Failure> {
        let partition = partition_index(batch.partition());
        let range = &mut self.ranges[partition];
        range.start = batch.last_offset().saturating_add(1).min(range.end);
        if range.start == range.end {
            self.consumer.pause(self.log.name(), batch.partition())?;
        }

        self.waited = Duration::ZERO;
        Ok(FetchedBatch { partition, batch, range_end: range.end })
    }

    /// Moves the ranges past transaction markers, aborted records and the gaps of compaction.
    fn pass_offsets_without_records(&mut self) {
        for (partition, offset, _) in self.consumer.exact_positions() {
            let range = &mut self.ranges[partition_index(partition)];
            let start = offset.min(range.end);
            if start > range.start {
                range.start = start;
                self.waited = Duration::ZERO;
            }
        }
    }

    fn note_wait(&mut self) -> Result<(), Failure> {
        if self.has_end() {
            self.waited += POLL_INTERVAL;
        }
        self.pass_offsets_without_records();
        if self.waited < TIMEOUT {
            return Ok(());
        }

        let name = self.log.name();
        Err(Failure::TimedOut(format!(
            "{name} gave no records within {TIMEOUT:?}: see `highwater cluster health` and `highwater txn list --topic {name}`"
        )))
    }

    async fn recover(&mut self, error: Error) -> Result<(), Failure> {
        match error.code() {
            // A broker that has just started may not know the topic yet.
            Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId) => self.log.check_unchanged().await,
            Some(ErrorCode::OffsetOutOfRange) => {
                self.log.check_unchanged().await?;
                self.skip_deleted().await
            }
            _ => Err(error.into()),
        }
    }

    /// Continues at the start of each partition that has lost the reader's position, if that is allowed.
    async fn skip_deleted(&mut self) -> Result<(), Failure> {
        let name = self.log.name();
        let starts = self.log.offsets(Position::Earliest).await?;
        self.pass_offsets_without_records();

        // The consumer may also have lost its position in a partition whose range is finished.
        let mut has_lost_position = false;
        for (partition, offset, _) in self.consumer.exact_positions() {
            has_lost_position |= offset < starts[partition_index(partition)];
        }
        if !has_lost_position {
            return Err(Failure::Error(format!("{name} was truncated below records that were read: begin a new copy")));
        }

        for (partition, (range, start)) in self.ranges.iter_mut().zip(starts).enumerate() {
            let next = start.min(range.end);
            if next <= range.start {
                continue;
            }
            let gap = format!(
                "offsets {} to {} of {name}-{partition} were deleted before they were read",
                range.start,
                next - 1
            );
            if self.on_deletion == OnDeletion::Fail {
                return Err(Failure::Error(format!("{gap}: to copy the remaining records, add --skip-deleted")));
            }
            confirm::warn(&[gap]);
            range.start = next;
        }
        self.consumer = consumer(self.log, &self.ranges);
        Ok(())
    }
}

fn consumer(log: &TopicLog, ranges: &[Range<i64>]) -> Consumer {
    const UNKNOWN_EPOCH: i32 = -1;
    let unfinished = ranges.iter().enumerate().filter(|(_, range)| !range.is_empty());
    let positions: Vec<_> =
        unfinished.map(|(partition, range)| (partition_number(partition), range.start, UNKNOWN_EPOCH)).collect();

    let fetch = Fetch { max_buffered_bytes: BUFFER_BYTES, ..Fetch::default() };
    Consumer::exactly_from(&log.client, (log.name(), log.topic.id), &positions, fetch)
}
