//! Loads and saves of queues, by the leaders of their partitions (queue rules 1, 2 and 6).

use std::collections::BTreeMap;

use highwater_protocol::coordinator_record::DelayedRecordValue;
use highwater_protocol::error_code::ErrorCode;
use uuid::Uuid;

use super::queues::{GroupQueues, Queue, Ranges, topic_record};
use super::{ShareGroup, check_id, taken_by_subscription};
use crate::controller::image::Image;
use crate::group::consumer::GroupError;
use crate::group::{Decision, GroupMachine};
use crate::machine::LeaderContext;
use crate::memory::MemoryPressure;
use crate::queue::{
    DelayedRecord, FailedRange, Fence, Generation, Loaded, Origin, QueueId, Save, StoreAnswer, StoreOperation,
    StoreRequest, StoreResult,
};
use crate::record::Change;

/// Maximum number of ranges and delayed records in one log entry and its answers. Partition leaders whose requests come
/// after this limit is reached have to retry.
const MAX_ITEMS: usize = 200_000;
/// Length limit of the reason why a record failed. A longer reason is truncated, because strings in stored records have
/// a length limit too.
const REASON_BYTES: usize = 1024;

/// Number of a queue's newest unfinished ranges that are stored inline in its main record. These ranges change with
/// nearly every save, and each save writes that record anyway.
const INLINE_RANGES: usize = 8;

/// The uncommitted changes to queues from one batch of load and save requests. Later requests in the batch see the
/// changes of earlier ones.
struct StoreDraft<'a> {
    machine: &'a GroupMachine,
    image: &'a Image,
    memory: MemoryPressure,
    /// The generation for the groups, topics and queues that this batch of requests creates.
    generation: Generation,
    groups: BTreeMap<String, ShareGroup>,
    topics: BTreeMap<(String, Uuid), Change>,
    queues: BTreeMap<QueueId, ChangedQueue>,
    items: usize,
}

struct ChangedQueue {
    /// The queue's new state, including all its unfinished ranges.
    queue: Queue,
    /// The delayed records that change, by offset. `None` removes one.
    delayed: BTreeMap<i64, Option<DelayedRecordValue>>,
    /// The ranges of failed records that change, by their first offset. `None` removes one.
    failed: BTreeMap<i64, Option<FailedRange>>,
}

/// Why a save is not allowed.
enum Rejection {
    /// The queue was reset or deleted since it was loaded.
    Replaced,
    /// The coordinator has already accepted a message from a newer partition leader, or a newer message from the same
    /// leader.
    Fenced,
}

impl From<Rejection> for StoreResult {
    fn from(rejection: Rejection) -> Self {
        match rejection {
            Rejection::Replaced => Self::Replaced(()),
            Rejection::Fenced => Self::Fenced(()),
        }
    }
}

impl GroupMachine {
    /// Handles partition leaders' requests to load, save or check queues, in order. All their changes go into one log
    /// entry.
    pub(in crate::group) fn store_queues(
        &self,
        requests: Vec<StoreRequest>,
        at: &LeaderContext<'_>,
        out: &mut Decision,
    ) -> Vec<StoreAnswer> {
        let mut draft = StoreDraft {
            machine: self,
            image: &at.cluster.image,
            memory: at.memory,
            generation: self.next_generation(at),
            groups: BTreeMap::new(),
            topics: BTreeMap::new(),
            queues: BTreeMap::new(),
            items: 0,
        };
        let answers = requests.into_iter().map(|request| StoreAnswer { result: draft.decide(request) }).collect();
        draft.write(&mut out.changes);
        answers
    }
}

impl<'a> StoreDraft<'a> {
    /// Handles one request to load, save or check a queue. Returns `None` if the partition leader has to retry later.
    fn decide(&mut self, StoreRequest { id, fence, operation }: StoreRequest) -> Option<StoreResult> {
        // During a restore, a queue would begin before it has its offset.
        if self.items >= MAX_ITEMS || self.image.is_restoring() {
            return None;
        }
        match operation {
            StoreOperation::Load(_) if !self.has_memory_for(&id) => None,
            StoreOperation::Load(origin) => {
                let caller = Origin::try_from(origin).ok()?;
                match self.find_or_create_group(&id, caller) {
                    Ok(Some(group_origin)) => Some(self.load(id, fence, group_origin)),
                    Ok(None) => None,
                    Err(rejection) => Some(StoreResult::NoGroup(rejection.message)),
                }
            }
            StoreOperation::Save(save) => Some(self.save(id, fence, save)),
            StoreOperation::Check(generation) => match self.check(&id, generation, fence) {
                Ok(_) => Some(StoreResult::Saved(())),
                Err(rejection) => Some(rejection.into()),
            },
        }
    }

