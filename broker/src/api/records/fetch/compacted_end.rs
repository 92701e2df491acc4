//! Leads a consumer to the end of a log whose last records compaction has removed.
//!
//! It would otherwise wait below the end for ever. Kafka keeps the last batch as an empty one for this. Here such a batch is made
//! only while no record follows, because some clients do not get past it.

use std::ops::Range;

use bytes::Bytes;
use highwater_protocol::ids::Offset;
use highwater_protocol::records::batch::stamp;
use highwater_protocol::records::builder::BatchBuilder;
use highwater_storage::reader::{Isolation, LogReader};

/// Returns an empty batch at the last of these offsets, if the log has no batch of them.
pub(super) fn empty_last_batch(reader: &LogReader, offsets: Range<Offset>) -> Option<Bytes> {
    if offsets.is_empty() {
        return None;
    }
    let next_batch = reader.read(offsets.start, offsets.end, 0, true, Isolation::ReadUncommitted).ok()?;
    // The first offset comes after the read, because a segment may have been trimmed just now.
    if next_batch.is_some() || offsets.start < reader.first_offset() {
        return None;
    }

    let last = Offset(offsets.end.0 - 1);
    let mut batch = BatchBuilder::empty(1);
    stamp(&mut batch, last, reader.epoch_of(last)?);
    Some(batch.freeze())
}
