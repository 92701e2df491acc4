//! Reads a log by offset or timestamp, without the lock of its replica.
//!
//! A fetch needs whole batches within a byte limit, from a log that is appended to, trimmed and compacted meanwhile. A
//! read finds its bounds from the segment's sparse index and the frame headers, and returns a [`Slice`]: a range of one
//! file, which the caller can send without copying. The slice keeps that file open, so it stays readable after the
//! segment is deleted.
//!
//! The log does not know what is committed. The caller passes that limit, such as the high watermark.
//!
//! Invariant: a slice has only whole batches of one segment, and never exposes an internal frame.

mod entries;
mod slice;
pub mod unread;

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use highwater_protocol::ids::{Index, LeaderEpoch, Offset, Timestamp};
use highwater_protocol::records::batch::{Batch, BatchHeader, RecordsError, verify_crc};
use highwater_protocol::records::outline::outlines;

pub use self::slice::Slice;
use crate::cursor::Cursor;
use crate::disk::DiskFile;
use crate::entry::Frame;
use crate::error::{StorageError, if_readable};
use crate::index::aborted::AbortedTransaction;
use crate::index::row::{InternalFrame, Row};
use crate::limits::INFLATED_BYTES;
use crate::segment::Segment;
use crate::segment_list::{ListedSegment, starting_at};
use crate::shared_log::{SegmentInfo, SharedLog};

/// How many record bytes one lookup may read to find timestamps that are not known yet. After that it uses the
/// timestamps claimed by batch headers, so that the client gets an answer. Directories written by an older version may
/// have nothing else.
const TIMESTAMP_READ_BYTES: u64 = 16 << 20;

/// Most files that [`LogReader::hold_files`] keeps open.
const HELD_FILES: usize = 8;

/// Reads one log.
#[derive(Clone)]
pub struct LogReader(Arc<SharedLog>);

/// Kafka's `isolation.level`, which decides whether a read also returns the aborted transactions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Isolation {
    /// The reader needs no information about transactions.
    ReadUncommitted,
    /// The reader needs to know which transactions among the returned batches were aborted.
    ReadCommitted,
}

/// The first batch of a read.
struct FirstBatch {
    segment: Arc<Segment>,
    start: Cursor,
    /// The position after the batch.
    end: u64,
    /// The offset after the batch.
    next: Offset,
}

/// A record found by its timestamp.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimedRecord {
    /// The record's offset.
    pub offset: Offset,
    /// The record's timestamp.
    pub timestamp: Timestamp,
    /// The term in which the record was written.
    pub epoch: LeaderEpoch,
}

impl LogReader {
    pub(crate) fn new(shared: Arc<SharedLog>) -> Self {
        Self(shared)
    }

    /// The offset of the oldest record on disk, or the next offset if there are no records.
    pub fn first_offset(&self) -> Offset {
        let state = self.0.state.read();
        state.segments.all().first().map_or(state.next_offset, |segment| segment.base_offset)
    }

    /// Returns complete batches of one segment, from the one that contains `from`, all below `below` and within
    /// `max_bytes`. With `at_least_one`, the first batch may be larger. Internal frames and fillers are skipped.
    /// `None` if there is nothing to return. With [`Isolation::ReadCommitted`], `below` must not be above the last stable
    /// offset.
    ///
    /// A read below [`Self::first_offset`] begins there. A caller that must not skip records compares `from` with that
    /// offset afterwards.
    pub fn read(
        &self,
        from: Offset,
        below: Offset,
        max_bytes: usize,
        at_least_one: bool,
        isolation: Isolation,
    ) -> Result<Option<Slice>, StorageError> {
        if from >= below {
            return Ok(None);
        }
        if isolation == Isolation::ReadUncommitted {
            return read_with(&|offset| self.segment_of(offset), from, below, max_bytes, at_least_one);
        }

        // Compaction removes the records of an aborted transaction and later its marker. So both are read from the same
        // segments, even if it replaces them in the meantime.
        let mut segments = self.segments_from(from);
        let segment_of = |offset| starting_at(&segments, offset).first().map(ListedSegment::load);
        let Some(mut slice) = read_with(&segment_of, from, below, max_bytes, at_least_one)? else { return Ok(None) };
        if planted!(AbortedListReadLater) {
            segments = self.segments_from(from);
        }
        visit_aborted(&segments, slice.first, slice.next, &mut |aborted| slice.aborted.push(aborted))?;
        slice.aborted.sort_by_key(|aborted| aborted.first_offset);
        Ok(Some(slice))
    }

