//! `http.metrics=closed`: only callers with DESCRIBE on the cluster get `/metrics`.

use axum::extract::{Request, State};
use axum::http::request::Parts;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_services::security::access::Resource;

use super::caller::Caller;
use super::error::HttpError;
use super::{Port, browser};

/// Runs before a request waits for its turn, so that strangers take none.
pub(super) async fn check(State(port): State<Port>, request: Request, next: Next) -> Response {
    let (head, body) = request.into_parts();
    if port.access.has_closed_metrics
        && let Err(error) = admit(&port, &head).await
    {
        let mut response = error.into_response();
        browser::add_challenge(&mut response, browser::is_browser(&head.headers));
        return response;
    }
    next.run(Request::from_parts(head, body)).await
}

async fn admit(port: &Port, request: &Parts) -> Result<(), HttpError> {
    let caller = Caller::identify(request, port, true).await?;
    caller.require(ApiKey::DescribeCluster, Operation::Describe, Resource::Cluster)
}
