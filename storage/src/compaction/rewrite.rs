//! Rewrites sealed segments without obsolete records, and merges neighbours as long as they fit into one file.
//!
//! A segment and its index are two files, and a merge replaces several segments, but only one rename is atomic. The
//! order of the steps has to make every crash harmless.
//!
//! A gap frame takes the place of removed entries of one term, and says at which index and offset the log continues.
//! The new file is written under a temporary name and synced. Then the first old segment's index is deleted, the new
//! file is renamed to that segment, the other old files are deleted, and a new index is written.
//!
//! Invariant: after a crash at any step, recovery finds either the old or the new file complete, and never with the
//! other one's index. Recovery deletes old segments whose content is inside the new file.

use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use highwater_protocol::ids::{EntryId, Offset};
use highwater_protocol::records::batch::Batch;
use highwater_protocol::records::filter::{Filtered, KeyedRecord, delete_horizon, filtered, trimmed};

use super::key_map::{KeyHash, KeyMap};
use super::{AbortedRecords, CompactionOptions, Throttle, unread};
use crate::disk::{DiskFile, OpenMode, remove_if_there};
use crate::disk_queue::DiskWork;
use crate::entry::{Frame, FrameKind, INTERNAL_HEADER, internal_frame, parse_trusted};
use crate::error::{Context, StorageError};
use crate::limits::INFLATED_BYTES;
use crate::segment::{Segment, index_path};
use crate::shared_log::SharedLog;
use crate::terms::Terms;

/// Bytes written at a time.
const WRITE_BYTES: usize = 1 << 20;
/// How many segments to merge at most. Each stays open until its readers are done.
const MAX_MERGED: usize = 64;

/// Decides which records compaction keeps.
pub(super) struct Rules<'a> {
    pub(super) shared: &'a SharedLog,
    /// The newest offset of each key, for the records below the offset `until`.
    pub(super) newest: &'a KeyMap,
    /// The offset up to which keys were read. All later records stay.
    pub(super) until: Offset,
    pub(super) options: &'a CompactionOptions,
    /// The base offset of the first segment that was skipped for lack of disk space.
    pub(super) first_skipped: Option<Offset>,
    /// When the first of the tombstones that were kept so far may be removed.
    pub(super) next_horizon: Cell<i64>,
    /// Whether this pass only trims the log: `until` is the log start, and no record below it is kept.
    pub(super) is_trim: bool,
}

/// A new segment made from one or more old ones, not renamed yet.
pub(super) struct SegmentRewrite {
    old_segments: Vec<Arc<Segment>>,
    /// The new segment, with the name of the first old one.
    segment: Segment,
    file: Arc<dyn DiskFile>,
    temporary: PathBuf,
    /// Frames that belong to the new segment, but are not written to its file yet.
    frames: Vec<Bytes>,
    bytes: usize,
    /// The last removed entry, and the offset after it.
    gap: Option<(EntryId, Offset)>,
    is_changed: bool,
}

impl<'a> Rules<'a> {
    pub(super) fn new(
        shared: &'a SharedLog,
        newest: &'a KeyMap,
        until: Offset,
        options: &'a CompactionOptions,
    ) -> Self {
        Self { shared, newest, until, options, first_skipped: None, next_horizon: Cell::new(i64::MAX), is_trim: false }
    }

    /// Removes internal frames, markers, aborted records and obsolete records.
    fn filter_frame(&self, frame: Frame<'_>, bytes: &Bytes, aborted: &AbortedRecords) -> Filtered {
        match frame {
            Frame::Internal { .. } => Filtered::Nothing,
            Frame::Batch(header, _) if Offset(header.base_offset) >= self.until => Filtered::Unchanged,
            Frame::Batch(header, _) if self.is_trim => trim_batch(&Batch { header, bytes: bytes.clone() }, self.until),
            Frame::Batch(header, _) if header.is_control() && self.first_skipped.is_some() => Filtered::Unchanged,
            Frame::Batch(header, _) if header.is_control() => Filtered::Nothing,
            Frame::Batch(header, _) => {
                let mut is_aborted = aborted.contain(&header);
                if planted!(AbortedRecordsStay) {
                    is_aborted = false;
                }
                if is_aborted { Filtered::Nothing } else { self.filter_batch(&Batch { header, bytes: bytes.clone() }) }
            }
        }
    }

