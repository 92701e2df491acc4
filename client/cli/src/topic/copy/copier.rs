//! Copies records in rounds, so that a later run can continue without gaps or duplicates.
//!
//! A round reads some records into memory, saves a checkpoint that describes them, and then writes them. It writes them in
//! an order that depends only on the source's offsets, and stops at the first failure. All runs use one producer id, and
//! number the records of a target partition from 0. So the sequence number of the copy's last batch in a partition says how
//! many records of an interrupted round are missing there, and these are the last ones of that round.
//!
//! If an earlier run still writes, the broker accepts each sequence number only once.

use std::cell::Cell;
use std::ops::Range;
use std::time::Duration;

use highwater_client::internal::{ConsumerBatchExt, ProducerExactExt};
use highwater_client::{ConsumerRecord, Delivery, Error, ErrorCode, ProducerBuilder, RecordRef};
use highwater_common::position::Position;
use tokio::time::Instant;

use super::checkpoint::{CheckpointStore, SAVE_INTERVAL, TargetPartition};
use super::conversion::PlacedRecord;
use super::job::CopyJob;
use super::plan::CopyPlan;
use super::reader::{FetchedBatch, NO_END, OffsetReader, OnDeletion};
use super::topic_log::{TopicLog, partition_number};
use crate::consume::warn_of_open_transaction;
use crate::failure::Failure;
use crate::progress::Progress;

/// The memory at which a round takes no further batch.
const ROUND_BYTES: usize = 32 << 20;
/// How long a round takes further batches after its first one.
const ROUND_TIME: Duration = Duration::from_millis(200);
/// The producer's buffer and its largest request, unless one record is larger.
const BUFFER_BYTES: usize = 16 << 20;
const REQUEST_BYTES: usize = 1 << 20;
/// More than the producer reserves for the lengths and attributes of a record, or for the lengths of a header.
const OVERHEAD_BYTES: usize = 64;
/// How often a copy that follows its source looks for added partitions.
const SOURCE_CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// How often and after which pause an interrupted round is tried again if its last batches are still arriving.
const RESUME_ATTEMPTS: u32 = 10;
const RESUME_PAUSE: Duration = Duration::from_secs(1);

pub(super) struct Copier<'a> {
    source: &'a TopicLog,
    target: &'a TopicLog,
    plan: &'a mut CopyPlan,
    store: CheckpointStore,
    producer: ProducerBuilder,
    on_deletion: OnDeletion,
    progress: &'a Progress,
    /// The number of records that this run has written.
    records: u64,
}

/// The records between two checkpoints.
struct Round {
    /// The records of each source partition.
    by_source: Vec<Vec<PlacedRecord>>,
    /// The offset in each source partition at which the round ends.
    ends: Vec<i64>,
    /// The memory of the records, and of the batches that they share it with.
    bytes: usize,
}

impl<'a> Copier<'a> {
    pub(super) fn new(
        job: &'a CopyJob<'_>,
        target: &'a TopicLog,
        plan: &'a mut CopyPlan,
        store: CheckpointStore,
        progress: &'a Progress,
    ) -> Result<Self, Failure> {
        let producer = job.arguments.connect.producer(target.client.producer())?.create_topics(false);
        let on_deletion = if job.arguments.skip_deleted { OnDeletion::Skip } else { OnDeletion::Fail };
        Ok(Self { source: &job.source, target, plan, store, producer, on_deletion, progress, records: 0 })
    }

    /// Copies up to the end that the source has once `is_following` is false. Returns the number of written records.
    pub(super) async fn run(mut self, is_following: &Cell<bool>) -> Result<u64, Failure> {
        self.plan.checkpoint.is_running = true;
        if self.plan.is_resumed {
            Box::pin(self.finish_interrupted_round()).await?;
        }

        let ranges = self.plan.checkpoint.sources.iter().map(|partition| partition.next..NO_END).collect();
        let mut reader = OffsetReader::new(self.source, ranges, self.on_deletion);
        if is_following.get() {
            Box::pin(self.follow(&mut reader, is_following)).await?;
        }

        reader.end_at(&self.source_ends().await?);
        while !reader.is_done() {
            self.copy_round(&mut reader).await?;
        }
        self.check_topics().await?;

        self.plan.checkpoint.is_running = false;
        self.store.save(self.target, &mut self.plan.checkpoint).await?;
        Ok(self.records)
    }