    /// Returns the header of the batch that contains an offset.
    pub fn header_at(&self, offset: Offset) -> Result<Option<BatchHeader>, StorageError> {
        let Some(batch) = batch_at(&|offset| self.segment_of(offset), offset, Offset(offset.0 + 1))? else {
            return Ok(None);
        };
        let mut header = None;
        batch.segment.walk(batch.start, batch.end, u64::MAX, &mut |found, _| {
            if let Frame::Batch(found_header, _) = found.frame {
                header = Some(found_header);
            }
            Ok(false)
        })?;
        Ok(header)
    }

    /// Returns how many bytes of its segment lie before the batch with this offset, and the length of that segment.
    pub fn position_of(&self, offset: Offset) -> Result<Option<(u64, u64)>, StorageError> {
        let batch = batch_at(&|offset| self.segment_of(offset), offset, Offset(i64::MAX))?;
        Ok(batch.map(|batch| (batch.start.position, batch.segment.content.read().end)))
    }

    /// Returns the Raft index of the batch that contains this offset, or else of the next batch.
    pub fn index_of(&self, offset: Offset) -> Result<Option<Index>, StorageError> {
        let batch = batch_at(&|offset| self.segment_of(offset), offset, Offset(i64::MAX))?;
        Ok(batch.map(|batch| batch.start.index))
    }

    /// Returns the latest offset in the sparse index from which the rest of the log still has at least `bytes` bytes,
    /// or `None` if the log is smaller.
    pub fn offset_keeping(&self, mut bytes: u64) -> Result<Option<Offset>, StorageError> {
        for segment in self.segments_from(self.first_offset()).iter().rev() {
            let end = segment.overview().end;
            if let Some(position) = end.checked_sub(bytes) {
                let segment = segment.load();
                let content = segment.content.read();
                return Ok(segment.row_before(&content, |row| row.position <= position)?.map(|row| row.offset));
            }
            bytes -= end;
        }
        Ok(None)
    }

    /// Returns the first record with this timestamp or a later one.
    pub fn find_timestamp(
        &self,
        at_or_after: Timestamp,
        from: Offset,
        below: Offset,
    ) -> Result<Option<TimedRecord>, StorageError> {
        let mut left = TIMESTAMP_READ_BYTES;
        for segment in self.segments_from(from) {
            let overview = segment.overview();
            if overview.is_max_timestamp_certain(at_or_after.0) && overview.max_timestamp() < Some(at_or_after) {
                continue;
            }

            let segment = segment.load();
            segment.compute_timestamps(at_or_after.0, &mut left)?;
            let (start, end) = {
                let content = segment.content.read();
                if content.max_timestamp().is_none_or(|newest| newest < at_or_after) {
                    continue;
                }
                let upto = if content.is_max_timestamp_certain(at_or_after.0) {
                    content.timestamps_read_to()
                } else {
                    u64::MAX
                };
                let by_time = segment
                    .row_before(&content, |row| row.position <= upto && row.max_timestamp_before < at_or_after.0)?;
                let by_offset = segment.row_before(&content, |row| row.offset <= from)?;
                let row = by_time.into_iter().chain(by_offset).max_by_key(|row| row.position);
                (row.map_or(segment.start(), |row| row.cursor()), content.end)
            };
            let mut found = None;
            segment.walk(start, end, u64::MAX, &mut |at, _| {
                let Frame::Batch(batch, _) = at.frame else {
                    return Ok(true);
                };
                if batch.base_offset >= below.0 {
                    return Ok(false);
                }
                let may_be_it = batch.claimed_timestamp() >= at_or_after.0 || left > 0;
                if may_be_it && batch.next_offset() > from {
                    left = left.saturating_sub(at.total as u64);
                    found = first_record(&segment, at.position, &batch, at_or_after, from)?;
                }
                Ok(found.is_none())
            })?;
            if found.is_some() {
                return Ok(found);
            }
        }
        Ok(None)
    }

