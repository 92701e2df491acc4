//! Producers as Kafka's client runs them at full load: five requests in flight, each with batches of 16 KiB for several
//! partitions. Also a bare loop that makes as many bytes durable in as many files, without a broker.

use std::io::{BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use clap::Parser;
use highwater_benches::{Failure, decode, encode, report};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_protocol::message::{ProduceRequest, ProduceResponse};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_storage::disk::os::OsDisk;
use highwater_storage::disk::{Disk, OpenMode, WHOLE_FILE, WriteBack};
use serde_json::{Value, json};

const PRODUCE: i16 = 9;
const IN_FLIGHT: usize = 5;
const VALUE_BYTES: usize = 1024;
/// As many as fit into Kafka's default `batch.size`.
const BATCH_RECORDS: usize = 15;

#[derive(Parser)]
struct Load {
    #[command(subcommand)]
    target: Target,
    #[arg(long)]
    partitions: usize,
    #[arg(long)]
    producers: usize,
    /// Batches in a request; at most one for each partition.
    #[arg(long)]
    batches: usize,
    #[arg(long)]
    seconds: f64,
}

#[derive(clap::Subcommand)]
enum Target {
    /// Write to a topic that exists on one node.
    Broker { address: SocketAddr, topic: String },
    /// Append to files in a directory, which is created.
    Files { dir: PathBuf },
}

fn main() -> ExitCode {
    report(Load::parse().measure())
}

impl Load {
    fn measure(&self) -> Result<Value, Failure> {
        let batch = batch()?;
        let begun = Instant::now();
        let end = begun + Duration::from_secs_f64(self.seconds);
        let batches = match &self.target {
            Target::Broker { address, topic } => self.produce(*address, &self.requests(topic, &batch)?, end)?,
            Target::Files { dir } => self.append(dir, &batch, end)?,
        };

        let bytes = batches * batch.len();
        let seconds = begun.elapsed().as_secs_f64();
        Ok(json!({"bytes": bytes, "seconds": seconds, "mb_per_second": bytes as f64 / 1e6 / seconds}))
    }

    /// Returns requests that take the partitions in turn, until they would repeat.
    fn requests(&self, topic: &str, batch: &BytesMut) -> Result<Vec<Bytes>, Failure> {
        let mut partitions = (0..i32::try_from(self.partitions)?).cycle().peekable();
        let mut requests = Vec::new();
        while requests.is_empty() || partitions.peek() != Some(&0) {
            let mut data = TopicProduceData { name: topic.to_owned(), ..TopicProduceData::default() };
            for index in partitions.by_ref().take(self.batches) {
                data.partition_data.push(PartitionProduceData { index, records: Some(batch.clone()) });
            }
            let request =
                ProduceRequest { transactional_id: None, acks: -1, timeout_ms: 60_000, topic_data: vec![data] };
            requests.push(encode(&request, PRODUCE)?);
        }
        Ok(requests)
    }

    /// Returns the number of acknowledged batches.
    fn produce(&self, address: SocketAddr, requests: &[Bytes], end: Instant) -> Result<usize, Failure> {
        std::thread::scope(|scope| {
            let mut producers = Vec::new();
            for number in 0..self.producers {
                let own = requests.iter().cycle().skip(number * requests.len() / self.producers);
                producers.push(scope.spawn(move || send(address, own.take_while(|_| Instant::now() < end))));
            }

            let mut answered = 0;
            for producer in producers {
                answered += producer.join().map_err(|_| "a producer panicked")??;
            }
            Ok(answered * self.batches)
        })
    }

    /// Appends what the producers would have in flight, syncs it, and begins again. Returns the number of batches.
    fn append(&self, dir: &Path, batch: &[u8], end: Instant) -> Result<usize, Failure> {
        std::fs::create_dir(dir)?;
        let mut files = Vec::new();
        for number in 0..self.partitions {
            files.push(OsDisk.open(&dir.join(number.to_string()), OpenMode::CreateNew)?);
        }

        let mut appended = 0;
        while Instant::now() < end {
            let numbers = appended..appended + self.producers * IN_FLIGHT * self.batches;
            appended = numbers.end;
            for number in numbers.clone() {
                let position = number / files.len() * batch.len();
                files[number % files.len()].write_at(&[batch], position as u64)?;
            }

            let written: Vec<_> = numbers.take(files.len()).map(|number| &files[number % files.len()]).collect();
            for step in [WriteBack::Start, WriteBack::Wait] {
                written.iter().try_for_each(|file| file.write_back(step, WHOLE_FILE))?;
            }
            written.iter().try_for_each(|file| file.sync_data())?;
        }
        Ok(appended)
    }
}

fn batch() -> Result<BytesMut, Failure> {
    let timestamp = i64::try_from(std::time::UNIX_EPOCH.elapsed()?.as_millis())?;
    let mut builder = BatchBuilder::new(Compression::None);
    for _ in 0..BATCH_RECORDS {
        builder.push(&Record { timestamp, value: Some(vec![b'x'; VALUE_BYTES].into()), ..Record::default() });
    }
    Ok(builder.build()?)
}

/// Sends requests over a new connection, and returns their number once all are acknowledged.
fn send<'a>(address: SocketAddr, requests: impl Iterator<Item = &'a Bytes>) -> Result<usize, Failure> {
    let stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    let mut responses = BufReader::new(&stream);

    let mut sent = 0;
    for request in requests {
        if sent >= IN_FLIGHT {
            receive(&mut responses)?;
        }
        (&stream).write_all(request)?;
        sent += 1;
    }
    for _ in 0..sent.min(IN_FLIGHT) {
        receive(&mut responses)?;
    }
    Ok(sent)
}

fn receive(responses: &mut impl Read) -> Result<(), Failure> {
    let mut length = [0; 4];
    responses.read_exact(&mut length)?;
    let mut frame = BytesMut::zeroed(usize::try_from(i32::from_be_bytes(length))?);
    responses.read_exact(&mut frame)?;

    let response: ProduceResponse = decode(frame, PRODUCE)?;
    for partition in response.responses.iter().flat_map(|topic| &topic.partition_responses) {
        let code = ErrorCode::from_number(partition.error_code);
        if !code.is_none() {
            return Err(format!("partition {} rejected a batch: {code}", partition.index).into());
        }
    }
    Ok(())
}
