//! `highwater cluster health`, and what other commands call a silent broker.

use std::time::Instant;

use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::command::{DEADLINE, OK, UNHEALTHY, finish, spawn};
use highwater_tests::node::TestNode;
use highwater_tests::wait;
use serde_json::{Value, json};

/// A dead node was one line for itself and one for each of its partitions. A paused one held the command up for 10 s or more.
#[test]
fn a_silent_broker_is_one_problem_and_has_one_word() {
    let mut cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    let bootstrap = cluster.bootstrap();
    let run = |arguments: &[&str]| finish(spawn(arguments, &bootstrap), b"");
    cluster.operate(&["topic", "create", "a", "b", "c", "d", "-p", "2", "-r", "3", "--if-not-exists"]);
    cluster.operate(&["topic", "create", "single", "-p", "3", "-r", "1", "--if-not-exists"]);
    cluster.wait_until_healthy(DEADLINE);

    // It is the first bootstrap address.
    cluster.process(0).pause();
    let started = Instant::now();
    // A command that waits for either of these timeouts misses the deadline of the test.
    let timeouts = ["-X", "socket.connection.setup.timeout.ms=600000", "-X", "request.timeout.ms=600000"];
    let paused = run(&[&["cluster", "health"], &timeouts[..]].concat());
    assert!(paused.code == UNHEALTHY && paused.text().starts_with("node 1 is down ("), "{}", paused.text());

    cluster.kill(&[0]);
    let effects = "8 partitions have become under-replicated (a 0-1, b 0-1, c 0-1, and 1 more). Restart it";
    let troubles = loop {
        let troubles = run(&["cluster", "health", "--json"]).objects().remove(0)["troubles"].take();
        if troubles.to_string().contains(effects) && !troubles.to_string().contains("no controller") {
            break troubles;
        }
        assert!(started.elapsed() < DEADLINE, "the others take over: {troubles}");
    };
    assert_eq!(troubles.as_array().map(Vec::len), Some(1), "{troubles}");
    assert!(troubles.to_string().contains("1 partition has no leader (single "), "{troubles}");
    for (verb, list) in [("info", "brokers"), ("quorum", "members")] {
        let shown = run(&["cluster", verb, "--json"]).objects().remove(0);
        let states: Value = shown[list].as_array().expect("a list").iter().map(|one| one["state"].clone()).collect();
        assert_eq!(states, json!(["silent", "alive", "alive"]), "{verb}");
    }
    let config = run(&["cluster", "config"]);
    assert!(config.code == OK && config.stderr.contains("node 1 is unreachable"), "{}", config.stderr);

    cluster.kill(&[1]);
    loop {
        let lost = run(&["cluster", "health"]);
        if lost.text().contains("): the cluster has no controller; ") && lost.text().lines().count() == 1 {
            break assert!(lost.text().starts_with("nodes 1-2 are down (1: "), "{}", lost.text());
        }
        assert!(started.elapsed() < DEADLINE, "the controller steps down: {}", lost.text());
    }
}

/// Only `doctor` noticed that two nodes advertised one address.
#[test]
fn nodes_with_one_address_are_a_problem() {
    let mut cluster = Cluster::prepare(Setup { nodes: 2, has_network: false, disk_bytes: None, settings: &[] });
    let address = cluster.kafka(0).to_string();
    cluster.set_arguments(1, &["--advertise", &address]);
    cluster.start_missing();

    let cause = format!("nodes 1-2 advertise the same address, {address}");
    for command in [&["cluster", "health"][..], &["doctor"][..]] {
        wait::until("the command names the address", DEADLINE, || {
            let done = finish(spawn(command, &address), b"");
            done.code == UNHEALTHY && done.text().contains(&cause)
        });
    }
}

/// Only `doctor` noticed that a node sent its clients to another cluster.
#[test]
fn an_address_of_another_cluster_is_a_problem() {
    let other = TestNode::start(&[]);
    let mut cluster = Cluster::prepare(Setup { nodes: 2, has_network: false, disk_bytes: None, settings: &[] });
    cluster.set_arguments(1, &["--advertise", &other.bootstrap()]);
    cluster.start_missing();

    let bootstrap = cluster.kafka(0).to_string();
    let cause = format!("node 2 advertises {}, where another cluster answers", other.bootstrap());
    wait::until("health names the address", DEADLINE, || {
        let done = finish(spawn(&["cluster", "health"], &bootstrap), b"");
        done.code == UNHEALTHY && done.text().contains(&cause)
    });
}
