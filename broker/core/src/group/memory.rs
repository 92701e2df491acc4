//! Estimates the memory of groups, and decides who waits while it is short. Nothing of a group is safe to forget early.

use std::collections::BTreeMap;

use highwater_protocol::coordinator_record::GroupMetadataValue;
use highwater_protocol::coordinator_record::group_metadata_value::MemberMetadata;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::OffsetCommitRequest;

use super::consumer::{ConsumerGroup, GroupError};
use super::share::ShareGroup;
use super::{Group, GroupMachine};
use crate::memory::MemoryPressure;

/// Estimated memory of one entry in the map of groups, including its share of partly empty B-tree nodes.
const GROUP_BYTES: usize = 640;
/// Estimated memory of the maps of a classic group that has had members. Each map keeps one B-tree node even when it is
/// empty.
const CLASSIC_GROUP_BYTES: usize = 2560;
const CONSUMER_GROUP_BYTES: usize = 6144;
/// Estimated memory of one group member. Each subscribed topic name adds `NAME_BYTES`, and each topic and partition in
/// its current and target assignments adds `TOPIC_BYTES` and `PARTITION_BYTES`.
const MEMBER_BYTES: usize = 2048;
const NAME_BYTES: usize = 96;
const TOPIC_BYTES: usize = 400;
const PARTITION_BYTES: usize = 140;
/// Number of copies of a group's id that the leader keeps in memory.
pub(super) const ID_COPIES: usize = 3;

/// The error for a request that has to wait for free memory. Clients retry it at the same coordinator.
const WAIT: ErrorCode = ErrorCode::CoordinatorLoadInProgress;

/// Estimated memory that the leader's classic groups use beyond their last recorded generation. It covers members that
/// wait for the next generation, and metadata for protocols that were not selected.
#[derive(Default)]
pub(super) struct UnrecordedMembers {
    bytes_by_group: BTreeMap<String, usize>,
    total_bytes: usize,
}

impl UnrecordedMembers {
    fn set(&mut self, id: &str, bytes: usize) {
        self.total_bytes -= self.bytes_by_group.remove(id).unwrap_or(0);
        if bytes > 0 {
            self.bytes_by_group.insert(id.to_owned(), bytes);
            self.total_bytes += bytes;
        }
    }
}

impl GroupMachine {
    pub(super) fn estimated_bytes(&self) -> usize {
        // A follower lacks the classic groups, but needs the room for them once it leads.
        let groups = self.groups.len().max(self.offsets.group_count()).max(self.generations.len());
        let member_bytes = self.membership_bytes + self.soft.unrecorded.total_bytes;
        let offset_bytes = self.offsets.bytes() + self.partition_counts.bytes();
        groups * GROUP_BYTES + member_bytes + offset_bytes + self.queues.bytes()
    }

    /// Runs `fold`, and updates the memory estimate by the change that it causes in the members of the group `id`.
    pub(super) fn fold_and_count(&mut self, id: String, fold: impl FnOnce(&mut Self, String)) {
        let before = self.membership_bytes_of(&id);
        fold(self, id.clone());
        self.membership_bytes = (self.membership_bytes + self.membership_bytes_of(&id)).saturating_sub(before);
        self.count_unrecorded(&id);
    }

    /// Updates the estimate of the memory that a classic group's current members use beyond its last recorded
    /// generation.
    pub(super) fn count_unrecorded(&mut self, id: &str) {
        let Some(Group::Classic(group)) = self.groups.get(id) else { return self.soft.unrecorded.set(id, 0) };
        let live_bytes: usize = group.members().map(|(_, member)| MEMBER_BYTES + member.payload_bytes()).sum();

        let mut recorded_bytes = 0;
        for member in self.recorded_members(id) {
            recorded_bytes += MEMBER_BYTES + member.subscription.len() + member.assignment.len();
        }
        self.soft.unrecorded.set(id, live_bytes.saturating_sub(recorded_bytes));
    }

    /// Returns the members of the last generation of a classic group.
    pub(super) fn recorded_members(&self, id: &str) -> &[MemberMetadata] {
        self.generations.get(id).map_or(&[], |generation| &generation.members)
    }

