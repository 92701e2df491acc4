//! Links that are slow or half broken: clients are served, and health names the cause.

use std::time::{Duration, Instant};

use highwater_client::{Acks, Client, Compression, Record};
use highwater_protocol::message::ProduceRequest;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::record::Record as StoredRecord;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};
use tokio::runtime::Runtime;

const WITHIN: Duration = Duration::from_secs(60);

/// Returns a cluster with the topic `t`, and the leader of its only partition.
fn start() -> (Cluster, usize) {
    let cluster = Cluster::start(Setup { nodes: 3, has_network: true, disk_bytes: None, settings: &[] });
    cluster.operate(&["topic", "create", "t", "--if-not-exists", "-p", "1", "-r", "3"]);
    cluster.wait_until_healthy(WITHIN);
    let leader = cluster.leaders("t")[0];
    (cluster, leader)
}

/// Has a new producer write records of 10 kB, one after the other.
fn write(bootstrap: String, acks: Acks, records: usize) {
    Runtime::new().expect("a runtime").block_on(async {
        let client = Client::builder(bootstrap).connect().await.expect("connects");
        let producer = client.producer().acks(acks).compression(Compression::None).linger(Duration::ZERO).build();
        for _ in 0..records {
            producer.send(Record::new("t").value("x".repeat(10_000))).await.expect("is acknowledged");
        }
    });
}

fn wait_for_problem(cluster: &Cluster, cause: &str) {
    let problems = wait::until_ok(&format!("health says {cause:?}"), WITHIN, || {
        match cluster.try_operate(&["cluster", "health"]) {
            Err(problems) if problems.contains(cause) => Ok(problems),
            Ok(text) | Err(text) => Err(text),
        }
    });
    assert!(!problems.contains("after a restart") && !problems.contains("Restart it"), "{problems}");
}

/// Writes with `acks=1` during a cut until the leader rejects a record, and waits for its warning.
fn expect_records_at_risk(cluster: &Cluster, leader: usize, wire: &mut Wire, cut: impl FnOnce()) {
    let mut batch = BatchBuilder::new(Compression::None);
    batch.push(&Default::default());
    let batch = batch.build().expect("builds");
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let deadline = Instant::now() + WITHIN;
            while calls::produce(wire, "t", 0, 1, batch.clone()).expect("answers").error_code == 0 {
                assert!(Instant::now() < deadline, "the leader still acknowledges records");
            }
        });
        cut();
    });
    let is_logged = || cluster.process(leader).log().iter().any(|line| line.contains("may be lost"));
    wait::until("the offsets at risk are logged", WITHIN, is_logged);
}

/// It learned of its successor before it missed its majority, and lost records without a warning.
#[test]
#[ignore = "needs root and network namespaces"]
fn a_replaced_leader_says_what_it_may_lose() {
    let (cluster, leader) = start();
    let mut wire = Wire::connect(cluster.kafka(leader)).expect("connects");
    expect_records_at_risk(&cluster, leader, &mut wire, || {
        for node in (0..3).filter(|node| *node != leader) {
            let from = cluster.network().address(leader);
            cluster.network().drop_if(node, &format!("ip saddr {from} tcp dport {}", cluster.peer(node).port()));
        }
    });
}

/// With a wrong MTU, the leader's heartbeats arrived and its entries did not, so the partition stood still for good.
#[test]
#[ignore = "needs root and network namespaces"]
fn a_partition_goes_on_if_its_leader_loses_large_packets() {
    let (cluster, leader) = start();
    // The heartbeats of many partitions filled large packets too, and health then blamed a firewall.
    cluster.network().send_single_packets(leader);
    let large = format!("ip saddr {} meta length gt 1400", cluster.network().address(leader));
    (0..3).filter(|node| *node != leader).for_each(|node| cluster.network().drop_if(node, &large));

    write(cluster.bootstrap(), Acks::All, 1);
    cluster.operate(&["topic", "create", "many", "--if-not-exists", "-p", "100"]);
    wait_for_problem(&cluster, &format!("but records do not, from node {}", leader + 1));
    cluster.network().heal();
    cluster.wait_until_healthy(WITHIN);
}

/// No node was better than another, so all partitions stood still.
#[test]
#[ignore = "needs root and network namespaces"]
fn records_take_small_packets_if_all_links_lose_large_ones() {
    let (cluster, _) = start();
    for node in 0..3 {
        cluster.network().send_single_packets(node);
        cluster.network().drop_if(node, &format!("tcp dport {} meta length gt 1400", cluster.peer(node).port()));
    }
    write(cluster.bootstrap(), Acks::All, 20);
    wait_for_problem(&cluster, "MTU");

    // Requests between nodes stalled too, such as those of transactions. Two of these nodes have to ask the controller.
    let replicas = vec!["0:1"; 1000].join(",");
    for node in 0..3 {
        let mut wire = Wire::connect(cluster.kafka(node)).expect("connects");
        let settings = [("leader.replication.throttled.replicas", replicas.as_str())];
        calls::create_topic(&mut wire, &format!("through-{node}"), 1, &settings).expect("answers").expect("creates");
    }
}

