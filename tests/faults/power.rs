//! Cuts the power under load and during recovery: every acknowledged record must be there, once and in order.
//!
//! The disk loses what was not synced (see `loop_disk.rs`). The load comes from our raw writer and from librdkafka, which continues by
//! itself when the broker is back.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::SocketAddr;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use highwater_protocol::random::Random;
use highwater_tests::calls;
use highwater_tests::foreign::Numbered;
use highwater_tests::loop_disk::{ENDS_WITH_THE_TEST, LoopDisk, as_root};
use highwater_tests::loopback::unused_address;
use highwater_tests::process::{Process, Start, pause};
use highwater_tests::programs::binary;
use highwater_tests::size::{Size, size};
use highwater_tests::wire::Wire;
use highwater_tests::writer::Writer;

const SEED: u64 = 0x5eed_0020;
const DISK_BYTES: u64 = 3 << 30;
const PARTITIONS: usize = 3;
/// Limits for the load before a cut: requests of the raw writer, and records of librdkafka.
const MOST_REQUESTS: u64 = 400;
const MOST_RECORDS: u64 = 4000;
const LOAD_DEADLINE: Duration = Duration::from_secs(30);
/// How long a broker may run without its disk.
const ENDS_WITHIN: Duration = Duration::from_millis(300);
/// The exit status after a failed write to the journal.
const JOURNAL_FAILED: Option<i32> = Some(70);

const SETTINGS: &[(&str, &str)] = &[("log.segment.bytes", "8388608"), ("log.journal.file.bytes", "4194304")];

#[test]
#[ignore = "needs root and loop devices"]
fn a_disk_is_mounted_again_while_another_test_has_a_mount_namespace() {
    let disk = LoopDisk::new("namespace", 16 << 20);
    let mut command = as_root("unshare");
    command.args(["--mount", "sh", "-c", "echo && cat"]).stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut other_test = command.spawn().expect("unshare runs");
    other_test.stdout.as_mut().expect("piped").read_exact(&mut [0]).expect("the namespace exists");

    disk.cutter().cut();
    disk.mount_again();
    fs::write(disk.path().join("file"), "text").expect("the disk works again");
    assert!(other_test.wait().expect("ends with its input").success());
}

#[test]
#[ignore = "needs root and loop devices"]
fn no_acknowledged_record_is_lost_by_power_cuts() {
    let wanted = if size() == Size::Long { 100 } else { 5 };
    let disk = LoopDisk::new("power", DISK_BYTES);
    let dir = disk.path().join("data");
    let mut random = Random(SEED);
    // The port stays the same, so that librdkafka reconnects.
    let start = Start { dir: &dir, settings: SETTINGS, kafka: unused_address() };
    let process = Process::start_under(ENDS_WITH_THE_TEST, &start);
    let mut writer = create(process.kafka());
    let mut foreign = Numbered::start(&process.kafka().to_string(), "librdkafka", PARTITIONS);
    let mut process = Some(process);
    let mut cuts = 0;
    while cuts < wanted {
        let mut where_cut = vec!["under load".to_owned()];
        let running = process.take().expect("it runs");
        let load = Load { requests: random.below(MOST_REQUESTS), records: random.below(MOST_RECORDS) };
        load_and_cut(&disk, running, &load, random.below(2) == 0, (&mut writer, &mut foreign));
        disk.mount_again();
        cuts += 1;
        while cuts < wanted && random.below(3) == 0 {
            let (cutter, after) = (disk.cutter(), Duration::from_micros(random.below(60_000)));
            Process::start_to_be_stopped(&start, after, || cutter.cut());
            disk.mount_again();
            cuts += 1;
            where_cut.push(format!("{} ms into a start", after.as_millis()));
        }
        check_undamaged(&dir);
        let again = Process::start_under(ENDS_WITH_THE_TEST, &start);
        let mut wire = Wire::connect(again.kafka()).expect("it serves");
        writer.forget_checks();
        let ours = writer.check(&mut wire).expect("reads");
        let theirs = foreign.check(&mut wire).expect("reads");
        let (records, restart) = (ours + theirs, again.ready_after().as_millis());
        for (cut, place) in (1..).skip(cuts - where_cut.len()).zip(where_cut) {
            let found = format!("{records} records acknowledged, {records} found, lost 0, restart {restart} ms");
            println!("cut {cut}, {place}: {found}");
        }
        process = Some(again);
    }
    let process = process.expect("it runs");
    let mut wire = Wire::connect(process.kafka()).expect("it serves");
    let records = foreign.finish(&mut wire);
    assert!(records > cuts as u64 * 500, "librdkafka's load was a load: {records} records");
    println!("librdkafka had {records} records acknowledged, each is there once");
}

