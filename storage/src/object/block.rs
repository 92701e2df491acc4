//! A block of an object in memory, with the same lookups by offset and timestamp as a log's reader.

use std::ops::Range;

use bytes::Bytes;
use highwater_protocol::ids::{Offset, Timestamp};
use highwater_protocol::records::batch::{Batch, BatchHeader};

use super::{BlockInfo, ObjectError};
use crate::error::StorageError;
use crate::index::aborted::{ABORTED_BYTES, AbortedTransaction};
use crate::reader::{Isolation, TimedRecord, first_record_in, max_timestamp_among};

/// A block of batches from an object in tiered storage, with its CRC verified.
pub struct Block {
    batches: Bytes,
    bounds: Vec<BatchBounds>,
    aborted: Vec<AbortedTransaction>,
}

/// Where a batch of a block is.
#[derive(Clone, Copy)]
struct BatchBounds {
    /// The batch's first offset.
    first: Offset,
    /// The offset after the batch.
    next: Offset,
    /// The position after the batch, within its block.
    end: u32,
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
        let (entries, _) = bytes.as_chunks::<ABORTED_BYTES>();
        let aborted = entries.iter().filter_map(|entry| AbortedTransaction::decode(entry)).collect();

        let mut bounds = Vec::new();
        let mut position = 0;
        while position < batches.len() {
            let header = BatchHeader::decode(&batches[position..]).map_err(|_| damaged())?;
            position += header.total_bytes().max(1);
            let end = u32::try_from(position).ok().filter(|end| *end <= info.batch_bytes).ok_or_else(damaged)?;
            bounds.push(BatchBounds { first: Offset(header.base_offset), next: header.next_offset(), end });
        }
        Ok(Self { batches, bounds, aborted })
    }

    /// Returns batches from the one that contains `offsets.start`, or else the next one. Further batches follow if they
    /// begin before `offsets.end` and fit into `max_bytes`. `None` if the block ends earlier.
    pub fn slice(&self, offsets: Range<Offset>, max_bytes: usize, isolation: Isolation) -> Option<BlockSlice> {
        let skipped = self.bounds.partition_point(|batch| batch.next <= offsets.start);
        let (before, rest) = self.bounds.split_at(skipped);
        let start = before.last().map_or(0, |batch| batch.end as usize);
        let first = rest.first()?.first;

        let fitting =
            rest.partition_point(|batch| batch.first < offsets.end && batch.end as usize - start <= max_bytes);
        let BatchBounds { next, end, .. } = rest[fitting.max(1) - 1];

        let overlaps = |aborted: &&AbortedTransaction| aborted.marker >= first && aborted.first_offset < next;
        let aborted = match isolation {
            Isolation::ReadCommitted => self.aborted.iter().filter(overlaps).copied().collect(),
            Isolation::ReadUncommitted => Vec::new(),
        };
        Some(BlockSlice { bytes: self.batches.slice(start..end as usize), first, next, aborted })
    }

    /// Returns the first record from an offset on with this timestamp or a later one. May decompress all batches.
    pub fn find_timestamp(&self, at_or_after: Timestamp, from: Offset) -> Result<Option<TimedRecord>, StorageError> {
        self.batches_from(from).find_map(|batch| first_record_in(&batch, at_or_after, from).transpose()).transpose()
    }

    /// Returns the highest timestamp from an offset on. Decompresses the batches.
    pub fn max_timestamp(&self, from: Offset) -> Result<Option<Timestamp>, StorageError> {
        let mut newest = None;
        for batch in self.batches_from(from) {
            newest = newest.max(max_timestamp_among(&batch, from, Offset(i64::MAX))?);
        }
        Ok(newest.map(Timestamp))
    }

    /// Returns the batches from an offset on that consumers of committed records get: no markers, and no aborted ones.
    pub fn committed_batches(&self, from: Offset) -> impl Iterator<Item = Batch> {
        let mut aborted: Vec<_> = self.aborted.iter().collect();
        aborted.sort_unstable_by_key(|transaction| (transaction.producer_id, transaction.first_offset));
        self.batches_from(from).filter(move |batch| !batch.header.is_control() && !is_aborted(&batch.header, &aborted))
    }

    fn batches_from(&self, from: Offset) -> impl Iterator<Item = Batch> + use<> {
        let mut rest = self.batches.clone();
        std::iter::from_fn(move || Batch::split_off(&mut rest).ok())
            .filter(move |batch| batch.header.next_offset() > from)
    }
}

/// Whether a batch belongs to one of these transactions, which are sorted by producer and first offset.
fn is_aborted(header: &BatchHeader, aborted: &[&AbortedTransaction]) -> bool {
    if !header.is_transactional() {
        return false;
    }
    let producer_id = header.producer_id;
    let offset = Offset(header.base_offset);
    let begun = aborted.partition_point(|other| (other.producer_id, other.first_offset) <= (producer_id, offset));
    aborted[..begun].last().is_some_and(|transaction| transaction.contains(producer_id, offset))
}
