//! A fetched batch. The fetcher checks all its records; they are decoded when the application asks for them.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use highwater_protocol::records::batch::{Batch, BatchHeader, HEADER_BYTES, RecordsError};
use highwater_protocol::records::borrowed::{BorrowedHeaders, BorrowedRecord, visit_records};
use highwater_protocol::records::compression::{Compression, decompress_with};
use highwater_protocol::records::record::Header;

use crate::buffers::Buffers;
use crate::hooks::TransferredBatch;
use crate::record::ConsumerRecord;

/// Consecutive records of one partition, at least one. [`Consumer::next_batch`](crate::Consumer::next_batch) returns
/// them.
#[derive(Clone, Debug)]
pub struct ConsumerBatch {
    topic: Arc<str>,
    partition: i32,
    header: BatchHeader,
    compression: Compression,
    /// The decompressed records of the batch, which have been validated.
    bytes: Bytes,
    /// The position in `bytes` of the first record that has not been returned yet.
    position: usize,
    /// Records before this offset are skipped.
    first_offset: i64,
    last_offset: i64,
    records: usize,
}

/// A record that borrows its bytes from a [`ConsumerBatch`].
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct ConsumerRecordRef<'a> {
    /// The offset.
    pub offset: i64,
    /// The timestamp, in milliseconds since the Unix epoch.
    pub timestamp: i64,
    /// The key, if it is not null.
    pub key: Option<&'a [u8]>,
    /// The value; `None` (null) marks the key as deleted.
    pub value: Option<&'a [u8]>,
    headers: BorrowedHeaders<'a>,
    batch: &'a ConsumerBatch,
}

/// An iterator over the records of a [`ConsumerBatch`].
#[derive(Clone, Debug)]
pub struct BatchRecords<'a> {
    batch: &'a ConsumerBatch,
    left: &'a [u8],
}

impl ConsumerBatch {
    /// Returns the topic.
    pub fn topic(&self) -> &str {
        &self.topic
    }

    /// Returns the partition.
    pub fn partition(&self) -> i32 {
        self.partition
    }

    /// Returns the epoch of the leader that wrote the records.
    pub fn leader_epoch(&self) -> i32 {
        self.header.leader_epoch
    }

    /// Returns the offset of the last record.
    pub fn last_offset(&self) -> i64 {
        self.last_offset
    }

    /// Returns the number of records.
    pub fn len(&self) -> usize {
        self.records
    }

    /// Returns whether there are no records, which is never so in a batch from a consumer.
    pub fn is_empty(&self) -> bool {
        self.records == 0
    }

    /// Returns the records in order.
    #[inline]
    pub fn iter(&self) -> BatchRecords<'_> {
        BatchRecords { batch: self, left: &self.bytes[self.position..] }
    }

    /// Decompresses a batch, to at most `limit` bytes, and checks its records. Those before `first_offset` are left out.
    pub(crate) fn open(
        (topic, partition): (&Arc<str>, i32),
        batch: &Batch,
        first_offset: i64,
        limit: usize,
        buffers: &mut Buffers,
    ) -> Result<Self, RecordsError> {
        let header = batch.header;
        let compression = batch.header.compression()?;
        let bytes = decompress_with(compression, &batch.payload(), limit, &mut |bytes| buffers.take(bytes))?;

        let mut records = 0;
        let mut last_offset = -1;
        visit_records(&bytes, header.count, |_, record| {
            let offset = header.record_offset(record.offset_delta);
            if offset >= first_offset {
                records += 1;
                last_offset = offset;
            }
            Ok::<_, RecordsError>(())
        })?;

        let topic = Arc::clone(topic);
        Ok(Self { topic, partition, header, compression, bytes, position: 0, first_offset, last_offset, records })
    }

    /// Removes the first record.
    pub(super) fn pop(&mut self) -> Option<ConsumerRecord> {
        let mut records = self.iter();
        let record = records.next()?.to_record();
        self.position = self.bytes.len() - records.left.len();
        self.records -= 1;
        Some(record)
    }

    /// Returns the memory that the batch uses while it is buffered.
    pub(crate) fn memory_bytes(&self) -> usize {
        self.bytes.len() + size_of::<Self>()
    }

    pub(crate) fn transferred(&self) -> TransferredBatch<'_> {
        TransferredBatch {
            topic: &self.topic,
            partition: self.partition,
            records: self.records,
            bytes: HEADER_BYTES + self.bytes.len(),
            compressed_bytes: self.header.total_bytes(),
        }
    }
}

