//! Hooks: what a client tells the application about its connections, requests and batches.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use crate::error::Error;

/// Receives the events of a client and of its producers and consumers. Implement the methods that you need.
///
/// The client's tasks call them, without holding a lock. They must return quickly. A panic is caught and logged.
///
/// ```no_run
/// use highwater_client::Client;
/// use highwater_client::hooks::{FailedBatch, Hooks};
///
/// struct LogFailures;
///
/// impl Hooks for LogFailures {
///     fn on_batch_failed(&self, batch: &FailedBatch<'_>) {
///         eprintln!("{} records for {} failed: {}", batch.records, batch.topic, batch.error);
///     }
/// }
///
/// let builder = Client::builder("localhost:9092").hooks(LogFailures);
/// ```
pub trait Hooks: Send + Sync + 'static {
    /// An attempt to connect to a broker has ended, including TLS and the login.
    fn on_connect(&self, _attempt: &ConnectAttempt<'_>) {}

    /// A request has got its response or has failed. With `acks=0`, it was written.
    fn on_request(&self, _request: &FinishedRequest<'_>) {}

    /// A batch was acknowledged. Its deliveries may have their results a moment earlier;
    /// [`Producer::close`](crate::Producer::close) waits for this call.
    fn on_batch_written(&self, _batch: &TransferredBatch<'_>) {}

    /// A producer has stopped retrying a batch. Each of its records fails with this error.
    fn on_batch_failed(&self, _batch: &FailedBatch<'_>) {}

    /// A consumer has fetched a batch. After a seek or a rebalance, it may fetch the same records again.
    fn on_batch_fetched(&self, _batch: &TransferredBatch<'_>) {}

    /// A broker has answered a produce or a fetch with a delay, because the client exceeds a quota.
    fn on_throttle(&self, _broker: i32, _delay: Duration) {}
}

/// An attempt to connect.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ConnectAttempt<'a> {
    /// The broker's `host:port`.
    pub address: &'a str,
    /// How long the attempt took.
    pub duration: Duration,
    /// Why the attempt failed, if it did.
    pub error: Option<&'a Error>,
}

/// A request that has ended.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct FinishedRequest<'a> {
    /// The broker's `host:port`.
    pub address: &'a str,
    /// Kafka's name of the request, such as `Produce`.
    pub api: &'static str,
    /// The size of the request.
    pub request_bytes: usize,
    /// The size of the response; 0 without one.
    pub response_bytes: usize,
    /// The time from queueing the request to its end.
    pub duration: Duration,
    /// Why there is no response. Error codes within a response do not count.
    pub error: Option<&'a Error>,
}

/// A batch that was written or fetched.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct TransferredBatch<'a> {
    /// The topic.
    pub topic: &'a str,
    /// The partition.
    pub partition: i32,
    /// The number of records.
    pub records: usize,
    /// The size without compression.
    pub bytes: usize,
    /// The size on the network.
    pub compressed_bytes: usize,
}

/// A batch that was not acknowledged.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct FailedBatch<'a> {
    /// The topic.
    pub topic: &'a str,
    /// The partition.
    pub partition: i32,
    /// The number of records.
    pub records: usize,
    /// The reason.
    pub error: &'a Error,
}

/// The hooks of a client.
#[derive(Clone, Default)]
pub(crate) struct HookList(Vec<Arc<dyn Hooks>>);

impl HookList {
    pub(crate) fn add(&mut self, hooks: impl Hooks) {
        self.0.push(Arc::new(hooks));
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn call(&self, call: impl Fn(&dyn Hooks)) {
        for hooks in &self.0 {
            // The panic would end a task that records wait for.
            if catch_unwind(AssertUnwindSafe(|| call(&**hooks))).is_err() {
                tracing::error!("a hook of the client panicked");
            }
        }
    }

    pub(crate) fn throttled(&self, broker: i32, throttle_time_ms: i32) {
        if let Ok(delay @ 1..) = u64::try_from(throttle_time_ms) {
            self.call(|hooks| hooks.on_throttle(broker, Duration::from_millis(delay)));
        }
    }
}

impl fmt::Debug for HookList {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} hooks", self.0.len())
    }
}
