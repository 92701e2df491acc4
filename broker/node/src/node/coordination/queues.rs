//! The node's part of queues.
//!
//! A queue lives on the leader of its partition, but its state is stored by its group's coordinator, which may be on
//! another node. This module passes requests to the queue, batches its loads and saves for each coordinator, and wakes
//! the task that writes dead letters. It also counts dropped records.
//!
//! Invariant: the writer of dead letters sleeps only while none are due.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::cluster::Cluster;
use highwater_core::data::{self, DataMachine};
use highwater_core::group;
use highwater_core::internal_topics::OFFSETS_TOPIC;
use highwater_core::queue::{
    Action, DropReason, Fence, LogState, Origin, QueueId, QueueRequest, StoreAnswer, StoreRequest, StoreResult,
};
use highwater_protocol::ids::{LeaderEpoch, Monotonic, Offset};
use parking_lot::Mutex;
use prost::Message;
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::limits::{DROPPED_COUNTS, QUEUE_LOSS_REPORT_MS, QUEUE_SAVE_BYTES};
use crate::node::coordination::effects::{PendingResponse, coordinator_partition};
use crate::node::local::LocalNode;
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
    /// The recent losses of unfinished records to retention or DeleteRecords, by group and topic id.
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

impl NodeQueues {
    /// Returns the topics and settings as of the newest image.
    pub(crate) fn cluster(&self, local: &LocalNode) -> Arc<Cluster> {
        let mut cluster = self.cluster.lock();
        let image = local.image();
        if !Arc::ptr_eq(&cluster.image, &image) {
            let mut newer = Cluster::new(image, local.node_id(), &local.options.static_config);
            newer.delayed_budget = local.context.memory.delayed_budget.clone();
            *cluster = Arc::new(newer);
        }
        Arc::clone(&cluster)
    }

