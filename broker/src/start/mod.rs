//! Starts and stops a node. A start locks the data directory, binds all ports, recovers the logs, starts the threads,
//! and accepts clients last.

pub(crate) mod banner;
mod cluster_secret;
mod copied_directory;
mod endpoints;
mod error;
mod first_topics;
mod first_users;
mod limits;
mod options;
mod ports;
mod rotations;
mod running;
mod threads;
mod two_replicas;

use std::sync::Arc;

use futures_util::future::BoxFuture;
use highwater_features::server::{ProcessInfo, Server, ServerSetup};
use highwater_kafka::api::cluster::{operations, warnings};
use highwater_kafka::api::served_keys;
use highwater_kafka::peer::tls::PeerTls;
use highwater_kafka::peer::{PeerPort, connect_alone};
use highwater_kafka::server::delegated::{Delegate, Delegation};
use highwater_kafka::server::handshake::Entrance;
use highwater_kafka::server::listener;
use highwater_node::{Formation, Node, NodeOptions};
use highwater_services::base::actions::Actions;
use highwater_services::base::budget::Budget;
use highwater_services::base::clocks::Clocks;
use highwater_services::base::counters::Metrics;
use highwater_services::base::directory_locks::lock_directories;
use highwater_services::base::random;
use highwater_services::base::workers::Workers;
use highwater_services::cluster::{Cluster, OwnClients};
use highwater_services::config::{Config, ReservedPort};
use highwater_services::events;
use highwater_services::resource_limits::ResourceLimits;
use highwater_services::security::{Security, TokenCheckers, announce_changes};
use highwater_services::telemetry::Telemetry;
use highwater_services::tls::certificate::Certificates;
use highwater_storage::disk::os::OsDisk;
use highwater_web::http;
use tokio::net::TcpSocket;
use tokio::sync::watch;

use self::banner::Banner;
pub use self::error::StartError;
use self::limits::{ENFORCEMENT_WARNING, READY_CHECK, REFUSAL_NOTICE, WAITING_NOTICE};
use self::ports::{ClientPorts, KafkaPorts};
pub use self::running::Running;
use self::threads::NodeThreads;

/// The tasks that run until the node stops.
type Tasks = Vec<tokio::task::JoinHandle<()>>;

/// Starts a node. Clients can connect when this returns. Run it with [`NodeRuntime::run`](events::NodeRuntime::run), or its log
/// lines do not become events.
pub fn start(config: Config) -> BoxFuture<'static, Result<Running, StartError>> {
    // The caller of an async function compiles it, and with it all tasks of the node. A boxed one is compiled here, once.
    Box::pin(start_node(config, None))
}

/// Starts a node like [`start`], but listens for peers on the reserved `port`, if one is given.
pub fn start_with_peer_port(
    config: Config,
    port: Option<ReservedPort>,
) -> BoxFuture<'static, Result<Running, StartError>> {
    Box::pin(start_node(config, port))
}

