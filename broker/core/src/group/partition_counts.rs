//! How many partitions of each topic a group knows about. This is replicated state.

use std::collections::BTreeMap;

use highwater_protocol::coordinator_record::{PartitionCountKey, PartitionCountValue};
use uuid::Uuid;

use crate::controller::image::Topic;
use crate::record::Change;

/// The memory of a count, and of a group's map of counts, without the names.
const COUNT_BYTES: usize = 128;
const GROUP_BYTES: usize = 640;

/// Partition counts by group and topic name. It has no empty groups.
#[derive(Default, Debug)]
pub(super) struct PartitionCounts {
    by_group: BTreeMap<String, BTreeMap<String, PartitionCountValue>>,
    /// Estimated memory of all stored partition counts.
    bytes: usize,
}

impl PartitionCounts {
    pub(super) fn fold(&mut self, key: PartitionCountKey, value: Option<PartitionCountValue>) {
        match value {
            Some(value) => self.insert(key, value),
            None => self.remove(&key),
        }
    }

    fn insert(&mut self, key: PartitionCountKey, value: PartitionCountValue) {
        let counts = self.by_group.entry(key.group_id).or_insert_with_key(|id| {
            self.bytes += GROUP_BYTES + id.len();
            BTreeMap::new()
        });

        let count_bytes = COUNT_BYTES + key.topic.len();
        if counts.insert(key.topic, value).is_none() {
            self.bytes += count_bytes;
        }
    }

    fn remove(&mut self, key: &PartitionCountKey) {
        let Some(counts) = self.by_group.get_mut(&key.group_id) else { return };
        if counts.remove(&key.topic).is_some() {
            self.bytes -= COUNT_BYTES + key.topic.len();
        }
        if counts.is_empty() {
            self.by_group.remove(&key.group_id);
            self.bytes -= GROUP_BYTES + key.group_id.len();
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns a group's count for a topic. The count of a deleted topic does not apply to a new one of the same name.
    pub(super) fn get(&self, group: &str, topic: &Topic) -> Option<i32> {
        self.get_by_id(group, &topic.name, topic.id)
    }

    /// Returns a group's count for the topic with this name and id, which the image may lack.
    pub(super) fn get_by_id(&self, group: &str, topic: &str, topic_id: Uuid) -> Option<i32> {
        let count = self.by_group.get(group)?.get(topic)?;
        (count.topic_id == topic_id).then_some(count.partitions)
    }

    /// Whether a group has a count for a topic of this name.
    pub(super) fn has(&self, group: &str, topic: &str) -> bool {
        self.by_group.get(group).is_some_and(|counts| counts.contains_key(topic))
    }

    /// Returns the groups that have counts.
    pub(super) fn groups(&self) -> impl Iterator<Item = &String> {
        self.by_group.keys()
    }

    /// Returns the names of the topics for which a group has counts.
    pub(super) fn topics(&self, group: &str) -> impl Iterator<Item = &String> {
        self.by_group.get(group).into_iter().flat_map(BTreeMap::keys)
    }

    /// Returns all counts as records.
    pub(super) fn all(&self) -> impl Iterator<Item = Change> {
        self.by_group.iter().flat_map(|(group, counts)| {
            counts.iter().map(move |(topic, count)| Change::partition_count(group, topic, Some(count)))
        })
    }

    /// Returns tombstones for all counts of a group.
    pub(super) fn delete_group<'a>(&'a self, group: &'a str) -> impl Iterator<Item = Change> + 'a {
        self.topics(group).map(move |topic| Change::partition_count(group, topic, None))
    }
}
