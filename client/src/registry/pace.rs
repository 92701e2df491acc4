//! Spaces out the requests to a registry whose rate limit is shared with other clients.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};

/// The turns of all clients that share it.
#[derive(Debug)]
pub struct Pace {
    interval: Duration,
    /// The time of the next turn. Requests wait for this lock in the order of their arrival.
    next_turn: tokio::sync::Mutex<Instant>,
    /// Until when the registry has asked to be left alone, if it ever has.
    paused_until: Mutex<Option<Instant>>,
}

/// Which requests wait for their turn.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Urgency {
    /// Somebody waits for the answer. It takes turns only once the registry has shown that it has a limit.
    Awaited,
    /// It always takes turns.
    Background,
}

impl Pace {
    /// Lets a request start in each interval.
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
