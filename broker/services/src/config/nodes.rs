//! Parses `cluster.nodes`, the nodes that form a cluster, or a new node and some of the cluster that it joins.

use std::net::IpAddr;

use super::ConfigError;
use super::address::split;

/// Port for peers, if the list has only host names.
const PEER_PORT: u16 = 9093;

/// A node of the cluster, with its address for peers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PeerAddress {
    /// Kafka's node.id.
    pub node_id: i32,
    /// Host name or IP address, without brackets.
    pub host: String,
    /// The port for peers.
    pub port: u16,
}

/// Parses `1=HOST:PORT,2=HOST:PORT` (Kafka writes `1@HOST:PORT`), or `HOST,HOST`, where a node's id is its position in
/// the list.
pub(super) fn parse_nodes(list: &str) -> Result<Vec<PeerAddress>, ConfigError> {
    let wrong = |reason: String| ConfigError::BadValue(format!("cluster.nodes {list}: {reason}"));
    if list.trim().is_empty() {
        return Ok(Vec::new());
    }
    let has_ids = list.contains(['=', '@']);
    let mut nodes: Vec<PeerAddress> = Vec::new();
    for (position, text) in (1..).zip(list.split(',').map(str::trim)) {
        let node = if has_ids { with_id(text) } else { by_position(text, position) }.map_err(wrong)?;
        if let Some(twin) = nodes.iter().find(|other| other.node_id == node.node_id) {
            return Err(wrong(format!("{} and {} are both node {}", twin.host, node.host, node.node_id)));
        }
        if let Some(twin) = nodes.iter().find(|other| (&other.host, other.port) == (&node.host, node.port)) {
            return Err(wrong(format!("nodes {} and {} have the same address", twin.node_id, node.node_id)));
        }
        nodes.push(node);
    }
    Ok(nodes)
}

fn with_id(text: &str) -> Result<PeerAddress, String> {
    let (id, address) = text.split_once(['=', '@']).ok_or_else(|| format!("{text:?} has no id, write ID=HOST:PORT"))?;
    let node_id = id.trim().parse().ok().filter(|id| *id >= 0).ok_or_else(|| format!("{id:?} is not a node's id"))?;
    match split(address.trim()) {
        Some((host, Some(port))) => Ok(PeerAddress { node_id, host, port }),
        Some((host, None)) => Err(format!("{host} has no port, write {node_id}={host}:{PEER_PORT}")),
        None => Err(format!("{address:?} is not HOST:PORT")),
    }
}

fn by_position(text: &str, position: i32) -> Result<PeerAddress, String> {
    let (host, port) = split(text).ok_or_else(|| format!("{text:?} is not a host"))?;
    Ok(PeerAddress { node_id: position, host, port: port.unwrap_or(PEER_PORT) })
}

/// Finds this node in the list, by its configured id or by its host's name. If both are known, they must agree: two
/// nodes with the same id would vote twice.
pub(super) fn this_node<'a>(
    nodes: &'a [PeerAddress],
    id: Option<i32>,
    this_host: &str,
) -> Result<&'a PeerAddress, ConfigError> {
    let here: Vec<&PeerAddress> = nodes.iter().filter(|node| is_name_of(&node.host, this_host)).collect();
    let reason = match (id, here.as_slice()) {
        (None, [node]) => return Ok(node),
        (None, []) => format!("this host, {this_host}, is not in the list: set --id (node.id)"),
        (None, _) => format!("several nodes are on this host, {this_host}: set --id (node.id)"),
        (Some(id), here) => match nodes.iter().find(|node| node.node_id == id) {
            None => format!("node.id {id} is not in the list"),
            Some(node) if here.is_empty() || here.contains(&node) => return Ok(node),
            Some(node) => format!(
                "node.id is {id}, which is {} there, and this host, {this_host}, is node {}",
                node.host, here[0].node_id
            ),
        },
    };
    let list: Vec<String> = nodes.iter().map(ToString::to_string).collect();
    Err(ConfigError::BadValue(format!("cluster.nodes {}: {reason}", list.join(","))))
}

/// Whether a listed name belongs to a host. A host may know only the first part of its name.
pub(super) fn is_name_of(listed: &str, host: &str) -> bool {
    if listed.eq_ignore_ascii_case(host) {
        return true;
    }
    let first_part = listed.split('.').next().unwrap_or_default();
    listed.parse::<IpAddr>().is_err() && first_part.eq_ignore_ascii_case(host)
}

/// Whether this is a plain host name, or an IP address other than a wildcard such as `0.0.0.0`.
fn is_plain_host(host: &str) -> bool {
    if let Ok(address) = host.parse::<IpAddr>() {
        return !address.is_unspecified();
    }
    host.len() <= 253 && host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte))
}

