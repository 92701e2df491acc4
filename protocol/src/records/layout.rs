//! The layout of a record: the only code that knows how its fields are written and read.
//!
//! ```text
//! length | attributes (1 byte) | timestamp delta | offset delta | key | value | header count | headers
//! header: key | value
//! ```
//!
//! Numbers are zigzag varints. A key or a value is its length followed by its bytes, and the length -1 means null.
//!
//! Records are read from two kinds of input. A consumer has the whole batch in memory and borrows from it
//! ([`borrowed`](super::borrowed)). A broker must not hold what a batch decompresses to, so it sees one block at a
//! time ([`stream`](super::stream)). Each implements the few primitives of [`RecordInput`], whose provided methods
//! hold the rules of the format.
//!
//! The client calls this code for every record, and is optimized for size. That is the reason for the `inline`s.

use bytes::BytesMut;

use super::record::Header;

/// The maximum length of a 32-bit varint in bytes. All numbers in a record except its timestamp have 32 bits.
pub(super) const INT_BYTES: u32 = 5;
/// The longest encoding of a number with 64 bits.
pub(super) const LONG_BYTES: u32 = 10;
const NULL: i64 = -1;

/// The fields of a record between its length and the bytes of its key.
#[derive(Clone, Copy)]
pub(super) struct RecordHead {
    pub(super) timestamp_delta: i64,
    pub(super) offset_delta: i64,
    /// The key's length as it is stored: negative for a null key.
    pub(super) key_length: i64,
}

/// Bytes from which the fields of records are read in order.
pub(super) trait RecordInput {
    /// What reading a key or a value returns: its bytes, or nothing if the input only skips them.
    type Bytes;
    type Error;

    /// Reads one byte.
    fn byte(&mut self) -> Result<u8, Self::Error>;

    /// Reads a varint of at most `max_bytes` bytes.
    fn number(&mut self, max_bytes: u32) -> Result<i64, Self::Error>;

    /// Reads the next `length` bytes.
    fn next_bytes(&mut self, length: usize) -> Result<Self::Bytes, Self::Error>;

