//! Ports that a test has to name before its node starts.

use tokio::net::TcpSocket;

/// Returns a free address, and a socket that keeps the kernel from giving its port to another test. A node can still listen
/// there, because both have `SO_REUSEADDR`.
pub(crate) fn reserve() -> (String, TcpSocket) {
    let socket = TcpSocket::new_v4().expect("a socket");
    socket.set_reuseaddr(true).expect("sets");
    socket.bind(([127, 0, 0, 1], 0).into()).expect("a port");
    let address = socket.local_addr().expect("an address");
    (address.to_string(), socket)
}
