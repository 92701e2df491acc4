//! Chooses the log to compact next. `highwater_storage::compaction` does the rewriting.
//!
//! A pass reads a whole log, and needs memory for its keys and disk space for its result. So a log is due only once
//! enough of it is uncompacted, a deadline has passed, or space is short. Among those, overdue logs go first, then
//! those with the largest share of uncompacted bytes. Several threads may compact at once, as far as memory and free
//! space allow.
//!
//! Invariant: at most one thread rewrites a log at a time.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::Arc;

use highwater_core::config::cleaner::CleanerConfig;
use highwater_core::config::topic::TopicConfig;
use highwater_protocol::ids::{Offset, Timestamp};
use highwater_storage::compaction::{CompactionOptions, CompactionResult, Dirtiness, Throttle, UnreadBatch};
use highwater_storage::error::StorageError;
use highwater_storage::journal::record::LogId;
use highwater_storage::store::{SpaceReport, Store};
use parking_lot::Mutex;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::limits::LEAST_KEY_MAP_BYTES;
use crate::node::local::LocalNode;
use crate::node::space::disk_limits::DiskAccounts;
use crate::node::space::full_disks;
use crate::replica::partition::Partition;
use crate::replica::release::KeptFor;

/// The logs that are being rewritten, by compaction or to erase trimmed records.
#[derive(Default)]
pub(crate) struct Compactions {
    running: Mutex<BTreeSet<LogId>>,
}

/// The result of compacting one log.
#[derive(Debug)]
pub struct CompactionPass {
    /// What compaction did.
    pub done: CompactionResult,
    /// The log's dirty ratio before the pass: the share of its bytes that were not compacted yet.
    pub ratio: f64,
}

struct DirtyLog {
    partition: Arc<dyn Partition>,
    bounds: CompactionOptions,
    dirtiness: Dirtiness,
    is_overdue: bool,
}

impl DirtyLog {
    fn priority(&self) -> Priority {
        Priority { has_worked: !self.dirtiness.has_failed, is_overdue: self.is_overdue, ratio: self.dirtiness.ratio() }
    }
}

/// The priority of a log for compaction; the greatest goes first. The fields are compared in their order.
#[derive(PartialEq, PartialOrd)]
struct Priority {
    /// False if the log's last pass has failed. Such a log comes last, or its failure would end every round.
    has_worked: bool,
    is_overdue: bool,
    ratio: f64,
}

impl Compactions {
    /// Compacts the log with the highest priority. Returns `None` if no log is due. Several threads may call it.
    pub(crate) fn compact(
        &self,
        local: &LocalNode,
        disk_accounts: &DiskAccounts,
        clock: Clock,
        throttle: Throttle<'_>,
        outbox: &mut dyn Outbox,
    ) -> Option<CompactionPass> {
        // Compaction needs no leader, so a node that starts alone with a wrong clock would remove tombstones early.
        if !local.context.clocks.has_heard_majority() {
            return None;
        }
        self.retry_unread_batches(local, outbox);

        let cleaner = cleaner_config(local);
        let mut due: Vec<DirtyLog> = local
            .replicas
            .partitions()
            .into_iter()
            .filter_map(|partition| dirty_log(local, disk_accounts, partition, &cleaner, clock))
            .collect();
        due.sort_by(|left, right| right.priority().partial_cmp(&left.priority()).unwrap_or(Ordering::Equal));

        let throttle: Throttle<'_> = &mut watching_space(&local.store, throttle);
        for next in due {
            let Some(handle) = local.store.handle(next.partition.log_id()) else { continue };
            let key = next.partition.key();
            if !self.claim(local, &next.partition, &next.bounds, &cleaner) {
                continue;
            }
            let was_all_read = handle.unread_batch().is_none();
            let compacted = handle.compact(&next.bounds, throttle);
            self.release(handle.id());

            let new_unread = if was_all_read { handle.unread_batch() } else { None };
            if let Some(UnreadBatch { base_offset, error, .. }) = &new_unread {
                tracing::warn!(replica = %key, offset = base_offset.0, %error, "compaction cannot read a batch, and keeps all later tombstones; see `highwater cluster health`");
            }

            match compacted {
                Ok(done) if done.is_stuck => {
                    tracing::warn!(replica = %key, "cannot compact: the keys of one batch do not fit into log.cleaner.dedupe.buffer.size; raise that setting");
                }
                Ok(CompactionResult { segments: 0, needed_bytes: Some(needed_bytes), .. }) => {
                    let free_bytes = next.bounds.free_bytes;
                    tracing::warn!(replica = %key, needed_bytes, free_bytes, "cannot compact: the new segment does not fit on the disk; free space");
                }
                // Memory may be enough for a retry and not for a pass. That must not keep the cleaner busy.
                Ok(CompactionResult { segments: 0, .. }) if new_unread.is_some() => {}
                Ok(done) => {
                    tracing::debug!(replica = %key, ?done, "compacted");
                    return Some(CompactionPass { done, ratio: next.dirtiness.ratio() });
                }
                Err(StorageError::Interrupted) => return None,
                Err(error @ StorageError::Corrupt { .. }) => next.partition.read_failed(error, outbox),
                Err(error) => tracing::warn!(replica = %key, %error, "compaction failed; the log is unchanged"),
            }
        }
        None
    }

