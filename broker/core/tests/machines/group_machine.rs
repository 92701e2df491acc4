//! The group machine, by transcripts. After each entry, a snapshot is saved and loaded, and must have the same state.

mod mirror;
mod rebalances;
mod saves;
mod share;

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::Arc;

use bytes::Bytes;
use highwater_core::cluster::Cluster;
use highwater_core::config::Settings;
use highwater_core::config::topic::TopicConfig;
use highwater_core::controller::image::Image;
use highwater_core::controller::registration::Registration;
use highwater_core::controller::{self, ControllerMachine};
use highwater_core::effect::{Effect, VerificationId, WriteMarker};
use highwater_core::group::{ConsumerHeartbeat, GroupMachine, Join, OffsetsTransaction, Reply, Request};
use highwater_core::machine::{Append, Entry, LeaderContext, Machine, Outcome, Token, Until, Wait};
use highwater_core::memory::MemoryPressure;
use highwater_core::producer::ProducerIdAndEpoch;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{DecisionNumber, EntryId, Index, LeaderEpoch, Monotonic, Timestamp};
use highwater_protocol::message::consumer_group_describe_response::{self, DescribedGroup as DescribedConsumerGroup};
use highwater_protocol::message::consumer_group_heartbeat_request::TopicPartitions as OwnedPartitions;
use highwater_protocol::message::consumer_group_heartbeat_response::TopicPartitions;
use highwater_protocol::message::create_partitions_request::CreatePartitionsTopic;
use highwater_protocol::message::create_topics_request::CreatableTopic;
use highwater_protocol::message::delete_topics_request::DeleteTopicState;
use highwater_protocol::message::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use highwater_protocol::message::join_group_request::JoinGroupRequestProtocol;
use highwater_protocol::message::leave_group_request::MemberIdentity;
use highwater_protocol::message::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use highwater_protocol::message::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use highwater_protocol::message::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use highwater_protocol::message::sync_group_request::SyncGroupRequestAssignment;
use highwater_protocol::message::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, CreatePartitionsRequest, CreateTopicsRequest,
    DeleteTopicsRequest, HeartbeatRequest, IncrementalAlterConfigsRequest, JoinGroupRequest, JoinGroupResponse,
    LeaveGroupRequest, ListGroupsRequest, OffsetCommitRequest, OffsetDeleteRequest, SyncGroupRequest,
};
use highwater_protocol::records::batch::{BatchHeader, validate, verify_crc};
use highwater_protocol::records::marker::Marker;
use uuid::Uuid;

use crate::transcript::{self, Command, Script};

/// Wall clock at the start of a transcript.
const WALL: i64 = 1_000_000;

/// A group machine with its surroundings.
struct TestGroup {
    machine: GroupMachine,
    controller: ControllerMachine,
    fixed: Settings,
    last: EntryId,
    term: i32,
    now: u64,
    tokens: u64,
    ids: u128,
    memory: MemoryPressure,
    /// Whether entries are lost, as during a leadership transfer.
    loses_entries: bool,
    /// The last verification of each producer.
    verifications: BTreeMap<ProducerIdAndEpoch, VerificationId>,
    /// The last entry of the controller.
    controller_index: Index,
    /// Earlier images, by their names in the transcript.
    images: BTreeMap<String, Arc<Image>>,
    /// The image that the machine sees, if that is not the newest.
    old_image: Option<Arc<Image>>,
}

impl TestGroup {
    fn new() -> Self {
        let mut bench = Self {
            machine: GroupMachine::default(),
            controller: ControllerMachine::default(),
            fixed: Settings::new(),
            last: EntryId::default(),
            term: 0,
            now: 0,
            tokens: 0,
            ids: 0,
            memory: MemoryPressure::Enough,
            loses_entries: false,
            verifications: BTreeMap::new(),
            controller_index: Index::default(),
            images: BTreeMap::new(),
            old_image: None,
        };
        let broker = Registration { node_id: 1, cluster_id: Uuid::from_u128(7), ..Registration::default() };
        bench.control(controller::Request::RegisterBroker(broker));
        bench.elect();
        bench
    }

    fn control(&mut self, request: controller::Request) {
        let (config, cluster) = (TopicConfig::default(), Cluster::default());
        let at = leading(0, self.term, EntryId::default(), &config, &cluster);
        let mut out = Outcome::default();
        self.controller.decide(&at, request, Token(0), &mut out);
        if let Some(Append::Command(bytes)) = out.append {
            self.controller_index = self.controller_index.next();
            self.controller
                .fold(EntryId { index: self.controller_index, term: LeaderEpoch(1) }, Entry::Command(&bytes));
        }
    }

