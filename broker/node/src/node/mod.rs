//! The whole node: it opens the data directory, holds the parts, and wires them together.
//!
//! A node does many things beside replicating: it watches its disk and its peers, deletes old records, moves
//! leaderships. If all of that were methods of one type, a reader of any one would have to know the state of all.
//!
//! So each piece of state belongs to a *part*: a struct with private fields in one file. Work without state is a
//! function. Both get what they need as arguments: [`LocalNode`] for the configuration, the store and the replicas, and
//! other parts by name. Each module uses only those before it:
//!
//! - `replicas`, `local`: the table of replicas, and what every part may use
//! - `space`: free disk space, and the disk limits of prefixes
//! - `controller_client`, `quorum`: requests to the controller
//! - `bucket`: what the node shares with the jobs of the bucket
//! - `peers`: which nodes and processes are peers
//! - `hosting`: creates, removes and moves replicas
//! - `health`: checks of disks, links, clocks and memory
//! - `joining`: registration, and the checks that this directory belongs to its cluster
//! - `leaders`: leadership transfers
//! - `cleanup`: retention and compaction
//! - `coordination`: transactions, groups and queues across partitions
//! - `maintenance`, `start_points`: background work on the store
//! - `faults`, `heartbeat_sender`, `peer_input`: what the node tells others, and what it hears
//!
//! This file is long because it is the crate's interface: most methods only pass a call on to a part. The order of
//! periodic work is here, in [`Node::tick`] and `run_periodic_tasks`.
//!
//! Invariant: no part can reach [`Node`]. [`Node::check_invariants`] checks the invariants of the parts themselves.

pub(crate) mod bucket;
pub(crate) mod cleanup;
mod controller_client;
pub(crate) mod coordination;
mod faults;
mod health;
mod heartbeat_sender;
pub(crate) mod hosting;
pub(crate) mod joining;
mod leaders;
pub(crate) mod local;
mod maintenance;
mod peer_input;
pub(crate) mod peers;
mod quorum;
pub(crate) mod replicas;
pub(crate) mod space;
mod start_points;

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use highwater_core::cluster::Cluster;
use highwater_core::config::cleaner::CleanerConfig;
use highwater_core::config::tiering::RemoteConfig;
use highwater_core::config::topic::DiskLimit;
use highwater_core::config::{Setting, Settings, Value};
use highwater_core::controller::image::{Broker, Image};
use highwater_core::controller::operations::Operation;
use highwater_core::controller::{ControllerMachine, Reply as Controlled, Request, forward};
use highwater_core::data::{self, DataMachine};
use highwater_core::group::GroupMachine;
use highwater_core::memory::{MemoryUse, StateKind};
use highwater_core::queue::{Action, Origin, QueueId};
use highwater_core::rejection::Rejection;
use highwater_core::txn::TxnMachine;
use highwater_core::typed_request::TypedRequest;
use highwater_protocol::ids::{Index, LeaderEpoch, Monotonic, PartitionId, Timestamp};
use highwater_protocol::node_fault::NodeFault;
use highwater_protocol::records::memory::ReservedMemory;
use highwater_storage::compaction::{Throttle, UnreadBatch};
use highwater_storage::disk::Disk;
use highwater_storage::policy::{FlushTime, GrowthWait};
use highwater_storage::store::{Options, Store};
use parking_lot::Mutex;
use prost::Message;
use uuid::Uuid;

use crate::base::clock::{Clock, MajorityTime};
use crate::base::cold_reads::ColdEntries;
use crate::base::flush::{FlushReport, FlushScope, FlushedReplicas};
use crate::base::ids::{ReplicaKey, is_log_name};
use crate::base::options::NodeOptions;
use crate::base::outbox::Outbox;
use crate::cluster::caller::{Caller, ClusterReport};
use crate::cluster::identity::Identity;
use crate::cluster::leaders::Leader;
use crate::cluster::progress::Progress;
use crate::cluster::progress_file::{DirectoryHistory, ProgressFile};
use crate::cluster::state_memory::{SegmentUse, StateUse};
use crate::context::NodeContext;
use crate::error::{COPY_CONTROLLER_LOG, Fatal, NodeError, ReplicaError};
use crate::limits::{PERIODIC_TASKS_MS, RAFT_TICK_MS};
use crate::node::bucket::backup_tasks::{self, BackupTasks};
use crate::node::bucket::local_copies::{LocalCopies, Presences};
use crate::node::bucket::tiering_status::{BucketStatus, RemoteStatus, TieringStatus};
use crate::node::cleanup::compaction::{self, CompactionPass, Compactions};
use crate::node::cleanup::trimmed_records::TrimmedRecords;
use crate::node::cleanup::{compaction_rolls, local_retention, retention, trim};
use crate::node::coordination::effects::{self, PendingResponse};
use crate::node::coordination::group_backup;
use crate::node::coordination::hanging::{self, Candidate, HangingTransactions};
use crate::node::coordination::lag::{self, Lag};
use crate::node::coordination::producer_ids::ProducerIds;
use crate::node::coordination::promotions::Promotions;
use crate::node::coordination::queues::{self, DroppedCounts, NodeQueues, QueuesWithDeadLetters};
use crate::node::health::clock_check::ClockCheck;
use crate::node::health::link_check;
use crate::node::health::memory_check::{self, MemoryCheck};
use crate::node::health::self_check::SelfCheck;
use crate::node::health::send_only_nodes::SendOnlyNodes;
use crate::node::health::stuck_disks::StuckDisks;
use crate::node::heartbeat_sender::HeartbeatSender;
use crate::node::hosting::deleted_topics::DeletedTopics;
use crate::node::hosting::membership_changes::{self, MembershipChanges};
use crate::node::hosting::new_partitions::NewPartitions;
use crate::node::hosting::reconcile::{self, Reconciler, RecoveredLogs};
use crate::node::hosting::transfer;
use crate::node::joining::directory_check::{self, ProgressSaves};
use crate::node::joining::journal_location::check_journal_location;
use crate::node::joining::other_clusters::{self, OtherClusters};
use crate::node::joining::recover_cluster::finish_rejoin;
use crate::node::joining::registration::{self, Registrar};
use crate::node::joining::{base_level, first_start};
use crate::node::leaders::leader_balance::LeaderBalance;
use crate::node::leaders::{fitness, leader_transfer};
use crate::node::local::LocalNode;
use crate::node::maintenance::Maintenance;
use crate::node::peer_input::PeerInput;
use crate::node::peers::peer_list::{self, NodeAddresses, PeerList};
use crate::node::peers::peer_processes::{PeerAccess, PeerProcesses};
use crate::node::replicas::HostedReplicas;
use crate::node::space::disk_account::{DiskAccount, MeasuredUse};
use crate::node::space::disk_limits::{DiskAccounts, DiskMeasurement};
use crate::node::space::disk_shares::{DiskShares, PendingWrite};
use crate::node::space::{full_disks, usage};
use crate::peer::backups::{TaskKind, TaskReport, TaskRequest, TaskResponse};
use crate::peer::directories::Refusal;
use crate::peer::disk_use::DiskUse;
use crate::peer::frame::PeerFrameError;
use crate::peer::groups::{GroupsRequest, GroupsResponse};
use crate::peer::messages::{
    self, Lags, LeaderTransfer, NodeUsage, PartitionOffset, PeerRequest, PeerResponse, Quorum, RequestEnvelope,
    ResponseEnvelope,
};
use crate::peer::queue::{Lane, PeerQueue};
use crate::peer::requests::OutgoingRequest;
use crate::replica::Replica;
use crate::replica::partition::Partition;
use crate::replica::replies::Reply;
use crate::replica::status::RaftStatus;
use crate::replica::typed_reply::TypedReply;

/// A whole node: its replicas, and the parts that look after them. The broker and the simulator both run it.
pub struct Node {
    local: LocalNode,
    /// When the periodic tasks run next.
    next_tasks: Mutex<Monotonic>,

    disk_accounts: DiskAccounts,
    disk_shares: DiskShares,

    tiering_status: TieringStatus,
    local_copies: LocalCopies,
    backup_tasks: BackupTasks,

    peer_list: PeerList,
    peer_processes: PeerProcesses,

