//! One segment file, and what is known of its entries.
//!
//! A log has to grow at its end and shrink at its start, so it is split into files that can be deleted whole. A segment
//! is a sequence of frames, and nothing else. Its terms, index rows and timestamps are derived from these frames as
//! they are appended or read. Only the newest segment is *active* and takes appends; the others are *sealed*.
//!
//! Invariant: `synced <= end`; rows and internal frames ascend by position; every byte below `end` belongs to a
//! complete frame. The first 17 bytes of a batch are not covered by its CRC. They are checked against the previous
//! frame instead: each frame has to continue where that one ends.

mod dirty;
mod outline;
mod rows;
mod tail;
mod timestamps;
mod trust;

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use highwater_protocol::ids::{EntryId, Index, LeaderEpoch, Offset, Timestamp};
use highwater_protocol::records::{batch, memory};
use parking_lot::{Mutex, RwLock};

use crate::cursor::Cursor;
use crate::disk::{DiskFile, remove_if_there};
use crate::entry::{
    COMMON_HEADER, CommonHeader, Frame, FrameKind, INTERNAL_HEADER, INTERNAL_MAGIC, parse, parse_header,
};
use crate::error::{Context, StorageError, if_readable};
use crate::index::cache::IndexSlot;
use crate::index::file::{IndexFile, Summary};
use crate::index::row::{InternalFrame, Row};
use crate::journal::record::{Checkpoint, Position, SegmentPosition};
use crate::limits::{REWRITE_BYTES, WALK_BYTES};
use crate::open_files::{OpenFiles, Slot};
use crate::scheduler::Blocking;
pub(crate) use crate::segment::outline::{Outline, Overview};
use crate::segment::rows::SegmentIndex;
use crate::segment::tail::Tail;
use crate::segment::timestamps::SegmentTimestamps;
pub(crate) use crate::segment::timestamps::{cheap_max_timestamp, max_timestamp_of};
use crate::segment::trust::Trust;
use crate::terms::Terms;

/// Distance between two rows of an index, in bytes.
pub(crate) const ROW_EVERY: u64 = 4096;
/// After a frame of this size, the next read fetches only a header.
const BIG_FRAME: usize = 16 * 1024;
/// The size of a read that only needs a frame header: the first read of a scan, and the one after a large frame.
const HEADER_READ_BYTES: usize = 1024;

pub(crate) struct Segment {
    pub(crate) base_offset: Offset,
    pub(crate) first_index: Index,
    pub(crate) path: PathBuf,
    files: Arc<OpenFiles>,
    slot: Arc<Slot<dyn DiskFile>>,
    index: Arc<IndexSlot>,
    /// Checksum of the frame headers, once the segment is sealed. It identifies equal files on other nodes.
    pub(crate) checksum: OnceLock<u32>,
    pub(crate) content: RwLock<SegmentContent>,
    /// The byte ranges that were recently written or verified, and may be sent without checking their CRCs again.
    pub(crate) trust: Arc<Mutex<Trust>>,
    /// Where the last write-back ended.
    written_back: AtomicU64,
    /// The time since which the segment's records have waited for compaction. Computed on first use.
    pub(crate) waiting_since: OnceLock<Timestamp>,
}

/// The in-memory state of a segment: its bounds, terms, timestamps and index, and how much of it is synced.
pub(crate) struct SegmentContent {
    base_offset: Offset,
    first_index: Index,
    pub(crate) end: u64,
    pub(crate) next_offset: Offset,
    pub(crate) next_index: Index,
    timestamps: SegmentTimestamps,
    /// Where each term begins in this segment.
    pub(crate) terms: Terms,
    pub(crate) synced: u64,
    pub(crate) is_sealed: bool,
    /// Whether the segment's file was deleted or replaced, or is about to be.
    is_replaced: bool,
    index: SegmentIndex,
    tail: Tail,
}

/// A frame that was read, and where the next one has to begin.
pub(crate) struct FrameAt<'a> {
    pub(crate) position: u64,
    pub(crate) id: EntryId,
    pub(crate) total: usize,
    pub(crate) frame: Frame<'a>,
    pub(crate) next: Cursor,
}

