//! Reads a log without its owner, up to a limit that the caller gives.

mod entries;
pub mod unread;

use std::sync::Arc;

use bytes::Bytes;
use highwater_protocol::ids::{LeaderEpoch, Offset, Timestamp};
use highwater_protocol::records::batch::{Batch, BatchHeader, RecordsError, verify_crc};
use highwater_protocol::records::outline::outlines;

use crate::disk::DiskFile;
use crate::entry::Frame;
use crate::error::StorageError;
use crate::index::aborted::AbortedTransaction;
use crate::index::row::Row;
use crate::limits::INFLATED_BYTES;
use crate::log::SharedLog;
use crate::segment::{Cursor, Segment};

/// How many record bytes one lookup may read to find timestamps that are not known yet. After that it uses the
/// timestamps claimed by batch headers, so that the client gets an answer. Directories written by an older version may
/// have nothing else.
const TIMESTAMP_READ_BYTES: u64 = 16 << 20;

/// Reads one log.
#[derive(Clone)]
pub struct LogReader(Arc<SharedLog>);

/// Consecutive complete batches in one segment.
pub struct Slice {
    segment: Arc<Segment>,
    file: Arc<dyn DiskFile>,
    /// The offset of the first record.
    pub first: Offset,
    /// Where they begin in the file.
    pub position: u64,
    /// Their length in bytes.
    pub length: usize,
    /// The offset after the last record.
    pub next: Offset,
}

/// The first batch of a read.
struct FirstBatch {
    segment: Arc<Segment>,
    start: Cursor,
    /// The position after it.
    end: u64,
    /// The offset after it.
    next: Offset,
}

/// A record found by its timestamp.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimedRecord {
    /// Its offset.
    pub offset: Offset,
    /// Its timestamp.
    pub timestamp: Timestamp,
    /// The term in which it was written.
    pub epoch: LeaderEpoch,
}

impl LogReader {
    pub(crate) fn new(shared: Arc<SharedLog>) -> Self {
        Self(shared)
    }

    /// The offset of the oldest record on disk, or the next offset if there are no records.
    pub fn first_offset(&self) -> Offset {
        let state = self.0.state.read();
        state.segments.first().map_or(state.next_offset, |segment| segment.base_offset)
    }

    /// Returns complete batches of one segment, from the one that contains `from`, all below `below` and within
    /// `max_bytes`. With `at_least_one`, the first batch may be larger. `None` if there is nothing to return.
    pub fn read(
        &self,
        from: Offset,
        below: Offset,
        max_bytes: usize,
        at_least_one: bool,
    ) -> Result<Option<Slice>, StorageError> {
        read_with(&|offset| self.segment_of(offset), from, below, max_bytes, at_least_one)
    }

    /// Same as [`Self::read`], with the aborted transactions of these batches, ordered by first offset. `below` must not
    /// be above the last stable offset.
    pub fn read_committed(
        &self,
        from: Offset,
        below: Offset,
        max_bytes: usize,
        at_least_one: bool,
    ) -> Result<Option<(Slice, Vec<AbortedTransaction>)>, StorageError> {
        if from >= below {
            return Ok(None);
        }
        // Compaction removes the records of an aborted transaction and later its marker. So both are read from the same
        // segments, even if it replaces them in the meantime.
        let segments = self.segments_from(from);
        let segment_of = |offset| segment_with(&segments, offset).cloned();
        let slice = read_with(&segment_of, from, below, max_bytes, at_least_one)?;
        let Some(slice) = slice else { return Ok(None) };
        let segments = if planted!(AbortedListReadLater) { self.segments_from(from) } else { segments };
        let mut aborted = Vec::new();
        visit_aborted(&segments, slice.first, slice.next, &mut |one| aborted.push(one))?;
        aborted.sort_by_key(|one| one.first_offset);
        Ok(Some((slice, aborted)))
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
                    .row_before(&content, |row| row.position <= upto && row.max_timestamp_before < at_or_after.0);
                let by_offset = segment.row_before(&content, |row| row.offset <= from);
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
        let (mut newest, mut left) = (None, TIMESTAMP_READ_BYTES);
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

    /// The total length of its segments.
    pub fn bytes(&self) -> u64 {
        self.0.segments().iter().map(|segment| segment.bytes).sum()
    }

    fn segment_of(&self, offset: Offset) -> Option<Arc<Segment>> {
        segment_with(&self.0.state.read().segments, offset).cloned()
    }

    fn segments_from(&self, offset: Offset) -> Vec<Arc<Segment>> {
        let state = self.0.state.read();
        let place = state.segments.partition_point(|segment| segment.base_offset <= offset).max(1) - 1;
        state.segments.get(place..).unwrap_or_default().to_vec()
    }
}

impl Slice {
    /// The file that contains the batches.
    pub fn file(&self) -> &Arc<dyn DiskFile> {
        &self.file
    }

