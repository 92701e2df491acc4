//! The calls of Linux. Failures of those that only give advice are ignored.
#![allow(unsafe_code, reason = "no safe function offers process_vm_readv, cachestat or sync_file_range")]

use std::ffi::c_uint;
use std::fs::{self, File};
use std::io;
use std::num::NonZeroU64;
use std::ops::Range;
use std::os::fd::AsRawFd;

use memmap2::MmapRaw;
use rustix::fs::{Advice, OFlags, fadvise, fcntl_getfl, fcntl_setfl, fdatasync, fstatfs, syncfs};
use rustix::io::{Errno, ReadWriteFlags, preadv2};

use crate::disk::WriteBack;

/// Whether a read gets only its own pages from the device, after [`stop_read_ahead`].
pub(crate) const CAN_STOP_READ_AHEAD: bool = true;

/// `TMPFS_MAGIC` in linux/magic.h.
const TMPFS: i64 = 0x0102_1994;

/// The first Linux version in which syncfs reports both failed write-backs and failures of the file system's own sync.
const SYNCFS_REPORTS_ERRORS: (u32, u32) = (5, 17);
/// The file systems whose `syncfs` reports write errors: ext4 and XFS, by their numbers in linux/magic.h. On overlayfs
/// it hides failed writes, and on FUSE it may do nothing.
const SYNCFS_IS_RELIABLE: [i64; 2] = [0xef53, 0x5846_5342];

/// The number of `cachestat`, which is the same on x86-64 and ARM64.
const SYS_CACHESTAT: libc::c_long = 451;

pub(crate) fn is_on_tmpfs(file: &File) -> bool {
    fstatfs(file).is_ok_and(|found| found.f_type == TMPFS)
}

pub(crate) fn stop_read_ahead(file: &File) {
    let _ = fadvise(file, 0, None, Advice::Random);
}

/// Stops reads from updating the file's access time. Only the file's owner may do this.
pub(crate) fn stop_access_times(file: &File) {
    let _ = fcntl_getfl(file).and_then(|flags| fcntl_setfl(file, flags | OFlags::NOATIME));
}

pub(crate) fn prefetch(file: &File, position: u64, length: u64) {
    let _ = fadvise(file, position, NonZeroU64::new(length), Advice::WillNeed);
}

pub(crate) fn drop_from_cache(file: &File, position: u64, length: u64) {
    let _ = fadvise(file, position, NonZeroU64::new(length), Advice::DontNeed);
}

