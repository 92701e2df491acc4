//! The read buffer of a connection: fills it from the socket, takes memory for it, and cuts requests off it.

use std::cell::RefCell;
use std::sync::atomic::Ordering;

use bytes::{Buf, BytesMut};
use futures_util::FutureExt;
use highwater_protocol::frame::{LENGTH_BYTES, checked_length};
use highwater_services::base::limits::{READ_BYTES, SMALL_BYTES};
use highwater_services::base::memory;
use tokio::io::AsyncReadExt;
use tokio::time::Instant;

use super::{CloseReason, Connection};
use crate::api::RequestError;
use crate::server::limits::{
    LARGE_REQUEST_WAIT, MEMORY_WAIT, MEMORY_WAITERS, READ_STALL_BYTES, REUSED_BUFFER_BYTES, WIDE_READ_BYTES,
};
use crate::server::proxy;

thread_local! {
    /// A buffer that the idle connections of a thread read into, so that ten thousand idle connections need no ten
    /// thousand buffers.
    static SCRATCH: RefCell<Box<[u8]>> = RefCell::new(vec![0; READ_BYTES].into());
}

/// How far an incomplete request has arrived. The next [`READ_STALL_BYTES`] must arrive within `READ_STALL`.
#[derive(Clone, Copy)]
pub(super) struct RequestProgress {
    pub(super) since: Instant,
    bytes: usize,
}

/// Returns how many bytes a connection may buffer without reserving memory. The limit is lower while memory is short,
/// because thousands of such connections could fill a small node.
fn unreserved_bytes() -> usize {
    if memory::current().is_short() { SMALL_BYTES } else { READ_BYTES }
}

impl Connection {
    pub(super) fn fill(&mut self) -> Result<(), CloseReason> {
        // Unlike `try_read`, `read` knows that the socket is empty if the buffer is not filled, which saves a system
        // call.
        let taken = if self.read.capacity() == 0 {
            SCRATCH.with_borrow_mut(|scratch| {
                let taken = self.stream.read(&mut scratch[..unreserved_bytes()]).now_or_never();
                if let Some(Ok(bytes)) = taken {
                    self.read.reserve(if bytes <= SMALL_BYTES { bytes } else { READ_BYTES });
                    self.read.extend_from_slice(&scratch[..bytes]);
                }
                taken
            })
        } else {
            let needed = self.next_read_bytes()?;
            if !self.read.try_reclaim(needed) {
                self.read.reserve(if self.wide_reads.is_some() { needed.max(WIDE_READ_BYTES) } else { needed });
            }
            self.stream.read_buf(&mut self.read).now_or_never()
        };

        match taken {
            None => Ok(()),
            Some(Ok(0)) => Err(CloseReason::ByClient),
            Some(Ok(bytes)) => {
                if bytes >= READ_BYTES {
                    self.try_widen();
                }
                if let Some(permit) = &mut self.buffer_memory {
                    permit.set_filled(self.read.len());
                }
                if let Some((reservation, request_bytes)) = &mut self.reservation {
                    reservation.shrink_to(request_bytes.saturating_sub(self.read.len()));
                }

                self.last_input = Instant::now();
                if self.progress.is_none_or(|progress| self.read.len() >= progress.bytes + READ_STALL_BYTES) {
                    self.progress = Some(RequestProgress { since: self.last_input, bytes: self.read.len() });
                }
                Ok(())
            }
            Some(Err(error)) => Err(error.into()),
        }
    }

    /// Returns the buffer capacity for the next read. It covers the announced length of a request only once memory is
    /// reserved for that request.
    fn next_read_bytes(&self) -> Result<usize, CloseReason> {
        let unreserved = unreserved_bytes();
        let has_memory =
            self.buffer_memory.is_some() || !self.server.limits().budget().memory.counts_announced_lengths();
        if !has_memory || self.read.len() < unreserved {
            return Ok(unreserved.max(self.read.len()));
        }
        let missing = self.first_request_bytes()?.saturating_sub(self.read.len());
        Ok(missing + unreserved)
    }

    fn first_request_bytes(&self) -> Result<usize, CloseReason> {
        Ok(LENGTH_BYTES + self.announced_length()?.unwrap_or(0))
    }

    /// Returns whether this connection has a permit for a large read buffer, acquiring one if it is free.
    fn try_widen(&mut self) -> bool {
        if self.wide_reads.is_none() {
            self.wide_reads = self.server.limits().budget().wide_reads.try_take(self.caller_id, 1);
        }
        self.wide_reads.is_some()
    }

    /// Reserves memory for the whole request that is arriving, once the read buffer has outgrown the size that needs no
    /// reservation.
    pub(super) async fn reserve_for_arriving(&mut self) -> Result<(), CloseReason> {
        let unreserved = unreserved_bytes();
        if self.read.len() < unreserved {
            self.buffer_memory = None;
            return Ok(());
        }

        let begun = Instant::now();
        if self.buffer_memory.is_none() {
            self.large_since = begun;
        }
        // All of it at once: requests that each held a part would wait for each other.
        let request_bytes = self.first_request_bytes()?.max(self.read.len());
        self.reserve_large(request_bytes).await?;
        let needs_permit =
            self.reservation.is_some() || self.server.limits().budget().memory.counts_announced_lengths();
        if needs_permit && !self.lacks_memory {
            self.reserve(request_bytes, unreserved).await?;
        }
        // The client cannot send while the node waits for memory.
        self.large_since += begun.elapsed();
        Ok(())
    }

