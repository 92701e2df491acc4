//! One log: a sequence of segments, with a single writer.
//!
//! Appends must not wait for an fsync or a slow reader. So a log has three interfaces to one shared state. [`Log`]
//! belongs to the *owner*, which holds the lock of its replica, and appends, truncates and trims. An append only writes
//! to the page cache, and collects a [`Change`] for the next flush. [`LogHandle`] lets the flusher and maintenance sync
//! the log, and [`crate::reader::LogReader`] reads it. Neither takes the replica's lock.
//!
//! Invariants: each entry is checked to continue the log in index, term and offset before it is written. After a failed
//! write or fsync, the log is offline and accepts no more writes.

mod ages;
mod start_point;
mod truncation;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch, Offset, Timestamp};

pub use self::start_point::StartPoint;
pub use self::truncation::Truncation;
use crate::damage::Damage;
use crate::disk::{OpenMode, WHOLE_FILE, WriteBack};
use crate::entry::{Frame, FrameKind, LogEntry, is_batch, parse, parse_trusted};
use crate::error::{Context, StorageError};
use crate::index::row::InternalFrame;
use crate::journal::record::{Change, Checkpoint, LogId, Run};
use crate::limits::BLOCK;
use crate::open_files::OpenFiles;
use crate::reader::LogReader;
use crate::scheduler::Blocking;
use crate::segment::{Segment, cheap_max_timestamp, file_name};
use crate::segment_list::ListedSegment;
pub use crate::shared_log::SegmentInfo;
use crate::shared_log::{AllLogs, SharedLog, State};
use crate::snapshots;
pub use crate::snapshots::Snapshot;

/// How much of each batch a scan returns.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Batches {
    /// The scan returns only each batch's header.
    Headers,
    /// The scan returns whole batches, with their CRC checked.
    Whole,
}

/// How reliable the highest timestamp in the header of a batch is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HeaderTimestamps {
    /// A leader has compared the header's timestamp with the records.
    Checked,
    /// The header's timestamp is unverified and may be wrong, so the log has to read the records.
    Claimed,
}

/// An active segment that has records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ActiveSegment {
    /// The segment's length in bytes.
    pub bytes: u64,
    /// The timestamp of the first batch that has one.
    pub first_timestamp: Option<Timestamp>,
    /// The segment's highest timestamp, partly taken from batch headers without checking their records.
    pub max_timestamp: Option<Timestamp>,
}

impl ActiveSegment {
    /// The milliseconds from the segment's first timestamp to `timestamp`; 0 if it has none.
    pub fn ms_until(&self, timestamp: Timestamp) -> i64 {
        self.first_timestamp.map_or(0, |first| timestamp.0.saturating_sub(first.0))
    }

    /// The milliseconds from the segment's first timestamp to its highest.
    pub fn span_ms(&self) -> i64 {
        self.max_timestamp.map_or(0, |newest| self.ms_until(newest))
    }
}

/// The writing side of a log. It has a single owner, which appends, truncates and trims.
pub struct Log {
    pub(crate) shared: Arc<SharedLog>,
    pub(crate) changes: Vec<Change>,
    /// A copy of the newest entry's id, which Raft asks for many times in each step. Only the owner changes it.
    last: EntryId,
}

/// A log as the flusher and maintenance see it.
#[derive(Clone)]
pub struct LogHandle(pub(crate) Arc<SharedLog>);

impl Log {
    pub(crate) fn new(
        files: &Arc<OpenFiles>,
        id: LogId,
        dir: &Path,
        name: &str,
        all_logs: &AllLogs,
        state: State,
    ) -> Self {
        let last = state.last;
        let shared = SharedLog::new(files, id, dir, name, all_logs, state);
        Self { shared: Arc::new(shared), changes: Vec::new(), last }
    }

    /// Creates a new writer for an open log whose previous owner has dropped it.
    pub(crate) fn with_new_owner(log: &LogHandle) -> Self {
        Self { shared: Arc::clone(&log.0), changes: Vec::new(), last: log.0.state.read().last }
    }

    /// Takes the log offline: no more writes.
    pub(crate) fn poison(&self, damage: &Damage) {
        drop(self.shared.poison.set(damage.to_string()));
    }

    /// The log's id in this data directory.
    pub fn id(&self) -> LogId {
        self.shared.id
    }

