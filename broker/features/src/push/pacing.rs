//! Slows a partition down while its endpoint is unavailable, or fails at everything.
//!
//! This is a circuit breaker for one partition of one subscription. Without it, a broken endpoint would use up the
//! attempts of every record, and turn the whole topic into dead letters. Once the breaker has tripped, one request at a
//! time probes the endpoint, with exponential back-off and jitter between the probes. One success resets it.
//!
//! Three kinds of answers trip it, each with a counter of its own:
//!
//! 1. `outages`: the endpoint is unavailable. One such answer is enough. It costs no attempt, so a probe may be a whole
//!    batch.
//! 2. `failures`: the request has failed for an unknown reason, `PUSH_FAILURES` times in a row. That costs attempts, so
//!    a probe has a single record.
//! 3. `rejected`: the endpoint has blamed the records, as often in a row as the caller allows. Either they are poison
//!    messages, which should not slow down the good ones, or the endpoint rejects everything. To find out which,
//!    every second probe is a *sample*, a later record. The back-off begins only once a probe has failed.

use highwater_core::controller::subscriptions::Retry;
use highwater_services::base::random;

use super::limits::{PUSH_FAILURES, PUSH_PROBE_PAUSE_MS};

/// The circuit breaker of one partition of a push subscription. It slows delivery down while the endpoint is
/// unavailable or fails every request. Times are monotonic, in milliseconds.
pub(super) struct Pacing {
    retry: Retry,
    /// The number of consecutive requests that have failed for an unknown reason.
    failures: u32,
    /// The number of consecutive pauses because the endpoint was unavailable.
    outages: u32,
    resume_at: i64,
    /// The number of consecutive requests whose records the endpoint has rejected as bad.
    rejected: u32,
    rejected_at: i64,
    /// The number of single-record probes that have failed since the endpoint blamed the records of too many requests
    /// in a row, or `None` before that.
    failed_probes: Option<u32>,
}

impl Pacing {
    pub(super) fn new(retry: Retry) -> Self {
        Self { retry, failures: 0, outages: 0, resume_at: 0, rejected: 0, rejected_at: 0, failed_probes: None }
    }

    /// Whether the circuit breaker has tripped, so that only one request may be in flight.
    pub(super) fn is_probing(&self) -> bool {
        self.outages > 0 || self.fails_always()
    }

    /// Whether the endpoint seems to fail every request, so that a request would probably waste a delivery attempt of
    /// good records.
    pub(super) fn fails_always(&self) -> bool {
        self.failures >= PUSH_FAILURES || self.may_reject_everything()
    }

    /// Whether repeated rejections leave it unclear if the endpoint rejects everything, or only the oldest records.
    pub(super) fn may_reject_everything(&self) -> bool {
        self.failed_probes.is_some()
    }

    /// Whether the next probe should be a later record, to find out if the endpoint rejects everything. Every second
    /// probe is one of the oldest records, which have to make progress too.
    pub(super) fn wants_sample(&self) -> bool {
        self.failed_probes.is_some_and(|failed_probes| failed_probes % 2 == 0)
    }

    /// Returns the time before which no request may be sent.
    pub(super) fn resume_at(&self) -> i64 {
        self.resume_at
    }

    /// Resets the circuit breaker, because the endpoint has accepted a record. A pause that the endpoint has asked for
    /// stays in force.
    pub(super) fn note_success(&mut self) {
        self.failures = 0;
        self.outages = 0;
        self.rejected = 0;
        self.failed_probes = None;
    }

    /// Records that the endpoint has blamed all records of a request, and trips the circuit breaker after `limit` such
    /// requests in a row. `succeeded_at` is the time of the last success in any partition.
    pub(super) fn note_rejected(&mut self, limit: u32, succeeded_at: i64, now: i64) {
        // The endpoint has taken a record since its last such answer, so it does not reject everything.
        if succeeded_at > self.rejected_at {
            self.note_success();
        }
        self.rejected_at = now;
        self.failures = 0;
        self.outages = 0;
        self.rejected = self.rejected.saturating_add(1);
        if self.rejected >= limit {
            self.failed_probes.get_or_insert(0);
        }
    }

