//! A company's proxy: which servers are reached through it, and the tunnel to one of them (RFC 9110, section 9.3.6).

use std::net::IpAddr;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http_body_util::Empty;
use hyper::client::conn::http1::handshake;
use hyper::header::{HOST, PROXY_AUTHORIZATION, USER_AGENT};
use hyper::{Request, StatusCode};
use hyper_util::rt::TokioIo;
use ipnet::IpNet;

use crate::network::Socket;
use crate::server_url::{ServerUrl, UrlLogin};
use crate::user_agent::PROGRAM;

/// The proxy for `https` requests, with its exceptions. The default is no proxy.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Proxy(Option<Arc<Routes>>);

#[derive(PartialEq, Eq, Debug)]
struct Routes {
    /// The proxy server, or what is wrong with its URL.
    server: Result<ServerUrl, String>,
    exceptions: Vec<Exception>,
}

/// An entry of `NO_PROXY`.
#[derive(PartialEq, Eq, Debug)]
struct Exception {
    hosts: Hosts,
    port: Option<u16>,
}

#[derive(PartialEq, Eq, Debug)]
enum Hosts {
    All,
    Network(IpNet),
    /// This domain and all its subdomains.
    Domain(String),
}

impl Proxy {
    /// Returns the proxy that the environment variables `HTTPS_PROXY` and `NO_PROXY` configure. An invalid URL fails
    /// only the requests that would use the proxy.
    pub fn of_environment() -> Self {
        match variable("HTTPS_PROXY") {
            Some(url) => Self::new(parse("HTTPS_PROXY", &url), &variable("NO_PROXY").unwrap_or_default()),
            None => Self::default(),
        }
    }

    /// Returns the proxy with the URL from a setting, and with the exceptions from the environment variable `NO_PROXY`.
    pub fn of_setting(setting: &str, url: &str) -> Result<Self, String> {
        Ok(Self::new(Ok(parse(setting, url)?), &variable("NO_PROXY").unwrap_or_default()))
    }

    fn new(server: Result<ServerUrl, String>, no_proxy: &str) -> Self {
        let entries = no_proxy.split([',', ' ', '\t', '\r', '\n']).filter(|entry| !entry.is_empty());
        Self(Some(Arc::new(Routes { server, exceptions: entries.map(Exception::parse).collect() })))
    }

    /// Returns the proxy for a host in lower case, or `None` if requests to it bypass the proxy.
    pub(crate) fn server_for(&self, host: &str, port: u16) -> Option<&Result<ServerUrl, String>> {
        let routes = self.0.as_ref()?;
        let is_direct = is_local(host) || routes.exceptions.iter().any(|exception| exception.covers(host, port));
        if is_direct { None } else { Some(&routes.server) }
    }
}

impl Exception {
    fn parse(entry: &str) -> Self {
        let entry = entry.to_ascii_lowercase();
        let (host, port) = match entry.rsplit_once(':') {
            // An IPv6 address has colons, too.
            Some((host, port)) if !host.contains(':') || host.ends_with(']') => (host, port.parse().ok()),
            _ => (entry.as_str(), None),
        };

        let host = host.trim_matches(['[', ']']);
        let hosts = if host == "*" {
            Hosts::All
        } else if let Ok(network) = host.parse() {
            Hosts::Network(network)
        } else if let Ok(address) = host.parse::<IpAddr>() {
            Hosts::Network(address.into())
        } else {
            Hosts::Domain(host.trim_start_matches('*').trim_matches('.').to_owned())
        };
        Self { hosts, port }
    }

    fn covers(&self, host: &str, port: u16) -> bool {
        let covers_host = match &self.hosts {
            Hosts::All => true,
            Hosts::Network(network) => host.parse().is_ok_and(|address: IpAddr| network.contains(&address)),
            Hosts::Domain(domain) => {
                let before = host.trim_end_matches('.').strip_suffix(domain.as_str());
                before.is_some_and(|before| before.is_empty() || before.ends_with('.'))
            }
        };
        covers_host && self.port.is_none_or(|own| own == port)
    }
}

/// Returns whether a host is `localhost`, or a loopback or link-local address, which a proxy would resolve on its own
/// machine. At a link-local address, a cloud's metadata service would hand out the proxy's own credentials.
fn is_local(host: &str) -> bool {
    match host.parse().map(|address: IpAddr| address.to_canonical()) {
        Ok(IpAddr::V4(address)) => address.is_loopback() || address.is_link_local(),
        Ok(IpAddr::V6(address)) => address.is_loopback() || address.is_unicast_link_local(),
        Err(_) => host == "localhost",
    }
}