    /// The log's name, which is also the name of its directory.
    pub fn name(&self) -> &str {
        &self.shared.name
    }

    /// Returns a reader that works without the owner.
    pub fn reader(&self) -> LogReader {
        LogReader::new(Arc::clone(&self.shared))
    }

    /// Returns a handle that syncs the log without the owner.
    pub fn handle(&self) -> LogHandle {
        LogHandle(Arc::clone(&self.shared))
    }

    /// The newest entry.
    pub fn last(&self) -> EntryId {
        self.last
    }

    /// The first entry from which on all entries are as they were appended. Compaction may have rewritten earlier ones.
    /// `None` if the log has no segments.
    pub fn first(&self) -> Option<EntryId> {
        let rewritten = self.shared.compaction_progress().rewritten;
        let state = self.shared.state.read();
        // The active segment is never compacted.
        let segments = state.segments.all();
        let whole = segments.iter().find(|segment| segment.base_offset >= rewritten).or(segments.last())?;
        let index = whole.first_index;
        state.terms.at_index(index).map(|term| EntryId { index, term })
    }

    /// The offset of the next record.
    pub fn next_offset(&self) -> Offset {
        self.shared.state.read().next_offset
    }

    /// The term of an entry in the log, or of a trimmed one that was in it.
    pub fn term_at(&self, index: Index) -> Option<LeaderEpoch> {
        let state = self.shared.state.read();
        if index > state.last.index { None } else { state.terms.at_index(index) }
    }

    /// Appends entries to the page cache. Each frame already carries its offset and term.
    pub fn append(&mut self, entries: &[LogEntry]) -> Result<(), StorageError> {
        self.append_with(entries, HeaderTimestamps::Claimed)
    }

    /// Appends entries to the page cache, like [`Self::append`]. `timestamps` says whether the timestamps in the batch
    /// headers were checked against the records.
    pub fn append_with(&mut self, entries: &[LogEntry], timestamps: HeaderTimestamps) -> Result<(), StorageError> {
        let shared = Arc::clone(&self.shared);
        // Neighbouring batches share one write. An internal entry may open a segment, and is written alone.
        for run in entries.chunk_by(|entry, next| is_batch(&entry.frame) && is_batch(&next.frame)) {
            self.shared.check_usable()?;
            let done = shared.files.queue.scheduler.block(Blocking::PageCache, || self.append_run(run, timestamps));
            self.shared.note_failure(done)?;
        }
        Ok(())
    }

    /// Takes the changes since the last call, for the journal.
    pub fn take_changes(&mut self) -> Vec<Change> {
        std::mem::take(&mut self.changes)
    }

    /// Length of the active segment.
    pub fn active_segment_bytes(&self) -> u64 {
        self.of_active(|segment| segment.content.read().end).unwrap_or(0)
    }

    /// Whether the active segment holds user records.
    pub fn active_segment_has_records(&self) -> bool {
        self.of_active(|segment| segment.content.read().has_records(segment.base_offset)).unwrap_or(false)
    }

    /// Returns what decides whether the active segment is rolled. `None` if it has no records.
    pub fn active_segment(&self) -> Option<ActiveSegment> {
        self.of_active(|segment| {
            let content = segment.content.read();
            content.has_records(segment.base_offset).then(|| ActiveSegment {
                bytes: content.end,
                first_timestamp: content.first_timestamp(),
                max_timestamp: content.max_timestamp(),
            })
        })?
    }

    /// Returns the first Raft index of the segment that has exactly `later_segments` segments after it, if there is
    /// one.
    pub fn first_index_before_last(&self, later_segments: usize) -> Option<Index> {
        self.shared.state.read().segments.all().iter().nth_back(later_segments).map(|segment| segment.first_index)
    }

    /// The segments, oldest first.
    pub fn segments(&self) -> Vec<SegmentInfo> {
        self.shared.segments()
    }

