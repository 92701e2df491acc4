//! The cache of a store's open segment files.
//!
//! A store may have more segments than the process has file descriptors. So each segment has a [`Slot`] that opens its
//! file on demand, and above a limit the clock algorithm closes files that were not used recently.
//!
//! Invariant: a file with unsynced bytes is fsynced before it is closed, because closing its descriptor would lose a
//! write-back error (safety rule 5). If that fsync fails, the slot keeps the error and returns it on the next use.

mod fd_limit_disk;

use std::collections::VecDeque;
use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use parking_lot::Mutex;

use self::fd_limit_disk::FdLimitDisk;
use crate::disk::{Disk, DiskFile, OpenMode, WriteBack};
use crate::disk_queue::DiskQueue;
use crate::error::{Context, StorageError};
use crate::index::cache::IndexCache;
use crate::parallel::map_in_parallel;

/// How many open files are checked for eviction each time one is opened, so that opening takes constant time.
const SLOTS_TO_CHECK: usize = 8;
/// How many files with unsynced bytes to sync and close at once.
const CLOSED_AT_ONCE: usize = 64;
/// Minimum length of the open-file queue at which closed files are pruned from it. They are pruned each time it
/// doubles.
const LEAST_PRUNED_SLOTS: usize = 256;

/// The open files and indexes of a store.
pub(crate) struct OpenFiles {
    disk: Arc<dyn Disk>,
    files: Arc<SegmentFiles>,
    pub(crate) indexes: IndexCache,
    pub(crate) queue: DiskQueue,
    /// A counter that advances periodically, so that bytes verified earlier are verified again before `sendfile`; see
    /// `segment/trust.rs`.
    trust_round: AtomicU64,
    /// Lower bound for the modification times of files, in ms since 1970. Earlier times are raised to it.
    pub(crate) earliest_file_time: AtomicI64,
}

/// The open segment files.
pub(crate) struct SegmentFiles {
    cache: FileCache<dyn DiskFile>,
    /// Held by the thread that is closing files with unsynced bytes.
    closing: Mutex<()>,
}

/// A size-limited cache of open files, which can be reopened at any time.
struct FileCache<T: ?Sized> {
    limit: AtomicUsize,
    /// The eviction order (clock algorithm): a slot that was used since its last check gets a second chance.
    queue: Mutex<VecDeque<Weak<Slot<T>>>>,
    /// The length of the queue at which it is pruned next.
    prune_at: AtomicUsize,
}

/// A cache slot that holds a file while it is open.
pub(crate) struct Slot<T: ?Sized> {
    open: Mutex<Option<Arc<T>>>,
    is_used: AtomicBool,
    is_dirty: AtomicBool,
    /// A counter that is odd from the beginning of a write until the segment has recorded the new bytes. The file may
    /// be closed only while it is even.
    writes: AtomicU64,
    /// Held during a sync. Of two syncs of one file at once, only one would get the error.
    syncing: Mutex<()>,
    /// The failed sync before the file was closed. Every later use returns this error, so that the log goes offline.
    failure: OnceLock<(io::ErrorKind, String)>,
}

impl OpenFiles {
    pub(crate) fn new(disk: Arc<dyn Disk>, queue: DiskQueue, files: usize, index_bytes: usize) -> Arc<Self> {
        let files = Arc::new(SegmentFiles { cache: FileCache::new(files), closing: Mutex::default() });
        let disk = Arc::new(FdLimitDisk::new(disk, Arc::clone(&files)));
        Arc::new(Self {
            disk,
            files,
            indexes: IndexCache::new(index_bytes),
            queue,
            trust_round: AtomicU64::new(0),
            earliest_file_time: AtomicI64::new(0),
        })
    }

    /// Returns the disk, wrapped so that it closes cached segment files when the process runs out of file descriptors.
    pub(crate) fn disk(&self) -> &Arc<dyn Disk> {
        &self.disk
    }

    pub(crate) fn trust_round(&self) -> u64 {
        self.trust_round.load(Ordering::Relaxed)
    }

