//! The requests that ext4 sends to a volume for writes and syncs.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use super::executor::Executor;
use super::volume::{Volume, VolumeLimits};

const PAGE_BYTES: u64 = 4096;
/// What a commit of the file system writes for each file that has grown: its inode, and part of a bitmap.
const METADATA_BYTES_PER_FILE: u64 = 6 << 10;
/// What every commit writes besides that.
const METADATA_BYTES: u64 = 3 * PAGE_BYTES;

pub(super) struct FileSystem<'a> {
    executor: &'a Executor,
    volume: RefCell<Volume>,
    /// The file system runs one commit at a time.
    commit_ends: Cell<Duration>,
    written_bytes: Cell<u64>,
}

impl<'a> FileSystem<'a> {
    pub(super) fn new(executor: &'a Executor, limits: VolumeLimits) -> Self {
        let volume = RefCell::new(Volume::new(limits));
        Self { executor, volume, commit_ends: Cell::default(), written_bytes: Cell::default() }
    }

    pub(super) fn set_limits(&self, limits: VolumeLimits) {
        self.volume.borrow_mut().limits = limits;
    }

    /// Returns all bytes that were written to the volume.
    pub(super) fn written_bytes(&self) -> u64 {
        self.written_bytes.get()
    }

    pub(super) async fn read(&self, bytes: u64) {
        let done = self.volume.borrow_mut().submit(bytes, self.executor.now());
        self.executor.sleep_until(done).await;
    }

    /// Starts to overwrite blocks of a file, and returns when they will be durable. That needs no commit.
    pub(super) fn start_overwrite(&self, bytes: u64) -> Duration {
        let bytes = bytes.max(1).next_multiple_of(PAGE_BYTES);
        self.written_bytes.set(self.written_bytes.get() + bytes);
        self.volume.borrow_mut().submit(bytes, self.executor.now())
    }

    pub(super) async fn overwrite(&self, bytes: u64) {
        self.executor.sleep_until(self.start_overwrite(bytes)).await;
    }

    /// Writes appended ranges of several files together. Each range begins within a page that was written before.
    pub(super) async fn write_back(&self, ranges: &[u64]) {
        let mut done = self.executor.now();
        for bytes in ranges.iter().filter(|bytes| **bytes > 0) {
            done = done.max(self.start_overwrite(bytes + PAGE_BYTES / 2));
        }
        self.executor.sleep_until(done).await;
    }

    /// Writes the appended ranges of several files, and then makes their lengths durable with one commit.
    pub(super) async fn sync(&self, ranges: &[u64]) {
        if ranges.is_empty() {
            return;
        }
        self.write_back(ranges).await;

        while self.commit_ends.get() > self.executor.now() {
            self.executor.sleep_until(self.commit_ends.get()).await;
        }
        // The commit block follows once the metadata is durable.
        for bytes in [METADATA_BYTES + ranges.len() as u64 * METADATA_BYTES_PER_FILE, PAGE_BYTES] {
            self.commit_ends.set(self.start_overwrite(bytes));
            self.executor.sleep_until(self.commit_ends.get()).await;
        }

        // Each sync ends with a request to flush the volume's cache, which costs an operation and no latency.
        let done = self.volume.borrow_mut().spend_operations(ranges.len() as u64, self.executor.now());
        self.executor.sleep_until(done).await;
    }
}
