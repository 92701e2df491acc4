//! Settings written for Apache Kafka, from variables of its images and from properties files. Kafka ignores names that
//! it does not know, so unknown ones are logged here instead of rejected.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use highwater_client::internal::suggestion::distance;
use highwater_text::providers;

use super::of_listener::find_setting;
use super::{ConfigError, RawConfig, image_variables, listeners};

/// Prefixes of variables that configure a JVM, ZooKeeper or an image's scripts, and of those that Kubernetes sets for a
/// Service called "kafka". They have no effect here.
const WITHOUT_EFFECT: &[&str] = &[
    "CLUSTER_ID",
    "KAFKA_CLASSPATH",
    "KAFKA_CLIENT_LISTENER_NAME",
    // For logins of controllers, which know each other without.
    "KAFKA_CONTROLLER_PASSWORD",
    "KAFKA_CONTROLLER_USER",
    "KAFKA_CLUSTER_ID",
    "KAFKA_CREATE_TOPICS_SEPARATOR",
    "KAFKA_DEBUG",
    "KAFKA_ENABLE_KRAFT",
    "KAFKA_GC_",
    "KAFKA_HEAP_OPTS",
    "KAFKA_JMX_",
    "KAFKA_JVM_",
    "KAFKA_KRAFT_CLUSTER_ID",
    "KAFKA_LOG4J_",
    "KAFKA_OPTS",
    "KAFKA_PORT",
    "KAFKA_SERVICE_",
    "KAFKA_TOOLS_LOG4J_",
];

/// The property with which `KAFKA_OPTS` names the file of Java's login configuration.
const LOGIN_FILE: &str = "-Djava.security.auth.login.config=";

/// Settings that are above 1 only in a cluster of several brokers.
const CLUSTER_SETTINGS: &[&str] = &[
    "broker.id",
    "node.id",
    "default.replication.factor",
    "offsets.topic.replication.factor",
    "transaction.state.log.replication.factor",
];

/// What a configuration for Apache Kafka contains beside the settings that Highwater knows.
#[derive(Clone, Debug, Default)]
pub struct KafkaOnlySettings {
    /// Whether the node was given any configuration written for Apache Kafka.
    pub is_present: bool,
    /// The settings, as written, which indicate that the configuration is meant for a cluster of several brokers.
    pub cluster_signs: Vec<String>,
    /// Names of settings that have no effect, because Highwater has no JVM and no storage format step.
    without_effect: BTreeSet<String>,
    /// Names of settings that do not exist.
    unknown: BTreeSet<String>,
    /// The setting, as written, with which a plug-in for tiered storage would encrypt objects.
    pub(super) encryption: Option<String>,
    /// The file that contains Java's login configuration.
    pub(super) login_file: Option<PathBuf>,
    /// `advertised.host.name` of Kafka 2 and older.
    advertised_host: Option<String>,
    /// The value of `advertised.port`, a setting of Kafka 2 and older.
    advertised_port: Option<String>,
}

/// Settings without which a node would serve clients that it should reject.
const PROTECTING: [&str; 6] = [
    "allow.everyone.if.no.acl.found",
    "authorizer.class.name",
    "listener.security.protocol.map",
    "sasl.enabled.mechanisms",
    "ssl.client.auth",
    "super.users",
];

/// Returns the setting in [`PROTECTING`] that a name of a setting or a variable differs from by at most two edits.
fn similar_protecting_setting(written: &str) -> Option<&'static str> {
    let dotted = written.to_lowercase().replace('_', ".");
    let mut name = dotted.trim_start_matches("kafka.").trim_start_matches("cfg.");
    if let Some(rest) = name.strip_prefix("listener.name.")
        && let Some((_listener, setting)) = rest.split_once('.')
        && !PROTECTING.contains(&setting)
    {
        name = setting;
    }
    PROTECTING.into_iter().find(|known| name.len() <= known.len() + 2 && distance(name, known) <= 2)
}

impl KafkaOnlySettings {
    /// Returns an unknown setting that is most likely a misspelt one for security, with the name that was meant.
    pub(super) fn misspelt(&self) -> Option<(&str, &'static str)> {
        for written in &self.unknown {
            if let Some(meant) = similar_protecting_setting(written) {
                return Some((written, meant));
            }
        }
        None
    }

    /// Logs the names of the Kafka settings that have no effect in Highwater.
    pub fn log(&self) {
        let joined = |names: &BTreeSet<String>| names.iter().map(String::as_str).collect::<Vec<_>>().join(" ");
        if !self.without_effect.is_empty() {
            tracing::info!(names = %joined(&self.without_effect), "ignoring settings for Apache Kafka's JVM and scripts");
        }
        if let Some(name) = &self.encryption {
            tracing::warn!(name, "ignoring a plug-in's setting: Highwater does not encrypt what it writes to a bucket");
        }
        if !self.unknown.is_empty() {
            tracing::warn!(names = %joined(&self.unknown), "ignoring unknown settings for Apache Kafka");
        }
    }