async fn start_node(config: Config, reserved: Option<ReservedPort>) -> Result<Running, StartError> {
    let version = env!("CARGO_PKG_VERSION");
    tracing::info!(version, node_id = config.node_id, dir = %config.dir.display(), "node is starting");
    if cfg!(unoptimized) {
        // This is no warning, because nothing is wrong with such a node in development.
        tracing::info!(
            "this build is unoptimized and several times slower; use a release build for production and benchmarks"
        );
    }
    highwater_services::base::descriptors::raise_open_file_limit();
    highwater_services::base::heavy_tasks::limit_decompression();

    // Mistakes in the configuration show before the logs are touched.
    let lock = lock_directories(&config.dir, config.journal_dir.as_deref()).map_err(StartError::Directory)?;
    let clocks = Clocks::default();
    let certificates = Certificates::open(&config, &clocks).map_err(StartError::Tls)?;
    let tokens = TokenCheckers::open(&config.listeners).map_err(StartError::Tokens)?;
    let authorities = endpoints::authorities(&config)?;
    let peer_tls = peer_tls(&config, &certificates);
    let ClientPorts { kafka, http: http_socket, registry: registry_socket } = ports::bind(&config).await?;
    let http_address = ports::local_address(&http_socket);
    let registry_address = registry_socket.as_ref().map_or(http_address, ports::local_address);

    // Peers and probes get answers while the node waits for its cluster, and while it recovers.
    let mut tasks = Tasks::new();
    let budget = Budget::new(config.request_memory_bytes, config.max_idle);
    let (peers, unbound) = open_peer_port(&config, &kafka, reserved, peer_tls, &budget, &mut tasks).await?;
    let (stopping, stopped) = watch::channel(false);
    let started = http::StartedServer::default();
    let http_port = http::Port::new(&config, Arc::clone(&budget), Arc::clone(&started), peers.clone(), stopped.clone());
    let http_certificate = config.tls.as_ref().and_then(|settings| certificates.get(settings));
    if let Some(socket) = registry_socket {
        tasks.push(tokio::spawn(http::serve(socket, http_certificate.clone(), http_port.for_registry())));
    }
    tasks.push(tokio::spawn(http::serve(http_socket, http_certificate, http_port)));

    let workers = Arc::new(Workers::current());
    let options = options::node_options(&config, &kafka, Arc::clone(&workers), &clocks);
    let cluster = open_node(options, clocks, peers.as_ref(), unbound, &budget, &mut tasks).await?;

    let kafka_addresses: Vec<_> = kafka.sockets.iter().filter_map(|socket| socket.local_addr().ok()).collect();
    let bound = [&kafka_addresses[..], &[http_address, registry_address]].concat();
    let server = Arc::new(Server::new(ServerSetup {
        process: ProcessInfo { http_port: http_address.port(), is_unoptimized: cfg!(unoptimized) },
        security: Security::new(&config, certificates, tokens, &budget),
        limits: ResourceLimits::new(&cluster, budget, workers),
        telemetry: Telemetry::new(Metrics::new(served_keys()), events::current().unwrap_or_default()),
        endpoints: endpoints::client(&config, authorities, cluster.node(), &bound),
        mirror_guard: endpoints::mirror_guard(&config, cluster.node(), &bound),
        iam_guard: endpoints::iam_guard(&config, cluster.node(), &bound),
        cluster,
        config,
    }));

    let node_threads = NodeThreads::new(&server, kafka_addresses);
    let threads = start_threads(&node_threads, &server).map_err(StartError::Thread)?;
    let audit_thread = server.security().audit().start(server.config().node_id).map_err(StartError::Thread)?;

    wait_until_ready(server.node()).await?;
    let banner = Banner::new(&server, kafka.advertised, http_address, registry_address);
    copied_directory::skip_ids_if_copied(&server).await;
    create_first_state(&server, &mut tasks).await;
    start_background_tasks(&server, &mut tasks);

    let delegate = Delegate { server: Arc::clone(&server), stopping: stopped.clone() };
    let own_clients = own_clients(delegate.clone(), peers.clone());
    server.cluster().set_own_clients(&own_clients);
    accept_clients(&server, kafka.sockets, &stopped, &mut tasks)?;
    tasks.push(tokio::spawn(highwater_kafka::dead_letters::run(delegate.clone(), peers.clone())));
    if let Some(port) = &peers {
        port.accept_tunnels(delegate);
    }
    started.get_or_init(|| Arc::clone(&server));

    // Scripts connect as soon as they see this line, so all ports have to listen.
    log_ready(&banner, server.node());
    Ok(Running {
        banner,
        server,
        node_threads,
        threads,
        audit_thread,
        stopping,
        tasks,
        _own_clients: own_clients,
        _lock: lock,
    })
}

