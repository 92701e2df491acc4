//! The background task of a producer: sends ready batches to the leaders of their partitions.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::InitProducerIdRequest;
use highwater_protocol::message::produce_response::{
    LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, ProduceResponse,
};
use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};
use tokio::task::JoinSet;
use tokio::time::Instant;
use uuid::Uuid;

use super::accumulator::{Accumulator, BatchSettings, NamedPartition, Outcome, OutgoingBatch, ProducerIdentity};
use super::request::{LinkedProduceRequest, TOPIC_ID_VERSION, TopicBatches};
use super::session::Session;
use crate::buffers::Buffers;
use crate::cluster::{Broker, Client, Needs, RETRY_BACKOFF, SILENT_BROKER};
use crate::connection::{Connection, decode};
use crate::error::{Error, Kind, Result, check_code};
use crate::stall::Stall;

/// State shared by a producer and its sender.
#[derive(Debug)]
pub(crate) struct ProducerShared {
    pub(crate) accumulator: Mutex<Accumulator>,
    /// The free bytes of the buffer.
    pub(crate) buffer_space: Arc<Semaphore>,
    pub(crate) wake: Notify,
    pub(crate) closing: AtomicBool,
    pub(crate) ended: tokio::sync::watch::Sender<bool>,
}

impl ProducerShared {
    /// Sends all batches at once, and waits until they are finished.
    pub(crate) async fn flush(&self) {
        let flushed = self.accumulator.lock().flush();
        self.wake.notify_one();
        for batch in flushed {
            // A closed channel also means that the batch is finished.
            let _done = batch.await;
        }
    }
}

/// Settings of produce requests.
#[derive(Clone, Debug)]
pub(crate) struct RequestSettings {
    pub(crate) acks: i16,
    pub(crate) timeout_ms: i32,
    pub(crate) max_bytes: usize,
    /// Unanswered requests per broker.
    pub(crate) max_in_flight: usize,
    /// How often to look for added partitions.
    pub(crate) metadata_max_age: Duration,
}

enum SenderEvent {
    Answered {
        leader: i32,
        sent: Vec<(NamedPartition, u64)>,
        outcomes: Vec<Outcome>,
        named: NamedLeaders,
        throttle_time_ms: i32,
    },
    Connected {
        leader: i32,
        result: Result<()>,
    },
    /// Metadata was refreshed. `failed` has the topics without usable metadata.
    Refreshed {
        failed: BTreeMap<String, Error>,
    },
    Identity(Result<ProducerIdentity>),
    /// Partitions were added to the transaction, or it has failed.
    Added,
}

/// Leaders that a response names for rejected batches (KIP-951), with their epochs and addresses.
#[derive(Default)]
struct NamedLeaders {
    leaders: Vec<NamedLeader>,
    brokers: Vec<Broker>,
}

struct NamedLeader {
    target: NamedPartition,
    topic_id: Uuid,
    broker: i32,
    epoch: i32,
}

/// A batch with its header.
struct SealedBatch {
    partition: NamedPartition,
    number: u64,
    bytes: Bytes,
}

impl SealedBatch {
    fn id(&self) -> (NamedPartition, u64) {
        (self.partition.clone(), self.number)
    }
}

/// The batches of one produce request in flight, with the leader and the connection that they were sent to.
struct SentBatches {
    client: Client,
    connection: Arc<Connection>,
    leader: i32,
    ids: Vec<(NamedPartition, u64)>,
}

impl SentBatches {
    /// Waits for the produce response, unless the leader does not respond and is replaced.
    async fn wait_for<T>(&self, end: impl Future<Output = Result<T>>) -> Result<T> {
        let partitions = || self.ids.iter().map(|(partition, _)| partition.clone()).collect();
        let result = self.client.unless_leader_changes(self.leader, Duration::ZERO, partitions, end).await;
        if result.as_ref().is_err_and(Error::is_unanswered) {
            // A batch is sent again only after those behind it have ended.
            self.connection.close();
        }
        result
    }
}

