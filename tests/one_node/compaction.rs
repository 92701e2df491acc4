//! Compacted topics under load: the newest value of each key remains, offsets stay unique, and the log stays small.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::node::TestNode;
use highwater_tests::process::{Process, segment_of};
use highwater_tests::programs::binary;
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};

const KEYS: u64 = 1_000;
const A_BATCH: u64 = 100;
/// `COMPACTION_UPDATES=10000000` writes 40 GB.
const UPDATES: u64 = 60_000;
/// So that what lives is several segments: the one that is written is never compacted.
const VALUE_BYTES: usize = 4_000;
const SETTINGS: &[(&str, &str)] = &[("log.cleaner.backoff.ms", "50")];
const CONFIGS: &[(&str, &str)] = &[
    ("cleanup.policy", "compact"),
    ("segment.bytes", "1048576"),
    ("min.cleanable.dirty.ratio", "0.3"),
    ("flush.mode", "os"),
];
const DEADLINE: Duration = Duration::from_secs(60);

/// What is read, record by record: offsets may only rise.
#[derive(Default)]
struct Reader {
    next: i64,
    newest: BTreeMap<String, String>,
}

impl Reader {
    fn read(&mut self, wire: &mut Wire) -> usize {
        let records = calls::read_all(wire, "t", 0, self.next).expect("reads");
        for record in &records {
            assert!(record.offset >= self.next, "offset {} comes behind {}", record.offset, self.next);
            self.next = record.offset + 1;
            let text = |bytes: &Option<bytes::Bytes>| String::from_utf8(bytes.clone().unwrap_or_default().to_vec());
            self.newest.insert(text(&record.key).expect("text"), text(&record.value).expect("text"));
        }
        records.len()
    }
}

fn log_bytes(process: &Process) -> u64 {
    process.first_metric("highwater_log_bytes{topic=\"t\"").expect("a figure")
}

fn wait_until_logs_fit(process: &Process, limit: u64) {
    wait::until_ok(&format!("the logs have at most {limit} bytes"), DEADLINE, || match log_bytes(process) {
        bytes if bytes > limit => Err(format!("they have {bytes}")),
        _ => Ok(()),
    });
}

/// Writes a batch of updates from a number on, and notes what each key's newest value is then.
fn update(wire: &mut Wire, from: u64, keys: u64, expected: &mut BTreeMap<String, String>) -> u64 {
    let mut batch = BatchBuilder::new(Compression::None);
    for update in from..from + A_BATCH {
        let (key, value) =
            (format!("key-{}", update * 7919 % keys), format!("value-{update}-{}", "x".repeat(VALUE_BYTES)));
        batch.push(&Record::new(Some(&key), Some(&value), 1_000));
        expected.insert(key, value);
    }
    let batch = batch.build().expect("a batch");
    let bytes = batch.len() as u64;
    assert_eq!(calls::produce(wire, "t", 0, 1, batch).expect("answers").error_code, 0);
    bytes
}

#[test]
fn a_compacted_topic_stays_small() {
    let updates = std::env::var("COMPACTION_UPDATES").map_or(UPDATES, |text| text.parse().expect("a number"));
    let mut node = TestNode::start(SETTINGS);
    let mut wire = node.connect();
    node.create_topic("t", 1, CONFIGS);
    let mut reader = Reader::default();
    let mut expected = BTreeMap::new();
    let (mut written, mut most) = (0, 0);
    for number in 0..updates / A_BATCH {
        written += update(&mut wire, number * A_BATCH, KEYS, &mut expected);
        if number % 50 == 0 {
            reader.read(&mut wire);
            most = most.max(log_bytes(&node.process));
        }
    }
    while reader.read(&mut wire) > 0 {}
    assert_eq!(reader.newest, expected, "who read all the while has the newest of each key");

    let live: u64 = expected.iter().map(|(key, value)| (key.len() + value.len() + 10) as u64).sum();
    wait_until_logs_fit(&node.process, 2 * live);
    let left = log_bytes(&node.process);
    println!("{updates} updates, {written} bytes written, {live} live, {left} left, {most} at most");
    let mut late = Reader::default();
    while late.read(&mut wire) > 0 {}
    assert_eq!(late.newest, expected, "who reads from the beginning has them too");
    node.restart();
    let mut wire = node.connect();
    let mut after = Reader::default();
    while after.read(&mut wire) > 0 {}
    assert_eq!(after.newest, expected, "and so after a SIGKILL");
}

