//! `bench produce`: sends the same encoded batch again and again, so that it measures the broker and not the client.
//!
//! With `--rate`, requests are scheduled in advance. Latency counts from the scheduled time, so that a stall of the broker also counts
//! for the requests that it delays.

use std::collections::VecDeque;
use std::io::IoSlice;
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use highwater_client::Client;
use highwater_common::units;
use highwater_protocol::api::ApiKey;
use highwater_protocol::frame;
use highwater_protocol::message::produce_request::{PartitionProduceData, ProduceRequest, TopicProduceData};
use highwater_protocol::message::{MetadataRequest, ProduceResponse};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use serde_json::{Map, Value, json};

use super::report::{self, Tally, record_latency};
use super::topic;
use super::wire::{self, BenchTopic, CLIENT_ID, ConnectionPlan, Wire};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::progress::Progress;

/// Kafka's number for `acks=all`.
const ALL_REPLICAS: i16 = -1;
/// The timeout in the requests.
const TIMEOUT_MS: i32 = 30_000;
/// The correlation id in a request frame, after the length, the API key and the version.
const CORRELATION: std::ops::Range<usize> = 8..12;

/// Arguments of `bench produce`.
#[derive(clap::Args, Clone, Debug)]
pub struct ProduceArguments {
    #[command(flatten)]
    connect: Connect,
    /// Write to this topic; create it if it does not exist.
    #[arg(short, long, default_value = "bench")]
    topic: String,
    /// Create a missing topic with this many partitions.
    #[arg(long, default_value_t = 1, value_parser = units::number::<i32>(1))]
    partitions: i32,
    /// Create a missing topic with this many replicas; -1 is the node's default.
    #[arg(long, default_value_t = -1, allow_negative_numbers = true, value_parser = units::number::<i16>(-1))]
    replication: i16,
    /// Send values of this size.
    #[arg(long, default_value = "1024", value_parser = units::size)]
    record_size: usize,
    /// Begin each value with this id of a schema, for a topic with value.schema.validation=id.
    #[arg(long, value_name = "ID", value_parser = units::number::<i32>(1))]
    schema_id: Option<i32>,
    /// Send batches of this size, one per request.
    #[arg(long, default_value = "65536", value_parser = units::size)]
    batch_size: usize,
    /// Wait for no replica (0), the leader (1) or a majority of the replicas (all, the default).
    #[arg(long, value_parser = acks, allow_negative_numbers = true)]
    acks: Option<i16>,
    /// Keep this many requests in flight on each connection.
    #[arg(long, default_value_t = 5, value_parser = units::number::<usize>(1))]
    depth: usize,
    /// Open this many connections per node; they share its partitions.
    #[arg(long, default_value_t = 1, value_parser = units::number::<usize>(1))]
    connections: usize,
    /// Send for this time.
    #[arg(long = "for", default_value = "30s", value_parser = units::duration)]
    duration: Duration,
    /// Send for this time before measuring.
    #[arg(long, default_value = "0s", value_parser = units::duration)]
    warmup: Duration,
    /// Send this many records per second over all connections (default: as many as possible).
    #[arg(long, value_name = "N/s", value_parser = units::rate)]
    rate: Option<f64>,
    /// Compress with none (the default), gzip, snappy, lz4 or zstd.
    #[arg(long, value_parser = codec)]
    codec: Option<Compression>,
    /// Delete the topic afterwards if this run created it. Without it, `bench consume` can read the records.
    #[arg(long)]
    delete: bool,
    /// Print a JSON object instead of text.
    #[arg(long)]
    json: bool,
}

impl ProduceArguments {
    /// Returns a copy of the arguments with the client properties `acks` and `compression.type` applied.
    fn with_properties(&self) -> Result<Self, Failure> {
        Ok(Self {
            acks: self.connect.flag_or_property(self.acks, "acks", acks)?,
            codec: self.connect.flag_or_property(self.codec, "compression.type", codec)?,
            ..self.clone()
        })
    }

    fn acks(&self) -> i16 {
        self.acks.unwrap_or(ALL_REPLICAS)
    }

