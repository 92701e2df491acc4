//! A queue on its leader: transcripts, with a log in memory and a coordinator that only stores.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;

use bytes::Bytes;
use highwater_core::cluster::Cluster;
use highwater_core::config::Settings;
use highwater_core::config::topic::TopicConfig;
use highwater_core::controller::image::{Image, ResourceType};
use highwater_core::controller::registration::Registration;
use highwater_core::controller::{self, ControllerMachine};
use highwater_core::data::{Acks, DataMachine, Reply, Request};
use highwater_core::effect::Effect;
use highwater_core::machine::{Append, Entry, LeaderContext, Machine, Outcome, Token, Until};
use highwater_core::memory::MemoryPressure;
use highwater_core::queue::*;
use highwater_core::view::View;
use highwater_protocol::ids::{EntryId, LeaderEpoch, Monotonic, Offset, Timestamp};
use highwater_protocol::message::IncrementalAlterConfigsRequest;
use highwater_protocol::message::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use highwater_protocol::queue::DELIVER_AT;
use highwater_protocol::records::batch::{Batch, BatchHeader};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Header, Record};
use uuid::Uuid;

use crate::transcript::{self, Command, Script};

/// Wall clock at the start of a transcript.
const WALL: i64 = 1_000_000;

#[derive(Default)]
struct TestQueue {
    machine: DataMachine,
    log: Vec<Batch>,
    log_start: i64,
    aborted: Vec<i64>,
    /// Where the log has lost records, for the next load.
    lost_from: Option<i64>,
    term: i32,
    now: u64,
    settings: Settings,
    image: Image,
    /// Whether the topic lacks `delivery.delay.enable`.
    ignores_delays: bool,
    stored: Loaded,
    /// The messages that the coordinator has not got, if it is slow.
    held: Option<Vec<StoreRequest>>,
    /// Who sent the requests that have no reply yet.
    askers: BTreeMap<Token, String>,
    token: Token,
    locks: BTreeMap<String, LockId>,
    printed: String,
}

impl TestQueue {
    fn new() -> Self {
        let stored = Loaded { origin: Origin::Http.into(), queue: StoredQueue::not_begun(), ..Loaded::default() };
        Self { stored, term: 1, ..Self::default() }
    }

    fn config(&self) -> TopicConfig {
        TopicConfig { delays_delivery: !self.ignores_delays, ..TopicConfig::default() }
    }

    fn leading<'a>(&self, config: &'a TopicConfig, cluster: &'a Cluster) -> LeaderContext<'a> {
        LeaderContext {
            now: Monotonic(self.now),
            wall: Timestamp(WALL + self.now.cast_signed()),
            dispute_ms: 0,
            epoch: LeaderEpoch(self.term),
            folded: EntryId::default(),
            in_sync: 1,
            voters: 1,
            memory: MemoryPressure::Enough,
            config,
            cluster,
        }
    }

    /// Replaces the image with that of a new cluster, in which the group has this value of `share.order`.
    fn set_order(&mut self, order: &str) {
        let broker = Registration { node_id: 1, cluster_id: Uuid::from_u128(7), ..Registration::default() };
        let setting = AlterableConfig {
            name: "share.order".to_owned(),
            value: Some(order.to_owned()),
            ..AlterableConfig::default()
        };
        let resource = AlterConfigsResource {
            resource_type: ResourceType::Group.number(),
            resource_name: "g".to_owned(),
            configs: vec![setting],
        };
        let alter = IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false };
        let requests = [
            controller::Request::RegisterBroker(broker),
            controller::Request::IncrementalAlterConfigs(alter, Arc::default()),
        ];

