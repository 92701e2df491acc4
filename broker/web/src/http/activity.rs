//! What an HTTP connection is doing, and how long it may take for that.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use highwater_client::internal::Duplex;
use highwater_kafka::peer::limits::SILENCE_GRACE;
use highwater_kafka::server::limits::HANDSHAKE_TIME;
use highwater_services::base::budget::{Claim, Socket};
use highwater_services::base::limits::{SHORTAGE_CHECK, SHORTAGE_STALL, WRITE_STALL};
use highwater_services::base::sharing::CallerId;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::Notify;
use tokio::time::{Instant, timeout_at};

use super::Port;
use super::limits::LINGER_TIME;
use super::memory::MemoryShare;

/// Tracks what an HTTP connection is doing, in order to enforce its timeouts.
pub(super) struct Activity {
    pub(super) socket: Socket,
    max_idle: Duration,
    progress: Mutex<ConnectionProgress>,
    /// Wakes the timeout check when a deadline may have become earlier.
    changed: Notify,
}

struct ConnectionProgress {
    /// The number of requests whose responses are not completely written yet.
    exchanges: usize,
    /// When the head of the next request has to be complete. It applies only while no request is in progress.
    deadline: Instant,
    /// Whether no byte of the next request has arrived.
    is_idle: bool,
    /// Since when writes to the caller have been blocked, because it does not read its response.
    stalled: Option<Instant>,
    /// Whether the last answer is a stream, whose reader may pause.
    is_stream: bool,
    /// The caller that is charged for the memory of the last response, and since when.
    holder: Option<(CallerId, Instant)>,
}

impl Activity {
    pub(super) fn new(socket: Socket, max_idle: Duration) -> Arc<Self> {
        let deadline = Instant::now() + HANDSHAKE_TIME.min(max_idle);
        let progress = ConnectionProgress {
            exchanges: 0,
            deadline,
            is_idle: false,
            stalled: None,
            is_stream: false,
            holder: None,
        };
        Arc::new(Self { socket, max_idle, progress: Mutex::new(progress), changed: Notify::new() })
    }

    /// Completes when the connection has exceeded a timeout, and returns the reason.
    pub(super) async fn overdue(&self, port: &Port) -> &'static str {
        loop {
            match self.next_check(port) {
                Ok(Some(time)) => drop(timeout_at(time, self.changed.notified()).await),
                Ok(None) => self.changed.notified().await,
                Err(reason) => return reason,
            }
        }
    }

    fn next_check(&self, port: &Port) -> Result<Option<Instant>, &'static str> {
        let progress = self.progress.lock();
        let now = Instant::now();
        if let Some(since) = progress.stalled {
            if let Some((caller_id, held_since)) = progress.holder
                && !progress.is_stream
                && now >= held_since + SHORTAGE_STALL
                && port.memory.is_wanted_from(caller_id)
            {
                return Err("the caller reads slowly, and others wait for the memory that it holds");
            }
            let stall_limit = if port.memory.is_short() || port.probe_memory.is_short() {
                SHORTAGE_STALL
            } else if progress.is_stream {
                self.max_idle
            } else {
                WRITE_STALL
            };
            let is_overdue = now >= since + stall_limit;
            return if is_overdue {
                Err("the caller does not read its answer")
            } else {
                Ok(Some(now + SHORTAGE_CHECK))
            };
        }
        match progress.exchanges {
            0 if now >= progress.deadline => Err("no complete request arrived in time"),
            0 => Ok(Some(progress.deadline)),
            _ => Ok(None),
        }
    }

    /// Gives the caller time to finish a request that has been answered already.
    pub(super) fn linger(&self) {
        let mut progress = self.progress.lock();
        progress.deadline = Instant::now() + LINGER_TIME;
        progress.is_idle = false;
    }

    fn note_read(&self) {
        let mut progress = self.progress.lock();
        if std::mem::take(&mut progress.is_idle) {
            progress.deadline = Instant::now() + HANDSHAKE_TIME;
            self.changed.notify_one();
        }
    }

    fn note_write<T>(&self, outcome: Poll<T>) -> Poll<T> {
        let mut progress = self.progress.lock();
        if outcome.is_ready() {
            progress.stalled = None;
        } else if progress.stalled.is_none() {
            progress.stalled = Some(Instant::now());
            self.changed.notify_one();
        }
        outcome
    }
}

/// One HTTP request, from its head to the last byte of its response. Each request has it as an extension. Dropping it
/// releases the request's connection slot and memory, and starts the idle timeout.
pub(super) struct HttpExchange {
    activity: Arc<Activity>,
    claim: Mutex<Option<Claim>>,
    memory: Mutex<Option<MemoryShare>>,
}

impl HttpExchange {
    pub(super) fn begin(activity: &Arc<Activity>) -> Arc<Self> {
        let mut progress = activity.progress.lock();
        progress.exchanges += 1;
        progress.is_idle = false;
        Arc::new(Self { activity: Arc::clone(activity), claim: Mutex::new(None), memory: Mutex::new(None) })
    }

    /// Keeps new connections from displacing this connection, and holds its slot in the connection limit (`claim`)
    /// until the request ends.
    pub(super) fn keep_open(&self, claim: Claim) {
        self.activity.socket.keep();
        *self.claim.lock() = Some(claim);
    }

    /// Keeps new connections from displacing this connection for `time`. Used for a request without a claim.
    pub(super) fn keep_open_for(&self, time: Duration) {
        self.activity.socket.yield_after(time);
    }

    /// Holds the memory of the response, charged to the given caller, until the response is written.
    pub(super) fn hold(&self, memory: MemoryShare, caller_id: CallerId) {
        self.activity.progress.lock().holder = Some((caller_id, Instant::now()));
        *self.memory.lock() = Some(memory);
    }

    /// Records that the response begins, and whether it is a stream.
    pub(super) fn answer(&self, is_stream: bool) {
        self.activity.progress.lock().is_stream = is_stream;
    }
}

impl Drop for HttpExchange {
    fn drop(&mut self) {
        let Activity { socket, max_idle, progress, changed } = &*self.activity;
        let mut progress = progress.lock();
        progress.exchanges -= 1;
        if progress.exchanges == 0 {
            progress.deadline = Instant::now() + *max_idle;
            progress.is_idle = true;
            socket.yield_after(SILENCE_GRACE);
            changed.notify_one();
        }
    }
}

/// A connection's byte stream that reports its reads and writes to an `Activity`, for the timeouts.
pub(super) struct WatchedStream {
    stream: Box<dyn Duplex>,
    activity: Arc<Activity>,
}

impl WatchedStream {
    pub(super) fn new(stream: Box<dyn Duplex>, activity: Arc<Activity>) -> Self {
        Self { stream, activity }
    }
}

impl AsyncRead for WatchedStream {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let read = ready!(Pin::new(&mut self.stream).poll_read(context, into));
        self.activity.note_read();
        Poll::Ready(read)
    }
}

impl AsyncWrite for WatchedStream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.activity.note_write(written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(context, slices);
        self.activity.note_write(written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.stream).poll_flush(context);
        self.activity.note_write(flushed)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
