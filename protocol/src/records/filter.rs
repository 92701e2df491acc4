//! Rewrites the records of a batch: removes some for compaction and trims, or corrects their offsets.
//!
//! The batch is decompressed twice, to choose records and to copy them. So only the compressed result is in memory.

use std::io::Read;

use bytes::{Buf, BufMut, BytesMut};

use super::batch::{Batch, BatchHeader, RecordsError};
use super::builder::assemble;
use super::compression::compress_from;
use super::layout::{RecordHead, RecordInput};
use super::outline::Outline;
use super::stream::RecordStream;
use crate::ids::Offset;

/// Attribute of a batch whose base timestamp is the time from which its tombstones may be deleted.
const DELETE_HORIZON: i16 = 1 << 6;

/// A batch after filtering.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Filtered {
    /// All records remain.
    Unchanged,
    /// No record remains.
    Nothing,
    /// The batch with the remaining records.
    Batch(BytesMut),
}

/// Returns the time from which the tombstones of a batch may be deleted, if it is set.
pub fn delete_horizon(batch: &Batch) -> Option<i64> {
    (batch.header.attributes & DELETE_HORIZON != 0).then_some(batch.header.base_timestamp)
}

/// A record as compaction sees it.
#[derive(Debug)]
pub struct KeyedRecord<K> {
    /// The offset.
    pub offset: i64,
    /// The sink that has received the record's key, or `None` if the key is null.
    pub key: Option<K>,
    /// Whether the value is null.
    pub is_tombstone: bool,
}

/// Receives a key in pieces, because it may be as long as its batch.
pub trait KeySink: Default {
    /// Adds the next piece.
    fn add(&mut self, piece: &[u8]);
}

impl KeySink for Vec<u8> {
    fn add(&mut self, piece: &[u8]) {
        self.extend_from_slice(piece);
    }
}

/// Calls `visit` for each record until it returns `false`. Fails at a record that [`filtered`] cannot read.
pub fn visit_keys<K: KeySink>(
    header: &BatchHeader,
    payload: &[u8],
    inflated: usize,
    mut visit: impl FnMut(KeyedRecord<K>) -> bool,
) -> Result<(), RecordsError> {
    let mut stream = RecordStream::new(header, payload, inflated)?;
    while let Some(outline) = stream.advance()? {
        if !visit(read_keyed(&mut stream, header, outline)?) {
            break;
        }
    }
    Ok(())
}

/// Removes the records for which `kept` returns false.
///
/// The others keep offset, timestamp, producer fields and codec, and the batch still covers its whole offset range. If
/// a tombstone remains and the batch has no delete horizon, it gets `horizon`. Fails if the records exceed `inflated`
/// bytes when decompressed.
pub fn filtered<K: KeySink>(
    batch: &Batch,
    inflated: usize,
    horizon: i64,
    kept: &mut dyn FnMut(&KeyedRecord<K>) -> bool,
) -> Result<Filtered, RecordsError> {
    let attributes = batch.header.attributes | DELETE_HORIZON;
    let mut plain = Selection::new(batch.header);
    let mut with_horizon = Selection::new(BatchHeader { attributes, base_timestamp: horizon, ..batch.header });
    let mut keeps_tombstone = false;

    let payload = batch.payload();
    let mut stream = RecordStream::new(&batch.header, &payload, inflated)?;
    while let Some(outline) = stream.advance()? {
        let start = RecordStart::of(&stream, outline);
        let record = read_keyed(&mut stream, &batch.header, outline)?;
        let stays = kept(&record);
        keeps_tombstone |= stays && record.is_tombstone;
        plain.add(start, stays);
        with_horizon.add(start, stays);
    }
    drop(stream);

    if keeps_tombstone && delete_horizon(batch).is_none() {
        with_horizon.apply(batch, inflated)
    } else {
        plain.apply(batch, inflated)
    }
}

/// Removes the records below `log_start` from a batch. It sets no delete horizon for tombstones, so the result depends
/// only on the batch and the log start.
pub fn trimmed(batch: &Batch, inflated: usize, log_start: Offset) -> Result<Filtered, RecordsError> {
    if batch.header.base_offset >= log_start.0 {
        return Ok(Filtered::Unchanged);
    }
    if batch.header.next_offset() <= log_start {
        return Ok(Filtered::Nothing);
    }

    let mut selection = Selection::new(batch.header);
    let payload = batch.payload();
    let mut stream = RecordStream::new(&batch.header, &payload, inflated)?;
    while let Some(outline) = stream.advance()? {
        selection.add(RecordStart::of(&stream, outline), outline.offset >= log_start.0);
        stream.summary(|_| ())?;
    }
    drop(stream);
    selection.apply(batch, inflated)
}