    /// Rejects a joining member with a retriable error if the node lacks the memory for a new member or a new group.
    pub(super) fn check_memory_for_member(
        &self,
        id: &str,
        member_id: &str,
        pressure: MemoryPressure,
    ) -> Result<(), GroupError> {
        match self.groups.get(id) {
            Some(group)
                if pressure == MemoryPressure::Full
                    && !group.has_member(member_id)
                    && !self.is_restarting(id, group) =>
            {
                Err(no_memory_for("members"))
            }
            _ => self.check_memory_for_group(id, pressure),
        }
    }

    /// Rejects a request with a retriable error if it would create a group while the node is short of memory.
    pub(super) fn check_memory_for_group(&self, id: &str, pressure: MemoryPressure) -> Result<(), GroupError> {
        if pressure == MemoryPressure::Enough || self.groups.contains_key(id) {
            Ok(())
        } else {
            Err(no_memory_for("groups"))
        }
    }

    /// Rejects an offset commit with a retriable error if the node lacks the memory for a new group or new offsets. A
    /// commit that only replaces existing offsets is always accepted.
    pub(super) fn check_memory_for_commit(
        &self,
        request: &OffsetCommitRequest,
        pressure: MemoryPressure,
    ) -> Result<(), ErrorCode> {
        self.check_memory_for_group(&request.group_id, pressure).map_err(|rejection| rejection.code)?;
        if pressure == MemoryPressure::Full && self.offsets.would_grow(request) { Err(WAIT) } else { Ok(()) }
    }

    /// Whether a group has fewer members than committed offsets and queues. Its consumers may be restarting, and must
    /// be able to rejoin even if memory is full.
    fn is_restarting(&self, id: &str, group: &Group) -> bool {
        group.member_count() < self.offsets.count(id) + self.queues.count(id)
    }

    fn membership_bytes_of(&self, id: &str) -> usize {
        let id_bytes = ID_COPIES * id.len();
        let classic = self.generations.get(id).map_or(0, |generation| id_bytes + generation_bytes(generation));
        let other = match self.groups.get(id) {
            None | Some(Group::Classic(_)) => 0,
            Some(Group::Consumer(group, _)) => id_bytes + consumer_group_bytes(group),
            Some(Group::Share(group)) => id_bytes + share_group_bytes(group),
        };
        classic + other
    }
}

fn no_memory_for(what: &str) -> GroupError {
    GroupError::new(
        WAIT,
        format!("A node has no memory for further {what}: try again, and see `highwater cluster health`."),
    )
}

/// Estimates the memory of a consumer group. It assumes that all members are as large as the first, because it runs for
/// every record of every member.
fn consumer_group_bytes(group: &ConsumerGroup) -> usize {
    let first = group.members.values().next();
    let of_member = first.map_or(0, |member| member_bytes(member.topics.len(), member.assigned.len()));
    let matched_names: usize = group.resolved_regexes.values().map(|regex| regex.topics.len()).sum();
    let of_group = CONSUMER_GROUP_BYTES + matched_names * NAME_BYTES + group.held_partitions() * PARTITION_BYTES;
    of_group + group.members.len() * of_member
}

fn share_group_bytes(group: &ShareGroup) -> usize {
    let first = group.members.values().next();
    let of_member =
        first.map_or(0, |member| member_bytes(member.subscribed_topic_names.len(), member.assignment.len()));
    CONSUMER_GROUP_BYTES + group.members.len() * of_member
}

fn member_bytes(subscribed_names: usize, assigned_topics: usize) -> usize {
    MEMBER_BYTES + subscribed_names * NAME_BYTES + assigned_topics * TOPIC_BYTES
}

/// Estimates the memory of a classic group's recorded generation. Each member's metadata counts twice, because the
/// leader has a second copy in its in-memory group.
fn generation_bytes(generation: &GroupMetadataValue) -> usize {
    let mut bytes = CLASSIC_GROUP_BYTES;
    for member in &generation.members {
        bytes += MEMBER_BYTES + 2 * (member.subscription.len() + member.assignment.len());
    }
    bytes
}
