//! Workers over HTTP on several nodes.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_tests::caller::Caller;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::wait;
use serde_json::{Value, json};

const EXPECTED: &[&str] =
    &["node is unreachable", "fencing an unreachable node", "a majority of the replicas does not answer"];
const RECEIVE: &str = "/v1/queues/g/receive";
const SETTLE: &str = "/v1/queues/g/settle";
const DEADLINE: Duration = Duration::from_secs(60);

fn receive(http: &Caller, topic: &str, max: usize, wait_ms: u64) -> Vec<Value> {
    let wanted = json!({ "topics": [topic], "max": max, "wait_ms": wait_ms, "lock_ms": 600_000 });
    http.post(RECEIVE, &wanted.to_string()).json(200)["records"].as_array().expect("records").clone()
}

fn write(http: &Caller, topic: &str, numbers: std::ops::Range<usize>) {
    let records: Vec<Value> = numbers.map(|number| json!({ "value": number, "partition": number % 3 })).collect();
    http.post(&format!("/v1/topics/{topic}/records"), &json!(records).to_string()).json(200);
}

fn settle(http: &Caller, outcome: &str, records: &[Value]) {
    let receipts: Vec<&Value> = records.iter().map(|record| &record["receipt"]).collect();
    http.post(SETTLE, &json!({ outcome: receipts }).to_string()).json(200);
}

/// A receive that locked at all leaders at once would hold records that it does not return: their next attempt would be the
/// second, and with these long locks it would never come.
#[test]
fn waiting_workers_on_all_nodes_get_each_record_once_also_while_a_leader_is_down() {
    const WORKERS: usize = 20;
    let settings = &[("offsets.topic.num.partitions", "1")];
    let mut cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings });
    cluster.operate(&["topic", "create", "triple", "-p", "3", "-r", "3"]);
    cluster.operate(&["topic", "create", "single", "-p", "3", "-r", "1"]);
    cluster.wait_until_healthy(DEADLINE);
    let nodes = [0, 1, 2].map(|node| Caller::new(cluster.process(node).http()));

    let (sender, received) = std::sync::mpsc::channel();
    let mut records = Vec::new();
    std::thread::scope(|scope| {
        for worker in 0..WORKERS {
            let (http, sender) = (&nodes[worker % 3], sender.clone());
            scope.spawn(move || sender.send(receive(http, "triple", 1, 25_000)));
        }
        assert!(receive(&nodes[0], "triple", 1, 500).is_empty());
        // One record for twenty workers, then one at each leader, then one for each of the rest.
        for numbers in [0..1, 1..4, 4..WORKERS] {
            write(&nodes[0], "triple", numbers.clone());
            records.extend(numbers.flat_map(|_| received.recv_timeout(DEADLINE).expect("a worker answers")));
        }
    });
    assert!(records.iter().all(|record| record["attempt"] == 1), "{records:?}");
    let values: BTreeSet<u64> = records.iter().filter_map(|record| record["value"].as_u64()).collect();
    assert_eq!((records.len(), values.len()), (WORKERS, WORKERS));

    write(&nodes[0], "single", 0..3);
    let mut all = Vec::new();
    wait::until("all leaders give their record", DEADLINE, || {
        all.extend(receive(&nodes[1], "single", 3, 1000));
        all.len() == 3
    });
    settle(&nodes[2], "retry", &all);

    // Receipts outlive their leader, and a leader that is down keeps nothing back that the others have locked.
    cluster.kill(&[2]);
    settle(&nodes[1], "done", &records);
    let mut rest = Vec::new();
    wait::until("the other leaders give their record", DEADLINE, || {
        rest.extend(receive(&nodes[0], "single", 3, 1000));
        rest.len() == 2
    });
    assert!(rest.iter().all(|record| record["attempt"] == 2), "{rest:?}");
    assert!(receive(&nodes[0], "triple", 100, 200).is_empty());
    cluster.finish(EXPECTED);
}

/// A receive asks one leader after another, and only as many as it needs.
#[test]
fn depth_and_last_attempts_hold_across_leaders() {
    let settings = &[("offsets.topic.num.partitions", "1")];
    let cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings });
    cluster.operate(&["topic", "create", "jobs", "-p", "3", "-r", "1"]);
    cluster.operate(&[
        "group",
        "alter",
        "g",
        "--set",
        "share.retry.backoff.ms=0",
        "--set",
        "share.delivery.count.limit=5",
    ]);
    cluster.wait_until_healthy(DEADLINE);
    let http = Caller::new(cluster.process(0).http());
    write(&http, "jobs", 0..30);
    settle(&http, "retry", &receive(&http, "jobs", 1, 20_000));
    assert_eq!(http.get("/v1/queues/g").json(200), json!({ "group": "g", "depth": 30, "topics": { "jobs": 30 } }));
    http.get("/v1/queues/none").fails(404, "none");

    let mut done = BTreeSet::new();
    wait::until("the queue is empty", DEADLINE, || {
        let records = receive(&http, "jobs", 100, 0);
        let values: Vec<u64> = records.iter().filter_map(|record| record["value"].as_u64()).collect();
        if values.contains(&0) {
            settle(&http, "retry", &records);
        } else {
            settle(&http, "done", &records);
            done.extend(values);
        }
        http.get("/v1/queues/g").json(200)["depth"] == 0
    });
    assert_eq!(done, (1..30).collect());
    assert!(cluster.operate(&["dead-letter", "list", "g"]).contains("jobs:0:0"));
}
