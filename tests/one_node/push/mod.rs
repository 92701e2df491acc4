//! Push subscriptions on one node, against an endpoint of the test.

mod bad_records;

use std::net::{IpAddr, Ipv4Addr, TcpListener};
use std::process::Command;
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_client::admin::{Admin, ChangeMode, DeliveryState, PartitionDelivery, SettingChange};
use highwater_client::{Client, Error};
use highwater_protocol::acl::{Acl, Operation, Permission, ResourceType};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use highwater_protocol::message::alter_subscriptions_request::AlteredSetting;
use highwater_protocol::message::receive_records_request::ReceiveTopic;
use highwater_protocol::message::{AlterShareGroupOffsetsRequest, AlterSubscriptionsRequest, ReceiveRecordsRequest};
use highwater_protocol::queue::letter;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Header, Record};
use highwater_protocol::subscription::SubscriptionOperation;
use highwater_tests::certificates::Certificates;
use highwater_tests::clock::now_ms;
use highwater_tests::endpoint::{Call, Endpoint, Reply};
use highwater_tests::loopback::second_host;
use highwater_tests::node::TestNode;
use highwater_tests::process::any_port;
use highwater_tests::programs::binary;
use highwater_tests::rights::{self, Place, allow};
use highwater_tests::wire::Wire;
use highwater_tests::{calls, http, wait};
use ring::hmac;
use serde_json::json;
use tokio::runtime::Runtime;

const DEADLINE: Duration = Duration::from_secs(60);
/// Settings with which retries take no time.
const QUICK: &str = "retry.min_ms=5 retry.max_ms=20";
const STOPPED: &str = "a subscription has stopped delivering";

/// A node with the topics `t` and `failed`, and an endpoint that it may call. The subscription of a test is `s`.
struct PushedTopic {
    node: TestNode,
    wire: Wire,
    endpoint: Endpoint,
    client: Client,
    admin: Admin,
    runtime: Runtime,
}

impl PushedTopic {
    fn start(handler: impl FnMut(&Call) -> Reply + Send + 'static) -> Self {
        Self::with_settings(&[], handler)
    }

    fn with_settings(settings: &[(&str, &str)], handler: impl FnMut(&Call) -> Reply + Send + 'static) -> Self {
        let usual = [
            ("push.allow", "127.0.0.1:*"),
            ("cluster.topics", "t:1:1,failed:1:1"),
            ("offsets.topic.num.partitions", "1"),
        ];
        let node = TestNode::start(&[&usual, settings].concat());
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
        let client = runtime.block_on(node.client());
        let wire = node.connect();
        Self { node, wire, endpoint: Endpoint::start(handler), admin: client.admin(), client, runtime }
    }

    /// Creates a subscription, by default for `t` and the endpoint. Returns its secret.
    fn try_create(&self, name: &str, settings: &str) -> Result<String, Error> {
        let (url, mut settings) = (self.endpoint.url(), pairs(settings));
        for usual in [("topics", "t"), ("url", &url)] {
            settings.extend(settings.iter().all(|(name, _)| *name != usual.0).then_some(usual));
        }
        let created = self.runtime.block_on(self.admin.create_subscription(name, &settings, false))?;
        Ok(created.secret.expect("a new secret"))
    }

    fn create(&self, settings: &str) -> String {
        self.try_create("s", settings).expect("creates")
    }

    fn alter(&self, settings: &str) -> Option<String> {
        let settings: Vec<_> =
            pairs(settings).into_iter().map(|(name, value)| SettingChange::set(name, value)).collect();
        self.runtime.block_on(self.admin.alter_subscription("s", &settings, ChangeMode::Apply)).expect("alters").secret
    }

    /// Produces one batch. A word is a value, or `KEY=VALUE`.
    fn produce(&mut self, words: &str) {
        let record = |word: &str| {
            let (key, value) = word.split_once('=').map_or((None, word), |(key, value)| (Some(key), value));
            Record::new(key, Some(value), now_ms())
        };
        self.produce_to("t", Compression::None, &words.split_whitespace().map(record).collect::<Vec<_>>());
    }

    fn produce_to(&mut self, topic: &str, compression: Compression, records: &[Record]) {
        let mut builder = BatchBuilder::new(compression);
        for record in records {
            builder.push(record);
        }
        let produced = calls::produce(&mut self.wire, topic, 0, -1, builder.build().expect("a batch"));
        assert_eq!(produced.expect("answers").error_code, 0);
    }

