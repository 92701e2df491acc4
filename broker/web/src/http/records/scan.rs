//! Finds the matching records in batches that were read.

use std::collections::VecDeque;
use std::ops::Range;

use highwater_features::record_schemas::reserve_for_json;
use highwater_filter::Filter;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::records::batch::{Batch, RecordsError};
use highwater_protocol::records::compression::decompress;
use highwater_protocol::records::record::{Record, records};

use super::reader::{Chunk, TopicPartition};
use crate::http::error::HttpError;
use crate::http::limits::{HTTP_BATCH_HEADERS, HTTP_INFLATED_BYTES};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ScanDirection {
    Forward,
    Backward,
}

/// What to look for in a chunk.
pub(super) struct Scan<'a> {
    pub(super) partition: &'a TopicPartition,
    /// The offsets to scan. Records outside this range are ignored.
    pub(super) range: Range<i64>,
    pub(super) direction: ScanDirection,
    pub(super) filter: &'a Filter,
    /// The scan stops after this many matches, which is at least one.
    pub(super) max: usize,
}

/// The progress of a scan through one chunk.
pub(super) struct Scanned {
    /// Where to continue: forward at this offset, backward below it.
    pub(super) position: i64,
    /// The approximate timestamp at `position`.
    pub(super) timestamp: Option<i64>,
    /// Size of the batches after decompression, or of their records after decoding if that is more.
    pub(super) bytes: usize,
    /// The number of records that name a schema but cannot be decoded, whether or not they match.
    pub(super) undecoded: usize,
    /// Why the records before `position` were skipped. The scan has then found nothing else.
    pub(super) failure: Option<HttpError>,
}

impl<'a> Scan<'a> {
    /// A scan of all offsets from `from` on.
    pub(super) fn forward(partition: &'a TopicPartition, from: i64, filter: &'a Filter, max: usize) -> Self {
        Self { partition, range: from..i64::MAX, direction: ScanDirection::Forward, filter, max }
    }

    /// Passes each match to `take`, until that returns `false`. Fails if the node lacks the memory for the first batch.
    pub(super) fn run(&self, chunk: Chunk, take: impl FnMut(Record) -> bool) -> Result<Scanned, HttpError> {
        self.run_for_json(chunk, 0, take)
    }

    /// Scans a chunk like [`Self::run`], and reserves memory for the JSON of the first `preview` bytes of each key,
    /// value and header.
    pub(super) fn run_for_json(
        &self,
        mut chunk: Chunk,
        preview: usize,
        mut take: impl FnMut(Record) -> bool,
    ) -> Result<Scanned, HttpError> {
        let is_forward = self.direction == ScanDirection::Forward;
        let Range { start, end } = self.range;
        chunk.batches.retain(|batch| batch.header.base_offset < end && batch.header.next_offset().0 > start);
        if !is_forward {
            chunk.batches.reverse();
        }

        let mut scanned = Scanned {
            position: self.position_after(chunk.offsets),
            timestamp: None,
            bytes: 0,
            undecoded: 0,
            failure: None,
        };
        let mut left = self.max;
        for (number, batch) in chunk.batches.iter().enumerate() {
            let offsets = batch.header.base_offset..batch.header.next_offset().0;
            let matches = match self.matches(batch, left, &mut scanned.bytes) {
                Ok(matches) => matches,
                // The next scan begins with this batch.
                Err(_) if number > 0 => return Ok(Scanned { position: self.position_before(offsets), ..scanned }),
                Err(RecordsError::NoMemory(message)) => return Err(HttpError::busy(message)),
                Err(error) => {
                    let failure = Some(self.unreadable(&offsets, &error));
                    return Ok(Scanned { position: self.position_after(offsets), failure, ..scanned });
                }
            };

            let newest = batch.header.claimed_timestamp();
            scanned.timestamp = Some(if is_forward { newest.min(batch.header.base_timestamp) } else { newest });
            for record in matches {
                let offsets = record.offset..record.offset + 1;
                let _memory = match reserve_for_json(&record, preview) {
                    Ok(memory) => memory,
                    Err(error) if left == self.max => return Err(HttpError::busy(error.to_string())),
                    Err(_) => return Ok(Scanned { position: self.position_before(offsets), ..scanned }),
                };
                let position = self.position_after(offsets);
                left -= 1;
                if !take(record) || left == 0 {
                    return Ok(Scanned { position, ..scanned });
                }
            }
        }
        Ok(scanned)
    }

    /// Returns the position at which the scan continues after it has passed these offsets.
    fn position_after(&self, offsets: Range<i64>) -> i64 {
        let position = match self.direction {
            ScanDirection::Forward => offsets.end,
            ScanDirection::Backward => offsets.start,
        };
        position.clamp(self.range.start, self.range.end)
    }

    /// Returns the position at which the scan continues if it stops just before these offsets.
    fn position_before(&self, offsets: Range<i64>) -> i64 {
        let position = match self.direction {
            ScanDirection::Forward => offsets.start,
            ScanDirection::Backward => offsets.end,
        };
        position.clamp(self.range.start, self.range.end)
    }

    /// Returns the first matches of a batch in the direction of the scan.
    fn matches(&self, batch: &Batch, most: usize, bytes: &mut usize) -> Result<VecDeque<Record>, RecordsError> {
        let mut matches = VecDeque::new();
        let encoded = decompress(batch.header.compression()?, &batch.payload(), HTTP_INFLATED_BYTES)?;
        *bytes += encoded.len();
        if !self.filter.may_match(&encoded) {
            return Ok(matches);
        }
        // `records` decompresses the batch again.
        drop(encoded);

        // A producer can write any offsets into its records. Wrong ones must not move a reader back.
        let mut start = self.range.start.max(batch.header.base_offset);
        let end = self.range.end.min(batch.header.next_offset().0);
        for record in records(batch, HTTP_INFLATED_BYTES)?.with_header_limit(HTTP_BATCH_HEADERS) {
            let record = record?;
            if !(start..end).contains(&record.offset) || !self.filter.matches(&record) {
                continue;
            }
            start = record.offset + 1;
            match self.direction {
                ScanDirection::Forward if matches.len() == most => break,
                ScanDirection::Forward => matches.push_back(record),
                ScanDirection::Backward => {
                    matches.push_front(record);
                    matches.truncate(most);
                }
            }
        }
        Ok(matches)
    }

    fn unreadable(&self, offsets: &Range<i64>, error: &RecordsError) -> HttpError {
        let partition = self.partition;
        let first = offsets.start;
        let last = offsets.end - 1;
        let next = offsets.end;
        let message = format!(
            "{partition}: cannot read offsets {first} to {last}: {error}. To skip them, continue with from={next}"
        );
        HttpError::new(ErrorCode::CorruptMessage, message)
    }
}