    /// The number of logs that are being compacted.
    pub(crate) fn running_count(&self) -> usize {
        self.running.lock().len()
    }

    /// Reserves a log for the caller, unless another thread has it, or memory or disk have no space for a further pass.
    pub(super) fn claim(
        &self,
        local: &LocalNode,
        partition: &Arc<dyn Partition>,
        bounds: &CompactionOptions,
        cleaner: &CleanerConfig,
    ) -> bool {
        let most = most_compactions(local, cleaner);
        let segment_bytes = Arc::clone(partition).topic_config().segment_bytes;
        let has_space_for_all = bounds.free_bytes / most as u64 >= segment_bytes;

        let mut running = self.running.lock();
        let may_begin = running.is_empty() || (running.len() < most && has_space_for_all);
        may_begin && running.insert(partition.log_id())
    }

    /// Ends the reservation of a log, so that another thread may rewrite it.
    pub(super) fn release(&self, log: LogId) {
        self.running.lock().remove(&log);
    }

    /// Panics if a log is still reserved. Each rewrite releases its log before it returns.
    pub(crate) fn check_invariants(&self) {
        assert!(self.running.lock().is_empty(), "a log is still reserved after its rewrite");
    }

    fn retry_unread_batches(&self, local: &LocalNode, outbox: &mut dyn Outbox) {
        for (partition, _) in unread_batches(local) {
            let Some(log) = local.store.handle(partition.log_id()) else { continue };
            let Some(view) = partition.committed() else { continue };
            let limit = Arc::clone(&partition).topic_config().max_decompressed_bytes;
            if !self.running.lock().insert(log.id()) {
                continue;
            }
            let retried = log.retry_unread_batch(limit, view.log_start);
            self.release(log.id());

            match retried {
                Ok(()) => {}
                Err(error @ StorageError::Corrupt { .. }) => partition.read_failed(error, outbox),
                Err(error) => {
                    tracing::warn!(replica = %partition.key(), %error, "compaction failed; the log is unchanged")
                }
            }
        }
    }
}

/// The settings for compaction.
pub(crate) fn cleaner_config(local: &LocalNode) -> CleanerConfig {
    let image = local.image();
    CleanerConfig::of(&image.broker_settings(local.node_id(), &local.options.static_config))
}

/// Returns the compacted partitions that keep their tombstones, each with the batch that is the reason.
pub(crate) fn unread_batches(local: &LocalNode) -> Vec<(Arc<dyn Partition>, UnreadBatch)> {
    let mut batches = Vec::new();
    for partition in local.replicas.partitions() {
        if let Some(unread) = local.store.handle(partition.log_id()).and_then(|log| log.unread_batch())
            && Arc::clone(&partition).topic_config().compacts()
        {
            batches.push((partition, unread));
        }
    }
    batches
}

/// Wraps the throttle of a rewrite, so that it interrupts the rewrite when other writes have used up the free space.
pub(super) fn watching_space(store: &Store, throttle: Throttle<'_>) -> impl FnMut(u64) -> Result<(), StorageError> {
    let space = store.check_space();
    let least_bytes = kept_bytes(&space).min(space.floor / 2);
    move |bytes| {
        if store.check_space().usable() <= least_bytes {
            return Err(StorageError::Interrupted);
        }
        throttle(bytes)
    }
}

