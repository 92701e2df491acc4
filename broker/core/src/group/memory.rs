//! Estimates the memory of groups, and decides who waits while it is short. Nothing of a group is safe to forget early.

use highwater_protocol::coordinator_record::GroupMetadataValue;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::OffsetCommitRequest;

use super::consumer::GroupError;
use super::{Group, GroupMachine};
use crate::memory::MemoryRoom;

/// An entry in the map of groups, whose nodes are partly empty.
const GROUP_BYTES: usize = 640;
/// The maps of a group that has had members. Each keeps a node when it is empty.
const CLASSIC_GROUP_BYTES: usize = 2560;
const CONSUMER_GROUP_BYTES: usize = 6144;
/// A member with a usual subscription and assignment.
const MEMBER_BYTES: usize = 2048;
/// How often a leader has the id of a group in memory.
pub(super) const ID_COPIES: usize = 3;

/// Clients repeat a request after this error, at the same coordinator.
const WAIT: ErrorCode = ErrorCode::CoordinatorLoadInProgress;

impl GroupMachine {
    pub(super) fn estimated_bytes(&self) -> usize {
        // A follower lacks the classic groups, but needs the room for them once it leads.
        let groups = self.groups.len().max(self.offsets.group_count()).max(self.generations.len());
        groups * GROUP_BYTES + self.membership_bytes + self.offsets.bytes() + self.queues.bytes()
    }

    /// Runs `fold`, and counts what it changes in the members of a group.
    pub(super) fn fold_and_count(&mut self, id: String, fold: impl FnOnce(&mut Self, String)) {
        let before = self.membership_bytes_of(&id);
        fold(self, id.clone());
        self.membership_bytes = (self.membership_bytes + self.membership_bytes_of(&id)).saturating_sub(before);
    }

    /// Rejects a member that joins, if it or its group has to wait for memory.
    pub(super) fn check_memory_for_member(
        &self,
        id: &str,
        member_id: &str,
        room: MemoryRoom,
    ) -> Result<(), GroupError> {
        match self.groups.get(id) {
            Some(group)
                if room == MemoryRoom::Full && !group.has_member(member_id) && !self.is_restarting(id, group) =>
            {
                Err(no_memory_for("members"))
            }
            _ => self.check_memory_for_group(id, room),
        }
    }

    /// Rejects a new group that has to wait for memory.
    pub(super) fn check_memory_for_group(&self, id: &str, room: MemoryRoom) -> Result<(), GroupError> {
        if room == MemoryRoom::Enough || self.groups.contains_key(id) { Ok(()) } else { Err(no_memory_for("groups")) }
    }

    /// Rejects a commit that has to wait for memory. One that only replaces offsets never does.
    pub(super) fn check_memory_for_commit(
        &self,
        request: &OffsetCommitRequest,
        room: MemoryRoom,
    ) -> Result<(), ErrorCode> {
        self.check_memory_for_group(&request.group_id, room).map_err(|rejection| rejection.code)?;
        if room == MemoryRoom::Full && self.offsets.would_grow(request) { Err(WAIT) } else { Ok(()) }
    }

    /// Whether a group has fewer members than positions. Its consumers must be able to come back, however full the memory is.
    fn is_restarting(&self, id: &str, group: &Group) -> bool {
        group.member_count() < self.offsets.count(id) + self.queues.count(id)
    }

    fn membership_bytes_of(&self, id: &str) -> usize {
        let id_bytes = ID_COPIES * id.len();
        let classic = self.generations.get(id).map_or(0, |generation| id_bytes + generation_bytes(generation));
        let other = match self.groups.get(id) {
            None | Some(Group::Classic(_)) => 0,
            Some(group) => id_bytes + CONSUMER_GROUP_BYTES + group.member_count() * MEMBER_BYTES,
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

/// The leader has the metadata of each member a second time, in the live group.
fn generation_bytes(generation: &GroupMetadataValue) -> usize {
    let mut bytes = CLASSIC_GROUP_BYTES;
    for member in &generation.members {
        bytes += MEMBER_BYTES + 2 * (member.subscription.len() + member.assignment.len());
    }
    bytes
}
