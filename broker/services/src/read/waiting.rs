//! Memory for fetches that wait for records. A fetch without it keeps only its empty response, so its consumer polls.

use std::sync::Arc;
use std::time::Instant;

use parking_lot::Mutex;

use super::fetched::FetchedPartitions;
use super::limits::{LEAST_WAITING_BYTES, POLLING_LOG_INTERVAL, SMALL_FETCH_BYTES};
use crate::base::sharing::{CallerId, Hold, Pool, Pools, Sizing};

/// The fetches of a node that wait.
pub struct WaitingFetches {
    memory: Arc<Pool>,
    /// When the node last logged that consumers poll, because their fetches have no memory to wait.
    logged_at: Mutex<Option<Instant>>,
}

impl WaitingFetches {
    pub(super) fn new(pools: &Pools) -> Self {
        let memory =
            pools.add_sized("waiting_fetch_bytes", Sizing::Cache { least_bytes: LEAST_WAITING_BYTES }, Hold::Brief);
        Self { memory, logged_at: Mutex::default() }
    }

    /// Returns whether a fetch may wait. Its partitions keep their memory, so a session asks again only when it has grown.
    pub fn admit(&self, caller_id: CallerId, partitions: &mut FetchedPartitions) -> bool {
        let bytes = partitions.bytes();
        if bytes <= SMALL_FETCH_BYTES {
            return true;
        }

        let memory = partitions.memory.get_or_insert_with(|| self.memory.empty(caller_id));
        // A single fetch may be larger than the whole pool.
        let is_admitted = memory.amount() >= bytes || (bytes <= self.memory.capacity() && memory.try_resize(bytes));
        if !is_admitted {
            self.report();
        }
        is_admitted
    }

    fn report(&self) {
        let mut logged_at = self.logged_at.lock();
        if logged_at.is_none_or(|at| at.elapsed() >= POLLING_LOG_INTERVAL) {
            *logged_at = Some(Instant::now());
            tracing::warn!(
                used_bytes = self.memory.used(),
                "too many consumers wait for many partitions, so some get records late; give the node more memory"
            );
        }
    }
}
