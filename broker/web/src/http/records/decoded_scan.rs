//! A scan with `as=schema`, whose filter sees the decoded records.

use std::ops::Range;

use highwater_common::json::http::{DecodedRecord, Format};
use highwater_features::record_schemas::limits::DECODING_BYTES;
use highwater_features::record_schemas::{Decoder, SchemaIds};
use highwater_filter::Filter;

use super::reader::Chunk;
use super::scan::{Scan, ScanDirection, Scanned};
use crate::http::caller::Caller;
use crate::http::error::HttpError;
use crate::http::limits::{DECODING_RECORDS, DECODING_SCHEMAS};

/// The schemas for the first records of a scan.
pub(super) struct ScanSchemas {
    decoder: Decoder,
    /// The offsets of the records whose schemas the decoder has.
    range: Range<i64>,
}

impl Scan<'_> {
    /// Looks up the schemas that this scan needs for a chunk, if the format asks for decoding. The lookup may fail
    /// temporarily.
    pub(super) async fn find_schemas(
        &self,
        caller: &Caller,
        format: Format,
        chunk: &Chunk,
    ) -> Result<Option<ScanSchemas>, HttpError> {
        if !format.decodes() || chunk.batches.is_empty() {
            return Ok(None);
        }

        let partition = self.partition.clone();
        let range = self.range.clone();
        let direction = self.direction;
        let max = self.most_decoded();
        let collect = move |chunk| {
            let mut ids = SchemaIds::default();
            let mut bytes = 0;
            let scan = Scan { partition: &partition, range, direction, filter: &Filter::default(), max };
            let scanned = scan.run(chunk, |record| {
                ids.add(&partition.topic.name, &record);
                bytes += record.key.iter().chain(&record.value).map(|part| part.len()).sum::<usize>();
                ids.count() < DECODING_SCHEMAS && bytes < DECODING_BYTES
            });
            scanned.map(|scanned| (ids, scanned.position))
        };
        let (ids, position) =
            caller.port.records.decode(caller.memory.caller_id(), chunk.clone(), false, collect).await??;

        let range =
            if direction == ScanDirection::Forward { self.range.start..position } else { position..self.range.end };
        Ok(Some(ScanSchemas { decoder: caller.decoder(ids).await?, range }))
    }

    /// Scans a chunk like [`Self::run`]. With `schemas`, it decodes each record before filtering it, and may stop
    /// before the end of the chunk.
    pub(super) fn run_with(
        &self,
        format: Format,
        schemas: Option<ScanSchemas>,
        chunk: Chunk,
        mut take: impl FnMut(DecodedRecord) -> bool,
    ) -> Result<Scanned, HttpError> {
        let Some(ScanSchemas { mut decoder, range }) = schemas else {
            return self.run_for_json(chunk, format.preview, |record| take(record.into()));
        };

        let mut left = self.max;
        let mut undecoded = 0;
        let unfiltered = Scan { range, filter: &Filter::default(), max: self.most_decoded(), ..*self };
        let scanned = unfiltered.run_for_json(chunk, format.preview, |record| {
            let decoded = decoder.decode(&self.partition.topic.name, record);
            if decoded.failure().is_some() {
                undecoded += 1;
            }
            if self.filter.matches(&decoded.record) {
                left -= 1;
                if !take(decoded) {
                    return false;
                }
            }
            left > 0 && decoder.json_bytes() < DECODING_BYTES
        })?;
        Ok(Scanned { bytes: scanned.bytes.max(decoder.json_bytes()), undecoded, ..scanned })
    }

    fn most_decoded(&self) -> usize {
        if self.filter.is_empty() { self.max } else { DECODING_RECORDS }
    }
}
