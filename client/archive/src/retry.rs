//! Waits for a cluster, registry, bucket or catalog that is unavailable, and says so.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use highwater_common::units::human_duration;
use tokio::time::Instant;

use crate::error::{Error, Result};

/// How long an outage must last before it is reported. A shorter one, such as a leader election, is not.
const FIRST_REPORT: Duration = Duration::from_secs(2);
const NEXT_REPORT: Duration = Duration::from_secs(60);
const MIN_PAUSE: Duration = Duration::from_millis(100);
const MAX_PAUSE: Duration = Duration::from_secs(5);

/// How long to keep retrying during an outage, and where to send messages about it.
#[derive(Clone)]
pub struct RetryPolicy {
    max_wait: Option<Duration>,
    say: Arc<dyn Fn(&str) + Send + Sync>,
}

/// The time for which one thing has been unavailable.
pub(crate) struct Outage {
    what: &'static str,
    since: Option<Instant>,
    /// The duration of the outage when it was last reported.
    reported: Option<Duration>,
}

impl RetryPolicy {
    /// Creates a policy that retries for up to `max_wait`, or forever if that is `None`. `say` receives the messages
    /// for the user.
    pub fn new(max_wait: Option<Duration>, say: impl Fn(&str) + Send + Sync + 'static) -> Self {
        Self { max_wait, say: Arc::new(say) }
    }

    pub(crate) fn say(&self, message: &str) {
        (self.say)(message);
    }

    /// Retries a call for as long as its error is transient, up to the policy's maximum wait.
    pub(crate) async fn run<T, E: Into<Error>>(
        &self,
        what: &'static str,
        mut call: impl AsyncFnMut() -> std::result::Result<T, E>,
    ) -> Result<T> {
        let mut outage = Outage::of(what);
        loop {
            let started = Instant::now();
            match call().await.map_err(Into::into) {
                Err(error) if error.is_transient() => {
                    outage.since.get_or_insert(started);
                    tokio::time::sleep(outage.note(self, &error)?).await;
                }
                Err(error) => return Err(error),
                Ok(result) => {
                    outage.end(self);
                    return Ok(result);
                }
            }
        }
    }
}

impl Outage {
    pub(crate) fn of(what: &'static str) -> Self {
        Self { what, since: None, reported: None }
    }

    /// Notes a failure, and returns the pause before the next attempt. Fails if the outage has lasted too long.
    pub(crate) fn note(&mut self, retry: &RetryPolicy, cause: &dyn Display) -> Result<Duration> {
        let what = self.what;
        let lasted = self.since.get_or_insert_with(Instant::now).elapsed();
        if let Some(max_wait) = retry.max_wait
            && lasted >= max_wait
        {
            let waited = human_duration(max_wait);
            return Err(Error::TimedOut(format!("waited {waited} for {what}, the limit of --max-wait: {cause}")));
        }

        if lasted >= self.reported.map_or(FIRST_REPORT, |reported| reported + NEXT_REPORT) {
            self.reported = Some(lasted);
            retry.say(&format!("waiting for {what}, for {} so far: {cause}", human_duration(lasted)));
        }
        Ok((lasted / 2).clamp(MIN_PAUSE, MAX_PAUSE))
    }

    pub(crate) fn end(&mut self, retry: &RetryPolicy) {
        let was_reported = self.reported.take().is_some();
        if let Some(since) = self.since.take()
            && was_reported
        {
            retry.say(&format!("{} is available again, after {}", self.what, human_duration(since.elapsed())));
        }
    }
}
