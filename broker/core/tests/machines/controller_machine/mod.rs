//! The controller machine: transcripts, and properties of its snapshots and replicas.

mod acl_model;
mod capacity;
mod cost;
mod golden;
mod hosts;
mod mirrors;
mod operations;
mod parse;
mod print;
mod properties;
mod registry;
mod security;
mod subscriptions;

use std::fmt::Write as _;
use std::sync::Arc;

use bytes::Bytes;
use highwater_core::cluster::Cluster;
use highwater_core::config::Settings;
use highwater_core::config::topic::TopicConfig;
use highwater_core::controller::image::{Image, Listener, LogEnd, ResourceType};
use highwater_core::controller::registration::Registration;
use highwater_core::controller::{ControllerMachine, Request, forward, reassignment};
use highwater_core::machine::{Append, Entry, LeaderContext, Machine, Outcome, Token, Until, Wait};
use highwater_core::memory::MemoryPressure;
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch, Monotonic, Timestamp};
use highwater_protocol::message::create_topics_request::CreatableTopic;
use highwater_protocol::message::delete_topics_request::DeleteTopicState;
use highwater_protocol::message::list_partition_reassignments_request::ListPartitionReassignmentsTopics;
use highwater_protocol::message::{
    AlterConfigsRequest, AlterPartitionReassignmentsRequest, CreatePartitionsRequest, CreateTopicsRequest,
    DeleteTopicsRequest, IncrementalAlterConfigsRequest, ListPartitionReassignmentsRequest, UnregisterBrokerRequest,
    UpdateFeaturesRequest,
};
use uuid::Uuid;

use parse::{changed, creatable, finalized, growing, raft_id, reassigned, replaced, supported};
use print::{reassignments_text, replicas_text, reply_text};

use crate::transcript::{self, Command, Script};

struct TestController {
    machine: ControllerMachine,
    log: Vec<Bytes>,
    fixed: Arc<Settings>,
    next_id: u128,
    /// Whether each decision is followed by a snapshot, which must contain the whole image.
    checks_snapshots: bool,
}

impl TestController {
    fn new() -> Self {
        Self {
            machine: ControllerMachine::default(),
            log: Vec::new(),
            fixed: Arc::default(),
            next_id: 0,
            checks_snapshots: true,
        }
    }

    /// Returns a controller with one broker, for large images.
    fn large() -> Self {
        let mut bench = Self { checks_snapshots: false, ..Self::new() };
        bench.run(&Command::parse("register 1"));
        bench
    }

    /// Sends one request with a part for each number, which replaces `#`.
    fn run_for_each(&mut self, command: &str, part: &str, numbers: std::ops::Range<usize>) -> String {
        let parts: Vec<String> = numbers.map(|number| part.replace('#', &number.to_string())).collect();
        self.run(&Command::parse(&format!("{command} {}", parts.join(" + "))))
    }

    fn image(&self) -> Arc<Image> {
        self.machine.view()
    }

    fn last(&self) -> EntryId {
        EntryId { index: Index(u64::try_from(self.log.len()).expect("few")), term: LeaderEpoch(1) }
    }

