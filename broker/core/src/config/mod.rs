//! Settings by their Kafka names: which exist, which values are valid, and which source wins.

pub mod address_limits;
pub mod cleaner;
pub mod describe;
pub mod group;
pub mod schema;
pub mod share;
pub mod table;
pub mod tiering;
pub mod topic;

use std::collections::BTreeMap;

use self::address_limits::{ADDRESS_LIMITS, address_limits};
use self::group::MigrationPolicy;

/// Setting names with their values, as they were set.
pub type Settings = BTreeMap<String, String>;

/// The type of a value, with Kafka's names.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ConfigType {
    /// true or false.
    Boolean,
    /// Any text.
    Text,
    /// 32-bit integer.
    Int,
    /// 16-bit integer.
    Short,
    /// 64-bit integer.
    Long,
    /// Floating-point number.
    Double,
    /// Comma-separated texts.
    List,
    /// Name of a Java class.
    Class,
    /// Text that is never shown.
    Password,
}

/// The definition of a setting.
#[derive(Clone, Copy, Debug)]
pub struct ConfigDef {
    /// Kafka's name.
    pub name: &'static str,
    /// Type of the value.
    pub kind: ConfigType,
    /// Default value; `None` is Kafka's null.
    pub default: Option<&'static str>,
    /// Whether it can only be set when the process starts.
    pub read_only: bool,
    /// Whether its value is hidden.
    pub sensitive: bool,
    /// What it does in Highwater.
    pub doc: &'static str,
}

impl ConfigType {
    /// Returns its number in DescribeConfigs.
    pub fn number(self) -> i8 {
        match self {
            Self::Boolean => 1,
            Self::Text => 2,
            Self::Int => 3,
            Self::Short => 4,
            Self::Long => 5,
            Self::Double => 6,
            Self::List => 7,
            Self::Class => 8,
            Self::Password => 9,
        }
    }
}

