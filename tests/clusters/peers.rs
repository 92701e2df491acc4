//! What nodes know of each other: which node is at an address, and which is silent.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use highwater_client::{Client, Record, StartFrom};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::http::get;
use highwater_tests::{process, wait};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

const WITHIN: Duration = Duration::from_secs(30);
const EXPECTED: &[&str] =
    &["node is unreachable", "fencing an unreachable node", "node 2 answered at the address of node 3"];

/// Waits until the metrics of a node have all these lines.
fn wait_for_metrics(cluster: &Cluster, node: usize, lines: &[&str]) {
    wait::until(&format!("node {node} reports {lines:?}"), WITHIN, || {
        let (_, page) = get(cluster.process(node).http(), "/metrics").expect("answers");
        lines.iter().all(|wanted| page.lines().any(|line| line == *wanted))
    });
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

/// The same happened to the client: it asked the wrong broker again and again, which named the right one each time.
#[test]
fn a_client_finds_its_leader_after_another_broker_answered_at_the_address() {
    let runtime = Runtime::new().expect("a runtime");
    let listener = runtime.block_on(TcpListener::bind(process::any_port())).expect("binds");
    let advertised = listener.local_addr().expect("an address").to_string();
    let mut cluster = Cluster::prepare(Setup { nodes: 2, has_network: false, disk_bytes: None, settings: &[] });
    cluster.set_arguments(1, &["--advertise", &advertised]);
    cluster.start_missing();
    let brokers: Vec<String> = cluster.bootstrap().split(',').map(str::to_owned).collect();
    let bootstrap = brokers[0].clone();

    // New connections to the address of broker 2 go to this node.
    let node = Arc::new(AtomicUsize::new(1));
    let (accepted, mut connections) = tokio::sync::watch::channel(0);
    let forward_to = Arc::clone(&node);
    runtime.spawn(async move {
        while let Ok((mut from, _)) = listener.accept().await {
            let mut to = TcpStream::connect(&brokers[forward_to.load(Ordering::SeqCst)]).await.expect("connects");
            tokio::spawn(async move { tokio::io::copy_bidirectional(&mut from, &mut to).await });
            accepted.send_modify(|count| *count += 1);
        }
    });
    cluster.operate(&["topic", "create", "t", "-r", "1"]);
    cluster.operate(&["partition", "move", "t", "0", "--to", "2", "--wait"]);

    let exchange = async {
        node.store(0, Ordering::SeqCst);
        let before = *connections.borrow();
        let client = Client::builder(bootstrap).connect().await.expect("connects");
        let consumer = client.consumer().assign("t", [0]).start_partition_from("t", 0, StartFrom::Offset(0));
        let mut consumer = consumer.build().await.expect("builds");
        let write = async {
            // One connection is the client's, and one the consumer's.
            connections.wait_for(|count| *count >= before + 2).await.expect("the address is served");
            node.store(1, Ordering::SeqCst);
            client.producer().build().send(Record::new("t").value("v")).await.expect("is acknowledged");
        };
        let ((), records) = tokio::join!(write, consumer.poll(1, WITHIN));
        records.expect("reads").len()
    };
    assert_eq!(runtime.block_on(async { tokio::time::timeout(WITHIN, exchange).await }), Ok(1));
    cluster.finish(&["node is unreachable", "connection closed"]);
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
