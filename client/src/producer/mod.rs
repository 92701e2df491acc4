//! The producer: collects records into batches and reports the result of each record.

mod accumulator;
mod batch;
mod closing;
mod delivery;
mod encoder;
pub(crate) mod exact;
mod losses;
pub mod partitioner;
mod process;
mod record_limit;
mod request;
mod sender;
mod session;
#[cfg(test)]
mod tests;
mod transaction;

use std::cell::LazyCell;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use highwater_protocol::records::compression::Compression;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::{Notify, Semaphore, SemaphorePermit, TryAcquireError};
use tokio::time::Instant;

use crate::cluster::Client;
use crate::error::{Error, Kind, Result, no_partition};
use crate::property::{self, keys};
use crate::record::{Record, RecordMeta, RecordRef};
use accumulator::{Accumulator, BatchSettings};
pub use closing::Unacknowledged;
pub use delivery::Delivery;
pub use partitioner::Partitioner;
use sender::{ProducerShared, RequestSettings, Sender};
use session::Session;
pub use transaction::{Transaction, TransactionalProducer, TransactionalProducerBuilder};

/// Most unanswered produce requests with idempotence. Brokers remember the last five batches of a producer, so with
/// more they could not recognise a retry.
const MAX_IN_FLIGHT: usize = 5;
const IDEMPOTENCE: &str = "enable.idempotence=true";

/// The replicas that must have a record before it is acknowledged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Acks {
    /// No acknowledgement (`acks=0`): the producer does not learn whether the record arrived.
    None,
    /// The leader acknowledges the record (`acks=1`).
    Leader,
    /// The record is acknowledged once all in-sync replicas have it (`acks=all`).
    All,
}

impl Acks {
    fn property(self) -> &'static str {
        match self {
            Self::None => "acks=0",
            Self::Leader => "acks=1",
            Self::All => "acks=all",
        }
    }
}

/// Configures a [`Producer`].
///
/// ```no_run
/// # use highwater_client::*;
/// # use std::time::Duration;
/// # async fn example(client: Client) -> Result<()> {
/// let producer = client
///     .producer()
///     .default_topic("orders")
///     .compression(Compression::Zstd)
///     .compression_level(6)
///     .linger(Duration::from_millis(20))
///     .batch_bytes(512 << 10)
///     .max_buffered_bytes(16 << 20)
///     .max_block(Duration::from_secs(5))
///     .delivery_timeout(Duration::from_secs(30))
///     .build();
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct ProducerBuilder {
    client: Client,
    acks: Acks,
    /// Idempotence is on because the application has asked for it, and not by default.
    wants_idempotence: bool,
    batch_settings: BatchSettings,
    max_request_bytes: usize,
    max_buffered_bytes: usize,
    max_block: Duration,
    metadata_max_age: Duration,
    rack: Option<String>,
    is_rack_aware: bool,
    default_topic: Option<String>,
    creates_topics: bool,
}

impl Client {
    /// Configures a producer.
    pub fn producer(&self) -> ProducerBuilder {
        ProducerBuilder::new(self.clone())
    }
}

impl ProducerBuilder {
    pub(crate) fn new(client: Client) -> Self {
        Self {
            creates_topics: client.creates_topics(),
            client,
            acks: Acks::All,
            wants_idempotence: false,
            batch_settings: BatchSettings::default(),
            max_request_bytes: 1 << 20,
            max_buffered_bytes: 64 << 20,
            max_block: Duration::from_secs(60),
            metadata_max_age: Duration::from_secs(300),
            rack: None,
            is_rack_aware: false,
            default_topic: None,
        }
    }

    /// Sets the replicas that must have a record before it is acknowledged. Anything less than [`Acks::All`] disables
    /// idempotence.
    pub fn acks(mut self, acks: Acks) -> Self {
        if acks != Acks::All && std::mem::take(&mut self.wants_idempotence) {
            property::warn_of_override(IDEMPOTENCE, acks.property());
        }
        self.acks = acks;
        self.batch_settings.idempotent &= acks == Acks::All;
        self
    }

