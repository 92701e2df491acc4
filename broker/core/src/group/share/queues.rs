//! The stored queues of all share groups. They are replicated state.
//!
//! Every record has a generation. A topic counts if it is at least as new as its group, a queue if it is at least as new as
//! its topic, and a range or a delayed record if it has the generation of its queue. All others are leftovers.

use std::collections::BTreeMap;

use highwater_protocol::coordinator_record::queue_value::UnfinishedRange;
use highwater_protocol::coordinator_record::{DelayedRecordValue, QueueValue, ShareTopicValue};
use highwater_protocol::ids::PartitionId;
use uuid::Uuid;

use super::ShareGroup;
use super::records::QueueRecord;
use crate::controller::image::{Image, ImagePosition, Topic};
use crate::queue::{FailedRange, Fence, Generation, StoredQueue, StoredRange};
use crate::record::Change;

/// The fencing token of a queue that no partition leader has loaded. It is lower than the token of any leader.
pub(in crate::group) const NO_FENCE: Fence = Fence { term: -1, sequence: 0 };
/// The fencing token of a queue that a mirror has set, and may set again. It is lower than the token of any partition
/// leader.
pub(super) const COPIED: Fence = Fence { term: -1, sequence: 1 };

/// Estimated memory of the maps that hold one group's queue records. Each topic adds `TOPIC_BYTES`, each queue
/// `QUEUE_BYTES` (including what its partition leader needs to run it), and each range or delayed record `RANGE_BYTES`.
const GROUP_BYTES: usize = 2048;
const TOPIC_BYTES: isize = 256;
const QUEUE_BYTES: isize = 4096;
const RANGE_BYTES: isize = 128;
/// Estimated memory of a range of failed records, with its reason.
const FAILED_BYTES: isize = 384;

/// The delayed records of one generation of a queue, by offset.
pub(super) type DelayedByOffset = BTreeMap<i64, DelayedRecordValue>;

/// The unfinished ranges of one queue generation that are stored as separate log records, by first offset. Their
/// offsets are below those of the ranges in the queue's main record.
pub(super) type Ranges = BTreeMap<i64, StoredRange>;

/// A queue without its delayed records.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Queue {
    pub(super) generation: Generation,
    pub(super) fence: Fence,
    pub(super) state: StoredQueue,
}

/// The stored queue state of all share groups, by group id.
#[derive(Default)]
pub(in crate::group) struct StoredQueues {
    by_group: BTreeMap<String, GroupRecords>,
    /// The estimated memory of the records.
    record_bytes: usize,
}

#[derive(Default)]
struct GroupRecords {
    topics: BTreeMap<Uuid, ShareTopicValue>,
    queues: BTreeMap<PartitionId, Queue>,
    ranges: BTreeMap<(PartitionId, Generation), Ranges>,
    delayed: BTreeMap<(PartitionId, Generation), DelayedByOffset>,
    failed: BTreeMap<(PartitionId, Generation), BTreeMap<i64, FailedRange>>,
}

/// A view of the queue records of one group id. It hides obsolete records, such as those of an earlier group with the
/// same id.
#[derive(Clone, Copy)]
pub(super) struct GroupQueues<'a> {
    records: &'a GroupRecords,
    /// The group's generation, if there is a group.
    generation: Option<Generation>,
}

impl Queue {
    /// Returns a queue that no leader has loaded.
    pub(super) fn new(generation: Generation, state: StoredQueue) -> Self {
        Self { generation, fence: NO_FENCE, state }
    }

    pub(super) fn value(&self) -> QueueValue {
        let unfinished = self.state.unfinished.iter().map(|range| UnfinishedRange {
            first: range.first,
            last: range.last,
            attempts: range.attempts,
            not_before: range.not_before,
            dead_reason: range.dead.clone(),
        });
        QueueValue {
            generation_term: self.generation.term,
            generation_offset: self.generation.offset,
            fence_term: self.fence.term,
            fence_sequence: self.fence.sequence.cast_signed(),
            end: self.state.end,
            leader_epoch: self.state.epoch,
            unfinished: unfinished.collect(),
        }
    }

