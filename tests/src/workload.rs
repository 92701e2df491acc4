//! Clients that write, read and commit during faults, and record all operations.
//!
//! Ours, librdkafka's and Apache Kafka's own write to the partitions of one topic, idempotently and with acks=all. One of ours reads
//! everything as it comes, a member of each library, alone in its group, reads and commits, and a watcher asks for ends and for what
//! is committed.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use futures_util::future::join_all;
use highwater_checker::history::{Action, Moment, Operation, Outcome, Read};
use highwater_checker::value::{Partition, Value};
use highwater_checker::verdict::Verdict;
use highwater_client::admin::NewTopic;
use highwater_client::group::{ListenerFuture, Rebalance, RebalanceListener};
use highwater_client::{
    Client, Commit, Consumer, ConsumerRecord, Delivery, OffsetAndMetadata, Producer, Record, StartFrom, TopicPartition,
};
use highwater_protocol::random::Random;
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

use crate::foreign::{self, Library, Pace};
use crate::recorder::Recorder;
use crate::size::{Size, scaled, size};

/// The topic of all clients.
pub const TOPIC: &str = "log";
/// Number of its partitions.
pub const PARTITIONS: u32 = 4;
/// The consumer groups: that of our client, then the others.
const GROUPS: [&str; 3] = ["readers", "librdkafka", "kafka"];

/// Client numbers in the history. Our producers have the first ones.
const PRODUCERS: u32 = 2;
const READER: u32 = 20;
const MEMBER: u32 = 21;
const LAST_READER: u32 = 29;
/// Clients of other projects: library, producer, group member, and the index of its group.
const FOREIGN: [(Library, u32, u32, u32); 2] = [(Library::Librdkafka, 10, 22, 1), (Library::Kafka, 11, 23, 2)];

/// How long our clients wait for an answer. A broker that is paused gives none, and it is the others whose time is measured.
const PATIENCE: Duration = Duration::from_secs(2);
/// Records in flight for each producer and partition.
const DEPTH: usize = 4;
/// How producers of other projects write in a long run, and in others.
const FOREIGN_FAST: Pace = Pace { in_flight: 40, linger_ms: 2 };
const FOREIGN_SLOW: Pace = Pace { in_flight: 8, linger_ms: 20 };
/// How often a producer of ours writes to a partition. A long run writes as fast as the cluster accepts it.
const PACE: Duration = Duration::from_millis(20);
const MOST_VALUE_BYTES: u64 = 2000;
/// Records of a poll, and how long it waits for the first one.
const POLL: usize = 1000;
const POLL_WAIT: Duration = Duration::from_millis(200);
/// Pause between requests of the watcher.
const WATCH_INTERVAL: Duration = Duration::from_millis(100);
/// How long the clients may take to start.
const BEGIN_DEADLINE: Duration = Duration::from_secs(30);
/// How long the clients may take to finish once the cluster is healthy.
const END_DEADLINE: Duration = Duration::from_secs(60);

/// Whose clients carry a load.
#[derive(Clone, Copy)]
pub enum Clients {
    /// Only those of our client crate.
    Ours,
    /// Also those of other projects, which `tests/interop/install` installs.
    All,
}

/// Running clients.
pub struct Workload {
    runtime: Runtime,
    shared: Arc<Shared>,
    tasks: Vec<JoinHandle<()>>,
    foreign: Vec<(foreign::Producer, foreign::Member)>,
}

/// The recorded operations and errors.
pub struct Recording {
    /// Operations of all clients.
    pub history: Vec<Operation>,
    /// Errors that retries of our client did not hide.
    pub errors: Vec<String>,
}

impl Recording {
    /// Returns the longest time between two acknowledgements to one producer in one partition, after a moment.
    pub fn longest_gap(&self, since: Moment) -> Gap {
        let mut acknowledged: BTreeMap<(u32, Partition), Vec<Moment>> = BTreeMap::new();
        for operation in &self.history {
            if let Action::Produce { value, outcome: Outcome::Acknowledged(_) } = operation.action {
                acknowledged.entry((value.client, value.partition)).or_default().push(operation.completed);
            }
        }
        let gaps = acknowledged.into_iter().flat_map(|((client, partition), mut moments)| {
            moments.sort_unstable();
            let gap = move |two: &[Moment]| Gap {
                length: Duration::from_nanos(two[1] - two[0]),
                begun: Duration::from_nanos(two[0].saturating_sub(since)),
                client,
                partition: partition.index,
            };
            moments.windows(2).filter(|two| two[1] > since).map(gap).collect::<Vec<Gap>>()
        });
        gaps.max_by_key(|gap| gap.length).expect("producers wrote")
    }
}

