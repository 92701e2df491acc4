//! Queues of record batches that wait to be sent, one queue per partition.
//!
//! Four rules keep records in order and without duplicates:
//!
//! - A batch gets its sequence number when it is first sent. It keeps that number and the producer epoch until the
//!   broker has acknowledged the batch, or has said that it does not have it.
//! - A failed batch is sent again only after every batch that was sent after it has a response.
//! - A batch that is given up leaves a gap in the sequence numbers of its partition. That partition starts a new epoch
//!   as soon as no batch is left that may have been written in the old one. Other partitions are not affected.
//! - A broker accepts any first sequence number from a producer that it does not know. So nothing is sent after a
//!   partition's first batch until the broker has acknowledged that one.
//!
//! A transactional producer gets its epochs from the coordinator. There, one failed batch fails all that wait.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::BytesMut;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::records::batch::sequence_after;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record as Encoded;
use tokio::sync::{OwnedSemaphorePermit, oneshot};
use tokio::time::Instant;

use super::batch::{Batch, PendingRecord, State};
use super::partitioner::{Sticky, partition_for_key};
use crate::error::{Error, Kind, Result, no_partition};
use crate::record::{Record, RecordMeta};

/// Topic and partition number.
pub(crate) type PartitionId = (String, i32);

/// The producer's settings for batches and retries.
#[derive(Clone, Debug)]
pub(crate) struct BatchSettings {
    pub(crate) compression: Compression,
    pub(crate) level: Option<i32>,
    pub(crate) batch_bytes: usize,
    pub(crate) linger: Duration,
    pub(crate) idempotent: bool,
    pub(crate) transactional: bool,
    pub(crate) max_in_flight: usize,
    pub(crate) delivery_timeout: Duration,
    pub(crate) retry_backoff: Duration,
}

/// Producer id and epoch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ProducerIdentity {
    pub(crate) id: i64,
    pub(crate) epoch: i16,
}

/// The queues of all partitions.
#[derive(Debug)]
pub(crate) struct Accumulator {
    pub(crate) settings: BatchSettings,
    queues: BTreeMap<PartitionId, Queue>,
    sticky: BTreeMap<String, Sticky>,
    next_batch: u64,
    /// The producer id from the broker, for partitions that do not use one yet.
    identity: Option<ProducerIdentity>,
    /// The sender has stopped, so new records would never be sent.
    has_ended: bool,
    /// Why the current transaction cannot be committed.
    transaction_failure: Option<Error>,
}

#[derive(Debug, Default)]
struct Queue {
    batches: VecDeque<Batch>,
    /// The producer id and epoch that this partition's sequence numbers belong to.
    identity: Option<ProducerIdentity>,
    next_sequence: i32,
    /// A batch failed. Nothing is sent until the batches after it have a response.
    recovering: bool,
    /// A batch was given up after it got a sequence number, so the broker may reject the next one.
    has_gap: bool,
    /// The broker has acknowledged a batch with the current producer id and, outside of transactions, the current epoch.
    is_producer_known: bool,
    retry_at: Option<Instant>,
    /// Why the last attempt to send failed before a request was written.
    obstacle: Option<Error>,
}

/// A batch to send.
#[derive(Clone, Debug)]
pub(crate) struct OutgoingBatch {
    pub(crate) partition: PartitionId,
    pub(crate) number: u64,
    pub(crate) bytes: BytesMut,
}

/// The result of sending a batch.
#[derive(Clone, Debug)]
pub(crate) enum Outcome {
    Written {
        base_offset: i64,
        log_append_time: i64,
    },
    Failed(Error),
    /// The batch was not sent, or the broker rejected it before writing it.
    Unwritten(Error),
}

impl ProducerIdentity {
    /// Returns the next epoch of the same producer id; `None` after the last one.
    fn next(self) -> Option<Self> {
        self.epoch.checked_add(1).map(|epoch| Self { epoch, ..self })
    }
}

impl Accumulator {
    pub(crate) fn new(settings: BatchSettings) -> Self {
        let (queues, sticky) = (BTreeMap::new(), BTreeMap::new());
        Self { settings, queues, sticky, next_batch: 0, identity: None, has_ended: false, transaction_failure: None }
    }

