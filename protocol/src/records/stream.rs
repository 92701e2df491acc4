//! Reads records while their batch is decompressed. No record has to be in memory unless the caller asks for all of it.

use std::borrow::Cow;
use std::io::Read;

use bytes::Bytes;

use super::batch::{BatchHeader, RecordsError};
use super::borrowed::content;
use super::compression::{Compression, Decompressor, records_error};
use super::layout::{INT_BYTES, LONG_BYTES, RecordInput, short_number};
use super::memory::reserve;
use super::outline::Outline;
use super::record::{DELIVER_AT, Header, Record, shared_headers};

/// Number of bytes to decompress at a time.
const READ_BYTES: usize = 16 * 1024;
/// Maximum length of a valid value of the header [`DELIVER_AT`].
const DELIVER_AT_BYTES: usize = 1024;

/// The records of a batch. After [`Self::advance`], the caller may read the rest of the record in one of several ways.
pub struct RecordStream<'a> {
    header: BatchHeader,
    decompressor: Decompressor<'a>,
    /// Decompressed bytes, or all records of an uncompressed batch. Those from `at` to `end` are unread.
    buffer: Cow<'a, [u8]>,
    at: usize,
    end: usize,
    /// The position of the current record in the batch.
    index: i32,
    /// The unread bytes of the current record, which begin with its key.
    record_bytes: usize,
    key_length: i64,
    headers_left: usize,
    /// The longest encoding of any number but the timestamp.
    number_bytes: u32,
}

/// The facts about a record's value and headers that compaction and queues need.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RecordSummary {
    /// Whether the value is not null.
    pub has_value: bool,
    /// The last header with the name [`DELIVER_AT`].
    pub deliver_at: Option<Header>,
}

impl<'a> RecordStream<'a> {
    /// Creates a stream over the records of a batch, from its header and the bytes after it. Reading fails once the
    /// records exceed `limit` bytes when decompressed.
    pub fn new(header: &BatchHeader, payload: &'a [u8], limit: usize) -> Result<Self, RecordsError> {
        let codec = header.compression()?;
        let is_read_in_place = codec == Compression::None && payload.len() <= limit;
        Ok(Self {
            header: *header,
            decompressor: Decompressor::new(codec, payload, limit)?,
            buffer: if is_read_in_place { Cow::Borrowed(payload) } else { Cow::Owned(vec![0; READ_BYTES]) },
            at: 0,
            end: if is_read_in_place { payload.len() } else { 0 },
            index: -1,
            record_bytes: 0,
            key_length: -1,
            headers_left: usize::MAX,
            number_bytes: LONG_BYTES,
        })
    }

    /// Limits the total number of headers that are read from the batch: reading fails at the record that exceeds it.
    #[must_use]
    pub fn with_header_limit(self, headers: usize) -> Self {
        Self { headers_left: headers, ..self }
    }

    /// Makes the stream reject varints whose encoding is longer than the Java consumer accepts.
    #[must_use]
    pub fn with_short_numbers(self) -> Self {
        Self { number_bytes: INT_BYTES, ..self }
    }

    /// Returns how many bytes were decompressed so far.
    pub fn decompressed_bytes(&self) -> usize {
        self.decompressor.output_bytes()
    }

    /// After the last record, returns whether any bytes follow the first gzip member or the LZ4 frame. Java's consumer
    /// reads such a batch, but librdkafka misses records or fails.
    pub fn has_trailing_data(&self) -> bool {
        self.decompressor.has_trailing_data()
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
        if !self.fill()? {
            return Err(self.bad("the batch has fewer records than its header says"));
        }
        self.record_bytes = self.record_length()?;
        let head = self.head()?;
        self.key_length = head.key_length;
        Ok(Some(Outline {
            offset: self.header.record_offset(head.offset_delta),
            timestamp: self.header.record_timestamp(head.timestamp_delta),
            has_key: head.key_length >= 0,
        }))
    }

    /// Checks the rest of the record.
    pub fn check_record(&mut self) -> Result<(), RecordsError> {
        self.key_and_value(|_| ())?;
        for _ in 0..self.limited_header_count()? {
            self.header_key()?;
            self.field()?;
        }
        self.check_record_end()
    }

    /// Checks the rest of the record, and passes its key to `visit_key` in pieces.
    pub fn summary(&mut self, visit_key: impl FnMut(&[u8])) -> Result<RecordSummary, RecordsError> {
        let has_value = self.key_and_value(visit_key)?;
        let mut deliver_at = None;
        for _ in 0..self.limited_header_count()? {
            deliver_at = self.header_if_deliver_at()?.or(deliver_at);
        }
        self.check_record_end()?;
        Ok(RecordSummary { has_value, deliver_at })
    }

