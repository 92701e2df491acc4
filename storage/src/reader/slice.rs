//! The batches that a read has found, and their position in a segment file.

use std::io;
use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use highwater_protocol::ids::{LeaderEpoch, Offset};
use highwater_protocol::records::batch::{Batch, verify_crc};

use crate::disk::DiskFile;
use crate::entry::{Frame, FrameKind, parse};
use crate::error::StorageError;
use crate::index::aborted::AbortedTransaction;
use crate::index::row::InternalFrame;
use crate::limits::LEAST_COLD_READ_BYTES;
use crate::segment::Segment;

/// Consecutive complete batches in one segment. Internal frames between and after them, such as the gaps of compaction,
/// are checked together with them, and left out of everything that a caller gets.
pub struct Slice {
    pub(super) segment: Arc<Segment>,
    pub(super) file: Arc<dyn DiskFile>,
    /// The internal frames between `position` and `end`.
    pub(super) skipped: Vec<InternalFrame>,
    /// The offset of the first record.
    pub first: Offset,
    /// The position in the file at which the batches begin.
    pub position: u64,
    /// The position in the file at which the slice ends.
    pub end: u64,
    /// The length of the batches in bytes.
    pub length: usize,
    /// The offset at which the next read continues.
    pub next: Offset,
    /// For a read of committed records: the aborted transactions of these batches, ordered by first offset.
    pub aborted: Vec<AbortedTransaction>,
}

impl Slice {
    /// The file that contains the batches.
    pub fn file(&self) -> &Arc<dyn DiskFile> {
        &self.file
    }

    /// The ranges of the file that hold batches, in order.
    pub fn ranges(&self) -> impl Iterator<Item = Range<u64>> + Send {
        self.ranges_within(self.position..self.end)
    }

