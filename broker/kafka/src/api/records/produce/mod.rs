//! Produce (key 0), versions 3 to 13: appends one batch to each partition. Version 10 added the current leader to the
//! response, version 13 replaced topic names by ids. Versions 0 to 2 are advertised, because librdkafka requires that,
//! but rejected.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::BytesMut;
use highwater_core::config::topic::TopicConfig;
use highwater_core::controller::security::quotas::QuotaKey;
use highwater_core::data::{Acks, BadRecord, BatchTransaction, DataMachine, Reply, Request};
use highwater_core::rejection::Rejection;
use highwater_node::{Clock, DiskReservation, Leader, Replica, ReplicaError, Reply as Pending};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::produce_response::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse, TopicProduceResponse,
};
use highwater_protocol::message::{ProduceRequest, ProduceResponse};
use highwater_protocol::records::batch::{BatchHeader, RecordsError, validate};
use highwater_protocol::records::compression::{Compression, window_bytes};
use highwater_services::base::actions::Actions;
use highwater_services::base::by_topic::{ByTopic, by_topic};
use highwater_services::base::sharing::Party;
use highwater_services::base::traffic::{Direction, Volume};
use highwater_services::prefix_limits::{DiskClaim, RESERVATION_WAIT};
use highwater_services::queue::LETTER_CLIENT_ID;
use highwater_services::queue::limits::LARGEST_LETTER_BYTES;
use highwater_services::security::access::Resource;
use highwater_services::shell::Shell;
use tokio::time::Instant;
use uuid::Uuid;

use super::batch::{PreparedBatch, WorkLimit, memory_needed, prepare};
use super::commit_deadline::CommitDeadline;
use super::record_check::BatchError;
use super::schemas::{Validator, passes_at_once};
use super::{decompression_turn, disk_limit};
use crate::api::leaders::changing::{endpoints, new_leader};
use crate::api::limits::{NEW_LEADER_WAIT, OWN_WORK_MS};
use crate::api::request::errors::replica_error_code;
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};

/// First version with topic ids instead of names.
const BY_ID: i16 = 13;
/// First version whose response names the current leader of a partition that is led elsewhere (KIP-951).
const NAMES_LEADERS: i16 = 10;
/// First version in which the leader adds the partition to the producer's transaction.
const ADDS_PARTITIONS: i16 = 12;
/// First version whose clients know TRANSACTION_ABORTABLE.
const KNOWS_ABORTABLE: i16 = 11;
/// First version in which zstd is allowed.
const WITH_ZSTD: i16 = 7;

/// An error for one partition.
pub(super) struct ProduceError {
    pub(super) code: ErrorCode,
    pub(super) message: String,
    /// Positions of the rejected records. Empty if the whole batch is rejected.
    pub(super) records: Vec<i32>,
    /// The log start, which Kafka reports for errors that it finds inside a batch. Else -1.
    pub(super) log_start: i64,
}

/// One partition's records, and the replica that will append them.
struct PartitionAppend {
    replica: Arc<Replica<DataMachine>>,
    transaction: Option<BatchTransaction>,
    log_start: i64,
    records: AppendRecords,
    /// The name of the topic, as long as the schemas of the records have to be validated.
    unvalidated: Option<Arc<str>>,
    /// A bad schema or a full prefix. The machine rejects the batch for it, unless the batch is in the log already.
    objection: Option<Box<BadRecord>>,
    /// The room within the limits of its prefixes. `None` until it is reserved.
    reservations: Option<Vec<DiskReservation>>,
}

enum AppendRecords {
    /// The disk is full. Contains the error message.
    DiskFull(String),
    /// The node lacks the memory to check the batch now. Contains the error message.
    NoMemory(String),
    /// The records are not checked yet, because other connections of this thread come first.
    Deferred(BytesMut, BatchHeader),
    Batch(PreparedBatch),
}

type PendingAppend = Result<(Pending<Reply>, Volume, Option<Vec<DiskReservation>>), ProduceError>;