    /// Adds a record to the last batch of its partition. Returns the delivery, and whether the sender must check for
    /// ready batches.
    pub(crate) fn push(
        &mut self,
        record: Record,
        partitions: i32,
        has_leader: impl Fn(&str, i32) -> bool,
        now: (Instant, i64),
        room: OwnedSemaphorePermit,
    ) -> Result<(oneshot::Receiver<Result<RecordMeta>>, bool)> {
        if self.has_ended {
            return Err(Error::new(Kind::Closed, "the producer is closed"));
        }
        if let Some(failure) = &self.transaction_failure {
            return Err(failure.clone());
        }
        let partition = self.choose_partition(&record, partitions, has_leader, now.0)?;
        let is_sticky = record.partition.is_none() && record.key.is_none();
        let size = record.size();
        let timestamp = record.timestamp.unwrap_or(now.1);
        let encoded = Encoded { offset: 0, timestamp, key: record.key, value: record.value, headers: record.headers };
        let (reply, delivery) = oneshot::channel();
        let queue = self.queues.entry((record.topic.clone(), partition)).or_default();
        let was_closed = queue.close_if_full(size, self.settings.batch_bytes);
        if queue.batches.back().is_none_or(|batch| batch.is_closed) {
            self.next_batch += 1;
            queue.batches.push_back(Batch::new(self.next_batch, now.0, &self.settings));
        }
        let begun = queue.batches.len() == 1;
        if let Some(batch) = queue.batches.back_mut() {
            let begun = begun && batch.records.is_empty();
            if let Some(builder) = &mut batch.builder {
                let before = builder.bytes();
                builder.push(&encoded);
                if is_sticky {
                    let wrote = builder.bytes().saturating_sub(before);
                    if let Some(sticky) = self.sticky.get_mut(&record.topic) {
                        sticky.add_bytes(wrote, self.settings.batch_bytes);
                    }
                }
            }
            batch.records.push(PendingRecord { timestamp, reply, _room: room });
            return Ok((delivery, was_closed || begun));
        }
        Ok((delivery, was_closed))
    }

    fn choose_partition(
        &mut self,
        record: &Record,
        partitions: i32,
        has_leader: impl Fn(&str, i32) -> bool,
        now: Instant,
    ) -> Result<i32> {
        match (record.partition, &record.key) {
            (Some(partition), _) if (0..partitions).contains(&partition) => Ok(partition),
            (Some(partition), _) => {
                Err(no_partition(&record.topic, usize::try_from(partitions).unwrap_or_default(), partition))
            }
            (None, Some(key)) => Ok(partition_for_key(key, partitions)),
            (None, None) => {
                let sticky = self.sticky.entry(record.topic.clone()).or_insert_with(Sticky::random);
                sticky.skip_leaderless(partitions, now, |partition| has_leader(&record.topic, partition));
                Ok(sticky.partition(partitions))
            }
        }
    }

    /// Closes all batches. Each returned channel signals when its batch is finished.
    pub(crate) fn flush(&mut self) -> Vec<oneshot::Receiver<()>> {
        let batches = self.queues.values_mut().flat_map(|queue| &mut queue.batches);
        batches
            .filter(|batch| batch.state != State::Done)
            .map(|batch| {
                batch.is_closed = true;
                let (sender, receiver) = oneshot::channel();
                batch.flushed.push(sender);
                receiver
            })
            .collect()
    }

    /// Closes all batches, so that they are sent without lingering.
    pub(crate) fn close_batches(&mut self) {
        for batch in self.queues.values_mut().flat_map(|queue| &mut queue.batches) {
            batch.is_closed = true;
        }
    }

    /// Stops accepting records if the queues are empty. Returns whether it has stopped.
    pub(crate) fn end_if_empty(&mut self) -> bool {
        self.has_ended |= self.is_empty();
        self.has_ended
    }

    /// Returns whether all batches are finished.
    pub(crate) fn is_empty(&self) -> bool {
        self.queues.values().all(|queue| queue.batches.is_empty())
    }

