//! Queues by hand: share sessions, waiting fetches, dead letters, delays and the maximum age.

use std::io::Read as _;
use std::net::{IpAddr, Ipv4Addr};
use std::time::{Duration, Instant};

use highwater_protocol::acl::{Acl, Operation, Permission, ResourceType};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::share_fetch_request::{AcknowledgementBatch, FetchPartition, FetchTopic};
use highwater_protocol::message::*;
use highwater_protocol::queue::{AcknowledgeType, DELIVER_AT, letter};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Header, Record};
use highwater_tests::clock::now_ms;
use highwater_tests::node::TestNode;
use highwater_tests::rights::{allow, creation, everything};
use highwater_tests::wire::Wire;
use highwater_tests::{calls, http, wait};
use uuid::Uuid;

const DEADLINE: Duration = Duration::from_secs(30);
const TOPIC: &str = "jobs";
const LETTERS: &str = "dlq.jobs";
const CONSENT: (&str, &str) = ("errors.deadletterqueue.group.enable", "true");
const GROUP: &str = "workers";
const VERSION: i16 = 2;
/// The retries of a group that Kafka's clients create.
const AS_IN_KAFKA: [(&str, &str); 2] = [("share.retry.backoff.ms", "0"), ("share.delivery.count.limit", "5")];

/// A node with a topic of one partition, and a group that reads it from the start.
struct TopicWithQueue {
    node: TestNode,
    wire: Wire,
    topic_id: Uuid,
}

/// A share consumer without heartbeats, which leaders do not ask for.
struct Member {
    wire: Wire,
    id: String,
    topic_id: Uuid,
    epoch: i32,
}

impl TopicWithQueue {
    fn start(settings: &[(&str, &str)], of_topic: &[(&str, &str)], of_group: &[(&str, &str)]) -> Self {
        let settings = [&[("offsets.topic.num.partitions", "1")], settings].concat();
        let node = TestNode::start(&settings);
        let mut wire = node.connect();
        node.create_topic(TOPIC, 1, of_topic);
        for (name, value) in AS_IN_KAFKA.iter().chain(of_group) {
            calls::set_group_config(&mut wire, GROUP, name, value).expect("answers").expect("sets");
        }
        let topic_id = calls::metadata(&mut wire, Some(&[TOPIC])).expect("answers")[0].topic_id;
        let topics = vec![receive_records_request::ReceiveTopic { topic_id, partitions: vec![0] }];
        let created = wire.call(&ReceiveRecordsRequest { group_id: GROUP.to_owned(), topics, ..Default::default() }, 0);
        assert_eq!(created.expect("answers").partitions, [], "the group is created");
        Self { node, wire, topic_id }
    }

    fn restart(&mut self) {
        self.node.restart_with(&[]);
        self.wire = self.node.connect();
    }

    fn produce(&mut self, records: &[Record]) -> ErrorCode {
        let mut builder = BatchBuilder::new(Compression::Lz4);
        records.iter().for_each(|record| builder.push(record));
        let written = calls::produce(&mut self.wire, TOPIC, 0, -1, builder.build().expect("builds")).expect("answers");
        ErrorCode::from_number(written.error_code)
    }

    fn member(&self, id: &str) -> Member {
        self.member_at(id, Ipv4Addr::LOCALHOST.into())
    }

    fn member_at(&self, id: &str, host: IpAddr) -> Member {
        let wire = Wire::connect_from(host, self.node.process.kafka()).expect("connects");
        Member { wire, id: id.to_owned(), topic_id: self.topic_id, epoch: 0 }
    }

    fn await_metric(&self, line: &str) {
        let has_it =
            || http::get(self.node.process.http(), "/metrics").expect("answers").1.lines().any(|found| found == line);
        wait::until(line, DEADLINE, has_it);
    }

    fn letters(&mut self, count: usize) -> Vec<Record> {
        wait::until_some("the letters are written", DEADLINE, || {
            Some(calls::read_all(&mut self.wire, LETTERS, 0, 0).expect("answers"))
                .filter(|letters| letters.len() >= count)
        })
    }

