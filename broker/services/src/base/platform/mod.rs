//! The calls on sockets, threads and the host that differ between Linux and other systems.

#[cfg(all(target_os = "linux", not(feature = "posix")))]
#[path = "linux.rs"]
mod calls;
#[cfg(any(not(target_os = "linux"), feature = "posix"))]
#[path = "posix.rs"]
mod calls;
#[cfg(all(target_os = "linux", not(feature = "posix")))]
mod linux_buffers;

pub use calls::*;
#[cfg(all(target_os = "linux", not(feature = "posix")))]
pub(crate) use linux_buffers::*;

/// One of the two buffers of a socket.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Direction {
    Receive,
    Send,
}

/// The capacity of a socket buffer, and the bytes in it.
#[derive(Clone, Copy)]
pub(crate) struct BufferUse {
    pub(crate) size_bytes: usize,
    pub(crate) queued_bytes: usize,
}
