//! `proxy.listeners` and `proxy.addresses`: where load balancers send a header of the PROXY protocol, and who they are.

use std::net::IpAddr;

use ipnet::IpNet;

use super::raw::list_items;
use super::{ConfigError, KafkaListener, RawConfig, keys};

pub(super) const LISTENERS: &str = keys::PROXY_LISTENERS.name();
pub(super) const ADDRESSES: &str = keys::PROXY_ADDRESSES.name();
/// The most entries of `proxy.addresses`.
const MAX_RANGES: usize = 1000;

/// Settings of the PROXY protocol.
#[derive(Clone, Debug)]
pub struct ProxySettings {
    listeners: Vec<String>,
    ranges: Vec<IpNet>,
}

impl ProxySettings {
    /// The names of the HTTP ports in `proxy.listeners`.
    pub const HTTP: &str = "http";
    pub const REGISTRY: &str = "registry";

    pub(super) fn read(given: &RawConfig, listeners: &[KafkaListener]) -> Result<Self, ConfigError> {
        let text = |key: &str| given.own.get(key).map_or("", String::as_str);
        let mut known: Vec<&str> = listeners.iter().map(|listener| listener.name.as_str()).collect();
        known.extend([Self::HTTP, Self::REGISTRY]);
        Self::parse(text(LISTENERS), text(ADDRESSES), &known).map_err(ConfigError::BadValue)
    }

    /// Whether a connection from this address must begin with a PROXY header. Other connections must not send one.
    pub fn expects_header(&self, listener: &str, address: IpAddr) -> bool {
        self.listeners.iter().any(|name| name.eq_ignore_ascii_case(listener))
            && self.ranges.iter().any(|range| range.contains(&address.to_canonical()))
    }

    fn parse(listeners: &str, addresses: &str, known: &[&str]) -> Result<Self, String> {
        let listeners: Vec<String> = list_items(listeners).map(str::to_owned).collect();
        for name in &listeners {
            if !known.iter().any(|known| known.eq_ignore_ascii_case(name)) {
                return Err(format!("{LISTENERS} {name}: write one of {}", known.join(", ")));
            }
        }

        let ranges = list_items(addresses).map(range).collect::<Result<Vec<_>, _>>()?;
        if ranges.len() > MAX_RANGES {
            return Err(format!(
                "{ADDRESSES} has {} entries, and the limit is {MAX_RANGES}: join them into ranges",
                ranges.len()
            ));
        }
        if listeners.is_empty() != ranges.is_empty() {
            return Err(format!("only one of {LISTENERS} and {ADDRESSES} is set: set both, or neither"));
        }
        Ok(Self { listeners, ranges })
    }
}

fn range(text: &str) -> Result<IpNet, String> {
    if let Ok(address) = text.parse::<IpAddr>() {
        return Ok(address.to_canonical().into());
    }
    match text.parse::<IpNet>() {
        Ok(range) if range == range.trunc() => Ok(range),
        Ok(_) => Err(format!("{ADDRESSES} {text}: write the first address of the range, or one address without the /")),
        Err(_) => {
            Err(format!("{ADDRESSES} {text}: write an IP address or a range, as in 10.0.0.7, 10.0.1.0/24 or fd00::/64"))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_named_listeners_and_addresses_count() {
        let settings = ProxySettings::parse("outer", "10.0.1.0/24, fd00::1", &["OUTER", "INNER"]).expect("is right");
        let expects = |listener, address: &str| settings.expects_header(listener, address.parse().expect("an address"));
        assert!(expects("OUTER", "::ffff:10.0.1.9") && expects("OUTER", "fd00::1"));
        assert!(!expects("OUTER", "10.0.2.9") && !expects("INNER", "10.0.1.9"));
    }

    #[test]
    fn mistakes_are_named() {
        for (listeners, addresses, advice) in [
            ("OUTER", "", "set both"),
            ("", "10.0.0.1", "set both"),
            ("OTHER", "10.0.0.1", "one of OUTER"),
            ("OUTER", "10.0.0.1/8", "first address"),
            ("OUTER", "balancer", "an IP address"),
        ] {
            assert!(ProxySettings::parse(listeners, addresses, &["OUTER"]).expect_err(advice).contains(advice));
        }
    }
}