/// A time without acknowledgements to a producer in a partition.
#[derive(Debug)]
pub struct Gap {
    /// Its length.
    pub length: Duration,
    /// Its start, relative to the given moment.
    pub begun: Duration,
    /// The producer: 0 and 1 are ours, 10 is librdkafka, 11 is Apache Kafka.
    pub client: u32,
    /// The partition.
    pub partition: u32,
}

struct Shared {
    bootstrap: String,
    recorder: Recorder,
    is_stopping: AtomicBool,
}

impl Workload {
    /// Creates the topic and starts all clients. Returns once all of them work.
    pub fn start(bootstrap: &str) -> Self {
        Self::start_with(bootstrap, Clients::All)
    }

    /// Starts like [`Self::start`], with these clients.
    pub fn start_with(bootstrap: &str, clients: Clients) -> Self {
        let runtime = Runtime::new().expect("a runtime");
        let shared = Arc::new(Shared {
            bootstrap: bootstrap.to_owned(),
            recorder: Recorder::default(),
            is_stopping: AtomicBool::new(false),
        });
        runtime.block_on(shared.create_topic());
        let produce = |client| runtime.spawn(Arc::clone(&shared).produce(client));
        let mut tasks: Vec<JoinHandle<()>> = (0..PRODUCERS).map(produce).collect();
        tasks.push(runtime.spawn(Arc::clone(&shared).read()));
        tasks.push(runtime.spawn(Arc::clone(&shared).read_in_a_group()));
        tasks.push(runtime.spawn(Arc::clone(&shared).watch()));
        let pace = scaled(FOREIGN_SLOW, FOREIGN_FAST);
        let start_foreign = |(library, producer, member, group): (Library, u32, u32, u32)| {
            let group = (group, GROUPS[group as usize]);
            (
                foreign::Producer::start(library, bootstrap, TOPIC, PARTITIONS as usize, producer, pace),
                foreign::Member::start(library, bootstrap, TOPIC, member, group),
            )
        };
        let mut foreign = match clients {
            Clients::Ours => Vec::new(),
            Clients::All => Vec::from(FOREIGN.map(start_foreign)),
        };
        [READER, MEMBER].iter().for_each(|client| shared.recorder.reads(*client, BEGIN_DEADLINE));
        foreign.iter_mut().for_each(|(_, member)| member.wait_for_a_commit());
        Self { runtime, shared, tasks, foreign }
    }

    /// Returns the recorder, to wait for operations.
    pub fn recorder(&self) -> &Recorder {
        &self.shared.recorder
    }

    /// Stops the clients, reads the whole topic and checks the history. The cluster must be healthy.
    pub fn finish(self) -> Verdict {
        highwater_checker::check(&self.stop().history)
    }

    /// Stops the clients and reads the whole topic. The cluster must be healthy.
    pub fn stop(self) -> Recording {
        self.shared.is_stopping.store(true, Ordering::Relaxed);
        for (mut producer, member) in self.foreign {
            let written = producer.finish();
            assert!(!written.is_empty(), "a foreign producer has written");
            self.shared.recorder.add(written.iter().map(|record| producer.operation(record)));
            self.shared.recorder.add(member.finish());
        }
        self.runtime.block_on(async {
            let stopped = async {
                for task in self.tasks {
                    task.await.expect("no client panics");
                }
            };
            tokio::time::timeout(END_DEADLINE, stopped).await.expect("the clients come to their end in time");
            // A long run has millions of records.
            let reading_time = END_DEADLINE * crate::size::scaled(1, 20);
            tokio::time::timeout(reading_time, self.shared.read_to_the_end())
                .await
                .expect("all records are read in time");
        });
        let recorder = &self.shared.recorder;
        Recording { history: recorder.take(), errors: recorder.take_errors() }
    }
}

/// Returns the partitions of the topic.
pub fn partitions() -> Vec<Partition> {
    (0..PARTITIONS).map(|index| Partition { topic: 0, index }).collect()
}

