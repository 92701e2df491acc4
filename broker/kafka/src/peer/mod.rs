//! Communication with other nodes. One port accepts all of it.
//!
//! Each node opens two connections to every other node, one for entries and one for all other Raft messages, and only
//! writes to them. Requests with an answer use gRPC.

mod connections;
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
use std::time::Duration;

use highwater_node::{Formation, Node, NodeError};
use highwater_services::base::budget::Budget;
use highwater_services::base::clocks::Clocks;
use highwater_services::base::notifiers::Notifiers;
use highwater_services::base::platform;
use highwater_services::config::PeerAddress;
use parking_lot::RwLock;
use rustix::net::sockopt;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tokio::time::Instant;

use self::connections::Connections;
use self::rpc::PeerClients;
use self::tls::PeerTls;

/// How often a node without a cluster asks its peers.
const FORMATION_INTERVAL: Duration = Duration::from_millis(50);
/// How often it logs what it is waiting for.
const FORMATION_LOG_INTERVAL: Duration = Duration::from_secs(10);

/// A connection is closed when the other side has acknowledged nothing for this long. Otherwise, after a network
/// failure, the kernel would wait about as long as the failure lasted before it retransmits.
const PEER_TIMEOUT: Duration = Duration::from_secs(5);

/// Disables delays, and detects dead connections.
fn set_socket_options(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    platform::limit_retransmission(stream, PEER_TIMEOUT)?;
    sockopt::set_tcp_keepidle(stream, PEER_TIMEOUT)?;
    sockopt::set_tcp_keepintvl(stream, PEER_TIMEOUT)?;
    Ok(sockopt::set_socket_keepalive(stream, true)?)
}

/// What answers on the port for peers.
pub(crate) enum PortState {
    /// A node that has not joined a cluster yet.
    Forming(Box<Formation>),
    /// A running node.
    Node(ServingNode),
}

/// A running node, and what is needed to run its actions.
#[derive(Clone)]
pub struct ServingNode {
    pub node: Arc<Node>,
    pub notifiers: Arc<Notifiers>,
    pub clocks: Clocks,
}

/// State that all connections between nodes share.
#[derive(Clone)]
pub struct PeerPort {
    state: Arc<RwLock<Option<PortState>>>,
    own: i32,
    peers: Arc<PeerClients>,
    tls: Option<PeerTls>,
    budget: Arc<Budget>,
    /// Serves tunnels, once the node is ready.
    delegate: Arc<std::sync::OnceLock<crate::server::delegated::Delegate>>,
}

/// Carries requests of a node without peers, which it answers itself.
pub fn connect_alone(served: ServingNode) -> JoinHandle<()> {
    tokio::spawn(rpc::send_calls(Arc::new(PeerClients::new(None)), None, served))
}

impl PeerPort {
    pub fn new(own: i32, tls: Option<PeerTls>, budget: Arc<Budget>) -> Self {
        Self {
            state: Arc::default(),
            own,
            peers: Arc::new(PeerClients::new(tls.clone())),
            tls,
            budget,
            delegate: Arc::default(),
        }
    }

    /// Accepts connections of other nodes. They are answered once this node has state to share.
    pub fn listen(&self, socket: TcpListener) -> JoinHandle<()> {
        tokio::spawn(incoming::listen(socket, self.clone()))
    }

    /// Sets the nodes that requests go to, and whose certificates count.
    fn set_nodes(&self, listed: &BTreeMap<i32, String>) -> Vec<PeerAddress> {
        let mut nodes = Vec::new();
        for (&node_id, address) in listed {
            if let Some((host, Some(port))) = highwater_services::config::address::split(address) {
                nodes.push(PeerAddress { node_id, host, port });
            }
        }

        self.peers.set_nodes(&nodes);
        if let Some(tls) = &self.tls {
            tls.certificate.set_nodes(&nodes);
        }
        nodes
    }

    /// Waits until the nodes have formed a cluster, or this one has joined theirs. Returns the nodes that it knows then.
    pub async fn form(&self, formation: Formation, clocks: &Clocks) -> Result<BTreeMap<i32, String>, NodeError> {
        let others: Vec<i32> = formation.others().collect();
        let mut nodes = formation.node_addresses().clone();
        *self.state.write() = Some(PortState::Forming(Box::new(formation)));
        tracing::info!(?others, "waiting for the other nodes to form a cluster");
        let mut last_logged = Instant::now();
        loop {
            let mut silent = Vec::new();
            self.set_nodes(&nodes);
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
                        "still waiting for these nodes: they do not answer, or their cluster has no controller{advice}"
                    );
                }
            }
            tokio::time::sleep(FORMATION_INTERVAL).await;
        }
    }

    /// Connects a running node with its peers. A single node listens at `unbound` once it has one.
    pub fn connect(&self, served: ServingNode, unbound: Option<String>) -> [JoinHandle<()>; 2] {
        self.peers.set_cluster(served.node.identity().cluster_id);
        let mut connections = Connections::new(self.clone(), unbound);
        connections.update(&served);
        *self.state.write() = Some(PortState::Node(served.clone()));
        let calls = rpc::send_calls(Arc::clone(&self.peers), Some(connections), served);
        [tokio::spawn(Arc::clone(&self.peers).renew()), tokio::spawn(calls)]
    }

    fn serving_node(&self) -> Option<ServingNode> {
        match self.state.read().as_ref() {
            Some(PortState::Node(served)) => Some(served.clone()),
            _ => None,
        }
    }
}
