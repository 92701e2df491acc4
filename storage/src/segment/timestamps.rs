//! The highest timestamp of a segment's records.
//!
//! A leader corrects the header of each batch that it validates, and the append uses that header. Other headers are
//! only what a producer has claimed: those of mirrored and restored batches, and of batches that an older release may
//! have accepted. Their uncompressed records are read at append. Decompressing the others would take longer than the
//! rest of the append, so their timestamps are read later, at the latest when retention or a lookup needs them. Until
//! then the claims are used.
//!
//! So the maximum is computed lazily, behind a cursor:
//!
//! ```text
//! start ........... read_to ................... end
//!     `max`: exact          `max_claimed`: an estimate
//! ```
//!
//! The cursor never skips a batch. After one unread batch, all later ones count as unread, too. The reason is
//! the index: each row holds the prefix maximum, the highest timestamp before it, which is exact only if all earlier
//! records were read. A prefix maximum never falls, even if the timestamps are out of order, so rows can be searched by
//! time.
//!
//! `compute_timestamps` moves the cursor with optimistic concurrency, so that appends do not wait for decompression. It
//! copies the state, reads a piece without the lock, and stores the result only if the cursor and `truncations`, which
//! serves as a version number, are unchanged. Otherwise it starts again from the new state.

use highwater_protocol::ids::Timestamp;
use highwater_protocol::records::batch::BatchHeader;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::timestamps::timestamp_range;

use super::{Segment, SegmentContent};
use crate::cursor::Cursor;
use crate::entry::Frame;
use crate::error::{StorageError, if_readable};
use crate::index::file::{IndexFile, IndexTimestamps};
use crate::limits::INFLATED_BYTES;

/// How many bytes to scan for timestamps before checking for concurrent appends and truncations.
const PIECE_BYTES: u64 = 4 << 20;

/// What is known of the timestamps in a segment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SegmentTimestamps {
    /// The position up to which the timestamps of all records were read.
    read_to: Cursor,
    /// The highest timestamp among the records before the position `read_to`.
    max: Option<i64>,
    /// The highest timestamp in the headers of batches whose records were not read yet.
    max_claimed: Option<i64>,
    /// The timestamp of the segment's first batch that has one.
    first: Option<i64>,
    /// A version number that rises when a truncation or a reset invalidates the timestamps that were read.
    truncations: u32,
    /// Whether an older release sealed the segment, taking timestamps from batch headers without checking the records.
    is_only_claimed: bool,
}

/// The highest timestamp of a batch's records, if all of its bytes are given.
pub(crate) fn max_timestamp_of(frame: &Frame<'_>, total: usize) -> Result<Option<i64>, StorageError> {
    let Frame::Batch(header, bytes) = frame else { return Ok(None) };
    if header.is_log_append_time() {
        return Ok(Some(header.max_timestamp));
    }
    if bytes.len() != total {
        return Ok(None);
    }
    let times = if_readable(timestamp_range(bytes, INFLATED_BYTES))?;
    Ok(Some(times.map_or(header.claimed_timestamp(), |times| times.newest)))
}

/// Returns the highest timestamp of a batch's records, or `None` if that would need decompression.
pub(crate) fn cheap_max_timestamp(frame: &Frame<'_>, total: usize) -> Option<i64> {
    let Frame::Batch(header, _) = frame else { return None };
    let is_plain = header.is_log_append_time() || header.compression() == Ok(Compression::None);
    if is_plain { max_timestamp_of(frame, total).ok()? } else { None }
}

/// Decodes a timestamp of an index file, in which `i64::MIN` stands for none.
fn stored_timestamp(timestamp: i64) -> Option<i64> {
    (timestamp != i64::MIN).then_some(timestamp)
}

impl SegmentTimestamps {
    pub(super) fn new(start: Cursor) -> Self {
        Self { read_to: start, max: None, max_claimed: None, first: None, truncations: 0, is_only_claimed: false }
    }

    /// Loads the timestamps from an index file. If records are still unread, the file's rows tell where to continue.
    pub(super) fn indexed(file: &IndexFile, start: Cursor, end: Cursor) -> Result<Self, StorageError> {
        let times = file.summary.timestamps;
        let claimed = stored_timestamp(times.max_claimed);

        let mut read_to = start;
        let mut newest = None;
        if times.read_to == end.position {
            read_to = end;
            newest = stored_timestamp(times.max);
        } else if times.read_to > 0
            && let Some(row) = file.row_before(|row| row.position <= times.read_to)?
        {
            read_to = row.cursor();
            newest = stored_timestamp(row.max_timestamp_before);
        }

        let first = newest.max(claimed).filter(|first| *first >= 0);
        Ok(Self {
            read_to,
            max: newest,
            max_claimed: claimed,
            first,
            truncations: 0,
            is_only_claimed: times.read_to == 0,
        })
    }

