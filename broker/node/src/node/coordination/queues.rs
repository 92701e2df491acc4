//! The node's part of queues: passes requests to a partition's leader, and carries loads and saves to the coordinators.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::cluster::Cluster;
use highwater_core::data::{self, DataMachine};
use highwater_core::group;
use highwater_core::internal_topics::OFFSETS_TOPIC;
use highwater_core::queue::{
    Action, DropReason, Fence, LogState, Origin, QueueId, QueueRequest, StoreAnswer, StoreRequest, StoreResult,
};
use highwater_protocol::ids::{LeaderEpoch, Monotonic};
use parking_lot::Mutex;
use prost::Message;
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::limits::{DROPPED_COUNTS, QUEUE_LOSS_REPORT_MS, QUEUE_SAVE_BYTES};
use crate::node::Node;
use crate::node::coordination::effects::{PendingResponse, coordinator_partition};
use crate::peer::effects::PendingEffect;
use crate::peer::messages::{PeerRequest, PeerResponse};
use crate::peer::queues::{QueueMessage, QueueMessages, StoreAnswers};
use crate::replica::Replica;
use crate::replica::partition::Partition;
use crate::replica::replies::{Reply, Sender};

/// The number of records that have left queues without being done, by group, topic id and reason.
pub type DroppedCounts = BTreeMap<(String, Uuid, DropReason), u64>;
/// The queues that have dead letters to write, with the origins of their groups.
pub type QueuesWithDeadLetters = BTreeMap<Arc<QueueId>, Origin>;

/// What a node knows about all its queues.
#[derive(Default)]
pub(crate) struct NodeQueues {
    /// The cluster as of the last request. Data replicas do not keep it, since each would hold an old image.
    cluster: Mutex<Arc<Cluster>>,
    dead_letters: Mutex<DueDeadLetters>,
    dropped: Mutex<DroppedCounts>,
    /// By group and topic id.
    losses: Mutex<BTreeMap<(String, Uuid), RetentionLoss>>,
}

/// Unfinished records that retention or DeleteRecords has deleted lately.
#[derive(Default)]
struct RetentionLoss {
    records: u64,
    reported_until: Monotonic,
}

/// The queues whose dead letters are due, and the task that waits for some.
#[derive(Default)]
struct DueDeadLetters {
    due: QueuesWithDeadLetters,
    waiter: Option<Sender<QueuesWithDeadLetters>>,
}

impl Node {
    /// Returns the topics and settings as of the newest image.
    pub fn cluster(&self) -> Arc<Cluster> {
        let mut cluster = self.queues.cluster.lock();
        let image = self.image();
        if !Arc::ptr_eq(&cluster.image, &image) {
            let mut newer = Cluster::new(image, self.identity.node_id, &self.options.static_config);
            newer.delayed_budget = self.context.memory.delayed_budget.clone();
            *cluster = Arc::new(newer);
        }
        Arc::clone(&cluster)
    }

