//! Requests of administrators: describe and delete share groups, and describe, reset and delete their queues.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::coordinator_record::ShareMemberValue;
use highwater_protocol::coordinator_record::share_member_value::AssignedTopic;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::{PartitionId, Timestamp};
use highwater_protocol::message::alter_share_group_offsets_response::{
    AlterShareGroupOffsetsResponsePartition, AlterShareGroupOffsetsResponseTopic,
};
use highwater_protocol::message::delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic;
use highwater_protocol::message::share_group_describe_response::{Assignment, DescribedGroup, Member, TopicPartitions};
use highwater_protocol::message::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse,
};
use uuid::Uuid;

use super::backup::first_unfinished;
use super::queues::{GroupQueues, Queue, topic_record};
use super::{ShareGroup, check_id};
use crate::config::declared::group::SHARE_AUTO_OFFSET_RESET;
use crate::config::share::OffsetReset;
use crate::controller::image::{Image, ResourceType, Topic};
use crate::group::consumer::GroupError;
use crate::group::records::within_limit;
use crate::group::{Decision, GroupMachine, ReportedQueue};
use crate::machine::LeaderContext;
use crate::queue::{Origin, QueueId, StoredQueue, shorten};
use crate::record::Change;

/// The start offset that is reported for a queue whose starting position has not been chosen yet.
const NOT_BEGUN: i64 = -1;
/// An offset reset may use one part in this many of the maximum batch size for the queues' failed records.
const FAILED_PARTS: usize = 4;

impl GroupMachine {
    pub(in crate::group) fn describe_share(&self, group_id: String, image: &Image) -> DescribedGroup {
        match self.share_group(&group_id).and_then(|group| group.ok_or_else(|| missing(&group_id))) {
            Ok(group) => DescribedGroup {
                group_state: group.state().to_owned(),
                group_epoch: group.value.epoch,
                assignment_epoch: group.value.assignment_epoch,
                assignor_name: "simple".to_owned(),
                members: group.members.iter().map(|(id, member)| describe_member(id, member, image)).collect(),
                group_id,
                ..DescribedGroup::default()
            },
            Err(rejection) => DescribedGroup {
                error_code: rejection.code.number(),
                error_message: Some(rejection.message),
                group_id,
                ..DescribedGroup::default()
            },
        }
    }

    /// Returns the kind of client that created each share group in `ids`. Ids without a share group are omitted.
    pub(in crate::group) fn origins(&self, ids: Vec<String>) -> BTreeMap<String, Origin> {
        let mut origins = BTreeMap::new();
        for id in ids {
            if let Ok(Some(group)) = self.share_group(&id) {
                origins.insert(id, group.origin());
            }
        }
        origins
    }

    /// Returns the state of every partition of the topics that a group uses.
    pub(in crate::group) fn report_queues(&self, id: &str, image: &Image, wall: Timestamp) -> Vec<ReportedQueue> {
        let Ok(Some(group)) = self.share_group(id) else { return Vec::new() };
        let origin = group.origin();

        // A receive stops at the first partitions with records. The others have a backlog too, unless the group begins at the end.
        let reset = SHARE_AUTO_OFFSET_RESET.if_set(image.settings(ResourceType::Group, id));
        let begins_at_end = reset == Some(OffsetReset::Latest);
        let has_backlog = origin.is_own_tool() && !begins_at_end;

        let queues = self.queues_of(id);
        let mut topics: Vec<_> = queues.topics().filter_map(|topic_id| image.topic_by_id(topic_id)).collect();
        topics.sort_unstable_by_key(|topic| &topic.name);

        let mut reports = Vec::new();
        for topic in topics {
            for partition in &topic.partitions {
                let mut report = report_queue(queues, origin, topic, partition.index, wall);
                if has_backlog && report.end == NOT_BEGUN {
                    report.start = 0;
                    report.end = 0;
                }
                reports.push(report);
            }
        }
        reports
    }

    /// Deletes a share group, or returns `NON_EMPTY_GROUP` if it still has members or a subscription.
    pub(in crate::group) fn delete_share_group(&mut self, id: &str, image: &Image, out: &mut Decision) -> ErrorCode {
        let is_unused = match self.share_group(id) {
            Ok(Some(group)) if group.has_subscription() => group.is_left_behind(id, image),
            Ok(Some(group)) => group.members.is_empty(),
            Ok(None) | Err(_) => false,
        };
        if !is_unused {
            return ErrorCode::NonEmptyGroup;
        }

        self.remove_share_group(id, out);
        self.soft.sweeps.add(id);
        ErrorCode::None
    }

    /// Writes the tombstone of a share group without members. This makes the records of its queues obsolete; a later
    /// sweep deletes them.
    pub(super) fn remove_share_group(&self, id: &str, out: &mut Decision) {
        let queues = self.queues_of(id);
        out.changes.push(Change::share_group(id, None));
        for topic_id in queues.topics() {
            out.replaced.extend(queues.partitions(topic_id).map(|partition| queue_id(id, partition)));
        }
    }

