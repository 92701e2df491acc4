//! Looks up offsets and fetches batches for one request: from the leaders, or from this node's replicas.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use highwater_client::Client;
use highwater_client::internal::{AbortedTransactions, BrokerConnection};
use highwater_common::json::api::Failure;
use highwater_common::position::Position;
use highwater_core::controller::image::Topic;
use highwater_core::controller::security::quotas::QuotaKey;
use highwater_kafka::server::limits::MEMORY_WAIT;
use highwater_node::{FetchWaiter, Partition};
use highwater_protocol::acl::{Operation, ResourceType};
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{Offset, Timestamp};
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::fetch_response::{AbortedTransaction, PartitionData};
use highwater_protocol::message::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use highwater_protocol::message::{FetchRequest, ListOffsetsRequest, Request};
use highwater_protocol::records::batch::Batch;
use highwater_protocol::records::memory::UNRESERVED_BYTES;
use highwater_protocol::wire::Payload;
use highwater_services::base::memory::{Reservation, reserve_within};
use highwater_services::base::traffic::{Direction, Volume};
use highwater_services::read;
use highwater_storage::reader::Isolation;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::find_topic;
use crate::http::caller::{CLIENT_ID, Caller};
use crate::http::error::HttpError;
use crate::http::extract::Query;
use crate::http::limits::{HTTP_BUCKET_WAIT, HTTP_CHUNK_BYTES, HTTP_LEADER_RETRY, HTTP_LEADER_WAIT};
use crate::http::ticket::ReadingCaller;

pub(super) const PARAMETERS: &[&str] = &["isolation", "ticket"];

/// The Fetch version to use: the newest one that names topics instead of using ids. `LIST_OFFSETS` is the first version
/// of ListOffsets that supports tiered storage.
const FETCH: i16 = 12;
const LIST_OFFSETS: i16 = 8;
/// Special timestamps in ListOffsets.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

/// A partition that the caller may read.
#[derive(Clone)]
pub(super) struct TopicPartition {
    pub(super) topic: Arc<Topic>,
    pub(super) index: i32,
}

impl TopicPartition {
    /// Returns the partitions of a topic with these numbers, or all of them if no number is given. Each item of
    /// `numbers` may be a comma-separated list.
    pub(super) fn select<'a>(
        topic: &Arc<Topic>,
        numbers: impl Iterator<Item = &'a str>,
    ) -> Result<Vec<Self>, HttpError> {
        let count = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
        let mut indexes = BTreeSet::new();
        for number in comma_separated(numbers) {
            let Some(index) = number.parse().ok().filter(|index| (0..count).contains(index)) else {
                let message = format!("topic {} has no partition {number}: write 0 to {}", topic.name, count - 1);
                return Err(HttpError::new(ErrorCode::UnknownTopicOrPartition, message));
            };
            indexes.insert(index);
        }

        if indexes.is_empty() {
            indexes.extend(0..count);
        }
        Ok(indexes.into_iter().map(|index| Self { topic: Arc::clone(topic), index }).collect())
    }

    /// Returns the data of the event that reports an error of this partition.
    pub(super) fn failure(&self, error: &HttpError) -> Failure {
        Failure { error: error.body(), topic: Some(self.topic.name.clone()), partition: Some(self.index) }
    }

    fn error(&self, code: ErrorCode) -> HttpError {
        HttpError::new(code, format!("{self}: {code}"))
    }

    fn check(&self, code: i16) -> Result<(), HttpError> {
        if code == 0 { Ok(()) } else { Err(self.error(ErrorCode::from_number(code))) }
    }
}

impl fmt::Display for TopicPartition {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(to, "{}-{}", self.topic.name, self.index)
    }
}

/// A requested position in a partition, resolved to an offset that may be outside the log.
pub(super) struct LocatedOffset {
    pub(super) offset: i64,
    /// The offsets of the partition that may be read.
    pub(super) log: Range<i64>,
}

impl LocatedOffset {
    /// Resolves a position to an offset. If the position is a time, `at_time` is the offset that the search for that
    /// time has found.
    fn new(position: Position, log: Range<i64>, at_time: Option<i64>) -> Self {
        let log = log.start..log.end.max(log.start);
        let offset = position.offset_in(&log, at_time);
        Self { offset, log }
    }
}

/// Consecutive batches whose CRCs are correct, without markers and without the aborted ones that the reader does not want.
#[derive(Clone)]
pub(super) struct Chunk {
    pub(super) batches: Vec<Batch>,
    /// The offsets that the chunk covers, including those of batches that were left out.
    pub(super) offsets: Range<i64>,
    /// The size of the chunk's batches in the log.
    pub(super) bytes: usize,
    /// The offset after the last record of the partition that may be read.
    pub(super) end: i64,
}

