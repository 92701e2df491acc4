//! What a job has: the node, the bucket, the time, and a way to submit requests.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use std::task::Poll;

use futures_channel::oneshot;
use highwater_core::config::tiering::RemoteConfig;
use highwater_core::controller;
use highwater_core::controller::bucket::BucketEdit;
use highwater_protocol::ids::Monotonic;
use uuid::Uuid;

use crate::base::bucket::{Bucket, BucketError};
use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::error::ReplicaError;
use crate::limits::{BUCKET_LOG_MS, BUCKET_RETRY_MS, LARGE_UPLOADS, MEMORY_PER_LARGE_UPLOAD};
use crate::node::Node;

/// Why a job has ended early.
#[derive(Debug, thiserror::Error)]
pub(super) enum JobError {
    #[error(transparent)]
    Bucket(#[from] BucketError),
    /// The job cannot continue, for a reason that an operator should see.
    #[error("{0}")]
    Stuck(String),
    /// The leader, the log or the bucket's owner has changed during the job. The next job starts from the new state.
    #[error("interrupted")]
    Interrupted,
}

impl From<ReplicaError> for JobError {
    fn from(rejection: ReplicaError) -> Self {
        match rejection {
            ReplicaError::NotLeader { .. } | ReplicaError::Closing => Self::Interrupted,
            rejection => Self::Stuck(rejection.to_string()),
        }
    }
}

/// Work that needs the outbox, which a future cannot hold.
type Call = Box<dyn FnOnce(&Node, Clock, &mut dyn Outbox)>;

/// What all jobs of a node share.
pub(super) struct Shared {
    pub(super) clock: Cell<Clock>,
    pub(super) config: Cell<RemoteConfig>,
    /// Whether a job has failed, so that the object `owner` should be read early. That read shows whether the whole
    /// bucket is failing.
    pub(super) needs_owner_check: Cell<bool>,
    /// How often the bucket has recovered from an outage. A recovery cancels all earlier back-offs.
    pub(super) recoveries: Cell<u64>,
    calls: RefCell<Vec<Call>>,
    large_uploads: Cell<usize>,
    next_log: Cell<Monotonic>,
}

impl Shared {
    pub(super) fn new(config: RemoteConfig) -> Self {
        Self {
            clock: Cell::default(),
            config: Cell::new(config),
            needs_owner_check: Cell::default(),
            recoveries: Cell::default(),
            calls: RefCell::default(),
            large_uploads: Cell::default(),
            next_log: Cell::default(),
        }
    }
}

/// What a job of the bucket works with: the node, the bucket, the time, and a way to submit requests.
#[derive(Clone)]
pub(super) struct Job {
    pub(super) node: Arc<Node>,
    pub(super) bucket: Arc<dyn Bucket>,
    pub(super) shared: Rc<Shared>,
}

/// A permit for one large upload, which holds its parts in memory. Dropping it lets the next upload begin.
pub(super) struct UploadSlot<'a>(&'a Shared);

impl Drop for UploadSlot<'_> {
    fn drop(&mut self) {
        self.0.large_uploads.update(|count| count - 1);
    }
}

impl Job {
    pub(super) fn clock(&self) -> Clock {
        self.shared.clock.get()
    }

    pub(super) fn config(&self) -> RemoteConfig {
        self.shared.config.get()
    }

    pub(super) fn cluster_id(&self) -> Uuid {
        self.node.identity().cluster_id
    }

    pub(super) fn random(&self) -> u64 {
        (self.node.local().random.lock())()
    }

    /// Runs `act` with an outbox, once all jobs have taken their step.
    pub(super) async fn call<T: 'static>(&self, act: impl FnOnce(&Node, Clock, &mut dyn Outbox) -> T + 'static) -> T {
        let (sender, result) = oneshot::channel();
        self.shared.calls.borrow_mut().push(Box::new(move |node: &Node, clock, outbox: &mut dyn Outbox| {
            let value = act(node, clock, outbox);
            drop(sender.send(value));
        }));
        result.await.expect("calls are dropped only together with their jobs")
    }

    /// Lets the other jobs take a step.
    pub(super) async fn let_others_run(&self) {
        self.call(|_, _, _| ()).await;
    }

    pub(super) fn run_calls(&self, clock: Clock, outbox: &mut dyn Outbox) {
        for call in self.shared.calls.take() {
            call(&self.node, clock, outbox);
        }
    }

    /// Submits a request to the controller, which has to lead on this node.
    pub(super) async fn edit_bucket(&self, edit: BucketEdit) -> Result<(), JobError> {
        let request = controller::requests::EditBucket(edit);
        let reply = self.call(|node, clock, outbox| node.controller().ask(request, clock, outbox)).await;
        reply.await?.map_err(|_| JobError::Interrupted)
    }

    /// Waits until a further large upload may run. All jobs are polled again after each step of one of them.
    pub(super) async fn upload_slot(&self) -> UploadSlot<'_> {
        let running = &self.shared.large_uploads;
        let fitting = (self.node.local().options.memory_bytes / MEMORY_PER_LARGE_UPLOAD).max(1);
        let most = LARGE_UPLOADS.max(self.node.parallelism()).min(fitting);
        std::future::poll_fn(|_| if running.get() < most { Poll::Ready(()) } else { Poll::Pending }).await;
        running.update(|count| count + 1);
        UploadSlot(&self.shared)
    }

    /// Logs the failure of a job, with a rate limit, because a thousand partitions may fail for the same reason.
    pub(super) fn log_failure(&self, of: &dyn std::fmt::Display, error: &JobError) {
        let now = self.clock().now;
        if self.shared.next_log.get() <= now {
            self.shared.next_log.set(now.after_ms(BUCKET_LOG_MS));
            tracing::warn!(%of, %error, "work on the bucket failed; it will be tried again");
        }
    }
}

/// Returns the back-off after `failures` failures in a row.
pub(super) fn back_off_ms(failures: u32) -> u64 {
    let (shortest_ms, longest_ms) = BUCKET_RETRY_MS;
    let doublings = failures.saturating_sub(1).min(16);
    (shortest_ms << doublings).min(longest_ms)
}
