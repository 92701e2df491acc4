//! The simulated world: the cluster, its clients and its faults, one event after the other.

mod backup_checks;
mod bucket;
mod clients;
mod faults;
mod hardware;
mod held;
mod liveness;
mod lost_disk;
mod nodes;
mod old_directory;
mod operator;
mod page_cache;
mod polls;
mod queue_script;
mod queues;
mod reads;
mod recovery;
mod registry;
mod rot;
mod schedule;
mod script;
mod security;
mod settle;
mod slowness;
mod tiering;
mod tiering_checks;
mod tiering_script;
mod transactions;
mod wires;
mod workers;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_core::controller;
use highwater_core::controller::image::Image;
use highwater_core::controller::security::credentials::{Credential, ScramMechanism};
use highwater_node::bucket::BucketError;
use highwater_node::{Clock, FlushedReplicas, Lane, Node, Reply};
use highwater_protocol::ids::{Offset, PartitionId};
use uuid::Uuid;

pub use self::hardware::DiskSpeed;
pub use self::held::{Held, MOMENT_MS, Traffic};
pub use self::polls::Meanwhile;
pub use self::queues::{Settling, queue_of};
pub use self::tiering::UNTIERED;
use crate::administrator::Administrator;
use crate::bucket::{Answer, Responder};
use crate::chance::Chance;
use crate::client::Producer;
use crate::committer::Committer;
use crate::history::{Counts, History};
use crate::host::{Effects, Host};
use crate::ledger::{Ledger, Violation};
use crate::lister::Lister;
use crate::nemesis::{Fault, Nemesis};
use crate::network::Network;
use crate::queue_history::{QueueCounts, QueueHistory};
use crate::registrar::Registrar;
use crate::tiering_plan::{BucketCounts, TieringPlan};
use crate::transactor::Transactor;
use crate::virtual_time::pass_to;
use crate::watch::{RaftPromise, Watch};

/// One second in µs.
pub const SECOND: u64 = 1_000_000;
/// Time between two ticks of a node.
const TICK_US: u64 = 50_000;
/// Time between two rounds of background work.
const UPKEEP_US: u64 = 500_000;
/// Time between two runs of retention.
const RETENTION_US: u64 = 5 * SECOND;
/// How often the journal erases its old entries.
const ERASURE_US: u64 = 60 * SECOND;
/// Replicas per partition, if there are enough nodes.
const COPIES: usize = 3;
/// One in this many seeds has a topic with `flush.mode=os`.
const PAGE_CACHE_EVERY: u64 = 4;
/// Time between two comparisons of what nodes show as committed.
const LOOK_US: u64 = SECOND;

/// A client's request, as a function on the node.
type Visit = Box<dyn FnOnce(&Arc<Node>, Clock, &mut Effects)>;

enum Event {
    Start(usize),
    /// An event of one process. It never reaches the next process on the same host.
    Of(usize, u64, ProcessEvent),
    /// A node's request to another node.
    Request {
        to: usize,
        from: usize,
        from_life: u64,
        id: u64,
        request: Bytes,
    },
    /// Clients handle responses and send new requests.
    Clients,
    /// The producer of transactions with this number takes a step.
    Transact(usize),
    /// The nodes' committed records are compared.
    Look,
    /// The operator looks after the cluster.
    Operate,
    Fault,
    Heal,
    /// Slow disks and half broken links recover.
    EndSlowness,
    /// An operator brings back an earlier directory, or tries this many more times.
    Restore(u32),
    /// A request reaches the bucket.
    Bucket(bucket::BucketRequest),
    /// A fault of the bucket begins or ends.
    BucketFault,
}

/// An event of a process.
enum ProcessEvent {
    Tick,
    Upkeep,
    Retain,
    Flush,
    /// The disk is read for followers that lag.
    Read,
    Deliver(highwater_node::ColdEntries),
    /// Replicas take their steps some time after their flush.
    Step(FlushedReplicas),
    /// A frame from another node.
    Frame {
        from: i32,
        lane: Lane,
        frame: Bytes,
        said: Option<RaftPromise>,
        /// The bytes that have not come as earlier packets.
        last_bytes: usize,
    },
    /// A part of a frame on a narrow link.
    Packet {
        from: i32,
        lane: Lane,
    },
    /// The response to a request; `None` if the other node could not be reached.
    Response {
        id: u64,
        response: Option<Bytes>,
    },
    /// Another node's process ended.
    Lost(i32),
    Client(Visit),
    /// The node is stopping, and checks this many more times whether it still leads something.
    HandOver(u32),
    /// The jobs of the bucket and local retention run, as they do each second.
    Tiering,
    /// The jobs run because one was woken.
    TieringWoken,
    BucketAnswer(Responder, Result<Answer, BucketError>),
}

