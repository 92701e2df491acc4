//! A mirror between two clusters, while nodes die on both sides.

use highwater_client::admin::NewTopic;
use highwater_client::{Client, Record, StartFrom};
use highwater_protocol::mirror::MirrorOperation;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::mirror::{DEADLINE, accepted, request};
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};

const EXPECTED: &[&str] = &[
    "node is unreachable",
    "fencing an unreachable node",
    "a majority of the replicas does not answer",
    "lost the broker",
    "cannot reach some brokers",
    "a mirror cannot copy",
];
const SETUP: Setup = Setup {
    nodes: 3,
    has_network: false,
    disk_bytes: None,
    settings: &[("mirror.allow", "127.0.0.0/8:*"), ("offsets.topic.num.partitions", "1")],
};
const PARTITIONS: i32 = 3;

async fn connect(cluster: &Cluster) -> Client {
    Client::builder(cluster.bootstrap()).connect().await.expect("connects")
}

async fn produce(cluster: &Cluster, round: &str) {
    let producer = connect(cluster).await.producer().build();
    for number in 0..30 {
        let record = Record::new("t").partition(number % PARTITIONS).value(format!("{round} {number}"));
        producer.send(record).await.expect("produces");
    }
}

fn read(cluster: &Cluster, partition: i32) -> Vec<highwater_protocol::records::record::Record> {
    let mut wire = Wire::connect(cluster.kafka(cluster.leaders("t")[partition as usize])).expect("connects");
    calls::read_all(&mut wire, "t", partition, 0).expect("reads")
}

#[tokio::test]
async fn new_leaders_on_both_sides_neither_skip_nor_repeat_a_record() {
    let (mut source, mut target) = (Cluster::start(SETUP), Cluster::start(SETUP));
    connect(&source)
        .await
        .admin()
        .create_topic(NewTopic::new("t").partitions(PARTITIONS), false)
        .await
        .expect("creates");
    let mut wire = Wire::connect(target.kafka(0)).expect("connects");
    accepted(&mut wire, &request(MirrorOperation::Create, &[("source", &source.bootstrap())]));
    produce(&source, "first").await;
    let admin = connect(&target).await.admin();
    wait::until_async("the first records arrive", DEADLINE, async || {
        admin.list_offsets(&[("t".to_owned(), 0, StartFrom::Latest)]).await.is_ok_and(|ends| ends[0].offset > 0)
    })
    .await;

    let dead = target.leaders("t")[0];
    target.kill(&[dead]);
    produce(&source, "second").await;
    source.kill(&[source.leaders("t")[1]]);
    produce(&source, "third").await;

    // Any node runs a promotion, with the reports of all leaders.
    let mut wire = Wire::connect(target.kafka((dead + 1) % 3)).expect("connects");
    let promotion = request(MirrorOperation::Promote, &[]);
    let promoted = wait::until_some("the mirror is promoted", DEADLINE, || {
        std::thread::sleep(std::time::Duration::from_millis(200));
        Some(wire.call(&promotion, 0).expect("answers")).filter(|response| response.error_code == 0)
    });
    assert_eq!(promoted.ends.iter().map(|end| (end.copied_end, end.source_end)).collect::<Vec<_>>(), [(30, 30); 3]);
    for partition in 0..PARTITIONS {
        assert_eq!(read(&target, partition), read(&source, partition));
    }
    produce(&target, "own").await;
    source.finish(EXPECTED);
    target.finish(EXPECTED);
}