impl PeerAddress {
    /// Parses HOST or HOST:PORT from a client or another node. Other nodes put it into URLs and log lines, so the host must be a
    /// plain name or address.
    pub fn parse(node_id: i32, address: &str) -> Result<Self, String> {
        if node_id < 0 {
            return Err(format!("{node_id} is not a node's id"));
        }
        match split(address.trim()) {
            Some((host, port)) if is_plain_host(&host) && port != Some(0) => {
                Ok(Self { node_id, host, port: port.unwrap_or(PEER_PORT) })
            }
            _ => Err(format!(
                "{:?} is no address that other nodes can connect to: write HOST:PORT, as in host4:9093",
                &address[..address.floor_char_boundary(300)]
            )),
        }
    }

    /// Returns HOST:PORT.
    pub fn address(&self) -> String {
        super::address::joined(&self.host, self.port)
    }

    /// Returns the host to listen on, so that the peer port is open at the listed address and at no other.
    pub(super) fn exact_bind_host(&self) -> &str {
        // `localhost` may also be ::1.
        if self.host.eq_ignore_ascii_case("localhost") { "127.0.0.1" } else { &self.host }
    }

    /// Returns the default address to listen on for peers: the listed IP address, or all addresses if the list has a
    /// name, because in a container a name can resolve to any of them.
    pub fn bind(&self) -> String {
        match self.host.parse::<IpAddr>() {
            Ok(address) => std::net::SocketAddr::new(address, self.port).to_string(),
            Err(_) if self.host.eq_ignore_ascii_case("localhost") => format!("127.0.0.1:{}", self.port),
            Err(_) => format!("0.0.0.0:{}", self.port),
        }
    }
}

impl std::fmt::Display for PeerAddress {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}={}", self.node_id, self.address())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(list: &str) -> String {
        match parse_nodes(list) {
            Ok(nodes) => nodes.iter().map(ToString::to_string).collect::<Vec<_>>().join(" "),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn ids_are_written_or_follow_from_the_position() {
        for (list, read) in [
            ("", ""),
            ("1=a:9093, 2=b:9093", "1=a:9093 2=b:9093"),
            ("7@a:19093,0@[::1]:9093", "7=a:19093 0=[::1]:9093"),
            ("hw-1,hw-2,hw-3", "1=hw-1:9093 2=hw-2:9093 3=hw-3:9093"),
            ("localhost:1,localhost:2", "1=localhost:1 2=localhost:2"),
        ] {
            assert_eq!(listed(list), read, "{list}");
        }
    }

    #[test]
    fn invalid_lists_are_rejected() {
        for (list, reason) in [
            ("1=a:1,1=b:1", "a and b are both node 1"),
            ("1=a:1,2=a:1", "nodes 1 and 2 have the same address"),
            ("1=a,2=b:1", "a has no port, write 1=a:9093"),
            ("1=a:1,b:1", "\"b:1\" has no id, write ID=HOST:PORT"),
            ("x=a:1", "\"x\" is not a node's id"),
            ("-1=a:1", "\"-1\" is not a node's id"),
            ("1=a:x", "\"a:x\" is not HOST:PORT"),
            ("a,,c", "\"\" is not a host"),
        ] {
            assert_eq!(listed(list), format!("cluster.nodes {list}: {reason}"));
        }
    }

    #[test]
    fn a_node_finds_itself_by_id_or_host_name() {
        let found = |list: &str, id, host: &str| {
            let nodes = parse_nodes(list).expect("a good list");
            this_node(&nodes, id, host).map(|node| node.node_id).map_err(|error| error.to_string())
        };
        assert_eq!(found("hw-1,hw-2", None, "hw-2"), Ok(2));
        assert_eq!(found("hw-0.hw.default.svc,hw-1.hw.default.svc", None, "hw-1"), Ok(2));
        assert_eq!(found("hw-1,hw-2", Some(1), "0e1f2a"), Ok(1));
        assert_eq!(found("localhost:1,localhost:2", Some(2), "localhost"), Ok(2));
        for (list, id, host, reason) in [
            ("a,b", None, "c", "this host, c, is not in the list: set --id (node.id)"),
            ("a:1,a:2", None, "a", "several nodes are on this host, a: set --id (node.id)"),
            ("a,b", Some(3), "a", "node.id 3 is not in the list"),
            ("a,b", Some(1), "b", "node.id is 1, which is a there, and this host, b, is node 2"),
        ] {
            let error = found(list, id, host).expect_err(reason);
            assert!(error.ends_with(reason), "{error}");
        }
    }

    #[test]
    fn peers_connect_to_the_listed_address() {
        let bind = |list: &str| parse_nodes(list).expect("a good list")[0].bind();
        assert_eq!(bind("hw-1"), "0.0.0.0:9093");
        assert_eq!(bind("localhost:1"), "127.0.0.1:1");
        assert_eq!(bind("10.0.0.1:1"), "10.0.0.1:1");
        assert_eq!(bind("[::1]:1"), "[::1]:1");
    }
}
