//! Splits the bytes that were fetched from a partition into checked batches, as many as fit into the buffer.

use std::collections::VecDeque;

use bytes::Bytes;
use highwater_protocol::records::batch::{Batch, BatchHeader, RecordsError, verify_crc};

use super::PartitionFetch;
use crate::buffers::Buffers;
use crate::consumer::aborted::AbortedTransactions;
use crate::error::{Error, Kind, Result, UnreadableBatch};
use crate::fetched::batch::ConsumerBatch;

/// A partition's part of a fetch response, from the position in `requested` on.
pub(super) struct Undecoded {
    pub(super) requested: PartitionFetch,
    pub(super) set: Bytes,
    pub(super) aborted: AbortedTransactions,
    /// The partition's high watermark, or its last stable offset if only committed records are read.
    pub(super) end: i64,
}

/// Decodes batches of a fetch response until they fill `free_bytes`, and validates their records from the fetch
/// position on. Returns the batches, the offset after the last one, and its leader epoch. A bad batch causes an error
/// only after all records before it have been returned.
pub(super) fn decode_records(
    Undecoded { requested, set, aborted, .. }: &mut Undecoded,
    mut free_bytes: usize,
    limit: usize,
    buffers: &mut Buffers,
) -> Result<(VecDeque<ConsumerBatch>, i64, i32)> {
    let corrupt = |error| corrupt_records(requested, error);
    let mut batches = VecDeque::new();
    let mut next = requested.position;
    let mut leader_epoch = requested.leader_epoch;
    while !set.is_empty() && free_bytes > 0 {
        let batch = match Batch::split_off(set) {
            Ok(batch) => batch,
            // A response may end in the middle of a batch.
            Err(RecordsError::Truncated { .. }) => {
                set.clear();
                break;
            }
            Err(error) => return Err(corrupt(error)),
        };
        verify_crc(&batch.bytes).map_err(corrupt)?;
        let header = batch.header;

        // The first batch may start before the position.
        let partition = (&requested.topic, requested.partition);
        let open = || ConsumerBatch::open(partition, &batch, requested.position, limit, buffers);
        let batch = match (!aborted.skips(&batch)).then(open).transpose() {
            Ok(batch) => batch,
            // The next fetch begins with this batch.
            Err(_) if next > requested.position => {
                set.clear();
                break;
            }
            Err(error) => return Err(unreadable_batch(requested, &header, &error)),
        };

        next = next.max(header.next_offset().0);
        leader_epoch = header.leader_epoch;
        if let Some(batch) = batch.filter(|batch| !batch.is_empty()) {
            free_bytes = free_bytes.saturating_sub(batch.memory_bytes());
            batches.push_back(batch);
        }
    }
    Ok((batches, next, leader_epoch))
}

fn corrupt_records(requested: &PartitionFetch, error: RecordsError) -> Error {
    let PartitionFetch { topic, partition, position, .. } = requested;
    Error::new(Kind::Corrupt, format!("{topic}-{partition} from offset {position} on: {error}")).with_source(error)
}

/// Returns the error for a batch that arrived intact, so that another fetch would not help.
fn unreadable_batch(requested: &PartitionFetch, header: &BatchHeader, error: &RecordsError) -> Error {
    let PartitionFetch { topic, partition, .. } = requested;
    let first = header.base_offset;
    let next = header.next_offset().0;
    let last = next - 1;
    let message = format!(
        "{topic}-{partition}: cannot read offsets {first} to {last}: {error}. To skip them, seek to offset {next}, as \
         with `highwater consume {topic} --partitions {partition} --offset {next}`. For a group, stop its members and \
         run `highwater group reset GROUP --topic {topic} --partitions {partition} --to {next}`"
    );
    let failure = Error::new(Kind::Corrupt, message).with_source(error.clone());

    // A batch that this process lacks the memory for may be valid.
    let offsets = first.max(requested.position)..next;
    if offsets.is_empty() || matches!(error, RecordsError::NoMemory(_)) {
        return failure;
    }
    failure.with_unreadable_batch(UnreadableBatch { partition: *partition, offsets, reason: error.to_string() })
}

#[cfg(test)]
mod tests {
    use highwater_protocol::ids::{LeaderEpoch, Offset};
    use highwater_protocol::records::batch::stamp;
    use highwater_protocol::records::builder::{BatchBuilder, Marker};
    use highwater_protocol::records::compression::Compression;
    use highwater_protocol::records::record::Record;
    use uuid::Uuid;

    use super::*;
    use crate::fetched::partitions::PartitionState;

    /// Returns the offsets of the records, the next offset and the last epoch.
    fn decode(position: i64, set: Bytes) -> Result<(Vec<i64>, i64, i32)> {
        let requested = PartitionFetch::new(0, &PartitionState::new("t", 0, None, position), Uuid::nil());
        let mut part = Undecoded { requested, set, aborted: AbortedTransactions::new(Vec::new()), end: 0 };
        let (found, next, leader_epoch) = decode_records(&mut part, usize::MAX, 1 << 20, &mut Buffers::default())?;
        Ok((found.iter().flatten().map(|record| record.offset).collect(), next, leader_epoch))
    }

    fn set() -> Bytes {
        let mut builder = BatchBuilder::new(Compression::Lz4);
        for value in ["a", "b", "c"] {
            builder.push(&Record::new(None, Some(value), 1));
        }
        let mut one = builder.build().expect("builds");
        stamp(&mut one, Offset(10), LeaderEpoch(3));
        let mut marker = BatchBuilder::marker(7, 0, Marker::Commit, 0, 1).expect("builds");
        stamp(&mut marker, Offset(13), LeaderEpoch(4));
        one.extend_from_slice(&marker);
        one.freeze()
    }

    #[test]
    fn records_before_the_position_and_transaction_markers_are_skipped() {
        assert_eq!(decode(11, set()).expect("decodes"), (vec![11, 12], 14, 4));
    }

    #[test]
    fn an_incomplete_batch_is_left_to_the_next_fetch() {
        let whole = set();
        assert_eq!(decode(10, whole.slice(..whole.len() - 1)).expect("decodes"), (vec![10, 11, 12], 13, 3));
    }

    #[test]
    fn a_damaged_batch_is_an_error() {
        let mut bytes = set().to_vec();
        bytes[70] ^= 1;
        assert_eq!(decode(10, Bytes::from(bytes)).expect_err("damaged").kind(), Kind::Corrupt);
    }
}
