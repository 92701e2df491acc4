//! The buffers of sockets on Linux. The sockets are named by number, because a thread that does not own them checks them.
#![allow(unsafe_code, reason = "no safe function offers SO_MEMINFO or SO_BUF_LOCK")]

use std::io;
use std::os::fd::RawFd;

use libc::{
    IPPROTO_TCP, SO_MEMINFO, SO_RCVBUF, SO_RCVBUFFORCE, SO_RCVLOWAT, SO_SNDBUF, SO_SNDBUFFORCE, SOL_SOCKET, TCP_INFO,
    TCP_WINDOW_CLAMP, c_int, socklen_t,
};

use super::{BufferUse, Direction};

/// The socket option, added in Linux 5.15, that says which buffers the kernel may not auto-tune. It has one bit for
/// each buffer.
const SO_BUF_LOCK: c_int = 72;
const SEND_LOCK: c_int = 1;
const RECEIVE_LOCK: c_int = 2;
/// The number of steps in which [`grow_receive_buffer`] approaches a size.
const GROWTH_STEPS: c_int = 32;

/// Returns the size and use of a socket's receive and send buffers, or `None` if the kernel does not report them, as in
/// some sandboxes.
pub(crate) fn socket_buffers(socket: RawFd) -> Option<[BufferUse; 2]> {
    let numbers = get_numbers(socket, SOL_SOCKET, SO_MEMINFO).ok()?;
    let [received, receive_size, _, send_size, _, unsent] = numbers.map(|number| number as usize);
    let receive = BufferUse { size_bytes: receive_size, queued_bytes: received };
    let send = BufferUse { size_bytes: send_size, queued_bytes: unsent };
    Some([receive, send])
}

/// Returns the most bytes that a connection has received in one round trip. Only more than that grows its buffer.
pub(crate) fn peak_round_trip_bytes(socket: RawFd) -> Option<usize> {
    // This is `tcp_info` up to its field `tcpi_rcv_space`.
    let [.., peak_bytes] = get_numbers::<25>(socket, IPPROTO_TCP, TCP_INFO).ok()?;
    Some(peak_bytes as usize)
}

/// Gives a buffer a fixed size, which the kernel no longer tunes.
///
/// Without `CAP_NET_ADMIN`, a send buffer gets at most twice `net.core.wmem_max`. Before Linux 5.15, a receive buffer
/// also gets at most twice `net.core.rmem_max`. By default, that is 416 KiB.
pub(crate) fn cap_socket_buffer(socket: RawFd, direction: Direction, bytes: usize) {
    let (option, privileged_option) = match direction {
        Direction::Receive => (SO_RCVBUF, SO_RCVBUFFORCE),
        Direction::Send => (SO_SNDBUF, SO_SNDBUFFORCE),
    };
    let bytes = c_int::try_from(bytes).unwrap_or(c_int::MAX);

    // The kernel doubles the value, and silently lowers it to the host's maximum.
    let _ = set_option(socket, SOL_SOCKET, option, bytes / 2);
    let is_too_small = || get_option(socket, option).is_ok_and(|size| size < bytes - 1);
    if is_too_small() {
        let _ = set_option(socket, SOL_SOCKET, privileged_option, bytes / 2);
    }
    if direction == Direction::Send {
        return;
    }

    if is_too_small() {
        // After a failure, the buffer keeps the smaller size.
        let _ = grow_receive_buffer(socket, bytes);
    }
    // The window would otherwise keep the limit of an earlier, smaller buffer.
    let _ = set_option(socket, IPPROTO_TCP, TCP_WINDOW_CLAMP, bytes);
}

/// Lets the kernel tune a buffer again, starting from its present size. This fails before Linux 5.15.
pub(crate) fn uncap_socket_buffer(socket: RawFd, direction: Direction) -> io::Result<()> {
    let lock = if direction == Direction::Receive { RECEIVE_LOCK } else { SEND_LOCK };
    let locks = get_option(socket, SO_BUF_LOCK)?;
    set_option(socket, SOL_SOCKET, SO_BUF_LOCK, locks & !lock)
}

