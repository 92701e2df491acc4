//! Writes records for programs that were made for version 2 of Kafka's REST Proxy, with its paths, bodies and errors.

use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE};
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::{any, post};
use axum::{Router, middleware};
use highwater_common::json::http::Embedded;
use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use serde::Deserialize;
use serde_json::json;

use super::find_topic;
use super::produce::{PARSER, Writer};
use super::reader::TopicPartition;
use crate::base::limits::HTTP_BODY_BYTES;
use crate::http::Port;
use crate::http::caller::Caller;
use crate::http::error::HttpError;
use crate::http::extract::{Charset, Query, content_type, whole_body};

const ANSWER_TYPE: &str = "application/vnd.kafka.v2+json";
const JSON_TYPE: &str = "application/vnd.kafka.json.v2+json";
const BINARY_TYPE: &str = "application/vnd.kafka.binary.v2+json";

/// The proxy's numbers for errors. Others are the status of the answer.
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
struct Target {
    topic: String,
    partition: Option<String>,
}

async fn produce(
    State(port): State<Port>,
    caller: Caller,
    Path(target): Path<Target>,
    headers: HeaderMap,
    query: Query,
    body: Body,
) -> Result<Response, HttpError> {
    let topic = find_topic(&caller, ApiKey::Produce, Operation::Write, &target.topic)?;
    let partition = |number: String| match TopicPartition::select(&topic, std::iter::once(number.as_str())) {
        Ok(selected) if number.parse::<i32>().is_ok() => Ok(selected[0].index),
        Ok(_) => Err(HttpError::new(ErrorCode::ResourceNotFound, format!("partition {number} is not a number"))),
        Err(error) => Err(HttpError::new(ErrorCode::ResourceNotFound, error.message)),
    };
    let (partition, embedded) = (target.partition.map(partition).transpose()?, embedded(&headers)?);
    query.allow(&[])?;

    let body = whole_body(body, HTTP_BODY_BYTES).await?;
    let records = PARSER.parse_rest_proxy((&topic.name, partition), embedded, Charset::of(&headers).json_text(&body)?);
    let records = records.map_err(|error| match HttpError::from(error) {
        error if error.status == StatusCode::BAD_REQUEST => {
            HttpError { status: StatusCode::UNPROCESSABLE_ENTITY, ..error }
        }
        error => error,
    })?;
    let mut writer = Writer::new(&port, &caller, &topic).await?;
    for record in records {
        writer.write(Ok(record)).await;
    }

    let results = writer.results().await;
    let is_denied =
        results.iter().any(|result| result.as_ref().is_err_and(|error| error.status == StatusCode::FORBIDDEN));
    let offsets = results.iter().map(|result| match result {
        Ok(at) => json!({ "partition": at.partition, "offset": at.offset, "error_code": null, "error": null }),
        Err(error) => {
            json!({ "partition": null, "offset": null, "error_code": record_code(error), "error": error.message })
        }
    });
    let answer = json!({ "offsets": offsets.collect::<Vec<_>>(), "key_schema_id": null, "value_schema_id": null });
    let status = if is_denied { StatusCode::FORBIDDEN } else { StatusCode::OK };
    Ok((status, [(CONTENT_TYPE, ANSWER_TYPE)], format!("{answer}\n")).into_response())
}

fn embedded(headers: &HeaderMap) -> Result<Embedded, HttpError> {
    match content_type(headers).as_str() {
        JSON_TYPE => Ok(Embedded::Json),
        BINARY_TYPE | ANSWER_TYPE => Ok(Embedded::Binary),
        other => Err(HttpError::unsupported(format!(
            "the content type {other:?} is not supported: send {JSON_TYPE} or {BINARY_TYPE}"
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

/// Gives an error the proxy's form.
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
