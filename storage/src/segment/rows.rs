//! The index of a segment: its older part in the index file, and its recent part in memory.
//!
//! Writing the index with each append would add a write to each, and keeping all of it in memory would not scale to
//! many large segments.
//!
//! The file is written for all synced bytes when the segment is sealed, and in between whenever the recent part has
//! reached its limit, or those of all active segments have exceeded their [`RowBudget`]. If a page of the file turns out to
//! be damaged, that part is rebuilt from the segment.
//!
//! Invariant: recent internal frames and aborted transactions follow the stored ones. Recent rows may repeat the last
//! stored ones, and count instead of them. A segment that is being written has its last row in memory.

use std::sync::Arc;

use highwater_protocol::ids::Offset;

use super::{Segment, SegmentContent, index_path, remove_if_there};
use crate::entry::Frame;
use crate::error::StorageError;
use crate::index::aborted::AbortedTransaction;
use crate::index::budget::{RowAccount, RowBudget};
use crate::index::file::{self, IndexFile, Summary};
use crate::index::row::{InternalFrame, Row, SegmentRows};
use crate::limits::{RECENT_INDEX_ITEMS, SYNC_BYTES, UNCOUNTED_ROW_BYTES};
use crate::scheduler::Blocking;

/// The active segment gets a new index after this many bytes, so that a start reads no more than that.
const INDEX_EVERY: u64 = SYNC_BYTES;

/// A segment's index: the older part in its file, and the recent part in memory.
#[derive(Default)]
pub(super) struct SegmentIndex {
    stored: Stored,
    pub(super) recent: SegmentRows,
    /// The length of the segment at the last attempt to write the index file.
    tried_at: u64,
    /// The number of rows, internal frames and aborted transactions added since the last attempt to write the index
    /// file.
    added: usize,
    /// The state of the segment when a new index file became due. The file describes this state, because a busy segment
    /// is never synced up to its very end.
    due: Option<Summary>,
    /// Whether writing the file was tried for the whole sealed segment.
    is_final: bool,
    /// Counts the rows in memory against the store's budget, while the segment is active or waits for a sync.
    account: Option<RowAccount>,
}

/// The part of a segment's index that is read from its file rather than kept in memory.
#[derive(Clone, Copy, Default)]
struct Stored {
    /// The bytes of the segment that the index file covers; 0 if the whole index is in memory.
    bytes: u64,
    internal: usize,
    aborted: usize,
}

impl SegmentIndex {
    /// An index that is wholly in its file, with the numbers of its internal frames and aborted transactions.
    pub(super) fn stored(bytes: u64, internal: usize, aborted: usize) -> Self {
        Self { stored: Stored { bytes, internal, aborted }, tried_at: bytes, ..Self::default() }
    }

    /// Returns the number of internal frames, if the index file alone covers the whole segment of `end` bytes.
    /// Otherwise returns `None`.
    pub(super) fn stored_internal_frames(&self, end: u64) -> Option<usize> {
        (self.stored.bytes == end && self.recent.rows.is_empty()).then_some(self.stored.internal)
    }

    pub(super) fn add_row(&mut self, row: Row) {
        self.recent.rows.push(row);
        self.added += 1;
        self.recount();
    }

    pub(super) fn add_internal(&mut self, frame: InternalFrame) {
        self.recent.internal.push(frame);
        self.added += 1;
        self.recount();
    }

    pub(super) fn aborted_count(&self) -> usize {
        self.stored.aborted + self.recent.aborted.len()
    }

    pub(super) fn is_due(&self) -> bool {
        self.due.is_some() || self.is_far_over_budget()
    }

    /// Whether this index has rows that could leave the memory, and the store's budget for rows is far exceeded.
    pub(super) fn is_far_over_budget(&self) -> bool {
        self.account.as_ref().is_some_and(|account| account.bytes() > 0 && account.budget().is_far_exceeded())
    }

    /// Whether the segment keeps more of its index in memory than it should.
    pub(super) fn is_crowded(&self) -> bool {
        self.recent.rows.len() + self.recent.internal.len() + self.recent.aborted.len() >= RECENT_INDEX_ITEMS
    }

    /// Whether all rows from a position on are in memory.
    pub(super) fn has_rows_from(&self, position: u64) -> bool {
        self.stored.bytes == 0 || self.recent.rows.first().is_some_and(|row| row.position <= position)
    }

    /// Removes the index items after a truncation. The whole index must be in memory, and its file deleted.
    pub(super) fn truncate(&mut self, position: u64, next_offset: Offset) {
        let mut recent = std::mem::take(&mut self.recent);
        recent.rows.retain(|row| row.position < position);
        recent.internal.retain(|internal| internal.position < position);
        recent.aborted.retain(|aborted| aborted.marker < next_offset);
        *self = Self { recent, account: self.account.take(), ..Self::default() };
    }

