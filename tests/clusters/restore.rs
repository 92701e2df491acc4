//! Three nodes lose all their disks, and come back from their bucket.

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use highwater_client::admin::{CommittedOffset, NewTopic};
use highwater_client::{Client, Record};
use highwater_protocol::message::DescribeRemoteStorageRequest;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::programs::binary;
use highwater_tests::wait;
use highwater_tests::wire::Wire;
use serde_json::Value;

const NODES: usize = 3;
const WITHIN: Duration = Duration::from_secs(60);
const RECORDS: i64 = 200;
/// Half of the topics are tiered.
const TOPICS: [&str; 4] = ["plain-1", "plain-2", "tiered-1", "tiered-2"];
const GROUPS: [(&str, i64); 3] = [("slow", 1), ("fast", 150), ("done", RECORDS)];

fn start(bucket: &Path) -> Cluster {
    start_with(bucket, &[("remote.backup.ms", "1000"), ("group.initial.rebalance.delay.ms", "0")])
}

fn start_with(bucket: &Path, settings: &'static [(&str, &str)]) -> Cluster {
    let mut cluster = Cluster::prepare(Setup { nodes: NODES, has_network: false, disk_bytes: None, settings });
    let setting = format!("remote.bucket=file://{}", bucket.display());
    (0..NODES).for_each(|node| cluster.set_arguments(node, &["-D", &setting]));
    cluster.start_missing();
    cluster.wait_until_healthy(WITHIN);
    cluster
}

/// Fills a cluster, waits for its backup, and replaces all its disks. Returns its id.
fn fill_and_lose(cluster: &mut Cluster, partitions: i32) -> String {
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    runtime.block_on(fill(&cluster.bootstrap(), partitions));
    wait_for_backup(cluster);

    let info: Value = serde_json::from_str(&cluster.operate(&["cluster", "info", "--json"])).expect("JSON");
    cluster.kill(&[0, 1, 2]);
    (0..NODES).for_each(|node| cluster.lose_disk(node));
    info["cluster_id"].as_str().expect("an id").to_owned()
}

/// Waits until the bucket has all that the cluster has now.
fn wait_for_backup(cluster: &Cluster) {
    let called = Instant::now();
    for node in 0..NODES {
        let mut wire = Wire::connect(cluster.process(node).kafka()).expect("connects");
        wait::until("all is backed up", WITHIN, || {
            let passed_ms = i64::try_from(called.elapsed().as_millis()).expect("fits");
            let response = wire.call(&DescribeRemoteStorageRequest { topics: None, include_bucket: true }, 0);
            let response = response.expect("answers");
            let topics = response.topics.iter().filter(|topic| !topic.name.starts_with("__"));
            let partitions = topics.flat_map(|topic| &topic.partitions).map(|one| (one.led_ms, one.backup_age_ms));
            let mut ages = partitions.chain(response.bucket.map(|bucket| (bucket.led_ms, bucket.backup_age_ms)));
            ages.all(|(led_ms, age_ms)| led_ms < 0 || (0..passed_ms).contains(&age_ms))
        });
    }
}

async fn fill(bootstrap: &str, partitions: i32) {
    let client = Client::builder(bootstrap).connect().await.expect("connects");
    let producer = client.producer().build();
    for name in TOPICS {
        let is_tiered = name.starts_with("tiered").to_string();
        let topic = NewTopic::new(name).partitions(partitions).config("remote.storage.enable", is_tiered);
        client.admin().create_topic(topic, false).await.expect("creates");
        for partition in 0..partitions {
            let record = |offset: i64| Record::new(name).partition(partition).value(format!("{offset:0>1000}"));
            let mut sent = Vec::new();
            for offset in 0..RECORDS {
                sent.push(producer.enqueue(record(offset)).await.expect("has room"));
            }
            for delivery in sent {
                delivery.await.expect("is written");
            }
        }
        for (group, offset) in GROUPS {
            let offsets =
                (0..partitions).map(|partition| CommittedOffset { topic: name.to_owned(), partition, offset });
            client.admin().alter_group_offsets(group, &offsets.collect::<Vec<_>>()).await.expect("commits");
        }
    }
}

/// Checks that each group gets exactly the records after its offsets, each at its old offset.
fn check_groups(cluster: &Cluster, partitions: i32) {
    for (group, offset) in GROUPS {
        let options = ["--group", group, "-o", "end", "-e", "-f", "%o %v\\n"];
        let printed = cluster.operate(&[&["consume"], &TOPICS[..], &options].concat());
        let pairs = printed.lines().filter_map(|line| line.split_once(' '));
        let pairs: Vec<(i64, i64)> = pairs.filter_map(|(at, value)| at.parse().ok().zip(value.parse().ok())).collect();
        assert!(pairs.iter().all(|(at, value)| at == value && *at >= offset), "{group}");
        assert_eq!(i64::try_from(pairs.len()), Ok((RECORDS - offset) * i64::from(partitions) * 4), "{group}");
    }
}

