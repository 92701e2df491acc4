//! A block of an object, in memory: what a log's reader does for segments, it does for its batches.

use std::ops::Range;

use bytes::Bytes;
use highwater_protocol::ids::{Offset, Timestamp};
use highwater_protocol::records::batch::{Batch, BatchHeader};

use super::{BlockInfo, ObjectError};
use crate::index::aborted::{ABORTED_BYTES, AbortedTransaction};
use crate::reader::{Isolation, TimedRecord, first_record_in, max_timestamp_among};

/// A block whose CRC is correct.
pub struct Block {
    batches: Bytes,
    /// For each batch: its first offset, the offset after it, and the position after it.
    ends: Vec<(Offset, Offset, u32)>,
    aborted: Vec<AbortedTransaction>,
}

/// Consecutive batches of a block.
pub struct BlockSlice {
    /// The batches. They keep the whole block in memory.
    pub bytes: Bytes,
    /// The offset of the first record.
    pub first: Offset,
    /// The offset at which the next read continues.
    pub next: Offset,
    /// For a read of committed records: the aborted transactions of these batches, ordered by first offset.
    pub aborted: Vec<AbortedTransaction>,
}

impl Block {
    /// Checks the bytes that a bucket has returned for a block.
    pub fn decode(mut bytes: Bytes, info: &BlockInfo) -> Result<Self, ObjectError> {
        let damaged = || ObjectError::Damaged("a block");
        let Range { start, end } = info.range();
        if bytes.len() as u64 != end - start || crc32fast::hash(&bytes) != info.crc {
            return Err(damaged());
        }
        let batches = bytes.split_to(info.batch_bytes as usize);
        let aborted = bytes.chunks_exact(ABORTED_BYTES).filter_map(AbortedTransaction::decode).collect();

        let mut ends = Vec::new();
        let mut position = 0;
        while position < batches.len() {
            let header = BatchHeader::decode(&batches[position..]).map_err(|_| damaged())?;
            position += header.total_bytes().max(1);
            let end = u32::try_from(position).ok().filter(|end| *end <= info.batch_bytes).ok_or_else(damaged)?;
            ends.push((Offset(header.base_offset), header.next_offset(), end));
        }
        Ok(Self { batches, ends, aborted })
    }

    /// Returns the batch that has the start of `offsets`, or else the next one. It is followed by those that begin before
    /// their end and fit into `max_bytes`. `None` if the block ends earlier.
    pub fn slice(&self, offsets: Range<Offset>, max_bytes: usize, isolation: Isolation) -> Option<BlockSlice> {
        let place = self.ends.partition_point(|(_, next, _)| *next <= offsets.start);
        let start = place.checked_sub(1).map_or(0, |before| self.ends[before].2 as usize);
        let ends = &self.ends[place..];
        let fitting = ends.partition_point(|(base, _, end)| *base < offsets.end && *end as usize - start <= max_bytes);
        let first = ends.first()?.0;
        let (_, next, end) = ends[fitting.max(1) - 1];

        let overlaps = |aborted: &&AbortedTransaction| aborted.marker >= first && aborted.first_offset < next;
        let aborted = match isolation {
            Isolation::ReadCommitted => self.aborted.iter().filter(overlaps).copied().collect(),
            Isolation::ReadUncommitted => Vec::new(),
        };
        Some(BlockSlice { bytes: self.batches.slice(start..end as usize), first, next, aborted })
    }

    /// Returns the first record from an offset on with this timestamp or a later one. May decompress all batches.
    pub fn find_timestamp(&self, at_or_after: Timestamp, from: Offset) -> Option<TimedRecord> {
        self.batches_from(from).find_map(|batch| first_record_in(&batch, at_or_after, from))
    }

    /// Returns the highest timestamp from an offset on. Decompresses the batches.
    pub fn max_timestamp(&self, from: Offset) -> Option<Timestamp> {
        let newest = |batch| max_timestamp_among(&batch, from, Offset(i64::MAX));
        self.batches_from(from).filter_map(newest).max().map(Timestamp)
    }

    /// Returns the batches from an offset on that consumers of committed records get: no markers, and no aborted ones.
    pub fn committed_batches(&self, from: Offset) -> impl Iterator<Item = Batch> {
        let mut aborted: Vec<_> = self.aborted.iter().collect();
        aborted.sort_unstable_by_key(|transaction| (transaction.producer_id, transaction.first_offset));
        self.batches_from(from).filter(move |Batch { header, .. }| {
            let own = (header.producer_id, Offset(header.base_offset));
            let begun = &aborted
                [..aborted.partition_point(|transaction| (transaction.producer_id, transaction.first_offset) <= own)];
            let is_aborted =
                header.is_transactional() && begun.last().is_some_and(|transaction| transaction.contains(own.0, own.1));
            !header.is_control() && !is_aborted
        })
    }

    fn batches_from(&self, from: Offset) -> impl Iterator<Item = Batch> + use<> {
        let mut rest = self.batches.clone();
        std::iter::from_fn(move || Batch::split_off(&mut rest).ok())
            .filter(move |batch| batch.header.next_offset() > from)
    }
}
