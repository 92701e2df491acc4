//! The state of one transactional id, and its record in the log.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_protocol::coordinator_record::transaction_log_value::PartitionsSchema;
use highwater_protocol::coordinator_record::{TransactionLogKey, TransactionLogValue};
use highwater_protocol::ids::{DecisionNumber, EntryId, Timestamp};
use highwater_protocol::records::marker::Marker;
use uuid::Uuid;

use crate::effect::ListedPartition;
use crate::producer::ProducerIdAndEpoch;
use crate::record::Change;

/// From this epoch on, a producer gets a new id. Clients never get the last epoch, so that there is always one left for
/// the marker that ends their transaction.
pub(super) const EPOCH_USED_UP: i16 = i16::MAX - 1;
/// Records are written in this version.
const RECORD_VERSION: i16 = 1;

/// The phase of a transactional id.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum TxnPhase {
    /// The id has a producer, which has not begun a transaction yet.
    #[default]
    Empty,
    /// A transaction is open.
    Ongoing,
    /// The result is decided, and the partitions get their markers.
    Prepared(Marker),
    /// All partitions have their markers.
    Complete(Marker),
}

/// The coordinator's state for one transactional id.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Transaction {
    /// The current producer id and epoch. In phase `Prepared`, the epoch is the one that the markers carry.
    pub(super) producer: ProducerIdAndEpoch,
    /// The producer id that takes over once the transaction is complete, because the epochs are used up.
    pub(super) next: Option<i64>,
    /// The producer id and epoch that a retried request would carry. In phase `Empty`, this is the producer before
    /// InitProducerId. In later phases, it is the producer whose transaction has ended.
    pub(super) last: Option<ProducerIdAndEpoch>,
    pub(super) phase: TxnPhase,
    /// The epoch of the transaction that the markers end.
    pub(super) ended_epoch: i16,
    /// Whether the client gets a new epoch with every transaction.
    pub(super) renews_epoch: bool,
    pub(super) timeout_ms: i32,
    /// When the transaction began.
    pub(super) started: Option<Timestamp>,
    /// When this state began.
    pub(super) changed: Timestamp,
    /// The partitions with records of the transaction.
    pub(super) partitions: BTreeMap<(Uuid, i32), ListedPartition>,
    /// The entry with which the transaction began.
    pub(super) began: EntryId,
    /// The entry that decided the result. The markers carry it as their decision number.
    pub(super) decided: EntryId,
}

impl Transaction {
    /// The state of a new id.
    pub(super) fn new(producer: ProducerIdAndEpoch, timeout_ms: i32, now: Timestamp) -> Self {
        Self {
            producer,
            next: None,
            last: None,
            phase: TxnPhase::Empty,
            ended_epoch: -1,
            renews_epoch: false,
            timeout_ms,
            started: None,
            changed: now,
            partitions: BTreeMap::new(),
            began: EntryId::default(),
            decided: EntryId::default(),
        }
    }

    /// Returns the producer id and epoch that the client has to use from now on. They may not be in effect yet while
    /// the markers of its last transaction are being written.
    pub(super) fn announced(&self) -> ProducerIdAndEpoch {
        self.next.map_or(self.producer, |id| ProducerIdAndEpoch { id, epoch: 0 })
    }

    /// Whether the result is decided, and the partitions get their markers.
    pub(super) fn is_prepared(&self) -> bool {
        matches!(self.phase, TxnPhase::Prepared(_))
    }

    /// Whether the producer needs a new id, because no client may get its next epoch.
    pub(super) fn is_used_up(&self) -> bool {
        self.producer.epoch >= EPOCH_USED_UP
    }

    /// Decides the result of the open transaction. With `renews`, the producer gets the next epoch. If no partition
    /// needs a marker, the transaction is complete at once.
    pub(super) fn prepare(&self, result: Marker, renews: bool, next: Option<i64>, now: Timestamp) -> Self {
        let ended_epoch = self.producer.epoch;
        let epoch = if renews { ended_epoch.saturating_add(1) } else { ended_epoch };
        let prepared = Self {
            producer: ProducerIdAndEpoch { epoch, ..self.producer },
            next,
            last: renews.then_some(self.producer),
            phase: TxnPhase::Prepared(result),
            ended_epoch,
            changed: now,
            ..self.clone()
        };
        if prepared.partitions.is_empty() { prepared.complete(now) } else { prepared }
    }

    /// Ends the transaction, once all partitions have their markers.
    pub(super) fn complete(&self, now: Timestamp) -> Self {
        let phase = match self.phase {
            TxnPhase::Prepared(result) => TxnPhase::Complete(result),
            phase => phase,
        };
        let producer = self.announced();
        Self { producer, next: None, phase, changed: now, partitions: BTreeMap::new(), ..self.clone() }
    }

    /// Returns the decision number that the transaction's markers carry.
    pub(super) fn decision(&self) -> DecisionNumber {
        self.decided.into()
    }

