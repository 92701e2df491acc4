//! Retention: moves the log start of partitions, then deletes the segments below it.
//!
//! Replicas have different clocks, and must still agree on which records exist. So only the leader decides, and
//! proposes the new log start as an entry. It goes by whole segments, in the bucket and on the disk. Near a prefix's
//! disk limit, the log start may also move into a segment.
//!
//! Invariant: retention deletes only segments below a committed log start.

use std::sync::Arc;

use highwater_core::data;
use highwater_core::manifest::{Manifest, Row};
use highwater_protocol::ids::{Index, Offset, Timestamp};
use highwater_storage::error::StorageError;
use highwater_storage::log::{LogHandle, SegmentInfo};
use highwater_storage::store::Store;

use crate::base::clock::Clock;
use crate::base::outbox::Outbox;
use crate::error::NodeError;
use crate::limits::{NEW_SEGMENT_BYTES, ROLL_FREE_BYTES};
use crate::node::cleanup::trim;
use crate::node::cleanup::trimmed_records::is_worth_cutting;
use crate::node::health::clock_check;
use crate::node::local::LocalNode;
use crate::node::space::disk_limits::DiskAccounts;
use crate::replica::Replica;

/// Moves the log start of all partitions that are led here, as their retention settings say, and deletes segments
/// that no reader needs.
pub(crate) fn apply_retention(
    local: &LocalNode,
    disk_accounts: &DiskAccounts,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> Result<(), NodeError> {
    let mut free = local.store.check_space().free;
    for replica in local.replicas.all_data() {
        let Some(serving) = replica.serving().filter(|serving| !serving.view.is_restoring) else { continue };
        if let Err(error) =
            apply_retention_to(&local.store, disk_accounts, &replica, serving.view.log_start, &mut free, clock, outbox)
        {
            tracing::warn!(replica = %replica.key(), %error, "could not read the age of the segments; keeping them");
        }
    }
    trim_all(local, disk_accounts)
}

/// Applies retention to the partitions whose prefix is near its disk limit. At the limit, it also seals the active
/// segments of compacted partitions, which have the newest tombstones. Errors are left to the next regular run of
/// retention.
pub(crate) fn free_space_of_full_prefixes(
    local: &LocalNode,
    disk_accounts: &DiskAccounts,
    clock: Clock,
    outbox: &mut dyn Outbox,
) {
    let mut free = local.store.check_space().free;
    for replica in
        local.replicas.all_data().into_iter().filter(|replica| disk_accounts.is_near_limit(&replica.config()))
    {
        disk_accounts.request_erasure();
        let Some(serving) = replica.serving().filter(|serving| !serving.view.is_restoring) else { continue };
        drop(apply_retention_to(
            &local.store,
            disk_accounts,
            &replica,
            serving.view.log_start,
            &mut free,
            clock,
            outbox,
        ));

        let compacts = replica.config().compacts() && disk_accounts.is_at_limit(&replica.config());
        if compacts && free >= ROLL_FREE_BYTES && replica.roll_expired(serving.view.log_start, true, outbox) {
            free -= NEW_SEGMENT_BYTES;
        }
    }
}

/// Deletes the segments below every partition's committed log start. An error in one partition does not stop the
/// others.
pub(crate) fn trim_all(local: &LocalNode, disk_accounts: &DiskAccounts) -> Result<(), NodeError> {
    let mut first = Ok(());
    for replica in local.replicas.all_data() {
        let Some(view) = replica.committed() else { continue };
        first = first.and(trim::trim_replica(&local.store, disk_accounts, &replica, view.log_start));
    }
    Ok(first?)
}

fn apply_retention_to(
    store: &Store,
    disk_accounts: &DiskAccounts,
    replica: &Arc<Replica<data::DataMachine>>,
    log_start: Offset,
    free: &mut u64,
    clock: Clock,
    outbox: &mut dyn Outbox,
) -> Result<(), StorageError> {
    let Some(log) = store.handle(replica.log_id()) else { return Ok(()) };
    let config = replica.config();
    clock_check::distrust_file_times_if_behind(store, clock);
    let now = clock.earliest();

    let is_for_bucket = config.tiering.uploads() && has_active_expired(&log, config.tiering.local_retention_ms, now)?;
    let is_expired = is_for_bucket || (config.deletes() && has_active_expired(&log, config.retention_ms, now)?);
    // On a full disk, failing to create the next segment would take the partition offline.
    if *free >= ROLL_FREE_BYTES && replica.roll_expired(log_start, is_expired, outbox) {
        *free -= NEW_SEGMENT_BYTES;
    }

    // A leader that lacks the first files has lost them, unless the bucket has them.
    let first_offset = replica.reader().first_offset();
    let manifest = replica.manifest().unwrap_or_default();
    let mut start = manifest.rows().is_empty().then_some(first_offset);
    // The log start of a mirrored topic follows the source's.
    let mut deletes = config.deletes() && config.mirror.is_none();
    if planted!(MirroredTopicExpires) {
        deletes = config.deletes();
    }
    if deletes {
        // The segment that was just sealed may have received more records meanwhile.
        let on_disk = log.ages(oldest_kept(config.retention_ms, now))?;
        let segments = with_rows(&manifest, on_disk);
        start = start.max(retained_from(&segments, config.retention_ms, config.retention_bytes, now));
    }
    // With many topics, a prefix can be full before any of its segments is.
    if deletes && !config.tiering.is_enabled && disk_accounts.is_near_limit(&config) {
        start = start.max(retained_within_segment(replica, now)?);
    }

    if let Some(start) = start
        && start > log_start
    {
        drop(replica.submit(data::Request::AdvanceLogStart { log_start: start }, clock, outbox));
    }
    Ok(())
}

/// Returns the new log start if retention deletes single records instead of whole segments. Returns `None` if that
/// would free too little space.
fn retained_within_segment(
    replica: &Arc<Replica<data::DataMachine>>,
    wall: Timestamp,
) -> Result<Option<Offset>, StorageError> {
    let Some(view) = replica.committed() else { return Ok(None) };
    let config = replica.config();
    let reader = replica.reader();

    let mut start = None;
    if config.retention_ms >= 0 {
        let oldest =
            reader.find_timestamp(oldest_kept(config.retention_ms, wall), view.log_start, view.last_stable_offset)?;
        if let Some(kept) = oldest.map(|record| record.offset).filter(|kept| *kept > view.log_start) {
            // Records without a timestamp may be new, unless one that has expired follows them.
            let previous = reader.find_timestamp(Timestamp(0), Offset(kept.0 - 1), kept)?;
            start = previous.is_some_and(|record| record.offset < kept).then_some(kept);
        }
    }
    if let Ok(bytes) = u64::try_from(config.retention_bytes) {
        start = start.max(reader.offset_keeping(bytes)?);
    }

    match start.map(|start| start.min(view.last_stable_offset)) {
        Some(start) if start > view.log_start && is_worth_cutting(reader, start)? => Ok(Some(start)),
        _ => Ok(None),
    }
}

/// The timestamp of the oldest record that has not expired. With a negative `retention_ms`, records never expire.
fn oldest_kept(retention_ms: i64, wall: Timestamp) -> Timestamp {
    if retention_ms < 0 { Timestamp(i64::MIN) } else { Timestamp(wall.0.saturating_sub(retention_ms)) }
}

/// Whether all records of the active segment are known to have expired.
fn has_active_expired(log: &LogHandle, retention_ms: i64, wall: Timestamp) -> Result<bool, StorageError> {
    let oldest_kept = oldest_kept(retention_ms, wall);
    let newest = log.ages(oldest_kept)?.last().and_then(|active| active.max_timestamp);
    Ok(newest.is_some_and(|newest| newest < oldest_kept))
}

/// Returns the whole log as a list of segments in which each byte counts once: the objects in the manifest, followed by
/// the untiered part of the local segments (tiering rule 10).
fn with_rows(manifest: &Manifest, local: Vec<SegmentInfo>) -> Vec<SegmentInfo> {
    // This reuses the memory of `local`, which may be large.
    let mut segments: Vec<_> =
        local.into_iter().filter_map(|segment| untiered_part(segment, manifest.tiered_to)).collect();
    segments.splice(..0, manifest.rows().iter().map(as_segment));
    segments
}

fn as_segment(row: &Row) -> SegmentInfo {
    SegmentInfo {
        base_offset: row.offsets().start,
        next_offset: row.offsets().end,
        first_index: Index(row.index),
        bytes: row.bytes(),
        max_timestamp: Some(row.age()),
        sealed: true,
    }
}

/// Returns a segment without the bytes below `tiered_to`, as estimated from its offsets. `None` if all are below.
fn untiered_part(segment: SegmentInfo, tiered_to: Offset) -> Option<SegmentInfo> {
    if planted!(BytesCountedTwice) {
        return Some(segment);
    }

    let tiered_offsets = tiered_to.0 - segment.base_offset.0;
    let all_offsets = segment.next_offset.0 - segment.base_offset.0;
    if tiered_offsets <= 0 {
        return Some(segment);
    }
    if tiered_offsets >= all_offsets {
        return None;
    }

    let untiered_share = 1.0 - tiered_offsets as f64 / all_offsets as f64;
    Some(SegmentInfo { bytes: (segment.bytes as f64 * untiered_share) as u64, ..segment })
}

/// The first offset that retention keeps. It deletes whole sealed segments, oldest first; -1 means no limit, as in
/// Kafka. A segment of unknown age is deleted only because of its size.
fn retained_from(segments: &[SegmentInfo], retention_ms: i64, retention_bytes: i64, wall: Timestamp) -> Option<Offset> {
    let limit = u64::try_from(retention_bytes).ok();
    let mut left: u64 = segments.iter().map(counted_bytes).sum();
    let mut start = None;
    for segment in segments.iter().filter(|segment| segment.sealed) {
        let age_ms = segment.max_timestamp.map(|newest| wall.0.saturating_sub(newest.0));
        let too_old = retention_ms >= 0 && age_ms.is_some_and(|age_ms| age_ms > retention_ms);
        left -= counted_bytes(segment);
        let too_many = limit.is_some_and(|limit| left >= limit);
        if !too_old && !too_many {
            break;
        }
        start = Some(segment.next_offset);
    }
    start
}

/// The bytes of a segment that count for `retention.bytes`. A new segment without records has none.
fn counted_bytes(segment: &SegmentInfo) -> u64 {
    if segment.next_offset > segment.base_offset { segment.bytes } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn segment(number: i64, bytes: u64, newest: Option<i64>, sealed: bool) -> SegmentInfo {
        SegmentInfo {
            base_offset: Offset(number * 10),
            next_offset: Offset(number * 10 + 10),
            first_index: Index(1),
            bytes,
            max_timestamp: newest.map(Timestamp),
            sealed,
        }
    }

    fn kept(segments: &[(u64, Option<i64>)], retention_ms: i64, retention_bytes: i64) -> Option<i64> {
        let last = segments.len() - 1;
        let segments: Vec<SegmentInfo> = (0..)
            .zip(segments)
            .map(|(number, (bytes, newest))| segment(number, *bytes, *newest, usize::try_from(number) != Ok(last)))
            .collect();
        retained_from(&segments, retention_ms, retention_bytes, Timestamp(1000)).map(|offset| offset.0)
    }

    #[test]
    fn retention_takes_whole_sealed_segments_from_the_oldest_on() {
        let three = [(100, Some(100)), (100, Some(500)), (100, Some(900))];
        assert_eq!(kept(&three, -1, -1), None);
        assert_eq!(kept(&three, 900, -1), None);
        assert_eq!(kept(&three, 899, -1), Some(10));
        assert_eq!(kept(&three, 0, -1), Some(20));
        assert_eq!(kept(&three, -1, 200), Some(10));
        assert_eq!(kept(&three, -1, 201), None);
        assert_eq!(kept(&three, -1, 0), Some(20));
        assert_eq!(kept(&three, 900, 100), Some(20));
    }

    #[test]
    fn a_segment_of_unknown_age_goes_by_size_alone() {
        assert_eq!(kept(&[(100, None), (100, Some(500)), (100, Some(990))], 1, -1), None);
        assert_eq!(kept(&[(100, None), (100, None), (100, Some(990))], -1, 150), Some(10));
    }
}
