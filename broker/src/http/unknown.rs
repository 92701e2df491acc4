//! Answers to requests that no route takes.

use axum::http::{Method, StatusCode, Uri};

use super::error::HttpError;

const ROUTES: &str = "the routes are POST /v1/topics/TOPIC/records, GET /v1/topics/TOPIC/partitions/N/records, \
    GET /v1/topics/TOPIC/partitions/N/records/OFFSET/value, GET /v1/topics/TOPIC/search, GET /v1/tail?topic=TOPIC, \
    POST /v1/tickets, and GET, POST or DELETE /v1/session";

pub(super) async fn path(uri: Uri) -> HttpError {
    let error = HttpError::invalid(format!("there is no route {}: {ROUTES}", uri.path()));
    HttpError { status: StatusCode::NOT_FOUND, ..error }
}

pub(super) async fn method(method: Method, uri: Uri) -> HttpError {
    let error = HttpError::invalid(format!("{} does not take {method}: {ROUTES}", uri.path()));
    HttpError { status: StatusCode::METHOD_NOT_ALLOWED, ..error }
}