    /// Returns the topics that this producer has written to.
    pub(crate) fn topics(&self) -> impl Iterator<Item = String> {
        self.queues.keys().map(|(topic, _)| topic.clone())
    }

    /// Returns whether a partition waits for a producer id.
    pub(crate) fn wants_identity(&self) -> bool {
        let lacks = |queue: &Queue| queue.identity.is_none() && !queue.batches.is_empty();
        self.settings.idempotent && self.identity.is_none() && self.queues.values().any(lacks)
    }

    /// Sets the producer id that the broker assigned.
    pub(crate) fn set_identity(&mut self, identity: ProducerIdentity) {
        self.identity = Some(identity);
    }

    /// Accepts the records of a new transaction. All batches of the last one must be finished.
    pub(crate) fn begin_transaction(&mut self, identity: ProducerIdentity) {
        self.transaction_failure = None;
        let Some(last) = self.identity.replace(identity).filter(|last| *last != identity) else { return };
        for queue in self.queues.values_mut() {
            // A broker that knows the producer id expects sequence number 0 in a new epoch, so batches need not wait for
            // the first one.
            let is_producer_known = queue.is_producer_known && last.id == identity.id;
            *queue = Queue { is_producer_known, ..Queue::default() };
        }
    }

    /// Notes why the transaction cannot be committed, unless there is an earlier reason.
    pub(crate) fn fail_transaction(&mut self, error: &Error) {
        self.transaction_failure.get_or_insert_with(|| error.clone().with_possibly_written(false));
    }

    pub(crate) fn transaction_failure(&self) -> Option<Error> {
        self.transaction_failure.clone()
    }

    /// Returns the partitions with a batch that can be sent now.
    pub(crate) fn ready(&self, now: Instant) -> Vec<PartitionId> {
        let has_identity =
            |queue: &Queue| !self.settings.idempotent || queue.identity.is_some() || self.identity.is_some();
        let ready = |queue: &Queue| has_identity(queue) && queue.next_to_send(now, &self.settings).is_some();
        self.queues.iter().filter(|(_, queue)| ready(queue)).map(|(target, _)| target.clone()).collect()
    }

    /// Returns the next batch of a partition to send, and marks it as in flight.
    pub(crate) fn take(&mut self, target: &PartitionId, now: Instant) -> Result<Option<OutgoingBatch>> {
        let Some(queue) = self.queues.get_mut(target) else { return Ok(None) };
        let Some(at) = queue.next_to_send(now, &self.settings) else { return Ok(None) };
        if self.settings.idempotent && queue.identity.is_none() {
            if self.identity.is_none() {
                return Ok(None);
            }
            queue.identity = self.identity;
        }
        let (identity, next_sequence) = (queue.identity, queue.next_sequence);
        let Some(batch) = queue.batches.get_mut(at) else { return Ok(None) };
        batch.is_closed = true;
        let count = i32::try_from(batch.records.len()).unwrap_or(i32::MAX);
        let is_new = identity.is_some() && batch.sequence.is_none();
        if is_new {
            batch.sequence = Some(next_sequence);
        }
        match batch.build(identity) {
            Ok(bytes) => {
                batch.state = State::InFlight;
                let number = batch.number;
                queue.obstacle = None;
                if is_new {
                    queue.next_sequence = sequence_after(next_sequence, count);
                }
                Ok(Some(OutgoingBatch { partition: target.clone(), number, bytes }))
            }
            Err(error) => {
                batch.finish(target, &Outcome::Failed(error.clone()));
                queue.has_gap |= !is_new;
                self.remove_finished(target);
                Err(error)
            }
        }
    }

