//! The records of a batch. They share memory with the decompressed batch.

use bytes::Bytes;

use super::batch::{Batch, BatchHeader, RecordsError};
use super::borrowed::{BorrowedHeaders, BorrowedRecord, Malformed, check_end};
use super::compression::decompress;

/// The header that delays a record, on a topic with `delivery.delay.enable`. Its value is a time in ms since 1970, as text.
pub const DELIVER_AT: &str = "x-deliver-at";

/// A header of a record. Keys may repeat.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Header {
    /// The key: text by convention, but any bytes are valid.
    pub key: Bytes,
    /// The value, if it is not null.
    pub value: Option<Bytes>,
}

/// A record.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Record {
    /// The offset.
    pub offset: i64,
    /// The timestamp, in milliseconds since the Unix epoch.
    pub timestamp: i64,
    /// The key, if it is not null.
    pub key: Option<Bytes>,
    /// The value; `None` (null) marks the key as deleted.
    pub value: Option<Bytes>,
    /// The headers in their original order, including duplicates.
    pub headers: Vec<Header>,
}

impl Record {
    /// Creates a record without headers.
    pub fn new(key: Option<&str>, value: Option<&str>, timestamp: i64) -> Self {
        let bytes = |text: &str| Bytes::copy_from_slice(text.as_bytes());
        Self { offset: 0, timestamp, key: key.map(bytes), value: value.map(bytes), headers: Vec::new() }
    }
}

/// Decompresses a batch, to at most `limit` bytes, and returns an iterator over its records.
pub fn records(batch: &Batch, limit: usize) -> Result<Records, RecordsError> {
    let bytes = decompress(batch.header.compression()?, &batch.payload(), limit)?;
    Ok(Records { batch: batch.header, bytes, position: 0, index: 0, headers_left: usize::MAX })
}

/// An iterator over the records of a batch. It ends after its first error.
#[derive(Debug)]
pub struct Records {
    batch: BatchHeader,
    /// All records, decompressed.
    bytes: Bytes,
    /// Where the next record begins in `bytes`.
    position: usize,
    index: i32,
    headers_left: usize,
}

impl Iterator for Records {
    type Item = Result<Record, RecordsError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.index >= self.batch.count {
            let end = check_end(&self.bytes[self.position..], self.batch.count);
            self.finish();
            return end.err().map(Err);
        }

        let record = self.read().map_err(|reason| RecordsError::BadRecord { index: self.index, reason });
        if record.is_ok() {
            self.index += 1;
        } else {
            self.finish();
        }
        Some(record)
    }
}

impl Records {
    /// Limits the total number of headers in the batch: iteration fails at the record that exceeds it. An empty header
    /// takes two bytes in a batch, but 64 in memory.
    #[must_use]
    pub fn with_header_limit(self, headers: usize) -> Self {
        Self { headers_left: headers, ..self }
    }

    fn read(&mut self) -> Result<Record, Malformed> {
        let mut left = &self.bytes[self.position..];
        let record = BorrowedRecord::split_off(&mut left)?;
        self.position = self.bytes.len() - left.len();

        let headers_left = self.headers_left.checked_sub(record.headers.len());
        self.headers_left = headers_left.ok_or("the batch has too many headers")?;
        Ok(Record {
            offset: self.batch.record_offset(record.offset_delta),
            timestamp: self.batch.record_timestamp(record.timestamp_delta),
            key: record.key.map(|key| self.bytes.slice_ref(key)),
            value: record.value.map(|value| self.bytes.slice_ref(value)),
            headers: shared_headers(record.headers, &self.bytes)?,
        })
    }

    /// Ends the iteration, and releases the decompressed batch.
    fn finish(&mut self) {
        self.index = self.batch.count;
        self.bytes = Bytes::new();
        self.position = 0;
    }
}

/// Checks headers that lie within `owner`, and returns them as parts of it.
pub(super) fn shared_headers(headers: BorrowedHeaders<'_>, owner: &Bytes) -> Result<Vec<Header>, Malformed> {
    let mut shared = Vec::new();
    headers.visit(|key, value| {
        shared.push(Header { key: owner.slice_ref(key), value: value.map(|value| owner.slice_ref(value)) });
    })?;
    Ok(shared)
}