pub(crate) struct Sender {
    pub(crate) client: Client,
    pub(crate) shared: Arc<ProducerShared>,
    pub(crate) requests: RequestSettings,
    batch_settings: BatchSettings,
    /// Reusable buffers for compressed batches.
    buffers: Buffers,
    /// The state of transactions. Only a transactional producer has one.
    session: Option<Arc<Session>>,
    is_adding_partitions: bool,
    tasks: JoinSet<SenderEvent>,
    in_flight: HashMap<i32, usize>,
    connecting_to: BTreeSet<i32>,
    /// Unreachable leaders: when to retry, and the last error.
    connect_failures: HashMap<i32, (Instant, Error)>,
    is_refreshing: bool,
    stale_topics: BTreeSet<String>,
    is_requesting_id: bool,
    id_retry_at: Option<Instant>,
    /// When to look for added partitions.
    next_refresh: Instant,
    /// When to look for batches that are late.
    next_check: Instant,
    stall: Stall,
}

impl Sender {
    pub(super) fn new(
        client: Client,
        shared: Arc<ProducerShared>,
        requests: RequestSettings,
        session: Option<Arc<Session>>,
    ) -> Self {
        let batch_settings = shared.accumulator.lock().settings.clone();
        Self {
            batch_settings,
            buffers: Buffers::default(),
            next_refresh: Instant::now() + requests.metadata_max_age,
            next_check: Instant::now() + SILENT_BROKER,
            stall: Stall::default(),
            client,
            shared,
            requests,
            session,
            is_adding_partitions: false,
            tasks: JoinSet::new(),
            in_flight: HashMap::new(),
            connecting_to: BTreeSet::new(),
            connect_failures: HashMap::new(),
            is_refreshing: false,
            stale_topics: BTreeSet::new(),
            is_requesting_id: false,
            id_retry_at: None,
        }
    }

    /// Sends batches until the producer is closed and the queues are empty.
    pub(crate) async fn run(mut self) {
        loop {
            let now = Instant::now();
            if self.next_check <= now {
                self.check_late_batches(now);
            }
            let has_ended = self.send_ready(now);
            let (deadline, finished) = {
                let mut accumulator = self.shared.accumulator.lock();
                // This loop runs at least once a second.
                accumulator.buffers.expire(now);
                (accumulator.deadline(now), accumulator.take_finished())
            };
            self.buffers.expire(now);
            finished.iter().for_each(|batch| self.client.hooks().call(|hooks| batch.report(hooks)));
            if has_ended {
                break;
            }
            // Wake up after the shortest pause between retries.
            let deadline = deadline.unwrap_or(self.next_check).min(self.next_try(now)).min(self.next_refresh);
            tokio::select! {
                () = self.shared.wake.notified() => {}
                Some(done) = self.tasks.join_next() => {
                    let mut done = Some(done);
                    while let Some(Ok(event)) = done {
                        self.handle(event);
                        done = self.tasks.try_join_next();
                    }
                }
                () = tokio::time::sleep_until(deadline) => {}
            }
        }
        self.shared.ended.send_replace(true);
    }

    /// Refreshes the metadata of topics with overdue batches, and warns of a long wait. Such batches may have no
    /// request that could time out: they wait for a connection, or behind other partitions.
    fn check_late_batches(&mut self, now: Instant) {
        self.next_check = now + SILENT_BROKER;
        self.stale_topics.extend(self.shared.accumulator.lock().take_late_topics(now));
        // The lock is free again for the warning, because the application may send its log through this producer.
        let wait = self.shared.accumulator.lock().longest_wait();
        self.stall.note_longest(&self.client, wait);
    }

    fn next_try(&self, now: Instant) -> Instant {
        let is_idle = self.connect_failures.is_empty() && self.stale_topics.is_empty() && self.id_retry_at.is_none();
        if is_idle { self.next_check } else { now + RETRY_BACKOFF }
    }

    /// Sends everything that is ready. Returns whether the producer is closed and finished.
    fn send_ready(&mut self, now: Instant) -> bool {
        let (mut ready, wants_identity) = {
            let mut accumulator = self.shared.accumulator.lock();
            accumulator.expire(now);
            if self.shared.closing.load(Ordering::Acquire) {
                accumulator.hurry();
                if accumulator.end_if_empty() {
                    return true;
                }
            }
            if self.next_refresh <= now {
                self.next_refresh = now + self.requests.metadata_max_age;
                self.stale_topics.extend(accumulator.topics());
            }
            (accumulator.ready(now), accumulator.wants_identity())
        };
        if wants_identity && !self.is_requesting_id && self.id_retry_at.is_none_or(|moment| moment <= now) {
            self.request_producer_id();
        }
        self.add_to_transaction(&mut ready);
        for (leader, targets) in self.by_leader(ready) {
            self.send_to(leader, targets, now);
        }
        self.refresh_stale_topics();
        false
    }

