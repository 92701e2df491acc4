//! Counts the records that a consumer of committed records has yet to read.

use std::collections::BTreeMap;

use highwater_protocol::ids::{Offset, Timestamp};
use highwater_protocol::records::batch::BatchHeader;
use highwater_protocol::records::marker::{Marker, TransactionMarker};

use super::LogReader;
use crate::entry::Frame;
use crate::error::StorageError;

/// Counting unread records reads at most this many batch headers. Beyond them, every offset counts as a record.
const MAX_BATCHES: usize = 20_000;

/// A count of the records from an offset to the end of a log.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Unread {
    /// The number of unread records, including those of open transactions and those that compaction has removed.
    pub records: i64,
    /// The maximum timestamp in the header of the batch with the first unread record.
    pub since: Option<Timestamp>,
}

/// The totals of a group of batches that are visible or invisible together, such as those of one transaction.
#[derive(Clone, Copy, Default)]
struct Batches {
    count: usize,
    offsets: i64,
    /// Offset and timestamp of the first batch.
    first: Option<(i64, i64)>,
}

impl Batches {
    fn add(&mut self, other: Self) {
        self.count += other.count;
        self.offsets += other.offsets;
        self.first = self.first.into_iter().chain(other.first).min();
    }
}

/// The running totals of the batches that a count of unread records has read so far.
#[derive(Default)]
struct Tally {
    batches: usize,
    visible: Batches,
    /// Transactions whose marker has not come yet, by producer.
    open: BTreeMap<i64, Batches>,
    /// The number of offsets that markers and aborted records take.
    invisible: i64,
}

impl Tally {
    fn add(&mut self, header: &BatchHeader, bytes: &[u8], from: Offset) {
        self.batches += 1;
        let offsets = header.next_offset().0 - header.base_offset.max(from.0);
        let batch = Batches { count: 1, offsets, first: Some((header.base_offset, header.claimed_timestamp())) };
        if header.is_control() {
            self.invisible += offsets;
            let ended = self.open.remove(&header.producer_id).unwrap_or_default();
            if TransactionMarker::read(bytes).is_some_and(|marker| marker.result == Marker::Abort) {
                self.invisible += ended.offsets;
            } else {
                self.visible.add(ended);
            }
        } else if header.is_transactional() {
            self.open.entry(header.producer_id).or_default().add(batch);
        } else {
            self.visible.add(batch);
        }
    }
}

impl LogReader {
    /// Counts the offsets from `from` to `below`, without markers and aborted records. It stops looking for those after
    /// `visible_batches` batches that a consumer gets.
    pub fn unread(&self, from: Offset, below: Offset, visible_batches: usize) -> Result<Unread, StorageError> {
        let mut tally = Tally::default();
        let mut continues = from < below;
        for segment in self.segments_from(from) {
            if !continues {
                break;
            }
            let segment = segment.load();
            let (start, end) = {
                let content = segment.content.read();
                let row = segment.row_before(&content, |row| row.offset <= from)?;
                (row.map_or(segment.start(), |row| row.cursor()), content.end)
            };
            segment.walk(start, end, u64::MAX, &mut |found, _| {
                if let Frame::Batch(header, bytes) = found.frame
                    && header.next_offset() > from
                {
                    if header.base_offset < below.0 {
                        tally.add(&header, bytes, from);
                    }
                    continues = header.next_offset() < below
                        && tally.visible.count < visible_batches
                        && tally.batches < MAX_BATCHES;
                }
                Ok(continues)
            })?;
        }

        let Tally { mut visible, open, invisible, .. } = tally;
        open.into_values().for_each(|transaction| visible.add(transaction));
        let records = (below.0 - from.0 - invisible).max(0);
        Ok(Unread { records, since: visible.first.map(|(_, timestamp)| Timestamp(timestamp)) })
    }
}
