//! The calls of Linux.

use std::fs::{self, DirEntry};
use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::time::Duration;

use rustix::net::sockopt;
use rustix::process::Rlimit;

/// The folder that lists the descriptors of this process.
pub const DESCRIPTORS: &str = "/proc/self/fd";

/// Sends up to `length` bytes of a file, and moves `position` past them.
pub fn send_file(socket: impl AsFd, file: BorrowedFd<'_>, position: &mut u64, length: usize) -> io::Result<usize> {
    Ok(rustix::fs::sendfile(socket, file, Some(position), length)?)
}

/// Sets or clears `TCP_CORK`. A corked socket sends only full packets.
pub fn set_cork(socket: impl AsFd, is_corked: bool) -> io::Result<()> {
    Ok(sockopt::set_tcp_cork(socket, is_corked)?)
}

/// Chooses a congestion control that needs no timer for each packet.
pub fn avoid_pacing(socket: impl AsFd) -> io::Result<()> {
    // Without privileges, only Reno may be allowed.
    let choose = |name| sockopt::set_tcp_congestion(&socket, name);
    Ok(choose("cubic").or_else(|_| choose("reno"))?)
}

/// Makes a connection fail once sent bytes stay unacknowledged, or the peer's window stays closed, for this long.
pub fn limit_retransmission(socket: impl AsFd, limit: Duration) -> io::Result<()> {
    Ok(sockopt::set_tcp_user_timeout(socket, u32::try_from(limit.as_millis()).unwrap_or(u32::MAX))?)
}

/// Returns whether an entry of [`DESCRIPTORS`] is a socket.
pub fn is_socket(descriptor: &DirEntry) -> bool {
    descriptor.path().read_link().is_ok_and(|target| target.to_string_lossy().starts_with("socket:"))
}

pub fn is_listener(socket: impl AsFd) -> io::Result<bool> {
    Ok(sockopt::socket_acceptconn(socket)?)
}

/// Lowers the priority of the current thread. A failure is ignored.
pub fn set_thread_niceness(niceness: i32) {
    let _ = rustix::process::setpriority_process(None, niceness);
}

/// Returns how far the limit of open files can be raised.
pub(crate) fn max_open_files(limit: Rlimit) -> Option<u64> {
    limit.maximum
}

pub(crate) fn host_name() -> Option<String> {
    line_of("/proc/sys/kernel/hostname")
}

/// Returns a UUID that changes with each boot of the host.
pub fn boot_id() -> Option<String> {
    line_of("/proc/sys/kernel/random/boot_id")
}

fn line_of(path: &str) -> Option<String> {
    Some(fs::read_to_string(path).ok()?.trim().to_owned())
}
