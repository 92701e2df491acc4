//! The records of a batch. They share memory with the decompressed batch.

use bytes::{Buf, BufMut, Bytes, BytesMut};

use super::batch::{Batch, RecordsError};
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

    /// Writes the record with its offset and timestamp relative to the batch.
    pub(super) fn encode(&self, offset_delta: i64, timestamp_delta: i64, out: &mut BytesMut) {
        let body_bytes = self.body_bytes(offset_delta, timestamp_delta);
        out.reserve(body_bytes.saturating_add(varint_bytes(length(body_bytes))));

        put_varint(out, length(body_bytes));
        out.put_u8(0);
        put_varint(out, timestamp_delta);
        put_varint(out, offset_delta);
        put_bytes(out, self.key.as_ref());
        put_bytes(out, self.value.as_ref());
        put_varint(out, length(self.headers.len()));
        for header in &self.headers {
            put_bytes(out, Some(&header.key));
            put_bytes(out, header.value.as_ref());
        }
    }

    /// Returns the size of the encoded record after its length.
    fn body_bytes(&self, offset_delta: i64, timestamp_delta: i64) -> usize {
        let mut bytes = 1 + varint_bytes(timestamp_delta) + varint_bytes(offset_delta);
        bytes += field_bytes(self.key.as_ref()) + field_bytes(self.value.as_ref());
        bytes += varint_bytes(length(self.headers.len()));
        for header in &self.headers {
            bytes += field_bytes(Some(&header.key)) + field_bytes(header.value.as_ref());
        }
        bytes
    }
}

/// Decompresses a batch, to at most `limit` bytes, and returns an iterator over its records.
pub fn records(batch: &Batch, limit: usize) -> Result<Records, RecordsError> {
    let left = decompress(batch.header.compression()?, &batch.payload(), limit)?;
    Ok(Records { batch: batch.header, left, index: 0, headers_left: usize::MAX })
}

/// An iterator over the records of a batch.
#[derive(Debug)]
pub struct Records {
    batch: super::batch::BatchHeader,
    left: Bytes,
    index: i32,
    headers_left: usize,
}

impl Iterator for Records {
    type Item = Result<Record, RecordsError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.index >= self.batch.count {
            // Java rejects a batch with bytes after the last record. Doing the same ensures that all clients read the
            // same records.
            let behind = !std::mem::take(&mut self.left).is_empty();
            let reason = "bytes after the last record";
            return behind.then_some(Err(RecordsError::BadRecord { index: self.index, reason }));
        }
        let read = self.read().map_err(|reason| RecordsError::BadRecord { index: self.index, reason });
        if read.is_ok() {
            self.index = self.index.saturating_add(1);
        } else {
            self.index = self.batch.count;
            self.left = Bytes::new();
        }
        Some(read)
    }
}

impl Records {
    /// Fails at the record that has more than this many headers, together with those before it. An empty header has two bytes in a
    /// batch, and 64 in memory.
    #[must_use]
    pub fn with_header_limit(self, headers: usize) -> Self {
        Self { headers_left: headers, ..self }
    }

    fn read(&mut self) -> Result<Record, &'static str> {
        let length = get_length(&mut self.left)?.ok_or("a record without a length")?;
        let mut body = take(&mut self.left, length)?;
        if !body.has_remaining() {
            return Err("an empty record");
        }
        body.advance(1);
        let timestamp_delta = get_varint(&mut body)?;
        let offset_delta = get_varint(&mut body)?;
        let key = get_bytes(&mut body)?;
        let value = get_bytes(&mut body)?;
        let count = get_header_count(&mut body)?;
        self.headers_left = self.headers_left.checked_sub(count).ok_or("the batch has too many headers")?;
        let headers = get_headers(body, count)?;
        let timestamp = if self.batch.is_log_append_time() {
            self.batch.max_timestamp
        } else {
            self.batch.base_timestamp.saturating_add(timestamp_delta)
        };
        Ok(Record { offset: self.batch.base_offset.saturating_add(offset_delta), timestamp, key, value, headers })
    }
}

pub(super) fn get_header_count(body: &mut Bytes) -> Result<usize, &'static str> {
    let count = get_length(body)?.ok_or("a header count below zero")?;
    if count > body.len() { Err("more headers than bytes") } else { Ok(count) }
}

/// Reads the headers, with which a record ends.
pub(super) fn get_headers(mut body: Bytes, count: usize) -> Result<Vec<Header>, &'static str> {
    let mut headers = Vec::new();
    for _ in 0..count {
        let key = get_bytes(&mut body)?.ok_or("a header without a key")?;
        headers.push(Header { key, value: get_bytes(&mut body)? });
    }
    if body.has_remaining() { Err("bytes after the record") } else { Ok(headers) }
}

fn take(bytes: &mut Bytes, length: usize) -> Result<Bytes, &'static str> {
    if bytes.len() < length { Err("a length beyond the end") } else { Ok(bytes.split_to(length)) }
}

pub(super) fn get_bytes(bytes: &mut Bytes) -> Result<Option<Bytes>, &'static str> {
    match get_length(bytes)? {
        None => Ok(None),
        Some(length) => take(bytes, length).map(Some),
    }
}

fn get_length(bytes: &mut Bytes) -> Result<Option<usize>, &'static str> {
    match get_varint(bytes)? {
        -1 => Ok(None),
        length => usize::try_from(length).map(Some).map_err(|_| "a negative length"),
    }
}

fn get_varint(bytes: &mut Bytes) -> Result<i64, &'static str> {
    let mut value: u64 = 0;
    for place in 0..10u32 {
        if !bytes.has_remaining() {
            return Err("a number beyond the end");
        }
        let byte = u64::from(bytes.get_u8());
        value |= (byte & 0x7f).wrapping_shl(place.wrapping_mul(7));
        if byte & 0x80 == 0 {
            return Ok(unzigzag(value));
        }
    }
    Err("a number without an end")
}

/// Returns how many bytes [`put_varint`] writes.
pub(super) fn varint_bytes(value: i64) -> usize {
    (zigzag(value) | 1).ilog2() as usize / 7 + 1
}

pub(super) fn put_varint(out: &mut BytesMut, value: i64) {
    let mut value = zigzag(value);
    while value >= 0x80 {
        out.put_u8(value.to_le_bytes()[0] | 0x80);
        value >>= 7;
    }
    out.put_u8(value.to_le_bytes()[0]);
}

/// Returns how many bytes [`put_bytes`] writes.
fn field_bytes(bytes: Option<&Bytes>) -> usize {
    match bytes {
        None => varint_bytes(-1),
        Some(bytes) => varint_bytes(length(bytes.len())) + bytes.len(),
    }
}

fn put_bytes(out: &mut BytesMut, bytes: Option<&Bytes>) {
    match bytes {
        None => put_varint(out, -1),
        Some(bytes) => {
            put_varint(out, length(bytes.len()));
            out.put_slice(bytes);
        }
    }
}

pub(super) fn length(length: usize) -> i64 {
    i64::try_from(length).unwrap_or(i64::MAX)
}

fn zigzag(value: i64) -> u64 {
    (value.wrapping_shl(1) ^ (value >> 63)).cast_unsigned()
}

pub(super) fn unzigzag(value: u64) -> i64 {
    (value >> 1).cast_signed() ^ (value & 1).cast_signed().wrapping_neg()
}
