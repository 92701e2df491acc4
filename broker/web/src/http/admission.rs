//! Keeps every request within the node's budget, whatever its route does: its connection, its body and its answer.

use std::sync::Arc;

use axum::Extension;
use axum::body::{Body, HttpBody};
use axum::extract::{Request, State};
use axum::http::HeaderValue;
use axum::http::header::{CONNECTION, USER_AGENT};
use axum::http::request::Parts;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use highwater_features::push::CLUSTER_HEADER;
use highwater_kafka::server::limits::REJECTION_INTERVAL;
use highwater_protocol::error_code::ErrorCode;
use highwater_services::base::budget::{ConnectionLimit, PortKind};
use highwater_services::base::limits::READ_BYTES;
use highwater_services::base::sharing::CallerId;
use tokio::time::Instant;

use super::activity::HttpExchange;
use super::connection::Remote;
use super::error::HttpError;
use super::limits::PROBE_GRACE;
use super::memory::RequestMemory;
use super::{Port, body};

/// Middleware that runs a request if the node's connection limits allow it, and rejects it otherwise.
pub(super) async fn admit_caller(
    State(port): State<Port>,
    Extension(exchange): Extension<Arc<HttpExchange>>,
    Extension(Remote { address, is_on_node_host, .. }): Extension<Remote>,
    request: Request,
    next: Next,
) -> Response {
    // A node that is starting answers at once.
    if let Ok(server) = port.server() {
        if server.node().is_second_cluster() {
            let message = "this node is a second cluster, and serves no clients: see /readyz";
            return closing(HttpError::new(ErrorCode::BrokerNotAvailable, message).into_response());
        }
        // A subscription must not gain what the port allows the hosts of its cluster.
        let sender = request.headers().get(CLUSTER_HEADER);
        if sender.is_some_and(|cluster| *cluster == server.image().cluster_id.to_string()) {
            return closing(HttpError::forbidden("a subscription may not call its own cluster").into_response());
        }
        let limits = server.limits().connection_limits(address.ip());
        let mut claimed = port.budget.claim(PortKind::Http, address.ip(), limits);
        if is_on_node_host && limits.allows_address() && (is_from_console(&request) || is_from_command(&request)) {
            claimed = claimed.or_else(|reason| port.budget.claim_for_operator().ok_or(reason));
        }
        match claimed {
            Ok(claim) => exchange.keep_open(claim),
            Err(reason) => return reject(&port, &reason),
        }
    }

    let memory = RequestMemory::new(&port.memory, request.uri());
    let (mut head, content) = request.into_parts();
    head.extensions.insert(Arc::clone(&memory));
    let repeatable = head.method.is_safe().then(|| head.clone());

    let (request, intake) = body::limit(Request::from_parts(head, content), &port, &memory);
    let response = next.clone().run(request).await;
    let is_complete = intake.is_complete();
    drop(intake);

    let response = count_answer(response, repeatable, next, &exchange, &memory).await;
    if is_complete { response } else { closing(response) }
}

/// Whether a request is for the console, or comes from one of its pages.
fn is_from_console(request: &Request) -> bool {
    let path = request.uri().path();
    let is_from_own_page = request.headers().get("sec-fetch-site").is_some_and(|site| site == "same-origin");
    is_from_own_page
        || path == "/"
        || ["/console", "/v1/session", "/v1/sso"].iter().any(|start| path.starts_with(start))
}

/// Whether a request comes from the command line, which uses this port for the schema registry.
fn is_from_command(request: &Request) -> bool {
    request.headers().get(USER_AGENT).is_some_and(|agent| agent.as_bytes().starts_with(b"highwater/"))
}

/// Middleware that runs a health check or a request for metrics. These bypass the connection limits and have their own
/// memory budget, so other callers cannot starve them.
pub(super) async fn admit_probe(
    State(port): State<Port>,
    Extension(exchange): Extension<Arc<HttpExchange>>,
    request: Request,
    next: Next,
) -> Response {
    exchange.keep_open_for(PROBE_GRACE);
    let memory = RequestMemory::new(&port.probe_memory, request.uri());
    let (head, content) = request.into_parts();
    let response = next.clone().run(Request::from_parts(head.clone(), content)).await;
    count_answer(response, Some(head), next, &exchange, &memory).await
}

/// Middleware that limits how many `/metrics` pages are built concurrently.
pub(super) async fn share_fairly(
    State(port): State<Port>,
    Extension(remote): Extension<Remote>,
    request: Request,
    next: Next,
) -> Response {
    let _turn = port.metrics_pages.take(CallerId::new("", remote.address.ip(), ()), 1).await;
    next.run(request).await
}

/// Returns the size of a response's body, or 0 for a stream, which accounts for its memory itself.
fn response_bytes(response: &Response) -> usize {
    usize::try_from(response.body().size_hint().lower()).unwrap_or(usize::MAX)
}

/// Charges a response to the memory budget until it is written. A finished response never waits for memory, because it
/// would occupy some meanwhile. If the budget is exhausted, the response to a `repeatable` request is dropped, and
/// built again once its size is reserved. The response to a change is always sent.
async fn count_answer(
    mut response: Response,
    repeatable: Option<Parts>,
    next: Next,
    exchange: &HttpExchange,
    memory: &RequestMemory,
) -> Response {
    let bytes = response_bytes(&response);
    let mut share = memory.take_reserved();
    if let Some(head) = repeatable
        && bytes > READ_BYTES
        && !share.try_grow_to(bytes)
    {
        drop(response);
        drop(share);
        response = match memory.reserve(bytes).await {
            Ok(()) => next.run(Request::from_parts(head, Body::empty())).await,
            Err(error) => error.into_response(),
        };
        share = memory.take_reserved();
    }

    share.resize(response_bytes(&response));
    exchange.hold(share, memory.caller_id());
    response
}

fn reject(port: &Port, limit: &ConnectionLimit) -> Response {
    let reason = port.started.get().map_or_else(|| limit.to_string(), |server| server.memory_users().rejection(limit));
    let mut reported = port.rejection_reported.lock();
    if reported.is_none_or(|at| at.elapsed() >= REJECTION_INTERVAL) {
        *reported = Some(Instant::now());
        tracing::warn!(%reason, "too many connections; rejecting HTTP requests");
    }
    closing(HttpError::busy(format!("too many connections: {reason}")).into_response())
}

/// Adds `Connection: close` to a response.
pub(super) fn closing(mut response: Response) -> Response {
    response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    response
}
