//! Makes the HTTP client for the endpoints of subscriptions, and the guard for the sources of mirrors.

use std::net::SocketAddr;
use std::sync::Arc;

use highwater_http::{Authorities, HttpClient, SystemNetwork};
use highwater_node::Node;
use highwater_services::config::{Config, MIRROR_ALLOW, MIRROR_IAM_HOSTS, PUSH_ALLOW, StorePasswords, address};
use highwater_services::outgoing::{self, Guard, OwnPorts};

use super::StartError;

/// Returns the CAs that are trusted for the endpoints of push subscriptions. Fails if `push.ca.file` is set and cannot
/// be read.
pub(super) fn authorities(config: &Config) -> Result<Authorities, StartError> {
    let passwords = StorePasswords::default();
    if let Some(source) = &config.push.authorities {
        outgoing::check_authorities(source, &passwords)
            .map_err(|reason| StartError::Tls(format!("push.ca.file: {reason}")))?;
    }
    Ok(outgoing::authorities(config.push.authorities.clone(), passwords))
}

/// Returns the HTTP client for push subscriptions, which refuses forbidden addresses and the cluster's own ports.
/// `bound` has this node's addresses for Kafka clients and for HTTP.
pub(super) fn client(config: &Config, authorities: Authorities, node: &Arc<Node>, bound: &[SocketAddr]) -> HttpClient {
    let guard =
        Guard { setting: PUSH_ALLOW, allowed: config.push.allowed.clone(), own: own_ports(config, node, bound) };
    HttpClient::new(Arc::new(SystemNetwork), Some(Arc::new(guard)), authorities)
}

pub(super) fn mirror_guard(config: &Config, node: &Arc<Node>, bound: &[SocketAddr]) -> Guard {
    Guard { setting: MIRROR_ALLOW, allowed: config.mirror_sources.clone(), own: own_ports(config, node, bound) }
}

pub(super) fn iam_guard(config: &Config, node: &Arc<Node>, bound: &[SocketAddr]) -> Guard {
    Guard { setting: MIRROR_IAM_HOSTS, allowed: config.iam_hosts.clone(), own: own_ports(config, node, bound) }
}

fn own_ports(config: &Config, node: &Arc<Node>, bound: &[SocketAddr]) -> OwnPorts {
    let peer = config.peer.iter().chain(config.future_peer.iter().map(|(_, bind)| bind));
    let bound = bound.iter().copied().chain(peer.filter_map(|bind| bind.parse().ok())).collect();
    let node = Arc::clone(node);
    OwnPorts { bound, advertised: Box::new(move || advertised(&node)) }
}

/// Returns the hosts and ports of all nodes' Kafka listeners and peer listeners. Their HTTP ports are missing, because
/// no node knows those of the others; an HTTP port rejects requests from its own cluster instead.
fn advertised(node: &Node) -> Vec<(String, u16)> {
    let image = node.image();
    let peers = node.node_addresses();

    let mut addresses = Vec::new();
    for listener in image.brokers.values().flat_map(|broker| &broker.listeners) {
        addresses.push((listener.host.clone(), listener.port));
    }
    for peer in peers.values() {
        if let Some((host, Some(port))) = address::split(peer) {
            addresses.push((host, port));
        }
    }
    addresses
}
