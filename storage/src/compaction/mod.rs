//! Compaction: keeps only the newest record of each key.
//!
//! Compaction rewrites files while the log is being appended to, read and replicated. It must not change an entry that
//! Raft or a journal replay still needs, and a crash must not bring back a deleted or aborted record.
//!
//! So it compacts only segments that are sealed, synced, below a journalled checkpoint and below Raft's first index:
//! nobody requests their entries any more, only their records. A pass first reads the keys of all records since the
//! last pass into a map of limited memory. Then it rewrites each segment that has obsolete records, and merges small
//! neighbours. Offsets never change.
//!
//! A pass ends at the last stable offset, below which the result of each transaction is known. It removes the records
//! of aborted transactions, which do not count as the newest of their key, and all markers. Segments are rewritten in
//! their order, and a marker comes after its records. So these are gone from the disk before their marker is. After a
//! segment that is skipped for lack of disk space, markers and tombstones stay: that segment may have what they delete.
//!
//! Invariant: a tombstone is removed only by a pass that has its key in the map, and has read every batch before it. So
//! the older values of its key are removed first, whatever earlier passes could or could not read.
//!
//! A file beside the segments holds the progress and says which segments may have been rewritten. If it is lost, the
//! next pass only reads more than it has to.

mod key_map;
mod lag;
mod rewrite;
mod trimmed;
mod unread;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use highwater_protocol::ids::{Index, Offset, Timestamp};
use highwater_protocol::records::batch::{BatchHeader, HEADER_BYTES};
use highwater_protocol::records::filter::{KeyedRecord, visit_keys};

use self::key_map::{KeyHash, KeyMap};
pub use self::lag::Overdue;
use self::rewrite::{Rules, SegmentRewrite, rewritten_bytes};
use crate::disk::remove_if_there;
use crate::entry::Frame;
use crate::error::StorageError;
use crate::index::aborted::AbortedTransaction;
use crate::log::LogHandle;
use crate::reader::visit_aborted;
use crate::segment::Segment;
use crate::segment_list::ListedSegment;
pub use crate::shared_log::UnreadBatch;
use crate::shared_log::{LastPass, Progress, SharedLog};

/// The file that a compaction pass writes before renaming it to a segment.
pub(crate) const TEMPORARY_SEGMENT: &str = "segment.clean";

/// Called with the number of bytes read or written. May wait to limit the rate, or return an error to stop the pass.
pub type Throttle<'a> = &'a mut dyn FnMut(u64) -> Result<(), StorageError>;

/// Limits and settings of a compaction pass.
#[derive(Clone, Copy, Debug)]
pub struct CompactionOptions {
    /// Raft's first index: entries below it are never requested.
    pub raft_first_index: Index,
    /// The committed log start.
    pub log_start: Offset,
    /// The last stable offset. Later records are left alone.
    pub last_stable_offset: Offset,
    /// The current time.
    pub now: Timestamp,
    /// `min.compaction.lag.ms`: younger records are left alone. With 0, every record counts as old enough, whatever its
    /// timestamp.
    pub min_lag_ms: i64,
    /// `delete.retention.ms`: how long a tombstone stays after a pass has first seen it.
    pub delete_retention_ms: i64,
    /// `compaction.keep.last.record`: the offset at which a tombstone stays after its time.
    pub kept_offset: Option<Offset>,
    /// Memory for the map of keys.
    pub map_bytes: usize,
    /// Limit for the decompressed records of one batch.
    pub inflated_bytes: usize,
    /// Neighbouring segments are merged up to this size.
    pub segment_bytes: u64,
    /// Disk space for new files before the old ones are deleted. A segment whose remaining records need more is
    /// left alone.
    pub free_bytes: u64,
}

/// How much of a log needs compaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Dirtiness {
    /// Bytes that the last pass has compacted.
    pub clean_bytes: u64,
    /// Bytes written since the last compaction pass.
    pub dirty_bytes: u64,
    /// Whether a tombstone may have outlived `delete.retention.ms`. After a restart, that is unknown until the first
    /// pass.
    pub may_drop_tombstones: bool,
    /// Whether an earlier pass has rewritten segments beyond the clean offset, because it was interrupted or could not
    /// read a batch.
    pub is_unfinished: bool,
    /// Whether the last compaction pass failed or made no progress.
    pub has_failed: bool,
}

