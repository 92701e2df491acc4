//! Chooses between disk and bucket. Every reader of a partition comes through here.
//!
//! Invariant: a read never passes over an offset that has a record in either of them (tiering rule 5). Rows are taken
//! as they are folded, because even an uncommitted one names an object with committed records.

use std::ops::Range;

use highwater_core::manifest::Row;
use highwater_core::queue::Wanted;
use highwater_protocol::ids::{LeaderEpoch, Offset};
use highwater_storage::error::StorageError;
use highwater_storage::index::aborted::AbortedTransaction;
use highwater_storage::object::{Block, BlockSlice};
use highwater_storage::reader::{Isolation, Slice};

use crate::limits::ROWS_AHEAD;
use crate::replica::partition::Partition;

/// Where the next batches of a read are.
pub enum Found {
    /// The records are on the disk.
    Local(Slice),
    /// The records are in the bucket.
    Remote(RemoteRange),
    /// No batch has any of the offsets, or the first one is too large.
    Nothing,
    /// This replica cannot tell before it has committed or folded more entries.
    NotYet,
}

/// A read that needs a block of an object.
pub struct RemoteRange {
    /// The manifest row of the object to read, followed by the next few rows for read-ahead.
    pub rows: Vec<Row>,
    /// The wanted offsets.
    pub offsets: Range<Offset>,
    /// The offset below which a later batch may be returned instead, if compaction has removed all wanted offsets.
    readable_end: Offset,
    max_bytes: usize,
    at_least_one: bool,
    isolation: Isolation,
}

impl RemoteRange {
    /// Extracts the wanted batches from `block`, which must be the first block that the object's trailer lists for the
    /// offsets. Returns `None` if no batch can be returned.
    pub fn slice(&self, block: &Block) -> Option<BlockSlice> {
        let mut slice = block.slice(self.offsets.clone(), self.max_bytes, self.isolation)?;
        if self.isolation == Isolation::ReadCommitted {
            abort_cut_transactions(&self.rows[0], &mut slice);
        }
        let fits = self.at_least_one || slice.bytes.len() <= self.max_bytes;
        (slice.first < self.readable_end && fits).then_some(slice)
    }
}

/// Lists the transactions of which a restore has brought back only a part as aborted in `slice`, so that readers skip
/// them (tiering rule 17).
fn abort_cut_transactions(row: &Row, slice: &mut BlockSlice) {
    let end = row.offsets().end;
    for cut in &row.cut {
        let producer_id = cut.producer_id;
        let first_offset = Offset(cut.first_offset);
        let is_listed = slice.aborted.iter().any(|aborted| aborted.first_offset == first_offset);
        if first_offset < slice.next && !is_listed {
            slice.aborted.push(AbortedTransaction { producer_id, first_offset, marker: end, last_stable_offset: end });
        }
    }
    slice.aborted.sort_by_key(|aborted| aborted.first_offset);
}

impl dyn Partition {
    /// Finds whole batches from the start of `offsets`, which a view must have allowed. With `at_least_one`, the first
    /// batch may be larger than `max_bytes`.
    pub fn find(
        &self,
        offsets: Range<Offset>,
        max_bytes: usize,
        at_least_one: bool,
        isolation: Isolation,
    ) -> Result<Found, StorageError> {
        let reader = self.reader();
        let Range { start: mut from, end } = offsets;
        if planted!(FirstFileReadInstead) {
            from = from.max(reader.first_offset());
        }
        while from < end {
            let local_start = reader.first_offset();
            if from >= local_start {
                let slice = reader.read(from, end, max_bytes, at_least_one, isolation)?;
                // The segment may have been trimmed just now, and then the read has begun in a later one.
                if slice.as_ref().is_some_and(|slice| slice.first <= from) || reader.first_offset() <= from {
                    return Ok(slice.map_or(Found::Nothing, Found::Local));
                }
                continue;
            }

            // The manifest is read last, so it explains every file that this replica has trimmed.
            let leads = self.serving().is_some();
            let manifest = self.manifest().unwrap_or_default();
            let mut rows = manifest.rows_from(from).peekable();
            if from < manifest.log_start {
                return Ok(Found::NotYet);
            } else if rows.peek().is_some_and(|row| row.offsets().start < local_start) {
                let rows = rows.take(1 + ROWS_AHEAD).cloned().collect();
                return Ok(Found::Remote(RemoteRange {
                    rows,
                    offsets: from..end,
                    readable_end: end,
                    max_bytes,
                    at_least_one,
                    isolation,
                }));
            } else if from < manifest.tiered_to {
                from = manifest.tiered_to.min(local_start);
            } else if leads {
                // A leader has all entries, so these records are lost, as after `partition recover`.
                from = local_start;
            } else {
                // It has got its files by a transfer, and the rows of earlier ones are yet to come.
                return Ok(Found::NotYet);
            }
        }
        Ok(Found::Nothing)
    }

    /// Finds the batches that a queue wants to deliver. [`Found::Nothing`] means that there are no records from the
    /// wanted offsets up to `readable_end`.
    pub fn find_wanted(&self, wanted: &Wanted, readable_end: Offset, max_bytes: usize) -> Result<Found, StorageError> {
        let isolation = if wanted.reads_committed { Isolation::ReadCommitted } else { Isolation::ReadUncommitted };
        let batch_at = |offset| self.find(offset..readable_end, 0, true, isolation);
        let Range { start, end } = wanted.offsets;
        if planted!(BucketTakenForHole) && start < self.reader().first_offset() {
            return batch_at(self.reader().first_offset());
        }
        let slice = match self.find(start..end, max_bytes, true, isolation)? {
            Found::Local(slice) if slice.next < end && slice.length < max_bytes => slice,
            Found::Remote(range) => return Ok(Found::Remote(RemoteRange { readable_end, ..range })),
            // Compaction has removed these offsets, and perhaps millions after them.
            Found::Nothing => return batch_at(start),
            found => return Ok(found),
        };

        // The last wanted offsets may be in a batch that reaches further.
        match batch_at(slice.next)? {
            Found::Local(last) if last.first < end && last.next > end => {
                self.find(start..last.next, max_bytes, true, isolation)
            }
            _ => Ok(Found::Local(slice)),
        }
    }

    /// Returns the newest term up to `epoch`, and the offset at which the next term begins; `end` for the last one.
    pub fn epoch_end(&self, epoch: LeaderEpoch, end: Offset) -> Option<(LeaderEpoch, Offset)> {
        if planted!(TieredEpochsForgotten) {
            return self.reader().epoch_end(epoch, end);
        }
        self.reader().epoch_end(epoch, end).or_else(|| self.manifest()?.epoch_end(epoch))
    }

    /// Returns the term of the record at an offset.
    pub fn epoch_of(&self, offset: Offset) -> Option<LeaderEpoch> {
        self.reader().epoch_of(offset).or_else(|| self.manifest()?.epoch_of(offset))
    }
}
