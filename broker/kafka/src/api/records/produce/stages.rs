//! The stages of a batch between its request and its replica.
//!
//! | stage | what is known | what can make the step to it slow |
//! |---|---|---|
//! | [`Checked`] | the client may write, this node leads, and header, CRC and size are right | nothing |
//! | [`Prepared`] | consumers can decode the records, and the bytes are final | decompression, recompression |
//! | [`Validated`] | whether the records fit the topic's schemas | parsing, asking the controller for a schema |
//! | [`Reserved`] | whether the batch fits into the disk limits of its prefixes | measuring the disks of other nodes |
//!
//! A failure of the last two steps is only an [`Objection`], which travels with the batch: the batch may be the retry
//! of one that is already in the log, and only the data machine knows that.

use std::sync::Arc;

use bytes::BytesMut;
use highwater_core::config::topic::TopicConfig;
use highwater_core::data::{Acks, BatchTransaction, DataMachine, Objection, Shortage};
use highwater_features::server::Server;
use highwater_node::{Clock, DiskReservation, Replica};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::records::batch::{BatchHeader, RecordsError, validate};
use highwater_protocol::records::compression::{Compression, window_bytes};
use highwater_services::base::sharing::CallerId;
use highwater_services::prefix_limits::DiskClaim;
use tokio::time::Instant;
use uuid::Uuid;

use super::error::{ProduceError, Rejected};
use super::options::ProduceOptions;
use crate::api::records::batch::{PreparedBatch, WorkLimit, memory_needed, prepare};
use crate::api::records::record_check::BatchError;
use crate::api::records::schemas::{Validator, passes_at_once};
use crate::api::records::{decompression_budget, disk_limit};
use crate::api::request::RequestContext;
use crate::api::request::rights::Rights;

/// First version with topic ids instead of names.
const BY_ID: i16 = 13;
/// First version in which the leader adds the partition to the producer's transaction.
const ADDS_PARTITIONS: i16 = 12;
/// First version in which zstd is allowed.
const WITH_ZSTD: i16 = 7;

/// A partition as a request names it: by the name of its topic, or by the id.
pub(super) struct PartitionName<'a> {
    pub(super) name: &'a str,
    pub(super) id: Uuid,
    pub(super) partition: i32,
}

/// The replica that a produced batch goes to, with the `acks` and the transaction of the write. It stays the same
/// through all stages of the batch.
pub(super) struct Target {
    pub(super) replica: Arc<Replica<DataMachine>>,
    pub(super) acks: Acks,
    pub(super) transaction: Option<BatchTransaction>,
    /// The log start, for error responses. -1 if the replica is offline.
    log_start: i64,
}

/// The bytes of a batch as the log will store them, apart from what the data machine stamps into the header.
pub(super) struct ReadyBatch {
    pub(super) bytes: BytesMut,
    pub(super) header: BatchHeader,
    /// Positions of records whose timestamps the topic rejects.
    pub(super) bad_timestamps: Vec<i32>,
}

/// The stage that a batch has reached without slow work.
pub(super) enum Stage {
    Checked(Checked),
    Prepared(Prepared),
    Validated(Validated),
    Reserved(Reserved),
}

/// A batch whose header, CRC and size are right. Its records are not checked yet.
pub(super) struct Checked {
    target: Target,
    bytes: BytesMut,
    header: BatchHeader,
    /// The name of the topic, if it validates schemas and the batch has not passed that validation.
    schema_topic: Option<Arc<str>>,
    /// Whether an attempt has shown that the records need a thread for heavy work.
    is_heavy: bool,
}

/// A batch whose records are well formed and in their final encoding. Their schemas are not validated yet.
pub(super) struct Prepared {
    target: Target,
    records: ReadyBatch,
    /// The name of the topic, if it validates schemas.
    schema_topic: Option<Arc<str>>,
}

/// A batch whose schemas were validated, if its topic asks for that.
pub(super) struct Validated {
    pub(super) target: Target,
    pub(super) records: ReadyBatch,
    /// The reason to reject the batch, unless it is already in the log.
    pub(super) objection: Option<Box<Objection>>,
}

/// A batch that is ready to be submitted. It has either reserved its disk space within the prefix limits of its topic,
/// or carries the reason for its rejection.
pub(super) struct Reserved {
    pub(super) batch: Validated,
    pub(super) reservations: Vec<DiskReservation>,
}

/// The result of preparing a batch within a limit of work.
enum Attempt {
    Done(Prepared),
    NeedsMoreWork(Checked),
}

