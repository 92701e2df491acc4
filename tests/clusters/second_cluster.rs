//! Nodes that should be one cluster do not serve clients as two.

use std::process::Command;
use std::time::Duration;

use highwater_protocol::message::UnregisterBrokerRequest;
use highwater_tests::certificates::Certificates;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::http::get;
use highwater_tests::process::Process;
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};

const WITHIN: Duration = Duration::from_secs(60);
const EXPECTED: &[&str] = &[
    "connection closed",
    "node registration rejected",
    "is not listed as a peer",
    "belongs to cluster",
    "names no host in cluster.nodes",
    "this node is a second cluster",
    "another node 1 with a different data directory",
];

fn prepare(nodes: usize) -> Cluster {
    Cluster::prepare(Setup { nodes, has_network: false, disk_bytes: None, settings: &[] })
}

/// Grows the first node to three. Each lists itself and those before it.
fn grow(cluster: &mut Cluster) {
    for node in 0..3 {
        cluster.set_list(node, &(0..=node).collect::<Vec<_>>());
        if node > 0 {
            cluster.operate(&["cluster", "add", &cluster.entry(node)]);
        }
        cluster.start_only(&[node]);
    }
    cluster.operate(&["topic", "create", "orders", "-p", "1", "-r", "3"]);
    cluster.wait_until_healthy(WITHIN);
}

/// Runs a command against one node, and returns all that it prints.
fn run_at(cluster: &Cluster, node: usize, command: &[&str]) -> Result<String, String> {
    cluster.try_operate(&[command, &["-b", &cluster.kafka(node).to_string()]].concat())
}

fn wait_for_health(cluster: &Cluster, node: usize, text: &str) {
    wait::until_ok(&format!("health at node {node} says: {text}"), WITHIN, || {
        let (Ok(report) | Err(report)) = run_at(cluster, node, &["cluster", "health"]);
        if report.contains(text) { Ok(()) } else { Err(report) }
    });
}

fn is_stopped(cluster: &Cluster, node: usize) -> bool {
    let (status, reason) = get(cluster.http(node), "/readyz").expect("answers");
    status == 503 && reason.contains("serves no clients")
}

fn topics(cluster: &Cluster, node: usize) -> Option<Vec<String>> {
    let topics = calls::metadata(&mut Wire::connect(cluster.kafka(node)).ok()?, None).ok()?;
    Some(topics.into_iter().filter(|topic| !topic.is_internal).filter_map(|topic| topic.name).collect())
}

/// The first node of a grown cluster listed only itself. On a new disk, it formed a second cluster that acknowledged records.
#[test]
fn the_first_node_rejoins_on_a_new_disk() {
    let mut cluster = prepare(3);
    grow(&mut cluster);
    wait_for_health(&cluster, 1, "node 1 lists no other node of its cluster");

    cluster.kill(&[0]);
    cluster.lose_disk(0);
    cluster.start_missing();
    assert_eq!(topics(&cluster, 0).expect("it serves"), ["orders"]);
    cluster.wait_until_healthy(WITHIN);

    cluster.set_list(0, &[0, 1]);
    cluster.restart(0);
    wait_for_health(&cluster, 1, "node 1 lists only one other node of its cluster");

    cluster.set_list(0, &[0, 1, 2]);
    cluster.restart(0);
    assert!(!cluster.operate(&["cluster", "health", "--wait", "60"]).contains("of its cluster, so with a new disk"));
    cluster.finish(EXPECTED);
}

#[test]
fn a_second_cluster_stops_when_the_first_one_returns() {
    let mut cluster = prepare(3);
    grow(&mut cluster);
    cluster.kill(&[0, 1, 2]);
    cluster.lose_disk(0);
    cluster.start_only(&[0]);
    run_at(&cluster, 0, &["topic", "create", "stray"]).expect("it cannot know better");

    cluster.start_missing();
    wait::until("the second cluster stops", WITHIN, || is_stopped(&cluster, 0));
    assert_eq!(topics(&cluster, 0), None);
    wait_for_health(&cluster, 0, "node 1 has formed a cluster of its own");
    wait_for_health(&cluster, 1, "is in contact with node 1 of another cluster");
    assert_eq!(topics(&cluster, 1).expect("the larger cluster serves"), ["orders"]);

    cluster.kill(&[1, 2]);
    cluster.stop(0);
    cluster.start_only(&[0]);
    assert!(is_stopped(&cluster, 0) && topics(&cluster, 0).is_none(), "it remembers the other cluster");

    // Without a list it serves its files, and only health can see both clusters.
    cluster.stop(0);
    cluster.set_list(0, &[]);
    cluster.start_missing();
    assert_eq!(topics(&cluster, 0).expect("it serves"), ["stray"]);
    wait_for_health(&cluster, 1, &format!("{} belongs to cluster", cluster.kafka(0)));

    cluster.stop(0);
    cluster.lose_disk(0);
    cluster.set_list(0, &[0, 1]);
    cluster.start_missing();
    cluster.wait_until_healthy(WITHIN);
    assert_eq!(topics(&cluster, 0).expect("it serves"), ["orders"]);
    cluster.finish(EXPECTED);
}