pub(crate) fn handle(context: &RequestContext, request: ProduceRequest, actions: &mut Actions) -> Answer {
    let shell = &context.shell;
    let image = shell.image();
    let rights = context.rights(&image);
    let options = ProduceOptions::of(&rights, &request);
    let throttle_time_ms = context.charge(QuotaKey::ProducerByteRate, record_bytes(&request) as f64);

    let named = request.topic_data.into_iter().flat_map(|topic| {
        let name = topic.name;
        let id = topic.topic_id;
        topic.partition_data.into_iter().map(move |partition| (name.clone(), id, partition.index, partition.records))
    });
    let parts = map_partitions(by_topic(named), |name, id, partition, records| {
        prepare_partition(&rights, &PartitionName { name, id, partition }, records, &options)
    });

    let timeout = Duration::from_millis(u64::try_from(request.timeout_ms).unwrap_or(0));
    let submission = ProduceSubmission { options, timeout, throttle_time_ms, is_unanswered: request.acks == 0 };
    if has_slow_work(&parts) {
        return Answer::Preparing(Box::pin(submit_heavy(context.clone(), parts, submission)));
    }
    submit(context, parts, &submission, actions)
}

/// Returns the size of all batches of a request.
fn record_bytes(request: &ProduceRequest) -> usize {
    let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
    partitions.flat_map(|partition| &partition.records).map(BytesMut::len).sum()
}

/// Whether any batch needs work that is too slow for a thread that serves sockets, or has to wait for other nodes.
fn has_slow_work(parts: &ByTopic<Result<PartitionAppend, ProduceError>>) -> bool {
    for (_, _, partitions) in parts {
        for (_, part) in partitions {
            if let Ok(append) = part
                && (append.is_unprepared()
                    || append.unvalidated.is_some()
                    || append.reservations.is_none()
                    || append.replica.has_backlog())
            {
                return true;
            }
        }
    }
    false
}

/// Finishes slow preparations on another thread, waits for backlogs, and then submits all parts.
async fn submit_heavy(
    context: RequestContext,
    mut parts: ByTopic<Result<PartitionAppend, ProduceError>>,
    mut submission: ProduceSubmission,
) -> Answer {
    // Each batch is a turn of its own, so that a request with many holds up nobody.
    for (_, _, partitions) in &mut parts {
        for (index, mut part) in std::mem::take(partitions) {
            if let Ok(append) = part {
                part = finish_preparation(&context, &submission.options, append).await;
            }
            partitions.push((index, part));
        }
    }

    let mut validator = Validator::new(&context);
    for (_, part) in parts.iter_mut().flat_map(|(_, _, partitions)| partitions) {
        if let Ok(append) = part
            && let Err(error) = append.validate(&mut validator).await
        {
            *part = Err(error);
        }
    }

    let waits_since = Instant::now();
    let deadline = waits_since + Duration::from_millis(submission.options.timeout_ms);
    for (_, part) in parts.iter_mut().flat_map(|(_, _, partitions)| partitions) {
        if let Ok(append) = part
            && let Err(error) = wait_for_backlog(&context.shell, append, deadline).await
        {
            *part = Err(error);
        }
    }

    let deadline = Instant::now() + RESERVATION_WAIT;
    for (_, part) in parts.iter_mut().flat_map(|(_, _, partitions)| partitions) {
        if let Ok(append) = part {
            append.reserve_disk(&context.shell, deadline).await;
        }
    }
    submission.timeout = submission.timeout.saturating_sub(waits_since.elapsed());

    submission.options.clock = context.shell.clock();
    let mut actions = Actions::default();
    let answer = submit(&context, parts, &submission, &mut actions);
    actions.run(&context.shell.notifiers);
    answer
}

