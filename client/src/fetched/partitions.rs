//! The state of the partitions that a consumer reads, shared by the consumer and its tasks.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use highwater_protocol::error_code::ErrorCode;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;
use uuid::Uuid;

use super::batch::ConsumerBatch;
use crate::error::{Error, Kind, Result};
use crate::read_options::StartFrom;
use crate::record::ConsumerRecord;
use crate::stall::Stall;
use crate::topic_partition::TopicPartition;

/// The state of a partition: `processed <= delivered <= position`, unless a seek moves them back.
#[derive(Clone, Debug)]
pub(crate) struct PartitionState {
    pub(crate) topic: Arc<str>,
    pub(crate) partition: i32,
    /// Where to start reading, and where to reset to if the position no longer exists. With `None`, only a seek sets a
    /// position.
    pub(crate) start: Option<StartFrom>,
    /// The offset to fetch next; -1 until it is looked up.
    pub(crate) position: i64,
    /// The epoch of the record before the position; -1 if unknown.
    pub(crate) position_epoch: i32,
    /// The id of the topic that the position belongs to, as another topic may get its name; nil if unknown.
    pub(crate) topic_id: Uuid,
    /// The offset to return to the application next.
    pub(crate) delivered: i64,
    /// Leader epoch of the record before `delivered`; -1 if unknown.
    pub(crate) delivered_epoch: i32,
    /// Offset and epoch up to which the application has processed records: everything before the one that it is working
    /// on.
    pub(crate) processed: (i64, i32),
    /// The last committed offset; -1 if there is none.
    pub(crate) committed: i64,
    /// The offset of the first record that was returned to the application but is not committed, if there is one.
    pub(crate) first_uncommitted: Option<i64>,
    /// The high watermark at the last fetch; the last stable offset if only committed records are read.
    pub(crate) end: Option<i64>,
    pub(crate) is_paused: bool,
    /// Whether fetching is suspended because a worker has enough of this partition's records. Unlike a pause, this
    /// drops none that were fetched.
    pub(crate) is_saturated: bool,
    /// Whether the partition's records are fetched and returned.
    pub(crate) is_active: bool,
    /// The partition belongs to this consumer. While it is being revoked, it still does, but is no longer active.
    pub(crate) is_owned: bool,
    /// Counts moves of the position. Records that were fetched before a move are dropped.
    pub(crate) position_version: u64,
    pub(crate) retry_at: Option<Instant>,
    pub(crate) is_fetching: bool,
    /// When the partition last got records, as a logical time. The one that has waited longest comes first in a fetch.
    pub(crate) last_served: u64,
    /// The last reported error, so that a lasting one is reported once.
    pub(crate) reported_error: Option<ErrorCode>,
    /// Since when the partition has been due for a fetch without one succeeding.
    pub(crate) waiting_since: Option<Instant>,
    /// The last error since `waiting_since`.
    pub(crate) last_error: Option<Error>,
}

impl PartitionState {
    pub(crate) fn new(topic: &str, partition: i32, start: Option<StartFrom>, position: i64) -> Self {
        Self {
            topic: Arc::from(topic),
            partition,
            start,
            position,
            position_epoch: -1,
            topic_id: Uuid::nil(),
            delivered: position,
            delivered_epoch: -1,
            processed: (position, -1),
            committed: -1,
            first_uncommitted: None,
            end: None,
            is_paused: false,
            is_saturated: false,
            is_active: true,
            is_owned: true,
            position_version: 0,
            retry_at: None,
            is_fetching: false,
            last_served: 0,
            reported_error: None,
            waiting_since: None,
            last_error: None,
        }
    }

    pub(crate) fn is(&self, topic: &str, partition: i32) -> bool {
        &*self.topic == topic && self.partition == partition
    }

    pub(crate) fn name(&self) -> TopicPartition {
        TopicPartition::new(&*self.topic, self.partition)
    }

