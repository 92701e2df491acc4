//! Transactions. `partition.rs` and `verification.rs` are the side of a partition, which the data machine and the group
//! machine share. The rest is the coordinator.
//!
//! The txn machine is a partition of `__transaction_state`, and coordinates the transactional ids that belong to it.
//!
//! Each change of a transactional id is one record with its whole new state, in Apache Kafka's format. The result of a
//! transaction is decided with one entry. Once that is committed, markers leave for all partitions of the transaction,
//! and when all have confirmed theirs, another record says that it is complete.
//!
//! Nothing is remembered about markers that have left. The leader derives from the replicated state what is still to be
//! done, so its successor continues where it stopped. A marker that comes again has no effect, because it carries the
//! number of its decision.
//!
//! Requests that depend on the end of a transaction wait for it, where Apache Kafka answers CONCURRENT_TRANSACTIONS.
//!
//! Invariant: a decided result never changes, and an id begins no new transaction until all partitions have confirmed
//! their markers (transaction rules 2 and 6).

mod connections;
mod decide;
pub(crate) mod partition;
pub mod requests;
mod soft;
mod state;
pub(crate) mod verification;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use highwater_protocol::coordinator_record::{Key, TransactionLogKey, TransactionLogValue, kind};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch, Monotonic, Offset};
use prost::Message;

pub use self::connections::Connection;
use self::connections::Connections;
use self::decide::TxnVerdict;
pub use self::requests::{Description, ProducerReply, RECONNECT, Reply, Request};
use self::soft::{TxnSoftState, WaitingRequest};
use self::state::{Transaction, TxnPhase};
use crate::effect::{Effect, WriteMarker, WriteMarkers};
use crate::machine::{Append, CorruptSnapshot, Entry, LeaderContext, Machine, Outcome, Token, Until, Wait};
use crate::memory::StateKind;
use crate::producer::ProducerIdAndEpoch;
use crate::record::{self, Change};
use crate::view::View;

/// After an election, clients get this long to find the new coordinator before their transactions time out.
const MIN_TIMEOUT_MS: u64 = 10_000;
/// How often markers are sent again to partitions that have not confirmed them.
const RESEND_MS: u64 = 1_000;
/// How often the leader looks for transactional ids that have expired. Each election restarts this interval.
const EXPIRY_CHECK_MS: u64 = 60_000;
/// Maximum number of transactional ids that one log entry removes, and of transactions that one log entry completes.
const MAX_RECORDS: usize = 1_000;
/// Most partitions of one transaction, so that its record fits into an entry.
const MAX_PARTITIONS: usize = 10_000;
/// Estimated memory of one transactional id, without its text. The leader stores the text twice.
const ID_BYTES: usize = 512;
/// The memory of a partition in an open transaction.
const PARTITION_BYTES: usize = 160;

/// The state machine of a transaction coordinator: one partition of `__transaction_state`.
#[derive(Default)]
pub struct TxnMachine {
    next_offset: Offset,
    transactions: BTreeMap<String, Transaction>,
    /// The estimated memory of all ids.
    id_bytes: usize,
    soft: TxnSoftState,
}

impl Machine for TxnMachine {
    type Request = Request;
    type Reply = Reply;
    type View = View;
    const STATE_KIND: Option<StateKind> = Some(StateKind::Transactions);
    const READS_RECORDS: bool = true;

    fn decide(&mut self, at: &LeaderContext<'_>, request: Request, token: Token, out: &mut Outcome<Reply>) {
        match request {
            Request::MarkersWritten { id, decision, partitions } => {
                out.replies.push((token, Until::Appended(Wait::LastFolded), Reply::Noted));

                // A late answer about an earlier decision says nothing about the current one (transaction rule 3).
                let known = self.transactions.get(&*id);
                if known.is_some_and(|known| known.is_prepared() && known.decision() == decision) {
                    self.soft.note_markers(&id, &partitions);
                }
                self.complete_transactions(at, out);
            }
            Request::OnConnection(connection, request) => {
                let waiting = WaitingRequest { token, request: *request, connection: Some(connection), until: None };
                self.decide_or_wait(at, waiting, out);
            }
            request => self.decide_or_wait(at, WaitingRequest { token, request, connection: None, until: None }, out),
        }
    }

