//! The limits of all prefixes in the image.

use std::sync::Arc;

use super::stored::PrefixLimits;
use crate::controller::change::{Change, Kind};
use crate::controller::topics::{NAME_BYTES, is_internal};
use crate::controller::tracked_map::TrackedMap;

/// The limits of all prefixes.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Limits(TrackedMap<String, Arc<PrefixLimits>>);

impl Limits {
    /// Finds the limits of exactly this prefix.
    pub fn get(&self, prefix: &str) -> Option<&PrefixLimits> {
        self.0.get(prefix).map(Arc::as_ref)
    }

    /// Returns the limits of all prefixes, sorted by prefix.
    pub fn iter(&self) -> impl Iterator<Item = &PrefixLimits> {
        self.0.iter().map(|(_, limits)| limits.as_ref())
    }

    /// Returns the limits that apply to a topic, the shortest prefix first.
    pub fn of_topic<'a>(&'a self, topic: &'a str) -> impl Iterator<Item = &'a PrefixLimits> {
        let longest = if is_internal(topic) { 0 } else { topic.len().min(NAME_BYTES) };
        (1..=longest).filter_map(|length| self.get(topic.get(..length)?))
    }

    /// Returns the prefixes whose limits differ from those of an earlier image.
    pub fn changed_since<'a>(&'a self, before: &'a Self) -> Vec<&'a String> {
        self.0.changed_since(&before.0)
    }

    pub(in crate::controller) fn fold(&mut self, limits: PrefixLimits) {
        if limits.values.is_empty() {
            self.0.remove(&limits.prefix);
        } else {
            self.0.insert(limits.prefix.clone(), Arc::new(limits));
        }
    }

    pub(in crate::controller) fn as_changes(&self) -> impl Iterator<Item = Change> {
        self.iter().map(|limits| Kind::Limits(limits.clone()).into())
    }
}
