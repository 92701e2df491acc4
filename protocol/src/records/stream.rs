//! Reads records while their batch is decompressed. No record has to be in memory unless the caller asks for all of it.

use std::io::Read;

use bytes::Bytes;

use super::batch::{BatchHeader, RecordsError};
use super::compression::{Decompressor, records_error};
use super::memory::reserve;
use super::outline::Outline;
use super::record::{DELIVER_AT, Header, Record, get_bytes, get_header_count, get_headers, unzigzag};

/// Number of bytes to decompress at a time.
const READ_BYTES: usize = 16 * 1024;
/// A longer value of the header [`DELIVER_AT`] is no time.
const DELIVER_AT_BYTES: usize = 1024;

/// The records of a batch. After [`Self::advance`], the caller may read the rest of the record in one of several ways.
pub struct RecordStream<'a> {
    header: BatchHeader,
    decompressor: Decompressor<'a>,
    /// Decompressed bytes. Those from `at` to `end` are unread.
    buffer: Vec<u8>,
    at: usize,
    end: usize,
    /// The position of the current record in the batch.
    index: i32,
    /// The unread bytes of the current record, which begin with its key.
    record_bytes: usize,
    key_length: i64,
    headers_left: usize,
}

/// What compaction and queues have to know about the rest of a record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RecordSummary {
    /// Whether the value is not null.
    pub has_value: bool,
    /// The last header with the name [`DELIVER_AT`].
    pub deliver_at: Option<Header>,
}

impl<'a> RecordStream<'a> {
    /// Takes a header and the bytes after it. Reading fails once the records exceed `limit` bytes when decompressed.
    pub fn new(header: &BatchHeader, payload: &'a [u8], limit: usize) -> Result<Self, RecordsError> {
        Ok(Self {
            header: *header,
            decompressor: Decompressor::new(header.compression()?, payload, limit)?,
            buffer: vec![0; READ_BYTES],
            at: 0,
            end: 0,
            index: -1,
            record_bytes: 0,
            key_length: -1,
            headers_left: usize::MAX,
        })
    }

    /// Fails at the record that has more than this many headers, together with those that were read before it.
    #[must_use]
    pub fn with_header_limit(self, headers: usize) -> Self {
        Self { headers_left: headers, ..self }
    }

    /// Moves to the next record. Returns `None` after the last one.
    pub fn advance(&mut self) -> Result<Option<Outline>, RecordsError> {
        self.skip_record()?;
        self.index = self.index.saturating_add(1).min(self.header.count);
        if self.index >= self.header.count {
            return if self.fill()? { Err(self.bad("bytes behind the last record")) } else { Ok(None) };
        }

        // The length is not part of what it counts.
        self.record_bytes = usize::MAX;
        self.record_bytes = self.length()?.ok_or_else(|| self.bad("a record without a length"))?;
        let _attributes = self.byte()?;
        let timestamp_delta = self.varint()?;
        let offset_delta = self.varint()?;
        self.key_length = self.varint()?;

        let timestamp = if self.header.is_log_append_time() {
            self.header.max_timestamp
        } else {
            self.header.base_timestamp.saturating_add(timestamp_delta)
        };
        let offset = self.header.base_offset.saturating_add(offset_delta);
        Ok(Some(Outline { offset, timestamp, has_key: self.key_length >= 0 }))
    }

    /// Checks the rest of the record, and passes its key to `visit_key` in pieces.
    pub fn summary(&mut self, visit_key: impl FnMut(&[u8])) -> Result<RecordSummary, RecordsError> {
        let key_length = self.nullable(self.key_length)?;
        self.visit(key_length.unwrap_or(0), visit_key)?;
        let value_length = self.length()?;
        self.visit(value_length.unwrap_or(0), |_| ())?;

        let count = self.length()?.ok_or_else(|| self.bad("a header count below zero"))?;
        self.count_headers(count)?;
        let mut deliver_at = None;
        for _ in 0..count {
            deliver_at = self.header_if_deliver_at()?.or(deliver_at);
        }
        if self.record_bytes > 0 {
            return Err(self.bad("bytes after the record"));
        }
        Ok(RecordSummary { has_value: value_length.is_some(), deliver_at })
    }

    /// Reads the rest of the record into memory of its own.
    pub fn record(&mut self, outline: Outline) -> Result<Record, RecordsError> {
        let key_length = self.nullable(self.key_length)?;
        let mut body = self.read_record()?;
        if key_length.is_some_and(|length| length > body.len()) {
            return Err(self.bad("a length beyond the end"));
        }
        let key = key_length.map(|length| body.split_to(length));
        let value = get_bytes(&mut body).map_err(|reason| self.bad(reason))?;

        let count = get_header_count(&mut body).map_err(|reason| self.bad(reason))?;
        self.count_headers(count)?;
        let _memory = reserve(count.saturating_mul(2 * size_of::<Header>()))?;
        let headers = get_headers(body, count).map_err(|reason| self.bad(reason))?;
        Ok(Record { offset: outline.offset, timestamp: outline.timestamp, key, value, headers })
    }

