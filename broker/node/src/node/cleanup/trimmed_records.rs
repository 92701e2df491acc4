//! Erases trimmed records whose segment also has later ones, and so may never be deleted.
//!
//! Such a *cut* segment waits for a pause first. Stream processors trim all the time, and their segments are gone by
//! then. Only a prefix near its limit of the disk does not wait. Nor does a segment that was already cut when this
//! process first saw its log: it may have waited under an earlier process, and an early rewrite costs only work.
//!
//! Invariant: each waiting segment belongs to a log that the last scan has seen.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use highwater_protocol::ids::{Monotonic, Offset};
use highwater_storage::compaction::Throttle;
use highwater_storage::error::StorageError;
use highwater_storage::journal::record::LogId;
use highwater_storage::reader::LogReader;
use parking_lot::Mutex;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::limits::{CUT_SEGMENT_PART, ROLL_FREE_BYTES, SEGMENT_OVERHEAD_BYTES};
use crate::node::cleanup::compaction::{self, Compactions};
use crate::node::local::LocalNode;
use crate::node::space::disk_limits::DiskAccounts;
use crate::replica::partition::Partition;
use crate::replica::release::KeptFor;

/// Erases trimmed records from the segments that also have records above the log start.
#[derive(Default)]
pub(crate) struct TrimmedRecords {
    state: Mutex<CutSegments>,
}

/// The segments that contain the log start of their partition.
#[derive(Default)]
struct CutSegments {
    /// Since when each segment has waited, by log and base offset. `None` if it already had trimmed records when this
    /// process first saw its log.
    waiting: BTreeMap<(LogId, Offset), Option<Monotonic>>,
    /// The logs that the last scan has seen.
    seen_logs: BTreeSet<LogId>,
}

struct CutSegment {
    partition: Arc<dyn Partition>,
    base_offset: Offset,
    log_start: Offset,
    is_sealed: bool,
    /// Whether the segment's prefix is near its disk limit, so that the rewrite does not wait for the pause.
    is_urgent: bool,
}

/// Whether a rewrite from this offset on frees enough of its segment. Sealing a segment costs some bytes, too.
pub(crate) fn is_worth_cutting(reader: &LogReader, log_start: Offset) -> Result<bool, StorageError> {
    let Some((freed_bytes, segment_bytes)) = reader.position_of(log_start)? else { return Ok(false) };
    Ok(freed_bytes > SEGMENT_OVERHEAD_BYTES.max(segment_bytes / CUT_SEGMENT_PART))
}

impl TrimmedRecords {
    /// Erases trimmed records from segments that also have later records, once their pause is over: it seals such a
    /// segment, and a later call rewrites it. Several threads may call it.
    pub(crate) fn erase(
        &self,
        local: &LocalNode,
        disk_accounts: &DiskAccounts,
        compactions: &Compactions,
        clock: Clock,
        throttle: Throttle<'_>,
        outbox: &mut dyn Outbox,
    ) {
        for segment in self.due_cut_segments(local, disk_accounts, clock.now) {
            let partition = Arc::clone(&segment.partition);
            let key = (partition.log_id(), segment.base_offset);
            match erase_in(local, compactions, &segment, clock, throttle, outbox) {
                Ok(true) => {}
                Ok(false) | Err(StorageError::Interrupted) => continue,
                Err(error @ StorageError::Corrupt { .. }) => partition.read_failed(error, outbox),
                Err(error) => tracing::warn!(replica = %partition.key(), %error, "failed to erase trimmed records"),
            }
            self.state.lock().waiting.insert(key, Some(clock.now));
        }
    }

    /// Panics if a segment waits whose log was not seen at the last scan.
    pub(crate) fn check_invariants(&self) {
        let state = self.state.lock();
        assert!(
            state.waiting.keys().all(|(log, _)| state.seen_logs.contains(log)),
            "a segment of an unknown log waits"
        );
    }

    fn due_cut_segments(&self, local: &LocalNode, disk_accounts: &DiskAccounts, now: Monotonic) -> Vec<CutSegment> {
        let mut segments = Vec::new();
        let mut logs = BTreeSet::new();
        for replica in local.replicas.all_data() {
            let Some(log_start) = replica.committed().map(|view| view.log_start) else { continue };
            logs.insert(replica.log_id());
            // A tiered file has to give the bytes of its object again (tiering rule 16).
            if log_start <= replica.reader().first_offset() || replica.config().tiering.is_enabled {
                continue;
            }
            let first_kept = replica.reader().segments().into_iter().find(|segment| segment.next_offset > log_start);
            if let Some(segment) = first_kept.filter(|segment| segment.base_offset < log_start) {
                let base_offset = segment.base_offset;
                // The rewrite after the pause reports a segment that cannot be read.
                let is_urgent = disk_accounts.is_near_limit(&replica.config())
                    && is_worth_cutting(replica.reader(), log_start).unwrap_or(false);
                segments.push(CutSegment {
                    partition: replica,
                    base_offset,
                    log_start,
                    is_sealed: segment.sealed,
                    is_urgent,
                });
            }
        }

        let pause_ms = local.remote_config().erasure_pause_ms();
        let mut cut_segments = self.state.lock();
        let before = std::mem::take(&mut *cut_segments);
        cut_segments.seen_logs = logs;
        segments.retain(|segment| {
            let log_id = segment.partition.log_id();
            let key = (log_id, segment.base_offset);
            let since = match before.waiting.get(&key) {
                Some(since) => *since,
                None => before.seen_logs.contains(&log_id).then_some(now),
            };
            cut_segments.waiting.insert(key, since);
            segment.is_urgent || since.is_none_or(|since| since.after_ms(pause_ms) <= now)
        });
        segments
    }
}

/// Seals a segment with trimmed records, or rewrites it if it is sealed. Returns whether its next attempt has to wait
/// for another pause.
fn erase_in(
    local: &LocalNode,
    compactions: &Compactions,
    segment: &CutSegment,
    clock: Clock,
    throttle: Throttle<'_>,
    outbox: &mut dyn Outbox,
) -> Result<bool, StorageError> {
    let partition = &segment.partition;
    if !segment.is_sealed {
        // On a full disk, failing to create the next segment would take the partition offline.
        if partition.serving().is_some() && local.store.check_space().free >= ROLL_FREE_BYTES {
            Arc::clone(partition).seal(outbox);
        }
        return Ok(false);
    }
    let Some(log) = local.store.handle(partition.log_id()) else { return Ok(false) };
    if !log.has_trimmed_records(segment.log_start)? {
        return Ok(true);
    }

    let cleaner = compaction::cleaner_config(local);
    let config = Arc::clone(partition).topic_config();
    let kept_for = if segment.is_urgent { KeptFor::Alive } else { KeptFor::All };
    let Some(options) = compaction::compaction_options(local, partition, &config, kept_for, &cleaner, clock) else {
        return Ok(false);
    };
    if !compactions.claim(local, partition, &options, &cleaner) {
        return Ok(false);
    }
    let erased =
        log.erase_trimmed(segment.log_start, &options, &mut compaction::watching_space(&local.store, throttle));
    compactions.release(log.id());

    let erased = erased?;
    if let Some(needed_bytes) = erased.needed_bytes {
        tracing::warn!(replica = %partition.key(), needed_bytes, "cannot erase trimmed records: the new segment does not fit on the disk; free space");
        return Ok(true);
    }
    Ok(erased.segments > 0)
}
