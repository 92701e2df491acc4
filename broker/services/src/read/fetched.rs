//! The partitions of one fetch, or of all fetches of a session, and which of them have to be read.
//!
//! A partition that was read to its end *rests*: it costs nothing until its replica reports a change, the consumer asks for
//! something else, or the [`Basis`] is another. All others are *due*.
//!
//! Invariant: partitions are served round-robin. Those that returned records move to the end of the order.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use highwater_core::controller::image::Image;
use highwater_node::{FetchWaiter, Partition, Watch};
use highwater_protocol::message::FetchRequest;
use highwater_protocol::message::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use highwater_protocol::message::fetch_response::{FetchableTopicResponse, PartitionData};
use highwater_protocol::wire::Payload;
use highwater_storage::reader::Isolation;
use uuid::Uuid;

use crate::base::sharing::Permit;
use crate::security::Session;

/// Upper estimate of the memory for one fetched partition, including its state at the replica, or for one topic without
/// its name.
const PARTITION_BYTES: usize = 400;
const TOPIC_BYTES: usize = 300;

/// One partition of a fetch request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartitionRequest {
    /// The topic's name, shared by all its partitions in a request.
    pub topic: Arc<str>,
    pub topic_id: Uuid,
    pub partition: i32,
    pub offset: i64,
    pub current_leader_epoch: i32,
    pub last_fetched_epoch: i32,
    pub max_bytes: usize,
}

/// The inputs that decide the result of a fetch for all its partitions. If they change, every partition is read again.
pub struct Basis {
    pub image: Weak<Image>,
    pub login: Weak<Session>,
    pub version: i16,
    pub isolation: Isolation,
    /// Whether the fetch is served by the leader without replica selection: it names no rack, and does not claim to be
    /// from a follower.
    pub is_plain: bool,
}

/// The offsets that a response gives for a partition.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Offsets {
    high_watermark: i64,
    last_stable_offset: i64,
    log_start: i64,
}

struct FetchedPartition {
    request: PartitionRequest,
    /// The partition's position in the round-robin order.
    rank: u64,
    replica: Option<Weak<dyn Partition>>,
    watch: Option<Arc<Watch>>,
    /// The offsets of the last read, while the partition is read to its end and need not be read again.
    resting: Option<Offsets>,
    /// The offsets last sent to the consumer. `None` before the first response, and after an error.
    sent: Option<Offsets>,
}

/// The partitions of a fetch or of a fetch session. Each has a slot, which stays the same until the consumer forgets
/// it.
pub struct FetchedPartitions {
    slots: Vec<Option<FetchedPartition>>,
    free_slots: Vec<usize>,
    by_topic: BTreeMap<(Arc<str>, Uuid), BTreeMap<i32, usize>>,
    topic_bytes: usize,
    next_rank: u64,
    /// The slots of the partitions that have to be read. May include free slots.
    due: Vec<usize>,
    /// The slots of idle partitions whose current offsets the consumer does not know. May include others.
    unsent: Vec<usize>,
    basis: Option<Basis>,
    pub waiter: Arc<FetchWaiter>,
    /// This fetch's part of the memory for waiting fetches.
    pub(super) memory: Option<Permit>,
}

impl FetchedPartitions {
    pub(crate) fn new(topics: &[FetchTopic]) -> Self {
        let mut partitions = Self {
            slots: Vec::with_capacity(topics.iter().map(|topic| topic.partitions.len()).sum()),
            free_slots: Vec::new(),
            by_topic: BTreeMap::new(),
            topic_bytes: 0,
            next_rank: 0,
            due: Vec::new(),
            unsent: Vec::new(),
            basis: None,
            waiter: FetchWaiter::new(1, false),
            memory: None,
        };
        partitions.add_topics(topics);
        partitions
    }

    /// Applies the next request of a session.
    pub(super) fn update(&mut self, request: &FetchRequest) {
        self.add_topics(&request.topics);
        for topic in &request.forgotten_topics_data {
            self.forget(topic);
        }
        // A throttled fetch reads nothing, and the list must not grow with each.
        self.order_due();
    }

    pub fn is_empty(&self) -> bool {
        self.by_topic.is_empty()
    }

    /// Returns the number of partitions in the fetch.
    pub fn count(&self) -> usize {
        self.slots.len() - self.free_slots.len()
    }

