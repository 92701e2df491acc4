//! Keeps every request within the node's budget, whatever its route does: its connection, its body and its answer.

use std::sync::Arc;

use axum::Extension;
use axum::body::HttpBody;
use axum::extract::{Request, State};
use axum::http::HeaderValue;
use axum::http::header::CONNECTION;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use tokio::time::Instant;

use super::activity::Exchange;
use super::connection::Remote;
use super::error::HttpError;
use super::memory::HttpMemory;
use super::{Port, body};
use crate::base::budget::{ConnectionLimit, PortKind};
use crate::base::limits::{PROBE_GRACE, REJECTION_INTERVAL};
use crate::push::CLUSTER_HEADER;

/// Runs a request if the node has a connection left for it.
pub(super) async fn admit_caller(
    State(port): State<Port>,
    Extension(exchange): Extension<Arc<Exchange>>,
    Extension(Remote { address, .. }): Extension<Remote>,
    request: Request,
    next: Next,
) -> Response {
    // A node that is starting answers at once.
    if let Ok(shell) = port.shell() {
        // A subscription must not gain what the port allows the hosts of its cluster.
        let sender = request.headers().get(CLUSTER_HEADER);
        if sender.is_some_and(|cluster| *cluster == shell.image().cluster_id.to_string()) {
            return closing(HttpError::forbidden("a subscription may not call its own cluster").into_response());
        }
        match port.budget.claim(PortKind::Http, address.ip(), shell.connection_limits(address.ip())) {
            Ok(claim) => exchange.keep_open(claim),
            Err(reason) => return reject(&port, &reason),
        }
    }
    let may_repeat = request.method().is_safe();
    let (request, intake) = body::limit(request, &port);
    let response = next.run(request).await;
    let response = if intake.is_complete() { response } else { closing(response) };
    drop(intake);
    match count_answer(response_bytes(&response), &exchange, &port.memory).await {
        Err(error) if may_repeat => error.into_response(),
        // The caller has to learn what its change has done.
        _ => response,
    }
}

/// Runs a health check or a request for metrics. These need no claim and have memory of their own, so callers cannot keep them out.
pub(super) async fn admit_probe(
    State(port): State<Port>,
    Extension(exchange): Extension<Arc<Exchange>>,
    request: Request,
    next: Next,
) -> Result<Response, HttpError> {
    exchange.keep_open_for(PROBE_GRACE);
    let response = next.run(request).await;
    count_answer(response_bytes(&response), &exchange, &port.probe_memory).await?;
    Ok(response)
}

/// Makes only a few pages of metrics at a time.
pub(super) async fn take_turns(State(port): State<Port>, request: Request, next: Next) -> Response {
    let _turn = port.metrics_pages.acquire().await;
    next.run(request).await
}

/// Returns 0 for a stream, which counts its pieces itself.
fn response_bytes(response: &Response) -> usize {
    usize::try_from(response.body().size_hint().lower()).unwrap_or(usize::MAX)
}

async fn count_answer(bytes: usize, exchange: &Exchange, memory: &Arc<HttpMemory>) -> Result<(), HttpError> {
    exchange.hold(memory.take(bytes).await?);
    Ok(())
}

fn reject(port: &Port, reason: &ConnectionLimit) -> Response {
    let mut reported = port.rejection_reported.lock();
    if reported.is_none_or(|at| at.elapsed() >= REJECTION_INTERVAL) {
        *reported = Some(Instant::now());
        tracing::warn!(%reason, "too many connections; rejecting HTTP requests");
    }
    closing(HttpError::busy(format!("too many connections: {reason}")).into_response())
}

/// Tells the caller not to use the connection again.
pub(super) fn closing(mut response: Response) -> Response {
    response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    response
}
