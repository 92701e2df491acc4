//! Starts and stops a broker. A start locks the data directory, binds all ports, recovers the logs, starts the threads,
//! and accepts clients last.

pub(crate) mod banner;
mod cluster_secret;
mod first_topics;
mod first_users;
mod threads;
mod two_replicas;

use std::net::SocketAddr;
use std::os::unix::fs::MetadataExt;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use highwater_core::config::Settings;
use highwater_core::controller::image::Listener;
use highwater_core::controller::registration::Registration;
use highwater_node::{Fatal, Formation, Node, NodeError, NodeOptions};
use highwater_storage::disk::os::{DirectoryLock, OsDisk};
use highwater_storage::journal::record::Boot;
use highwater_storage::store::Options;
use parking_lot::Mutex;
use tokio::net::{TcpListener, TcpSocket};
use tokio::sync::watch;

use self::banner::{AdvertisedListener, Banner};
use self::threads::NodeThreads;
use crate::api::cluster::operations;
use crate::api::served_keys;
use crate::base::actions::Actions;
use crate::base::broad_requests::BroadRequests;
use crate::base::budget::Budget;
use crate::base::clocks::Clocks;
use crate::base::counters::Metrics;
use crate::base::descriptors::Descriptors;
use crate::base::heavy_tasks::HeavyTasks;
use crate::base::memory::MemoryBudget;
use crate::base::meters::Meters;
use crate::base::notifiers::Notifiers;
use crate::base::{limits, random};
use crate::config::address::joined;
use crate::config::listeners::EXTERNAL;
use crate::config::{Config, KafkaListener};
use crate::events::{self, EventLog};
use crate::http;
use crate::peer::tls::PeerTls;
use crate::peer::{PeerPort, ServingNode, connect_alone};
use crate::read::sessions::Sessions;
use crate::security::{Audit, Authorizer, PasswordChecker, Resets, TokenCheckers, announce_changes};
use crate::server::delegated::Delegate;
use crate::server::handshake::Entrance;
use crate::server::listener::{self, accept};
use crate::shell::Shell;
use crate::tls::certificate::Certificates;

/// Why a broker failed to start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// The data directory cannot be locked.
    #[error("{0}")]
    Directory(std::io::Error),
    /// An address cannot be listened on.
    #[error("cannot listen on {address}: {source}; choose another address with {setting}")]
    Listen {
        /// The flag or setting that gave the address.
        setting: &'static str,
        /// The address.
        address: String,
        /// The cause.
        source: std::io::Error,
    },
    /// Two listeners have the same port.
    #[error("{0} and {1} have the same port: give each listener its own")]
    SamePort(String, String),
    /// The certificate of a listener cannot be used.
    #[error("{0}")]
    Tls(String),
    /// The keys that sign tokens cannot be used.
    #[error("{0}")]
    Tokens(String),
    /// The node failed to open its data.
    #[error(transparent)]
    Node(#[from] NodeError),
    /// Nobody could log in, because the cluster cannot store users yet.
    #[error(
        "tls.dir needs highwater.version 2, because clients log in; start the nodes without tls.dir or with \
         security.enforce=false, run `highwater cluster upgrade finish`, and restart them with tls.dir"
    )]
    Level,
    /// A thread cannot be started.
    #[error("cannot start a thread: {0}")]
    Thread(std::io::Error),
}

/// A running broker.
pub struct Running {
    banner: Banner,
    drivers: NodeThreads,
    audit: Arc<Audit>,
    events: Arc<EventLog>,
    threads: Vec<std::thread::JoinHandle<()>>,
    stopping: watch::Sender<bool>,
    listeners: Vec<tokio::task::JoinHandle<()>>,
    metrics: Arc<Metrics>,
    _lock: DirectoryLock,
}