#[test]
#[ignore = "needs an optimized build for its 100 partitions; only tests/long runs it"]
fn three_nodes_with_100_partitions_are_restored() {
    let bucket = tempfile::tempdir().expect("a directory");
    let mut cluster = start(bucket.path());
    let id = fill_and_lose(&mut cluster, 25);

    let lost = Instant::now();
    cluster.start_missing();
    cluster.wait_until_healthy(WITHIN);
    cluster.try_operate(&["restore", &id, "--yes"]).expect("restores");
    cluster.try_operate(&["backup", "take-over", "--yes"]).expect("takes over");
    let took = lost.elapsed();
    check_groups(&cluster, 25);
    cluster.wait_until_healthy(WITHIN);
    println!("100 partitions are back {took:.1?} after the new nodes were started");
}

/// Kills the nodes while a restore waits for the first coordinator, which is after its first change. Returns the old cluster's id, too.
fn interrupt_restore(bucket: &Path) -> (Cluster, String) {
    let mut cluster = start(bucket);
    let id = fill_and_lose(&mut cluster, 2);
    cluster.start_missing();
    cluster.wait_until_healthy(WITHIN);

    let mut command = Command::new(binary());
    command.args(["restore", &id, "--yes", "-b", &cluster.bootstrap()]).stderr(Stdio::piped());
    let first_run = command.spawn().expect("the binary starts");
    let has_begun = |node| cluster.process(node).log().iter().any(|line| line.contains("began to restore"));
    wait::until("the restore begins", WITHIN, || (0..NODES).any(has_begun));
    cluster.kill(&[0, 1, 2]);
    let failure = String::from_utf8(first_run.wait_with_output().expect("ends").stderr).expect("text");
    assert!(failure.contains("the same command continues it"), "{failure}");
    cluster.start_missing();
    (cluster, id)
}

#[test]
#[ignore = "needs ten seconds or more"]
fn three_nodes_finish_a_restore_that_a_kill_has_interrupted() {
    let bucket = tempfile::tempdir().expect("a directory");
    let (cluster, id) = interrupt_restore(bucket.path());

    let refused = cluster.try_operate(&["topic", "create", "early"]).expect_err("topics are closed");
    assert!(refused.contains("is being restored"), "{refused}");
    let second_run = cluster.operate(&["restore", &id, "--yes"]);
    assert!(second_run.contains("This continues a restore"), "{second_run}");
    check_groups(&cluster, 2);
}

/// The only way to give it a leader was to switch tiering off, which cost the records of the topic's other partitions.
#[test]
#[ignore = "needs ten seconds or more"]
fn a_partition_without_any_replica_comes_back_in_its_place() {
    let bucket = tempfile::tempdir().expect("a directory");
    let mut cluster = start(bucket.path());
    tokio::runtime::Runtime::new().expect("a runtime").block_on(fill(&cluster.bootstrap(), 2));
    for topic in ["plain-1", "tiered-1"] {
        cluster.operate(&["partition", "move", topic, "0", "--to", "2", "--wait"]);
    }
    // This group has read records that the backup lacks.
    tokio::runtime::Runtime::new().expect("a runtime").block_on(async {
        let admin = Client::builder(cluster.bootstrap().as_str()).connect().await.expect("connects").admin();
        let ahead = CommittedOffset { topic: "plain-1".to_owned(), partition: 0, offset: RECORDS + 50 };
        admin.alter_group_offsets("ahead", &[ahead]).await.expect("commits");
    });
    wait_for_backup(&cluster);
    cluster.kill(&[1]);
    cluster.lose_disk(1);
    cluster.start_missing();

    for topic in ["plain-1", "tiered-1"] {
        let plan = cluster.operate(&["partition", "recover", topic, "0", "--dry-run"]);
        assert!(plan.contains("restores it from the bucket, up to offset 200"), "{plan}");
        cluster.operate(&["partition", "recover", topic, "0", "--yes"]);
        cluster.operate(&["partition", "move", topic, "0", "--to", "1,3", "--wait"]);
    }
    cluster.wait_until_healthy(WITHIN);
    check_groups(&cluster, 2);
    let offsets = tokio::runtime::Runtime::new().expect("a runtime").block_on(async {
        let admin = Client::builder(cluster.bootstrap().as_str()).connect().await.expect("connects").admin();
        admin.group_offsets("ahead").await.expect("answers")
    });
    assert_eq!(offsets[0].offset, RECORDS, "the group would skip the next records");
    wait_for_backup(&cluster);
    let listing = cluster.operate(&["restore"]);
    assert!(!listing.contains("LEFT-HISTORY"), "{listing}");
}

