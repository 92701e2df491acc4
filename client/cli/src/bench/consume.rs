//! `bench consume`: sends pipelined fetches, and counts the records that come back without decoding them.
//!
//! The first pass reads the log one fetch at a time and remembers the offset of each fetch. Later passes know all offsets in advance,
//! so they keep several fetches in flight.

use std::collections::VecDeque;
use std::io::IoSlice;
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use highwater_client::Client;
use highwater_common::units;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error::DecodeError;
use highwater_protocol::frame;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchRequest, FetchTopic};
use highwater_protocol::message::list_offsets_request::{ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic};
use highwater_protocol::records::batch::{Batch, RecordsError, verify_crc};
use highwater_protocol::wire::Reader;
use serde_json::{Map, Value, json};
use uuid::Uuid;

use super::report::{self, Tally, record_latency};
use super::wire::{self, BenchTopic, CLIENT_ID, ConnectionPlan, Wire};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::progress::Progress;

/// The first bytes of a response. They contain its error codes and the length of its records.
const HEAD_BYTES: usize = 512;
const SCRATCH_BYTES: usize = 1 << 20;
/// How long fetches may return nothing, as they do while a node downloads records from its bucket.
const BUCKET_WAIT: Duration = Duration::from_secs(30);
const CORRELATION: std::ops::Range<usize> = 8..12;
const EARLIEST: i64 = -2;
const LATEST: i64 = -1;

/// Arguments of `bench consume`.
#[derive(clap::Args, Clone, Debug)]
pub struct ConsumeArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Read this topic.
    #[arg(short, long, default_value = "bench")]
    pub(crate) topic: String,
    /// Fetch up to this many bytes at once.
    #[arg(long, default_value = "1m", value_parser = units::size)]
    fetch_bytes: usize,
    /// Keep this many fetches in flight on each connection, from the second pass on.
    #[arg(long, default_value_t = 4, value_parser = units::number::<usize>(1))]
    depth: usize,
    /// Open this many connections per node; they share its partitions. If there are more, several read the same one.
    #[arg(long, default_value_t = 1, value_parser = units::number::<usize>(1))]
    connections: usize,
    /// Read for this time, and start again at the end of the log.
    #[arg(long = "for", default_value = "30s", value_parser = units::duration)]
    duration: Duration,
    /// Read each partition once, however long that takes.
    #[arg(long)]
    once: bool,
    /// Check the CRC of every batch.
    #[arg(long)]
    verify: bool,
    /// Print a JSON object instead of text.
    #[arg(long)]
    json: bool,
}

/// Runs `bench consume`.
pub(super) fn run(arguments: &ConsumeArguments) -> Result<(), Failure> {
    let client = crate::block_on(super::connect_and_check_build(&arguments.connect))?;
    let topic = wire::topic(&client, &arguments.topic, false)?;
    let mut shares = wire::connection_plans(&topic, arguments.connections);
    if arguments.once {
        // Connections that share a partition would each read all of it.
        let mut taken = std::collections::BTreeSet::new();
        shares.retain(|share| taken.insert(share.partitions.clone()));
    }
    let end = Instant::now() + arguments.duration;
    let mut tally = Tally::new()?;
    let mut version = 0;
    let (progress, line) = Progress::start("fetches", (!arguments.once).then_some(arguments.duration));
    let read = std::thread::scope(|scope| {
        let threads: Vec<_> = shares
            .into_iter()
            .map(|share| {
                let client = &client;
                let topic = &topic;
                let progress = progress.clone();
                scope.spawn(move || {
                    let mut load = FetchLoad::connect(client, arguments, topic, share, end)?;
                    load.progress = progress;
                    load.run()?;
                    Ok::<_, Failure>((load.tally, load.version))
                })
            })
            .collect();
        for thread in threads {
            let (part, used) = thread.join().map_err(|_| Failure::error("the thread of a connection panicked"))??;
            tally.add(&part)?;
            version = used;
        }
        Ok::<_, Failure>(())
    });
    line.end();
    read?;
    if tally.requests == 0 {
        return Err(Failure::NotFound(format!("topic {} has no records to read", topic.name)));
    }
    report::print("consume", settings(arguments, &topic, version), &tally, arguments.json)
}

