//! Reads ranges of a partition, and shows each record to a visitor without copying it.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_client::admin::{ListedOffset, OffsetQuery};
use highwater_client::internal::{self, AbortedTransactions, Target};
use highwater_client::{Client, Error, ErrorCode, Isolation, StartFrom};
use highwater_protocol::message::FetchRequest;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::fetch_response::{AbortedTransaction, PartitionData};
use highwater_protocol::records::batch::{Batch, BatchHeader, RecordsError};
use highwater_protocol::records::borrowed::{BorrowedRecord, visit_records};
use highwater_protocol::records::compression::decompress;
use highwater_protocol::wire::Payload;
use tokio::time::{Instant, sleep};

use super::limits::{INFLATED_BYTES, LEADER_WAIT, RECORDS_WAIT};
use crate::json::api::{UncommittedState, UnreadPartition};

/// The newest version of Fetch that names topics instead of using ids.
const FETCH_VERSION: i16 = 12;
/// How long a leader may wait for records that it has to download.
const FETCH_WAIT_MS: i32 = 500;
/// What a fetch asks for beyond the estimated size of its range.
const SPARE_BYTES: usize = 16 << 10;
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Where batches are checked, decompressed and searched, which must not happen on a thread that serves sockets.
pub trait ScanThreads {
    /// Runs `work`, and returns its result.
    fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> impl Future<Output = T>;
}

/// Scans batches on the blocking threads of tokio, so that partitions use all cores.
pub struct BlockingThreads;

impl ScanThreads for BlockingThreads {
    async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        let joined = tokio::task::spawn_blocking(work).await;
        joined.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()))
    }
}

/// Sees the records of a range in the order of their offsets.
pub(super) trait Visitor: Send + 'static {
    /// Takes a record of the batch with this header. `state` is `None` if the record is committed.
    fn visit(
        &mut self,
        header: &BatchHeader,
        state: Option<UncommittedState>,
        record: BorrowedRecord<'_>,
    ) -> Result<(), RecordsError>;
}

/// The partitions of a topic, with their offsets at one moment.
pub(super) struct TopicLogs {
    /// How many partitions the topic has, including those that were not asked for.
    pub(super) partition_count: i32,
    pub(super) logs: Vec<PartitionLog>,
    /// The partitions whose offsets are unknown.
    pub(super) unread: Vec<UnreadPartition>,
}

impl TopicLogs {
    /// Looks up the offsets of the `chosen` partitions of a topic, or of all its partitions.
    pub(super) async fn open(client: &Client, topic: &str, chosen: Option<&[i32]>) -> Result<Self, Error> {
        let described = client.admin().describe_topic(topic).await?;
        let all: Vec<i32> = described.partitions.iter().map(|partition| partition.index).collect();
        let indexes = chosen.unwrap_or(&all);

        // The last stable offset comes first, so that it is not after the end. Only this call waits for missing leaders.
        let queries: Vec<_> = indexes.iter().map(|index| OffsetQuery::new(topic, *index, StartFrom::Latest)).collect();
        let listed = client.admin().isolation(Isolation::ReadCommitted).list_offsets_each(&queries).await?;
        let mut stables = Vec::new();
        let mut unread = Vec::new();
        for (index, stable) in indexes.iter().zip(listed) {
            match stable {
                Ok(stable) => stables.push(stable),
                Err(error) => unread.push(UnreadPartition { partition: *index, reason: error.to_string() }),
            }
        }

        let led: Vec<i32> = stables.iter().map(|stable| stable.partition).collect();
        let starts = list_offsets(client, topic, &led, StartFrom::Earliest).await?;
        let ends = list_offsets(client, topic, &led, StartFrom::Latest).await?;
        let name: Arc<str> = topic.into();
        let mut logs = Vec::new();
        for ((stable, start), end) in stables.into_iter().zip(starts).zip(ends) {
            let index = stable.partition;
            match (start, end) {
                (Ok(start), Ok(end)) => logs.push(PartitionLog {
                    client: client.clone(),
                    topic: Arc::clone(&name),
                    index,
                    leader: leader_of(&described, index),
                    start: start.offset,
                    stable: stable.offset.max(start.offset),
                    end: end.offset.max(stable.offset).max(start.offset),
                    bytes_per_offset: 0.0,
                }),
                (Err(error), _) | (_, Err(error)) => {
                    unread.push(UnreadPartition { partition: index, reason: error.to_string() });
                }
            }
        }
        Ok(Self { partition_count: i32::try_from(all.len()).unwrap_or(i32::MAX), logs, unread })
    }
}