    pub(crate) fn set_position(&mut self, offset: i64) {
        self.position = offset;
        self.delivered = offset;
        self.position_epoch = self.delivered_epoch;
        self.position_version = self.position_version.wrapping_add(1);
    }

    /// Moves to an offset that the application chose. Everything before it counts as processed.
    pub(crate) fn seek(&mut self, offset: i64) {
        self.delivered_epoch = -1;
        self.set_position(offset);
        self.processed = (offset, -1);
        self.retry_at = None;
        self.topic_id = Uuid::nil();
    }

    /// Moves to an offset because the log has changed. The record that the application is working on stays unprocessed.
    pub(crate) fn skip_to(&mut self, offset: i64) {
        let unfinished = (self.processed.0 != self.delivered).then_some(self.processed);
        self.seek(offset);
        self.processed = unfinished.unwrap_or(self.processed);
    }

    /// Stops returning records and drops those that were fetched.
    pub(crate) fn stop_delivery(&mut self) {
        self.is_active = false;
        self.set_position(self.delivered);
    }
}

/// State shared by a consumer and its tasks.
#[derive(Debug)]
pub(crate) struct Shared {
    /// The state of each partition. A partition never changes its index (slot), because fetches refer to it by that.
    pub(crate) partitions: Mutex<Vec<PartitionState>>,
    pub(crate) buffered: AtomicUsize,
    pub(crate) wake: Notify,
    pub(crate) poll_activity: Mutex<PollActivity>,
    /// Notified when the application requests a record after it was overdue.
    pub(crate) user_returned: Notify,
    pub(crate) fetch_stall: Stall,
}

/// When the application last requested a record.
#[derive(Debug)]
pub(crate) struct PollActivity {
    /// When the application last requested or got a record.
    pub(crate) last_poll: Instant,
    /// Whether the application is waiting for a record.
    pub(crate) is_waiting: bool,
    /// Whether the application exceeded `max.poll.interval.ms` and has not requested a record since.
    pub(crate) is_overdue: bool,
}

/// What the tasks send to the consumer.
#[derive(Debug)]
pub(crate) enum ConsumerEvent {
    Records(FetchedRecords),
    Failed(Error),
    /// The consumer has ended with this error. No event follows.
    Ended(Error),
}

#[derive(Debug)]
pub(crate) struct FetchedRecords {
    pub(crate) slot: usize,
    pub(crate) position_version: u64,
    pub(crate) next_offset: i64,
    /// The leader epoch of the last fetched batch, which may be a transaction marker.
    pub(crate) leader_epoch: i32,
    pub(crate) bytes: usize,
    /// The fetched batches. None of them is empty.
    pub(crate) batches: VecDeque<ConsumerBatch>,
}

impl Shared {
    pub(crate) fn new(partitions: Vec<PartitionState>) -> Self {
        Self {
            partitions: Mutex::new(partitions),
            buffered: AtomicUsize::new(0),
            wake: Notify::new(),
            poll_activity: Mutex::new(PollActivity { last_poll: Instant::now(), is_waiting: false, is_overdue: false }),
            user_returned: Notify::new(),
            fetch_stall: Stall::default(),
        }
    }

    /// Returns the partitions that belong to this consumer.
    pub(crate) fn owned(&self) -> Vec<TopicPartition> {
        let partitions = self.partitions.lock();
        partitions.iter().filter(|state| state.is_owned).map(PartitionState::name).collect()
    }

    /// Returns the next record; `None` if there are no more, or if the position was moved meanwhile.
    pub(crate) fn next_record(&self, fetched: &mut FetchedRecords) -> Option<ConsumerRecord> {
        let record = fetched.batches.front_mut().and_then(ConsumerBatch::pop);
        fetched.batches.pop_front_if(|batch| batch.is_empty());
        let returned = record.as_ref().map(|record| (record.offset..=record.offset, record.leader_epoch));
        if self.deliver(fetched, returned) { record } else { None }
    }