/// Starts a broker. Clients can connect when this returns. Run it with [`NodeRuntime::run`](events::NodeRuntime::run), or its log
/// lines do not become events.
pub async fn start(config: Config) -> Result<Running, StartError> {
    let version = env!("CARGO_PKG_VERSION");
    tracing::info!(version, node_id = config.node_id, dir = %config.dir.display(), "node is starting");
    let lock = DirectoryLock::take(&config.dir).map_err(StartError::Directory)?;
    let certificates = Certificates::open(&config).map_err(StartError::Tls)?;
    let tokens = TokenCheckers::open(&config.listeners).map_err(StartError::Tokens)?;
    let peer_tls = config.peer_tls.as_ref().and_then(|settings| certificates.get(settings));
    let peer_tls = peer_tls.map(|certificate| PeerTls { certificate, is_required: !config.security.reports_only });
    if config.peer.is_some() && peer_tls.is_none() && config.listeners.iter().any(|listener| listener.tls.is_some()) {
        tracing::warn!(
            "nodes connect to each other without TLS, which is for clients only; keep their port on a private network, or set \
             security.inter.broker.protocol=SSL"
        );
    }
    let of_directory = config.tls.as_ref().and_then(|settings| certificates.get(settings));
    let (kafka, advertised) = bind_listeners(&config).await?;
    let http_listener = listen(&config.http, "--http (node.http)").await?;
    let http_address = local_address(&http_listener);
    check_ports(&config, &kafka, http_address)?;
    let budget = Budget::new(config.request_memory_bytes, config.max_idle);
    let has_peers = config.peer.is_some() || config.future_peer.is_some();
    let peers = has_peers.then(|| PeerPort::new(config.node_id, peer_tls, Arc::clone(&budget)));
    let mut listeners = Vec::new();
    if let (Some(port), Some(address)) = (&peers, &config.peer) {
        listeners.push(port.listen(listen(address, peer_setting(&config, address)).await?));
    }
    let (stopping, stopped) = watch::channel(false);
    let started = http::StartedShell::default();
    let http_port = http::Port::new(&config, Arc::clone(&budget), Arc::clone(&started), peers.clone(), stopped.clone());
    listeners.push(tokio::spawn(http::serve(http_listener, of_directory, http_port)));
    let mut options = node_options(&config, settings_in_use(&config, &kafka, &advertised), &advertised);
    crate::start::two_replicas::warn(&options.static_config);
    let clocks = Clocks::new();
    let forming = Formation::open(Arc::new(OsDisk), &options, &mut random)?;
    if let (Some(port), Some(forming)) = (&peers, forming) {
        options.nodes = port.form(forming, clocks).await?;
    }
    let mut actions = Actions::default();
    let node = Node::open(Arc::new(OsDisk), options, clocks.read(), Box::new(random), &mut actions)?;
    budget.share_with(&node);
    let notifiers = Arc::new(Notifiers::default());
    let served = ServingNode { node: Arc::clone(&node), notifiers: Arc::clone(&notifiers), clocks };
    match &peers {
        Some(port) => listeners.extend(port.connect(served, config.future_peer.clone().map(|(_, bind)| bind))),
        None => listeners.push(connect_alone(served)),
    }
    actions.run(&notifiers);
    let metrics = Arc::new(Metrics::new(served_keys()));
    let drivers = NodeThreads {
        node: Arc::clone(&node),
        notifiers: Arc::clone(&notifiers),
        clocks,
        metrics: Arc::clone(&metrics),
        stopping: Arc::new(AtomicBool::new(false)),
        retention_check: config.retention_check,
        linger: config.linger,
    };
    let mut threads = drivers.start().map_err(StartError::Thread)?;
    let audit = Arc::new(Audit::new(config.audit.clone()));
    threads.push(audit.start(config.node_id).map_err(StartError::Thread)?);
    let events = events::current().unwrap_or_default();
    threads.push(events.start(&config.dir).map_err(StartError::Thread)?);
    // A single node is ready at once. In a cluster, a node waits for a controller.
    while !node.is_ready() {
        if let Some(error) = node.start_failure() {
            tokio::time::sleep(limits::REFUSAL_NOTICE).await;
            return Err(error.into());
        }
        tokio::time::sleep(limits::READY_CHECK).await;
    }
    if config.security.has_acls && !config.security.reports_only && node.image().lacks_security() {
        if config.tls.is_some() {
            return Err(StartError::Level);
        }
        tracing::warn!(
            "authorizer.class.name has no effect yet, and all clients may do everything; ACLs decide once all nodes have this \
             release and `highwater cluster upgrade finish` was run"
        );
    }
    let nodes = node.node_addresses();
    let banner = Banner {
        kafka: joined(&advertised[0].host, advertised[0].port),
        listeners: advertised
            .into_iter()
            .map(|one| AdvertisedListener { address: joined(&one.host, one.port), name: one.name })
            .collect(),
        nodes: nodes
            .iter()
            .filter(|_| nodes.len() > 1)
            .map(|(node_id, address)| format!("{node_id}={address}"))
            .collect(),
        has_peer_tls: config.peer_tls.is_some() && !config.security.reports_only,
        http: http_address.to_string(),
        has_http_tls: config.tls.is_some(),
        node_id: config.node_id,
        cluster_id: node.image().cluster_id.to_string(),
        dir: config.dir.display().to_string(),
    };
    let first_session = i32::try_from(random() & 0x3fff_ffff).unwrap_or(1);
    let shell = Arc::new(Shell {
        node,
        notifiers,
        clocks,
        metrics: Arc::clone(&metrics),
        budget,
        cold_memory: MemoryBudget::new(limits::COLD_BYTES),
        read_aheads: Default::default(),
        heavy: HeavyTasks::new(),
        sessions: Mutex::new(Sessions::new(config.fetch_sessions, first_session)),
        broad_requests: BroadRequests::new(),
        certificates: certificates.clone(),
        authorizer: Authorizer::new(config.security.clone()),
        meters: Meters::new(),
        audit: Arc::clone(&audit),
        events: Arc::clone(&events),
        resets: Resets::default(),
        passwords: PasswordChecker::new(),
        tokens,
        config,
    });
    cluster_secret::create(&shell).await;
    listeners.push(tokio::spawn(cluster_secret::ensure(Arc::clone(&shell))));
    listeners.push(tokio::spawn(announce_changes(Arc::clone(&shell.node), Arc::clone(&shell.notifiers))));
    listeners.push(first_users::create(&shell).await);
    first_topics::create(&shell).await;
    crate::api::cluster::warnings::log_unenforced(&shell);
    let notifiers = Arc::clone(&shell.notifiers);
    listeners.push(tokio::spawn(async move { notifiers.fetch_wakeups.run().await }));
    listeners.push(tokio::spawn(certificates.clone().reload_when_changed()));
    listeners.extend(shell.tokens.start());
    listeners.push(tokio::spawn(operations::balance_automatically(Arc::clone(&shell))));
    if shell.config.security.reports_only {
        listeners.push(tokio::spawn(warn_without_enforcement()));
    }
    for (index, socket) in kafka.into_iter().enumerate() {
        let unheard = |source| listen_error(&shell.config, &shell.config.listeners[index], source);
        let socket = listener::listen(socket).map_err(unheard)?;
        let KafkaListener { tls, login, .. } = &shell.config.listeners[index];
        let certificate = tls.as_ref().and_then(|settings| certificates.get(settings));
        let entrance = Arc::new(Entrance::new(certificate, login.clone()));
        listeners.push(tokio::spawn(accept(socket, index, entrance, Arc::clone(&shell), stopped.clone())));
    }
    if let Some(port) = &peers {
        port.accept_tunnels(Delegate { shell: Arc::clone(&shell), stopping: stopped });
    }
    let (topics, partitions) = (shell.node.image().topics().count(), shell.node.partitions().len());
    started.get_or_init(|| shell);
    // Scripts connect as soon as they see this line, so all ports have to listen.
    tracing::info!(
        node_id = banner.node_id,
        cluster_id = banner.cluster_id,
        listeners =
            banner.listeners.iter().map(|one| format!("{}://{}", one.name, one.address)).collect::<Vec<_>>().join(","),
        http = banner.http,
        topics,
        partitions,
        "node is ready"
    );
    Ok(Running { banner, drivers, audit, events, threads, stopping, listeners, metrics, _lock: lock })
}

