//! Makes an object out of a log, block by block.

use std::ops::Range;

use bytes::Bytes;
use highwater_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use highwater_protocol::records::batch::{Batch, stamp};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::filter::{Filtered, trimmed};

use super::{BlockInfo, Trailer};
use crate::entry::Frame;
use crate::error::{StorageError, if_readable};
use crate::limits::{BLOCK_BYTES, INFLATED_BYTES};
use crate::reader::{Isolation, LogReader, Slice};
use crate::segment::max_timestamp_of;

/// Builds an object for tiered storage from a range of a log below its last stable offset.
pub struct ObjectWriter {
    reader: LogReader,
    /// The offsets of the log that have not been read into the object yet.
    offsets: Range<Offset>,
    log_start: Offset,
    trailer: Trailer,
    /// The offset and the highest timestamp of the object's first batch.
    first: Option<(Offset, Timestamp)>,
}

/// The description of a finished object for tiered storage.
pub struct ObjectSummary {
    /// The offsets from the object's first batch to the end of its last one.
    pub offsets: Range<Offset>,
    /// The highest timestamp of the object's first batch; -1 if that has none.
    pub oldest: Timestamp,
    /// The highest timestamp; -1 if no record has one.
    pub newest: Timestamp,
    /// The total length of the object's blocks.
    pub block_bytes: u64,
    /// The encoded trailer, which follows the blocks.
    pub trailer: Bytes,
    /// The CRC of the trailer, which covers those of the blocks.
    pub crc: u32,
}

impl ObjectWriter {
    /// Begins an object.
    pub fn new(reader: LogReader, offsets: Range<Offset>) -> Self {
        Self { reader, offsets, log_start: Offset(0), trailer: Trailer::default(), first: None }
    }

    /// Leaves out the records of the first batch that are below a log start.
    pub fn trimmed_to(self, log_start: Offset) -> Self {
        Self { log_start, ..self }
    }

    /// Reads and checks the next block, and returns it in two pieces. May wait for the disk. Fails with
    /// [`StorageError::Interrupted`] if the log was trimmed meanwhile.
    pub fn next_block(&mut self) -> Result<Option<[Bytes; 2]>, StorageError> {
        let Range { start, end } = self.offsets;
        let slice = self.reader.read(start, end, BLOCK_BYTES, true, Isolation::ReadCommitted)?;
        if start < end && self.reader.first_offset() > start {
            return Err(StorageError::Interrupted);
        }
        let Some(mut slice) = slice else { return Ok(None) };
        if planted!(OnlyOwnMarkersListed) {
            slice.aborted.retain(|aborted| aborted.marker < end);
        }
        let batches = trim_first(read_past_cache(&slice)?, self.log_start)?;
        let aborted: Bytes = slice.aborted.iter().flat_map(|aborted| aborted.encode()).collect();

        let mut rest = batches.clone();
        let mut next_offset = slice.first;
        let mut newest = Timestamp(-1);
        while let Ok(Batch { header, bytes }) = Batch::split_off(&mut rest) {
            let of_batch = Timestamp(max_timestamp_of(&Frame::Batch(header, &bytes), bytes.len())?.unwrap_or(-1));
            self.first.get_or_insert((slice.first, of_batch));
            next_offset = header.next_offset();
            newest = newest.max(of_batch);
        }

        let mut crc = crc32fast::Hasher::new();
        crc.update(&batches);
        crc.update(&aborted);
        self.trailer.push(BlockInfo {
            next_offset,
            newest,
            position: self.trailer.position(),
            batch_bytes: u32::try_from(batches.len()).expect("a batch has a length of 31 bits"),
            aborted: u32::try_from(slice.aborted.len()).expect("each has a batch here, or is open"),
            crc: crc.finalize(),
        });
        self.offsets.start = slice.next;
        Ok(Some([batches, aborted]))
    }

    /// Ends the object. `None` if compaction has left no batch in its range.
    pub fn finish(self) -> Option<ObjectSummary> {
        let (first, oldest) = self.first?;
        let blocks = self.trailer.blocks_from(first);
        let (trailer, crc) = self.trailer.encode();
        Some(ObjectSummary {
            offsets: first..blocks.last()?.next_offset,
            oldest,
            newest: blocks.iter().map(|block| block.newest).max()?,
            block_bytes: self.trailer.position(),
            trailer,
            crc,
        })
    }
}

/// Removes the records below the log start from the first batch, which keeps its offsets. An unreadable batch stays as
/// the producer sent it.
fn trim_first(batches: Bytes, log_start: Offset) -> Result<Bytes, StorageError> {
    let mut rest = batches.clone();
    let Ok(first) = Batch::split_off(&mut rest) else { return Ok(batches) };
    let left = match if_readable(trimmed(&first, INFLATED_BYTES, log_start))? {
        Some(Filtered::Unchanged) | None => return Ok(batches),
        Some(Filtered::Batch(left)) => left,
        Some(Filtered::Nothing) => {
            let mut empty = BatchBuilder::empty(first.header.last_offset_delta.saturating_add(1));
            stamp(&mut empty, Offset(first.header.base_offset), LeaderEpoch(first.header.leader_epoch));
            empty
        }
    };
    Ok([&left[..], &rest[..]].concat().into())
}

/// Reads a slice, and drops it from the page cache again unless it was cached before.
fn read_past_cache(slice: &Slice) -> Result<Bytes, StorageError> {
    if let Some(read) = slice.read_resident() {
        return read;
    }
    let read = slice.read_verified();
    slice.file().drop_from_cache(slice.position, slice.end - slice.position);
    read
}
