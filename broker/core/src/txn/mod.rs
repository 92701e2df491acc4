//! The txn machine: a partition of `__transaction_state`, which coordinates the transactional ids that belong to it.
//!
//! Each change of a transactional id is one record with its whole new state, in Apache Kafka's format. The result of a
//! transaction is decided with one entry. Once that is committed, markers leave for all partitions of the transaction, and
//! when all have confirmed theirs, another record says that it is complete.
//!
//! Nothing is remembered about markers that have left. The leader derives from the replicated state what is still to be
//! done, so its successor continues where it stopped. A marker that comes again has no effect, because it carries the
//! number of its decision.
//!
//! Requests that depend on the end of a transaction wait for it, where Apache Kafka answers CONCURRENT_TRANSACTIONS.

mod connections;
mod decide;
mod marker;
pub(crate) mod partition;
mod producer;
mod request;
mod soft;
mod state;
pub(crate) mod verification;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use highwater_protocol::coordinator_record::{Key, TransactionLogKey, kind};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch, Monotonic, Offset};
use prost::Message;

pub use self::connections::Connection;
use self::connections::Connections;
use self::decide::Verdict;
pub use self::marker::{ListedPartition, WriteMarker, WriteMarkers};
pub use self::partition::OpenTransaction;
pub use self::producer::ProducerIdAndEpoch;
pub use self::request::{Description, Reply, Request};
use self::soft::{SoftState, WaitingRequest};
use self::state::{Phase, Transaction};
pub use self::verification::{VerificationId, Verify};
use crate::effect::Effect;
use crate::group::records::{self, Change};
use crate::machine::{Append, CorruptSnapshot, Entry, LeaderContext, Machine, Outcome, Token, Until, Wait};
use crate::view::View;

/// The topic whose partition leaders coordinate transactions.
pub const TRANSACTIONS_TOPIC: &str = "__transaction_state";

/// After an election, clients get this long to find the new coordinator before their transactions time out.
const MIN_TIMEOUT_MS: u64 = 10_000;
/// How often markers are sent again to partitions that have not confirmed them.
const RESEND_MS: u64 = 1_000;
/// How often the leader looks for ids that were not used for a long time.
const EXPIRY_CHECK_MS: u64 = 3_600_000;
/// Most ids that one entry removes, and most transactions that it completes.
const MAX_RECORDS: usize = 1_000;
/// Most partitions of one transaction, so that its record fits into an entry.
const MAX_PARTITIONS: usize = 10_000;

/// The machine.
#[derive(Default)]
pub struct TxnMachine {
    next_offset: Offset,
    transactions: BTreeMap<String, Transaction>,
    soft: SoftState,
}

impl Machine for TxnMachine {
    type Request = Request;
    type Reply = Reply;
    type View = View;
    const READS_RECORDS: bool = true;
    const LINGERS: bool = true;

