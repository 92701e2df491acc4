//! Clients that send garbage or nothing, or never read: the broker serves the others, keeps to its memory limits, and logs why it
//! closed a connection.

use std::collections::VecDeque;
use std::io::{Read, Write};
use std::net::Ipv4Addr;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use bytes::{BufMut, BytesMut};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::frame::{self, concatenated};
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::message::{
    ApiVersionsRequest, FetchRequest, MetadataRequest, ProduceRequest, SaslAuthenticateRequest, SaslHandshakeRequest,
};
use highwater_protocol::random::Random;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::calls;
use highwater_tests::login_node::LoginNode;
use highwater_tests::node::TestNode;
use highwater_tests::process::{Process, raise_open_files};
use highwater_tests::sasl::{self, Scram};
use highwater_tests::size::scaled;
use highwater_tests::wire::Wire;

const IDLE_CONNECTIONS: usize = 10_000;
/// Memory that an idle connection may use.
const IDLE_CONNECTION_BYTES: u64 = 16 * 1024;
/// Read buffer of a connection.
const READ_BUFFER: u64 = 64 * 1024;
/// Taken by tests with many connections: a process may have only 20,000 files.
static CROWD: Mutex<()> = Mutex::new(());
/// How often a user logs in beside hostile clients.
const LOGINS: usize = 100;
const LOG_DEADLINE: Duration = Duration::from_secs(60);
const MIB: u64 = 1 << 20;

/// Writes and reads a record on a new connection.
fn assert_serves(process: &Process) {
    let mut wire = Wire::connect(process.kafka()).expect("connects");
    let created = calls::create_topic(&mut wire, "witness", 1, &[]).expect("answers");
    assert!(created.is_ok() || calls::metadata(&mut wire, Some(&["witness"])).is_ok(), "{created:?}");
    let answer = calls::produce(&mut wire, "witness", 0, -1, batch(1, 100)).expect("answers");
    assert_eq!(answer.error_code, 0, "a record is taken");
    let read = calls::read_all(&mut wire, "witness", 0, answer.base_offset).expect("answers");
    assert_eq!(read.len(), 1, "and given back");
}

fn batch(records: usize, bytes: usize) -> BytesMut {
    let mut builder = BatchBuilder::new(Compression::None);
    for _ in 0..records {
        builder.push(&Record { value: Some(vec![b'v'; bytes].into()), ..Record::default() });
    }
    builder.build().expect("a batch")
}

/// Reads until the broker closes the connection.
fn assert_closed(wire: &mut Wire) {
    wire.stream().set_read_timeout(Some(LOG_DEADLINE)).expect("a deadline");
    let mut rest = Vec::new();
    match wire.stream().read_to_end(&mut rest) {
        Ok(_) => {}
        Err(error) => assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset, "closed, not left open"),
    }
}

fn assert_logged(process: &Process, text: &str) {
    assert!(process.wait_for_log(text, LOG_DEADLINE).is_some(), "the log says why: {text}");
}

/// Two gigabytes, a negative length, and the first bytes of a TLS handshake, which come to 369 MB: a thousand connections of
/// each leave less than a mebibyte.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn impossible_lengths_close_the_connection() {
    const CONNECTIONS: usize = 1000;
    let node = TestNode::start(&[]);
    let refused = |prefix: [u8; 4]| {
        let mut wire = node.connect();
        wire.send_bytes(&prefix).expect("sends");
        assert_closed(&mut wire);
    };
    assert_serves(&node.process);
    let two_gigabytes = i32::MAX.to_be_bytes();
    let handshake = [0x16, 3, 1, 0];
    let lengths = [(two_gigabytes, "2147483647"), ((-5i32).to_be_bytes(), "-5"), (handshake, "started TLS")];
    for (prefix, logged) in lengths {
        refused(prefix);
        assert_logged(&node.process, logged);
    }
    for (prefix, what) in lengths {
        (0..CONNECTIONS / 10).for_each(|_| refused(prefix));
        let before = node.process.resident();
        (0..CONNECTIONS).for_each(|_| refused(prefix));
        let grown = node.process.resident().saturating_sub(before);
        println!("{CONNECTIONS} connections with the length {what}: {} KiB more", grown / 1024);
        assert!(grown < MIB, "{what}: {grown} bytes more for {CONNECTIONS} connections");
    }
    assert_serves(&node.process);
}

