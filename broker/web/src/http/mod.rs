//! The HTTP server. An open `/metrics`, the health checks and `/v1/metadata/id` need no login, and answer before the node is ready,
//! because a node may wait long for the rest of its cluster. Every other route that shows or changes something takes a
//! [`caller::Caller`]. On a secured node, the routes without a login name no topic, group or user.
//!
//! A route needs no limits for its connection, its body or its answer: `connection.rs` and `admission.rs` apply them to all.

mod activity;
mod admission;
mod body;
mod browser;
mod browser_sessions;
mod caller;
mod connection;
#[cfg(feature = "console")]
mod console;
mod cookie;
mod error;
mod events;
mod extract;
pub mod fuzzing;
mod kept;
mod limits;
mod listener;
mod login;
mod memory;
mod metrics_access;
mod queues;
mod records;
mod registry;
mod rollout;
mod routes;
mod session;
mod session_secret;
mod sso;
mod ticket;
mod unknown;

use std::sync::{Arc, OnceLock};

use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router, middleware};
use futures_util::future::BoxFuture;
use highwater_common::json::api::ClusterId;
use highwater_common::json::sorted;
use highwater_common::wording::count;
use highwater_features::server::Server;
use highwater_kafka::api::leaders::leaderless::leaderless_reason;
use highwater_kafka::peer::PeerPort;
use highwater_kafka::server::handshake::Entrance;
use highwater_protocol::error_code::ErrorCode;
use highwater_services::base::budget::Budget;
use highwater_services::base::memory::scaled;
use highwater_services::base::sharing::{Hold, Pool};
use highwater_services::config::{Config, HttpSettings, ProxySettings};
use highwater_services::tls::certificate::Certificate;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::sync::watch;
use tokio::time::Instant;

use self::browser_sessions::BrowserSessions;
use self::error::HttpError;
use self::limits::{LEAST_METRICS_PAGES, METRICS_PAGES};
use self::memory::HttpMemory;
use self::queues::KeptQueues;
use self::records::{RecordRoutes, rest_proxy};
use crate::metrics::{self, Aggregator, Viewer};

/// Holds the node once it is ready.
pub type StartedServer = Arc<OnceLock<Arc<Server>>>;

const STARTING: &str =
    "the node is starting: it is recovering its log, or waiting for the other nodes of its cluster\n";

/// The state that all routes of an HTTP port share.
#[derive(Clone)]
pub struct Port {
    started: StartedServer,
    /// The port through which this node reaches other nodes, if there are any.
    peers: Option<PeerPort>,
    stopping: watch::Receiver<bool>,
    access: Arc<HttpSettings>,
    proxy: Arc<ProxySettings>,
    budget: Arc<Budget>,
    /// The part of the node's memory budget that ordinary HTTP callers may use.
    memory: Arc<HttpMemory>,
    probe_memory: Arc<HttpMemory>,
    metrics_pages: Arc<Pool>,
    /// The threads that build metrics pages. There is only one, so that scrapers leave the other cores to clients.
    metrics_threads: Arc<Pool>,
    metrics_aggregator: Arc<Mutex<Aggregator>>,
    /// When the node last logged that it rejects HTTP requests.
    rejection_reported: Arc<Mutex<Option<Instant>>>,
    /// Limits the logins in progress.
    entrance: Arc<Entrance>,
    sessions: Arc<BrowserSessions>,
    records: Arc<RecordRoutes>,
    queues: Arc<KeptQueues>,
    catch_up: Arc<rollout::CatchUp>,
    /// Whether this is the separate port that serves only the schema registry. On a node without logins, it admits
    /// everybody, like the Kafka port.
    is_registry: bool,
}

