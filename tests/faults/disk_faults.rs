//! Failed syncs and full disks: acknowledged records remain, other records are rejected, and a failed sync is never retried.
//!
//! strace makes a sync of the unmodified binary fail with EIO.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::AtomicU64;
use std::time::{Duration, Instant};

use bytes::{Bytes, BytesMut};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::ProduceRequest;
use highwater_protocol::message::produce_request::PartitionProduceData;
use highwater_protocol::message::produce_response::PartitionProduceResponse;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::calls;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::http::get;
use highwater_tests::loop_disk::{ENDS_WITH_THE_TEST, LoopDisk};
use highwater_tests::process::{Process, Start, any_port, segment_of};
use highwater_tests::programs::binary;
use highwater_tests::wait;
use highwater_tests::wire::Wire;
use highwater_tests::writer::Writer;

const DEADLINE: Duration = Duration::from_secs(20);
const SEED: u64 = 0x5eed_0e10;
/// Which sync of a thread fails: one under load, after those of the start.
const NTH_JOURNAL_SYNC: u32 = 60;
/// The start syncs a segment once; the second sync of any thread fails.
const NTH_SEGMENT_SYNC: u32 = 2;
/// A batch of this size is usually synced in its segment, and not written to the journal.
const BIG_BATCH: usize = 400 << 10;
/// So many of them make the background sync the segment several times, if no flush does.
const BIG_BATCHES: usize = 1000;
const FLOOR: u64 = 64 << 20;
/// Producers write several times as much between two measurements of the free space.
const SMALL_FLOOR: &[(&str, &str)] = &[("log.free.space.floor.bytes", "4194304")];

/// Starts a broker in which the `nth` sync of these files fails in each thread. strace logs all syncs.
fn start_failing(start: &Start<'_>, log: &Path, files: &[PathBuf], nth: u32) -> Process {
    start_with_fault(start, log, files, &format!("error=EIO:when={nth}"))
}

fn start_with_fault(start: &Start<'_>, log: &Path, files: &[PathBuf], fault: &str) -> Process {
    let inject = format!("inject=fdatasync:{fault}");
    let mut strace =
        vec!["strace", "-D", "-f", "-q", "-e", "signal=none", "-e", "trace=fdatasync", "-e", &inject, "-o"];
    strace.push(log.to_str().expect("text"));
    for file in files {
        strace.extend(["-P", file.to_str().expect("text")]);
    }
    Process::start_under(&strace, start)
}

/// Checks that the thread of the failed sync made no other one. Other threads may have synced other files.
fn check_not_retried(log: &Path, process: u32) {
    let deadline = Instant::now() + DEADLINE;
    let is_end = |line: &str| line.starts_with(&process.to_string()) && line.contains("+++");
    let text = loop {
        let text = std::fs::read_to_string(log).expect("strace's log");
        if text.lines().any(is_end) {
            break text;
        }
        assert!(Instant::now() < deadline, "strace has seen the end of {process} within {DEADLINE:?}: {text}");
    };
    let syncs: Vec<&str> = text.lines().filter(|line| line.contains("fdatasync")).collect();
    let failed = syncs.iter().position(|line| line.contains("EIO")).unwrap_or_else(|| panic!("none failed: {text}"));
    let thread = |line: &str| line.split_whitespace().next().map(str::to_owned);
    let later = syncs[failed + 1..].iter().filter(|line| thread(line) == thread(syncs[failed]));
    assert_eq!(later.count(), 0, "a failed sync is the last: {syncs:#?}");
}

pub(crate) fn batch(bytes: usize) -> BytesMut {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(&Record { value: Some(Bytes::from(vec![b'x'; bytes])), timestamp: 1, ..Record::default() });
    builder.build().expect("a batch")
}

fn produce(wire: &mut Wire, topic: &str, bytes: usize) -> PartitionProduceResponse {
    calls::produce(wire, topic, 0, -1, batch(bytes)).expect("answers")
}

