//! A client's TCP connection, whose reads and writes keep its buffers within their budget.

use std::io::{self, IoSlice};
use std::os::fd::{AsRawFd, BorrowedFd};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use parking_lot::Mutex;
use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf};
use tokio::net::TcpStream;

use super::SocketBuffers;
use super::shares::BASE_BYTES;
use crate::base::limits::{SHORTAGE_STALL, SMALL_BYTES, WRITE_STALL};
use crate::base::memory;
use crate::base::platform::{self, Direction};

/// An accepted connection. Dropping it returns its share of the budget, also when its task is cancelled.
pub struct ClientSocket {
    stream: TcpStream,
    buffers: Arc<Mutex<SocketBuffers>>,
    /// The bytes that have passed since the last check, by [`Direction`].
    unchecked_bytes: [usize; 2],
    /// Whether the last write found the buffer full.
    is_blocked: bool,
}

impl ClientSocket {
    pub fn new(stream: TcpStream) -> Self {
        memory::expect(SMALL_BYTES);
        // This fails only for a connection that has ended already.
        let segment_bytes = SockRef::from(&stream).tcp_mss().unwrap_or(0);
        let buffers = SocketBuffers::open(stream.as_raw_fd(), segment_bytes as usize);
        Self { stream, buffers, unchecked_bytes: [0; 2], is_blocked: false }
    }

    /// Returns the socket, to wait for it and to set options. Reads and writes have to use this type.
    pub fn tcp(&self) -> &TcpStream {
        &self.stream
    }

    /// Writes without waiting.
    pub fn try_write(&mut self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        self.count(Direction::Send, length_of(slices));
        let written = match slices {
            [slice] => self.stream.try_write(slice),
            slices => self.stream.try_write_vectored(slices),
        };
        self.note_write(written)
    }

    /// Sends up to `length` bytes of a file without waiting, and moves `position` past them.
    pub fn try_send_file(&mut self, file: BorrowedFd<'_>, position: &mut u64, length: usize) -> io::Result<usize> {
        self.count(Direction::Send, length);
        let sent = self.stream.try_io(Interest::WRITABLE, || platform::send_file(&self.stream, file, position, length));
        self.note_write(sent)
    }

    fn note_write(&mut self, written: io::Result<usize>) -> io::Result<usize> {
        self.is_blocked = written.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock);
        written
    }

    fn count(&mut self, direction: Direction, bytes: usize) {
        let unchecked_bytes = &mut self.unchecked_bytes[direction as usize];
        *unchecked_bytes += bytes;
        if *unchecked_bytes >= BASE_BYTES {
            *unchecked_bytes = 0;
            self.buffers.lock().check_busy(direction);
        }
    }
}

fn length_of(slices: &[IoSlice<'_>]) -> usize {
    slices.iter().map(|slice| slice.len()).sum()
}

impl Drop for ClientSocket {
    fn drop(&mut self) {
        self.buffers.lock().close();
        // The kernel would keep unsent bytes for minutes, and charge them to this process. Failures do no other harm.
        if self.is_blocked {
            let _ = rustix::net::sockopt::set_socket_linger(&self.stream, Some(Duration::ZERO));
        } else {
            // The buffer may hold a complete response, which a client that keeps reading has to get.
            let stall = if memory::current().is_short() { SHORTAGE_STALL } else { WRITE_STALL };
            let _ = platform::limit_retransmission(&self.stream, stall);
        }
    }
}

impl AsyncRead for ClientSocket {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let before = into.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(context, into))?;

        let bytes = into.filled().len() - before;
        if bytes >= SMALL_BYTES {
            memory::expect(bytes);
        }
        self.count(Direction::Receive, bytes);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for ClientSocket {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.count(Direction::Send, bytes.len());
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.is_blocked = written.is_pending();
        written
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.count(Direction::Send, length_of(slices));
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, slices);
        self.is_blocked = written.is_pending();
        written
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
