//! The transactions in one log: where each open one began, and the last decision about each producer.
//!
//! This is replicated state of the data machine and the group machine. A transaction opens with its first batch and
//! ends with its marker.
//!
//! Consumers of committed records must not read beyond the first offset of the oldest open transaction, which is the
//! last stable offset. A coordinator sends a marker until it is confirmed, so a copy may arrive during the producer's
//! next transaction. Each marker therefore carries the number of its decision, and the log remembers the last one.
//!
//! Invariant: a marker whose decision number is not above the producer's last one is not written again (transaction
//! rule 3).

use std::collections::{BTreeMap, BTreeSet};

use bytes::BytesMut;
use highwater_protocol::ids::{DecisionNumber, Index, LeaderEpoch, Offset};
use highwater_protocol::records::batch::{BatchHeader, stamp};
use highwater_protocol::records::marker::{EndedTransaction, Marker, TransactionMarker};
use prost::Message;

use crate::effect::WriteMarker;
use crate::machine::LeaderContext;
use crate::producer::{OpenTransaction, ProducerIdAndEpoch};

/// What a log knows of a transactional producer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ProducerInLog {
    /// The epoch of its last batch or marker.
    pub(crate) epoch: i16,
    /// The first offset of its open transaction.
    pub(crate) first_offset: Option<Offset>,
    /// The offset of its last batch, if that was folded after the snapshot.
    last_offset: Option<Offset>,
    /// The number of the coordinator's decision in the producer's last marker.
    pub(crate) decision: DecisionNumber,
    /// The coordinator's term in its last marker; -1 if there was none.
    pub(crate) coordinator_epoch: i32,
    /// The offset of the producer's last marker.
    marker_offset: Offset,
    /// The newest timestamp in the producer's open transaction. The marker gets this timestamp too: with the broker's
    /// time, each transaction with old records would begin a new segment.
    timestamp: i64,
}

/// All transactional producers of a log.
#[derive(Default)]
pub(crate) struct Transactions {
    producers: BTreeMap<i64, ProducerInLog>,
    /// The open transactions, by first offset.
    open: BTreeSet<(Offset, i64)>,
}

/// A producer in a snapshot. Fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct SavedTransaction {
    #[prost(int64, tag = "1")]
    id: i64,
    #[prost(int32, tag = "2")]
    epoch: i32,
    #[prost(int64, optional, tag = "3")]
    first_offset: Option<i64>,
    #[prost(int32, tag = "4")]
    decision_term: i32,
    #[prost(uint64, tag = "5")]
    decision_index: u64,
    #[prost(int32, tag = "6")]
    coordinator_epoch: i32,
    #[prost(int64, tag = "7")]
    marker_offset: i64,
    #[prost(int64, tag = "8")]
    timestamp: i64,
}

impl Transactions {
    /// Returns the offset below which all transactions have ended. `end` is the end of the log.
    pub(crate) fn last_stable_offset(&self, log_start: Offset, end: Offset) -> Offset {
        if planted!(OpenTransactionsIgnored) {
            return end;
        }
        self.open.first().map_or(end, |(first, _)| log_start.max(*first))
    }

    /// Builds the marker that ends a transaction, or returns `None` if the log has it already. A marker is new if its
    /// decision number is, whatever its epoch: with older clients, the next transaction has the same epoch. A new
    /// marker is written even if the producer has no records here, because its commit proves that this replica leads.
    pub(crate) fn marker(
        &self,
        marker: &WriteMarker,
        at: &LeaderContext<'_>,
        log_start: Offset,
        next_offset: Offset,
    ) -> Option<BytesMut> {
        // A late copy of a marker must not end the producer's next transaction (transaction rule 3).
        let mut is_repeated = marker.decision <= self.decision(marker.ends.id);
        if planted!(RepeatedMarkerCounts) {
            is_repeated = false;
        }
        if is_repeated {
            return None;
        }

        if planted!(EmptyMarkerSkipped) && !self.has_open(marker.ends.id) {
            return None;
        }
        if planted!(CoordinatorEpochDecides)
            && self.iter().any(|(_, known)| known.coordinator_epoch > marker.coordinator_epoch)
        {
            return None;
        }
        // Even without records here, the marker keeps a late batch from opening the transaction (transaction rule 4).
        Some(self.build_marker(marker, at, log_start, next_offset))
    }