/// Gives the records of a batch consecutive offsets, whatever offsets they claim. Fails if they exceed `inflated` bytes
/// when decompressed.
pub fn renumbered(batch: &Batch, inflated: usize) -> Result<BytesMut, RecordsError> {
    let mut selection = Selection { renumbers: true, ..Selection::new(batch.header) };
    let payload = batch.payload();
    let mut stream = RecordStream::new(&batch.header, &payload, inflated)?;
    while let Some(outline) = stream.advance()? {
        selection.add(RecordStart::of(&stream, outline), true);
    }
    drop(stream);
    selection.rewrite(batch, inflated)
}

fn read_keyed<K: KeySink>(
    stream: &mut RecordStream<'_>,
    header: &BatchHeader,
    outline: Outline,
) -> Result<KeyedRecord<K>, RecordsError> {
    // Such a record would seem newer or older than those of other batches.
    if !(header.base_offset..header.next_offset().0).contains(&outline.offset) {
        return Err(stream.bad("an offset outside its batch"));
    }
    let mut key = K::default();
    let summary = stream.summary(|piece| key.add(piece))?;
    Ok(KeyedRecord { offset: outline.offset, key: outline.has_key.then_some(key), is_tombstone: !summary.has_value })
}

/// The fields of a record before its key. They are encoded again, and the rest is copied.
#[derive(Clone, Copy)]
struct RecordStart {
    outline: Outline,
    key_length: i64,
    rest_bytes: usize,
}

impl RecordStart {
    fn of(stream: &RecordStream<'_>, outline: Outline) -> Self {
        Self { outline, key_length: stream.key_length(), rest_bytes: stream.record_bytes() }
    }

    /// Returns the head that the record has in a batch with this header.
    fn head(self, header: &BatchHeader) -> RecordHead {
        RecordHead {
            timestamp_delta: self.outline.timestamp.wrapping_sub(header.base_timestamp),
            offset_delta: self.outline.offset.saturating_sub(header.base_offset),
            key_length: self.key_length,
        }
    }
}

/// The records of a batch that survive filtering, and the header of a new batch with only them.
struct Selection {
    header: BatchHeader,
    /// One bit for each record of the old batch, set if the record is kept.
    bits: Vec<u64>,
    old_count: usize,
    /// The size of the records that stay, before compression.
    bytes: usize,
    /// Whether the offset of each record follows from its position.
    renumbers: bool,
}

impl Selection {
    fn new(header: BatchHeader) -> Self {
        Self { header: BatchHeader { count: 0, ..header }, bits: Vec::new(), old_count: 0, bytes: 0, renumbers: false }
    }

    fn add(&mut self, start: RecordStart, stays: bool) {
        let position = self.old_count;
        self.old_count += 1;
        if !stays {
            return;
        }
        self.bits.resize(position / 64 + 1, 0);
        self.bits[position / 64] |= 1 << (position % 64);

        let head = self.new_start(start, position).head(&self.header);
        self.bytes = self.bytes.saturating_add(head.record_size(start.rest_bytes));
        if self.header.count == 0 || start.outline.timestamp > self.header.max_timestamp {
            self.header.max_timestamp = start.outline.timestamp;
        }
        self.header.count += 1;
    }

    /// Returns the re-encoded leading fields of the record at a position of the old batch.
    fn new_start(&self, mut start: RecordStart, position: usize) -> RecordStart {
        if self.renumbers {
            start.outline.offset = self.header.base_offset.saturating_add(position as i64);
        }
        start
    }

    fn contains(&self, position: usize) -> bool {
        self.bits.get(position / 64).is_some_and(|bits| bits & (1 << (position % 64)) != 0)
    }

    fn apply(&self, batch: &Batch, inflated: usize) -> Result<Filtered, RecordsError> {
        if self.header.count == 0 {
            return Ok(Filtered::Nothing);
        }
        if self.header.count == batch.header.count && self.header.attributes == batch.header.attributes {
            return Ok(Filtered::Unchanged);
        }
        self.rewrite(batch, inflated).map(Filtered::Batch)
    }

    fn rewrite(&self, batch: &Batch, inflated: usize) -> Result<BytesMut, RecordsError> {
        let payload = batch.payload();
        let stream = RecordStream::new(&batch.header, &payload, inflated)?;
        let records = SelectedRecords { stream, selection: self, position: 0, start: BytesMut::new() };
        let body = compress_from(self.header.compression()?, None, records, self.bytes, usize::MAX)?;
        Ok(assemble(self.header, &body))
    }
}

/// Yields the encoded records of a selection.
struct SelectedRecords<'a> {
    stream: RecordStream<'a>,
    selection: &'a Selection,
    /// The position of the next record in the old batch.
    position: usize,
    /// The unread bytes of the current record's re-encoded leading fields.
    start: BytesMut,
}