    /// Removes the obsolete records from a batch. An unreadable batch stays as the producer sent it.
    fn filter_batch(&self, batch: &Batch) -> Filtered {
        let options = self.options;
        let mut is_over = delete_horizon(batch).is_some_and(|horizon| horizon <= options.now.0);
        if planted!(TombstoneGoesAtOnce) {
            is_over = true;
        }
        let is_behind_unread = unread::is_behind_unread(self.shared, &batch.header);
        let drops_tombstones = is_over && !is_behind_unread && self.first_skipped.is_none();

        let horizon = options.now.0.saturating_add(options.delete_retention_ms);
        let mut keeps_tombstone = false;
        let left = filtered(batch, options.inflated_bytes, horizon, &mut |record| {
            if options.kept_offset == Some(Offset(record.offset)) {
                return true;
            }
            let stays = self.keeps(record, drops_tombstones);
            keeps_tombstone |= stays && record.is_tombstone;
            stays
        });

        if keeps_tombstone && left.is_ok() && !is_behind_unread {
            let horizon = delete_horizon(batch).unwrap_or(horizon);
            self.next_horizon.set(self.next_horizon.get().min(horizon));
        }
        left.unwrap_or_else(|error| {
            unread::note(self.shared, &batch.header, error, options);
            Filtered::Unchanged
        })
    }

    /// Whether compaction keeps a record. `drops_tombstones` says that the tombstones of its batch have expired, and
    /// may be removed.
    fn keeps(&self, record: &KeyedRecord<KeyHash>, drops_tombstones: bool) -> bool {
        if record.offset >= self.until.0 {
            return true;
        }
        let Some(key) = &record.key else { return false };
        match self.newest.get(key) {
            Some(newest) if newest > record.offset => false,
            // This pass has removed the older records of the key.
            Some(newest) if newest == record.offset => !(record.is_tombstone && drops_tombstones),
            _ => true,
        }
    }
}

impl SegmentRewrite {
    /// Creates an empty temporary file.
    pub(super) fn begin(first: &Segment, temporary: &Path) -> Result<Self, StorageError> {
        let disk = first.files().disk().as_ref();
        remove_if_there(disk, temporary)?;
        let file = disk.open(temporary, OpenMode::CreateNew).context("create", temporary)?;
        Ok(Self {
            old_segments: Vec::new(),
            segment: first.empty_copy(Arc::clone(&file)),
            file,
            temporary: temporary.to_owned(),
            frames: Vec::new(),
            bytes: 0,
            gap: None,
            is_changed: false,
        })
    }

    /// Whether the next segment fits into the same file. A segment whose keys were read only in part is not merged: the
    /// next pass still has to read the rest of it.
    pub(super) fn can_merge(&self, next: &Segment, rules: &Rules<'_>) -> bool {
        let content = next.content.read();
        self.old_segments.len() < MAX_MERGED
            && content.next_offset <= rules.until
            && self.length().saturating_add(content.end) <= rules.options.segment_bytes.min(rules.options.free_bytes)
    }