impl Target {
    /// Finds the replica of a partition, and checks that the client may write to it and that it leads.
    fn find(rights: &Rights<'_>, name: &PartitionName<'_>, options: &ProduceOptions) -> Result<Self, ProduceError> {
        if options.has_transactional && options.transactional_id.is_none() {
            let message = "a transactional batch requires a transactional id that the client may use".to_owned();
            return Err(ProduceError::plain(ErrorCode::TransactionalIdAuthorizationFailed, message));
        }
        if options.version >= BY_ID && name.id.is_nil() {
            return Err(ProduceError::plain(ErrorCode::UnknownTopicId, "topic id must not be all zeros".to_owned()));
        }
        let replica = rights
            .replica(Operation::Write, name.name, name.id, name.partition)
            .map_err(|code| ProduceError::plain(code, unavailable_message(name, code)))?;
        let acks = options.acks.clone()?;

        let log_start = match replica.serving() {
            Some(serving) => serving.view.log_start.0,
            // The replica will reject the batch with the reason for which it is offline.
            None if replica.is_offline() => -1,
            // A follower may hold its lock for seconds while it waits for the disk.
            None => {
                let message = "this replica does not lead".to_owned();
                return Err(ProduceError::plain(ErrorCode::NotLeaderOrFollower, message));
            }
        };
        Ok(Self { replica, acks, transaction: None, log_start })
    }

    /// Converts the error of a record check into a rejection. A lack of memory is reported as a shortage, because it
    /// does not mean that the batch is invalid.
    fn reject(self, error: BatchError) -> Rejected {
        match error {
            BatchError::Records(RecordsError::NoMemory(message)) => {
                Rejected::Shortage(self.replica, Shortage::Memory(message))
            }
            error => ProduceError::from_batch_error(error, self.log_start).into(),
        }
    }
}

impl Stage {
    /// Checks a partition's batch in a produce request, and advances it through as many stages as possible without slow
    /// work.
    pub(super) fn reached_at_once(
        rights: &Rights<'_>,
        name: &PartitionName<'_>,
        bytes: BytesMut,
        options: &ProduceOptions,
    ) -> Result<Self, Rejected> {
        let server = &rights.context.server;
        let target = Target::find(rights, name, options)?;
        let config = options.config(&target.replica);
        let checked = Checked::new(server, target, bytes, &config, options)?;

        // The name is copied only for a batch that needs slow work.
        let schema_topic = config.schemas.validates().then(|| {
            let topic = rights.image.topic_by_id(checked.target.replica.key().topic_id);
            topic.map_or(name.name, |topic| &topic.name)
        });

        // The other connections of this thread come first, once it has decompressed enough.
        let is_deferred = checked.header.compression() != Ok(Compression::None) && decompression_budget::is_over();
        let attempt = if is_deferred {
            Attempt::NeedsMoreWork(checked)
        } else {
            checked.attempt(&config, options.clock, WorkLimit::Small)?
        };
        let Prepared { target, records, .. } = match attempt {
            Attempt::Done(prepared) => prepared,
            Attempt::NeedsMoreWork(checked) => {
                return Ok(Self::Checked(Checked { schema_topic: schema_topic.map(Arc::from), ..checked }));
            }
        };

        if let Some(topic) = schema_topic
            && !passes_at_once(server, topic, &config, (&records.header, &records.bytes))
        {
            return Ok(Self::Prepared(Prepared { target, records, schema_topic: Some(topic.into()) }));
        }
        let batch = Validated { target, records, objection: None };

        if config.disk_limits.is_empty() {
            return Ok(Self::Reserved(Reserved { batch, reservations: Vec::new() }));
        }
        let claim = DiskClaim::new(rights.image, batch.target.replica.key(), &config, batch.records.bytes.len());
        match claim.reserve_at_once(server.cluster()) {
            Some(reservations) => Ok(Self::Reserved(Reserved { batch, reservations })),
            None => Ok(Self::Validated(batch)),
        }
    }
}

impl Checked {
    /// Checks the free disk space, and the header, CRC and size of a batch.
    fn new(
        server: &Server,
        mut target: Target,
        mut bytes: BytesMut,
        config: &TopicConfig,
        options: &ProduceOptions,
    ) -> Result<Self, Rejected> {
        if let Some(reason) = server.node().why_no_space(target.replica.key()) {
            return Err(Rejected::Shortage(target.replica, Shortage::Disk(reason)));
        }

        target.transaction = batch_transaction(&bytes, options)?;
        let header = validate(&bytes).map_err(|error| ProduceError::from_records_error(&error, target.log_start))?;
        bytes.truncate(header.total_bytes());
        check_against_request(&header, options, target.log_start)?;

        // Kafka checks the size before and after recompression.
        if let Some(message) = config.too_large(header.total_bytes()) {
            return Err(ProduceError::plain(ErrorCode::MessageTooLarge, message).into());
        }
        Ok(Self { target, bytes, header, schema_topic: None, is_heavy: false })
    }

