//! Writes records for programs that were made for version 2 of Kafka's REST Proxy, with its paths, bodies and errors.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::{any, post};
use axum::{Router, middleware};
use bytes::Bytes;
use highwater_client::{Record, RecordMeta};
use highwater_common::json::http::{Embedded, Encoder, Encoders};
use highwater_core::controller::image::Topic;
use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_schema::{Form, Format};
use serde::Deserialize;
use serde_json::{Value, json};

use super::encoding::WriteSchemas;
use super::find_topic;
use super::produce::{PARSER, RecordWriter};
use super::reader::TopicPartition;
use crate::http::Port;
use crate::http::caller::Caller;
use crate::http::error::HttpError;
use crate::http::extract::{Charset, Query, content_type, whole_body};
use crate::http::limits::HTTP_BODY_BYTES;

const ANSWER_TYPE: &str = "application/vnd.kafka.v2+json";
const JSON_TYPE: &str = "application/vnd.kafka.json.v2+json";
const BINARY_TYPE: &str = "application/vnd.kafka.binary.v2+json";

/// One of the error codes of Confluent's REST Proxy. Errors without such a code use their HTTP status.
const NOT_LOGGED_IN: u16 = 40101;
const NOT_ALLOWED: u16 = 40301;
const NO_TOPIC: u16 = 40401;
const NO_PARTITION: u16 = 40402;
const FAILED: u16 = 50002;
const FAILED_FOR_NOW: u16 = 50003;

pub(in crate::http) fn router() -> Router<Port> {
    Router::new()
        .route("/topics/{topic}", post(produce).fallback(only_produce))
        .route("/topics/{topic}/partitions/{partition}", post(produce).fallback(only_produce))
        .route("/consumers", any(no_consumers))
        .route("/consumers/{*rest}", any(no_consumers))
        .layer(middleware::map_response(async |response| translate_error(response)))
}

#[derive(Deserialize)]
struct ProducePath {
    topic: String,
    partition: Option<String>,
}

async fn produce(
    State(port): State<Port>,
    caller: Caller,
    Path(path): Path<ProducePath>,
    headers: HeaderMap,
    query: Query,
    body: Body,
) -> Result<Response, HttpError> {
    let topic = find_topic(&caller, ApiKey::Produce, Operation::Write, &path.topic)?;
    let partition = path.partition.map(|number| find_partition(&topic, &number)).transpose()?;
    let embedded = embedded(&headers)?;
    query.allow(&[])?;

    let body = whole_body(body, HTTP_BODY_BYTES).await?;
    let parsed = parse(&caller, topic.name.clone(), partition, embedded, Charset::of(&headers), body).await?;
    let Parsed { records, schema_ids: [key_id, value_id], encoded_bytes } = parsed;
    let _memory = caller.memory.take(encoded_bytes).await?;
    let mut writer = RecordWriter::new(&port, &caller, &topic).await?;
    for record in records {
        writer.write(Ok(record)).await;
    }

    let results = writer.results().await;
    let is_denied =
        results.iter().any(|result| result.as_ref().is_err_and(|error| error.status == StatusCode::FORBIDDEN));
    let offsets: Vec<Value> = results.iter().map(describe_result).collect();
    let answer = json!({ "offsets": offsets, "key_schema_id": key_id, "value_schema_id": value_id });
    let status = if is_denied { StatusCode::FORBIDDEN } else { StatusCode::OK };
    Ok((status, [(CONTENT_TYPE, ANSWER_TYPE)], format!("{answer}\n")).into_response())
}

fn find_partition(topic: &Arc<Topic>, number: &str) -> Result<i32, HttpError> {
    match TopicPartition::select(topic, std::iter::once(number)) {
        Ok(selected) if number.parse::<i32>().is_ok() => Ok(selected[0].index),
        Ok(_) => Err(HttpError::new(ErrorCode::ResourceNotFound, format!("partition {number} is not a number"))),
        Err(error) => Err(HttpError::new(ErrorCode::ResourceNotFound, error.message)),
    }
}

fn describe_result(result: &Result<RecordMeta, HttpError>) -> Value {
    match result {
        Ok(written) => {
            json!({ "partition": written.partition, "offset": written.offset, "error_code": null, "error": null })
        }
        Err(error) => {
            json!({ "partition": null, "offset": null, "error_code": record_code(error), "error": error.message })
        }
    }
}

struct Parsed {
    records: Vec<Record>,
    schema_ids: [Option<i32>; 2],
    encoded_bytes: usize,
}

