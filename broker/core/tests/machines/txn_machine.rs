//! The txn machine against the tables of Kafka's protocol: each request in each state, also repeated, delayed, and after a
//! change of the leader.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_core::cluster::Cluster;
use highwater_core::config::topic::TopicConfig;
use highwater_core::effect::{Effect, ListedPartition, WriteMarkers};
use highwater_core::machine::{Append, Entry, LeaderContext, Machine, Outcome, Token, Until, Wait};
use highwater_core::memory::MemoryPressure;
use highwater_core::producer::ProducerIdAndEpoch;
use highwater_core::txn::{Reply, Request, TxnMachine};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{DecisionNumber, EntryId, Index, LeaderEpoch, Monotonic, Timestamp};
use highwater_protocol::records::batch::BatchHeader;
use highwater_protocol::records::marker::Marker;
use uuid::Uuid;

const ID: &str = "id";
const TIMEOUT_MS: i32 = 60_000;
/// The last epoch that a client gets.
const LAST_EPOCH: i16 = 32_766;

/// A coordinator with its log, and what it wants from partitions.
struct Coordinator {
    machine: TxnMachine,
    last: EntryId,
    term: i32,
    now: u64,
    /// How far another node's clock is ahead, without a majority.
    dispute_ms: i64,
    next_producer_id: i64,
    next_token: u64,
    memory: MemoryPressure,
    replies: BTreeMap<Token, Reply>,
    /// Markers that have left, oldest first.
    sent: Vec<WriteMarkers>,
}

impl Coordinator {
    fn new() -> Self {
        let mut new = Self {
            machine: TxnMachine::default(),
            last: EntryId::default(),
            term: 0,
            now: 0,
            dispute_ms: 0,
            next_producer_id: 7,
            next_token: 0,
            memory: MemoryPressure::Enough,
            replies: BTreeMap::new(),
            sent: Vec::new(),
        };
        new.change_leader();
        new
    }

    /// Another replica takes over. It has the log, and nothing else.
    fn change_leader(&mut self) {
        let mut saved = Vec::new();
        self.machine.save(&mut saved);
        self.machine = TxnMachine::load(&saved).expect("a snapshot loads");
        let mut again = Vec::new();
        self.machine.save(&mut again);
        assert_eq!(saved, again, "a loaded snapshot has the same state");
        self.term += 1;
        self.last = EntryId { index: self.last.index.next(), term: LeaderEpoch(self.term) };
        self.with(|machine, at, out| machine.elected(at, out));
    }