/// The simulated world.
pub struct World {
    now_us: u64,
    /// Number of planned events. Events of the same time happen in this order.
    order: u64,
    events: BTreeMap<(u64, u64), Event>,
    chance: Chance,
    hosts: Vec<Host>,
    nodes: Vec<i32>,
    network: Network,
    nemesis: Nemesis,
    is_disturbed: bool,
    /// An operator looks after the cluster.
    is_operated: bool,
    /// Clients send no new requests.
    is_quiet: bool,
    /// A schedule sends all requests.
    is_scheduled: bool,
    /// The messages that it holds back.
    held: Vec<(Traffic, Vec<Event>)>,
    /// The image with which the clients began.
    first_image: Arc<Image>,
    topics: Vec<Uuid>,
    /// `min.insync.replicas` of the last topic.
    in_sync: usize,
    creating: Option<(Reply<controller::Reply>, u64)>,
    producers: Vec<Producer>,
    committers: Vec<Committer>,
    listers: Vec<Lister>,
    administrator: Administrator,
    registrar: Registrar,
    /// The credentials of the user that every node wants to create, once there are some.
    first_password: Option<BTreeMap<ScramMechanism, Credential>>,
    transactors: Vec<Transactor>,
    /// Number of requests about transactions, for unique producer ids.
    last_transactional_id: i64,
    /// Number of the last connection to a coordinator, or of the last holder of locks.
    connections: u64,
    /// Where consumers of committed records are.
    committed_readers: BTreeMap<PartitionId, Offset>,
    history: History,
    workers: workers::Workers,
    /// The groups of the random workers keep the order of keys, and the records of the first topic have few keys.
    has_ordered_queues: bool,
    queue_history: QueueHistory,
    /// The latest time that the wall clock of a node has shown.
    latest_wall: i64,
    readers: BTreeMap<PartitionId, Offset>,
    ledger: Ledger,
    watch: Watch,
    /// The partitions with a healthy majority.
    liveness: BTreeMap<PartitionId, liveness::Liveness>,
    /// Replicas with a flipped bit, by host and Raft id.
    rotten: BTreeMap<PartitionId, (usize, u64)>,
    /// All replicas that ever had a flipped bit.
    rotted: BTreeSet<(usize, PartitionId)>,
    /// A host with a lost disk and the id of the lost directory, until the cluster has replaced it.
    lost_disk: Option<(usize, Uuid)>,
    /// A host that gets an earlier directory back, until it serves again.
    old_directory: Option<old_directory::OldDirectory>,
    /// Index of the newest image by which the operator has looked after nodes.
    seen_image_index: u64,
    /// The first topic has `flush.mode=os`.
    has_page_cache: bool,
    /// That topic, once it exists.
    in_page_cache: Option<Uuid>,
    /// What power failures took from its partitions.
    forgotten: BTreeMap<PartitionId, page_cache::Forgotten>,
    /// The highest producer id in use.
    last_producer: i64,
    /// Number of segment transfers.
    transfers: u64,
    /// The longest flush of a disk with a given speed.
    longest_flush_us: u64,
    /// The cluster's id, once it has topics.
    cluster_id: Uuid,
    /// `None` without a bucket.
    tiering_plan: Option<TieringPlan>,
    bucket: bucket::BucketServer,
    bucket_watch: tiering_checks::BucketWatch,
    bucket_counts: BucketCounts,
    switches: tiering::Switches,
    /// A violation found where it could not be returned.
    violation: Option<Violation>,
    trace: u64,
}

/// The result of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// Simulated seconds.
    pub virtual_seconds: u64,
    /// Number of acknowledged records.
    pub acknowledged: u64,
    /// Number of records read.
    pub seen: u64,
    /// Number of segment transfers.
    pub transfers: u64,
    /// Numbers of transactions.
    pub transactions: Counts,
    /// Numbers of records in queues.
    pub queues: QueueCounts,
    /// Number of schema ids.
    pub schemas: u64,
    /// Numbers of objects in the bucket, and of reads from it.
    pub bucket: BucketCounts,
    /// Faults by kind.
    pub faults: BTreeMap<Fault, u64>,
    /// The kinds that this seed and this number of nodes allow.
    pub possible_faults: Vec<Fault>,
    /// A hash of all events. The same seed gives the same hash.
    pub trace: u64,
    /// The first violation, if there was one.
    pub violation: Option<Violation>,
}

