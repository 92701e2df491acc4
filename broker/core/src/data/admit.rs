//! Decides whether a batch is accepted, and at which offset.
//!
//! A producer repeats a batch whenever it misses the answer, and reacts to each error code in its own way. So the order
//! of the checks matters. A retry of a batch in the log is recognized before the checks that a newer setting could
//! fail. After a temporary rejection, the producer's later batches get a retriable error, and not one for a sequence
//! gap.
//!
//! Invariant: a batch is not appended twice while its producer is remembered, and an acknowledgement of a retry waits
//! for the entry of the original (safety rule 8).

use bytes::BytesMut;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::records::batch::{BatchHeader, stamp, stamp_create_time, stamp_log_append_time};

use super::limits::{CROWDED_EXPIRATION_MS, MAX_PRODUCERS};
use super::producers::SequenceCheck;
use super::{Acks, BatchTransaction, DataMachine, Objection, RETRY_WINDOW_MS, Reply};
use crate::machine::{Append, LeaderContext, Outcome, Token, Until, Wait};
use crate::memory::MemoryPressure;
use crate::producer::ProducerIdAndEpoch;
use crate::rejection::Rejection;
use crate::txn::verification::Waiting;

/// A batch of a producer.
pub(super) struct ProducedBatch {
    pub(super) batch: BytesMut,
    pub(super) header: BatchHeader,
    pub(super) acks: Acks,
    pub(super) bad_timestamps: Vec<i32>,
    pub(super) objection: Option<Box<Objection>>,
    pub(super) has_dead_letters: bool,
    pub(super) transaction: Option<BatchTransaction>,
}

impl DataMachine {
    /// Appends a produced batch. The first batches of a transaction wait until the transaction coordinator has verified
    /// the transaction.
    pub(super) fn produce(
        &mut self,
        at: &LeaderContext<'_>,
        produced: ProducedBatch,
        token: Token,
        out: &mut Outcome<Reply>,
    ) {
        let header = &produced.header;
        let producer = ProducerIdAndEpoch { id: header.producer_id, epoch: header.producer_epoch };
        let transaction = match &produced.transaction {
            Some(transaction) if self.needs_verification(header, producer) => transaction,
            _ => return self.append_batch(at, produced, token, out),
        };

        // The batch waits until the coordinator says that this partition will get a marker (transaction rule 7).
        let transactional_id = transaction.transactional_id.clone();
        let adds = transaction.adds;
        let until = at.now.after_ms(transaction.timeout_ms);
        let waiting = Waiting { token, request: produced, transactional_id, adds, until };
        if let Some(verify) = self.verifications.push(producer, at.epoch, waiting) {
            out.effects.push((Until::Appended(Wait::LastFolded), verify));
        }
    }

    /// Whether a batch may begin a transaction in this partition, so that the coordinator has to verify it first. This
    /// is false for a duplicate batch, and for a batch with a fenced producer epoch.
    fn needs_verification(&self, header: &BatchHeader, producer: ProducerIdAndEpoch) -> bool {
        if planted!(VerificationSkipped) {
            return false;
        }
        let begins =
            header.is_transactional() && (self.verifications.has(producer) || !self.transactions.is_open(producer));
        begins && !matches!(self.producers.check(header), SequenceCheck::Duplicate(_) | SequenceCheck::OldEpoch { .. })
    }