    fn decide(&mut self, at: &LeaderContext<'_>, request: Request, token: Token, out: &mut Outcome<Reply>) {
        match request {
            Request::MarkersWritten { id, decision, partitions } => {
                out.replies.push((token, Until::Appended(Wait::LastFolded), Reply::Noted));
                let is_current =
                    |known: &Transaction| known.decision() == decision && matches!(known.phase, Phase::Prepared(_));
                if self.transactions.get(&*id).is_some_and(is_current) {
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
        self.complete_transactions(at, out);
        while out.append.is_none()
            && let Some(waiting) = self.soft.next_ready_request(&self.transactions)
        {
            self.decide_or_wait(at, waiting, out);
        }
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
        self.soft.connections = Connections::since(at.now);
        self.soft.next_expiry = Some(at.now.after_ms(EXPIRY_CHECK_MS));
        let mut prepared = Vec::new();
        for (id, known) in &self.transactions {
            match known.phase {
                Phase::Ongoing => {
                    // The clock of the last coordinator may be hours ahead of this one.
                    let began = known
                        .started
                        .filter(|started| *started <= at.wall || planted!(TimeoutFollowsClock))
                        .unwrap_or(at.wall);
                    let left = i64::from(known.timeout_ms).saturating_sub(at.wall.0.saturating_sub(began.0));
                    let left = u64::try_from(left).unwrap_or(0).max(MIN_TIMEOUT_MS);
                    self.soft.timeouts.set(id, Some(at.now.after_ms(left)));
                }
                Phase::Prepared(_) => prepared.push(id.clone()),
                Phase::Empty | Phase::Complete(_) => {}
            }
        }
        for id in prepared.iter().filter(|_| !planted!(MarkersNotSentAgain)) {
            self.send_markers(at, id, Wait::LastFolded, out);
        }
    }

    fn deposed(&mut self) {
        self.soft = SoftState::default();
    }

    fn deadline(&self) -> Option<Monotonic> {
        self.soft.deadline(&self.transactions)
    }

    fn fold(&mut self, at: EntryId, entry: Entry<'_>) -> Option<View> {
        let Entry::Batch(header, bytes) = entry else { return None };
        self.next_offset = header.next_offset();
        records::read(header, bytes).for_each(|change| self.fold_record(at, &change));
        Some(self.view())
    }

    fn view(&self) -> View {
        View { high_watermark: self.next_offset, last_stable_offset: self.next_offset, log_start: Offset(0) }
    }

    fn save(&self, out: &mut Vec<u8>) {
        let saved = |(id, known): (&String, &Transaction)| {
            let Change { key, value } = known.to_change(id);
            SavedTransaction {
                key: key.into(),
                value: value.unwrap_or_default().into(),
                began: Some(SavedEntryId::of(known.began)),
                decided: Some(SavedEntryId::of(known.decided)),
            }
        };
        let transactions = self.transactions.iter().map(saved).collect();
        let snapshot = Snapshot { next_offset: self.next_offset.0, transactions };
        snapshot.encode(out).expect("writing to a vector cannot fail");
    }

    fn load(bytes: &[u8]) -> Result<Self, CorruptSnapshot> {
        let snapshot =
            Snapshot::decode(bytes).map_err(|error| CorruptSnapshot { machine: "txn", reason: error.to_string() })?;
        let mut machine = Self { next_offset: Offset(snapshot.next_offset), ..Self::default() };
        for SavedTransaction { key, value, began, decided } in snapshot.transactions {
            let (key, value) = (Bytes::from(key), Some(Bytes::from(value)));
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
        match change.decoded_value() {
            Some(value) => {
                let known = Transaction::from_record(value, self.transactions.get(&id), at);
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
            Verdict::Reply(reply) => out.replies.push((token, Until::Committed(Wait::LastFolded), reply)),
            Verdict::Change(id, ..) if self.may_be_delayed(&id, &waiting) => {
                out.replies.push((token, Until::Committed(Wait::LastFolded), Reply::OutdatedConnection));
            }
            Verdict::Change(id, new, reply) => {
                if let Some(connection) = waiting.connection {
                    self.soft.connections.note(&id, connection);
                }
                self.change(at, &id, &new, out);
                out.replies.push((token, Until::Committed(Wait::NewEntry), reply));
            }
            Verdict::ChangeAndWait(id, new) => {
                self.change(at, &id, &new, out);
                let log =
                    Effect::LogAbort(Arc::clone(&id), "a restarted producer or an operator has taken over the id");
                out.effects.push((Until::Committed(Wait::NewEntry), log));
                self.soft.wait(&id, waiting, at.now);
            }
            Verdict::Wait(id) => self.soft.wait(&id, waiting, at.now),
        }
    }

    /// Whether a request may belong to an earlier transaction of the same epoch.
    fn may_be_delayed(&self, id: &str, waiting: &WaitingRequest) -> bool {
        matches!(waiting.request, Request::Add { renews_epoch: false, .. } | Request::End { renews_epoch: false, .. })
            && waiting.connection.is_some_and(|connection| self.soft.connections.is_outdated(id, connection))
            && !planted!(OldConnectionCounts)
    }

    /// Records the new state of an id, and starts what follows from it.
    fn change(&mut self, at: &LeaderContext<'_>, id: &str, new: &Transaction, out: &mut Outcome<Reply>) {
        self.append(at, vec![new.to_change(id)], out);
        match new.phase {
            Phase::Ongoing => {
                let is_new = self.transactions.get(id).is_none_or(|known| known.phase != Phase::Ongoing);
                if is_new {
                    let timeout_ms = u64::try_from(new.timeout_ms).unwrap_or(0);
                    self.soft.timeouts.set(id, Some(at.now.after_ms(timeout_ms)));
                }
            }
            Phase::Prepared(_) => {
                self.soft.timeouts.set(id, None);
                let was_prepared =
                    self.transactions.get(id).is_some_and(|known| matches!(known.phase, Phase::Prepared(_)));
                if !was_prepared {
                    let decided = EntryId { index: at.folded.index.next(), term: at.epoch };
                    self.send(at, id, &Transaction { decided, ..new.clone() }, Wait::NewEntry, out);
                }
            }
            Phase::Empty | Phase::Complete(_) => self.soft.timeouts.set(id, None),
        }
    }

    fn append(&self, at: &LeaderContext<'_>, changes: Vec<Change>, out: &mut Outcome<Reply>) {
        out.append = Some(Append::Batch(records::batch(changes, None, self.next_offset, at.epoch, at.wall)));
    }

    /// Sends the markers of a transaction to the partitions that have not confirmed theirs.
    fn send_markers(&mut self, at: &LeaderContext<'_>, id: &str, wait: Wait, out: &mut Outcome<Reply>) {
        if let Some(known) = self.transactions.get(id).cloned()
            && matches!(known.phase, Phase::Prepared(_))
        {
            self.send(at, id, &known, wait, out);
        }
    }

    fn send(&mut self, at: &LeaderContext<'_>, id: &str, known: &Transaction, wait: Wait, out: &mut Outcome<Reply>) {
        let Phase::Prepared(result) = known.phase else { return };
        self.soft.resend.set(id, Some(at.now.after_ms(RESEND_MS)));
        let marker = WriteMarker {
            ends: ProducerIdAndEpoch { epoch: known.ended_epoch, ..known.producer },
            epoch: known.producer.epoch,
            result,
            decision: known.decision(),
            coordinator_epoch: at.epoch.0,
        };
        let is_missing = |partition: &(uuid::Uuid, i32)| !self.soft.has_marker(id, partition);
        let partitions = known.partitions.iter().filter(|(partition, _)| is_missing(partition));
        let partitions: Vec<_> = partitions.map(|(_, listed)| listed.clone()).collect();
        if partitions.is_empty() {
            return;
        }
        let effect = WriteMarkers { transactional_id: Arc::from(id), marker, partitions };
        out.effects.push((Until::Committed(wait), Effect::WriteMarkers(effect)));
    }

    /// Records, in one entry, that all transactions are complete whose partitions have their markers.
    fn complete_transactions(&mut self, at: &LeaderContext<'_>, out: &mut Outcome<Reply>) {
        if out.append.is_some() {
            return;
        }
        let mut changes = Vec::new();
        for id in self.soft.with_all_markers(&self.transactions, MAX_RECORDS) {
            if let Some(known) = self.transactions.get(&id) {
                changes.push(known.complete(at.wall).to_change(&id));
            }
            self.soft.forget_markers(&id);
        }
        if !changes.is_empty() {
            self.append(at, changes, out);
        }
    }

    /// Aborts a transaction that has been open for too long. The next one of the same id has its own deadline.
    fn abort_timed_out(&mut self, at: &LeaderContext<'_>, id: &str, out: &mut Outcome<Reply>) {
        self.soft.timeouts.set(id, None);
        if let Some(known) = self.transactions.get(id)
            && known.phase == Phase::Ongoing
        {
            let aborted = known.abort_by_server(at.wall);
            self.change(at, id, &aborted, out);
            let log = Effect::LogAbort(id.into(), "it was open for longer than its transaction.timeout.ms");
            out.effects.push((Until::Committed(Wait::NewEntry), log));
        }
    }

    /// Forgets ids that were not used for `transactional.id.expiration.ms`.
    fn forget_unused(&mut self, at: &LeaderContext<'_>, out: &mut Outcome<Reply>) {
        let longest = at.cluster.transaction_config.id_expiration_ms;
        let is_unused = |known: &Transaction| {
            matches!(known.phase, Phase::Empty | Phase::Complete(_))
                && at.wall.0.saturating_sub(known.changed.0) >= longest
        };
        let unused = self.transactions.iter().filter(|(_, known)| is_unused(known)).take(MAX_RECORDS);
        let tombstone = |(id, _): (&String, &Transaction)| {
            Change::new::<_, highwater_protocol::coordinator_record::TransactionLogValue>(
                &TransactionLogKey { transactional_id: id.clone() },
                None,
            )
        };
        let tombstones: Vec<Change> = unused.map(tombstone).collect();
        let pause_ms = if tombstones.len() == MAX_RECORDS { 0 } else { EXPIRY_CHECK_MS };
        self.soft.next_expiry = Some(at.now.after_ms(pause_ms));
        if !tombstones.is_empty() {
            self.append(at, tombstones, out);
        }
    }
}

/// A snapshot. Fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Message)]
struct Snapshot {
    #[prost(int64, tag = "1")]
    next_offset: i64,
    #[prost(message, repeated, tag = "2")]
    transactions: Vec<SavedTransaction>,
}

/// A transactional id: its last record, and what its entries say beside that.
#[derive(Clone, PartialEq, Message)]
struct SavedTransaction {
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
