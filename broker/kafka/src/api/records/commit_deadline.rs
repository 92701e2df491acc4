//! How long Produce and DeleteRecords wait for a commit. In Kafka, their timeout is only for the other replicas. So with one
//! replica they succeed even with a timeout of 0, while here that replica flushes first.

use std::pin::pin;
use std::time::Duration;

use tokio::time::{Instant, timeout_at};
use uuid::Uuid;

use crate::api::limits::OWN_WORK_MS;
use crate::api::request::RequestContext;

/// The time at which a request stops waiting for its records to be committed.
#[derive(Clone, Copy)]
pub(crate) struct CommitDeadline {
    started: Instant,
    timeout: Duration,
}

impl CommitDeadline {
    pub(crate) fn after(timeout: Duration) -> Self {
        Self { started: Instant::now(), timeout }
    }

    /// Waits for the reply of a partition, whose topic has this name or this id. Returns `None` if it comes too late.
    pub(crate) async fn wait<R>(
        self,
        context: &RequestContext,
        (name, id, partition): (&str, Uuid, i32),
        reply: impl Future<Output = R>,
    ) -> Option<R> {
        let mut reply = pin!(reply);
        if let Ok(reply) = timeout_at(self.started + self.timeout, &mut reply).await {
            return Some(reply);
        }

        let image = context.server.image();
        let topic = image.topic_by_id(id).or_else(|| image.topic(name))?;
        let partition = image.partition(topic.id, partition)?;
        if partition.replicas.len() + partition.leaving.len() > 1 {
            return None;
        }
        timeout_at(self.started + Duration::from_millis(OWN_WORK_MS), reply).await.ok()
    }
}
