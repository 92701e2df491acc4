//! Finds the newest committed records of a key, as `highwater get` does, but within limits of time and bytes.

use axum::extract::{Path, State};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use highwater_common::json::http::{DecodedRecord, Encoding, Format};
use highwater_common::keys::limits::HISTORY_RECORDS;
use highwater_common::keys::{Key, KeyHistory, KeyLookup, LookupLimits};
use highwater_features::record_schemas::limits::DECODING_BYTES;
use highwater_features::record_schemas::{SchemaIds, reserve_for_json};
use highwater_schema::frame::Part;

use super::answer::RecordsAnswer;
use super::encoding::{OF_KEYS, WriteSchemas};
use super::format;
use super::reader::{RecordReader, TopicPartition};
use super::search_thread::{self, SearchCores};
use crate::http::Port;
use crate::http::caller::Caller;
use crate::http::error::HttpError;
use crate::http::extract::Query;
use crate::http::limits::{
    DECODING_SCHEMAS, HTTP_BODY_BYTES, HTTP_CHUNK_BYTES, LOOKUP_FETCHES, LOOKUP_MATCH_BYTES, LOOKUP_SCAN_BYTES,
    LOOKUP_TIME,
};
use crate::http::ticket::ReadingCaller;

const LIMITS: LookupLimits = LookupLimits {
    parallel_fetches: LOOKUP_FETCHES,
    fetch_bytes: HTTP_CHUNK_BYTES,
    history_bytes: LOOKUP_MATCH_BYTES,
    scan_bytes: LOOKUP_SCAN_BYTES,
    time: LOOKUP_TIME,
};
/// The memory of a lookup: the batches and the matches of each running fetch, and the merged matches.
const MEMORY_BYTES: usize = LOOKUP_FETCHES * (HTTP_CHUNK_BYTES + LOOKUP_MATCH_BYTES) + LOOKUP_MATCH_BYTES;

/// Handles `GET /v1/topics/{topic}/lookup`: returns the newest committed records of a key, or says why there are none.
pub(in crate::http) async fn lookup(
    State(port): State<Port>,
    caller: ReadingCaller,
    Path(topic): Path<String>,
    query: Query,
) -> Result<Response, HttpError> {
    query.allow(&[&["key", "key_base64", "partition", "max", "ticket"], &OF_KEYS.names(), format::PARAMETERS])?;
    let mut format = format::of(&query)?;
    if query.get("as").is_none_or(str::is_empty) {
        format.encoding = Encoding::Schema;
    }
    let max = query.within("max", 1..=HISTORY_RECORDS)?.unwrap_or(1);

    let reader = RecordReader::new(caller, &query).await?;
    let chosen = TopicPartition::select(&reader.topic(&topic)?, query.all("partition"))?;
    let partitions: Vec<i32> = chosen.iter().map(|partition| partition.index).collect();
    let caller = reader.caller.clone();
    let key = key(&caller, &topic, &query).await?;

    let work = move |caller: Caller, cores: SearchCores| async move {
        let client = caller.client().await?;
        let partitions = Some(partitions.as_slice());
        let lookup = KeyLookup { client: &client, topic: &topic, key, partitions, max, limits: LIMITS };
        let history = lookup.run(&cores).await?;
        body(&caller, &topic, format, history).await
    };
    let json = search_thread::run(&port, caller, MEMORY_BYTES, work).await?;
    Ok(([(CONTENT_TYPE, "application/json")], json).into_response())
}

/// Returns the key that a query names, encoded with `key_schema` if it has that.
async fn key(caller: &Caller, topic: &str, query: &Query) -> Result<Key, HttpError> {
    let schemas = WriteSchemas::of(caller, topic, query).await?;
    match (query.get("key"), query.get("key_base64"), schemas) {
        (Some(text), None, None) => Ok(Key::exact(text.to_owned())),
        (Some(text), None, Some(schemas)) => {
            let text = text.to_owned();
            let encoded = schemas.encode(move |encoders| {
                Key::encoded(&text, |json| encoders.encode(Part::Key, json).map(Bytes::from))
                    .map_err(HttpError::invalid)
            });
            encoded.await
        }
        (None, Some(base64), None) => match STANDARD.decode(base64) {
            Ok(bytes) => Ok(Key::exact(bytes)),
            Err(why) => Err(HttpError::invalid(format!("key_base64 is not base64 (write + as %2B): {why}"))),
        },
        _ => Err(HttpError::invalid(
            "name one key: write key=TEXT, key=JSON with key_schema=SUBJECT, or key_base64=BYTES",
        )),
    }
}

/// Returns the body of the response. It leaves out the oldest records if they are too many to decode or to send.
async fn body(caller: &Caller, topic: &str, format: Format, history: KeyHistory) -> Result<Vec<u8>, HttpError> {
    let mut count = history.records.len();
    let mut decoder = None;
    if format.decodes() {
        let mut ids = SchemaIds::default();
        count = 0;
        while count < history.records.len() && ids.count() < DECODING_SCHEMAS {
            ids.add(topic, &history.records[count].record);
            count += 1;
        }
        decoder = Some(caller.decoder(ids).await?);
    }

    let mut answer = RecordsAnswer::new();
    for found in &history.records[..count] {
        let _memory =
            reserve_for_json(&found.record, format.preview).map_err(|error| HttpError::busy(error.to_string()))?;
        let decoded = match &mut decoder {
            Some(decoder) => decoder.decode(topic, found.record.clone()),
            None => DecodedRecord::from(found.record.clone()),
        };
        answer.push(&format.object(topic, found.partition, &decoded));
        let has_decoded_enough = decoder.as_ref().is_some_and(|decoder| decoder.json_bytes() >= DECODING_BYTES);
        if has_decoded_enough || answer.bytes() >= HTTP_BODY_BYTES {
            break;
        }
    }

    let mut trailer = history.trailer();
    trailer.limit_reached |= answer.count() < history.records.len();
    Ok(answer.finish(&trailer))
}