    /// Appends a batch, or rejects it.
    pub(super) fn append_batch(
        &mut self,
        at: &LeaderContext<'_>,
        produced: ProducedBatch,
        token: Token,
        out: &mut Outcome<Reply>,
    ) {
        let ProducedBatch { mut batch, header, acks, bad_timestamps, objection, has_dead_letters, transaction } =
            produced;
        let header = &header;
        let required = required_replicas(at);
        // The end of a transaction relies on what its producer was told (transaction rule 9).
        let mut waits_for_commit = header.is_transactional();
        if planted!(TransactionAcknowledgedEarly) {
            waits_for_commit = false;
        }
        let acknowledged = |wait| acknowledgement_time(acks, waits_for_commit, required, wait);
        let mut reject = |until, Rejection { code, message }, records| {
            out.replies.push((token, until, Reply::Rejected { code, message, records }));
        };

        // These rejections read no state, so they need not wait.
        let at_once = Until::Appended(Wait::LastFolded);
        // These rejections are final for a client and depend on the producer's window, so they wait until that state is
        // committed, whatever `acks` says.
        let from_state = Until::Committed(Wait::LastFolded);

        // Too few replicas reject the batch before it is appended (safety rule 20).
        if acks == Acks::All && at.in_sync < required {
            self.rejected_at = Some(at.now);
            let replicas = if at.in_sync == 1 { "replica" } else { "replicas" };
            let message = format!("{} in-sync {replicas}, {required} required", at.in_sync);
            return reject(at_once, Rejection::new(ErrorCode::NotEnoughReplicas, message), Vec::new());
        }
        if let Some(rejection) = unsupported_batch(header, transaction.as_ref()) {
            return reject(at_once, rejection, Vec::new());
        }

        let verdict = self.check_sequence(header, transaction.as_ref());
        if let SequenceCheck::Duplicate(original) = verdict {
            // This comes before the checks of size and timestamps: a batch that is already in the log must not be
            // rejected for newer settings. Kafka returns the original's timestamp even if the producer set it, so
            // clients expect that.
            let reply = Reply::Appended {
                base_offset: original.base_offset,
                log_append_time: original.timestamp,
                log_start: self.log_start,
            };
            // The original may not be committed yet (safety rule 8).
            out.replies.push((token, acknowledged(Wait::Entry(original.entry)), reply));
            return;
        }
        if verdict == SequenceCheck::BeforeWindow {
            return reject(acknowledged(Wait::LastFolded), sequence_error(header, verdict), Vec::new());
        }

        if !header.is_transactional() && header.is_idempotent() && self.transactions.has_open(header.producer_id) {
            let message =
                format!("producer {} has an open transaction, but this batch is not part of it", header.producer_id);
            return reject(from_state, Rejection::new(ErrorCode::InvalidTxnState, message), Vec::new());
        }
        if !has_dead_letters && let Some(message) = at.config.too_large(batch.len()) {
            return reject(at_once, Rejection::new(ErrorCode::MessageTooLarge, message), bad_timestamps);
        }
        if let Some(rejection) = exceeded_limit(at, header) {
            return reject(at_once, rejection, bad_timestamps);
        }
        if let Some(first) = bad_timestamps.first() {
            let message = format!("the timestamp of record {first} is outside the topic's limits");
            return reject(at_once, Rejection::new(ErrorCode::InvalidTimestamp, message), bad_timestamps);
        }
        if let Some(cause) = objection {
            if cause.is_temporary() {
                self.rejected_at = Some(at.now);
            }
            let (rejection, position) = cause.into_rejection();
            return reject(at_once, rejection, position.into_iter().collect());
        }

        // Removing another producer now would let a retry of that one be written twice, so the new one has to wait.
        if at.memory == MemoryPressure::Full && header.is_idempotent() && !self.producers.knows(header.producer_id) {
            self.rejected_at = Some(at.now);
            return reject(at_once, no_memory_for_producer(), Vec::new());
        }
        if header.is_idempotent()
            && self.producers.is_crowded()
            && !self.producers.has_capacity_for(header.producer_id, MAX_PRODUCERS)
        {
            self.rejected_at = Some(at.now);
            self.producer_rejected_at = Some(at.now);
            self.expire_soon_if_crowded(at.now);
            return reject(at_once, too_many_producers(MAX_PRODUCERS), Vec::new());
        }

        let is_gap = matches!(verdict, SequenceCheck::Resumed | SequenceCheck::OutOfOrder { .. });
        if is_gap && self.expects_earlier_batch(at, header) {
            return reject(at_once, earlier_batch_missing(header), Vec::new());
        }
        if !matches!(verdict, SequenceCheck::Next | SequenceCheck::Resumed) {
            self.expire_soon_if_crowded(at.now);
            return reject(from_state, sequence_error(header, verdict), Vec::new());
        }

        if header.is_idempotent() {
            self.producers.note_active(header.producer_id, at.now);
            self.expire_soon_if_crowded(at.now);
        }

        let log_append_time = stamp_time(at, header, &mut batch);
        stamp(&mut batch, self.next_offset, at.epoch);
        let reply = Reply::Appended { base_offset: self.next_offset, log_append_time, log_start: self.log_start };
        out.append = Some(Append::Batch(batch));
        out.replies.push((token, acknowledged(Wait::NewEntry), reply));
    }

    /// Checks a batch's epoch and sequence numbers against the earlier batches of its producer.
    fn check_sequence(&self, header: &BatchHeader, transaction: Option<&BatchTransaction>) -> SequenceCheck {
        if !header.is_idempotent() {
            return SequenceCheck::Next;
        }

        // These producers start a new epoch with every transaction, so none of them can have sent batches before.
        let begins_anew = transaction.is_some_and(|transaction| transaction.adds);
        match self.producers.check(header) {
            SequenceCheck::Resumed if begins_anew => SequenceCheck::OutOfOrder { expected: 0 },
            verdict => verdict,
        }
    }

    /// Whether batches before this one may have been rejected temporarily, by this leader or by the previous one. The
    /// producer then has to send them again first. If the answer reported a sequence gap instead, librdkafka would
    /// start a new epoch and write unacknowledged records of other partitions a second time.
    fn expects_earlier_batch(&self, at: &LeaderContext<'_>, header: &BatchHeader) -> bool {
        self.rejected_at.is_some_and(|rejected_at| {
            at.now < rejected_at.after_ms(RETRY_WINDOW_MS)
                && !self.producers.was_active_since(header.producer_id, rejected_at)
        })
    }
}

/// Returns what must happen to the entry of a batch before its producer gets an acknowledgement.
fn acknowledgement_time(acks: Acks, waits_for_commit: bool, required_replicas: usize, entry: Wait) -> Until {
    match acks {
        Acks::Leader if waits_for_commit => Until::Committed(entry),
        Acks::Leader => Until::Appended(entry),
        Acks::All => Until::Replicated(entry, required_replicas),
    }
}