    /// Like [`Shared::next_record`], for the rest of the next batch.
    pub(crate) fn next_batch(&self, fetched: &mut FetchedRecords) -> Option<ConsumerBatch> {
        let batch = fetched.batches.pop_front();
        let returned =
            |batch: &ConsumerBatch| Some((batch.iter().next()?.offset..=batch.last_offset(), batch.leader_epoch()));
        if self.deliver(fetched, batch.as_ref().and_then(returned)) { batch } else { None }
    }

    /// Advances the partition's delivered offset and epoch past the records that were taken from `fetched`. Returns
    /// `false` if the position was moved since the fetch, in which case the application must not get the records.
    ///
    /// After the last record, the offset moves past everything that was fetched, including transaction markers and
    /// gaps.
    #[inline]
    fn deliver(&self, fetched: &FetchedRecords, taken: Option<(RangeInclusive<i64>, i32)>) -> bool {
        let mut partitions = self.partitions.lock();
        let Some(state) = partitions.get_mut(fetched.slot) else { return false };
        if state.position_version != fetched.position_version {
            return false;
        }

        if let Some((offsets, _)) = &taken {
            state.first_uncommitted.get_or_insert(*offsets.start());
        }
        match taken {
            Some((offsets, epoch)) if !fetched.batches.is_empty() => {
                state.delivered = offsets.end().saturating_add(1);
                state.delivered_epoch = epoch;
            }
            _ => {
                state.delivered = state.delivered.max(fetched.next_offset);
                state.delivered_epoch = fetched.leader_epoch;
            }
        }
        true
    }

    /// Marks all returned records of these partitions as processed.
    pub(crate) fn mark_processed(&self, slots: &mut Vec<usize>) {
        if slots.is_empty() {
            return;
        }
        let mut partitions = self.partitions.lock();
        for slot in slots.drain(..) {
            if let Some(state) = partitions.get_mut(slot).filter(|state| state.is_active) {
                state.processed = (state.delivered, state.delivered_epoch);
            }
        }
    }

    /// Changes the state of a partition of this consumer.
    pub(crate) fn update(&self, topic: &str, partition: i32, change: impl FnOnce(&mut PartitionState)) -> Result<()> {
        let mut partitions = self.partitions.lock();
        let Some(state) = partitions.iter_mut().find(|state| state.is_owned && state.is(topic, partition)) else {
            return Err(Error::new(Kind::Config, format!("{topic}-{partition} is not assigned to this consumer")));
        };
        change(state);
        drop(partitions);
        self.wake.notify_one();
        Ok(())
    }

    /// Moves a partition of this consumer to an offset that the application chose.
    pub(crate) fn seek(&self, topic: &str, partition: i32, offset: i64) -> Result<()> {
        if offset < 0 {
            let message = format!("cannot seek to offset {offset} of {topic}-{partition}: offsets begin at 0");
            return Err(Error::new(Kind::Config, message));
        }
        self.update(topic, partition, |state| state.seek(offset))
    }

    /// Frees the buffer space of these records.
    pub(crate) fn free_buffer(&self, fetched: &FetchedRecords) {
        self.buffered.fetch_sub(fetched.bytes, Ordering::AcqRel);
        self.wake.notify_one();
    }

    /// Notes that the application requested a record, and whether it is waiting for one.
    pub(crate) fn note_poll(&self, now: Instant, is_waiting: bool) {
        let mut activity = self.poll_activity.lock();
        activity.last_poll = now;
        activity.is_waiting = is_waiting;
        if std::mem::take(&mut activity.is_overdue) {
            self.user_returned.notify_one();
        }
    }
}

#[cfg(test)]
mod tests {
    use highwater_protocol::ids::{LeaderEpoch, Offset};
    use highwater_protocol::records::batch::{Batch, stamp};
    use highwater_protocol::records::builder::BatchBuilder;
    use highwater_protocol::records::compression::Compression;
    use highwater_protocol::records::record::Record;

    use super::*;
    use crate::buffers::Buffers;