    /// Skips the rest of the record.
    pub(super) fn skip_record(&mut self) -> Result<(), RecordsError> {
        self.visit(self.record_bytes, |_| ())
    }

    /// Returns the length of the record's key as it is stored.
    pub(super) fn key_length(&self) -> i64 {
        self.key_length
    }

    /// Returns how many bytes of the record are unread.
    pub fn record_bytes(&self) -> usize {
        self.record_bytes
    }

    /// Passes the next bytes of the record to `visit` in pieces.
    pub(super) fn visit(&mut self, mut bytes: usize, mut visit: impl FnMut(&[u8])) -> Result<(), RecordsError> {
        self.record_bytes = self.record_bytes.checked_sub(bytes).ok_or_else(|| self.bad("a length beyond the end"))?;
        while bytes > 0 {
            if !self.fill()? {
                return Err(self.bad("a length beyond the end"));
            }
            let count = bytes.min(self.end - self.at);
            visit(&self.buffer[self.at..self.at + count]);
            self.at += count;
            bytes -= count;
        }
        Ok(())
    }

    pub(super) fn bad(&self, reason: &'static str) -> RecordsError {
        RecordsError::BadRecord { index: self.index, reason }
    }

    /// Returns the unread bytes of the record.
    fn read_record(&mut self) -> Result<Bytes, RecordsError> {
        // The length is only the producer's word.
        self.decompressor.check_room_for(self.record_bytes.saturating_sub(self.end - self.at))?;
        let memory = reserve(self.record_bytes)?;
        let mut body = Vec::with_capacity(self.record_bytes);
        self.visit(self.record_bytes, |piece| body.extend_from_slice(piece))?;
        Ok(memory.attach_to(body))
    }

    fn count_headers(&mut self, count: usize) -> Result<(), RecordsError> {
        let left = self.headers_left.checked_sub(count);
        self.headers_left = left.ok_or_else(|| self.bad("the batch has too many headers"))?;
        Ok(())
    }

    /// Reads a header, and returns it if its name is [`DELIVER_AT`].
    fn header_if_deliver_at(&mut self) -> Result<Option<Header>, RecordsError> {
        let key_length = self.length()?.ok_or_else(|| self.bad("a header without a key"))?;
        let key = self.bytes_if(key_length == DELIVER_AT.len(), key_length)?;
        let is_deliver_at = key.eq_ignore_ascii_case(DELIVER_AT.as_bytes());

        let value_length = self.length()?.unwrap_or(0);
        let value = self.bytes_if(is_deliver_at && value_length <= DELIVER_AT_BYTES, value_length)?;
        Ok(is_deliver_at.then(|| Header { key: key.into(), value: Some(value.into()) }))
    }

    /// Reads `length` bytes, and returns them if they are wanted.
    fn bytes_if(&mut self, is_wanted: bool, length: usize) -> Result<Vec<u8>, RecordsError> {
        let mut bytes = Vec::new();
        self.visit(length, |piece| {
            if is_wanted {
                bytes.extend_from_slice(piece);
            }
        })?;
        Ok(bytes)
    }

    fn length(&mut self) -> Result<Option<usize>, RecordsError> {
        let length = self.varint()?;
        self.nullable(length)
    }

    /// The length -1 stands for null.
    fn nullable(&self, length: i64) -> Result<Option<usize>, RecordsError> {
        match length {
            -1 => Ok(None),
            length => usize::try_from(length).map(Some).map_err(|_| self.bad("a negative length")),
        }
    }

    fn varint(&mut self) -> Result<i64, RecordsError> {
        let mut value: u64 = 0;
        for place in 0..10 {
            let byte = self.byte()?;
            value |= u64::from(byte & 0x7f) << (place * 7);
            if byte & 0x80 == 0 {
                return Ok(unzigzag(value));
            }
        }
        Err(self.bad("a number without an end"))
    }

    fn byte(&mut self) -> Result<u8, RecordsError> {
        if self.record_bytes == 0 || !self.fill()? {
            return Err(self.bad("a number beyond the end"));
        }
        let byte = self.buffer[self.at];
        self.at += 1;
        self.record_bytes -= 1;
        Ok(byte)
    }

    /// Decompresses more bytes if necessary. Returns whether there are any.
    fn fill(&mut self) -> Result<bool, RecordsError> {
        if self.at == self.end {
            self.end = self.decompressor.read(&mut self.buffer).map_err(records_error)?;
            self.at = 0;
        }
        Ok(self.at < self.end)
    }
}
