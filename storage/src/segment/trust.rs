//! Tracks the *trusted* bytes of a segment: this process wrote or checked them, and the page cache has held them since.
//!
//! A batch with a wrong CRC must not be sent, but checking each batch on each fetch would rule out `sendfile`. So
//! trusted bytes are sent without reading them, and all others are checked first.
//!
//! The kernel does not report that a page was dropped and read again from the device. So trust ends for each range in which
//! a page is found missing, and for all that this process asks the device for. That is enough only because the kernel's own
//! read-ahead is off. Another program may bring pages back unnoticed. Therefore all trust also expires, after two rounds at
//! the latest.

use std::ops::Range;

use super::Segment;
use crate::disk::DiskFile;
use crate::disk::platform::CAN_STOP_READ_AHEAD;
use crate::error::{Context, StorageError};

/// The kernel reads whole pages, which have at most this size.
const LARGEST_PAGE_BYTES: u64 = 64 << 10;

/// Ascending ranges of bytes that do not touch.
#[derive(Default)]
struct Ranges(Vec<(u64, u64)>);

/// The byte ranges of one segment that were recently written or verified, and need no new CRC check.
#[derive(Default)]
pub(crate) struct Trust {
    round: u64,
    /// The ranges that were written or verified in the current round of expiry.
    new: Ranges,
    /// The ranges that were written or verified in the previous round, and expire next.
    old: Ranges,
}

impl Trust {
    /// Adds bytes that were just written or checked.
    pub(crate) fn add(&mut self, round: u64, start: u64, end: u64) {
        self.age(round);
        self.new.add(start, end);
    }

    pub(crate) fn covers(&mut self, round: u64, start: u64, end: u64) -> bool {
        self.age(round);
        self.new.covers(start, end) || self.old.covers(start, end)
    }

    /// Removes a range that may be read from the device again, or was truncated. It has to be verified before it is
    /// sent.
    pub(crate) fn remove(&mut self, start: u64, end: u64) {
        self.new.remove(start, end);
        self.old.remove(start, end);
    }

    fn age(&mut self, round: u64) {
        let passed = round.saturating_sub(self.round);
        if passed > 0 {
            self.old = std::mem::take(&mut self.new);
            self.round = round;
        }
        if passed > 1 {
            self.old = Ranges::default();
        }
    }
}

impl Ranges {
    fn add(&mut self, start: u64, end: u64) {
        if let Some(last) = self.0.last_mut().filter(|last| (last.0..=last.1).contains(&start)) {
            last.1 = last.1.max(end);
            return;
        }

        let mut merged = (start, end);
        self.0.retain(|range| {
            let is_apart = range.1 < merged.0 || range.0 > merged.1;
            if !is_apart {
                merged = (merged.0.min(range.0), merged.1.max(range.1));
            }
            is_apart
        });
        let insert_at = self.0.partition_point(|range| range.0 < merged.0);
        self.0.insert(insert_at, merged);
    }

    fn covers(&self, start: u64, end: u64) -> bool {
        self.0.iter().any(|range| range.0 <= start && end <= range.1)
    }

    fn remove(&mut self, start: u64, end: u64) {
        let first = self.0.partition_point(|range| range.1 <= start);
        let after = self.0.partition_point(|range| range.0 < end);
        if start < end && first < after {
            let rests = [(self.0[first].0, start), (end, self.0[after - 1].1)];
            self.0.splice(first..after, rests.into_iter().filter(|rest| rest.0 < rest.1));
        }
    }
}

impl Segment {
    /// Fills a buffer. All reads of a segment go through here.
    pub(crate) fn fill(&self, file: &dyn DiskFile, buffer: &mut [u8], position: u64) -> Result<usize, StorageError> {
        if self.read_resident(file, buffer, position) {
            return Ok(buffer.len());
        }
        self.files.queue.read(file, buffer, position, &|fetched| self.distrust(fetched)).context("read", &self.path)
    }

    /// Fills a buffer if the bytes are in the page cache. Otherwise marks them as unverified, and returns `false`.
    pub(crate) fn read_resident(&self, file: &dyn DiskFile, buffer: &mut [u8], position: u64) -> bool {
        let is_read = file.read_resident(buffer, position);
        if !is_read {
            self.distrust(position..position + buffer.len() as u64);
        }
        is_read
    }

    /// Marks bytes that were just written or verified as safe to send without a CRC check.
    pub(crate) fn trust(&self, start: u64, end: u64) {
        self.trust.lock().add(self.files().trust_round(), start, end);
    }

    /// Marks bytes as unverified, because they may be read from the device again.
    pub(crate) fn distrust(&self, range: Range<u64>) {
        let end = if CAN_STOP_READ_AHEAD { range.end.next_multiple_of(LARGEST_PAGE_BYTES) } else { u64::MAX };
        self.trust.lock().remove(range.start, end);
    }

    pub(crate) fn is_trusted(&self, start: u64, end: u64) -> bool {
        self.trust.lock().covers(self.files().trust_round(), start, end)
    }

    /// Whether a range is in memory, so that reading it does not wait for the device.
    pub(crate) fn is_resident(&self, file: &dyn DiskFile, position: u64, length: u64) -> bool {
        let is_resident = file.is_resident(position, length);
        if !is_resident {
            self.distrust(position..position + length);
        }
        is_resident
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn adjacent_ranges_are_merged() {
        let mut trust = Trust::default();
        [(0, 10), (20, 30), (10, 20)].into_iter().for_each(|(start, end)| trust.add(0, start, end));
        assert!(trust.covers(0, 5, 25));
        assert!(!trust.covers(0, 25, 31));
    }

    #[test]
    fn missing_bytes_end_the_trust_only_in_themselves() {
        let mut trust = Trust::default();
        trust.add(0, 0, 100);
        trust.add(1, 100, 200);
        trust.remove(50, 120);
        trust.remove(10, 20);
        for byte in 0..200 {
            let is_missing = (10..20).contains(&byte) || (50..120).contains(&byte);
            assert_eq!(trust.covers(1, byte, byte + 1), !is_missing, "byte {byte}");
        }
    }

    #[test]
    fn trust_ends_with_age() {
        let mut trust = Trust::default();
        trust.add(7, 0, 100);
        assert!(trust.covers(8, 0, 100));
        assert!(!trust.covers(9, 0, 100));
        trust.add(9, 0, 100);
        assert!(!trust.covers(11, 0, 100));
    }
}