fn own_clients(delegate: Delegate, peers: Option<PeerPort>) -> Arc<OwnClients> {
    Arc::new(move || {
        let delegate = delegate.clone();
        let peers = peers.clone();
        Box::pin(async move { delegate.client(peers, Delegation::node(), "node").await })
    })
}

/// Returns the TLS settings for connections between nodes, or `None` if nodes do not authenticate each other with
/// certificates.
fn peer_tls(config: &Config, certificates: &Certificates) -> Option<PeerTls> {
    let certificate = config.peer_tls.as_ref().and_then(|settings| certificates.get(settings));
    let clients_have_tls = config.listeners.iter().any(|listener| listener.tls.is_some());
    if config.peer.is_some() && certificate.is_none() && clients_have_tls {
        tracing::warn!(
            "nodes connect to each other without TLS, which is for clients only; keep their port on a private network, or set \
             security.inter.broker.protocol=SSL"
        );
    }
    certificate.map(|certificate| PeerTls { certificate, is_required: !config.security.reports_only })
}

/// Opens the port for connections from other nodes. Returns the port, or `None` if this node can never have peers. Also
/// returns the address if this is a single node that cannot listen there yet.
async fn open_peer_port(
    config: &Config,
    kafka: &KafkaPorts,
    reserved: Option<ReservedPort>,
    tls: Option<PeerTls>,
    budget: &Arc<Budget>,
    tasks: &mut Tasks,
) -> Result<(Option<PeerPort>, Option<String>), StartError> {
    let port = PeerPort::new(config, tls, Arc::clone(budget));
    let socket = match (&config.peer, &config.future_peer) {
        (Some(address), _) => ports::listen_for_peers(config, address, reserved).await?,
        (None, Some((_, address))) => match ports::listen_as_single_node(kafka, address).await {
            Some(socket) => socket,
            None => return Ok((Some(port), Some(address.clone()))),
        },
        (None, None) => return Ok((None, None)),
    };
    tasks.push(port.listen(socket));
    Ok((Some(port), None))
}

/// Forms or joins the cluster if the directory is new, recovers the logs, and connects the node to its peers.
async fn open_node(
    mut options: NodeOptions,
    clocks: Clocks,
    peers: Option<&PeerPort>,
    unbound: Option<String>,
    budget: &Budget,
    tasks: &mut Tasks,
) -> Result<Cluster, StartError> {
    two_replicas::warn(&options.static_config);
    let forming = Formation::open(Arc::new(OsDisk), &options, &mut random)?;
    if let Some(port) = peers
        && let Some(forming) = forming
        && unbound.is_none()
    {
        options.nodes = port.form(forming, &clocks).await?;
    }

    let mut actions = Actions::default();
    let node = Node::open(Arc::new(OsDisk), options, clocks.read(), Box::new(random), &mut actions)?;
    budget.share_with(&node);

    let cluster = Cluster::new(node, clocks);
    match peers {
        Some(port) => tasks.extend(port.connect(cluster.clone(), unbound)),
        None => tasks.push(connect_alone(cluster.clone())),
    }
    actions.run(cluster.notifiers());
    Ok(cluster)
}

fn start_threads(node_threads: &NodeThreads, server: &Server) -> std::io::Result<Vec<std::thread::JoinHandle<()>>> {
    let mut threads = node_threads.start()?;
    threads.push(server.telemetry().events().start(&server.config().dir)?);
    Ok(threads)
}

