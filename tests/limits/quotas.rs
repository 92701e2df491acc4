//! Quotas: what users, client ids and addresses may use of a broker, also if they ignore that they should wait.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::atomic::{AtomicBool, AtomicI32, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use bytes::BytesMut;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::create_topics_request::CreatableTopic;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::metadata_request::MetadataRequestTopic;
use highwater_protocol::message::{
    ApiVersionsRequest, CreateTopicsRequest, FetchRequest, MetadataRequest, ProduceRequest,
};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::calls;
use highwater_tests::node::TestNode;
use highwater_tests::process::{pause, raise_open_files};
use highwater_tests::size::scaled;
use highwater_tests::wire::Wire;

const MIB: u64 = 1 << 20;
/// What a client may use at once after a pause, in seconds of its rate.
const BURST: usize = 10;
/// The longest time for which a connection is not read.
const LONGEST_MUTE_MS: i32 = 10_000;

fn start_with_topic() -> (TestNode, Wire) {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    calls::create_topic(&mut wire, "t", 1, &[]).expect("answers").expect("creates");
    (node, wire)
}

fn set_quota(wire: &mut Wire, entity: (&str, &str), key: &str, value: f64) {
    calls::set_quota(wire, entity, key, value).expect("answers").expect("is set");
}

fn batch(bytes: usize) -> BytesMut {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(&Record { value: Some(vec![b'v'; bytes].into()), ..Record::default() });
    builder.build().expect("a batch")
}

fn client(kafka: SocketAddr, client_id: &str) -> Wire {
    let mut wire = Wire::connect(kafka).expect("connects");
    wire.set_client_id(client_id);
    wire
}

/// Produces a batch. Returns for how long the client has to wait.
fn produce(wire: &mut Wire, batch: BytesMut) -> i32 {
    let response = wire.call(&calls::produce_request("t", 0, 1, batch), calls::PRODUCE).expect("answers");
    assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
    response.throttle_time_ms
}

#[test]
fn a_thousand_connections_of_a_user_share_its_quota() {
    const CONNECTIONS: usize = 1000;
    // Under 200 requests a second, so that also a busy host is faster than the quota.
    const BYTES: usize = 10_000;
    const RATE: usize = 1_500_000;
    raise_open_files(CONNECTIONS);
    let (node, mut wire) = start_with_topic();
    let kafka = node.process.kafka();
    set_quota(&mut wire, ("user", "ANONYMOUS"), "producer_byte_rate", RATE as f64);
    let (written, muted, is_done) = (AtomicUsize::new(0), AtomicUsize::new(0), AtomicBool::new(false));
    let (batch, longest_ms) = (batch(BYTES), AtomicI32::new(0));
    let write = |number: usize| {
        // Another client id does not escape the quota of the user.
        let mut wire = client(kafka, &format!("client-{number}"));
        let mut was_muted = false;
        while !is_done.load(Ordering::Relaxed) {
            let wait_ms = produce(&mut wire, batch.clone());
            written.fetch_add(batch.len(), Ordering::Relaxed);
            longest_ms.fetch_max(wait_ms, Ordering::Relaxed);
            muted.fetch_add(usize::from(wait_ms > 0 && !was_muted), Ordering::Relaxed);
            was_muted |= wait_ms > 0;
        }
    };
    // Otherwise the test would wait for ever for a connection that has failed.
    let write_or_end = |number: usize| {
        if let Err(panic) = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| write(number))) {
            is_done.store(true, Ordering::Relaxed);
            std::panic::resume_unwind(panic);
        }
    };
    let reached = |count: &AtomicUsize, least: usize| {
        while count.load(Ordering::Relaxed) < least && !is_done.load(Ordering::Relaxed) {
            pause();
        }
        written.load(Ordering::Relaxed)
    };
    let begun = Instant::now();
    let (bytes, seconds) = std::thread::scope(|scope| {
        (0..CONNECTIONS).for_each(|number| drop(scope.spawn(move || write_or_end(number))));
        // After the burst, each connection has to wait.
        let before = reached(&muted, CONNECTIONS);
        let bytes = reached(&written, before + scaled(3, 60) * RATE);
        is_done.store(true, Ordering::Relaxed);
        (bytes, begun.elapsed().as_secs_f64())
    });

    // Each connection may be one batch ahead of the quota. Both limits hold however slow the host is.
    let ahead = (CONNECTIONS * batch.len()) as f64 / RATE as f64;
    let (rate, longest_ms) = (bytes as f64 / (BURST as f64 + ahead + seconds), longest_ms.into_inner());
    println!("{CONNECTIONS} connections write {rate:.0} bytes per second with a quota of {RATE}");
    assert!(rate < 1.01 * RATE as f64, "{rate:.0} bytes per second with a quota of {RATE}");
    assert!(f64::from(longest_ms) < 1050.0 * ahead, "{longest_ms} ms is too long a wait to reach the quota");
}

#[test]
fn a_new_connection_waits_for_the_debt_of_an_earlier_one() {
    const RATE: usize = 10_000;
    let (node, mut wire) = start_with_topic();
    set_quota(&mut wire, ("client-id", "job"), "producer_byte_rate", RATE as f64);

    let begun = Instant::now();
    produce(&mut client(node.process.kafka(), "job"), batch((BURST + 1) * RATE));
    produce(&mut client(node.process.kafka(), "job"), batch(1));
    assert!(begun.elapsed() >= Duration::from_secs(1));
}