    /// Removes the partitions that are not part of the transaction yet from `ready`, and starts a task that adds them
    /// at the transaction coordinator.
    fn add_to_transaction(&mut self, ready: &mut Vec<NamedPartition>) {
        let Some(session) = &self.session else { return };
        let Some((identity, missing)) = session.take_missing_partitions(ready) else { return };
        if !std::mem::replace(&mut self.is_adding_partitions, true) {
            let session = Arc::clone(session);
            self.tasks.spawn(async move {
                session.add_partitions(identity, missing).await;
                SenderEvent::Added
            });
        }
    }

    fn by_leader(&mut self, ready: Vec<NamedPartition>) -> BTreeMap<i32, Vec<NamedPartition>> {
        let mut leaders: BTreeMap<i32, Vec<NamedPartition>> = BTreeMap::new();
        for target in ready {
            match self.client.leader(&target.0, target.1) {
                Some((leader, _)) => leaders.entry(leader).or_default().push(target),
                None => {
                    self.stale_topics.insert(target.0);
                }
            }
        }
        leaders
    }

    fn send_to(&mut self, leader: i32, mut targets: Vec<NamedPartition>, now: Instant) {
        let Some(connection) = self.client.cached_connection(leader) else {
            self.connect(leader, &targets, now);
            return;
        };
        while !targets.is_empty() && self.in_flight.get(&leader).copied().unwrap_or(0) < self.requests.max_in_flight {
            let mut batches = Vec::new();
            let mut bytes = 0usize;
            let mut left = targets.into_iter();
            while bytes < self.requests.max_bytes
                && let Some(target) = left.next()
            {
                if let Some(batch) = self.seal_next(leader, target, now) {
                    bytes = bytes.saturating_add(batch.bytes.len());
                    batches.push(batch);
                }
            }
            // Partitions that had their turn go last.
            targets = left.chain(batches.iter().map(|batch| batch.partition.clone())).collect();
            if batches.is_empty() || !self.send(leader, &connection, batches) {
                break;
            }
        }
    }

    /// Takes the next batch of a partition, compresses it and completes its header.
    fn seal_next(&mut self, leader: i32, partition: NamedPartition, now: Instant) -> Option<SealedBatch> {
        let OutgoingBatch { number, contents, producer } = self.shared.accumulator.lock().take(&partition, now)?;
        match contents.seal(producer, &self.batch_settings, &mut self.buffers) {
            Ok(bytes) => {
                self.shared.accumulator.lock().keep(&partition, number, bytes.clone());
                Some(SealedBatch { partition, number, bytes })
            }
            Err(error) => {
                self.handle_outcomes(leader, vec![((partition, number), Outcome::Unwritten(error))]);
                self.shared.wake.notify_one();
                None
            }
        }
    }

    /// Sends batches in one request. Returns whether the connection accepts more.
    fn send(&mut self, leader: i32, connection: &Arc<Connection>, batches: Vec<SealedBatch>) -> bool {
        if let Err(error) = self.start_request(leader, connection, &batches) {
            let failed = Outcome::Unwritten(error);
            self.handle_outcomes(leader, batches.iter().map(|batch| (batch.id(), failed.clone())).collect());
            // Wake up at once: another leader may be known by now.
            self.shared.wake.notify_one();
            return false;
        }
        *self.in_flight.entry(leader).or_default() += 1;
        true
    }

