//! One request: waits for its share of the node, reads the records whose bytes were not kept, and sends them.

use std::time::{Duration, Instant};

use highwater_core::queue::{Generation, QueueError};
use highwater_protocol::error_code::ErrorCode;
use highwater_services::base::sharing::Permit;
use tokio::sync::watch;

use super::answer::{Answer, Cause, SentRecords};
use super::intake::{HeldQueue, ReadRecord};
use super::lanes::LaneBatch;
use super::limits::{PUSH_ANSWER_BYTES, PUSH_KEPT_BYTES, PUSH_READ_BYTES};
use super::payload::{Message, Payload};
use crate::push::deliveries::RequestOutcome;

/// One attempt to send a batch of records to a subscription's endpoint.
pub(super) struct PushAttempt<'a> {
    pub(super) source: HeldQueue<'a>,
    pub(super) generation: Generation,
    pub(super) batch: LaneBatch,
    /// The offsets after the batch to read ahead, if the batch's payloads have to be read from the log again.
    pub(super) following: Vec<i64>,
    /// Becomes true when the delivery ends. A request that still waits for its budgets is then not sent.
    pub(super) is_ending: watch::Receiver<bool>,
}

/// The outcome of an attempt to push a batch.
pub(super) struct Attempted {
    /// The records, without their payloads.
    pub(super) batch: LaneBatch,
    /// The outcome of the request, or `Ok(None)` if nothing was sent.
    pub(super) answer: Result<Option<Answer>, QueueError>,
    /// The payloads that were read ahead for the records after the batch, by offset.
    pub(super) following: Vec<(i64, Payload)>,
}

impl PushAttempt<'_> {
    pub(super) async fn run(mut self) -> Attempted {
        let mut following = Vec::new();
        let answer = self.send(&mut following).await;
        Attempted { batch: self.batch, answer, following }
    }

    async fn send(&mut self, following: &mut Vec<(i64, Payload)>) -> Result<Option<Answer>, QueueError> {
        let Some((_request, mut memory)) = self.take_permits().await else { return Ok(None) };
        if let Some(unreadable) = self.read_missing(following).await? {
            return Ok(Some(Answer::failed(unreadable, Cause::Unreadable)));
        }

        let following_bytes: usize = following.iter().map(|(_, payload)| payload.bytes()).sum();
        if !memory.try_resize(self.bytes() + following_bytes) {
            following.clear();
        }

        let HeldQueue { push, plan, partition, .. } = self.source;
        let _descriptor = match push.limits.budget().tunnel().await {
            Ok(descriptor) => descriptor,
            Err(limit) => {
                return Ok(Some(Answer::Unavailable {
                    reason: format!("too many connections: {limit}"),
                    retry_after_ms: 0,
                }));
            }
        };
        let records = &mut self.batch.records;
        let offsets: Vec<i64> = records.iter().map(|record| record.offset).collect();
        let payloads = records.iter_mut().map(|record| record.payload.take().expect("all were read")).collect();
        let attempt = records[0].attempts.saturating_add(1);
        let message = Message { partition, generation: self.generation, offsets: &offsets, payloads, attempt };
        let request = message.into_request(plan, push.cluster.clock().best_guess().0);

        let started = Instant::now();
        let within = Duration::from_millis(plan.settings.timeout_ms.unsigned_abs());
        let response = push.endpoints.send(request, within, PUSH_ANSWER_BYTES).await;
        let sent = SentRecords { is_partial: plan.settings.is_partial, partition, offsets: &offsets };
        let answer = Answer::of(response, &sent, push.cluster.clock().best_guess().0);
        let outcome = match answer {
            Answer::Done => RequestOutcome::Done,
            Answer::Partial { .. } => RequestOutcome::Partial,
            Answer::Failed { .. } => RequestOutcome::Failed,
            Answer::Unavailable { .. } | Answer::Forbidden(_) => RequestOutcome::Unavailable,
        };
        plan.delivery.count_request(outcome, started.elapsed());
        Ok(Some(answer))
    }

    /// Takes a request slot and the request's memory from the node's budgets. If it has to wait for them, it drops the
    /// batch's payloads meanwhile. Returns `None` if the delivery ends first.
    async fn take_permits(&mut self) -> Option<(Permit, Permit)> {
        let resources = &self.source.plan.resources;
        let caller_id = self.source.plan.caller_id;
        if let Some(request) = resources.requests.try_take(caller_id, 1)
            && let Some(bytes) = resources.bytes.try_take(caller_id, self.bytes())
        {
            return Some((request, bytes));
        }

        for record in &mut self.batch.records {
            record.payload = None;
        }

        let bytes = self.bytes();
        let permits = async {
            let request = resources.requests.take(caller_id, 1).await;
            let memory = resources.bytes.take(caller_id, bytes).await;
            (request, memory)
        };
        tokio::select! {
            biased;
            _ = self.is_ending.wait_for(|is_ending| *is_ending) => None,
            permits = permits => Some(permits),
        }
    }

    /// Returns the memory that the request needs.
    fn bytes(&self) -> usize {
        self.batch.records.iter().map(|record| record.bytes).sum()
    }

    /// Reads the payloads that are missing. Returns why the batch fails, if one of its records cannot be decoded.
    async fn read_missing(&mut self, following: &mut Vec<(i64, Payload)>) -> Result<Option<String>, QueueError> {
        let missing: Vec<_> = self.batch.records.iter_mut().filter(|record| record.payload.is_none()).collect();
        if missing.is_empty() {
            return Ok(None);
        }
        let offsets: Vec<i64> =
            missing.iter().map(|record| record.offset).chain(self.following.iter().copied()).collect();
        let plan = self.source.plan;
        let _memory = plan.resources.reading.take(plan.caller_id, PUSH_READ_BYTES + PUSH_KEPT_BYTES).await;
        let mut results = self.source.read_again(&offsets).await?.into_iter();

        for (record, result) in missing.into_iter().zip(&mut results) {
            match result {
                ReadRecord::Record { payload, .. } if !record.is_undecoded => record.payload = payload,
                ReadRecord::Undecoded { why, .. } if record.is_undecoded => {
                    return Ok(Some(format!("offset {}: {why}", record.offset)));
                }
                // The next take gives it the right size and batch.
                ReadRecord::Record { .. } | ReadRecord::Undecoded { .. } => {
                    let message = format!("the schema of offset {} was imported or removed", record.offset);
                    return Err(QueueError::new(ErrorCode::InvalidRecordState, message));
                }
                ReadRecord::Unreadable(why) => {
                    return Ok(Some(format!("offset {} cannot be decoded: {why}", record.offset)));
                }
                // The next take learns from the queue what became of it.
                ReadRecord::Gone | ReadRecord::Filtered => return Err(gone(record.offset)),
            }
        }

        for (offset, result) in self.following.iter().zip(results) {
            if let ReadRecord::Record { payload: Some(payload), .. } = result {
                following.push((*offset, payload));
            }
        }
        Ok(None)
    }
}

pub(super) fn gone(offset: i64) -> QueueError {
    QueueError::new(ErrorCode::OffsetOutOfRange, format!("the log no longer has offset {offset}"))
}
