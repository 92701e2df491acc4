//! The end of a group member at a signal.

use std::time::Duration;

use tokio::time::Instant;

use crate::failure::Failure;
use crate::signals::StopSignals;

/// How long after a signal the next program may still take printed records. The group gets the others back.
const GRACE: Duration = Duration::from_secs(1);

/// Remembers whether and when a signal has asked the command to end.
pub(super) struct Stop {
    signals: StopSignals,
    requested_at: Option<Instant>,
}

impl Stop {
    pub(super) fn new() -> Result<Self, Failure> {
        Ok(Self { signals: StopSignals::new()?, requested_at: None })
    }

    /// Whether a signal has arrived.
    pub(super) fn is_requested(&mut self) -> bool {
        if self.requested_at.is_none() && self.signals.have_arrived() {
            self.requested_at = Some(Instant::now());
        }
        self.requested_at.is_some()
    }

    /// Whether the command must no longer wait for the next program.
    pub(super) fn is_overdue(&mut self) -> bool {
        self.is_requested() && self.requested_at.is_some_and(|at| at.elapsed() >= GRACE)
    }

    /// Whether another signal has followed the first.
    pub(super) fn is_repeated(&mut self) -> bool {
        self.is_requested() && self.signals.have_arrived()
    }
}