    /// Decides a request, folds the new entry, and prints the reply.
    fn decide(&mut self, request: Request) -> String {
        let config = TopicConfig::default();
        let at = LeaderContext {
            now: Monotonic(0),
            wall: Timestamp(0),
            dispute_ms: 0,
            epoch: LeaderEpoch(1),
            folded: self.last(),
            in_sync: 1,
            voters: 1,
            memory: MemoryPressure::Enough,
            config: &config,
            cluster: &Cluster::default(),
        };
        let mut outcome = Outcome::default();
        self.machine.decide(&at, request, Token(3), &mut outcome);
        let changes = outcome.append.is_some();
        if let Some(append) = outcome.append {
            let Append::Command(bytes) = append else { panic!("the controller appends commands") };
            self.log.push(bytes.clone());
            let view = self.machine.fold(self.last(), Entry::Command(&bytes)).expect("a command yields an image");
            assert_eq!(view, self.machine.view());
        }
        if self.checks_snapshots {
            let loaded = ControllerMachine::load(&saved(&self.machine)).expect("a snapshot loads");
            assert_eq!(loaded.view(), self.machine.view(), "a snapshot is the image");
            assert_eq!(saved(&loaded), saved(&self.machine));
        }
        let mut out = String::new();
        for (token, until, reply) in outcome.replies {
            assert_eq!(token, Token(3));
            let wait = if changes { Wait::NewEntry } else { Wait::LastFolded };
            assert_eq!(until, Until::Committed(wait), "every answer of the controller waits for commit");
            let passed_on = forward::decode_reply(&forward::encode_reply(&reply));
            assert_eq!(passed_on.as_ref(), Ok(&reply), "every answer travels, however long what was asked");
            out += &reply_text(&reply);
        }
        out
    }

    fn draw(&mut self) -> Uuid {
        self.next_id += 1;
        Uuid::from_u128(self.next_id)
    }