    async fn follow(&mut self, reader: &mut OffsetReader<'_>, is_following: &Cell<bool>) -> Result<(), Failure> {
        let first_ends = self.source.offsets(Position::Latest).await?;
        let mut has_caught_up = false;
        let mut next_check = Instant::now() + SOURCE_CHECK_INTERVAL;
        while is_following.get() {
            self.copy_round(reader).await?;

            let sources = &self.plan.checkpoint.sources;
            if !has_caught_up && sources.iter().zip(&first_ends).all(|(partition, end)| partition.next >= *end) {
                has_caught_up = true;
                self.progress
                    .say(&format!("following {}: stop its producers, and then press Ctrl-C", self.source.name()));
            }
            if next_check <= Instant::now() {
                self.check_topics().await?;
                next_check = Instant::now() + SOURCE_CHECK_INTERVAL;
            }
        }
        Ok(())
    }

    /// Fails if the source or the target was deleted or given more partitions. Keys would then go to the wrong ones.
    async fn check_topics(&self) -> Result<(), Failure> {
        self.source.check_unchanged().await?;
        self.target.check_unchanged().await
    }

    /// Returns where the committed records of each source partition end now.
    async fn source_ends(&self) -> Result<Vec<i64>, Failure> {
        let name = self.source.name();
        // In this order, new records do not look like an open transaction.
        let high_watermarks = self.source.high_watermarks().await?;
        let ends = self.source.offsets(Position::Latest).await?;

        for (index, (end, high_watermark)) in ends.iter().zip(high_watermarks).enumerate() {
            let next = self.plan.checkpoint.sources[index].next;
            if high_watermark < next {
                return Err(Failure::Error(format!(
                    "{name}-{index} ends at offset {high_watermark}, but was copied up to {next}: begin a new copy"
                )));
            }
            if high_watermark > *end {
                self.progress.clear();
                warn_of_open_transaction(name, partition_number(index), *end);
            }
        }
        Ok(ends)
    }

    async fn copy_round(&mut self, reader: &mut OffsetReader<'_>) -> Result<(), Failure> {
        let mut round = Round::new(self.source.partitions());
        let mut deadline = Instant::now() + SAVE_INTERVAL;
        while round.bytes < ROUND_BYTES && !reader.is_done() && Instant::now() < deadline {
            if let Some(fetched) = reader.poll().await? {
                deadline = deadline.min(Instant::now() + ROUND_TIME);
                self.add(&fetched, &mut round).await?;
            }
        }
        round.ends = reader.positions();

        // The checkpoint comes first, so that the next run knows all records that may be in the target.
        self.save(&round).await?;
        self.write(&round).await.map_err(write_failure)?;
        self.progress.set_left(reader.offsets_left());
        Ok(())
    }

    async fn add(&mut self, fetched: &FetchedBatch, round: &mut Round) -> Result<(), Failure> {
        let records = &mut round.by_source[fetched.partition];
        let before = records.len();
        self.plan.conversion.convert(fetched, records).await?;

        round.bytes += fetched.batch.decompressed_bytes() + (records.len() - before) * size_of::<PlacedRecord>();
        Ok(())
    }

    /// Writes the records of the checkpoint's round that the target lacks.
    async fn finish_interrupted_round(&mut self) -> Result<(), Failure> {
        let mut attempt = 1;
        loop {
            self.count_written().await?;
            let round = self.read_missing().await?;
            self.save(&round).await?;

            let Err(error) = self.write(&round).await else { return Ok(()) };
            if error.code() != Some(ErrorCode::OutOfOrderSequenceNumber) || attempt == RESUME_ATTEMPTS {
                return Err(write_failure(error));
            }
            attempt += 1;
            tokio::time::sleep(RESUME_PAUSE).await;
        }
    }

