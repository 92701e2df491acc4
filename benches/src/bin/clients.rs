//! Many clients with single records, as services send them. Each has a connection of its own and one request at a time.
//!
//! With `--rate`, latency counts from the moment at which a request was due, so that a broker that stalls hides nothing. Prints one
//! JSON line, with the processor time that the process `--pid` used for each counted request.

use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use clap::Parser;
use hdrhistogram::Histogram;
use highwater_benches::{Connection, Failure, Greeting, block_on, decode, encode, processor_time, report};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::{FetchRequest, ProduceResponse};
use highwater_protocol::records::batch::Batch;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::calls::produce_request;
use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::Instant;

const PRODUCE: i16 = 9;
const FETCH: i16 = 12;
const VALUE_BYTES: usize = 100;
/// How long a broker may take to open the partitions of a new topic.
const OPEN_WITHIN: Duration = Duration::from_secs(300);

#[derive(Parser)]
struct Load {
    address: SocketAddr,
    /// A topic that exists.
    #[arg(long, default_value = "clients")]
    topic: String,
    /// Its number of partitions.
    #[arg(long, default_value_t = 1)]
    partitions: usize,
    /// Connections that write with acks=all.
    #[arg(long, default_value_t = 1)]
    producers: usize,
    /// Connections that each tail one partition. If there are any, their fetches are counted in place of the writes.
    #[arg(long, default_value_t = 0)]
    consumers: usize,
    /// Records per second of all producers (default: as many as possible).
    #[arg(long)]
    rate: Option<f64>,
    /// Seconds of load before the measurement.
    #[arg(long, default_value_t = 0)]
    warmup: u64,
    #[arg(long, default_value_t = 10)]
    seconds: u64,
    /// The server's process.
    #[arg(long)]
    pid: Option<u32>,
    /// The server is `ceiling`.
    #[arg(long, conflicts_with = "consumers")]
    ceiling: bool,
}

/// A running load.
struct Run {
    load: Load,
    begun: Instant,
    /// The latencies of the counted requests in microseconds.
    latencies: Mutex<Histogram<u64>>,
}

fn main() -> ExitCode {
    report(block_on(measure(Load::parse())))
}

async fn measure(load: Load) -> Result<Value, Failure> {
    let greeting = if load.ceiling { Greeting::appends(load.request(0, 0)?.len()).to_bytes() } else { Vec::new() };
    let ends = if load.ceiling { Vec::new() } else { load.open_partitions().await? };
    let mut connections = Vec::new();
    // One after the other: a broker's queue of connections to accept is short.
    for _ in 0..load.producers + load.consumers {
        connections.push(Connection::open(load.address, &greeting).await?);
    }
    let run = Arc::new(Run { load, begun: Instant::now(), latencies: Mutex::new(Histogram::new(3)?) });
    let (load, mut clients) = (&run.load, JoinSet::new());
    for (number, connection) in connections.into_iter().enumerate() {
        let (run, partition) = (Arc::clone(&run), number % load.partitions);
        match ends.get(partition).copied().filter(|_| number >= load.producers) {
            Some(end) => clients.spawn(async move { run.tail(connection, partition, end).await }),
            None => clients.spawn(async move { run.produce(connection, number).await }),
        };
    }
    let mut wait = async |seconds| match tokio::time::timeout(Duration::from_secs(seconds), clients.join_next()).await {
        Ok(Some(ended)) => ended?,
        _ => Ok(()),
    };
    wait(load.warmup).await?;
    run.latencies.lock().map_err(|_| "a client panicked")?.reset();
    let (before, since) = (processor_time(load.pid)?, Instant::now());
    wait(load.seconds).await?;
    let (used, latencies) =
        (processor_time(load.pid)? - before, run.latencies.lock().map_err(|_| "a client panicked")?);
    let ms = |quantile| latencies.value_at_quantile(quantile) as f64 / 1000.0;
    Ok(json!({
        "requests_per_second": latencies.len() as f64 / since.elapsed().as_secs_f64(),
        "cpu_us_per_request": used.as_secs_f64() * 1e6 / latencies.len() as f64,
        "cpu_percent": used.as_secs_f64() / since.elapsed().as_secs_f64() * 100.0,
        "latency_ms_p50": ms(0.5),
        "latency_ms_p99": ms(0.99),
    }))
}

