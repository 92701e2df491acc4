//! A node that finds a limit of 256 MiB. It rejects nobody while half of that is free, and never uses all of it.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Barrier;
use std::time::{Duration, Instant};

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::frame::{self, concatenated};
use highwater_protocol::message::create_acls_request::AclCreation;
use highwater_protocol::message::delete_acls_request::DeleteAclsFilter;
use highwater_protocol::message::describe_configs_request::DescribeConfigsResource;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::join_group_request::JoinGroupRequestProtocol;
use highwater_protocol::message::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use highwater_protocol::message::produce_request::PartitionProduceData;
use highwater_protocol::message::sync_group_request::SyncGroupRequestAssignment;
use highwater_protocol::message::{
    ApiVersionsRequest, ConsumerGroupHeartbeatRequest, CreateAclsRequest, DeleteAclsRequest, DeleteGroupsRequest,
    DescribeAclsRequest, DescribeConfigsRequest, FetchRequest, JoinGroupRequest, JoinGroupResponse, ListGroupsRequest,
    OffsetCommitRequest, OffsetFetchRequest, ProduceRequest, SyncGroupRequest,
};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::clock::now_ms;
use highwater_tests::node::TestNode;
use highwater_tests::process::{Process, raise_open_files};
use highwater_tests::size::scaled;
use highwater_tests::wire::Wire;
use highwater_tests::{calls, http, wait};

pub(crate) const LIMIT_BYTES: u64 = 256 << 20;
/// Less than any node uses, even after its allocator has returned all free pages.
pub(crate) const TOO_FEW_BYTES: u64 = 4 << 20;
const PARTITIONS: i32 = 100;
pub(crate) const WITHIN: Duration = Duration::from_secs(60);

/// Starts a node that sees the files of such a cgroup, in both versions. Nothing enforces the limit.
pub(crate) fn start() -> TestNode {
    start_with(&[])
}

pub(crate) fn start_with(settings: &[(&str, &str)]) -> TestNode {
    let node = with_limit(|wrapper| {
        TestNode::start_under(wrapper, &[settings, &[("offsets.topic.num.partitions", "4")]].concat())
    });
    node.create_topic("t", PARTITIONS, &[]);
    node
}

/// Calls `start` with the command that shows a node those files.
pub(crate) fn with_limit<T>(start: impl FnOnce(&[&str]) -> T) -> T {
    let script = format!(
        "mount -t tmpfs none /sys/fs/cgroup && cd /sys/fs/cgroup && mkdir memory && echo {LIMIT_BYTES} > memory.max && \
         cp memory.max memory/memory.limit_in_bytes && exec \"$@\""
    );
    start(&["unshare", "--mount", "sh", "-c", &script, "sh"])
}

pub(crate) fn set_limit(node: &TestNode, bytes: u64) {
    set_process_limit(&node.process, bytes);
}

/// Sets `memory.high` of a running node, and waits until it has noticed that.
pub(crate) fn set_process_limit(process: &Process, bytes: u64) {
    let file = format!("/proc/{}/root/sys/fs/cgroup/memory.high", process.pid());
    std::fs::write(file, bytes.to_string()).expect("writes");
    let limit = || process.first_metric::<u64>("highwater_memory_limit_bytes ");
    wait::until("the node has read its limit", WITHIN, || limit() == Some(bytes));
}

fn used_bytes(node: &TestNode) -> u64 {
    node.process.first_metric("highwater_memory_used_bytes ").expect("a metric")
}

/// The kernel would evict the pages of the program, of which a debug build has many.
#[track_caller]
pub(crate) fn check_peak(node: &TestNode) {
    let heap_bytes = node.process.peak() - node.process.resident_files();
    println!("the heap had at most {} MiB", heap_bytes >> 20);
    assert!(heap_bytes < LIMIT_BYTES / 16 * 15, "{heap_bytes} bytes");
}