    /// Sets whether retries are free of duplicates and keep the order of records. The default is `true`. It needs
    /// [`Acks::All`].
    pub fn idempotent(mut self, idempotent: bool) -> Self {
        self.batch_settings.idempotent = idempotent;
        self.wants_idempotence = idempotent;
        if idempotent && self.acks != Acks::All {
            property::warn_of_override(self.acks.property(), IDEMPOTENCE);
            self.acks = Acks::All;
        }
        self
    }

    /// Sets how a key chooses its partition. The default is that of the Java client. Beside producers that are built on
    /// librdkafka and have its default, use [`Partitioner::ConsistentRandom`].
    pub fn partitioner(mut self, partitioner: Partitioner) -> Self {
        self.batch_settings.partitioner = partitioner;
        self
    }

    /// Sets the rack that the producer runs in. It matters only with [`Self::rack_aware`].
    pub fn rack(mut self, rack: impl Into<String>) -> Self {
        self.rack = Some(rack.into()).filter(|rack| !rack.is_empty());
        self
    }

    /// Sets whether records without a key go only to partitions whose leader is in the producer's [rack](Self::rack), as long as
    /// there are any (KIP-1123). The default is `false`. Unless all racks produce alike, the partitions then grow unevenly.
    pub fn rack_aware(mut self, is_rack_aware: bool) -> Self {
        self.is_rack_aware = is_rack_aware;
        self
    }

    /// Sets the compression of batches. The default is lz4.
    pub fn compression(mut self, compression: Compression) -> Self {
        self.batch_settings.compression = compression;
        self
    }

    /// Sets the compression level of gzip and zstd.
    pub fn compression_level(mut self, level: i32) -> Self {
        self.batch_settings.level = Some(level);
        self
    }

    /// Sets how long a batch waits for more records.
    pub fn linger(mut self, linger: Duration) -> Self {
        self.batch_settings.linger = linger;
        self
    }

    /// Sets the largest batch, in bytes before compression.
    pub fn batch_bytes(mut self, bytes: usize) -> Self {
        self.batch_settings.batch_bytes = bytes;
        self
    }

    /// Sets the largest request, which also limits the size of a record.
    pub fn max_request_bytes(mut self, bytes: usize) -> Self {
        self.max_request_bytes = bytes;
        self
    }

    /// Sets the size of the buffer for unacknowledged records.
    pub fn max_buffered_bytes(mut self, bytes: usize) -> Self {
        self.max_buffered_bytes = bytes;
        self
    }

    /// Sets how long [`Producer::enqueue`] waits for buffer space or for the topic.
    pub fn max_block(mut self, time: Duration) -> Self {
        self.max_block = time;
        self
    }

    /// Sets how often to look for added partitions.
    pub fn metadata_max_age(mut self, age: Duration) -> Self {
        self.metadata_max_age = age.max(Duration::from_millis(1));
        self
    }

    /// Sets the number of unanswered requests per broker. With idempotence it is at most 5.
    pub fn max_in_flight(mut self, requests: usize) -> Self {
        self.batch_settings.max_in_flight = requests.max(1);
        self
    }

    /// Sets the time limit from the start of a batch to its acknowledgement, including retries.
    pub fn delivery_timeout(mut self, timeout: Duration) -> Self {
        self.batch_settings.delivery_timeout = timeout;
        self
    }

    /// Sets whether the broker creates a missing topic, if it allows that. The default is `true`. Otherwise sending to
    /// it is an error, which reveals misspelt names.
    pub fn create_topics(mut self, create: bool) -> Self {
        self.creates_topics = create;
        self
    }

    /// Sets the topic for records without one.
    pub fn default_topic(mut self, topic: impl Into<String>) -> Self {
        self.default_topic = Some(topic.into());
        self
    }

