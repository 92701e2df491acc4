//! Configures a client, and connects it for the first time.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize};
use std::time::Duration;

use parking_lot::Mutex;

use super::{Client, ClientState, RETRY_BACKOFF, SILENT_BROKER};
use crate::bootstrap::{Bootstrap, Protocol};
use crate::connection::route::{Connector, Gate};
use crate::connection::{Connection, Settings};
use crate::error::Result;
use crate::hooks::{HookList, Hooks};
use crate::probe::Prober;
use crate::property::{self, keys};
use crate::sasl::Sasl;
use crate::tls::Tls;

/// Configures a [`Client`].
///
/// ```no_run
/// # use highwater_client::*;
/// # use std::time::Duration;
/// # async fn example() -> Result<()> {
/// let client = Client::builder("broker.example:9092")
///     .client_id("orders")
///     .connect_timeout(Duration::from_secs(3))
///     .request_timeout(Duration::from_secs(10))
///     .wait_for_broker(Duration::from_secs(60))
///     .create_topics(false)
///     .tls(Tls::system())
///     .sasl(Sasl::password_file("orders", "/run/secrets/orders"))
///     .connect()
///     .await?;
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct ClientBuilder {
    bootstrap: String,
    settings: Settings,
    wait: Duration,
    creates_topics: bool,
}

impl ClientBuilder {
    pub(super) fn new(bootstrap: String) -> Self {
        Self {
            bootstrap,
            settings: Settings {
                client_id: "highwater".to_owned(),
                connect_timeout: Duration::from_secs(10),
                request_timeout: Duration::from_secs(30),
                tls: Arc::default(),
                sasl: Arc::default(),
                hooks: HookList::default(),
                gate: None,
            },
            wait: Duration::ZERO,
            creates_topics: true,
        }
    }

    /// Sets the name of this client in the broker's logs and metrics.
    pub fn client_id(mut self, id: impl Into<String>) -> Self {
        self.settings.client_id = id.into();
        self
    }

    /// Sets the time limit for a response.
    pub fn request_timeout(mut self, timeout: Duration) -> Self {
        self.settings.request_timeout = timeout;
        self
    }

    /// Sets the time limit for opening a connection.
    pub fn connect_timeout(mut self, timeout: Duration) -> Self {
        self.settings.connect_timeout = timeout;
        self
    }

    /// Sets how long [`ClientBuilder::connect`] retries while no broker is reachable. By default it does not retry.
    pub fn wait_for_broker(mut self, time: Duration) -> Self {
        self.wait = time;
        self
    }

    /// Sets whether producers ask the broker to create missing topics. The default is `true`, as in Kafka's producers.
    /// [`ProducerBuilder::create_topics`](crate::ProducerBuilder::create_topics) overrides it for one producer.
    pub fn create_topics(mut self, create: bool) -> Self {
        self.creates_topics = create;
        self
    }

    /// Connects with TLS.
    pub fn tls(mut self, tls: Tls) -> Self {
        self.settings.tls = Arc::new(tls);
        self
    }

    /// Authenticates with SASL.
    pub fn sasl(mut self, sasl: Sasl) -> Self {
        self.settings.sasl = Arc::new(sasl);
        self
    }

    /// Adds hooks, such as [`Statistics`](crate::Statistics). They are called in the order in which they were added.
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # async fn example() -> Result<()> {
    /// let statistics = Statistics::new();
    /// let client = Client::builder("localhost:9092").hooks(statistics.clone()).connect().await?;
    /// # Ok(()) }
    /// ```
    pub fn hooks(mut self, hooks: impl Hooks) -> Self {
        self.settings.hooks.add(hooks);
        self
    }

    /// Sets a property by its name in Java or librdkafka.
    ///
    /// ```no_run
    /// # use highwater_client::*;
    /// # async fn example() -> Result<()> {
    /// let client = Client::builder("localhost:9092").set("client.id", "orders")?.connect().await?;
    /// # Ok(()) }
    /// ```
    pub fn set(mut self, key: &str, value: &str) -> Result<Self> {
        match property::javas_name(key) {
            "allow.auto.create.topics" => self.creates_topics = property::boolean(key, value)?,
            "bootstrap.servers" => value.clone_into(&mut self.bootstrap),
            "client.id" => value.clone_into(&mut self.settings.client_id),
            "request.timeout.ms" => self.settings.request_timeout = property::milliseconds(key, value)?,
            "socket.connection.setup.timeout.ms" => {
                self.settings.connect_timeout = property::milliseconds(key, value)?;
            }
            "security.protocol" => {
                let protocol: Protocol =
                    value.parse().map_err(|()| property::invalid_value(key, value, Protocol::NAMES))?;
                Arc::make_mut(&mut self.settings.tls).enable(protocol.has_tls());
                self.add_protocol(Some(protocol));
            }
            _ if key.starts_with("sasl.") && keys::CLIENT.contains(&key) => {
                Arc::make_mut(&mut self.settings.sasl).set(key, value)?;
            }
            _ if keys::CLIENT.contains(&key) => Arc::make_mut(&mut self.settings.tls).set(key, value)?,
            _ => property::check_other(key, value, keys::CLIENT)?,
        }
        Ok(self)
    }

    fn protocol_of_bootstrap(&self) -> Option<Protocol> {
        Bootstrap::parse(&self.bootstrap).ok()?.protocol
    }

