//! The settings by which a topic or the bucket deletes records, before and after a change.

use std::collections::BTreeMap;

use highwater_client::admin::{ConfigChange, ConfigEntry, ConfigResource};

use super::Alteration;

/// The topic settings that affect the deletion of records, each with Kafka's default, which brokers do not always
/// report.
pub(super) const SETTINGS: [(&str, &str); 7] = [
    ("cleanup.policy", "delete"),
    ("retention.ms", "604800000"),
    ("retention.bytes", "-1"),
    ("min.compaction.lag.ms", "0"),
    ("delete.retention.ms", "86400000"),
    ("remote.storage.enable", "false"),
    ("delivery.delay.enable", "false"),
];
/// The setting of brokers that keeps deleted topics in the bucket, with its default.
pub(super) const DELETE_DELAY: (&str, &str) = ("remote.delete.delay.ms", "86400000");
/// The sources of a setting's value, in order of precedence.
const SOURCES: [&str; 5] = ["topic", "broker", "cluster", "startup", "default"];

/// How a topic deletes records.
#[derive(Clone, Copy, Debug)]
pub struct Cleanup {
    /// The retention time, or `None` if records are not deleted by age.
    pub retention_ms: Option<i64>,
    /// The size limit of a partition, or `None` if size deletes no records.
    pub retention_bytes: Option<i64>,
    /// Whether the topic is compacted.
    pub compacts: bool,
    /// `min.compaction.lag.ms`, or `None` without compaction.
    compaction_lag_ms: Option<i64>,
    /// `delete.retention.ms`, or `None` without compaction.
    tombstone_ms: Option<i64>,
    is_tiered: bool,
}

/// One way to delete records.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rule {
    Age { ms: i64 },
    Size { bytes: i64 },
    Compaction,
    CompactionLag { ms: i64, old_ms: i64 },
    TombstoneAge { ms: i64 },
    EndOfTiering,
}

/// The values that a topic or a broker has or inherits, by setting and source.
pub(super) struct Layers(BTreeMap<(&'static str, &'static str), String>);

impl Cleanup {
    /// Reads the settings of a topic.
    pub fn of(entries: &[ConfigEntry]) -> Self {
        Layers::of(entries).cleanup()
    }

    /// Returns the cleanup rules of these settings that delete records which the settings `before` would keep.
    pub(super) fn rules_beyond(self, before: Self) -> Vec<Rule> {
        let lowered = |old: Option<i64>, new: Option<i64>| new.filter(|new| old.is_none_or(|old| *new < old));
        let mut rules = Vec::new();
        rules.extend(lowered(before.retention_ms, self.retention_ms).map(|ms| Rule::Age { ms }));
        rules.extend(lowered(before.retention_bytes, self.retention_bytes).map(|bytes| Rule::Size { bytes }));
        rules.extend((self.compacts && !before.compacts).then_some(Rule::Compaction));
        if let Some(old_ms) = before.compaction_lag_ms {
            rules.extend(lowered(Some(old_ms), self.compaction_lag_ms).map(|ms| Rule::CompactionLag { ms, old_ms }));
            rules.extend(lowered(before.tombstone_ms, self.tombstone_ms).map(|ms| Rule::TombstoneAge { ms }));
        }
        rules.extend((before.is_tiered && !self.is_tiered).then_some(Rule::EndOfTiering));
        rules
    }
}

impl Layers {
    pub(super) fn of(entries: &[ConfigEntry]) -> Self {
        let mut values = BTreeMap::new();
        for entry in entries {
            if let Some((setting, unit)) = known_setting(&entry.name)
                && let Some(value) = &entry.value
            {
                // Kafka lists hours as they are set, and Highwater as milliseconds.
                let number = value.trim().parse::<i64>().ok().filter(|number| number % unit != 0);
                let value = number.map_or_else(|| value.clone(), |number| number.saturating_mul(unit).to_string());
                values.entry((setting, entry.source)).or_insert(value);
            }
        }
        for (setting, default) in SETTINGS.into_iter().chain([DELETE_DELAY]) {
            values.entry((setting, "default")).or_insert_with(|| default.to_owned());
        }
        Self(values)
    }

