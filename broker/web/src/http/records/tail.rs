//! Follows topics, and streams their new records.
//!
//! A tail learns from this node's replicas which partitions have new records, and fetches only those from their leaders, so idle
//! partitions cost nothing. For partitions without a replica here, it keeps one Fetch waiting at each leader.
//!
//! Invariant: each partition is in exactly one of `unplaced`, `paused`, `queued`, `watched` and the running fetches.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use highwater_common::json::api::{Gap, PositionEvent, Undecoded};
use highwater_common::json::http::Format;
use highwater_common::position::Position;
use highwater_core::controller::image::{Image, Topic};
use highwater_filter::Filter;
use highwater_protocol::error_code::ErrorCode;
use highwater_services::base::limits::READ_BYTES;
use highwater_services::base::sharing::CallerId;
use tokio::time::Instant;

use super::cursor::Cursor;
use super::filter;
use super::format;
use super::reader::{
    self, Chunk, FetchLane, LocatedOffset, RecordReader, TopicPartition, comma_separated, is_retriable,
};
use super::scan::Scan;
use super::{RecordRoutes, no_topic};
use crate::http::Port;
use crate::http::error::HttpError;
use crate::http::events::{EventBuffer, EventStream, LAST_EVENT_ID, is_event_source};
use crate::http::extract::{Query, header};
use crate::http::limits::{
    EVENT_BYTES, HTTP_FETCH_WAIT, HTTP_LEADER_RETRY, HTTP_LEADER_WAIT, HTTP_RECORDS, TAIL_PARTITIONS, TAIL_SKIP_TIME,
};
use crate::http::memory::MemoryShare;
use crate::http::ticket::ReadingCaller;

/// In a cursor, the offset of a partition whose start is not known yet.
const UNKNOWN: i64 = -1;
/// Limits how often a tail sends its cursor as an event id, because the id grows with the number of partitions. An id
/// is sent once there was one record per this many partitions, or after `ID_DELAY`.
const PARTITIONS_PER_RECORD: i64 = 16;
const ID_DELAY: Duration = Duration::from_secs(1);
/// How often the leaders are asked about watched partitions, because a follower may lag or be deleted.
const WATCH_CHECK: Duration = Duration::from_secs(5);
/// A long-polling Fetch costs work for each of its partitions, so it is delayed by 1 ms per this many partitions.
const PARTITIONS_PER_PAUSE_MS: u64 = 20;

/// Handles `GET /v1/tail`: follows topics, and streams their new records as Server-Sent Events.
pub(in crate::http) async fn tail(
    State(port): State<Port>,
    caller: ReadingCaller,
    headers: HeaderMap,
    query: Query,
) -> Result<Response, HttpError> {
    let own = ["topic", "partition", "from", "lossless", "cursor"];
    query.allow(&[&own, filter::PARAMETERS, format::PARAMETERS, reader::PARAMETERS])?;
    let reader = Arc::new(RecordReader::new(caller, &query).await?);
    let names: BTreeSet<&str> = comma_separated(query.all("topic")).collect();
    let mut topics = Vec::new();
    for name in names {
        topics.push(reader.topic(name)?);
    }
    let caller_id = CallerId::new(reader.caller.name(), topics.first().map(|topic| topic.id), ());
    reader.caller.memory.set_caller_id(caller_id);

    let filter = Arc::new(filter::of(&query)?);
    let format = format::of(&query)?;
    let partitions = partitions(&topics, &query, &headers)?;
    let now = Instant::now();
    let mut tail = Tail {
        records: Arc::clone(&port.records),
        reader,
        filter,
        format,
        is_event_source: is_event_source(&headers),
        is_lossless: query.choose("lossless", &[("true", true), ("false", false)])?.unwrap_or(true),
        has_all_partitions: query.all("partition").all(|list| list.trim().is_empty()),
        topics,
        image: Weak::new(),
        unplaced: (0..partitions.len()).collect(),
        partitions,
        paused: Vec::new(),
        pause_end: now,
        queued: BTreeMap::new(),
        watched: BTreeSet::new(),
        watches: FuturesUnordered::new(),
        watch_check: now + WATCH_CHECK,
        behind: BTreeSet::new(),
        events: EventBuffer::default(),
        memory: None,
        id_due: Some(now),
        offsets_since_id: 0,
        waited: Duration::ZERO,
    };

    let Some(slot) = port.records.tails.claim_place(caller_id).await else {
        let limit = port.records.tails.capacity();
        return Err(HttpError::busy(format!("this node has {limit} tails, its limit: use another node")));
    };
    // A caller that writes a record after it has seen the response finds it in the stream.
    tail.locate(HTTP_LEADER_WAIT).await?;

    let (stream, response) = EventStream::open(&tail.reader.caller);
    tokio::spawn(async move {
        stream.run(&tail.reader.caller.clone(), slot, tail.run(&stream)).await;
    });
    Ok(response)
}

