//! A node under test, with everything that surrounds it in a broker.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use futures_util::FutureExt;
use highwater_core::controller;
use highwater_core::controller::image::Listener;
use highwater_core::controller::registration::Registration;
use highwater_core::data::{Acks, DataMachine, Reply as DataReply, Request};
use highwater_core::view::View;
use highwater_node::{
    Clock, DeferredAction, Fatal, FetchWaiter, Node, NodeError, NodeOptions, Outbox, Replica, ReplicaError, Reply,
    Urgency,
};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{Monotonic, Offset, Timestamp};
use highwater_protocol::message::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use highwater_protocol::message::delete_topics_request::DeleteTopicState;
use highwater_protocol::message::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use highwater_protocol::message::{CreateTopicsRequest, DeleteTopicsRequest, IncrementalAlterConfigsRequest};
use highwater_protocol::records::batch::{Batch, validate};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Record, records};
use highwater_storage::disk::Disk;
use highwater_storage::disk::sim::SimDisk;
use highwater_storage::journal::record::Boot;
use highwater_storage::reader::Isolation::ReadUncommitted;
use highwater_storage::store::Options;
use uuid::Uuid;

/// Wall-clock time at the start of a test.
pub(crate) const WALL: i64 = 1_700_000_000_000;

/// An outbox that stores everything.
#[derive(Default)]
pub(crate) struct Recorder {
    pub(crate) fires: Vec<DeferredAction>,
    pub(crate) woken: Vec<Arc<FetchWaiter>>,
    pub(crate) wants_flush: bool,
    pub(crate) image_changed: bool,
    pub(crate) wants_upkeep: bool,
    /// The node has an address for peers, so it reports its list of nodes.
    pub(crate) has_address: bool,
}

impl Outbox for Recorder {
    fn notify_flusher(&mut self, _: Urgency) {
        self.wants_flush = true;
    }

    fn run_later(&mut self, reply: DeferredAction) {
        self.fires.push(reply);
    }

    fn wake(&mut self, waiter: Arc<FetchWaiter>) {
        self.woken.push(waiter);
    }

    fn image_changed(&mut self) {
        self.image_changed = true;
    }

    fn notify_maintenance(&mut self) {
        self.wants_upkeep = true;
    }

    fn notify_reader(&mut self) {
        panic!("a single node has no follower to read for");
    }

    fn notify_peer(&mut self, node_id: i32) {
        panic!("a single node sends nothing, but has a frame for node {node_id}");
    }

    fn notify_requests(&mut self) {
        assert!(self.has_address, "a single node sends no requests");
    }
}

/// A node, its disk and its clock.
pub(crate) struct Bench {
    pub(crate) disk: SimDisk,
    pub(crate) node: Arc<Node>,
    pub(crate) clock: Clock,
    pub(crate) outbox: Recorder,
    pub(crate) floor_bytes: u64,
    seed: u64,
}

/// A batch to send.
pub(crate) struct Sent {
    pub(crate) key: Option<String>,
    pub(crate) value: String,
    pub(crate) records: usize,
    pub(crate) producer: Option<(i64, i16, i32)>,
    pub(crate) timestamp: Option<i64>,
    pub(crate) acks: Acks,
}

impl Sent {
    pub(crate) fn new(value: impl Into<String>) -> Self {
        Self { key: None, value: value.into(), records: 1, producer: None, timestamp: None, acks: Acks::All }
    }

    pub(crate) fn big(value: &str, bytes: usize) -> Self {
        Self::new(value.repeat(bytes / value.len()))
    }

    pub(crate) fn keyed(self, key: &str) -> Self {
        Self { key: Some(key.to_owned()), ..self }
    }

    pub(crate) fn numbered(self, id: i64, epoch: i16, sequence: i32) -> Self {
        Self { producer: Some((id, epoch, sequence)), ..self }
    }

    pub(crate) fn at(self, timestamp: i64) -> Self {
        Self { timestamp: Some(timestamp), ..self }
    }

    pub(crate) fn acks_one(self) -> Self {
        Self { acks: Acks::Leader, ..self }
    }

