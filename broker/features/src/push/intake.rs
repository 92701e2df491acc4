//! Takes records from a queue, and reads them again when their bytes were not kept.

use std::sync::Arc;

use bytes::Bytes;
use highwater_core::config::topic::TopicConfig;
use highwater_core::controller::subscriptions::Order;
use highwater_core::queue::{Holder, KeyHash, Limits, LockId, LockTime, LockedRange, MAX_HEADERS, Mode, QueueError};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::queue::deliver_at;
use highwater_protocol::records::batch::{Batch, RecordsError};
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_protocol::records::stream::RecordStream;
use highwater_services::base::limits::READ_BYTES;
use highwater_services::queue::{self, Queue};

use super::limits::{PUSH_KEPT_BYTES, PUSH_QUOTA_CHECK, PUSH_READ_BYTES, PUSH_SHARED_BATCH_BYTES};
use super::payload::Payload;
use super::plan::{CLIENT_ID, Plan};
use super::service::Push;
use crate::record_schemas::limits::DECODING_BYTES;
use crate::record_schemas::{Decoder, SchemaIds, reserve_for_json};

/// The queue of one partition of a push subscription, with the identity under which a delivery task locks its records.
#[derive(Clone, Copy)]
pub(super) struct HeldQueue<'a> {
    pub(super) push: &'a Arc<Push>,
    pub(super) plan: &'a Arc<Plan>,
    pub(super) partition: i32,
    pub(super) queue: &'a Queue,
    pub(super) holder: Holder,
}

/// Records that were just locked.
pub(super) struct TakenRecords {
    pub(super) lock: LockId,
    pub(super) ranges: Vec<LockedRange>,
    /// The record at each offset of `ranges`, in order.
    pub(super) records: Vec<ReadRecord>,
}

/// The result of reading one offset of the log for a push subscription.
pub(super) enum ReadRecord {
    Record {
        lane: usize,
        key: Option<KeyHash>,
        timestamp: i64,
        bytes: usize,
        payload: Option<Payload>,
    },
    /// A record that names a schema and does not decode, whatever the filter is.
    Undecoded {
        lane: usize,
        key: Option<KeyHash>,
        timestamp: i64,
        why: String,
    },
    /// A record that the filter does not match.
    Filtered,
    /// A batch that its producer has not encoded correctly, and what is wrong with it.
    Unreadable(String),
    /// Compaction or retention has removed the record.
    Gone,
}