    /// Reserves free memory of the process for a request that is larger than the largest permit of the request pool. On
    /// a small node, such requests run one after another.
    async fn reserve_large(&mut self, bytes: usize) -> Result<(), CloseReason> {
        let is_counted = self.buffer_memory.as_ref().is_some_and(|permit| permit.amount() >= bytes);
        if is_counted || self.reservation.is_some() || bytes <= self.server.limits().budget().memory.largest_permit() {
            return Ok(());
        }
        // Their responses would wait, too. They may be what holds the memory.
        self.lacks_memory = !self.pending.is_empty() && memory::current().free_for_buffers() < 2 * bytes;
        if self.lacks_memory {
            return Ok(());
        }

        self.actions.run(self.server.cluster().notifiers());
        let reserved = memory::reserve_within(bytes, LARGE_REQUEST_WAIT).await;
        self.reservation = Some((reserved.map_err(RequestError::NoMemory)?, bytes));
        // Until the next measurement, the pools would still offer the same memory to others.
        self.server.limits().budget().pools.fit_to_memory();
        self.progress = Some(RequestProgress { since: Instant::now(), bytes: self.read.len() });
        Ok(())
    }

    /// Reserves memory for a request from the request pool, and waits for it if necessary.
    ///
    /// A connection with pending requests does not wait here, because their responses would be delayed too, and keep
    /// their own memory. A request of up to `unreserved` bytes does not wait either. A small request that is its
    /// connection's only one is already in the buffer and needs no reservation, so clients that fill the memory with
    /// large requests block nobody else.
    pub(super) async fn reserve(&mut self, bytes: usize, unreserved: usize) -> Result<(), CloseReason> {
        if bytes <= SMALL_BYTES && self.pending.is_empty() {
            return Ok(());
        }
        let permit =
            self.buffer_memory.get_or_insert_with(|| self.server.limits().budget().memory.empty(self.caller_id));
        let is_reserved = self.reservation.is_some() && permit.amount() > 0;
        if is_reserved || permit.amount() >= bytes || permit.try_resize(bytes) {
            return Ok(());
        }
        self.lacks_memory = !self.pending.is_empty();
        if self.lacks_memory || bytes <= unreserved {
            return Ok(());
        }
        // A connection that waits keeps its socket buffer full. Only closing it frees that.
        let used = memory::current();
        let is_line_long = self.server.limits().budget().memory.waiting_callers() >= MEMORY_WAITERS;
        if used.free_for_buffers() == 0 || (used.is_short() && is_line_long) {
            return Err(CloseReason::NoMemory);
        }

        self.actions.run(self.server.cluster().notifiers());
        let has_grown = tokio::time::timeout(MEMORY_WAIT, permit.grow_to(bytes)).await.is_ok();
        // There may be plenty again, of which no waiter is told.
        if has_grown || permit.try_resize(bytes) { Ok(()) } else { Err(CloseReason::NoMemory) }
    }

    /// Returns the length of the first request in the buffer, if it is complete.
    pub(super) fn frame_length(&self) -> Result<Option<usize>, CloseReason> {
        Ok(self.announced_length()?.filter(|length| self.read.len() >= LENGTH_BYTES + length))
    }

    /// Returns the length of the first request in the buffer, even if only its length prefix has arrived.
    pub(super) fn announced_length(&self) -> Result<Option<usize>, CloseReason> {
        let Some(prefix) = self.read.first_chunk::<LENGTH_BYTES>() else { return Ok(None) };
        if prefix.starts_with(&[0x16, 0x03]) {
            return Err(CloseReason::Tls);
        }
        match checked_length(i32::from_be_bytes(*prefix), self.server.config().max_request_bytes) {
            Ok(length) => Ok(Some(length)),
            Err(_) if proxy::is_header(&self.read) => Err(CloseReason::ProxyHeader),
            Err(error) => Err(error.into()),
        }
    }

    /// Takes the first request out of the buffer, without its length.
    pub(super) fn split_frame(&mut self, length: usize) -> BytesMut {
        self.reservation = None;
        self.read.advance(LENGTH_BYTES);
        // A small last request takes the whole buffer, which frees it.
        let is_last = self.read.len() == length && length < SMALL_BYTES;
        let frame = if is_last { self.take_buffer() } else { self.read.split_to(length) };
        // No budget counts a buffer between two requests.
        if length > REUSED_BUFFER_BYTES || (length > READ_BYTES && !self.try_widen()) {
            self.read = BytesMut::from(&self.read[..]);
        }

        // The rest is the beginning of another request, whose time limit starts now.
        self.restart_progress();
        self.server.telemetry().metrics().bytes_in.fetch_add(length as u64, Ordering::Relaxed);
        frame
    }

    /// Restarts the time limit of the incomplete request: the client cannot send while nothing is read.
    pub(super) fn restart_progress(&mut self) {
        if self.buffer_memory.is_some() {
            self.large_since = Instant::now();
        }
        let bytes = self.read.len();
        self.progress = (bytes > 0).then(|| RequestProgress { since: Instant::now(), bytes });
    }

    pub(super) fn take_buffer(&mut self) -> BytesMut {
        self.wide_reads = None;
        std::mem::take(&mut self.read)
    }

    pub(super) fn holds_empty_buffer(&self) -> bool {
        self.read.is_empty() && (self.read.capacity() > 0 || self.wide_reads.is_some())
    }
}
