//! Memory maps of files: to read indexes, and to ask which pages are in memory.
//!
//! If the device cannot read a mapped page, or the file has become shorter, an access raises SIGBUS and ends the
//! process. So a system call copies the bytes out of the map, and returns an error in those cases.
//!
//! Invariant: this process never dereferences a byte of a mapped file.
#![allow(unsafe_code, reason = "no safe function asks for the pages of a map")]

use std::fs::File;
use std::io;
use std::os::fd::BorrowedFd;
use std::sync::OnceLock;

use memmap2::{MmapOptions, MmapRaw};

use super::platform;

/// The kernel's default for `vm.max_map_count`.
const DEFAULT_MAX_MAPS: usize = 65_530;

/// A read-only map of a file. It outlives the file's descriptor and name.
#[derive(Debug)]
pub(crate) struct Map {
    map: MmapRaw,
    process: libc::pid_t,
}

impl Map {
    /// Maps the first `length` bytes of a file. Fails also if the system lacks or forbids the call that copies from a map.
    pub(crate) fn new(file: BorrowedFd<'_>, length: usize) -> io::Result<Self> {
        let map = MmapOptions::new().len(length).map_raw_read_only(&file)?;
        let map = Self { map, process: rustix::process::getpid().as_raw_nonzero().get() };
        map.copy(&mut [0], 0)?;
        Ok(map)
    }

    /// Copies bytes out of the map and returns their number. It is short if the map ends, or if a later page cannot be
    /// read.
    pub(crate) fn copy(&self, buffer: &mut [u8], position: usize) -> io::Result<usize> {
        platform::copy_from_map(self.process, &self.map, buffer, position)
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
    #[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's safe reads of mapped files")]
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
        assert!(!platform::is_surely_cached(&file, 90_000, 100_000));
    }
}
