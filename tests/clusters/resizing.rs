//! Nodes are added, balanced, drained and removed by command, while clients work.

use std::time::Duration;

use highwater_tests::certificates::Certificates;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::recorder::Recorder;
use highwater_tests::wait;
use highwater_tests::workload::{Clients, Workload, partitions};
use serde_json::Value;

const WITHIN: Duration = Duration::from_secs(60);
/// Acknowledged records between two steps.
const LOAD: usize = 200;
/// Expected warnings about a node that is killed.
const KILLED: &[&str] = &[
    "connection closed",
    "node is unreachable",
    "fencing an unreachable node",
    "a majority of the replicas does not answer",
];
/// Expected warnings of a node that a new one reaches before the list with it does.
const NOT_LISTED_YET: &[&str] = &["names no host in cluster.nodes", "is not listed as a peer"];
const SETTINGS: &[(&str, &str)] = &[("group.initial.rebalance.delay.ms", "0"), ("offsets.topic.num.partitions", "6")];

/// Prepares four hosts, of which the first ones will form a cluster and know only each other.
fn prepare(founders: usize, settings: &'static [(&str, &str)]) -> Cluster {
    let mut cluster = Cluster::prepare(Setup { nodes: 4, has_network: false, disk_bytes: None, settings });
    (0..founders).for_each(|node| cluster.set_list(node, &(0..founders).collect::<Vec<_>>()));
    (founders..4).for_each(|node| cluster.leave_out(node));
    cluster
}

/// Adds a node whose own list names only one other.
fn add(cluster: &mut Cluster, node: usize, known: usize) {
    cluster.set_list(node, &[known, node]);
    let text = cluster.operate(&["cluster", "add", &cluster.entry(node)]);
    assert!(text.contains(&format!("highwater serve --id {} --nodes", node + 1)), "{text}");
    cluster.take_in(node);
}

/// Returns a field of each node in `cluster nodes`.
fn column(cluster: &Cluster, field: &str) -> Vec<Value> {
    let text = cluster.operate(&["cluster", "nodes", "--json"]);
    text.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON")[field].take()).collect()
}

fn is_even(counts: &[Value]) -> bool {
    let counts = || counts.iter().filter_map(Value::as_u64);
    counts().min() > Some(0) && counts().max() <= counts().min().map(|fewest| fewest + 1)
}

/// Grows a single node to four, and removes the first. `during` runs while replicas move.
fn one_four_three(clients: Clients, during: impl Fn(&mut Cluster, usize)) -> (Cluster, Vec<String>) {
    let mut cluster = prepare(1, SETTINGS);
    cluster.start_missing();
    let workload = Workload::start_with(&cluster.bootstrap(), clients);
    let work = || {
        workload.recorder().writes(LOAD, WITHIN);
        workload.recorder().writes_after(workload.recorder().mark(), &partitions(), WITHIN);
    };
    work();
    let begun = Recorder::now();
    (1..4).for_each(|node| add(&mut cluster, node, node - 1));
    cluster.operate(&["cluster", "moves", "--wait"]);
    cluster.wait_until_healthy(WITHIN);

    let before = column(&cluster, "replicas");
    let plan = cluster.operate(&["cluster", "balance", "--dry-run"]);
    assert!(plan.contains("nothing was changed") && column(&cluster, "replicas") == before, "{plan}");
    cluster.operate(&["cluster", "balance"]);
    during(&mut cluster, 3);
    cluster.operate(&["cluster", "moves", "--wait"]);
    assert!(is_even(&column(&cluster, "replicas")), "{:?}", column(&cluster, "replicas"));
    cluster.wait_until_healthy(WITHIN);
    work();

    cluster.operate(&["cluster", "drain", "2", "--wait"]);
    assert_eq!(column(&cluster, "leads")[1], 0);
    let refusal = cluster.try_operate(&["cluster", "drain", "3"]).expect_err("two of four voters would be left");
    assert!(refusal.contains("no majority: first undrain node 2"), "{refusal}");
    assert!(cluster.operate(&["cluster", "health", "--wait", "60"]).contains("node 2 is drained"));
    work();
    cluster.operate(&["cluster", "undrain", "2", "--wait"]);
    assert!(column(&cluster, "leads")[1].as_u64() > Some(0));

    cluster.operate(&["cluster", "remove", "1", "--yes"]);
    during(&mut cluster, 1);
    let text = cluster.operate(&["cluster", "remove", "1", "--wait"]);
    assert!(text.contains("may be switched off"), "{text}");
    cluster.leave_out(0);
    assert_eq!(column(&cluster, "id"), [2, 3, 4]);
    cluster.wait_until_healthy(WITHIN);
    work();

    let recording = workload.stop();
    println!("longest pause: {:?}", recording.longest_gap(begun));
    let verdict = highwater_checker::check(&recording.history);
    println!("{verdict}");
    assert!(verdict.is_clean(), "{verdict}");
    (cluster, recording.errors)
}

