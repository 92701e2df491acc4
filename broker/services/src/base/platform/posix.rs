//! The calls of other systems. `linux.rs` says what each is for.

use std::fs::DirEntry;
use std::io;
use std::os::fd::{AsFd, BorrowedFd, RawFd};
use std::os::unix::fs::FileTypeExt;
use std::process::Command;
use std::sync::OnceLock;
use std::time::Duration;

use rustix::process::Rlimit;

use super::{BufferUse, Direction};

pub const DESCRIPTORS: &str = "/dev/fd";

/// How many bytes of a file are read for one write to a socket. What a full socket does not accept is read again.
const SEND_BYTES: usize = 64 << 10;
/// `OPEN_MAX` of macOS. A process there starts with 256 open files, and cannot reach its maximum, which is infinite.
const OPEN_FILES: u64 = 10_240;

pub fn send_file(socket: impl AsFd, file: BorrowedFd<'_>, position: &mut u64, length: usize) -> io::Result<usize> {
    let mut buffer = vec![0; length.min(SEND_BYTES)];
    let read = rustix::io::pread(file, &mut buffer[..], *position)?;
    let sent = rustix::io::write(socket, &buffer[..read])?;
    *position += sent as u64;
    Ok(sent)
}

pub fn set_cork(_: impl AsFd, _is_corked: bool) -> io::Result<()> {
    Ok(())
}

pub fn avoid_pacing(_: impl AsFd) -> io::Result<()> {
    Ok(())
}

/// Does nothing: the system's own retransmission limit stays.
pub fn limit_retransmission(_: impl AsFd, _: Duration) -> io::Result<()> {
    Ok(())
}

/// Returns `None`. No memory limit counts socket buffers on this system, so they keep the sizes that it gives them.
pub(crate) fn socket_buffers(_: RawFd) -> Option<[BufferUse; 2]> {
    None
}

pub(crate) fn peak_round_trip_bytes(_: RawFd) -> Option<usize> {
    None
}

pub(crate) fn cap_socket_buffer(_: RawFd, _: Direction, _bytes: usize) {}

pub(crate) fn uncap_socket_buffer(_: RawFd, _: Direction) -> io::Result<()> {
    Ok(())
}

pub fn is_socket(descriptor: &DirEntry) -> bool {
    descriptor.path().metadata().is_ok_and(|metadata| metadata.file_type().is_socket())
}

/// Whether a socket is listening. macOS cannot read `SO_ACCEPTCONN`, so any socket without a peer counts, including a
/// closed connection, which then accepts nothing.
pub fn is_listener(socket: impl AsFd) -> io::Result<bool> {
    Ok(rustix::net::getpeername(socket).is_err())
}

/// Does nothing, because `setpriority` would slow down the whole process.
pub fn set_thread_niceness(_: i32) {}

pub(crate) fn max_open_files(limit: Rlimit) -> Option<u64> {
    let allowed = limit.maximum.map_or(OPEN_FILES, |maximum| maximum.min(OPEN_FILES));
    limit.current.map(|current| current.max(allowed))
}

pub(crate) fn host_name() -> Option<String> {
    static NAME: OnceLock<Option<String>> = OnceLock::new();
    NAME.get_or_init(|| output_of("/usr/bin/uname", &["-n"])).clone()
}

/// Returns an id that changes with each boot, which only macOS has. Elsewhere a killed node assumes that the page cache
/// is lost.
pub fn boot_id() -> Option<String> {
    static ID: OnceLock<Option<String>> = OnceLock::new();
    ID.get_or_init(|| output_of("/usr/sbin/sysctl", &["-n", "kern.bootsessionuuid"])).clone()
}

fn output_of(program: &str, arguments: &[&str]) -> Option<String> {
    let output = Command::new(program).args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_limit_of_open_files_rises_to_what_macos_allows_and_never_falls() {
        for (current, maximum, expected) in [(256, None, 10_240), (256, Some(1000), 1000), (50_000, None, 50_000)] {
            assert_eq!(max_open_files(Rlimit { current: Some(current), maximum }), Some(expected));
        }
    }
}