    /// Handles the result of sending a batch. Returns whether to look up the partition's leader.
    pub(crate) fn handle_outcome(&mut self, target: &PartitionId, number: u64, outcome: Outcome, now: Instant) -> bool {
        let (backoff, delivery_timeout) = (self.settings.retry_backoff, self.settings.delivery_timeout);
        let Some(queue) = self.queues.get_mut(target) else { return false };
        let is_first = queue.first_unfinished() == Some(number);
        let Some(batch) = queue.batch(number) else { return false };
        let is_late = now.saturating_duration_since(batch.created) >= delivery_timeout;
        // Half of a split batch has other sequence numbers than the whole, so the broker cannot recognise it as a
        // duplicate.
        let is_missed = |batch: &Batch, error: &Error| {
            batch.sequence.is_some() && is_sequence_gap(error) && !(batch.is_split && batch.possibly_written)
        };
        let (outcome, may_be_written) = match outcome {
            Outcome::Unwritten(error) => (Outcome::Failed(error), false),
            outcome => (outcome, true),
        };
        let mut look_up = false;
        match outcome {
            // The broker already has the batch, but no longer knows its offset.
            Outcome::Failed(error) if error.code() == Some(ErrorCode::DuplicateSequenceNumber) => {
                batch.finish(target, &Outcome::Written { base_offset: -1, log_append_time: -1 });
                queue.is_producer_known = true;
            }
            // The broker does not have the batch, and lacks the one before it. Unless that one is still queued, only a
            // new epoch helps.
            Outcome::Failed(error) if is_missed(batch, &error) && !is_late => {
                batch.retry(error, false);
                queue.recovering = true;
                if is_first && !std::mem::replace(&mut queue.has_gap, true) {
                    queue.retry_at = Some(now + backoff);
                }
            }
            Outcome::Failed(error) if error.is_retriable() && !is_late => {
                let possibly = batch.possibly_written || may_be_written && is_ambiguous(&error);
                batch.retry(error, possibly);
                queue.recovering = true;
                queue.retry_at = Some(now + backoff);
                look_up = true;
            }
            // Only the broker knows the topic's limit, so try halves.
            Outcome::Failed(error) if is_too_large(&error) && batch.records.len() > 1 && !is_late => {
                self.next_batch += 1;
                queue.recovering = true;
                queue.split_batch(number, self.next_batch, &self.settings);
            }
            Outcome::Failed(error) => {
                let possibly =
                    batch.possibly_written && !is_missed(batch, &error) || may_be_written && is_ambiguous(&error);
                let has_sequence = batch.sequence.is_some();
                batch.finish(target, &Outcome::Failed(error.with_possibly_written(possibly)));
                queue.has_gap |= has_sequence;
                queue.recovering |= has_sequence;
            }
            written @ (Outcome::Written { .. } | Outcome::Unwritten(_)) => {
                batch.finish(target, &written);
                queue.is_producer_known = true;
            }
        }
        self.remove_finished(target);
        look_up
    }

    /// Ends the pause before a retry, because a new leader is known.
    pub(crate) fn retry_now(&mut self, target: &PartitionId) {
        if let Some(queue) = self.queues.get_mut(target) {
            queue.retry_at = None;
        }
    }

    /// Notes why nothing can be sent to the partitions for which `why` returns an error.
    pub(crate) fn set_obstacles(&mut self, why: impl Fn(&PartitionId) -> Option<Error>) {
        for (target, queue) in self.queues.iter_mut().filter(|(_, queue)| !queue.batches.is_empty()) {
            queue.obstacle = why(target).or(queue.obstacle.take());
        }
    }

    /// Returns the number of unacknowledged records, and what delays the first of them.
    pub(crate) fn unacknowledged(&self) -> (usize, Option<Error>) {
        let batches = || self.queues.values().flat_map(|queue| queue.batches.iter().map(move |batch| (queue, batch)));
        let cause = batches().find_map(|(queue, batch)| cause(batch, queue.obstacle.as_ref()).cloned());
        (batches().map(|(_, batch)| batch.records.len()).sum(), cause)
    }

    /// Fails all unacknowledged records, including those in flight.
    pub(crate) fn abandon(&mut self, error: &Error) {
        for (target, queue) in &mut self.queues {
            for mut batch in queue.batches.drain(..) {
                let possibly = batch.possibly_written || batch.state == State::InFlight;
                batch.finish(target, &Outcome::Failed(error.clone().with_possibly_written(possibly)));
            }
        }
    }