    fn expire(&mut self, at: &LeaderContext<'_>, out: &mut Outcome<Reply>) {
        for waiting in self.soft.expired_requests(at.now) {
            let reply = Reply::Rejected(ErrorCode::ConcurrentTransactions);
            out.replies.push((waiting.token, Until::Committed(Wait::LastFolded), reply));
        }

        // Each call appends at most one entry, and the node calls again while more is due. Completions come first,
        // because the waiting requests depend on them (transaction rule 6).
        self.complete_transactions(at, out);
        while out.append.is_none()
            && let Some(waiting) = self.soft.next_ready_request(&self.transactions)
        {
            self.decide_or_wait(at, waiting, out);
        }

        // The timeout is checked in the step that aborts, so that no commit can come in between (transaction rule 1).
        while out.append.is_none()
            && let Some(id) = self.soft.next_timeout(at.now)
        {
            self.abort_timed_out(at, &id, out);
        }

        for id in self.soft.due_markers(at.now) {
            self.send_markers(at, &id, Wait::LastFolded, out);
        }
        if out.append.is_none() && self.soft.next_expiry.is_some_and(|due| due <= at.now) {
            self.forget_unused(at, out);
        }
    }

    fn elected(&mut self, at: &LeaderContext<'_>, out: &mut Outcome<Reply>) {
        self.deposed();
        // This leader does not know the producers' last connections, so it trusts only new ones (transaction rule 19).
        self.soft.connections = Connections::since(at.now);
        self.soft.next_expiry = Some(at.now.after_ms(EXPIRY_CHECK_MS));

        let mut prepared = Vec::new();
        for (id, known) in &self.transactions {
            match known.phase {
                TxnPhase::Ongoing => self.soft.timeouts.set(id, Some(inherited_timeout(known, at))),
                TxnPhase::Prepared(_) => prepared.push(id.clone()),
                TxnPhase::Empty | TxnPhase::Complete(_) => {}
            }
        }

        if planted!(MarkersNotSentAgain) {
            return;
        }
        // The log does not say which markers have arrived, so all of them leave again (transaction rule 2).
        for id in &prepared {
            self.send_markers(at, id, Wait::LastFolded, out);
        }
    }

    fn deposed(&mut self) {
        self.soft = TxnSoftState::default();
    }

    fn deadline(&self) -> Option<Monotonic> {
        self.soft.deadline(&self.transactions)
    }

    fn fold(&mut self, at: EntryId, entry: Entry<'_>) -> Option<View> {
        let Entry::Batch(header, bytes) = entry else { return None };
        self.next_offset = header.next_offset();
        for change in record::read(header, bytes) {
            self.fold_record(at, &change);
        }
        Some(self.view())
    }

    fn lingers(&self) -> bool {
        true
    }

    fn state_bytes(&self) -> usize {
        self.id_bytes
    }

    fn view(&self) -> View {
        View {
            high_watermark: self.next_offset,
            last_stable_offset: self.next_offset,
            log_start: Offset(0),
            is_restoring: false,
        }
    }

    fn save(&self, out: &mut Vec<u8>) {
        let mut transactions = Vec::with_capacity(self.transactions.len());
        for (id, known) in &self.transactions {
            let Change { key, value } = known.to_change(id);
            transactions.push(SavedTransactionalId {
                key: key.into(),
                value: value.unwrap_or_default().into(),
                began: Some(SavedEntryId::of(known.began)),
                decided: Some(SavedEntryId::of(known.decided)),
            });
        }

        let snapshot = Snapshot { next_offset: self.next_offset.0, transactions };
        snapshot.encode(out).expect("writing to a vector cannot fail");
    }