    pub(crate) fn begin_trust_round(&self) {
        self.trust_round.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the file of a slot; opens it if needed.
    pub(crate) fn file(&self, slot: &Arc<Slot<dyn DiskFile>>, path: &Path) -> Result<Arc<dyn DiskFile>, StorageError> {
        if let Some((kind, reason)) = slot.failure.get() {
            return Err(io::Error::new(*kind, reason.clone())).context("sync", path);
        }
        let open = || self.disk.open(path, OpenMode::ReadWrite).context("open", path);
        let (file, is_new) = self.files.cache.get(slot, open)?;
        if is_new {
            self.files.enforce_limit(self.disk.as_ref());
        }
        Ok(file)
    }

    /// Puts an open file into a slot.
    pub(crate) fn put_file(&self, slot: &Arc<Slot<dyn DiskFile>>, file: Arc<dyn DiskFile>) {
        self.files.cache.put(slot, file);
        self.files.enforce_limit(self.disk.as_ref());
    }

    /// Sets how many files may stay open. Files above the limit are closed as others are opened.
    pub(crate) fn limit_files(&self, limit: usize) {
        self.files.cache.limit.store(limit, Ordering::Relaxed);
    }

    pub(crate) fn file_count(&self) -> usize {
        self.files.cache.queue.lock().len()
    }

    /// Stops counting the files that their segments have closed.
    pub(crate) fn forget_closed_files(&self) {
        self.files.cache.prune(&mut self.files.cache.queue.lock());
    }

    /// Whether more than three quarters of the limit are open.
    pub(crate) fn is_crowded(&self) -> bool {
        self.files.cache.excess(3, 4) > 0
    }
}

impl SegmentFiles {
    /// Syncs and closes files with unsynced bytes until no more than the limit are open. One thread does this; others
    /// wait for it only if the limit is far exceeded.
    fn enforce_limit(&self, disk: &dyn Disk) {
        if self.cache.excess(1, 1) == 0 {
            return;
        }
        let is_far_behind = self.cache.excess(3, 2) > 0;
        let closing = if is_far_behind { Some(self.closing.lock()) } else { self.closing.try_lock() };
        if closing.is_some() && self.cache.excess(1, 1) > 0 {
            self.sync_and_close(disk.parallel_syncs());
        }
    }

    /// Closes files to free a descriptor for another use. Returns whether any was closed.
    pub(crate) fn close_some(&self, syncs_at_a_time: usize) -> bool {
        self.cache.close_idle() || self.sync_and_close(syncs_at_a_time)
    }

    fn sync_and_close(&self, syncs_at_a_time: usize) -> bool {
        let taken = self.cache.take_oldest(CLOSED_AT_ONCE.min(self.cache.limit().div_ceil(2)));
        let closed = map_in_parallel(syncs_at_a_time, &taken, |slot| slot.sync_and_close());
        let still_open = taken.iter().zip(&closed).filter(|(_, is_closed)| !**is_closed);
        self.cache.queue.lock().extend(still_open.map(|(slot, _)| Arc::downgrade(slot)));
        closed.contains(&true)
    }
}

impl<T: ?Sized> FileCache<T> {
    fn new(limit: usize) -> Self {
        Self { limit: AtomicUsize::new(limit), queue: Mutex::default(), prune_at: AtomicUsize::new(LEAST_PRUNED_SLOTS) }
    }

    fn limit(&self) -> usize {
        self.limit.load(Ordering::Relaxed)
    }

    /// Returns the file in a slot, and opens it with `open` if it is closed. The flag says whether this call opened it.
    fn get<E>(&self, slot: &Arc<Slot<T>>, open: impl FnOnce() -> Result<Arc<T>, E>) -> Result<(Arc<T>, bool), E> {
        slot.is_used.store(true, Ordering::Relaxed);
        let mut cached = slot.open.lock();
        if let Some(open) = cached.as_ref() {
            return Ok((Arc::clone(open), false));
        }
        let opened = open()?;
        *cached = Some(Arc::clone(&opened));
        drop(cached);
        self.add(slot);
        Ok((opened, true))
    }

    fn put(&self, slot: &Arc<Slot<T>>, opened: Arc<T>) {
        *slot.open.lock() = Some(opened);
        self.add(slot);
    }

    fn add(&self, slot: &Arc<Slot<T>>) {
        let mut queue = self.queue.lock();
        queue.push_back(Arc::downgrade(slot));
        if queue.len() >= self.prune_at.load(Ordering::Relaxed) {
            self.prune(&mut queue);
        }
        for _ in 0..SLOTS_TO_CHECK {
            if queue.len() <= self.limit() {
                return;
            }
            let Some(next) = queue.pop_front() else { return };
            if next.upgrade().is_some_and(|slot| !slot.close_if_idle()) {
                queue.push_back(next);
            }
        }
    }

    /// Removes the slots that were closed or dropped. They would count as open files, and so as memory of the kernel.
    fn prune(&self, queue: &mut VecDeque<Weak<Slot<T>>>) {
        queue.retain(|next| next.upgrade().is_some_and(|slot| slot.may_be_open()));
        self.prune_at.store((2 * queue.len()).max(LEAST_PRUNED_SLOTS), Ordering::Relaxed);
    }

    /// Returns by how many the open files exceed `numerator / denominator` of the limit.
    fn excess(&self, numerator: usize, denominator: usize) -> usize {
        self.queue.lock().len().saturating_sub(self.limit() * numerator / denominator)
    }