    pub(crate) fn request(&self, wall: Timestamp) -> Request {
        let mut builder = BatchBuilder::new(Compression::None);
        if let Some((id, epoch, sequence)) = self.producer {
            builder = builder.producer(id, epoch, sequence);
        }
        for _ in 0..self.records {
            builder.push(&Record::new(
                self.key.as_deref(),
                Some(self.value.as_str()),
                self.timestamp.unwrap_or(wall.0),
            ));
        }
        let batch = builder.build().expect("builds");
        let header = validate(&batch).expect("valid");
        Request::Produce {
            batch,
            header,
            acks: self.acks,
            bad_timestamps: Vec::new(),
            objection: None,
            has_dead_letters: false,
            transaction: None,
        }
    }
}

/// Bytes of sealed segments to verify per second.
const SCRUBBED: u64 = 1 << 20;

/// Returns the options of a single node.
pub(crate) fn options(disk: &SimDisk, floor_bytes: u64) -> NodeOptions {
    NodeOptions {
        node_id: 1,
        nodes: Default::default(),
        data_dir: "/data".into(),
        storage: Options {
            journal_file_bytes: 1 << 20,
            free_space_floor_bytes: floor_bytes,
            open_files: 64,
            index_bytes: 64 << 10,
            cached_segments: 2,
            parallelism: 2,
            ..Options::default()
        },
        boot: Some(Boot { id: disk.boot_count().to_be_bytes(), device: 1 }),
        least_peer_window_bytes: highwater_node::limits::LEAST_PEER_WINDOW_BYTES,
        scrub_bytes_per_second: SCRUBBED,
        scrub_pause_ms: highwater_node::limits::SCRUB_PAUSE_MS,
        memory_bytes: usize::MAX,
        majority_time: Arc::default(),
        lacks_consent_to_acls: false,
        static_config: Arc::default(),
        registration: Registration {
            listeners: vec![Listener { name: "PLAIN".to_owned(), host: "here".to_owned(), port: 9092 }],
            ..Registration::default()
        },
    }
}

impl Bench {
    /// Creates a node on an empty disk.
    pub(crate) fn new(seed: u64) -> Self {
        Self::open(SimDisk::new(), seed, start_clock(), 0).expect("a node starts on an empty disk")
    }

    pub(crate) fn open(disk: SimDisk, seed: u64, clock: Clock, floor_bytes: u64) -> Result<Self, NodeError> {
        let mut outbox = Recorder::default();
        let options = options(&disk, floor_bytes);
        let mut state = seed;
        let random = Box::new(move || {
            state = state.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(0x1405_7b7e_f767_814f);
            state ^ (state >> 31)
        });
        let node = Node::open(Arc::new(disk.clone()), options, clock, random, &mut outbox)?;
        let mut bench = Self { disk, node, clock, outbox, floor_bytes, seed };
        bench.settle();
        Ok(bench)
    }

    /// Ends the process and opens the given copy of its disk.
    pub(crate) fn reopened(self, disk: SimDisk) -> Self {
        self.try_reopened(disk).expect("a node reads its own files")
    }

    pub(crate) fn try_reopened(self, disk: SimDisk) -> Result<Self, NodeError> {
        let clock = Clock { now: Monotonic(0), ..self.clock };
        Self::open(disk, self.seed + 1, clock, self.floor_bytes)
    }

    pub(crate) fn after_kill(self) -> Self {
        let disk = self.disk.after_kill();
        self.reopened(disk)
    }

    pub(crate) fn after_power_cut(self, seed: u64) -> Self {
        let disk = self.disk.after_power_cut(seed);
        self.reopened(disk)
    }

    pub(crate) fn pass(&mut self, ms: u64) {
        self.clock.now = self.clock.now.after_ms(ms);
        self.clock.wall.0 += i64::try_from(ms).expect("a short time");
    }

    /// Runs the actions in the outbox, and applies a new image.
    pub(crate) fn finish_turn(&mut self) {
        for fire in std::mem::take(&mut self.outbox.fires) {
            fire();
        }
        for waiter in std::mem::take(&mut self.outbox.woken) {
            waiter.wake();
        }
        if std::mem::take(&mut self.outbox.image_changed) {
            self.node.reconcile(self.clock, &mut self.outbox).expect("reconciles");
            self.finish_turn();
        }
    }

    /// Runs one flush.
    pub(crate) fn flush(&mut self) -> bool {
        let done = self.try_flush().expect("flushes");
        self.finish_turn();
        done
    }

