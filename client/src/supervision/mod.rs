//! What watches both kinds of worker: their time limits, their status, and the warnings about slow calls.

mod handle;

use std::time::Duration;

use tokio::time::Instant;

pub use self::handle::{RunningCall, WorkerHandle, WorkerStatus};
use crate::cluster::Client;
use crate::error::{Error, Kind, Result, count};
use crate::stall::Stall;

/// How often a worker with a handle asks the cluster for its lag.
pub(crate) const LAG_INTERVAL: Duration = Duration::from_secs(2);
/// Time after which a handler call without a time limit is reported as slow.
const SLOW_CALL: Duration = Duration::from_secs(30);
/// How long a worker may take beyond the limit of a stop, to store its results and leave.
const CLOSING_TIME: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, Default)]
pub(crate) struct WorkerSettings {
    pub(crate) call_timeout: Option<Duration>,
    pub(crate) stop_timeout: Option<Duration>,
    pub(crate) handle: Option<WorkerHandle>,
}

/// Monitors one worker, and publishes its status to the application's handle. Dropping it marks the worker as ended in
/// the handle, so that this also happens when the worker's future is cancelled.
pub(crate) struct Supervisor {
    client: Client,
    group: String,
    settings: WorkerSettings,
    stopping_since: Option<Instant>,
    stall: Stall,
}

impl Supervisor {
    pub(crate) fn new(client: &Client, group: &str, settings: WorkerSettings) -> Self {
        Self {
            client: client.clone(),
            group: group.to_owned(),
            settings,
            stopping_since: None,
            stall: Stall::default(),
        }
    }

    pub(crate) fn has_handle(&self) -> bool {
        self.settings.handle.is_some()
    }

    /// Passes the status to the handle. Warns of an overdue call, and of a long stop.
    pub(crate) fn report(&self, mut status: WorkerStatus) {
        let limit = self.settings.call_timeout.unwrap_or(SLOW_CALL);
        let overdue = status.oldest_call.as_ref().filter(|call| call.duration > limit);
        if let Some(call) = overdue {
            let reason = format!("a worker of group {} has {}", self.group, describe_calls(&status));
            self.stall.note(&self.client, Instant::now() - call.duration, reason.clone());
            status.problem = Some(reason);
        } else if let Some(since) = self.stopping_since {
            let reason = format!("a worker of group {} is stopping, and has {}", self.group, describe_calls(&status));
            self.stall.note(&self.client, since, reason);
        } else {
            self.stall.end();
        }

        if let Some(handle) = &self.settings.handle {
            handle.set(Some(status));
        }
    }

    pub(crate) fn begin_stop(&mut self) {
        self.stopping_since.get_or_insert_with(Instant::now);
    }

    pub(crate) fn is_stop_overdue(&self) -> bool {
        self.time_to_stop().is_zero()
    }

    /// Returns the error for a worker that has reached its `stop_timeout` and cancels its running calls.
    pub(crate) fn overdue_stop_error(&self, status: &WorkerStatus) -> Error {
        let group = &self.group;
        let calls = describe_calls(status);
        let message = format!(
            "a worker of group {group} has reached its stop_timeout, and cancelled {calls}; those records come again"
        );
        Error::new(Kind::TimedOut, message)
    }

    /// Waits while the worker stores its results and leaves its group.
    pub(crate) async fn close(self, closing: impl Future<Output = Result<()>>) -> Result<()> {
        if let Some(handle) = &self.settings.handle {
            handle.set(None);
        }
        let limit = self.time_to_stop().saturating_add(CLOSING_TIME);
        let Ok(closed) = tokio::time::timeout(limit, closing).await else {
            let group = &self.group;
            let message =
                format!("a worker has not left group {group} within its stop_timeout; finished records may come again");
            return Err(Error::new(Kind::TimedOut, message));
        };
        closed
    }

    fn time_to_stop(&self) -> Duration {
        match (self.stopping_since, self.settings.stop_timeout) {
            (Some(since), Some(limit)) => limit.saturating_sub(since.elapsed()),
            _ => Duration::MAX,
        }
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        if let Some(handle) = &self.settings.handle {
            handle.set(None);
        }
    }
}

fn describe_calls(status: &WorkerStatus) -> String {
    let calls = count(status.running_calls, "call");
    let Some(RunningCall { partition, offset, duration }) = &status.oldest_call else { return calls };
    format!("{calls}, of which that for offset {offset} of {partition} has run for {duration:.1?}")
}
