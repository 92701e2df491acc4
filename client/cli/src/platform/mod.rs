//! The calls on sockets and signals that differ between Linux and other systems.

#[cfg(all(target_os = "linux", not(feature = "posix")))]
#[path = "linux.rs"]
mod calls;
#[cfg(any(not(target_os = "linux"), feature = "posix"))]
#[path = "posix.rs"]
mod calls;
#[cfg(all(target_os = "linux", not(feature = "posix")))]
mod send_queue;

pub(crate) use calls::*;