    fn with(&mut self, act: impl FnOnce(&mut TxnMachine, &LeaderContext<'_>, &mut Outcome<Reply>)) -> bool {
        let at = LeaderContext {
            now: Monotonic(self.now),
            wall: Timestamp(1_000_000 + i64::try_from(self.now).expect("small") + self.dispute_ms),
            dispute_ms: self.dispute_ms,
            epoch: LeaderEpoch(self.term),
            folded: self.last,
            in_sync: 3,
            voters: 3,
            memory: self.memory,
            config: &TopicConfig::default(),
            cluster: &Cluster::default(),
        };
        let mut out = Outcome::default();
        act(&mut self.machine, &at, &mut out);
        let appended = out.append.is_some();
        if let Some(Append::Batch(batch)) = out.append {
            self.last = EntryId { index: self.last.index.next(), term: LeaderEpoch(self.term) };
            let (header, bytes) = (BatchHeader::decode(&batch).expect("decodes"), Bytes::from(batch));
            self.machine.fold(self.last, Entry::Batch(&header, &bytes));
        }
        for (token, until, reply) in out.replies {
            if reply != Reply::Noted {
                assert!(matches!(until, Until::Committed(_)), "{reply:?} depends on committed state");
                self.replies.insert(token, reply);
            }
        }
        for (until, effect) in out.effects {
            assert!(
                matches!(until, Until::Committed(Wait::NewEntry | Wait::LastFolded)),
                "no marker before the commit"
            );
            match effect {
                Effect::WriteMarkers(markers) => self.sent.push(markers),
                Effect::LogAbort(..) => {}
                other => panic!("no effect of a transaction's coordinator: {other:?}"),
            }
        }
        appended
    }

    /// Does what is due, as a replica does after each request.
    fn settle(&mut self) {
        while self.machine.deadline().is_some_and(|due| due.0 <= self.now)
            && self.with(|machine, at, out| machine.expire(at, out))
        {}
    }

    fn submit(&mut self, request: Request) -> Token {
        self.next_token += 1;
        let token = Token(self.next_token);
        self.with(|machine, at, out| machine.decide(at, request, token, out));
        self.settle();
        token
    }

    /// Sends a request. Returns `None` if it waits.
    fn ask(&mut self, request: &Request) -> Option<Reply> {
        let token = self.submit(request.clone());
        match self.replies.remove(&token) {
            Some(Reply::NeedsProducerId) => {
                self.next_producer_id += 1;
                let new_id = Some(self.next_producer_id);
                let mut request = request.clone();
                match &mut request {
                    Request::Init { unused_id, .. } | Request::End { unused_id, .. } => *unused_id = new_id,
                    other => panic!("{other:?} needs no id"),
                }
                let token = self.submit(request);
                self.replies.remove(&token)
            }
            reply => reply,
        }
    }

    fn init(&mut self, producer: Option<ProducerIdAndEpoch>) -> Option<Reply> {
        self.ask(&init(producer))
    }

    /// Starts a producer, and returns it.
    fn producer(&mut self) -> ProducerIdAndEpoch {
        let Some(Reply::Producer(producer)) = self.init(None) else { panic!("a producer id") };
        producer
    }

    /// Starts a producer whose epoch is this one.
    fn producer_at(&mut self, epoch: i16) -> ProducerIdAndEpoch {
        let mut producer = self.producer();
        while producer.epoch < epoch {
            producer = self.producer();
        }
        producer
    }

    /// All partitions confirm the newest markers.
    fn confirm(&mut self) {
        let markers = self.sent.last().expect("markers have left").clone();
        self.answer(&markers);
    }

    fn answer(&mut self, markers: &WriteMarkers) {
        let partitions = markers.partitions.iter().map(|one| (one.topic_id, one.partition)).collect();
        let decision = markers.marker.decision;
        self.submit(Request::MarkersWritten { id: ID.into(), decision, partitions });
    }

    fn state(&mut self) -> &'static str {
        match self.ask(&Request::Describe(ID.into())) {
            Some(Reply::Described(description)) => description.state,
            other => panic!("{other:?}"),
        }
    }
}

fn init(producer: Option<ProducerIdAndEpoch>) -> Request {
    Request::Init { id: ID.into(), timeout_ms: TIMEOUT_MS, producer, unused_id: None }
}

fn partition(number: i32) -> ListedPartition {
    ListedPartition { topic: "topic".into(), topic_id: Uuid::from_u128(1), partition: number, listed_at: 5 }
}

fn add(producer: ProducerIdAndEpoch, numbers: &[i32], renews_epoch: bool) -> Request {
    let partitions = numbers.iter().map(|number| partition(*number)).collect();
    Request::Add { id: ID.into(), producer, partitions, renews_epoch }
}

fn end(producer: ProducerIdAndEpoch, result: Marker, renews_epoch: bool) -> Request {
    Request::End { id: ID.into(), producer, result, renews_epoch, unused_id: None }
}

fn rejected(code: ErrorCode) -> Option<Reply> {
    Some(Reply::Rejected(code))
}

