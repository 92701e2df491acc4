//! The time that callers pass in, and its correction by the clocks of the other nodes.

use std::sync::atomic::{AtomicI64, Ordering};

use highwater_protocol::ids::{Monotonic, Timestamp};

use crate::limits::CLOCK_TOLERANCE_MS;

/// The value of a [`MajorityTime`] that is not known.
const UNKNOWN: i64 = i64::MIN;

/// One reading of both clocks.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Clock {
    /// Monotonic time.
    pub now: Monotonic,
    /// Wall-clock time: the host's, unless that is far from the majority's. Replication never depends on it.
    pub wall: Timestamp,
    /// How far the host's clock is ahead of `wall`.
    pub skew_ms: i64,
}

/// The time on which most nodes agree. It runs with the monotonic clock, so a jump of the host's clock never reaches a decision.
#[derive(Debug)]
pub struct MajorityTime(AtomicI64);

/// A wall clock, as what it showed when this node's monotonic clock was at 0. This changes only if it jumps or drifts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct ClockBase(i64);

impl Clock {
    /// Returns the host's own clock.
    pub(crate) fn of_host(self) -> ClockBase {
        ClockBase::of(Timestamp(self.wall.0.saturating_add(self.skew_ms)), self.now)
    }
}

impl Default for MajorityTime {
    fn default() -> Self {
        Self(AtomicI64::new(UNKNOWN))
    }
}

impl MajorityTime {
    /// Turns a reading of the host's clocks into the time that the node decides by.
    pub fn correct(&self, now: Monotonic, host_wall: Timestamp) -> Clock {
        let host = ClockBase::of(host_wall, now);
        match self.get() {
            Some(majority) if host.is_far_from(majority) => {
                Clock { now, wall: majority.at(now), skew_ms: host.ms_ahead_of(majority) }
            }
            _ => Clock { now, wall: host_wall, skew_ms: 0 },
        }
    }

    pub(crate) fn get(&self) -> Option<ClockBase> {
        let base = self.0.load(Ordering::Relaxed);
        (base != UNKNOWN).then_some(ClockBase(base))
    }

    pub(crate) fn set(&self, majority: Option<ClockBase>) {
        self.0.store(majority.map_or(UNKNOWN, |base| base.0), Ordering::Relaxed);
    }
}

impl ClockBase {
    pub(crate) fn of(wall: Timestamp, now: Monotonic) -> Self {
        Self(wall.0.saturating_sub_unsigned(now.0))
    }

    pub(crate) fn at(self, now: Monotonic) -> Timestamp {
        Timestamp(self.0.saturating_add_unsigned(now.0))
    }

    pub(crate) fn ms_ahead_of(self, other: Self) -> i64 {
        self.0.saturating_sub(other.0)
    }

    pub(crate) fn distance_ms(self, other: Self) -> u64 {
        self.0.abs_diff(other.0)
    }

    pub(crate) fn is_far_from(self, other: Self) -> bool {
        self.distance_ms(other) > CLOCK_TOLERANCE_MS
    }
}
