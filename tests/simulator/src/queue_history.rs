//! What queues handed out, and what they confirmed to workers. The two are compared without asking a coordinator.
//!
//! A confirmation binds its own leader from the request on, and all later leaders at any time. An earlier leader that is cut
//! off may still hand out the record.
//!
//! The order of keys (queue rule 12) has two checks. No record comes after a later one of its key, by the moments of their
//! leaders. And no record comes before the previous one of its key was accepted, rejected or out of attempts.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use highwater_core::queue::{DeadLetters, FailedRange, Generation, LockId, QueueId, Verdict};
use highwater_protocol::ids::{LeaderEpoch, PartitionId};

use crate::ledger::Violation;

/// The default of `share.delivery.count.limit`.
const ATTEMPTS: usize = 5;

/// A record that a worker has got.
#[derive(Clone, Debug)]
pub struct Job {
    /// Its queue.
    pub queue: Arc<QueueId>,
    /// Its lock.
    pub lock: LockId,
    /// Its offset.
    pub offset: i64,
    /// Its value. After a loss of records, the offset alone does not identify it.
    pub value: String,
    /// Its key, if its queue has to keep the order of that key.
    pub key: Option<Bytes>,
}

/// When a leader did something. All steps of a term come before those of the next one, whatever the time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Moment {
    term: LeaderEpoch,
    step: u64,
}

/// Numbers of records.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub struct QueueCounts {
    /// Deliveries.
    pub delivered: u64,
    /// Confirmed verdicts.
    pub settled: u64,
    /// Dead letters.
    pub letters: u64,
    /// Confirmed resets and deletions.
    pub resets: u64,
}

/// What happened to a record in one generation of a queue.
#[derive(Default, Debug)]
struct Fate {
    /// Each delivery, with the latest time that any clock had shown.
    deliveries: Vec<(Moment, i64)>,
    /// From these moments on, the record must not come before these times. `None` is never.
    promises: Vec<(Moment, Option<i64>)>,
    is_accepted: bool,
    is_rejected: bool,
    has_dead_letter: bool,
    /// As in [`Job`].
    key: Option<Bytes>,
    /// The step from which on the queue may take the record for finished.
    ended_at: Option<u64>,
}

/// The records of one generation of a queue, by offset and value.
type Fates = BTreeMap<(i64, String), Fate>;

/// The offset that each delivery of one key had, in one generation of a queue.
type KeyDeliveries = BTreeMap<Moment, i64>;

/// The records of all queues.
#[derive(Default)]
pub struct QueueHistory {
    fates: BTreeMap<(Arc<QueueId>, Generation), Fates>,
    keys: BTreeMap<(Arc<QueueId>, Generation, Bytes), KeyDeliveries>,
    /// The generations that a confirmed reset or deletion has ended.
    replaced: BTreeSet<(Arc<QueueId>, Generation)>,
    /// Up to these steps, a partition may have lost what it promised.
    forgotten: BTreeMap<PartitionId, u64>,
    /// Whether an operator has chosen a replica that may lack entries.
    is_recovered: bool,
    steps: u64,
    /// The sums.
    pub counts: QueueCounts,
}

impl QueueHistory {
    /// Returns the next moment of the leader of a term.
    pub fn moment(&mut self, term: LeaderEpoch) -> Moment {
        self.steps += 1;
        Moment { term, step: self.steps }
    }

    /// Notes a delivery.
    pub fn deliver(&mut self, job: &Job, latest_wall: i64) -> Result<(), Violation> {
        self.counts.delivered += 1;
        let moment = self.moment(job.lock.term);
        let fate = self.fate(job);
        fate.deliveries.push((moment, latest_wall));
        fate.key.clone_from(&job.key);
        fate.note_end(moment.step);

        self.check(job)?;
        self.note_order(job, moment)
    }

    /// Notes that a worker has sent a verdict, which may take effect without a confirmation.
    pub fn send(&mut self, job: &Job, verdict: &Verdict) {
        let step = self.steps;
        let fate = self.fate(job);
        fate.is_accepted |= *verdict == Verdict::Done;
        fate.is_rejected |= matches!(verdict, Verdict::Reject(_));
        fate.note_end(step);
    }

    /// Notes the confirmation of a verdict that arrived at this moment, when the leader's clock showed `wall`.
    pub fn confirm(&mut self, job: &Job, verdict: &Verdict, moment: Moment, wall: i64) -> Result<(), Violation> {
        self.counts.settled += 1;
        let due = match verdict {
            Verdict::Done | Verdict::Reject(_) => None,
            Verdict::Release { delay_ms: Some(delay_ms), .. } => Some(wall.saturating_add_unsigned(*delay_ms)),
            _ => return Ok(()),
        };
        self.fate(job).promises.push((moment, due));
        self.check(job)
    }

    /// Notes dead letters. Each needs a reason.
    pub fn write_dead_letters(&mut self, queue: &Arc<QueueId>, letters: &DeadLetters) -> Result<(), Violation> {
        let fates = self.fates.entry((Arc::clone(queue), letters.generation)).or_default();
        for offset in letters.records.iter().map(|record| record.offset) {
            self.counts.letters += 1;
            let of_offset = fates.range_mut((offset, String::new())..(offset + 1, String::new()));
            let dead: Vec<&mut Fate> = of_offset.map(|(_, fate)| fate).filter(|fate| fate.may_be_dead()).collect();
            if dead.is_empty() {
                return Err(Violation(format!("{queue:?}: offset {offset} is a dead letter, but has attempts left")));
            }
            dead.into_iter().for_each(|fate| fate.has_dead_letter = true);
        }
        Ok(())
    }

