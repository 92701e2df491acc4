//! What clients may do with ACLs on: every served key without rights, with exactly its rights, and with all but these.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr};
use std::time::{Duration, Instant};

use highwater_protocol::acl::{Acl, Operation, Permission, ResourceType};
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::consumer_group_heartbeat_request::TopicPartitions;
use highwater_protocol::message::delete_topics_request::DeleteTopicState;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::metadata_request::MetadataRequestTopic;
use highwater_protocol::message::*;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::calls;
use highwater_tests::http::get;
use highwater_tests::node::TestNode;
use highwater_tests::process::pause;
use highwater_tests::rights::{
    ANONYMOUS, Ask, Granted, Place, Question, allow, commit, creation, everything, questions,
};
use highwater_tests::wire::Wire;
use uuid::Uuid;

const ADMINISTRATOR: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
/// Keys of the login, which come before all rights.
const LOGIN: [ApiKey; 2] = [ApiKey::SaslHandshake, ApiKey::SaslAuthenticate];

/// A node with ACLs on. Only clients from 127.0.0.1 may do everything.
struct AclNode {
    node: TestNode,
    administrator: Wire,
}

impl AclNode {
    fn start() -> Self {
        let settings = &[
            ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
            ("allow.everyone.if.no.acl.found", "true"),
        ];
        let node = TestNode::start(settings);
        let administrator = node.connect();
        let mut guarded = Self { node, administrator };
        guarded.create(&everything(ADMINISTRATOR));
        guarded
    }

    fn create(&mut self, rules: &[Acl]) {
        let created = self.administrator.call(&creation(rules), 3).expect("answers");
        assert!(created.results.iter().all(|result| result.error_code == 0), "{created:?}");
    }

    /// Connects as the client with this address.
    fn client(&self, host: IpAddr) -> Wire {
        Wire::connect_from(host, self.node.process.kafka()).expect("connects")
    }

    /// Returns what a change would show in.
    fn state(&mut self) -> String {
        let mut topics = calls::metadata(&mut self.administrator, None).expect("answers");
        topics.sort_by(|a, b| a.name.cmp(&b.name));
        let groups = self.administrator.call(&ListGroupsRequest::default(), 4).expect("answers");
        let ends: Vec<_> = topics
            .iter()
            .filter_map(|topic| topic.name.as_deref())
            .map(|name| calls::list_offset(&mut self.administrator, name, 0, -1).expect("answers").offset)
            .collect();
        format!("{topics:?} {groups:?} {ends:?}")
    }
}

/// Sends questions in their newest version, and collects all error codes of the responses.
struct Client {
    wire: Wire,
    version: i16,
    codes: BTreeSet<i16>,
}

impl Ask for Client {
    fn ask<R: Request>(&mut self, request: &R) {
        let response = format!("{:?}", self.wire.call(request, self.version).expect("answers"));
        // A client may create a topic and not see its settings.
        let response = response.replace("topic_config_error_code: ", "");
        let codes = response.split("error_code: ").skip(1);
        let code = |text: &str| {
            text.split(|letter: char| !letter.is_ascii_digit() && letter != '-').next()?.parse::<i16>().ok()
        };
        self.codes.extend(codes.filter_map(code));
    }
}

/// Sends questions, and keeps the text of the responses.
struct Answers {
    wire: Wire,
    version: i16,
    all: Vec<String>,
}

impl Ask for Answers {
    fn ask<R: Request>(&mut self, request: &R) {
        self.all.push(format!("{:?}", self.wire.call(request, self.version).expect("answers")));
    }
}

