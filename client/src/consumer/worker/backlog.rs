//! The records that a worker has read and not finished.
//!
//! Invariant: of the records with one key in one partition, at most one is ready or running, and that is the oldest.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::watch;

use crate::group::offsets::Offsets;
use crate::group::{OffsetAndMetadata, TopicPartition};
use crate::record::ConsumerRecord;

/// A worker reads no further while it holds this many records that have not started, or this many bytes of them.
const MAX_WAITING_RECORDS: usize = 10_000;
const MAX_WAITING_BYTES: usize = 64 << 20;

type PartitionKey = (Arc<str>, i32);

pub(super) struct Job {
    pub(super) record: ConsumerRecord,
    /// Set once its partition is given up.
    pub(super) is_stopping: watch::Receiver<bool>,
    /// The order of arrival. Offsets may go back, after a truncation.
    number: u64,
}

#[derive(Default)]
pub(super) struct Backlog {
    partitions: HashMap<PartitionKey, PartitionJobs>,
    /// By number. The oldest go first, so that commits advance.
    ready: BTreeMap<u64, Job>,
    next_number: u64,
    waiting_records: usize,
    waiting_bytes: usize,
}

#[derive(Default)]
struct PartitionJobs {
    /// Offsets by number.
    unfinished: BTreeMap<u64, i64>,
    /// The keys with a job that is ready or running, and the jobs behind that one.
    busy_keys: HashMap<Bytes, VecDeque<Job>>,
    running: usize,
    is_stopping: watch::Sender<bool>,
}

impl Backlog {
    pub(super) fn is_full(&self) -> bool {
        self.waiting_records >= MAX_WAITING_RECORDS || self.waiting_bytes >= MAX_WAITING_BYTES
    }

    /// Whether the record's partition has had others since it was assigned.
    pub(super) fn has_partition_of(&self, record: &ConsumerRecord) -> bool {
        self.partitions.contains_key(&partition_of(record))
    }

    pub(super) fn add(&mut self, record: ConsumerRecord) {
        let number = self.next_number;
        self.next_number += 1;
        self.waiting_records += 1;
        self.waiting_bytes += size(&record);

        let partition = self.partitions.entry(partition_of(&record)).or_default();
        partition.unfinished.insert(number, record.offset);
        let job = Job { record, is_stopping: partition.is_stopping.subscribe(), number };
        if let Some(key) = job.record.key.clone() {
            match partition.busy_keys.entry(key) {
                Entry::Occupied(mut behind) => return behind.get_mut().push_back(job),
                Entry::Vacant(free) => free.insert(VecDeque::new()),
            };
        }
        self.ready.insert(number, job);
    }

    pub(super) fn start_next(&mut self) -> Option<Job> {
        let (_, job) = self.ready.pop_first()?;
        self.stop_counting(&job);
        self.jobs_beside(&job).running += 1;
        Some(job)
    }

    /// Ends a job that is done or rejected, and lets the next one of its key start.
    pub(super) fn finish(&mut self, job: &Job) {
        let partition = self.jobs_beside(job);
        partition.running -= 1;
        partition.unfinished.remove(&job.number);

        let Some(key) = &job.record.key else { return };
        if let Some(next) = partition.busy_keys.get_mut(key).and_then(VecDeque::pop_front) {
            self.ready.insert(next.number, next);
        } else {
            partition.busy_keys.remove(key);
        }
    }

    /// Ends a job that stays unfinished. Nothing behind it is committed, and its key stays busy.
    pub(super) fn abandon(&mut self, job: &Job) {
        self.jobs_beside(job).running -= 1;
    }

    /// Starts no more jobs of these partitions. Their records stay unfinished.
    pub(super) fn stop(&mut self, partitions: &[TopicPartition]) {
        let mut dropped = Vec::new();
        for partition in partitions {
            let jobs = self.partitions.entry(key_of(partition)).or_default();
            jobs.is_stopping.send_replace(true);
            dropped.extend(jobs.busy_keys.drain().flat_map(|(_, behind)| behind));
        }
        dropped.extend(self.ready.extract_if(.., |_, job| *job.is_stopping.borrow()).map(|(_, job)| job));
        dropped.iter().for_each(|job| self.stop_counting(job));
    }

    /// Forgets an earlier assignment of these partitions.
    pub(super) fn restart(&mut self, partitions: &[TopicPartition]) {
        for partition in partitions {
            self.partitions.remove(&key_of(partition));
        }
    }

    pub(super) fn is_running(&self, partition: &TopicPartition) -> bool {
        self.partitions.get(&key_of(partition)).is_some_and(|jobs| jobs.running > 0)
    }

    /// Moves the consumer's positions back to the lowest unfinished offset of each partition.
    pub(super) fn finished_offsets(&self, mut positions: Offsets) -> Offsets {
        for (partition, position) in &mut positions {
            if let Some(jobs) = self.partitions.get(&key_of(partition))
                && let Some(offset) = jobs.unfinished.values().min()
                && *offset < position.offset
            {
                *position = OffsetAndMetadata::new(*offset);
            }
        }
        positions
    }

    fn jobs_beside(&mut self, job: &Job) -> &mut PartitionJobs {
        self.partitions
            .get_mut(&partition_of(&job.record))
            .expect("a partition restarts only after its jobs have ended")
    }

    fn stop_counting(&mut self, job: &Job) {
        self.waiting_records -= 1;
        self.waiting_bytes -= size(&job.record);
    }
}

fn partition_of(record: &ConsumerRecord) -> PartitionKey {
    (Arc::clone(&record.topic), record.partition)
}

fn key_of(partition: &TopicPartition) -> PartitionKey {
    (partition.topic.as_str().into(), partition.partition)
}

fn size(record: &ConsumerRecord) -> usize {
    let headers = record.headers.iter().map(|header| &header.value);
    [&record.key, &record.value].into_iter().chain(headers).flatten().map(Bytes::len).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_commit_goes_back_with_a_truncated_log() {
        let mut backlog = Backlog::default();
        for offset in [100, 90] {
            backlog.add(ConsumerRecord {
                topic: "t".into(),
                partition: 0,
                leader_epoch: 0,
                offset,
                timestamp: 0,
                is_log_append_time: false,
                compression: crate::Compression::None,
                key: None,
                value: None,
                headers: Vec::new(),
            });
        }
        let at = |offset| Offsets::from([(TopicPartition::new("t", 0), OffsetAndMetadata::new(offset))]);
        assert_eq!(backlog.finished_offsets(at(91)), at(90));
        assert_eq!(backlog.finished_offsets(at(80)), at(80));
    }
}