    reconciler: Reconciler,
    membership_changes: MembershipChanges,
    deleted_topics: DeletedTopics,
    new_partitions: NewPartitions,

    self_check: SelfCheck,
    clock_check: ClockCheck,
    memory_check: MemoryCheck,
    stuck_disks: StuckDisks,
    send_only_nodes: SendOnlyNodes,

    registrar: Registrar,
    progress_saves: ProgressSaves,
    other_clusters: OtherClusters,

    leader_balance: LeaderBalance,

    compactions: Compactions,
    trimmed_records: TrimmedRecords,

    queues: NodeQueues,
    hanging: HangingTransactions,
    promotions: Promotions,
    producer_ids: ProducerIds,

    maintenance: Maintenance,
}

/// Drops the work that waits in the context. It holds replicas or the context itself, and would keep them alive.
impl Drop for Node {
    fn drop(&mut self) {
        self.local.context.flush.abandon();
        self.local.context.cold_reads.abandon();
        self.local.context.requests.abandon();
    }
}

impl Node {
    // ---- Start and stop ----

    /// Recovers the data directory. A single node forms a cluster in an empty directory. When this returns, it leads
    /// the controller, is registered and has all its replicas. A node of a larger cluster has them once it has heard
    /// from the others: see [`Node::is_ready`].
    pub fn open(
        disk: Arc<dyn Disk>,
        options: NodeOptions,
        clock: Clock,
        mut random: Box<dyn FnMut() -> u64 + Send>,
        outbox: &mut dyn Outbox,
    ) -> Result<Arc<Self>, NodeError> {
        let mut progress = ProgressFile::read(disk.as_ref(), &options.data_dir)?;
        if let Some(refusal) = progress.refusal_message(&options.data_dir) {
            return Err(NodeError::Identity(refusal));
        }

        check_journal_location(disk.as_ref(), &options)?;
        let storage = Options { is_log: is_log_name, ..options.storage.clone() };
        let mut opened = Store::open(Arc::clone(&disk), &options.data_dir, storage, &mut *random)?;
        if options.storage.journal_dir.is_some() {
            tracing::info!(dir = %opened.store.journal_dir().display(), "the journal is in use");
        }
        for folder in &opened.unknown_dirs {
            tracing::warn!(folder, "ignoring a folder that is not a log; move it out of the data directory");
        }

        let identity = first_start::open_identity(disk.as_ref(), &options, &mut *random)?;
        finish_rejoin(disk.as_ref(), &options.data_dir, &identity, &mut progress, &mut opened)?;

        let election_seed = random();
        let incarnation = random();
        let progress =
            Progress::new(progress, identity.directory_id, incarnation, opened.store.durable_sequence(), clock.now);
        let context = NodeContext::new(&options, incarnation, progress, election_seed);

        let logs = opened.logs.into_iter().map(|opened| (opened.log.name().to_owned(), opened)).collect();
        let mut found = RecoveredLogs { logs, lost: opened.missing, has_rejoined: false };
        let controller = reconcile::open_controller(&opened.store, &context, &identity, &mut found)?;
        let replicas = HostedReplicas::new(controller);

        let node = Arc::new(Self {
            local: LocalNode {
                options,
                identity,
                disk,
                store: opened.store,
                context,
                replicas,
                random: Mutex::new(random),
            },
            next_tasks: Mutex::new(clock.now),
            disk_accounts: DiskAccounts::default(),
            disk_shares: DiskShares::default(),
            tiering_status: TieringStatus::default(),
            local_copies: LocalCopies::default(),
            backup_tasks: BackupTasks::default(),
            peer_list: PeerList::default(),
            peer_processes: PeerProcesses::default(),
            reconciler: Reconciler::new(found),
            membership_changes: MembershipChanges::default(),
            deleted_topics: DeletedTopics::default(),
            new_partitions: NewPartitions::default(),
            self_check: SelfCheck::default(),
            clock_check: ClockCheck::new(clock),
            memory_check: MemoryCheck::default(),
            stuck_disks: StuckDisks::default(),
            send_only_nodes: SendOnlyNodes::default(),
            registrar: Registrar::default(),
            progress_saves: ProgressSaves::default(),
            other_clusters: OtherClusters::default(),
            leader_balance: LeaderBalance::new(clock.now),
            compactions: Compactions::default(),
            trimmed_records: TrimmedRecords::default(),
            queues: NodeQueues::default(),
            hanging: HangingTransactions::default(),
            promotions: Promotions::default(),
            producer_ids: ProducerIds::default(),
            maintenance: Maintenance::new(clock.now),
        });

        node.start(clock, outbox)?;
        Ok(node)
    }

    /// Starts the controller's replica, and lets the parts see the first image.
    fn start(&self, clock: Clock, outbox: &mut dyn Outbox) -> Result<(), NodeError> {
        self.start_controller(clock, outbox)?;
        self.peer_list.update(&self.local, &self.disk_shares, clock.now, outbox);
        self.disk_shares.renew_own_share(&self.local);
        self.other_clusters.check(&self.local, clock.now);
        let brokers = self.local.image().brokers.len();
        let has_others = brokers > 1 || (brokers == 0 && self.local.identity.founders.len() > 1);
        if has_others && self.local.peers_count() == 0 {
            let founders: Vec<i32> = self.local.identity.founders.iter().map(|founder| founder.node_id).collect();
            tracing::warn!(
                ?founders,
                "the data directory belongs to a cluster of several nodes, but --nodes lists only this one. If the others still exist, list them; otherwise this node waits for them forever"
            );
        }
        Ok(())
    }

    /// Starts an election for the controller. A single node also registers itself and creates its replicas.
    fn start_controller(&self, clock: Clock, outbox: &mut dyn Outbox) -> Result<(), NodeError> {
        // This publishes the image, which names the peers that have to be asked before a vote.
        self.local.controller().campaign(clock, outbox);
        self.peer_list.update(&self.local, &self.disk_shares, clock.now, outbox);
        self.local.context.progress.decide(|| self.local.context.peers.nodes(), clock.now);
        if self.local.identity.founders.len() > 1 {
            return Ok(());
        }
        self.flush_all(outbox)?;
        self.local.controller().tick(clock, outbox);
        self.registrar.register(&self.local, &self.peer_list, &self.stuck_disks, clock, outbox);
        self.flush_all(outbox)?;
        base_level::request_base_level(&self.local, clock, outbox);
        self.flush_all(outbox)?;
        if let Some(reason) = self.local.controller().state().offline {
            return Err(NodeError::Controller { reason });
        }
        self.reconcile(clock, outbox)?;
        self.flush_all(outbox)
    }

    fn flush_all(&self, outbox: &mut dyn Outbox) -> Result<(), NodeError> {
        while self.flush(outbox)?.is_some() {}
        Ok(())
    }

    /// Whether this node has learned everything that the cluster decided before its start, and has all its replicas.
    pub fn is_ready(&self) -> bool {
        self.reconciler.has_reconciled()
    }

    /// Returns why this node can never become ready, or `None` if it still can. Either the cluster continues without
    /// its data directory, or its replica of the controller's log is offline.
    pub fn start_failure(&self) -> Option<NodeError> {
        if self.peer_list.is_removed(&self.local) {
            return Some(NodeError::Identity(format!(
                "node {} was removed from its cluster, and its data directory is no longer needed. To use the node again, add it with `highwater cluster add`, and start it with an empty data directory",
                self.local.node_id()
            )));
        }
        if let Some(refusal) = self.progress_saves.refusal() {
            return Some(NodeError::Identity(refusal));
        }
        if let Some(reason) = self.registrar.exclusion() {
            return Some(NodeError::Identity(reason));
        }

        // Read this first: the replica records a refusal before it goes offline, and may do both right now.
        let offline = self.local.controller().state().offline?;
        // After a disk error, `maintain` ends the process.
        let is_of_the_disk = self.local.context.controller_failure.get().is_some();
        // A refusal is reported once it is saved.
        let is_failure = !is_of_the_disk && self.local.context.progress.may_vote() && !self.is_ready();
        if !is_failure {
            return None;
        }
        Some(NodeError::Controller { reason: format!("{offline}. {COPY_CONTROLLER_LOG}") })
    }

