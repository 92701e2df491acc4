//! The ways out that get records as they come: a consumer group, a queue and a subscription.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_client::group::{ListenerFuture, Rebalance, RebalanceListener};
use highwater_client::{
    Client, Commit, Consumer, ConsumerBuilder, GroupProtocol, Isolation, OffsetAndMetadata, ShareConsumer,
    ShareConsumerBuilder, StartFrom, TopicPartition,
};
use highwater_protocol::random::Random;
use highwater_tests::endpoint::{Endpoint, Reply};
use highwater_tests::wait;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::runtime::Runtime;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::ledger::{Content, ID_HEADER, Id};
use super::promises::Arrival;
use super::sites::DEADLINE;
use super::topics::Topic;

pub(super) const GROUP: &str = "readers";
pub(super) const QUEUE: &str = "workers";
pub(super) const DEAD_LETTERS: &str = "dlq.workers";

const POLL_RECORDS: usize = 500;
const POLL_WAIT: Duration = Duration::from_millis(200);
/// The endpoint fails one of so many requests.
const REQUESTS_PER_FAILURE: u64 = 50;

/// Whether the worker rejects a record, which makes it a dead letter. These topics keep all their records.
pub(super) fn is_rejected(id: Id, topic: Topic) -> bool {
    matches!(topic, Topic::Transactional | Topic::Validated) && id.is_multiple_of(20)
}

/// What one follower has got.
#[derive(Default)]
pub(super) struct Inbox {
    pub(super) arrivals: Vec<Arrival>,
    pub(super) ids: BTreeSet<Id>,
    /// The records whose commit or acknowledgement the cluster has confirmed, with their offsets.
    confirmed: BTreeSet<(Id, i64)>,
}

impl Inbox {
    fn add(&mut self, follower: &str, arrival: Arrival) {
        let is_confirmed = self.confirmed.contains(&(arrival.id, arrival.offset));
        assert!(!is_confirmed, "{follower} got a record again that was confirmed as done: {arrival:?}");
        self.ids.insert(arrival.id);
        self.arrivals.push(arrival);
    }
}

/// A client that follows all topics, until it is stopped.
pub(super) struct Follower {
    pub(super) inbox: Arc<Mutex<Inbox>>,
    running: Option<(watch::Sender<bool>, JoinHandle<()>)>,
    kind: Kind,
    starts: usize,
}

#[derive(Clone, Copy)]
pub(super) enum Kind {
    GroupMember,
    QueueWorker,
}

impl Follower {
    pub(super) fn new(kind: Kind) -> Self {
        Self { inbox: Arc::default(), running: None, kind, starts: 0 }
    }

    /// Starts a new client, which continues where the cluster says. Members of the group take turns with the two protocols.
    pub(super) fn start(&mut self, runtime: &Runtime, client: &Client) {
        let (stop, is_stopping) = watch::channel(false);
        let inbox = Arc::clone(&self.inbox);
        let protocol = [GroupProtocol::Consumer, GroupProtocol::Classic][self.starts % 2];
        self.starts += 1;
        let task = match self.kind {
            Kind::GroupMember => {
                let revocations = Revocations::default();
                let builder = group_member(client, protocol).listener(revocations.clone());
                let consumer = connect(runtime, || builder.clone().build());
                runtime.spawn(read_in_group(consumer, revocations, inbox, is_stopping))
            }
            Kind::QueueWorker => {
                let worker = connect(runtime, || queue_worker(client).build());
                runtime.spawn(work_on_queue(worker, inbox, is_stopping))
            }
        };
        self.running = Some((stop, task));
    }

    pub(super) fn stop(&mut self, runtime: &Runtime) {
        let (stop, task) = self.running.take().expect("it runs");
        stop.send_replace(true);
        runtime.block_on(task).expect("the follower has not failed");
    }

    pub(super) fn has_failed(&self) -> bool {
        self.running.as_ref().is_some_and(|(_, task)| task.is_finished())
    }
}

/// Waits until a client is built. Unlike one that runs, it could not get through the next fault.
fn connect<T, F: Future<Output = highwater_client::Result<T>>>(runtime: &Runtime, build: impl Fn() -> F) -> T {
    wait::until_ok("a follower starts", DEADLINE, || runtime.block_on(build()).map_err(|error| error.to_string()))
}

fn group_member(client: &Client, protocol: GroupProtocol) -> ConsumerBuilder {
    let mut builder = client.consumer().group(GROUP).protocol(protocol).commit(Commit::Manual);
    builder = builder.set("metadata.max.age.ms", "1000").expect("a known property");
    builder = builder.start_from(StartFrom::Earliest).isolation(Isolation::ReadCommitted);
    for topic in Topic::ALL {
        builder = builder.topic(topic.name());
    }
    builder
}