    fn has_memory_for(&self, id: &QueueId) -> bool {
        match self.memory {
            MemoryPressure::Enough => true,
            MemoryPressure::Short => self.machine.groups.contains_key(&id.group),
            MemoryPressure::Full => self.stored(&id.group).queue((id.topic_id, id.partition)).is_some(),
        }
    }

    /// Finds or creates the share group of a queue, and returns the group's origin. Returns `None` if this node's image
    /// may be older than the sender's.
    fn find_or_create_group(&mut self, queue: &QueueId, caller: Origin) -> Result<Option<i32>, GroupError> {
        let id = &queue.group;
        let no_group = |message: String| GroupError::new(ErrorCode::GroupIdNotFound, message);
        let mut has_queues = self.image.share_version() > 0;
        if planted!(QueuesBeforeUpgrade) {
            has_queues = true;
        }
        if !has_queues || self.image.partition(queue.topic_id, queue.partition).is_none() {
            return Ok(None);
        }

        let group = self.machine.share_group(id)?.or_else(|| self.groups.get(id));
        let is_subscription = match group {
            Some(group) => group.has_subscription(),
            None => self.image.subscription(id).is_some(),
        };
        match (group, caller) {
            // Either the group is about to be removed, or the image is about to change.
            (Some(group), _) if group.differs_from(id, self.image) => Ok(None),
            (_, Origin::Members | Origin::Http | Origin::Tools) if is_subscription => Err(taken_by_subscription(id)),
            (Some(_), Origin::Subscription) if !is_subscription => Err(no_group(format!(
                "Group {id} has other consumers: delete it, or create the subscription under another name."
            ))),
            (None, Origin::Subscription) if !is_subscription => {
                Err(no_group(format!("Subscription {id} does not exist.")))
            }
            (Some(group), _) => Ok(Some(group.value.origin)),
            (None, Origin::Members) => Err(no_group(format!("Group {id} does not exist: join it first."))),
            (None, _) => {
                check_id(id)?;
                self.groups.insert(id.clone(), ShareGroup::new(id, caller, self.generation, self.image));
                Ok(Some(caller.into()))
            }
        }
    }

    fn load(&mut self, id: QueueId, fence: Fence, origin: i32) -> StoreResult {
        let stored = self.stored(&id.group);
        let partition = (id.topic_id, id.partition);
        let mut queue = match (self.queues.get(&id), stored.queue(partition)) {
            (Some(changed), _) => changed.queue.clone(),
            (None, Some(queue)) => Queue { state: stored.state(partition), ..*queue },
            (None, None) => Queue::new(self.generation, stored.state(partition)),
        };
        if fence < queue.fence {
            return StoreResult::Fenced(());
        }

        if let Some(topic) = self.image.topic_by_id(id.topic_id)
            && stored.topic(topic.id).is_none()
        {
            let record = topic_record(&id.group, topic, self.generation, self.image);
            self.topics.insert((id.group.clone(), topic.id), record);
        }

        let delayed = self.delayed(&id);
        let failed = self.failed(&id);
        self.items += delayed.len() + failed.len();
        let subscription =
            if origin == i32::from(Origin::Subscription) { self.image.subscription(&id.group) } else { None };
        let subscription_id = subscription.map(|subscription| subscription.id.as_bytes().to_vec()).unwrap_or_default();
        let loaded = Loaded {
            generation: queue.generation,
            origin,
            queue: queue.state.clone(),
            delayed,
            subscription_id,
            failed,
        };

        queue.fence = fence;
        self.set(id, queue);
        StoreResult::Loaded(loaded)
    }

    fn save(&mut self, id: QueueId, fence: Fence, mut save: Save) -> StoreResult {
        match self.check(&id, save.generation, fence) {
            Err(rejection) => return rejection.into(),
            // The same message has come twice.
            Ok(stored) if stored == fence => return StoreResult::Saved(()),
            Ok(_) => {}
        }

        for reason in save.queue.unfinished.iter_mut().filter_map(|range| range.dead.as_mut()) {
            reason.truncate(reason.floor_char_boundary(REASON_BYTES));
        }
        self.items += save.delayed.len() + save.undelayed.len() + save.failed.len() + save.no_longer_failed.len();
        let changed = self.set(id, Queue { generation: save.generation, fence, state: save.queue });
        changed.delayed.extend(save.undelayed.into_iter().map(|offset| (offset, None)));
        for DelayedRecord { offset, attempts, not_before } in save.delayed {
            changed.delayed.insert(offset, Some(DelayedRecordValue { attempts, not_before }));
        }
        changed.failed.extend(save.no_longer_failed.into_iter().map(|first| (first, None)));
        for mut range in save.failed {
            range.reason.truncate(range.reason.floor_char_boundary(REASON_BYTES));
            changed.failed.insert(range.first, Some(range));
        }
        StoreResult::Saved(())
    }

