//! The settings of each kind of resource, by name.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use super::ConfigDef;
use super::declared::{
    broker, coordinator, group, no_effect, security, share_coordinator, streams, tiering, topic, topic_defaults,
    topic_tiering,
};

/// Topic settings.
pub static TOPIC: LazyLock<Table> = LazyLock::new(|| Table::of(&[topic::ALL, topic_tiering::ALL, no_effect::TOPIC]));

/// Broker settings, including the defaults of topic settings.
pub static BROKER: LazyLock<Table> = LazyLock::new(|| {
    let mut table = Table::of(&[
        broker::ALL,
        coordinator::ALL,
        security::ALL,
        share_coordinator::ALL,
        streams::broker::ALL,
        tiering::ALL,
        topic_defaults::ALL,
        no_effect::BROKER,
    ]);
    for topic_setting in TOPIC.iter() {
        for &name in topic_setting.synonyms {
            table.0.entry(name).or_insert_with(|| topic_setting.as_default(name));
        }
    }
    table
});

/// Group settings.
pub static GROUP: LazyLock<Table> = LazyLock::new(|| Table::of(&[group::ALL, streams::group::ALL]));

/// Settings of client metrics subscriptions.
pub static CLIENT_METRICS: LazyLock<Table> = LazyLock::new(|| Table::of(&[no_effect::CLIENT_METRICS]));

/// The definitions of the settings of one kind of resource.
pub struct Table(BTreeMap<&'static str, ConfigDef>);

impl Table {
    /// Finds a setting by its name.
    pub fn find(&self, name: &str) -> Option<&ConfigDef> {
        self.0.get(name)
    }

    /// Returns all settings, sorted by name.
    pub fn iter(&self) -> impl Iterator<Item = &ConfigDef> + Clone {
        self.0.values()
    }

    /// Whether two texts mean the same for the setting of this name.
    pub fn is_same(&self, name: &str, left: &str, right: &str) -> bool {
        match self.find(name) {
            Some(definition) => definition.canonical(left) == definition.canonical(right),
            None => left == right,
        }
    }

    fn of(lists: &[&[&ConfigDef]]) -> Self {
        let mut table = BTreeMap::new();
        for &&definition in lists.iter().copied().flatten() {
            let earlier = table.insert(definition.name, definition);
            assert!(earlier.is_none(), "{} is declared twice", definition.name);
        }
        Self(table)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::ConfigType;

    fn all() -> impl Iterator<Item = &'static ConfigDef> {
        [&TOPIC, &BROKER, &GROUP, &CLIENT_METRICS].into_iter().flat_map(|table| table.iter())
    }

    #[test]
    fn values_are_checked_for_type_and_range() {
        for (name, good, bad) in [
            ("retention.ms", "-1", "-2"),
            ("retention.ms", "1000", "soon"),
            ("segment.bytes", "1048576", "1048575"),
            ("segment.bytes", "2147483647", "2147483648"),
            ("cleanup.policy", "compact,delete", "shrink"),
            ("cleanup.policy", "", "compact,"),
            ("compression.type", "zstd", "brotli"),
            ("min.insync.replicas", "1", "0"),
            ("min.cleanable.dirty.ratio", "0.5", "1.5"),
            ("min.cleanable.dirty.ratio", "1", "NaN"),
            ("unclean.leader.election.enable", "false", "maybe"),
            ("flush.mode", "os", "never"),
            ("compression.gzip.level", "-1", "0"),
            ("compression.lz4.level", "17", "18"),
            ("compression.zstd.level", "-131072", "23"),
        ] {
            let definition = TOPIC.find(name).expect("a topic setting");
            assert_eq!(definition.check(good).as_deref(), Ok(good), "{name}");
            let error = definition.check(bad).expect_err(bad);
            assert!(error.starts_with(&format!("Invalid value {bad} for configuration {name}: ")), "{error}");
        }
    }

    /// `log.message.timestamp.before.max.ms=-1` was accepted, and every topic then refused ordinary records.
    #[test]
    fn the_default_of_a_topic_setting_has_its_range() {
        for (name, good, bad) in [
            ("log.message.timestamp.before.max.ms", "0", "-1"),
            ("log.message.timestamp.after.max.ms", "0", "-1"),
            ("log.cleaner.delete.retention.ms", "0", "-1"),
            ("log.cleaner.min.compaction.lag.ms", "0", "-1"),
            ("log.cleaner.max.compaction.lag.ms", "1", "0"),
            ("log.cleaner.min.cleanable.ratio", " 0.5 ", "50"),
        ] {
            let definition = BROKER.find(name).expect("a broker setting");
            assert!(definition.check(good).is_ok(), "{name}={good}");
            assert!(definition.check(bad).is_err(), "{name}={bad}");
        }
    }

    /// `disable` was accepted, and allowed every migration.
    #[test]
    fn an_unknown_migration_policy_is_refused() {
        let definition = BROKER.find("group.consumer.migration.policy").expect("a setting");
        assert_eq!(definition.check(" DISABLED").as_deref(), Ok("disabled"));
        assert!(definition.check("disable").is_err());
    }

    #[test]
    fn every_default_is_valid_and_canonical() {
        for definition in all() {
            if let Some(default) = definition.default {
                assert_eq!(definition.check(default).as_deref(), Ok(default), "{}", definition.name);
            }
        }
    }

    #[test]
    fn every_setting_is_described_in_plain_text() {
        for definition in all() {
            let text = definition.documentation();
            assert!(text.ends_with('.') && text.len() > 10, "{}: {text:?}", definition.name);
            assert!(!text.contains(".md") && !text.contains('`'), "{}: {text:?}", definition.name);
        }
    }

    #[test]
    fn only_numbers_have_ranges() {
        for definition in all().filter(|definition| definition.range.lowest.is_some()) {
            let numbers = [ConfigType::Short, ConfigType::Int, ConfigType::Long, ConfigType::Double];
            assert!(numbers.contains(&definition.kind), "{}", definition.name);
        }
    }
}