    fn ask(&mut self, act: impl FnOnce(&mut GroupMachine, &LeaderContext<'_>, &mut Outcome<Reply>)) -> (String, bool) {
        let config = TopicConfig::default();
        let cluster = Cluster::new(self.old_image.clone().unwrap_or_else(|| self.controller.view()), 1, &self.fixed);
        let at = LeaderContext { memory: self.memory, ..leading(self.now, self.term, self.last, &config, &cluster) };
        let mut out = Outcome::default();
        act(&mut self.machine, &at, &mut out);
        self.settle(out)
    }

    fn decide(&mut self, request: Request) -> String {
        self.tokens += 1;
        let token = Token(self.tokens);
        let (printed, _) = self.ask(|machine, at, out| machine.decide(at, request, token, out));
        let is_answered = printed.contains(&format!("[{}]", token.0));
        if is_answered { printed } else { format!("{printed}[{}] waits\n", token.0) }
    }

    fn elect(&mut self) -> String {
        self.machine.deposed();
        self.term += 1;
        self.last = EntryId { index: self.last.index.next(), term: LeaderEpoch(self.term) };
        assert_eq!(self.machine.fold(self.last, Entry::Other), None);
        let (printed, _) = self.ask(|machine, at, out| machine.elected(at, out));
        format!("leads in term {}\n{printed}", self.term)
    }

    /// Calls the machine while it is due, like a replica.
    fn tick(&mut self) -> String {
        let mut printed = String::new();
        while self.machine.deadline().is_some_and(|at| at.0 <= self.now) {
            let (more, has_appended) = self.ask(|machine, at, out| machine.expire(at, out));
            printed += &more;
            if !has_appended {
                break;
            }
        }
        printed
    }

    fn settle(&mut self, outcome: Outcome<Reply>) -> (String, bool) {
        if self.loses_entries && outcome.append.is_some() {
            return ("entry lost\n".to_owned(), false);
        }
        let before = self.last.index;
        let mut printed = String::new();
        let has_appended = outcome.append.is_some();
        match outcome.append {
            None => {}
            Some(Append::Command(_)) => panic!("a coordinator appends records"),
            Some(Append::Batch(bytes)) => {
                verify_crc(&bytes).expect("a batch keeps a good CRC");
                let header = BatchHeader::decode(&bytes).expect("decodes");
                if !header.is_transactional() {
                    validate(&bytes).expect("a batch of ours is valid");
                }
                assert_eq!(header.leader_epoch, self.term, "stamped with the term");
                assert_eq!(header.base_offset, self.machine.view().high_watermark.0, "stamped with the next offset");
                self.last = EntryId { index: self.last.index.next(), term: LeaderEpoch(self.term) };
                let view = self.machine.fold(self.last, Entry::Batch(&header, &bytes)).expect("a view");
                assert_eq!(view, self.machine.view());
                self.check_snapshot();
                let what = match (header.is_control(), header.is_transactional()) {
                    (true, _) => "marker".to_owned(),
                    (false, true) => format!("{} pending records", header.count),
                    (false, false) => format!("{} records", header.count),
                };
                writeln!(printed, "#{} {what}", self.last.index.0).expect("prints");
            }
        }
        for (until, effect) in outcome.effects {
            if let Effect::QueuesReplaced(queues) = effect {
                assert_eq!(until, Until::Committed(Wait::NewEntry), "a leader must not load the old queue again");
                writeln!(printed, "replaces {}", share::replaced_text(&queues, &self.controller.view()))
                    .expect("prints");
                continue;
            }
            assert_eq!(until, Until::Appended(Wait::LastFolded), "a verification changes nothing");
            let Effect::Verify(verify) = effect else { panic!("only verifications: {effect:?}") };
            let wish = if verify.adds { "to add this partition" } else { "whether it knows this partition" };
            writeln!(printed, "asks the coordinator of {} {wish}", verify.transactional_id).expect("prints");
            self.verifications.insert(verify.producer, verify.verification);
        }
        for (Token(token), until, reply) in outcome.replies {
            let at = match until {
                Until::Committed(Wait::NewEntry) => before.next(),
                Until::Committed(Wait::LastFolded) => before,
                other => panic!("an answer waits for {other:?}"),
            };
            writeln!(printed, "[{token}] when #{} is committed: {}", at.0, reply_text(&reply, &self.controller.view()))
                .expect("prints");
        }
        (printed, has_appended)
    }

    fn report(&self) -> String {
        let image = self.controller.view();
        let mut printed = String::new();
        for summary in self.machine.summaries(&image) {
            let group = self.machine.report(summary.id, &image, Timestamp(WALL)).expect("the group exists");
            write!(printed, "{} with {} members, used {:?}:", group.id, group.members, summary.last_use)
                .expect("prints");
            for offset in group.offsets {
                write!(printed, " {}-{} at {}", offset.topic, offset.partition, offset.committed).expect("prints");
            }
            printed.push('\n');
        }
        printed
    }

    fn check_snapshot(&self) {
        let loaded = GroupMachine::load(&saved(&self.machine)).expect("a snapshot loads");
        assert_eq!(saved(&loaded), saved(&self.machine));
        assert_eq!(loaded.view(), self.machine.view());
    }

    fn topic_id(&self, name: &str) -> Uuid {
        self.controller.view().topic(name).map_or(Uuid::nil(), |topic| topic.id)
    }

    /// `t:0,1;u:2`, or `-` for none.
    fn partitions(&self, owned: &str) -> Vec<OwnedPartitions> {
        let of_topic = |owned: &str| {
            let (topic, partitions) = owned.split_once(':').expect("topic:partitions");
            let partitions = partitions.split(',').map(|partition| partition.parse().expect("a number"));
            OwnedPartitions { topic_id: self.topic_id(topic), partitions: partitions.collect() }
        };
        owned.split(';').filter(|owned| *owned != "-").map(of_topic).collect()
    }

    fn draw(&mut self) -> Uuid {
        self.ids += 1;
        Uuid::from_u128(self.ids)
    }
}

fn leading<'a>(
    now: u64,
    term: i32,
    folded: EntryId,
    config: &'a TopicConfig,
    cluster: &'a Cluster,
) -> LeaderContext<'a> {
    LeaderContext {
        now: Monotonic(now),
        wall: Timestamp(WALL + i64::try_from(now).expect("soon")),
        dispute_ms: 0,
        epoch: LeaderEpoch(term),
        folded,
        in_sync: 1,
        voters: 1,
        memory: MemoryPressure::Enough,
        config,
        cluster,
    }
}

