//! Keys and values as the sources give them, and how one source overrides another.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

pub(super) use highwater_core::config::list_items;
use highwater_core::config::{Settings, table};

use super::{ConfigError, KafkaOnlySettings, keys};

/// Kafka's settings that mean the same as one of our own keys.
const ALIASES: &[(&str, &str)] = &[
    ("node.id", "node.id"),
    ("broker.id", "node.id"),
    ("broker.rack", "node.rack"),
    ("listeners", "node.kafka"),
    ("advertised.listeners", "node.advertise"),
    ("log.dir", "node.dir"),
    ("log.dirs", "node.dir"),
    ("controller.quorum.voters", "cluster.nodes"),
    ("controller.quorum.bootstrap.servers", "cluster.nodes"),
];

/// Keys and values as written, before they are checked.
#[derive(Clone, Default)]
pub struct RawConfig {
    /// Highwater's own keys.
    pub own: Settings,
    /// Kafka's settings.
    pub kafka: Settings,
    /// Files that contain the value of one of Kafka's settings: a password.
    pub secret_files: BTreeMap<String, PathBuf>,
    /// Settings that only Apache Kafka knows.
    pub foreign: KafkaOnlySettings,
    /// The config providers, once all sources are read.
    pub providers: highwater_text::providers::Providers,
    /// Passwords for TLS whose placeholder cannot be replaced, with the reason. Reading one of them is an error.
    pub unresolved_passwords: BTreeMap<String, String>,
}

/// Omits the values, which may be passwords.
impl fmt::Debug for RawConfig {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.debug_struct("RawConfig")
            .field("own", &self.own.keys())
            .field("kafka", &self.kafka.keys())
            .finish_non_exhaustive()
    }
}

impl RawConfig {
    /// Copies Kafka's settings to our own keys of the same meaning. If one source sets both, our own key wins.
    pub(super) fn apply_kafka_aliases(&mut self) -> Result<(), ConfigError> {
        let untrimmed = |key: &str| self.kafka.get(key).filter(|value| !value.trim().is_empty());

        let mut aliased = Vec::new();
        for kafkas in ["controller.quorum.voters", "controller.quorum.bootstrap.servers"] {
            if let Some(value) = untrimmed(kafkas) {
                aliased.push(("cluster.nodes", value.clone()));
            }
        }
        for kafkas in ["log.dir", "log.dirs"] {
            let Some(value) = untrimmed(kafkas) else { continue };
            if value.contains(',') {
                return Err(ConfigError::BadValue(format!("{kafkas} {value}: only one data directory is supported")));
            }
            aliased.push(("node.dir", value.trim().to_owned()));
        }

        for (ours, value) in aliased {
            self.own.entry(ours.to_owned()).or_insert(value);
        }
        Ok(())
    }

    /// Returns the trimmed value of one of our own keys, unless it is empty.
    pub(super) fn own_value(&self, key: &str) -> Option<&str> {
        non_blank(self.own.get(key)?)
    }

    /// Returns the trimmed value of one of Kafka's settings, unless it is empty.
    pub(super) fn setting(&self, key: &str) -> Option<&str> {
        non_blank(self.kafka.get(key)?)
    }

    /// Sets one of our own keys, or one of Kafka's settings.
    pub fn define(&mut self, key: &str, value: &str) {
        let is_own = keys::find(key).is_some() && table::BROKER.find(key).is_none();
        let keys = if is_own { &mut self.own } else { &mut self.kafka };
        keys.insert(key.to_owned(), value.to_owned());
    }

    /// Returns these settings overridden by `other`, whichever of its names a setting has there.
    pub fn overridden_by(mut self, other: Self) -> Self {
        for (kafkas, ours) in ALIASES {
            if other.kafka.contains_key(*kafkas) {
                self.own.remove(*ours);
            }
        }

        let sets_dir = other.kafka.contains_key("log.dir")
            || other.kafka.contains_key("log.dirs")
            || other.own.contains_key("node.dir");
        if sets_dir {
            self.own.remove("node.volumes");
        }

        // A password's value and its file override each other.
        self.secret_files.retain(|key, _| !other.kafka.contains_key(key));
        self.kafka.retain(|key, _| !other.secret_files.contains_key(key));
        self.secret_files.extend(other.secret_files);

        let trimmed = |(key, value): (String, String)| (key.trim().to_owned(), value.trim().to_owned());
        self.own.extend(other.own.into_iter().map(trimmed));
        self.kafka.extend(other.kafka.into_iter().map(trimmed));
        self.foreign.extend(other.foreign);
        self
    }
}

/// Trims a value. Returns `None` if nothing is left.
pub(super) fn non_blank(value: &str) -> Option<&str> {
    let value = value.trim();
    if value.is_empty() { None } else { Some(value) }
}