    /// Sends a record again that has had its offset since an epoch.
    fn resend(&mut self, offset: i64, epoch: &str) -> ErrorCode {
        let outcome = AcknowledgeType::Resend.number();
        let lock = epoch.parse::<i32>().expect("a number").to_be_bytes().to_vec().into();
        let record = settle_records_request::RecordToSettle {
            topic_id: self.topic_id,
            offset,
            lock,
            outcome,
            ..Default::default()
        };
        let request = SettleRecordsRequest { group_id: GROUP.to_owned(), records: vec![record] };
        ErrorCode::from_number(self.wire.call(&request, 0).expect("answers").results[0].error_code)
    }
}

impl Member {
    fn request(
        &mut self,
        max_records: i32,
        max_wait_ms: i32,
        acknowledged: Vec<AcknowledgementBatch>,
    ) -> ShareFetchRequest {
        let partitions = vec![FetchPartition { acknowledgement_batches: acknowledged, ..FetchPartition::default() }];
        self.epoch += 1;
        ShareFetchRequest {
            group_id: Some(GROUP.to_owned()),
            member_id: Some(self.id.clone()),
            share_session_epoch: self.epoch - 1,
            max_wait_ms,
            max_records,
            batch_size: max_records,
            topics: vec![FetchTopic { topic_id: self.topic_id, partitions }],
            ..ShareFetchRequest::default()
        }
    }

    /// Sends a fetch, and does not wait for its answer.
    fn begin_fetch(&mut self, max_wait_ms: i32) {
        let request = self.request(500, max_wait_ms, Vec::new());
        self.wire.send(&request, VERSION).expect("sends");
    }

    fn response(&mut self) -> ShareFetchResponse {
        self.wire.receive::<ShareFetchRequest>(VERSION).expect("answers").1
    }

    /// Returns the first and last offset and the delivery count of each range that it gets.
    fn fetch(&mut self, max_wait_ms: i32) -> Vec<(i64, i64, i16)> {
        self.begin_fetch(max_wait_ms);
        acquired(&self.response())
    }

    fn settle(&mut self, first_offset: i64, last_offset: i64, kind: AcknowledgeType) -> ErrorCode {
        let request = self.request(
            0,
            0,
            vec![AcknowledgementBatch { first_offset, last_offset, acknowledge_types: vec![kind.number()] }],
        );
        let response = self.wire.call(&request, VERSION).expect("answers");
        ErrorCode::from_number(response.responses[0].partitions[0].acknowledge_error_code)
    }

    /// Closes the connection, and waits until the node has done so, too.
    fn hang_up(mut self) {
        self.wire.stream().shutdown(std::net::Shutdown::Write).expect("shuts down");
        self.wire.stream().read_to_end(&mut Vec::new()).expect("reads");
    }
}

fn acquired(response: &ShareFetchResponse) -> Vec<(i64, i64, i16)> {
    let ranges = response.responses.iter().flat_map(|topic| &topic.partitions).flat_map(|data| &data.acquired_records);
    ranges.map(|range| (range.first_offset, range.last_offset, range.delivery_count)).collect()
}

fn job(value: &str) -> Record {
    Record::new(Some("key"), Some(value), now_ms())
}

fn with_header(name: &'static str, value: &str, record: Record) -> Record {
    Record { headers: vec![Header { key: name.into(), value: calls::text(value) }], ..record }
}

fn header(record: &Record, name: &str) -> String {
    let mut values = record.headers.iter().filter(|header| header.key == name).flat_map(|header| &header.value);
    let value = String::from_utf8(values.next().expect("it has the header").to_vec()).expect("text");
    assert_eq!(values.next(), None, "it has {name} once");
    value
}

/// A member is back on a new connection, and then its old one closes. That must not end the locks of the new session.
#[test]
fn a_session_ends_with_its_own_connection() {
    let mut fixture = TopicWithQueue::start(&[], &[], &[]);
    fixture.produce(&[job("a"), job("b")]);
    let (mut old, mut new, mut other) = (fixture.member("m"), fixture.member("m"), fixture.member("other"));
    assert_eq!(old.fetch(0), [(0, 1, 1)]);
    assert_eq!(new.fetch(0), [(0, 1, 2)]);
    old.hang_up();
    assert_eq!(other.fetch(0), []);
    assert_eq!(new.settle(0, 0, AcknowledgeType::Accept), ErrorCode::None);

    other.begin_fetch(20_000);
    new.begin_fetch(20_000);
    new.hang_up();
    assert_eq!(acquired(&other.response()), [(1, 1, 3)], "a waiting fetch does not keep the session");
}