/// Each connection kept a buffer of that size for as long as it sent anything.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn a_busy_connection_gives_back_the_memory_of_a_large_request() {
    let node = TestNode::start(&[]);
    assert_serves(&node.process);
    let before = node.process.resident();
    let mut wires: Vec<Wire> = (0..10).map(|_| node.connect()).collect();
    let send = |wire: &mut Wire, bytes| {
        let answer = calls::produce(wire, "unknown", 0, -1, batch(1, bytes)).expect("answers");
        assert_ne!(answer.error_code, 0);
    };
    for large in 0..wires.len() {
        send(&mut wires[large], 12 << 20);
        wires.iter_mut().for_each(|wire| send(wire, 5000));
    }
    highwater_tests::wait::until("the memory is back", LOG_DEADLINE, || {
        wires.iter_mut().for_each(|wire| send(wire, 5000));
        node.process.resident() < before + 60 * MIB
    });
}

/// The broker must not allocate the announced length of a request before its bytes arrive.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn announced_bytes_take_no_memory() {
    const CONNECTIONS: usize = 1000;
    raise_open_files(CONNECTIONS);
    let node = TestNode::start(&[]);
    assert_serves(&node.process);
    let mut announcing = Vec::new();
    let grown = node.process.growth_while(|| {
        for _ in 0..CONNECTIONS {
            let mut wire = node.connect();
            wire.send_bytes(&(100i32 << 20).to_be_bytes()).expect("sends");
            announcing.push(wire);
        }
        assert_serves(&node.process);
    });
    println!("{CONNECTIONS} connections that announce 100 MiB each: {} KiB more", grown / 1024);
    assert!(grown < CONNECTIONS as u64 * (READ_BUFFER + IDLE_CONNECTION_BYTES), "{grown} bytes more");
}

/// After 15 seconds the broker closes the connection of a very slow request.
#[test]
#[ignore = "needs ten seconds or more"]
fn a_very_slow_request_is_not_awaited() {
    let node = TestNode::start(&[]);
    let begun = Instant::now();
    let mut trickling: Vec<Wire> = (0..200).map(|_| node.connect()).collect();
    let mut sent = 0;
    while begun.elapsed() < LOG_DEADLINE && !trickling.is_empty() {
        // A byte a second each, the first four of them a length of a mebibyte.
        let byte = (1i32 << 20).to_be_bytes().get(sent).copied().unwrap_or(0);
        trickling.retain_mut(|wire| wire.send_bytes(&[byte]).is_ok());
        sent += 1;
        let round = begun + Duration::from_secs(sent as u64);
        assert_serves(&node.process);
        std::thread::sleep(round.saturating_duration_since(Instant::now()));
    }
    let took = begun.elapsed().as_secs();
    println!("200 frames of a byte a second ended after {took} s");
    assert!(trickling.is_empty(), "{} are still open after {took} s", trickling.len());
    assert_logged(&node.process, "bytes per second");
}

/// Requests over a slow link were aborted, sent again, and aborted again.
#[test]
fn a_slow_link_works() {
    const BYTES_A_SECOND: usize = 500;
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    calls::create_topic(&mut wire, "t", 1, &[]).expect("answers").expect("creates");
    let request = calls::produce_request("t", 0, -1, batch(1, 7 * BYTES_A_SECOND));
    let frame = concatenated(&frame::request(1, "slow", &request, calls::PRODUCE).expect("encodes"));
    let begun = Instant::now();
    for (second, piece) in (0..).zip(frame.chunks(BYTES_A_SECOND)) {
        let due = begun + Duration::from_secs(second);
        std::thread::sleep(due.saturating_duration_since(Instant::now()));
        wire.send_bytes(piece).expect("the broker waits for the rest");
    }
    let (_, answer) = wire.receive::<ProduceRequest>(calls::PRODUCE).expect("answers");
    assert_eq!(answer.responses[0].partition_responses[0].error_code, 0);
}

/// Clients keep idle connections.
#[test]
fn an_idle_connection_is_closed_without_a_warning() {
    let node = TestNode::start(&[("connections.max.idle.ms", "500")]);
    let mut idle = node.connect();
    idle.call(&ApiVersionsRequest::default(), 0).expect("answers");
    assert_closed(&mut idle);
    assert_serves(&node.process);
    let log = node.process.log();
    assert!(!log.iter().any(|line| line.contains("WARN")), "{log:?}");
}

