//! The disk of the operating system.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::ops::Range;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once, OnceLock};
use std::time::UNIX_EPOCH;

use highwater_protocol::ids::Timestamp;
use rustix::fs::{FlockOperation, flock, statvfs};

use super::{DirEntry, Disk, DiskFile, OpenMode, Space, WriteBack, map, platform};

/// Distance of the bytes that are probed to see whether a range is in memory.
const PROBE_STEP: u64 = 64 * 1024;

/// The sizes of read requests for uncached bytes. Large requests pay the latency least often. The kernel shortens a
/// request to what the device accepts at once, so smaller ones then fetch the rest; a cloud volume counts each of these
/// as one operation.
const COLD_REQUEST_BYTES: [usize; 2] = [1 << 20, 256 << 10];

/// How many files to fsync in parallel. Parallel fsyncs share commits of the file system's own journal.
const PARALLEL_SYNCS: usize = 8;

/// How many threads may fsync the segments of one flush. An fsync that waits for a thread also waits for another commit
/// of the file system.
const FLUSH_THREADS: usize = 32;

/// The number of files from which one `syncfs` replaces their fsyncs. It is high because `syncfs` also writes the data
/// of other programs.
const MIN_FILES_FOR_BULK_SYNC: usize = 256;

/// The file system of this host.
#[derive(Clone, Copy, Debug, Default)]
pub struct OsDisk;

/// Whether a directory is on tmpfs, which a restart of the host empties.
pub fn is_in_memory(dir: &Path) -> bool {
    File::open(dir).is_ok_and(|dir| platform::is_on_tmpfs(&dir))
}

/// Locks a data directory for this process.
#[derive(Debug)]
pub struct DirectoryLock {
    _file: File,
}

impl DirectoryLock {
    /// Locks a data directory; creates it if needed.
    pub fn take(dir: &Path) -> io::Result<Self> {
        Self::take_as(dir, "data directory")
    }

    /// Locks a directory, and creates it if needed. Error messages call the directory `what`.
    pub fn take_as(dir: &Path, what: &str) -> io::Result<Self> {
        if dir.exists() && !dir.is_dir() {
            return Err(io::Error::other(format!("the {what} {} is not a directory", dir.display())));
        }
        let path = dir.join("lock");
        let file = fs::create_dir_all(dir)
            .and_then(|()| OpenOptions::new().create(true).truncate(false).write(true).open(&path))
            .map_err(|error| {
                io::Error::new(error.kind(), format!("cannot use {} as the {what}: {error}", dir.display()))
            })?;
        flock(&file, FlockOperation::NonBlockingLockExclusive).map_err(|_| {
            io::Error::other(format!(
                "{} is locked: another process uses this {what}; stop it, or choose another directory",
                path.display()
            ))
        })?;
        Ok(Self { _file: file })
    }
}

impl Disk for OsDisk {
    fn open(&self, path: &Path, mode: OpenMode) -> io::Result<Arc<dyn DiskFile>> {
        let mut options = OpenOptions::new();
        match mode {
            OpenMode::Read => options.read(true),
            OpenMode::ReadWrite => options.read(true).write(true),
            OpenMode::CreateNew => options.read(true).write(true).create_new(true),
        };
        Ok(Arc::new(OsFile::new(options.open(path)?)))
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn link(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::hard_link(from, to)
    }

    fn remove_file(&self, path: &Path) -> io::Result<()> {
        fs::remove_file(path)
    }

    fn create_dir(&self, path: &Path) -> io::Result<()> {
        fs::create_dir(path)
    }

    fn remove_dir(&self, path: &Path) -> io::Result<()> {
        fs::remove_dir(path)
    }

    fn list(&self, path: &Path) -> io::Result<Vec<DirEntry>> {
        let mut entries = Vec::new();
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            entries.push(DirEntry { name, is_dir: entry.file_type()?.is_dir() });
        }
        entries.sort_by(|entry, other| entry.name.cmp(&other.name));
        Ok(entries)
    }

    fn list_numbers(&self, path: &Path, parse: fn(&str) -> Option<u64>) -> io::Result<Vec<u64>> {
        let mut numbers = Vec::new();
        for entry in fs::read_dir(path)? {
            numbers.extend(entry?.file_name().to_str().and_then(parse));
        }
        numbers.sort_unstable();
        Ok(numbers)
    }

    fn sync_dir(&self, path: &Path) -> io::Result<()> {
        File::open(path)?.sync_all()
    }

    fn parallel_syncs(&self) -> usize {
        PARALLEL_SYNCS
    }

    fn flush_threads(&self) -> usize {
        FLUSH_THREADS
    }

    fn min_files_for_bulk_sync(&self) -> usize {
        MIN_FILES_FOR_BULK_SYNC
    }

    fn real_path(&self, path: &Path) -> PathBuf {
        path.canonicalize().or_else(|_| std::path::absolute(path)).unwrap_or_else(|_| path.to_owned())
    }

    fn space(&self, path: &Path) -> io::Result<Space> {
        let found = statvfs(path)?;
        let bytes = |blocks: u64| blocks.saturating_mul(found.f_frsize);
        Ok(Space { free: bytes(found.f_bavail), total: bytes(found.f_blocks) })
    }
}