    fn load(bytes: &[u8]) -> Result<Self, CorruptSnapshot> {
        let snapshot =
            Snapshot::decode(bytes).map_err(|error| CorruptSnapshot { machine: "txn", reason: error.to_string() })?;
        let mut machine = Self { next_offset: Offset(snapshot.next_offset), ..Self::default() };
        for SavedTransactionalId { key, value, began, decided } in snapshot.transactions {
            let key = Bytes::from(key);
            let value = Some(Bytes::from(value));
            let id = Change { key: key.clone(), value: None }.decoded_key::<TransactionLogKey>().transactional_id;
            machine.fold_record(EntryId::default(), &Change { key, value });
            if let Some(known) = machine.transactions.get_mut(&id) {
                known.began = began.unwrap_or_default().into_id();
                known.decided = decided.unwrap_or_default().into_id();
            }
        }
        Ok(machine)
    }
}

impl TxnMachine {
    fn fold_record(&mut self, at: EntryId, change: &Change) {
        if kind(&change.key) != Some(TransactionLogKey::KIND) {
            return;
        }
        let id = change.decoded_key::<TransactionLogKey>().transactional_id;
        let own_bytes = ID_BYTES + 2 * id.len();
        let bytes_of = |known: &Transaction| own_bytes + known.partitions.len() * PARTITION_BYTES;
        self.id_bytes -= self.transactions.get(&id).map_or(0, bytes_of);
        match change.decoded_value() {
            Some(value) => {
                let before = self.transactions.get(&id);
                let known = Transaction::from_record(value, before, at);
                debug_assert!(
                    before.is_none_or(|before| !before.is_prepared() || before.decided == known.decided),
                    "a decision gets a second number (transaction rule 3)"
                );
                self.id_bytes += bytes_of(&known);
                self.transactions.insert(id, known);
            }
            None => {
                self.transactions.remove(&id);
                self.soft.connections.forget(&id);
            }
        }
    }

    /// Decides a request of a client. It may have to wait for the end of the last transaction.
    fn decide_or_wait(&mut self, at: &LeaderContext<'_>, waiting: WaitingRequest, out: &mut Outcome<Reply>) {
        let token = waiting.token;
        match self.verdict(at, &waiting.request) {
            // The state behind this reply may not be committed yet, even if it is a rejection (safety rule 8).
            TxnVerdict::Reply(reply) => out.replies.push((token, Until::Committed(Wait::LastFolded), reply)),
            // A delayed request must not change the producer's next transaction (transaction rule 19).
            TxnVerdict::Change(id, ..) if self.may_be_delayed(&id, &waiting) => {
                out.replies.push((token, Until::Committed(Wait::LastFolded), Reply::OutdatedConnection));
            }
            TxnVerdict::Change(id, new, reply) => {
                if let Some(connection) = waiting.connection {
                    self.soft.connections.note(&id, connection);
                }
                self.change(at, &id, &new, out);
                out.replies.push((token, Until::Committed(Wait::NewEntry), reply));
            }
            TxnVerdict::ChangeAndWait(id, new) => {
                self.change(at, &id, &new, out);
                let log =
                    Effect::LogAbort(Arc::clone(&id), "a restarted producer or an operator has taken over the id");
                out.effects.push((Until::Committed(Wait::NewEntry), log));
                self.soft.wait(&id, waiting, at.now);
            }
            TxnVerdict::Wait(id) => self.soft.wait(&id, waiting, at.now),
        }
    }

    /// Whether a request may be a delayed duplicate that belongs to an earlier transaction with the same producer
    /// epoch, because it came on an outdated connection.
    fn may_be_delayed(&self, id: &str, waiting: &WaitingRequest) -> bool {
        if planted!(OldConnectionCounts) {
            return false;
        }
        let keeps_epoch = matches!(
            waiting.request,
            Request::Add { renews_epoch: false, .. } | Request::End { renews_epoch: false, .. }
        );
        keeps_epoch && waiting.connection.is_some_and(|connection| self.soft.connections.is_outdated(id, connection))
    }