fn create(wire: &mut Wire, topic: &str) {
    // The records have timestamps of 1970.
    calls::create_topic(wire, topic, 1, &[("flush.mode", "fsync"), ("retention.ms", "-1")])
        .expect("answers")
        .expect("creates");
}

/// Checks that a produce failed because of the disk, and returns the message.
fn refused(answer: PartitionProduceResponse) -> String {
    assert_eq!(ErrorCode::from_number(answer.error_code), ErrorCode::KafkaStorageError, "{:?}", answer.error_message);
    answer.error_message.expect("a reason")
}

#[test]
#[ignore = "needs strace"]
fn a_failed_sync_of_the_journal_ends_the_process_and_loses_no_record() {
    let temp = tempfile::tempdir().expect("a directory");
    let (dir, log) = (temp.path().join("data"), temp.path().join("syncs"));
    let start = Start { dir: &dir, settings: &[], kafka: any_port() };
    let journals: Vec<PathBuf> = (0..8).map(|number| dir.join(format!("journal/{number:010}.journal"))).collect();
    let mut failing = start_failing(&start, &log, &journals, NTH_JOURNAL_SYNC);
    let mut wire = Wire::connect(failing.kafka()).expect("it serves");
    create(&mut wire, "kept");
    let producer_id = calls::init_producer_id(&mut wire).expect("a producer id");
    let mut writer = Writer::new("kept", 1, -1, Some(producer_id), SEED).that_ends_when_refused();
    let count = AtomicU64::new(0);
    writer.write_until_it_dies(failing.kafka(), &count);
    let status = failing.wait(DEADLINE).expect("it ends by itself");
    let said = failing.log();
    assert_eq!(status.code(), Some(70), "{said:#?}");
    let is_told =
        |line: &String| line.contains("cannot sync") && line.contains(".journal") && line.contains("os error 5");
    assert!(said.iter().any(is_told), "the end names what failed, the file and the error: {said:#?}");
    check_not_retried(&log, failing.pid());

    let again = Process::start(&start);
    let mut wire = Wire::connect(again.kafka()).expect("it serves");
    let records = writer.check(&mut wire).expect("reads");
    assert!(records > 0 && count.into_inner() > 0, "something was acknowledged before");
    println!("a failed sync of the journal: status 70, {records} records acknowledged, {records} found, lost 0");
}

/// The node said that it was ready and healthy while all producers waited.
#[test]
#[ignore = "needs strace"]
fn a_flush_that_is_stuck_is_reported_until_it_ends() {
    let temp = tempfile::tempdir().expect("a directory");
    let (dir, log) = (temp.path().join("data"), temp.path().join("syncs"));
    let start = Start { dir: &dir, settings: &[], kafka: any_port() };
    let journals: Vec<PathBuf> = (0..8).map(|number| dir.join(format!("journal/{number:010}.journal"))).collect();
    let node = start_with_fault(&start, &log, &journals, &format!("delay_enter=16s:when={NTH_JOURNAL_SYNC}"));
    let mut wire = Wire::connect(node.kafka()).expect("it serves");
    create(&mut wire, "t");
    let health = || {
        let output = Command::new(binary()).args(["cluster", "health", "-b", &node.kafka().to_string()]).output();
        let output = output.expect("runs");
        (output.status.code(), String::from_utf8_lossy(&output.stdout).into_owned())
    };
    let ready = || get(node.http(), "/readyz").expect("answers");

    std::thread::scope(|scope| {
        // One of these records waits, and may time out.
        scope.spawn(|| (0..NTH_JOURNAL_SYNC).all(|_| calls::produce(&mut wire, "t", 0, -1, batch(10)).is_ok()));
        let (_, reason) = wait::until_some("the node is not ready", 2 * DEADLINE, || {
            Some(ready()).filter(|(status, _)| *status == 503)
        });
        assert!(reason.starts_with("a flush has waited for the disk for 1"), "{reason}");
        assert!(get(node.http(), "/metrics").expect("answers").1.contains("\nhighwater_flush_stuck 1\n"));
        let (status, said) = health();
        assert!(status == Some(4) && said.contains("a disk of node 1 does not respond"), "{said}");
    });
    wait::until("the node is ready again", DEADLINE, || ready().0 == 200);
    assert_eq!(health().0, Some(0));
}

