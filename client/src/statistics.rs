//! Hooks that count.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;

use crate::hooks::{ConnectAttempt, FailedBatch, FinishedRequest, Hooks, TransferredBatch};

/// Counts what the clients do that have it as their [`Hooks`]. Clones share the counters.
///
/// ```no_run
/// # async fn example() -> highwater_client::Result<()> {
/// use highwater_client::{Client, Statistics};
///
/// let statistics = Statistics::new();
/// let client = Client::builder("localhost:9092").hooks(statistics.clone()).connect().await?;
/// println!("{} records written", statistics.snapshot().records_written);
/// print!("{}", statistics.snapshot().prometheus_text());
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, Default)]
pub struct Statistics(Arc<Mutex<Counters>>);

macro_rules! counters {
    ($(#[doc = $help:literal] $name:ident,)*) => {
        /// The counters of [`Statistics`] at one moment.
        #[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
        #[non_exhaustive]
        pub struct Counters {
            $(#[doc = $help] pub $name: u64,)*
        }

        impl Counters {
            /// Returns the counters in the text format of Prometheus, each as `highwater_client_NAME_total`.
            pub fn prometheus_text(&self) -> String {
                [$((stringify!($name), $help, self.$name),)*].map(|(name, help, value)| {
                    let name = format!("highwater_client_{name}_total");
                    format!("# HELP {name}{help}\n# TYPE {name} counter\n{name} {value}\n")
                }).concat()
            }
        }
    };
}

counters! {
    /// Connections that were opened.
    connections,
    /// Attempts to connect that failed.
    connection_failures,
    /// Requests that have ended.
    requests,
    /// Requests that got no response.
    request_failures,
    /// The time that all requests took.
    request_microseconds,
    /// The size of all requests.
    request_bytes,
    /// The size of all responses.
    response_bytes,
    /// Batches that were acknowledged.
    batches_written,
    /// Records that were acknowledged.
    records_written,
    /// The size of acknowledged batches without compression.
    bytes_written,
    /// Records that were enqueued but not acknowledged.
    records_failed,
    /// Batches that were fetched.
    batches_fetched,
    /// Records that were fetched.
    records_fetched,
    /// The size of fetched batches without compression.
    bytes_fetched,
    /// The delays that brokers imposed because of quotas.
    throttle_milliseconds,
}

impl Statistics {
    /// Creates counters that are zero.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the counters as they are now.
    pub fn snapshot(&self) -> Counters {
        *self.0.lock()
    }
}

impl Hooks for Statistics {
    fn on_connect(&self, attempt: &ConnectAttempt<'_>) {
        let mut counters = self.0.lock();
        counters.connections += u64::from(attempt.error.is_none());
        counters.connection_failures += u64::from(attempt.error.is_some());
    }

    fn on_request(&self, request: &FinishedRequest<'_>) {
        let mut counters = self.0.lock();
        counters.requests += 1;
        counters.request_failures += u64::from(request.error.is_some());
        counters.request_microseconds += request.duration.as_micros() as u64;
        counters.request_bytes += request.request_bytes as u64;
        counters.response_bytes += request.response_bytes as u64;
    }

    fn on_batch_written(&self, batch: &TransferredBatch<'_>) {
        let mut counters = self.0.lock();
        counters.batches_written += 1;
        counters.records_written += batch.records as u64;
        counters.bytes_written += batch.bytes as u64;
    }

    fn on_batch_failed(&self, batch: &FailedBatch<'_>) {
        self.0.lock().records_failed += batch.records as u64;
    }

    fn on_batch_fetched(&self, batch: &TransferredBatch<'_>) {
        let mut counters = self.0.lock();
        counters.batches_fetched += 1;
        counters.records_fetched += batch.records as u64;
        counters.bytes_fetched += batch.bytes as u64;
    }

    fn on_throttle(&self, _: i32, delay: Duration) {
        self.0.lock().throttle_milliseconds += delay.as_millis() as u64;
    }
}