    /// Reads the rest of the record into memory of its own.
    pub fn record(&mut self, outline: Outline) -> Result<Record, RecordsError> {
        // Reject a negative length before memory is reserved.
        self.nullable(self.key_length)?;
        let rest = self.read_record()?;
        let (key, value, headers) = content(&rest, self.key_length).map_err(|reason| self.bad(reason))?;

        self.count_headers(headers.len())?;
        let _memory = reserve(headers.len().saturating_mul(2 * size_of::<Header>()))?;
        Ok(Record {
            offset: outline.offset,
            timestamp: outline.timestamp,
            key: key.map(|key| rest.slice_ref(key)),
            value: value.map(|value| rest.slice_ref(value)),
            headers: shared_headers(headers, &rest).map_err(|reason| self.bad(reason))?,
        })
    }

    /// Skips the rest of the record.
    pub(super) fn skip_record(&mut self) -> Result<(), RecordsError> {
        self.visit(self.record_bytes, |_| ())
    }

    /// Returns the length of the record's key as it is stored, which is -1 for a null key.
    pub fn key_length(&self) -> i64 {
        self.key_length
    }

    /// Returns how many bytes of the record are unread.
    pub fn record_bytes(&self) -> usize {
        self.record_bytes
    }

    /// Passes the next bytes of the record to `visit` in pieces.
    #[inline]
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

    /// Returns the unread bytes of the record.
    fn read_record(&mut self) -> Result<Bytes, RecordsError> {
        // The length is only the producer's word.
        self.decompressor.check_limit_for(self.record_bytes.saturating_sub(self.end - self.at))?;
        let memory = reserve(self.record_bytes)?;
        let mut body = Vec::with_capacity(self.record_bytes);
        self.visit(self.record_bytes, |piece| body.extend_from_slice(piece))?;
        Ok(memory.attach_to(body))
    }

    /// Passes the key to `visit_key`, and skips the value. Returns whether there is a value.
    #[inline]
    fn key_and_value(&mut self, visit_key: impl FnMut(&[u8])) -> Result<bool, RecordsError> {
        let key_length = self.nullable(self.key_length)?;
        self.visit(key_length.unwrap_or(0), visit_key)?;
        Ok(self.field()?.is_some())
    }

    /// Reads the number of the record's headers, and counts them against the limit of the batch.
    #[inline]
    fn limited_header_count(&mut self) -> Result<usize, RecordsError> {
        let count = self.header_count()?;
        self.count_headers(count)?;
        Ok(count)
    }

    fn check_record_end(&self) -> Result<(), RecordsError> {
        if self.record_bytes > 0 { Err(self.bad("bytes after the record")) } else { Ok(()) }
    }

    fn count_headers(&mut self, count: usize) -> Result<(), RecordsError> {
        let left = self.headers_left.checked_sub(count);
        self.headers_left = left.ok_or_else(|| self.bad("the batch has too many headers"))?;
        Ok(())
    }

    /// Reads a header, and returns it if its name is [`DELIVER_AT`].
    fn header_if_deliver_at(&mut self) -> Result<Option<Header>, RecordsError> {
        let key_length = self.header_key_length()?;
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

    /// Reads a number that is long, or that crosses the end of the buffer. This stays out of the hot loop.
    #[inline(never)]
    fn rare_number(&mut self, max_bytes: u32) -> Result<i64, RecordsError> {
        self.long_number(max_bytes)
    }

    /// Decompresses more bytes if necessary. Returns whether there are any.
    #[inline]
    fn fill(&mut self) -> Result<bool, RecordsError> {
        if self.at == self.end {
            self.decompress_more()?;
        }
        Ok(self.at < self.end)
    }

    #[inline(never)]
    fn decompress_more(&mut self) -> Result<(), RecordsError> {
        if let Cow::Owned(buffer) = &mut self.buffer {
            self.end = self.decompressor.read(buffer).map_err(records_error)?;
            self.at = 0;
        }
        Ok(())
    }
}

/// Reads the fields of the current record, and never beyond its end. The bytes of keys and values are skipped instead
/// of returned.
impl RecordInput for RecordStream<'_> {
    type Bytes = ();
    type Error = RecordsError;

    #[inline]
    fn byte(&mut self) -> Result<u8, RecordsError> {
        if self.record_bytes == 0 || !self.fill()? {
            return Err(self.bad("a number beyond the end"));
        }
        let byte = self.buffer[self.at];
        self.at += 1;
        self.record_bytes -= 1;
        Ok(byte)
    }

    #[inline]
    fn number(&mut self, max_bytes: u32) -> Result<i64, RecordsError> {
        match short_number(&self.buffer[self.at..self.end]) {
            Some((number, size)) if size <= self.record_bytes => {
                self.at += size;
                self.record_bytes -= size;
                Ok(number)
            }
            _ => self.rare_number(max_bytes),
        }
    }

    #[inline]
    fn next_bytes(&mut self, length: usize) -> Result<(), RecordsError> {
        self.visit(length, |_| ())
    }

    #[cold]
    fn bad(&self, reason: &'static str) -> RecordsError {
        RecordsError::BadRecord { index: self.index, reason }
    }

    #[inline]
    fn int_bytes(&self) -> u32 {
        self.number_bytes
    }
}
