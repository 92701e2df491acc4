//! A replica: one log, one Raft node and one machine under one lock.
//!
//! Requests, messages and ticks go through [`Replica::locked_step`], whose file describes the order of its parts. A
//! panic inside takes only this replica offline. Raft reports fatal errors by panics.
//!
//! The large parts of a step are `#[inline(never)]`. Other crates then call this crate's copy of that generic code,
//! instead of compiling their own.
//!
//! Invariant: applied <= committed <= folded == the last entry of the log, or the last batch that is [`held`].

mod backlog;
mod bursts;
pub(crate) mod catch_up;
mod commit_notices;
pub(crate) mod conf_change;
pub(crate) mod conflict;
mod durability;
mod election_clock;
pub(crate) mod flush_mailbox;
pub(crate) mod flush_request;
mod fold;
pub(crate) mod held;
pub(crate) mod hibernate;
pub(crate) mod in_sync;
mod leadership;
pub(crate) mod learners;
pub(crate) mod locked_step;
pub(crate) mod membership;
mod memory;
mod offline;
pub(crate) mod open;
pub(crate) mod page_cache_loss;
pub(crate) mod partition;
mod pipelines;
pub(crate) mod propose;
pub(crate) mod raft_logger;
mod raft_node;
pub(crate) mod raft_step;
pub(crate) mod raft_storage;
pub(crate) mod read_index;
pub(crate) mod rebuild;
pub(crate) mod release;
mod replicate;
pub(crate) mod replies;
mod slow_disk;
mod split_votes;
pub(crate) mod status;
mod suspect_batches;
mod tick_interval;
pub(crate) mod tiering;
pub(crate) mod typed_reply;
pub(crate) mod unpersisted_readies;
pub(crate) mod unstable_bytes;
pub(crate) mod view;

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Weak};

use highwater_core::cluster::Cluster;
use highwater_core::config::topic::TopicConfig;
use highwater_core::controller::topics::is_internal;
use highwater_core::machine::{Machine, Outcome};
use highwater_core::manifest::Manifest;
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch, Monotonic, Offset};
use highwater_storage::error::StorageError;
use highwater_storage::journal::record::{self, LogId};
use highwater_storage::log::{LogHandle, Snapshot};
use highwater_storage::reader::LogReader;
use parking_lot::{Mutex, RwLock};

use crate::base::clock::Clock;
use crate::base::deadlines::DeadlineTarget;
use crate::base::fetch_waiters::FetchWaiters;
use crate::base::first_fetches::FirstFetches;
use crate::base::flush::FlushTarget;
use crate::base::ids::ReplicaKey;
use crate::base::outbox::Outbox;
use crate::cluster::state_memory::StateAccount;
use crate::context::NodeContext;
use crate::error::ReplicaError;
use crate::replica::durability::{Durability, FlushPlan, journal_hard_state};
use crate::replica::election_clock::Waits;
use crate::replica::flush_mailbox::FlushMailbox;
use crate::replica::flush_request::PendingChanges;
use crate::replica::held::HeldBatches;
use crate::replica::leadership::Leadership;
use crate::replica::raft_node::RaftNode;
use crate::replica::raft_storage::{RaftStorage, term_number};
use crate::replica::read_index::ReadIndexes;
use crate::replica::replies::Replies;
use crate::replica::split_votes::Yields;
use crate::replica::tick_interval::TickHistory;
use crate::replica::unstable_bytes::UnstableBytes;
use crate::replica::view::{PublishedView, Serving};

/// The state of a replica, for operators.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaState {
    /// Bytes in the segment files.
    pub log_bytes: u64,
    /// Number of segment files.
    pub segments: usize,
    /// The current term.
    pub epoch: LeaderEpoch,
    /// Whether the start found that acknowledged records, which were only in the page cache, are lost.
    pub has_lost_records: bool,
    /// Why the replica is offline, if it is.
    pub offline: Option<String>,
}

