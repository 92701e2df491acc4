//! Encodes records straight into the buffer that is written to the socket, so that their bytes are copied once.
//!
//! The layout of a batch is in `highwater_protocol::records`.

use bytes::{BufMut, Bytes, BytesMut};
use highwater_protocol::records::batch::{HEADER_BYTES, MAGIC, PREFIX_BYTES, stamp_crc};
use highwater_protocol::records::compression::{Compression, compress};

use super::accumulator::{BatchSettings, ProducerIdentity};
use crate::buffers::{Buffers, fitted};
use crate::error::{Error, Kind, Result};
use crate::lz4;
use crate::record::RecordRef;

/// The attribute of a batch that is part of a transaction.
const TRANSACTIONAL: i16 = 1 << 4;
/// Where producer id, epoch and sequence number are in the header.
const PRODUCER: std::ops::Range<usize> = 43..57;

/// The records of a batch, after room for its header.
#[derive(Debug)]
pub(super) struct BatchEncoder {
    bytes: BytesMut,
    count: i32,
    base_timestamp: i64,
    max_timestamp: i64,
}

/// The bytes of a batch.
#[derive(Debug)]
pub(super) enum Contents {
    Open(BatchEncoder),
    /// Compressed, with a header.
    Sealed(Bytes),
}

impl BatchEncoder {
    pub(super) fn new(mut buffer: BytesMut) -> Self {
        buffer.resize(HEADER_BYTES, 0);
        Self { bytes: buffer, count: 0, base_timestamp: 0, max_timestamp: -1 }
    }

    /// Returns the size of the batch before compression.
    pub(super) fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Makes room for `size` more bytes. Doubles the buffer if that stays within `batch_bytes`.
    pub(super) fn reserve(&mut self, size: usize, batch_bytes: usize, buffers: &mut Buffers) {
        let needed = self.bytes.len() + size;
        if needed > self.bytes.capacity() {
            let mut larger = buffers.take(needed.max(batch_bytes.min(2 * self.bytes.capacity())));
            larger.extend_from_slice(&self.bytes);
            self.bytes = larger;
        }
    }

    pub(super) fn push(&mut self, record: &RecordRef<'_>, timestamp: i64) {
        if self.count == 0 {
            self.base_timestamp = timestamp;
        }
        self.max_timestamp = self.max_timestamp.max(timestamp);
        let timestamp_delta = zigzag(timestamp.saturating_sub(self.base_timestamp));
        let offset_delta = zigzag(self.count.into());
        let headers = 2 * record.headers.len() as u64;
        let mut length = 1 + varint_bytes(timestamp_delta) + varint_bytes(offset_delta) + varint_bytes(headers);
        length += field_bytes(record.key) + field_bytes(record.value);
        for header in record.headers {
            length += field_bytes(Some(&header.key)) + field_bytes(header.value.as_deref());
        }
        let out = &mut self.bytes;
        put_varint(out, 2 * length as u64);
        // A record has no attributes.
        out.extend_from_slice(&[0]);
        put_varint(out, timestamp_delta);
        put_varint(out, offset_delta);
        put_field(out, record.key);
        put_field(out, record.value);
        put_varint(out, headers);
        for header in record.headers {
            put_field(out, Some(&header.key));
            put_field(out, header.value.as_deref());
        }
        self.count += 1;
    }

