//! What the limits mean for the partitions, replicas and settings of topics.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::limit::{Amount, REPLICAS};

use super::bound::Bound;
use super::stored::PrefixLimits;
use crate::config::describe::ResourceSettings;
use crate::config::{Settings, table};
use crate::controller::image::{Image, ResourceType, Topic};
use crate::rejection::Rejection;

/// The number of partitions of each prefix, including those that the current request has added.
#[derive(Default)]
pub(in crate::controller) struct PartitionCounts(BTreeMap<String, u64>);

impl PartitionCounts {
    /// Counts new partitions of a topic, or rejects them if one of its prefixes would exceed its limit.
    pub(in crate::controller) fn add(&mut self, image: &Image, topic: &str, count: usize) -> Result<(), Rejection> {
        let mut totals = Vec::new();
        for limits in image.limits.of_topic(topic) {
            let Some(limit) = limits.amount(Amount::Partitions) else { continue };
            let prefix = &limits.prefix;
            let used = *self.0.entry(prefix.clone()).or_insert_with(|| image.partitions_with_prefix(prefix));
            let total = used + count as u64;
            if total > limit {
                let message = format!(
                    "the prefix \"{prefix}\" would have {total} partitions, and its limit is {limit}: delete topics, or ask an \
                     administrator for more"
                );
                return Err(Rejection::new(ErrorCode::PolicyViolation, message));
            }
            totals.push((prefix.clone(), total));
        }
        self.0.extend(totals);
        Ok(())
    }
}

pub(in crate::controller) fn check_replicas(image: &Image, topic: &str, replicas: usize) -> Result<(), Rejection> {
    for limits in image.limits.of_topic(topic) {
        limits.check(REPLICAS, &replicas.to_string(), "")?;
    }
    Ok(())
}

/// Checks the settings of a topic against the bounds of its prefixes, including the defaults that would be in force. An
/// existing topic may keep the values that it has `now`.
pub(in crate::controller) fn check_settings(
    image: &Image,
    topic: &str,
    now: Option<&Settings>,
    after: &Settings,
    fixed: &Settings,
) -> Result<(), Rejection> {
    for limits in image.limits.of_topic(topic) {
        for name in limits.values.keys().filter(|name| *name != REPLICAS && Amount::from_name(name).is_none()) {
            let kept = now.map(|now| values_in_force(image, name, now, fixed)).unwrap_or_default();
            let source = if after.contains_key(name) { "" } else { "the default " };
            for value in values_in_force(image, name, after, fixed).difference(&kept) {
                limits.check(name, value, source)?;
            }
        }
    }
    Ok(())
}

impl Image {
    /// Returns the total number of partitions of the topics whose names begin with `prefix`.
    pub fn partitions_with_prefix(&self, prefix: &str) -> u64 {
        self.topics_with_prefix(prefix).map(|topic| topic.partitions.len() as u64).sum()
    }

    /// Whether a topic is within the bound called `name`. It may not be if the bound or a default was changed after its
    /// creation.
    pub fn is_within(&self, topic: &Topic, limits: &PrefixLimits, name: &str, fixed: &Settings) -> bool {
        let values = if name == REPLICAS {
            topic.partitions.iter().map(|partition| partition.replicas.len().to_string()).collect()
        } else {
            values_in_force(self, name, self.settings(ResourceType::Topic, &topic.name), fixed)
        };
        values.iter().all(|value| limits.check(name, value, "").is_ok())
    }
}

impl PrefixLimits {
    /// Checks a value against the bound called `name`, if there is one. In the error message, `source` is put before
    /// the value to say where it comes from.
    fn check(&self, name: &str, value: &str, source: &str) -> Result<(), Rejection> {
        let Some(allowed) = self.values.get(name) else { return Ok(()) };
        if Bound::parse(name, allowed).is_ok_and(|bound| bound.allows(value)) {
            return Ok(());
        }
        let prefix = &self.prefix;
        let message = format!(
            "the prefix \"{prefix}\" has the limit {name}={allowed}, and {source}{value} is outside it: set a value within it"
        );
        Err(Rejection::new(ErrorCode::PolicyViolation, message))
    }
}

/// Returns the values that a setting has on the brokers, each of which may have a default of its own.
fn values_in_force(image: &Image, name: &str, own: &Settings, fixed: &Settings) -> BTreeSet<String> {
    let mut values = BTreeSet::new();
    for node_id in image.brokers.keys() {
        let topic = ResourceSettings::of_topic(own, image.broker_settings(*node_id, fixed));
        let value_of = |name| table::TOPIC.find(name).map(|definition| topic.value(definition)).unwrap_or_default();
        let value = value_of(name);
        values.insert(match name.strip_prefix("local.") {
            // This stands for the retention of the whole log.
            Some(whole) if value == "-2" => value_of(whole),
            _ => value,
        });
    }
    values
}
