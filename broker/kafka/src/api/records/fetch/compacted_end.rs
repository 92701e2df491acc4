//! Leads a consumer past the last offsets of a log or a batch, after compaction has removed their records.
//!
//! It would otherwise wait below the end for ever. So it gets a batch that covers these offsets, and that is not stored.
//! For most clients that is an empty one, as in Kafka. Older clients fail at a response without records, and get a
//! *bridge*: a batch whose only record lies before the requested offset, so that they drop it (decision 0029).

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use highwater_node::Partition;
use highwater_protocol::ids::{LeaderEpoch, Offset};
use highwater_protocol::records::batch::{Batch, stamp, stamp_last_offset_delta};
use highwater_protocol::records::builder::BatchBuilder;
use highwater_protocol::records::compression::Compression;
use highwater_protocol::records::record::{Record, records};
use highwater_services::read::{Reads, Records};
use highwater_storage::reader::Isolation;

use crate::api::records::batch::INFLATED_HERE;

/// Key and value of a bridge that has no record to repeat. Deserializers of text, numbers and JSON all accept it.
const PLACEHOLDER: &str = "0";

/// Offsets from the requested one on, which a consumer has to pass.
pub(super) struct Gap {
    offsets: Range<Offset>,
    /// The epoch of the last of them.
    epoch: LeaderEpoch,
}

impl Gap {
    /// Returns `None` if there are no such offsets in the partition.
    pub(super) fn of(partition: &Arc<dyn Partition>, offsets: Range<Offset>) -> Option<Self> {
        if offsets.is_empty() {
            return None;
        }
        let epoch = partition.epoch_of(Offset(offsets.end.0 - 1))?;
        Some(Self { offsets, epoch })
    }

    /// Returns an empty batch at the last offset.
    pub(super) fn empty_batch(&self) -> Bytes {
        let mut batch = BatchBuilder::empty(1);
        stamp(&mut batch, Offset(self.offsets.end.0 - 1), self.epoch);
        batch.freeze()
    }

    /// Returns a bridge in place of batches that begin before the gap. If they may have a requested record, returns them.
    pub(super) fn bridge_after(&self, batches: Bytes) -> Bytes {
        let mut later_batches = batches.clone();
        let Ok(batch) = Batch::split_off(&mut later_batches) else { return batches };
        if batch.header.next_offset() <= self.offsets.start {
            return self.bridge(last_record(&batch));
        }

        let has_all_records = batch.header.count > batch.header.last_offset_delta;
        if has_all_records || !later_batches.is_empty() {
            return batches;
        }
        match last_record(&batch) {
            Some(record) if record.offset < self.offsets.start.0 => self.bridge(Some(record)),
            _ => batches,
        }
    }

    /// Returns a bridge. It repeats a record of the log if it can, because kafka-python 2.0 deserializes what it drops.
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

/// Finds the last batch of these offsets on the disk, by a binary search.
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

/// Returns `None` if the batch is empty or unreadable, or too large to decompress on this thread.
fn last_record(batch: &Batch) -> Option<Record> {
    let mut last = None;
    for record in records(batch, INFLATED_HERE).ok()? {
        last = Some(record.ok()?);
    }
    last
}