impl Load {
    /// Returns a request with one record. Its value ends with `sent_us`.
    fn request(&self, partition: usize, sent_us: u64) -> Result<Bytes, Failure> {
        let value = [&[b'x'; VALUE_BYTES - 8][..], &sent_us.to_be_bytes()].concat();
        let timestamp = i64::try_from(std::time::UNIX_EPOCH.elapsed()?.as_millis())?;
        let mut builder = BatchBuilder::new(Compression::None);
        builder.push(&Record { timestamp, value: Some(value.into()), ..Record::default() });
        encode(&produce_request(&self.topic, i32::try_from(partition)?, -1, builder.build()?), PRODUCE)
    }

    /// Writes a record to each partition as soon as it takes one, and returns their end offsets.
    async fn open_partitions(&self) -> Result<Vec<i64>, Failure> {
        let (mut connection, begun) = (Connection::open(self.address, &[]).await?, Instant::now());
        let mut ends = Vec::new();
        while ends.len() < self.partitions {
            match base_offset(connection.exchange(&self.request(ends.len(), 0)?).await?)? {
                Ok(offset) => ends.push(offset + 1),
                Err(code) if code.is_retriable() && begun.elapsed() < OPEN_WITHIN => {
                    tokio::time::sleep(Duration::from_millis(100)).await;
                }
                Err(code) => return Err(format!("partition {} takes no record: {code}", ends.len()).into()),
            }
        }
        Ok(ends)
    }
}

impl Run {
    /// Writes until it is dropped. The producers take turns, and so do the partitions.
    async fn produce(&self, mut connection: Connection, number: usize) -> Result<(), Failure> {
        let load = &self.load;
        let unchanged = load.request(number % load.partitions, 0)?;
        for turn in (number..).step_by(load.producers) {
            let response;
            let due;
            if let Some(rate) = load.rate {
                due = self.begun + Duration::from_secs_f64(turn as f64 / rate);
                tokio::time::sleep_until(due).await;
                let sent_us = u64::try_from(self.begun.elapsed().as_micros())?;
                response = connection.exchange(&load.request(turn % load.partitions, sent_us)?).await?;
            } else {
                // The load has to cost less than the broker.
                due = Instant::now();
                response = connection.exchange(&unchanged).await?;
            }
            if !load.ceiling {
                base_offset(response)?.map_err(|code| format!("a record was rejected: {code}"))?;
            }
            if load.consumers == 0 {
                self.count(due)?;
            }
        }
        Ok(())
    }

    /// Reads until it is dropped. Latency counts from the sending of the oldest record in a response.
    async fn tail(&self, mut connection: Connection, partition: usize, offset: i64) -> Result<(), Failure> {
        let partition = FetchPartition {
            partition: i32::try_from(partition)?,
            fetch_offset: offset,
            partition_max_bytes: 1 << 20,
            ..FetchPartition::default()
        };
        let topic = FetchTopic { topic: self.load.topic.clone(), partitions: vec![partition], ..FetchTopic::default() };
        let mut request =
            FetchRequest { max_wait_ms: 500, min_bytes: 1, topics: vec![topic], ..FetchRequest::default() };
        loop {
            let topics = connection.call(&request, FETCH).await?.responses;
            let data = topics.first().and_then(|topic| topic.partitions.first()).ok_or("a fetch has no partition")?;
            if data.error_code != 0 {
                return Err(format!("a fetch failed: {}", ErrorCode::from_number(data.error_code)).into());
            }
            let batches =
                Batch::all(data.records.as_ref().and_then(|records| records.bytes()).cloned().unwrap_or_default())?;
            if let (Some(first), Some(last)) = (batches.first(), batches.last()) {
                // After the value comes one byte, the number of headers.
                let sent_us = (&first.bytes[first.bytes.len() - 9..]).get_u64();
                self.count(self.begun + Duration::from_micros(sent_us))?;
                request.topics[0].partitions[0].fetch_offset = last.header.next_offset().0;
            }
        }
    }

    fn count(&self, since: Instant) -> Result<(), Failure> {
        let took = u64::try_from(since.elapsed().as_micros())?;
        Ok(self.latencies.lock().map_err(|_| "a client panicked")?.record(took)?)
    }
}

/// Returns the offset or the error in a response to Produce.
fn base_offset(response: BytesMut) -> Result<Result<i64, ErrorCode>, Failure> {
    let topics = decode::<ProduceResponse>(response, PRODUCE)?.responses;
    let first = topics.first().and_then(|topic| topic.partition_responses.first()).ok_or("a response is empty")?;
    Ok(if first.error_code == 0 { Ok(first.base_offset) } else { Err(ErrorCode::from_number(first.error_code)) })
}