    /// Visits all frames from one index to another. Internal frames are always read whole and checked. Batches are read
    /// whole only with [`Batches::Whole`]; otherwise only their headers are read.
    pub fn scan(
        &self,
        from: Index,
        to: Index,
        batches: Batches,
        visit: &mut dyn FnMut(EntryId, Frame<'_>),
    ) -> Result<(), StorageError> {
        self.reader().walk(from, to, &mut |segment, id, position, total, frame| {
            if batches == Batches::Whole && matches!(frame, Frame::Batch(..)) {
                let bytes = segment.read(position, total)?;
                let whole = parse(&bytes).map_err(|error| StorageError::frame(&segment.path, position, &error))?;
                visit(id, whole);
            } else {
                visit(id, *frame);
            }
            Ok(true)
        })
    }

    /// Returns the membership changes from an index on, with their payloads. Reads internal frames only, no records.
    pub fn memberships(&self, from: Index) -> Result<Vec<(EntryId, Bytes)>, StorageError> {
        let mut changes = Vec::new();
        for segment in self.reader().segments_between(from, Index(u64::MAX)).iter().map(ListedSegment::load) {
            for InternalFrame { position, length } in segment.internal_frames(usize::MAX)? {
                let frame = segment.read(position, length as usize)?;
                let parsed = parse(&frame).map_err(|error| StorageError::frame(&segment.path, position, &error))?;
                if let Frame::Internal { kind: FrameKind::Membership, id, payload, .. } = parsed
                    && id.index >= from
                {
                    changes.push((id, frame.slice_ref(payload)));
                }
            }
        }
        Ok(changes)
    }

    /// Deletes sealed segments that are entirely below both limits and below a journalled checkpoint. There must be a
    /// durable snapshot up to `keep_from`: a start reports entries missing between the newest snapshot and the first
    /// segment as damage.
    pub fn trim(&mut self, log_start: Offset, keep_from: Index) -> Result<Vec<SegmentInfo>, StorageError> {
        self.shared.check_usable()?;
        let done = self.shared.trim(log_start, keep_from);
        self.shared.note_failure(done)
    }

    /// The newest snapshot at or below an index.
    pub fn load_snapshot(&self, at_most: Index) -> Result<Option<Snapshot>, StorageError> {
        snapshots::load(self.shared.files.disk(), &self.shared.dir, at_most)
    }

    /// Starts reading the last page of the log if it is not cached. The next append would otherwise wait for it.
    pub fn prefetch_end(&self) {
        let Some(segment) = self.active() else { return };
        // The append reports an error.
        let Ok(file) = segment.file() else { return };
        let end = segment.content.read().end;
        let last_page = end - end % BLOCK as u64;
        if last_page < end && !segment.is_resident(file.as_ref(), last_page, 1) {
            file.prefetch(last_page..end);
        }
    }

    fn active(&self) -> Option<Arc<Segment>> {
        self.shared.state.read().segments.active().cloned()
    }

    fn of_active<T>(&self, look: impl FnOnce(&Arc<Segment>) -> T) -> Option<T> {
        self.shared.state.read().segments.active().map(look)
    }

    /// Appends one internal entry, or batches.
    fn append_run(&mut self, run: &[LogEntry], timestamps: HeaderTimestamps) -> Result<(), StorageError> {
        let (mut last, mut next_offset) = {
            let state = self.shared.state.read();
            (state.last, state.next_offset)
        };
        // The whole run is checked before any of it is written.
        let mut frames = Vec::with_capacity(run.len());
        for entry in run {
            let frame = parse_trusted(&entry.frame).map_err(|error| self.shared.misuse(error.to_string()))?;
            next_offset = self.check_follows(last, next_offset, entry.id, &frame)?;
            last = entry.id;
            frames.push(frame);
        }

        let opens = match frames[0] {
            Frame::Internal { kind, .. } => kind == FrameKind::Roll || self.active().is_none(),
            Frame::Batch(..) => false,
        };
        let segment = if opens { self.open_segment(run[0].id.index)? } else { self.active() };
        let segment =
            segment.ok_or_else(|| self.shared.misuse("its first entry has to be an internal one".to_owned()))?;

        let mut start = segment.write(&run.iter().map(|entry| &entry.frame[..]).collect::<Vec<_>>())?;
        for (number, (entry, frame)) in run.iter().zip(&frames).enumerate() {
            // Computed before any lock is taken, because other threads wait for them.
            let newest = match (frame, timestamps) {
                (Frame::Batch(header, _), HeaderTimestamps::Checked) => Some(header.max_timestamp),
                _ => cheap_max_timestamp(frame, entry.frame.len()),
            };
            self.note(&segment, start, entry, frame, newest, number + 1 == run.len());
            start += entry.frame.len() as u64;
        }
        Ok(())
    }

    fn note(
        &mut self,
        segment: &Arc<Segment>,
        start: u64,
        entry: &LogEntry,
        frame: &Frame<'_>,
        newest: Option<i64>,
        ends_write: bool,
    ) {
        let length = entry.frame.len() as u64;
        // Add first: a sync that sees the new bytes subtracts them.
        self.shared.count_unsynced(length);
        self.shared.files.queue.count_added(length);
        let (next_offset, truncations) = {
            let mut state = self.shared.state.write();
            let mut content = segment.content.write();
            content.extend_tail(frame);
            content.add_frame_with_timestamp(start, entry.frame.len(), entry.id, frame, newest);
            segment.trust(start, start + length);
            if ends_write {
                segment.end_write();
            }
            let offset = state.next_offset;
            state.terms.add(entry.id, offset);
            state.last = entry.id;
            state.next_offset = content.next_offset;
            (content.next_offset, state.truncations)
        };
        self.last = entry.id;
        self.push_run(segment, start, entry, next_offset, truncations);
    }

    /// Adds an appended frame to the pending journal changes, extending the last change if the frame directly follows
    /// it.
    fn push_run(&mut self, segment: &Segment, start: u64, entry: &LogEntry, next_offset: Offset, truncations: u64) {
        if let Some(Change::Append(run)) = self.changes.last_mut()
            && run.start.segment == segment.first_index
            && run.truncations == truncations
        {
            run.last = entry.id;
            run.next_offset = next_offset;
            run.bytes.push(entry.frame.clone());
            return;
        }
        self.changes.push(Change::Append(Run {
            start: segment.position_at(start),
            first: entry.id.index,
            last: entry.id,
            next_offset,
            truncations,
            bytes: vec![entry.frame.clone()],
            crc: None,
        }));
    }

    /// Checks that an entry continues a log that ends with `last`. Returns the offset after it.
    fn check_follows(
        &self,
        last: EntryId,
        end: Offset,
        id: EntryId,
        frame: &Frame<'_>,
    ) -> Result<Offset, StorageError> {
        let (offset, after, term, index) = match frame {
            Frame::Batch(batch, _) => {
                (Offset(batch.base_offset), batch.next_offset(), LeaderEpoch(batch.leader_epoch), id.index)
            }
            Frame::Internal { id, next_offset, .. } => (*next_offset, *next_offset, id.term, id.index),
        };
        let is_empty = matches!(frame, Frame::Batch(..)) && after <= offset;
        if id.index != last.index.next()
            || id.term < last.term
            || term != id.term
            || index != id.index
            || offset != end
            || is_empty
        {
            return Err(self.shared.misuse(format!(
                "entry {id:?} with index {index:?}, term {term:?} and offset {offset:?} cannot follow {last:?} at offset {end:?}"
            )));
        }
        Ok(after)
    }

    fn open_segment(&self, first_index: Index) -> Result<Option<Arc<Segment>>, StorageError> {
        let base_offset = self.next_offset();
        let path = self.shared.dir.join(file_name(base_offset));
        let file = self.shared.files.disk().open(&path, OpenMode::CreateNew).context("create", &path)?;
        let segment =
            Arc::new(Segment::new(Arc::clone(&self.shared.files), path, base_offset, first_index, Some(file)));
        let mut state = self.shared.state.write();
        if let Some(before) = state.segments.active() {
            let mut content = before.content.write();
            content.is_sealed = true;
            content.forget_tail();
        }
        state.segments.push(Arc::clone(&segment));
        self.shared.has_new_names.store(true, Ordering::Release);
        Ok(Some(segment))
    }
}

impl LogHandle {
    /// The log's id.
    pub fn id(&self) -> LogId {
        self.0.id
    }

