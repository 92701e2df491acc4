//! Asks nodes for the end of a partition. Records that were acknowledged before the question must be below that end.

use highwater_core::view::View;
use highwater_protocol::ids::PartitionId;

use crate::ledger::Violation;
use crate::pending_request::{Outcome, PendingRequest};

/// A client that asks for the end of a partition.
pub struct Lister {
    /// The partition.
    pub place: PartitionId,
    /// The request in flight.
    pub pending: Option<PendingRequest<View>>,
    /// The highest acknowledged offset at the time of the request.
    pub acknowledged: i64,
}

impl Lister {
    /// Handles a response.
    pub fn look(&mut self, lives: &[u64], now_us: u64) -> Result<(), Violation> {
        let Some(pending) = &mut self.pending else { return Ok(()) };
        let (host, answer) = (pending.host(), pending.look(lives, now_us));
        if matches!(answer, Outcome::Waits) {
            return Ok(());
        }
        self.pending = None;
        if let Outcome::Answered(Ok(view)) = answer
            && view.high_watermark.0 <= self.acknowledged
        {
            return Err(Violation(format!(
                "{:?}: host {host} says that the partition ends at {:?}, but offset {} had already been acknowledged",
                self.place, view.high_watermark, self.acknowledged
            )));
        }
        Ok(())
    }
}