    fn wait_for_state(&self, state: DeliveryState) -> PartitionDelivery {
        wait::until_some(&format!("the subscription is {}", state.name()), DEADLINE, || {
            let mut subscription = self.runtime.block_on(self.admin.describe_subscription("s")).expect("describes");
            subscription.partitions.pop().filter(|delivery| delivery.state == state)
        })
    }

    fn letters(&mut self) -> Vec<Record> {
        calls::read_all(&mut self.wire, "failed", 0, 0).expect("reads")
    }

    fn wait_for_dead_letters(&mut self, count: usize) -> Vec<Record> {
        // Reading large letters again and again would take the processor from the node.
        wait::until("the dead letters are written", DEADLINE, || {
            let end = calls::list_offset(&mut self.wire, "failed", 0, -1).expect("answers").offset;
            usize::try_from(end).is_ok_and(|written| written >= count)
        });
        self.letters()
    }

    /// Waits until a metric of `s` and `t` has a value.
    fn wait_for_metric(&self, name: &str, outcome: &str, value: usize) {
        let outcome = if outcome.is_empty() { String::new() } else { format!(",outcome=\"{outcome}\"") };
        let line = format!("highwater_subscription_{name}{{subscription=\"s\",topic=\"t\"{outcome}}} {value}\n");
        wait::until(&line, DEADLINE, || {
            http::get(self.node.process.http(), "/metrics").expect("answers").1.contains(&line)
        });
    }

    /// Moves the group of `s` to an offset of `t`.
    fn reset(&mut self, start_offset: i64) -> ErrorCode {
        let partitions = vec![AlterShareGroupOffsetsRequestPartition { partition_index: 0, start_offset }];
        let topics = vec![AlterShareGroupOffsetsRequestTopic { topic_name: "t".to_owned(), partitions }];
        let response = self
            .wire
            .call(&AlterShareGroupOffsetsRequest { group_id: "s".to_owned(), topics, ..Default::default() }, 0);
        ErrorCode::from_number(response.expect("answers").error_code)
    }

    /// Checks that the node has logged these warnings, and no others.
    fn finish(self, expected: &[&str]) {
        let log = self.node.process.log();
        let warnings: Vec<&String> =
            log.iter().filter(|line| line.contains("\"WARN\"") || line.contains("\"ERROR\"")).collect();
        let are_expected = warnings.iter().zip(expected).all(|(line, text)| line.contains(text));
        assert!(are_expected && warnings.len() == expected.len(), "{warnings:#?}");
    }
}

fn pairs(settings: &str) -> Vec<(&str, &str)> {
    settings.split_whitespace().map(|pair| pair.split_once('=').expect("NAME=VALUE")).collect()
}

fn numbered(pattern: &str, count: usize) -> String {
    (0..count).map(|number| pattern.replace('#', &number.to_string()) + " ").collect()
}

fn ok(_: &Call) -> Reply {
    Reply::Status(200)
}

fn fails_at_bad(call: &Call) -> Reply {
    Reply::Status(if call.has("bad") { 500 } else { 200 })
}

fn header_of<'a>(record: &'a Record, name: &str) -> &'a str {
    let header = record.headers.iter().find(|header| header.key == name).expect("the header");
    str::from_utf8(header.value.as_deref().expect("a value")).expect("text")
}

fn signature(secret: &str, call: &Call) -> String {
    let key = STANDARD.decode(secret.strip_prefix("whsec_").expect("the prefix")).expect("base64");
    let start = format!("{}.{}.", call.headers["webhook-id"], call.headers["webhook-timestamp"]);
    let signed = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), &[start.as_bytes(), &call.body].concat());
    format!("v1,{}", STANDARD.encode(signed))
}

