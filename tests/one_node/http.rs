//! The HTTP port: probes and metrics, all of them documented.

use std::collections::BTreeMap;
use std::time::{Duration, Instant, SystemTime};

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use highwater_protocol::message::{FindCoordinatorRequest, OffsetCommitRequest};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::calls;
use highwater_tests::http::get;
use highwater_tests::node::TestNode;

const COORDINATOR_WITHIN: Duration = Duration::from_secs(30);
const METRICS_PAGE: &str = include_str!("../../docs/reference/metrics.md");

fn batch() -> bytes::BytesMut {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(&Record::new(None, Some("value"), 1));
    builder.build().expect("a batch")
}

#[test]
fn a_scrape_is_well_formed_and_every_family_is_documented() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    node.create_topic("measured", 2, &[]);
    for _ in 0..3 {
        assert_eq!(calls::produce(&mut wire, "measured", 1, -1, batch()).expect("answers").error_code, 0);
    }
    assert_eq!(get(node.process.http(), "/healthz").expect("answers"), (200, "ok\n".to_owned()));
    assert_eq!(get(node.process.http(), "/readyz").expect("answers"), (200, "ready\n".to_owned()));
    let (status, page) = get(node.process.http(), "/metrics").expect("answers");
    assert_eq!(status, 200);

    let mut kinds = BTreeMap::new();
    let mut samples = BTreeMap::new();
    for line in page.lines() {
        if let Some(family) = line.strip_prefix("# TYPE ") {
            let (name, kind) = family.split_once(' ').expect("a name and a kind");
            assert!(kinds.insert(name, kind).is_none(), "{name} is declared once");
        } else if !line.starts_with("# HELP ") {
            let (series, value) = line.rsplit_once(' ').expect("a series and a value");
            let name = series.split('{').next().expect("a name");
            let parts = ["_bucket", "_sum", "_count"];
            let is_part = |part: &&str| name.strip_suffix(*part).is_some_and(|name| kinds.contains_key(name));
            assert!(kinds.contains_key(name) || parts.iter().any(is_part), "{name} is declared before it");
            let value: f64 = value.parse().expect("a number");
            assert!(samples.insert(series, value).is_none(), "{series} is there once");
        }
    }
    for (series, value) in [
        ("kafka_brokers", 1.0),
        ("kafka_topic_partitions{topic=\"measured\"}", 2.0),
        ("kafka_topic_partition_current_offset{topic=\"measured\",partition=\"1\"}", 3.0),
        ("kafka_topic_partition_current_offset{topic=\"measured\",partition=\"0\"}", 0.0),
        ("kafka_topic_partition_oldest_offset{topic=\"measured\",partition=\"1\"}", 0.0),
        ("highwater_partition_serving{topic=\"measured\",partition=\"1\"}", 1.0),
        ("highwater_requests_total{api=\"Produce\"}", 3.0),
        ("highwater_request_seconds_count{api=\"Produce\"}", 3.0),
        ("highwater_connections", 1.0),
        ("highwater_request_seconds_bucket{api=\"Produce\",le=\"60.000000\"}", 3.0),
    ] {
        assert_eq!(samples.get(series), Some(&value), "{series}");
    }
    assert!(
        samples["highwater_flushes_total"] >= 3.0,
        "three acknowledged batches, one after the other, are three flushes"
    );
    if cfg!(target_os = "linux") {
        assert!(samples["process_resident_memory_bytes"] > 1e6 && samples["process_open_fds"] > 3.0, "{page}");
        let now = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).expect("after 1970").as_secs_f64();
        assert!((now - samples["process_start_time_seconds"]).abs() < 600.0, "{page}");
    }
    let unlisted: Vec<_> = kinds.keys().filter(|name| !METRICS_PAGE.contains(&format!("`{name}`"))).collect();
    assert!(unlisted.is_empty(), "docs/reference/metrics.md does not list {unlisted:?}");
}

