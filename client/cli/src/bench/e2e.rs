//! `bench e2e`: measures the time from sending a record to reading it.
//!
//! Records are scheduled in advance and contain their scheduled time. Latency counts from there, so that a stall of the broker or of
//! this client also counts for the records that it delays.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::{BufMut, Bytes, BytesMut};
use highwater_client::{Acks, Compression, Consumer, Producer, Record, StartFrom};
use highwater_common::units;
use serde_json::{Map, Value, json};
use tokio::sync::mpsc;

use super::produce::{acks, codec};
use super::report::{self, Tally, record_latency};
use super::topic;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::progress::Progress;

/// Every value begins with the number of the run, the number of the record, and its scheduled time.
const HEAD_BYTES: usize = 24;
/// How long to wait for the last records.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(50);
const MAX_POLL_RECORDS: usize = 10_000;
/// The most records that wait for acknowledgement.
const MAX_PENDING: usize = 1_000_000;

/// Arguments of `bench e2e`.
#[derive(clap::Args, Clone, Debug)]
pub struct E2eArguments {
    #[command(flatten)]
    connect: Connect,
    /// Use this topic; if it does not exist, create it and delete it afterwards.
    #[arg(short, long, default_value = "bench-e2e")]
    topic: String,
    /// Create a missing topic with this many partitions.
    #[arg(long, default_value_t = 1, value_parser = units::number::<i32>(1))]
    partitions: i32,
    /// Create a missing topic with this many replicas; -1 is the node's default.
    #[arg(long, default_value_t = -1, allow_negative_numbers = true, value_parser = units::number::<i16>(-1))]
    replication: i16,
    /// Send values of this size; less than 24 bytes counts as 24.
    #[arg(long, default_value = "1024", value_parser = units::size)]
    record_size: usize,
    /// Send this many records per second.
    #[arg(long, value_name = "N/s", default_value = "1000/s", value_parser = units::rate)]
    rate: f64,
    /// Send for this time.
    #[arg(long = "for", default_value = "30s", value_parser = units::duration)]
    duration: Duration,
    /// Send for this time before measuring.
    #[arg(long, default_value = "1s", value_parser = units::duration)]
    warmup: Duration,
    /// Wait for no replica (0), the leader (1) or a majority of the replicas (all).
    #[arg(long, default_value = "all", value_parser = acks, allow_negative_numbers = true)]
    acks: i16,
    /// Let a batch wait this long for more records.
    #[arg(long, default_value = "0ms", value_parser = units::duration)]
    linger: Duration,
    /// Compress with none, gzip, snappy, lz4 or zstd.
    #[arg(long, default_value = "none", value_parser = codec)]
    codec: Compression,
    /// Print a JSON object instead of text.
    #[arg(long)]
    json: bool,
}

/// Runs `bench e2e`.
pub(super) fn run(arguments: &E2eArguments) -> Result<(), Failure> {
    crate::block_on(run_in_topic(arguments))
}

/// Creates the topic if it is missing and runs the benchmark in it. Deletes the topic afterwards if this run created
/// it.
async fn run_in_topic(arguments: &E2eArguments) -> Result<(), Failure> {
    let connect = &arguments.connect;
    let name = &arguments.topic;
    let is_new = topic::create(connect, name, arguments.partitions, arguments.replication).await?;
    if is_new { topic::delete_after(connect, name, measure(arguments)).await } else { measure(arguments).await }
}

async fn measure(arguments: &E2eArguments) -> Result<(), Failure> {
    // Reader and writer have their own connections, so that a waiting fetch does not delay writes.
    let writer = super::connect_and_check_build(&arguments.connect).await?;
    let reader = arguments.connect.client().await?;
    let consumer = reader.consumer().topic(&arguments.topic).start_from(StartFrom::Latest);
    let consumer = arguments.connect.consumer(consumer, std::convert::identity)?.build().await?;
    let producer = arguments.connect.producer(writer.producer())?.acks(match arguments.acks {
        0 => Acks::None,
        1 => Acks::Leader,
        _ => Acks::All,
    });
    let producer = producer.linger(arguments.linger).compression(arguments.codec).build();
    let run = Run {
        number: crate::now_ms().unsigned_abs() ^ (u64::from(std::process::id()) << 44),
        begin: Instant::now(),
        warmup: arguments.warmup,
    };
    let due = Arc::new(AtomicU64::new(u64::MAX));
    let (progress, line) = Progress::start("records", Some(arguments.warmup + arguments.duration));
    let reading = tokio::spawn(read(consumer, run, Arc::clone(&due), progress));
    let sent = send(arguments, &producer, run).await;
    // Each delivery has reported its own result.
    drop(producer.close().await);
    due.store(*sent.as_ref().unwrap_or(&0), Ordering::Release);
    let tally = reading.await;
    line.end();
    let tally = tally.map_err(|error| Failure::Error(error.to_string()))?;
    sent?;
    report::print("e2e", settings(arguments), &tally?, arguments.json)
}

