//! Memory for the bodies of requests and answers.
//!
//! While a request waits for memory, connections that hold some and make no progress are closed, so the wait is short.

use std::sync::Arc;

use axum::http::Uri;
use highwater_kafka::server::limits::MEMORY_WAIT;
use highwater_services::base::budget::Budget;
use highwater_services::base::limits::READ_BYTES;
use highwater_services::base::sharing::{CallerId, Hold, Permit, Pool, Sizing};
use parking_lot::Mutex;
use tokio::time::timeout;

use super::error::HttpError;
use super::limits::PROBE_BYTES;

/// A memory budget for HTTP bodies: its own pool, followed by any larger pool that it is a part of.
pub(super) struct HttpMemory {
    pools: Vec<Arc<Pool>>,
}

impl HttpMemory {
    /// Creates the memory budget for ordinary HTTP callers. It leaves a quarter of the node's request memory to Kafka
    /// requests, which the HTTP routes depend on too.
    pub(super) fn for_callers(budget: &Budget) -> Arc<Self> {
        let own = budget.pools.add_sized("http_bytes", Sizing::ThreeQuartersOf(Arc::clone(&budget.memory)), Hold::Long);
        Arc::new(Self { pools: vec![own, Arc::clone(&budget.memory)] })
    }

    pub(super) fn for_probes(budget: &Budget) -> Arc<Self> {
        Arc::new(Self { pools: vec![budget.pools.add_buffers("probe_bytes", PROBE_BYTES, Hold::Brief)] })
    }

    /// Whether a request waits for memory.
    pub(super) fn is_short(&self) -> bool {
        self.pools.iter().any(|pool| pool.has_waiters())
    }

    /// Whether memory is awaited by a caller that holds less of it than `holder` does.
    pub(super) fn is_wanted_from(&self, holder: CallerId) -> bool {
        self.pools.iter().any(|pool| pool.is_wanted_from(holder, 0))
    }

    /// Whether less than half of what one caller may have is in use.
    pub(super) fn is_plentiful(&self) -> bool {
        self.pools[0].used() < self.pools[0].capacity() / 4
    }
}

/// The memory reservations of one HTTP request. Each admitted request has it as an extension.
pub(super) struct RequestMemory {
    memory: Arc<HttpMemory>,
    caller_id: Mutex<CallerId>,
    /// The memory reserved for the response.
    answer: Mutex<Option<MemoryShare>>,
}

impl RequestMemory {
    /// Creates the reservations of a request. The user is not known yet, so the request's fair share is keyed by the
    /// first parts of its path, which name the topic, group or subject.
    pub(super) fn new(memory: &Arc<HttpMemory>, uri: &Uri) -> Arc<Self> {
        let start: Vec<&str> = uri.path().split('/').filter(|part| !part.is_empty()).take(3).collect();
        let caller_id = CallerId::new("", start, ());
        Arc::new(Self { memory: Arc::clone(memory), caller_id: Mutex::new(caller_id), answer: Mutex::default() })
    }

    /// Returns the identity under which the request gets its fair share of memory and threads.
    pub(super) fn caller_id(&self) -> CallerId {
        *self.caller_id.lock()
    }

    pub(super) fn set_caller_id(&self, caller_id: CallerId) {
        *self.caller_id.lock() = caller_id;
    }

    /// Returns an empty memory reservation for this request.
    pub(super) fn share(&self) -> MemoryShare {
        MemoryShare { permits: self.memory.pools.iter().map(|pool| pool.empty(self.caller_id())).collect() }
    }

    /// Reserves `bytes` of memory. Fails if they do not become free within `MEMORY_WAIT`.
    pub(super) async fn take(&self, bytes: usize) -> Result<MemoryShare, HttpError> {
        let mut share = self.share();
        share.grow_to(bytes).await?;
        Ok(share)
    }

    /// Reserves memory for a response that is about to be built, waiting up to `MEMORY_WAIT`. It stays reserved until
    /// the response is written.
    pub(super) async fn reserve(&self, bytes: usize) -> Result<(), HttpError> {
        let mut share = self.take_reserved();
        share.grow_to(bytes).await?;
        self.keep_reserved(share);
        Ok(())
    }

    pub(super) fn take_reserved(&self) -> MemoryShare {
        self.answer.lock().take().unwrap_or_else(|| self.share())
    }

    pub(super) fn keep_reserved(&self, share: MemoryShare) {
        *self.answer.lock() = Some(share);
    }
}

/// Memory that one request has taken. Dropping it returns the memory.
pub(super) struct MemoryShare {
    /// One permit for each pool of the budget, the smallest pool first.
    permits: Vec<Permit>,
}

impl MemoryShare {
    /// Grows the reservation to `bytes`, waiting up to `MEMORY_WAIT`. As on the Kafka port, a small request proceeds
    /// without a reservation if no memory is free.
    pub(super) async fn grow_to(&mut self, mut bytes: usize) -> Result<(), HttpError> {
        if self.try_grow_to(bytes) || bytes <= READ_BYTES {
            return Ok(());
        }
        let grown = async {
            for permit in &mut self.permits {
                permit.grow_to(bytes).await;
                bytes = permit.amount();
            }
        };
        // There may be plenty again afterwards, of which no waiter is told.
        if timeout(MEMORY_WAIT, grown).await.is_ok() || self.try_grow_to(bytes) {
            return Ok(());
        }
        Err(HttpError::busy("queued.max.request.bytes or the node's free memory is used up: try again"))
    }

    /// Records how many of the reserved bytes are actually in use.
    pub(super) fn set_filled(&mut self, bytes: usize) {
        self.permits.iter_mut().for_each(|permit| permit.set_filled(bytes));
    }

    /// Grows the reservation to `bytes` if that is possible without waiting. Returns whether it has that size now.
    pub(super) fn try_grow_to(&mut self, mut bytes: usize) -> bool {
        for permit in &mut self.permits {
            if !permit.try_resize(bytes.max(permit.amount())) {
                return false;
            }
            // A request above the first pool's limit takes no more than that of the next.
            bytes = permit.amount();
        }
        true
    }

    /// Sets the reservation to `bytes` without waiting, to account for memory that is already in use.
    pub(super) fn resize(&mut self, bytes: usize) {
        self.permits.iter_mut().for_each(|permit| permit.resize(bytes));
    }
}
