//! Writes records with `acks=all`, and answers when each of them is committed or has failed.

use std::time::Duration;

use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use highwater_client::{Delivery, Producer, Record, RecordMeta};
use highwater_common::json::http::{Encoders, Parser};
use highwater_core::controller::image::Topic;
use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::user_group::TokenGroups;
use highwater_schema::frame::Part;
use highwater_services::base::clocks::Clocks;
use serde::Serialize;
use uuid::Uuid;

use super::body_type::BodyType;
use super::encoding::{self, WriteSchemas};
use super::find_topic;
use crate::http::Port;
use crate::http::caller::Caller;
use crate::http::error::HttpError;
use crate::http::extract::{Charset, Json, Query, next_piece, whole_body};
use crate::http::kept::Kept;
use crate::http::limits::{
    FEW_HTTP_PRODUCERS, HTTP_BODY_BYTES, HTTP_DELIVERY_TIME, HTTP_PRODUCER_TIME, HTTP_PRODUCERS, HTTP_RECORD_HEADERS,
    HTTP_RECORDS,
};

/// Parses the records of a write.
pub(in crate::http) const PARSER: Parser = Parser { max_records: HTTP_RECORDS, max_headers: HTTP_RECORD_HEADERS };

/// Handles `POST /v1/topics/{topic}/records`: writes records with `acks=all`, and responds once each is committed or
/// has failed.
pub(in crate::http) async fn produce(
    State(port): State<Port>,
    caller: Caller,
    Path(topic): Path<String>,
    headers: HeaderMap,
    query: Query,
    body: Body,
) -> Result<Response, HttpError> {
    let topic = find_topic(&caller, ApiKey::Produce, Operation::Write, &topic)?;
    let body_type = BodyType::of(&headers)?;
    let charset = Charset::of(&headers);
    let own: &[&str] = if body_type == BodyType::Value { &["key", "partition"] } else { &[] };
    query.allow(&[own, &encoding::OF_VALUES.names(), &encoding::OF_KEYS.names()])?;

    let schemas = WriteSchemas::of(&caller, &topic.name, &query).await?;
    let mut writer = RecordWriter::new(&port, &caller, &topic).await?;
    match (body_type, schemas) {
        (BodyType::Json, None) => {
            let body = whole_body(body, HTTP_BODY_BYTES).await?;
            for record in PARSER.parse_all(&topic.name, charset.json_text(&body)?)? {
                writer.write(record.map_err(HttpError::invalid)).await;
            }
        }
        (BodyType::Json, Some(schemas)) => {
            let body = whole_body(body, HTTP_BODY_BYTES).await?;
            let encode = move |encoders: &mut Encoders| {
                Ok(PARSER.encode_all(&topic.name, charset.json_text(&body)?, encoders)?)
            };
            let records = schemas.encode(encode).await?;
            let _memory = caller.memory.take(schemas.bytes()).await?;
            for record in records {
                writer.write(Ok(record)).await;
            }
        }
        (BodyType::Lines, schemas) => {
            if let Err(error) = writer.write_lines(&Lines { topic: &topic.name, charset, schemas }, body).await {
                writer.write(Err(error)).await;
            }
        }
        (BodyType::Value, schemas) => {
            let mut record = Record::new(&topic.name);
            if let Some(partition) = query.number("partition")? {
                record = record.partition(partition);
            }
            let key = query.get("key").map(str::to_owned);
            let value = whole_body(body, HTTP_BODY_BYTES).await?;
            let record = match (schemas, key) {
                (None, None) => record.value(value),
                (None, Some(key)) => record.key(key).value(value),
                (Some(schemas), key) => {
                    schemas.encode(move |encoders| encode_one(record, key, value, &charset, encoders)).await?
                }
            };
            writer.write(Ok(record)).await;
        }
    }
    writer.finish().await
}

/// Completes a record with the key from the URL and the value from the body. A key or value that has a schema is given
/// as JSON, and is encoded with that schema.
fn encode_one(
    mut record: Record,
    key: Option<String>,
    value: Bytes,
    charset: &Charset,
    encoders: &mut Encoders,
) -> Result<Record, HttpError> {
    if let Some(key) = key {
        record = record.key(encoders.encode(Part::Key, &key).map_err(HttpError::invalid)?);
    }
    if encoders.value.is_none() {
        return Ok(record.value(value));
    }
    let json = charset.json_text(&value)?;
    let encoded = encoders.encode(Part::Value, json).map_err(HttpError::invalid)?;
    Ok(record.value(encoded))
}

/// The context for parsing each line of a newline-delimited JSON body.
struct Lines<'a> {
    topic: &'a str,
    charset: Charset,
    schemas: Option<WriteSchemas>,
}

impl Lines<'_> {
    async fn parse(&self, text: &str) -> Result<Record, HttpError> {
        let Some(schemas) = &self.schemas else { return PARSER.parse(self.topic, text).map_err(HttpError::invalid) };
        let topic = self.topic.to_owned();
        let text = text.to_owned();
        schemas.encode(move |encoders| PARSER.encode(&topic, &text, encoders).map_err(HttpError::invalid)).await
    }
}