/// The incomplete request begins in the TCP segment that ends the previous one.
#[test]
#[ignore = "needs ten seconds or more"]
fn an_incomplete_request_after_a_complete_one_is_not_awaited() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    let request = frame::request(1, "hostile", &ApiVersionsRequest::default(), 0).expect("encodes");
    wire.send_bytes(&[&concatenated(&request)[..], &[0]].concat()).expect("sends");
    assert_closed(&mut wire);
    assert_logged(&node.process, "bytes per second");
}

#[test]
fn garbage_closes_only_its_own_connection() {
    let node = TestNode::start(&[]);
    let mut good = node.connect();
    let mut random = Random(7);
    for _ in 0..300 {
        let mut wire = node.connect();
        let length = 1 + random.below(3000);
        let bytes: Vec<u8> = (0..length).map(|_| random.draw().to_le_bytes()[0]).collect();
        let mut frame = BytesMut::new();
        if random.below(2) == 0 {
            // A frame of the right length with a key and version that exist.
            frame.put_i32(i32::try_from(length).expect("small") + 4);
            frame.put_i16(i16::try_from(random.below(70)).expect("small"));
            frame.put_i16(i16::try_from(random.below(14)).expect("small"));
        }
        frame.put_slice(&bytes);
        // The broker may close before all of it is sent.
        drop(wire.send_bytes(&frame));
        let response = good.call(&ApiVersionsRequest::default(), 0).expect("another connection is served");
        assert_eq!(response.error_code, 0);
    }
    // A client id with a line break must not forge a log line.
    let mut forger = node.connect();
    let mut frame = BytesMut::new();
    let client = b"me\n2026-01-01T00:00:00Z ERROR forged";
    frame.put_i32(10 + i32::try_from(client.len()).expect("short") + 2);
    // FindCoordinator, whose key would be longer than the frame.
    frame.put_slice(&[0, 10, 0, 0, 0, 0, 0, 1, 0]);
    frame.put_u8(u8::try_from(client.len()).expect("short"));
    frame.put_slice(client);
    frame.put_slice(&[7, 7]);
    forger.send_bytes(&frame).expect("sends");
    assert_closed(&mut forger);
    let log = node.process.log();
    assert!(log.iter().any(|line| line.contains("connection closed")), "the log says why: {log:?}");
    let forged: Vec<&String> = log.iter().filter(|line| line.contains("forged")).collect();
    assert!(forged.iter().all(|line| !line.starts_with("2026-01-01")), "{forged:?}");
    assert_serves(&node.process);
}

#[test]
fn every_truncation_of_a_request_is_survived() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    calls::create_topic(&mut wire, "t", 1, &[]).expect("answers").expect("creates");
    let request = calls::produce_request("t", 0, -1, batch(3, 50));
    let chunks = frame::request(1, "test", &request, calls::PRODUCE).expect("encodes");
    let whole = concatenated(&chunks);
    for length in 0..whole.len() - 4 {
        // Even lengths are sent as a complete frame with a truncated body, odd ones as a client that disconnects.
        let mut wire = node.connect();
        if length % 2 == 0 {
            let mut frame = BytesMut::new();
            frame.put_i32(i32::try_from(length).expect("small"));
            frame.put_slice(&whole[4..4 + length]);
            wire.send_bytes(&frame).expect("sends");
            assert_closed(&mut wire);
        } else {
            wire.send_bytes(&whole[..length]).expect("sends");
        }
    }
    let mut wire = node.connect();
    let end = calls::list_offset(&mut wire, "t", 0, -1).expect("answers");
    assert_eq!(end.offset, 0, "no part of a request was taken for a whole one");
    assert_serves(&node.process);
}

