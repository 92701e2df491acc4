//! The committed offsets of all groups. They are replicated state.

use std::collections::BTreeMap;

use highwater_protocol::coordinator_record::{OffsetCommitKey, OffsetCommitValue};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::message::OffsetCommitRequest;
use highwater_protocol::message::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use highwater_protocol::message::offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};
use highwater_protocol::message::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics};
use highwater_protocol::message::offset_fetch_response::{
    OffsetFetchResponseGroup, OffsetFetchResponsePartitions, OffsetFetchResponseTopics,
};
use uuid::Uuid;

use super::memory::ID_COPIES;
use super::mirror::COPIED;
use super::offset_expiry::RetentionStart;
use super::partition_counts::PartitionCounts;
use super::{ReportedOffset, SavedOffset, records};
use crate::controller::image::{Image, Topic};
use crate::machine::LeaderContext;
use crate::record::Change;

/// Estimated memory of one committed offset, without its metadata string. Each topic of a group adds `TOPIC_BYTES`, and
/// each group `GROUP_BYTES`.
const OFFSET_BYTES: usize = 112;
const TOPIC_BYTES: usize = 256;
const GROUP_BYTES: usize = 704;
/// The length to which an offset's metadata may grow even while memory is full. Kafka Streams stores a timestamp in the
/// metadata.
const SMALL_METADATA_BYTES: usize = 64;

/// A group's committed offsets in one topic, by partition. The values are boxed, because each B-tree node allocates
/// space for eleven values and is seldom full.
type TopicOffsets = BTreeMap<i32, Box<OffsetCommitValue>>;
type GroupOffsets = BTreeMap<String, TopicOffsets>;

/// Offsets by group, topic and partition. It has no empty groups or topics.
#[derive(Default, Debug)]
pub(super) struct Offsets {
    by_group: BTreeMap<String, GroupOffsets>,
    /// Estimated memory of all stored offsets.
    bytes: usize,
}

impl Offsets {
    pub(super) fn fold(&mut self, key: OffsetCommitKey, value: Option<OffsetCommitValue>) {
        match value {
            Some(value) => self.insert(key, value),
            None => self.remove(&key),
        }
    }

    fn insert(&mut self, key: OffsetCommitKey, value: OffsetCommitValue) {
        let group = self.by_group.entry(key.group).or_insert_with_key(|id| {
            self.bytes += group_bytes(id);
            GroupOffsets::new()
        });
        let topic = group.entry(key.topic).or_insert_with_key(|name| {
            self.bytes += topic_bytes(name);
            TopicOffsets::new()
        });

        self.bytes += offset_bytes(&value);
        if let Some(replaced) = topic.insert(key.partition, Box::new(value)) {
            self.bytes -= offset_bytes(&replaced);
        }
    }