    /// Checks that a save is allowed. Returns the stored fence.
    fn check(&self, id: &QueueId, generation: Generation, fence: Fence) -> Result<Fence, Rejection> {
        let queue = self.queue(id).ok_or(Rejection::Replaced)?;
        let mut is_replaced = queue.generation != generation;
        let mut is_late = fence < queue.fence;
        if planted!(OldGenerationSaves) {
            is_replaced = false;
        }
        if planted!(OvertakenSaveCounts) {
            is_late = fence.term < queue.fence.term;
        }
        if planted!(OldLeaderSaves) {
            is_late &= fence.term == queue.fence.term;
        }
        if is_replaced {
            return Err(Rejection::Replaced);
        }
        if is_late {
            return Err(Rejection::Fenced);
        }
        Ok(queue.fence)
    }

    /// Returns the queues of a group before this decision.
    fn stored(&self, id: &str) -> GroupQueues<'a> {
        self.machine.queues_of(id)
    }

    fn queue(&self, id: &QueueId) -> Option<&Queue> {
        let changed = self.queues.get(id).map(|changed| &changed.queue);
        changed.or_else(|| self.stored(&id.group).queue((id.topic_id, id.partition)))
    }

    fn delayed(&self, id: &QueueId) -> Vec<DelayedRecord> {
        let mut by_offset = self.stored(&id.group).delayed((id.topic_id, id.partition)).cloned().unwrap_or_default();
        for (offset, value) in self.queues.get(id).into_iter().flat_map(|changed| &changed.delayed) {
            match value {
                Some(value) => by_offset.insert(*offset, value.clone()),
                None => by_offset.remove(offset),
            };
        }

        let mut records = Vec::with_capacity(by_offset.len());
        for (offset, DelayedRecordValue { attempts, not_before }) in by_offset {
            records.push(DelayedRecord { offset, attempts, not_before });
        }
        records
    }

    fn failed(&self, id: &QueueId) -> Vec<FailedRange> {
        let stored = self.stored(&id.group).failed((id.topic_id, id.partition));
        let mut by_first: BTreeMap<i64, Option<FailedRange>> =
            stored.map(|range| (range.first, Some(range.clone()))).collect();
        if let Some(changed) = self.queues.get(id) {
            by_first.extend(changed.failed.clone());
        }
        by_first.into_values().flatten().collect()
    }

    fn set(&mut self, id: QueueId, queue: Queue) -> &mut ChangedQueue {
        self.items += 1 + queue.state.unfinished.len();
        let earlier = self.queues.remove(&id);
        let (delayed, failed) = earlier.map(|earlier| (earlier.delayed, earlier.failed)).unwrap_or_default();
        self.queues.entry(id).or_insert(ChangedQueue { queue, delayed, failed })
    }

    fn write(self, out: &mut Vec<Change>) {
        out.extend(self.groups.iter().flat_map(|(id, group)| group.records(id)));
        out.extend(self.topics.into_values());
        for (id, ChangedQueue { mut queue, delayed, failed }) in self.queues {
            let partition = (id.topic_id, id.partition);
            write_ranges(&id, &mut queue, self.machine.queues_of(&id.group).ranges(partition), out);
            out.push(Change::queue(&id.group, partition, Some(&queue.value())));

            let stored = self.machine.queues_of(&id.group).delayed(partition);
            for (offset, value) in &delayed {
                if stored.and_then(|stored| stored.get(offset)) != value.as_ref() {
                    out.push(Change::delayed(&id.group, (partition, queue.generation), *offset, value.as_ref()));
                }
            }
            for (first, range) in &failed {
                out.push(Change::failed(&id.group, (partition, queue.generation), *first, range.as_ref()));
            }
        }
    }
}

/// Removes all but the last few unfinished ranges from a queue, and writes separate records for the removed ranges that
/// differ from the stored ones.
fn write_ranges(id: &QueueId, queue: &mut Queue, stored: Option<&Ranges>, out: &mut Vec<Change>) {
    let key = ((id.topic_id, id.partition), queue.generation);
    let earlier = queue.state.unfinished.len().saturating_sub(INLINE_RANGES);
    let mut stored = stored.into_iter().flat_map(Ranges::values).peekable();
    for range in queue.state.unfinished.drain(..earlier) {
        while let Some(gone) = stored.next_if(|old| old.first < range.first) {
            out.push(Change::range(&id.group, key, gone.first, None));
        }
        if stored.next_if(|old| old.first == range.first) != Some(&range) {
            out.push(Change::range(&id.group, key, range.first, Some(&range)));
        }
    }
    out.extend(stored.map(|gone| Change::range(&id.group, key, gone.first, None)));
}
