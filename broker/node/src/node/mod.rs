//! The node: its identity, its store, the controller's replica, and the replicas that the image assigns to it.

pub(crate) mod bucket;
pub(crate) mod cleanup;
pub(crate) mod controller_client;
pub(crate) mod coordination;
pub(crate) mod health;
pub(crate) mod hosting;
pub(crate) mod joining;
pub(crate) mod leaders;
pub(crate) mod maintenance;
pub(crate) mod peer_input;
pub(crate) mod peers;
pub(crate) mod periodic;
pub(crate) mod quorum;
pub(crate) mod space;
mod start_points;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use highwater_core::config::{Setting, Settings, Value};
use highwater_core::controller::ControllerMachine;
use highwater_core::controller::image::Image;
use highwater_core::controller::operations::Mode;
use highwater_core::data::DataMachine;
use highwater_core::group::GroupMachine;
use highwater_core::txn::TxnMachine;
use highwater_protocol::ids::{LeaderEpoch, Monotonic};
use highwater_storage::disk::Disk;
use highwater_storage::journal::record::LogId;
use highwater_storage::policy::{FlushTime, GrowthWait};
use highwater_storage::store::{Options, Store};
use parking_lot::Mutex;
use uuid::Uuid;

use crate::base::clock::Clock;
use crate::base::cold_reads::ColdEntries;
use crate::base::flush::{FlushReport, FlushScope, FlushedReplicas};
use crate::base::ids::is_log_name;
use crate::base::options::NodeOptions;
use crate::base::outbox::Outbox;
use crate::cluster::identity::{Identity, random_uuid};
use crate::cluster::leaders::Leader;
use crate::cluster::progress::Progress;
use crate::cluster::progress_file::ProgressFile;
use crate::context::NodeContext;
use crate::error::{COPY_CONTROLLER_LOG, Fatal, NodeError, ReplicaError};
use crate::limits::RAFT_TICK_MS;
use crate::node::bucket::tiering_status::RemoteStatuses;
use crate::node::controller_client::RegistrationState;
use crate::node::coordination::hanging::HangingCheck;
use crate::node::coordination::producer_ids::ProducerIds;
use crate::node::coordination::promotions::Promotions;
use crate::node::coordination::queues::NodeQueues;
use crate::node::health::clock_check::ClockCheck;
use crate::node::health::memory_check::NextMemoryWarnings;
use crate::node::health::self_check::SelfCheck;
use crate::node::health::send_only_nodes::DeafNodes;
use crate::node::health::stuck_disks::StuckDisks;
use crate::node::hosting::deleted_topics::DeletedTopics;
use crate::node::hosting::new_partitions::NewPartitions;
use crate::node::hosting::{Hosting, RecoveredLogs};
use crate::node::joining::directory_check::ProgressSaves;
use crate::node::joining::journal_place::check_journal_place;
use crate::node::joining::other_clusters::OtherClusters;
use crate::node::joining::recover_cluster::finish_rejoin;
use crate::node::leaders::leader_balance::LeaderBalance;
use crate::node::peers::peer_list::PeerList;
use crate::node::peers::peer_processes::PeerProcesses;
use crate::node::periodic::PendingWork;
use crate::node::space::disk_limits::DiskAccounts;
use crate::node::space::disk_shares::DiskShares;
use crate::peer::queue::PeerQueue;
use crate::replica::Replica;
use crate::replica::partition::Partition;
use crate::replica::status::RaftStatus;