    /// Queues a request on the connection, and starts a task that waits for its outcome.
    fn start_request(&mut self, leader: i32, connection: &Arc<Connection>, batches: &[SealedBatch]) -> Result<()> {
        let version = connection.version(ApiKey::Produce)?;
        let session = self.session.as_deref();
        let version = session.map_or(version, |session| version.min(session.protocol.produce));
        let request = LinkedProduceRequest {
            transactional_id: session.map(|session| session.id.as_str()),
            acks: self.requests.acks,
            timeout_ms: self.requests.timeout_ms,
            topics: by_topic(&self.client, batches, version),
        };
        let frame = |correlation_id, client_id: &str| request.frame(correlation_id, client_id, version);
        let sent = SentBatches {
            client: self.client.clone(),
            connection: Arc::clone(connection),
            leader,
            ids: batches.iter().map(SealedBatch::id).collect(),
        };

        if self.requests.acks == 0 {
            let written = connection.send_without_response(ApiKey::Produce, &frame)?;
            self.tasks.spawn(wait_until_written(sent, written));
            return Ok(());
        }

        let ids = request.topics.iter().map(|(name, topic)| ((*name).to_owned(), topic.id)).collect();
        let response = connection.send_frame(ApiKey::Produce, &frame, None)?;
        let address = connection.address().to_owned();
        let throttle = connection.throttle();
        let response = async move {
            let response: ProduceResponse = decode(response.await?, version, &address)?;
            throttle.note(ApiKey::Produce, version, response.throttle_time_ms);
            Ok(response)
        };
        self.tasks.spawn(wait_for_response(sent, ids, response));
        Ok(())
    }

    fn handle(&mut self, event: SenderEvent) {
        match event {
            SenderEvent::Answered { leader, sent, outcomes, named, throttle_time_ms } => {
                self.client.hooks().throttled(leader, throttle_time_ms);
                self.handle_response(leader, sent.into_iter().zip(outcomes).collect(), named);
            }
            SenderEvent::Connected { leader, result } => {
                self.connecting_to.remove(&leader);
                match result {
                    Ok(()) => drop(self.connect_failures.remove(&leader)),
                    Err(error) => {
                        // Other brokers know the same users.
                        if error.kind() == Kind::Login {
                            self.shared.accumulator.lock().fail_all(&error);
                        }
                        self.connect_failures.insert(leader, (Instant::now() + RETRY_BACKOFF, error));
                    }
                }
            }
            SenderEvent::Refreshed { failed } => {
                self.is_refreshing = false;
                let mut accumulator = self.shared.accumulator.lock();
                accumulator.set_obstacles(|target| match failed.get(&target.0) {
                    Some(error) => Some(error.clone()),
                    None => missing_leader(&self.client, target),
                });
            }
            SenderEvent::Added => self.is_adding_partitions = false,
            SenderEvent::Identity(identity) => {
                self.is_requesting_id = false;
                self.id_retry_at = None;
                let mut accumulator = self.shared.accumulator.lock();
                match identity {
                    Ok(identity) => accumulator.set_identity(identity),
                    Err(error) if error.is_retriable() => {
                        accumulator.set_obstacles(|_| Some(error.clone()));
                        self.id_retry_at = Some(Instant::now() + RETRY_BACKOFF);
                    }
                    Err(error) => accumulator.fail_all(&error),
                }
            }
        }
    }

    /// Ends a request: notes the leaders that its response names, then the outcomes of its batches.
    fn handle_response(&mut self, leader: i32, answers: Vec<((NamedPartition, u64), Outcome)>, named: NamedLeaders) {
        if let Some(count) = self.in_flight.get_mut(&leader) {
            *count = count.saturating_sub(1);
        }

        let mut moved = Vec::new();
        let mut names_itself = false;
        for NamedLeader { target, topic_id, broker, epoch } in named.leaders {
            if self.client.update_leader((&target.0, topic_id, target.1), (broker, epoch), &named.brokers) {
                moved.push(target);
            } else if broker == leader {
                names_itself = true;
            }
        }
        // A broker that sends us to itself is another one. Batches in flight must not be overtaken on a new connection.
        if names_itself && self.in_flight.get(&leader) == Some(&0) {
            self.client.distrust_connection(leader);
        }

        // The outcomes come first, because they set the pause that a new leader ends.
        self.handle_outcomes(leader, answers);
        let mut accumulator = self.shared.accumulator.lock();
        for target in &moved {
            accumulator.retry_now(target);
        }
    }

