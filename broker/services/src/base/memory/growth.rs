//! Watches the memory of a response whose size is known only once its parts have been collected.

use std::sync::atomic::Ordering;
use std::time::Instant;

use highwater_protocol::records::memory::UNRESERVED_BYTES;

use super::PROCESS;
use super::reservation::{NoMemory, reserve};
use crate::base::limits::GROWTH_CHECK;

/// How many times its size a response needs while it is encoded, because its buffer is copied when it grows.
const ENCODED_COPIES: usize = 2;

/// How much the heap has grown since a request began to collect its response. Other work counts too, which matters only
/// while memory is short.
pub struct Growth {
    start_bytes: usize,
    checked_at: Instant,
    failure: Option<NoMemory>,
}

impl Growth {
    /// Starts to track the memory growth of a response. Measures nothing yet, so a small request costs no system call.
    pub fn start() -> Self {
        Self { start_bytes: PROCESS.heap_bytes.load(Ordering::Relaxed), checked_at: Instant::now(), failure: None }
    }

    /// Checks that there is enough memory to encode the response so far. Call it before adding each part. A failure is
    /// final.
    pub fn check(&mut self) -> Result<(), NoMemory> {
        if self.failure.is_none() && self.checked_at.elapsed() >= GROWTH_CHECK {
            let grown_bytes = PROCESS.measure_heap().saturating_sub(self.start_bytes);
            if grown_bytes > UNRESERVED_BYTES {
                self.failure = reserve(ENCODED_COPIES * grown_bytes).err();
            }
            self.checked_at = Instant::now();
        }
        self.failure.map_or(Ok(()), Err)
    }
}