/// Brings an id into a state. Returns the producer to use, and the one that a repeated EndTxn would name.
fn in_state(state: &str, renews_epoch: bool) -> (Coordinator, ProducerIdAndEpoch, ProducerIdAndEpoch) {
    let mut coordinator = Coordinator::new();
    let last = coordinator.producer_at(3);
    if state == "Empty" {
        let current = coordinator.producer();
        return (coordinator, current, last);
    }
    assert!(matches!(coordinator.ask(&add(last, &[0, 1], renews_epoch)), Some(Reply::Verified(_))));
    if state == "Ongoing" {
        return (coordinator, last, ProducerIdAndEpoch { epoch: last.epoch - 1, ..last });
    }
    let result = if state.ends_with("Commit") { Marker::Commit } else { Marker::Abort };
    let Some(Reply::Ended(current)) = coordinator.ask(&end(last, result, renews_epoch)) else { panic!("it ends") };
    if state.starts_with("Complete") {
        coordinator.confirm();
    }
    assert_eq!(coordinator.state(), state);
    (coordinator, current, last)
}

/// Describes an answer: `next` is a new epoch, `again` the producer to use that was known before.
fn told(reply: Option<Reply>, current: ProducerIdAndEpoch) -> String {
    match reply {
        None => "waits".to_owned(),
        Some(Reply::Ended(producer) | Reply::Producer(producer)) if producer == current => "again".to_owned(),
        Some(Reply::Ended(producer) | Reply::Producer(producer)) => {
            let next = ProducerIdAndEpoch { epoch: current.epoch + 1, ..current };
            if producer == next { "next".to_owned() } else { format!("{producer:?} after {current:?}") }
        }
        Some(Reply::Rejected(code)) => code.number().to_string(),
        Some(other) => format!("{other:?}"),
    }
}

/// EndTxn from version 5 on. The columns are: abort with the current producer, abort with the last one, commit with the
/// current one, commit with the last one. Where Kafka 4.4 answers otherwise, it is because
/// - a commit whose transaction the server has aborted gets 90, as in 4.3.2;
/// - an empty commit succeeds;
/// - requests wait for markers, and a repeated one is answered at once, instead of CONCURRENT_TRANSACTIONS.
const END_WITH_NEW_EPOCH: [(&str, [&str; 4]); 6] = [
    ("Empty", ["next", "90", "next", "90"]),
    ("Ongoing", ["next", "90", "next", "90"]),
    ("PrepareCommit", ["waits", "48", "waits", "again"]),
    ("PrepareAbort", ["waits", "again", "waits", "90"]),
    ("CompleteCommit", ["next", "48", "next", "again"]),
    ("CompleteAbort", ["next", "again", "next", "90"]),
];

#[test]
fn every_end_of_a_transaction_with_a_new_epoch() {
    for (state, answers) in END_WITH_NEW_EPOCH {
        for (column, wanted) in answers.into_iter().enumerate() {
            for leader_changes in [false, true] {
                let (mut coordinator, current, last) = in_state(state, true);
                let result = if column < 2 { Marker::Abort } else { Marker::Commit };
                let request = end(if column % 2 == 0 { current } else { last }, result, true);
                let case = format!("{state}, {result:?} with {request:?}, leader changes: {leader_changes}");
                if leader_changes {
                    coordinator.change_leader();
                }
                let reply = coordinator.ask(&request);
                assert_eq!(told(reply.clone(), current), wanted, "{case}");
                if wanted == "waits" {
                    continue;
                }
                // The answer was lost, and perhaps the leader with it.
                if leader_changes {
                    coordinator.change_leader();
                }
                assert_eq!(coordinator.ask(&request), reply, "{case}: repeated");
            }
        }
    }
}

/// EndTxn up to version 4: commit and abort with the producer's epoch, which stays the same.
const END_WITH_SAME_EPOCH: [(&str, [&str; 2]); 6] = [
    ("Empty", ["48", "48"]),
    ("Ongoing", ["again", "again"]),
    ("PrepareCommit", ["48", "again"]),
    ("PrepareAbort", ["again", "48"]),
    ("CompleteCommit", ["48", "again"]),
    ("CompleteAbort", ["again", "48"]),
];