    /// Finds the batches that the target has of the checkpoint's round, and counts their records as written.
    async fn count_written(&mut self) -> Result<(), Failure> {
        let name = self.target.name();
        let checkpoint = &mut self.plan.checkpoint;
        let starts = self.target.offsets(Position::Earliest).await?;
        let ends = self.target.high_watermarks().await?;

        let mut ranges = Vec::new();
        for (index, (start, end)) in starts.into_iter().zip(ends).enumerate() {
            let partition = &checkpoint.targets[index];
            if end < partition.end {
                return Err(Failure::Error(format!("{name}-{index} has lost records of this copy: begin a new copy")));
            }
            let first = if partition.round_records > 0 { partition.end.max(start) } else { end };
            ranges.push(first..end);
        }

        let mut reader = OffsetReader::new(self.target, ranges, OnDeletion::Skip);
        while let Some(fetched) = reader.next_batch().await? {
            let header = fetched.batch.header();
            if header.producer_id != checkpoint.producer_id {
                continue;
            }
            let partition = &mut checkpoint.targets[fetched.partition];
            let records = partition.uncounted_records(header);
            if records > partition.round_records {
                return Err(Failure::Error(format!("another copy into {name} has gone on meanwhile: stop it first")));
            }
            partition.add_written(records, header.next_offset().0);
        }
        Ok(())
    }

    /// Reads the checkpoint's round again, and returns the records that are not written yet.
    async fn read_missing(&mut self) -> Result<Round, Failure> {
        let checkpoint = &self.plan.checkpoint;
        let missing: Vec<i64> = checkpoint.targets.iter().map(|partition| partition.round_records).collect();
        let ranges: Vec<Range<i64>> =
            checkpoint.sources.iter().map(|partition| partition.next..partition.round_end).collect();
        let mut round = Round::new(ranges.len());
        round.ends = ranges.iter().map(|range| range.end).collect();
        if missing.iter().all(|records| *records == 0) {
            return Ok(round);
        }

        let mut reader = OffsetReader::new(self.source, ranges, self.on_deletion);
        while let Some(fetched) = reader.next_batch().await? {
            self.add(&fetched, &mut round).await?;
        }
        round.keep_last(&missing);
        Ok(round)
    }

    async fn save(&mut self, round: &Round) -> Result<(), Failure> {
        let checkpoint = &mut self.plan.checkpoint;
        for (partition, end) in checkpoint.sources.iter_mut().zip(&round.ends) {
            partition.round_end = *end;
        }
        let counts = round.counts(checkpoint.targets.len());
        for (partition, records) in checkpoint.targets.iter_mut().zip(counts) {
            partition.round_records = records;
        }
        self.store.save(self.target, checkpoint).await
    }

    /// Writes a round that is saved, and moves the checkpoint in memory past it.
    async fn write(&mut self, round: &Round) -> Result<(), Error> {
        let name = self.target.name();
        let checkpoint = &mut self.plan.checkpoint;
        let sequences: Vec<i32> = checkpoint.targets.iter().map(TargetPartition::sequence).collect();
        let largest = round.records().map(|placed| size(&placed.record)).max().unwrap_or(0);
        let builder = self.producer.clone().max_request_bytes(largest.max(REQUEST_BYTES));
        let builder = builder.max_buffered_bytes(largest.max(BUFFER_BYTES));
        let producer = builder.build_exact(checkpoint.producer_id, name, &sequences);

        let mut last_deliveries: Vec<Option<Delivery>> = sequences.iter().map(|_| None).collect();
        for placed in round.records() {
            let enqueued = producer.enqueue_ref(borrowed(name, placed)).await;
            match enqueued {
                Ok(delivery) => last_deliveries[placed.target_partition] = Some(delivery),
                Err(error) => {
                    // This waits for the batches in flight. Their failure has the same cause.
                    drop(producer.close().await);
                    return Err(error);
                }
            }
        }
        producer.close().await?;

        for (partition, delivery) in checkpoint.targets.iter_mut().zip(last_deliveries) {
            let Some(delivery) = delivery else { continue };
            let records = partition.round_records;
            let last_offset = delivery.await?.offset;
            partition.add_written(records, last_offset + 1);
            self.records += records.unsigned_abs();
            self.progress.add(records.unsigned_abs());
        }
        for partition in &mut checkpoint.sources {
            partition.next = partition.round_end;
        }
        Ok(())
    }
}

