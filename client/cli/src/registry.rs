//! The arguments that say which schema registry to use, and what it may learn of the connection to Kafka.
//!
//! Without a URL, nothing is guessed. Each bootstrap server is asked for its HTTP port. Ports may be mapped on the way, so what
//! answers there must name the same cluster before it gets a login or a schema.

use std::time::Duration;

use futures_util::future::join_all;
use highwater_client::Sasl;
use highwater_client::internal::{ClientBuilderExt, Prober, RegistryBuilderExt, TlsExt};
use highwater_client::registry::{Registry, RegistryBuilder};
use highwater_protocol::api::ApiKey;
use highwater_protocol::message::{DescribeClusterRequest, DescribeNodesRequest};

use crate::client_properties::RegistryProperty;
use crate::connect::Connect;
use crate::failure::Failure;

const VARIABLE: &str = "HIGHWATER_REGISTRY";
/// The timeout for asking a bootstrap server's HTTP port which cluster it belongs to.
const PROBE_TIMEOUT: Duration = Duration::from_secs(3);

type Properties = Vec<(String, String)>;

/// How to reach the schema registry.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct RegistryFlags {
    /// Use the schema registry at these URLs, separated by commas [default: the HTTP port of the bootstrap servers].
    // The value may have a password.
    #[arg(long, value_name = "URL", env = VARIABLE, hide_env_values = true)]
    registry: Option<String>,
    /// Send the login for Kafka to the registry also over plain HTTP, or to another host.
    #[arg(long)]
    send_login: bool,
}

impl RegistryFlags {
    /// Returns the flags for a registry that another flag names.
    pub(crate) fn at(url: Option<&str>) -> Self {
        Self { registry: url.map(str::to_owned), send_login: false }
    }

    /// Whether the flag or the variable names a registry.
    pub(crate) fn has_url(&self) -> bool {
        self.url().is_some()
    }

    fn url(&self) -> Option<&str> {
        self.registry.as_deref().filter(|url| !url.is_empty())
    }

    /// Returns the hosts of the schema registry, if a flag, an environment variable or a client property gives its URL.
    #[cfg(feature = "archive")]
    pub(crate) fn named_hosts(&self, connect: &Connect) -> Result<Option<String>, Failure> {
        let Some(url) = self.url_and_properties(&connect.properties()?.of_registry)?.0 else { return Ok(None) };
        Ok(Some(Vec::from_iter(Registry::builder(&url)?.hosts().map(|(host, _)| host)).join(",")))
    }

    /// Rejects flags that would be ignored without the flag `needed`.
    pub(crate) fn check_is_used(&self, is_used: bool, needed: &str) -> Result<(), Failure> {
        let has_flag = self.url().is_some_and(|url| std::env::var(VARIABLE).ok().as_deref() != Some(url));
        if !is_used && (has_flag || self.send_login) {
            return Err(Failure::Usage(format!("--registry and --send-login need {needed}")));
        }
        Ok(())
    }

    /// Returns the registry of a command that also talks to Kafka.
    pub(crate) async fn open(&self, connect: &Connect) -> Result<Registry, Failure> {
        self.open_with(connect, false).await
    }

    /// Opens the registry for a command that does not also talk to Kafka. Credentials given as flags are therefore
    /// meant for the registry.
    pub(crate) async fn open_alone(&self, connect: &Connect) -> Result<Registry, Failure> {
        self.open_with(connect, connect.is_login_a_flag()).await
    }

    async fn open_with(&self, connect: &Connect, is_login_for_url: bool) -> Result<Registry, Failure> {
        let prober = connect.builder()?.prober()?;
        let flag = format!("--registry URL or {VARIABLE}");
        self.open_beside(&prober, &connect.properties()?.of_registry, is_login_for_url, &flag).await
    }

    /// Opens the registry of the cluster that `prober` connects to. `flag` tells the user how to name one.
    pub(crate) async fn open_beside(
        &self,
        prober: &Prober,
        properties: &[RegistryProperty],
        is_login_for_url: bool,
        flag: &str,
    ) -> Result<Registry, Failure> {
        let (url, properties) = self.url_and_properties(properties)?;
        let mut builder = match url {
            Some(url) => Registry::builder(&url)?,
            None => Registry::builder(&discover(prober, flag).await?)?,
        };

        let is_own_host = is_login_for_url || builder.hosts().all(|(host, _)| is_bootstrap_host(prober, host));
        let is_https = builder.hosts().all(|(_, is_https)| is_https);
        if !properties.iter().any(|(name, _)| name.starts_with("ssl.")) {
            builder = builder.tls(if is_own_host { prober.tls() } else { prober.tls().for_other_hosts() });
        }
        if let Some(login) = prober.login()
            && (self.send_login || is_own_host && is_https)
        {
            builder = builder.login(login);
        }
        Ok(with_properties(builder, &properties, prober.login())?.build()?)
    }

