//! Searches a topic, and streams the matches and the progress.
//!
//! Each search has a thread with the lowest priority. It always continues with the partition that is furthest behind in time, so
//! that the matches of all partitions come in the order of their timestamps.

use std::collections::VecDeque;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::extract::{Path, State};
use axum::response::Response;
use highwater_common::json::api::{SearchEnd, SearchEndReason, SearchProgress};
use highwater_common::json::http::Format;
use highwater_common::position::Position;
use highwater_filter::Filter;
use highwater_protocol::error_code::ErrorCode;
use highwater_services::base::limits::WRITE_STALL;
use highwater_services::base::platform;

use super::cursor::Cursor;
use super::filter;
use super::format;
use super::reader::{self, Chunk, LocatedOffset, RecordReader, TopicPartition};
use super::scan::{Scan, ScanDirection};
use super::{RecordRoutes, no_topic};
use crate::http::Port;
use crate::http::error::HttpError;
use crate::http::events::{EventBuffer, EventStream};
use crate::http::extract::Query;
use crate::http::limits::{HTTP_CHUNK_BYTES, HTTP_LEADER_WAIT, HTTP_RECORDS, SEARCH_MATCH_BYTES, SEARCHES};
use crate::http::ticket::ReadingCaller;

const DEFAULT_MAX: usize = 50;
const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);
/// The priority of the threads of searches and lookups, which is the lowest.
pub(super) const NICENESS: i32 = 19;
/// How many offsets the first read of a backward search covers, before the size of the records is known.
const FIRST_WINDOW: i64 = 64;

/// Handles `GET /v1/topics/{topic}/search`: searches a topic, and streams the matches and the progress as Server-Sent
/// Events.
pub(in crate::http) async fn search(
    State(port): State<Port>,
    caller: ReadingCaller,
    Path(topic): Path<String>,
    query: Query,
) -> Result<Response, HttpError> {
    let own = ["partition", "from", "direction", "max", "cursor"];
    query.allow(&[&own, filter::PARAMETERS, format::PARAMETERS, reader::PARAMETERS])?;
    let from = query.parse("from")?.unwrap_or(Position::Latest);
    let direction =
        query.choose("direction", &[("forward", ScanDirection::Forward), ("backward", ScanDirection::Backward)])?;
    let direction =
        direction.unwrap_or(if from == Position::Latest { ScanDirection::Backward } else { ScanDirection::Forward });

    let reader = RecordReader::new(caller, &query).await?;
    let mut partitions = TopicPartition::select(&reader.topic(&topic)?, query.all("partition"))?;
    let cursor: Option<Cursor> = query.parse("cursor")?;
    if let Some(cursor) = &cursor {
        partitions.retain(|partition| cursor.get(partition).is_some());
        if partitions.is_empty() {
            return Err(HttpError::invalid("the cursor belongs to another topic or to other partitions"));
        }
    }

    let mut search = Search {
        records: Arc::clone(&port.records),
        reader,
        direction,
        filter: filter::of(&query)?,
        format: format::of(&query)?,
        max: query.within("max", 1..=HTTP_RECORDS)?.unwrap_or(DEFAULT_MAX),
        partitions: Vec::new(),
        events: EventBuffer::default(),
        started: Instant::now(),
        total: 0,
        matched: 0,
        undecoded: 0,
        bytes: 0,
    };

    let Some(slot) = port.records.searches.claim_place(search.reader.caller.memory.caller_id()).await else {
        return Err(HttpError::busy(format!("this node runs {SEARCHES} searches, its limit: try again")));
    };

    let (stream, response) = EventStream::open(&search.reader.caller);
    let runtime = tokio::runtime::Handle::current();
    let run = move || {
        platform::set_thread_niceness(NICENESS);
        let caller = search.reader.caller.clone();
        runtime.block_on(stream.run(&caller, slot, async {
            search.locate(partitions, from, cursor).await;
            search.run(&stream).await
        }));
    };
    let spawned = std::thread::Builder::new().name("search".to_owned()).spawn(run);
    spawned.map_err(|error| HttpError::busy(format!("cannot start a thread: {error}")))?;
    Ok(response)
}

struct Search {
    records: Arc<RecordRoutes>,
    reader: RecordReader,
    direction: ScanDirection,
    filter: Filter,
    format: Format,
    max: usize,
    partitions: Vec<PartitionSearch>,
    /// The events that are not sent yet.
    events: EventBuffer,
    started: Instant,
    /// The total number of offsets to scan, as of the start of the search.
    total: i64,
    matched: usize,
    undecoded: usize,
    bytes: usize,
}

