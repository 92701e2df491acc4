//! What callers of the HTTP port may cost a node, however they behave.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use bytes::Bytes;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Header, Record};
use highwater_tests::caller::Caller;
use highwater_tests::node::TestNode;
use highwater_tests::wire::Wire;
use highwater_tests::{calls, http, wait};
use serde_json::json;

const FEW_FILES: &[&str] = &["sh", "-c", "ulimit -n 256 && exec \"$@\"", "sh"];
const WRITE: &str = "/v1/topics/t/records";
const READ: &str = "/v1/topics/t/partitions/0/records";
const TAIL: &str = "/v1/tail?topic=t";
const PROBES: [&str; 4] = ["/healthz", "/livez", "/readyz", "/metrics"];
const MIB: usize = 1 << 20;

/// A node with a topic `t`.
struct HttpTopic {
    node: TestNode,
    http: Caller,
    wire: Wire,
}

impl HttpTopic {
    fn start(wrapper: &[&str], settings: &[(&str, &str)], partitions: i32) -> Self {
        let node = TestNode::start_under(wrapper, settings);
        let mut wire = node.connect();
        calls::create_topic(&mut wire, "t", partitions, &[]).expect("answers").expect("creates");
        Self { http: node.caller(), node, wire }
    }

    fn write(&mut self, partition: i32, value: &str) {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.push(&Record::new(None, Some(value), 1));
        let answer = calls::produce(&mut self.wire, "t", partition, -1, batch.build().expect("a batch"));
        assert_eq!(answer.expect("answers").error_code, 0);
    }

    /// Opens a connection, and sends these bytes.
    fn send(&self, bytes: &[u8]) -> TcpStream {
        let mut stream = TcpStream::connect(self.node.process.http()).expect("connects");
        stream.set_read_timeout(Some(Duration::from_secs(30))).expect("a deadline");
        stream.write_all(bytes).expect("the node takes the whole request");
        stream
    }

    fn check_probes(&self) {
        for path in PROBES {
            assert_eq!(http::get(self.node.process.http(), path).expect("answers").0, 200, "{path}");
        }
    }

    fn request_bytes(&self) -> u64 {
        self.node.process.first_metric("highwater_request_bytes_total ").expect("a metric")
    }
}

/// With a limit of 256 files, 300 idle connections ended the node, because its journal got no file.
#[test]
fn idle_connections_make_room_for_logs_callers_and_probes() {
    let mut fixture = HttpTopic::start(FEW_FILES, &[], 1);
    let starts: [&[u8]; 3] = [b"", b"GET /v1/sess", b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"];
    let _idle: Vec<_> = starts.iter().cycle().take(300).map(|start| fixture.send(start)).collect();
    fixture.check_probes();
    fixture.http.post(WRITE, "{}").json(200);
    fixture.wire = fixture.node.connect();
    // More than the first file of the journal holds.
    (0..20).for_each(|_| fixture.write(0, &"x".repeat(100_000)));
    fixture.node.stop();
}

#[test]
fn busy_callers_leave_connections_to_kafka_clients_and_probes() {
    let mut fixture = HttpTopic::start(FEW_FILES, &[], 1);
    let mut tails: Vec<_> = (0..64).map(|_| fixture.http.get(TAIL)).collect();
    assert!(tails.iter().all(|tail| tail.status == 200));
    let rejected = fixture.http.get(READ);
    assert_eq!(rejected.header("retry-after"), Some("1"));
    rejected.fails(429, "256 open files");
    let mut event_source = fixture.http.with("Accept", "text/event-stream").get(TAIL);
    assert_eq!(event_source.next("failure")["error"], "THROTTLING_QUOTA_EXCEEDED");

    fixture.wire = fixture.node.connect();
    fixture.write(0, "v");
    assert_eq!(tails[0].next("message")["value_text"], "v");
    let _clients: Vec<_> = (0..100).map(|_| fixture.node.connect()).collect();
    fixture.node.process.wait_for_log("closed a new one", Duration::from_secs(10)).expect("some are closed");
    fixture.check_probes();
}

#[test]
fn the_settings_for_connections_apply() {
    let fixture = HttpTopic::start(&[], &[("connections.max.idle.ms", "1000"), ("max.connections.per.ip", "2")], 1);
    for request in [b"".as_slice(), b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n"] {
        fixture.send(request).read_to_end(&mut Vec::new()).expect("the node closes an idle connection");
    }
    let _tails = [fixture.http.get(TAIL), fixture.http.get(TAIL)];
    fixture.http.get(READ).fails(429, "max.connections.per.ip");
    fixture.check_probes();
}

/// Each read whose caller had paused held 10 MiB.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn answers_that_are_not_read_keep_to_the_memory_budget() {
    let mut fixture = HttpTopic::start(&[], &[("queued.max.request.bytes", "16777216")], 1);
    // JSON needs six bytes for each, so one record is more than the sockets hold.
    (0..2).for_each(|_| fixture.write(0, &"\u{1}".repeat(900_000)));
    let mut paused = Vec::new();
    let growth = fixture.node.process.growth_while(|| paused.extend((0..3).map(|_| fixture.http.get(READ))));
    assert!(growth < 64 * MIB as u64, "{growth} bytes");
    // The first answer filled the budget, and the others have taken its memory.
    let last = paused.pop().expect("three").json(200);
    assert_eq!(last["records"][0]["offset"], "0");
    assert!(paused.remove(0).is_cut_short());
    fixture.check_probes();
}