#[test]
#[ignore = "needs strace"]
fn a_failed_sync_of_a_segment_takes_only_its_partition_offline() {
    let temp = tempfile::tempdir().expect("a directory");
    let (dir, log) = (temp.path().join("data"), temp.path().join("syncs"));
    let start = Start { dir: &dir, settings: &[], kafka: any_port() };
    let good = Process::start(&start);
    let mut wire = Wire::connect(good.kafka()).expect("it serves");
    ["kept", "failing"].iter().for_each(|topic| create(&mut wire, topic));
    assert_eq!(produce(&mut wire, "failing", 10).error_code, 0);
    drop(wire);
    assert!(good.stop().success());

    let segment = segment_of(&dir, "failing-0");
    let failing = start_failing(&start, &log, std::slice::from_ref(&segment), NTH_SEGMENT_SYNC);
    let mut wire = Wire::connect(failing.kafka()).expect("it serves");
    assert_eq!(produce(&mut wire, "failing", BIG_BATCH).error_code, 0, "the first sync is good");
    let mut answers = (0..BIG_BATCHES).map(|_| produce(&mut wire, "failing", BIG_BATCH));
    let reason = refused(answers.find(|answer| answer.error_code != 0).expect("a sync fails"));
    assert!(reason.contains(&*segment.to_string_lossy()) && reason.contains("os error 5"), "{reason}");
    refused(produce(&mut wire, "failing", 10));
    assert_eq!(produce(&mut wire, "kept", BIG_BATCH).error_code, 0, "the other partition goes on");
    assert_eq!(calls::read_all(&mut wire, "kept", 0, 0).expect("reads").len(), 1);
    let (status, page) = get(failing.http(), "/readyz").expect("answers");
    assert!(status == 200 && page.contains("failing-0"), "{status}: {page}");
    drop(wire);
    // A stop flushes all logs, and must not retry the sync either.
    let process = failing.pid();
    assert!(failing.stop().success());
    check_not_retried(&log, process);

    let again = Process::start(&start);
    let mut wire = Wire::connect(again.kafka()).expect("it serves");
    let read = calls::read_all(&mut wire, "failing", 0, 0).expect("reads");
    assert!(read.len() >= 2, "the acknowledged records are there: {}", read.len());
    assert_eq!(produce(&mut wire, "failing", 10).error_code, 0, "and it takes records again");
    assert_eq!(calls::read_all(&mut wire, "kept", 0, 0).expect("reads").len(), 1);
}