impl World {
    /// Creates a cluster of stopped nodes.
    pub fn new(seed: u64, nodes: i32) -> Self {
        let mut chance = Chance::new(seed);
        let nodes: Vec<i32> = (1..=nodes).collect();
        let mut nemesis = Nemesis::new(&mut chance);
        let has_page_cache = seed.is_multiple_of(PAGE_CACHE_EVERY);
        if has_page_cache {
            // After a disk error nobody knows what such a replica still has: a page may have been written or not.
            nemesis.leave_out(&[Fault::FailedSync, Fault::LostWriteBack]);
            // An earlier directory may have records that most replicas have lost since, and then waits for an operator's choice.
            nemesis.leave_out(&[Fault::OldCopy, Fault::EmptyDirectory]);
        }
        let mut world = Self {
            now_us: 0,
            order: 0,
            events: BTreeMap::new(),
            chance,
            hosts: nodes.iter().map(|node_id| Host::new(*node_id)).collect(),
            nodes,
            network: Network::default(),
            nemesis,
            is_disturbed: true,
            is_operated: true,
            is_quiet: false,
            is_scheduled: false,
            held: Vec::new(),
            first_image: Arc::default(),
            topics: Vec::new(),
            in_sync: 1,
            creating: None,
            producers: Vec::new(),
            committers: Vec::new(),
            listers: Vec::new(),
            administrator: Administrator::default(),
            registrar: Registrar::default(),
            first_password: None,
            transactors: Vec::new(),
            last_transactional_id: 0,
            connections: 0,
            committed_readers: BTreeMap::new(),
            history: History::default(),
            workers: workers::Workers::default(),
            has_ordered_queues: false,
            queue_history: QueueHistory::default(),
            latest_wall: 0,
            readers: BTreeMap::new(),
            ledger: Ledger::default(),
            watch: Watch::default(),
            liveness: BTreeMap::new(),
            rotten: BTreeMap::new(),
            rotted: BTreeSet::new(),
            lost_disk: None,
            old_directory: None,
            seen_image_index: 0,
            has_page_cache,
            in_page_cache: None,
            forgotten: BTreeMap::new(),
            last_producer: 0,
            transfers: 0,
            longest_flush_us: 0,
            cluster_id: Uuid::nil(),
            tiering_plan: None,
            bucket: bucket::BucketServer::new(seed),
            bucket_watch: tiering_checks::BucketWatch::default(),
            bucket_counts: BucketCounts::default(),
            switches: tiering::Switches::default(),
            violation: None,
            trace: seed,
        };
        for host in 0..world.hosts.len() {
            let at = world.chance.below(SECOND);
            world.at(at, Event::Start(host));
        }
        world.at(SECOND, Event::Clients);
        world.at(LOOK_US, Event::Look);
        world.at(5 * SECOND, Event::Fault);
        world.at(5 * SECOND, Event::Operate);
        world
    }

    /// Runs for this long, then repairs the cluster and checks that it has everything that it acknowledged.
    pub fn run(mut self, seconds: u64) -> Report {
        let violation = self.pass(seconds * SECOND).and_then(|()| self.settle()).err();
        Report {
            virtual_seconds: self.now_us / SECOND,
            acknowledged: self.ledger.acknowledged,
            seen: self.ledger.seen,
            transfers: self.transfers,
            transactions: self.history.counts(),
            queues: self.queue_history.counts,
            schemas: self.registrar.ids(),
            bucket: self.bucket_counts,
            possible_faults: self
                .nemesis
                .menu()
                .filter(|fault| *fault != Fault::Remove || self.nodes.len() > COPIES)
                .collect(),
            faults: self.nemesis.counts,
            trace: self.trace,
            violation,
        }
    }

    fn at(&mut self, after_us: u64, event: Event) {
        self.order += 1;
        self.events.insert((self.now_us + after_us, self.order), event);
    }

    /// Plans an event for the process that runs on a host now.
    fn inside(&mut self, after_us: u64, host: usize, inside: ProcessEvent) {
        let life = self.hosts[host].lives;
        self.at(after_us, Event::Of(host, life, inside));
    }

    fn pass(&mut self, until_us: u64) -> Result<(), Violation> {
        while let Some(entry) = self.events.first_entry() {
            if entry.key().0 > until_us {
                break;
            }
            let ((at, order), event) = entry.remove_entry();
            self.now_us = at;
            pass_to(at);
            self.trace(at ^ order.rotate_left(32));
            if let Some(event) = self.unless_held(event) {
                self.happen(event)?;
            }
        }
        self.now_us = until_us;
        Ok(())
    }

