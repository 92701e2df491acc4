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
//! A transactional producer gets its epochs from the coordinator, and one with given sequence numbers keeps its epoch.
//! In both, one failed batch fails all that wait.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::records::batch::{HEADER_BYTES, sequence_after};
use highwater_protocol::records::compression::Compression;
use tokio::sync::{Semaphore, oneshot};
use tokio::time::Instant;

use super::MAX_IN_FLIGHT;
use super::batch::{Batch, Failures, FinishedBatch, Ledger, State};
use super::delivery::Delivery;
use super::encoder::Contents;
use super::losses::Losses;
use super::partitioner::{Partitioner, Sticky};
use crate::buffers::Buffers;
use crate::cluster::SILENT_BROKER;
use crate::error::{Error, Kind, Result, describe_cause, no_partition};
use crate::record::RecordRef;

/// A partition: its topic's name and its number.
pub(crate) type NamedPartition = (String, i32);

/// The producer's settings for batches and retries.
#[derive(Clone, Debug)]
pub(crate) struct BatchSettings {
    pub(crate) partitioner: Partitioner,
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

impl Default for BatchSettings {
    fn default() -> Self {
        Self {
            partitioner: Partitioner::default(),
            compression: Compression::Lz4,
            level: None,
            batch_bytes: 256 << 10,
            linger: Duration::from_millis(5),
            idempotent: true,
            transactional: false,
            max_in_flight: MAX_IN_FLIGHT,
            delivery_timeout: Duration::from_secs(120),
            retry_backoff: Duration::from_millis(100),
        }
    }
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
    queues: Queues,
    ledger: Ledger,
    pub(crate) buffers: Buffers,
    next_batch: u64,
    /// The producer id and epoch that the broker assigned. A partition that has no identity yet adopts this one.
    identity: Option<ProducerIdentity>,
    /// The sender has stopped, so new records would never be sent.
    has_ended: bool,
    /// Whether the application has given the producer id and the first sequence numbers.
    has_given_sequences: bool,
    /// The failure after which nothing more is sent: in the current transaction, or at all with given sequence numbers.
    fatal_failure: Option<Error>,
}

/// The queues by topic. A record finds its queue without allocating a key.
#[derive(Debug, Default)]
struct Queues(BTreeMap<String, TopicQueues>);

#[derive(Debug)]
struct TopicQueues {
    /// The topic's number of partitions, with the version of the metadata that it comes from.
    partitions: Option<(u64, i32)>,
    sticky: Sticky,
    /// The topic's queues, indexed by partition. Only partitions that got a record have one.
    queues: Vec<Option<Box<(NamedPartition, PartitionQueue)>>>,
}

#[derive(Debug, Default)]
struct PartitionQueue {
    batches: VecDeque<Batch>,
    /// The producer id and epoch that this partition's sequence numbers belong to.
    identity: Option<ProducerIdentity>,
    next_sequence: i32,
    /// A batch failed. Nothing is sent until the batches after it have a response.
    recovering: bool,
    /// Whether a batch failed permanently after it got a sequence number. This leaves a gap in the sequence, so the
    /// broker may reject the next batch.
    has_gap: bool,
    /// The broker has acknowledged a batch with the current producer id and, outside of transactions, the current epoch.
    is_producer_known: bool,
    retry_at: Option<Instant>,
    /// Why the last attempt to send failed before a request was written.
    obstacle: Option<Error>,
    /// Whether a batch has expired while it waited to be sent, and the partition's leader has not been looked up since.
    has_expired: bool,
    /// The size of the newest batch. The next one begins with a buffer of this size.
    batch_bytes: usize,
}

/// A batch to send. The sender seals it without the lock, because compression takes long.
#[derive(Debug)]
pub(super) struct OutgoingBatch {
    pub(super) number: u64,
    pub(super) contents: Contents,
    /// With idempotence: the producer, and the first sequence number.
    pub(super) producer: Option<(ProducerIdentity, i32)>,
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
    /// Creates empty queues. Finished batches return their bytes to `buffer_space`.
    pub(crate) fn new(settings: BatchSettings, buffer_space: Arc<Semaphore>, has_hooks: bool) -> Self {
        Self {
            settings,
            queues: Queues::default(),
            ledger: Ledger {
                buffer_space,
                finished: has_hooks.then(Vec::new),
                failures: None,
                losses: Losses::default(),
            },
            buffers: Buffers::default(),
            next_batch: 0,
            identity: None,
            has_ended: false,
            has_given_sequences: false,
            fatal_failure: None,
        }
    }