/// The result of a compaction pass.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct CompactionResult {
    /// How many segments were rewritten.
    pub segments: usize,
    /// The size of the rewritten segments before the pass.
    pub bytes_before: u64,
    /// The size of the rewritten segments after the pass.
    pub bytes_after: u64,
    /// Whether compaction cannot progress, because more keys than fit into the key map claim the same offset.
    pub is_stuck: bool,
    /// The smallest free disk space with which one of the skipped segments could be rewritten.
    pub needed_bytes: Option<u64>,
}

impl Dirtiness {
    /// Returns the dirty ratio: the share of bytes that were written since the last compaction.
    pub fn ratio(&self) -> f64 {
        let all = self.clean_bytes + self.dirty_bytes;
        if all == 0 { 0.0 } else { self.dirty_bytes as f64 / all as f64 }
    }
}

impl LogHandle {
    /// Measures how much of the log needs compaction.
    pub fn dirtiness(&self, options: &CompactionOptions) -> Dirtiness {
        let Progress { clean: compacted_up_to, rewritten } = self.0.compaction_progress();
        let mut dirtiness = Dirtiness {
            clean_bytes: 0,
            dirty_bytes: 0,
            may_drop_tombstones: false,
            is_unfinished: compacted_up_to < rewritten,
            has_failed: self.0.compaction_failed.load(Ordering::Relaxed),
        };
        let segments = eligible(&self.0, compacted_up_to, options);
        let end = end_of(&segments);
        let last_pass = *self.0.last_pass.lock();
        if last_pass.is_some_and(|last| end <= last.end && last.needed_bytes > Some(options.free_bytes)) {
            // Without more room or more records, a pass would only repeat the last one.
            return dirtiness;
        }

        let is_horizon_reached =
            last_pass.is_none_or(|last| last.may_drop_tombstones(options.now, options.kept_offset));
        dirtiness.may_drop_tombstones = is_horizon_reached && !segments.is_empty() && end >= compacted_up_to;
        for segment in segments {
            let overview = segment.overview();
            if overview.next_offset <= compacted_up_to {
                dirtiness.clean_bytes += overview.end;
            } else {
                dirtiness.dirty_bytes += overview.end;
            }
        }
        dirtiness
    }

    /// Runs one pass. Call this from one thread only. After an error, each segment is still complete, either the old or
    /// the new one.
    pub fn compact(
        &self,
        options: &CompactionOptions,
        throttle: Throttle<'_>,
    ) -> Result<CompactionResult, StorageError> {
        let done = self.pass(options, throttle);
        let has_failed = done.as_ref().map_or(true, |done| done.is_stuck);
        self.0.compaction_failed.store(has_failed, Ordering::Relaxed);
        done
    }

    fn pass(&self, options: &CompactionOptions, throttle: Throttle<'_>) -> Result<CompactionResult, StorageError> {
        let shared = &self.0;
        let compacted_up_to = shared.compaction_progress().clean;
        let segments = eligible(shared, compacted_up_to, options);
        debug_assert!(
            segments.iter().all(|segment| segment.overview().next_offset <= options.last_stable_offset),
            "compaction passes the last stable offset (transaction rule 15)"
        );

        let end = end_of(&segments);
        let mut newest = KeyMap::new(options.map_bytes);
        if shared.last_pass.lock().is_none_or(|last| last.may_drop_tombstones(options.now, options.kept_offset)) {
            read_expired_tombstones(shared, &segments, compacted_up_to, &mut newest, options, throttle)?;
        }
        let until = read_keys(shared, &segments, compacted_up_to, &mut newest, options, throttle)?;

        let temporary = shared.dir.join(TEMPORARY_SEGMENT);
        let mut rules = Rules::new(shared, &newest, until, options);
        let rewritten = rewrite(shared, segments, &mut rules, &temporary, throttle);
        remove_if_there(shared.files.disk().as_ref(), &temporary)?;
        let done = rewritten?;

        let mut progress = shared.compaction_progress();
        progress.clean = compacted_up_to.max(rules.first_skipped.unwrap_or(until));
        let has_unread_batch = shared.unread_batch.lock().is_some();
        if has_unread_batch {
            // After a start, this makes a pass due.
            progress.rewritten = progress.rewritten.max(progress.clean);
        }
        if progress.clean > compacted_up_to || has_unread_batch {
            shared.save_compaction_progress(progress)?;
        }

        let next_horizon = rules.next_horizon.get();
        let kept_offset = options.kept_offset.filter(|offset| *offset < end);
        *shared.last_pass.lock() = Some(LastPass { end, needed_bytes: done.needed_bytes, next_horizon, kept_offset });
        let is_stuck = until <= compacted_up_to && end > compacted_up_to && done.segments == 0;
        Ok(CompactionResult { is_stuck, ..done })
    }
}

