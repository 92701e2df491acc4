//! Frees the memory that a burst of requests has left in the queues of a replica.
//!
//! A queue keeps the capacity of its longest moment. With thousands of partitions, each of which has had a burst at
//! some time, that would add several KiB to every replica, and no budget counts them.

use std::collections::VecDeque;

/// The capacity that a queue keeps, so that a replica with few requests in flight allocates nothing.
const KEPT_ITEMS: usize = 4;

/// Returns the spare capacity of a queue to the allocator, if the queue is empty.
pub(super) fn shrink_if_empty<T>(queue: &mut VecDeque<T>) {
    if queue.is_empty() && queue.capacity() > KEPT_ITEMS {
        // Shrinking in place could keep a large block in use.
        *queue = VecDeque::new();
    }
}