fn saved(machine: &GroupMachine) -> Vec<u8> {
    let mut bytes = Vec::new();
    machine.save(&mut bytes);
    bytes
}

/// The subscription of a classic consumer: version 1 if it lists owned partitions, else 0.
fn subscription(topics: &str, owned: Option<&str>) -> Bytes {
    let topics: Vec<&str> = topics.split(',').collect();
    let mut bytes = vec![0, u8::from(owned.is_some())];
    put_count(&mut bytes, topics.len());
    topics.iter().for_each(|topic| put_text(&mut bytes, topic));
    bytes.extend([0xff; 4]);
    if let Some(owned) = owned {
        put_partitions(&mut bytes, owned);
    }
    bytes.into()
}

/// An assignment by a classic leader: `t:0,1;u:2`, or `-` for none. User data follows after `!`.
fn embedded_assignment(given: &str) -> Bytes {
    let (given, data) = given.split_once('!').map_or((given, None), |(given, data)| (given, Some(data)));
    let mut bytes = vec![0, 1];
    put_partitions(&mut bytes, given);
    match data {
        None => bytes.extend([0xff; 4]),
        Some(data) => {
            put_count(&mut bytes, data.len());
            bytes.extend(data.as_bytes());
        }
    }
    bytes.into()
}

fn put_count(bytes: &mut Vec<u8>, count: usize) {
    bytes.extend(u32::try_from(count).expect("few").to_be_bytes());
}

fn put_text(bytes: &mut Vec<u8>, text: &str) {
    bytes.extend(u16::try_from(text.len()).expect("short").to_be_bytes());
    bytes.extend(text.as_bytes());
}

fn put_partitions(bytes: &mut Vec<u8>, owned: &str) {
    let topics: Vec<&str> = owned.split(';').filter(|owned| *owned != "-").collect();
    put_count(bytes, topics.len());
    for owned in topics {
        let (topic, partitions) = owned.split_once(':').expect("topic:partitions");
        put_text(bytes, topic);
        let partitions: Vec<i32> = partitions.split(',').map(|one| one.parse().expect("a number")).collect();
        put_count(bytes, partitions.len());
        partitions.iter().for_each(|partition| bytes.extend(partition.to_be_bytes()));
    }
}

/// An assignment as a classic consumer reads it. Other bytes are printed as text.
fn assignment_text(bytes: &[u8]) -> String {
    embedded_text(bytes).unwrap_or_else(|| format!("'{}'", String::from_utf8_lossy(bytes)))
}

