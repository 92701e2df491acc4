//! The system's clocks, in the form that a node takes them. All decisions by the time of day read it here.

use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use highwater_node::{Clock, MajorityTime};
use highwater_protocol::ids::{Monotonic, Timestamp};
use rustls::pki_types::UnixTime;
use rustls::time_provider::TimeProvider;

/// Reads the clocks.
#[derive(Clone, Debug)]
pub struct Clocks {
    started: Instant,
    majority_time: Arc<MajorityTime>,
}

impl Default for Clocks {
    fn default() -> Self {
        Self { started: Instant::now(), majority_time: Arc::default() }
    }
}

impl Clocks {
    /// Returns the time that corrects all readings, for the node to keep up to date.
    pub fn majority_time(&self) -> Arc<MajorityTime> {
        Arc::clone(&self.majority_time)
    }

    /// Returns the time since the start of the process.
    pub fn uptime(&self) -> Duration {
        self.started.elapsed()
    }

    pub fn read(&self) -> Clock {
        let now = Monotonic(u64::try_from(self.uptime().as_millis()).unwrap_or(u64::MAX));
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        self.majority_time.correct(now, Timestamp(i64::try_from(wall.as_millis()).unwrap_or(i64::MAX)))
    }

    /// Returns the wall-clock time as tokens and certificates count it.
    pub(crate) fn since_1970(&self) -> Duration {
        Duration::from_millis(self.read().wall.0.max(0).unsigned_abs())
    }
}

impl TimeProvider for Clocks {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(self.since_1970()))
    }
}
