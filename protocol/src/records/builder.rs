//! Builds batches for producers, transaction markers, and recompression.

use bytes::{Bytes, BytesMut};

use super::batch::{Batch, BatchHeader, CONTROL, HEADER_BYTES, RecordsError, TRANSACTIONAL, stamp_crc};
use super::compression::{Compression, Decompressor, compress, compress_from, decompressed_length};
use super::layout::write_record;
pub use super::marker::Marker;
use super::marker::TransactionMarker;
use super::record::Record;

/// Collects records into a batch.
#[derive(Debug)]
pub struct BatchBuilder {
    codec: Compression,
    level: Option<i32>,
    header: BatchHeader,
    records: BytesMut,
}

impl BatchBuilder {
    /// Creates an empty batch without a producer id. Offsets start at 0.
    pub fn new(codec: Compression) -> Self {
        Self { codec, level: None, header: BatchHeader::empty(codec), records: BytesMut::new() }
    }

    /// Sets the compression level.
    pub fn level(mut self, level: i32) -> Self {
        self.level = Some(level);
        self
    }

    /// Sets producer id, epoch and first sequence number of an idempotent producer.
    pub fn producer(mut self, id: i64, epoch: i16, base_sequence: i32) -> Self {
        self.header.producer_id = id;
        self.header.producer_epoch = epoch;
        self.header.base_sequence = base_sequence;
        self
    }

    /// Marks the batch as part of a transaction.
    pub fn transactional(mut self) -> Self {
        self.header.attributes |= TRANSACTIONAL;
        self
    }

    /// Marks the batch as a transaction marker.
    pub(super) fn control(mut self) -> Self {
        self.header.attributes |= CONTROL;
        self
    }

    /// Builds a marker with the fields that Kafka knows.
    pub fn marker(
        id: i64,
        epoch: i16,
        marker: Marker,
        coordinator_epoch: i32,
        timestamp: i64,
    ) -> Result<BytesMut, RecordsError> {
        let marker = TransactionMarker {
            producer_id: id,
            producer_epoch: epoch,
            result: marker,
            coordinator_epoch,
            ended: None,
        };
        marker.to_batch(timestamp)
    }

    /// Builds a batch without records that takes this number of offsets, at least one. Consumers skip it, as they do
    /// what compaction leaves.
    pub fn empty(offsets: i32) -> BytesMut {
        Self::without_records(offsets, -1)
    }

    /// Builds a filler: an empty batch that only occupies this number of offsets in a log, and that readers of the log
    /// leave out.
    pub fn filler(offsets: i32) -> BytesMut {
        Self::without_records(offsets, BatchHeader::FILLER_SEQUENCE)
    }

    fn without_records(offsets: i32, base_sequence: i32) -> BytesMut {
        let header = BatchHeader::empty(Compression::None);
        let last_offset_delta = offsets.saturating_sub(1);
        assemble(BatchHeader { last_offset_delta, base_timestamp: -1, base_sequence, ..header }, &Bytes::new())
    }

    /// Adds a record with the next offset.
    pub fn push(&mut self, record: &Record) {
        let (offset_delta, timestamp_delta) = self.header.add_record(record.timestamp);
        let (key, value) = (record.key.as_deref(), record.value.as_deref());
        write_record(&mut self.records, offset_delta, timestamp_delta, key, value, &record.headers);
    }

    /// Returns the number of records so far.
    pub fn count(&self) -> i32 {
        self.header.count
    }

    /// Returns the size so far, before compression.
    pub fn bytes(&self) -> usize {
        self.records.len().saturating_add(HEADER_BYTES)
    }

    /// Compresses the records and returns the batch.
    pub fn build(self) -> Result<BytesMut, RecordsError> {
        let records = match self.codec {
            Compression::None => self.records.freeze(),
            codec => compress(codec, self.level, &self.records)?,
        };
        Ok(assemble(self.header, &records))
    }
}

/// Compresses a batch with another codec. Offsets, timestamps and producer fields stay the same.
///
/// Fails if the records exceed `inflated` bytes when decompressed, or `packed` bytes when compressed again. Only one
/// decompressed block is in memory at a time.
pub fn recompress(
    batch: &Batch,
    codec: Compression,
    level: Option<i32>,
    inflated: usize,
    packed: usize,
) -> Result<BytesMut, RecordsError> {
    let payload = batch.payload();
    let from = batch.header.compression()?;
    // Decompress twice, once to count: that is cheap compared with compressing, and a codec that knows the length uses
    // less memory.
    let length = decompressed_length(from, &payload, inflated)?;
    let records = compress_from(codec, level, Decompressor::new(from, &payload, inflated)?, length, packed)?;
    let mut header = batch.header;
    header.attributes = (header.attributes & !7) | codec.number();
    Ok(assemble(header, &records))
}