async fn read_in_group(
    mut consumer: Consumer,
    revocations: Revocations,
    inbox: Arc<Mutex<Inbox>>,
    is_stopping: watch::Receiver<bool>,
) {
    while !*is_stopping.borrow() {
        let revocations_before = revocations.count();
        // A consumer reports a trim or a new topic as an error, and continues.
        let records = consumer.poll(POLL_RECORDS, POLL_WAIT).await.unwrap_or_else(|error| {
            assert!(!consumer.is_ended(), "the group's member has ended: {error}");
            println!("the group's member continues after: {error}");
            Vec::new()
        });
        let mut offsets = BTreeMap::new();
        let mut done = Vec::new();
        for record in &records {
            let arrival = Arrival::of(record);
            done.push((arrival.id, arrival.offset));
            inbox.lock().add("the group", arrival);
            offsets.insert(TopicPartition::new(&*record.topic, record.partition), OffsetAndMetadata::after(record));
        }
        let is_committed = !offsets.is_empty() && consumer.commit_offsets(offsets).await.is_ok();
        // A rebalance between the poll and the commit continues at the older offsets.
        if is_committed && revocations.count() == revocations_before {
            inbox.lock().confirmed.extend(done);
        }
    }
    consumer.leave().await.expect("the member leaves");
}

/// Counts how often the member had its partitions revoked, or has lost them.
#[derive(Clone, Default)]
struct Revocations(Arc<AtomicU64>);

impl Revocations {
    fn count(&self) -> u64 {
        self.0.load(Ordering::SeqCst)
    }
}

impl RebalanceListener for Revocations {
    fn revoked<'a>(&'a self, _: &'a Rebalance, partitions: &'a [TopicPartition]) -> ListenerFuture<'a> {
        self.lost(partitions)
    }

    fn lost<'a>(&'a self, _: &'a [TopicPartition]) -> ListenerFuture<'a> {
        self.0.fetch_add(1, Ordering::SeqCst);
        Box::pin(std::future::ready(()))
    }
}

fn queue_worker(client: &Client) -> ShareConsumerBuilder {
    let mut builder = client.share_consumer(QUEUE);
    for topic in Topic::ALL {
        builder = builder.topic(topic.name());
    }
    builder
}

async fn work_on_queue(mut worker: ShareConsumer, inbox: Arc<Mutex<Inbox>>, is_stopping: watch::Receiver<bool>) {
    while !*is_stopping.borrow() {
        let deliveries = worker.poll(POLL_RECORDS, POLL_WAIT).await.unwrap_or_else(|error| {
            assert!(!worker.is_ended(), "the queue's worker has ended: {error}");
            println!("the queue's worker continues after: {error}");
            Vec::new()
        });
        let mut done: BTreeMap<TopicPartition, Vec<(Id, i64)>> = BTreeMap::new();
        for delivery in &deliveries {
            let arrival = Arrival::of(&delivery.record);
            if is_rejected(arrival.id, arrival.content.topic) {
                worker.reject(delivery);
            } else {
                worker.accept(delivery);
            }
            let partition = TopicPartition::new(&*delivery.record.topic, delivery.record.partition);
            done.entry(partition).or_default().push((arrival.id, arrival.offset));
            inbox.lock().add("the queue", arrival);
        }
        for (partition, result) in worker.commit().await {
            if result.is_ok() {
                inbox.lock().confirmed.extend(done.remove(&partition).unwrap_or_default());
            }
        }
    }
    worker.close().await.expect("the worker leaves");
}

/// The endpoint of the subscription.
pub(super) struct Subscriber {
    pub(super) endpoint: Endpoint,
    pub(super) inbox: Inbox,
}

impl Subscriber {
    pub(super) fn start(mut random: Random) -> Self {
        let endpoint = Endpoint::start(move |_| {
            let fails = random.below(REQUESTS_PER_FAILURE) == 0;
            Reply::Status(if fails { 500 } else { 200 })
        });
        Self { endpoint, inbox: Inbox::default() }
    }

    /// Moves the records of accepted requests into the inbox.
    pub(super) fn collect(&mut self) {
        for call in self.endpoint.take_calls().iter().filter(|call| call.status == 200) {
            for record in call.records() {
                self.inbox.add("the subscription", pushed(&record));
            }
        }
    }
}

fn pushed(record: &Value) -> Arrival {
    let field = |name: &str| record[name].as_str().unwrap_or_else(|| panic!("{name} is missing in {record}"));
    let topic = Topic::named(field("topic"));
    let value = match (record["value_text"].as_str(), record["value_base64"].as_str()) {
        (Some(text), _) => Some(text.as_bytes().to_vec()),
        (None, Some(encoded)) => Some(STANDARD.decode(encoded).expect("base64")),
        (None, None) => None,
    };
    let content = Content {
        topic,
        partition: record["partition"].as_i64().expect("a partition") as i32,
        key: field("key").to_owned(),
        text: value.map(|value| topic.text_of(&value)),
    };

    assert_eq!(record["headers"][0][0], ID_HEADER, "{record}");
    let id = record["headers"][0][1].as_str().and_then(|id| id.parse().ok()).expect("an id");
    Arrival { id, content, offset: field("offset").parse().expect("an offset") }
}
