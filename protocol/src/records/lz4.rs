//! Decompresses an LZ4 frame block by block, straight from the bytes of its batch.
//!
//! It reads what Java reads: one frame with independent blocks. Bytes after the frame are ignored.
//!
//! ```text
//! magic (4) | flags | block size | content size (8, optional) | header checksum (1)
//! for each block: length (4) | bytes | checksum (4, optional)
//! end mark (4 zeros) | content checksum (4, optional)
//! ```

use std::hash::Hasher;
use std::io::Read;

use lz4_flex::block::decompress_into;
use twox_hash::XxHash32;

use super::batch::RecordsError;

const MAGIC: [u8; 4] = [0x04, 0x22, 0x4d, 0x18];
/// The flags that every frame needs: version 1, and independent blocks.
const REQUIRED_FLAGS: u8 = 0x60;
const BLOCK_CHECKSUMS: u8 = 0x10;
const CONTENT_SIZE: u8 = 0x08;
const CONTENT_CHECKSUM: u8 = 0x04;
/// The bit in the length of a block that is not compressed.
const STORED: u32 = 1 << 31;
/// Largest decompressed size per compressed byte.
const MAX_RATIO: usize = 255;
/// Go's clients announce blocks of 4 MiB for every batch. The first attempt has room for this ratio, or for 64 KiB.
const USUAL_RATIO: usize = 16;
const USUAL_BLOCK_BYTES: usize = 64 << 10;

pub(super) struct Lz4Reader<'a> {
    /// The blocks that are still compressed, and what follows them.
    left: &'a [u8],
    is_finished: bool,
    max_block_bytes: usize,
    has_block_checksums: bool,
    announced_bytes: Option<u64>,
    content_bytes: u64,
    content_hash: Option<XxHash32>,
    /// The current block. Its bytes from `given` to `end` are unread.
    block: Vec<u8>,
    given: usize,
    end: usize,
}

impl<'a> Lz4Reader<'a> {
    /// Checks the header of a frame.
    pub(super) fn new(frame: &'a [u8]) -> Result<Self, RecordsError> {
        let unsupported = || invalid("is missing, or has no independent blocks");
        let descriptor = frame.strip_prefix(&MAGIC).ok_or_else(unsupported)?;
        let mut left = descriptor;
        let [flags, block_size] = take(&mut left)?;
        let has_known_flags = flags & !(BLOCK_CHECKSUMS | CONTENT_SIZE | CONTENT_CHECKSUM) == REQUIRED_FLAGS;
        if !has_known_flags || !matches!(block_size, 0x40 | 0x50 | 0x60 | 0x70) {
            return Err(unsupported());
        }

        let announced_bytes = if flags & CONTENT_SIZE == 0 { None } else { Some(u64::from_le_bytes(take(&mut left)?)) };
        let [_, computed, ..] = checksum(&descriptor[..descriptor.len() - left.len()]);
        if take(&mut left)? != [computed] {
            return Err(invalid("has a wrong header checksum"));
        }

        Ok(Self {
            left,
            is_finished: false,
            max_block_bytes: 1 << (8 + 2 * (block_size >> 4)),
            has_block_checksums: flags & BLOCK_CHECKSUMS != 0,
            announced_bytes,
            content_bytes: 0,
            content_hash: (flags & CONTENT_CHECKSUM != 0).then(|| XxHash32::with_seed(0)),
            block: Vec::new(),
            given: 0,
            end: 0,
        })
    }

    fn next_block(&mut self) -> Result<(), RecordsError> {
        let marked_length = u32::from_le_bytes(take(&mut self.left)?);
        let length = (marked_length & !STORED) as usize;
        if length == 0 {
            return self.finish();
        }
        if length > self.max_block_bytes {
            return Err(invalid("has a block that is too long"));
        }

        let bytes = self.left.split_off(..length).ok_or_else(incomplete)?;
        if self.has_block_checksums && take(&mut self.left)? != checksum(bytes) {
            return Err(invalid("has a wrong block checksum"));
        }
        self.end = if marked_length & STORED == 0 { self.decompress(bytes)? } else { self.copy(bytes) };
        self.given = 0;

        self.content_bytes += self.end as u64;
        if let Some(hash) = &mut self.content_hash {
            hash.write(&self.block[..self.end]);
        }
        Ok(())
    }