impl Shared {
    async fn client(&self) -> Client {
        let client = Client::builder(&self.bootstrap).client_id("workload").request_timeout(PATIENCE);
        client.connect().await.expect("the cluster is there")
    }

    fn is_working(&self) -> bool {
        !self.is_stopping.load(Ordering::Relaxed)
    }

    async fn create_topic(&self) {
        let topic = NewTopic::new(TOPIC).partitions(PARTITIONS.cast_signed());
        self.client().await.admin().create_topic(topic, false).await.expect("creates");
    }

    /// Writes to all partitions independently.
    async fn produce(self: Arc<Self>, client: u32) {
        let producer = self.client().await.producer().build();
        join_all((0..PARTITIONS).map(|index| self.produce_to(&producer, client, index))).await;
        // Each delivery has reported its own result.
        drop(producer.close().await);
    }

    async fn produce_to(&self, producer: &Producer, client: u32, index: u32) {
        let partition = Partition { topic: 0, index };
        let mut random = Random(u64::from(client) << 32 | u64::from(index));
        let mut on_the_way = VecDeque::new();
        let (mut pace, is_paced) = (tokio::time::interval(PACE), size() < Size::Long);
        for sequence in 0.. {
            if is_paced {
                pace.tick().await;
            }
            if !self.is_working() {
                break;
            }
            let value = Value { run: 0, client, epoch: 0, sequence, partition };
            let length = usize::try_from(random.below(MOST_VALUE_BYTES)).expect("small");
            let record = Record::new(TOPIC).partition(index.cast_signed()).value(value.encode(length));
            let invoked = Recorder::now();
            match producer.enqueue(record).await {
                Ok(delivery) => on_the_way.push_back((value, invoked, delivery)),
                Err(error) => {
                    self.recorder.fail(&error);
                    self.recorder.record(invoked, Action::Produce { value, outcome: Outcome::Refused });
                }
            }
            if on_the_way.len() >= DEPTH
                && let Some(sent) = on_the_way.pop_front()
            {
                self.settle(sent).await;
            }
        }
        for sent in on_the_way {
            self.settle(sent).await;
        }
    }

    async fn settle(&self, (value, invoked, delivery): (Value, Moment, Delivery)) {
        let outcome = match delivery.await {
            Ok(meta) => Outcome::Acknowledged((meta.offset >= 0).then_some(meta.offset)),
            Err(error) => {
                self.recorder.fail(&error);
                if error.possibly_written() { Outcome::Unknown } else { Outcome::Refused }
            }
        };
        self.recorder.record(invoked, Action::Produce { value, outcome });
    }

    /// Reads records as they arrive.
    async fn read(self: Arc<Self>) {
        let mut consumer = self.reader().await;
        while self.is_working() {
            self.poll(&mut consumer, READER).await;
        }
    }

    async fn reader(&self) -> Consumer {
        let client = self.client().await;
        client.consumer().topic(TOPIC).start_from(StartFrom::Earliest).build().await.expect("a consumer")
    }

    /// Errors are the cluster's state, and the consumer goes on by itself.
    async fn poll(&self, consumer: &mut Consumer, client: u32) -> Vec<ConsumerRecord> {
        let invoked = Recorder::now();
        let records = self.recorder.checked(consumer.poll(POLL, POLL_WAIT).await).unwrap_or_default();
        let mut reads: BTreeMap<Partition, Vec<Read>> = BTreeMap::new();
        for record in &records {
            let read = Read::new(record.offset, record.value.as_deref().unwrap_or_default());
            reads.entry(partition(record.partition)).or_default().push(read);
        }
        for (partition, reads) in reads {
            self.recorder.record(invoked, Action::Poll { client, partition, reads });
        }
        records
    }

    /// Reads as the only member of a group, and commits what it has read.
    async fn read_in_a_group(self: Arc<Self>) {
        let moves = Moves::default();
        let consumer = self.client().await.consumer().topic(TOPIC).start_from(StartFrom::Earliest).group(GROUPS[0]);
        let consumer = consumer.commit(Commit::Manual).listener(moves.clone());
        let mut consumer = consumer.build().await.expect("a member");
        let mut known = 0;
        while self.is_working() {
            // A move during the poll may lie in front of its records or behind them: it counts for both polls.
            let before = moves.count();
            if before != known {
                self.seek();
            }
            let records = self.poll(&mut consumer, MEMBER).await;
            known = before;
            self.commit(&consumer, &records).await;
        }
        consumer.leave().await.expect("it leaves");
    }