    /// Returns the error for a malformed record.
    fn bad(&self, reason: &'static str) -> Self::Error;

    /// Returns the longest accepted encoding of any number but the timestamp.
    #[inline(always)]
    fn int_bytes(&self) -> u32 {
        LONG_BYTES
    }

    /// Reads the length with which a record begins.
    #[inline(always)]
    fn record_length(&mut self) -> Result<usize, Self::Error> {
        self.required_length("a record without a length")
    }

    /// Reads the attributes, which are unused, and the timestamp after them.
    #[inline(always)]
    fn timestamp_delta(&mut self) -> Result<i64, Self::Error> {
        self.byte()?;
        self.number(LONG_BYTES)
    }

    /// Reads the fields that follow the length of a record.
    #[inline(always)]
    fn head(&mut self) -> Result<RecordHead, Self::Error> {
        let timestamp_delta = self.timestamp_delta()?;
        let offset_delta = self.number(self.int_bytes())?;
        let key_length = self.number(self.int_bytes())?;
        Ok(RecordHead { timestamp_delta, offset_delta, key_length })
    }

    /// Reads a value, which may be null.
    #[inline(always)]
    fn field(&mut self) -> Result<Option<Self::Bytes>, Self::Error> {
        let stored_length = self.number(self.int_bytes())?;
        self.field_bytes(stored_length)
    }

    /// Reads a key or a value whose length has been read already.
    #[inline(always)]
    fn field_bytes(&mut self, stored_length: i64) -> Result<Option<Self::Bytes>, Self::Error> {
        match self.nullable(stored_length)? {
            Some(length) => Ok(Some(self.next_bytes(length)?)),
            None => Ok(None),
        }
    }

    /// Reads the number of headers, which follows the value.
    #[inline(always)]
    fn header_count(&mut self) -> Result<usize, Self::Error> {
        self.required_length("a header count below zero")
    }

    /// Reads the length with which a header begins.
    #[inline(always)]
    fn header_key_length(&mut self) -> Result<usize, Self::Error> {
        self.required_length("a header without a key")
    }

    /// Reads the key of a header. Its value is the next field.
    #[inline(always)]
    fn header_key(&mut self) -> Result<Self::Bytes, Self::Error> {
        let length = self.header_key_length()?;
        self.next_bytes(length)
    }

    /// Reads a length, which is `None` for null.
    #[inline(always)]
    fn length(&mut self) -> Result<Option<usize>, Self::Error> {
        let stored_length = self.number(self.int_bytes())?;
        self.nullable(stored_length)
    }

    /// Reads a length, and fails with `reason` if it stands for null.
    #[inline(always)]
    fn required_length(&mut self, reason: &'static str) -> Result<usize, Self::Error> {
        self.length()?.ok_or_else(|| self.bad(reason))
    }

    /// Converts a stored length to a number of bytes, or to `None` for null.
    #[inline(always)]
    fn nullable(&self, stored_length: i64) -> Result<Option<usize>, Self::Error> {
        match stored_length {
            NULL => Ok(None),
            length => usize::try_from(length).map(Some).map_err(|_| self.bad("a negative length")),
        }
    }

    /// Reads a number byte by byte. This is the slow path after [`short_number`].
    #[inline(always)]
    fn long_number(&mut self, max_bytes: u32) -> Result<i64, Self::Error> {
        let mut value: u64 = 0;
        for position in 0..max_bytes {
            let byte = self.byte()?;
            value |= u64::from(byte & 0x7f) << (position * 7);
            if byte < 0x80 {
                return Ok(unzigzag(value));
            }
        }
        Err(self.bad("a number without an end"))
    }
}

/// Decodes a number of one or two bytes, as nearly all are. Returns it with the size of its encoding.
#[inline(always)]
pub(super) fn short_number(bytes: &[u8]) -> Option<(i64, usize)> {
    match *bytes {
        [low @ ..0x80, ..] => Some((unzigzag(u64::from(low)), 1)),
        [low, high @ ..0x80, ..] => Some((unzigzag(u64::from(low & 0x7f) | u64::from(high) << 7), 2)),
        _ => None,
    }
}

/// Appends a record whose offset and timestamp are relative to those of its batch.
#[inline]
pub fn write_record(
    out: &mut BytesMut,
    offset_delta: i64,
    timestamp_delta: i64,
    key: Option<&[u8]>,
    value: Option<&[u8]>,
    headers: &[Header],
) {
    let head = RecordHead { timestamp_delta, offset_delta, key_length: stored_length(key) };
    let key = key.unwrap_or_default();
    let header_count = headers.len() as i64;
    let mut rest_bytes = key.len() + field_size(value) + number_size(header_count);
    for header in headers {
        rest_bytes += field_size(Some(&header.key)) + field_size(header.value.as_deref());
    }

    // Otherwise the byte after a large value would double the buffer.
    out.reserve(head.record_size(rest_bytes));
    head.write(out, rest_bytes);
    out.extend_from_slice(key);
    write_field(out, value);
    write_number(out, header_count);
    for header in headers {
        write_field(out, Some(&header.key));
        write_field(out, header.value.as_deref());
    }
}

impl RecordHead {
    /// Returns the size of a whole record that has `rest_bytes` after this head.
    #[inline(always)]
    pub(super) fn record_size(self, rest_bytes: usize) -> usize {
        let body_size = self.body_size(rest_bytes);
        body_size.saturating_add(number_size(body_size as i64))
    }

    /// Appends the length and the head of a record that has `rest_bytes` after this head.
    #[inline(always)]
    pub(super) fn write(self, out: &mut BytesMut, rest_bytes: usize) {
        let attributes = 0;
        write_number(out, self.body_size(rest_bytes) as i64);
        out.extend_from_slice(&[attributes]);
        write_number(out, self.timestamp_delta);
        write_number(out, self.offset_delta);
        write_number(out, self.key_length);
    }

    /// Returns the size of a record without its length.
    #[inline(always)]
    fn body_size(self, rest_bytes: usize) -> usize {
        let numbers = number_size(self.timestamp_delta) + number_size(self.offset_delta) + number_size(self.key_length);
        rest_bytes.saturating_add(1 + numbers)
    }
}

#[inline(always)]
fn write_field(out: &mut BytesMut, field: Option<&[u8]>) {
    write_number(out, stored_length(field));
    if let Some(bytes) = field {
        out.extend_from_slice(bytes);
    }
}

#[inline(always)]
fn field_size(field: Option<&[u8]>) -> usize {
    number_size(stored_length(field)) + field.map_or(0, <[u8]>::len)
}

#[inline(always)]
fn stored_length(field: Option<&[u8]>) -> i64 {
    field.map_or(NULL, |bytes| bytes.len() as i64)
}

#[inline(always)]
fn write_number(out: &mut BytesMut, number: i64) {
    let mut value = zigzag(number);
    while value >= 0x80 {
        out.extend_from_slice(&[value as u8 | 0x80]);
        value >>= 7;
    }
    out.extend_from_slice(&[value as u8]);
}

#[inline(always)]
fn number_size(number: i64) -> usize {
    (zigzag(number) | 1).ilog2() as usize / 7 + 1
}

#[inline(always)]
fn zigzag(number: i64) -> u64 {
    (number << 1 ^ number >> 63).cast_unsigned()
}

#[inline(always)]
fn unzigzag(value: u64) -> i64 {
    (value >> 1).cast_signed() ^ -(value & 1).cast_signed()
}
