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

/// Starts three nodes with a tiered topic `t` of one partition.
fn start(s3: &S3, settings: &[(&'static str, &'static str)]) -> Cluster {
    let cluster =
        Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: s3.settings(settings) });
    let tiered = "-c remote.storage.enable=true -c segment.bytes=1048576 -c local.retention.bytes=0";
    let create = format!("topic create t -p 1 -r 3 -c compression.type=uncompressed {tiered}");
    cluster.operate(&create.split(' ').collect::<Vec<_>>());
    cluster
}

fn value(number: usize) -> String {
    number.to_string().repeat(150_000)
}

/// Writes about 10 MB.
async fn write(cluster: &Cluster) -> Client {
    let client = Client::builder(cluster.bootstrap()).connect().await.expect("connects");
    let producer = client.producer().build();
    for number in 0..RECORDS {
        producer.send(Record::new("t").value(value(number))).await.expect("is written");
    }
    client
}

/// The others kept eight segments for the node that was away, and rejected records.
#[test]
fn disks_that_are_short_of_room_keep_no_tiered_files_for_a_stopped_node() {
    let volume = rustix::fs::statvfs(std::env::temp_dir()).expect("it exists");
    let free = volume.f_bavail * volume.f_frsize;
    let (s3, runtime) = (S3::start(), Runtime::new().expect("a runtime"));
    let mut cluster = start(&s3, &[("log.free.space.floor.bytes", (free / 5 * 3).to_string().leak())]);
    let stopped = (cluster.leaders("t")[0] + 1) % 3;
    cluster.stop(stopped);

    runtime.block_on(write(&cluster));
    wait::until("all disks have only the tail", WITHIN, || (0..3).all(|node| segment_bytes(&cluster, node) < 3 << 20));
    cluster.start_missing();
    cluster.process(stopped).wait_for_log("segment transfer finished", WITHIN).expect("it catches up");
}

#[test]
fn a_new_replica_copies_only_the_tail_and_serves_all_records() {
    let (s3, runtime) = (S3::start(), Runtime::new().expect("a runtime"));
    let mut cluster = start(&s3, &[]);
    let client = runtime.block_on(write(&cluster));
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
    cluster.finish(&[
        "connection closed",
        "node is unreachable",
        "fencing an unreachable node",
        "node registration rejected",
    ]);
}
