//! Charges clients for what they use, and slows them down if that is more than their quota.

use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use highwater_core::controller::security::quotas::QuotaKey;
use highwater_services::base::meters::BURST;

use super::response::Response;
use super::{Answer, RequestContext};

/// The longest time for which one response throttles a connection. Clients would give up if it were longer. The rest of
/// the delay carries over to the next request.
const LONGEST_MUTE: Duration = BURST;
/// The longest time for which one response mutes a connection that exceeds its request time quota, as in Kafka.
const LONGEST_MUTE_FOR_TIME: Duration = Duration::from_secs(1);

/// A client's state with respect to one quota: its throttle time and the quota's rate.
struct QuotaStanding {
    /// For how long the client has to wait.
    wait: Duration,
    /// What the quota allows per second.
    rate: f64,
}

impl RequestContext {
    /// Charges the client for what it has used. Returns the time for which its connection is not read, in ms.
    pub(crate) fn charge(&self, key: QuotaKey, used: f64) -> i32 {
        self.measure(key, used).map_or(0, |standing| self.slow_down(key, standing.wait))
    }

    /// Charges the CPU time of a request to the client's request quota: `taken` at once, and any further time while the
    /// response is computed.
    pub(crate) fn charge_time(&self, answer: Answer, taken: Duration) -> Answer {
        let Some(standing) = self.measure(QuotaKey::RequestPercentage, percent(taken)) else { return answer };
        self.slow_down(QuotaKey::RequestPercentage, standing.wait);

        let timed = |response| Box::pin(Timed { context: self.clone(), response, taken: Duration::ZERO });
        match answer {
            Answer::Pending(response) => Answer::Pending(timed(response)),
            Answer::Exclusive(response) => Answer::Exclusive(timed(response)),
            other => other,
        }
    }

    /// Returns the number of bytes that the client may fetch. If it has used more than its quota, returns the time for which its
    /// connection is not read instead, in ms.
    pub(crate) fn fetch_allowance(&self) -> Result<usize, i32> {
        match self.measure(QuotaKey::ConsumerByteRate, 0.0) {
            None => Ok(usize::MAX),
            // The conversion keeps to the limits of the type.
            Some(QuotaStanding { wait, rate }) if wait.is_zero() => Ok((rate * BURST.as_secs_f64()) as usize),
            Some(QuotaStanding { wait, .. }) => Err(self.slow_down(QuotaKey::ConsumerByteRate, wait)),
        }
    }

    /// Charges partitions that the client wants to create or delete to its controller mutation quota. If the quota was
    /// already exceeded, returns the throttle time in ms instead, and the request has to be rejected.
    ///
    /// Requests with a version below `first_with_error` do not support that error, so their connection is throttled
    /// instead.
    pub(crate) fn reject_mutations(&self, partitions: usize, first_with_error: i16) -> Option<i32> {
        if partitions == 0 {
            return None;
        }
        let key = QuotaKey::ControllerMutationRate;
        if self.version < first_with_error {
            self.charge(key, partitions as f64);
            return None;
        }
        let wait = self.measure(key, 0.0)?.wait;
        if wait.is_zero() {
            self.measure(key, partitions as f64);
            return None;
        }
        Some(milliseconds(wait))
    }

    /// Throttles the client by not reading from it for some time. Returns that time in milliseconds.
    fn slow_down(&self, key: QuotaKey, wait: Duration) -> i32 {
        if wait.is_zero() {
            return 0;
        }
        let wait = wait.min(longest_mute(key));
        self.mute.extend(wait);
        self.server.telemetry().metrics().count_throttled(self.active_client.as_deref(), key, wait);
        milliseconds(wait)
    }

    /// Counts usage against the client's quota without throttling it. Returns `None` if no quota applies.
    fn measure(&self, key: QuotaKey, used: f64) -> Option<QuotaStanding> {
        if !self.has_quotas {
            return None;
        }
        let server = &self.server;
        let client = (self.session.user(), self.client_id.as_deref().unwrap_or_default());
        let (wait, rate) = server.limits().charge_client(client, key, used)?;
        Some(QuotaStanding { wait, rate })
    }
}

/// Returns the longest time for which a quota throttles a connection in one step.
pub(crate) fn longest_mute(key: QuotaKey) -> Duration {
    if key == QuotaKey::RequestPercentage { LONGEST_MUTE_FOR_TIME } else { LONGEST_MUTE }
}

/// Converts CPU time to the unit of request quotas, in which 100 per second is one core.
fn percent(taken: Duration) -> f64 {
    taken.as_secs_f64() * 100.0
}

/// Rounds a throttle time up to milliseconds. A client that has to wait must never get 0: it would take the empty
/// response for a wrong one.
fn milliseconds(wait: Duration) -> i32 {
    i32::try_from(wait.as_micros().div_ceil(1000)).unwrap_or(i32::MAX)
}

/// Measures the processor time that a response takes until it is ready.
struct Timed {
    context: RequestContext,
    response: Pin<Box<dyn Future<Output = Response> + Send>>,
    taken: Duration,
}

impl Future for Timed {
    type Output = Response;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Response> {
        let started = Instant::now();
        let polled = self.response.as_mut().poll(context);
        self.taken += started.elapsed();
        if polled.is_ready() {
            self.context.charge(QuotaKey::RequestPercentage, percent(self.taken));
        }
        polled
    }
}
