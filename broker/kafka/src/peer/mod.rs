//! Communication with other nodes. One port accepts all of it.
//!
//! Each node opens two connections to every other node, one for entries and one for all other Raft messages, and only
//! writes to them. Requests with an answer use gRPC.

mod connections;
mod copies;
mod dialer;
mod hello;
mod incoming;
pub mod limits;
mod outgoing;
mod resolver;
mod rpc;
mod strangers;
pub mod tls;
mod tunnel;

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use highwater_node::{Caller, Formation, NodeError};
use highwater_services::base::budget::Budget;
use highwater_services::base::clocks::Clocks;
use highwater_services::base::platform;
use highwater_services::cluster::Cluster;
use highwater_services::config::{Config, PeerAddress};
use parking_lot::{Mutex, RwLock};
use rustix::net::sockopt;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use self::connections::Connections;
use self::rpc::PeerClients;
use self::tls::PeerTls;

/// How often a node that has not joined a cluster yet polls its peers.
const FORMATION_INTERVAL: Duration = Duration::from_millis(50);
/// How often a node without a cluster logs what it is waiting for.
const FORMATION_LOG_INTERVAL: Duration = Duration::from_secs(10);

/// A connection is closed when the other side has acknowledged nothing for this long. Otherwise, after a network
/// failure, the kernel would wait about as long as the failure lasted before it retransmits.
const PEER_TIMEOUT: Duration = Duration::from_secs(5);

/// Sets `TCP_NODELAY` on a peer connection, and enables keepalive and a retransmission timeout to detect a dead peer.
fn set_socket_options(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    platform::limit_retransmission(stream, PEER_TIMEOUT)?;
    sockopt::set_tcp_keepidle(stream, PEER_TIMEOUT)?;
    sockopt::set_tcp_keepintvl(stream, PEER_TIMEOUT)?;
    Ok(sockopt::set_socket_keepalive(stream, true)?)
}

/// Splits the addresses in a list of nodes into host and port.
fn peer_addresses(listed: &BTreeMap<i32, String>) -> Vec<PeerAddress> {
    let mut nodes = Vec::new();
    for (&node_id, address) in listed {
        if let Some((host, Some(port))) = highwater_services::config::address::split(address) {
            nodes.push(PeerAddress { node_id, host, port });
        }
    }
    nodes
}

/// The state of this node, which decides how the peer port answers.
pub(crate) enum PortState {
    /// A node that has not joined a cluster yet.
    Forming(Box<Formation>),
    /// A running node.
    Node(Cluster),
}

/// State that all connections between nodes share.
#[derive(Clone)]
pub struct PeerPort {
    state: Arc<RwLock<Option<PortState>>>,
    own: i32,
    peers: Arc<PeerClients>,
    /// Whether this process has known another node.
    has_had_peers: Arc<AtomicBool>,
    /// When this node last logged that a peer connected whose cluster it cannot join.
    caller_logged_at: Arc<Mutex<Option<Instant>>>,
    tls: Option<PeerTls>,
    /// Whether clients have to authenticate.
    requires_logins: bool,
    budget: Arc<Budget>,
    /// Serves connections that other nodes open on behalf of HTTP callers. Set once the node is ready.
    delegate: Arc<std::sync::OnceLock<crate::server::delegated::Delegate>>,
}

/// Runs the inter-node requests of a single-node cluster, which the node answers itself.
pub fn connect_alone(cluster: Cluster) -> JoinHandle<()> {
    tokio::spawn(rpc::send_calls(Arc::new(PeerClients::new(None)), None, cluster))
}

impl PeerPort {
    pub fn new(config: &Config, tls: Option<PeerTls>, budget: Arc<Budget>) -> Self {
        Self {
            state: Arc::default(),
            own: config.node_id,
            peers: Arc::new(PeerClients::new(tls.clone())),
            has_had_peers: Arc::new(AtomicBool::new(config.peer.is_some())),
            caller_logged_at: Arc::default(),
            tls,
            requires_logins: config.identifies_clients(),
            budget,
            delegate: Arc::default(),
        }
    }

    /// Starts the task that accepts connections from other nodes. They get answers once this node has started to form a
    /// cluster, or is running.
    pub fn listen(&self, socket: TcpListener) -> JoinHandle<()> {
        tokio::spawn(incoming::listen(socket, self.clone()))
    }

    /// Sets the cluster's nodes: the targets of requests, and the peers whose certificates are accepted.
    fn set_nodes(&self, listed: &BTreeMap<i32, String>) -> Vec<PeerAddress> {
        let nodes = peer_addresses(listed);
        self.has_had_peers.store(true, Ordering::Release);
        self.peers.set_nodes(&nodes);
        if let Some(tls) = &self.tls {
            tls.certificate.set_nodes(&nodes);
        }
        nodes
    }

    fn has_had_peers(&self) -> bool {
        self.has_had_peers.load(Ordering::Acquire)
    }