    /// AlterShareGroupOffsets: gives queues a new generation that begins at an offset.
    pub(in crate::group) fn reset_queues(
        &mut self,
        request: &AlterShareGroupOffsetsRequest,
        epochs: &BTreeMap<PartitionId, i32>,
        at: &LeaderContext<'_>,
        out: &mut Decision,
    ) -> AlterShareGroupOffsetsResponse {
        let image = &at.cluster.image;
        let mut responses = Vec::new();
        let mut starts = BTreeMap::new();
        for topic in &request.topics {
            let topic_id = image.topic(&topic.topic_name).map_or(Uuid::nil(), |topic| topic.id);
            let mut partitions = Vec::new();
            for partition in &topic.partitions {
                let partition_index = partition.partition_index;
                let start = partition.start_offset;
                let verdict = check_reset(image, &topic.topic_name, partition_index, start);
                if verdict.is_ok() {
                    let epoch = epochs.get(&(topic_id, partition_index)).copied().unwrap_or(-1);
                    starts.insert((topic_id, partition_index), StoredQueue { epoch, ..StoredQueue::at(start) });
                }
                let (error_code, error_message) = error_fields(verdict);
                partitions.push(AlterShareGroupOffsetsResponsePartition { partition_index, error_code, error_message });
            }
            let topic_name = topic.topic_name.clone();
            responses.push(AlterShareGroupOffsetsResponseTopic { topic_name, topic_id, partitions });
        }

        let origin = Origin::of_client(request.is_from_highwater, image);
        let verdict = self.write_resets(&request.group_id, origin, &starts, at, out);
        if verdict.is_err() {
            responses.clear();
        }
        let (error_code, error_message) = error_fields(verdict);
        AlterShareGroupOffsetsResponse { error_code, error_message, responses, ..Default::default() }
    }

    fn write_resets(
        &mut self,
        id: &str,
        origin: Origin,
        starts: &BTreeMap<PartitionId, StoredQueue>,
        at: &LeaderContext<'_>,
        out: &mut Decision,
    ) -> Result<(), GroupError> {
        self.check_memory_for_group(id, at.memory)?;
        let image = &at.cluster.image;
        let generation = self.next_generation(at);
        let mut changes = Vec::new();
        if self.idle_share_group(id, image)?.is_none() && !starts.is_empty() {
            check_id(id)?;
            changes.extend(ShareGroup::new(id, origin, generation, image).records(id));
        }

        let queues = self.queues_of(id);
        let topic_ids: BTreeSet<Uuid> = starts.keys().map(|(topic_id, _)| *topic_id).collect();
        for topic_id in topic_ids {
            if queues.topic(topic_id).is_none()
                && let Some(topic) = image.topic_by_id(topic_id)
            {
                changes.push(topic_record(id, topic, generation, image));
            }
        }

        let resets = starts.iter().map(|(partition, start)| {
            Change::queue(id, *partition, Some(&Queue::new(generation, start.clone()).value()))
        });
        // A replay would otherwise cancel every record that was written before it and is due later.
        let kept = starts.iter().flat_map(|(partition, start)| {
            let delayed = queues.delayed(*partition).into_iter().flat_map(|delayed| delayed.range(..start.end));
            delayed.map(|(offset, value)| Change::delayed(id, (*partition, generation), *offset, Some(value)))
        });
        // Failed records after the new start are delivered again anyway (queue rule 11).
        let failed_bytes = queues.bytes_per_failed_queue(at.config.max_message_bytes / FAILED_PARTS);
        let mut failed = Vec::new();
        for (partition, start) in starts {
            let before: Vec<_> = queues.failed(*partition).filter_map(|range| range.within(0, start.end - 1)).collect();
            for range in shorten(before.iter(), failed_bytes) {
                failed.push(Change::failed(id, (*partition, generation), range.first, Some(&range)));
            }
        }

        let changes = changes.into_iter().chain(resets).chain(kept).chain(failed);
        let Some(changes) = within_limit(changes, at.config.max_message_bytes) else {
            let message = format!(
                "{} partitions and their delayed records do not fit into one entry: send several requests, or reset to \
                 offsets before the delayed records.",
                starts.len()
            );
            return Err(GroupError::new(ErrorCode::MessageTooLarge, message));
        };
        out.changes = changes;

        for partition in starts.keys() {
            if queues.queue(*partition).is_some() {
                out.replaced.push(queue_id(id, *partition));
            }
        }
        self.soft.sweeps.add(id);
        Ok(())
    }

