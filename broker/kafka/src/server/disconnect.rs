//! Disconnects clients without the help of their tasks, whose threads may all wait for a disk.

use std::io;
use std::net::{Shutdown, SocketAddr};
use std::os::fd::{OwnedFd, RawFd};

use filedescriptor::FileDescriptor;
use highwater_services::base::platform;
use socket2::Socket;

use super::limits::LISTEN_BACKLOG;

/// Listeners whose clients are disconnected.
#[derive(Default)]
pub struct ClosedPorts {
    listeners: Vec<Socket>,
}

impl ClosedPorts {
    /// Shuts down the connections that were accepted at these addresses. Their tasks notice that when they run again.
    pub fn close(addresses: &[SocketAddr]) -> io::Result<Self> {
        let mut listeners = Vec::new();
        for entry in std::fs::read_dir(platform::DESCRIPTORS)?.flatten() {
            // Closing a duplicate of a file could wait for its disk.
            if !platform::is_socket(&entry) {
                continue;
            }
            let Ok(number) = entry.file_name().to_string_lossy().parse() else { continue };
            let Some(socket) = socket_at(number, addresses) else { continue };
            if platform::is_listener(&socket)? {
                listeners.push(socket);
            } else if socket.peer_addr().is_ok() {
                // It fails only if the client has left.
                let _ = socket.shutdown(Shutdown::Both);
            }
        }
        Ok(Self { listeners })
    }

    /// Closes the connections that have arrived since the last call. The kernel completes their TCP handshake, and
    /// their clients would wait for a response.
    pub fn turn_away(&self) {
        for listener in &self.listeners {
            for _ in 0..LISTEN_BACKLOG {
                if listener.accept().is_err() {
                    break;
                }
            }
        }
    }
}

/// Returns a duplicate of the file descriptor `number`, if it is a socket whose local address is one of `addresses`.
fn socket_at(number: RawFd, addresses: &[SocketAddr]) -> Option<Socket> {
    // The number may go to another socket at any time. A duplicate stays the one that is checked.
    let duplicate = FileDescriptor::dup(&number).ok()?.as_file().ok()?;
    let socket = Socket::from(OwnedFd::from(duplicate));
    let local = socket.local_addr().ok()?.as_socket()?;
    addresses.iter().any(|address| accepts(*address, local)).then_some(socket)
}

fn accepts(listener: SocketAddr, local: SocketAddr) -> bool {
    listener.port() == local.port() && (listener.ip().is_unspecified() || listener.ip() == local.ip())
}