    /// Submits a request to a queue of a replica on this node. The reply is a [`data::Reply::Queue`].
    pub fn ask_queue(
        &self,
        replica: &Arc<Replica<DataMachine>>,
        (id, origin): (&Arc<QueueId>, Origin),
        action: Action,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> Reply<data::Reply> {
        let request = QueueRequest { id: Arc::clone(id), origin, cluster: self.cluster(), action };
        replica.submit(data::Request::Queue(request), clock, outbox)
    }

    /// Resolves once queues have dead letters to write. Only one caller may wait.
    pub fn queues_with_dead_letters(&self) -> Reply<QueuesWithDeadLetters> {
        let DueDeadLetters { due, waiter } = &mut *self.queues.dead_letters.lock();
        if !due.is_empty() {
            return Reply::ready(Ok(std::mem::take(due)));
        }
        let (sender, reply) = Reply::pair();
        *waiter = Some(sender);
        reply
    }

    /// Returns what the queues that this node has led have dropped.
    pub fn dropped_records(&self) -> DroppedCounts {
        let image = self.image();
        let mut dropped = self.queues.dropped.lock();
        dropped.retain(|(_, topic_id, _), _| image.topic_by_id(*topic_id).is_some());
        dropped.clone()
    }

    /// Returns how many unfinished records retention or DeleteRecords has deleted lately, by group and topic id.
    pub fn retention_losses(&self, now: Monotonic) -> BTreeMap<(String, Uuid), u64> {
        let mut losses = self.queues.losses.lock();
        losses.retain(|_, loss| now < loss.reported_until);
        losses.iter().map(|(key, loss)| (key.clone(), loss.records)).collect()
    }

    fn note_retention_loss(&self, id: &QueueId, records: u64, now: Monotonic) {
        let mut losses = self.queues.losses.lock();
        if losses.len() > DROPPED_COUNTS {
            losses.pop_first();
        }

        let loss = losses.entry((id.group.clone(), id.topic_id)).or_default();
        let earlier = if now < loss.reported_until { loss.records } else { 0 };
        loss.records = earlier.saturating_add(records);
        loss.reported_until = now.after_ms(QUEUE_LOSS_REPORT_MS);
    }

    pub(crate) fn note_dead_letters(&self, id: Arc<QueueId>, origin: Origin, outbox: &mut dyn Outbox) {
        let DueDeadLetters { due, waiter } = &mut *self.queues.dead_letters.lock();
        due.insert(id, origin);
        if let Some(waiter) = waiter.take() {
            waiter.send(Ok(std::mem::take(due)), outbox);
        }
    }

    pub(crate) fn log_full_queue(&self, id: &QueueId) {
        let topic = self.image().topic_by_id(id.topic_id).map(|topic| topic.name.clone());
        tracing::warn!(
            group = id.group,
            topic,
            partition = id.partition,
            max_delayed = highwater_core::queue::MAX_DELAYED,
            "a queue hands out no new records until delayed ones are due; give delayed records more partitions, or a topic of their own, or give the node more memory"
        );
    }

    /// Counts dropped records, and logs the first, the tenth, the hundredth and so on.
    pub(crate) fn count_dropped(&self, id: &QueueId, reason: DropReason, records: u64, now: Monotonic) {
        if reason == DropReason::Retention {
            self.note_retention_loss(id, records, now);
        }

        let mut dropped = self.queues.dropped.lock();
        if dropped.len() > DROPPED_COUNTS {
            dropped.pop_first();
        }
        let total = dropped.entry((id.group.clone(), id.topic_id, reason)).or_default();
        let before = *total;
        *total = before.saturating_add(records);
        if before.checked_ilog10() != total.checked_ilog10() {
            let topic = self.image().topic_by_id(id.topic_id).map(|topic| topic.name.clone());
            tracing::info!(
                group = id.group,
                topic,
                partition = id.partition,
                reason = reason.name(),
                total = *total,
                "records left a queue without being done, and without a dead letter"
            );
        }
    }

    /// Sends loads and saves, with as few requests as possible for each coordinator (queue rule 3).
    pub(crate) fn send_to_coordinators(&self, requests: Vec<StoreRequest>, outbox: &mut dyn Outbox) {
        let image = self.image();
        let mut by_coordinator: BTreeMap<Option<(Uuid, i32)>, Vec<StoreRequest>> = BTreeMap::new();
        for request in requests {
            let coordinator =
                image.topic(OFFSETS_TOPIC).map(|topic| (topic.id, coordinator_partition(topic, &request.id.group)));
            by_coordinator.entry(coordinator).or_default().push(request);
        }

        for (coordinator, requests) in by_coordinator {
            let leader = coordinator.and_then(|(topic, partition)| self.leader(topic, partition));
            let node_id = leader.map(|leader| leader.node_id);
            let mut asked = Vec::new();
            let mut queues = Vec::new();
            let mut bytes = 0;
            let mut requests = requests.into_iter().peekable();
            while let Some(request) = requests.next() {
                asked.push((request.id.clone(), request.fence));
                let message = QueueMessage::from(request);
                bytes += message.encoded_len();
                queues.push(message);
                if bytes >= QUEUE_SAVE_BYTES || requests.peek().is_none() {
                    let messages = QueueMessages { queues: std::mem::take(&mut queues) };
                    self.send_to_coordinator(node_id, std::mem::take(&mut asked), messages, outbox);
                    bytes = 0;
                }
            }
        }
    }

    fn send_to_coordinator(
        &self,
        node_id: Option<i32>,
        asked: Vec<(QueueId, Fence)>,
        messages: QueueMessages,
        outbox: &mut dyn Outbox,
    ) {
        let context = Arc::clone(&self.context);
        let answered = move |response: Option<PeerResponse>, outbox: &mut dyn Outbox| {
            let answers = match response {
                Some(PeerResponse::QueuesStored(stored)) => stored.answers,
                _ => Vec::new(),
            };
            let mut answers = answers.into_iter();
            for (id, fence) in asked {
                // An empty answer makes the queue ask again.
                let answer = answers.next().unwrap_or_default();
                context.pending_effects.push(PendingEffect::QueueStored(id, fence, answer), outbox);
            }
        };
        match node_id {
            Some(node_id) => {
                self.context.requests.send(node_id, PeerRequest::StoreQueues(messages), Box::new(answered), outbox)
            }
            None => answered(None, outbox),
        }
    }

    /// Passes loads and saves to the coordinator on this node. All of them are for the same one.
    pub(crate) fn store_queues(
        &self,
        messages: QueueMessages,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> PendingResponse {
        let image = self.image();
        let requests: Option<Vec<StoreRequest>> = messages.queues.into_iter().map(QueueMessage::into_request).collect();
        let mut pending = None;
        if let Some(requests) = requests
            && let Some(first) = requests.first()
            && let Some(topic) = image.topic(OFFSETS_TOPIC)
            && let Some(coordinator) = self.group(topic.id, coordinator_partition(topic, &first.id.group))
        {
            pending = Some(coordinator.ask(group::requests::StoreQueues(requests), clock, outbox));
        }

        Box::pin(async move {
            let mut answers = Vec::new();
            if let Some(pending) = pending
                && let Ok(stored) = pending.await
            {
                answers = stored;
            }
            PeerResponse::QueuesStored(StoreAnswers { answers })
        })
    }

    /// Hands a coordinator's answer to its queue, with what the log says about a loaded one (queue rule 5).
    pub(crate) fn queue_stored(
        &self,
        id: QueueId,
        fence: Fence,
        answer: StoreAnswer,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) {
        let Some(replica) = self.data(id.topic_id, id.partition) else { return };
        let Some(serving) = replica.serving() else { return };
        if serving.epoch.0 != fence.term {
            return;
        }

        let view = serving.view;
        let mut epoch_end = view.high_watermark;
        if let Some(StoreResult::Loaded(loaded)) = &answer.result {
            // If the log has no epoch that old, all its records are newer than the queue's state.
            let end =
                (replica.as_ref() as &dyn Partition).epoch_end(LeaderEpoch(loaded.queue.epoch), view.high_watermark);
            epoch_end = end.map_or(view.log_start, |(_, end)| end);
        }
        let action = Action::Stored(fence, answer, LogState { view, epoch_end });
        drop(self.ask_queue(&replica, (&Arc::new(id), Origin::Members), action, clock, outbox));
    }

    /// Sends each leader a request that names its queues among these.
    pub(crate) fn tell_leaders(
        &self,
        ids: Vec<QueueId>,
        request: fn(QueueMessages) -> PeerRequest,
        outbox: &mut dyn Outbox,
    ) {
        let mut by_node: BTreeMap<i32, Vec<QueueMessage>> = BTreeMap::new();
        for id in ids {
            if let Some(leader) = self.leader(id.topic_id, id.partition) {
                by_node.entry(leader.node_id).or_default().push(QueueMessage::naming(id));
            }
        }
        for (node_id, queues) in by_node {
            self.context.requests.send(node_id, request(QueueMessages { queues }), Box::new(|_, _| {}), outbox);
        }
    }

    /// Loads queues that are not in the memory. Each then has its dead letters written.
    pub(crate) fn load_queues(&self, messages: &QueueMessages, clock: Clock, outbox: &mut dyn Outbox) {
        let image = self.image();
        for id in messages.queues.iter().filter_map(QueueMessage::id) {
            let Some(replica) = self.data(id.topic_id, id.partition) else { continue };
            let origin = if image.subscription(&id.group).is_some() { Origin::Subscription } else { Origin::Members };
            let load = Action::Wait { waiter: 0, for_records: false };
            drop(self.ask_queue(&replica, (&Arc::new(id), origin), load, clock, outbox));
        }
    }

    /// Lets queues ask their coordinator whether they are still current.
    pub(crate) fn queues_replaced(&self, messages: &QueueMessages, clock: Clock, outbox: &mut dyn Outbox) {
        for id in messages.queues.iter().filter_map(QueueMessage::id) {
            if let Some(replica) = self.data(id.topic_id, id.partition) {
                drop(self.ask_queue(&replica, (&Arc::new(id), Origin::Members), Action::Replaced, clock, outbox));
            }
        }
    }
}
