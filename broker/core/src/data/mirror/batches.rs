//! Turns the batches of one answer of the source into batches that the local log can hold.

use std::collections::BTreeSet;

use bytes::{Bytes, BytesMut};
use highwater_protocol::ids::Offset;
use highwater_protocol::records::batch::{Batch, BatchHeader, MAGIC, OUTSIDE_CRC, RecordsError, verify_crc};
use highwater_protocol::records::marker::{Marker, TransactionMarker};

use super::position::Fetched;
use super::stored::{LastBatch, Stop, StopReason};
use crate::data::Copies;

/// Size limit of a batch that a mirror copies. The batch has to fit into a frame between nodes.
const MAX_BATCH_BYTES: usize = 128 << 20;
/// Maximum number of offsets that one fetch response from the source may skip. Each 2³¹ skipped offsets need one filler
/// batch.
const MAX_SKIPPED_OFFSETS: i64 = 1 << 44;

/// The batches to append to the local log for one fetch response from the source.
pub(super) struct Converted {
    pub(super) batches: Vec<BytesMut>,
    /// The offset after the last of the converted batches.
    pub(super) end: Offset,
    /// The source's leader epoch of the last converted batch.
    pub(super) source_epoch: Option<i32>,
    /// Whether the source's compaction has removed records between the local end and `end`.
    pub(super) has_holes: bool,
}

/// Tracks the aborted transactions of a fetch response while its batches are read in order.
struct Aborted {
    /// The producer ids and first offsets of the aborted transactions that have not begun yet, the earliest last.
    later: Vec<(i64, i64)>,
    open: BTreeSet<i64>,
}

/// Converts the batches of a fetch response, from offset `next` on, into batches for the local log. `last_batch` is the
/// last local batch with records.
pub(super) fn convert(fetched: &Fetched, next: Offset, last_batch: Option<LastBatch>) -> Result<Converted, Stop> {
    let mut converted = Converted { batches: Vec::new(), end: next, source_epoch: None, has_holes: false };
    let mut copies = Copies::starting_at(next);
    let mut aborted = Aborted::of(fetched);
    let mut timestamp = last_batch.map(|batch| batch.timestamp);
    let mut records = fetched.records.clone();
    let mut last_aborted = None;

    while let Some(Batch { header, bytes }) = next_batch(&mut records, converted.end)? {
        let base_offset = Offset(header.base_offset);
        let marker = if header.is_control() { TransactionMarker::read(&bytes) } else { None };
        let is_aborted = aborted.contains(&header, marker.as_ref());
        if base_offset >= fetched.last_stable_offset {
            break;
        }
        if header.next_offset() <= next {
            continue;
        }
        // The log ends inside an aborted batch if only the first of the entries that replace it was committed.
        let base_offset = if is_aborted { base_offset.max(next) } else { base_offset };
        if base_offset < next && converted.end == next {
            let why = format!(
                "the source's batch at offset {} overlaps the offsets below {}, which were copied",
                base_offset.0, next.0
            );
            return Err(Stop::new(StopReason::Diverged, why));
        }
        if base_offset < converted.end {
            return Err(failed(base_offset, &format!("it overlaps the offsets below {}", converted.end.0)));
        }
        check_distance(next, base_offset)?;

        if let Some(marker) = marker {
            copies.push(base_offset, rebuilt(marker, timestamp.unwrap_or(header.max_timestamp)));
        } else if !is_aborted && !header.is_control() && header.count > 0 {
            timestamp = Some(header.claimed_timestamp());
            copies.push(base_offset, BytesMut::from(&bytes[..]));
        }
        converted.has_holes |= header.next_offset().0 - converted.end.0 != i64::from(header.count);
        converted.source_epoch = Some(header.leader_epoch);
        converted.end = header.next_offset();
        last_aborted = is_aborted.then_some(header);
    }
    if let Some(header) = last_aborted {
        // A forced promotion may end the log here, and consumers have to reach that end.
        let marker = rebuilt(abort_marker(&header), timestamp.unwrap_or(header.max_timestamp));
        copies.push(Offset(converted.end.0 - 1), marker);
    }
    if converted.end >= fetched.last_stable_offset {
        copies.end_at(converted.end);
    }

    // Unless the source has no records at all, its first batch may begin below its log start (mirror rule 4).
    let mut is_empty = fetched.high_watermark <= fetched.log_start;
    if planted!(FilledToLogStart) {
        is_empty = true;
    }
    if is_empty && converted.end < fetched.log_start {
        check_distance(next, fetched.log_start)?;
        converted.end = fetched.log_start;
    }
    copies.fill_to(converted.end);
    Ok(Converted { batches: copies.ready, ..converted })
}