        let config = self.config();
        let cluster = Cluster::default();
        let mut machine = ControllerMachine::default();
        for request in requests {
            let mut outcome = Outcome::default();
            machine.decide(&self.leading(&config, &cluster), request, Token(0), &mut outcome);
            let Some(Append::Command(bytes)) = outcome.append else { panic!("the controller changes nothing") };
            machine.fold(EntryId::default(), Entry::Command(&bytes));
        }
        self.image = Image::clone(&machine.view());
    }

    fn view(&self) -> View {
        View { log_start: Offset(self.log_start), ..self.machine.view() }
    }

    /// Runs a step of the machine, and all that follows from it. Returns the reply to `token`, if it has come.
    fn step(
        &mut self,
        act: impl FnOnce(&mut DataMachine, &LeaderContext<'_>, &mut Outcome<Reply>),
    ) -> Option<QueueReply> {
        let (mut outcome, own) = (Outcome::default(), self.token);
        let config = self.config();
        let cluster = Cluster::default();
        let at = self.leading(&config, &cluster);
        act(&mut self.machine, &at, &mut outcome);
        if let Some(Append::Batch(bytes)) = outcome.append {
            let header = BatchHeader::decode(&bytes).expect("decodes");
            self.machine.fold(EntryId::default(), Entry::Batch(&header, &bytes));
            self.log.push(Batch { header, bytes: bytes.freeze() });
        }

        let mut answer = None;
        for (token, until, reply) in outcome.replies {
            let Reply::Queue(reply) = reply else { continue };
            match self.askers.remove(&token) {
                Some(asker) if matches!(until, Until::Committed(_)) => self.print(format!("{asker}: woken")),
                Some(asker) => self.print(format!("{asker}: {}", reply_text(&reply))),
                None if token == own => answer = Some(reply),
                None => {}
            }
        }
        for (_, effect) in outcome.effects {
            match effect {
                Effect::StoreQueue(request) => {
                    self.print(format!("-> {} {}", request.fence.sequence, operation_text(&request.operation)));
                    match &mut self.held {
                        Some(held) => held.push(request),
                        None => self.store(request),
                    }
                }
                Effect::CountDropped(_, reason, records) => self.print(format!("dropped {records}: {}", reason.name())),
                Effect::LogStuckKey(_, offset) => self.print(format!("stuck behind {}", offset.0)),
                other => panic!("unexpected {other:?}"),
            }
        }
        answer
    }

    fn print(&mut self, line: String) {
        writeln!(self.printed, "{line}").expect("prints");
    }

    /// Submits an action. Its reply is printed whenever it comes if there is an asker, and returned otherwise.
    fn ask(&mut self, asker: Option<&str>, action: Action) -> Option<QueueReply> {
        self.token.0 += 1;
        self.askers.extend(asker.map(|asker| (self.token, asker.to_owned())));
        let id = Arc::new(QueueId { group: "g".to_owned(), topic_id: Uuid::nil(), partition: 0 });
        let cluster = Arc::new(Cluster::new(Arc::new(self.image.clone()), 1, &self.settings));
        let (request, token) = (Request::Queue(QueueRequest { id, origin: Origin::Http, cluster, action }), self.token);
        self.step(|machine, at, out| machine.decide(at, request, token, out))
    }

    fn store(&mut self, request: StoreRequest) {
        let result = match request.operation {
            StoreOperation::Load(_) => StoreResult::Loaded(self.stored.clone()),
            StoreOperation::Save(Save { generation, .. }) | StoreOperation::Check(generation)
                if generation != self.stored.generation =>
            {
                StoreResult::Replaced(())
            }
            StoreOperation::Save(save) => {
                self.stored.queue = save.queue;
                let is_touched =
                    |offset| save.undelayed.contains(&offset) || save.delayed.iter().any(|new| new.offset == offset);
                self.stored.delayed.retain(|record| !is_touched(record.offset));
                self.stored.delayed.extend(save.delayed);
                let is_replaced =
                    |first| save.no_longer_failed.contains(&first) || save.failed.iter().any(|new| new.first == first);
                self.stored.failed.retain(|range| !is_replaced(range.first));
                self.stored.failed.extend(save.failed);
                self.stored.failed.sort_by_key(|range| range.first);
                StoreResult::Saved(())
            }
            StoreOperation::Check(_) => StoreResult::Saved(()),
        };
        let view = self.view();
        let log = LogState { view, epoch_end: self.lost_from.take().map_or(view.high_watermark, Offset) };
        self.ask(None, Action::Stored(request.fence, result.into(), log));
    }

    /// Writes one batch. With `keys=a,b`, it has a record for each key, and `-` stands for a null key.
    fn produce(&mut self, command: &Command<'_>) {
        let mut builder = BatchBuilder::new(Compression::None);
        let due = command
            .number("due")
            .map(|ms| Header { key: DELIVER_AT.into(), value: Some((WALL + ms).to_string().into()) });
        let keys: Vec<Option<&str>> = match command.value("keys") {
            Some(keys) => keys.split(',').map(|key| (key != "-").then_some(key)).collect(),
            None => vec![None; usize::try_from(command.number("records").unwrap_or(1)).expect("positive")],
        };
        for key in keys {
            builder.push(&Record { headers: due.iter().cloned().collect(), ..Record::new(key, Some("v"), WALL) });
        }
        let batch = builder.build().expect("builds");
        let header = BatchHeader::decode(&batch).expect("decodes");
        self.aborted.extend(command.has("aborted").then_some(self.view().high_watermark.0));
        let request = Request::Produce {
            batch,
            header,
            acks: Acks::All,
            bad_timestamps: Vec::new(),
            objection: None,
            has_dead_letters: false,
            transaction: None,
        };
        self.step(|machine, at, out| machine.decide(at, request, Token(0), out));
    }

    /// Takes records as the broker does. With `read=N`, a read ends after that many batches. With `reads`, each read
    /// is printed.
    fn take(&mut self, who: &str, command: &Command<'_>) {
        let max_records = usize::try_from(command.number("max").unwrap_or(100)).expect("positive");
        let mode = if command.has("batches") { Mode::Batches(4) } else { Mode::Records };
        let limits = Limits { max_records, max_bytes: usize::MAX, mode, lock: LockTime::OfGroup, has_others: false };
        for _ in 0..10 {
            let wanted = match self.ask(None, Action::Peek(self.view(), max_records)) {
                Some(QueueReply::Read(wanted)) => wanted,
                Some(QueueReply::Loading) if self.held.is_none() => continue,
                other => return self.print(format!("{who}: {}", reply_text(&other.expect("a reply")))),
            };
            let later = self.log.iter().filter(|batch| batch.header.next_offset() > wanted.offsets.start).enumerate();
            let most = usize::try_from(command.number("read").unwrap_or(100)).expect("positive");
            let within =
                later.take_while(|(number, batch)| *number == 0 || batch.header.base_offset < wanted.offsets.end.0);
            let found: Vec<&Batch> = within.map(|(_, batch)| batch).take(most).collect();
            let next = found.last().map_or(self.view().high_watermark, |batch| batch.header.next_offset());
            let bytes: Bytes = found.iter().flat_map(|batch| batch.bytes.to_vec()).collect();
            let batches = Batches { bytes, next, aborted: Vec::new() };
            let mut read = Read::of(&batches, &wanted, &self.config(), LeaderEpoch(self.term), Offset(self.log_start))
                .expect("has memory");
            read.runs.retain(|run| !self.aborted.contains(&run.batch));
            if command.has("reads") {
                let keys = if wanted.keys_from.is_some() { " with keys" } else { "" };
                self.print(format!("read {}{keys}", span(read.offsets.start, read.offsets.end - 1)));
            }

            let Some(QueueReply::Locked(locked)) = self.ask(None, Action::Lock(holder(who), limits, read)) else {
                continue;
            };
            if !locked.ranges.is_empty() {
                self.locks.insert(who.to_owned(), locked.lock);
                let ranges = locked
                    .ranges
                    .iter()
                    .map(|range| format!("{} x{}", span(range.first, range.last), range.attempts + 1));
                return self.print(format!("{who}: got {}", ranges.collect::<Vec<_>>().join(", ")));
            }
        }
        panic!("a take does not end");
    }
}