    /// Writes the new state of a transactional id to the log, and starts the follow-up work, such as sending markers.
    fn change(&mut self, at: &LeaderContext<'_>, id: &str, new: &Transaction, out: &mut Outcome<Reply>) {
        // The map keeps the old state until the new entry is folded.
        let old_phase = self.transactions.get(id).map(|known| known.phase);
        let was_prepared = matches!(old_phase, Some(TxnPhase::Prepared(_)));

        // Neither a transaction nor a producer begins before the last markers have arrived (transaction rule 6).
        let begins = matches!(new.phase, TxnPhase::Empty | TxnPhase::Ongoing);
        assert!(!(was_prepared && begins), "transactional id {id} becomes {:?} while markers are missing", new.phase);

        debug_assert!(!was_prepared || old_phase == Some(new.phase), "a decided result changes (transaction rule 2)");
        debug_assert!(new.partitions.len() <= MAX_PARTITIONS, "too many partitions (transaction rule 21)");

        self.append(at, vec![new.to_change(id)], out);

        match new.phase {
            // Adding a partition does not extend the timeout.
            TxnPhase::Ongoing if old_phase == Some(TxnPhase::Ongoing) => {}
            TxnPhase::Ongoing => {
                let timeout_ms = u64::try_from(new.timeout_ms).unwrap_or(0);
                self.soft.timeouts.set(id, Some(at.now.after_ms(timeout_ms)));
            }
            TxnPhase::Prepared(_) => {
                self.soft.timeouts.set(id, None);
                if !was_prepared {
                    // The new entry is the decision, and gives the markers their number (transaction rule 3).
                    let decided = EntryId { index: at.folded.index.next(), term: at.epoch };
                    self.send(at, id, &Transaction { decided, ..new.clone() }, Wait::NewEntry, out);
                }
            }
            TxnPhase::Empty | TxnPhase::Complete(_) => self.soft.timeouts.set(id, None),
        }
    }

    /// Makes these records the entry of the current decision.
    fn append(&self, at: &LeaderContext<'_>, changes: Vec<Change>, out: &mut Outcome<Reply>) {
        // A second entry would replace the first, whose replies and markers would still leave (transaction rule 1).
        assert!(out.append.is_none(), "one decision is one entry");
        out.append = Some(Append::Batch(record::batch(changes, None, self.next_offset, at.epoch, at.wall)));
    }

    /// Sends the markers of a transaction to the partitions that have not confirmed theirs.
    fn send_markers(&mut self, at: &LeaderContext<'_>, id: &str, wait: Wait, out: &mut Outcome<Reply>) {
        if let Some(known) = self.transactions.get(id).cloned()
            && known.is_prepared()
        {
            self.send(at, id, &known, wait, out);
        }
    }

    /// Sends a transaction's markers to the partitions that have not confirmed theirs. The state `known` may not be
    /// folded yet, so `wait` must include its entry.
    fn send(&mut self, at: &LeaderContext<'_>, id: &str, known: &Transaction, wait: Wait, out: &mut Outcome<Reply>) {
        let TxnPhase::Prepared(result) = known.phase else {
            unreachable!("markers are sent for transactional id {id}, whose result is not decided");
        };
        self.soft.resend.set(id, Some(at.now.after_ms(RESEND_MS)));

        let mut partitions = Vec::new();
        for (partition, listed) in &known.partitions {
            if !self.soft.has_marker(id, partition) {
                partitions.push(listed.clone());
            }
        }
        if partitions.is_empty() {
            return;
        }

        let marker = WriteMarker {
            ends: ProducerIdAndEpoch { epoch: known.ended_epoch, ..known.producer },
            epoch: known.producer.epoch,
            result,
            decision: known.decision(),
            coordinator_epoch: at.epoch.0,
        };
        let effect = WriteMarkers { transactional_id: Arc::from(id), marker, partitions };
        // No marker leaves before the decision is committed: a successor could decide otherwise (transaction rule 2).
        out.effects.push((Until::Committed(wait), Effect::WriteMarkers(effect)));
    }

    /// Completes, in one log entry, the transactions whose markers were written to all their partitions.
    fn complete_transactions(&mut self, at: &LeaderContext<'_>, out: &mut Outcome<Reply>) {
        if out.append.is_some() {
            return;
        }

        let mut changes = Vec::new();
        for id in self.soft.with_all_markers(&self.transactions, MAX_RECORDS) {
            let known = self.transactions.get(&id).expect("an id with all its markers has a prepared transaction");
            debug_assert!(
                known.partitions.keys().all(|partition| self.soft.has_marker(&id, partition)),
                "a partition of transactional id {id} is skipped (transaction rule 16)"
            );
            changes.push(known.complete(at.wall).to_change(&id));
            // These confirmations must not count for the id's next transaction.
            self.soft.forget_markers(&id);
        }
        if !changes.is_empty() {
            self.append(at, changes, out);
        }
    }

