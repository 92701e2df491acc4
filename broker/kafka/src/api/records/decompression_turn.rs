//! Keeps a thread that serves sockets from decompressing for long without a pause.
//!
//! Small batches are validated where they are read, because waking another thread would cost more. But one request, or
//! one read of a socket, may hold thousands of them. So each thread counts what it has decompressed, and after
//! [`TURN_BYTES`] the next compressed batch waits until the thread's other tasks have run.

use std::cell::Cell;

/// What a thread decompresses in one turn. The batch that ends a turn may exceed it.
const TURN_BYTES: usize = 512 << 10;

thread_local! {
    /// The bytes that this thread has decompressed since a batch last waited.
    static DECOMPRESSED_BYTES: Cell<usize> = const { Cell::new(0) };
}

/// Counts bytes that this thread has decompressed.
pub(super) fn count(bytes: usize) {
    DECOMPRESSED_BYTES.set(DECOMPRESSED_BYTES.get().saturating_add(bytes));
}

/// Whether the next batch has to [`wait`].
pub(super) fn is_over() -> bool {
    DECOMPRESSED_BYTES.get() >= TURN_BYTES
}

/// Lets other tasks run if the turn is over, and starts the next one.
pub(super) async fn wait() {
    if is_over() {
        DECOMPRESSED_BYTES.set(0);
        tokio::task::yield_now().await;
    }
}
