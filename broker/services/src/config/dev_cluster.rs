//! Configures a cluster of several nodes on this host, for `dev`.

use std::net::{Ipv4Addr, SocketAddr};

use tokio::net::TcpListener;

use super::address::{joined, split};
use super::keys::{NODE_DIR, NODE_HTTP, NODE_KAFKA};
use super::{ConfigError, RawConfig};

/// A port on the loopback where a node will listen for its peers. The node takes over the socket: a port that is free for a
/// moment may go to another socket, and macOS does not let two sockets bind the same address.
pub struct ReservedPort {
    address: SocketAddr,
    socket: std::net::TcpListener,
}

impl ReservedPort {
    /// Reserves a free port for each of `count` nodes.
    pub fn for_nodes(count: u16) -> Result<Vec<Self>, ConfigError> {
        let reserved: std::io::Result<Vec<Self>> = (0..count).map(|_| Self::new()).collect();
        reserved.map_err(|error| ConfigError::BadValue(format!("{count} nodes: {error}")))
    }

    /// Returns the socket, registered with the current runtime.
    pub fn into_listener(self) -> std::io::Result<TcpListener> {
        self.socket.set_nonblocking(true)?;
        TcpListener::from_std(self.socket)
    }

    fn new() -> std::io::Result<Self> {
        let socket = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        Ok(Self { address: socket.local_addr()?, socket })
    }
}

impl RawConfig {
    /// Returns the configurations of one node for each of `peers`. Each node has its own directory and rack, and the ports
    /// for clients after those of the previous node.
    pub fn dev_nodes(&self, peers: &[ReservedPort]) -> Result<Vec<Self>, ConfigError> {
        let entries: Vec<String> = (1..).zip(peers).map(|(id, peer)| format!("{id}={}", peer.address)).collect();
        let nodes = entries.join(",");
        (0..).take(peers.len()).map(|position| self.dev_node(position, &nodes)).collect()
    }

    /// Returns the configuration of the node at this position in the list `nodes`.
    fn dev_node(&self, position: u16, nodes: &str) -> Result<Self, ConfigError> {
        let id = position + 1;
        let dir = NODE_DIR.get(&self.own);
        let own = [
            ("node.id", id.to_string()),
            ("node.rack", format!("rack-{id}")),
            ("node.dir", format!("{dir}/{id}")),
            ("node.kafka", self.shift_port(NODE_KAFKA.name(), &NODE_KAFKA.default(), position)?),
            ("node.http", self.shift_port(NODE_HTTP.name(), &NODE_HTTP.default(), position)?),
            ("cluster.nodes", nodes.to_owned()),
        ];

        let mut given = self.clone();
        given.own.remove("node.volumes");
        // The next port would be the next node's HTTP port, which has the registry, too.
        if position > 0 {
            given.own.remove("node.registry");
        }
        given.own.extend(own.map(|(key, value)| (key.to_owned(), value)));
        Ok(given)
    }

    /// Returns an address with a higher port. Port 0 stays 0.
    fn shift_port(&self, key: &str, default: &str, by: u16) -> Result<String, ConfigError> {
        let address = self.own.get(key).map_or(default, String::as_str);
        // An HTTP port may lack its host.
        let without_host = address.strip_prefix(':').map(|port| (String::new(), port.parse().ok()));
        match without_host.or_else(|| split(address)) {
            Some((host, Some(0))) => Ok(joined(&host, 0)),
            Some((host, Some(port))) if let Some(shifted) = port.checked_add(by) => Ok(joined(&host, shifted)),
            _ => Err(ConfigError::BadValue(format!("{key} {address} is not HOST:PORT with room for {by} more ports"))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Config;
    use super::*;

    #[test]
    fn every_node_has_its_own_ports_and_directory() {
        let mut given = RawConfig::default();
        given.own.insert("node.dir".to_owned(), "/tmp/trial".to_owned());
        given.own.insert("node.http".to_owned(), "127.0.0.1:0".to_owned());
        let peers = ReservedPort::for_nodes(3).expect("three ports");
        let nodes = given.dev_nodes(&peers).expect("three nodes");
        let nodes: Vec<Config> = nodes.into_iter().map(|given| Config::resolve(given).expect("resolves")).collect();
        let places = nodes.iter().map(|node| (node.node_id, node.listeners[0].bind.as_str(), node.http.as_str()));
        let expected = [
            (1, "127.0.0.1:9092", "127.0.0.1:0"),
            (2, "127.0.0.1:9093", "127.0.0.1:0"),
            (3, "127.0.0.1:9094", "127.0.0.1:0"),
        ];
        assert_eq!(places.collect::<Vec<_>>(), expected);
        assert_eq!(nodes[2].dir.to_str(), Some("/tmp/trial/3"));
        assert_eq!(nodes[0].nodes, nodes[2].nodes);
        given.own.insert("node.kafka".to_owned(), "127.0.0.1:65534".to_owned());
        assert!(given.dev_nodes(&peers).is_err());
    }

    /// The ports were free again before the nodes started. Now and then a listener for clients got one, and `dev` exited.
    #[tokio::test]
    async fn a_reserved_port_is_in_use_but_its_node_can_listen() -> std::io::Result<()> {
        let reserved = ReservedPort::new()?;
        let address = reserved.address;
        let other = TcpListener::bind(address).await.map(drop);
        assert_eq!(other.map_err(|error| error.kind()), Err(std::io::ErrorKind::AddrInUse));

        let listener = reserved.into_listener()?;
        let peer = tokio::net::TcpStream::connect(address).await?;
        let (_, accepted_from) = listener.accept().await?;
        assert_eq!(accepted_from, peer.local_addr()?);
        Ok(())
    }
}