    /// Closes all files without unsynced bytes, even recently used ones. Returns whether it closed any.
    fn close_idle(&self) -> bool {
        let mut queue = self.queue.lock();
        let before = queue.len();
        queue.retain(|next| {
            next.upgrade().is_some_and(|slot| {
                slot.is_used.store(false, Ordering::Relaxed);
                !slot.close_if_idle()
            })
        });
        queue.len() < before
    }

    /// Removes the slots from the queue that were unused for longest.
    fn take_oldest(&self, count: usize) -> Vec<Arc<Slot<T>>> {
        let mut queue = self.queue.lock();
        let mut taken = Vec::new();
        for _ in 0..queue.len().saturating_mul(2) {
            if taken.len() == count {
                break;
            }
            let Some(next) = queue.pop_front() else { break };
            let Some(slot) = next.upgrade() else { continue };
            if slot.is_used.swap(false, Ordering::Relaxed) || slot.is_being_written() {
                queue.push_back(next);
            } else {
                taken.push(slot);
            }
        }
        taken
    }
}

impl<T: ?Sized> Default for Slot<T> {
    fn default() -> Self {
        Self {
            open: Mutex::new(None),
            is_used: AtomicBool::new(false),
            is_dirty: AtomicBool::new(false),
            writes: AtomicU64::new(0),
            syncing: Mutex::new(()),
            failure: OnceLock::new(),
        }
    }
}

impl<T: ?Sized> Slot<T> {
    /// Begins a write. The file stays open until [`Self::end_writing`].
    pub(crate) fn begin_writing(&self) {
        self.writes.fetch_or(1, Ordering::AcqRel);
        self.mark_dirty();
    }

    /// Ends a write, after the segment has recorded the new bytes. They count as unsynced, even if an fsync finished
    /// meanwhile.
    pub(crate) fn end_writing(&self) {
        self.mark_dirty();
        if self.is_being_written() {
            self.writes.fetch_add(1, Ordering::AcqRel);
        }
    }

    /// Notes unsynced bytes, so that the file is not closed before a sync (safety rule 5).
    fn mark_dirty(&self) {
        let mut is_dirty = true;
        if planted!(ClosedUnsynced) {
            is_dirty = false;
        }
        self.is_dirty.store(is_dirty, Ordering::Release);
    }

    /// Marks all bytes that the segment has recorded as synced, so that the file may be closed.
    pub(crate) fn mark_synced(&self) {
        self.is_dirty.store(false, Ordering::Release);
    }

    /// Closes the file, unless it has unsynced bytes.
    pub(crate) fn close(&self) {
        if !self.is_needed_open() {
            *self.open.lock() = None;
        }
    }

    /// Whether the slot can be dropped safely: it has neither unsynced bytes nor the error of an fsync.
    pub(crate) fn may_be_dropped(&self) -> bool {
        !self.is_needed_open() && self.failure.get().is_none()
    }

    fn may_be_open(&self) -> bool {
        // If it is locked, another thread may be opening it right now.
        self.open.try_lock().is_none_or(|open| open.is_some())
    }

    fn is_being_written(&self) -> bool {
        !self.writes.load(Ordering::Acquire).is_multiple_of(2)
    }

    fn is_needed_open(&self) -> bool {
        self.is_dirty.load(Ordering::Acquire) || self.is_being_written()
    }

    /// Closes the file if it was not used recently. Returns whether it is closed now.
    fn close_if_idle(&self) -> bool {
        // Another thread is opening it right now.
        let Some(mut open) = self.open.try_lock() else { return false };
        if open.is_some() && (self.is_used.swap(false, Ordering::Relaxed) || self.is_needed_open()) {
            return false;
        }
        *open = None;
        true
    }
}

impl Slot<dyn DiskFile> {
    /// Fsyncs the slot's file. It also fails if another fsync has failed since the caller got `file`, because the
    /// kernel reports an error only once.
    pub(crate) fn sync(&self, file: &dyn DiskFile) -> io::Result<()> {
        let _alone = self.syncing.lock();
        if let Some((kind, text)) = self.failure.get() {
            return Err(io::Error::new(*kind, text.clone()));
        }
        file.sync_data()
    }

    /// Starts or awaits the write-back of a range. The next [`Self::sync`] returns any error.
    pub(crate) fn write_back(&self, step: WriteBack, range: Range<u64>) {
        // A closed file is synced.
        let Some(file) = self.open.lock().clone() else { return };
        let _alone = self.syncing.lock();
        if let Err(error) = file.write_back(step, range) {
            if planted!(WriteBackErrorForgotten) {
                return;
            }
            drop(self.failure.set((error.kind(), error.to_string())));
        }
    }