    fn seek(&self) {
        for partition in partitions() {
            self.recorder.record(Recorder::now(), Action::Seek { client: MEMBER, partition });
        }
    }

    async fn commit(&self, consumer: &Consumer, records: &[ConsumerRecord]) {
        let place = |record: &ConsumerRecord| TopicPartition::new(TOPIC, record.partition);
        let due: BTreeMap<TopicPartition, OffsetAndMetadata> =
            records.iter().map(|record| (place(record), OffsetAndMetadata::after(record))).collect();
        if due.is_empty() {
            return;
        }
        let invoked = Recorder::now();
        // A refusal may be that of a repetition whose first attempt was taken.
        let done = self.recorder.checked(consumer.commit_offsets(due.clone()).await);
        let outcome = done.map_or(Outcome::Unknown, Outcome::Acknowledged);
        for (place, due) in due {
            let (partition, offset) = (partition(place.partition), due.offset);
            self.recorder.record(invoked, Action::Commit { group: 0, partition, offset, outcome });
        }
    }

    /// Asks repeatedly for end offsets and committed offsets.
    async fn watch(self: Arc<Self>) {
        let client = self.client().await;
        let mut interval = tokio::time::interval(WATCH_INTERVAL);
        while self.is_working() {
            interval.tick().await;
            self.list_ends(&client).await;
            for (group, name) in (0..).zip(GROUPS) {
                self.ask_committed(&client, group, name).await;
            }
        }
    }

    /// Returns an answer that the watcher got. An admin call gives up after seconds without a leader, as a busy host can cause them.
    /// The watcher asks again, so only an error that this cannot help is recorded.
    fn watched<T>(&self, answer: highwater_client::Result<T>) -> Option<T> {
        match answer {
            Err(error) if error.is_retriable() => None,
            other => self.recorder.checked(other),
        }
    }

    async fn ask_committed(&self, client: &Client, group: u32, name: &str) {
        let invoked = Recorder::now();
        // Without an answer there is nothing to check.
        let Some(committed) = self.watched(client.admin().group_offsets(name).await) else { return };
        for partition in partitions() {
            let found = committed.iter().find(|found| found.partition == partition.index.cast_signed());
            let offset = found.map(|found| found.offset);
            self.recorder.record(invoked, Action::Committed { group, partition, offset });
        }
    }

    /// Where the partitions end; nothing where the cluster does not say.
    async fn list_ends(&self, client: &Client) -> Vec<i64> {
        let wanted: Vec<(String, i32, StartFrom)> =
            (0..PARTITIONS).map(|index| (TOPIC.to_owned(), index.cast_signed(), StartFrom::Latest)).collect();
        let invoked = Recorder::now();
        let ends = self.watched(client.admin().list_offsets(&wanted).await).unwrap_or_default();
        for end in &ends {
            let (partition, offset) = (partition(end.partition), end.offset);
            self.recorder.record(invoked, Action::ListEnd { partition, offset });
        }
        ends.into_iter().map(|end| end.offset).collect()
    }

    /// Reads all partitions from their start to their end.
    async fn read_to_the_end(&self) {
        let client = self.client().await;
        let mut ends = Vec::new();
        while ends.is_empty() {
            ends = self.list_ends(&client).await;
        }
        let mut consumer = self.reader().await;
        let mut left: i64 = ends.iter().sum();
        while left > 0 {
            left -= i64::try_from(self.poll(&mut consumer, LAST_READER).await.len()).expect("a poll is short");
        }
    }
}

/// How often partitions came to the member.
#[derive(Clone, Default)]
struct Moves(Arc<AtomicU64>);

impl Moves {
    fn count(&self) -> u64 {
        self.0.load(Ordering::Acquire)
    }
}

impl RebalanceListener for Moves {
    fn assigned<'a>(&'a self, _: &'a Rebalance, _: &'a [TopicPartition]) -> ListenerFuture<'a> {
        self.0.fetch_add(1, Ordering::Release);
        Box::pin(std::future::ready(()))
    }
}

fn partition(index: i32) -> Partition {
    Partition { topic: 0, index: index.cast_unsigned() }
}
