//! The target of a copy before its first record: the settings of a new topic, or the checks of an existing one.

use std::collections::BTreeMap;
use std::ops::Range;

use highwater_client::admin::{ConfigEntry, NewTopic};
use highwater_common::position::Position;
use highwater_common::wording;

use super::CopyArguments;
use super::job::CopyJob;
use super::topic_log::{TopicLog, partition_index, partition_number};
use crate::failure::Failure;
use crate::kinds::SettingSource;
use crate::produce::wait_for_partitions;

/// The settings that decide which records a topic accepts and keeps. They are copied even if the source inherits them.
const INHERITED: [&str; 8] = [
    "cleanup.policy",
    "retention.ms",
    "retention.bytes",
    "delete.retention.ms",
    "min.compaction.lag.ms",
    "max.compaction.lag.ms",
    "max.message.bytes",
    "message.timestamp.after.max.ms",
];
/// The name prefixes of the settings that concern a cluster's own replicas, disks and bucket.
const OF_THE_CLUSTER: [&str; 5] = ["min.insync.replicas", "flush.", "remote.", "local.retention.", "confluent.tier."];
/// The values that a new topic gets whatever the source has: with them it keeps old timestamps, and can be deleted.
const WHILE_COPYING: [(&str, &str); 3] = [
    ("delete.protection", "false"),
    ("message.timestamp.type", "CreateTime"),
    ("message.timestamp.before.max.ms", "9223372036854775807"),
];

pub(super) enum TargetTopic {
    Existing(TopicLog),
    New(NewTopic),
}

pub(super) struct CopyTarget {
    pub(super) topic: TargetTopic,
    /// The offsets that each partition has.
    pub(super) logs: Vec<Range<i64>>,
    /// All settings that are in force.
    pub(super) settings: Vec<ConfigEntry>,
    /// Messages about the settings that differ from the source's.
    pub(super) notes: Vec<String>,
}

/// The settings that a new topic is created with.
#[derive(Default)]
struct ChosenSettings {
    values: BTreeMap<String, String>,
    /// The names of the source's settings that do not fit the target's cluster.
    left_out: Vec<String>,
    /// The source's values of [`WHILE_COPYING`] that differ, as arguments of `topic alter`.
    postponed: Vec<String>,
}

impl CopyTarget {
    /// Chooses the settings of a new topic, and checks that it can be created.
    pub(super) async fn missing(job: &CopyJob<'_>) -> Result<Self, Failure> {
        let CopyArguments { to, partitions, replicas, set, .. } = job.arguments;
        let admin = job.target_client.admin();
        // Without the defaults, all settings of the source are tried. The check below reports a missing permission.
        let mut settings = admin.settings_of_new_topic(to).await.unwrap_or_default();
        let chosen = ChosenSettings::new(&job.source_settings, &settings, set, job.is_same_cluster);

        let partitions = partitions.unwrap_or_else(|| partition_number(job.source.partitions()));
        let mut new = NewTopic::new(to).partitions(partitions);
        if let Some(replicas) = replicas {
            new = new.replication(*replicas);
        }
        for (name, value) in &chosen.values {
            new = new.config(name, value);
            settings.retain(|setting| setting.name != *name);
            settings.push(topic_setting(name, value));
        }
        admin.create_topic(new.clone(), true).await?;

        let logs = vec![0..0; partition_index(partitions)];
        Ok(Self { topic: TargetTopic::New(new), logs, settings, notes: chosen.notes(to) })
    }

    /// Checks that a copy may begin in an existing topic. That keeps its settings.
    pub(super) async fn existing(job: &CopyJob<'_>, log: TopicLog) -> Result<Self, Failure> {
        let name = log.name();
        check_partitions(job.arguments, &log)?;
        check_not_mirrored(&log).await?;

        let settings = log.settings().await?;
        for (key, value) in &job.arguments.set {
            if value_of(&settings, key).is_none_or(|own| !own.eq_ignore_ascii_case(value)) {
                return Err(Failure::Usage(format!(
                    "{name} exists, and a copy does not change it: first run `highwater topic alter {name} --set {key}={value}`"
                )));
            }
        }

        let starts = log.offsets(Position::Earliest).await?;
        let ends = log.high_watermarks().await?;
        let logs: Vec<Range<i64>> = starts.into_iter().zip(ends).map(|(start, end)| start..end).collect();
        if !job.arguments.append && logs.iter().any(|offsets| !offsets.is_empty()) {
            let other_way = if job.arguments.groups.is_empty() {
                "add --append, which duplicates the records that it already has"
            } else {
                "give the group its position with `highwater group reset --to @TIME`"
            };
            return Err(Failure::Usage(format!(
                "{name} has records, and no checkpoint of a copy: name a new topic, or {other_way}"
            )));
        }
        Ok(Self { topic: TargetTopic::Existing(log), logs, settings, notes: Vec::new() })
    }
}

impl TargetTopic {
    /// Creates the topic if it is new.
    pub(super) async fn open(&self, job: &CopyJob<'_>, partitions: usize) -> Result<TopicLog, Failure> {
        let new = match self {
            Self::Existing(log) => return Ok(log.clone()),
            Self::New(new) => new,
        };
        let name = &job.arguments.to;
        let admin = job.target_client.admin();
        admin.create_topic(new.clone(), false).await?;
        eprintln!("created topic {name} with {}", wording::count(partitions, "partition"));

        let topic = wait_for_partitions(&admin, name, partition_number(partitions)).await?;
        Ok(TopicLog { client: job.target_client.clone(), topic })
    }
}