/// Whether acknowledged records are, or were, only in the page cache.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum PageCache {
    /// All acknowledged records are durable.
    Closed,
    /// Acknowledged records may be only in the page cache of this boot.
    Open,
    /// Acknowledged records were only in the page cache of an earlier boot, so they are lost.
    Lost,
}

/// A replica of a partition with the machine `M`.
pub struct Replica<M: Machine> {
    this: Weak<Self>,
    key: ReplicaKey,
    /// The replica's id in its Raft group.
    raft_id: u64,
    log: LogHandle,
    reader: LogReader,
    inner: Mutex<Inner<M>>,
    /// Whether another thread has already waited for the present holder of the lock, and given up.
    was_blocked: AtomicBool,
    /// The flusher's results. The lock's holder takes them after unlocking.
    pub(crate) mailbox: FlushMailbox,
    /// Whether this is the controller's replica, whose view is the image.
    pub(crate) is_controller: bool,
    /// Whether this replica belongs to the controller or to a coordinator.
    is_internal: bool,
    /// Whether this replica has stopped for good, for readers without the lock.
    is_offline: AtomicBool,
    /// Whether producers should wait because the last entry has not left for a majority, for readers without the lock.
    has_backlog: AtomicBool,
    /// Whether batches are held or Readys are not durable yet, for readers without the lock.
    is_busy: AtomicBool,
    /// Whether the start found that acknowledged records, which were only in the page cache, are lost.
    has_lost: bool,
    pub(crate) published: PublishedView<M::View>,
    /// The machine's manifest, for readers without the lock.
    manifest: RwLock<Option<Arc<Manifest>>>,
    /// The topic's configuration, for requests that do not hold the lock yet.
    config: RwLock<Arc<TopicConfig>>,
    /// The offset after the records that a single voter has acknowledged before their commit, for readers without the
    /// lock.
    acknowledged_end: AtomicI64,
    waiters: FetchWaiters,
    first_fetches: FirstFetches,
    context: Arc<NodeContext>,
}

/// The state that the lock protects.
pub(crate) struct Inner<M: Machine> {
    raft: RaftNode,
    pub(crate) machine: M,
    /// What the machine's state counts in the node's memory.
    state_account: Option<StateAccount>,
    pub(crate) replies: Replies<M::Reply>,
    /// Views of entries that are not committed yet, ordered by index.
    pub(crate) views: VecDeque<PendingView<M::View>>,
    pub(crate) folded: EntryId,
    /// The last folded entry that is not a batch. Followers act on its commit, so they learn of that at once.
    last_internal: Index,
    pub(crate) held: HeldBatches<M::Reply>,
    durability: Durability,
    leadership: Leadership,
    /// Time of the next Raft tick. `None` for a single replica and during hibernation.
    pub(crate) next_tick: Option<Monotonic>,
    tick_history: TickHistory,
    waits: Waits,
    yields: Yields,
    /// When the node wakes this replica.
    pub(crate) registered_deadline: Option<Monotonic>,
    pub(crate) read_indexes: ReadIndexes,
    /// The last entry that all replicas store, as the leader sent it.
    pub(crate) leader_held_by_all: Index,
    /// Appended bytes that the node does not count for the next start point yet.
    unreported_growth: usize,
    pub(crate) least_reported_growth: usize,
    /// Index of the last applied membership change.
    pub(crate) membership_index: Index,
    /// The number of the Ready whose flush makes the commit of the last membership change durable.
    pub(crate) membership_ready: u64,
    /// Snapshots of rolls that are not applied yet.
    pub(crate) rolls: VecDeque<Snapshot>,
    /// Entries that may change the manifest were folded or removed since it was last published.
    pub(crate) has_new_manifest: bool,
    pub(crate) config: Arc<TopicConfig>,
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) offline: Option<ReplicaError>,
    pub(crate) outcome: Outcome<M::Reply>,
    /// Published bytes that consumers of committed records cannot read yet.
    pub(crate) unstable: UnstableBytes,
}

