//! Configures the client of a registry.

use std::sync::Arc;
use std::time::Duration;

use highwater_http::ServerUrl;

use super::error::{RegistryError, RegistryErrorKind, Result};
use super::pace::Pace;
use super::requests::{Registry, context_in};
use super::servers::{Servers, Settings};
use crate::connection::route::Gate;
use crate::{Client, Sasl, Tls, property};

/// Configures a [`Registry`].
#[derive(Clone, Debug)]
#[must_use]
pub struct RegistryBuilder {
    urls: Vec<ServerUrl>,
    settings: Settings,
}

impl Registry {
    /// Returns a builder for a registry client. `urls` lists the URLs of one registry, separated by commas. Each may
    /// have `USER:PASSWORD@`, and a path such as `/contexts/.shop`.
    pub fn builder(urls: &str) -> Result<RegistryBuilder> {
        let settings = Settings {
            tls: Tls::system(),
            login: None,
            connect_timeout: Duration::from_secs(10),
            request_timeout: Duration::from_secs(30),
            retries: 4,
            gate: None,
            pace: None,
        };
        Ok(RegistryBuilder { urls: parse_urls(urls)?, settings })
    }
}

impl RegistryBuilder {
    /// Sets the CAs and the certificate for `https`. The default is [`Tls::system`].
    pub fn tls(mut self, tls: Tls) -> Self {
        self.settings.tls = tls;
        self
    }

    /// Sends a password as `Basic` or a token as `Bearer`, also over `http`. A login in a URL wins.
    pub fn login(mut self, login: Sasl) -> Self {
        self.settings.login = Some(login);
        self
    }

    /// Sets the time limit for opening a connection. The default is 10 s.
    pub fn connect_timeout(mut self, timeout: Duration) -> Self {
        self.settings.connect_timeout = timeout;
        self
    }

    /// Sets the time limit for one answer. The default is 30 s.
    pub fn request_timeout(mut self, timeout: Duration) -> Self {
        self.settings.request_timeout = timeout;
        self
    }

    /// Sets how often all URLs are tried again while the registry is unavailable. The default is 4.
    pub fn retries(mut self, retries: u32) -> Self {
        self.settings.retries = retries;
        self
    }

    /// Sets `basic.auth.user.info`, `bearer.auth.token`, or one of the client's `ssl.*` properties. Each may have
    /// `schema.registry.` before it.
    pub fn set(mut self, key: &str, value: &str) -> Result<Self> {
        match key.strip_prefix("schema.registry.").unwrap_or(key) {
            "basic.auth.user.info" => {
                let login = value.split_once(':');
                let (user, password) =
                    login.ok_or_else(|| config_error(format!("write property {key} as USER:PASSWORD")))?;
                Ok(self.login(Sasl::password(user, password)))
            }
            "bearer.auth.token" => {
                let token = value.to_owned();
                Ok(self.login(Sasl::token(move || std::future::ready(Ok::<_, String>(token.clone())))))
            }
            name if name.starts_with("ssl.") && Client::properties().contains(&name) => {
                self.settings.tls.set(name, value).map_err(config_error)?;
                Ok(self)
            }
            _ => Err(config_error(format!("unknown property {key}"))),
        }
    }

    /// Validates the settings and returns the client. It does not connect until its first request.
    pub fn build(mut self) -> Result<Registry> {
        let Settings { tls, login, connect_timeout, request_timeout, .. } = &mut self.settings;
        property::limit_durations([connect_timeout, request_timeout]);
        tls.enable(self.urls.iter().any(|url| url.is_https));
        tls.check().map_err(config_error)?;
        login.iter().try_for_each(Sasl::check).map_err(config_error)?;
        Ok(Registry::new(Servers::new(self.urls, self.settings)))
    }
}

/// Internal methods of [`RegistryBuilder`] that inspect or restrict its connections.
pub trait RegistryBuilderExt {
    /// Restricts connections to the addresses that `gate` has resolved and approved.
    fn gate(self, gate: Arc<Gate>) -> Self;

    /// Sets a rate limiter for the requests, which may be shared with other clients of the registry.
    fn pace(self, pace: Arc<Pace>) -> Self;

    /// Returns the host of each URL, and whether it has `https`.
    fn hosts(&self) -> impl Iterator<Item = (&str, bool)>;
}

impl RegistryBuilderExt for RegistryBuilder {
    fn gate(mut self, gate: Arc<Gate>) -> Self {
        self.settings.gate = Some(gate);
        self
    }

    fn pace(mut self, pace: Arc<Pace>) -> Self {
        self.settings.pace = Some(pace);
        self
    }

    fn hosts(&self) -> impl Iterator<Item = (&str, bool)> {
        self.urls.iter().map(|url| (url.host.as_str(), url.is_https))
    }
}

/// Parses URLs that are separated by commas. Errors do not quote them, because they may have a password.
fn parse_urls(list: &str) -> Result<Vec<ServerUrl>> {
    let texts = list.split(',').map(str::trim).filter(|url| !url.is_empty());
    let urls: Vec<ServerUrl> = texts.map(ServerUrl::parse).collect::<Option<_>>().unwrap_or_default();
    let Some(first) = urls.first() else {
        return Err(config_error(
            "write the registry's URL as http://HOST:PORT or https://USER:PASSWORD@HOST:PORT/PATH, with commas between \
             several; in a password, write %2C for a comma and %25 for %",
        ));
    };
    if urls.iter().any(|url| context_in(url) != context_in(first)) {
        return Err(config_error("all URLs of a registry need the same context"));
    }
    Ok(urls)
}

fn config_error(why: impl std::fmt::Display) -> RegistryError {
    RegistryError::new(RegistryErrorKind::Config, why.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_share_their_context() {
        let urls = parse_urls(" https://ann:pw@a.example/sr/contexts/.shop/, http://[::1]:81/contexts/shop");
        assert_eq!(context_in(&urls.expect("parses")[1]).as_deref(), Some(".shop"));
        assert!(parse_urls("http://a/contexts/shop,http://b").is_err());
    }

    #[test]
    fn a_wrong_url_is_not_quoted() {
        for url in ["", "a:8081", "http://u:secret", "http://a?secret", "http://u:secret,x@a"] {
            let error = parse_urls(url).expect_err(url).to_string();
            assert!(error.contains("http://HOST:PORT") && !error.contains("secret"), "{url}: {error}");
        }
    }
}
