//! The HTTP server: `/metrics`, `/healthz` and `/readyz`. It answers before the node is ready, because a node may wait
//! long for the rest of its cluster.

mod listener;

use std::sync::{Arc, OnceLock};

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::IntoResponse;
use axum::routing::get;
use highwater_node::Partition;
use tokio::net::TcpListener;
use tokio::sync::watch;

use self::listener::HttpListener;
use crate::api::leaderless::leaderless_reason;
use crate::lag::GroupLags;
use crate::server::certificate::Certificate;
use crate::shell::Shell;
use crate::transaction_metrics;

/// Holds the node once it is ready.
pub(crate) type StartedShell = Arc<OnceLock<Arc<Shell>>>;

const STARTING: &str =
    "the node is starting: it is recovering its log, or waiting for the other nodes of its cluster\n";

/// Serves until the node stops.
pub(crate) async fn serve(
    socket: TcpListener,
    certificate: Option<Arc<Certificate>>,
    started: StartedShell,
    mut stopped: watch::Receiver<bool>,
) {
    // A dropped sender means that the node has stopped, too.
    let until = async move { drop(stopped.changed().await) };
    if let Err(error) =
        axum::serve(HttpListener::new(socket, certificate), router(started)).with_graceful_shutdown(until).await
    {
        tracing::error!(%error, "HTTP server failed");
    }
}

fn router(started: StartedShell) -> Router {
    Router::new()
        .route("/metrics", get(metrics))
        .route("/healthz", get(async || "ok\n"))
        .route("/readyz", get(ready))
        .with_state(started)
}

async fn metrics(State(started): State<StartedShell>) -> Result<impl IntoResponse, (StatusCode, &'static str)> {
    let shell = Arc::clone(started.get().ok_or((StatusCode::SERVICE_UNAVAILABLE, STARTING))?);
    let (groups, transactions) = tokio::join!(GroupLags::collect(&shell), transaction_metrics::collect(&shell));
    // The age of a record may have to be read from the disk.
    let text = tokio::task::spawn_blocking(move || shell.metrics.text(&shell, &groups, &transactions)).await;
    text.map(|text| ([(CONTENT_TYPE, "text/plain; version=0.0.4")], text))
        .map_err(|_| (StatusCode::INTERNAL_SERVER_ERROR, "failed to collect metrics: see the log\n"))
}

/// A node is ready if it hears from a controller and its disk has room for records. Offline partitions are listed, but
/// do not make a node unready.
async fn ready(State(started): State<StartedShell>) -> (StatusCode, String) {
    let Some(shell) = started.get() else { return (StatusCode::SERVICE_UNAVAILABLE, STARTING.to_owned()) };
    if !shell.node.is_ready() {
        return (StatusCode::SERVICE_UNAVAILABLE, "not registered with the controller yet\n".to_owned());
    }
    if shell.node.controller_node().is_none() {
        return (
            StatusCode::SERVICE_UNAVAILABLE,
            "no controller: a majority of the nodes must be running\n".to_owned(),
        );
    }
    if let Err(refusal) = shell.node.check_space() {
        return (StatusCode::SERVICE_UNAVAILABLE, format!("{refusal}\n"));
    }
    let image = shell.image();
    let trouble = |partition: &Arc<dyn Partition>| {
        let key = partition.key();
        let offline = Arc::clone(partition).state().offline;
        let topic = image.topic_by_id(key.topic_id);
        let reason = offline.or_else(|| leaderless_reason(shell, topic?, key.partition))?;
        Some(format!("{key}: {reason}"))
    };
    let offline: Vec<String> = shell.node.partitions().iter().filter_map(trouble).collect();
    if offline.is_empty() {
        (StatusCode::OK, "ready\n".to_owned())
    } else {
        (StatusCode::OK, format!("ready, with offline partitions:\n{}\n", offline.join("\n")))
    }
}