    /// Returns the memory that the fetched partitions' state takes.
    pub(super) fn bytes(&self) -> usize {
        self.slots.capacity() * PARTITION_BYTES + self.topic_bytes
    }

    /// Resets the waiter, and returns the slots to read, in their order. Call [`Self::rest`] or [`Self::keep_due`] for each.
    pub fn take_due(&mut self, basis: Basis, min_bytes: usize) -> Vec<usize> {
        if !self.basis.as_ref().is_some_and(|known| known.is_same(&basis)) {
            self.waiter = FetchWaiter::new(min_bytes, basis.isolation == Isolation::ReadCommitted);
            self.basis = Some(basis);
            self.due = (0..self.slots.len()).collect();
            for partition in self.slots.iter_mut().flatten() {
                partition.replica = None;
            }
        }
        self.waiter.restart(min_bytes, &mut self.due);
        self.order_due();
        std::mem::take(&mut self.due)
    }

    pub fn request(&self, slot: usize) -> &PartitionRequest {
        &self.get(slot).request
    }

    /// Returns the replica that was last watched for a slot, unless it has gone offline since and may have been
    /// replaced.
    pub fn replica(&self, slot: usize) -> Option<Arc<dyn Partition>> {
        self.get(slot).replica.as_ref()?.upgrade().filter(|replica| !replica.is_offline())
    }

    /// Subscribes a slot to the changes of its replica. Call this before the read, so that no change is missed.
    pub fn watch(&mut self, slot: usize, replica: &Arc<dyn Partition>) {
        let watch = replica.waiters().watch(&self.waiter, slot);
        let partition = self.get_mut(slot);
        partition.watch = Some(watch);
        partition.replica = Some(Arc::downgrade(replica));
    }

    /// Marks a partition as read to its end, so that it is skipped until its replica reports a change.
    pub fn rest(&mut self, slot: usize, data: &PartitionData) {
        let partition = self.get_mut(slot);
        let was_unsent = partition.unsent_offsets().is_some();
        partition.resting = Some(Offsets::of(data));
        if !was_unsent && partition.unsent_offsets().is_some() {
            self.unsent.push(slot);
        }
    }

    pub fn keep_due(&mut self, slot: usize) {
        self.get_mut(slot).resting = None;
        self.due.push(slot);
    }

    /// Builds the incremental fetch response: what changed for the consumer, given the results of the partitions that
    /// were read.
    pub fn respond(
        &mut self,
        mut results: Vec<(usize, PartitionData)>,
        isolation: Isolation,
    ) -> Vec<FetchableTopicResponse> {
        results.reserve(self.unsent.len());
        for slot in std::mem::take(&mut self.unsent) {
            let partition = self.get(slot);
            if let Some(offsets) = partition.unsent_offsets() {
                results.push((slot, offsets.without_records(partition.request.partition, isolation)));
            }
        }
        results.sort_by_key(|(slot, _)| self.get(*slot).rank);

        let mut topics: Vec<FetchableTopicResponse> = Vec::new();
        for (slot, data) in results {
            if !self.note_sent(slot, &data) {
                continue;
            }
            let request = self.request(slot);
            match topics.last_mut() {
                Some(last) if *last.topic == *request.topic && last.topic_id == request.topic_id => {
                    last.partitions.push(data)
                }
                _ => topics.push(FetchableTopicResponse {
                    topic: request.topic.to_string(),
                    topic_id: request.topic_id,
                    partitions: vec![data],
                }),
            }
        }
        topics
    }

    /// Records the offsets that a response sends for a partition. Returns whether they are new to the consumer.
    fn note_sent(&mut self, slot: usize, data: &PartitionData) -> bool {
        let has_records = data.records.as_ref().is_some_and(|records| !records.is_empty());
        if has_records {
            self.get_mut(slot).rank = self.next_rank;
            self.next_rank += 1;
        }
        let offsets = Offsets::of(data);
        let known = std::mem::replace(&mut self.get_mut(slot).sent, (data.error_code == 0).then_some(offsets));
        has_records || is_urgent(data) || known != Some(offsets)
    }

    /// Adds the partitions of a request's topics. Those of a topic that is named twice stay together.
    fn add_topics(&mut self, topics: &[FetchTopic]) {
        let mut first_positions = BTreeMap::new();
        let mut ordered = Vec::with_capacity(topics.len());
        for topic in topics.iter().filter(|topic| !topic.partitions.is_empty()) {
            let position = *first_positions.entry((&topic.topic, topic.topic_id)).or_insert(ordered.len());
            ordered.push((position, topic));
        }
        ordered.sort_by_key(|(position, _)| *position);
        for (_, topic) in ordered {
            self.add_topic(topic);
        }
    }

