//! What the node keeps for the next request of a caller, such as a client with its connections.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

/// A cache whose values expire a fixed time after they were inserted.
pub(super) struct Kept<K, V> {
    values: Arc<Mutex<HashMap<K, V>>>,
    time: Duration,
}

impl<K: Clone + Eq + Hash + Send + 'static, V: Clone + Send + 'static> Kept<K, V> {
    pub(super) fn new(time: Duration) -> Self {
        Self { values: Arc::default(), time }
    }

    pub(super) fn get(&self, key: &K) -> Option<V> {
        self.values.lock().get(key).cloned()
    }

    /// Caches a value, unless the cache already has `limit` values, or a value with this key.
    pub(super) fn keep(&self, key: K, value: &V, limit: usize) {
        let mut values = self.values.lock();
        if values.len() < limit && !values.contains_key(&key) {
            values.insert(key.clone(), value.clone());
            let values = Arc::clone(&self.values);
            let time = self.time;
            tokio::spawn(async move {
                tokio::time::sleep(time).await;
                values.lock().remove(&key);
            });
        }
    }

    pub(super) fn clear(&self) {
        self.values.lock().clear();
    }
}
