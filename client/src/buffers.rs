//! Reuses large buffers. The allocator would return them to the system, and each page of a new one costs a fault.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::BytesMut;
use tokio::time::Instant;

/// Minimum size of a pooled buffer. The allocator reuses smaller ones well.
const MIN_BYTES: usize = 32 << 10;
/// Maximum number of receive buffers that are tracked for reuse.
const MAX_BUFFERS: usize = 1024;
/// How long a buffer is tracked for reuse after it was handed out, so that an idle client keeps none.
const KEEP_TIME: Duration = Duration::from_secs(1);

/// A pool of receive buffers. It tracks the buffers that were handed out recently, the newest last, and reuses a buffer
/// once all slices of it are dropped.
#[derive(Debug, Default)]
pub(crate) struct Buffers {
    lent: VecDeque<Lent>,
}

#[derive(Debug)]
struct Lent {
    /// An empty part of the buffer, which keeps it allocated.
    handle: BytesMut,
    capacity: usize,
    until: Instant,
}

impl Buffers {
    /// Returns an empty buffer with a capacity of at least `bytes`.
    pub(crate) fn take(&mut self, bytes: usize) -> BytesMut {
        if bytes < MIN_BYTES {
            return BytesMut::with_capacity(bytes);
        }
        let capacity = bytes.next_power_of_two();
        // The newest one is most likely in the processor's cache.
        let free =
            self.lent.iter_mut().rposition(|lent| lent.capacity == capacity && lent.handle.try_reclaim(capacity));
        let free = free.and_then(|at| self.lent.remove(at));
        let mut handle = free.map_or_else(|| BytesMut::with_capacity(capacity), |free| free.handle);
        let buffer = handle.split_off(0);
        if self.lent.len() == MAX_BUFFERS {
            self.lent.pop_front();
        }
        self.lent.push_back(Lent { handle, capacity, until: Instant::now() + KEEP_TIME });
        buffer
    }

    /// Forgets buffers that were not needed lately. Returns when to call this again.
    pub(crate) fn expire(&mut self, now: Instant) -> Option<Instant> {
        while self.lent.pop_front_if(|oldest| oldest.until <= now).is_some() {}
        self.lent.back().map(|newest| newest.until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_buffer_is_reused_only_after_its_last_part_is_dropped() {
        let mut buffers = Buffers::default();
        let mut first = buffers.take(100_000);
        first.extend_from_slice(b"key and value");
        let (address, value) = (first.as_ptr(), first.freeze().slice(8..));
        let mut second = buffers.take(100_000);
        second.extend_from_slice(b"something else");
        assert_eq!(value, "value");
        drop(value);
        let third = buffers.take(70_000);
        assert_eq!((third.as_ptr(), third.len(), third.capacity()), (address, 0, 128 << 10));
    }

    #[test]
    fn an_idle_client_keeps_no_buffer() {
        let mut buffers = Buffers::default();
        drop(buffers.take(100_000));
        let again = buffers.expire(Instant::now() - KEEP_TIME).expect("it is kept for a while");
        assert_eq!((buffers.expire(again), buffers.lent.len()), (None, 0));
    }
}
