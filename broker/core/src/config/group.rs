//! The broker's settings for groups, parsed.

use super::declared::coordinator::*;
use super::declared::group::{
    CONSUMER_ASSIGNMENT_INTERVAL_MS, CONSUMER_HEARTBEAT_INTERVAL_MS, CONSUMER_SESSION_TIMEOUT_MS,
};
use super::describe::{BrokerSettings, ResourceSettings};
use super::share::ShareConfig;
use super::{Setting, Settings};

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
    /// The setting of the group.
    setting: Setting<i32>,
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

crate::choice! {
    /// The protocol changes that a group with members may make.
    pub enum MigrationPolicy {
        /// A group may change from the classic protocol to the consumer protocol, and back.
        Bidirectional = "bidirectional",
        /// A group may only change from the classic protocol to the consumer protocol.
        Upgrade = "upgrade",
        /// A group may only change from the consumer protocol to the classic protocol.
        Downgrade = "downgrade",
        /// A group with members may not change its protocol.
        Disabled = "disabled",
    }
}

impl Default for GroupConfig {
    fn default() -> Self {
        Self::of(&BrokerSettings::at_start(&Settings::new()))
    }
}

impl GroupConfig {
    /// Returns the settings in force on a broker.
    pub fn of(broker: &BrokerSettings<'_>) -> Self {
        Self {
            min_session_timeout_ms: GROUP_MIN_SESSION_TIMEOUT_MS.get(broker),
            max_session_timeout_ms: GROUP_MAX_SESSION_TIMEOUT_MS.get(broker),
            initial_rebalance_delay_ms: GROUP_INITIAL_REBALANCE_DELAY_MS.unsigned(broker),
            max_size: GROUP_MAX_SIZE.size_limit(broker),
            offset_metadata_max_bytes: OFFSET_METADATA_MAX_BYTES.unsigned(broker) as usize,
            offsets_retention_ms: i64::from(OFFSETS_RETENTION_MINUTES.get(broker)) * 60_000,
            offsets_check_interval_ms: OFFSETS_RETENTION_CHECK_INTERVAL_MS.unsigned(broker),
            consumer: ConsumerConfig::of(broker),
            share: ShareConfig::of(broker),
        }
    }
}

impl ConsumerConfig {
    fn of(broker: &BrokerSettings<'_>) -> Self {
        let listed = GROUP_CONSUMER_ASSIGNORS.get(broker);
        Self {
            session_timeout_ms: LimitedValue::new(CONSUMER_SESSION_TIMEOUT_MS, broker),
            heartbeat_interval_ms: LimitedValue::new(CONSUMER_HEARTBEAT_INTERVAL_MS, broker),
            assignment_interval_ms: LimitedValue::new(CONSUMER_ASSIGNMENT_INTERVAL_MS, broker),
            max_size: GROUP_CONSUMER_MAX_SIZE.size_limit(broker),
            assignors: listed.iter().filter_map(|name| Assignor::from_name(name)).collect(),
            migration: GROUP_CONSUMER_MIGRATION_POLICY.get(broker),
        }
    }

    /// Returns the settings in force for a consumer group whose explicitly set values are `own`.
    pub fn for_group(&self, own: &Settings) -> ConsumerSettings {
        ConsumerSettings {
            session_timeout_ms: u64::try_from(self.session_timeout_ms.of(own)).unwrap_or(0),
            heartbeat_interval_ms: self.heartbeat_interval_ms.of(own),
            assignment_interval_ms: self.assignment_interval_ms.of(own).into(),
        }
    }

    /// Returns the assignor for groups whose members choose none.
    pub fn default_assignor(&self) -> Assignor {
        self.assignors.first().copied().unwrap_or(Assignor::Uniform)
    }
}

impl LimitedValue {
    /// Reads the broker's default and limits for a group setting.
    pub(super) fn new(setting: Setting<i32>, broker: &BrokerSettings<'_>) -> Self {
        let value = setting.get(&ResourceSettings::of_group(&Settings::new(), *broker));
        let (min, max) = broker.limits_of(setting.definition());
        Self { setting, value, min, max }
    }

    /// Returns the value in force for a group whose explicitly set values are `own`.
    pub(super) fn of(&self, own: &Settings) -> i32 {
        self.setting.if_set(own).map_or(self.value, |own| self.nearest(own))
    }

    /// Returns the nearest value within the broker's limits.
    pub(super) fn nearest(&self, value: i32) -> i32 {
        value.min(self.max).max(self.min)
    }
}

impl Assignor {
    const ALL: [Self; 2] = [Self::Uniform, Self::Range];

    /// Returns the name that Kafka uses for this assignor.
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
    /// Whether a classic group may become a consumer group.
    pub fn upgrades(self) -> bool {
        matches!(self, Self::Bidirectional | Self::Upgrade)
    }

    /// Whether a consumer group may become a classic group.
    pub fn downgrades(self) -> bool {
        matches!(self, Self::Bidirectional | Self::Downgrade)
    }
}
