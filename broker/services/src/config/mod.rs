//! A broker's configuration, from files, environment variables and flags. Flags override variables, and these override
//! files. Unknown keys are errors, with a suggestion.
//!
//! Kafka's broker settings keep Kafka's names: in the file in the table `[kafka]`, in the environment as
//! `HIGHWATER_KAFKA__NUM_PARTITIONS` or as Kafka's images spell them, on the command line as `-D num.partitions=3`.

pub mod address;
mod audit;
pub mod bucket;
mod dev_cluster;
mod environment;
mod error;
mod file;
mod first_topics;
mod first_users;
mod host_limits;
mod http;
mod https_proxy;
mod image_variables;
mod java_pattern;
mod kafka_only;
pub mod keys;
mod limits;
pub mod listeners;
mod logging;
pub(crate) mod name_rules;
mod nodes;
mod of_listener;
mod placeholders;
mod proxy;
mod push;
mod quorum_bootstrap;
mod raw;
#[cfg(test)]
mod reference_page;
mod security;
#[cfg(test)]
mod spellings;
mod sso;
mod suggestion;
mod tls;
mod tokens;
mod volumes;
mod without_effect;

use std::path::PathBuf;
use std::time::Duration;

use highwater_client::internal::suggestion::nearest;
use highwater_common::units;
use highwater_core::config::declared::broker::{self, ReplicaSelector};
use highwater_core::config::declared::coordinator::GROUP_COORDINATOR_APPEND_LINGER_MS;
pub(crate) use highwater_core::config::declared::security::ClientAuth;
use highwater_core::config::declared::security::{PRINCIPAL_BUILDER_CLASS, SECURITY_ENFORCE};
use highwater_core::config::{ConfigDef, Settings, table};

pub(crate) use self::audit::AuditOutput;
pub use self::audit::AuditSettings;
pub use self::dev_cluster::ReservedPort;
pub use self::error::ConfigError;
pub use self::first_topics::FirstTopic;
pub use self::http::{HttpOpen, HttpSettings};
pub use self::kafka_only::KafkaOnlySettings;
pub use self::listeners::KafkaListener;
use self::listeners::ThisHost;
pub use self::nodes::PeerAddress;
use self::of_listener::{find_setting, listener_of};
pub use self::proxy::ProxySettings;
pub use self::push::{ALLOW as PUSH_ALLOW, MIRROR_ALLOW, MIRROR_IAM_HOSTS, PushSettings};
pub(crate) use self::push::{Destination, Hosts};
pub use self::raw::RawConfig;
pub use self::security::{LoginSettings, Password, SaslMechanism, SecuritySettings};
pub use self::sso::{SsoClient, SsoSettings};
pub(crate) use self::tls::PemSource;
pub use self::tls::{StorePasswords, TlsSettings};
pub(crate) use self::tokens::{KeySource, TokenSettings};
pub use self::volumes::has_data;
use crate::base::disk_space::DiskWarning;