/// Asks a proxy for a tunnel to `HOST:PORT`. The proxy resolves the name.
pub(crate) async fn tunnel(
    socket: Box<dyn Socket>,
    login: Option<&UrlLogin>,
    target: &str,
) -> Result<Box<dyn Socket>, String> {
    let mut request = Request::connect(target).header(HOST, target).header(USER_AGENT, PROGRAM);
    if let Some(UrlLogin { user, password }) = login {
        let encoded = STANDARD.encode(format!("{user}:{password}"));
        request = request.header(PROXY_AUTHORIZATION, format!("Basic {encoded}"));
    }
    let request = request.body(Empty::<Bytes>::new()).map_err(|error| error.to_string())?;

    let (mut sender, connection) = handshake(TokioIo::new(socket)).await.map_err(|error| error.to_string())?;
    tokio::spawn(connection.with_upgrades());
    let answer = sender.send_request(request).await.map_err(|error| error.to_string())?;
    match answer.status() {
        status if status.is_success() => {}
        StatusCode::PROXY_AUTHENTICATION_REQUIRED => {
            return Err("it wants a login, or rejects this one: write its URL as http://USER:PASSWORD@HOST:PORT".into());
        }
        status => return Err(format!("it answered {status}: allow that server there, or add it to NO_PROXY")),
    }

    let tunnel = hyper::upgrade::on(answer).await.map_err(|error| error.to_string())?;
    Ok(Box::new(TokioIo::new(tunnel)))
}

/// Parses the URL of a proxy. The error does not quote it, because it may have a password.
fn parse(setting: &str, url: &str) -> Result<ServerUrl, String> {
    let url = url.trim();
    let parsed = if url.contains("://") { ServerUrl::parse(url) } else { ServerUrl::parse(&format!("http://{url}")) };
    parsed.filter(|url| url.path.is_empty()).ok_or_else(|| {
        format!("{setting} is not the URL of an HTTP proxy: write http://HOST:PORT or http://USER:PASSWORD@HOST:PORT")
    })
}

/// Reads an environment variable. As in curl, its name in lower case takes precedence.
fn variable(name: &str) -> Option<String> {
    let read = |name: &str| std::env::var(name).ok().filter(|value| !value.trim().is_empty());
    read(&name.to_ascii_lowercase()).or_else(|| read(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn exceptions_are_read_as_other_programs_read_them() {
        let no_proxy = " Corp.example,.svc *.inside.example,10.0.0.0/8,[fd00::1]:443,fd00::2,minio:9000\r\n";
        let proxy = Proxy::new(parse("HTTPS_PROXY", "proxy:3128"), no_proxy);
        for host in [
            "corp.example",
            "a.corp.example.",
            "a.b.svc",
            "a.inside.example",
            "10.1.2.3",
            "fd00::1",
            "fd00::2",
            "localhost",
            "::1",
        ] {
            assert!(proxy.server_for(host, 443).is_none(), "{host}");
        }
        for host in ["notcorp.example", "corp.example.org", "11.0.0.1", "fd00::3", "minio"] {
            assert!(proxy.server_for(host, 443).is_some(), "{host}");
        }
        assert!(proxy.server_for("minio", 9000).is_none());
        assert!(Proxy::new(parse("HTTPS_PROXY", "proxy:3128"), "*").server_for("a.example", 443).is_none());
    }

    #[test]
    fn link_local_addresses_bypass_the_proxy() {
        let proxy = Proxy::new(parse("https.proxy", "proxy:3128"), "");
        for host in ["169.254.169.254", "169.254.170.23", "::ffff:169.254.169.254", "fe80::1"] {
            assert!(proxy.server_for(host, 443).is_none(), "{host}");
        }
        assert!(proxy.server_for("169.255.0.1", 443).is_some());
    }

    #[test]
    fn a_password_is_never_printed() {
        let proxy = Proxy::of_setting("https.proxy", "http://ann:hush@proxy:3128/").expect("parses");
        assert!(!format!("{proxy:?}").contains("hush"));
        for url in ["socks5://ann:hush@proxy", "http://ann:hush@proxy/proxy.pac", "http://ann:hush"] {
            let error = Proxy::of_setting("https.proxy", url).expect_err(url);
            assert!(error.contains("https.proxy") && !error.contains("hush"), "{error}");
        }
    }
}