fn settings(arguments: &E2eArguments) -> Map<String, Value> {
    let settings = json!({
        "topic": arguments.topic, "record_bytes": arguments.record_size.max(HEAD_BYTES), "acks": arguments.acks,
        "rate_per_second": arguments.rate, "linger_ms": arguments.linger.as_secs_f64() * 1000.0,
        "codec": arguments.codec.name(),
    });
    match settings {
        Value::Object(map) => map,
        _ => Map::new(),
    }
}

/// Identifies the records of this run, since the topic may contain others.
#[derive(Clone, Copy)]
struct Run {
    number: u64,
    begin: Instant,
    warmup: Duration,
}

impl Run {
    fn value(&self, number: u64, due: Duration, size: usize) -> Bytes {
        let mut value = BytesMut::with_capacity(size.max(HEAD_BYTES));
        value.put_u64(self.number);
        value.put_u64(number);
        value.put_u64(u64::try_from(due.as_nanos()).unwrap_or(u64::MAX));
        value.resize(size.max(HEAD_BYTES), b'x');
        value.freeze()
    }

    /// Returns the scheduled time of a record of this run.
    fn due(&self, value: &[u8]) -> Option<Instant> {
        if u64_at(value, 0)? != self.number {
            return None;
        }
        Some(self.begin + Duration::from_nanos(u64_at(value, 16)?))
    }
}

fn u64_at(value: &[u8], position: usize) -> Option<u64> {
    let bytes = value.get(position..)?.first_chunk()?;
    Some(u64::from_be_bytes(*bytes))
}

/// Sends each record at its scheduled time, or at once if that has passed. Returns the number of records.
async fn send(arguments: &E2eArguments, producer: &Producer, run: Run) -> Result<u64, Failure> {
    let end = arguments.warmup + arguments.duration;
    let (pending, mut deliveries) = mpsc::channel(MAX_PENDING);
    let watching = tokio::spawn(async move {
        while let Some(delivery) = deliveries.recv().await {
            let delivery: highwater_client::Delivery = delivery;
            delivery.await?;
        }
        Ok::<(), highwater_client::Error>(())
    });
    let mut sent: u64 = 0;
    loop {
        #[expect(clippy::cast_precision_loss, reason = "a count of records is far below 2^52")]
        let due = Duration::from_secs_f64(sent as f64 / arguments.rate);
        if due >= end {
            break;
        }
        // Blocking is fine, since no other task runs on this thread. This sleep is exact to tens of microseconds, tokio's to a millisecond.
        std::thread::sleep(due.saturating_sub(run.begin.elapsed()));
        let record = Record::new(&arguments.topic).value(run.value(sent, due, arguments.record_size));
        let delivery = producer.enqueue(record).await?;
        sent = sent.saturating_add(1);
        if pending.send(delivery).await.is_err() {
            break;
        }
    }
    drop(pending);
    watching.await.map_err(|error| Failure::Error(error.to_string()))??;
    Ok(sent)
}

/// Reads until all sent records have arrived. `sent` is `u64::MAX` while records are still being sent.
async fn read(mut consumer: Consumer, run: Run, sent: Arc<AtomicU64>, progress: Progress) -> Result<Tally, Failure> {
    let mut tally = Tally::new()?;
    let mut seen: u64 = 0;
    let mut give_up_at: Option<Instant> = None;
    while seen < sent.load(Ordering::Acquire) {
        let records = consumer.poll(MAX_POLL_RECORDS, POLL).await?;
        let now = Instant::now();
        for record in records {
            let value = record.value.unwrap_or_default();
            let Some(due) = run.due(&value) else { continue };
            seen = seen.saturating_add(1);
            progress.add(1);
            if due >= run.begin + run.warmup {
                tally.requests = tally.requests.saturating_add(1);
                tally.records = tally.records.saturating_add(1);
                tally.bytes = tally.bytes.saturating_add(u64::try_from(value.len()).unwrap_or(0));
                tally.begun.get_or_insert(due);
                tally.ended = Some(now);
                record_latency(&mut tally.latency, now.saturating_duration_since(due));
            }
        }
        let wanted = sent.load(Ordering::Acquire);
        if wanted < u64::MAX && *give_up_at.get_or_insert(now + DRAIN_TIMEOUT) < now {
            return Err(Failure::TimedOut(format!(
                "{seen} of {wanted} records arrived within {DRAIN_TIMEOUT:?} after the last was sent"
            )));
        }
    }
    Ok(tally)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_contain_their_run_and_scheduled_time() {
        let run = Run { number: 7, begin: Instant::now(), warmup: Duration::ZERO };
        let value = run.value(3, Duration::from_millis(5), 100);
        assert_eq!((value.len(), run.due(&value)), (100, Some(run.begin + Duration::from_millis(5))));
        assert_eq!(run.value(3, Duration::ZERO, 0).len(), HEAD_BYTES);
        let other = Run { number: 8, ..run };
        assert_eq!((other.due(&value), run.due(b"short")), (None, None));
    }
}
