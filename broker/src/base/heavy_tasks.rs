//! Runs CPU-heavy work on records outside the threads that serve sockets: a few tasks at a time, within a memory limit.

use std::sync::Arc;

use tokio::sync::Semaphore;

use super::limits::HEAVY_BYTES;
use super::memory::MemoryBudget;

/// Limits how many tasks run at a time, and how much memory they use.
pub(crate) struct HeavyTasks {
    threads: Semaphore,
    memory: Arc<MemoryBudget>,
}

impl HeavyTasks {
    /// Leaves half of the cores to other work.
    pub(crate) fn new() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self { threads: Semaphore::new((cores / 2).max(1)), memory: MemoryBudget::new(HEAVY_BYTES) }
    }

    /// Runs the work once a thread and `bytes` of memory are free. Returns `None` if it panicked.
    pub(crate) async fn run<T: Send + 'static>(
        &self,
        bytes: usize,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let _memory = self.memory.take(bytes).await;
        let _thread = self.threads.acquire().await;
        tokio::task::spawn_blocking(work).await.ok()
    }
}