struct OsFile {
    file: File,
    /// Whether the file system lacks reads that return only cached bytes, as tmpfs and overlayfs do.
    lacks_nowait: AtomicBool,
    /// Whether the file system is tmpfs, which is always in memory.
    is_tmpfs: OnceLock<bool>,
    prepared_reads: Once,
}

impl OsFile {
    fn new(file: File) -> Self {
        Self { file, lacks_nowait: AtomicBool::new(false), is_tmpfs: OnceLock::new(), prepared_reads: Once::new() }
    }

    fn prepare_reads(&self) {
        self.prepared_reads.call_once(|| {
            // The kernel would read megabytes ahead in each file, past the queue, and flushes would wait behind them.
            platform::stop_read_ahead(&self.file);
            // Each read after a write would change the inode, and might wait for a commit of the file system.
            platform::stop_access_times(&self.file);
        });
    }

    /// Reads only bytes that are in memory. `None` if the file system does not support that.
    fn read_nowait(&self, buffer: &mut [u8], position: u64) -> Option<usize> {
        self.prepare_reads();
        if self.lacks_nowait.load(Ordering::Relaxed) {
            return None;
        }
        let count = platform::read_nowait(&self.file, buffer, position);
        if count.is_none() {
            self.lacks_nowait.store(true, Ordering::Relaxed);
        }
        count
    }

    /// Whether a range is in the page cache, according to `mincore`. Slower than a non-blocking read, but works on
    /// every file system.
    fn has_pages(&self, position: u64, length: u64) -> bool {
        let is_tmpfs = || platform::is_on_tmpfs(&self.file);
        *self.is_tmpfs.get_or_init(is_tmpfs) || map::is_resident(&self.file, position, length).unwrap_or(false)
    }
}

impl DiskFile for OsFile {
    fn length(&self) -> io::Result<u64> {
        Ok(self.file.metadata()?.len())
    }

    fn modified(&self) -> io::Result<Option<Timestamp>> {
        let since = self.file.metadata()?.modified()?.duration_since(UNIX_EPOCH).unwrap_or_default();
        Ok(i64::try_from(since.as_millis()).ok().map(Timestamp))
    }

    fn read_at(&self, buffer: &mut [u8], position: u64) -> io::Result<usize> {
        let mut done = 0;
        while let Some(rest) = buffer.get_mut(done..).filter(|rest| !rest.is_empty()) {
            match self.file.read_at(rest, position + done as u64) {
                Ok(0) => break,
                Ok(count) => done += count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(done)
    }

    fn prefetch(&self, range: Range<u64>) {
        for request_bytes in COLD_REQUEST_BYTES {
            for start in range.clone().step_by(request_bytes) {
                let length = (range.end - start).min(request_bytes as u64);
                platform::prefetch(&self.file, start, length);
            }
        }
        self.prepare_reads();
    }

    fn read_resident(&self, buffer: &mut [u8], position: u64) -> bool {
        let length = buffer.len();
        // A read that does not wait still has the device fetch all that is missing, past the queue.
        if length as u64 > PROBE_STEP && !self.is_resident(position, length as u64) {
            return false;
        }
        match self.read_nowait(buffer, position) {
            Some(count) => count == length,
            None => {
                self.has_pages(position, length as u64)
                    && self.read_at(buffer, position).is_ok_and(|read| read == length)
            }
        }
    }

    fn write_at(&self, slices: &[&[u8]], mut position: u64) -> io::Result<()> {
        let mut vectors: Vec<io::IoSlice<'_>> = slices.iter().map(|slice| io::IoSlice::new(slice)).collect();
        let mut left = &mut vectors[..];
        io::IoSlice::advance_slices(&mut left, 0);
        while !left.is_empty() {
            let most = left.len().min(1024);
            match rustix::io::pwritev(&self.file, left.get(..most).unwrap_or_default(), position) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(count) => {
                    position += count as u64;
                    io::IoSlice::advance_slices(&mut left, count);
                }
                Err(rustix::io::Errno::INTR) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        self.file.set_len(length)
    }

    fn write_back(&self, step: WriteBack, range: Range<u64>) -> io::Result<()> {
        platform::write_back(&self.file, step, range)
    }

    fn sync_data(&self) -> io::Result<()> {
        platform::sync_data(&self.file)
    }

    fn sync_file_system(&self) -> io::Result<()> {
        platform::sync_file_system(&self.file)
    }

    fn is_resident(&self, position: u64, length: u64) -> bool {
        self.prepare_reads();
        if length > 2 * PROBE_STEP && platform::is_surely_cached(&self.file, position, length) {
            return true;
        }
        let mut byte = [0];
        let end = position + length;
        let mut at = position;
        while at < end {
            match self.read_nowait(&mut byte, at) {
                Some(1) => at += PROBE_STEP,
                Some(_) => return false,
                None => return self.has_pages(position, length),
            }
        }
        true
    }

    fn drop_from_cache(&self, position: u64, length: u64) {
        platform::drop_from_cache(&self.file, position, length);
    }

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        Some(self.file.as_fd())
    }
}