pub(crate) struct PendingView<V> {
    pub(crate) index: Index,
    pub(crate) view: V,
    pub(crate) bytes: usize,
}

impl<M: Machine> Replica<M> {
    pub(crate) fn new(
        key: ReplicaKey,
        raft: RaftNode,
        (machine, views): (M, Vec<(Index, M::View)>),
        page_cache: PageCache,
        config: Arc<TopicConfig>,
        cluster: Arc<Cluster>,
        context: &Arc<NodeContext>,
    ) -> Arc<Self> {
        let folded = raft.store().last();
        debug_assert!(
            term_number(folded) <= raft.term(),
            "a replica starts below the term of its last entry (safety rule 3)"
        );

        let is_controller = key.topic == crate::base::ids::CONTROLLER;
        let durability = Durability::new(&raft.hard_state(), page_cache == PageCache::Open);
        let raft_id = raft.id();
        let log = raft.store().log.handle();
        let reader = raft.store().log.reader();
        let views = views.into_iter().map(|(index, view)| PendingView { index, view, bytes: 0 }).collect();
        let manifest = RwLock::new(machine.manifest());
        let mut inner = Inner {
            raft,
            machine,
            state_account: M::STATE_KIND.map(|kind| context.memory.open_account(kind)),
            replies: Replies::new(),
            views,
            folded,
            last_internal: folded.index,
            held: HeldBatches::default(),
            durability,
            leadership: Leadership::default(),
            next_tick: None,
            tick_history: TickHistory::new(folded.index.0),
            waits: Waits::default(),
            yields: Yields::default(),
            registered_deadline: None,
            read_indexes: ReadIndexes::default(),
            leader_held_by_all: Index(0),
            unreported_growth: 0,
            least_reported_growth: 0,
            membership_index: Index(0),
            membership_ready: 0,
            rolls: VecDeque::new(),
            has_new_manifest: false,
            config,
            cluster,
            offline: None,
            outcome: Outcome::default(),
            unstable: UnstableBytes::default(),
        };
        inner.wake();
        inner.count_state();
        Arc::new_cyclic(|this| Self {
            this: Weak::clone(this),
            is_internal: is_controller || is_internal(&key.topic),
            is_offline: AtomicBool::new(false),
            has_backlog: AtomicBool::new(false),
            is_busy: AtomicBool::new(false),
            key,
            raft_id,
            log,
            reader,
            config: RwLock::new(Arc::clone(&inner.config)),
            inner: Mutex::new(inner),
            was_blocked: AtomicBool::new(false),
            mailbox: FlushMailbox::default(),
            is_controller,
            has_lost: page_cache == PageCache::Lost,
            published: PublishedView::empty(),
            manifest,
            acknowledged_end: AtomicI64::new(0),
            waiters: FetchWaiters::default(),
            first_fetches: FirstFetches::default(),
            context: Arc::clone(context),
        })
    }

    /// The partition and its name.
    pub fn key(&self) -> &ReplicaKey {
        &self.key
    }

    pub(crate) fn raft_id(&self) -> u64 {
        self.raft_id
    }

    /// The log's id.
    pub fn log_id(&self) -> LogId {
        self.log.id()
    }

    /// The published view, or `None` if this replica does not serve.
    pub fn serving(&self) -> Option<Serving<M::View>> {
        self.published.serving()
    }

    /// The newest view that is known to be committed, whichever node leads.
    pub fn committed(&self) -> Option<M::View> {
        self.published.committed()
    }

    /// The offset after the records that this replica has acknowledged, as the only voter, before they were committed.
    /// The next flush commits them. 0 if there are none since it leads.
    pub fn acknowledged_end(&self) -> Offset {
        Offset(self.acknowledged_end.load(Ordering::Acquire))
    }

    fn set_acknowledged_end(&self, end: Offset) {
        self.acknowledged_end.store(end.0, Ordering::Release);
    }