/// The groups lost their offsets, and the next backup replaced the one that had them.
#[test]
#[ignore = "needs ten seconds or more"]
fn a_lost_coordinator_gets_its_offsets_from_the_backup() {
    let bucket = tempfile::tempdir().expect("a directory");
    let settings = &[
        ("remote.backup.ms", "1000"),
        ("group.initial.rebalance.delay.ms", "0"),
        ("offsets.topic.num.partitions", "1"),
    ];
    let mut cluster = start_with(bucket.path(), settings);
    tokio::runtime::Runtime::new().expect("a runtime").block_on(fill(&cluster.bootstrap(), 1));
    cluster.operate(&["partition", "move", "__consumer_offsets", "0", "--to", "2", "--wait"]);
    wait_for_backup(&cluster);
    cluster.kill(&[1]);
    cluster.lose_disk(1);
    cluster.start_missing();

    cluster.operate(&["partition", "recover", "__consumer_offsets", "0", "--empty", "--yes"]);
    check_groups(&cluster, 1);
}

/// The command advised to start the partition empty.
#[test]
#[ignore = "needs ten seconds or more"]
fn a_folder_that_is_not_mounted_is_not_taken_for_a_bucket_without_backups() {
    let bucket = tempfile::tempdir().expect("a directory");
    let mut cluster = start(bucket.path());
    cluster.operate(&["topic", "create", "orders"]);
    cluster.operate(&["partition", "move", "orders", "0", "--to", "2", "--wait"]);
    wait_for_backup(&cluster);
    cluster.kill(&[0, 1, 2]);
    cluster.lose_disk(1);
    std::fs::remove_dir_all(bucket.path()).expect("removes");
    std::fs::create_dir(bucket.path()).expect("creates");
    cluster.start_missing();

    wait::until("the recovery is refused", WITHIN, || {
        let result = cluster.try_operate(&["partition", "recover", "orders", "0", "--empty", "--yes"]);
        result.is_err_and(|error| error.contains("is not mounted"))
    });
}

/// The plans of topics that never came back counted as their records.
#[test]
#[ignore = "needs ten seconds or more"]
fn a_take_over_keeps_the_topics_of_a_cancelled_restore() {
    let bucket = tempfile::tempdir().expect("a directory");
    let (cluster, _) = interrupt_restore(bucket.path());
    cluster.operate(&["backup", "cancel-restore", "--yes"]);

    let topics = cluster.operate(&["topic", "list"]);
    let report = cluster.operate(&["backup", "take-over", "--dry-run", "--json"]);
    let report: Value = serde_json::from_str(&report).expect("JSON");
    let mut warnings = report["warnings"].as_array().expect("a list").iter();
    let kept = warnings.find(|warning| warning["kind"] == "newer_backup").map(Value::to_string).unwrap_or_default();
    assert!(TOPICS.iter().all(|topic| topics.contains(topic) || kept.contains(topic)), "{topics}{report}");
}

#[test]
fn all_leaders_make_the_last_backup_and_the_last_node_knows_its_time() {
    let bucket = tempfile::tempdir().expect("a directory");
    let mut cluster =
        start_with(bucket.path(), &[("remote.backup.ms", "3600000"), ("group.initial.rebalance.delay.ms", "0")]);
    tokio::runtime::Runtime::new().expect("a runtime").block_on(fill(&cluster.bootstrap(), 3));
    for topic in ["plain-1", "tiered-1"] {
        cluster.operate(&["topic", "delete", topic, "--yes"]);
        cluster.operate(&["restore", "--topic", topic, "--yes"]);
    }
    check_groups(&cluster, 3);
    cluster.operate(&["backup", "now"]);

    cluster.kill(&[0, 1]);
    let mut wire = Wire::connect(cluster.process(2).kafka()).expect("connects");
    wait::until("it has read the time from the bucket", WITHIN, || {
        let response = wire.call(&DescribeRemoteStorageRequest { topics: None, include_bucket: true }, 0);
        response.expect("answers").bucket.is_some_and(|bucket| bucket.led_ms < 0 && bucket.backup_age_ms >= 0)
    });
}