    fn trace(&mut self, word: u64) {
        self.trace = (self.trace ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(23);
    }

    fn happen(&mut self, event: Event) -> Result<(), Violation> {
        match event {
            Event::Start(host) => self.start(host),
            Event::Of(host, life, inside) => {
                let found = &self.hosts[host];
                if found.lives != life || !found.is_up() {
                    return Ok(());
                }
                if found.paused_until_us > self.now_us {
                    // After the pause, the process continues as if nothing had happened.
                    let wait = found.paused_until_us - self.now_us;
                    self.at(wait, Event::Of(host, life, inside));
                    return Ok(());
                }
                self.take_in(host, inside)
            }
            Event::Request { to, from, from_life, id, request } => {
                let wait = self.hosts[to].paused_until_us.saturating_sub(self.now_us);
                if wait > 0 {
                    self.at(wait, Event::Request { to, from, from_life, id, request });
                } else {
                    self.answer(to, from, from_life, id, &request);
                }
                Ok(())
            }
            Event::Clients => self.clients(),
            Event::Transact(number) => self.transact(number),
            Event::Look => {
                self.at(LOOK_US, Event::Look);
                self.remember_anew();
                self.compare_first_passwords()?;
                self.compare_schemas()?;
                if self.tiering_plan.is_some() {
                    self.note_given_up();
                    self.check_rows()?;
                }
                self.check_liveness()?;
                self.compare()
            }
            Event::Operate => {
                self.operate();
                Ok(())
            }
            Event::Fault => {
                if self.is_disturbed {
                    self.disturb();
                    let pause = self.chance.between(SECOND, 20 * SECOND);
                    self.at(pause, Event::Fault);
                }
                Ok(())
            }
            Event::Heal => {
                self.heal();
                Ok(())
            }
            Event::EndSlowness => {
                self.end_slowness();
                Ok(())
            }
            Event::Restore(attempts) => {
                self.restore(attempts);
                Ok(())
            }
            Event::Bucket(request) => self.serve_bucket(request),
            Event::BucketFault => {
                self.disturb_bucket();
                Ok(())
            }
        }
    }

    /// Handles an event of a process.
    fn take_in(&mut self, host: usize, inside: ProcessEvent) -> Result<(), Violation> {
        match inside {
            ProcessEvent::Tick => {
                self.inside(TICK_US, host, ProcessEvent::Tick);
                self.introduce(host);
                self.watch_disk(host);
                self.with(host, |node, clock, effects| node.tick(clock, effects));
                self.find_healed(host)?;
                self.stop_if_removed(host);
            }
            ProcessEvent::Upkeep => {
                self.inside(UPKEEP_US, host, ProcessEvent::Upkeep);
                self.with(host, |node, clock, effects| {
                    node.continue_transfers(clock, effects);
                    node.write_back();
                    node.save_start_point();
                    node.store().mark_idle_logs();
                    node.scrub(clock.now, effects);
                });
                if self.with(host, |node, _, effects| node.maintain(effects).is_err()) == Some(true) {
                    self.crash(host, false);
                }
                self.look_after_directory(host)?;
            }
            ProcessEvent::Retain => {
                self.inside(RETENTION_US, host, ProcessEvent::Retain);
                // If the disk fails, the partition goes offline.
                self.with(host, |node, clock, effects| drop(node.apply_retention(clock, effects)));
                self.with(host, |node, clock, effects| node.roll_for_compaction(clock.wall, effects));
                self.with(host, |node, clock, effects| node.check_memory(clock.now, effects));
                if self.now_us % ERASURE_US < RETENTION_US {
                    self.with(host, |node, _, _| node.store().erase_journal_soon());
                }
                if !self.is_scheduled {
                    self.consume_again(host)?;
                    self.compact(host);
                }
            }
            ProcessEvent::Flush if self.hosts[host].disk_hangs_us.contains(&self.now_us) => {
                self.inside(self.hosts[host].disk_hangs_us.end - self.now_us, host, ProcessEvent::Flush);
            }
            ProcessEvent::Flush => match self.hosts[host].disk_speed {
                Some(speed) => self.continue_flush(host, speed),
                // Most flushes count as long, so that logs change between the journal and syncs.
                None => self.flush(host, Duration::from_millis(20 + self.now_us % 101)),
            },
            ProcessEvent::Step(flushed) => {
                self.with(host, |_, _, effects| flushed.step(effects));
            }
            ProcessEvent::Read => self.read_cold_entries(host),
            ProcessEvent::Deliver(entries) => {
                self.with(host, |_, _, effects| entries.deliver(effects));
            }
            ProcessEvent::Packet { from, lane } => self.count_arrival(host, from, lane, wires::PACKET_BYTES),
            ProcessEvent::Frame { from, lane, frame, said, last_bytes } => {
                // A node accepts no connection of a node that it does not list.
                if self.hosts[host].node().is_some_and(|node| node.peer_queue(from).is_none()) {
                    return Ok(());
                }
                self.count_arrival(host, from, lane, last_bytes);
                said.iter().for_each(|said| self.watch.arrives(said));
                let taken = self.with(host, |node, clock, effects| node.receive(from, frame, clock, effects));
                if let Some(Err(error)) = taken {
                    return Err(Violation(format!("node {from} sent a frame that cannot be decoded: {error}")));
                }
            }
            ProcessEvent::Response { id, response } => return self.take_response(host, id, response),
            ProcessEvent::Lost(node_id) => {
                self.with(host, |node, clock, effects| node.connection_lost(node_id, clock, effects));
            }
            ProcessEvent::Client(visit) => {
                self.with(host, visit);
            }
            ProcessEvent::HandOver(left) => self.hand_over(host, left),
            ProcessEvent::Tiering => {
                self.inside(SECOND, host, ProcessEvent::Tiering);
                self.run_tiering(host);
                self.with(host, |node, clock, effects| node.apply_local_retention(clock, effects));
                if !self.is_scheduled && self.bucket.chance.below(3) == 0 {
                    self.consume_old(host)?;
                }
            }
            ProcessEvent::TieringWoken => self.run_tiering(host),
            ProcessEvent::BucketAnswer(responder, answer) => {
                drop(responder.send(answer));
                self.notice_woken_tiering(host);
            }
        }
        self.take_violation()
    }

    /// Ends a flush, and tells the node that it took this long.
    fn flush(&mut self, host: usize, took: Duration) {
        self.hosts[host].is_flushing = false;
        self.occupy_disk(host);

        let time = highwater_storage::policy::FlushTime { disk: took, ..Default::default() };
        let mut flushed = FlushedReplicas::default();
        let has_failed = self.with(host, |node, _, effects| {
            node.flush_small_logs(effects)
                .and_then(|_| node.flush_without_steps(&mut flushed, effects))
                .map(|report| report.as_ref().map(|report| node.record_flush_time(report, time)))
                .is_err()
        });
        if has_failed == Some(true) {
            self.crash(host, false);
        } else if self.now_us.is_multiple_of(4) {
            self.inside(self.now_us % 1000, host, ProcessEvent::Step(flushed));
        } else {
            self.with(host, |_, _, effects| flushed.step(effects));
        }
    }

    /// Calls a node and runs the actions that it leaves. Returns `None` if no node is running.
    fn with<T>(&mut self, host: usize, act: impl FnOnce(&Arc<Node>, Clock, &mut Effects) -> T) -> Option<T> {
        let clock = self.hosts[host].clock(self.now_us);
        let node = Arc::clone(self.hosts[host].node()?);
        self.latest_wall = self.latest_wall.max(clock.wall.0);
        let _node = tracing::error_span!("node", id = self.nodes[host]).entered();
        // Another thread may act between the holding of a batch and its write.
        let effects = &mut self.hosts[host].effects;
        let held = std::mem::take(&mut effects.held);
        let done = act(&node, clock, effects);
        held.iter().for_each(|replica| replica.write_held(effects));
        self.finish_turn(host);
        Some(done)
    }

    /// Runs the actions in the outbox, now that no lock is held. Then checks the node's invariants.
    fn finish_turn(&mut self, host: usize) {
        loop {
            let effects = &mut self.hosts[host].effects;
            for fire in std::mem::take(&mut effects.fires) {
                fire();
            }
            for waiter in std::mem::take(&mut effects.woken) {
                waiter.wake();
            }
            let has_image = std::mem::take(&mut effects.image);
            let has_calls = std::mem::take(&mut effects.calls);
            let clock = self.hosts[host].clock(self.now_us);
            let Some(node) = self.hosts[host].node().cloned() else { break };
            if has_calls {
                for call in node.take_requests(clock, &mut self.hosts[host].effects) {
                    self.request(host, call.to, call.id, call.request);
                }
            }
            if has_image {
                // A replica that cannot be created is offline and reports it.
                drop(node.reconcile(clock, &mut self.hosts[host].effects));
                self.verify(host);
            } else if !has_calls {
                break;
            }
        }
        self.send(host);
        self.poll_answers(host);
        self.notice_woken_tiering(host);
        if let Some(node) = self.hosts[host].node() {
            node.check_invariants();
        }
    }

    fn take_violation(&mut self) -> Result<(), Violation> {
        self.violation.take().map_or(Ok(()), Err)
    }
}
