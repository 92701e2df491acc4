//! What a request of a client means for the state of its transactional id.
//!
//! A decision looks only at the replicated state, and results in at most one record. So nothing can come between its
//! parts: fence, new epoch and end of a transaction are the same record (transaction rule 1).

use std::sync::Arc;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{DecisionNumber, EntryId, Timestamp};
use highwater_protocol::records::marker::Marker;
use uuid::Uuid;

use super::requests::{Description, Reply, Request};
use super::state::{Transaction, TxnPhase};
use super::{MAX_PARTITIONS, TxnMachine};
use crate::effect::ListedPartition;
use crate::machine::LeaderContext;
use crate::memory::MemoryPressure;
use crate::producer::ProducerIdAndEpoch;

/// What the coordinator does with a request.
pub(super) enum TxnVerdict {
    /// The state stays as it is.
    Reply(Reply),
    /// The id gets a new state, and the client the reply.
    Change(Arc<str>, Transaction, Reply),
    /// The id gets a new state, and the request is decided again once the transaction is complete.
    ChangeAndWait(Arc<str>, Transaction),
    /// The request is decided once the transaction is complete.
    Wait(Arc<str>),
}

fn rejected(code: ErrorCode) -> TxnVerdict {
    TxnVerdict::Reply(Reply::Rejected(code))
}

impl TxnMachine {
    /// Returns the transactions that are open, or wait for markers, as of the last folded entry.
    pub fn unfinished(&self) -> Vec<Description> {
        let mut unfinished = Vec::new();
        for (id, known) in &self.transactions {
            if matches!(known.phase, TxnPhase::Ongoing | TxnPhase::Prepared(_)) {
                unfinished.push(self.description(id, known));
            }
        }
        unfinished
    }

    pub(super) fn verdict(&self, at: &LeaderContext<'_>, request: &Request) -> TxnVerdict {
        match request {
            Request::Init { id, timeout_ms, producer, unused_id } => {
                self.init(at, id, *timeout_ms, *producer, *unused_id)
            }
            Request::Add { id, producer, partitions, renews_epoch } => {
                self.add(at, id, *producer, partitions, *renews_epoch)
            }
            Request::Verify { id, producer, partition } => TxnVerdict::Reply(self.verify(id, *producer, partition)),
            Request::End { id, producer, result, renews_epoch, unused_id } => {
                let Some(known) = self.transactions.get(&**id) else {
                    return rejected(ErrorCode::InvalidProducerIdMapping);
                };
                if *renews_epoch {
                    end_with_new_epoch(id, known, *producer, *result, *unused_id, at.wall)
                } else {
                    end_with_same_epoch(id, known, *producer, *result, at.wall)
                }
            }
            Request::Describe(id) => TxnVerdict::Reply(match self.transactions.get(&**id) {
                Some(known) => Reply::Described(Box::new(self.description(id, known))),
                None => Reply::Rejected(ErrorCode::TransactionalIdNotFound),
            }),
            Request::List => {
                let mut all = Vec::with_capacity(self.transactions.len());
                for (id, known) in self.transactions.iter() {
                    // A list shows no partitions, and those of all transactions could fill the memory.
                    all.push(Description { partitions: Vec::new(), ..self.description(id, known) });
                }
                TxnVerdict::Reply(Reply::Listed(all))
            }
            Request::ListUnfinished => TxnVerdict::Reply(Reply::Listed(self.unfinished())),
            Request::MarkersWritten { .. } | Request::OnConnection(..) => unreachable!("`decide` handles these"),
        }
    }

