//! Who asks for `/metrics`. A login is optional, except with `http.metrics=closed`, which needs DESCRIBE on the
//! cluster.

use std::sync::Arc;

use axum::extract::{Request, State};
use axum::http::header::AUTHORIZATION;
use axum::http::request::Parts;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_services::security::Session;
use highwater_services::security::access::Resource;

use super::caller::{Caller, remote};
use super::error::HttpError;
use super::{Port, browser};
use crate::metrics::Viewer;

/// Middleware that authenticates the caller of `/metrics`, and adds the [`Viewer`] to the request. It runs before the
/// concurrency limit, so that rejected callers use none of it.
pub(super) async fn identify(State(port): State<Port>, request: Request, next: Next) -> Response {
    let (mut head, body) = request.into_parts();
    match viewer(&port, &head).await {
        Ok(viewer) => {
            head.extensions.insert(viewer);
            next.run(Request::from_parts(head, body)).await
        }
        Err(error) => {
            let mut response = error.into_response();
            browser::add_challenge(&mut response, browser::is_browser(&head.headers));
            response
        }
    }
}

async fn viewer(port: &Port, request: &Parts) -> Result<Viewer, HttpError> {
    if port.access.has_closed_metrics {
        let caller = Caller::identify(request, port, true).await?;
        caller.require(ApiKey::DescribeCluster, Operation::Describe, Resource::Cluster)?;
        return Ok(Viewer::Client(caller.session));
    }

    let Some(server) = port.started.get() else { return Ok(Viewer::Stranger) };
    // Such a node shows the same names to every caller on its Kafka port.
    if !server.config().identifies_clients() && !server.config().listens_only_on_loopback() {
        return Ok(Viewer::Client(Arc::new(Session::anonymous(remote(request).address.ip()))));
    }
    match Caller::identify(request, port, true).await {
        Ok(caller) => Ok(Viewer::Client(caller.session)),
        // Otherwise a wrong password would show only as empty charts.
        Err(error) if server.config().identifies_clients() && request.headers.contains_key(AUTHORIZATION) => Err(error),
        Err(_) => Ok(Viewer::Stranger),
    }
}
