//! Outgoing connections to other nodes. The thread that queues a frame also writes it, and no thread waits for another.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, ErrorKind, IoSlice, Write};
use std::sync::Arc;

use bytes::{Buf, Bytes};
use highwater_node::peer_frame::Frame;
use highwater_node::{Lane, PeerQueue};
use parking_lot::{Mutex, RwLock};
use rustls::ClientConnection;
use tokio::net::TcpStream;
use tokio::sync::Notify;

/// Bytes taken from the queue at a time.
const BATCH_BYTES: usize = 1 << 20;
/// Maximum number of buffers in one system call.
const PIECES: usize = 256;
/// Maximum number of encrypted bytes that wait for the socket.
const TLS_BYTES: usize = 256 * 1024;

/// An open connection, and the frames that are not fully written yet.
struct LinkWriter {
    stream: Arc<TcpStream>,
    /// Encrypts the frames, if the connection has TLS.
    tls: Option<Box<ClientConnection>>,
    pieces: VecDeque<Bytes>,
}

/// The connection to a node for one kind of frames. It may be down.
pub struct PeerLink {
    queue: Arc<PeerQueue>,
    lane: Lane,
    writer: Mutex<Option<LinkWriter>>,
    /// Notified when the socket is full, or the connection has failed.
    pub stuck: Notify,
}

impl PeerLink {
    pub fn lane(&self) -> Lane {
        self.lane
    }

    pub fn connect(&self, stream: Arc<TcpStream>, mut tls: Option<Box<ClientConnection>>) {
        tls.iter_mut().for_each(|tls| tls.set_buffer_limit(Some(TLS_BYTES)));
        *self.writer.lock() = Some(LinkWriter { stream, tls, pieces: VecDeque::new() });
        self.write();
    }

    /// Drops the connection and all queued frames, which would be too old for the next one.
    pub fn disconnect(&self) {
        *self.writer.lock() = None;
        self.queue.clear(self.lane);
    }

    pub fn is_connected(&self) -> bool {
        self.writer.lock().is_some()
    }

    /// Writes queued frames, unless another thread is writing. That thread checks the queue again before it stops.
    pub fn write(&self) {
        while let Some(mut writer) = self.writer.try_lock() {
            let Some(open) = writer.as_mut() else { return };
            if let Err(error) = open.write(&self.queue, self.lane) {
                if error.kind() != ErrorKind::WouldBlock {
                    *writer = None;
                }
                return self.stuck.notify_one();
            }
            drop(writer);
            if self.queue.is_empty(self.lane) {
                return;
            }
        }
    }
}

impl LinkWriter {
    /// Writes until the queue is empty. A full socket is returned as an error, `WouldBlock`.
    fn write(&mut self, queue: &PeerQueue, lane: Lane) -> io::Result<()> {
        let mut frames: Vec<Frame> = Vec::new();
        loop {
            if let Some(tls) = &mut self.tls {
                while tls.wants_write() {
                    tls.write_tls(&mut SocketWriter(&self.stream))?;
                }
            }
            if self.pieces.is_empty() {
                queue.take(lane, BATCH_BYTES, &mut frames);
                self.pieces.extend(frames.drain(..).flat_map(Frame::into_pieces));
            }
            if self.pieces.is_empty() {
                return Ok(());
            }
            let slices: Vec<IoSlice<'_>> = self.pieces.iter().take(PIECES).map(|piece| IoSlice::new(piece)).collect();
            let written = match &mut self.tls {
                Some(tls) => tls.writer().write_vectored(&slices)?,
                None => self.stream.try_write_vectored(&slices)?,
            };
            self.advance(written);
        }
    }

    fn advance(&mut self, mut written: usize) {
        while let Some(first) = self.pieces.front_mut() {
            if written < first.len() {
                first.advance(written);
                return;
            }
            written -= first.len();
            self.pieces.pop_front();
        }
    }
}

/// Writes to a socket without waiting.
struct SocketWriter<'a>(&'a TcpStream);

impl Write for SocketWriter<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.try_write(bytes)
    }

    fn write_vectored(&mut self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        self.0.try_write_vectored(slices)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The connections to all other nodes.
#[derive(Default)]
pub struct Links(RwLock<BTreeMap<i32, Vec<Arc<PeerLink>>>>);

impl Links {
    pub fn open(&self, node_id: i32, lane: Lane, queue: Arc<PeerQueue>) -> Arc<PeerLink> {
        let link = Arc::new(PeerLink { queue, lane, writer: Mutex::new(None), stuck: Notify::new() });
        self.0.write().entry(node_id).or_default().push(Arc::clone(&link));
        link
    }

    pub fn close(&self, node_id: i32) {
        self.0.write().remove(&node_id);
    }

    /// Whether the connections to a node take their frames from this queue. A node that is removed and added again gets
    /// a new queue.
    pub fn uses(&self, node_id: i32, queue: &Arc<PeerQueue>) -> bool {
        self.0.read().get(&node_id).into_iter().flatten().any(|link| Arc::ptr_eq(&link.queue, queue))
    }

    /// Writes the frames that are queued for a node.
    pub(crate) fn write(&self, node_id: i32) {
        for link in self.0.read().get(&node_id).into_iter().flatten() {
            if !link.queue.is_empty(link.lane) {
                link.write();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use tokio::net::TcpListener;

    use super::*;

    /// Two connections broke while all threads of the runtime were writing to them. They retried for ever, no thread
    /// was left to notice that the sockets were closed, and all other nodes took this one for dead.
    #[tokio::test]
    async fn writing_to_a_broken_connection_closes_it() -> io::Result<()> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let stream = TcpStream::connect(listener.local_addr()?).await?;
        stream.writable().await?;
        drop(listener.accept().await?);
        let link = Links::default().open(1, Lane::Control, Arc::new(PeerQueue::new(1, 0, usize::MAX)));
        link.connect(Arc::new(stream), None);
        // This loop never waits, so that the runtime cannot check the socket.
        let deadline = Instant::now() + Duration::from_secs(10);
        while link.is_connected() {
            link.writer.lock().iter_mut().for_each(|open| open.pieces.push_back(Bytes::from_static(b"a frame")));
            link.write();
            assert!(Instant::now() < deadline, "the connection must be closed");
        }
        Ok(())
    }
}
