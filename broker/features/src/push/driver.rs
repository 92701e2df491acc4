//! Drives a queue as one holder: takes records, starts their requests, and settles them as the answers say.

use std::collections::BTreeSet;
use std::future::pending;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::stream::{FuturesUnordered, StreamExt as _};
use highwater_core::controller::subscriptions::{Exhausted, Order};
use highwater_core::queue::{LockId, LockedRange, QueueError, Settlement, Verdict};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::subscription::DeliveryState;
use highwater_services::base::sharing::Permit;
use tokio::sync::watch;

use super::answer::{Answer, Cause};
use super::intake::{HeldQueue, ReadRecord, TakenRecords};
use super::lanes::{Held, LaneBatch, Lanes, Pick};
use super::limits::{
    PUSH_DRAIN_TIME, PUSH_FAILURES, PUSH_MEMORY_MS, PUSH_QUEUE_RETRY_TIME, PUSH_REJECTED_REQUESTS, PUSH_TAKEN_RECORDS,
};
use super::pacing::{Pacing, with_jitter};
use super::plan::Instruction;
use super::request::{Attempted, PushAttempt, gone};
use crate::push::deliveries::RecordOutcome;

/// The failure reason of a record that the endpoint's partial response lists as failed.
const NAMED_AS_FAILED: &str = "the endpoint named it as failed";
const NAMED_AS_REJECTED: &str = "the endpoint named it as rejected";

/// Delivers one partition of a push subscription: locks records in its queue, sends them to the endpoint, and
/// acknowledges them as the responses say.
pub(super) struct Driver<'a> {
    source: HeldQueue<'a>,
    pacing: &'a mut Pacing,
    lanes: Lanes<'a>,
    /// The memory reserved for the payloads that wait in the lanes.
    kept: Permit,
    /// The lock id of the first records taken from the queue. A different id later means that the queue was reloaded
    /// and has lost these locks.
    lock: Option<LockId>,
    skips_backoff: bool,
    /// Whether the last request found that the operator does not allow the endpoint.
    is_forbidden: bool,
    /// After a long failure of the queue, the time until which the delivery is reported as stopped. It is cleared as
    /// soon as the queue hands out records.
    stopped_until: Option<i64>,
    /// The time until which records of an unordered subscription, which were released to the queue, wait there for
    /// their retries.
    released_until: Option<i64>,
    /// The highest offset that the endpoint has accepted.
    last_done: Option<i64>,
    taking: Option<BoxFuture<'a, Result<TakenRecords, QueueError>>>,
    requests: FuturesUnordered<BoxFuture<'a, Attempted>>,
    saves: FuturesUnordered<BoxFuture<'static, Result<(), QueueError>>>,
    is_ending: watch::Sender<bool>,
}

/// The current monotonic time and wall-clock time, in milliseconds.
#[derive(Clone, Copy)]
struct Time {
    now: i64,
    wall: i64,
}

/// How a record has failed.
#[derive(Clone, Copy)]
struct RecordFailure<'a> {
    reason: &'a str,
    retry_after_ms: i64,
    /// Whether the endpoint has said that the record must not be sent again.
    is_final: bool,
}

impl<'a> Driver<'a> {
    pub(super) fn new(source: HeldQueue<'a>, pacing: &'a mut Pacing, skips_backoff: bool, is_stopped: bool) -> Self {
        let retry_ms = i64::try_from(PUSH_QUEUE_RETRY_TIME.as_millis()).expect("it is short");
        Self {
            source,
            pacing,
            lanes: Lanes::new(&source.plan.settings),
            kept: source.plan.resources.waiting_bytes.empty(source.plan.caller_id),
            lock: None,
            skips_backoff,
            is_forbidden: false,
            stopped_until: is_stopped.then(|| time(source).now + retry_ms),
            released_until: None,
            last_done: None,
            taking: None,
            requests: FuturesUnordered::new(),
            saves: FuturesUnordered::new(),
            is_ending: watch::Sender::new(false),
        }
    }

    /// Whether this driver has taken any record from the queue.
    pub(super) fn has_taken(&self) -> bool {
        self.lock.is_some()
    }

    /// Delivers until there is a new instruction, or the queue fails.
    pub(super) async fn run(&mut self, instructions: &mut watch::Receiver<Instruction>) -> Result<(), QueueError> {
        let driven = self.drive(instructions).await;

        // The next holder would send the same records beside the requests that are still on their way.
        self.taking = None;
        self.is_ending.send_replace(true);
        let drained = async {
            while let Some(attempted) = self.requests.next().await {
                // An error leaves the records unsettled, as the time limit does.
                drop(self.receive(attempted));
            }
        };
        let _ = tokio::time::timeout(PUSH_DRAIN_TIME, drained).await;
        driven
    }