impl Round {
    fn new(source_partitions: usize) -> Self {
        let by_source = std::iter::repeat_with(Vec::new).take(source_partitions).collect();
        Self { by_source, ends: Vec::new(), bytes: 0 }
    }

    /// Returns the records in the order in which they are written.
    fn records(&self) -> impl Iterator<Item = &PlacedRecord> {
        self.by_source.iter().flatten()
    }

    /// Returns the number of records for each target partition.
    fn counts(&self, target_partitions: usize) -> Vec<i64> {
        let mut counts = vec![0; target_partitions];
        for placed in self.records() {
            counts[placed.target_partition] += 1;
        }
        counts
    }

    /// Keeps only the last records for each target partition. `wanted` has their number, by partition.
    ///
    /// Counting from the end matters if compaction has removed records of the round from the source meanwhile. As many
    /// records may then be written twice, but none is skipped.
    fn keep_last(&mut self, wanted: &[i64]) {
        let mut left = self.counts(wanted.len());
        for records in &mut self.by_source {
            records.retain(|placed| {
                let partition = placed.target_partition;
                left[partition] -= 1;
                left[partition] < wanted[partition]
            });
        }
    }
}

/// Adds advice to the rejection of a record. The broker's message names no offset of the source.
fn write_failure(error: Error) -> Failure {
    match error.code() {
        Some(ErrorCode::InvalidRecord | ErrorCode::MessageTooLarge | ErrorCode::InvalidTimestamp) => Failure::Error(
            format!("{error}; add --dry-run to see the record's offset, and the setting that rejects it"),
        ),
        _ => error.into(),
    }
}

fn borrowed<'a>(topic: &'a str, placed: &'a PlacedRecord) -> RecordRef<'a> {
    let PlacedRecord { target_partition, record } = placed;
    let mut borrowed = RecordRef::new(topic).partition(partition_number(*target_partition));
    borrowed = borrowed.timestamp(record.timestamp).headers(&record.headers);
    if let Some(key) = &record.key {
        borrowed = borrowed.key(key);
    }
    if let Some(value) = &record.value {
        borrowed = borrowed.value(value);
    }
    borrowed
}

/// Returns an upper limit of the space that a record takes in the producer's buffer.
fn size(record: &ConsumerRecord) -> usize {
    let length = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
    let headers =
        record.headers.iter().map(|header| header.key.len() + length(header.value.as_deref()) + OVERHEAD_BYTES);
    headers.sum::<usize>() + length(record.key.as_deref()) + length(record.value.as_deref()) + OVERHEAD_BYTES
}

#[cfg(test)]
mod tests {
    use highwater_protocol::records::record::Record;

    use super::*;
    use crate::decoding::consumer_record;

    /// Returns the offsets that are kept of a round. Each record has an offset and a target partition.
    fn kept(by_source: &[&[(i64, usize)]], wanted: &[i64]) -> Vec<i64> {
        let mut round = Round::new(by_source.len());
        for (placed, records) in round.by_source.iter_mut().zip(by_source) {
            for &(offset, target_partition) in *records {
                let record = consumer_record("t", 0, Record { offset, ..Record::default() });
                placed.push(PlacedRecord { target_partition, record });
            }
        }
        round.keep_last(wanted);
        round.records().map(|placed| placed.record.offset).collect()
    }

    #[test]
    fn the_missing_records_are_the_last_ones_of_each_target_partition() {
        let round: [&[(i64, usize)]; 2] = [&[(0, 0), (1, 1), (2, 0)], &[(10, 1), (11, 0)]];
        assert_eq!(kept(&round, &[2, 0]), [2, 11]);
        assert_eq!(kept(&round, &[0, 2]), [1, 10]);
        assert_eq!(kept(&round, &[9, 1]), [0, 2, 10, 11], "the source has lost some");
    }
}
