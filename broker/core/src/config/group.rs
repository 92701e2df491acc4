//! The broker's settings for groups, parsed.

use std::str::FromStr;

use super::describe::{BrokerSettings, broker_value};
use super::share::ShareConfig;
use super::{Settings, find, table};

/// The settings for groups that have an effect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupConfig {
    /// `group.min.session.timeout.ms`
    pub min_session_timeout_ms: i32,
    /// `group.max.session.timeout.ms`
    pub max_session_timeout_ms: i32,
    /// `group.initial.rebalance.delay.ms`
    pub initial_rebalance_delay_ms: u64,
    /// `group.max.size`
    pub max_size: usize,
    /// `offset.metadata.max.bytes`
    pub offset_metadata_max_bytes: usize,
    /// `offsets.retention.minutes`
    pub offsets_retention_ms: i64,
    /// `offsets.retention.check.interval.ms`
    pub offsets_check_interval_ms: u64,
    /// `group.consumer.*`
    pub consumer: ConsumerConfig,
    /// `group.share.*`
    pub share: ShareConfig,
}

/// The settings for consumer groups that have an effect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConsumerConfig {
    session_timeout_ms: LimitedValue,
    heartbeat_interval_ms: LimitedValue,
    assignment_interval_ms: LimitedValue,
    /// `group.consumer.max.size`
    pub max_size: usize,
    /// `group.consumer.assignors`; the first is the default.
    pub assignors: Vec<Assignor>,
    /// `group.consumer.migration.policy`
    pub migration: MigrationPolicy,
}

/// A broker setting that a group may override, within the broker's limits.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct LimitedValue {
    value: i32,
    min: i32,
    max: i32,
}

/// The settings in force for one consumer group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ConsumerSettings {
    /// `consumer.session.timeout.ms`
    pub session_timeout_ms: u64,
    /// `consumer.heartbeat.interval.ms`
    pub heartbeat_interval_ms: i32,
    /// `consumer.assignment.interval.ms`
    pub assignment_interval_ms: i64,
}

/// An assignor of consumer groups.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Assignor {
    /// Balances all partitions evenly, and moves as few as possible.
    Uniform,
    /// Assigns each member a range of every topic, so that it gets the same partition numbers of all topics.
    Range,
}

/// The protocol changes that a group with members may make.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MigrationPolicy {
    /// Both ways.
    Bidirectional,
    /// From classic to consumer.
    Upgrade,
    /// From consumer to classic.
    Downgrade,
    /// Neither.
    Disabled,
}

impl Default for GroupConfig {
    fn default() -> Self {
        Self::from_values(&|name| find(table::BROKER, name).and_then(|def| def.default).unwrap_or_default().to_owned())
    }
}

impl GroupConfig {
    /// Returns the settings in force on a broker.
    pub fn of(broker: &BrokerSettings<'_>) -> Self {
        Self::from_values(&|name| broker_value(name, broker))
    }

    fn from_values(value: &dyn Fn(&str) -> String) -> Self {
        Self {
            min_session_timeout_ms: number(value, "group.min.session.timeout.ms"),
            max_session_timeout_ms: number(value, "group.max.session.timeout.ms"),
            initial_rebalance_delay_ms: number(value, "group.initial.rebalance.delay.ms"),
            max_size: number(value, "group.max.size"),
            offset_metadata_max_bytes: number(value, "offset.metadata.max.bytes"),
            offsets_retention_ms: number::<i64>(value, "offsets.retention.minutes").saturating_mul(60_000),
            offsets_check_interval_ms: number(value, "offsets.retention.check.interval.ms"),
            consumer: ConsumerConfig::from_values(value),
            share: ShareConfig::from_values(value),
        }
    }
}

impl ConsumerConfig {
    fn from_values(value: &dyn Fn(&str) -> String) -> Self {
        let bounded = |name| LimitedValue::read(value, "group.consumer", name);
        let listed = value("group.consumer.assignors");
        let assignors = listed.split(',').filter_map(|name| Assignor::from_name(name.trim())).collect();
        Self {
            session_timeout_ms: bounded("session.timeout.ms"),
            heartbeat_interval_ms: bounded("heartbeat.interval.ms"),
            assignment_interval_ms: bounded("assignment.interval.ms"),
            max_size: number(value, "group.consumer.max.size"),
            assignors,
            migration: MigrationPolicy::from_name(&value("group.consumer.migration.policy"))
                .unwrap_or(MigrationPolicy::Bidirectional),
        }
    }

    /// Returns the settings in force for a group that has set `own`.
    pub fn for_group(&self, own: &Settings) -> ConsumerSettings {
        let session = self.session_timeout_ms.of(own.get("consumer.session.timeout.ms"));
        ConsumerSettings {
            session_timeout_ms: u64::try_from(session).unwrap_or(0),
            heartbeat_interval_ms: self.heartbeat_interval_ms.of(own.get("consumer.heartbeat.interval.ms")),
            assignment_interval_ms: self.assignment_interval_ms.of(own.get("consumer.assignment.interval.ms")).into(),
        }
    }

    /// Returns the assignor for groups whose members choose none.
    pub fn default_assignor(&self) -> Assignor {
        self.assignors.first().copied().unwrap_or(Assignor::Uniform)
    }
}

impl LimitedValue {
    /// Reads `PREFIX.NAME`, `PREFIX.min.NAME` and `PREFIX.max.NAME`.
    pub(super) fn read(value: &dyn Fn(&str) -> String, prefix: &str, name: &str) -> Self {
        Self {
            value: number(value, &format!("{prefix}.{name}")),
            min: number(value, &format!("{prefix}.min.{name}")),
            max: number(value, &format!("{prefix}.max.{name}")),
        }
    }

    pub(super) fn of(&self, own: Option<&String>) -> i32 {
        let own = own.and_then(|own| own.trim().parse::<i32>().ok());
        own.map_or(self.value, |own| own.min(self.max).max(self.min))
    }
}

impl Assignor {
    const ALL: [Self; 2] = [Self::Uniform, Self::Range];

    /// Returns Kafka's name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Uniform => "uniform",
            Self::Range => "range",
        }
    }

    /// Finds an assignor by its name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|assignor| assignor.name() == name)
    }
}

impl MigrationPolicy {
    pub(super) fn from_name(name: &str) -> Option<Self> {
        match name.trim().to_ascii_lowercase().as_str() {
            "bidirectional" => Some(Self::Bidirectional),
            "upgrade" => Some(Self::Upgrade),
            "downgrade" => Some(Self::Downgrade),
            "disabled" => Some(Self::Disabled),
            _ => None,
        }
    }

    /// Whether a classic group may become a consumer group.
    pub fn upgrades(self) -> bool {
        matches!(self, Self::Bidirectional | Self::Upgrade)
    }

    /// Whether a consumer group may become a classic group.
    pub fn downgrades(self) -> bool {
        matches!(self, Self::Bidirectional | Self::Downgrade)
    }
}

/// Parses a checked setting, or else its default.
pub(super) fn number<T: FromStr + Default>(value: &dyn Fn(&str) -> String, name: &str) -> T {
    if let Ok(number) = value(name).trim().parse() {
        return number;
    }
    find(table::BROKER, name).and_then(|def| def.default?.parse().ok()).unwrap_or_default()
}
