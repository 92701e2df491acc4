//! Keeps the answers of a registry, and lets concurrent calls share one request.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::OnceCell;
use tokio::time::Instant;

use super::error::Result;

/// The memory overhead that is counted for each cache entry, in addition to the size of its value.
const ENTRY_BYTES: usize = 512;
/// How long an answer is kept that may change, such as that an id is unknown.
const BRIEFLY: Duration = Duration::from_secs(10);

/// A cache of a registry's answers with a size limit. When it is full, all entries are dropped.
#[derive(Debug)]
pub(super) struct Cache<K, V> {
    limit_bytes: usize,
    contents: Mutex<CacheContents<K, V>>,
}

/// How long an answer is kept, and its size.
pub(super) enum Keep {
    Always {
        bytes: usize,
    },
    Briefly {
        bytes: usize,
    },
    /// The answer is not cached. Only the calls that are already waiting for it receive it.
    Never,
}

#[derive(Debug)]
struct CacheContents<K, V> {
    entries: HashMap<K, Arc<OnceCell<CachedAnswer<V>>>>,
    bytes: usize,
}

#[derive(Debug)]
struct CachedAnswer<V> {
    result: Result<V>,
    expires_at: Option<Instant>,
}

impl<K: Hash + Eq, V: Clone> Cache<K, V> {
    pub(super) fn new(limit_bytes: usize) -> Self {
        Self { limit_bytes, contents: Mutex::new(CacheContents { entries: HashMap::new(), bytes: 0 }) }
    }

    /// Returns the cached answer for a key, or calls `fetch` to get it. Concurrent calls for a key share one fetch. If
    /// the call that runs the fetch is cancelled, a waiting call takes over.
    pub(super) async fn get<F: Future<Output = Result<V>>>(
        &self,
        key: K,
        fetch: impl FnOnce() -> F,
        keep: fn(&Result<V>) -> Keep,
    ) -> Result<V> {
        let entry = self.entry(key);
        if let Some(answer) = entry.get() {
            return answer.result.clone();
        }

        let answer = entry.get_or_init(|| async {
            let result = fetch().await;
            let (bytes, expires_at) = match keep(&result) {
                Keep::Always { bytes } => (bytes, None),
                Keep::Briefly { bytes } => (bytes, Some(Instant::now() + BRIEFLY)),
                Keep::Never => (0, Some(Instant::now())),
            };
            self.contents.lock().bytes += bytes;
            CachedAnswer { result, expires_at }
        });
        // In a box, so that the future of each record stays small.
        let answer = Box::pin(answer).await;
        if answer.has_expired() {
            self.contents.lock().entries.retain(|_, other| !Arc::ptr_eq(other, &entry));
        }
        answer.result.clone()
    }

    fn entry(&self, key: K) -> Arc<OnceCell<CachedAnswer<V>>> {
        let mut contents = self.contents.lock();
        if let Some(entry) = contents.entries.get(&key)
            && !entry.get().is_some_and(CachedAnswer::has_expired)
        {
            return Arc::clone(entry);
        }

        if contents.bytes >= self.limit_bytes {
            contents.entries.clear();
            contents.bytes = 0;
        }
        let entry = Arc::default();
        contents.entries.insert(key, Arc::clone(&entry));
        contents.bytes += ENTRY_BYTES;
        entry
    }
}

impl<V> CachedAnswer<V> {
    fn has_expired(&self) -> bool {
        self.expires_at.is_some_and(|at| at <= Instant::now())
    }
}
