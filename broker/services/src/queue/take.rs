//! Takes records from a queue: asks what to read, reads it without the replica's lock, and locks what was read.

use std::ops::RangeInclusive;

use bytes::Bytes;
use highwater_core::queue::{
    Action, Batches, Holder, Limits, LockId, LockedRange, QueueError, QueueReply, Read, Wanted,
};
use highwater_node::Serving;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{LeaderEpoch, Offset};
use highwater_protocol::records::compression::window_bytes;
use highwater_storage::reader::Isolation;

use super::Queue;
use super::limits::{QUEUE_DECODE_BYTES, QUEUE_READS};
use crate::base::traffic::{Direction, Volume};
use crate::read::remote::{Unread, retry_until_read};
use crate::read::{Reads, Records};

/// The records that a consumer has acquired from a queue.
pub struct Taken {
    /// The whole batches that contain the acquired records. They may contain other records too.
    pub records: Bytes,
    /// The records that were locked, in ascending order.
    pub ranges: Vec<LockedRange>,
    /// Identifies the locks on these records, and the queue's generation.
    pub lock: LockId,
    /// Whether these records have failed so often that the response must contain no others.
    pub is_isolated: bool,
}

/// The result of checking a queue for available records.
pub enum Found<T> {
    Records(T),
    Nothing,
    /// The queue's state is still being loaded from its coordinator.
    Loading,
}

impl<T> Found<T> {
    pub fn map<U>(self, convert: impl FnOnce(T) -> U) -> Found<U> {
        match self {
            Self::Records(records) => Found::Records(convert(records)),
            Self::Nothing => Found::Nothing,
            Self::Loading => Found::Loading,
        }
    }
}

impl Taken {
    pub fn count(&self) -> usize {
        self.ranges.iter().map(|range| usize::try_from(range.last - range.first + 1).unwrap_or(0)).sum()
    }
}

impl Queue {
    /// Locks available records, the lowest offsets first. Without `at_least_one`, it takes nothing if the first batch
    /// is larger than the limit.
    pub async fn take(&self, holder: Holder, limits: Limits, at_least_one: bool) -> Result<Found<Taken>, QueueError> {
        // A read may find only markers, aborted or delayed records, or records that somebody else has taken meanwhile.
        let mut last_start = None;
        for _ in 0..QUEUE_READS {
            let Serving { view, epoch } = self.serving()?;
            let wanted = match self.peek(limits.max_records).await? {
                Found::Records(wanted) => wanted,
                Found::Nothing => return Ok(Found::Nothing),
                Found::Loading => return Ok(Found::Loading),
            };
            if limits.has_others {
                // The first record has to be alone, and waits for another answer.
                if last_start == Some(wanted.offsets.start) {
                    return Ok(Found::Nothing);
                }
                last_start = Some(wanted.offsets.start);
            }

            let readable_end = if wanted.reads_committed { view.last_stable_offset } else { view.high_watermark };
            let end = readable_end.max(wanted.offsets.end);
            let slice =
                match self.reads().find_wanted(self.caller_id, &self.partition(), &wanted, end, limits.max_bytes) {
                    Ok(slice) => slice,
                    Err(Unread::Failed(code)) => return Err(unreadable(code)),
                    Err(Unread::BucketFailed) => return Err(unreadable(ErrorCode::KafkaStorageError)),
                    // The caller may have other queues, which must not wait for the bucket.
                    Err(Unread::Later(change)) => {
                        *self.download.lock() = Some(change);
                        return Ok(Found::Nothing);
                    }
                };
            if !at_least_one && slice.as_ref().is_some_and(|slice| slice.length() > limits.max_bytes) {
                return Ok(Found::Nothing);
            }

            let batches = self.batches(slice, end).await?;
            let (batches, read) = self.find_records(batches, wanted, epoch).await?;
            let QueueReply::Locked(locked) = self.ask(Action::Lock(holder, limits, read)).await? else {
                return Ok(Found::Loading);
            };
            if !locked.ranges.is_empty() {
                let taken = Taken {
                    records: batches.of_ranges(&locked.ranges),
                    ranges: locked.ranges,
                    lock: locked.lock,
                    is_isolated: locked.is_isolated,
                };
                self.count_traffic(&taken);
                return Ok(Found::Records(taken));
            }
            tokio::task::yield_now().await;
        }
        Ok(Found::Nothing)
    }

    fn count_traffic(&self, taken: &Taken) {
        let volume = Volume {
            topic_id: self.id.topic_id,
            partition: self.id.partition,
            bytes: taken.records.len() as u64,
            records: taken.count() as u64,
        };
        let services = &self.queues.services;
        services.metrics.traffic.count(&services.node, Direction::Out, volume);
        services.metrics.activity.count_partition_traffic(Direction::Out, volume);
    }