impl HeldQueue<'_> {
    /// Waits for records, and locks at most `max_records`. While it waits, it has no timer and uses little memory.
    pub(super) async fn take(self, max_records: usize) -> Result<TakenRecords, QueueError> {
        loop {
            self.queue.wait().await?;
            if let Some(intake) = Box::pin(self.take_available(max_records)).await? {
                return Ok(intake);
            }
        }
    }

    async fn take_available(self, max_records: usize) -> Result<Option<TakenRecords>, QueueError> {
        let max_bytes = self.wait_for_quota().await;
        let _memory = self.plan.resources.reading.take(self.plan.caller_id, PUSH_READ_BYTES + PUSH_KEPT_BYTES).await;

        let limits =
            Limits { max_records, max_bytes, mode: Mode::Driver, lock: LockTime::Unlimited, has_others: false };
        let queue::Found::Records(taken) = self.queue.take(self.holder, limits, true).await? else { return Ok(None) };
        if !self.plan.is_in_force(self.push) {
            return Err(QueueError::new(
                ErrorCode::InvalidRecordState,
                "the subscription or its permissions have changed",
            ));
        }

        let offsets: Vec<i64> = taken.ranges.iter().flat_map(|range| range.first..=range.last).collect();
        let count = offsets.len();
        self.plan.charge(self.push, taken.records.len());
        let mut records = self.decode(taken.records, offsets, PUSH_KEPT_BYTES).await?;
        records.resize_with(count, || ReadRecord::Gone);
        Ok(Some(TakenRecords { lock: taken.lock, ranges: taken.ranges, records }))
    }

    /// Waits until the subscription's owner is within its consumer quota. Returns how many bytes to read next, which is
    /// at most one second of the quota.
    async fn wait_for_quota(self) -> usize {
        loop {
            match self.plan.charge(self.push, 0) {
                None => return PUSH_READ_BYTES,
                // The conversion keeps to the limits of the type.
                Some((wait, rate)) if wait.is_zero() => return (rate as usize).clamp(1, PUSH_READ_BYTES),
                // The quota may be raised meanwhile.
                Some((wait, _)) => tokio::time::sleep(wait.min(PUSH_QUOTA_CHECK)).await,
            }
        }
    }

    /// Reads records that are locked already. Returns one result for each of the offsets, which are in ascending order.
    pub(super) async fn read_again(self, offsets: &[i64]) -> Result<Vec<ReadRecord>, QueueError> {
        let mut records = Vec::with_capacity(offsets.len());
        while records.len() < offsets.len() {
            let rest = &offsets[records.len()..];
            let batches = self.queue.read(rest[0]..=rest[rest.len() - 1], PUSH_READ_BYTES).await?;
            let decoded = self.decode(batches, rest.to_vec(), usize::MAX).await?;
            if decoded.is_empty() {
                records.resize_with(offsets.len(), || ReadRecord::Gone);
            }
            records.extend(decoded);
        }
        Ok(records)
    }

    /// Decodes the records at `offsets` from the batches in `bytes`, keeping about `keep_bytes` of their payloads. The
    /// work runs outside the threads that serve sockets, unless it is too small to be worth the handoff.
    async fn decode(self, bytes: Bytes, offsets: Vec<i64>, keep_bytes: usize) -> Result<Vec<ReadRecord>, QueueError> {
        let is_small = bytes.len() <= READ_BYTES;
        let batches = Batch::all(bytes).map_err(|error| failed(&error.to_string()))?;
        let is_light =
            is_small && batches.iter().all(|batch| matches!(batch.header.compression(), Ok(Compression::None)));

        let config = self.queue.config();
        let mut search = RecordSearch {
            plan: Arc::clone(self.plan),
            partition: self.partition,
            limit: config.max_decompressed_bytes.min(PUSH_SHARED_BATCH_BYTES),
            config,
            batches,
            offsets,
            keep_bytes,
            decoder: None,
            slice_end: 0,
            results: Vec::new(),
        };
        if self.plan.settings.decodes {
            let ids;
            (ids, search) = self.run(is_light, search, |search| search.schema_ids()).await?;
            search.decoder = Some(self.find_schemas(ids).await?);
        }
        loop {
            let is_done;
            (is_done, search) = self.run(is_light && search.decoder.is_none(), search, RecordSearch::run).await?;
            if is_done {
                return Ok(search.results);
            }
        }
    }

    /// Runs one step of a record search, on the decoding threads unless `is_light`. A batch that is too large is
    /// retried once memory is reserved for it, so that large batches are read one at a time.
    async fn run<T: Send + 'static>(
        self,
        is_light: bool,
        mut search: RecordSearch,
        step: fn(&mut RecordSearch) -> Result<T, RecordsError>,
    ) -> Result<(T, RecordSearch), QueueError> {
        loop {
            let memory = if search.limit > PUSH_SHARED_BATCH_BYTES { search.limit } else { 0 };
            let work = move || (step(&mut search), search);
            let result;
            (result, search) = if is_light {
                work()
            } else {
                let done = self.plan.resources.decoding.run(self.plan.caller_id, memory, work).await;
                done.ok_or_else(|| failed("see the node's log"))?
            };

            match result {
                Ok(value) => return Ok((value, search)),
                Err(RecordsError::TooLarge(_)) => search.limit = search.config.max_decompressed_bytes,
                // The task tries again, and no attempt is counted.
                Err(error) => return Err(QueueError::new(ErrorCode::KafkaStorageError, error.to_string())),
            }
        }
    }

    /// Returns a decoder for these schemas. Fails without a controller, or if the subscription's owner may not read a
    /// schema. The delivery task then retries, and no delivery attempt is counted.
    async fn find_schemas(self, ids: SchemaIds) -> Result<Decoder, QueueError> {
        let why = match Decoder::new(&self.push.schema_sources, &self.plan.owner, CLIENT_ID, ids).await {
            Err(error) => format!("cannot look up a schema: {}", error.message),
            Ok(decoder) => match decoder.denial() {
                Some(denial) => format!("its owner may not read a schema: {}", denial.message),
                None => return Ok(decoder),
            },
        };
        self.plan.delivery.set_error(self.partition, &why, self.push.cluster.clock().wall.0);
        Err(QueueError::new(ErrorCode::InvalidRecordState, why))
    }
}

