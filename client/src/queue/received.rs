//! The records that a receive has locked. They are decoded one batch at a time, when the application asks for them.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::receive_records_response::{LockedRange, ReceivedPartition};
use highwater_protocol::records::batch::{Batch, RecordsError, verify_crc};
use highwater_protocol::records::record::records;

use super::receipt::{Receipt, tag};
use crate::error::{Error, Kind, Result};
use crate::record::ConsumerRecord;

/// Largest size of a batch after decompression.
const BATCH_BYTES: usize = 64 << 20;
/// Most headers in all records of one batch.
const BATCH_HEADERS: usize = 1_000_000;

/// The records that [`Queue::receive`](super::Queue::receive) has locked.
#[derive(Clone, Debug)]
pub struct Received {
    group_tag: [u8; 4],
    pub(super) lock: Duration,
    /// The received partitions, each with the name of its topic.
    partitions: Vec<(Arc<str>, ReceivedPartition)>,
}

/// One delivery of a record.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ReceivedRecord {
    /// The topic.
    pub topic: Arc<str>,
    /// The receipt with which to acknowledge the record. It also has the partition and the offset.
    pub receipt: Receipt,
    /// Counts the deliveries of the record to this group, from 1.
    pub attempt: i32,
    /// The record, or why its batch cannot be read. It is locked in both cases.
    pub record: Result<ConsumerRecord>,
}

/// One delivery of a record from a queue.
#[derive(Clone, Debug)]
pub struct DeliveryAttempt {
    /// The receipt that settles the record.
    pub receipt: Receipt,
    /// The number of this attempt, from 1.
    pub number: i32,
}

impl Received {
    pub(super) fn new(group: &str) -> Self {
        Self { group_tag: tag(group.as_bytes()), lock: Duration::ZERO, partitions: Vec::new() }
    }

    pub(super) fn add(&mut self, topic: &str, mut partition: ReceivedPartition) {
        partition.locked.sort_by_key(|range| range.first_offset);
        self.partitions.push((topic.into(), partition));
    }

    /// Returns the number of records.
    pub fn len(&self) -> usize {
        let ranges = self.partitions.iter().flat_map(|(_, partition)| &partition.locked);
        ranges.map(|range| (range.first_offset..=range.last_offset).size_hint().0).fold(0, usize::saturating_add)
    }

    /// Returns whether there are no records.
    pub fn is_empty(&self) -> bool {
        self.partitions.is_empty()
    }

    /// Returns for how long the records were locked.
    pub fn lock(&self) -> Duration {
        self.lock
    }

    /// Returns the size of the records' batches, as they are stored.
    pub fn bytes(&self) -> usize {
        self.partitions.iter().map(|(_, partition)| partition.records.len()).sum()
    }

    /// Returns the receipts of all records, without decoding them.
    pub fn receipts(&self) -> impl Iterator<Item = Receipt> {
        self.attempts().map(|attempt| attempt.receipt)
    }

    /// Returns the receipts of all records, each with the number of its record's delivery attempt.
    pub fn attempts(&self) -> impl Iterator<Item = DeliveryAttempt> {
        let attempts = self.partitions.iter().flat_map(|(_, partition)| deliveries(self.group_tag, partition));
        attempts.map(|(receipt, number)| DeliveryAttempt { receipt, number })
    }

    /// Returns the records, those of each partition in the order of their offsets.
    pub fn into_records(self) -> impl Iterator<Item = ReceivedRecord> {
        let group_tag = self.group_tag;
        self.partitions.into_iter().flat_map(move |(topic, partition)| {
            let deliveries = deliveries(group_tag, &partition);
            let mut batches = Batches {
                topic: Arc::clone(&topic),
                partition: partition.partition,
                locked: partition.locked,
                left: partition.records,
                open_until: i64::MIN,
                open: Ok(HashMap::new()),
            };
            deliveries.map(move |(receipt, attempt)| {
                let record = batches.take(receipt.offset);
                ReceivedRecord { topic: Arc::clone(&topic), receipt, attempt, record }
            })
        })
    }
}

/// Internal methods of [`Received`] that inspect its batches.
pub trait ReceivedExt {
    /// Returns whether a batch is compressed, so that decoding may take long.
    fn is_compressed(&self) -> bool;
}

impl ReceivedExt for Received {
    fn is_compressed(&self) -> bool {
        let mut batches = self.partitions.iter().flat_map(|(_, partition)| {
            let mut left = partition.records.clone();
            std::iter::from_fn(move || Batch::split_off(&mut left).ok())
        });
        batches.any(|batch| batch.header.compression() != Ok(crate::Compression::None))
    }
}

/// Returns receipt and attempt of each locked record.
fn deliveries(group_tag: [u8; 4], received: &ReceivedPartition) -> impl Iterator<Item = (Receipt, i32)> + use<> {
    let topic_id = received.topic_id;
    let partition = received.partition;
    // A copy, because a receipt would keep the whole response in memory.
    let lock = Bytes::copy_from_slice(&received.lock);
    let ranges = received.locked.clone().into_iter();
    let offsets =
        ranges.flat_map(|range| (range.first_offset..=range.last_offset).map(move |offset| (offset, range.attempt)));
    offsets
        .map(move |(offset, attempt)| (Receipt { group_tag, topic_id, partition, offset, lock: lock.clone() }, attempt))
}