    /// Handles InitProducerId. A transaction that is still open is aborted first. No producer gets the epoch of that
    /// abort marker, because the aborted producer could mistake it for the answer to its own EndTxn (transaction rule
    /// 5).
    fn init(
        &self,
        at: &LeaderContext<'_>,
        id: &Arc<str>,
        timeout_ms: i32,
        named: Option<ProducerIdAndEpoch>,
        unused_id: Option<i64>,
    ) -> TxnVerdict {
        let Some(known) = self.transactions.get(&**id) else {
            // Forgetting another id would fail its producer, so the new one has to ask again.
            if at.memory == MemoryPressure::Full {
                return rejected(ErrorCode::CoordinatorLoadInProgress);
            }
            let Some(new_id) = unused_id else { return TxnVerdict::Reply(Reply::NeedsProducerId) };
            let producer = ProducerIdAndEpoch { id: new_id, epoch: 0 };
            let new = Transaction::new(producer, timeout_ms, at.wall);
            return TxnVerdict::Change(Arc::clone(id), new, Reply::Producer(producer));
        };

        // A zombie is rejected before it can abort the transaction of its successor.
        let is_current = named == Some(known.announced());
        let is_last = named.is_some() && named == known.last;
        if named.is_some() && !is_current && !is_last {
            return rejected(ErrorCode::ProducerFenced);
        }

        match known.phase {
            // A new instance must not read before the last commit of the old one is readable (transaction rule 6).
            TxnPhase::Prepared(_) => return TxnVerdict::Wait(Arc::clone(id)),
            TxnPhase::Ongoing => {
                // Only the producer itself knows its id and epoch, and may go on with it.
                let last = if is_current { named } else { None };
                let fenced = known.prepare(Marker::Abort, true, None, at.wall);
                if planted!(FenceBumpsOnce) {
                    return TxnVerdict::Change(Arc::clone(id), fenced.clone(), Reply::Producer(fenced.producer));
                }
                return TxnVerdict::ChangeAndWait(Arc::clone(id), Transaction { last, ..fenced });
            }
            // The answer to the same request was lost (transaction rule 5).
            TxnPhase::Empty if is_last => return TxnVerdict::Reply(Reply::Producer(known.producer)),
            TxnPhase::Empty | TxnPhase::Complete(_) => {}
        }
        if planted!(InitRepeatsEnd) && is_last {
            return TxnVerdict::Reply(Reply::Producer(known.producer));
        }

        // No client gets the last epoch, so that one is left to fence it with (transaction rule 5).
        let mut producer = if known.is_used_up() {
            unused_id.map(|id| ProducerIdAndEpoch { id, epoch: 0 })
        } else {
            Some(ProducerIdAndEpoch { epoch: known.producer.epoch + 1, ..known.producer })
        };
        debug_assert!(producer.is_none_or(|producer| producer.epoch < i16::MAX), "no epoch is left for a fence");
        if planted!(LastEpochGivenOut) && known.is_used_up() {
            producer = Some(ProducerIdAndEpoch { epoch: i16::MAX, ..known.producer });
        }
        let Some(producer) = producer else { return TxnVerdict::Reply(Reply::NeedsProducerId) };

        let new = Transaction { last: named, ..Transaction::new(producer, timeout_ms, at.wall) };
        TxnVerdict::Change(Arc::clone(id), new, Reply::Producer(producer))
    }