#[test]
fn every_end_of_a_transaction_with_the_same_epoch() {
    for (state, answers) in END_WITH_SAME_EPOCH {
        for (result, wanted) in [Marker::Abort, Marker::Commit].into_iter().zip(answers) {
            let (mut coordinator, current, _) = in_state(state, false);
            let request = end(current, result, false);
            for again in 0..3 {
                assert_eq!(told(coordinator.ask(&request), current), wanted, "{state}, {result:?}, time {again}");
                coordinator.change_leader();
            }
            let old = ProducerIdAndEpoch { epoch: current.epoch - 1, ..current };
            assert_eq!(coordinator.ask(&end(old, result, false)), rejected(ErrorCode::ProducerFenced), "{state}");
            let other = ProducerIdAndEpoch { id: 1, ..current };
            let wanted = rejected(ErrorCode::InvalidProducerIdMapping);
            assert_eq!(coordinator.ask(&end(other, result, false)), wanted, "{state}");
        }
    }
}

/// InitProducerId: without a producer, with the current one, with the last one, and with an older one.
const INIT: [(&str, [&str; 4]); 6] = [
    ("Empty", ["next", "next", "90", "90"]),
    ("Ongoing", ["waits", "waits", "90", "90"]),
    ("PrepareCommit", ["waits", "waits", "waits", "90"]),
    ("PrepareAbort", ["waits", "waits", "waits", "90"]),
    // Two processes may know the last producer, so it gets a new epoch.
    ("CompleteCommit", ["next", "next", "next", "90"]),
    ("CompleteAbort", ["next", "next", "next", "90"]),
];

#[test]
fn every_start_of_a_producer() {
    for (state, answers) in INIT {
        for (column, wanted) in answers.into_iter().enumerate() {
            let (mut coordinator, current, last) = in_state(state, true);
            let named = [None, Some(current), Some(last), Some(ProducerIdAndEpoch { epoch: 0, ..current })][column];
            coordinator.change_leader();
            let reply = coordinator.init(named);
            assert_eq!(told(reply.clone(), current), wanted, "{state} with {named:?}");
            match (named, reply) {
                // Nobody may claim that this is a repeated request, so it gets one more epoch.
                (None, Some(Reply::Producer(before))) => {
                    assert_eq!(told(coordinator.init(None), before), "next", "{state}: repeated");
                }
                (None, Some(other)) => panic!("{state}: {other:?}"),
                (Some(_), Some(reply)) => {
                    coordinator.change_leader();
                    assert_eq!(coordinator.init(named), Some(reply), "{state} with {named:?}: repeated");
                }
                (_, None) => {
                    coordinator.confirm();
                    let answered = coordinator.replies.pop_last().expect("the request waited only for the markers").1;
                    let Reply::Producer(producer) = answered else { panic!("{state}: {answered:?}") };
                    assert!(producer > current, "{state}: {producer:?} after {current:?}");
                    assert_eq!(coordinator.state(), "Empty");
                }
            }
        }
    }
}

/// The old instance took the epoch that fenced it for the answer to its EndTxn, so that two producers had the same one.
#[test]
fn the_epoch_of_a_fence_belongs_to_nobody() {
    let (mut coordinator, old, _) = in_state("Ongoing", true);
    assert_eq!(coordinator.init(None), None, "waits for the markers of the aborted transaction");
    let fence = coordinator.sent.last().expect("the transaction is aborted").marker;
    assert_eq!((fence.ends, fence.epoch, fence.result), (old, old.epoch + 1, Marker::Abort));
    for result in [Marker::Abort, Marker::Commit] {
        assert_eq!(coordinator.ask(&end(old, result, true)), rejected(ErrorCode::ProducerFenced));
    }
    coordinator.confirm();
    let (_, answer) = coordinator.replies.pop_last().expect("the new instance has its answer");
    assert_eq!(answer, Reply::Producer(ProducerIdAndEpoch { epoch: old.epoch + 2, ..old }));
    assert_eq!(coordinator.ask(&end(old, Marker::Abort, true)), rejected(ErrorCode::ProducerFenced));
}