    /// Transfers all leaderships to other nodes, preferably to those that have space and have been alive for a while.
    /// Returns whether some are left.
    pub fn transfer_all_leaderships(&self, outbox: &mut dyn Outbox) -> bool {
        if !self.local.context.is_stopping.swap(true, Ordering::AcqRel) {
            // Tell the others first, so that they do not transfer leaderships back.
            for peer in self.local.context.peers.nodes() {
                self.heartbeat_sender().send_to(peer, self.heartbeat_sender().heartbeat(), outbox);
            }
        }
        fitness::transfer_to_best_nodes(&self.local, outbox)
    }

    /// Whether a leader on this node has acknowledged records that no majority has yet.
    pub fn has_records_at_risk(&self) -> bool {
        self.local.replicas.raft_replicas().into_iter().any(|replica| replica.has_records_at_risk())
    }

    /// Stops cleanly: rejects new requests, flushes everything that was appended, and leaves nothing to replay.
    pub fn stop(&self, outbox: &mut dyn Outbox) -> Result<(), Fatal> {
        self.local.controller().prepare_stop(outbox);
        for partition in self.local.replicas.partitions() {
            partition.prepare_stop(outbox);
        }
        while self.flush(outbox)?.is_some() {}

        self.local.controller().close(ReplicaError::Closing, outbox);
        for partition in self.local.replicas.partitions() {
            partition.close(ReplicaError::Closing, outbox);
        }

        self.progress_saves.save(&self.local, true);
        self.log_problems();
        let failed = self.local.store.checkpoint_all().map_err(|error| self.local.context.flush.fail(error))?;
        for (_, error) in failed {
            tracing::warn!(%error, "failed to sync a log; the next start takes its entries from the journal");
        }
        Ok(())
    }

    /// Logs the problems of replicas that would be logged soon. Call it before the process ends.
    pub fn log_problems(&self) {
        self.local.context.problems.log_all();
    }

    // ---- The work of the threads ----

    /// Runs the timers of replicas, the health checks and the periodic tasks that are due. Call it about every 50 ms.
    pub fn tick(&self, clock: Clock, outbox: &mut dyn Outbox) {
        self.disk_shares.renew_own_share(&self.local);
        self.local.context.deadlines.expire(clock, outbox);
        // A replica that is blocked in a write cannot report its wait.
        self.local
            .context
            .delays
            .note_flush_wait(u64::from(self.local.context.deadlines.missed_ticks()) * RAFT_TICK_MS, clock.now);
        self.peer_input().check_peers(clock, outbox);
        self.self_check.check(&self.local, &self.disk_shares, &self.peer_list, clock, outbox);
        self.clock_check.check(&self.local, clock);
        directory_check::begin_voting(&self.local, clock, outbox);
        self.run_periodic_tasks(clock, outbox);
    }

    /// Runs the periodic tasks, if [`PERIODIC_TASKS_MS`] have passed since their last run.
    fn run_periodic_tasks(&self, clock: Clock, outbox: &mut dyn Outbox) {
        {
            let mut next = self.next_tasks.lock();
            if *next > clock.now {
                return;
            }
            *next = clock.now.after_ms(PERIODIC_TASKS_MS);
        }

        self.local.context.leaders.log_new(clock.now);
        self.local.context.problems.log_due(clock.now);
        let image = self.local.image();
        let is_unfit = fitness::is_unfit(&self.local, &self.clock_check, &image);
        self.leader_balance.note_handover(&self.local, &image, is_unfit);
        self.stuck_disks.check_handover(&self.local, &image);
        // Several tasks below take the controller's lock. A node with a slow disk has to go on handing over meanwhile.
        if self.local.is_demoted(self.local.node_id()) && self.local.controller().is_blocked() {
            return fitness::shed_leaderships(&self.local, &self.clock_check, &image, outbox);
        }

        self.peer_list.update(&self.local, &self.disk_shares, clock.now, outbox);
        self.other_clusters.check(&self.local, clock.now);
        self.progress_saves.schedule(&self.local.context, clock.now, outbox);
        self.peer_list.ask_for_nodes(&self.local, clock, outbox);
        self.registrar.register(&self.local, &self.peer_list, &self.stuck_disks, clock, outbox);
        base_level::request_base_level(&self.local, clock, outbox);
        self.hanging.check(&self.local, clock, outbox);
        self.promotions.finish(&self.local, &image, clock, outbox);
        if self.is_only_node(&image) {
            return;
        }

        registration::fence_silent_brokers(&self.local, &image, clock, outbox);
        self.membership_changes.advance(&self.local, &image, clock, outbox);
        membership_changes::replace_offline_replicas(&self.local, &image, clock, outbox);

        if is_unfit {
            fitness::shed_leaderships(&self.local, &self.clock_check, &image, outbox);
        } else {
            self.leader_balance.balance(&self.local, &self.clock_check, &image, clock.now, outbox);
        }
    }

    /// Whether the cluster knows no other node. The only node left of several may still have partitions to recover.
    fn is_only_node(&self, image: &Image) -> bool {
        if self.local.peers_count() > 0 || image.brokers.len() > 1 {
            return false;
        }
        image.controllers.as_ref().is_none_or(|group| group.replicas.len() + group.leaving.len() == 1)
    }

    /// Creates and removes replicas as the newest image says.
    pub fn reconcile(&self, clock: Clock, outbox: &mut dyn Outbox) -> Result<(), NodeError> {
        let prepare = |image: &Arc<Image>, outbox: &mut dyn Outbox| {
            self.peer_list.update(&self.local, &self.disk_shares, clock.now, outbox);
            self.deleted_topics.update(image);
            // This notes when partitions were created, even if no client asks.
            self.new_partitions.unlisted(&self.local, clock.now);
        };
        self.reconciler.reconcile(&self.local, prepare, clock, outbox)
    }

    /// Runs one round of background work. Call it from one thread only.
    pub fn maintain(&self, outbox: &mut dyn Outbox) -> Result<(), Fatal> {
        if self.local.context.flush.rejection().is_some() {
            return Ok(());
        }
        self.progress_saves.save_if_due(&self.local)?;
        if let Some(reason) = self.progress_saves.refusal()
            && self.is_ready()
        {
            return Err(Fatal::Refused(reason));
        }

        maintenance::save_snapshots(&self.local, outbox)?;
        maintenance::maintain_store(&self.local, outbox)?;
        memory_check::count_segments(&self.local);
        self.maintenance.report_space(&self.local.store);
        maintenance::check_controller(&self.local)
    }

    /// Writes a piece of the segments from the page cache to the device, if enough waits. Returns whether it did.
    pub fn write_back(&self) -> bool {
        self.local.store.write_back(self.local.context.flush.bytes() as u64)
    }

    /// Verifies sealed segments, as many bytes as the configured rate allows since the last call. Damage takes the
    /// replica offline. Returns the number of good bytes. Call it from one thread only.
    pub fn scrub(&self, now: Monotonic, outbox: &mut dyn Outbox) -> u64 {
        self.maintenance.scrub(&self.local, now, outbox)
    }

    /// Saves the start point of the partition that has grown most since its last one. Call it about twice a second.
    pub fn save_start_point(&self) {
        start_points::save_start_point(&self.local)
    }

    /// Makes all appended entries durable. Returns `None` if there were none. Call it from one thread only.
    pub fn flush(&self, outbox: &mut dyn Outbox) -> Result<Option<FlushReport>, Fatal> {
        self.local.context.flush.flush_and_step(FlushScope::All, &self.local.store, outbox)
    }

    /// Makes all appended entries durable, and adds their replicas to `flushed`. Unlike [`Self::flush`], it leaves it
    /// to the caller to let those replicas act on the flush.
    pub fn flush_without_steps(
        &self,
        flushed: &mut FlushedReplicas,
        outbox: &mut dyn Outbox,
    ) -> Result<Option<FlushReport>, Fatal> {
        self.local.context.flush.flush(FlushScope::All, &self.local.store, flushed, outbox)
    }

    /// Flushes the logs with few bytes, if [`Self::flush`] would make them wait for the long syncs of others. Call it
    /// just before [`Self::flush`].
    pub fn flush_small_logs(&self, outbox: &mut dyn Outbox) -> Result<Option<FlushReport>, Fatal> {
        self.local.context.flush.flush_and_step(FlushScope::SmallLogs, &self.local.store, outbox)
    }