    /// Submits a request to a queue of a replica on this node. The reply is a [`data::Reply::Queue`].
    pub(crate) fn ask_queue(
        &self,
        local: &LocalNode,
        replica: &Arc<Replica<DataMachine>>,
        (id, origin): (&Arc<QueueId>, Origin),
        action: Action,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> Reply<data::Reply> {
        let request = QueueRequest { id: Arc::clone(id), origin, cluster: self.cluster(local), action };
        replica.submit(data::Request::Queue(request), clock, outbox)
    }

    /// Resolves once queues have dead letters to write. Only one caller may wait.
    pub(crate) fn queues_with_dead_letters(&self) -> Reply<QueuesWithDeadLetters> {
        let DueDeadLetters { due, waiter } = &mut *self.dead_letters.lock();
        if !due.is_empty() {
            return Reply::ready(Ok(std::mem::take(due)));
        }
        let (sender, reply) = Reply::pair();
        *waiter = Some(sender);
        reply
    }

    /// Returns how many records were dropped from queues while this node led their partitions.
    pub(crate) fn dropped_records(&self, local: &LocalNode) -> DroppedCounts {
        let image = local.image();
        let mut dropped = self.dropped.lock();
        dropped.retain(|(_, topic_id, _), _| image.topic_by_id(*topic_id).is_some());
        dropped.clone()
    }

    /// Returns how many unfinished records retention or DeleteRecords has deleted lately, by group and topic id.
    pub(crate) fn retention_losses(&self, now: Monotonic) -> BTreeMap<(String, Uuid), u64> {
        let mut losses = self.losses.lock();
        losses.retain(|_, loss| now < loss.reported_until);
        losses.iter().map(|(key, loss)| (key.clone(), loss.records)).collect()
    }

    pub(super) fn note_dead_letters(&self, id: Arc<QueueId>, origin: Origin, outbox: &mut dyn Outbox) {
        let DueDeadLetters { due, waiter } = &mut *self.dead_letters.lock();
        due.insert(id, origin);
        if let Some(waiter) = waiter.take() {
            waiter.send(Ok(std::mem::take(due)), outbox);
        }
    }

    /// Counts dropped records, and logs the first, the tenth, the hundredth and so on.
    pub(super) fn count_dropped(
        &self,
        local: &LocalNode,
        id: &QueueId,
        reason: DropReason,
        records: u64,
        now: Monotonic,
    ) {
        if reason == DropReason::Retention {
            self.note_retention_loss(id, records, now);
        }

        let mut dropped = self.dropped.lock();
        if dropped.len() > DROPPED_COUNTS {
            dropped.pop_first();
        }
        let total = dropped.entry((id.group.clone(), id.topic_id, reason)).or_default();
        let before = *total;
        *total = before.saturating_add(records);
        if before.checked_ilog10() != total.checked_ilog10() {
            let topic = local.image().topic_by_id(id.topic_id).map(|topic| topic.name.clone());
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

    /// Passes a coordinator's answer to a load or save on to the queue. For a loaded queue, it adds the offset at which
    /// the queue's leader epoch ends in the log (queue rule 5).
    pub(super) fn queue_stored(
        &self,
        local: &LocalNode,
        id: QueueId,
        fence: Fence,
        answer: StoreAnswer,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) {
        let Some(replica) = local.replicas.data(id.topic_id, id.partition) else { return };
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
        drop(self.ask_queue(local, &replica, (&Arc::new(id), Origin::Members), action, clock, outbox));
    }

    /// Loads the listed queues into memory, if they are not there yet, so that their dead letters get written.
    pub(crate) fn load_queues(
        &self,
        local: &LocalNode,
        messages: &QueueMessages,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) {
        let image = local.image();
        for id in messages.queues.iter().filter_map(QueueMessage::id) {
            let Some(replica) = local.replicas.data(id.topic_id, id.partition) else { continue };
            let origin = if image.subscription(&id.group).is_some() { Origin::Subscription } else { Origin::Members };
            let load = Action::Wait { waiter: 0, for_records: false };
            drop(self.ask_queue(local, &replica, (&Arc::new(id), origin), load, clock, outbox));
        }
    }

    /// Lets queues ask their coordinator whether they are still current.
    pub(crate) fn queues_replaced(
        &self,
        local: &LocalNode,
        messages: &QueueMessages,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) {
        for id in messages.queues.iter().filter_map(QueueMessage::id) {
            if let Some(replica) = local.replicas.data(id.topic_id, id.partition) {
                drop(self.ask_queue(
                    local,
                    &replica,
                    (&Arc::new(id), Origin::Members),
                    Action::Replaced,
                    clock,
                    outbox,
                ));
            }
        }
    }

    /// Panics if dead letters are due while their writer sleeps, or the counts exceed their limit.
    pub(crate) fn check_invariants(&self) {
        let dead_letters = self.dead_letters.lock();
        assert!(
            dead_letters.waiter.is_none() || dead_letters.due.is_empty(),
            "the writer of dead letters was not woken"
        );

        // The limit is enforced before each insertion.
        assert!(self.dropped.lock().len() <= DROPPED_COUNTS + 1, "too many counts of dropped records are kept");
        assert!(self.losses.lock().len() <= DROPPED_COUNTS + 1, "too many retention losses are kept");
    }

    fn note_retention_loss(&self, id: &QueueId, records: u64, now: Monotonic) {
        let mut losses = self.losses.lock();
        if losses.len() > DROPPED_COUNTS {
            losses.pop_first();
        }

        let loss = losses.entry((id.group.clone(), id.topic_id)).or_default();
        let earlier = if now < loss.reported_until { loss.records } else { 0 };
        loss.records = earlier.saturating_add(records);
        loss.reported_until = now.after_ms(QUEUE_LOSS_REPORT_MS);
    }
}

pub(super) fn log_full_queue(local: &LocalNode, id: &QueueId) {
    let topic = local.image().topic_by_id(id.topic_id).map(|topic| topic.name.clone());
    tracing::warn!(
        group = id.group,
        topic,
        partition = id.partition,
        max_delayed = highwater_core::queue::MAX_DELAYED,
        "a queue hands out no new records until delayed ones are due; give delayed records more partitions, or a topic of their own, or give the node more memory"
    );
}

pub(super) fn log_stuck_key(local: &LocalNode, id: &QueueId, offset: Offset) {
    let topic = local.image().topic_by_id(id.topic_id).map(|topic| topic.name.clone());
    tracing::warn!(
        group = id.group,
        topic,
        partition = id.partition,
        offset = offset.0,
        "an ordered queue hands out no new records, because too many wait for the record at this offset; let a worker accept or reject it, or raise share.partition.max.record.locks"
    );
}

/// Sends loads and saves, with as few requests as possible for each coordinator (queue rule 3).
pub(super) fn send_to_coordinators(local: &LocalNode, requests: Vec<StoreRequest>, outbox: &mut dyn Outbox) {
    let image = local.image();
    let mut by_coordinator: BTreeMap<Option<(Uuid, i32)>, Vec<StoreRequest>> = BTreeMap::new();
    for request in requests {
        let coordinator =
            image.topic(OFFSETS_TOPIC).map(|topic| (topic.id, coordinator_partition(topic, &request.id.group)));
        by_coordinator.entry(coordinator).or_default().push(request);
    }

    for (coordinator, requests) in by_coordinator {
        let leader = coordinator.and_then(|(topic, partition)| local.leader(topic, partition));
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
                send_to_coordinator(local, node_id, std::mem::take(&mut asked), messages, outbox);
                bytes = 0;
            }
        }
    }
}

/// Passes loads and saves of queues to a group coordinator on this node. All of them must be for the same coordinator.
pub(crate) fn store_queues(
    local: &LocalNode,
    messages: QueueMessages,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> PendingResponse {
    let image = local.image();
    let requests: Option<Vec<StoreRequest>> = messages.queues.into_iter().map(QueueMessage::into_request).collect();
    let mut pending = None;
    if let Some(requests) = requests
        && let Some(first) = requests.first()
        && let Some(topic) = image.topic(OFFSETS_TOPIC)
        && let Some(coordinator) = local.replicas.group(topic.id, coordinator_partition(topic, &first.id.group))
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

/// Sends one request to each node that leads some of these queues, and names its queues in it.
pub(super) fn tell_leaders(
    local: &LocalNode,
    ids: Vec<QueueId>,
    request: fn(QueueMessages) -> PeerRequest,
    outbox: &mut dyn Outbox,
) {
    let mut by_node: BTreeMap<i32, Vec<QueueMessage>> = BTreeMap::new();
    for id in ids {
        if let Some(leader) = local.leader(id.topic_id, id.partition) {
            by_node.entry(leader.node_id).or_default().push(QueueMessage::naming(id));
        }
    }
    for (node_id, queues) in by_node {
        local.context.requests.send(node_id, request(QueueMessages { queues }), Box::new(|_, _| {}), outbox);
    }
}

fn send_to_coordinator(
    local: &LocalNode,
    node_id: Option<i32>,
    asked: Vec<(QueueId, Fence)>,
    messages: QueueMessages,
    outbox: &mut dyn Outbox,
) {
    let context = Arc::clone(&local.context);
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
            local.context.requests.send(node_id, PeerRequest::StoreQueues(messages), Box::new(answered), outbox)
        }
        None => answered(None, outbox),
    }
}