    fn from_value(value: QueueValue) -> Self {
        let mut unfinished = Vec::with_capacity(value.unfinished.len());
        for UnfinishedRange { first, last, attempts, not_before, dead_reason } in value.unfinished {
            unfinished.push(StoredRange { first, last, attempts, not_before, dead: dead_reason });
        }

        Self {
            generation: Generation { term: value.generation_term, offset: value.generation_offset },
            fence: Fence { term: value.fence_term, sequence: value.fence_sequence.cast_unsigned() },
            state: StoredQueue { end: value.end, epoch: value.leader_epoch, unfinished },
        }
    }
}

impl StoredQueues {
    pub(super) fn fold(&mut self, id: String, record: QueueRecord) {
        let records = self.by_group.entry(id.clone()).or_default();
        let growth = match record {
            QueueRecord::Topic(topic_id, value) => TOPIC_BYTES * set(&mut records.topics, topic_id, value),
            QueueRecord::Queue(partition, value) => {
                QUEUE_BYTES * set(&mut records.queues, partition, value.map(Queue::from_value))
            }
            QueueRecord::Range(partition, generation, first, range) => {
                RANGE_BYTES * set_within(&mut records.ranges, (partition, generation), first, range)
            }
            QueueRecord::Delayed(partition, generation, offset, value) => {
                RANGE_BYTES * set_within(&mut records.delayed, (partition, generation), offset, value)
            }
            QueueRecord::Failed(partition, generation, first, range) => {
                FAILED_BYTES * set_within(&mut records.failed, (partition, generation), first, range)
            }
        };
        self.record_bytes = self.record_bytes.saturating_add_signed(growth);

        if records.topics.is_empty()
            && records.queues.is_empty()
            && records.ranges.is_empty()
            && records.delayed.is_empty()
            && records.failed.is_empty()
        {
            self.by_group.remove(&id);
        }
    }

    pub(in crate::group) fn bytes(&self) -> usize {
        self.by_group.len() * GROUP_BYTES + self.record_bytes
    }

    /// Returns the number of a group's queues.
    pub(in crate::group) fn count(&self, id: &str) -> usize {
        self.by_group.get(id).map_or(0, |records| records.queues.len())
    }

    /// Returns the group ids that have queue records, even if all of those records are obsolete.
    pub(super) fn ids(&self) -> impl Iterator<Item = &String> {
        self.by_group.keys()
    }

    /// Returns all queue records. Obsolete records are included, because they are still in the log and need tombstones.
    pub(in crate::group) fn records(&self) -> impl Iterator<Item = Change> {
        self.by_group.iter().flat_map(|(id, records)| {
            let topics = records.topics.iter().map(|(topic, value)| Change::share_topic(id, *topic, Some(value)));
            let queues = records.queues.iter().map(|(at, queue)| Change::queue(id, *at, Some(&queue.value())));
            let ranges = records.ranges.iter().flat_map(move |(queue, ranges)| {
                ranges.values().map(move |range| Change::range(id, *queue, range.first, Some(range)))
            });
            let delayed = records.delayed.iter().flat_map(move |(queue, delayed)| {
                delayed.iter().map(move |(offset, value)| Change::delayed(id, *queue, *offset, Some(value)))
            });
            let failed = records.failed.iter().flat_map(move |(queue, ranges)| {
                ranges.values().map(move |range| Change::failed(id, *queue, range.first, Some(range)))
            });
            topics.chain(queues).chain(ranges).chain(delayed).chain(failed)
        })
    }