/// Gives a batch the topic's type of timestamps. Returns the broker's timestamp, or -1 if the producer's are kept.
fn stamp_time(at: &LeaderContext<'_>, header: &BatchHeader, batch: &mut BytesMut) -> Timestamp {
    if at.config.log_append_time {
        stamp_log_append_time(batch, at.wall);
        return at.wall;
    }
    if header.is_log_append_time() {
        stamp_create_time(batch);
    }
    Timestamp(-1)
}

/// Number of durable replicas that `acks=all` waits for: a majority, or `min.insync.replicas` if that is more.
fn required_replicas(at: &LeaderContext<'_>) -> usize {
    let majority = at.voters / 2 + 1;
    majority.max(at.config.min_insync_replicas.min(at.voters))
}

/// Rejects kinds of batches that clients must not send.
fn unsupported_batch(header: &BatchHeader, transaction: Option<&BatchTransaction>) -> Option<Rejection> {
    let is_in_transaction = transaction.is_some() && header.is_idempotent();
    if header.is_control() || header.is_transactional() && !is_in_transaction {
        let what = if header.is_control() { "control" } else { "transactional" };
        return Some(Rejection::new(
            ErrorCode::InvalidRecord,
            format!("{what} batches from clients are not supported"),
        ));
    }
    if header.has_delete_horizon() {
        return Some(Rejection::new(ErrorCode::InvalidRecord, "a producer must not set a delete horizon".to_owned()));
    }
    None
}

/// Checks the timestamps in a batch's header against the topic's limits.
fn exceeded_limit(at: &LeaderContext<'_>, header: &BatchHeader) -> Option<Rejection> {
    let config = at.config;

    if config.log_append_time {
        return None;
    }
    let newest = header.max_timestamp;
    let ahead = newest.saturating_sub(at.wall.0);
    // A first record without a timestamp (-1) says nothing about the age of the batch.
    let oldest = if header.base_timestamp < 0 { newest } else { header.base_timestamp.min(newest) };
    let behind = at.earliest().0.saturating_sub(oldest);
    let has_time = newest >= 0;
    if has_time && ahead > config.timestamp_after_max_ms {
        let message = format!(
            "timestamp {newest} is {ahead} ms ahead of the broker's clock, but message.timestamp.after.max.ms is {}",
            config.timestamp_after_max_ms
        );
        return Some(Rejection::new(ErrorCode::InvalidTimestamp, message));
    }
    if has_time && behind > config.timestamp_before_max_ms {
        let message = format!(
            "a timestamp is {behind} ms behind the broker's clock, but message.timestamp.before.max.ms is {}",
            config.timestamp_before_max_ms
        );
        return Some(Rejection::new(ErrorCode::InvalidTimestamp, message));
    }
    None
}

fn earlier_batch_missing(header: &BatchHeader) -> Rejection {
    let id = header.producer_id;
    let sequence = header.base_sequence;
    let message = format!(
        "producer {id} sent sequence {sequence}, but an earlier batch was rejected and must be sent again first"
    );
    Rejection::new(ErrorCode::LeaderNotAvailable, message)
}

/// Returns the rejection of a new producer in a full partition. Clients retry after its code, and know that the batch
/// was not written.
fn too_many_producers(limit: usize) -> Rejection {
    let idle_seconds = CROWDED_EXPIRATION_MS / 1000;
    let message = format!(
        "the partition has reached its limit of {limit} idempotent producers, and removes those that send nothing for {idle_seconds} s: try again, and reuse producers"
    );
    Rejection::new(ErrorCode::NotEnoughReplicas, message)
}

fn no_memory_for_producer() -> Rejection {
    let idle_seconds = CROWDED_EXPIRATION_MS / 1000;
    let message = format!(
        "a node has no memory for further idempotent producers, and removes those that send nothing for {idle_seconds} s: try again, and reuse producers"
    );
    Rejection::new(ErrorCode::NotEnoughReplicas, message)
}

fn sequence_error(header: &BatchHeader, verdict: SequenceCheck) -> Rejection {
    let id = header.producer_id;
    let epoch = header.producer_epoch;
    let sequence = header.base_sequence;
    match verdict {
        SequenceCheck::OldEpoch { current } => Rejection::new(
            ErrorCode::InvalidProducerEpoch,
            format!("producer {id} sent epoch {epoch}, but its current epoch is {current}"),
        ),
        // Java's client, librdkafka and most others treat this as an acknowledgement without an offset. With Kafka's
        // out-of-order error, Java's client would retry until it times out.
        SequenceCheck::BeforeWindow => Rejection::new(
            ErrorCode::DuplicateSequenceNumber,
            format!("producer {id} sent sequence {sequence} of epoch {epoch} again, which is already in the log"),
        ),
        SequenceCheck::OutOfOrder { expected } => Rejection::new(
            ErrorCode::OutOfOrderSequenceNumber,
            format!("producer {id} sent sequence {sequence} in epoch {epoch}, but {expected} is next"),
        ),
        SequenceCheck::Next | SequenceCheck::Resumed | SequenceCheck::Duplicate(_) => {
            unreachable!("these are not rejected")
        }
    }
}
