//! The only way to the queues of the partitions that this node leads, for share consumers, workers over HTTP and push. It
//! checks no rights, and charges no quotas.

pub mod limits;
mod sessions;
mod take;
mod watch;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use highwater_core::config::topic::TopicConfig;
use highwater_core::data::DataMachine;
use highwater_core::queue::{
    Action, Claim, DeadLetters, Generation, Holder, Origin, QueueError, QueueId, QueueReply, QueueSettings, Settlement,
    Verdict,
};
use highwater_core::view::View;
use highwater_node::{Node, Partition, Replica, ReplicaError, Serving, narrow_reply};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Offset;
use parking_lot::Mutex;
use uuid::Uuid;

use self::limits::QUEUE_LOOKERS;
pub use self::sessions::ShareSession;
pub(crate) use self::sessions::ShareSessions;
pub use self::take::{Found, Taken};
pub(crate) use self::watch::Watches;
pub use self::watch::{News, Watch};
use crate::base::actions::Actions;
use crate::base::clocks::Clocks;
use crate::base::counters::Metrics;
use crate::base::heavy_tasks::HeavyTasks;
use crate::base::notifiers::Notifiers;
use crate::base::sharing::{CallerId, Hold, Pool, Pools};
use crate::read::Reads;
use crate::read::remote::DownloadSignal;

/// The error message for a cluster without queues, with what to do.
pub const QUEUES_OFF: &str =
    "queues need share.version 1: upgrade all nodes, then run `highwater cluster upgrade finish`";

/// The client id with which nodes write dead letters, in quotas and in the audit log.
pub const LETTER_CLIENT_ID: &str = "dead-letters";

/// The parts of a node that its queues use.
pub struct QueueServices {
    pub node: Arc<Node>,
    pub notifiers: Arc<Notifiers>,
    pub clocks: Clocks,
    pub metrics: Arc<Metrics>,
    pub reads: Arc<Reads>,
    pub heavy: Arc<HeavyTasks>,
}

/// What all queues of a node share.
pub struct Queues {
    services: QueueServices,
    /// The last id that was given to a lock holder or a waiter.
    last_number: AtomicU64,
    /// Counts the requests that take records, so that each starts at another partition.
    rotations: AtomicUsize,
    /// Limits how many tasks scan many queues at the same time.
    looks: Arc<Pool>,
    pub sessions: ShareSessions,
    pub watches: Watches,
    /// The number of dead letters that were written, by group and topic id.
    pub written_dead_letters: Mutex<BTreeMap<(String, Uuid), u64>>,
    /// The queues whose dead letters cannot be written, each with their count and the reason.
    pub unwritten_dead_letters: Mutex<BTreeMap<Arc<QueueId>, (usize, String)>>,
}

impl Queues {
    pub fn new(services: QueueServices, pools: &Pools) -> Self {
        Self {
            services,
            last_number: AtomicU64::default(),
            rotations: AtomicUsize::default(),
            looks: pools.add("queue_looks", QUEUE_LOOKERS, Hold::Brief),
            sessions: ShareSessions::default(),
            watches: Watches::default(),
            written_dead_letters: Mutex::default(),
            unwritten_dead_letters: Mutex::default(),
        }
    }

    /// Lets other work run before a task scans more queues. Yielding alone is not enough: a thousand such tasks would
    /// each run between two steps of any other request.
    pub async fn wait_for_next_looks(&self, caller_id: CallerId) {
        let _permit = self.looks.take(caller_id, 1).await;
        tokio::task::yield_now().await;
    }

    pub fn new_holder(&self) -> Holder {
        Holder(self.new_number())
    }

    /// Returns a pseudo-random number that chooses a request's first partition. It spreads evenly, however many clients
    /// alternate.
    pub fn next_rotation(&self) -> usize {
        self.rotations.fetch_add(1, Ordering::Relaxed).wrapping_mul(0x9E37_79B9) >> 12
    }

    fn new_number(&self) -> u64 {
        self.last_number.fetch_add(1, Ordering::Relaxed) + 1
    }
}