fn settings(arguments: &ConsumeArguments, topic: &BenchTopic, version: i16) -> Map<String, Value> {
    let settings = json!({
        "topic": arguments.topic, "partitions": topic.leaders.len(), "fetch_bytes": arguments.fetch_bytes,
        "depth": arguments.depth, "connections": arguments.connections, "verify": arguments.verify,
        "api_version": version,
    });
    match settings {
        Value::Object(map) => map,
        _ => Map::new(),
    }
}

/// How much a fetch has returned.
#[derive(Clone, Copy, Default)]
struct Fetched {
    bytes: u64,
    /// The number of records, not counting transaction markers.
    records: u64,
}

impl Fetched {
    /// Estimates the result of repeating this fetch from the `bytes` that the repetition returned, by scaling the
    /// record count. A repetition returns more bytes only if the log has grown.
    fn repeated(self, bytes: u64) -> Self {
        Self { bytes, records: self.records.saturating_mul(bytes).checked_div(self.bytes).unwrap_or(0) }
    }
}

/// The requests of the first pass, each with what it has returned.
type FirstPass = Vec<(Vec<u8>, Fetched)>;

struct FetchLoad<'a> {
    arguments: &'a ConsumeArguments,
    topic: &'a BenchTopic,
    partitions: Vec<i32>,
    wire: Wire,
    version: i16,
    end: Instant,
    scratch: Vec<u8>,
    tally: Tally,
    progress: Progress,
}

impl<'a> FetchLoad<'a> {
    fn connect(
        client: &Client,
        arguments: &'a ConsumeArguments,
        topic: &'a BenchTopic,
        share: ConnectionPlan,
        end: Instant,
    ) -> Result<Self, Failure> {
        let wire = Wire::connect(client, &share.leader)?;
        let version = wire.version(ApiKey::Fetch, i16::MAX)?;
        let scratch = vec![0; SCRATCH_BYTES];
        let partitions = share.partitions;
        let tally = Tally::new()?;
        let progress = Progress::default();
        Ok(Self { arguments, topic, partitions, wire, version, end, scratch, tally, progress })
    }

    fn run(&mut self) -> Result<(), Failure> {
        let plan = self.walk()?;
        if plan.is_empty() || self.arguments.once {
            return Ok(());
        }
        self.repeat(plan)
    }

    /// Reads each partition from its start to its current end, and returns the requests for the later passes.
    fn walk(&mut self) -> Result<FirstPass, Failure> {
        let mut plan = Vec::new();
        for partition in self.partitions.clone() {
            let mut offset = self.offset(partition, EARLIEST)?;
            let last = self.offset(partition, LATEST)?;
            let mut progressed = Instant::now();
            while offset < last && (self.arguments.once || plan.is_empty() || Instant::now() < self.end) {
                let mut request = self.request(partition, offset)?;
                let sent = Instant::now();
                self.send(&mut request)?;
                let (fetched, next) = self.receive_whole(offset)?;
                self.count(sent, fetched);
                if next <= offset {
                    if progressed.elapsed() < BUCKET_WAIT {
                        continue;
                    }
                    return Err(Failure::error(format!(
                        "partition {partition} returned no batch at offset {offset}, although it ends at {last}"
                    )));
                }
                offset = next;
                progressed = Instant::now();
                plan.push((request, fetched));
            }
        }
        Ok(plan)
    }

    /// Repeats the requests of the plan, with several in flight.
    fn repeat(&mut self, mut plan: FirstPass) -> Result<(), Failure> {
        let mut in_flight = VecDeque::new();
        let mut next: usize = 0;
        let count = plan.len();
        while Instant::now() < self.end {
            while in_flight.len() < self.arguments.depth.max(1) {
                if let Some((request, fetched)) = plan.get_mut(next % count) {
                    in_flight.push_back((Instant::now(), *fetched));
                    self.send(request)?;
                }
                next = next.wrapping_add(1);
            }
            self.receive_one(&mut in_flight)?;
        }
        while !in_flight.is_empty() {
            self.receive_one(&mut in_flight)?;
        }
        Ok(())
    }

    fn receive_one(&mut self, in_flight: &mut VecDeque<(Instant, Fetched)>) -> Result<(), Failure> {
        let (sent, first) = in_flight.pop_front().expect("a fetch is in flight");
        let fetched =
            if self.arguments.verify { self.receive_whole(0)?.0 } else { first.repeated(self.receive_head()?) };
        self.count(sent, fetched);
        Ok(())
    }

