//! The manifest: which objects in the bucket hold the records of a partition.
//!
//! Listing a bucket is slow, and would also show the uploads of deposed leaders. So the list of a partition's objects
//! is replicated state of its data machine, with one row for each object. A leader uploads first, and then appends a
//! command that adds the rows. The command applies only if it starts where the manifest ends.
//!
//! Invariant: of two uploads of the same records, at most one gets a row (tiering rule 2).

use std::collections::VecDeque;
use std::ops::Range;

use highwater_protocol::ids::{Index, LeaderEpoch, Offset, Timestamp};
use highwater_protocol::records::batch::BatchHeader;
use prost::Message;
use uuid::Uuid;

/// Maximum number of rows in a partition's manifest. Every snapshot of the partition contains all rows.
pub const MAX_ROWS: usize = 100_000;

/// The list of a partition's objects in the bucket, with one row for each object, oldest first.
///
/// Invariant: rows do not overlap, and end above `log_start` and at or below `tiered_to`. An offset between those two
/// without a row has no record.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Manifest {
    /// The log start.
    pub log_start: Offset,
    /// The offset at which the next upload continues, unless the log start is higher. 0 if nothing is tiered.
    pub tiered_to: Offset,
    /// The offset with which a restore ended. The terms of the lost cluster end there at the latest.
    pub restored_to: Option<Offset>,
    rows: VecDeque<Row>,
    /// The length of all objects.
    bytes: u64,
}

/// One object in the bucket, and the records that it holds. Fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Row {
    /// The offset at which the object begins. Its first batch may begin later.
    #[prost(int64, tag = "1")]
    pub base_offset: i64,
    /// The offset after the object's last batch.
    #[prost(int64, tag = "2")]
    pub next_offset: i64,
    /// The random part of the object's key.
    #[prost(fixed64, tag = "3")]
    pub name: u64,
    /// After a restore, the id of the cluster whose folder contains the object. It is empty if the object is in this
    /// cluster's own folder.
    #[prost(bytes = "vec", tag = "4")]
    pub origin: Vec<u8>,
    /// The length of the object's blocks, which the trailer follows.
    #[prost(uint64, tag = "5")]
    pub block_bytes: u64,
    /// The length of the trailer.
    #[prost(uint32, tag = "6")]
    pub trailer_bytes: u32,
    /// The CRC of the trailer.
    #[prost(fixed32, tag = "7")]
    pub crc: u32,
    /// The timestamp of the object's first batch; -1 if that has none.
    #[prost(sint64, tag = "8")]
    pub oldest: i64,
    /// The highest timestamp of the object's records; -1 if none has one.
    #[prost(sint64, tag = "9")]
    pub newest: i64,
    /// When the object was uploaded, by the leader's clock.
    #[prost(int64, tag = "10")]
    pub uploaded_at: i64,
    /// The object's terms. The first one is in force at `base_offset`.
    #[prost(message, repeated, tag = "11")]
    pub terms: Vec<TermStart>,
    /// The entry that added the row.
    #[prost(uint64, tag = "12")]
    pub index: u64,
    /// After a restore, the transactions in the object that count as aborted, whatever the object's blocks say.
    #[prost(message, repeated, tag = "13")]
    pub cut: Vec<CutTransaction>,
}

/// A transaction of which a backup has only a part, or which had not committed.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct CutTransaction {
    /// The transaction's producer.
    #[prost(int64, tag = "1")]
    pub producer_id: i64,
    /// The transaction's first offset. All batches of the producer from this offset to the end of the backup belong to
    /// the transaction.
    #[prost(int64, tag = "2")]
    pub first_offset: i64,
}

/// The first offset of a term.
#[derive(Clone, Copy, PartialEq, Eq, Message)]
pub struct TermStart {
    /// The term.
    #[prost(int32, tag = "1")]
    pub term: i32,
    /// The offset.
    #[prost(int64, tag = "2")]
    pub offset: i64,
}