/// A few bytes kept arriving, so it went on leading, and committed a small part of its load.
#[test]
#[ignore = "needs root and network namespaces"]
fn a_leader_that_loses_some_packets_is_replaced() {
    let (cluster, leader) = start();
    cluster.network().send_single_packets(leader);
    let from = cluster.network().address(leader);
    // Heartbeats have smaller packets. Their loss would end the leadership too.
    let some = format!("ip saddr {from} meta length gt 1400 numgen random mod 100 lt 25");
    (0..3).filter(|node| *node != leader).for_each(|node| cluster.network().drop_if(node, &some));
    // What TCP still delivers depends on the host: BBR may keep up in spite of the loss.
    cluster.network().limit(leader, 2000);

    let runtime = Runtime::new().expect("a runtime");
    let client = runtime.block_on(Client::builder(cluster.bootstrap()).connect()).expect("connects");
    runtime.spawn(async move {
        let producer = client.producer().compression(Compression::None).build();
        while producer.send(Record::new("t").value("x".repeat(500_000))).await.is_ok() {}
    });
    wait::until("another node leads", WITHIN, || cluster.leaders("t")[0] != leader);
    drop(runtime);
    write(cluster.bootstrap(), Acks::All, 20);
}

/// It knew no leader, and new producers that asked it waited for ever.
#[test]
#[ignore = "needs root and network namespaces"]
fn a_node_behind_a_firewall_sends_clients_away() {
    let (cluster, leader) = start();
    cluster.network().drop_if(leader, &format!("tcp dport {}", cluster.peer(leader).port()));

    wait_for_problem(&cluster, &format!("no other node reaches node {}", leader + 1));
    write(format!("{},{}", cluster.kafka(leader), cluster.kafka((leader + 1) % 3)), Acks::All, 1);
    cluster.network().heal();
    cluster.wait_until_healthy(WITHIN);
}

/// It lost records without a word, held new producers for 10 s, and the other nodes advised to start it.
#[test]
#[ignore = "needs root and network namespaces"]
fn a_node_that_is_cut_off_says_what_it_may_lose_and_holds_no_new_producer() {
    let (cluster, leader) = start();
    let mut wire = Wire::connect(cluster.kafka(leader)).expect("connects");
    expect_records_at_risk(&cluster, leader, &mut wire, || cluster.network().deafen(leader, &cluster.others(leader)));

    let other = cluster.kafka((leader + 1) % 3).to_string();
    wait::until("another node knows why it is fenced", WITHIN, || {
        let health = cluster.try_operate(&["cluster", "health", "-b", &other]);
        health.is_err_and(|text| {
            text.contains("does not receive its heartbeats") && text.contains("runs, but is cut off")
        })
    });
    assert!(calls::init_producer_id(&mut wire).is_err(), "the connection is closed");

    // Java's clients asked it for leaders and coordinators for ever.
    let mut wire = Wire::connect(cluster.kafka(leader)).expect("connects");
    let answers = (0..10).take_while(|_| calls::metadata(&mut wire, Some(&["t"])).is_ok());
    assert_eq!(answers.count(), 4);
}

#[test]
#[ignore = "needs root and network namespaces"]
fn each_node_serves_new_clients_while_one_link_is_cut() {
    let (cluster, leader) = start();
    let other = (leader + 1) % 3;
    cluster.network().deafen(other, &[cluster.network().address(leader)]);

    wait_for_problem(&cluster, &format!("from node {} at node {}", leader + 1, other + 1));
    (0..3).for_each(|node| write(cluster.kafka(node).to_string(), Acks::All, 1));
}

/// The producer was faster than the links, and the leader stopped with half of the acknowledged records.
#[test]
#[ignore = "needs root and network namespaces"]
fn a_planned_stop_behind_a_slow_link_loses_no_record_of_acks_1() {
    let (mut cluster, leader) = start();
    cluster.network().limit(leader, 16_000);
    write(cluster.bootstrap(), Acks::Leader, 800);
    cluster.stop(leader);

    // A record may be written twice, because the producer is not idempotent.
    let read = cluster.operate(&["consume", "t", "-e", "-f", "<%o>"]);
    assert!(read.contains("<799>"), "{read}");
}

/// The first batch of a producer timed out behind a backlog and was dropped. The second was written, so the first no longer could be.
#[test]
#[ignore = "needs root and network namespaces"]
fn a_timeout_behind_a_backlog_leaves_no_gap_in_the_batches_of_a_producer() {
    let (cluster, leader) = start();
    // A leader whose links alone are slow would be replaced.
    (0..3).for_each(|node| cluster.network().limit(node, 16_000));
    let request = |producer, sequence, bytes| {
        let mut batch = BatchBuilder::new(Compression::None).producer(producer, 0, sequence);
        batch.push(&StoredRecord { value: Some(vec![0; bytes].into()), ..StoredRecord::default() });
        calls::produce_request("t", 0, -1, batch.build().expect("builds"))
    };
    let mut wire = Wire::connect(cluster.kafka(leader)).expect("connects");
    let mut offset_of = |request: ProduceRequest| {
        let response = wire.call(&request, calls::PRODUCE).expect("answers");
        response.responses[0].partition_responses[0].base_offset
    };

    // The first batch fills the window, and the second is the backlog.
    for impatient in [request(1, 0, 900_000), request(1, 1, 900_000), request(2, 0, 1)] {
        offset_of(ProduceRequest { timeout_ms: 1, ..impatient });
    }
    assert_eq!(offset_of(request(2, 1, 1)), 3);
    assert_eq!(offset_of(request(2, 0, 1)), 2, "the retry finds its batch");
}
