//! What an application sees of a running worker.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::stall::STALL_TIME;
use crate::topic_partition::TopicPartition;

/// Shows the status of one worker, for health checks and metrics. Clones show the same worker.
///
/// Pass it to `report_to` of the [consumer's](crate::ConsumerBuilder::report_to) or the
/// [share consumer's](crate::ShareConsumerBuilder::report_to) builder.
#[derive(Clone, Debug, Default)]
pub struct WorkerHandle(Arc<Mutex<Option<(Instant, WorkerStatus)>>>);

/// The status of a worker at one moment.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct WorkerStatus {
    /// The unfinished records of the worker's partitions, or of the whole share group; `None` while that is unknown.
    /// New records may take 2 s to show.
    pub lag: Option<u64>,
    /// The calls that are running, or pausing after a failure.
    pub running_calls: usize,
    /// The call that started first, among those that are running or pausing after a failure.
    pub oldest_call: Option<RunningCall>,
    /// Why the worker is not healthy.
    pub problem: Option<String>,
}

/// A call of a worker's function.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RunningCall {
    /// The partition of the call's record.
    pub partition: TopicPartition,
    /// The offset of the call's record.
    pub offset: i64,
    /// How long the call has run. In a consumer group, that includes the earlier attempts.
    pub duration: Duration,
}

impl WorkerHandle {
    /// Creates a handle that has no worker yet.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the status, which the worker updates ten times a second.
    pub fn status(&self) -> WorkerStatus {
        let Some((updated_at, mut status)) = self.0.lock().clone() else {
            return WorkerStatus { problem: Some("the worker is not running".to_owned()), ..WorkerStatus::default() };
        };
        if updated_at.elapsed() >= STALL_TIME {
            status.problem = Some(format!(
                "the worker has not reported for {:.0?}: its thread may be blocked",
                updated_at.elapsed()
            ));
        }
        status
    }

    pub(super) fn set(&self, status: Option<WorkerStatus>) {
        *self.0.lock() = status.map(|status| (Instant::now(), status));
    }
}

impl WorkerStatus {
    /// Returns whether the worker runs, has not waited 10 s for its group or a partition, and has no overdue call. A
    /// call is overdue after `call_timeout`, or without one after 30 s. A status that was not updated for 10 s is unhealthy too.
    pub fn is_healthy(&self) -> bool {
        self.problem.is_none()
    }
}