    /// Returns the generations of some queues that are known now.
    pub fn generations(&self, is_meant: impl Fn(&QueueId) -> bool) -> Vec<(Arc<QueueId>, Generation)> {
        self.fates.keys().filter(|(queue, _)| is_meant(queue)).cloned().collect()
    }

    /// Notes that a reset or deletion of these generations was confirmed.
    pub fn replace(&mut self, generations: Vec<(Arc<QueueId>, Generation)>) {
        self.counts.resets += 1;
        self.replaced.extend(generations);
    }

    /// Ignores what the leaders of a partition have confirmed so far.
    pub fn forget(&mut self, place: PartitionId) {
        self.forgotten.insert(place, self.steps);
    }

    /// Allows duplicates from now on: after a forced recovery, a coordinator may lack saves and resets.
    pub fn allow_duplicates(&mut self) {
        self.is_recovered = true;
    }

    /// Checks that a queue which has nothing more to hand out has finished these records, or keeps them as failed
    /// (queue rule 11).
    pub fn verify(
        &self,
        (queue, generation): (&Arc<QueueId>, Generation),
        failed: &[FailedRange],
        records: BTreeMap<i64, String>,
    ) -> Result<(), Violation> {
        let key = (Arc::clone(queue), generation);
        if self.replaced.contains(&key) && !self.is_recovered {
            return Err(Violation(format!("{queue:?}: {generation:?} is back after a reset")));
        }
        let mut previous_of_key: BTreeMap<&Bytes, &Fate> = BTreeMap::new();
        for record in records {
            let fate = self.fates.get(&key).and_then(|fates| fates.get(&record));
            let is_kept = failed.iter().any(|range| (range.first..=range.last).contains(&record.0));
            if is_kept && !fate.is_some_and(Fate::may_be_dead) {
                return Err(Violation(format!("{queue:?} keeps {record:?} as failed, which has {fate:?}")));
            }
            if !is_kept && !fate.is_some_and(|fate| fate.is_accepted || fate.has_dead_letter) {
                return Err(Violation(format!("lost: {queue:?} no longer hands out {record:?}, which has {fate:?}")));
            }

            if let Some(fate) = fate
                && let Some(record_key) = &fate.key
                && let Some(previous) = previous_of_key.insert(record_key, fate)
                && self.overtakes(queue, fate, previous)
            {
                return Err(Violation(format!("out of order: {queue:?} gave {record:?} {fate:?} before {previous:?}")));
            }
        }
        Ok(())
    }

    /// Whether a record was handed out before the previous record of its key had ended.
    fn overtakes(&self, queue: &QueueId, fate: &Fate, previous: &Fate) -> bool {
        let forgotten = self.forgotten_steps(queue);
        let first = fate.deliveries.iter().map(|(moment, _)| moment.step).find(|step| *step > forgotten);
        !self.is_recovered && first.is_some_and(|first| previous.ended_at.is_none_or(|ended_at| first <= ended_at))
    }

    /// Notes a delivery, and checks that the offsets of its key never go back.
    fn note_order(&mut self, job: &Job, moment: Moment) -> Result<(), Violation> {
        let Some(key) = job.key.clone() else { return Ok(()) };
        let forgotten = self.forgotten_steps(&job.queue);
        let deliveries = self.keys.entry((Arc::clone(&job.queue), job.lock.generation, key)).or_default();

        let before = deliveries.range(..moment).rfind(|(other, _)| other.step > forgotten);
        let after = deliveries.range(moment..).find(|(other, _)| other.step > forgotten);
        let goes_back = before.is_some_and(|(_, offset)| *offset > job.offset)
            || after.is_some_and(|(_, offset)| *offset < job.offset);
        if goes_back && !self.is_recovered {
            return Err(Violation(format!("out of order: {job:?} comes between {before:?} and {after:?}")));
        }

        deliveries.insert(moment, job.offset);
        Ok(())
    }

    /// Returns the step up to which the partition of a queue may have lost what it promised.
    fn forgotten_steps(&self, queue: &QueueId) -> u64 {
        self.forgotten.get(&(queue.topic_id, queue.partition)).copied().unwrap_or(0)
    }

    fn fate(&mut self, job: &Job) -> &mut Fate {
        let fates = self.fates.entry((Arc::clone(&job.queue), job.lock.generation)).or_default();
        fates.entry((job.offset, job.value.clone())).or_default()
    }

    /// Checks the deliveries of a record against the promises about it.
    fn check(&mut self, job: &Job) -> Result<(), Violation> {
        if self.is_recovered {
            return Ok(());
        }
        let forgotten = self.forgotten_steps(&job.queue);
        let fate = self.fate(job);
        for (since, due) in fate.promises.iter().filter(|(since, _)| since.step > forgotten) {
            for (_, wall) in fate.deliveries.iter().filter(|(moment, _)| moment > since) {
                match due {
                    None => return Err(Violation(format!("finished, and delivered again: {job:?} has {fate:?}"))),
                    Some(due) if wall < due => return Err(Violation(format!("early: {job:?} has {fate:?}"))),
                    Some(_) => {}
                }
            }
        }
        Ok(())
    }
}

impl Fate {
    fn may_be_dead(&self) -> bool {
        self.is_rejected || self.deliveries.len() >= ATTEMPTS
    }

    /// Remembers this step if it is the first at which the record may be finished.
    fn note_end(&mut self, step: u64) {
        if self.is_accepted || self.may_be_dead() {
            self.ended_at.get_or_insert(step);
        }
    }
}

impl std::ops::AddAssign for QueueCounts {
    fn add_assign(&mut self, other: Self) {
        self.delivered += other.delivered;
        self.settled += other.settled;
        self.letters += other.letters;
        self.resets += other.resets;
    }
}
