//! Producer ids that the controller assigned to this node.

use parking_lot::Mutex;

/// A block of producer ids. It is empty after a start: ids from before are never used again.
#[derive(Default)]
pub struct ProducerIds(Mutex<std::ops::Range<i64>>);

impl ProducerIds {
    /// Returns the next id, or `None` if the node needs a new block from the controller.
    /// Ids below `lowest` may be those of restored or mirrored records.
    pub fn take(&self, lowest: i64) -> Option<i64> {
        self.0.lock().next().filter(|id| *id >= lowest)
    }

    /// Whether the next id needs the controller.
    pub fn is_empty(&self) -> bool {
        self.0.lock().is_empty()
    }

    /// Adds a block from the controller. The rest of the previous block is dropped.
    pub fn refill(&self, first: i64, count: i64) {
        *self.0.lock() = first..first.saturating_add(count);
    }

    /// Panics if more ids were handed out than the block has.
    pub(crate) fn check_invariants(&self) {
        let block = self.0.lock();
        assert!(block.start <= block.end, "the block of producer ids is overdrawn");
    }
}
