//! Decides where subscriptions and mirrors may connect. A node that calls any URL is a way into its network.

use std::net::{IpAddr, SocketAddr};

use async_trait::async_trait;
use highwater_http::{AddressCheck, Network};

use super::addresses::{AddressScope, is_in_range, is_local_range, scope};
use crate::config::address::joined;
use crate::config::{Destination, Hosts};

/// An SSRF guard: allows connections to the destinations that the operator lists, except the cluster's own ports.
pub struct Guard {
    /// The name of the setting that lists the allowed destinations.
    pub setting: &'static str,
    pub allowed: Vec<Destination>,
    pub own: OwnPorts,
}

/// The ports of the cluster.
pub struct OwnPorts {
    /// Where this node listens.
    pub bound: Vec<SocketAddr>,
    /// Returns the hosts and ports that the nodes tell clients and each other.
    pub advertised: Box<dyn Fn() -> Vec<(String, u16)> + Send + Sync>,
}

#[async_trait]
impl AddressCheck for Guard {
    /// Rejects a host name that no entry could allow, before it is resolved.
    fn check_name(&self, host: &str, port: u16) -> Result<(), String> {
        if self.lists_name(host, port)
            || self.hosts(port).any(|hosts| matches!(hosts, Hosts::Public | Hosts::Range(..)))
        {
            Ok(())
        } else {
            Err(unlisted(self.setting, host, port))
        }
    }

    /// Checks the addresses that a host name resolved to. The error does not reveal addresses that the caller does not
    /// know.
    async fn check_addresses(
        &self,
        network: &dyn Network,
        (host, port): (&str, u16),
        addresses: &[IpAddr],
    ) -> Result<(), String> {
        let is_named = self.lists_name(host, port);
        if addresses.is_empty() && !is_named {
            return Err(unlisted(self.setting, host, port));
        }
        for address in addresses {
            if !self.hosts(port).any(|hosts| allows(hosts, *address, is_named)) {
                let explain = if is_named { needs_range } else { unlisted };
                return Err(explain(self.setting, host, port));
            }
        }

        if self.own.includes(network, addresses, port).await {
            return Err(format!("{} is a port of this cluster: name another endpoint", joined(host, port)));
        }
        Ok(())
    }
}

impl Guard {
    fn hosts(&self, port: u16) -> impl Iterator<Item = &Hosts> {
        self.allowed.iter().filter(move |entry| entry.port.is_none_or(|own| own == port)).map(|entry| &entry.hosts)
    }

    fn lists_name(&self, host: &str, port: u16) -> bool {
        let host = host.strip_suffix('.').unwrap_or(host);
        self.hosts(port).any(|hosts| match hosts {
            Hosts::Name(name) => host == name,
            Hosts::Suffix(end) => host.ends_with(end),
            Hosts::Public | Hosts::Range(..) => false,
        })
    }
}

impl OwnPorts {
    async fn includes(&self, network: &dyn Network, addresses: &[IpAddr], port: u16) -> bool {
        let mut own: Vec<IpAddr> = self.bound.iter().filter(|bound| bound.port() == port).map(SocketAddr::ip).collect();
        let advertised: Vec<(String, u16)> = (self.advertised)();
        for (host, _) in advertised.into_iter().filter(|(_, own)| *own == port) {
            match host.parse() {
                Ok(address) => own.push(address),
                Err(_) => own.extend(network.resolve(&host).await.unwrap_or_default()),
            }
        }
        own.into_iter().any(|own| addresses.iter().any(|address| reaches(network, *address, own)))
    }
}

/// Whether an entry allows an address. `is_named` says whether some entry lists the name that resolved to it.
fn allows(hosts: &Hosts, address: IpAddr, is_named: bool) -> bool {
    let scope = scope(address);
    match hosts {
        Hosts::Public => scope == AddressScope::Public,
        // An operator who writes 0.0.0.0/0 does not mean this host, or the service with its credentials.
        Hosts::Range(first, bits) => {
            let is_meant =
                scope <= AddressScope::Private || (scope == AddressScope::Local && is_local_range(*first, *bits));
            is_meant && is_in_range(address, *first, *bits)
        }
        Hosts::Name(_) | Hosts::Suffix(_) => is_named && scope <= AddressScope::Private,
    }
}

/// Whether a connection to `address` arrives at a socket that listens on `own`.
fn reaches(network: &dyn Network, address: IpAddr, own: IpAddr) -> bool {
    if own.is_unspecified() { network.is_local(address) } else { own.to_canonical() == address }
}

fn unlisted(setting: &str, host: &str, port: u16) -> String {
    let entry = joined(host, port);
    format!("{setting} has no entry for {entry}: check the address, or have an operator add {entry} on all nodes")
}

fn needs_range(setting: &str, host: &str, port: u16) -> String {
    format!(
        "{} has a loopback or link-local address, which a name in {setting} does not allow: have an operator add the address \
         itself on all nodes",
        joined(host, port)
    )
}
