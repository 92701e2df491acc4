//! Locks records for a worker, and returns each with its receipt.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{Path, State};
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use highwater_client::internal::ReceivedExt;
use highwater_client::queue::{DeliveryAttempt, Queue, Receive, Received, ReceivedRecord, Settlement};
use highwater_common::json::api::{self, ReceiptText, ReceivedTrailer, UnreadableRecord};
use highwater_common::json::http::Format;
use highwater_features::record_schemas::{Decoder, SchemaIds, reserve_for_json};
use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_services::base::limits::SMALL_BYTES;
use serde::Deserialize;
use serde_json::Value;
use tokio::sync::oneshot;

use super::{check_group, lock_time, number};
use crate::http::Port;
use crate::http::caller::Caller;
use crate::http::error::HttpError;
use crate::http::extract::{Json, Query};
use crate::http::limits::{
    DECODING_DOUBLINGS, DECODING_RETRY, HTTP_BODY_BYTES, HTTP_INFLATED_BYTES, HTTP_READ_WAIT_MS, HTTP_RECEIVE_BYTES,
    HTTP_RECEIVE_RECORDS, HTTP_RECEIVE_TOPICS,
};
use crate::http::records::answer::RecordsAnswer;
use crate::http::records::{find_topic, format, stored};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::http) struct ReceiveBody {
    topics: Vec<String>,
    max: Option<Value>,
    wait_ms: Option<Value>,
    lock_ms: Option<Value>,
}

impl ReceiveBody {
    fn parse(self, caller: &Caller) -> Result<Receive, HttpError> {
        if !(1..=HTTP_RECEIVE_TOPICS).contains(&self.topics.len()) {
            return Err(HttpError::invalid(format!("{} topics: name 1 to {HTTP_RECEIVE_TOPICS}", self.topics.len())));
        }
        let max = number("max", self.max, 1..=HTTP_RECEIVE_RECORDS)?.unwrap_or(1);
        let wait = Duration::from_millis(number("wait_ms", self.wait_ms, 0..=HTTP_READ_WAIT_MS)?.unwrap_or(0));
        let lock = lock_time(self.lock_ms)?;
        for topic in &self.topics {
            find_topic(caller, ApiKey::ReceiveRecords, Operation::Read, topic)?;
        }

        let mut request = Receive::new(self.topics).max_records(max as usize).max_bytes(HTTP_RECEIVE_BYTES).wait(wait);
        if let Some(lock) = lock {
            request = request.lock(lock);
        }
        Ok(request)
    }
}

/// Handles `POST /v1/queues/{group}/receive`: locks records for a worker, and returns each with its receipt.
pub(in crate::http) async fn receive(
    State(port): State<Port>,
    caller: Caller,
    Path(group): Path<String>,
    query: Query,
    Json(body): Json<ReceiveBody>,
) -> Result<Response, HttpError> {
    check_group(&caller, ApiKey::ReceiveRecords, &group)?;
    // There is no `preview`: a worker would finish records of which it has seen a part.
    query.allow(&[&["as"]])?;
    let format = format::of(&query)?;
    let request = body.parse(&caller)?;
    let queue = port.queues.get(&caller, &group).await?;
    // Once records are locked, it is too late to reject the request. While it waits, it holds no memory.
    drop(caller.memory.take(HTTP_RECEIVE_BYTES).await?);

    let (reply, received) = oneshot::channel();
    tokio::spawn(receive_for(caller.clone(), queue.clone(), request, reply));
    let Ok(received) = received.await else {
        return Err(HttpError::new(ErrorCode::UnknownServerError, "failed to receive records: see the node's log"));
    };
    let received = received?;

    // Many workers may have passed that check before any of them had records.
    if let Err(error) = caller.memory.reserve(2 * received.bytes()).await {
        give_back(&queue, &received).await;
        return Err(error);
    }

    let is_light = received.bytes() <= SMALL_BYTES && !received.is_compressed();
    let mut decoder = None;
    if format.decodes() && !received.is_empty() {
        let copy = received.clone();
        let ids = port.records.run_decoding(caller.memory.caller_id(), is_light, move || schema_ids(copy)).await?;
        let found = match ids {
            Ok(ids) => caller.decoder(ids).await,
            Err(error) => Err(error),
        };
        match found {
            Ok(with_schemas) => decoder = Some(with_schemas),
            Err(error) => {
                release(&queue, &received, &error.message).await;
                return Err(error);
            }
        }
    }

    let memory = Arc::clone(&port.memory);
    let is_light = is_light && decoder.is_none();
    let copy = received.clone();
    let build = move || {
        let max_bytes = if memory.is_plentiful() { HTTP_INFLATED_BYTES } else { HTTP_BODY_BYTES };
        answer(copy, format, decoder, max_bytes)
    };
    let body = port.records.run_decoding(caller.memory.caller_id(), is_light, build).await?;
    if let Err(error) = &body {
        release(&queue, &received, &error.message).await;
    }
    Ok(([(CONTENT_TYPE, "application/json")], body?).into_response())
}

