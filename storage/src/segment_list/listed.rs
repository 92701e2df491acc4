//! A segment that may be loaded or not, and the cache that unloads those of a store.
//!
//! Invariant: a segment is unloaded only while nobody else holds it. So a file never has two [`Segment`]s.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use highwater_protocol::ids::{Index, Offset};
use parking_lot::Mutex;

use crate::index::budget::RowBudget;
use crate::limits::LISTED_SEGMENT_BYTES;
use crate::open_files::OpenFiles;
use crate::segment::{Outline, Overview, Segment, file_name};

/// How many cached segments are checked for eviction each time one is loaded, so that loading takes constant time.
const SEGMENTS_TO_CHECK: usize = 8;

const _: () = assert!(
    size_of::<ListedSegment>() + 4 * size_of::<usize>() <= LISTED_SEGMENT_BYTES,
    "the estimate includes the counts of its `Arc`, and its place in a list with spare capacity"
);

/// A segment of a log. It stays readable for whoever holds it, also after it was trimmed or compacted.
pub(crate) struct ListedSegment {
    pub(crate) base_offset: Offset,
    pub(crate) first_index: Index,
    home: Arc<Home>,
    /// The loaded segment, or its summary. No thread blocks while it holds this lock.
    form: Mutex<Form>,
}

enum Form {
    Loaded { segment: Arc<Segment>, is_used: bool },
    Unloaded(Outline),
}

/// The state that all segments of one log share, and need in order to be loaded.
pub(super) struct Home {
    pub(super) files: Arc<OpenFiles>,
    pub(super) store: Arc<StoreSegments>,
    pub(super) dir: PathBuf,
}

/// The segments of all logs of a store: their number, their index rows, and the cache of sealed ones.
pub(crate) struct StoreSegments {
    pub(crate) rows: Arc<RowBudget>,
    count: AtomicUsize,
    max_cached: usize,
    /// The eviction order (clock algorithm): a segment that was used since its last check gets a second chance.
    cached: Mutex<VecDeque<Weak<ListedSegment>>>,
}

impl ListedSegment {
    pub(super) fn new(home: &Arc<Home>, segment: Arc<Segment>) -> Arc<Self> {
        home.store.count.fetch_add(1, Ordering::Relaxed);
        Arc::new(Self {
            base_offset: segment.base_offset,
            first_index: segment.first_index,
            home: Arc::clone(home),
            form: Mutex::new(Form::Loaded { segment, is_used: false }),
        })
    }

    /// Returns what is known of the segment, without loading it.
    pub(crate) fn overview(&self) -> Overview {
        let segment = match &*self.form.lock() {
            Form::Unloaded(outline) => return outline.overview(),
            Form::Loaded { segment, .. } => Arc::clone(segment),
        };
        segment.overview()
    }

    /// Returns the segment. It stays loaded while the caller holds it.
    pub(crate) fn load(self: &Arc<Self>) -> Arc<Segment> {
        let mut form = self.form.lock();
        let outline = match &mut *form {
            Form::Unloaded(outline) => outline,
            Form::Loaded { segment, is_used } => {
                *is_used = true;
                return Arc::clone(segment);
            }
        };

        let path = self.home.dir.join(file_name(self.base_offset));
        let segment = Arc::new(outline.load(Arc::clone(&self.home.files), path, self.base_offset, self.first_index));
        *form = Form::Loaded { segment: Arc::clone(&segment), is_used: false };
        drop(form);

        self.allow_unloading();
        segment
    }

    pub(crate) fn if_loaded(&self) -> Option<Arc<Segment>> {
        match &*self.form.lock() {
            Form::Loaded { segment, .. } => Some(Arc::clone(segment)),
            Form::Unloaded(_) => None,
        }
    }

    /// Loads a segment that was removed from its list. Also returns whether another thread still holds it, and so may
    /// read it.
    pub(crate) fn into_loaded(self: Arc<Self>) -> (Arc<Segment>, bool) {
        let segment = self.load();
        // In this order, because a reader may load the segment and then drop its `ListedSegment`.
        let has_readers = Arc::strong_count(&self) > 1 || Arc::strong_count(&segment) > 2;
        (segment, has_readers)
    }

    /// Adds the loaded segment to the cache, which may unload others for it.
    pub(super) fn allow_unloading(self: &Arc<Self>) {
        let store = &self.home.store;
        store.cached.lock().push_back(Arc::downgrade(self));
        for _ in 0..SEGMENTS_TO_CHECK {
            let Some(next) = store.take_excess() else { return };
            if next.upgrade().is_some_and(|listed| !listed.unload_if_idle()) {
                store.cached.lock().push_back(next);
            }
        }
    }

    /// Unloads the segment if it was not used recently. Returns whether it is unloaded now.
    fn unload_if_idle(&self) -> bool {
        let mut form = self.form.lock();
        let Form::Loaded { segment, is_used } = &mut *form else { return true };
        if std::mem::take(is_used) || Arc::strong_count(segment) > 1 {
            return false;
        }
        let Some(outline) = segment.outline() else { return false };

        let loaded = std::mem::replace(&mut *form, Form::Unloaded(outline));
        // Its file is closed and its index unmapped after the lock is released.
        drop(form);
        drop(loaded);
        true
    }
}

impl Drop for ListedSegment {
    fn drop(&mut self) {
        self.home.store.count.fetch_sub(1, Ordering::Relaxed);
    }
}

impl StoreSegments {
    pub(crate) fn new(max_cached: usize, row_bytes: usize) -> Arc<Self> {
        Arc::new(Self { rows: RowBudget::new(row_bytes), count: 0.into(), max_cached, cached: Mutex::default() })
    }

    pub(crate) fn count(&self) -> usize {
        self.count.load(Ordering::Relaxed)
    }

    /// An upper bound for the number of cached segments. It may include deleted ones.
    pub(crate) fn cached_count(&self) -> usize {
        self.cached.lock().len()
    }

    /// Takes the next segment from the cache if that has too many.
    fn take_excess(&self) -> Option<Weak<ListedSegment>> {
        let mut cached = self.cached.lock();
        if cached.len() > self.max_cached { cached.pop_front() } else { None }
    }
}
