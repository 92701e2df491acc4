//! Writes and reads LZ4 frames, straight from and into the buffers of batches. The streams of `lz4_flex` would copy
//! each byte three times.
//!
//! It reads what Java reads: one frame with independent blocks. Bytes after the frame are ignored.
//!
//! ```text
//! magic (4) | flags | block size | content size (8, optional) | header checksum (1)
//! for each block: length (4) | bytes | checksum (4, optional)
//! end mark (4 zeros) | content checksum (4, optional)
//! ```

use std::hash::Hasher;
use std::io::{Read, Write};

use bytes::{Bytes, BytesMut};
use lz4_flex::block::{compress_into, decompress_into, get_maximum_output_size};
use twox_hash::XxHash32;

use super::batch::RecordsError;
use super::compression::Allocator;
use super::memory::fitted;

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
/// The compression ratio for which the first attempt to decompress a block allocates, with at least 64 KiB. Go's
/// clients announce blocks of 4 MiB for every batch.
const USUAL_RATIO: usize = 16;
const USUAL_BLOCK_BYTES: usize = 64 << 10;
/// What Java, librdkafka and this module write: independent blocks of up to 64 KiB, without checksums and sizes.
const USUAL_HEADER: [u8; 7] = [0x04, 0x22, 0x4d, 0x18, REQUIRED_FLAGS, 0x40, 0x82];
const LENGTH_BYTES: usize = 4;
const END_MARK: [u8; LENGTH_BYTES] = [0; LENGTH_BYTES];

/// Returns the largest size of the frame that [`compress`] writes for this input.
pub(super) fn max_frame_bytes(bytes: &[u8]) -> usize {
    let blocks = bytes.chunks(USUAL_BLOCK_BYTES).map(|block| LENGTH_BYTES + get_maximum_output_size(block.len()));
    USUAL_HEADER.len() + blocks.sum::<usize>() + END_MARK.len()
}

/// Appends a frame with these bytes.
pub(super) fn compress(bytes: &[u8], out: &mut BytesMut) {
    out.extend_from_slice(&USUAL_HEADER);
    for block in bytes.chunks(USUAL_BLOCK_BYTES) {
        compress_block(block, out);
    }
    out.extend_from_slice(&END_MARK);
}

/// Writes a frame with the bytes of a source, of which it holds one block at a time.
pub(super) fn compress_stream<W: Write>(mut source: impl Read, length: usize, mut out: W) -> std::io::Result<W> {
    let mut block = Vec::with_capacity(length.min(USUAL_BLOCK_BYTES));
    let mut compressed = BytesMut::new();
    out.write_all(&USUAL_HEADER)?;
    while source.by_ref().take(USUAL_BLOCK_BYTES as u64).read_to_end(&mut block)? > 0 {
        compress_block(&block, &mut compressed);
        out.write_all(&compressed)?;
        block.clear();
        compressed.clear();
    }
    out.write_all(&END_MARK)?;
    Ok(out)
}

/// Appends a block with its length. A block that does not shrink is stored as it is.
fn compress_block(block: &[u8], out: &mut BytesMut) {
    let start = out.len() + LENGTH_BYTES;
    out.resize(start + get_maximum_output_size(block.len()), 0);
    let (length, flag) = match compress_into(block, &mut out[start..]) {
        Ok(length) if length < block.len() => (length, 0),
        _ => {
            out[start..start + block.len()].copy_from_slice(block);
            (block.len(), STORED)
        }
    };
    out[start - LENGTH_BYTES..start].copy_from_slice(&(length as u32 | flag).to_le_bytes());
    out.truncate(start + length);
}

/// Decompresses a whole frame into one buffer, without a copy.
///
/// Returns `None` if the frame has an unusual header, is damaged, or might exceed `limit` bytes. [`Lz4Reader`] then
/// reads it, or says what is wrong with it.
pub(super) fn decompress_at_once(frame: &[u8], limit: usize, allocate: &mut Allocator<'_>) -> Option<Bytes> {
    if !frame.starts_with(&USUAL_HEADER) {
        return None;
    }

    let mut reader = Lz4Reader::new(frame).ok()?;
    let mut blocks = Vec::new();
    let mut capacity: usize = 0;
    while let Some(block) = reader.split_off_block().ok()? {
        capacity = capacity.saturating_add(reader.max_decompressed_bytes(block.bytes));
        if capacity > limit {
            return None;
        }
        blocks.push(block);
    }

    let mut out = allocate(capacity);
    for Block { bytes, is_stored } in blocks {
        if is_stored {
            out.extend_from_slice(bytes);
        } else {
            let start = out.len();
            out.resize(start + reader.max_decompressed_bytes(bytes), 0);
            let length = decompress_into(bytes, &mut out[start..]).ok()?;
            out.truncate(start + length);
        }
    }
    Some(fitted(out))
}

/// A block within its frame.
struct Block<'a> {
    bytes: &'a [u8],
    /// Whether the bytes are not compressed.
    is_stored: bool,
}

