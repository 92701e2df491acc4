//! Runs CPU-heavy work outside the threads that serve sockets. One caller gets half of the cores, so a second one starts at once.

use std::sync::Arc;

use highwater_protocol::records::memory;

use super::budget::Budget;
use super::memory::reserve;
use super::sharing::{CallerId, Hold, Pool};

/// Limits how many tasks run at a time, and how much memory they use.
pub struct HeavyTasks {
    threads: Arc<Pool>,
    memory: Arc<Pool>,
}

impl HeavyTasks {
    /// Creates the pool. `name` labels its threads in the metrics.
    pub fn new(budget: &Budget, name: &'static str) -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self { threads: budget.pools.add(name, cores.max(2), Hold::Long), memory: Arc::clone(&budget.heavy_memory) }
    }

    /// Runs the work once the caller gets a thread and `bytes` of memory. Returns `None` if it panicked.
    pub async fn run<T: Send + 'static>(
        &self,
        caller_id: CallerId,
        bytes: usize,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        self.run_with_window(caller_id, bytes, 0, work).await
    }

    /// Like [`Self::run`], for work that also needs the window of a zstd frame. The window counts in the memory pool,
    /// so that large ones run one after another. The decoder reserves it as it fills.
    pub async fn run_with_window<T: Send + 'static>(
        &self,
        caller_id: CallerId,
        bytes: usize,
        window_bytes: usize,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        // The thread comes first, so that work in the line holds no memory.
        let thread = self.threads.take(caller_id, 1).await;
        let mut memory = self.memory.take(caller_id, bytes + window_bytes).await;
        memory.set_filled(window_bytes);

        // The work goes on if its caller stops waiting, so it holds the permits itself.
        let task = tokio::task::spawn_blocking(move || {
            let _permits = [memory, thread];
            work()
        });
        task.await.ok()
    }
}

/// Lets every thread of the process reserve the memory that a large batch takes when it is decompressed.
pub fn limit_decompression() {
    memory::set_source(|bytes| match reserve(bytes) {
        Ok(reservation) => Ok(Box::new(reservation)),
        Err(error) => Err(error.to_string()),
    });
}
