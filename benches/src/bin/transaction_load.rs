//! Producers that write one transaction after the other, each with its own connections. Prints one JSON line.
//!
//! The topic must exist. Records go to its partitions in turn, without compression.

use std::time::{Duration, Instant};

use bytes::Bytes;
use clap::Parser;
use futures_util::future::try_join_all;
use hdrhistogram::Histogram;
use highwater_client::{Client, Compression, Consumer, Isolation, Producer, Record, TransactionalProducer};
use serde_json::json;

const READ_TIMEOUT: Duration = Duration::from_secs(60);

type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

#[derive(Parser, Clone)]
struct Load {
    /// Addresses of brokers.
    bootstrap: String,
    /// Topic to write to.
    topic: String,
    /// Run this many producers.
    #[arg(long, default_value_t = 1)]
    producers: usize,
    /// Write this many records in each transaction.
    #[arg(long, default_value_t = 1)]
    records: usize,
    /// Write values of this size.
    #[arg(long, default_value_t = 1024)]
    record_bytes: usize,
    /// Measure for this long.
    #[arg(long, default_value_t = 10)]
    seconds: u64,
    /// Write the same records without transactions, and wait for their acknowledgements instead of a commit.
    #[arg(long)]
    plain: bool,
    /// Wait after each commit until a consumer of committed records has them.
    #[arg(long, conflicts_with_all = ["producers", "plain"])]
    read: bool,
}

enum AnyProducer {
    Plain(Producer),
    Transactional(TransactionalProducer),
}

struct Writer {
    load: Load,
    producer: AnyProducer,
    consumer: Option<Consumer>,
    value: Bytes,
    partitions: usize,
    next_partition: usize,
}

/// The times of one transaction.
struct Sample {
    /// From the request EndTxn to its response.
    end_txn: Option<Duration>,
    /// From the beginning of the transaction until the consumer has its records.
    visible: Option<Duration>,
}

#[tokio::main]
async fn main() -> Result<()> {
    let load = Load::parse();
    let writers = try_join_all((0..load.producers).map(|number| Writer::start(load.clone(), number))).await?;
    let begun = Instant::now();
    let end = begun + Duration::from_secs(load.seconds);
    let mut samples = Vec::new();
    for written in try_join_all(writers.into_iter().map(|writer| tokio::spawn(writer.run_until(end)))).await? {
        samples.extend(written?);
    }
    let rate = samples.len() as f64 / begun.elapsed().as_secs_f64();
    let megabytes = (load.records * load.record_bytes) as f64 / 1e6;
    let mut figures = json!({ "per_second": rate, "mb_per_second": rate * megabytes });
    let end_txn = histogram(samples.iter().filter_map(|one| one.end_txn))?;
    let visible = histogram(samples.iter().filter_map(|one| one.visible))?;
    for (name, times) in [("end_txn", end_txn), ("visible", visible)].iter().filter(|(_, times)| !times.is_empty()) {
        for percentile in [50.0, 99.0] {
            figures[format!("{name}_ms_p{percentile}")] = json!(times.value_at_percentile(percentile) as f64 / 1e3);
        }
    }
    println!("{figures}");
    Ok(())
}

fn histogram(times: impl Iterator<Item = Duration>) -> Result<Histogram<u64>> {
    let mut histogram = Histogram::new(3)?;
    for time in times {
        histogram.record(time.as_micros().try_into()?)?;
    }
    Ok(histogram)
}

impl Writer {
    /// Connects, and writes once, which is not measured.
    async fn start(load: Load, number: usize) -> Result<Self> {
        let client = Client::builder(&load.bootstrap).connect().await?;
        let partitions = client.admin().describe_topic(&load.topic).await?.partitions.len();
        // The default pause of 100 ms would be measured whenever a broker answers CONCURRENT_TRANSACTIONS.
        let builder = client.producer().compression(Compression::None).set("retry.backoff.ms", "5")?;
        let producer = if load.plain {
            AnyProducer::Plain(builder.build())
        } else {
            AnyProducer::Transactional(builder.transactional(format!("load-{number}")).build().await?)
        };
        let reader = client.consumer().topic(&load.topic).isolation(Isolation::ReadCommitted);
        let consumer = if load.read { Some(reader.build().await?) } else { None };
        let value = Bytes::from(vec![b'x'; load.record_bytes]);
        let mut writer = Self { load, producer, consumer, value, partitions, next_partition: number };
        writer.write().await?;
        Ok(writer)
    }

    async fn run_until(mut self, end: Instant) -> Result<Vec<Sample>> {
        let mut samples = Vec::new();
        while Instant::now() < end {
            samples.push(self.write().await?);
        }
        Ok(samples)
    }

    async fn write(&mut self) -> Result<Sample> {
        let records: Vec<Record> = (0..self.load.records).map(|_| self.next_record()).collect();
        let begun = Instant::now();
        let end_txn = match &mut self.producer {
            AnyProducer::Plain(producer) => {
                let mut deliveries = Vec::new();
                for record in records {
                    deliveries.push(producer.enqueue(record).await?);
                }
                producer.flush().await;
                try_join_all(deliveries).await?;
                None
            }
            AnyProducer::Transactional(producer) => {
                let transaction = producer.begin().await?;
                for record in records {
                    transaction.enqueue(record).await?;
                }
                transaction.flush().await?;
                let flushed = Instant::now();
                transaction.commit().await?;
                Some(flushed.elapsed())
            }
        };
        let Some(consumer) = &mut self.consumer else { return Ok(Sample { end_txn, visible: None }) };
        for _ in 0..self.load.records {
            consumer.poll(1, READ_TIMEOUT).await?.pop().ok_or("a committed record did not arrive")?;
        }
        Ok(Sample { end_txn, visible: Some(begun.elapsed()) })
    }

    fn next_record(&mut self) -> Record {
        self.next_partition = (self.next_partition + 1) % self.partitions;
        Record::new(&self.load.topic).partition(self.next_partition as i32).value(self.value.clone())
    }
}