    /// Adds the settings of a source with higher precedence.
    pub(super) fn extend(&mut self, other: Self) {
        self.is_present |= other.is_present;
        self.cluster_signs.extend(other.cluster_signs);
        self.cluster_signs.sort();
        self.without_effect.extend(other.without_effect);
        self.unknown.extend(other.unknown);
        self.encryption = other.encryption.or(self.encryption.take());
        self.login_file = other.login_file.or(self.login_file.take());
    }
}

impl RawConfig {
    /// Adds a setting written for Apache Kafka, unless it is set already. `written` is its name as written, for
    /// messages.
    pub(super) fn take_foreign(&mut self, key: &str, value: &str, written: &str) {
        let is_for_plug_in = ["rsm.config.", "rlmm.config."].iter().any(|start| key.starts_with(start));
        let is_pointless = is_for_plug_in || WITHOUT_EFFECT.iter().any(|start| written.starts_with(start));
        if key == "rsm.config.encryption.enabled" && value.trim().eq_ignore_ascii_case("true") {
            self.foreign.encryption = Some(written.to_owned());
        }
        if shows_cluster(key, value) {
            self.foreign.cluster_signs.push(format!("{written}={value}"));
        }
        let value = value.to_owned();
        match key {
            _ if find_setting(key).is_some() || providers::is_setting(key) => {
                self.kafka.entry(key.to_owned()).or_insert(value);
            }
            _ if written == "KAFKA_OPTS" && value.contains(LOGIN_FILE) => self.foreign.login_file = login_file(&value),
            _ if let Some((location, path)) = image_variables::key_store(key, &value) => {
                self.kafka.entry(location).or_insert(path);
            }
            _ if let Some((setting, file)) = image_variables::secret_file(key, &value) => {
                self.secret_files.insert(setting, file);
            }
            "create.topics" => drop(self.own.entry("cluster.topics".to_owned()).or_insert(value)),
            "advertised.host.name" => self.foreign.advertised_host = Some(value),
            "advertised.port" => self.foreign.advertised_port = Some(value),
            _ if is_pointless => drop(self.foreign.without_effect.insert(written.to_owned())),
            _ => drop(self.foreign.unknown.insert(written.to_owned())),
        }
        self.foreign.is_present |= is_for_plug_in || !is_pointless;
    }

    /// Combines the two settings with which Kafka 2 and older set the advertised address.
    pub(super) fn join_advertised(&mut self) {
        if let Some(host) = self.foreign.advertised_host.take() {
            let port = self.foreign.advertised_port.take().unwrap_or_else(|| "9092".to_owned());
            let advertised = format!("{}://{host}:{port}", listeners::PLAINTEXT);
            self.kafka.entry("advertised.listeners".to_owned()).or_insert(advertised);
        }
    }
}

/// Returns the file of the login configuration in the options of a JVM.
fn login_file(options: &str) -> Option<PathBuf> {
    let (before, path) = options.split_once(LOGIN_FILE)?;
    let is_quoted = before.ends_with(['"', '\'']);
    let path = path.trim_start_matches(['=', '"', '\'']).trim_start_matches("file:");
    let end = path.find(|sign: char| matches!(sign, '"' | '\'') || (sign.is_whitespace() && !is_quoted));
    Some(PathBuf::from(&path[..end.unwrap_or(path.len())]))
}

/// Whether a setting shows that the cluster has several brokers. Several ZooKeeper servers do, too.
fn shows_cluster(key: &str, value: &str) -> bool {
    if key == "zookeeper.connect" {
        return value.contains(',');
    }
    CLUSTER_SETTINGS.contains(&key) && value.parse::<i64>().is_ok_and(|number| number > 1)
}

/// The error for a new broker whose settings show a cluster, but not its nodes. Without it, three such brokers would
/// form three clusters that all look healthy.
pub(super) fn node_list_missing(others: &[String], node_id: i32, host: &str) -> ConfigError {
    ConfigError::BadValue(format!(
        "{} belongs to a cluster of several nodes, and nothing says which they are. There is no ZooKeeper here: set the same list of \
         all nodes on each of them, with their ids and hosts, as in HIGHWATER_NODES=1=HOST:9093,2=HOST:9093,3=HOST:9093. For a node \
         without others set HIGHWATER_NODES={node_id}={host}:9093",
        others.join(" ")
    ))
}

/// Finds the file `meta.properties`, which shows that a directory contains Kafka's data. In volumes of other images,
/// that directory is up to two levels down.
pub(super) fn find_kafka_data(dir: &Path) -> Option<PathBuf> {
    let mut level = vec![dir.to_owned()];
    for _ in 0..3 {
        let found = level.iter().map(|dir| dir.join("meta.properties")).find(|file| file.exists());
        if found.is_some() {
            return found;
        }
        let entries = level.iter().filter_map(|dir| std::fs::read_dir(dir).ok()).flatten().flatten();
        level = entries.map(|entry| entry.path()).filter(|path| path.is_dir()).collect();
    }
    None
}