    /// Returns whether a node of another cluster is trusted enough to make this node stop. It is if it has a
    /// certificate, or if clients need no authentication, in which case anybody could do worse anyway.
    fn trusts(&self, has_certificate: bool) -> bool {
        has_certificate || !self.requires_logins
    }

    /// Handles a node that has connected, and may belong to another cluster.
    fn receive_caller(&self, caller: Caller) {
        if let Some(cluster) = self.serving_node() {
            cluster.node().receive_caller(&caller, cluster.clocks().read().now);
            return;
        }

        let mut state = self.state.write();
        let Some(PortState::Forming(formation)) = state.as_mut() else { return };
        let Caller { node_id, cluster_id, .. } = caller;
        formation.receive_caller(caller);
        if !formation.is_held_up_by(node_id) {
            return;
        }

        let mut logged_at = self.caller_logged_at.lock();
        if logged_at.is_none_or(|at| at.elapsed() >= FORMATION_LOG_INTERVAL) {
            *logged_at = Some(Instant::now());
            tracing::warn!(
                node_id,
                %cluster_id,
                "this node forms no cluster, because a node of an existing one connects to it. To join that cluster, add that node to --nodes; otherwise stop that node, and restart this one"
            );
        }
    }

    /// Waits until this node has formed a cluster with the others, has joined their cluster, or has decided to form one
    /// alone. Returns the addresses of the nodes known at that point, by node id.
    pub async fn form(&self, mut formation: Formation, clocks: &Clocks) -> Result<BTreeMap<i32, String>, NodeError> {
        let others: Vec<i32> = formation.others().collect();
        let mut nodes = formation.node_addresses().clone();
        formation.wait_for_callers();
        *self.state.write() = Some(PortState::Forming(Box::new(formation)));
        if others.is_empty() {
            tracing::info!("waiting a moment for nodes of an existing cluster to connect");
        } else {
            tracing::info!(?others, "waiting for the other nodes to form a cluster");
        }

        let mut last_logged = Instant::now();
        loop {
            if let Some(PortState::Forming(formation)) = self.state.write().as_mut() {
                formation.tick(clocks.read().now);
                nodes.clone_from(formation.node_addresses());
                if formation.is_alone() {
                    return Ok(nodes);
                }
            }
            if nodes.len() > 1 {
                self.set_nodes(&nodes);
            }

            let mut silent = Vec::new();
            for other in nodes.clone().keys().filter(|other| **other != self.own) {
                let question = match self.state.read().as_ref() {
                    Some(PortState::Forming(formation)) => formation.request(),
                    _ => return Ok(nodes),
                };
                let answer = match self.peers.call(*other, question).await {
                    Ok(answer) => answer,
                    Err(why) => {
                        silent.push(format!("node {other}: {why}"));
                        continue;
                    }
                };
                let mut here = self.state.write();
                let Some(PortState::Forming(formation)) = here.as_mut() else { return Ok(nodes) };
                let has_joined =
                    formation.receive_response(answer, clocks.read().now, &mut highwater_services::base::random)?;
                nodes.clone_from(formation.node_addresses());
                if let Some(cluster_id) = formation.joining_cluster_id() {
                    // Another listed node may belong to another cluster, which must not admit this one.
                    self.peers.set_cluster(cluster_id);
                }
                if has_joined {
                    return Ok(nodes);
                }
            }
            if last_logged.elapsed() >= FORMATION_LOG_INTERVAL {
                last_logged = Instant::now();
                if !silent.is_empty() {
                    let advice = if self.tls.is_some() { "" } else { "; if they use TLS, this node must, too" };
                    tracing::info!(
                        ?silent,
                        "still waiting for these nodes: they do not answer, their cluster has no controller, or it needs `highwater cluster add` for this node{advice}. If they no longer belong to a cluster of this node, stop them, and restart this node"
                    );
                }
            }
            tokio::time::sleep(FORMATION_INTERVAL).await;
        }
    }

    /// Connects a running node to its peers. A single node that is not listening yet binds the address `unbound` once
    /// it has a peer.
    pub fn connect(&self, cluster: Cluster, unbound: Option<String>) -> [JoinHandle<()>; 2] {
        self.peers.set_cluster(cluster.node().identity().cluster_id);
        self.peers.set_sender(self.own, cluster.node().incarnation());
        let mut connections = Connections::new(self.clone(), unbound);
        connections.update(&cluster);
        *self.state.write() = Some(PortState::Node(cluster.clone()));
        let calls = rpc::send_calls(Arc::clone(&self.peers), Some(connections), cluster);
        [tokio::spawn(Arc::clone(&self.peers).renew()), tokio::spawn(calls)]
    }

    fn serving_node(&self) -> Option<Cluster> {
        match self.state.read().as_ref() {
            Some(PortState::Node(cluster)) => Some(cluster.clone()),
            _ => None,
        }
    }
}
