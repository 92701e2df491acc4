//! `push.allow` and `push.ca.file`: where subscriptions may send records, and whose certificates count there. `mirror.allow` lists
//! the sources of mirrors in the same form.

use std::net::IpAddr;

use super::{ConfigError, PemSource, RawConfig, keys};

pub const ALLOW: &str = keys::PUSH_ALLOW.name();
pub const MIRROR_ALLOW: &str = keys::MIRROR_ALLOW.name();
pub const MIRROR_IAM_HOSTS: &str = keys::MIRROR_IAM_HOSTS.name();
pub(super) const CA_FILE: &str = keys::PUSH_CA_FILE.name();

/// The loopback addresses that `highwater dev` adds to `push.allow` and `mirror.allow`.
const LOOPBACK: &str = "127.0.0.0/8:*,[::1]:*";
/// Maximum number of entries in `push.allow` or `mirror.allow`.
const DESTINATIONS: usize = 1000;

/// Settings of push subscriptions.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PushSettings {
    /// The destinations that subscriptions may send to. If it is empty, they send nothing.
    pub allowed: Vec<Destination>,
    /// CA certificates to trust for push endpoints, in addition to the system's.
    pub authorities: Option<PemSource>,
}

/// An entry of `push.allow` or `mirror.allow`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Destination {
    pub(crate) hosts: Hosts,
    /// The allowed port; `None` allows every port.
    pub(crate) port: Option<u16>,
}

/// The hosts that an allowlist entry matches. Names are in lower case, without a final dot.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Hosts {
    /// All public internet addresses.
    Public,
    /// A CIDR range: an address and the length of its prefix in bits.
    Range(IpAddr, u32),
    Name(String),
    /// All host names with this suffix, which begins with a dot.
    Suffix(String),
}

impl PushSettings {
    pub(super) fn read(given: &RawConfig) -> Result<Self, ConfigError> {
        let authorities = given.own.get(CA_FILE).filter(|path| !path.is_empty());
        Ok(Self {
            allowed: Destination::read(given, ALLOW)?,
            authorities: authorities.map(|path| PemSource::File(path.into(), "ca.crt")),
        })
    }
}

impl RawConfig {
    /// Lets subscriptions send records to this host, too.
    pub fn allow_push_to_loopback(&mut self) {
        self.allow_loopback(ALLOW);
    }

    /// Lets mirrors copy from this host, too.
    pub fn allow_mirrors_of_loopback(&mut self) {
        self.allow_loopback(MIRROR_ALLOW);
    }

    fn allow_loopback(&mut self, setting: &str) {
        let allowed = self.own.entry(setting.to_owned()).or_default();
        *allowed = format!("{allowed},{LOOPBACK}");
    }
}

impl Destination {
    /// Reads the setting that lists the hosts to which IAM tokens may be sent.
    pub(super) fn read_iam_hosts(given: &RawConfig) -> Result<Vec<Self>, ConfigError> {
        let hosts = Self::read(given, MIRROR_IAM_HOSTS)?;
        if hosts.iter().any(|destination| destination.hosts == Hosts::Public) {
            return Err(ConfigError::BadValue(format!(
                "{MIRROR_IAM_HOSTS} has public, so anybody could get the node's tokens: name the brokers, as in \
                 *.shop.abc123.c2.kafka.eu-central-1.amazonaws.com:9098"
            )));
        }
        Ok(hosts)
    }

    pub(super) fn read(given: &RawConfig, setting: &str) -> Result<Vec<Self>, ConfigError> {
        Self::parse_list(setting, given.own.get(setting).map_or("", String::as_str))
    }

    pub(crate) fn parse_list(setting: &str, list: &str) -> Result<Vec<Self>, ConfigError> {
        let entries: Vec<&str> = list.split([',', ' ', '\t', '\r', '\n']).filter(|entry| !entry.is_empty()).collect();
        if entries.len() > DESTINATIONS {
            let count = entries.len();
            return Err(ConfigError::BadValue(format!(
                "{setting} has {count} entries, and the limit is {DESTINATIONS}"
            )));
        }

        let mut destinations = Vec::new();
        for entry in entries {
            let Some(destination) = Self::parse(&entry.to_ascii_lowercase()) else {
                return Err(ConfigError::BadValue(format!(
                    "{setting} {entry}: write HOSTS:PORT, as in billing.example:443, *.svc.cluster.local:80, 10.20.0.0/16:8443, \
                     [fd00::/8]:* or public:443"
                )));
            };
            if let Some(why) = destination.hosts.mistake() {
                return Err(ConfigError::BadValue(format!("{setting} {entry}: {why}")));
            }
            destinations.push(destination);
        }
        Ok(destinations)
    }