/// Prepares a batch that was deferred, or that needs another thread.
async fn finish_preparation(
    context: &RequestContext,
    options: &ProduceOptions,
    mut append: PartitionAppend,
) -> Result<PartitionAppend, ProduceError> {
    if matches!(append.records, AppendRecords::Deferred(..)) {
        decompression_turn::wait().await;
        let config = options.config(&append.replica);
        append = append.prepare(&config, context.shell.clock(), WorkLimit::Small)?;
    }

    let party = context.party(&append.replica.key().topic);
    append = prepare_heavy(&context.shell, options, append, party, WorkLimit::Turn).await?;

    // What is left may take seconds. All such batches count as one caller, so they leave half of the threads to others.
    let huge_batches = Party::new("", "huge batches", ());
    prepare_heavy(&context.shell, options, append, huge_batches, WorkLimit::Unlimited).await
}

/// Prepares a batch on a thread for heavy work, if it needs one.
async fn prepare_heavy(
    shell: &Shell,
    options: &ProduceOptions,
    append: PartitionAppend,
    party: Party,
    work_limit: WorkLimit,
) -> Result<PartitionAppend, ProduceError> {
    let AppendRecords::Batch(PreparedBatch::Heavy(batch, _)) = &append.records else { return Ok(append) };
    let config = options.config(&append.replica);
    let clock = shell.clock();
    let work_bytes = memory_needed(&config);
    let window_bytes = window_bytes(batch);
    let work = move || append.prepare(&config, clock, work_limit);
    let prepared = shell.heavy.run_with_window(party, work_bytes, window_bytes, work).await;
    // A panic there closes the connection, as it does on this thread.
    prepared.expect("preparing the records must not panic")
}

/// Waits until the earlier records of a partition have left for a majority of its replicas.
async fn wait_for_backlog(shell: &Shell, append: &PartitionAppend, deadline: Instant) -> Result<(), ProduceError> {
    let replica = &append.replica;
    if !replica.has_backlog() {
        return Ok(());
    }
    let mut actions = Actions::default();
    let ended = replica.when_backlog_ends(&mut actions);
    actions.run(&shell.notifiers);

    let is_late = tokio::time::timeout_at(deadline, ended).await.is_err();

    // A late batch with sequence numbers is still appended, or the next one could overtake it. Its retries add nothing to the log.
    let may_be_dropped =
        matches!(&append.records, AppendRecords::Batch(PreparedBatch::Ready { header, .. }) if !header.is_idempotent());
    if is_late && may_be_dropped {
        let message = "the records are not written, because earlier ones still wait for most replicas".to_owned();
        return Err(ProduceError::plain(ErrorCode::RequestTimedOut, message));
    }
    Ok(())
}

/// Submits each partition's records to its replica.
fn submit(
    context: &RequestContext,
    parts: ByTopic<Result<PartitionAppend, ProduceError>>,
    submission: &ProduceSubmission,
    actions: &mut Actions,
) -> Answer {
    let topics = map_partitions(parts, |_, _, _, part| {
        let PartitionAppend { replica, mut records, transaction, objection, reservations, .. } = part?;
        // Other batches may have taken the room since this one was prepared.
        let mut write = None;
        if let AppendRecords::Batch(PreparedBatch::Ready { batch, .. }) = &records
            && replica.serving().is_some()
        {
            match context.shell.node.admit_records(replica.key(), batch.len() as u64) {
                Ok(admitted) => write = Some(admitted),
                Err(reason) => records = AppendRecords::DiskFull(reason),
            }
        }

        let request = match records {
            // The machine has to know, or it would take the producer's next batch for a gap.
            AppendRecords::DiskFull(message) | AppendRecords::NoMemory(message) => Request::ProduceOnFullDisk(message),
            AppendRecords::Batch(PreparedBatch::Ready { batch, header, bad_times }) => Request::Produce {
                batch,
                header,
                acks: submission.options.acks.clone().map_err(ProduceError::from)?,
                bad_timestamps: bad_times,
                bad_schema: objection,
                has_dead_letters: submission.options.has_dead_letters,
                transaction,
            },
            AppendRecords::Deferred(..) | AppendRecords::Batch(PreparedBatch::Heavy(..)) => {
                unreachable!("slow work is finished before submitting")
            }
        };

        let mut volume = Volume { topic_id: replica.key().topic_id, ..Volume::default() };
        if let Request::Produce { header, batch, .. } = &request {
            volume.bytes = batch.len() as u64;
            volume.records = header.count.unsigned_abs().into();
            context.shell.metrics.records_in.fetch_add(volume.records, Ordering::Relaxed);
        }

        let reply = actions.submit_batch(&replica, request, submission.options.clock);
        drop(write);
        Ok((reply, volume, reservations))
    });

    if submission.is_unanswered {
        return Answer::ErrorOnly(Box::pin(first_error(Arc::clone(&context.shell), topics)));
    }
    context.respond_later(answer(context.clone(), topics, submission.timeout, submission.throttle_time_ms))
}

