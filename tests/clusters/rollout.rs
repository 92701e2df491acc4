//! The probes by which an orchestrator restarts nodes.

use std::process::Command;
use std::time::Duration;

use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::{http, programs, wait};

const DEADLINE: Duration = Duration::from_secs(60);
const EXPECTED: &[&str] = &[
    "node is unreachable",
    "fencing an unreachable node",
    "a majority of the replicas does not answer",
    "registration rejected",
    "data directory",
];

fn wait_for(cluster: &Cluster, node: usize, path: &str, status: u16, text: &str) {
    wait::until_ok(&format!("{path} says {text}"), DEADLINE, || match http::get(cluster.http(node), path) {
        Ok(answer) if answer.0 == status && answer.1.contains(text) => Ok(()),
        other => Err(format!("{other:?}")),
    });
}

fn hook(cluster: &Cluster, node: usize, wait: &str) -> Command {
    let mut command = Command::new(programs::binary());
    command.args(["health", "--may-stop", wait, "--http", &cluster.http(node).to_string()]);
    command
}

#[test]
fn a_second_node_may_stop_only_once_the_first_has_caught_up() {
    let mut cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    cluster.operate(&["topic", "create", "alone", "--partitions", "3", "--replicas", "1"]);
    cluster.operate(&["bench", "produce", "--replication", "3", "--rate", "4000/s", "--for", "2s"]);
    for node in 0..3 {
        wait_for(&cluster, node, "/caught-up", 200, "caught up");
        wait_for(&cluster, node, "/may-stop", 200, "may stop");
    }

    cluster.operate(&["cluster", "config", "3", "--set", "follower.replication.throttled.rate=1024"]);
    cluster.kill(&[2]);
    cluster.lose_disk(2);
    wait_for(&cluster, 0, "/may-stop", 503, "the controller would have no majority");
    assert_eq!(hook(&cluster, 0, "0").status().expect("runs").code(), Some(4));
    let mut waiting = hook(&cluster, 0, "3m").spawn().expect("runs");

    // The partition whose only replica is lost has no leader, and does not count.
    cluster.start_missing();
    wait_for(&cluster, 2, "/readyz", 200, "ready");
    wait_for(&cluster, 0, "/may-stop", 503, "1 partition would have no majority");
    wait_for(&cluster, 2, "/caught-up", 503, "catching up on 1 partition");
    assert_eq!(waiting.try_wait().expect("runs"), None);

    cluster.operate(&["cluster", "config", "3", "--unset", "follower.replication.throttled.rate"]);
    wait_for(&cluster, 2, "/caught-up", 200, "caught up");
    assert!(waiting.wait().expect("ends").success());

    // The last node has no majority to lose.
    cluster.kill(&[0, 1]);
    wait_for(&cluster, 2, "/readyz", 503, "no controller");
    wait_for(&cluster, 2, "/may-stop", 200, "may stop");
    wait_for(&cluster, 2, "/caught-up", 200, "caught up");
    cluster.finish(EXPECTED);
}