/// The copy was a whole cluster by itself. It acknowledged records beside the other two nodes, and health called it healthy.
#[test]
fn a_copy_from_before_the_cluster_grew_stops_serving() {
    let mut cluster = prepare(3);
    cluster.set_list(0, &[0]);
    cluster.start_only(&[0]);
    cluster.stop(0);
    let backups = tempfile::tempdir().expect("a directory");
    let copy = backups.path().join("data");
    assert!(Command::new("cp").arg("-a").arg(cluster.directory(0)).arg(&copy).status().expect("cp runs").success());
    grow(&mut cluster);

    cluster.kill(&[0]);
    cluster.start_missing();
    cluster.wait_until_healthy(WITHIN);
    assert!(!cluster.process(0).log().concat().contains("second cluster"), "its present directory serves");

    cluster.kill(&[0]);
    cluster.lose_disk(0);
    std::fs::rename(copy, cluster.directory(0)).expect("moves");
    cluster.start_missing();
    wait::until("the copy stops", WITHIN, || is_stopped(&cluster, 0));
    wait_for_health(&cluster, 0, "node 1 has formed a cluster of its own");
    let (_, reason) = get(cluster.http(0), "/readyz").expect("answers");
    assert!(reason.contains("a copy from before other nodes joined"), "{reason}");

    cluster.stop(0);
    cluster.lose_disk(0);
    cluster.set_list(0, &[0, 1]);
    cluster.start_missing();
    cluster.wait_until_healthy(WITHIN);
    assert_eq!(topics(&cluster, 0).expect("it serves"), ["orders"]);
    cluster.finish(EXPECTED);
}

/// Three nodes were started alone, and then with a common list. They stayed three clusters, and health called each one healthy.
#[test]
fn nodes_that_were_started_alone_serve_again_once_one_cluster_is_left() {
    let mut cluster = prepare(3);
    (0..3).for_each(|node| cluster.set_list(node, &[]));
    cluster.start_missing();
    run_at(&cluster, 1, &["topic", "create", "orders"]).expect("creates");
    cluster.kill(&[0, 1, 2]);

    (0..3).for_each(|node| cluster.set_list(node, &[0, 1, 2]));
    cluster.start_missing();
    wait::until("all nodes stop", WITHIN, || (0..3).all(|node| is_stopped(&cluster, node)));
    let report = cluster.try_operate(&["cluster", "health"]).expect_err("it is a problem");
    assert!(report.contains("has formed a cluster of its own"), "{report}");

    for node in [0, 2] {
        cluster.stop(node);
        cluster.lose_disk(node);
    }
    cluster.start_missing();
    cluster.wait_until_healthy(WITHIN);
    assert_eq!(topics(&cluster, 0).expect("it serves"), ["orders"]);
    cluster.finish(EXPECTED);
}

#[test]
fn an_added_node_with_a_cluster_of_its_own_stops_only_itself() {
    let mut cluster = prepare(2);
    cluster.set_list(0, &[0]);
    cluster.set_list(1, &[]);
    cluster.start_missing();
    cluster.stop(1);

    run_at(&cluster, 0, &["cluster", "add", &cluster.entry(1)]).expect("adds");
    cluster.set_list(1, &[0, 1]);
    cluster.start_missing();
    wait::until("the added node stops", WITHIN, || is_stopped(&cluster, 1));
    wait_for_health(&cluster, 0, "is in contact with node 2 of another cluster");
    assert!(topics(&cluster, 0).is_some());
    cluster.finish(EXPECTED);
}

/// A mistyped `cluster add` on a test cluster stopped a single node, even one that required logins, and a restart did
/// not help.
#[test]
fn adding_the_node_of_another_cluster_stops_nobody() {
    let mut cluster = prepare(2);
    (0..2).for_each(|node| cluster.set_list(node, &[node]));
    cluster.start_missing();

    run_at(&cluster, 1, &["cluster", "add", &cluster.entry(0)]).expect("adds");
    wait_for_health(&cluster, 0, "is in contact with node 2 of another cluster");
    assert!(topics(&cluster, 0).is_some() && topics(&cluster, 1).is_some());
    cluster.finish(EXPECTED);
}

