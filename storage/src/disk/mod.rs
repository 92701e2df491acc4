//! The disk as a trait.
//!
//! Whether a crash loses data depends on the order of writes and fsyncs, and a real disk cannot be stopped after each
//! of them. So storage reaches files only through [`Disk`] and [`DiskFile`]. [`os`] is the real disk, [`sim`] a
//! simulated one that can lose power, and [`scratch`] a read-only view with changes in memory. All calls block.
//!
//! Invariants: a written byte is visible to every later read, but durable only after `sync_data` of that file has
//! returned `Ok`. A created, renamed or removed name is durable only after `sync_dir` of its directory. After a failed
//! write or `sync_data`, the file's content is unknown: callers never retry, but take the log offline.

pub(crate) mod map;
pub mod os;
pub(crate) mod platform;
pub mod scratch;
pub mod sim;

use std::io;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use highwater_protocol::ids::Timestamp;

use crate::error::{Context, StorageError};

/// How a file is opened.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OpenMode {
    /// An existing file, for reading.
    Read,
    /// An existing file.
    ReadWrite,
    /// A new file; fails if it exists.
    CreateNew,
}

/// An entry of a directory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DirEntry {
    /// The last component of the path.
    pub name: String,
    /// Whether the entry is a directory.
    pub is_dir: bool,
}

/// Free and total space of a file system.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Space {
    /// Bytes that this process may use.
    pub free: u64,
    /// Total bytes.
    pub total: u64,
}

/// A file system.
pub trait Disk: Send + Sync {
    /// Opens a file.
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn DiskFile>>;
    /// Renames a file or directory. Replaces a file that has the new name.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Gives a file a second name, which must not exist yet.
    fn link(&self, from: &Path, to: &Path) -> io::Result<()>;
    /// Removes a file.
    fn remove_file(&self, path: &Path) -> io::Result<()>;
    /// Creates one directory, which must not exist yet.
    fn create_dir(&self, path: &Path) -> io::Result<()>;
    /// Removes an empty directory.
    fn remove_dir(&self, path: &Path) -> io::Result<()>;
    /// Returns the entries of a directory, sorted by name.
    fn list(&self, path: &Path) -> io::Result<Vec<DirEntry>>;
    /// Returns the numbers that `parse` finds in the names of a directory, ascending. A log may have a million files, so
    /// a real disk does not collect their names.
    fn list_numbers(&self, path: &Path, parse: fn(&str) -> Option<u64>) -> io::Result<Vec<u64>> {
        let mut numbers: Vec<u64> = self.list(path)?.iter().filter_map(|entry| parse(&entry.name)).collect();
        numbers.sort_unstable();
        Ok(numbers)
    }
    /// Makes the names in a directory durable.
    fn sync_dir(&self, path: &Path) -> io::Result<()>;
    /// How many files to sync in parallel.
    fn parallel_syncs(&self) -> usize;
    /// How many threads may sync the segments of one flush. With 0, a flush syncs them sequentially.
    fn flush_threads(&self) -> usize {
        0
    }
    /// The number of files from which one [`DiskFile::sync_file_system`] is faster than an fsync of each file.
    fn min_files_for_bulk_sync(&self) -> usize;
    /// An absolute path without symbolic links and `..`, as far as it exists.
    fn real_path(&self, path: &Path) -> PathBuf {
        path.to_owned()
    }
    /// Free and total space of the file system that holds `path`.
    fn space(&self, path: &Path) -> io::Result<Space>;
}

/// The range of [`DiskFile::write_back`] that covers any file.
pub const WHOLE_FILE: Range<u64> = 0..u64::MAX;

/// A step of [`DiskFile::write_back`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WriteBack {
    /// Starts writing the dirty pages to the device.
    Start,
    /// Waits until the dirty pages have been written to the device.
    Wait,
}

/// An open file.
pub trait DiskFile: Send + Sync {
    /// The file's length.
    fn length(&self) -> io::Result<u64>;
    /// When the file was last written, if the disk has a clock.
    fn modified(&self) -> io::Result<Option<Timestamp>> {
        Ok(None)
    }
    /// Reads up to `buffer.len()` bytes; fewer only at the end of the file.
    fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize>;
    /// Starts reading a range into the page cache, without waiting. Errors are left to the read that follows.
    fn prefetch(&self, _range: Range<u64>) {}
    /// Fills the buffer if all bytes are in memory. Returns `false` if it would have to wait for the device, or if the
    /// file is too short.
    fn read_resident(&self, buffer: &mut [u8], position: u64) -> bool;
    /// Writes all slices in order to the page cache.
    fn write_at(&self, slices: &[&[u8]], position: u64) -> io::Result<()>;
    /// Truncates the file, or extends it with zeros.
    fn set_len(&self, length: u64) -> io::Result<()>;
    /// Starts or awaits the write-back of dirty pages, which makes nothing durable. A later fsync does not report an
    /// error of this call again.
    fn write_back(&self, _step: WriteBack, _range: Range<u64>) -> io::Result<()> {
        Ok(())
    }
    /// Makes content and length durable (fdatasync).
    fn sync_data(&self) -> io::Result<()>;
    /// Makes everything on the same file system durable: content, lengths and names. Fails if any write-back has failed
    /// since this file was opened, or if the kernel cannot tell.
    fn sync_file_system(&self) -> io::Result<()>;
    /// Whether a range is in memory, so that reading it does not wait for the device.
    fn is_resident(&self, position: u64, length: u64) -> bool;
    /// Tells the page cache that it need not keep a range, whose bytes are durable.
    fn drop_from_cache(&self, position: u64, length: u64);
    /// The file descriptor for `sendfile`, if there is one.
    fn descriptor(&self) -> Option<std::os::fd::BorrowedFd<'_>>;
}

/// Deletes a file if it exists.
pub(crate) fn remove_if_there(disk: &dyn Disk, path: &Path) -> Result<(), StorageError> {
    match disk.remove_file(path) {
        Ok(()) => Ok(()),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error).context("remove", path),
    }
}