    /// Returns the timestamps of a segment whose records were all read. `max` is `i64::MIN` if the segment has none.
    pub(super) fn all_read(end: Cursor, max: i64) -> Self {
        let max = stored_timestamp(max);
        Self { max, first: max.filter(|first| *first >= 0), ..Self::new(end) }
    }

    /// Adds a batch at `position`; `newest` is its highest timestamp if the records were read.
    pub(super) fn note(&mut self, position: u64, header: &BatchHeader, newest: Option<i64>) {
        let claimed = newest.unwrap_or(header.claimed_timestamp());
        if self.first.is_none() && claimed >= 0 {
            self.first = Some(claimed);
        }
        if newest.is_some() && position == self.read_to.position {
            self.max = self.max.max(newest);
        } else {
            self.max_claimed = self.max_claimed.max(Some(claimed));
        }
    }

    /// Returns the segment's highest timestamp, partly taken from batch headers without checking their records.
    pub(super) fn highest(&self) -> Option<i64> {
        self.max.max(self.max_claimed)
    }

    /// Whether no more timestamps need to be read: all `end` bytes were read, or one at or after `until` was found.
    pub(super) fn is_certain(&self, end: u64, until: i64) -> bool {
        self.read_to.position == end || self.max.is_some_and(|newest| newest >= until)
    }

    pub(super) fn is_only_claimed(&self) -> bool {
        self.is_only_claimed
    }

    /// Lowers the segment's first timestamp to one from an index row. Until the rows are read, the highest timestamp
    /// stands in for the first.
    pub(super) fn lower_first(&mut self, early: Option<i64>) {
        self.first = self.first.into_iter().chain(early).min();
    }

    pub(super) fn for_index(&self) -> IndexTimestamps {
        IndexTimestamps {
            read_to: self.read_to.position,
            max: self.max.unwrap_or(i64::MIN),
            max_claimed: self.max_claimed.unwrap_or(i64::MIN),
        }
    }

    /// Advances the position up to which timestamps were read. At the segment's end, the exact maximum replaces the
    /// estimate.
    fn reach(&mut self, upto: Cursor, end: u64) {
        self.read_to = upto;
        if upto.position == end {
            self.max_claimed = None;
        }
    }
}

impl SegmentContent {
    /// Returns the segment's highest timestamp, partly taken from batch headers without checking their records.
    pub(crate) fn max_timestamp(&self) -> Option<Timestamp> {
        self.timestamps.highest().map(Timestamp)
    }

    /// Whether the timestamps of all records were read, or one was found that is `until` or later.
    pub(crate) fn is_max_timestamp_certain(&self, until: i64) -> bool {
        self.timestamps.is_certain(self.end, until)
    }

    /// The timestamp of the first batch that has one. After a start or a truncation, it may be that of a batch in the
    /// next 4 KiB.
    pub(crate) fn first_timestamp(&self) -> Option<Timestamp> {
        self.timestamps.first.map(Timestamp)
    }

    /// The position up to which the timestamps of all records were read.
    pub(crate) fn timestamps_read_to(&self) -> u64 {
        self.timestamps.read_to.position
    }

    /// Adds the timestamps of a frame that was just added.
    pub(super) fn add_timestamp(&mut self, position: u64, frame: &Frame<'_>, newest: Option<i64>) {
        let is_next = position == self.timestamps.read_to.position;
        if let Frame::Batch(header, _) = frame {
            self.timestamps.note(position, header, newest);
        }
        if is_next && (newest.is_some() || matches!(frame, Frame::Internal { .. })) {
            self.timestamps.reach(self.next_cursor(), self.end);
        }
    }

    /// Forgets which timestamps were read, so that the records are read again from `start`.
    pub(super) fn read_timestamps_again(&mut self, start: Cursor) {
        let times = &mut self.timestamps;
        times.read_to = start;
        // Take the highest timestamp before `max` is cleared, because it may be that one.
        times.max_claimed = times.highest();
        times.max = None;
        times.truncations += 1;
    }

