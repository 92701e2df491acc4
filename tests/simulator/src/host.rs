//! A host of the cluster: its disk, its clocks, and the node that may run on it.

use std::collections::BTreeSet;
use std::future::Future;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;

use bytes::Bytes;
use highwater_core::config::Settings;
use highwater_core::controller::features::Supported;
use highwater_core::controller::image::Listener;
use highwater_core::controller::registration::Registration;
use highwater_node::limits::LEAST_PEER_WINDOW_BYTES;
use highwater_node::{Clock, DeferredAction, FetchWaiter, Formation, Node, NodeError, NodeOptions, Outbox, Urgency};
use highwater_protocol::ids::{Monotonic, PartitionId, Timestamp};
use highwater_storage::disk::sim::SimDisk;
use highwater_storage::journal::record::Boot;
use highwater_storage::policy::LeastSizes;
use highwater_storage::store::Options;

use crate::chance::Chance;
use crate::tiering_thread::TieringThread;
use crate::world::DiskSpeed;

/// Wall-clock time at the start of a run.
const WALL: i64 = 1_700_000_000_000;
/// Free space that the disk needs before producers are served.
const FREE_BYTES: u64 = 50_000;
/// The data directory.
pub const DATA: &str = "/data";

/// What a right wall clock shows.
pub(crate) fn true_time(now_us: u64) -> i64 {
    WALL + i64::try_from(now_us / 1000).unwrap_or(i64::MAX)
}

fn coordinator_topics() -> Settings {
    let two = |name: &str| (name.to_owned(), "2".to_owned());
    ["offsets.topic.num.partitions", "transaction.state.log.num.partitions"].map(two).into()
}

/// The actions that a node left in its outbox.
#[derive(Default)]
pub struct Effects {
    /// Actions to run.
    pub fires: Vec<DeferredAction>,
    /// Fetches to wake.
    pub woken: Vec<Arc<FetchWaiter>>,
    /// Replicas that hold batches back.
    pub held: Vec<Arc<highwater_node::Replica<highwater_core::data::DataMachine>>>,
    /// A flush is needed.
    pub flush: bool,
    /// The image changed.
    pub image: bool,
    /// Background work waits.
    pub upkeep: bool,
    /// Reads of entries wait.
    pub reads: bool,
    /// Frames wait for these nodes.
    pub peers: BTreeSet<i32>,
    /// Requests to other nodes wait.
    pub calls: bool,
}

impl Outbox for Effects {
    fn notify_flusher(&mut self, _: Urgency) {
        self.flush = true;
    }

    fn run_later(&mut self, reply: DeferredAction) {
        self.fires.push(reply);
    }

    fn wake(&mut self, waiter: Arc<FetchWaiter>) {
        self.woken.push(waiter);
    }

    fn image_changed(&mut self) {
        self.image = true;
    }

    fn notify_maintenance(&mut self) {
        self.upkeep = true;
    }

    fn notify_reader(&mut self) {
        self.reads = true;
    }

    fn notify_peer(&mut self, node_id: i32) {
        self.peers.insert(node_id);
    }

    fn notify_requests(&mut self) {
        self.calls = true;
    }
}

/// What runs on a host.
pub enum Life {
    /// Nothing.
    Down,
    /// A node that is forming or joining a cluster.
    Forming(Box<Formation>),
    /// A node.
    Up(Arc<Node>),
}

/// A response that another node waits for.
pub struct Answering {
    /// The host that sent the request.
    pub to: usize,
    /// The process on it that sent the request.
    pub to_life: u64,
    /// The sender's id of the request.
    pub id: u64,
    /// The future response.
    pub answer: Pin<Box<dyn Future<Output = Bytes>>>,
}

