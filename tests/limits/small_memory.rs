//! A node that finds a limit of 256 MiB, and clients that leave groups and producers behind.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Barrier;
use std::time::{Duration, Instant};

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::frame::{self, concatenated};
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use highwater_protocol::message::produce_request::PartitionProduceData;
use highwater_protocol::message::{
    ApiVersionsRequest, ConsumerGroupHeartbeatRequest, FetchRequest, OffsetCommitRequest, ProduceRequest,
};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::clock::now_ms;
use highwater_tests::node::TestNode;
use highwater_tests::process::raise_open_files;
use highwater_tests::wire::Wire;
use highwater_tests::{calls, http};

const LIMIT_BYTES: u64 = 256 << 20;
const PARTITIONS: i32 = 100;

/// Starts a node that sees the files of such a cgroup, in both versions. Nothing enforces the limit.
fn start() -> TestNode {
    let script = format!(
        "mount -t tmpfs none /sys/fs/cgroup && cd /sys/fs/cgroup && mkdir memory && echo {LIMIT_BYTES} > memory.max && \
         cp memory.max memory/memory.limit_in_bytes && exec \"$@\""
    );
    let wrapper = ["unshare", "--mount", "sh", "-c", &script, "sh"];
    let node = TestNode::start_under(&wrapper, &[("offsets.topic.num.partitions", "1")]);
    node.create_topic("t", PARTITIONS, &[]);
    node
}

/// Commits an offset for each partition, and returns the error code.
fn commit(wire: &mut Wire, group: usize) -> i16 {
    let partition = |partition_index| OffsetCommitRequestPartition {
        partition_index,
        committed_metadata: Some("m".repeat(1000)),
        ..Default::default()
    };
    let partitions = (0..PARTITIONS).map(partition).collect();
    let topics = vec![OffsetCommitRequestTopic { name: "t".to_owned(), partitions, ..Default::default() }];
    let request = OffsetCommitRequest { group_id: format!("g{group}"), topics, ..Default::default() };
    wire.call(&request, 8).expect("answers").topics[0].partitions[0].error_code
}

/// Joins a group of the newer protocol, and returns the error code.
fn join(wire: &mut Wire, group: &str) -> i16 {
    let request = ConsumerGroupHeartbeatRequest {
        group_id: group.to_owned(),
        rebalance_timeout_ms: 60_000,
        subscribed_topic_names: Some(vec!["t".to_owned()]),
        topic_partitions: Some(Vec::new()),
        ..Default::default()
    };
    wire.call(&request, 0).expect("answers").error_code
}

/// Sends the first batch of a producer to each partition. Returns the error code and the offset in the first one.
fn produce(wire: &mut Wire, producer_id: i64) -> (i16, i64) {
    let mut builder = BatchBuilder::new(Compression::None).producer(producer_id, 0, 0);
    builder.push(&Record::new(Some("key"), Some("value"), now_ms()));
    let mut request = calls::produce_request("t", 0, 1, builder.build().expect("builds"));
    let partitions = &mut request.topic_data[0].partition_data;
    *partitions = (0..PARTITIONS).map(|index| PartitionProduceData { index, ..partitions[0].clone() }).collect();

    let response = wire.call(&request, 9).expect("answers");
    let first = &response.responses[0].partition_responses[0];
    (first.error_code, first.base_offset)
}

#[track_caller]
fn check_warning(node: &TestNode, expected: &str) {
    let health = node.run(&["cluster", "health"], "").all_text();
    assert!(health.contains(expected), "{health}");
    assert!(node.process.wait_for_log("is nearly used up", Duration::from_secs(30)).is_some());
    assert!(node.process.peak() < LIMIT_BYTES, "{} bytes", node.process.peak());
}

/// With 12,000 abandoned groups, each scrape got the node killed.
#[test]
#[ignore = "needs root"]
fn abandoned_groups_fill_neither_the_memory_nor_the_page_of_metrics() {
    let node = start();
    node.ok(&["group", "reset", "g0", "-t", "t", "--to", "start", "--yes"], "");
    let mut wire = node.connect();
    let groups = (0..1000).find(|group| commit(&mut wire, *group) != 0).expect("a group has to wait");
    assert_eq!(commit(&mut wire, groups), ErrorCode::CoordinatorLoadInProgress.number());
    assert_eq!(commit(&mut wire, 0), 0, "an old group still commits");
    let begun = Instant::now();
    assert_eq!(join(&mut wire, "new"), ErrorCode::CoordinatorLoadInProgress.number());
    assert!(begun.elapsed() >= Duration::from_millis(500), "a client without a back-off is slowed down");

    let (_, page) = http::get(node.process.http(), "/metrics").expect("answers");
    let has = |group: usize| page.contains(&format!("kafka_consumergroup_lag_sum{{consumergroup=\"g{group}\""));
    assert!(has(0) && has(groups - 1) && !has(1), "those that were used last stay");
    let omitted = groups - page.matches("\nkafka_consumergroup_members{").count();
    assert!(page.contains(&format!("\nhighwater_metrics_omitted_groups {omitted}\n")));
    assert!(page.len() < 7 << 20, "{} bytes", page.len());
    check_warning(&node, "of its 64 MiB of memory for groups, so new ones wait");

    node.ok(&["group", "delete", "g1", "--yes"], "");
    node.ok(&["group", "delete", "g2", "--yes"], "");
    assert_eq!(commit(&mut wire, groups), 0);
}