    /// Forgets the timestamps after the last remaining row.
    pub(super) fn truncate_timestamps(&mut self, start: Cursor, position: u64) {
        self.timestamps.truncations += 1;
        let early = self.recent_rows().rows.iter().map(|row| row.max_timestamp_before).find(|newest| *newest >= 0);
        self.timestamps.lower_first(early);
        if self.timestamps.read_to.position <= position {
            // If only unread records were removed, what their headers claimed goes with them.
            self.timestamps.reach(self.timestamps.read_to, position);
            return;
        }
        // A maximum cannot be taken back record by record, so return to the last prefix maximum that is stored.
        let row = self.recent_rows().rows.last().copied();
        self.timestamps.read_to = row.map_or(start, |row| row.cursor());
        self.timestamps.max = row.map(|row| row.max_timestamp_before).filter(|newest| *newest != i64::MIN);
        self.timestamps.max_claimed = None;
        if self.timestamps.max.is_none() {
            self.timestamps.first = None;
        }
    }
}

impl Segment {
    /// Reads timestamps that are still unread, until one is `until` or later or `left` bytes are used up.
    pub(crate) fn compute_timestamps(&self, until: i64, left: &mut u64) -> Result<(), StorageError> {
        while *left > 0 {
            let (times, end) = {
                let content = self.content.read();
                if content.is_max_timestamp_certain(until) {
                    return Ok(());
                }
                (content.timestamps, content.end)
            };
            let from = times.read_to;
            let mut reached = times.read_to;
            let mut newest = times.max;
            let most = PIECE_BYTES.min(*left);
            // The position of each frame with its prefix maximum, for the rows of the index.
            let mut before = Vec::new();
            let walked = self.walk(from, end, u64::MAX, &mut |found, shown| {
                before.push((found.position, newest.unwrap_or(i64::MIN)));
                if let Frame::Batch(header, _) = found.frame {
                    let needs_more = !header.is_log_append_time() && shown.len() < found.total;
                    let whole = if needs_more { Some(self.read(found.position, found.total)?) } else { None };
                    let frame = Frame::Batch(header, whole.as_deref().unwrap_or(shown));
                    newest = newest.max(max_timestamp_of(&frame, found.total)?);
                }
                reached = found.next;
                let is_done = reached.position - from.position >= most || newest.is_some_and(|newest| newest >= until);
                Ok(!is_done)
            });
            let mut content = self.content.write();
            if walked.is_ok() && !content.index.has_rows_from(from.position) {
                self.load_index(&mut content)?;
            }
            if content.timestamps.truncations != times.truncations || content.timestamps.read_to != from {
                // Another thread truncated the segment or read the same records, or the rows were rebuilt.
                continue;
            }
            // Only now does an error count: a concurrent truncation also makes a read fail.
            walked?;
            *left = left.saturating_sub(reached.position - from.position);
            let rows = &mut content.index.recent;
            before.push((reached.position, newest.unwrap_or(i64::MIN)));
            let first = rows.rows.partition_point(|row| row.position < from.position);
            for row in rows.rows.iter_mut().skip(first).take_while(|row| row.position <= reached.position) {
                if let Ok(found_at) = before.binary_search_by_key(&row.position, |(position, _)| *position) {
                    row.max_timestamp_before =
                        before.get(found_at).map_or(row.max_timestamp_before, |(_, newest)| *newest);
                }
            }
            content.timestamps.max = newest;
            let end = content.end;
            content.timestamps.reach(reached, end);
            drop(content);
            if reached.position == end {
                self.rewrite_index();
            }
        }
        Ok(())
    }

    /// Reads unread timestamps like [`Self::compute_timestamps`], but leaves them unread instead of failing if memory
    /// is short.
    pub(crate) fn try_to_compute_timestamps(&self, until: i64, left: &mut u64) -> Result<(), StorageError> {
        match self.compute_timestamps(until, left) {
            Err(StorageError::NoMemory(_)) => Ok(()),
            computed => computed,
        }
    }

    /// Writes the index again now that more timestamps are known, if the segment is sealed or has too many rows in memory.
    fn rewrite_index(&self) {
        let is_due = {
            let content = self.content.read();
            content.is_sealed || content.index.is_crowded() || content.index.is_far_over_budget()
        };
        if is_due {
            self.write_index();
        }
    }
}

#[cfg(test)]
mod tests {
    use highwater_protocol::ids::{Index, Offset};

    use super::*;

    #[test]
    fn the_highest_timestamp_stays_known_while_records_are_read_again() {
        let mut content = SegmentContent::new(Offset(0), Index(1));
        content.timestamps.max = Some(7);

        content.read_timestamps_again(content.timestamps.read_to);

        assert_eq!(content.timestamps.max, None);
        assert_eq!(content.max_timestamp(), Some(Timestamp(7)));
    }
}
