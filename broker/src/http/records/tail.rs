//! Follows topics, and streams their new records. It keeps one Fetch waiting at each leader.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::Response;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use highwater_core::controller::image::Topic;
use highwater_protocol::error_code::ErrorCode;
use serde_json::json;
use tokio::time::Instant;

use super::cursor::Cursor;
use super::filter::{self, Filter};
use super::format::{self, Format};
use super::position::Position;
use super::reader::{self, Chunk, Located, Reader, TopicPartition, may_pass};
use super::scan::{Direction, Scan};
use super::{Records, no_topic};
use crate::http::Port;
use crate::http::error::HttpError;
use crate::http::events::{EventStream, Events, LAST_EVENT_ID};
use crate::http::extract::{Query, header};
use crate::http::ticket::ReadingCaller;
use crate::limits::{
    EVENT_BYTES, HTTP_FETCH_WAIT, HTTP_LEADER_RETRY, HTTP_LEADER_WAIT, HTTP_RECORDS, TAIL_PARTITIONS, TAIL_PATIENCE,
    TAILS,
};

/// In a cursor, the offset of a partition whose start is not known yet.
const UNKNOWN: i64 = -1;

/// `GET /v1/tail`
pub(super) async fn tail(
    State(port): State<Port>,
    caller: ReadingCaller,
    headers: HeaderMap,
    query: Query,
) -> Result<Response, HttpError> {
    let own = ["topic", "partition", "from", "lossless", "cursor"];
    query.allow(&[&own, filter::PARAMETERS, format::PARAMETERS, reader::PARAMETERS])?;
    let reader = Arc::new(Reader::new(caller, &query).await?);
    let names = query.all("topic").flat_map(|list| list.split(',')).map(str::trim).filter(|name| !name.is_empty());
    let topics = names.collect::<BTreeSet<_>>().into_iter().map(|name| reader.topic(name));
    let topics = topics.collect::<Result<Vec<_>, _>>()?;
    let mut tail = Tail {
        records: Arc::clone(&port.records),
        reader,
        filter: Arc::new(Filter::of(&query)?),
        format: Format::of(&query)?,
        is_lossless: query.choose("lossless", &[("true", true), ("false", false)])?.unwrap_or(false),
        has_all_partitions: query.all("partition").all(|list| list.trim().is_empty()),
        partitions: partitions(&topics, &query, &headers)?,
        topics,
        events: Events::default(),
        has_moved: true,
        waited: Duration::ZERO,
    };
    let busy = || HttpError::busy(format!("this node has {TAILS} tails, its limit: use another node"));
    let slot = Arc::clone(&port.records.tails).try_acquire_owned().map_err(|_| busy())?;
    // A caller that writes a record after it has seen the response finds it in the stream.
    tail.locate(HTTP_LEADER_WAIT).await?;
    let (stream, response) = EventStream::open(&tail.reader.caller);
    tokio::spawn(async move {
        stream.run(&tail.reader.caller.clone(), tail.run(&stream)).await;
        drop(slot);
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
    let start = |partition: &TopicPartition| match cursor.as_ref().map(|cursor| cursor.get(partition)) {
        None | Some(Some(..=UNKNOWN)) => from,
        Some(Some(offset)) => Position::Offset(offset),
        // It was created after the cursor.
        Some(None) => Position::Earliest,
    };
    let mut all = Vec::new();
    for topic in topics {
        let selected = TopicPartition::select(topic, query.all("partition"))?;
        all.extend(selected.into_iter().map(|partition| PartitionTail::new(start(&partition), partition)));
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
    records: Arc<Records>,
    reader: Arc<Reader>,
    filter: Arc<Filter>,
    format: Format,
    is_lossless: bool,
    topics: Vec<Arc<Topic>>,
    has_all_partitions: bool,
    partitions: Vec<PartitionTail>,
    /// Not sent yet.
    events: Events,
    /// Whether the reader lacks the newest id.
    has_moved: bool,
    /// How long the reader has held this tail up since it last had all records.
    waited: Duration,
}

struct PartitionTail {
    partition: TopicPartition,
    /// The offset of the next record, once it is known.
    next: Option<i64>,
    /// A position that has to be looked up before the next Fetch.
    seek: Option<Position>,
    is_fetching: bool,
    is_behind: bool,
    failure: Option<Failure>,
}

/// Errors in a row that may pass.
struct Failure {
    first: Instant,
    last: Instant,
    is_reported: bool,
}

impl Tail {
    async fn run(&mut self, stream: &EventStream) -> Result<(), HttpError> {
        let (mut fetches, mut asked) = (FuturesUnordered::new(), BTreeSet::new());
        for round in 0_usize.. {
            self.follow_topics()?;
            self.locate(Duration::ZERO).await?;
            self.send(stream).await?;
            for (leader, mut places) in self.by_leader()?.into_iter().filter(|(leader, _)| asked.insert(*leader)) {
                // The first partitions may fill a response, so they take turns.
                let turn = round % places.len();
                places.rotate_left(turn);
                let wanted: Vec<_> = places.iter().map(|at| self.partitions[*at].start_fetch()).collect();
                let reader = Arc::clone(&self.reader);
                fetches.push(async move {
                    let chunks = reader.fetch(leader, &wanted, HTTP_FETCH_WAIT).await;
                    (leader, places, chunks, wanted)
                });
            }
            let has_trouble = self.partitions.iter().any(|one| one.failure.is_some() || one.seek.is_some());
            tokio::select! {
                Some((leader, places, chunks, wanted)) = fetches.next() => {
                    asked.remove(&leader);
                    for ((at, chunk), (_, from)) in places.into_iter().zip(chunks).zip(wanted) {
                        self.take(at, from, chunk).await?;
                        if self.events.len() >= EVENT_BYTES / 2 {
                            self.send(stream).await?;
                        }
                    }
                }
                () = tokio::time::sleep(if has_trouble { HTTP_LEADER_RETRY } else { HTTP_FETCH_WAIT }) => {}
            }
        }
        Ok(())
    }

    /// Adds new partitions. Fails if a topic is deleted, or the caller has lost its right.
    fn follow_topics(&mut self) -> Result<(), HttpError> {
        for known in &mut self.topics {
            let topic = Some(self.reader.topic(&known.name)?).filter(|topic| topic.id == known.id);
            let topic = topic.ok_or_else(|| no_topic(&known.name))?;
            for added in topic.partitions.iter().skip(known.partitions.len()).filter(|_| self.has_all_partitions) {
                let partition = TopicPartition { topic: Arc::clone(&topic), index: added.index };
                self.partitions.push(PartitionTail::new(Position::Earliest, partition));
            }
            *known = topic;
        }
        Ok(())
    }

    /// Looks up the positions that partitions have to go to.
    async fn locate(&mut self, patience: Duration) -> Result<(), HttpError> {
        let mut seeks: BTreeMap<Position, Vec<usize>> = BTreeMap::new();
        for (at, one) in self.partitions.iter().enumerate().filter(|(_, one)| one.is_due()) {
            // An offset only needs the start and the end of the log, so all of them share a request.
            let shared = |seek| if let Position::Offset(_) = seek { Position::Earliest } else { seek };
            one.seek.into_iter().for_each(|seek| seeks.entry(shared(seek)).or_default().push(at));
        }
        for (position, places) in seeks {
            let partitions: Vec<_> = places.iter().map(|at| self.partitions[*at].partition.clone()).collect();
            for (at, located) in places.into_iter().zip(self.reader.locate(&partitions, position, patience).await) {
                let one = &mut self.partitions[at];
                if let Some(located) = one.note(located, &mut self.events)? {
                    one.arrive(located, &mut self.events);
                    self.has_moved = true;
                }
            }
        }
        Ok(())
    }

    /// Returns the partitions that can be fetched now, for each leader.
    fn by_leader(&mut self) -> Result<BTreeMap<i32, Vec<usize>>, HttpError> {
        let mut by_leader: BTreeMap<i32, Vec<usize>> = BTreeMap::new();
        let is_ready = |one: &PartitionTail| one.is_due() && one.seek.is_none() && !one.is_fetching;
        for (at, one) in self.partitions.iter_mut().enumerate().filter(|(_, one)| is_ready(one)) {
            match self.reader.leader(&one.partition) {
                Ok(leader) => by_leader.entry(leader).or_default().push(at),
                Err(error) => _ = one.note::<()>(Err(error), &mut self.events)?,
            }
        }
        Ok(by_leader)
    }

    /// Turns what was fetched from an offset into events.
    async fn take(&mut self, at: usize, from: i64, fetched: Result<Chunk, HttpError>) -> Result<(), HttpError> {
        let one = &mut self.partitions[at];
        one.is_fetching = false;
        if one.next != Some(from) || one.seek.is_some() {
            return Ok(());
        }
        if fetched.as_ref().is_err_and(|error| error.code == ErrorCode::OffsetOutOfRange) {
            one.seek = Some(Position::Offset(from));
            return Ok(());
        }
        let Some(chunk) = one.note(fetched, &mut self.events)? else { return Ok(()) };
        let (mut next, end) = (chunk.offsets.end, chunk.end);
        if !chunk.batches.is_empty() {
            let (partition, filter, format) = (one.partition.clone(), Arc::clone(&self.filter), self.format);
            let mut events = std::mem::take(&mut self.events);
            let decode = move |chunk| {
                let (range, direction, max) = (from..i64::MAX, Direction::Forward, HTTP_RECORDS);
                let scanned =
                    Scan { partition: &partition, range, direction, filter: &filter, max }.run(chunk, |record| {
                        events.data(&format.json(&partition, &record));
                        events.len() < EVENT_BYTES
                    });
                scanned.failure.iter().for_each(|error| events.named("failure", &partition.failure(error)));
                (events, scanned.position)
            };
            (self.events, next) = self.records.decode(chunk, decode).await?;
        }
        (one.next, one.is_behind) = (Some(next), next < end);
        self.has_moved |= next != from;
        Ok(())
    }

    /// Sends the events with the new id. If the reader is too slow, all partitions skip to their ends.
    async fn send(&mut self, stream: &EventStream) -> Result<(), HttpError> {
        if std::mem::take(&mut self.has_moved) {
            let offsets = self.partitions.iter().map(|one| (&one.partition, one.next.unwrap_or(UNKNOWN)));
            self.events.id(&Cursor::of(offsets).to_string());
        }
        if !self.partitions.iter().any(|one| one.is_behind) {
            self.waited = Duration::ZERO;
        }
        self.waited += stream.send(&mut self.events).await?;
        if self.waited > TAIL_PATIENCE && !self.is_lossless {
            self.waited = Duration::ZERO;
            self.partitions
                .iter_mut()
                .filter(|one| one.seek.is_none())
                .for_each(|one| one.seek = Some(Position::Latest));
        }
        Ok(())
    }
}

impl PartitionTail {
    fn new(start: Position, partition: TopicPartition) -> Self {
        let next = if let Position::Offset(offset) = start { Some(offset) } else { None };
        let seek = next.is_none().then_some(start);
        Self { partition, next, seek, is_fetching: false, is_behind: false, failure: None }
    }

    fn is_due(&self) -> bool {
        self.failure.as_ref().is_none_or(|failure| failure.last.elapsed() >= HTTP_LEADER_RETRY)
    }

    fn start_fetch(&mut self) -> (TopicPartition, i64) {
        self.is_fetching = true;
        (self.partition.clone(), self.next.unwrap_or_default())
    }

    /// Continues at the position that was looked up, and reports the offsets that this skips.
    fn arrive(&mut self, Located { offset, log }: Located, events: &mut Events) {
        let to = match self.seek.take() {
            Some(Position::Offset(wanted)) => wanted.clamp(log.start, log.end),
            _ => offset,
        };
        if let Some(from) = self.next.replace(to).filter(|from| *from < to) {
            let TopicPartition { topic, index } = &self.partition;
            let gap =
                json!({ "topic": topic.name, "partition": index, "from": from.to_string(), "to": to.to_string() });
            events.named("gap", &gap);
        }
    }

    /// Returns nothing for an error that may pass. The reader hears of it once, if it lasts longer than an election.
    fn note<T>(&mut self, outcome: Result<T, HttpError>, events: &mut Events) -> Result<Option<T>, HttpError> {
        let (true, Err(error)) = (may_pass(&outcome), &outcome) else {
            self.failure = None;
            return outcome.map(Some);
        };
        let now = Instant::now();
        let failure = self.failure.get_or_insert(Failure { first: now, last: now, is_reported: false });
        failure.last = now;
        if failure.first.elapsed() >= HTTP_LEADER_WAIT && !std::mem::replace(&mut failure.is_reported, true) {
            events.named("failure", &self.partition.failure(error));
        }
        Ok(None)
    }
}
