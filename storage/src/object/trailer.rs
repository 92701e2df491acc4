//! The end of an object, which lists its blocks.

use std::ops::Range;

use bytes::{Buf, BufMut, Bytes};
use highwater_protocol::ids::{Offset, Timestamp};

use super::ObjectError;
use crate::index::aborted::ABORTED_BYTES;

const VERSION: u8 = 1;
const BLOCK_INFO_BYTES: usize = 28;

/// The index at the end of an object in tiered storage, which lists its blocks in order.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Trailer {
    blocks: Vec<BlockInfo>,
}

/// What a trailer says about a block.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct BlockInfo {
    /// The offset after the block's last batch.
    pub next_offset: Offset,
    /// The highest timestamp of the block's records; -1 if none has one.
    pub newest: Timestamp,
    pub(super) position: u64,
    pub(super) batch_bytes: u32,
    pub(super) aborted: u32,
    pub(super) crc: u32,
}

impl BlockInfo {
    /// Where the block is in its object.
    pub fn range(&self) -> Range<u64> {
        self.position..self.position + u64::from(self.batch_bytes) + u64::from(self.aborted) * ABORTED_BYTES as u64
    }
}

impl Trailer {
    /// Reads a trailer. `crc` is the one that it was written with, so the trailer of another object is rejected, too.
    pub fn decode(bytes: &[u8], crc: u32) -> Result<Self, ObjectError> {
        let damaged = ObjectError::Damaged("its trailer");
        let (checked, stored) = bytes.split_last_chunk::<4>().ok_or(damaged.clone())?;
        if crc32fast::hash(checked) != crc || u32::from_be_bytes(*stored) != crc {
            return Err(damaged);
        }
        let (version, rest) = checked.split_last().ok_or(damaged.clone())?;
        if *version != VERSION {
            return Err(ObjectError::NewerFormat(*version));
        }
        let (infos, _count) = rest.split_last_chunk::<4>().ok_or(damaged)?;

        let mut trailer = Self::default();
        let (infos, _) = infos.as_chunks::<BLOCK_INFO_BYTES>();
        for info in infos {
            let mut info = info.as_slice();
            trailer.push(BlockInfo {
                next_offset: Offset(info.get_i64()),
                newest: Timestamp(info.get_i64()),
                position: trailer.position(),
                batch_bytes: info.get_u32(),
                aborted: info.get_u32(),
                crc: info.get_u32(),
            });
        }
        Ok(trailer)
    }

    /// Returns the blocks from the one that contains `offset`, or from the next one if none contains it.
    pub fn blocks_from(&self, offset: Offset) -> &[BlockInfo] {
        &self.blocks[self.blocks.partition_point(|block| block.next_offset <= offset)..]
    }

    /// The memory that the decoded trailer takes.
    pub fn memory_bytes(&self) -> usize {
        size_of::<Self>() + self.blocks.capacity() * size_of::<BlockInfo>()
    }

    /// Where the next block, or the trailer, begins.
    pub(super) fn position(&self) -> u64 {
        self.blocks.last().map_or(0, |last| last.range().end)
    }

    pub(super) fn push(&mut self, block: BlockInfo) {
        self.blocks.push(block);
    }

    /// Returns the encoded trailer and its CRC.
    pub(super) fn encode(&self) -> (Bytes, u32) {
        let mut bytes = Vec::new();
        for block in &self.blocks {
            bytes.put_i64(block.next_offset.0);
            bytes.put_i64(block.newest.0);
            bytes.put_u32(block.batch_bytes);
            bytes.put_u32(block.aborted);
            bytes.put_u32(block.crc);
        }
        bytes.put_u32(u32::try_from(self.blocks.len()).expect("a segment has fewer batches"));
        bytes.put_u8(VERSION);
        let crc = crc32fast::hash(&bytes);
        bytes.put_u32(crc);
        (bytes.into(), crc)
    }
}
