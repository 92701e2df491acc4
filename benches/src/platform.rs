//! The calls that only Linux has. Elsewhere the programs compile, but do not measure the same.

pub use calls::{sendfile, set_tcp_congestion};

#[cfg(target_os = "linux")]
mod calls {
    pub use rustix::fs::sendfile;
    pub use rustix::net::sockopt::set_tcp_congestion;
}

#[cfg(not(target_os = "linux"))]
mod calls {
    use std::os::fd::AsFd;

    use rustix::io::{Errno, Result};

    pub fn sendfile(
        _socket: impl AsFd,
        _file: impl AsFd,
        _position: Option<&mut u64>,
        _length: usize,
    ) -> Result<usize> {
        Err(Errno::NOSYS)
    }

    pub fn set_tcp_congestion(_socket: impl AsFd, _name: &str) -> Result<()> {
        Err(Errno::NOSYS)
    }
}