fn embedded_text(mut bytes: &[u8]) -> Option<String> {
    let version = bytes.split_off(..2)?;
    if version[0] != 0 || version[1] > 3 {
        return None;
    }
    let count = |bytes: &mut &[u8]| Some(u32::from_be_bytes(*bytes.split_off(..4)?.first_chunk()?));
    let mut all = Vec::new();
    for _ in 0..count(&mut bytes)? {
        let length = u16::from_be_bytes(*bytes.split_off(..2)?.first_chunk()?);
        let topic = std::str::from_utf8(bytes.split_off(..usize::from(length))?).ok()?;
        for _ in 0..count(&mut bytes)? {
            all.push(format!("{topic}-{}", i32::from_be_bytes(*bytes.split_off(..4)?.first_chunk()?)));
        }
    }
    Some(or_nothing(&all.join(" ")).to_owned())
}

fn list(text: Option<&str>) -> Vec<String> {
    text.into_iter().flat_map(|text| text.split(',')).map(str::to_owned).collect()
}

fn text(text: Option<&str>) -> String {
    text.unwrap_or_default().to_owned()
}

/// The producer of a command. Its epoch has this name there.
fn producer(command: &Command<'_>, epoch: &str) -> ProducerIdAndEpoch {
    let epoch = i16::try_from(command.number(epoch).unwrap_or(0)).expect("an epoch");
    ProducerIdAndEpoch { id: command.number("producer").unwrap_or(7), epoch }
}

/// An entry of a coordinator, as in `1.10`: term and index.
fn decision(command: &Command<'_>, name: &str) -> DecisionNumber {
    let (term, index) = command.value(name).and_then(|value| value.split_once('.')).expect("term.index");
    DecisionNumber { term: LeaderEpoch(term.parse().expect("a term")), index: Index(index.parse().expect("an index")) }
}

