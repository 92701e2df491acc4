//! Where the last batches of a segment begin, so that a read at the end of a log needs neither index nor headers.
//!
//! Invariant: these batches follow each other without other frames in between, and the last one ends the segment.

use std::collections::VecDeque;
use std::ops::Range;

use highwater_protocol::ids::Offset;

use super::SegmentContent;
use crate::entry::Frame;
use crate::limits::TAIL_BATCHES;

/// Where a batch begins or ends.
#[derive(Clone, Copy)]
struct Boundary {
    offset: Offset,
    position: u64,
}

/// The offsets and file positions at which a segment's newest batches begin, oldest first.
#[derive(Default)]
pub(super) struct Tail(VecDeque<Boundary>);

impl SegmentContent {
    /// Notes a frame that is about to be appended.
    pub(crate) fn extend_tail(&mut self, frame: &Frame<'_>) {
        let end = self.end_boundary();
        let starts = &mut self.tail.0;
        if !matches!(frame, Frame::Batch(batch, _) if !batch.is_filler()) {
            return starts.clear();
        }
        if starts.len() == TAIL_BATCHES {
            starts.pop_front();
        }
        starts.push_back(end);
    }

    pub(crate) fn forget_tail(&mut self) {
        self.tail = Tail::default();
    }

    /// Returns where the batches with exactly these offsets are, if they are among the last ones.
    pub(crate) fn find_in_tail(&self, offsets: Range<Offset>) -> Option<Range<u64>> {
        let mut boundaries = self.tail.0.iter().copied().chain([self.end_boundary()]).rev();
        let end = boundaries.find(|boundary| boundary.offset == offsets.end)?;
        let start = boundaries.find(|boundary| boundary.offset == offsets.start)?;
        Some(start.position..end.position)
    }

    fn end_boundary(&self) -> Boundary {
        Boundary { offset: self.next_offset, position: self.end }
    }
}