/// A body of empty headers, or of numbers in the place of one, took twenty times its size.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn a_body_needs_little_more_memory_than_its_size() {
    let fixture = HttpTopic::start(&[], &[], 1);
    fixture.http.post(WRITE, "{}").json(200);
    for (start, item, end, reason) in [
        (r#"{"headers":["#, r#"["",""],"#, r#"["",""]]}"#, "10000 headers at most"),
        (r#"{"headers":[["a",["#, "0,", "0]]]}", "the value of a header"),
        (r#"{"partition":""#, "\u{7f}", r#""}"#, "is not a whole number"),
    ] {
        let body = [start, &item.repeat(4 * MIB / item.len()), end].concat();
        let growth = fixture.node.process.growth_while(|| fixture.http.post(WRITE, &body).fails(400, reason));
        assert!(growth < 5 * body.len() as u64, "{growth} bytes for {start}");
    }
    let topics = format!(r#"{{"topics":[{}""]}}"#, r#""","#.repeat(100_000));
    fixture.http.post("/v1/tickets", &topics).fails(413, "more than 50000 commas");
}

/// Each header of two bytes took 64 for every reader, so one compressed batch could take gigabytes.
#[test]
fn a_batch_with_too_many_headers_is_not_decoded() {
    let mut fixture = HttpTopic::start(&[], &[], 1);
    let headers = vec![Header { key: Bytes::new(), value: None }; 1_000_001];
    let mut batch = BatchBuilder::new(Compression::Zstd);
    batch.push(&Record { headers, ..Record::new(None, None, 1) });
    let answer = calls::produce(&mut fixture.wire, "t", 0, -1, batch.build().expect("a batch"));
    assert_eq!(answer.expect("answers").error_code, 0);
    fixture.http.get(READ).fails(500, "too many headers");
}

/// A caller that sends its whole request before it reads got a reset, because the node closed a socket with unread bytes.
#[test]
fn a_rejected_request_gets_its_answer_after_it_is_sent_whole() {
    let fixture = HttpTopic::start(&[], &[], 1);
    let body = "a".repeat(10 * MIB + 1);
    let post = |path: &str, framing: &str| {
        format!("POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n{framing}")
    };
    let whole = format!("Content-Length: {}\r\n\r\n{body}", body.len());
    let chunked = format!("Transfer-Encoding: chunked\r\n\r\n{:x}\r\n{body}{body}\r\n0\r\n\r\n", 2 * body.len());
    for (request, status) in [
        (post(WRITE, &whole), 413),
        (post(WRITE, &chunked), 413),
        (post("/v1/topics/other/records", &whole), 404),
        (post(WRITE, &format!("Cookie: {body}\r\n\r\n")), 431),
    ] {
        let mut answer = String::new();
        fixture.send(request.as_bytes()).read_to_string(&mut answer).expect("an answer");
        assert!(answer.starts_with(&format!("HTTP/1.1 {status} ")), "{answer}");
    }
}

/// For each record, a tail fetched all its partitions and sent all their offsets.
#[test]
fn a_record_in_a_tail_costs_nothing_for_idle_partitions() {
    const RECORDS: i32 = 10;
    let mut fixture = HttpTopic::start(&[], &[], 200);
    let mut tail = fixture.http.get(TAIL);
    let before = fixture.request_bytes();
    for partition in 0..RECORDS {
        fixture.write(partition * 7, "v");
        assert_eq!(tail.next("message")["partition"], partition * 7);
    }
    let bytes = (fixture.request_bytes() - before) / u64::from(RECORDS.unsigned_abs());
    assert!(bytes < 1000, "{bytes} bytes of requests for each record");
}

/// Each answer was built first, and then waited for memory. 200 such callers ended a node that had 1 GiB.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn unread_answers_of_the_registry_stay_within_their_share() {
    let mut fixture = HttpTopic::start(&[], &[("queued.max.request.bytes", "67108864")], 1);
    fixture.write(0, &"x".repeat(500_000));
    for number in 0..8 {
        let schema =
            json!({ "type": "record", "name": format!("R{number}"), "fields": [], "doc": "x".repeat(1_000_000) });
        fixture.http.register(&format!("s{number}"), &json!({ "schema": schema.to_string() }));
    }
    let before = fixture.node.process.peak();
    let _unread: Vec<_> = (0..50).map(|_| fixture.send(b"GET /schemas HTTP/1.1\r\nHost: localhost\r\n\r\n")).collect();
    let waiting = || fixture.node.process.metric(r#"highwater_shared_waiting{resource="http_bytes""#);
    wait::until("most of them wait", Duration::from_secs(60), || waiting() > 25.0);

    fixture.http.get(READ).json(200);
    wait::until("none waits", Duration::from_secs(60), || waiting() == 0.0);
    assert!(fixture.node.process.peak() - before < 150 * MIB as u64);
}

#[test]
fn a_small_schema_does_not_wait_for_large_ones() {
    let fixture = HttpTopic::start(&[], &[], 1);
    let messages: String =
        (0..2000).map(|number| format!("message M{number} {{ optional string text = 1; }}")).collect();
    let body = json!({ "schema": messages, "schemaType": "PROTOBUF" }).to_string();
    let caller = fixture.http.with("Content-Type", "application/json").with("Content-Length", &body.len().to_string());
    let mut large: Vec<_> =
        (0..40).map(|number| caller.begin("POST", &format!("/subjects/s{number}/versions"))).collect();
    large.iter_mut().for_each(|request| request.write(body.as_bytes()));
    let waiting = || fixture.node.process.metric(r#"highwater_shared_waiting{resource="schema_threads""#);
    wait::until("they wait", Duration::from_secs(60), || waiting() > 0.0);

    fixture.http.register("small", &json!({ "schema": r#""string""# }));
    assert!(waiting() > 0.0);
}