    /// Returns the first record with the highest timestamp.
    pub fn max_timestamp(&self, from: Offset, below: Offset) -> Result<Option<TimedRecord>, StorageError> {
        let mut newest = None;
        let mut left = TIMESTAMP_READ_BYTES;
        for segment in self.segments_from(from) {
            newest = newest.max(max_timestamp_in(&segment, from, below, &mut left)?);
        }
        match newest {
            Some(newest) => self.find_timestamp(Timestamp(newest), from, below),
            None => Ok(None),
        }
    }

    /// The offset after the newest record, committed or not.
    pub fn next_offset(&self) -> Offset {
        self.0.state.read().next_offset
    }

    /// Returns the newest term up to `epoch`, and the offset at which the next term begins.
    pub fn epoch_end(&self, epoch: LeaderEpoch, end: Offset) -> Option<(LeaderEpoch, Offset)> {
        self.0.state.read().terms.end_of(epoch, end)
    }

    /// The term of the record at an offset.
    pub fn epoch_of(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.0.state.read().terms.at_offset(offset)
    }

    /// Returns the terms within a range of offsets, each with its first offset in that range.
    pub fn epochs_of(&self, offsets: Range<Offset>) -> Vec<(LeaderEpoch, Offset)> {
        let state = self.0.state.read();
        let terms = state.terms.terms();
        let in_force = terms.partition_point(|term| term.from_offset < offsets.start).saturating_sub(1);
        let within = terms[in_force..].iter().take_while(|term| term.from_offset < offsets.end);
        within.map(|term| (term.epoch, term.from_offset.max(offsets.start))).collect()
    }

    /// The segments, oldest first.
    pub fn segments(&self) -> Vec<SegmentInfo> {
        self.0.segments()
    }

    /// The offset below which compaction may have removed records.
    pub fn compacted_below(&self) -> Offset {
        self.0.compaction_progress().rewritten
    }

    /// A number that rises after each rewrite of a segment.
    pub fn rewrites(&self) -> u64 {
        self.0.rewrites.load(Ordering::Acquire)
    }

    /// Opens the files of the segments below an offset. If they are trimmed meanwhile, their space is freed when the result is
    /// dropped: that takes long, and need not happen under the owner's lock.
    pub fn hold_files(&self, below: Offset) -> Vec<Arc<dyn DiskFile>> {
        let segments: Vec<_> = self.0.state.read().segments.all().iter().take(HELD_FILES + 1).cloned().collect();
        let trimmed = segments.windows(2).take_while(|pair| pair[1].base_offset <= below);
        trimmed.filter_map(|pair| pair[0].load().file().ok()).collect()
    }

    /// The total length of the log's segments.
    pub fn bytes(&self) -> u64 {
        self.0.state.read().segments.all().iter().map(|segment| segment.overview().end).sum()
    }

    /// The number of the log's segments.
    pub fn segment_count(&self) -> usize {
        self.0.state.read().segments.all().len()
    }

    /// The segment that contains an offset, or the first one if the offset is below it.
    fn segment_of(&self, offset: Offset) -> Option<Arc<Segment>> {
        let listed = {
            let segments = &self.0.state.read().segments;
            if let Some(active) = segments.active().filter(|active| active.base_offset <= offset) {
                return Some(Arc::clone(active));
            }
            Arc::clone(segments.starting_at(offset).first()?)
        };
        Some(listed.load())
    }

    fn segments_from(&self, offset: Offset) -> Vec<Arc<ListedSegment>> {
        self.0.state.read().segments.starting_at(offset).to_vec()
    }
}

