//! A partition as readers and background work see it, whichever machine it has.

use std::sync::Arc;

use highwater_core::config::topic::TopicConfig;
use highwater_core::machine::Machine;
use highwater_core::manifest::Manifest;
use highwater_core::producer::OpenTransaction;
use highwater_core::view::View;
use highwater_protocol::ids::{EntryId, Index, Offset};
use highwater_storage::error::StorageError;
use highwater_storage::journal::record::LogId;
use highwater_storage::reader::LogReader;

use crate::base::clock::Clock;
use crate::base::fetch_waiters::FetchWaiters;
use crate::base::first_fetches::FirstFetches;
use crate::base::ids::ReplicaKey;
use crate::base::outbox::Outbox;
use crate::error::ReplicaError;
use crate::replica::release::KeptFor;
use crate::replica::replies::Reply;
use crate::replica::view::Serving;
use crate::replica::{Replica, ReplicaState};

/// A log with offsets, which clients can read.
pub trait Partition: Send + Sync {
    /// The partition and its name.
    fn key(&self) -> &ReplicaKey;
    /// The log's id.
    fn log_id(&self) -> LogId;
    /// The published view, or `None` if this replica does not serve, or is being restored.
    fn serving(&self) -> Option<Serving<View>>;
    /// Whether this replica leads and is not transferring its leadership.
    fn takes_requests(self: Arc<Self>) -> bool;
    /// The newest view that is known to be committed, whichever node leads. `None` while it is being restored.
    fn committed(&self) -> Option<View>;
    /// The offset after the records that a single voter has acknowledged before their commit; 0 if there are none.
    fn acknowledged_end(&self) -> Offset;
    /// Whether this replica leads, and may send a consumer at this offset to the replica on a node.
    fn can_follower_serve(self: Arc<Self>, node_id: i32, offset: Offset) -> bool;
    /// The transactions that are open in this partition.
    fn open_transactions(self: Arc<Self>) -> Vec<OpenTransaction>;
    /// Reads the files on the disk without the replica's lock. `find` reads wherever the records are.
    fn reader(&self) -> &LogReader;
    /// What the bucket has of this partition, as of the last folded entry. `None` if it is never tiered.
    fn manifest(&self) -> Option<Arc<Manifest>>;
    /// The fetches that wait at this replica.
    fn waiters(&self) -> &FetchWaiters;
    /// Where consumers began to read this replica.
    fn first_fetches(&self) -> &FirstFetches;
    /// Whether this replica has stopped for good. This takes no lock.
    fn is_offline(&self) -> bool;
    /// Whether the start found that acknowledged records, which were only in the page cache, are lost. This takes no
    /// lock.
    fn has_lost_records(&self) -> bool;
    /// The state of this replica, for operators.
    fn state(self: Arc<Self>) -> ReplicaState;
    /// Handles a read error: see [`Replica::read_failed`].
    fn read_failed(self: Arc<Self>, error: StorageError, outbox: &mut dyn Outbox);
    /// Starts an election.
    fn campaign(self: Arc<Self>, clock: Clock, outbox: &mut dyn Outbox);
    /// The topic's configuration.
    fn topic_config(self: Arc<Self>) -> Arc<TopicConfig>;
    /// The first index that Raft keeps, and the last stable offset, for compaction. `None` if the log must not be
    /// compacted now.
    fn compaction_input(self: Arc<Self>, kept_for: KeptFor) -> Option<(Index, Offset)>;
    /// Rolls the active segment, if this replica leads and the segment has records. Returns whether it rolled.
    fn seal(self: Arc<Self>, outbox: &mut dyn Outbox) -> bool;
    /// Records that the snapshot as of this entry is durable.
    fn snapshot_saved(self: Arc<Self>, saved: EntryId);
    /// Resolves once a majority has confirmed, after this call, that this replica leads.
    fn confirm_leadership(self: Arc<Self>, outbox: &mut dyn Outbox) -> Reply<()>;
    /// Queues everything that is not durable yet, for a clean stop.
    fn prepare_stop(self: Arc<Self>, outbox: &mut dyn Outbox);
    /// Stops serving.
    fn close(self: Arc<Self>, rejection: ReplicaError, outbox: &mut dyn Outbox);
}

impl<M: Machine<View = View>> Partition for Replica<M> {
    fn key(&self) -> &ReplicaKey {
        self.key()
    }

    fn log_id(&self) -> LogId {
        self.log_id()
    }

    fn serving(&self) -> Option<Serving<View>> {
        self.serving().filter(|serving| !serving.view.is_restoring)
    }

    fn takes_requests(self: Arc<Self>) -> bool {
        self.published.is_serving() && self.with_lock(|inner| inner.why_not_deciding().is_none())
    }

    fn committed(&self) -> Option<View> {
        if planted!(StableBeforeCommit) {
            let folded = self.inner.lock().machine.view().last_stable_offset;
            return self.committed().map(|view| View { last_stable_offset: folded.min(view.high_watermark), ..view });
        }
        self.committed().filter(|view| !view.is_restoring)
    }

    fn acknowledged_end(&self) -> Offset {
        self.acknowledged_end()
    }

    fn can_follower_serve(self: Arc<Self>, node_id: i32, offset: Offset) -> bool {
        Replica::can_follower_serve(&self, node_id, offset)
    }

    fn open_transactions(self: Arc<Self>) -> Vec<OpenTransaction> {
        self.with_lock(|inner| inner.machine.open_transactions(inner.epoch()))
    }

    fn reader(&self) -> &LogReader {
        self.reader()
    }

    fn manifest(&self) -> Option<Arc<Manifest>> {
        self.manifest()
    }

    fn waiters(&self) -> &FetchWaiters {
        self.waiters()
    }

    fn first_fetches(&self) -> &FirstFetches {
        &self.first_fetches
    }

    fn is_offline(&self) -> bool {
        self.is_offline()
    }

    fn has_lost_records(&self) -> bool {
        self.has_lost
    }

    fn state(self: Arc<Self>) -> ReplicaState {
        Replica::state(&self)
    }

    fn read_failed(self: Arc<Self>, error: StorageError, outbox: &mut dyn Outbox) {
        Replica::read_failed(&self, error, outbox);
    }

    fn campaign(self: Arc<Self>, clock: Clock, outbox: &mut dyn Outbox) {
        Replica::campaign(&self, clock, outbox);
    }

    fn topic_config(self: Arc<Self>) -> Arc<TopicConfig> {
        self.config()
    }

    fn compaction_input(self: Arc<Self>, kept_for: KeptFor) -> Option<(Index, Offset)> {
        let view = self.committed()?;
        let mut stable = view.last_stable_offset;
        if planted!(UnstableCompacted) {
            stable = view.high_watermark;
        }
        Some((self.release_for_compaction(kept_for), stable))
    }

    fn seal(self: Arc<Self>, outbox: &mut dyn Outbox) -> bool {
        self.roll_expired(Offset(0), true, outbox)
    }

    fn snapshot_saved(self: Arc<Self>, saved: EntryId) {
        self.with_log(|storage| storage.snapshot_saved(saved));
    }

    fn confirm_leadership(self: Arc<Self>, outbox: &mut dyn Outbox) -> Reply<()> {
        Replica::confirm_leadership(&self, outbox)
    }

    fn prepare_stop(self: Arc<Self>, outbox: &mut dyn Outbox) {
        Replica::prepare_stop(&self, outbox);
    }

    fn close(self: Arc<Self>, rejection: ReplicaError, outbox: &mut dyn Outbox) {
        Replica::close(&self, rejection, outbox);
    }
}