    /// Adds the remaining records of a segment.
    pub(super) fn add_segment(
        &mut self,
        old: Arc<Segment>,
        rules: &Rules<'_>,
        aborted: &AbortedRecords,
        throttle: Throttle<'_>,
    ) -> Result<(), StorageError> {
        let is_first = self.old_segments.is_empty();
        self.is_changed |= !is_first;
        let end = old.content.read().end;
        let walked = old.walk(old.start(), end, u64::MAX, &mut |found, shown| {
            throttle(found.total as u64)?;
            // The first frame of a file carries its format version and index.
            let opens_file = is_first && found.position == 0;
            let whole = old.whole_frame(&found, shown)?;
            let left = if opens_file { Filtered::Unchanged } else { rules.filter_frame(found.frame, &whole, aborted) };
            self.is_changed |= left != Filtered::Unchanged && matches!(found.frame, Frame::Batch(..));
            let kept = match left {
                Filtered::Unchanged => whole,
                Filtered::Batch(bytes) => bytes.freeze(),
                Filtered::Nothing => {
                    if planted!(AbortedEntryStays) {
                        self.segment.content.write().add_aborted(&found.frame);
                    }
                    // Without the index, only the frames tell at which offset a term begins.
                    if self.gap.is_some_and(|(last, _)| last.term != found.id.term) {
                        self.close_gap().context("write", &self.temporary)?;
                    }
                    self.gap = Some((found.id, found.next.offset));
                    return Ok(true);
                }
            };
            self.keep(found.id, kept).context("write", &self.temporary)?;
            Ok(true)
        });
        self.old_segments.push(old);
        walked
    }

    /// Syncs the new file. Returns `false` if nothing was removed or merged, so that the old file stays.
    pub(super) fn finish(&mut self, throttle: Throttle<'_>) -> Result<bool, StorageError> {
        if !self.is_changed {
            return Ok(false);
        }
        self.close_gap().and_then(|()| self.write()).context("write", &self.temporary)?;
        let bytes = self.length();
        throttle(bytes)?;
        self.sync_new_file()?;
        let mut content = self.segment.content.write();
        // Keep terms whose entries were all removed.
        content.terms = Terms::default();
        for old in &self.old_segments {
            content.terms.join(&old.content.read().terms);
        }
        content.synced = bytes;
        content.is_sealed = true;
        self.segment.trust(0, bytes);
        Ok(true)
    }

    /// The length of the new file.
    pub(super) fn length(&self) -> u64 {
        self.segment.content.read().end
    }

    /// Replaces the old files by the new one. Returns their number and size, or `None` if they were trimmed in the
    /// meantime.
    pub(super) fn replace(self, shared: &SharedLog) -> Result<Option<(usize, u64)>, StorageError> {
        let Some((first, merged)) = self.old_segments.split_first() else { return Ok(None) };
        debug_assert_eq!(
            self.segment.unsynced(),
            0,
            "a new file is renamed before its sync (safety rules, compaction)"
        );

        let _alone = shared.rewriting.lock();
        // Trimming starts with the first.
        if shared.state.read().segments.position_of(first).is_none() {
            return Ok(None);
        }
        if let Err(error) = self.rename_over(shared, first) {
            self.old_segments.iter().for_each(|old| old.reattach_name());
            return Err(error);
        }

        let new = Arc::new(self.segment);
        {
            let mut state = shared.state.write();
            if let Some(position) = state.segments.position_of(first) {
                state.segments.replace(position..position + self.old_segments.len(), Arc::clone(&new));
            }
        }
        shared.rewrites.fetch_add(1, Ordering::Release);

        // A merged segment that stayed behind would look like part of the log once the new one is trimmed.
        shared.note_failure(remove_merged(shared, merged))?;
        new.write_index();
        new.close();
        let bytes = self.old_segments.iter().map(|old| old.content.read().end).sum();
        Ok(Some((self.old_segments.len(), bytes)))
    }

    /// Syncs the new file before it takes the old one's name. Otherwise a power loss could keep the name without the
    /// bytes.
    fn sync_new_file(&self) -> Result<(), StorageError> {
        if planted!(CleanedNotSynced) {
            return Ok(());
        }
        self.file.sync_data().context("sync", &self.temporary)
    }

    /// Renames the new file to the first old one. Current readers keep the old files.
    fn rename_over(&self, shared: &SharedLog, first: &Segment) -> Result<(), StorageError> {
        let disk = shared.files.disk().as_ref();
        self.old_segments.iter().try_for_each(|old| old.detach_name())?;
        remove_old_index(shared, first)?;
        disk.rename(&self.temporary, &first.path).context("rename", &self.temporary)
    }