impl Script for TestGroup {
    /// The first word of a request is the group id.
    fn run(&mut self, command: &Command<'_>) -> String {
        let number = |key, default| command.number(key).unwrap_or(default);
        let int = |key, default| i32::try_from(number(key, default)).expect("an int");
        let count = |key, default| usize::try_from(number(key, default)).expect("a count");
        let group = command.words.first().copied().unwrap_or_default().to_owned();
        let (member_id, group_instance_id) =
            (text(command.value("member")), command.value("instance").map(str::to_owned));
        match command.name {
            "join" => {
                let protocol = |name: String| JoinGroupRequestProtocol {
                    name,
                    metadata: match command.value("metadata") {
                        None if command.has("large") => Bytes::from(vec![0; 1 << 20]),
                        None => subscription(command.value("topics").unwrap_or("t"), command.value("owned")),
                        Some(other) => Bytes::copy_from_slice(other.as_bytes()),
                    },
                };
                let mut protocols = list(Some(command.value("protocols").unwrap_or("range")));
                protocols.extend((1..number("many", 1)).map(|index| format!("protocol-{index}")));
                let request = JoinGroupRequest {
                    group_id: group,
                    session_timeout_ms: int("session", 10_000),
                    rebalance_timeout_ms: int("rebalance", 20_000),
                    member_id,
                    group_instance_id,
                    protocol_type: command.value("type").unwrap_or("consumer").to_owned(),
                    protocols: protocols.into_iter().filter(|name| !name.is_empty()).map(protocol).collect(),
                    reason: None,
                };
                self.decide(Request::Join(Join {
                    request,
                    version: i16::try_from(number("v", 3)).expect("a version"),
                    client_id: "client".to_owned(),
                    client_host: "/host".to_owned(),
                    new_member_id: text(command.value("as")),
                }))
            }
            "sync" => {
                let assignment = |pair: String| {
                    let (member, bytes) = pair.split_once(':').expect("member:bytes");
                    SyncGroupRequestAssignment {
                        member_id: member.to_owned(),
                        assignment: Bytes::copy_from_slice(bytes.as_bytes()),
                    }
                };
                let given = |pair: &str| {
                    let (member, given) = pair.split_once('/').expect("member/partitions");
                    SyncGroupRequestAssignment { member_id: member.to_owned(), assignment: embedded_assignment(given) }
                };
                let given = command.value("give").into_iter().flat_map(|all| all.split('|')).map(given);
                self.decide(Request::Sync(SyncGroupRequest {
                    group_id: group,
                    generation_id: int("gen", 1),
                    member_id,
                    group_instance_id,
                    protocol_type: command.value("type").map(str::to_owned),
                    protocol_name: command.value("protocol").map(str::to_owned),
                    assignments: list(command.value("assign")).into_iter().map(assignment).chain(given).collect(),
                }))
            }
            "heartbeat" => self.decide(Request::Heartbeat(HeartbeatRequest {
                group_id: group,
                generation_id: int("gen", 1),
                member_id,
                group_instance_id,
            })),
            "leave" => {
                let member = |member_id: String| MemberIdentity {
                    member_id,
                    group_instance_id: group_instance_id.clone(),
                    reason: command.value("reason").map(str::to_owned),
                };
                let leaving = if command.has("nobody") { Vec::new() } else { list(Some(&member_id)) };
                let members = leaving.into_iter().map(member).collect();
                self.decide(Request::Leave(LeaveGroupRequest {
                    group_id: group,
                    members,
                    ..LeaveGroupRequest::default()
                }))
            }
            "consumer-heartbeat" => {
                let epoch = int("epoch", 0);
                let is_joining = epoch == 0 && !command.has("bare");
                let topics = command.value("topics").or(if is_joining { Some("t") } else { None });
                let topics = topics.filter(|_| command.value("regex").is_none());
                let owned = command.value("owned").or(if is_joining { Some("-") } else { None });
                let request = ConsumerGroupHeartbeatRequest {
                    group_id: group,
                    member_id,
                    member_epoch: epoch,
                    instance_id: group_instance_id,
                    rack_id: command.value("rack").map(str::to_owned),
                    rebalance_timeout_ms: int("rebalance", if is_joining { 20_000 } else { -1 }),
                    subscribed_topic_names: topics.map(|topics| list(Some(topics).filter(|topics| *topics != "-"))),
                    subscribed_topic_regex: command.value("regex").map(|regex| regex.replace("none", "")),
                    server_assignor: command.value("assignor").map(str::to_owned),
                    topic_partitions: owned.map(|owned| self.partitions(owned)),
                };
                let version = i16::try_from(number("v", 1)).expect("a version");
                let client = (text(command.value("client").or(Some("client"))), "/host".to_owned());
                match ConsumerHeartbeat::new(request, version, client, text(command.value("as"))) {
                    Ok(heartbeat) => self.decide(Request::ConsumerHeartbeat(heartbeat)),
                    Err(rejection) => {
                        format!("at once: {}\n", consumer_heartbeat_text(&rejection, &self.controller.view()))
                    }
                }
            }
            // Members that each subscribe with their own expression.
            "join-with-regexes" => {
                let range = number("from", 0)..number("to", 0);
                let lines =
                    range.map(|index| format!("consumer-heartbeat {group} member=m{index} regex=topic-{index}"));
                lines.map(|line| self.run(&Command::parse(&line))).filter(|printed| !printed.contains(" at ")).collect()
            }
            "describe-consumer" => self.decide(Request::DescribeConsumer(group)),
            "commit" => {
                let name = command.value("topic").unwrap_or("t").to_owned();
                let partition = OffsetCommitRequestPartition {
                    partition_index: int("partition", 0),
                    committed_offset: number("offset", 0),
                    committed_leader_epoch: int("epoch", -1),
                    committed_metadata: Some("m".repeat(count("metadata", 0))),
                    ..OffsetCommitRequestPartition::default()
                };
                let partitions = vec![partition; count("times", 1)];
                let topic_id = self.topic_id(&name);
                let request = OffsetCommitRequest {
                    group_id: group,
                    generation_id_or_member_epoch: int("gen", -1),
                    member_id,
                    group_instance_id,
                    retention_time_ms: number("kept", -1),
                    topics: vec![OffsetCommitRequestTopic { name, topic_id, partitions }],
                };
                let transaction = command.value("in").map(|id| OffsetsTransaction {
                    transactional_id: id.into(),
                    producer: producer(command, "pe"),
                    adds: !command.has("added"),
                });
                let version = i16::try_from(number("v", 8)).expect("a version");
                self.decide(Request::CommitOffsets { request, version, transaction })
            }
            "verified" => {
                let producer = producer(command, "pe");
                let verification = self.verifications.get(&producer).copied().unwrap_or_default();
                let answer = match command.value("began") {
                    Some(_) => Ok(decision(command, "began")),
                    None => Err(ErrorCode::from_number(i16::try_from(number("error", 0)).expect("a code"))),
                };
                self.decide(Request::Verified { producer, verification, answer })
            }
            "write-marker" => self.decide(Request::WriteMarker(WriteMarker {
                ends: producer(command, "ends"),
                epoch: producer(command, "pe").epoch,
                result: if command.has("abort") { Marker::Abort } else { Marker::Commit },
                decision: decision(command, "decision"),
                coordinator_epoch: 1,
            })),
            "offsets" => {
                let topics = command.value("topic").map(|name| {
                    let partition_indexes = vec![int("partition", 0)];
                    vec![OffsetFetchRequestTopics { name: name.to_owned(), partition_indexes, ..Default::default() }]
                });
                let request = OffsetFetchRequestGroup {
                    group_id: group,
                    topics,
                    member_id: command.value("member").map(str::to_owned),
                    member_epoch: int("epoch", -1),
                };
                self.decide(Request::FetchOffsets { request, requires_stable: command.has("stable") })
            }
            "describe" => self.decide(Request::Describe(group)),
            "list" => self.decide(Request::List(ListGroupsRequest {
                states_filter: list(command.value("state")),
                types_filter: list(command.value("type")),
            })),
            "rebalances" => {
                let printed = self.decide(Request::DescribeRebalances(group));
                printed.split_once("is committed: ").expect("an answer").1.to_owned()
            }
            // Runs the rest of the line as a command, and drops its output.
            "quietly" => {
                self.run(&Command::parse(&command.words.join(" ")));
                String::new()
            }
            "report" => self.report(),
            "delete" => self.decide(Request::Delete(group)),
            "delete-offset" => {
                let partition = OffsetDeleteRequestPartition { partition_index: int("partition", 0) };
                let partitions = vec![partition; count("times", 1)];
                let topics = vec![OffsetDeleteRequestTopic { name: text(command.value("topic")), partitions }];
                self.decide(Request::DeleteOffsets(OffsetDeleteRequest { group_id: group, topics }))
            }
            "memory" => {
                self.memory = match command.words[..] {
                    ["short"] => MemoryPressure::Short,
                    ["full"] => MemoryPressure::Full,
                    _ => MemoryPressure::Enough,
                };
                format!("the state has {} bytes\n", self.machine.state_bytes())
            }
            "update-cluster" => self.decide(Request::UpdateCluster),
            "wait" => {
                self.now += u64::try_from(number("ms", 0)).expect("forwards");
                self.tick()
            }
            "lose-entries" => {
                self.loses_entries = group == "on";
                String::new()
            }
            "deadline" => format!("{:?}\n", self.machine.deadline().map(|at| at.0)),
            "elect" => self.elect(),
            "reload" => {
                self.machine = GroupMachine::load(&saved(&self.machine)).expect("loads");
                String::new()
            }
            // The machine sees the cluster at this level of `highwater.version`, until the next `see`.
            "see-level" => {
                let mut image = Image::clone(&self.controller.view());
                let level = i16::try_from(number("level", 0)).expect("a level");
                image.features.insert("highwater.version".to_owned(), level);
                self.old_image = Some(Arc::new(image));
                String::new()
            }
            "create-topic" => {
                let topics = vec![CreatableTopic {
                    name: group,
                    num_partitions: int("partitions", 3),
                    replication_factor: 1,
                    ..CreatableTopic::default()
                }];
                let request = CreateTopicsRequest { topics, ..CreateTopicsRequest::default() };
                let ids = vec![self.draw()];
                self.control(controller::Request::CreateTopics { request, ids, fixed: Arc::default() });
                String::new()
            }
            "delete-topic" => {
                let topics = vec![DeleteTopicState { name: Some(group), ..DeleteTopicState::default() }];
                self.control(controller::Request::DeleteTopics(DeleteTopicsRequest { topics, ..Default::default() }));
                String::new()
            }
            "create-partitions" => {
                let topics =
                    vec![CreatePartitionsTopic { name: group, count: int("partitions", 3), assignments: None }];
                let request = CreatePartitionsRequest { topics, ..CreatePartitionsRequest::default() };
                self.control(controller::Request::CreatePartitions(request));
                String::new()
            }
            "group-config" => {
                let settings = command.words.iter().filter_map(|word| word.split_once('='));
                let config = |(name, value): (&str, &str)| AlterableConfig {
                    name: name.to_owned(),
                    value: Some(value.to_owned()),
                    ..AlterableConfig::default()
                };
                let resource = AlterConfigsResource {
                    resource_type: 32,
                    resource_name: group.clone(),
                    configs: settings.map(config).collect(),
                };
                let request = IncrementalAlterConfigsRequest { resources: vec![resource], validate_only: false };
                self.control(controller::Request::IncrementalAlterConfigs(request, Arc::new(self.fixed.clone())));
                String::new()
            }
            "config" => {
                let settings = command.words.iter().filter_map(|word| word.split_once('='));
                self.fixed.extend(settings.map(|(name, value)| (name.to_owned(), value.to_owned())));
                String::new()
            }
            _ => self.run_share(command),
        }
    }
}

