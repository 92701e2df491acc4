//! Users of a cluster: a change counts on every node.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use highwater_client::{Client, ErrorCode, Kind, Record, Sasl, StartFrom, Tls};
use highwater_tests::certificates::Certificates;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::size::scaled;
use tokio::runtime::Runtime;

const HEALTHY_WITHIN: Duration = Duration::from_secs(60);
const DEADLINE: Duration = Duration::from_secs(20);
/// The time after which a deleted user gets no new record.
const GONE_AFTER_MS: i64 = 1000;

fn start() -> (Cluster, Certificates) {
    let mut cluster = Cluster::prepare(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: &[] });
    let hosts: Vec<String> = (0..3).map(|node| cluster.peer(node).ip().to_string()).collect();
    let certificates = Certificates::new(&hosts);
    for (node, host) in hosts.iter().enumerate() {
        cluster.set_arguments(node, &["--tls", &certificates.text(host)]);
    }
    cluster.set_operator(&certificates.text(&hosts[0]));
    cluster.start_missing();
    cluster.wait_until_healthy(HEALTHY_WITHIN);
    (cluster, certificates)
}

/// Writes to all partitions in turn.
async fn write(client: &Client, is_stopping: &AtomicBool) {
    let producer = client.producer().build();
    for partition in (0..3).cycle().take_while(|_| !is_stopping.load(Ordering::Relaxed)) {
        producer.send(Record::new("t").partition(partition).value("v")).await.expect("an administrator may write");
    }
}

/// Reads until the broker of each partition has rejected the user. Returns the time of the newest record.
async fn read_to_the_end(reader: &Client, operator: &Client) -> i64 {
    let mut consumer = reader.consumer().topic("t").start_from(StartFrom::Earliest).build().await.expect("a consumer");
    let (mut found, mut newest, mut rejected, begun) = (BTreeSet::new(), 0, 0, Instant::now());
    let mut deleted = None;
    while rejected < 3 {
        assert!(begun.elapsed() < DEADLINE, "{found:?} were read, {rejected} brokers reject the user");
        match consumer.poll(100, Duration::from_millis(100)).await {
            Ok(records) => {
                found.extend(records.iter().map(|record| record.partition));
                newest = records.iter().map(|record| record.timestamp).fold(newest, i64::max);
            }
            Err(error) if deleted.is_some() && error.kind() == Kind::Login => rejected += 1,
            Err(error) => panic!("{error}"),
        }
        if found.len() == 3 && deleted.is_none() {
            operator.admin().delete_user("reader").await.expect("deletes the user");
            deleted = Some(SystemTime::now());
        }
    }
    let deleted = deleted.and_then(|time| time.duration_since(UNIX_EPOCH).ok()).expect("the user was deleted");
    newest - i64::try_from(deleted.as_millis()).expect("a time")
}

#[test]
fn a_deleted_user_reads_nothing_more_from_any_node() {
    let (cluster, certificates) = start();
    cluster.operate(&["topic", "create", "t", "-p", "3", "-r", "1"]);
    cluster.wait_until_healthy(HEALTHY_WITHIN);
    cluster.operate(&["acl", "allow", "reader", "consume", "topic:t"]);
    let runtime = Runtime::new().expect("a runtime");
    let delete_while_reading = |_| {
        runtime.block_on(async {
            let builder = Client::builder(cluster.bootstrap());
            let node = Tls::directory(certificates.path(&cluster.peer(0).ip().to_string()));
            let operator = builder.clone().tls(node).connect().await.expect("connects");
            let topic = operator.metadata(Some(&["t"])).await.expect("answers").topics.remove("t").expect("it exists");
            let leaders: BTreeSet<i32> = topic.partitions.iter().map(|partition| partition.leader).collect();
            assert_eq!(leaders.len(), 3, "each node leads a partition");
            let mechanisms = highwater_client::ScramMechanism::ALL;
            operator.admin().set_password("reader", "secret", &mechanisms).await.expect("creates the user");
            let builder = builder.tls(Tls::ca(certificates.path("ca.crt"))).sasl(Sasl::password("reader", "secret"));
            let reader = builder.connect().await.expect("logs in");
            let is_stopping = AtomicBool::new(false);
            let reading = async {
                let after = read_to_the_end(&reader, &operator).await;
                is_stopping.store(true, Ordering::Relaxed);
                after
            };
            let (after, ()) = tokio::join!(reading, write(&operator, &is_stopping));
            let error = operator.admin().describe_user("reader").await.expect_err("it is gone");
            assert_eq!(error.code(), Some(ErrorCode::ResourceNotFound));
            after
        })
    };
    let after = (0..scaled(1, 20)).map(delete_while_reading).fold(i64::MIN, i64::max);
    assert!(after < GONE_AFTER_MS, "a record of {after} ms after the deletion");
    cluster.finish(&["unknown user", "its user was deleted", "node is unreachable"]);
}
