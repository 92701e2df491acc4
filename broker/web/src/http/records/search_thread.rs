//! Runs a read of records that counts as a search: it takes one of their places, has a thread with the lowest priority,
//! and shares their cores.

use std::sync::Arc;

use highwater_common::keys::ScanThreads;
use highwater_protocol::error_code::ErrorCode;
use highwater_services::base::platform;
use highwater_services::base::sharing::{CallerId, Pool};
use tokio::sync::oneshot;

use super::search::NICENESS;
use crate::http::Port;
use crate::http::caller::Caller;
use crate::http::error::HttpError;
use crate::http::limits::SEARCHES;

/// Scans batches on the search's own thread, whenever it is its turn on the cores for searches.
pub(in crate::http) struct SearchCores {
    pool: Arc<Pool>,
    caller_id: CallerId,
}

impl ScanThreads for SearchCores {
    async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        let _core = self.pool.take(self.caller_id, 1).await;
        work()
    }
}

/// Reserves `memory_bytes` for `work`, and runs it until it ends, the caller leaves, or another caller needs its place.
pub(in crate::http) async fn run<T, F>(
    port: &Port,
    caller: Caller,
    memory_bytes: usize,
    work: impl FnOnce(Caller, SearchCores) -> F + Send + 'static,
) -> Result<T, HttpError>
where
    T: Send + 'static,
    F: Future<Output = Result<T, HttpError>> + 'static,
{
    let caller_id = caller.memory.caller_id();
    let Some(mut place) = port.records.searches.claim_place(caller_id).await else {
        return Err(HttpError::busy(format!("this node runs {SEARCHES} searches, its limit: try again")));
    };
    caller.memory.reserve(memory_bytes).await?;

    let cores = SearchCores { pool: Arc::clone(&port.records.search_cores), caller_id };
    let (mut sender, receiver) = oneshot::channel::<Result<T, HttpError>>();
    let runtime = tokio::runtime::Handle::current();
    let spawned = std::thread::Builder::new().name("lookup".to_owned()).spawn(move || {
        platform::set_thread_niceness(NICENESS);
        let work = work(caller.clone(), cores);
        let outcome: Result<T, HttpError> = runtime.block_on(async {
            tokio::select! {
                () = sender.closed() => Err(HttpError::busy("the caller has left")),
                () = caller.ended() => Err(caller.why_ended()),
                () = place.reclaimed() => Err(HttpError::busy("a caller with fewer searches needs this place: try again")),
                outcome = work => outcome,
            }
        });
        // This fails only if the caller has left.
        drop(sender.send(outcome));
    });
    spawned.map_err(|error| HttpError::busy(format!("cannot start a thread: {error}")))?;

    let failed = |_| HttpError::new(ErrorCode::UnknownServerError, "failed to search the records: see the node's log");
    receiver.await.map_err(failed)?
}