fn create(address: SocketAddr) -> Writer {
    let mut wire = Wire::connect(address).expect("it serves");
    let partitions = i32::try_from(PARTITIONS).expect("few");
    for topic in ["raw", "librdkafka"] {
        calls::create_topic(&mut wire, topic, partitions, &[("flush.mode", "fsync")])
            .expect("answers")
            .expect("creates");
    }
    let producer_id = calls::init_producer_id(&mut wire).expect("a producer id");
    Writer::new("raw", PARTITIONS, -1, Some(producer_id), SEED).that_ends_when_refused()
}

/// Acknowledgements to wait for before a cut.
struct Load {
    requests: u64,
    records: u64,
}

/// Cuts the power under load. The broker is killed at once, or first gets the time to end by itself.
fn load_and_cut(
    disk: &LoopDisk,
    process: Process,
    load: &Load,
    is_killed: bool,
    (writer, foreign): (&mut Writer, &mut Numbered),
) {
    let (cutter, count) = (disk.cutter(), AtomicU64::new(0));
    let (address, before) = (process.kafka(), foreign.acknowledged());
    std::thread::scope(|scope| {
        // Moved, so that a panic drops and kills the broker: otherwise the writer would never end.
        let mut process = process;
        scope.spawn(|| writer.write_until_it_dies(address, &count));
        let deadline = Instant::now() + LOAD_DEADLINE;
        while count.load(Ordering::Relaxed) < load.requests || foreign.acknowledged() < before + load.records {
            assert!(Instant::now() < deadline, "the load is acknowledged within {LOAD_DEADLINE:?}");
            pause();
        }
        cutter.cut();
        // The broker ends by itself only if it flushes after the cut.
        let ended = if is_killed { None } else { process.wait(ENDS_WITHIN) };
        match ended {
            None => process.kill(),
            Some(status) => {
                let said = process.log();
                assert_eq!(status.code(), JOURNAL_FAILED, "{said:#?}");
                let is_told = |line: &String| line.contains(".journal") && line.contains("os error 5");
                assert!(said.iter().any(is_told), "the end names the file and the error: {said:#?}");
            }
        }
    });
}

/// Checks that `inspect` finds no damage.
fn check_undamaged(dir: &std::path::Path) {
    let output = Command::new(binary()).arg("inspect").arg(dir).arg("--verify").output().expect("runs");
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{said}{}", String::from_utf8_lossy(&output.stderr));
}

/// Tests the simulated power cut itself.
#[test]
#[ignore = "needs root and loop devices"]
fn a_power_cut_loses_exactly_what_was_not_synced() {
    let disk = LoopDisk::new("cut", 64 << 20);
    let write = |name: &str| {
        let mut file = File::create(disk.path().join(name)).expect("creates");
        file.write_all(name.as_bytes()).expect("writes");
        file
    };
    write("synced").sync_all().expect("syncs");
    File::open(disk.path()).expect("opens").sync_all().expect("syncs the directory");
    drop(write("unsynced"));
    disk.cutter().cut();
    assert_eq!(fs::read(disk.path().join("synced")).expect_err("the disk is gone").raw_os_error(), Some(5));
    disk.mount_again();
    assert_eq!(fs::read(disk.path().join("synced")).expect("it is back"), b"synced");
    assert!(!disk.path().join("unsynced").exists(), "what only the page cache had is lost");
}
