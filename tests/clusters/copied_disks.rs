//! A test cluster on copied disks and its original stay apart.

use std::process::Command;
use std::time::Duration;

use highwater_protocol::message::MetadataRequest;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::programs::binary;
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

fn start_original() -> Cluster {
    let mut original = prepare();
    original.start_only(&[0, 1]);
    original.operate(&["cluster", "add", &original.entry(2)]);
    original.start_missing();
    original.operate(&["topic", "create", "orders", "-p", "3", "-r", "3"]);
    original.wait_until_healthy(WITHIN);
    original
}

/// Returns a cluster at other addresses, with copies of the directories of these stopped nodes.
fn copy_of(original: &Cluster, nodes: &[usize]) -> Cluster {
    let copy = prepare();
    for &node in nodes {
        let copied = Command::new("cp").arg("-a").arg(original.directory(node)).arg(copy.directory(node)).status();
        assert!(copied.expect("cp runs").success());
    }
    copy
}

fn assert_names_no_original(copy: &Cluster) {
    let metadata = Wire::connect(copy.kafka(0)).expect("connects").call(&MetadataRequest::default(), 12);
    let brokers = metadata.expect("answers").brokers;
    assert!(brokers.iter().all(|broker| broker.node_id != 3), "clients are not sent to the original: {brokers:?}");
}

fn wait_for_log(cluster: &Cluster, node: usize, text: &str) {
    assert!(cluster.process(node).wait_for_log(text, WITHIN).is_some(), "node {node} logs: {text}");
}

/// The copies had the address of an unlisted node in their metadata. That node of the original took them for its peers,
/// its replicas went offline, and the clients of the test were sent to it.
#[test]
#[ignore = "needs ten seconds or more"]
fn a_copy_never_joins_its_original() {
    let mut original = start_original();
    original.kill(&[0, 1, 2]);
    let mut copy = copy_of(&original, &[0, 1]);
    original.start_missing();
    original.wait_until_healthy(WITHIN);

    copy.start_only(&[0, 1]);
    assert_names_no_original(&copy);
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

/// A node of the original accepted the connections of a copy whose node was down. The copy then sent its clients there,
/// and the original took the copy's progress for that of its own node, which later exited as an old copy.
#[test]
#[ignore = "needs ten seconds or more"]
fn a_copy_of_stopped_nodes_leaves_no_trace_in_the_original() {
    let mut original = start_original();
    original.kill(&[0, 1]);
    let mut copy = copy_of(&original, &[0, 1]);

    copy.start_only(&[0, 1]);
    copy.operate(&["topic", "create", "test", "-r", "2", "-b", &copy.kafka(0).to_string()]);
    assert_names_no_original(&copy);
    copy.kill(&[0, 1]);

    original.start_missing();
    original.wait_until_healthy(WITHIN);
    original.kill(&[0, 1, 2]);
}

/// A rehearsal of a recovery gave the copy a node on a new disk. The original took it for its own node, which was down,
/// and rejected the real one when it returned.
#[test]
#[ignore = "needs ten seconds or more"]
fn a_new_node_of_a_copy_is_no_peer_of_the_original() {
    let mut original = start_original();
    original.kill(&[0, 1]);
    let mut copy = copy_of(&original, &[0]);

    let recovered = Command::new(binary()).args(["recover-cluster", "--yes"]).arg(copy.directory(0)).output();
    assert!(recovered.as_ref().is_ok_and(|done| done.status.success()), "{recovered:?}");
    copy.start_only(&[0]);
    copy.start_only(&[1]);
    wait_for_log(&original, 2, "node 3 knows node 2 with another data directory");

    original.start_missing();
    original.wait_until_healthy(WITHIN);
    copy.kill(&[0, 1]);
    original.kill(&[0, 1, 2]);
}