/// The command that adds rows. It applies only if it continues the manifest, so only one of two uploads of the same
/// records counts.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Tier {
    /// The manifest's `tiered_to` before the command.
    #[prost(int64, tag = "1")]
    pub from: i64,
    /// The manifest's `tiered_to` after the command.
    #[prost(int64, tag = "2")]
    pub to: i64,
    /// The objects with the records between `from` and `to`.
    #[prost(message, repeated, tag = "3")]
    pub rows: Vec<Row>,
}

impl Row {
    /// Returns the range of offsets that the object covers.
    pub fn offsets(&self) -> Range<Offset> {
        Offset(self.base_offset)..Offset(self.next_offset)
    }

    /// Returns the term of the object's last record. The row may also list later terms, if compaction has removed all
    /// their records.
    pub fn last_term(&self) -> Option<i32> {
        self.terms.iter().rfind(|start| start.offset < self.next_offset).map(|start| start.term)
    }

    /// Whether a batch of the object belongs to a cut transaction.
    pub fn is_cut(&self, batch: &BatchHeader) -> bool {
        batch.is_transactional()
            && self.cut.iter().any(|cut| cut.producer_id == batch.producer_id && cut.first_offset <= batch.base_offset)
    }

    /// The length of the object.
    pub fn bytes(&self) -> u64 {
        self.trailer().end
    }

    /// Where the trailer is in the object.
    pub fn trailer(&self) -> Range<u64> {
        self.block_bytes..self.block_bytes.saturating_add(u64::from(self.trailer_bytes))
    }

    /// Returns the time from which the object's retention counts: the timestamp of its newest record, or the upload
    /// time if no record has a timestamp.
    pub fn age(&self) -> Timestamp {
        Timestamp(if self.newest >= 0 { self.newest } else { self.uploaded_at })
    }

    /// Returns the id of the cluster whose folder contains the object, or `None` if the object is in this cluster's own
    /// folder.
    pub fn origin(&self) -> Option<Uuid> {
        Uuid::from_slice(&self.origin).ok()
    }

    /// Estimates the timestamp of a record, as if records had come at an even rate.
    pub fn timestamp_near(&self, offset: Offset) -> Timestamp {
        if self.oldest < 0 {
            return Timestamp(self.newest);
        }
        let part = (offset.0 - self.base_offset).max(0) as f64 / (self.next_offset - self.base_offset) as f64;
        Timestamp(self.oldest.saturating_add(((self.newest - self.oldest) as f64 * part) as i64))
    }
}

impl Manifest {
    /// Returns the row that contains an offset and all later rows. If no row contains it, they start with the next one.
    pub fn rows_from(&self, offset: Offset) -> impl DoubleEndedIterator<Item = &Row> + Clone {
        self.rows.range(self.rows.partition_point(|row| row.next_offset <= offset.0)..)
    }

    /// Returns all rows.
    pub fn rows(&self) -> &VecDeque<Row> {
        &self.rows
    }

    /// The length of all objects.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The first offset that is neither deleted nor tiered.
    pub fn untiered_from(&self) -> Offset {
        self.tiered_to.max(self.log_start)
    }

    /// Returns the end offset of the rows that log entries up to `index` have added, or `None` if there are none.
    pub fn end_as_of(&self, index: Index) -> Option<Offset> {
        let added = self.rows.partition_point(|row| row.index <= index.0);
        Some(self.rows[added.checked_sub(1)?].offsets().end)
    }

    /// Returns the term of a record in the bucket.
    pub fn epoch_of(&self, offset: Offset) -> Option<LeaderEpoch> {
        let terms = &self.rows_from(offset).next()?.terms;
        terms.iter().rfind(|start| start.offset <= offset.0).or(terms.first()).map(|start| LeaderEpoch(start.term))
    }

    /// Returns the newest leader epoch up to `epoch`, and the offset at which it ends. This is for epochs that are
    /// older than all epochs on the local disk.
    pub fn epoch_end(&self, epoch: LeaderEpoch) -> Option<(LeaderEpoch, Offset)> {
        let later = self.rows.partition_point(|row| row.terms.first().is_some_and(|first| first.term <= epoch.0));
        let Some(row) = later.checked_sub(1).map(|place| &self.rows[place]) else {
            return self.restored_to.map(|end| (epoch, end.max(self.log_start)));
        };
        let (known, following) = row.terms.split_at(row.terms.partition_point(|start| start.term <= epoch.0));
        let next_row = self.rows.get(later).map_or(self.tiered_to.0, |next| next.base_offset);
        Some((LeaderEpoch(known.last()?.term), Offset(following.first().map_or(next_row, |next| next.offset))))
    }

