//! The send queue of a Unix socket on Linux, as sock_diag(7) reports it. The ioctl SIOCOUTQ gives the same number, but
//! no safe function offers it.

use std::io;
use std::os::fd::{AsFd, OwnedFd};

use rustix::fs::fstat;
use rustix::io::retry_on_intr;
use rustix::net::{AddressFamily, SocketFlags, SocketType, netlink, socket_with};

const SOCK_DIAG_BY_FAMILY: u16 = 20;
const NLM_F_REQUEST: u16 = 1;
const AF_UNIX: u8 = 1;
const UDIAG_SHOW_RQLEN: u32 = 0x10;
const UNIX_DIAG_RQLEN: u16 = 4;
/// The size of `nlmsghdr` and `unix_diag_req`.
const REQUEST_BYTES: u32 = 40;
/// The size of `nlmsghdr` and `unix_diag_msg`, which attributes follow.
const RESPONSE_HEADER_BYTES: usize = 32;

/// Measures what the peer of a Unix socket has not read yet.
pub(crate) struct SendQueue {
    kernel: OwnedFd,
    request: Vec<u8>,
}

impl SendQueue {
    /// Returns `None` if the kernel does not report on this socket, for example because it is of another family, or
    /// belongs to another network namespace.
    pub(crate) fn of(socket: impl AsFd) -> Option<Self> {
        let inode = u32::try_from(fstat(socket).ok()?.st_ino).ok()?;
        let protocol = Some(netlink::SOCK_DIAG);
        let kernel = socket_with(AddressFamily::NETLINK, SocketType::DGRAM, SocketFlags::CLOEXEC, protocol).ok()?;
        let queue = Self { kernel, request: request(inode) };
        queue.memory_bytes().is_ok().then_some(queue)
    }

    /// Returns the memory of the writes that the peer has not read completely, which is more than their length. It is 0
    /// once the peer has read everything, or has closed its end.
    pub(crate) fn memory_bytes(&self) -> io::Result<u64> {
        let mut response = [0_u8; 256];
        retry_on_intr(|| rustix::io::write(&self.kernel, &self.request))?;
        let length = retry_on_intr(|| rustix::io::read(&self.kernel, &mut response[..]))?;

        let bytes = parse_response(&response[..length]);
        bytes.map(u64::from).ok_or_else(|| io::Error::other("the kernel does not report the socket's send queue"))
    }
}

fn request(inode: u32) -> Vec<u8> {
    let mut request = Vec::new();
    request.extend(REQUEST_BYTES.to_ne_bytes());
    request.extend(SOCK_DIAG_BY_FAMILY.to_ne_bytes());
    request.extend(NLM_F_REQUEST.to_ne_bytes());
    request.extend([0_u8; 8]); // No sequence number and no port.

    request.extend([AF_UNIX, 0, 0, 0]);
    request.extend(u32::MAX.to_ne_bytes()); // Any state.
    request.extend(inode.to_ne_bytes());
    request.extend(UDIAG_SHOW_RQLEN.to_ne_bytes());
    request.extend(u64::MAX.to_ne_bytes()); // No cookie.
    request
}

/// Returns the size of the send queue, or `None` if the response is an error.
fn parse_response(response: &[u8]) -> Option<u32> {
    // The only requested attribute comes first: its length, its type, the receive queue and the send queue.
    let attribute = response.get(RESPONSE_HEADER_BYTES..)?.first_chunk::<12>()?;
    let is_report = response[4..6] == SOCK_DIAG_BY_FAMILY.to_ne_bytes();
    if !is_report || attribute[2..4] != UNIX_DIAG_RQLEN.to_ne_bytes() {
        return None;
    }
    attribute.last_chunk().copied().map(u32::from_ne_bytes)
}