    /// Returns the number of partitions of a topic. Calls `look_up` only once for each version of the metadata.
    pub(crate) fn partition_count(
        &mut self,
        topic: &str,
        version: u64,
        look_up: impl FnOnce() -> Option<i32>,
    ) -> Option<i32> {
        let Some(topic) = self.queues.0.get_mut(topic) else { return look_up() };
        if topic.partitions.is_none_or(|(known, _)| known != version) {
            topic.partitions = look_up().map(|count| (version, count));
            topic.sticky.is_checked = false;
        }
        topic.partitions.map(|(_, count)| count)
    }

    /// Appends a record to the last batch of its partition. Returns the record's delivery future, and whether the
    /// sender must be woken to check for ready batches. On success, the batch takes over the record's reserved space in
    /// the producer's buffer.
    ///
    /// A record without a key goes to a partition that `is_suitable`, if there is one. `now` is called only for a new
    /// batch. `now_ms` is the timestamp for a record that has none.
    #[inline]
    pub(crate) fn push(
        &mut self,
        record: &RecordRef<'_>,
        partitions: i32,
        is_suitable: impl Fn(i32) -> bool,
        (now, now_ms): (impl FnOnce() -> Instant, i64),
    ) -> Result<(Delivery, bool)> {
        if self.has_ended {
            return Err(Error::new(Kind::Closed, "the producer is closed"));
        }
        if let Some(failure) = &self.fatal_failure {
            return Err(failure.clone());
        }
        let topic = match self.queues.0.get_mut(record.topic) {
            Some(topic) => topic,
            None => self.queues.0.entry(record.topic.to_owned()).or_insert_with(TopicQueues::new),
        };
        let fixed = fixed_partition(record, partitions, self.settings.partitioner)?;
        let partition = fixed.unwrap_or_else(|| topic.sticky_partition(partitions, is_suitable));
        let queue = topic.queue(record.topic, partition);
        let size = record.size();
        let batch_bytes = self.settings.batch_bytes;
        let must_wake = queue.close_if_full(size, batch_bytes) || queue.batches.is_empty();
        let batch = match queue.batches.back_mut().filter(|batch| !batch.is_closed) {
            Some(batch) => batch,
            None => {
                self.next_batch += 1;
                let buffer = self.buffers.take(queue.batch_bytes.min(batch_bytes).max(HEADER_BYTES + size));
                queue.batches.push_back_mut(Batch::new(self.next_batch, now(), buffer))
            }
        };
        let encoder = batch.encoder();
        encoder.reserve(size, batch_bytes, &mut self.buffers);
        let before = encoder.len();
        let delivery = batch.push(record, record.timestamp.unwrap_or(now_ms), size);
        let wrote = batch.bytes - before;
        queue.batch_bytes = before + size;
        if fixed.is_none() {
            topic.sticky.add_bytes(wrote, batch_bytes);
        }
        Ok((delivery, must_wake))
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

    /// Lets all batches be sent without lingering. Returns whether the sender has to be woken.
    pub(crate) fn hurry(&mut self) -> bool {
        let mut is_news = false;
        for queue in self.queues.values_mut() {
            let is_next = queue.is_last_the_next();
            if let Some(last) = queue.batches.back_mut() {
                is_news |= is_next && !last.is_urgent;
                last.is_urgent = true;
            }
        }
        is_news
    }

    /// Returns the batches that have finished since the last call, if there are hooks.
    pub(super) fn take_finished(&mut self) -> Vec<FinishedBatch> {
        self.ledger.finished.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// Returns the count of failed records. Counting starts with the first call of this method.
    pub(super) fn failures(&mut self) -> &Failures {
        self.ledger.failures.get_or_insert_default()
    }

    pub(super) fn losses(&mut self) -> &mut Losses {
        &mut self.ledger.losses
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
        self.queues.0.keys().cloned()
    }

    /// Returns the topics with a batch that is overdue, or that has expired since the last call.
    pub(crate) fn take_late_topics(&mut self, now: Instant) -> Vec<String> {
        let usual_time = self.settings.linger + SILENT_BROKER;
        let mut topics = Vec::new();
        for ((topic, _), queue) in self.queues.iter_mut() {
            let has_expired = std::mem::take(&mut queue.has_expired);
            if has_expired || queue.batches.front().is_some_and(|batch| batch.created + usual_time <= now) {
                topics.push(topic.clone());
            }
        }
        topics
    }

    /// Returns the time at which the oldest batch was due to be sent, and a message that says why it is not written
    /// yet.
    pub(crate) fn longest_wait(&self) -> Option<(Instant, String)> {
        let firsts = self.queues.iter().filter_map(|(target, queue)| Some((target, queue, queue.batches.front()?)));
        let ((topic, partition), queue, batch) = firsts.min_by_key(|(_, _, batch)| batch.created)?;
        let cause = describe_cause(cause(batch, queue.obstacle.as_ref()));
        Some((batch.created + self.settings.linger, format!("cannot write to {topic}-{partition}: {cause}")))
    }

    /// Returns whether a partition waits for a producer id.
    pub(crate) fn wants_identity(&self) -> bool {
        if !self.settings.idempotent || self.identity.is_some() {
            return false;
        }
        self.queues.values().any(|queue| queue.identity.is_none() && !queue.batches.is_empty())
    }

    /// Sets the producer id that the broker assigned.
    pub(crate) fn set_identity(&mut self, identity: ProducerIdentity) {
        self.identity = Some(identity);
    }

    /// Continues as an earlier producer, with the next sequence number of each partition of a topic. Call it before the
    /// first record.
    pub(crate) fn set_sequences(&mut self, identity: ProducerIdentity, topic: &str, sequences: &[i32]) {
        self.identity = Some(identity);
        self.has_given_sequences = true;

        let queues = self.queues.0.entry(topic.to_owned()).or_insert_with(TopicQueues::new);
        for (partition, sequence) in (0..).zip(sequences) {
            queues.queue(topic, partition).next_sequence = *sequence;
        }
    }

    /// Accepts the records of a new transaction. All batches of the last one must be finished.
    pub(crate) fn begin_transaction(&mut self, identity: ProducerIdentity) {
        self.fatal_failure = None;
        let Some(last) = self.identity.replace(identity).filter(|last| *last != identity) else { return };
        for queue in self.queues.values_mut() {
            // A broker that knows the producer id expects sequence number 0 in a new epoch, so batches need not wait for
            // the first one.
            let is_producer_known = queue.is_producer_known && last.id == identity.id;
            *queue = PartitionQueue { is_producer_known, ..PartitionQueue::default() };
        }
    }

    /// Notes why the transaction cannot be committed, unless there is an earlier reason.
    pub(crate) fn fail_transaction(&mut self, error: &Error) {
        self.fatal_failure.get_or_insert_with(|| error.clone().with_possibly_written(false));
    }

    pub(crate) fn transaction_failure(&self) -> Option<Error> {
        self.fatal_failure.clone()
    }

    /// Returns the partitions with a batch that can be sent now, the one with the oldest batch first.
    pub(crate) fn ready(&self, now: Instant) -> Vec<NamedPartition> {
        let mut ready = Vec::new();
        for (target, queue) in self.queues.iter() {
            let has_identity = !self.settings.idempotent || queue.identity.is_some() || self.identity.is_some();
            if has_identity && let Some(at) = queue.next_to_send(now, &self.settings) {
                ready.push((queue.batches[at].number, target));
            }
        }

        ready.sort_unstable_by_key(|(number, _)| *number);
        ready.into_iter().map(|(_, target)| target.clone()).collect()
    }

    /// Returns the next batch of a partition to send, and marks it as in flight. Give it back to [`Accumulator::keep`].
    pub(super) fn take(&mut self, target: &NamedPartition, now: Instant) -> Option<OutgoingBatch> {
        let queue = self.queues.get_mut(target)?;
        let at = queue.next_to_send(now, &self.settings)?;
        if self.settings.idempotent && queue.identity.is_none() {
            queue.identity = Some(self.identity?);
        }
        let batch = queue.batches.get_mut(at)?;
        if queue.identity.is_some() && batch.sequence.is_none() {
            batch.sequence = Some(queue.next_sequence);
            queue.next_sequence = sequence_after(queue.next_sequence, i32::try_from(batch.records).unwrap_or(i32::MAX));
        }
        batch.is_closed = true;
        batch.state = State::InFlight;
        queue.obstacle = None;
        let contents = std::mem::replace(&mut batch.contents, Contents::Sealed(Bytes::new()));
        Some(OutgoingBatch { number: batch.number, contents, producer: queue.identity.zip(batch.sequence) })
    }

    /// Stores the encoded bytes of a batch in flight, for a retry.
    pub(crate) fn keep(&mut self, target: &NamedPartition, number: u64, bytes: Bytes) {
        if let Some(batch) = self.queues.get_mut(target).and_then(|queue| queue.batch(number)) {
            batch.contents = Contents::Sealed(bytes);
        }
    }

    /// Handles the result of sending a batch. Returns whether to look up the partition's leader.
    pub(crate) fn handle_outcome(
        &mut self,
        target: &NamedPartition,
        number: u64,
        outcome: Outcome,
        now: Instant,
    ) -> bool {
        let backoff = self.settings.retry_backoff;
        let delivery_timeout = self.settings.delivery_timeout;
        let Some(queue) = self.queues.get_mut(target) else { return false };
        let is_first = queue.first_unfinished() == Some(number);
        let Some(batch) = queue.batch(number) else { return false };
        let is_late = now.saturating_duration_since(batch.created) >= delivery_timeout;

        let (outcome, may_be_written) = match outcome {
            Outcome::Unwritten(error) => (Outcome::Failed(error), false),
            outcome => (outcome, true),
        };
        let mut look_up = false;
        match outcome {
            // The broker already has the batch, but no longer knows its offset.
            Outcome::Failed(error) if error.code() == Some(ErrorCode::DuplicateSequenceNumber) => {
                batch.finish(target, Outcome::Written { base_offset: -1, log_append_time: -1 }, &mut self.ledger);
                queue.is_producer_known = true;
            }
            // The broker does not have the batch, and lacks the one before it. Unless that one is still queued, only a
            // new epoch helps.
            Outcome::Failed(error) if is_missed(batch, &error) && !is_late => {
                batch.retry(error, false);
                queue.recovering = true;
                if is_first && !queue.has_gap {
                    queue.has_gap = true;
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
            Outcome::Failed(error) if is_too_large(&error) && batch.records > 1 && !is_late => {
                self.next_batch += 1;
                queue.recovering = true;
                queue.split_batch(number, self.next_batch);
            }
            Outcome::Failed(error) => {
                let possibly =
                    batch.possibly_written && !is_missed(batch, &error) || may_be_written && is_ambiguous(&error);
                let has_sequence = batch.sequence.is_some();
                batch.finish(target, Outcome::Failed(error.with_possibly_written(possibly)), &mut self.ledger);
                queue.has_gap |= has_sequence;
                queue.recovering |= has_sequence;
            }
            written @ (Outcome::Written { .. } | Outcome::Unwritten(_)) => {
                batch.finish(target, written, &mut self.ledger);
                queue.is_producer_known = true;
            }
        }
        self.remove_finished(target);
        look_up
    }

    /// Ends the pause before a retry, because a new leader is known.
    pub(crate) fn retry_now(&mut self, target: &NamedPartition) {
        if let Some(queue) = self.queues.get_mut(target) {
            queue.retry_at = None;
        }
    }

    /// Records the reason why sending is blocked, for each partition with pending batches for which `why` returns an
    /// error.
    pub(crate) fn set_obstacles(&mut self, why: impl Fn(&NamedPartition) -> Option<Error>) {
        for (target, queue) in self.queues.iter_mut().filter(|(_, queue)| !queue.batches.is_empty()) {
            queue.obstacle = why(target).or(queue.obstacle.take());
        }
    }

    /// Returns the number of unacknowledged records, and what delays the first of them.
    pub(crate) fn unacknowledged(&self) -> (usize, Option<Error>) {
        let mut records = 0;
        let mut first_cause = None;
        for queue in self.queues.values() {
            for batch in &queue.batches {
                records += batch.records as usize;
                if first_cause.is_none() {
                    first_cause = cause(batch, queue.obstacle.as_ref()).cloned();
                }
            }
        }
        (records, first_cause)
    }

    /// Fails all unacknowledged records, including those in flight.
    pub(crate) fn abandon(&mut self, error: &Error) {
        for (target, queue) in self.queues.iter_mut() {
            for mut batch in queue.batches.drain(..) {
                let possibly = batch.possibly_written || batch.state == State::InFlight;
                batch.finish(target, Outcome::Failed(error.clone().with_possibly_written(possibly)), &mut self.ledger);
            }
        }
    }

    /// Fails the batches that exceed the delivery timeout, and all that wait after a fatal failure.
    pub(crate) fn expire(&mut self, now: Instant) {
        let timeout = self.settings.delivery_timeout;
        self.fail_waiting(
            |batch| now.saturating_duration_since(batch.created) >= timeout,
            |target, cause| {
                let message = format!("a batch for {}-{} was not acknowledged within {timeout:?}", target.0, target.1);
                Error::with_cause(Kind::TimedOut, &message, cause)
            },
        );
        if let Some(failure) = self.fatal_failure.clone() {
            self.fail_all(&failure);
        }
    }

    /// Fails all batches that are not in flight.
    pub(crate) fn fail_all(&mut self, error: &Error) {
        self.fail_waiting(|_| true, |_, _| error.clone());
    }

    /// Fails the selected batches that are not in flight. `error` gets the partition and the last error of the batch.
    fn fail_waiting(
        &mut self,
        which: impl Fn(&Batch) -> bool,
        error: impl Fn(&NamedPartition, Option<&Error>) -> Error,
    ) {
        let mut changed = Vec::new();
        for (target, queue) in self.queues.iter_mut() {
            let obstacle = queue.obstacle.as_ref();
            for batch in queue.batches.iter_mut().filter(|batch| batch.state == State::Waiting && which(batch)) {
                let error = error(target, cause(batch, obstacle)).with_possibly_written(batch.possibly_written);
                batch.finish(target, Outcome::Failed(error), &mut self.ledger);
                queue.has_gap |= batch.sequence.is_some();
                queue.has_expired = true;
                changed.push(target.clone());
            }
        }
        changed.dedup();
        changed.iter().for_each(|target| self.remove_finished(target));
    }

    /// Removes a partition's finished batches. After a gap in its sequence numbers, bumps the producer epoch as soon as
    /// none of the remaining batches can have been written with the old epoch.
    fn remove_finished(&mut self, target: &NamedPartition) {
        let Some(queue) = self.queues.get_mut(target) else { return };
        let stops_at_failure = self.settings.transactional || self.has_given_sequences;
        if stops_at_failure && self.fatal_failure.is_none() {
            let mut failed = queue.batches.iter().filter(|batch| batch.state == State::Done || queue.has_gap);
            self.fatal_failure = failed.find_map(|batch| Some(batch.last_error.clone()?.with_possibly_written(false)));
        }
        queue.batches.retain(|batch| batch.state != State::Done);

        // A failed batch is sent again only after every later one has a response, or they could change places.
        if queue.in_flight() > 0 {
            return;
        }
        queue.recovering = false;

        // With a new epoch, the broker could not recognise a batch that it has already written.
        if queue.has_gap && !stops_at_failure && !queue.batches.iter().any(Batch::may_be_written) {
            let old = queue.identity.take();
            queue.identity = old.and_then(ProducerIdentity::next);
            if queue.identity.is_none() && self.identity.map(|ours| ours.id) == old.map(|old| old.id) {
                // All epochs of this producer id are used, so a new id is needed.
                self.identity = None;
            }
            queue.next_sequence = 0;
            queue.has_gap = false;
            queue.is_producer_known = false;
            queue.batches.iter_mut().for_each(|batch| batch.sequence = None);
        }
    }

    /// Returns the next time at which a batch expires, has lingered, or may be retried.
    pub(crate) fn deadline(&self, now: Instant) -> Option<Instant> {
        let moments = self.queues.values().flat_map(|queue| queue.deadlines(&self.settings));
        moments.flatten().filter(|moment| *moment > now).min()
    }
}

/// Returns the partition that a record names or that its key decides; `None` if any will do.
#[inline]
fn fixed_partition(record: &RecordRef<'_>, partitions: i32, partitioner: Partitioner) -> Result<Option<i32>> {
    match record.partition {
        Some(partition) if (0..partitions).contains(&partition) => Ok(Some(partition)),
        Some(partition) => Err(no_partition(record.topic, usize::try_from(partitions).unwrap_or_default(), partition)),
        None => Ok(partitioner.partition(record.key, partitions)),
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

impl Queues {
    fn get_mut(&mut self, (topic, partition): &NamedPartition) -> Option<&mut PartitionQueue> {
        let slot = self.0.get_mut(topic)?.queues.get_mut(usize::try_from(*partition).ok()?)?;
        slot.as_mut().map(|slot| &mut slot.1)
    }

    fn iter(&self) -> impl Iterator<Item = (&NamedPartition, &PartitionQueue)> {
        self.0.values().flat_map(|topic| topic.queues.iter().flatten()).map(|slot| (&slot.0, &slot.1))
    }

    fn iter_mut(&mut self) -> impl Iterator<Item = (&NamedPartition, &mut PartitionQueue)> {
        self.0.values_mut().flat_map(|topic| topic.queues.iter_mut().flatten()).map(|slot| (&slot.0, &mut slot.1))
    }

    fn values(&self) -> impl Iterator<Item = &PartitionQueue> {
        self.iter().map(|(_, queue)| queue)
    }

    fn values_mut(&mut self) -> impl Iterator<Item = &mut PartitionQueue> {
        self.iter_mut().map(|(_, queue)| queue)
    }
}

impl TopicQueues {
    fn new() -> Self {
        Self { partitions: None, sticky: Sticky::random(), queues: Vec::new() }
    }

    fn sticky_partition(&mut self, partitions: i32, is_suitable: impl Fn(i32) -> bool) -> i32 {
        self.sticky.skip_unsuitable(partitions, is_suitable);
        self.sticky.partition(partitions)
    }

    /// Returns the queue of a partition, and creates it if necessary.
    #[inline]
    fn queue(&mut self, topic: &str, partition: i32) -> &mut PartitionQueue {
        let at = usize::try_from(partition).unwrap_or_default();
        if at >= self.queues.len() {
            self.queues.resize_with(at + 1, || None);
        }
        &mut self.queues[at]
            .get_or_insert_with(|| Box::new(((topic.to_owned(), partition), PartitionQueue::default())))
            .1
    }
}

impl PartitionQueue {
    /// Closes the last batch if a record of `size` bytes does not fit into it. Returns whether that gives the sender
    /// another batch to send now.
    fn close_if_full(&mut self, size: usize, batch_bytes: usize) -> bool {
        let Some(batch) = self.batches.back_mut().filter(|batch| !batch.is_closed) else { return false };
        batch.is_closed = batch.bytes.saturating_add(size) > batch_bytes;
        batch.is_closed && self.is_last_the_next()
    }

    /// Returns whether the last batch is the next to be sent, because no unsent batch directly precedes it.
    fn is_last_the_next(&self) -> bool {
        self.batches.iter().nth_back(1).is_none_or(|before| before.state != State::Waiting)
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
        let at = self
            .batches
            .iter()
            .position(|batch| batch.state == State::Waiting && (!self.has_gap || batch.may_be_written()))?;
        let batch = self.batches.get(at)?;
        let is_due = batch.is_closed
            || batch.is_urgent
            || at.saturating_add(1) < self.batches.len()
            || batch.created + settings.linger <= now;
        is_due.then_some(at)
    }

    /// Returns when the next batch expires, when it has lingered, and when a failed one may be retried.
    fn deadlines(&self, settings: &BatchSettings) -> [Option<Instant>; 3] {
        let Some(batch) = self.batches.iter().find(|batch| batch.state == State::Waiting) else { return [None; 3] };
        [Some(batch.created + settings.delivery_timeout), Some(batch.created + settings.linger), self.retry_at]
    }

    /// Replaces a batch by two halves with the same sequence numbers. If the batch cannot be decoded, it stays and will
    /// fail.
    fn split_batch(&mut self, number: u64, second_number: u64) {
        let Some(at) = self.batches.iter().position(|batch| batch.number == number) else { return };
        let Some(batch) = self.batches.get_mut(at) else { return };
        match batch.split_off_half(second_number) {
            Ok(second) => self.batches.insert(at.saturating_add(1), second),
            Err(error) => tracing::error!(%error, "cannot split a batch that is too large"),
        }
    }
}

/// Returns whether the error proves that the broker does not have the batch.
fn is_missed(batch: &Batch, error: &Error) -> bool {
    // Half of a split batch has other sequence numbers than the whole, so the broker cannot recognise it as a
    // duplicate.
    batch.sequence.is_some() && is_sequence_gap(error) && !(batch.is_split && batch.possibly_written)
}