#[test]
fn traffic_is_counted_by_topic_until_the_topic_is_deleted() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    let traffic = |topic: &str| -> Vec<usize> {
        let (_, page) = get(node.process.http(), "/metrics").expect("answers");
        let value = |name| {
            page.lines()
                .find_map(|line| line.strip_prefix(&format!("highwater_topic_{name}_total{{topic=\"{topic}\"}} ")))
        };
        let values = ["bytes_in", "records_in", "bytes_out", "records_out"].into_iter().filter_map(value);
        values.map(|value| value.parse().expect("a number")).collect()
    };
    calls::create_topic(&mut wire, "busy", 2, &[]).expect("answers").expect("creates");
    calls::create_topic(&mut wire, "narrow", 1, &[("max.message.bytes", "20")]).expect("answers").expect("creates");
    for partition in [0, 1, 1] {
        assert_eq!(calls::produce(&mut wire, "busy", partition, -1, batch()).expect("answers").error_code, 0);
    }
    assert_ne!(calls::produce(&mut wire, "narrow", 0, -1, batch()).expect("answers").error_code, 0);
    calls::fetch(&mut wire, "busy", 1, 0).expect("answers");
    assert_eq!(traffic("busy"), [3 * batch().len(), 3, 2 * batch().len(), 2]);
    assert_eq!(traffic("narrow"), [0; 4], "rejected records are no traffic");

    calls::delete_topic(&mut wire, "busy").expect("answers").expect("deletes");
    assert!(traffic("busy").is_empty());
    calls::create_topic(&mut wire, "busy", 1, &[]).expect("answers").expect("creates");
    assert_eq!(traffic("busy"), [0; 4]);
}

/// Its lag was reported as 57 years.
#[test]
fn a_record_without_a_time_has_no_age() {
    let node = TestNode::start(&[]);
    let mut wire = node.connect();
    node.create_topic("timeless", 1, &[]);
    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(&Record::new(None, Some("value"), -1));
    let produced = calls::produce(&mut wire, "timeless", 0, -1, builder.build().expect("a batch")).expect("answers");
    assert_eq!(produced.error_code, 0);
    let partitions = vec![OffsetCommitRequestPartition { committed_leader_epoch: -1, ..Default::default() }];
    let commit = OffsetCommitRequest {
        group_id: "readers".to_owned(),
        generation_id_or_member_epoch: -1,
        topics: vec![OffsetCommitRequestTopic { name: "timeless".to_owned(), partitions, ..Default::default() }],
        ..Default::default()
    };
    let deadline = Instant::now() + COORDINATOR_WITHIN;
    while wire.call(&commit, 8).expect("answers").topics[0].partitions[0].error_code != 0 {
        assert!(Instant::now() < deadline, "the group has a coordinator");
        let keys = vec!["readers".to_owned()];
        let find = FindCoordinatorRequest { coordinator_keys: keys, ..Default::default() };
        wire.call(&find, 4).expect("answers");
    }
    let page = get(node.process.http(), "/metrics").expect("answers").1;
    let labels = "{consumergroup=\"readers\",topic=\"timeless\",partition=\"0\"}";
    assert!(page.contains(&format!("kafka_consumergroup_lag{labels} 1\n")), "{page}");
    assert!(!page.contains(&format!("highwater_consumergroup_lag_seconds{labels}")), "{page}");
}

#[test]
fn a_nearly_full_disk_rejects_records_and_still_serves_reads() {
    let mut node = TestNode::start(&[]);
    let mut wire = node.connect();
    node.create_topic("kept", 1, &[]);
    assert_eq!(calls::produce(&mut wire, "kept", 0, -1, batch()).expect("answers").error_code, 0);
    node.process.kill();

    // More than any disk has.
    let settings = &[("log.free.space.floor.bytes", "1000000000000000")];
    node.restart_with(settings);
    let mut wire = node.connect();
    let refused = calls::produce(&mut wire, "kept", 0, -1, batch()).expect("answers");
    assert_eq!(ErrorCode::from_number(refused.error_code), ErrorCode::KafkaStorageError);
    let message = refused.error_message.expect("a reason");
    assert!(message.contains("1000000000000000"), "the message has the floor: {message}");
    assert_eq!(calls::read_all(&mut wire, "kept", 0, 0).expect("reads").len(), 1, "what is there is read");
    let (status, reason) = get(node.process.http(), "/readyz").expect("answers");
    assert_eq!(status, 503, "{reason}");
    assert!(reason.contains("1000000000000000"), "{reason}");
    let (status, _) = get(node.process.http(), "/readyz?exclude=disk").expect("answers");
    assert_eq!(status, 200, "Kubernetes keeps it in the service");
    assert_eq!(get(node.process.http(), "/healthz").expect("answers").0, 200, "it lives");
}
