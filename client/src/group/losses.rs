//! Records that the application got and can no longer commit, because the group took their partition away.
//!
//! The group rebalances in the background, so `commit` and `close` look here to report what they have left out.

use tokio::time::Instant;

use super::{Commit, Group, TopicPartition};
use crate::error::{Error, Kind, Result};
use crate::fetched::partitions::PartitionState;

/// The uncommitted records of a partition that was revoked or lost.
#[derive(Debug)]
pub(super) struct Loss {
    /// The offset after the uncommitted records.
    pub(super) end: i64,
    /// Whether the application had processed some of the uncommitted records.
    has_processed: bool,
    at: Instant,
}

impl Loss {
    /// Returns the returned but uncommitted records that are affected when a partition is revoked or lost, or `None` if
    /// there are none.
    pub(super) fn of(state: &PartitionState) -> Option<Self> {
        if state.delivered <= state.committed {
            return None;
        }
        let first = state.first_uncommitted?;
        Some(Self { end: state.delivered, has_processed: state.processed.0 > first, at: Instant::now() })
    }
}

impl Group {
    /// Commits all returned records of the partitions that the consumer owns. Fails if returned records of revoked or
    /// lost partitions could not be committed; each such loss is reported only once.
    pub(crate) async fn commit_delivered(&self) -> Result<()> {
        let committed = self.commit(self.delivered(), false).await;
        if committed.as_ref().is_err_and(|error| error.kind() != Kind::Lost) {
            return committed;
        }
        // With automatic commits, the application expects no report of rebalances before its last request.
        let since = (self.settings.commit != Commit::Manual).then(|| self.shared.poll_activity.lock().last_poll);
        committed.and(self.report_losses(|loss| since.is_none_or(|since| loss.at >= since)))
    }

    /// Fails if the final automatic commit missed records because their partition was revoked or lost after the
    /// application's last poll. The records that the last poll returned count only if `is_finished`.
    pub(crate) fn check_last_commit(&self, is_finished: bool) -> Result<()> {
        if self.settings.commit == Commit::Manual {
            return Ok(());
        }
        let since = self.shared.poll_activity.lock().last_poll;
        self.report_losses(|loss| loss.at >= since && (is_finished || loss.has_processed))
    }

    /// Clears the recorded losses of uncommitted records. Fails if one of them has to be reported to the application.
    fn report_losses(&self, counts: impl Fn(&Loss) -> bool) -> Result<()> {
        let losses = std::mem::take(&mut *self.losses.lock());
        losses.iter().find(|(_, loss)| counts(loss)).map_or(Ok(()), |(partition, _)| Err(self.revoked(partition)))
    }

    pub(super) fn revoked(&self, partition: &TopicPartition) -> Error {
        let group = &self.settings.group;
        Error::new(Kind::Lost, format!("group {group} revoked {partition} before its records were committed"))
    }
}