    /// Reads at most `most` bytes of the file from `from` on, and appends the batch bytes among them to `to`, without a
    /// CRC check. Returns where to continue.
    pub fn copy(&self, from: u64, most: usize, to: &mut Vec<u8>) -> io::Result<u64> {
        let end = self.end.min(from + most as u64);
        let start = to.len();
        to.resize(start + (end - from) as usize, 0);
        if self.file.read_at(&mut to[start..], from)? < to.len() - start {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let kept = self.keep_batches(&mut to[start..], from);
        to.truncate(start + kept);
        Ok(end)
    }

    /// Whether the bytes can be sent without reading them: this process wrote or checked them, and they have been in
    /// memory since.
    pub fn is_trusted_and_resident(&self) -> bool {
        self.segment.is_trusted(self.position, self.end)
            && self.segment.is_resident(self.file.as_ref(), self.position, self.end - self.position)
    }

    /// Whether this process wrote or verified the `bytes` after this slice, or the rest of the segment. Does not check
    /// whether they are still cached.
    pub fn is_followed_by_trusted(&self, bytes: usize) -> bool {
        let last = self.segment.content.read().end;
        self.end >= last || self.segment.is_trusted(self.end, last.min(self.end + bytes as u64))
    }

    /// If the slice is not cached, reads it into the page cache together with up to `following` more bytes. A reader of
    /// many slices then pays the disk's latency only once.
    pub fn prefetch(&self, following: usize) {
        let file = self.file.as_ref();
        let step = LEAST_COLD_READ_BYTES;
        let is_missing = |at: &u64| !self.segment.is_resident(file, *at, (self.end - at).min(step as u64));
        if let Some(start) = (self.position..self.end).step_by(step).find(is_missing) {
            let wanted_end = self.segment.content.read().end.clamp(self.end, self.end + following as u64);
            let queue = &self.segment.files().queue;
            let end = wanted_end.min(start + queue.piece_bytes());
            // A hole among cached pages is left to the read of this slice.
            if end > self.end && !self.segment.is_resident(file, self.end, (end - self.end).min(step as u64)) {
                self.segment.distrust(start..end);
                queue.prefetch(file, start..end);
            }
        }
    }

    /// Reads and checks the batches if they are in memory; `None` otherwise.
    pub fn read_resident(&self) -> Option<Result<Bytes, StorageError>> {
        let mut bytes = vec![0; self.span()];
        let is_read = self.segment.read_resident(self.file.as_ref(), &mut bytes, self.position);
        is_read.then(|| self.verified(bytes.into()))
    }

    /// Reads and checks the batches. May wait for the device.
    pub fn read_verified(&self) -> Result<Bytes, StorageError> {
        self.verified(self.segment.read_in(self.file.as_ref(), self.position, self.span())?)
    }

    /// The length of the slice in the file, including internal frames.
    fn span(&self) -> usize {
        (self.end - self.position) as usize
    }

    fn ranges_within(&self, Range { start, end }: Range<u64>) -> impl Iterator<Item = Range<u64>> + Send {
        let before = self.skipped.partition_point(|frame| frame.end() <= start);
        let skipped = self.skipped[before..].iter().take_while(move |frame| frame.position < end);
        let starts = std::iter::once(start).chain(skipped.clone().map(InternalFrame::end));
        let ends = skipped.map(|frame| frame.position).chain([end]);
        starts.zip(ends).map(|(start, end)| start..end).filter(|range| !range.is_empty())
    }

    /// Removes the internal frames from bytes that were read at `position`, by moving the batches to the front. Returns
    /// their length.
    fn keep_batches(&self, bytes: &mut [u8], position: u64) -> usize {
        let mut kept = 0;
        for range in self.ranges_within(position..position + bytes.len() as u64) {
            let range = (range.start - position) as usize..(range.end - position) as usize;
            if range.start > kept {
                bytes.copy_within(range.clone(), kept);
            }
            kept += range.len();
        }
        kept
    }

    fn verified(&self, bytes: Bytes) -> Result<Bytes, StorageError> {
        if bytes.len() < self.span() {
            return Err(StorageError::corrupt(&self.segment.path, self.position, "the segment ends inside a batch"));
        }
        self.verify(&bytes)?;
        self.segment.trust(self.position, self.end);
        if self.skipped.is_empty() {
            return Ok(bytes);
        }
        let mut bytes = Vec::from(bytes);
        let kept = self.keep_batches(&mut bytes, self.position);
        bytes.truncate(kept);
        Ok(bytes.into())
    }

    /// Checks each frame by its CRC. Checks the fields outside the CRC by the previous frame and the segment's terms.
    fn verify(&self, bytes: &Bytes) -> Result<(), StorageError> {
        let mut left = bytes.clone();
        let mut expected = self.first;
        let mut skipped = self.skipped.iter().peekable();
        while !left.is_empty() {
            let position = self.end - left.len() as u64;
            let checked = match skipped.next_if(|frame| frame.position == position) {
                Some(frame) => verify_internal(&left.split_to(left.len().min(frame.length as usize)), expected),
                None => self.verify_batch(&mut left, expected),
            };
            expected = checked.map_err(|reason| StorageError::corrupt(&self.segment.path, position, reason))?;
        }
        match skipped.next() {
            Some(frame) => Err(StorageError::corrupt(&self.segment.path, frame.position, "no frame begins here")),
            None => Ok(()),
        }
    }

    /// Takes a batch off the bytes and checks it. Returns the offset after it.
    fn verify_batch(&self, left: &mut Bytes, expected: Offset) -> Result<Offset, String> {
        let batch = Batch::split_off(left).map_err(|error| error.to_string())?;
        verify_crc(&batch.bytes).map_err(|error| error.to_string())?;

        let header = batch.header;
        if Offset(header.base_offset) != expected {
            return Err(format!("offset {} instead of {}", header.base_offset, expected.0));
        }
        let epoch = self.segment.content.read().terms.at_offset(expected);
        if epoch != Some(LeaderEpoch(header.leader_epoch)) {
            return Err(format!("term {} instead of {}", header.leader_epoch, epoch.unwrap_or_default().0));
        }
        Ok(header.next_offset())
    }
}

/// Checks an internal frame or a filler. Returns the offset after it.
fn verify_internal(bytes: &[u8], expected: Offset) -> Result<Offset, String> {
    match parse(bytes).map_err(|error| error.to_string())? {
        Frame::Internal { kind: FrameKind::Gap, next_offset, .. } if next_offset >= expected => Ok(next_offset),
        Frame::Internal { next_offset, .. } if next_offset == expected => Ok(next_offset),
        Frame::Internal { next_offset, .. } => Err(format!("offset {} instead of {}", next_offset.0, expected.0)),
        Frame::Batch(batch, _) if batch.is_filler() && batch.base_offset == expected.0 => Ok(batch.next_offset()),
        Frame::Batch(..) => Err("a batch instead of an internal entry".to_owned()),
    }
}
