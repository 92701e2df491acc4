//! Chooses the settings of a copied topic.

use std::collections::BTreeMap;

use highwater_client::admin::ConfigEntry;
use highwater_core::config::declared::topic::{
    CLEANUP_POLICY, DELETE_RETENTION_MS, MAX_DECOMPRESSED_MESSAGE_BYTES, MESSAGE_TIMESTAMP_AFTER_MAX_MS,
    MESSAGE_TIMESTAMP_BEFORE_MAX_MS,
};
use highwater_core::config::declared::topic_tiering::REMOTE_STORAGE_ENABLE;
use highwater_core::config::describe::{BrokerSettings, ResourceSettings};
use highwater_core::config::{Settings, table};
use highwater_protocol::mirror::Severity;

/// The name prefixes of topic settings that a mirror does not copy, because they concern a cluster's own replicas,
/// disks and bucket.
const OF_THE_CLUSTER: [&str; 5] = ["min.insync.replicas", "flush.", "remote.", "local.retention.", "confluent.tier."];
/// The topic setting that is copied only if it is set explicitly on the source. Kafka's default is no limit, while
/// Highwater's default protects the memory of a node.
const ONLY_IF_SET: &str = MAX_DECOMPRESSED_MESSAGE_BYTES.name();
/// A mirror warns if a compacted source topic keeps tombstones for less than this time, because the first copy or an
/// outage may well take longer.
const SHORT_TOMBSTONES_MS: i64 = 3_600_000;
/// The maximum number of topics that a finding names.
const EXAMPLES: usize = 3;

pub(super) struct Chosen {
    pub(super) settings: Settings,
    pub(super) is_compacted: bool,
}

/// The settings that are not copied and may be missed, each with its topics.
#[derive(Default)]
pub(super) struct LeftOut(BTreeMap<(String, Reason), Vec<String>>);

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Reason {
    Unknown,
    Invalid(String),
    OldFormat,
    ShortTombstones,
    Tiered,
}

/// Returns the settings to set on a topic's copy so that it has the same effective values as on the source. That
/// includes values that are defaults on the source but not here.
pub(super) fn choose(
    topic: &str,
    entries: &[ConfigEntry],
    defaults: &BrokerSettings<'_>,
    left_out: &mut LeftOut,
) -> Chosen {
    let theirs = as_settings(entries);
    let is_compacted = CLEANUP_POLICY.get(&theirs).compact;
    if REMOTE_STORAGE_ENABLE.get(&theirs) {
        left_out.add(topic, REMOTE_STORAGE_ENABLE.name(), Reason::Tiered);
    }
    if is_compacted && DELETE_RETENTION_MS.get(&theirs) < SHORT_TOMBSTONES_MS {
        left_out.add(topic, DELETE_RETENTION_MS.name(), Reason::ShortTombstones);
    }

    let mut chosen = Chosen { settings: Settings::new(), is_compacted };
    for ConfigEntry { name, value, source, is_default, .. } in &with_timestamp_limits(entries) {
        let Some(value) = value else { continue };
        if name == "message.format.version" && is_old_format(value) {
            left_out.add(topic, name, Reason::OldFormat);
        }
        if OF_THE_CLUSTER.iter().any(|start| name.starts_with(start)) || name == "message.format.version" {
            continue;
        }

        let Some(def) = table::TOPIC.find(name) else {
            if !is_default {
                left_out.add(topic, name, Reason::Unknown);
            }
            continue;
        };
        let ours = ResourceSettings::of_topic(&Settings::new(), *defaults).value(def);
        let is_set_on_topic = *source == "topic";
        let keeps_our_default = name == ONLY_IF_SET && *is_default;
        let is_needed = is_set_on_topic || (ours != def.canonical(value) && !keeps_our_default);
        if is_needed && def.has_effect() {
            match def.check(value) {
                Ok(canonical) => {
                    chosen.settings.insert(name.clone(), canonical);
                }
                Err(why) => left_out.add(topic, name, Reason::Invalid(why)),
            }
        }
    }
    chosen
}

/// Converts the config entries that a source has listed into `Settings`, so that Highwater's setting definitions can
/// read them.
pub(super) fn as_settings(entries: &[ConfigEntry]) -> Settings {
    entries.iter().filter_map(|entry| Some((entry.name.clone(), entry.value.clone()?))).collect()
}

