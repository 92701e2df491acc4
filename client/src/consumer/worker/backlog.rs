//! The records that a worker has read and not finished.
//!
//! Invariant: of the records with one key in one partition, at most one is ready or running, and that is the oldest.
//! A partition is known by its slot in the consumer.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, HashMap, VecDeque};

use bytes::Bytes;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::record::ConsumerRecord;

/// Limit for the number of records that wait for a worker. Above it, only partitions that have less than an equal share
/// of this limit may add more.
const MAX_WAITING_RECORDS: usize = 10_000;
/// Limit for the bytes of the records that wait for a worker; see [`MAX_WAITING_RECORDS`].
const MAX_WAITING_BYTES: usize = 64 << 20;
/// The stop threshold of a partition that is not stopping: higher than any job's number.
const NO_END: u64 = u64::MAX;

pub(super) struct Job {
    pub(super) record: ConsumerRecord,
    pub(super) slot: usize,
    /// The job's number in the order of arrival. Offsets would not do, because they may go back after a truncation.
    number: u64,
    /// The job number from which the partition starts no more jobs.
    end: watch::Receiver<u64>,
}

impl Job {
    pub(super) fn may_start(&self) -> bool {
        self.number < *self.end.borrow()
    }

    /// Completes when no further attempt may start.
    pub(super) async fn stopped(&mut self) {
        let _ended = self.end.wait_for(|end| self.number >= *end).await;
    }
}

#[derive(Default)]
pub(super) struct Backlog {
    partitions: BTreeMap<usize, PartitionJobs>,
    /// The partitions with ready jobs, each once, in round-robin order.
    ready_slots: VecDeque<usize>,
    next_number: u64,
    waiting: Amount,
}

#[derive(Default)]
struct PartitionJobs {
    /// The offsets of unfinished jobs, by job number.
    unfinished: BTreeMap<u64, i64>,
    /// The jobs that may start, by job number. The oldest start first, so that commits advance. They are boxed because
    /// the map moves its entries often.
    ready: BTreeMap<u64, Box<Job>>,
    /// For each record key that has a ready or running job, the later jobs with that key, which have to wait for it.
    busy_keys: HashMap<Bytes, VecDeque<Job>>,
    /// When each running job has started, by number.
    running: BTreeMap<u64, Instant>,
    /// The highest number of a job that has started.
    last_started: u64,
    waiting: Amount,
    /// The job number from which no more jobs start.
    end: watch::Sender<u64>,
}

#[derive(Default)]
struct Amount {
    records: usize,
    bytes: usize,
}

impl Amount {
    fn add(&mut self, bytes: usize) {
        self.records += 1;
        self.bytes += bytes;
    }

    fn remove(&mut self, bytes: usize) {
        self.records -= 1;
        self.bytes -= bytes;
    }

    /// Returns whether these numbers of records and bytes, multiplied by `times`, are below the limits for waiting
    /// records.
    fn fits(&self, times: usize) -> bool {
        self.records.saturating_mul(times) < MAX_WAITING_RECORDS && self.bytes.saturating_mul(times) < MAX_WAITING_BYTES
    }
}

impl Backlog {
    /// Creates an empty job queue for a newly assigned partition. Any earlier assignment of the partition must be
    /// stopped, and have no running jobs.
    pub(super) fn open(&mut self, slot: usize) {
        self.partitions.insert(slot, PartitionJobs { end: watch::Sender::new(NO_END), ..PartitionJobs::default() });
    }

    pub(super) fn accepts_more(&self, slot: usize) -> bool {
        let Some(jobs) = self.partitions.get(&slot) else { return false };
        (self.waiting.fits(1) || jobs.waiting.fits(self.partitions.len())) && *jobs.end.borrow() == NO_END
    }

    pub(super) fn add(&mut self, slot: usize, record: ConsumerRecord) {
        let number = self.next_number;
        let bytes = size(&record);
        self.next_number += 1;
        self.waiting.add(bytes);

        let jobs = self.jobs_of(slot);
        jobs.waiting.add(bytes);
        jobs.unfinished.insert(number, record.offset);
        let job = Job { record, slot, number, end: jobs.end.subscribe() };
        if let Some(key) = job.record.key.clone() {
            match jobs.busy_keys.entry(key) {
                Entry::Occupied(mut behind) => return behind.get_mut().push_back(job),
                Entry::Vacant(free) => free.insert(VecDeque::new()),
            };
        }
        self.make_ready(job);
    }

