//! Keeps connections to the nodes that the node lists, as that list changes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use highwater_node::NodeAddresses;
use highwater_services::cluster::Cluster;
use highwater_services::config::PeerAddress;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use super::{PeerPort, incoming, outgoing};

/// Pause between attempts to open the port for other nodes.
const BIND_INTERVAL: Duration = Duration::from_secs(5);

/// The tasks that maintain connections. They end when this is dropped.
pub(super) struct Connections {
    port: PeerPort,
    /// The list of nodes that the connections were last updated for.
    listed: NodeAddresses,
    tasks: BTreeMap<i32, (PeerAddress, JoinSet<()>)>,
    /// The peer address of a single node that could not listen on it at startup. The node binds it once it has a peer.
    unbound: Option<String>,
    listening: JoinSet<()>,
}

impl Connections {
    pub(super) fn new(port: PeerPort, unbound: Option<String>) -> Self {
        Self { port, listed: NodeAddresses::default(), tasks: BTreeMap::new(), unbound, listening: JoinSet::new() }
    }

    /// Connects to new nodes, and disconnects from those that are gone or have another address.
    pub(super) fn update(&mut self, cluster: &Cluster) {
        let listed = cluster.node().node_addresses();
        if NodeAddresses::ptr_eq(&listed, &self.listed) || listed.len() < 2 && !self.port.has_had_peers() {
            return;
        }
        self.listed = listed;
        let nodes = self.port.set_nodes(&self.listed);
        for (node_id, _) in self.tasks.extract_if(.., |_, (to, _)| !nodes.contains(to)) {
            cluster.notifiers().links.close(node_id);
        }
        for to in nodes.iter().filter(|to| to.node_id != self.port.own) {
            let Some(queue) = cluster.node().peer_queue(to.node_id) else { continue };
            let Some(dialer) = self.port.peers.dialer(to.node_id) else { continue };
            if self.tasks.contains_key(&to.node_id) && cluster.notifiers().links.uses(to.node_id, &queue) {
                continue;
            }
            cluster.notifiers().links.close(to.node_id);
            let mut tasks = JoinSet::new();
            for lane in queue.lanes() {
                let link = cluster.notifiers().links.open(to.node_id, lane, queue.clone());
                tasks.spawn(outgoing::maintain_connection(
                    link,
                    Arc::clone(&dialer),
                    self.port.clone(),
                    cluster.clone(),
                ));
            }
            self.tasks.insert(to.node_id, (to.clone(), tasks));
        }
        if let Some(address) = self.unbound.take() {
            self.listening.spawn(listen(address, self.port.clone()));
        }
    }
}

async fn listen(address: String, port: PeerPort) {
    loop {
        match TcpListener::bind(&address).await {
            Ok(socket) => {
                tracing::info!(address, "listening for other nodes");
                return incoming::listen(socket, port).await;
            }
            Err(error) => tracing::error!(address, %error, "cannot listen for other nodes; retrying"),
        }
        tokio::time::sleep(BIND_INTERVAL).await;
    }
}