/// Waits until the node is ready for clients. A single node is usually ready at once. In a cluster, a node waits for a
/// controller. With old data, it may also have to wait until the feature level can be raised.
async fn wait_until_ready(node: &Node) -> Result<(), StartError> {
    let mut last_notice = tokio::time::Instant::now();
    let mut last_obstacle = None;
    while !node.is_ready() {
        let obstacle = node.base_level_obstacle();
        let is_notice_due = last_notice.elapsed() >= WAITING_NOTICE;
        if let Some(reason) = &obstacle
            && (is_notice_due || obstacle != last_obstacle)
        {
            tracing::warn!(reason, "waiting for a higher feature level");
        }
        last_obstacle = obstacle;

        if is_notice_due {
            last_notice = tokio::time::Instant::now();
        }
        if is_notice_due && (last_obstacle.is_none() || node.controller_node().is_none()) {
            tracing::info!(
                "still waiting for the controller, which needs a majority of the nodes: start the nodes that are down. If most \
                 nodes have lost their data directories, see `highwater recover-cluster --help`"
            );
        }
        if let Some(error) = node.start_failure() {
            tokio::time::sleep(REFUSAL_NOTICE).await;
            return Err(error.into());
        }
        tokio::time::sleep(READY_CHECK).await;
    }
    Ok(())
}

/// Creates what the first client must find: the cluster's secret, and the configured users and topics.
async fn create_first_state(server: &Arc<Server>, tasks: &mut Tasks) {
    cluster_secret::create(server).await;
    tasks.push(tokio::spawn(cluster_secret::ensure(Arc::clone(server))));
    tasks.push(tokio::spawn(announce_changes(Arc::clone(server.node()), Arc::clone(server.cluster().notifiers()))));
    tasks.push(tokio::spawn(highwater_services::events::rebalances::log_rebalances(Arc::clone(server.node()))));
    tasks.push(first_users::create(server).await);
    first_topics::create(server).await;
    warnings::log_unenforced(server);
}

fn start_background_tasks(server: &Arc<Server>, tasks: &mut Tasks) {
    let notifiers = Arc::clone(server.cluster().notifiers());
    tasks.push(tokio::spawn(async move { notifiers.fetch_wakeups.run().await }));
    tasks.push(tokio::spawn(server.security().certificates().clone().reload_when_changed()));
    tasks.extend(server.security().tokens().start(server.config().https_proxy.clone()));
    tasks.push(tokio::spawn(Arc::clone(server.data().buckets()).watch()));
    tasks.extend(server.tasks().map(tokio::spawn));
    tasks.push(tokio::spawn(operations::balance_automatically(Arc::clone(server))));
    tasks.push(tokio::spawn(rotations::clean_up(Arc::clone(server))));
    if server.config().security.reports_only {
        tasks.push(tokio::spawn(warn_without_enforcement()));
    }
}

fn accept_clients(
    server: &Arc<Server>,
    sockets: Vec<TcpSocket>,
    stopped: &watch::Receiver<bool>,
    tasks: &mut Tasks,
) -> Result<(), StartError> {
    for (index, socket) in sockets.into_iter().enumerate() {
        let settings = &server.config().listeners[index];
        let socket =
            listener::listen(socket).map_err(|source| ports::listen_error(server.config(), settings, source))?;
        let certificate = settings.tls.as_ref().and_then(|tls| server.security().certificates().get(tls));
        let entrance = Arc::new(Entrance::new(certificate, settings.login.clone()));
        tasks.push(tokio::spawn(listener::accept(socket, index, entrance, Arc::clone(server), stopped.clone())));
    }
    Ok(())
}

fn log_ready(banner: &Banner, node: &Node) {
    let listeners: Vec<_> =
        banner.listeners.iter().map(|listener| format!("{}://{}", listener.name, listener.address)).collect();
    tracing::info!(
        node_id = banner.node_id,
        cluster_id = banner.cluster_id,
        listeners = listeners.join(","),
        http = banner.http,
        topics = node.image().topics().count(),
        partitions = node.partitions().len(),
        "node is ready"
    );
}

/// Logs a warning every hour that security is not enforced, to remind operators who are securing a running cluster of
/// the last step.
async fn warn_without_enforcement() {
    let mut hours = tokio::time::interval(ENFORCEMENT_WARNING);
    loop {
        hours.tick().await;
        tracing::warn!(
            "clients and nodes without TLS, authentication or permission are served because of security.enforce=false; remove it when \
             highwater_would_deny_total stays the same, and no connection lacks TLS or a login"
        );
    }
}
