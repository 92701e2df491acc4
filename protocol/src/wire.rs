//! Reads and writes the primitive types of the wire format. The reader trusts no length. The writer links large byte
//! fields instead of copying them.
//!
//! A hostile message cannot make the reader allocate much: it checks element counts against the remaining bytes, and
//! limits all allocations of a message to 16 times its size plus a constant.

use bytes::{Buf, BufMut, Bytes, BytesMut};
use uuid::Uuid;

use crate::error::{DecodeError, EncodeError};

/// Size of the length field at the start of a frame.
pub const LENGTH_BYTES: usize = 4;
/// Largest number of tagged fields in one section.
const MAX_TAGS: u32 = 64;
/// Decoding a message may allocate this multiple of its size, plus [`BUDGET_CONSTANT`].
const BUDGET_FACTOR: usize = 16;
/// The memory that decoding any message may allocate, whatever its size.
const BUDGET_CONSTANT: usize = 64 * 1024;
/// The longest string in bytes: Kafka's limit of a signed 16-bit length, also where the compact encoding allows more.
const MAX_STRING_BYTES: usize = 32_767;
/// Byte fields from this size on are linked into the output instead of copied.
const MIN_LINKED_BYTES: usize = 1024;
/// Initial capacity of a writer, enough for most messages.
const INITIAL_CAPACITY: usize = 128;

/// The records of a response; the broker can send them from its files.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Payload {
    /// Bytes in memory.
    Bytes(Bytes),
    /// Bytes that the sender inserts. The message contains only their length.
    Hole {
        /// Identifies the bytes for the sender.
        id: u32,
        /// The number of bytes.
        length: usize,
    },
}

impl Default for Payload {
    fn default() -> Self {
        Self::Bytes(Bytes::new())
    }
}

impl Payload {
    /// Returns the number of bytes.
    pub fn len(&self) -> usize {
        match self {
            Self::Bytes(bytes) => bytes.len(),
            Self::Hole { length, .. } => *length,
        }
    }

    /// Returns whether there are no bytes.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the bytes if they are in memory.
    pub fn bytes(&self) -> Option<&Bytes> {
        match self {
            Self::Bytes(bytes) => Some(bytes),
            Self::Hole { .. } => None,
        }
    }
}

/// A piece of an encoded message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Chunk {
    /// Bytes in memory.
    Bytes(Bytes),
    /// Bytes that the sender inserts.
    Hole {
        /// Identifies the bytes for the sender.
        id: u32,
        /// The number of bytes.
        length: usize,
    },
}

impl Chunk {
    /// Returns the number of bytes.
    pub fn len(&self) -> usize {
        match self {
            Self::Bytes(bytes) => bytes.len(),
            Self::Hole { length, .. } => *length,
        }
    }

