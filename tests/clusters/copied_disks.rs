//! A test cluster on copied disks and its original stay apart.

use std::process::Command;
use std::time::Duration;

use highwater_protocol::message::MetadataRequest;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::wire::Wire;

const WITHIN: Duration = Duration::from_secs(60);
const EXPECTED: &[&str] = &[
    "connection closed",
    "rejected a connection of another node",
    "failed to connect to another node",
    "node registration rejected",
];

/// Returns three nodes, of which the first two do not list the third.
fn prepare() -> Cluster {
    let mut cluster = Cluster::prepare(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    cluster.set_list(0, &[0, 1]);
    cluster.set_list(1, &[0, 1]);
    cluster
}

fn wait_for_log(cluster: &Cluster, node: usize, text: &str) {
    assert!(cluster.process(node).wait_for_log(text, WITHIN).is_some(), "node {node} logs: {text}");
}

/// The copies had the address of an unlisted node in their metadata. That node of the original took them for its peers,
/// its replicas went offline, and the clients of the test were sent to it.
#[test]
#[ignore = "needs ten seconds or more"]
fn a_copy_never_joins_its_original() {
    let mut original = prepare();
    original.start_only(&[0, 1]);
    original.operate(&["cluster", "add", &original.entry(2)]);
    original.start_missing();
    original.operate(&["topic", "create", "orders", "-p", "3", "-r", "3"]);
    original.wait_until_healthy(WITHIN);

    let mut copy = prepare();
    original.kill(&[0, 1, 2]);
    for node in 0..2 {
        let copied = Command::new("cp").arg("-a").arg(original.directory(node)).arg(copy.directory(node)).status();
        assert!(copied.expect("cp runs").success());
    }
    original.start_missing();
    original.wait_until_healthy(WITHIN);

    copy.start_only(&[0, 1]);
    let metadata = Wire::connect(copy.kafka(0)).expect("connects").call(&MetadataRequest::default(), 12);
    let brokers = metadata.expect("answers").brokers;
    assert!(brokers.iter().all(|broker| broker.node_id != 3), "clients are not sent to the original: {brokers:?}");
    let duplicate = "another process of node 1 is connected to node 3";
    wait_for_log(&original, 2, duplicate);
    wait_for_log(&copy, 0, duplicate);

    // The copy does not take the place of a node that is down, and is not let in first after a restart.
    copy.operate(&["topic", "create", "test", "-r", "2", "-b", &copy.kafka(0).to_string()]);
    original.stop(0);
    wait_for_log(&original, 2, "has seen a newer state of the data directory of node 1");
    original.stop(2);
    original.start_missing();
    original.wait_until_healthy(WITHIN);
    assert!(!original.operate(&["topic", "list"]).contains("test"));

    copy.finish(EXPECTED);
    original.finish(EXPECTED);
}
