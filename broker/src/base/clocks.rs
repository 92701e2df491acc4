//! The system's clocks, in the form that a node takes them.

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use highwater_node::Clock;
use highwater_protocol::ids::{Monotonic, Timestamp};

/// Reads the clocks.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clocks {
    started: Instant,
}

impl Clocks {
    pub(crate) fn new() -> Self {
        Self { started: Instant::now() }
    }

    /// Returns the time since the start of the process.
    pub(crate) fn uptime(&self) -> Duration {
        self.started.elapsed()
    }

    pub(crate) fn read(&self) -> Clock {
        let now = Monotonic(u64::try_from(self.uptime().as_millis()).unwrap_or(u64::MAX));
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Clock { now, wall: Timestamp(i64::try_from(wall.as_millis()).unwrap_or(i64::MAX)) }
    }
}
