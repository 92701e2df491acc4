//! Writes the changed pages of a file to the device, ahead of its sync.
#![allow(unsafe_code, reason = "no safe function offers sync_file_range")]

use std::ffi::c_uint;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::fd::AsRawFd;

use super::WriteBack;

/// Succeeds without doing anything if a sandbox forbids the call: the sync then does all the work.
pub(super) fn write_back(file: &File, step: WriteBack, range: Range<u64>) -> io::Result<()> {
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

    use super::*;
    use crate::disk::WHOLE_FILE;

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
