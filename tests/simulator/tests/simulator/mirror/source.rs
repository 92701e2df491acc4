//! A model of one partition in Apache Kafka, with its transactions, its cleaner and its leader epochs.

use std::collections::BTreeMap;

use bytes::{Bytes, BytesMut};
use highwater_core::data::mirror::Fetched;
use highwater_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use highwater_protocol::records::batch::{BatchHeader, HEADER_BYTES, PREFIX_BYTES, stamp, stamp_crc};
use highwater_protocol::records::builder::{BatchBuilder, Marker};
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;

/// The time of all records.
const TIMESTAMP: i64 = 1_000;

#[derive(Default)]
pub(super) struct Source {
    pub(super) log_start: i64,
    pub(super) end: i64,
    /// By their first offsets.
    batches: BTreeMap<i64, Bytes>,
    /// The values that were not aborted, by offset, with their producers.
    values: BTreeMap<i64, (i64, String)>,
    /// The first offset of each open transaction, by producer.
    open: BTreeMap<i64, i64>,
    /// The producer, first offset and marker of each aborted transaction.
    aborted: Vec<(i64, i64, i64)>,
    epoch: i32,
    /// Where each earlier epoch has ended.
    epoch_ends: BTreeMap<i32, i64>,
}

impl Source {
    /// Returns a partition whose records below an offset were deleted.
    pub(super) fn starting_at(offset: i64) -> Self {
        Self { log_start: offset, end: offset, epoch: 57, ..Self::default() }
    }

    /// Appends a batch with a record for each word. Its key is the part before `=`.
    pub(super) fn write(&mut self, words: &str) {
        self.write_with(BatchBuilder::new(Compression::None), words, |_| {});
    }

    /// The same in a producer's transaction.
    pub(super) fn write_in(&mut self, producer: i64, words: &str) {
        self.open.entry(producer).or_insert(self.end);
        self.write_with(BatchBuilder::new(Compression::None).producer(producer, 0, 0).transactional(), words, |_| {});
    }

    /// The same for any kind of batch.
    pub(super) fn write_with(&mut self, mut builder: BatchBuilder, words: &str, change: impl FnOnce(&mut BytesMut)) {
        words.split(' ').for_each(|word| builder.push(&Record::new(word.split('=').next(), Some(word), TIMESTAMP)));
        let mut batch = builder.build().unwrap();
        change(&mut batch);
        let producer = header(&batch).producer_id;
        self.values.extend((self.end..).zip(words.split(' ').map(|word| (producer, word.to_owned()))));
        self.append(batch);
    }

    pub(super) fn end_transaction(&mut self, producer: i64, result: Marker) {
        if let Some(first) = self.open.remove(&producer).filter(|_| result == Marker::Abort) {
            self.aborted.push((producer, first, self.end));
            self.values.retain(|offset, (writer, _)| *offset < first || *writer != producer);
        }
        self.append(BatchBuilder::marker(producer, 0, result, 0, TIMESTAMP).unwrap());
    }

    /// The cleaner removes the batch at an offset.
    pub(super) fn remove(&mut self, offset: i64) -> Bytes {
        let batch = self.batches.remove(&offset).unwrap();
        self.values.retain(|at, _| !(offset..header(&batch).next_offset().0).contains(at));
        self.aborted.retain(|(.., marker)| *marker != offset);
        batch
    }

    /// The cleaner removes its records, and keeps its header.
    pub(super) fn empty(&mut self, offset: i64) {
        let mut batch = BytesMut::from(&self.remove(offset)[..HEADER_BYTES]);
        batch[8..12].copy_from_slice(&u32::try_from(HEADER_BYTES - PREFIX_BYTES).unwrap().to_be_bytes());
        batch[HEADER_BYTES - 4..].fill(0);
        stamp_crc(&mut batch);
        self.batches.insert(offset, batch.freeze());
    }

    /// Elects a leader that has the records below an offset.
    pub(super) fn elect(&mut self, end: i64) {
        self.batches.split_off(&end);
        self.values.split_off(&end);
        self.epoch_ends.insert(self.epoch, end);
        (self.epoch, self.end) = (self.epoch + 1, end);
    }

    /// Answers OffsetForLeaderEpoch.
    pub(super) fn epoch_end(&self, epoch: i32) -> (i32, Offset) {
        (epoch, Offset(self.epoch_ends.get(&epoch).copied().unwrap_or(self.end)))
    }

    /// Answers a fetch with `read_committed`, with at most so many batches.
    pub(super) fn fetch(&self, offset: Offset, most: usize, now: i64) -> Fetched {
        let (from, stable) = (offset.0.max(self.log_start), self.last_stable_offset());
        let batches = self.batches.range(..stable).filter(|(_, batch)| header(batch).next_offset().0 > from).take(most);
        let aborted = self.aborted.iter().filter(|(.., marker)| *marker >= from);
        Fetched {
            records: batches.flat_map(|(_, batch)| batch.iter().copied()).collect(),
            aborted: aborted.map(|(producer, first, _)| (*producer, *first)).collect(),
            log_start: Offset(self.log_start),
            last_stable_offset: Offset(stable),
            high_watermark: Offset(self.end),
            asked_at: Timestamp(now),
        }
    }

    pub(super) fn last_stable_offset(&self) -> i64 {
        self.open.values().copied().min().unwrap_or(self.end).max(self.log_start)
    }

    /// Returns what a consumer of committed records gets.
    pub(super) fn committed(&self) -> BTreeMap<i64, String> {
        let values = self.values.range(self.log_start..self.last_stable_offset());
        values.map(|(offset, (_, value))| (*offset, value.clone())).collect()
    }

    fn append(&mut self, mut batch: BytesMut) {
        stamp(&mut batch, Offset(self.end), LeaderEpoch(self.epoch));
        let next = header(&batch).next_offset().0;
        self.batches.insert(std::mem::replace(&mut self.end, next), batch.freeze());
    }
}

fn header(batch: &[u8]) -> BatchHeader {
    BatchHeader::decode(batch).unwrap()
}
