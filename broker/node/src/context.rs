//! What all replicas of a node share.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64};
use std::sync::{Arc, OnceLock, Weak};

use highwater_core::config::declared::broker::REPLICA_LAG_TIME_MAX_MS;
use highwater_core::controller::image::LogEnd;
use highwater_protocol::ids::{Monotonic, PartitionId};
use highwater_storage::journal::record::{Boot, LogId};
use highwater_storage::log::Snapshot;
use highwater_storage::scheduler::Scheduler;
use parking_lot::{Mutex, RwLock};
use uuid::Uuid;

use crate::base::cold_reads::ColdReads;
use crate::base::deadlines::Deadlines;
use crate::base::flush::{FlushQueue, FlushTarget};
use crate::base::options::NodeOptions;
use crate::cluster::delays::Delays;
use crate::cluster::events::ReplicaProblems;
use crate::cluster::heartbeats::Heartbeats;
use crate::cluster::leader_watchers::LeaderWatchers;
use crate::cluster::leaders::Leaders;
use crate::cluster::peer_clocks::PeerClocks;
use crate::cluster::progress::Progress;
use crate::cluster::reports::Reports;
use crate::cluster::state_memory::StateMemory;
use crate::limits::START_POINT_FACTOR;
use crate::peer::effects::PendingEffects;
use crate::peer::queue::PeerQueues;
use crate::peer::requests::PeerRequests;
use crate::peer::throttle::Throttle;
use crate::peer::transfers::Transfers;

/// A replica whose log cannot be used.
#[derive(Clone, Copy)]
pub(crate) struct OfflineReplica {
    pub(crate) topic_id: Uuid,
    pub(crate) partition: i32,
    pub(crate) raft_id: u64,
    /// Where its log ends. Set if the log is readable and the replica withdrew because it may lack acknowledged
    /// records.
    pub(crate) end: Option<LogEnd>,
    /// Whether the replica's committed entries differ from its leader's. Only an operator may replace it then.
    pub(crate) has_conflict: bool,
    /// When to report the replica to the controller next. `None` until the periodic task has seen it.
    pub(crate) report_at: Option<Monotonic>,
}

/// The queues and tables that all replicas of a node share.
pub(crate) struct NodeContext {
    /// The current boot and device, if known.
    pub(crate) boot: Option<Boot>,
    pub(crate) scheduler: Arc<dyn Scheduler>,
    pub(crate) flush: FlushQueue,
    pub(crate) deadlines: Deadlines,
    pub(crate) cold_reads: ColdReads,
    /// Snapshots of applied rolls that are not yet saved to disk, and would be kept there.
    pub(crate) snapshots: Mutex<BTreeMap<LogId, Vec<Snapshot>>>,
    /// The bytes by which partitions have grown since their start points.
    pub(crate) growth: Mutex<BTreeMap<PartitionId, usize>>,
    /// Partitions report their growth since their start points in steps of at least this many bytes.
    pub(crate) growth_step_bytes: usize,
    /// Seed of the random election timeouts.
    pub(crate) election_seed: u64,
    pub(crate) peers: PeerQueues,
    pub(crate) leaders: Leaders,
    pub(crate) delays: Delays,
    pub(crate) clocks: PeerClocks,
    pub(crate) memory: Arc<StateMemory>,
    pub(crate) heartbeats: Heartbeats,
    pub(crate) reports: Reports,
    /// The node is about to stop: it transfers its leaderships, accepts none, and acknowledges only what is committed.
    pub(crate) is_stopping: AtomicBool,
    pub(crate) progress: Progress,
    /// A follower that lacks entries committed this many ms ago is not in sync.
    pub(crate) lag_ms: u64,
    pub(crate) requests: PeerRequests,
    /// Effects of the machines on their way to other partitions, and the answers to them.
    pub(crate) pending_effects: PendingEffects,
    pub(crate) transfers: Transfers,
    pub(crate) throttle: Throttle,
    /// Commit index of the controller's log when its leader last answered this node.
    pub(crate) controller_commit: AtomicU64,
    /// Why the controller's log can no longer be written or read.
    pub(crate) controller_failure: OnceLock<String>,
    /// Problems of replicas that have not been logged yet.
    pub(crate) problems: Arc<ReplicaProblems>,
    /// Replicas whose log cannot be used.
    pub(crate) offline: Mutex<BTreeMap<LogId, OfflineReplica>>,
    flush_targets: RwLock<BTreeMap<LogId, Weak<dyn FlushTarget>>>,
    /// Futures woken when a partition gets a leader, on any node.
    pub(crate) leader_watchers: LeaderWatchers,
}

impl NodeContext {
    pub(crate) fn new(options: &NodeOptions, incarnation: u64, progress: Progress, election_seed: u64) -> Arc<Self> {
        Arc::new(Self {
            boot: options.boot,
            scheduler: Arc::clone(&options.storage.scheduler),
            flush: FlushQueue::new(Arc::clone(&options.storage.scheduler)),
            deadlines: Deadlines::default(),
            cold_reads: ColdReads::default(),
            snapshots: Mutex::default(),
            growth: Mutex::default(),
            growth_step_bytes: START_POINT_FACTOR * options.storage.least_sizes.segment_sync_bytes,
            election_seed,
            peers: PeerQueues::default(),
            leaders: Leaders::new(options.node_id),
            delays: Delays::default(),
            clocks: PeerClocks::new(Arc::clone(&options.majority_time)),
            memory: StateMemory::new(options.memory_bytes),
            heartbeats: Heartbeats::new(incarnation),
            reports: Reports::new(options.node_id),
            is_stopping: AtomicBool::new(false),
            progress,
            lag_ms: REPLICA_LAG_TIME_MAX_MS.unsigned(&*options.static_config),
            requests: PeerRequests::default(),
            pending_effects: PendingEffects::default(),
            transfers: Transfers::default(),
            throttle: Throttle::default(),
            controller_commit: AtomicU64::new(0),
            controller_failure: OnceLock::new(),
            problems: Arc::default(),
            offline: Mutex::default(),
            flush_targets: RwLock::default(),
            leader_watchers: LeaderWatchers::default(),
        })
    }

    pub(crate) fn register(&self, log: LogId, target: Weak<dyn FlushTarget>) {
        self.flush_targets.write().insert(log, target);
    }

    pub(crate) fn forget(&self, log: LogId) {
        self.flush_targets.write().remove(&log);
        self.offline.lock().remove(&log);
    }

    pub(crate) fn target(&self, log: LogId) -> Option<Arc<dyn FlushTarget>> {
        self.flush_targets.read().get(&log).and_then(Weak::upgrade)
    }
}