impl Running {
    /// Returns the node's addresses and identity.
    pub fn banner(&self) -> &Banner {
        &self.banner
    }

    /// Completes when the cluster has removed this node. It has to stop then, because it would give clients stale answers.
    pub async fn removed(&self) {
        while !self.drivers.node.is_removed() {
            tokio::time::sleep(limits::REMOVAL_CHECK).await;
        }
        tracing::info!(
            node_id = self.banner.node_id,
            "the cluster has removed this node; its data directory is no longer needed"
        );
    }

    /// Transfers leadership, stops accepting requests, finishes pending ones, and makes everything durable.
    pub async fn stop(self) -> Result<(), Fatal> {
        let node_id = self.banner.node_id;
        tracing::info!(node_id, "node is stopping");
        self.transfer_leadership().await;
        self.stopping.send_replace(true);
        let deadline = tokio::time::Instant::now() + limits::STOP_GRACE;
        while self.metrics.connections.load(std::sync::atomic::Ordering::Relaxed) > 0
            && tokio::time::Instant::now() < deadline
        {
            tokio::time::sleep(std::time::Duration::from_millis(2)).await;
        }
        for listener in &self.listeners {
            listener.abort();
        }
        self.drivers.stop();
        self.audit.stop();
        self.events.stop();
        for thread in self.threads {
            if thread.join().is_err() {
                tracing::error!("a thread panicked while the node was stopping");
            }
        }
        let mut actions = Actions::default();
        self.drivers.node.stop(&mut actions).inspect_err(|_| self.events.write_last())?;
        actions.run(&self.drivers.notifiers);
        tracing::info!(node_id, "node stopped");
        self.events.write_last();
        Ok(())
    }