impl Port {
    pub fn new(
        config: &Config,
        budget: Arc<Budget>,
        started: StartedServer,
        peers: Option<PeerPort>,
        stopping: watch::Receiver<bool>,
    ) -> Self {
        Self {
            started,
            peers,
            stopping,
            access: Arc::new(config.http_access.clone()),
            proxy: Arc::new(config.proxy.clone()),
            memory: HttpMemory::for_callers(&budget),
            probe_memory: HttpMemory::for_probes(&budget),
            metrics_pages: budget.pools.add(
                "metrics_pages",
                scaled(METRICS_PAGES).max(LEAST_METRICS_PAGES),
                Hold::Brief,
            ),
            metrics_threads: budget.pools.add("metrics_threads", 1, Hold::Brief),
            metrics_aggregator: Arc::default(),
            rejection_reported: Arc::default(),
            entrance: Arc::new(Entrance::new(None, None)),
            sessions: Arc::default(),
            records: Arc::new(RecordRoutes::new(&budget)),
            budget,
            queues: Arc::new(KeptQueues::new()),
            catch_up: Arc::default(),
            is_registry: false,
        }
    }

    /// Returns the state for the separate schema registry port, which shares all limits with this port.
    pub fn for_registry(&self) -> Self {
        Self { is_registry: true, ..self.clone() }
    }

    /// Returns the node, once it is ready.
    pub(crate) fn server(&self) -> Result<&Arc<Server>, HttpError> {
        self.started.get().ok_or_else(|| HttpError::new(ErrorCode::BrokerNotAvailable, STARTING.trim_end()))
    }
}

/// Serves HTTP on a socket until the node stops.
pub fn serve(socket: TcpListener, certificate: Option<Arc<Certificate>>, port: Port) -> BoxFuture<'static, ()> {
    let router = if port.is_registry { guarded(Router::new().fallback(registry::serve), &port) } else { router(&port) };
    // The crate that polls a future compiles it. A boxed one is compiled here, where a release optimizes for size.
    Box::pin(listener::accept(socket, certificate, router, port))
}

/// Builds the router of the main HTTP port. A test compares its health and metrics routes with `openapi.json`.
fn router(port: &Port) -> Router {
    let probes = Router::new()
        .route(
            "/metrics",
            get(metrics)
                .with_state(port.clone())
                .layer(middleware::from_fn_with_state(port.clone(), admission::share_fairly))
                .layer(middleware::from_fn_with_state(port.clone(), metrics_access::identify)),
        )
        .route("/healthz", get(async || "ok\n"))
        .route("/livez", get(async || "ok\n"))
        .route("/readyz", get(ready))
        .route("/caught-up", get(rollout::caught_up).with_state(port.clone()))
        .route("/may-stop", get(rollout::may_stop).with_state(port.clone()))
        .route("/v1/metadata/id", get(cluster_id))
        .route_layer(middleware::from_fn_with_state(port.clone(), admission::admit_probe))
        .with_state(Arc::clone(&port.started));
    #[cfg(feature = "console")]
    let pages = console::router(port);
    #[cfg(not(feature = "console"))]
    let pages = Router::new();
    let routes = routes::router().method_not_allowed_fallback(unknown::method);
    guarded(pages.merge(sso::router()).merge(routes).merge(rest_proxy::router()).fallback(other_path), port)
        .merge(probes)
}

async fn other_path(port: State<Port>, request: Request) -> Response {
    if registry::owns(request.uri()) {
        registry::serve(port, request).await
    } else {
        unknown::path(request.uri()).into_response()
    }
}

/// Puts routes behind the node's limits and its rules for browsers.
fn guarded(routes: Router<Port>, port: &Port) -> Router {
    routes
        .layer(middleware::from_fn_with_state(port.clone(), admission::admit_caller))
        .layer(middleware::from_fn_with_state(port.clone(), registry::translate_errors))
        .layer(middleware::from_fn(events::let_tails_reconnect))
        .layer(middleware::from_fn_with_state(port.clone(), browser::add_headers))
        .with_state(port.clone())
}