fn is_denial(code: i16) -> bool {
    matches!(
        ErrorCode::from_number(code),
        ErrorCode::TopicAuthorizationFailed
            | ErrorCode::GroupAuthorizationFailed
            | ErrorCode::ClusterAuthorizationFailed
            | ErrorCode::TransactionalIdAuthorizationFailed
    )
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn every_key_needs_its_rights_and_no_others() {
    let mut guarded = AclNode::start();
    let served = guarded.administrator.call(&ApiVersionsRequest::default(), 0).expect("answers").api_keys;
    let served: BTreeSet<i16> = served.iter().map(|key| key.api_key).collect();
    let is_served = |question: &Question<Client>| served.contains(&question.key.number());
    let all: Vec<Question<Client>> = questions().into_iter().filter(is_served).collect();
    let asked = all.iter().map(|question| question.key).chain(LOGIN).map(ApiKey::number).collect();
    assert!(served.is_subset(&asked), "these have no question: {:?}", served.difference(&asked));

    calls::create_topic(&mut guarded.administrator, "own-topic", 1, &[]).expect("answers").expect("creates");
    let topic_id = calls::metadata(&mut guarded.administrator, Some(&["own-topic"])).expect("answers")[0].topic_id;
    let place = |version| Place { version, topic: "own-topic".to_owned(), topic_id, group: "own-group".to_owned() };
    let mut administrator = Client { wire: guarded.client(ADMINISTRATOR), version: 4, codes: BTreeSet::new() };
    (all.iter().find(|question| question.key == ApiKey::FindCoordinator).expect("it is served").ask)(
        &mut administrator,
        &place(4),
    );
    let committed = administrator.wire.call(&commit(&place(9)), 9).expect("answers");
    assert_eq!(committed.topics[0].partitions[0].error_code, 0, "the group exists");
    // A share group that does not exist has no answer for single topics.
    let reset = all.iter().find(|question| question.key == ApiKey::AlterShareGroupOffsets).expect("it is served");
    administrator.version = 0;
    (reset.ask)(&mut administrator, &place(0));

    let asks = |question: &Question<Client>| question.clients().collect::<Vec<_>>();
    let clients: Vec<(&Question<Client>, Granted, IpAddr)> = (1..)
        .zip(&all)
        .flat_map(|(number, question)| {
            let host = move |client| IpAddr::V4(Ipv4Addr::new(127, 1, number, client));
            (1..).zip(asks(question)).map(move |(client, granted)| (question, granted, host(client)))
        })
        .collect();
    let rules: Vec<Acl> =
        clients.iter().flat_map(|(question, granted, host)| question.rules(*granted, *host, "own-")).collect();
    guarded.create(&rules);
    let address = guarded.node.process.kafka();
    let ask = |question: &Question<Client>, granted, host| {
        let (_, version) = question.key.versions();
        let wire = Wire::connect_from(host, address).expect("connects");
        let mut client = Client { wire, version, codes: BTreeSet::new() };
        (question.ask)(&mut client, &place(version));
        let denials: Vec<i16> = client.codes.into_iter().filter(|code| is_denial(*code)).collect();
        let expected: Vec<i16> = question.denial(granted).into_iter().map(ErrorCode::number).collect();
        assert_eq!(
            denials,
            expected,
            "{} {} with {granted:?} as {ANONYMOUS} from {host}",
            question.key.name(),
            question.about
        );
    };
    let (allowed, denied): (Vec<_>, Vec<_>) =
        clients.into_iter().partition(|(question, granted, _)| question.denial(*granted).is_none());
    let before = guarded.state();
    denied.into_iter().for_each(|(question, granted, host)| ask(question, granted, host));
    assert_eq!(guarded.state(), before, "a denied request changes nothing");
    allowed.into_iter().for_each(|(question, granted, host)| ask(question, granted, host));
}

/// An address whose client has these rights on resources whose names begin with the text.
fn client_with(guarded: &mut AclNode, last: u8, rights: &[(Operation, ResourceType, &str)]) -> IpAddr {
    let host = IpAddr::V4(Ipv4Addr::new(127, 2, 0, last));
    let rules: Vec<Acl> = rights.iter().map(|(operation, kind, name)| allow(*operation, *kind, name, host)).collect();
    guarded.create(&rules);
    host
}

/// A name that does not exist gets the same answers as one that does, in every request that names topics.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn names_are_hidden_from_clients_that_may_not_see_them() {
    let mut guarded = AclNode::start();
    let (there, absent) = ("own-topic", "own-other");
    calls::create_topic(&mut guarded.administrator, there, 1, &[]).expect("answers").expect("creates");
    let id = calls::metadata(&mut guarded.administrator, Some(&[there])).expect("answers")[0].topic_id;
    let host = client_with(&mut guarded, 1, &[]);
    let all_groups = allow(Operation::All, ResourceType::Group, "own-", host);
    guarded.create(&[all_groups]);
    let mut wire = guarded.client(host);
    for question in questions::<Answers>()
        .iter()
        .filter(|question| question.needs.iter().any(|(_, code)| *code == ErrorCode::TopicAuthorizationFailed))
    {
        let (_, newest) = question.key.versions();
        // From the next one on, topics have ids.
        let version = match question.key {
            ApiKey::Produce | ApiKey::Fetch => 12,
            ApiKey::OffsetCommit | ApiKey::OffsetFetch => 9,
            ApiKey::TxnOffsetCommit => 5,
            _ => newest,
        };
        let ask = |wire, topic: &str| {
            let mut answers = Answers { wire, version, all: Vec::new() };
            let (topic, group) = (topic.to_owned(), "own-group".to_owned());
            (question.ask)(&mut answers, &Place { version, topic_id: Uuid::nil(), topic, group });
            (answers.wire, answers.all.join(" "))
        };
        let (same, about_absent) = ask(wire, absent);
        let (same, about_there) = ask(same, there);
        wire = same;
        assert_eq!(about_there, about_absent.replace(absent, there), "{}", question.key.name());
    }

    assert!(calls::metadata(&mut wire, None).expect("answers").is_empty(), "all topics");
    let by_id = MetadataRequestTopic { topic_id: id, name: None };
    let request = MetadataRequest { topics: Some(vec![by_id]), ..MetadataRequest::default() };
    let found = wire.call(&request, 12).expect("answers").topics.remove(0);
    assert_eq!((ErrorCode::from_number(found.error_code), found.name), (ErrorCode::TopicAuthorizationFailed, None));
    let by_id = DeleteTopicState { topic_id: id, name: None };
    let request = DeleteTopicsRequest { topics: vec![by_id], timeout_ms: 5000, ..DeleteTopicsRequest::default() };
    let found = wire.call(&request, 6).expect("answers").responses.remove(0);
    assert_eq!((ErrorCode::from_number(found.error_code), found.name), (ErrorCode::TopicAuthorizationFailed, None));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn lists_and_operations_show_what_the_client_may_do() {
    let mut guarded = AclNode::start();
    for name in ["own-a", "own-b", "other"] {
        calls::create_topic(&mut guarded.administrator, name, 1, &[]).expect("answers").expect("creates");
    }
    let rights = [(Operation::Read, ResourceType::Topic, "own-"), (Operation::Delete, ResourceType::Topic, "own-b")];
    let host = client_with(&mut guarded, 1, &rights);
    let request = MetadataRequest { topics: None, include_topic_authorized_operations: true, ..Default::default() };
    let shown = |answer: MetadataResponse| -> Vec<(Option<String>, i32)> {
        answer.topics.into_iter().map(|topic| (topic.name, topic.topic_authorized_operations)).collect()
    };
    let (read, delete, describe) = (1 << 3, 1 << 6, 1 << 8);
    let name = |name: &str| Some(name.to_owned());
    let mut wire = guarded.client(host);
    let expected = vec![(name("own-a"), read | describe), (name("own-b"), read | delete | describe)];
    assert_eq!(shown(wire.call(&request, 12).expect("answers")), expected);
    let all = shown(guarded.administrator.call(&request, 12).expect("answers"));
    assert_eq!(all, ["other", "own-a", "own-b"].map(|topic| (name(topic), 3576)));
    let request =
        DescribeClusterRequest { include_cluster_authorized_operations: true, endpoint_type: 1, ..Default::default() };
    assert_eq!(wire.call(&request, 2).expect("answers").cluster_authorized_operations, 0);
    assert_eq!(guarded.administrator.call(&request, 2).expect("answers").cluster_authorized_operations, 8096);

    // Auto-creation needs a right of its own.
    let missing = |name: &str| MetadataRequestTopic { name: Some(name.to_owned()), ..Default::default() };
    let request =
        MetadataRequest { topics: Some(vec![missing("own-c")]), allow_auto_topic_creation: true, ..Default::default() };
    let refused = wire.call(&request, 12).expect("answers").topics.remove(0);
    assert_eq!(ErrorCode::from_number(refused.error_code), ErrorCode::TopicAuthorizationFailed);
    client_with(&mut guarded, 1, &[(Operation::Create, ResourceType::Topic, "own-c")]);
    assert_eq!(wire.call(&request, 12).expect("answers").topics[0].error_code, 0);
}

/// A member with a regular expression.
struct Member {
    wire: Wire,
    id: &'static str,
    epoch: i32,
    owned: BTreeMap<Uuid, Vec<i32>>,
}

impl Member {
    fn beat(&mut self) {
        let owned = self
            .owned
            .iter()
            .map(|(topic_id, partitions)| TopicPartitions { topic_id: *topic_id, partitions: partitions.clone() });
        let request = ConsumerGroupHeartbeatRequest {
            group_id: "own-group".to_owned(),
            member_id: self.id.to_owned(),
            member_epoch: self.epoch,
            rebalance_timeout_ms: 30_000,
            subscribed_topic_regex: Some("own-.*".to_owned()),
            topic_partitions: Some(owned.collect()),
            ..Default::default()
        };
        let answer = self.wire.call(&request, 1).expect("answers");
        assert_eq!(answer.error_code, 0, "{answer:?}");
        self.epoch = answer.member_epoch;
        if let Some(assignment) = answer.assignment {
            self.owned =
                assignment.topic_partitions.into_iter().map(|topic| (topic.topic_id, topic.partitions)).collect();
        }
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn a_regular_expression_matches_only_what_all_its_members_may_see() {
    let mut guarded = AclNode::start();
    for name in ["own-shared", "own-secret"] {
        calls::create_topic(&mut guarded.administrator, name, 2, &[]).expect("answers").expect("creates");
    }
    let found = FindCoordinatorRequest { coordinator_keys: vec!["own-group".to_owned()], ..Default::default() };
    assert_eq!(guarded.administrator.call(&found, 4).expect("answers").coordinators[0].error_code, 0);
    let group = (Operation::Read, ResourceType::Group, "own-");
    let few = client_with(&mut guarded, 1, &[group, (Operation::Read, ResourceType::Topic, "own-shared")]);
    let many = client_with(&mut guarded, 2, &[group, (Operation::Read, ResourceType::Topic, "own-")]);
    let member = |id, host| Member { wire: guarded.client(host), id, epoch: 0, owned: BTreeMap::new() };
    let mut members = [member("few", few), member("many", many)];
    let shared = calls::metadata(&mut guarded.administrator, Some(&["own-shared"])).expect("answers")[0].topic_id;
    let begun = Instant::now();
    // Each gets one partition of the topic that both may see.
    while members.iter().any(|member| member.owned.get(&shared).map(Vec::len) != Some(1)) {
        members.iter_mut().for_each(Member::beat);
        for member in &members {
            assert!(member.owned.keys().all(|topic| *topic == shared), "{} got {:?}", member.id, member.owned);
        }
        assert!(begun.elapsed() < Duration::from_secs(20), "the group does not settle");
    }
    let request = ConsumerGroupDescribeRequest { group_ids: vec!["own-group".to_owned()], ..Default::default() };
    let described = members[0].wire.call(&request, 1).expect("answers");
    assert!(!format!("{described:?}").contains("own-secret"), "{described:?}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn clients_neither_act_as_brokers_nor_write_to_internal_topics() {
    let mut guarded = AclNode::start();
    let found = FindCoordinatorRequest { coordinator_keys: vec!["g".to_owned()], ..Default::default() };
    assert_eq!(guarded.administrator.call(&found, 4).expect("answers").coordinators[0].error_code, 0);
    calls::create_topic(&mut guarded.administrator, "own-topic", 1, &[]).expect("answers").expect("creates");
    let batch = |is_transactional| {
        let mut batch = BatchBuilder::new(Compression::None);
        if is_transactional {
            batch = batch.producer(1, 0, 0).transactional();
        }
        batch.push(&Record::new(Some("k"), Some("v"), 0));
        batch.build().expect("a batch")
    };
    let offsets = "__consumer_offsets";
    let refused = calls::produce(&mut guarded.administrator, offsets, 0, -1, batch(false)).expect("answers");
    assert_eq!(ErrorCode::from_number(refused.error_code), ErrorCode::InvalidTopicException);
    let refused = calls::delete_records(&mut guarded.administrator, offsets, 0, 0).expect("answers");
    assert_eq!(refused, Err(ErrorCode::InvalidTopicException));
    assert_eq!(calls::fetch(&mut guarded.administrator, offsets, 0, 0).expect("answers").error_code, 0);

    let host = client_with(&mut guarded, 1, &[(Operation::All, ResourceType::Topic, "own-")]);
    let mut wire = guarded.client(host);
    let transactional = ProduceRequest {
        transactional_id: Some("own-id".to_owned()),
        ..calls::produce_request("own-topic", 0, -1, batch(true))
    };
    let code = |wire: &mut Wire, request: &ProduceRequest| {
        let answer = wire.call(request, calls::PRODUCE).expect("answers");
        ErrorCode::from_number(answer.responses[0].partition_responses[0].error_code)
    };
    assert_eq!(code(&mut wire, &transactional), ErrorCode::TransactionalIdAuthorizationFailed);
    client_with(&mut guarded, 1, &[(Operation::Write, ResourceType::TransactionalId, "own-")]);
    assert_ne!(code(&mut wire, &transactional), ErrorCode::TransactionalIdAuthorizationFailed);

    let follower = FetchRequest { replica_id: 2, ..fetch_request(0) };
    let code = |wire: &mut Wire| {
        let answer = wire.call(&follower, calls::FETCH).expect("answers");
        ErrorCode::from_number(answer.responses[0].partitions[0].error_code)
    };
    assert_eq!(code(&mut wire), ErrorCode::TopicAuthorizationFailed);
    assert_eq!(code(&mut guarded.administrator), ErrorCode::NotLeaderOrFollower);
}

fn fetch_request(max_wait_ms: i32) -> FetchRequest {
    let partitions = vec![FetchPartition {
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
        log_start_offset: -1,
        partition_max_bytes: 1000,
        ..Default::default()
    }];
    let topics = vec![FetchTopic { topic: "own-topic".to_owned(), partitions, ..Default::default() }];
    let (replica_id, min_bytes, max_bytes, session_epoch) = (-1, 1, 1000, -1);
    FetchRequest { replica_id, max_wait_ms, min_bytes, max_bytes, session_epoch, topics, ..Default::default() }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn a_waiting_fetch_returns_nothing_that_was_forbidden_meanwhile() {
    let mut guarded = AclNode::start();
    calls::create_topic(&mut guarded.administrator, "own-topic", 1, &[]).expect("answers").expect("creates");
    let host = client_with(&mut guarded, 1, &[(Operation::Read, ResourceType::Topic, "own-")]);
    let mut wire = guarded.client(host);
    assert_eq!(calls::fetch(&mut wire, "own-topic", 0, 0).expect("answers").error_code, 0);
    let sent = wire.send(&fetch_request(20_000), calls::FETCH).expect("sends");
    let begun = Instant::now();
    while !get(guarded.node.process.http(), "/metrics")
        .expect("answers")
        .1
        .contains("highwater_requests_total{api=\"Fetch\"} 2\n")
    {
        assert!(begun.elapsed() < Duration::from_secs(30), "the fetch does not arrive");
        pause();
    }
    let deny = Acl { permission: Permission::Deny, ..allow(Operation::Read, ResourceType::Topic, "own-", host) };
    guarded.create(&[deny]);
    let mut batch = BatchBuilder::new(Compression::None);
    batch.push(&Record::new(Some("k"), Some("v"), 0));
    let written = calls::produce(&mut guarded.administrator, "own-topic", 0, -1, batch.build().expect("a batch"));
    assert_eq!(written.expect("answers").error_code, 0);
    let (answered, answer) = wire.receive::<FetchRequest>(calls::FETCH).expect("answers");
    let partition = &answer.responses[0].partitions[0];
    let has_records = partition.records.as_ref().is_some_and(|records| !records.is_empty());
    assert_eq!(
        (answered, partition.error_code, has_records),
        (sent, ErrorCode::TopicAuthorizationFailed.number(), false)
    );
}