/// Only leaders compacted, and followers kept all records.
#[test]
fn followers_compact_their_replicas() {
    let mut cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: SETTINGS });
    cluster.operate(&[
        "topic",
        "create",
        "t",
        "-r",
        "3",
        "-c",
        "cleanup.policy=compact",
        "-c",
        "segment.bytes=1048576",
    ]);
    let leader = cluster.leaders("t")[0];
    let mut wire = Wire::connect(cluster.process(leader).kafka()).expect("connects");
    let (mut expected, mut written) = (BTreeMap::new(), 0);
    for number in 0..100 {
        written += update(&mut wire, number * A_BATCH, 10, &mut expected);
    }
    println!("{written} bytes written");
    for node in 0..3 {
        // What lives, and the segment that is written, with the one before.
        wait_until_logs_fit(cluster.process(node), 3 << 20);
    }
    cluster.kill(&[leader]);
    let next = cluster.leaders("t")[0];
    let mut wire = Wire::connect(cluster.process(next).kafka()).expect("connects");
    let mut late = Reader::default();
    while late.read(&mut wire) > 0 {}
    assert_eq!(late.newest, expected, "who follows has the newest of each key");
    cluster.finish(&["node is unreachable"]);
}

/// The segments in a log's folder, oldest first.
fn segments(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).expect("lists").map(|entry| entry.expect("an entry").path());
    let mut found: Vec<PathBuf> = paths.filter(|path| path.extension().is_some_and(|of| of == "log")).collect();
    found.sort();
    found
}

/// A power cut brings back a file that compaction had removed. `inspect` says what it is, and the next start removes it.
#[test]
fn a_merged_segment_that_comes_back_is_no_part_of_the_log() {
    let mut node = TestNode::start(SETTINGS);
    let mut wire = node.connect();
    node.create_topic("t", 1, CONFIGS);
    let (mut expected, mut written) = (BTreeMap::new(), 0);
    let first = segment_of(node.dir.path(), "t-0");
    let folder = first.parent().expect("a folder");
    while segments(folder).len() < 3 {
        update(&mut wire, written, 10, &mut expected);
        written += A_BATCH;
    }
    let merged = segments(folder)[1].clone();
    let kept = node.dir.path().join("kept");
    fs::copy(&merged, &kept).expect("copies");
    let begun = Instant::now();
    while merged.exists() {
        assert!(begun.elapsed() < DEADLINE, "{:?}", segments(folder));
        update(&mut wire, written, 10, &mut expected);
        written += A_BATCH;
    }
    node.process.kill();
    fs::rename(&kept, &merged).expect("renames");
    let output = Command::new(binary()).arg("inspect").arg(node.dir.path()).output().expect("runs");
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success() && said.contains("a start deletes it"), "{said}");
    node.restart();
    assert!(!merged.exists());
    let mut wire = node.connect();
    let mut after = Reader::default();
    while after.read(&mut wire) > 0 {}
    assert_eq!(after.newest, expected);
}

/// Once the last tombstone of a quiet topic was gone, consumers waited below the end for ever.
#[test]
fn a_consumer_reaches_the_end_after_the_last_records_are_removed() {
    let node = TestNode::start(SETTINGS);
    let mut wire = node.connect();
    let configs = [("cleanup.policy", "compact"), ("max.compaction.lag.ms", "1"), ("delete.retention.ms", "1")];
    calls::create_topic(&mut wire, "t", 1, &configs).expect("answers").expect("creates");
    let write = |wire: &mut Wire, key, value| {
        let mut batch = BatchBuilder::new(Compression::None);
        batch.push(&Record::new(Some(key), value, 1_000));
        assert_eq!(calls::produce(wire, "t", 0, -1, batch.build().expect("a batch")).expect("answers").error_code, 0);
    };
    let markers_and_ends = |wire: &mut Wire| -> Vec<(bool, i64)> {
        let batches = calls::batches(wire, "t", 0, 0).expect("reads");
        batches.iter().map(|batch| (batch.header.is_control(), batch.header.next_offset().0)).collect()
    };

    write(&mut wire, "kept", Some("value"));
    write(&mut wire, "deleted", Some("value"));
    write(&mut wire, "deleted", None);
    wait::until("a marker leads to the end", DEADLINE, || markers_and_ends(&mut wire) == [(false, 1), (true, 3)]);

    write(&mut wire, "later", Some("value"));
    assert_eq!(markers_and_ends(&mut wire), [(false, 1), (false, 4)]);
}
