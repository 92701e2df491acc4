//! What a fetch gets at offsets whose records compaction has removed, if no record follows in the log or the batch.

use std::ops::Range;
use std::time::{Duration, Instant};

use highwater_protocol::message::FetchRequest;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic};
use highwater_protocol::records::batch::{Batch, verify_crc};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::marker::{Marker, TransactionMarker};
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
    let node = start();
    for keys in batches {
        write(&node, keys, Some("value"));
    }
    write(&node, &["deleted"], None);
    finish_compaction(&node);
    node
}

fn start() -> TestNode {
    let node = TestNode::start(&[("log.cleaner.backoff.ms", "50"), ("offsets.topic.num.partitions", "1")]);
    let configs = [("cleanup.policy", "compact"), ("max.compaction.lag.ms", "1"), ("delete.retention.ms", "1")];
    calls::create_topic(&mut node.connect(), "t", 1, &configs).expect("answers").expect("creates");
    node
}

fn set(node: &TestNode, name: &str, value: &str) {
    calls::set_config(&mut node.connect(), "t", name, value).expect("answers").expect("sets");
}

/// Waits until the key "deleted" is gone, and prevents further passes.
fn finish_compaction(node: &TestNode) {
    wait::until("the key is gone", DEADLINE, || !keys(node).contains("deleted"));
    set(node, "max.compaction.lag.ms", &i64::MAX.to_string());
}

fn keys(node: &TestNode) -> String {
    node.ok(&["consume", "t", "-e", "-f", "%k,"], "").text().to_string()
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
    check_bridge(&node, 2..4, "b");
    check_bridge(&node, 3..4, "b");

    // rskafka continues only after a record that it has got, so no bridge leads it to the next one.
    write(&node, &["later"], Some("value"));
    assert_eq!(offsets_and_keys(&fetch(&node, 2, OLD_VERSIONS[0])), ["4 later"]);
}

/// rskafka does not pass a bridge. It got one at once, and so fetched without a pause.
#[test]
fn a_bridge_does_not_end_the_wait_of_a_fetch() {
    const WAIT_MS: u16 = 300;
    let node = compacted(&[&["a", "deleted"]]);
    for (fetch_offset, isolation_level) in [(1, 0), (2, 0), (1, 1)] {
        let partitions = vec![FetchPartition { fetch_offset, partition_max_bytes: 1 << 20, ..Default::default() }];
        let topics = vec![FetchTopic { topic: "t".to_owned(), partitions, ..FetchTopic::default() }];
        let max_wait_ms = WAIT_MS.into();
        let request = FetchRequest { max_wait_ms, min_bytes: 1, isolation_level, topics, ..FetchRequest::default() };

        let started = Instant::now();
        let response = node.connect().call(&request, OLD_VERSIONS[0]).expect("answers");
        assert!(started.elapsed() >= Duration::from_millis(WAIT_MS.into()));
        assert!(response.responses[0].partitions[0].records.as_ref().is_some_and(|records| !records.is_empty()));
    }
}

/// Checks the batches that a current client gets before a commit marker at the last offset.
#[track_caller]
fn check_marker(node: &TestNode, offsets: Range<i64>, records: &[&str]) {
    let mut batches = fetch(node, offsets.start, calls::FETCH);
    for batch in &batches {
        verify_crc(&batch.bytes).expect("a valid batch");
    }
    let marker = batches.pop().expect("a batch");
    assert_eq!(TransactionMarker::read(&marker.bytes).map(|marker| marker.result), Some(Marker::Commit));
    assert_eq!(marker.header.next_offset().0, offsets.end);
    assert_eq!(offsets_and_keys(&batches), records);
    assert!(batches.iter().all(|batch| batch.header.next_offset().0 < offsets.end), "no batch overlaps the marker");
}

/// The position of librdkafka did not pass an empty batch, so Quix Streams never finished restoring its state.
#[test]
fn a_current_client_reaches_the_end_by_a_marker() {
    let node = compacted(&[&["a", "deleted"]]);
    check_marker(&node, 1..3, &[]);
    check_marker(&node, 2..3, &[]);
}

/// After such a batch, librdkafka fetches at the end of the log, while its position stays after the last record.
#[test]
fn a_marker_follows_a_last_batch_that_has_lost_its_end() {
    let node = start();
    let mut batch = BatchBuilder::new(Compression::Gzip);
    for (key, value) in [("a", Some("value")), ("deleted", Some("value")), ("deleted", None)] {
        batch.push(&Record::new(Some(key), value, 1_000));
    }
    calls::produce(&mut node.connect(), "t", 0, -1, batch.build().expect("a batch")).expect("answers");
    finish_compaction(&node);

    check_marker(&node, 0..3, &["0 a"]);
    check_marker(&node, 1..3, &[]);
}

/// Faust waits for the record at the last offset.
#[test]
fn a_topic_may_keep_its_last_tombstone_while_it_is_the_last_record() {
    let node = start();
    let wait_for = |expected: &str| wait::until(expected, DEADLINE, || keys(&node) == expected);
    set(&node, "compaction.keep.last.record", "true");
    write(&node, &["a", "b", "c"], Some("value"));
    write(&node, &["b", "c"], None);
    wait_for("a,c,");

    write(&node, &["d"], None);
    wait_for("a,d,");

    set(&node, "compaction.keep.last.record", "false");
    wait_for("a,");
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
