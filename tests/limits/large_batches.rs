//! A node that finds a limit of 256 MiB, and batches that are nearly as large when decompressed.

use std::time::Duration;

use bytes::{Bytes, BytesMut};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::clock::now_ms;
use highwater_tests::node::TestNode;
use highwater_tests::{calls, malformed, wait};

const MIB: usize = 1 << 20;
const DEADLINE: Duration = Duration::from_secs(120);
const SETTINGS: &[(&str, &str)] = &[("log.cleaner.backoff.ms", "50")];
const COMPACTED: &[(&str, &str)] =
    &[("cleanup.policy", "compact"), ("max.compaction.lag.ms", "100"), ("delete.retention.ms", "100")];

/// Starts a node that sees the files of a cgroup of 256 MiB, in both versions. Nothing enforces the limit.
fn start_small() -> TestNode {
    let script = "mount -t tmpfs none /sys/fs/cgroup && cd /sys/fs/cgroup && mkdir memory && echo 268435456 > memory.max && \
                  cp memory.max memory/memory.limit_in_bytes && exec \"$@\"";
    TestNode::start_under(&["unshare", "--mount", "sh", "-c", script, "sh"], SETTINGS)
}

/// Builds a batch with a value of the key `ann`, and with `count` documents of this size.
fn documents(count: usize, bytes: usize) -> BytesMut {
    let mut builder = BatchBuilder::new(Compression::Zstd);
    builder.push(&Record::new(Some("ann"), Some("her address"), now_ms()));
    let value = Some(Bytes::from(vec![b'a'; bytes]));
    for number in 0..count {
        builder.push(&Record { value: value.clone(), ..Record::new(Some(&number.to_string()), None, now_ms()) });
    }
    builder.build().expect("builds")
}

fn produce(node: &TestNode, topic: &str, batch: BytesMut) -> ErrorCode {
    ErrorCode::from_number(calls::produce(&mut node.connect(), topic, 0, -1, batch).expect("answers").error_code)
}

fn delete_ann(node: &TestNode, topic: &str) {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(&Record::new(Some("ann"), None, now_ms()));
    assert_eq!(produce(node, topic, builder.build().expect("builds")), ErrorCode::None);
}

fn wait_for_records(node: &TestNode, topic: &str, expected: usize) {
    wait::until(&format!("{topic} has {expected} records"), DEADLINE, || {
        let mut batches = calls::batches(&mut node.connect(), topic, 0, 0).expect("answers");
        batches.retain(|batch| !batch.header.is_control());
        batches.iter().map(|batch| batch.header.count as usize).sum::<usize>() == expected
    });
}

/// Such a node rejected batches above 32 MiB, and did not compact those that it had.
#[test]
#[ignore = "needs root"]
fn a_small_node_accepts_and_compacts_250_mib_in_one_batch() {
    let node = start_small();
    for (topic, count, bytes) in [("many", 250, MIB), ("one", 1, 250 * MIB)] {
        node.create_topic(topic, 1, COMPACTED);
        assert_eq!(produce(&node, topic, documents(count, bytes)), ErrorCode::None);
        delete_ann(&node, topic);
        wait_for_records(&node, topic, count);
    }

    // The validation of schemas needs the whole batch.
    node.create_topic("validated", 1, &[("value.schema.validation", "id")]);
    assert_eq!(produce(&node, "validated", documents(250, MIB)), ErrorCode::KafkaStorageError);
    assert!(node.process.peak() < 160 * MIB as u64, "{} bytes", node.process.peak());
}

