//! The kernel's buffers of client connections. Under cgroup v2 they count against the memory limit, and cannot be reclaimed.
//!
//! Invariant: the budget counts what a buffer *may* hold, because a client can fill it at any time. A buffer only grows while bytes
//! pass through it, so its connection checks it then. [`fit_to_memory`] looks after the idle ones.

mod shares;
mod stream;

use std::collections::BTreeMap;
use std::os::fd::RawFd;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use highwater_core::memory::MemoryUse;
use parking_lot::Mutex;

use self::shares::{BASE_BYTES, Buffer, LEAST_BYTES, Resize, Shares};
pub use self::stream::ClientSocket;
use super::limits::{IDLE_SOCKET_BUFFER, MAX_SOCKET_SWEEP_PAUSE, SOCKET_BUDGET_PART, SOCKET_SWEEP_PAUSE};
use super::platform::{self, BufferUse, Direction};

static SOCKETS: Mutex<BTreeMap<RawFd, Arc<Mutex<SocketBuffers>>>> = Mutex::new(BTreeMap::new());
static SHARES: Mutex<Shares> =
    Mutex::new(Shares { budget_bytes: usize::MAX / 2, base_bytes: BASE_BYTES, grown_bytes: 0, sharers: 0 });
static QUEUED_BYTES: AtomicUsize = AtomicUsize::new(0);
static NEXT_SWEEP: Mutex<Option<Instant>> = Mutex::new(None);

/// The client connections of this process.
#[derive(Clone, Copy)]
pub struct SocketTotals {
    pub count: usize,
    /// The bytes in all socket buffers at the last check.
    pub queued_bytes: usize,
}

/// The two buffers of a socket. Its lock is taken before that of [`SHARES`].
struct SocketBuffers {
    /// The socket's file descriptor. `None` once the socket closes, because the number may be reused.
    descriptor: Option<RawFd>,
    segment_bytes: usize,
    /// The receive and the send buffer, indexed by [`Direction`].
    buffers: [Buffer; 2],
    busy_at: [Option<Instant>; 2],
}

pub fn totals() -> SocketTotals {
    SocketTotals { count: SOCKETS.lock().len(), queued_bytes: QUEUED_BYTES.load(Ordering::Relaxed) }
}

/// Sets the budget for socket buffers from the free memory, and checks all buffers if that is due.
pub fn fit_to_memory(memory: MemoryUse, planned_bytes: usize) {
    let SocketTotals { count, queued_bytes } = totals();
    let budget_bytes = (planned_bytes / SOCKET_BUDGET_PART).min((memory.free_for_buffers() + queued_bytes) / 2);
    let equal_bytes = if memory.is_short() { budget_bytes / count.max(1) } else { BASE_BYTES };
    let base_bytes = equal_bytes.clamp(LEAST_BYTES, BASE_BYTES);

    let mut shares = SHARES.lock();
    let has_shrunk = base_bytes <= shares.base_bytes / 2;
    shares.budget_bytes = budget_bytes;
    shares.base_bytes = base_bytes;
    drop(shares);

    let Some(mut next_sweep) = NEXT_SWEEP.try_lock() else { return };
    let started = Instant::now();
    if has_shrunk || next_sweep.is_none_or(|next| started >= next) {
        sweep();
        // Thousands of connections take milliseconds.
        let pause = if memory.is_short() { SOCKET_SWEEP_PAUSE / 10 } else { SOCKET_SWEEP_PAUSE };
        *next_sweep = Some(started + (started.elapsed() * pause).min(MAX_SOCKET_SWEEP_PAUSE));
    }
}

fn sweep() {
    let sockets: Vec<_> = SOCKETS.lock().values().cloned().collect();
    let mut queued_bytes = 0;
    for socket in sockets {
        queued_bytes += socket.lock().check();
    }
    QUEUED_BYTES.store(queued_bytes, Ordering::Relaxed);
}