    /// Transfers leadership to other nodes, as far as they accept it. Then keeps running for a moment, to redirect
    /// clients to the new leaders.
    async fn transfer_leadership(&self) {
        let deadline = tokio::time::Instant::now() + limits::STOP_GRACE;
        let mut actions = Actions::default();
        let mut has_led = false;
        while self.drivers.node.transfer_all_leaderships(&mut actions) && tokio::time::Instant::now() < deadline {
            has_led = true;
            actions.run(&self.drivers.notifiers);
            tokio::time::sleep(limits::READY_CHECK).await;
        }
        actions.run(&self.drivers.notifiers);
        if has_led {
            tokio::time::sleep(limits::REDIRECT_TIME).await;
        }
    }
}

/// Binds the sockets for clients. Returns them with the addresses to advertise. They do not listen before the node is
/// ready: a client whose connection is refused tries another node at once, while a connected one would wait.
async fn bind_listeners(config: &Config) -> Result<(Vec<TcpSocket>, Vec<Listener>), StartError> {
    let listeners = &config.listeners;
    let mut sockets = Vec::with_capacity(listeners.len());
    let mut advertised = Vec::with_capacity(listeners.len());
    for one in listeners {
        let taken = bind_first_free(&one.bind).await;
        let (socket, port) = taken.map_err(|source| listen_error(config, one, source))?;
        advertised.push(Listener { name: one.name.clone(), host: one.host.clone(), port: one.port.unwrap_or(port) });
        sockets.push(socket);
    }
    Ok((sockets, advertised))
}

/// Checks that no two listeners share a port. The operating system reports that only once both of them listen.
fn check_ports(config: &Config, kafka: &[TcpSocket], http: SocketAddr) -> Result<(), StartError> {
    let kafka = config.listeners.iter().zip(kafka);
    let bound = kafka.filter_map(|(listener, socket)| {
        let address = socket.local_addr().ok()?;
        Some((format!("{}://{address}", listener.name), address))
    });
    let mut taken = vec![(format!("http://{http}"), http)];
    for (name, address) in bound {
        let overlaps = |other: &SocketAddr| {
            let any = address.ip().is_unspecified() || other.ip().is_unspecified();
            address.port() == other.port() && (any || address.ip() == other.ip())
        };
        if let Some((other, _)) = taken.iter().find(|(_, other)| overlaps(other)) {
            return Err(StartError::SamePort(other.clone(), name));
        }
        taken.push((name, address));
    }
    Ok(())
}

/// Binds the first free address of a host name. Returns the socket and its port.
async fn bind_first_free(name: &str) -> std::io::Result<(TcpSocket, u16)> {
    let mut taken = Err(std::io::Error::other("the host name has no address"));
    for address in tokio::net::lookup_host(name).await? {
        taken = bind_socket(address);
        if taken.is_ok() {
            break;
        }
    }
    taken
}

fn bind_socket(address: SocketAddr) -> std::io::Result<(TcpSocket, u16)> {
    let socket = if address.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    // Connections of the previous process may still be closing.
    socket.set_reuseaddr(true)?;
    socket.bind(address)?;
    let port = socket.local_addr()?.port();
    Ok((socket, port))
}

async fn listen(address: &str, setting: &'static str) -> Result<TcpListener, StartError> {
    TcpListener::bind(address).await.map_err(|source| StartError::Listen {
        setting,
        address: address.to_owned(),
        source,
    })
}