    /// Tells the node how long a flush took, which decides whether the next ones sync segments. Returns the wait before
    /// the next one.
    pub fn record_flush_time(&self, report: &FlushReport, time: FlushTime) -> Option<GrowthWait> {
        self.local.context.flush.record_time(&self.local.store, report, time)
    }

    /// Measures the delay of the disk, unless a recent flush has shown it. Call it after a flush, from the same thread.
    pub fn renew_disk_delay(&self) -> Result<(), Fatal> {
        self.local.store.renew_delay().map_err(|error| self.local.context.flush.fail(error))
    }

    /// Reads entries for a follower that lags, if one waits. May wait for the disk.
    pub fn read_cold_entries(&self) -> Option<ColdEntries> {
        self.local.context.cold_reads.read_next()
    }

    /// Returns the number of waiting reads of entries for lagging followers.
    pub fn waiting_cold_reads(&self) -> usize {
        self.local.context.cold_reads.count()
    }

    /// Panics if the state of a part contradicts itself. The simulator calls this after every step.
    ///
    /// Some invariants hold only between two calls, so no other thread may use the node meanwhile.
    pub fn check_invariants(&self) {
        let own_id = self.local.node_id();
        self.local.replicas.check_invariants();
        self.disk_accounts.check_invariants();
        self.disk_shares.check_invariants();
        self.tiering_status.check_invariants();
        self.local_copies.check_invariants();
        self.backup_tasks.check_invariants();
        self.peer_list.check_invariants(&self.local.context, own_id);
        self.peer_processes.check_invariants(own_id);
        self.reconciler.check_invariants();
        self.membership_changes.check_invariants(own_id);
        self.deleted_topics.check_invariants();
        self.new_partitions.check_invariants();
        self.self_check.check_invariants();
        self.clock_check.check_invariants();
        self.stuck_disks.check_invariants();
        self.send_only_nodes.check_invariants(own_id);
        self.registrar.check_invariants();
        self.progress_saves.check_invariants(&self.local.store);
        self.other_clusters.check_invariants(self.local.identity.cluster_id);
        self.leader_balance.check_invariants();
        self.compactions.check_invariants();
        self.trimmed_records.check_invariants();
        self.queues.check_invariants();
        self.hanging.check_invariants();
        self.promotions.check_invariants();
        self.producer_ids.check_invariants();
    }

    // ---- Messages between nodes ----

    /// Handles another node's frame, without its length field.
    pub fn receive(
        &self,
        from: i32,
        frame: Bytes,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> Result<(), PeerFrameError> {
        self.peer_input().receive(from, frame, clock, outbox)
    }

    /// Handles a frame from a process that this node has not connected to, and that may be a copy of the peer. Only one
    /// fact is taken from its heartbeats: whether the process receives any. What a copy says about data directories
    /// would stop the real nodes.
    pub fn receive_one_way(&self, from: i32, frame: Bytes, clock: Clock) -> Result<(), PeerFrameError> {
        self.peer_input().receive_one_way(from, frame, clock)
    }

    /// Handles the end of another node's process: the connection broke, and nobody listens on its address.
    pub fn connection_lost(&self, node_id: i32, clock: Clock, outbox: &mut dyn Outbox) {
        self.peer_input().connection_lost(node_id, clock, outbox)
    }

    /// Sends waiting announcements, and a heartbeat if one is due. This takes no replica's lock, so a busy node still
    /// counts as alive.
    pub fn send_heartbeat(&self, clock: Clock, outbox: &mut dyn Outbox) {
        self.heartbeat_sender().send_due(clock, outbox)
    }

    /// The frames to send to another node, in order; `None` if that node is no peer.
    pub fn peer_queue(&self, node_id: i32) -> Option<Arc<PeerQueue>> {
        self.local.peer_queue(node_id)
    }

    /// Delivers the pending effects of machines, and returns the requests that the caller has to send. A request may be
    /// addressed to this node itself.
    pub fn take_requests(&self, clock: Clock, outbox: &mut dyn Outbox) -> Vec<OutgoingRequest> {
        effects::take_requests(&self.local, &self.queues, clock, outbox)
    }

    /// Handles the response to a request of [`Self::take_requests`]; `None` if there is none.
    pub fn receive_response(&self, id: u64, response: Option<Bytes>, outbox: &mut dyn Outbox) {
        self.local.context.requests.receive_response(id, response, outbox);
    }

    /// Answers another node's encoded request. `sender` lists the node ids that the sender's certificate allows, if it
    /// has one.
    pub fn answer_request(
        &self,
        request: &[u8],
        sender: Option<&[i32]>,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> impl Future<Output = Bytes> + Send + use<> {
        let mut request = RequestEnvelope::decode(request).ok().and_then(|request| request.request);
        let mut controlled = None;
        let mut response = None;
        let mut pending: Option<PendingResponse> = None;
        match &mut request {
            Some(PeerRequest::Controller(request)) => {
                controlled = Some(controller_client::decide_for_peer(&self.local, request, sender, clock, outbox))
            }
            Some(PeerRequest::Piece(request)) => response = transfer::answer_piece_request(&self.local, request, clock),
            Some(PeerRequest::Quorum(_)) => {
                response = quorum::local_quorum(&self.local, clock).ok().map(PeerResponse::Quorum)
            }
            Some(PeerRequest::Handovers(transfers)) => {
                leader_transfer::transfer_leaders(&self.local, transfers, outbox)
            }
            Some(PeerRequest::Lags(positions)) => {
                response = Some(PeerResponse::Lags(lag::local_lags(&self.local, positions)))
            }
            Some(PeerRequest::Introduction(_)) => {
                response = Some(PeerResponse::Introduction(peer_list::introduction(&self.local)))
            }
            Some(PeerRequest::Usage(of_all)) => {
                response = Some(PeerResponse::Usage(usage::local_usage(&self.local, *of_all)))
            }
            Some(PeerRequest::DiskUse(prefix)) => {
                response = Some(PeerResponse::DiskUse(self.disk_accounts.local_disk_use(&self.local, prefix)))
            }
            Some(PeerRequest::Verify(request)) => {
                pending = Some(effects::verify_partition(&self.local, request, clock, outbox))
            }
            Some(PeerRequest::WriteMarkers(request)) => {
                pending = Some(effects::write_markers(&self.local, request, clock, outbox))
            }
            Some(PeerRequest::Known(request)) => {
                pending = Some(hanging::known_transactions(&self.local, request, clock, outbox))
            }
            Some(PeerRequest::StoreQueues(messages)) => {
                pending = Some(queues::store_queues(&self.local, std::mem::take(messages), clock, outbox))
            }
            Some(PeerRequest::QueuesReplaced(messages)) => {
                self.queues.queues_replaced(&self.local, messages, clock, outbox)
            }
            Some(PeerRequest::DeadLettersWait(messages)) => {
                self.queues.load_queues(&self.local, messages, clock, outbox)
            }
            Some(PeerRequest::BackupTask(request)) => {
                response = Some(PeerResponse::BackupTask(self.backup_tasks.answer(
                    &self.local,
                    &self.tiering_status,
                    &self.local_copies,
                    request,
                    clock.now,
                )))
            }
            Some(PeerRequest::Groups(request)) => {
                pending = Some(group_backup::answer_about_groups(&self.local, std::mem::take(request), clock, outbox))
            }
            None => {}
        }

        let controller = Arc::clone(self.local.controller());
        async move {
            if let Some(controlled) = controlled
                && let Ok(reply) = controlled.await
            {
                let reply = forward::encode_reply(&reply).into();
                let committed = controller.committed_index().0;
                response = Some(PeerResponse::Controller(messages::ControllerReply { reply, committed }));
            }
            if let Some(pending) = pending {
                response = Some(pending.await);
            }
            ResponseEnvelope { response }.encode_to_vec().into()
        }
    }

    fn peer_input(&self) -> PeerInput<'_> {
        PeerInput {
            local: &self.local,
            disk_shares: &self.disk_shares,
            local_copies: &self.local_copies,
            stuck_disks: &self.stuck_disks,
            send_only_nodes: &self.send_only_nodes,
            heartbeat_sender: self.heartbeat_sender(),
        }
    }

    fn heartbeat_sender(&self) -> HeartbeatSender<'_> {
        HeartbeatSender {
            local: &self.local,
            disk_shares: &self.disk_shares,
            clock_check: &self.clock_check,
            stuck_disks: &self.stuck_disks,
        }
    }