/// Replaces `message.timestamp.difference.max.ms` by the two newer timestamp limits, unless those are set. Before Kafka
/// 4.0, that setting limits both directions. Its default is no limit, while Highwater's default has one.
fn with_timestamp_limits(entries: &[ConfigEntry]) -> Vec<ConfigEntry> {
    let mut entries = entries.to_vec();
    let Some(both) = entries.extract_if(.., |entry| entry.name == "message.timestamp.difference.max.ms").last() else {
        return entries;
    };
    for name in [MESSAGE_TIMESTAMP_BEFORE_MAX_MS.name(), MESSAGE_TIMESTAMP_AFTER_MAX_MS.name()] {
        if entries.iter().all(|entry| entry.name != name || entry.is_default) {
            entries.retain(|entry| entry.name != name);
            entries.push(ConfigEntry { name: name.to_owned(), ..both.clone() });
        }
    }
    entries
}

fn is_old_format(version: &str) -> bool {
    ["0.8", "0.9", "0.10"].iter().any(|old| version.starts_with(old))
}

impl LeftOut {
    fn add(&mut self, topic: &str, setting: &str, reason: Reason) {
        self.0.entry((setting.to_owned(), reason)).or_default().push(topic.to_owned());
    }

    /// Returns one finding for each setting, however many topics have it.
    pub(super) fn findings(&self) -> impl Iterator<Item = (Severity, &str, String)> {
        self.0.iter().map(|((name, reason), topics)| {
            let mut of = topics[..topics.len().min(EXAMPLES)].join(", ");
            if topics.len() > EXAMPLES {
                of = format!("{of} and {} more topics", topics.len() - EXAMPLES);
            }
            let (severity, message) = match reason {
                Reason::Unknown => (Severity::Info, format!("{name} of {of} is not copied: Highwater has no such setting")),
                Reason::Invalid(why) => (Severity::Warning, format!("{name} of {of} is not copied, so the default here counts: {why}")),
                Reason::OldFormat => (
                    Severity::Warning,
                    format!("{name} of {of} is below 0.11, and such records cannot be copied: raise it on the source, and start with --from after that time"),
                ),
                Reason::ShortTombstones => (
                    Severity::Warning,
                    format!("{name} of {of} is below an hour, and a partition that lags for longer stops as stale: raise it on the source"),
                ),
                Reason::Tiered => (
                    Severity::Info,
                    format!("the source tiers {of}: all records are copied, and stay on the disks here unless the mirror has --tier"),
                ),
            };
            (severity, name.as_str(), message)
        })
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(in super::super) fn entry(line: &str) -> ConfigEntry {
        let (source, setting) = line.split_once(' ').unwrap();
        let (name, value) = setting.split_once('=').unwrap();
        ConfigEntry {
            name: name.to_owned(),
            value: Some(value.to_owned()),
            source: if source == "topic" { "topic" } else { "startup" },
            is_default: source == "default",
            is_read_only: false,
            is_sensitive: false,
            documentation: None,
        }
    }

    #[test]
    fn a_value_in_force_is_copied_wherever_it_comes_from() {
        let none = Settings::new();
        let fixed = Settings::from([("log.retention.bytes".to_owned(), "5".to_owned())]);
        let defaults = BrokerSettings { broker: &none, default_broker: &none, fixed: &fixed };
        for (line, is_copied, finding) in [
            ("broker retention.ms=-1", true, ""),
            ("default retention.bytes=-1", true, ""),
            ("default retention.ms=604800000", false, ""),
            ("topic retention.ms=604800000", true, ""),
            ("topic min.insync.replicas=2", false, ""),
            ("default message.timestamp.difference.max.ms=9223372036854775807", true, ""),
            ("topic flush.mode=os", false, ""),
            ("topic segment.jitter.ms=5", false, ""),
            ("default max.decompressed.message.bytes=2147483639", false, ""),
            ("broker max.decompressed.message.bytes=1000", true, ""),
            ("default message.downconversion.enable=true", false, ""),
            ("topic confluent.placement.constraints={}", false, "no such setting"),
            ("topic segment.bytes=100", false, "at least 1048576"),
            ("broker message.format.version=0.10.2-IV0", false, "below 0.11"),
            ("broker message.format.version=2.8-IV1", false, ""),
            ("topic remote.storage.enable=true", false, "--tier"),
        ] {
            let mut left_out = LeftOut::default();
            let chosen = choose("orders", &[entry(line)], &defaults, &mut left_out);
            let found: String = left_out.findings().map(|(.., message)| message).collect();
            assert_eq!(!chosen.settings.is_empty(), is_copied, "{line}");
            assert!(found.contains(finding) && found.is_empty() == finding.is_empty(), "{line}: {found}");
        }
    }
}