#[test]
fn a_new_connection_waits_for_the_request_time_of_an_earlier_one() {
    let (node, mut wire) = start_with_topic();
    set_quota(&mut wire, ("client-id", "job"), "request_percentage", 0.000_001);

    assert!(calls::serves(&mut client(node.process.kafka(), "job")));
    let begun = Instant::now();
    assert!(calls::serves(&mut client(node.process.kafka(), "job")));
    assert!(begun.elapsed() >= Duration::from_secs(1));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn a_client_that_ignores_its_throttling_fills_only_its_own_socket() {
    let (node, mut wire) = start_with_topic();
    set_quota(&mut wire, ("client-id", "greedy"), "producer_byte_rate", 1.0);
    let batch = batch(100_000);
    let mut greedy = client(node.process.kafka(), "greedy");
    greedy.stream().set_write_timeout(Some(Duration::from_secs(1))).expect("a deadline");
    let mut sent = 0;
    let grown = node.process.growth_while(|| {
        let request = calls::produce_request("t", 0, 1, batch.clone());
        sent = (0..1000).take_while(|_| greedy.send(&request, calls::PRODUCE).is_ok()).count();
    });
    assert!(sent < 1000, "the broker reads on");
    assert!(grown < 16 * MIB, "{} MiB more for {sent} requests", grown / MIB);
    let (_, first) = greedy.receive::<ProduceRequest>(calls::PRODUCE).expect("answers before it stops reading");
    assert_eq!(first.throttle_time_ms, LONGEST_MUTE_MS, "clients give up if it is longer");
    assert_eq!(produce(&mut wire, batch.clone()), 0, "others are not slowed down");

    // The debt was a day at the old rate.
    set_quota(&mut wire, ("client-id", "greedy"), "producer_byte_rate", 1e6);
    assert!(produce(&mut client(node.process.kafka(), "greedy"), batch) < 1000, "the new quota counts at once");
}

#[test]
fn a_consumer_over_its_quota_gets_no_records_until_it_has_waited() {
    let (node, mut wire) = start_with_topic();
    produce(&mut wire, batch(30_000));
    set_quota(&mut wire, ("client-id", "reader"), "consumer_byte_rate", 1000.0);
    let partition = FetchPartition { partition_max_bytes: 1 << 20, ..FetchPartition::default() };
    let topic = FetchTopic { topic: "t".to_owned(), partitions: vec![partition], ..FetchTopic::default() };
    // Starts a session.
    let request = FetchRequest { session_epoch: 0, topics: vec![topic], ..FetchRequest::default() };
    let fetch = || client(node.process.kafka(), "reader").call(&request, calls::FETCH).expect("answers");
    let first = fetch();
    assert!(first.session_id > 0 && first.responses.len() == 1, "the first batch is returned whole: {first:?}");
    assert!(first.throttle_time_ms > 0);
    let second = fetch();
    assert_eq!((second.session_id, second.responses.len()), (0, 0), "{second:?}");
    assert!(second.throttle_time_ms > 0 && second.error_code == 0);
    assert_eq!(calls::read_all(&mut wire, "t", 0, 0).expect("answers").len(), 1, "others read");
}

#[test]
fn partitions_beyond_a_quota_are_rejected() {
    let (node, mut wire) = start_with_topic();
    set_quota(&mut wire, ("client-id", "builder"), "controller_mutation_rate", 0.5);
    let create = |name: &str, version| {
        let topic =
            CreatableTopic { name: name.to_owned(), num_partitions: 9, replication_factor: 1, ..Default::default() };
        let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: 10_000, validate_only: false };
        let response = client(node.process.kafka(), "builder").call(&request, version).expect("answers");
        (ErrorCode::from_number(response.topics[0].error_code), response.throttle_time_ms)
    };
    assert_eq!(create("a", 7), (ErrorCode::None, 0));
    let (code, wait) = create("b", 7);
    assert!(code == ErrorCode::ThrottlingQuotaExceeded && wait > 0, "{code:?} {wait}");
    assert_eq!(create("c", 5).0, ErrorCode::None, "clients that do not know the error are slowed down instead");

    let topics = Some(vec![MetadataRequestTopic { name: Some("d".to_owned()), ..Default::default() }]);
    let request = MetadataRequest { topics, allow_auto_topic_creation: true, ..Default::default() };
    let code = |id| client(node.process.kafka(), id).call(&request, 12).expect("answers").topics[0].error_code;
    assert_eq!([code("builder"), code("other")], [ErrorCode::UnknownTopicOrPartition.number(), 0]);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs distinct source addresses")]
fn an_address_opens_connections_at_the_rate_of_its_quota() {
    const RATE: f64 = 4.0;
    let (node, mut wire) = start_with_topic();
    let host = IpAddr::V4(Ipv4Addr::new(127, 3, 2, 1));
    set_quota(&mut wire, ("ip", &host.to_string()), "connection_creation_rate", RATE);
    let begun = Instant::now();
    let connect = |_| {
        let mut wire = Wire::connect_from(host, node.process.kafka())?;
        wire.call(&ApiVersionsRequest::default(), 0)
    };
    let more = 8;
    let opened = (0..BURST * RATE as usize + more).map(connect).filter(Result::is_ok).count();
    assert_eq!(opened, BURST * RATE as usize + more);
    let least = Duration::from_secs_f64(more as f64 / RATE);
    assert!(begun.elapsed() >= least, "{opened} connections within {:?}", begun.elapsed());
}
