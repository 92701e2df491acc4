//! The cluster's uptime, which measures how long objects have waited for their deletion (tiering rule 19).
//!
//! A node's monotonic clock starts over at each restart, and a wall clock may be wrong. So the controller's leader
//! measures short steps with its monotonic clock, and adds each to a sum in the controller's log. The cost: time
//! without a leader does not count, and neither does the unfinished last step of each leader.

use prost::Message;

/// How long the cluster has run with a bucket. It is 0 below `highwater.version` 17.
///
/// Invariant: a later value of [`Self::ms`] exceeds an earlier [`Self::stamp`] by at most the real time that has passed
/// between them. A wait that is measured in uptime therefore never ends early.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct Uptime {
    /// The uptime in milliseconds: the sum of all finished measurement steps.
    #[prost(uint64, tag = "1")]
    pub ms: u64,
    /// The maximum that the current step may add to `ms`.
    #[prost(uint64, tag = "2")]
    pub step_limit_ms: u64,
}

/// A request that adds the time of the current measurement step to the cluster's uptime, and begins the next step.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct UptimeStep {
    /// The uptime that the leader saw when it began to measure. The step is rejected if that has changed.
    #[prost(message, required, tag = "1")]
    pub from: Uptime,
    /// The time that the leader has measured since `from`.
    #[prost(uint64, tag = "2")]
    pub elapsed_ms: u64,
    /// The limit of the next step.
    #[prost(uint64, tag = "3")]
    pub next_limit_ms: u64,
}

impl Uptime {
    /// Returns the uptime to store as the start of a wait that begins now. It is the latest possible end of the current
    /// measurement step, because that step began before the wait. An outdated image gives a value that is too early.
    pub fn stamp(self) -> u64 {
        self.ms.saturating_add(self.step_limit_ms)
    }

    /// Whether at least `wait_ms` have passed since a stamp was taken.
    pub fn has_passed(self, stamp: u64, wait_ms: u64) -> bool {
        stamp.saturating_add(wait_ms) <= self.ms
    }

    /// Returns the uptime after a step, unless the step began at another uptime.
    pub(super) fn after(self, step: UptimeStep) -> Option<Self> {
        let ms = self.ms.saturating_add(step.elapsed_ms.min(self.step_limit_ms));
        (step.from == self).then_some(Self { ms, step_limit_ms: step.next_limit_ms })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RUNNING: Uptime = Uptime { ms: 5000, step_limit_ms: 1000 };

    #[test]
    fn a_step_that_began_before_a_wait_adds_nothing_to_it() {
        let step = UptimeStep { from: RUNNING, elapsed_ms: 86_400_000, next_limit_ms: 1000 };
        let later = RUNNING.after(step).expect("it is accepted");
        assert!(!later.has_passed(RUNNING.stamp(), 1));
    }

    #[test]
    fn a_step_counts_once() {
        let step = UptimeStep { from: RUNNING, elapsed_ms: 700, next_limit_ms: 1000 };
        let later = RUNNING.after(step).expect("it is accepted");
        assert_eq!((later.ms, later.after(step)), (5700, None));
    }
}