    /// The known commit index.
    pub(crate) fn committed_index(self: &Arc<Self>) -> Index {
        self.with_lock(|inner| Index(inner.raft.committed()))
    }

    /// The commit index, if the published view includes it. It may not while the replica is offline or waits for a
    /// truncation.
    pub(crate) fn published_index(self: &Arc<Self>) -> Option<Index> {
        self.with_lock(|inner| {
            let mut publishes = inner.offline.is_none() && !inner.durability.is_stalled();
            if planted!(CommitCountsAsImage) {
                publishes = true;
            }
            publishes.then(|| inner.committed())
        })
    }

    /// Reads the log without the replica's lock.
    pub fn reader(&self) -> &LogReader {
        &self.reader
    }

    /// Returns the manifest of the partition's objects in the bucket, as of the last folded entry. `None` for a machine
    /// that is never tiered.
    pub fn manifest(&self) -> Option<Arc<Manifest>> {
        self.manifest.read().clone()
    }

    /// Handles a read error. Damaged or unreadable bytes take this replica offline. If the process lacks file
    /// descriptors or memory, only this read has failed.
    pub fn read_failed(self: &Arc<Self>, error: StorageError, outbox: &mut dyn Outbox) {
        if error.is_lack_of_resources() {
            tracing::error!(replica = %self.key, %error, "reading from the log failed");
        } else {
            Arc::clone(self).log_failed(error, outbox);
        }
    }

    /// The fetches that wait at this replica.
    pub fn waiters(&self) -> &FetchWaiters {
        &self.waiters
    }

    /// The state of this replica, for operators.
    pub fn state(self: &Arc<Self>) -> ReplicaState {
        self.with_lock(|inner| {
            let reader = inner.raft.store().log.reader();
            ReplicaState {
                log_bytes: reader.bytes(),
                segments: reader.segment_count(),
                epoch: inner.epoch(),
                has_lost_records: self.has_lost,
                offline: inner.offline.as_ref().map(ToString::to_string),
            }
        })
    }

    /// Sets the topic's configuration and the cluster's state. Returns whether the machine needs a command for that.
    pub(crate) fn configure(self: &Arc<Self>, config: Arc<TopicConfig>, cluster: Arc<Cluster>) -> bool {
        self.with_lock(|inner| {
            *self.config.write() = Arc::clone(&config);
            inner.config = config;
            inner.cluster = cluster;
            inner.machine.needs_update(&inner.config)
        })
    }

    /// The topic's configuration.
    pub fn config(self: &Arc<Self>) -> Arc<TopicConfig> {
        Arc::clone(&self.config.read())
    }

    /// Queues everything that is not durable yet, for a clean stop: the commit index, which otherwise goes along with
    /// later records, and entries that are only in the page cache.
    pub(crate) fn prepare_stop(self: &Arc<Self>, outbox: &mut dyn Outbox) {
        self.locked_step(outbox, |replica, inner, outbox| {
            if inner.offline.is_some() {
                return;
            }
            replica.log_records_at_risk(inner);

            if let Some(FlushPlan { changes, sync_segments }) = inner.durability.plan_final_flush() {
                replica.queue_flush(PendingChanges { changes, sync_segments, ..PendingChanges::default() }, outbox);
            }
        });
    }

    /// Takes this replica offline if its log lacks the entry `to`, with which a transferred log ends. Returns the hard
    /// state for the transferred log. Entries beyond `to` were never committed (safety rule 11).
    pub(crate) fn retire_if_behind(
        self: &Arc<Self>,
        to: EntryId,
        outbox: &mut dyn Outbox,
    ) -> Option<record::HardState> {
        let retired = self.locked_step(outbox, |replica, inner, outbox| {
            let raft = &inner.raft;
            let has_entry = inner.raft.store().log.term_at(to.index) == Some(to.term);
            let mut is_needed = !raft.is_leader() && to.index.0 > raft.committed() && !has_entry;
            if planted!(FilesTakenAnyway) {
                is_needed = true;
            }
            if !is_needed || !inner.takes_input() {
                return None;
            }
            let state = journal_hard_state(&raft.hard_state());
            replica.go_offline(inner, ReplicaError::Closing, outbox);
            Some(state)
        });
        retired.flatten()
    }