/// Finds a setting in a table.
pub fn find(table: &'static [ConfigDef], name: &str) -> Option<&'static ConfigDef> {
    table.iter().find(|def| def.name == name)
}

/// Checks the type of a value and, for settings that have an effect, its range. The error names the setting, the value and
/// what is allowed.
pub fn check(def: &ConfigDef, value: &str) -> Result<(), String> {
    check_value(def, value).map_err(|reason| format!("Invalid value {value} for configuration {}: {reason}", def.name))
}

fn check_value(def: &ConfigDef, value: &str) -> Result<(), String> {
    check_type(def.kind, value)?;
    if let Some(low) = minimum(def.name) {
        check_number(value, low, i64::MAX)?;
    }
    if let Some((low, high)) = range(def.name) {
        check_number(value, low, high)?;
    }
    if let Some(words) = allowed(def.name) {
        check_words(def.kind, value, words)?;
    }
    check_own_rule(def.name, value)
}

fn check_type(kind: ConfigType, value: &str) -> Result<(), String> {
    match kind {
        ConfigType::Boolean if !matches!(value.trim().to_ascii_lowercase().as_str(), "true" | "false") => {
            Err("Expected value to be either true or false".to_owned())
        }
        ConfigType::Int => check_number(value, i64::from(i32::MIN), i64::from(i32::MAX)),
        ConfigType::Short => check_number(value, i64::from(i16::MIN), i64::from(i16::MAX)),
        ConfigType::Long => check_number(value, i64::MIN, i64::MAX),
        ConfigType::Double if value.trim().parse::<f64>().is_err() => Err("Not a number".to_owned()),
        _ => Ok(()),
    }
}

fn check_number(value: &str, low: i64, high: i64) -> Result<(), String> {
    match value.trim().parse::<i64>() {
        Ok(number) if number < low => Err(format!("Value must be at least {low}")),
        Ok(number) if number > high => Err(format!("Value must be at most {high}")),
        Ok(_) => Ok(()),
        Err(_) => Err("Not a number".to_owned()),
    }
}

/// Checks that a value, or each item of a list, is one of these words.
fn check_words(kind: ConfigType, value: &str, words: &[&str]) -> Result<(), String> {
    let is_known = if kind == ConfigType::List {
        value.trim().is_empty() || value.split(',').map(str::trim).all(|word| words.contains(&word))
    } else {
        words.contains(&value)
    };
    if is_known { Ok(()) } else { Err(format!("String must be one of: {}", words.join(", "))) }
}

/// Checks the settings whose rule is neither a range nor a list of words.
fn check_own_rule(name: &str, value: &str) -> Result<(), String> {
    let reason = match name {
        "compression.gzip.level" if value.trim() == "0" => "Value must be -1, or between 1 and 9",
        _ if name.ends_with(".replication.throttled.replicas") && !is_replica_list(value) => {
            "Value must be *, or a comma-separated list of partition:broker"
        }
        ADDRESS_LIMITS if address_limits(value).any(|item| item.is_none()) => {
            "Value must be a comma-separated list of IP_ADDRESS:COUNT; host names work only in the configuration of a node"
        }
        schema::CONTEXT => return schema::parse_context(value).map(drop),
        "remote.backup.ms" if value.trim().parse().is_ok_and(|ms: i64| ms != -1 && ms < 1000) => {
            "Value must be at least 1000, or -1 for no backups"
        }
        "min.cleanable.dirty.ratio" | "log.cleaner.min.cleanable.ratio" if !is_ratio(value) => {
            "Value must be between 0 and 1"
        }
        "group.consumer.migration.policy" if MigrationPolicy::from_name(value).is_none() => {
            "String must be one of: bidirectional, upgrade, downgrade, disabled"
        }
        _ => return Ok(()),
    };
    Err(reason.to_owned())
}

fn is_ratio(value: &str) -> bool {
    value.trim().parse().is_ok_and(|ratio: f64| (0.0..=1.0).contains(&ratio))
}

/// Whether a value is `*`, or a list of partition:broker.
fn is_replica_list(value: &str) -> bool {
    matches!(value.trim(), "" | "*") || value.split(',').all(is_replica)
}

fn is_replica(item: &str) -> bool {
    let Some((partition, broker)) = item.trim().split_once(':') else { return false };
    partition.parse::<u32>().is_ok() && broker.parse::<u32>().is_ok()
}

/// Returns the number that a topic has set, or else the default.
fn topic_number(settings: &Settings, name: &str) -> i64 {
    let default = find(table::TOPIC, name).and_then(|def| def.default).unwrap_or_default();
    settings.get(name).map_or(default, String::as_str).trim().parse().unwrap_or(0)
}

/// Checks the settings of a topic that depend on each other.
pub fn check_topic(settings: &Settings) -> Result<(), String> {
    let least = topic_number(settings, "min.compaction.lag.ms");
    let most = topic_number(settings, "max.compaction.lag.ms");
    if least > most {
        return Err(format!(
            "conflict topic config setting min.compaction.lag.ms ({least}) > max.compaction.lag.ms ({most})"
        ));
    }
    schema::check_other_names(settings)
}

/// The lowest and the highest value of a setting that has both.
fn range(name: &str) -> Option<(i64, i64)> {
    Some(match name {
        "compression.gzip.level" => (-1, 9),
        "compression.lz4.level" => (1, 17),
        "compression.zstd.level" => (-131_072, 22),
        // Every save of a queue holds its whole window.
        "group.share.partition.max.record.locks" | "group.share.max.partition.max.record.locks" => (1, 10_000),
        _ => return None,
    })
}

fn minimum(name: &str) -> Option<i64> {
    Some(match name {
        "segment.bytes" | "log.segment.bytes" => 1024 * 1024,
        "max.connections" | "max.connections.per.ip" => 0,
        "segment.ms" | "min.insync.replicas" | "flush.messages" | "log.roll.ms" | "num.partitions" => 1,
        "max.compaction.lag.ms" | "default.replication.factor" => 1,
        "follower.replication.throttled.rate" | "leader.replication.throttled.rate" => 0,
        "registry.max.bytes" => 0,
        "retention.ms" => -1,
        "segment.index.bytes" => 4,
        "max.message.bytes" | "message.max.bytes" | "segment.jitter.ms" | "flush.ms" | "index.interval.bytes" => 0,
        "delete.retention.ms" | "min.compaction.lag.ms" | "file.delete.delay.ms" => 0,
        "message.timestamp.before.max.ms" | "message.timestamp.after.max.ms" => 0,
        "log.message.timestamp.before.max.ms" | "log.message.timestamp.after.max.ms" => 0,
        "log.cleaner.delete.retention.ms" | "log.cleaner.min.compaction.lag.ms" => 0,
        "log.cleaner.max.compaction.lag.ms" => 1,
        "share.retry.backoff.ms" | "share.record.max.age.ms" => 0,
        "group.share.max.size" | "group.share.max.share.sessions" => 1,
        "group.share.session.timeout.ms" | "group.share.heartbeat.interval.ms" => 1,
        "group.share.record.lock.duration.ms" | "group.share.delivery.count.limit" => 1,
        "local.retention.ms" | "local.retention.bytes" | "log.local.retention.ms" | "log.local.retention.bytes" => -2,
        "remote.copy.lag.ms" | "remote.copy.lag.bytes" | "log.remote.copy.lag.ms" | "log.remote.copy.lag.bytes" => -1,
        "remote.log.reader.threads" | "remote.fetch.max.wait.ms" | "remote.list.offsets.request.timeout.ms" => 1,
        "remote.log.manager.copy.max.bytes.per.second" | "remote.log.manager.fetch.max.bytes.per.second" => 1,
        "remote.delete.delay.ms" => 1000,
        "remote.cache.bytes" => 1024 * 1024,
        _ => return None,
    })
}

fn allowed(name: &str) -> Option<&'static [&'static str]> {
    Some(match name {
        "cleanup.policy" | "log.cleanup.policy" => &["compact", "delete"],
        "cluster.balance" => &["manual", "auto"],
        "compression.type" => &["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"],
        "message.timestamp.type" | "log.message.timestamp.type" => &["CreateTime", "LogAppendTime"],
        "errors.deadletterqueue.on.failure" => &["retry", "drop"],
        "flush.mode" | "log.flush.mode" => &["fsync", "os"],
        "key.schema.validation" | "value.schema.validation" => &["none", "id", "full"],
        "key.subject.name.strategy" | "value.subject.name.strategy" => &schema::STRATEGIES,
        "confluent.key.subject.name.strategy" | "confluent.value.subject.name.strategy" => &schema::STRATEGY_CLASSES,
        "replica.selector.class" => &[
            "org.apache.kafka.common.replica.RackAwareReplicaSelector",
            "org.apache.kafka.common.replica.LeaderSelector",
        ],
        "share.isolation.level" => &["read_committed", "read_uncommitted"],
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn verdict(name: &str, value: &str) -> bool {
        check(find(table::TOPIC, name).expect("a topic's name"), value).is_ok()
    }

    #[test]
    fn values_are_checked_for_type_and_range() {
        for (name, good, bad) in [
            ("retention.ms", "-1", "-2"),
            ("retention.ms", "1000", "soon"),
            ("segment.bytes", "1048576", "1048575"),
            ("cleanup.policy", "compact,delete", "shrink"),
            ("compression.type", "zstd", "brotli"),
            ("min.insync.replicas", "1", "0"),
            ("min.cleanable.dirty.ratio", "0.5", "1.5"),
            ("unclean.leader.election.enable", "false", "maybe"),
            ("flush.mode", "os", "never"),
            ("compression.gzip.level", "-1", "0"),
            ("compression.lz4.level", "17", "18"),
            ("compression.zstd.level", "-131072", "23"),
        ] {
            assert!(verdict(name, good), "{name}={good}");
            assert!(!verdict(name, bad), "{name}={bad}");
        }
    }

    /// `log.message.timestamp.before.max.ms=-1` was accepted, and every topic then refused ordinary records.
    #[test]
    fn the_default_of_a_topic_setting_has_its_range() {
        for (name, good, bad) in [
            ("message.timestamp.before.max.ms", "0", "-1"),
            ("message.timestamp.after.max.ms", "0", "-1"),
            ("delete.retention.ms", "0", "-1"),
            ("min.compaction.lag.ms", "0", "-1"),
            ("max.compaction.lag.ms", "1", "0"),
            ("min.cleanable.dirty.ratio", " 0.5 ", "50"),
        ] {
            let (default_name, _) = topic::synonyms(name)[0];
            for def in [find(table::TOPIC, name), find(table::BROKER, default_name)] {
                let def = def.expect("a setting");
                assert_eq!(check(def, good), Ok(()));
                assert!(check(def, bad).is_err(), "{}={bad}", def.name);
            }
        }
    }

    /// `disable` was accepted, and allowed every migration.
    #[test]
    fn an_unknown_migration_policy_is_refused() {
        let def = find(table::BROKER, "group.consumer.migration.policy").expect("a setting");
        assert_eq!(check(def, " DISABLED"), Ok(()));
        assert!(check(def, "disable").is_err());
    }

    #[test]
    fn every_default_passes_its_own_check() {
        for def in table::TOPIC.iter().chain(table::BROKER).chain(table::GROUP) {
            if let Some(default) = def.default {
                assert_eq!(check(def, default), Ok(()), "{}", def.name);
            }
        }
    }
}