/// Removes the next batch from `records`, and validates it. Returns `None` if no complete batch is left, because the
/// last batch of a fetch response may be incomplete.
pub(super) fn next_batch(records: &mut Bytes, offset: Offset) -> Result<Option<Batch>, Stop> {
    if let Some(magic) = records.get(OUTSIDE_CRC - 1).filter(|magic| magic.cast_signed() != MAGIC) {
        return Err(failed(offset, &format!("it has format {magic}, and only format {MAGIC} can be stored")));
    }
    let batch = match Batch::split_off(records) {
        Err(RecordsError::Truncated { .. }) => return Ok(None),
        batch => batch.map_err(|error| failed(offset, &error.to_string()))?,
    };

    verify_crc(&batch.bytes).map_err(|error| failed(offset, &error.to_string()))?;
    let BatchHeader { base_offset, last_offset_delta, count, .. } = batch.header;
    let has_offsets = (0..i32::MAX).contains(&last_offset_delta) && (0..=last_offset_delta + 1).contains(&count);
    if !has_offsets || !(0..i64::MAX / 2).contains(&base_offset) {
        let offsets = format!("{count} records at offset {base_offset} with a last delta of {last_offset_delta}");
        return Err(failed(offset, &format!("it claims {offsets}")));
    }
    if batch.bytes.len() > MAX_BATCH_BYTES {
        return Err(failed(offset, &format!("it has {} bytes, and the limit is {MAX_BATCH_BYTES}", batch.bytes.len())));
    }
    Ok(Some(batch))
}

fn check_distance(next: Offset, offset: Offset) -> Result<(), Stop> {
    if offset.0 - next.0 <= MAX_SKIPPED_OFFSETS {
        return Ok(());
    }
    Err(failed(
        offset,
        &format!("it lies more than {MAX_SKIPPED_OFFSETS} offsets after {}, which is the limit", next.0),
    ))
}

fn failed(offset: Offset, why: &str) -> Stop {
    Stop::new(StopReason::Failed, format!("cannot copy the source's batch at offset {}: {why}", offset.0))
}

/// Builds a marker that ends no local transaction. It gets the timestamp of the records before it: with the source's
/// time, each transaction with old records would begin a new segment.
fn rebuilt(marker: TransactionMarker, timestamp: i64) -> BytesMut {
    TransactionMarker { ended: None, ..marker }.to_batch(timestamp).expect("an uncompressed batch can be built")
}

fn abort_marker(header: &BatchHeader) -> TransactionMarker {
    let &BatchHeader { producer_id, producer_epoch, .. } = header;
    TransactionMarker { producer_id, producer_epoch, result: Marker::Abort, coordinator_epoch: -1, ended: None }
}

impl Aborted {
    fn of(fetched: &Fetched) -> Self {
        let mut later = fetched.aborted.clone();
        later.sort_unstable_by_key(|(_, first_offset)| std::cmp::Reverse(*first_offset));
        Self { later, open: BTreeSet::new() }
    }

    /// Whether the records of the next batch were aborted (mirror rule 2).
    fn contains(&mut self, header: &BatchHeader, marker: Option<&TransactionMarker>) -> bool {
        if planted!(AbortedRecordsCopied) {
            return false;
        }
        while let Some((producer, _)) = self.later.pop_if(|(_, first_offset)| *first_offset < header.next_offset().0) {
            self.open.insert(producer);
        }
        if marker.is_some_and(|marker| marker.result == Marker::Abort) {
            self.open.remove(&header.producer_id);
        }
        header.is_transactional() && !header.is_control() && self.open.contains(&header.producer_id)
    }
}
