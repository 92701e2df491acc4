//! Estimates the memory that it takes to write the record of a classic group, which has the metadata of all its members.
//!
//! The record is written only at the end of a rebalance. A join is charged for it, too, so that a group stops growing while it can
//! still complete that rebalance and later ones.

use highwater_protocol::message::SyncGroupRequest;
use highwater_protocol::message::join_group_request::JoinGroupRequestProtocol;

use super::classic::{ClassicGroup, Join};
use super::{Group, GroupMachine, Request};

/// Number of copies of a classic group's record that can be in memory besides the group itself: one in the log entry,
/// two while the entry is folded, and one in a snapshot.
const RECORD_COPIES: usize = 4;
/// Estimated size of a member's small fields in the group's record: lengths, timeouts, host and instance id.
const MEMBER_FIELD_BYTES: usize = 64;
/// When a JoinGroup enlarges the group's record, the estimated size is divided by this to get the extra memory to
/// reserve for the assignments that follow.
const ASSIGNMENT_FRACTION: usize = 8;

impl GroupMachine {
    /// Returns the free memory that is needed to write the classic group record that a request would cause.
    pub(super) fn record_working_bytes(&self, request: &Request) -> usize {
        match request {
            Request::Join(join) => self.join_bytes(join),
            Request::Sync(request) => self.sync_bytes(request),
            // An upgrade writes all members again.
            Request::ConsumerHeartbeat(heartbeat) => {
                let id = &heartbeat.request.group_id;
                self.classic_group(id).map_or(0, |group| self.bytes_to_write(id, record_bytes(group)))
            }
            _ => 0,
        }
    }

    fn join_bytes(&self, join: &Join) -> usize {
        let request = &join.request;
        let Some(group) = self.classic_group(&request.group_id) else { return 0 };
        let known = group.find_member(&request.member_id, request.group_instance_id.as_deref());
        let old_bytes = known.map_or(0, |member| longest_metadata(&member.protocols));
        let added_bytes = longest_metadata(&request.protocols).saturating_sub(old_bytes);

        let mut bytes = record_bytes(group) + added_bytes;
        if added_bytes > 0 {
            bytes += bytes / ASSIGNMENT_FRACTION;
        }
        self.bytes_to_write(&request.group_id, bytes)
    }

    fn sync_bytes(&self, request: &SyncGroupRequest) -> usize {
        let Some(group) = self.classic_group(&request.group_id) else { return 0 };
        if !group.awaits_assignment_from(&request.member_id) {
            return 0;
        }

        let old_bytes: usize = group.members().map(|(_, member)| member.assignment.len()).sum();
        let new_bytes: usize = request.assignments.iter().map(|given| given.assignment.len()).sum();
        self.bytes_to_write(&request.group_id, record_bytes(group) - old_bytes + new_bytes)
    }

    /// Returns the free memory that is needed to write a group record of `record_bytes`. The growth since the previous
    /// record stays in memory, so it is counted once more to make sure that the next record fits as well.
    fn bytes_to_write(&self, id: &str, record_bytes: usize) -> usize {
        let mut last_bytes = 0;
        for member in self.recorded_members(id) {
            last_bytes += MEMBER_FIELD_BYTES + member.member_id.len() + member.client_id.len();
            last_bytes += member.subscription.len() + member.assignment.len();
        }
        RECORD_COPIES * record_bytes + record_bytes.saturating_sub(last_bytes)
    }

    fn classic_group(&self, id: &str) -> Option<&ClassicGroup> {
        match self.groups.get(id)? {
            Group::Classic(group) => Some(group),
            Group::Consumer(..) | Group::Share(_) => None,
        }
    }
}

/// Estimates the size of a classic group's record with its current members.
fn record_bytes(group: &ClassicGroup) -> usize {
    let mut bytes = 0;
    for (id, member) in group.members() {
        bytes += MEMBER_FIELD_BYTES + id.len() + member.client_id.len();
        bytes += longest_metadata(&member.protocols) + member.assignment.len();
    }
    bytes
}

/// Returns the size of the longest metadata among a member's protocols. The group's record stores the metadata of only
/// one protocol, but that protocol is selected later.
fn longest_metadata(protocols: &[JoinGroupRequestProtocol]) -> usize {
    protocols.iter().map(|protocol| protocol.metadata.len()).max().unwrap_or(0)
}
