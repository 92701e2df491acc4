//! Push subscriptions while their leaders die.

use std::time::Duration;

use highwater_client::admin::NewTopic;
use highwater_client::{Client, Record};
use highwater_tests::cluster::{Cluster, Setup};
use highwater_tests::endpoint::{Call, Endpoint, Reply};

const EXPECTED: &[&str] = &["node is silent", "fencing a silent node", "a majority of the replicas does not answer"];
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

/// Each failure is followed by a new leader. If each began with the first attempt and without a pause, a bad record would never
/// become a dead letter, and the endpoint would get no rest.
#[tokio::test]
async fn attempts_and_back_off_outlive_a_leader() {
    let endpoint = Endpoint::start(|_| Reply::Status(500));
    let (mut cluster, client) = start(&endpoint, &[("retry.min_ms", "2500"), ("retry.max_ms", "2500")]).await;
    produce(&client, &[("k", "bad")]).await;
    for attempt in 1..=2 {
        endpoint.wait_for_calls(attempt);
        let leader = cluster.leaders("t")[0];
        cluster.stop(leader);
        cluster.start_missing();
    }

    let calls = endpoint.wait_for_calls(3);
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
    client.admin().alter_subscription("s", &[("lanes", Some("3"))], false).await.expect("alters");
    produce(&client, &[("k", "third")]).await;
    endpoint.wait_for_calls(endpoint.calls().len() + 2);
    let described = client.admin().describe_subscription("s").await.expect("describes");
    assert!(matches!(&described.partitions[..], [only] if only.last_error.is_some()), "{described:?}");

    endpoint.set(|_| Reply::Status(200));
    let of_key = || endpoint.accepted().into_iter().filter(|value| value != "free").collect::<Vec<_>>();
    highwater_tests::wait::until("all records arrive", Duration::from_secs(60), || of_key().len() >= 3);
    assert_eq!(of_key(), ["first", "second", "third"]);
    cluster.finish(EXPECTED);
}