    /// Syncs everything appended before this call and returns how far the log is durable. Once a sync has failed, all
    /// later ones fail too.
    pub fn sync(&self) -> Result<Checkpoint, StorageError> {
        let _one_at_a_time = self.0.syncing.lock();
        self.0.check_usable()?;
        let done = self.0.sync();
        self.0.note_failure(done)
    }

    /// Starts or awaits the write-back of the active segment's dirty pages. The next [`Self::sync`] reports any error.
    pub(crate) fn write_back(&self, step: WriteBack) {
        let newest = self.0.state.read().segments.active().cloned();
        if let Some(segment) = newest.filter(|segment| !segment.dirty().is_empty()) {
            segment.write_back(step, WHOLE_FILE);
        }
    }

    /// The bytes that a sync would still have to write. An offline log has none, because it is never synced.
    pub fn dirty_bytes(&self) -> u64 {
        if self.is_poisoned() {
            return 0;
        }
        let state = self.0.state.read();
        let dirty = state.segments.unsettled().iter().map(|segment| segment.dirty());
        let bytes = dirty.map(|dirty| dirty.end - dirty.start).sum();
        self.0.dirty_estimate.store(bytes, Ordering::Relaxed);
        bytes
    }

    /// Returns the segments that have dirty bytes, oldest first.
    pub(crate) fn dirty_segments(&self) -> Vec<Arc<Segment>> {
        if self.is_poisoned() {
            return Vec::new();
        }
        self.0.state.read().segments.unsettled().iter().filter(|segment| !segment.dirty().is_empty()).cloned().collect()
    }