/// Rewrites segments that have obsolete records or are small. Releases each old one once it is replaced, because its
/// file stays open until then.
fn rewrite(
    shared: &SharedLog,
    segments: Vec<Arc<ListedSegment>>,
    rules: &mut Rules<'_>,
    temporary: &Path,
    throttle: Throttle<'_>,
) -> Result<CompactionResult, StorageError> {
    let mut done = CompactionResult::default();
    let until = rules.until;
    // Such a pass changes few segments, so it does not copy each one on trial.
    let is_only_for_tombstones = until <= shared.compaction_progress().clean;
    let below = segments.into_iter().take_while(|segment| segment.base_offset < until);
    let mut left = below.map(|segment| segment.load()).peekable();
    while let Some(first) = left.next() {
        let aborted = AbortedRecords::of(shared, &first)?;
        let may_not_fit = first.content.read().end > rules.options.free_bytes;
        if may_not_fit || is_only_for_tombstones {
            let Some(bytes) = rewritten_bytes(&first, rules, &aborted, throttle)? else { continue };
            if bytes > rules.options.free_bytes {
                rules.first_skipped.get_or_insert(first.base_offset);
                done.needed_bytes = Some(done.needed_bytes.map_or(bytes, |least| least.min(bytes)));
                continue;
            }
        }

        let mut rewriting = SegmentRewrite::begin(&first, temporary)?;
        rewriting.add_segment(first, rules, &aborted, throttle)?;
        while let Some(next) = left.next_if(|next| rewriting.can_merge(next, rules)) {
            let aborted = AbortedRecords::of(shared, &next)?;
            rewriting.add_segment(next, rules, &aborted, throttle)?;
        }
        if !rewriting.finish(throttle)? {
            continue;
        }

        // The progress is saved first. Otherwise, after a crash, a leader would send what compaction left as original entries.
        let progress = shared.compaction_progress();
        let mut must_save_progress = progress.rewritten < rules.until;
        if planted!(RewrittenInSilence) {
            must_save_progress = false;
        }
        if must_save_progress {
            shared.save_compaction_progress(Progress { rewritten: rules.until, ..progress })?;
        }

        let after = rewriting.length();
        if let Some((count, before)) = rewriting.replace(shared)? {
            done.segments += count;
            done.bytes_before += before;
            done.bytes_after += after;
        }
    }
    Ok(done)
}

/// Returns the offset after the last record of `segments`.
fn end_of(segments: &[Arc<ListedSegment>]) -> Offset {
    segments.last().map_or(Offset(0), |last| last.overview().next_offset)
}

/// The segments that may be rewritten, oldest first.
fn eligible(shared: &SharedLog, compacted_up_to: Offset, options: &CompactionOptions) -> Vec<Arc<ListedSegment>> {
    // At startup, the segment that contains the newest checkpoint must be at least as long as the checkpoint says. So
    // the checkpoint has to be in a later segment.
    let mut journalled = shared.checkpointed_index.load(Ordering::Acquire);
    if planted!(CheckpointCleaned) {
        journalled += 1;
    }

    let state = shared.state.read();
    let mut segments = Vec::new();
    for segment in state.segments.all() {
        let overview = segment.overview();
        let is_final = overview.is_sealed
            && overview.is_synced
            && overview.next_index <= options.raft_first_index
            && overview.next_offset <= options.last_stable_offset
            && overview.next_index.0 <= journalled;
        let age_ms = overview.max_timestamp().map(|newest| options.now.0.saturating_sub(newest.0));
        let is_young = options.min_lag_ms > 0
            && overview.next_offset > compacted_up_to
            && age_ms.is_some_and(|age_ms| age_ms < options.min_lag_ms);
        if !is_final || is_young {
            break;
        }
        segments.push(Arc::clone(segment));
    }
    segments
}

/// Adds to `newest` the keys of the tombstones that earlier passes have kept, and that have now expired. It stops once
/// the key map is half full.
fn read_expired_tombstones(
    shared: &SharedLog,
    segments: &[Arc<ListedSegment>],
    compacted_up_to: Offset,
    newest: &mut KeyMap,
    options: &CompactionOptions,
    throttle: Throttle<'_>,
) -> Result<(), StorageError> {
    let clean_count = segments.partition_point(|segment| segment.base_offset < compacted_up_to);
    let has_expired = |header: &BatchHeader| {
        header.has_delete_horizon()
            && header.base_timestamp <= options.now.0
            && !unread::is_behind_unread(shared, header)
    };

    visit_records(shared, &segments[..clean_count], options, throttle, has_expired, |record| {
        if newest.is_half_full() {
            return false;
        }
        if let Some(key) = record.key
            && record.is_tombstone
            && record.offset < compacted_up_to.0
        {
            newest.put(&key, record.offset);
        }
        true
    })
}

