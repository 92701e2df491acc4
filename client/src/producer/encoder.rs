//! Encodes records straight into the buffer that is written to the socket, so that their bytes are copied once.
//!
//! The layout of a batch is in `highwater_protocol::records`.

use bytes::{Bytes, BytesMut};
use highwater_protocol::records::batch::{BatchHeader, HEADER_BYTES, TRANSACTIONAL, stamp_crc, stamp_producer};
use highwater_protocol::records::compression::{Compression, compress_after_header};
use highwater_protocol::records::layout::write_record;
use highwater_protocol::records::memory::fitted;

use super::accumulator::{BatchSettings, ProducerIdentity};
use crate::buffers::Buffers;
use crate::error::{Error, Kind, Result};
use crate::record::RecordRef;

/// The records of a batch, after space for its header.
#[derive(Debug)]
pub(super) struct BatchEncoder {
    bytes: BytesMut,
    header: BatchHeader,
}

/// The bytes of a batch.
#[derive(Debug)]
pub(super) enum Contents {
    Open(BatchEncoder),
    /// The complete batch: compressed, with its header.
    Sealed(Bytes),
}

impl BatchEncoder {
    pub(super) fn new(mut buffer: BytesMut) -> Self {
        buffer.resize(HEADER_BYTES, 0);
        Self { bytes: buffer, header: BatchHeader::empty(Compression::None) }
    }

    /// Returns the size of the batch before compression.
    pub(super) fn len(&self) -> usize {
        self.bytes.len()
    }

    /// Reserves capacity for `size` more bytes. Doubles the buffer if that stays within `batch_bytes`.
    pub(super) fn reserve(&mut self, size: usize, batch_bytes: usize, buffers: &mut Buffers) {
        let needed = self.bytes.len() + size;
        if needed > self.bytes.capacity() {
            let mut larger = buffers.take(needed.max(batch_bytes.min(2 * self.bytes.capacity())));
            larger.extend_from_slice(&self.bytes);
            self.bytes = larger;
        }
    }

    pub(super) fn push(&mut self, record: &RecordRef<'_>, timestamp: i64) {
        let (offset_delta, timestamp_delta) = self.header.add_record(timestamp);
        write_record(&mut self.bytes, offset_delta, timestamp_delta, record.key, record.value, record.headers);
    }

    /// Compresses the records, and writes the header without producer and CRC.
    fn finish(self, settings: &BatchSettings, buffers: &mut Buffers) -> Result<BytesMut> {
        let mut bytes = match settings.compression {
            Compression::None => self.bytes,
            codec => {
                let records = &self.bytes[HEADER_BYTES..];
                compress_after_header(codec, settings.level, records, &mut |bytes| buffers.take(bytes)).map_err(
                    |error| Error::new(Kind::Corrupt, format!("cannot encode a batch: {error}")).with_source(error),
                )?
            }
        };

        let attributes = settings.compression.number() | if settings.transactional { TRANSACTIONAL } else { 0 };
        BatchHeader { attributes, ..self.header }.write(&mut bytes);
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
        match producer {
            Some((identity, sequence)) => stamp_producer(&mut bytes, identity.id, identity.epoch, sequence),
            None => stamp_crc(&mut bytes),
        }
        Ok(fitted(bytes))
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
        fn batches_equal_those_of_the_builder(records in any_records(), transactional: bool, codec in 0..5usize) {
            let compression = Compression::ALL[codec];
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