fn code(number: i16) -> ErrorCode {
    ErrorCode::from_number(number)
}

fn reply_text(reply: &Reply, image: &Image) -> String {
    match reply {
        Reply::ConsumerHeartbeat(answer) => consumer_heartbeat_text(answer, image),
        Reply::DescribeConsumer(group) => consumer_group_text(group),
        Reply::Join(joined) if joined.error_code == 0 => joined_text(joined),
        Reply::Join(rejected) => format!("{:?} for '{}'", code(rejected.error_code), rejected.member_id),
        Reply::Sync(synced) if synced.error_code == 0 => {
            format!("assigned {}", assignment_text(&synced.assignment))
        }
        Reply::Sync(rejected) => format!("{:?}", code(rejected.error_code)),
        Reply::Heartbeat(answer) => format!("{:?}", code(answer.error_code)),
        Reply::Leave(answer) => {
            let member = |member: &highwater_protocol::message::leave_group_response::MemberResponse| {
                format!("'{}' {:?}", member.member_id, code(member.error_code))
            };
            answer.members.iter().map(member).collect::<Vec<_>>().join(", ")
        }
        Reply::CommitOffsets(answer) => {
            let all = answer.topics.iter().flat_map(|topic| {
                topic
                    .partitions
                    .iter()
                    .map(move |one| format!("{}-{} {:?}", topic.name, one.partition_index, code(one.error_code)))
            });
            let mut all: Vec<String> = all.collect();
            all.dedup();
            all.join(", ")
        }
        Reply::FetchOffsets(answer) if answer.error_code != 0 => format!("{:?}", code(answer.error_code)),
        Reply::FetchOffsets(answer) => {
            let all = answer.topics.iter().flat_map(|topic| {
                topic.partitions.iter().map(move |one| {
                    let (index, offset, epoch) =
                        (one.partition_index, one.committed_offset, one.committed_leader_epoch);
                    match code(one.error_code) {
                        ErrorCode::None => format!("{}-{index} at {offset} epoch {epoch}", topic.name),
                        other => format!("{}-{index} {other:?}", topic.name),
                    }
                })
            });
            let all = all.collect::<Vec<_>>().join(", ");
            if all.is_empty() { "no offsets".to_owned() } else { all }
        }
        Reply::Noted | Reply::MarkerWritten => "done".to_owned(),
        Reply::Describe(group) if group.error_code != 0 => format!("{:?}", code(group.error_code)),
        Reply::Describe(group) => {
            let member = |member: &highwater_protocol::message::describe_groups_response::DescribedGroupMember| {
                let instance = member.group_instance_id.as_deref().map(|id| format!(" ({id})")).unwrap_or_default();
                format!("{}{instance} has {}", member.member_id, assignment_text(&member.member_assignment))
            };
            let members: Vec<String> = group.members.iter().map(member).collect();
            format!("{} {}/{}: {}", group.group_state, group.protocol_type, group.protocol_data, members.join(", "))
        }
        Reply::List(groups) if groups.is_empty() => "no groups".to_owned(),
        Reply::List(groups) => {
            let group = |group: &highwater_protocol::message::list_groups_response::ListedGroup| {
                format!("{} {} {} {}", group.group_id, group.group_state, group.group_type, group.protocol_type)
            };
            groups.iter().map(group).collect::<Vec<_>>().join(", ")
        }
        Reply::Delete(code) => format!("{code:?}"),
        Reply::DeleteOffsets(answer) if answer.error_code != 0 => format!("{:?}", code(answer.error_code)),
        Reply::DeleteOffsets(answer) => {
            let all = answer.topics.iter().flat_map(|topic| {
                topic
                    .partitions
                    .iter()
                    .map(move |one| format!("{}-{} {:?}", topic.name, one.partition_index, code(one.error_code)))
            });
            all.collect::<Vec<_>>().join(", ")
        }
        Reply::ShareHeartbeat(_)
        | Reply::DescribeShare(_)
        | Reply::QueuesStored(_)
        | Reply::DescribeQueues(_)
        | Reply::DescribeFailures(_)
        | Reply::DescribeOrigins(_)
        | Reply::ResetQueues(_)
        | Reply::DeleteQueues(_) => share::reply_text(reply, image),
        Reply::DescribeRebalances(history) => rebalances::history_text(history),
        Reply::BackedUp(groups) => format!("{groups:?}"),
        Reply::Restored(restored) => format!("{restored:?}"),
        Reply::ClusterUpdated => "cluster updated".to_owned(),
    }
}