struct PartitionSearch {
    partition: TopicPartition,
    /// The offsets that are not scanned yet.
    left: Range<i64>,
    /// Roughly the timestamp of the last record that was scanned.
    timestamp: Option<i64>,
    /// How many offsets the next backward read covers.
    window: i64,
    /// The matches that are buffered until they are next in timestamp order among all partitions.
    matches: VecDeque<Match>,
}

struct Match {
    offset: i64,
    timestamp: i64,
    json: Vec<u8>,
}

impl Search {
    async fn locate(&mut self, partitions: Vec<TopicPartition>, from: Position, cursor: Option<Cursor>) {
        let located = self.reader.locate(&partitions, from, HTTP_LEADER_WAIT).await;
        for (partition, located) in partitions.into_iter().zip(located) {
            let located = located.or_else(|error| self.reader.locate_here(&partition, from).ok_or(error));
            let LocatedOffset { offset, log } = match located {
                Ok(located) => located,
                Err(error) => {
                    self.events.named("failure", &partition.failure(&error));
                    continue;
                }
            };

            let in_cursor = cursor.as_ref().and_then(|cursor| cursor.get(&partition));
            let offset = in_cursor.unwrap_or(offset).clamp(log.start, log.end);
            let left = match self.direction {
                ScanDirection::Forward => offset..log.end,
                ScanDirection::Backward => log.start..offset,
            };
            self.total += left.end - left.start;
            self.partitions.push(PartitionSearch {
                partition,
                left,
                timestamp: None,
                window: FIRST_WINDOW,
                matches: VecDeque::new(),
            });
        }
    }

    async fn run(&mut self, stream: &EventStream) -> Result<(), HttpError> {
        let mut reported = Instant::now();
        while let Some(at) = self.next_partition()
            && self.matched < self.max
        {
            if let Some(first_match) = self.partitions[at].matches.pop_front() {
                self.events.data(&first_match.json);
                self.matched += 1;
                continue;
            }
            if reported.elapsed() >= PROGRESS_INTERVAL {
                reported = Instant::now();
                self.events.named("progress", &self.progress());
            }
            self.send(stream).await?;
            self.scan(at).await?;
            // Lets the stream notice that its reader has left, and other threads take this core.
            tokio::task::yield_now().await;
            std::thread::yield_now();
        }

        let reason = if self.next_partition().is_some() { SearchEndReason::Max } else { SearchEndReason::Done };
        self.events.named("end", &SearchEnd { progress: self.progress(), reason });
        self.send(stream).await
    }

    async fn send(&mut self, stream: &EventStream) -> Result<(), HttpError> {
        let sent = tokio::time::timeout(WRITE_STALL, stream.send(&mut self.events, None)).await;
        let stalled = format!("the caller read nothing for {} s", WRITE_STALL.as_secs());
        sent.map_err(|_| HttpError::new(ErrorCode::RequestTimedOut, stalled))??;
        Ok(())
    }

    /// Returns the partition whose next match, or else whose next record, is the first in time.
    fn next_partition(&self) -> Option<usize> {
        let unfinished = self.partitions.iter().enumerate().filter(|(_, search)| !search.is_finished());
        unfinished.min_by_key(|(_, search)| search.rank(self.direction)).map(|(at, _)| at)
    }

    /// Reads and scans one chunk of a partition.
    async fn scan(&mut self, at: usize) -> Result<(), HttpError> {
        let mut bytes_left = SEARCH_MATCH_BYTES / self.partitions.len();
        let search = &mut self.partitions[at];
        if self.reader.topic(&search.partition.topic.name)?.id != search.partition.topic.id {
            return Err(no_topic(&search.partition.topic.name));
        }

        let chunk = match search.read(&self.reader, self.direction).await {
            Ok(Some(chunk)) => chunk,
            Ok(None) => return Ok(()),
            Err(error) => {
                self.events.named("failure", &search.partition.failure(&error));
                self.total -= search.left.end - search.left.start;
                search.left.end = search.left.start;
                return Ok(());
            }
        };

        let partition = &search.partition;
        let range = search.left.clone();
        let max = self.max - self.matched;
        let scan = Scan { partition, range, direction: self.direction, filter: &self.filter, max };
        let schemas = scan.find_schemas(&self.reader.caller, self.format, &chunk).await?;
        let _core = self.records.search_cores.take(self.reader.caller.memory.caller_id(), 1).await;
        let scanned = scan.run_with(self.format, schemas, chunk, |decoded| {
            let json = self.format.json(&partition.topic.name, partition.index, &decoded);
            bytes_left = bytes_left.saturating_sub(json.len());
            search.matches.push_back(Match {
                offset: decoded.record.offset,
                timestamp: decoded.record.timestamp,
                json,
            });
            bytes_left > 0
        })?;

        if let Some(error) = scanned.failure {
            self.events.named("failure", &partition.failure(&error));
        }
        match self.direction {
            ScanDirection::Forward => search.left.start = scanned.position,
            ScanDirection::Backward => search.left.end = scanned.position,
        }
        search.timestamp = scanned.timestamp.or(search.timestamp);
        self.bytes += scanned.bytes;
        self.undecoded += scanned.undecoded;
        Ok(())
    }

