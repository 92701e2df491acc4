//! A disk that copes with the limit for open files: if the process has no file descriptor left, it closes cached
//! segment files and retries the call.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::SegmentFiles;
use crate::disk::{DirEntry, Disk, DiskFile, OpenMode, Space};
use crate::error::lacks_descriptors;

/// A disk that closes cached segment files and retries when the process runs out of file descriptors.
pub(crate) struct FdLimitDisk {
    disk: Arc<dyn Disk>,
    files: Arc<SegmentFiles>,
}

impl FdLimitDisk {
    pub(crate) fn new(disk: Arc<dyn Disk>, files: Arc<SegmentFiles>) -> Self {
        Self { disk, files }
    }

    fn retry_without_idle_files<T>(&self, call: impl Fn() -> io::Result<T>) -> io::Result<T> {
        loop {
            match call() {
                Err(error) if lacks_descriptors(&error) && self.files.close_some(self.disk.parallel_syncs()) => {}
                done => return done,
            }
        }
    }
}

impl Disk for FdLimitDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn DiskFile>> {
        self.retry_without_idle_files(|| self.disk.open(path, mode))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.disk.rename(from, to)
    }

    fn link(&self, from: &Path, to: &Path) -> io::Result<()> {
        self.disk.link(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        self.disk.remove_file(path)
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        self.disk.create_dir(path)
    }

    fn remove_dir(&self, path: &Path) -> io::Result<()> {
        self.disk.remove_dir(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        self.retry_without_idle_files(|| self.disk.list(path))
    }

    fn list_numbers(&self, path: &Path, parse: fn(&str) -> Option<u64>) -> io::Result<Vec<u64>> {
        self.retry_without_idle_files(|| self.disk.list_numbers(path, parse))
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        self.retry_without_idle_files(|| self.disk.sync_dir(path))
    }

    fn parallel_syncs(&self) -> usize {
        self.disk.parallel_syncs()
    }

    fn flush_threads(&self) -> usize {
        self.disk.flush_threads()
    }

    fn min_files_for_bulk_sync(&self) -> usize {
        self.disk.min_files_for_bulk_sync()
    }

    fn real_path(&self, path: &Path) -> PathBuf {
        self.disk.real_path(path)
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        self.disk.space(path)
    }
}