impl Script for TestQueue {
    fn run(&mut self, command: &Command<'_>) -> String {
        let who = command.words.first().copied().unwrap_or_default();
        let number = |name| command.number(name).unwrap_or_else(|| panic!("{} needs {name}=", command.name));
        match command.name {
            "set" => {
                let (name, value) = who.split_once('=').expect("a setting");
                self.settings.insert(format!("group.share.{name}"), value.to_owned());
            }
            "order" => self.set_order(who),
            "no-delays" => self.ignores_delays = true,
            "produce" => (0..command.number("times").unwrap_or(1)).for_each(|_| self.produce(command)),
            "take" => self.take(who, command),
            "settle" => drop(
                self.ask(Some(who), Action::Settle(holder(who), command.words[1..].iter().map(settlement).collect())),
            ),
            "claim" => {
                let claim =
                    |Settlement { first, verdict, .. }| (Offset(first), Claim::Locked(self.locks[who], verdict));
                let claims = command.words[1..].iter().map(settlement).map(claim).collect();
                self.ask(Some(who), Action::SettleEach(claims));
            }
            "resend" => drop(
                self.ask(Some("resend"), Action::SettleEach(vec![(Offset(number("offset")), Claim::Resend(None))])),
            ),
            "discard" => {
                let claim = (Offset(number("first")), Claim::Discard(Offset(number("last"))));
                self.ask(Some("discard"), Action::SettleEach(vec![claim]));
            }
            "failed" => {
                for FailedRange { first, last, attempts, reason, .. } in self.stored.failed.clone() {
                    self.print(format!("failed {} x{attempts} {reason:?}", span(first, last)));
                }
            }
            // `level-17 tools` is a group that our tools have created at that level.
            "level-17" => {
                self.image.features.insert("highwater.version".to_owned(), 17);
                if command.has("tools") {
                    self.stored.origin = Origin::Tools.into();
                }
            }
            "leave" => drop(self.ask(None, Action::Release(holder(who)))),
            "await" => drop(self.ask(Some(who), Action::Wait { waiter: holder(who).0, for_records: true })),
            "wait" => {
                self.now += number("ms").unsigned_abs();
                self.step(|machine, at, out| machine.expire(at, out));
            }
            "hold" => self.held = Some(Vec::new()),
            "deliver" => {
                let mut held = self.held.take().expect("messages are held");
                let position =
                    held.iter().position(|request| request.fence.sequence == number("sequence").unsigned_abs());
                let request = held.remove(position.expect("it is held"));
                self.held = (!command.has("and-resume")).then_some(held);
                self.store(request);
            }
            "elect" => {
                self.machine.deposed();
                (self.term, self.lost_from) = (self.term + 1, command.number("lost-from"));
            }
            "trim" => self.log_start = number("below"),
            "compact" => {
                self.log.retain(|batch| !(number("from")..number("below")).contains(&batch.header.base_offset))
            }
            "reset" => {
                let generation = Generation { term: 1, offset: self.stored.generation.offset + 1 };
                self.stored = Loaded {
                    generation,
                    queue: StoredQueue::at(number("to")),
                    delayed: Vec::new(),
                    ..self.stored.clone()
                };
                if !command.has("untold") {
                    self.ask(None, Action::Replaced);
                }
            }
            other => panic!("unknown command {other}"),
        }
        std::mem::take(&mut self.printed)
    }
}