pub(crate) fn health(node: &TestNode) -> String {
    node.run(&["cluster", "health"], "").all_text()
}

/// Returns a connection if the node answers on it.
fn served(node: &TestNode) -> Option<Wire> {
    let mut wire = node.connect();
    wire.call(&ApiVersionsRequest::default(), 0).is_ok().then_some(wire)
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

/// Checks a node on which new clients wait.
#[track_caller]
fn check_warning(node: &TestNode, expected: &str) {
    let health = health(node);
    assert!(health.contains(expected), "{health}");
    assert!(node.process.wait_for_log("is nearly used up", WITHIN).is_some());
    check_peak(node);
}

/// With 12,000 abandoned groups, each scrape got the node killed.
#[test]
#[ignore = "needs root"]
fn abandoned_groups_fill_neither_the_memory_nor_the_page_of_metrics() {
    let node = start();
    node.ok(&["group", "reset", "g0", "-t", "t", "--to", "start", "--yes"], "");
    let mut wire = node.connect();
    let groups = (0..2000).find(|group| commit(&mut wire, *group) != 0).expect("a group has to wait");
    assert!(used_bytes(&node) > LIMIT_BYTES / 2, "{groups} groups wait early");

    // The use wavers around the threshold, so the rest needs a lower limit.
    set_limit(&node, LIMIT_BYTES / 8 * 7);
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
    check_warning(&node, "MiB of memory for groups, so new groups, members and offsets wait");

    let unused: Vec<String> = (1..groups / 2).map(|group| format!("g{group}")).collect();
    wire.call(&DeleteGroupsRequest { groups_names: unused }, 0).expect("answers");
    wait::until("a new group may commit", WITHIN, || commit(&mut wire, groups) == 0);
}

/// After a redeployment, new producers waited for six minutes on a node that used an eighth of its memory. Before that, each
/// partition had a limit, but their sum had none.
#[test]
#[ignore = "needs root"]
fn producers_wait_only_when_memory_is_short() {
    let node = start();
    let mut wire = node.connect();
    // An eighth of the memory was full with 932.
    for id in 0..1100 {
        assert_eq!(produce(&mut wire, id).0, 0);
    }
    assert_eq!(health(&node).trim(), "healthy");

    set_limit(&node, used_bytes(&node) / 4 * 5);
    assert_eq!(produce(&mut wire, 1100).0, ErrorCode::NotEnoughReplicas.number());
    assert_eq!(produce(&mut wire, 0), (0, 0), "a retry is recognized");
    check_warning(&node, "MiB of memory for producers, so new ones wait");

    set_limit(&node, LIMIT_BYTES);
    assert_eq!(produce(&mut wire, 1100).0, 0);
}

/// A node rejected its 2,049th connection, however idle the others were. Before that, 3,000 connections in the middle of a small
/// request took all of the memory.
#[test]
#[ignore = "needs root"]
fn connections_are_rejected_only_when_memory_is_short() {
    raise_open_files(5000);
    let node = start();
    let mut open: Vec<Wire> = std::iter::from_fn(|| served(&node)).take(4500).collect();
    assert_eq!(open.len(), 4500);

    let request = produce_frame(63_000);
    for wire in &mut open {
        wire.stream().set_nonblocking(true).expect("sets");
        // The node may have stopped reading.
        drop(wire.stream().write(&request[..60_000]));
    }
    assert!(node.process.wait_for_log("no memory for the request", WITHIN).is_some());
    check_peak(&node);
    drop(open);
    wait::until("the node has recovered", WITHIN, || {
        // On a busy host, any of these requests can time out while the node closes thousands of connections.
        let Ok((_, page)) = http::get(node.process.http(), "/metrics") else { return false };
        let used = page.lines().find_map(|line| line.strip_prefix("highwater_memory_used_bytes "));
        used.is_some_and(|bytes| bytes.parse::<u64>().expect("a number") < LIMIT_BYTES / 3)
    });

    let _idle: Vec<Wire> = (0..300).map(|_| served(&node).expect("is served")).collect();
    set_limit(&node, TOO_FEW_BYTES);
    wait::until("new connections are rejected", WITHIN, || served(&node).is_none());
    assert!(node.process.wait_for_log("or give the node more memory", WITHIN).is_some());
    let health = health(&node);
    assert!(health.contains("so it rejects new connections and partitions"), "{health}");
}

/// Health said nothing while another process took nine tenths of the container.
#[test]
#[ignore = "needs root"]
fn health_warns_if_others_fill_the_container() {
    let node = start();
    let stat = format!("/proc/{}/root/sys/fs/cgroup/memory.stat", node.process.pid());
    // The second amount leaves the node less than it uses.
    for others_bytes in [LIMIT_BYTES / 16 * 13, LIMIT_BYTES] {
        for file in [&stat.replace("memory.stat", "memory/memory.stat"), &stat] {
            std::fs::write(file, format!("anon {others_bytes}\n")).expect("writes");
        }
        wait::until("the node has measured that", WITHIN, || used_bytes(&node) >= others_bytes - TOO_FEW_BYTES);
        let health = health(&node);
        assert!(health.contains("other processes or files in memory use"), "{health}");
    }
}

/// Closing slow clients frees their memory, so health saw no shortage while they were closed.
#[test]
fn health_warns_after_a_connection_was_closed_for_memory() {
    let node = TestNode::start(&[("queued.max.request.bytes", "1048576")]);
    let request = produce_frame(900_000);
    let mut slow_clients: Vec<Wire> = (0..3).map(|_| node.connect()).collect();
    for wire in &mut slow_clients {
        wire.send_bytes(&request[..100_000]).expect("sends");
    }
    wait::until("health warns", WITHIN, || health(&node).contains("has recently closed connections to free memory"));
}

/// Applications on the same host had taken all connections, and no command could say so or raise the limit.
#[test]
fn the_command_line_and_the_console_work_at_the_limit_of_connections() {
    let node = TestNode::start(&[("max.connections", "8")]);
    let mut open: Vec<Wire> = std::iter::from_fn(|| served(&node)).take(6).collect();
    assert!(health(&node).contains("connections, and rejects new ones at 8"));

    wait::until("applications have all connections", WITHIN, || {
        open.extend(served(&node));
        open.len() == 8
    });
    let _silent: Vec<Wire> = (0..50).map(|_| node.connect()).collect();
    assert!(served(&node).is_none());
    node.caller().get("/v1/openapi.json").fails(429, "max.connections");

    assert!(
        health(&node).contains("has 8 connections, and rejects new ones at 8: close unused clients, or raise max.conn")
    );
    let (status, body) = http::get(node.process.http(), "/console/api/health").expect("answers");
    assert!(status == 200 && body.contains("has 8 connections"), "{status} {body}");
    node.ok(&["schema", "list"], "");
    node.ok(&["cluster", "config", "--set", "max.connections=100"], "");
    wait::until("applications can connect", WITHIN, || served(&node).is_some());
}

#[test]
#[ignore = "needs root"]
fn limits_of_schemas_and_tails_do_not_depend_on_the_memory() {
    let node = start();
    assert_eq!(node.process.first_metric("highwater_registry_max_bytes "), Some(64_u64 << 20));

    node.create_topic("one", 1, &[]);
    let tails: Vec<_> = (0..200).map(|_| node.caller().get("/v1/tail?topic=one")).collect();
    assert!(tails.iter().all(|tail| tail.status == 200));
}

/// A node of 256 MiB closed the connection of every request above 32 MiB.
#[test]
#[ignore = "needs root"]
fn the_largest_requests_take_turns_and_one_that_cannot_fit_is_reported() {
    let node = start();
    let request = produce_frame(95 << 20);
    let address = node.process.kafka();
    let send = || {
        let mut wire = Wire::connect(address)?;
        wire.send_bytes(&request)?;
        wire.receive::<ProduceRequest>(calls::PRODUCE)
    };
    std::thread::scope(|threads| {
        for _ in 0..4 {
            threads.spawn(|| send().expect("answers"));
        }
    });
    check_peak(&node);

    set_limit(&node, 90 << 20);
    assert!(send().is_err());
    assert!(node.process.wait_for_log("the request does not fit: it needs 96 MiB", WITHIN).is_some());
    assert!(health(&node).contains("turned down a request or batch that needs 96 MiB"));
}

/// Short names take many times the size of their request once they are decoded and answered.
#[test]
#[ignore = "needs root"]
fn a_request_that_would_not_fit_once_it_is_decoded_is_reported() {
    let node = start();
    let groups = vec!["g".to_owned(); 2_000_000];
    let request = DeleteGroupsRequest { groups_names: groups };
    assert!(node.connect().call(&request, 0).is_err());
    assert!(health(&node).contains("turned down a request or batch"));
    check_peak(&node);
}

/// Returns the bytes that wait in the kernel's buffers of a node's Kafka connections.
fn queued_bytes(node: &TestNode) -> u64 {
    queued_bytes_at(node.process.kafka().port())
}

fn queued_bytes_at(port: u16) -> u64 {
    let own_port = format!(":{port:04X}");
    let mut total = 0;
    for line in std::fs::read_to_string("/proc/net/tcp").expect("reads").lines().skip(1) {
        let fields: Vec<&str> = line.split_whitespace().collect();
        if fields[1].ends_with(&own_port) {
            total += fields[4].split(':').map(|bytes| u64::from_str_radix(bytes, 16).expect("a number")).sum::<u64>();
        }
    }
    total
}

/// The kernel grew each receive buffer to megabytes, which throttled producers then filled. Under cgroup v2, that killed the node.
#[test]
#[ignore = "needs root"]
fn the_sockets_of_producers_that_wait_keep_to_their_budget() {
    let node = start();
    let request = produce_frame(900_000).repeat(8);
    let mut wires: Vec<Wire> = (0..100).map(|_| node.connect()).collect();
    for wire in &mut wires {
        wire.send_bytes(&request).expect("sends");
        for _ in 0..8 {
            wire.receive::<ProduceRequest>(calls::PRODUCE).expect("answers");
        }
    }

    node.process.pause();
    for wire in &mut wires {
        wire.stream().set_nonblocking(true).expect("sets");
        while wire.stream().write(&request).is_ok() {}
    }
    let queued = queued_bytes(&node);
    node.process.resume();
    assert!((1 << 20..LIMIT_BYTES / 3).contains(&queued), "{queued} bytes");
}

fn fetch_of(topic: &str, partitions: i32, max_wait_ms: i32) -> FetchRequest {
    let partition = |partition| FetchPartition { partition, partition_max_bytes: 50 << 20, ..Default::default() };
    let partitions = (0..partitions).map(partition).collect();
    let topics = vec![FetchTopic { topic: topic.to_owned(), partitions, ..Default::default() }];
    FetchRequest { max_wait_ms, min_bytes: 1, max_bytes: 50 << 20, topics, ..Default::default() }
}

/// The same happened to the send buffers of consumers that stopped reading.
#[test]
#[ignore = "needs root"]
fn the_sockets_of_consumers_that_stop_reading_keep_to_their_budget() {
    let node = start();
    node.ok(&["produce", "t", "-p", "0", "--compression", "none"], format!("{}\n", "v".repeat(500_000)).repeat(20));

    let mut wires: Vec<Wire> = (0..200).map(|_| node.connect()).collect();
    for wire in &mut wires {
        wire.send(&fetch_of("t", 1, 0), 6).expect("sends");
    }
    for wire in &mut wires {
        wire.stream().peek(&mut [0]).expect("the response has begun");
    }
    // Beside the budget, each socket has its base size, and the kernel lets one more packet pass a full buffer.
    let most_bytes = LIMIT_BYTES / 4 + 200 * ((128 + 64) << 10);
    let queued = queued_bytes(&node);
    assert!((1 << 20..most_bytes).contains(&queued), "{queued} bytes");
    wires[199].receive::<FetchRequest>(6).expect("answers");
}

/// A hundred consumers of 10,000 partitions got the node killed, because only those that waited had a budget.
#[test]
#[ignore = "needs root"]
fn wide_fetches_take_turns() {
    let node = start();
    let partitions = scaled(1500, 10_000);
    node.create_topic("wide", partitions, &[]);
    let request = fetch_of("wide", partitions, 500);

    let mut wires: Vec<Wire> = (0..300).map(|_| node.connect()).collect();
    std::thread::scope(|threads| {
        for wire in &mut wires {
            threads.spawn(|| {
                let response = wire.call(&request, 6).expect("answers");
                assert_eq!(response.responses[0].partitions.len(), partitions as usize);
            });
        }
    });
    check_peak(&node);
}

pub(crate) fn produce_frame(value_bytes: usize) -> Vec<u8> {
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

/// Their announced lengths made other producers wait, and got them closed, while most of the memory was free.
#[test]
#[ignore = "needs root"]
fn slow_senders_keep_nobody_waiting_while_half_of_the_memory_is_free() {
    let node = start();
    let request = produce_frame(4_000_000);
    let (beginning, rest) = request.split_at(100_000);
    let mut wires: Vec<Wire> = (0..100).map(|_| node.connect()).collect();
    for wire in &mut wires {
        wire.send_bytes(beginning).expect("sends");
    }
    wait::until("the node has read all that was sent", WITHIN, || queued_bytes(&node) == 0);

    for mut wire in wires {
        wire.send_bytes(rest).expect("sends");
        wire.receive::<ProduceRequest>(calls::PRODUCE).expect("answers");
    }
    let waited = node.process.first_metric::<f64>("highwater_shared_wait_seconds_total{resource=\"request_bytes\"} ");
    assert_eq!(waited, Some(0.0));
}

/// The same over HTTP, where they got the status 429.
#[test]
#[ignore = "needs root"]
fn slow_uploads_keep_nobody_waiting_while_half_of_the_memory_is_free() {
    let node = start();
    let address = node.process.http();
    let headers = "Host: localhost\r\nContent-Type: application/json\r\nContent-Length: 9000000";
    let head = format!("POST /v1/topics/t/records HTTP/1.1\r\n{headers}\r\n\r\n");
    let mut callers: Vec<TcpStream> = (0..50).map(|_| TcpStream::connect(address).expect("connects")).collect();
    for caller in &mut callers {
        caller.write_all(head.as_bytes()).expect("sends");
        caller.write_all(&vec![b'v'; 100_000]).expect("sends");
    }

    let of_pool = |name: &str| node.process.first_metric::<usize>(&format!("{name}{{resource=\"http_bytes\"}} "));
    wait::until("the node has read all that was sent", WITHIN, || queued_bytes_at(address.port()) == 0);
    wait::until("the node counts it", WITHIN, || of_pool("highwater_shared_used") >= Some(callers.len() * 100_000));
    assert!(of_pool("highwater_shared_used") < Some(9_000_000));
    assert_eq!(of_pool("highwater_shared_waiting"), Some(0));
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
    let request = fetch_of("t", PARTITIONS, 600_000);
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
    let mut others: Vec<Wire> = (0..900).map(|_| send()).collect();
    let waiting_bytes = || node.process.first_metric::<u64>("highwater_shared_used{resource=\"waiting_fetch_bytes\"} ");
    wait::until("all consumers wait while memory is free", WITHIN, || waiting_bytes() > Some(900 * 40_000));

    set_limit(&node, used_bytes(&node) / 2 * 3);
    others.push(send());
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
    check_peak(&node);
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

/// Eight downloads of one value of 40 MB got the node killed.
#[test]
#[ignore = "needs root"]
fn downloads_of_a_large_value_take_turns() {
    const VALUE_BYTES: usize = 40 << 20;
    let node = start();
    node.create_topic("large", 1, &[("max.message.bytes", "104857600")]);
    store(&node, "large", VALUE_BYTES);

    let caller = node.caller();
    let download = || {
        let answer = caller.get("/v1/topics/large/partitions/0/records/0/value");
        assert_ne!(answer.status, 404, "the record exists");
        (answer.status == 200).then(|| answer.bytes(200).len())
    };
    let lengths: Vec<usize> = std::thread::scope(|threads| {
        let downloads: Vec<_> = (0..8).map(|_| threads.spawn(download)).collect();
        downloads.into_iter().filter_map(|thread| thread.join().expect("ends")).collect()
    });
    assert!(!lengths.is_empty() && lengths.iter().all(|length| *length == VALUE_BYTES), "{lengths:?}");
    check_peak(&node);
}

/// Stores one uncompressed record.
fn store(node: &TestNode, topic: &str, value_bytes: usize) {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(&Record::new(None, Some(&"v".repeat(value_bytes)), now_ms()));
    let stored = calls::produce(&mut node.connect(), topic, 0, -1, builder.build().expect("builds"));
    assert_eq!(stored.expect("answers").error_code, 0);
}

/// 250 tails that got the same record of 900 kB at the same moment got the node killed.
#[test]
#[ignore = "needs root"]
fn tails_of_one_topic_take_turns() {
    let node = start();
    node.create_topic("one", 1, &[]);
    let tails: Vec<_> = (0..300).map(|_| node.caller().get("/v1/tail?topic=one&preview=10")).collect();

    std::thread::scope(|threads| {
        for mut tail in tails {
            threads.spawn(move || while tail.event().expect("the tail goes on").1.get("offset").is_none() {});
        }
        store(&node, "one", 900_000);
    });
    check_peak(&node);
}

/// 35 clients that did not read the offsets of a group with much metadata got the node killed.
#[test]
#[ignore = "needs root"]
fn large_offsets_wait_while_memory_is_full() {
    let node = start();
    node.ok(&["group", "reset", "g0", "-t", "t", "--to", "start", "--yes"], "");
    let mut wire = node.connect();
    assert_eq!(commit(&mut wire, 0), 0);
    let request = OffsetFetchRequest { group_id: "g0".to_owned(), topics: None, ..Default::default() };
    assert_eq!(wire.call(&request, 2).expect("answers").error_code, 0);

    set_limit(&node, TOO_FEW_BYTES);
    assert_eq!(wire.call(&request, 2).expect("answers").error_code, ErrorCode::CoordinatorLoadInProgress.number());
}

/// A list of 25,000 ACLs with long names got the node killed. So did a list or a deletion of 199,000 with short names.
#[test]
#[ignore = "needs root"]
fn a_request_for_more_acls_than_fit_is_rejected() {
    list_and_delete_acls(2000, 900);
    list_and_delete_acls(25_000, 1);
}

fn list_and_delete_acls(count: usize, name_bytes: usize) {
    const TOPIC: i8 = 2;
    const LITERAL: i8 = 3;
    const READ: i8 = 3;
    const ALLOW: i8 = 3;
    const ANY: i8 = 1;

    let authorizer = ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    let node = start_with(&[authorizer, ("super.users", "User:ANONYMOUS")]);
    let mut wire = node.connect();
    for thousand in 0..count / 1000 {
        let creation = |number| AclCreation {
            resource_type: TOPIC,
            resource_name: format!("{thousand}-{number}-{}", "t".repeat(name_bytes)),
            resource_pattern_type: LITERAL,
            principal: format!("User:{}", "u".repeat(name_bytes)),
            host: "*".to_owned(),
            operation: READ,
            permission_type: ALLOW,
        };
        let request = CreateAclsRequest { creations: (0..1000).map(creation).collect() };
        assert_eq!(wire.call(&request, 1).expect("answers").results[0].error_code, 0);
    }
    let request = DescribeAclsRequest {
        resource_type_filter: ANY,
        resource_name_filter: None,
        pattern_type_filter: ANY,
        principal_filter: None,
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
    };
    assert_eq!(wire.call(&request, 1).expect("answers").resources.len(), count);

    set_limit(&node, TOO_FEW_BYTES);
    let message = wire.call(&request, 1).expect("answers").error_message.unwrap_or_default();
    assert!(message.contains("filter them by resource or principal"), "{message}");
    assert!(!message.contains("records"), "{message}");

    let filter = DeleteAclsFilter {
        resource_type_filter: ANY,
        resource_name_filter: None,
        pattern_type_filter: ANY,
        principal_filter: None,
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
    };
    let deletion = DeleteAclsRequest { filters: vec![filter] };
    let mut delete = || wire.call(&deletion, 1).expect("answers").filter_results.remove(0);
    let part = delete();
    assert_eq!(part.error_code, ErrorCode::ThrottlingQuotaExceeded.number());
    assert!(!part.matching_acls.is_empty(), "each request makes progress, however full the node is");

    set_limit(&node, LIMIT_BYTES);
    let rest = delete();
    assert_eq!((rest.error_code, part.matching_acls.len() + rest.matching_acls.len()), (0, count));
}

/// Starts a node whose coordinator of the group `classic` is ready.
fn start_coordinator(rebalance_delay_ms: &str) -> TestNode {
    let node = start_with(&[("group.initial.rebalance.delay.ms", rebalance_delay_ms)]);
    node.ok(&["group", "reset", "classic", "-t", "t", "--to", "start", "--yes"], "");
    node
}

fn join_classic(wire: &mut Wire, metadata_bytes: usize) -> JoinGroupResponse {
    let protocol = JoinGroupRequestProtocol { name: "p".to_owned(), metadata: vec![1; metadata_bytes].into() };
    let request = JoinGroupRequest {
        group_id: "classic".to_owned(),
        session_timeout_ms: 120_000,
        rebalance_timeout_ms: 60_000,
        protocol_type: "app".to_owned(),
        protocols: vec![protocol],
        ..Default::default()
    };
    wire.call(&request, 2).expect("answers")
}

/// Syncs with an assignment for the member itself, and returns the error code.
fn sync_classic(wire: &mut Wire, joined: &JoinGroupResponse, assignment_bytes: usize) -> i16 {
    let assignment = vec![1; assignment_bytes].into();
    let request = SyncGroupRequest {
        group_id: "classic".to_owned(),
        generation_id: joined.generation_id,
        member_id: joined.member_id.clone(),
        assignments: vec![SyncGroupRequestAssignment { member_id: joined.member_id.clone(), assignment }],
        ..Default::default()
    };
    wire.call(&request, 1).expect("answers").error_code
}

/// Lets members join one group together. Returns the error code of each join.
fn join_together(node: &TestNode, members: usize, metadata_bytes: usize) -> Vec<i16> {
    let wires: Vec<Wire> = (0..members).map(|_| node.connect()).collect();
    let run_member = |mut wire: Wire| {
        let joined = join_classic(&mut wire, metadata_bytes);
        if joined.error_code == 0 {
            wait::until("the member has its assignment", WITHIN, || sync_classic(&mut wire, &joined, 0) == 0);
        }
        joined.error_code
    };
    std::thread::scope(|threads| {
        let running: Vec<_> = wires.into_iter().map(|wire| threads.spawn(move || run_member(wire))).collect();
        running.into_iter().map(|thread| thread.join().expect("ends")).collect()
    })
}

/// 110 members with 900 kB of metadata each got the node killed when it wrote the record of their group.
#[test]
#[ignore = "needs root"]
fn a_classic_group_stops_growing_while_its_record_fits() {
    let node = start_coordinator("3000");
    let mut codes = join_together(&node, 110, 900_000);
    codes.sort_unstable();
    codes.dedup();
    assert_eq!(codes, [0, ErrorCode::CoordinatorNotAvailable.number()]);

    assert!(node.process.wait_for_log("the members of a large group", WITHIN).is_some());
    assert!(health(&node).contains("turned down a request or batch"));
    check_peak(&node);
}

#[test]
#[ignore = "needs root"]
fn a_classic_group_whose_record_fits_is_not_restricted() {
    let node = start_coordinator("3000");
    assert_eq!(join_together(&node, 150, 100_000), [0; 150]);
    assert_eq!(health(&node).trim(), "healthy");
}

#[test]
#[ignore = "needs root"]
fn the_assignment_of_a_classic_group_waits_if_its_record_does_not_fit() {
    let node = start_coordinator("0");
    let mut wire = node.connect();
    let joined = join_classic(&mut wire, 10);
    assert_eq!(sync_classic(&mut wire, &joined, 70 << 20), ErrorCode::CoordinatorNotAvailable.number());
    assert_eq!(sync_classic(&mut wire, &joined, 20 << 20), 0);
    check_peak(&node);
}

/// Each list was collected at once, and all of them together got the node killed.
#[test]
#[ignore = "needs root"]
fn lists_of_groups_take_turns() {
    const GROUPS: usize = 300;
    let node = start_coordinator("0");
    let mut wire = node.connect();
    for group in 0..GROUPS {
        let partitions = vec![OffsetCommitRequestPartition::default()];
        let topics = vec![OffsetCommitRequestTopic { name: "t".to_owned(), partitions, ..Default::default() }];
        let request = OffsetCommitRequest { group_id: format!("{group:g>32000}"), topics, ..Default::default() };
        let is_stored = || wire.call(&request, 8).expect("answers").topics[0].partitions[0].error_code == 0;
        wait::until("the offset is stored", WITHIN, is_stored);
    }

    let wires: Vec<Wire> = (0..40).map(|_| node.connect()).collect();
    std::thread::scope(|threads| {
        for mut wire in wires {
            threads.spawn(move || {
                let listed = wire.call(&ListGroupsRequest::default(), 0).expect("answers");
                assert_eq!(listed.groups.len(), GROUPS + 1);
            });
        }
    });
    check_peak(&node);
}

/// The settings of 10,000 topics got the node killed.
#[test]
#[ignore = "needs root"]
fn settings_are_described_as_far_as_they_fit() {
    const TOPIC: i8 = 2;
    let node = start();
    let resource =
        DescribeConfigsResource { resource_type: TOPIC, resource_name: "t".to_owned(), ..Default::default() };
    let request =
        DescribeConfigsRequest { resources: vec![resource; 20_000], include_documentation: true, ..Default::default() };

    let results = node.connect().call(&request, 4).expect("answers").results;
    let codes = [results[2000].error_code, results[19_999].error_code];
    assert_eq!(codes, [0, ErrorCode::ThrottlingQuotaExceeded.number()]);
    check_peak(&node);
}

/// With 16,000 topics, this list got the node killed.
#[test]
#[ignore = "needs root"]
fn the_console_lists_many_partitions_only_if_memory_is_free() {
    let node = start();
    // On a busy host, one request for all 4,200 partitions would time out.
    for number in 0..21 {
        node.create_topic(&format!("wide-{number}"), 200, &[]);
    }
    let caller = node.caller();
    assert_eq!(caller.get("/console/api/topics").status, 200);

    set_limit(&node, used_bytes(&node) / 2);
    let answer = caller.get("/console/api/topics");
    let message = String::from_utf8_lossy(&answer.bytes(429)).into_owned();
    assert!(message.contains("cannot list") && message.contains("give the node more memory"), "{message}");
}