    fn offset(&mut self, partition: i32, timestamp: i64) -> Result<i64, Failure> {
        let wanted = ListOffsetsPartition { partition_index: partition, timestamp, ..ListOffsetsPartition::default() };
        let topic = ListOffsetsTopic { name: self.topic.name.clone(), partitions: vec![wanted] };
        let request = ListOffsetsRequest { replica_id: -1, topics: vec![topic], ..ListOffsetsRequest::default() };
        let response = self.wire.call(&request)?;
        let found = response.topics.first().and_then(|topic| topic.partitions.first());
        let found = found.ok_or_else(|| Failure::error("the response of the node has no partition"))?;
        wire::check(found.error_code, &format!("listing offsets of partition {partition}"))?;
        Ok(found.offset)
    }

    fn request(&self, partition: i32, offset: i64) -> Result<Vec<u8>, Failure> {
        let bytes = i32::try_from(self.arguments.fetch_bytes).unwrap_or(i32::MAX);
        let partition = FetchPartition {
            partition,
            current_leader_epoch: -1,
            fetch_offset: offset,
            partition_max_bytes: bytes,
            ..FetchPartition::default()
        };
        let by_id = self.version >= 13;
        let topic = FetchTopic {
            topic: if by_id { String::new() } else { self.topic.name.clone() },
            topic_id: if by_id { self.topic.id } else { Uuid::nil() },
            partitions: vec![partition],
        };
        let request = FetchRequest {
            replica_id: -1,
            max_wait_ms: 500,
            min_bytes: 1,
            max_bytes: bytes,
            session_id: 0,
            session_epoch: -1,
            topics: vec![topic],
            ..FetchRequest::default()
        };
        let chunks =
            frame::request(0, CLIENT_ID, &request, self.version).map_err(|error| Failure::error(error.to_string()))?;
        Ok(frame::concatenated(&chunks).to_vec())
    }

    fn send(&mut self, request: &mut [u8]) -> Result<(), Failure> {
        let correlation_id = self.wire.next_correlation_id();
        if let Some(field) = request.get_mut(CORRELATION) {
            field.copy_from_slice(&correlation_id.to_be_bytes());
        }
        self.wire.write(&mut [IoSlice::new(request)])
    }

    /// Reads a response, decodes only its head, and returns the length of its records.
    fn receive_head(&mut self) -> Result<u64, Failure> {
        let length = self.wire.frame_length()?;
        let mut head = [0u8; HEAD_BYTES];
        let taken = length.min(HEAD_BYTES);
        let Some(front) = head.get_mut(..taken) else { return Ok(0) };
        self.wire.fill(front)?;
        let mut left = length.saturating_sub(taken);
        let head = Head::decode(front, self.version)?;
        while left > 0 {
            let part = left.min(SCRATCH_BYTES);
            let Some(scratch) = self.scratch.get_mut(..part) else { break };
            self.wire.fill(scratch)?;
            left = left.saturating_sub(part);
        }
        Ok(head.records)
    }

    /// Reads a response with its batches, and returns their size and the offset after them.
    fn receive_whole(&mut self, offset: i64) -> Result<(Fetched, i64), Failure> {
        let frame = self.wire.frame()?;
        let response: highwater_protocol::message::FetchResponse = wire::decode(frame, self.version)?;
        wire::check(response.error_code, "fetching")?;
        let mut fetched = Fetched::default();
        let mut next = offset;
        for partition in response.responses.into_iter().flat_map(|topic| topic.partitions) {
            wire::check(partition.error_code, &format!("fetching partition {}", partition.partition_index))?;
            let records = partition.records.as_ref().and_then(|records| records.bytes()).cloned().unwrap_or_default();
            next = next.max(self.read_batches(records, &mut fetched)?);
        }
        Ok((fetched, next))
    }

    /// Adds batches to `fetched`, and returns the offset after them.
    fn read_batches(&self, mut records: Bytes, fetched: &mut Fetched) -> Result<i64, Failure> {
        fetched.bytes = fetched.bytes.saturating_add(u64::try_from(records.len()).unwrap_or(0));
        let mut next = -1;
        let wrong = |error: RecordsError| Failure::error(format!("invalid batch: {error}"));
        while !records.is_empty() {
            match Batch::split_off(&mut records) {
                Ok(batch) => {
                    if self.arguments.verify {
                        verify_crc(&batch.bytes).map_err(wrong)?;
                    }
                    if !batch.header.is_control() {
                        fetched.records = fetched.records.saturating_add(batch.header.count.unsigned_abs().into());
                    }
                    next = batch.header.next_offset().0;
                }
                // The last batch of a fetch may be incomplete.
                Err(RecordsError::Truncated { .. }) => break,
                Err(error) => return Err(wrong(error)),
            }
        }
        Ok(next)
    }