/// Maps the value of each partition.
fn map_partitions<T, U>(topics: ByTopic<T>, mut make: impl FnMut(&str, Uuid, i32, T) -> U) -> ByTopic<U> {
    let topics = topics.into_iter().map(|(name, id, partitions)| {
        let made =
            partitions.into_iter().map(|(partition, data)| (partition, make(&name, id, partition, data))).collect();
        (name, id, made)
    });
    topics.collect()
}

/// Options of a request that apply to all its partitions.
struct ProduceOptions {
    acks: Result<Acks, Rejection>,
    version: i16,
    /// The transactional id, if the client may use it.
    transactional_id: Option<Arc<str>>,
    /// Whether any of its batches is transactional.
    has_transactional: bool,
    /// Whether transactional batches of several producers are in the request.
    has_many_producers: bool,
    /// Whether a node writes dead letters. Only the node chooses the client id of a delegated connection.
    has_dead_letters: bool,
    timeout_ms: u64,
    clock: Clock,
}

impl ProduceOptions {
    fn of(rights: &Rights<'_>, request: &ProduceRequest) -> Self {
        let acks = match request.acks {
            0 | 1 => Ok(Acks::Leader),
            -1 => Ok(Acks::All),
            other => {
                Err(Rejection::new(ErrorCode::InvalidRequiredAcks, format!("acks must be -1, 0 or 1, not {other}")))
            }
        };

        let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
        let headers = partitions.filter_map(|data| BatchHeader::decode(data.records.as_ref()?).ok());
        let mut producers = headers.filter(BatchHeader::is_transactional).map(|header| header.producer_id);
        let first_producer = producers.next();
        let has_transactional = first_producer.is_some();
        let has_many_producers = producers.any(|producer| Some(producer) != first_producer);

        let mut transactional_id = None;
        if has_transactional
            && let Some(id) = request.transactional_id.as_deref()
            && rights.may(Operation::Write, Resource::TransactionalId(id))
        {
            transactional_id = Some(Arc::from(id));
        }

        let timeout_ms = match u64::try_from(request.timeout_ms) {
            Ok(0) | Err(_) => OWN_WORK_MS,
            Ok(timeout_ms) => timeout_ms,
        };

        let context = rights.context;
        Self {
            acks,
            version: context.version,
            transactional_id,
            has_transactional,
            has_dead_letters: context.client.is_delegated && context.client_id.as_deref() == Some(LETTER_CLIENT_ID),
            has_many_producers,
            timeout_ms,
            clock: context.shell.clock(),
        }
    }

    /// Returns the settings of a topic for this request.
    fn config(&self, replica: &Arc<Replica<DataMachine>>) -> Arc<TopicConfig> {
        let mut config = replica.config();
        if self.has_dead_letters {
            Arc::make_mut(&mut config).max_message_bytes = LARGEST_LETTER_BYTES;
        }
        config
    }
}

/// What is still needed of a request after its records were taken.
struct ProduceSubmission {
    options: ProduceOptions,
    timeout: Duration,
    throttle_time_ms: i32,
    /// `acks=0`
    is_unanswered: bool,
}

