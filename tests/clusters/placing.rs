//! Where replicas and leaderships go, and how fast: full disks, racks and the replication throttle.

use std::time::{Duration, Instant};

use highwater_client::admin::{Admin, ConfigChange, ConfigResource, NewTopic};
use highwater_client::{Client, Compression, Record, TopicPartition};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::wait;
use tokio::runtime::Runtime;

const WITHIN: Duration = Duration::from_secs(60);
/// What nodes may complain of on a busy host.
const EXPECTED: &[&str] = &["connection closed", "node is unreachable"];

fn prepare(nodes: usize, settings: &'static [(&'static str, &'static str)]) -> Cluster {
    Cluster::prepare(Setup { nodes, has_network: false, disk_bytes: None, settings })
}

fn connect(cluster: &Cluster, runtime: &Runtime) -> Client {
    runtime.block_on(Client::builder(cluster.bootstrap()).connect()).expect("the cluster is there")
}

/// A node below its floor of free space kept its leaderships and was given more, and each of them rejected all records.
#[test]
fn a_full_node_sheds_its_leaderships_and_gets_no_new_partitions() {
    let mut cluster = prepare(4, &[]);
    cluster.set_arguments(2, &["-D", "log.free.space.floor.bytes=1000000000000000"]);
    cluster.start_missing();
    let runtime = Runtime::new().expect("a runtime");
    let client = connect(&cluster, &runtime);
    let partitions = |topic| runtime.block_on(client.admin().describe_topic(topic)).expect("exists").partitions;

    cluster.operate(&["topic", "create", "t", "-r", "3"]);
    cluster.operate(&["partition", "move", "t", "0", "--to", "3", "--wait"]);
    cluster.operate(&["partition", "move", "t", "0", "--to", "3,1,2", "--wait"]);
    wait::until("the full node gives up its leadership", WITHIN, || cluster.leaders("t") != [2]);
    let written = runtime.block_on(async { client.producer().build().send(Record::new("t").value("v")).await });
    written.expect("the partition takes records");
    let error = cluster.try_operate(&["partition", "transfer-leader", "t", "0", "--to", "3"]).expect_err("is rejected");
    assert!(error.contains("the disk of the preferred replica is full"), "{error}");

    cluster.operate(&["topic", "create", "three", "-p", "8", "-r", "3"]);
    cluster.operate(&["topic", "create", "four", "-p", "8", "-r", "4"]);
    cluster.operate(&["cluster", "balance", "--wait"]);
    assert!(partitions("three").iter().all(|one| !one.replicas.contains(&3)), "{:?}", partitions("three"));
    assert!(partitions("four").iter().all(|one| one.replicas[0] != 3), "{:?}", partitions("four"));

    cluster.stop(0);
    assert!(!cluster.leaders("four").contains(&2));
    cluster.finish(&[EXPECTED, &["the disk is nearly full"]].concat());
}

/// Neither the plan nor the nodes said that one rack, or one of two replicas, could then stop a partition.
#[test]
fn plans_and_health_warn_of_single_points_of_failure() {
    let mut cluster = prepare(4, &[("offsets.topic.replication.factor", "2"), ("offsets.topic.num.partitions", "1")]);
    cluster.set_arguments(3, &["-D", "broker.rack=rack-1"]);
    cluster.start_missing();
    cluster.operate(&["topic", "create", "t", "-p", "2", "-r", "3"]);
    cluster.wait_until_healthy(WITHIN);

    let warning = "the loss of rack rack-1 stops 2 partitions, such as t-0";
    let plan = cluster.operate(&["cluster", "remove", "3", "--dry-run"]);
    assert!(plan.contains(warning), "{plan}");
    let plan = cluster.operate(&["cluster", "remove", "4", "--dry-run"]);
    assert!(!plan.contains("rack"), "{plan}");
    let moved = cluster.operate(&["partition", "move", "t", "0", "--to", "1,2,4"]);
    assert!(moved.contains("the loss of rack rack-1 stops 1 partition,"), "{moved}");

    cluster.operate(&["group", "reset", "g", "-t", "t", "--to", "start", "--yes"]);
    let health = cluster.operate(&["cluster", "health", "--wait", "30"]);
    assert!(health.contains("__consumer_offsets has two replicas of 1 partition"), "{health}");
    let log = cluster.finish(&[EXPECTED, &["offsets.topic.replication.factor is 2"]].concat());
    assert_eq!(log.iter().filter(|line| line.contains("offsets.topic.replication.factor is 2")).count(), 4);
}

async fn move_partitions(admin: &Admin, topic: &str, partitions: i32, to: impl Fn(i32) -> Vec<i32>) -> Duration {
    let begun = Instant::now();
    for partition in 0..partitions {
        admin.reassign(&TopicPartition::new(topic, partition), Some(&to(partition))).await.expect("moves");
    }
    let have_moved = async || admin.reassignments().await.expect("lists").is_empty();
    wait::until_async(&format!("the partitions of {topic} move"), WITHIN, have_moved).await;
    begun.elapsed()
}

/// Only logs whose beginning was deleted were throttled. All others were copied as fast as possible.
#[test]
fn the_throttle_holds_for_every_move() {
    const RATE: usize = 1_000_000;
    const RECORD_BYTES: usize = 250_000;
    const RECORDS: i32 = 20;
    let mut cluster = prepare(3, &[]);
    cluster.start_missing();
    let runtime = Runtime::new().expect("a runtime");
    let client = connect(&cluster, &runtime);
    let admin = client.admin();
    let producer = runtime.block_on(async { client.producer().compression(Compression::None).build() });
    // A log with few entries from one leader, and logs that each fit into one message from two leaders.
    let cases =
        [("few", 1, 1, "leader.replication.throttled.rate"), ("small", 10, 3, "follower.replication.throttled.rate")];
    for (topic, partitions, broker, setting) in cases {
        runtime.block_on(async {
            admin
                .create_topic(NewTopic::new(topic).partitions(partitions).replication(1), false)
                .await
                .expect("creates");
            move_partitions(&admin, topic, partitions, |partition| vec![1 + partition % 2]).await;
            for number in 0..RECORDS {
                let record = Record::new(topic).partition(number % partitions).value(vec![b'x'; RECORD_BYTES]);
                producer.send(record).await.expect("acknowledged");
            }
            let broker = ConfigResource::Broker(broker);
            let set = |rate: usize| [ConfigChange::Set(setting.to_owned(), rate.to_string())];
            admin.alter_configs(&broker, &set(RATE), false).await.expect("is set");
            let took = move_partitions(&admin, topic, partitions, |partition| vec![1 + partition % 2, 3]).await;
            // Of the 5 MB, a burst and the last message of each leader come early.
            assert!(took >= Duration::from_secs(3), "{topic} moved in {took:?}");
            admin.alter_configs(&broker, &set(1000 * RATE), false).await.expect("is set");
        });
    }
    cluster.finish(EXPECTED);
}