/// Returns the partitions that a request asks for, each with its start.
fn partitions(topics: &[Arc<Topic>], query: &Query, headers: &HeaderMap) -> Result<Vec<PartitionTail>, HttpError> {
    let from = query.parse("from")?.unwrap_or(Position::Latest);
    let cursor: Option<Cursor> = match header(headers, &LAST_EVENT_ID).filter(|id| !id.is_empty()) {
        Some(id) => Some(id.parse().map_err(|why| HttpError::invalid(format!("Last-Event-ID {id}: {why}")))?),
        None => query.parse("cursor")?,
    };

    let mut all = Vec::new();
    for topic in topics {
        for partition in TopicPartition::select(topic, query.all("partition"))? {
            let start = match cursor.as_ref().map(|cursor| cursor.get(&partition)) {
                None | Some(Some(..=UNKNOWN)) => from,
                Some(Some(offset)) => Position::Offset(offset),
                // The cursor lacks it: it is new, or was not asked for before.
                Some(None) => Position::Earliest,
            };
            all.push(PartitionTail::new(start, partition));
        }
    }

    match all.len() {
        0 => Err(HttpError::invalid("name a topic, as in /v1/tail?topic=orders")),
        1..=TAIL_PARTITIONS => Ok(all),
        count => Err(HttpError::invalid(format!(
            "{count} partitions exceed the {TAIL_PARTITIONS} of one tail: name fewer topics, or choose some with `partition`"
        ))),
    }
}

struct Tail {
    records: Arc<RecordRoutes>,
    reader: Arc<RecordReader>,
    filter: Arc<Filter>,
    format: Format,
    /// Whether the tail waits for a slow reader instead of skipping records. It skips only if the caller has asked for
    /// that.
    is_lossless: bool,
    is_event_source: bool,
    topics: Vec<Arc<Topic>>,
    /// The image in which the topics and the caller's rights were last checked.
    image: Weak<Image>,
    has_all_partitions: bool,
    /// The state of each partition. The other fields refer to partitions by their index in this list.
    partitions: Vec<PartitionTail>,
    /// Partitions whose next step is not decided.
    unplaced: Vec<usize>,
    /// Partitions that are tried again at `pause_end`.
    paused: Vec<usize>,
    pause_end: Instant,
    /// The partitions for the next Fetch on each leader connection. Each connection has at most one Fetch in flight.
    queued: BTreeMap<FetchLane, Vec<usize>>,
    /// Partitions that wait for records in this node's replica. Each has a future in `watches`.
    watched: BTreeSet<usize>,
    watches: FuturesUnordered<BoxFuture<'static, usize>>,
    watch_check: Instant,
    /// Partitions whose leaders have more records.
    behind: BTreeSet<usize>,
    /// The events that are not sent yet.
    events: EventBuffer,
    /// The memory that the last fetch has reserved for the unsent events.
    memory: Option<MemoryShare>,
    /// The deadline for sending the current cursor as an event id, if the reader does not have it yet.
    id_due: Option<Instant>,
    offsets_since_id: i64,
    /// How long the tail has been blocked by a slow reader since it was last caught up.
    waited: Duration,
}