    /// Frees the items that the index file now holds. Keeps the rows from position `rows_from` on in memory, if they
    /// are few.
    fn store(&mut self, summary: &Summary, rows_from: Option<u64>) {
        let SegmentRows { rows, internal, aborted } = &mut self.recent;
        let covered = rows.partition_point(|row| row.position < summary.bytes);
        let dropped = rows_from.map_or(covered, |from| {
            let needed = rows.partition_point(|row| row.position <= from).min(covered).saturating_sub(1);
            needed.max(covered.saturating_sub(RECENT_INDEX_ITEMS / 2))
        });
        let internal_count = internal.partition_point(|frame| frame.position < summary.bytes);
        *rows = rows.split_off(dropped);
        *internal = internal.split_off(internal_count);
        *aborted = aborted.split_off(summary.aborted);
        self.stored = Stored { bytes: summary.bytes, internal: internal_count, aborted: summary.aborted };
        self.recount();
    }

    /// Updates this segment's part of the memory budget after its rows in memory have changed.
    fn recount(&mut self) {
        let Some(account) = &mut self.account else { return };
        let SegmentRows { rows, internal, aborted } = &self.recent;
        let bytes = rows.capacity() * size_of::<Row>()
            + internal.capacity() * size_of::<InternalFrame>()
            + aborted.capacity() * size_of::<AbortedTransaction>();
        account.set(bytes.saturating_sub(UNCOUNTED_ROW_BYTES));
    }
}

impl SegmentContent {
    /// Adds the transaction that a frame aborts, if it is such a marker.
    pub(crate) fn add_aborted(&mut self, frame: &Frame<'_>) {
        if let Some(aborted) = AbortedTransaction::by(frame) {
            self.index.recent.aborted.push(aborted);
            self.index.added += 1;
            self.index.recount();
        }
    }

    /// Whether the segment is sealed, and writing its index was not yet tried.
    pub(crate) fn needs_index(&self) -> bool {
        self.is_sealed && !self.index.recent.rows.is_empty() && !self.index.is_final
    }

    /// The part of the segment's index that is in memory.
    pub(crate) fn recent_rows(&self) -> &SegmentRows {
        &self.index.recent
    }

    /// The last row in memory for which `is_before` holds.
    pub(crate) fn recent_row_before(&self, is_before: impl Fn(&Row) -> bool) -> Option<Row> {
        let rows = &self.index.recent.rows;
        rows.get(rows.partition_point(is_before).checked_sub(1)?).copied()
    }

    /// Marks the segment's current end as due for an index file, if enough was appended since the last one.
    pub(super) fn note_index_due(&mut self) {
        let is_due = self.end >= self.index.tried_at + INDEX_EVERY || self.index.added >= RECENT_INDEX_ITEMS;
        if is_due {
            self.request_index();
        }
    }

    /// Makes the next sync write an index file up to the segment's current end.
    pub(crate) fn request_index(&mut self) {
        if self.index.due.is_none() && self.end > self.index.tried_at {
            self.index.due = Some(self.summary());
        }
    }

    /// Returns the summary of the synced part of the segment that an index file can describe, if there is such a part.
    fn synced_summary(&self) -> Option<Summary> {
        if self.synced == self.end {
            Some(self.summary())
        } else {
            self.index.due.filter(|due| due.bytes <= self.synced)
        }
    }
}

impl Segment {
    /// The last row for which `is_before` holds. It must hold for all rows up to that one, and for none after it.
    pub(crate) fn row_before(
        &self,
        content: &SegmentContent,
        is_before: impl Fn(&Row) -> bool,
    ) -> Result<Option<Row>, StorageError> {
        let recent = content.recent_row_before(&is_before);
        if recent.is_some() || content.index.stored.bytes == 0 {
            return Ok(recent);
        }
        let recent_from = content.index.recent.rows.first().map_or(u64::MAX, |row| row.position);
        self.look_up(content, |file| file.row_before(|row| row.position < recent_from && is_before(row)))
    }

    /// Visits the internal frames at or after a position, until `visit` returns `false`.
    pub(crate) fn visit_internal(
        &self,
        content: &SegmentContent,
        mut from: u64,
        visit: &mut dyn FnMut(InternalFrame) -> bool,
    ) -> Result<(), StorageError> {
        let SegmentIndex { stored, recent, .. } = &content.index;
        // Most segments have only the one that opens them.
        if from < stored.bytes && (stored.internal > 1 || from == 0) {
            let goes_on = self.look_up(content, |file| {
                file.visit_internal(from, &mut |frame| {
                    // After a rebuild, continue here.
                    from = frame.position + 1;
                    visit(frame)
                })
            })?;
            if !goes_on {
                return Ok(());
            }
        }
        let before = recent.internal.partition_point(|frame| frame.position < from);
        for frame in &recent.internal[before..] {
            if !visit(*frame) {
                break;
            }
        }
        Ok(())
    }

