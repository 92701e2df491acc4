//! Writes the changed pages of a file to the device, ahead of its sync.
#![allow(unsafe_code, reason = "no safe function offers sync_file_range")]

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;

use super::WriteBack;

/// Succeeds without doing anything if a sandbox forbids the call: the sync then does all the work.
pub(super) fn write_back(file: &File, step: WriteBack) -> io::Result<()> {
    let flags = match step {
        WriteBack::Start => libc::SYNC_FILE_RANGE_WRITE,
        WriteBack::Wait => libc::SYNC_FILE_RANGE_WAIT_BEFORE,
    };
    // SAFETY: the call takes no pointer, and the descriptor is open as long as `file` is borrowed.
    if unsafe { libc::sync_file_range(file.as_raw_fd(), 0, 0, flags) } == 0 {
        return Ok(());
    }
    let error = io::Error::last_os_error();
    if matches!(error.raw_os_error(), Some(libc::ENOSYS | libc::EPERM)) { Ok(()) } else { Err(error) }
}

#[cfg(test)]
mod tests {
    use std::io::Write;
    use std::os::fd::OwnedFd;

    use super::*;

    #[test]
    fn a_file_is_written_back_and_an_error_is_returned() {
        let mut file = tempfile::tempfile().expect("a file");
        file.write_all(&[7; 10_000]).expect("writes");
        let pipe = File::from(OwnedFd::from(io::pipe().expect("a pipe").1));
        for step in [WriteBack::Start, WriteBack::Wait] {
            write_back(&file, step).expect("writes back");
            assert_eq!(write_back(&pipe, step).expect_err("has no pages").raw_os_error(), Some(libc::ESPIPE));
        }
    }
}