/// The result of one of a tail's Fetch requests.
struct FetchedLane {
    lane: FetchLane,
    answers: Vec<FetchedPartition>,
    /// The memory reserved for the fetched records and their events. Small fetches and long-polling fetches have none.
    memory: Option<MemoryShare>,
}

/// The answer of a Fetch for one partition.
struct FetchedPartition {
    /// The partition's index in the tail's list of partitions.
    at: usize,
    /// The offset that was asked for.
    from: i64,
    chunk: Result<Chunk, HttpError>,
}

struct PartitionTail {
    partition: TopicPartition,
    /// The offset of the next record, once it is known.
    next: Option<i64>,
    /// A position that has to be looked up before the next Fetch.
    seek: Option<Position>,
    /// Whether the leader has to confirm what this node's replica says.
    needs_recheck: bool,
    /// Whether the last Fetch brought nothing.
    got_nothing: bool,
    /// The last round of the tail's loop in which this partition came first in a Fetch.
    last_first: Option<usize>,
    failure: Option<FailureStreak>,
}

/// A series of consecutive retriable errors of one partition.
struct FailureStreak {
    first: Instant,
    last: Instant,
    is_reported: bool,
}

impl Tail {
    async fn run(&mut self, stream: &EventStream) -> Result<(), HttpError> {
        let mut fetches = FuturesUnordered::new();
        let mut running = BTreeSet::new();
        for round in 0_usize.. {
            self.follow_topics()?;
            self.end_waits();
            self.locate(Duration::ZERO).await?;
            for at in std::mem::take(&mut self.unplaced) {
                self.place(at)?;
            }
            self.send(stream).await?;

            // A lane that is running keeps its queue. The others are running from now on.
            let due: Vec<_> = self.queued.extract_if(.., |lane, _| running.insert(*lane)).collect();
            for (lane, indexes) in due {
                fetches.push(self.fetch(lane, indexes, round));
            }

            let deadline = self.deadline();
            tokio::select! {
                Some(FetchedLane { lane, answers, memory }) = fetches.next() => {
                    running.remove(&lane);
                    self.memory = memory;
                    for FetchedPartition { at, from, chunk } in answers {
                        self.add_fetched(at, from, chunk).await?;
                        if self.events.len() >= EVENT_BYTES / 2 {
                            self.send(stream).await?;
                        }
                    }
                }
                Some(at) = self.watches.next() => {
                    self.wake(at);
                    while let Some(Some(at)) = self.watches.next().now_or_never() {
                        self.wake(at);
                    }
                }
                () = tokio::time::sleep_until(deadline) => {}
            }
        }
        Ok(())
    }

    /// Returns when the tail has to wake up even if no record arrives.
    fn deadline(&self) -> Instant {
        let mut deadline = Instant::now();
        if self.unplaced.is_empty() {
            deadline += HTTP_FETCH_WAIT;
        }
        if !self.paused.is_empty() {
            deadline = deadline.min(self.pause_end);
        }
        if let Some(id_due) = self.id_due {
            deadline = deadline.min(id_due);
        }
        deadline
    }

    /// Reschedules the paused and watched partitions whose wait is over, so that their leaders are asked again.
    fn end_waits(&mut self) {
        let now = Instant::now();
        let before = self.unplaced.len();
        if now >= self.pause_end {
            self.unplaced.append(&mut self.paused);
        }
        if now >= self.watch_check {
            self.watch_check = now + WATCH_CHECK;
            self.stop_watching();
        }
        for &at in &self.unplaced[before..] {
            self.partitions[at].needs_recheck = true;
        }
    }

    fn stop_watching(&mut self) {
        self.watches.clear();
        self.unplaced.extend(std::mem::take(&mut self.watched));
    }

    fn wake(&mut self, at: usize) {
        self.watched.remove(&at);
        self.partitions[at].got_nothing = false;
        self.unplaced.push(at);
    }

