//! Answers to requests that no route takes.

use axum::http::{Method, StatusCode, Uri};

use super::error::HttpError;
use super::routes;

pub(super) fn path(uri: &Uri) -> HttpError {
    let error = HttpError::invalid(format!("there is no route {}: the routes are {}", uri.path(), routes::list()));
    HttpError { status: StatusCode::NOT_FOUND, ..error }
}

pub(super) async fn method(method: Method, uri: Uri) -> HttpError {
    let error = HttpError::invalid(format!("{} does not take {method}: the routes are {}", uri.path(), routes::list()));
    HttpError { status: StatusCode::METHOD_NOT_ALLOWED, ..error }
}