    /// Compresses the records, and writes the header without producer and CRC.
    fn finish(self, settings: &BatchSettings, buffers: &mut Buffers) -> Result<BytesMut> {
        let mut bytes = match settings.compression {
            Compression::None => self.bytes,
            Compression::Lz4 => lz4::compress(&self.bytes[HEADER_BYTES..], HEADER_BYTES, buffers),
            codec => {
                let records = compress(codec, settings.level, &self.bytes[HEADER_BYTES..])
                    .map_err(|error| Error::new(Kind::Corrupt, format!("cannot encode a batch: {error}")))?;
                let mut bytes = buffers.take(HEADER_BYTES + records.len());
                bytes.resize(HEADER_BYTES, 0);
                bytes.extend_from_slice(&records);
                bytes
            }
        };
        let length = i32::try_from(bytes.len() - PREFIX_BYTES).unwrap_or(i32::MAX);
        let base_offset = 0;
        let leader_epoch = -1;
        let crc = 0;
        let mut header = &mut bytes[..HEADER_BYTES];
        header.put_i64(base_offset);
        header.put_i32(length);
        header.put_i32(leader_epoch);
        header.put_i8(MAGIC);
        header.put_u32(crc);
        header.put_i16(settings.compression.number() | if settings.transactional { TRANSACTIONAL } else { 0 });
        header.put_i32(self.count - 1);
        header.put_i64(self.base_timestamp);
        header.put_i64(self.max_timestamp);
        // Without a producer, all its fields are -1.
        header.put_bytes(0xff, PRODUCER.len());
        header.put_i32(self.count);
        Ok(bytes)
    }
}

impl Contents {
    /// Returns the complete batch, with this producer and first sequence number.
    pub(super) fn seal(
        self,
        producer: Option<(ProducerIdentity, i32)>,
        settings: &BatchSettings,
        buffers: &mut Buffers,
    ) -> Result<Bytes> {
        let mut bytes = match self {
            Self::Open(encoder) => encoder.finish(settings, buffers)?,
            Self::Sealed(bytes) => BytesMut::from(bytes),
        };
        if let Some((identity, sequence)) = producer {
            let mut fields = &mut bytes[PRODUCER];
            fields.put_i64(identity.id);
            fields.put_i16(identity.epoch);
            fields.put_i32(sequence);
        }
        stamp_crc(&mut bytes);
        Ok(fitted(bytes))
    }
}

fn zigzag(value: i64) -> u64 {
    (value << 1 ^ value >> 63).cast_unsigned()
}

/// Returns the length of a key or a value, in zigzag encoding. Null is -1.
fn field_length(field: Option<&[u8]>) -> u64 {
    field.map_or(1, |bytes| 2 * bytes.len() as u64)
}

fn field_bytes(field: Option<&[u8]>) -> usize {
    varint_bytes(field_length(field)) + field.map_or(0, <[u8]>::len)
}

fn varint_bytes(value: u64) -> usize {
    (value | 1).ilog2() as usize / 7 + 1
}

#[inline(always)]
fn put_varint(out: &mut BytesMut, mut value: u64) {
    while value >= 0x80 {
        out.extend_from_slice(&[value as u8 | 0x80]);
        value >>= 7;
    }
    out.extend_from_slice(&[value as u8]);
}

#[inline(always)]
fn put_field(out: &mut BytesMut, field: Option<&[u8]>) {
    put_varint(out, field_length(field));
    if let Some(bytes) = field {
        out.extend_from_slice(bytes);
    }
}

#[cfg(test)]
mod tests {
    use highwater_protocol::records::builder::BatchBuilder;
    use proptest::prelude::*;

    use super::*;
    use crate::test_records::any_records;

    proptest! {
        #[test]
        fn batches_equal_those_of_the_protocol_crate(records in any_records(), transactional: bool, is_snappy: bool) {
            let compression = if is_snappy { Compression::Snappy } else { Compression::None };
            let builder = BatchBuilder::new(compression);
            let mut builder = if transactional { builder.transactional().producer(7, 2, 40) } else { builder };
            let (mut encoder, mut buffers) = (BatchEncoder::new(BytesMut::new()), Buffers::default());
            for record in &records {
                builder.push(record);
                let borrowed = RecordRef::from_decoded(record);
                let most = encoder.len() + borrowed.size();
                encoder.reserve(borrowed.size(), 1 << 20, &mut buffers);
                encoder.push(&borrowed, record.timestamp);
                prop_assert!(encoder.len() <= most);
            }
            let settings = BatchSettings { compression, transactional, ..BatchSettings::default() };
            let producer = transactional.then_some((ProducerIdentity { id: 7, epoch: 2 }, 40));
            let ours = Contents::Open(encoder).seal(producer, &settings, &mut buffers).expect("encodes");
            prop_assert_eq!(ours, builder.build().expect("builds"));
        }
    }
}