    /// Decides the next step of the partition at index `at`: to pause it, to fetch from its leader, or to watch the
    /// local replica.
    fn place(&mut self, at: usize) -> Result<(), HttpError> {
        let tail = &mut self.partitions[at];
        let leader = match self.reader.leader(&tail.partition) {
            _ if !tail.is_due() || tail.seek.is_some() => None,
            Ok(leader) => Some(leader),
            Err(error) => tail.note(Err(error), &mut self.events)?,
        };
        let Some((leader, next)) = leader.zip(tail.next) else {
            self.pause(at);
            return Ok(());
        };
        let Some(end) = self.reader.end_here(&tail.partition) else {
            self.queued.entry(FetchLane { leader, waits: true }).or_default().push(at);
            return Ok(());
        };

        let is_certain = end == next && leader == self.reader.caller.server.node().identity().node_id;
        let needs_recheck = std::mem::take(&mut tail.needs_recheck);
        let needs_confirmation = (needs_recheck && !is_certain) || tail.failure.is_some();
        let has_new_records = self.behind.contains(&at) || (end > next && !tail.got_nothing);
        if needs_confirmation || has_new_records {
            self.queued.entry(FetchLane { leader, waits: false }).or_default().push(at);
        } else if end == next {
            self.watched.insert(at);
            self.watches.push(self.reader.change_here(&tail.partition, end).map(move |()| at).boxed());
        } else {
            // The replica and its leader disagree, usually for a moment.
            self.pause(at);
        }
        Ok(())
    }

    fn pause(&mut self, at: usize) {
        if self.paused.is_empty() {
            self.pause_end = Instant::now() + HTTP_LEADER_RETRY;
        }
        self.paused.push(at);
    }

    fn fetch(
        &mut self,
        lane: FetchLane,
        mut indexes: Vec<usize>,
        round: usize,
    ) -> impl Future<Output = FetchedLane> + use<> {
        // The first partitions may fill a response, so they take turns. Each keeps its own, because all lanes share the rounds.
        indexes.sort_by_key(|at| self.partitions[*at].last_first);
        self.partitions[indexes[0]].last_first = Some(round);

        let mut fetch_offsets = Vec::with_capacity(indexes.len());
        for &at in &indexes {
            let tail = &self.partitions[at];
            fetch_offsets.push((tail.partition.clone(), tail.next.unwrap_or_default()));
        }

        let wait = if lane.waits { HTTP_FETCH_WAIT } else { Duration::ZERO };
        let is_idle = lane.waits && !indexes.iter().any(|at| self.behind.contains(at));
        let pause_ms = if is_idle { indexes.len() as u64 / PARTITIONS_PER_PAUSE_MS } else { 0 };
        let reader = Arc::clone(&self.reader);
        async move {
            if pause_ms > 0 {
                tokio::time::sleep(Duration::from_millis(pause_ms)).await;
            }
            // All tails of a topic get the same records at the same moment, so they take turns for large ones.
            let expected_bytes = if is_idle { 0 } else { reader.expected_bytes(&fetch_offsets) };
            let memory = if expected_bytes > READ_BYTES {
                // Their events take as much again.
                reader.caller.memory.take(2 * expected_bytes).await.map(Some)
            } else {
                Ok(None)
            };
            let (chunks, memory) = match memory {
                Ok(memory) => (reader.fetch(lane.leader, &fetch_offsets, wait).await, memory),
                Err(error) => (vec![Err(error); fetch_offsets.len()], None),
            };

            let mut answers = Vec::with_capacity(chunks.len());
            for ((at, (_, from)), chunk) in indexes.into_iter().zip(fetch_offsets).zip(chunks) {
                answers.push(FetchedPartition { at, from, chunk });
            }
            FetchedLane { lane, answers, memory }
        }
    }

    /// Adds the new partitions of the tailed topics. Fails if a topic is deleted, or the caller may no longer read it.
    fn follow_topics(&mut self) -> Result<(), HttpError> {
        let image = Arc::downgrade(&self.reader.caller.server.image());
        if image.ptr_eq(&self.image) {
            return Ok(());
        }
        self.image = image;

        for known in &mut self.topics {
            let topic = self.reader.topic(&known.name)?;
            if topic.id != known.id {
                return Err(no_topic(&known.name));
            }
            if self.has_all_partitions {
                for added in topic.partitions.iter().skip(known.partitions.len()) {
                    let partition = TopicPartition { topic: Arc::clone(&topic), index: added.index };
                    self.unplaced.push(self.partitions.len());
                    self.partitions.push(PartitionTail::new(Position::Earliest, partition));
                }
            }
            *known = topic;
        }
        Ok(())
    }

