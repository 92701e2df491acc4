//! The client beside a node that neither answers nor closes its connections.

use std::time::Duration;

use highwater_client::{Client, Commit, Record, StartFrom};
use highwater_tests::cluster::{Cluster, Setup};

const DEADLINE: Duration = Duration::from_secs(60);
const EXPECTED: &[&str] =
    &["node is unreachable", "fencing an unreachable node", "a majority of the replicas does not answer"];

/// Sends failed for 40 s, although the cluster had a new leader after 2: only a timeout made the client look for it.
/// This client has no timeouts.
#[tokio::test]
async fn clients_find_the_successor_of_a_frozen_leader_and_coordinator() -> highwater_client::Result<()> {
    let settings = &[("offsets.topic.num.partitions", "1"), ("group.initial.rebalance.delay.ms", "0")];
    let cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings });
    cluster.operate(&["topic", "create", "jobs", "--partitions", "3", "--replicas", "3"]);
    cluster.operate(&["group", "reset", "queue", "--share", "--topic", "jobs", "--to", "start", "--yes"]);
    cluster.wait_until_healthy(DEADLINE);

    // Each has its own client, so that it cannot learn the new leader from the others.
    let builder = Client::builder(cluster.bootstrap()).request_timeout(Duration::MAX).connect_timeout(Duration::MAX);
    let producer = builder.clone().connect().await?.producer().build();
    let member = builder.clone().connect().await?.consumer().group("group").topic("jobs");
    let mut member = member.start_from(StartFrom::Earliest).commit(Commit::Manual).build().await?;
    let mut queue = builder.connect().await?.share_consumer("queue").topic("jobs").build().await?;

    let mut pass_records = async |offset: i64| {
        for partition in 0..3 {
            assert_eq!(producer.send(Record::new("jobs").partition(partition)).await?.offset, offset);
            assert_eq!(member.poll(1, Duration::MAX).await?[0].offset, offset);
            member.commit().await?;
            let delivery = queue.poll(1, Duration::MAX).await?.remove(0);
            queue.accept(&delivery);
            queue.commit_checked().await?;
        }
        highwater_client::Result::Ok(())
    };
    tokio::time::timeout(DEADLINE, pass_records(0)).await.expect("in time")?;
    cluster.process(cluster.leaders("__consumer_offsets")[0]).pause();
    tokio::time::timeout(DEADLINE, pass_records(1)).await.expect("in time")?;
    cluster.finish(EXPECTED);
    Ok(())
}