/// Builds a batch of one record with a value of this many zeros, in a zstd frame that announces a window of 128 MiB.
fn zeros_in_largest_window(value_bytes: usize) -> BytesMut {
    const BLOCK_BYTES: usize = 128 << 10;
    let varint = |number: usize| {
        let mut bytes = [0, 7, 14, 21, 28].map(|shift| ((2 * number) >> shift) as u8 | 0x80);
        bytes[4] &= 0x7f;
        bytes
    };
    // A block begins with its length, its kind, and whether it is the last one. Kind 0 is literal, and 1 repeats a
    // byte.
    let block = |length: usize, kind: usize, is_last: bool, bytes: &[u8]| {
        [&(length << 3 | kind << 1 | usize::from(is_last)).to_le_bytes()[..3], bytes].concat()
    };

    let start = [&varint(value_bytes + 10)[..], &[0, 0, 0, 1], &varint(value_bytes)].concat();
    let mut frame = vec![0x28, 0xb5, 0x2f, 0xfd, 0, (27 - 10) << 3];
    frame.extend(block(start.len(), 0, false, &start));
    frame.extend(block(BLOCK_BYTES, 1, false, &[0]).repeat(value_bytes / BLOCK_BYTES));
    frame.extend(block(1, 0, true, &[0]));
    malformed::with_payload(Compression::Zstd, 1, &frame)
}

/// Before nodes validated compressed records, they stored these batches without decompressing them.
#[test]
#[ignore = "needs root"]
fn a_small_node_validates_the_largest_window_and_more_than_its_memory() {
    let node = start_small();
    node.create_topic("t", 1, &[]);
    for value_bytes in [5 * MIB, 300 * MIB] {
        assert_eq!(produce(&node, "t", zeros_in_largest_window(value_bytes)), ErrorCode::None, "{value_bytes} bytes");
    }
    let heap_bytes = node.process.peak() - node.process.resident_files();
    assert!(heap_bytes < 200 * MIB as u64, "{heap_bytes} bytes");
}

/// After the limit had shrunk, a deleted key got its old value back, and health said `healthy`.
#[test]
fn health_names_the_batch_that_keeps_tombstones_until_it_is_readable() {
    let mut node = TestNode::start(SETTINGS);
    node.create_topic("t", 1, COMPACTED);
    assert_eq!(produce(&node, "t", documents(2, MIB)), ErrorCode::None);
    node.ok(&["topic", "alter", "t", "--set", "max.decompressed.message.bytes=100000"], "");
    delete_ann(&node, "t");

    let is_reported = |node: &TestNode| {
        let health = node.run(&["cluster", "health"], "").all_text();
        health.contains("keeps the tombstones of t-0") && health.contains("max.decompressed.message.bytes")
    };
    wait::until("health warns", DEADLINE, || is_reported(&node));
    node.restart();
    wait::until("health warns after a restart", DEADLINE, || is_reported(&node));
    wait_for_records(&node, "t", 4);

    node.ok(&["topic", "alter", "t", "--set", "max.decompressed.message.bytes=10000000"], "");
    wait_for_records(&node, "t", 2);
    assert!(!is_reported(&node));
}

/// Compaction had three copies of such a batch, and got the node killed at every start.
#[test]
#[ignore = "needs root"]
fn compaction_does_not_copy_a_large_uncompressed_batch() {
    let node = start_small();
    let settings = [COMPACTED, &[("max.message.bytes", "104857600")]].concat();
    node.create_topic("t", 1, &settings);

    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(&Record::new(Some("ann"), Some("her address"), now_ms()));
    assert_eq!(produce(&node, "t", builder.build().expect("builds")), ErrorCode::None);
    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(&Record::new(Some("bob"), Some(&"a".repeat(90 * MIB)), now_ms()));
    assert_eq!(produce(&node, "t", builder.build().expect("builds")), ErrorCode::None);
    delete_ann(&node, "t");

    wait::until("the first record is gone", DEADLINE, || {
        let batches = calls::batches(&mut node.connect(), "t", 0, 0).expect("answers");
        batches.first().is_some_and(|batch| batch.header.base_offset == 1)
    });
    let heap_bytes = node.process.peak() - node.process.resident_files();
    assert!(heap_bytes < 240 * MIB as u64, "{heap_bytes} bytes");
}
