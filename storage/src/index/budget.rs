//! The memory budget for the index rows of a store's active segments.
//!
//! Each active segment keeps its newest rows in memory, which adds up with thousands of partitions. The budget only
//! counts, and never blocks an append. When it is exceeded, maintenance makes the largest holders write their index
//! files. From twice the budget on, every sync does so, which applies backpressure to producers.
//!
//! Invariant: the total is the sum of all live [`RowAccount`]s.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The memory for the index rows, internal frames and aborted transactions of all active segments.
pub(crate) struct RowBudget {
    limit_bytes: usize,
    bytes: AtomicUsize,
    accounts: AtomicUsize,
    /// The lowest total since [`Self::take_due`] last returned `true`.
    lowest_bytes: AtomicUsize,
}

/// One segment's part of the memory budget for index rows. It is released on drop.
pub(crate) struct RowAccount {
    budget: Arc<RowBudget>,
    bytes: usize,
}

impl RowBudget {
    pub(crate) fn new(limit_bytes: usize) -> Arc<Self> {
        Arc::new(Self { limit_bytes, bytes: 0.into(), accounts: 0.into(), lowest_bytes: 0.into() })
    }

    pub(crate) fn open_account(self: &Arc<Self>) -> RowAccount {
        self.accounts.fetch_add(1, Ordering::Relaxed);
        RowAccount { budget: Arc::clone(self), bytes: 0 }
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }

    /// Returns the number of segments whose index memory is counted in this budget.
    pub(crate) fn accounts(&self) -> usize {
        self.accounts.load(Ordering::Relaxed)
    }

    pub(crate) fn is_exceeded(&self) -> bool {
        self.bytes() > self.limit_bytes
    }

    pub(crate) fn is_far_exceeded(&self) -> bool {
        self.bytes() / 2 > self.limit_bytes
    }

    /// The total of bytes to which maintenance reduces the rows in memory: three quarters of the limit.
    pub(crate) fn target_bytes(&self) -> usize {
        self.limit_bytes - self.limit_bytes / 4
    }

    /// Whether maintenance has to move index rows from memory to files now. The segments that it chose last may still
    /// wait for their next sync, so this returns `true` again only after further growth.
    pub(crate) fn take_due(&self) -> bool {
        let bytes = self.bytes();
        let lowest_bytes = self.lowest_bytes.fetch_min(bytes, Ordering::Relaxed);
        let is_due = bytes > self.limit_bytes && bytes > lowest_bytes + self.limit_bytes / 8;
        if is_due {
            self.lowest_bytes.store(bytes, Ordering::Relaxed);
        }
        is_due
    }
}

impl RowAccount {
    pub(crate) fn budget(&self) -> &RowBudget {
        &self.budget
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn set(&mut self, bytes: usize) {
        if bytes > self.bytes {
            self.budget.bytes.fetch_add(bytes - self.bytes, Ordering::Relaxed);
        } else if bytes < self.bytes {
            self.budget.bytes.fetch_sub(self.bytes - bytes, Ordering::Relaxed);
        }
        self.bytes = bytes;
    }
}

impl Drop for RowAccount {
    fn drop(&mut self) {
        self.set(0);
        self.budget.accounts.fetch_sub(1, Ordering::Relaxed);
    }
}