    pub(crate) fn try_flush(&mut self) -> Result<bool, Fatal> {
        self.outbox.wants_flush = false;
        Ok(self.node.flush(&mut self.outbox)?.is_some())
    }

    /// Runs everything that can happen without time passing.
    pub(crate) fn settle(&mut self) {
        self.finish_turn();
        self.node.tick(self.clock, &mut self.outbox);
        while self.flush() {
            self.node.tick(self.clock, &mut self.outbox);
        }
        assert!(!self.outbox.wants_flush, "the flusher is notified only if something waits");
    }

    /// Runs background work and everything that follows from it.
    pub(crate) fn upkeep(&mut self) {
        self.settle();
        self.node.maintain(&mut self.outbox).expect("upkeep");
        self.settle();
    }

    /// Lets a second pass and scrubs. Returns the number of good bytes.
    pub(crate) fn scrub(&mut self) -> u64 {
        self.pass(1000);
        let good = self.node.scrub(self.clock.now, &mut self.outbox);
        self.settle();
        good
    }

    pub(crate) fn retain(&mut self) {
        self.node.apply_retention(self.clock, &mut self.outbox).expect("retains");
        self.upkeep();
        self.node.trim().expect("trims");
    }

    /// Creates a topic with one partition.
    pub(crate) fn topic(&mut self, name: &str, settings: &[(&str, &str)]) -> Uuid {
        let config = |(name, value): &(&str, &str)| CreatableTopicConfig {
            name: (*name).to_owned(),
            value: Some((*value).to_owned()),
        };
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: name.to_owned(),
                num_partitions: 1,
                replication_factor: 1,
                configs: settings.iter().map(config).collect(),
                ..CreatableTopic::default()
            }],
            ..CreateTopicsRequest::default()
        };
        let ids = vec![self.node.random_id()];
        let fixed = Arc::clone(self.node.static_config());
        let reply = self.control(controller::Request::CreateTopics { request, ids, fixed });
        let controller::Reply::CreateTopics(response) = reply else { panic!("response to another request") };
        assert_eq!(response.topics[0].error_code, 0, "{:?}", response.topics[0].error_message);
        let id = response.topics[0].topic_id;
        assert!(self.node.data(id, 0).is_some_and(|replica| replica.serving().is_some()), "{name} is served");
        id
    }

    pub(crate) fn alter(&mut self, topic: &str, name: &str, value: &str) {
        let request = IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type: 2,
                resource_name: topic.to_owned(),
                configs: vec![AlterableConfig {
                    name: name.to_owned(),
                    config_operation: 0,
                    value: Some(value.to_owned()),
                }],
            }],
            validate_only: false,
        };
        let reply = self.control(controller::Request::IncrementalAlterConfigs(request, Arc::default()));
        let controller::Reply::IncrementalAlterConfigs(response) = reply else { panic!("response to another request") };
        assert_eq!(response.responses[0].error_code, 0, "{:?}", response.responses[0].error_message);
    }

    pub(crate) fn delete(&mut self, id: Uuid) {
        let topics = vec![DeleteTopicState { name: None, topic_id: id }];
        let request = DeleteTopicsRequest { topics, ..DeleteTopicsRequest::default() };
        let reply = self.control(controller::Request::DeleteTopics(request));
        let controller::Reply::DeleteTopics(response) = reply else { panic!("response to another request") };
        assert_eq!(response.responses[0].error_code, 0);
    }

    pub(crate) fn control(&mut self, request: controller::Request) -> controller::Reply {
        let mut reply = self.node.controller().submit(request, self.clock, &mut self.outbox);
        self.settle();
        answer(&mut reply).expect("there is a reply").expect("the controller is online")
    }

    pub(crate) fn replica(&self, topic: Uuid) -> Arc<Replica<DataMachine>> {
        self.node.data(topic, 0).expect("the partition is here")
    }

    pub(crate) fn submit(&mut self, topic: Uuid, request: Request) -> Reply<DataReply> {
        self.replica(topic).submit(request, self.clock, &mut self.outbox)
    }

    /// Submits a batch. No reply is sent before the actions in the outbox run.
    pub(crate) fn send(&mut self, topic: Uuid, sent: &Sent) -> Reply<DataReply> {
        let request = sent.request(self.clock.wall);
        self.submit(topic, request)
    }

    /// Submits a batch, runs everything that follows, and returns the offset.
    pub(crate) fn produce(&mut self, topic: Uuid, sent: &Sent) -> i64 {
        let mut reply = self.send(topic, sent);
        self.settle();
        appended(&mut reply)
    }

    pub(crate) fn refused(&mut self, topic: Uuid, sent: &Sent) -> ReplicaError {
        let mut reply = self.send(topic, sent);
        self.settle();
        answer(&mut reply).expect("an answer").expect_err("a rejection")
    }

    pub(crate) fn delete_records(&mut self, topic: Uuid, before: i64) -> i64 {
        let high_watermark = self.view(topic).high_watermark;
        let mut reply = self.submit(topic, Request::DeleteRecords { before: Offset(before), high_watermark });
        self.settle();
        match answer(&mut reply) {
            Some(Ok(DataReply::LogStart(offset))) => offset.0,
            other => panic!("unexpected reply to DeleteRecords: {other:?}"),
        }
    }

    pub(crate) fn view(&self, topic: Uuid) -> View {
        self.replica(topic).serving().expect("it serves").view
    }

    pub(crate) fn epoch(&self, topic: Uuid) -> i32 {
        self.replica(topic).serving().expect("it serves").epoch.0
    }

    /// Reads a partition from the log start, as a consumer does: offset, leader epoch, value.
    pub(crate) fn read(&self, topic: Uuid) -> Vec<(i64, i32, String)> {
        let view = self.view(topic);
        let replica = self.replica(topic);
        let mut seen = Vec::new();
        let mut at = view.log_start;
        while let Some(slice) =
            replica.reader().read(at, view.high_watermark, 1 << 20, true, ReadUncommitted).expect("reads")
        {
            for batch in Batch::all(slice.read_verified().expect("undamaged bytes")).expect("whole batches") {
                assert!(at.0 >= batch.header.base_offset && at < batch.header.next_offset(), "the requested batch");
                for record in records(&batch, usize::MAX).expect("opens") {
                    let record = record.expect("decodes");
                    let offset = record.offset;
                    if offset >= view.log_start.0 {
                        let value = String::from_utf8_lossy(&record.value.expect("a value")).into_owned();
                        seen.push((offset, batch.header.leader_epoch, value));
                    }
                }
                at = batch.header.next_offset();
            }
        }
        assert_eq!(at.max(view.log_start), view.high_watermark, "everything committed can be read");
        seen
    }

    pub(crate) fn values(&self, topic: Uuid) -> Vec<String> {
        self.read(topic).into_iter().map(|(_, _, value)| value).collect()
    }

    /// The names and lengths of a topic's segment files.
    pub(crate) fn files(&self, topic: Uuid) -> BTreeMap<String, u64> {
        let folder = format!("/data/logs/{topic}-0");
        let entries = self.disk.list(Path::new(&folder)).expect("the folder exists");
        let lengths = entries.into_iter().filter(|entry| entry.name.ends_with(".log")).map(|entry| {
            let path = Path::new(&folder).join(&entry.name);
            let file = self.disk.open(&path, highwater_storage::disk::OpenMode::Read).expect("opens");
            (entry.name, file.length().expect("measures"))
        });
        lengths.collect()
    }

    /// The total size of all files.
    pub(crate) fn used_bytes(&self) -> u64 {
        let total = 1 << 40;
        self.disk.set_capacity(total);
        total - self.disk.space(Path::new("/data")).expect("measures").free
    }
}

pub(crate) fn start_clock() -> Clock {
    Clock { now: Monotonic(0), wall: Timestamp(WALL), skew_ms: 0, dispute_ms: 0 }
}

/// Returns the reply if there is one.
pub(crate) fn answer<R>(reply: &mut Reply<R>) -> Option<Result<R, ReplicaError>> {
    reply.now_or_never()
}

pub(crate) fn appended(reply: &mut Reply<DataReply>) -> i64 {
    match answer(reply) {
        Some(Ok(DataReply::Appended { base_offset, .. })) => base_offset.0,
        other => panic!("unexpected reply to a produce: {other:?}"),
    }
}

pub(crate) fn code(reply: &mut Reply<DataReply>) -> ErrorCode {
    match answer(reply) {
        Some(Ok(DataReply::Rejected { code, .. })) => code,
        other => panic!("unexpected reply to a produce: {other:?}"),
    }
}