#[test]
#[ignore = "needs root and loop devices"]
fn a_full_disk_rejects_records_until_there_is_space() {
    let disk = LoopDisk::new("full", 192 << 20);
    let dir = disk.path().join("data");
    let floor = FLOOR.to_string();
    let settings = &[("log.free.space.floor.bytes", floor.as_str()), ("log.journal.file.bytes", "1048576")];
    let start = Start { dir: &dir, settings, kafka: any_port() };
    let mut process = Process::start_under(ENDS_WITH_THE_TEST, &start);
    let mut wire = Wire::connect(process.kafka()).expect("it serves");
    ["kept", "big"].iter().for_each(|topic| create(&mut wire, topic));
    assert_eq!(produce(&mut wire, "kept", 10).error_code, 0);

    // Records fill the disk up to the limit, and another file fills the rest.
    let (taken, reason) = fill_up(&mut wire);
    assert!(reason.contains(&floor), "the refusal has the figures: {reason}");
    disk.fill("of another", 2 << 20);
    let counts =
        |wire: &mut Wire| ["kept", "big"].map(|topic| calls::read_all(wire, topic, 0, 0).expect("reads").len());
    assert_eq!(counts(&mut wire), [1, taken]);
    process.kill();
    let again = Process::start_under(ENDS_WITH_THE_TEST, &start);
    let mut wire = Wire::connect(again.kafka()).expect("it starts on a full disk");
    assert_eq!(counts(&mut wire), [1, taken], "nothing acknowledged is lost");
    refused(produce(&mut wire, "kept", 10));

    // Deleting a topic frees space.
    calls::delete_topic(&mut wire, "big").expect("answers").expect("deletes");
    let deadline = Instant::now() + DEADLINE;
    while produce(&mut wire, "kept", 10).error_code != 0 {
        assert!(Instant::now() < deadline, "records are taken again within {DEADLINE:?}");
    }
    assert_eq!(calls::read_all(&mut wire, "kept", 0, 0).expect("reads").len(), 2);
    println!(
        "a full disk: {taken} MiB taken in, then refused; none lost, and taken in again after a topic was deleted"
    );
}

/// Produces until the floor rejects a batch. Returns the number of acknowledged batches, and the message.
fn fill_up(wire: &mut Wire) -> (usize, String) {
    let mut deadline = Instant::now() + DEADLINE;
    let mut taken = 0;
    loop {
        assert!(Instant::now() < deadline, "a batch is accepted or the floor is reached within {DEADLINE:?}");
        let answer = produce(wire, "big", 1_000_000);
        if answer.error_code == 0 {
            taken += 1;
            // The size of the disk limits this loop, however busy the host is.
            deadline = Instant::now() + DEADLINE;
            continue;
        }
        let reason = refused(answer);
        assert!(reason.contains("below the floor"), "the floor comes before a full disk: {reason}");
        // That one goes by the free space at the last tick, and a client retries.
        if !reason.contains("could take it below") {
            return (taken, reason);
        }
    }
}

/// Spare journal files took most of a small volume, and a trim freed nothing if all records were in the active segment.
#[test]
#[ignore = "needs root and loop devices"]
fn a_small_volume_holds_mostly_records_and_a_trim_frees_space() {
    let disk = LoopDisk::new("small", 96 << 20);
    let dir = disk.path().join("data");
    let start = Start { dir: &dir, settings: SMALL_FLOOR, kafka: any_port() };
    let mut process = Process::start_under(ENDS_WITH_THE_TEST, &start);
    let mut wire = Wire::connect(process.kafka()).expect("it serves");
    create(&mut wire, "big");
    // Between two measurements, the node's estimate may reach the floor before the disk does.
    let mut taken = 0;
    wait::until("the log says that the disk is nearly full", DEADLINE, || {
        taken += fill_up(&mut wire).0;
        process.wait_for_log("the disk is nearly full", Duration::from_millis(200)).is_some()
    });
    assert!(taken > 50, "{taken} MB of 96 are for records");
    process.kill();

    let again = Process::start_under(ENDS_WITH_THE_TEST, &start);
    let mut wire = Wire::connect(again.kafka()).expect("it starts on a full disk");
    assert_eq!(calls::read_all(&mut wire, "big", 0, 0).expect("reads").len(), taken);
    fill_up(&mut wire);
    calls::delete_records(&mut wire, "big", 0, -1).expect("answers").expect("trims");
    let deadline = Instant::now() + DEADLINE;
    while produce(&mut wire, "big", 1_000_000).error_code != 0 {
        assert!(Instant::now() < deadline, "records are taken again within {DEADLINE:?}");
    }
    let (taken, reason) = fill_up(&mut wire);
    assert!(taken > 40, "{taken} MB came back: {reason}");
}

