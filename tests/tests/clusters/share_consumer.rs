//! The client's share consumer in a cluster that loses nodes.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_client::{Client, Record};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::wait;

const DEADLINE: Duration = Duration::from_secs(60);
const EXPECTED: &[&str] = &["node is silent", "fencing a silent node", "a majority of the replicas does not answer"];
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
    producer.close().await;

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
        let is_done =
            |offsets: Vec<highwater_client::admin::ShareGroupOffset>| offsets.iter().all(|one| one.lag == Some(0));
        records.is_empty() && client.admin().share_group_offsets("workers").await.is_ok_and(is_done)
    })
    .await;

    assert_eq!((accepted.len(), is_killed), (RECORDS, true));
    consumer.close().await.expect("closes");
    cluster.finish(EXPECTED);
}
