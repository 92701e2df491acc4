//! Writes records with `acks=all`, and answers when each of them is committed or has failed.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_client::{Delivery, Producer, Record};
use highwater_core::controller::image::Topic;
use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use parking_lot::Mutex;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use uuid::Uuid;

use super::find_topic;
use crate::http::Port;
use crate::http::caller::Caller;
use crate::http::error::HttpError;
use crate::http::extract::{BodyReader, Json, Query, content_type, json_text};
use crate::limits::{HTTP_BODY_BYTES, HTTP_DELIVERY_TIME, HTTP_PRODUCER_TIME, HTTP_PRODUCERS, HTTP_RECORDS};

/// `POST …/records`
pub(super) async fn produce(
    State(port): State<Port>,
    caller: Caller,
    Path(topic): Path<String>,
    headers: HeaderMap,
    query: Query,
    body: Body,
) -> Result<Response, HttpError> {
    let topic = find_topic(&caller, ApiKey::Produce, Operation::Write, &topic)?;
    let mut body = BodyReader::new(&caller.shell, body, HTTP_BODY_BYTES);
    let mut writer = Writer { producer: port.records.producers.get(&caller, &topic).await?, deliveries: Vec::new() };
    match content_type(&headers).as_str() {
        "application/json" => {
            query.allow(&[])?;
            for record in parse_all(&topic.name, &body.rest().await?)? {
                writer.write(Ok(record)).await;
            }
        }
        "application/x-ndjson" => {
            query.allow(&[])?;
            if let Err(error) = writer.write_lines(&topic.name, &mut body).await {
                writer.write(Err(error)).await;
            }
        }
        _ => {
            query.allow(&[&["key", "partition"]])?;
            let (key, partition) = (query.get("key").map(str::to_owned), query.number("partition")?);
            let record = GivenRecord { key, partition, ..GivenRecord::default() }.record(&topic.name);
            writer.write(Ok(record.map_err(HttpError::invalid)?.value(body.rest().await?))).await;
        }
    }
    writer.finish().await
}

/// The records of one request on their way.
struct Writer {
    producer: Producer,
    deliveries: Vec<Result<Delivery, HttpError>>,
}

impl Writer {
    async fn write(&mut self, record: Result<Record, HttpError>) {
        self.deliveries.push(async { Ok(self.producer.enqueue(record?).await?) }.await);
    }

    /// Writes each line as soon as it has arrived. An error ends the reading.
    async fn write_lines(&mut self, topic: &str, body: &mut BodyReader) -> Result<(), HttpError> {
        let (mut line, mut number) = (Vec::new(), 1);
        while let Some(piece) = body.next().await? {
            for part in piece.split_inclusive(|byte| *byte == b'\n') {
                line.extend_from_slice(part);
                if line.ends_with(b"\n") {
                    self.write_line(topic, number, &std::mem::take(&mut line)).await?;
                    number += 1;
                }
            }
        }
        self.write_line(topic, number, &line).await
    }

    async fn write_line(&mut self, topic: &str, number: usize, line: &[u8]) -> Result<(), HttpError> {
        let text = json_text(line)?.trim();
        if !text.is_empty() {
            check_count(self.deliveries.len() + 1)?;
            self.write(parse(topic, text).map_err(|why| HttpError::invalid(format!("line {number}: {why}")))).await;
        }
        Ok(())
    }

    async fn finish(self) -> Result<Response, HttpError> {
        let mut outcomes: Vec<Result<Value, HttpError>> = Vec::new();
        for delivery in self.deliveries {
            let written = async { Ok(delivery?.await?) }.await;
            outcomes.push(written.map(|at| json!({ "partition": at.partition, "offset": at.offset.to_string() })));
        }
        let status = match outcomes.iter().find_map(|outcome| outcome.as_ref().err()) {
            None => StatusCode::OK,
            Some(_) if outcomes.iter().any(Result::is_ok) => StatusCode::MULTI_STATUS,
            Some(first) => return Err(first.clone()),
        };
        let results: Vec<_> =
            outcomes.into_iter().map(|outcome| outcome.unwrap_or_else(|error| json!(error))).collect();
        Ok((status, Json(json!({ "results": results }))).into_response())
    }
}

fn check_count(records: usize) -> Result<(), HttpError> {
    let message = || format!("a request has {HTTP_RECORDS} records at most: send the rest in another");
    if records <= HTTP_RECORDS { Ok(()) } else { Err(HttpError::new(ErrorCode::RecordListTooLarge, message())) }
}

/// Parses one record or an array. One mistake rejects all.
fn parse_all(topic: &str, body: &[u8]) -> Result<Vec<Record>, HttpError> {
    let text = json_text(body)?.trim();
    if !text.starts_with('[') {
        return Ok(vec![parse(topic, text).map_err(HttpError::invalid)?]);
    }
    let wrong = |why| HttpError::invalid(format!("the body is not JSON: {why}"));
    // Counting needs no memory.
    check_count(serde_json::from_str::<Vec<IgnoredAny>>(text).map_err(wrong)?.len())?;
    let record = |(json, number): (&RawValue, usize)| {
        parse(topic, json.get()).map_err(|why| HttpError::invalid(format!("record {number}: {why}")))
    };
    serde_json::from_str::<Vec<&RawValue>>(text).map_err(wrong)?.into_iter().zip(1..).map(record).collect()
}

