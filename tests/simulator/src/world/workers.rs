//! Random workers. They take records from any queue, give any verdict, work too long, and crash.

use std::sync::Arc;

use highwater_core::controller::Request;
use highwater_core::controller::image::{Image, ResourceType};
use highwater_core::queue::{Limits, LockTime, Mode, QueueId, Verdict};

use super::World;
use super::queues::{Peeked, Replacing, Settling, Unlocked, configure, place_of, queue_of};
use crate::host::true_time;
use crate::ledger::Violation;
use crate::queue_history::Job;

/// The group that has dead letters, and reads only committed records.
const CAREFUL: &str = "careful";
/// The groups with their settings. A reset may create them, so they name what is the default over HTTP.
const GROUPS: [(&str, &[(&str, &str)]); 2] = [
    (
        CAREFUL,
        &[
            ("share.auto.offset.reset", "earliest"),
            ("share.isolation.level", "read_committed"),
            ("share.partition.max.record.locks", "100"),
            ("errors.deadletterqueue.topic.name", "dlq.careful"),
        ],
    ),
    ("hasty", &[("share.auto.offset.reset", "earliest"), ("share.isolation.level", "read_uncommitted")]),
];
const WORKERS: usize = 4;
/// Most records of a take.
const MOST_RECORDS: u64 = 60;
/// Longest lock and longest delay, in ms.
const LONGEST_MS: u64 = 8_000;
/// One in this many rounds has a reset or a deletion.
const RESET_EVERY: u64 = 150;

/// The workers, and the administrator of their groups.
#[derive(Default)]
pub(super) struct Workers {
    workers: [Worker; WORKERS],
    replacing: Option<Replacing>,
}

#[derive(Default)]
enum Worker {
    #[default]
    Idle,
    /// It has asked for a queue that had to be loaded first.
    Waits(Arc<QueueId>),
    /// Anything may happen between a read and its locks.
    HasRead(Box<Unlocked>, Limits),
    /// It has records from a host.
    Works(usize, Vec<Job>),
    Settles(Settling),
}

impl World {
    /// Lets the groups of the random workers keep the order of keys. Call it before the nodes start.
    pub fn with_ordered_queues(mut self) -> Self {
        self.has_ordered_queues = true;
        self
    }

    /// Returns the request that gives the groups their settings, unless the image has them.
    pub(super) fn missing_settings(&self, image: &Image) -> Option<Request> {
        if !image.settings(ResourceType::Group, CAREFUL).is_empty() {
            return None;
        }
        let order: &[(&str, &str)] = if self.has_ordered_queues { &[("share.order", "key")] } else { &[] };
        let groups = GROUPS.map(|(group, settings)| (group, [settings, order].concat()));
        Some(configure(&groups.each_ref().map(|(group, settings)| (*group, settings.as_slice()))))
    }

    /// Lets each worker take a step, or only one if there are no random faults.
    pub(super) fn work(&mut self) -> Result<(), Violation> {
        // A story is about something else, and runs many times.
        let workers = if self.is_disturbed { WORKERS } else { 1 };
        for number in 0..workers {
            let worker = std::mem::take(&mut self.workers.workers[number]);
            self.workers.workers[number] = self.step(worker)?;
        }

        if let Some(mut replacing) = self.workers.replacing.take() {
            self.workers.replacing = self.replacement(&mut replacing).is_none().then_some(replacing);
        } else if self.is_disturbed && self.chance.below(RESET_EVERY) == 0 {
            let (queue, deletes_group) = (self.any_queue(), self.chance.below(4) == 0);
            self.workers.replacing = self.start_over(&queue, deletes_group);
        }
        Ok(())
    }

    fn step(&mut self, worker: Worker) -> Result<Worker, Violation> {
        match worker {
            Worker::Settles(mut settling) => match self.confirmation(&mut settling)? {
                None => Ok(Worker::Settles(settling)),
                Some(_) => self.step(Worker::Idle),
            },
            _ if self.is_quiet => Ok(Worker::Idle),
            Worker::Idle => {
                let queue = self.any_queue();
                Ok(self.ask_for_records(&queue)?.unwrap_or(Worker::Waits(queue)))
            }
            Worker::Waits(queue) => Ok(self.ask_for_records(&queue)?.unwrap_or_default()),
            Worker::HasRead(unlocked, limits) => self.lock_for_worker(*unlocked, limits),
            Worker::Works(host, jobs) => Ok(self.finish(host, jobs)),
        }
    }