    /// Whether the bytes can be sent without reading them: this process wrote or checked them, and they have been in
    /// memory since.
    pub fn is_trusted_and_resident(&self) -> bool {
        let end = self.position + self.length as u64;
        self.segment.is_trusted(self.position, end)
            && self.segment.is_resident(self.file.as_ref(), self.position, self.length as u64)
    }

    /// Whether this process wrote or checked so many of the following bytes, or the rest of the segment. Asks no disk, so they may
    /// have left the memory since.
    pub fn is_followed_by_trusted(&self, bytes: usize) -> bool {
        let start = self.position + self.length as u64;
        let content = self.segment.content.read();
        // Reads of records skip internal frames.
        let last = content.next_internal(start).map_or(content.end, |internal| internal.position);
        drop(content);
        start >= last || self.segment.is_trusted(start, last.min(start + bytes as u64))
    }

    /// Reads and checks the bytes if they are in memory; `None` otherwise.
    pub fn read_resident(&self) -> Option<Result<Bytes, StorageError>> {
        let mut bytes = vec![0; self.length];
        let is_read = self.segment.read_resident(self.file.as_ref(), &mut bytes, self.position);
        is_read.then(|| self.verified(bytes.into()))
    }

    /// Reads and checks the bytes. May wait for the device.
    pub fn read_verified(&self) -> Result<Bytes, StorageError> {
        self.verified(self.segment.read_in(self.file.as_ref(), self.position, self.length)?)
    }

    fn verified(&self, bytes: Bytes) -> Result<Bytes, StorageError> {
        if bytes.len() < self.length {
            return Err(StorageError::corrupt(&self.segment.path, self.position, "the segment ends inside a batch"));
        }
        self.verify(&bytes)?;
        self.segment.trust(self.position, self.position + self.length as u64);
        Ok(bytes)
    }