#[test]
fn new_records_are_sent_as_signed_json_and_secrets_are_shown_nowhere() {
    let mut fixture = PushedTopic::start(ok);
    fixture.produce("before");
    let secret =
        fixture.create(&format!("url={}?code=open-sesame headers.Authorization=tiger-lily", fixture.endpoint.url()));
    fixture.produce_to("t", Compression::Zstd, &[Record::new(Some("c-17"), Some(r#"{"total":1.50}"#), 7)]);
    let call = fixture.endpoint.wait_for_calls(1).remove(0);
    let record = r#""id":"0:1","attempt":1,"topic":"t","partition":0,"offset":"1","timestamp":7,"key":"c-17""#;
    let expected = format!(r#"{{"subscription":"s","records":[{{{record},"value":{{"total":1.50}},"headers":[]}}]}}"#);
    assert_eq!(String::from_utf8_lossy(&call.body), expected);
    assert_eq!([&call.path, &call.headers["authorization"]], ["/hook?code=open-sesame", "tiger-lily"]);
    assert_eq!(call.headers["webhook-signature"], signature(&secret, &call));

    // The endpoint may learn the new secret later.
    let new_secret = fixture.alter("secret=new").expect("a new secret");
    fixture.produce("after");
    let call = fixture.endpoint.wait_for_calls(2).remove(1);
    assert_eq!(
        call.headers["webhook-signature"],
        [&new_secret, &secret].map(|secret| signature(secret, &call)).join(" ")
    );
    fixture.wait_for_metric("records_total", "done", 2);
    fixture.wait_for_metric("delivery_seconds_count", "", 2);

    let described = fixture.runtime.block_on(fixture.admin.describe_subscription("s")).expect("describes");
    let events = fixture.runtime.block_on(fixture.admin.events(&Default::default())).expect("answers").events;
    let logged = format!("{events:?} {:?}", fixture.node.process.log());
    assert!(logged.contains("headers.authorization=(hidden)") && !logged.contains("open-sesame"), "{logged}");
    fixture.node.stop();
    let inspect = ["inspect", "--entries", "--records", "--json"];
    let inspected = Command::new(binary()).args(inspect).arg(fixture.node.dir.path()).output().expect("runs");
    assert!(inspected.status.success(), "{inspected:?}");
    // It printed them in the base64 of the controller's entries.
    let texts = inspected.stdout.split(|byte| *byte == b'"');
    let payloads: Vec<u8> = texts.flat_map(|text| STANDARD.decode(text).unwrap_or_default()).collect();
    let payloads = String::from_utf8_lossy(&payloads);
    assert!(payloads.contains("__consumer_offsets"), "other entries are shown");
    let shown = format!("{described:?} {logged} {inspected:?} {payloads}");
    assert!([&secret, &new_secret, "tiger-lily"].iter().all(|secret| !shown.contains(secret)), "{shown}");
}

#[test]
fn a_subscription_begins_where_it_is_told_and_later_topics_at_their_start() {
    let mut fixture = PushedTopic::start(ok);
    let hours_ago = |value, hours: i64| Record::new(None, Some(value), now_ms() - hours * 3_600_000);
    fixture.produce_to("t", Compression::None, &[hours_ago("old", 3), hours_ago("recent", 1)]);
    for (name, start) in [("a", "Earliest"), ("b", "2h"), ("c", "1m")] {
        let settings = format!("topics=t,later start={start} url={}/{name}", fixture.endpoint.url());
        fixture.try_create(name, &settings).expect("creates");
    }
    for (round, value) in [(1, "first"), (2, "again")] {
        calls::create_topic(&mut fixture.wire, "later", 1, &[]).expect("answers").expect("creates");
        fixture.produce_to("later", Compression::None, &[hours_ago(value, 9)]);
        fixture.endpoint.wait_for_accepted(3 + 3 * round);
        calls::delete_topic(&mut fixture.wire, "later").expect("answers").expect("deletes");
    }

    for (name, expected) in [("a", "again first old recent"), ("b", "again first recent"), ("c", "again first")] {
        let calls = fixture.endpoint.calls();
        let mut values: Vec<String> =
            calls.iter().filter(|call| call.path.ends_with(name)).flat_map(Call::values).collect();
        values.sort();
        assert_eq!(values.join(" "), expected);
    }
    for (start, why) in
        [("soon", "write latest, earliest"), ("2999-01-01", "in the future"), ("2026", "not as an offset")]
    {
        assert!(fixture.try_create("d", &format!("start={start}")).expect_err(start).to_string().contains(why));
    }
    fixture.finish(&[]);
}

#[test]
fn a_batch_goes_out_when_it_is_full_or_its_window_ends_and_has_only_what_the_filters_match() {
    let mut fixture = PushedTopic::start(|_| Reply::Status(204));
    fixture.create("order=partition batch.max_records=3 batch.window_ms=300000 filter.where=n>1 filter.key=k");
    for words in [r#"k={"n":1} k={"n":2} other={"n":3}"#, r#"k={"n":4} k=text"#, r#"k={"n":5} k={"n":6}"#] {
        fixture.produce(words);
    }
    let numbers =
        |call: &Call| call.records().iter().map(|record| record["value"]["n"].to_string()).collect::<String>();
    assert_eq!(numbers(&fixture.endpoint.wait_for_calls(1)[0]), "245");
    fixture.wait_for_metric("records_total", "filtered", 3);
    assert_eq!(fixture.endpoint.calls().len(), 1);
    fixture.alter("batch.window_ms=50");
    assert_eq!(numbers(&fixture.endpoint.wait_for_calls(2)[1]), "6");
    fixture.finish(&[]);
}

#[test]
fn aborted_records_are_not_sent() {
    let fixture = PushedTopic::with_settings(&[("transaction.state.log.num.partitions", "1")], ok);
    fixture.create("order=partition");
    let record = |value: &'static str| highwater_client::Record::new("t").value(value);
    let produced: Result<(), Error> = fixture.runtime.block_on(async {
        let mut producer = fixture.client.producer().transactional("shop").build().await?;
        let aborted = producer.begin().await?;
        aborted.send(record("aborted")).await?;
        aborted.abort().await?;
        let committed = producer.begin().await?;
        committed.send(record("committed")).await?;
        committed.commit().await
    });
    produced.expect("produces");
    assert_eq!(fixture.endpoint.wait_for_accepted(1), ["committed"]);
    fixture.finish(&[]);
}

#[test]
fn cloud_events_have_one_record_each_and_encode_what_comes_from_it() {
    let mut fixture = PushedTopic::start(ok);
    fixture.create("format=cloudevents order=partition");
    let header = |key: &'static str, value: &'static str| Header { key: key.into(), value: Some(value.into()) };
    let typed = vec![header("ce_type", "a\r\nx: y"), header("Content-Type", "text/csv")];
    let records = [
        Record::new(Some("grün 1%"), Some("{}"), 1500),
        Record { headers: typed, ..Record::new(Some(&"k".repeat(2000)), Some("a,b"), 1500) },
        Record { headers: vec![header("content-type", "a\nb")], ..Record::new(None, None, 1500) },
    ];
    fixture.produce_to("t", Compression::None, &records);

    let calls = fixture.endpoint.wait_for_calls(3);
    let shown = |call: &Call| {
        let headers = ["ce-type", "ce-partitionkey", "content-type"]
            .map(|name| call.headers.get(name).map_or("-", String::as_str));
        format!("{} {}", headers.join(" "), String::from_utf8_lossy(&call.body))
    };
    let expected = [
        "highwater.record gr%C3%BCn%201%25 application/json {}",
        "YQ0KeDogeQ== - text/csv a,b",
        "highwater.record - application/octet-stream ",
    ];
    assert_eq!(calls.iter().map(shown).collect::<Vec<_>>(), expected);
    let headers = &calls[1].headers;
    assert_eq!(
        ["ce-specversion", "ce-source", "ce-time"].map(|name| &headers[name]),
        ["1.0", "/topics/t/0", "1970-01-01T00:00:01.5Z"]
    );
    assert!(headers["ce-id"].ends_with("-0-1"), "{headers:?}");
    fixture.finish(&[]);
}

/// An endpoint is down, or has lost its password, for much longer than all attempts of a record would take.
#[test]
fn an_unavailable_endpoint_costs_no_attempts() {
    let mut fixture = PushedTopic::start(ok);
    let reserved = tokio::net::TcpSocket::new_v4().expect("a socket");
    reserved.bind(any_port()).expect("a port");
    let url = format!("http://{}/", reserved.local_addr().expect("is bound"));
    fixture.create(&format!("{QUICK} retry.max=0 dead_letter=failed order=partition url={url}"));
    fixture.produce("a b");
    assert!(
        fixture.wait_for_state(DeliveryState::BackingOff).last_error.expect("an error").starts_with("cannot connect")
    );

    let mut replies =
        [401, 403, 404, 410, 503].map(Reply::Status).into_iter().chain([Reply::Header(429, "Retry-After: 0.3".into())]);
    fixture.endpoint.set(move |_| replies.next().unwrap_or(Reply::Status(200)));
    fixture.alter(&format!("url={}", fixture.endpoint.url()));
    assert_eq!(fixture.endpoint.wait_for_accepted(2), ["a", "b"]);
    let calls = fixture.endpoint.calls();
    assert_eq!(calls.iter().map(Call::attempt).collect::<Vec<_>>(), [1; 7]);
    assert!(calls[6].at - calls[5].at >= Duration::from_millis(290), "it waits for Retry-After");
    assert!(fixture.letters().is_empty());
    fixture.finish(&[]);
}

/// A bad release of a function answers 500 to everything, and would turn a whole topic into dead letters within seconds.
#[test]
fn an_endpoint_that_fails_at_everything_is_only_probed() {
    let mut fixture = PushedTopic::start(|_| Reply::Status(500));
    fixture.create("retry.max=0 retry.min_ms=600000 batch.max_records=1 lanes=1 dead_letter=failed");
    fixture.produce(&numbered("v#", 100));
    fixture.wait_for_dead_letters(20);
    fixture.wait_for_state(DeliveryState::BackingOff);
    assert_eq!(fixture.endpoint.calls().len(), 20);

    fixture.endpoint.set(ok);
    fixture.runtime.block_on(fixture.admin.resume_subscription("s")).expect("resumes");
    assert_eq!((fixture.endpoint.wait_for_accepted(80).len(), fixture.letters().len()), (80, 20));
    fixture.finish(&[]);
}

#[test]
fn silence_a_closed_connection_and_a_redirect_are_failed_attempts() {
    let elsewhere = Endpoint::start(ok);
    let mut replies =
        [Reply::Silent, Reply::Close, Reply::Header(307, format!("Location: {}", elsewhere.url()))].into_iter();
    let mut fixture = PushedTopic::start(move |_| replies.next().unwrap_or(Reply::Status(200)));
    fixture.create(&format!("{QUICK} timeout_ms=1000"));
    fixture.produce("a");
    fixture.endpoint.wait_for_accepted(1);
    assert_eq!(fixture.endpoint.calls().iter().map(Call::attempt).collect::<Vec<_>>(), [1, 2, 3, 4]);
    assert!(elsewhere.calls().is_empty());
    fixture.finish(&[]);
}

#[test]
fn records_get_too_old_also_while_they_wait_for_an_endpoint() {
    let mut fixture = PushedTopic::start(|_| Reply::Status(503));
    fixture.create("max_age_ms=60000 retry.min_ms=600000 dead_letter=failed");
    let aged = |value, age_ms| Record::new(None, Some(value), now_ms() - age_ms);
    fixture.produce_to("t", Compression::None, &[aged("old", 70_000), aged("ageing", 59_000), aged("young", 0)]);
    let letters = fixture.wait_for_dead_letters(2);
    let told: Vec<_> =
        letters.iter().map(|one| [letter::OFFSET, letter::MESSAGE].map(|name| header_of(one, name))).collect();
    assert_eq!(told, [["0", "too old"], ["1", "too old"]]);
    assert!(fixture.endpoint.calls().iter().all(|call| !call.has("old")));
    fixture.finish(&[]);
}

#[test]
fn a_paused_subscription_sends_nothing_and_can_be_replayed() {
    let mut fixture = PushedTopic::start(ok);
    fixture.create("order=partition");
    fixture.produce("a");
    let first = fixture.endpoint.wait_for_calls(1).remove(0);
    assert_eq!(fixture.reset(0), ErrorCode::NonEmptyGroup);

    fixture.runtime.block_on(fixture.admin.pause_subscription("s")).expect("pauses");
    fixture.produce("b");
    fixture.wait_for_state(DeliveryState::Paused);
    assert_eq!((fixture.reset(0), fixture.endpoint.calls().len()), (ErrorCode::None, 1));
    fixture.alter("batch.max_records=1");
    fixture.runtime.block_on(fixture.admin.resume_subscription("s")).expect("resumes");
    assert_eq!(fixture.endpoint.wait_for_accepted(3), ["a", "a", "b"]);
    assert_ne!(
        fixture.endpoint.calls()[1].headers["webhook-id"],
        first.headers["webhook-id"],
        "a replay is no duplicate"
    );
    fixture.finish(&[]);
}

/// A client that repeats its request must not move a subscription, nor may one take over a consumer's group.
#[test]
fn creation_never_resets_a_group() {
    let mut fixture = PushedTopic::start(|_| Reply::Status(503));
    fixture.create(QUICK);
    fixture.produce("a");
    assert_eq!(fixture.try_create("s", "").expect_err("exists").code(), Some(ErrorCode::DuplicateResource));
    fixture.endpoint.set(ok);
    assert_eq!(fixture.endpoint.wait_for_accepted(1), ["a"]);

    let topic_id = calls::metadata(&mut fixture.wire, Some(&["t"])).expect("answers")[0].topic_id;
    let commit = rights::commit(&Place { version: 9, topic: "t".to_owned(), topic_id, group: "readers".to_owned() });
    assert_eq!(fixture.wire.call(&commit, 9).expect("answers").topics[0].partitions[0].error_code, 0);
    assert!(fixture.try_create("readers", "").expect_err("a group").to_string().contains("group readers exists"));

    // A subscription of the same name has nothing from the deleted one.
    fixture.runtime.block_on(fixture.admin.delete_subscription("s")).expect("deletes");
    fixture.produce("between");
    fixture.create("");
    fixture.produce("b");
    assert_eq!(fixture.endpoint.wait_for_accepted(2), ["a", "b"]);
    fixture.finish(&[]);
}

/// A worker asks for the records of a subscription's group. A user who may edit the subscription points it at a URL of its own,
/// to get a topic that it may not read and the password in the headers. An owner has its dead letters written where it may not.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn nobody_takes_the_records_or_borrows_the_rights_of_a_subscription() {
    use Operation::{All, Read, Write};
    use ResourceType::{Group, Topic};

    let authorizer = ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    let mut fixture = PushedTopic::with_settings(&[authorizer, ("allow.everyone.if.no.acl.found", "true")], ok);
    let [administrator, ann, eve] = [1, 2, 3].map(|last| IpAddr::V4(Ipv4Addr::new(127, 0, 0, last)));
    let grant = |wire: &mut Wire, rules: &[Acl]| {
        assert!(wire.call(&rights::creation(rules), 3).expect("answers").results.iter().all(|one| one.error_code == 0));
    };
    grant(&mut fixture.wire, &rights::everything(administrator));
    grant(&mut fixture.wire, &[allow(All, Group, "s", ann), allow(Read, Topic, "t", ann), allow(All, Group, "s", eve)]);
    let address = fixture.node.process.kafka();
    let send = |host, operation: SubscriptionOperation, settings: &str| {
        let setting =
            |(name, value): (&str, &str)| AlteredSetting { name: name.to_owned(), value: Some(value.to_owned()) };
        let settings = pairs(settings).into_iter().map(setting).collect();
        let request = AlterSubscriptionsRequest {
            name: "s".to_owned(),
            operation: operation.number(),
            validate_only: false,
            settings,
        };
        ErrorCode::from_number(
            Wire::connect_from(host, address).expect("connects").call(&request, 0).expect("answers").error_code,
        )
    };

    let settings = format!("topics=t url={} headers.authorization=ann dead_letter=failed", fixture.endpoint.url());
    assert_eq!(send(ann, SubscriptionOperation::Create, &settings), ErrorCode::TopicAuthorizationFailed);
    grant(&mut fixture.wire, &[allow(Write, Topic, "failed", ann)]);
    assert_eq!(send(ann, SubscriptionOperation::Create, &settings), ErrorCode::None);
    let (eves, topic_id) =
        (Endpoint::start(ok), calls::metadata(&mut fixture.wire, Some(&["t"])).expect("answers")[0].topic_id);
    let new_url = format!("url={}", eves.url());
    assert_eq!(send(eve, SubscriptionOperation::Alter, &new_url), ErrorCode::TopicAuthorizationFailed);
    fixture.produce("a");
    assert_eq!(fixture.endpoint.wait_for_accepted(1), ["a"]);

    let topics = vec![ReceiveTopic { topic_id, partitions: vec![0] }];
    let receive = ReceiveRecordsRequest {
        group_id: "s".to_owned(),
        max_records: 1,
        max_bytes: 1000,
        topics,
        ..Default::default()
    };
    let received = fixture.wire.call(&receive, 0).expect("answers");
    let codes: Vec<i16> = received.partitions.iter().map(|one| one.error_code).chain([received.error_code]).collect();
    assert!(codes.contains(&ErrorCode::GroupIdNotFound.number()), "{received:?}");

    grant(&mut fixture.wire, &[Acl { permission: Permission::Deny, ..allow(Write, Topic, "failed", ann) }]);
    let why = fixture.wait_for_state(DeliveryState::Stopped).last_error.expect("a reason");
    assert!(why.contains("lacks a permission") && why.contains("topic failed"), "{why}");
    fixture.produce("b");

    grant(&mut fixture.wire, &[allow(Read, Topic, "t", eve), allow(Write, Topic, "failed", eve)]);
    assert_eq!(send(eve, SubscriptionOperation::Alter, &new_url), ErrorCode::None);
    assert_eq!((eves.wait_for_accepted(1), fixture.endpoint.accepted()), (vec!["b".to_owned()], vec!["a".to_owned()]));
    assert!(!eves.calls()[0].headers.contains_key("authorization"));
}

#[test]
fn the_quota_of_the_owner_slows_a_subscription_down() {
    let mut fixture = PushedTopic::start(ok);
    let mut set_rate = |rate| calls::set_quota(&mut fixture.wire, ("client-id", "push"), "consumer_byte_rate", rate);
    set_rate(1.0).expect("answers").expect("sets");
    fixture.create("");
    fixture.produce(&"x".repeat(1000));
    fixture.endpoint.wait_for_calls(1);
    fixture.produce("held");
    fixture.wait_for_metric("records_total", "done", 1);
    assert_eq!(fixture.endpoint.calls().len(), 1);
    calls::set_quota(&mut fixture.wire, ("client-id", "push"), "consumer_byte_rate", 1e6)
        .expect("answers")
        .expect("sets");
    assert_eq!(fixture.endpoint.wait_for_accepted(2)[1], "held");
}

#[test]
fn only_listed_destinations_outside_the_cluster_get_requests() {
    let mut fixture = PushedTopic::start(ok);
    let socket = TcpListener::bind((second_host(), 0)).expect("a free port");
    let no_entry = format!("push.allow has no entry for {}", socket.local_addr().expect("an address"));
    let unlisted = Endpoint::start_on(socket);
    let own = [fixture.node.process.http(), fixture.node.process.kafka()]
        .map(|address| (format!("http://{address}/"), "a port of this cluster"));
    for (url, why) in own.into_iter().chain([(unlisted.url(), no_entry.as_str())]) {
        let error = fixture.try_create("s", &format!("url={url}")).expect_err(&url);
        assert!(error.code() == Some(ErrorCode::PolicyViolation) && error.to_string().contains(why), "{error}");
    }
    fixture.create("");
    fixture.produce("a");
    let cluster = &fixture.endpoint.wait_for_calls(1)[0].headers["highwater-cluster"];
    let caller = fixture.node.caller().with("Highwater-Cluster", cluster);
    caller.post("/v1/topics/t/records", "{}").fails(403, "its own cluster");

    // The operator takes the entry away.
    fixture.wait_for_metric("records_total", "done", 1);
    fixture.node.keep_address();
    fixture.node.stop();
    fixture.node.restart_with(&[]);
    fixture.wire = fixture.node.connect();
    fixture.produce("b");
    assert!(
        fixture
            .wait_for_state(DeliveryState::Stopped)
            .last_error
            .expect("a reason")
            .starts_with("push.allow has no entry")
    );
    assert_eq!((fixture.endpoint.calls().len(), unlisted.calls().len()), (1, 0));
}

#[test]
fn https_needs_a_certificate_of_a_known_ca_for_the_name_in_the_url() {
    let certificates = Certificates::new(&["localhost".to_owned()]);
    let (endpoint, ca) = (Endpoint::start_with_tls(&certificates), certificates.text("localhost/ca.crt"));
    let url = format!("url=https://localhost:{}/", endpoint.address().port());
    let allowed = format!("127.0.0.1:{0},[::1]:{0}", endpoint.address().port());

    let mut fixture = PushedTopic::with_settings(&[("push.allow", &allowed)], ok);
    fixture.create(&url);
    fixture.produce("a");
    assert!(fixture.wait_for_state(DeliveryState::BackingOff).last_error.expect("a reason").contains("UnknownIssuer"));

    let mut fixture = PushedTopic::with_settings(&[("push.allow", &allowed), ("push.ca.file", &ca)], ok);
    fixture.create(&url);
    fixture.produce("b");
    assert_eq!(endpoint.wait_for_accepted(1), ["b"]);
    fixture.finish(&[]);
}

/// The bytes of records that wait are dropped. Those that come out later have to be the right ones, in the right order.
#[test]
fn a_backlog_comes_out_whole_and_in_order_after_an_outage() {
    let mut fixture = PushedTopic::start(|_| Reply::Status(503));
    fixture.create(QUICK);
    for batch in 0..10 {
        let record =
            |number: i64| Record::new(Some(&format!("k{}", number % 7)), Some(&format!("v{number}")), now_ms());
        let compression = [Compression::None, Compression::Lz4][batch as usize % 2];
        fixture.produce_to("t", compression, &(batch * 300..batch * 300 + 300).map(record).collect::<Vec<_>>());
    }
    fixture.wait_for_state(DeliveryState::BackingOff);
    fixture.endpoint.set(ok);
    fixture.wait_for_metric("records_total", "done", 3000);

    let mut numbers: Vec<i64> =
        fixture.endpoint.accepted().iter().map(|value| value[1..].parse().expect("a number")).collect();
    numbers.sort_by_key(|number| number % 7);
    assert_eq!(numbers, (0..7).flat_map(|key| (key..3000).step_by(7)).collect::<Vec<_>>());
    fixture.finish(&[]);
}

/// The node reads a record again for each attempt. One that retention has removed meanwhile must not hold back the next.
#[test]
fn a_record_that_is_deleted_while_it_waits_holds_back_nothing() {
    let mut fixture = PushedTopic::start(fails_at_bad);
    fixture.create(&format!("{QUICK} retry.max=-1 order=partition batch.max_records=1"));
    fixture.produce("bad");
    fixture.produce("next");
    fixture.endpoint.wait_for_calls(2);
    calls::delete_records(&mut fixture.wire, "t", 0, 1).expect("answers").expect("deletes");
    assert_eq!(fixture.endpoint.wait_for_accepted(1), ["next"]);
    fixture.wait_for_state(DeliveryState::Delivering);
}

/// A proxy says how long its backend needs for a restart. Quicker retries would use up the attempts.
#[test]
fn a_failed_record_waits_for_retry_after() {
    let mut replies = [Reply::Header(502, "Retry-After: 0.3".into())].into_iter();
    let mut fixture = PushedTopic::start(move |_| replies.next().unwrap_or(Reply::Status(200)));
    fixture.create(QUICK);
    fixture.produce("a");
    let calls = fixture.endpoint.wait_for_calls(2);
    assert!(calls[1].attempt() == 2 && calls[1].at - calls[0].at >= Duration::from_millis(290));
    fixture.finish(&[]);
}

/// An SDK of CloudEvents has produced the record, and the receiver knows duplicates by source and id.
#[test]
fn a_record_that_is_a_cloud_event_keeps_its_attributes() {
    let mut fixture = PushedTopic::start(ok);
    fixture.create("format=cloudevents");
    let given = pairs("ce_specversion=1.0 ce_id=ID1 ce_source=/shop ce_type=paid ce_subject=ü ce_a:b=1 other=1");
    let headers = given.into_iter().map(|(key, value)| Header { key: key.into(), value: Some(value.into()) }).collect();
    fixture.produce_to("t", Compression::None, &[Record { headers, ..Record::new(None, Some("{}"), 1500) }]);
    let call = fixture.endpoint.wait_for_calls(1).remove(0);
    let names = ["ce-id", "ce-source", "ce-type", "ce-subject", "accept-encoding"];
    assert_eq!(names.map(|name| &call.headers[name]), ["ID1", "/shop", "paid", "%C3%BC", "identity"]);
    fixture.finish(&[]);
}

/// Returns records with keys of their own, as words for [`PushedTopic::produce`].
fn keyed(value: &str, count: usize) -> String {
    (0..count).map(|number| format!("{value}{number}={value} ")).collect()
}

fn ids_of(call: &Call, value: &str) -> Vec<serde_json::Value> {
    call.records().iter().filter(|record| record["value_text"] == value).map(|record| record["id"].clone()).collect()
}

#[test]
fn records_without_an_order_show_their_back_off_and_a_change_ends_it() {
    let mut fixture = PushedTopic::start(|call| Reply::Status(if call.attempt() == 1 { 500 } else { 200 }));
    fixture.create("order=none retry.min_ms=600000");
    fixture.produce("a");
    fixture.wait_for_state(DeliveryState::BackingOff);
    fixture.alter("lanes=2");
    fixture.wait_for_metric("records_total", "done", 1);
}

#[test]
fn cloud_events_keep_their_mode_their_keys_and_their_trace() {
    const TRACE: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    let mut fixture =
        PushedTopic::start(|call| Reply::Status(if call.headers.contains_key("content-length") { 200 } else { 411 }));
    fixture.create("format=cloudevents order=partition");
    let headers = [("content-type", "Application/CloudEvents+JSON"), ("traceparent", TRACE)];
    let headers = headers.map(|(key, value)| Header { key: key.into(), value: Some(value.into()) }).to_vec();
    let structured = Record { headers, ..Record::new(None, Some("{}"), now_ms()) };
    let tombstone = Record { key: Some(vec![0, 200].into()), ..Record::new(None, None, now_ms()) };
    fixture.produce_to("t", Compression::None, &[structured, tombstone]);
    fixture.wait_for_metric("records_total", "done", 2);

    let calls = fixture.endpoint.calls();
    assert!(!calls[0].headers.keys().any(|name| name.starts_with("ce-")));
    assert_eq!(calls[0].headers["traceparent"], TRACE);
    assert_eq!(calls[1].headers["ce-partitionkey"], "AMg=");
}
