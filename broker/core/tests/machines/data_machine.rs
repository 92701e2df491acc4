//! The data machine: transcripts, and properties of its snapshots and sequence numbers.

mod crowded;

use std::collections::BTreeMap;
use std::fmt::Write as _;

use bytes::{Bytes, BytesMut};
use highwater_core::cluster::Cluster;
use highwater_core::config::describe::BrokerSettings;
use highwater_core::config::topic::TopicConfig;
use highwater_core::data::{Acks, BatchTransaction, DataMachine, Reply, Request, Shortage};
use highwater_core::effect::{Effect, VerificationId, Verify, WriteMarker};
use highwater_core::machine::{Append, Entry, LeaderContext, Machine, Outcome, Token, Until, Wait};
use highwater_core::memory::MemoryPressure;
use highwater_core::producer::ProducerIdAndEpoch;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{DecisionNumber, EntryId, Index, LeaderEpoch, Monotonic, Offset, Timestamp};
use highwater_protocol::records::batch::{BatchHeader, stamp_crc, validate, verify_crc};
use highwater_protocol::records::builder::{BatchBuilder, Marker};
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use proptest::prelude::*;

use crate::transcript::{self, Command, Script};

/// Wall clock at the start of a transcript.
const WALL: i64 = 1_000_000;

/// An entry of the log.
#[derive(Clone, Debug)]
enum Logged {
    Batch(BatchHeader, Bytes),
    Command(Bytes),
    Other,
}

/// A data machine with its surroundings: the log, the clocks and the settings.
struct TestPartition {
    machine: DataMachine,
    log: Vec<(EntryId, Logged)>,
    term: i32,
    now: u64,
    wall: i64,
    voters: usize,
    caught_up: usize,
    settings: BTreeMap<String, String>,
    expiration_ms: u64,
    memory: MemoryPressure,
    /// The request that was decided last.
    token: Token,
    /// The last verification of each producer.
    verifications: BTreeMap<ProducerIdAndEpoch, VerificationId>,
}

impl TestPartition {
    fn new() -> Self {
        let mut bench = Self {
            machine: DataMachine::default(),
            log: Vec::new(),
            term: 0,
            now: 0,
            wall: WALL,
            voters: 1,
            caught_up: 1,
            settings: BTreeMap::new(),
            expiration_ms: 86_400_000,
            memory: MemoryPressure::Enough,
            token: Token(0),
            verifications: BTreeMap::new(),
        };
        bench.elect();
        bench
    }

    fn config(&self) -> TopicConfig {
        let config = TopicConfig::of(&self.settings, BrokerSettings::at_start(&Default::default()));
        TopicConfig { producer_expiration_ms: self.expiration_ms, ..config }
    }

    fn last(&self) -> EntryId {
        self.log.last().map_or_else(EntryId::default, |(id, _)| *id)
    }

    fn elect(&mut self) -> String {
        self.machine.deposed();
        self.term += 1;
        let mut out = self.append(Logged::Other);
        let mut outcome = Outcome::default();
        self.ask(|machine, at, _| machine.elected(at, &mut outcome), 0);
        out.insert_str(0, &format!("leads in term {}\n", self.term));
        out + &self.settle(outcome)
    }

