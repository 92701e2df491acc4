//! The buffers of sockets on Linux. The sockets are named by number, because a thread that does not own them checks them.
#![allow(unsafe_code, reason = "no safe function offers SO_MEMINFO or SO_BUF_LOCK")]

use std::io;
use std::os::fd::RawFd;

use libc::{IPPROTO_TCP, SO_MEMINFO, SO_RCVBUF, SO_SNDBUF, SOL_SOCKET, TCP_WINDOW_CLAMP, c_int, socklen_t};

use super::{BufferUse, Direction};

/// The option of Linux 5.15 that says which buffers the kernel may not tune, and its two bits.
const SO_BUF_LOCK: c_int = 72;
const SEND_LOCK: c_int = 1;
const RECEIVE_LOCK: c_int = 2;

/// Returns the receive buffer and the send buffer of a socket. Some sandboxes do not tell.
pub(crate) fn socket_buffers(socket: RawFd) -> Option<[BufferUse; 2]> {
    let mut numbers = [0_u32; 6];
    let mut length = size_of_val(&numbers) as socklen_t;
    // SAFETY: the kernel writes at most `length` bytes, and both pointers outlive the call.
    let answer = unsafe { libc::getsockopt(socket, SOL_SOCKET, SO_MEMINFO, numbers.as_mut_ptr().cast(), &mut length) };

    let [received, receive_size, _, send_size, _, unsent] = numbers.map(|number| number as usize);
    let receive = BufferUse { size_bytes: receive_size, queued_bytes: received };
    let send = BufferUse { size_bytes: send_size, queued_bytes: unsent };
    (answer == 0).then_some([receive, send])
}

/// Gives a buffer a fixed size. It gets at most twice `net.core.rmem_max` or `wmem_max`.
pub(crate) fn cap_socket_buffer(socket: RawFd, direction: Direction, bytes: usize) {
    let option = if direction == Direction::Receive { SO_RCVBUF } else { SO_SNDBUF };
    let bytes = c_int::try_from(bytes).unwrap_or(c_int::MAX);
    // The kernel doubles the value. It accepts any.
    let _ = set_option(socket, SOL_SOCKET, option, bytes / 2);
    if direction == Direction::Receive {
        // The window would otherwise keep the limit of an earlier, smaller buffer.
        let _ = set_option(socket, IPPROTO_TCP, TCP_WINDOW_CLAMP, bytes);
    }
}

/// Sets whether the receive buffer and the send buffer keep their sizes. The kernel tunes the others.
pub(crate) fn set_capped_buffers(socket: RawFd, [receive, send]: [bool; 2]) -> io::Result<()> {
    set_option(socket, SOL_SOCKET, SO_BUF_LOCK, c_int::from(receive) * RECEIVE_LOCK + c_int::from(send) * SEND_LOCK)
}

fn set_option(socket: RawFd, level: c_int, option: c_int, value: c_int) -> io::Result<()> {
    let length = size_of_val(&value) as socklen_t;
    // SAFETY: the kernel reads `length` bytes of a value that outlives the call.
    let answer = unsafe { libc::setsockopt(socket, level, option, (&raw const value).cast(), length) };
    if answer == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;
    use std::os::fd::AsRawFd;

    use super::*;

    #[test]
    fn a_cap_sets_the_size_of_one_buffer() {
        let socket = TcpListener::bind("127.0.0.1:0").unwrap();
        cap_socket_buffer(socket.as_raw_fd(), Direction::Receive, 40_000);
        cap_socket_buffer(socket.as_raw_fd(), Direction::Send, 60_000);

        let buffers = socket_buffers(socket.as_raw_fd()).unwrap();
        assert_eq!(buffers.map(|buffer| buffer.size_bytes), [40_000, 60_000]);
        assert!(socket_buffers(-1).is_none());
    }
}