fn failed(why: &str) -> QueueError {
    QueueError::new(ErrorCode::KafkaStorageError, format!("cannot decode records: {why}"))
}

/// The state of a search that extracts the records at given offsets from fetched batches, in ascending order.
struct RecordSearch {
    plan: Arc<Plan>,
    partition: i32,
    config: Arc<TopicConfig>,
    /// The size limit for a decompressed batch. It is raised to the topic's limit if a batch needs more.
    limit: usize,
    batches: Vec<Batch>,
    offsets: Vec<i64>,
    /// How many more bytes of payloads to keep. Once that is used up, only the size of further records is kept.
    keep_bytes: usize,
    decoder: Option<Decoder>,
    /// The count of decoded bytes at which the search yields its thread to other subscriptions.
    slice_end: usize,
    /// The results so far, one for each of the first entries of `offsets`.
    results: Vec<ReadRecord>,
}

impl RecordSearch {
    /// Returns the schema ids of the records that [`Self::run`] will find. Unreadable batches are skipped here, because
    /// that method reports them.
    fn schema_ids(&self) -> Result<SchemaIds, RecordsError> {
        let mut ids = SchemaIds::default();
        for batch in &self.batches {
            let first = self.offsets.partition_point(|offset| *offset < batch.header.base_offset);
            let end = self.offsets.partition_point(|offset| *offset < batch.header.next_offset().0);
            if first < end
                && let Err(error) = self.add_schema_ids(batch, &self.offsets[first..end], &mut ids)
                && self.may_pass(&error)
            {
                return Err(error);
            }
        }
        Ok(ids)
    }

    fn add_schema_ids(&self, batch: &Batch, mut offsets: &[i64], ids: &mut SchemaIds) -> Result<(), RecordsError> {
        let payload = batch.payload();
        let mut stream = self.stream(batch, &payload)?;
        while !offsets.is_empty()
            && let Some(outline) = stream.advance()?
        {
            if let Ok(position) = offsets.binary_search(&outline.offset) {
                ids.add(&self.plan.topic, &stream.record(outline)?);
                offsets = &offsets[position + 1..];
            }
        }
        Ok(())
    }

    /// Whether an error is caused by a lack of memory or by a limit that can still be raised, and so does not mean that
    /// the records are bad.
    fn may_pass(&self, error: &RecordsError) -> bool {
        match error {
            RecordsError::TooLarge(_) => self.limit < self.config.max_decompressed_bytes,
            error => matches!(error, RecordsError::NoMemory(_)),
        }
    }