/// The epoch overflowed, or the next producer id was not in the record and got lost with the coordinator.
#[test]
fn the_last_epoch_is_followed_by_a_new_producer_id() {
    for leader_changes in [false, true] {
        let mut coordinator = Coordinator::new();
        let producer = coordinator.producer_at(LAST_EPOCH);
        assert!(matches!(coordinator.ask(&add(producer, &[0], true)), Some(Reply::Verified(_))));
        let request = end(producer, Marker::Commit, true);
        let Some(Reply::Ended(next)) = coordinator.ask(&request) else { panic!("it commits") };
        assert_eq!(next, ProducerIdAndEpoch { id: producer.id + 1, epoch: 0 });
        assert_eq!(coordinator.sent.last().expect("a marker").marker.epoch, i16::MAX, "only markers have this epoch");
        if leader_changes {
            coordinator.change_leader();
        }
        assert_eq!(coordinator.ask(&request), Some(Reply::Ended(next)), "repeated before the markers are there");
        let waiting = coordinator.submit(add(next, &[3], true));
        coordinator.confirm();
        assert!(matches!(coordinator.replies[&waiting], Reply::Verified(_)), "the new producer id is in force");
    }
    // An instance that asks at the last epoch gets a new id as well, and no client ever gets the epoch of the fence.
    let mut coordinator = Coordinator::new();
    let producer = coordinator.producer_at(LAST_EPOCH);
    coordinator.ask(&add(producer, &[0], true));
    assert_eq!(coordinator.init(None), None);
    coordinator.confirm();
    let Some(Reply::Producer(next)) = coordinator.init(None) else { panic!("a producer") };
    assert!(next.id > producer.id && next.epoch <= 1, "{next:?}");
}

/// The server aborts a transaction at the last epoch, for which it needs no new id. The producer gets one when it asks.
/// DescribeTransactions shows the epoch of the markers. An EndTxn that named it was taken for the end of another
/// transaction, so the partitions that had no marker yet got the opposite one.
#[test]
fn the_epoch_of_the_markers_cannot_change_their_result() {
    let mut coordinator = Coordinator::new();
    let producer = coordinator.producer_at(LAST_EPOCH);
    coordinator.ask(&add(producer, &[0, 1], true));
    coordinator.ask(&end(producer, Marker::Commit, true));

    let of_markers = ProducerIdAndEpoch { epoch: i16::MAX, ..producer };
    assert_eq!(coordinator.ask(&end(of_markers, Marker::Abort, true)), rejected(ErrorCode::ProducerFenced));
    assert_eq!(coordinator.state(), "PrepareCommit");
}

/// A later timeout could not raise that epoch, so the producer could have missed the abort.
#[test]
fn no_transaction_begins_in_the_epoch_of_the_markers() {
    let mut coordinator = Coordinator::new();
    let producer = coordinator.producer_at(LAST_EPOCH);
    coordinator.ask(&add(producer, &[0], true));
    coordinator.now += 60_001;
    coordinator.settle();
    coordinator.confirm();

    let of_markers = ProducerIdAndEpoch { epoch: i16::MAX, ..producer };
    assert_eq!(coordinator.ask(&add(of_markers, &[0], true)), rejected(ErrorCode::ProducerFenced));
    assert_eq!(coordinator.state(), "CompleteAbort");
}

