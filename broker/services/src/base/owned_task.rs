//! A task that ends with its owner.

use tokio::task::AbortHandle;

/// A handle that aborts its task when it is dropped.
pub struct OwnedTask(AbortHandle);

impl OwnedTask {
    pub fn spawn(task: impl Future<Output = ()> + Send + 'static) -> Self {
        Self(tokio::spawn(task).abort_handle())
    }
}

impl Drop for OwnedTask {
    fn drop(&mut self) {
        self.0.abort();
    }
}