    /// Whether a command continues this manifest.
    pub(super) fn is_continued_by(&self, tier: &Tier) -> bool {
        if planted!(EveryUploadCounts) {
            return true;
        }
        tier.from == self.tiered_to.0 && tier.to > tier.from
    }

    /// Adds the rows of a command that an entry holds.
    pub(super) fn add(&mut self, tier: Tier, index: Index) {
        self.tiered_to = Offset(tier.to);
        self.extend(tier.rows.into_iter().map(|row| Row { index: index.0, ..row }));
    }

    pub(super) fn extend(&mut self, rows: impl Iterator<Item = Row>) {
        for row in rows.filter(|row| row.next_offset > self.log_start.0) {
            self.bytes += row.bytes();
            self.rows.push_back(row);
        }
    }

    /// Drops the rows below a new log start. Their objects become garbage.
    pub(super) fn move_log_start(&mut self, log_start: Offset) {
        self.log_start = log_start;
        if planted!(CutRowDropped) {
            self.rows.retain(|row| row.base_offset >= log_start.0);
        }
        while let Some(row) = self.rows.pop_front_if(|row| row.next_offset <= log_start.0) {
            self.bytes -= row.bytes();
        }
    }

    /// Drops all rows.
    pub(super) fn clear(&mut self) {
        *self = Self { log_start: self.log_start, restored_to: self.restored_to, ..Self::default() };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn manifest() -> Manifest {
        let row = |base_offset, next_offset, terms: &[(i32, i64)]| Row {
            base_offset,
            next_offset,
            block_bytes: 100,
            terms: terms.iter().map(|&(term, offset)| TermStart { term, offset }).collect(),
            ..Row::default()
        };
        let mut manifest = Manifest::default();
        manifest.add(Tier { from: 0, to: 10, rows: vec![row(0, 10, &[(2, 0), (3, 4)])] }, Index(7));
        manifest.add(Tier { from: 10, to: 30, rows: vec![row(10, 20, &[(3, 10)]), row(20, 28, &[(6, 20)])] }, Index(9));
        manifest
    }

    #[test]
    fn a_term_whose_records_were_compacted_away_is_not_the_last_of_a_row() {
        let terms = vec![TermStart { term: 7, offset: 0 }, TermStart { term: 8, offset: 5 }];
        let row = |next_offset| Row { next_offset, terms: terms.clone(), ..Row::default() };
        assert_eq!(row(5).last_term(), Some(7));
        assert_eq!(row(6).last_term(), Some(8));
    }

    #[test]
    fn terms_end_where_the_next_one_begins_in_any_row() {
        let manifest = manifest();
        let ends = [1, 2, 3, 5, 6].map(|term| manifest.epoch_end(LeaderEpoch(term)).map(|(term, end)| (term.0, end.0)));
        assert_eq!(ends, [None, Some((2, 4)), Some((3, 20)), Some((3, 20)), Some((6, 30))]);
        let terms = [3, 4, 19, 20, 28].map(|offset| manifest.epoch_of(Offset(offset)).map(|term| term.0));
        assert_eq!(terms, [Some(2), Some(3), Some(3), Some(6), None]);
    }

    #[test]
    fn a_row_stays_until_all_of_it_is_below_the_log_start() {
        let mut manifest = manifest();
        assert_eq!([6, 7, 9].map(|index| manifest.end_as_of(Index(index))), [None, Some(Offset(10)), Some(Offset(28))]);
        manifest.move_log_start(Offset(19));
        assert_eq!((manifest.rows().len(), manifest.bytes()), (2, 200));
        manifest.move_log_start(Offset(20));
        assert_eq!((manifest.rows().len(), manifest.bytes()), (1, 100));
    }
}