impl FrameAt<'_> {
    /// Where the next frame begins.
    pub(crate) fn end(&self) -> u64 {
        self.position + self.total as u64
    }
}

/// Receives a frame: at least its header, and all bytes of an internal one. Returns whether to continue.
type Visit<'a> = &'a mut dyn FnMut(FrameAt<'_>, &[u8]) -> Result<bool, StorageError>;

/// The file name of a segment.
pub(crate) fn file_name(base_offset: Offset) -> String {
    format!("{:020}.log", base_offset.0)
}

/// The base offset in a segment's file name.
pub(crate) fn base_offset_of(name: &str) -> Option<Offset> {
    let digits = name.strip_suffix(".log")?;
    if digits.len() != 20 {
        return None;
    }
    digits.parse().ok().map(Offset)
}

fn first_cursor(offset: Offset, index: Index) -> Cursor {
    Cursor { position: 0, index, offset, term: LeaderEpoch(i32::MIN) }
}

impl Segment {
    /// An empty segment.
    pub(crate) fn new(
        files: Arc<OpenFiles>,
        path: PathBuf,
        base_offset: Offset,
        first_index: Index,
        file: Option<Arc<dyn DiskFile>>,
    ) -> Self {
        let content = RwLock::new(SegmentContent::new(base_offset, first_index));
        let slot = Arc::default();
        if let Some(file) = file {
            files.put_file(&slot, file);
        }
        let index = Arc::default();
        let checksum = OnceLock::new();
        let trust = Arc::default();
        let written_back = AtomicU64::new(0);
        let waiting_since = OnceLock::new();
        Self {
            base_offset,
            first_index,
            path,
            files,
            slot,
            index,
            checksum,
            content,
            trust,
            written_back,
            waiting_since,
        }
    }

    /// Opens a segment by the header and the terms of its index file. `None` if they are unusable, or if the file covers
    /// more than `most` bytes.
    pub(crate) fn from_index(files: Arc<OpenFiles>, path: &Path, base_offset: Offset, most: u64) -> Option<Self> {
        let file = IndexFile::open(files.disk().as_ref(), &index_path(path)).ok()?;
        let summary = file.summary;
        if summary.base_offset != base_offset || summary.bytes > most || !summary.is_plausible() {
            return None;
        }
        let segment = Self::new(files, path.to_owned(), base_offset, summary.first_index, None);
        {
            let mut content = segment.content.write();
            content.end = summary.bytes;
            content.synced = summary.bytes;
            content.next_offset = summary.next_offset;
            content.next_index = summary.next_index;
            content.terms = Terms::from_terms(file.read_terms().ok()?);
            content.timestamps = SegmentTimestamps::indexed(&file, segment.start(), content.next_cursor()).ok()?;
            content.index = SegmentIndex::stored(summary.bytes, file.internal_count(), summary.aborted);
        }
        Some(segment)
    }

    /// Returns an empty segment with the same name, which compaction fills to replace this one.
    pub(crate) fn empty_copy(&self, file: Arc<dyn DiskFile>) -> Self {
        Self::new(Arc::clone(&self.files), self.path.clone(), self.base_offset, self.first_index, Some(file))
    }

    /// Returns the store's cache of open files and indexes.
    pub(crate) fn files(&self) -> &OpenFiles {
        &self.files
    }

    /// Prepares for another file to be renamed over this segment's file. Readers keep the old file and its index, and a
    /// running sync no longer writes the index file.
    pub(crate) fn detach_name(&self) -> Result<(), StorageError> {
        let mut content = self.content.write();
        self.pin_index(&content);
        content.is_replaced = true;
        self.slot.begin_writing();
        self.file().map(drop)
    }

    /// Undoes [`Self::detach_name`] after a failure.
    pub(crate) fn reattach_name(&self) {
        self.content.write().is_replaced = false;
        self.index.clear();
        self.slot.end_writing();
        self.slot.mark_synced();
    }

    /// Returns the open file; opens it if needed.
    pub(crate) fn file(&self) -> Result<Arc<dyn DiskFile>, StorageError> {
        self.files.file(&self.slot, &self.path)
    }

    /// Marks all bytes up to `end` as synced. Returns how many of them were not before.
    pub(crate) fn mark_synced(&self, end: u64) -> u64 {
        let mut content = self.content.write();
        let newly = end.saturating_sub(content.synced);
        content.synced = content.synced.max(end);
        assert!(content.synced <= content.end, "{} is synced past its end", self.path.display());
        if content.synced == content.end && !content.is_replaced {
            self.slot.mark_synced();
        }
        newly
    }

    /// Ends a write that [`Self::write`] began. The file must be synced before it is closed, even if a sync finished in
    /// between.
    pub(crate) fn end_write(&self) {
        self.slot.end_writing();
    }

    /// Bytes written and not synced.
    pub(crate) fn unsynced(&self) -> u64 {
        let content = self.content.read();
        content.end - content.synced
    }

    /// Returns a position in this segment in the form that the journal stores.
    pub(crate) fn position_at(&self, position: u64) -> SegmentPosition {
        SegmentPosition { segment: self.first_index, base_offset: self.base_offset, position: Position(position) }
    }

    /// Whether any bytes after that position are synced.
    pub(crate) fn is_synced_beyond(&self, position: u64) -> bool {
        self.content.read().synced > position
    }

    /// Whether the segment has unsynced bytes, or is sealed and waits for the index that a sync writes.
    pub(crate) fn needs_sync(&self) -> bool {
        let content = self.content.read();
        content.synced < content.end || content.needs_index()
    }

    /// Writes the index after a sync. A sealed segment gets its final index and is closed. An active one gets an index
    /// if it is long, or if its rows exceed the memory budget.
    pub(crate) fn after_sync(&self) {
        let (is_sealed, is_due) = {
            let content = self.content.read();
            (content.is_sealed && content.synced == content.end, content.index.is_due())
        };
        if is_sealed || is_due {
            self.write_index();
        }
        if is_sealed {
            self.close();
        }
    }

    /// Returns the cursor of the segment's first frame.
    pub(crate) fn start(&self) -> Cursor {
        first_cursor(self.base_offset, self.first_index)
    }

    /// Closes the file, unless it has unsynced bytes.
    pub(crate) fn close(&self) {
        self.slot.close();
    }

    /// Appends frames to the file, and returns the position of the first. After a failure, none of them is part of the
    /// segment.
    pub(crate) fn write(&self, frames: &[&[u8]]) -> Result<u64, StorageError> {
        self.slot.begin_writing();
        let file = self.file()?;
        let start = self.content.read().end;
        if let Err(error) = file.write_at(frames, start) {
            // Remove what was written. If that fails too, recovery finds the incomplete frame by its CRC.
            drop(file.set_len(start));
            return Err(error).context("write", &self.path);
        }
        Ok(start)
    }

    /// Fsyncs the segment's file.
    pub(crate) fn sync_file(&self) -> Result<(), StorageError> {
        self.slot.sync(self.file()?.as_ref()).context("sync", &self.path)
    }

    /// Writes existing bytes of the segment again, so that the next fsync covers them.
    pub(crate) fn rewrite(&self, from: u64, end: u64) -> Result<(), StorageError> {
        if from == end {
            return Ok(());
        }
        let file = self.file()?;
        for position in (from..end).step_by(REWRITE_BYTES) {
            let piece = usize::try_from(end - position).unwrap_or(REWRITE_BYTES).min(REWRITE_BYTES);
            let kept = self.read(position, piece)?;
            if planted!(TailNotWrittenAnew) {
                continue;
            }
            file.write_at(&[&kept], position).context("write", &self.path)?;
        }
        Ok(())
    }

    /// Reads bytes.
    pub(crate) fn read(&self, position: u64, length: usize) -> Result<Bytes, StorageError> {
        self.read_in(self.file()?.as_ref(), position, length)
    }

    /// Reads bytes from the segment's file, which the caller has open.
    pub(crate) fn read_in(&self, file: &dyn DiskFile, position: u64, length: usize) -> Result<Bytes, StorageError> {
        let mut bytes = vec![0; length];
        let read = self.fill(file, &mut bytes, position)?;
        bytes.truncate(read);
        Ok(Bytes::from(bytes))
    }

    /// Returns the complete, verified bytes of a frame of which a scan has read `shown`. Fails if a large frame does
    /// not fit into the free memory.
    pub(crate) fn whole_frame(&self, found: &FrameAt<'_>, shown: &[u8]) -> Result<Bytes, StorageError> {
        let bytes = if shown.len() == found.total {
            Bytes::copy_from_slice(shown)
        } else {
            // Once the buffer is filled, it is measured.
            let _reserved = if_readable(memory::reserve(found.total))?;
            self.read(found.position, found.total)?
        };
        parse(&bytes).map_err(|error| StorageError::frame(&self.path, found.position, &error))?;
        Ok(bytes)
    }

    /// Reads frame headers until `visit` returns `false` or `end` is reached. Each frame has to continue where the
    /// previous one ends. Internal frames and transaction markers are read whole and checked; so are all frames from
    /// `checked_from` on.
    pub(crate) fn walk(&self, from: Cursor, end: u64, checked_from: u64, visit: Visit<'_>) -> Result<(), StorageError> {
        let file = self.file()?;
        let corrupt = |at: u64, reason: String| StorageError::corrupt(&self.path, at, reason);
        let mut window = Vec::new();
        let mut window_at = from.position;
        let mut next = from;
        let mut step = HEADER_READ_BYTES;
        while next.position < end {
            let at = next.position;
            let needed = INTERNAL_HEADER.max(61);
            let inside = usize::try_from(at - window_at).unwrap_or(usize::MAX);
            if window.get(inside..inside.saturating_add(needed)).is_none() {
                let length = step.min(usize::try_from(end - at).unwrap_or(step));
                if window.len() < length {
                    window = vec![0; length];
                }
                window.truncate(length);
                let read = self.fill(file.as_ref(), &mut window, at)?;
                window.truncate(read);
                window_at = at;
                // Most walks end near the row at which they began, so only long ones read much at a time.
                step = (step * 2).min(WALK_BYTES);
            }
            let inside = usize::try_from(at - window_at).unwrap_or(usize::MAX);
            let here = window.get(inside..).unwrap_or_default();
            let common = CommonHeader::decode(here).map_err(|error| StorageError::frame(&self.path, at, &error))?;
            if at + common.total as u64 > end {
                return Err(corrupt(at, "a frame extends past the end of the segment".to_owned()));
            }
            if common.total >= BIG_FRAME {
                step = HEADER_READ_BYTES;
            }
            let is_checked = common.magic == INTERNAL_MAGIC || at >= checked_from || batch::is_control(here);
            let needs_own_buffer = is_checked && here.len() < common.total;
            let own_buffer = if needs_own_buffer { Some(self.read(at, common.total)?) } else { None };
            let shown = match &own_buffer {
                Some(whole) => &whole[..],
                None => here.get(..common.total.min(here.len())).unwrap_or_default(),
            };
            let frame = if is_checked { parse(shown) } else { parse_header(shown) };
            let frame = frame.map_err(|error| StorageError::frame(&self.path, at, &error))?;
            let id = match frame {
                Frame::Internal { kind: FrameKind::Gap, id, .. } => id,
                _ => EntryId { index: next.index, term: LeaderEpoch(common.term) },
            };
            let behind = follow(&next, &common, &frame).map_err(|reason| corrupt(at, reason))?;
            next = behind;
            if !visit(FrameAt { position: at, id, total: common.total, frame, next: behind }, shown)? {
                return Ok(());
            }
        }
        Ok(())
    }

    /// Checks a frame's term, which its CRC does not cover.
    pub(crate) fn check_term(&self, found: &FrameAt<'_>) -> Result<(), StorageError> {
        let written = self.content.read().terms.at_index(found.id.index);
        if written == Some(found.id.term) {
            return Ok(());
        }
        let reason = format!("term {} instead of {}", found.id.term.0, written.unwrap_or_default().0);
        Err(StorageError::corrupt(&self.path, found.position, reason))
    }

    /// Deletes the index before a truncation, because it describes bytes that are about to change.
    fn delete_outdated_index(&self) -> Result<(), StorageError> {
        if planted!(IndexOutlivesCut) {
            return Ok(());
        }
        remove_if_there(self.files.disk().as_ref(), &index_path(&self.path))
    }

    /// Shortens the file, and syncs it before anything is written there again. If both the truncation and the next
    /// write were unsynced, a power cut could keep parts of either.
    fn shorten_durably(&self, file: &dyn DiskFile, length: u64) -> Result<(), StorageError> {
        file.set_len(length).context("truncate", &self.path)?;
        if planted!(CutNotSynced) {
            return Ok(());
        }
        self.slot.sync(file).context("sync", &self.path)
    }

    /// Truncates the file and forgets everything about the removed bytes.
    pub(crate) fn truncate(&self, end: &Checkpoint) -> Result<(), StorageError> {
        let position = end.end.position.0;
        // Held throughout, so that nobody writes an index of the old bytes.
        let mut content = self.content.write();
        self.load_index(&mut content)?;

        self.delete_outdated_index()?;
        let file = self.file()?;
        self.files.queue.scheduler.block(Blocking::Device, || self.shorten_durably(file.as_ref(), position))?;

        content.end = position;
        content.synced = position;
        self.written_back.store(position, Ordering::Relaxed);
        content.next_index = end.last.index.next();
        content.next_offset = end.next_offset;
        content.terms.truncate(end.last.index.next());
        content.is_sealed = false;
        content.forget_tail();
        content.index.truncate(position, end.next_offset);
        content.truncate_timestamps(self.start(), position);
        drop(content);
        self.trust.lock().remove(position, u64::MAX);
        self.slot.mark_synced();
        // Reads what follows the last row: a single batch, or a few small ones.
        self.try_to_compute_timestamps(i64::MAX, &mut { ROW_EVERY })
    }

    /// Deletes the segment's files.
    pub(crate) fn remove(&self) -> Result<(), StorageError> {
        // From now on, nobody writes its index.
        self.content.write().is_replaced = true;
        remove_if_there(self.files.disk().as_ref(), &index_path(&self.path))?;
        remove_if_there(self.files.disk().as_ref(), &self.path)
    }
}

impl SegmentContent {
    /// The content of an empty segment.
    fn new(base_offset: Offset, first_index: Index) -> Self {
        Self {
            base_offset,
            first_index,
            end: 0,
            next_offset: base_offset,
            next_index: first_index,
            timestamps: SegmentTimestamps::new(first_cursor(base_offset, first_index)),
            terms: Terms::default(),
            synced: 0,
            is_sealed: false,
            is_replaced: false,
            index: SegmentIndex::default(),
            tail: Tail::default(),
        }
    }

    /// Adds a frame of `total` bytes at `position`.
    pub(crate) fn add_frame(&mut self, position: u64, total: usize, id: EntryId, frame: &Frame<'_>) {
        self.add_frame_with_timestamp(position, total, id, frame, cheap_max_timestamp(frame, total));
    }

    /// Adds a frame of `total` bytes at `position`, with the highest timestamp of its records if that is known.
    pub(crate) fn add_frame_with_timestamp(
        &mut self,
        position: u64,
        total: usize,
        id: EntryId,
        frame: &Frame<'_>,
        newest: Option<i64>,
    ) {
        self.terms.add(id, self.next_offset);
        if self.index.recent.rows.last().is_none_or(|row| position >= row.position + ROW_EVERY) {
            let newest_before = self.timestamps.highest().unwrap_or(i64::MIN);
            let offset = self.next_offset;
            let index = id.index;
            self.index.add_row(Row { position, offset, index, max_timestamp_before: newest_before });
        }
        self.add_aborted(frame);
        match frame {
            Frame::Batch(batch, _) => self.next_offset = batch.next_offset(),
            Frame::Internal { kind: FrameKind::Gap, next_offset, .. } => self.next_offset = *next_offset,
            Frame::Internal { .. } => {}
        }
        if !matches!(frame, Frame::Batch(batch, _) if !batch.is_filler()) {
            self.index.add_internal(InternalFrame { position, length: u32::try_from(total).unwrap_or(u32::MAX) });
        }
        self.end = position + total as u64;
        self.next_index = id.index.next();
        self.add_timestamp(position, frame, newest);
        self.note_index_due();
    }

    /// Where the next frame goes.
    pub(crate) fn next_cursor(&self) -> Cursor {
        let term = self.terms.terms().last().map_or(LeaderEpoch(i32::MIN), |term| term.epoch);
        Cursor { position: self.end, index: self.next_index, offset: self.next_offset, term }
    }

    pub(crate) fn has_records(&self, base_offset: Offset) -> bool {
        self.next_offset > base_offset
    }

    pub(crate) fn summary(&self) -> Summary {
        Summary {
            bytes: self.end,
            first_index: self.first_index,
            next_index: self.next_index,
            base_offset: self.base_offset,
            next_offset: self.next_offset,
            timestamps: self.timestamps.for_index(),
            aborted: self.index.aborted_count(),
        }
    }
}

/// Checks that a frame is the expected one, and returns where the next one begins.
fn follow(next: &Cursor, common: &CommonHeader, frame: &Frame<'_>) -> Result<Cursor, String> {
    if common.term < next.term.0 {
        return Err(format!("term {} after term {}", common.term, next.term.0));
    }
    let position = next.position + common.total as u64;
    let term = LeaderEpoch(common.term);
    if let Frame::Internal { kind: FrameKind::Gap, id, next_offset, .. } = frame {
        return if id.index >= next.index && *next_offset >= next.offset {
            Ok(Cursor { position, index: id.index.next(), offset: *next_offset, term })
        } else {
            let index = id.index.0;
            let offset = next_offset.0;
            Err(format!(
                "a gap that ends at index {index} and offset {offset}, but {} and {} come next",
                next.index.0, next.offset.0
            ))
        };
    }
    if Offset(common.offset) != next.offset {
        return Err(format!("offset {} instead of {}", common.offset, next.offset.0));
    }
    let offset = match frame {
        Frame::Internal { id, .. } if id.index != next.index => {
            return Err(format!("index {} instead of {}", id.index.0, next.index.0));
        }
        Frame::Internal { .. } => next.offset,
        Frame::Batch(batch, _) if batch.next_offset() <= next.offset => {
            return Err(format!("a batch without records at offset {}", next.offset.0));
        }
        Frame::Batch(batch, _) => batch.next_offset(),
    };
    Ok(Cursor { position, index: next.index.next(), offset, term })
}

/// The path of a segment's index file.
pub(crate) fn index_path(segment: &Path) -> PathBuf {
    segment.with_extension("index")
}

const _: () = assert!(COMMON_HEADER <= INTERNAL_HEADER, "an internal header includes the common one");

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::sim::SimDisk;
    use crate::disk::{Disk, OpenMode};
    use crate::disk_queue::DiskQueue;
    use crate::entry::{internal_frame, parse_trusted};

    /// While a sync was running, compaction replaced one of its segments. The sync then wrote the old index beside the
    /// new file and closed the old one, so that readers continued in the new one.
    #[test]
    fn sync_ignores_a_segment_that_was_replaced() {
        let disk = SimDisk::new();
        let path = PathBuf::from("/00000000000000000000.log");
        let file = disk.open(&path, OpenMode::CreateNew).expect("creates");
        let files = OpenFiles::new(Arc::new(disk.clone()), DiskQueue::default(), 1, 1);
        let segment = Segment::new(files, path.clone(), Offset(0), Index(1), Some(file));
        let id = EntryId { index: Index(1), term: LeaderEpoch(1) };
        let frame = internal_frame(FrameKind::Noop, id, Offset(0), b"old");
        segment.write(&[&frame]).expect("writes");
        {
            let mut content = segment.content.write();
            content.add_frame(0, frame.len(), id, &parse_trusted(&frame).expect("a frame"));
            content.is_sealed = true;
        }
        segment.detach_name().expect("is open");
        disk.remove_file(&path).expect("removes");
        segment.mark_synced(frame.len() as u64);
        segment.after_sync();
        assert!(disk.open(&index_path(&path), OpenMode::Read).is_err(), "sync wrote an index");
        assert_eq!(segment.read(0, frame.len()).expect("reads"), frame);
        drop(disk.open(&path, OpenMode::CreateNew).expect("creates"));
        segment.reattach_name();
        segment.after_sync();
        assert!(disk.open(&index_path(&path), OpenMode::Read).is_ok(), "the segment has its name but no index");
    }
}