/// Each partition had a limit, but their sum had none.
#[test]
#[ignore = "needs root"]
fn producers_of_all_partitions_share_a_limit() {
    let node = start();
    let mut wire = node.connect();
    let producers = (0..1000).find(|id| produce(&mut wire, *id).0 != 0).expect("a producer has to wait");
    assert!(producers > 900, "{producers}");
    assert_eq!(produce(&mut wire, producers).0, ErrorCode::NotEnoughReplicas.number());
    assert_eq!(produce(&mut wire, 0), (0, 0), "a retry is recognized");
    check_warning(&node, "of its 32 MiB of memory for producers, so new ones wait");
}

/// 3,000 connections in the middle of a small request took all of the memory.
#[test]
#[ignore = "needs root"]
fn connections_follow_the_memory_unless_their_limit_is_set() {
    raise_open_files(3000);
    let node = start();
    let connect = || {
        let mut wire = node.connect();
        wire.call(&ApiVersionsRequest::default(), 0).is_ok().then_some(wire)
    };
    let mut open: Vec<Wire> = std::iter::from_fn(connect).take(3000).collect();
    assert!((2000..=2048).contains(&open.len()), "{} connections", open.len());
    assert!(node.process.wait_for_log("the limit for this node's memory", Duration::from_secs(30)).is_some());

    open.truncate(1900);
    node.ok(&["cluster", "config", "--set", "max.connections=3000"], "");
    open.extend(std::iter::from_fn(connect).take(300));
    assert_eq!(open.len(), 2200);
}

#[test]
#[ignore = "needs root"]
fn limits_of_schemas_batches_requests_and_tails_follow_the_memory() {
    let node = start();
    let (_, page) = http::get(node.process.http(), "/metrics").expect("answers");
    assert!(page.contains("\nhighwater_registry_max_bytes 8388608\n"), "{page}");

    node.create_topic("keyed", 1, &[("cleanup.policy", "compact")]);
    let mut builder = BatchBuilder::new(Compression::Zstd);
    builder.push(&Record::new(Some("key"), Some(&"v".repeat(33 << 20)), now_ms()));
    let request = calls::produce_request("keyed", 0, 1, builder.build().expect("builds"));
    let response = node.connect().call(&request, 9).expect("answers");
    let message = response.responses[0].partition_responses[0].error_message.clone().unwrap_or_default();
    assert!(message.contains("33554432"), "{message}");

    let mut wire = node.connect();
    wire.send_bytes(&(33_i32 << 20).to_be_bytes()).expect("sends");
    assert!(node.process.wait_for_log("34603008", Duration::from_secs(30)).is_some());

    let tail = || node.caller().get("/v1/tail?topic=keyed");
    let _open: Vec<_> = (0..125).map(|_| tail()).collect();
    tail().fails(429, "125 tails");
}

fn produce_frame(value_bytes: usize) -> Vec<u8> {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(&Record::new(None, Some(&"v".repeat(value_bytes)), now_ms()));
    let request = calls::produce_request("unknown", 0, 1, builder.build().expect("builds"));
    concatenated(&frame::request(1, "test", &request, calls::PRODUCE).expect("encodes")).to_vec()
}

/// Each held a part of its memory and waited for more, until the node closed most of them.
#[test]
#[ignore = "needs root"]
fn large_requests_that_arrive_together_are_all_answered() {
    const CLIENTS: usize = 150;
    let node = start();
    let request = produce_frame(900_000);
    let (beginning, rest) = request.split_at(100_000);
    let all_have_begun = Barrier::new(CLIENTS);
    let wires: Vec<Wire> = (0..CLIENTS).map(|_| node.connect()).collect();
    std::thread::scope(|threads| {
        for mut wire in wires {
            let all_have_begun = &all_have_begun;
            threads.spawn(move || {
                let begun = wire.send_bytes(beginning);
                all_have_begun.wait();
                begun.and_then(|()| wire.send_bytes(rest)).expect("sends");
                wire.receive::<ProduceRequest>(calls::PRODUCE).expect("answers");
            });
        }
    });
}