#[test]
#[ignore = "needs ten seconds or more"]
fn ten_thousand_idle_connections_take_little_memory() {
    let _crowd = CROWD.lock().unwrap_or_else(PoisonError::into_inner);
    raise_open_files(IDLE_CONNECTIONS);
    let node = TestNode::start(&[]);
    assert_serves(&node.process);
    let before = node.process.resident();
    let mut idle = Vec::with_capacity(IDLE_CONNECTIONS);
    for _ in 0..IDLE_CONNECTIONS {
        let mut wire = node.connect();
        wire.call(&ApiVersionsRequest::default(), 0).expect("answers");
        idle.push(wire);
    }
    assert_serves(&node.process);
    let allowed = before + IDLE_CONNECTIONS as u64 * IDLE_CONNECTION_BYTES;
    let deadline = Instant::now() + LOG_DEADLINE;
    while node.process.resident() > allowed {
        assert!(
            Instant::now() < deadline,
            "{} MiB resident, {} MiB before",
            node.process.resident() / MIB,
            before / MIB
        );
        assert_serves(&node.process);
    }
    println!("{IDLE_CONNECTIONS} idle connections: {} MiB, {} MiB before", node.process.resident() / MIB, before / MIB);
    for wire in idle.iter_mut().step_by(1000) {
        wire.call(&ApiVersionsRequest::default(), 0).expect("an idle connection is still served");
    }
}

/// Requests with acks=0, more than a connection may have in progress, all at once.
#[test]
fn a_burst_without_acknowledgements_is_stored() {
    const REQUESTS: i32 = 400;
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    calls::create_topic(&mut wire, "t", 1, &[]).expect("answers").expect("creates");
    let mut burst = BytesMut::new();
    for number in 0..REQUESTS {
        let request = calls::produce_request("t", 0, 0, batch(1, 10));
        let chunks = frame::request(number, "test", &request, calls::PRODUCE).expect("encodes");
        burst.put(concatenated(&chunks));
    }
    let mut silent = node.connect();
    silent.send_bytes(&burst).expect("sends");
    let deadline = Instant::now() + LOG_DEADLINE;
    let end = loop {
        let end = calls::list_offset(&mut wire, "t", 0, -1).expect("answers").offset;
        if end == i64::from(REQUESTS) || Instant::now() > deadline {
            break end;
        }
    };
    assert_eq!(end, i64::from(REQUESTS), "records of {} bytes sent at once", burst.len());
}

/// Beside 10,000 idle connections, a new connection and a record cost a node what they cost without them.
#[test]
#[ignore = "needs a limit of more than 10,000 open files"]
fn idle_connections_do_not_make_other_requests_dearer() {
    const REQUESTS: usize = 1000;
    let _crowd = CROWD.lock().unwrap_or_else(PoisonError::into_inner);
    raise_open_files(IDLE_CONNECTIONS);
    let node = TestNode::start(&[]);
    let cost = || {
        // This is answered after the node has accepted all earlier connections.
        assert_serves(&node.process);
        let before = node.process.processor_time();
        for _ in 0..REQUESTS {
            produce(&mut node.connect());
        }
        node.process.processor_time() - before
    };

    let alone = cost();
    let _idle: Vec<Wire> = (0..IDLE_CONNECTIONS).map(|_| node.connect()).collect();
    let beside = cost();
    println!(
        "processor time of {REQUESTS} connections with a record each: {alone:?} alone, {beside:?} beside idle ones"
    );
    assert!(beside < alone * 3, "the processor time went from {alone:?} to {beside:?}");
}

fn produce(wire: &mut Wire) {
    let answer = calls::produce(wire, "witness", 0, 1, batch(1, 100)).expect("answers");
    assert_eq!(answer.error_code, 0);
}

fn assert_logs_in(node: &LoginNode) {
    let answer = sasl::log_in(&mut node.outside(), Scram::Sha256, "orders", "secret");
    assert_eq!(answer.expect("is not closed").error_code, 0);
}

/// Clients that connect and send nothing, from one address and from many, could use up the room for logins.
#[test]
#[ignore = "needs a limit of more than 10,000 open files"]
fn half_open_connections_do_not_keep_others_from_logging_in() {
    const HALF_OPEN: usize = 10_000;
    let _crowd = CROWD.lock().unwrap_or_else(PoisonError::into_inner);
    raise_open_files(HALF_OPEN);
    let node = LoginNode::start(&[]);
    for addresses in [1, 200].repeat(scaled(1, 5)) {
        let connect = |number: usize| {
            let host = Ipv4Addr::new(127, 0, 2, u8::try_from(1 + number % addresses).expect("few"));
            Wire::connect_from(host.into(), node.process.kafka()).expect("connects")
        };
        let _half_open: Vec<Wire> = (0..HALF_OPEN).map(connect).collect();
        for _ in 0..LOGINS {
            assert_logs_in(&node);
        }
        assert_eq!(sasl::log_in_plain(&mut node.outside(), "orders", "secret").expect("answers").error_code, 0);
    }
}