    /// Chooses the registry's URL and properties. A URL from `-X` overrides the flag, which overrides the file.
    /// Properties apply only if a URL was given, and those of a file that has its own URL apply only to that URL.
    pub(crate) fn url_and_properties(&self, all: &[RegistryProperty]) -> Result<(Option<String>, Properties), Failure> {
        let (flags, file): (Vec<_>, Vec<_>) = all.iter().partition(|property| property.is_flag);
        let of_file = last_url(&file)?;
        let of_flags = last_url(&flags)?;
        let url = of_flags.or_else(|| self.url().map(str::to_owned)).or_else(|| of_file.clone());

        let uses_file = match (&url, &of_file) {
            (Some(url), Some(of_file)) => bare_url(url) == bare_url(of_file),
            (Some(_), None) => true,
            (None, _) => false,
        };

        let mut properties = Vec::new();
        for RegistryProperty { name, value, is_flag } in all.iter().filter(|property| property.name != "url") {
            if *is_flag && url.is_none() {
                return Err(Failure::Usage(format!("the registry's property {name} needs --registry URL")));
            }
            if *is_flag || uses_file {
                properties.push((name.clone(), value.clone().map_err(Failure::Usage)?));
            }
        }
        Ok((url, properties))
    }
}

/// Returns the last URL among these properties, unless it is empty.
fn last_url(properties: &[&RegistryProperty]) -> Result<Option<String>, Failure> {
    let Some(property) = properties.iter().rfind(|property| property.name == "url") else { return Ok(None) };
    let url = property.value.clone().map_err(Failure::Usage)?;
    Ok(if url.is_empty() { None } else { Some(url) })
}

fn bare_url(url: &str) -> &str {
    url.trim().trim_end_matches('/')
}

fn is_bootstrap_host(prober: &Prober, host: &str) -> bool {
    prober.bootstrap().iter().any(|address| host_of(address).eq_ignore_ascii_case(host))
}

fn with_properties(
    mut builder: RegistryBuilder,
    properties: &[(String, String)],
    kafka_login: Option<Sasl>,
) -> Result<RegistryBuilder, Failure> {
    for (name, value) in properties {
        builder = match (name.as_str(), &kafka_login) {
            ("basic.auth.credentials.source", Some(login)) if value.eq_ignore_ascii_case("SASL_INHERIT") => {
                builder.login(login.clone())
            }
            ("basic.auth.credentials.source", _) => builder,
            ("basic.auth.user.info" | "bearer.auth.token", _) if value.is_empty() => builder,
            _ => builder.set(name, value)?,
        };
    }
    Ok(builder)
}

/// Returns the URLs of the bootstrap servers that serve a registry.
async fn discover(prober: &Prober, flag: &str) -> Result<String, Failure> {
    let results = join_all(prober.bootstrap().iter().map(|address| url_of_node(prober, address))).await;
    let urls: Vec<&str> = results.iter().flatten().map(String::as_str).collect();
    if urls.is_empty() {
        let reasons: Vec<String> = results.into_iter().filter_map(Result::err).map(|why| why.to_string()).collect();
        return Err(Failure::error(format!("found no schema registry ({}): name one with {flag}", reasons.join("; "))));
    }
    Ok(urls.join(","))
}

async fn url_of_node(prober: &Prober, address: &str) -> Result<String, Failure> {
    let no_registry = || Failure::error(format!("{address} is no Highwater node with one"));
    let node = prober.open(address).await?;
    node.version(ApiKey::DescribeNodes).map_err(|_| no_registry())?;
    let answer = node.call(&DescribeNodesRequest { only_http_port: true, ..Default::default() }, i16::MAX).await?;
    if answer.http_port == 0 {
        return Err(no_registry());
    }

    let scheme = if answer.has_https { "https" } else { "http" };
    let url = format!("{scheme}://{}:{}", host_of(address), answer.http_port);
    let probe = Registry::builder(&url)?.tls(prober.tls()).retries(0).request_timeout(PROBE_TIMEOUT).build()?;
    let cluster = node.call(&DescribeClusterRequest::default(), i16::MAX).await?.cluster_id;
    if probe.cluster_id().await? != Some(cluster) {
        return Err(Failure::error(format!("{url} belongs to another cluster than {address}")));
    }
    Ok(url)
}

fn host_of(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host)
}