/// Receives records and sends them to `reply`. It runs as a separate task, so that a caller that disconnects cancels
/// only the wait, and never a request that locks records. Records that the caller no longer takes are given back.
async fn receive_for(
    caller: Caller,
    queue: Queue,
    request: Receive,
    mut reply: oneshot::Sender<Result<Received, HttpError>>,
) {
    let mut why_ended = None;
    let stop = async {
        tokio::select! {
            () = reply.closed() => {}
            () = caller.ended() => why_ended = Some(caller.why_ended()),
        }
    };
    let received = queue.receive_until(&request, stop).await;
    let received = match why_ended {
        Some(error) => Err(error),
        None => received.map_err(HttpError::from),
    };

    if let Err(Ok(unsent)) = reply.send(received) {
        give_back(&queue, &unsent).await;
    }
}

/// Returns records that no worker has seen to the queue, without using up a delivery attempt. If this fails, their
/// locks expire.
async fn give_back(queue: &Queue, unsent: &Received) {
    let settlements: Vec<Settlement> = unsent.receipts().map(Settlement::give_back).collect();
    queue.settle(&settlements).await;
}

/// Releases records that cannot be decoded now, so that they do not hold back the others. The delay doubles with each
/// attempt.
async fn release(queue: &Queue, unsent: &Received, reason: &str) {
    let mut settlements = Vec::new();
    for DeliveryAttempt { receipt, number: attempt } in unsent.attempts() {
        let doublings = attempt.saturating_sub(1).clamp(0, DECODING_DOUBLINGS);
        settlements.push(Settlement::release(receipt, Some(DECODING_RETRY * (1 << doublings))).reason(reason));
    }
    queue.settle(&settlements).await;
}

fn schema_ids(received: Received) -> Result<SchemaIds, HttpError> {
    let mut ids = SchemaIds::default();
    for ReceivedRecord { topic, record, .. } in received.into_records() {
        match record {
            Ok(record) => ids.add(&topic, &stored(record)),
            Err(error) if lacks_memory(&error) => return Err(error.into()),
            Err(_) => {}
        }
    }
    Ok(ids)
}

/// Whether an error means that the node is short of memory, and so says nothing about the record.
fn lacks_memory(error: &highwater_client::Error) -> bool {
    error.code() == Some(ErrorCode::ThrottlingQuotaExceeded)
}

/// Builds the response body of a receive. Records that cannot be shown are in a separate list, so that no worker
/// mistakes one for a tombstone and acknowledges it.
fn answer(
    received: Received,
    format: Format,
    mut decoder: Option<Decoder>,
    max_bytes: usize,
) -> Result<Vec<u8>, HttpError> {
    let lock_ms = (!received.is_empty()).then(|| received.lock().as_millis());
    let mut answer = RecordsAnswer::new();
    let mut unreadable = Vec::new();
    for ReceivedRecord { topic, receipt, attempt, record, .. } in received.into_records() {
        let decoded_bytes = decoder.as_ref().map_or(0, Decoder::json_bytes);
        let is_full = answer.bytes().max(decoded_bytes) >= max_bytes;
        let record = match record {
            Ok(_) if is_full => {
                Err(HttpError::new(ErrorCode::MessageTooLarge, format!("the answer has {max_bytes} bytes: lower max")))
            }
            Err(error) if lacks_memory(&error) => return Err(error.into()),
            record => record.map_err(HttpError::from),
        };
        match record {
            Ok(record) => {
                let record = stored(record);
                let _memory =
                    reserve_for_json(&record, usize::MAX).map_err(|error| HttpError::busy(error.to_string()))?;
                let record = match &mut decoder {
                    Some(decoder) => decoder.decode(&topic, record),
                    None => record.into(),
                };
                let record = format.object(&topic, receipt.partition(), &record);
                answer.push(&api::ReceivedRecord { record, attempt, receipt: ReceiptText(receipt.to_string()) });
            }
            Err(error) => unreadable.push(UnreadableRecord {
                topic: topic.to_string(),
                partition: receipt.partition(),
                offset: receipt.offset().into(),
                attempt,
                receipt: ReceiptText(receipt.to_string()),
                error: error.body(),
            }),
        }
    }
    Ok(answer.finish(&ReceivedTrailer { unreadable, lock_ms }))
}
