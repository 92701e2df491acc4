//! A member of a classic group.

use bytes::Bytes;
use highwater_protocol::coordinator_record::group_metadata_value::MemberMetadata;
use highwater_protocol::ids::Monotonic;
use highwater_protocol::message::JoinGroupRequest;
use highwater_protocol::message::join_group_request::JoinGroupRequestProtocol;

use super::Join;
use crate::machine::Token;
use crate::time::millis;

#[derive(Debug)]
pub(in crate::group) struct ClassicMember {
    pub(in crate::group) group_instance_id: Option<String>,
    pub(in crate::group) client_id: String,
    pub(in crate::group) client_host: String,
    pub(in crate::group) rebalance_timeout_ms: i32,
    pub(in crate::group) session_timeout_ms: i32,
    /// The protocols that the member supports, in its order of preference.
    pub(in crate::group) protocols: Vec<JoinGroupRequestProtocol>,
    pub(in crate::group) assignment: Bytes,
    /// The member's JoinGroup request that is waiting for a response, if any.
    pub(in crate::group) pending_join: Option<Token>,
    /// The member's SyncGroup request that is waiting for a response, if any.
    pub(in crate::group) pending_sync: Option<Token>,
    /// Whether the member has not been part of any generation yet.
    pub(in crate::group) is_new: bool,
    /// Whether the member has sent SyncGroup in the current generation.
    pub(in crate::group) has_synced: bool,
    pub(in crate::group) session_deadline: Monotonic,
}

impl ClassicMember {
    pub(in crate::group) fn new(join: Join) -> Self {
        let Join { request, client_id, client_host, .. } = join;
        let mut member = Self {
            group_instance_id: request.group_instance_id.clone(),
            client_id,
            client_host,
            rebalance_timeout_ms: 0,
            session_timeout_ms: 0,
            protocols: Vec::new(),
            assignment: Bytes::new(),
            pending_join: None,
            pending_sync: None,
            is_new: true,
            has_synced: false,
            session_deadline: Monotonic(0),
        };
        member.update_from_join(&request);
        member
    }

    /// Restores a member from a record. The record has only the metadata for the group's protocol.
    pub(in crate::group) fn from_record(record: &MemberMetadata, protocol: Option<&str>, now: Monotonic) -> Self {
        let protocol = protocol
            .map(|name| JoinGroupRequestProtocol { name: name.to_owned(), metadata: record.subscription.clone() });
        let rebalance_timeout_ms =
            if record.rebalance_timeout == -1 { record.session_timeout } else { record.rebalance_timeout };
        Self {
            group_instance_id: record.group_instance_id.clone(),
            client_id: record.client_id.clone(),
            client_host: record.client_host.clone(),
            rebalance_timeout_ms,
            session_timeout_ms: record.session_timeout,
            protocols: protocol.into_iter().collect(),
            assignment: record.assignment.clone(),
            pending_join: None,
            pending_sync: None,
            is_new: false,
            has_synced: true,
            session_deadline: now.after_ms(millis(record.session_timeout)),
        }
    }

    /// Returns the member's entry in the group's metadata record, with its metadata for the group's selected protocol.
    pub(super) fn to_record(&self, id: &str, protocol: Option<&str>) -> MemberMetadata {
        MemberMetadata {
            member_id: id.to_owned(),
            group_instance_id: self.group_instance_id.clone(),
            client_id: self.client_id.clone(),
            client_host: self.client_host.clone(),
            rebalance_timeout: self.rebalance_timeout_ms,
            session_timeout: self.session_timeout_ms,
            subscription: protocol.and_then(|name| self.metadata(name)).cloned().unwrap_or_default(),
            assignment: self.assignment.clone(),
        }
    }

    /// Updates the member's timeouts and protocols from a JoinGroup request.
    pub(in crate::group) fn update_from_join(&mut self, request: &JoinGroupRequest) {
        self.session_timeout_ms = request.session_timeout_ms;
        self.rebalance_timeout_ms =
            if request.rebalance_timeout_ms == -1 { request.session_timeout_ms } else { request.rebalance_timeout_ms };
        self.protocols = request.protocols.iter().map(copy_protocol).collect();
    }

    pub(in crate::group) fn session_ms(&self) -> u64 {
        millis(self.session_timeout_ms)
    }

    pub(in crate::group) fn metadata(&self, protocol: &str) -> Option<&Bytes> {
        self.protocols.iter().find(|own| own.name == protocol).map(|own| &own.metadata)
    }

    /// Returns the size in bytes of the member's assignment and of its metadata for all protocols.
    pub(in crate::group) fn payload_bytes(&self) -> usize {
        let metadata_bytes: usize = self.protocols.iter().map(|protocol| protocol.metadata.len()).sum();
        metadata_bytes + self.assignment.len()
    }

    /// Returns when the member counts as dead. A member with a waiting request does not time out, unless it is new.
    pub(in crate::group) fn deadline(&self) -> Option<Monotonic> {
        let waits = self.pending_sync.is_some() || (self.pending_join.is_some() && !self.is_new);
        (!waits).then_some(self.session_deadline)
    }
}

/// Returns a deep copy of a protocol. The decoded metadata shares the request's buffer, and would otherwise keep the
/// whole request in memory.
fn copy_protocol(protocol: &JoinGroupRequestProtocol) -> JoinGroupRequestProtocol {
    JoinGroupRequestProtocol { name: protocol.name.clone(), metadata: Bytes::copy_from_slice(&protocol.metadata) }
}
