//! Decompresses a long raw snappy block piece by piece. Some clients write a whole batch as one block, and the `snap` crate
//! decodes a block only as a whole.
//!
//! After its length, a block is a series of elements. Each is either literal bytes, or a copy of earlier output. Most
//! encoders copy only from the last 64 KiB, so little of the output has to stay in memory.

use std::io::Read;

use super::batch::RecordsError;
use super::memory::{ReservedMemory, reserve};

/// The least output that is decompressed at a time.
const PIECE_BYTES: usize = 64 * 1024;
/// Maximum length of a copy element in Snappy.
const COPY_BYTES: usize = 64;

pub(super) struct LongBlock<'a> {
    elements: &'a [u8],
    /// The unread bytes of the current Snappy literal.
    literal: &'a [u8],
    /// The most recently decompressed bytes, of which the first `given` have been read.
    output: Vec<u8>,
    given: usize,
    /// The longest backward distance of any copy element in the Snappy block.
    window_bytes: usize,
    piece_bytes: usize,
    _memory: ReservedMemory,
}

enum Element<'a> {
    Literal(&'a [u8]),
    Copy { distance: usize, length: usize },
}

impl<'a> LongBlock<'a> {
    /// Checks all elements of a block that announces `length` bytes.
    pub(super) fn new(block: &'a [u8], length: usize) -> Result<Self, RecordsError> {
        let last_of_length = block.iter().position(|byte| byte & 0x80 == 0).ok_or_else(invalid)?;
        let elements = block.get(last_of_length + 1..).unwrap_or_default();
        let window_bytes = longest_distance(elements, length).ok_or_else(invalid)?;

        // The window is moved once for each piece, so a long window needs long pieces.
        let piece_bytes = PIECE_BYTES.max(window_bytes / 8);
        let capacity = length.min(window_bytes + piece_bytes + COPY_BYTES);
        let memory = reserve(capacity)?;
        let output = Vec::with_capacity(capacity);
        Ok(Self { elements, literal: &[], output, given: 0, window_bytes, piece_bytes, _memory: memory })
    }

    fn decompress_piece(&mut self) {
        self.output.drain(..self.output.len().saturating_sub(self.window_bytes));
        self.given = self.output.len();

        let end = self.given + self.piece_bytes;
        while self.output.len() < end {
            if !self.literal.is_empty() {
                let (piece, rest) = self.literal.split_at(self.literal.len().min(end - self.output.len()));
                self.output.extend_from_slice(piece);
                self.literal = rest;
                continue;
            }
            match next_element(&mut self.elements) {
                Some(Element::Literal(literal)) => self.literal = literal,
                Some(Element::Copy { distance, length }) => self.copy(distance, length),
                None => return,
            }
        }
    }

    /// Appends `length` bytes from `distance` bytes back in the output. A copy that is longer than its distance repeats
    /// its own output.
    fn copy(&mut self, distance: usize, length: usize) {
        let start = self.output.len() - distance;
        let end = self.output.len() + length;
        while self.output.len() < end {
            let count = (self.output.len() - start).min(end - self.output.len());
            self.output.extend_from_within(start..start + count);
        }
    }
}

impl Read for LongBlock<'_> {
    fn read(&mut self, to: &mut [u8]) -> std::io::Result<usize> {
        if self.given == self.output.len() {
            self.decompress_piece();
        }
        let count = self.output.get(self.given..).unwrap_or_default().read(to)?;
        self.given += count;
        Ok(count)
    }
}

/// Returns the longest distance of any copy in a block. `None` unless all elements are valid, and give exactly
/// `expected_bytes`.
fn longest_distance(mut elements: &[u8], expected_bytes: usize) -> Option<usize> {
    let mut bytes: usize = 0;
    let mut longest = 0;
    while !elements.is_empty() {
        let length = match next_element(&mut elements)? {
            Element::Literal(literal) => literal.len(),
            Element::Copy { distance, .. } if distance == 0 || distance > bytes => return None,
            Element::Copy { distance, length } => {
                longest = longest.max(distance);
                length
            }
        };
        bytes = bytes.checked_add(length)?;
    }
    (bytes == expected_bytes).then_some(longest)
}

/// Reads the next literal or copy of a snappy block. The lowest two bits of its first byte are its kind.
fn next_element<'a>(elements: &mut &'a [u8]) -> Option<Element<'a>> {
    let tag = usize::from(*elements.split_off_first()?);
    let upper = tag >> 2;
    match tag & 3 {
        0 => {
            let last = if upper < 60 { upper } else { little_endian(elements, upper - 59)? };
            elements.split_off(..last.checked_add(1)?).map(Element::Literal)
        }
        1 => Some(Element::Copy { distance: (upper >> 3) << 8 | little_endian(elements, 1)?, length: (upper & 7) + 4 }),
        2 => Some(Element::Copy { distance: little_endian(elements, 2)?, length: upper + 1 }),
        _ => Some(Element::Copy { distance: little_endian(elements, 4)?, length: upper + 1 }),
    }
}

fn little_endian(elements: &mut &[u8], bytes: usize) -> Option<usize> {
    let digits = elements.split_off(..bytes)?;
    Some(digits.iter().rev().fold(0, |number, digit| number << 8 | usize::from(*digit)))
}

fn invalid() -> RecordsError {
    RecordsError::Decompression("a snappy block is invalid".to_owned())
}