    fn codec(&self) -> Compression {
        self.codec.unwrap_or(Compression::None)
    }
}

/// Runs `bench produce`.
pub(super) fn run(arguments: &ProduceArguments) -> Result<(), Failure> {
    let arguments = &arguments.with_properties()?;
    let connect = &arguments.connect;
    let name = &arguments.topic;
    let is_new = crate::block_on(topic::create(connect, name, arguments.partitions, arguments.replication))?;
    if is_new && arguments.delete {
        let arguments = arguments.clone();
        let on_a_thread = async {
            let measured = tokio::task::spawn_blocking(move || measure(&arguments, true)).await;
            measured.map_err(|error| Failure::error(error.to_string()))?
        };
        return crate::block_on(topic::delete_after(connect, name, on_a_thread));
    }
    let measured = measure(arguments, is_new);
    if is_new {
        eprintln!(
            "kept topic {name} for `highwater bench consume`; its records expire after a day. Use --delete to delete it"
        );
    }
    measured
}

fn measure(arguments: &ProduceArguments, is_new: bool) -> Result<(), Failure> {
    let client = crate::block_on(super::connect_and_check_build(&arguments.connect))?;
    let topic = wire::topic(&client, &arguments.topic, is_new)?;
    let (batch, records) = batch(arguments)?;
    let begin = Instant::now();
    let mut tally = Tally::new()?;
    let mut version = 0;
    let shares = wire::connection_plans(&topic, arguments.connections);
    let (progress, line) = Progress::start("records", Some(arguments.warmup + arguments.duration));
    let sent = std::thread::scope(|scope| {
        let threads: Vec<_> = (0..shares.len())
            .map(|number| {
                let client = &client;
                let topic = &topic;
                let shares = &shares;
                let progress = progress.clone();
                let batch = (batch.clone(), records);
                scope.spawn(move || {
                    let mut load = ProduceLoad::connect(client, arguments, topic, shares, batch, number, begin)?;
                    load.progress = progress;
                    load.run()?;
                    Ok::<_, Failure>((load.tally, load.version))
                })
            })
            .collect();
        for thread in threads {
            let done = thread.join().map_err(|_| Failure::error("the thread of a connection panicked"))?;
            let (part, used) = done?;
            tally.add(&part)?;
            version = used;
        }
        Ok::<_, Failure>(())
    });
    line.end();
    sent?;
    report::print("produce", settings(arguments, &topic, batch.len(), records, version), &tally, arguments.json)
}

fn settings(
    arguments: &ProduceArguments,
    topic: &BenchTopic,
    batch: usize,
    records: u64,
    version: i16,
) -> Map<String, Value> {
    let settings = json!({
        "topic": arguments.topic, "partitions": topic.leaders.len(), "record_bytes": arguments.record_size,
        "batch_bytes": batch, "batch_records": records, "acks": arguments.acks(), "depth": arguments.depth,
        "connections": arguments.connections, "codec": arguments.codec().name(), "rate_per_second": arguments.rate,
        "api_version": version,
    });
    match settings {
        Value::Object(map) => map,
        _ => Map::new(),
    }
}

/// Builds a batch of about the requested size, and returns it with its number of records: at least one, and no more
/// than `--rate` allows in the whole run.
fn batch(arguments: &ProduceArguments) -> Result<(Bytes, u64), Failure> {
    let mut builder = BatchBuilder::new(arguments.codec());
    let timestamp = crate::now_ms();
    let mut noise = Noise(0x9e37_79b9_7f4a_7c15);
    let records_of_run = arguments.rate.map_or(f64::INFINITY, |rate| rate * arguments.duration.as_secs_f64());
    for records in 1u32.. {
        let prefix = arguments.schema_id.into_iter().flat_map(highwater_schema::frame::prefix);
        let value = prefix.chain(std::iter::repeat_with(|| noise.letter())).take(arguments.record_size).collect();
        builder.push(&Record { timestamp, value: Some(value), ..Record::default() });
        // Stops before a record would exceed the size. The overhead of a record is below 32 bytes.
        let is_full = builder.bytes().saturating_add(arguments.record_size).saturating_add(32) > arguments.batch_size;
        if is_full || f64::from(records) >= records_of_run {
            break;
        }
    }
    let records = u64::try_from(builder.count()).unwrap_or(0);
    let batch = builder.build().map_err(|error| Failure::error(error.to_string()))?;
    Ok((batch.freeze(), records))
}