    /// Extracts records until it has decoded `DECODING_BYTES` and has to yield its thread. Returns whether all offsets
    /// up to the end of the batches have results.
    fn run(&mut self) -> Result<bool, RecordsError> {
        self.slice_end = self.json_bytes() + DECODING_BYTES;
        for batch in self.batches.clone() {
            let first = batch.header.base_offset;
            let end = batch.header.next_offset().0;
            self.fill_below(first, || ReadRecord::Gone);
            if self.next_offset().is_none_or(|offset| offset >= end) {
                continue;
            }
            // Only compaction leaves holes. In a full batch, a missing record is its producer's mistake.
            let is_full = end - first == i64::from(batch.header.count);
            let missing =
                || if is_full { ReadRecord::Unreadable("its offset is wrong".to_owned()) } else { ReadRecord::Gone };
            match self.add_batch(&batch, missing) {
                Ok(()) if self.json_bytes() >= self.slice_end => return Ok(false),
                Ok(()) => self.fill_below(end, missing),
                Err(error) if self.may_pass(&error) => return Err(error),
                Err(error) => self.fill_below(end, || ReadRecord::Unreadable(error.to_string())),
            }
        }
        Ok(true)
    }

    fn add_batch(&mut self, batch: &Batch, missing: impl Fn() -> ReadRecord) -> Result<(), RecordsError> {
        let end = batch.header.next_offset().0;
        let payload = batch.payload();
        let mut stream = self.stream(batch, &payload)?;
        while let Some(outline) = stream.advance()? {
            if outline.offset < end {
                self.fill_below(outline.offset, &missing);
            }

            let Some(offset) = self.next_offset() else { break };
            if offset >= end || self.json_bytes() >= self.slice_end {
                break;
            }
            if offset == outline.offset {
                let record = stream.record(outline)?;
                let _memory = reserve_for_json(&record, usize::MAX)?;
                self.add(record);
            }
        }
        Ok(())
    }

    fn add(&mut self, record: Record) {
        // The age of a delayed record counts from when it is due.
        let due = if self.config.delays_delivery { deliver_at(&record.headers).unwrap_or(None) } else { None };
        let timestamp = record.timestamp.max(due.unwrap_or(i64::MIN));
        let key = self.hash_of_key(&record);
        let lane = self.lane_of(key, record.offset);
        let decoded = match &mut self.decoder {
            Some(decoder) => decoder.decode(&self.plan.topic, record),
            None => record.into(),
        };
        if let Some(why) = decoded.failure() {
            return self.results.push(ReadRecord::Undecoded { lane, key, timestamp, why: why.to_owned() });
        }
        if !self.plan.filter.matches(&decoded.record) {
            return self.results.push(ReadRecord::Filtered);
        }

        let payload = Payload::of(&self.plan, self.partition, &decoded);
        let bytes = payload.bytes();
        let is_kept = self.keep_bytes > 0;
        self.keep_bytes = self.keep_bytes.saturating_sub(bytes);
        self.results.push(ReadRecord::Record { lane, key, timestamp, bytes, payload: is_kept.then_some(payload) });
    }

    fn stream<'a>(&self, batch: &Batch, payload: &'a [u8]) -> Result<RecordStream<'a>, RecordsError> {
        Ok(RecordStream::new(&batch.header, payload, self.limit)?.with_header_limit(MAX_HEADERS))
    }

    fn json_bytes(&self) -> usize {
        self.decoder.as_ref().map_or(0, Decoder::json_bytes)
    }

    /// Returns the hash of a record's key, or `None` if the record has no key or the subscription does not order by
    /// key.
    fn hash_of_key(&self, record: &Record) -> Option<KeyHash> {
        if self.plan.settings.order != Order::Key {
            return None;
        }
        record.key.as_deref().map(KeyHash::of)
    }

    fn lane_of(&self, key: Option<KeyHash>, offset: i64) -> usize {
        let settings = &self.plan.settings;
        if settings.order != Order::Key {
            return 0;
        }
        // Records without a key have no order. Neighbours stay together, so that batches are full.
        let number = key.map_or(offset.unsigned_abs() / settings.max_records as u64, |key| key.0);
        usize::try_from(number % settings.lanes as u64).expect("there are few lanes")
    }

    fn next_offset(&self) -> Option<i64> {
        self.offsets.get(self.results.len()).copied()
    }

    fn fill_below(&mut self, below: i64, result: impl Fn() -> ReadRecord) {
        while self.next_offset().is_some_and(|offset| offset < below) {
            self.results.push(result());
        }
    }
}