/// 250 producers that had each sent one large batch got the node killed.
#[test]
#[ignore = "needs root"]
fn busy_connections_do_not_keep_the_buffers_of_their_largest_requests() {
    let node = start();
    let before = node.process.resident();
    // The next request begins at once, so no buffer is ever empty.
    let request = [produce_frame(900_000), vec![0]].concat();
    let mut wires: Vec<Wire> = (0..150).map(|_| node.connect()).collect();
    for wire in &mut wires {
        wire.send_bytes(&request).expect("sends");
        wire.receive::<ProduceRequest>(calls::PRODUCE).expect("answers");
    }
    let grown = node.process.resident().saturating_sub(before);
    assert!(grown < 64 << 20, "{grown} bytes");
}

/// 1,000 consumers that waited for 1,000 partitions got the node killed.
#[test]
#[ignore = "needs root"]
fn consumers_poll_if_there_is_no_memory_to_wait_for_their_partitions() {
    raise_open_files(3000);
    let node = start();
    let partition = |partition| FetchPartition { partition, partition_max_bytes: 1000, ..Default::default() };
    let topic = FetchTopic {
        topic: "t".to_owned(),
        partitions: (0..PARTITIONS).map(partition).collect(),
        ..Default::default()
    };
    let request = FetchRequest { max_wait_ms: 600_000, min_bytes: 1, topics: vec![topic], ..Default::default() };
    let send = || {
        let mut wire = node.connect();
        wire.send(&request, 6).expect("sends");
        wire
    };
    let has_records = |mut wire: Wire| {
        let (_, response) = wire.receive::<FetchRequest>(6).expect("answers");
        assert_eq!(response.responses[0].partitions.len(), PARTITIONS as usize);
        response.responses[0].partitions[0].records.as_ref().is_some_and(|records| !records.is_empty())
    };

    let first = send();
    let _others: Vec<Wire> = (0..900).map(|_| send()).collect();
    assert!(node.process.wait_for_log("too many consumers wait", Duration::from_secs(60)).is_some());
    let begun = Instant::now();
    assert!(!has_records(send()));
    assert!(begun.elapsed() >= Duration::from_millis(500), "a consumer that polls does not spin");

    produce(&mut node.connect(), 0);
    assert!(has_records(first));
    assert!(has_records(send()));
}

/// 1,000 HTTP callers in the middle of their bodies got the node killed.
#[test]
#[ignore = "needs root"]
fn http_bodies_take_turns() {
    raise_open_files(3000);
    let node = start();
    let body = format!(r#"{{"value":"{}"}}"#, "v".repeat(63_000));
    let headers = format!("Host: localhost\r\nContent-Type: application/json\r\nContent-Length: {}", body.len());
    let request = format!("POST /v1/topics/t/records HTTP/1.1\r\n{headers}\r\n\r\n{body}");
    let (beginning, rest) = request.as_bytes().split_at(60_000);

    let before = node.process.resident();
    let mut callers = Vec::new();
    for _ in 0..900 {
        let mut caller = TcpStream::connect(node.process.http()).expect("connects");
        caller.write_all(beginning).expect("sends");
        callers.push(caller);
    }
    for caller in &mut callers {
        // The node may have rejected it meanwhile.
        drop(caller.write_all(rest));
    }

    let mut accepted = 0;
    for mut caller in callers {
        let mut status = [0; 12];
        // A busy node closes connections whose request it has not read yet.
        if caller.read_exact(&mut status).is_err() {
            continue;
        }
        assert!([b"HTTP/1.1 200", b"HTTP/1.1 429"].contains(&&status), "{}", String::from_utf8_lossy(&status));
        accepted += usize::from(status.ends_with(b"200"));
    }
    assert!(accepted > 0);
    let grown = node.process.peak().saturating_sub(before);
    assert!(grown < 128 << 20, "{grown} bytes");
}

/// A group on 1,000 partitions took twenty times what it counted as.
#[test]
fn the_assignment_of_a_group_counts_as_memory() {
    let node = TestNode::start(&[("offsets.topic.num.partitions", "1")]);
    node.create_topic("t", PARTITIONS, &[]);
    node.ok(&["group", "reset", "g", "-t", "t", "--to", "start", "--yes"], "");
    let counted = || -> u64 { node.process.first_metric("highwater_state_bytes{kind=\"groups\"} ").expect("a metric") };
    let before = counted();
    assert_eq!(join(&mut node.connect(), "new"), 0);
    assert!(counted() > before + 20_000, "{before} and {} bytes", counted());
}