/// Looks up one position in each of these partitions, counting uncommitted records too.
pub(super) async fn list_offsets(
    client: &Client,
    topic: &str,
    partitions: &[i32],
    at: StartFrom,
) -> Result<Vec<Result<ListedOffset, Error>>, Error> {
    if partitions.is_empty() {
        return Ok(Vec::new());
    }
    let queries: Vec<_> = partitions.iter().map(|index| OffsetQuery::new(topic, *index, at)).collect();
    client.admin().isolation(Isolation::ReadUncommitted).list_offsets_each(&queries).await
}

fn leader_of(topic: &highwater_client::Topic, index: i32) -> i32 {
    topic.partitions.iter().find(|partition| partition.index == index).map_or(-1, |partition| partition.leader)
}

/// One partition. `start <= stable <= end` when it is opened; `start` follows the log if records are deleted meanwhile.
pub(super) struct PartitionLog {
    client: Client,
    topic: Arc<str>,
    pub(super) index: i32,
    pub(super) leader: i32,
    pub(super) start: i64,
    /// The last stable offset: the first offset of the oldest open transaction, or else `end`.
    pub(super) stable: i64,
    pub(super) end: i64,
    /// The stored size of an offset in the last fetch, or 0 before the first.
    pub(super) bytes_per_offset: f64,
}

/// What to read of a partition. The range lies wholly before the last stable offset, or wholly after it.
pub(super) struct RangeRead {
    pub(super) offsets: Range<i64>,
    /// If the range begins inside a batch, the earlier records of that batch are visited too, from this offset on.
    pub(super) floor: i64,
    pub(super) fetch_bytes: usize,
    /// No further fetch is sent once this many bytes are scanned.
    pub(super) max_bytes: usize,
}

/// The result of a [`RangeRead`].
pub(super) struct Visited<V> {
    pub(super) visitor: V,
    /// The lowest offset that the read has covered.
    pub(super) from: i64,
    /// The size of the batches after decompression.
    pub(super) bytes: usize,
}

impl PartitionLog {
    /// Shows the records of a range to a visitor. An error is a reason for a person.
    pub(super) async fn read<V: Visitor>(
        &mut self,
        range: RangeRead,
        threads: &impl ScanThreads,
        visitor: V,
    ) -> Result<Visited<V>, String> {
        let Range { start: mut position, end } = range.offsets;
        let mut visited = Visited { visitor, from: position, bytes: 0 };
        let mut floor = range.floor;
        while position < end && visited.bytes < range.max_bytes {
            let estimate = ((end - position) as f64 * self.bytes_per_offset) as usize;
            let fetch_bytes = estimate.saturating_add(SPARE_BYTES).min(range.fetch_bytes);
            let Some(fetched) = self.fetch(position, fetch_bytes).await? else {
                position = self.start;
                continue;
            };

            let mut visitor = visited.visitor;
            let (visitor, scanned) = threads
                .run(move || {
                    let scanned = fetched.scan(floor..end, &mut visitor);
                    (visitor, scanned)
                })
                .await;
            let scanned = scanned.map_err(|error| format!("a batch at or after offset {position}: {error}"))?;
            if scanned.offsets.end <= position {
                return Err(format!("the leader has sent no complete batch for offset {position}"));
            }

            self.bytes_per_offset = scanned.stored_bytes as f64 / (scanned.offsets.end - scanned.offsets.start) as f64;
            let from = visited.from.min(scanned.offsets.start.max(floor));
            visited = Visited { visitor, from, bytes: visited.bytes + scanned.inflated_bytes };
            position = scanned.offsets.end;
            floor = position;
        }
        Ok(visited)
    }