/// Internal methods of [`ConsumerBatch`] that describe the batch as a whole.
pub trait ConsumerBatchExt {
    /// Returns the header of the batch as it is stored, which names its producer and sequence numbers.
    fn header(&self) -> &BatchHeader;

    /// Returns the size of all records after decompression.
    fn decompressed_bytes(&self) -> usize;
}

impl ConsumerBatchExt for ConsumerBatch {
    fn header(&self) -> &BatchHeader {
        &self.header
    }

    fn decompressed_bytes(&self) -> usize {
        self.bytes.len()
    }
}

impl<'a> IntoIterator for &'a ConsumerBatch {
    type Item = ConsumerRecordRef<'a>;
    type IntoIter = BatchRecords<'a>;

    fn into_iter(self) -> BatchRecords<'a> {
        self.iter()
    }
}

impl<'a> Iterator for BatchRecords<'a> {
    type Item = ConsumerRecordRef<'a>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        let batch = self.batch;
        loop {
            // The records were checked, so only their end is an error.
            let record = BorrowedRecord::split_off(&mut self.left).ok()?;
            let offset = batch.header.record_offset(record.offset_delta);
            if offset >= batch.first_offset {
                let timestamp = batch.header.record_timestamp(record.timestamp_delta);
                let BorrowedRecord { key, value, headers, .. } = record;
                return Some(ConsumerRecordRef { offset, timestamp, key, value, headers, batch });
            }
        }
    }
}

impl<'a> ConsumerRecordRef<'a> {
    /// Returns key and value of the headers in their original order, including duplicates.
    pub fn headers(&self) -> impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)> + use<'a> {
        self.headers.iter()
    }

    /// Returns the value of the last header with this key; `None` if there is none, or if its value is null.
    pub fn header(&self, key: impl AsRef<[u8]>) -> Option<&'a [u8]> {
        self.headers.last(key.as_ref())
    }

    /// Returns a record that can outlive the batch. It shares the memory of the batch.
    #[inline]
    pub fn to_record(&self) -> ConsumerRecord {
        let batch = self.batch;
        let shared = |bytes| batch.bytes.slice_ref(bytes);
        let header = |(key, value): (_, Option<_>)| Header { key: shared(key), value: value.map(shared) };
        ConsumerRecord {
            topic: Arc::clone(&batch.topic),
            partition: batch.partition,
            leader_epoch: batch.header.leader_epoch,
            offset: self.offset,
            timestamp: self.timestamp,
            is_log_append_time: batch.header.is_log_append_time(),
            compression: batch.compression,
            key: self.key.map(shared),
            value: self.value.map(shared),
            headers: if self.headers.is_empty() { Vec::new() } else { self.headers().map(header).collect() },
        }
    }
}

/// Shows this record, not its whole batch.
impl fmt::Debug for ConsumerRecordRef<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_record().fmt(out)
    }
}

#[cfg(test)]
mod tests {
    use highwater_protocol::records::builder::BatchBuilder;
    use highwater_protocol::records::record::{Record, records};
    use proptest::prelude::*;

    use super::*;
    use crate::test_records::any_records;

    proptest! {
        #[test]
        fn records_and_errors_equal_those_of_owned_records(
            written in any_records(),
            first_offset in 0..3i64,
            damage in prop::option::of((HEADER_BYTES - 4..HEADER_BYTES + 20, any::<u8>())),
        ) {
            let mut builder = BatchBuilder::new(Compression::None);
            written.iter().for_each(|record| builder.push(record));
            let mut bytes = builder.build().expect("builds");
            if let Some((at, byte)) = damage.filter(|(at, _)| *at < bytes.len()) {
                bytes[at] = byte;
            }
            let batch = Batch::split_off(&mut bytes.freeze()).expect("one batch");
            let theirs: Result<Vec<Record>, _> = records(&batch, 1 << 20).expect("not compressed").collect();
            let theirs = theirs.map(|all| all.into_iter().filter(|one| one.offset >= first_offset).collect::<Vec<_>>());
            let ours = ConsumerBatch::open((&Arc::from("t"), 0), &batch, first_offset, 1 << 20, &mut Buffers::default());
            let ours = ours.map(|mut batch| {
                let popped = (0..batch.len()).map(|_| batch.pop().expect("as many as it says"));
                let plain = |ConsumerRecord { offset, timestamp, key, value, headers, .. }| Record { offset, timestamp, key, value, headers };
                popped.map(plain).collect::<Vec<_>>()
            });
            prop_assert_eq!(ours, theirs);
        }
    }
}