    // ---- Configuration ----

    /// The identity of the data directory.
    pub fn identity(&self) -> &Identity {
        &self.local.identity
    }

    /// This node's HOST:PORT for other nodes, if it has one.
    pub fn own_address(&self) -> Option<&str> {
        self.local.own_address()
    }

    /// Kafka's static broker configuration, by setting name.
    pub fn static_config(&self) -> &Arc<Settings> {
        self.local.static_config()
    }

    /// Returns the value of a broker setting that is in force on this node.
    pub fn setting<T: Value>(&self, setting: Setting<T>) -> T {
        self.local.setting(setting)
    }

    /// Returns the value of a broker setting if it is set for this node, at runtime or at its start.
    pub fn setting_if_set<T: Value>(&self, setting: Setting<T>) -> Option<T> {
        setting.if_set(&self.local.image().broker_settings(self.local.node_id(), self.local.static_config()))
    }

    /// How many connections carry entries to each node, and how many threads each kind of background work has.
    pub fn parallelism(&self) -> usize {
        self.local.parallelism()
    }

    /// The data directory.
    pub fn data_dir(&self) -> &std::path::Path {
        self.local.data_dir()
    }

    /// The store, for metrics about the disk.
    pub fn store(&self) -> &Store {
        &self.local.store
    }

    /// A random id, for a new topic.
    pub fn random_id(&self) -> Uuid {
        self.local.random_id()
    }

    /// Returns the configuration, store and replicas that all components of the node share.
    pub(crate) fn local(&self) -> &LocalNode {
        &self.local
    }

    // ---- Replicas and their leaders ----

    /// The controller's replica on this node.
    pub fn controller(&self) -> &Arc<Replica<ControllerMachine>> {
        self.local.controller()
    }

    /// The replica of a user topic's partition, if it is on this node.
    pub fn data(&self, topic: Uuid, partition: i32) -> Option<Arc<Replica<DataMachine>>> {
        self.local.replicas.data(topic, partition)
    }

    /// The group coordinator of a partition of `__consumer_offsets`, if it is on this node.
    pub fn group(&self, topic: Uuid, partition: i32) -> Option<Arc<Replica<GroupMachine>>> {
        self.local.replicas.group(topic, partition)
    }

    /// The transaction coordinator of a partition of `__transaction_state`, if it is on this node.
    pub fn txn(&self, topic: Uuid, partition: i32) -> Option<Arc<Replica<TxnMachine>>> {
        self.local.replicas.txn(topic, partition)
    }

    /// All transaction coordinators on this node.
    pub fn txns(&self) -> Vec<Arc<Replica<TxnMachine>>> {
        self.local.replicas.all_txns()
    }

    /// All group coordinators on this node.
    pub fn groups(&self) -> Vec<Arc<Replica<GroupMachine>>> {
        self.local.replicas.all_groups()
    }

    /// The replica of any partition, if it is on this node.
    pub fn partition(&self, topic: Uuid, partition: i32) -> Option<Arc<dyn Partition>> {
        self.local.replicas.partition(topic, partition)
    }

    /// All replicas on this node, except the controller's.
    pub fn partitions(&self) -> Vec<Arc<dyn Partition>> {
        self.local.replicas.partitions()
    }

    /// The Raft status of every replica on this node.
    pub fn raft_statuses(&self) -> Vec<RaftStatus> {
        self.local.replicas.raft_replicas().into_iter().map(|replica| replica.raft_status()).collect()
    }

    /// The leader of a partition. The controller's topic has the nil id.
    pub fn leader(&self, topic: Uuid, partition: i32) -> Option<Leader> {
        self.local.leader(topic, partition)
    }

    /// The epoch of a partition's last leader that resigned, or whose node restarted. It is not kept on disk.
    pub fn former_leader_epoch(&self, topic: Uuid, partition: i32) -> Option<LeaderEpoch> {
        self.local.context.leaders.former_epoch((topic, partition))
    }

    /// The nodes whose replicas of a partition are not in sync, as its leader announced: they lack committed records. A
    /// node that is away may still be in sync.
    pub fn out_of_sync_nodes(&self, topic: Uuid, partition: i32) -> Vec<i32> {
        self.local.context.leaders.out_of_sync((topic, partition))
    }