    fn batch(offsets: RangeInclusive<i64>) -> ConsumerBatch {
        let mut builder = BatchBuilder::new(Compression::None);
        offsets.clone().for_each(|_| builder.push(&Record::default()));
        let mut bytes = builder.build().expect("builds");
        stamp(&mut bytes, Offset(*offsets.start()), LeaderEpoch(3));
        let batch = Batch::split_off(&mut bytes.freeze()).expect("one batch");
        ConsumerBatch::open((&Arc::from("t"), 0), &batch, 0, 1000, &mut Buffers::default()).expect("valid")
    }

    /// Records 10 to 12, followed by a transaction marker.
    fn fetched_records() -> (Shared, FetchedRecords) {
        let shared = Shared::new(vec![PartitionState::new("t", 0, Some(StartFrom::Earliest), 10)]);
        shared.buffered.store(100, Ordering::Release);
        let batches = [10..=11, 12..=12].map(batch).into();
        (shared, FetchedRecords { slot: 0, position_version: 0, next_offset: 14, leader_epoch: 4, bytes: 100, batches })
    }

    #[test]
    fn records_fetched_before_a_move_are_dropped() {
        let (shared, mut fetched) = fetched_records();
        shared.partitions.lock()[0].set_position(50);
        assert_eq!(shared.next_record(&mut fetched), None);
        assert_eq!(shared.partitions.lock()[0].delivered, 50);
        shared.free_buffer(&fetched);
        assert_eq!(shared.buffered.load(Ordering::Acquire), 0);
    }

    #[test]
    fn the_last_record_moves_the_position_past_a_transaction_marker() {
        let (shared, mut fetched) = fetched_records();
        let mut positions = Vec::new();
        while shared.next_record(&mut fetched).is_some() {
            let one = &shared.partitions.lock()[0];
            positions.push((one.delivered, one.delivered_epoch));
        }
        assert_eq!(positions, [(11, 3), (12, 3), (14, 4)]);
    }

    #[test]
    fn a_batch_continues_after_single_records() {
        let (shared, mut fetched) = fetched_records();
        shared.next_record(&mut fetched);
        let mut steps = Vec::new();
        while let Some(batch) = shared.next_batch(&mut fetched) {
            let one = &shared.partitions.lock()[0];
            let offsets: Vec<i64> = batch.iter().map(|record| record.offset).collect();
            steps.push((offsets, batch.len(), one.delivered, one.first_uncommitted));
        }
        assert_eq!(steps, [(vec![11], 1, 12, Some(10)), (vec![12], 1, 14, Some(10))]);
    }

    #[test]
    fn the_last_returned_record_is_not_processed_yet() {
        let (shared, mut fetched) = fetched_records();
        shared.next_record(&mut fetched);
        assert_eq!(shared.partitions.lock()[0].processed, (10, -1));
        shared.mark_processed(&mut vec![0]);
        shared.next_record(&mut fetched);
        assert_eq!(shared.partitions.lock()[0].processed, (11, 3));
        // A partition that is revoked in between keeps its processed offset.
        shared.partitions.lock()[0].stop_delivery();
        shared.mark_processed(&mut vec![0]);
        assert_eq!(shared.partitions.lock()[0].processed, (11, 3));
    }

    #[test]
    fn skipping_to_another_offset_does_not_finish_the_last_returned_record() {
        let (shared, mut fetched) = fetched_records();
        while shared.next_record(&mut fetched).is_some() {}
        shared.partitions.lock()[0].skip_to(50);
        assert_eq!(shared.partitions.lock()[0].processed, (10, -1));
        shared.mark_processed(&mut vec![0]);
        assert_eq!(shared.partitions.lock()[0].processed, (50, -1));
        // If no record is being processed, the next owner starts at the new offset, and not at what is the end by then.
        shared.partitions.lock()[0].skip_to(60);
        assert_eq!(shared.partitions.lock()[0].processed, (60, -1));
    }
}