/// The table of sessions is full. Clients ask again at once after the error, so it has to wait, or they would spin.
#[test]
fn a_full_table_of_sessions_answers_after_the_wait() {
    let fixture =
        TopicWithQueue::start(&[("group.share.max.share.sessions", "1"), ("group.share.max.size", "1")], &[], &[]);
    let (mut first, mut second) = (fixture.member("first"), fixture.member("second"));
    assert_eq!(first.fetch(0), []);
    let started = Instant::now();
    second.begin_fetch(300);
    assert_eq!(ErrorCode::from_number(second.response().error_code), ErrorCode::ShareSessionLimitReached);
    assert!(started.elapsed() >= Duration::from_millis(300));

    first.hang_up();
    fixture.await_metric("highwater_share_sessions 0");
}

/// A fetch waits, and meanwhile its client loses READ, or uses up its quota. It must not lock what it cannot deliver.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn a_fetch_that_may_not_deliver_locks_nothing() {
    let settings = [
        ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
        ("allow.everyone.if.no.acl.found", "true"),
    ];
    let mut fixture = TopicWithQueue::start(&settings, &[], &[]);
    let hosts = [1, 2].map(|last| IpAddr::V4(Ipv4Addr::new(127, 0, 0, last)));
    fixture.wire.call(&creation(&hosts.map(everything).concat()), 3).expect("answers");

    let mut denied = fixture.member_at("denied", hosts[1]);
    denied.begin_fetch(20_000);
    fixture.await_metric("highwater_share_sessions 1");
    let rule = Acl { permission: Permission::Deny, ..allow(Operation::Read, ResourceType::Topic, TOPIC, hosts[1]) };
    fixture.wire.call(&creation(&[rule]), 3).expect("answers");
    fixture.produce(&[job("a")]);
    let code = denied.response().responses[0].partitions[0].error_code;
    assert_eq!(ErrorCode::from_number(code), ErrorCode::TopicAuthorizationFailed);

    calls::set_quota(&mut fixture.wire, ("client-id", "greedy"), "consumer_byte_rate", 1.0)
        .expect("answers")
        .expect("sets");
    let (mut first, mut second) = (fixture.member("first"), fixture.member("second"));
    first.wire.set_client_id("greedy");
    second.wire.set_client_id("greedy");
    assert_eq!(first.fetch(0), [(0, 0, 1)]);
    fixture.produce(&[job("b")]);
    second.begin_fetch(0);
    let throttled = second.response();
    assert!(throttled.throttle_time_ms > 0 && acquired(&throttled).is_empty(), "{throttled:?}");
    assert_eq!(fixture.member("modest").fetch(0), [(1, 1, 1)]);
}