/// Decompresses a frame while it is read, and holds one block at a time.
pub(super) struct Lz4Reader<'a> {
    /// The rest of the LZ4 frame: the blocks that are still compressed, and what follows them.
    left: &'a [u8],
    is_finished: bool,
    max_block_bytes: usize,
    has_block_checksums: bool,
    announced_bytes: Option<u64>,
    content_bytes: u64,
    content_hash: Option<XxHash32>,
    /// The current decompressed block. Its bytes from `given` to `end` are unread.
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

    /// Whether the frame has been read to its end, and other bytes follow it.
    pub(super) fn has_trailing_bytes(&self) -> bool {
        self.is_finished && !self.left.is_empty()
    }

    /// Removes the next block from the frame. Returns `None` at the end mark.
    fn split_off_block(&mut self) -> Result<Option<Block<'a>>, RecordsError> {
        let marked_length = u32::from_le_bytes(take(&mut self.left)?);
        let length = (marked_length & !STORED) as usize;
        if length == 0 {
            return Ok(None);
        }
        if length > self.max_block_bytes {
            return Err(invalid("has a block that is too long"));
        }

        let bytes = self.left.split_off(..length).ok_or_else(incomplete)?;
        if self.has_block_checksums && take(&mut self.left)? != checksum(bytes) {
            return Err(invalid("has a wrong block checksum"));
        }
        Ok(Some(Block { bytes, is_stored: marked_length & STORED != 0 }))
    }

    fn max_decompressed_bytes(&self, block: &[u8]) -> usize {
        self.max_block_bytes.min(block.len() * MAX_RATIO)
    }

    fn next_block(&mut self) -> Result<(), RecordsError> {
        let Some(Block { bytes, is_stored }) = self.split_off_block()? else { return self.finish() };
        self.end = if is_stored { self.copy(bytes) } else { self.decompress(bytes)? };
        self.given = 0;

        self.content_bytes += self.end as u64;
        if let Some(hash) = &mut self.content_hash {
            hash.write(&self.block[..self.end]);
        }
        Ok(())
    }

    /// Decompresses a block, and returns its length.
    fn decompress(&mut self, bytes: &[u8]) -> Result<usize, RecordsError> {
        let most_bytes = self.max_decompressed_bytes(bytes);
        let usual_bytes = most_bytes.min(USUAL_BLOCK_BYTES.max(bytes.len() * USUAL_RATIO));

        let mut length = decompress_into(bytes, self.block_buffer(usual_bytes));
        if length.is_err() && usual_bytes < most_bytes {
            length = decompress_into(bytes, self.block_buffer(most_bytes));
        }
        length.map_err(|error| invalid(&format!("has a damaged block: {error}")))
    }

    fn copy(&mut self, bytes: &[u8]) -> usize {
        self.block_buffer(bytes.len()).copy_from_slice(bytes);
        bytes.len()
    }

    /// Returns a slice of `bytes` bytes to decompress a block into. The underlying buffer grows if necessary, and never
    /// shrinks.
    fn block_buffer(&mut self, bytes: usize) -> &mut [u8] {
        if self.block.len() < bytes {
            self.block = vec![0; bytes];
        }
        &mut self.block[..bytes]
    }

    /// Checks the decompressed content against the size and checksum that the LZ4 frame declares.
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
    use lz4_flex::frame::{BlockSize, FrameDecoder, FrameEncoder, FrameInfo};

    use super::*;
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

    fn read_all(mut reader: impl Read) -> Option<Bytes> {
        let mut content = Vec::new();
        reader.read_to_end(&mut content).ok()?;
        Some(content.into())
    }

    #[test]
    fn both_ways_to_write_give_one_frame_that_the_library_reads() {
        let mut chance = Chance::new(2);
        let block = USUAL_BLOCK_BYTES;
        for (length, symbols) in [(0, 1), (1, 1), (300, 3), (block, 1), (block + 1, 256), (140_000, 5)] {
            let content: Bytes = (0..length).map(|_| chance.below(symbols) as u8).collect();
            let mut frame = BytesMut::new();
            compress(&content, &mut frame);
            assert!(frame.len() <= max_frame_bytes(&content), "{length}");
            assert!(frame == compress_stream(&content[..], length, Vec::new()).expect("compresses"), "{length}");
            assert!(read_all(FrameDecoder::new(&frame[..])).as_ref() == Some(&content), "{length}");

            let at_once = |limit| decompress_at_once(&frame, limit, &mut BytesMut::with_capacity);
            assert!(at_once(1 << 20) == Some(content), "{length}");
            assert_eq!(at_once(length.saturating_sub(1)).is_some(), length == 0);
        }
    }

    #[test]
    fn both_ways_to_read_agree_on_a_damaged_frame() {
        let mut good = BytesMut::new();
        compress(&b"paid, shipped, ".repeat(9), &mut good);
        let mut chance = Chance::new(3);
        for _ in 0..500 {
            let mut frame = good.clone();
            frame[chance.below(good.len() as u64) as usize] = chance.bits() as u8;
            frame.truncate(good.len() - chance.below(6) as usize);
            if let Some(content) = decompress_at_once(&frame, 1 << 20, &mut BytesMut::with_capacity) {
                assert_eq!(read_all(Lz4Reader::new(&frame).expect("a header")), Some(content), "{frame:?}");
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
