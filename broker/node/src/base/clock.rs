//! The time that callers pass in, and its correction by the clocks of the other nodes.

use std::sync::atomic::{AtomicI64, Ordering};

use highwater_protocol::ids::{Monotonic, Timestamp};

use crate::limits::{CLOCK_STEP_MS, CLOCK_TOLERANCE_MS};

/// The value of a [`SharedBase`] that is not known.
const UNKNOWN: i64 = i64::MIN;

/// One reading of both clocks.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Clock {
    /// Monotonic time.
    pub now: Monotonic,
    /// Wall-clock time: the host's, unless that is far from the majority's. If clocks disagree and there is no
    /// majority, it is the latest of them. Replication never depends on it.
    pub wall: Timestamp,
    /// How far the host's clock is ahead of `wall`.
    pub skew_ms: i64,
    /// How far the earliest clock is behind `wall`, while clocks disagree and there is no majority. Otherwise 0.
    pub dispute_ms: i64,
}

/// The wall-clock time on which a majority of nodes agree, and the earliest and latest clock of the peers. All three
/// advance with the monotonic clock, so a jump of the host's clock never affects a decision.
#[derive(Debug, Default)]
pub struct MajorityTime {
    pub(crate) majority: SharedBase,
    pub(crate) earliest_peer: SharedBase,
    pub(crate) latest_peer: SharedBase,
}

/// An optional [`ClockBase`] in an atomic, so that all threads can read it without a lock.
#[derive(Debug)]
pub(crate) struct SharedBase(AtomicI64);

/// A wall clock, represented by the time that it showed when this node's monotonic clock was 0. The value changes only
/// if the wall clock jumps or drifts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct ClockBase(i64);

impl Clock {
    /// Returns the earliest time that may be correct, which is the time to use for expiry. Data that is stamped with
    /// `wall` and expires by this time is never deleted early, whichever node's clock is right.
    pub fn earliest(self) -> Timestamp {
        Timestamp(self.wall.0.saturating_sub(self.dispute_ms))
    }

    /// Returns the node's best guess, for uses in which a time that is too late is as bad as one that is too early: the
    /// majority's time, or else the host's.
    pub fn best_guess(self) -> Timestamp {
        Timestamp(self.wall.0.saturating_add(self.skew_ms - self.outvoted_by_ms()))
    }

    /// Returns how far the host's clock is ahead of the majority's time, if that is known and far from it. Otherwise 0.
    pub fn outvoted_by_ms(self) -> i64 {
        if self.dispute_ms == 0 { self.skew_ms } else { 0 }
    }

    /// Returns the host's own clock.
    pub(crate) fn of_host(self) -> ClockBase {
        ClockBase::of(Timestamp(self.wall.0.saturating_add(self.skew_ms)), self.now)
    }
}

impl MajorityTime {
    /// Converts a reading of the host's clocks into the time that the node uses. If the host's wall clock is far off,
    /// the majority's time replaces it, or the latest clock if there is no majority.
    pub fn correct(&self, now: Monotonic, host_wall: Timestamp) -> Clock {
        let host = ClockBase::of(host_wall, now);
        let (earliest, latest) = match self.majority.get() {
            Some(majority) => (majority, majority),
            None => {
                let earliest = host.min(self.earliest_peer.get().unwrap_or(host));
                let latest = host.max(self.latest_peer.get().unwrap_or(host));
                (earliest, latest)
            }
        };

        if !host.is_far_from(latest) && !earliest.is_far_from(latest) {
            return Clock { now, wall: host_wall, skew_ms: 0, dispute_ms: 0 };
        }
        Clock { now, wall: latest.at(now), skew_ms: host.ms_ahead_of(latest), dispute_ms: latest.ms_ahead_of(earliest) }
    }
}

impl Default for SharedBase {
    fn default() -> Self {
        Self(AtomicI64::new(UNKNOWN))
    }
}

impl SharedBase {
    fn get(&self) -> Option<ClockBase> {
        let base = self.0.load(Ordering::Acquire);
        (base != UNKNOWN).then_some(ClockBase(base))
    }

    /// Stores a new value, unless it differs from the old one by less than `CLOCK_STEP_MS`.
    pub(crate) fn adjust(&self, base: Option<ClockBase>) {
        let step_ms = base.zip(self.get()).map(|(new, old)| new.distance_ms(old));
        if step_ms.is_none_or(|step_ms| step_ms >= CLOCK_STEP_MS) {
            self.0.store(base.map_or(UNKNOWN, |base| base.0), Ordering::Release);
        }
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