#[test]
fn a_timeout_at_the_last_epoch_leaves_the_producer_alive() {
    let mut coordinator = Coordinator::new();
    let producer = coordinator.producer_at(LAST_EPOCH);
    coordinator.ask(&add(producer, &[0], true));
    coordinator.now += 60_001;
    coordinator.settle();
    coordinator.confirm();
    let request = end(producer, Marker::Abort, true);
    let Some(Reply::Ended(next)) = coordinator.ask(&request) else { panic!("the abort is known") };
    assert_eq!((next.id > producer.id, next.epoch), (true, 0));
    assert_eq!(coordinator.ask(&request), Some(Reply::Ended(next)), "repeated");
    assert!(matches!(coordinator.ask(&add(next, &[0], true)), Some(Reply::Verified(_))));
}

/// A timer had listed a transaction as overdue and aborted the next one.
#[test]
fn each_transaction_has_its_own_timeout() {
    let (mut coordinator, first, _) = in_state("Ongoing", false);
    coordinator.now += 59_000;
    assert!(matches!(coordinator.ask(&end(first, Marker::Commit, false)), Some(Reply::Ended(_))));
    coordinator.confirm();
    assert!(matches!(coordinator.ask(&add(first, &[0], false)), Some(Reply::Verified(_))));
    coordinator.now += 59_000;
    coordinator.settle();
    assert_eq!(coordinator.state(), "Ongoing");
    coordinator.now += 1_001;
    coordinator.settle();
    assert_eq!(coordinator.state(), "PrepareAbort");
    let marker = coordinator.sent.last().expect("it is aborted").marker;
    assert_eq!((marker.ends, marker.epoch), (first, first.epoch + 1), "an abort by the server fences");
    assert_eq!(coordinator.ask(&end(first, Marker::Abort, false)), rejected(ErrorCode::ProducerFenced));
}

/// After an election, clients have time to find the new coordinator.
#[test]
fn an_election_does_not_time_out_transactions_at_once() {
    let (mut coordinator, ..) = in_state("Ongoing", true);
    coordinator.now += 120_000;
    coordinator.change_leader();
    coordinator.now += 9_999;
    coordinator.settle();
    assert_eq!(coordinator.state(), "Ongoing");
    coordinator.now += 1;
    coordinator.settle();
    assert_eq!(coordinator.state(), "PrepareAbort");
}

/// The coordinator died after it had told the producer that the transaction is committed, and before any marker left.
#[test]
fn a_new_coordinator_sends_the_markers_again() {
    let (mut coordinator, ..) = in_state("PrepareCommit", true);
    let first = coordinator.sent.pop().expect("markers have left");
    coordinator.sent.clear();
    coordinator.change_leader();
    let again = coordinator.sent.last().expect("markers leave again").clone();
    assert_eq!(
        (again.marker.decision, &again.partitions),
        (first.marker.decision, &first.partitions),
        "the same decision"
    );
    // One partition answers, the other one is sent its marker again each second.
    coordinator.answer(&WriteMarkers { partitions: vec![partition(0)], ..again });
    coordinator.now += 1_000;
    coordinator.settle();
    assert_eq!(coordinator.sent.last().expect("again").partitions, [partition(1)]);
    assert_eq!(coordinator.state(), "PrepareCommit");
    coordinator.confirm();
    assert_eq!(coordinator.state(), "CompleteCommit");
}

/// An answer that was late counted for the next transaction, which was then complete without markers.
#[test]
fn a_late_answer_of_a_partition_does_not_count_for_the_next_transaction() {
    let (mut coordinator, producer, _) = in_state("CompleteCommit", true);
    let late = coordinator.sent.last().expect("markers").clone();
    coordinator.ask(&add(producer, &[0, 1], true));
    coordinator.answer(&late);
    assert!(matches!(coordinator.ask(&end(producer, Marker::Abort, true)), Some(Reply::Ended(_))));
    coordinator.answer(&late);
    assert_eq!(coordinator.state(), "PrepareAbort");
    coordinator.confirm();
    assert_eq!(coordinator.state(), "CompleteAbort");
}