async fn metrics(
    State(port): State<Port>,
    Extension(viewer): Extension<Viewer>,
) -> Result<impl IntoResponse, (StatusCode, &'static str)> {
    let server = Arc::clone(port.started.get().ok_or((StatusCode::SERVICE_UNAVAILABLE, STARTING))?);
    metrics::scrape(&server, &port.metrics_threads, viewer, port.metrics_aggregator)
        .await
        .map(|text| ([(CONTENT_TYPE, "text/plain; version=0.0.4")], text))
        .map_err(|_| (StatusCode::INTERNAL_SERVER_ERROR, "failed to collect metrics: see the log\n"))
}

/// Handles `GET /v1/metadata/id`, and returns the cluster id as Confluent's servers do. A client uses it to make sure
/// that it has found the right port before it sends a password.
async fn cluster_id(State(started): State<StartedServer>) -> Result<impl IntoResponse, (StatusCode, &'static str)> {
    let id = started.get().ok_or((StatusCode::SERVICE_UNAVAILABLE, STARTING))?.image().cluster_id.to_string();
    let body = sorted(&ClusterId::new(id));
    Ok(([(CONTENT_TYPE, "application/json")], body.to_string()))
}

/// Returns a line for each partition with a replica here that is offline, or that has no leader.
fn offline_partitions(server: &Server) -> Vec<String> {
    let image = server.image();
    let mut lines = Vec::new();
    for partition in server.node().partitions().iter() {
        let key = partition.key();
        let mut reason = Arc::clone(partition).state().offline;
        if reason.is_none()
            && let Some(topic) = image.topic_by_id(key.topic_id)
        {
            reason = leaderless_reason(server, topic, key.partition);
        }
        if let Some(reason) = reason {
            lines.push(format!("{key}: {reason}"));
        }
    }
    lines
}

/// Handles `/readyz`. A node is ready if it is in contact with a controller, and its disk responds and has space for
/// records. Offline partitions are listed, or only counted on a secured node, but do not make a node unready. With
/// `?exclude=disk`, a full disk does not either, because clients need to reach the node to free space.
async fn ready(State(started): State<StartedServer>, uri: axum::http::Uri) -> (StatusCode, String) {
    let Some(server) = started.get() else { return (StatusCode::SERVICE_UNAVAILABLE, STARTING.to_owned()) };
    if let Some(reason) = server.node().why_second_cluster() {
        return (StatusCode::SERVICE_UNAVAILABLE, format!("this node serves no clients, {reason}\n"));
    }
    if !server.node().is_ready() {
        return (StatusCode::SERVICE_UNAVAILABLE, "not registered with the controller yet\n".to_owned());
    }
    if let Some(waited) = server.telemetry().metrics().stuck_flush() {
        let reason =
            format!("a flush has waited for the disk for {} s: check the disks of this node\n", waited.as_secs());
        return (StatusCode::SERVICE_UNAVAILABLE, reason);
    }
    if server.node().controller_node().is_none() {
        return (
            StatusCode::SERVICE_UNAVAILABLE,
            "no controller: a majority of the nodes must be running\n".to_owned(),
        );
    }
    if let Err(refusal) = server.node().check_space() {
        if uri.query().is_some_and(|query| query.split('&').any(|part| part == "exclude=disk")) {
            return (StatusCode::OK, format!("ready, but {refusal}\n"));
        }
        return (StatusCode::SERVICE_UNAVAILABLE, format!("{refusal}\n"));
    }

    let offline = offline_partitions(server);
    if offline.is_empty() {
        (StatusCode::OK, "ready\n".to_owned())
    } else if server.config().identifies_clients() || server.config().security.has_acls {
        let partitions = count(offline.len(), "offline partition");
        (StatusCode::OK, format!("ready, with {partitions}: see `highwater cluster health`\n"))
    } else {
        (StatusCode::OK, format!("ready, with offline partitions:\n{}\n", offline.join("\n")))
    }
}
