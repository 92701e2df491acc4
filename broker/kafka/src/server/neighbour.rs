//! Recognizes clients on other hosts of a local network. They cannot reach a broker that is advertised as `localhost`.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::LazyLock;

use tokio::net::TcpStream;

/// The kernel's table of IPv4 routes.
const ROUTES: &str = "/proc/net/route";

/// Returns the local address that a client has connected to, if the client is on another host of a directly attached
/// IPv4 network.
pub(crate) fn reached_address(stream: &TcpStream, client: SocketAddr) -> Option<SocketAddr> {
    let local = stream.local_addr().ok()?;
    let IpAddr::V4(here) = local.ip().to_canonical() else { return None };
    let IpAddr::V4(there) = client.ip().to_canonical() else { return None };
    if here.is_loopback() || here == there {
        return None;
    }
    let routes = std::fs::read_to_string(ROUTES).ok()?;
    is_neighbour(&routes, there).then(|| SocketAddr::new(here.into(), local.port()))
}

/// Returns whether an address was a gateway of this host when the first client connected.
pub(super) fn is_gateway(address: IpAddr) -> bool {
    static GATEWAYS: LazyLock<Vec<IpAddr>> = LazyLock::new(|| {
        let routes = std::fs::read_to_string(ROUTES).unwrap_or_default();
        routes.lines().skip(1).filter_map(KernelRoute::parse).map(|route| route.gateway.into()).collect()
    });
    GATEWAYS.contains(&address)
}

/// Returns whether an address is in a network of this host, but is not the gateway. Connections to a container's
/// published ports come from the gateway, and for these clients `localhost` is right.
fn is_neighbour(routes: &str, client: Ipv4Addr) -> bool {
    let routes: Vec<KernelRoute> = routes.lines().skip(1).filter_map(KernelRoute::parse).collect();
    let is_gateway = routes.iter().any(|route| route.gateway == client);
    !is_gateway && routes.iter().any(|route| route.reaches_directly(client))
}

/// One line of [`ROUTES`].
struct KernelRoute {
    network: Ipv4Addr,
    gateway: Ipv4Addr,
    mask: Ipv4Addr,
}

impl KernelRoute {
    fn parse(line: &str) -> Option<Self> {
        let fields: Vec<&str> = line.split_whitespace().collect();
        Some(Self {
            network: parse_address(fields.get(1)?)?,
            gateway: parse_address(fields.get(2)?)?,
            mask: parse_address(fields.get(7)?)?,
        })
    }

    fn reaches_directly(&self, address: Ipv4Addr) -> bool {
        self.gateway.is_unspecified() && !self.mask.is_unspecified() && address & self.mask == self.network
    }
}

/// Parses an address of `/proc/net/route`. It is in network byte order, but printed as if it were in this host's.
fn parse_address(hex: &str) -> Option<Ipv4Addr> {
    let bits = u32::from_str_radix(hex, 16).ok()?;
    Some(Ipv4Addr::from(bits.to_ne_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(target_endian = "little")]
    fn neighbours_are_in_a_local_network_and_are_not_the_gateway() {
        let routes = "Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask\tMTU\tWindow\tIRTT\n\
                      eth0\t00000000\t010012AC\t0003\t0\t0\t0\t00000000\t0\t0\t0\n\
                      eth0\t000012AC\t00000000\t0001\t0\t0\t0\t0000FFFF\t0\t0\t0\n";
        for (client, expected) in
            [("172.18.0.3", true), ("172.18.255.1", true), ("172.18.0.1", false), ("172.17.0.3", false)]
        {
            assert_eq!(is_neighbour(routes, client.parse().expect("an address")), expected, "{client}");
        }
        assert!(!is_neighbour("", Ipv4Addr::new(172, 18, 0, 3)));
    }
}