    /// Returns the offsets that taking `max_records` records would read. Locks nothing.
    pub async fn peek(&self, max_records: usize) -> Result<Found<Wanted>, QueueError> {
        let view = self.serving()?.view;
        match self.ask(Action::Peek(view, max_records)).await? {
            QueueReply::Read(wanted) => Ok(Found::Records(wanted)),
            QueueReply::Nothing => Ok(Found::Nothing),
            QueueReply::FindStart(time) => {
                let offsets = view.log_start..view.high_watermark;
                let search = self.reads().find_timestamp(self.caller_id, &self.partition(), offsets, time).await;
                let start = match search.map_err(unreadable)? {
                    Some(record) => record.offset,
                    None => view.last_stable_offset,
                };
                self.ask(Action::Begin(start)).await?;
                Ok(Found::Loading)
            }
            _ => Ok(Found::Loading),
        }
    }

    /// Returns the size of the batches with available records, up to about `max_bytes`. Reads none of them.
    pub async fn available_bytes(&self, max_bytes: usize) -> Result<usize, QueueError> {
        let Found::Records(wanted) = self.peek(usize::MAX).await? else { return Ok(0) };
        let end = wanted.offsets.end;
        let slice = match self.reads().find_wanted(self.caller_id, &self.partition(), &wanted, end, max_bytes) {
            Ok(Some(Records::Local(slice))) => slice,
            Ok(None) => return Ok(0),
            Ok(Some(Records::Remote(_))) | Err(Unread::Later(_)) => return Ok(max_bytes),
            Err(Unread::Failed(code)) => return Err(unreadable(code)),
            Err(Unread::BucketFailed) => return Err(unreadable(ErrorCode::KafkaStorageError)),
        };

        // Waiting brings no more bytes if the window, a segment or the limit ends the read.
        let ends_early = self.serving().is_ok_and(|serving| slice.next < serving.view.last_stable_offset);
        Ok(if ends_early { max_bytes } else { slice.length })
    }

    /// Reads the batches with these offsets, from the first one on, up to about `max_bytes`. The result is empty if the
    /// log no longer has any of them.
    pub async fn read(&self, offsets: RangeInclusive<i64>, max_bytes: usize) -> Result<Bytes, QueueError> {
        let partition = self.partition();
        let end = Offset(offsets.end().saturating_add(1));
        let search = retry_until_read(|| {
            let view = partition.serving().ok_or(ErrorCode::NotLeaderOrFollower)?.view;
            let offsets = Offset(*offsets.start()).max(view.log_start)..end.min(view.high_watermark);
            self.reads().find(self.caller_id, &partition, offsets, max_bytes, true, Isolation::ReadUncommitted)
        });
        let records = search.await.map_err(unreadable)?;

        let batches = self.batches(records, end).await?;
        Ok(batches.bytes)
    }

    /// Whether the log has a user's record at an offset.
    pub(super) async fn has_record(&self, offset: Offset) -> Result<bool, QueueError> {
        let bytes = self.read(offset.0..=offset.0, 0).await?;
        let batches = Batches { bytes, next: offset, aborted: Vec::new() };
        let wanted =
            Wanted { offsets: offset..offset, reads_committed: false, needs_timestamps: false, keys_from: None };
        let (_, read) = self.find_records(batches, wanted, LeaderEpoch::default()).await?;
        Ok(read.runs.iter().any(|run| (run.first..=run.last).contains(&offset.0)))
    }

    fn reads(&self) -> &Reads {
        &self.queues.services.reads
    }

    /// Reads a slice of the log and verifies its checksums. `None` for `slice` means that there are no records below
    /// `end`, and gives an empty result.
    async fn batches(&self, slice: Option<Records>, end: Offset) -> Result<Batches, QueueError> {
        let Some(slice) = slice else { return Ok(Batches { bytes: Bytes::new(), next: end, aborted: Vec::new() }) };
        let aborted =
            slice.aborted().iter().map(|aborted| (aborted.producer_id, aborted.first_offset..aborted.marker)).collect();
        let next = slice.offsets().end;
        let bytes = self.reads().bytes_later(self.caller_id, &self.partition(), slice).await.map_err(unreadable)?;
        Ok(Batches { bytes, next, aborted })
    }

    /// Finds the wanted records in these batches. Costly work, such as decompression, runs on another thread.
    async fn find_records(
        &self,
        batches: Batches,
        wanted: Wanted,
        term: LeaderEpoch,
    ) -> Result<(Batches, Read), QueueError> {
        // Segments are deleted only after their log start is committed, so this one explains all that the read has missed.
        let log_start = self.serving()?.view.log_start;
        let config = self.config();
        let is_costly = batches.are_costly(&wanted, &config);
        let windows = batches.all().map(|batch| window_bytes(&batch.bytes));
        let window = if is_costly { windows.max().unwrap_or(0) } else { 0 };
        let find = move || match Read::of(&batches, &wanted, &config, term, log_start) {
            Ok(read) => Ok((batches, read)),
            Err(error) => Err(QueueError::new(ErrorCode::KafkaStorageError, error.to_string())),
        };
        if !is_costly {
            return find();
        }
        let decoded = self.queues.services.heavy.run(self.caller_id, QUEUE_DECODE_BYTES + window, find).await;
        decoded.ok_or_else(|| unreadable(ErrorCode::UnknownServerError))?
    }
}

fn unreadable(code: ErrorCode) -> QueueError {
    QueueError::new(code, "the leader cannot read the partition: try again, and see its log")
}
