//! The segments of one log, of which only those in use are loaded.
//!
//! A node may have millions of sealed segments, and a loaded one takes more than a KiB, a descriptor and a map. So the
//! list has a small [`ListedSegment`] for each, which answers what retention and searches ask of all segments. Whoever
//! reads bytes loads the segment, and a cache of the whole store unloads it later. Neither step touches the disk, so
//! neither can fail.
//!
//! Invariant: the active segment, and every segment with unsynced bytes, is *unsettled*. Those stay loaded, and they are
//! all that a sync has to look at.

mod listed;

use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use highwater_protocol::ids::Offset;

use self::listed::Home;
pub(crate) use self::listed::{ListedSegment, StoreSegments};
use crate::open_files::OpenFiles;
use crate::segment::Segment;

pub(crate) struct SegmentList {
    home: Arc<Home>,
    listed: Vec<Arc<ListedSegment>>,
    /// The sealed segments that still wait for a sync, oldest first, and then the active segment.
    unsettled: Vec<Arc<Segment>>,
}

impl SegmentList {
    /// An empty list for the log in a directory.
    pub(crate) fn new(files: &Arc<OpenFiles>, store: &Arc<StoreSegments>, dir: &Path) -> Self {
        let home = Home { files: Arc::clone(files), store: Arc::clone(store), dir: dir.to_owned() };
        Self { home: Arc::new(home), listed: Vec::new(), unsettled: Vec::new() }
    }

    /// All segments, oldest first.
    pub(crate) fn all(&self) -> &[Arc<ListedSegment>] {
        &self.listed
    }

    /// The segments from the one that contains an offset on, or all if the offset is below the first.
    pub(crate) fn starting_at(&self, offset: Offset) -> &[Arc<ListedSegment>] {
        starting_at(&self.listed, offset)
    }

    pub(crate) fn active(&self) -> Option<&Arc<Segment>> {
        self.unsettled.last()
    }

    /// Returns the segments that must stay loaded: the sealed ones that wait for an fsync, and the active one.
    pub(crate) fn unsettled(&self) -> &[Arc<Segment>] {
        &self.unsettled
    }

    /// Adds a new active segment. The caller has sealed the previous one.
    pub(crate) fn push(&mut self, segment: Arc<Segment>) {
        // Doubling would add 8 bytes to each segment of a long log.
        if self.listed.len() == self.listed.capacity() {
            self.listed.reserve_exact(self.listed.len() / 4 + 1);
        }
        self.listed.push(ListedSegment::new(&self.home, Arc::clone(&segment)));
        self.unsettle(segment);
    }

    /// Makes sealed segments evictable by the cache, once they are synced and have their index file.
    pub(crate) fn settle(&mut self) {
        let sealed = self.unsettled.len().saturating_sub(1);
        let settled = self.unsettled.extract_if(..sealed, |segment| !segment.needs_sync());
        for segment in settled {
            segment.count_rows_in(None);
            let listed = &starting_at(&self.listed, segment.base_offset)[0];
            drop(segment);
            listed.allow_unloading();
        }
        self.unsettled.shrink_to(2 * self.unsettled.len() + 2);
    }

    /// Removes the active segment. The previous one becomes active, but stays sealed until it is truncated.
    pub(crate) fn pop(&mut self) -> Option<Arc<Segment>> {
        self.listed.pop();
        let removed = self.unsettled.pop();
        if let Some(last) = self.listed.last()
            && self.active().is_none_or(|active| active.base_offset != last.base_offset)
        {
            self.unsettle(last.load());
        }
        removed
    }

    /// Removes sealed segments, and returns them.
    pub(crate) fn remove(&mut self, positions: Range<usize>) -> Vec<Arc<ListedSegment>> {
        let removed: Vec<_> = self.listed.drain(positions).collect();
        if let (Some(first), Some(last)) = (removed.first(), removed.last()) {
            self.unsettled.retain(|segment| !(first.base_offset..=last.base_offset).contains(&segment.base_offset));
        }
        if self.listed.len() < self.listed.capacity() / 2 {
            self.listed.shrink_to_fit();
        }
        removed
    }

    /// Replaces a range of the list by one sealed and synced segment.
    pub(crate) fn replace(&mut self, positions: Range<usize>, segment: Arc<Segment>) {
        let listed = ListedSegment::new(&self.home, segment);
        self.listed.insert(positions.end, Arc::clone(&listed));
        self.remove(positions);
        listed.allow_unloading();
    }

    /// Returns the position of a loaded segment in the list, unless it was removed or replaced.
    pub(crate) fn position_of(&self, segment: &Arc<Segment>) -> Option<usize> {
        let position = self.listed.binary_search_by_key(&segment.base_offset, |listed| listed.base_offset).ok()?;
        Arc::ptr_eq(&self.listed[position].if_loaded()?, segment).then_some(position)
    }

    pub(crate) fn clear(&mut self) {
        self.listed = Vec::new();
        self.unsettled = Vec::new();
    }

    fn unsettle(&mut self, segment: Arc<Segment>) {
        segment.count_rows_in(Some(&self.home.store.rows));
        self.unsettled.push(segment);
    }
}

/// The segments from the one that contains an offset on, or all if the offset is below the first.
pub(crate) fn starting_at(segments: &[Arc<ListedSegment>], offset: Offset) -> &[Arc<ListedSegment>] {
    &segments[segments.partition_point(|segment| segment.base_offset <= offset).saturating_sub(1)..]
}