    /// Returns the property names that [`ProducerBuilder::set`] accepts.
    pub fn properties() -> &'static [&'static str] {
        keys::PRODUCER
    }

    /// Sets a property by its name in Java or librdkafka.
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # async fn example(client: Client) -> Result<()> {
    /// let producer = client.producer().set("linger.ms", "20")?.set("compression.type", "zstd")?.build();
    /// # Ok(()) }
    /// ```
    pub fn set(self, key: &str, value: &str) -> Result<Self> {
        Ok(match property::javas_name(key) {
            "acks" => match value.to_ascii_lowercase().as_str() {
                "0" => self.acks(Acks::None),
                "1" => self.acks(Acks::Leader),
                "all" | "-1" => self.acks(Acks::All),
                _ => return Err(property::invalid_value(key, value, "0, 1 or all")),
            },
            "transactional.id" | "transaction.timeout.ms" => {
                let message = format!("{key} is not a property: call `transactional` and `transaction_timeout`");
                return Err(Error::new(Kind::Config, message));
            }
            "allow.auto.create.topics" => self.create_topics(property::boolean(key, value)?),
            "batch.size" => self.batch_bytes(property::number(key, value)?),
            "buffer.memory" => self.max_buffered_bytes(property::number(key, value)?),
            "client.rack" => self.rack(value),
            "compression.type" => {
                let Some(codec) = Compression::from_name(&value.to_ascii_lowercase()) else {
                    return Err(property::invalid_value(key, value, "none, gzip, snappy, lz4 or zstd"));
                };
                self.compression(codec)
            }
            "compression.level" if value == "-1" => self,
            "compression.level" => self.compression_level(property::number(key, value)?),
            // In librdkafka, 0 means no limit.
            "delivery.timeout.ms" if value == "0" => self.delivery_timeout(property::MAX_DURATION),
            "delivery.timeout.ms" => self.delivery_timeout(property::milliseconds(key, value)?),
            "enable.idempotence" => self.idempotent(property::boolean(key, value)?),
            "linger.ms" => self.linger(property::milliseconds(key, value)?),
            "max.block.ms" => self.max_block(property::milliseconds(key, value)?),
            "max.in.flight.requests.per.connection" => self.max_in_flight(property::number(key, value)?),
            "max.request.size" | "message.max.bytes" => self.max_request_bytes(property::number(key, value)?),
            "metadata.max.age.ms" => self.metadata_max_age(property::milliseconds(key, value)?),
            "partitioner" => self.partitioner(value.parse()?),
            "partitioner.rack.aware" => self.rack_aware(property::boolean(key, value)?),
            "queue.buffering.max.kbytes" => self.max_buffered_bytes(property::kibibytes(key, value)?),
            "topic.metadata.refresh.interval.ms" => self.metadata_max_age(property::refresh_interval(key, value)?),
            "retry.backoff.ms" => {
                let mut builder = self;
                builder.batch_settings.retry_backoff = property::milliseconds(key, value)?;
                builder
            }
            _ => {
                property::check_other(key, value, keys::PRODUCER)?;
                self
            }
        })
    }

    /// Makes the producer write in transactions, under this `transactional.id`. Call it after the other settings.
    pub fn transactional(mut self, id: impl Into<String>) -> TransactionalProducerBuilder {
        self.batch_settings.transactional = true;
        TransactionalProducerBuilder::new(self, id.into())
    }

    /// Starts the producer on the current Tokio runtime. It connects to brokers when there are records to send.
    pub fn build(mut self) -> Producer {
        let shared = self.prepare();
        self.start(shared, None)
    }

    /// Clamps the producer's settings to their limits, and creates its buffer.
    fn prepare(&mut self) -> Arc<ProducerShared> {
        property::limit_durations([
            &mut self.batch_settings.linger,
            &mut self.batch_settings.delivery_timeout,
            &mut self.batch_settings.retry_backoff,
            &mut self.max_block,
            &mut self.metadata_max_age,
        ]);
        let BatchSettings { idempotent, max_in_flight, linger, delivery_timeout, .. } = self.batch_settings;
        if idempotent && max_in_flight > MAX_IN_FLIGHT {
            property::warn_of_override(&format!("max.in.flight.requests.per.connection={max_in_flight}"), IDEMPOTENCE);
            self.batch_settings.max_in_flight = MAX_IN_FLIGHT;
        }
        if linger >= delivery_timeout {
            tracing::warn!(
                ?linger,
                ?delivery_timeout,
                "records can expire unsent; set linger.ms below delivery.timeout.ms"
            );
        }
        if self.is_rack_aware && self.rack.is_none() {
            tracing::warn!("partitioner.rack.aware has no effect; set client.rack");
        }
        self.max_buffered_bytes = self.max_buffered_bytes.min(Semaphore::MAX_PERMITS);
        let buffer_space = Arc::new(Semaphore::new(self.max_buffered_bytes));
        let has_hooks = !self.client.hooks().is_empty();
        Arc::new(ProducerShared {
            accumulator: Mutex::new(Accumulator::new(
                self.batch_settings.clone(),
                Arc::clone(&buffer_space),
                has_hooks,
            )),
            buffer_space,
            wake: Notify::new(),
            closing: AtomicBool::new(false),
            ended: tokio::sync::watch::Sender::new(false),
        })
    }

    fn start(self, shared: Arc<ProducerShared>, session: Option<Arc<Session>>) -> Producer {
        let requests = RequestSettings {
            acks: match self.acks {
                Acks::None => 0,
                Acks::Leader => 1,
                Acks::All => -1,
            },
            timeout_ms: i32::try_from(Duration::from_secs(30).as_millis()).unwrap_or(i32::MAX),
            max_bytes: self.max_request_bytes,
            max_in_flight: self.batch_settings.max_in_flight,
            metadata_max_age: self.metadata_max_age,
        };
        tokio::spawn(Sender::new(self.client.clone(), Arc::clone(&shared), requests, session).run());
        Producer {
            handle: Arc::new(Handle {
                client: self.client,
                shared,
                max_buffered_bytes: self.max_buffered_bytes,
                max_record_bytes: self.max_request_bytes,
                max_block: self.max_block,
                preferred_rack: if self.is_rack_aware { self.rack } else { None },
                default_topic: self.default_topic,
                creates_topics: self.creates_topics,
            }),
        }
    }
}