/// Grows a capped receive buffer to about this size, regardless of `net.core.rmem_max`. It stays capped.
///
/// The kernel grows an unlocked buffer until it can hold `SO_RCVLOWAT` bytes, for up to half of `net.ipv4.tcp_rmem`. It
/// adds an overhead that depends on the connection's packets and cannot be read, so this takes several steps.
fn grow_receive_buffer(socket: RawFd, bytes: c_int) -> io::Result<()> {
    let locks = get_option(socket, SO_BUF_LOCK)?;
    set_option(socket, SOL_SOCKET, SO_BUF_LOCK, locks & !RECEIVE_LOCK)?;

    // Nothing returns early from here on, because both options have to be reset.
    for step in 1..=GROWTH_STEPS {
        let _ = set_option(socket, SOL_SOCKET, SO_RCVLOWAT, bytes / GROWTH_STEPS * step);
        if get_option(socket, SO_RCVBUF).is_ok_and(|size| size >= bytes - bytes / 16) {
            break;
        }
    }
    // This also wakes the reader if bytes have arrived meanwhile.
    let _ = set_option(socket, SOL_SOCKET, SO_RCVLOWAT, 1);
    set_option(socket, SOL_SOCKET, SO_BUF_LOCK, locks)?;

    // With tiny packets, the overhead is so large that a single step goes too far.
    if get_option(socket, SO_RCVBUF)? - bytes > bytes / 8 {
        set_option(socket, SOL_SOCKET, SO_RCVBUF, bytes / 2)?;
    }
    Ok(())
}

/// Reads an option of the level `SOL_SOCKET`.
fn get_option(socket: RawFd, option: c_int) -> io::Result<c_int> {
    let [value] = get_numbers(socket, SOL_SOCKET, option)?;
    Ok(value.cast_signed())
}

fn get_numbers<const COUNT: usize>(socket: RawFd, level: c_int, option: c_int) -> io::Result<[u32; COUNT]> {
    let mut numbers = [0_u32; COUNT];
    let mut length = size_of_val(&numbers) as socklen_t;
    // SAFETY: the kernel writes at most `length` bytes, and both pointers outlive the call.
    let answer = unsafe { libc::getsockopt(socket, level, option, numbers.as_mut_ptr().cast(), &mut length) };
    if answer == 0 { Ok(numbers) } else { Err(io::Error::last_os_error()) }
}

fn set_option(socket: RawFd, level: c_int, option: c_int, value: c_int) -> io::Result<()> {
    let length = size_of_val(&value) as socklen_t;
    // SAFETY: the kernel reads `length` bytes of a value that outlives the call.
    let answer = unsafe { libc::setsockopt(socket, level, option, (&raw const value).cast(), length) };
    if answer == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};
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

    #[test]
    fn a_new_connection_has_a_peak_of_at_most_its_first_window() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let [receive, _] = socket_buffers(stream.as_raw_fd()).unwrap();
        let peak_bytes = peak_round_trip_bytes(stream.as_raw_fd()).unwrap();
        assert!((10_000..=receive.size_bytes).contains(&peak_bytes), "{peak_bytes} bytes");
    }

    /// On a host with the default `net.core.rmem_max`, a cap of several MiB left a buffer with 416 KiB.
    #[test]
    fn a_receive_buffer_grows_without_the_option_that_the_host_limits() {
        const MIB: c_int = 1 << 20;
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let socket = stream.as_raw_fd();
        cap_socket_buffer(socket, Direction::Receive, 40_000);
        cap_socket_buffer(socket, Direction::Send, 60_000);

        grow_receive_buffer(socket, MIB).unwrap();
        let size = get_option(socket, SO_RCVBUF).unwrap();
        assert!((MIB - MIB / 16..=MIB + MIB / 8).contains(&size), "{size} bytes");
        assert_eq!(get_option(socket, SO_RCVLOWAT).unwrap(), 1);
        assert_eq!(get_option(socket, SO_BUF_LOCK).unwrap(), RECEIVE_LOCK | SEND_LOCK);

        uncap_socket_buffer(socket, Direction::Receive).unwrap();
        assert_eq!(get_option(socket, SO_RCVBUF).unwrap(), size);
        assert_eq!(get_option(socket, SO_BUF_LOCK).unwrap(), SEND_LOCK);
    }
}