    fn parse(entry: &str) -> Option<Self> {
        let (hosts, port) = entry.rsplit_once(':')?;
        let port = if port == "*" { None } else { Some(port.parse().ok().filter(|port| *port > 0)?) };
        Some(Self { hosts: Hosts::parse(hosts)?, port })
    }
}

impl Hosts {
    /// Returns a warning if an allowlist entry allows more than it seems to.
    fn mistake(&self) -> Option<&'static str> {
        let Self::Range(first, bits) = *self else { return None };
        let (all, zeros) = match first {
            IpAddr::V4(first) => (32, first.to_bits().trailing_zeros()),
            IpAddr::V6(first) => (128, first.to_bits().trailing_zeros()),
        };
        if zeros < all - bits {
            return Some("write the first address of the range, or one address without the /");
        }
        (first.is_unspecified() && bits == all).then_some("no host has this address: name the endpoint, or a range")
    }

    fn parse(text: &str) -> Option<Self> {
        if text == "public" {
            return Some(Self::Public);
        }
        let plain = text.replace(['[', ']'], "");
        let (address, bits) = plain.split_once('/').map_or((plain.as_str(), None), |(first, bits)| (first, Some(bits)));
        if let Ok(address) = address.parse::<IpAddr>() {
            let all: u32 = if address.is_ipv4() { 32 } else { 128 };
            let bits = bits.map_or(Some(all), |bits| bits.parse().ok().filter(|bits| *bits <= all))?;
            // The addresses of endpoints are compared in their canonical form.
            let range = match (address.to_canonical(), bits.checked_sub(96)) {
                (IpAddr::V4(inner), Some(bits)) => Self::Range(inner.into(), bits),
                _ => Self::Range(address, bits),
            };
            // Without brackets, the last group of an IPv6 address could have been taken for the port.
            return (address.is_ipv6() == text.starts_with('[')).then_some(range);
        }

        let name = text.strip_suffix('.').unwrap_or(text);
        match name.strip_prefix("*.") {
            Some(domain) => is_name(domain).then(|| Self::Suffix(format!(".{domain}"))),
            None => is_name(name).then(|| Self::Name(name.to_owned())),
        }
    }
}

/// Whether the text is a host name. One that ends in a number is a mistyped address instead.
fn is_name(text: &str) -> bool {
    let last_label = text.rsplit('.').next().unwrap_or(text);
    text.split('.').all(is_label) && last_label.parse::<u64>().is_err()
}

fn is_label(label: &str) -> bool {
    !label.is_empty() && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_are_read_as_people_write_them() {
        let range = |address: &str, bits| Hosts::Range(address.parse().expect("an address"), bits);
        let list = "Billing.Example.:443, *.svc:80\r\n10.20.0.0/16:*,,[fd00::/8]:1 [fd00::]/8:1 10.0.0.1:2 PUBLIC:443";
        let found =
            Destination::parse_list(ALLOW, list).expect("good").into_iter().map(|entry| (entry.hosts, entry.port));
        let expected = [
            (Hosts::Name("billing.example".to_owned()), Some(443)),
            (Hosts::Suffix(".svc".to_owned()), Some(80)),
            (range("10.20.0.0", 16), None),
            (range("fd00::", 8), Some(1)),
            (range("fd00::", 8), Some(1)),
            (range("10.0.0.1", 32), Some(2)),
            (Hosts::Public, Some(443)),
        ];
        assert_eq!(found.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn an_entry_that_could_mean_something_else_is_rejected() {
        let entries =
            "public * *:* a a:0 a:65536 https://a:443 a*.b:1 *.:1 10.0.0.0/33:1 10.0.0:1 10.0.0.*:1 fd00::1:80 a/8:1";
        for entry in entries.split(' ') {
            let error = Destination::parse_list(ALLOW, entry).expect_err(entry).to_string();
            assert!(error.starts_with(&format!("push.allow {entry}: write HOSTS:PORT")), "{error}");
        }
    }

    /// An operator copies an address with its mask from `ip address`, or the one on which the endpoint listens.
    #[test]
    fn an_entry_that_allows_more_than_it_seems_to_or_nothing_is_rejected() {
        for (entry, why) in
            [("10.0.0.9/8:80", "first address"), ("[fd00::1/64]:80", "first address"), ("0.0.0.0:80", "no host")]
        {
            assert!(Destination::parse_list(ALLOW, entry).expect_err(entry).to_string().contains(why), "{entry}");
        }
    }
}