/// Sends records. Clones share the buffer.
///
/// Call [`Producer::close_checked`] at the end. If the last clone is dropped instead, it logs a warning about the remaining
/// records, which are sent only while the runtime lives.
///
/// ```no_run
/// # use highwater_client::*;
/// # async fn example(client: Client) -> Result<()> {
/// let producer = client.producer().build();
/// producer.send(Record::new("orders").key("42").value("paid")).await?;
/// producer.close_checked(std::time::Duration::from_secs(10)).await?;
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
pub struct Producer {
    handle: Arc<Handle>,
}

#[derive(Debug)]
struct Handle {
    client: Client,
    shared: Arc<ProducerShared>,
    max_buffered_bytes: usize,
    max_record_bytes: usize,
    max_block: Duration,
    /// The rack whose leaders get the records without a key.
    preferred_rack: Option<String>,
    default_topic: Option<String>,
    creates_topics: bool,
}

/// Why [`Producer::try_enqueue`] did not accept a record.
///
/// ```no_run
/// # use highwater_client::*;
/// # async fn example(producer: Producer, record: Record) -> Result<()> {
/// let delivery = match producer.try_enqueue(record) {
///     Ok(delivery) => delivery,
///     Err(TryEnqueue::Full(record) | TryEnqueue::Unknown(record)) => producer.enqueue(*record).await?,
///     Err(TryEnqueue::Refused(error)) => return Err(error),
/// };
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
pub enum TryEnqueue {
    /// The buffer is full. Contains the record.
    Full(Box<Record>),
    /// The topic is not known yet; [`Producer::enqueue`] looks it up. Contains the record.
    Unknown(Box<Record>),
    /// The record is invalid, or the producer is closed.
    Refused(Error),
}

/// Why a record cannot be added without waiting.
enum Obstacle {
    UnknownTopic,
    /// The metadata lacks the record's partition. Holds the error for a caller that cannot wait for newer metadata.
    UnknownPartition(Error),
    Full,
}

impl Producer {
    /// Sends a record and waits for its acknowledgement.
    pub async fn send(&self, record: Record) -> Result<RecordMeta> {
        self.enqueue(record).await?.await
    }

