//! The broker inside a test, as a user of the client crate has it. With it: borrowed records, hooks and statistics.

use std::net::TcpStream;
use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;

use highwater::testing::Broker;
use highwater_client::hooks::{FailedBatch, FinishedRequest};
use highwater_client::{
    Client, Compression, ErrorCode, Header, Hooks, Record, RecordRef, StartFrom, Statistics, TopicPartition,
};

async fn within<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(60), future).await.expect("in time")
}

#[test]
fn a_dropped_broker_leaves_neither_ports_nor_data() {
    let broker = Broker::start().expect("starts");
    let mut describe = std::process::Command::new(env!("CARGO_BIN_EXE_highwater"));
    let shown = describe.args(["cluster", "config", "--json", "-b", broker.address()]).env_clear().output();
    let shown: serde_json::Value = serde_json::from_slice(&shown.expect("runs").stdout).expect("JSON");
    let dir = shown["configs"].as_array().expect("a list").iter().find(|one| one["name"] == "log.dirs");
    let dir = Path::new(dir.and_then(|dir| dir["value"].as_str()).expect("is shown"));
    let connections = [broker.address(), broker.http_address()].map(|port| TcpStream::connect(port).expect("listens"));
    assert!(dir.exists());
    drop(broker);
    assert!(!dir.exists());
    for mut connection in connections {
        connection.set_read_timeout(Some(Duration::from_secs(30))).expect("a time limit");
        let read = std::io::Read::read(&mut connection, &mut [0]).map_err(|error| error.kind());
        assert!(matches!(read, Ok(0) | Err(std::io::ErrorKind::ConnectionReset)), "{read:?}");
    }
}

#[test]
fn an_invalid_setting_is_named() {
    let error = Broker::start_with(&[("num.partitions", "many")]).expect_err("not a number").to_string();
    assert!(error.contains("num.partitions") && error.contains("many"), "{error}");
}

#[tokio::test]
async fn borrowed_records_are_written_read_counted_and_committed() {
    let broker = Broker::start().expect("starts");
    let statistics = Statistics::new();
    let client = Client::builder(broker.address()).hooks(statistics.clone()).connect().await.expect("connects");
    let header =
        |key: &'static str, value: Option<&'static str>| Header { key: key.into(), value: value.map(Into::into) };
    let headers = [header("via", Some("web")), header("empty", None), header("via", Some("queue"))];
    let value = |offset: i64| format!("{offset} ").repeat(500);
    let mut offset = 0;
    for compression in Compression::ALL {
        // The buffer is full again and again, and that ends the lingering.
        let producer = client.producer().compression(compression).linger(Duration::from_secs(600));
        let producer = producer.max_buffered_bytes(100_000).default_topic("orders").build();
        let mut deliveries = Vec::new();
        for offset in offset..offset + 200 {
            let value = value(offset);
            let record =
                RecordRef::new("").key("42").value(&value).headers(&headers).timestamp(1_700_000_000_000 + offset);
            deliveries.push(within(producer.enqueue_ref(record)).await.expect("is accepted"));
        }
        within(producer.close()).await.expect("all are written");
        for delivery in deliveries {
            assert_eq!(delivery.await.expect("is written").offset, offset);
            offset += 1;
        }
    }
    let consumer = client.consumer().group("billing").topic("orders").start_from(StartFrom::Earliest);
    let mut consumer = consumer.build().await.expect("builds");
    let first = within(consumer.poll(1, Duration::MAX)).await.expect("a record").remove(0);
    assert_eq!((first.header("via"), first.header("empty"), first.header("Via")), (Some(&b"queue"[..]), None, None));
    assert_eq!(first.header_values("via").flatten().collect::<Vec<_>>(), [&b"web"[..], b"queue"]);
    let mut next = 1;
    while next < offset {
        for record in &within(consumer.next_batch()).await.expect("an item").expect("a batch") {
            assert_eq!((record.offset, record.timestamp), (next, 1_700_000_000_000 + next));
            assert_eq!((record.key, record.value), (Some(&b"42"[..]), Some(value(next).as_bytes())));
            assert_eq!((record.header("via"), &record.to_record().headers[..]), (Some(&b"queue"[..]), &headers[..]));
            next += 1;
        }
    }
    within(consumer.close()).await.expect("commits");
    let (member, partition) = (client.consumer().group("billing").topic("orders"), TopicPartition::new("orders", 0));
    let committed = member.build().await.expect("builds").committed(std::slice::from_ref(&partition)).await;
    assert_eq!(committed.expect("is known")[&partition].offset, 1000);

    let counters = statistics.snapshot();
    assert_eq!((counters.records_written, counters.records_fetched, counters.records_failed), (1000, 1000, 0));
    assert_eq!((counters.batches_written, counters.bytes_written), (counters.batches_fetched, counters.bytes_fetched));
    assert!(counters.connections > 0 && (1..counters.bytes_written).contains(&counters.request_bytes), "{counters:?}");
    let name = "highwater_client_records_written_total";
    let lines = format!("# HELP {name} Records that were acknowledged.\n# TYPE {name} counter\n{name} 1000\n");
    assert!(counters.prometheus_text().contains(&lines), "{}", counters.prometheus_text());
}

#[tokio::test]
async fn hooks_see_the_failure_of_a_dropped_delivery_although_one_of_them_panics() {
    struct Failures(mpsc::Sender<(String, usize, Option<ErrorCode>)>);
    impl Hooks for Failures {
        fn on_batch_failed(&self, batch: &FailedBatch<'_>) {
            self.0.send((batch.topic.to_owned(), batch.records, batch.error.code())).expect("the test waits");
        }
    }
    struct Faulty;
    impl Hooks for Faulty {
        fn on_request(&self, request: &FinishedRequest<'_>) {
            assert_ne!(request.api, "Produce", "a bug in a hook");
        }
    }
    let broker = Broker::start_with(&[("message.max.bytes", "1000")]).expect("starts");
    let (tell, failures) = mpsc::channel();
    let client = Client::builder(broker.address()).hooks(Faulty).hooks(Failures(tell)).connect().await;
    let producer = client.expect("connects").producer().compression(Compression::None).build();
    drop(producer.enqueue_ref(RecordRef::new("orders").value(&[7; 2000])).await.expect("is accepted"));
    assert_eq!(within(producer.send(Record::new("orders").value("small"))).await.expect("is written").offset, 0);
    within(producer.close()).await.expect_err("the large record has failed");
    assert_eq!(failures.try_iter().collect::<Vec<_>>(), [("orders".to_owned(), 1, Some(ErrorCode::MessageTooLarge))]);
}