    /// Adds partitions, or replaces what the consumer requests of them.
    fn add_topic(&mut self, topic: &FetchTopic) {
        let entry = self.by_topic.entry((topic.topic.as_str().into(), topic.topic_id));
        // All partitions share the first copy of the name.
        let name = Arc::clone(&entry.key().0);
        let slots_of_topic = entry.or_default();
        if slots_of_topic.is_empty() {
            self.topic_bytes += TOPIC_BYTES + name.len();
        }

        for partition in &topic.partitions {
            let request = PartitionRequest::new(&name, topic.topic_id, partition);
            let slot = *slots_of_topic
                .entry(partition.partition)
                .or_insert_with(|| self.free_slots.pop().unwrap_or(self.slots.len()));
            if slot == self.slots.len() {
                self.slots.push(None);
            }
            match &mut self.slots[slot] {
                Some(known) => known.request = request,
                free => *free = Some(FetchedPartition::new(request, self.next_rank)),
            }
            self.next_rank += 1;
            self.due.push(slot);
        }
    }

    fn forget(&mut self, topic: &ForgottenTopic) {
        let key = (topic.topic.as_str().into(), topic.topic_id);
        let Some(slots_of_topic) = self.by_topic.get_mut(&key) else { return };
        for slot in topic.partitions.iter().filter_map(|partition| slots_of_topic.remove(partition)) {
            self.slots[slot] = None;
            self.free_slots.push(slot);
        }
        if slots_of_topic.is_empty() {
            self.by_topic.remove(&key);
            self.topic_bytes -= TOPIC_BYTES + topic.topic.len();
        }
    }

    fn order_due(&mut self) {
        let rank = |slot: &usize| self.slots[*slot].as_ref().map(|partition| partition.rank);
        self.due.retain(|slot| rank(slot).is_some());
        self.due.sort_unstable_by_key(rank);
        self.due.dedup();
    }

    fn get(&self, slot: usize) -> &FetchedPartition {
        self.slots[slot].as_ref().expect("no partition is forgotten during a fetch")
    }

    fn get_mut(&mut self, slot: usize) -> &mut FetchedPartition {
        self.slots[slot].as_mut().expect("no partition is forgotten during a fetch")
    }
}

impl PartitionRequest {
    /// Whether two partitions have the same topic. Both must belong to the same fetch or session.
    pub fn has_topic_of(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.topic, &other.topic) && self.topic_id == other.topic_id
    }

    fn new(topic: &Arc<str>, topic_id: Uuid, partition: &FetchPartition) -> Self {
        Self {
            topic: Arc::clone(topic),
            topic_id,
            partition: partition.partition,
            offset: partition.fetch_offset,
            current_leader_epoch: partition.current_leader_epoch,
            last_fetched_epoch: partition.last_fetched_epoch,
            max_bytes: usize::try_from(partition.partition_max_bytes).unwrap_or(0),
        }
    }
}

impl Basis {
    fn is_same(&self, other: &Self) -> bool {
        self.image.ptr_eq(&other.image)
            && self.login.ptr_eq(&other.login)
            && self.version == other.version
            && self.isolation == other.isolation
            && self.is_plain == other.is_plain
    }
}

impl FetchedPartition {
    fn new(request: PartitionRequest, rank: u64) -> Self {
        Self { request, rank, replica: None, watch: None, resting: None, sent: None }
    }

    fn unsent_offsets(&self) -> Option<Offsets> {
        self.resting.filter(|offsets| self.sent != Some(*offsets))
    }
}

impl Offsets {
    fn of(data: &PartitionData) -> Self {
        Self {
            high_watermark: data.high_watermark,
            last_stable_offset: data.last_stable_offset,
            log_start: data.log_start_offset,
        }
    }

    fn without_records(self, partition_index: i32, isolation: Isolation) -> PartitionData {
        PartitionData {
            high_watermark: self.high_watermark,
            last_stable_offset: self.last_stable_offset,
            log_start_offset: self.log_start,
            ..empty_data(partition_index, isolation)
        }
    }
}