struct PartitionName<'a> {
    name: &'a str,
    id: Uuid,
    partition: i32,
}

/// Pending appends by topic.
type PendingTopics = ByTopic<PendingAppend>;

async fn answer(
    context: RequestContext,
    topics: PendingTopics,
    timeout: Duration,
    throttle_time_ms: i32,
) -> ProduceResponse {
    let deadline = CommitDeadline::after(timeout);
    let mut responses = Vec::new();
    // Set at the first partition that is led elsewhere. All of them share one wait for new leaders.
    let mut leader_deadline = None;
    for (name, topic_id, partitions) in topics {
        let mut partition_responses = Vec::new();
        for (index, append) in partitions {
            let mut response = match append {
                Err(rejected) => error_response(index, rejected),
                Ok((reply, volume, _reservations)) => {
                    match deadline.wait(&context, (&name, topic_id, index), reply).await {
                        None => {
                            let message = "the records are written, but not yet durable on enough replicas".to_owned();
                            error_response(index, ProduceError::plain(ErrorCode::RequestTimedOut, message))
                        }
                        Some(reply) => {
                            let response =
                                partition_response(index, reply, || log_start(&context, &name, topic_id, index));
                            count_if_written(&context.shell, response, volume)
                        }
                    }
                }
            };

            if response.error_code == ErrorCode::TransactionAbortable.number() && context.version < KNOWS_ABORTABLE {
                response.error_code = ErrorCode::InvalidTxnState.number();
            }
            if response.error_code == ErrorCode::NotLeaderOrFollower.number() {
                let until = *leader_deadline.get_or_insert_with(|| Instant::now() + NEW_LEADER_WAIT);
                // Boxed, because this is rare and would make each response larger.
                let successor = Box::pin(new_leader(&context.shell, &name, topic_id, index, until)).await;
                if let Some(Leader { node_id: leader_id, epoch }) = successor
                    && context.version >= NAMES_LEADERS
                {
                    response.current_leader = LeaderIdAndEpoch { leader_id, leader_epoch: epoch.0 };
                }
            }
            partition_responses.push(response);
        }
        responses.push(TopicProduceResponse { name, topic_id, partition_responses });
    }

    let node_endpoints = if leader_deadline.is_some() && context.version >= NAMES_LEADERS {
        endpoints(&context, |node_id, host, port, rack| NodeEndpoint { node_id, host, port, rack })
    } else {
        Vec::new()
    };
    ProduceResponse { responses, throttle_time_ms, node_endpoints }
}

/// Returns the first error of a request without a response.
async fn first_error(shell: Arc<Shell>, topics: PendingTopics) -> Option<ErrorCode> {
    for (index, append) in topics.into_iter().flat_map(|(_, _, partitions)| partitions) {
        let code = match append {
            Err(rejected) => rejected.code.number(),
            Ok((reply, volume, _reservations)) => {
                let response = partition_response(index, reply.await, || -1);
                count_if_written(&shell, response, volume).error_code
            }
        };
        if code != 0 {
            return Some(ErrorCode::from_number(code));
        }
    }
    None
}

/// Counts records as traffic of their topic, unless the response rejects them.
fn count_if_written(shell: &Shell, response: PartitionProduceResponse, volume: Volume) -> PartitionProduceResponse {
    if response.error_code == 0 {
        shell.metrics.traffic.count(&shell.node, Direction::In, volume);
    }
    response
}

