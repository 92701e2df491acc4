//! `http.open`, `http.trust.local`, `http.metrics`, `http.hosts` and `http.cors.origins`: who may use the routes of the HTTP port that show or change data.

use super::keys::{HTTP_CORS_ORIGINS, HTTP_HOSTS, HTTP_METRICS, HTTP_OPEN, HTTP_TRUST_LOCAL, MetricsAccess};
use super::{ClientAuth, Config, ConfigError, KafkaListener, RawConfig, address, host_name};

/// Settings of the HTTP port.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HttpSettings {
    pub open: HttpOpen,
    /// Whether callers on this host may do everything. If not, they count as callers on other hosts.
    pub trusts_local: bool,
    /// Whether `/metrics` is only for callers with DESCRIBE on the cluster.
    pub has_closed_metrics: bool,
    /// Additional host names of this node that HTTP requests may use, in lower case, or `*`.
    hosts: Vec<String>,
    /// Origins of other sites whose pages may send requests, in lower case, or `*`.
    origins: Vec<String>,
}

highwater_core::choice! {
    /// What callers on other hosts may do on a node without logins.
    pub enum HttpOpen {
        None = "none",
        Read = "read",
        All = "all",
    }
}

impl HttpSettings {
    pub(super) fn read(given: &RawConfig) -> Result<Self, ConfigError> {
        let open = HTTP_OPEN.get(&given.own);
        let trusts_local = HTTP_TRUST_LOCAL.get(&given.own);
        let has_closed_metrics = HTTP_METRICS.get(&given.own) == MetricsAccess::Closed;

        let mut hosts = Vec::new();
        for item in &HTTP_HOSTS.get(&given.own) {
            let Some((host, _port)) = address::split(item) else {
                return Err(bad_value(HTTP_HOSTS.name(), item, "host names, as in kafka.example"));
            };
            hosts.push(host);
        }
        hosts.push(host_name().to_lowercase());

        let mut origins = Vec::new();
        for item in &HTTP_CORS_ORIGINS.get(&given.own) {
            let Some(origin) = origin(item) else {
                return Err(bad_value(HTTP_CORS_ORIGINS.name(), item, "* or origins, as in https://shop.example:8443"));
            };
            origins.push(origin);
        }
        Ok(Self { open, trusts_local, has_closed_metrics, hosts, origins })
    }

    /// Whether pages of this origin may send requests.
    pub fn allows_origin(&self, origin: &str) -> bool {
        self.origins.iter().any(|allowed| allowed == "*" || allowed.eq_ignore_ascii_case(origin))
    }
}

fn bad_value(key: &str, value: &str, expected: &str) -> ConfigError {
    ConfigError::BadValue(format!("{key} {value}: write {expected}"))
}

/// Returns an origin as browsers send it.
fn origin(text: &str) -> Option<String> {
    if text == "*" {
        return Some(text.to_owned());
    }
    let (scheme, rest) = text.trim_end_matches('/').split_once("://")?;
    let (host, _port) = address::split(rest)?;
    if host.contains('*') {
        return None;
    }
    let usual_port = if scheme == "https" { ":443" } else { ":80" };
    Some(format!("{scheme}://{}", rest.strip_suffix(usual_port).unwrap_or(rest)))
}

impl KafkaListener {
    /// Whether the listener rejects clients without a certificate.
    pub fn needs_certificate(&self) -> bool {
        self.tls.as_ref().is_some_and(|tls| tls.client_auth == ClientAuth::Required)
    }
}

impl Config {
    /// Whether a Kafka listener requires authentication. The HTTP port then requires it too.
    pub fn identifies_clients(&self) -> bool {
        self.listeners.iter().any(|listener| listener.login.is_some() || listener.needs_certificate())
    }

    /// Whether no other host can reach a Kafka listener of this node.
    pub fn listens_only_on_loopback(&self) -> bool {
        super::listeners::are_on_loopback(&self.listeners)
    }

    /// Whether the `Host` of a request is an address, or a name that no other site can point at this node.
    pub fn is_own_host(&self, header: &str) -> bool {
        let Some((host, _)) = address::split(&header.to_lowercase()) else { return false };
        let host = host.trim_end_matches('.');
        let bound = address::split(&self.http).map(|(host, _)| host);
        let advertised = self.listeners.iter().map(|listener| &listener.host);
        let listed = self.nodes.iter().filter(|node| node.node_id == self.node_id).map(|node| &node.host);
        let mut names = self.http_access.hosts.iter().chain(advertised).chain(listed).chain(&bound);
        host.parse::<std::net::IpAddr>().is_ok()
            || host.rsplit('.').next() == Some("localhost")
            || names.any(|name| name == "*" || name.eq_ignore_ascii_case(host))
    }

    pub(super) fn log_http_warnings(&self) {
        if self.http_access.open != HttpOpen::None && self.identifies_clients() {
            tracing::warn!(
                "ignoring http.open: a listener needs a login or a certificate, so the HTTP port needs a login"
            );
        }
    }
}