    /// Aborts the transaction of `id`, which has timed out. The next transaction of that id gets its own deadline.
    fn abort_timed_out(&mut self, at: &LeaderContext<'_>, id: &str, out: &mut Outcome<Reply>) {
        self.soft.timeouts.set(id, None);
        if let Some(known) = self.transactions.get(id)
            && known.phase == TxnPhase::Ongoing
        {
            let aborted = known.abort_by_server(at.wall);
            self.change(at, id, &aborted, out);
            let log = Effect::LogAbort(id.into(), "it was open for longer than its transaction.timeout.ms");
            out.effects.push((Until::Committed(Wait::NewEntry), log));
        }
    }

    /// Forgets ids that were not used for `transactional.id.expiration.ms`.
    fn forget_unused(&mut self, at: &LeaderContext<'_>, out: &mut Outcome<Reply>) {
        let expiration_ms = at.cluster.transaction_config.id_expiration_ms;
        let mut tombstones = Vec::new();
        for (id, known) in &self.transactions {
            // An id with an unfinished transaction stays, or its partitions would never get their markers.
            let is_finished = matches!(known.phase, TxnPhase::Empty | TxnPhase::Complete(_));
            if is_finished && at.earliest().0.saturating_sub(known.changed.0) >= expiration_ms {
                let key = TransactionLogKey { transactional_id: id.clone() };
                tombstones.push(Change::new::<_, TransactionLogValue>(&key, None));
            }
            if tombstones.len() == MAX_RECORDS {
                break;
            }
        }

        let pause_ms = if tombstones.len() == MAX_RECORDS { 0 } else { EXPIRY_CHECK_MS };
        self.soft.next_expiry = Some(at.now.after_ms(pause_ms));
        if !tombstones.is_empty() {
            self.append(at, tombstones, out);
        }
    }
}

/// Returns when a new coordinator aborts a transaction that it finds open.
fn inherited_timeout(transaction: &Transaction, at: &LeaderContext<'_>) -> Monotonic {
    // The clock of the last coordinator may be hours ahead of this one, and must not extend the timeout
    // (transaction rule 1).
    let started = transaction.started.unwrap_or(at.wall);
    let mut elapsed_ms = at.earliest().0.saturating_sub(started.0).max(0);
    if planted!(TimeoutFollowsClock) {
        elapsed_ms = at.earliest().0.saturating_sub(started.0);
    }

    let left_ms = i64::from(transaction.timeout_ms).saturating_sub(elapsed_ms);
    at.now.after_ms(u64::try_from(left_ms).unwrap_or(0).max(MIN_TIMEOUT_MS))
}

/// A snapshot. Fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Message)]
struct Snapshot {
    #[prost(int64, tag = "1")]
    next_offset: i64,
    #[prost(message, repeated, tag = "2")]
    transactions: Vec<SavedTransactionalId>,
}

/// A transactional id in a snapshot: its last record, and the entries that began and decided its transaction.
#[derive(Clone, PartialEq, Message)]
struct SavedTransactionalId {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
    #[prost(message, optional, tag = "3")]
    began: Option<SavedEntryId>,
    #[prost(message, optional, tag = "4")]
    decided: Option<SavedEntryId>,
}

#[derive(Clone, Copy, PartialEq, Message)]
struct SavedEntryId {
    #[prost(uint64, tag = "1")]
    index: u64,
    #[prost(int32, tag = "2")]
    term: i32,
}

impl SavedEntryId {
    fn of(id: EntryId) -> Self {
        Self { index: id.index.0, term: id.term.0 }
    }

    fn into_id(self) -> EntryId {
        EntryId { index: Index(self.index), term: LeaderEpoch(self.term) }
    }
}