    fn handle_outcomes(&mut self, leader: i32, answers: Vec<((NamedPartition, u64), Outcome)>) {
        let now = Instant::now();
        let mut accumulator = self.shared.accumulator.lock();
        for ((target, number), outcome) in answers {
            let outcome = match outcome {
                Outcome::Failed(error) => Outcome::Failed(match &self.session {
                    Some(session) => session.explain_denial(error, Operation::Write, &target.0),
                    None => error.needs(&self.client, Operation::Write, &target.0),
                }),
                outcome => outcome,
            };
            if let Outcome::Failed(error) | Outcome::Unwritten(error) = &outcome {
                tracing::debug!(topic = target.0, partition = target.1, leader, %error, "batch failed");
            }
            if !accumulator.handle_outcome(&target, number, outcome, now) {
                continue;
            }
            if self.client.leader(&target.0, target.1).is_some_and(|(known, _)| known != leader) {
                accumulator.retry_now(&target);
            } else {
                self.stale_topics.insert(target.0);
            }
        }
    }

    fn connect(&mut self, leader: i32, targets: &[NamedPartition], now: Instant) {
        let failure = self.connect_failures.get(&leader);
        let is_paused = failure.is_some_and(|(moment, _)| *moment > now);
        if is_paused || !self.connecting_to.insert(leader) {
            return;
        }
        if let Some((_, error)) = failure {
            let targets = BTreeSet::from_iter(targets);
            self.shared.accumulator.lock().set_obstacles(|target| targets.contains(target).then(|| error.clone()));
            // There may be a new leader.
            self.stale_topics.extend(targets.iter().map(|target| target.0.clone()));
        }
        let client = self.client.clone();
        self.tasks
            .spawn(async move { SenderEvent::Connected { leader, result: client.connection(leader).await.map(drop) } });
    }

    /// Refreshes metadata of stale topics, one request at a time, with a pause after each.
    fn refresh_stale_topics(&mut self) {
        if self.is_refreshing || self.stale_topics.is_empty() {
            return;
        }
        self.is_refreshing = true;
        let topics: Vec<String> = std::mem::take(&mut self.stale_topics).into_iter().collect();
        let client = self.client.clone();
        self.tasks.spawn(async move {
            let names: Vec<&str> = topics.iter().map(String::as_str).collect();
            // Only sending a record may create a topic. A refresh must not bring back a deleted one.
            let failed = match client.refresh_metadata(Some(&names), false).await {
                Ok((_, errors)) => errors.into_iter().map(|error| topic_error(&client, error)).collect(),
                Err(error) => topics.into_iter().map(|topic| (topic, error.clone())).collect(),
            };
            tokio::time::sleep(RETRY_BACKOFF).await;
            SenderEvent::Refreshed { failed }
        });
    }

    fn request_producer_id(&mut self) {
        self.is_requesting_id = true;
        let client = self.client.clone();
        let topic = self.shared.accumulator.lock().topics().next().unwrap_or_default();
        self.tasks.spawn(async move { SenderEvent::Identity(request_identity(&client, &topic).await) });
    }
}

/// Asks a broker for a new producer id. An error about permissions names `topic`.
pub(super) async fn request_identity(client: &Client, topic: &str) -> Result<ProducerIdentity> {
    let request = InitProducerIdRequest {
        transactional_id: None,
        transaction_timeout_ms: i32::MAX,
        producer_id: -1,
        producer_epoch: -1,
    };
    let response = client.call_any(&request).await?;

    let checked = check_code(response.error_code, || "requesting a producer id".to_owned(), None);
    checked.needs(client, Operation::Write, topic)?;
    Ok(ProducerIdentity { id: response.producer_id, epoch: response.producer_epoch })
}

/// Groups batches by topic. The ids are nil if this version of the request has names.
fn by_topic<'a>(client: &Client, batches: &'a [SealedBatch], version: i16) -> BTreeMap<&'a str, TopicBatches> {
    let mut topics = BTreeMap::new();
    for SealedBatch { partition: (name, partition), bytes, .. } in batches {
        let topic = topics.entry(name.as_str()).or_insert_with(|| {
            let id = if version >= TOPIC_ID_VERSION { client.cached_topic_id(name) } else { Uuid::nil() };
            TopicBatches { id, partitions: Vec::new() }
        });
        topic.partitions.push((*partition, bytes.clone()));
    }
    topics
}