    fn keep(&mut self, id: EntryId, frame: Bytes) -> std::io::Result<()> {
        self.close_gap()?;
        self.put(id, frame)
    }

    fn close_gap(&mut self) -> std::io::Result<()> {
        match self.gap.take() {
            None => Ok(()),
            Some((id, next_offset)) => self.put(id, internal_frame(FrameKind::Gap, id, next_offset, &[])),
        }
    }

    fn put(&mut self, id: EntryId, frame: Bytes) -> std::io::Result<()> {
        // Alone, a large frame is written without a copy.
        if frame.len() >= WRITE_BYTES && !self.frames.is_empty() {
            self.write()?;
        }
        let parsed = parse_trusted(&frame).map_err(std::io::Error::other)?;
        let mut content = self.segment.content.write();
        let position = content.end;
        content.add_frame(position, frame.len(), id, &parsed);
        drop(content);
        self.bytes += frame.len();
        self.frames.push(frame);
        if self.bytes >= WRITE_BYTES { self.write() } else { Ok(()) }
    }

    fn write(&mut self) -> std::io::Result<()> {
        let start = self.length() - self.bytes as u64;
        let bytes = match &self.frames[..] {
            [only] => only.clone(),
            frames => frames.concat().into(),
        };
        self.segment.files().queue.write(DiskWork::Compaction, self.file.as_ref(), &bytes, start)?;
        self.frames.clear();
        self.bytes = 0;
        Ok(())
    }
}

/// Removes the records below the log start from a batch. An unreadable batch stays as the producer sent it.
pub(super) fn trim_batch(batch: &Batch, log_start: Offset) -> Filtered {
    trimmed(batch, INFLATED_BYTES, log_start).unwrap_or(Filtered::Unchanged)
}

/// Returns the length that a segment would have after its rewrite, without writing anything. `None` if it would lose no record.
pub(super) fn rewritten_bytes(
    segment: &Segment,
    rules: &Rules<'_>,
    aborted: &AbortedRecords,
    throttle: Throttle<'_>,
) -> Result<Option<u64>, StorageError> {
    let mut bytes = 0;
    let mut is_changed = false;
    let mut gap_term = None;
    let end = segment.content.read().end;
    segment.walk(segment.start(), end, u64::MAX, &mut |found, shown| {
        throttle(found.total as u64)?;
        let whole = segment.whole_frame(&found, shown)?;
        let left =
            if found.position == 0 { Filtered::Unchanged } else { rules.filter_frame(found.frame, &whole, aborted) };
        is_changed |= left != Filtered::Unchanged && matches!(found.frame, Frame::Batch(..));
        bytes += match &left {
            Filtered::Unchanged => found.total,
            Filtered::Batch(batch) => batch.len(),
            Filtered::Nothing if gap_term == Some(found.id.term) => 0,
            Filtered::Nothing => INTERNAL_HEADER,
        };
        gap_term = (left == Filtered::Nothing).then_some(found.id.term);
        Ok(true)
    })?;
    Ok(is_changed.then_some(bytes as u64))
}

/// Deletes the index file of a segment durably, so that a crash cannot leave it beside the rewritten segment.
fn remove_old_index(shared: &SharedLog, old: &Segment) -> Result<(), StorageError> {
    if planted!(OldIndexBelieved) {
        return Ok(());
    }
    remove_if_there(shared.files.disk().as_ref(), &index_path(&old.path))?;
    shared.sync_names()
}

/// Makes the new name durable, then deletes the other merged segments.
fn remove_merged(shared: &SharedLog, merged: &[Arc<Segment>]) -> Result<(), StorageError> {
    if planted!(MergedTooEarly) && !merged.is_empty() {
        merged.iter().try_for_each(|segment| segment.remove())?;
        return shared.sync_names();
    }
    shared.sync_names()?;
    if merged.is_empty() {
        return Ok(());
    }
    merged.iter().try_for_each(|segment| segment.remove())?;
    shared.sync_names()
}
