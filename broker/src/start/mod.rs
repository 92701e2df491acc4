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
mod running;
mod threads;
mod two_replicas;

use std::sync::{Arc, OnceLock};

use futures_util::future::BoxFuture;
use highwater_kafka::api::cluster::{operations, warnings};
use highwater_kafka::api::served_keys;
use highwater_kafka::peer::tls::PeerTls;
use highwater_kafka::peer::{PeerPort, ServingNode, connect_alone};
use highwater_kafka::server::delegated::{Delegate, Delegation};
use highwater_kafka::server::handshake::Entrance;
use highwater_kafka::server::listener;
use highwater_node::{Formation, Node, NodeOptions};
use highwater_services::base::actions::Actions;
use highwater_services::base::admission::Admission;
use highwater_services::base::broad_requests::BroadRequests;
use highwater_services::base::budget::Budget;
use highwater_services::base::clocks::Clocks;
use highwater_services::base::counters::Metrics;
use highwater_services::base::directory_locks::lock_directories;
use highwater_services::base::heavy_tasks::HeavyTasks;
use highwater_services::base::meters::Meters;
use highwater_services::base::named_locks::NamedLocks;
use highwater_services::base::notifiers::Notifiers;
use highwater_services::base::random;
use highwater_services::base::workers::Workers;
use highwater_services::bucket::Buckets;
use highwater_services::config::{Config, ReservedPort};
use highwater_services::events;
use highwater_services::feature_state::backups::Backups;
use highwater_services::feature_state::deliveries::Deliveries;
use highwater_services::feature_state::mirrors::Mirrors;
use highwater_services::feature_state::schemas::Schemas;
use highwater_services::queue::{QueueServices, Queues};
use highwater_services::read::Reads;
use highwater_services::read::remote::RemoteReads;
use highwater_services::read::sessions::Sessions;
use highwater_services::security::{
    Audit, Authorizer, IdentityProvider, PasswordChecker, Resets, TokenCheckers, announce_changes,
};
use highwater_services::shell::{OwnClients, Shell};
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

