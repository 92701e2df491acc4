//! The pause between retries, which doubles up to a limit.

use std::time::Duration;

const FIRST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);

/// A pause between retries that doubles each time.
#[derive(Debug)]
pub(crate) struct Backoff(Duration);

impl Backoff {
    pub(crate) fn new() -> Self {
        Self(FIRST_PAUSE)
    }

    /// Returns the current pause.
    pub(crate) fn pause(&self) -> Duration {
        self.0
    }

    /// Doubles the pause.
    pub(crate) fn grow(&mut self) {
        self.0 = self.0.saturating_mul(2).min(LONGEST_PAUSE);
    }

    /// Returns the current pause, and doubles it for the next retry.
    pub(crate) fn next(&mut self) -> Duration {
        let pause = self.pause();
        self.grow();
        pause
    }
}