/// Produces the records of one HTTP request, and collects their pending deliveries.
pub(super) struct RecordWriter {
    producer: Producer,
    clocks: Clocks,
    deliveries: Vec<Result<Delivery, HttpError>>,
}

impl RecordWriter {
    pub(super) async fn new(port: &Port, caller: &Caller, topic: &Topic) -> Result<Self, HttpError> {
        let producer = port.records.producers.get(caller, topic).await?;
        Ok(Self { producer, clocks: caller.server.cluster().clocks().clone(), deliveries: Vec::new() })
    }

    pub(super) async fn write(&mut self, record: Result<Record, HttpError>) {
        let delivery = match record {
            Ok(record) => {
                // The producer would take the time from the host's clock.
                let record = record.default_timestamp(self.clocks.read().wall.0);
                self.producer.enqueue(record).await.map_err(HttpError::from)
            }
            Err(error) => Err(error),
        };
        self.deliveries.push(delivery);
    }

    /// Writes each line as soon as it has arrived. An error ends the reading.
    async fn write_lines(&mut self, lines: &Lines<'_>, mut body: Body) -> Result<(), HttpError> {
        let mut line = Vec::new();
        let mut number = 1;
        while let Some(piece) = next_piece(&mut body).await? {
            for part in piece.split_inclusive(|byte| *byte == b'\n') {
                line.extend_from_slice(part);
                if line.ends_with(b"\n") {
                    self.write_line(lines, number, &line).await?;
                    line.clear();
                    number += 1;
                }
            }
        }
        self.write_line(lines, number, &line).await
    }

    async fn write_line(&mut self, lines: &Lines<'_>, number: usize, line: &[u8]) -> Result<(), HttpError> {
        let of_line = |error: HttpError| HttpError { message: format!("line {number}: {error}"), ..error };
        let text = lines.charset.json_text(line).map_err(of_line)?.trim();
        if !text.is_empty() {
            PARSER.check_count(self.deliveries.len() + 1)?;
            self.write(lines.parse(text).await.map_err(of_line)).await;
        }
        Ok(())
    }

    /// Waits until each record is committed or has failed.
    pub(super) async fn results(self) -> Vec<Result<RecordMeta, HttpError>> {
        let mut results = Vec::new();
        for delivery in self.deliveries {
            results.push(match delivery {
                Ok(delivery) => delivery.await.map_err(HttpError::from),
                Err(error) => Err(error),
            });
        }
        results
    }

    async fn finish(self) -> Result<Response, HttpError> {
        let mut results = Vec::new();
        for result in self.results().await {
            results.push(match result {
                Ok(written) => {
                    WriteOutcome::Written { offset: written.offset.to_string(), partition: written.partition }
                }
                Err(error) => WriteOutcome::Failed(error),
            });
        }

        let failures = results.iter().filter(|outcome| matches!(outcome, WriteOutcome::Failed(_))).count();
        let status = match results.first() {
            Some(WriteOutcome::Failed(first)) if failures == results.len() => return Err(first.clone()),
            _ if failures > 0 => StatusCode::MULTI_STATUS,
            _ => StatusCode::OK,
        };
        Ok((status, Json(WriteOutcomes { results })).into_response())
    }
}

#[derive(Serialize)]
struct WriteOutcomes {
    results: Vec<WriteOutcome>,
}

#[derive(Serialize)]
#[serde(untagged)]
enum WriteOutcome {
    Written { offset: String, partition: i32 },
    Failed(HttpError),
}

/// A cache of the producers of recent HTTP callers. With a new producer for each request, partitions would have to
/// remember a producer id per request.
pub(super) struct Producers(Kept<KeptProducerKey, Producer>);

/// The cache key of an HTTP caller's producer. It includes the topic's id and partition count, so that a recreated or
/// grown topic gets a new producer with current metadata.
#[derive(Clone, PartialEq, Eq, Hash)]
struct KeptProducerKey {
    principal: String,
    token_groups: TokenGroups,
    host: String,
    topic: Uuid,
    partitions: usize,
}

impl Producers {
    pub(super) fn new() -> Self {
        Self(Kept::new(HTTP_PRODUCER_TIME))
    }

    async fn get(&self, caller: &Caller, topic: &Topic) -> Result<Producer, HttpError> {
        let principal = caller.session.principal.clone();
        let host = caller.session.host.clone();
        let token_groups = caller.session.token_groups.clone();
        let key =
            KeptProducerKey { principal, token_groups, host, topic: topic.id, partitions: topic.partitions.len() };
        if let Some(known) = self.0.get(&key) {
            return Ok(known);
        }

        let builder = caller.client().await?.producer();
        let producer = builder
            .linger(Duration::ZERO)
            .delivery_timeout(HTTP_DELIVERY_TIME)
            .max_block(HTTP_DELIVERY_TIME)
            // The topic's limit decides whether a record is too large.
            .max_request_bytes(2 * HTTP_BODY_BYTES)
            .max_buffered_bytes(2 * HTTP_BODY_BYTES)
            .build();

        // An idle producer keeps its connections to other nodes, and each of them counts as a request.
        let limit = if caller.port.budget.has_plenty_for_http() { HTTP_PRODUCERS } else { FEW_HTTP_PRODUCERS };
        self.0.keep(key, &producer, limit);
        Ok(producer)
    }
}
