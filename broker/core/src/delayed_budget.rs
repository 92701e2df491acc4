//! Stops the queues that a node leads from delaying more records while it has no memory for them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

/// Number of delayed records that each queue may have even without free memory, so that other queues cannot block it.
const LEAST_RECORDS: usize = 100;

/// Whether a node has memory for more delayed records. Clones share the flag.
#[derive(Clone, Default)]
pub struct DelayedBudget {
    is_used_up: Arc<AtomicBool>,
}

impl DelayedBudget {
    /// Sets whether the node is out of memory for state.
    pub fn set_used_up(&self, is_used_up: bool) {
        self.is_used_up.store(is_used_up, Ordering::Relaxed);
    }

    /// Whether a queue with this many delayed records may get more.
    pub(crate) fn allows_more(&self, of_queue: usize) -> bool {
        of_queue < LEAST_RECORDS || !self.is_used_up.load(Ordering::Relaxed)
    }
}