/// Checks a partition's records, and prepares them as far as that takes no time.
fn prepare_partition(
    rights: &Rights<'_>,
    target: &PartitionName<'_>,
    records: Option<BytesMut>,
    options: &ProduceOptions,
) -> Result<PartitionAppend, ProduceError> {
    let shell = &rights.context.shell;
    if options.has_transactional && options.transactional_id.is_none() {
        let message = "a transactional batch requires a transactional id that the client may use".to_owned();
        return Err(ProduceError::plain(ErrorCode::TransactionalIdAuthorizationFailed, message));
    }
    if options.version >= BY_ID && target.id.is_nil() {
        return Err(ProduceError::plain(ErrorCode::UnknownTopicId, "topic id must not be all zeros".to_owned()));
    }
    let replica = rights
        .replica(Operation::Write, target.name, target.id, target.partition)
        .map_err(|code| ProduceError::plain(code, unavailable_message(target, code)))?;
    options.acks.clone().map_err(ProduceError::from)?;

    let log_start = match replica.serving() {
        Some(serving) => serving.view.log_start.0,
        // The replica says why.
        None if replica.is_offline() => -1,
        // A follower may hold its lock for seconds while it waits for the disk.
        None => {
            return Err(ProduceError::plain(ErrorCode::NotLeaderOrFollower, "this replica does not lead".to_owned()));
        }
    };
    if let Some(reason) = shell.node.why_no_room(replica.key()) {
        let records = AppendRecords::DiskFull(reason);
        return Ok(PartitionAppend {
            replica,
            transaction: None,
            log_start,
            records,
            unvalidated: None,
            objection: None,
            reservations: Some(Vec::new()),
        });
    }

    let mut batch = records.unwrap_or_default();
    let transaction = batch_transaction(&batch, options)?;
    let header = validate(&batch).map_err(|error| ProduceError::from_records_error(&error, log_start))?;
    batch.truncate(header.total_bytes());
    check_against_request(&header, options, log_start)?;

    let config = options.config(&replica);
    // Kafka checks the size before and after recompression.
    if let Some(message) = config.too_large(header.total_bytes()) {
        return Err(ProduceError::plain(ErrorCode::MessageTooLarge, message));
    }
    let records = if header.compression() != Ok(Compression::None) && decompression_turn::is_over() {
        AppendRecords::Deferred(batch, header)
    } else {
        AppendRecords::prepared(prepare(batch, header, &config, options.clock, WorkLimit::Small), log_start)?
    };
    let ready = match &records {
        AppendRecords::Batch(PreparedBatch::Ready { batch, header, .. }) => Some((header, &batch[..])),
        _ => None,
    };

    let mut unvalidated = None;
    if config.schemas.validates() {
        let topic = rights.image.topic_by_id(replica.key().topic_id).map_or(target.name, |topic| &topic.name);
        if !ready.is_some_and(|batch| passes_at_once(shell, topic, &config, batch)) {
            unvalidated = Some(topic.into());
        }
    }

    let reservations = match ready {
        _ if config.disk_limits.is_empty() => Some(Vec::new()),
        Some((_, batch)) => DiskClaim::new(rights.image, replica.key(), &config, batch.len()).reserve_at_once(shell),
        // Its size is known only after it is prepared.
        None => None,
    };

    Ok(PartitionAppend { replica, transaction, log_start, records, unvalidated, objection: None, reservations })
}

impl AppendRecords {
    /// Takes the result of a preparation. A lack of memory says nothing about the batch.
    fn prepared(result: Result<PreparedBatch, BatchError>, log_start: i64) -> Result<Self, ProduceError> {
        match result {
            Ok(prepared) => Ok(Self::Batch(prepared)),
            Err(BatchError::Records(RecordsError::NoMemory(message))) => Ok(Self::NoMemory(message)),
            Err(error) => Err(error.into_produce_error(log_start)),
        }
    }
}

impl PartitionAppend {
    fn is_unprepared(&self) -> bool {
        matches!(self.records, AppendRecords::Deferred(..) | AppendRecords::Batch(PreparedBatch::Heavy(..)))
    }

    /// Prepares its records, if that is still to be done. Without a limit, that may take seconds.
    fn prepare(self, config: &TopicConfig, clock: Clock, work_limit: WorkLimit) -> Result<Self, ProduceError> {
        let records = match self.records {
            AppendRecords::Deferred(batch, header) | AppendRecords::Batch(PreparedBatch::Heavy(batch, header)) => {
                AppendRecords::prepared(prepare(batch, header, config, clock, work_limit), self.log_start)?
            }
            done => done,
        };
        Ok(Self { records, ..self })
    }