impl Chunk {
    fn new(mut batches: Vec<Batch>, aborted: Vec<AbortedTransaction>, from: i64, end: i64) -> Self {
        let first = batches.first().map_or(from, |batch| batch.header.base_offset.min(from));
        let next = batches.last().map_or(end.max(from), |batch| batch.header.next_offset().0);
        let bytes = batches.iter().map(|batch| batch.bytes.len()).sum();
        let mut aborted = AbortedTransactions::new(aborted);
        batches.retain(|batch| !aborted.skips(batch));
        Self { batches, offsets: first..next, bytes, end }
    }
}

/// Looks up offsets and fetches records for one HTTP request, with its caller's permissions.
pub(super) struct RecordReader {
    pub(super) caller: Caller,
    /// The topics that the caller's ticket allows, if it has authenticated with a ticket.
    ticket: Option<Vec<String>>,
    reads_committed: bool,
    client: Client,
    connections: Mutex<BTreeMap<FetchLane, Arc<BrokerConnection>>>,
}

/// Identifies one of a reader's two connections to a leader: one for long-polling fetches, and one for all other
/// requests.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FetchLane {
    pub(super) leader: i32,
    /// Whether this connection's fetches wait for new records, which blocks later requests on it.
    pub(super) waits: bool,
}

impl RecordReader {
    pub(super) async fn new(ReadingCaller { caller, topics }: ReadingCaller, query: &Query) -> Result<Self, HttpError> {
        let levels = [("read_committed", true), ("read_uncommitted", false)];
        let reads_committed = query.choose("isolation", &levels)?.unwrap_or(true);
        let client = caller.client().await?;
        Ok(Self { caller, ticket: topics, reads_committed, client, connections: Mutex::default() })
    }

    /// Finds a topic that the caller may read.
    pub(super) fn topic(&self, name: &str) -> Result<Arc<Topic>, HttpError> {
        if self.ticket.as_ref().is_some_and(|topics| !topics.iter().any(|topic| topic == name)) {
            let message = format!("the ticket does not name topic {name}");
            return Err(HttpError::new(ErrorCode::TopicAuthorizationFailed, message));
        }
        find_topic(&self.caller, ApiKey::Fetch, Operation::Read, name)
    }

    pub(super) fn leader(&self, partition: &TopicPartition) -> Result<i32, HttpError> {
        let node = self.caller.server.node();
        let leader = node.leader(partition.topic.id, partition.index).map(|leader| leader.node_id);
        leader.filter(|leader| node.is_alive(*leader)).ok_or_else(|| {
            let message = format!("{partition} has no leader: `highwater cluster health` says why");
            HttpError::new(ErrorCode::LeaderNotAvailable, message)
        })
    }

    /// Asks the leaders where a position is in each partition. Tries again for some time while a leader is missing.
    pub(super) async fn locate(
        &self,
        partitions: &[TopicPartition],
        position: Position,
        retry_time: Duration,
    ) -> Vec<Result<LocatedOffset, HttpError>> {
        let deadline = Instant::now() + retry_time;
        let mut outcomes: Vec<_> =
            partitions.iter().map(|partition| Err(partition.error(ErrorCode::LeaderNotAvailable))).collect();
        loop {
            let mut by_leader: BTreeMap<i32, Vec<usize>> = BTreeMap::new();
            for (at, outcome) in outcomes.iter_mut().enumerate() {
                if !is_retriable(outcome) {
                    continue;
                }
                match self.leader(&partitions[at]) {
                    Ok(leader) => by_leader.entry(leader).or_default().push(at),
                    Err(error) => *outcome = Err(error),
                }
            }

            let requests = by_leader.into_iter().map(|(leader, indexes)| async move {
                let led: Vec<_> = indexes.iter().map(|at| partitions[*at].clone()).collect();
                let located = self.locate_at(leader, &led, position).await;
                indexes.into_iter().zip(located)
            });
            for (at, outcome) in join_all(requests).await.into_iter().flatten() {
                outcomes[at] = outcome;
            }

            if !outcomes.iter().any(is_retriable) || Instant::now() >= deadline {
                return outcomes;
            }
            sleep(HTTP_LEADER_RETRY).await;
        }
    }

