//! Clusters that lost most of their replicas.

use std::process::{Command, Output};
use std::time::{Duration, Instant};

use highwater_client::admin::{CommittedOffset, NewTopic};
use highwater_client::{Client, ErrorCode, Record, StartFrom};
use highwater_protocol::message::OffsetFetchRequest;
use highwater_protocol::message::offset_fetch_request::OffsetFetchRequestGroup;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::http::get;
use highwater_tests::programs::binary;
use highwater_tests::wait;
use highwater_tests::wire::Wire;
use tokio::runtime::Runtime;

pub(crate) const WHOLE_WITHIN: Duration = Duration::from_secs(60);
const RECORDS: usize = 100;
/// Expected warnings about lost nodes and about a replica that continues alone.
pub(crate) const EXPECTED: &[&str] = &[
    "connection closed",
    "node is unreachable",
    "fencing an unreachable node",
    "node registration rejected",
    "rejected a connection of another node",
    "a majority of the replicas does not answer",
    "replica went offline",
    "continues alone",
    "kept the files of a log",
];

pub(crate) fn start(nodes: usize) -> Cluster {
    Cluster::start(Setup { nodes, has_network: false, disk_bytes: None, settings: &[] })
}

/// Runs a command that must succeed, and returns its output.
fn said(bootstrap: &str, arguments: &[&str]) -> String {
    let mut command = Command::new(binary());
    command.args(arguments).env("HIGHWATER_BOOTSTRAP", bootstrap);
    let Output { status, stdout, stderr } = command.output().expect("the binary runs");
    let (out, error) = (String::from_utf8_lossy(&stdout).into_owned(), String::from_utf8_lossy(&stderr));
    assert!(status.success(), "{arguments:?} prints {out} and says {error}");
    out
}

/// One of two nodes lost its disk. The other one had every record, but no client could read them.
#[test]
#[ignore = "needs ten seconds or more"]
fn a_cluster_of_two_can_be_recovered_after_one_lost_its_disk() {
    let mut cluster = start(2);
    let runtime = Runtime::new().expect("a runtime");
    let connect =
        |cluster: &Cluster| runtime.block_on(Client::builder(cluster.bootstrap()).connect()).expect("connects");
    let client = connect(&cluster);
    runtime.block_on(async {
        client.admin().create_topic(NewTopic::new("t").partitions(1).replication(2), false).await.expect("creates");
        let producer = client.producer().build();
        for number in 0..RECORDS {
            producer.send(Record::new("t").value(number.to_string())).await.expect("acknowledged");
        }
        let offset = CommittedOffset { topic: "t".to_owned(), partition: 0, offset: 7 };
        client.admin().alter_group_offsets("g", &[offset]).await.expect("commits");
    });
    cluster.kill(&[0, 1]);
    cluster.lose_disk(1);
    cluster.start_rejected(0, "see `highwater recover-cluster --help`");

    let dir = cluster.directory(0).display().to_string();
    let told = said("", &["recover-cluster", &dir]);
    assert!(told.contains("Node 1 of cluster") && told.contains("Nothing has changed"), "{told}");
    said("", &["recover-cluster", &dir, "--yes"]);
    cluster.start_missing();

    let bootstrap = cluster.bootstrap();
    let deadline = Instant::now() + WHOLE_WITHIN;
    let (status, ready) = get(cluster.process(0).http(), "/readyz").expect("answers");
    assert!(status == 200 && ready.contains("t-0: no leader: 1 of 2 voting replicas"), "{status} {ready}");
    let (_, metrics) = get(cluster.process(0).http(), "/metrics").expect("answers");
    for line in [
        "highwater_partition_serving{topic=\"t\",partition=\"0\"} 0",
        "kafka_topic_partition_under_replicated_partition{topic=\"t\",partition=\"0\"} 1",
    ] {
        assert!(metrics.contains(line), "{line} is missing in {metrics}");
    }
    let mut wire = Wire::connect(cluster.process(0).kafka()).expect("connects");
    let group = OffsetFetchRequestGroup { group_id: "g".to_owned(), ..OffsetFetchRequestGroup::default() };
    let request = OffsetFetchRequest { groups: vec![group], ..OffsetFetchRequest::default() };
    let code = wire.call(&request, 8).expect("answers").groups[0].error_code;
    assert_eq!(ErrorCode::from_number(code), ErrorCode::CoordinatorNotAvailable);
    let moved = Command::new(binary()).args(["partition", "move", "t", "0", "--to", "1", "-b", &bootstrap]).output();
    assert_eq!(moved.expect("runs").status.code(), Some(1), "nothing can move without a leader");

    let plan = said(&bootstrap, &["partition", "recover", "t", "0", "--dry-run"]);
    assert!(plan.contains("node 1 continues alone from offset 100"), "{plan}");
    said(&bootstrap, &["partition", "recover", "--yes"]);
    cluster.wait_until_healthy(deadline.saturating_duration_since(Instant::now()));
    let client = connect(&cluster);
    runtime.block_on(async {
        let consumer = client.consumer().topic("t").start_from(StartFrom::Earliest).build();
        let mut consumer = consumer.await.expect("a consumer");
        let mut read = 0;
        while read < RECORDS {
            for record in consumer.poll(RECORDS, WHOLE_WITHIN).await.expect("reads") {
                assert_eq!(record.value.as_deref(), Some(read.to_string().as_bytes()));
                read += 1;
            }
        }
        let committed = client.admin().group_offsets("g").await.expect("answers");
        assert_eq!(committed.iter().map(|one| one.offset).collect::<Vec<_>>(), [7]);
    });
    cluster.finish(EXPECTED);
}