impl ChosenSettings {
    /// Combines the settings of the source, the `defaults` of the target's cluster, and those that the user has `set`.
    fn new(source: &[ConfigEntry], defaults: &[ConfigEntry], set: &[(String, String)], is_same_cluster: bool) -> Self {
        let is_set = |name: &str| set.iter().any(|(key, _)| key == name);
        let mut chosen = Self::default();
        for setting in source {
            let name = setting.name.as_str();
            let Some(value) = setting.value.as_deref() else { continue };
            let default = value_of(defaults, name);
            let is_own = SettingSource::of(setting) == SettingSource::Topic;
            let is_needed = is_own || (INHERITED.contains(&name) && default != Some(value));
            // Throttles name the source's partitions.
            if !is_needed || is_set(name) || name.ends_with(".throttled.replicas") {
                continue;
            }

            let is_unknown = default.is_none() && !defaults.is_empty();
            let is_of_other_cluster = !is_same_cluster && OF_THE_CLUSTER.iter().any(|start| name.starts_with(start));
            if is_unknown || is_of_other_cluster {
                chosen.left_out.push(name.to_owned());
            } else {
                chosen.values.insert(name.to_owned(), value.to_owned());
            }
        }

        for (name, needed) in WHILE_COPYING.into_iter().filter(|(name, _)| !is_set(name)) {
            chosen.values.remove(name);
            if value_of(defaults, name).is_some_and(|default| default != needed) {
                chosen.values.insert(name.to_owned(), needed.to_owned());
            }
            if let Some(value) = value_of(source, name).filter(|value| *value != needed) {
                chosen.postponed.push(format!("--set {name}={value}"));
            }
        }
        chosen.values.extend(set.iter().cloned());
        chosen
    }

    fn notes(&self, topic: &str) -> Vec<String> {
        let mut notes = Vec::new();
        if !self.left_out.is_empty() {
            notes.push(format!(
                "these settings do not fit this cluster, and are not copied: {}",
                self.left_out.join(", ")
            ));
        }
        if !self.postponed.is_empty() {
            notes.push(format!(
                "if {topic} is to replace its source, run this after the copy: highwater topic alter {topic} {}",
                self.postponed.join(" ")
            ));
        }
        notes
    }
}

/// Fails if `--partitions` names another number than an existing target has.
pub(super) fn check_partitions(arguments: &CopyArguments, target: &TopicLog) -> Result<(), Failure> {
    match arguments.partitions {
        Some(wanted) if partition_index(wanted) != target.partitions() => Err(Failure::Usage(format!(
            "{} exists with {}, and not {wanted}: name a new topic, or leave out --partitions",
            target.name(),
            wording::count(target.partitions(), "partition")
        ))),
        _ => Ok(()),
    }
}

async fn check_not_mirrored(target: &TopicLog) -> Result<(), Failure> {
    // Kafka has no mirrors, and not every user may see them. The broker would still reject the first record.
    for mirror in target.client.admin().describe_mirrors().await.unwrap_or_default() {
        if mirror.topics.iter().any(|topic| topic.name == target.name() && !topic.is_promoted()) {
            let why = format!("only mirror {} may write to {}: name another target", mirror.name, target.name());
            return Err(Failure::Error(why));
        }
    }
    Ok(())
}

fn value_of<'a>(settings: &'a [ConfigEntry], name: &str) -> Option<&'a str> {
    settings.iter().find(|setting| setting.name == name)?.value.as_deref()
}

fn topic_setting(name: &str, value: &str) -> ConfigEntry {
    ConfigEntry {
        name: name.to_owned(),
        value: Some(value.to_owned()),
        source: "topic",
        is_default: false,
        is_read_only: false,
        is_sensitive: false,
        documentation: None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn inherited(name: &str, value: &str) -> ConfigEntry {
        ConfigEntry { source: "startup", ..topic_setting(name, value) }
    }

    #[test]
    fn a_new_topic_keeps_records_as_its_source_does() {
        let source = [
            inherited("retention.ms", "-1"),
            inherited("segment.bytes", "2000000"),
            topic_setting("cleanup.policy", "compact"),
            topic_setting("confluent.placement.constraints", "{}"),
            topic_setting("delete.protection", "true"),
            topic_setting("min.insync.replicas", "2"),
        ];
        let defaults = [
            inherited("retention.ms", "604800000"),
            inherited("segment.bytes", "1073741824"),
            inherited("cleanup.policy", "delete"),
            inherited("delete.protection", "false"),
            inherited("min.insync.replicas", "1"),
            inherited("message.timestamp.type", "LogAppendTime"),
        ];
        let set = [("cleanup.policy".to_owned(), "compact,delete".to_owned())];

        let chosen = ChosenSettings::new(&source, &defaults, &set, false);
        let values: Vec<String> = chosen.values.iter().map(|(name, value)| format!("{name}={value}")).collect();
        assert_eq!(values, ["cleanup.policy=compact,delete", "message.timestamp.type=CreateTime", "retention.ms=-1"]);
        assert_eq!(chosen.left_out, ["confluent.placement.constraints", "min.insync.replicas"]);
        assert_eq!(chosen.postponed, ["--set delete.protection=true"]);
        assert!(ChosenSettings::new(&source, &defaults, &set, true).values.contains_key("min.insync.replicas"));
    }
}