    /// Adds a record to the buffer, and waits only for buffer space.
    ///
    /// Records of a partition are written in the order of these calls. The record is sent even if the returned
    /// [`Delivery`] is dropped; pass it to `drop` to avoid the compiler's warning.
    pub async fn enqueue(&self, record: Record) -> Result<Delivery> {
        self.enqueue_ref(record.borrowed()).await
    }

    /// Like [`Producer::enqueue`], for a record that borrows its bytes. This is the fastest way to send: it copies the
    /// bytes into their batch, and allocates nothing.
    ///
    /// ```no_run
    /// # async fn example(producer: highwater_client::Producer, text: String) -> highwater_client::Result<()> {
    /// use highwater_client::RecordRef;
    ///
    /// let mut deliveries = Vec::new();
    /// for line in text.lines() {
    ///     deliveries.push(producer.enqueue_ref(RecordRef::new("lines").value(line)).await?);
    /// }
    /// for delivery in deliveries {
    ///     delivery.await?;
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn enqueue_ref(&self, mut record: RecordRef<'_>) -> Result<Delivery> {
        // Otherwise a loop around this would keep the sender from its thread until the buffer is full.
        tokio::task::coop::consume_budget().await;
        record.topic = self.topic_of(record.topic)?;
        #[cfg(any(test, feature = "opentelemetry"))]
        let headers = crate::trace::with_current_span(record.headers);
        #[cfg(any(test, feature = "opentelemetry"))]
        let record = RecordRef { headers: headers.as_deref().unwrap_or(record.headers), ..record };

        match self.try_push(&record)? {
            Ok(delivery) => Ok(delivery),
            // In a box, so that the future of each record stays small.
            Err(_) => Box::pin(self.wait_and_push(&record)).await,
        }
    }

    /// Adds a record to the buffer without waiting. Until the client has looked up the topic, as [`Producer::enqueue`]
    /// does, it returns [`TryEnqueue::Unknown`]. Unlike `enqueue`, it refuses a partition that was added after the last metadata.
    pub fn try_enqueue(&self, mut record: Record) -> std::result::Result<Delivery, TryEnqueue> {
        if record.topic.is_empty() {
            record.topic = self.topic_of("").map_err(TryEnqueue::Refused)?.to_owned();
        }
        #[cfg(any(test, feature = "opentelemetry"))]
        if let Some(headers) = crate::trace::with_current_span(&record.headers) {
            record.headers = headers;
        }
        self.try_push(&record.borrowed()).map_err(TryEnqueue::Refused)?.map_err(|obstacle| match obstacle {
            Obstacle::UnknownTopic => TryEnqueue::Unknown(Box::new(record)),
            Obstacle::UnknownPartition(error) => TryEnqueue::Refused(error),
            Obstacle::Full => TryEnqueue::Full(Box::new(record)),
        })
    }

    /// Sends a record with a null value, which deletes the key from a compacted topic.
    pub async fn tombstone(&self, topic: impl Into<String>, key: impl Into<bytes::Bytes>) -> Result<RecordMeta> {
        self.send(Record::new(topic).key(key)).await
    }

    /// Returns the topic that a record names, or the default topic.
    #[inline]
    fn topic_of<'a>(&'a self, named: &'a str) -> Result<&'a str> {
        if !named.is_empty() {
            return Ok(named);
        }
        match &self.handle.default_topic {
            Some(topic) => Ok(topic),
            None => Err(Error::new(Kind::Config, "the record names no topic, and the producer has no default topic")),
        }
    }

    fn checked_size(&self, record: &RecordRef<'_>) -> Result<u32> {
        let size = record.size();
        let limit = self.handle.max_record_bytes.min(self.handle.max_buffered_bytes);
        if size <= limit
            && let Ok(size) = u32::try_from(size)
        {
            return Ok(size);
        }

        let setting = if limit < self.handle.max_record_bytes { "buffer.memory" } else { "max.request.size" };
        let message = format!("the record has {size} bytes, but {setting} allows {limit}: raise that setting");
        Err(Error::new(Kind::Config, message))
    }

