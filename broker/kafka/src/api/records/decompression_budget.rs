//! Keeps a thread that serves sockets from decompressing for long without a pause.
//!
//! Small batches are validated where they are read, because waking another thread would cost more. But one request, or
//! one read of a socket, may hold thousands of them. So each thread counts what it has decompressed, and after
//! [`YIELD_BYTES`] the next compressed batch waits until the thread's other tasks have run.

use std::cell::Cell;

/// How many bytes a socket thread decompresses before it yields. The last batch may exceed this.
const YIELD_BYTES: usize = 512 << 10;

thread_local! {
    /// The bytes that this thread has decompressed since it last yielded to other tasks.
    static DECOMPRESSED_BYTES: Cell<usize> = const { Cell::new(0) };
}

/// Counts bytes that this thread has decompressed.
pub(super) fn count(bytes: usize) {
    DECOMPRESSED_BYTES.set(DECOMPRESSED_BYTES.get().saturating_add(bytes));
}

/// Whether this thread has used up its decompression budget, so that the next batch has to [`wait`].
pub(super) fn is_over() -> bool {
    DECOMPRESSED_BYTES.get() >= YIELD_BYTES
}

/// Yields to other tasks if this thread has used up its decompression budget, and renews the budget.
pub(super) async fn wait() {
    if is_over() {
        DECOMPRESSED_BYTES.set(0);
        tokio::task::yield_now().await;
    }
}