    /// Adds partitions to a transaction. Adding the first partitions begins the transaction.
    fn add(
        &self,
        at: &LeaderContext<'_>,
        id: &Arc<str>,
        producer: ProducerIdAndEpoch,
        partitions: &[ListedPartition],
        renews_epoch: bool,
    ) -> TxnVerdict {
        let Some(known) = self.transactions.get(&**id) else { return rejected(ErrorCode::InvalidProducerIdMapping) };

        // The next transaction waits for the markers of the last one (transaction rule 6). This comes before the check
        // of the producer, which may not be in force yet.
        if known.is_prepared() {
            return TxnVerdict::Wait(Arc::clone(id));
        }
        if let Err(code) = check(known, producer) {
            return rejected(code);
        }
        // No client gets the last epoch. A transaction in it could not be fenced by a timeout (transaction rule 1).
        if producer.epoch == i16::MAX {
            return rejected(ErrorCode::ProducerFenced);
        }

        // Topics are compared by id: a new topic of the same name needs a marker of its own (transaction rule 16).
        let is_open = known.phase == TxnPhase::Ongoing;
        let mut added: Vec<&ListedPartition> = partitions.iter().collect();
        if is_open {
            added.retain(|listed| !known.partitions.contains_key(&(listed.topic_id, listed.partition)));
        }
        if planted!(TopicsMatchedByName) && is_open {
            let has_name = |new: &&ListedPartition| {
                known.partitions.values().any(|old| old.topic == new.topic && old.partition == new.partition)
            };
            if added.iter().all(has_name) {
                added.clear();
            }
        }
        if is_open && added.is_empty() {
            return TxnVerdict::Reply(Reply::Verified(known.began.into()));
        }

        let mut state = if is_open {
            known.clone()
        } else {
            Transaction {
                phase: TxnPhase::Ongoing,
                last: None,
                renews_epoch,
                started: Some(at.wall),
                partitions: std::collections::BTreeMap::new(),
                ..known.clone()
            }
        };
        state.changed = at.wall;
        for listed in added {
            state.partitions.insert((listed.topic_id, listed.partition), listed.clone());
        }
        // The whole state has to fit into one entry (transaction rule 21).
        if state.partitions.len() > MAX_PARTITIONS {
            return rejected(ErrorCode::PolicyViolation);
        }

        debug_assert!(
            partitions.iter().all(|listed| state.partitions.contains_key(&(listed.topic_id, listed.partition))),
            "a partition is verified that will get no marker (transaction rule 7)"
        );

        // By this entry, a partition tells whether the transaction began after its last marker (transaction rule 8).
        let entry = EntryId { index: at.folded.index.next(), term: at.epoch };
        let began = if is_open { known.began } else { entry };
        TxnVerdict::Change(Arc::clone(id), state, Reply::Verified(began.into()))
    }

    /// Checks for a partition's leader that the client has added the partition, so that it will get a marker
    /// (transaction rule 7).
    fn verify(&self, id: &str, producer: ProducerIdAndEpoch, partition: &(Uuid, i32)) -> Reply {
        let Some(known) = self.transactions.get(id) else {
            return Reply::Rejected(ErrorCode::InvalidProducerIdMapping);
        };
        if known.is_prepared() {
            return Reply::Rejected(ErrorCode::ConcurrentTransactions);
        }
        if let Err(code) = check(known, producer) {
            return Reply::Rejected(code);
        }

        if known.phase == TxnPhase::Ongoing && known.partitions.contains_key(partition) {
            Reply::Verified(DecisionNumber::from(known.began))
        } else {
            Reply::Rejected(ErrorCode::TransactionAbortable)
        }
    }

    fn description(&self, id: &str, known: &Transaction) -> Description {
        let left = known.partitions.iter().filter(|(partition, _)| !self.soft.has_marker(id, partition));
        Description {
            id: id.to_owned(),
            state: known.phase.name(),
            producer: known.producer,
            timeout_ms: known.timeout_ms,
            started: known.started,
            partitions: left.map(|(_, listed)| listed.clone()).collect(),
        }
    }
}

/// Checks that `producer` has the current producer id and epoch of the transactional id.
fn check(known: &Transaction, producer: ProducerIdAndEpoch) -> Result<(), ErrorCode> {
    match known.producer {
        current if current == producer => Ok(()),
        current if current.id != producer.id => Err(ErrorCode::InvalidProducerIdMapping),
        _ => Err(ErrorCode::ProducerFenced),
    }
}

/// EndTxn of a client that keeps its epoch (up to version 4).
fn end_with_same_epoch(
    id: &Arc<str>,
    known: &Transaction,
    producer: ProducerIdAndEpoch,
    result: Marker,
    now: Timestamp,
) -> TxnVerdict {
    let ended = TxnVerdict::Reply(Reply::Ended(producer));
    // A client that was restored from a checkpoint may end a transaction that has ended with a new epoch.
    if known.last == Some(producer)
        && let TxnPhase::Prepared(decided) | TxnPhase::Complete(decided) = known.phase
        && decided == result
    {
        return ended;
    }

    if let Err(code) = check(known, producer) {
        return rejected(code);
    }
    match known.phase {
        TxnPhase::Ongoing => {
            let new = known.prepare(result, false, None, now);
            TxnVerdict::Change(Arc::clone(id), new, Reply::Ended(producer))
        }
        // A repeated request gets the first answer (transaction rule 5).
        TxnPhase::Prepared(decided) | TxnPhase::Complete(decided) if decided == result => ended,
        _ => rejected(ErrorCode::InvalidTxnState),
    }
}