    fn remove(&mut self, key: &OffsetCommitKey) {
        let Some(group) = self.by_group.get_mut(&key.group) else { return };
        let Some(topic) = group.get_mut(&key.topic) else { return };
        if let Some(removed) = topic.remove(&key.partition) {
            self.bytes -= offset_bytes(&removed);
        }
        if topic.is_empty() {
            group.remove(&key.topic);
            self.bytes -= topic_bytes(&key.topic);
        }
        if group.is_empty() {
            self.by_group.remove(&key.group);
            self.bytes -= group_bytes(&key.group);
        }
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(super) fn group_count(&self) -> usize {
        self.by_group.len()
    }

    /// Returns the number of a group's offsets.
    pub(super) fn count(&self, group: &str) -> usize {
        self.topics(group).map(|(_, count)| count).sum()
    }

    /// Returns the topics of a group, each with the number of its offsets.
    pub(super) fn topics(&self, group: &str) -> impl Iterator<Item = (&str, usize)> {
        let topics = self.by_group.get(group).into_iter().flatten();
        topics.map(|(name, partitions)| (name.as_str(), partitions.len()))
    }

    /// Returns the topics in which a group has offsets. The offsets of a deleted topic of the same name do not count.
    pub(super) fn existing_topics<'a>(&self, group: &str, image: &'a Image) -> impl Iterator<Item = &'a Topic> {
        let topics = self.by_group.get(group).into_iter().flatten();
        topics.filter_map(move |(name, offsets)| {
            let topic: &Topic = image.topic(name)?;
            let has_offset = offsets.values().any(|value| value.topic_id.is_nil() || value.topic_id == topic.id);
            has_offset.then_some(topic)
        })
    }

    /// Returns the partitions of a topic in which a group has offsets.
    pub(super) fn partitions(&self, group: &str, topic: &str) -> impl Iterator<Item = i32> {
        let offsets = self.by_group.get(group).and_then(|topics| topics.get(topic));
        offsets.into_iter().flat_map(TopicOffsets::keys).copied()
    }

    /// Returns when each offset of a group was committed.
    pub(super) fn commit_times(&self, group: &str) -> impl Iterator<Item = i64> {
        let topics = self.by_group.get(group).into_iter().flat_map(GroupOffsets::values);
        topics.flat_map(TopicOffsets::values).map(|value| value.commit_timestamp)
    }

    /// Whether a commit would use more memory, because it has a partition without a stored offset, or longer metadata.
    pub(super) fn would_grow(&self, request: &OffsetCommitRequest) -> bool {
        for topic in &request.topics {
            for partition in &topic.partitions {
                let stored = self.get(&key(&request.group_id, &topic.name, partition.partition_index));
                let allowed_bytes = stored.map(|stored| stored.metadata.len().max(SMALL_METADATA_BYTES));
                if allowed_bytes.is_none_or(|allowed_bytes| metadata(partition).len() > allowed_bytes) {
                    return true;
                }
            }
        }
        false
    }

    /// Returns the groups that have offsets.
    pub(super) fn groups(&self) -> impl Iterator<Item = &String> {
        self.by_group.keys()
    }

    /// Returns all offsets as records.
    pub(super) fn all(&self) -> impl Iterator<Item = Change> {
        self.by_group.keys().flat_map(|group| self.of(group)).map(|(key, value)| Change::offset(&key, Some(value)))
    }

    fn of<'a>(&'a self, group: &'a str) -> impl Iterator<Item = (OffsetCommitKey, &'a OffsetCommitValue)> {
        let topics = self.by_group.get(group).into_iter().flatten();
        topics.flat_map(move |(topic, partitions)| {
            partitions.iter().map(move |(partition, value)| (key(group, topic, *partition), &**value))
        })
    }

    /// Returns the offsets that a request names, or all of the group.
    pub(super) fn fetch(&self, request: &OffsetFetchRequestGroup, image: &Image) -> OffsetFetchResponseGroup {
        let group = self.by_group.get(&request.group_id);
        let topics = match &request.topics {
            Some(topics) => topics.iter().map(|topic| fetch_requested(group, topic, image)).collect(),
            None => group.map(|group| fetch_all(group, image)).unwrap_or_default(),
        };
        OffsetFetchResponseGroup { group_id: request.group_id.clone(), topics, ..OffsetFetchResponseGroup::default() }
    }

    /// Returns the group's offsets in existing topics.
    pub(super) fn report(&self, group: &str, image: &Image) -> Vec<ReportedOffset> {
        let mut reported = Vec::new();
        for (key, value) in self.of(group) {
            let Some(topic) = image.topic(&key.topic) else { continue };
            if value.topic_id.is_nil() || value.topic_id == topic.id {
                reported.push(ReportedOffset { topic: key.topic, partition: key.partition, committed: value.offset });
            }
        }
        reported
    }

    /// Returns all offsets of a group, with its partition counts. The image may not have their topics yet.
    pub(super) fn back_up(&self, group: &str, counts: &PartitionCounts, image: &Image) -> Vec<SavedOffset> {
        let mut saved = Vec::new();
        for (key, value) in self.of(group) {
            let mut topic_id = value.topic_id;
            if topic_id.is_nil() {
                let Some(topic) = image.topic(&key.topic) else { continue };
                topic_id = topic.id;
            }
            let partition_count = counts.get_by_id(group, &key.topic, topic_id);
            saved.push(SavedOffset {
                topic_id: topic_id.as_bytes().to_vec(),
                topic: key.topic,
                partition: key.partition,
                offset: value.offset,
                leader_epoch: value.leader_epoch,
                metadata: value.metadata.clone(),
                queue: None,
                failed: Vec::new(),
                partition_count,
            });
        }
        saved
    }

    /// Returns tombstones for all offsets of a group.
    pub(super) fn delete_group<'a>(&'a self, group: &'a str) -> impl Iterator<Item = Change> + 'a {
        self.of(group).map(|(key, _)| Change::offset(&key, None))
    }

    pub(super) fn get(&self, key: &OffsetCommitKey) -> Option<&OffsetCommitValue> {
        self.by_group.get(&key.group)?.get(&key.topic)?.get(&key.partition).map(Box::as_ref)
    }

    /// Whether a partition has an offset.
    pub(super) fn has(&self, group: &str, topic: &str, partition: i32) -> bool {
        let partitions = self.by_group.get(group).and_then(|topics| topics.get(topic));
        partitions.is_some_and(|partitions| partitions.contains_key(&partition))
    }

    /// Returns tombstones for the offsets of a deleted topic, at most `limit`.
    pub(super) fn delete_topic(&self, topic: &str, id: Uuid, limit: usize) -> Vec<Change> {
        let of_topic = self.by_group.iter().filter_map(|(group, topics)| Some((group, topics.get(topic)?)));
        let all = of_topic.flat_map(|(group, partitions)| {
            let deleted = partitions.iter().filter(|(_, value)| value.topic_id.is_nil() || value.topic_id == id);
            deleted.map(move |(partition, _)| Change::offset(&key(group, topic, *partition), None))
        });
        all.take(limit).collect()
    }

    /// Returns tombstones for at most `limit` expired offsets of a group, and whether the group has no other offsets.
    /// An offset that a mirror has copied does not expire while the mirror exists. After that, this returns a record
    /// that starts the offset's retention time.
    pub(super) fn expired(
        &self,
        id: &str,
        since: &RetentionStart,
        at: &LeaderContext<'_>,
        limit: usize,
    ) -> (Vec<Change>, bool) {
        let image = &at.cluster.image;
        let kept_ms = at.cluster.group_config.offsets_retention_ms;

        let mut expired = Vec::new();
        let mut remaining = 0;
        for (key, value) in self.of(id) {
            if value.commit_timestamp == COPIED {
                let is_left = image.topic_by_id(value.topic_id).is_some() && image.mirrors.topic(&key.topic).is_none();
                if is_left && expired.len() < limit {
                    let committed = OffsetCommitValue { commit_timestamp: at.wall.0, ..value.clone() };
                    expired.push(Change::offset(&key, Some(&committed)));
                }
                remaining += 1;
                continue;
            }

            let base = match since {
                RetentionStart::Emptied(at) => Some(value.commit_timestamp.max(*at)),
                RetentionStart::Unsubscribed(subscribed) => {
                    (!subscribed.contains(&key.topic)).then_some(value.commit_timestamp)
                }
            };
            let is_over = base.is_some_and(|base| match value.expire_timestamp {
                -1 => at.earliest().0.saturating_sub(base) >= kept_ms,
                until => at.earliest().0 >= until,
            });
            if is_over && expired.len() < limit {
                expired.push(Change::offset(&key, None));
            } else {
                remaining += 1;
            }
        }
        (expired, remaining == 0)
    }
}