    /// Saves a snapshot durably and keeps the newest `kept` ones.
    pub fn save_snapshot(&self, snapshot: &Snapshot, kept: usize) -> Result<(), StorageError> {
        snapshots::save(self.0.files.disk().as_ref(), &self.0.dir, snapshot, kept)
    }

    /// Replaces the index files that were found damaged.
    pub(crate) fn repair_indexes(&self) {
        // A log is not deleted while this is held.
        let _alone = self.0.syncing.lock();
        // A segment with a rebuilt index stays loaded.
        let loaded: Vec<_> =
            self.0.state.read().segments.all().iter().filter_map(|segment| segment.if_loaded()).collect();
        loaded.iter().for_each(|segment| segment.repair_index());
    }

    /// The bytes of index rows that the log's active segment holds in memory.
    pub(crate) fn row_bytes(&self) -> usize {
        self.0.state.read().segments.active().map_or(0, |active| active.row_bytes())
    }

    /// Moves the index rows of the log's active segment to their file, now or at the next sync.
    pub(crate) fn spill_rows(&self) {
        // A log is not deleted while this is held.
        let _alone = self.0.syncing.lock();
        let active = self.0.state.read().segments.active().cloned();
        if let Some(active) = active {
            active.spill_rows();
        }
    }

    /// The first sealed and synced segment at or after an offset.
    pub(crate) fn sealed_segment(&self, from: Offset) -> Option<Arc<ListedSegment>> {
        let state = self.0.state.read();
        for segment in state.segments.starting_at(from) {
            let overview = segment.overview();
            if segment.base_offset >= from && overview.is_sealed && overview.is_synced {
                return Some(Arc::clone(segment));
            }
        }
        None
    }

    /// Takes the log offline: no more writes.
    pub(crate) fn poison(&self, error: &StorageError) {
        drop(self.0.poison.set(error.to_string()));
    }

    /// Whether the log is online and had no append or truncation since the last call.
    pub(crate) fn is_idle(&self) -> bool {
        let (index, truncations) = {
            let state = self.0.state.read();
            (state.last.index.0, state.truncations)
        };
        let marker = index ^ truncations.rotate_left(32);
        self.0.idle_marker.swap(marker, Ordering::Relaxed) == marker && !self.is_poisoned()
    }

    /// Whether the log is offline, after a failed write or sync, or because of damage.
    pub(crate) fn is_poisoned(&self) -> bool {
        self.0.poison.get().is_some()
    }

    /// The last entry that a durable checkpoint covers.
    pub fn checkpointed_index(&self) -> Index {
        Index(self.0.checkpointed_index.load(Ordering::Acquire))
    }

    /// Bytes that are written and not synced.
    pub fn unsynced_bytes(&self) -> u64 {
        self.0.state.read().unsynced()
    }

    /// Notes that a journal record with these changes of the log is durable.
    pub(crate) fn note_journalled(&self, changes: &[Change]) {
        let state = self.0.state.read();
        for change in changes {
            if let Change::Checkpoint(checkpoint) = change
                && checkpoint.truncations == state.truncations
            {
                self.0.checkpointed_index.fetch_max(checkpoint.last.index.0, Ordering::AcqRel);
            }
        }
    }
}
