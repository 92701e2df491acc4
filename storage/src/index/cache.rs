//! The cache of open segment indexes.
//!
//! An open index takes a memory map, or else a file descriptor, or heap memory if it had to be rebuilt, and a store may
//! have too many segments to keep all open. So each index counts as a share of one limit, and the clock algorithm
//! evicts those that were not used recently.
//!
//! Invariant: only an index that can be loaded again is evicted. One whose file is about to be deleted is pinned.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use super::file::IndexFile;
use super::pages::{PAGE, Pages};
use crate::disk::map::max_maps;
use crate::error::StorageError;
use crate::limits::{INDEX_MAPS, OPEN_INDEXES};

/// A size-limited cache of open segment indexes.
pub(crate) struct IndexCache {
    limit_bytes: usize,
    held: Mutex<Held>,
    has_rebuilt: AtomicBool,
}

#[derive(Default)]
struct Held {
    bytes: usize,
    /// The eviction order (clock algorithm): an index that was used since its last check gets a second chance.
    queue: VecDeque<Entry>,
}

struct Entry {
    slot: Weak<IndexSlot>,
    index: Weak<IndexFile>,
    bytes: usize,
}

/// A cache slot that holds a segment's index while it is in use. The index is unmapped when the segment is dropped, so
/// that a deleted file frees its space.
#[derive(Default)]
pub(crate) struct IndexSlot {
    index: Mutex<Option<Arc<IndexFile>>>,
    is_used: AtomicBool,
    is_pinned: AtomicBool,
}

impl IndexSlot {
    /// Forgets the index.
    pub(crate) fn clear(&self) {
        *self.index.lock() = None;
        self.is_pinned.store(false, Ordering::Relaxed);
    }

    /// Keeps the index until [`Self::clear`], because its file is about to lose its name.
    pub(crate) fn pin(&self) {
        self.is_pinned.store(true, Ordering::Relaxed);
    }

    /// Whether the slot holds an index that was rebuilt and is not in a file yet.
    pub(crate) fn is_rebuilt(&self) -> bool {
        self.index.lock().as_ref().is_some_and(|index| index.is_rebuilt())
    }
}

impl IndexCache {
    pub(crate) fn new(limit_bytes: usize) -> Self {
        Self { limit_bytes, held: Mutex::default(), has_rebuilt: AtomicBool::new(false) }
    }

    /// Returns the index of a slot. Loads it if the slot has none, or one that `is_usable` rejects.
    pub(crate) fn get(
        &self,
        slot: &Arc<IndexSlot>,
        is_usable: impl FnOnce(&IndexFile) -> bool,
        load: impl FnOnce() -> Result<IndexFile, StorageError>,
    ) -> Result<Arc<IndexFile>, StorageError> {
        slot.is_used.store(true, Ordering::Relaxed);
        let mut cached = slot.index.lock();
        if let Some(index) = cached.as_ref().filter(|index| is_usable(index)) {
            return Ok(Arc::clone(index));
        }
        let index = Arc::new(load()?);
        *cached = Some(Arc::clone(&index));
        drop(cached);

        self.has_rebuilt.fetch_or(index.is_rebuilt(), Ordering::AcqRel);
        self.hold(Entry { slot: Arc::downgrade(slot), index: Arc::downgrade(&index), bytes: self.share_of(&index) });
        Ok(index)
    }

    /// Whether an index was rebuilt since the last call.
    pub(crate) fn take_has_rebuilt(&self) -> bool {
        self.has_rebuilt.swap(false, Ordering::AcqRel)
    }

    fn share_of(&self, index: &IndexFile) -> usize {
        let bytes = match index.pages() {
            // The allocator and the stacks of threads need maps, too.
            Pages::Mapped(_) => self.limit_bytes.div_ceil((max_maps() / 4).clamp(1, INDEX_MAPS)),
            Pages::Open(_) => self.limit_bytes.div_ceil(OPEN_INDEXES),
            Pages::Memory(bytes) => bytes.len(),
        };
        bytes.max(PAGE)
    }

