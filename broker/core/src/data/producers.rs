//! The windows of idempotent producers: for each producer id, its epoch and its last five batches, which is as many as
//! a client may have in flight.
//!
//! This is replicated state, except for the times at which the producers were last active.
//!
//! A producer numbers its records, and repeats a batch whose answer it has missed. The leader compares each batch with
//! the window, and so finds a retry with its original offset, or a gap. Every replica folds the windows from the
//! headers in the log, so a new leader recognizes the same retries.

use std::collections::{BTreeMap, VecDeque};

use highwater_protocol::ids::{EntryId, Index, LeaderEpoch, Monotonic, Offset, Timestamp};
use highwater_protocol::records::batch::{BatchHeader, sequence_after};

use super::command::{SavedBatch, SavedProducer};
use super::limits::{CROWDED_EXPIRATION_MS, CROWDED_PRODUCERS, PRODUCER_BYTES};
use crate::txn::partition::Transactions;

/// Number of recent batches that are remembered for each producer, in order to detect retries.
const WINDOW: usize = 5;
/// How far back a sequence number counts as old. Sequence numbers wrap around to 0, so a greater distance means that it
/// is ahead.
const MAX_BEFORE_WINDOW: i32 = i32::MAX / 2;

/// The minimum time for which a producer is remembered after its last transaction.
const KEPT_AFTER_MARKER_MS: u64 = 3_600_000;

/// A producer, as DescribeProducers shows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Producer {
    /// Producer id.
    pub id: i64,
    /// Producer epoch.
    pub epoch: i16,
    /// Sequence number of the last record.
    pub last_sequence: i32,
    /// Highest timestamp of the last batch.
    pub last_timestamp: Timestamp,
    /// The coordinator's term in the last transaction marker; -1 if there was none.
    pub coordinator_epoch: i32,
    /// The first offset of the open transaction.
    pub first_offset: Option<Offset>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct AcceptedBatch {
    pub(super) base_sequence: i32,
    pub(super) last_sequence: i32,
    pub(super) base_offset: Offset,
    pub(super) timestamp: Timestamp,
    pub(super) entry: EntryId,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct ProducerState {
    epoch: i16,
    batches: VecDeque<AcceptedBatch>,
    /// Number of consecutive records of this epoch that were accepted before the oldest batch that is still remembered.
    records_before_window: i32,
    /// The timestamp of the producer's last batch or marker. A new leader replaces a missing or future timestamp with
    /// its own time. Snapshots do not store this field.
    written_at: Option<Timestamp>,
}

impl AcceptedBatch {
    fn has_sequences_of(&self, header: &BatchHeader) -> bool {
        self.base_sequence == header.base_sequence && self.last_sequence == header.last_sequence()
    }

    fn save(&self) -> SavedBatch {
        SavedBatch {
            base_sequence: self.base_sequence,
            last_sequence: self.last_sequence,
            base_offset: self.base_offset.0,
            timestamp: self.timestamp.0,
            index: self.entry.index.0,
            term: self.entry.term.0,
        }
    }

    fn load(saved: &SavedBatch) -> Self {
        Self {
            base_sequence: saved.base_sequence,
            last_sequence: saved.last_sequence,
            base_offset: Offset(saved.base_offset),
            timestamp: Timestamp(saved.timestamp),
            entry: EntryId { index: Index(saved.index), term: LeaderEpoch(saved.term) },
        }
    }
}

impl ProducerState {
    /// Whether a batch is a retry whose records were all accepted before the producer's window of remembered batches.
    ///
    /// Java clients before 2.5 reuse the sequence numbers of a failed batch for new records. Timestamps distinguish the
    /// two cases: new records are at least as new as the whole window, and retried records are not.
    fn is_before_window(&self, header: &BatchHeader) -> bool {
        let Some(first) = self.batches.front() else { return false };
        // A busy producer makes several batches in a millisecond, so the first one of the window may have the same
        // time.
        let has_newer_batch = self.batches.iter().any(|batch| header.max_timestamp < batch.timestamp.0);
        let is_older = has_newer_batch && header.max_timestamp <= first.timestamp.0;
        let from_base = sequence_distance(header.base_sequence, first.base_sequence);
        let from_last = sequence_distance(header.last_sequence(), first.base_sequence);
        is_older && 0 < from_last && from_last <= from_base && from_base <= self.records_before_window
    }

    fn remember(&mut self, batch: AcceptedBatch) {
        if self.batches.len() == WINDOW
            && let Some(oldest) = self.batches.pop_front()
        {
            let records = sequence_distance(oldest.base_sequence, oldest.last_sequence).saturating_add(1);
            self.records_before_window = self.records_before_window.saturating_add(records).min(MAX_BEFORE_WINDOW);
        }
        // Many producers send only one batch.
        self.batches.reserve_exact(1);
        self.batches.push_back(batch);
    }
}

/// Returns how many sequence numbers `to` is after `from`.
fn sequence_distance(from: i32, to: i32) -> i32 {
    to.wrapping_sub(from) & i32::MAX
}

/// The result of checking a batch's sequence numbers against its producer's recent batches. `Resumed` means that the
/// producer is unknown, but has sent batches before. `BeforeWindow` means that the batch was accepted so long ago that
/// its offset is no longer known.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum SequenceCheck {
    Next,
    Resumed,
    Duplicate(AcceptedBatch),
    BeforeWindow,
    OldEpoch { current: i16 },
    OutOfOrder { expected: i32 },
}

