//! Finds the newest committed records of a key, as `highwater get` does, but within limits of time and bytes.
//!
//! A lookup counts as a search: it takes one of their places, has a thread with the lowest priority, and shares their cores.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use highwater_common::json::http::{DecodedRecord, Encoding, Format};
use highwater_common::keys::limits::HISTORY_RECORDS;
use highwater_common::keys::{Key, KeyHistory, KeyLookup, LookupLimits, ScanThreads};
use highwater_features::record_schemas::limits::DECODING_BYTES;
use highwater_features::record_schemas::{SchemaIds, reserve_for_json};
use highwater_protocol::error_code::ErrorCode;
use highwater_schema::frame::Part;
use highwater_services::base::platform;
use highwater_services::base::sharing::{CallerId, Pool};
use tokio::sync::oneshot;

use super::answer::RecordsAnswer;
use super::encoding::{OF_KEYS, WriteSchemas};
use super::format;
use super::reader::{RecordReader, TopicPartition};
use super::search::NICENESS;
use crate::http::Port;
use crate::http::caller::Caller;
use crate::http::error::HttpError;
use crate::http::extract::Query;
use crate::http::limits::{
    DECODING_SCHEMAS, HTTP_BODY_BYTES, HTTP_CHUNK_BYTES, LOOKUP_FETCHES, LOOKUP_MATCH_BYTES, LOOKUP_SCAN_BYTES,
    LOOKUP_TIME, SEARCHES,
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

    let caller_id = caller.memory.caller_id();
    let Some(mut place) = port.records.searches.claim_place(caller_id).await else {
        return Err(HttpError::busy(format!("this node runs {SEARCHES} searches, its limit: try again")));
    };
    caller.memory.reserve(MEMORY_BYTES).await?;

    let cores = SearchCores { pool: Arc::clone(&port.records.search_cores), caller_id };
    let (mut sender, receiver) = oneshot::channel();
    let runtime = tokio::runtime::Handle::current();
    let run = move || {
        platform::set_thread_niceness(NICENESS);
        let work = async {
            let client = caller.client().await?;
            let partitions = Some(partitions.as_slice());
            let lookup = KeyLookup { client: &client, topic: &topic, key, partitions, max, limits: LIMITS };
            let history = lookup.run(&cores).await?;
            body(&caller, &topic, format, history).await
        };
        let outcome: Result<Vec<u8>, HttpError> = runtime.block_on(async {
            tokio::select! {
                () = sender.closed() => Ok(Vec::new()),
                () = caller.ended() => Err(caller.why_ended()),
                () = place.reclaimed() => Err(HttpError::busy("a caller with fewer searches needs this place: try again")),
                outcome = work => outcome,
            }
        });
        // This fails only if the caller has left.
        drop(sender.send(outcome));
    };
    let spawned = std::thread::Builder::new().name("lookup".to_owned()).spawn(run);
    spawned.map_err(|error| HttpError::busy(format!("cannot start a thread: {error}")))?;

    let failed = |_| HttpError::new(ErrorCode::UnknownServerError, "failed to look up the key: see the node's log");
    let json = receiver.await.map_err(failed)??;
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

/// Scans batches on the lookup's own thread, whenever it is its turn on the cores for searches.
struct SearchCores {
    pool: Arc<Pool>,
    caller_id: CallerId,
}

impl ScanThreads for SearchCores {
    async fn run<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        let _core = self.pool.take(self.caller_id, 1).await;
        work()
    }
}
