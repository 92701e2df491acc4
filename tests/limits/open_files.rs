//! Brokers with more partitions and clients than open files allowed.

use std::io::{ErrorKind, Read};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::calls;
use highwater_tests::http;
use highwater_tests::node::TestNode;
use highwater_tests::wire::Wire;

/// Wrapper that limits the open files.
const FEW: &[&str] = &["sh", "-c", "ulimit -n 256 && exec \"$@\"", "sh"];
const PARTITIONS: i32 = 300;
const CONNECTIONS: usize = 300;

fn append(wire: &mut Wire, topic: &str, partition: i32) {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.push(&Record::new(Some("key"), Some("value"), 1));
    let answer =
        calls::produce(wire, topic, partition, -1, builder.build().expect("builds")).expect("the node is there");
    assert_eq!(answer.error_code, 0, "{topic}-{partition}");
}

/// With a limit of 1,024 a topic of 1,100 partitions took all partitions offline, also after a restart.
#[test]
fn more_partitions_than_descriptors_are_written_and_recovered() {
    let mut node = TestNode::start_under(FEW, &[]);
    let mut wire = node.connect();
    calls::create_topic(&mut wire, "t", PARTITIONS, &[]).expect("answers").expect("creates");
    (0..PARTITIONS).for_each(|partition| append(&mut wire, "t", partition));
    node.restart();
    let mut wire = node.connect();
    for partition in 0..PARTITIONS {
        assert_eq!(calls::read_all(&mut wire, "t", partition, 0).expect("answers").len(), 1, "t-{partition}");
        append(&mut wire, "t", partition);
    }
    node.stop();
}

/// With a limit of 1,024 a broker exited because of 1,100 idle connections.
#[test]
fn connections_leave_descriptors_to_the_logs_and_to_probes() {
    let mut node = TestNode::start_under(FEW, &[]);
    let mut wire = node.connect();
    calls::create_topic(&mut wire, "first", 1, &[]).expect("answers").expect("creates");
    let mut idle: Vec<Wire> = (0..CONNECTIONS).map(|_| node.connect()).collect();
    let refused = node.process.wait_for_log("too many connections; closed a new one", Duration::from_secs(10));
    let refused = refused.expect("some are refused");
    assert!(refused.contains("the 256 open files"), "{refused}");
    let last = idle.last_mut().expect("some").stream().read(&mut [0]);
    let is_closed = last.as_ref().map_or_else(|error| error.kind() == ErrorKind::ConnectionReset, |read| *read == 0);
    assert!(is_closed, "the last one is open: {last:?}");
    // Another partition is written to while there is hardly a descriptor left.
    let (mut other, created) = (idle.swap_remove(0), AtomicBool::new(false));
    std::thread::scope(|scope| {
        scope.spawn(|| {
            while !created.load(Ordering::Relaxed) {
                append(&mut other, "first", 0);
            }
        });
        let answer = calls::create_topic(&mut wire, "t", PARTITIONS, &[]);
        created.store(true, Ordering::Relaxed);
        answer.expect("answers").expect("creates");
    });
    (0..PARTITIONS).for_each(|partition| append(&mut wire, "t", partition));
    let (status, _) = http::get(node.process.http(), "/readyz").expect("answers");
    assert_eq!(status, 200);
    node.stop();
}
