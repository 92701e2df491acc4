//! Workers that receive and settle records over HTTP.

use std::process::Command;
use std::time::{Duration, Instant};

use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::caller::{Caller, Request};
use highwater_tests::calls;
use highwater_tests::clock::now_ms;
use highwater_tests::login_node::LoginNode;
use highwater_tests::node::TestNode;
use highwater_tests::programs::binary;
use highwater_tests::sasl::{self, Scram};
use serde_json::{Value, json};

const WRITE: &str = "/v1/topics/t/records";
const RECEIVE: &str = "/v1/queues/billing/receive";
const SETTLE: &str = "/v1/queues/billing/settle";
const WAITING: &str = r#"{"topics":["t"],"max":10,"wait_ms":20000}"#;
const SETTINGS: [(&str, &str); 2] = [("cluster.topics", "t:1:1,other:3:1"), ("offsets.topic.num.partitions", "1")];

/// Starts a node whose group `billing` has five attempts, and no back-off between them.
fn start(settings: &[(&str, &str)]) -> TestNode {
    let node = TestNode::start(&[&SETTINGS, settings].concat());
    for (name, value) in [("share.retry.backoff.ms", "0"), ("share.delivery.count.limit", "5")] {
        calls::set_group_config(&mut node.connect(), "billing", name, value).expect("answers").expect("sets");
    }
    node
}

fn records(answer: Value) -> Vec<Value> {
    assert_eq!(answer["unreadable"], json!([]));
    answer["records"].as_array().expect("records").clone()
}

#[track_caller]
fn receive(http: &Caller, body: &str) -> Vec<Value> {
    records(http.post(RECEIVE, body).json(200))
}

/// Returns key and attempt of each record, as in `a1 b2`.
fn summary(records: &[Value]) -> String {
    let one = |record: &Value| format!("{}{}", record["key"].as_str().expect("a key"), record["attempt"]);
    records.iter().map(one).collect::<Vec<_>>().join(" ")
}