/// Lets Raft forget the entries that may be rewritten, and returns the limits of a pass.
pub(super) fn compaction_options(
    local: &LocalNode,
    partition: &Arc<dyn Partition>,
    config: &TopicConfig,
    kept_for: KeptFor,
    cleaner: &CleanerConfig,
    clock: Clock,
) -> Option<CompactionOptions> {
    let (raft_first_index, last_stable_offset) = Arc::clone(partition).compaction_input(kept_for)?;
    let space = local.store.check_space();
    // Retention deletes whole segments, which are as old as their newest record. So where it applies, segments are
    // merged only if the rolls for `max.compaction.lag.ms` would otherwise fill the memory.
    let merges = !config.deletes() || local.context.memory.segment_use().is_far_beyond_limit();
    Some(CompactionOptions {
        raft_first_index,
        last_stable_offset,
        log_start: partition.committed().map_or(Offset(0), |view| view.log_start),
        now: clock.earliest(),
        min_lag_ms: config.min_compaction_lag_ms,
        // A tombstone stays for this long by the latest clock.
        delete_retention_ms: config.delete_retention_ms.saturating_add(clock.dispute_ms),
        kept_offset: config.keeps_last_record.then_some(Offset(last_stable_offset.0 - 1)),
        map_bytes: cleaner.map_bytes / most_compactions(local, cleaner),
        inflated_bytes: config.max_decompressed_bytes,
        segment_bytes: if merges { config.segment_bytes } else { 0 },
        free_bytes: space.usable() - kept_bytes(&space),
    })
}

/// Returns how many logs may be compacted at a time. They share the memory for keys.
fn most_compactions(local: &LocalNode, cleaner: &CleanerConfig) -> usize {
    (cleaner.map_bytes / LEAST_KEY_MAP_BYTES).clamp(1, local.parallelism())
}

fn dirty_log(
    local: &LocalNode,
    disk_accounts: &DiskAccounts,
    partition: Arc<dyn Partition>,
    cleaner: &CleanerConfig,
    clock: Clock,
) -> Option<DirtyLog> {
    let config = Arc::clone(&partition).topic_config();
    if !config.compacts() {
        return None;
    }
    let log = local.store.handle(partition.log_id())?;
    // If a segment cannot be read, the pass reports that.
    let overdue = log.overdue(clock.wall, config.max_compaction_lag_ms);
    let is_overdue = overdue.map_or(true, |found| found.is_sealed_overdue);

    let is_full = !local.store.check_space().is_enough();
    let is_at_limit = disk_accounts.is_at_limit(&config);
    let kept_for = if is_full {
        KeptFor::Nobody
    } else if is_overdue || is_at_limit || full_disks::is_short_of_space(&local.store) {
        KeptFor::Alive
    } else {
        KeptFor::All
    };
    let bounds = compaction_options(local, &partition, &config, kept_for, cleaner, clock)?;

    if config.min_compaction_lag_ms > 0 {
        // This limit goes by the timestamps of the records, not by what their headers claim.
        log.ages(Timestamp(i64::MAX)).ok()?;
    }
    let dirtiness = log.dirtiness(&bounds);
    let is_worth_a_pass =
        is_full || is_at_limit || is_overdue || dirtiness.is_unfinished || dirtiness.ratio() >= config.min_dirty_ratio;
    let drops_promptly = is_at_limit || config.max_compaction_lag_ms < i64::MAX;
    let is_due = (dirtiness.dirty_bytes > 0 && is_worth_a_pass) || (drops_promptly && dirtiness.may_drop_tombstones);
    is_due.then_some(DirtyLog { partition, bounds, dirtiness, is_overdue })
}

/// Returns the free bytes that compaction leaves alone: the floor, which is for new records. Below the floor only
/// compaction may be able to free space, so it may use half of the floor, and always a quarter of what is left.
fn kept_bytes(space: &SpaceReport) -> u64 {
    if space.is_enough() { space.floor } else { (space.floor / 2).min(space.usable() / 4 * 3) }
}
