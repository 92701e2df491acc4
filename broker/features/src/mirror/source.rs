//! The clients of a mirror's source cluster and of its schema registry.

use std::sync::Arc;

use highwater_client::internal::{ClientBuilderExt, Gate, RegistryBuilderExt, Resolving};
use highwater_client::registry::{Registry, RegistryError};
use highwater_client::{Client, ClientBuilder};
use highwater_common::source_token;
use highwater_core::controller::mirrors::Mirror;
use highwater_http::{AddressCheck, SystemNetwork, allowed_addresses};
use highwater_services::config::address;
use highwater_services::outgoing::Guard;
use tokio::sync::OnceCell;

use super::CLIENT_ID_PREFIX;
use super::settings::{MirrorSettings, properties};
use super::token::add_login;
use crate::mirror::service::Mirrors;
use crate::mirror::service::{REGISTRY, SOURCE};

/// The clients for a mirror's source cluster and registry, for one revision of the mirror.
pub struct Source {
    pub settings: MirrorSettings,
    builder: ClientBuilder,
    client: OnceCell<Client>,
    registry: Option<Registry>,
}

impl Source {
    /// Creates the clients for a mirror's source and checks its settings, without connecting yet. A mirror without a
    /// cluster id accepts any cluster.
    pub fn new(mirrors: &Mirrors, mirror: &Mirror) -> Result<Self, String> {
        let (builder, guards) =
            add_login(mirrors, mirror, builder(mirror)?).map_err(|why| format!("{SOURCE}: {why}"))?;
        let registry = mirror.settings.get(REGISTRY).map(|urls| registry(mirrors, mirror, urls));
        Ok(Self {
            settings: MirrorSettings::parse(&mirror.settings)?,
            builder: builder.gate(gate(guards, mirror)),
            client: OnceCell::new(),
            registry: registry.transpose().map_err(|why| format!("{REGISTRY}: {why}"))?,
        })
    }

    /// Returns the client. The first call that succeeds connects it.
    pub async fn client(&self) -> Result<Client, String> {
        let client = self.client.get_or_try_init(|| self.builder.clone().connect()).await;
        // The client advises `--tls`, which is the flag for this cluster. Its error has only the finished text.
        client.cloned().map_err(|error| error.to_string().replace("--tls", "--source-tls"))
    }

    pub fn registry(&self) -> Option<&Registry> {
        self.registry.as_ref()
    }
}

fn builder(mirror: &Mirror) -> Result<ClientBuilder, String> {
    let bootstrap = mirror.settings.get(SOURCE).ok_or("a mirror needs a source: name its brokers as HOST:PORT")?;
    let mut builder = Client::builder(bootstrap).client_id(format!("{CLIENT_ID_PREFIX}{}", mirror.name));
    for (key, value) in properties(mirror, SOURCE).filter(|(key, _)| !source_token::PROPERTIES.contains(key)) {
        builder = builder.set(key, value).map_err(|error| format!("{SOURCE}: {error}"))?;
    }

    // The client would ignore these, and connect without.
    let has_any = |prefix| properties(mirror, SOURCE).any(|(key, _)| key.starts_with(prefix));
    if has_any("ssl.") && !builder.has_tls() {
        return Err(
            "the source has settings for TLS, but no TLS: set source.security.protocol to ssl or sasl_ssl".into()
        );
    }
    if has_any("sasl.") && !builder.has_login() {
        return Err("the source has settings for a login, but no login: set source.security.protocol to sasl_ssl or \
                    sasl_plaintext"
            .into());
    }
    Ok(builder)
}

fn registry(mirrors: &Mirrors, mirror: &Mirror, urls: &str) -> Result<Registry, RegistryError> {
    let pace = mirrors.pace(&mirrors.cluster.image(), urls);
    let gate = gate(vec![Arc::clone(&mirrors.guard)], mirror);
    let mut builder = Registry::builder(urls)?.retries(1).pace(pace).gate(gate);
    for (key, value) in properties(mirror, REGISTRY) {
        builder = builder.set(key, value)?;
    }
    builder.build()
}

fn gate(guards: Vec<Arc<Guard>>, mirror: &Mirror) -> Arc<Gate> {
    let resolve = move |text: &str| -> Resolving {
        let guards = guards.clone();
        let parts = address::split(&text.to_ascii_lowercase());
        Box::pin(async move {
            let Some((host, Some(port))) = parts else { return Err("it is not HOST:PORT".to_owned()) };
            let guards: Vec<&dyn AddressCheck> = guards.iter().map(|guard| &**guard as _).collect();
            allowed_addresses(&SystemNetwork, &guards, &host, port).await.map_err(|error| error.to_string())
        })
    };
    let cluster_id = if mirror.source_cluster_id.is_empty() { None } else { Some(mirror.source_cluster_id.clone()) };
    Arc::new(Gate { resolve: Box::new(resolve), cluster_id })
}