/// Returns a partition's part of a response, still without offsets and records.
pub fn empty_data(partition_index: i32, isolation: Isolation) -> PartitionData {
    PartitionData {
        partition_index,
        high_watermark: -1,
        records: Some(Payload::default()),
        aborted_transactions: (isolation == Isolation::ReadCommitted).then(Vec::new),
        ..PartitionData::default()
    }
}

/// Whether a partition's fetch result has to be sent without waiting: it has an error, a preferred read replica, or a
/// diverging epoch.
pub fn is_urgent(data: &PartitionData) -> bool {
    data.error_code != 0 || data.preferred_read_replica >= 0 || data.diverging_epoch.end_offset >= 0
}

#[cfg(test)]
pub(super) mod tests {
    use bytes::Bytes;

    use super::*;

    pub(crate) fn request(session_id: i32, session_epoch: i32, partitions: &[(i32, i64)]) -> FetchRequest {
        let partition = |(partition, fetch_offset): &(i32, i64)| FetchPartition {
            partition: *partition,
            fetch_offset: *fetch_offset,
            partition_max_bytes: 1000,
            ..FetchPartition::default()
        };
        let topic = FetchTopic {
            topic: "t".to_owned(),
            partitions: partitions.iter().map(partition).collect(),
            ..FetchTopic::default()
        };
        let topics = if partitions.is_empty() { Vec::new() } else { vec![topic] };
        FetchRequest { session_id, session_epoch, topics, ..FetchRequest::default() }
    }

    fn basis(image: &Arc<Image>) -> Basis {
        let image = Arc::downgrade(image);
        Basis { image, login: Weak::new(), version: 12, isolation: Isolation::ReadCommitted, is_plain: true }
    }

    /// Fetches, and finds records only in one partition. Returns the partitions that were read, and those in the response.
    fn fetch(partitions: &mut FetchedPartitions, image: &Arc<Image>, stable: i64, with_records: i32) -> [Vec<i32>; 2] {
        let mut read = Vec::new();
        let mut results = Vec::new();
        for slot in partitions.take_due(basis(image), 1) {
            let index = partitions.request(slot).partition;
            read.push(index);
            let data = PartitionData { last_stable_offset: stable, ..empty_data(index, Isolation::ReadCommitted) };
            if index == with_records {
                partitions.keep_due(slot);
                results.push((slot, PartitionData { records: Some(Payload::Bytes(Bytes::from("batch"))), ..data }));
            } else {
                partitions.rest(slot, &data);
            }
        }
        let topics = partitions.respond(results, Isolation::ReadCommitted);
        [read, topics.iter().flat_map(|topic| &topic.partitions).map(|data| data.partition_index).collect()]
    }

    #[test]
    fn only_changed_partitions_are_read_and_only_news_are_returned() {
        let image = Arc::default();
        let mut partitions = FetchedPartitions::new(&request(0, 0, &[(2, 0), (0, 0), (1, 0), (2, 5)]).topics);
        assert_eq!(fetch(&mut partitions, &image, 0, 0), [vec![2, 0, 1], vec![2, 0, 1]]);
        assert_eq!(fetch(&mut partitions, &image, 0, -1), [vec![0], vec![]]);
        assert!(fetch(&mut partitions, &image, 0, -1).iter().all(Vec::is_empty));

        // Without this, a consumer of committed records would not learn that a transaction has ended, and show a wrong lag.
        partitions.update(&request(7, 1, &[(1, 4)]));
        assert_eq!(fetch(&mut partitions, &image, 4, -1), [vec![1], vec![1]]);

        // Rights may have changed. The partition that has returned records comes last.
        assert_eq!(fetch(&mut partitions, &Arc::default(), 4, -1), [vec![2, 1, 0], vec![2, 0]]);
    }

    #[test]
    fn a_forgotten_partition_leaves_nothing_to_the_next_one() {
        let image = Arc::default();
        let mut partitions = FetchedPartitions::new(&request(0, 0, &[(0, 0), (1, 0)]).topics);
        fetch(&mut partitions, &image, 0, 0);
        let bytes = partitions.bytes();
        partitions.forget(&ForgottenTopic { topic: "t".to_owned(), partitions: vec![0, 0, 9], ..Default::default() });
        partitions.update(&request(7, 1, &[(5, 0)]));
        assert_eq!(fetch(&mut partitions, &image, 0, -1), [vec![5], vec![5]]);
        assert_eq!(partitions.bytes(), bytes);
    }
}