/// The next transaction of a fast producer begins before the markers of the last one are there.
#[test]
fn the_next_transaction_waits_for_the_markers() {
    let (mut coordinator, producer, last) = in_state("PrepareCommit", true);
    let [next, late] = [producer, last].map(|pair| coordinator.submit(add(pair, &[0], true)));
    coordinator.now += 500;
    coordinator.settle();
    assert!(coordinator.replies.is_empty(), "{:?}", coordinator.replies);
    coordinator.confirm();
    let Reply::Verified(began) = coordinator.replies[&next] else { panic!("{:?}", coordinator.replies) };
    let decision = coordinator.sent.last().expect("markers").marker.decision;
    assert!(began > decision, "a partition's leader can tell that this transaction is not over");
    assert_eq!(coordinator.replies[&late], Reply::Rejected(ErrorCode::ProducerFenced));

    let (mut coordinator, producer, _) = in_state("PrepareCommit", true);
    let [next, another] = [add(producer, &[0], true), init(None)].map(|request| coordinator.submit(request));
    coordinator.now += 1_000;
    coordinator.settle();
    assert_eq!(coordinator.replies.get(&next), Some(&Reply::Rejected(ErrorCode::ConcurrentTransactions)));
    assert_eq!(coordinator.replies.get(&another), None, "some clients do not ask a second time for a producer id");
    coordinator.now += 9_000;
    coordinator.settle();
    assert_eq!(coordinator.replies.get(&another), Some(&Reply::Rejected(ErrorCode::ConcurrentTransactions)));
}

/// Adding and verifying partitions, with all errors.
#[test]
fn partitions_belong_to_the_open_transaction_of_the_current_producer() {
    let verify =
        |producer, number| Request::Verify { id: ID.into(), producer, partition: (Uuid::from_u128(1), number) };
    let mut coordinator = Coordinator::new();
    let stranger = ProducerIdAndEpoch { id: 99, epoch: 0 };
    let unknown = rejected(ErrorCode::InvalidProducerIdMapping);
    assert_eq!(coordinator.ask(&add(stranger, &[0], false)), unknown);
    assert_eq!(coordinator.ask(&verify(stranger, 0)), unknown);
    assert_eq!(coordinator.ask(&end(stranger, Marker::Abort, false)), unknown);
    let producer = coordinator.producer_at(1);
    let old = ProducerIdAndEpoch { epoch: 0, ..producer };
    assert_eq!(coordinator.ask(&add(stranger, &[0], false)), unknown);
    assert_eq!(coordinator.ask(&add(old, &[0], false)), rejected(ErrorCode::ProducerFenced));
    assert_eq!(coordinator.ask(&verify(producer, 0)), rejected(ErrorCode::TransactionAbortable));
    let Some(Reply::Verified(began)) = coordinator.ask(&add(producer, &[0], false)) else { panic!("begins") };
    let Some(Reply::Verified(same)) = coordinator.ask(&add(producer, &[1], false)) else { panic!("goes on") };
    assert_eq!(began, same, "the entry with which it began");
    let entries = coordinator.last;
    assert_eq!(coordinator.ask(&add(producer, &[0, 1], false)), Some(Reply::Verified(began)), "repeated");
    assert_eq!(coordinator.last, entries, "nothing new to record");
    coordinator.change_leader();
    assert_eq!(coordinator.ask(&verify(producer, 1)), Some(Reply::Verified(began)));
    assert_eq!(coordinator.ask(&verify(producer, 2)), rejected(ErrorCode::TransactionAbortable));
    assert_eq!(coordinator.ask(&verify(old, 1)), rejected(ErrorCode::ProducerFenced));
    coordinator.ask(&end(producer, Marker::Commit, false));
    assert_eq!(coordinator.ask(&verify(producer, 1)), rejected(ErrorCode::ConcurrentTransactions));
    coordinator.confirm();
    assert_eq!(coordinator.ask(&verify(producer, 1)), rejected(ErrorCode::TransactionAbortable));
}

