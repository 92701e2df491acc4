//! Spaces out the requests to a registry whose rate limit is shared with other clients.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};

/// A rate limiter that spaces out the requests of all registry clients that share it.
#[derive(Debug)]
pub struct Pace {
    interval: Duration,
    /// The earliest time at which the next request may start. Requests wait for this lock in the order of their
    /// arrival.
    next_turn: tokio::sync::Mutex<Instant>,
    /// The end of the latest backoff after the registry answered with status 429. `None` if it never has.
    paused_until: Mutex<Option<Instant>>,
}

/// The priority of a registry request, which decides when the rate limiter delays it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Urgency {
    /// A caller is waiting for the answer. The request is rate-limited only once the registry has answered any request
    /// with status 429.
    Awaited,
    /// A background request, which is always rate-limited.
    Background,
}

impl Pace {
    /// Creates a rate limiter that lets one request start per `interval`.
    pub fn new(interval: Duration) -> Self {
        Self { interval, next_turn: tokio::sync::Mutex::new(Instant::now()), paused_until: Mutex::default() }
    }

    pub(super) async fn wait_for_turn(&self, urgency: Urgency) {
        if urgency == Urgency::Awaited && self.pause_end().is_none() {
            return;
        }
        let mut next_turn = self.next_turn.lock().await;
        sleep_until(*next_turn).await;
        if let Some(end) = self.pause_end() {
            sleep_until(end).await;
        }
        *next_turn = Instant::now() + self.interval;
    }

    /// Makes all requests wait, because the registry has answered one with 429.
    pub(super) fn pause_for(&self, time: Duration) {
        let mut paused_until = self.paused_until.lock();
        *paused_until = Some(Instant::now() + time).max(*paused_until);
    }

    fn pause_end(&self) -> Option<Instant> {
        *self.paused_until.lock()
    }
}
