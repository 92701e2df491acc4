//! A disk that is behind holds up those who write much to it, and nobody else.

use std::path::Path;
use std::time::Duration;

use highwater_protocol::message::{DescribeNodesRequest, ProduceRequest};
use highwater_tests::loop_disk::{ENDS_WITH_THE_TEST, LoopDisk};
use highwater_tests::node::TestNode;
use highwater_tests::process::{Process, Start, any_port};
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};

use crate::disk_faults::batch;

const WITHIN: Duration = Duration::from_secs(60);
const PRODUCE_VERSION: i16 = 9;

/// Starts a node with the topics `busy` and `quiet`. The second has one record.
fn start(dir: &Path, settings: &[(&str, &str)], partitions: i32) -> (Process, Wire) {
    let node = Process::start_under(ENDS_WITH_THE_TEST, &Start { dir, settings, kafka: any_port() });
    let mut wire = Wire::connect(node.kafka()).expect("it serves");
    for topic in ["busy", "quiet"] {
        calls::create_topic(&mut wire, topic, partitions, &[("retention.ms", "-1")])
            .expect("answers")
            .expect("creates");
    }
    write(&mut wire, "quiet", -1, 100);
    (node, wire)
}

fn write(wire: &mut Wire, topic: &str, acks: i16, bytes: usize) {
    let response = calls::produce(wire, topic, 0, acks, batch(bytes)).expect("answers");
    assert_eq!(response.error_code, 0, "{:?}", response.error_message);
}

/// Each blocked write took one of the threads that serve all connections.
#[test]
#[ignore = "needs root and loop devices"]
fn blocked_writes_hold_up_no_other_connection() {
    let disk = LoopDisk::new("blocked", 1 << 30);
    let partitions = std::thread::available_parallelism().map_or(1, |cores| cores.get() as i32) + 4;
    let (node, mut bystander) = start(&disk.path().join("data"), &[], partitions);

    let frozen = disk.freeze();
    let mut producers = Vec::new();
    // The first producer of a partition waits for the disk, and the second one for the first.
    for partition in (0..partitions).chain(0..partitions) {
        let mut producer = Wire::connect(node.kafka()).expect("it serves");
        producer.send(&calls::produce_request("busy", partition, 1, batch(100)), PRODUCE_VERSION).expect("sends");
        producers.push(producer);
        assert_eq!(calls::read_all(&mut bystander, "quiet", 0, 0).expect("answers").len(), 1);
        assert_eq!(calls::metadata(&mut bystander, Some(&["busy"])).expect("answers").len(), 1);
    }

    drop(frozen);
    for mut producer in producers {
        let (_, response) = producer.receive::<ProduceRequest>(PRODUCE_VERSION).expect("answers");
        assert_eq!(response.responses[0].partition_responses[0].error_code, 0);
    }
}

/// At the limit of unflushed bytes, the node read no request of any connection.
#[test]
#[ignore = "needs root and loop devices"]
fn only_the_producer_that_fills_the_flush_waits() {
    let journal = LoopDisk::new("behind", 1 << 30);
    let journal_dir = journal.path().display().to_string();
    let dir = tempfile::tempdir().expect("a directory");
    let (node, mut bystander) = start(dir.path(), &[("log.journal.dir", &journal_dir)], 1);
    let mut greedy = Wire::connect(node.kafka()).expect("it serves");
    greedy.stream().set_read_timeout(Some(WITHIN)).expect("is a socket");

    let frozen = journal.freeze();
    let flood = std::thread::spawn(move || (0..40).for_each(|_| write(&mut greedy, "busy", 1, 200_000)));
    wait::until("the producer waits", WITHIN, || node.metric("highwater_producers_waiting") == 1.0);
    assert_eq!(calls::read_all(&mut bystander, "quiet", 0, 0).expect("answers").len(), 1);
    (0..20).for_each(|_| write(&mut bystander, "quiet", 1, 100));
    assert!(node.metric("highwater_unflushed_bytes") < 4e6);

    let request = DescribeNodesRequest { only_warnings: true, ..Default::default() };
    wait::until("health names the disk", WITHIN, || {
        let warnings = bystander.call(&request, 0).expect("answers").warnings;
        warnings.iter().any(|warning| warning.contains("is limited by its disk (flushes"))
    });
    assert!(node.metric("highwater_disk_saturation_ratio") >= 0.8);

    drop(frozen);
    flood.join().expect("all records are written");
    assert_eq!(calls::read_all(&mut bystander, "busy", 0, 0).expect("answers").len(), 40);
}

/// Such a topic has no flushes that would wake its producers.
#[test]
fn a_producer_without_flushes_goes_on_after_the_limit_of_unsynced_bytes() {
    let settings = &[("log.unsynced.max.bytes", "1048576")];
    let node = TestNode::start(settings);
    let mut wire = node.connect();
    let configs = [("flush.mode", "os"), ("retention.ms", "-1")];
    calls::create_topic(&mut wire, "busy", 1, &configs).expect("answers").expect("creates");

    wait::until("the producer has waited", WITHIN, || {
        (0..20).for_each(|_| write(&mut wire, "busy", -1, 500_000));
        assert!(node.process.metric("highwater_unsynced_segment_bytes") < 2e6);
        node.process.metric("highwater_producer_wait_seconds_total") > 0.0
    });
}