    fn ask(&mut self, act: impl FnOnce(&mut DataMachine, &LeaderContext<'_>, Token), token: u64) {
        let config = self.config();
        let at = LeaderContext {
            now: Monotonic(self.now),
            wall: Timestamp(self.wall),
            dispute_ms: 0,
            epoch: LeaderEpoch(self.term),
            folded: self.last(),
            in_sync: self.caught_up,
            voters: self.voters,
            memory: self.memory,
            config: &config,
            cluster: &Cluster::default(),
        };
        act(&mut self.machine, &at, Token(token));
    }

    fn decide(&mut self, request: Request) -> String {
        let mut outcome = Outcome::default();
        self.token.0 += 1;
        self.ask(|machine, at, token| machine.decide(at, request, token, &mut outcome), self.token.0);
        self.settle(outcome)
    }

    /// Appends the entry of a decision, and prints it with its replies.
    fn settle(&mut self, outcome: Outcome<Reply>) -> String {
        let before = self.last();
        let mut out = match outcome.append {
            None => String::new(),
            Some(Append::Command(bytes)) => self.append(Logged::Command(bytes)),
            Some(Append::Batch(bytes)) => {
                verify_crc(&bytes).expect("a batch keeps a good CRC");
                let header = BatchHeader::decode(&bytes).expect("decodes");
                if !header.is_control() {
                    validate(&bytes).expect("a batch stays valid");
                }
                assert_eq!(header.leader_epoch, self.term, "stamped with the term");
                self.append(Logged::Batch(header, bytes.freeze()))
            }
        };
        for (token, until, reply) in outcome.replies {
            // Only a batch of a transaction is answered later.
            let name = if token == self.token { String::new() } else { format!("request {}: ", token.0) };
            writeln!(out, "{name}{}: {}", until_text(until, before), reply_text(&reply)).expect("prints");
        }
        for (until, effect) in outcome.effects {
            let Effect::Verify(verify) = effect else { panic!("only verifications: {effect:?}") };
            assert_eq!(until, Until::Appended(Wait::LastFolded), "a verification changes nothing");
            let Verify { verification, transactional_id, producer: ProducerIdAndEpoch { id, epoch }, adds } = verify;
            let wish = if adds { "to add this partition" } else { "whether it knows this partition" };
            writeln!(out, "asks the coordinator of {transactional_id} {wish}, for producer {id} epoch {epoch}")
                .expect("prints");
            self.verifications.insert(ProducerIdAndEpoch { id, epoch }, verification);
        }
        out
    }

    fn append(&mut self, entry: Logged) -> String {
        let id = EntryId { index: self.last().index.next(), term: LeaderEpoch(self.term) };
        let view = fold(&mut self.machine, id, &entry);
        let what = match &entry {
            Logged::Other => "other".to_owned(),
            Logged::Command(_) => "command".to_owned(),
            Logged::Batch(header, _) if header.is_control() => format!("marker {}", header.base_offset),
            Logged::Batch(header, _) => {
                let time =
                    if header.is_log_append_time() { format!(" at {}", header.max_timestamp) } else { String::new() };
                format!("batch {}..{}{time}", header.base_offset, header.next_offset().0 - 1)
            }
        };
        self.log.push((id, entry));
        self.check_snapshot();
        match view {
            None => format!("#{} {what}\n", id.index.0),
            Some(view) => {
                assert_eq!(view, self.machine.view(), "fold returns the current view");
                let stable = match view.last_stable_offset {
                    stable if stable == view.high_watermark => String::new(),
                    stable => format!(", stable to {}", stable.0),
                };
                format!("#{} {what} | log {}..{}{stable}\n", id.index.0, view.log_start.0, view.high_watermark.0)
            }
        }
    }

    /// Checks that a loaded snapshot has the same state.
    fn check_snapshot(&self) {
        let saved = saved(&self.machine);
        let loaded = DataMachine::load(&saved).expect("a snapshot loads");
        assert_eq!(self::saved(&loaded), saved);
        assert_eq!(loaded.view(), self.machine.view());
    }

    fn pair(command: &Command<'_>, epoch: &str) -> ProducerIdAndEpoch {
        let epoch = i16::try_from(command.number(epoch).unwrap_or(0)).expect("an epoch");
        ProducerIdAndEpoch { id: command.number("producer").expect("a producer"), epoch }
    }

    /// Reads a term and an index, such as 1.20.
    fn decision(command: &Command<'_>, name: &str) -> DecisionNumber {
        let (term, index) = command.value(name).and_then(|text| text.split_once('.')).expect("TERM.INDEX");
        let index = Index(index.parse().expect("an index"));
        DecisionNumber { term: LeaderEpoch(term.parse().expect("a term")), index }
    }

    fn batch(command: &Command<'_>) -> (BytesMut, BatchHeader) {
        let number = |key, default| command.number(key).unwrap_or(default);
        if command.has("control") {
            let marker = BatchBuilder::marker(number("producer", 0), 0, Marker::Abort, 0, WALL).expect("builds");
            let header = BatchHeader::decode(&marker).expect("decodes");
            return (marker, header);
        }
        let mut builder = BatchBuilder::new(Compression::None);
        if let Some(id) = command.number("producer") {
            let epoch = i16::try_from(number("epoch", 0)).expect("an epoch");
            builder = builder.producer(id, epoch, i32::try_from(number("seq", 0)).expect("a sequence"));
        }
        if command.has("transactional") || command.value("in").is_some() {
            builder = builder.transactional();
        }
        let value = "v".repeat(usize::try_from(number("bytes", 1)).expect("a size"));
        let times: Vec<i64> = match command.value("times") {
            Some(times) => times.split(',').map(|time| time.parse().expect("a time")).collect(),
            None => vec![WALL; usize::try_from(number("records", 1)).expect("a count")],
        };
        for time in times {
            builder.push(&Record::new(None, Some(value.as_str()), time));
        }
        let mut bytes = builder.build().expect("builds");
        for (flag, bit) in [("log-append-time", 1 << 3), ("delete-horizon", 1 << 6)] {
            if command.has(flag) {
                bytes[22] |= bit;
                stamp_crc(&mut bytes);
            }
        }
        let header = validate(&bytes).expect("a batch of ours is valid");
        (bytes, header)
    }
}

impl Script for TestPartition {
    fn run(&mut self, command: &Command<'_>) -> String {
        let number = |key, default| command.number(key).unwrap_or(default);
        match command.name {
            "produce" => {
                let (batch, header) = Self::batch(command);
                let acks = if command.value("acks") == Some("1") { Acks::Leader } else { Acks::All };
                let transaction = command.value("in").map(|name| BatchTransaction {
                    transactional_id: name.into(),
                    adds: !command.has("verifies"),
                    timeout_ms: 30_000,
                });
                self.decide(Request::Produce {
                    batch,
                    header,
                    acks,
                    bad_timestamps: Vec::new(),
                    objection: None,
                    has_dead_letters: false,
                    transaction,
                })
            }
            "produce-on-full-disk" => self.decide(Request::RejectBatch(Shortage::Disk("no room".to_owned()))),
            "delete-records" => {
                let high_watermark = Offset(number("high-watermark", self.machine.view().high_watermark.0));
                self.decide(Request::DeleteRecords { before: Offset(number("before", 0)), high_watermark })
            }
            "advance-log-start" => self.decide(Request::AdvanceLogStart { log_start: Offset(number("from", 0)) }),
            "producers" => self.decide(Request::DescribeProducers),
            "update-config" => self.decide(Request::UpdateConfig),
            "flush-mode" => format!("{:?}\n", self.machine.flush_mode()),
            "elect" => self.elect(),
            "other-entry" => self.append(Logged::Other),
            "wait" => {
                self.now += u64::try_from(number("ms", 0)).expect("forwards");
                self.wall += number("ms", 0);
                String::new()
            }
            "deadline" => format!("{:?}\n", self.machine.deadline().map(|at| at.0)),
            "expire" => {
                let mut outcome = Outcome::default();
                self.ask(|machine, at, _| machine.expire(at, &mut outcome), 0);
                self.settle(outcome)
            }
            "marker" => {
                let (id, epoch) = (number("producer", 0), i16::try_from(number("epoch", 0)).expect("an epoch"));
                let mut bytes = BatchBuilder::marker(id, epoch, Marker::Commit, 0, WALL).expect("builds");
                highwater_protocol::records::batch::stamp(
                    &mut bytes,
                    self.machine.view().high_watermark,
                    LeaderEpoch(self.term),
                );
                self.append(Logged::Batch(BatchHeader::decode(&bytes).expect("decodes"), bytes.freeze()))
            }
            "verified" => {
                let producer = Self::pair(command, "epoch");
                let answer = match command.value("error") {
                    Some(code) => Err(ErrorCode::from_number(code.parse().expect("an error code"))),
                    None => Ok(Self::decision(command, "began")),
                };
                let verification =
                    if command.has("unasked") { VerificationId::default() } else { self.verifications[&producer] };
                self.decide(Request::Verified { producer, verification, answer })
            }
            "write-marker" => {
                let ends = Self::pair(command, "ends");
                let epoch = i16::try_from(number("epoch", ends.epoch.into())).expect("an epoch");
                let result = if command.has("abort") { Marker::Abort } else { Marker::Commit };
                let decision = Self::decision(command, "decision");
                self.decide(Request::WriteMarker(WriteMarker {
                    ends,
                    epoch,
                    result,
                    decision,
                    coordinator_epoch: decision.term.0,
                }))
            }
            "reload" => {
                self.machine = DataMachine::load(&saved(&self.machine)).expect("loads");
                String::new()
            }
            "replicas" => {
                self.voters = usize::try_from(number("voters", 1)).expect("a count");
                self.caught_up = usize::try_from(number("caught-up", 1)).expect("a count");
                String::new()
            }
            "config" => {
                for word in &command.words {
                    let (name, value) = word.split_once('=').expect("name=value");
                    match name {
                        "producer.id.expiration.ms" => self.expiration_ms = value.parse().expect("a number"),
                        name => drop(self.settings.insert(name.to_owned(), value.to_owned())),
                    }
                }
                String::new()
            }
            other => panic!("no command {other}"),
        }
    }
}

fn saved(machine: &DataMachine) -> Vec<u8> {
    let mut bytes = Vec::new();
    machine.save(&mut bytes);
    bytes
}

fn fold(machine: &mut DataMachine, id: EntryId, entry: &Logged) -> Option<highwater_core::view::View> {
    match entry {
        // At a start, a machine gets only the headers of ordinary batches.
        Logged::Batch(header, bytes) => {
            machine.fold(id, Entry::Batch(header, if header.is_control() { bytes } else { &[] }))
        }
        Logged::Command(bytes) => machine.fold(id, Entry::Command(bytes)),
        Logged::Other => machine.fold(id, Entry::Other),
    }
}

fn until_text(until: Until, folded: EntryId) -> String {
    let entry = |wait| match wait {
        Wait::NewEntry => folded.index.next(),
        Wait::LastFolded => folded.index,
        Wait::Entry(entry) => entry.index,
    };
    match until {
        Until::Appended(_) => "at once".to_owned(),
        Until::Committed(wait) => format!("when #{} is committed", entry(wait).0),
        Until::Replicated(wait, 1) => format!("when #{} is committed", entry(wait).0),
        Until::Replicated(wait, replicas) => format!("when #{} is committed and on {replicas} replicas", entry(wait).0),
    }
}

fn reply_text(reply: &Reply) -> String {
    match reply {
        Reply::Queue(reply) => format!("{reply:?}"),
        Reply::Appended { base_offset, log_append_time: Timestamp(-1), log_start } => {
            format!("appended at {}, log starts at {}", base_offset.0, log_start.0)
        }
        Reply::Appended { base_offset, log_append_time, log_start } => {
            format!("appended at {}, stamped {}, log starts at {}", base_offset.0, log_append_time.0, log_start.0)
        }
        Reply::Rejected { code, message, .. } => format!("{code:?}: {message}"),
        Reply::ConfigUpdated => "settings updated".to_owned(),
        Reply::Manifest(manifest) => format!("{manifest:?}"),
        Reply::Position(position) => format!("{position:?}"),
        Reply::Noted => "noted".to_owned(),
        Reply::MarkerWritten => "marker written".to_owned(),
        Reply::LogStart(offset) => format!("log starts at {}", offset.0),
        Reply::Producers(producers) if producers.is_empty() => "no producers".to_owned(),
        Reply::Producers(producers) => producers
            .iter()
            .map(|one| {
                let (id, epoch, sequence, time) = (one.id, one.epoch, one.last_sequence, one.last_timestamp.0);
                let open = one.first_offset.map(|first| format!(", open since {}", first.0)).unwrap_or_default();
                format!("producer {id} epoch {epoch} last sequence {sequence} at {time}{open}")
            })
            .collect::<Vec<_>>()
            .join("; "),
    }
}

#[test]
fn transcripts() {
    transcript::check("data", TestPartition::new);
}

/// The last index of an empty log is 0. A test starts with an election, like a replica.
#[test]
fn a_log_starts_with_an_entry_of_the_leader() {
    let bench = TestPartition::new();
    assert_eq!(bench.last(), EntryId { index: Index(1), term: LeaderEpoch(1) });
}

/// One line of a random history.
fn line() -> impl Strategy<Value = String> {
    prop_oneof![
        8 => (0..4_i64, 0..2_i16, 0..6_i32, 1..4_usize)
            .prop_map(|(id, epoch, seq, records)| format!("produce producer={id} epoch={epoch} seq={seq} records={records}")),
        2 => (0..3_i64, (i32::MAX - 3)..=i32::MAX, 1..4_usize)
            .prop_map(|(id, seq, records)| format!("produce producer={id} seq={seq} records={records}")),
        3 => (1..4_usize).prop_map(|records| format!("produce records={records}")),
        1 => (0..3_i64, 0..3_i16).prop_map(|(id, epoch)| format!("marker producer={id} epoch={epoch}")),
        1 => (-1..12_i64).prop_map(|before| format!("delete-records before={before}")),
        1 => (0..20_i64).prop_map(|from| format!("advance-log-start from={from}")),
        1 => Just("wait ms=50000000".to_owned()),
        1 => Just("expire".to_owned()),
        1 => Just("elect".to_owned()),
        1 => Just("other-entry".to_owned()),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    /// Folding a log has the same result as loading a snapshot of any prefix and folding the rest, and a loaded machine
    /// makes the same decisions.
    #[test]
    fn a_snapshot_and_the_rest_of_the_log_give_the_same_state(lines in proptest::collection::vec(line(), 1..60), cut in 0..200_usize) {
        let mut bench = TestPartition::new();
        for line in &lines {
            bench.run(&Command::parse(line));
        }
        let cut = cut % (bench.log.len() + 1);
        let mut machine = DataMachine::default();
        for (position, (id, entry)) in bench.log.iter().enumerate() {
            if position == cut {
                machine = DataMachine::load(&saved(&machine)).expect("loads");
            }
            fold(&mut machine, *id, entry);
        }
        prop_assert_eq!(saved(&machine), saved(&bench.machine));
        prop_assert_eq!(machine.view(), bench.machine.view());
        let next = "produce producer=1 epoch=1 seq=3 records=2";
        let length = bench.log.len();
        let decided = bench.run(&Command::parse(next));
        bench.log.truncate(length);
        let mut again = TestPartition { machine, ..bench };
        prop_assert_eq!(again.run(&Command::parse(next)), decided);
    }

    /// Whatever the requests, offsets have no gaps, no sequence number of an epoch is in the log twice, and the log start
    /// never goes back or beyond the end.
    #[test]
    fn no_batch_is_in_the_log_twice(lines in proptest::collection::vec(line(), 1..80)) {
        let mut bench = TestPartition::new();
        let mut start = Offset(0);
        for line in lines.iter().filter(|line| !line.starts_with("marker") && !line.starts_with("wait")) {
            bench.run(&Command::parse(line));
            let view = bench.machine.view();
            prop_assert!(start <= view.log_start && view.log_start <= view.high_watermark);
            start = view.log_start;
        }
        let mut expected = 0;
        let mut last = BTreeMap::new();
        for (_, entry) in &bench.log {
            let Logged::Batch(header, _) = entry else { continue };
            prop_assert_eq!(header.base_offset, expected);
            expected = header.next_offset().0;
            if header.is_idempotent() {
                let known = last.insert(header.producer_id, (header.producer_epoch, header.last_sequence()));
                if let Some((epoch, sequence)) = known {
                    let follows = header.producer_epoch == epoch
                        && header.base_sequence == highwater_protocol::records::batch::sequence_after(sequence, 1);
                    let begins = header.producer_epoch > epoch && header.base_sequence == 0;
                    prop_assert!(follows || begins, "{:?} behind epoch {} sequence {}", header, epoch, sequence);
                }
            }
        }
    }
}