/// One group's queue of a partition that has a replica on this node.
#[derive(Clone)]
pub struct Queue {
    queues: Arc<Queues>,
    replica: Arc<Replica<DataMachine>>,
    pub id: Arc<QueueId>,
    origin: Origin,
    /// The identity under which this queue gets its fair share of reads and threads.
    pub caller_id: CallerId,
    /// Set if the last attempt to take records found that they are still being downloaded from the bucket.
    download: Arc<Mutex<Option<DownloadSignal>>>,
}

/// Cancels a wait in the queue's state machine when the waiting future is dropped.
struct WaitGuard<'a> {
    queue: &'a Queue,
    /// The id of the wait. `None` once the machine has answered.
    waiter: Option<u64>,
}

impl Drop for WaitGuard<'_> {
    fn drop(&mut self) {
        if let Some(waiter) = self.waiter {
            drop(self.queue.ask(Action::EndWait(waiter)));
        }
    }
}

impl Queue {
    pub fn open(
        queues: &Arc<Queues>,
        group: &str,
        topic_id: Uuid,
        partition: i32,
        origin: Origin,
    ) -> Result<Self, QueueError> {
        let replica = queues.services.node.data(topic_id, partition).ok_or_else(not_leader)?;
        let id = Arc::new(QueueId { group: group.to_owned(), topic_id, partition });
        let caller_id = CallerId::new("", group, topic_id);
        Ok(Self { queues: Arc::clone(queues), replica, id, origin, caller_id, download: Arc::default() })
    }

    /// Counts the work of this queue against a user's fair share.
    pub fn for_user(self, user: &str) -> Self {
        Self { caller_id: self.caller_id.with_user(user), ..self }
    }

    /// Returns the name of the topic.
    pub fn topic(&self) -> &str {
        &self.replica.key().topic
    }

    pub fn partition(&self) -> Arc<dyn Partition> {
        Arc::clone(&self.replica) as Arc<dyn Partition>
    }

    /// Returns the settings of the topic.
    pub fn config(&self) -> Arc<TopicConfig> {
        self.replica.config()
    }

    /// Returns the queue's settings, whose defaults depend on which kind of client created the group.
    pub fn settings(&self) -> QueueSettings {
        QueueSettings::of(&self.queues.services.node.cluster(), &self.id, self.origin)
    }

    /// Completes when records may be available. Of the waiters at a queue, one is woken at a time.
    pub async fn wait(&self) -> Result<(), QueueError> {
        let download = self.download.lock().take();
        if let Some(change) = download {
            change.wait().await;
        }
        self.wait_for(true).await
    }

    /// Completes when the queue is loaded.
    pub async fn loaded(&self) -> Result<(), QueueError> {
        self.wait_for(false).await
    }

    async fn wait_for(&self, for_records: bool) -> Result<(), QueueError> {
        let waiter = self.queues.new_number();
        let mut guard = WaitGuard { queue: self, waiter: Some(waiter) };
        let reply = self.ask(Action::Wait { waiter, for_records }).await;
        guard.waiter = None;
        reply.map(drop)
    }

    /// Acknowledges locked records, either all of them or none. The change takes effect at the call, and the future
    /// completes once it is saved.
    pub fn settle(
        &self,
        holder: Holder,
        mut settlements: Vec<Settlement>,
    ) -> impl Future<Output = Result<(), QueueError>> + Send + use<> {
        settlements.sort_by_key(|settlement| settlement.first);
        let reply = self.ask(Action::Settle(holder, settlements));
        async move {
            match reply.await? {
                QueueReply::Loading => Err(QueueError::new(
                    ErrorCode::InvalidRecordState,
                    "the locks have ended, because the partition has a new leader or the group was reset",
                )),
                _ => Ok(()),
            }
        }
    }