#[test]
fn one_node_grows_to_four_and_shrinks_to_three_without_a_client_error() {
    grow_and_shrink_without_a_client_error(Clients::Ours);
}

#[test]
#[ignore = "needs the clients of other projects"]
fn one_node_grows_to_four_and_shrinks_to_three_without_a_client_error_with_all_clients() {
    grow_and_shrink_without_a_client_error(Clients::All);
}

fn grow_and_shrink_without_a_client_error(clients: Clients) {
    let (mut cluster, errors) = one_four_three(clients, |_, _| {});
    assert!(errors.is_empty(), "{errors:#?}");
    let refusal =
        cluster.try_operate(&["cluster", "remove", "2", "--yes"]).expect_err("three replicas need three nodes");
    assert!(refusal.contains("Add a node first"), "{refusal}");
    // The list of the second node names no other node that is left.
    cluster.restart(1);
    cluster.wait_until_healthy(WITHIN);
    let (status, log) = cluster.start_and_fail(0);
    assert!(!status.success() && log.iter().any(|line| line.contains("node 1 was removed")), "{log:#?}");
    cluster.finish(&[KILLED, NOT_LISTED_YET, &["node 1 was removed"]].concat());
}

#[test]
#[ignore = "needs half a minute; only tests/long runs it"]
fn moves_continue_when_a_node_is_killed_in_the_middle() {
    let (cluster, _) = one_four_three(Clients::All, |cluster, node| {
        cluster.kill(&[node]);
        let moves = cluster.operate(&["cluster", "moves"]);
        assert!(moves.contains(&format!("node {} is down", node + 1)), "the kill came after the moves: {moves}");
        cluster.start_missing();
    });
    cluster.finish(&[KILLED, NOT_LISTED_YET].concat());
}

#[test]
fn a_node_that_is_lost_for_good_is_replaced_by_one_with_another_id() {
    let mut cluster = prepare(3, SETTINGS);
    cluster.start_missing();
    cluster.operate(&["topic", "create", "t", "-p", "3", "-r", "3"]);
    cluster.wait_until_healthy(WITHIN);
    cluster.kill(&[2]);
    cluster.leave_out(2);
    add(&mut cluster, 3, 0);
    cluster.operate(&["cluster", "remove", "3", "--yes", "--wait"]);
    assert_eq!(column(&cluster, "id"), [1, 2, 4]);
    assert_eq!(column(&cluster, "replicas"), [3, 3, 3]);
    // The two others still have the removed node in their lists.
    cluster.restart(0);
    cluster.wait_until_healthy(WITHIN);
    let (status, log) = cluster.start_and_fail(2);
    assert!(!status.success() && log.iter().any(|line| line.contains("node 3 was removed")), "{log:#?}");
    cluster.finish(&[KILLED, NOT_LISTED_YET, &["node 3 was removed"]].concat());
}

#[test]
#[ignore = "needs ten seconds or more"]
fn a_node_joins_with_tls_and_gets_its_share_automatically() {
    const WITH_TLS: &[(&str, &str)] =
        &[("listener.security.protocol.map", "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL"), ("cluster.balance", "auto")];
    let mut cluster = prepare(3, WITH_TLS).with_distinct_hosts();
    let hosts: Vec<String> = (0..4).map(|node| cluster.peer(node).ip().to_string()).collect();
    let certificates = Certificates::new(&hosts);
    for (node, host) in hosts.iter().enumerate() {
        let store = format!("ssl.keystore.location={}", certificates.text(host));
        let ca = format!("ssl.truststore.location={}", certificates.text("ca.crt"));
        cluster.set_arguments(node, &["-D", &store, "-D", &ca]);
    }
    cluster.start_missing();
    cluster.operate(&["topic", "create", "t", "-p", "8", "-r", "3"]);
    cluster.wait_until_healthy(WITHIN);

    // One node is away, as in the rolling restart with which Kubernetes adds a node.
    cluster.kill(&[2]);
    cluster.leave_out(2);
    add(&mut cluster, 3, 0);
    wait::until("the controller puts the balance off", WITHIN, || {
        [0, 1, 3]
            .into_iter()
            .any(|node| cluster.process(node).wait_for_log("the balance waits", Duration::ZERO).is_some())
    });
    cluster.take_in(2);
    let done = cluster.process(3).wait_for_log("no planned moves are left", WITHIN);
    assert!(done.is_some(), "the cluster balances itself");
    assert_eq!(column(&cluster, "replicas"), [6, 6, 6, 6]);
    cluster.finish(&[KILLED, NOT_LISTED_YET].concat());
}
