//! Runs broad requests: those for hundreds of topics, settings or groups.
//!
//! They run one at a time, outside the threads that serve sockets, so that a small request never waits for more than
//! one busy thread. Equal requests that arrive together share one response.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock, Weak};

use bytes::Bytes;
use highwater_core::controller::security::acls::Viewer;
use parking_lot::Mutex;
use uuid::Uuid;

use super::budget::Budget;
use super::limits::BROAD_RESPONSE_BYTES;
use super::sharing::{CallerId, Hold, Permit, Pool};

/// A request for about this many topics, groups or resources, or more, is queued and run outside the socket threads.
pub const BROAD: usize = 200;

/// What requests must have in common to share a response.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SharedRequest {
    pub version: i16,
    pub listener: usize,
    /// The name and the id of each requested topic, or `None` for all topics.
    pub topics: Option<Vec<(Option<String>, Uuid)>>,
    pub creates_topics: bool,
    pub includes_topic_operations: bool,
    pub includes_cluster_operations: bool,
    /// The client whose permissions filter the response. `None` if it may see everything.
    pub viewer: Option<Viewer>,
}

/// The queue of requests for hundreds of topics, groups or resources, which run one at a time.
pub struct BroadRequests {
    thread: Arc<Pool>,
    /// Lets one request at a time collect this node's groups or transactions. That waits for replicas, so it does not
    /// hold the thread for broad requests.
    listing: Arc<Pool>,
    memory: Arc<Pool>,
    /// The responses whose computation has not started yet. Equal requests share only these, so that no response is
    /// older than its request.
    shared_responses: Mutex<BTreeMap<SharedRequest, Weak<OnceLock<Bytes>>>>,
}

impl BroadRequests {
    pub fn new(budget: &Budget) -> Self {
        let thread = budget.pools.add("broad_request_threads", 1, Hold::Brief);
        let listing = budget.pools.add("coordinator_listings", 1, Hold::Brief);
        Self { thread, listing, memory: Arc::clone(&budget.responses), shared_responses: Mutex::default() }
    }

    /// Runs the work once no other broad request is running. The work gets a memory permit for its response, and has to
    /// resize it.
    pub async fn run<T>(&self, caller_id: CallerId, work: impl FnOnce(Permit) -> T) -> T {
        let (_thread, memory) = self.acquire(&self.thread, caller_id).await;
        tokio::task::block_in_place(|| work(memory))
    }

    /// Runs work that collects a list from all coordinators, once no other such work is running.
    pub async fn run_listing<F: Future>(&self, caller_id: CallerId, work: impl FnOnce(Permit) -> F) -> F::Output {
        let (_listing, memory) = self.acquire(&self.listing, caller_id).await;
        work(memory).await
    }

    /// Returns a response that is computed after this call, and shared with equal requests.
    pub async fn run_shared(
        &self,
        caller_id: CallerId,
        question: SharedRequest,
        answer: impl FnOnce() -> Bytes,
    ) -> (Bytes, Permit) {
        let awaited = self.awaited_response(&question);
        let (_thread, mut memory) = self.acquire(&self.thread, caller_id).await;
        let response = awaited.get_or_init(|| {
            // Later requests may follow a change that this response misses, so they get a new one.
            self.shared_responses.lock().remove(&question);
            tokio::task::block_in_place(answer)
        });
        // Each reader counts it, because any of them may be the last that keeps it.
        memory.resize(response.len());
        (response.clone(), memory)
    }

    /// Returns the response that equal requests are waiting for, or a new one.
    fn awaited_response(&self, question: &SharedRequest) -> Arc<OnceLock<Bytes>> {
        let mut responses = self.shared_responses.lock();
        if let Some(awaited) = responses.get(question).and_then(Weak::upgrade) {
            return awaited;
        }
        // The clients of other requests may have disconnected.
        responses.retain(|_, awaited| awaited.strong_count() > 0);
        let awaited = Arc::default();
        responses.insert(question.clone(), Arc::downgrade(&awaited));
        awaited
    }

    /// Waits for a slot and for response memory, and never holds the slot while it waits for the memory.
    async fn acquire(&self, slots: &Arc<Pool>, caller_id: CallerId) -> (Permit, Permit) {
        loop {
            let slot = slots.take(caller_id, 1).await;
            if let Some(memory) = self.memory.try_take(caller_id, BROAD_RESPONSE_BYTES) {
                return (slot, memory);
            }
            drop(slot);
            drop(self.memory.take(caller_id, BROAD_RESPONSE_BYTES).await);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    const QUESTION: SharedRequest = SharedRequest {
        version: 0,
        listener: 0,
        topics: None,
        creates_topics: false,
        includes_topic_operations: false,
        includes_cluster_operations: false,
        viewer: None,
    };

    /// When 500 clients reconnected after a restart, the metadata of 10,000 topics was computed 500 times.
    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn equal_requests_share_a_response_that_is_never_older_than_they_are() {
        let requests = Arc::new(BroadRequests::new(&Budget::new(None, std::time::Duration::ZERO)));
        let made = Arc::new(AtomicUsize::new(0));
        let caller_id = CallerId::new("ann", (), ());
        let ask = |made: Arc<AtomicUsize>| {
            let requests = Arc::clone(&requests);
            async move {
                requests
                    .run_shared(caller_id, QUESTION, || {
                        Bytes::from((made.fetch_add(1, Ordering::SeqCst) + 1).to_string())
                    })
                    .await
                    .0
            }
        };
        let busy = requests.thread.take(caller_id, 1).await;
        let mut together: Vec<_> = (0..500).map(|_| Box::pin(ask(Arc::clone(&made)))).collect();
        for one in &mut together {
            assert!(futures_util::poll!(one.as_mut()).is_pending());
        }
        drop(busy);
        for one in together {
            assert_eq!(one.await, "1");
        }
        assert_eq!(ask(Arc::clone(&made)).await, "2", "the response must be newer than the request");
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn requests_for_other_topics_get_their_own_response_and_leave_nothing_behind() {
        let requests = BroadRequests::new(&Budget::new(None, std::time::Duration::ZERO));
        let caller_id = CallerId::new("ann", (), ());
        let ask = |name: &'static str| {
            let question = SharedRequest { topics: Some(vec![(Some(name.to_owned()), Uuid::nil())]), ..QUESTION };
            Box::pin(requests.run_shared(caller_id, question, move || Bytes::from(name)))
        };
        let busy = requests.thread.take(caller_id, 1).await;
        assert!(futures_util::poll!(ask("abandoned")).is_pending());
        let mut orders = ask("orders");
        assert!(futures_util::poll!(&mut orders).is_pending());
        drop(busy);

        let (orders, payments) = tokio::join!(orders, ask("payments"));
        assert_eq!([orders.0, payments.0], ["orders", "payments"]);
        assert!(requests.shared_responses.lock().is_empty());
    }
}
