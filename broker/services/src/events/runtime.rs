//! Tells which node a log line belongs to. `dev` runs several nodes in one process, but no thread works for two of them
//! at once.

use std::cell::RefCell;
use std::num::NonZero;
use std::pin::pin;
use std::sync::Arc;

use tokio::runtime::{Builder, Runtime};

use super::EventLog;
use crate::base::gathering;

thread_local! {
    static CURRENT: RefCell<Option<Arc<EventLog>>> = const { RefCell::new(None) };
}

/// The async threads of one node. What they log becomes an event of that node.
pub struct NodeRuntime {
    runtime: Runtime,
    events: Arc<EventLog>,
}

impl NodeRuntime {
    /// Starts the threads for one of the `nodes` of this process, which share the cores.
    pub fn new(nodes: u16) -> std::io::Result<Self> {
        let events = Arc::new(EventLog::default());
        let mut builder = Builder::new_multi_thread();
        // Tokio's own variable decides if it is set.
        if nodes > 1 || std::env::var_os("TOKIO_WORKER_THREADS").is_none() {
            let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
            // With one more, all cores can write to the page cache, and a thread is left if those writes block.
            builder.worker_threads(cores.div_ceil(nodes.into()) + 1);
        }
        builder.on_thread_unpark(gathering::note_rest);
        let of_threads = Arc::clone(&events);
        let runtime =
            builder.on_thread_start(move || CURRENT.set(Some(Arc::clone(&of_threads)))).enable_all().build()?;
        Ok(Self { runtime, events })
    }

    /// Runs a future on the calling thread until it is done.
    pub fn block_on<F: Future>(&self, future: F) -> F::Output {
        self.runtime.block_on(self.run(future))
    }

    /// Runs a future as part of this node, whichever thread polls it. Its tasks and sockets belong to the node, too.
    pub async fn run<F: Future>(&self, future: F) -> F::Output {
        let mut future = pin!(future);
        let poll = std::future::poll_fn(|context| {
            let _entered = self.runtime.enter();
            let before = CURRENT.replace(Some(Arc::clone(&self.events)));
            let polled = future.as_mut().poll(context);
            CURRENT.set(before);
            polled
        });
        poll.await
    }
}

/// Returns the events of the node that this thread works for.
pub fn current() -> Option<Arc<EventLog>> {
    CURRENT.try_with(|current| current.borrow().clone()).ok().flatten()
}

/// Wraps a closure for a new thread, so that what it logs becomes events of the same node as on this thread.
pub fn inheriting(work: impl FnOnce() + Send) -> impl FnOnce() + Send {
    let events = current();
    move || {
        CURRENT.set(events);
        work();
    }
}
