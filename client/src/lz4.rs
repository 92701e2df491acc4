//! The LZ4 frames that Java, librdkafka and this client write, straight from and into the buffers of batches.
//!
//! The protocol crate reads all other frames, and reports what is wrong with a damaged one. Its streams copy each byte
//! three times.

use bytes::{Bytes, BytesMut};
use lz4_flex::block::{compress_into, decompress_into, get_maximum_output_size};

use crate::buffers::{Buffers, fitted};

/// Magic bytes, independent blocks without checksums, blocks of up to 64 KiB, and the checksum of this header.
const HEADER: [u8; 7] = [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82];
const BLOCK_BYTES: usize = 64 << 10;
/// The bit in the length of a block that is not compressed.
const STORED: u32 = 1 << 31;
const END: [u8; 4] = [0; 4];
/// Largest decompressed size per compressed byte.
const MAX_RATIO: usize = 255;

/// Returns `room` zeros, followed by the compressed bytes.
pub(crate) fn compress(bytes: &[u8], room: usize, buffers: &mut Buffers) -> BytesMut {
    let blocks = bytes.chunks(BLOCK_BYTES);
    let max_blocks_bytes: usize = blocks.clone().map(|block| END.len() + get_maximum_output_size(block.len())).sum();
    let mut out = buffers.take(room + HEADER.len() + max_blocks_bytes + END.len());
    out.resize(room, 0);
    out.extend_from_slice(&HEADER);

    for block in blocks {
        let start = out.len() + END.len();
        out.resize(start + get_maximum_output_size(block.len()), 0);
        let (length, flag) = match compress_into(block, &mut out[start..]) {
            Ok(length) if length < block.len() => (length, 0),
            _ => {
                out[start..start + block.len()].copy_from_slice(block);
                (block.len(), STORED)
            }
        };
        out[start - END.len()..start].copy_from_slice(&(length as u32 | flag).to_le_bytes());
        out.truncate(start + length);
    }
    out.extend_from_slice(&END);
    out
}

/// Decompresses a frame. Returns `None` if it has another form, is damaged, or might exceed `limit` bytes.
pub(crate) fn decompress(frame: &[u8], limit: usize, buffers: &mut Buffers) -> Option<Bytes> {
    let blocks = blocks(frame)?;
    let capacity: usize = blocks.iter().map(|(block, _)| max_decompressed_bytes(block)).sum();
    if capacity > limit {
        return None;
    }

    let mut out = buffers.take(capacity);
    for (block, is_stored) in blocks {
        let start = out.len();
        if is_stored {
            out.extend_from_slice(block);
        } else {
            out.resize(start + max_decompressed_bytes(block), 0);
            let length = decompress_into(block, &mut out[start..]).ok()?;
            out.truncate(start + length);
        }
    }
    Some(fitted(out))
}

fn max_decompressed_bytes(block: &[u8]) -> usize {
    BLOCK_BYTES.min(block.len() * MAX_RATIO)
}

/// Returns the blocks of a frame, and for each whether it is stored without compression.
fn blocks(frame: &[u8]) -> Option<Vec<(&[u8], bool)>> {
    let mut left = frame.strip_prefix(&HEADER)?;
    let mut blocks = Vec::new();
    while left != END {
        let (length, rest) = left.split_first_chunk()?;
        let length = u32::from_le_bytes(*length);
        let (block, rest) = rest.split_at_checked((length & !STORED) as usize)?;
        if block.is_empty() || block.len() > BLOCK_BYTES {
            return None;
        }
        blocks.push((block, length & STORED != 0));
        left = rest;
    }
    Some(blocks)
}

#[cfg(test)]
mod tests {
    use highwater_protocol::records::compression::{self, Compression};
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn frames_agree_with_those_of_the_protocol_crate() {
        let mut buffers = Buffers::default();
        for (length, symbols) in [(0, 1), (1, 1), (300, 3), (BLOCK_BYTES, 1), (BLOCK_BYTES + 1, 256), (140_000, 5)] {
            let next = |state: &u64| Some(state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1));
            let random = std::iter::successors(Some(1), next);
            let bytes: Bytes = random.map(|state| ((state >> 40) % symbols) as u8).take(length).collect();
            let ours = compress(&bytes, 3, &mut buffers).freeze().slice(3..);
            assert_eq!(compression::decompress(Compression::Lz4, &ours, length).as_ref(), Ok(&bytes), "{length}");
            let theirs = compression::compress(Compression::Lz4, None, &bytes).expect("compresses");
            assert_eq!(decompress(&theirs, 1 << 20, &mut buffers), Some(bytes), "{length}");
            assert_eq!(decompress(&theirs, length.saturating_sub(1), &mut buffers).is_some(), length == 0);
        }
    }

    proptest! {
        #[test]
        fn a_damaged_frame_is_read_only_as_the_protocol_crate_reads_it(at: prop::sample::Index, byte: u8, cut in 0..6usize) {
            let mut buffers = Buffers::default();
            let mut frame = compress(&b"paid, shipped, ".repeat(9), 0, &mut buffers);
            *at.get_mut(&mut frame) = byte;
            let frame = frame.split_to(frame.len() - cut).freeze();
            if let Some(bytes) = decompress(&frame, 1 << 20, &mut buffers) {
                prop_assert_eq!(compression::decompress(Compression::Lz4, &frame, 1 << 20), Ok(bytes));
            }
        }
    }
}