/// The batches of one partition.
struct Batches {
    topic: Arc<str>,
    partition: i32,
    locked: Vec<LockedRange>,
    left: Bytes,
    /// The offset after the batch that is being decoded.
    open_until: i64,
    /// The locked records of the current batch, by offset.
    open: std::result::Result<HashMap<i64, ConsumerRecord>, RecordsError>,
}

impl Batches {
    /// Returns the record at an offset. Offsets must ascend from call to call.
    fn take(&mut self, offset: i64) -> Result<ConsumerRecord> {
        while offset >= self.open_until && !self.left.is_empty() {
            self.open_next(offset);
        }
        let why = match self.open.as_mut().map(|open| open.remove(&offset)) {
            Ok(Some(record)) => return Ok(record),
            Ok(None) => "its batch has no record with this offset".to_owned(),
            // Only a node limits its memory.
            Err(RecordsError::NoMemory(message)) => {
                return Err(Error::new(Kind::Broker(ErrorCode::ThrottlingQuotaExceeded), message.clone()));
            }
            Err(error) => error.to_string(),
        };
        let Self { topic, partition, .. } = self;
        let message = format!("{topic}-{partition}: cannot read offset {offset}: {why}. To skip it, reject the record");
        let failure = Error::new(Kind::Corrupt, message);
        match &self.open {
            Ok(_) => Err(failure),
            Err(error) => Err(failure.with_source(error.clone())),
        }
    }

    /// Starts to decode the next batch, unless it ends before `offset`.
    fn open_next(&mut self, offset: i64) {
        match Batch::split_off(&mut self.left) {
            Ok(batch) if batch.header.next_offset().0 <= offset => {}
            Ok(batch) => (self.open_until, self.open) = (batch.header.next_offset().0, self.decode(&batch)),
            Err(error) => (self.left, self.open) = (Bytes::new(), Err(error)),
        }
    }

    fn decode(&self, batch: &Batch) -> std::result::Result<HashMap<i64, ConsumerRecord>, RecordsError> {
        verify_crc(&batch.bytes)?;
        let header = batch.header;
        let compression = batch.header.compression()?;
        let mut locked = HashMap::new();
        for record in records(batch, BATCH_BYTES)?.with_header_limit(BATCH_HEADERS) {
            let record = record?;
            // A producer can write any offsets into its records. They must not stand for those of another batch.
            if !(header.base_offset..header.next_offset().0).contains(&record.offset) || !self.is_locked(record.offset)
            {
                continue;
            }
            locked.entry(record.offset).or_insert(ConsumerRecord {
                topic: Arc::clone(&self.topic),
                partition: self.partition,
                leader_epoch: header.leader_epoch,
                offset: record.offset,
                timestamp: record.timestamp,
                is_log_append_time: header.is_log_append_time(),
                compression,
                key: record.key,
                value: record.value,
                headers: record.headers,
            });
        }
        Ok(locked)
    }

    fn is_locked(&self, offset: i64) -> bool {
        let at = self.locked.partition_point(|range| range.last_offset < offset);
        self.locked.get(at).is_some_and(|range| range.first_offset <= offset)
    }
}

#[cfg(test)]
mod tests {
    use highwater_protocol::ids::{LeaderEpoch, Offset};
    use highwater_protocol::records::batch::stamp;
    use highwater_protocol::records::builder::BatchBuilder;
    use highwater_protocol::records::record::Record;

    use super::*;
    use crate::Compression;

    fn batch(base_offset: i64, values: &[&str]) -> Vec<u8> {
        let mut builder = BatchBuilder::new(Compression::None);
        values.iter().for_each(|value| builder.push(&Record::new(None, Some(value), 0)));
        let mut bytes = builder.build().expect("builds");
        stamp(&mut bytes, Offset(base_offset), LeaderEpoch(0));
        bytes.to_vec()
    }

    #[test]
    fn each_locked_offset_is_delivered_even_if_its_batch_is_damaged() {
        let mut damaged = batch(3, &["d", "e"]);
        *damaged.last_mut().expect("has bytes") ^= 1;
        let records = [batch(0, &["a", "b", "c"]), damaged, batch(5, &["f"]), batch(6, &["g"])].concat().into();
        let range = |first_offset, last_offset, attempt| LockedRange { first_offset, last_offset, attempt };
        let locked = vec![range(1, 1, 2), range(4, 4, 1), range(6, 7, 1)];
        let mut received = Received::new("billing");
        received.add("t", ReceivedPartition { records, locked, ..ReceivedPartition::default() });

        assert_eq!((received.len(), received.receipts().count()), (4, 4));
        let summary =
            |one: ReceivedRecord| (one.receipt.offset, one.attempt, one.record.ok().and_then(|one| one.value));
        let delivered: Vec<_> = received.into_records().map(summary).collect();
        assert_eq!(delivered, [(1, 2, Some("b".into())), (4, 1, None), (6, 1, Some("g".into())), (7, 1, None)]);
    }
}