    fn create(&mut self, validate_only: bool, parts: &[Command<'_>]) -> String {
        let topics: Vec<CreatableTopic> = parts.iter().map(creatable).collect();
        let ids = topics.iter().map(|_| self.draw()).collect();
        let request = CreateTopicsRequest { topics, timeout_ms: 0, validate_only };
        let fixed = Arc::clone(&self.fixed);
        self.decide(Request::CreateTopics { request, ids, fixed })
    }

    fn image_text(&self) -> String {
        let image = self.image();
        let mut out = String::new();
        for broker in image.brokers.values() {
            let listeners: Vec<String> =
                broker.listeners.iter().map(|one| format!("{}://{}:{}", one.name, one.host, one.port)).collect();
            let rack = broker.rack.as_deref().unwrap_or("-");
            let directory = broker.directory_id.as_u128();
            let fenced = if broker.is_fenced { " fenced" } else { "" };
            writeln!(
                out,
                "broker {} directory {directory} rack {rack} {}{fenced}",
                broker.node_id,
                listeners.join(" ")
            )
            .expect("prints");
        }
        for topic in image.topics() {
            let name = if topic.name.len() > 40 { format!("<{} bytes>", topic.name.len()) } else { topic.name.clone() };
            write!(out, "topic {name} id {}:", topic.id.as_u128()).expect("prints");
            for partition in &topic.partitions {
                write!(out, " {}={}", partition.index, replicas_text(partition)).expect("prints");
            }
            out.push('\n');
        }
        for kind in [ResourceType::Topic, ResourceType::Broker, ResourceType::ClientMetrics, ResourceType::Group] {
            for name in image.configured_resources(kind) {
                let settings: Vec<String> =
                    image.settings(kind, name).iter().map(|(name, value)| format!("{name}={value}")).collect();
                writeln!(out, "{kind:?} {name:?}: {}", settings.join(" ")).expect("prints");
            }
        }
        out
    }
}

impl Script for TestController {
    /// Topics or resources of the same request are separated by ` + `.
    fn run(&mut self, command: &Command<'_>) -> String {
        let words: Vec<&str> = command.words.iter().copied().filter(|word| *word != "validate-only").collect();
        let validate_only = command.has("validate-only");
        let parts: Vec<Command<'_>> = words
            .split(|word| *word == "+")
            .map(|part| Command {
                name: part.first().copied().unwrap_or_default(),
                words: part.iter().skip(1).copied().collect(),
            })
            .collect();
        match command.name {
            "register" => {
                let node_id = parts[0].name.parse().expect("an id");
                // An empty data directory belongs to no cluster yet.
                let image = self.image();
                let is_new = image.controllers.as_ref().is_some_and(|group| !group.has_replica_on(node_id));
                let cluster = if is_new || command.value("directory").is_some() { 0 } else { 77 };
                let registration = Registration {
                    node_id,
                    incarnation: 1,
                    directory_id: Uuid::from_u128(
                        u128::try_from(command.number("directory").unwrap_or(i64::from(node_id))).expect("an id"),
                    ),
                    cluster_id: Uuid::from_u128(
                        u128::try_from(command.number("cluster").unwrap_or(cluster)).expect("an id"),
                    ),
                    rack: command.value("rack").map(str::to_owned),
                    listeners: vec![Listener { name: "PLAIN".to_owned(), host: format!("host{node_id}"), port: 9092 }],
                    peer_address: format!("host{node_id}:9093"),
                    supported: supported(&parts[0]),
                    given_up: command.value("given-up").map_or(0, raft_id),
                    founders: command.value("founders").unwrap_or("1/1,2/1,3/1").split(',').map(raft_id).collect(),
                };
                self.decide(Request::RegisterBroker(registration))
            }
            "fence" => {
                let node_id = parts[0].name.parse().expect("an id");
                let known = self.image().brokers.get(&node_id).map(|broker| broker.directory_id);
                let named = command.number("directory").map(|id| Uuid::from_u128(u128::try_from(id).expect("an id")));
                self.decide(Request::Fence { node_id, directory_id: named.or(known).unwrap_or_default() })
            }
            // By default, the voters are the assigned replicas.
            "report-voters" => {
                let image = self.image();
                let topic_id = image.topic(parts[0].name).map_or(Uuid::nil(), |topic| topic.id);
                let partition = i32::try_from(command.number("partition").unwrap_or(0)).expect("a partition");
                let all = || {
                    image.partition(topic_id, partition).map(|one| one.replicas.iter().map(|it| it.raft_id).collect())
                };
                let named = command.value("voters").map(|voters| voters.split(',').map(raft_id).collect());
                let voters = named.or_else(all).unwrap_or_default();
                self.decide(Request::MembershipReported { topic_id, partition, voters })
            }
            "replace-replica" => {
                let topic_id = self.image().topic(parts[0].name).map_or(Uuid::nil(), |topic| topic.id);
                let raft_id = raft_id(command.value("replica").expect("a replica"));
                self.decide(Request::ReplaceReplica { topic_id, partition: 0, raft_id })
            }
            // `withdraw TOPIC replica=NODE/NUMBER last=TERM/INDEX`. The known term is that of the last entry, unless
            // `term=` is given.
            "withdraw" => {
                let topic_id = self.image().topic(parts[0].name).map_or(Uuid::nil(), |topic| topic.id);
                let raft_id = raft_id(command.value("replica").expect("a replica"));
                let (term, index) = command.value("last").and_then(|last| last.split_once('/')).expect("TERM/INDEX");
                let last = EntryId {
                    index: Index(index.parse().expect("an index")),
                    term: LeaderEpoch(term.parse().expect("a term")),
                };
                let known_term = command.value("term").unwrap_or(term).parse().expect("a term");
                let end = LogEnd { raft_id, known_term, last };
                self.decide(Request::WithdrawReplica { topic_id, partition: 0, end })
            }
            "recover" => {
                let topic_id = self.image().topic(parts[0].name).map_or(Uuid::nil(), |topic| topic.id);
                let raft_id = raft_id(command.value("replica").expect("a replica"));
                if command.has("empty") {
                    return self.decide(Request::RecoverEmpty { topic_id, partition: 0, raft_id });
                }
                self.decide(Request::RecoverPartition { topic_id, partition: 0, raft_id })
            }
            "offsets-topic" => {
                let (id, fixed) = (self.draw(), Arc::clone(&self.fixed));
                self.decide(Request::CreateOffsetsTopic { id, fixed })
            }
            "reassign" => {
                let topics = parts.iter().map(reassigned).collect();
                let allow_replication_factor_change = !command.has("same-size");
                let request =
                    AlterPartitionReassignmentsRequest { topics, allow_replication_factor_change, timeout_ms: 0 };
                self.decide(Request::AlterPartitionReassignments(request))
            }
            "reassignments" => {
                let listed = |part: &Command<'_>| ListPartitionReassignmentsTopics {
                    name: part.name.to_owned(),
                    partition_indexes: part.words.iter().map(|index| index.parse().expect("a partition")).collect(),
                };
                let topics = (!words.is_empty()).then(|| parts.iter().map(listed).collect());
                let request = ListPartitionReassignmentsRequest { topics, timeout_ms: 0 };
                reassignments_text(&reassignment::list(&self.image(), &request))
            }
            "unregister" => {
                let broker_id = parts[0].name.parse().expect("an id");
                self.decide(Request::UnregisterBroker(UnregisterBrokerRequest { broker_id }))
            }
            "finalize" => {
                let feature_updates = parts.iter().map(finalized).collect();
                self.decide(Request::UpdateFeatures(UpdateFeaturesRequest {
                    feature_updates,
                    validate_only,
                    timeout_ms: 0,
                }))
            }
            "features" => {
                let image = self.image();
                let levels: Vec<String> =
                    image.features.iter().map(|(name, level)| format!("{name}={level}")).collect();
                format!("epoch {}: {}\n", image.features_epoch, levels.join(" "))
            }
            "controllers" => {
                format!("{}\n", self.image().controllers.as_ref().map_or("none".to_owned(), replicas_text))
            }
            "fixed" => {
                let setting =
                    |word: &&str| word.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned()));
                self.fixed = Arc::new(words.iter().filter_map(setting).collect());
                String::new()
            }
            "create" => self.create(validate_only, &parts),
            "delete" => {
                let mut request = DeleteTopicsRequest::default();
                for part in &parts {
                    let id = part.number("id").map(|id| Uuid::from_u128(u128::try_from(id).expect("an id")));
                    let name = (part.name != "-").then(|| part.name.to_owned());
                    match name {
                        Some(name) if part.has("old") => request.topic_names.push(name),
                        name => request.topics.push(DeleteTopicState { name, topic_id: id.unwrap_or_default() }),
                    }
                }
                self.decide(Request::DeleteTopics(request))
            }
            "create-partitions" => {
                let topics = parts.iter().map(growing).collect();
                self.decide(Request::CreatePartitions(CreatePartitionsRequest { topics, timeout_ms: 0, validate_only }))
            }
            "alter" => {
                let resources = parts.iter().map(replaced).collect();
                self.decide(Request::AlterConfigs(
                    AlterConfigsRequest { resources, validate_only },
                    Arc::clone(&self.fixed),
                ))
            }
            "incremental-alter" => {
                let resources = parts.iter().map(changed).collect();
                let request = IncrementalAlterConfigsRequest { resources, validate_only };
                self.decide(Request::IncrementalAlterConfigs(request, Arc::clone(&self.fixed)))
            }
            "producer-ids" => self.decide(Request::AllocateProducerIds),
            "image" => self.image_text(),
            "cluster" => format!("cluster {}\n", self.image().cluster_id.as_u128()),
            "entries" => format!("{} entries\n", self.log.len()),
            "reload" => {
                self.machine = ControllerMachine::load(&saved(&self.machine)).expect("loads");
                String::new()
            }
            other => operations::run(self, command)
                .or_else(|| security::run(self, command, &parts))
                .or_else(|| subscriptions::run(self, command, &parts))
                .or_else(|| mirrors::run(self, command, &parts))
                .unwrap_or_else(|| panic!("no command {other}")),
        }
    }
}

fn saved(machine: &ControllerMachine) -> Vec<u8> {
    let mut bytes = Vec::new();
    machine.save(&mut bytes);
    bytes
}

#[test]
fn transcripts() {
    transcript::check("controller", TestController::new);
}