    /// Adds an index, and drops others until all fit.
    fn hold(&self, entry: Entry) {
        let mut held = self.held.lock();
        held.bytes += entry.bytes;
        held.queue.push_back(entry);
        let mut passes = held.queue.len() * 2;
        while held.bytes > self.limit_bytes && held.queue.len() > 1 && passes > 0 {
            passes -= 1;
            let Some(next) = held.queue.pop_front() else { return };
            if next.drop_if_idle() {
                held.bytes -= next.bytes;
            } else {
                held.queue.push_back(next);
            }
        }
    }
}

impl Entry {
    /// Evicts the index if it was not used recently. Returns whether this entry no longer counts against the cache's
    /// limit.
    fn drop_if_idle(&self) -> bool {
        let Some(slot) = self.slot.upgrade() else { return true };
        // Another thread may be rebuilding it right now.
        let Some(mut cached) = slot.index.try_lock() else { return false };
        let is_there = cached.as_ref().is_some_and(|index| std::ptr::eq(Arc::as_ptr(index), self.index.as_ptr()));
        if !is_there || slot.is_pinned.load(Ordering::Relaxed) {
            return true;
        }
        if slot.is_used.swap(false, Ordering::Relaxed) {
            return false;
        }
        *cached = None;
        true
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use highwater_protocol::ids::{Index, Offset};

    use super::*;
    use crate::disk::os::OsDisk;
    use crate::index::file::{self, IndexTimestamps, Summary};
    use crate::index::row::SegmentRows;

    fn empty_index() -> bytes::Bytes {
        let summary = Summary {
            bytes: 1,
            first_index: Index(1),
            next_index: Index(2),
            base_offset: Offset(0),
            next_offset: Offset(0),
            timestamps: IndexTimestamps { read_to: 0, max: 0, max_claimed: 0 },
            aborted: 0,
        };
        file::encode(&summary, &SegmentRows::default(), &[])
    }

    fn load() -> Result<IndexFile, StorageError> {
        IndexFile::in_memory(Path::new("index"), empty_index())
    }

    fn slots(count: usize) -> Vec<Arc<IndexSlot>> {
        (0..count).map(|_| Arc::default()).collect()
    }

    fn loaded(slots: &[Arc<IndexSlot>]) -> usize {
        slots.iter().filter(|slot| slot.index.lock().is_some()).count()
    }

    #[test]
    fn cache_stays_within_its_limit() {
        let (cache, slots) = (IndexCache::new(3 * PAGE), slots(20));
        for slot in slots.iter().chain(&slots) {
            cache.get(slot, |_| true, load).expect("loads");
            assert!(loaded(&slots) <= 3);
        }
        cache.get(&slots[19], |_| true, || panic!("the newest index is cached")).expect("is there");
        assert_eq!(loaded(&slots), 3);
    }

    #[test]
    fn indexes_of_deleted_segments_are_dropped_first() {
        let (cache, mut slots) = (IndexCache::new(2 * PAGE), slots(3));
        for slot in &slots[..2] {
            cache.get(slot, |_| true, load).expect("loads");
        }
        slots.remove(1);
        cache.get(&slots[1], |_| true, load).expect("loads");
        assert_eq!(loaded(&slots), 2);
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's safe reads of mapped files")]
    fn maps_and_descriptors_have_limits_whatever_the_memory() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("index");
        std::fs::write(&path, empty_index()).expect("writes");
        let open = || IndexFile::open(&OsDisk, &path);
        for (is_mapped, limit) in [(true, INDEX_MAPS.min(max_maps() / 4)), (false, OPEN_INDEXES)] {
            let load = || if is_mapped { open().map(IndexFile::mapped) } else { open() };
            let (cache, slots) = (IndexCache::new(1 << 40), slots(limit + 10));
            for slot in &slots {
                cache.get(slot, |_| true, load).expect("loads");
            }
            assert!((limit - 1..=limit).contains(&loaded(&slots)), "{} of {limit}", loaded(&slots));
        }
    }
}