impl SocketBuffers {
    fn open(descriptor: RawFd, segment_bytes: usize) -> Arc<Mutex<Self>> {
        let mut buffers =
            Self { descriptor: Some(descriptor), segment_bytes, buffers: Default::default(), busy_at: [None; 2] };
        // Memory may be short, and the host may start buffers with megabytes.
        buffers.check();

        let shared = Arc::new(Mutex::new(buffers));
        SOCKETS.lock().insert(descriptor, Arc::clone(&shared));
        shared
    }

    /// Stops tracking the buffers. Call this before the socket is closed.
    fn close(&mut self) {
        let Some(descriptor) = self.descriptor.take() else { return };
        SOCKETS.lock().remove(&descriptor);
        let mut shares = SHARES.lock();
        for buffer in &mut self.buffers {
            count(&mut shares, buffer, 0, false);
        }
    }

    fn check_busy(&mut self, direction: Direction) {
        self.busy_at[direction as usize] = Some(Instant::now());
        self.check();
    }

    /// Counts and resizes both buffers. Returns the bytes in them.
    fn check(&mut self) -> usize {
        let Some(descriptor) = self.descriptor else { return 0 };
        let Some([receive, send]) = platform::socket_buffers(descriptor) else { return 0 };
        self.check_buffer(descriptor, Direction::Receive, receive);
        self.check_buffer(descriptor, Direction::Send, send);
        receive.queued_bytes + send.queued_bytes
    }

    fn check_buffer(&mut self, descriptor: RawFd, direction: Direction, used: BufferUse) {
        let is_busy = self.busy_at[direction as usize].is_some_and(|at| at.elapsed() < IDLE_SOCKET_BUFFER);
        let buffer = &mut self.buffers[direction as usize];
        if direction == Direction::Receive
            && buffer.cap_bytes.is_some()
            && let Some(peak_bytes) = platform::peak_round_trip_bytes(descriptor)
        {
            buffer.note_peak(peak_bytes);
        }

        // Only the node fills a send buffer, and it checks the buffer first.
        let size_bytes = if direction == Direction::Send && !is_busy { 0 } else { used.size_bytes };
        let grown_bytes = |size_bytes: usize| size_bytes.max(used.queued_bytes).saturating_sub(BASE_BYTES);

        let mut shares = SHARES.lock();
        let is_sharer = is_busy && (grown_bytes(size_bytes) > 0 || buffer.cap_bytes.is_some());
        count(&mut shares, buffer, grown_bytes(size_bytes), is_sharer);
        let Some(resize) = shares.for_segments(self.segment_bytes).decide(*buffer, size_bytes, is_busy) else { return };
        // The new size counts before the lock is released, so that no other buffer gets the same memory.
        let (Resize::Cap(new_bytes) | Resize::Uncap(new_bytes)) = resize;
        count(&mut shares, buffer, grown_bytes(new_bytes), is_sharer);
        drop(shares);

        if buffer.cap_bytes.is_none() {
            buffer.tuned_bytes = buffer.tuned_bytes.max(used.size_bytes);
        }
        platform::cap_socket_buffer(descriptor, direction, new_bytes);
        buffer.cap_bytes = Some(new_bytes);

        if let Resize::Uncap(_) = resize {
            match platform::uncap_socket_buffer(descriptor, direction) {
                Ok(()) => buffer.cap_bytes = None,
                Err(_) => buffer.stays_capped = true,
            }
        }
    }
}

/// Updates how many bytes a socket buffer counts against the budget, and whether it competes for a share of it.
fn count(shares: &mut Shares, buffer: &mut Buffer, grown_bytes: usize, is_sharer: bool) {
    shares.grown_bytes = shares.grown_bytes - buffer.grown_bytes + grown_bytes;
    shares.sharers = shares.sharers - usize::from(buffer.is_sharer) + usize::from(is_sharer);
    buffer.grown_bytes = grown_bytes;
    buffer.is_sharer = is_sharer;
}