/// If the remaining replica had been the leader, all nodes still considered it the leader, and recovery did nothing.
#[test]
#[ignore = "needs ten seconds or more"]
fn partitions_can_be_recovered_from_one_of_two_replicas() {
    let mut cluster = start(3);
    cluster.wait_until_healthy(WHOLE_WITHIN);
    cluster.operate(&["topic", "create", "t", "-p", "3", "-r", "2"]);
    let bootstrap = cluster.bootstrap();
    Runtime::new().expect("a runtime").block_on(async {
        let client = Client::builder(bootstrap.as_str()).connect().await.expect("connects");
        let producer = client.producer().build();
        for number in 0..30 {
            let record = Record::new("t").partition(number % 3).value(number.to_string());
            producer.send(record).await.expect("acknowledged");
        }
    });
    cluster.kill(&[1]);
    cluster.lose_disk(1);
    cluster.start_missing();

    // Each node led one of them.
    let leaderless = || said(&bootstrap, &["partition", "list", "--leaderless", "--json"]).lines().count();
    wait::until("the two partitions without a majority have no leader", WHOLE_WITHIN, || leaderless() == 2);
    said(&bootstrap, &["partition", "recover", "--yes"]);
    cluster.wait_until_healthy(WHOLE_WITHIN);
    assert_eq!(said(&bootstrap, &["consume", "t", "-e", "-f", "%v\\n"]).lines().count(), 30);
    cluster.finish(EXPECTED);
}

/// The HTTP port accepted connections and never answered, so probes timed out.
#[test]
fn a_node_answers_probes_while_it_waits_for_the_others() {
    let cluster = Cluster::prepare(Setup { nodes: 2, has_network: false, disk_bytes: None, settings: &[] });
    cluster.start_during(0, || {
        let alive = wait::until_some("the node answers", WHOLE_WITHIN, || get(cluster.http(0), "/healthz").ok());
        let ready = get(cluster.http(0), "/readyz").expect("answers");
        assert_eq!((alive.0, ready.0), (200, 503));
        assert!(ready.1.contains("waiting for"), "{}", ready.1);
    });
}

/// After an interruption between both steps, a second run found nothing to do, and the group skipped new records.
#[test]
#[ignore = "needs ten seconds or more"]
fn groups_move_back_before_their_partition_is_recovered() {
    let mut cluster = start(3);
    Runtime::new().expect("a runtime").block_on(async {
        let client = Client::builder(cluster.bootstrap()).connect().await.expect("connects");
        client.admin().create_topic(NewTopic::new("t").partitions(1).replication(1), false).await.expect("creates");
        let offset = CommittedOffset { topic: "t".to_owned(), partition: 0, offset: 7 };
        client.admin().alter_group_offsets("g", &[offset]).await.expect("commits");
    });
    assert!(cluster.operate(&["group", "lag", "g"]).contains("beyond the end"));
    let node = cluster.leaders("t")[0];
    cluster.kill(&[node]);
    cluster.lose_disk(node);
    cluster.start_missing();

    let mut command = Command::new(binary());
    command.args(["partition", "recover", "t", "0", "--empty", "--yes", "-b", &cluster.bootstrap()]);
    let output = command.output().expect("runs");
    let said = String::from_utf8_lossy(&output.stderr);
    let (_, afterwards) = said.split_once("had read lost records of t-0").expect(&said);
    assert!(output.status.success() && afterwards.contains("t-0"), "{said}");
}