pub(super) fn assemble(header: BatchHeader, records: &Bytes) -> BytesMut {
    let mut out = BytesMut::with_capacity(HEADER_BYTES.saturating_add(records.len()));
    out.resize(HEADER_BYTES, 0);
    out.extend_from_slice(records);
    header.write(&mut out);
    stamp_crc(&mut out);
    out
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::batch::validate;
    use crate::records::record::{Header, records};
    use crate::testing::Chance;

    fn drawn(chance: &mut Chance, count: u64) -> Vec<Record> {
        let text =
            |chance: &mut Chance| Bytes::from((0..chance.below(40)).map(|_| chance.bits() as u8).collect::<Vec<_>>());
        (0..count)
            .map(|offset| Record {
                offset: i64::try_from(offset).expect("small"),
                timestamp: i64::try_from(chance.below(1 << 40)).expect("small"),
                key: (chance.below(3) > 0).then(|| text(chance)),
                value: (chance.below(3) > 0).then(|| text(chance)),
                headers: (0..chance.below(3))
                    .map(|_| Header {
                        key: Bytes::from_static(b"same"),
                        value: (chance.below(2) > 0).then(|| text(chance)),
                    })
                    .collect(),
            })
            .collect()
    }

    fn read(bytes: BytesMut) -> Vec<Record> {
        validate(&bytes).expect("valid");
        let batch = Batch::split_off(&mut bytes.freeze()).expect("one batch");
        records(&batch, 1 << 20).expect("inflates").collect::<Result<_, _>>().expect("decodes")
    }

    #[test]
    fn records_survive_every_codec_and_recompression() {
        let mut chance = Chance::new(3);
        for round in 0..100 {
            let count = 1 + chance.below(20);
            let wanted = drawn(&mut chance, count);
            for codec in Compression::ALL {
                let mut builder = BatchBuilder::new(codec).producer(9, 1, 5);
                wanted.iter().for_each(|record| builder.push(record));
                let bytes = builder.build().expect("builds");
                assert_eq!(read(bytes.clone()), wanted, "round {round}, {codec:?}");
                let batch = Batch::split_off(&mut bytes.freeze()).expect("one batch");
                for other in Compression::ALL {
                    let again = recompress(&batch, other, None, 1 << 20, 1 << 20).expect("recompresses");
                    let header = validate(&again).expect("valid");
                    assert_eq!((header.producer_id, header.base_sequence), (9, 5));
                    assert_eq!(read(again), wanted, "{codec:?} to {other:?}");
                }
            }
        }
    }

    #[test]
    fn a_marker_is_a_control_batch() {
        let bytes = BatchBuilder::marker(7, 2, Marker::Commit, 4, 1000).expect("builds");
        let batch = Batch::split_off(&mut bytes.freeze()).expect("one batch");
        assert!(batch.header.is_control() && batch.header.is_transactional());
        let record = records(&batch, 1000).expect("inflates").next().expect("one").expect("decodes");
        assert_eq!(record.key.as_deref(), Some(&[0, 0, 0, 1][..]));
        assert_eq!(record.value.as_deref(), Some(&[0, 0, 0, 0, 0, 4][..]));
    }

    #[test]
    fn noise_behind_a_header_never_panics() {
        let mut chance = Chance::new(4);
        let wanted = drawn(&mut chance, 4);
        let mut builder = BatchBuilder::new(Compression::None);
        wanted.iter().for_each(|record| builder.push(record));
        let good = builder.build().expect("builds");
        for _ in 0..5000 {
            let mut bad = good.clone();
            let place =
                HEADER_BYTES + usize::try_from(chance.below((good.len() - HEADER_BYTES) as u64)).expect("small");
            bad[place] = chance.bits() as u8;
            let batch = Batch::split_off(&mut bad.freeze()).expect("one batch");
            assert!(records(&batch, 1 << 20).expect("not compressed").count() <= 4);
        }
    }
}