    /// Returns the open transactions, oldest first.
    pub(crate) fn all_open(&self, term: LeaderEpoch, log_end: Offset) -> Vec<OpenTransaction> {
        let mut transactions = Vec::new();
        for &(first_offset, id) in &self.open {
            let Some(known) = self.get(id) else { continue };
            let producer = ProducerIdAndEpoch { id, epoch: known.epoch };
            transactions.push(OpenTransaction { producer, first_offset, term, log_end });
        }
        transactions
    }

    /// Builds the marker that aborts a transaction which no coordinator knows. Returns `None` if the producer may have
    /// written since the coordinators were asked: those records may belong to a new transaction. The marker repeats the
    /// last decision, so that the next one of a coordinator still counts.
    pub(crate) fn abort_hanging(
        &self,
        hanging: OpenTransaction,
        at: &LeaderContext<'_>,
        log_start: Offset,
        next_offset: Offset,
    ) -> Option<BytesMut> {
        let known = self.get(hanging.producer.id)?;

        // The coordinators' answers are about the log as it was when they were asked (transaction rule 17).
        let mut is_unchanged = hanging.term == at.epoch
            && known.first_offset == Some(hanging.first_offset)
            && known.last_offset.is_none_or(|last| last < hanging.log_end);
        if planted!(HangingNotCheckedAgain) {
            is_unchanged = true;
        }
        if !is_unchanged {
            return None;
        }

        let marker = WriteMarker {
            ends: hanging.producer,
            epoch: known.epoch,
            result: Marker::Abort,
            decision: known.decision,
            coordinator_epoch: known.coordinator_epoch,
        };
        Some(self.build_marker(&marker, at, log_start, next_offset))
    }

    fn build_marker(
        &self,
        marker: &WriteMarker,
        at: &LeaderContext<'_>,
        log_start: Offset,
        next_offset: Offset,
    ) -> BytesMut {
        let open = self.get(marker.ends.id).filter(|known| known.first_offset.is_some());
        let first_offset = open.and_then(|known| known.first_offset);
        let timestamp = open.map(|known| known.timestamp).filter(|timestamp| *timestamp >= 0);
        let last_stable_offset = self.last_stable_offset_without(marker.ends.id, log_start, Offset(next_offset.0 + 1));

        // The marker says which transaction it ends, so that the index of aborted transactions can be rebuilt from the
        // log alone (transaction rule 12).
        let record = TransactionMarker {
            producer_id: marker.ends.id,
            producer_epoch: marker.epoch,
            result: marker.result,
            coordinator_epoch: marker.coordinator_epoch,
            ended: Some(EndedTransaction { decision: marker.decision, first_offset, last_stable_offset }),
        };
        let mut batch = record.to_batch(timestamp.unwrap_or(at.wall.0)).expect("an uncompressed batch can be built");
        stamp(&mut batch, next_offset, at.epoch);
        debug_assert!(
            TransactionMarker::read(&batch).is_some_and(|written| written.ended.is_some()),
            "a marker does not say which transaction it ends (transaction rule 12)"
        );
        batch
    }

    /// Returns what the last stable offset will be once the transaction of `producer` has ended.
    fn last_stable_offset_without(&self, producer: i64, log_start: Offset, end: Offset) -> Offset {
        let mut others = self.open.iter().filter(|(_, id)| *id != producer);
        others.next().map_or(end, |(first, _)| log_start.max(*first))
    }

    /// Returns what is known of a producer.
    pub(crate) fn get(&self, producer: i64) -> Option<&ProducerInLog> {
        self.producers.get(&producer)
    }

    /// Whether a producer has an open transaction here, in any epoch.
    pub(crate) fn has_open(&self, producer: i64) -> bool {
        self.get(producer).is_some_and(|known| known.first_offset.is_some())
    }

    /// Whether a transaction of this very epoch is open here.
    pub(crate) fn is_open(&self, producer: ProducerIdAndEpoch) -> bool {
        self.get(producer.id).is_some_and(|known| known.first_offset.is_some() && known.epoch == producer.epoch)
    }

    /// Returns the offset of the newest marker of the producers that are remembered.
    pub(crate) fn last_marker(&self) -> Option<Offset> {
        self.producers.values().map(|known| known.marker_offset).max()
    }

    /// Returns the decision number of the producer's last transaction marker in this log.
    pub(crate) fn decision(&self, producer: i64) -> DecisionNumber {
        self.get(producer).map_or_else(DecisionNumber::default, |known| known.decision)
    }