    fn count(&mut self, sent: Instant, Fetched { bytes, records }: Fetched) {
        let now = Instant::now();
        self.progress.add(1);
        self.tally.requests = self.tally.requests.saturating_add(1);
        self.tally.bytes = self.tally.bytes.saturating_add(bytes);
        self.tally.records = self.tally.records.saturating_add(records);
        self.tally.begun.get_or_insert(sent);
        self.tally.ended = Some(now);
        record_latency(&mut self.tally.latency, now.saturating_duration_since(sent));
    }
}

/// The head of a response with one partition.
#[derive(Debug, Default, PartialEq, Eq)]
struct Head {
    records: u64,
}

impl Head {
    fn decode(bytes: &[u8], version: i16) -> Result<Self, Failure> {
        let (top, partition, head) = Self::fields(BytesMut::from(bytes), version)
            .map_err(|error| Failure::error(format!("cannot decode the node's fetch response: {error}")))?;
        wire::check(top, "fetching")?;
        wire::check(partition, "fetching a partition")?;
        Ok(head)
    }

    fn fields(bytes: BytesMut, version: i16) -> Result<(i16, i16, Self), DecodeError> {
        let flexible = ApiKey::Fetch.is_flexible(version);
        let mut reader = Reader::new(bytes);
        frame::response_header(&mut reader, ApiKey::Fetch, version)?;
        reader.i32()?;
        let top = if version >= 7 { reader.i16()? } else { 0 };
        if version >= 7 {
            reader.i32()?;
        }
        if count(&mut reader, flexible)? < 1 {
            return Ok((top, 0, Self::default()));
        }
        if version >= 13 {
            reader.uuid()?;
        } else {
            reader.string(flexible)?;
        }
        if count(&mut reader, flexible)? < 1 {
            return Ok((top, 0, Self::default()));
        }
        reader.i32()?;
        let partition = reader.i16()?;
        // High watermark, last stable offset and, from version 5 on, log start offset.
        for _ in 0..if version >= 5 { 3 } else { 2 } {
            reader.i64()?;
        }
        for _ in 0..count(&mut reader, flexible)?.max(0) {
            reader.i64()?;
            reader.i64()?;
            if flexible {
                reader.uvarint()?;
            }
        }
        if version >= 11 {
            reader.i32()?;
        }
        let records = count(&mut reader, flexible)?.max(0);
        Ok((top, partition, Self { records: u64::try_from(records).unwrap_or(0) }))
    }
}

/// Reads the length of an array or of bytes; -1 is null.
fn count(reader: &mut Reader, flexible: bool) -> Result<i64, DecodeError> {
    if flexible { Ok(i64::from(reader.uvarint()?).saturating_sub(1)) } else { Ok(i64::from(reader.i32()?)) }
}

#[cfg(test)]
mod tests {
    use highwater_protocol::message::fetch_response::{FetchResponse, FetchableTopicResponse, PartitionData};
    use highwater_protocol::wire::Payload;

    use super::*;

    #[test]
    fn the_head_of_every_version_is_decoded() {
        for version in 4..=18 {
            let records = Some(Payload::Bytes(Bytes::from(vec![7; 3000])));
            let partition = PartitionData { records, ..PartitionData::default() };
            let by_id = version >= 13;
            let topic = FetchableTopicResponse {
                topic: if by_id { String::new() } else { "a-topic".to_owned() },
                topic_id: if by_id { Uuid::from_u128(7) } else { Uuid::nil() },
                partitions: vec![partition],
            };
            let response = FetchResponse { responses: vec![topic], ..FetchResponse::default() };
            let whole = frame::concatenated(&frame::response(1, &response, version).expect("encodes"));
            let head = Head::decode(&whole[4..HEAD_BYTES], version).expect("decodes");
            assert_eq!(head, Head { records: 3000 }, "version {version}");
        }
    }
}
