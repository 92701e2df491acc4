//! Reads the records of one partition from a position, or one whole value. The node keeps no state between requests.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::http::header::{CONTENT_DISPOSITION, CONTENT_TYPE};
use axum::response::{IntoResponse, Response};
use highwater_common::json::api::PageTrailer;
use highwater_common::position::Position;
use highwater_filter::Filter;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::records::memory::UNRESERVED_BYTES;
use tokio::time::Instant;

use super::answer::RecordsAnswer;
use super::filter;
use super::format;
use super::reader::{self, LocatedOffset, RecordReader, TopicPartition};
use super::scan::{Scan, ScanDirection};
use crate::http::Port;
use crate::http::error::HttpError;
use crate::http::extract::Query;
use crate::http::limits::{
    HTTP_BODY_BYTES, HTTP_CHUNK_BYTES, HTTP_FETCH_WAIT, HTTP_LEADER_WAIT, HTTP_READ_WAIT_MS, HTTP_RECORDS,
    HTTP_SCAN_BYTES,
};
use crate::http::ticket::ReadingCaller;

const DEFAULT_MAX: usize = 100;

/// Handles `GET /v1/topics/{topic}/partitions/{partition}/records`: returns the records of one partition from a
/// position.
pub(in crate::http) async fn records(
    State(port): State<Port>,
    caller: ReadingCaller,
    Path((topic, partition)): Path<(String, String)>,
    query: Query,
) -> Result<Response, HttpError> {
    query.allow(&[&["from", "max", "wait_ms"], filter::PARAMETERS, format::PARAMETERS, reader::PARAMETERS])?;
    let format = format::of(&query)?;
    let from = query.parse("from")?.unwrap_or(Position::Earliest);
    let max = query.within("max", 1..=HTTP_RECORDS)?.unwrap_or(DEFAULT_MAX);
    let wait_ms = query.within("wait_ms", 0..=HTTP_READ_WAIT_MS)?.unwrap_or(0);
    let deadline = Instant::now() + Duration::from_millis(wait_ms);
    let filter = Arc::new(filter::of(&query)?);

    let reader = RecordReader::new(caller, &query).await?;
    let partition = find_partition(&reader, &topic, &partition)?;
    let located = reader.locate(std::slice::from_ref(&partition), from, HTTP_LEADER_WAIT).await.remove(0);
    let LocatedOffset { offset: mut next, mut log } = located?;

    let mut answer = RecordsAnswer::new();
    let mut scanned_bytes = 0;
    let mut memory = reader.caller.memory.take_reserved();
    let mut undecoded = 0;
    loop {
        let has_records = answer.count() > 0;

        // An answer may end after any record, so only the first chunk waits for memory.
        let needed = answer.bytes() + HTTP_CHUNK_BYTES;
        if has_records && !(port.memory.is_plentiful() && memory.try_grow_to(needed)) {
            break;
        }

        let wait = if has_records { Duration::ZERO } else { deadline.saturating_duration_since(Instant::now()) };
        let mut wait = wait.min(HTTP_FETCH_WAIT);
        // A fetch that waits would get its records before their memory, at the same moment as all others.
        if !wait.is_zero() && next >= log.end && reader.end_here(&partition) == Some(next) {
            tokio::select! {
                () = reader.change_here(&partition, next) => memory.grow_to(needed).await?,
                () = tokio::time::sleep(wait) => {}
                () = reader.caller.ended() => return Err(reader.caller.why_ended()),
            }
            wait = Duration::ZERO;
        } else if next < log.end {
            memory.grow_to(needed).await?;
        }

        let chunk = tokio::select! {
            fetched = reader.fetch_one(&partition, next, wait) => fetched,
            () = reader.caller.ended() => Err(reader.caller.why_ended()),
        };
        let chunk = chunk.map_err(|error| explain(error, &partition, next, &log))?;
        log.end = chunk.end;

        let left = max - answer.count();
        let scan = Scan::forward(&partition, next, &filter, left);
        let schemas = match scan.find_schemas(&reader.caller, format, &chunk).await {
            Err(_) if has_records => break,
            schemas => schemas?,
        };

        let partition = partition.clone();
        let filter = Arc::clone(&filter);
        let has_schemas = schemas.is_some();
        let max_bytes = if port.memory.is_plentiful() { HTTP_BODY_BYTES } else { needed.min(HTTP_BODY_BYTES) };
        let decode = move |chunk| {
            let scan = Scan::forward(&partition, next, &filter, left);
            let scanned = scan.run_with(format, schemas, chunk, |record| {
                answer.push(&format.object(&partition.topic.name, partition.index, &record));
                answer.bytes() < max_bytes
            });
            (answer, scanned)
        };
        let scanned;
        (answer, scanned) = port.records.decode(reader.caller.memory.caller_id(), chunk, has_schemas, decode).await?;

        let count = answer.count();
        let scanned = match scanned {
            Err(_) if count > 0 => break,
            scanned => scanned?,
        };
        match scanned.failure {
            Some(failure) if count == 0 => return Err(failure),
            Some(_) => break,
            None => next = scanned.position,
        }
        scanned_bytes += scanned.bytes;
        undecoded += scanned.undecoded;

        let is_full = count == max || answer.bytes() >= max_bytes || scanned_bytes >= HTTP_SCAN_BYTES;
        let is_at_end = next >= log.end;
        let may_wait = count == 0 && Instant::now() < deadline;
        if is_full || (is_at_end && !may_wait) {
            break;
        }
        // A read that waits for records holds no memory.
        if count == 0 {
            memory.resize(0);
        }
    }

    let body = answer.finish(&PageTrailer {
        undecoded: format.decodes().then_some(undecoded),
        next: next.into(),
        start: log.start.into(),
        end: log.end.into(),
    });

    reader.caller.memory.keep_reserved(memory);
    Ok(([(CONTENT_TYPE, "application/json")], body).into_response())
}