/// Pseudo-random letters (xorshift), which compress about as well as text. Every run sends the same bytes.
struct Noise(u64);

impl Noise {
    fn letter(&mut self) -> u8 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        b'a' + u8::try_from(self.0 % 26).unwrap_or(0)
    }
}

/// An encoded request without its batch. Only the correlation id changes each time it is sent.
struct EncodedRequest {
    head: Vec<u8>,
    tail: Bytes,
}

/// The load of one connection.
struct ProduceLoad<'a> {
    arguments: &'a ProduceArguments,
    wire: Wire,
    version: i16,
    prepared: Vec<EncodedRequest>,
    batch: Bytes,
    records: u64,
    begin: Instant,
    /// The time between two requests of this connection, with `--rate`.
    interval: Option<Duration>,
    /// The time between two requests of all connections; zero without `--rate`.
    spacing: Duration,
    first_due: Instant,
    /// The scheduled times of the requests in flight.
    in_flight: VecDeque<Instant>,
    tally: Tally,
    progress: Progress,
}

impl<'a> ProduceLoad<'a> {
    fn connect(
        client: &Client,
        arguments: &'a ProduceArguments,
        topic: &BenchTopic,
        shares: &[ConnectionPlan],
        (batch, records): (Bytes, u64),
        number: usize,
        begin: Instant,
    ) -> Result<Self, Failure> {
        let connections = shares.len();
        let share = &shares[number];
        let wire = Wire::connect(client, &share.leader)?;
        let version = wire.version(ApiKey::Produce, i16::MAX)?;
        let prepared: Result<Vec<EncodedRequest>, Failure> =
            share.partitions.iter().map(|partition| prepare(arguments, topic, *partition, &batch, version)).collect();
        #[expect(clippy::cast_precision_loss, reason = "counts of records and connections are far below 2^52")]
        let interval = arguments.rate.map(|rate| Duration::from_secs_f64(records as f64 * connections as f64 / rate));
        let phase = interval.unwrap_or_default().mul_f64(ratio(number, connections));
        Ok(Self {
            arguments,
            wire,
            version,
            prepared: prepared?,
            batch,
            records,
            begin,
            interval,
            spacing: interval.unwrap_or_default().mul_f64(ratio(1, connections)),
            first_due: begin + phase,
            in_flight: VecDeque::new(),
            tally: Tally::new()?,
            progress: Progress::default(),
        })
    }

    fn run(&mut self) -> Result<(), Failure> {
        let end = self.begin + self.arguments.warmup + self.arguments.duration;
        let mut sent: u32 = 0;
        loop {
            let now = Instant::now();
            let due = self.interval.map_or(now, |interval| self.first_due + interval * sent);
            if due.max(now) >= end {
                break;
            }
            let is_full = self.in_flight.len() >= self.arguments.depth.max(1);
            if is_full {
                self.receive()?;
            } else if due <= now {
                self.send(sent, if self.interval.is_some() { due } else { now })?;
                sent = sent.wrapping_add(1);
            } else if self.wire.readable(due)? {
                self.receive()?;
            }
        }
        while !self.in_flight.is_empty() {
            self.receive()?;
        }
        self.wait_for_broker()
    }

    fn send(&mut self, number: u32, due: Instant) -> Result<(), Failure> {
        let correlation_id = self.wire.next_correlation_id();
        let which = usize::try_from(number).unwrap_or(0) % self.prepared.len().max(1);
        let Some(request) = self.prepared.get_mut(which) else {
            return Err(Failure::error("this connection has no partition"));
        };
        if let Some(field) = request.head.get_mut(CORRELATION) {
            field.copy_from_slice(&correlation_id.to_be_bytes());
        }
        let mut parts = [IoSlice::new(&request.head), IoSlice::new(&self.batch), IoSlice::new(&request.tail)];
        self.wire.write(&mut parts)?;
        if self.arguments.acks() == 0 {
            // There is no response, so written requests count. `wait_for_broker` waits until the broker has read them.
            self.count(due, None);
        } else {
            self.in_flight.push_back(due);
        }
        Ok(())
    }

