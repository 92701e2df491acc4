//! Memory for the bodies of requests and answers.
//!
//! While a request waits for memory, connections that hold some and make no progress are closed, so the wait is short.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::time::timeout;

use super::error::HttpError;
use crate::base::limits::{MEMORY_WAIT, READ_BYTES};
use crate::base::memory::{MemoryBudget, Permit};

/// A part of a larger budget.
pub(super) struct HttpMemory {
    part: Arc<MemoryBudget>,
    whole: Arc<MemoryBudget>,
    /// Requests that wait for memory.
    waiting: AtomicUsize,
}

impl HttpMemory {
    /// Leaves a quarter of the budget to Kafka's requests, which the routes need, too.
    pub(super) fn within(whole: Arc<MemoryBudget>) -> Arc<Self> {
        Arc::new(Self { part: MemoryBudget::new(whole.total_bytes() / 4 * 3), whole, waiting: AtomicUsize::new(0) })
    }

    /// Returns a share that has no bytes yet.
    pub(super) fn share(self: &Arc<Self>) -> MemoryShare {
        MemoryShare { memory: Arc::clone(self), permits: None }
    }

    /// Waits some time for this many bytes.
    pub(super) async fn take(self: &Arc<Self>, bytes: usize) -> Result<MemoryShare, HttpError> {
        let mut share = self.share();
        share.grow_to(bytes).await?;
        Ok(share)
    }

    /// Whether a request waits for memory.
    pub(super) fn is_short(&self) -> bool {
        self.waiting.load(Ordering::Relaxed) > 0
    }

    /// Whether more than half is free.
    pub(super) fn is_plentiful(&self) -> bool {
        self.part.free_bytes() > self.part.total_bytes() / 2
    }
}

/// Memory that one request has taken. Dropping it returns the memory.
pub(super) struct MemoryShare {
    memory: Arc<HttpMemory>,
    /// Of the part, and of the whole.
    permits: Option<(Permit, Permit)>,
}

impl MemoryShare {
    /// Waits some time until the share has this many bytes. As on the Kafka port, a small request needs none if none is free.
    pub(super) async fn grow_to(&mut self, bytes: usize) -> Result<(), HttpError> {
        if self.try_grow_to(bytes) || bytes <= READ_BYTES {
            return Ok(());
        }
        let (memory, missing) = (Arc::clone(&self.memory), self.missing(bytes));
        let _waiting = Waiting::new(&memory);
        let both = async { Some((memory.part.take(missing).await?, memory.whole.take(missing).await?)) };
        let permits = timeout(MEMORY_WAIT, both).await.ok().flatten();
        self.add(permits.ok_or_else(|| HttpError::busy("queued.max.request.bytes is used up: try again"))?);
        Ok(())
    }

    /// Grows to this many bytes if they are free now. Returns whether the share has them.
    pub(super) fn try_grow_to(&mut self, bytes: usize) -> bool {
        let missing = self.missing(bytes);
        if missing == 0 {
            return true;
        }
        let Some(part) = self.memory.part.try_take(missing) else { return false };
        let Some(whole) = self.memory.whole.try_take(missing) else { return false };
        self.add((part, whole));
        true
    }

    /// A request above the budget takes all of it.
    fn missing(&self, bytes: usize) -> usize {
        let held = self.permits.as_ref().map_or(0, |(part, _)| part.bytes());
        bytes.min(self.memory.part.total_bytes()).saturating_sub(held)
    }

    fn add(&mut self, (part, whole): (Permit, Permit)) {
        self.permits = Some(match self.permits.take() {
            Some((held_part, held_whole)) => (held_part.merge(part), held_whole.merge(whole)),
            None => (part, whole),
        });
    }
}

/// Counts a waiting request until it is dropped, also if its caller leaves.
struct Waiting<'a>(&'a HttpMemory);

impl<'a> Waiting<'a> {
    fn new(memory: &'a HttpMemory) -> Self {
        memory.waiting.fetch_add(1, Ordering::Relaxed);
        Self(memory)
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.waiting.fetch_sub(1, Ordering::Relaxed);
    }
}