    /// Fetches batches from an offset on. Returns `None` if that offset was deleted, and moves `start` past it.
    async fn fetch(&mut self, offset: i64, bytes: usize) -> Result<Option<Fetched>, String> {
        let is_stable = offset < self.stable;
        let began = Instant::now();
        loop {
            let failure = match self.send_fetch(offset, bytes, is_stable).await {
                Ok(data) => match ErrorCode::from_number(data.error_code) {
                    code if code.is_none() => match data.records {
                        Some(Payload::Bytes(records)) if !records.is_empty() => {
                            let aborted = data.aborted_transactions.unwrap_or_default();
                            return Ok(Some(Fetched { records, aborted, is_stable }));
                        }
                        _ => None,
                    },
                    ErrorCode::OffsetOutOfRange => return self.follow_start(offset).await.map(|()| None),
                    code if code.is_retriable() => Some(code.to_string()),
                    code => return Err(code.to_string()),
                },
                Err(error) => Some(error.to_string()),
            };

            match failure {
                Some(reason) if began.elapsed() >= LEADER_WAIT => return Err(reason),
                Some(_) => {
                    if let Ok(described) = self.client.admin().describe_topic(&self.topic).await {
                        self.leader = leader_of(&described, self.index);
                    }
                }
                None if began.elapsed() >= RECORDS_WAIT => {
                    return Err(format!("offset {offset} has not arrived within {} s", RECORDS_WAIT.as_secs()));
                }
                None => {}
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// Sends one Fetch. The answer to a throttled one has neither records nor an error.
    async fn send_fetch(&self, offset: i64, bytes: usize, is_stable: bool) -> Result<PartitionData, Error> {
        let max_bytes = i32::try_from(bytes).unwrap_or(i32::MAX);
        let request = |_: i16| {
            let partitions = vec![FetchPartition {
                partition: self.index,
                fetch_offset: offset,
                partition_max_bytes: max_bytes,
                ..FetchPartition::default()
            }];
            FetchRequest {
                max_wait_ms: FETCH_WAIT_MS,
                min_bytes: 1,
                max_bytes,
                isolation_level: i8::from(is_stable),
                topics: vec![FetchTopic { topic: self.topic.to_string(), partitions, ..FetchTopic::default() }],
                ..FetchRequest::default()
            }
        };
        let response = internal::call(&self.client, Target::Broker(self.leader), FETCH_VERSION, request).await?;
        let data = response.responses.into_iter().flat_map(|topic| topic.partitions).next();
        Ok(data.unwrap_or_else(|| PartitionData { error_code: response.error_code, ..PartitionData::default() }))
    }

    /// Looks up the start of the log after `offset` was out of range. Fails unless the start has passed that offset.
    async fn follow_start(&mut self, offset: i64) -> Result<(), String> {
        let query = [(self.topic.to_string(), self.index, StartFrom::Earliest)];
        let listed = self.client.admin().list_offsets(&query).await.map_err(|error| error.to_string())?;
        let start = listed.first().map(|start| start.offset).filter(|start| *start > offset);
        self.start = start.ok_or_else(|| format!("the log no longer reaches offset {offset}"))?;
        Ok(())
    }
}

/// The batches of one fetch.
struct Fetched {
    records: Bytes,
    aborted: Vec<AbortedTransaction>,
    /// Whether the batches lie before the last stable offset.
    is_stable: bool,
}

/// The batches of one fetch that were scanned.
struct ScannedBatches {
    offsets: Range<i64>,
    stored_bytes: usize,
    inflated_bytes: usize,
}

impl Fetched {
    /// Shows the records with these offsets to a visitor.
    fn scan(self, offsets: Range<i64>, visitor: &mut impl Visitor) -> Result<ScannedBatches, RecordsError> {
        let batches = Batch::all(self.records)?;
        let first = batches.first().map_or(0, |batch| batch.header.base_offset);
        let mut scanned = ScannedBatches { offsets: first..first, stored_bytes: 0, inflated_bytes: 0 };
        let mut aborted = AbortedTransactions::new(self.aborted);
        for batch in &batches {
            let header = &batch.header;
            scanned.offsets.end = header.next_offset().0;
            scanned.stored_bytes += batch.bytes.len();
            let is_aborted = aborted.skips(batch);
            if header.is_control() || header.count == 0 || header.base_offset >= offsets.end {
                continue;
            }

            let state = match (self.is_stable, is_aborted) {
                (false, _) => Some(UncommittedState::Pending),
                (true, true) => Some(UncommittedState::Aborted),
                (true, false) => None,
            };
            let records = decompress(header.compression()?, &batch.payload(), INFLATED_BYTES)?;
            scanned.inflated_bytes += records.len();
            visit_records(&records, header.count, |_, record| {
                let is_in_range = offsets.contains(&header.record_offset(record.offset_delta));
                if is_in_range { visitor.visit(header, state, record) } else { Ok(()) }
            })?;
        }
        Ok(scanned)
    }
}
