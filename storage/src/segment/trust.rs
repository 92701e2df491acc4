//! The bytes of a segment that may be sent without reading them: this process wrote or checked them, and the page cache
//! has held them since.
//!
//! The kernel does not report that a page was dropped and read again from the device. So trust ends as soon as a page
//! is found missing: for that page and for everything after it, because the kernel reads ahead. Another program may
//! bring pages back unnoticed. Therefore all trust also expires, after two rounds at the latest.

use super::Segment;
use crate::disk::DiskFile;
use crate::error::{Context, StorageError};

/// Ascending ranges of bytes that do not touch.
#[derive(Default)]
struct Ranges(Vec<(u64, u64)>);

/// The trusted bytes of one segment.
#[derive(Default)]
pub(crate) struct Trust {
    round: u64,
    /// Trusted since the current round began.
    new: Ranges,
    /// Trusted in the previous round.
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

    /// Ends the trust from a position on: a page there was not in memory, or the bytes were removed.
    pub(crate) fn truncate(&mut self, position: u64) {
        self.new.truncate(position);
        self.old.truncate(position);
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
        let mut merged = (start, end);
        self.0.retain(|range| {
            let is_apart = range.1 < merged.0 || range.0 > merged.1;
            if !is_apart {
                merged = (merged.0.min(range.0), merged.1.max(range.1));
            }
            is_apart
        });
        let place = self.0.partition_point(|range| range.0 < merged.0);
        self.0.insert(place, merged);
    }

    fn covers(&self, start: u64, end: u64) -> bool {
        self.0.iter().any(|range| range.0 <= start && end <= range.1)
    }

    fn truncate(&mut self, position: u64) {
        self.0.retain_mut(|range| {
            range.1 = range.1.min(position);
            range.0 < range.1
        });
    }
}

impl Segment {
    /// Fills a buffer. All reads of a segment go through here.
    pub(crate) fn fill(&self, file: &dyn DiskFile, buffer: &mut [u8], position: u64) -> Result<usize, StorageError> {
        if self.read_resident(file, buffer, position) {
            return Ok(buffer.len());
        }
        self.files.queue.read(file, buffer, position).context("read", &self.path)
    }

    /// Fills a buffer if that does not wait for the device. Otherwise ends the trust in those bytes and everything
    /// after them, because the kernel's read-ahead may begin at any time.
    pub(crate) fn read_resident(&self, file: &dyn DiskFile, buffer: &mut [u8], position: u64) -> bool {
        let is_read = file.read_resident(buffer, position);
        if !is_read {
            self.trust.lock().truncate(position);
        }
        is_read
    }

    /// Trusts bytes that were just written or checked.
    pub(crate) fn trust(&self, start: u64, end: u64) {
        self.trust.lock().add(self.files().trust_round(), start, end);
    }

    pub(crate) fn is_trusted(&self, start: u64, end: u64) -> bool {
        self.trust.lock().covers(self.files().trust_round(), start, end)
    }

    /// Whether a range is in memory, so that reading it does not wait for the device.
    pub(crate) fn is_resident(&self, file: &dyn DiskFile, position: u64, length: u64) -> bool {
        let is_resident = file.is_resident(position, length);
        if !is_resident {
            self.trust.lock().truncate(position);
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
    fn missing_page_ends_the_trust_in_everything_after_it() {
        let mut trust = Trust::default();
        trust.add(0, 0, 100);
        trust.add(1, 100, 200);
        trust.truncate(50);
        assert!(trust.covers(1, 0, 50));
        assert!(!trust.covers(1, 0, 51));
        assert!(!trust.covers(1, 150, 160));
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