    /// Returns all producers.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (i64, &ProducerInLog)> {
        self.producers.iter().map(|(id, known)| (*id, known))
    }

    /// Folds a transactional batch that is not a marker.
    pub(crate) fn fold_batch(&mut self, header: &BatchHeader) {
        let known = self.entry(header.producer_id, header.producer_epoch);
        known.epoch = known.epoch.max(header.producer_epoch);
        known.timestamp = known.timestamp.max(header.claimed_timestamp());
        known.last_offset = Some(Offset(header.base_offset));
        if known.first_offset.is_none() {
            let first = Offset(header.base_offset);
            known.first_offset = Some(first);
            self.open.insert((first, header.producer_id));
        }
    }

    /// Folds a marker at this offset.
    pub(crate) fn fold_marker(&mut self, marker: &TransactionMarker, offset: Offset) {
        let known = self.entry(marker.producer_id, marker.producer_epoch);
        known.epoch = known.epoch.max(marker.producer_epoch);
        known.coordinator_epoch = marker.coordinator_epoch;
        known.marker_offset = offset;
        known.timestamp = -1;
        if let Some(ended) = marker.ended {
            known.decision = known.decision.max(ended.decision);
        }
        if let Some(first) = known.first_offset.take() {
            let was_listed = self.open.remove(&(first, marker.producer_id));
            debug_assert!(was_listed, "an open transaction did not hold back consumers (transaction rule 10)");
        }
    }

    /// Forgets a producer, unless it has an open transaction (transaction rule 10).
    pub(crate) fn remove(&mut self, producer: i64) {
        if !self.has_open(producer) {
            self.producers.remove(&producer);
        }
        if planted!(OpenProducerExpires) {
            self.producers.remove(&producer);
        }
    }

    /// Forgets all but the `kept` producers with the newest markers, once there are twice that many. Producers with an
    /// open transaction stay.
    pub(crate) fn forget_oldest(&mut self, kept: usize) {
        if self.producers.len() < 2 * kept {
            return;
        }
        let idle = self.producers.iter().filter(|(_, known)| known.first_offset.is_none());
        let mut idle: Vec<(Offset, i64)> = idle.map(|(id, known)| (known.marker_offset, *id)).collect();
        idle.sort_unstable();
        let surplus = idle.len().saturating_sub(kept);
        for (_, id) in idle.iter().take(surplus) {
            self.producers.remove(id);
        }
    }

    fn entry(&mut self, producer: i64, epoch: i16) -> &mut ProducerInLog {
        let new = ProducerInLog {
            epoch,
            first_offset: None,
            last_offset: None,
            decision: DecisionNumber::default(),
            coordinator_epoch: -1,
            marker_offset: Offset(-1),
            timestamp: -1,
        };
        self.producers.entry(producer).or_insert(new)
    }

    /// Returns the producers for a snapshot. The log may no longer have their first batches (transaction rule 10).
    pub(crate) fn save(&self) -> Vec<SavedTransaction> {
        if planted!(SnapshotWithoutTransactions) {
            return Vec::new();
        }
        self.iter().map(|(id, known)| known.save(id)).collect()
    }

    pub(crate) fn load(saved: Vec<SavedTransaction>) -> Self {
        let producers: BTreeMap<i64, ProducerInLog> =
            saved.iter().map(|saved| (saved.id, ProducerInLog::load(saved))).collect();
        let open = producers.iter().filter_map(|(id, known)| Some((known.first_offset?, *id))).collect();
        Self { producers, open }
    }
}

impl ProducerInLog {
    fn save(&self, id: i64) -> SavedTransaction {
        SavedTransaction {
            id,
            epoch: i32::from(self.epoch),
            first_offset: self.first_offset.map(|first| first.0),
            decision_term: self.decision.term.0,
            decision_index: self.decision.index.0,
            coordinator_epoch: self.coordinator_epoch,
            marker_offset: self.marker_offset.0,
            timestamp: self.timestamp,
        }
    }

    fn load(saved: &SavedTransaction) -> Self {
        Self {
            epoch: i16::try_from(saved.epoch).unwrap_or(i16::MAX),
            first_offset: saved.first_offset.map(Offset),
            last_offset: None,
            decision: DecisionNumber { term: LeaderEpoch(saved.decision_term), index: Index(saved.decision_index) },
            coordinator_epoch: saved.coordinator_epoch,
            marker_offset: Offset(saved.marker_offset),
            timestamp: saved.timestamp,
        }
    }
}
