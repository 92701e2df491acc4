//! The system's clocks, in the form that a node takes them. All decisions by the time of day read it here.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use highwater_node::{Clock, MajorityTime};
use highwater_protocol::ids::{Monotonic, Timestamp};
use parking_lot::Mutex;
use rustls::pki_types::UnixTime;
use rustls::time_provider::TimeProvider;

/// How many expiry times of credentials a node remembers while the nodes' clocks disagree. Beyond that, the earliest
/// ones expire.
const DISPUTED_ENDS: usize = 10_000;

/// Reads the monotonic clock and the wall clock. The wall clock is corrected to follow the majority of the nodes.
#[derive(Clone, Debug)]
pub struct Clocks {
    started: Instant,
    majority_time: Arc<MajorityTime>,
    /// The expiry times of the credentials that this node has issued while clocks disagreed, mapped to the same moments
    /// on the monotonic clock.
    disputed_ends: Arc<Mutex<BTreeMap<i64, Monotonic>>>,
}

impl Default for Clocks {
    fn default() -> Self {
        Self { started: Instant::now(), majority_time: Arc::default(), disputed_ends: Arc::default() }
    }
}

impl Clocks {
    /// Returns the correction by which all readings follow the clocks of the majority of nodes. The node keeps it up to
    /// date.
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

    /// Returns the expiry time of a new credential, in ms since 1970. While the nodes' clocks disagree, it counts from
    /// the earliest clock, so that the credential does not last too long whichever is right.
    pub fn end_after(&self, lifetime: Duration) -> i64 {
        let clock = self.read();
        let lifetime_ms = u64::try_from(lifetime.as_millis()).unwrap_or(u64::MAX);
        let ends_ms = clock.earliest().0.saturating_add_unsigned(lifetime_ms);
        if clock.dispute_ms > 0 {
            let mut ends = self.disputed_ends.lock();
            ends.insert(ends_ms, clock.now.after_ms(lifetime_ms));
            if ends.len() > DISPUTED_ENDS {
                ends.pop_first();
            }
        }
        ends_ms
    }

    /// Returns how long a credential is still valid. While the nodes' clocks disagree, the latest clock decides. That
    /// would expire every new login, so credentials that this node has issued meanwhile use the monotonic clock.
    pub fn time_until(&self, ends_ms: i64) -> Duration {
        let clock = self.read();
        let mut left_ms = u64::try_from(ends_ms.saturating_sub(clock.wall.0)).unwrap_or(0);
        if clock.dispute_ms > 0
            && let Some(end) = self.disputed_ends.lock().get(&ends_ms)
        {
            left_ms = end.0.saturating_sub(clock.now.0);
        }
        Duration::from_millis(left_ms)
    }

    /// Returns the best estimate of the time since 1970, for checking certificates. A node with a wrong clock must not
    /// reject the certificates of the nodes that could correct it.
    pub(crate) fn since_1970(&self) -> Duration {
        Duration::from_millis(self.read().best_guess().0.max(0).unsigned_abs())
    }
}

impl TimeProvider for Clocks {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(self.since_1970()))
    }
}