/// A whole node.
pub struct Node {
    pub(crate) options: NodeOptions,
    pub(crate) identity: Identity,
    pub(crate) disk: Arc<dyn Disk>,
    pub(crate) store: Arc<Store>,
    pub(crate) context: Arc<NodeContext>,
    pub(crate) hosting: Hosting,
    pub(crate) random: Mutex<Box<dyn FnMut() -> u64 + Send>>,
    /// The partitions that have lately rejected a new producer.
    at_producer_limit: Mutex<BTreeSet<String>>,
    /// The logs that are being compacted.
    compacting: Mutex<BTreeSet<LogId>>,
    cut_segments: Mutex<cleanup::trimmed_records::CutSegments>,
    /// From when the rate of the scrub counts: its last step, or the end of its pause.
    pub(crate) scrub_budget_since: Mutex<Monotonic>,
    /// When the periodic tasks run next.
    pub(crate) next_tasks: Mutex<Monotonic>,
    /// State of the registration with the controller.
    pub(crate) registration: Mutex<RegistrationState>,
    pub(crate) peer_list: Arc<Mutex<PeerList>>,
    pub(crate) pending_work: Mutex<PendingWork>,
    leader_balance: Mutex<LeaderBalance>,
    /// The log already says that the disk is nearly full.
    pub(crate) is_known_full: AtomicBool,
    producer_ids: ProducerIds,
    pub(crate) hanging: Mutex<HangingCheck>,
    promotions: Mutex<Promotions>,
    pub(crate) deleted_topics: DeletedTopics,
    new_partitions: NewPartitions,
    pub(crate) progress_saves: ProgressSaves,
    pub(crate) queues: NodeQueues,
    pub(crate) remote: RemoteStatuses,
    stuck_disks: StuckDisks,
    deaf_nodes: DeafNodes,
    other_clusters: OtherClusters,
    peer_processes: PeerProcesses,
    disk_accounts: DiskAccounts,
    disk_shares: DiskShares,
    /// See [`Node::has_handed_over`].
    has_handed_over: AtomicBool,
    self_check: Mutex<SelfCheck>,
    clock_check: Mutex<ClockCheck>,
    next_memory_warnings: Mutex<NextMemoryWarnings>,
}

/// Work that waits in the context holds replicas or the context itself. Nobody does it any more, and it would keep them alive.
impl Drop for Node {
    fn drop(&mut self) {
        self.context.flush.abandon();
        self.context.cold_reads.abandon();
        self.context.requests.abandon();
    }
}

impl Node {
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

        check_journal_place(disk.as_ref(), &options)?;
        let storage = Options { is_log: is_log_name, ..options.storage.clone() };
        let mut opened = Store::open(Arc::clone(&disk), &options.data_dir, storage, &mut *random)?;
        if options.storage.journal_dir.is_some() {
            tracing::info!(dir = %opened.store.journal_dir().display(), "the journal is in use");
        }
        for folder in &opened.unknown_dirs {
            tracing::warn!(folder, "ignoring a folder that is not a log; move it out of the data directory");
        }

        let identity = open_identity(disk.as_ref(), &options, &mut *random)?;
        finish_rejoin(disk.as_ref(), &options.data_dir, &identity, &mut progress, &mut opened)?;

        let election_seed = random();
        let incarnation = random();
        let progress =
            Progress::new(progress, identity.directory_id, incarnation, opened.store.durable_sequence(), clock.now);
        let context = NodeContext::new(&options, incarnation, progress, election_seed);

        let logs = opened.logs.into_iter().map(|opened| (opened.log.name().to_owned(), opened)).collect();
        let found = RecoveredLogs { logs, lost: opened.missing, has_rejoined: false };
        let hosting = Hosting::open(&opened.store, &context, &identity, found)?;

        let node = Arc::new(Self {
            options,
            identity,
            disk,
            store: opened.store,
            context,
            hosting,
            random: Mutex::new(random),
            at_producer_limit: Mutex::default(),
            compacting: Mutex::default(),
            cut_segments: Mutex::default(),
            scrub_budget_since: Mutex::new(clock.now),
            next_tasks: Mutex::new(clock.now),
            registration: Mutex::default(),
            peer_list: Arc::default(),
            pending_work: Mutex::default(),
            leader_balance: Mutex::new(LeaderBalance::new(clock.now)),
            is_known_full: AtomicBool::new(false),
            producer_ids: ProducerIds::default(),
            hanging: Mutex::default(),
            promotions: Mutex::default(),
            deleted_topics: DeletedTopics::default(),
            new_partitions: NewPartitions::default(),
            progress_saves: ProgressSaves::default(),
            queues: NodeQueues::default(),
            remote: RemoteStatuses::default(),
            stuck_disks: StuckDisks::default(),
            deaf_nodes: DeafNodes::default(),
            other_clusters: OtherClusters::default(),
            peer_processes: PeerProcesses::default(),
            disk_accounts: DiskAccounts::default(),
            disk_shares: DiskShares::default(),
            has_handed_over: AtomicBool::new(false),
            self_check: Mutex::default(),
            clock_check: Mutex::new(ClockCheck::new(clock)),
            next_memory_warnings: Mutex::default(),
        });