fn group_bytes(id: &str) -> usize {
    GROUP_BYTES + ID_COPIES * id.len()
}

fn topic_bytes(name: &str) -> usize {
    TOPIC_BYTES + name.len()
}

fn offset_bytes(value: &OffsetCommitValue) -> usize {
    OFFSET_BYTES + value.metadata.len()
}

/// Decides an OffsetCommit: returns a result for each partition, and the records of the accepted ones.
pub(super) fn commit(
    request: &OffsetCommitRequest,
    verdict: Result<(), ErrorCode>,
    at: &LeaderContext<'_>,
) -> (Vec<OffsetCommitResponseTopic>, Vec<Change>) {
    let max_metadata_bytes = at.cluster.group_config.offset_metadata_max_bytes;
    let fits = |partition: &&OffsetCommitRequestPartition| metadata(partition).len() <= max_metadata_bytes;

    let changes = verdict.and_then(|()| {
        let accepted = request.topics.iter().flat_map(|topic| {
            topic.partitions.iter().filter(fits).map(|partition| commit_record(request, topic, partition, at.wall))
        });
        records::within_limit(accepted, at.config.max_message_bytes).ok_or(ErrorCode::InvalidCommitOffsetSize)
    });

    let request_code = changes.as_ref().err().copied().unwrap_or(ErrorCode::None);
    let mut topics = Vec::with_capacity(request.topics.len());
    for topic in &request.topics {
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for partition in &topic.partitions {
            let is_too_large = request_code == ErrorCode::None && !fits(&partition);
            let code = if is_too_large { ErrorCode::OffsetMetadataTooLarge } else { request_code };
            let partition_index = partition.partition_index;
            partitions.push(OffsetCommitResponsePartition { partition_index, error_code: code.number() });
        }
        topics.push(OffsetCommitResponseTopic { name: topic.name.clone(), topic_id: topic.topic_id, partitions });
    }
    (topics, changes.unwrap_or_default())
}