    /// The topic's configuration and the cluster's state.
    pub(crate) fn environment(self: &Arc<Self>) -> (Arc<TopicConfig>, Arc<Cluster>) {
        self.with_lock(|inner| (Arc::clone(&inner.config), Arc::clone(&inner.cluster)))
    }

    /// Stops serving, because the partition is deleted or the node stops.
    pub(crate) fn close(self: &Arc<Self>, rejection: ReplicaError, outbox: &mut dyn Outbox) {
        self.locked_step(outbox, |replica, inner, outbox| replica.go_offline(inner, rejection, outbox));
    }

    /// Runs `act` on the log under the lock, for background work.
    pub(crate) fn with_log<T>(self: &Arc<Self>, act: impl FnOnce(&mut RaftStorage) -> T) -> T {
        self.with_lock(|inner| act(inner.raft.mut_store()))
    }

    /// Deletes the segments below a committed log start or tiered offset, except those that another replica still
    /// lacks.
    pub(crate) fn trim(self: &Arc<Self>, below: Offset) -> Result<(), StorageError> {
        let _freed_after_unlock = self.reader.hold_files(below);
        self.with_lock(|inner| {
            let held_by_all = inner.held_by_all(&self.context.heartbeats);
            inner.raft.mut_store().trim(below, held_by_all)
        })
    }

    /// Deletes the segments below an offset to free disk space, even those that another replica still lacks.
    pub(crate) fn trim_for_space(self: &Arc<Self>, below: Offset) -> Result<(), StorageError> {
        let _freed_after_unlock = self.reader.hold_files(below);
        self.with_log(|storage| storage.trim(below, Index(u64::MAX)))
    }

    /// Panics if the state of this replica contradicts itself. Call it only while no step runs.
    pub(crate) fn check_invariants(&self) {
        let inner = self.inner.lock();
        // A failure or a panic may have ended a step halfway.
        if inner.offline.is_some() {
            return;
        }
        let term = inner.raft.term();
        inner.durability.check_invariants(term);
        inner.leadership.check_invariants(inner.raft.is_leader().then_some(term), inner.folded.index);
    }

    pub(crate) fn context(&self) -> &NodeContext {
        &self.context
    }
}

impl<M: Machine> Inner<M> {
    pub(crate) fn epoch(&self) -> LeaderEpoch {
        LeaderEpoch(i32::try_from(self.raft.term()).unwrap_or(i32::MAX))
    }
}

impl<M: Machine> FlushTarget for Replica<M> {
    fn flushed(&self, ready: u64, has_truncation: bool) {
        self.mailbox.put_flushed(ready);
        if has_truncation {
            self.mailbox.put_truncated();
        }
    }

    fn step_after_flush(self: Arc<Self>, outbox: &mut dyn Outbox) {
        self.handle_mailbox(outbox);
    }

    fn log_failed(self: Arc<Self>, error: StorageError, outbox: &mut dyn Outbox) {
        self.mailbox.put_failure(error);
        self.handle_mailbox(outbox);
    }
}

impl<M: Machine> DeadlineTarget for Replica<M> {
    fn is_blocked(&self) -> bool {
        Replica::is_blocked(self)
    }

    fn expire(self: Arc<Self>, clock: Clock, outbox: &mut dyn Outbox) {
        self.tick(clock, outbox);
    }
}

pub(crate) fn panic_text(panic: &(dyn std::any::Any + Send)) -> String {
    if let Some(text) = panic.downcast_ref::<String>() {
        text.clone()
    } else if let Some(text) = panic.downcast_ref::<&str>() {
        (*text).to_owned()
    } else {
        "a panic without a message".to_owned()
    }
}