/// A host.
pub struct Host {
    /// The id of its node.
    pub node_id: i32,
    /// Its disk.
    pub disk: SimDisk,
    /// What runs on it.
    pub life: Life,
    /// Number of processes that have run here. Messages for one process never reach the next.
    pub lives: u64,
    /// The actions that its node left.
    pub effects: Effects,
    /// Replicas of this process that were compared with their earlier messages.
    pub verified: BTreeSet<PartitionId>,
    /// Responses that other nodes wait for.
    pub answers: Vec<Answering>,
    /// The host is paused until this time.
    pub paused_until_us: u64,
    /// Longest duration of a flush.
    pub flush_us: u64,
    /// The bytes that its disk flushes in a second, if there is a limit.
    pub disk_rate: Option<u64>,
    /// The speed of its disk, if flushes do not take a random time.
    pub disk_speed: Option<DiskSpeed>,
    /// When the last flush began.
    pub flush_began_us: u64,
    /// The number of its workers, if its node has the sizes of a real process.
    pub workers: Option<usize>,
    /// Until when the disk is busy with the last flush.
    pub disk_busy_until_us: u64,
    /// The time in which no flush returns.
    pub disk_hangs_us: std::ops::Range<u64>,
    /// How much longer than usual a read for a follower takes.
    pub read_delay_us: u64,
    /// Reads of older entries find no file descriptor and no memory.
    pub reads_lack_resources: bool,
    /// A flush is running.
    pub is_flushing: bool,
    /// What the clock showed at a given time. Since then it has been fast by `drift` thousandths.
    shown: (Monotonic, u64),
    drift: i64,
    /// Error of the wall clock in ms.
    pub skew_ms: i64,
    /// The feature levels that its software supports.
    pub release: Supported,
    /// The memory of its next process.
    pub memory_bytes: usize,
    /// Its rack.
    pub rack: Option<String>,
    /// The nodes that its configuration names, if not all.
    pub configured: Option<Vec<i32>>,
    /// It is switched off, and does not start.
    pub is_off: bool,
    /// Number of frames that its nodes have sent.
    pub frames: u64,
    /// The settings in its configuration.
    pub settings: Settings,
    /// The jobs of its process, if it has a bucket.
    pub(crate) tiering: Option<TieringThread>,
    /// Size of the disk.
    capacity: u64,
}

impl Host {
    pub(crate) fn new(node_id: i32) -> Self {
        Self {
            node_id,
            disk: SimDisk::new(),
            life: Life::Down,
            lives: 0,
            effects: Effects::default(),
            verified: BTreeSet::new(),
            answers: Vec::new(),
            paused_until_us: 0,
            flush_us: 1000,
            disk_rate: None,
            disk_speed: None,
            flush_began_us: 0,
            workers: None,
            disk_busy_until_us: 0,
            disk_hangs_us: 0..0,
            read_delay_us: 0,
            reads_lack_resources: false,
            is_flushing: false,
            shown: (Monotonic(0), 0),
            drift: 0,
            skew_ms: 0,
            release: Supported::default(),
            memory_bytes: 4 << 30,
            rack: None,
            configured: None,
            is_off: false,
            frames: 0,
            settings: coordinator_topics(),
            tiering: None,
            capacity: u64::MAX,
        }
    }

    /// Limits the size of the disk, whatever runs on the host.
    pub(crate) fn limit(&mut self, capacity: u64) {
        self.capacity = capacity;
        self.disk.set_capacity(capacity);
    }

    /// Reads both clocks, as its process does.
    pub fn clock(&self, now_us: u64) -> Clock {
        let (shown, at_us) = self.shown;
        let ran_ms = (now_us - at_us) * self.clock_speed() / 1_000_000;
        let now = shown.after_ms(ran_ms);
        let wall = Timestamp(true_time(now_us) + self.skew_ms);
        match self.node() {
            Some(node) => node.majority_time().correct(now, wall),
            None => Clock { now, wall, skew_ms: 0, dispute_ms: 0 },
        }
    }

    /// How many milliseconds its monotonic clock counts in a second.
    pub(crate) fn clock_speed(&self) -> u64 {
        1000u64.saturating_add_signed(self.drift)
    }

    /// Makes the clock fast by this many thousandths from now on.
    pub(crate) fn drift_by(&mut self, drift: i64, now_us: u64) {
        self.shown = (self.clock(now_us).now, now_us);
        self.drift = drift;
    }

    /// Sets both clocks forward.
    pub(crate) fn skip(&mut self, ms: u64) {
        self.shown.0 = self.shown.0.after_ms(ms);
        self.skew_ms += ms.cast_signed();
    }

    /// The node, if one is running.
    pub fn node(&self) -> Option<&Arc<Node>> {
        match &self.life {
            Life::Up(node) => Some(node),
            _ => None,
        }
    }

    /// Whether a process is running.
    pub fn is_up(&self) -> bool {
        !matches!(self.life, Life::Down)
    }

