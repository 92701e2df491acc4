//! Memory maps of files: to read indexes, and to ask which pages are in memory.
//!
//! The code never touches a byte of a mapped file. If the device could not read it, or the file had become shorter, the
//! kernel would send SIGBUS and end the process. The kernel copies the bytes instead, and then returns an error.
#![allow(
    unsafe_code,
    reason = "no safe function copies from a map or asks for its pages; this file is their one address"
)]

use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, BorrowedFd};
use std::sync::OnceLock;

use memmap2::{MmapOptions, MmapRaw};

/// The kernel's default for `vm.max_map_count`.
const DEFAULT_MAX_MAPS: usize = 65_530;
/// The number of `cachestat`, which is the same on x86-64 and ARM64.
const SYS_CACHESTAT: libc::c_long = 451;

/// A read-only map of a file. It outlives the file's descriptor and name.
#[derive(Debug)]
pub(crate) struct Map {
    map: MmapRaw,
    process: libc::pid_t,
}

impl Map {
    /// Maps the first `length` bytes of a file. Fails also if a sandbox forbids the call that copies from a map.
    pub(crate) fn new(file: BorrowedFd<'_>, length: usize) -> io::Result<Self> {
        let map = MmapOptions::new().len(length).map_raw_read_only(&file)?;
        let map = Self { map, process: rustix::process::getpid().as_raw_nonzero().get() };
        map.copy(&mut [0], 0)?;
        Ok(map)
    }

    /// Copies bytes and returns their number. It is too low if the map ends, or if a later page cannot be read.
    pub(crate) fn copy(&self, buffer: &mut [u8], position: usize) -> io::Result<usize> {
        let length = buffer.len().min(self.map.len().saturating_sub(position));
        let to = libc::iovec { iov_base: buffer.as_mut_ptr().cast(), iov_len: length };
        let from = libc::iovec { iov_base: self.map.as_mut_ptr().wrapping_add(position).cast(), iov_len: length };
        // SAFETY: the kernel writes at most `length` bytes to `buffer`, which has as many and is borrowed exclusively. It
        // only reads the other range, which lies within the map, and checks each of its pages.
        let copied = unsafe { libc::process_vm_readv(self.process, &to, 1, &from, 1, 0) };
        usize::try_from(copied).map_err(|_| io::Error::last_os_error())
    }
}

/// How many maps the kernel allows a process.
pub(crate) fn max_maps() -> usize {
    static MAX_MAPS: OnceLock<usize> = OnceLock::new();
    *MAX_MAPS.get_or_init(|| {
        let setting = std::fs::read_to_string("/proc/sys/vm/max_map_count").ok();
        setting.and_then(|text| text.trim().parse().ok()).unwrap_or(DEFAULT_MAX_MAPS)
    })
}

/// Whether all pages of a range are in memory. Reads nothing and does not affect which pages the kernel drops.
pub(crate) fn is_resident(file: &File, position: u64, length: u64) -> io::Result<bool> {
    let page = rustix::param::page_size();
    let offset = position - position % page as u64;
    let length = usize::try_from(position + length - offset).map_err(io::Error::other)?;
    if length == 0 {
        return Ok(true);
    }
    let map = MmapOptions::new().offset(offset).len(length).map_raw_read_only(file)?;
    let mut pages = vec![0_u8; length.div_ceil(page)];
    // SAFETY: the range is that of the map, which begins at a page and outlives the call. The kernel writes one byte
    // for each page of the range, and `pages` has as many.
    let answer = unsafe { libc::mincore(map.as_mut_ptr().cast(), length, pages.as_mut_ptr().cast()) };
    if answer != 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(pages.iter().all(|page| page & 1 == 1))
}

/// Whether the kernel counts all pages of a range as cached, which takes one call and no map. `false` says nothing: Linux
/// before 6.5 lacks the call, a sandbox may forbid it, and some file systems count no pages.
pub(crate) fn is_surely_cached(file: &File, position: u64, length: u64) -> bool {
    let range = [position, length];
    // The first is the number of cached pages.
    let mut counts = [0_u64; 5];
    // SAFETY: the kernel reads two numbers of 64 bits and writes five, and both arrays outlive the call.
    let answer = unsafe { libc::syscall(SYS_CACHESTAT, file.as_raw_fd(), range.as_ptr(), counts.as_mut_ptr(), 0) };
    let page = rustix::param::page_size() as u64;
    answer == 0 && counts[0] == (position + length).div_ceil(page) - position / page
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::os::fd::AsFd;
    use std::path::Path;

    use super::*;

    fn written(path: &Path, bytes: &[u8]) -> File {
        let mut file = File::options().create_new(true).read(true).write(true).open(path).expect("creates");
        file.write_all(bytes).and_then(|()| file.sync_all()).expect("writes");
        file
    }

    /// An unreadable block of a mapped index, or a file that became shorter, ended the process.
    #[test]
    fn bytes_that_a_mapped_file_has_lost_are_an_error() {
        let dir = tempfile::tempdir().expect("a directory");
        let page = rustix::param::page_size();
        let file = written(&dir.path().join("file"), &vec![7; 2 * page]);
        let map = Map::new(file.as_fd(), 2 * page).expect("maps");
        let mut bytes = [0; 100];
        assert_eq!((map.copy(&mut bytes, page).expect("copies"), bytes), (100, [7; 100]));
        assert_eq!(map.copy(&mut bytes, 2 * page - 10).expect("copies"), 10);
        assert_eq!(map.copy(&mut bytes, 3 * page).expect("copies"), 0);

        file.set_len(page as u64).expect("cuts");
        assert_eq!(map.copy(&mut bytes, page - 10).expect("copies"), 10);
        assert_eq!(map.copy(&mut bytes, page).expect_err("is gone").raw_os_error(), Some(libc::EFAULT));
    }

    #[test]
    fn cached_pages_are_detected_at_any_position() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = written(&dir.path().join("file"), &[7; 100_000]);
        for (position, length) in [(0, 100_000), (5000, 1), (4095, 2), (99_999, 1), (100_000, 0)] {
            assert!(is_resident(&file, position, length).expect("asks"), "{length} bytes at {position}");
        }
        assert!(!is_resident(&file, 90_000, 100_000).expect("asks"), "there are no pages after the end");
        assert!(!is_surely_cached(&file, 90_000, 100_000));
    }
}
