//! Lets the tasks that work on the same name take turns.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;

/// One lock for each name that is in use.
#[derive(Default)]
pub struct NamedTurns(Mutex<HashMap<String, Arc<tokio::sync::Mutex<()>>>>);

impl NamedTurns {
    /// Waits until all earlier callers with this name have dropped their turns.
    pub(crate) fn take(&self, name: &str) -> impl Future<Output = OwnedMutexGuard<()>> + use<> {
        let mut locks = self.0.lock();
        locks.retain(|_, lock| Arc::strong_count(lock) > 1);
        Arc::clone(locks.entry(name.to_owned()).or_default()).lock_owned()
    }
}
