//! What services use of the client: types, checked flushes and workers. With `KAFKA_BOOTSTRAP`, these tests use that
//! broker, as `tests/client/on-kafka` has them do.

mod contradictions;
mod librdkafka;
mod losses;
mod stalls;
mod tails;
mod typed;
mod workers;

use std::time::Duration;

use highwater_client::admin::{ConfigChange, NewTopic};
use highwater_client::{Client, ConsumerBuilder, ConsumerRecord, Record, ShareConsumerBuilder, StartFrom};
use highwater_tests::node::TestNode;

const DEADLINE: Duration = Duration::from_secs(120);
const SETTINGS: &[(&str, &str)] = &[
    ("offsets.topic.num.partitions", "1"),
    ("group.initial.rebalance.delay.ms", "0"),
    ("group.share.min.record.lock.duration.ms", "1000"),
];

/// A topic, and a group of the same name that reads it from its start.
struct TopicWithGroup {
    _node: Option<TestNode>,
    client: Client,
    name: String,
}

impl TopicWithGroup {
    async fn new() -> Self {
        Self::with_partitions(2).await
    }

    async fn with_partitions(partitions: i32) -> Self {
        let mut node = None;
        let bootstrap = std::env::var("KAFKA_BOOTSTRAP")
            .unwrap_or_else(|_| node.insert(TestNode::start(SETTINGS)).process.kafka().to_string());
        let client = Client::builder(bootstrap).connect().await.expect("connects");
        let name = uuid::Uuid::new_v4().to_string();
        let topic = NewTopic::new(&name).partitions(partitions).config("max.message.bytes", "20000");
        client.admin().create_topic(topic, false).await.expect("is created");

        let fixture = Self { _node: node, client, name };
        fixture.set("share.auto.offset.reset", "earliest").await;
        // Apache Kafka has neither the setting nor a back-off.
        if std::env::var_os("KAFKA_BOOTSTRAP").is_none() {
            fixture.set("share.retry.backoff.ms", "0").await;
        }
        fixture
    }

    async fn set(&self, setting: &str, value: &str) {
        let change = ConfigChange::Set(setting.to_owned(), value.to_owned());
        self.client.admin().alter_group_configs(&self.name, &[change], false).await.expect("is valid");
    }

    fn record(&self) -> Record {
        Record::new(&self.name).partition(0)
    }

    async fn write(&self, records: impl IntoIterator<Item = Record>) {
        let producer = self.client.producer().build();
        for record in records {
            drop(producer.enqueue(record).await.expect("there is room"));
        }
        producer.close_checked(DEADLINE).await.expect("are written");
    }

    async fn read(&self, count: usize) -> Vec<ConsumerRecord> {
        let mut consumer =
            self.client.consumer().topic(&self.name).start_from(StartFrom::Earliest).build().await.expect("builds");
        let mut records = Vec::new();
        while records.len() < count {
            records.extend(in_time(consumer.poll(count, Duration::MAX)).await.expect("reads"));
        }
        records
    }

    fn queue(&self) -> ShareConsumerBuilder {
        self.client.share_consumer(&self.name).topic(&self.name)
    }

    fn member(&self) -> ConsumerBuilder {
        let member = self.client.consumer().group(&self.name).topic(&self.name).start_from(StartFrom::Earliest);
        member.heartbeat_interval(Duration::from_millis(100))
    }
}

async fn in_time<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(DEADLINE, future).await.expect("ends in time")
}
