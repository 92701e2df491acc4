//! The timestamps of a batch's records. The header has a maximum too, but some producers write -1 or another record's
//! timestamp there.

use super::batch::{BatchHeader, HEADER_BYTES, RecordsError};
use super::borrowed::{check_end, split_off_timestamp};
use super::compression::Compression;
use super::outline::outlines_of;

/// The lowest and the highest timestamp of a batch. Records without a timestamp do not count.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TimestampRange {
    /// The lowest timestamp; `i64::MAX` if no record has one.
    pub oldest: i64,
    /// The highest timestamp; -1 if no record has one.
    pub newest: i64,
}

impl TimestampRange {
    const NONE: Self = Self { oldest: i64::MAX, newest: -1 };

    fn add(&mut self, timestamp: i64) {
        if timestamp != -1 {
            self.oldest = self.oldest.min(timestamp);
            self.newest = self.newest.max(timestamp);
        }
    }
}

/// Reads the timestamps of a complete batch. Fails if the records exceed `limit` bytes when decompressed.
///
/// Without compression this takes some nanoseconds per record, whatever its size.
pub fn timestamp_range(batch: &[u8], limit: usize) -> Result<TimestampRange, RecordsError> {
    let header = BatchHeader::decode(batch)?;
    if header.is_log_append_time() {
        return Ok(TimestampRange { oldest: header.max_timestamp, newest: header.max_timestamp });
    }
    let records = batch
        .get(HEADER_BYTES..header.total_bytes())
        .ok_or(RecordsError::Truncated { wanted: header.total_bytes(), left: batch.len() })?;
    if header.compression()? == Compression::None {
        return uncompressed(&header, records);
    }
    let mut timestamp_range = TimestampRange::NONE;
    outlines_of(&header, records, limit, |record| {
        timestamp_range.add(record.timestamp);
        true
    })?;
    Ok(timestamp_range)
}

fn uncompressed(header: &BatchHeader, mut left: &[u8]) -> Result<TimestampRange, RecordsError> {
    let mut timestamp_range = TimestampRange::NONE;
    for index in 0..header.count {
        let delta = split_off_timestamp(&mut left).map_err(|reason| RecordsError::BadRecord { index, reason })?;
        timestamp_range.add(header.base_timestamp.saturating_add(delta));
    }
    check_end(left, header.count)?;
    Ok(timestamp_range)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::batch::{put, stamp_crc};
    use crate::records::builder::BatchBuilder;
    use crate::records::record::Record;

    /// Builds a batch with these timestamps and with `claimed` as the maximum in its header.
    fn batch(codec: Compression, timestamps: &[i64], claimed: i64) -> bytes::BytesMut {
        let mut builder = BatchBuilder::new(codec);
        timestamps.iter().for_each(|timestamp| builder.push(&Record::new(Some("key"), Some("value"), *timestamp)));
        let mut batch = builder.build().expect("builds");
        put(&mut batch, 35, &claimed.to_be_bytes());
        stamp_crc(&mut batch);
        batch
    }

    #[test]
    fn timestamps_come_from_the_records_and_not_the_header() {
        for codec in Compression::ALL {
            for claimed in [-1, 3, 900, i64::MAX] {
                let read = |timestamps| timestamp_range(&batch(codec, timestamps, claimed), 1 << 20);
                let wanted = TimestampRange { oldest: 400, newest: 800 };
                assert_eq!(read(&[500, 800, -1, 400]), Ok(wanted), "{codec:?}, {claimed}");
                assert_eq!(read(&[-1, -1]), Ok(TimestampRange::NONE), "{codec:?}, {claimed}");
            }
        }
    }

    #[test]
    fn incomplete_records_are_an_error() {
        let good = batch(Compression::None, &[5, 6], 6);
        let header = BatchHeader::decode(&good).expect("a header");
        for cut in 0..good.len() - HEADER_BYTES {
            let records = good.get(HEADER_BYTES..HEADER_BYTES + cut).expect("is there");
            assert!(uncompressed(&header, records).is_err(), "cut at {cut}");
        }
    }
}
