//! What a fetch gets at offsets whose records compaction has removed, if no record follows in the log or the batch.

use std::ops::Range;
use std::time::Duration;

use highwater_protocol::records::batch::{Batch, verify_crc};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Record, records};
use highwater_tests::node::TestNode;
use highwater_tests::{calls, wait};

const DEADLINE: Duration = Duration::from_secs(60);
/// The versions of Fetch that kafka-python 2.0 and kafka-go use.
const OLD_VERSIONS: [i16; 2] = [4, 10];

fn write(node: &TestNode, keys: &[&str], value: Option<&str>) {
    let mut batch = BatchBuilder::new(Compression::Gzip);
    for key in keys {
        batch.push(&Record::new(Some(key), value, 1_000));
    }
    let batch = batch.build().expect("a batch");
    assert_eq!(calls::produce(&mut node.connect(), "t", 0, -1, batch).expect("answers").error_code, 0);
}

/// Starts a node with batches of these keys and a tombstone of "deleted", and waits until that key is gone.
fn compacted(batches: &[&[&str]]) -> TestNode {
    let node = TestNode::start(&[("log.cleaner.backoff.ms", "50"), ("offsets.topic.num.partitions", "1")]);
    let mut wire = node.connect();
    let configs = [("cleanup.policy", "compact"), ("max.compaction.lag.ms", "1"), ("delete.retention.ms", "1")];
    calls::create_topic(&mut wire, "t", 1, &configs).expect("answers").expect("creates");
    for keys in batches {
        write(&node, keys, Some("value"));
    }
    write(&node, &["deleted"], None);

    wait::until("the key is gone", DEADLINE, || {
        let records = calls::read_all(&mut wire, "t", 0, 0).expect("reads");
        records.iter().all(|record| record.key != calls::text("deleted"))
    });
    calls::set_config(&mut wire, "t", "max.compaction.lag.ms", &i64::MAX.to_string()).expect("answers").expect("sets");
    node
}

fn fetch(node: &TestNode, from: i64, version: i16) -> Vec<Batch> {
    let data = calls::fetch_in_version(&mut node.connect(), "t", 0, from, version).expect("answers");
    assert_eq!(data.error_code, 0);
    let bytes = data.records.and_then(|records| records.bytes().cloned()).unwrap_or_default();
    Batch::all(bytes).expect("whole batches")
}

fn offsets_and_keys(batches: &[Batch]) -> Vec<String> {
    let mut lines = Vec::new();
    for batch in batches {
        for record in records(batch, 1 << 20).expect("inflates") {
            let record = record.expect("a record");
            let key = record.key.expect("a key");
            lines.push(format!("{} {}", record.offset, String::from_utf8_lossy(&key)));
        }
    }
    lines
}

/// Checks that an old client gets past these offsets by one batch, whose record it drops.
#[track_caller]
fn check_bridge(node: &TestNode, gap: Range<i64>, key: &str) {
    for version in OLD_VERSIONS {
        let batches = fetch(node, gap.start, version);
        assert_eq!(offsets_and_keys(&batches), [format!("{} {key}", gap.start - 1)]);
        assert_eq!(batches[0].header.next_offset().0, gap.end);
        assert_eq!(batches[0].header.compression().expect("a codec"), Compression::None);
        verify_crc(&batches[0].bytes).expect("a valid batch");
    }
}

/// An empty batch made kafka-go read the topic again, and ended kafka-python 2.0 with an IndexError.
#[test]
fn an_old_client_reaches_the_end_without_an_empty_batch() {
    let node = compacted(&[&["a"], &["deleted"], &["b", "c"], &["deleted"]]);
    check_bridge(&node, 4..6, "c");
    check_bridge(&node, 5..6, "c");
    assert!(fetch(&node, 6, OLD_VERSIONS[0]).is_empty());

    write(&node, &["later"], Some("value"));
    assert_eq!(offsets_and_keys(&fetch(&node, 4, OLD_VERSIONS[0])), ["6 later"]);
}

#[test]
fn an_old_client_reaches_the_end_of_a_log_without_records() {
    let node = compacted(&[&["deleted"]]);
    check_bridge(&node, 0..2, "0");
}

/// kafka-go fetched a compressed batch again and again if that had lost its last record, and ended a segment.
#[test]
fn an_old_client_passes_the_removed_end_of_a_batch() {
    let node = compacted(&[&["a", "b", "deleted"]]);
    assert_eq!(offsets_and_keys(&fetch(&node, 1, OLD_VERSIONS[1])), ["0 a", "1 b"]);
    check_bridge(&node, 2..3, "b");
    check_bridge(&node, 3..4, "b");
}

/// A mirror stores the empty batch of its source, and sent it alone to clients that fail at that.
#[test]
fn the_empty_batch_of_a_mirror_does_not_come_alone() {
    let source = compacted(&[&["a"], &["deleted"]]);
    // Otherwise the mirror stops, because it may have missed a tombstone.
    source.ok(&["topic", "alter", "t", "--set", "delete.retention.ms=1d"], "");
    let node = TestNode::start(&[("mirror.allow", "127.0.0.1:*"), ("offsets.topic.num.partitions", "1")]);
    node.ok(&["mirror", "create", "old", "--source", &source.process.kafka().to_string()], "");
    wait::until("all is copied", DEADLINE, || {
        calls::fetch(&mut node.connect(), "t", 0, 0).expect("answers").high_watermark == 3
    });
    check_bridge(&node, 1..3, "a");
    assert_eq!(node.ok(&["consume", "t", "-e", "-f", "%k"], "").text(), "a");

    // The next record begins a new segment.
    node.ok(&["mirror", "promote", "old", "--force", "--yes"], "");
    node.ok(&["topic", "alter", "t", "--set", "segment.ms=1", "--set", "min.compaction.lag.ms=1d"], "");
    let mut batch = BatchBuilder::new(Compression::None);
    batch.push(&Record::new(Some("later"), Some("value"), 1_000_000));
    calls::produce(&mut node.connect(), "t", 0, -1, batch.build().expect("a batch")).expect("answers");
    for version in [OLD_VERSIONS[1], calls::FETCH] {
        assert_eq!(offsets_and_keys(&fetch(&node, 1, version)), ["3 later"]);
    }
}