    /// DeleteShareGroupOffsets: deletes a share group's queues in the requested topics.
    pub(in crate::group) fn delete_queues(
        &mut self,
        request: &DeleteShareGroupOffsetsRequest,
        image: &Image,
        out: &mut Decision,
    ) -> DeleteShareGroupOffsetsResponse {
        let id = &request.group_id;
        if let Err(rejection) = self.idle_share_group(id, image).and_then(|group| group.ok_or_else(|| missing(id))) {
            let (error_code, error_message) = error_fields(Err(rejection));
            return DeleteShareGroupOffsetsResponse { error_code, error_message, ..Default::default() };
        }

        let queues = self.queues_of(id);
        let mut responses = Vec::new();
        let mut deleted = BTreeSet::new();
        for topic_name in request.topics.iter().map(|topic| topic.topic_name.clone()) {
            let topic_id = image.topic(&topic_name).map_or(Uuid::nil(), |topic| topic.id);
            let verdict = if queues.topic(topic_id).is_some() {
                deleted.insert(topic_id);
                Ok(())
            } else {
                let message = format!("Group {id} has no offsets in topic {topic_name}.");
                Err(GroupError::new(ErrorCode::UnknownTopicOrPartition, message))
            };
            let (error_code, error_message) = error_fields(verdict);
            responses.push(DeleteShareGroupOffsetsResponseTopic { topic_name, topic_id, error_code, error_message });
        }
        for topic_id in deleted {
            out.changes.push(Change::share_topic(id, topic_id, None));
            out.replaced.extend(queues.partitions(topic_id).map(|partition| queue_id(id, partition)));
        }
        self.soft.sweeps.add(id);
        DeleteShareGroupOffsetsResponse { responses, ..Default::default() }
    }

    /// Finds a share group whose queues may be replaced, because it has no members and no running subscription.
    fn idle_share_group(&self, id: &str, image: &Image) -> Result<Option<&ShareGroup>, GroupError> {
        let group = self.share_group(id)?;
        let subscription = if group.is_none_or(ShareGroup::has_subscription) { image.subscription(id) } else { None };

        if group.is_some_and(|group| group.differs_from(id, image)) {
            let message = format!("Subscription {id} has just changed: try again.");
            return Err(GroupError::new(ErrorCode::CoordinatorLoadInProgress, message));
        }
        if subscription.is_some_and(|subscription| !subscription.is_paused) {
            let message = format!("Subscription {id} is running: pause it first.");
            return Err(GroupError::new(ErrorCode::NonEmptyGroup, message));
        }
        if group.is_some_and(|group| !group.members.is_empty()) {
            let message = format!("Group {id} has members: stop them first.");
            return Err(GroupError::new(ErrorCode::NonEmptyGroup, message));
        }
        Ok(group)
    }
}

fn check_reset(image: &Image, topic: &str, partition: i32, start: i64) -> Result<(), GroupError> {
    if image.topic(topic).and_then(|topic| image.partition(topic.id, partition)).is_none() {
        let message = format!("Partition {topic}-{partition} does not exist.");
        return Err(GroupError::new(ErrorCode::UnknownTopicOrPartition, message));
    }
    if start < NOT_BEGUN {
        let message = format!("The start offset is {start}: send an offset, or -1 for share.auto.offset.reset.");
        return Err(GroupError::new(ErrorCode::InvalidRequest, message));
    }
    Ok(())
}

fn report_queue(
    queues: GroupQueues<'_>,
    origin: Origin,
    topic: &Topic,
    partition: i32,
    wall: Timestamp,
) -> ReportedQueue {
    let id = (topic.id, partition);
    let state = queues.state(id);

    let mut start = state.start();
    let mut due_records: i64 = 0;
    let mut later_records: i64 = 0;
    let mut backing_off: i64 = 0;
    for (offset, record) in queues.delayed(id).into_iter().flatten() {
        if record.not_before <= wall.0 {
            start = start.min(*offset);
            due_records += 1;
        } else {
            later_records += 1;
            backing_off += i64::from(record.attempts > 0);
        }
    }

    ReportedQueue {
        topic: topic.name.clone(),
        partition,
        start,
        end: state.end,
        waiting: state.unfinished_records().saturating_add(due_records),
        delayed: later_records,
        backing_off,
        first_unfinished: first_unfinished(queues, id),
        origin,
        leader_epoch: state.epoch.max(0),
    }
}

fn describe_member(id: &str, member: &ShareMemberValue, image: &Image) -> Member {
    let mut topic_partitions = Vec::new();
    for AssignedTopic { topic_id, partitions } in &member.assignment {
        let Some(topic) = image.topic_by_id(*topic_id) else { continue };
        let topic_name = topic.name.clone();
        topic_partitions.push(TopicPartitions { topic_id: *topic_id, topic_name, partitions: partitions.clone() });
    }

    Member {
        member_id: id.to_owned(),
        rack_id: member.rack_id.clone(),
        member_epoch: member.epoch,
        client_id: member.client_id.clone(),
        client_host: member.client_host.clone(),
        subscribed_topic_names: member.subscribed_topic_names.clone(),
        assignment: Assignment { topic_partitions },
    }
}

fn queue_id(group: &str, (topic_id, partition): PartitionId) -> QueueId {
    QueueId { group: group.to_owned(), topic_id, partition }
}

fn missing(id: &str) -> GroupError {
    GroupError::new(ErrorCode::GroupIdNotFound, format!("Group {id} does not exist."))
}

fn error_fields(verdict: Result<(), GroupError>) -> (i16, Option<String>) {
    match verdict {
        Ok(()) => (0, None),
        Err(rejection) => (rejection.code.number(), Some(rejection.message)),
    }
}
