//! The dirty bytes of a segment: those that were neither synced nor handed to write-back. They only guide the pace of writing,
//! and no sync relies on them.

use std::ops::Range;
use std::sync::atomic::Ordering;

use super::Segment;
use crate::disk::WriteBack;

impl Segment {
    pub(crate) fn dirty(&self) -> Range<u64> {
        let content = self.content.read();
        self.written_back.load(Ordering::Relaxed).clamp(content.synced, content.end)..content.end
    }

    /// Returns the range of the first dirty bytes, at most `most` of them, and counts them as written back. The caller
    /// has to write them back.
    pub(crate) fn take_dirty(&self, most: u64) -> Range<u64> {
        let dirty = self.dirty();
        let end = dirty.end.min(dirty.start.saturating_add(most));
        self.written_back.store(end, Ordering::Relaxed);
        dirty.start..end
    }

    /// Starts or awaits the write-back of a range. The next [`Self::sync_file`] reports any error.
    pub(crate) fn write_back(&self, step: WriteBack, range: Range<u64>) {
        self.slot.write_back(step, range);
    }
}