    /// Starts a process.
    pub(crate) fn start(&mut self, nodes: &[i32], now_us: u64, chance: &mut Chance) -> Result<(), NodeError> {
        self.lives += 1;
        self.shown = (Monotonic(0), now_us);
        self.effects = Effects::default();
        self.verified.clear();
        self.is_flushing = false;
        drop(highwater_storage::disk::Disk::create_dir(&self.disk, Path::new(DATA)));
        let disk = Arc::new(self.disk.clone());
        let mut source = chance.fork();
        let options = self.options(nodes);
        let has_peers = options.nodes.keys().any(|node_id| *node_id != self.node_id);
        let forming = if has_peers { Formation::open(disk, &options, &mut || source.draw())? } else { None };
        match forming {
            Some(forming) => self.life = Life::Forming(Box::new(forming)),
            None => self.open(nodes, now_us, chance)?,
        }
        Ok(())
    }

    /// Opens the node of a directory that belongs to a cluster.
    pub(crate) fn open(&mut self, nodes: &[i32], now_us: u64, chance: &mut Chance) -> Result<(), NodeError> {
        let mut source = chance.fork();
        let options = self.options(nodes);
        let (disk, clock) = (Arc::new(self.disk.clone()), self.clock(now_us));
        let random = Box::new(move || source.draw());
        let node = Node::open(disk, options, clock, random, &mut self.effects)?;
        self.life = Life::Up(node);
        Ok(())
    }

    fn options(&self, nodes: &[i32]) -> NodeOptions {
        let small = self.small_options(nodes);
        let Some(workers) = self.workers else { return small };
        NodeOptions {
            storage: Options {
                journal_file_bytes: small.storage.journal_file_bytes,
                parallelism: (workers / 2).clamp(1, 8),
                ..Options::default()
            },
            least_peer_window_bytes: LEAST_PEER_WINDOW_BYTES,
            ..small
        }
    }

    /// Options with which a few small records reach all limits.
    fn small_options(&self, nodes: &[i32]) -> NodeOptions {
        let listener = Listener { name: "PLAINTEXT".to_owned(), host: format!("host{}", self.node_id), port: 9092 };
        NodeOptions {
            node_id: self.node_id,
            nodes: self
                .configured
                .as_deref()
                .unwrap_or(nodes)
                .iter()
                .map(|id| (*id, format!("host{id}:9093")))
                .collect(),
            data_dir: DATA.into(),
            storage: Options {
                journal_file_bytes: 1 << 20,
                free_space_floor_bytes: FREE_BYTES,
                // Records are small here, and flushes should take both ways. Node 1 also gets many start points by this.
                least_sizes: LeastSizes {
                    window_bytes: 4096,
                    segment_sync_bytes: if self.node_id == 1 { 5 } else { 25 },
                },
                open_files: 64,
                index_bytes: 64 << 10,
                // Rows should often go to their files, and sealed segments be unloaded between two reads.
                row_bytes: if self.node_id == 1 { 4096 } else { 256 },
                cached_segments: 2,
                parallelism: if self.node_id % 3 == 0 { 3 } else { 1 },
                ..Options::default()
            },
            boot: Some(Boot { id: self.disk.boot_count().to_be_bytes(), device: 1 }),
            // Some windows should often be full, and others have room for small appends.
            least_peer_window_bytes: if self.node_id % 2 == 0 { 256 } else { 16 << 10 },
            scrub_bytes_per_second: 5_000,
            scrub_pause_ms: 0,
            memory_bytes: self.memory_bytes,
            majority_time: Arc::default(),
            lacks_consent_to_acls: false,
            static_config: Arc::new(self.settings.clone()),
            registration: Registration {
                listeners: vec![listener],
                rack: self.rack.clone(),
                supported: self.release.clone(),
                ..Registration::default()
            },
        }
    }

    /// Ends the process. Everything in memory is gone.
    pub(crate) fn stop(&mut self, disk: SimDisk) {
        self.life = Life::Down;
        self.lives += 1;
        self.paused_until_us = 0;
        self.answers.clear();
        self.tiering = None;
        self.effects = Effects::default();
        self.insert(disk);
    }

    /// Replaces the disk.
    pub(crate) fn insert(&mut self, disk: SimDisk) {
        self.disk = disk;
        self.disk.set_capacity(self.capacity);
    }
}