/// Handles `GET …/records/{offset}/value`: returns the whole value of one record. It is sent as an attachment, so that
/// no browser renders it as a page of this site.
pub(in crate::http) async fn value(
    State(port): State<Port>,
    caller: ReadingCaller,
    Path((topic, partition, offset)): Path<(String, String, String)>,
    query: Query,
) -> Result<Response, HttpError> {
    query.allow(&[reader::PARAMETERS])?;
    let reader = RecordReader::new(caller, &query).await?;
    let partition = find_partition(&reader, &topic, &partition)?;
    let missing = HttpError::new(ErrorCode::ResourceNotFound, format!("{partition} has no record at offset {offset}"));
    let Ok(offset) = offset.parse::<i64>() else { return Err(missing) };

    reader.caller.memory.reserve(HTTP_CHUNK_BYTES).await?;
    let chunk = match reader.fetch_one(&partition, offset, Duration::ZERO).await {
        Err(error) if error.code == ErrorCode::OffsetOutOfRange => return Err(missing),
        fetched => fetched?,
    };

    let disposition = format!("attachment; filename=\"{partition}-{offset}.bin\"");
    let decode = move |chunk| {
        let range = offset..offset.saturating_add(1);
        let filter = &Filter::default();
        let scan = Scan { partition: &partition, range, direction: ScanDirection::Forward, filter, max: 1 };
        let mut first = None;
        let scanned = scan.run(chunk, |record| first.replace(record).is_none())?;
        first.ok_or(scanned.failure.unwrap_or(missing))
    };
    let record = port.records.decode(reader.caller.memory.caller_id(), chunk, false, decode).await??;

    let headers = [(CONTENT_TYPE, "application/octet-stream".to_owned()), (CONTENT_DISPOSITION, disposition)];
    Ok(match record.value {
        Some(value) if value.len() > UNRESERVED_BYTES => (headers, value).into_response(),
        // A copy, because a small value would keep its whole batch in memory.
        Some(value) => (headers, value.to_vec()).into_response(),
        None => StatusCode::NO_CONTENT.into_response(),
    })
}

fn find_partition(reader: &RecordReader, topic: &str, number: &str) -> Result<TopicPartition, HttpError> {
    let topic = reader.topic(topic)?;
    if number.parse::<i32>().is_err() {
        return Err(HttpError::invalid(format!("partition {number} is not a number")));
    }
    Ok(TopicPartition::select(&topic, std::iter::once(number))?.remove(0))
}

fn explain(error: HttpError, partition: &TopicPartition, offset: i64, log: &Range<i64>) -> HttpError {
    if error.code != ErrorCode::OffsetOutOfRange {
        return error;
    }
    let message = format!("{partition} has no offset {offset}: it starts at {} and ends at {}", log.start, log.end);
    HttpError { message, ..error }
}