    async fn drive(&mut self, instructions: &mut watch::Receiver<Instruction>) -> Result<(), QueueError> {
        if self.skips_backoff {
            self.source.queue.end_backoffs().await?;
        }
        loop {
            let time = time(self.source);
            self.advance(time);
            let pause =
                self.deadline().map(|deadline| Duration::from_millis((deadline - time.now).max(1).unsigned_abs()));
            let timer = async {
                match pause {
                    Some(pause) => tokio::time::sleep(pause).await,
                    None => pending().await,
                }
            };
            let taken = async {
                match &mut self.taking {
                    Some(taking) => taking.await,
                    None => pending().await,
                }
            };

            tokio::select! {
                biased;
                _ = instructions.changed() => return Ok(()),
                Some(saved) = self.saves.next() => saved?,
                Some(attempted) = self.requests.next() => self.receive(attempted)?,
                intake = taken => {
                    self.taking = None;
                    self.hold(intake?)?;
                }
                () = timer => {}
            }
        }
    }

    /// Does all work that is due: expires old records, sends the batches that are ready, and starts to take more
    /// records from the queue.
    fn advance(&mut self, time: Time) {
        let expired = self.lanes.expire(time.now);
        self.settle(expired.into_iter().map(|offset| (offset, Verdict::Expired)).collect());

        while self.send_at().is_some_and(|at| at <= time.now) {
            let batch = self.lanes.start(time.now, self.pick()).expect("a batch is ready");
            self.send(batch);
        }
        debug_assert!(self.lanes.in_flight() <= self.source.plan.settings.lanes, "more requests than lanes");

        // Records that have to wait are read again, so that they take no memory from those that need not.
        self.lanes.drop_payloads(time.now);
        if self.is_slowed(time) || !self.kept.try_resize(self.lanes.kept_bytes()) {
            self.lanes.drop_payloads(i64::MIN);
            self.kept.resize(0);
        }

        if self.taking.is_none() && self.wants_more(time) {
            let settings = &self.source.plan.settings;
            let records =
                (settings.max_records * settings.lanes).max(PUSH_TAKEN_RECORDS).min(self.lanes.free_capacity());
            self.taking = Some(Box::pin(self.source.take(records)));
        }

        self.released_until.take_if(|until| *until <= time.now);
        self.stopped_until.take_if(|until| *until <= time.now);
        if self.has_taken() {
            self.stopped_until = None;
        }
        self.publish(time);
    }

    fn pick(&self) -> Pick {
        if self.pacing.wants_sample() {
            Pick::Sample
        } else if self.pacing.fails_always() {
            Pick::OneRecord
        } else if self.pacing.is_probing() {
            Pick::LeastRefused
        } else {
            Pick::Oldest
        }
    }

    /// Whether the circuit breaker currently limits the endpoint to one request at a time, or pauses requests
    /// altogether.
    fn is_slowed(&self, time: Time) -> bool {
        self.pacing.is_probing() || self.pacing.resume_at() > time.now
    }

    /// Whether to take more records from the queue.
    fn wants_more(&self, time: Time) -> bool {
        if self.pacing.may_reject_everything() {
            // The good records may be far behind.
            return self.lanes.free_capacity() > 0;
        }
        if self.pacing.is_probing() {
            let has_probe = self.lanes.in_flight() > 0 || self.lanes.ready_at().is_some_and(|at| at <= time.now);
            if has_probe {
                return false;
            }
        }
        self.lanes.wants_more()
    }

    /// Returns when the next request may start, or `None` if no batch is waiting or a response has to arrive first.
    fn send_at(&self) -> Option<i64> {
        if self.pacing.is_probing() && self.lanes.in_flight() > 0 {
            return None;
        }
        self.lanes.ready_at().map(|at| at.max(self.pacing.resume_at()))
    }

    fn deadline(&self) -> Option<i64> {
        [self.send_at(), self.lanes.next_expiry(), self.stopped_until, self.released_until].into_iter().flatten().min()
    }