/// Reads only bytes that are in memory. `None` if the file system does not support that.
pub(crate) fn read_nowait(file: &File, buffer: &mut [u8], position: u64) -> Option<usize> {
    match preadv2(file, &mut [io::IoSliceMut::new(buffer)], position, ReadWriteFlags::NOWAIT) {
        Ok(count) => Some(count),
        Err(Errno::OPNOTSUPP | Errno::INVAL | Errno::NOSYS) => None,
        Err(_) => Some(0),
    }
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

/// Copies bytes from a memory map of this process through a system call, and returns their number.
pub(crate) fn copy_from_map(
    process: libc::pid_t,
    map: &MmapRaw,
    buffer: &mut [u8],
    position: usize,
) -> io::Result<usize> {
    let length = buffer.len().min(map.len().saturating_sub(position));
    let to = libc::iovec { iov_base: buffer.as_mut_ptr().cast(), iov_len: length };
    let from = libc::iovec { iov_base: map.as_mut_ptr().wrapping_add(position).cast(), iov_len: length };
    // SAFETY: the kernel writes at most `length` bytes to `buffer`, which has as many and is borrowed exclusively. It
    // only reads the other range, which lies within the map, and checks each of its pages.
    let copied = unsafe { libc::process_vm_readv(process, &to, 1, &from, 1, 0) };
    usize::try_from(copied).map_err(|_| io::Error::last_os_error())
}

pub(crate) fn sync_data(file: &File) -> io::Result<()> {
    Ok(fdatasync(file)?)
}

pub(crate) fn sync_file_system(file: &File) -> io::Result<()> {
    if kernel_version() < Some(SYNCFS_REPORTS_ERRORS) || !SYNCFS_IS_RELIABLE.contains(&fstatfs(file)?.f_type) {
        return Err(io::ErrorKind::Unsupported.into());
    }
    Ok(syncfs(file)?)
}

fn kernel_version() -> Option<(u32, u32)> {
    let release = fs::read_to_string("/proc/sys/kernel/osrelease").ok()?;
    let mut numbers = release.split(|other: char| !other.is_ascii_digit()).map_while(|digits| digits.parse().ok());
    Some((numbers.next()?, numbers.next()?))
}

/// Starts or awaits the write-back of a range. Does nothing if a sandbox forbids the call: the next fsync then does all
/// the work.
pub(crate) fn write_back(file: &File, step: WriteBack, range: Range<u64>) -> io::Result<()> {
    let flags = match step {
        WriteBack::Start => libc::SYNC_FILE_RANGE_WRITE,
        WriteBack::Wait => libc::SYNC_FILE_RANGE_WAIT_BEFORE,
    };
    unless_forbidden(flags, |flags| sync_file_range(file, &range, flags))
}

fn unless_forbidden(flags: c_uint, call: impl Fn(c_uint) -> io::Result<()>) -> io::Result<()> {
    let Err(error) = call(flags) else { return Ok(()) };
    match error.raw_os_error() {
        Some(libc::ENOSYS) => Ok(()),
        // A network file system reports failed writes with these codes too, and the sync would not report them again (safety
        // rule 23). Without flags the call touches no page, so only a sandbox makes it fail.
        Some(libc::EPERM | libc::EACCES | libc::EINVAL | libc::EOPNOTSUPP) if call(0).is_err() => Ok(()),
        _ => Err(error),
    }
}

fn sync_file_range(file: &File, range: &Range<u64>, flags: c_uint) -> io::Result<()> {
    let start = i64::try_from(range.start).map_err(io::Error::other)?;
    // The length 0 means all up to the end of the file.
    let length = i64::try_from(range.end).map_or(0, |end| end - start);
    // SAFETY: the call takes no pointer, and the descriptor is open as long as `file` is borrowed.
    if unsafe { libc::sync_file_range(file.as_raw_fd(), start, length, flags) } == 0 {
        return Ok(());
    }
    Err(io::Error::last_os_error())
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::os::fd::OwnedFd;
    use std::os::unix::fs::FileExt;
    use std::time::UNIX_EPOCH;

    use super::*;
    use crate::disk::WHOLE_FILE;

    #[test]
    fn an_unknown_file_system_is_not_synced_as_a_whole() {
        let file = File::open("/proc/self/status").expect("opens");
        assert_eq!(sync_file_system(&file).expect_err("is not trusted").kind(), io::ErrorKind::Unsupported);
    }

    #[test]
    fn a_read_leaves_the_access_time() {
        let mut file = tempfile::tempfile().expect("a file");
        file.write_all(b"a").expect("writes");
        file.set_times(fs::FileTimes::new().set_accessed(UNIX_EPOCH)).expect("sets the time");
        stop_access_times(&file);
        file.read_exact_at(&mut [0], 0).expect("reads");
        assert_eq!(file.metadata().and_then(|found| found.accessed()).expect("has a time"), UNIX_EPOCH);
    }

    #[test]
    fn a_file_is_written_back_and_an_error_is_returned() {
        let mut file = tempfile::tempfile().expect("a file");
        file.write_all(&[7; 10_000]).expect("writes");
        let pipe = File::from(OwnedFd::from(io::pipe().expect("a pipe").1));
        for step in [WriteBack::Start, WriteBack::Wait] {
            write_back(&file, step, 100..5000).expect("writes back a part");
            write_back(&file, step, WHOLE_FILE).expect("writes back");
            assert_eq!(
                write_back(&pipe, step, WHOLE_FILE).expect_err("has no pages").raw_os_error(),
                Some(libc::ESPIPE)
            );
        }
    }

    #[test]
    fn a_forbidden_call_is_skipped_but_a_failed_write_with_the_same_code_is_not() {
        sync_file_range(&tempfile::tempfile().expect("a file"), &WHOLE_FILE, 0)
            .expect("the kernel accepts a call without flags");
        for code in [libc::EPERM, libc::EACCES, libc::EINVAL, libc::EOPNOTSUPP] {
            let sandbox = |_| Err(io::Error::from_raw_os_error(code));
            let failed_write = |flags| if flags == 0 { Ok(()) } else { sandbox(flags) };
            assert!(unless_forbidden(libc::SYNC_FILE_RANGE_WAIT_BEFORE, sandbox).is_ok());
            assert!(unless_forbidden(libc::SYNC_FILE_RANGE_WAIT_BEFORE, failed_write).is_err());
        }
    }
}
