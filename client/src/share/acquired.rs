//! Finds the records of the offsets that a fetch has locked. The response has whole batches, so it may hold others, too.
//!
//! This is a join of two lists by offset: the locked ranges, and the records of the batches. A record outside the
//! ranges is not ours, and is dropped. A locked offset without a record never reaches the application, so the consumer
//! has to acknowledge it by itself.
//!
//! Calling such an offset a gap is final, and would lose a record that the response has only cut off or damaged. So
//! the locked offsets of an unreadable batch are released for another delivery. After a wrong CRC, decoding stops, and
//! all later ones are released too.

use std::ops::RangeInclusive;
use std::sync::Arc;

use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::share_fetch_response::{AcquiredRecords, PartitionData};
use highwater_protocol::queue::AcknowledgeType;
use highwater_protocol::records::batch::{Batch, HEADER_BYTES, RecordsError, verify_crc};

use super::ShareRecord;
use crate::buffers::Buffers;
use crate::error::{Error, Kind};
use crate::fetched::batch::ConsumerBatch;

/// What a fetch has locked in one partition.
#[derive(Debug, Default)]
pub(super) struct Acquired {
    pub(super) records: Vec<ShareRecord>,
    /// The locked offsets that have no record to return, each with the acknowledgement that the consumer sends
    /// automatically.
    pub(super) without_record: Vec<(RangeInclusive<i64>, AcknowledgeType)>,
    /// Why some of the batches cannot be read.
    pub(super) error: Option<Error>,
}

/// Decodes one partition of a ShareFetch response, and decompresses each batch to at most `limit` bytes.
///
/// An acquired offset without a record is acknowledged as a gap, which the broker never delivers again, only if intact
/// batches reach beyond it. All other offsets without a record are released.
pub(super) fn decode(
    node: i32,
    partition: PartitionId,
    topic: &Arc<str>,
    data: PartitionData,
    limit: usize,
    buffers: &mut Buffers,
) -> Acquired {
    let mut ranges = data.acquired_records;
    ranges.sort_by_key(|range| range.first_offset);
    let mut acquired = Acquired::default();
    let mut set = data.records.as_ref().and_then(|records| records.bytes()).cloned().unwrap_or_default();
    // The offset after the last intact batch.
    let mut read_to = 0;
    let mut unreadable = Vec::new();
    while set.len() >= HEADER_BYTES {
        let batch = match Batch::split_off(&mut set).and_then(|batch| verify_crc(&batch.bytes).map(|()| batch)) {
            Ok(batch) => batch,
            Err(RecordsError::Truncated { .. }) => break,
            Err(error) => {
                let message = format!("a batch of {topic}-{} cannot be read, and is released: {error}", partition.1);
                acquired.error = Some(Error::new(Kind::Corrupt, message).with_source(error));
                break;
            }
        };
        let first_unread = read_to;
        read_to = read_to.max(batch.header.next_offset().0);
        if batch.header.is_control() {
            continue;
        }

        let batch = match ConsumerBatch::open((topic, partition.1), &batch, first_unread, limit, buffers) {
            Ok(batch) => batch,
            Err(error) => {
                let offsets = batch.header.base_offset..=read_to - 1;
                acquired.error.get_or_insert_with(|| unreadable_batch(topic, partition.1, &offsets, &error));
                unreadable.push(offsets);
                continue;
            }
        };
        for record in &batch {
            let Some(range) = range_of(&ranges, record.offset) else { continue };
            let delivery_count = range.delivery_count.unsigned_abs();
            let offset = record.offset;
            acquired.records.push(ShareRecord { record: record.to_record(), delivery_count, node, partition, offset });
        }
    }

    acquired.records.sort_by_key(|record| record.offset);
    unreadable.push(read_to..=i64::MAX);
    for missing in missing_offsets(&ranges, &acquired.records) {
        acquired.without_record.extend(gaps_and_releases(missing, &unreadable));
    }
    acquired
}

fn unreadable_batch(topic: &str, partition: i32, offsets: &RangeInclusive<i64>, error: &RecordsError) -> Error {
    let first = offsets.start();
    let last = offsets.end();
    let message = format!(
        "{topic}-{partition}: cannot read offsets {first} to {last}: {error}. To skip them, keep reading: they are \
         released, and the queue gives up on them after their last attempt"
    );
    Error::new(Kind::Corrupt, message).with_source(error.clone())
}

/// Chooses the acknowledgement for acquired offsets that have no record. Offsets within the sorted ranges in
/// `unreadable` are released, and the others are acknowledged as gaps.
fn gaps_and_releases(
    missing: RangeInclusive<i64>,
    unreadable: &[RangeInclusive<i64>],
) -> Vec<(RangeInclusive<i64>, AcknowledgeType)> {
    let (mut next, last) = missing.into_inner();
    let mut parts = Vec::new();
    for offsets in unreadable {
        parts.push((next..=last.min(offsets.start().saturating_sub(1)), AcknowledgeType::Gap));
        parts.push((next.max(*offsets.start())..=last.min(*offsets.end()), AcknowledgeType::Release));
        next = next.max(offsets.end().saturating_add(1));
    }
    parts.retain(|(offsets, _)| !offsets.is_empty());
    parts
}