    async fn locate_at(
        &self,
        leader: i32,
        led: &[TopicPartition],
        position: Position,
    ) -> Vec<Result<LocatedOffset, HttpError>> {
        let starts = self.list_offsets(leader, led, EARLIEST).await;
        let ends = self.list_offsets(leader, led, LATEST).await;
        let at_times = match position {
            Position::Time(time) => self.list_offsets(leader, led, time).await,
            _ => Vec::new(),
        };

        let mut at_times = at_times.into_iter();
        let located = starts.into_iter().zip(ends).map(|(start, end)| {
            let at_time = at_times.next().transpose()?;
            Ok(LocatedOffset::new(position, start?..end?, at_time))
        });
        located.collect()
    }

    async fn list_offsets(&self, leader: i32, led: &[TopicPartition], timestamp: i64) -> Vec<Result<i64, HttpError>> {
        let mut topics = Vec::new();
        for partition in led {
            let lookup = ListOffsetsPartition { partition_index: partition.index, timestamp, ..Default::default() };
            topics.push(ListOffsetsTopic { name: partition.topic.name.clone(), partitions: vec![lookup] });
        }
        let isolation_level = i8::from(self.reads_committed);
        let request = ListOffsetsRequest { replica_id: -1, isolation_level, topics, ..Default::default() };
        let response = match self.call(FetchLane { leader, waits: false }, &request, LIST_OFFSETS).await {
            Ok(response) => response,
            Err(error) => return vec![Err(error); led.len()],
        };

        let mut answers = BTreeMap::new();
        for topic in &response.topics {
            for answer in &topic.partitions {
                answers.insert((&topic.name, answer.partition_index), answer);
            }
        }

        let mut offsets = Vec::new();
        for partition in led {
            offsets.push(match answers.get(&(&partition.topic.name, partition.index)) {
                Some(answer) => partition.check(answer.error_code).map(|()| answer.offset),
                None => Err(partition.error(ErrorCode::UnknownServerError)),
            });
        }
        offsets
    }

    /// Fetches from partitions with the same leader, each from an offset. Waits for some time if none of them has records.
    pub(super) async fn fetch(
        &self,
        leader: i32,
        fetch_offsets: &[(TopicPartition, i64)],
        wait: Duration,
    ) -> Vec<Result<Chunk, HttpError>> {
        let lane = FetchLane { leader, waits: !wait.is_zero() };
        let request = self.fetch_request(fetch_offsets, wait);
        let response = loop {
            match self.call(lane, &request, FETCH).await {
                // The caller is over its quota. The leader reads the next request when that has passed.
                Ok(response) if response.responses.is_empty() && response.throttle_time_ms > 0 => {}
                Ok(response) => break response,
                Err(error) => return fetch_offsets.iter().map(|_| Err(error.clone())).collect(),
            }
        };

        let mut answers = BTreeMap::new();
        for topic in response.responses {
            for answer in topic.partitions {
                answers.insert((topic.topic.clone(), answer.partition_index), answer);
            }
        }

        let mut chunks = Vec::with_capacity(fetch_offsets.len());
        for (partition, from) in fetch_offsets {
            chunks.push(match answers.remove(&(partition.topic.name.clone(), partition.index)) {
                Some(data) => self.chunk(partition, *from, data),
                None => Err(partition.error(ErrorCode::UnknownServerError)),
            });
        }
        chunks
    }

    fn fetch_request(&self, fetch_offsets: &[(TopicPartition, i64)], wait: Duration) -> FetchRequest {
        let max_bytes = i32::try_from(HTTP_CHUNK_BYTES).unwrap_or(i32::MAX);
        let mut topics = Vec::with_capacity(fetch_offsets.len());
        for (partition, from) in fetch_offsets {
            let partitions = vec![FetchPartition {
                partition: partition.index,
                fetch_offset: *from,
                partition_max_bytes: max_bytes,
                ..Default::default()
            }];
            topics.push(FetchTopic { topic: partition.topic.name.clone(), partitions, ..Default::default() });
        }
        FetchRequest {
            max_wait_ms: i32::try_from(wait.as_millis()).unwrap_or(i32::MAX),
            min_bytes: 1,
            max_bytes,
            isolation_level: i8::from(self.reads_committed),
            topics,
            ..FetchRequest::default()
        }
    }

    /// Converts the fetch response for one partition into a chunk. An empty response covers no offsets: other
    /// partitions may have filled it, the bucket may be slow, or the leader may be short of memory. Even for offsets
    /// whose records compaction has removed, a leader sends a batch.
    fn chunk(&self, partition: &TopicPartition, from: i64, data: PartitionData) -> Result<Chunk, HttpError> {
        partition.check(data.error_code)?;
        let end = if self.reads_committed { data.last_stable_offset } else { data.high_watermark };
        if records(&data).is_empty() {
            return Ok(Chunk { batches: Vec::new(), offsets: from..from, bytes: 0, end });
        }

        let batches = Batch::all(records(&data)).map_err(|_| partition.error(ErrorCode::CorruptMessage))?;
        Ok(Chunk::new(batches, data.aborted_transactions.unwrap_or_default(), from, end))
    }

