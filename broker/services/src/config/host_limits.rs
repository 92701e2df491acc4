//! Replaces the host names in `max.connections.per.ip.overrides` by their addresses, once at the start, as Kafka does.

use std::net::{IpAddr, SocketAddr, ToSocketAddrs};

use highwater_core::config::declared::broker::MAX_CONNECTIONS_PER_IP_OVERRIDES;

use super::RawConfig;

impl RawConfig {
    /// Removes the hosts that do not resolve from the per-host connection limits, and returns their names.
    pub(super) fn resolve_limited_hosts(&mut self) -> Vec<String> {
        let Some(list) = self.kafka.get_mut(MAX_CONNECTIONS_PER_IP_OVERRIDES.name()) else { return Vec::new() };
        let mut items: Vec<String> = Vec::new();
        let mut unresolved: Vec<String> = Vec::new();
        for item in list.split(',') {
            let Some((host, limit)) = host_and_limit(item) else {
                items.push(item.to_owned());
                continue;
            };
            match (host, 0_u16).to_socket_addrs() {
                Ok(addresses) => items.extend(addresses.map(|address| with_limit(address, limit))),
                Err(_) => unresolved.push(host.to_owned()),
            }
        }
        *list = items.join(",");
        unresolved
    }
}

/// Parses `HOSTNAME:LIMIT`. Returns `None` if the host is an IP address, or the item is invalid.
fn host_and_limit(item: &str) -> Option<(&str, usize)> {
    let (host, limit) = item.split_once(':')?;
    let host = host.trim();
    let limit = limit.trim().parse::<usize>().ok()?;
    let is_name = !host.is_empty() && !host.starts_with('[') && host.parse::<IpAddr>().is_err();
    is_name.then_some((host, limit))
}

fn with_limit(address: SocketAddr, limit: usize) -> String {
    match address.ip() {
        IpAddr::V4(address) => format!("{address}:{limit}"),
        IpAddr::V6(address) => format!("[{address}]:{limit}"),
    }
}