fn consumer_heartbeat_text(answer: &ConsumerGroupHeartbeatResponse, image: &Image) -> String {
    if answer.error_code != 0 {
        return format!("{:?}: {}", code(answer.error_code), answer.error_message.as_deref().unwrap_or("no reason"));
    }
    let name = |id: &Uuid| image.topic_by_id(*id).map_or("a deleted topic".to_owned(), |topic| topic.name.clone());
    let assigned = answer.assignment.as_ref().map(|assignment| {
        let of_topic = |topic: &TopicPartitions| listed(&name(&topic.topic_id), &topic.partitions);
        let mut all: Vec<String> = assignment.topic_partitions.iter().map(of_topic).collect();
        all.sort();
        format!(", has {}", or_nothing(&all.join(" ")))
    });
    let (id, epoch) = (answer.member_id.as_deref().unwrap_or("no member"), answer.member_epoch);
    format!("{id} at {epoch}{}, next heartbeat in {} ms", assigned.unwrap_or_default(), answer.heartbeat_interval_ms)
}

fn listed(topic: &str, partitions: &[i32]) -> String {
    partitions.iter().map(|partition| format!("{topic}-{partition}")).collect::<Vec<_>>().join(" ")
}

fn or_nothing(text: &str) -> &str {
    if text.is_empty() { "nothing" } else { text }
}