    /// Fetches from one partition. Tries again for some time while its leader is missing, or waits for the bucket.
    pub(super) async fn fetch_one(
        &self,
        partition: &TopicPartition,
        from: i64,
        wait: Duration,
    ) -> Result<Chunk, HttpError> {
        let deadline = Instant::now() + wait + HTTP_LEADER_WAIT;
        let bucket_deadline = Instant::now() + HTTP_BUCKET_WAIT;
        loop {
            let fetched = match self.leader(partition) {
                Ok(leader) => {
                    let _reserved = self.reserve_large_batch(leader, partition, from).await?;
                    self.fetch(leader, &[(partition.clone(), from)], wait).await.remove(0)
                }
                Err(error) => Err(error),
            };

            let lacks_records = fetched.as_ref().is_ok_and(|chunk| chunk.offsets.end <= from && from < chunk.end);
            if lacks_records {
                if Instant::now() >= bucket_deadline {
                    let message = format!(
                        "{partition}: offset {from} has not arrived from the bucket yet, or its leader is short of memory: try again"
                    );
                    return Err(HttpError::new(ErrorCode::KafkaStorageError, message));
                }
            } else if !is_retriable(&fetched) || Instant::now() >= deadline {
                return fetched;
            }
            sleep(HTTP_LEADER_RETRY).await;
        }
    }

    /// Reserves memory for a fetch whose first batch is large, because a fetch returns that batch whole, whatever its
    /// size. The size comes from this node's replica, even if another node leads.
    async fn reserve_large_batch(
        &self,
        leader: i32,
        partition: &TopicPartition,
        from: i64,
    ) -> Result<Reservation, HttpError> {
        let bytes = self.bytes_here(partition, from).unwrap_or(0);
        if bytes <= UNRESERVED_BYTES {
            return Ok(Reservation::default());
        }

        // A leader has a second copy while it responds, and reserves that one itself.
        let copies = if leader == self.caller.server.node().identity().node_id { 2 } else { 1 };
        let mut reserved = reserve_within(copies * bytes, MEMORY_WAIT)
            .await
            .map_err(|error| HttpError::busy(format!("{partition}: cannot read offset {from}: {error}")))?;
        reserved.shrink_to(bytes);
        Ok(reserved)
    }

    async fn call<R: Request + Sync>(
        &self,
        lane: FetchLane,
        request: &R,
        version: i16,
    ) -> Result<R::Response, HttpError> {
        let open = self.connections.lock().get(&lane).cloned();
        let connection = match open {
            Some(open) => open,
            None => Arc::new(BrokerConnection::open(&self.client, lane.leader).await?),
        };
        self.connections.lock().insert(lane, Arc::clone(&connection));

        let response = connection.call(request, version).await;
        if response.is_err() {
            self.connections.lock().remove(&lane);
        }
        Ok(response?)
    }

    /// Resolves a position like [`Self::locate`], but from the committed records of this node's replica. Blocks on disk
    /// I/O.
    pub(super) fn locate_here(&self, partition: &TopicPartition, position: Position) -> Option<LocatedOffset> {
        let (replica, log) = self.replica(partition)?;
        let Position::Time(time) = position else { return Some(LocatedOffset::new(position, log, None)) };
        let offsets = Offset(log.start)..Offset(log.end);
        let first_record =
            self.caller.server.data().reads().find_local_timestamp(&replica, offsets, Timestamp(time))?;
        Some(LocatedOffset::new(position, log, first_record.map(|record| record.offset.0)))
    }

    /// Reads from this node's replica, with the permission and quota checks of a Fetch. Blocks on disk I/O. Returns
    /// `None` if the leader has to be asked instead, which includes all errors.
    pub(super) async fn read_here(&self, partition: &TopicPartition, offsets: Range<i64>) -> Option<Chunk> {
        let (replica, log) = self.replica(partition)?;
        if !log.contains(&offsets.start) {
            return None;
        }
        if !self.caller.allows(Operation::Read, ResourceType::Topic, &partition.topic.name) {
            return None;
        }

        let reads = self.caller.server.data().reads();
        let from = Offset(offsets.start);
        let below = Offset(offsets.end.min(log.end));
        // Only the leader downloads a block, however many nodes are asked to search.
        let slice = reads.find_local(&replica, from..below, HTTP_CHUNK_BYTES, self.isolation())?;
        let mut bytes = reads.bytes(&replica, &slice).ok()?;
        self.count_local_read(partition, bytes.len());
        self.keep_to_quota(bytes.len()).await;
        let batches = std::iter::from_fn(|| Batch::split_off(&mut bytes).ok()).collect();
        Some(Chunk::new(batches, read::aborted_transactions(&slice.aborted), from.0, log.end))
    }