    /// Acknowledges records for callers without a share session. Returns the result for each, once it is durable.
    pub async fn settle_each(&self, claims: Vec<(Offset, Claim)>) -> Result<Vec<Result<(), QueueError>>, QueueError> {
        let mut results = Vec::new();
        let mut checked = Vec::new();
        for (offset, claim) in claims {
            let result = self.check_claim(offset, &claim).await;
            if result.is_ok() {
                checked.push((offset, claim));
            }
            results.push(result);
        }
        if checked.is_empty() {
            return Ok(results);
        }

        loop {
            if let QueueReply::Settled(settled) = self.ask(Action::SettleEach(checked.clone())).await? {
                // The machine has answered only the claims that passed their check, in the same order.
                let open = results.iter_mut().filter(|result| result.is_ok());
                for (result, outcome) in open.zip(settled) {
                    *result = outcome;
                }
                return Ok(results);
            }
            self.loaded().await?;
        }
    }

    /// Checks that the log has the record that an acknowledgement refers to.
    async fn check_claim(&self, offset: Offset, claim: &Claim) -> Result<(), QueueError> {
        let view = self.serving()?.view;
        // After a recovery or a loss of page caches, other records have the offsets beyond the end of a term.
        let is_same_record = |term| {
            let term_end = match self.partition().epoch_end(term, view.high_watermark) {
                Some((_, end)) => end,
                None => view.log_start,
            };
            (Offset(0)..term_end).contains(&offset)
        };

        let code = match claim {
            Claim::Locked(lock, Verdict::Done) if !is_same_record(lock.term) => ErrorCode::InvalidRecordState,
            Claim::Locked(..) | Claim::Discard(_) => return Ok(()),
            Claim::Resend(term) => {
                if term.is_none_or(is_same_record) && self.has_record(offset).await? {
                    return Ok(());
                }
                ErrorCode::OffsetOutOfRange
            }
        };

        let topic = self.topic();
        let partition = self.id.partition;
        let message = format!("partition {partition} of {topic} no longer has the record of offset {}", offset.0);
        Err(QueueError::new(code, message))
    }

    /// Releases all record locks of one consumer.
    pub fn release(&self, holder: Holder) {
        drop(self.ask(Action::Release(holder)));
    }

    /// Makes the records available at once that wait in the backoff before a retry.
    pub async fn end_backoffs(&self) -> Result<(), QueueError> {
        self.loaded().await?;
        self.ask(Action::EndBackoffs).await.map(drop)
    }

    /// Returns the records that wait for their dead letters, if there are any.
    pub async fn dead_letters(&self) -> Result<Option<DeadLetters>, QueueError> {
        match self.ask(Action::DeadLetters).await? {
            QueueReply::DeadLetters(letters) if !letters.records.is_empty() => Ok(Some(letters)),
            _ => Ok(None),
        }
    }

    /// Marks records as finished after their dead letters were written or dropped.
    pub fn finish_dead_letters(&self, generation: Generation, offsets: Vec<i64>, are_dropped: bool) {
        drop(self.ask(Action::DeadLettersDone { generation, offsets, are_dropped }));
    }

    fn serving(&self) -> Result<Serving<View>, QueueError> {
        Partition::serving(self.replica.as_ref()).ok_or_else(not_leader)
    }

    /// Submits a request at once. The future only waits for the reply.
    fn ask(&self, action: Action) -> impl Future<Output = Result<QueueReply, QueueError>> + Send + use<> {
        let QueueServices { node, notifiers, clocks, .. } = &self.queues.services;
        let mut actions = Actions::default();
        let reply = node.ask_queue(&self.replica, (&self.id, self.origin), action, clocks.read(), &mut actions);
        actions.run(notifiers);

        async move {
            match reply.await.and_then(narrow_reply) {
                Ok(QueueReply::Failed(error)) => Err(error),
                Ok(reply) => Ok(reply),
                Err(ReplicaError::NotLeader { .. } | ReplicaError::Closing) => Err(not_leader()),
                Err(rejection) => Err(QueueError::new(ErrorCode::KafkaStorageError, rejection.to_string())),
            }
        }
    }
}

fn not_leader() -> QueueError {
    QueueError::new(ErrorCode::NotLeaderOrFollower, "this node does not lead the partition")
}