/// EndTxn of a client that gets a new epoch with the answer (from version 5 on).
fn end_with_new_epoch(
    id: &Arc<str>,
    known: &Transaction,
    producer: ProducerIdAndEpoch,
    result: Marker,
    unused_id: Option<i64>,
    now: Timestamp,
) -> TxnVerdict {
    // A repeated request names the epoch before the current one. So it is recognized before the check below would fence
    // it, and gets the first answer (transaction rule 5).
    if known.last == Some(producer) {
        return match known.phase {
            TxnPhase::Prepared(decided) | TxnPhase::Complete(decided) if decided == result => {
                announce(id, known, unused_id, now)
            }
            // The server has aborted the transaction.
            TxnPhase::Prepared(Marker::Abort) | TxnPhase::Complete(Marker::Abort) => {
                rejected(ErrorCode::ProducerFenced)
            }
            TxnPhase::Prepared(Marker::Commit) | TxnPhase::Complete(Marker::Commit) => {
                rejected(ErrorCode::InvalidTxnState)
            }
            TxnPhase::Empty | TxnPhase::Ongoing => rejected(ErrorCode::ProducerFenced),
        };
    }

    // This ends the next transaction, which waits for the markers of the last one (transaction rule 6).
    if known.is_prepared() && producer == known.announced() {
        return TxnVerdict::Wait(Arc::clone(id));
    }
    if let Err(code) = check(known, producer) {
        return rejected(code);
    }
    // A result never changes. The producer in force is that of the markers here, whose epoch no client was given.
    if known.is_prepared() {
        return rejected(ErrorCode::ProducerFenced);
    }

    // The producer id that takes over is in the same record as the result, so that the next coordinator can repeat the
    // answer (transaction rule 5).
    let mut next = None;
    if known.is_used_up() {
        let Some(unused_id) = unused_id else { return TxnVerdict::Reply(Reply::NeedsProducerId) };
        next = Some(unused_id);
    }

    // Without an open transaction, its end is empty: no partition gets a marker.
    let mut new = known.prepare(result, true, next, now);
    if planted!(EndKeepsEpoch) {
        new = known.prepare(result, false, next, now);
    }

    // No client gets the last epoch (transaction rule 5).
    let announced = new.announced();
    assert!(announced.epoch < i16::MAX, "transactional id {id} would get the epoch that is kept for a fence");
    TxnVerdict::Change(Arc::clone(id), new, Reply::Ended(announced))
}

/// Repeats the answer to an EndTxn. If the server has ended the transaction and used the last epoch for that, the
/// producer first needs a new id.
fn announce(id: &Arc<str>, known: &Transaction, unused_id: Option<i64>, now: Timestamp) -> TxnVerdict {
    let announced = known.announced();
    if announced.epoch < i16::MAX {
        return TxnVerdict::Reply(Reply::Ended(announced));
    }
    let Some(next) = unused_id else { return TxnVerdict::Reply(Reply::NeedsProducerId) };
    let renewed = Transaction { next: Some(next), ..known.clone() };
    let new = if known.is_prepared() { renewed } else { renewed.complete(now) };
    TxnVerdict::Change(Arc::clone(id), new, Reply::Ended(ProducerIdAndEpoch { id: next, epoch: 0 }))
}

impl Transaction {
    /// Aborts the open transaction because it took too long. A client that gets a new epoch with every transaction can
    /// go on after that; others are fenced.
    pub(super) fn abort_by_server(&self, now: Timestamp) -> Self {
        // The epoch always rises. Otherwise the producer could miss the abort, and commit the second half of its
        // transaction (transaction rule 1).
        let mut aborted = self.prepare(Marker::Abort, true, None, now);
        if planted!(TimeoutKeepsEpoch) {
            aborted = self.prepare(Marker::Abort, false, None, now);
        }
        let last = if self.renews_epoch { aborted.last } else { None };
        Self { last, ..aborted }
    }
}