    fn try_push(&self, record: &RecordRef<'_>) -> Result<std::result::Result<Delivery, Obstacle>> {
        let Handle { client, shared, .. } = &*self.handle;
        let size = self.checked_size(record)?;
        let now_ms = now_ms();

        let mut accumulator = shared.accumulator.lock();
        let partitions = accumulator
            .partition_count(record.topic, client.metadata_version(), || client.cached_partition_count(record.topic));
        let Some(partitions) = partitions else { return Ok(Err(Obstacle::UnknownTopic)) };
        if let Some(partition) = record.partition.filter(|partition| *partition >= partitions) {
            let error = no_partition(record.topic, usize::try_from(partitions).unwrap_or_default(), partition);
            return Ok(Err(Obstacle::UnknownPartition(error)));
        }
        match shared.buffer_space.try_acquire_many(size) {
            Ok(permit) => self.push(accumulator, record, partitions, now_ms, permit).map(Ok),
            Err(TryAcquireError::NoPermits) => Ok(Err(Obstacle::Full)),
            Err(TryAcquireError::Closed) => Err(closed()),
        }
    }

    async fn wait_and_push(&self, record: &RecordRef<'_>) -> Result<Delivery> {
        let Handle { shared, max_block, max_buffered_bytes, .. } = &*self.handle;
        let size = self.checked_size(record)?;
        let partitions = self.wait_for_partitions(record).await?;
        // No record fits until some batches are sent, so do not let them linger.
        if shared.buffer_space.available_permits() < size as usize && shared.accumulator.lock().hurry() {
            shared.wake.notify_one();
        }
        match tokio::time::timeout(*max_block, shared.buffer_space.acquire_many(size)).await {
            Ok(Ok(permit)) => self.push(shared.accumulator.lock(), record, partitions, now_ms(), permit),
            Ok(Err(_)) => Err(closed()),
            Err(_) => Err(Error::new(
                Kind::TimedOut,
                format!(
                    "no buffer space for {size} bytes within {max_block:?}: all {max_buffered_bytes} bytes hold \
                     unacknowledged records"
                ),
            )),
        }
    }

    /// Returns the number of partitions, once the metadata has the record's topic, and its partition if it names one.
    async fn wait_for_partitions(&self, record: &RecordRef<'_>) -> Result<i32> {
        let Handle { client, creates_topics, max_block, .. } = &*self.handle;
        let partition = record.partition.unwrap_or(0);
        if let Some(count) = client.cached_partition_count(record.topic).filter(|count| partition < *count) {
            return Ok(count);
        }
        let known = client.topic(record.topic, *creates_topics, *max_block).await?;
        let Ok(topic) = tokio::time::timeout(*max_block, client.topic_with_partition(known, partition)).await else {
            let message = format!("no broker said within {max_block:?} whether {}-{partition} exists", record.topic);
            return Err(Error::new(Kind::TimedOut, message));
        };
        Ok(i32::try_from(topic?.partitions.len()).unwrap_or(i32::MAX))
    }

    #[inline]
    fn push(
        &self,
        mut accumulator: MutexGuard<'_, Accumulator>,
        record: &RecordRef<'_>,
        partitions: i32,
        now_ms: i64,
        permit: SemaphorePermit<'_>,
    ) -> Result<Delivery> {
        let Handle { client, preferred_rack, .. } = &*self.handle;
        // Few records need this: those that move on to the next partition.
        let led_in_rack = LazyCell::new(|| match preferred_rack {
            Some(rack) => client.partitions_led_in(record.topic, rack),
            None => Vec::new(),
        });
        let is_suitable = |partition: i32| {
            if led_in_rack.is_empty() {
                client.leader(record.topic, partition).is_some()
            } else {
                led_in_rack.binary_search(&partition).is_ok()
            }
        };
        let (delivery, must_wake) = accumulator.push(record, partitions, is_suitable, (Instant::now, now_ms))?;
        drop(accumulator);
        permit.forget();
        if must_wake {
            self.handle.shared.wake.notify_one();
        }
        Ok(delivery)
    }
}

fn now_ms() -> i64 {
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since_epoch.as_millis()).unwrap_or(i64::MAX)
}

fn closed() -> Error {
    Error::new(Kind::Closed, "the producer is closed")
}