    /// Returns these values after applying the changes to the cluster defaults, to `broker` and to `topic`.
    pub(super) fn after(mut self, alterations: &[Alteration<'_>], topic: Option<&str>, broker: i32) -> Self {
        for (resource, changes) in alterations {
            let source = match resource {
                ConfigResource::Topic(name) if Some(name.as_str()) == topic => "topic",
                ConfigResource::Broker(id) if *id == broker => "broker",
                ConfigResource::Cluster => "cluster",
                ConfigResource::Topic(_) | ConfigResource::Broker(_) => continue,
            };
            for change in *changes {
                self.change(source, change);
            }
        }
        self
    }

    pub(super) fn delete_delay_ms(&self) -> Option<i64> {
        self.value(DELETE_DELAY.0).parse().ok()
    }

    fn change(&mut self, source: &'static str, change: &ConfigChange) {
        let Some((setting, _)) = known_setting(name_of(change)) else { return };
        // As in Kafka, a list that is not set begins as the default, and not as what it inherits.
        let old = self.0.remove(&(setting, source)).unwrap_or_else(|| self.0[&(setting, "default")].clone());
        let new = match change {
            ConfigChange::Unset(_) => return,
            ConfigChange::Set(_, value) => value.clone(),
            ConfigChange::Append(_, added) => format!("{old},{added}"),
            ConfigChange::Subtract(_, removed) => {
                Vec::from_iter(old.split(',').filter(|word| !has_word(removed, word))).join(",")
            }
        };
        self.0.insert((setting, source), new);
    }

    fn value(&self, setting: &'static str) -> &str {
        SOURCES.into_iter().find_map(|source| self.0.get(&(setting, source))).expect("each has a default").trim()
    }

    pub(super) fn cleanup(&self) -> Cleanup {
        let policy = self.value("cleanup.policy");
        let limit =
            |setting| self.value(setting).parse::<i64>().ok().filter(|limit| *limit >= 0 && has_word(policy, "delete"));
        let is_on = |setting| self.value(setting).eq_ignore_ascii_case("true");
        let is_tiered = is_on("remote.storage.enable");
        let compacts = has_word(policy, "compact") && !is_tiered && !is_on("delivery.delay.enable");
        let compaction_limit = |setting| self.value(setting).parse::<i64>().ok().filter(|_| compacts);
        Cleanup {
            retention_ms: limit("retention.ms"),
            retention_bytes: limit("retention.bytes"),
            compacts,
            compaction_lag_ms: compaction_limit("min.compaction.lag.ms"),
            tombstone_ms: compaction_limit("delete.retention.ms"),
            is_tiered,
        }
    }
}

pub(super) fn is_about_cleanup(change: &ConfigChange) -> bool {
    topic_setting(name_of(change)).is_some()
}

pub(super) fn is_about_delete_delay(change: &ConfigChange) -> bool {
    name_of(change) == DELETE_DELAY.0
}

fn name_of(change: &ConfigChange) -> &str {
    match change {
        ConfigChange::Set(name, _)
        | ConfigChange::Unset(name)
        | ConfigChange::Append(name, _)
        | ConfigChange::Subtract(name, _) => name,
    }
}

/// Maps a setting name to the tracked setting that it stands for, including the bucket's delete delay. Also returns the
/// factor that converts its value to that setting's unit.
fn known_setting(name: &str) -> Option<(&'static str, i64)> {
    if name == DELETE_DELAY.0 { Some((DELETE_DELAY.0, 1)) } else { topic_setting(name) }
}

/// Maps the name of a topic or broker setting to the topic setting that it stands for. Also returns the factor that
/// converts its value, such as 3,600,000 for `log.retention.hours`.
fn topic_setting(name: &str) -> Option<(&'static str, i64)> {
    match name.strip_prefix("log.cleaner.").or_else(|| name.strip_prefix("log.")).unwrap_or(name) {
        "retention.hours" => Some(("retention.ms", 3_600_000)),
        "retention.minutes" => Some(("retention.ms", 60_000)),
        name => SETTINGS.into_iter().find(|(setting, _)| *setting == name).map(|(setting, _)| (setting, 1)),
    }
}

fn has_word(list: &str, word: &str) -> bool {
    list.split(',').any(|own| own.trim().eq_ignore_ascii_case(word.trim()))
}