/// Reads batches from the segments that `segment_of` returns.
fn read_with(
    segment_of: &dyn Fn(Offset) -> Option<Arc<Segment>>,
    from: Offset,
    below: Offset,
    max_bytes: usize,
    at_least_one: bool,
) -> Result<Option<Slice>, StorageError> {
    if let Some(segment) = segment_of(from)
        && let Some(slice) = read_tail(segment, from..below, max_bytes)?
    {
        return Ok(Some(slice));
    }

    let Some(first) = batch_at(segment_of, from, below)? else { return Ok(None) };
    let limit = first.start.position.saturating_add(max_bytes as u64);
    if first.end > limit && !at_least_one {
        return Ok(None);
    }

    let (bound, mut skipped) = skip_internal(&first, limit)?;
    let (mut end, next) = last_end(&first, bound, below)?;
    skipped.truncate(skipped.partition_point(|frame| frame.position < end));
    // Internal frames after the last committed record may still be truncated. Others belong to this slice, so that the
    // bytes that one read after the other checks have no holes.
    while let Some(frame) = skipped.pop_if(|frame| next >= below && frame.end() == end) {
        end = frame.position;
    }

    let FirstBatch { segment, start, .. } = first;
    let skipped_bytes: u64 = skipped.iter().map(|frame| u64::from(frame.length)).sum();
    let length = usize::try_from((end - start.position).saturating_sub(skipped_bytes)).unwrap_or(usize::MAX);
    let file = segment.file()?;
    let position = start.position;
    Ok(Some(Slice { segment, file, skipped, first: start.offset, position, end, length, next, aborted: Vec::new() }))
}

/// Returns the batches of these offsets without reading the file, if they are among the segment's newest and fit into
/// `max_bytes`.
fn read_tail(segment: Arc<Segment>, offsets: Range<Offset>, max_bytes: usize) -> Result<Option<Slice>, StorageError> {
    let Some(Range { start: position, end }) = segment.content.read().find_in_tail(offsets.clone()) else {
        return Ok(None);
    };
    let length = (end - position) as usize;
    if length > max_bytes {
        return Ok(None);
    }
    let file = segment.file()?;
    let Range { start: first, end: next } = offsets;
    Ok(Some(Slice { segment, file, skipped: Vec::new(), first, position, end, length, next, aborted: Vec::new() }))
}

/// Returns the file position up to which a read may go, and the internal frames before it. The position is `limit` plus
/// the length of those frames, because they are not returned to the reader.
fn skip_internal(first: &FirstBatch, limit: u64) -> Result<(u64, Vec<InternalFrame>), StorageError> {
    let content = first.segment.content.read();
    let mut bound = limit.max(first.end);
    let mut skipped = Vec::new();
    first.segment.visit_internal(&content, first.end, &mut |frame| {
        let is_reached = frame.position <= bound;
        if is_reached {
            bound = bound.saturating_add(u64::from(frame.length));
            skipped.push(frame);
        }
        is_reached
    })?;
    Ok((bound.min(content.end), skipped))
}

/// Returns the batch that contains `from`, or else the next one, if it begins below `below`.
fn batch_at(
    segment_of: &dyn Fn(Offset) -> Option<Arc<Segment>>,
    from: Offset,
    below: Offset,
) -> Result<Option<FirstBatch>, StorageError> {
    let mut at = from;
    while at < below {
        let Some(segment) = segment_of(at) else { return Ok(None) };
        if let Some(first) = first_batch(&segment, from)? {
            return Ok(Some(first).filter(|first| first.start.offset < below));
        }
        // After compaction a segment may end before this offset: continue in the next one.
        let behind = segment.content.read().next_offset;
        if behind <= at {
            return Ok(None);
        }
        at = behind;
    }
    Ok(None)
}

/// Visits the aborted transactions with records between two offsets. All transactions that begin below `end` must have
/// ended. `segments` are those from `from` on, because a marker may be in a later segment than the records.
pub(crate) fn visit_aborted(
    segments: &[Arc<ListedSegment>],
    from: Offset,
    end: Offset,
    visit: &mut dyn FnMut(AbortedTransaction),
) -> Result<(), StorageError> {
    for segment in segments.iter().filter(|segment| segment.overview().has_aborted_transactions) {
        let goes_on = segment.load().visit_aborted(from, &mut |aborted| {
            if aborted.first_offset < end {
                visit(aborted);
            }
            aborted.last_stable_offset < end
        })?;
        if !goes_on {
            break;
        }
    }
    Ok(())
}

