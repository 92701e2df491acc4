//! Kafka's `controller.quorum.bootstrap.servers`, which lists addresses without the ids of their nodes.

use std::net::IpAddr;

use super::nodes::{PeerAddress, is_name_of};
use super::{ConfigError, RawConfig, address, listeners};

const KEY: &str = "controller.quorum.bootstrap.servers";

/// Assigns `node.id` to the only node in Kafka's list of controller addresses, if that entry is this node. In Kafka,
/// the list may instead name a controller of a cluster to join, which a node must not mistake for a single-node cluster
/// of its own. In a list of several nodes, ids come from the positions.
pub(super) fn assign_id(
    given: &RawConfig,
    nodes: &mut [PeerAddress],
    id: Option<i32>,
    this_host: &str,
) -> Result<(), ConfigError> {
    let Some(id) = id else { return Ok(()) };
    let Some(list) = given.kafka.get(KEY) else { return Ok(()) };
    let is_in_use = given.own.get("cluster.nodes") == Some(list);
    let has_ids = list.contains(['=', '@']);
    if !is_in_use || has_ids {
        return Ok(());
    }
    if nodes.is_empty() || nodes.iter().any(|node| node.node_id == id) {
        return Ok(());
    }
    if let [only] = nodes
        && is_this_node(given, only, this_host)?
    {
        only.node_id = id;
        return Ok(());
    }
    Err(ConfigError::BadValue(format!(
        "{KEY} {list}: node.id {id} is not in the list, whose nodes count from 1. List all nodes with their ids, as in controller.quorum.voters={id}@HOST:PORT,..."
    )))
}

fn is_this_node(given: &RawConfig, node: &PeerAddress, this_host: &str) -> Result<bool, ConfigError> {
    let host = node.host.as_str();
    let is_local = host.parse().is_ok_and(|address: IpAddr| address.is_loopback() || address.is_unspecified());
    let is_here = is_local
        || host.eq_ignore_ascii_case("localhost")
        || is_name_of(host, this_host)
        || listeners::own_hosts(given)?.iter().any(|own| own.eq_ignore_ascii_case(host));
    let own_port = listeners::for_peers(given, None)?.and_then(|bind| address::split(&bind)?.1);
    Ok(is_here && own_port.is_none_or(|port| port == node.port))
}

#[cfg(test)]
mod tests {
    use super::super::Config;
    use super::*;

    /// A single node of Kafka 4 whose id was not 1 did not start.
    #[test]
    fn the_only_listed_node_has_any_id_if_it_is_this_one() {
        let resolve = |id: &str, list: &str| {
            let mut given = RawConfig::default();
            given.kafka.insert("node.id".to_owned(), id.to_owned());
            given.define(KEY, list);
            given.define("listeners", "PLAINTEXT://:9092,CONTROLLER://:9093");
            given.define("advertised.listeners", "PLAINTEXT://kafka:9092");
            given.define("controller.listener.names", "CONTROLLER");
            Config::resolve(given).map(|config| (config.node_id, config.nodes.len())).map_err(|error| error.to_string())
        };
        for (id, list) in [(0, "localhost:9093"), (1, "localhost:9093"), (101, "kafka:9093"), (7, "[::1]:9093")] {
            assert_eq!(resolve(&id.to_string(), list), Ok((id, 0)), "{list}");
        }
        for list in ["other.example:9093", "localhost:19093", "kafka:9093,b:9093,c:9093"] {
            let error = resolve("0", list).expect_err(list);
            assert!(error.contains("controller.quorum.voters=0@HOST:PORT"), "{error}");
        }
    }
}