/// Returns an error if the client knows no leader of the partition.
fn missing_leader(client: &Client, (topic, partition): &NamedPartition) -> Option<Error> {
    if client.leader(topic, *partition).is_some() {
        return None;
    }
    Some(Error::broker(ErrorCode::LeaderNotAvailable, &format!("{topic}-{partition} has no leader"), None))
}

fn topic_error(client: &Client, (name, code): (String, ErrorCode)) -> (String, Error) {
    let error = Error::broker(code, &format!("topic {name}"), None).needs(client, Operation::Write, &name);
    (name, error)
}

async fn wait_for_response(
    batches: SentBatches,
    ids: HashMap<String, Uuid>,
    response: impl Future<Output = Result<ProduceResponse>>,
) -> SenderEvent {
    let response = batches.wait_for(response).await;
    let SentBatches { leader, ids: sent, .. } = batches;
    let mut named = NamedLeaders::default();
    let response = match response {
        Ok(response) => response,
        Err(error) => {
            let outcomes = vec![Outcome::Failed(error); sent.len()];
            return SenderEvent::Answered { leader, sent, outcomes, named, throttle_time_ms: 0 };
        }
    };

    named.brokers = response.node_endpoints.iter().map(broker).collect();
    let mut outcomes = Vec::with_capacity(sent.len());
    for (target, _) in &sent {
        let partition = partition_response(&response, &ids, target);
        if let Some(partition) = partition
            && partition.current_leader.leader_id >= 0
        {
            let LeaderIdAndEpoch { leader_id: broker, leader_epoch: epoch } = partition.current_leader;
            let topic_id = ids.get(&target.0).copied().unwrap_or_default();
            named.leaders.push(NamedLeader { target: target.clone(), topic_id, broker, epoch });
        }
        outcomes.push(outcome(partition, target));
    }
    SenderEvent::Answered { leader, sent, outcomes, named, throttle_time_ms: response.throttle_time_ms }
}

/// Waits until a request with `acks=0` is written to the socket, which counts as its acknowledgement.
async fn wait_until_written(batches: SentBatches, written: impl Future<Output = Result<()>>) -> SenderEvent {
    let written = batches.wait_for(written).await;
    let SentBatches { leader, ids: sent, .. } = batches;
    let outcome = match written {
        Ok(()) => Outcome::Written { base_offset: -1, log_append_time: -1 },
        Err(error) => Outcome::Failed(error),
    };
    let outcomes = vec![outcome; sent.len()];
    SenderEvent::Answered { leader, sent, outcomes, named: NamedLeaders::default(), throttle_time_ms: 0 }
}

fn broker(endpoint: &NodeEndpoint) -> Broker {
    let NodeEndpoint { node_id, host, port, rack } = endpoint.clone();
    Broker { id: node_id, host, port, rack }
}

/// Finds a partition in a response, by the topic's name or id.
fn partition_response<'a>(
    response: &'a ProduceResponse,
    ids: &HashMap<String, Uuid>,
    target: &NamedPartition,
) -> Option<&'a PartitionProduceResponse> {
    let id = ids.get(&target.0).copied().unwrap_or_default();
    let topic =
        response.responses.iter().find(|topic| topic.name == target.0 || (!id.is_nil() && topic.topic_id == id));
    topic.and_then(|topic| topic.partition_responses.iter().find(|partition| partition.index == target.1))
}

fn outcome(found: Option<&PartitionProduceResponse>, target: &NamedPartition) -> Outcome {
    let Some(found) = found else {
        let message = format!("the broker's response lacks {}-{}", target.0, target.1);
        return Outcome::Failed(Error::new(Kind::Protocol, message));
    };
    let code = ErrorCode::from_number(found.error_code);
    if code.is_none() {
        return Outcome::Written { base_offset: found.base_offset, log_append_time: found.log_append_time_ms };
    }
    let what = format!("producing to {}-{}", target.0, target.1);
    let error = Error::broker(code, &what, found.error_message.as_deref());
    // Without its log, the broker could not name the log start. So the log works, and the batch was rejected before it
    // was written, because the disk is full.
    let is_rejected = code == ErrorCode::KafkaStorageError && found.log_start_offset >= 0;
    if is_rejected { Outcome::Unwritten(error) } else { Outcome::Failed(error) }
}
