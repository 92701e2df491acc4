//! A tiered topic on three nodes.

use std::time::Duration;

use highwater_client::{Client, Record, StartFrom};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::s3::S3;
use highwater_tests::wait;
use tokio::runtime::Runtime;

const WITHIN: Duration = Duration::from_secs(60);
const RECORDS: usize = 40;

fn segment_bytes(cluster: &Cluster, node: usize) -> u64 {
    let logs = std::fs::read_dir(cluster.directory(node).join("logs")).into_iter().flatten().flatten();
    let files = logs.flat_map(|log| std::fs::read_dir(log.path()).into_iter().flatten().flatten());
    files.filter_map(|file| file.metadata().ok()).map(|file| file.len()).sum()
}

#[test]
fn a_new_replica_copies_only_the_tail_and_serves_all_records() {
    let (s3, runtime) = (S3::start(), Runtime::new().expect("a runtime"));
    let mut cluster =
        Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: s3.settings(&[]) });
    let tiered = "-c remote.storage.enable=true -c segment.bytes=1048576 -c local.retention.bytes=0 -c compression.type=uncompressed";
    cluster.operate(&format!("topic create t -p 1 -r 3 {tiered}").split(' ').collect::<Vec<_>>());
    let client = runtime.block_on(Client::builder(cluster.bootstrap()).connect()).expect("connects");
    let (producer, value) =
        (runtime.block_on(async { client.producer().build() }), |number: usize| number.to_string().repeat(150_000));
    for number in 0..RECORDS {
        runtime.block_on(producer.send(Record::new("t").value(value(number)))).expect("is written");
    }
    wait::until("all disks have only the tail", WITHIN, || (0..3).all(|node| segment_bytes(&cluster, node) < 3 << 20));

    let new = (cluster.leaders("t")[0] + 1) % 3;
    cluster.kill(&[new]);
    cluster.lose_disk(new);
    cluster.start_missing();
    cluster.wait_until_healthy(WITHIN);
    let transfer = cluster.process(new).wait_for_log("segment transfer finished", WITHIN);
    assert!(transfer.is_some() && segment_bytes(&cluster, new) < 3 << 20, "{transfer:?}");

    cluster.operate(&["partition", "transfer-leader", "t", "0", "--to", &(new + 1).to_string()]);
    wait::until("the new replica leads", WITHIN, || cluster.leaders("t") == [new]);
    let values = runtime.block_on(async {
        let mut consumer = client.consumer().topic("t").start_from(StartFrom::Earliest).build().await.expect("builds");
        let mut values = Vec::new();
        wait::until_async("all records are read", WITHIN, async || {
            let records = consumer.poll(100, Duration::from_millis(100)).await.expect("polls");
            values.extend(records.iter().map(|record| record.value.clone().expect("a value")));
            values.len() >= RECORDS
        })
        .await;
        values
    });
    assert!(values.iter().eq((0..RECORDS).map(value).collect::<Vec<_>>().iter()), "the records differ");
    cluster.finish(&["connection closed", "node is silent", "fencing a silent node", "node registration rejected"]);
}