    /// Returns a view of a group's queues. If `group` is `None`, all records with that id count as obsolete.
    pub(super) fn of(&self, id: &str, group: Option<&ShareGroup>) -> GroupQueues<'_> {
        static NONE: GroupRecords = GroupRecords {
            topics: BTreeMap::new(),
            queues: BTreeMap::new(),
            ranges: BTreeMap::new(),
            delayed: BTreeMap::new(),
            failed: BTreeMap::new(),
        };
        GroupQueues { records: self.by_group.get(id).unwrap_or(&NONE), generation: group.map(ShareGroup::generation) }
    }
}

impl<'a> GroupQueues<'a> {
    /// Finds a topic that the group uses.
    pub(super) fn topic(self, topic_id: Uuid) -> Option<&'a ShareTopicValue> {
        let group = self.generation?;
        self.records.topics.get(&topic_id).filter(|topic| generation_of(topic) >= group)
    }

    /// Returns the ids of the topics that the group uses.
    pub(super) fn topics(self) -> impl Iterator<Item = Uuid> + 'a {
        self.records.topics.keys().copied().filter(move |topic_id| self.topic(*topic_id).is_some())
    }

    /// Finds the main record of a partition's queue. It may contain only the queue's last unfinished ranges, because
    /// earlier ones are stored separately.
    pub(super) fn queue(self, partition: PartitionId) -> Option<&'a Queue> {
        let topic = generation_of(self.topic(partition.0)?);
        self.records.queues.get(&partition).filter(|queue| queue.generation >= topic)
    }

    pub(super) fn ranges(self, partition: PartitionId) -> Option<&'a Ranges> {
        self.records.ranges.get(&(partition, self.queue(partition)?.generation))
    }

    /// Returns the state of a partition with all its ranges, whether it has a queue or not.
    pub(super) fn state(self, partition: PartitionId) -> StoredQueue {
        let Some(queue) = self.queue(partition) else { return self.first_state(partition) };
        StoredQueue { unfinished: self.unfinished(partition).cloned().collect(), ..queue.state }
    }

    fn unfinished(self, partition: PartitionId) -> impl Iterator<Item = &'a StoredRange> {
        let earlier = self.ranges(partition).into_iter().flat_map(Ranges::values);
        earlier.chain(self.queue(partition).into_iter().flat_map(|queue| &queue.state.unfinished))
    }

    /// Returns the partitions of a topic that have a queue.
    pub(super) fn partitions(self, topic_id: Uuid) -> impl Iterator<Item = PartitionId> + 'a {
        let stored = self.records.queues.range((topic_id, i32::MIN)..=(topic_id, i32::MAX));
        stored.map(|(partition, _)| *partition).filter(move |partition| self.queue(*partition).is_some())
    }

    /// Returns the partitions whose queues have records that wait for their dead letters.
    pub(super) fn with_dead_letters(self) -> impl Iterator<Item = PartitionId> + 'a {
        let stored = self.records.queues.keys().copied();
        stored.filter(move |partition| self.unfinished(*partition).any(|range| range.dead.is_some()))
    }

    pub(super) fn delayed(self, partition: PartitionId) -> Option<&'a DelayedByOffset> {
        self.records.delayed.get(&(partition, self.queue(partition)?.generation))
    }

    /// Returns the failed records that a queue keeps, in ascending order.
    pub(super) fn failed(self, partition: PartitionId) -> impl DoubleEndedIterator<Item = &'a FailedRange> {
        let ranges = self.queue(partition).and_then(|queue| self.records.failed.get(&(partition, queue.generation)));
        ranges.into_iter().flat_map(BTreeMap::values)
    }

    /// Returns the number of queues that keep failed records.
    pub(super) fn failed_queues(self) -> usize {
        self.records.failed.keys().filter(|queue| !self.is_replaced(**queue)).count()
    }

    /// Returns `bytes` divided by the number of queues that have failed records.
    pub(super) fn bytes_per_failed_queue(self, bytes: usize) -> usize {
        bytes / self.failed_queues().max(1)
    }

    /// Returns the initial state for a partition that has no queue yet. A partition that was added after the group
    /// began to use its topic starts at offset 0, so that the group does not skip its first records.
    fn first_state(self, (topic_id, partition): PartitionId) -> StoredQueue {
        let is_added = self.topic(topic_id).is_some_and(|topic| partition >= topic.partitions);
        if is_added { StoredQueue::at(0) } else { StoredQueue::not_begun() }
    }

    /// Returns the group's topics that were deleted. A topic that is missing from `image` counts only if `image` is at
    /// least as new as the image in which the group saw the topic.
    pub(super) fn deleted_topics(self, image: &'a Image) -> impl Iterator<Item = Uuid> + 'a {
        self.records.topics.iter().filter_map(move |(topic_id, topic)| {
            let seen_at = ImagePosition { term: topic.image_term, index: topic.image_index };
            let is_deleted = image.topic_by_id(*topic_id).is_none() && image.position >= seen_at;
            is_deleted.then_some(*topic_id)
        })
    }

    /// Returns tombstones for obsolete records, whose group, topic or queue was deleted or reset.
    pub(super) fn leftovers(self, id: &'a str) -> impl Iterator<Item = Change> + 'a {
        let GroupRecords { topics, queues, ranges, delayed, failed } = self.records;
        let topics = topics.keys().filter(move |topic_id| self.topic(**topic_id).is_none());
        let queues = queues.keys().filter(move |partition| self.queue(**partition).is_none());
        let ranges = ranges.iter().filter(move |(queue, _)| self.is_replaced(**queue));
        let delayed = delayed.iter().filter(move |(queue, _)| self.is_replaced(**queue));
        let failed = failed.iter().filter(move |(queue, _)| self.is_replaced(**queue));

        let topics = topics.map(move |topic_id| Change::share_topic(id, *topic_id, None));
        let queues = queues.map(move |partition| Change::queue(id, *partition, None));
        let ranges = ranges
            .flat_map(move |(queue, ranges)| ranges.keys().map(move |first| Change::range(id, *queue, *first, None)));
        let delayed = delayed.flat_map(move |(queue, delayed)| {
            delayed.keys().map(move |offset| Change::delayed(id, *queue, *offset, None))
        });
        let failed = failed
            .flat_map(move |(queue, ranges)| ranges.keys().map(move |first| Change::failed(id, *queue, *first, None)));
        topics.chain(queues).chain(ranges).chain(delayed).chain(failed)
    }

    fn is_replaced(self, (partition, generation): (PartitionId, Generation)) -> bool {
        self.queue(partition).is_none_or(|queue| queue.generation != generation)
    }
}

/// Returns the record with which a group begins to use a topic.
pub(super) fn topic_record(id: &str, topic: &Topic, generation: Generation, image: &Image) -> Change {
    let value = ShareTopicValue {
        generation_term: generation.term,
        generation_offset: generation.offset,
        partitions: i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX),
        image_term: image.position.term,
        image_index: image.position.index,
    };
    Change::share_topic(id, topic.id, Some(&value))
}

fn generation_of(topic: &ShareTopicValue) -> Generation {
    Generation { term: topic.generation_term, offset: topic.generation_offset }
}

/// Sets or removes a value. Returns by how many entries the map has grown.
fn set<K: Ord, V>(map: &mut BTreeMap<K, V>, key: K, value: Option<V>) -> isize {
    match value {
        Some(value) => isize::from(map.insert(key, value).is_none()),
        None => -isize::from(map.remove(&key).is_some()),
    }
}

/// Sets or removes a value in the inner map of `key`, and removes that map if it is empty. Returns the change in the
/// number of values.
fn set_within<K: Ord + Copy, V>(
    maps: &mut BTreeMap<K, BTreeMap<i64, V>>,
    key: K,
    offset: i64,
    value: Option<V>,
) -> isize {
    let map = maps.entry(key).or_default();
    let growth = set(map, offset, value);
    if map.is_empty() {
        maps.remove(&key);
    }
    growth
}