/// The conditions under which a producer counts as idle, and is removed.
#[derive(Clone, Copy)]
pub(super) struct IdleRule {
    pub(super) now: Monotonic,
    /// A producer is idle if this leader has received no batch from it for this long.
    pub(super) expiration_ms: u64,
    /// A producer without transactions is also idle if its last batch is below this index.
    pub(super) old_below: Index,
    /// The leader's term.
    pub(super) term: LeaderEpoch,
    /// For a producer that last wrote before this time and before `term`, the leader waits only as long as clients
    /// retry.
    pub(super) expired_before: Timestamp,
}

#[derive(Default)]
pub(super) struct Producers {
    known: BTreeMap<i64, ProducerState>,
    last_active: BTreeMap<i64, Monotonic>,
}

impl Producers {
    /// Compares a batch with the window of its producer.
    ///
    /// An unknown producer may start with any sequence number: its window may have expired, and a rejection would make
    /// it renumber records that are already in the log. A new epoch starts at 0.
    pub(super) fn check(&self, header: &BatchHeader) -> SequenceCheck {
        let Some(state) = self.known.get(&header.producer_id) else {
            return match header.base_sequence {
                0 => SequenceCheck::Next,
                _ => SequenceCheck::Resumed,
            };
        };
        if header.producer_epoch < state.epoch {
            return SequenceCheck::OldEpoch { current: state.epoch };
        }
        if header.producer_epoch > state.epoch {
            return if header.base_sequence == 0 {
                SequenceCheck::Next
            } else {
                SequenceCheck::OutOfOrder { expected: 0 }
            };
        }

        if let Some(batch) = state.batches.iter().find(|batch| batch.has_sequences_of(header)) {
            return SequenceCheck::Duplicate(*batch);
        }
        if state.is_before_window(header) {
            return SequenceCheck::BeforeWindow;
        }
        // An epoch that was started by a transaction marker has no batch yet: it starts at 0 like any other.
        let expected = state.batches.back().map_or(0, |last| sequence_after(last.last_sequence, 1));
        if expected == header.base_sequence { SequenceCheck::Next } else { SequenceCheck::OutOfOrder { expected } }
    }

    pub(super) fn fold(&mut self, entry: EntryId, header: &BatchHeader) {
        if !header.is_idempotent() {
            return;
        }
        let state = self.known.entry(header.producer_id).or_default();
        if state.epoch < header.producer_epoch {
            *state = ProducerState { epoch: header.producer_epoch, ..ProducerState::default() };
        }
        state.written_at = Some(Timestamp(header.max_timestamp));
        if header.is_control() {
            return;
        }
        state.remember(AcceptedBatch {
            base_sequence: header.base_sequence,
            last_sequence: header.last_sequence(),
            base_offset: Offset(header.base_offset),
            timestamp: Timestamp(header.max_timestamp),
            entry,
        });
    }

    pub(super) fn note_active(&mut self, producer: i64, now: Monotonic) {
        self.last_active.insert(producer, now);
    }

    /// Whether a producer was active after a point in time.
    pub(super) fn was_active_since(&self, producer: i64, moment: Monotonic) -> bool {
        self.last_active.get(&producer).is_some_and(|active| *active > moment)
    }

    /// Restarts the idle time of every producer when this replica becomes the leader.
    pub(super) fn note_election(&mut self, now: Monotonic, wall: Timestamp) {
        self.last_active = self.known.keys().map(|id| (*id, now)).collect();
        for state in self.known.values_mut() {
            if state.written_at.is_none_or(|written_at| written_at.0 <= 0 || written_at > wall) {
                state.written_at = Some(wall);
            }
        }
    }