    /// Returns the positions of the segment's first `most` internal frames.
    pub(crate) fn internal_frames(&self, most: usize) -> Result<Vec<InternalFrame>, StorageError> {
        let mut frames = Vec::new();
        self.visit_internal(&self.content.read(), 0, &mut |frame| {
            frames.push(frame);
            frames.len() < most
        })?;
        Ok(frames)
    }

    /// Visits the aborted transactions whose markers are here, at or after an offset, until `visit` returns `false`.
    /// Returns whether to continue with the next segment.
    pub(crate) fn visit_aborted(
        &self,
        mut from: Offset,
        visit: &mut dyn FnMut(AbortedTransaction) -> bool,
    ) -> Result<bool, StorageError> {
        let content = self.content.read();
        let SegmentIndex { stored, recent, .. } = &content.index;
        if content.next_offset <= from {
            return Ok(true);
        }
        let is_stored_before = recent.aborted.first().is_some_and(|aborted| aborted.marker <= from);
        if stored.aborted > 0 && !is_stored_before {
            let goes_on = self.look_up(&content, |file| {
                file.visit_aborted(from, &mut |aborted| {
                    // After a rebuild, continue here.
                    from = Offset(aborted.marker.0.saturating_add(1));
                    visit(aborted)
                })
            })?;
            if !goes_on {
                return Ok(false);
            }
        }
        let before = recent.aborted.partition_point(|aborted| aborted.marker < from);
        Ok(recent.aborted[before..].iter().all(|aborted| visit(*aborted)))
    }

    /// Writes the index file for what is synced, and drops that part from memory. On failure it stays there while
    /// the budget allows that. Otherwise a reader or a later start rebuilds the index.
    pub(crate) fn write_index(&self) {
        let mut content = self.content.write();
        let is_stored = content.index.recent.rows.is_empty() && !self.index.is_rebuilt();
        if is_stored || content.is_replaced || content.synced_summary().is_none() {
            return;
        }
        let summary = self.load_index(&mut content).ok().and_then(|()| content.synced_summary());
        content.index.is_final = content.is_sealed && content.synced == content.end;
        content.index.tried_at = summary.map_or(content.end, |summary| summary.bytes);
        content.index.added = 0;
        content.index.due = None;
        let Some(summary) = summary else { return };

        let disk = self.files.disk().as_ref();
        let path = index_path(&self.path);
        if file::write(disk, &path, &file::encode(&summary, &content.index.recent, content.terms.terms())).is_err() {
            // A torn index fails its checks, so this removal may fail.
            drop(remove_if_there(disk, &path));
            // On a full disk, each attempt would otherwise leave another whole index in memory.
            if !content.index.account.as_ref().is_some_and(|account| account.budget().is_exceeded()) {
                return;
            }
        }
        // Rows still change when the timestamps before them are read.
        let rows_from = (!content.index.is_final).then(|| content.timestamps_read_to());
        content.index.store(&summary, rows_from);
    }

    /// Writes the index file for the part of the segment that recovery has read so far, and keeps only the last row in
    /// memory. These bytes must be below a checkpoint.
    pub(crate) fn index_checkpointed(&self) {
        let end = self.content.read().end;
        self.mark_synced(end);
        self.write_index();

        // The start has read only headers, so the rows would stay for the timestamps that are still to be read.
        let index = &mut self.content.write().index;
        if index.stored.bytes == end {
            index.recent.rows = index.recent.rows.last().copied().into_iter().collect();
            index.recount();
        }
    }

    /// Counts the segment's index rows against this memory budget from now on, or against none.
    pub(crate) fn count_rows_in(&self, budget: Option<&Arc<RowBudget>>) {
        let index = &mut self.content.write().index;
        index.account = budget.map(RowBudget::open_account);
        index.recount();
    }

    /// The bytes of the segment's index rows that count against the memory budget.
    pub(crate) fn row_bytes(&self) -> usize {
        self.content.read().index.account.as_ref().map_or(0, RowAccount::bytes)
    }

    /// Moves the segment's index rows from memory to the index file: those of synced bytes now, and the others at the
    /// next sync.
    pub(crate) fn spill_rows(&self) {
        self.write_index();
        self.content.write().request_index();
    }

    /// Replaces the index file if it was found damaged.
    pub(crate) fn repair_index(&self) {
        if self.index.is_rebuilt() {
            self.write_index();
        }
    }