/// One record in a batch of 500 makes every consumer fail. The other 499 must not be given up with it.
#[test]
fn only_the_bad_record_of_a_batch_is_given_up() {
    let mut fixture = TopicWithQueue::start(&[], &[], &[]);
    fixture.produce(&vec![job("a"); 500]);
    let (mut member, mut done) = (fixture.member("m"), 0);
    while let [(first, last, _)] = member.fetch(0)[..] {
        let fails = (first..=last).contains(&321);
        let kind = if fails { AcknowledgeType::Release } else { AcknowledgeType::Accept };
        assert_eq!(member.settle(first, last, kind), ErrorCode::None);
        done += if fails { 0 } else { last - first + 1 };
    }
    assert_eq!(done, 499);
    fixture.await_metric(r#"highwater_queue_dropped_total{group="workers",topic="jobs",reason="attempts"} 1"#);
}

/// The topic of the letters is gone, and the leader dies meanwhile. The record must not be finished without its letter.
/// Nor may the letter wait until a worker asks: retention could take the record first.
#[test]
fn a_record_waits_until_its_letter_is_written() {
    let of_group =
        [("errors.deadletterqueue.topic.name", LETTERS), ("errors.deadletterqueue.copy.record.enable", "true")];
    let mut fixture = TopicWithQueue::start(&[], &[], &of_group);
    let large: String = (0..2000).map(|number| format!("{:x}", number * 7919)).collect();
    fixture.produce(&[with_header(letter::GROUP, "forged", job("a")), job(&large)]);
    let mut member = fixture.member("m");
    assert_eq!(member.fetch(0), [(0, 1, 1)]);
    assert_eq!(member.settle(0, 1, AcknowledgeType::Reject), ErrorCode::None);
    let unwritten = r#"highwater_queue_unwritten_letters{group="workers",topic="jobs"} 2"#;
    fixture.await_metric(unwritten);

    fixture.restart();
    calls::create_topic(&mut fixture.wire, LETTERS, 1, &[("max.message.bytes", "2000")])
        .expect("answers")
        .expect("creates");
    let warning = fixture.node.process.wait_for_log("failed to write dead letters", DEADLINE).expect("a warning");
    assert!(warning.contains("does not take dead letters"), "{warning}");
    let mut member = fixture.member("m");
    assert_eq!(member.fetch(0), []);

    // Compaction removed letters with the same key.
    for (name, value) in [("cleanup.policy", "compact"), CONSENT] {
        calls::set_config(&mut fixture.wire, LETTERS, name, value).expect("answers").expect("sets");
    }
    let request = DescribeNodesRequest { only_warnings: true, ..Default::default() };
    wait::until("the node names the compaction", DEADLINE, || {
        format!("{:?}", fixture.wire.call(&request, 0).expect("answers")).contains("compaction would remove")
    });
    calls::set_config(&mut fixture.wire, LETTERS, "cleanup.policy", "delete").expect("answers").expect("sets");
    let mut letters = fixture.letters(2);
    letters.sort_by_key(|letter| header(letter, letter::OFFSET));
    let names =
        [letter::TOPIC, letter::OFFSET, letter::GROUP, letter::DELIVERY_COUNT, letter::MESSAGE, letter::IS_COPY];
    assert_eq!(names.map(|name| header(&letters[0], name)), [TOPIC, "0", GROUP, "1", "rejected", "true"]);
    assert_eq!((&letters[0].key, &letters[0].value), (&calls::text("key"), &calls::text("a")));
    assert_eq!(header(&letters[1], letter::IS_COPY), "true", "the limit of the letters' topic does not apply");
    assert!(letters[1].value.is_some());
    fixture.await_metric(r#"highwater_queue_dead_letters_total{group="workers",topic="jobs"} 2"#);

    // After a recovery, another record had the offset of a letter, and was sent in its place.
    let epoch = header(&letters[1], letter::LEADER_EPOCH);
    assert_eq!([fixture.resend(1, "0"), fixture.resend(2, &epoch)], [ErrorCode::OffsetOutOfRange; 2]);
    assert_eq!(fixture.resend(1, &epoch), ErrorCode::None);
    assert_eq!(member.fetch(20_000), [(1, 1, 1)]);
}

/// Dead letters were switched off while some could not be written, and their records were dropped.
#[test]
fn records_come_again_if_their_letters_lose_their_topic() {
    let mut fixture = TopicWithQueue::start(&[], &[], &[("errors.deadletterqueue.topic.name", LETTERS)]);
    fixture.produce(&[job("a")]);
    let mut member = fixture.member("m");
    assert_eq!(member.fetch(0), [(0, 0, 1)]);
    assert_eq!(member.settle(0, 0, AcknowledgeType::Reject), ErrorCode::None);
    calls::set_group_config(&mut fixture.wire, GROUP, "errors.deadletterqueue.topic.name", "")
        .expect("answers")
        .expect("sets");
    assert_eq!(member.fetch(20_000), [(0, 0, 2)]);
}

#[test]
fn a_group_may_drop_the_letters_that_cannot_be_written() {
    let mut fixture = TopicWithQueue::start(
        &[],
        &[],
        &[("errors.deadletterqueue.topic.name", LETTERS), ("errors.deadletterqueue.on.failure", "drop")],
    );
    fixture.produce(&[job("a")]);
    let mut member = fixture.member("m");
    assert_eq!(member.fetch(0), [(0, 0, 1)]);
    assert_eq!(member.settle(0, 0, AcknowledgeType::Reject), ErrorCode::None);
    fixture.await_metric(r#"highwater_queue_dropped_total{group="workers",topic="jobs",reason="letter"} 1"#);
}

#[test]
fn an_old_record_becomes_a_dead_letter_and_can_be_sent_again() {
    let of_group = [("errors.deadletterqueue.topic.name", LETTERS), ("share.record.max.age.ms", "600000")];
    let mut fixture =
        TopicWithQueue::start(&[("errors.deadletterqueue.auto.create.topics.enable", "true")], &[], &of_group);
    fixture.produce(&[Record { timestamp: now_ms() - 700_000, ..job("old") }, job("new")]);
    let mut member = fixture.member("m");
    assert_eq!(member.fetch(0), [(1, 1, 1)]);
    fixture.await_metric(r#"highwater_queue_dead_letters_total{group="workers",topic="jobs"} 1"#);
    let letters = fixture.letters(1);
    assert_eq!([letter::MESSAGE, letter::DELIVERY_COUNT].map(|name| header(&letters[0], name)), ["too old", "0"]);

    assert_eq!(fixture.resend(0, &header(&letters[0], letter::LEADER_EPOCH)), ErrorCode::None);
    assert_eq!(member.fetch(20_000), [(0, 0, 1)]);
}

/// 3,000 records are due tomorrow, which is more than the window. They must not hold back others, nor be lost in a restart.
#[test]
fn a_delayed_record_comes_at_its_time() {
    let mut fixture = TopicWithQueue::start(&[], &[("delivery.delay.enable", "true")], &[]);
    let due_at = |time: i64| with_header(DELIVER_AT, &format!(" {time}"), job("later"));
    for wrong in
        [due_at(now_ms() / 1000), due_at(now_ms() + 167 * 3_600_000), with_header(DELIVER_AT, "soon", job("a"))]
    {
        assert_eq!(fixture.produce(&[job("a"), wrong]), ErrorCode::InvalidRecord);
    }

    fixture.produce(&vec![due_at(now_ms() + 86_400_000); 3000]);
    let due = now_ms() + 1500;
    fixture.produce(&[job("now"), due_at(due)]);
    let mut member = fixture.member("m");
    let got = member.fetch(20_000);
    assert!(got == [(3000, 3000, 1)] || got == [(3000, 3001, 1)] && now_ms() >= due, "{got:?}");
    assert_eq!(member.settle(3000, 3000, AcknowledgeType::Accept), ErrorCode::None);

    fixture.restart();
    assert_eq!(fixture.member("m").fetch(20_000), [(3001, 3001, 1)]);
    assert!(now_ms() >= due);
}

/// A group went back by a few records, and the delayed ones before them never came.
#[test]
fn a_reset_keeps_delayed_records_and_names_the_epoch_of_its_offsets() {
    let mut fixture = TopicWithQueue::start(&[], &[("delivery.delay.enable", "true")], &[]);
    fixture.produce(&[with_header(DELIVER_AT, &(now_ms() + 3000).to_string(), job("later")), job("a"), job("b")]);
    let mut member = fixture.member("m");
    assert!(matches!(member.fetch(20_000)[..], [(_, 2, 1)]));
    assert_eq!(member.settle(1, 2, AcknowledgeType::Accept), ErrorCode::None);

    let partitions = vec![alter_share_group_offsets_request::AlterShareGroupOffsetsRequestPartition {
        partition_index: 0,
        start_offset: 3,
    }];
    let topics = vec![alter_share_group_offsets_request::AlterShareGroupOffsetsRequestTopic {
        topic_name: TOPIC.to_owned(),
        partitions,
    }];
    let reset = fixture
        .wire
        .call(&AlterShareGroupOffsetsRequest { group_id: GROUP.to_owned(), topics, ..Default::default() }, 0)
        .expect("answers");
    assert_eq!(reset.error_code, 0);

    // Without the epoch, the records that follow a recovery of the partition would be skipped.
    let groups = vec![describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup {
        group_id: GROUP.to_owned(),
        topics: None,
    }];
    let described = fixture.wire.call(&DescribeShareGroupOffsetsRequest { groups }, 1).expect("answers");
    assert!(described.groups[0].topics[0].partitions[0].leader_epoch > 0, "{described:?}");
    assert_eq!(member.fetch(20_000), [(0, 0, 1)]);
}

#[test]
fn a_fetch_waits_for_its_minimum_of_bytes() {
    let mut fixture = TopicWithQueue::start(&[], &[], &[]);
    fixture.produce(&[job("a")]);
    let mut member = fixture.member("m");
    let request = ShareFetchRequest { min_bytes: 150, ..member.request(500, 20_000, Vec::new()) };
    member.wire.send(&request, VERSION).expect("sends");
    fixture.await_metric("highwater_share_sessions 1");
    fixture.produce(&[job("b")]);
    assert_eq!(acquired(&member.response()), [(0, 1, 1)]);
}