    /// Decompresses a block, and returns its length.
    fn decompress(&mut self, bytes: &[u8]) -> Result<usize, RecordsError> {
        let most_bytes = self.max_block_bytes.min(bytes.len() * MAX_RATIO);
        let usual_bytes = most_bytes.min(USUAL_BLOCK_BYTES.max(bytes.len() * USUAL_RATIO));

        let mut length = decompress_into(bytes, self.room(usual_bytes));
        if length.is_err() && usual_bytes < most_bytes {
            length = decompress_into(bytes, self.room(most_bytes));
        }
        length.map_err(|error| invalid(&format!("has a damaged block: {error}")))
    }

    fn copy(&mut self, bytes: &[u8]) -> usize {
        self.room(bytes.len()).copy_from_slice(bytes);
        bytes.len()
    }

    /// Returns the first bytes of the buffer, which only grows.
    fn room(&mut self, bytes: usize) -> &mut [u8] {
        if self.block.len() < bytes {
            self.block = vec![0; bytes];
        }
        &mut self.block[..bytes]
    }

    /// Checks the content against what the frame says about it.
    fn finish(&mut self) -> Result<(), RecordsError> {
        if self.announced_bytes.is_some_and(|bytes| bytes != self.content_bytes) {
            return Err(invalid("announces a wrong content size"));
        }
        if let Some(hash) = &self.content_hash
            && take(&mut self.left)? != hash.finish_32().to_le_bytes()
        {
            return Err(invalid("has a wrong content checksum"));
        }
        self.is_finished = true;
        Ok(())
    }
}

impl Read for Lz4Reader<'_> {
    fn read(&mut self, to: &mut [u8]) -> std::io::Result<usize> {
        while self.given == self.end && !self.is_finished {
            self.next_block().map_err(std::io::Error::other)?;
        }
        let count = self.block.get(self.given..self.end).unwrap_or_default().read(to)?;
        self.given += count;
        Ok(count)
    }
}

fn take<const BYTES: usize>(left: &mut &[u8]) -> Result<[u8; BYTES], RecordsError> {
    let (bytes, rest) = left.split_first_chunk().ok_or_else(incomplete)?;
    *left = rest;
    Ok(*bytes)
}

fn checksum(bytes: &[u8]) -> [u8; 4] {
    XxHash32::oneshot(0, bytes).to_le_bytes()
}

fn incomplete() -> RecordsError {
    invalid("is incomplete")
}

fn invalid(reason: &str) -> RecordsError {
    RecordsError::Decompression(format!("the LZ4 frame {reason}"))
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use bytes::Bytes;
    use lz4_flex::frame::{BlockSize, FrameEncoder, FrameInfo};

    use crate::records::compression::{Compression, decompress};
    use crate::testing::Chance;

    fn frame(content: &[u8], block_size: BlockSize, is_checked: bool) -> Bytes {
        let info = FrameInfo::new().block_size(block_size).block_checksums(is_checked).content_checksum(is_checked);
        let info = info.content_size(is_checked.then_some(content.len() as u64));
        let mut encoder = FrameEncoder::with_frame_info(info, Vec::new());
        encoder.write_all(content).expect("compresses");
        encoder.finish().expect("compresses").into()
    }

    #[test]
    fn frames_with_any_block_size_and_with_checksums_are_read() {
        let mut chance = Chance::new(1);
        for symbols in [1, 5, 256] {
            let content: Bytes = (0..300_000).map(|_| chance.below(symbols) as u8).collect();
            for block_size in [BlockSize::Max64KB, BlockSize::Max256KB, BlockSize::Max1MB, BlockSize::Max4MB] {
                for is_checked in [false, true] {
                    let read = decompress(Compression::Lz4, &frame(&content, block_size, is_checked), 1 << 20);
                    assert!(read.as_ref() == Ok(&content), "{symbols} symbols, {block_size:?}, {is_checked}");
                }
            }
        }
    }

    #[test]
    fn every_cut_and_every_changed_byte_of_a_frame_with_checksums_is_an_error() {
        let good = frame(&b"paid, shipped, ".repeat(9), BlockSize::Max64KB, true);
        for position in 0..good.len() {
            let mut changed = good.to_vec();
            changed[position] ^= 1;
            assert!(decompress(Compression::Lz4, &changed.into(), 1 << 20).is_err(), "byte {position}");
            assert!(decompress(Compression::Lz4, &good.slice(..position), 1 << 20).is_err(), "cut at {position}");
        }
    }
}
