//! What both kinds of worker share: a call of the application's function, its result, and the pause after a failure.

use std::fmt;
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use tokio::task::JoinError;
use tracing::Instrument;

use crate::error::{AnyError, Error, Kind, Result};
use crate::record::ConsumerRecord;

const MAX_CONCURRENCY: usize = 10_000;
/// The backoff after a record's first failed attempt. It doubles with each further one.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
/// The longest backoff between two attempts of a record.
const LONGEST_PAUSE: Duration = Duration::from_secs(4);

type Call = Pin<Box<dyn Future<Output = std::result::Result<(), WorkError>> + Send>>;

/// The error that a worker's function returns when it fails to process a record. `?` converts any error into it, and
/// the record is then retried.
#[derive(Debug)]
pub struct WorkError {
    reason: AnyError,
    is_rejection: bool,
}

impl WorkError {
    /// Says that no attempt will succeed. In a share group, the record becomes a dead letter. A
    /// consumer group skips it. Both log the reason.
    pub fn reject(reason: impl Into<AnyError>) -> Self {
        Self { reason: reason.into(), is_rejection: true }
    }

    /// Returns the error of the application's function.
    pub(crate) fn into_reason(self) -> AnyError {
        self.reason
    }
}

impl<E: Into<AnyError>> From<E> for WorkError {
    fn from(reason: E) -> Self {
        Self { reason: reason.into(), is_rejection: false }
    }
}

impl fmt::Display for WorkError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.reason.fmt(out)
    }
}

/// How an attempt has ended.
pub(crate) enum Attempt {
    Done,
    Rejected,
    Failed(WorkError),
}

/// The application's function.
pub(crate) struct Handler {
    call: Box<dyn Fn(ConsumerRecord) -> Call + Send + Sync>,
    group: String,
    time_limit: Option<Duration>,
    /// The most calls at a time.
    pub(crate) concurrency: usize,
}

impl Handler {
    pub(crate) fn new<F, Work>(
        group: &str,
        concurrency: usize,
        time_limit: Option<Duration>,
        function: F,
    ) -> Result<Arc<Self>>
    where
        F: FnOnce(ConsumerRecord) -> Work + Clone + Send + Sync + 'static,
        Work: Future<Output = std::result::Result<(), WorkError>> + Send + 'static,
    {
        if !(1..=MAX_CONCURRENCY).contains(&concurrency) {
            let message = format!("a worker cannot handle {concurrency} records at once: use 1 to {MAX_CONCURRENCY}");
            return Err(Error::new(Kind::Config, message));
        }
        if time_limit == Some(Duration::ZERO) {
            return Err(Error::new(Kind::Config, "call_timeout is 0: use a longer time, or leave it out for no limit"));
        }
        let call = Box::new(move |record| Box::pin(function.clone()(record)) as Call);
        Ok(Arc::new(Self { call, group: group.to_owned(), time_limit, concurrency }))
    }

    /// Calls the function, and logs a failure. Attempts count from 1.
    pub(crate) async fn attempt(&self, record: &ConsumerRecord, attempt: u32) -> Attempt {
        #[cfg(any(test, feature = "opentelemetry"))]
        let span = record.span();
        #[cfg(not(any(test, feature = "opentelemetry")))]
        let span = tracing::Span::none();
        span.record("messaging.consumer.group.name", &self.group);

        let Err(error) = self.call_and_catch(record.clone()).instrument(span.clone()).await else {
            return Attempt::Done;
        };
        span.record("otel.status_code", "error");
        span.record("error.type", if error.is_rejection { "rejected" } else { "failed" });

        let ConsumerRecord { topic, partition, offset, .. } = record;
        if error.is_rejection {
            tracing::warn!(group = self.group, %topic, partition, offset, %error, "a worker has rejected a record");
            return Attempt::Rejected;
        }
        tracing::warn!(group = self.group, %topic, partition, offset, attempt, %error, "a worker has failed on a record");
        Attempt::Failed(error)
    }

    /// Calls the application's function within its time limit. A panic fails only this attempt.
    async fn call_and_catch(&self, record: ConsumerRecord) -> std::result::Result<(), WorkError> {
        let mut call = pin!(async { (self.call)(record).await });
        let caught = poll_fn(|context| match catch_unwind(AssertUnwindSafe(|| call.as_mut().poll(context))) {
            Ok(polled) => polled,
            Err(_) => Poll::Ready(Err("the function panicked".into())),
        });
        let Some(limit) = self.time_limit else { return caught.await };
        // In a box, so that the task of a call without a limit has no room for a timer.
        let ended = Box::pin(tokio::time::timeout(limit, caught)).await;
        ended.unwrap_or_else(|_| Err(format!("the call was cancelled after its call_timeout of {limit:?}").into()))
    }
}

/// Waits after a failed attempt, so that a short outage does not use up all of them. Ends early once `stop` is ready.
pub(crate) async fn pause_after(attempt: u32, stop: impl Future) {
    let pause = FIRST_PAUSE.saturating_mul(2_u32.saturating_pow(attempt.saturating_sub(1))).min(LONGEST_PAUSE);
    let _stopped = tokio::time::timeout(pause, stop).await;
}

/// Returns whether a consumer's error needs an operator, so that its worker must end.
pub(crate) fn ends_worker(error: &Error) -> bool {
    matches!(
        error.kind(),
        Kind::Login | Kind::Denied | Kind::Protocol | Kind::Config | Kind::NoOffset | Kind::Corrupt | Kind::Closed
    )
}

/// Returns the error for a worker task that ended without a result.
pub(crate) fn lost_task(error: JoinError) -> Error {
    Error::new(Kind::Closed, format!("a task of the worker has ended early: {error}")).with_source(error)
}
