//! Recognizes the records of one key, and keeps the newest of them.

use std::collections::VecDeque;

use bytes::Bytes;
use highwater_protocol::records::batch::{BatchHeader, RecordsError};
use highwater_protocol::records::borrowed::BorrowedRecord;
use highwater_protocol::records::memory::{ReservedMemory, reserve};
use highwater_protocol::records::record::{Header, Record};
use highwater_schema::frame::{self, Part};

use super::limits::RECORD_HEADERS;
use super::log::Visitor;
use crate::json::api::{UncommittedRecord, UncommittedState};

/// One of this many keys is checked for being text.
const TEXT_CHECK_INTERVAL: u64 = 64;

/// The key to look for.
#[derive(Clone, Debug)]
pub struct Key {
    pub(super) bytes: Bytes,
    /// The part after the schema id, if the key was encoded with a schema.
    payload: Option<Bytes>,
}

impl Key {
    /// Creates a key that matches exactly these bytes.
    pub fn exact(bytes: impl Into<Bytes>) -> Self {
        Self { bytes: bytes.into(), payload: None }
    }

    /// Encodes a key with a schema. `text` is JSON, or a string without its quotes. The key also matches the same
    /// payload under another schema id, and with the id in a header.
    pub fn encoded<E>(text: &str, mut encode: impl FnMut(&str) -> Result<Bytes, E>) -> Result<Self, E> {
        let quoted = serde_json::Value::from(text).to_string();
        let bytes = encode(text).or_else(|error| encode(&quoted).map_err(|_| error))?;
        let payload = frame::split(&bytes, None).ok().map(|(_, payload)| Bytes::copy_from_slice(&payload));
        Ok(Self { bytes, payload })
    }

    #[inline(always)]
    fn matches(&self, key: &[u8], record: &BorrowedRecord<'_>) -> bool {
        match self.payload.as_deref() {
            None => *key == *self.bytes,
            // The first test is cheap. With a header, the key lacks the position of a Protobuf message.
            Some(payload) => {
                (key.ends_with(payload) || payload.ends_with(key))
                    && frame::split(key, schema_header(record)).is_ok_and(|(_, own)| *own == *payload)
            }
        }
    }
}

fn schema_header<'a>(record: &BorrowedRecord<'a>) -> Option<&'a [u8]> {
    record.headers.last(Part::Key.header().as_bytes())
}

/// A committed record of the key. It shares no memory with its batch.
pub struct KeyRecord {
    pub partition: i32,
    pub record: Record,
    /// The time by which partitions are merged: the lowest timestamp of this record and of the later ones with its key
    /// in its partition. So a wrong clock cannot change the order within a partition.
    pub(super) order_time: i64,
    size: usize,
    _memory: ReservedMemory,
}

impl KeyRecord {
    fn copy(partition: i32, header: &BatchHeader, borrowed: BorrowedRecord<'_>) -> Result<Self, RecordsError> {
        if borrowed.headers.len() > RECORD_HEADERS {
            return Err(RecordsError::BadRecord { index: 0, reason: "a record of the key has too many headers" });
        }
        let length = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
        let mut size = size_of::<Self>() + length(borrowed.key) + length(borrowed.value);
        for (name, value) in borrowed.headers.iter() {
            size += size_of::<Header>() + name.len() + length(value);
        }
        let memory = reserve(size)?;

        let mut headers = Vec::new();
        for (name, value) in borrowed.headers.iter() {
            headers.push(Header { key: Bytes::copy_from_slice(name), value: value.map(Bytes::copy_from_slice) });
        }
        let record = Record {
            offset: header.record_offset(borrowed.offset_delta),
            timestamp: header.record_timestamp(borrowed.timestamp_delta),
            key: borrowed.key.map(Bytes::copy_from_slice),
            value: borrowed.value.map(Bytes::copy_from_slice),
            headers,
        };
        Ok(Self { partition, order_time: record.timestamp, record, size, _memory: memory })
    }
}