fn listen_error(config: &Config, listener: &KafkaListener, source: std::io::Error) -> StartError {
    let setting = match listener.name.as_str() {
        _ if is_in_listeners(config, &listener.bind) => "the setting listeners",
        EXTERNAL => "--external (node.external)",
        _ => "--kafka (node.kafka)",
    };
    StartError::Listen { setting, address: listener.bind.clone(), source }
}

/// Returns the setting that gave the address to listen on for other nodes.
fn peer_setting(config: &Config, bind: &str) -> &'static str {
    let own = config.nodes.iter().find(|node| node.node_id == config.node_id);
    if is_in_listeners(config, bind) {
        "the setting listeners"
    } else if own.is_some_and(|own| own.bind() == bind) {
        "this node's entry in --nodes (cluster.nodes), on all nodes"
    } else {
        "--peer (node.peer)"
    }
}

/// Whether Kafka's `listeners` has an address. Its entries may lack the host.
fn is_in_listeners(config: &Config, bind: &str) -> bool {
    let entries = config.kafka_settings.get("listeners").into_iter().flat_map(|all| all.split(','));
    let mut addresses = entries.filter_map(|entry| Some(entry.trim().split_once("://")?.1));
    addresses.any(|address| address == bind || address.starts_with(':') && bind.ends_with(address))
}

fn local_address(listener: &TcpListener) -> SocketAddr {
    listener.local_addr().expect("a listener that is bound has an address")
}

/// Reminds operators of a cluster that is changing over to the last step.
async fn warn_without_enforcement() {
    let mut hours = tokio::time::interval(limits::ENFORCEMENT_WARNING);
    loop {
        hours.tick().await;
        tracing::warn!(
            "clients and nodes without TLS, a login or a right are served because of security.enforce=false; remove it when \
             highwater_would_deny_total stays the same, and no connection lacks TLS or a login"
        );
    }
}

/// Returns Kafka's settings, with the id, directory and addresses that this node really uses.
fn settings_in_use(config: &Config, sockets: &[TcpSocket], advertised: &[Listener]) -> Settings {
    let bound = |(listener, socket): (&KafkaListener, &TcpSocket)| {
        socket.local_addr().map_or_else(|_| listener.bind.clone(), |address| format!("{}://{address}", listener.name))
    };
    let bound: Vec<String> = config.listeners.iter().zip(sockets).map(bound).collect();
    let advertised = advertised.iter().map(|one| format!("{}://{}", one.name, joined(&one.host, one.port)));
    let (id, dir) = (config.node_id.to_string(), config.dir.display().to_string());
    let own = [
        ("advertised.listeners", advertised.collect::<Vec<_>>().join(",")),
        ("broker.id", id.clone()),
        ("listeners", bound.join(",")),
        ("log.dir", dir.clone()),
        ("log.dirs", dir),
        ("node.id", id),
    ];
    let mut settings = config.kafka_settings.clone();
    settings.extend(own.map(|(name, value)| (name.to_owned(), value)));
    settings
}

fn node_options(config: &Config, settings: Settings, advertised: &[Listener]) -> NodeOptions {
    let alone = config.future_peer.as_ref().map(|(node, _)| node);
    NodeOptions {
        node_id: config.node_id,
        nodes: config.nodes.iter().chain(alone).map(|node| (node.node_id, node.address())).collect(),
        data_dir: config.dir.clone(),
        storage: Options {
            journal_file_bytes: config.journal_file_bytes,
            unsynced_limit_bytes: config.unsynced_max_bytes,
            free_space_floor_bytes: config.free_space_floor_bytes,
            open_files: Descriptors::of_process().segment_files(0),
            index_bytes: limits::INDEX_BYTES,
            ..Options::default()
        },
        boot: current_boot(&config.dir),
        scrub_bytes_per_second: config.scrub_bytes_per_second,
        static_config: Arc::new(settings),
        registration: Registration {
            rack: config.rack.clone(),
            listeners: advertised.to_vec(),
            ..Registration::default()
        },
    }
}

/// Returns the current boot of the operating system, and the device of the data directory.
fn current_boot(dir: &std::path::Path) -> Option<Boot> {
    let id = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    let id = uuid::Uuid::parse_str(id.trim()).ok()?.into_bytes();
    let device = std::fs::metadata(dir).ok()?.dev();
    Some(Boot { id, device })
}
