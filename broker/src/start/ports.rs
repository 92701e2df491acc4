//! Binds the ports of a node, and names the setting behind each address that cannot be used.

use std::net::SocketAddr;

use highwater_core::config::declared::broker::LISTENERS;
use highwater_core::controller::image::Listener;
use highwater_services::config::listeners::EXTERNAL;
use highwater_services::config::{Config, KafkaListener, ReservedPort};
use tokio::net::{TcpListener, TcpSocket};

use super::StartError;

/// The sockets for Kafka clients, in the order of the configured listeners. They do not listen before the node is ready:
/// a client whose connection is refused tries another node at once, while a connected one would wait.
pub(super) struct KafkaPorts {
    pub(super) sockets: Vec<TcpSocket>,
    pub(super) advertised: Vec<Listener>,
}

/// The sockets for all clients.
pub(super) struct ClientPorts {
    pub(super) kafka: KafkaPorts,
    pub(super) http: TcpListener,
    pub(super) registry: Option<TcpListener>,
}

/// Binds the ports for Kafka clients, and listens on the one for HTTP, and on that of the schema registry if there is one.
pub(super) async fn bind(config: &Config) -> Result<ClientPorts, StartError> {
    let mut kafka = KafkaPorts { sockets: Vec::new(), advertised: Vec::new() };
    for listener in &config.listeners {
        let bound = bind_first_free(&listener.bind).await;
        let (socket, bound_port) = bound.map_err(|source| listen_error(config, listener, source))?;
        let port = listener.port.unwrap_or(bound_port);
        kafka.advertised.push(Listener { name: listener.name.clone(), host: listener.host.clone(), port });
        kafka.sockets.push(socket);
    }

    let http = listen(&config.http, "--http (node.http)").await?;
    let registry = match &config.registry {
        Some(address) => Some(listen(address, "--registry (node.registry)").await?),
        None => None,
    };
    for listener in registry.iter().chain([&http]) {
        check_ports(config, &kafka.sockets, local_address(listener))?;
    }
    Ok(ClientPorts { kafka, http, registry })
}

/// Listens for other nodes.
pub(super) async fn listen_for_peers(
    config: &Config,
    address: &str,
    reserved: Option<ReservedPort>,
) -> Result<TcpListener, StartError> {
    let setting = peer_setting(config, address);
    match reserved {
        Some(port) => {
            port.into_listener().map_err(|source| StartError::Listen { setting, address: address.to_owned(), source })
        }
        None => listen(address, setting).await,
    }
}

/// Listens on the peer address of a single node, so that a cluster which has lost this node can notify it. Returns
/// `None` if the address is not available; the node also works without it.
pub(super) async fn listen_as_single_node(kafka: &KafkaPorts, address: &str) -> Option<TcpListener> {
    let socket = match TcpListener::bind(address).await {
        Ok(socket) => socket,
        Err(error) => {
            tracing::info!(address, %error, "cannot listen for other nodes; retrying once a node is added");
            return None;
        }
    };
    // The sockets for clients do not listen yet, so the operating system has not reported a conflict with them.
    let mut for_clients = kafka.sockets.iter().filter_map(|socket| socket.local_addr().ok());
    let is_taken = for_clients.any(|other| overlap(local_address(&socket), other));
    (!is_taken).then_some(socket)
}

/// Checks that no two listeners share a port. The operating system reports that only once both of them listen.
fn check_ports(config: &Config, kafka: &[TcpSocket], http: SocketAddr) -> Result<(), StartError> {
    let mut taken = vec![(format!("http://{http}"), http)];
    for (listener, socket) in config.listeners.iter().zip(kafka) {
        let Ok(address) = socket.local_addr() else { continue };
        let name = format!("{}://{address}", listener.name);
        if let Some((other_name, _)) = taken.iter().find(|(_, other)| overlap(address, *other)) {
            return Err(StartError::SamePort(other_name.clone(), name));
        }
        taken.push((name, address));
    }
    Ok(())
}

/// Whether two sockets with these addresses would accept the same connections.
fn overlap(address: SocketAddr, other: SocketAddr) -> bool {
    let has_wildcard = address.ip().is_unspecified() || other.ip().is_unspecified();
    address.port() == other.port() && (has_wildcard || address.ip() == other.ip())
}

/// Binds the first free address of a host name. Returns the socket and its port.
async fn bind_first_free(name: &str) -> std::io::Result<(TcpSocket, u16)> {
    let mut last_error = std::io::Error::other("the host name has no address");
    for address in tokio::net::lookup_host(name).await? {
        match bind_socket(address) {
            Ok(bound) => return Ok(bound),
            Err(error) => last_error = error,
        }
    }
    Err(last_error)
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

pub(super) fn listen_error(config: &Config, listener: &KafkaListener, source: std::io::Error) -> StartError {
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
    } else if own.is_some_and(|own| own.bind() == bind || own.address() == bind) {
        "this node's entry in --nodes (cluster.nodes), on all nodes"
    } else {
        "--peer (node.peer)"
    }
}

/// Whether Kafka's `listeners` has an address. Its entries may lack the host.
fn is_in_listeners(config: &Config, bind: &str) -> bool {
    for entry in LISTENERS.if_set(&config.kafka_settings).unwrap_or_default() {
        let Some((_, address)) = entry.split_once("://") else { continue };
        let lacks_host = address.starts_with(':');
        if address == bind || (lacks_host && bind.ends_with(address)) {
            return true;
        }
    }
    false
}

pub(super) fn local_address(listener: &TcpListener) -> SocketAddr {
    listener.local_addr().expect("a listener that is bound has an address")
}
