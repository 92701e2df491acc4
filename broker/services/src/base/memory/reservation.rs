//! Memory that is promised and not filled yet, so that no measurement shows it: for requests that are still arriving, and for single
//! jobs that are larger than their pool. On a small node, only one such job fits at a time.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::{FreePages, PROCESS, current, of_container};
use crate::base::limits::{REFUSAL_WARNING, RESERVATION_CHECK};

static RESERVED_BYTES: AtomicUsize = AtomicUsize::new(0);
static LAST_REFUSAL: Mutex<Option<Refusal>> = Mutex::new(None);

#[derive(Clone, Copy)]
struct Refusal {
    error: NoMemory,
    at: Instant,
}

/// A reservation of free memory that a job is about to use. Dropping it ends the reservation.
#[derive(Debug, Default)]
pub struct Reservation {
    bytes: usize,
}

/// A job does not fit into the free memory. It may fit later.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error(
    "it needs {} MiB of memory, and the node can spare {} of its {} MiB: try again, or give the node more memory",
    .needed_bytes.div_ceil(1 << 20), .free_bytes >> 20, .limit_bytes >> 20
)]
pub struct NoMemory {
    pub needed_bytes: usize,
    pub free_bytes: usize,
    limit_bytes: usize,
}

impl Reservation {
    #[cfg(test)]
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Adds memory that a pool has granted.
    pub(crate) fn add(&mut self, bytes: usize) {
        self.bytes += bytes;
        RESERVED_BYTES.fetch_add(bytes, Ordering::Relaxed);
    }

    /// Reduces the reservation to `bytes`. The rest is in use by now, and the measurement counts it instead.
    pub fn shrink_to(&mut self, bytes: usize) {
        if bytes < self.bytes {
            RESERVED_BYTES.fetch_sub(self.bytes - bytes, Ordering::Relaxed);
            self.bytes = bytes;
        }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.shrink_to(0);
    }
}

/// Reserves memory if it is free now. Health reports a failure.
pub fn reserve(bytes: usize) -> Result<Reservation, NoMemory> {
    try_reserve(bytes).ok_or_else(|| refuse(bytes))
}

/// Reserves memory, waiting up to `wait` for other jobs to free it. Health reports a failure.
pub async fn reserve_within(bytes: usize, wait: Duration) -> Result<Reservation, NoMemory> {
    let deadline = Instant::now() + wait;
    while Instant::now() < deadline && bytes < current().limit_bytes {
        if let Some(reservation) = try_reserve(bytes) {
            return Ok(reservation);
        }
        tokio::time::sleep(RESERVATION_CHECK).await;
    }
    reserve(bytes)
}

/// Returns the error for a job that does not fit into memory, and records it for the health report.
pub fn refuse(needed_bytes: usize) -> NoMemory {
    let free_bytes = current().free_for_buffers().saturating_sub(total_bytes());
    let refusal = NoMemory { needed_bytes, free_bytes, limit_bytes: of_container().limit_bytes };
    *LAST_REFUSAL.lock() = Some(Refusal { error: refusal, at: Instant::now() });
    refusal
}

/// Returns the last job that was rejected for lack of memory, if that was recent.
pub fn last_refusal() -> Option<NoMemory> {
    let refusal = (*LAST_REFUSAL.lock())?;
    (refusal.at.elapsed() < REFUSAL_WARNING).then_some(refusal.error)
}

pub(super) fn total_bytes() -> usize {
    RESERVED_BYTES.load(Ordering::Relaxed)
}

fn try_reserve(bytes: usize) -> Option<Reservation> {
    if bytes > current().free_for_buffers().saturating_sub(total_bytes()) {
        PROCESS.set_free_pages(FreePages::Return);
    }
    // The last job may just have filled or freed its memory.
    PROCESS.measure_heap();

    let free_bytes = current().free_for_buffers();
    let add = |reserved: usize| reserved.checked_add(bytes).filter(|total| *total <= free_bytes);
    RESERVED_BYTES.try_update(Ordering::Relaxed, Ordering::Relaxed, add).ok()?;
    Some(Reservation { bytes })
}