/// Whoever reached the port for peers could stop a node whose clients need a password.
#[test]
fn a_node_with_logins_stops_for_no_caller_without_a_certificate() {
    let mut cluster = prepare(2);
    (0..2).for_each(|node| cluster.set_list(node, &[]));
    cluster.start_missing();
    cluster.kill(&[0, 1]);

    let list = format!("{},{}", cluster.entry(0), cluster.entry(1));
    let settings = [("cluster.nodes", list.as_str()), ("node.id", "1"), ("listeners", "SASL_PLAINTEXT://127.0.0.1:0")];
    let secured = Process::start_on_listeners(&cluster.directory(0), &settings);
    cluster.set_list(1, &[0, 1]);
    cluster.start_only(&[1]);
    wait::until("the node without logins stops", WITHIN, || is_stopped(&cluster, 1));
    assert!(secured.wait_for_log("rejected a connection of another node", WITHIN).is_some());
    let (_, readiness) = get(secured.http(), "/readyz").expect("answers");
    assert!(!readiness.contains("serves no clients"), "{readiness}");
    cluster.finish(EXPECTED);
}

/// The cluster had forgotten the node, so its first node took itself for a copy from before that node joined, and
/// stopped for good.
#[test]
#[ignore = "needs ten seconds or more"]
fn an_unregistered_node_stops_nobody() {
    let mut cluster = prepare(3);
    for node in 0..3 {
        cluster.set_list(node, &(0..=node).collect::<Vec<_>>());
        if node > 0 {
            cluster.operate(&["cluster", "add", &cluster.entry(node)]);
        }
        cluster.start_only(&[node]);
    }
    cluster.wait_until_healthy(WITHIN);

    cluster.kill(&[2]);
    wait::until("the node is fenced and unregistered", WITHIN, || {
        let request = UnregisterBrokerRequest { broker_id: 3 };
        let response = Wire::connect(cluster.kafka(0)).and_then(|mut wire| wire.call(&request, 0));
        response.is_ok_and(|response| response.error_code == 0)
    });
    cluster.operate(&["cluster", "remove", "2", "--wait", "--yes"]);
    cluster.leave_out(1);

    cluster.stop(0);
    cluster.start_only(&[0]);
    cluster.start_during(2, || {
        assert!(cluster.process(0).wait_for_log("node 3 is not listed as a peer", WITHIN).is_some());
    });
    assert!(!is_stopped(&cluster, 0) && topics(&cluster, 0).is_some());
    cluster.finish(EXPECTED);
}

fn grow_with_tls() -> (Cluster, Certificates) {
    let mut cluster = prepare(3);
    let hosts = cluster.hosts();
    let certificates = Certificates::new(&hosts);
    for (node, host) in hosts.iter().enumerate() {
        cluster.set_arguments(node, &["--tls", &certificates.text(host)]);
    }
    cluster.set_operator(&certificates.text(&hosts[0]));
    grow(&mut cluster);
    (cluster, certificates)
}

/// A second cluster has no users, so it rejected their logins, and clients gave up. Only its own health named the cause.
#[test]
fn a_user_with_a_password_gets_past_a_second_cluster() {
    let (mut cluster, certificates) = grow_with_tls();
    let password = certificates.text("password");
    std::fs::write(&password, "a long enough password").expect("writes");
    cluster.operate(&["user", "create", "app", "--new-password-file", &password]);

    cluster.kill(&[0, 1, 2]);
    cluster.lose_disk(0);
    cluster.start_only(&[0]);
    cluster.start_missing();
    assert!(cluster.process(0).wait_for_log("this node is a second cluster", WITHIN).is_some());
    wait_for_health(&cluster, 1, "is in contact with node 1 of another cluster");

    let user =
        cluster.operate(&["whoami", "--tls", &certificates.text(""), "--user", "app", "--password-file", &password]);
    assert!(user.contains("user: app"), "{user}");
    cluster.finish(&[EXPECTED, &["unknown user"]].concat());
}

/// With certificates, only the list says which hosts a node may join.
#[test]
fn the_first_node_with_tls_waits_for_a_longer_list() {
    let (mut cluster, _certificates) = grow_with_tls();
    cluster.kill(&[0]);
    cluster.lose_disk(0);
    cluster.start_during(0, || {
        let rejection = cluster.process(1).wait_for_log("names no host in cluster.nodes", WITHIN);
        assert!(rejection.is_some(), "the peers get an answer, after which they pause");
    });
    cluster.start_rejected(0, "this node forms no cluster");
    cluster.set_list(0, &[0, 1, 2]);
    cluster.start_missing();
    cluster.wait_until_healthy(WITHIN);
    cluster.finish(EXPECTED);
}