/// The checked configuration of a broker.
#[derive(Clone, Debug)]
pub struct Config {
    /// Kafka's node.id.
    pub node_id: i32,
    /// All nodes of the cluster, including this one. Empty for a single node.
    pub nodes: Vec<PeerAddress>,
    /// Whether `cluster.nodes` is set, even if it lists only this node.
    pub has_list: bool,
    /// HOST:PORT to listen on for peers. `None` without peers.
    pub peer: Option<String>,
    /// For a single node that `cluster.nodes` names: its address for peers, and where it listens for them.
    pub future_peer: Option<(PeerAddress, String)>,
    /// The certificates in `tls.dir`, if it is set.
    pub tls: Option<TlsSettings>,
    /// How nodes connect to each other, if that is with TLS.
    pub peer_tls: Option<TlsSettings>,
    /// The data directory.
    pub dir: PathBuf,
    /// A mounted volume that is not used, because the node has data in another directory.
    pub unused_volume: Option<PathBuf>,
    /// Hosts in `max.connections.per.ip.overrides` that had no address at the start.
    pub unresolved_hosts: Vec<String>,
    /// Names of passwords for TLS that are not used, and whose placeholder cannot be replaced.
    pub unresolved_passwords: Vec<String>,
    /// Topics to create if they do not exist.
    pub first_topics: Vec<FirstTopic>,
    /// Settings in the configuration that only Apache Kafka knows.
    pub foreign: KafkaOnlySettings,
    /// Listeners for clients. There is at least one.
    pub listeners: Vec<KafkaListener>,
    /// The load balancers in front of the Kafka listeners and the HTTP ports.
    pub proxy: ProxySettings,
    /// The proxy for requests to the identity provider and the bucket.
    pub https_proxy: highwater_http::Proxy,
    pub sso: Option<SsoSettings>,
    /// The authorization settings that all listeners share.
    pub security: SecuritySettings,
    /// Settings of the audit log.
    pub audit: AuditSettings,
    /// HOST:PORT for HTTP. Port 0 picks a free port.
    pub http: String,
    /// HOST:PORT for a second port with only the schema registry.
    pub registry: Option<String>,
    /// Who may use the HTTP port.
    pub http_access: HttpSettings,
    /// Where subscriptions may send records.
    pub push: PushSettings,
    /// The hosts that mirrors may copy from.
    pub mirror_sources: Vec<Destination>,
    /// The mirror sources that may receive IAM tokens.
    pub iam_hosts: Vec<Destination>,
    /// The broker's rack.
    pub rack: Option<String>,
    /// Whether log lines are JSON.
    pub json_logs: bool,
    /// Log level, or a filter as in `RUST_LOG`.
    pub log_level: String,
    /// Kafka's settings, by name.
    pub kafka_settings: Settings,
    /// Time after which an idle connection is closed (`connections.max.idle.ms`).
    pub max_idle: Duration,
    /// Maximum size of a request (`socket.request.max.bytes`).
    pub max_request_bytes: usize,
    /// Memory for requests in progress (`queued.max.request.bytes`); up to 256 MiB if that is -1.
    pub request_memory_bytes: Option<usize>,
    /// Maximum size of a fetch response (`fetch.max.bytes`).
    pub fetch_max_bytes: usize,
    /// Maximum number of fetch sessions (`max.incremental.fetch.session.cache.slots`).
    pub fetch_sessions: usize,
    /// Whether `replica.selector.class` lets consumers read from replicas in their own rack.
    pub selects_by_rack: bool,
    /// Interval between retention checks (`log.retention.check.interval.ms`).
    pub retention_check: Duration,
    /// How long coordinator writes wait to be batched (`group.coordinator.append.linger.ms`); `None` adapts to the
    /// load.
    pub linger: Option<Duration>,
    /// Disk space that is kept free (`log.free.space.floor.bytes`).
    pub free_space_floor_bytes: u64,
    /// When `cluster health` warns about a disk.
    pub disk_warning: DiskWarning,
    /// Limit of the segment bytes that are written but not fsynced (`log.unsynced.max.bytes`).
    pub unsynced_max_bytes: u64,
    /// A separate directory for the journal (`log.journal.dir`).
    pub journal_dir: Option<PathBuf>,
    /// Size of a journal file (`log.journal.file.bytes`).
    pub journal_file_bytes: u64,
    /// Rate at which old segments are read to verify their checksums (`log.scrub.bytes.per.second`).
    pub scrub_bytes_per_second: u64,
}

/// What `kafka_settings` contains instead of a password.
const HIDDEN: &str = "(hidden)";

