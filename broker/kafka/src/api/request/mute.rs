//! Slows a client down without holding any memory: its connection is not read for a while, and TCP does the rest.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// The time until which a throttled connection is not read.
#[derive(Default)]
pub(crate) struct Mute(Mutex<Option<Instant>>);

impl Mute {
    /// Stops reading for at least this time.
    pub(crate) fn extend(&self, time: Duration) {
        if !time.is_zero() {
            let end = Instant::now() + time;
            let mut until = self.0.lock();
            *until = Some(until.map_or(end, |known| known.max(end)));
        }
    }

    /// Returns when reading from the connection resumes, if it is paused now.
    pub(crate) fn end(&self) -> Option<Instant> {
        let mut until = self.0.lock();
        *until = until.filter(|end| Instant::now() < *end);
        *until
    }
}
