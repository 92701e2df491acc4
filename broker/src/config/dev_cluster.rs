//! Configures a cluster of several nodes on this host, for `dev`.

use std::net::TcpListener;

use super::address::{joined, split};
use super::{ConfigError, RawConfig};

/// Default addresses: of peers, and of the first node for clients.
const HOST: &str = "127.0.0.1";
const KAFKA: &str = "127.0.0.1:9092";
const HTTP: &str = "127.0.0.1:8080";

impl RawConfig {
    /// Returns the configurations of `count` nodes. Each node has its own directory and rack, and the ports after those
    /// of the previous node.
    pub fn dev_nodes(&self, count: u16) -> Result<Vec<Self>, ConfigError> {
        let peers = free_ports(count).map_err(|error| ConfigError::BadValue(format!("{count} nodes: {error}")))?;
        let nodes = (1..).zip(&peers).map(|(id, port)| format!("{id}={HOST}:{port}")).collect::<Vec<_>>().join(",");
        (0..count).map(|position| self.dev_node(position, &nodes)).collect()
    }

    /// Returns the configuration of the node at this position in the list `nodes`.
    fn dev_node(&self, position: u16, nodes: &str) -> Result<Self, ConfigError> {
        let id = position + 1;
        let dir = self.own.get("node.dir").map_or("highwater-data", String::as_str);
        let own = [
            ("node.id", id.to_string()),
            ("node.rack", format!("rack-{id}")),
            ("node.dir", format!("{dir}/{id}")),
            ("node.kafka", self.shift_port("node.kafka", KAFKA, position)?),
            ("node.http", self.shift_port("node.http", HTTP, position)?),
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
        match split(address) {
            Some((host, Some(0))) => Ok(joined(&host, 0)),
            Some((host, Some(port))) if let Some(shifted) = port.checked_add(by) => Ok(joined(&host, shifted)),
            _ => Err(ConfigError::BadValue(format!("{key} {address} is not HOST:PORT with room for {by} more ports"))),
        }
    }
}

/// Finds free ports. All are held until the last one is found, so that none is returned twice.
fn free_ports(count: u16) -> std::io::Result<Vec<u16>> {
    let held: Vec<TcpListener> = (0..count).map(|_| TcpListener::bind((HOST, 0))).collect::<Result<_, _>>()?;
    held.iter().map(|listener| Ok(listener.local_addr()?.port())).collect()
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
        let nodes = given.dev_nodes(3).expect("three nodes");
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
        assert!(given.dev_nodes(3).is_err());
    }
}