    /// Returns the record of this state.
    pub(super) fn to_change(&self, transactional_id: &str) -> Change {
        let mut topics: BTreeMap<Uuid, PartitionsSchema> = BTreeMap::new();
        for ((topic_id, partition), listed) in &self.partitions {
            let topic = topics.entry(*topic_id).or_insert_with(|| PartitionsSchema {
                topic: listed.topic.to_string(),
                partition_ids: Vec::new(),
                topic_id: *topic_id,
                listed_at: i64::try_from(listed.listed_at).unwrap_or(i64::MAX),
            });
            topic.partition_ids.push(*partition);
        }
        let partitions = (self.phase != TxnPhase::Empty).then(|| topics.into_values().collect());

        // The last and the next producer are part of the record, so that a new coordinator gives a repeated request
        // the first answer (transaction rule 5).
        let mut value = TransactionLogValue {
            producer_id: self.producer.id,
            producer_epoch: self.producer.epoch,
            transaction_timeout_ms: self.timeout_ms,
            transaction_status: self.phase.number(),
            transaction_partitions: partitions,
            transaction_last_update_timestamp_ms: self.changed.0,
            transaction_start_timestamp_ms: self.started.map_or(-1, |started| started.0),
            previous_producer_id: self.last.map_or(-1, |last| last.id),
            next_producer_id: self.next.unwrap_or(-1),
            client_transaction_version: if self.renews_epoch { 2 } else { 0 },
            last_producer_epoch: self.last.map_or(-1, |last| last.epoch),
            ended_epoch: self.ended_epoch,
        };
        if planted!(NextNotWritten) {
            value.next_producer_id = -1;
        }
        if planted!(LastNotWritten) {
            value.last_producer_epoch = -1;
        }

        let key = TransactionLogKey { transactional_id: transactional_id.to_owned() };
        Change::new(&key, Some((&value, RECORD_VERSION)))
    }

    /// Reads a record. `began` and `decided` are taken from `before` if that is the same transaction.
    pub(super) fn from_record(value: TransactionLogValue, before: Option<&Self>, at: EntryId) -> Self {
        let phase = TxnPhase::from_number(value.transaction_status);
        let mut partitions = BTreeMap::new();
        for topic in value.transaction_partitions.into_iter().flatten() {
            let name: Arc<str> = topic.topic.as_str().into();
            let listed_at = u64::try_from(topic.listed_at).unwrap_or(0);
            for partition in topic.partition_ids {
                let topic_id = topic.topic_id;
                let topic = Arc::clone(&name);
                let listed = ListedPartition { topic, topic_id, partition, listed_at };
                partitions.insert((topic_id, partition), listed);
            }
        }

        // Later records of a transaction keep its two numbers. A marker that is sent again must have the same one as
        // before, or a partition would take it for new (transaction rule 3).
        let mut began = at;
        let mut decided = at;
        if let Some(before) = before {
            match before.phase {
                TxnPhase::Ongoing => began = before.began,
                TxnPhase::Prepared(_) => decided = before.decided,
                TxnPhase::Empty | TxnPhase::Complete(_) => {}
            }
        }

        Self {
            producer: ProducerIdAndEpoch { id: value.producer_id, epoch: value.producer_epoch },
            next: (value.next_producer_id >= 0).then_some(value.next_producer_id),
            last: (value.last_producer_epoch >= 0)
                .then_some(ProducerIdAndEpoch { id: value.previous_producer_id, epoch: value.last_producer_epoch }),
            phase,
            ended_epoch: value.ended_epoch,
            renews_epoch: value.client_transaction_version >= 2,
            timeout_ms: value.transaction_timeout_ms,
            started: (value.transaction_start_timestamp_ms >= 0)
                .then_some(Timestamp(value.transaction_start_timestamp_ms)),
            changed: Timestamp(value.transaction_last_update_timestamp_ms),
            partitions,
            began,
            decided,
        }
    }
}

impl TxnPhase {
    /// Returns the number that stands for this phase in Kafka's records.
    pub(super) fn number(self) -> i8 {
        match self {
            Self::Empty => 0,
            Self::Ongoing => 1,
            Self::Prepared(Marker::Commit) => 2,
            Self::Prepared(Marker::Abort) => 3,
            Self::Complete(Marker::Commit) => 4,
            Self::Complete(Marker::Abort) => 5,
        }
    }

    fn from_number(number: i8) -> Self {
        match number {
            1 => Self::Ongoing,
            2 => Self::Prepared(Marker::Commit),
            3 => Self::Prepared(Marker::Abort),
            4 => Self::Complete(Marker::Commit),
            5 => Self::Complete(Marker::Abort),
            _ => Self::Empty,
        }
    }

    /// Returns the name that Kafka uses for this phase, for tools.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Ongoing => "Ongoing",
            Self::Prepared(Marker::Commit) => "PrepareCommit",
            Self::Prepared(Marker::Abort) => "PrepareAbort",
            Self::Complete(Marker::Commit) => "CompleteCommit",
            Self::Complete(Marker::Abort) => "CompleteAbort",
        }
    }
}
