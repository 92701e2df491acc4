//! Push subscriptions while their leaders die.

use std::time::Duration;

use highwater_client::admin::{ChangeMode, NewTopic, SettingChange};
use highwater_client::{Client, Record};
use highwater_protocol::coordinator_record::{Key, QueueKey, QueueValue, kind, read_value};
use highwater_protocol::records::batch::Batch;
use highwater_protocol::records::record::records;
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::endpoint::{Call, Endpoint, Reply};
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};

const DEADLINE: Duration = Duration::from_secs(60);
const OFFSETS: &str = "__consumer_offsets";
const EXPECTED: &[&str] =
    &["node is unreachable", "fencing an unreachable node", "a majority of the replicas does not answer"];
const SETTINGS: &[(&str, &str)] = &[("push.allow", "127.0.0.1:*"), ("offsets.topic.num.partitions", "1")];

/// Starts three nodes with a topic `t` of one partition, and a subscription `s` that sends single records.
async fn start(endpoint: &Endpoint, settings: &[(&str, &str)]) -> (Cluster, Client) {
    let cluster = Cluster::start(Setup { nodes: 3, has_network: false, disk_bytes: None, settings: SETTINGS });
    let client = Client::builder(cluster.bootstrap()).connect().await.expect("connects");
    client.admin().create_topic(NewTopic::new("t").partitions(1), false).await.expect("creates");
    let url = endpoint.url();
    let usual = [("topics", "t"), ("url", &url), ("batch.max_records", "1")];
    client.admin().create_subscription("s", &[&usual, settings].concat(), false).await.expect("creates");
    (cluster, client)
}

async fn produce(client: &Client, records: &[(&'static str, &'static str)]) {
    let producer = client.producer().build();
    for (key, value) in records {
        producer.send(Record::new("t").key(*key).value(*value)).await.expect("produces");
    }
}

/// Returns the failed attempts of the first unfinished record, as the coordinator has stored them.
fn saved_attempts(cluster: &Cluster) -> Option<u32> {
    let mut wire = Wire::connect(cluster.kafka(cluster.leaders(OFFSETS)[0])).expect("connects");
    let fetched = calls::fetch(&mut wire, OFFSETS, 0, 0).expect("answers").records?;
    let batches = Batch::all(fetched.bytes()?.clone()).expect("whole batches");
    let stored = batches.iter().flat_map(|batch| records(batch, 1 << 20).expect("inflates")).flatten();
    let last = stored.filter(|record| record.key.as_deref().and_then(kind) == Some(QueueKey::KIND)).last()?;
    Some(read_value::<QueueValue>(&last.value?).expect("decodes").unfinished.first()?.attempts)
}

/// Each failure is followed by a new leader. If each began with the first attempt and without a pause, a bad record would never
/// become a dead letter, and the endpoint would get no rest.
#[tokio::test]
async fn attempts_and_back_off_outlive_a_leader() {
    let endpoint = Endpoint::start(|_| Reply::Status(500));
    let (mut cluster, client) = start(&endpoint, &[("retry.min_ms", "2500"), ("retry.max_ms", "2500")]).await;
    produce(&client, &[("k", "bad")]).await;
    for attempt in 1..=2 {
        // An attempt whose failure is not saved yet would be repeated.
        wait::until("the failure is saved", DEADLINE, || saved_attempts(&cluster) == Some(attempt));
        let leader = cluster.leaders("t")[0];
        cluster.stop(leader);
        cluster.start_missing();
    }

    wait::until("the third attempt is made", DEADLINE, || endpoint.calls().iter().any(|call| call.attempt() == 3));
    let mut calls = endpoint.calls();
    // The leadership may return to its preferred node during an attempt, which is then repeated.
    calls.dedup_by_key(|call| call.attempt());
    assert_eq!(calls[..3].iter().map(Call::attempt).collect::<Vec<_>>(), [1, 2, 3]);
    for pair in calls.windows(2) {
        assert!(pair[1].at - pair[0].at >= Duration::from_millis(1950), "{pair:?}");
        assert_eq!(pair[0].headers["webhook-id"], pair[1].headers["webhook-id"]);
    }
    cluster.finish(EXPECTED);
}

/// A record fails, its leader dies, and the number of lanes changes. If the failed record waited outside its lane, or in that of
/// the old number, a later record of its key would overtake it.
#[tokio::test]
async fn a_failed_record_keeps_its_place_when_the_leader_and_the_lanes_change() {
    let endpoint = Endpoint::start(|call| Reply::Status(if call.has("first") { 500 } else { 200 }));
    let settings = [("retry.max", "-1"), ("retry.min_ms", "300"), ("retry.max_ms", "300"), ("lanes", "64")];
    let (mut cluster, client) = start(&endpoint, &settings).await;
    produce(&client, &[("k", "first"), ("k", "second"), ("other", "free")]).await;
    assert_eq!(endpoint.wait_for_accepted(1), ["free"]);

    let leader = cluster.leaders("t")[0];
    cluster.kill(&[leader]);
    cluster.leaders("t");
    endpoint.wait_for_calls(endpoint.calls().len() + 2);
    // The first client has not run meanwhile, and would use its connection to the dead node.
    let client = Client::builder(cluster.bootstrap()).connect().await.expect("connects");
    client
        .admin()
        .alter_subscription("s", &[SettingChange::set("lanes", "3")], ChangeMode::Apply)
        .await
        .expect("alters");
    produce(&client, &[("k", "third")]).await;
    endpoint.wait_for_calls(endpoint.calls().len() + 2);
    let described = client.admin().describe_subscription("s").await.expect("describes");
    assert!(matches!(&described.partitions[..], [only] if only.last_error.is_some()), "{described:?}");

    endpoint.set(|_| Reply::Status(200));
    let of_key = || endpoint.accepted().into_iter().filter(|value| value != "free").collect::<Vec<_>>();
    wait::until("all records arrive", DEADLINE, || of_key().len() >= 3);
    assert_eq!(of_key(), ["first", "second", "third"]);
    cluster.finish(EXPECTED);
}