    /// Returns whether there are no bytes.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// Reads a message. Byte fields share memory with it. The records of a request remain writable.
#[derive(Debug)]
pub struct Reader {
    left: BytesMut,
    budget: usize,
    limit: usize,
}

macro_rules! fixed {
    ($($(#[$doc:meta])* $name:ident: $type:ty = $get:ident, $size:literal;)*) => {$(
        $(#[$doc])*
        pub fn $name(&mut self) -> Result<$type, DecodeError> {
            self.need($size)?;
            Ok(self.left.$get())
        }
    )*};
}

impl Reader {
    /// Creates a reader for bytes from a peer.
    pub fn new(bytes: BytesMut) -> Self {
        let limit = bytes.len().saturating_mul(BUDGET_FACTOR).saturating_add(BUDGET_CONSTANT);
        Self { left: bytes, budget: limit, limit }
    }

    /// Creates a reader for bytes that this program wrote. Allocations are not limited, but element counts are still
    /// checked.
    pub fn of_own(bytes: BytesMut) -> Self {
        Self { left: bytes, budget: usize::MAX, limit: usize::MAX }
    }

    /// Returns the most that decoding may allocate.
    pub fn allocation_limit(&self) -> usize {
        self.limit
    }

    /// Lowers the limit for the allocations of decoding. Call it before decoding.
    pub fn limit_allocations(&mut self, max_bytes: usize) {
        self.limit = self.limit.min(max_bytes);
        self.budget = self.limit;
    }

    /// Returns the number of bytes left.
    pub fn remaining(&self) -> usize {
        self.left.len()
    }

    /// Fails if there are bytes left.
    pub fn finish(&self) -> Result<(), DecodeError> {
        if self.left.is_empty() { Ok(()) } else { Err(DecodeError::Trailing(self.left.len())) }
    }

    fixed! {
        /// Reads a signed byte.
        i8: i8 = get_i8, 1;
        /// Reads a signed 16-bit integer.
        i16: i16 = get_i16, 2;
        /// Reads an unsigned 16-bit integer.
        u16: u16 = get_u16, 2;
        /// Reads a signed 32-bit integer.
        i32: i32 = get_i32, 4;
        /// Reads an unsigned 32-bit integer.
        u32: u32 = get_u32, 4;
        /// Reads a signed 64-bit integer.
        i64: i64 = get_i64, 8;
        /// Reads a 64-bit floating-point number.
        f64: f64 = get_f64, 8;
    }

    /// Reads a boolean. Like Kafka, it accepts every value except 0 as true.
    pub fn bool(&mut self) -> Result<bool, DecodeError> {
        Ok(self.i8()? != 0)
    }

    /// Reads a UUID.
    pub fn uuid(&mut self) -> Result<Uuid, DecodeError> {
        self.need(16)?;
        Ok(Uuid::from_u128(self.left.get_u128()))
    }

    /// Reads an unsigned variable-length integer of at most five bytes.
    pub fn uvarint(&mut self) -> Result<u32, DecodeError> {
        let mut value: u32 = 0;
        for place in 0..5u32 {
            let byte = u32::from(self.byte()?);
            value |= (byte & 0x7f).wrapping_shl(place.wrapping_mul(7));
            if byte & 0x80 == 0 {
                return if place == 4 && byte > 0x0f { Err(DecodeError::LongVarint(5)) } else { Ok(value) };
            }
        }
        Err(DecodeError::LongVarint(5))
    }

    /// Reads a string that must not be null.
    pub fn string(&mut self, flexible: bool) -> Result<String, DecodeError> {
        self.nullable_string(flexible)?.ok_or(DecodeError::BadLength(-1))
    }

    /// Reads a string that may be null.
    pub fn nullable_string(&mut self, flexible: bool) -> Result<Option<String>, DecodeError> {
        let length = if flexible { self.compact_length()? } else { classic_length(i64::from(self.i16()?))? };
        let Some(length) = length else {
            return Ok(None);
        };
        if length > MAX_STRING_BYTES {
            return Err(DecodeError::BadLength(i64::try_from(length).unwrap_or(i64::MAX)));
        }
        let bytes = self.take(length)?;
        self.charge(length)?;
        match std::str::from_utf8(&bytes) {
            Ok(text) => Ok(Some(text.to_owned())),
            Err(_) => Err(DecodeError::NotUtf8),
        }
    }

    /// Reads bytes that must not be null.
    pub fn bytes(&mut self, flexible: bool) -> Result<Bytes, DecodeError> {
        self.nullable_bytes(flexible)?.ok_or(DecodeError::BadLength(-1))
    }

    /// Reads bytes that may be null.
    pub fn nullable_bytes(&mut self, flexible: bool) -> Result<Option<Bytes>, DecodeError> {
        Ok(self.nullable_records(flexible)?.map(BytesMut::freeze))
    }

    /// Reads the records of a request. Nothing else shares their memory, so the broker can stamp them in place.
    pub fn nullable_records(&mut self, flexible: bool) -> Result<Option<BytesMut>, DecodeError> {
        let length = if flexible { self.compact_length()? } else { classic_length(i64::from(self.i32()?))? };
        length.map(|length| self.take(length)).transpose()
    }

    /// Reads the records of a response.
    pub fn payload(&mut self, flexible: bool) -> Result<Payload, DecodeError> {
        Ok(Payload::Bytes(self.bytes(flexible)?))
    }

    /// Reads the records of a response that may be null.
    pub fn nullable_payload(&mut self, flexible: bool) -> Result<Option<Payload>, DecodeError> {
        Ok(self.nullable_bytes(flexible)?.map(Payload::Bytes))
    }

    /// Reads an array that must not be null. `minimum` is the smallest size of an element in bytes.
    pub fn array<T>(
        &mut self,
        flexible: bool,
        minimum: usize,
        element: impl FnMut(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<Vec<T>, DecodeError> {
        self.nullable_array(flexible, minimum, element)?.ok_or(DecodeError::BadLength(-1))
    }

    /// Reads an array that may be null.
    pub fn nullable_array<T>(
        &mut self,
        flexible: bool,
        minimum: usize,
        mut element: impl FnMut(&mut Self) -> Result<T, DecodeError>,
    ) -> Result<Option<Vec<T>>, DecodeError> {
        let count = if flexible { self.compact_length()? } else { classic_length(i64::from(self.i32()?))? };
        let Some(count) = count else { return Ok(None) };
        let most = self.left.len().checked_div(minimum.max(1)).unwrap_or(0);
        if count > most {
            return Err(DecodeError::TooManyElements { count, left: self.left.len(), most });
        }
        self.charge(count.saturating_mul(size_of::<T>()))?;
        let mut elements = Vec::with_capacity(count);
        for _ in 0..count {
            elements.push(element(self)?);
        }
        Ok(Some(elements))
    }

    /// Starts to read a section of tagged fields.
    pub fn tags(&mut self) -> Result<TagReader, DecodeError> {
        let count = self.uvarint()?;
        if count > MAX_TAGS { Err(DecodeError::BadTag { tag: count }) } else { Ok(TagReader { count, before: None }) }
    }

    /// Skips the remaining bytes, for example of an unknown tag.
    pub fn skip_rest(&mut self) {
        self.left.clear();
    }

    fn need(&self, wanted: usize) -> Result<(), DecodeError> {
        if self.left.len() < wanted { Err(DecodeError::Short { wanted, left: self.left.len() }) } else { Ok(()) }
    }

    fn byte(&mut self) -> Result<u8, DecodeError> {
        self.need(1)?;
        Ok(self.left.get_u8())
    }

    fn take(&mut self, length: usize) -> Result<BytesMut, DecodeError> {
        self.need(length)?;
        Ok(self.left.split_to(length))
    }

    /// Reads a compact length, which is encoded as length plus one. Returns `None` for null.
    fn compact_length(&mut self) -> Result<Option<usize>, DecodeError> {
        let length = self.uvarint()?;
        let length = usize::try_from(length).map_err(|_| DecodeError::BadLength(i64::from(length)))?;
        Ok(length.checked_sub(1))
    }

    fn charge(&mut self, bytes: usize) -> Result<(), DecodeError> {
        self.budget = self.budget.checked_sub(bytes).ok_or(DecodeError::OverBudget(self.limit))?;
        Ok(())
    }
}

fn classic_length(length: i64) -> Result<Option<usize>, DecodeError> {
    match length {
        -1 => Ok(None),
        _ => usize::try_from(length).map(Some).map_err(|_| DecodeError::BadLength(length)),
    }
}

/// Rejects a null that this version does not allow. The generated code uses it.
pub(crate) fn not_null<T>(value: Option<T>, allowed: bool) -> Result<Option<T>, DecodeError> {
    if value.is_none() && !allowed { Err(DecodeError::BadLength(-1)) } else { Ok(value) }
}

/// Reads a section of tagged fields. Tags must ascend, and each field must have exactly the length that it announces.
#[derive(Debug)]
pub struct TagReader {
    count: u32,
    before: Option<u32>,
}

impl TagReader {
    /// Returns the next tag and a reader for its bytes. Return that reader to [`TagReader::done`].
    pub fn next(&mut self, reader: &mut Reader) -> Result<Option<(u32, Reader)>, DecodeError> {
        let Some(left) = self.count.checked_sub(1) else {
            return Ok(None);
        };
        self.count = left;
        let tag = reader.uvarint()?;
        if self.before.is_some_and(|before| before >= tag) {
            return Err(DecodeError::BadTag { tag });
        }
        self.before = Some(tag);
        let length = reader.uvarint()?;
        let length = usize::try_from(length).map_err(|_| DecodeError::BadLength(i64::from(length)))?;
        let inner = Reader { left: reader.take(length)?, budget: reader.budget, limit: reader.limit };
        Ok(Some((tag, inner)))
    }

    /// Checks that a field was read to its end.
    pub fn done(&mut self, reader: &mut Reader, inner: Reader) -> Result<(), DecodeError> {
        reader.budget = inner.budget;
        inner.finish()
    }
}

/// Writes a message as chunks.
#[derive(Debug)]
pub struct Writer {
    chunks: Vec<Chunk>,
    buffer: BytesMut,
    linked: usize,
}

macro_rules! put {
    ($($(#[$doc:meta])* $name:ident: $type:ty = $put:ident;)*) => {$(
        $(#[$doc])*
        pub fn $name(&mut self, value: $type) {
            self.buffer.$put(value);
        }
    )*};
}

impl Default for Writer {
    fn default() -> Self {
        Self { chunks: Vec::new(), buffer: BytesMut::with_capacity(INITIAL_CAPACITY), linked: 0 }
    }
}

impl Writer {
    /// Creates an empty writer.
    pub fn new() -> Self {
        Self::default()
    }

    put! {
        /// Writes a signed byte.
        i8: i8 = put_i8;
        /// Writes a signed 16-bit integer.
        i16: i16 = put_i16;
        /// Writes an unsigned 16-bit integer.
        u16: u16 = put_u16;
        /// Writes a signed 32-bit integer.
        i32: i32 = put_i32;
        /// Writes an unsigned 32-bit integer.
        u32: u32 = put_u32;
        /// Writes a signed 64-bit integer.
        i64: i64 = put_i64;
        /// Writes a 64-bit floating-point number.
        f64: f64 = put_f64;
    }

    /// Writes a boolean.
    pub fn bool(&mut self, value: bool) {
        self.buffer.put_u8(u8::from(value));
    }

    /// Writes a UUID.
    pub fn uuid(&mut self, value: Uuid) {
        self.buffer.put_u128(value.as_u128());
    }

    /// Writes an unsigned variable-length integer.
    pub fn uvarint(&mut self, mut value: u32) {
        while value >= 0x80 {
            self.buffer.put_u8(value.to_le_bytes()[0] | 0x80);
            value >>= 7;
        }
        self.buffer.put_u8(value.to_le_bytes()[0]);
    }

    /// Writes a string.
    pub fn string(&mut self, value: &str, flexible: bool) -> Result<(), EncodeError> {
        let length = i16::try_from(value.len()).map_err(|_| EncodeError::TooLong { length: value.len() })?;
        if flexible {
            self.compact_length(value.len())?
        } else {
            self.i16(length)
        }
        self.buffer.put_slice(value.as_bytes());
        Ok(())
    }

    /// Writes a null string.
    pub fn null_string(&mut self, flexible: bool) {
        if flexible { self.uvarint(0) } else { self.i16(-1) }
    }

    /// Writes bytes.
    pub fn bytes(&mut self, value: &Bytes, flexible: bool) -> Result<(), EncodeError> {
        self.array_length(value.len(), flexible)?;
        self.link(value);
        Ok(())
    }

    /// Writes the records of a request.
    pub fn records(&mut self, value: &BytesMut, flexible: bool) -> Result<(), EncodeError> {
        self.array_length(value.len(), flexible)?;
        self.buffer.put_slice(value);
        Ok(())
    }

    /// Writes the records of a response.
    pub fn payload(&mut self, value: &Payload, flexible: bool) -> Result<(), EncodeError> {
        self.array_length(value.len(), flexible)?;
        match value {
            Payload::Bytes(bytes) => self.link(bytes),
            Payload::Hole { id, length } => self.push(Chunk::Hole { id: *id, length: *length }),
        }
        Ok(())
    }

    /// Writes null bytes.
    pub fn null_bytes(&mut self, flexible: bool) {
        self.null_array(flexible);
    }

    /// Writes the length of an array or of bytes.
    pub fn array_length(&mut self, length: usize, flexible: bool) -> Result<(), EncodeError> {
        if flexible {
            return self.compact_length(length);
        }
        self.i32(i32::try_from(length).map_err(|_| EncodeError::TooLong { length })?);
        Ok(())
    }

    /// Writes a null array.
    pub fn null_array(&mut self, flexible: bool) {
        if flexible { self.uvarint(0) } else { self.i32(-1) }
    }

    /// Returns the size of the message so far.
    pub fn total_len(&self) -> usize {
        self.linked.saturating_add(self.buffer.len())
    }

    /// Returns the chunks of the message.
    pub fn finish(mut self) -> Vec<Chunk> {
        self.flush();
        self.chunks
    }

    /// Returns the chunks of a frame and writes its length into the first four bytes. Above 2 GiB the length is too
    /// small, so the peer closes the connection.
    pub(crate) fn finish_frame(mut self) -> Vec<Chunk> {
        let length = i32::try_from(self.total_len() - LENGTH_BYTES).unwrap_or(i32::MAX).to_be_bytes();
        if let Some(Chunk::Bytes(first)) = self.chunks.first_mut() {
            let mut start = BytesMut::from(std::mem::take(first));
            start[..LENGTH_BYTES].copy_from_slice(&length);
            *first = start.freeze();
        } else {
            self.buffer[..LENGTH_BYTES].copy_from_slice(&length);
        }
        self.finish()
    }

    /// Returns the message in one buffer, with zeros in place of holes.
    pub fn into_bytes(self) -> Bytes {
        if self.chunks.is_empty() {
            return self.buffer.freeze();
        }
        let mut whole = BytesMut::with_capacity(self.total_len());
        for chunk in self.finish() {
            match chunk {
                Chunk::Bytes(bytes) => whole.put_slice(&bytes),
                Chunk::Hole { length, .. } => whole.put_bytes(0, length),
            }
        }
        whole.freeze()
    }

    fn compact_length(&mut self, length: usize) -> Result<(), EncodeError> {
        let shifted = u32::try_from(length).ok().and_then(|length| length.checked_add(1));
        self.uvarint(shifted.ok_or(EncodeError::TooLong { length })?);
        Ok(())
    }

    fn link(&mut self, bytes: &Bytes) {
        if bytes.len() < MIN_LINKED_BYTES {
            self.buffer.put_slice(bytes);
        } else {
            self.push(Chunk::Bytes(bytes.clone()));
        }
    }

    fn push(&mut self, chunk: Chunk) {
        self.flush();
        self.linked = self.linked.saturating_add(chunk.len());
        self.chunks.push(chunk);
    }

    fn flush(&mut self) {
        if !self.buffer.is_empty() {
            let bytes = self.buffer.split().freeze();
            self.linked = self.linked.saturating_add(bytes.len());
            self.chunks.push(Chunk::Bytes(bytes));
        }
    }
}

/// Collects the tagged fields of a section.
#[derive(Debug, Default)]
pub struct Tags(Vec<(u32, Bytes)>);

impl Tags {
    pub(crate) fn add(
        &mut self,
        tag: u32,
        write: impl FnOnce(&mut Writer) -> Result<(), EncodeError>,
    ) -> Result<(), EncodeError> {
        let mut inner = Writer::new();
        write(&mut inner)?;
        self.0.push((tag, inner.into_bytes()));
        Ok(())
    }

    pub(crate) fn write(self, writer: &mut Writer) {
        writer.uvarint(u32::try_from(self.0.len()).unwrap_or(u32::MAX));
        for (tag, bytes) in self.0 {
            writer.uvarint(tag);
            writer.uvarint(u32::try_from(bytes.len()).unwrap_or(u32::MAX));
            writer.link(&bytes);
        }
    }
}
