//! Removes records from a batch, for compaction and trims.

use bytes::BytesMut;

use super::batch::{Batch, BatchHeader, RecordsError};
use super::builder::assemble;
use super::compression::{Compression, compress};
use super::record::{Record, records};
use crate::ids::Offset;

/// Attribute of a batch whose base timestamp is the time from which its tombstones may be deleted.
const DELETE_HORIZON: i16 = 1 << 6;

/// A batch after filtering.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Filtered {
    /// All records remain.
    Unchanged,
    /// No record remains.
    Nothing,
    /// The batch with the remaining records.
    Batch(BytesMut),
}

/// Returns the time from which the tombstones of a batch may be deleted, if it is set.
pub fn delete_horizon(batch: &Batch) -> Option<i64> {
    (batch.header.attributes & DELETE_HORIZON != 0).then_some(batch.header.base_timestamp)
}

/// Removes the records for which `kept` returns false.
///
/// The others keep offset, timestamp, producer fields and codec, and the batch still covers its whole offset range. If
/// a tombstone remains and the batch has no delete horizon, it gets `horizon`. Fails if the records exceed `inflated`
/// bytes when decompressed.
pub fn filtered(
    batch: &Batch,
    inflated: usize,
    horizon: i64,
    kept: &mut dyn FnMut(&Record) -> bool,
) -> Result<Filtered, RecordsError> {
    let mut left = Vec::new();
    for record in records(batch, inflated)? {
        let record = record?;
        if kept(&record) {
            left.push(record);
        }
    }
    let mut header = batch.header;
    let all = usize::try_from(header.count).unwrap_or(0);
    let gets_horizon = delete_horizon(batch).is_none() && left.iter().any(|record| record.value.is_none());
    if left.is_empty() {
        return Ok(Filtered::Nothing);
    }
    if left.len() == all && !gets_horizon {
        return Ok(Filtered::Unchanged);
    }
    if gets_horizon {
        header.attributes |= DELETE_HORIZON;
        header.base_timestamp = horizon;
    }
    with_records(header, &left)
}

/// Removes the records below a log start. Tombstones get no delete horizon, so the result depends on nothing else.
pub fn trimmed(batch: &Batch, inflated: usize, log_start: Offset) -> Result<Filtered, RecordsError> {
    if batch.header.base_offset >= log_start.0 {
        return Ok(Filtered::Unchanged);
    }
    if batch.header.next_offset() <= log_start {
        return Ok(Filtered::Nothing);
    }

    let mut left = records(batch, inflated)?.collect::<Result<Vec<_>, _>>()?;
    let all = left.len();
    left.retain(|record| record.offset >= log_start.0);
    if left.len() == all {
        return Ok(Filtered::Unchanged);
    }
    if left.is_empty() {
        return Ok(Filtered::Nothing);
    }
    with_records(batch.header, &left)
}

fn with_records(mut header: BatchHeader, left: &[Record]) -> Result<Filtered, RecordsError> {
    if !header.is_log_append_time() {
        header.max_timestamp = left.iter().map(|record| record.timestamp).max().unwrap_or(-1);
    }
    header.count = i32::try_from(left.len()).unwrap_or(i32::MAX);
    let mut body = BytesMut::new();
    for record in left {
        let delta = record.timestamp.wrapping_sub(header.base_timestamp);
        record.encode(record.offset.saturating_sub(header.base_offset), delta, &mut body);
    }
    let body = match header.compression()? {
        Compression::None => body.freeze(),
        codec => compress(codec, None, &body)?,
    };
    Ok(Filtered::Batch(assemble(header, &body)))
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::ids::LeaderEpoch;
    use crate::records::batch::{stamp, verify_crc};
    use crate::records::builder::BatchBuilder;

    fn batch(codec: Compression, values: &[Option<&str>]) -> Batch {
        let mut builder = BatchBuilder::new(codec).producer(9, 2, 40);
        for (key, value) in (0..).zip(values) {
            builder.push(&Record::new(Some(&format!("k{key}")), *value, 1_000 + i64::from(key)));
        }
        let mut bytes = builder.build().expect("builds");
        stamp(&mut bytes, Offset(100), LeaderEpoch(3));
        let mut whole = bytes.freeze();
        Batch::split_off(&mut whole).expect("a batch")
    }

    fn again(bytes: BytesMut) -> (Batch, Vec<Record>) {
        let mut bytes: Bytes = bytes.freeze();
        let batch = Batch::split_off(&mut bytes).expect("a batch");
        verify_crc(&batch.bytes).expect("its CRC is right");
        let read = records(&batch, 1 << 20).expect("reads").map(|record| record.expect("reads")).collect();
        (batch, read)
    }

    #[test]
    fn remaining_records_do_not_change() {
        for codec in [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd] {
            let whole = batch(codec, &[Some("a"), Some("b"), Some("c"), Some("d")]);
            let Ok(Filtered::Batch(left)) = filtered(&whole, 1 << 20, 7, &mut |record| record.offset % 2 == 1) else {
                panic!("two of four stay");
            };
            let (left, read) = again(left);
            let header = left.header;
            assert_eq!((header.base_offset, header.next_offset(), header.count), (100, Offset(104), 2));
            assert_eq!((header.producer_id, header.producer_epoch, header.base_sequence), (9, 2, 40));
            assert_eq!((header.leader_epoch, header.compression()), (3, Ok(codec)));
            assert_eq!(header.max_timestamp, 1_003);
            let shown: Vec<_> = read.iter().map(|record| (record.offset, record.timestamp)).collect();
            assert_eq!(shown, [(101, 1_001), (103, 1_003)]);
            assert_eq!(delete_horizon(&left), None);
        }
    }

    #[test]
    fn a_batch_may_remain_whole_or_disappear() {
        let whole = batch(Compression::None, &[Some("a"), Some("b")]);
        assert_eq!(filtered(&whole, 1 << 20, 7, &mut |_| true), Ok(Filtered::Unchanged));
        assert_eq!(filtered(&whole, 1 << 20, 7, &mut |_| false), Ok(Filtered::Nothing));
    }

    #[test]
    fn a_tombstone_gets_its_delete_horizon_once() {
        let whole = batch(Compression::None, &[Some("a"), None]);
        let Ok(Filtered::Batch(left)) = filtered(&whole, 1 << 20, 50_000, &mut |_| true) else {
            panic!("a tombstone changes its batch");
        };
        let (left, read) = again(left);
        assert_eq!(delete_horizon(&left), Some(50_000));
        let shown: Vec<_> = read.iter().map(|record| (record.offset, record.timestamp)).collect();
        assert_eq!(shown, [(100, 1_000), (101, 1_001)], "the records' own times stay");
        assert_eq!(filtered(&left, 1 << 20, 60_000, &mut |_| true), Ok(Filtered::Unchanged));
    }
}