    fn progress(&self) -> SearchProgress {
        let left: i64 = self.partitions.iter().map(|search| search.left.end - search.left.start).sum();
        let unfinished = self.partitions.iter().filter(|search| !search.is_finished());
        let positions = unfinished.map(|search| (&search.partition, search.position(self.direction)));
        let cursor = Cursor::of(positions).to_string();

        SearchProgress {
            scanned: self.total - left,
            total: self.total,
            matched: self.matched,
            undecoded: self.format.decodes().then_some(self.undecoded),
            bytes: self.bytes,
            elapsed_ms: self.started.elapsed().as_millis(),
            cursor: if cursor.is_empty() { None } else { Some(cursor) },
        }
    }
}

impl PartitionSearch {
    fn is_finished(&self) -> bool {
        self.left.is_empty() && self.matches.is_empty()
    }

    /// Returns the sort key by which the search picks its next partition, smallest first. A partition without a
    /// timestamp comes first, and at equal times one that has a match.
    fn rank(&self, direction: ScanDirection) -> (Option<i64>, bool) {
        let timestamp = self.matches.front().map(|first_match| first_match.timestamp).or(self.timestamp);
        let in_direction = match direction {
            ScanDirection::Forward => timestamp,
            ScanDirection::Backward => timestamp.map(i64::saturating_neg),
        };
        (in_direction, self.matches.is_empty())
    }

    /// Returns the offset at which a later search would resume in this partition.
    fn position(&self, direction: ScanDirection) -> i64 {
        match direction {
            ScanDirection::Forward => self.matches.front().map_or(self.left.start, |first_match| first_match.offset),
            ScanDirection::Backward => self.matches.front().map_or(self.left.end, |first_match| first_match.offset + 1),
        }
    }

    /// Reads the next chunk of the partition. Returns `None` if the read has to be repeated.
    ///
    /// A log can only be read forward. So a backward read begins some offsets earlier, and is valid only if it reaches
    /// the part that is already scanned.
    async fn read(&mut self, reader: &RecordReader, direction: ScanDirection) -> Result<Option<Chunk>, HttpError> {
        let Range { start, end } = self.left;
        let from = if direction == ScanDirection::Forward { start } else { (end - self.window).max(start) };
        let read = match reader.read_here(&self.partition, from..end).await {
            Some(chunk) => Ok(chunk),
            None => reader.fetch_one(&self.partition, from, Duration::ZERO).await,
        };
        let chunk = match read {
            Ok(chunk) if chunk.offsets.end > from => chunk,
            Err(error) if error.code != ErrorCode::OffsetOutOfRange => return Err(error),
            _ => {
                self.follow_log(reader).await?;
                return Ok(None);
            }
        };

        if direction == ScanDirection::Backward && chunk.offsets.end < end {
            self.window = ((end - from) / 2).clamp(1, end - chunk.offsets.end);
            return Ok(None);
        }

        // Aim at three quarters of a chunk, since records differ in size.
        let offsets_per_byte = (chunk.offsets.end - chunk.offsets.start) as f64 / chunk.bytes.max(1) as f64;
        let window = (offsets_per_byte * 0.75 * HTTP_CHUNK_BYTES as f64) as i64;
        self.window = window.clamp(1, self.window.saturating_mul(4));
        Ok(Some(chunk))
    }

    /// Removes the offsets that the log has lost since the search began, for example to retention, from the range left
    /// to scan.
    async fn follow_log(&mut self, reader: &RecordReader) -> Result<(), HttpError> {
        let partition = std::slice::from_ref(&self.partition);
        let log = reader.locate(partition, Position::Earliest, HTTP_LEADER_WAIT).await.remove(0)?.log;
        self.left = self.left.start.clamp(log.start, log.end)..self.left.end.clamp(log.start, log.end);
        Ok(())
    }
}