    /// Resolves the pending seeks of partitions to offsets.
    async fn locate(&mut self, retry_time: Duration) -> Result<(), HttpError> {
        let mut seeks: BTreeMap<Position, Vec<usize>> = BTreeMap::new();
        for &at in &self.unplaced {
            let tail = &self.partitions[at];
            if !tail.is_due() {
                continue;
            }
            let position = match tail.seek {
                None => continue,
                // An offset only needs the start and the end of the log, so all of them share a request.
                Some(Position::Offset(_)) => Position::Earliest,
                Some(position) => position,
            };
            seeks.entry(position).or_default().push(at);
        }

        for (position, indexes) in seeks {
            let partitions: Vec<_> = indexes.iter().map(|at| self.partitions[*at].partition.clone()).collect();
            let outcomes = self.reader.locate(&partitions, position, retry_time).await;
            for (at, located) in indexes.into_iter().zip(outcomes) {
                let tail = &mut self.partitions[at];
                if let Some(located) = tail.note(located, &mut self.events)? {
                    tail.arrive(located, &mut self.events);
                    self.id_due = Some(Instant::now());
                }
            }
        }
        Ok(())
    }

    /// Turns what was fetched from an offset into events.
    async fn add_fetched(&mut self, at: usize, from: i64, fetched: Result<Chunk, HttpError>) -> Result<(), HttpError> {
        self.unplaced.push(at);
        let tail = &mut self.partitions[at];
        if tail.next != Some(from) || tail.seek.is_some() {
            return Ok(());
        }
        if fetched.as_ref().is_err_and(|error| error.code == ErrorCode::OffsetOutOfRange) {
            tail.seek = Some(Position::Offset(from));
            return Ok(());
        }

        let scan = Scan::forward(&tail.partition, from, &self.filter, HTTP_RECORDS);
        let fetched = match fetched {
            Ok(chunk) => {
                scan.find_schemas(&self.reader.caller, self.format, &chunk).await.map(|schemas| (chunk, schemas))
            }
            Err(error) => Err(error),
        };
        let Some((chunk, schemas)) = tail.note(fetched, &mut self.events)? else { return Ok(()) };

        let mut next = chunk.offsets.end;
        let end = chunk.end;
        if !chunk.batches.is_empty() {
            let partition = tail.partition.clone();
            let filter = Arc::clone(&self.filter);
            let format = self.format;
            let mut events = std::mem::take(&mut self.events);
            let has_schemas = schemas.is_some();
            let decode = move |chunk| {
                let TopicPartition { topic, index } = &partition;
                let scan = Scan::forward(&partition, from, &filter, HTTP_RECORDS);
                let scanned = scan.run_with(format, schemas, chunk, |record| {
                    events.data(&format.json(&topic.name, *index, &record));
                    events.len() < EVENT_BYTES
                });
                let scanned = match scanned {
                    Ok(scanned) => scanned,
                    Err(error) => return (events, Err(error)),
                };
                // Without a filter, the records themselves say so.
                if scanned.undecoded > 0 && !filter.is_empty() {
                    let count = Undecoded { topic: &topic.name, partition: *index, records: scanned.undecoded };
                    events.named("undecoded", &count);
                }
                if let Some(error) = &scanned.failure {
                    events.named("failure", &partition.failure(error));
                }
                (events, Ok(scanned.position))
            };
            let position;
            (self.events, position) =
                self.records.decode(self.reader.caller.memory.caller_id(), chunk, has_schemas, decode).await?;
            next = position?;
        }

        tail.next = Some(next);
        tail.got_nothing = next == from;
        if next < end {
            self.behind.insert(at);
        } else {
            self.behind.remove(&at);
        }
        if next != from {
            self.offsets_since_id = self.offsets_since_id.saturating_add(next - from);
            self.id_due.get_or_insert_with(|| Instant::now() + ID_DELAY);
        }
        Ok(())
    }