    /// Records that a single-record probe has failed. Backs off if the circuit breaker has tripped because the endpoint
    /// keeps blaming records.
    pub(super) fn note_failed_alone(&mut self, now: i64) {
        if let Some(failed_probes) = self.failed_probes {
            self.failed_probes = Some(failed_probes.saturating_add(1));
            self.pause(failed_probes.saturating_add(1), 0, now);
        }
    }

    /// Notes a failure with an unknown cause. The back-off begins with the failure that trips the breaker.
    pub(super) fn note_failure(&mut self, now: i64) {
        self.failures = self.failures.saturating_add(1);
        self.outages = 0;
        if self.failures >= PUSH_FAILURES {
            self.pause(self.failures - PUSH_FAILURES + 1, 0, now);
        }
    }

    /// Notes that the endpoint is unavailable, and pauses for the back-off or its `Retry-After`, whichever is longer.
    pub(super) fn note_outage(&mut self, retry_after_ms: i64, now: i64) {
        // The other requests that were in flight report the same outage.
        if now >= self.resume_at || self.outages == 0 {
            self.outages = self.outages.saturating_add(1);
        }
        self.pause(self.outages, retry_after_ms, now);
    }

    /// Returns the backoff of records for which the endpoint was unavailable `refusals` times. Other records may be
    /// sent meanwhile.
    pub(super) fn refusal_backoff_ms(&self, refusals: u32) -> i64 {
        self.retry.backoff_ms(refusals).min(PUSH_PROBE_PAUSE_MS)
    }

    /// Pauses requests for the backoff after `count` failures, and at least for `at_least_ms`. The backoff is capped at
    /// `PUSH_PROBE_PAUSE_MS`, because the whole partition waits for it.
    fn pause(&mut self, count: u32, at_least_ms: i64, now: i64) {
        let pause_ms = with_jitter(self.retry.backoff_ms(count).min(PUSH_PROBE_PAUSE_MS));
        self.resume_at = self.resume_at.max(now + pause_ms.max(at_least_ms));
    }
}

/// Adds random jitter of up to 20% in either direction to a delay, so that requests that failed together are not
/// retried together.
pub(super) fn with_jitter(ms: i64) -> i64 {
    ms + ms * ((random() % 401).cast_signed() - 200) / 1000
}

#[cfg(test)]
mod tests {
    use super::*;

    const RETRY: Retry = Retry { max: Some(10), min_ms: 1000, max_ms: 600_000 };

    #[test]
    fn the_pause_of_an_outage_doubles_once_for_all_requests_in_flight() {
        let mut pacing = Pacing::new(RETRY);
        for expected in [1000, 2000, 4000, 8000, 16_000, 30_000, 30_000] {
            let now = pacing.resume_at();
            (0..8).for_each(|_| pacing.note_outage(0, now));
            assert!((pacing.resume_at() - now - expected).abs() <= expected / 5, "{expected}");
        }
    }

    #[test]
    fn a_success_does_not_shorten_retry_after() {
        let mut pacing = Pacing::new(RETRY);
        pacing.note_outage(90_000, 5);
        pacing.note_success();
        assert_eq!((pacing.is_probing(), pacing.resume_at()), (false, 90_005));
    }

    #[test]
    fn twenty_failures_in_a_row_begin_probes() {
        let mut pacing = Pacing::new(RETRY);
        (0..19).for_each(|_| pacing.note_failure(0));
        pacing.note_success();
        (0..19).for_each(|_| pacing.note_failure(0));
        assert_eq!((pacing.is_probing(), pacing.resume_at()), (false, 0));
        pacing.note_failure(0);
        assert!(pacing.is_probing() && pacing.resume_at() >= 800);
    }
}