/// Reads the keys of new records until the map is full. Returns the offset up to which all keys are in the map, which
/// may be inside a batch.
fn read_keys(
    shared: &SharedLog,
    segments: &[Arc<ListedSegment>],
    compacted_up_to: Offset,
    newest: &mut KeyMap,
    options: &CompactionOptions,
    throttle: Throttle<'_>,
) -> Result<Offset, StorageError> {
    let clean_count = segments.partition_point(|segment| segment.overview().next_offset <= compacted_up_to);
    let is_new = |header: &BatchHeader| header.next_offset() > compacted_up_to;

    let mut until = end_of(segments).max(compacted_up_to);
    visit_records(shared, &segments[clean_count..], options, throttle, is_new, |record| {
        let Some(key) = record.key else { return true };
        if record.offset < compacted_up_to.0 {
            return true;
        }
        let fits = newest.put(&key, record.offset);
        if !fits {
            until = Offset(record.offset);
        }
        fits
    })?;
    Ok(until)
}

/// Visits the records of the wanted batches until `visit` returns `false`. Skips markers and aborted records, and notes a batch
/// whose records cannot be read.
fn visit_records(
    shared: &SharedLog,
    segments: &[Arc<ListedSegment>],
    options: &CompactionOptions,
    throttle: Throttle<'_>,
    is_wanted: impl Fn(&BatchHeader) -> bool,
    mut visit: impl FnMut(KeyedRecord<KeyHash>) -> bool,
) -> Result<(), StorageError> {
    let mut goes_on = true;
    for segment in segments.iter().map(ListedSegment::load) {
        let aborted = AbortedRecords::of(shared, &segment)?;
        let end = segment.content.read().end;
        segment.walk(segment.start(), end, u64::MAX, &mut |found, shown| {
            let Frame::Batch(header, _) = found.frame else { return Ok(true) };
            let mut is_aborted = aborted.contain(&header);
            if planted!(AbortedKeysCount) {
                is_aborted = false;
            }
            if header.is_control() || is_aborted || !is_wanted(&header) {
                throttle(HEADER_BYTES as u64)?;
                return Ok(true);
            }

            throttle(found.total as u64)?;
            let batch = segment.whole_frame(&found, shown)?;
            let visited = visit_keys(&header, &batch[HEADER_BYTES..], options.inflated_bytes, |record| {
                goes_on = visit(record);
                goes_on
            });
            if let Err(error) = visited {
                unread::note(shared, &header, error, options);
            }
            Ok(goes_on)
        })?;
        if !goes_on {
            break;
        }
    }
    Ok(())
}

/// The aborted transactions with records in one segment.
pub(super) struct AbortedRecords(BTreeMap<i64, Vec<AbortedTransaction>>);

impl AbortedRecords {
    fn of(shared: &SharedLog, segment: &Segment) -> Result<Self, StorageError> {
        // The marker may be in a later segment. Only a compaction removes markers, and there is just one at a time.
        let later = {
            let state = shared.state.read();
            let all = state.segments.all();
            all[all.partition_point(|other| other.base_offset < segment.base_offset)..].to_vec()
        };
        let end = segment.content.read().next_offset;
        let mut by_producer: BTreeMap<i64, Vec<AbortedTransaction>> = BTreeMap::new();
        visit_aborted(&later, segment.base_offset, end, &mut |transaction| {
            by_producer.entry(transaction.producer_id).or_default().push(transaction);
        })?;
        Ok(Self(by_producer))
    }

    /// Whether the records of a batch were aborted.
    pub(super) fn contain(&self, header: &BatchHeader) -> bool {
        if !header.is_transactional() || header.is_control() {
            return false;
        }
        let Some(aborted) = self.0.get(&header.producer_id) else { return false };
        // A producer has one transaction after the other, so its markers are in the same order.
        let offset = Offset(header.base_offset);
        let next = aborted.partition_point(|transaction| transaction.marker < offset);
        aborted.get(next).is_some_and(|transaction| transaction.contains(header.producer_id, offset))
    }
}
