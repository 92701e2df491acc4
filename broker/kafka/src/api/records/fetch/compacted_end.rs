//! Leads a consumer past the last offsets of a log or a batch, after compaction has removed their records.
//!
//! It would otherwise wait below the end for ever. So it gets a batch that covers these offsets, and that is not stored.
//! [`Cover`] says which client gets what, and decision 0029 says why.

use std::ops::Range;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use highwater_node::Partition;
use highwater_protocol::ids::{LeaderEpoch, Offset};
use highwater_protocol::records::batch::{Batch, stamp, stamp_last_offset_delta};
use highwater_protocol::records::builder::{BatchBuilder, Marker};
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Record, records};
use highwater_services::read::{Reads, Records};
use highwater_storage::reader::Isolation;

use crate::api::records::batch::INFLATED_HERE;

/// Key and value of the dummy record that leads an old client past compacted offsets. Deserializers of text, numbers
/// and JSON all accept it.
const PLACEHOLDER: &str = "0";

/// The kind of batch that covers offsets without records.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cover {
    /// A commit marker of no producer, for current clients. The position of librdkafka passes only records and markers.
    Marker,
    /// A placeholder batch whose only record lies before the requested offset. Older clients drop that record, but
    /// would deliver a marker to the application.
    Bridge,
    /// An empty batch, for a mirror. It has to see that records are missing, and compares its batches with the stored ones.
    EmptyBatch,
}

/// Offsets whose records compaction has removed, and that a consumer has to skip.
pub(super) struct Gap {
    offsets: Range<Offset>,
    /// The leader epoch of the gap's last offset.
    epoch: LeaderEpoch,
}

impl Gap {
    /// Returns the gap for a range of offsets, or `None` if the range is empty or not in the partition.
    pub(super) fn of(partition: &Arc<dyn Partition>, offsets: Range<Offset>) -> Option<Self> {
        if offsets.is_empty() {
            return None;
        }
        let epoch = partition.epoch_of(Offset(offsets.end.0 - 1))?;
        Some(Self { offsets, epoch })
    }

    /// Returns an empty batch at the gap's last offset.
    pub(super) fn empty_batch(&self) -> Bytes {
        let mut batch = BatchBuilder::empty(1);
        stamp(&mut batch, Offset(self.offsets.end.0 - 1), self.epoch);
        batch.freeze()
    }

    /// Returns a commit marker at the gap's last offset.
    pub(super) fn marker(&self) -> Bytes {
        let mut batch =
            BatchBuilder::marker(-1, -1, Marker::Commit, -1, -1).expect("an uncompressed batch can be built");
        stamp(&mut batch, Offset(self.offsets.end.0 - 1), self.epoch);
        batch.freeze()
    }

    /// Extends `batches` to the end of the gap. If compaction has removed the last record of the last batch, that
    /// batch's offset range is shortened to its remaining records, and a commit marker is appended for the gap's last
    /// offset.
    pub(super) fn marker_after(&self, batches: Bytes) -> Bytes {
        let Some(last) = Batch::all(batches.clone()).ok().and_then(|mut all| all.pop()) else { return batches };
        let Some(records_end) = records_end(&last).filter(|end| *end < self.offsets.end) else { return batches };

        let last_position = batches.len() - last.bytes.len();
        let mut changed = BytesMut::from(batches);
        match i32::try_from(records_end.0 - last.header.base_offset) {
            Ok(offsets @ 1..) => stamp_last_offset_delta(&mut changed[last_position..], offsets - 1),
            _ => changed.truncate(last_position),
        }
        changed.extend_from_slice(&self.marker());
        changed.freeze()
    }

    /// Returns a batch that spans the gap for older clients, and repeats the last record of `batch`.
    pub(super) fn bridge_after(&self, mut batch: Bytes) -> Bytes {
        let record = Batch::split_off(&mut batch).ok().and_then(|batch| last_record(&batch));
        self.bridge(record)
    }

    /// Builds a placeholder batch that spans offsets without records. Its one record lies before them, so older clients
    /// drop it. It repeats a record of the log if possible, because kafka-python 2.0 deserializes what it drops.
    pub(super) fn bridge(&self, record: Option<Record>) -> Bytes {
        let record = record.unwrap_or_else(|| Record::new(Some(PLACEHOLDER), Some(PLACEHOLDER), 0));
        // kafka-go continues after the last offset of a batch only if that is not compressed.
        let mut builder = BatchBuilder::new(Compression::None);
        builder.push(&record);
        let mut batch = builder.build().expect("an uncompressed batch can be built");

        // A longer gap takes several fetches.
        let Range { start, end } = self.offsets;
        let last_offset_delta = i32::try_from(end.0 - start.0).unwrap_or(i32::MAX);
        stamp_last_offset_delta(&mut batch, last_offset_delta);
        stamp(&mut batch, Offset(start.0 - 1), self.epoch);
        batch.freeze()
    }
}

/// Returns the offset after the batch that contains `from`, if compaction has removed all its records from there on. Reads at
/// most that batch, and blocks the thread meanwhile.
pub(super) fn removed_until(reads: &Reads, partition: &Arc<dyn Partition>, from: Offset) -> Option<Offset> {
    if !reads.has_removed_records(partition, from) {
        return None;
    }
    let slice = reads.find_local(partition, from..Offset(from.0 + 1), 0, Isolation::ReadUncommitted)?;
    if slice.length > INFLATED_HERE {
        return None;
    }

    let batch = Batch::split_off(&mut reads.bytes(partition, &slice).ok()?).ok()?;
    (records_end(&batch)? <= from).then_some(batch.header.next_offset())
}

/// Finds the last batch within these offsets on the local disk, by binary search.
pub(super) fn last_batch(reads: &Reads, partition: &Arc<dyn Partition>, offsets: Range<Offset>) -> Option<Records> {
    let mut low = offsets.start.max(partition.reader().first_offset());
    let mut high = offsets.end;
    let mut last = None;
    while low < high {
        let middle = Offset(low.0.midpoint(high.0));
        match reads.find_local(partition, middle..high, 0, Isolation::ReadUncommitted) {
            Some(slice) => {
                low = slice.next;
                last = Some(Records::Local(slice));
            }
            None => high = middle,
        }
    }
    last
}

/// Returns the offset after the last record of a batch, or its base offset if it is empty.
fn records_end(batch: &Batch) -> Option<Offset> {
    if batch.header.count == 0 {
        return Some(Offset(batch.header.base_offset));
    }
    last_record(batch).map(|record| Offset(record.offset + 1))
}

/// Returns the last record of a batch. Returns `None` if the batch is empty or unreadable, or too large to decompress
/// on this thread.
fn last_record(batch: &Batch) -> Option<Record> {
    let mut last = None;
    for record in records(batch, INFLATED_HERE).ok()? {
        last = Some(record.ok()?);
    }
    last
}