    /// Fails batches that exceed the delivery timeout, or whose transaction has failed.
    pub(crate) fn expire(&mut self, now: Instant) {
        let timeout = self.settings.delivery_timeout;
        let is_late = |batch: &Batch| now.saturating_duration_since(batch.created) >= timeout;
        self.fail_waiting(is_late, |target, cause| {
            let message = format!("a batch for {}-{} was not acknowledged within {timeout:?}", target.0, target.1);
            Error::with_cause(Kind::TimedOut, &message, cause)
        });
        if let Some(failure) = self.transaction_failure() {
            self.fail_all(&failure);
        }
    }

    /// Fails all batches that are not in flight.
    pub(crate) fn fail_all(&mut self, error: &Error) {
        self.fail_waiting(|_| true, |_, _| error.clone());
    }

    /// Fails the selected batches that are not in flight. `error` gets the partition and the last error of the batch.
    fn fail_waiting(&mut self, which: impl Fn(&Batch) -> bool, error: impl Fn(&PartitionId, Option<&Error>) -> Error) {
        let mut changed = Vec::new();
        for (target, queue) in &mut self.queues {
            let obstacle = queue.obstacle.as_ref();
            for batch in queue.batches.iter_mut().filter(|batch| batch.state == State::Waiting && which(batch)) {
                let error = error(target, cause(batch, obstacle)).with_possibly_written(batch.possibly_written);
                batch.finish(target, &Outcome::Failed(error));
                queue.has_gap |= batch.sequence.is_some();
                changed.push(target.clone());
            }
        }
        changed.dedup();
        changed.iter().for_each(|target| self.remove_finished(target));
    }

    /// Removes finished batches. Starts a new epoch after a gap, once no remaining batch may have been written in the
    /// old one.
    fn remove_finished(&mut self, target: &PartitionId) {
        let Some(queue) = self.queues.get_mut(target) else { return };
        if self.settings.transactional && self.transaction_failure.is_none() {
            let mut failed = queue.batches.iter().filter(|batch| batch.state == State::Done || queue.has_gap);
            self.transaction_failure =
                failed.find_map(|batch| Some(batch.last_error.clone()?.with_possibly_written(false)));
        }
        queue.batches.retain(|batch| batch.state != State::Done);
        if queue.in_flight() > 0 {
            return;
        }
        queue.recovering = false;
        if queue.has_gap && !self.settings.transactional && !queue.batches.iter().any(Batch::may_be_written) {
            let old = queue.identity.take();
            queue.identity = old.and_then(ProducerIdentity::next);
            if queue.identity.is_none() && self.identity.map(|ours| ours.id) == old.map(|old| old.id) {
                // All epochs of this producer id are used, so a new id is needed.
                self.identity = None;
            }
            (queue.next_sequence, queue.has_gap, queue.is_producer_known) = (0, false, false);
            queue.batches.iter_mut().for_each(|batch| batch.sequence = None);
        }
    }

    /// Returns the next time at which a batch expires, has lingered, or may be retried.
    pub(crate) fn deadline(&self, now: Instant) -> Option<Instant> {
        let moments = self.queues.values().flat_map(|queue| queue.deadlines(&self.settings));
        moments.flatten().filter(|moment| *moment > now).min()
    }
}

/// Returns whether a record may be in the log despite this error.
///
/// Only some error codes mean that the broker rejected the batch before the append. A leader that is replaced, times
/// out, or loses its disk or topic may respond after it.
fn is_ambiguous(error: &Error) -> bool {
    let Some(code) = error.code() else { return true };
    !matches!(
        code,
        ErrorCode::CorruptMessage
            | ErrorCode::MessageTooLarge
            | ErrorCode::RecordListTooLarge
            | ErrorCode::InvalidTopicException
            | ErrorCode::NotEnoughReplicas
            | ErrorCode::InvalidRequiredAcks
            | ErrorCode::TopicAuthorizationFailed
            | ErrorCode::ClusterAuthorizationFailed
            | ErrorCode::InvalidTimestamp
            | ErrorCode::UnsupportedVersion
            | ErrorCode::InvalidRequest
            | ErrorCode::UnsupportedForMessageFormat
            | ErrorCode::PolicyViolation
            | ErrorCode::OutOfOrderSequenceNumber
            | ErrorCode::InvalidProducerEpoch
            | ErrorCode::UnknownProducerId
            | ErrorCode::UnsupportedCompressionType
            | ErrorCode::InvalidRecord
            | ErrorCode::ThrottlingQuotaExceeded
    )
}

