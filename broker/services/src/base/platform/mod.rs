//! The calls on sockets, threads and the host that differ between Linux and other systems.

#[cfg(all(target_os = "linux", not(feature = "posix")))]
#[path = "linux.rs"]
mod calls;
#[cfg(any(not(target_os = "linux"), feature = "posix"))]
#[path = "posix.rs"]
mod calls;

pub use calls::*;
