//! The client's share consumer and workers in a cluster that loses nodes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_client::{Client, ConsumerRecord, Record, StartFrom, WorkError};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::wait;
use tokio::sync::watch;

const DEADLINE: Duration = Duration::from_secs(60);
const EXPECTED: &[&str] =
    &["node is unreachable", "fencing an unreachable node", "a majority of the replicas does not answer"];
const RECORDS: usize = 300;

#[tokio::test]
async fn every_record_is_finished_although_a_leader_and_the_coordinator_are_killed() {
    let settings = &[("offsets.topic.num.partitions", "1")];
    let mut cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings });
    cluster.operate(&["topic", "create", "jobs", "--partitions", "3", "--replicas", "3"]);
    cluster.operate(&["group", "reset", "workers", "--share", "--topic", "jobs", "--to", "start", "--yes"]);
    cluster.wait_until_healthy(DEADLINE);
    let client = Client::builder(cluster.bootstrap()).connect().await.expect("connects");
    let producer = client.producer().build();
    for partition in (0..3).cycle().take(RECORDS) {
        drop(producer.enqueue(Record::new("jobs").partition(partition).value("job")).await.expect("there is room"));
    }
    producer.close().await.expect("all are written");

    // With three leaders and a limit of one, the leaders take turns.
    let mut consumer = client.share_consumer("workers").topic("jobs").build().await.expect("joins");
    let (mut accepted, mut confirmed) = (BTreeSet::new(), BTreeSet::new());
    let mut is_killed = false;
    wait::until_async("the group has no lag", DEADLINE, async || {
        let limit = if accepted.len() < 30 { 1 } else { 20 };
        let records = consumer.poll(limit, Duration::from_millis(100)).await.expect("handles the failover");
        if !is_killed && accepted.len() >= 100 && !records.is_empty() {
            cluster.kill(&cluster.leaders("__consumer_offsets"));
            is_killed = true;
        }
        for delivery in &records {
            let id = (delivery.record.partition, delivery.record.offset);
            assert!(!confirmed.contains(&id), "{id:?} came again after its commit");
            accepted.insert(id);
            consumer.accept(delivery);
        }
        for (partition, _) in consumer.commit().await.into_iter().filter(|(_, result)| result.is_ok()) {
            let ids = records.iter().map(|one| (one.record.partition, one.record.offset));
            confirmed.extend(ids.filter(|(number, _)| *number == partition.partition));
        }
        let is_done = |depths: BTreeMap<_, Option<i64>>| depths.values().all(|depth| *depth == Some(0));
        records.is_empty() && client.admin().queue_depths("workers").await.is_ok_and(is_done)
    })
    .await;

    assert_eq!((accepted.len(), is_killed), (RECORDS, true));
    consumer.close().await.expect("closes");
    cluster.finish(EXPECTED);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn workers_lose_nothing_when_a_node_is_killed_under_load() {
    const JOBS: usize = 3000;
    let settings = &[("offsets.topic.num.partitions", "1")];
    let mut cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings });
    cluster.operate(&["topic", "create", "jobs", "--partitions", "3", "--replicas", "3"]);
    cluster.operate(&["group", "reset", "queue", "--share", "--topic", "jobs", "--to", "start", "--yes"]);
    cluster.wait_until_healthy(DEADLINE);
    let client = Client::builder(cluster.bootstrap()).connect().await.expect("connects");

    let note = async |done: watch::Sender<BTreeSet<usize>>, record: ConsumerRecord| {
        let number = record.json()?;
        done.send_if_modified(|done| done.insert(number));
        Ok::<(), WorkError>(())
    };
    let reaches = async |mut done: watch::Receiver<BTreeSet<usize>>, count| {
        let reached = tokio::time::timeout(2 * DEADLINE, done.wait_for(|done| done.len() >= count)).await;
        drop(reached.expect("in time").expect("the worker runs"));
    };
    let (of_queue, queue_done) = watch::channel(BTreeSet::new());
    let (of_group, group_done) = watch::channel(BTreeSet::new());
    let queue = client.share_consumer("queue").topic("jobs");
    let group = client.consumer().group("group").topic("jobs").start_from(StartFrom::Earliest);
    let queue = tokio::spawn(queue.work(20, reaches(queue_done.clone(), JOBS), move |record| note(of_queue, record)));
    let group = tokio::spawn(group.work(20, reaches(group_done.clone(), JOBS), move |record| note(of_group, record)));

    let coordinator = cluster.leaders("__consumer_offsets");
    let producer = client.producer().build();
    for number in 0..JOBS {
        let record = Record::new("jobs").key((number % 50).to_string()).json(&number).expect("is JSON");
        drop(producer.enqueue(record).await.expect("there is room"));
        if number == 0 {
            reaches(group_done.clone(), 1).await;
        } else if number == JOBS / 2 {
            reaches(queue_done.clone(), 100).await;
            cluster.kill(&coordinator);
        }
    }
    producer.close_checked(DEADLINE).await.expect("all are written");
    queue.await.expect("gets all").expect("stops");
    group.await.expect("gets all").expect("stops");

    let committed = client.admin().group_offsets("group").await.expect("answers");
    assert_eq!(committed.iter().map(|committed| committed.offset).sum::<i64>(), JOBS as i64);
    cluster.finish(EXPECTED);
}