/// The newest records of a key, newest first. It keeps as few as it needs to reach one of its two limits.
pub(super) struct NewestRecords {
    pub(super) records: VecDeque<KeyRecord>,
    bytes: usize,
    max_records: usize,
    max_bytes: usize,
}

impl NewestRecords {
    pub(super) fn new(max_records: usize, max_bytes: usize) -> Self {
        Self { records: VecDeque::new(), bytes: 0, max_records, max_bytes }
    }

    /// Returns the time that a record has to exceed to be kept, once a limit is reached.
    pub(super) fn threshold(&self) -> Option<i64> {
        let is_full = self.records.len() >= self.max_records || self.bytes >= self.max_bytes;
        if !is_full {
            return None;
        }
        self.records.back().map(|oldest| oldest.order_time)
    }

    /// Adds a record after all those whose `order_time` is the same or later.
    pub(super) fn merge(&mut self, record: KeyRecord) {
        let position = self.records.partition_point(|kept| kept.order_time >= record.order_time);
        self.insert(position, record);
    }

    fn insert(&mut self, position: usize, record: KeyRecord) {
        self.bytes += record.size;
        self.records.insert(position, record);
        while let Some(size) = self.records.back().map(|oldest| oldest.size)
            && (self.records.len() > self.max_records || self.bytes - size >= self.max_bytes)
        {
            self.bytes -= size;
            self.records.pop_back();
        }
    }
}

/// Collects the records of a key in one range of a partition.
pub(super) struct RangeMatches {
    key: Key,
    partition: i32,
    pub(super) committed: NewestRecords,
    /// The last record of the key that is not committed.
    pub(super) uncommitted: Option<UncommittedRecord>,
    /// Whether some key is binary or has a schema.
    pub(super) has_encoded_keys: bool,
    keys: u64,
}

impl RangeMatches {
    pub(super) fn new(key: Key, partition: i32, committed: NewestRecords) -> Self {
        Self { key, partition, committed, uncommitted: None, has_encoded_keys: false, keys: 0 }
    }
}

impl Visitor for RangeMatches {
    #[inline(always)]
    fn visit(
        &mut self,
        header: &BatchHeader,
        state: Option<UncommittedState>,
        record: BorrowedRecord<'_>,
    ) -> Result<(), RecordsError> {
        let Some(key) = record.key else { return Ok(()) };
        if self.keys.is_multiple_of(TEXT_CHECK_INTERVAL) {
            self.has_encoded_keys |=
                matches!(key, [0 | 1, ..]) || str::from_utf8(key).is_err() || schema_header(&record).is_some();
        }
        self.keys += 1;
        if !self.key.matches(key, &record) {
            return Ok(());
        }

        match state {
            None => self.committed.insert(0, KeyRecord::copy(self.partition, header, record)?),
            Some(state) => {
                self.uncommitted = Some(UncommittedRecord {
                    partition: self.partition,
                    offset: header.record_offset(record.offset_delta).into(),
                    timestamp: header.record_timestamp(record.timestamp_delta),
                    state,
                });
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Merges records of ten bytes with these times, and returns the indexes of those that are kept.
    fn merged(times: &[i64], max_records: usize, max_bytes: usize) -> (Vec<i64>, Option<i64>) {
        let mut newest = NewestRecords::new(max_records, max_bytes);
        for (offset, order_time) in (0..).zip(times.iter().copied()) {
            let record = Record { offset, ..Record::default() };
            newest.merge(KeyRecord { partition: 0, record, order_time, size: 10, _memory: ReservedMemory::default() });
        }
        (newest.records.iter().map(|kept| kept.record.offset).collect(), newest.threshold())
    }

    #[test]
    fn the_newest_records_are_kept_within_both_limits() {
        assert_eq!(merged(&[5, 7, 5], 9, 100), (vec![1, 0, 2], None));
        assert_eq!(merged(&[5, 7, 5], 2, 100), (vec![1, 0], Some(5)));
        assert_eq!(merged(&[5, 7, 6], 9, 15), (vec![1, 2], Some(6)));
        assert_eq!(merged(&[5, 7], 9, 1), (vec![1], Some(7)), "one record is kept, however large");
    }
}