/// Sends a receive that waits, and gives it the time of a shorter one to arrive.
fn begin_waiting(http: &Caller) -> Request {
    let caller = http.with("Content-Type", "application/json").with("Content-Length", &WAITING.len().to_string());
    let mut request = caller.begin("POST", RECEIVE);
    request.write(WAITING.as_bytes());
    assert_eq!(summary(&receive(http, r#"{"topics":["t"],"wait_ms":200}"#)), "");
    request
}

#[test]
fn a_record_comes_until_it_is_done_or_rejected() {
    let node = start(&[]);
    let http = node.caller();
    http.post(WRITE, r#"[{"key":"a","value":{"price":412.50}},{"key":"b"},{"key":"c"},{"key":"d"},{"key":"e"}]"#)
        .json(200);
    let first = receive(&http, "\u{feff}{\"topics\":[\"t\",\"t\"],\r\n\"wait_ms\":20000,\"lock_ms\":null}");
    assert_eq!(
        (summary(&first), &first[0]["value"], &first[0]["offset"]),
        ("a1".to_owned(), &json!({ "price": 412.5 }), &json!("0"))
    );
    let answer = http.post(RECEIVE, r#"{"topics":["t"],"max":10,"lock_ms":1000}"#).json(200);
    assert_eq!(answer["lock_ms"], 1000);
    let rest = records(answer);
    assert_eq!(summary(&rest), "b1 c1 d1 e1");

    let [b, c, d, e] = [0, 1, 2, 3].map(|at| &rest[at]["receipt"]);
    let outcomes = json!({ "done": [first[0]["receipt"]], "retry": [b], "reject": [c], "renew": [{ "receipt": d, "lock_ms": 600_000 }] });
    let results = http.post(SETTLE, &outcomes.to_string()).json(200);
    assert_eq!(results["results"][2], json!({ "receipt": c, "outcome": "reject" }));
    let again = receive(&http, r#"{"topics":["t"],"wait_ms":20000}"#);
    assert_eq!(summary(&again), "b2");
    // The lock of e ends, and that of d does not.
    assert_eq!(summary(&receive(&http, WAITING)), "e2");
    http.post(SETTLE, &json!({ "reject": [e] }).to_string()).fails(409, "INVALID_RECORD_STATE");

    let started = Instant::now();
    let outcomes = json!({ "done": [e, d], "retry": [{ "receipt": again[0]["receipt"], "delay_ms": 300 }] });
    http.post(SETTLE, &outcomes.to_string()).json(200);
    assert_eq!(summary(&receive(&http, WAITING)), "b3");
    assert!(started.elapsed() >= Duration::from_millis(290), "{:?}", started.elapsed());
    assert_eq!(http.post(SETTLE, "{}").json(200), json!({ "results": [] }));
    assert_eq!(records(http.post("/v1/queues/shipping/receive", WAITING).json(200)).len(), 5);
}

/// Workers answered `retry` while their service was down for ten seconds. The records came again at once, used up their
/// attempts, and were dropped.
#[test]
fn a_retry_backs_off_by_default_and_stays_in_the_depth() {
    let node = TestNode::start(&SETTINGS);
    let http = node.caller();
    http.post(WRITE, r#"[{"key":"a"},{"key":"b"}]"#).json(200);
    let [a, b] = <[Value; 2]>::try_from(receive(&http, WAITING)).expect("two records");

    let started = Instant::now();
    let retries = json!({ "retry": [a["receipt"], { "receipt": b["receipt"], "delay_ms": 3_600_000 }] });
    http.post(SETTLE, &retries.to_string()).json(200);
    assert_eq!(http.get("/v1/queues/billing").json(200)["depth"], 2);
    assert_eq!(summary(&receive(&http, WAITING)), "a2");
    assert!(started.elapsed() >= Duration::from_millis(1900), "{:?}", started.elapsed());
}

#[test]
fn a_backlog_in_one_partition_does_not_starve_the_others() {
    let node = start(&[]);
    let http = node.caller();
    let backlog = |partition| vec![json!({ "key": "k", "partition": partition }); 20];
    http.post("/v1/topics/other/records", &json!([backlog(0), backlog(1), backlog(2)].concat()).to_string()).json(200);
    http.post(WRITE, &json!(backlog(0)).to_string()).json(200);
    let one = |_| receive(&http, r#"{"topics":["t","other"],"wait_ms":20000}"#).remove(0);
    let places = (0..18).map(one).map(|record| format!("{}-{}", record["topic"], record["partition"]));
    assert_eq!(places.collect::<std::collections::BTreeSet<_>>().len(), 4);
}

#[test]
fn a_request_with_a_mistake_changes_nothing() {
    let node = start(&[]);
    let http = node.caller();
    http.post(WRITE, r#"[{"key":"a"},{"key":"b"}]"#).json(200);
    for (body, status, said) in [
        (r#"{"topics":["t"],"wait":5}"#, 400, "unknown field `wait`"),
        (r#"{"max":1}"#, 400, "missing field `topics`"),
        (r#"{"topics":[]}"#, 400, "name 1 to 100"),
        (r#"{"topics":["t"],"max":0}"#, 400, "max is 0: write a whole number from 1 to 1000"),
        (r#"{"topics":["t"],"wait_ms":"5"}"#, 400, "wait_ms is \"5\""),
        (r#"{"topics":["t"],"lock_ms":30}"#, 400, "lock_ms is 30: write a whole number from 1000 to 3600000"),
        (r#"{"topics":["t","missing"]}"#, 404, "topic missing does not exist"),
    ] {
        http.post(RECEIVE, body).fails(status, said);
    }
    http.post(&format!("{RECEIVE}?preview=1"), WAITING).fails(400, "unknown parameter preview");
    http.post(&format!("/v1/queues/{}/receive", "g".repeat(1025)), WAITING).fails(400, "1025 bytes");
    let received = receive(&http, WAITING);
    assert_eq!(summary(&received), "a1 b1");

    let [a, b] = [0, 1].map(|at| received[at]["receipt"].as_str().expect("a receipt"));
    let foreign = &http.post("/v1/queues/shipping/receive", WAITING).json(200)["records"][1]["receipt"];
    for (list, item, said) in [
        ("retyr", json!(b), "unknown field `retyr`"),
        ("reject", json!(b[1..]), "item 1 of reject: \""),
        ("reject", json!(7), "write a receipt in quotes"),
        ("reject", json!(a), "this receipt twice"),
        ("reject", foreign.clone(), "another group than billing"),
        ("reject", json!({ "receipt": b, "delay_ms": 5 }), "unknown field delay_ms: it has receipt, reason"),
        ("reject", json!({ "receipt": b, "reason": 7 }), "reason is not a text"),
        ("retry", json!({ "receipt": b, "delay_ms": -1 }), "delay_ms is -1"),
        ("renew", json!({ "receipt": b, "lock_ms": 3_600_001 }), "lock_ms is 3600001"),
    ] {
        http.post(SETTLE, &json!({ "done": [a], list: [item] }).to_string()).fails(400, said);
    }
    // A worker passes the whole text of an exception.
    http.post(SETTLE, &json!({ "retry": [a, { "receipt": b, "reason": "€".repeat(101) }] }).to_string()).json(200);
    assert_eq!(summary(&receive(&http, WAITING)), "a2 b2");
}

#[test]
fn a_record_that_cannot_be_decoded_is_listed_apart_and_comes_again() {
    let node = start(&[]);
    let http = node.caller();
    let mut batch = BatchBuilder::new(Compression::Zstd);
    // With an old timestamp, the next record would begin a new segment, and come in a response of its own.
    batch.push(&Record::new(Some("a"), Some(&"long ".repeat(100)), now_ms()));
    let batch = batch.build().expect("a batch");
    let mut wire = node.connect();
    assert_eq!(calls::produce(&mut wire, "t", 0, -1, batch).expect("answers").error_code, 0);
    node.spoil_stored_batch("t", 0);
    http.post(WRITE, r#"{"key":"b","value":1}"#).json(200);

    let answer = http.post(&format!("{RECEIVE}?as=base64"), WAITING).json(200);
    let (readable, unreadable) = (&answer["records"][0], &answer["unreadable"][0]);
    assert_eq!((&readable["offset"], &readable["value_base64"]), (&json!("1"), &json!("MQ==")), "{answer}");
    assert_eq!((&unreadable["offset"], &unreadable["error"]), (&json!("0"), &json!("CORRUPT_MESSAGE")), "{answer}");
    http.post(SETTLE, &json!({ "retry": [unreadable["receipt"]] }).to_string()).json(200);
    assert_eq!(http.post(RECEIVE, WAITING).json(200)["unreadable"][0]["attempt"], 2);
}

#[test]
fn a_worker_that_hangs_up_while_it_waits_locks_nothing() {
    let node = start(&[]);
    let http = node.caller();
    drop([(); 3].map(|()| begin_waiting(&http)));
    let patient = begin_waiting(&http);
    http.post(WRITE, r#"{"key":"a"}"#).json(200);
    assert_eq!(summary(&records(patient.answer().json(200))), "a1");
}

#[test]
fn callers_that_may_only_read_are_no_workers() {
    let node = start(&[("http.open", "read")]);
    let local = node.caller();
    let remote = local.with("X-Forwarded-For", "192.0.2.1");
    remote.post(RECEIVE, WAITING).fails(403, "may only read");
    remote.post(SETTLE, "{}").fails(403, "may only read");
    local.with("Origin", "https://other.example").post(RECEIVE, WAITING).fails(403, "http.cors.origins");
    local.post_as("text/plain", RECEIVE, WAITING.as_bytes()).fails(415, "Content-Type");
}

#[test]
fn a_worker_needs_its_login_and_its_rights_also_after_a_wait() {
    let authorizer = ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    let node = LoginNode::start(&[&SETTINGS[..], &[authorizer, ("super.users", "User:ANONYMOUS;User:admin")]].concat());
    let acl = |words: &str| {
        let address = node.address("INSIDE").to_string();
        let done = Command::new(binary()).arg("acl").args(words.split(' ')).args(["-b", &address]).output();
        assert!(done.as_ref().is_ok_and(|done| done.status.success()), "{done:?}");
    };
    let set_password = |user, password| {
        for scram in [Scram::Sha256, Scram::Sha512] {
            assert_eq!(sasl::set_password(&mut node.inside(), scram, user, password).expect("answers"), 0);
        }
    };
    set_password("admin", "secret");
    let http = Caller::new(node.process.http());
    let (admin, orders) = (http.with_password("admin", "secret"), http.with_password("orders", "secret"));

    orders.post(RECEIVE, WAITING).fails(403, "orders may not use group billing");
    orders.post(SETTLE, "{}").fails(403, "orders may not use group billing");
    acl("allow orders read group:billing");
    orders.post(RECEIVE, WAITING).fails(403, "orders may not read topic t");
    let ticket = admin.post("/v1/tickets", r#"{"topics":["t"]}"#).json(200);
    for route in [RECEIVE, SETTLE] {
        http.post(&format!("{route}?ticket={}", ticket["ticket"].as_str().expect("a ticket")), WAITING)
            .fails(401, "log in");
    }

    acl("allow orders read topic:t");
    let waiting = begin_waiting(&orders);
    set_password("orders", "newer");
    waiting.answer().fails(401, "the login has ended");

    let orders = http.with_password("orders", "newer");
    let waiting = begin_waiting(&orders);
    acl("deny orders read topic:t");
    admin.post(WRITE, r#"{"key":"a"}"#).json(200);
    waiting.answer().fails(403, "TOPIC_AUTHORIZATION_FAILED");
    let received = receive(&admin, WAITING);
    assert_eq!(summary(&received), "a1");

    // A receipt gives no rights.
    orders
        .post(SETTLE, &json!({ "done": [received[0]["receipt"]] }).to_string())
        .fails(403, "TOPIC_AUTHORIZATION_FAILED");
    admin.post(SETTLE, &json!({ "retry": [received[0]["receipt"]] }).to_string()).json(200);
    assert_eq!(summary(&receive(&admin, WAITING)), "a2");
}

fn settle_all<'a>(http: &Caller, outcome: &str, records: impl IntoIterator<Item = &'a Value>) {
    let receipts: Vec<&Value> = records.into_iter().map(|record| &record["receipt"]).collect();
    http.post(SETTLE, &json!({ outcome: receipts }).to_string()).json(200);
}

#[test]
fn a_job_writes_no_more_beside_many_unfinished_records() {
    let node = start(&[]);
    let http = node.caller();
    let stored = || node.process.metric(r#"highwater_log_bytes{topic="__consumer_offsets""#);
    let bytes_of_a_job = || {
        http.post(WRITE, "{}").json(200);
        let job = receive(&http, WAITING);
        let before = stored();
        settle_all(&http, "done", &job);
        stored() - before
    };
    let alone = bytes_of_a_job();

    http.post(WRITE, &json!(vec![json!({}); 1000]).to_string()).json(200);
    let held = receive(&http, r#"{"topics":["t"],"max":1000,"lock_ms":600000}"#);
    settle_all(&http, "done", held.iter().step_by(2));
    let beside_many = bytes_of_a_job();
    assert!(beside_many < 4.0 * alone, "{beside_many} bytes against {alone}");
}

#[test]
fn a_last_attempt_has_no_records_of_other_partitions_beside_it() {
    let node = start(&[]);
    let http = node.caller();
    http.post("/v1/topics/other/records", r#"[{"partition":0},{"partition":1},{"partition":2}]"#).json(200);
    let mut last_attempts = 0;
    while last_attempts < 3 {
        let records = receive(&http, r#"{"topics":["other"],"max":10,"wait_ms":20000}"#);
        assert!(!records.is_empty());
        if records.iter().any(|record| record["attempt"] == 5) {
            assert_eq!(records.len(), 1);
            last_attempts += 1;
        }
        settle_all(&http, "retry", &records);
    }
}

#[test]
fn workers_on_many_partitions_share_one_wait_and_miss_no_record() {
    let node = start(&[("cluster.topics", "t:40:1")]);
    let http = node.caller();
    let at_once = r#"{"topics":["t"]}"#;
    for partition in (0..40).step_by(7) {
        assert_eq!(summary(&receive(&http, at_once)), "");
        http.post(WRITE, &json!({ "key": "a", "partition": partition }).to_string()).json(200);
        let first = receive(&http, at_once);
        assert_eq!(summary(&receive(&http, at_once)), "");
        settle_all(&http, "retry", &first);
        let second = receive(&http, at_once);
        assert_eq!(summary(&second), "a2");
        settle_all(&http, "done", &second);
    }

    let requests = || node.process.metric(r#"highwater_requests_total{api="ReceiveRecords""#);
    let first = begin_waiting(&http);
    let before = requests();
    let others: Vec<Request> = (0..10).map(|_| begin_waiting(&http)).collect();
    assert!(requests() - before < 10.0);
    drop(others);
    http.post(WRITE, r#"{"key":"b","partition":39}"#).json(200);
    assert_eq!(summary(&records(first.answer().json(200))), "b1");
}

#[test]
fn an_ordered_queue_hands_out_one_record_of_each_key_at_a_time() {
    let node = start(&[]);
    calls::set_group_config(&mut node.connect(), "billing", "share.order", "key").expect("answers").expect("sets");
    let http = node.caller();
    http.post(WRITE, r#"[{"key":"a"},{"key":"a"},{"key":"b"},{"key":"a"}]"#).json(200);
    let first = receive(&http, WAITING);
    assert_eq!(summary(&first), "a1 b1");

    // A retry keeps the key's turn.
    http.post(SETTLE, &json!({ "retry": [first[0]["receipt"]] }).to_string()).json(200);
    let again = receive(&http, WAITING);
    assert_eq!((summary(&again), &again[0]["offset"]), ("a2".to_owned(), &json!("0")));

    // The acknowledgement wakes a worker that waits.
    let waiting = begin_waiting(&http);
    http.post(SETTLE, &json!({ "done": [again[0]["receipt"]] }).to_string()).json(200);
    let second = records(waiting.answer().json(200));
    assert_eq!((summary(&second), &second[0]["offset"]), ("a1".to_owned(), &json!("1")));

    http.post(SETTLE, &json!({ "reject": [second[0]["receipt"]] }).to_string()).json(200);
    assert_eq!(receive(&http, WAITING)[0]["offset"], "3");
}