    /// Checks every page of the index file, and rebuilds the index if one is damaged.
    pub(crate) fn check_index(&self) -> Result<(), StorageError> {
        let content = self.content.read();
        if content.index.stored.bytes == 0 || content.is_replaced {
            return Ok(());
        }
        match self.open_index(&content).and_then(|file| file.check()) {
            Err(error) if !error.is_lack_of_resources() => self.look_up_rebuilt(&content, |_| Ok(())),
            checked => checked,
        }
    }

    /// Prepares a segment for more writes, by bringing the last row of its index into memory.
    pub(crate) fn reopen(&self) -> Result<(), StorageError> {
        let mut content = self.content.write();
        if content.index.recent.rows.is_empty() {
            let last = self.row_before(&content, |_| true)?;
            content.index.recent.rows.extend(last);
            if content.index.stored.bytes > 0 {
                let early = self.look_up(&content, IndexFile::first_timestamp)?;
                content.timestamps.lower_first(early);
            }
        }
        Ok(())
    }

    /// Prepares for the removal of the segment's index file. The next sync writes another, if the segment is long.
    pub(crate) fn forget_index_file(&self) -> Result<(), StorageError> {
        let mut content = self.content.write();
        self.load_index(&mut content)?;
        content.index.tried_at = 0;
        content.note_index_due();
        Ok(())
    }

    /// Keeps the index readable for current users of this segment, although its file is about to be deleted.
    pub(super) fn pin_index(&self, content: &SegmentContent) {
        if content.index.stored.bytes > 0 {
            self.index.pin();
            // Without it, a reader rebuilds the index.
            drop(self.files.indexes.get(&self.index, |_| true, || self.open_index(content).map(IndexFile::mapped)));
        }
    }

    /// Brings the whole index into memory, to change it.
    pub(super) fn load_index(&self, content: &mut SegmentContent) -> Result<(), StorageError> {
        if content.index.stored.bytes == 0 {
            return Ok(());
        }
        let (mut all, is_rebuilt) = self.look_up(content, |file| Ok((file.read_rows()?, file.is_rebuilt())))?;
        let recent = std::mem::take(&mut content.index.recent);
        let recent_from = recent.rows.first().map_or(u64::MAX, |row| row.position);
        all.rows.retain(|row| row.position < recent_from);
        all.rows.extend(recent.rows);
        all.internal.extend(recent.internal);
        all.aborted.extend(recent.aborted);
        content.index.recent = all;
        content.index.stored = Stored::default();
        content.index.recount();
        self.index.clear();

        if is_rebuilt {
            // Rebuilt rows have the timestamps that batch headers claim.
            content.read_timestamps_again(self.start());
            content.index.due = None;
        }
        Ok(())
    }

    /// Calls `look` with the part of the index that is in its file. If the file is damaged or unreadable, it rebuilds
    /// that part and calls `look` again.
    fn look_up<T>(
        &self,
        content: &SegmentContent,
        mut look: impl FnMut(&IndexFile) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let open = || self.open_index(content).map(IndexFile::mapped);
        let found = self.files.queue.scheduler.block(Blocking::PageCache, || {
            self.files.indexes.get(&self.index, |_| true, open).and_then(|file| look(&file))
        });
        match found {
            Err(error) if !error.is_lack_of_resources() => self.look_up_rebuilt(content, look),
            found => found,
        }
    }

    fn look_up_rebuilt<T>(
        &self,
        content: &SegmentContent,
        look: impl FnOnce(&IndexFile) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        let rebuild = || self.rebuild_index(content.index.stored.bytes);
        let rebuilt = self.files.indexes.get(&self.index, IndexFile::is_rebuilt, rebuild)?;
        look(&rebuilt)
    }

    fn open_index(&self, content: &SegmentContent) -> Result<IndexFile, StorageError> {
        let path = index_path(&self.path);
        let file = IndexFile::open(self.files.disk().as_ref(), &path)?;
        let Summary { bytes, first_index, base_offset, .. } = file.summary;
        let fits =
            (bytes, first_index, base_offset) == (content.index.stored.bytes, self.first_index, self.base_offset);
        if fits && !content.is_replaced {
            Ok(file)
        } else {
            Err(StorageError::corrupt(&path, 0, "it belongs to another segment"))
        }
    }

    /// Rebuilds in memory the index of the segment's first `end` bytes from their frames. Writing the file is left to
    /// [`Self::repair_index`], because a reader cannot know whether the log was deleted and its name reused.
    fn rebuild_index(&self, end: u64) -> Result<IndexFile, StorageError> {
        let mut found = SegmentContent::new(self.base_offset, self.first_index);
        self.walk(self.start(), end, u64::MAX, &mut |at, _| {
            found.add_frame(at.position, at.total, at.id, &at.frame);
            Ok(true)
        })?;
        let bytes = file::encode(&found.summary(), &found.index.recent, found.terms.terms());
        IndexFile::in_memory(&index_path(&self.path), bytes)
    }
}