    fn receive(&mut self) -> Result<(), Failure> {
        let frame = self.wire.frame()?;
        let response: ProduceResponse = wire::decode(frame, self.version)?;
        for partition in response.responses.iter().flat_map(|topic| &topic.partition_responses) {
            wire::check(partition.error_code, &format!("producing to partition {}", partition.index))?;
        }
        let Some(due) = self.in_flight.pop_front() else {
            return Err(Failure::error("the node answered a request that was never sent"));
        };
        self.count(due, Some(due.elapsed()));
        Ok(())
    }

    fn count(&mut self, due: Instant, latency: Option<Duration>) {
        self.progress.add(self.records);
        if due < self.begin + self.arguments.warmup {
            return;
        }
        self.tally.requests = self.tally.requests.saturating_add(1);
        self.tally.records = self.tally.records.saturating_add(self.records);
        self.tally.bytes = self.tally.bytes.saturating_add(u64::try_from(self.batch.len()).unwrap_or(0));
        self.tally.cover(due, Instant::now(), self.spacing);
        if let Some(latency) = latency {
            record_latency(&mut self.tally.latency, latency);
        }
    }

    /// With `acks=0`, waits until the broker has read all requests. It handles them in order, so the answer to one more request is enough.
    fn wait_for_broker(&mut self) -> Result<(), Failure> {
        if self.arguments.acks() == 0 && self.tally.requests > 0 {
            self.wire.call(&MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() })?;
            self.tally.ended = self.tally.ended.max(Some(Instant::now()));
        }
        Ok(())
    }
}

#[expect(clippy::cast_precision_loss, reason = "a number of connections")]
fn ratio(part: usize, whole: usize) -> f64 {
    part as f64 / whole.max(1) as f64
}

fn prepare(
    arguments: &ProduceArguments,
    topic: &BenchTopic,
    partition: i32,
    batch: &Bytes,
    version: i16,
) -> Result<EncodedRequest, Failure> {
    let partition = PartitionProduceData { index: partition, records: Some(BytesMut::from(&batch[..])) };
    // Version 13 identifies topics by id, older versions by name.
    let by_id = version >= 13;
    let data = TopicProduceData {
        name: if by_id { String::new() } else { topic.name.clone() },
        topic_id: if by_id { topic.id } else { uuid::Uuid::nil() },
        partition_data: vec![partition],
    };
    let acks = arguments.acks();
    let request = ProduceRequest { transactional_id: None, acks, timeout_ms: TIMEOUT_MS, topic_data: vec![data] };
    let chunks = frame::request(0, CLIENT_ID, &request, version).map_err(|error| Failure::error(error.to_string()))?;
    let whole = frame::concatenated(&chunks);
    // After the batch come three empty sections of tagged fields: of the partition, the topic and the request.
    let trailer = if ApiKey::Produce.is_flexible(version) { 3 } else { 0 };
    let end = whole.len().saturating_sub(trailer);
    let start = end.saturating_sub(batch.len());
    if whole.slice(start..end) != *batch {
        return Err(Failure::error(format!(
            "the batch is at an unexpected position in a Produce request of version {version}"
        )));
    }
    Ok(EncodedRequest { head: whole.slice(..start).to_vec(), tail: whole.slice(end..) })
}

pub(super) fn acks(text: &str) -> Result<i16, String> {
    match text.to_ascii_lowercase().as_str() {
        "0" => Ok(0),
        "1" => Ok(1),
        "all" | "-1" => Ok(ALL_REPLICAS),
        _ => Err(format!("acks {text}: write 0, 1 or all")),
    }
}

pub(super) fn codec(text: &str) -> Result<Compression, String> {
    Compression::from_name(&text.to_ascii_lowercase())
        .ok_or_else(|| format!("codec {text}: write none, gzip, snappy, lz4 or zstd"))
}