    /// Reserves disk for its records, if that is still to be done.
    async fn reserve_disk(&mut self, shell: &Shell, deadline: Instant) {
        if self.reservations.is_none()
            && self.objection.is_none()
            && let AppendRecords::Batch(PreparedBatch::Ready { batch, header, .. }) = &self.records
        {
            match disk_limit::reserve(shell, &self.replica, *header, batch, deadline).await {
                Ok(reservations) => self.reservations = Some(reservations),
                Err(objection) => self.objection = Some(Box::new(objection)),
            }
        }
    }

    /// Validates the schemas of its records, if that is still to be done.
    async fn validate(&mut self, validator: &mut Validator<'_>) -> Result<(), ProduceError> {
        if let Some(topic) = &self.unvalidated
            && let AppendRecords::Batch(PreparedBatch::Ready { batch, header, .. }) = &mut self.records
        {
            match validator.check(topic, &self.replica.config(), *header, batch).await {
                Ok(bad_record) => self.objection = bad_record.map(Box::new),
                Err(RecordsError::NoMemory(message)) => self.records = AppendRecords::NoMemory(message),
                Err(error) => return Err(ProduceError::from_records_error(&error, self.log_start)),
            }
        }
        Ok(())
    }
}

/// Returns the error message for a partition without a usable replica here.
fn unavailable_message(target: &PartitionName<'_>, code: ErrorCode) -> String {
    match code {
        ErrorCode::InvalidTopicException => format!("topic {} is internal to the broker", target.name),
        ErrorCode::TopicAuthorizationFailed => "the client may not write to this topic".to_owned(),
        _ => "unknown topic or partition on this broker".to_owned(),
    }
}

/// Returns the transaction of a batch, if it is part of one.
fn batch_transaction(batch: &[u8], options: &ProduceOptions) -> Result<Option<BatchTransaction>, ProduceError> {
    let Some(transactional_id) = options.transactional_id.clone() else { return Ok(None) };
    if options.has_many_producers {
        let message = "all transactional batches of a request must have the same producer id".to_owned();
        return Err(ProduceError::plain(ErrorCode::InvalidProducerIdMapping, message));
    }
    if !BatchHeader::decode(batch).is_ok_and(|header| header.is_transactional()) {
        return Ok(None);
    }
    let adds = options.version >= ADDS_PARTITIONS;
    Ok(Some(BatchTransaction { transactional_id, adds, timeout_ms: options.timeout_ms }))
}

/// Checks a batch against the version of its request.
fn check_against_request(header: &BatchHeader, options: &ProduceOptions, log_start: i64) -> Result<(), ProduceError> {
    if header.base_offset != 0 {
        let message = format!("base offset must be 0, not {}", header.base_offset);
        return Err(ProduceError { log_start, ..ProduceError::plain(ErrorCode::InvalidRecord, message) });
    }
    if options.version < WITH_ZSTD && header.compression() == Ok(Compression::Zstd) {
        let message = format!("Produce version {} does not support zstd", options.version);
        return Err(ProduceError::plain(ErrorCode::UnsupportedCompressionType, message));
    }
    Ok(())
}

/// Returns the log start of a partition, or -1.
fn log_start(context: &RequestContext, name: &str, id: Uuid, partition: i32) -> i64 {
    let image = context.shell.image();
    let replica = context.rights(&image).replica(Operation::Write, name, id, partition).ok();
    replica.and_then(|replica| replica.serving()).map_or(-1, |serving| serving.view.log_start.0)
}

impl From<Rejection> for ProduceError {
    fn from(Rejection { code, message }: Rejection) -> Self {
        Self::plain(code, message)
    }
}

impl ProduceError {
    fn plain(code: ErrorCode, message: String) -> Self {
        Self { code, message, records: Vec::new(), log_start: -1 }
    }

