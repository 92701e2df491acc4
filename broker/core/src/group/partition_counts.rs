//! How many partitions of each topic a group knows about. This is replicated state.

use std::collections::BTreeMap;

use highwater_protocol::coordinator_record::{PartitionCountKey, PartitionCountValue};
use uuid::Uuid;

use crate::controller::image::Topic;
use crate::record::Change;

/// Estimated memory of one stored partition count, without the topic name. Each group's map of counts adds
/// `GROUP_BYTES`.
const COUNT_BYTES: usize = 128;
const GROUP_BYTES: usize = 640;

/// The number of partitions that each group last saw in each of its topics, by group id and topic name. Groups without
/// any count have no entry.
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

    /// Returns the partition count that a group has stored for a topic. The count of a deleted topic does not apply to
    /// a new topic with the same name.
    pub(super) fn get(&self, group: &str, topic: &Topic) -> Option<i32> {
        self.get_by_id(group, &topic.name, topic.id)
    }

    /// Returns the partition count that a group has stored for the topic with this name and id. The topic need not be
    /// in the image.
    pub(super) fn get_by_id(&self, group: &str, topic: &str, topic_id: Uuid) -> Option<i32> {
        let count = self.by_group.get(group)?.get(topic)?;
        (count.topic_id == topic_id).then_some(count.partitions)
    }

    /// Whether a group has a stored partition count for a topic with this name.
    pub(super) fn has(&self, group: &str, topic: &str) -> bool {
        self.by_group.get(group).is_some_and(|counts| counts.contains_key(topic))
    }

    /// Returns the ids of the groups that have stored partition counts.
    pub(super) fn groups(&self) -> impl Iterator<Item = &String> {
        self.by_group.keys()
    }

    /// Returns the names of the topics for which a group has stored partition counts.
    pub(super) fn topics(&self, group: &str) -> impl Iterator<Item = &String> {
        self.by_group.get(group).into_iter().flat_map(BTreeMap::keys)
    }

    /// Returns all stored partition counts as log records.
    pub(super) fn all(&self) -> impl Iterator<Item = Change> {
        self.by_group.iter().flat_map(|(group, counts)| {
            counts.iter().map(move |(topic, count)| Change::partition_count(group, topic, Some(count)))
        })
    }

    /// Returns tombstones for all stored partition counts of a group.
    pub(super) fn delete_group<'a>(&'a self, group: &'a str) -> impl Iterator<Item = Change> + 'a {
        self.topics(group).map(move |topic| Change::partition_count(group, topic, None))
    }
}