    fn publish(&self, time: Time) {
        let blocks = self.source.plan.settings.exhausted == Exhausted::Block;
        let is_backing_off = self.lanes.has_retried()
            || (self.is_slowed(time) && !self.lanes.is_empty())
            || self.released_until.is_some();

        let state = if self.is_forbidden || self.stopped_until.is_some() {
            DeliveryState::Stopped
        } else if self.lanes.has_exhausted() && blocks {
            DeliveryState::Blocked
        } else if is_backing_off {
            DeliveryState::BackingOff
        } else {
            DeliveryState::Delivering
        };
        self.source.plan.delivery.set_state(self.source.partition, state, self.lanes.in_flight(), time.wall);
    }

    fn send(&mut self, batch: LaneBatch) {
        let reads_ahead = !self.pacing.is_probing() && batch.records.iter().any(Held::lacks_payload);
        let attempt = PushAttempt {
            source: self.source,
            generation: self.lock.expect("its records were taken").generation,
            following: if reads_ahead { self.lanes.missing_after(&batch) } else { Vec::new() },
            batch,
            is_ending: self.is_ending.subscribe(),
        };
        self.requests.push(Box::pin(attempt.run()));
    }

    /// Puts newly locked records into their lanes, and acknowledges those that the filter does not match.
    fn hold(&mut self, TakenRecords { lock, ranges, records }: TakenRecords) -> Result<(), QueueError> {
        let first_lock = *self.lock.get_or_insert(lock);
        if first_lock != lock {
            return Err(QueueError::new(
                ErrorCode::InvalidRecordState,
                "the queue was reset, or its leader has changed",
            ));
        }

        let time = time(self.source);
        let mut filtered = Vec::new();
        let offsets = ranges.iter().flat_map(|range| (range.first..=range.last).map(move |offset| (offset, range)));
        // A locked offset without a result would never be settled.
        debug_assert_eq!(offsets.clone().count(), records.len());
        for ((offset, range), record) in offsets.zip(records) {
            match record {
                ReadRecord::Record { lane, key, timestamp, bytes, payload } => {
                    self.lanes.add(lane, Held { key, bytes, payload, ..self.held(offset, range, timestamp, time) });
                }
                ReadRecord::Undecoded { lane, key, timestamp, .. } => {
                    self.lanes.add(lane, Held { key, is_undecoded: true, ..self.held(offset, range, timestamp, time) });
                }
                // It fails like a record that the endpoint does not take.
                ReadRecord::Unreadable(_) => {
                    self.lanes.add(0, Held { batch_limit: 1, ..self.held(offset, range, 0, time) })
                }
                ReadRecord::Filtered => filtered.push((offset, Verdict::Done)),
                ReadRecord::Gone => return Err(gone(offset)),
            }
        }
        self.source.plan.delivery.count_records(RecordOutcome::Filtered, filtered.len());
        self.settle(filtered);
        Ok(())
    }

    fn held(&self, offset: i64, range: &LockedRange, timestamp: i64, time: Time) -> Held {
        let settings = &self.source.plan.settings;
        // The saved time is from another node's clock, and perhaps from other settings.
        let backoff_ms = range.not_before.saturating_sub(time.wall).min(settings.retry.max_ms * 6 / 5);
        let expires_at = match settings.max_age_ms {
            Some(max_age_ms) if timestamp > 0 && !range.is_resent => {
                timestamp.saturating_sub(time.wall).saturating_add(time.now + max_age_ms)
            }
            _ => i64::MAX,
        };

        Held {
            offset,
            key: None,
            batch_limit: usize::MAX,
            attempts: range.attempts,
            refusals: 0,
            due_at: if backoff_ms > 0 && !self.skips_backoff { time.now + backoff_ms } else { 0 },
            taken_at: time.now,
            expires_at,
            bytes: 0,
            payload: None,
            is_undecoded: false,
        }
    }

    /// Handles the outcome of a push request: acknowledges its records, or schedules their retries.
    fn receive(&mut self, Attempted { batch, answer, following }: Attempted) -> Result<(), QueueError> {
        let time = time(self.source);
        let HeldQueue { plan, partition, .. } = self.source;
        self.lanes.finish(&batch);
        self.lanes.keep(batch.lane, following);
        let Some(answer) = answer? else { return Ok(()) };

        self.is_forbidden = matches!(answer, Answer::Forbidden(_));
        let note_error = |error: &str| plan.delivery.set_error(partition, error, time.wall);
        match answer {
            Answer::Done => self.conclude(batch, |_| None, time),
            Answer::Partial { failed, rejected } => {
                let error = format!("the endpoint named {} of {} records as failed", failed.len(), batch.records.len());
                note_error(&error);
                self.receive_partial(batch, &failed, &rejected, time);
            }
            Answer::Failed { reason, cause, retry_after_ms } => {
                note_error(&reason);
                let failure = RecordFailure { reason: &reason, retry_after_ms, is_final: cause == Cause::Rejected };
                self.receive_failure(batch, cause, failure, time);
            }
            Answer::Unavailable { reason, retry_after_ms } => {
                note_error(&reason);
                self.put_back(batch, retry_after_ms, time);
            }
            Answer::Forbidden(reason) => {
                note_error(&reason);
                self.put_back(batch, 0, time);
            }
        }
        Ok(())
    }