impl SelectedRecords<'_> {
    fn fill(&mut self, mut to: &mut [u8]) -> Result<usize, RecordsError> {
        let capacity = to.len();
        while !to.is_empty() {
            if !self.start.is_empty() {
                let count = self.start.len().min(to.len());
                to.put_slice(&self.start[..count]);
                self.start.advance(count);
            } else if self.stream.record_bytes() > 0 {
                self.stream.visit(self.stream.record_bytes().min(to.len()), |piece| to.put_slice(piece))?;
            } else if !self.advance()? {
                break;
            }
        }
        Ok(capacity - to.len())
    }

    /// Moves to the next record that stays. Returns whether there is one.
    fn advance(&mut self) -> Result<bool, RecordsError> {
        while let Some(outline) = self.stream.advance()? {
            let position = self.position;
            self.position += 1;
            if self.selection.contains(position) {
                let start = self.selection.new_start(RecordStart::of(&self.stream, outline), position);
                start.head(&self.selection.header).write(&mut self.start, start.rest_bytes);
                return Ok(true);
            }
        }
        Ok(false)
    }
}

impl Read for SelectedRecords<'_> {
    fn read(&mut self, to: &mut [u8]) -> std::io::Result<usize> {
        self.fill(to).map_err(std::io::Error::other)
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::ids::LeaderEpoch;
    use crate::records::batch::{stamp, verify_crc};
    use crate::records::builder::BatchBuilder;
    use crate::records::compression::Compression;
    use crate::records::record::{Record, records};

    fn batch(codec: Compression, values: &[Option<&str>]) -> Batch {
        let mut builder = BatchBuilder::new(codec).producer(9, 2, 40);
        for (key, value) in (0..).zip(values) {
            builder.push(&Record::new(Some(&format!("k{key}")), *value, 1_000 + i64::from(key)));
        }
        let mut bytes = builder.build().expect("builds");
        stamp(&mut bytes, Offset(100), LeaderEpoch(3));
        let mut whole = bytes.freeze();
        Batch::split_off(&mut whole).expect("a batch")
    }

    fn again(bytes: BytesMut) -> (Batch, Vec<Record>) {
        let mut bytes: Bytes = bytes.freeze();
        let batch = Batch::split_off(&mut bytes).expect("a batch");
        verify_crc(&batch.bytes).expect("its CRC is right");
        let read = records(&batch, 1 << 20).expect("reads").map(|record| record.expect("reads")).collect();
        (batch, read)
    }

    #[test]
    fn remaining_records_do_not_change() {
        for codec in [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd] {
            let whole = batch(codec, &[Some("a"), Some("b"), Some("c"), Some("d")]);
            let Ok(Filtered::Batch(left)) =
                filtered::<Vec<u8>>(&whole, 1 << 20, 7, &mut |record| record.offset % 2 == 1)
            else {
                panic!("two of four stay");
            };
            let (left, read) = again(left);
            let header = left.header;
            assert_eq!((header.base_offset, header.next_offset(), header.count), (100, Offset(104), 2));
            assert_eq!((header.producer_id, header.producer_epoch, header.base_sequence), (9, 2, 40));
            assert_eq!((header.leader_epoch, header.compression()), (3, Ok(codec)));
            assert_eq!(header.max_timestamp, 1_003);
            let shown: Vec<_> = read.iter().map(|record| (record.offset, record.timestamp)).collect();
            assert_eq!(shown, [(101, 1_001), (103, 1_003)]);
            assert_eq!(delete_horizon(&left), None);
        }
    }

    #[test]
    fn a_batch_may_remain_whole_or_disappear() {
        let whole = batch(Compression::None, &[Some("a"), Some("b")]);
        assert_eq!(filtered::<Vec<u8>>(&whole, 1 << 20, 7, &mut |_| true), Ok(Filtered::Unchanged));
        assert_eq!(filtered::<Vec<u8>>(&whole, 1 << 20, 7, &mut |_| false), Ok(Filtered::Nothing));
    }

    #[test]
    fn a_tombstone_gets_its_delete_horizon_once() {
        let whole = batch(Compression::None, &[Some("a"), None]);
        let Ok(Filtered::Batch(left)) = filtered::<Vec<u8>>(&whole, 1 << 20, 50_000, &mut |_| true) else {
            panic!("a tombstone changes its batch");
        };
        let (left, read) = again(left);
        assert_eq!(delete_horizon(&left), Some(50_000));
        let shown: Vec<_> = read.iter().map(|record| (record.offset, record.timestamp)).collect();
        assert_eq!(shown, [(100, 1_000), (101, 1_001)], "the records' own times stay");
        assert_eq!(filtered::<Vec<u8>>(&left, 1 << 20, 60_000, &mut |_| true), Ok(Filtered::Unchanged));
    }
}