    /// Enables TLS and SASL if the security protocol uses them. It never disables what another setting has enabled.
    fn add_protocol(&mut self, protocol: Option<Protocol>) {
        if protocol.is_some_and(Protocol::has_tls) {
            Arc::make_mut(&mut self.settings.tls).enable(true);
        }
        if protocol.is_some_and(Protocol::has_login) {
            Arc::make_mut(&mut self.settings.sasl).enable();
        }
    }

    /// Applies the protocol and the login from the bootstrap string, validates the settings, and returns the bootstrap
    /// addresses.
    fn check(&mut self) -> Result<Vec<String>> {
        property::limit_durations([
            &mut self.settings.connect_timeout,
            &mut self.settings.request_timeout,
            &mut self.wait,
        ]);
        let Bootstrap { addresses, protocol, login } = Bootstrap::parse(&self.bootstrap)?;
        if let Some((user, password)) = login
            && !self.settings.sasl.is_enabled()
        {
            self.settings.sasl = Arc::new(Sasl::password(user, password));
        }
        self.add_protocol(protocol);
        self.settings.tls.check()?;
        self.settings.sasl.check()?;
        Ok(addresses)
    }

    /// Asks a bootstrap address for the brokers, and connects to each at its advertised address.
    ///
    /// Fails if none of them is reachable; the error then lists the reason for each.
    pub async fn connect(mut self) -> Result<Client> {
        let bootstrap = self.check()?;
        let wait = self.wait;
        let client = self.build(bootstrap, None);
        let deadline = tokio::time::Instant::now() + wait;
        let mut has_logged = false;
        while let Err(mut error) = client.connect_to_brokers().await {
            // Where a broker has answered, others are at fault, or their advertised addresses.
            let is_silent = error.is_unanswered() && client.shared.metadata.lock().brokers.is_empty();
            if is_silent && let Some(first) = client.shared.bootstrap.first() {
                let asking = Connection::explain_missing_login(first, &client.shared.settings);
                error = tokio::time::timeout(SILENT_BROKER, asking).await.ok().flatten().unwrap_or(error);
            }
            if !error.is_retriable() || tokio::time::Instant::now() >= deadline {
                return Err(error);
            }
            if !std::mem::replace(&mut has_logged, true) {
                tracing::info!(%error, "waiting up to {wait:?} for a broker");
            }
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
        client.learn_user().await;
        Ok(client)
    }

    fn build(self, bootstrap: Vec<String>, connector: Option<Connector>) -> Client {
        Client {
            trusts_cached_leaders: false,
            shared: Arc::new(ClientState {
                bootstrap,
                connector,
                known_user: Default::default(),
                settings: self.settings,
                metadata: Mutex::default(),
                metadata_version: AtomicU64::new(0),
                connections: Mutex::default(),
                rebootstrapped_at: Mutex::default(),
                silent: Mutex::default(),
                leader_lookups: Mutex::default(),
                connecting: Mutex::default(),
                unreachable: Mutex::default(),
                creates_topics: self.creates_topics,
                next_broker: AtomicUsize::new(0),
            }),
        }
    }
}

/// Internal methods of [`ClientBuilder`] that inspect its settings, or connect in other ways.
#[expect(async_fn_in_trait, reason = "callers use the one implementation, whose futures are `Send`")]
pub trait ClientBuilderExt {
    /// Checks each connection's address and cluster id with `gate`.
    fn gate(self, gate: Arc<Gate>) -> Self;

    /// Whether a setting or the bootstrap list turns on TLS.
    fn has_tls(&self) -> bool;

    /// Whether a setting or the bootstrap list turns on the login.
    fn has_login(&self) -> bool;

    /// Whether a setting or the bootstrap list names a user, a password or a token.
    fn has_secret(&self) -> bool;

    /// Returns the addresses of the bootstrap list.
    fn bootstrap_servers(&self) -> Result<Vec<String>>;

    /// Checks the settings, and returns a prober that uses them to connect to single addresses.
    fn prober(self) -> Result<Prober>;

    /// Builds a client that runs inside a broker and opens its connections through `connector`, and fetches the list of
    /// brokers. It uses no bootstrap address, TLS or login.
    async fn connect_through(self, connector: Connector) -> Result<Client>;
}

impl ClientBuilderExt for ClientBuilder {
    fn gate(mut self, gate: Arc<Gate>) -> Self {
        self.settings.gate = Some(gate);
        self
    }

    fn has_tls(&self) -> bool {
        self.settings.tls.is_enabled() || self.protocol_of_bootstrap().is_some_and(Protocol::has_tls)
    }

    fn has_login(&self) -> bool {
        self.settings.sasl.is_enabled() || self.protocol_of_bootstrap().is_some_and(Protocol::has_login)
    }

    fn has_secret(&self) -> bool {
        self.settings.sasl.has_secret() || Bootstrap::parse(&self.bootstrap).is_ok_and(|list| list.login.is_some())
    }

    fn bootstrap_servers(&self) -> Result<Vec<String>> {
        Ok(Bootstrap::parse(&self.bootstrap)?.addresses)
    }

    fn prober(mut self) -> Result<Prober> {
        Ok(Prober { bootstrap: self.check()?, settings: self.settings })
    }

    async fn connect_through(self, connector: Connector) -> Result<Client> {
        let client = self.build(Vec::new(), Some(connector));
        client.refresh_metadata(Some(&[]), false).await?;
        Ok(client)
    }
}

impl Client {
    /// Returns whether the client was made by [`ClientBuilderExt::connect_through`], inside a node.
    pub(crate) fn is_embedded(&self) -> bool {
        self.shared.connector.is_some()
    }
}