    fn receive_partial(&mut self, batch: LaneBatch, failed: &BTreeSet<i64>, rejected: &BTreeSet<i64>, time: Time) {
        let failure = RecordFailure { reason: NAMED_AS_FAILED, retry_after_ms: 0, is_final: false };
        if rejected.is_empty() && failed.len() == batch.records.len() {
            self.note_rejected(&batch, true, time);
            return self.fail_all(batch, failure, time);
        }

        let rejection = RecordFailure { reason: NAMED_AS_REJECTED, is_final: true, ..failure };
        let failure_of = |offset| {
            if rejected.contains(&offset) { Some(rejection) } else { failed.contains(&offset).then_some(failure) }
        };
        self.pacing.note_success();
        self.conclude(batch, failure_of, time);
    }

    fn receive_failure(&mut self, batch: LaneBatch, cause: Cause, failure: RecordFailure<'_>, time: Time) {
        match cause {
            Cause::Size if batch.records.len() > 1 => {
                self.lanes.shrink_below(&batch, time.now);
                return self.split(batch, 0);
            }
            Cause::Size | Cause::Record => self.note_rejected(&batch, false, time),
            Cause::Unknown => self.pacing.note_failure(time.now),
            Cause::Rejected => self.pacing.note_success(),
            Cause::Unreadable => return self.conclude(batch, |_| Some(failure), time),
        }
        self.fail_all(batch, failure, time);
    }

    /// Reports to the circuit breaker that the endpoint has blamed all records of a request. The breaker trips later
    /// than usual if the endpoint seems to work (it names the records, or has recently accepted others), and it has
    /// either accepted later records or no later record can be sent as a probe.
    fn note_rejected(&mut self, batch: &LaneBatch, names_records: bool, time: Time) {
        let succeeded_at = self.source.plan.succeeded_at.load(Ordering::Relaxed);
        let seems_to_work = names_records || succeeded_at > time.now - PUSH_MEMORY_MS;
        let has_taken_later = self.last_done > batch.records.last().map(|record| record.offset);
        let limit = if seems_to_work && (has_taken_later || !self.lanes.may_overtake()) {
            PUSH_REJECTED_REQUESTS
        } else {
            PUSH_FAILURES
        };
        self.pacing.note_rejected(limit, succeeded_at, time.now);
    }

    /// Handles a failure of a whole batch that does not show which record is at fault. A record is given up only if it
    /// was sent alone; otherwise the batch is split.
    fn fail_all(&mut self, batch: LaneBatch, failure: RecordFailure<'_>, time: Time) {
        if matches!(batch.pick, Pick::Sample | Pick::OneRecord) {
            self.pacing.note_failed_alone(time.now);
        }
        let is_last = self.source.plan.settings.retry.is_exhausted(batch.records[0].attempts.saturating_add(1));
        if batch.pick == Pick::Sample && !failure.is_final {
            for record in batch.records {
                self.lanes.add(batch.lane, Held { refusals: record.refusals.saturating_add(1), ..record });
            }
        } else if batch.records.len() > 1 && (is_last || failure.is_final) {
            self.split(batch, time.now + failure.retry_after_ms);
        } else {
            self.conclude(batch, |_| Some(failure), time);
        }
    }

    /// Queues the records of a batch again, to be sent in two halves at `due_at`. This does not count as a delivery
    /// attempt.
    fn split(&mut self, LaneBatch { lane, records, .. }: LaneBatch, due_at: i64) {
        let batch_limit = records.len().div_ceil(2);
        for record in records {
            self.lanes.add(lane, Held { batch_limit, due_at, ..record });
        }
    }

    /// Queues the records of a batch again with a backoff, because the endpoint was unavailable. This does not count as
    /// a delivery attempt.
    fn put_back(&mut self, LaneBatch { lane, records, .. }: LaneBatch, retry_after_ms: i64, time: Time) {
        self.pacing.note_outage(retry_after_ms, time.now);
        let refusals = records.first().map_or(0, |first| first.refusals).saturating_add(1);
        let due_at = time.now + self.pacing.refusal_backoff_ms(refusals);
        for record in records {
            self.lanes.add(lane, Held { refusals, due_at, ..record });
        }
    }