    pub(super) fn start_next(&mut self, now: Instant) -> Option<Job> {
        let slot = self.ready_slots.pop_front()?;
        let jobs = self.jobs_of(slot);
        let (_, job) = jobs.ready.pop_first().expect("only a partition with ready jobs has a turn");
        let bytes = size(&job.record);
        jobs.waiting.remove(bytes);
        jobs.running.insert(job.number, now);
        jobs.last_started = jobs.last_started.max(job.number);
        if !jobs.ready.is_empty() {
            self.ready_slots.push_back(slot);
        }
        self.waiting.remove(bytes);
        Some(*job)
    }

    /// Ends a job that is done or rejected, and lets the next one of its key start.
    pub(super) fn finish(&mut self, job: &Job) {
        let jobs = self.jobs_of(job.slot);
        jobs.running.remove(&job.number);
        jobs.unfinished.remove(&job.number);

        let Some(key) = &job.record.key else { return };
        if let Some(next) = jobs.busy_keys.get_mut(key).and_then(VecDeque::pop_front) {
            self.make_ready(next);
        } else {
            jobs.busy_keys.remove(key);
        }
    }

    /// Ends a job without finishing its record. Later offsets cannot be committed, so no later job of the partition
    /// starts.
    pub(super) fn abandon(&mut self, job: &Job) {
        self.jobs_of(job.slot).running.remove(&job.number);
        self.stop_at(job.slot, job.number);
    }

    /// Starts no more jobs of a partition. Their records stay unfinished.
    pub(super) fn stop(&mut self, slot: usize) {
        self.stop_at(slot, 0);
    }

    /// Stops a partition from starting new jobs, except those that precede a job that has already started. That job's
    /// offset cannot be committed until they are finished.
    pub(super) fn drain(&mut self, slot: usize) {
        let end = self.jobs_of(slot).last_started;
        self.stop_at(slot, end);
    }

    pub(super) fn slots(&self) -> Vec<usize> {
        self.partitions.keys().copied().collect()
    }

    /// Returns whether jobs of a partition are running or ready.
    pub(super) fn is_busy(&self, slot: usize) -> bool {
        self.partitions.get(&slot).is_some_and(|jobs| !jobs.running.is_empty() || !jobs.ready.is_empty())
    }

    /// Returns the lowest unfinished offset of a partition.
    pub(super) fn first_unfinished(&self, slot: usize) -> Option<i64> {
        self.partitions.get(&slot)?.unfinished.values().min().copied()
    }

    pub(super) fn count_unfinished(&self, slot: usize) -> usize {
        self.partitions.get(&slot).map_or(0, |jobs| jobs.unfinished.len())
    }

    /// Returns start, slot and offset of the job that has run longest.
    pub(super) fn oldest_running(&self) -> Option<(Instant, usize, i64)> {
        let oldest_of_each = self.partitions.iter().filter_map(|(slot, jobs)| {
            let (number, started) = jobs.running.iter().min_by_key(|(_, started)| **started)?;
            Some((*started, *slot, jobs.unfinished[number]))
        });
        oldest_of_each.min()
    }

    fn stop_at(&mut self, slot: usize, end: u64) {
        let Some(jobs) = self.partitions.get_mut(&slot) else { return };
        if *jobs.end.borrow() <= end {
            return;
        }
        jobs.end.send_replace(end);

        let mut dropped: Vec<Job> = jobs.ready.split_off(&end).into_values().map(|job| *job).collect();
        for behind in jobs.busy_keys.values_mut() {
            let kept = behind.partition_point(|job| job.number < end);
            dropped.extend(behind.drain(kept..));
        }
        for job in dropped {
            let bytes = size(&job.record);
            jobs.waiting.remove(bytes);
            self.waiting.remove(bytes);
        }
        if jobs.ready.is_empty() {
            self.ready_slots.retain(|ready_slot| *ready_slot != slot);
        }
    }

    fn make_ready(&mut self, job: Job) {
        let slot = job.slot;
        let ready = &mut self.jobs_of(slot).ready;
        ready.insert(job.number, Box::new(job));
        if ready.len() == 1 {
            self.ready_slots.push_back(slot);
        }
    }

    fn jobs_of(&mut self, slot: usize) -> &mut PartitionJobs {
        self.partitions.get_mut(&slot).expect("a partition is opened before it gets jobs")
    }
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
        backlog.open(0);
        for offset in [100, 90] {
            backlog.add(
                0,
                ConsumerRecord {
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
                },
            );
        }
        assert_eq!(backlog.first_unfinished(0), Some(90));
    }
}
