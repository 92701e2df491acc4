//! Reads all that a cluster holds, once its clients have stopped.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use highwater_client::{Client, ConsumerRecord, Isolation, PartitionPosition, StartFrom};
use serde_json::Value;

use super::followers::{DEAD_LETTERS, GROUP, QUEUE};
use super::promises::{Arrival, header};
use super::sites::{DEADLINE, Site, objects};
use super::topics::Topic;

const POLL_RECORDS: usize = 10_000;
const POLL_WAIT: Duration = Duration::from_millis(200);

/// What a copy of a cluster must have beside the records.
#[derive(PartialEq, Debug)]
pub(super) struct State {
    group_offsets: BTreeMap<(String, i32), i64>,
    queue_starts: BTreeMap<(String, i32), Option<i64>>,
    schemas: Vec<Value>,
}

impl State {
    pub(super) async fn read(site: &Site, client: &Client) -> Self {
        let mut group_offsets = BTreeMap::new();
        for committed in client.admin().group_offsets(GROUP).await.expect("the group's offsets") {
            group_offsets.insert((committed.topic, committed.partition), committed.offset);
        }
        let mut queue_starts = BTreeMap::new();
        for progress in client.admin().share_group_offsets(QUEUE).await.expect("the queue's offsets") {
            queue_starts.insert((progress.topic, progress.partition), progress.start);
        }
        let mut list = site.user_command(&format!("schema list {}-value --json", Topic::Validated.name()));
        Self { group_offsets, queue_starts, schemas: objects(&mut list).expect("the schemas") }
    }
}

/// Returns the committed records of all topics of the test.
pub(super) async fn records(client: &Client) -> Vec<Arrival> {
    read(client, &Topic::ALL.map(Topic::name)).await.iter().map(Arrival::of).collect()
}

/// Returns the dead letters of the queue, each at the place of its original.
pub(super) async fn dead_letters(client: &Client) -> Vec<Arrival> {
    let mut arrivals = Vec::new();
    for letter in read(client, &[DEAD_LETTERS]).await {
        let topic = Topic::named(&header(&letter, "__dlq.errors.topic"));
        let partition = header(&letter, "__dlq.errors.partition").parse().expect("a number");
        let offset = header(&letter, "__dlq.errors.offset").parse().expect("a number");
        arrivals.push(Arrival::at(&letter, topic, partition, offset));
    }
    arrivals
}

async fn read(client: &Client, topics: &[&str]) -> Vec<ConsumerRecord> {
    let mut builder = client.consumer().start_from(StartFrom::Earliest).isolation(Isolation::ReadCommitted);
    let mut partitions = Vec::new();
    for topic in topics {
        builder = builder.topic(*topic);
        let count = client.admin().describe_topic(topic).await.expect("the topic exists").partitions.len();
        partitions.extend((0..count as i32).map(|partition| ((*topic).to_owned(), partition, StartFrom::Latest)));
    }
    let mut ends = client.admin().list_offsets(&partitions).await.expect("the ends of the partitions");
    let mut consumer = builder.build().await.expect("a consumer");

    let mut records = Vec::new();
    let mut deadline = Instant::now() + DEADLINE;
    while !ends.is_empty() {
        let polled = consumer.poll(POLL_RECORDS, POLL_WAIT).await.expect("a cluster without faults serves its records");
        if !polled.is_empty() {
            deadline = Instant::now() + DEADLINE;
        }
        records.extend(polled);
        let positions = consumer.positions();
        ends.retain(|end| !positions.contains(&PartitionPosition::new(&end.topic, end.partition, end.offset)));
        assert!(Instant::now() < deadline, "the consumer stays at {positions:?}, and has not reached {ends:?}");
    }
    records
}