async fn parse(
    caller: &Caller,
    topic: String,
    partition: Option<i32>,
    embedded: Embedded,
    charset: Charset,
    body: Bytes,
) -> Result<Parsed, HttpError> {
    let text = charset.json_text(&body)?;
    let Embedded::Schema(format) = embedded else {
        let records = PARSER.parse_rest_proxy((&topic, partition), embedded, text, &mut Encoders::default());
        return Ok(Parsed { records: records.map_err(unprocessable)?, schema_ids: [None; 2], encoded_bytes: 0 });
    };

    let schema_ids = embedded.schema_ids(text).map_err(unprocessable)?;
    let schemas = WriteSchemas::by_ids(caller, &topic, format, schema_ids).await.map_err(unprocessable)?;
    let encode = move |encoders: &mut Encoders| {
        encoders.key.iter().chain(&encoders.value).try_for_each(reject_avro_bytes)?;
        Ok(PARSER.parse_rest_proxy((&topic, partition), embedded, charset.json_text(&body)?, encoders)?)
    };
    let records = schemas.encode(encode).await.map_err(unprocessable)?;
    Ok(Parsed { records, schema_ids, encoded_bytes: schemas.bytes() })
}

/// Rejects an Avro schema with the type `bytes` or `fixed`. The REST Proxy takes such values as one character per byte,
/// and this node as base64, and some texts would be valid as both.
fn reject_avro_bytes(Encoder { id, schema, .. }: &Encoder) -> Result<(), HttpError> {
    if schema.format() != Format::Avro {
        return Ok(());
    }
    let text = schema.print(Form::Resolved).map_err(|why| HttpError::invalid(why.to_string()))?;
    let text = text.replace(r#""name":"bytes""#, "");
    if text.contains(r#""bytes""#) || text.contains(r#""type":"fixed""#) {
        return Err(HttpError::invalid(format!(
            "schema {id} has the type bytes or fixed, which this route does not encode: use POST \
             /v1/topics/TOPIC/records?schema=SUBJECT"
        )));
    }
    Ok(())
}

/// Changes the status of a mistake in the body, such as an unknown schema, to 422, as the REST Proxy does.
fn unprocessable(error: impl Into<HttpError>) -> HttpError {
    match error.into() {
        error if [StatusCode::BAD_REQUEST, StatusCode::NOT_FOUND].contains(&error.status) => {
            HttpError { status: StatusCode::UNPROCESSABLE_ENTITY, ..error }
        }
        error => error,
    }
}

fn embedded(headers: &HeaderMap) -> Result<Embedded, HttpError> {
    match content_type(headers).as_str() {
        JSON_TYPE => Ok(Embedded::Json),
        BINARY_TYPE | ANSWER_TYPE => Ok(Embedded::Binary),
        "application/vnd.kafka.avro.v2+json" => Ok(Embedded::Schema(Format::Avro)),
        "application/vnd.kafka.protobuf.v2+json" => Ok(Embedded::Schema(Format::Protobuf)),
        "application/vnd.kafka.jsonschema.v2+json" => Ok(Embedded::Schema(Format::Json)),
        other => Err(HttpError::unsupported(format!(
            "the content type {other:?} is not supported: send {JSON_TYPE} or {BINARY_TYPE}, or the same with avro, \
             protobuf or jsonschema"
        ))),
    }
}

async fn only_produce(method: Method, uri: Uri) -> HttpError {
    let error = HttpError::invalid(format!("{} does not take {method}: it only writes records, with POST", uri.path()));
    HttpError { status: StatusCode::METHOD_NOT_ALLOWED, ..error }
}

async fn no_consumers() -> HttpError {
    let error = HttpError::invalid(
        "this node has no consumers of the REST Proxy: work off a topic with POST /v1/queues/GROUP/receive, or follow it with \
         GET /v1/tail?topic=TOPIC",
    );
    HttpError { status: StatusCode::NOT_FOUND, ..error }
}

fn record_code(error: &HttpError) -> u16 {
    match error.status {
        StatusCode::FORBIDDEN => NOT_ALLOWED,
        StatusCode::SERVICE_UNAVAILABLE => FAILED_FOR_NOW,
        _ => FAILED,
    }
}

/// Rewrites an error response into the REST Proxy's format.
fn translate_error(response: Response) -> Response {
    let (mut head, body) = response.into_parts();
    let Some(error) = head.extensions.get::<HttpError>() else { return Response::from_parts(head, body) };
    let code = match error.status {
        StatusCode::UNAUTHORIZED => NOT_LOGGED_IN,
        StatusCode::NOT_FOUND if error.code == ErrorCode::UnknownTopicOrPartition => NO_TOPIC,
        StatusCode::NOT_FOUND if error.code == ErrorCode::ResourceNotFound => NO_PARTITION,
        status if status == StatusCode::FORBIDDEN || status.is_server_error() => record_code(error),
        status => status.as_u16(),
    };
    let body = format!("{}\n", json!({ "error_code": code, "message": error.message }));
    head.headers.insert(CONTENT_TYPE, HeaderValue::from_static(ANSWER_TYPE));
    head.headers.remove(CONTENT_LENGTH);
    Response::from_parts(head, body.into())
}
