//! Members of a consumer group that use the classic protocol. Their JoinGroup is handled like a heartbeat with a
//! subscription, and the member's epoch serves as the generation. Their Heartbeat only tells them when to join again.

use highwater_protocol::coordinator_record::consumer_group_member_metadata_value::ClassicMemberMetadata;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Monotonic;
use highwater_protocol::message::consumer_group_heartbeat_request::TopicPartitions as OwnedPartitions;
use highwater_protocol::message::join_group_request::JoinGroupRequestProtocol;
use highwater_protocol::message::leave_group_request::MemberIdentity;
use highwater_protocol::message::{
    HeartbeatRequest, JoinGroupRequest, JoinGroupResponse, SyncGroupRequest, SyncGroupResponse,
};

use super::heartbeat::MemberUpdate;
use super::member::{Member, MemberState};
use super::{ConsumerGroup, ConsumerSoftState, metadata_hash};
use crate::group::classic::{CONSUMER, Join, MEMBER_ID_REQUIRED_VERSION};
use crate::group::{Context, embedded, migrate};
use crate::record::Change;
use crate::time::millis;

/// The result of a JoinGroup.
pub(in crate::group) enum JoinOutcome {
    /// The member has joined, or must join again with the member id in this response.
    Answered(JoinGroupResponse),
    /// The group is downgraded to the classic protocol, and the joining member replaces the static member with the id
    /// `replaced`.
    Downgrades { replaced: String, member: Box<Member>, response: JoinGroupResponse },
}

/// JoinGroup: a classic member joins or rejoins.
pub(in crate::group) fn join(
    group: &ConsumerGroup,
    soft: &mut ConsumerSoftState,
    join: &Join,
    at: Context<'_>,
    out: &mut Vec<Change>,
) -> Result<JoinOutcome, ErrorCode> {
    let request = &join.request;
    let is_unknown = request.member_id.is_empty();
    let id = if is_unknown { &join.new_member_id } else { &request.member_id };
    let instance = request.group_instance_id.as_deref();

    group.check_max_size(id, instance, at.config.consumer.max_size).map_err(|rejection| rejection.code)?;
    if !group.supports(&request.protocol_type, &request.protocols) {
        return Err(ErrorCode::InconsistentGroupProtocol);
    }

    if is_unknown && instance.is_none() && join.version >= MEMBER_ID_REQUIRED_VERSION {
        return Ok(JoinOutcome::Answered(JoinGroupResponse {
            error_code: ErrorCode::MemberIdRequired.number(),
            protocol_type: None,
            protocol_name: None,
            member_id: id.clone(),
            ..JoinGroupResponse::default()
        }));
    }

    let known = instance.and_then(|instance| group.static_member(instance));
    let (before, replaces) = match (instance, known.and_then(|known| group.members.get(known))) {
        (Some(_), Some(existing)) if is_unknown => (existing.rejoining(), known.cloned()),
        (Some(instance), _) if !is_unknown => {
            let existing = group.check_instance(id, instance).map_err(|rejection| rejection.code)?;
            (existing.clone(), None)
        }
        _ => (group.members.get(id).cloned().unwrap_or_default(), None),
    };

    let metadata = request.protocols.first().map(|first| &first.metadata[..]).unwrap_or_default();
    let subscription = embedded::read_subscription(metadata).map_err(|_| ErrorCode::InconsistentGroupProtocol)?;
    let mut owned = Vec::new();
    for (topic_id, partitions) in migrate::by_id(&subscription.owned, at.image) {
        owned.push(OwnedPartitions { topic_id, partitions: partitions.into_iter().collect() });
    }
    let member = member_after_join(&before, join, subscription);

    if let Some(replaced) = known
        && migrate::downgrades_on_rejoin(group, replaced, at)
    {
        // This was the last member with the consumer protocol.
        return Ok(JoinOutcome::Downgrades {
            replaced: replaced.clone(),
            member: Box::new(member),
            response: join_response(id, group.epoch, request),
        });
    }

    let member_update = MemberUpdate { id, before, member, replaces, owned: Some(&owned) };
    let member = group.update_member(soft, &member_update, at, out).map_err(|rejection| rejection.code)?;
    soft.extend_session(id, at.now.after_ms(millis(request.session_timeout_ms)));
    soft.note_joined(id, at.now.after_ms(millis(member.rebalance_timeout_ms)));
    Ok(JoinOutcome::Answered(join_response(id, member.epoch, request)))
}

/// Returns a copy of the member `before`, updated with the subscription, timeouts and client details of its JoinGroup
/// request.
fn member_after_join(before: &Member, join: &Join, subscription: embedded::ConsumerSubscription) -> Member {
    let request = &join.request;
    let mut member = before.clone();
    member.instance_id = request.group_instance_id.clone().or(member.instance_id);
    member.rack_id = subscription.rack_id.or(member.rack_id);
    // Version 0 has one timeout for both.
    member.rebalance_timeout_ms =
        if request.rebalance_timeout_ms == -1 { request.session_timeout_ms } else { request.rebalance_timeout_ms };
    member.topics = subscription.topics.into_iter().collect();
    member.regex = String::new();
    member.client_id = join.client_id.clone();
    member.client_host = join.client_host.clone();
    member.classic = Some(migrate::classic_metadata(request.session_timeout_ms, &request.protocols));
    member
}

fn join_response(id: &str, epoch: i32, request: &JoinGroupRequest) -> JoinGroupResponse {
    JoinGroupResponse {
        generation_id: epoch,
        protocol_type: Some(CONSUMER.to_owned()),
        protocol_name: request.protocols.first().map(|first| first.name.clone()),
        member_id: id.to_owned(),
        ..JoinGroupResponse::default()
    }
}

