//! Chooses the log to compact next: the one with the largest share of uncompacted bytes.

use std::cmp::Ordering;
use std::sync::Arc;

use highwater_core::config::cleaner::CleanerConfig;
use highwater_core::config::topic::TopicConfig;
use highwater_protocol::ids::{Offset, Timestamp};
use highwater_storage::compaction::{CompactionOptions, CompactionResult, Dirtiness, Throttle, UnreadBatch};
use highwater_storage::error::StorageError;
use highwater_storage::store::SpaceReport;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::limits::LEAST_KEY_MAP_BYTES;
use crate::node::Node;
use crate::replica::partition::Partition;
use crate::replica::release::KeptFor;

/// The result of compacting one log.
#[derive(Debug)]
pub struct CompactionPass {
    /// What compaction did.
    pub done: CompactionResult,
    /// Share of uncompacted bytes before.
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

/// Logs with a greater priority go first. The fields count in their order.
#[derive(PartialEq, PartialOrd)]
struct Priority {
    /// A log whose last pass failed comes last, or every round would end with it.
    has_worked: bool,
    is_overdue: bool,
    ratio: f64,
}

impl Node {
    /// The settings for compaction.
    pub fn cleaner_config(&self) -> CleanerConfig {
        let image = self.image();
        CleanerConfig::of(&image.broker_settings(self.identity.node_id, &self.options.static_config))
    }

