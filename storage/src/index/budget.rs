//! Adds up the index rows that the active segments of a store hold in memory.
//!
//! The budget only counts. Maintenance has the largest holders write their index files when it is exceeded, and from
//! twice the budget on every sync does so, which slows the producers down.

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

/// What one segment adds to the total. Dropping it takes that back.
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

    /// The number of segments that have an account.
    pub(crate) fn accounts(&self) -> usize {
        self.accounts.load(Ordering::Relaxed)
    }

    pub(crate) fn is_exceeded(&self) -> bool {
        self.bytes() > self.limit_bytes
    }

    pub(crate) fn is_far_exceeded(&self) -> bool {
        self.bytes() / 2 > self.limit_bytes
    }

    /// The total to which a round of maintenance lowers it.
    pub(crate) fn target_bytes(&self) -> usize {
        self.limit_bytes - self.limit_bytes / 4
    }

    /// Whether maintenance has to choose segments now. Those of the last round may still wait for their next sync, so
    /// another round is due only after further growth.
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
