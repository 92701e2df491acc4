//! The records of a mirror, from one node to another.

mod access;
mod promotion;
mod proxy;
mod records;
mod registry;
mod source_changes;

use std::net::SocketAddr;

use highwater_client::{Client, Isolation, StartFrom};
use highwater_protocol::message::AlterMirrorsRequest;
use highwater_protocol::message::describe_mirrors_response::MirroredPartition;
use highwater_protocol::mirror::{CopyState, MirrorOperation};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::Record;
use highwater_tests::mirror::{self, DEADLINE, accepted, request};
use highwater_tests::node::TestNode;
use highwater_tests::wire::Wire;
use highwater_tests::{calls, wait};
use tempfile::TempDir;

const SETTINGS: &[(&str, &str)] = &[
    ("mirror.allow", "127.0.0.1:*"),
    ("offsets.topic.num.partitions", "1"),
    ("transaction.state.log.num.partitions", "1"),
    ("log.retention.ms", "-1"),
    ("log.cleaner.backoff.ms", "50"),
];

/// A cluster of one node.
struct OneNodeCluster {
    node: TestNode,
    wire: Wire,
}

impl OneNodeCluster {
    fn start() -> Self {
        Self::with_settings(SETTINGS)
    }

    fn with_settings(settings: &[(&str, &str)]) -> Self {
        let mut node = TestNode::start(settings);
        node.keep_address();
        Self { wire: node.connect(), node }
    }

    /// Starts a node with a topic `t`.
    fn with_topic(partitions: i32) -> Self {
        let mut fixture = Self::start();
        fixture.create_topic(partitions, &[]);
        fixture
    }

    /// Starts a node with a mirror of a source.
    fn mirroring(source: SocketAddr, settings: &[(&str, &str)]) -> Self {
        let mut fixture = Self::start();
        accepted(&mut fixture.wire, &creation(source, settings));
        fixture
    }

    fn restart(&mut self) {
        self.restart_with(SETTINGS);
    }

    fn restart_with(&mut self, settings: &[(&str, &str)]) {
        self.node.restart_with(settings);
        self.wire = self.node.connect();
    }

    /// Restarts the node with another data directory, and returns the one that it had.
    fn restart_in(&mut self, dir: TempDir) -> TempDir {
        let previous = std::mem::replace(&mut self.node.dir, dir);
        self.restart();
        previous
    }

    fn address(&self) -> SocketAddr {
        self.node.process.kafka()
    }

    fn create_topic(&mut self, partitions: i32, configs: &[(&str, &str)]) {
        calls::create_topic(&mut self.wire, "t", partitions, configs).expect("answers").expect("creates");
    }

    fn recreate_topic(&mut self) {
        calls::delete_topic(&mut self.wire, "t").expect("answers").expect("deletes");
        self.create_topic(1, &[]);
    }

    /// Produces one batch, with each word as key and value. Returns its offset, or the error message.
    fn try_produce(&mut self, partition: i32, words: &str, timestamp: i64) -> Result<i64, String> {
        let mut batch = BatchBuilder::new(Compression::Lz4);
        for word in words.split(' ') {
            batch.push(&Record::new(Some(word), Some(word), timestamp));
        }
        let produced =
            calls::produce(&mut self.wire, "t", partition, -1, batch.build().expect("a batch")).expect("answers");
        if produced.error_code == 0 {
            Ok(produced.base_offset)
        } else {
            Err(produced.error_message.unwrap_or_default())
        }
    }

    fn produce(&mut self, partition: i32, words: &str) -> i64 {
        self.try_produce(partition, words, 1000).expect("produces")
    }

    fn delete_records(&mut self, partition: i32, before: i64) {
        calls::delete_records(&mut self.wire, "t", partition, before).expect("answers").expect("deletes");
    }

    fn log_start(&mut self, partition: i32) -> i64 {
        calls::list_offset(&mut self.wire, "t", partition, -2).expect("answers").offset
    }

    fn operate(&mut self, operation: MirrorOperation) {
        accepted(&mut self.wire, &request(operation, &[]));
    }

    /// Pauses the mirror, and waits until the first partition is paused at an end.
    fn pause_at(&mut self, end: i64) {
        self.wait_for(0, CopyState::Copying, end);
        self.operate(MirrorOperation::Pause);
        self.wait_for(0, CopyState::Paused, end);
    }

    #[track_caller]
    fn wait_for(&mut self, partition: i32, state: CopyState, end: i64) -> MirroredPartition {
        mirror::wait_for(&mut self.wire, partition, state, end)
    }

    /// Waits until the first partition has an error with a text.
    #[track_caller]
    fn wait_for_error(&mut self, state: CopyState, text: &str) -> MirroredPartition {
        let has_text = |one: &MirroredPartition| one.error.as_ref().is_some_and(|error| error.contains(text));
        mirror::wait_until(&mut self.wire, 0, |one| one.state == state.name() && has_text(one))
    }

    /// Returns what a consumer with `read_committed` gets from a topic of one partition, up to an end, as `OFFSET:VALUE`.
    async fn consume(&self, end: i64) -> String {
        let builder = self.client().await.consumer().topic("t").start_from(StartFrom::Earliest);
        let mut consumer = builder.isolation(Isolation::ReadCommitted).build().await.expect("builds");
        let mut words = Vec::new();
        wait::until_async("the consumer reaches the end", DEADLINE, async || {
            for record in consumer.poll(100, std::time::Duration::from_millis(10)).await.expect("polls") {
                words.push(format!("{}:{}", record.offset, String::from_utf8_lossy(&record.value.unwrap_or_default())));
            }
            consumer.positions().first().is_some_and(|position| position.offset >= end)
        })
        .await;
        words.join(" ")
    }

    async fn client(&self) -> Client {
        Client::builder(self.address().to_string()).connect().await.expect("connects")
    }

    /// Returns the records of a partition from its log start.
    fn read(&mut self, partition: i32) -> Vec<Record> {
        let start = self.log_start(partition);
        calls::read_all(&mut self.wire, "t", partition, start).expect("reads")
    }
}

fn creation(source: SocketAddr, settings: &[(&str, &str)]) -> AlterMirrorsRequest {
    request(MirrorOperation::Create, &[&[("source", source.to_string().as_str())], settings].concat())
}

fn for_topic(operation: MirrorOperation) -> AlterMirrorsRequest {
    AlterMirrorsRequest { topics: vec!["t".to_owned()], ..request(operation, &[]) }
}

fn forced(operation: MirrorOperation) -> AlterMirrorsRequest {
    AlterMirrorsRequest { force: true, ..request(operation, &[]) }
}