/// Flink prepares a transaction with one client and commits it with another one, which knows only the old protocol.
#[test]
fn a_transaction_that_has_ended_with_a_new_epoch_can_be_ended_again_by_an_old_client() {
    for state in ["PrepareCommit", "CompleteCommit"] {
        let (mut coordinator, _, last) = in_state(state, true);
        assert_eq!(coordinator.ask(&end(last, Marker::Commit, false)), Some(Reply::Ended(last)), "{state}");
        assert_eq!(coordinator.ask(&end(last, Marker::Abort, false)), rejected(ErrorCode::ProducerFenced), "{state}");
    }
}

#[test]
fn a_disputed_clock_neither_forgets_an_id_nor_ends_a_transaction() {
    for state in ["CompleteCommit", "Ongoing"] {
        let (mut coordinator, ..) = in_state(state, true);
        coordinator.dispute_ms = 30 * 86_400_000;
        coordinator.change_leader();
        coordinator.now += if state == "Ongoing" { 50_000 } else { 7_200_000 };
        coordinator.settle();
        assert_eq!(coordinator.state(), state);
    }
}

/// Ids that nobody uses are forgotten after a week, and not while a transaction is open.
#[test]
fn unused_ids_are_forgotten() {
    let week = 604_800_000;
    let (mut coordinator, ..) = in_state("CompleteCommit", true);
    coordinator.now += week - 1;
    coordinator.settle();
    assert_eq!(coordinator.state(), "CompleteCommit");
    coordinator.now += 3_600_000;
    coordinator.settle();
    assert_eq!(coordinator.ask(&Request::Describe(ID.into())), rejected(ErrorCode::TransactionalIdNotFound));
}

#[test]
fn without_memory_only_a_new_id_waits() {
    let mut coordinator = Coordinator { memory: MemoryPressure::Full, ..Coordinator::new() };
    assert_eq!(coordinator.init(None), rejected(ErrorCode::CoordinatorLoadInProgress));

    coordinator.memory = MemoryPressure::Short;
    let first = coordinator.producer();
    coordinator.memory = MemoryPressure::Full;
    assert_eq!(coordinator.producer().id, first.id);
    assert!(coordinator.machine.state_bytes() > 0);

    coordinator.now += 604_800_000;
    coordinator.change_leader();
    coordinator.now += 60_000;
    coordinator.settle();
    assert_eq!(coordinator.machine.state_bytes(), 0, "a new leader soon forgets an old id");
}

#[test]
fn the_partitions_of_a_transaction_count_as_memory_until_its_end() {
    let mut coordinator = Coordinator::new();
    let producer = coordinator.producer();
    let idle_bytes = coordinator.machine.state_bytes();
    coordinator.ask(&add(producer, &[0, 1], true));
    assert!(coordinator.machine.state_bytes() > idle_bytes + 200);

    coordinator.ask(&end(producer, Marker::Commit, true));
    coordinator.confirm();
    assert_eq!(coordinator.machine.state_bytes(), idle_bytes);
}

/// A marker's number grows with each decision, also after a change of the leader.
#[test]
fn decisions_have_growing_numbers() {
    let mut coordinator = Coordinator::new();
    let mut producer = coordinator.producer();
    let mut before = DecisionNumber { term: LeaderEpoch(0), index: Index(0) };
    for round in 0..10 {
        coordinator.ask(&add(producer, &[0], true));
        let Some(Reply::Ended(next)) = coordinator.ask(&end(producer, Marker::Commit, true)) else { panic!("ends") };
        let decision = coordinator.sent.last().expect("markers").marker.decision;
        assert!(decision > before, "round {round}");
        (producer, before) = (next, decision);
        coordinator.confirm();
        if round % 3 == 0 {
            coordinator.change_leader();
        }
    }
}