/// Returns the highest timestamp of the records between two offsets.
fn max_timestamp_in(
    segment: &Arc<ListedSegment>,
    from: Offset,
    below: Offset,
    left: &mut u64,
) -> Result<Option<i64>, StorageError> {
    let mut overview = segment.overview();
    if !overview.is_max_timestamp_certain(i64::MAX) {
        segment.load().compute_timestamps(i64::MAX, left)?;
        overview = segment.overview();
    }
    if segment.base_offset >= from && overview.next_offset <= below {
        return Ok(overview.max_timestamp().map(|newest| newest.0));
    }

    let segment = &segment.load();
    let newest = max_timestamp_below(segment, below, left)?;
    // If records from `from` on raise the maximum, the maximum is one of them.
    if segment.base_offset >= from || newest > max_timestamp_below(segment, from, left)? {
        return Ok(newest);
    }
    max_timestamp_between(segment, row_at(segment, from)?, from, below, left)
}

/// Returns the highest timestamp of a segment's records below an offset. It uses the index up to its last row before
/// that offset, and reads the remaining records.
fn max_timestamp_below(segment: &Segment, below: Offset, left: &mut u64) -> Result<Option<i64>, StorageError> {
    let row = row_at(segment, below)?;
    let before_row = row.map(|row| row.max_timestamp_before).filter(|newest| *newest != i64::MIN);
    let after_row = max_timestamp_between(segment, row, Offset(i64::MIN), below, left)?;
    Ok(before_row.max(after_row))
}

/// Returns the last row of the index at or before an offset.
fn row_at(segment: &Segment, offset: Offset) -> Result<Option<Row>, StorageError> {
    let content = segment.content.read();
    segment.row_before(&content, |row| row.offset <= offset)
}

/// Returns the highest timestamp between two offsets, by reading the records from a row on.
fn max_timestamp_between(
    segment: &Segment,
    row: Option<Row>,
    from: Offset,
    below: Offset,
    left: &mut u64,
) -> Result<Option<i64>, StorageError> {
    let end = segment.content.read().end;
    let start = row.map_or(segment.start(), |row| row.cursor());
    let mut newest = None;
    segment.walk(start, end, u64::MAX, &mut |found, _| {
        let Frame::Batch(batch, _) = found.frame else { return Ok(true) };
        if batch.base_offset >= below.0 {
            return Ok(false);
        }
        if batch.next_offset() > from {
            let of_batch = if *left > 0 {
                *left = left.saturating_sub(found.total as u64);
                max_timestamp_in_batch(segment, found.position, &batch, from, below)?
            } else {
                Some(batch.claimed_timestamp())
            };
            newest = newest.max(of_batch);
        }
        Ok(true)
    })?;
    Ok(newest)
}

/// Returns the highest timestamp of a batch's records between two offsets.
fn max_timestamp_in_batch(
    segment: &Segment,
    position: u64,
    batch: &BatchHeader,
    from: Offset,
    below: Offset,
) -> Result<Option<i64>, StorageError> {
    if batch.is_log_append_time() {
        return Ok(Some(batch.max_timestamp));
    }
    max_timestamp_among(&whole_batch(segment, position, batch)?, from, below)
}

/// Returns the highest timestamp among the batch's records with offsets in `from..below`.
pub(crate) fn max_timestamp_among(batch: &Batch, from: Offset, below: Offset) -> Result<Option<i64>, StorageError> {
    let mut newest = None;
    let read = outlines(batch, INFLATED_BYTES, |record| {
        if (from.0..below.0).contains(&record.offset) {
            newest = newest.max(Some(record.timestamp));
        }
        true
    });
    // Unreadable records are the producer's affair: use the header's timestamp.
    Ok(if if_readable(read)?.is_some() { newest } else { Some(batch.header.claimed_timestamp()) })
}

/// Reads a batch and checks it.
pub(crate) fn whole_batch(segment: &Segment, position: u64, batch: &BatchHeader) -> Result<Batch, StorageError> {
    let corrupt = |error: RecordsError| StorageError::corrupt(&segment.path, position, error.to_string());
    let mut bytes = segment.read(position, batch.total_bytes())?;
    let whole = Batch::split_off(&mut bytes).map_err(corrupt)?;
    verify_crc(&whole.bytes).map_err(corrupt)?;
    Ok(whole)
}