    /// Applies the outcome of a delivery attempt to each record of a batch. `failure_of` returns the failure of an
    /// offset, or `None` if it succeeded.
    fn conclude<'f>(&mut self, batch: LaneBatch, failure_of: impl Fn(i64) -> Option<RecordFailure<'f>>, time: Time) {
        let plan = self.source.plan;
        let has_succeeded = batch.records.iter().any(|record| failure_of(record.offset).is_none());

        let mut verdicts = Vec::new();
        let mut is_behind_retry = false;
        let mut backoff_ms = None;
        for record in batch.records {
            let offset = record.offset;
            if let Some(failure) = failure_of(offset) {
                // The records of a batch have the same attempts, and come back together.
                let backoff_ms = *backoff_ms.get_or_insert_with(|| self.backoff_ms(record.attempts.saturating_add(1)));
                let verdict = self.fail(batch.lane, record, backoff_ms.max(failure.retry_after_ms), failure, time);
                is_behind_retry |= plan.settings.order != Order::None && !matches!(verdict, Verdict::Reject(_));
                verdicts.push((offset, verdict));
            } else if is_behind_retry {
                // It must be the last of its key that the endpoint gets, so it follows the failed one again.
                self.lanes.add(batch.lane, record);
            } else {
                plan.delivery.count_records(RecordOutcome::Done, 1);
                self.last_done = self.last_done.max(Some(offset));
                verdicts.push((offset, Verdict::Done));
            }
        }
        self.settle(verdicts);

        if has_succeeded {
            self.pacing.note_success();
            plan.succeeded_at.store(time.now, Ordering::Relaxed);
            self.publish(time);
            plan.delivery.note_success();
        }
    }

    fn backoff_ms(&self, failures: u32) -> i64 {
        let retry = self.source.plan.settings.retry;
        with_jitter(if retry.is_exhausted(failures) { retry.max_ms } else { retry.backoff_ms(failures) })
    }

    /// Counts a failed delivery attempt of a record, and returns the verdict for the queue. The record stays in its
    /// lane, unless it is given up or released to the queue for its retry.
    fn fail(&mut self, lane: usize, record: Held, backoff_ms: i64, failure: RecordFailure<'_>, time: Time) -> Verdict {
        let plan = self.source.plan;
        let attempts = record.attempts.saturating_add(1);
        let is_exhausted = plan.settings.retry.is_exhausted(attempts);
        let may_give_up = plan.settings.exhausted != Exhausted::Block;
        let has_dead_letters = plan.settings.dead_letter.is_some();
        if (is_exhausted && may_give_up) || (failure.is_final && (may_give_up || has_dead_letters)) {
            plan.delivery.count_records(RecordOutcome::Exhausted, 1);
            return Verdict::Reject(failure.reason.to_owned());
        }

        plan.delivery.count_records(RecordOutcome::Retried, 1);
        if plan.settings.order == Order::None && !is_exhausted {
            // The queue looks at its age only when it is due.
            let delay_ms = backoff_ms.min(record.expires_at.saturating_sub(time.now)).max(1);
            self.released_until = self.released_until.max(Some(time.now + delay_ms));
            return Verdict::Release { delay_ms: Some(delay_ms.unsigned_abs()), reason: failure.reason.to_owned() };
        }
        self.lanes.add(lane, Held { attempts, due_at: time.now + backoff_ms, ..record });
        Verdict::Failed { not_before: time.wall + backoff_ms }
    }

    /// Reports the verdicts on records to the queue. Delivery continues while they are saved, because a lost save only
    /// repeats records.
    fn settle(&mut self, mut verdicts: Vec<(i64, Verdict)>) {
        verdicts.sort_unstable_by_key(|(offset, _)| *offset);
        let mut settlements: Vec<Settlement> = Vec::new();
        for (offset, verdict) in verdicts {
            match settlements.last_mut() {
                Some(before) if before.last + 1 == offset && before.verdict == verdict => before.last = offset,
                _ => settlements.push(Settlement { first: offset, last: offset, verdict }),
            }
        }
        if !settlements.is_empty() {
            self.saves.push(Box::pin(self.source.queue.settle(self.source.holder, settlements)));
        }
    }
}

fn time(source: HeldQueue<'_>) -> Time {
    let clock = source.push.cluster.clock();
    Time { now: clock.now.0.cast_signed(), wall: clock.earliest().0 }
}
