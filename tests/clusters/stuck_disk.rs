//! One disk of three stops responding under load.

use std::time::{Duration, Instant};

use highwater_client::{Client, Record};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::wait;
use tokio::runtime::Runtime;

const WITHIN: Duration = Duration::from_secs(90);

#[test]
#[ignore = "needs root and loop devices"]
fn a_node_with_a_frozen_disk_sends_its_clients_to_the_others_and_comes_back() {
    let settings = &[("log.free.space.floor.bytes", "1048576")];
    let cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: Some(1 << 30), settings });
    cluster.operate(&["topic", "create", "orders", "-p", "1", "-r", "3", "--if-not-exists"]);
    cluster.wait_until_healthy(WITHIN);
    let runtime = Runtime::new().expect("a runtime");
    let _entered = runtime.enter();
    // This client would wait for its node for longer than the test does.
    let client =
        runtime.block_on(Client::builder(cluster.bootstrap()).request_timeout(WITHIN).connect()).expect("connects");
    let producer = client.producer().build();
    let send = |value: &'static str| {
        let sending = tokio::time::timeout(WITHIN, producer.send(Record::new("orders").value(value)));
        runtime.block_on(sending).expect("the client leaves the stuck node").expect("is written");
    };
    send("before");

    let stuck = cluster.leaders("orders")[0];
    let frozen = cluster.disk(stuck).freeze();
    let begun = Instant::now();
    send("during");
    println!("a record was acknowledged {:.1?} after the disk froze", begun.elapsed());
    let cause = format!("a disk of node {} does not respond", stuck + 1);
    wait::until("health names the disk", WITHIN, || {
        cluster
            .try_operate(&["cluster", "health"])
            .is_err_and(|said| said.contains(&cause) && !said.contains("Restart it"))
    });

    drop(frozen);
    cluster.wait_until_healthy(WITHIN);
    send("after");
    assert!(cluster.operate(&["consume", "orders", "-e", "-f", "%v,"]).starts_with("before,during,after,"));
}

/// Its disk was known to be slow after 1.5 s, but a blocked write kept the leadership there, or a request to the former leader.
#[test]
#[ignore = "needs root and loop devices"]
fn a_blocked_leader_is_replaced_once_the_other_disks_prove_faster() {
    let settings = &[("log.free.space.floor.bytes", "1048576")];
    let cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: Some(1 << 30), settings });
    cluster.operate(&["topic", "create", "orders", "-p", "3", "-r", "3", "--if-not-exists"]);
    cluster.wait_until_healthy(WITHIN);
    let runtime = Runtime::new().expect("a runtime");
    let _entered = runtime.enter();
    let client =
        runtime.block_on(Client::builder(cluster.bootstrap()).request_timeout(WITHIN).connect()).expect("connects");
    let written = [0, 1, 2].map(|partition| {
        let producer = client.producer().build();
        let (count, counted) = tokio::sync::watch::channel(0);
        runtime.spawn(async move {
            while producer.send(Record::new("orders").partition(partition).value("x")).await.is_ok() {
                count.send_modify(|count| *count += 1);
            }
        });
        counted
    });
    let wait_for_records = || {
        for count in &written {
            let before = *count.borrow();
            wait::until("records are written", WITHIN, || *count.borrow() > before + 20);
        }
    };
    wait_for_records();

    let stuck = cluster.leaders("orders")[0];
    let _frozen = cluster.disk(stuck).freeze();
    wait_for_records();
    let log = cluster.process(stuck).log();
    assert!(!log.iter().any(|line| line.contains(" is stuck")), "a client has waited for 10 s: {log:?}");
}