/// SyncGroup: returns a classic member's assignment.
pub(in crate::group) fn sync(
    group: &ConsumerGroup,
    soft: &mut ConsumerSoftState,
    request: &SyncGroupRequest,
    at: Context<'_>,
) -> Result<SyncGroupResponse, ErrorCode> {
    let id = &request.member_id;
    let (member, classic) = group.classic_member(id, request.group_instance_id.as_deref(), request.generation_id)?;
    let first = classic.supported_protocols.first();

    let own_protocol = first.map(|first| &first.name);
    let has_other_type = request.protocol_type.as_ref().is_some_and(|kind| kind != CONSUMER);
    let has_other_protocol = request.protocol_name.as_ref().is_some_and(|name| Some(name) != own_protocol);
    if has_other_type || has_other_protocol {
        return Err(ErrorCode::InconsistentGroupProtocol);
    }
    if group.assignment_epoch > member.epoch && member.state != MemberState::Unrevoked {
        soft.expect_join(id, member.rebalance_end(at.now));
        return Err(ErrorCode::RebalanceInProgress);
    }

    soft.note_synced(id);
    soft.extend_session(id, at.now.after_ms(millis(classic.session_timeout_ms)));
    let version = first.map_or(0, |first| embedded::version(&first.metadata));
    Ok(SyncGroupResponse {
        protocol_type: request.protocol_type.clone(),
        protocol_name: request.protocol_name.clone(),
        assignment: migrate::embedded_assignment(&member.assigned, version, at.image),
        ..SyncGroupResponse::default()
    })
}

/// Heartbeat: extends a classic member's session, and tells it whether to join again.
pub(in crate::group) fn classic_heartbeat(
    group: &ConsumerGroup,
    soft: &mut ConsumerSoftState,
    request: &HeartbeatRequest,
    at: Context<'_>,
) -> ErrorCode {
    let HeartbeatRequest { member_id: id, group_instance_id, generation_id, .. } = request;
    let (member, classic) = match group.classic_member(id, group_instance_id.as_deref(), *generation_id) {
        Ok(known) => known,
        Err(code) => return code,
    };
    soft.extend_session(id, at.now.after_ms(millis(classic.session_timeout_ms)));

    let must_rejoin = match member.state {
        _ if member.epoch < group.assignment_epoch || group.wants_target(soft, at) => true,
        MemberState::Unrevoked => true,
        MemberState::Unreleased => !group.waits_for_others(id, member),
        MemberState::Stable | MemberState::Unknown => false,
    };
    if must_rejoin {
        soft.expect_join(id, member.rebalance_end(at.now));
        return ErrorCode::RebalanceInProgress;
    }
    ErrorCode::None
}

/// Returns the id of the member that a LeaveGroup request names.
pub(in crate::group) fn find_leaving_member(
    group: &ConsumerGroup,
    identity: &MemberIdentity,
) -> Result<String, ErrorCode> {
    let id = &identity.member_id;
    match &identity.group_instance_id {
        None => group.member(id).map(|_| id.clone()).map_err(|rejection| rejection.code),
        Some(instance) if id.is_empty() => group.static_member(instance).cloned().ok_or(ErrorCode::UnknownMemberId),
        Some(instance) => group.check_instance(id, instance).map(|_| id.clone()).map_err(|rejection| rejection.code),
    }
}

impl ConsumerGroup {
    /// Whether all classic members support one of these protocols.
    fn supports(&self, kind: &str, protocols: &[JoinGroupRequestProtocol]) -> bool {
        kind == CONSUMER && protocols.iter().any(|protocol| self.is_supported_by_all(&protocol.name))
    }

    fn is_supported_by_all(&self, protocol: &str) -> bool {
        let mut classic = self.members.values().filter_map(|member| member.classic.as_ref());
        classic.all(|member| member.supported_protocols.iter().any(|supported| supported.name == protocol))
    }

    /// Whether the next JoinGroup would compute a new target assignment, because the group epoch has none yet or the
    /// topics have changed. In a group with only classic members, nothing else triggers that computation.
    fn wants_target(&self, soft: &ConsumerSoftState, at: Context<'_>) -> bool {
        let has_changed = self.epoch > self.assignment_epoch
            || !soft.is_hash_current && metadata_hash(self.subscribed_topics().iter(), at.image) != self.metadata_hash;
        has_changed && self.may_assign(at.wall.0, at.consumer(&self.id).assignment_interval_ms)
    }

    /// Finds a classic member, and checks its generation.
    fn classic_member(
        &self,
        id: &str,
        instance: Option<&str>,
        generation: i32,
    ) -> Result<(&Member, &ClassicMemberMetadata), ErrorCode> {
        let member = match instance {
            None => self.member(id),
            Some(instance) => self.check_instance(id, instance),
        };
        let member = member.map_err(|rejection| rejection.code)?;
        let classic = member.classic.as_ref().ok_or(ErrorCode::UnknownMemberId)?;
        if member.epoch == generation { Ok((member, classic)) } else { Err(ErrorCode::IllegalGeneration) }
    }

    /// Whether a partition in the member's target assignment is still held by another member.
    fn waits_for_others(&self, id: &str, member: &Member) -> bool {
        for (topic, partitions) in self.target.get(id).into_iter().flatten() {
            for partition in partitions {
                let has_it = member.assigned.get(topic).is_some_and(|assigned| assigned.contains_key(partition));
                if !has_it && self.is_held(*topic, *partition) {
                    return true;
                }
            }
        }
        false
    }
}

impl Member {
    fn rebalance_end(&self, now: Monotonic) -> Monotonic {
        now.after_ms(millis(self.rebalance_timeout_ms))
    }
}