impl Config {
    /// Checks all keys and values.
    pub fn resolve(mut given: RawConfig) -> Result<Self, ConfigError> {
        for key in given.own.keys() {
            if keys::find(key).is_none() {
                return Err(unknown_own_key(key));
            }
        }

        given.replace_placeholders()?;
        let unresolved_hosts = given.resolve_limited_hosts();
        // Clients can see Kafka's settings of a broker, and this one.
        given.kafka.extend(given.own.remove_entry(SECURITY_ENFORCE.name()));
        check_own_keys(&mut given)?;
        check_kafka_settings(&mut given)?;
        given.apply_kafka_aliases()?;

        let id = configured_node_id(&given)?;
        check_roles(&broker::PROCESS_ROLES.get(&given.kafka))?;
        let NodeAddresses { node_id, nodes, peer, future_peer, listeners } = node_addresses(&given, id)?;
        without_effect::check(&given, &listeners)?;
        bucket::check(&given)?;

        let (dir, unused_volume) = data_dir(&given);
        let kafka = &given.kafka;
        let linger_ms = u64::try_from(GROUP_COORDINATOR_APPEND_LINGER_MS.get(kafka)).ok();

        let http = http_bind(keys::NODE_HTTP.name(), &keys::NODE_HTTP.get(&given.own), 8080, &listeners)?;
        let registry = keys::NODE_REGISTRY.get(&given.own);
        let registry = registry.map(|address| http_bind(keys::NODE_REGISTRY.name(), &address, 8081, &listeners));
        Ok(Self {
            node_id,
            tls: tls::of_directory(&given)?,
            peer_tls: if nodes.is_empty() { tls::of_directory(&given)? } else { tls::for_peers(&given)? },
            nodes,
            has_list: keys::CLUSTER_NODES.is_set(&given.own),
            peer,
            future_peer,
            dir,
            unused_volume,
            unresolved_hosts,
            first_topics: first_topics::parse_first_topics(&keys::CLUSTER_TOPICS.get(&given.own))?,
            https_proxy: https_proxy::read(&given)?,
            sso: SsoSettings::read(&given, &listeners)?,
            proxy: ProxySettings::read(&given, &listeners)?,
            listeners,
            security: SecuritySettings::read(&given)?,
            audit: AuditSettings::parse(&keys::AUDIT_TO.get(&given.own), &keys::AUDIT_EVENTS.get(&given.own))?,
            http,
            registry: registry.transpose()?,
            http_access: HttpSettings::read(&given)?,
            push: PushSettings::read(&given)?,
            iam_hosts: Destination::read_iam_hosts(&given)?,
            mirror_sources: Destination::read(&given, MIRROR_ALLOW)?,
            rack: keys::NODE_RACK.get(&given.own).or(broker::BROKER_RACK.get(kafka)),
            json_logs: keys::LOG_FORMAT.get(&given.own) == keys::LogFormat::Json,
            log_level: logging::checked_level(&keys::LOG_LEVEL.get(&given.own))?,
            max_idle: Duration::from_millis(broker::CONNECTIONS_MAX_IDLE_MS.limit(kafka).min(u64::from(u32::MAX))),
            max_request_bytes: broker::SOCKET_REQUEST_MAX_BYTES.size_limit(kafka),
            request_memory_bytes: usize::try_from(broker::QUEUED_MAX_REQUEST_BYTES.get(kafka)).ok(),
            fetch_max_bytes: broker::FETCH_MAX_BYTES.size_limit(kafka),
            fetch_sessions: broker::MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS.size_limit(kafka),
            selects_by_rack: broker::REPLICA_SELECTOR_CLASS.get(kafka) == Some(ReplicaSelector::RackAware),
            retention_check: Duration::from_millis(broker::LOG_RETENTION_CHECK_INTERVAL_MS.limit(kafka)),
            linger: linger_ms.map(Duration::from_millis),
            free_space_floor_bytes: broker::LOG_FREE_SPACE_FLOOR_BYTES.limit(kafka),
            disk_warning: DiskWarning {
                percent: keys::DISK_WARNING_PERCENT.limit(&given.own),
                time_to_full: Duration::from_millis(keys::DISK_WARNING_MS.limit(&given.own)),
            },
            unsynced_max_bytes: broker::LOG_UNSYNCED_MAX_BYTES.limit(kafka),
            journal_dir: broker::LOG_JOURNAL_DIR.get(kafka).map(PathBuf::from),
            journal_file_bytes: broker::LOG_JOURNAL_FILE_BYTES.limit(kafka),
            scrub_bytes_per_second: broker::LOG_SCRUB_BYTES_PER_SECOND.limit(kafka),
            unresolved_passwords: given.unresolved_passwords.into_keys().collect(),
            foreign: given.foreign,
            kafka_settings: without_passwords(given.kafka),
        })
    }

    /// Logs settings that have no effect, or an effect that is probably unintended.
    pub fn log_warnings(&self) {
        self.foreign.log();
        self.log_settings_without_effect();
        self.security.log_warnings(&self.listeners);
        self.log_unused_listeners();
        self.log_unused_principal_builders();
        self.log_http_warnings();
        self.log_missing_bucket();
        for setting in &self.unresolved_passwords {
            tracing::warn!(%setting, "ignoring an unused password whose placeholder cannot be replaced");
        }
        for host in &self.unresolved_hosts {
            tracing::warn!(%host, "ignoring a host in max.connections.per.ip.overrides whose name does not resolve");
        }
        if let Some(volume) = &self.unused_volume {
            tracing::warn!(
                dir = %self.dir.display(), volume = %volume.display(),
                "the volume is not used, because the node has data in another directory; to use the volume, stop the node and copy the data there"
            );
        }
    }

    /// Logs custom principal builder classes, which are ignored. One that would affect access has already failed the
    /// start.
    fn log_unused_principal_builders(&self) {
        for (setting, class) in &self.kafka_settings {
            if setting.ends_with(PRINCIPAL_BUILDER_CLASS.name()) && !class.is_empty() && !security::is_kafkas(class) {
                tracing::warn!(%setting, %class, "ignoring a class that cannot be loaded, because there is no JVM here");
            }
        }
    }

