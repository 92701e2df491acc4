//! One team tries to take more than its limits on three nodes, while another one writes.

use std::thread;

use bytes::BytesMut;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::create_topics_request::CreatableTopic;
use highwater_protocol::message::metadata_request::MetadataRequestTopic;
use highwater_protocol::message::{CreateTopicsRequest, MetadataRequest};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::caller::Caller;
use highwater_tests::cluster::Cluster;
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};

use crate::rolling_restart::{NODES, SETUP, WITHIN};

const LIMIT_BYTES: u64 = 30 << 20;

fn run(cluster: &Cluster, command: &str) -> Result<String, String> {
    cluster.try_operate(&command.split(' ').collect::<Vec<_>>())
}

#[track_caller]
fn fails(cluster: &Cluster, command: &str, text: &str) {
    let error = run(cluster, command).expect_err(command);
    assert!(error.contains(text), "{command}: {error}");
}

fn batch(bytes: usize) -> BytesMut {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(&Record { value: Some(vec![b'v'; bytes].into()), ..Record::default() });
    builder.build().expect("a batch")
}

fn connect_to_leader(cluster: &Cluster, topic: &str) -> Wire {
    Wire::connect(cluster.kafka(cluster.leaders(topic)[0])).expect("connects")
}

fn produce(wire: &mut Wire, topic: &str, partition: i32, bytes: usize) -> ErrorCode {
    ErrorCode::from_number(calls::produce(wire, topic, partition, 1, batch(bytes)).expect("answers").error_code)
}

/// Writes until the limit rejects a batch. Returns the bytes that were accepted.
fn fill(mut wire: Wire, partition: i32, batch_bytes: usize) -> u64 {
    let mut accepted = 0;
    while accepted < LIMIT_BYTES {
        match produce(&mut wire, "a-x-log", partition, batch_bytes) {
            ErrorCode::None => accepted += batch_bytes as u64,
            ErrorCode::NotEnoughReplicas => {}
            ErrorCode::PolicyViolation => break,
            other => panic!("{other}"),
        }
    }
    accepted
}

#[test]
fn a_team_stays_within_its_limits_and_frees_space_itself() {
    let mut cluster = Cluster::start(SETUP);
    for command in [
        "limit set a- disk=30MiB partitions=5",
        "limit set a-x- disk=1GiB partitions=100 replicas=3..3",
        "limit set b- disk=1GiB",
        "topic create a-x-log -p 3 -c retention.ms=-1 -c compression.type=uncompressed",
        "topic create a-single -r 1 -c retention.ms=-1",
        "topic create b-log",
    ] {
        run(&cluster, command).expect(command);
    }
    cluster.wait_until_healthy(WITHIN);
    take_partitions(&cluster);
    take_disk(&cluster);

    // A node that is down makes no room, and does not keep the team from making some.
    cluster.stop((cluster.leaders("a-single")[0] + 1) % NODES);
    let mut wire = connect_to_leader(&cluster, "a-single");
    assert_eq!(produce(&mut wire, "a-single", 0, 500_000), ErrorCode::PolicyViolation);
    run(&cluster, "topic trim a-x-log --offset=-1 --yes").expect("trims");
    wait::until("the trim has made room", WITHIN, || produce(&mut wire, "a-single", 0, 500_000) == ErrorCode::None);
}

fn take_partitions(cluster: &Cluster) {
    let rejected = ErrorCode::PolicyViolation.number();
    let mut wire = connect_to_leader(cluster, "b-log");
    let topic = |name: &str| CreatableTopic {
        name: name.to_owned(),
        num_partitions: 1,
        replication_factor: 3,
        ..Default::default()
    };
    let both =
        CreateTopicsRequest { topics: vec![topic("a-one"), topic("a-two")], timeout_ms: 30_000, validate_only: false };
    let results = wire.call(&both, 7).expect("answers").topics;
    assert_eq!([results[0].error_code, results[1].error_code], [0, rejected]);

    let topics = Some(vec![MetadataRequestTopic { name: Some("a-auto".to_owned()), ..Default::default() }]);
    let request = MetadataRequest { topics, allow_auto_topic_creation: true, ..Default::default() };
    assert_eq!(wire.call(&request, 12).expect("answers").topics[0].error_code, rejected);

    fails(cluster, "topic create a-x-more", "\"a-\" would have 6 partitions, and its limit is 5");
    fails(cluster, "topic add-partitions a-x-log --to 4", "would have 6 partitions");
    fails(cluster, "partition move a-x-log 0 --to 1", "replicas=3..3");
}

fn take_disk(cluster: &Cluster) {
    assert_eq!(produce(&mut connect_to_leader(cluster, "a-single"), "a-single", 0, 500_000), ErrorCode::None);
    let mut other_team = connect_to_leader(cluster, "b-log");
    let mut writers = Vec::new();
    for (partition, leader) in (0..).zip(cluster.leaders("a-x-log")) {
        for batch_bytes in [1_000_000, 1_000_000, 100_000, 10_000] {
            let wire = Wire::connect(cluster.kafka(leader)).expect("connects");
            writers.push(thread::spawn(move || fill(wire, partition, batch_bytes)));
        }
    }
    while !writers.iter().all(thread::JoinHandle::is_finished) {
        assert_eq!(produce(&mut other_team, "b-log", 0, 1000), ErrorCode::None);
    }
    let accepted: u64 = writers.into_iter().map(|writer| writer.join().expect("no panic")).sum();
    let percent = (3 * accepted + 500_000) * 100 / LIMIT_BYTES;
    assert!((95..=102).contains(&percent), "{percent} % of the limit");

    fails(cluster, "partition move a-single 0 --to 1,2,3", "exceed its limit of 30");

    // The record arrives at the leader with a few compressed bytes, and counts as it is stored.
    let http = Caller::new(cluster.http(0));
    let record = format!(r#"{{"value":"{}"}}"#, "v".repeat(500_000));
    http.post("/v1/topics/a-x-log/records", &record).fails(400, "exceed its limit of 30");
    http.post("/v1/topics/b-log/records", &record).json(200);
}
