//! Lets a rebalance of a classic group continue without the partitions in which a worker has long calls.
//!
//! The member *keeps* such a partition: it still owns it, but reads no more of it. It then joins with `cooperative-sticky`
//! alone, which gives no owned partition to another member. So no key is in two workers at once.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::Instant;

use super::offsets::TIMEOUT;
use super::{Assignor, Group, PartitionSet, TopicPartition};
use crate::fetched::partitions::PartitionState;

/// How long a rebalance waits for the running handler calls of a worker.
const CALL_GRACE: Duration = Duration::from_secs(3);
const CALL_CHECK_INTERVAL: Duration = Duration::from_millis(20);

/// Asks a worker to start no more calls for these partitions.
pub(crate) struct DrainRequest {
    pub(crate) partitions: Vec<TopicPartition>,
    /// The channel for the worker's reply: the partitions that still have running handler calls, which the group has to
    /// wait for.
    pub(crate) busy: oneshot::Sender<PartitionSet>,
}

impl Group {
    pub(super) fn kept(&self) -> PartitionSet {
        let states = self.shared.partitions.lock();
        states.iter().filter(|state| state.is_owned && !state.is_active).map(PartitionState::name).collect()
    }

    /// Revokes partitions, except those with long-running handler calls. Returns the revoked ones.
    pub(super) async fn revoke_or_keep(self: &Arc<Self>, partitions: &PartitionSet) -> PartitionSet {
        let kept_before = self.kept();
        self.stop_delivery(partitions);

        let deadline = Instant::now() + CALL_GRACE;
        let mut busy = self.drain(partitions).await;
        while !busy.is_subset(&kept_before) && Instant::now() < deadline {
            tokio::time::sleep(CALL_CHECK_INTERVAL).await;
            busy = self.drain(partitions).await;
        }
        for partition in busy.difference(&kept_before) {
            tracing::warn!(%partition, "a partition waits for a long call, and the rebalance continues without it");
        }

        let revoked = partitions - &busy;
        // `revoke` logs a failed commit. The rebalance continues.
        let _logged = self.revoke(&revoked, TIMEOUT).await;
        revoked
    }

    pub(super) async fn can_revoke_kept(&self) -> bool {
        let kept = self.kept();
        self.drain(&kept).await != kept
    }

    /// Asks the worker to finish its calls for these partitions, and returns those whose calls take too long to revoke
    /// them now.
    async fn drain(&self, partitions: &PartitionSet) -> PartitionSet {
        let Some(worker) = &self.settings.worker else { return PartitionSet::new() };
        if partitions.is_empty() || !self.settings.assignors.contains(&Assignor::CooperativeSticky) {
            return PartitionSet::new();
        }

        let (busy, answer) = oneshot::channel();
        drop(worker.send(DrainRequest { partitions: partitions.iter().cloned().collect(), busy }).await);
        // A worker that has ended has no calls.
        answer.await.unwrap_or_default()
    }
}