    pub(super) fn from_records_error(error: &RecordsError, log_start: i64) -> Self {
        let (code, tells_log_start) = match error {
            RecordsError::BadCrc { .. } | RecordsError::BadLength(_) | RecordsError::BadMagic(_) => {
                (ErrorCode::CorruptMessage, false)
            }
            // The CRC is right, so a retry would fail too. Clients retry after CORRUPT_MESSAGE.
            RecordsError::Decompression(_) | RecordsError::BadRecord { .. } => (ErrorCode::InvalidRecord, true),
            RecordsError::OldMagic(_) | RecordsError::NotOneBatch(_) | RecordsError::Truncated { .. } => {
                (ErrorCode::InvalidRecord, false)
            }
            RecordsError::TooLarge(_) | RecordsError::TooLong(_) => (ErrorCode::MessageTooLarge, false),
            RecordsError::NoMemory(_) => (ErrorCode::KafkaStorageError, false),
            RecordsError::UnknownCodec(_) => (ErrorCode::UnsupportedCompressionType, true),
            RecordsError::BadProducer { base_sequence: 0.., .. } => (ErrorCode::InvalidProducerEpoch, true),
            RecordsError::BadCount { .. } | RecordsError::BadProducer { .. } => (ErrorCode::InvalidRecord, true),
        };
        let log_start = if tells_log_start { log_start } else { -1 };
        Self { code, message: error.to_string(), records: Vec::new(), log_start }
    }
}

fn partition_response(
    index: i32,
    reply: Result<Reply, ReplicaError>,
    log_start: impl Fn() -> i64,
) -> PartitionProduceResponse {
    match reply {
        Ok(Reply::Appended { base_offset, log_append_time, log_start }) => PartitionProduceResponse {
            index,
            base_offset: base_offset.0,
            log_append_time_ms: log_append_time.0,
            log_start_offset: log_start.0,
            ..PartitionProduceResponse::default()
        },
        Ok(Reply::Rejected { code, message, records }) => {
            let omits_log_start = matches!(code, ErrorCode::MessageTooLarge | ErrorCode::NotEnoughReplicas);
            let log_start = if omits_log_start { -1 } else { log_start() };
            error_response(index, ProduceError { code, message, records, log_start })
        }
        Ok(other) => unreachable!("unexpected reply to a produce: {other:?}"),
        Err(rejection) => {
            let error = ProduceError::plain(replica_error_code(&rejection), rejection.to_string());
            error_response(index, error)
        }
    }
}

fn error_response(index: i32, rejected: ProduceError) -> PartitionProduceResponse {
    // Java's producer shows this text instead of the message. Keep it short if there is one for each of many records.
    let record_message = match rejected.code {
        _ if rejected.records.len() == 1 => &rejected.message,
        ErrorCode::InvalidRecord => "no key",
        // A batch that is too large also names its records with a bad timestamp.
        _ => "time out of bounds",
    };
    let record_errors = rejected.records.iter().map(|&batch_index| BatchIndexAndErrorMessage {
        batch_index,
        batch_index_error_message: Some(record_message.to_owned()),
    });
    PartitionProduceResponse {
        index,
        error_code: rejected.code.number(),
        base_offset: -1,
        log_append_time_ms: -1,
        log_start_offset: rejected.log_start,
        record_errors: record_errors.collect(),
        error_message: Some(rejected.message.clone()),
        ..PartitionProduceResponse::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_of_several_rejected_records_has_its_own_reason() {
        for (code, reason) in [
            (ErrorCode::InvalidRecord, "no key"),
            (ErrorCode::InvalidTimestamp, "time out of bounds"),
            (ErrorCode::MessageTooLarge, "time out of bounds"),
        ] {
            let rejected = ProduceError { code, message: String::new(), records: vec![0, 2], log_start: 0 };
            let response = error_response(0, rejected);
            assert_eq!(response.record_errors[1].batch_index_error_message.as_deref(), Some(reason));
        }
    }
}