    /// Checks each batch by its CRC. Checks the fields outside the CRC by the previous batch and the segment's terms.
    fn verify(&self, bytes: &Bytes) -> Result<(), StorageError> {
        let corrupt = |position, reason| StorageError::corrupt(&self.segment.path, position, reason);
        let mut left = bytes.clone();
        let mut expected = self.first;
        while !left.is_empty() {
            let position = self.position + (bytes.len() - left.len()) as u64;
            let checked = Batch::split_off(&mut left).and_then(|batch| verify_crc(&batch.bytes).map(|()| batch.header));
            let header = checked.map_err(|error| corrupt(position, error.to_string()))?;
            if Offset(header.base_offset) != expected {
                return Err(corrupt(position, format!("offset {} instead of {}", header.base_offset, expected.0)));
            }
            let epoch = self.segment.content.read().terms.at_offset(expected);
            if epoch != Some(LeaderEpoch(header.leader_epoch)) {
                return Err(corrupt(
                    position,
                    format!("term {} instead of {}", header.leader_epoch, epoch.unwrap_or_default().0),
                ));
            }
            expected = header.next_offset();
        }
        Ok(())
    }
}

/// The segment that contains an offset, or the first one if the offset is below it.
fn segment_with(segments: &[Arc<Segment>], offset: Offset) -> Option<&Arc<Segment>> {
    segments.get(segments.partition_point(|segment| segment.base_offset <= offset).max(1) - 1)
}

/// Reads batches from the segments that `segment_of` returns.
fn read_with(
    segment_of: &dyn Fn(Offset) -> Option<Arc<Segment>>,
    from: Offset,
    below: Offset,
    max_bytes: usize,
    at_least_one: bool,
) -> Result<Option<Slice>, StorageError> {
    if from >= below {
        return Ok(None);
    }
    let Some(first) = batch_at(segment_of, from, below)? else { return Ok(None) };
    let limit = first.start.position.saturating_add(max_bytes as u64);
    if first.end > limit && !at_least_one {
        return Ok(None);
    }
    let (end, next) = last_end(&first, limit, below)?;
    let FirstBatch { segment, start, .. } = first;
    let length = usize::try_from(end - start.position).unwrap_or(usize::MAX);
    Ok(Some(Slice { file: segment.file()?, segment, first: start.offset, position: start.position, length, next }))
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
    segments: &[Arc<Segment>],
    from: Offset,
    end: Offset,
    visit: &mut dyn FnMut(AbortedTransaction),
) -> Result<(), StorageError> {
    for segment in segments {
        let goes_on = segment.visit_aborted(from, &mut |aborted| {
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
    segment: &Segment,
    from: Offset,
    below: Offset,
    left: &mut u64,
) -> Result<Option<i64>, StorageError> {
    segment.compute_timestamps(i64::MAX, left)?;
    {
        let content = segment.content.read();
        if segment.base_offset >= from && content.next_offset <= below {
            return Ok(content.max_timestamp().map(|newest| newest.0));
        }
    }
    let row_at = |offset| segment.row_before(&segment.content.read(), |row| row.offset <= offset);
    let mut newest_below = |offset| {
        let row = row_at(offset);
        let before = row.map(|row| row.max_timestamp_before).filter(|newest| *newest != i64::MIN);
        Ok(before.max(max_timestamp_between(segment, row, Offset(i64::MIN), offset, left)?))
    };
    let newest = newest_below(below)?;
    // If records from `from` on raise the maximum, the maximum is one of them.
    if segment.base_offset >= from || newest > newest_below(from)? {
        return Ok(newest);
    }
    max_timestamp_between(segment, row_at(from), from, below, left)
}

/// Same, by reading the records from a row on.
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
    let mut newest = None;
    let read = outlines(&whole_batch(segment, position, batch)?, INFLATED_BYTES, |record| {
        if (from.0..below.0).contains(&record.offset) {
            newest = newest.max(Some(record.timestamp));
        }
        true
    });
    // Unreadable records are the producer's affair: use the header's timestamp.
    Ok(if read.is_ok() { newest } else { Some(batch.claimed_timestamp()) })
}

/// Reads a batch and checks it.
fn whole_batch(segment: &Segment, position: u64, batch: &BatchHeader) -> Result<Batch, StorageError> {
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
        let row = segment.row_before(&content, |row| row.offset <= from);
        (row.map_or(segment.start(), |row| row.cursor()), content.end)
    };
    let mut found = None;
    segment.walk(start, end, u64::MAX, &mut |at, _| {
        if let Frame::Batch(batch, _) = at.frame
            && batch.next_offset() > from
        {
            let offset = Offset(batch.base_offset);
            let start = Cursor { position: at.position, index: at.id.index, offset, term: at.id.term };
            found = Some(FirstBatch { segment: Arc::clone(segment), start, end: at.end(), next: batch.next_offset() });
        }
        Ok(found.is_none())
    })?;
    Ok(found)
}

/// Returns the position and offset after the last batch that fits. The first batch always does.
fn last_end(first: &FirstBatch, limit: u64, below: Offset) -> Result<(u64, Offset), StorageError> {
    let FirstBatch { segment, start, end: first_end, next } = first;
    let (near, bound, segment_end) = {
        let content = segment.content.read();
        let internal = content.next_internal(start.position).map_or(content.end, |internal| internal.position);
        let bound = internal.min(limit.max(*first_end));
        // A row begins where a frame ends. The last row within the limits is close to the wanted end.
        let row = segment.row_before(&content, |row| row.position <= bound && row.offset <= below);
        (row.filter(|row| row.position >= *first_end).map_or(*start, |row| row.cursor()), bound, content.end)
    };
    let mut last = (*first_end, *next).max((near.position, near.offset));
    if near.position >= bound {
        return Ok(last);
    }
    segment.walk(near, segment_end, u64::MAX, &mut |at, _| match at.frame {
        Frame::Batch(batch, _) if at.end() <= bound && batch.next_offset() <= below => {
            last = last.max((at.end(), batch.next_offset()));
            Ok(true)
        }
        _ => Ok(false),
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
    let epoch = LeaderEpoch(batch.leader_epoch);
    // Used if the records give no better answer.
    let claimed = TimedRecord {
        offset: Offset(batch.base_offset.max(from.0)),
        timestamp: Timestamp(batch.claimed_timestamp()),
        epoch,
    };
    let is_claimed = claimed.timestamp >= at_or_after;
    if batch.is_log_append_time() {
        return Ok(is_claimed.then_some(claimed));
    }
    let mut found = None;
    let read = outlines(&whole_batch(segment, position, batch)?, INFLATED_BYTES, |record| {
        if record.timestamp >= at_or_after.0 && record.offset >= from.0 {
            found = Some(TimedRecord { offset: Offset(record.offset), timestamp: Timestamp(record.timestamp), epoch });
        }
        found.is_none()
    });
    // Unreadable records are the producer's affair: treat the batch as one record.
    Ok(found.or_else(|| (read.is_err() && is_claimed).then_some(claimed)))
}