/// Free space was checked for all batches of a request before the first one was written, and followers wrote whatever the leaders of
/// other nodes had admitted. So a small floor was passed, and partitions went offline until a restart.
#[test]
#[ignore = "needs root and loop devices"]
fn wide_requests_stop_at_a_small_floor() {
    const PARTITIONS: i32 = 24;
    for nodes in [1, 3] {
        let cluster =
            Cluster::start(Setup { nodes, has_network: false, disk_bytes: Some(96 << 20), settings: SMALL_FLOOR });
        cluster.operate(&["topic", "create", "wide", "-p", &PARTITIONS.to_string(), "-c", "retention.ms=-1"]);
        cluster.wait_until_healthy(DEADLINE);

        // The last node may keep some room, because it takes no records once the disks of its followers are full.
        let http_addresses: Vec<SocketAddr> = (0..nodes).map(|node| cluster.http(node)).collect();
        let is_full = |http: &&SocketAddr| get(**http, "/readyz").expect("answers").1.contains("below the floor");
        let is_majority_full = || http_addresses.iter().filter(is_full).count() > nodes / 2;
        std::thread::scope(|scope| {
            for node in (0..nodes).chain(0..nodes) {
                let address = cluster.kafka(node);
                scope.spawn(move || {
                    let mut wire = Wire::connect(address).expect("connects");
                    let request = wide_request(PARTITIONS);
                    wait::until("a majority of the disks reach their floor", 3 * DEADLINE, || {
                        wire.call(&request, 9).expect("answers");
                        is_majority_full()
                    });
                });
            }
        });

        cluster.operate(&["topic", "trim", "wide", "--offset", "end", "--yes"]);
        cluster.wait_until_healthy(DEADLINE);
        // A follower whose disk fills first drops a replica while the other two continue. It gets a new one without a restart.
        cluster.finish(&["the disk is nearly full", "make room, and the cluster replaces the replica"]);
    }
}

/// Returns a request with a large batch for each partition of the topic `wide`.
fn wide_request(partitions: i32) -> ProduceRequest {
    let mut request = calls::produce_request("wide", 0, 1, batch(900_000));
    let batches = &mut request.topic_data[0].partition_data;
    for index in 1..partitions {
        batches.push(PartitionProduceData { index, ..batches[0].clone() });
    }
    request
}

/// Without a limit for free space the write itself fails: this takes the partition offline until a restart with free space.
#[test]
#[ignore = "needs root and loop devices"]
fn a_write_to_a_full_disk_takes_only_its_partition_offline() {
    let disk = LoopDisk::new("brim", 96 << 20);
    let dir = disk.path().join("data");
    let settings = &[("log.free.space.floor.bytes", "0"), ("log.journal.file.bytes", "1048576")];
    let start = Start { dir: &dir, settings, kafka: any_port() };
    let process = Process::start_under(ENDS_WITH_THE_TEST, &start);
    let mut wire = Wire::connect(process.kafka()).expect("it serves");
    ["kept", "writing"].iter().for_each(|topic| create(&mut wire, topic));
    for topic in ["kept", "writing"] {
        assert_eq!(produce(&mut wire, topic, 10).error_code, 0);
    }
    disk.fill("of another", 128 << 10);
    let reason = refused(produce(&mut wire, "writing", 1_000_000));
    assert!(reason.contains("os error 28"), "{reason}");
    assert_eq!(calls::read_all(&mut wire, "kept", 0, 0).expect("reads").len(), 1, "the others read on");
    assert_eq!(get(process.http(), "/healthz").expect("answers").0, 200, "it lives");
    drop(wire);
    drop(process);

    std::fs::remove_file(disk.path().join("of another")).expect("removes");
    let again = Process::start_under(ENDS_WITH_THE_TEST, &start);
    let mut wire = Wire::connect(again.kafka()).expect("it serves");
    for topic in ["kept", "writing"] {
        assert_eq!(calls::read_all(&mut wire, topic, 0, 0).expect("reads").len(), 1, "{topic} has lost nothing");
        assert_eq!(produce(&mut wire, topic, 1_000_000).error_code, 0, "{topic} takes records");
    }
}