fn commit_record(
    request: &OffsetCommitRequest,
    topic: &OffsetCommitRequestTopic,
    partition: &OffsetCommitRequestPartition,
    wall: Timestamp,
) -> Change {
    let expire_timestamp =
        if request.retention_time_ms == -1 { -1 } else { wall.0.saturating_add(request.retention_time_ms) };
    let value = OffsetCommitValue {
        offset: partition.committed_offset,
        leader_epoch: partition.committed_leader_epoch,
        metadata: metadata(partition).to_owned(),
        commit_timestamp: wall.0,
        expire_timestamp,
        topic_id: topic.topic_id,
    };
    Change::offset(&key(&request.group_id, &topic.name, partition.partition_index), Some(&value))
}

fn metadata(partition: &OffsetCommitRequestPartition) -> &str {
    partition.committed_metadata.as_deref().unwrap_or_default()
}

pub(super) fn key(group: &str, topic: &str, partition: i32) -> OffsetCommitKey {
    OffsetCommitKey { group: group.to_owned(), topic: topic.to_owned(), partition }
}

/// Returns a result for each partition that a request names in a topic.
fn fetch_requested(
    group: Option<&GroupOffsets>,
    topic: &OffsetFetchRequestTopics,
    image: &Image,
) -> OffsetFetchResponseTopics {
    let offsets = group.and_then(|group| group.get(&topic.name));
    let mut partitions = Vec::with_capacity(topic.partition_indexes.len());
    for index in &topic.partition_indexes {
        let stored = offsets.and_then(|offsets| offsets.get(index)).map(Box::as_ref);
        let current = stored.filter(|value| is_current(value, &topic.name, image));
        partitions.push(fetch_response(*index, current));
    }
    OffsetFetchResponseTopics { name: topic.name.clone(), topic_id: topic.topic_id, partitions }
}

/// Returns all offsets of a group for an OffsetFetch response, except those of a deleted topic whose name a new topic
/// has.
fn fetch_all(group: &GroupOffsets, image: &Image) -> Vec<OffsetFetchResponseTopics> {
    let mut topics = Vec::new();
    for (name, offsets) in group {
        let mut partitions = Vec::new();
        for (index, value) in offsets {
            if is_current(value, name, image) {
                partitions.push(fetch_response(*index, Some(value)));
            }
        }

        if !partitions.is_empty() {
            let topic_id = image.topic(name).map_or(Uuid::nil(), |topic| topic.id);
            topics.push(OffsetFetchResponseTopics { name: name.clone(), topic_id, partitions });
        }
    }
    topics
}

/// Whether a committed offset applies to the topic that now has this name. The offsets of a deleted topic do not apply
/// to a new topic with the same name.
///
/// If the image lacks the topic, the offset still applies: this node may not have learned of the topic yet, and
/// returning no offset would reset the group's position.
fn is_current(value: &OffsetCommitValue, topic: &str, image: &Image) -> bool {
    value.topic_id.is_nil() || image.topic(topic).is_none_or(|now| now.id == value.topic_id)
}

fn fetch_response(partition_index: i32, value: Option<&OffsetCommitValue>) -> OffsetFetchResponsePartitions {
    OffsetFetchResponsePartitions {
        partition_index,
        committed_offset: value.map_or(-1, |value| value.offset),
        committed_leader_epoch: value.map_or(-1, |value| value.leader_epoch),
        metadata: Some(value.map(|value| value.metadata.clone()).unwrap_or_default()),
        ..OffsetFetchResponsePartitions::default()
    }
}