    /// Logs settings for listeners that do not exist.
    fn log_unused_listeners(&self) {
        for key in self.kafka_settings.keys() {
            if let Some(name) = listener_of(key)
                && !self.has_listener(name)
            {
                tracing::warn!(setting = key, "ignoring a setting of a listener that does not exist; see listeners");
            }
        }
    }

    /// Whether a listener for clients or for peers has this name.
    fn has_listener(&self, name: &str) -> bool {
        let for_clients = self.listeners.iter().map(|listener| listener.name.as_str());
        let for_peers = listeners::names_for_peers(&self.kafka_settings);
        for_clients.chain(for_peers.iter().map(String::as_str)).any(|known| known.eq_ignore_ascii_case(name))
    }

    /// Checks a node that has no data yet. It must know its cluster, and its directory must not contain Apache Kafka's
    /// data.
    pub fn check_new_node(&self) -> Result<(), ConfigError> {
        if has_data(&self.dir) {
            return Ok(());
        }
        if !self.has_list && !self.foreign.cluster_signs.is_empty() {
            return Err(kafka_only::node_list_missing(&self.foreign.cluster_signs, self.node_id, &host_name()));
        }
        match kafka_only::find_kafka_data(&self.dir) {
            Some(found) => Err(ConfigError::BadValue(format!(
                "the data directory {} has data of Apache Kafka in it ({}), which Highwater cannot read and will not change: use an empty directory or volume, and copy the topics from a running Kafka, with `highwater mirror`",
                self.dir.display(),
                found.display()
            ))),
            None => Ok(()),
        }
    }
}

/// Validates the values of Highwater's own settings, and normalizes their spelling.
fn check_own_keys(given: &mut RawConfig) -> Result<(), ConfigError> {
    for (key, value) in &mut given.own {
        let def = keys::find(key).expect("the names were checked");
        // An empty value counts as not set, unless the code that reads the key rejects it.
        if !value.trim().is_empty() {
            *value = checked_value(def, key, value)?;
        }
    }
    Ok(())
}

/// Checks a value, which may have a unit, and returns its canonical spelling.
fn checked_value(def: &ConfigDef, key: &str, value: &str) -> Result<String, ConfigError> {
    let plain = units::setting(key, value).map_err(ConfigError::BadValue)?;
    def.check(&plain).map_err(ConfigError::BadValue)
}

/// Checks the names and values of Kafka's settings, and gives the values their canonical spelling.
fn check_kafka_settings(given: &mut RawConfig) -> Result<(), ConfigError> {
    for (key, value) in &mut given.kafka {
        let def = find_setting(key).ok_or_else(|| unknown_kafka_key(key))?;
        *value = checked_value(def, key, value)?;
    }

    if let Some((written, meant)) = given.foreign.misspelt() {
        return Err(ConfigError::BadValue(format!("unknown setting {written}: did you mean {meant}?")));
    }
    Ok(())
}

/// Returns the node's id, if any of its three keys sets one. A negative id counts as none.
fn configured_node_id(given: &RawConfig) -> Result<Option<i32>, ConfigError> {
    // An unset variable in `--id "$ID"` must not make every node node 1.
    if keys::NODE_ID.if_set(&given.own) == Some(None) {
        return Err(ConfigError::BadValue(format!("{} is empty: set it to a number", keys::NODE_ID)));
    }

    let own = keys::NODE_ID.get(&given.own);
    let id = own.or(broker::NODE_ID.if_set(&given.kafka)).or(broker::BROKER_ID.if_set(&given.kafka));
    Ok(id.filter(|id| *id >= 0))
}

/// Hides the passwords in settings that are shown to clients. Listeners keep the real ones in their own settings.
fn without_passwords(mut settings: Settings) -> Settings {
    for (key, value) in &mut settings {
        if find_setting(key).is_some_and(ConfigDef::is_sensitive) {
            HIDDEN.clone_into(value);
        }
    }
    settings
}

/// Returns the data directory, and a mounted volume that is not used.
fn data_dir(given: &RawConfig) -> (PathBuf, Option<PathBuf>) {
    let dir = PathBuf::from(keys::NODE_DIR.get(&given.own));
    let volume = keys::NODE_VOLUMES.get(&given.own).and_then(|volumes| volumes::mounted(&volumes));
    match volume {
        Some(volume) if !has_data(&dir) => (volume, None),
        volume => (dir, volume),
    }
}

/// A node's id, its cluster, and the addresses that it listens on.
struct NodeAddresses {
    node_id: i32,
    nodes: Vec<PeerAddress>,
    peer: Option<String>,
    future_peer: Option<(PeerAddress, String)>,
    listeners: Vec<KafkaListener>,
}

