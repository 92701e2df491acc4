//! What nodes know of each other: which node is at an address, and which is silent.

use std::time::{Duration, Instant};

use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::http::get;
use highwater_tests::process;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

const WITHIN: Duration = Duration::from_secs(30);
const EXPECTED: &[&str] = &["node is silent", "fencing a silent broker", "node 2 answered at the address of node 3"];

/// Waits until the metrics of a node have all these lines.
fn wait_for_metrics(cluster: &Cluster, node: usize, lines: &[&str]) {
    let deadline = Instant::now() + WITHIN;
    loop {
        let (_, page) = get(cluster.process(node).http(), "/metrics").expect("answers");
        if lines.iter().all(|wanted| page.lines().any(|line| line == *wanted)) {
            return;
        }
        assert!(Instant::now() < deadline, "node {node} reports {lines:?}");
        process::pause();
    }
}

/// Two pods got each other's addresses. Their peers connected to the wrong one, which accepted that, and dropped every message.
#[test]
fn a_node_finds_its_peer_after_another_one_answered_at_the_address() {
    let mut cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    cluster.operate(&["topic", "create", "t", "-p", "3", "-r", "3"]);
    cluster.kill(&[2]);

    // Node 2 answers at the address of node 3. Connections that were made meanwhile stay with it.
    let runtime = Runtime::new().expect("a runtime");
    runtime.block_on(async {
        let listener = TcpListener::bind(cluster.peer(2)).await.expect("binds");
        for _ in 0..8 {
            let (mut from, _) =
                tokio::time::timeout(WITHIN, listener.accept()).await.expect("in time").expect("accepts");
            let mut to = TcpStream::connect(cluster.peer(1)).await.expect("connects");
            tokio::spawn(async move { tokio::io::copy_bidirectional(&mut from, &mut to).await });
        }
    });

    cluster.start_missing();
    cluster.wait_until_healthy(WITHIN);
    wait_for_metrics(&cluster, 2, &["highwater_peer_silent{peer=\"1\"} 0", "highwater_peer_silent{peer=\"2\"} 0"]);
    let log = cluster.finish(EXPECTED);
    assert!(log.iter().any(|line| line.starts_with("node 0") && line.contains(EXPECTED[2])), "{log:#?}");
}

/// `kafka_brokers` counted every node that had ever registered.
#[test]
fn metrics_name_a_silent_node() {
    let mut cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    wait_for_metrics(&cluster, 0, &["kafka_brokers 3", "highwater_peer_silent{peer=\"3\"} 0"]);
    cluster.kill(&[2]);
    let lines = ["kafka_brokers 2", "highwater_peer_silent{peer=\"2\"} 0", "highwater_peer_silent{peer=\"3\"} 1"];
    wait_for_metrics(&cluster, 0, &lines);
    cluster.finish(EXPECTED);
}
