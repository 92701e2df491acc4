//! The few numbers from which a sealed segment is loaded again, without a look at the disk.

use std::num::NonZeroU32;
use std::path::PathBuf;
use std::sync::Arc;

use highwater_protocol::ids::{Index, LeaderEpoch, Offset, Timestamp};

use super::rows::SegmentIndex;
use super::timestamps::SegmentTimestamps;
use super::{Segment, SegmentContent};
use crate::cursor::Cursor;
use crate::open_files::OpenFiles;
use crate::terms::{TermStart, Terms};

/// Stands for a missing timestamp, because an `Option` would double the field.
const NO_TIMESTAMP: i64 = i64::MIN;

/// A compact description of a segment that is sealed, synced and fully indexed, from which it can be loaded again.
pub(crate) struct Outline {
    end: u64,
    next_offset: Offset,
    next_index: Index,
    max_timestamp: i64,
    waiting_since: i64,
    /// The term of the segment's last entry.
    term: LeaderEpoch,
    internal_frames: NonZeroU32,
    aborted_transactions: u32,
    checksum: Option<NonZeroU32>,
    details: Option<Box<Details>>,
}

/// The part of a segment's outline that is needed only if the segment has several terms or unread timestamps.
struct Details {
    terms: Terms,
    timestamps: SegmentTimestamps,
}

/// What is known of a segment at one moment, whether it is loaded or not.
#[derive(Clone, Copy)]
pub(crate) struct Overview {
    pub(crate) end: u64,
    pub(crate) next_offset: Offset,
    pub(crate) next_index: Index,
    pub(crate) is_sealed: bool,
    pub(crate) is_synced: bool,
    pub(crate) has_aborted_transactions: bool,
    /// The time since which the segment's records have waited for compaction, if that was computed.
    pub(crate) waiting_since: Option<Timestamp>,
    timestamps: SegmentTimestamps,
}

impl Overview {
    /// Returns the segment's highest timestamp, partly taken from batch headers without checking their records.
    pub(crate) fn max_timestamp(&self) -> Option<Timestamp> {
        self.timestamps.highest().map(Timestamp)
    }

    /// Whether the timestamps of all records were read, or one was found that is `until` or later.
    pub(crate) fn is_max_timestamp_certain(&self, until: i64) -> bool {
        self.timestamps.is_certain(self.end, until)
    }

    /// Whether the timestamps come only from batch headers, because an older version indexed the segment.
    pub(crate) fn has_only_claimed_timestamps(&self) -> bool {
        self.timestamps.is_only_claimed()
    }
}

impl Outline {
    pub(crate) fn overview(&self) -> Overview {
        Overview {
            end: self.end,
            next_offset: self.next_offset,
            next_index: self.next_index,
            is_sealed: true,
            is_synced: true,
            has_aborted_transactions: self.aborted_transactions > 0,
            waiting_since: (self.waiting_since != NO_TIMESTAMP).then_some(Timestamp(self.waiting_since)),
            timestamps: self.timestamps(),
        }
    }

    /// Creates the segment again. Its files are opened when they are first read.
    pub(crate) fn load(
        &self,
        files: Arc<OpenFiles>,
        path: PathBuf,
        base_offset: Offset,
        first_index: Index,
    ) -> Segment {
        let mut segment = Segment::new(files, path, base_offset, first_index, None);
        if let Some(checksum) = self.checksum {
            segment.checksum.get_or_init(|| checksum.get());
        }
        if self.waiting_since != NO_TIMESTAMP {
            segment.waiting_since.get_or_init(|| Timestamp(self.waiting_since));
        }

        let content = segment.content.get_mut();
        content.end = self.end;
        content.synced = self.end;
        content.next_offset = self.next_offset;
        content.next_index = self.next_index;
        content.is_sealed = true;
        content.timestamps = self.timestamps();
        content.index =
            SegmentIndex::stored(self.end, self.internal_frames.get() as usize, self.aborted_transactions as usize);
        content.terms = match &self.details {
            Some(details) => details.terms.clone(),
            None => Terms::from_terms(vec![only_term(self.term, content)]),
        };
        segment
    }

    fn timestamps(&self) -> SegmentTimestamps {
        if let Some(details) = &self.details {
            return details.timestamps;
        }
        let end = Cursor { position: self.end, index: self.next_index, offset: self.next_offset, term: self.term };
        SegmentTimestamps::all_read(end, self.max_timestamp)
    }
}

impl Segment {
    pub(crate) fn overview(&self) -> Overview {
        let content = self.content.read();
        Overview {
            end: content.end,
            next_offset: content.next_offset,
            next_index: content.next_index,
            is_sealed: content.is_sealed,
            is_synced: content.synced == content.end,
            has_aborted_transactions: content.index.aborted_count() > 0,
            waiting_since: self.waiting_since.get().copied(),
            timestamps: content.timestamps,
        }
    }

    /// Returns the summary from which the segment can be loaded again. `None` if unloading would lose something:
    /// unsynced bytes, an fsync error, an index that is only in memory, or a deleted file.
    pub(crate) fn outline(&self) -> Option<Outline> {
        let content = self.content.read();
        let is_final = content.is_sealed && content.synced == content.end && !content.is_replaced;
        if !is_final || !self.slot.may_be_dropped() || self.index.is_rebuilt() {
            return None;
        }
        let internal_frames = content.index.stored_internal_frames(content.end)?;

        let term = content.next_cursor().term;
        let max_timestamp = content.timestamps.highest();
        let has_one_term = content.terms.terms() == [only_term(term, &content)];
        let are_timestamps_read = content.timestamps_read_to() == content.end && max_timestamp != Some(NO_TIMESTAMP);
        let details = if has_one_term && are_timestamps_read {
            None
        } else {
            Some(Box::new(Details { terms: content.terms.clone(), timestamps: content.timestamps }))
        };
        Some(Outline {
            end: content.end,
            next_offset: content.next_offset,
            next_index: content.next_index,
            max_timestamp: max_timestamp.unwrap_or(NO_TIMESTAMP),
            waiting_since: self.waiting_since.get().map_or(NO_TIMESTAMP, |since| since.0),
            term,
            internal_frames: NonZeroU32::new(u32::try_from(internal_frames).ok()?)?,
            aborted_transactions: u32::try_from(content.index.aborted_count()).ok()?,
            // A checksum of 0 is computed again.
            checksum: self.checksum.get().copied().and_then(NonZeroU32::new),
            details,
        })
    }
}

/// Returns the start of the term for a segment whose entries all have that term.
fn only_term(epoch: LeaderEpoch, content: &SegmentContent) -> TermStart {
    TermStart { epoch, from_index: content.first_index, from_offset: content.base_offset }
}