    /// Syncs and closes the file, unless it is written to in the meantime. Returns whether it is closed now. Never
    /// waits for a slot's lock, because the calling thread may hold one, even this one.
    fn sync_and_close(&self) -> bool {
        let writes = self.writes.load(Ordering::Acquire);
        let Some(file) = self.open.try_lock().map(|open| open.clone()) else { return false };
        let Some(file) = file else { return true };
        if self.is_dirty.load(Ordering::Acquire) {
            let Some(_alone) = self.syncing.try_lock() else { return false };
            if let Err(error) = file.sync_data() {
                drop(self.failure.set((error.kind(), error.to_string())));
            }
        }
        let Some(mut open) = self.open.try_lock() else { return false };
        let is_unchanged = writes.is_multiple_of(2) && self.writes.load(Ordering::Acquire) == writes;
        if is_unchanged {
            self.is_dirty.store(false, Ordering::Release);
            *open = None;
        }
        is_unchanged
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;
    use crate::disk::sim::SimDisk;

    const LIMIT: usize = 3;

    type Slots = Vec<(Arc<Slot<dyn DiskFile>>, PathBuf)>;

    /// Closing a file consumed a write-back error while a flush was about to sync the same file.
    #[test]
    fn a_sync_reports_the_error_that_closing_has_got() {
        let (disk, files, slots) = files(1);
        let (slot, path) = &slots[0];
        let file = files.file(slot, path).expect("opens");
        slot.begin_writing();
        file.write_at(&[b"lost"], 0).expect("writes");
        slot.end_writing();
        disk.fail_sync_of("/0");
        assert!(slot.sync_and_close());
        assert!(slot.sync(file.as_ref()).is_err());
    }

    fn files(count: usize) -> (SimDisk, Arc<OpenFiles>, Slots) {
        let disk = SimDisk::new();
        let slots = (0..count)
            .map(|number| {
                let path = PathBuf::from(format!("/{number}"));
                drop(disk.open(&path, OpenMode::CreateNew).expect("creates"));
                (Arc::default(), path)
            })
            .collect();
        disk.sync_dir(Path::new("/")).expect("syncs");
        let files = OpenFiles::new(Arc::new(disk.clone()), DiskQueue::default(), LIMIT, LIMIT);
        (disk, files, slots)
    }

    fn write(files: &OpenFiles, slot: &Arc<Slot<dyn DiskFile>>, path: &Path) {
        slot.begin_writing();
        files.file(slot, path).and_then(|file| file.write_at(&[b"bytes"], 0).context("write", path)).expect("writes");
        slot.end_writing();
    }

    fn open(slots: &[(Arc<Slot<dyn DiskFile>>, PathBuf)]) -> usize {
        slots.iter().filter(|(slot, _)| slot.open.lock().is_some()).count()
    }

    #[test]
    fn open_files_stay_within_the_limit() {
        let (_, files, slots) = files(20);
        for (slot, path) in slots.iter().chain(&slots) {
            files.file(slot, path).expect("opens");
            assert!(open(&slots) <= LIMIT, "{} are open", open(&slots));
        }
    }

    /// With a thousand partitions being written, a thousand files were open, whatever the limit.
    #[test]
    fn files_with_unsynced_bytes_are_synced_and_closed_above_the_limit() {
        let (disk, files, slots) = files(20);
        for (slot, path) in &slots {
            write(&files, slot, path);
            assert!(open(&slots) <= LIMIT, "{} are open", open(&slots));
        }
        let after = disk.after_power_cut(1);
        for (slot, path) in slots.iter().filter(|(slot, _)| slot.open.lock().is_none()) {
            let length = after.open(path, OpenMode::Read).and_then(|file| file.length()).expect("is there");
            assert_eq!(length, 5, "{} was closed unsynced", path.display());
            assert!(!slot.is_dirty.load(Ordering::Relaxed));
        }
    }

    #[test]
    fn file_stays_open_during_a_write() {
        let (_, files, slots) = files(20);
        slots[0].0.begin_writing();
        files.file(&slots[0].0, &slots[0].1).expect("opens");
        slots[1..].iter().for_each(|(slot, path)| write(&files, slot, path));
        assert!(slots[0].0.open.lock().is_some(), "the file was closed during a write");
        slots[0].0.end_writing();
        slots[1..].iter().for_each(|(slot, path)| write(&files, slot, path));
        assert!(slots[0].0.open.lock().is_none(), "the file stays open");
    }

    #[test]
    fn next_use_of_a_closed_file_reports_its_failed_sync() {
        let (disk, files, slots) = files(20);
        write(&files, &slots[0].0, &slots[0].1);
        disk.lose_writeback_of("/0");
        slots[1..].iter().for_each(|(slot, path)| write(&files, slot, path));
        assert!(slots[0].0.open.lock().is_none());
        let failed = files.file(&slots[0].0, &slots[0].1).err().expect("fails").to_string();
        assert!(failed.starts_with("cannot sync /0"), "{failed}");
    }
}