    /// Resolves when the first `partitions` partitions of a topic have leaders.
    pub fn when_serving(self: &Arc<Self>, topic: Uuid, partitions: i32) -> impl Future<Output = ()> + Send + 'static {
        self.when(move |node| (0..partitions).all(|partition| node.leader(topic, partition).is_some()))
    }

    /// Resolves when a condition holds that depends on partition leaders.
    pub fn when(
        self: &Arc<Self>,
        mut holds: impl FnMut(&Self) -> bool + Send + 'static,
    ) -> impl Future<Output = ()> + Send + 'static {
        let node = Arc::clone(self);
        let watcher = self.local.context.leader_watchers.subscribe();
        std::future::poll_fn(move |context| {
            if holds(&node) {
                return std::task::Poll::Ready(());
            }
            watcher.wait(context.waker());
            // Check again, because a leader may have been announced before the waker was registered.
            if holds(&node) { std::task::Poll::Ready(()) } else { std::task::Poll::Pending }
        })
    }

    /// Whether a topic of this name was deleted since this node started, and not created again.
    pub fn was_deleted(&self, topic: &str) -> bool {
        self.deleted_topics.contains(&self.local, topic)
    }

    /// Returns, by topic id, the first new partition that metadata omits because it has never had a leader. The result
    /// covers every image that the caller read before the call. A partition that has been listed stays listed.
    pub fn unlisted_partitions(&self, now: Monotonic) -> BTreeMap<Uuid, i32> {
        self.new_partitions.unlisted(&self.local, now)
    }

    /// Stores the received pieces of segment transfers, and drops transfers that have timed out. It reads and writes
    /// files, so call it from the maintenance thread.
    pub fn continue_transfers(&self, clock: Clock, outbox: &mut dyn Outbox) {
        transfer::continue_transfers(&self.local, &self.reconciler, clock, outbox)
    }

    /// Asks the leaders of partitions to transfer their leadership. The new leaders' announcements show whether they
    /// did.
    pub fn request_leader_transfers(
        &self,
        requested: impl IntoIterator<Item = LeaderTransfer>,
        outbox: &mut dyn Outbox,
    ) {
        leader_transfer::request_leader_transfers(&self.local, requested, outbox)
    }

    /// Whether this node is unfit to lead, and led no partition at the last run of the periodic tasks.
    pub fn has_handed_over(&self) -> bool {
        self.leader_balance.has_handed_over()
    }

    // ---- The controller ----

    /// The newest committed image that this node knows.
    pub fn image(&self) -> Arc<Image> {
        self.local.image()
    }

    /// The index of the last controller entry that is in the image, or of an earlier one.
    pub fn image_index(&self) -> u64 {
        self.local.image_index()
    }

    /// The node on which the controller leads, if it is alive.
    pub fn controller_node(&self) -> Option<i32> {
        self.local.controller_node()
    }

    /// Sends a command to the controller's leader, and returns its reply in the type that the command declares. If
    /// there is no leader, the command is rejected and the caller retries.
    pub(crate) fn ask_controller<R: TypedRequest<Request>>(
        &self,
        request: R,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> TypedReply<Controlled, R::Reply> {
        controller_client::ask_controller(&self.local, request, clock, outbox)
    }

    /// Sends any request to the controller's leader, on this node or another. If there is no leader, the request is
    /// rejected and the caller retries.
    pub fn send_to_controller(&self, request: Request, clock: Clock, outbox: &mut dyn Outbox) -> Reply<Controlled> {
        controller_client::send_to_controller(&self.local, request, clock, outbox)
    }

    /// The highest commit index of the controller's log that its leader has sent to this node in a reply.
    pub fn told_index(&self) -> Index {
        Index(self.local.context.controller_commit.load(Ordering::Acquire))
    }

    /// Whether this node's image includes the entry at `index` of the controller's log.
    pub fn image_includes(&self, index: Index) -> bool {
        self.local.controller().published_index().is_some_and(|published| published >= index)
    }

    /// Returns the status of the controller's Raft group, as its leader on this or another node reports it.
    pub fn quorum(&self, clock: Clock, outbox: &mut dyn Outbox) -> Reply<Quorum> {
        quorum::request_quorum(&self.local, clock, outbox)
    }

    // ---- Peers ----

    /// Whether a node has sent a heartbeat recently. This node counts as alive.
    pub fn is_alive(&self, node_id: i32) -> bool {
        self.local.is_alive(node_id)
    }

    /// Whether a node has been alive long enough for clients to have reconnected to it. This node counts as stable.
    pub fn is_stable(&self, node_id: i32) -> bool {
        node_id == self.local.node_id() || self.local.context.heartbeats.is_stable(node_id)
    }

    /// Whether clients may be sent to a node: it sends heartbeats to this node, or only the link between the two is
    /// broken.
    pub fn is_reachable(&self, node_id: i32) -> bool {
        self.local.is_reachable(node_id)
    }

    /// The nodes that are transferring their leaderships because they are about to stop.
    pub fn stopping_nodes(&self, now: Monotonic) -> Vec<i32> {
        let mut leaving = self.local.context.heartbeats.stopping_nodes(now);
        if self.local.is_stopping() && self.local.peers_count() > 0 {
            leaving.push(self.local.node_id());
        }
        leaving
    }

    /// Returns the peer addresses of all nodes, this one included. A change calls [`Outbox::notify_requests`].
    pub fn node_addresses(&self) -> NodeAddresses {
        self.peer_list.addresses()
    }

    /// Notes whether a node's DNS name still resolves to an old address. Until it has the new one, the node gets no
    /// leaderships back.
    pub fn set_awaits_dns(&self, node_id: i32, awaits_dns: bool) {
        self.local.context.heartbeats.set_awaits_dns(node_id, awaits_dns);
    }

    /// Returns a node that runs at an address to which its DNS name does not resolve yet, if there is one.
    pub fn node_awaiting_dns(&self) -> Option<i32> {
        self.local.context.heartbeats.node_awaiting_dns()
    }

    /// Whether the cluster has removed this node, which should then stop. A node that was down at that time learns it
    /// from a peer's list of nodes.
    pub fn is_removed(&self) -> bool {
        self.peer_list.is_removed(&self.local)
    }

    /// The random number that identifies this process.
    pub fn incarnation(&self) -> u64 {
        self.local.context.heartbeats.incarnation
    }

    /// Returns the recent starts of this data directory, and how far its journal has come. Peers use it to detect an
    /// old copy.
    pub fn directory_history(&self) -> DirectoryHistory {
        self.local.context.progress.history(self.local.store.durable_sequence())
    }

    /// Notes that a peer's process has accepted an outgoing connection from this node.
    pub fn note_reached(&self, node_id: i32, incarnation: u64) {
        self.peer_processes.note_reached(node_id, incarnation)
    }

    /// Notes that this node has accepted an incoming connection from a peer's process.
    pub fn note_accepted(&self, node_id: i32, incarnation: u64) {
        self.peer_processes.note_accepted(node_id, incarnation)
    }

    /// Returns which messages this node accepts from the process `incarnation` of a peer.
    pub fn peer_access(&self, node_id: i32, incarnation: u64) -> PeerAccess {
        self.peer_processes.access(&self.local, node_id, incarnation)
    }

    /// Whether a peer runs on an old copy of its data directory: this node has seen it in a state that `history` lacks.
    pub fn is_old_copy(&self, node_id: i32, history: &DirectoryHistory) -> bool {
        self.local.context.progress.mark_of(node_id).is_some_and(|seen| history.lacks(seen))
    }

    /// When the last heartbeat of a peer arrived.
    pub fn last_heard(&self, node_id: i32) -> Monotonic {
        self.local.context.heartbeats.last_heard(node_id)
    }

    /// Notes that a peer has rejected this data directory as an old copy. A starting node does not vote while such
    /// rejections continue (safety rule 21).
    pub fn note_rejected_as_old_copy(&self, now: Monotonic) {
        self.local.context.progress.wait_again(now);
    }

    /// Whether clients may be sent to the addresses with which a broker has registered. In a copy of a cluster, they
    /// are those of the original until the broker registers again. A node of the original may accept a connection of
    /// the copy, but opens none to it.
    pub fn has_current_addresses(&self, broker: &Broker) -> bool {
        self.peer_processes.has_current_addresses(&self.local, broker)
    }

    // ---- Membership in the cluster ----

    /// Returns why `highwater.version` stays below the base level and what the operator can do, or `None` if no
    /// operator is needed.
    pub fn base_level_obstacle(&self) -> Option<String> {
        base_level::base_level_obstacle(&self.local)
    }

    /// Why another node has refused to run with its data directory, if it told this node before it exited.
    pub fn refusal_of(&self, node_id: i32) -> Option<Refusal> {
        self.local.context.progress.refusal_of(node_id)
    }

    /// Handles a node that has connected or answered and may belong to another cluster. This node stops serving if the
    /// contact shows that it is a second cluster.
    pub fn receive_caller(&self, caller: &Caller, now: Monotonic) {
        self.other_clusters.receive_caller(&self.local, &self.reconciler, caller, now)
    }

    /// The nodes of other clusters that this one was in contact with lately, with their clusters.
    pub fn foreign_nodes(&self) -> BTreeMap<i32, Uuid> {
        self.other_clusters.foreign_nodes()
    }

    /// Whether this node must serve no clients and admit no nodes, because it is a second cluster.
    pub fn is_second_cluster(&self) -> bool {
        self.other_clusters.is_second_cluster()
    }

    /// Returns why this node is a second cluster and what to do, as a clause that begins with "because".
    pub fn why_second_cluster(&self) -> Option<String> {
        self.other_clusters.why_second_cluster(&self.local)
    }

    /// Returns the peer address that the cluster has for a node. It is empty if only the configuration names that node.
    pub fn claimed_address(&self, node_id: i32) -> String {
        other_clusters::claimed_address(&self.local, node_id)
    }

    /// Returns what this node says about its cluster when it connects to another node.
    pub fn cluster_report(&self, to: i32) -> ClusterReport {
        other_clusters::cluster_report(&self.local, &self.reconciler, to)
    }

    // ---- Health ----

    /// Whether the unflushed or unsynced bytes are above their limit, so that the broker should apply backpressure to
    /// all producers.
    pub fn is_congested(&self) -> bool {
        self.local.context.flush.is_congested() || self.local.store.above_unsynced_limit()
    }

    /// Whether a node is demoted: its disk or its links are slow or broken, or were so lately, so other nodes should
    /// lead in its place.
    pub fn is_demoted(&self, node_id: i32) -> bool {
        self.local.is_demoted(node_id)
    }

    /// Bytes appended and not yet flushed.
    pub fn unflushed_bytes(&self) -> usize {
        self.local.context.flush.bytes()
    }

    /// All bytes that were ever queued for a flush.
    pub fn appended_bytes(&self) -> u64 {
        self.local.context.flush.appended_bytes()
    }

    /// The largest number of ticks in a row that any replica is missing now, because the holder of its lock is blocked.
    pub fn missed_ticks(&self) -> u32 {
        self.local.context.deadlines.missed_ticks()
    }

    /// The majority's time, with which the caller corrects each reading of the clocks.
    pub fn majority_time(&self) -> &MajorityTime {
        &self.local.options.majority_time
    }

    /// Whether a live peer receives nothing over the connection for `lane`. A proxy or a firewall may have dropped the
    /// connection, so reconnecting may help.
    pub fn is_connection_dead(&self, to: i32, lane: Lane) -> bool {
        link_check::is_connection_dead(&self.local, &self.stuck_disks, to, lane)
    }

    /// Tells the node how much memory its process uses. Without this call, the node counts only the state of its
    /// machines.
    pub fn set_measured_memory(&self, memory: MemoryUse) {
        memory_check::set_measured_memory(&self.local, memory)
    }

    /// Returns the free memory, in bytes, of the node that has the least left for metadata such as schemas.
    pub fn least_free_bytes(&self) -> usize {
        self.local.context.memory.free_memory(self.local.node_id()).least_bytes.expect("this node has a report")
    }

    /// Returns the memory that a kind of state takes on this node.
    pub fn state_use(&self, kind: StateKind) -> StateUse {
        self.local.context.memory.use_of(kind)
    }

    /// Returns the number of replicas on this node, without that of the controller.
    pub fn replica_count(&self) -> usize {
        self.local.context.memory.replicas()
    }

    /// Checks that every node has the working memory for a request to the controller, and reserves it for the reply.
    ///
    /// The leader checks again, but only after it has received and decoded the request.
    pub fn reserve_for_controller(&self, request: &Request, now: Monotonic) -> Result<ReservedMemory, ReplicaError> {
        memory_check::reserve_for_controller(&self.local, request, now)
    }

    /// Notes that this node has dropped a peer's message of `bytes` bytes for lack of memory. Its heartbeats report
    /// that for a while.
    pub fn note_missing_memory(&self, bytes: usize, now: Monotonic) {
        self.self_check.note_missing_memory(bytes, now)
    }

    /// Returns the memory that grows with the number of segments on this node.
    pub fn segment_use(&self) -> SegmentUse {
        self.local.context.memory.segment_use()
    }

    /// Logs each kind of state whose memory is nearly used up, and expires idle producers early if theirs is. Call it
    /// about once a second.
    pub fn check_memory(&self, now: Monotonic, outbox: &mut dyn Outbox) {
        self.memory_check.check(&self.local, now, outbox)
    }

    /// Finds the partitions that have lately rejected a new producer, and logs each when it begins. Call it about once
    /// a second.
    pub fn check_producer_limits(&self, now: Monotonic) {
        self.memory_check.check_producer_limits(&self.local, now)
    }

    /// Returns the names of the partitions in which new idempotent producers have to wait, as of the last check.
    pub fn partitions_at_producer_limit(&self) -> BTreeSet<String> {
        self.memory_check.partitions_at_producer_limit()
    }

    /// Notes whether a disk of a node is stuck. The process calls this for its own node. It takes no replica's lock.
    pub fn set_disk_stuck(&self, node_id: i32, is_stuck: bool) {
        self.stuck_disks.set(&self.local, node_id, is_stuck)
    }

    /// Whether a blocked write keeps this node from transferring its leaderships away from its slow disk. The disk then
    /// counts as stuck.
    pub fn is_handover_blocked(&self) -> bool {
        self.stuck_disks.is_handover_blocked()
    }

    /// Whether a node has last said that its disk does not respond.
    pub fn has_stuck_disk(&self, node_id: i32) -> bool {
        self.stuck_disks.contains(node_id)
    }

    /// Whether the peers treat this node as lost and lead in its place, because its disk is stuck or it receives no
    /// heartbeats.
    pub fn is_deposed(&self) -> bool {
        self.stuck_disks.is_deposed(&self.local)
    }

    /// Returns the faults of disks, links and memory that this node has found, or that its peers report.
    pub fn known_faults(&self) -> BTreeSet<NodeFault> {
        faults::known_faults(&self.local, &self.self_check, &self.send_only_nodes, &self.other_clusters)
    }

    /// Whether this node is isolated from all peers and does not lead the controller, so that its metadata may be
    /// stale.
    pub fn is_cut_from_controller(&self) -> bool {
        faults::is_cut_from_controller(&self.local, &self.self_check)
    }

    // ---- Disk space ----

    /// Fails if the disk has too little free space for new records.
    pub fn check_space(&self) -> Result<(), ReplicaError> {
        full_disks::check_space(&self.local.store)
    }

    /// Returns the account that tracks a prefix's use of this disk limit, and creates it if there is none.
    pub fn disk_account(&self, limit: &DiskLimit) -> Arc<DiskAccount> {
        self.disk_accounts.account(limit)
    }

    /// Begins to measure the prefixes of these disk limits, by asking the other live nodes how much space their
    /// replicas use.
    pub fn begin_measurement(&self, limits: &[DiskLimit], now: Monotonic, outbox: &mut dyn Outbox) -> DiskMeasurement {
        self.disk_accounts.begin_measurement(&self.local, limits, now, outbox)
    }

    /// Finishes a measurement with the answers that have arrived, and updates the accounts. Returns the use of each
    /// disk limit, in the order in which they were given.
    pub fn finish_measurement(&self, measurement: DiskMeasurement, answers: Vec<DiskUse>) -> Vec<MeasuredUse> {
        self.disk_accounts.finish_measurement(&self.local, measurement, answers)
    }

    /// Returns the bytes of one replica of a partition, if it was measured.
    pub fn measured_bytes(&self, topic_id: Uuid, partition: i32) -> Option<u64> {
        self.disk_accounts.measured_bytes(topic_id, partition)
    }

    /// Forgets the measurements of limits and topics that no longer exist.
    pub fn forget_old_measurements(&self) {
        self.disk_accounts.forget_old_measurements(&self.local)
    }

    /// Returns whether a prefix near its disk limit has asked for its trimmed records to be erased since the last call.
    pub fn take_erasure_request(&self) -> bool {
        self.disk_accounts.take_erasure_request()
    }

    /// Counts records that are about to be appended to a partition that is led here, or returns why they do not fit.
    pub fn admit_records(&self, key: &ReplicaKey, bytes: u64) -> Result<PendingWrite<'_>, String> {
        self.disk_shares.admit_records(&self.local, key, bytes)
    }

    /// Whether a node is below its floor of free space, as far as this one knows.
    pub fn is_full(&self, node_id: i32) -> bool {
        full_disks::is_full(&self.local, node_id)
    }

    /// Whether retention should run before its interval has passed, because this node or a peer is short of disk space.
    /// A full follower depends on its leader to move the log start.
    pub fn is_retention_urgent(&self) -> bool {
        full_disks::is_retention_urgent(&self.local)
    }

    /// Returns why a partition that this node leads has no disk space for records, or `None` if it has space.
    pub fn why_no_space(&self, key: &ReplicaKey) -> Option<String> {
        full_disks::why_no_space(&self.local, key)
    }

    /// Asks each live broker for its disk usage. The answers list all replicas if `of_all_replicas`, otherwise only
    /// those of moving partitions.
    pub fn request_usage(&self, of_all_replicas: bool, outbox: &mut dyn Outbox) -> BTreeMap<i32, Reply<NodeUsage>> {
        usage::request_usage(&self.local, of_all_replicas, outbox)
    }

    /// Returns this node's disk usage. Lists all replicas if `of_all_replicas`, otherwise only those of moving
    /// partitions.
    pub fn local_usage(&self, of_all_replicas: bool) -> NodeUsage {
        usage::local_usage(&self.local, of_all_replicas)
    }

    /// Returns the operation that drains a node, unless a partition would have no majority while that node is stopped.
    pub fn plan_drain(&self, node_id: i32) -> Result<Operation, Rejection> {
        usage::plan_drain(&self.local, node_id)
    }

    // ---- Retention and compaction ----

    /// The settings for compaction.
    pub fn cleaner_config(&self) -> CleanerConfig {
        compaction::cleaner_config(&self.local)
    }

    /// Compacts the log with the highest priority. Returns `None` if no log is due. Several threads may call it.
    pub fn compact(&self, clock: Clock, throttle: Throttle<'_>, outbox: &mut dyn Outbox) -> Option<CompactionPass> {
        self.compactions.compact(&self.local, &self.disk_accounts, clock, throttle, outbox)
    }

    /// Returns the compacted partitions that keep their tombstones, each with the batch that is the reason.
    pub fn unread_batches(&self) -> Vec<(Arc<dyn Partition>, UnreadBatch)> {
        compaction::unread_batches(&self.local)
    }

    /// The number of logs that are being compacted.
    pub fn running_compactions(&self) -> usize {
        self.compactions.running_count()
    }

    /// Seals the active segment of each compacted partition that this node leads, if it is overdue for compaction or a
    /// disk is full. Call it about once a second.
    pub fn roll_for_compaction(&self, wall: Timestamp, outbox: &mut dyn Outbox) {
        compaction_rolls::roll_for_compaction(&self.local, wall, outbox)
    }

    /// Deletes the files beyond `local.retention.ms` and `local.retention.bytes`, and the oldest others while the disk
    /// is nearly full. Call it about once a second.
    pub fn apply_local_retention(&self, clock: Clock, outbox: &mut dyn Outbox) {
        local_retention::apply_local_retention(&self.local, &self.tiering_status, &self.local_copies, clock, outbox)
    }

    /// Moves the log start of all partitions that are led here, as their retention settings say, and deletes segments
    /// that no reader needs.
    pub fn apply_retention(&self, clock: Clock, outbox: &mut dyn Outbox) -> Result<(), NodeError> {
        retention::apply_retention(&self.local, &self.disk_accounts, clock, outbox)
    }

    /// Applies retention to the partitions whose prefix is near its disk limit. At the limit, it also seals the active
    /// segments of compacted partitions, which have the newest tombstones. Errors are left to the next regular run of
    /// retention.
    pub fn free_space_of_full_prefixes(&self, clock: Clock, outbox: &mut dyn Outbox) {
        retention::free_space_of_full_prefixes(&self.local, &self.disk_accounts, clock, outbox)
    }

    /// Deletes the segments below every partition's committed log start. An error in one partition does not stop the
    /// others.
    pub fn trim(&self) -> Result<(), NodeError> {
        retention::trim_all(&self.local, &self.disk_accounts)
    }

    /// Deletes the segments of partitions whose log start has moved past their first offset, for example by
    /// DeleteRecords. Errors are left to the next regular run of retention.
    pub fn trim_moved(&self, outbox: &mut dyn Outbox) {
        trim::trim_moved(&self.local, &self.disk_accounts, outbox)
    }

    /// Erases trimmed records from segments that also have later records, once their pause is over: it seals such a
    /// segment, and a later call rewrites it. Several threads may call it.
    pub fn erase_trimmed(&self, clock: Clock, throttle: Throttle<'_>, outbox: &mut dyn Outbox) {
        self.trimmed_records.erase(&self.local, &self.disk_accounts, &self.compactions, clock, throttle, outbox)
    }

    // ---- The bucket ----

    /// Returns the settings in force for the bucket.
    pub fn remote_config(&self) -> RemoteConfig {
        self.local.remote_config()
    }

    /// Returns the status that the tiering and backup jobs have published.
    pub(crate) fn tiering_status(&self) -> &TieringStatus {
        &self.tiering_status
    }

    /// The checks of the objects whose records are still on the disk.
    pub(crate) fn local_copies(&self) -> &LocalCopies {
        &self.local_copies
    }

    /// The backup tasks that this node is working on.
    pub(crate) fn backup_tasks(&self) -> &BackupTasks {
        &self.backup_tasks
    }

    /// Asks a node, which may be this one, to begin a backup task or to report its progress.
    pub fn ask_for_task(&self, node_id: i32, request: TaskRequest, outbox: &mut dyn Outbox) -> Reply<TaskResponse> {
        backup_tasks::ask_for_task(&self.local, node_id, request, outbox)
    }

    /// Returns the ids and kinds of the tasks that a partition's leader has yet to finish.
    pub fn open_tasks(&self, id: PartitionId, term: LeaderEpoch) -> BTreeMap<u64, TaskKind> {
        self.backup_tasks.open_tasks(id, term)
    }

    /// Changes the progress report of a backup task. Does nothing if the task has expired.
    pub fn report_task(&self, id: PartitionId, task_id: u64, change: impl FnOnce(&mut TaskReport)) {
        self.backup_tasks.report(id, task_id, change)
    }

    /// Closes a partition to producers until `until`, on behalf of a backup task. Does nothing if that task has ended.
    pub(crate) fn close_for_task(&self, id: PartitionId, task_id: u64, until: Monotonic) {
        self.backup_tasks.close_partition(&self.local, id, task_id, until)
    }

    /// Calls `act` with the results of the last checks of the objects whose files this node has for a partition.
    pub(crate) fn with_presences<T>(&self, id: PartitionId, act: impl FnOnce(&mut Presences) -> T) -> T {
        self.local_copies.with_presences(&self.local, id, act)
    }

    /// Returns what this node last saw of the bucket.
    pub fn bucket_status(&self) -> BucketStatus {
        self.tiering_status.bucket_status()
    }

    /// Describes objects that are missing from the bucket, if a leader on this node has found any.
    pub fn missing_objects(&self) -> Option<String> {
        self.tiering_status.missing_objects()
    }

    /// Returns how many of a replica's records are on the disk and in the bucket. It reads neither.
    pub fn remote_status(&self, replica: &Arc<Replica<DataMachine>>) -> RemoteStatus {
        self.tiering_status.remote_status(replica)
    }

    // ---- Transactions, groups and queues ----

    /// Producer ids that this node may hand out.
    pub fn producer_ids(&self) -> &ProducerIds {
        &self.producer_ids
    }

    /// Asks the leader of a partition of `__consumer_offsets` to read or set the offsets of its groups. Resolves to
    /// `None` without a complete answer; the caller then retries.
    pub fn ask_about_groups(
        &self,
        request: GroupsRequest,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> impl Future<Output = Option<GroupsResponse>> + Send + use<> {
        group_backup::ask_about_groups(&self.local, request, clock, outbox)
    }

    /// How many hanging transactions this node has found and aborted since its start.
    pub fn hanging_transactions_aborted(&self) -> u64 {
        self.hanging.aborted_count()
    }

    /// Asks all coordinators about open transactions. Returns those that none of them knows, or `None` if one did not
    /// answer.
    pub fn find_hanging(
        &self,
        candidates: Vec<Candidate>,
        outbox: &mut dyn Outbox,
    ) -> impl Future<Output = Option<Vec<Candidate>>> + Send + use<> {
        hanging::find_hanging(&self.local, candidates, outbox)
    }

    /// Aborts a transaction that `find_hanging` has returned. Resolves to `false` if the transaction has changed or
    /// ended since.
    pub fn abort_hanging(
        &self,
        candidate: Candidate,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> BoxFuture<'static, Result<bool, ReplicaError>> {
        hanging::abort_hanging(&self.local, candidate, clock, outbox)
    }

    /// Returns the consumer lag at `offset`, or `None` if this node has no replica of the partition. A follower may be
    /// slightly behind.
    pub fn lag(&self, topic: Uuid, partition: i32, offset: i64) -> Option<Lag> {
        lag::lag_of(&self.local, topic, partition, offset)
    }

    /// Returns the consumer lag at a position, which may name a term or a client. Records that have replaced lost ones
    /// of that term count as unread, even below the offset (queue rule 5).
    pub fn lag_at(&self, position: &PartitionOffset) -> Option<Lag> {
        lag::lag_at(&self.local, position)
    }

    /// Asks the leaders on other nodes for the consumer lag at these positions, with one request for each node.
    pub fn request_lags(&self, positions: Vec<PartitionOffset>, outbox: &mut dyn Outbox) -> Vec<Reply<Lags>> {
        lag::request_lags(&self.local, positions, outbox)
    }

    /// Returns the topics and settings as of the newest image.
    pub fn cluster(&self) -> Arc<Cluster> {
        self.queues.cluster(&self.local)
    }

    /// Submits a request to a queue of a replica on this node. The reply is a [`data::Reply::Queue`].
    pub fn ask_queue(
        &self,
        replica: &Arc<Replica<DataMachine>>,
        queue: (&Arc<QueueId>, Origin),
        action: Action,
        clock: Clock,
        outbox: &mut dyn Outbox,
    ) -> Reply<data::Reply> {
        self.queues.ask_queue(&self.local, replica, queue, action, clock, outbox)
    }

    /// Resolves once queues have dead letters to write. Only one caller may wait.
    pub fn queues_with_dead_letters(&self) -> Reply<QueuesWithDeadLetters> {
        self.queues.queues_with_dead_letters()
    }

    /// Returns how many records were dropped from queues while this node led their partitions.
    pub fn dropped_records(&self) -> DroppedCounts {
        self.queues.dropped_records(&self.local)
    }

    /// Returns how many unfinished records retention or DeleteRecords has deleted lately, by group and topic id.
    pub fn retention_losses(&self, now: Monotonic) -> BTreeMap<(String, Uuid), u64> {
        self.queues.retention_losses(now)
    }
}