/// Returns whether the broker rejected the batch because earlier sequence numbers are missing.
fn is_sequence_gap(error: &Error) -> bool {
    matches!(error.code(), Some(ErrorCode::OutOfOrderSequenceNumber | ErrorCode::UnknownProducerId))
}

/// Returns why a batch is not acknowledged. A broker's error code says more than a failed connection.
fn cause<'a>(batch: &'a Batch, obstacle: Option<&'a Error>) -> Option<&'a Error> {
    let refused = batch.last_error.as_ref().filter(|error| error.code().is_some());
    refused.or(obstacle).or(batch.last_error.as_ref())
}

fn is_too_large(error: &Error) -> bool {
    matches!(error.code(), Some(ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge))
}

impl Queue {
    fn close_if_full(&mut self, size: usize, batch_bytes: usize) -> bool {
        let Some(batch) = self.batches.back_mut().filter(|batch| !batch.is_closed) else { return false };
        let bytes = batch.builder.as_ref().map_or(0, BatchBuilder::bytes);
        batch.is_closed = !batch.records.is_empty() && bytes.saturating_add(size) > batch_bytes;
        batch.is_closed
    }

    fn in_flight(&self) -> usize {
        self.batches.iter().filter(|batch| batch.state == State::InFlight).count()
    }

    fn first_unfinished(&self) -> Option<u64> {
        self.batches.iter().find(|batch| batch.state != State::Done).map(|batch| batch.number)
    }

    fn batch(&mut self, number: u64) -> Option<&mut Batch> {
        self.batches.iter_mut().find(|batch| batch.number == number)
    }

    fn next_to_send(&self, now: Instant, settings: &BatchSettings) -> Option<usize> {
        let in_flight = self.in_flight();
        let is_paused = (self.recovering && in_flight > 0) || self.retry_at.is_some_and(|moment| moment > now);
        let limit = if settings.idempotent && !self.is_producer_known { 1 } else { settings.max_in_flight };
        if is_paused || in_flight >= limit {
            return None;
        }
        // After a gap, send only batches that may have been written, to learn whether they were.
        let may_go = |batch: &Batch| batch.state == State::Waiting && (!self.has_gap || batch.may_be_written());
        let at = self.batches.iter().position(may_go)?;
        let batch = self.batches.get(at)?;
        let is_due =
            batch.is_closed || at.saturating_add(1) < self.batches.len() || batch.created + settings.linger <= now;
        (is_due && !batch.records.is_empty()).then_some(at)
    }

    /// Returns when the next batch expires, when it has lingered, and when a failed one may be retried.
    fn deadlines(&self, settings: &BatchSettings) -> [Option<Instant>; 3] {
        let batch = self.batches.iter().find(|batch| batch.state == State::Waiting);
        let created = batch.map(|batch| batch.created);
        [
            created.map(|moment| moment + settings.delivery_timeout),
            created.map(|moment| moment + settings.linger),
            self.retry_at.filter(|_| batch.is_some()),
        ]
    }

    /// Replaces a batch by two halves with the same sequence numbers. If the batch cannot be decoded, it stays and will
    /// fail.
    fn split_batch(&mut self, number: u64, second_number: u64, settings: &BatchSettings) {
        let Some(at) = self.batches.iter().position(|batch| batch.number == number) else { return };
        let Some(batch) = self.batches.get_mut(at) else { return };
        match batch.split_off_half(second_number, settings) {
            Ok(second) => self.batches.insert(at.saturating_add(1), second),
            Err(error) => tracing::error!(%error, "cannot split a batch that is too large"),
        }
    }
}