fn holder(who: &str) -> Holder {
    Holder(who.bytes().map(u64::from).sum())
}

/// Parses `3-5=accept`.
fn settlement(word: &&str) -> Settlement {
    let (offsets, verdict) = word.split_once('=').expect("offsets=verdict");
    let (first, last) = offsets.split_once('-').unwrap_or((offsets, offsets));
    let verdict = match verdict {
        "accept" => Verdict::Done,
        "gap" => Verdict::Gap,
        "return" => Verdict::Return,
        "reject" => Verdict::Reject(String::new()),
        "renew" => Verdict::Renew(LockTime::OfGroup),
        other => {
            let delay_ms =
                other.strip_prefix("release").expect("a verdict").strip_prefix('+').map(|ms| ms.parse().expect("ms"));
            Verdict::Release { delay_ms, reason: String::new() }
        }
    };
    Settlement { first: first.parse().expect("an offset"), last: last.parse().expect("an offset"), verdict }
}

fn span(first: i64, last: i64) -> String {
    if first == last { first.to_string() } else { format!("{first}-{last}") }
}

fn operation_text(operation: &StoreOperation) -> String {
    let StoreOperation::Save(Save { queue, delayed, undelayed, .. }) = operation else {
        return if matches!(operation, StoreOperation::Load(_)) { "load" } else { "check" }.to_owned();
    };
    let mut text = format!("save end {}", queue.end);
    for range in &queue.unfinished {
        write!(text, ", {} failed {}", span(range.first, range.last), range.attempts).expect("prints");
    }
    for (count, what) in [(delayed.len(), "delayed"), (undelayed.len(), "no longer delayed")] {
        if count > 0 {
            write!(text, ", {count} {what}").expect("prints");
        }
    }
    text
}

fn reply_text(reply: &QueueReply) -> String {
    let failure = |error: &QueueError| format!("{}: {error}", error.code);
    match reply {
        QueueReply::Failed(error) => failure(error),
        QueueReply::Settled(results) => results
            .iter()
            .map(|result| result.as_ref().map_or_else(failure, |()| "done".to_owned()))
            .collect::<Vec<_>>()
            .join("; "),
        other => format!("{other:?}").to_lowercase(),
    }
}

#[test]
fn transcripts() {
    transcript::check("queue", TestQueue::new);
}