    /// Compacts the log with the highest priority. Returns `None` if no log is due. Several threads may call it.
    pub fn compact(&self, clock: Clock, throttle: Throttle<'_>, outbox: &mut dyn Outbox) -> Option<CompactionPass> {
        // Compaction needs no leader, so a node that starts alone with a wrong clock would remove tombstones early.
        if !self.context.clocks.has_heard_majority() {
            return None;
        }
        self.retry_unread_batches(outbox);

        let cleaner = self.cleaner_config();
        let mut due: Vec<DirtyLog> =
            self.partitions().into_iter().filter_map(|partition| self.candidate(partition, &cleaner, clock)).collect();
        due.sort_by(|left, right| right.priority().partial_cmp(&left.priority()).unwrap_or(Ordering::Equal));

        let throttle: Throttle<'_> = &mut self.watching_space(throttle);
        for next in due {
            let Some(handle) = self.store.handle(next.partition.log_id()) else { continue };
            let key = next.partition.key();
            if !self.claim(&next.partition, &next.bounds, &cleaner) {
                continue;
            }
            let was_all_read = handle.unread_batch().is_none();
            let compacted = handle.compact(&next.bounds, throttle);
            self.compacting.lock().remove(&handle.id());

            let new_unread = if was_all_read { handle.unread_batch() } else { None };
            if let Some(UnreadBatch { base_offset, error, .. }) = &new_unread {
                tracing::warn!(replica = %key, offset = base_offset.0, %error, "compaction cannot read a batch, and keeps all later tombstones; see `highwater cluster health`");
            }

            match compacted {
                Ok(done) if done.is_stuck => {
                    tracing::warn!(replica = %key, "cannot compact: the keys of one batch do not fit into log.cleaner.dedupe.buffer.size; raise that setting");
                }
                Ok(CompactionResult { segments: 0, needed_bytes: Some(needed_bytes), .. }) => {
                    let room_bytes = next.bounds.free_bytes;
                    tracing::warn!(replica = %key, needed_bytes, room_bytes, "cannot compact: the new segment does not fit on the disk; free space");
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

    /// Returns the compacted partitions that keep their tombstones, each with the batch that is the reason.
    pub fn unread_batches(&self) -> Vec<(Arc<dyn Partition>, UnreadBatch)> {
        let mut batches = Vec::new();
        for partition in self.partitions() {
            if let Some(unread) = self.store.handle(partition.log_id()).and_then(|log| log.unread_batch())
                && Arc::clone(&partition).topic_config().compacts()
            {
                batches.push((partition, unread));
            }
        }
        batches
    }

    fn retry_unread_batches(&self, outbox: &mut dyn Outbox) {
        for (partition, _) in self.unread_batches() {
            let Some(log) = self.store.handle(partition.log_id()) else { continue };
            let Some(view) = partition.committed() else { continue };
            let limit = Arc::clone(&partition).topic_config().max_decompressed_bytes;
            if !self.compacting.lock().insert(log.id()) {
                continue;
            }
            let retried = log.retry_unread_batch(limit, view.log_start);
            self.compacting.lock().remove(&log.id());

            match retried {
                Ok(()) => {}
                Err(error @ StorageError::Corrupt { .. }) => partition.read_failed(error, outbox),
                Err(error) => {
                    tracing::warn!(replica = %partition.key(), %error, "compaction failed; the log is unchanged")
                }
            }
        }
    }

    /// The number of logs that are being compacted.
    pub fn running_compactions(&self) -> usize {
        self.compacting.lock().len()
    }

    /// Other writes use the same free space, so the result checks it as a rewrite goes on.
    pub(crate) fn watching_space(&self, throttle: Throttle<'_>) -> impl FnMut(u64) -> Result<(), StorageError> {
        let space = self.store.check_space();
        let least_bytes = kept_bytes(&space).min(space.floor / 2);
        move |bytes| {
            if self.store.check_space().usable() <= least_bytes {
                return Err(StorageError::Interrupted);
            }
            throttle(bytes)
        }
    }

    /// How many logs may be compacted at a time. They divide the memory for keys.
    fn most_compactions(&self, cleaner: &CleanerConfig) -> usize {
        (cleaner.map_bytes / LEAST_KEY_MAP_BYTES).clamp(1, self.parallelism())
    }

    /// Reserves a log for the caller, unless another thread has it, or memory or disk have no room for a further pass.
    pub(crate) fn claim(
        &self,
        partition: &Arc<dyn Partition>,
        bounds: &CompactionOptions,
        cleaner: &CleanerConfig,
    ) -> bool {
        let most = self.most_compactions(cleaner);
        let segment_bytes = Arc::clone(partition).topic_config().segment_bytes;
        let has_room_for_all = bounds.free_bytes / most as u64 >= segment_bytes;

        let mut running = self.compacting.lock();
        let may_begin = running.is_empty() || (running.len() < most && has_room_for_all);
        may_begin && running.insert(partition.log_id())
    }

    fn candidate(&self, partition: Arc<dyn Partition>, cleaner: &CleanerConfig, clock: Clock) -> Option<DirtyLog> {
        let config = Arc::clone(&partition).topic_config();
        if !config.compacts() {
            return None;
        }
        let log = self.store.handle(partition.log_id())?;
        // If a segment cannot be read, the pass reports that.
        let overdue = log.overdue(clock.wall, config.max_compaction_lag_ms);
        let is_overdue = overdue.map_or(true, |found| found.is_sealed_overdue);

        let is_full = !self.store.check_space().is_enough();
        let is_at_limit = self.is_at_disk_limit(&config);
        let kept_for = if is_full {
            KeptFor::Nobody
        } else if is_overdue || is_at_limit || self.is_short_of_space() {
            KeptFor::Alive
        } else {
            KeptFor::All
        };
        let bounds = self.compaction_options(&partition, &config, kept_for, cleaner, clock)?;

        if config.min_compaction_lag_ms > 0 {
            // This limit goes by the timestamps of the records, not by what their headers claim.
            log.ages(Timestamp(i64::MAX)).ok()?;
        }
        let dirtiness = log.dirtiness(&bounds);
        let is_worth_a_pass = is_full
            || is_at_limit
            || is_overdue
            || dirtiness.is_unfinished
            || dirtiness.ratio() >= config.min_dirty_ratio;
        let drops_promptly = is_at_limit || config.max_compaction_lag_ms < i64::MAX;
        let is_due =
            (dirtiness.dirty_bytes > 0 && is_worth_a_pass) || (drops_promptly && dirtiness.may_drop_tombstones);
        is_due.then_some(DirtyLog { partition, bounds, dirtiness, is_overdue })
    }

    /// Lets Raft forget the entries that may be rewritten, and returns the limits of a pass.
    pub(crate) fn compaction_options(
        &self,
        partition: &Arc<dyn Partition>,
        config: &TopicConfig,
        kept_for: KeptFor,
        cleaner: &CleanerConfig,
        clock: Clock,
    ) -> Option<CompactionOptions> {
        let (raft_first_index, last_stable_offset) = Arc::clone(partition).compaction_input(kept_for)?;
        let space = self.store.check_space();
        // Retention deletes whole segments, which are as old as their newest record. So where it applies, segments are
        // merged only if the rolls for `max.compaction.lag.ms` would otherwise fill the memory.
        let merges = !config.deletes() || self.segment_use().is_far_beyond_limit();
        Some(CompactionOptions {
            raft_first_index,
            last_stable_offset,
            log_start: partition.committed().map_or(Offset(0), |view| view.log_start),
            now: clock.earliest(),
            min_lag_ms: config.min_compaction_lag_ms,
            // A tombstone stays for this long by the latest clock.
            delete_retention_ms: config.delete_retention_ms.saturating_add(clock.dispute_ms),
            kept_offset: config.keeps_last_record.then_some(Offset(last_stable_offset.0 - 1)),
            map_bytes: cleaner.map_bytes / self.most_compactions(cleaner),
            inflated_bytes: config.max_decompressed_bytes,
            segment_bytes: if merges { config.segment_bytes } else { 0 },
            free_bytes: space.usable() - kept_bytes(&space),
        })
    }
}

/// Returns the free bytes that compaction leaves alone: the floor, which is for new records. Below the floor only compaction may be
/// able to free space, so it may use half of the floor, and always a quarter of what is left.
fn kept_bytes(space: &SpaceReport) -> u64 {
    if space.is_enough() { space.floor } else { (space.floor / 2).min(space.usable() / 4 * 3) }
}