    /// Prepares the records: on this thread if that is quick, and otherwise on a thread for heavy work.
    pub(super) async fn prepare(
        mut self,
        context: &RequestContext,
        options: &ProduceOptions,
    ) -> Result<Prepared, Rejected> {
        let server = &context.server;
        if !self.is_heavy {
            decompression_budget::wait().await;
            let config = options.config(&self.target.replica);
            self = match self.attempt(&config, server.clock(), WorkLimit::Small)? {
                Attempt::Done(prepared) => return Ok(prepared),
                Attempt::NeedsMoreWork(checked) => checked,
            };
        }

        let producer = context.caller_id(&self.target.replica.key().topic);
        self = match self.attempt_on_heavy_thread(server, options, producer, WorkLimit::Usual).await? {
            Attempt::Done(prepared) => return Ok(prepared),
            Attempt::NeedsMoreWork(checked) => checked,
        };

        // This may take seconds. All such batches count as one caller, so they leave half of the threads to others.
        let huge_batches = CallerId::new("", "huge batches", ());
        let attempt = self.attempt_on_heavy_thread(server, options, huge_batches, WorkLimit::Unlimited).await?;
        let Attempt::Done(prepared) = attempt else { unreachable!("no batch needs more than unlimited work") };
        Ok(prepared)
    }

    async fn attempt_on_heavy_thread(
        self,
        server: &Server,
        options: &ProduceOptions,
        caller: CallerId,
        work_limit: WorkLimit,
    ) -> Result<Attempt, Rejected> {
        let config = options.config(&self.target.replica);
        let clock = server.clock();
        let work_bytes = memory_needed(&config);
        let window_bytes = window_bytes(&self.bytes);
        let work = move || self.attempt(&config, clock, work_limit);
        let attempt = server.limits().heavy().run_with_window(caller, work_bytes, window_bytes, work).await;
        // A panic there closes the connection, as it does on this thread.
        attempt.expect("preparing the records must not panic")
    }

    /// Prepares the records, if that is possible within the limit. Without a limit, it may take seconds.
    fn attempt(self, config: &TopicConfig, clock: Clock, work_limit: WorkLimit) -> Result<Attempt, Rejected> {
        let Self { target, bytes, header, schema_topic, .. } = self;
        match prepare(bytes, header, config, clock, work_limit) {
            Ok(PreparedBatch::Ready { batch, header, bad_times }) => {
                let records = ReadyBatch { bytes: batch, header, bad_timestamps: bad_times };
                Ok(Attempt::Done(Prepared { target, records, schema_topic }))
            }
            Ok(PreparedBatch::Heavy(bytes, header)) => {
                Ok(Attempt::NeedsMoreWork(Self { target, bytes, header, schema_topic, is_heavy: true }))
            }
            Err(error) => Err(target.reject(error)),
        }
    }
}

impl Prepared {
    /// Validates the schemas of the records, if the topic asks for that.
    pub(super) async fn validate(self, validator: &mut Validator<'_>) -> Result<Validated, Rejected> {
        let Self { target, mut records, schema_topic } = self;
        let Some(topic) = schema_topic else { return Ok(Validated { target, records, objection: None }) };
        match validator.check(&topic, &target.replica.config(), records.header, &mut records.bytes).await {
            Ok(objection) => Ok(Validated { target, records, objection: objection.map(Box::new) }),
            Err(error) => Err(target.reject(error.into())),
        }
    }
}

impl Validated {
    /// Reserves disk space for the batch within the prefix limits of its topic. A batch that already has a reason for
    /// its rejection needs none.
    pub(super) async fn reserve(mut self, server: &Server, deadline: Instant) -> Reserved {
        let mut reservations = Vec::new();
        if self.objection.is_none() {
            let ReadyBatch { bytes, header, .. } = &self.records;
            match disk_limit::reserve(server, &self.target.replica, *header, bytes, deadline).await {
                Ok(reserved) => reservations = reserved,
                Err(objection) => self.objection = Some(Box::new(objection)),
            }
        }
        Reserved { batch: self, reservations }
    }
}

impl Reserved {
    pub(super) fn replica(&self) -> &Replica<DataMachine> {
        &self.batch.target.replica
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
        return Err(ProduceError::invalid_record(message, log_start));
    }
    if options.version < WITH_ZSTD && header.compression() == Ok(Compression::Zstd) {
        let message = format!("Produce version {} does not support zstd", options.version);
        return Err(ProduceError::plain(ErrorCode::UnsupportedCompressionType, message));
    }
    Ok(())
}