/// Returns the batch that contains `from`, or else the next one in the segment.
fn first_batch(segment: &Arc<Segment>, from: Offset) -> Result<Option<FirstBatch>, StorageError> {
    let (start, end) = {
        let content = segment.content.read();
        let row = segment.row_before(&content, |row| row.offset <= from)?;
        (row.map_or(segment.start(), |row| row.cursor()), content.end)
    };
    let mut found = None;
    segment.walk(start, end, u64::MAX, &mut |at, _| {
        if let Frame::Batch(batch, _) = at.frame
            && batch.next_offset() > from
            && !batch.is_filler()
        {
            let offset = Offset(batch.base_offset);
            let start = Cursor { position: at.position, index: at.id.index, offset, term: at.id.term };
            found = Some(FirstBatch { segment: Arc::clone(segment), start, end: at.end(), next: batch.next_offset() });
        }
        Ok(found.is_none())
    })?;
    Ok(found)
}

/// Returns the position after the last frame that fits, and the offset there. The first batch always fits.
fn last_end(first: &FirstBatch, bound: u64, below: Offset) -> Result<(u64, Offset), StorageError> {
    let FirstBatch { segment, start, end: first_end, next } = first;
    let (near, segment_end) = {
        let content = segment.content.read();
        // A row begins where a frame ends. The last row within the limits is close to the wanted end.
        let row = segment.row_before(&content, |row| row.position <= bound && row.offset <= below)?;
        (row.filter(|row| row.position >= *first_end).map_or(*start, |row| row.cursor()), content.end)
    };
    let mut last = (*first_end, *next).max((near.position, near.offset));
    if last.0 >= bound || last.1 >= below {
        return Ok(last);
    }
    segment.walk(near, segment_end, u64::MAX, &mut |at, _| {
        let next = match at.frame {
            Frame::Batch(batch, _) => batch.next_offset(),
            Frame::Internal { .. } => last.1,
        };
        let fits = at.end() <= bound && next <= below;
        if fits {
            last = last.max((at.end(), next));
        }
        Ok(fits && last.0 < bound && last.1 < below)
    })?;
    Ok(last)
}

/// Returns the first record of a batch at or after both a timestamp and an offset.
fn first_record(
    segment: &Segment,
    position: u64,
    batch: &BatchHeader,
    at_or_after: Timestamp,
    from: Offset,
) -> Result<Option<TimedRecord>, StorageError> {
    if batch.is_log_append_time() {
        return Ok(claimed_record(batch, at_or_after, from));
    }
    first_record_in(&whole_batch(segment, position, batch)?, at_or_after, from)
}

/// Returns the batch's first record whose timestamp is at least `at_or_after` and whose offset is at least `from`.
pub(crate) fn first_record_in(
    batch: &Batch,
    at_or_after: Timestamp,
    from: Offset,
) -> Result<Option<TimedRecord>, StorageError> {
    let epoch = LeaderEpoch(batch.header.leader_epoch);
    let mut found = None;
    let read = outlines(batch, INFLATED_BYTES, |record| {
        if record.timestamp >= at_or_after.0 && record.offset >= from.0 {
            found = Some(TimedRecord { offset: Offset(record.offset), timestamp: Timestamp(record.timestamp), epoch });
        }
        found.is_none()
    });
    if found.is_none() && if_readable(read)?.is_none() {
        // Unreadable records are the producer's affair: treat the batch as one record.
        return Ok(claimed_record(&batch.header, at_or_after, from));
    }
    Ok(found)
}

/// Treats a batch as one record with the header's timestamp, and returns that record if the timestamp is at least
/// `at_or_after`. The returned offset is at least `from`.
fn claimed_record(batch: &BatchHeader, at_or_after: Timestamp, from: Offset) -> Option<TimedRecord> {
    let offset = Offset(batch.base_offset.max(from.0));
    let timestamp = Timestamp(batch.claimed_timestamp());
    (timestamp >= at_or_after).then_some(TimedRecord { offset, timestamp, epoch: LeaderEpoch(batch.leader_epoch) })
}