    pub(super) fn clear_activity(&mut self) {
        self.last_active.clear();
    }

    /// Returns at most `limit` idle producers, those with the oldest batches first.
    pub(super) fn longest_idle(&self, transactions: &Transactions, rule: IdleRule, limit: usize) -> Vec<i64> {
        let mut idle = Vec::new();
        for (&id, state) in &self.known {
            let last_index = state.batches.back().map(|last| last.entry.index);
            if self.is_idle(id, state, transactions, rule) {
                idle.push((last_index, id));
            }
        }
        idle.sort_unstable();
        idle.into_iter().take(limit).map(|(_, id)| id).collect()
    }

    /// Whether a producer is idle. One with an open transaction never is. One whose transaction has ended stays for at
    /// least an hour, because a repeated marker may still come.
    fn is_idle(&self, id: i64, state: &ProducerState, transactions: &Transactions, rule: IdleRule) -> bool {
        let IdleRule { now, mut expiration_ms, old_below, term, expired_before } = rule;
        let last_entry = state.batches.back().map(|last| last.entry);
        let known = transactions.get(id);
        let mut has_open_transaction = known.is_some_and(|known| known.first_offset.is_some());
        if planted!(OpenProducerExpires) {
            has_open_transaction = false;
        }
        if has_open_transaction {
            return false;
        }
        if known.is_none() && last_entry.is_some_and(|entry| entry.index < old_below) {
            return true;
        }

        // A timestamp is only the producer's claim, so it never ends the wait for a retry.
        let is_inherited = last_entry.is_none_or(|entry| entry.term < term);
        if is_inherited && state.written_at.is_some_and(|written_at| written_at < expired_before) {
            expiration_ms = expiration_ms.min(CROWDED_EXPIRATION_MS);
        }
        if known.is_some() {
            expiration_ms = expiration_ms.max(KEPT_AFTER_MARKER_MS);
        }
        self.last_active.get(&id).is_some_and(|active| active.after_ms(expiration_ms) <= now)
    }

    pub(super) fn remove(&mut self, producer: i64) {
        self.known.remove(&producer);
        self.last_active.remove(&producer);
    }

    pub(super) fn bytes(&self) -> usize {
        self.known.len() * PRODUCER_BYTES
    }

    pub(super) fn knows(&self, producer: i64) -> bool {
        self.known.contains_key(&producer)
    }

    /// Whether a producer is known, or fewer than `limit` are.
    pub(super) fn has_capacity_for(&self, producer: i64, limit: usize) -> bool {
        self.known.len() < limit || self.knows(producer)
    }

    /// Whether the partition has enough producers for idle ones to be removed early.
    pub(super) fn is_crowded(&self) -> bool {
        self.known.len() >= CROWDED_PRODUCERS
    }

    pub(super) fn is_empty(&self) -> bool {
        self.known.is_empty()
    }

    pub(super) fn list(&self, transactions: &Transactions) -> Vec<Producer> {
        let mut producers = Vec::new();
        for (&id, state) in &self.known {
            let last = state.batches.back();
            let transaction = transactions.get(id);
            // A marker may be all that a producer has here.
            if last.is_none() && transaction.is_none() {
                continue;
            }

            producers.push(Producer {
                id,
                epoch: state.epoch,
                last_sequence: last.map_or(-1, |last| last.last_sequence),
                last_timestamp: last.map_or(Timestamp(-1), |last| last.timestamp),
                coordinator_epoch: transaction.map_or(-1, |transaction| transaction.coordinator_epoch),
                first_offset: transaction.and_then(|transaction| transaction.first_offset),
            });
        }
        producers
    }

    pub(super) fn save(&self) -> Vec<SavedProducer> {
        let mut saved = Vec::with_capacity(self.known.len());
        for (&id, state) in &self.known {
            saved.push(SavedProducer {
                id,
                epoch: i32::from(state.epoch),
                batches: state.batches.iter().map(AcceptedBatch::save).collect(),
                passed: state.records_before_window,
            });
        }
        saved
    }

    pub(super) fn load(saved: Vec<SavedProducer>) -> Self {
        let known = saved.into_iter().map(|producer| {
            let epoch = i16::try_from(producer.epoch).unwrap_or(i16::MAX);
            let batches = producer.batches.iter().map(AcceptedBatch::load).collect();
            let written_at = producer.batches.last().map(|last| Timestamp(last.timestamp));
            (producer.id, ProducerState { epoch, batches, records_before_window: producer.passed, written_at })
        });
        Self { known: known.collect(), last_active: BTreeMap::new() }
    }
}