        node.start_controller(clock, outbox)?;
        node.update_peers(clock.now, outbox);
        node.renew_own_share();
        node.check_other_clusters(clock.now);
        let brokers = node.image().brokers.len();
        let has_others = brokers > 1 || (brokers == 0 && node.identity.founders.len() > 1);
        if has_others && node.peers_count() == 0 {
            let founders: Vec<i32> = node.identity.founders.iter().map(|founder| founder.node_id).collect();
            tracing::warn!(
                ?founders,
                "the data directory belongs to a cluster of several nodes, but --nodes lists only this one. If the others still exist, list them; otherwise this node waits for them forever"
            );
        }
        Ok(node)
    }

    /// The identity of the data directory.
    pub fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Kafka's static broker configuration, by setting name.
    pub fn static_config(&self) -> &Arc<Settings> {
        &self.options.static_config
    }

    /// Returns the value of a broker setting that is in force on this node.
    pub fn setting<T: Value>(&self, setting: Setting<T>) -> T {
        setting.get(&self.image().broker_settings(self.identity.node_id, self.static_config()))
    }

    /// Returns the value of a broker setting if it is set for this node, at runtime or at its start.
    pub fn setting_if_set<T: Value>(&self, setting: Setting<T>) -> Option<T> {
        setting.if_set(&self.image().broker_settings(self.identity.node_id, self.static_config()))
    }

    /// How many connections carry entries to each node, and how many threads each kind of background work has.
    pub fn parallelism(&self) -> usize {
        self.options.storage.parallelism
    }

    /// The data directory.
    pub fn data_dir(&self) -> &std::path::Path {
        &self.options.data_dir
    }

    /// The store, for metrics about the disk.
    pub fn store(&self) -> &Store {
        &self.store
    }

    /// The controller's replica on this node.
    pub fn controller(&self) -> &Arc<Replica<ControllerMachine>> {
        self.hosting.controller()
    }

    /// The newest committed image that this node knows.
    pub fn image(&self) -> Arc<Image> {
        self.controller().committed().unwrap_or_default()
    }

    /// The leader of a partition. The controller's topic has the nil id.
    pub fn leader(&self, topic: Uuid, partition: i32) -> Option<Leader> {
        self.context.leaders.of(topic, partition)
    }

    /// The epoch of a partition's last leader that resigned, or whose node restarted. It is not kept on disk.
    pub fn former_leader_epoch(&self, topic: Uuid, partition: i32) -> Option<LeaderEpoch> {
        self.context.leaders.former_epoch((topic, partition))
    }

    /// The nodes whose replicas of a partition are not in sync, as its leader announced: they lack committed records. A
    /// node that is away may still be in sync.
    pub fn out_of_sync_nodes(&self, topic: Uuid, partition: i32) -> Vec<i32> {
        self.context.leaders.out_of_sync((topic, partition))
    }

    /// The node on which the controller leads, if it is alive.
    pub fn controller_node(&self) -> Option<i32> {
        let node_id = self.leader(Uuid::nil(), 0)?.node_id;
        let is_there = if node_id == self.identity.node_id {
            self.controller().serving().is_some()
        } else {
            self.is_alive(node_id)
        };
        is_there.then_some(node_id)
    }

    /// The number of other nodes.
    pub(crate) fn peers_count(&self) -> usize {
        self.context.peers.nodes().len()
    }

    pub(crate) fn is_stopping(&self) -> bool {
        self.context.is_stopping.load(Ordering::Acquire)
    }

    /// Whether a node has been alive for so long that clients have connected to it. This node counts as stable.
    pub fn is_stable(&self, node_id: i32) -> bool {
        node_id == self.identity.node_id || self.context.heartbeats.is_stable(node_id)
    }

    /// Whether a node has sent a heartbeat recently. This node counts as alive.
    pub fn is_alive(&self, node_id: i32) -> bool {
        node_id == self.identity.node_id || self.context.heartbeats.is_alive(node_id)
    }

    /// The nodes that are transferring their leaderships because they are about to stop.
    pub fn stopping_nodes(&self, now: Monotonic) -> Vec<i32> {
        let mut leaving = self.context.heartbeats.stopping_nodes(now);
        if self.is_stopping() && self.peers_count() > 0 {
            leaving.push(self.identity.node_id);
        }
        leaving
    }

    /// The frames to send to another node, in order; `None` if that node is no peer.
    pub fn peer_queue(&self, node_id: i32) -> Option<Arc<PeerQueue>> {
        self.context.peers.queue_to(node_id)
    }

    /// The replica of a user topic's partition, if it is on this node.
    pub fn data(&self, topic: Uuid, partition: i32) -> Option<Arc<Replica<DataMachine>>> {
        self.hosting.data(topic, partition)
    }

    /// The group coordinator of a partition of `__consumer_offsets`, if it is on this node.
    pub fn group(&self, topic: Uuid, partition: i32) -> Option<Arc<Replica<GroupMachine>>> {
        self.hosting.group(topic, partition)
    }

    /// The transaction coordinator of a partition of `__transaction_state`, if it is on this node.
    pub fn txn(&self, topic: Uuid, partition: i32) -> Option<Arc<Replica<TxnMachine>>> {
        self.hosting.txn(topic, partition)
    }

    /// All transaction coordinators on this node.
    pub fn txns(&self) -> Vec<Arc<Replica<TxnMachine>>> {
        self.hosting.all_txns()
    }

    /// All group coordinators on this node.
    pub fn groups(&self) -> Vec<Arc<Replica<GroupMachine>>> {
        self.hosting.all_groups()
    }

    /// The replica of any partition, if it is on this node.
    pub fn partition(&self, topic: Uuid, partition: i32) -> Option<Arc<dyn Partition>> {
        self.hosting.partition(topic, partition)
    }

    /// All replicas on this node, except the controller's.
    pub fn partitions(&self) -> Vec<Arc<dyn Partition>> {
        self.hosting.partitions()
    }

    /// The Raft status of every replica on this node.
    pub fn raft_statuses(&self) -> Vec<RaftStatus> {
        self.hosting.raft_replicas().into_iter().map(|replica| replica.raft_status()).collect()
    }

    /// Producer ids that this node may hand out.
    pub fn producer_ids(&self) -> &ProducerIds {
        &self.producer_ids
    }

    /// A random id, for a new topic.
    pub fn random_id(&self) -> Uuid {
        random_uuid(&mut **self.random.lock())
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
        let watcher = self.context.leader_watchers.subscribe();
        std::future::poll_fn(move |context| {
            if holds(&node) {
                return std::task::Poll::Ready(());
            }
            watcher.wait(context.waker());
            // Check again, because a leader may have been announced before the waker was registered.
            if holds(&node) { std::task::Poll::Ready(()) } else { std::task::Poll::Pending }
        })
    }

    /// Whether so many bytes are unflushed or unsynced that the broker should take no records at all.
    pub fn is_congested(&self) -> bool {
        self.context.flush.is_congested() || self.store.above_unsynced_limit()
    }

    /// Whether this node is unfit to lead, and has just found that it leads no partition.
    pub fn has_handed_over(&self) -> bool {
        self.has_handed_over.load(Ordering::Relaxed)
    }

    /// Bytes appended and not yet flushed.
    pub fn unflushed_bytes(&self) -> usize {
        self.context.flush.bytes()
    }

    /// All bytes that were ever queued for a flush.
    pub fn appended_bytes(&self) -> u64 {
        self.context.flush.appended_bytes()
    }

    /// The most ticks in a row that a replica has missed until now, because the holder of its lock is blocked.
    pub fn missed_ticks(&self) -> u32 {
        self.context.deadlines.missed_ticks()
    }

    /// Fails if the disk has too little free space for new records.
    pub fn check_space(&self) -> Result<(), ReplicaError> {
        let space = self.store.check_space();
        if space.is_journal_full() {
            return Err(ReplicaError::JournalFull);
        }
        if space.is_enough() {
            Ok(())
        } else {
            Err(ReplicaError::DiskFull { free: space.usable(), floor: space.floor })
        }
    }

    /// Makes all appended entries durable. Returns `None` if there were none. Call it from one thread only.
    pub fn flush(&self, outbox: &mut dyn Outbox) -> Result<Option<FlushReport>, Fatal> {
        self.context.flush.flush_and_step(FlushScope::All, &self.store, outbox)
    }

    /// Like [`Self::flush`], but leaves it to the caller to let the replicas take their steps.
    pub fn flush_without_steps(
        &self,
        flushed: &mut FlushedReplicas,
        outbox: &mut dyn Outbox,
    ) -> Result<Option<FlushReport>, Fatal> {
        self.context.flush.flush(FlushScope::All, &self.store, flushed, outbox)
    }

    /// Flushes the logs with few bytes, if [`Self::flush`] would make them wait for long syncs. Call it just before that.
    pub fn flush_small_logs(&self, outbox: &mut dyn Outbox) -> Result<Option<FlushReport>, Fatal> {
        self.context.flush.flush_and_step(FlushScope::SmallLogs, &self.store, outbox)
    }

    /// Tells the node how long a flush took, which decides whether the next ones sync segments. Returns the wait before the
    /// next one.
    pub fn record_flush_time(&self, report: &FlushReport, time: FlushTime) -> Option<GrowthWait> {
        self.context.flush.record_time(&self.store, report, time)
    }

    /// Measures the delay of the disk, unless a recent flush has shown it. Call it after a flush, from the same thread.
    pub fn renew_disk_delay(&self) -> Result<(), Fatal> {
        self.store.renew_delay().map_err(|error| self.context.flush.fail(error))
    }

    /// Runs everything that is due by now.
    pub fn tick(&self, clock: Clock, outbox: &mut dyn Outbox) {
        self.renew_own_share();
        self.context.deadlines.expire(clock, outbox);
        // A replica that is blocked in a write cannot report its wait.
        self.context.delays.note_flush_wait(u64::from(self.missed_ticks()) * RAFT_TICK_MS, clock.now);
        self.check_peers(clock, outbox);
        self.check_self(clock, outbox);
        self.check_clock(clock);
        self.begin_voting(clock, outbox);
        self.run_periodic_tasks(clock, outbox);
    }

    /// Reads entries for a follower that lags, if one waits. May wait for the disk.
    pub fn read_cold_entries(&self) -> Option<ColdEntries> {
        self.context.cold_reads.read_next()
    }

    /// Returns the number of waiting reads of entries for lagging followers.
    pub fn waiting_cold_reads(&self) -> usize {
        self.context.cold_reads.count()
    }

    /// Creates and removes replicas as the newest image says.
    pub fn reconcile(&self, clock: Clock, outbox: &mut dyn Outbox) -> Result<(), NodeError> {
        self.hosting.reconcile(self, clock, outbox)
    }

    /// Transfers all leaderships to other nodes, preferably to those that have room and have been alive for a while.
    /// Returns whether some are left.
    pub fn transfer_all_leaderships(&self, outbox: &mut dyn Outbox) -> bool {
        if !self.context.is_stopping.swap(true, Ordering::AcqRel) {
            // Tell the others first, so that they do not transfer leaderships back.
            for peer in self.context.peers.nodes() {
                self.send_heartbeat_to(peer, self.heartbeat(), outbox);
            }
        }

        let liveness = &self.context.heartbeats;
        let image = self.image();
        let has_room = |node_id| liveness.can_lead(node_id) && !liveness.is_full(node_id);
        let is_well = |node_id| has_room(node_id) && !self.is_set_aside(node_id);
        let is_best =
            |node_id| is_well(node_id) && liveness.is_stable(node_id) && image.operations.mode(node_id) == Mode::Active;
        // If only full nodes are left, one of them would win the election.
        let choices: [&dyn Fn(i32) -> bool; 4] = [&is_best, &is_well, &has_room, &|node_id| liveness.can_lead(node_id)];

        let mut are_some_left = false;
        for replica in self.hosting.raft_replicas() {
            are_some_left |= choices.iter().any(|to| Arc::clone(&replica).transfer_leadership(to, outbox));
        }
        are_some_left
    }

    /// Whether a leader on this node has acknowledged records that no majority has yet.
    pub fn has_records_at_risk(&self) -> bool {
        self.hosting.raft_replicas().into_iter().any(|replica| replica.has_records_at_risk())
    }

    /// Whether this node has learned everything that the cluster decided before its start, and has all its replicas.
    pub fn is_ready(&self) -> bool {
        self.hosting.has_reconciled()
    }

    /// Returns why this node can never become ready, if so: the cluster continues without its directory, or its replica
    /// of the controller's log is offline.
    pub fn start_failure(&self) -> Option<NodeError> {
        if self.is_removed() {
            return Some(NodeError::Identity(format!(
                "node {} was removed from its cluster, and its data directory is no longer needed. To use the node again, add it with `highwater cluster add`, and start it with an empty data directory",
                self.identity.node_id
            )));
        }
        if let Some(refusal) = self.refusal() {
            return Some(NodeError::Identity(refusal));
        }
        if let Some(reason) = self.registration.lock().exclusion() {
            return Some(NodeError::Identity(reason.to_owned()));
        }

        // Read this first: the replica records a refusal before it goes offline, and may do both right now.
        let offline = self.controller().state().offline?;
        // After a disk error, [`Node::maintain`] ends the process.
        let is_of_the_disk = self.context.controller_failure.get().is_some();
        // A refusal is reported once it is saved.
        let is_failure = !is_of_the_disk && self.context.progress.may_vote() && !self.is_ready();
        if !is_failure {
            return None;
        }
        Some(NodeError::Controller { reason: format!("{offline}. {COPY_CONTROLLER_LOG}") })
    }

    /// Stops cleanly: rejects new requests, flushes everything that was appended, and leaves nothing to replay.
    pub fn stop(&self, outbox: &mut dyn Outbox) -> Result<(), Fatal> {
        self.controller().prepare_stop(outbox);
        for partition in self.partitions() {
            partition.prepare_stop(outbox);
        }
        while self.flush(outbox)?.is_some() {}

        self.controller().close(ReplicaError::Closing, outbox);
        for partition in self.partitions() {
            partition.close(ReplicaError::Closing, outbox);
        }

        self.save_progress(true);
        self.log_problems();
        let failed = self.store.checkpoint_all().map_err(|error| self.context.flush.fail(error))?;
        for (_, error) in failed {
            tracing::warn!(%error, "failed to sync a log; the next start takes its entries from the journal");
        }
        Ok(())
    }

    /// Logs the problems of replicas that would be logged soon. Call it before the process ends.
    pub fn log_problems(&self) {
        self.context.problems.log_all();
    }

    /// Starts an election for the controller. A single node also registers itself and creates its replicas.
    fn start_controller(&self, clock: Clock, outbox: &mut dyn Outbox) -> Result<(), NodeError> {
        // This publishes the image, which names the peers that have to be asked before a vote.
        self.controller().campaign(clock, outbox);
        self.update_peers(clock.now, outbox);
        self.context.progress.decide(|| self.context.peers.nodes(), clock.now);
        if self.identity.founders.len() > 1 {
            return Ok(());
        }
        self.flush_all(outbox)?;
        self.controller().tick(clock, outbox);
        self.register(clock, outbox);
        self.flush_all(outbox)?;
        self.raise_to_base_level(clock, outbox);
        self.flush_all(outbox)?;
        if let Some(reason) = self.controller().state().offline {
            return Err(NodeError::Controller { reason });
        }
        self.hosting.reconcile(self, clock, outbox)?;
        self.flush_all(outbox)
    }

    fn flush_all(&self, outbox: &mut dyn Outbox) -> Result<(), NodeError> {
        while self.flush(outbox)?.is_some() {}
        Ok(())
    }
}

/// Reads the directory's identity. A single node forms a cluster if the directory has none.
fn open_identity(
    disk: &dyn Disk,
    options: &NodeOptions,
    random: &mut dyn FnMut() -> u64,
) -> Result<Identity, NodeError> {
    let mut identity = Identity::open(disk, &options.data_dir, options.node_id, random)?;
    if identity.cluster_id.is_nil() {
        if !identity.founders.is_empty() {
            // A new cluster would not know the partitions in this directory, and delete them.
            return Err(NodeError::Identity(format!(
                "the data directory {} is waiting to rejoin its cluster: list the nodes of that cluster with --nodes",
                options.data_dir.display()
            )));
        }
        if options.nodes.keys().any(|other| *other != options.node_id) {
            return Err(NodeError::Identity(
                "the directory does not belong to a cluster yet; its nodes have to form one first".to_owned(),
            ));
        }
        let founders = vec![identity.as_founder()];
        identity.found_cluster(disk, &options.data_dir, random_uuid(random), founders)?;
    }
    Ok(identity)
}
