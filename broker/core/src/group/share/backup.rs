//! The queues of a share group in a backup or a mirror: the first unfinished offset of each, and more for a deleted topic.

use std::collections::BTreeSet;

use highwater_protocol::coordinator_record::DelayedRecordValue;
use highwater_protocol::ids::PartitionId;
use prost::Message;

use super::queues::{COPIED, GroupQueues, Queue, topic_record};
use super::{ShareGroup, check_id};
use crate::controller::image::Image;
use crate::group::{Decision, GroupMachine, Restored, SavedGroup, SavedOffset, SavedQueue};
use crate::machine::LeaderContext;
use crate::queue::{DelayedRecord, Fence, Origin, QueueId, StoredQueue, shorten};
use crate::record::Change;

/// Size limit for the complete state of one queue in a backup. The state has to fit into one log entry when it is
/// restored.
const SAVED_QUEUE_BYTES: usize = 64 * 1024;
/// Byte limit for the failed records of one group in a backup. They have to fit into one entry when restored.
const SAVED_FAILED_BYTES: usize = 512 * 1024;

impl GroupMachine {
    /// Returns a share group's offsets for a backup. Returns `None` if `id` is not a share group, or belongs to a
    /// deleted subscription.
    pub(in crate::group) fn back_up_queues(&self, id: &str, image: &Image) -> Option<SavedGroup> {
        let group = self.share_group(id).ok()?.filter(|group| !group.is_left_behind(id, image))?;
        let queues = self.queues_of(id);
        let failed_bytes = queues.bytes_per_failed_queue(SAVED_FAILED_BYTES);
        let mut offsets = Vec::new();
        for topic in queues.topics().filter_map(|topic_id| image.topic_by_id(topic_id)) {
            offsets.extend(topic.partitions.iter().map(|partition| SavedOffset {
                topic_id: topic.id.as_bytes().to_vec(),
                topic: topic.name.clone(),
                partition: partition.index,
                offset: first_unfinished(queues, (topic.id, partition.index)),
                leader_epoch: -1,
                metadata: String::new(),
                queue: None,
                failed: shorten(queues.failed((topic.id, partition.index)), failed_bytes),
                partition_count: None,
            }));
        }
        Some(SavedGroup { id: id.to_owned(), share_origin: Some(group.value.origin), offsets })
    }

    /// Adds the state of each queue to what [`Self::back_up_queues`] has returned.
    pub(in crate::group) fn add_whole_queues(&self, group: &mut SavedGroup) {
        let queues = self.queues_of(&group.id);
        for saved in &mut group.offsets {
            let partition = (saved.topic_uuid(), saved.partition);
            let mut delayed = Vec::new();
            for (&offset, value) in queues.delayed(partition).into_iter().flatten() {
                delayed.push(DelayedRecord { offset, attempts: value.attempts, not_before: value.not_before });
            }

            // The restored partition has other terms.
            let queue = SavedQueue { state: StoredQueue { epoch: -1, ..queues.state(partition) }, delayed };
            saved.queue = (queue.encoded_len() <= SAVED_QUEUE_BYTES).then(|| Box::new(queue));
        }
    }

    /// Sets a share group's queues to the saved offsets in a new generation, as an offset reset does. Members may stay
    /// in the group, because they keep no positions of their own.
    pub(in crate::group) fn restore_queues(
        &mut self,
        saved: &SavedGroup,
        origin: i32,
        fence: Fence,
        at: &LeaderContext<'_>,
        out: &mut Decision,
    ) -> Restored {
        let id = &saved.id;
        let image = &at.cluster.image;
        let generation = self.next_generation(at);
        let topic_ids: BTreeSet<_> = saved.offsets.iter().map(SavedOffset::topic_uuid).collect();
        let topics: Option<Vec<_>> = topic_ids.into_iter().map(|topic_id| image.topic_by_id(topic_id)).collect();
        let Some(topics) = topics else { return Restored::Later };
        match check_id(id).and_then(|()| self.share_group(id)) {
            Err(_) => return Restored::Taken,
            Ok(Some(group)) if group.differs_from(id, image) => return Restored::Later,
            Ok(Some(_)) => {}
            Ok(None) => {
                let origin = match Origin::try_from(origin).unwrap_or_default() {
                    Origin::Tools => Origin::of_receive(image),
                    Origin::Http => Origin::Http,
                    Origin::Members | Origin::Subscription => Origin::Members,
                };
                out.changes.extend(ShareGroup::new(id, origin, generation, image).records(id));
            }
        }

        let queues = self.queues_of(id);
        let new_topics = topics.into_iter().filter(|topic| queues.topic(topic.id).is_none());
        out.changes.extend(new_topics.map(|topic| topic_record(id, topic, generation, image)));
        for offset in &saved.offsets {
            let topic_id = offset.topic_uuid();
            let partition = offset.partition;
            let state =
                offset.queue.as_ref().map_or_else(|| StoredQueue::at(offset.offset), |whole| whole.state.clone());
            let queue = Queue { generation, fence, state };
            out.changes.push(Change::queue(id, (topic_id, partition), Some(&queue.value())));
            for record in offset.queue.iter().flat_map(|whole| &whole.delayed) {
                let value = DelayedRecordValue { attempts: record.attempts, not_before: record.not_before };
                out.changes.push(Change::delayed(id, ((topic_id, partition), generation), record.offset, Some(&value)));
            }
            for range in offset.failed_below(queue.state.end, image) {
                out.changes.push(Change::failed(id, ((topic_id, partition), generation), range.first, Some(&range)));
            }
            if queues.queue((topic_id, partition)).is_some_and(|old| old.fence != COPIED) {
                out.replaced.push(QueueId { group: id.clone(), topic_id, partition });
            }
        }
        self.soft.sweeps.add(id);
        Restored::Done
    }

    /// Copies a share group's offsets from a mirror's source. It sets only queues whose offsets have changed since the
    /// last copy, and skips those that a partition leader has loaded or an operator has reset.
    pub(in crate::group) fn copy_queues(
        &mut self,
        mut source: SavedGroup,
        origin: i32,
        at: &LeaderContext<'_>,
        out: &mut Decision,
    ) -> Restored {
        if at.cluster.image.share_version() == 0 {
            return Restored::Taken;
        }
        let queues = self.queues_of(&source.id);
        let mut unchanged = Restored::Done;
        source.offsets.retain(|offset| {
            let partition = (offset.topic_uuid(), offset.partition);
            let Some(queue) = queues.queue(partition) else { return true };
            let mut has_moved = queue.fence != COPIED;
            if planted!(CopyReplacesCommit) {
                has_moved = false;
            }
            if has_moved {
                unchanged = Restored::Moved;
            }
            let failed = offset.failed_below(queue.state.end, &at.cluster.image);
            let is_same = queue.state.start() == offset.offset && queues.failed(partition).eq(&failed);
            !has_moved && !is_same
        });

        if source.offsets.is_empty() {
            return unchanged;
        }
        match self.restore_queues(&source, origin, COPIED, at, out) {
            Restored::Done => unchanged,
            other => other,
        }
    }
}

/// Returns the first unfinished offset of a queue. Delayed records count as unfinished whenever they are due, and so do
/// records whose dead letters are not written yet.
pub(super) fn first_unfinished(queues: GroupQueues<'_>, partition: PartitionId) -> i64 {
    let start = queues.state(partition).start();
    let delayed = queues.delayed(partition).and_then(|delayed| delayed.keys().next());
    delayed.map_or(start, |offset| start.min(*offset))
}