/// Checking a password is slow on purpose. While somebody guesses far more than a node can check, others log in and produce, and
/// the checks run with a low priority.
#[test]
#[ignore = "needs ten seconds or more"]
fn wrong_passwords_do_not_hold_up_the_others() {
    const GUESSES_PER_LOGIN: usize = 20;
    const OPEN: usize = 2000;
    let _crowd = CROWD.lock().unwrap_or_else(PoisonError::into_inner);
    raise_open_files(OPEN);
    let node = LoginNode::start(&[]);
    let mut inside = node.inside();
    calls::create_topic(&mut inside, "witness", 1, &[]).expect("answers").expect("is created");

    let mut open = VecDeque::new();
    let mut niceness = Vec::new();
    for guess in 0..LOGINS * GUESSES_PER_LOGIN * scaled(1, 20) {
        let host = Ipv4Addr::new(127, 0, 3, u8::try_from(1 + guess % 200).expect("few"));
        let mut wire = Wire::connect_from(host.into(), node.process.kafka()).expect("connects");
        let handshake = SaslHandshakeRequest { mechanism: "PLAIN".to_owned() };
        let password = SaslAuthenticateRequest { auth_bytes: format!("\0orders\0{guess}").into() };
        // Closed already if there are too many.
        drop(wire.send(&handshake, 1).and_then(|_| wire.send(&password, 2)));
        open.push_back(wire);
        if open.len() > OPEN {
            open.pop_front();
        }

        if guess % GUESSES_PER_LOGIN == 0 {
            assert_logs_in(&node);
            produce(&mut inside);
            niceness.extend(node.process.niceness_of("password"));
        }
    }
    // A thread that has just started still has the priority of the node.
    assert!(niceness.iter().any(|niceness| *niceness >= 10), "the checks run with the niceness {niceness:?}");
}

#[test]
#[ignore = "needs ten seconds or more"]
fn a_client_that_never_reads_is_closed() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    calls::create_topic(&mut wire, "large", 1, &[]).expect("answers").expect("creates");
    for _ in 0..100 {
        let answer = calls::produce(&mut wire, "large", 0, 1, batch(10, 90_000)).expect("answers");
        assert_eq!(answer.error_code, 0);
    }
    let before = node.process.resident();
    let mut mute = node.connect();
    mute.stream().set_write_timeout(Some(Duration::from_secs(1))).expect("a deadline");
    // Far more than its pipeline takes: at some point the broker stops reading.
    let asked = (0..1000).take_while(|_| mute.send(&fetch_all("large"), calls::FETCH).is_ok()).count();
    assert!(asked > 0, "it asked");
    assert_serves(&node.process);
    assert_logged(&node.process, "read none of its response");
    assert_serves(&node.process);
    let grown = node.process.resident().saturating_sub(before);
    assert!(grown < 128 * MIB, "{} MiB more than before", grown / MIB);
}

/// Small requests on many connections ask for 100 MB each, and the clients never read.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn large_answers_are_built_one_after_the_other() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    calls::create_topic(&mut wire, "wide", 1000, &[]).expect("answers").expect("creates");
    let request = MetadataRequest { topics: None, ..MetadataRequest::default() };
    let chunks = frame::request(1, "test", &request, 12).expect("encodes");
    let burst = concatenated(&chunks).repeat(128);
    let before = node.process.resident();
    let mut mute: Vec<Wire> = (0..50).map(|_| node.connect()).collect();
    for wire in &mut mute {
        wire.send_bytes(&burst).expect("sends");
    }
    // Answers begin to come on each once they are made.
    for wire in &mut mute {
        wire.stream().peek(&mut [0]).expect("an answer");
    }
    let grown = node.process.resident().saturating_sub(before);
    println!("{} connections that ask and do not read: {} MiB more", mute.len(), grown / MIB);
    assert!(grown < 160 * MIB, "{} MiB more than before", grown / MIB);
}

