//! Holds up a revocation until the worker's calls for its partitions have ended, so that no key is in two workers at once.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;

use crate::error::Result;
use crate::group::{ListenerFuture, Rebalance, RebalanceListener, TopicPartition};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Direction {
    Gained,
    Revoked,
    Lost,
}

/// A change of the assignment that waits for the worker.
pub(super) struct Handover {
    pub(super) direction: Direction,
    pub(super) partitions: Vec<TopicPartition>,
    /// Signals that the worker is done. For revoked partitions, it sends the task of their last commit.
    pub(super) done: oneshot::Sender<JoinHandle<Result<()>>>,
}

pub(super) struct HandoverListener {
    pub(super) worker: mpsc::Sender<Handover>,
    /// The longest time for which the group waits for a revocation.
    pub(super) time_limit: Duration,
    pub(super) of_application: Option<Arc<dyn RebalanceListener>>,
}

impl HandoverListener {
    /// Notifies the worker of a change of the assignment. The returned channel closes when the worker is done with
    /// these partitions, or has ended.
    async fn hand_over(
        &self,
        direction: Direction,
        partitions: &[TopicPartition],
    ) -> oneshot::Receiver<JoinHandle<Result<()>>> {
        let (done, finished) = oneshot::channel();
        drop(self.worker.send(Handover { direction, partitions: partitions.to_vec(), done }).await);
        finished
    }
}

impl RebalanceListener for HandoverListener {
    fn assigned<'a>(&'a self, rebalance: &'a Rebalance, partitions: &'a [TopicPartition]) -> ListenerFuture<'a> {
        Box::pin(async move {
            if let Some(listener) = &self.of_application {
                listener.assigned(rebalance, partitions).await;
            }
            let finished = self.hand_over(Direction::Gained, partitions).await;
            drop(finished.await);
        })
    }

    fn revoked<'a>(&'a self, rebalance: &'a Rebalance, partitions: &'a [TopicPartition]) -> ListenerFuture<'a> {
        Box::pin(async move {
            let finished = self.hand_over(Direction::Revoked, partitions).await;
            if let Ok(Ok(commit)) = tokio::time::timeout(self.time_limit, finished).await
                && let Ok(Err(error)) = commit.await
            {
                tracing::warn!(%error, "failed to commit offsets of revoked partitions");
            }
            if let Some(listener) = &self.of_application {
                listener.revoked(rebalance, partitions).await;
            }
        })
    }

    fn lost<'a>(&'a self, partitions: &'a [TopicPartition]) -> ListenerFuture<'a> {
        Box::pin(async move {
            // Others have these partitions already, so waiting would not help.
            drop(self.hand_over(Direction::Lost, partitions).await);
            if let Some(listener) = &self.of_application {
                listener.lost(partitions).await;
            }
        })
    }
}