fn range_of(ranges: &[AcquiredRecords], offset: i64) -> Option<&AcquiredRecords> {
    ranges.get(ranges.partition_point(|range| range.last_offset < offset)).filter(|range| range.first_offset <= offset)
}

/// Returns the parts of the ranges that have no record. Both lists are in order.
fn missing_offsets(ranges: &[AcquiredRecords], records: &[ShareRecord]) -> Vec<RangeInclusive<i64>> {
    let mut offsets = records.iter().map(|record| record.offset).peekable();
    let mut missing = Vec::new();
    let mut next = 0;
    for range in ranges {
        next = range.first_offset.max(next);
        while let Some(offset) = offsets.next_if(|offset| *offset <= range.last_offset) {
            missing.extend((next < offset).then(|| next..=offset - 1));
            next = offset.saturating_add(1);
        }
        missing.extend((next <= range.last_offset).then_some(next..=range.last_offset));
        next = next.max(range.last_offset.saturating_add(1));
    }
    missing
}

#[cfg(test)]
mod tests {
    use AcknowledgeType::{Gap, Release};
    use bytes::BytesMut;
    use highwater_protocol::ids::{LeaderEpoch, Offset};
    use highwater_protocol::records::batch::{stamp, stamp_crc};
    use highwater_protocol::records::builder::BatchBuilder;
    use highwater_protocol::records::compression::Compression;
    use highwater_protocol::records::record::Record;
    use highwater_protocol::wire::Payload;
    use uuid::Uuid;

    use super::*;

    /// Returns batches of three records each, which begin at these offsets.
    fn batches(bases: &[i64]) -> BytesMut {
        let mut set = BytesMut::new();
        for base in bases {
            let mut builder = BatchBuilder::new(Compression::None);
            (0..3).for_each(|_| builder.push(&Record::new(None, Some("v"), 0)));
            let mut batch = builder.build().expect("builds");
            stamp(&mut batch, Offset(*base), LeaderEpoch(1));
            set.extend_from_slice(&batch);
        }
        set
    }

    fn decoded(set: BytesMut, locked: &[(i64, i64, i16)]) -> Acquired {
        let range = |&(first_offset, last_offset, delivery_count): &(i64, i64, i16)| AcquiredRecords {
            first_offset,
            last_offset,
            delivery_count,
        };
        let acquired_records = locked.iter().map(range).collect();
        let data =
            PartitionData { records: Some(Payload::Bytes(set.freeze())), acquired_records, ..PartitionData::default() };
        decode(1, (Uuid::nil(), 0), &"t".into(), data, 1 << 20, &mut Buffers::default())
    }

    fn deliveries(acquired: &Acquired) -> Vec<(i64, u16)> {
        acquired.records.iter().map(|one| (one.record.offset, one.delivery_count)).collect()
    }

    #[test]
    fn only_locked_records_are_delivered_and_holes_are_gaps() {
        let acquired = decoded(batches(&[0, 10]), &[(1, 1, 3), (2, 10, 1)]);
        assert_eq!(deliveries(&acquired), [(1, 3), (2, 1), (10, 1)]);
        assert_eq!(acquired.without_record, [(3..=9, Gap)]);
    }

    /// The good records after a malformed batch were released with it, and used up their attempts.
    #[test]
    fn only_the_offsets_of_a_malformed_batch_are_released() {
        let mut malformed = batches(&[5]);
        malformed[HEADER_BYTES..].fill(0);
        stamp_crc(&mut malformed);
        let set = [batches(&[0]), malformed, batches(&[9])].concat();

        let acquired = decoded(set[..].into(), &[(2, 9, 1)]);

        assert_eq!(deliveries(&acquired), [(2, 1), (9, 1)]);
        assert_eq!(acquired.without_record, [(3..=4, Gap), (5..=7, Release), (8..=8, Gap)]);
        assert!(acquired.error.expect("an error").to_string().contains("t-0: cannot read offsets 5 to 7"));
    }

    #[test]
    fn offsets_whose_batch_is_cut_off_or_damaged_are_no_gaps() {
        let (mut cut_off, mut damaged) = (batches(&[0, 3]), batches(&[0, 3]));
        cut_off.truncate(cut_off.len() - 1);
        *damaged.last_mut().expect("bytes") ^= 1;
        for (set, error) in [(cut_off, None), (damaged, Some(Kind::Corrupt))] {
            let acquired = decoded(set, &[(0, 5, 1)]);
            assert_eq!(deliveries(&acquired), [(0, 1), (1, 1), (2, 1)]);
            assert_eq!(acquired.without_record, [(3..=5, Release)]);
            assert_eq!(acquired.error.map(|error| error.kind()), error);
        }
    }
}