    /// Sends the events. If the reader is too slow and allows gaps, all partitions skip to their ends.
    async fn send(&mut self, stream: &EventStream) -> Result<(), HttpError> {
        self.add_id();
        if self.behind.is_empty() {
            self.waited = Duration::ZERO;
        }
        self.waited += stream.send(&mut self.events, self.memory.take()).await?;
        if self.waited > TAIL_SKIP_TIME && !self.is_lossless {
            self.waited = Duration::ZERO;
            for tail in &mut self.partitions {
                tail.seek.get_or_insert(Position::Latest);
            }
            self.stop_watching();
            self.unplaced.extend(std::mem::take(&mut self.queued).into_values().flatten());
        }
        Ok(())
    }

    /// Adds an event id with the cursor of all partitions to the events, if one is due.
    fn add_id(&mut self) {
        let Some(due) = self.id_due else { return };
        let count = i64::try_from(self.partitions.len()).unwrap_or(i64::MAX);
        let has_enough_records = self.offsets_since_id.saturating_mul(PARTITIONS_PER_RECORD) >= count;
        if !has_enough_records && Instant::now() < due {
            return;
        }

        self.id_due = None;
        self.offsets_since_id = 0;
        if self.events.len() == 0 && self.is_event_source {
            self.events.named("position", &PositionEvent {});
        }
        let offsets = self.partitions.iter().map(|tail| (&tail.partition, tail.resume_offset()));
        self.events.id(&Cursor::of(offsets).to_string());
    }
}

impl PartitionTail {
    fn new(start: Position, partition: TopicPartition) -> Self {
        let next = if let Position::Offset(offset) = start { Some(offset) } else { None };
        let seek = next.is_none().then_some(start);
        Self { partition, next, seek, needs_recheck: false, got_nothing: false, last_first: None, failure: None }
    }

    /// Returns this partition's offset for the tail's cursor. A partition that is to start at its earliest offset gets
    /// 0 instead of [`UNKNOWN`]: after a reconnect, that would stand for the request's `from`, and skip the first
    /// records of an added partition.
    fn resume_offset(&self) -> i64 {
        match (self.next, self.seek) {
            (Some(next), _) => next,
            (None, Some(Position::Earliest)) => 0,
            (None, _) => UNKNOWN,
        }
    }

    fn is_due(&self) -> bool {
        self.failure.as_ref().is_none_or(|failure| failure.last.elapsed() >= HTTP_LEADER_RETRY)
    }

    /// Continues at the position that was looked up, and reports the offsets that this skips.
    fn arrive(&mut self, LocatedOffset { offset, log }: LocatedOffset, events: &mut EventBuffer) {
        let to = match self.seek.take() {
            Some(Position::Offset(requested)) => requested.clamp(log.start, log.end),
            _ => offset,
        };
        let previous = self.next.replace(to);
        if let Some(from) = previous
            && from < to
        {
            let TopicPartition { topic, index } = &self.partition;
            let gap = Gap { topic: &topic.name, partition: *index, from: from.into(), to: to.into() };
            events.named("gap", &gap);
        }
    }

    /// Filters the outcome of a request for this partition, and returns `Ok(None)` for a retriable error. The reader
    /// gets one `failure` event if such errors last longer than an election. Any other error ends the tail.
    fn note<T>(&mut self, outcome: Result<T, HttpError>, events: &mut EventBuffer) -> Result<Option<T>, HttpError> {
        let error = match &outcome {
            Err(error) if is_retriable(&outcome) => error,
            _ => {
                self.failure = None;
                return outcome.map(Some);
            }
        };

        let now = Instant::now();
        let failure = self.failure.get_or_insert(FailureStreak { first: now, last: now, is_reported: false });
        failure.last = now;
        if failure.first.elapsed() >= HTTP_LEADER_WAIT && !failure.is_reported {
            failure.is_reported = true;
            events.named("failure", &self.partition.failure(error));
        }
        Ok(None)
    }
}