/// After a start, old records have to be read and checked before they are sent. These clients ask for them and never read.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn readers_of_old_records_take_little_memory() {
    const RECORDS: u64 = 40 * MIB;
    let mut node = TestNode::start(&[]);
    let mut wire = node.connect();
    calls::create_topic(&mut wire, "old", 1, &[]).expect("answers").expect("creates");
    for _ in 0..RECORDS / 1_000_000 {
        let answer = calls::produce(&mut wire, "old", 0, -1, batch(10, 100_000)).expect("answers");
        assert_eq!(answer.error_code, 0);
    }
    node.stop();
    node.restart();
    assert_serves(&node.process);
    let before = node.process.resident();
    let mut readers: Vec<Wire> = (0..20).map(|_| node.connect()).collect();
    for reader in &mut readers {
        reader.send(&fetch_all("old"), calls::FETCH).expect("sends");
    }
    for reader in &mut readers {
        reader.stream().peek(&mut [0]).expect("an answer");
    }
    let grown = node.process.resident().saturating_sub(before);
    println!("{} readers of {} MiB each: {} MiB more", readers.len(), RECORDS / MIB, grown / MIB);
    assert!(grown < 3 * RECORDS, "{} MiB more than before", grown / MIB);
}

fn fetch_all(topic: &str) -> FetchRequest {
    let partitions = vec![FetchPartition {
        current_leader_epoch: -1,
        last_fetched_epoch: -1,
        log_start_offset: -1,
        partition_max_bytes: 50 << 20,
        ..FetchPartition::default()
    }];
    let topics = vec![FetchTopic { topic: topic.to_owned(), partitions, ..FetchTopic::default() }];
    FetchRequest { replica_id: -1, max_bytes: 50 << 20, session_epoch: -1, topics, ..FetchRequest::default() }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs Linux's /proc")]
fn unfinished_requests_keep_to_the_memory_limit() {
    const BUDGET: u64 = 64 * MIB;
    let node = TestNode::start(&[("queued.max.request.bytes", "67108864")]);
    assert_serves(&node.process);
    let before = node.process.resident();
    let mut senders: Vec<Wire> = (0..16).map(|_| node.connect()).collect();
    let piece = vec![0; 1 << 20];
    for sender in &mut senders {
        sender.stream().set_nonblocking(true).expect("nonblocking");
        drop(sender.stream().write(&(100i32 << 20).to_be_bytes()));
    }
    // Each would send 50 MiB of that; all together may take no more than the budget.
    let mut sent = vec![0; senders.len()];
    let deadline = Instant::now() + Duration::from_secs(3);
    while Instant::now() < deadline {
        for (sender, sent) in senders.iter_mut().zip(&mut sent).filter(|(_, sent)| **sent < 50 << 20) {
            // Full, or closed by the broker: both are what is tested.
            *sent += sender.stream().write(&piece).unwrap_or(0);
        }
        let grown = node.process.resident().saturating_sub(before);
        assert!(grown < 2 * BUDGET, "{} MiB more than before", grown / MIB);
    }
    // Those with small requests are served while others hold all the memory, and the others hear why they do not get more.
    assert_serves(&node.process);
    assert_logged(&node.process, "queued.max.request.bytes");
    drop(senders);
    assert_serves(&node.process);
}

/// Requests in a pipeline could wait for each other: the last one for memory of the others, and their answers for the last one.
#[test]
fn answers_do_not_wait_for_memory() {
    let node = TestNode::start(&[("queued.max.request.bytes", "67108864")]);
    let mut wire = node.connect();
    calls::create_topic(&mut wire, "t", 1, &[]).expect("answers").expect("creates");
    let waits = FetchRequest { max_wait_ms: 1000, min_bytes: 1, ..fetch_all("t") };
    wire.send(&waits, calls::FETCH).expect("sends");
    let large = calls::produce_request("t", 0, -1, batch(1, 30 << 20));
    let large = concatenated(&frame::request(1, "test", &large, calls::PRODUCE).expect("encodes"));
    let mut sender = wire.stream().try_clone().expect("a second hand");
    let sending = std::thread::spawn(move || (0..3).try_for_each(|_| sender.write_all(&large)));
    wire.receive::<FetchRequest>(calls::FETCH).expect("answers");
    for _ in 0..3 {
        let (_, answer) = wire.receive::<ProduceRequest>(calls::PRODUCE).expect("answers");
        let code = ErrorCode::from_number(answer.responses[0].partition_responses[0].error_code);
        assert_eq!(code, ErrorCode::MessageTooLarge);
    }
    sending.join().expect("ends").expect("all was taken");
}