fn node_addresses(given: &RawConfig, id: Option<i32>) -> Result<NodeAddresses, ConfigError> {
    let host = host_name();
    let mut nodes = nodes::parse_nodes(&keys::CLUSTER_NODES.get(&given.own))?;
    quorum_bootstrap::assign_id(given, &mut nodes, id, &host)?;
    let this = if nodes.is_empty() { None } else { Some(nodes::this_node(&nodes, id, &host)?.clone()) };
    let name = match &this {
        Some(node) if node.host != "localhost" => &node.host,
        _ => &host,
    };

    // A list with only this node means a single node without peers.
    let is_alone = nodes.len() < 2;
    let listeners = listeners::for_clients(given, &ThisHost { name, is_alone })?;
    let node_id = this.as_ref().map(|node| node.node_id).or(id).unwrap_or(1);
    let peer = match keys::NODE_PEER.get(&given.own) {
        Some(peer) => Ok(Some(peer)),
        None => peer_bind(given, this.as_ref(), &listeners),
    };

    if is_alone {
        // Kafka's settings for TLS between nodes are only read for a list of several nodes, and the port must not open without them.
        let is_usable = tls::for_peers(given).ok() == tls::of_directory(given).ok();
        let future_peer = if is_usable { this.zip(peer.ok().flatten()) } else { None };
        return Ok(NodeAddresses { node_id, nodes: Vec::new(), peer: None, future_peer, listeners });
    }

    let peer = peer?;
    if let Some(bind) = &peer
        && !bind.ends_with(":0")
        && let Some(taken) = listeners.iter().find(|listener| listener.bind == *bind)
    {
        return Err(ConfigError::BadValue(format!(
            "{} is used for clients ({}) and for other nodes: set another port in cluster.nodes, on all nodes",
            taken.bind, taken.name
        )));
    }
    Ok(NodeAddresses { node_id, nodes, peer, future_peer: None, listeners })
}

/// Returns the address on which a node without `node.peer` listens for its peers. If all client listeners are on
/// loopback, it binds only the address under which the node is listed.
fn peer_bind(
    given: &RawConfig,
    this: Option<&PeerAddress>,
    listeners: &[KafkaListener],
) -> Result<Option<String>, ConfigError> {
    let Some(this) = this else { return listeners::for_peers(given, None) };
    let exact_host = listeners::are_on_loopback(listeners).then(|| this.exact_bind_host());
    let listed = exact_host.map_or_else(|| this.bind(), |host| address::joined(host, this.port));
    Ok(Some(listeners::for_peers(given, exact_host)?.unwrap_or(listed)))
}

/// Returns the HOST:PORT of an HTTP port.
fn http_bind(key: &str, address: &str, usual_port: u16, listeners: &[KafkaListener]) -> Result<String, ConfigError> {
    let bind = listeners::with_host(address, listeners);
    match address::split(&bind) {
        Some((_, Some(_))) => Ok(bind),
        _ => Err(ConfigError::BadValue(format!("{key} {address} is not HOST:PORT, as in 0.0.0.0:{usual_port}"))),
    }
}

/// Returns this host's name.
fn host_name() -> String {
    crate::base::platform::host_name().unwrap_or_else(|| "localhost".to_owned())
}

/// Rejects Kafka's nodes that are only a broker or only a controller.
fn check_roles(roles: &[String]) -> Result<(), ConfigError> {
    match roles {
        [role] if ["broker", "controller"].contains(&role.to_lowercase().as_str()) => {
            Err(ConfigError::BadValue(format!(
                "process.roles {role}: every node is broker and controller. Remove process.roles and all nodes that are only controllers, and list all brokers in cluster.nodes"
            )))
        }
        _ => Ok(()),
    }
}

fn unknown_own_key(key: &str) -> ConfigError {
    let is_kafkas = table::BROKER.find(key).is_some();
    let suggestion = if is_kafkas {
        Some(format!("{key} in the table [kafka]"))
    } else {
        nearest(key, keys::all().map(|def| def.name))
    };
    ConfigError::UnknownKey { key: key.to_owned(), suggestion }
}