fn consumer_group_text(group: &DescribedConsumerGroup) -> String {
    if group.error_code != 0 {
        let message = group.error_message.as_deref().unwrap_or("no reason");
        return format!("{:?}: {message}", code(group.error_code));
    }
    let all = |assignment: &consumer_group_describe_response::Assignment| {
        let topics = assignment.topic_partitions.iter().map(|topic| listed(&topic.topic_name, &topic.partitions));
        let mut topics: Vec<String> = topics.collect();
        topics.sort();
        or_nothing(&topics.join(" ")).to_owned()
    };
    let member = |member: &consumer_group_describe_response::Member| {
        let instance = member.instance_id.as_deref().map(|id| format!(" ({id})")).unwrap_or_default();
        let regex = member.subscribed_topic_regex.as_deref().filter(|regex| !regex.is_empty());
        let regex = regex.map(|regex| format!(" and {regex}")).unwrap_or_default();
        let kind = if member.member_type == 0 { "classic " } else { "" };
        format!(
            "\n  {kind}{}{instance} at {} subscribes to {}{regex}: has {}, target {}",
            member.member_id,
            member.member_epoch,
            or_nothing(&member.subscribed_topic_names.join(" ")),
            all(&member.assignment),
            all(&member.target_assignment)
        )
    };
    let members: String = group.members.iter().map(member).collect();
    format!(
        "{} in epoch {}, target epoch {}, assignor {}{members}",
        group.group_state, group.group_epoch, group.assignment_epoch, group.assignor_name
    )
}

fn joined_text(joined: &JoinGroupResponse) -> String {
    let members: Vec<&str> = joined.members.iter().map(|member| member.member_id.as_str()).collect();
    format!(
        "{} in generation {} with {}, leader {}{}{}",
        joined.member_id,
        joined.generation_id,
        joined.protocol_name.as_deref().unwrap_or("no protocol"),
        joined.leader,
        if members.is_empty() { String::new() } else { format!(", members {}", members.join(" ")) },
        if joined.skip_assignment { ", skips the assignment" } else { "" },
    )
}

#[test]
fn transcripts() {
    transcript::check("group", TestGroup::new);
}

/// Each offset contains the group id, which may have 32 KiB. So those of many added partitions need several entries.
#[test]
fn the_offsets_of_added_partitions_fit_into_batches() {
    let mut bench = TestGroup::new();
    let group = "g".repeat(32_000);
    let mut run = |line: &str| bench.run(&Command::parse(line));
    run("create-topic t partitions=1");
    run(&format!("consumer-heartbeat {group} member=a"));
    run("create-partitions t partitions=71");

    assert!(run("update-cluster").starts_with("#3 32 records\n"));
    assert!(run(&format!("offsets {group} topic=t partition=70")).ends_with("CoordinatorLoadInProgress\n"));
    assert_eq!(run("wait ms=0"), "#4 32 records\n#5 9 records\n");
    assert_eq!(run(&format!("offsets {group}")).matches(" at 0 ").count(), 70);
}

/// Each tombstone contains the group id, which may have 32 KiB. A small request that named one offset repeatedly, or a
/// whole group, wrote an entry that was too large for followers.
#[test]
fn a_deletion_fits_into_a_batch() {
    let mut bench = TestGroup::new();
    let group = "g".repeat(32_000);
    let mut run = |line: &str| bench.run(&Command::parse(line));
    for partition in 0..40 {
        assert!(run(&format!("commit {group} partition={partition}")).ends_with("None\n"));
    }
    let refused = "[41] when #41 is committed: MessageTooLarge\n";
    assert_eq!(run(&format!("delete-offset {group} topic=t times=40")), refused);
    assert_eq!(run(&format!("delete {group}")), refused.replace("[41]", "[42]"));
    assert!(run(&format!("delete-offset {group} topic=t times=30")).starts_with("#42 30 records\n"));
}