    /// Estimates the size of a fetch from this node's replicas. A partition without a local replica counts as a whole
    /// chunk.
    pub(super) fn expected_bytes(&self, fetch_offsets: &[(TopicPartition, i64)]) -> usize {
        let mut bytes = 0;
        for (partition, from) in fetch_offsets {
            bytes += self.bytes_here(partition, *from).unwrap_or(HTTP_CHUNK_BYTES);
            if bytes >= HTTP_CHUNK_BYTES {
                break;
            }
        }
        bytes
    }

    fn bytes_here(&self, partition: &TopicPartition, from: i64) -> Option<usize> {
        let (replica, log) = self.replica(partition)?;
        if from >= log.end {
            return Some(0);
        }
        let offsets = Offset(from.max(log.start))..Offset(log.end);
        let slice =
            self.caller.server.data().reads().find_local(&replica, offsets, HTTP_CHUNK_BYTES, self.isolation())?;
        Some(slice.length)
    }

    /// Returns the end of what may be read in this node's replica.
    pub(super) fn end_here(&self, partition: &TopicPartition) -> Option<i64> {
        self.replica(partition).map(|(_, log)| log.end)
    }

    /// Returns a future that completes when this node's replica no longer ends at `end`, or stops serving. It never completes for a
    /// replica that is deleted.
    pub(super) fn change_here(&self, partition: &TopicPartition, end: i64) -> impl Future<Output = ()> + use<> {
        let waiter = FetchWaiter::new(1, self.reads_committed);
        if let Some((replica, _)) = self.replica(partition) {
            replica.waiters().register(&waiter);
        }
        // Records may have arrived before the waiter was registered.
        let has_changed = self.end_here(partition) != Some(end);
        async move {
            if !has_changed {
                waiter.arrived().await;
            }
        }
    }

    /// Returns this node's replica, and the offsets that may be read of it.
    fn replica(&self, partition: &TopicPartition) -> Option<(Arc<dyn Partition>, Range<i64>)> {
        let replica = self.caller.server.node().partition(partition.topic.id, partition.index)?;
        let offsets = read::readable(&replica.committed()?, self.isolation());
        Some((replica, offsets.start.0..offsets.end.0))
    }

    fn isolation(&self) -> Isolation {
        read::isolation(self.reads_committed.into())
    }

    /// Counts bytes that were read without a Fetch, so that `highwater top` shows them.
    fn count_local_read(&self, partition: &TopicPartition, bytes: usize) {
        let activity = &self.caller.server.telemetry().metrics().activity;
        let volume =
            Volume { topic_id: partition.topic.id, partition: partition.index, bytes: bytes as u64, records: 0 };
        activity.count_client_traffic(&self.caller.active_client(), Direction::Out, volume.topic_id, volume.bytes);
        activity.count_partition_traffic(Direction::Out, volume);
    }

    async fn keep_to_quota(&self, bytes: usize) {
        let server = &self.caller.server;
        let key = QuotaKey::ConsumerByteRate;
        let client = (self.caller.name(), CLIENT_ID);
        let charged = server.limits().charge_client(client, key, bytes as f64);
        if let Some((wait, _)) = charged
            && !wait.is_zero()
        {
            server.telemetry().metrics().count_throttled(Some(&*self.caller.active_client()), key, wait);
            sleep(wait).await;
        }
    }
}

/// Returns the non-empty items of comma-separated lists.
pub(super) fn comma_separated<'a>(lists: impl Iterator<Item = &'a str>) -> impl Iterator<Item = &'a str> {
    lists.flat_map(|list| list.split(',')).map(str::trim).filter(|item| !item.is_empty())
}

fn records(data: &PartitionData) -> Bytes {
    if let Some(Payload::Bytes(bytes)) = &data.records { bytes.clone() } else { Bytes::new() }
}

/// Whether this is an error that may be gone at the next try.
pub(super) fn is_retriable<T>(outcome: &Result<T, HttpError>) -> bool {
    outcome.as_ref().is_err_and(|error| error.code.is_retriable() || error.code == ErrorCode::BrokerNotAvailable)
}