    fn any_queue(&mut self) -> Arc<QueueId> {
        let queues = self.all_queues();
        Arc::clone(self.chance.pick(&queues).expect("there are topics"))
    }

    fn all_queues(&self) -> Vec<Arc<QueueId>> {
        self.places().into_iter().flat_map(|place| GROUPS.map(|(group, _)| queue_of(group, place))).collect()
    }

    /// Returns `None` if the queue is not available.
    fn ask_for_records(&mut self, queue: &Arc<QueueId>) -> Result<Option<Worker>, Violation> {
        let leader = self.leader(place_of(queue));
        let has_settings =
            |host: &usize| self.hosts[*host].node().is_some_and(|node| self.missing_settings(&node.image()).is_none());
        let Some(host) = leader.filter(has_settings) else { return Ok(None) };
        self.write_dead_letters(host, queue)?;

        let max_records = self.chance.between(1, MOST_RECORDS) as usize;
        let mode = if self.chance.below(2) == 0 { Mode::Records } else { Mode::Batches(10) };
        let lock = LockTime::Millis(self.chance.between(1000, LONGEST_MS));
        let limits = Limits { max_records, max_bytes: usize::MAX, mode, lock, has_others: false };
        Ok(match self.peek(host, queue, max_records)? {
            Peeked::Unavailable => None,
            Peeked::Nothing => Some(Worker::Idle),
            Peeked::Records(unlocked) if self.chance.below(5) == 0 => Some(Worker::HasRead(unlocked, limits)),
            Peeked::Records(unlocked) => Some(self.lock_for_worker(*unlocked, limits)?),
        })
    }

    fn lock_for_worker(&mut self, unlocked: Unlocked, limits: Limits) -> Result<Worker, Violation> {
        let host = unlocked.host;
        let jobs = self.lock(unlocked, limits)?.filter(|jobs| !jobs.is_empty());
        Ok(jobs.map_or(Worker::Idle, |jobs| Worker::Works(host, jobs)))
    }

    fn finish(&mut self, host: usize, jobs: Vec<Job>) -> Worker {
        let (host, as_holder) = match self.chance.below(12) {
            // Its host fails, and the locks time out.
            0 => return Worker::Idle,
            1 => {
                self.release(host, &jobs[0]);
                return Worker::Idle;
            }
            2 | 3 => return Worker::Works(host, jobs),
            4..8 => (host, true),
            _ => (self.leader(place_of(&jobs[0].queue)).unwrap_or(host), false),
        };
        let verdicts = jobs.into_iter().filter_map(|job| Some((self.any_verdict(&job)?, job)));
        let verdicts = verdicts.map(|(verdict, job)| (job, verdict)).collect();
        self.send_verdicts(host, verdicts, as_holder).map_or(Worker::Idle, Worker::Settles)
    }

    /// Returns `None` for a record that the worker forgets.
    fn any_verdict(&mut self, job: &Job) -> Option<Verdict> {
        let release = |delay_ms| Verdict::Release { delay_ms, reason: String::new() };
        Some(match self.chance.below(30) {
            // Some records always fail.
            _ if job.offset % 41 == 7 => release(None),
            0 => return None,
            1 => release(None),
            2 | 3 => release(Some(self.chance.below(LONGEST_MS))),
            4 => Verdict::Reject("bad".to_owned()),
            5 => Verdict::Renew(LockTime::Millis(LONGEST_MS)),
            6 => Verdict::Return,
            _ => Verdict::Done,
        })
    }

    /// Sets all wall clocks to the latest time that any has shown, so that delayed records become due.
    pub(super) fn set_clocks(&mut self) {
        for host in &mut self.hosts {
            host.skew_ms = self.latest_wall - true_time(self.now_us);
        }
    }

    /// Checks that every queue hands out what it has not finished, and then has no lag.
    pub(super) fn settle_queues(&mut self) -> Result<(), Violation> {
        for queue in self.all_queues() {
            // The host may not have noticed the damage.
            if !self.is_scheduled && !self.rotten.contains_key(&place_of(&queue)) {
                self.settle_queue(&queue)?;
            }
        }
        // The followers of the coordinators learn of the last commit.
        self.live(1000)
    }
}