fn unknown_kafka_key(key: &str) -> ConfigError {
    let suggestion = nearest(key, table::BROKER.iter().map(|def| def.name));
    ConfigError::UnknownKey { key: key.to_owned(), suggestion }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::path::Path;

    use super::*;

    fn kafka(key: &str, value: &str) -> RawConfig {
        RawConfig { kafka: Settings::from([(key.to_owned(), value.to_owned())]), ..RawConfig::default() }
    }

    #[test]
    fn an_unknown_key_is_rejected_with_a_suggestion() {
        let error = Config::resolve(kafka("num.partition", "3")).expect_err("unknown");
        assert_eq!(error.to_string(), "unknown configuration key num.partition; did you mean num.partitions?");
        let own = RawConfig { own: BTreeMap::from([("node.dri".to_owned(), "x".to_owned())]), ..RawConfig::default() };
        assert!(Config::resolve(own).expect_err("unknown").to_string().contains("node.dir"));
    }

    /// A host name in `max.connections.per.ip.overrides` stopped the start.
    #[test]
    fn hosts_with_a_limit_are_resolved() {
        const LIMITS: &str = "max.connections.per.ip.overrides";
        // The second name fails without a request to a name server.
        let config = Config::resolve(kafka(LIMITS, "localhost:7, no\0host:0,[::2]:5,10.0.0.7:0")).expect("good");
        let list = &config.kafka_settings[LIMITS];
        assert!(list.contains("127.0.0.1:7,") && list.ends_with(":7,[::2]:5,10.0.0.7:0"), "{list}");
        assert_eq!(config.unresolved_hosts, ["no\0host"]);
    }

    /// A TLS password with a placeholder that cannot be replaced stopped the start of a node without TLS.
    #[test]
    fn a_placeholder_in_a_password_is_rejected_only_with_tls() {
        for key in ["ssl.keystore.password", "ssl.truststore.password", "listener.name.ssl.ssl.key.password"] {
            let mut given = kafka(key, "${X}");
            assert_eq!(Config::resolve(given.clone()).expect("no TLS").unresolved_passwords, [key]);

            given.define("listeners", "SSL://127.0.0.1:0");
            given.define("ssl.keystore.location", "/store.p12");
            let error = Config::resolve(given).expect_err("TLS").to_string();
            assert!(error.starts_with(&format!("{key}: the value has a placeholder")), "{error}");
        }
    }

    /// A custom `principal.builder.class` stopped the start of a node that has no users.
    #[test]
    fn a_foreign_principal_builder_is_rejected_only_with_users() {
        let given = kafka("principal.builder.class", "a.B");
        Config::resolve(given.clone()).expect("no users");
        for (key, value) in [
            ("authorizer.class.name", "kafka.security.authorizer.AclAuthorizer"),
            ("listeners", "SASL_PLAINTEXT://127.0.0.1:0"),
            ("listeners", "SSL://127.0.0.1:0"),
        ] {
            let mut given = given.clone();
            given.define(key, value);
            given.define("ssl.keystore.location", "/store.p12");
            let error = Config::resolve(given).expect_err(value).to_string();
            assert!(error.contains("a.B cannot be loaded"), "{error}");
        }
    }

    #[test]
    fn a_bad_value_names_key_and_value() {
        let error = Config::resolve(kafka("num.partitions", "many")).expect_err("not a number").to_string();
        assert!(error.contains("num.partitions") && error.contains("many"), "{error}");

        for (key, value, words) in
            [("ssl.client.auth", "maybe", "none, requested, required"), ("log.format", "jsno", "text, json")]
        {
            let mut given = RawConfig::default();
            given.define(key, value);
            let error = Config::resolve(given).expect_err(value).to_string();
            assert_eq!(error, format!("Invalid value {value} for configuration {key}: String must be one of: {words}"));
        }
    }

    /// `-D log.retention.ms=7d` was rejected, although `topic create -c retention.ms=7d` works.
    #[test]
    fn values_may_have_units() {
        let variable = ("HIGHWATER_KAFKA__LOG_RETENTION_MS".to_owned(), "7d".to_owned());
        let sources =
            [RawConfig::from_environment([variable].into_iter(), &[]).expect("good"), kafka("log.retention.ms", "7d")];
        for source in sources {
            let config = Config::resolve(source).expect("good");
            assert_eq!(config.kafka_settings["log.retention.ms"], "604800000");
        }
        let config = Config::resolve(kafka("log.journal.file.bytes", "8MiB")).expect("good");
        assert_eq!(config.journal_file_bytes, 8 << 20);
        let error = Config::resolve(kafka("log.retention.ms", "7x")).expect_err("no unit").to_string();
        assert!(error.contains("log.retention.ms") && error.contains("7x"), "{error}");
    }

    #[test]
    fn kafkas_names_for_addresses_and_directories_work() {
        let mut given = kafka("listeners", "PLAINTEXT://:9099");
        given.kafka.insert("advertised.listeners".to_owned(), "PLAINTEXT://broker.example:9099".to_owned());
        given.kafka.insert("log.dirs".to_owned(), "/kafka".to_owned());
        let config = Config::resolve(given).expect("good");
        let listener = &config.listeners[0];
        assert_eq!(
            (listener.bind.as_str(), listener.host.as_str(), listener.port),
            ("0.0.0.0:9099", "broker.example", Some(9099))
        );
        assert_eq!(config.dir.to_str(), Some("/kafka"));
        let error = Config::resolve(kafka("log.dirs", "/a,/b")).expect_err("two").to_string();
        assert!(error.contains("log.dirs /a,/b"), "{error}");
    }

    /// The voters are given as for Apache Kafka's images.
    #[test]
    fn kafkas_voters_are_the_nodes() {
        let mut given = kafka("controller.quorum.voters", "1@a:9093,2@b:9093,3@c:9093");
        for (key, value) in [("node.id", "2"), ("process.roles", "broker,controller")] {
            given.kafka.insert(key.to_owned(), value.to_owned());
        }
        given.kafka.insert("listeners".to_owned(), "PLAINTEXT://:9092,CONTROLLER://:19093".to_owned());
        let config = Config::resolve(given.clone()).expect("good");
        assert_eq!((config.node_id, config.nodes.len(), config.peer.as_deref()), (2, 3, Some("0.0.0.0:19093")));
        assert_eq!((config.listeners.len(), config.listeners[0].host.as_str()), (1, "b"));
        given.kafka.insert("process.roles".to_owned(), "controller".to_owned());
        let error = Config::resolve(given).expect_err("one role").to_string();
        assert!(error.starts_with("process.roles controller: every node is broker and controller"), "{error}");
    }

    /// `-D log.dirs=…` did not override `node.dir` in the file.
    #[test]
    fn later_sources_override_earlier_ones_by_either_name() {
        let own = |key: &str, value: &str| RawConfig {
            own: BTreeMap::from([(key.to_owned(), value.to_owned())]),
            ..RawConfig::default()
        };
        let dir = |given: RawConfig| Config::resolve(given).expect("good").dir;
        assert_eq!(dir(own("node.dir", "/file").overridden_by(kafka("log.dirs", "/flag"))), Path::new("/flag"));
        assert_eq!(dir(kafka("log.dirs", "/file").overridden_by(own("node.dir", "/flag"))), Path::new("/flag"));
        let both = RawConfig { kafka: kafka("log.dirs", "/kafkas").kafka, ..own("node.dir", "/ours") };
        assert_eq!(dir(both), Path::new("/ours"));
        let id = own("node.id", "7").overridden_by(kafka("node.id", "8"));
        assert_eq!(Config::resolve(id).expect("good").node_id, 8);
        assert_eq!(Config::resolve(kafka("broker.id", "9")).expect("good").node_id, 9);
    }

    #[test]
    fn a_list_of_nodes_opens_a_port_for_peers() {
        let resolved = |list: &str, id: &str| {
            let own = [("cluster.nodes", list), ("node.id", id), ("node.kafka", "0.0.0.0:9092")];
            let own = own.map(|(key, value)| (key.to_owned(), value.to_owned()));
            Config::resolve(RawConfig { own: BTreeMap::from(own), ..RawConfig::default() }).expect("good")
        };
        let config = resolved("1=a:1,2=b:2", "2");
        assert_eq!((config.node_id, config.nodes.len(), config.peer.as_deref()), (2, 2, Some("0.0.0.0:2")));
        let alone = resolved("2=b:2", "2");
        assert_eq!((alone.node_id, alone.nodes.len(), alone.peer), (2, 0, None));
    }

    /// A node that served clients only on its own host listened on all addresses for its peers, and in a container
    /// for HTTP.
    #[test]
    fn other_ports_stay_off_the_network_if_the_kafka_port_does() {
        for (listeners, nodes, peer, http) in [
            ("PLAINTEXT://127.0.0.1:9092", "1=a:1,2=b:2", "a:1", "127.0.0.1:8080"),
            ("PLAINTEXT://[::ffff:127.0.0.1]:9092", "1=a:1,2=b:2", "a:1", "127.0.0.1:8080"),
            ("PLAINTEXT://[::1]:9092,CONTROLLER://:3", "1=localhost:3,2=localhost:4", "127.0.0.1:3", "127.0.0.1:8080"),
            ("PLAINTEXT://localhost:9092,CONTROLLER://0.0.0.0:3", "1=a:3,2=b:3", "0.0.0.0:3", "127.0.0.1:8080"),
            ("PLAINTEXT://:9092,CONTROLLER://:3", "1=a:3,2=b:3", "0.0.0.0:3", "0.0.0.0:8080"),
        ] {
            let mut given = kafka("listeners", listeners);
            let own = [("cluster.nodes", nodes), ("node.id", "1"), ("node.http", ":8080")];
            given.own.extend(own.map(|(key, value)| (key.to_owned(), value.to_owned())));
            let config = Config::resolve(given).expect("good");
            assert_eq!((config.peer.as_deref(), config.http.as_str()), (Some(peer), http), "{listeners}");
        }
    }

    #[test]
    fn clients_and_nodes_need_ports_of_their_own() {
        let own = [("cluster.nodes", "1=a:9093,2=b:9093"), ("node.id", "1"), ("node.kafka", "0.0.0.0:9093")];
        let own = own.map(|(key, value)| (key.to_owned(), value.to_owned()));
        let error =
            Config::resolve(RawConfig { own: BTreeMap::from(own), ..RawConfig::default() }).expect_err("one port");
        assert!(
            error.to_string().starts_with("0.0.0.0:9093 is used for clients (PLAINTEXT) and for other nodes"),
            "{error}"
        );
    }

    #[test]
    fn flags_win_over_the_environment_and_that_over_the_file() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("highwater.toml");
        std::fs::write(&path, "[node]\nid = 7\ndir = \"/file\"\n[kafka]\n\"num.partitions\" = 2\n").expect("writes");
        let file = RawConfig::from_file(&path).expect("reads");
        let environment = [("HIGHWATER_NODE__DIR", "/env"), ("HIGHWATER_KAFKA__NUM_PARTITIONS", "3"), ("HOME", "/")];
        let environment = environment.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned()));
        let environment = RawConfig::from_environment(environment, &[]).expect("good");
        let config =
            Config::resolve(file.overridden_by(environment).overridden_by(kafka("num.partitions", "4"))).expect("good");
        assert_eq!((config.node_id, config.dir.to_str()), (7, Some("/env")));
        assert_eq!(config.kafka_settings.get("num.partitions").map(String::as_str), Some("4"));
    }

    /// Three services with these settings formed three separate clusters.
    #[test]
    fn a_new_node_must_know_the_cluster_that_its_settings_imply() {
        let dir = tempfile::tempdir().expect("a directory");
        let checked = |variables: &[(&str, &str)]| {
            let own = ("HIGHWATER_NODE__DIR", dir.path().to_str().expect("a plain name"));
            let variables =
                variables.iter().chain([&own]).map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
            let given = RawConfig::from_environment(variables, &[]).expect("good");
            Config::resolve(given).and_then(|config| config.check_new_node()).map_err(|error| error.to_string())
        };
        let alone = [("KAFKA_BROKER_ID", "1"), ("KAFKA_ZOOKEEPER_CONNECT", "zookeeper:2181")];
        assert_eq!(checked(&alone), Ok(()));
        for (name, value) in [
            ("KAFKA_BROKER_ID", "2"),
            ("KAFKA_CFG_NODE_ID", "3"),
            ("KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR", "3"),
            ("KAFKA_ZOOKEEPER_CONNECT", "zoo1:2181,zoo2:2181"),
        ] {
            let error = checked(&[(name, value)]).expect_err("others");
            assert!(error.starts_with(&format!("{name}={value} belongs to a cluster")), "{error}");
            assert!(error.contains("HIGHWATER_NODES=1=HOST:9093,2=HOST:9093"), "{error}");
        }
        assert_eq!(checked(&[("KAFKA_BROKER_ID", "2"), ("HIGHWATER_NODES", "2=kafka:9093")]), Ok(()));
        std::fs::write(dir.path().join("identity"), "").expect("writes");
        assert_eq!(checked(&[("KAFKA_BROKER_ID", "2")]), Ok(()), "a node with data may start");
    }

    /// The node started empty beside Kafka's data.
    #[test]
    fn a_directory_with_kafkas_data_is_rejected() {
        let dir = tempfile::tempdir().expect("a directory");
        let below = dir.path().join("kafka/data");
        std::fs::create_dir_all(&below).expect("creates");
        std::fs::write(below.join("meta.properties"), "version=1\n").expect("writes");
        let own = BTreeMap::from([("node.dir".to_owned(), dir.path().display().to_string())]);
        let config = Config::resolve(RawConfig { own, ..RawConfig::default() }).expect("good");
        let error = config.check_new_node().expect_err("Kafka's").to_string();
        assert!(error.contains(&format!("{} has data of Apache Kafka", dir.path().display())), "{error}");
    }
}
