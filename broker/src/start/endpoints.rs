//! Makes the HTTP client for the endpoints of subscriptions.

use std::net::SocketAddr;
use std::sync::Arc;

use highwater_node::Node;

use super::StartError;
use crate::config::{Config, address};
use crate::outgoing::{Authorities, Guard, HttpClient, OwnPorts, SystemNetwork};

/// Returns the CAs for endpoints, once it has read those of `push.ca.file`.
pub(super) fn authorities(config: &Config) -> Result<Authorities, StartError> {
    let authorities = Authorities { source: config.push.authorities.clone(), ..Authorities::default() };
    if authorities.source.is_some() {
        let wrong =
            |why: String| StartError::Tls(format!("push.ca.file: {}", why.trim_start_matches("ssl.truststore: ")));
        authorities.read().map_err(wrong)?;
    }
    Ok(authorities)
}

/// `bound` has the addresses of this node for clients and for HTTP.
pub(super) fn client(
    config: &Config,
    authorities: Authorities,
    node: &Arc<Node>,
    mut bound: Vec<SocketAddr>,
) -> HttpClient {
    let peer = config.peer.iter().chain(config.future_peer.iter().map(|(_, bind)| bind));
    bound.extend(peer.filter_map(|bind| bind.parse::<SocketAddr>().ok()));
    let node = Arc::clone(node);
    let own = OwnPorts { bound, advertised: Box::new(move || advertised(&node)) };
    HttpClient::new(Arc::new(SystemNetwork), Some(Guard { allowed: config.push.allowed.clone(), own }), authorities)
}

/// No node knows the HTTP ports of the others. Those reject the requests of their own cluster.
fn advertised(node: &Node) -> Vec<(String, u16)> {
    let (image, peers) = (node.image(), node.node_addresses());
    let listeners = image.brokers.values().flat_map(|broker| &broker.listeners);
    let peers = peers.values().filter_map(|peer| address::split(peer)).filter_map(|(host, port)| Some((host, port?)));
    listeners.map(|listener| (listener.host.clone(), listener.port)).chain(peers).collect()
}