/// As [`start`], but listens for peers on the reserved port, if there is one.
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
    let started = http::StartedShell::default();
    let http_port = http::Port::new(&config, Arc::clone(&budget), Arc::clone(&started), peers.clone(), stopped.clone());
    let http_certificate = config.tls.as_ref().and_then(|settings| certificates.get(settings));
    if let Some(socket) = registry_socket {
        tasks.push(tokio::spawn(http::serve(socket, http_certificate.clone(), http_port.for_registry())));
    }
    tasks.push(tokio::spawn(http::serve(http_socket, http_certificate, http_port)));

    let workers = Arc::new(Workers::current());
    let options = options::node_options(&config, &kafka, Arc::clone(&workers), &clocks);
    let ServingNode { node, notifiers, clocks } =
        open_node(options, clocks, peers.as_ref(), unbound, &budget, &mut tasks).await?;

    let metrics = Arc::new(Metrics::new(served_keys()));
    let first_session = i32::try_from(random() & 0x3fff_ffff).expect("30 bits fit");
    let kafka_addresses: Vec<_> = kafka.sockets.iter().filter_map(|socket| socket.local_addr().ok()).collect();
    let bound = [&kafka_addresses[..], &[http_address, registry_address]].concat();
    let buckets = Buckets::new(Arc::clone(&node), config.https_proxy.clone());
    let remote_reads = RemoteReads::new(&node, Arc::clone(&buckets), &budget.pools);
    let reads = Arc::new(Reads::new(Arc::clone(&notifiers), Arc::clone(&metrics), remote_reads, &budget.pools));
    let heavy = Arc::new(HeavyTasks::new(&budget, "batch_threads"));
    let queue_services = QueueServices {
        node: Arc::clone(&node),
        notifiers: Arc::clone(&notifiers),
        clocks: clocks.clone(),
        metrics: Arc::clone(&metrics),
        reads: Arc::clone(&reads),
        heavy: Arc::clone(&heavy),
    };
    let shell = Arc::new(Shell {
        endpoints: endpoints::client(&config, authorities, &node, &bound),
        mirrors: Mirrors::new(
            endpoints::mirror_guard(&config, &node, &bound),
            endpoints::iam_guard(&config, &node, &bound),
        ),
        deliveries: Deliveries::default(),
        backups: Backups::default(),
        own_clients: OnceLock::new(),
        admission: Arc::new(Admission::new(Arc::clone(&node), Arc::clone(&notifiers), workers)),
        reads,
        buckets,
        node,
        notifiers,
        clocks,
        metrics,
        load: Default::default(),
        lag_history: Default::default(),
        memory_breakdown: Default::default(),
        http_port: http_address.port(),
        is_unoptimized: cfg!(unoptimized),
        heavy,
        sessions: Arc::new(Sessions::new(config.fetch_sessions, first_session)),
        queues: Arc::new(Queues::new(queue_services, &budget.pools)),
        schemas: Schemas::new(&budget),
        broad_requests: BroadRequests::new(&budget),
        certificates,
        authorizer: Authorizer::new(config.security.clone()),
        meters: Meters::default(),
        disk_locks: NamedLocks::default(),
        audit: Arc::new(Audit::new(config.audit.clone())),
        events: events::current().unwrap_or_default(),
        resets: Resets::default(),
        passwords: PasswordChecker::new(&budget.pools),
        budget,
        tokens,
        provider: IdentityProvider::new(config.https_proxy.clone()),
        own_logins: Default::default(),
        config,
    });

    let node_threads = NodeThreads::new(&shell, kafka_addresses);
    let threads = start_threads(&node_threads, &shell).map_err(StartError::Thread)?;
    let audit_thread = shell.audit.start(shell.config.node_id).map_err(StartError::Thread)?;

    wait_until_ready(&shell.node).await?;
    let banner = Banner::new(&shell, kafka.advertised, http_address, registry_address);
    copied_directory::skip_ids_if_copied(&shell).await;
    create_first_state(&shell, &mut tasks).await;
    start_background_tasks(&shell, &mut tasks);

    let delegate = Delegate { shell: Arc::clone(&shell), stopping: stopped.clone() };
    let own_clients = own_clients(delegate.clone(), peers.clone());
    shell.own_clients.get_or_init(|| Arc::downgrade(&own_clients));
    accept_clients(&shell, kafka.sockets, &stopped, &mut tasks)?;
    tasks.push(tokio::spawn(highwater_kafka::dead_letters::run(delegate.clone(), peers.clone())));
    if let Some(port) = &peers {
        port.accept_tunnels(delegate);
    }
    started.get_or_init(|| Arc::clone(&shell));

    // Scripts connect as soon as they see this line, so all ports have to listen.
    log_ready(&banner, &shell.node);
    Ok(Running {
        banner,
        shell,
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

/// Returns how nodes know each other, if they do so by certificates.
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

/// Returns the port for other nodes, unless this one can never have any, and the address of a single node that cannot listen there yet.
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
) -> Result<ServingNode, StartError> {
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

    let serving = ServingNode { node, notifiers: Arc::new(Notifiers::default()), clocks };
    match peers {
        Some(port) => tasks.extend(port.connect(serving.clone(), unbound)),
        None => tasks.push(connect_alone(serving.clone())),
    }
    actions.run(&serving.notifiers);
    Ok(serving)
}

fn start_threads(node_threads: &NodeThreads, shell: &Shell) -> std::io::Result<Vec<std::thread::JoinHandle<()>>> {
    let mut threads = node_threads.start()?;
    threads.push(shell.events.start(&shell.config.dir)?);
    Ok(threads)
}

/// A single node is usually ready at once. In a cluster, a node waits for a controller. With old data, it may also have
/// to wait until the feature level can be raised.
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
async fn create_first_state(shell: &Arc<Shell>, tasks: &mut Tasks) {
    cluster_secret::create(shell).await;
    tasks.push(tokio::spawn(cluster_secret::ensure(Arc::clone(shell))));
    tasks.push(tokio::spawn(announce_changes(Arc::clone(&shell.node), Arc::clone(&shell.notifiers))));
    tasks.push(first_users::create(shell).await);
    first_topics::create(shell).await;
    warnings::log_unenforced(shell);
}

fn start_background_tasks(shell: &Arc<Shell>, tasks: &mut Tasks) {
    let notifiers = Arc::clone(&shell.notifiers);
    tasks.push(tokio::spawn(async move { notifiers.fetch_wakeups.run().await }));
    tasks.push(tokio::spawn(shell.certificates.clone().reload_when_changed()));
    tasks.extend(shell.tokens.start(shell.config.https_proxy.clone()));
    tasks.push(tokio::spawn(Arc::clone(&shell.buckets).watch()));
    tasks.extend(highwater_features::tasks(shell).map(tokio::spawn));
    tasks.push(tokio::spawn(highwater_services::prefix_limits::watch(Arc::clone(shell))));
    tasks.push(tokio::spawn(highwater_services::memory_users::log_shortages(Arc::clone(shell))));
    tasks.push(tokio::spawn(operations::balance_automatically(Arc::clone(shell))));
    if shell.config.security.reports_only {
        tasks.push(tokio::spawn(warn_without_enforcement()));
    }
}

fn accept_clients(
    shell: &Arc<Shell>,
    sockets: Vec<TcpSocket>,
    stopped: &watch::Receiver<bool>,
    tasks: &mut Tasks,
) -> Result<(), StartError> {
    for (index, socket) in sockets.into_iter().enumerate() {
        let settings = &shell.config.listeners[index];
        let socket = listener::listen(socket).map_err(|source| ports::listen_error(&shell.config, settings, source))?;
        let certificate = settings.tls.as_ref().and_then(|tls| shell.certificates.get(tls));
        let entrance = Arc::new(Entrance::new(certificate, settings.login.clone()));
        tasks.push(tokio::spawn(listener::accept(socket, index, entrance, Arc::clone(shell), stopped.clone())));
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

/// Reminds operators of a cluster that is changing over to the last step.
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