fn parse(topic: &str, json: &str) -> Result<Record, String> {
    const FORM: &str = r#"a record looks like {"key":"c-17","value":{"price":412.5}}"#;
    if !json.starts_with('{') {
        return Err(format!("not a JSON object; {FORM}"));
    }
    serde_json::from_str::<GivenRecord<'_>>(json).map_err(|why| format!("{why}; {FORM}"))?.record(topic)
}

/// A record as a caller writes it.
#[derive(Deserialize, Default)]
#[serde(default, deny_unknown_fields)]
struct GivenRecord<'a> {
    key: Option<String>,
    key_base64: Option<String>,
    #[serde(borrow)]
    value: Option<&'a RawValue>,
    value_text: Option<String>,
    value_base64: Option<String>,
    headers: Option<Vec<(String, Option<HeaderValue>)>>,
    partition: Option<i32>,
    timestamp: Option<i64>,
    // A record that was read can be written as it is.
    #[serde(rename = "topic")]
    _topic: IgnoredAny,
    #[serde(rename = "offset")]
    _offset: IgnoredAny,
}

#[derive(Deserialize)]
#[serde(untagged, expecting = r#"the value of a header is neither text, null nor {"base64":"…"}"#)]
enum HeaderValue {
    Text(String),
    Bytes { base64: String },
}

impl GivenRecord<'_> {
    fn record(self, topic: &str) -> Result<Record, String> {
        let decode = |name: &str, text: String| {
            STANDARD.decode(text.replace(['\r', '\n'], "")).map_err(|why| format!("{name} is not base64: {why}"))
        };
        let mut record = Record::new(topic);
        record = match (self.key, self.key_base64) {
            (None, None) => record,
            (Some(text), None) => record.key(text),
            (None, Some(base64)) => record.key(decode("key_base64", base64)?),
            _ => return Err("write only one of key and key_base64".to_owned()),
        };
        record = match (self.value, self.value_text, self.value_base64) {
            (None, None, None) => record,
            (Some(json), None, None) => record.value(json.get().to_owned()),
            (None, Some(text), None) => record.value(text),
            (None, None, Some(base64)) => record.value(decode("value_base64", base64)?),
            _ => return Err("write only one of value, value_text and value_base64".to_owned()),
        };
        for (name, value) in self.headers.into_iter().flatten() {
            record = match value {
                None => record.null_header(name),
                Some(HeaderValue::Text(text)) => record.header(name, text),
                Some(HeaderValue::Bytes { base64 }) => record.header(name, decode("a header", base64)?),
            };
        }
        if let Some(timestamp) = self.timestamp.filter(|timestamp| *timestamp < 0) {
            return Err(format!("timestamp {timestamp} is negative: write milliseconds since 1970"));
        }
        record = self.partition.into_iter().fold(record, Record::partition);
        Ok(self.timestamp.into_iter().fold(record, Record::timestamp))
    }
}

/// The producers of recent callers. With one for each request, partitions would have to remember as many producer ids.
#[derive(Default)]
pub(super) struct Producers(Arc<Mutex<HashMap<ProducerKey, Producer>>>);

/// A topic that is created again or gets more partitions gets another producer, whose metadata is right at once.
#[derive(Clone, PartialEq, Eq, Hash)]
struct ProducerKey {
    principal: String,
    host: String,
    topic: Uuid,
    partitions: usize,
}

impl Producers {
    async fn get(&self, caller: &Caller, topic: &Topic) -> Result<Producer, HttpError> {
        let (principal, host) = (caller.session.principal.clone(), caller.session.host.clone());
        let key = ProducerKey { principal, host, topic: topic.id, partitions: topic.partitions.len() };
        if let Some(known) = self.0.lock().get(&key) {
            return Ok(known.clone());
        }
        let builder = caller.client().await?.producer().linger(Duration::ZERO);
        let builder = builder.delivery_timeout(HTTP_DELIVERY_TIME).max_block(HTTP_DELIVERY_TIME);
        // The topic's limit decides whether a record is too large.
        let producer = builder.max_request_bytes(2 * HTTP_BODY_BYTES).max_buffered_bytes(2 * HTTP_BODY_BYTES).build();
        let mut all = self.0.lock();
        if all.len() < HTTP_PRODUCERS && !all.contains_key(&key) {
            all.insert(key.clone(), producer.clone());
            let all = Arc::clone(&self.0);
            tokio::spawn(async move {
                tokio::time::sleep(HTTP_PRODUCER_TIME).await;
                all.lock().remove(&key);
            });
        }
        Ok(producer)
    }
}
